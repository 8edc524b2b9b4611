//! Spoils each field of each method's valid request. A refusal of the field must name its path, in Russian.

use super::{CALLERS, call, fixture, methods, requests::Values};
use okno_e2e::{cluster::Cluster, desk, queue};
use prost_reflect::{DynamicMessage, ReflectMessage, Value};
use tonic::Code;

/// The spoiled fields for which another place is rightly named, and that place.
const ELSEWHERE: [(&str, &str); 11] = [
    // A fault in a file has the file's own path, and is described in English.
    ("CheckCatalogue.files[0].text", "calendars/2025.toml:1"),
    ("LoadCatalogue.files[0].text", "calendars/2025.toml:1"),
    // These fields are valid only together.
    ("FetchBody.body.holder", "body"),
    ("GetCaseByTelephone.caller.call", "caller"),
    ("GetCaseByTelephone.caller.phone", "caller"),
    ("ReleaseEntity.entity.id", "entity"),
    ("ReleaseEntity.entity.kind", "entity"),
    ("ShowEntity.entity.id", "entity"),
    ("ShowEntity.entity.kind", "entity"),
    // This person does not exist, and the valid request has removed this file.
    ("PutSignatory.snils", "person_id"),
    ("RemoveComplaintFile.reason", "file"),
];

/// Returns a copy of the message for each wrong value of each of its fields, with that field's path.
fn spoiled(message: &DynamicMessage) -> Vec<(String, DynamicMessage)> {
    let mut all = Vec::new();
    for field in message.descriptor().fields() {
        // An absent message or alternative would be wrong in many places at once.
        let is_choice = field.containing_oneof().is_some_and(|own| own.fields().len() > 1);
        if message.has_field(&field) || !is_choice && field.kind().as_message().is_none() {
            for (path, value) in wrong_values(&message.get_field(&field)) {
                let mut copy = message.clone();
                copy.set_field(&field, value);
                all.push((format!("{}{path}", field.name()), copy));
            }
        }
    }
    all
}

fn wrong_values(value: &Value) -> Vec<(String, Value)> {
    let values = match value {
        Value::String(text) => {
            let wrong = ["?\u{1}".to_owned(), "я".repeat(9_000), String::new()];
            wrong.into_iter().filter(|own| own != text).map(Value::String).collect()
        }
        Value::EnumNumber(_) => vec![Value::EnumNumber(99)],
        Value::U32(_) => vec![Value::U32(u32::MAX)],
        Value::I32(_) => vec![Value::I32(i32::MAX)],
        Value::Message(inner) if inner.descriptor().package_name() == "okno.v1" => {
            return spoiled(inner)
                .into_iter()
                .map(|(path, own)| (format!(".{path}"), Value::Message(own)))
                .collect();
        }
        Value::List(items) if let [rest @ .., last] = &items[..] => {
            let list =
                |(path, own)| (format!("[{}]{path}", rest.len()), Value::List([rest, &[own]].concat()));
            return wrong_values(last).into_iter().map(list).collect();
        }
        _ => Vec::new(),
    };
    values.into_iter().map(|value| (String::new(), value)).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_names_the_spoiled_field() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let [objects, _] = fixture::create(&cluster).await;
    let values = Values::of(&objects, &desk::request_id().to_string());
    // The pages mark their own fields.
    let callers = CALLERS.iter().filter(|caller| caller.0 != "web");
    let channels = Vec::from_iter(callers.map(|caller| {
        desk::channel(&cluster.file, &fixture::certificate(&cluster, caller.1), cluster.entry(1))
    }));
    let (mut faults, mut named) = (std::collections::BTreeSet::new(), 0);
    for method in methods().iter().filter(|method| !method.is_client_streaming()) {
        let valid = values.request(&method.input());
        for channel in &channels {
            let code = call(channel, method, &valid).await.refusal.map(|status| status.code());
            if matches!(code, Some(Code::PermissionDenied | Code::Unauthenticated | Code::InvalidArgument)) {
                continue;
            }
            for (path, request) in spoiled(&valid) {
                let Some(status) = call(channel, method, &request).await.refusal else { continue };
                let (error, place) = (okno_client::read_error(&status), format!("{}.{path}", method.name()));
                let violations = &error.problem().violations;
                let own = violations.iter().find(|(field, _)| *field == path);
                let is_russian = |text: &str| text.contains(|ch| matches!(ch, 'а'..='ю'));
                if own.is_some_and(|(_, text)| is_russian(text)) {
                    named += 1;
                } else if violations.iter().any(|(field, _)| !ELSEWHERE.contains(&(&place, field)))
                    || status.code() == Code::Internal
                {
                    faults.insert(format!("{place}: {} {violations:?}", error.reason()).replace("яяя", ""));
                }
            }
            break;
        }
    }
    assert!(faults.is_empty(), "{}", Vec::from_iter(faults).join("\n"));
    println!("{named} refusals named their field");
    assert!(named > 800, "{named}");
}
