//! Reads telephone numbers. A number is rewritten only if it certainly has the country code 7, which Russia
//! shares with Kazakhstan. Any other number stays as it was typed.

use super::{Doubt, EXTENSION, phone};
use crate::validators;
use phonenumber::{Type, metadata::DATABASE};

/// The number of digits after the country code 7.
const NATIONAL_DIGITS: usize = 10;
/// The kinds of number that a person or an office may have.
const KINDS: [Type; 5] = [Type::Mobile, Type::FixedLine, Type::TollFree, Type::Voip, Type::Uan];

/// A telephone number that has passed [`validators::phone`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Phone {
    /// The text with plain separators, including any extension.
    typed: String,
    /// The digits from the country code on, or `None` if the text does not show the country.
    international: Option<String>,
}

impl Phone {
    pub fn parse(text: &str) -> Option<Self> {
        let typed = phone(text);
        validators::phone(&typed).ok()?;
        let international = international(typed.split(EXTENSION).next().unwrap_or_default());
        Some(Self { typed, international })
    }

    /// Returns the number as `+79000000000`, without its extension, if its country is known.
    pub fn international(&self) -> Option<String> {
        self.international.as_ref().map(|digits| format!("+{digits}"))
    }

    /// Returns the ten digits that follow +7, if the number has that country code.
    pub fn national(&self) -> Option<&str> {
        self.international.as_deref()?.strip_prefix('7')
    }

    pub fn extension(&self) -> Option<&str> {
        self.typed.split_once(EXTENSION).map(|(_, extension)| extension)
    }

    /// Writes a number with the country code 7 as `+7 900 000-00-00`, and any other as it was typed.
    pub fn written(&self) -> String {
        let Some(own) = self.national() else { return self.typed.clone() };
        let extension = self.extension().map(|digits| format!("{EXTENSION}{digits}")).unwrap_or_default();
        format!("+7 {} {}-{}-{}{extension}", &own[..3], &own[3..6], &own[6..8], &own[8..])
    }

    /// Returns a doubt if the number's country is unknown or has no numbers of this length.
    ///
    /// The first foreign number loads the numbering plans of all countries, so an entity's decision must not
    /// call this. A number with the country code 7 never loads them.
    pub fn doubt(&self) -> Option<Doubt> {
        let typed = &self.typed;
        match &self.international {
            Some(digits) if self.national().is_some() || has_possible_length(digits) => None,
            None if !typed.starts_with('+') => Some(Doubt {
                ru: format!(
                    "Номер {typed} не похож на российский. Иностранный номер начинают с «+» и кода страны."
                ),
                en: format!(
                    "{typed} does not look like a Russian number. A foreign one starts with + and the country code."
                ),
            }),
            _ => Some(Doubt {
                ru: format!("В номере {typed} неверен код страны или число цифр."),
                en: format!("{typed} has a wrong country code or number of digits."),
            }),
        }
    }
}

/// Returns the digits of a number from its country code on.
fn international(number: &str) -> Option<String> {
    let digits: String = number.chars().filter(char::is_ascii_digit).collect();
    let first_group =
        number.split(|letter: char| !letter.is_ascii_digit()).find(|group| !group.is_empty())?;
    let with_code = match (digits.len(), digits.as_bytes()) {
        // Some countries print their domestic prefix in brackets: +44 (0) 20.
        _ if number.starts_with('+') => {
            number.replace("(0)", "").chars().filter(char::is_ascii_digit).collect()
        }
        (12.., [b'0', b'0', ..]) => digits[2..].to_owned(),
        (13.., [b'8', b'1', b'0', ..]) => digits[3..].to_owned(),
        // A first group of two or three digits is another country's code that has lost its plus.
        (11, [b'7' | b'8', b'3' | b'4' | b'6'..=b'9', ..]) if !matches!(first_group.len(), 2 | 3) => {
            format!("7{}", &digits[1..])
        }
        // Ten digits that begin with a separate 8, or with 89, are a number that has lost a digit.
        (10, [b'3' | b'4' | b'9', ..] | [b'8', b'0'..=b'7', ..]) if first_group.len() > 2 => {
            format!("7{digits}")
        }
        _ => return None,
    };
    let is_possible = match with_code.as_bytes() {
        [b'7', national @ ..] => national.len() == NATIONAL_DIGITS,
        // No country code begins like this. "+8 900 …" is a Russian number with a needless plus.
        [b'0', ..] | [b'8', b'9', ..] => false,
        _ => !(number.starts_with('+') && first_group == "8"),
    };
    is_possible.then_some(with_code)
}

/// Returns true if the country of a foreign number has numbers of its length. Ranges of numbers are not
/// checked, because operators get new ones more often than Okno is released.
fn has_possible_length(digits: &str) -> bool {
    // No country code is the beginning of another.
    (1..=3).filter_map(|length| digits.split_at_checked(length)).any(|(code, national)| {
        let plans = code.parse::<u16>().ok().and_then(|code| DATABASE.by_code(&code)).unwrap_or_default();
        let kinds = plans
            .into_iter()
            .flat_map(|plan| KINDS.into_iter().filter_map(|kind| plan.descriptors().get(kind)));
        kinds.flat_map(|kind| kind.possible_length()).any(|length| usize::from(*length) == national.len())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Phone {
        Phone::parse(text).unwrap_or_else(|| panic!("{text}"))
    }

    #[test]
    fn numbers_of_russia_and_kazakhstan_are_written_alike() {
        for (text, written) in [
            ("+79000000000", "+7 900 000-00-00"),
            ("8 (900) 000-00-00", "+7 900 000-00-00"),
            ("(+7) 900 000 00 00", "+7 900 000-00-00"),
            ("тел. 9000000000", "+7 900 000-00-00"),
            ("(812) 000-00-00", "+7 812 000-00-00"),
            ("8 (3842) 00-00-00, доб.12", "+7 384 200-00-00 доб. 12"),
            ("+7 701 000 00 00", "+7 701 000-00-00"),
            ("8 701 000 00 00", "+7 701 000-00-00"),
        ] {
            assert_eq!((read(text).written().as_str(), read(text).doubt()), (written, None), "{text}");
        }
    }

    #[test]
    fn a_foreign_number_stays_as_it_was_typed() {
        for (text, international) in [
            ("+84 912 000 000", "+84912000000"),
            ("+81 3 0000 0000", "+81300000000"),
            ("+375 29 000-00-00 доб. 5", "+375290000000"),
            ("+376 300 000", "+376300000"),
            ("+44 (0) 20 0000 0000", "+442000000000"),
            ("8 10 998 90 000 00 00", "+998900000000"),
            ("00992 90 000 0000", "+992900000000"),
        ] {
            let phone = read(text);
            assert_eq!((phone.written().as_str(), phone.doubt()), (text, None));
            assert_eq!(phone.international().as_deref(), Some(international));
        }
    }

    #[test]
    fn an_unclear_number_is_kept_and_doubted() {
        for text in [
            "84 912 000 000",
            "998900000000",
            "8 900 000-00-0",
            "8900000000",
            "+8 900 000-00-00",
            "+8 495 000-00-00",
            "+7 900 000-00-0",
            "+998 90 000 00",
            "+999 000 000 000",
        ] {
            assert_eq!(read(text).written(), text);
            assert!(read(text).doubt().is_some(), "{text}");
        }
        for text in ["22-33-44", "+7 900", "Анна 8 900 000-00-00", ""] {
            assert_eq!(Phone::parse(text), None, "{text}");
        }
    }

    #[test]
    fn the_sample_mobile_number_of_every_country_keeps_its_digits() {
        for plan in DATABASE.iter() {
            let Some(sample) = plan.descriptors().mobile().and_then(|mobile| mobile.example()) else {
                continue;
            };
            let text = format!("+{}{sample}", plan.country_code());
            assert_eq!(read(&text).written().replace([' ', '-'], ""), text);
            assert_eq!(read(&text).doubt(), None);
        }
    }
}
