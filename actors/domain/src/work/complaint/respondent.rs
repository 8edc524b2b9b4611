//! Recognises an employee in the free text that says whom a complaint is against.
//!
//! A namesake counts as the employee. That hides a complaint from one person too many, which is the smaller harm.

use crate::directory::{Person, Role};
use okno_text::fold;

/// The endings of Russian surnames and titles in all grammatical cases.
const ENDINGS: [&str; 23] = [
    "", "а", "я", "у", "ю", "е", "ы", "и", "ь", "й", "ой", "ей", "ом", "ем", "ым", "им", "ый", "ий", "ая",
    "ую", "ого", "ому", "ых",
];
/// The beginnings of the words for the head of an office.
const TITLES: [&str; 5] = ["руковод", "директор", "начальни", "заведующ", "head"];
/// The beginnings of the words that may stand beside a title without making it another body's.
const OWN_OFFICE: [&str; 11] = [
    "мфц",
    "офис",
    "центр",
    "многофункциональн",
    "филиал",
    "отделени",
    "действи",
    "бездействи",
    "office",
    "centre",
    "the",
];
/// Shorter words are prepositions or initials.
const WORD_MIN: usize = 3;

/// Splits a text into lowercase words, in which Latin letters that look like Russian ones equal them.
fn words(text: &str) -> Vec<String> {
    let words = text.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty());
    words.map(fold).collect()
}

/// Returns true if the two words differ at most in their grammatical endings.
fn is_same_word(one: &str, other: &str) -> bool {
    let mut stems = ENDINGS.iter().filter_map(|ending| one.strip_suffix(ending));
    one == other
        || stems.any(|stem| {
            stem.chars().count() > 2 && other.strip_prefix(stem).is_some_and(|rest| ENDINGS.contains(&rest))
        })
}

/// Returns true if the words mean the head of the office with this name, and not the head of another body.
fn mean_head(against: &[String], office: &str) -> bool {
    let is_among = |word: &str, all: &[&str]| all.iter().any(|start| word.starts_with(&fold(start)));
    let office = words(office);
    against.iter().any(|word| is_among(word, &TITLES))
        && against.iter().all(|word| {
            word.chars().count() < WORD_MIN
                || is_among(word, &TITLES)
                || is_among(word, &OWN_OFFICE)
                || office.iter().any(|own| is_same_word(own, word))
        })
}

/// Returns true if `against` names the person by surname or id, or names the head of the office called `office`
/// and the person is a head. The director is named only by that very title.
pub(super) fn names(against: &str, person: &Person, office: &str) -> bool {
    let said = words(against);
    let surname = words(person.name.split_whitespace().next().unwrap_or_default());
    let is_id =
        |word: &str| word.trim_matches(|c: char| !c.is_alphanumeric()).eq_ignore_ascii_case(&person.id);
    said.iter().any(|word| surname.iter().any(|part| part.chars().count() > 1 && is_same_word(part, word)))
        || against.split_whitespace().any(is_id)
        || (person.role == Role::Head && mean_head(&said, office))
        || (person.role == Role::Director
            && mean_head(&said, office)
            && said.iter().any(|word| word.starts_with("директор")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_named(against: &str, name: &str, role: Role) -> bool {
        let person = Person {
            id: "p.primer".into(),
            name: name.into(),
            role,
            offices: Vec::new(),
            position: Default::default(),
        };
        names(against, &person, "МФЦ «Тихая улица»")
    }

    #[test]
    fn a_surname_is_recognised_in_any_form() {
        for (against, name) in [
            ("Соснин Пётр Примерович", "Соснин Пётр Примерович"),
            ("на П.П.СОСНИНА", "Соснин Пётр"),
            ("Cocнину", "Соснин Пётр"),
            ("специалиста Липову В. П.", "Липова Вера"),
            ("действия Примерской", "Примерская Анна"),
            ("Примерского", "Примерский Иван"),
            ("Елкина", "Ёлкин-Примеров Иван"),
            ("сотрудник (P.Primer)", "Липова Вера"),
        ] {
            assert!(is_named(against, name, Role::Officer), "{against}");
        }
        for against in ["", "Росреестр", "Администрация Липовского района", "Вера из второго окна"]
        {
            assert!(!is_named(against, "Липова Вера", Role::Officer), "{against}");
        }
    }

    #[test]
    fn a_title_means_the_head_unless_it_is_another_bodys() {
        for against in ["Руководитель", "на директора МФЦ", "руководство офиса «Тихая улица»", "the head"]
        {
            assert!(is_named(against, "Соснин Пётр", Role::Head), "{against}");
            assert!(!is_named(against, "Липова Вера", Role::Officer), "{against}");
        }
        for against in ["МФЦ", "руководитель Росреестра", "начальник ФНС"]
        {
            assert!(!is_named(against, "Соснин Пётр", Role::Head), "{against}");
        }
    }
}
