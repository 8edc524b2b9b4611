//! Writes the catalogue file that a form stands for.

use super::{catalogue::File, difference::key_label, fields::expected};
use crate::prelude::*;
use toml::Value;

/// Builds a table without its empty texts, which a file omits.
pub fn table<const N: usize>(pairs: [(&str, Value); N]) -> Value {
    let given = pairs.into_iter().filter(|(_, value)| value.as_str() != Some(""));
    Value::Table(given.map(|(key, value)| (key.to_owned(), value)).collect())
}

/// Converts an ISO 8601 date. An empty text stays empty.
pub fn date(day: &str) -> Value {
    day.parse().map_or(day.into(), Value::Datetime)
}

pub fn file(kind: &str, record: Value) -> File {
    let file =
        toml::Table::from_iter([("format".to_owned(), 1.into()), (kind.to_owned(), vec![record].into())]);
    File { path: format!("{kind}.toml"), text: file.to_string(), seen: String::new() }
}

/// Describes a load's problems by their keys, because the user never saw the file and its lines.
pub fn placed(mut error: PageError) -> PageError {
    if error.is(reason::CATALOGUE_INVALID) && error.details.keys().any(|place| place.contains("].")) {
        let l = error.l;
        l.t("Ничего не сохранено: исправьте ошибки", "Nothing was saved: correct the mistakes")
            .clone_into(&mut error.text);
        let problem = |(place, detail): (&String, &String)| {
            let key = place.split_once("].").map_or("", |(_, key)| key).split('[').next().unwrap_or_default();
            let (wanted, found) =
                detail.trim_start_matches("expected ").rsplit_once(", found ").unwrap_or((detail, ""));
            let input = match key.trim_start_matches("agreement.") {
                "until" => "last_day",
                "transfer.days" => "transfer_days",
                own @ ("number" | "file_names" | "working_days" | "provisional") => own,
                _ => {
                    return (
                        place.clone(),
                        format!("{}, {}: {}", key_label(l, key), time::day(found), expected(l, wanted)),
                    );
                }
            };
            (input.to_owned(), expected(l, wanted))
        };
        error.fields = error.details.iter().map(problem).collect();
    }
    error
}
