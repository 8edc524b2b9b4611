//! Obviously fictional people with valid check digits, for the benchmark and for experiments.

use okno_proto::v1::{Applicant, Contact, IdentityDocument, Person, PersonName, applicant::Kind};
use std::sync::{
    LazyLock,
    atomic::{AtomicUsize, Ordering},
};

/// The length of a note that makes an `AddDocument` call about 1 KB on the wire.
const NOTE_BYTES: usize = 860;

/// Returns the next `bytes` of the clerks' manual, on one line. Real text compresses like the notes of real cases, and
/// the manual is longer than a block of the database.
pub fn prose(bytes: usize) -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let pages = [
            include_str!("../../../docs/clerk/documents.md"),
            include_str!("../../../docs/clerk/reception.md"),
            include_str!("../../../docs/clerk/requests.md"),
        ];
        pages.iter().flat_map(|page| page.split_whitespace()).collect::<Vec<_>>().join(" ")
    });
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    let from = NEXT.fetch_add(bytes, Ordering::Relaxed) % (TEXT.len() - bytes);
    &TEXT[TEXT.floor_char_boundary(from)..TEXT.floor_char_boundary(from + bytes)]
}

/// Returns a note for a document of the benchmark.
pub fn note() -> String {
    prose(NOTE_BYTES).to_owned()
}

/// Returns the `n`-th fictional citizen. Document numbers repeat after 900,000.
pub fn person(n: u32) -> Person {
    let n = n % 900_000;
    Person {
        name: Some(PersonName {
            last_name: "Примеров".to_owned(),
            first_name: "Образец".to_owned(),
            middle_name: "Тестович".to_owned(),
        }),
        birth_date: "1990-01-01".to_owned(),
        snils: snils(n),
        inn: String::new(),
        identity: Some(IdentityDocument {
            kind: "passport".to_owned(),
            series: "0000".to_owned(),
            number: format!("{n:06}"),
            issued_on: "2014-01-20".to_owned(),
            issued_by: "Учебное отделение".to_owned(),
            ..Default::default()
        }),
        contact: Some(Contact {
            phone: String::new(),
            email: String::new(),
            address: String::new(),
            ..Default::default()
        }),
        ..Person::default()
    }
}

/// Returns the `n`-th fictional citizen as an [`Applicant`].
pub fn applicant(n: u32) -> Applicant {
    Applicant { kind: Some(Kind::Person(person(n))), ..Default::default() }
}

/// Returns the `n`-th sample СНИЛС with its check digits. It is above 001-001-998, where check digits start
/// to apply.
fn snils(n: u32) -> String {
    let digits = format!("{:09}", 100_000_000 + n);
    let sum: u32 =
        digits.bytes().zip((1..=9).rev()).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
    let check = sum % 101 % 100;
    format!("{}-{}-{} {check:02}", &digits[..3], &digits[3..6], &digits[6..])
}

#[cfg(test)]
mod tests {
    #[test]
    fn check_digits_follow_the_rule() {
        // The weighted sum is 1·9 = 9 for the first number. A last digit of 5 adds 5·1.
        assert_eq!(super::snils(0), "100-000-000 09");
        assert_eq!(super::snils(5), "100-000-005 14");
    }
}
