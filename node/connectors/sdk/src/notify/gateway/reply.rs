//! Recognises a gateway's responses by the patterns in the settings.

use super::request::Values;
use anyhow::{Result, bail};
use serde::Deserialize;
use serde_json::Value;

/// Maximum length of a pattern's reason, in characters.
const REASON_MAX: usize = 150;

/// A pattern for gateway responses; all given conditions must hold.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Pattern {
    /// Matching HTTP statuses. If empty, a success needs any 2xx, and an error matches any status.
    pub status: Vec<u16>,
    /// A JSON pointer, such as `/sms/{digits}/status`, to a value that must exist and not be null.
    field: Option<String>,
    /// Allowed values of the field. A number equals a string with the same text.
    is: Vec<Value>,
    contains: Option<String>,
    /// What officers read about such a response.
    pub reason: Option<String>,
}

impl Pattern {
    pub fn of_statuses(status: &[u16]) -> Self {
        Self { status: status.to_vec(), ..Self::default() }
    }

    pub fn reads_body(&self) -> bool {
        self.field.is_some() || self.contains.is_some()
    }

    pub fn check(&self, key: &str) -> Result<()> {
        if self.reason.as_ref().is_some_and(|reason| reason.chars().count() > REASON_MAX) {
            bail!("{key}.reason: expected at most {REASON_MAX} characters");
        }
        match &self.field {
            Some(field) => check_pointer(&format!("{key}.field"), field),
            None if !self.is.is_empty() => bail!("{key}.is: needs field"),
            None => Ok(()),
        }
    }
}

pub(super) fn check_pointer(key: &str, pointer: &str) -> Result<()> {
    if !pointer.starts_with('/') {
        bail!("{key}: expected a JSON pointer such as /status");
    }
    Ok(())
}

/// Checks a list of patterns, none of which may match every response.
pub(super) fn check_all(key: &str, patterns: &[Pattern]) -> Result<()> {
    for pattern in patterns {
        pattern.check(key)?;
        if pattern.status.is_empty() && !pattern.reads_body() {
            bail!("{key}: expected status, field or contains in each");
        }
    }
    Ok(())
}

/// A gateway's response to a request that was made with `values`.
pub(super) struct Reply<'a> {
    pub status: u16,
    pub text: String,
    /// Null if the text is not JSON.
    json: Value,
    values: Values<'a>,
}

impl<'a> Reply<'a> {
    pub fn new(status: u16, body: &[u8], values: Values<'a>) -> Self {
        let text = String::from_utf8_lossy(body).trim_start_matches('\u{feff}').to_owned();
        Self { status, json: serde_json::from_str(&text).unwrap_or_default(), text, values }
    }

    /// Returns the value at a JSON pointer as text. Some gateways use the number or their own id as a key, so
    /// the pointer may have placeholders.
    pub fn field(&self, pointer: &str) -> Option<String> {
        let values = self.values;
        let names = [
            ("{digits}", values.digits()),
            ("{to}", values.to),
            ("{id}", values.id),
            ("{reference}", values.reference.unwrap_or_default()),
        ];
        let pointer = names.into_iter().fold(pointer.to_owned(), |pointer, (name, value)| {
            pointer.replace(name, &value.replace('~', "~0").replace('/', "~1"))
        });
        self.json.pointer(&pointer).filter(|found| !found.is_null()).map(as_text)
    }

    pub fn fits(&self, pattern: &Pattern) -> bool {
        let is_listed =
            |found: String| pattern.is.is_empty() || pattern.is.iter().any(|one| as_text(one) == found);
        (pattern.status.is_empty() || pattern.status.contains(&self.status))
            && pattern.contains.as_ref().is_none_or(|part| self.text.contains(part.as_str()))
            && pattern.field.as_ref().is_none_or(|field| self.field(field).is_some_and(is_listed))
    }

    /// Returns true if the response fits a pattern of something good, which needs a 2xx unless it lists statuses.
    pub fn confirms(&self, pattern: &Pattern) -> bool {
        ((200..300).contains(&self.status) || !pattern.status.is_empty()) && self.fits(pattern)
    }

    /// Returns true if the body reports an error in one of the usual ways. This decides only when the settings do
    /// not say what the body of a success looks like.
    pub fn looks_like_error(&self) -> bool {
        let mut words = self.text.trim_start().split(|letter: char| !letter.is_ascii_alphabetic());
        words.next().is_some_and(is_error_word) || has_error(&self.json)
    }
}

fn as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn is_error_word(word: &str) -> bool {
    ["error", "fail", "failed", "failure"].iter().any(|known| word.eq_ignore_ascii_case(known))
}

/// Searches JSON for a field that reports an error. The parser has limited the depth.
fn has_error(json: &Value) -> bool {
    let reports = |name: &str, value: &Value| match name.to_lowercase().replace('_', "").as_str() {
        "error" | "errors" | "errorcode" => {
            let text = as_text(value.get("code").unwrap_or(value)).to_lowercase();
            !["", "null", "false", "[]", "{}", "ok", "no", "none", "success"]
                .contains(&text.trim_matches('0'))
        }
        "status" | "result" => value.as_str().is_some_and(is_error_word),
        "success" | "ok" => value.as_bool() == Some(false),
        _ => false,
    };
    match json {
        Value::Object(fields) => fields.iter().any(|(name, value)| reports(name, value) || has_error(value)),
        Value::Array(items) => items.iter().any(has_error),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}
