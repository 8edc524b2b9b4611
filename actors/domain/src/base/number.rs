//! The short case number, which is printed on receipts and quoted on the telephone (R-I11, R-I13).
//!
//! It has eleven digits: the series, a nine-digit counter within the series, and a check digit. The series is
//! the cluster's generation, which every restore and forced recovery increases, so a number issued after the
//! backup is never issued again. From generation 10 on, numbers have twelve digits.
//!
//! The directory allocates numbers to offices in blocks, and each office's queue assigns them to its cases
//! (`queue/numbers.rs`).

use crate::typed::{self, place_key};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// The count of case numbers in one series. A large region accepts ten million cases a year.
const SERIES: u64 = 1_000_000_000;
/// The count of case numbers allocated to an office at a time.
pub const BLOCK: u64 = 1_000;
/// The number of blocks in one series.
pub const BLOCKS_MAX: u64 = SERIES / BLOCK;
/// The maximum length of a text parsed as a case number, in bytes, including separators.
const TEXT_BYTES_MAX: usize = 40;

/// A case number, including its check digit. Numbers sort by series, then in the order in which blocks were
/// allocated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CaseNumber(u64);

/// The reason a text is not a valid case number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InvalidNumber {
    /// The text has characters other than digits and separators, or too few or too many digits.
    Form,
    /// The check digit does not match: a digit is wrong, or two adjacent digits are swapped.
    CheckDigit,
}

impl CaseNumber {
    /// Returns the case number at a position within a series, or `None` if either is out of range.
    pub fn of(series: u64, position: u64) -> Option<Self> {
        let body = series.checked_mul(SERIES)?.checked_add(position)?;
        if series == 0 || position >= SERIES {
            return None;
        }
        body.checked_mul(10)?.checked_add(u64::from(check_digit(body))).map(Self)
    }
}

impl CaseNumber {
    /// Encodes the number for use in keys, preserving numeric order.
    pub fn to_bytes(self) -> [u8; 8] {
        self.0.to_be_bytes()
    }
}

impl fmt::Display for CaseNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Parses a number as people type it, ignoring spaces, hyphens and a number sign.
impl FromStr for CaseNumber {
    type Err = InvalidNumber;

    fn from_str(text: &str) -> Result<Self, InvalidNumber> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(InvalidNumber::Form);
        }
        let digits = typed::digits(&text.replace(['№', '#'], ""));
        if digits.len() < 11 || digits.starts_with('0') || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(InvalidNumber::Form);
        }
        let number: u64 = digits.parse().map_err(|_| InvalidNumber::Form)?;
        if u64::from(check_digit(number / 10)) == number % 10 {
            Ok(Self(number))
        } else {
            Err(InvalidNumber::CheckDigit)
        }
    }
}

/// Computes the check digit with Damm's algorithm, which detects every single wrong digit and every swap of
/// adjacent digits. The table is the quasigroup of order 10 from H. M. Damm, "Total anti-symmetrische
/// Quasigruppen", 2004.
fn check_digit(number: u64) -> u8 {
    const TABLE: [[u8; 10]; 10] = [
        [0, 3, 1, 7, 5, 9, 8, 6, 4, 2],
        [7, 0, 9, 2, 1, 5, 4, 8, 6, 3],
        [4, 2, 0, 6, 8, 7, 1, 3, 5, 9],
        [1, 7, 5, 0, 9, 8, 3, 4, 2, 6],
        [6, 1, 2, 3, 0, 4, 5, 9, 7, 8],
        [3, 6, 7, 4, 2, 0, 9, 5, 8, 1],
        [5, 8, 6, 9, 7, 2, 0, 1, 3, 4],
        [8, 9, 4, 5, 3, 6, 2, 0, 1, 7],
        [9, 4, 3, 8, 6, 1, 7, 2, 0, 5],
        [2, 5, 8, 1, 4, 3, 6, 7, 9, 0],
    ];
    let digits = number.to_string();
    digits.bytes().fold(0, |state, digit| TABLE[usize::from(state)][usize::from(digit - b'0')])
}

/// Returns the words of an old number, regardless of case and alphabet. This function is frozen, because ids and
/// index rows derive from it.
pub fn number_words(text: &str) -> Vec<String> {
    text.split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .map(place_key)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Checks the example used in published descriptions of the algorithm.
    #[test]
    fn the_check_digit_of_572_is_4() {
        assert_eq!(check_digit(572), 4);
    }

    #[test]
    fn series_and_places_have_their_bounds() {
        assert_eq!(CaseNumber::of(1, 0).map(|number| number.to_string().len()), Some(11));
        assert_eq!(CaseNumber::of(12, 7).map(|number| number.to_string().len()), Some(12));
        for (series, position) in [(0, 1), (1, SERIES), (u64::MAX, 1)] {
            assert_eq!(CaseNumber::of(series, position), None);
        }
        for text in ["", "12345", "№", "1000000000a", "٠١٢٣٤٥٦٧٨٩٠", &"1".repeat(41), &"9".repeat(30)]
        {
            assert_eq!(text.parse::<CaseNumber>(), Err(InvalidNumber::Form), "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_typo_in_a_number_is_detected(series in 1_u64..40, place in 0..SERIES, at in 0_usize..11, digit in 0_u8..10) {
            let number = CaseNumber::of(series, place).expect("within bounds");
            let text = number.to_string();
            prop_assert_eq!(text.parse(), Ok(number));
            let typed = format!("№ {}-{} {}", &text[..2], &text[2..6], &text[6..]);
            prop_assert_eq!(typed.parse(), Ok(number));
            let mut wrong = text.clone().into_bytes();
            wrong[at] = b'0' + digit;
            let mut swapped = text.clone().into_bytes();
            swapped.swap(at, (at + 1) % text.len());
            for slip in [wrong, swapped] {
                let slip = String::from_utf8(slip).expect("digits");
                // The last and the first digit are not adjacent.
                if slip != text && at + 1 < text.len() {
                    prop_assert!(slip.parse::<CaseNumber>().is_err(), "{} for {}", slip, text);
                }
            }
        }
    }
}
