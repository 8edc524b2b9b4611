//! Reads terms and ticket letters as people write them, in a cell or in an option.

use crate::Message;
use okno_proto::v1::{DayKind, Term};
use okno_tables::values::{clean, fold};

const NUMERALS: &str = "од дв тр четыр пят шест сем вос дев десят сорок ст";

/// Reads a term such as `30 calendar`, `5 рабочих дней` or `не более 10 р.д.`. Days are calendar days unless the
/// text says otherwise. A week is 7 calendar days, and a month is 30.
pub fn parse_term(text: &str) -> Result<Term, Message> {
    term_in(text, DayKind::Calendar)
}

/// Like [`parse_term`], for a cell under a header that may name the unit. Also returns what was assumed.
pub(crate) fn term_under(
    header: &str,
    is_working: bool,
    text: &str,
) -> Result<(Term, Option<Message>), Message> {
    let header = format!(" {} ", fold(header));
    let has = |stems: &[&str]| {
        stems.iter().any(|stem| {
            header.contains(&format!(" {}{}", fold(stem), if stem.ends_with(' ') { " " } else { "" }))
        })
    };
    let is_working = is_working || has(&["раб", "р д ", "рд ", "working", "business"]);
    let unit = match () {
        () if text.contains(char::is_alphabetic) => "",
        () if has(&["час ", "часы ", "часов", "часах", "мин ", "минут", "лет ", "годах"])
            || (is_working && has(&["кал", "к д "])) =>
        {
            "unclear"
        }
        () if has(&["мес ", "месяц", "month"]) => "мес",
        () if has(&["нед ", "недел", "week"]) => "нед",
        () => "",
    };
    let text = format!("{text} {unit}");
    let month = Message::new(
        "месяц принят за 30 календарных дней, срок помечен как непроверенный",
        "a month is taken as 30 calendar days, and the term is marked unverified",
    );
    Ok((
        term_in(&text, if is_working { DayKind::Working } else { DayKind::Calendar })?,
        is_in_months(&text).then_some(month),
    ))
}

fn term_in(text: &str, mut kind: DayKind) -> Result<Term, Message> {
    let unclear = || {
        Message::new(
            "нужен один срок в днях, например «30 календарных» или «5 рабочих»",
            "expected one term in days, such as \"30 calendar\" or \"5 working\"",
        )
    };
    let same_day = ["в день обращения", "в момент обращения", "день в день", "same day"];
    if same_day.iter().any(|phrase| fold(phrase) == fold(text)) {
        return Ok(Term { days: 0, kind: DayKind::Working.into() });
    }
    let mut text = clean(text).to_lowercase();
    // Legal texts repeat a number in words, as in «10 (десять) дней».
    if let Some((before, (words, after))) =
        text.split_once('(').and_then(|(before, rest)| Some((before, rest.split_once(')')?)))
        && words.split(' ').all(|word| NUMERALS.split(' ').any(|stem| word.starts_with(stem)))
    {
        text = format!("{before}{after}");
    }
    // The event from which the term runs does not change its length.
    let is_other_number = |rest: &str| rest.contains(|letter: char| letter.is_ascii_digit());
    let cut = [" со дня", " с момента", " с даты"].iter().find_map(|start| text.split_once(start));
    let text = cut.filter(|(_, rest)| !is_other_number(rest)).map_or(text.as_str(), |(term, _)| term);
    let mut numbers = text.split(|letter: char| !letter.is_ascii_digit()).filter(|part| !part.is_empty());
    let (Some(days), None, false) = (numbers.next(), numbers.next(), text.starts_with('-')) else {
        return Err(unclear());
    };
    let (mut unit, mut is_working) = (1, false);
    for word in text.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty()) {
        let starts = |stems: &[&str]| stems.iter().any(|stem| word.starts_with(stem));
        match word {
            _ if starts(&["раб", "work", "business"]) || matches!(word, "р" | "рд") => {
                (kind, is_working) = (DayKind::Working, true);
            }
            _ if starts(&["кал", "calendar"]) || matches!(word, "к" | "кд") => kind = DayKind::Calendar,
            "д" | "день" | "сутки" | "суток" | "day" | "days" | "до" | "не" | "более" | "позднее" | "в"
            | "течение" => {}
            _ if starts(&["дн"]) => {}
            _ if starts(&["нед", "week"]) => unit = 7,
            _ if is_in_months(word) => unit = 30,
            _ => return Err(unclear()),
        }
    }
    if unit > 1 {
        if is_working || text.contains("дн") {
            return Err(unclear());
        }
        kind = DayKind::Calendar;
    }
    let days = days.parse::<u32>().ok().and_then(|count| count.checked_mul(unit)).ok_or_else(unclear)?;
    Ok(Term { days, kind: kind.into() })
}

/// Returns true if a term is given in months, which have no exact number of days.
fn is_in_months(text: &str) -> bool {
    let text = text.to_lowercase();
    text.split(|letter: char| !letter.is_alphabetic())
        .any(|word| word == "мес" || word.starts_with("месяц") || word.starts_with("month"))
}

pub(crate) fn describe(term: Term) -> Message {
    let (ru, en) =
        if term.kind() == DayKind::Working { ("раб.", "working") } else { ("кал.", "calendar") };
    Message::new(format!("{} {ru} дн.", term.days), format!("{} {en} days", term.days))
}

/// Reads a ticket letter. A Latin lookalike becomes the Russian letter.
pub fn parse_group(text: &str) -> Result<String, Message> {
    let letter = fold(text).to_uppercase();
    let mut letters = letter.chars();
    match (letters.next(), letters.next()) {
        (Some(one @ 'А'..='Я'), None) if !"УСРП".contains(one) => Ok(letter),
        _ => Err(Message::new(
            "нужна одна русская буква, кроме У, С, Р и П",
            "expected one Russian letter other than У, С, Р and П",
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_are_read_and_never_guessed() {
        let read = |text| parse_term(text).ok().map(|term| (term.days, term.kind()));
        for text in ["30", "30 calendar", "30 дней", "не более 30 к.д.", "30 календарных дней со дня приёма"]
        {
            assert_eq!(read(text), Some((30, DayKind::Calendar)), "{text}");
        }
        for text in ["5 working", "5 Рабочих дней", "5р.д.", "в течение 5 раб. дн."]
        {
            assert_eq!(read(text), Some((5, DayKind::Working)), "{text}");
        }
        assert_eq!(read("10 (десяти) рабочих дней"), Some((10, DayKind::Working)));
        assert_eq!(read("2 недели"), Some((14, DayKind::Calendar)));
        assert_eq!(read("1 месяц"), Some((30, DayKind::Calendar)));
        assert_eq!(read("В день обращения"), Some((0, DayKind::Working)));
        for text in
            ["", "2 рабочие недели", "15 минут", "10-30 дней", "1,5", "-3", "99999999999", "2026-03-01"]
        {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn letters_are_russian_and_not_reserved() {
        assert_eq!(
            (parse_group("k").unwrap(), parse_group(" ж ").unwrap()),
            ("К".to_owned(), "Ж".to_owned())
        );
        assert!(["C", "АБ", "", "1"].iter().all(|text| parse_group(text).is_err()));
    }
}
