//! Checks that the dates in a person's documents are possible. The pages and the cluster report the same
//! faults.

use super::BirthDate;
use jiff::{ToSpan, civil::Date};

/// The maximum plausible age of a person or of their documents, in years.
const LIFE_YEARS: i32 = 130;
/// The age from which citizens have a passport.
pub const PASSPORT_YEARS: i32 = 14;

/// The ages at which a Russian passport expires. It remains usable for another 90 days.
const PASSPORT_EXPIRY_AGES: [i32; 2] = [20, 45];

/// The reason why a date is impossible, or a document has expired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DateFault {
    Future,
    TooOld,
    BeforeBirth,
    BeforePassportAge,
    TooYoungForPassport,
    EndsBeforeIssue,
    Ended,
    YearEnded,
    PassportEnded,
}

impl DateFault {
    const ALL: [Self; 9] = [
        Self::Future,
        Self::TooOld,
        Self::BeforeBirth,
        Self::BeforePassportAge,
        Self::TooYoungForPassport,
        Self::EndsBeforeIssue,
        Self::Ended,
        Self::YearEnded,
        Self::PassportEnded,
    ];

    /// Checks a date that must lie in the past, within a lifetime.
    pub fn of_past(day: Date, today: Date) -> Option<Self> {
        if day > today {
            return Some(Self::Future);
        }
        (day < today.saturating_sub(LIFE_YEARS.years())).then_some(Self::TooOld)
    }

    /// Checks an identity document's kind and date of issue against its holder's date of birth.
    pub fn of_issue(kind: &str, issued: Option<Date>, born: Option<BirthDate>, today: Date) -> Option<Self> {
        let born = born.map(BirthDate::earliest).filter(|born| *born <= today);
        let (earliest, fault) = match kind {
            "passport" => {
                (born.map(|born| born.saturating_add(PASSPORT_YEARS.years())), Self::BeforePassportAge)
            }
            _ => (born, Self::BeforeBirth),
        };
        let Some(issued) = issued else {
            return earliest.filter(|earliest| *earliest > today).map(|_| Self::TooYoungForPassport);
        };
        Self::of_past(issued, today).or(earliest.filter(|earliest| issued < *earliest).map(|_| fault))
    }

    /// Checks that a passport has not expired. This never causes a refusal, because its holder comes to renew it.
    pub fn of_expiry(kind: &str, issued: Option<Date>, born: Option<BirthDate>, today: Date) -> Option<Self> {
        (kind == "passport" && passport_expired(born?, issued?, today)).then_some(Self::PassportEnded)
    }

    /// Checks the last day of a power of attorney.
    pub fn of_validity(issued: Option<Date>, until: Date, today: Date) -> Option<Self> {
        if issued.is_some_and(|issued| until < issued) {
            return Some(Self::EndsBeforeIssue);
        }
        (until < today).then_some(Self::Ended)
    }

    /// Returns what the API's refusal says was expected.
    pub const fn expected(self) -> &'static str {
        match self {
            Self::Future => "not in the future",
            Self::TooOld => "within the last 130 years",
            Self::BeforeBirth => "not before the holder was born",
            Self::BeforePassportAge => "not before the holder was 14 years old",
            Self::TooYoungForPassport => "a birth certificate: the holder is under 14",
            Self::EndsBeforeIssue => "not before issued_on",
            Self::Ended => "not over: this power of attorney has ended",
            Self::YearEnded => "not over: a power of attorney without a term lasts a year",
            Self::PassportEnded => "not over: a passport is renewed at 20 and at 45",
        }
    }

    /// Recognises the fault in a detail of the API's refusal.
    pub fn from_expected(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|fault| fault.expected() == text)
    }

    /// Returns the message for a clerk, in Russian and in English.
    pub const fn message(self) -> (&'static str, &'static str) {
        match self {
            Self::Future => ("Эта дата ещё не наступила", "This date is in the future"),
            Self::TooOld => {
                ("Проверьте год: прошло больше 130 лет", "Check the year: it is over 130 years ago")
            }
            Self::BeforeBirth => (
                "Дата выдачи раньше даты рождения: проверьте обе",
                "The date of issue is before the date of birth: check both",
            ),
            Self::BeforePassportAge => (
                "Дата выдачи раньше даты рождения или 14-летия: проверьте обе даты",
                "The date of issue is before the date of birth or the 14th birthday: check both dates",
            ),
            Self::TooYoungForPassport => (
                "Паспорт выдают с 14 лет: проверьте дату рождения или выберите свидетельство о рождении",
                "A passport is issued from 14: check the date of birth, or choose the birth certificate",
            ),
            Self::EndsBeforeIssue => {
                ("Срок кончается раньше даты выдачи", "The validity ends before the date of issue")
            }
            Self::Ended => ("Срок доверенности вышел", "The power of attorney has ended"),
            Self::YearEnded => (
                "Доверенность без срока действует год, он истёк",
                "A power of attorney without a term lasts a year, which has ended",
            ),
            Self::PassportEnded => (
                "Срок паспорта вышел: его меняют в 20 и в 45 лет.",
                "The passport is over: it is renewed at 20 and at 45.",
            ),
        }
    }
}

/// Returns true if the passport has expired whenever in the possible days its holder was born.
fn passport_expired(born: BirthDate, issued: Date, today: Date) -> bool {
    PASSPORT_EXPIRY_AGES.into_iter().any(|age| {
        let [first, last] = [born.earliest(), born.latest()].map(|day| day.saturating_add(age.years()));
        issued < first && last.saturating_add(90.days()) < today
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_document_is_not_older_than_its_holder() {
        for (kind, issued, born, fault) in [
            ("passport", Some(date(1975, 1, 1)), "01.02.1982", Some(DateFault::BeforePassportAge)),
            ("foreign_passport", Some(date(1975, 1, 1)), "01.02.1982", Some(DateFault::BeforeBirth)),
            ("foreign_passport", Some(date(1982, 1, 1)), "1982", None),
            ("foreign_passport", Some(date(1981, 12, 31)), "1982", Some(DateFault::BeforeBirth)),
            ("passport", Some(date(2027, 1, 1)), "1982", Some(DateFault::Future)),
            ("passport", None, "2012", None),
            ("passport", None, "2013", Some(DateFault::TooYoungForPassport)),
        ] {
            let found = DateFault::of_issue(kind, issued, BirthDate::parse(born), date(2026, 6, 1));
            assert_eq!(found, fault, "{kind} {issued:?} {born}");
            assert_eq!(found.and_then(|fault| DateFault::from_expected(fault.expected())), fault);
        }
    }

    #[test]
    fn a_passport_ends_at_20_and_at_45() {
        let born = date(1990, 2, 1).into();
        let today = date(2026, 12, 22);
        assert!(passport_expired(born, date(2004, 3, 1), today), "given at 14");
        assert!(!passport_expired(born, date(2010, 2, 1), today), "given at 20");
        assert!(
            !passport_expired(date(2006, 11, 1).into(), date(2020, 12, 1), today),
            "90 days are not over"
        );
    }
}
