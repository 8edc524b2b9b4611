//! Reads the reference of a payment: the УИН or the number of a receipt, perhaps with its date.
//!
//! Numbers of receipts repeat, so two dates tell two of them apart, however they are written. A number without a date may be either.
//! A УИН is unique, and nothing beside it counts.

use crate::typed::name_key;
use jiff::{civil::Date, tz::Offset};

/// The lengths of a УИН.
const UIN_DIGITS: [usize; 2] = [20, 25];
/// The words that people put around a number and a date, in lower case and without dots.
const LABELS: [&str; 14] = [
    "уин",
    "чек",
    "чек-ордер",
    "квитанция",
    "квит",
    "платёж",
    "платеж",
    "платёжное",
    "платежное",
    "поручение",
    "номер",
    "от",
    "г",
    "года",
];
/// The start of each month's name in a date.
const MONTHS: [&str; 12] =
    ["янв", "фев", "мар", "апр", "мая", "июн", "июл", "авг", "сен", "окт", "ноя", "дек"];
/// The offset of the time zone in which a day begins first in Russia.
const EARLIEST_OFFSET: Offset = Offset::constant(12);

#[derive(Debug, Clone)]
pub struct Receipt<'a> {
    /// The text between the commas, which released versions used as the key.
    pub typed: &'a str,
    number: String,
    day: Option<Date>,
}

fn digits(word: &str) -> Option<i16> {
    let word = word.trim_end_matches(['г', '.']);
    // Ignored: a word that is no small number is no part of a date.
    word.bytes().all(|byte| byte.is_ascii_digit()).then(|| word.parse().ok())?
}

fn day_of(day: i16, month: i16, year: i16) -> Option<Date> {
    let year = Some(year).filter(|year| *year < 100 || (2000..2100).contains(year))? % 100 + 2000;
    // Ignored: numbers that name no day are a part of the receipt's number.
    Date::new(year, month.try_into().ok()?, day.try_into().ok()?).ok()
}

/// Reads a date at the start of these words, and returns it with the number of its words.
fn date_at(words: &[String]) -> Option<(Date, usize)> {
    let parts = words.first()?.trim_end_matches(['г', '.']).split(['.', '/', '-']).map(digits);
    match (&parts.collect::<Option<Vec<_>>>()?[..], words) {
        (&[year @ 2000..2100, month, day] | &[day, month, year], _) => Some((day_of(day, month, year)?, 1)),
        (&[day], [_, name, year, ..]) => {
            let month = (1..).zip(MONTHS).find(|(_, start)| name.starts_with(start))?.0;
            Some((day_of(day, month, digits(year)?)?, 3))
        }
        _ => None,
    }
}

fn is_time(word: &str) -> bool {
    word.contains(':') && word.split(':').all(|part| part.len() <= 2 && digits(part).is_some())
}

/// Reads the text between two commas. Unless it `follows` a number, its own first number is never taken for a date.
fn read(typed: &str, follows: bool) -> Receipt<'_> {
    let words = Vec::from_iter(typed.split_whitespace().map(str::to_lowercase));
    let (mut kept, mut day, mut at) = (Vec::<&str>::new(), None, 0);
    while let Some(word) = words.get(at) {
        let has_number = follows || kept.iter().any(|word| has_digit(word));
        if let Some((date, length)) = date_at(&words[at..]).filter(|_| has_number) {
            day = Some(date);
            at += length;
            continue;
        }
        if !(LABELS.contains(&word.trim_matches(['.', ':', '№'])) || day.is_some() && is_time(word)) {
            kept.push(word);
        }
        at += 1;
    }
    // A КБК and a bank account are as long as a УИН, but stand beside the receipt's own number.
    let is_alone = kept.iter().filter(|word| has_digit(word)).count() == 1;
    let mut runs = typed.split(|letter: char| !letter.is_ascii_digit());
    let uin = runs
        .find(|run| UIN_DIGITS.contains(&run.len()))
        .filter(|_| is_alone || typed.to_lowercase().contains("уин"));
    Receipt { typed, number: uin.map_or_else(|| kept.join(" "), str::to_owned), day }
}

fn has_digit(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Returns the receipts that a reference lists between commas. A date or a remark after a comma belongs to the number before it.
pub fn receipts(reference: &str) -> Vec<Receipt<'_>> {
    let mut receipts = Vec::<Receipt<'_>>::new();
    for piece in reference.split(',').map(str::trim).filter(|piece| !piece.is_empty()) {
        let rest = read(piece, true);
        match receipts.last_mut().filter(|last| has_digit(&last.number) && !has_digit(&rest.number)) {
            Some(last) => last.day = last.day.or(rest.day),
            None => receipts.push(read(piece, false)),
        }
    }
    receipts
}

/// Returns true if two references may stand for the same money, because they have a receipt in common.
pub fn overlap(one: &str, other: &str) -> bool {
    let theirs = receipts(other);
    one == other || receipts(one).iter().any(|own| theirs.iter().any(|receipt| own.is_same(receipt)))
}

impl Receipt<'_> {
    /// Returns the number alone, or the whole text if it has none.
    pub fn number(&self) -> &str {
        if self.number.is_empty() { self.typed } else { &self.number }
    }

    /// Returns the date, unless the number is a УИН.
    fn telling_day(&self) -> Option<Date> {
        let is_uin = UIN_DIGITS.contains(&self.number.bytes().filter(u8::is_ascii_digit).count());
        self.day.filter(|_| !is_uin)
    }

    pub fn is_same(&self, other: &Self) -> bool {
        let days = self.telling_day().zip(other.telling_day());
        name_key(self.number()) == name_key(other.number()) && days.is_none_or(|(own, theirs)| own == theirs)
    }

    /// Returns true if this receipt has no date, and was recorded before the day of the other one began.
    pub fn predates(&self, recorded_ms: i64, other: &Self) -> bool {
        // Ignored: every day of this century has a timestamp.
        let start = other.telling_day().and_then(|day| EARLIEST_OFFSET.to_timestamp(day.into()).ok());
        self.day.is_none() && start.is_some_and(|start| recorded_ms < start.as_millisecond())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_tells_receipts_apart_however_it_is_set_off() {
        let uin = "18810000000000000001";
        for (one, other, is_same) in [
            ("25341, 29.11.2026", "25341 от 29.11.2026 г.", true),
            ("25341 29.11.2026", "25341, от 29.11.2026", true),
            ("25341, 29.11.2026", "25341, 30.11.2026", false),
            ("25341, 29.11.2026", "25342, 29.11.2026", false),
            ("25341", "25341, 29.11.2026", true),
            ("25341 от 04.01.2027", "чек № 25341 ОТ 4.01.27", true),
            ("25341 от 2027-01-04", "25341, 4 января 2027 года", true),
            ("25341, 04.01.2027 10:15", "25342, 04.01.2027 10:15", false),
            ("7001, ВТБ", "7002, ВТБ", false),
            ("КВ-21", "кв 21", true),
            ("чек 15 КБК 32110807020018000110", "чек 16 КБК 32110807020018000110", false),
            ("01-02-03", "01-02-04", false),
            (uin, &format!("УИН {uin} от 4 января 2027, Сбербанк"), true),
            ("12-34-56", "12-34-57", false),
            (uin, &format!("{uin} от 29.11.2026"), true),
        ] {
            let ([own], [theirs]) = (&receipts(one)[..], &receipts(other)[..]) else {
                panic!("{one}; {other}")
            };
            assert_eq!(own.is_same(theirs), is_same, "{one}; {other}");
        }
    }
}
