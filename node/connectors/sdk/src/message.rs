//! The handler interface: the message that a connector receives and the verdict that it returns.

use bytes::Bytes;
use okno_client::v1;
use std::{future::Future, time::Duration};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// The channel's size limit for one body, in bytes.
pub const BODY_BYTES_MAX: usize = 64 * 1024;
/// Maximum length of a reason or summary, in characters.
pub const TEXT_MAX: usize = 2_000;
/// Maximum length of a progress report, in characters.
pub const PROGRESS_TEXT_MAX: usize = 300;

/// A message to be worked on.
#[derive(Debug, Clone, PartialEq)]
pub struct Message {
    /// The id, which is the same in every delivery of the message. It may contain the case id, so pass it
    /// through [`Work::outside`] to get an idempotency key.
    pub id: String,
    /// The kind of request, as named in the channel's module.
    pub kind: String,
    pub key: String,
    pub subject: String,
    /// The bytes to send, as the case gave them.
    pub body: Bytes,
    pub case: String,
    /// The delivery number, starting at 1. Above 1, the external system may have received the message before.
    pub delivery: u32,
    pub failed_attempts: u32,
    /// The answers to the requests that were made to other channels for this message ([`Verdict::Ask`]).
    pub answers: Vec<v1::SubAnswer>,
}

impl Message {
    pub(crate) fn of(delivery: v1::Delivery) -> Self {
        Self {
            id: delivery.message_id,
            kind: delivery.kind,
            key: delivery.key,
            subject: delivery.subject,
            body: delivery.body,
            case: delivery.case,
            delivery: delivery.delivery,
            failed_attempts: delivery.failed_attempts,
            answers: delivery.answers,
        }
    }
}

/// The result of processing a message.
#[derive(Debug, Clone, PartialEq)]
pub enum Verdict {
    /// Success. `body` is the external system's answer, byte for byte.
    Complete { summary: String, body: Option<Bytes> },
    /// A temporary failure. The channel retries after its backoff, and not before `retry_after`. Any response
    /// in `body` is stored.
    Fail { reason: String, retry_after: Option<Duration>, body: Option<Bytes> },
    /// A permanent failure, which is reported to the requester.
    Reject { reason: String, body: Option<Bytes> },
    /// Sends requests to other channels first; the message is redelivered with their answers.
    Ask(Vec<v1::OtherRequest>),
    /// The message was sent under the external id recorded through [`crate::notes`]; the answer will arrive
    /// later.
    Await,
    /// Retries later, with no limit on attempts. With `dead`, the message waits for an operator instead.
    Postpone(v1::PostponeMessage),
}

impl Verdict {
    pub fn complete(summary: impl Into<String>, body: impl Into<Bytes>) -> Self {
        Self::Complete { summary: summary.into(), body: Some(body.into()) }
    }

    pub fn fail(reason: impl Into<String>) -> Self {
        Self::Fail { reason: reason.into(), retry_after: None, body: None }
    }

    pub fn reject(reason: impl Into<String>) -> Self {
        Self::Reject { reason: reason.into(), body: None }
    }

    /// Returns the total size of the verdict's bodies.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Complete { body, .. } | Self::Reject { body, .. } | Self::Fail { body, .. } => {
                body.as_ref().map_or(0, Bytes::len)
            }
            Self::Ask(requests) => requests.iter().map(|request| request.body.len()).sum(),
            Self::Postpone(postponed) => postponed.body.as_ref().map_or(0, Bytes::len),
            Self::Await => 0,
        }
    }

    /// Converts the verdict to its wire form. A verdict that the channel would refuse becomes a failure with
    /// the reason, so that the message eventually reaches an operator.
    pub(crate) fn wire_form(self) -> v1::verdict::Said {
        use v1::verdict::Said;
        if self.bytes() > BODY_BYTES_MAX {
            let reason = format!("the answer has {} bytes, at most {BODY_BYTES_MAX} are taken", self.bytes());
            return Said::Fail(v1::FailMessage { reason, retry_after_ms: 0, body: None });
        }
        match self {
            Self::Complete { summary, body } => {
                Said::Complete(v1::CompleteMessage { summary: cut(summary, TEXT_MAX), body })
            }
            Self::Fail { reason, retry_after, body } => Said::Fail(v1::FailMessage {
                body,
                reason: cut(reason, TEXT_MAX),
                retry_after_ms: retry_after
                    .map_or(0, |after| u64::try_from(after.as_millis()).unwrap_or(u64::MAX)),
            }),
            Self::Reject { reason, body } => {
                Said::Reject(v1::RejectMessage { reason: cut(reason, TEXT_MAX), body })
            }
            Self::Await => Said::Awaited(v1::AwaitAnswer {}),
            Self::Postpone(postponed) => {
                Said::Postpone(v1::PostponeMessage { reason: cut(postponed.reason, TEXT_MAX), ..postponed })
            }
            Self::Ask(mut requests) => {
                for request in &mut requests {
                    let subject = cut(std::mem::take(&mut request.subject), PROGRESS_TEXT_MAX);
                    request.subject =
                        subject.replace(|letter| char::is_control(letter) || is_break(letter), " ");
                }
                Said::Ask(v1::AskOthers { requests })
            }
        }
    }
}

/// Truncates a text to `most` characters and replaces control characters, which would make the channel refuse
/// the whole verdict.
pub fn cut(mut text: String, most: usize) -> String {
    let is_bad = |letter: char| letter.is_ascii_control() && !matches!(letter, '\n' | '\r' | '\t');
    if text.contains(is_bad) {
        text = text.replace(is_bad, " ");
    }
    if let Some((end, _)) = text.char_indices().nth(most) {
        text.truncate(end);
    }
    text
}

/// Joins a sentence in Russian for officers and the technical details for administrators into the reason of a
/// failure. Pages show the sentence and fold the details.
pub fn explained(sentence: &str, details: &str) -> String {
    format!("{}. Подробности: {details}", sentence.trim_end_matches('.'))
}

/// Returns true for the Unicode line and paragraph separators, which are not control characters.
fn is_break(letter: char) -> bool {
    matches!(letter, '\u{2028}' | '\u{2029}')
}

/// The context in which a handler processes a delivery.
#[derive(Debug, Clone)]
pub struct Work {
    pub(crate) progress: mpsc::Sender<String>,
    pub(crate) cancelled: CancellationToken,
    /// The case id and the alias that replaces it outside.
    pub(crate) alias: Option<(String, String)>,
    /// The delivery's token, needed for notes and for reading attachments.
    pub token: String,
    /// The external id and stored bytes of an earlier send, if the message may have been sent before.
    pub left: Option<(String, v1::BodyReference)>,
    /// True if the cluster was restored, and the former one may have sent the message and consumed its answer.
    pub doubted: bool,
}

impl Work {
    /// Creates a context that belongs to no delivery, for testing handlers.
    pub fn detached() -> Self {
        Self {
            progress: mpsc::channel(1).0,
            cancelled: CancellationToken::new(),
            alias: None,
            token: String::new(),
            left: None,
            doubted: false,
        }
    }

    /// Returns this context with an alias for the message's case. An empty case or alias is ignored.
    #[must_use]
    pub fn with_alias(self, case: &str, alias: &str) -> Self {
        let given = !case.is_empty() && !alias.is_empty();
        Self { alias: given.then(|| (case.to_owned(), alias.to_owned())), ..self }
    }

    /// Returns a message id or an ordering key in the form that an external system may see: the case id in it
    /// is replaced by an alias. The result is the same in every delivery of the message.
    pub fn outside(&self, id: &str) -> String {
        self.alias.as_ref().map_or_else(|| id.to_owned(), |(case, alias)| id.replace(case.as_str(), alias))
    }

    /// Reports progress to the requester. The channel accepts 32 reports per message; a report that does not
    /// fit is dropped.
    pub fn progress(&self, text: impl Into<String>) {
        let _full = self.progress.try_send(cut(text.into(), PROGRESS_TEXT_MAX));
    }

    /// Completes when the delivery is lost or the connector shuts down. A verdict would then be ignored.
    pub async fn cancelled(&self) {
        self.cancelled.cancelled().await;
    }
}

/// A connector's logic: it takes one message and returns one verdict. The future is dropped if the delivery
/// is lost.
pub trait Handler: Send + Sync + 'static {
    fn handle(&self, message: Message, work: Work) -> impl Future<Output = Verdict> + Send;

    /// Returns what an operator must fix on this host, if anything. It is called at every heartbeat and must not block.
    /// The node shows the text in an alarm, so it must contain no personal data.
    fn problem(&self) -> Option<String> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use v1::verdict::Said;

    #[test]
    fn an_alias_replaces_the_case_id() {
        let work = Work::detached().with_alias("case-1", "alias");
        assert_eq!(work.outside("case-1.n2"), "alias.n2");
        assert_eq!(work.outside("s:case-1"), "s:alias");
        assert_eq!(work.outside("42:01"), "42:01");
        assert_eq!(Work::detached().with_alias("case-1", "").outside("case-1.2"), "case-1.2");
        assert_eq!(Work::detached().with_alias("", "alias").outside("m1"), "m1");
    }

    #[test]
    fn an_answer_the_channel_would_refuse_is_reported_as_a_failure() {
        let wire_form = Verdict::complete("big", vec![0_u8; BODY_BYTES_MAX + 1]).wire_form();
        assert!(matches!(&wire_form, Said::Fail(fail) if fail.reason.contains("65537")), "{wire_form:?}");
        let Said::Reject(reject) = Verdict::reject("я".repeat(3_000)).wire_form() else {
            panic!("a rejection")
        };
        assert_eq!(reject.reason.chars().count(), TEXT_MAX);
        let Said::Fail(fail) = Verdict::fail("a\u{1b}[31m\nb\0").wire_form() else { panic!("a failure") };
        assert_eq!(fail.reason, "a [31m\nb ", "what a terminal would show, without what steers it");
        let body = Some(Bytes::from_static(b"<h1>503</h1>"));
        let later = Verdict::Fail {
            reason: String::new(),
            retry_after: Some(Duration::from_secs(3)),
            body: body.clone(),
        };
        assert_eq!(later.bytes(), 12);
        let Said::Fail(fail) = later.wire_form() else { panic!("a failure") };
        assert_eq!((fail.retry_after_ms, fail.body), (3_000, body));
        let other =
            v1::OtherRequest { subject: "две\r\nстроки\u{2028}".into(), ..Default::default() };
        let Said::Ask(ask) = Verdict::Ask(vec![other]).wire_form() else { panic!("it asks") };
        assert_eq!(ask.requests[0].subject, "две  строки ", "the channel takes one line");
    }
}
