//! Retention terms and the settings that go with them. A record without a term is kept.

use crate::{
    catalogue::{Catalogue, Term},
    entity::{PartName, Refusal},
    refusal::{REGISTER_UNKNOWN, SERVICE_UNKNOWN, refuse},
    time::DAY_MS,
    typed::with_known,
    validators::{self, allow_line, invalid_field},
};
use jiff::{Span, Timestamp, tz::TimeZone};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, sync::Arc};

/// The longest term, in days. Anything longer is a typing error or means "forever".
const DAYS_MAX: u32 = 100 * 366;
/// The longest term of a person's request, in days.
const REQUEST_DAYS_MAX: u16 = 60;

/// A kind of record that has its own retention term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RecordClass {
    /// A case that has ended. Its term runs from the end.
    Case,
    /// A case that was never accepted. Its term runs from its last change.
    Draft,
    /// A complaint that is decided. Its term runs from the decision.
    Complaint,
    /// A register entry. Its term runs from its last change.
    Entry,
}

impl RecordClass {
    pub const ALL: [Self; 4] = [Self::Case, Self::Draft, Self::Complaint, Self::Entry];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Case => "case",
            Self::Draft => "draft",
            Self::Complaint => "complaint",
            Self::Entry => "entry",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|class| name.trim().eq_ignore_ascii_case(class.name()))
    }
}

/// The length of a retention term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Period {
    Days(u32),
    Months(u32),
    Years(u32),
    Forever,
}

impl Period {
    /// Reads a term such as `5y`, `18 months` or `5 лет`. A number without a unit is refused, because either
    /// reading could be the wrong one.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let text = text.trim().trim_end_matches('.').to_lowercase();
        let (count, unit) =
            text.split_at(text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len()));
        let period = match (count.parse::<u32>().ok(), unit.trim_start()) {
            (None, "forever" | "постоянно" | "бессрочно") if count.is_empty() => {
                Some(Self::Forever)
            }
            (Some(count), "d" | "day" | "days" | "д" | "дн" | "день" | "дня" | "дней") => {
                Some(Self::Days(count))
            }
            (Some(count), "m" | "month" | "months" | "м" | "мес" | "месяц" | "месяца" | "месяцев") => {
                Some(Self::Months(count))
            }
            (Some(count), "y" | "year" | "years" | "г" | "л" | "год" | "года" | "лет") => {
                Some(Self::Years(count))
            }
            _ => None,
        };
        period.filter(|period| period.days().is_none_or(|days| days <= DAYS_MAX)).ok_or_else(|| {
            invalid_field(
                "term",
                "Введите целое число и единицу, не более 100 лет: 5 лет, 18 месяцев, 90 дней, или слово «постоянно»",
                "a whole number with a unit, up to 100 years: 5y, 18m, 90d; or forever",
            )
        })
    }

    /// Returns the approximate length in days, or `None` for [`Period::Forever`].
    fn days(self) -> Option<u32> {
        match self {
            Self::Days(count) => Some(count),
            Self::Months(count) => Some(count.saturating_mul(365) / 12),
            Self::Years(count) => Some(count.saturating_mul(365)),
            Self::Forever => None,
        }
    }

    /// Returns the moment from which a record may be erased if its term began at `since_ms`. A term starts on the
    /// next day (Civil Code, article 191), so one day is added to any term but an empty one.
    pub fn over_ms(self, since_ms: i64) -> Option<i64> {
        let span = match self {
            Self::Forever => return None,
            Self::Days(0) | Self::Months(0) | Self::Years(0) => return Some(since_ms),
            Self::Days(count) => Span::new().try_days(count),
            Self::Months(count) => Span::new().try_months(count),
            Self::Years(count) => Span::new().try_years(count),
        };
        let since = Timestamp::from_millisecond(since_ms).ok()?.to_zoned_datetime(TimeZone::UTC);
        Some(since.checked_add(span.ok()?).ok()?.timestamp().as_millisecond() + DAY_MS)
    }

    /// Returns true if the term is so short for this kind of record that it is probably a typing error.
    pub fn is_short(self, class: RecordClass) -> bool {
        self.days().is_some_and(|days| days < if class == RecordClass::Draft { 30 } else { 365 })
    }

    /// Returns the term in Russian or English words.
    pub fn text(self, russian: bool) -> String {
        let (count, forms, english) = match self {
            Self::Forever => return if russian { "постоянно" } else { "forever" }.to_owned(),
            Self::Days(count) => (count, ["день", "дня", "дней"], "day"),
            Self::Months(count) => (count, ["месяц", "месяца", "месяцев"], "month"),
            Self::Years(count) => (count, ["год", "года", "лет"], "year"),
        };
        if russian {
            okno_text::counted(count.into(), forms)
        } else {
            format!("{count} {english}{}", if count == 1 { "" } else { "s" })
        }
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Days(count) => write!(f, "{count}d"),
            Self::Months(count) => write!(f, "{count}m"),
            Self::Years(count) => write!(f, "{count}y"),
            Self::Forever => f.write_str("forever"),
        }
    }
}

/// The retention term of one kind of record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionRule {
    pub class: RecordClass,
    /// The code of a service or register. An empty scope covers every service without its own rule.
    pub scope: String,
    /// `None` removes the rule.
    pub period: Option<Period>,
}

impl RetentionRule {
    pub(crate) fn part_name(&self) -> PartName {
        format!("retention:{}:{}", self.class.name(), self.scope)
    }
}

/// The facts about the operator of personal data that the region enters.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Settings {
    /// The full name of the legal entity.
    pub operator_name: String,
    pub operator_address: String,
    pub operator_inn: String,
    /// The name and address of whoever processes the data for the operator. May be empty.
    pub processor: String,
    /// The terms of people's requests that differ from [`RequestKind::default_term`].
    pub request_days: BTreeMap<RequestKind, u16>,
}

impl Settings {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        expect_line("operator_name", "Наименование оператора", &self.operator_name)?;
        expect_line("operator_address", "Адрес оператора", &self.operator_address)?;
        allow_line("processor", "Обработчик", &self.processor, LINE_MAX)?;
        let inn = &self.operator_inn;
        if !inn.is_empty() && validators::inn_of_entity(inn).is_err() {
            let russian = "В ИНН организации 10 цифр, и последняя должна сойтись с остальными";
            return Err(invalid_field("operator_inn", russian, "ten digits with a valid check digit"));
        }
        if self.request_days.values().any(|days| !(1..=REQUEST_DAYS_MAX).contains(days)) {
            let russian = format!("Срок ответа — от 1 до {REQUEST_DAYS_MAX} дней");
            return Err(invalid_field("request_days", &russian, &format!("1 to {REQUEST_DAYS_MAX} days")));
        }
        Ok(())
    }

    /// Returns the term for answering a request of this kind.
    pub fn request_term(&self, kind: RequestKind) -> Term {
        let default = kind.default_term();
        Term { days: self.request_days.get(&kind).copied().unwrap_or(default.days), ..default }
    }
}

/// What decides the term of one record: its kind, its service or register, and when the term began.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Age<'a> {
    pub class: RecordClass,
    pub scope: &'a str,
    pub since_ms: i64,
}

/// The region's retention terms and settings.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Policy {
    /// The rules by scope, one map for each of [`RecordClass::ALL`]. Every rule has a period.
    rules: [BTreeMap<String, Arc<RetentionRule>>; 4],
    pub(crate) settings: Option<Arc<Settings>>,
    /// The cluster's generation when a term was last set.
    pub(crate) generation: Option<u64>,
}

impl Policy {
    /// Returns all rules, ordered by kind of record and scope.
    pub fn rules(&self) -> impl Iterator<Item = &RetentionRule> {
        self.rules.iter().flat_map(BTreeMap::values).map(Arc::as_ref)
    }

    pub(crate) fn rule(&self, class: RecordClass, scope: &str) -> Option<&Arc<RetentionRule>> {
        self.rules[class as usize].get(scope)
    }

    /// Returns the settings, which are empty until the region enters them.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.clone().unwrap_or_default()
    }

    /// Returns true if the terms erase nothing, because the cluster was restored or recovered after one was last set.
    /// It may have lost holds and longer terms.
    pub fn is_paused(&self, generation: u64) -> bool {
        self.generation != Some(generation) && self.rules().next().is_some()
    }

    /// Returns the term that applies to a service or register: its own, or else the general one.
    pub fn period(&self, class: RecordClass, scope: &str) -> Option<Period> {
        self.rule(class, scope).or_else(|| self.rule(class, ""))?.period
    }

    /// Returns the moment from which a record may be erased, or `None` if it is kept.
    pub fn over_ms(&self, age: Age<'_>) -> Option<i64> {
        self.period(age.class, age.scope)?.over_ms(age.since_ms)
    }

    /// Returns true if a record's term is over at `now_ms`.
    pub fn is_over(&self, age: Age<'_>, now_ms: i64) -> bool {
        self.over_ms(age).is_some_and(|over_ms| over_ms <= now_ms)
    }

    /// Returns the shortest term of this kind of record, or `None` if all such records are kept.
    pub fn shortest(&self, class: RecordClass) -> Option<Period> {
        let periods = self.rules[class as usize].values().filter_map(|rule| rule.period);
        periods.filter(|period| *period != Period::Forever).min_by_key(|period| period.days())
    }

    /// Stores a rule, or removes it if it has no period.
    pub fn put(&mut self, rule: &Arc<RetentionRule>) {
        let rules = &mut self.rules[rule.class as usize];
        match rule.period {
            Some(_) => rules.insert(rule.scope.clone(), Arc::clone(rule)),
            None => rules.remove(&rule.scope),
        };
    }

    /// Checks a rule's scope. A code that already has a rule stays valid after its service is gone.
    pub fn check(&self, rule: &RetentionRule, catalogue: &Catalogue) -> Result<(), Refusal> {
        let scope = rule.scope.as_str();
        match rule.class {
            _ if self.rule(rule.class, scope).is_some() => Ok(()),
            RecordClass::Case | RecordClass::Draft
                if !scope.is_empty() && catalogue.service(scope).is_none() =>
            {
                let known = catalogue.services().map(|service| service.code.as_str());
                Err(with_known(refuse(SERVICE_UNKNOWN), "service", scope, known))
            }
            RecordClass::Complaint if !scope.is_empty() => Err(invalid_field(
                "scope",
                "У всех жалоб один срок: оставьте код пустым",
                "empty for complaints",
            )),
            // Registers differ too much for a general term.
            RecordClass::Entry if catalogue.register(scope).is_none() => {
                let known = catalogue.registers().map(|register| register.code.as_str());
                Err(with_known(refuse(REGISTER_UNKNOWN), "register", scope, known))
            }
            RecordClass::Case | RecordClass::Draft | RecordClass::Complaint | RecordClass::Entry => Ok(()),
        }
    }
}

/// What a person asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RequestKind {
    Access,
    Correction,
    Erasure,
    Block,
    ConsentWithdrawal,
}

impl RequestKind {
    pub const ALL: [Self; 5] =
        [Self::Access, Self::Correction, Self::Erasure, Self::Block, Self::ConsentWithdrawal];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Access => "access",
            Self::Correction => "correction",
            Self::Erasure => "erasure",
            Self::Block => "block",
            Self::ConsentWithdrawal => "consent-withdrawal",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| name.trim().eq_ignore_ascii_case(kind.name()))
    }

    /// Returns the term that applies unless the region sets another. Where the law has several, it is the shortest.
    pub const fn default_term(self) -> Term {
        match self {
            Self::Access => Term::working(10),
            Self::Correction | Self::Erasure => Term::working(7),
            Self::Block => Term::working(3),
            Self::ConsentWithdrawal => Term::calendar(30),
        }
    }
}

/// The maximum length of a reason, a reference, a name or an address, in characters.
pub const LINE_MAX: usize = 300;

/// Checks that a text is one line that is neither blank nor too long. `label` is the field's Russian name.
pub fn expect_line(field: &str, label: &str, text: &str) -> Result<(), Refusal> {
    crate::validators::expect_text(field, label, text, LINE_MAX)?;
    crate::validators::allow_line(field, label, text, LINE_MAX)
}
