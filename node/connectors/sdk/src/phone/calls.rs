//! Calls applicants through Asterisk's call files (its `pbx/pbx_spool.c`). A file moved into `outgoing` is
//! dialled once, then moved to `outgoing_done` with a last line that records whether the call was answered.
//!
//! A file is named after its message and attempt, so a restarted connector finds the call in progress. A file
//! that Asterisk has not picked up is removed, because it would otherwise be dialled whenever Asterisk
//! returns, even at night.

use super::prompts::Speech;
use crate::message::{Handler, Message, Verdict, Work};
use anyhow::{Result, bail};
use okno_client::v1;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::Instant;

const POLL_EVERY: Duration = Duration::from_millis(200);
/// Time limit for Asterisk to pick up a file, which it does at once if it is running.
const TAKEN_WITHIN: Duration = Duration::from_secs(20);
/// Time limit for a call. Ringing and playing the message twice take a minute and a half.
const ENDED_WITHIN: Duration = Duration::from_secs(240);
const RING_SECONDS: u32 = 40;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CallsV1 {
    spool: PathBuf,
    #[serde(default = "tries")]
    tries: u32,
}

const fn tries() -> u32 {
    3
}

/// The handler that places each call through Asterisk's spool folder.
pub struct Dialler {
    spool: PathBuf,
    /// Attempts after which a call that nobody takes is given up.
    tries: u32,
}

/// The body of a call message: the number, the occasion and the case's facts.
#[derive(Deserialize)]
struct CallRequest {
    to: String,
    occasion: String,
    facts: BTreeMap<String, String>,
}

impl CallRequest {
    /// Renders the call file. Returns `None` if the number or the occasion is invalid.
    fn call_file(&self) -> Option<String> {
        let digits = self
            .to
            .strip_prefix("+7")
            .filter(|rest| rest.len() == 10 && rest.bytes().all(|byte| byte.is_ascii_digit()))?;
        let fact = |name: &str| self.facts.get(name).map_or("", String::as_str);
        let recordings = Speech::news(&self.occasion, fact("number"), fact("until"))?.list();
        Some(format!(
            "Channel: Local/7{digits}@okno-dial/n\nWaitTime: {RING_SECONDS}\nMaxRetries: 0\nContext: okno-news\nExtension: s\n\
             Priority: 1\nSetvar: OKNO_SAY={recordings}\nArchive: yes\n"
        ))
    }
}

/// The path of a call file in Asterisk's `outgoing` folder. Dropping it removes the file unless dialling has
/// begun.
struct SpooledCall(PathBuf);

impl SpooledCall {
    /// Returns true if the file exists and Asterisk has not started dialling.
    fn waits(&self) -> bool {
        fs::read_to_string(&self.0).is_ok_and(|text| !text.contains("StartRetry:"))
    }

    fn take_back(&self) {
        // Ignore errors, because Asterisk may already have moved the file.
        let _ = fs::remove_file(&self.0);
    }
}

impl Drop for SpooledCall {
    fn drop(&mut self) {
        if self.waits() {
            self.take_back();
        }
    }
}

impl Dialler {
    pub(super) fn new(CallsV1 { spool, tries }: CallsV1, folder: &Path) -> Result<Self> {
        if !(1..=10).contains(&tries) {
            bail!("calls.tries: expected 1 to 10");
        }
        let spool = folder.join(spool);
        for name in ["outgoing", "tmp"] {
            if !spool.join(name).is_dir() {
                bail!(
                    "calls.spool: expected Asterisk's spool, and there is no folder {}",
                    spool.join(name).display()
                );
            }
        }
        Ok(Self { spool, tries })
    }

    /// Places a call and returns Asterisk's final status, or `None` on timeout. Blocking I/O is fine, because
    /// the files are small and local.
    async fn dial(&self, name: &str, text: &str) -> io::Result<Option<String>> {
        let [draft, placed, done] =
            ["tmp", "outgoing", "outgoing_done"].map(|folder| self.spool.join(folder).join(name));
        if !placed.exists() && !done.exists() {
            fs::write(&draft, text)?;
            fs::rename(&draft, &placed)?;
        }
        let (placed, begun) = (SpooledCall(placed), Instant::now());
        while begun.elapsed() < ENDED_WITHIN && !(begun.elapsed() > TAKEN_WITHIN && placed.waits()) {
            // Asterisk appends the `Status:` line after it moves the file to `outgoing_done`, so wait for the
            // complete line.
            let ended = fs::read_to_string(&done).unwrap_or_default();
            if let Some(status) =
                ended.split_inclusive('\n').find_map(|line| line.strip_prefix("Status: ")?.strip_suffix('\n'))
            {
                fs::remove_file(&done)?;
                return Ok(Some(status.to_owned()));
            }
            tokio::time::sleep(POLL_EVERY).await;
        }
        placed.take_back();
        Ok(None)
    }
}

/// Postpones a call after a PBX failure, which does not count against the applicant's `tries`.
fn not_rung(reason: &str) -> Verdict {
    Verdict::Postpone(v1::PostponeMessage { reason: reason.to_owned(), ..Default::default() })
}

impl Handler for Dialler {
    async fn handle(&self, message: Message, work: Work) -> Verdict {
        let order =
            serde_json::from_slice::<CallRequest>(&message.body).ok().filter(|_| message.kind == "call");
        let Some(text) = order.and_then(|order| order.call_file()) else {
            return Verdict::reject("the message is no order of a call");
        };
        let attempt = message.failed_attempts.saturating_add(1);
        // A message from below feature level 9 has no alias, so omit part of the id.
        let id: String =
            work.outside(&message.id).chars().filter(char::is_ascii_alphanumeric).skip(8).take(64).collect();
        // The texts below are in Russian, because officers read them in the case.
        match self.dial(&format!("okno-{id}-{attempt}.call"), &text).await.as_ref().map(Option::as_deref) {
            Ok(Some("Completed")) => Verdict::complete("Трубку сняли", r#"{"answered":true}"#),
            Ok(Some("Expired")) if attempt >= self.tries => {
                Verdict::reject(format!("Не ответили или занято, попыток: {attempt}"))
            }
            Ok(Some("Expired")) => Verdict::fail(format!("Не ответили или занято, попытка {attempt}")),
            Ok(Some(_)) => not_rung("Телефонная станция не приняла задание"),
            Ok(None) => not_rung("Телефонная станция не отвечает"),
            Err(error) => {
                tracing::warn!(%error, spool = %self.spool.display(), "a call file cannot be placed or removed");
                not_rung("Телефонная станция недоступна")
            }
        }
    }
}
