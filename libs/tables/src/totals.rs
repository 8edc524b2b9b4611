//! Recognises the rows and labels of totals.

use crate::{
    Row,
    values::{date, fold},
};
use std::sync::LazyLock;

/// The maximum length of the label of a total, in characters.
const TOTAL_LENGTH_MAX: usize = 60;
static TOTALS: LazyLock<[String; 7]> =
    LazyLock::new(|| ["итого", "итог", "всего", "общий итог", "total", "subtotal", "grand total"].map(fold));

/// Returns true if a row's first words are the label of a total. A label that could also be a name, such as «Всего
/// понемногу», counts only if the row has nothing else but numbers.
pub(crate) fn is_total_row(row: &Row) -> bool {
    let cells = || row.filled().map(|(_, text)| text);
    if cells().count() == 1 && cells().all(is_footer) {
        return true;
    }
    let has_words = |text: &&str| text.contains(char::is_alphabetic) && date(text).is_none();
    let Some(rest) = cells().find(has_words).and_then(after_total) else { return false };
    is_scope(&rest) || (cells().filter(has_words).count() == 1 && !cells().any(|text| date(text).is_some()))
}

/// Returns true for a line such as «Исполнитель: Пробный О. И.» or «Директор ________».
fn is_footer(text: &str) -> bool {
    let lower = text.trim().to_lowercase();
    let authors = [
        "исполнитель",
        "составил",
        "подготовил",
        "ответственный",
        "руководитель",
        "директор",
        "начальник",
        "подпись",
    ];
    lower.starts_with("исп.")
        || authors.iter().any(|word| lower.starts_with(word))
            && (lower.contains(':') || lower.contains("___"))
}

/// Returns true if a cell is the label of a total, such as «Итого за январь».
pub fn is_total(text: &str) -> bool {
    after_total(text).is_some()
}

/// Returns true if the folded words after «Итого» are absent, or say what is added up.
fn is_scope(rest: &str) -> bool {
    let first = rest.split(' ').next().unwrap_or_default();
    !first.contains(char::is_alphabetic) || ["по", "за", "for", "by"].iter().any(|word| fold(word) == first)
}

/// Returns the folded words that follow «Итого» or a similar word, unless the text is an organisation's name.
fn after_total(text: &str) -> Option<String> {
    if text.chars().count() > TOTAL_LENGTH_MAX {
        return None;
    }
    let label = fold(text);
    let mut rests = TOTALS.iter().filter_map(|total| label.strip_prefix(total.as_str()));
    let rest = rests.find(|rest| rest.is_empty() || rest.starts_with(' '))?.trim_start();
    let legal_forms = ["ооо", "оао", "зао", "пао", "ао", "ип", "ано", "llc", "ltd", "inc"].map(fold);
    let is_name = text.starts_with(['«', '"'])
        || rest.split(' ').any(|word| legal_forms.iter().any(|form| form == word));
    (is_scope(rest) || !is_name).then(|| rest.to_owned())
}
