//! Checks parked messages again. A message that now passes is handled as if it had just arrived, and its parked
//! copy is removed. Only the process that polls SMEV does this.

use crate::{
    Connector, Transient,
    http::Reply,
    receive::{Examined, REFUSED_PREFIX, UNREADABLE_PREFIX},
    received::IdScanner,
};
use bytes::Bytes;
use okno_client::{
    state::Answer,
    v1::{self, message_note::Said},
};
use okno_data_kinds::Kinds;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

/// The interval at which the connector looks for a reason to check the parked messages.
const LOOK_EVERY: Duration = Duration::from_secs(3);
/// The longest time between two passes. It covers signers that do not report changes of their lists.
const PASS_EVERY: Duration = Duration::from_secs(3_600);
/// The pause after a pass that could not examine every message.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// Everything that may change the verdict on a parked message.
struct Circumstances {
    /// The number of rechecks that operators have asked for.
    asked: u64,
    pinned: Arc<Vec<Vec<u8>>>,
    /// The revision of the signer's authorities and revocation lists.
    trust: String,
    kinds: Arc<Kinds>,
}

impl Circumstances {
    fn same_as(&self, other: &Self) -> bool {
        (self.asked, &self.pinned, &self.trust) == (other.asked, &other.pinned, &other.trust)
            && Arc::ptr_eq(&self.kinds, &other.kinds)
    }
}

/// Runs until it is dropped. `lease_until` is the expiry of this process's polling lease.
pub async fn run(connector: Arc<Connector>, lease_until: watch::Receiver<Instant>) {
    let (mut last, mut due) = (None::<Circumstances>, Instant::now());
    loop {
        sleep(LOOK_EVERY).await;
        let polls = *lease_until.borrow() > Instant::now();
        if !polls {
            continue;
        }
        let now = match connector.circumstances().await {
            Ok(now) => now,
            Err(why) => {
                tracing::debug!(%why, "parked messages cannot be checked now");
                continue;
            }
        };
        let changed = last.as_ref().is_none_or(|last| !last.same_as(&now));
        if !changed && Instant::now() < due {
            continue;
        }
        last = Some(now);
        let pause = match connector.recheck_all().await {
            // A poll that began before the change may park its message after this pass, so one more follows.
            Ok(()) if changed => LOOK_EVERY,
            Ok(()) => PASS_EVERY,
            Err(why) => {
                tracing::warn!(%why, "some parked messages were not checked again");
                RETRY_AFTER
            }
        };
        due = Instant::now() + pause;
    }
}

impl Connector {
    async fn parked_from(&self, from: u64) -> Result<v1::FetchParkedLettersResponse, Transient> {
        Ok(self
            .client
            .call(v1::FetchParkedLettersRequest { channel: self.channel.clone(), from })
            .await?
            .response)
    }

    async fn circumstances(&self) -> Result<Circumstances, Transient> {
        let asked = self.parked_from(0).await?.rechecks;
        let trust = self.signer.status().await?.revision;
        Ok(Circumstances { asked, pinned: self.pins.current(), trust, kinds: self.kinds.current() })
    }

    /// Checks every parked message. One that fails temporarily does not hold up the others.
    async fn recheck_all(&self) -> Result<(), Transient> {
        let (mut from, mut outcome) = (1, Ok(()));
        while from > 0 {
            let page = self.parked_from(from).await?;
            for letter in &page.letters {
                outcome = outcome.and(self.recheck(letter).await);
            }
            from = page.next;
        }
        outcome
    }

    async fn recheck(&self, letter: &v1::FetchedLetter) -> Result<(), Transient> {
        // The other parked messages were accepted, and only a person can decide what to do with them.
        let reread = letter.outside_id.starts_with(UNREADABLE_PREFIX);
        if !reread && !letter.outside_id.starts_with(REFUSED_PREFIX) {
            return Ok(());
        }
        let Some(reply) = self.stored_reply(letter).await? else { return Ok(()) };
        if let Examined::Stored { id } = self.examine_parked(&reply, reread).await? {
            tracing::info!(
                id,
                letter = letter.number,
                reason = letter.reason,
                "a parked message is accepted"
            );
            self.notes.say(Said::Recovered(v1::LetterRecovered { number: letter.number })).await?;
        }
        Ok(())
    }

    /// Restores SMEV's response from a parked message. Returns `None` if it is too large or was not stored whole.
    async fn stored_reply(&self, letter: &v1::FetchedLetter) -> Result<Option<Reply>, Transient> {
        let Ok(mut answer) = serde_json::from_slice::<Answer>(&letter.body) else { return Ok(None) };
        if !answer.whole.is_empty() {
            let whole = self.parked_file(letter.number, &answer.whole).await?;
            answer = serde_json::from_slice(&whole).unwrap_or_default();
        }
        let raw = answer.received;
        if raw.size == 0 || raw.size > self.smev.answer_bytes_max {
            return Ok(None);
        }
        let body = if raw.file.is_empty() {
            raw.text.into_bytes()
        } else {
            self.parked_file(letter.number, &raw.file).await?
        };
        Ok((body.len() as u64 == raw.size).then(|| Reply {
            status: http::StatusCode::OK,
            content_type: raw.content_type,
            body: Bytes::from(body),
            size: raw.size,
            glimpse: IdScanner::default(),
            oversized: None,
        }))
    }

    async fn parked_file(&self, number: u64, id: &str) -> Result<Vec<u8>, Transient> {
        let parked = Some(v1::ParkedLetterName { channel: self.channel.clone(), number });
        let request = v1::GetFileContentRequest { id: id.to_owned(), parked, ..Default::default() };
        let (mut content, mut bytes) = (self.client.file_content(request).await?, Vec::new());
        while let Some(piece) = content.next().await? {
            bytes.extend_from_slice(&piece.data);
        }
        Ok(bytes)
    }
}
