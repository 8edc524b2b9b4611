//! Dimensions, by which facts are grouped and filtered. A fact has one key in each dimension, such as an
//! office code or a month.

use crate::{
    FactKind,
    store::record::{Field, Names, Record},
};
use jiff::civil::Date;
use okno_domain::{
    catalogue::{Catalogue, Text},
    time::plus_days,
    typed::name_key,
};
use std::{collections::BTreeMap, sync::Arc};

/// The built-in dimensions, which every report has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Base {
    Office,
    Service,
    Officer,
    Authority,
    Window,
    Detail,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Weekday,
    Hour,
}

const BASES: [(Base, &str, &str, &str); 13] = [
    (Base::Office, "office", "Офис", "Office"),
    (Base::Service, "service", "Услуга", "Service"),
    (Base::Officer, "officer", "Сотрудник", "Officer"),
    (Base::Authority, "authority", "Ведомство", "Authority"),
    (Base::Window, "window", "Окно", "Window"),
    (Base::Detail, "detail", "Вид", "Kind"),
    (Base::Day, "day", "День", "Day"),
    (Base::Week, "week", "Неделя", "Week"),
    (Base::Month, "month", "Месяц", "Month"),
    (Base::Quarter, "quarter", "Квартал", "Quarter"),
    (Base::Year, "year", "Год", "Year"),
    (Base::Weekday, "weekday", "День недели", "Weekday"),
    (Base::Hour, "hour", "Час", "Hour"),
];

impl Base {
    /// Returns true if facts of this kind have a value in this dimension.
    pub fn applies_to(self, kind: FactKind) -> bool {
        use FactKind as K;
        let complaint = matches!(kind, K::Complaint | K::ComplaintEnded);
        match self {
            Self::Service | Self::Authority => !complaint,
            Self::Officer => !complaint && kind != K::Rating,
            Self::Hour => {
                !complaint && !matches!(kind, K::ProcedureMissed | K::Overdue | K::StorageOver | K::Rating)
            }
            Self::Window => matches!(kind, K::Visit | K::Consultation | K::Accepted | K::Issued),
            Self::Detail => {
                complaint
                    || matches!(kind, K::Consultation | K::Visit | K::Requested | K::Answered | K::Rating)
            }
            _ => true,
        }
    }

    /// Returns a day's key in this dimension, or `None` if the dimension is not derived from the date.
    fn of_day(self, day: Date) -> Option<String> {
        Some(match self {
            Self::Day => day.to_string(),
            Self::Week => plus_days(day, -i32::from(day.weekday().to_monday_zero_offset())).to_string(),
            Self::Month => format!("{:04}-{:02}", day.year(), day.month()),
            Self::Quarter => format!("{:04}-Q{}", day.year(), (day.month() + 2) / 3),
            Self::Year => format!("{:04}", day.year()),
            Self::Weekday => day.weekday().to_monday_one_offset().to_string(),
            _ => return None,
        })
    }
}

/// A [`Base`] dimension, or a region's own grouping of the keys of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dimension {
    pub code: String,
    pub title: Text,
    pub base: Base,
    /// The mappings from key to group name, applied in order. A key that is in no group maps to the empty
    /// key.
    pub(crate) steps: Vec<Arc<BTreeMap<String, String>>>,
}

impl Dimension {
    pub fn bases() -> impl Iterator<Item = Self> {
        BASES.into_iter().map(|(base, code, ru, en)| Self {
            code: code.to_owned(),
            title: Text { ru: ru.to_owned(), en: en.to_owned() },
            base,
            steps: Vec::new(),
        })
    }

    pub fn of(base: Base) -> Self {
        Self::bases().find(|one| one.base == base).expect("every base stands in the table")
    }

    /// Returns the base dimension, or `None` for a region's own grouping, whose keys are already labels.
    pub fn as_base(&self) -> Option<Base> {
        self.steps.is_empty().then_some(self.base)
    }
}

/// Selects the facts that have one of the given keys in a dimension.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Filter {
    pub dimension: Dimension,
    pub keys: Vec<String>,
}

/// Resolves an authority's code or name, as an officer typed it, to its catalogue code. Returns the input if
/// nothing matches.
pub fn resolve_authority<'a>(catalogue: &'a Catalogue, typed: &'a str) -> &'a str {
    let key = name_key(typed);
    let mut all = catalogue.authorities();
    let found =
        all.find(|one| [&one.code, &one.short.ru, &one.name.ru].iter().any(|name| name_key(name) == key));
    found.map_or(typed, |authority| &authority.code)
}

const UNSEEN: u32 = u32::MAX;

/// Evaluates a dimension during a scan. It maps each record to the number of its key, and caches the result
/// for each distinct value.
pub(crate) struct Axis<'a> {
    dimension: &'a Dimension,
    names: &'a Names,
    catalogue: &'a Catalogue,
    pub keys: Vec<String>,
    numbers: BTreeMap<String, u32>,
    /// The cached key numbers, indexed by a record's interned name or by its hour. An authority name typed in
    /// a request uses its index plus the number of names, because the same string resolves differently as a
    /// service code.
    cache: Vec<u32>,
    today: Option<u32>,
}

impl<'a> Axis<'a> {
    pub fn new(dimension: &'a Dimension, names: &'a Names, catalogue: &'a Catalogue) -> Self {
        let cache = vec![UNSEEN; names.list.len() * 2 + 256];
        Self { dimension, names, catalogue, keys: Vec::new(), numbers: BTreeMap::new(), cache, today: None }
    }

    /// Returns the number of a key, assigning the next free one if the key is new.
    pub fn number(&mut self, key: &str) -> u32 {
        *self.numbers.entry(key.to_owned()).or_insert_with(|| {
            self.keys.push(key.to_owned());
            u32::try_from(self.keys.len() - 1).unwrap_or(0)
        })
    }

    fn grouped(&mut self, key: &str) -> u32 {
        let steps = &self.dimension.steps;
        self.number(steps.iter().fold(key, |key, step| step.get(key).map_or("", String::as_str)))
    }

    /// Sets the day to which the following records belong.
    pub fn begin(&mut self, day: Date) {
        self.today = self.dimension.base.of_day(day).map(|key| self.grouped(&key));
    }

    #[inline]
    pub fn of(&mut self, record: Record<'_>) -> u32 {
        if let Some(today) = self.today {
            return today;
        }
        let (name, typed) = match self.dimension.base {
            Base::Office => (record.name(Field::Office), false),
            Base::Service => (record.name(Field::Service), false),
            Base::Officer => (record.name(Field::Officer), false),
            Base::Window => (record.name(Field::Window), false),
            Base::Detail => (record.name(Field::Detail), false),
            Base::Authority => match record.name(Field::Authority) {
                0 => (record.name(Field::Service), false),
                own => (own, true),
            },
            _ => (u32::from(record.hour()), false),
        };
        let slot = name as usize + if typed { self.names.list.len() } else { 0 };
        match self.cache.get(slot) {
            Some(number) if *number != UNSEEN => *number,
            _ => self.resolve_uncached(name, typed, slot),
        }
    }

    #[cold]
    fn resolve_uncached(&mut self, name: u32, typed: bool, slot: usize) -> u32 {
        let (text, catalogue) = (self.names.text(name), self.catalogue);
        let number = match self.dimension.base {
            Base::Hour => self.grouped(&format!("{name:02}")),
            Base::Authority if typed => self.grouped(resolve_authority(catalogue, text)),
            Base::Authority => self.grouped(catalogue.service(text).map_or("", |service| &service.authority)),
            _ => self.grouped(text),
        };
        if let Some(cache) = self.cache.get_mut(slot) {
            *cache = number;
        }
        number
    }
}

/// Evaluates a [`Filter`] against records during a scan.
pub(crate) struct Matcher<'a> {
    pub axis: Axis<'a>,
    /// The number of accepted keys. They are registered first, so a record passes if its key's number is
    /// below this.
    accepted_keys: usize,
}

impl<'a> Matcher<'a> {
    pub fn new(filter: &'a Filter, names: &'a Names, catalogue: &'a Catalogue) -> Self {
        let mut axis = Axis::new(&filter.dimension, names, catalogue);
        filter.keys.iter().for_each(|key| _ = axis.number(key));
        Self { accepted_keys: axis.keys.len(), axis }
    }

    #[inline]
    pub fn matches(&mut self, record: Record<'_>) -> bool {
        (self.axis.of(record) as usize) < self.accepted_keys
    }
}
