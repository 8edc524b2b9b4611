//! Reports a failed call as a gRPC status with an `ErrorInfo` in the domain `okno`.
//!
//! There are three distinct classes of failure: *refused* by a rule, *not applied* (safe to retry, with
//! `RetryInfo`), and *unknown* (retry with the same request id). Messages are in Russian, or in English on
//! request.
//!
//! Invariant: a status fits every client's and proxy's header limit, however much user input a refusal quotes. A
//! status is sent in headers, where a Russian letter takes six bytes. nginx accepts 4 KiB of them by default, and
//! takes a node that sends more for dead.

use crate::rpc::violations;
use okno_domain::{
    entity::{Refusal, RefusalClass},
    refusal::{APPLICANT_INVALID, FIELD_INVALID, FIELD_TOO_LONG},
};
use okno_proto::metadata::{ERROR_DOMAIN, OUTCOME_UNKNOWN};
use prost_reflect::DynamicMessage;
use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, FieldViolation, StatusExt};

pub type Result<T, E = Failure> = std::result::Result<T, E>;

/// The size limits of a status.
struct Limits {
    /// The maximum encoded size of the message and the details, in bytes.
    status_bytes: usize,
    /// The limits of the message in bytes of UTF-8. The next one applies if no detail fits beside the message.
    message_bytes: [usize; 3],
}

/// The rest of the 4 KiB is left for other headers.
const LIMITS: Limits = Limits { status_bytes: 3_750, message_bytes: [950, 600, 200] };
/// The limits of version 0.3.0, which fit a client's 8 KiB.
const EARLIER_LIMITS: Limits = Limits { status_bytes: 6_500, message_bytes: [3_500, 950, 200] };
/// The maximum length of a detail's name, value or description, in bytes.
const DETAIL_BYTES_MAX: usize = 400;
/// No status has room for more details than this.
const DETAILS_MAX: usize = 64;

pub use okno_text::Language;

/// How a status names invalid fields.
#[derive(Clone, Copy)]
pub(crate) enum Naming<'a> {
    /// By their paths in the request, if that is at hand.
    Paths(Option<&'a DynamicMessage>),
    /// As version 0.3.0 did (`clients.earlier.short_field_names`).
    Short,
}

/// The reason why a call returned no result.
#[derive(Debug, Clone, PartialEq)]
pub enum Failure {
    /// A rule refused the call.
    Refused(Refusal),
    /// The call had no effect and can be retried after `retry_after`.
    NotApplied { reason: String, exhausted: bool, retry_after: Duration, detail: String },
    /// The call may or may not have taken effect.
    Unknown { reason: String },
    /// The caller has no valid identity.
    Unauthenticated { reason: &'static str, detail: String },
    /// The deadline passed before an outcome was known.
    DeadlineExceeded,
    /// An internal server error. It is not known whether a write took effect.
    Internal { detail: String },
}

/// Gives the English message, for logs and alarms.
impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.status(Language::English).message())
    }
}

impl Failure {
    pub fn not_applied(reason: &str, retry_after: Duration, detail: impl Into<String>) -> Self {
        Self::NotApplied { reason: reason.into(), exhausted: false, retry_after, detail: detail.into() }
    }

    /// Returns a not-applied failure for a resource limit that has been reached.
    pub fn exhausted(reason: &str, detail: impl Into<String>) -> Self {
        Self::NotApplied {
            reason: reason.into(),
            exhausted: true,
            retry_after: Duration::from_millis(200),
            detail: detail.into(),
        }
    }

    /// Returns the refusal for a malformed field at `path`. `russian` and `english` describe the expected
    /// value.
    pub fn field(path: &str, russian: &str, english: &str) -> Self {
        let mut details = BTreeMap::new();
        details.insert(path.to_owned(), english.to_owned());
        Self::Refused(Refusal {
            class: RefusalClass::InvalidArgument,
            reason: "FIELD_INVALID".into(),
            text_ru: format!("{path}: {russian}"),
            text_en: format!("{path}: {english}"),
            details,
        })
    }

    /// See [`Refusal::within`].
    pub(crate) fn within(self, parent: &str) -> Self {
        if let Self::Refused(refusal) = self { Self::Refused(refusal.within(parent)) } else { self }
    }

    pub fn refused(class: RefusalClass, reason: &str, russian: &str, english: &str) -> Self {
        Self::Refused(Refusal {
            class,
            reason: reason.into(),
            text_ru: russian.into(),
            text_en: english.into(),
            details: BTreeMap::new(),
        })
    }

    pub fn not_found(what_ru: &str, what_en: &str, reason: &str) -> Self {
        Self::refused(RefusalClass::NotFound, reason, what_ru, what_en)
    }

    pub fn page_token_stale() -> Self {
        Self::refused(
            RefusalClass::InvalidArgument,
            "PAGE_TOKEN_STALE",
            "Метка страницы не подходит к этому запросу: начните список сначала",
            "the token does not fit this request: start again without it",
        )
    }

    /// Returns the name of the failure's class, for metrics and logs.
    pub fn class(&self) -> &'static str {
        match self {
            Self::Refused(_) | Self::Unauthenticated { .. } => "refused",
            Self::NotApplied { .. } => "not_applied",
            Self::Unknown { .. } | Self::DeadlineExceeded => "unknown",
            Self::Internal { .. } => "internal",
        }
    }

    pub fn reason(&self) -> &str {
        match self {
            Self::Refused(refusal) => &refusal.reason,
            Self::NotApplied { reason, .. } | Self::Unknown { reason } => reason,
            Self::Unauthenticated { reason, .. } => reason,
            Self::DeadlineExceeded => "DEADLINE_EXCEEDED",
            Self::Internal { .. } => "INTERNAL",
        }
    }

    /// Converts the failure into the gRPC status that is sent to the client.
    pub fn status(&self, language: Language) -> Status {
        self.status_for(Naming::Paths(None), language)
    }

    /// Does the same with a choice of names.
    pub(crate) fn status_for(&self, naming: Naming<'_>, language: Language) -> Status {
        let limits = if matches!(naming, Naming::Short) { &EARLIER_LIMITS } else { &LIMITS };
        let mut fields = Vec::new();
        let mut details = ErrorDetails::new();
        let none = BTreeMap::new();
        let renamed: BTreeMap<String, String>;
        let (code, reason, metadata, message) = match self {
            Self::Refused(refusal) => {
                let code = match refusal.class {
                    RefusalClass::InvalidArgument => Code::InvalidArgument,
                    RefusalClass::NotFound => Code::NotFound,
                    RefusalClass::FailedPrecondition => Code::FailedPrecondition,
                    RefusalClass::PermissionDenied => Code::PermissionDenied,
                };
                let mut text = language.t(&refusal.text_ru, &refusal.text_en).to_owned();
                for (name, value) in first_details(&refusal.details).filter(|_| code == Code::InvalidArgument)
                {
                    let Naming::Paths(request) = naming else {
                        let [name, value] = [violations::short_name(refusal, name), value.as_str()]
                            .map(|own| truncate(own, DETAIL_BYTES_MAX));
                        fields.push(FieldViolation::new(name, value));
                        continue;
                    };
                    let path = request.and_then(|request| violations::path(refusal, request, name));
                    let description = violations::description(refusal, (name, value), language);
                    if let Some(path) = path.as_ref().filter(|_| fields.is_empty()) {
                        if let Some(rest) = text.strip_prefix(&format!("{name}: ")) {
                            text = format!("{path}: {rest}");
                        } else if [FIELD_INVALID, FIELD_TOO_LONG, APPLICANT_INVALID]
                            .iter()
                            .any(|own| own.text_ru == refusal.text_ru)
                        {
                            text = format!("{text} ({path}: {description})");
                        }
                    }
                    let [path, description] = [path.as_ref().unwrap_or(name), &description]
                        .map(|own| truncate(own, DETAIL_BYTES_MAX));
                    fields.push(FieldViolation::new(path, description));
                }
                let short = |(name, value): (&String, &String)| {
                    (violations::short_name(refusal, name).to_owned(), value.clone())
                };
                renamed = refusal.details.iter().map(short).collect();
                let metadata = if matches!(naming, Naming::Short) { &renamed } else { &refusal.details };
                (code, refusal.reason.as_str(), metadata, text)
            }
            Self::NotApplied { reason, exhausted, retry_after, detail } => {
                details.set_retry_info(Some(*retry_after));
                let code = if *exhausted { Code::ResourceExhausted } else { Code::Unavailable };
                let text = language
                    .t("Запрос не выполнен, его можно безопасно повторить", "not applied, safe to retry");
                let text = if detail.is_empty() { text.to_owned() } else { format!("{text}: {detail}") };
                (code, reason.as_str(), &none, text)
            }
            Self::Unknown { reason } => {
                let text = language.t(
                    "Исход неизвестен: повторите запрос с тем же идентификатором",
                    "the outcome is unknown: retry with the same request id",
                );
                let cause = BTreeMap::from([("cause".to_owned(), reason.clone())]);
                return build_status(
                    Code::Aborted,
                    (OUTCOME_UNKNOWN, &cause),
                    (text, &[]),
                    &details,
                    language,
                    limits,
                );
            }
            Self::Unauthenticated { reason, detail } => {
                let text = language.t("Сертификат не принят", "the certificate is not accepted");
                (Code::Unauthenticated, *reason, &none, format!("{text}: {detail}"))
            }
            Self::DeadlineExceeded => {
                let text = language.t(
                    "Срок запроса истёк, исход неизвестен: повторите с тем же идентификатором",
                    "the deadline passed, the outcome is unknown: retry with the same request id",
                );
                (Code::DeadlineExceeded, "DEADLINE_EXCEEDED", &none, text.to_owned())
            }
            Self::Internal { detail } => {
                let text = language.t("Внутренняя ошибка сервера", "internal error");
                (Code::Internal, "INTERNAL", &none, format!("{text}: {detail}"))
            }
        };
        build_status(code, (reason, metadata), (&message, &fields), &details, language, limits)
    }
}

/// Builds a status with as much of the message and details as fits the size limit. If details are omitted,
/// the message says how many are shown.
fn build_status(
    code: Code,
    (reason, metadata): (&str, &BTreeMap<String, String>),
    (message, fields): (&str, &[FieldViolation]),
    details: &ErrorDetails,
    language: Language,
    limits: &Limits,
) -> Status {
    let cut = |text: &String| truncate(text, DETAIL_BYTES_MAX);
    let (all, first) = (metadata.len(), Vec::from_iter(first_details(metadata)));
    let build = |message_max: usize, included: usize, is_repeated: bool| {
        let (mut message, mut details) = (truncate(message, message_max), details.clone());
        if included < all {
            message.push_str(&match language {
                Language::Russian => format!(" (показано подробностей: {included} из {all})"),
                Language::English => format!(" (details shown: {included} of {all})"),
            });
        }
        if let Some(fields @ [_, ..]) = fields.get(..included) {
            details.set_bad_request(Vec::from_iter(
                fields.iter().filter(|own| own.field != violations::KNOWN).cloned(),
            ));
        }
        let metadata = first[..included].iter().map(|(name, value)| (cut(name), cut(value)));
        details.set_error_info(reason, ERROR_DOMAIN, metadata.collect::<HashMap<_, _>>());
        // A `LocalizedMessage` repeats the message and names its language. It is the first thing to go.
        if is_repeated {
            details.set_localized_message(language.tag(), message.clone());
        }
        Status::with_error_details(code, message, details)
    };
    // The message is percent-encoded, and the details are in base64.
    let fits = |status: &Status| {
        let message = status.message().bytes().map(|byte| if byte.is_ascii_alphanumeric() { 1 } else { 3 });
        message.sum::<usize>() + status.details().len().div_ceil(3) * 4 <= limits.status_bytes
    };
    let [longest, _, shortest] = limits.message_bytes;
    let smaller = limits
        .message_bytes
        .into_iter()
        .flat_map(|max| (all.min(1)..=first.len()).rev().map(move |included| (max, included, false)));
    let mut statuses = [(longest, first.len(), true)]
        .into_iter()
        .chain(smaller)
        .map(|(max, included, is_repeated)| build(max, included, is_repeated));
    statuses.find(fits).unwrap_or_else(|| build(shortest, 0, false))
}

fn first_details(details: &BTreeMap<String, String>) -> impl Iterator<Item = (&String, &String)> {
    let mut in_order = Vec::from_iter(details);
    in_order.sort_by_cached_key(|(name, _)| natural_sort_key(name));
    in_order.into_iter().take(DETAILS_MAX)
}

/// Returns a key for natural sort order, in which "line 5" comes before "line 35".
fn natural_sort_key(text: &str) -> String {
    let mut key = String::with_capacity(text.len());
    for part in text.split_inclusive(|ch: char| !ch.is_ascii_digit()) {
        let digits = part.trim_end_matches(|ch: char| !ch.is_ascii_digit());
        key.extend(std::iter::repeat_n('0', 10_usize.saturating_sub(digits.len()).min(10 * digits.len())));
        key.push_str(part);
    }
    key
}

/// Truncates `text` and appends an ellipsis if it exceeds `max` bytes.
fn truncate(text: &str, max: usize) -> String {
    if text.len() <= max { text.to_owned() } else { format!("{}…", &text[..text.floor_char_boundary(max)]) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn language_is_russian_unless_english_is_asked_for() {
        for (header, expected) in [
            (None, Language::Russian),
            (Some(""), Language::Russian),
            (Some("en"), Language::English),
            (Some("en-US,ru;q=0.5"), Language::English),
            (Some("ru, en"), Language::Russian),
            (Some("de, en;q=0.8"), Language::English),
            (Some("de"), Language::Russian),
        ] {
            assert_eq!(Language::from_header(header.map(str::as_bytes)), expected, "{header:?}");
        }
    }

    #[test]
    fn classes_keep_their_codes_and_details() {
        let check = |failure: Failure, code: Code, reason: &str, retry: bool| {
            let status = failure.status(Language::English);
            assert_eq!(status.code(), code);
            let details = status.get_error_details();
            let info = details.error_info().expect("error info");
            assert_eq!((info.reason.as_str(), info.domain.as_str()), (reason, "okno"));
            assert_eq!(details.retry_info().is_some(), retry);
        };
        let pause = Duration::from_millis(100);
        check(Failure::field("snils", "…", "11 digits"), Code::InvalidArgument, "FIELD_INVALID", false);
        check(Failure::page_token_stale(), Code::InvalidArgument, "PAGE_TOKEN_STALE", false);
        check(Failure::not_applied("NO_LEADER", pause, ""), Code::Unavailable, "NO_LEADER", true);
        check(Failure::exhausted("SHARD_FULL", ""), Code::ResourceExhausted, "SHARD_FULL", true);
        check(Failure::Unknown { reason: "LEADERSHIP_LOST".into() }, Code::Aborted, "OUTCOME_UNKNOWN", false);
        check(Failure::DeadlineExceeded, Code::DeadlineExceeded, "DEADLINE_EXCEEDED", false);
    }

    /// A service that fails every call with the same failure.
    #[derive(Clone)]
    struct Failing(Failure);

    impl tonic::server::NamedService for Failing {
        const NAME: &'static str = "okno.v1.CaseService";
    }

    impl tower::Service<http::Request<tonic::body::Body>> for Failing {
        type Response = http::Response<tonic::body::Body>;
        type Error = std::convert::Infallible;
        type Future = std::future::Ready<Result<Self::Response, Self::Error>>;

        fn poll_ready(&mut self, _: &mut std::task::Context<'_>) -> std::task::Poll<Result<(), Self::Error>> {
            std::task::Poll::Ready(Ok(()))
        }

        fn call(&mut self, _: http::Request<tonic::body::Body>) -> Self::Future {
            std::future::ready(Ok(self.0.status(Language::Russian).into_http()))
        }
    }

    /// Returns the error that a client with nginx's default header limit receives for `failure`.
    async fn client_error(failure: Failure) -> okno_client::CallError {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let incoming = tokio_stream::wrappers::TcpListenerStream::new(listener);
        let server = tonic::transport::Server::builder().add_service(Failing(failure));
        let serving = tokio::spawn(server.serve_with_incoming(incoming));
        let endpoint = tonic::transport::Endpoint::try_from(format!("http://{address}")).expect("an address");
        let channel = endpoint.http2_max_header_list_size(4 * 1024).connect_lazy();
        let settings = okno_client::Settings::new(Vec::new(), okno_client::TlsFiles::default());
        let once = okno_client::CallOptions { once: true, ..Default::default() };
        let client = okno_client::Client::over(channel, settings);
        let error = client.call_with(okno_client::v1::GetCaseRequest::default(), once).await;
        serving.abort();
        error.expect_err("every call fails")
    }

    #[tokio::test]
    async fn the_largest_status_passes_any_client() {
        let long = "Щ".repeat(100_000);
        for (metadata, value) in
            [(50, "ожидается число дней от 1 до 365, а стоит «сорок»"), (3, long.as_str())]
        {
            let details: BTreeMap<_, _> = (0..metadata)
                .map(|n| (format!("services/zags.toml:{n} service[{n}].execution.days"), value.to_owned()))
                .collect();
            let refusal = Refusal {
                class: RefusalClass::InvalidArgument,
                reason: "CATALOGUE_INVALID".into(),
                text_ru: long.clone(),
                text_en: String::new(),
                details: details.clone(),
            };
            let error = client_error(Failure::Refused(refusal)).await;
            assert_eq!(error.reason(), "CATALOGUE_INVALID", "{error}");
            let problem = error.problem();
            let included = problem.details.len();
            assert!(
                (1..metadata).contains(&included) && problem.violations.len() == included,
                "{included} of {metadata}"
            );
            assert!(problem.message.ends_with(&format!("(показано подробностей: {included} из {metadata})")));
            let first = (0..included).map(|n| format!("services/zags.toml:{n} service[{n}].execution.days"));
            let told: BTreeSet<_> = problem.details.keys().cloned().collect();
            assert_eq!(told, first.collect(), "the first are shown");
        }
        for failure in [
            Failure::not_applied("NODE_QUARANTINED", Duration::from_secs(1), long.clone()),
            Failure::Unauthenticated { reason: "CERTIFICATE_WITHOUT_IDENTITY", detail: "\n".repeat(100_000) },
            Failure::Internal { detail: long.clone() },
            Failure::Unknown { reason: long.clone() },
        ] {
            let error = client_error(failure.clone()).await;
            assert!(!error.reason().starts_with("GRPC_"), "{}: {}", failure.class(), error.reason());
        }
    }

    #[test]
    fn a_failure_that_fits_is_not_truncated() {
        let status = Failure::field("note", "не длиннее 200 знаков", "at most 200 characters");
        let status = status.status(Language::Russian);
        assert_eq!(status.message(), "note: не длиннее 200 знаков");
        assert_eq!(truncate("Щука", 4), "Щу…");
        assert_eq!(truncate("Щука", 8), "Щука");
    }

    #[test]
    fn field_violations_name_the_field() {
        let status = Failure::field("applicants[0].snils", "ожидается 11 цифр", "expected 11 digits")
            .status(Language::Russian);
        let details = status.get_error_details();
        let violation = &details.bad_request().expect("bad request").field_violations[0];
        assert_eq!(
            (violation.field.as_str(), violation.description.as_str()),
            ("applicants[0].snils", "ожидается 11 цифр")
        );
        assert_eq!(status.message(), "applicants[0].snils: ожидается 11 цифр");
    }
}
