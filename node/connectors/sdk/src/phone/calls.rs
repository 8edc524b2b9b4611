//! Calls applicants through Asterisk's call files (its `pbx/pbx_spool.c`). A file moved into `outgoing` is
//! dialled once, then moved to `outgoing_done` with a last line that records whether the call was answered. If it
//! was not, the dial plan has left the reason in a file in `tmp` ([`Unanswered`]).
//!
//! A file is named after its message and attempt, so a restarted connector finds the call in progress. A file
//! that Asterisk has not picked up is removed, because it would otherwise be dialled whenever Asterisk
//! returns, even at night.

use super::{outcome::Unanswered, prompts::Speech};
use crate::message::{Handler, Message, Verdict, Work, explained};
use anyhow::{Result, bail};
use okno_client::v1;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
use tokio::time::Instant;

const POLL_EVERY: Duration = Duration::from_millis(200);
/// Time limit for Asterisk to pick up a file, which it does at once if it is running.
const TAKEN_WITHIN: Duration = Duration::from_secs(20);
/// Time limit for a call. Ringing and playing the message twice take a minute and a half.
const ENDED_WITHIN: Duration = Duration::from_secs(240);
/// Time limit for an answer. It exceeds the 40 s of the dial plan's `Dial`, which must end first to report.
const WAIT_SECONDS: u32 = 50;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CallsV1 {
    spool: PathBuf,
    caller_id: Option<String>,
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
    /// The number that the applicant sees.
    caller_id: Option<String>,
    /// True if the latest call failed in the trunk.
    trunk_broken: AtomicBool,
}

/// How Asterisk ended a call.
struct Ended {
    /// The status in the call file: `Completed`, `Expired` or `Failed`.
    status: String,
    /// The dial plan's report; empty if it wrote none.
    report: String,
}

/// The body of a call message: the number, the occasion and the case's facts.
#[derive(Deserialize)]
struct CallRequest {
    to: String,
    occasion: String,
    facts: BTreeMap<String, String>,
}

impl CallRequest {
    /// Renders the call file of the call `name`. Returns `None` if the number or the occasion is invalid.
    fn call_file(&self, name: &str, caller_id: Option<&str>) -> Option<String> {
        let digits = self
            .to
            .strip_prefix("+7")
            .filter(|rest| rest.len() == 10 && rest.bytes().all(|byte| byte.is_ascii_digit()))?;
        let fact = |name: &str| self.facts.get(name).map_or("", String::as_str);
        let recordings = Speech::news(&self.occasion, fact("number"), fact("until"))?.list();
        let caller = caller_id.map(|number| format!("CallerID: <{number}>\n")).unwrap_or_default();
        Some(format!(
            "Channel: Local/7{digits}@okno-dial/n\n{caller}WaitTime: {WAIT_SECONDS}\nMaxRetries: 0\nContext: okno-news\n\
             Extension: s\nPriority: 1\nSetvar: OKNO_SAY={recordings}\nSetvar: OKNO_OUTCOME={name}.outcome\nArchive: yes\n"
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
    pub(super) fn new(CallsV1 { spool, caller_id, tries }: CallsV1, folder: &Path) -> Result<Self> {
        if !(1..=10).contains(&tries) {
            bail!("calls.tries: expected 1 to 10");
        }
        match caller_id.as_deref().map(|number| number.strip_prefix('+').unwrap_or(number)) {
            Some(digits)
                if (3..=15).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit()) => {}
            Some(_) => bail!("calls.caller_id: expected a number without spaces, such as +73842000000"),
            None => tracing::warn!(
                "calls.caller_id is not set: calls are anonymous unless the trunk sets a number"
            ),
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
        Ok(Self { spool, tries, caller_id, trunk_broken: AtomicBool::new(false) })
    }

    /// Places a call and returns how it ended, or `None` on timeout. Blocking I/O is fine, because
    /// the files are small and local.
    async fn dial(&self, name: &str, text: &str) -> io::Result<Option<Ended>> {
        let [draft, placed, done] = ["tmp", "outgoing", "outgoing_done"]
            .map(|folder| self.spool.join(folder).join(format!("{name}.call")));
        let outcome = draft.with_extension("outcome");
        if !placed.exists() && !done.exists() {
            // A call that was abandoned may have left its report. Usually there is none to remove.
            let _ = fs::remove_file(&outcome);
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
                let report = fs::read_to_string(&outcome).unwrap_or_default().trim().to_owned();
                let _ = fs::remove_file(&outcome);
                return Ok(Some(Ended { status: status.to_owned(), report }));
            }
            tokio::time::sleep(POLL_EVERY).await;
        }
        placed.take_back();
        Ok(None)
    }

    /// Returns the verdict on a call that Asterisk has ended. Officers read its text in the case.
    fn verdict(&self, Ended { status, report }: &Ended, attempt: u32) -> Verdict {
        let unanswered = match status.as_str() {
            "Completed" => None,
            "Expired" => Some(Unanswered::of(report)),
            _ => return not_rung("Телефонная станция не приняла задание"),
        };
        self.trunk_broken.store(unanswered == Some(Unanswered::Trunk), Ordering::Relaxed);
        let reason = match unanswered {
            None => return Verdict::complete("Трубку сняли", r#"{"answered":true}"#),
            Some(Unanswered::Trunk) => {
                tracing::warn!(%report, "the trunk did not put a call through");
                return not_rung(&explained("Телефонная линия МФЦ не работает, звонок не состоялся", report));
            }
            Some(Unanswered::Missed) => "Не ответили или занято",
            Some(Unanswered::NoSuchNumber) => "Оператор связи не нашёл такой номер",
        };
        if attempt >= self.tries {
            Verdict::reject(format!("{reason}, попыток: {attempt}"))
        } else {
            Verdict::fail(format!("{reason}, попытка {attempt}"))
        }
    }
}

/// Postpones a call after a failure of the PBX or its trunk, which does not count against the applicant's `tries`.
fn not_rung(reason: &str) -> Verdict {
    Verdict::Postpone(v1::PostponeMessage { reason: reason.to_owned(), ..Default::default() })
}

impl Handler for Dialler {
    async fn handle(&self, message: Message, work: Work) -> Verdict {
        let attempt = message.failed_attempts.saturating_add(1);
        // A message from below feature level 9 has no alias, so omit part of the id.
        let id: String =
            work.outside(&message.id).chars().filter(char::is_ascii_alphanumeric).skip(8).take(64).collect();
        let name = format!("okno-{id}-{attempt}");
        let order =
            serde_json::from_slice::<CallRequest>(&message.body).ok().filter(|_| message.kind == "call");
        let Some(text) = order.and_then(|order| order.call_file(&name, self.caller_id.as_deref())) else {
            return Verdict::reject(explained(
                "Звонки настроены неверно",
                "the message is no order of a call",
            ));
        };
        match self.dial(&name, &text).await {
            Ok(Some(ended)) => self.verdict(&ended, attempt),
            Ok(None) => not_rung("Телефонная станция не отвечает"),
            Err(error) => {
                tracing::warn!(%error, spool = %self.spool.display(), "a call file cannot be placed or removed");
                not_rung("Телефонная станция недоступна")
            }
        }
    }

    fn problem(&self) -> Option<String> {
        let broken = self.trunk_broken.load(Ordering::Relaxed);
        broken.then(|| {
            "the trunk did not put the latest call through; the log of okno-phone has the cause".to_owned()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dialler(caller_id: Option<&str>) -> Result<Dialler> {
        let folder = tempfile::tempdir()?;
        for name in ["outgoing", "tmp"] {
            fs::create_dir(folder.path().join(name))?;
        }
        Dialler::new(
            CallsV1 { spool: ".".into(), caller_id: caller_id.map(str::to_owned), tries: 3 },
            folder.path(),
        )
    }

    #[test]
    fn the_call_file_is_the_one_that_is_checked_on_asterisk() {
        let facts = BTreeMap::from([("number".to_owned(), "42000000017".to_owned())]);
        let order = CallRequest { to: "+79000000001".into(), occasion: "issued".into(), facts };
        let file = order.call_file("okno-sample-1", Some("+73842000000"));
        assert_eq!(file.as_deref(), Some(include_str!("../../tests/phone/sample.call")));
    }

    #[test]
    fn a_caller_id_is_optional_and_cannot_add_a_line() {
        assert!(dialler(None).is_ok() && dialler(Some("83842000000")).is_ok());
        for wrong in ["", "+7 384 200-00-00", "73842000000\nContext: other"] {
            let error = dialler(Some(wrong)).err().expect("refused");
            assert!(error.to_string().starts_with("calls.caller_id"), "{error}");
        }
    }

    #[test]
    fn a_broken_trunk_uses_no_attempt_and_is_reported_until_a_call_goes_through() {
        let dialler = dialler(None).expect("good settings");
        let last =
            |report: &str| dialler.verdict(&Ended { status: "Expired".into(), report: report.into() }, 3);
        let verdict = last("CONGESTION 34 SIP 503");
        assert!(
            matches!(&verdict, Verdict::Postpone(later) if later.reason.contains("линия")),
            "{verdict:?}"
        );
        assert!(dialler.problem().is_some());
        assert_eq!(last("BUSY 17 SIP 486"), Verdict::reject("Не ответили или занято, попыток: 3"));
        assert_eq!(dialler.problem(), None);
        assert_eq!(
            last("CHANUNAVAIL 1 SIP 404"),
            Verdict::reject("Оператор связи не нашёл такой номер, попыток: 3")
        );
    }
}
