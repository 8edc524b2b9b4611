//! The dates of the queue settings form: closed days, and days with hours of their own.
//!
//! Each date has its own field, and the fields of one list share a name. A release's page posts a whole list as the
//! lines of one such field, so every value may have several dates.

use super::queue_form::{clock, parse_time};
use crate::prelude::*;

const CLOSED: &str = "settings.closed_days";
const SPECIAL: &str = "settings.special_days";
/// The number of empty fields for new closed days, and of empty rows for new special ones.
const BLANK_CLOSED: usize = 4;
const BLANK_SPECIAL: usize = 2;

/// Returns the id of a list's field, under which its error is shown.
fn id(list: &str, place: usize) -> String {
    format!("{list}.{place}")
}

fn date_field(l: Language, list: &str, place: usize, day: Option<&String>, label: &str) -> Html {
    html! {
        input id=(id(list, place)) name=(list) value=[day.map(|day| time::day(day))] aria-label=(label)
            placeholder=(l.t("ДД.ММ.ГГГГ", "DD.MM.YYYY")) autocomplete="off" spellcheck="false";
    }
}

pub fn markup(l: Language, settings: &v1::QueueSettings) -> Html {
    let special = settings.special_days.as_ref().map_or(&[][..], |special| &special.days);
    let time_field = |name: &str, minute: Option<u32>, label: String| {
        html! { input name=(name) value=[minute.map(clock)] aria-label=(label) autocomplete="off" spellcheck="false"; }
    };
    html! {
        fieldset {
            legend { (l.t("Нерабочие дни, кроме обычных выходных", "Closed days, besides the weekly ones")) }
            div.dates { @for place in 0..settings.closed_days.len() + BLANK_CLOSED {
                @let label = format!("{} {}", l.t("Нерабочий день", "Closed day"), place + 1);
                div { (date_field(l, CLOSED, place, settings.closed_days.get(place), &label)) }
            } }
            small { (l.t(
                "Праздники производственного календаря учтены и так. Чтобы убрать день, сотрите дату. После сохранения появятся новые пустые поля",
                "Public holidays count already. Clear a date to remove it. Saving adds more empty fields",
            )) }
        }
        fieldset {
            legend { (l.t("Дни с особыми часами, в том числе праздники, когда вы работаете", "Days with special hours, such as holidays on which you work")) }
            table.tight {
                (columns(l, &[Column::Text("Дата", "Date"), Column::Text("Открывается", "Opens"), Column::Text("Закрывается", "Closes")]))
                tbody { @for place in 0..special.len() + BLANK_SPECIAL {
                    @let (own, label) = (special.get(place), format!("{} {}", l.t("Особый день", "Special day"), place + 1));
                    tr {
                        td { (date_field(l, SPECIAL, place, own.map(|own| &own.day), &label)) }
                        td { (time_field("special.opens", own.map(|own| own.opens_minute), format!("{label}: {}", l.t("открывается", "opens")))) }
                        td { (time_field("special.closes", own.map(|own| own.closes_minute), format!("{label}: {}", l.t("закрывается", "closes")))) }
                    }
                } }
            }
        }
    }
}

/// Returns the posted closed days in their order, and adds an error to `invalid` for each field with another text.
pub fn closed(fields: &Posted, invalid: &mut PageError) -> Vec<String> {
    let mut days = Vec::new();
    for (place, value) in fields.all(CLOSED).enumerate() {
        for text in value.split(['\n', ',', ';']).map(str::trim).filter(|text| !text.is_empty()) {
            match time::parse_date(text) {
                Some(day) => days.push(day.to_string()),
                None => {
                    let label = invalid.l.t("Нужна дата вида 31.12.2026", "Enter a date, such as 31.12.2026");
                    invalid.fields.entry(id(CLOSED, place)).or_insert(format!("{label}: «{text}»"));
                }
            }
        }
    }
    days.sort();
    days.dedup();
    days
}

/// Like [`closed`], for the days with special hours. A row that has no date is dropped.
pub fn special(fields: &Posted, invalid: &mut PageError) -> Vec<v1::OpenDay> {
    let mut days = Vec::new();
    for (place, value) in fields.all(SPECIAL).enumerate().filter(|(_, value)| !value.is_empty()) {
        let [opens, closes] =
            ["special.opens", "special.closes"].map(|name| fields.all(name).nth(place).unwrap_or_default());
        for text in format!("{value} {opens} {closes}").lines().map(str::trim).filter(|text| !text.is_empty())
        {
            match open_day(text) {
                Some(day) => days.push(day),
                None => {
                    let label = invalid.l.t(
                        "Нужны дата и часы: 04.11.2026 10:00 15:00",
                        "Enter a date and hours: 04.11.2026 10:00 15:00",
                    );
                    invalid.fields.entry(id(SPECIAL, place)).or_insert(format!("{label}: «{text}»"));
                }
            }
        }
    }
    days
}

/// Parses `04.11.2026 10:00 15:00` or `4.11.2026 10:00–15:00`.
fn open_day(text: &str) -> Option<v1::OpenDay> {
    let parts = text.split(|letter: char| letter.is_whitespace() || matches!(letter, '-' | '–' | '—'));
    let [day, opens, closes] = Vec::from_iter(parts.filter(|part| !part.is_empty()))[..] else { return None };
    let day = time::parse_date(day)?.to_string();
    Some(v1::OpenDay { day, opens_minute: parse_time(opens)?, closes_minute: parse_time(closes)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the closed days, the special days, and the ids of the fields with errors.
    fn read(fields: &[(&str, &str)]) -> (Vec<String>, Vec<v1::OpenDay>, Vec<String>) {
        let fields = Posted(fields.iter().map(|(name, text)| ((*name).into(), (*text).into())).collect());
        let mut invalid = PageError::new(Language::Russian, "");
        (closed(&fields, &mut invalid), special(&fields, &mut invalid), invalid.fields.into_keys().collect())
    }

    #[test]
    fn the_fields_mean_what_the_lines_of_a_release_mean() {
        let lines = read(&[
            (CLOSED, "2.1.2030\r\n01.01.2030"),
            (SPECIAL, "4.11.2030 10:00–15:00\r\n5.11.2030 9 12\r\n"),
        ]);
        #[rustfmt::skip]
        let fields = read(&[
            (CLOSED, "2.1.2030"), (CLOSED, ""), (CLOSED, "01.01.2030"),
            (SPECIAL, "4.11.2030"), ("special.opens", "10:00"), ("special.closes", "15:00"),
            (SPECIAL, ""), ("special.opens", "8:00"), ("special.closes", "9:00"),
            (SPECIAL, "5.11.2030"), ("special.opens", "9"), ("special.closes", "12"),
        ]);
        assert_eq!(lines, fields);
        assert_eq!(fields.0, ["2030-01-01", "2030-01-02"]);
        assert_eq!(Vec::from_iter(fields.1.iter().map(|day| day.opens_minute)), [600, 540]);
    }

    #[test]
    fn an_error_names_its_own_field() {
        let (_, _, wrong) = read(&[(CLOSED, "1.1.2030"), (CLOSED, "31.2.2030"), (SPECIAL, "4.11.2030")]);
        assert_eq!(wrong, ["settings.closed_days.1", "settings.special_days.0"]);
    }
}
