//! Processes one message from a SMEV queue, in this order: fetch, verify, store its bytes and meaning in the
//! cluster, acknowledge.

use crate::{
    Connector, Transient, canonical, dsig,
    envelope::Queue,
    heavy,
    http::Reply,
    received::{self, Signed},
    soap,
    xml::{self, Invalid},
};
use okno_backoff::Backoff;
use okno_client::{
    state::{Answer, Outcome},
    v1::{self, message_note::Said},
};
use okno_mtom::Parts;
use roxmltree::Node;
use sha2::{Digest, Sha256};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Reason codes for parking a message. The channel adds `ANSWER_UNASKED`.
pub const TOO_LARGE: &str = "ANSWER_TOO_LARGE";
pub const MALFORMED: &str = "ANSWER_MALFORMED";
pub const SIGNATURE: &str = "ANSWER_SIGNATURE";
pub const UNREADABLE: &str = "ANSWER_UNREADABLE";
/// Maximum characters of an inbound message's subject. `TEXT_MAX` limits a summary.
pub const LINE_MAX: usize = 300;
pub const TEXT_MAX: usize = 2_000;
/// How long processing is retried while the signer or the cluster is unavailable. After that, SMEV redelivers
/// the message.
const RETRY_FOR: Duration = Duration::from_secs(600);
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// A message that SMEV has signed.
#[derive(Clone, Copy)]
pub struct VerifiedMessage<'a, 'i> {
    pub reply: &'a Reply,
    pub parts: &'a Parts,
    pub signed: Signed<'a, 'i>,
    /// The id used to detect duplicates.
    pub id: &'a str,
    /// The name in the certificate that signed for SMEV.
    pub by: &'a str,
}

/// Retries a step with backoff until it succeeds or `RETRY_FOR` elapses.
pub async fn with_retries<T, F: Future<Output = Result<T, Transient>>>(
    step: impl Fn() -> F,
) -> Result<T, Transient> {
    let (until, mut backoff) = (Instant::now() + RETRY_FOR, Backoff::new(PAUSE_MIN, PAUSE_MAX));
    loop {
        match step().await {
            Err(why) if Instant::now() < until => {
                let pause = backoff.next_delay();
                if pause == PAUSE_MIN {
                    tracing::warn!(%why, "a message from SMEV waits");
                }
                sleep(pause).await;
            }
            done => return done,
        }
    }
}

pub fn fingerprint(bytes: &[u8]) -> String {
    hex::encode(heavy(bytes.len(), || Sha256::digest(bytes)))
}

impl Connector {
    /// Polls a queue and processes one message; returns false if the queue is empty. `came` is called as soon
    /// as a message is found.
    pub(crate) async fn poll_once(&self, queue: Queue, came: impl FnOnce()) -> Result<bool, Transient> {
        let reply = &self.call(&self.smev.writer().get(queue, jiff::Timestamp::now())).await?;
        let unread = async |why: &Invalid| {
            // A reply without ids is a proxy's error page, so there is nothing to store or acknowledge.
            if reply.glimpse.id.is_empty() && reply.glimpse.original.is_empty() {
                return Err(soap::unexpected(reply, why));
            }
            let reason = if reply.oversized.is_some() { TOO_LARGE } else { MALFORMED };
            self.refuse(reply, (&reply.glimpse.id, &reply.glimpse.original), reason, why).await
        };
        let parts = match soap::parts(reply) {
            Ok(parts) => parts,
            Err(why) => return unread(&why).await,
        };
        let document = match heavy(parts.envelope.len(), || xml::parse(&parts.envelope)) {
            Ok(document) => document,
            Err(why) => return unread(&why).await,
        };
        let found = match received::body(&document, queue.operation()) {
            Ok(Err(fault)) => return Err(Transient(fault.describe())),
            Ok(Ok(answer)) => Signed::of_queue(answer, queue),
            Err(why) => Err(why),
        };
        let signed = match found {
            Ok(Some(signed)) => signed,
            Ok(None) => return Ok(false),
            Err(why) => return unread(&why).await,
        };
        came();
        let (id, original) = (signed.id(), signed.original());
        let by = match with_retries(|| self.verify(signed)).await? {
            Ok(verified) => verified.name,
            Err(why) => return self.refuse(reply, (&id, &original), SIGNATURE, &why).await,
        };
        // A status has no id, so duplicates are detected by a hash of its content.
        let known_as = match id.as_str() {
            "" => fingerprint(canonical::transform(signed.element).unwrap_or_default().as_bytes()),
            id => id.to_ascii_lowercase(),
        };
        let message = VerifiedMessage { reply, parts: &parts, signed, id: &known_as, by: &by };
        let taken = match queue {
            Queue::Requests => self.provide(message).await?,
            Queue::Responses | Queue::Statuses => with_retries(|| self.answer(message)).await?,
        };
        match taken {
            Ok(()) => self.settle(&id, true).await,
            Err(why) => self.refuse(reply, (&id, &original), SIGNATURE, &why).await,
        }
    }

    async fn settle(&self, id: &str, accepted: bool) -> Result<bool, Transient> {
        if !id.is_empty() {
            with_retries(|| self.acknowledge(id, accepted)).await?;
        }
        Ok(true)
    }

    /// Parks an unverifiable message and acknowledges it as refused. The request that it names keeps waiting.
    async fn refuse(
        &self,
        reply: &Reply,
        (id, original): (&str, &str),
        reason: &str,
        why: &Invalid,
    ) -> Result<bool, Transient> {
        tracing::warn!(id, original, reason, %why, "a message from SMEV is refused");
        let summary = xml::one_line(&format!("Сообщение из СМЭВ не принято: {why}"), LINE_MAX);
        let answer = Answer {
            outcome: Outcome::Refused,
            summary: summary.clone(),
            message_id: original.to_owned(),
            answer_id: id.to_owned(),
            ..Answer::default()
        };
        // Never store it under the bare id that it claims, because the genuine message may still arrive.
        let known_as = if reason == TOO_LARGE && !id.is_empty() {
            // Omit the content hash from the key. Each redelivery has a new timestamp, and would otherwise
            // store another oversized copy.
            format!("refused:{id}:{TOO_LARGE}")
        } else {
            format!("refused:{id}:{}", fingerprint(&reply.body))
        };
        with_retries(|| self.park(&known_as, reason, answer.clone(), reply)).await?;
        if !original.is_empty() {
            let effect = v1::AnswerEffect::Progress.into();
            let (outside_id, answer_id) = (original.to_owned(), format!("{known_as}:told"));
            let progress_note = Said::Answer(v1::AnswerCame {
                outside_id,
                answer_id,
                effect,
                text: summary,
                ..Default::default()
            });
            with_retries(|| async { Ok(self.notes.say(progress_note.clone()).await?) }).await?;
        }
        // A message without an id cannot be acknowledged and will be redelivered, so pause before the next
        // poll.
        Ok(self.settle(id, false).await? && !id.is_empty())
    }

    pub(crate) async fn park(
        &self,
        known_as: &str,
        reason: &str,
        answer: Answer,
        reply: &Reply,
    ) -> Result<(), Transient> {
        let find = v1::FindMessage { outside_id: String::new(), answer_id: known_as.to_owned() };
        if self.notes.say(Said::Find(find)).await?.duplicate {
            return Ok(());
        }
        let subject = xml::one_line(&answer.summary, LINE_MAX);
        let kept = self.to_body(answer, Some(reply), &[]).await?;
        let letter = v1::LetterCame {
            outside_id: known_as.to_owned(),
            kind: "smev.refused".to_owned(),
            subject,
            body: kept.body,
            files: kept.files,
            parked: reason.to_owned(),
            ..Default::default()
        };
        self.notes.say(Said::Letter(letter)).await?;
        Ok(())
    }

    /// Returns the sender's name if the sender's own signature is present and valid, otherwise SMEV's, which
    /// vouches for the sender.
    pub(crate) async fn signed_by(&self, came: VerifiedMessage<'_, '_>) -> Result<String, Transient> {
        let own =
            xml::child(came.signed.element, "SenderInformationSystemSignature").zip(came.signed.provided());
        let claim = own.and_then(|(holder, provided)| {
            heavy(provided.range().len(), || dsig::claim(holder, provided)).ok()
        });
        let Some(claim) = claim else { return Ok(came.by.to_owned()) };
        Ok(match claim.verify(&self.signer).await {
            Ok(Ok(verified)) => verified.name,
            // Also fall back if another CA's revocation list is unavailable; SMEV's signature has already
            // been verified.
            Ok(Err(_)) | Err(_) => came.by.to_owned(),
        })
    }
}

/// Calls `read` on the element as it was signed. Comments are removed first, because the signature does not
/// cover them and anyone could have added them.
pub fn as_signed<T>(
    content: Node<'_, '_>,
    read: impl FnOnce(Node<'_, '_>) -> Result<T, okno_data_kinds::Error>,
) -> Result<T, okno_data_kinds::Error> {
    heavy(content.range().len(), || {
        if content.descendants().all(|node| node.is_element() || node.is_text()) {
            return read(content);
        }
        let unreadable = |why: Invalid| okno_data_kinds::Error::Unreadable(why.0);
        let signed = canonical::transform(content).map_err(unreadable)?;
        read(xml::parse(signed.as_bytes()).map_err(unreadable)?.root_element())
    })
}

/// The one element of a message's `MessagePrimaryContent`.
pub fn content<'a, 'i>(signed: Signed<'a, 'i>) -> Option<Node<'a, 'i>> {
    xml::child(signed.provided()?, "MessagePrimaryContent")?.first_element_child()
}
