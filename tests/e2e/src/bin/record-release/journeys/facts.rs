//! Reduces responses to facts that can be compared, such as `fee.paid_kopecks = 400000`.
//!
//! A message is read with the release's own contract, so a field that was added later gives no fact. A name that ends
//! in `{…}` is a member of a set or a map, and these may gain members too. Sentences for people give no facts.

use okno_e2e::pages::Page;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MapKey, ReflectMessage, Value};
use regex_lite::Regex;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};
use tonic::Status;
use tonic_types::StatusExt;

pub type Facts = BTreeMap<String, String>;

pub static ID: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}").expect("a pattern"));
/// A moment within the hour of [`super::RECORDED_AT`], on any day. It depends on how fast the journeys are played.
static RUNNING_TIME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"T03:\d\d:\d\d(\.\d+)?Z").expect("a pattern"));

/// The value of a fact that only says that something is there.
const PRESENT: &str = "present";
/// The fields that depend on the moment of the response: a place in the log, or the node that answered.
const PASSING: &[&str] = &["index", "applied_index", "served_by", "okno.v1.JournalEvent.number"];
/// The fields that are random or derive from something random. Later requests may quote them.
const RANDOM: &[&str] = &["token", "resume_token", "next_page_token", "receipt_code"];
/// The fields that hold sentences or documents for people. Only their presence is a fact.
const FOR_PEOPLE: &[&str] = &["sheet", "revoke_obstacle", "revocable_title", "title"];
/// The digest and the size of a message's body, which change when the body gains a key. The body itself is compared.
const OF_BODY: &[&str] = &["sha256", "okno.v1.BodyReference.bytes"];
/// The lists whose order means nothing, and which may grow. A warning counts by the code before its colon.
const SETS: &[&str] = &["warnings", "next_steps"];

/// The hidden fields by which a node recognizes its own page, with the start of their routes: a digest of the times at which
/// documents were added, the count of a draft's writes, and the id of its last change. A post returns what the page had.
const STAMPS: [(&str, &str); 3] =
    [("/handing-out/", "seen"), ("/reception/", "base"), ("/reception/", "turn")];

/// The facts of a response or of a case, with the random values that were taken out of them.
#[derive(Debug, Clone, Default)]
pub struct Seen {
    pub facts: Facts,
    pub chosen: Facts,
}

impl Seen {
    pub fn note(&mut self, name: impl Into<String>, value: impl ToString) {
        self.facts.insert(name.into(), value.to_string());
    }

    pub fn message(&mut self, path: &str, message: &DynamicMessage) {
        if message.descriptor().full_name() == "google.protobuf.Timestamp" {
            let time = okno_e2e::released::as_json(message);
            return self.text(path, time.as_str().expect("a time is a text in JSON"));
        }
        let media_type = message.get_field_by_name("media_type");
        if media_type.is_some_and(|kind| kind.as_str().is_some_and(|kind| kind.starts_with("text/html"))) {
            // A printed form is for people, so its digest and size may change.
            return self.note(path, "a printed form");
        }
        if message.fields().next().is_none() {
            self.note(path, PRESENT);
        }
        for (field, value) in message.fields() {
            self.value(&format!("{path}.{}", field.name()), &field, value);
        }
    }

    fn value(&mut self, path: &str, field: &FieldDescriptor, value: &Value) {
        let is_in = |names: &[&str]| names.contains(&field.name()) || names.contains(&field.full_name());
        match value {
            _ if is_in(PASSING) => {}
            Value::String(text) if is_in(RANDOM) => {
                self.chosen.insert(path.into(), text.clone());
                self.note(path, PRESENT);
            }
            _ if is_in(FOR_PEOPLE) || is_in(OF_BODY) => self.note(path, PRESENT),
            Value::List(list) if is_in(SETS) => {
                for text in list.iter().filter_map(Value::as_str) {
                    self.note(format!("{path}{{{}}}", text.split(':').next().unwrap_or_default()), PRESENT);
                }
            }
            // A history may gain new kinds of events, and background work has no fixed place in it.
            Value::List(list) if field.full_name() == "okno.v1.GetCaseHistoryResponse.events" => {
                let mut counts = BTreeMap::<String, usize>::new();
                for event in list.iter().filter_map(Value::as_message) {
                    let kind = event.get_field_by_name("kind").expect("a field of the contract");
                    let name = format!("{path}{{{}}}", kind.as_str().unwrap_or_default());
                    let count = counts.entry(name.clone()).or_default();
                    self.message(&format!("{name}[{count}]"), event);
                    *count += 1;
                }
            }
            Value::List(list) => {
                for (n, item) in list.iter().enumerate() {
                    self.value(&format!("{path}[{n}]"), field, item);
                }
            }
            Value::Map(map) => {
                for (key, item) in map {
                    let key = if let MapKey::String(text) = key { text.clone() } else { format!("{key:?}") };
                    self.value(&format!("{path}{{{key}}}"), field, item);
                }
            }
            Value::Message(message) if message.descriptor().name() == "ReadMeta" => {}
            Value::Message(message) => self.message(path, message),
            Value::String(text) => self.text(path, text),
            Value::Bytes(bytes) => match serde_json::from_slice(bytes) {
                Ok(json) => self.json(path, &json),
                Err(_) => self.text(path, &String::from_utf8_lossy(bytes)),
            },
            Value::EnumNumber(number) => {
                let Kind::Enum(kind) = field.kind() else { return self.note(path, number) };
                self.note(path, kind.get_value(*number).map_or(number.to_string(), |one| one.name().into()));
            }
            Value::Bool(value) => self.note(path, value),
            Value::I32(value) => self.note(path, value),
            Value::I64(value) => self.note(path, value),
            Value::U32(value) => self.note(path, value),
            Value::U64(value) => self.note(path, value),
            Value::F32(value) => self.note(path, value),
            Value::F64(value) => self.note(path, value),
        }
    }

    /// Notes the body of a message for a connector, whose objects may gain keys.
    fn json(&mut self, path: &str, json: &serde_json::Value) {
        match json {
            serde_json::Value::Object(members) => {
                for (name, member) in members {
                    self.json(&format!("{path}{{{name}}}"), member);
                }
            }
            serde_json::Value::Array(items) => {
                for (n, item) in items.iter().enumerate() {
                    self.json(&format!("{path}[{n}]"), item);
                }
            }
            serde_json::Value::String(text) => self.text(path, text),
            other => self.note(path, other),
        }
    }

    fn text(&mut self, path: &str, text: &str) {
        if !text.is_empty() {
            self.note(path, RUNNING_TIME.replace_all(text, "T03:..Z"));
        }
    }

    /// Notes a refusal with the details on which a program can act.
    pub fn refusal(&mut self, status: &Status) {
        let details = status.get_error_details();
        let info = details.error_info();
        self.note("status", format!("{:?} {}", status.code(), info.map_or("", |info| &info.reason)));
        for (key, value) in info.iter().flat_map(|info| &info.metadata) {
            let is_sentence = value.contains(' ') || value.is_empty();
            self.text(&format!("metadata{{{key}}}"), if is_sentence { PRESENT } else { value });
        }
        for violation in details.bad_request().iter().flat_map(|bad| &bad.field_violations) {
            self.note(format!("bad_request{{{}}}", violation.field), PRESENT);
        }
        if details.localized_message().is_some() {
            self.note("details{LocalizedMessage}", PRESENT);
        }
        if details.retry_info().is_some() {
            self.note("details{RetryInfo}", PRESENT);
        }
    }

    /// Notes a page's status, where it leads, and which fields it refuses.
    pub fn page(&mut self, page: &Page) {
        self.note("status", page.status);
        if let Some(next) = page.headers.get("location").and_then(|next| next.to_str().ok()) {
            let path = next.split(['?', '#']).next().unwrap_or_default();
            if let Some(file) = path.strip_prefix("/print/") {
                self.chosen.insert("location".into(), file.into());
                self.note("location", "a printed form");
            } else {
                self.note("location", path);
            }
        }
        for (route, name) in STAMPS {
            let forms = page.forms.iter().filter(|form| form.action.path().starts_with(route));
            if let Some(stamp) = forms.flat_map(|form| &form.controls).find(|control| control.name == name) {
                self.chosen.insert(name.into(), format!("{name}={}", stamp.value));
            }
        }
        for marked in page.all("#trouble [data-field], [aria-invalid=true]") {
            let field = marked.attr("data-field").or(marked.attr("name")).unwrap_or_default();
            self.note(format!("refused{{{field}}}"), PRESENT);
        }
    }

    /// Takes the first group of a pattern out of the facts, as a random value. Returns that value.
    pub fn pick(&mut self, pattern: &str) -> Option<String> {
        let pattern = Regex::new(pattern).expect("a pattern");
        let picked = self.facts.values().find_map(|value| Some(pattern.captures(value)?[1].to_owned()))?;
        for value in self.facts.values_mut() {
            *value = value.replace(&picked, "PICKED");
        }
        self.chosen.insert("picked".into(), picked.clone());
        Some(picked)
    }

    /// Replaces the ids and numbers of the journey's cases by their names, such as `#1`, and any other id by `ID`.
    pub fn with_names(mut self, names: &Facts) -> Self {
        for (place, value) in &mut self.facts {
            for (name, random) in names {
                if value.contains(random) {
                    *value = value.replace(random, name);
                }
            }
            if let Some(id) = Some(&*value).filter(|value| value.len() >= 36).and_then(|value| ID.find(value))
            {
                self.chosen.insert(place.clone(), id.as_str().into());
                *value = ID.replace_all(value, "ID").into();
            }
        }
        self
    }
}

/// Tells whether a response is a success.
pub fn is_success(response: &Facts) -> bool {
    let status = &response["status"];
    let is_served = status == "Ok" || status.starts_with(['2', '3']);
    is_served && !response.keys().any(|name| name.starts_with("refused{"))
}

/// Returns the facts that differ, with their new values. The value of a fact that is gone is empty.
pub fn changes(before: &Facts, after: &Facts) -> Facts {
    let names = BTreeSet::from_iter(before.keys().chain(after.keys()));
    let changed = names.into_iter().filter(|name| before.get(*name) != after.get(*name));
    changed.map(|name| (name.clone(), after.get(name).cloned().unwrap_or_default())).collect()
}

/// Tells whether a fact lies within a member of a set or a map that was not recorded.
fn is_new_member(name: &str, recorded: &Facts) -> bool {
    name.match_indices('}').any(|(end, _)| !recorded.keys().any(|other| other.starts_with(&name[..=end])))
}

/// Describes each fact that differs from the recorded one. A new member of a set or a map is no difference.
pub fn differences(recorded: &Facts, now: &Facts) -> Vec<String> {
    let mut found = Vec::new();
    for (name, value) in changes(recorded, now) {
        let value = if value.is_empty() { "nothing" } else { &value };
        match recorded.get(&name) {
            Some(before) => found.push(format!("{name}: {before} -> {value}")),
            None if is_new_member(&name, recorded) => {}
            None => found.push(format!("{name}: nothing -> {value}")),
        }
    }
    found
}
