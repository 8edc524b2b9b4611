//! A single search box for anything a visitor can provide: a case number, СНИЛС, ИНН, identity document,
//! phone number or name.
//!
//! Eleven digits may be a case number, a СНИЛС or a phone number. Every interpretation that fits is queried,
//! and the cluster validates the check digits.

use crate::{
    error::{Shown, Trouble},
    ui::{Language, parts::nothing},
    visit::Signed,
};
use futures::future::join_all;
use maud::{Markup, html};
use okno_client::v1::{self, case_filter::By};
use std::collections::BTreeSet;

/// The maximum number of cases displayed per kind of search. The user narrows a larger result by typing more.
const SHOWN: u32 = 20;

/// A possible interpretation of the search text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    Number,
    /// СНИЛС, ИНН or an identity document.
    Applicant,
    Phone,
    Name,
}

fn ways(text: &str) -> Vec<Way> {
    let digits = text.chars().filter(char::is_ascii_digit).count();
    let letters = text.chars().filter(|letter| letter.is_alphabetic()).count();
    match (letters, digits) {
        (0, 10..=15) if text.contains(['+', '(']) => vec![Way::Phone],
        (0, 11..=15) => vec![Way::Number, Way::Applicant, Way::Phone],
        (0, 10) => vec![Way::Applicant, Way::Phone],
        // Birth certificates and foreign passports have letters in their series.
        (_, 6..) => vec![Way::Applicant],
        (2.., _) => vec![Way::Name],
        _ => Vec::new(),
    }
}

/// Strips a label that was pasted together with a number, e.g. `Паспорт: 0000 000001` → `0000 000001`.
fn bare(text: &str) -> String {
    let russian = |letter: char| matches!(letter, 'А'..='я' | 'Ё' | 'ё' | '.' | ':' | ',');
    let names = |word: &str| word.chars().count() > 2 && word.chars().all(russian);
    if text.chars().filter(char::is_ascii_digit).count() < 6 {
        return text.trim().to_owned();
    }
    text.split_whitespace().filter(|word| !names(word)).collect::<Vec<_>>().join(" ")
}

fn filter(way: Way, office: &str, text: String) -> By {
    let office = office.to_owned();
    match way {
        Way::Number => By::Number(text),
        Way::Applicant => By::Applicant(text),
        Way::Phone => By::Phone(v1::case_filter::TextFilter { office, text }),
        Way::Name => By::Name(v1::case_filter::TextFilter { office, text }),
    }
}

#[derive(Default)]
pub struct Found {
    pub cases: Vec<v1::CaseSummary>,
    /// True if the text is the full number of exactly one case.
    pub exact: bool,
    /// True if more cases match than are displayed.
    more: bool,
    /// The searches that failed, with their errors.
    troubles: Vec<(Way, Trouble)>,
    /// True if the text is too short to search for.
    short: bool,
    /// True if the office is offline, so that only its replica was searched.
    alone: bool,
}

pub async fn find(signed: &Signed, text: &str) -> Shown<Found> {
    let office = &signed.office()?.code;
    let text = bare(text);
    let ways = ways(&text);
    let mut found = Found { short: ways.is_empty(), alone: signed.visit.is_alone(), ..Found::default() };
    let answers = join_all(ways.iter().map(|way| {
        let filter = v1::CaseFilter { by: Some(filter(*way, office, text.clone())) };
        signed.call(v1::ListCasesRequest { filter: Some(filter), page_size: SHOWN, ..Default::default() })
    }));
    let mut known = BTreeSet::new();
    for (way, answer) in ways.iter().zip(answers.await) {
        match answer {
            Ok(page) => {
                found.more |= !page.next_page_token.is_empty();
                found.exact |= *way == Way::Number && !page.cases.is_empty();
                found.cases.extend(page.cases.into_iter().filter(|case| known.insert(case.case_id.clone())));
            }
            Err(trouble) if trouble.is("SESSION_OVER") => return Err(trouble),
            Err(trouble) if trouble.waits_for_line() => found.alone = true,
            Err(trouble) => found.troubles.push((*way, trouble)),
        }
    }
    found.exact &= found.cases.len() == 1;
    Ok(found)
}

impl Found {
    /// Renders the notes that accompany the results, such as "nothing found", an offline notice or search
    /// errors.
    pub fn remarks(&self, l: Language) -> Markup {
        let wrong_digit =
            |(way, trouble): &&(Way, Trouble)| *way == Way::Number && trouble.is("FIELD_INVALID");
        html! {
            @if self.short {
                (nothing(l.t("Введите две буквы фамилии или номер целиком", "Type two letters of the last name, or a whole number")))
            } @else if self.alone {
                @if self.cases.is_empty() { (nothing(l.t("Среди открытых дел офиса ничего не найдено", "Nothing was found among the office's open cases"))) }
                p.waits #only-open { (l.t(
                    "Пока нет связи, здесь есть только открытые дела этого офиса. Закрытые дела и дела других офисов найдутся, когда она появится.",
                    "While the line is down, only this office's open cases are here. Closed cases and those of other offices are found when it is back.",
                )) }
            } @else if self.cases.is_empty() {
                (nothing(l.t("Ничего не найдено", "Nothing was found")))
                @if self.troubles.iter().any(|one| wrong_digit(&one)) {
                    p { (l.t("Если это номер дела, одна из цифр неверна: сверьте с распиской.", "If this is the number of a case, a digit is wrong.")) }
                }
            }
            @if self.more { p { (l.t("Показаны не все: введите больше.", "There are more: type on.")) } }
            @for (_, trouble) in self.troubles.iter().filter(|one| !wrong_digit(one)) { (not_yet(l, trouble)) }
        }
    }
}

/// Renders the message for a list that the cluster failed to return. During an upgrade, some nodes may not
/// support the query yet.
pub fn not_yet(l: Language, trouble: &Trouble) -> Markup {
    let upgrading = trouble.is("FIELD_INVALID") || trouble.is("FEATURE_LEVEL_LOW");
    nothing(if upgrading {
        l.t("Поиск по имени и телефону и список «Мои дела» появятся, когда закончится обновление системы", "Search by name and telephone, and the list of your cases, come when the system has been upgraded")
    } else {
        &trouble.text
    })
}

/// Renders the search box. Pressing Enter also sends `open`, which makes a full case number open that case
/// directly. Results fetched while typing never navigate.
pub fn search_box(l: Language, action: &str, typed: &str) -> Markup {
    html! {
        form.find role="search" method="get" action=(action) {
            input type="hidden" name="open" value="1";
            label for="find" { (l.t("Номер дела, СНИЛС, ИНН, паспорт, телефон или фамилия", "Number of the case, СНИЛС, ИНН, passport, telephone or last name")) }
            div.row {
                input #find type="search" name="find" value=(typed) autocomplete="off" spellcheck="false" autofocus
                    data-find=(format!("{action}/find")) data-into="#found";
                button { (l.t("Найти", "Find")) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_typed_is_told_by_its_form() {
        for (text, expected) in [
            ("10000010005", vec![Way::Number, Way::Applicant, Way::Phone]),
            ("№ 100 0001 0005", vec![Way::Number, Way::Applicant, Way::Phone]),
            ("112-233-445 95", vec![Way::Number, Way::Applicant, Way::Phone]),
            ("0000 000001", vec![Way::Applicant, Way::Phone]),
            ("+7 900 000-00-00", vec![Way::Phone]),
            ("8(900)0000000", vec![Way::Phone]),
            ("500100732259", vec![Way::Number, Way::Applicant, Way::Phone]),
            ("IV-АИ 000001", vec![Way::Applicant]),
            ("обр ан", vec![Way::Name]),
            ("о", vec![]),
            ("1000", vec![]),
            ("", vec![]),
        ] {
            assert_eq!(ways(text), expected, "{text}");
        }
    }

    #[test]
    fn the_name_of_a_number_does_not_matter() {
        for (typed, bare_text) in [
            ("Паспорт: 0000 000001 ", "0000 000001"),
            ("СНИЛС 112-233-445 95", "112-233-445 95"),
            ("VIII-АИ 000001", "VIII-АИ 000001"),
            (" Образцова Анна", "Образцова Анна"),
        ] {
            assert_eq!(bare(typed), bare_text);
        }
    }
}
