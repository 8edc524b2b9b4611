//! Encodes records as syslog messages (RFC 5424) with octet counting (RFC 5425), in JSON or CEF.
//!
//! A message has at most [`MESSAGE_BYTES_MAX`] bytes. Long texts are truncated, and a record with long lists
//! becomes several messages, each with all the other fields.

use super::SiemFormat;
use crate::security_log::{Action, chain::Line};
use serde_json::json;
use std::{
    fmt::Write as _,
    net::SocketAddr,
    time::{Duration, SystemTime},
};

/// The size limit of a message. By default, rsyslog truncates messages at 8,096 bytes.
pub(super) const MESSAGE_BYTES_MAX: usize = 8_000;
/// The size limits of the subject and of every other text, in bytes after escaping.
const SUBJECT_BYTES_MAX: usize = 3_000;
const TEXT_BYTES_MAX: usize = 400;
/// The lengths that the CEF dictionary allows for `msg`, and (`CEF_LIST_MAX`) for `cs1` and `cs2`, in characters.
const CEF_MESSAGE_MAX: usize = 1_023;
const CEF_LIST_MAX: usize = 4_000;
/// The syslog facility "log audit".
const FACILITY: u8 = 13;
/// The last time that a syslog timestamp can express, the end of the year 9999.
const TIME_MS_MAX: u64 = 253_402_300_799_999;

/// The items of a record's lists that one message carries.
#[derive(Default)]
struct Part {
    cases: Vec<String>,
    searched: Vec<String>,
}

pub(super) struct Encoder {
    node: u64,
    format: SiemFormat,
    host: String,
}

impl Encoder {
    pub fn new(node: u64, format: SiemFormat) -> Self {
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let host: String = host.chars().filter(char::is_ascii_graphic).take(255).collect();
        Self { node, format, host: if host.is_empty() { "-".to_owned() } else { host } }
    }

    /// Appends the framed messages of a record.
    pub fn encode(&self, line: &Line, into: &mut Vec<u8>) {
        let event = &line.event;
        let mut parts = vec![Part::default()];
        if !event.cases.is_empty() || !event.searched.is_empty() {
            let bare = self.message(line, &Part::default(), (usize::MAX, usize::MAX));
            let (room, mut used) = (MESSAGE_BYTES_MAX.saturating_sub(bare.len()), 0);
            let room = if self.format == SiemFormat::Json { room } else { room.min(CEF_LIST_MAX) };
            let searched = event.searched.iter().map(|hash| (hash, false));
            for (item, is_case) in searched.chain(event.cases.iter().map(|id| (id, true))) {
                let item = truncated(item, TEXT_BYTES_MAX);
                // An item also takes a comma and two quotation marks.
                let bytes = item.chars().map(escaped_bytes).sum::<usize>() + 3;
                if used + bytes > room {
                    parts.push(Part::default());
                    used = 0;
                }
                used += bytes;
                let last = parts.len() - 1;
                let part = &mut parts[last];
                let list = if is_case { &mut part.cases } else { &mut part.searched };
                list.push(item);
            }
        }
        for (number, part) in (1..).zip(&parts) {
            let message = self.message(line, part, (number, parts.len()));
            into.extend_from_slice(format!("{} {message}", message.len()).as_bytes());
        }
    }

    fn message(&self, line: &Line, part: &Part, (number, parts): (usize, usize)) -> String {
        let (event, action) = (&line.event, line.event.action());
        let time = SystemTime::UNIX_EPOCH + Duration::from_millis(line.time_ms.min(TIME_MS_MAX));
        let time = humantime::format_rfc3339_millis(time).to_string();
        // Syslog's severities fall as urgency rises, and CEF's rise.
        let (severity, cef_severity) = match action {
            Action::Denied => (4, 6),
            Action::RightsChanged | Action::SettingsChanged | Action::Exported | Action::Power => (5, 5),
            Action::SignIn | Action::SignOut | Action::Read | Action::Changed => (6, 3),
        };
        let (name, subject) = (action.name(), truncated(&event.subject, SUBJECT_BYTES_MAX));
        let is_too_long = self.format != SiemFormat::Json && subject.chars().count() > CEF_MESSAGE_MAX;
        let subject = if is_too_long {
            subject.chars().take(CEF_MESSAGE_MAX - 1).chain(['…']).collect()
        } else {
            subject
        };
        let [principal, remote, method, office, previous] =
            [&event.principal, &event.remote, &event.method, &event.office, &line.previous]
                .map(|text| truncated(text, TEXT_BYTES_MAX));
        let mut text = format!("<{}>1 {time} {} okno - {name} - ", FACILITY * 8 + severity, self.host);
        if self.format == SiemFormat::Json {
            let fields = json!({
                "node": self.node, "sequence": line.sequence, "part": number, "parts": parts, "time": time,
                "action": name, "principal": principal, "remote": remote, "method": method, "subject": subject,
                "office": office, "cases": part.cases, "searched": part.searched, "previous": previous,
            });
            let _ = write!(text, "{fields}");
            return text;
        }
        let _ = write!(
            text,
            "CEF:0|Okno|Okno|{}|{name}|{name}|{cef_severity}|rt={} externalId={} cn1Label=node cn1={} \
             cn2Label=part cn2={number} cn3Label=parts cn3={parts} act={name}",
            env!("CARGO_PKG_VERSION"),
            line.time_ms,
            line.sequence,
            self.node,
        );
        if let Ok(SocketAddr::V4(address)) = remote.parse() {
            let _ = write!(text, " src={} spt={}", address.ip(), address.port());
        }
        let extension = [
            ("suser", principal),
            ("request", method),
            ("msg", subject),
            ("cs1Label=cases cs1", part.cases.join(",")),
            ("cs2Label=searched cs2", part.searched.join(",")),
            ("cs3Label=office cs3", office),
            ("cs4Label=remote cs4", remote),
            ("cs5Label=previous cs5", previous),
        ];
        for (key, value) in extension {
            let _ = write!(text, " {key}=");
            escape_cef(&value, &mut text);
        }
        text
    }
}

/// Appends a value of a CEF extension. CEF has no escape for control characters other than line breaks.
fn escape_cef(value: &str, into: &mut String) {
    for letter in value.chars() {
        match letter {
            '\\' | '=' => into.extend(['\\', letter]),
            '\n' => into.push_str("\\n"),
            '\r' => into.push_str("\\r"),
            _ if letter.is_control() => into.push(char::REPLACEMENT_CHARACTER),
            _ => into.push(letter),
        }
    }
}

/// Returns an upper bound on the size of a character in either format.
fn escaped_bytes(letter: char) -> usize {
    match letter {
        '"' | '\\' | '=' => 2,
        _ if letter.is_control() => 6,
        _ => letter.len_utf8(),
    }
}

/// Truncates a text whose escaped form would exceed `bytes_max`, and then appends an ellipsis.
fn truncated(text: &str, bytes_max: usize) -> String {
    let mut bytes = 0;
    let end = text.char_indices().find(|(_, letter)| {
        bytes += escaped_bytes(*letter);
        bytes > bytes_max
    });
    end.map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}
