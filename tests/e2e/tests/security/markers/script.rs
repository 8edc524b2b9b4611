//! Reads `script.txt`, puts the markers into its requests, and judges where they have arrived.

use super::outsiders::{Reader, Received};
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// A request with one of these fields is about a case or a ticket.
const SUBJECTS: [&str; 8] =
    ["case_id", "case", "record", "transfer_id", "ticket", "advance", "correction", "application"];
/// These fields hold an id, a code or a date that the node checks, and no free text.
const CODES: &str = "case_id case record transfer_id draft_id with_case_id with_case_ids after_case_ids complaint_id file_id signs \
    office to_office window to_window service to_service category channel officer expected_officer ask code key batch kind form \
    topic without exemption replaces grounds uin answers_json email phone call day until registered_on SuspendStep.reason \
    HandleAuthoritySetRequest.ground AddCommentRequest.addressee SettleDisputeRequest.reference AttachTransferScanRequest.name";
/// These messages describe the applicant, a file or a request to a state system. Their readers have tests of their own.
const OTHER_MESSAGES: [&str; 10] = [
    "RequestMeta",
    "Applicant",
    "TicketRef",
    "NamedFile",
    "ScanPage",
    "AskBody",
    "KindRequest",
    "SignedSubject",
    "CopyOriginal",
    "Timestamp",
];

/// `WHO METHOD JSON [save NAME=POINTER…] [=> FIELD…]`
pub struct Line {
    pub text: String,
    pub who: String,
    pub method: String,
    json: String,
    /// The variables that the response sets, with their JSON pointers.
    pub saved: Vec<(String, String)>,
    /// The public fields. One that begins with `connector:` is public only for an authority's system.
    public: Vec<String>,
}

pub fn lines() -> Vec<Line> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/security/markers/script.txt");
    let script = std::fs::read_to_string(script).unwrap();
    // A paragraph that begins with `NAME:` is inserted wherever a line says `use NAME`.
    let (mut parts, mut texts) = (BTreeMap::new(), Vec::new());
    for paragraph in script.split("\n\n") {
        let mut own = Vec::new();
        for text in paragraph.lines().filter(|text| !text.starts_with('#')) {
            match text.strip_prefix("use ") {
                Some(name) => own.extend(Vec::clone(&parts[name])),
                None => own.push(text),
            }
        }
        match own.first().and_then(|first| first.strip_suffix(':')) {
            Some(name) => drop(parts.insert(name, own[1..].to_vec())),
            None => texts.extend(own),
        }
    }
    texts.into_iter().map(Line::parse).collect()
}

impl Line {
    fn parse(text: &str) -> Self {
        let (call, public) = text.split_once(" => ").unwrap_or((text, ""));
        let (call, saved) = call.split_once(" save ").unwrap_or((call, ""));
        let [who, method, json] = Vec::from_iter(call.splitn(3, ' '))[..] else { panic!("{text}") };
        let saved = saved.split_whitespace().map(|pair| pair.split_once('=').expect(text));
        Self {
            text: text.into(),
            who: who.into(),
            method: method.into(),
            json: json.into(),
            saved: saved.map(|(name, pointer)| (name.into(), pointer.into())).collect(),
            public: public.split_whitespace().map(String::from).collect(),
        }
    }

    /// Returns the request with the values of its `$variables`.
    pub fn request(&self, variables: &BTreeMap<String, Value>) -> Value {
        let mut json = self.json.clone();
        for (name, value) in variables {
            json = json.replace(&format!("${name}"), &value.to_string());
        }
        serde_json::from_str(&json).unwrap_or_else(|error| panic!("{json}: {error}"))
    }
}

/// Returns a field's name together with its message's, such as `ResumeStep.note`.
fn short_name(field: &FieldDescriptor) -> String {
    format!("{}.{}", field.parent_message().name(), field.name())
}

fn is_text(field: &FieldDescriptor) -> bool {
    let is_code = CODES.split_whitespace().any(|code| code == field.name() || code == short_name(field));
    field.kind() == Kind::String && !is_code
}

fn inner_message(field: &FieldDescriptor) -> Option<MessageDescriptor> {
    field.kind().as_message().filter(|message| !OTHER_MESSAGES.contains(&message.name())).cloned()
}

fn text_fields(message: &MessageDescriptor, found: &mut BTreeSet<String>) {
    for field in message.fields() {
        if is_text(&field) {
            found.insert(short_name(&field));
        } else if let Some(inner) = inner_message(&field) {
            text_fields(&inner, found);
        }
    }
}

struct Marker {
    text: String,
    field: String,
    line: String,
    for_connector: bool,
    for_everybody: bool,
}

#[derive(Default)]
pub struct Markers(Vec<Marker>);

impl Markers {
    /// Puts a new marker into each text that the line leaves unset.
    pub fn fill(&mut self, message: &MessageDescriptor, request: &mut Value, line: &Line) {
        for field in message.fields() {
            let name = field.name();
            if is_text(&field) && request.get(name).is_none() {
                let text = format!("Метка{:04}", self.0.len());
                request[name] = if field.is_list() { json!([text]) } else { json!(text) };
                let for_everybody = line.public.iter().any(|own| own == name);
                let for_connector = for_everybody || line.public.contains(&format!("connector:{name}"));
                let (field, line) = (short_name(&field), line.text.clone());
                self.0.push(Marker { text, field, line, for_connector, for_everybody });
            } else if let Some(inner) = inner_message(&field) {
                match request.get_mut(name) {
                    Some(Value::Array(items)) => {
                        items.iter_mut().for_each(|item| self.fill(&inner, item, line))
                    }
                    Some(value) => self.fill(&inner, value, line),
                    None => {}
                }
            }
        }
    }

    /// Returns the texts that staff can type about a case or a ticket, but that got no marker.
    pub fn unmarked(&self, methods: &[MethodDescriptor]) -> BTreeSet<String> {
        let mut fields = BTreeSet::new();
        for method in methods {
            let name = format!("/{}/{}", method.parent_service().full_name(), method.name());
            let row = okno_domain::method::Method::find(&name).expect(&name);
            let has = |field: &str| method.input().get_field_by_name(field).is_some();
            if row.callers.contains(&"operator") && has("meta") && SUBJECTS.into_iter().any(has) {
                text_fields(&method.input(), &mut fields);
            }
        }
        fields.retain(|field| self.0.iter().all(|marker| marker.field != *field));
        fields
    }

    /// Describes each marker that has reached a wrong reader, and each public one that has reached nobody.
    pub fn faults(&self, received: &Received) -> Vec<String> {
        let mut faults = Vec::new();
        for Marker { text, field, line, for_connector, for_everybody } in &self.0 {
            let ways = received.get(text).cloned().unwrap_or_default();
            let is_wrong =
                |reader: &Reader| !if *reader == Reader::Connector { *for_connector } else { *for_everybody };
            let wrong = Vec::from_iter(ways.iter().filter(|(reader, _)| is_wrong(reader)));
            if !wrong.is_empty() {
                faults.push(format!("{field} has reached {wrong:?}\n    {line}"));
            }
            if *for_connector && ways.is_empty() {
                faults.push(format!("{field} is public, but has reached nobody\n    {line}"));
            }
        }
        faults
    }
}
