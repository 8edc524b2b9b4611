//! The connector to HTTPS services. Each message is one POST, and the response body is its answer.
//!
//! The request carries the message id as `Idempotency-Key`, its kind as `Okno-Kind`, its ordering key as
//! `Okno-Key` and its delivery number as `Okno-Delivery`. If the response has an `Idempotency-Key`, it must
//! match. An alias replaces the case id in these headers. [`sets`] adds the files to a case's document set.
//!
//! | Response | Verdict |
//! |---|---|
//! | 2xx | complete, with the body unchanged |
//! | 408, 425, 429, 5xx | fail, retried no sooner than `Retry-After`; the body is stored |
//! | any other status | reject; the body is stored as evidence |
//! | no connection, an invalid certificate, a timeout, a broken or oversized response | fail |

pub mod exchange;
pub mod sets;
pub mod settings;
pub mod signing;

use crate::message::{Handler, Message, Verdict, Work};
use bytes::Bytes;
use exchange::{Answer, Exchange, Fault};
use http::StatusCode;
pub use okno_http::Proxy;
use settings::Service;
use std::time::Duration;

/// Cap on a service's `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(24 * 3600);

/// The handler that posts each message to an HTTPS service.
pub struct HttpsConnector {
    exchange: Exchange,
    case_ids: bool,
}

impl HttpsConnector {
    /// Creates the connector. Fails if the certificates cannot be loaded.
    pub fn new(service: Service) -> anyhow::Result<Self> {
        Self::with_proxy(service, None)
    }

    /// Creates a connector that connects through `proxy`, if there is one.
    pub fn with_proxy(service: Service, proxy: Option<Proxy>) -> anyhow::Result<Self> {
        Ok(Self { exchange: Exchange::with_proxy(service, proxy)?, case_ids: false })
    }

    /// Sets whether the service gets case ids instead of their aliases.
    #[must_use]
    pub fn with_case_ids(self, case_ids: bool) -> Self {
        Self { case_ids, ..self }
    }

    /// Sets the signatures of requests and answers.
    #[must_use]
    pub fn with_signing(mut self, signing: Option<signing::Signing>) -> Self {
        self.exchange.signing = signing;
        self
    }

    /// Returns a text of a message in the form that the service sees.
    fn outside(&self, work: &Work, text: &str) -> String {
        if self.case_ids { text.to_owned() } else { work.outside(text) }
    }
}

impl Handler for HttpsConnector {
    async fn handle(&self, message: Message, work: Work) -> Verdict {
        if message.kind == sets::SET_KIND {
            tracing::warn!(
                message = message.id,
                "a set leaves without its files, because [sets] is not configured"
            );
        }
        let outside = Message {
            id: self.outside(&work, &message.id),
            key: self.outside(&work, &message.key),
            ..message.clone()
        };
        verdict_of(&message, self.exchange.post(&outside).await)
    }
}

/// Maps the result of posting a message to a verdict.
fn verdict_of(message: &Message, result: Result<Answer, Fault>) -> Verdict {
    match result {
        Ok(answer) => verdict_for(answer),
        Err(fault) => {
            tracing::info!(message = message.id, %fault, "the service did not answer as it should");
            Verdict::fail(fault.to_string())
        }
    }
}

/// Maps a response to a verdict.
fn verdict_for(Answer { status, retry_after, body }: Answer) -> Verdict {
    let summary = format!("HTTP {}, {} bytes", status.as_u16(), body.len());
    let some = |body: Bytes| (!body.is_empty()).then_some(body);
    match status {
        status if status.is_success() => Verdict::complete(summary, body),
        status if is_retried(status) => Verdict::Fail { reason: summary, retry_after, body: some(body) },
        _ => Verdict::Reject { reason: summary, body: some(body) },
    }
}

fn is_retried(status: StatusCode) -> bool {
    status.is_server_error()
        || matches!(
            status,
            StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_EARLY | StatusCode::TOO_MANY_REQUESTS
        )
}

/// Parses a `Retry-After` in seconds; a date is ignored.
fn retry_after(value: Option<&http::HeaderValue>) -> Option<Duration> {
    let seconds: u64 = value?.to_str().ok()?.trim().parse().ok()?;
    Some(Duration::from_secs(seconds).min(RETRY_AFTER_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_are_classified_as_documented() {
        let of = |status: u16| Answer {
            status: StatusCode::from_u16(status).expect("a status"),
            retry_after: Some(Duration::from_secs(7)),
            body: b"x".as_slice().into(),
        };
        let kind = |status| match verdict_for(of(status)) {
            Verdict::Complete { .. } => "complete",
            Verdict::Fail { retry_after: Some(_), .. } => "fail later",
            Verdict::Fail { .. } => "fail",
            Verdict::Reject { .. } => "reject",
            Verdict::Ask(_) => "ask",
            Verdict::Await | Verdict::Postpone(_) => "later",
        };
        for (status, expected) in [
            (200, "complete"),
            (204, "complete"),
            (302, "reject"),
            (400, "reject"),
            (404, "reject"),
            (408, "fail later"),
            (429, "fail later"),
            (500, "fail later"),
            (503, "fail later"),
        ] {
            assert_eq!(kind(status), expected, "{status}");
        }
        let header = |text: &str| http::HeaderValue::from_str(text).expect("plain");
        assert_eq!(retry_after(Some(&header("3"))), Some(Duration::from_secs(3)));
        assert_eq!(retry_after(Some(&header("9999999999"))), Some(RETRY_AFTER_MAX));
        for none in ["", "-1", "Wed, 21 Oct 2026 07:28:00 GMT"] {
            assert_eq!(retry_after(Some(&header(none))), None, "{none}");
        }
    }
}
