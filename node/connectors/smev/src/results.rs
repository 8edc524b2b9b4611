//! Opens a case for a result that arrives from the state portal to be handed out. The case is a draft in its office's
//! inbox, and the message with its files is attached to it.

use crate::{Connector, Transient};
use jiff::{SignedDuration, Timestamp};
use okno_client::{Class, reason, v1};
use serde_json::Value;
use uuid::Uuid;

/// Reason code for parking a result for which no case could be opened.
pub const RESULT_WITHOUT_CASE: &str = "RESULT_WITHOUT_CASE";
/// The age up to which a message's own time dates the call that opens its case. The cluster takes request ids for
/// seven days.
const OWN_TIME_MAX: SignedDuration = SignedDuration::from_hours(6 * 24);
const DAY_MS: i64 = 86_400_000;
/// The prefix of the fields that are answers to the service's application form.
const ANSWERS: &str = "answers.";

/// Derives the request id that opens the case of a message, so that a redelivery opens no second case. For a message
/// older than [`OWN_TIME_MAX`], the id is stable only within a day.
fn request_id(message: &str, now: Timestamp) -> String {
    let made = Uuid::try_parse(message).ok().and_then(|id| id.get_timestamp());
    let made = made.and_then(|at| Timestamp::from_second(i64::try_from(at.to_unix().0).ok()?).ok());
    let made = made.filter(|made| now.duration_since(*made).abs() < OWN_TIME_MAX);
    let ms = made.map_or(now.as_millisecond() / DAY_MS * DAY_MS, Timestamp::as_millisecond);
    let digest = okno_signing::streebog256(message.as_bytes());
    let rest: [u8; 10] = std::array::from_fn(|at| digest[at]);
    uuid::Builder::from_unix_timestamp_millis(ms.unsigned_abs(), &rest).into_uuid().to_string()
}

/// Builds the call that opens a case from the fields that a kind's template has read.
fn opening(fields: &Value) -> v1::OpenCaseRequest {
    let text = |name: &str| fields[name].as_str().unwrap_or_default().to_owned();
    let passport = v1::IdentityDocument {
        kind: "passport".to_owned(),
        series: text("series"),
        number: text("passport_number"),
        ..Default::default()
    };
    let person = v1::Person {
        name: Some(v1::PersonName {
            last_name: text("last_name"),
            first_name: text("first_name"),
            middle_name: text("middle_name"),
        }),
        birth_date: text("birth_date"),
        snils: text("snils"),
        identity: (!passport.number.is_empty()).then_some(passport),
        contact: Some(v1::Contact { phone: text("phone"), email: text("email"), ..Default::default() }),
        ..Default::default()
    };
    let given = fields.as_object().into_iter().flatten().filter(|(_, value)| value.as_str() != Some(""));
    let answers: serde_json::Map<String, Value> = given
        .filter_map(|(name, value)| Some((name.strip_prefix(ANSWERS)?.to_owned(), value.clone())))
        .collect();
    v1::OpenCaseRequest {
        office: text("office"),
        service: text("service"),
        applicants: vec![v1::Applicant {
            kind: Some(v1::applicant::Kind::Person(person)),
            ..Default::default()
        }],
        answers_json: if answers.is_empty() { String::new() } else { Value::Object(answers).to_string() },
        ..Default::default()
    }
}

impl Connector {
    /// Opens the case for the result in the message with this id, and returns the case's id. The inner error tells an
    /// administrator why the case cannot be opened.
    pub(crate) async fn open_result(
        &self,
        message: &str,
        fields: &Value,
    ) -> Result<Result<String, String>, Transient> {
        let meta =
            v1::RequestMeta { request_id: request_id(message, Timestamp::now()), ..Default::default() };
        let request = v1::OpenCaseRequest { meta: Some(meta), ..opening(fields) };
        if request.office.is_empty() {
            return Ok(Err("в настройках модуля не указан офис для этого кода МФЦ".to_owned()));
        }
        match self.client.call(request).await {
            Ok(opened) => Ok(Ok(opened.response.case_id)),
            // The sender's clock is ahead of the cluster's, which time will cure.
            Err(error) if error.class() != Class::Refused || error.reason() == reason::REQUEST_ID_AHEAD => {
                Err(error.into())
            }
            Err(error) => Ok(Err(format!("система отказала ({})", error.reason()))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids;
    use serde_json::json;

    #[test]
    fn a_redelivered_result_repeats_the_call_that_opened_its_case() {
        let sent: Timestamp = "2026-12-01T07:00:00Z".parse().expect("a time");
        let after = |hours| sent.checked_add(SignedDuration::from_hours(hours)).expect("a time");
        let seconds =
            |id: &str| Uuid::try_parse(id).ok().and_then(|id| id.get_timestamp()).map(|at| at.to_unix().0);
        let message = ids::fresh(sent, false);
        let first = request_id(&message, sent);
        assert_eq!(first, request_id(&message, after(120)));
        assert_eq!(seconds(&first), Some(sent.as_second().unsigned_abs()));
        assert_ne!(first, request_id(&ids::fresh(sent, false), sent));
        // The cluster would refuse an id as old as this message, so the id dates from the start of the day.
        assert_eq!(seconds(&request_id(&message, after(240))), Some(after(233).as_second().unsigned_abs()));
    }

    #[test]
    fn a_case_gets_only_what_the_portal_sent() {
        let fields = json!({ "office": "a", "last_name": "Образцова", "answers.order_number": "1", "answers.authority": "" });
        let request = opening(&fields);
        assert_eq!(
            (request.office.as_str(), request.answers_json.as_str()),
            ("a", r#"{"order_number":"1"}"#)
        );
        let Some(v1::applicant::Kind::Person(person)) = &request.applicants[0].kind else {
            panic!("no person")
        };
        assert_eq!(person.identity, None);
    }
}
