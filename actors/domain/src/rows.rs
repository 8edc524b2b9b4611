//! The index tables that queries read, and the order of their keys. Nobody formats a key elsewhere.
//!
//! Rows are key-only: the stored key also holds the entity, and the entity's root has the rest. Text in a key
//! ends with a zero byte, numbers are big-endian with the sign bit flipped, so that byte order is the order of
//! the values; within a prefix the newest comes last, unless its table says otherwise. A document added to a case changes no row.

use crate::{case::State, entity::Row, number::CaseNumber, people::NameKey};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

/// A table or index. The numbers are part of stored keys: never reuse one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "u16", try_from = "u16")]
#[repr(u16)]
pub enum Table {
    /// Applicant's key (16 bytes) ‖ opened. R-C6: the history of an applicant's requests.
    CaseByApplicant = 1,
    /// Office ‖ opened.
    CaseByOffice = 2,
    /// State ‖ office ‖ opened.
    CaseByState = 3,
    /// Deadline ‖ office, while the deadline runs (R-C2).
    CaseByDeadline = 4,
    /// Number, from acceptance on.
    CaseByNumber = 5,
    /// Office ‖ last, first and middle name ‖ opened, the newest first ‖ applicant. Folded by [`crate::typed::name_key`].
    CaseByName = 6,
    /// Office ‖ telephone ‖ opened, the newest first ‖ applicant. Folded by [`crate::typed::phone_key`].
    CaseByPhone = 7,
    /// Who works on it ‖ opened, until it is closed.
    CaseByOfficer = 8,
    /// Number of a body. The one table whose rows have a value: a body as it was sent or received, with its SHA-256
    /// (R-I2). See [`crate::entity::Kept`].
    Body = 32,
    /// When it was buried ‖ sequence: the dead letters of a channel.
    ChannelDead = 33,
    /// When it came ‖ number: letters of a channel that wait for a person.
    ChannelParked = 34,
    /// When it was stored last: the files that the cluster keeps.
    FileKept = 40,
    /// For whom it was stored last ‖ when ‖ size: what an office has brought on a day.
    FileBrought = 41,
    /// No key: the files that the cluster keeps in the order of their ids, as backups go through them.
    FileNamed = 44,
    /// Office ‖ its count of registers, the newest first.
    TransferByOffice = 50,
    /// The same, while a register is open or something of it is out.
    TransferUnfinished = 51,
    /// Register ‖ number, the newest first.
    EntryByNumber = 60,
    /// Register ‖ word ‖ number, the newest first. Folded by [`crate::register::words::of`].
    EntryByWord = 61,
    /// Office ‖ day of registration ‖ recorded.
    ComplaintByDay = 62,
    /// The same, until it is ended.
    ComplaintOpen = 63,
    /// Id of a guide that has a text.
    Guide = 64,
    /// Office ‖ day ‖ the five marks ‖ standing ‖ service; see [`crate::mark::Listed`].
    MarkByDay = 80,
    /// ESIA's id of the person that an account is linked to.
    AccountByEsia = 96,
}

impl Table {
    pub const ALL: &'static [Self] = &[
        Self::CaseByApplicant,
        Self::CaseByOffice,
        Self::CaseByState,
        Self::CaseByDeadline,
        Self::CaseByNumber,
        Self::CaseByName,
        Self::CaseByPhone,
        Self::CaseByOfficer,
        Self::Body,
        Self::ChannelDead,
        Self::ChannelParked,
        Self::FileKept,
        Self::FileBrought,
        Self::FileNamed,
        Self::TransferByOffice,
        Self::TransferUnfinished,
        Self::EntryByNumber,
        Self::EntryByWord,
        Self::ComplaintByDay,
        Self::ComplaintOpen,
        Self::Guide,
        Self::MarkByDay,
        Self::AccountByEsia,
    ];

    pub const fn number(self) -> u16 {
        self as u16
    }

    pub fn from_number(number: u16) -> Option<Self> {
        Self::ALL.iter().copied().find(|table| table.number() == number)
    }
}

impl From<Table> for u16 {
    fn from(table: Table) -> Self {
        table.number()
    }
}

impl TryFrom<u16> for Table {
    type Error = String;
    fn try_from(number: u16) -> Result<Self, String> {
        Self::from_number(number).ok_or_else(|| format!("no table has the number {number}"))
    }
}

/// Bytes of an applicant's key; see [`crate::people::applicant_key`].
pub type ApplicantKey = [u8; 16];

pub fn case_by_applicant(applicant: &ApplicantKey, opened_ms: i64) -> Row {
    row(Table::CaseByApplicant, 24, |key| {
        key.extend_from_slice(applicant);
        put_i64(key, opened_ms);
    })
}

pub fn case_by_applicant_prefix(applicant: &ApplicantKey) -> Vec<u8> {
    applicant.to_vec()
}

pub fn case_by_office(office: &str, opened_ms: i64) -> Row {
    row(Table::CaseByOffice, office.len() + 9, |key| {
        put_text(key, office);
        put_i64(key, opened_ms);
    })
}

pub fn case_by_office_prefix(office: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(office.len() + 1);
    put_text(&mut key, office);
    key
}

pub fn case_by_state(state: State, office: &str, opened_ms: i64) -> Row {
    row(Table::CaseByState, office.len() + 10, |key| {
        key.push(state.number());
        put_text(key, office);
        put_i64(key, opened_ms);
    })
}

/// Without an office: the cases of every office, office by office.
pub fn case_by_state_prefix(state: State, office: Option<&str>) -> Vec<u8> {
    let mut key = vec![state.number()];
    if let Some(office) = office {
        put_text(&mut key, office);
    }
    key
}

pub fn case_by_deadline(deadline: Date, office: &str) -> Row {
    row(Table::CaseByDeadline, office.len() + 5, |key| {
        key.extend_from_slice(&day(deadline));
        put_text(key, office);
    })
}

/// The first key of a day and the first key after it bound a range over deadlines.
pub fn case_by_deadline_from(date: Date) -> Vec<u8> {
    day(date).to_vec()
}

/// The office in a key of [`Table::CaseByDeadline`] (without the entity). `None`: not such a key.
pub fn case_by_deadline_office(key: &[u8]) -> Option<&str> {
    let (text, last) = key.get(4..)?.split_at_checked(key.len().checked_sub(5)?)?;
    if last != [0] { None } else { std::str::from_utf8(text).ok() }
}

pub fn case_by_number(number: CaseNumber) -> Row {
    row(Table::CaseByNumber, 8, |key| key.extend_from_slice(&number.to_bytes()))
}

/// `applicant`: whose name it is, by place in the case. With it no two parts of a case have one row, which would go with the
/// first of them.
pub fn case_by_name(office: &str, name: &NameKey, opened_ms: i64, applicant: u8) -> Row {
    let len = office.len() + name.iter().map(String::len).sum::<usize>() + 13;
    row(Table::CaseByName, len, |key| {
        put_text(key, office);
        put_text(key, &name.join(BETWEEN_NAMES));
        put_i64(key, !opened_ms);
        key.push(applicant);
    })
}

/// Before the first and the middle name in a key: below every letter, so that short names come before those that begin with
/// them.
const BETWEEN_NAMES: &str = "\u{1}";

/// The keys of names whose first part begins so.
pub fn case_by_name_prefix(office: &str, beginning: &str) -> Vec<u8> {
    let mut key = case_by_office_prefix(office);
    key.extend_from_slice(beginning.as_bytes());
    key
}

/// The parts of the name in a key of [`Table::CaseByName`] (without the entity). `None`: not such a key.
pub fn case_by_name_parts(key: &[u8]) -> Option<[&str; 3]> {
    let name = key.splitn(3, |byte| *byte == 0).nth(1)?;
    let parts: Vec<_> = std::str::from_utf8(name).ok()?.split(BETWEEN_NAMES).collect();
    parts.try_into().ok()
}

/// `applicant` as in [`case_by_name`].
pub fn case_by_phone(office: &str, phone: &str, opened_ms: i64, applicant: u8) -> Row {
    row(Table::CaseByPhone, office.len() + phone.len() + 11, |key| {
        put_text(key, office);
        put_text(key, phone);
        put_i64(key, !opened_ms);
        key.push(applicant);
    })
}

pub fn case_by_phone_prefix(office: &str, phone: &str) -> Vec<u8> {
    let mut key = case_by_office_prefix(office);
    put_text(&mut key, phone);
    key
}

pub fn case_by_officer(officer: &str, opened_ms: i64) -> Row {
    row(Table::CaseByOfficer, officer.len() + 9, |key| {
        put_text(key, officer);
        put_i64(key, opened_ms);
    })
}

pub fn case_by_officer_prefix(officer: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(officer.len() + 1);
    put_text(&mut key, officer);
    key
}

pub fn entry_by_number(register: &str, number: u64) -> Row {
    row(Table::EntryByNumber, register.len() + 9, |key| {
        put_text(key, register);
        key.extend_from_slice(&(!number).to_be_bytes());
    })
}

pub fn entry_by_word(register: &str, word: &str, number: u64) -> Row {
    row(Table::EntryByWord, register.len() + word.len() + 10, |key| {
        put_text(key, register);
        put_text(key, word);
        key.extend_from_slice(&(!number).to_be_bytes());
    })
}

/// The keys of a register's words that begin so; with none, all its keys in either table.
pub fn entry_prefix(register: &str, beginning: &str) -> Vec<u8> {
    [register.as_bytes(), &[0], beginning.as_bytes()].concat()
}

pub fn complaint_by_day(office: &str, on: Date, at_ms: i64) -> Row {
    let mut key = complaint_prefix(office, on);
    put_i64(&mut key, at_ms);
    Row { table: Table::ComplaintByDay, key }
}

pub fn complaint_open(office: &str, on: Date, at_ms: i64) -> Row {
    Row { table: Table::ComplaintOpen, ..complaint_by_day(office, on, at_ms) }
}

/// The keys of an office's complaints of one day, in either table.
pub fn complaint_prefix(office: &str, on: Date) -> Vec<u8> {
    [office.as_bytes(), &[0], &day(on)].concat()
}

pub fn guide(id: &str) -> Row {
    row(Table::Guide, id.len() + 1, |key| put_text(key, id))
}

pub fn account_by_esia(oid: u64) -> Row {
    row(Table::AccountByEsia, 8, |key| key.extend_from_slice(&oid.to_be_bytes()))
}

/// The key of a body among those of its holder.
pub fn body(number: u64) -> Row {
    row(Table::Body, 8, |key| key.extend_from_slice(&number.to_be_bytes()))
}

pub fn channel_dead(at_ms: i64, sequence: u64) -> Row {
    row(Table::ChannelDead, 16, |key| {
        put_i64(key, at_ms);
        key.extend_from_slice(&sequence.to_be_bytes());
    })
}

pub fn channel_parked(at_ms: i64, number: u64) -> Row {
    row(Table::ChannelParked, 16, |key| {
        put_i64(key, at_ms);
        key.extend_from_slice(&number.to_be_bytes());
    })
}

/// The sequence or number in a key of [`Table::ChannelDead`] or [`Table::ChannelParked`] (without the entity).
pub fn channel_entry(key: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(key.get(8..)?.try_into().ok()?))
}

pub fn file_brought(reader: &str, stored_ms: i64, size: u64) -> Row {
    row(Table::FileBrought, reader.len() + 17, |key| {
        put_text(key, reader);
        put_i64(key, stored_ms);
        key.extend_from_slice(&size.to_be_bytes());
    })
}

pub fn file_brought_size(key: &[u8]) -> Option<u64> {
    key.last_chunk().copied().map(u64::from_be_bytes)
}

pub fn file_kept(stored_ms: i64) -> Row {
    row(Table::FileKept, 8, |key| put_i64(key, stored_ms))
}

pub fn file_named() -> Row {
    row(Table::FileNamed, 0, |_| {})
}

/// A row of [`Table::TransferByOffice`] or [`Table::TransferUnfinished`]. Their prefix is [`case_by_office_prefix`].
pub fn transfer(table: Table, office: &str, n: u32) -> Row {
    row(table, office.len() + 5, |key| {
        put_text(key, office);
        key.extend_from_slice(&(!n).to_be_bytes());
    })
}

/// Year, month and day as four bytes that order like the date.
fn day(date: Date) -> [u8; 4] {
    let year = (date.year() as u16 ^ 0x8000).to_be_bytes();
    [year[0], year[1], date.month() as u8, date.day() as u8]
}

fn row(table: Table, len: usize, fill: impl FnOnce(&mut Vec<u8>)) -> Row {
    let mut key = Vec::with_capacity(len);
    fill(&mut key);
    Row { table, key }
}

fn put_text(key: &mut Vec<u8>, text: &str) {
    debug_assert!(!text.as_bytes().contains(&0), "a zero byte ends text in a key");
    key.extend_from_slice(text.as_bytes());
    key.push(0);
}

fn put_i64(key: &mut Vec<u8>, value: i64) {
    key.extend_from_slice(&((value as u64) ^ (1 << 63)).to_be_bytes());
}
