//! Reads official identifiers. Each function returns the usual written form, or `None` if the identifier fails
//! its check.

use super::{digits, latin_look_alike, separated};
use crate::validators::{self, Check};

fn checked(text: String, check: fn(&str) -> Check) -> Option<String> {
    check(&text).ok().map(|()| text)
}

/// Writes a СНИЛС as `112-233-445 95`.
pub fn snils(text: &str) -> Option<String> {
    let all = checked(digits(text), validators::snils)?;
    Some(format!("{}-{}-{} {}", &all[..3], &all[3..6], &all[6..9], &all[9..]))
}

pub fn inn_of_person(text: &str) -> Option<String> {
    checked(digits(text), validators::inn_of_person)
}

pub fn inn_of_entity(text: &str) -> Option<String> {
    checked(digits(text), validators::inn_of_entity)
}

pub fn ogrn(text: &str) -> Option<String> {
    checked(digits(text), validators::ogrn)
}

pub fn ogrnip(text: &str) -> Option<String> {
    checked(digits(text), validators::ogrnip)
}

/// Reads a КПП, whose two letters may be typed in lower case or as Russian look-alikes.
pub fn kpp(text: &str) -> Option<String> {
    let upper = separated(text).to_uppercase().replace([' ', '-'], "");
    checked(upper.chars().map(|letter| latin_look_alike(letter).unwrap_or(letter)).collect(), validators::kpp)
}

pub fn postcode(text: &str) -> Option<String> {
    Some(digits(text)).filter(|all| all.len() == 6 && all.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_known_by_their_check_digits() {
        for text in
            ["11223344595", " 112–233–445\u{a0}95\r\n", "СНИЛС: 112-233-445 95", "\u{202d}１１２-233-445 95"]
        {
            assert_eq!(snils(text).as_deref(), Some("112-233-445 95"), "{text:?}");
        }
        for text in ["112-233-445 96", "1122334459", "", "0", "00000000000", "112-233-445 9а"] {
            assert_eq!(snils(text), None, "{text:?}");
        }
        assert_eq!(inn_of_person("5001 0073 2259").as_deref(), Some("500100732259"));
        assert_eq!(inn_of_entity("7707083893").as_deref(), Some("7707083893"));
        assert_eq!(ogrn("1027700132195").as_deref(), Some("1027700132195"));
        assert_eq!(kpp("КПП 9900ав001").as_deref(), Some("9900AB001"));
        let wrong = [
            inn_of_person("500100732258"),
            inn_of_entity("7707083894"),
            ogrn("1027700132196"),
            kpp("77360100"),
        ];
        assert_eq!(wrong, [None, None, None, None]);
    }
}
