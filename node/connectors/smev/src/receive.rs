//! Processes one message from a SMEV queue, in this order: fetch, verify, store its bytes and meaning in the
//! cluster, acknowledge.

use crate::{
    Connector, Transient, canonical, dsig,
    envelope::Queue,
    heavy,
    http::Reply,
    received::{self, IdScanner, Signed},
    soap::{self, Authenticity},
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
use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};
use tokio::time::{Instant, sleep};

/// Reason codes for parking a message. The channel adds `ANSWER_UNASKED`.
pub const TOO_LARGE: &str = "ANSWER_TOO_LARGE";
pub const MALFORMED: &str = "ANSWER_MALFORMED";
pub const SIGNATURE: &str = "ANSWER_SIGNATURE";
pub const CERTIFICATE: &str = "ANSWER_CERTIFICATE";
pub const UNREADABLE: &str = "ANSWER_UNREADABLE";
/// The prefixes of the ids under which unverified and unreadable messages are parked. These are checked again.
pub const REFUSED_PREFIX: &str = "refused:";
pub const UNREADABLE_PREFIX: &str = "unreadable:";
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

/// What became of SMEV's response to a poll.
pub enum Examined {
    Empty,
    /// The cluster has the message. `id` acknowledges it, and is empty for a status.
    Stored {
        id: String,
    },
    /// The message cannot be used now, and nothing was recorded.
    Unusable(Unusable),
}

pub struct Unusable {
    /// The ids that the message claims for itself and for our request; either may be empty.
    id: String,
    original: String,
    /// The reason code for parking it.
    reason: &'static str,
    why: Invalid,
    /// The signer's certificate, if the message may prove genuine and so must stay in SMEV's queue.
    undecided: Option<Vec<u8>>,
}

/// Describes a response that cannot be parsed.
fn unparsed(reply: &Reply, why: Invalid) -> Examined {
    // An attachment may contain ids too, so only the envelope is scanned if it can be found.
    let mut ids = IdScanner::default();
    match Parts::of(&reply.content_type, &reply.body) {
        Ok(parts) if reply.oversized.is_none() => ids.feed(&parts.envelope),
        _ => ids.clone_from(&reply.glimpse),
    }
    let reason = if reply.oversized.is_some() { TOO_LARGE } else { MALFORMED };
    Examined::Unusable(Unusable { id: ids.id, original: ids.original, reason, why, undecided: None })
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
    /// Polls a queue and processes one message; returns false if the next poll should wait. `came` is called as
    /// soon as a promising message is found.
    pub(crate) async fn poll_once(
        &self,
        queue: Queue,
        came: impl FnOnce() + Send,
    ) -> Result<bool, Transient> {
        let reply = &self.call(&self.smev.writer().get(queue, jiff::Timestamp::now())).await?;
        match self.examine(reply, &[queue], false, came).await? {
            Examined::Empty => Ok(false),
            Examined::Stored { id } => self.settle(&id, true).await,
            // An unparsed reply without ids is a proxy's error page, so there is nothing to store or acknowledge.
            Examined::Unusable(Unusable { id, original, reason: MALFORMED | TOO_LARGE, why, .. })
                if id.is_empty() && original.is_empty() =>
            {
                Err(soap::unexpected(reply, &why))
            }
            Examined::Unusable(unusable) => self.set_aside(reply, unusable).await,
        }
    }

    /// Examines a stored response, which may be from any queue. With `reread`, it is an answer that was recorded
    /// as unreadable.
    pub(crate) async fn examine_parked(&self, reply: &Reply, reread: bool) -> Result<Examined, Transient> {
        self.examine(reply, &[Queue::Responses, Queue::Requests, Queue::Statuses], reread, || ()).await
    }

    /// Verifies the response to a poll of one of `queues`, and records its message if that is genuine.
    async fn examine(
        &self,
        reply: &Reply,
        queues: &[Queue],
        reread: bool,
        came: impl FnOnce() + Send,
    ) -> Result<Examined, Transient> {
        let parts = match soap::parts(reply) {
            Ok(parts) => parts,
            Err(why) => return Ok(unparsed(reply, why)),
        };
        let document = match heavy(parts.envelope.len(), || xml::parse(&parts.envelope)) {
            Ok(document) => document,
            Err(why) => return Ok(unparsed(reply, why)),
        };
        let fits = |queue: &Queue| received::body(&document, queue.operation()).is_ok();
        let queue = queues.iter().copied().find(fits).unwrap_or(queues[0]);
        let found = match received::body(&document, queue.operation()) {
            Ok(Err(fault)) => return Err(Transient(fault.describe())),
            Ok(Ok(answer)) => Signed::of_queue(answer, queue),
            Err(why) => Err(why),
        };
        let signed = match found {
            Ok(Some(signed)) => signed,
            Ok(None) => return Ok(Examined::Empty),
            Err(why) => return Ok(unparsed(reply, why)),
        };
        let id = signed.id();
        let unusable = |reason, why, undecided| {
            Examined::Unusable(Unusable {
                id: signed.id(),
                original: signed.original(),
                reason,
                why,
                undecided,
            })
        };
        // Verification may be repeated, and only its first attempt reports the message.
        let came = Mutex::new(Some(came));
        let report = || {
            if let Some(came) = came.lock().unwrap_or_else(PoisonError::into_inner).take() {
                came();
            }
        };
        let by = match with_retries(|| self.verify(signed, report)).await? {
            Authenticity::Genuine(verified) => verified.name,
            Authenticity::Undecided { why, certificate } => {
                return Ok(unusable(CERTIFICATE, why, Some(certificate)));
            }
            Authenticity::Forged(why) => return Ok(unusable(SIGNATURE, why, None)),
        };
        // A status has no id, so duplicates are detected by a hash of its content.
        let known_as = match id.as_str() {
            "" => fingerprint(canonical::transform(signed.element).unwrap_or_default().as_bytes()),
            id => id.to_ascii_lowercase(),
        };
        let message = VerifiedMessage { reply, parts: &parts, signed, id: &known_as, by: &by };
        let taken = match queue {
            Queue::Requests => self.provide(message).await?,
            _ if reread => self.answer_again(message).await?,
            Queue::Responses | Queue::Statuses => with_retries(|| self.answer(message)).await?,
        };
        Ok(match taken {
            Ok(()) => Examined::Stored { id },
            Err(why) => unusable(SIGNATURE, why, None),
        })
    }

    async fn settle(&self, id: &str, accepted: bool) -> Result<bool, Transient> {
        if !id.is_empty() {
            with_retries(|| self.acknowledge(id, accepted)).await?;
        }
        Ok(true)
    }

    /// Parks an unusable message; the request that it names keeps waiting. The message is acknowledged as refused,
    /// unless it is undecided and no operator has dropped it.
    async fn set_aside(&self, reply: &Reply, unusable: Unusable) -> Result<bool, Transient> {
        let Unusable { id, original, reason, why, undecided } = unusable;
        // Never store it under the bare id that it claims, because the genuine message may still arrive. Each
        // redelivery has a new timestamp, so a message that is large or comes again and again is not keyed by its bytes.
        let mark = match &undecided {
            Some(certificate) if !id.is_empty() => format!("{CERTIFICATE}:{}", fingerprint(certificate)),
            None if reason == TOO_LARGE && !id.is_empty() => TOO_LARGE.to_owned(),
            _ => fingerprint(&reply.body),
        };
        let known_as = format!("{REFUSED_PREFIX}{id}:{mark}");
        let verdict = if undecided.is_some() {
            "ждёт проверки администратором"
        } else {
            "не принято"
        };
        let summary = xml::one_line(&format!("Сообщение из СМЭВ {verdict}: {why}"), LINE_MAX);
        if let Some(certificate) = &undecided {
            let find = Said::Find(v1::FindMessage { outside_id: String::new(), answer_id: known_as.clone() });
            let earlier = with_retries(|| async { Ok(self.notes.say(find.clone()).await?) }).await?;
            if earlier.ended {
                self.pins.forget_unknown(certificate);
                return self.settle(&id, false).await;
            }
            if earlier.duplicate {
                return Ok(false);
            }
        }
        tracing::warn!(id, original, reason, %why, "a message from SMEV is parked");
        let answer = Answer {
            outcome: Outcome::Refused,
            summary: summary.clone(),
            message_id: original.clone(),
            answer_id: id.clone(),
            ..Answer::default()
        };
        with_retries(|| self.park(&known_as, reason, answer.clone(), reply)).await?;
        if !original.is_empty() {
            let progress_note = Said::Answer(v1::AnswerCame {
                outside_id: original,
                answer_id: format!("{known_as}:told"),
                effect: v1::AnswerEffect::Progress.into(),
                text: summary,
                ..Default::default()
            });
            with_retries(|| async { Ok(self.notes.say(progress_note.clone()).await?) }).await?;
        }
        if undecided.is_some() {
            return Ok(true);
        }
        // A message without an id cannot be acknowledged and will be redelivered, so pause before the next
        // poll.
        Ok(self.settle(&id, false).await? && !id.is_empty())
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
