//! The keys of [`Table::CaseForWork`] and [`Table::CommentUnread`].

use super::{Row, Table, case_by_state, day, put_i64, put_text, row};
use crate::state::State;
use jiff::civil::Date;

/// A day as a key holds it. Comparing two needs no decoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyDay(pub [u8; 4]);

impl KeyDay {
    /// Encodes a day. `None` comes after every day.
    pub fn of(date: Option<Date>) -> Self {
        Self(date.map_or([u8::MAX; 4], day))
    }
}

/// What a [`Table::CaseForWork`] key holds after the opening time. Lists filter and count by it without loading cases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorkFacts<'a> {
    /// The deadline, while the term runs.
    pub deadline: KeyDay,
    /// The last day for passing the case on, while that is awaited.
    pub transfer: KeyDay,
    pub service: &'a [u8],
    pub officer: &'a [u8],
    /// The office that opened the case, in the row of another office that holds its paper. Otherwise it is empty.
    pub home: &'a [u8],
}

impl<'a> WorkFacts<'a> {
    /// Reads the facts from the part of a key that follows its state and office.
    pub fn parse(after_office: &'a [u8]) -> Option<Self> {
        let (deadline, rest) = after_office.get(8..)?.split_first_chunk()?;
        let (transfer, rest) = rest.split_first_chunk()?;
        let mut texts = rest.split(|byte| *byte == 0);
        Some(Self {
            deadline: KeyDay(*deadline),
            transfer: KeyDay(*transfer),
            service: texts.next()?,
            officer: texts.next()?,
            home: texts.next()?,
        })
    }
}

/// Builds a [`Table::CaseForWork`] row. Its key extends the case's [`Table::CaseByState`] key, so both tables have the
/// same prefixes and ranges.
pub fn case_for_work(state: State, office: &str, opened_ms: i64, facts: &WorkFacts<'_>) -> Row {
    let start = case_by_state(state, office, opened_ms).key;
    let WorkFacts { deadline, transfer, service, officer, home } = *facts;
    let pieces: [&[u8]; 9] = [&start, &deadline.0, &transfer.0, service, &[0], officer, &[0], home, &[0]];
    Row { table: Table::CaseForWork, key: pieces.concat() }
}

/// Builds a [`Table::CommentUnread`] row. Use [`super::case_by_officer_prefix`] for its prefix.
pub fn comment_unread(addressee: &str, at_ms: i64, comment: u8) -> Row {
    row(Table::CommentUnread, addressee.len() + 10, |key| {
        put_text(key, addressee);
        put_i64(key, !at_ms);
        key.push(comment);
    })
}

/// Extracts the comment's number from a [`Table::CommentUnread`] key without its entity suffix.
pub fn comment_number(key: &[u8]) -> Option<u32> {
    key.last().copied().map(u32::from)
}
