//! The natural persons in a case, each with only their own fields.

use crate::{people::Applicant, typed::name_key};
use serde::{Deserialize, Serialize};

/// One person in a case: an applicant, or whoever acts for one.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Party {
    /// The id within the case, which follows the person and is never reused. It derives from the first position.
    pub id: u32,
    /// The applicant's position in the case, from 1. It is 0 for somebody who has left the case.
    pub position: u8,
    pub representative: bool,
    /// The person's non-empty fields, by their paths in [`Applicant::fields`].
    pub fields: Vec<(String, String)>,
}

/// The length of a passport's number, below which digits among words identify nobody.
const NUMBER_DIGITS_MIN: usize = 10;

/// Returns the digits of each long number between a text's words.
pub(super) fn numbers_in(text: &str) -> impl Iterator<Item = String> {
    let runs = text.split(|letter: char| letter.is_alphabetic() || [',', ';'].contains(&letter));
    runs.map(|run| String::from_iter(run.chars().filter(char::is_ascii_digit)))
        .filter(|digits| digits.len() >= NUMBER_DIGITS_MIN)
}

impl Party {
    /// Returns the people among a case's applicants. An organisation is not a person, but its head is.
    pub fn all<'a>(applicants: impl IntoIterator<Item = &'a Applicant>) -> Vec<Self> {
        (1..).zip(applicants).flat_map(|(position, applicant)| Self::of(position, applicant)).collect()
    }

    /// Returns the people in one applicant.
    pub fn of(position: u8, applicant: &Applicant) -> Vec<Self> {
        let party = |representative, own: &dyn Fn(&str) -> Option<String>| {
            let fields =
                applicant.fields().into_iter().filter(|(path, text)| !text.is_empty() && path != "role");
            let fields = fields.filter_map(|(path, text)| Some((own(&path)?, text))).collect();
            Self { fields, ..Self::at(position, representative) }
        };
        // The document of a representative's authority names other people, such as a child or a notary.
        let acting = |path: &str| {
            let own = ["name.", "snils", "identity.", "contact."].iter().any(|start| path.starts_with(start));
            own.then(|| path.to_owned())
        };
        let mut parties = match applicant {
            Applicant::Person(_) | Applicant::ForeignPerson(_) | Applicant::SoleTrader(_) => {
                vec![party(false, &|path| Some(path.to_owned()))]
            }
            Applicant::LegalEntity(_) => {
                vec![party(true, &|path| Some(format!("name.{}", path.strip_prefix("head.")?)))]
            }
            Applicant::ForeignEntityRepresentative(_) => vec![party(true, &acting)],
            Applicant::AuthorisedRepresentative(representative) => {
                let mut parties = Self::of(position, &representative.principal);
                // A request tells the people of one applicant apart only by `representative`.
                parties.retain(|party| !party.representative);
                parties.push(party(true, &acting));
                parties
            }
        };
        parties.retain(|party| !party.fields.is_empty());
        parties
    }

    /// Returns a person of whom only the name is known, such as a complainant.
    pub fn named(name: &str) -> Self {
        let paths = ["name.last_name", "name.first_name", "name.middle_name"].map(str::to_owned);
        Self {
            fields: paths.into_iter().zip(name.split_whitespace().map(str::to_owned)).collect(),
            ..Self::default()
        }
    }

    /// Returns a field's value, or an empty string.
    pub fn field(&self, path: &str) -> &str {
        self.fields.iter().find(|(own, _)| own == path).map_or("", |(_, text)| text)
    }

    /// Returns the last, first and middle name that the person has.
    pub fn name_parts(&self) -> impl Iterator<Item = &str> {
        let parts = ["name.last_name", "name.first_name", "name.middle_name"].map(|path| self.field(path));
        parts.into_iter().filter(|part| !part.is_empty())
    }

    pub fn name(&self) -> String {
        self.name_parts().collect::<Vec<_>>().join(" ")
    }

    /// Returns the numbers that identify the person, as they were entered.
    pub fn identifiers(&self) -> Vec<String> {
        let document = format!("{}{}", self.field("identity.series"), self.field("identity.number"));
        let numbers = ["snils", "inn", "ogrnip"].map(|path| self.field(path).to_owned());
        numbers.into_iter().chain([document]).filter(|number| !name_key(number).is_empty()).collect()
    }

    /// Returns true if one of the person's numbers is `number`.
    pub fn has_identifier(&self, number: &str) -> bool {
        self.identifiers().iter().any(|own| name_key(own) == name_key(number))
    }

    /// Returns true if the two have different dates of birth or different СНИЛС, so that they cannot be one person.
    pub fn differs_from(&self, other: &Self) -> bool {
        ["birth_date", "snils"].into_iter().any(|path| {
            let (one, other) = (name_key(self.field(path)), name_key(other.field(path)));
            !one.is_empty() && !other.is_empty() && one != other
        })
    }

    /// Returns true if the text has the person's last name, and their first name or its initial, in any order. Another
    /// patronymic after the first name means a relative.
    pub fn is_named_in(&self, text: &str) -> bool {
        let words = text.split(|letter: char| letter.is_whitespace() || letter == '.').map(name_key);
        let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
        let mut parts =
            self.name_parts().map(|part| name_key(part.split_whitespace().next().unwrap_or_default()));
        // A double surname may be typed without its hyphen.
        let has = |last: &String| {
            words.contains(last)
                || words.windows(2).any(|pair| {
                    pair[1].chars().count() > 1
                        && last.strip_prefix(&pair[0]) == Some(&pair[1])
                        && self.field("name.last_name").contains('-')
                })
        };
        let Some(last) = parts.next().filter(has) else { return false };
        let (Some(first), middle) = (parts.next(), parts.next()) else { return true };
        let is_initial = |word: &str| word.chars().count() == 1;
        let fits = |word: &str, name: &str| word == name || is_initial(word) && name.starts_with(word);
        let is_relative = |at: usize| {
            words.get(at + 1).zip(middle.as_ref()).is_some_and(|(next, middle)| {
                let is_patronymic = ["ич", "вна", "чна"].iter().any(|end| next.ends_with(&name_key(end)));
                (is_patronymic && *next != last || is_initial(&words[at]) && is_initial(next))
                    && !fits(next, middle)
            })
        };
        // The second of two initials is not a first name.
        let is_second = |at: usize| at > 0 && is_initial(&words[at - 1]) && is_initial(&words[at]);
        (0..words.len()).any(|at| fits(&words[at], &first) && !is_second(at) && !is_relative(at))
    }

    /// Returns true if a value has the person's telephone or the digits of one of their numbers. Either may be somebody else's too.
    pub fn has_number_in(&self, values: &[&str]) -> bool {
        let own = crate::typed::phone_key(self.field("contact.phone"));
        values
            .iter()
            .flat_map(|value| numbers_in(value))
            .any(|number| crate::typed::phone_key(&number) == own || self.has_identifier(&number))
    }

    /// Returns true if a text has a valid СНИЛС, and the person has another one.
    pub fn is_ruled_out_by(&self, text: &str) -> bool {
        !self.field("snils").is_empty()
            && numbers_in(text).any(|number| {
                okno_application::validators::snils(&number).is_ok() && !self.has_number_in(&[&number])
            })
    }

    /// Returns true if a list of typed values is about the person. A name alone does not say so.
    pub fn is_identified_by(&self, values: &[&str]) -> bool {
        let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
        let has =
            |number: String| number.len() > 5 && values.iter().any(|value| digits(value).ends_with(&number));
        let (born, phone) = (
            self.field("birth_date"),
            crate::typed::phone_key(self.field("contact.phone")).unwrap_or_default(),
        );
        let details =
            [born, &born.rsplit('-').collect::<String>(), &phone, self.field("identity.number")].map(digits);
        let (text, given) =
            (values.join(" ").replace([',', ';'], " "), name_key(self.field("name.first_name")));
        // Ten digits among words may also be a stranger's telephone or contract.
        // A surname may have been corrected since, while a family that shares a telephone has different given names.
        let has_given_name = !given.is_empty() && text.split_whitespace().any(|word| name_key(word) == given);
        values.iter().any(|value| {
            self.has_identifier(value)
                || numbers_in(value).any(|number| {
                    self.has_identifier(&number)
                        && (number.len() > NUMBER_DIGITS_MIN || value.to_lowercase().contains("пасп"))
                })
        }) || has_given_name && has(digits(&phone))
            || self.is_named_in(&text)
                && details.into_iter().chain(self.identifiers().iter().map(|number| digits(number))).any(has)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_among_words_identifies_only_if_it_is_unambiguous() {
        let mut person = Party::named("Образцов Иван");
        person.fields.extend(
            [("snils", "112-233-445 95"), ("identity.series", "9000"), ("identity.number", "000012")]
                .map(|(path, text)| (path.into(), text.into())),
        );
        let texts = [
            "СНИЛС 112-233-445 95",
            "Паспорт 9000 000012",
            "Образцов И. 9000000012",
            "Примеров Лев 9000000012",
            "договор 9000000012",
        ];
        assert_eq!(texts.map(|text| person.is_identified_by(&[text])), [true, true, true, false, false]);
        assert!(texts.iter().all(|text| person.has_number_in(&[text]) && !person.is_ruled_out_by(text)));
        assert!(person.is_ruled_out_by("Образцов Иван, СНИЛС 123-456-789 64"));
    }
}
