//! Application forms: the tree of fields that a service asks for, and the answers to it.
//!
//! Everything here is a pure function, so pages, gRPC handlers and `oknoctl` judge answers alike. The same
//! holds for what people type about applicants: [`typed`], [`validators`] and [`countries`] are the only rules.
//!
//! Answers are a JSON object with one key per field. A group or an address is an object, a list is an array of
//! objects, a multiple choice is an array of strings, and a boolean is `true` or `false`. Every other value is
//! a string: a date is `2026-03-01`, a number `54.3`, and money `1200.50`. A **path** names one value, such as
//! `objects.0.address.street`.

mod address;
mod answers;
mod check;
pub mod countries;
pub mod documents;
mod example;
mod flat;
mod json;
mod lenient;
pub mod limits;
mod lines;
mod model;
pub mod mrz;
pub mod naming;
pub mod party;
mod pattern;
pub mod payee;
mod prefill;
mod problem;
pub mod receipts;
pub mod rules;
mod schema;
#[cfg(test)]
mod tests;
pub mod topics;
pub mod typed;
pub mod validators;
mod value;

pub use address::split as split_address;
pub use answers::{Answers, Validated, is_shown, validate};
pub use example::example;
pub use flat::{from_flat, to_flat};
pub use json::parse_answers;
pub use limits::{
    MAX_ANSWERS_BYTES, MAX_CHOICES, MAX_DEPTH, MAX_FIELDS, MAX_FORM_BYTES, MAX_LABEL_CHARS,
    MAX_LONG_TEXT_CHARS, MAX_NAME_CHARS, MAX_PATTERN_CHARS, MAX_PROBLEMS, MAX_ROWS, MAX_TEXT_CHARS,
};
pub use lines::{Line, lines};
pub use model::{Choice, Condition, Field, FieldType, Form};
pub use prefill::{FILL_SOURCES, prefill, refill};
pub use problem::Problem;
pub use schema::json_schema;
pub use typed::kopecks;
