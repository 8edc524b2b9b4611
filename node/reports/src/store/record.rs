//! The binary encoding of a fact: a fixed 64-byte header followed by its subject. Strings are stored as their
//! numbers in [`Names`].

use crate::{Fact, FactKind};
use jiff::civil::Date;
use std::collections::HashMap;
use uuid::Uuid;

/// The maximum number of distinct strings in a store. Codes and ids need far fewer, but the authority names
/// that officers type are otherwise unbounded.
const NAMES_MAX: usize = 200_000;
/// The placeholder for all new strings once [`NAMES_MAX`] is reached.
const OTHERS: &str = "…";
const HEAD: usize = 64;
const GOOD: u8 = 1;
const LATE: u8 = 2;
const RETRACTS: u8 = 4;
/// The flag for a subject that is stored as a 16-byte UUID.
const UUID: u8 = 8;

/// A string interner that maps strings to numbers. Number 0 is the empty string.
#[derive(Debug, Clone)]
pub(crate) struct Names {
    pub list: Vec<String>,
    numbers: HashMap<String, u32, ahash::RandomState>,
}

impl Default for Names {
    fn default() -> Self {
        Self::of(vec![String::new(), OTHERS.to_owned()])
    }
}

impl Names {
    pub fn of(list: Vec<String>) -> Self {
        Self { numbers: list.iter().cloned().zip(0..).collect(), list }
    }

    /// Returns the number of a string, or `None` if it is not interned yet. If the table is full, an unknown
    /// string gets the placeholder's number.
    pub fn find(&self, text: &str) -> Option<u32> {
        self.numbers.get(text).copied().or((self.list.len() >= NAMES_MAX).then_some(1))
    }

    pub fn add(&mut self, text: &str) -> u32 {
        self.find(text).unwrap_or_else(|| {
            let number = u32::try_from(self.list.len()).unwrap_or(1);
            self.list.push(text.to_owned());
            self.numbers.insert(text.to_owned(), number);
            number
        })
    }

    pub fn text(&self, number: u32) -> &str {
        self.list.get(number as usize).map_or(OTHERS, String::as_str)
    }
}

/// The string fields of a record, in storage order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Field {
    Office,
    Service,
    Officer,
    Authority,
    Window,
    Detail,
    Outcome,
}

pub(crate) fn pack(fact: &Fact, mut number: impl FnMut(&str) -> u32, bytes: &mut Vec<u8>) {
    let text = fact.subject.as_bytes();
    let uuid = Uuid::try_parse(&fact.subject)
        .ok()
        .filter(|uuid| uuid.hyphenated().encode_lower(&mut [0; 36]) == fact.subject.as_str());
    let subject = uuid.as_ref().map_or(&text[..text.len().min(255)], |uuid| uuid.as_bytes());
    let flags = [(fact.good, GOOD), (fact.late, LATE), (fact.retracts, RETRACTS), (uuid.is_some(), UUID)];
    let flags = flags.iter().filter(|(set, _)| *set).fold(0, |all, (_, flag)| all | flag);
    bytes.extend([u8::try_from(subject.len()).unwrap_or(u8::MAX), flags, fact.hour, 0]);
    let Fact { office, service, officer, authority, window, detail, outcome, .. } = fact;
    for text in [office, service, officer, authority, window, detail, outcome] {
        bytes.extend(if text.is_empty() { 0 } else { number(text) }.to_le_bytes());
    }
    bytes.extend(fact.index.to_le_bytes());
    for number in [fact.at_ms, fact.value.unwrap_or(-1), fact.second.unwrap_or(-1)] {
        bytes.extend(number.to_le_bytes());
    }
    bytes.extend(subject);
}

/// A borrowed view of one encoded fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Record<'a> {
    head: &'a [u8; HEAD],
    pub subject: &'a [u8],
}

/// Iterates over the records in `bytes`, stopping at the first incomplete one.
pub(crate) fn records(mut bytes: &[u8]) -> impl Iterator<Item = Record<'_>> {
    std::iter::from_fn(move || {
        let (head, rest) = bytes.split_first_chunk::<HEAD>()?;
        let (subject, rest) = rest.split_at_checked(usize::from(head[0]))?;
        bytes = rest;
        Some(Record { head, subject })
    })
}

impl Record<'_> {
    #[inline]
    fn at<const N: usize>(&self, at: usize) -> [u8; N] {
        self.head[at..].first_chunk().copied().unwrap_or([0; N])
    }

    #[inline]
    pub fn name(&self, field: Field) -> u32 {
        u32::from_le_bytes(self.at(4 + 4 * field as usize))
    }

    pub fn hour(&self) -> u8 {
        self.head[2]
    }

    pub fn good(&self) -> bool {
        self.head[1] & GOOD != 0
    }

    pub fn late(&self) -> bool {
        self.head[1] & LATE != 0
    }

    pub fn retracts(&self) -> bool {
        self.head[1] & RETRACTS != 0
    }

    pub fn index(&self) -> u64 {
        u64::from_le_bytes(self.at(32))
    }

    pub fn at_ms(&self) -> i64 {
        i64::from_le_bytes(self.at(40))
    }

    #[inline]
    pub fn value(&self) -> Option<i64> {
        Some(i64::from_le_bytes(self.at(48))).filter(|value| *value >= 0)
    }

    #[inline]
    pub fn second(&self) -> Option<i64> {
        Some(i64::from_le_bytes(self.at(56))).filter(|value| *value >= 0)
    }

    pub fn fact(&self, kind: FactKind, day: Date, names: &Names) -> Fact {
        let text = |field| names.text(self.name(field)).to_owned();
        let uuid = Uuid::from_slice(self.subject).ok().filter(|_| self.head[1] & UUID != 0);
        Fact {
            day,
            index: self.index(),
            kind,
            at_ms: self.at_ms(),
            hour: self.hour(),
            office: text(Field::Office),
            service: text(Field::Service),
            officer: text(Field::Officer),
            authority: text(Field::Authority),
            window: text(Field::Window),
            detail: text(Field::Detail),
            outcome: text(Field::Outcome),
            subject: uuid
                .map_or_else(|| String::from_utf8_lossy(self.subject).into_owned(), |id| id.to_string()),
            value: self.value(),
            second: self.second(),
            good: self.good(),
            late: self.late(),
            retracts: self.retracts(),
        }
    }
}
