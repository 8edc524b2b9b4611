//! Keeps other people's data out of what a person is told about their own (152-ФЗ, article 14).
//!
//! Neither a free text nor an application form says whom it is about, so the screen withholds whatever may be about
//! somebody else. It withholds too much rather than too little.

use super::Party;
use crate::typed::{name_key, phone_key};
use okno_application::{Answers, Field, FieldType, Form, Line, lines};

/// The beginnings of the words in a label that mark a field as somebody's personal data.
const PERSONAL: &[&str] = &[
    "фио",
    "фамили",
    "имя",
    "отчеств",
    "рожден",
    "паспорт",
    "личност",
    "снилс",
    "гражданств",
    "name",
    "birth",
];
/// The beginnings of the words in a label that name another person than the applicant.
const OTHERS: &[&str] = &[
    "ребен",
    "дети",
    "детей",
    "детях",
    "супруг",
    "родител",
    "матер",
    "мать",
    "отец",
    "отца",
    "член",
    "представител",
    "доверенн",
    "опекун",
    "подопечн",
    "умерш",
    "собственник",
    "правообладател",
    "нанимател",
    "продав",
    "покупател",
];
/// The endings of patronymics in search keys, in all grammatical cases.
const PATRONYMICS: &[&str] = &[
    "ВИЧ",
    "ВИЧА",
    "ВИЧУ",
    "ВИЧЕМ",
    "ВИЧЕ",
    "ВНА",
    "ВНЫ",
    "ВНЕ",
    "ВНУ",
    "ОВНОИ",
    "ЕВНОИ",
    "ИЧНА",
    "ОГЛЫ",
    "КЫЗЫ",
];
/// The suffixes of most Russian last names in search keys, and the endings that follow them.
const LAST_NAME_SUFFIXES: &[&str] = &["ОВ", "ЕВ", "ИН", "ЫН", "ЕНКО"];
const LAST_NAME_ENDINGS: &[&str] = &["", "А", "У", "Е", "Ы", "ОИ", "ЫМ", "ЫХ", "ЫМИ"];
/// A run of this many digits is taken for a telephone number or the number of a document.
const NUMBER_DIGITS: usize = 10;

/// Decides which texts of one record may be shown to one person.
#[derive(Debug)]
pub struct Screen<'a> {
    own: &'a Party,
    /// The stems of the other people's names, as search keys.
    others: Vec<String>,
}

/// Returns a name's search key without the ending that changes with the grammatical case. The stem of a name such as
/// «Зоя» would match too many words, so its forms are returned instead.
fn stems_of_word(name: &str) -> Vec<String> {
    let key = name_key(name);
    let stem = key.trim_end_matches(|last| "АЕИОУЫЬЯ".contains(last));
    match key.strip_suffix(['А', 'Я']) {
        _ if stem.chars().count() >= 3 => vec![stem.to_owned()],
        Some(start) if start.chars().count() == 2 => {
            ["А", "Я", "У", "Ю", "Е", "И", "Ы", "ОИ"].iter().map(|end| format!("{start}{end}")).collect()
        }
        _ => vec![key],
    }
}

fn stems(name: &str) -> impl Iterator<Item = String> {
    name.split(|letter: char| !letter.is_alphabetic())
        .flat_map(stems_of_word)
        .filter(|stem| stem.chars().count() > 1)
}

/// Returns true if a search key ends like a last name or a patronymic.
fn is_like_name(key: &str) -> bool {
    let starts = LAST_NAME_ENDINGS.iter().filter_map(|ending| key.strip_suffix(ending));
    let mut roots =
        starts.flat_map(|start| LAST_NAME_SUFFIXES.iter().filter_map(move |end| start.strip_suffix(end)));
    roots.any(|root| root.chars().count() > 2) || PATRONYMICS.iter().any(|end| key.ends_with(end))
}

fn has_word(label: &str, starts: &[&str]) -> bool {
    let label = label.to_lowercase().replace('ё', "е").replace('.', "");
    label
        .split(|letter: char| !letter.is_alphabetic())
        .any(|word| starts.iter().any(|start| word.starts_with(start)))
}

fn is_personal(field: &Field) -> bool {
    matches!(field.kind, FieldType::Phone | FieldType::Email | FieldType::Snils | FieldType::Inn)
        || field.fill.starts_with("applicant.")
        || has_word(&field.label, PERSONAL)
}

/// Returns the field at a path such as `children.0.name`.
fn field_at<'a>(form: &'a Form, path: &str) -> Option<&'a Field> {
    let (mut fields, mut found) = (&form.fields, None);
    for name in path.split('.') {
        // A part that names no field is the number of a row.
        if let Some(field) = fields.iter().find(|field| field.name == name) {
            (fields, found) = (&field.fields, Some(field));
        }
    }
    found
}

impl<'a> Screen<'a> {
    /// Creates the screen for `own`. `others` are the record's other people.
    pub fn new(own: &'a Party, others: impl IntoIterator<Item = &'a Party>) -> Self {
        Self { own, others: others.into_iter().flat_map(Party::name_parts).flat_map(stems).collect() }
    }

    /// Returns true if the text is the person's name or the value of one of their fields.
    pub fn is_own(&self, text: &str) -> bool {
        let key = name_key(text);
        let day_first = |date: &str| name_key(&date.rsplit('-').collect::<String>());
        key == name_key(&self.own.name())
            || self.own.has_identifier(text)
            || self.own.fields.iter().any(|(path, own)| {
                key == name_key(own)
                    || key == day_first(own)
                    || (path == "contact.phone" && phone_key(own) == phone_key(text))
            })
    }

    /// Returns true if a free text shows no sign of another person: a known name, a word like a last name or a
    /// patronymic, initials, a mail address or a long number.
    pub fn shows(&self, text: &str) -> bool {
        let own: Vec<_> = self.own.name_parts().flat_map(stems).collect();
        let longest = |stems: &[String], key: &str| {
            stems.iter().filter(|stem| key.starts_with(stem.as_str())).map(String::len).max()
        };
        let foreign_name = |word: &str| {
            let key = name_key(word);
            let like_name = word.starts_with(char::is_uppercase) && is_like_name(&key);
            let own = longest(&own, &key);
            longest(&self.others, &key) > own || (like_name && own.is_none())
        };
        let letters: Vec<char> = text.chars().filter(|letter| !letter.is_whitespace()).collect();
        let own_initials: Vec<_> =
            self.own.name_parts().skip(1).filter_map(|part| part.chars().next()).collect();
        let foreign_initials = letters.windows(4).any(|four| {
            matches!(four, [one, '.', other, '.'] if one.is_uppercase() && other.is_uppercase() && own_initials != [*one, *other])
        });
        let mut numbers = text.split(|letter: char| !letter.is_ascii_digit() && !" -()".contains(letter));
        let mut addresses = text.split_whitespace().filter(|word| word.contains('@'));
        !foreign_initials
            && !text.split(|letter: char| !letter.is_alphabetic()).any(foreign_name)
            && numbers.all(|run| {
                run.chars().filter(char::is_ascii_digit).count() < NUMBER_DIGITS || self.is_own(run)
            })
            && addresses.all(|address| self.is_own(address))
    }

    /// Returns the answers that may be shown, and the number of those that are withheld. The people whom the
    /// withheld answers name are hidden from then on.
    pub fn answers(&mut self, form: &Form, answers: &Answers) -> (Vec<Line>, usize) {
        let all = lines(form, answers, false);
        let mut shown = vec![true; all.len()];
        // The answers of an application are about the applicant, not about the representative.
        self.section(form, &all, &mut shown, (false, !self.own.representative));
        for (line, _) in all.iter().zip(&shown).filter(|(_, shown)| !**shown) {
            if has_word(&line.label, &["фио", "фамили", "имя", "name"]) {
                self.others.extend(line.value.iter().flat_map(|name| stems(name)));
            }
        }
        let is_clean = |line: &Line| {
            let is_text = field_at(form, &line.path)
                .is_none_or(|field| matches!(field.kind, FieldType::Text | FieldType::LongText));
            line.value.as_ref().is_none_or(|text| !is_text || self.is_own(text) || self.shows(text))
        };
        let values = |lines: &[Line]| lines.iter().filter(|line| line.value.is_some()).count();
        let total = values(&all);
        let kept: Vec<_> =
            all.into_iter().zip(shown).filter(|(line, shown)| *shown && is_clean(line)).collect();
        let kept: Vec<_> = kept.into_iter().map(|(line, _)| line).collect();
        let withheld = total - values(&kept);
        (kept, withheld)
    }

    /// Marks the lines of one group that are about somebody else. `about_own` is true if the group describes the
    /// person, and `general` if its impersonal answers may be shown.
    fn section(&self, form: &Form, lines: &[Line], shown: &mut [bool], (about_own, general): (bool, bool)) {
        let personal =
            |line: &Line| field_at(form, &line.path).is_none_or(is_personal) || has_word(&line.label, OTHERS);
        let mut at = 0;
        while let Some(line) = lines.get(at) {
            let end = at + 1 + lines[at + 1..].iter().take_while(|inner| inner.depth > line.depth).count();
            if let Some(text) = &line.value {
                shown[at] = if personal(line) {
                    self.is_own(text) || (about_own && !has_word(&line.label, OTHERS))
                } else {
                    general
                };
            } else {
                let inner = &lines[at + 1..end];
                let direct = || inner.iter().filter(|one| one.depth == line.depth + 1 && one.value.is_some());
                let texts: Vec<_> = direct().filter_map(|one| one.value.as_deref()).collect();
                // Relatives share a last name and an initial, so the name must be whole.
                let joined = texts.join(" ");
                let words: Vec<_> = joined.split_whitespace().map(name_key).collect();
                let whole_name =
                    self.own.name().split_whitespace().all(|part| words.contains(&name_key(part)));
                let names_own = whole_name || texts.iter().any(|text| self.own.has_identifier(text));
                let of_person = has_word(&line.label, OTHERS) || direct().any(personal);
                if of_person && !names_own {
                    shown[at..end].fill(false);
                } else {
                    self.section(form, inner, &mut shown[at + 1..end], (of_person, general || of_person));
                    shown[at] = shown[at + 1..end].contains(&true);
                }
            }
            at = end;
        }
    }
}

fn digits_of(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}

/// Returns the runs of digits in a text, with the separators that people put into numbers.
fn number_runs(text: &str) -> impl Iterator<Item = &str> {
    let runs = text.split(|letter: char| !letter.is_ascii_digit() && !" -‐‑–+()".contains(letter));
    runs.map(|run| {
        run.trim_start_matches(|letter: char| !letter.is_ascii_digit() && letter != '+')
            .trim_end_matches(|letter: char| !letter.is_ascii_digit())
    })
}

/// Returns the parts of a text that are one of the people's numbers, or anybody's mobile number.
fn numbers_in<'a>(text: &'a str, people: &[Party]) -> Vec<&'a str> {
    let contacts = people.iter().flat_map(|one| [one.field("contact.phone"), one.field("contact.address")]);
    let phones =
        contacts.flat_map(number_runs).filter_map(phone_key).filter(|key| key.len() >= NUMBER_DIGITS);
    let known: Vec<_> =
        people.iter().flat_map(Party::identifiers).map(|number| digits_of(&number)).chain(phones).collect();
    let is_personal = |run: &&str| {
        let key = digits_of(run);
        let mobile = key.strip_prefix(['7', '8']).unwrap_or(&key);
        let is_known = |number: &String| number.ends_with(&key) || (number.len() > 5 && key.contains(number));
        (mobile.len() == NUMBER_DIGITS && mobile.starts_with('9'))
            || (key.len() > 5 && known.iter().any(is_known))
    };
    number_runs(text).filter(is_personal).collect()
}

/// Returns a text without the names, numbers, addresses and dates of birth of `people`, and without any mail address
/// or mobile number. It is for a text that outlasts their data.
pub fn without_people(typed: &str, people: &[Party]) -> String {
    let words = typed.split(|letter: char| letter.is_whitespace() || ",;:()<>«»\"".contains(letter));
    let mail = words.filter(|word| word.contains('@')).map(|word| word.trim_end_matches('.').to_owned());
    let values = people.iter().flat_map(|one| {
        let born = one.field("birth_date");
        [
            one.field("contact.address").to_owned(),
            born.to_owned(),
            born.rsplit('-').collect::<Vec<_>>().join("."),
        ]
    });
    let mut text = typed.to_owned();
    // A shorter value, such as a year of birth, would also match the number of a letter.
    for value in values.filter(|value| value.chars().count() > 7).chain(mail) {
        text = text.replace(&value, "…");
    }
    for number in numbers_in(&text.clone(), people) {
        text = text.replace(number, "…");
    }
    let names: Vec<_> = people.iter().flat_map(Party::name_parts).flat_map(stems).collect();
    let hide = |piece: &str| {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphabetic());
        let key = name_key(word);
        let named =
            names.iter().any(|stem| key.strip_prefix(stem).is_some_and(|ending| ending.chars().count() <= 3));
        if named { format!("…{}", &piece[word.len()..]) } else { piece.to_owned() }
    };
    text.split_inclusive(|letter: char| !letter.is_alphabetic()).map(hide).collect()
}
