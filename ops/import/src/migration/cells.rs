//! Reads the cells of one row, and collects what is wrong with them.

use super::columns::{Kind, Table};
use crate::{Message, report::quoted};
use jiff::{
    ToSpan as _,
    civil::{Date, Time, date},
};
use okno_application::typed;
use okno_tables::{
    Row,
    values::{self, clean, fold, without_time},
};
use std::collections::HashMap;

/// The day from which spreadsheets count dates.
const EPOCH: Date = date(1899, 12, 30);
const DAY_MINUTES: f64 = 1_440.0;
/// The columns of digits, which some programs write as numbers with a fraction of zeros.
const WHOLE_NUMBERS: [&str; 8] = ["inn", "kpp", "ogrn", "snils", "region", "phone", "series", "identity"];

/// The cells of an exported row, by the names of their columns.
pub(super) type Written = Vec<(&'static str, String)>;

/// The values that a column may have, each with the words for it. An export writes the first words.
pub(super) struct Choices<T: 'static> {
    all: &'static [(T, &'static [&'static str])],
    by_words: HashMap<String, T>,
}

impl<T: Copy + PartialEq> Choices<T> {
    pub fn new(all: &'static [(T, &'static [&'static str])]) -> Self {
        let by_words = all.iter().flat_map(|(value, words)| words.iter().map(|word| (fold(word), *value)));
        Self { all, by_words: by_words.collect() }
    }

    pub fn find(&self, text: &str) -> Option<T> {
        self.by_words.get(&fold(text)).copied()
    }

    pub fn label(&self, value: T) -> String {
        self.all.iter().find(|(one, _)| *one == value).map_or("", |(_, words)| words[0]).to_owned()
    }

    pub fn labels(&self) -> String {
        self.all.iter().map(|(_, words)| words[0]).collect::<Vec<_>>().join(", ")
    }
}

pub(super) struct Cells {
    table: Table,
    values: Written,
    /// The names of the columns that the sheet has.
    columns: Vec<&'static str>,
    /// The names of the columns whose cell has a ditto mark.
    dittos: Vec<&'static str>,
    /// The reasons why the row cannot be taken.
    pub faults: Vec<Message>,
    pub remarks: Vec<Message>,
}

impl Cells {
    /// `columns` has the index of each recognised field, with its position in the row.
    pub fn new(table: Table, columns: &[(usize, usize)], row: &Row) -> Self {
        let mut cells = Self {
            table,
            values: Vec::new(),
            columns: columns.iter().map(|(field, _)| table.fields()[*field].name).collect(),
            dittos: Vec::new(),
            faults: Vec::new(),
            remarks: Vec::new(),
        };
        for (field, position) in columns {
            let field = &table.fields()[*field];
            if let Some(mark) = row.cells.get(*position).filter(|value| is_ditto(value)) {
                let mark = quoted(&clean(mark));
                cells.dittos.push(field.name);
                cells.fault(
                    field.name,
                    &format!("знак повтора {mark} не переносится: впишите само значение"),
                    &format!("the ditto mark {mark} is not imported: write the value itself"),
                );
                continue;
            }
            let Some(value) = row.cells.get(*position).filter(|value| value.contains(char::is_alphanumeric))
            else {
                continue;
            };
            let shown = if field.kind == Kind::Moment { Some(value.as_str()) } else { row.shown(*position) };
            let text = shown.unwrap_or(value);
            let text = if WHOLE_NUMBERS.contains(&field.name) { without_zero_fraction(text) } else { text };
            let separator = if field.name == "offices" { ";" } else { " " };
            cells.values.push((field.name, clean(&text.replace('\n', separator))));
            if is_damaged(text) || (shown.is_none() && values::date(value).is_some()) {
                cells.fault(
                    field.name,
                    "редактор таблиц исказил значение: задайте столбцу текстовый формат и введите его заново",
                    "the spreadsheet program has damaged the value: format the column as text and enter it again",
                );
            }
        }
        cells
    }

    pub fn text(&self, name: &str) -> String {
        self.values.iter().find(|(one, _)| *one == name).map(|(_, text)| text.clone()).unwrap_or_default()
    }

    /// Returns a cell's text, or an empty one if the cell says that there is no value.
    pub fn optional(&self, name: &str) -> String {
        Some(self.text(name)).filter(|text| !text.is_empty() && !typed::is_absent(text)).unwrap_or_default()
    }

    /// Returns an identifier with the leading zeros that a number cell loses, if they make it `valid`.
    pub fn identifier(&self, name: &str, valid: impl Fn(&str) -> bool) -> String {
        let text = self.optional(name);
        let mut padded = ["", "0", "00"].into_iter().map(|zeros| format!("{zeros}{text}"));
        padded.find(|one| is_digits(&text) && valid(one)).unwrap_or_else(|| text.clone())
    }

    /// Returns a person's name from one column, or else from the three columns of its parts.
    pub fn full_name(&self, name: &str) -> String {
        let parts = || clean(&self.name_parts().join(" "));
        Some(self.text(name)).filter(|whole| !whole.is_empty()).unwrap_or_else(parts)
    }

    pub fn name_parts(&self) -> [String; 3] {
        [self.text("last_name"), self.text("first_name"), self.optional("middle_name")]
    }

    fn message(&self, name: &str, ru: &str, en: &str) -> Message {
        let (title, value) = (self.table.column(name).unwrap_or(name), self.text(name));
        Message::new(ru, en).about(&if value.is_empty() {
            title.to_owned()
        } else {
            format!("{title} {}", quoted(&value))
        })
    }

    pub fn fault(&mut self, name: &str, ru: &str, en: &str) {
        self.faults.push(self.message(name, ru, en));
    }

    pub fn remark(&mut self, name: &str, ru: &str, en: &str) {
        self.remarks.push(self.message(name, ru, en));
    }

    pub fn missing(&mut self, name: &str) {
        if self.dittos.contains(&name) {
            return;
        }
        let substitute = match name {
            "service" => "service_code",
            "applicant" | "name" => "last_name",
            _ => name,
        };
        if self.columns.iter().any(|column| *column == name || *column == substitute) {
            self.fault(name, "не заполнено", "the cell is empty");
        } else {
            let ru = "в файле нет такого столбца: сверьте заголовки с шаблоном";
            self.fault(name, ru, "the file has no such column: compare its headers with the template");
        }
    }

    pub fn choice<T: Copy + PartialEq>(&mut self, name: &str, choices: &Choices<T>) -> Option<T> {
        let text = Some(self.text(name)).filter(|text| !text.is_empty())?;
        let found = choices.find(&text);
        if found.is_none() {
            let all = choices.labels();
            self.fault(name, &format!("нужно одно из: {all}"), &format!("expected one of: {all}"));
        }
        found
    }

    pub fn date(&mut self, name: &str) -> Option<Date> {
        let text = self.text(name);
        let found = serial_date(&text).or_else(|| typed::short_date(without_time(&text)));
        if is_ambiguous(&text) {
            let ru = "непонятно, где день, а где месяц: пишите как 31.01.2026";
            self.fault(name, ru, "the order of day and month is unclear: write it as 31.01.2026");
        } else if found.is_none() && !self.optional(name).is_empty() {
            self.fault(name, "такой даты нет: пишите как 31.01.2026", "no such date: write it as 31.01.2026");
        }
        found
    }
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns true for a mark such as `-//-` or `—"—`, which means "as in the row above".
fn is_ditto(text: &str) -> bool {
    let bare = text.trim_matches(|letter: char| letter.is_whitespace() || "-–—".contains(letter));
    ["//", "\"", "»", "〃", "то же", "То же"].contains(&bare)
}

/// Turns `7707083893.0` into `7707083893`, and leaves any other text as it is.
fn without_zero_fraction(text: &str) -> &str {
    match text.trim().split_once(['.', ',']) {
        Some((whole, "0" | "00")) if is_digits(whole) => whole,
        _ => text,
    }
}

/// Returns true for a number that lost digits to an exponent, and for the error of a formula.
fn is_damaged(text: &str) -> bool {
    let has_exponent = text.contains(['E', 'e']) && text.contains(['.', ',', '+']);
    (has_exponent && text.replace(',', ".").parse::<f64>().is_ok())
        || (text.starts_with('#') && (text.ends_with(['!', '?']) || ["#N/A", "#Н/Д"].contains(&text)))
}

/// Returns true for a date such as `01/02/2026`, which an American program writes for 2 January.
fn is_ambiguous(text: &str) -> bool {
    let mut parts = text.split('/').map(|part| part.parse::<u8>().ok());
    matches!((parts.next(), parts.next()), (Some(Some(one @ 1..=12)), Some(Some(other @ 1..=12))) if one != other)
}

/// Reads the number of days that a date cell shows once it has lost its format.
pub(super) fn serial_date(text: &str) -> Option<Date> {
    let (days, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
    let days: i32 =
        days.parse().ok().filter(|_| days.len() == 5 && is_digits(days) && is_digits(fraction))?;
    EPOCH.checked_add(days.days()).ok()
}

/// Reads a time such as `9:30`, `9-30` or `9:30 PM`, alone or after a date, or the fraction of a day.
pub(super) fn time(text: &str) -> Option<Time> {
    if (text.starts_with("0.") || text.starts_with("0,") || serial_date(text).is_some())
        && let Ok(days) = text.replace(',', ".").parse::<f64>()
    {
        let minutes = (days.fract() * DAY_MINUTES).round() as i64;
        return Time::midnight().checked_add(minutes.minutes()).ok().filter(|_| minutes > 0);
    }
    let (hour, minute) = match text.split_once(':') {
        Some((before, after)) => (before.rsplit([' ', 'T']).next()?, after.get(..2)?),
        None => text.split_once(['.', '-']).filter(|(_, minute)| minute.len() == 2)?,
    };
    let hour: i8 = hour.parse().ok()?;
    let is_afternoon = hour < 12 && text.to_uppercase().ends_with("PM");
    Time::new(if is_afternoon { hour + 12 } else { hour }, minute.parse().ok()?, 0, 0).ok()
}

/// Writes an ISO date as people read it.
pub(super) fn written_date(iso: &str) -> String {
    iso.parse::<Date>().map(|day| day.strftime("%d.%m.%Y").to_string()).unwrap_or_default()
}
