//! Reads the cells of one row, and collects what is wrong with them.

use super::{
    columns::{Field, Kind, Table},
    moments::{Moment, dashed_time},
};
use crate::{
    Message,
    mapping::{IGNORED, Resolved},
    report::quoted,
    standing::Standing,
};
use jiff::{
    ToSpan as _,
    civil::{Date, DateTime, Time},
};
use okno_application::typed;
use okno_tables::{
    Row, Sheet,
    values::{self, clean, fold},
};
use std::{collections::HashMap, sync::LazyLock};

pub(crate) static YES_NO: LazyLock<Choices<bool>> = LazyLock::new(|| {
    Choices::new(&[
        (true, &["да", "есть", "1", "истина", "yes", "true", "t", "y"]),
        (false, &["нет", "0", "ложь", "no", "false", "f", "n"]),
    ])
});
/// The columns of digits, which some programs write as numbers with a fraction of zeros.
const WHOLE_NUMBERS: [&str; 8] = ["inn", "kpp", "ogrn", "snils", "region", "phone", "series", "identity"];

/// The cells of an exported row, by the names of their columns.
pub(super) type Written = Vec<(&'static str, String)>;

/// The values that a column may have, each with the words for it. An export writes the first words.
pub(crate) struct Choices<T: 'static> {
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
    /// The values that a mapping could explain, by the titles of their columns.
    pub unknown: Written,
    /// The title and value of the cell for which the mapping leaves the row out.
    pub ignored: Option<String>,
    /// The offset from UTC of the row's office, in minutes.
    pub offset: i32,
    counts_from_1904: bool,
}

impl Cells {
    /// `columns` has the index of each recognised field, with its position in the row.
    pub fn new(
        table: Table,
        columns: &[(usize, usize)],
        (sheet, row): (&Sheet, &Row),
        mapping: &Resolved<'_, usize>,
    ) -> Self {
        let mut cells = Self {
            table,
            values: Vec::new(),
            columns: columns.iter().map(|(field, _)| table.fields()[*field].name).collect(),
            dittos: Vec::new(),
            faults: Vec::new(),
            remarks: Vec::new(),
            unknown: Vec::new(),
            ignored: None,
            offset: 0,
            counts_from_1904: sheet.counts_from_1904,
        };
        for (key, position) in columns {
            let field = &table.fields()[*key];
            if let Some(mapped) = mapping.value(*key, row.shown(*position).unwrap_or(row.cell(*position))) {
                match mapped {
                    IGNORED => {
                        cells.ignored = Some(format!("{} {}", field.headers[0], quoted(row.cell(*position))))
                    }
                    _ => cells.values.push((field.name, clean(mapped))),
                }
                continue;
            }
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
            if values::is_null(value) {
                continue;
            }
            let is_moment = field.kind == Kind::Moment || field.name == "ended";
            if is_moment && field.name != "time" && Moment::of(value).is_some_and(|moment| moment.is_zero()) {
                cells.remark(field.name, "нулевая дата понята как пустая", "a zero date is read as none");
                continue;
            }
            let shown = if is_moment { Some(value.as_str()) } else { row.shown(*position) };
            let text = shown.unwrap_or(value);
            let text = if WHOLE_NUMBERS.contains(&field.name) { without_zero_fraction(text) } else { text };
            let separator = if ["offices", "applicant", "others"].contains(&field.name) { ";" } else { " " };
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
        let substitute = Table::substitute(name);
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
            self.offer(name);
            self.fault(name, &format!("нужно одно из: {all}"), &format!("expected one of: {all}"));
        }
        found
    }

    /// Offers a cell's value for mapping.
    pub fn offer(&mut self, name: &str) {
        self.unknown.extend(self.table.column(name).map(|title| (title, self.text(name))));
    }

    /// Converts a moment in a stated zone to the office's time.
    pub fn local(&self, day: Date, time: Time, zone: Option<i32>) -> DateTime {
        day.to_datetime(time).saturating_add(zone.map_or(0, |zone| self.offset - zone).minutes())
    }

    /// Returns a cell's day as it is written.
    pub fn written_day(&mut self, name: &str) -> Option<Date> {
        let text = self.text(name);
        let moment = Moment::of(&text);
        let found = moment.as_ref().and_then(|moment| moment.date(self.counts_from_1904));
        if moment.is_some_and(|moment| moment.is_ambiguous()) {
            let ru = "непонятно, где день, а где месяц: пишите как 31.01.2026";
            self.fault(name, ru, "the order of day and month is unclear: write it as 31.01.2026");
        } else if found.is_none() && !self.optional(name).is_empty() {
            self.fault(name, "такой даты нет: пишите как 31.01.2026", "no such date: write it as 31.01.2026");
        }
        found
    }

    /// Returns a cell's day in the office.
    pub fn date(&mut self, name: &str) -> Option<Date> {
        let (day, text) = (self.written_day(name)?, self.text(name));
        let moment = Moment::of(&text)?;
        Some(self.local(day, moment.time.unwrap_or_default(), moment.zone).date())
    }

    /// Rejects the row of a cancelled booking, a dismissed person, a closed office or a deleted case.
    pub fn expect_current(&mut self) {
        let ended = self.text("ended");
        let last_day = Moment::of(&ended).and_then(|moment| moment.date(self.counts_from_1904));
        // A list that has no column for it marks a dismissed person as «Образцова Анна (уволена)».
        let marked = self
            .text("name")
            .split_once('(')
            .map(|(_, mark)| Standing::of_status(mark))
            .filter(|one| *one == Standing::Void);
        for (name, standing) in [
            ("status", Standing::of_status(&self.text("status"))),
            ("ended", Standing::of_ended(&ended, last_day)),
            ("active", Standing::of_active(&self.text("active"))),
            ("name", marked.unwrap_or(Standing::Current)),
        ] {
            let Some(Message { ru, en }) = standing.message() else { continue };
            self.offer(name);
            if standing == Standing::Void { self.fault(name, &ru, &en) } else { self.remark(name, &ru, &en) }
        }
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

/// Returns true if a value may belong to a column whose header is only similar.
pub(super) fn fits(field: &Field, text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    let moment = || Moment::of(text).is_some_and(|one| one.time.is_some() || one.date(false).is_some());
    match field.name {
        _ if typed::is_absent(text) => true,
        "time" => moment() || dashed_time(text).is_some(),
        _ if field.kind == Kind::Moment => moment(),
        "snils" | "inn" | "kpp" | "ogrn" | "phone" => digits >= 5,
        "region" | "series" | "identity" => digits > 0,
        "email" => text.contains('@'),
        "last_name" | "first_name" | "middle_name" => digits == 0,
        "applicant" | "name" | "address" => {
            text.contains(char::is_alphabetic) && !text.contains(['@', '\\']) && !text.contains("://")
        }
        _ => true,
    }
}
