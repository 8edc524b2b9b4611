//! Output formatting: human-readable tables, or the JSON form of the protobuf response for programs.

use comfy_table::{Table, presets};
use okno_client::{CallError, Class, retry::REQUEST_ID_EXPIRED};
use okno_proto::FILE_DESCRIPTOR_SET;
use prost::{Message, Name};
use prost_reflect::{
    DescriptorPool, DeserializeOptions, DynamicMessage, MessageDescriptor, SerializeOptions,
};
use prost_types::Timestamp;
use serde_json::{Value, json};
use std::{io::Write as _, sync::OnceLock};

/// The output format, selected with `--output`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum Format {
    #[default]
    Table,
    Json,
}

pub fn pool() -> &'static DescriptorPool {
    static POOL: OnceLock<DescriptorPool> = OnceLock::new();
    POOL.get_or_init(|| {
        DescriptorPool::decode(FILE_DESCRIPTOR_SET).expect("the contracts were compiled by the build")
    })
}

/// Converts a message to JSON, with the field names of the contracts, default values included, and 64-bit
/// integers as numbers.
pub fn to_json<M: Message + Name>(message: &M) -> Value {
    let dynamic = DynamicMessage::decode(descriptor(&M::full_name()), message.encode_to_vec().as_slice());
    dynamic_to_json(&dynamic.expect("a message decodes by its own descriptor"))
}

pub fn dynamic_to_json(message: &DynamicMessage) -> Value {
    let options = SerializeOptions::new()
        .use_proto_field_name(true)
        .skip_default_fields(false)
        .stringify_64_bit_integers(false);
    message
        .serialize_with_options(serde_json::value::Serializer, &options)
        .expect("a message without google.protobuf.Any has a JSON form")
}

/// Parses a message from JSON. The error describes the problem and its position.
pub fn from_json<M: Message + Name + Default>(text: &str) -> Result<M, String> {
    dynamic_from_json(descriptor(&M::full_name()), text)?.transcode_to().map_err(|error| error.to_string())
}

pub fn dynamic_from_json(descriptor: MessageDescriptor, text: &str) -> Result<DynamicMessage, String> {
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let options = DeserializeOptions::new().deny_unknown_fields(true);
    let dynamic = DynamicMessage::deserialize_with_options(descriptor, &mut deserializer, &options)
        .map_err(|error| error.to_string())?;
    deserializer.end().map_err(|error| error.to_string())?;
    Ok(dynamic)
}

fn descriptor(name: &str) -> MessageDescriptor {
    pool().get_message_by_name(name).expect("every message of okno.v1 is in the descriptors")
}

/// Prints a line to standard output. If the write fails because the reader closed the pipe (`| head`), exits
/// successfully.
pub fn line(text: &str) {
    if writeln!(std::io::stdout(), "{text}").is_err() {
        std::process::exit(exit::DONE.into());
    }
}

/// Prints a response as JSON, or as the text that `table` produces.
pub fn print<M: Message + Name>(format: Format, message: &M, table: impl FnOnce(&M) -> String) {
    match format {
        Format::Json => line(&format!("{:#}", to_json(message))),
        Format::Table => {
            let text = table(message);
            if !text.is_empty() {
                line(text.trim_end());
            }
        }
    }
}

/// Prints one message of a stream as a single line. In table format, a message for which `text` returns
/// `None` is skipped.
pub fn print_line<M: Message + Name>(format: Format, message: &M, text: impl FnOnce(&M) -> Option<String>) {
    match format {
        Format::Json => line(&to_json(message).to_string()),
        Format::Table => {
            if let Some(text) = text(message) {
                line(&text);
            }
        }
    }
}

/// Replaces the control characters that a terminal would obey. Data of earlier releases may contain them.
/// Replaces the control characters that a terminal would obey.
pub fn printable(text: &str) -> String {
    text.replace("\r\n", "\n")
        .replace(|letter: char| letter.is_control() && !matches!(letter, '\n' | '\t'), "\u{fffd}")
}

/// Formats rows as a table with column headings.
pub fn table<const N: usize>(headings: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(headings);
    for row in rows {
        table.add_row(row.map(|cell| printable(&cell)));
    }
    table.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>().join("\n")
}

/// Formats name-value pairs, one per line, omitting empty values.
pub fn key_values<'a>(rows: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    for (name, value) in rows {
        if !value.is_empty() {
            table.add_row([name.to_owned(), printable(&value)]);
        }
    }
    table.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>().join("\n")
}

/// Returns a warning about booked visits that conflict with a change, or an empty string if there are none.
/// `office` is the office's code, or a placeholder, for the suggested command.
pub fn conflict_warning(bookings: Option<u32>, office: &str) -> String {
    match bookings.unwrap_or_default() {
        0 => String::new(),
        count => format!(
            "\nbooked visits that cannot take place as they were booked: {count}\n\
             who is to be told: oknoctl queue bookings --office {office} --hindered"
        ),
    }
}

/// Formats a timestamp in UTC, to the second. Returns an empty string for `None`.
pub fn timestamp(time: Option<&Timestamp>) -> String {
    time.and_then(|t| jiff::Timestamp::new(t.seconds, 0).ok()).map(|t| t.to_string()).unwrap_or_default()
}

/// Formats when a case was opened. An imported case has only a `day`.
pub fn opened(time: Option<&Timestamp>, day: &str) -> String {
    if day.is_empty() { timestamp(time) } else { day.to_owned() }
}

/// Converts a protobuf enum name to its command-line form: `CASE_STATE_AT_AUTHORITY` → `at-authority`.
pub fn enum_name(name: &str, prefix: &str) -> String {
    name.strip_prefix(prefix).unwrap_or(name).to_lowercase().replace('_', "-")
}

/// Exit codes: one for each class of outcome, so that scripts know whether to retry.
pub mod exit {
    pub const DONE: u8 = 0;
    pub const REFUSED: u8 = 1;
    pub const USAGE: u8 = 2;
    pub const NOT_APPLIED: u8 = 3;
    pub const UNKNOWN: u8 = 4;
}

pub fn exit_code(class: Class) -> u8 {
    match class {
        Class::Refused => exit::REFUSED,
        Class::NotApplied => exit::NOT_APPLIED,
        Class::Unknown => exit::UNKNOWN,
    }
}

/// Converts a call error to JSON.
pub fn error_json(error: &CallError) -> Value {
    let problem = error.problem();
    let violations: Vec<_> = problem
        .violations
        .iter()
        .map(|(field, expected)| json!({"field": field, "expected": expected}))
        .collect();
    json!({"error": {
        "class": error.class().name().replace(' ', "_"),
        "reason": problem.reason,
        "message": problem.message,
        "details": problem.details,
        "violations": violations,
        "request_id": problem.request_id.map(|id| id.to_string()),
        "attempts": problem.attempts,
    }})
}

/// Formats a call error for the terminal: its class, its reason, and whether and how to retry.
pub fn error_text(error: &CallError) -> String {
    let problem = error.problem();
    let mut text = format!("{}: {}", error.class().name(), problem.reason);
    if !problem.message.is_empty() {
        text.push_str(&format!(": {}", problem.message));
    }
    // Violations are the same details in the caller's language, except the list of known values.
    let details =
        problem.details.iter().filter(|(name, _)| problem.violations.is_empty() || *name == "known");
    for (name, value) in problem.violations.iter().map(|(field, text)| (field, text)).chain(details) {
        text.push_str(&format!("\n  {name}: {value}"));
    }
    match error.class() {
        // Offer no retry advice: only the data can show whether an expired request took effect, as the error
        // message explains.
        Class::Unknown if problem.reason == REQUEST_ID_EXPIRED => {}
        Class::Refused => {}
        Class::NotApplied => text.push_str("\n  nothing happened; it is safe to try again"),
        Class::Unknown => {
            text.push_str("\n  it may or may not take effect; find out by the same command with");
            if let Some(id) = problem.request_id {
                text.push_str(&format!(" --request-id {id} --attempt {}", problem.attempts + 1));
            }
        }
    }
    text
}

/// Formats a number of bytes for people.
pub fn size(bytes: u64) -> String {
    let mut value = bytes as f64;
    for unit in ["B", "KiB", "MiB", "GiB"] {
        if value < 1_024.0 {
            return format!("{value:.0} {unit}");
        }
        value /= 1_024.0;
    }
    format!("{value:.1} TiB")
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_proto::v1::{
        AddDocumentResponse, Applicant, Case, CaseState, GetCaseResponse, WriteMeta, applicant,
    };

    #[test]
    fn json_has_contract_names_and_plain_numbers() {
        let response = AddDocumentResponse {
            meta: Some(WriteMeta {
                applied_index: 1 << 40,
                served_by: 2,
                leader: 0,
                resume_token: "t".to_owned(),
            }),
            document_number: 3,
            warnings: Vec::new(),
        };
        assert_eq!(
            to_json(&response),
            json!({"meta": {"applied_index": 1_099_511_627_776_u64, "served_by": 2, "leader": 0, "resume_token": "t"}, "document_number": 3, "warnings": []})
        );
    }

    #[test]
    fn enums_and_defaults_are_written_out() {
        let case = Case { case_id: "c".to_owned(), state: CaseState::Draft.into(), ..Case::default() };
        let value = to_json(&GetCaseResponse { meta: None, case: Some(case) });
        assert_eq!(value["case"]["state"], "CASE_STATE_DRAFT");
        assert_eq!(value["case"]["documents"], json!([]));
    }

    #[test]
    fn hindered_visits_are_reported_with_the_command_that_lists_them() {
        assert_eq!([conflict_warning(None, "c1"), conflict_warning(Some(0), "c1")], ["", ""]);
        let warning = conflict_warning(Some(3), "c1");
        assert!(warning.contains(": 3\n") && warning.ends_with("--office c1 --hindered"), "{warning}");
    }

    #[test]
    fn applicants_come_from_json() {
        let person = r#"{"person": {"name": {"last_name": "Примеров"}, "snils": "112-233-445 95"}}"#;
        let applicant: Applicant = from_json(person).expect("valid");
        assert!(matches!(applicant.kind, Some(applicant::Kind::Person(p)) if p.snils == "112-233-445 95"));
        let error = from_json::<Applicant>(r#"{"person": {"snlis": "1"}}"#).expect_err("misspelt");
        assert!(error.contains("snlis"), "{error}");
    }

    #[test]
    fn names_of_enum_values() {
        assert_eq!(enum_name("CASE_STATE_AT_AUTHORITY", "CASE_STATE_"), "at-authority");
    }
}
