//! The index tables that queries read, and the layout of their keys. Keys are built only in this module.
//!
//! Index rows have no value: the stored key also identifies the entity, whose root holds the rest. Text in a
//! key ends with a zero byte, and numbers are big-endian with the sign bit flipped, so byte order matches
//! value order. Within a prefix the newest row comes last, unless the table says otherwise. Adding a document
//! to a case changes no row.

mod search;
mod work;

pub use search::{
    ALL_OFFICES, case_at_authority, case_by_fragments, fragment_prefixes, opened_in, whole_names_prefix,
};
pub use work::{KeyDay, WorkFacts, case_for_work, comment_number, comment_unread};

use crate::{number::CaseNumber, people::NameKey, state::State};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

/// A table or index. In the key layouts, `‖` means concatenation. The numbers are part of stored keys and
/// must never be reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "u16", try_from = "u16")]
#[repr(u16)]
pub enum Table {
    /// Cases by applicant, for the history of an applicant's requests (R-C6). Key: applicant key (16 bytes) ‖
    /// opening time.
    CaseByApplicant = 1,
    /// Cases by office. Key: office ‖ opening time.
    CaseByOffice = 2,
    /// Cases by state. Key: state ‖ office ‖ opening time.
    CaseByState = 3,
    /// Cases whose term is running (R-C2). Key: deadline ‖ office.
    CaseByDeadline = 4,
    /// Accepted cases. Key: case number.
    CaseByNumber = 5,
    /// Cases by applicant name. Key: office ‖ last, first and middle name ‖ opening time (newest first) ‖
    /// applicant. Names are normalised by [`crate::typed::name_key`].
    CaseByName = 6,
    /// Cases by telephone number. Key: office ‖ telephone ‖ opening time (newest first) ‖ applicant. Numbers
    /// are normalised by [`crate::typed::phone_key`].
    CaseByPhone = 7,
    /// Unfinished cases by assigned officer. Key: officer ‖ opening time.
    CaseByOfficer = 8,
    /// Unanswered internal requests (R-C11). Key: office ‖ due day ‖ request number.
    InternalRequest = 9,
    /// Cases by pieces of their applicants' names. Key: see [`case_by_fragments`].
    CaseByFragment = 10,
    /// Cases whose sets are with an authority. Key: service ‖ the authority's last day ‖ opening time.
    CaseAtAuthority = 11,
    /// Cases for work lists (R-C13). Key: state ‖ office ‖ opening time ‖ [`WorkFacts`].
    CaseForWork = 16,
    /// Unread comments. Key: addressee ‖ time (newest first) ‖ comment number.
    CommentUnread = 17,
    /// The cases on which the leader may have a step to take (R-C11). The key is empty.
    CaseForAutomation = 18,
    /// The cases that have joined a complex request. Key: id of the request's first case.
    CaseByComplexRequest = 24,
    /// Stored bodies. Key: body number. This is the only table whose rows have a value: the body as sent or
    /// received, with its SHA-256 (R-I2). See [`crate::entity::BodyWrite`].
    Body = 32,
    /// A channel's dead letters. Key: time of dead-lettering ‖ sequence.
    ChannelDead = 33,
    /// A channel's inbound messages that are parked for a person. Key: arrival time ‖ number.
    ChannelParked = 34,
    /// The files that the cluster stores on its own disks. Key: time of the latest upload.
    FileKept = 40,
    /// Files by uploading office, for totalling a day's uploads. Key: the reader it was last uploaded for ‖
    /// upload time ‖ size.
    #[serde(rename = "FileBrought")]
    FileUploaded = 41,
    /// The files that the cluster stores, as backups iterate over them. The key is empty, so rows are ordered
    /// by file id.
    FileNamed = 44,
    /// Those of the [`Table::FileNamed`] files that are in the bucket. The key is empty.
    FileCold = 45,
    /// Transfer registers by office. Key: office ‖ register's sequence number (newest first).
    TransferByOffice = 50,
    /// Transfer registers that are open or still have cases at the authority. The key is that of
    /// [`Table::TransferByOffice`].
    TransferUnfinished = 51,
    /// Transfer registers on their way to an office. Key: receiving office ‖ time of the handover.
    TransferIncoming = 52,
    /// Unfinished cases whose paper is held by another office than their own. Key: holder ‖ state ‖ opening time.
    CaseHeld = 53,
    /// Results that have yet to reach the office where they are collected. Key: holder ‖ opening time.
    CaseToForward = 54,
    /// Register entries by number. Key: register ‖ number (newest first).
    EntryByNumber = 60,
    /// Register entries by search word. Key: register ‖ word ‖ number (newest first). Words are normalised by
    /// [`crate::register::words::of`].
    EntryByWord = 61,
    /// Complaints by day. Key: office ‖ registration date ‖ recording time.
    ComplaintByDay = 62,
    /// Complaints that are open or whose answer is unsent. The key is that of [`Table::ComplaintByDay`].
    ComplaintOpen = 63,
    /// Guides that have a text. Key: guide id.
    Guide = 64,
    /// Quality ratings by day. Key: office ‖ day ‖ the five scores ‖ status ‖ service. See
    /// [`crate::rating::RatingRow`].
    MarkByDay = 80,
    /// Accounts linked to ESIA. Key: the person's ESIA id.
    AccountByEsia = 96,
    /// Drafts that have a text, by the person who changed them last, for their quota. Key: person ‖ size.
    DraftByAuthor = 104,
    /// Drafts of unfinished work. The key is empty.
    DraftOpen = 105,
    /// Cases, complaints and register entries that are on hold or blocked. The key is empty.
    Restricted = 112,
    /// People's requests about their data. Key: year ‖ number (newest first).
    PrivacyRequest = 113,
    /// Bookings and complaints by the words that may name a person or a case. Key: see [`crate::privacy::mentions`].
    Mention = 114,
    /// Erased cases and register entries by number. Key: register (empty for a case) ‖ number as printed.
    ErasedByNumber = 120,
    /// Imported cases. Key: the letters and digits of the number in the previous system.
    CaseByOldNumber = 140,
    /// Erased records in the order of their erasure. Key: the commit's log index, which storage adds to the empty
    /// key. A row is never deleted.
    Erased = 0xFF00,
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
        Self::InternalRequest,
        Self::CaseByFragment,
        Self::CaseAtAuthority,
        Self::CaseForWork,
        Self::CommentUnread,
        Self::CaseForAutomation,
        Self::CaseByComplexRequest,
        Self::Body,
        Self::ChannelDead,
        Self::ChannelParked,
        Self::FileKept,
        Self::FileUploaded,
        Self::FileNamed,
        Self::FileCold,
        Self::TransferByOffice,
        Self::TransferUnfinished,
        Self::TransferIncoming,
        Self::CaseHeld,
        Self::CaseToForward,
        Self::EntryByNumber,
        Self::EntryByWord,
        Self::ComplaintByDay,
        Self::ComplaintOpen,
        Self::Guide,
        Self::MarkByDay,
        Self::AccountByEsia,
        Self::DraftByAuthor,
        Self::DraftOpen,
        Self::Restricted,
        Self::PrivacyRequest,
        Self::Mention,
        Self::ErasedByNumber,
        Self::CaseByOldNumber,
        Self::Erased,
    ];

    pub const fn number(self) -> u16 {
        self as u16
    }

    /// Returns the feature level below which a commit adds no row, for a table whose entities do not record that themselves.
    pub const fn level(self) -> u32 {
        if matches!(self, Self::Mention) { crate::level::LEDGERS } else { crate::level::BASE }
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

/// The hash of an applicant's identifier, used in index keys; see [`crate::people::applicant_key`].
pub type ApplicantKey = [u8; 16];

pub fn case_by_applicant(applicant: &ApplicantKey, opened_ms: i64) -> Row {
    row(Table::CaseByApplicant, 24, |key| {
        key.extend_from_slice(applicant);
        put_i64(key, opened_ms);
    })
}

/// Builds a [`Table::CaseByApplicant`] row that belongs to a part. The part's number ends the key, so that a key
/// can move between the root and the parts within one commit.
pub fn case_by_further_applicant(applicant: &ApplicantKey, opened_ms: i64, part: u8) -> Row {
    let mut row = case_by_applicant(applicant, opened_ms);
    row.key.push(part);
    row
}

pub fn case_for_automation() -> Row {
    row(Table::CaseForAutomation, 0, |_| {})
}

pub fn case_by_complex_request(first: &str) -> Row {
    row(Table::CaseByComplexRequest, first.len() + 1, |key| put_text(key, first))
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

/// Returns the key prefix of the cases in a state. Without an office, it covers all offices, one after
/// another.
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

/// Returns the first key of a deadline date, for use as a range bound.
pub fn case_by_deadline_from(date: Date) -> Vec<u8> {
    day(date).to_vec()
}

/// Extracts the office from a [`Table::CaseByDeadline`] key without its entity suffix. Returns `None` if the
/// key is malformed.
pub fn case_by_deadline_office(key: &[u8]) -> Option<&str> {
    let (text, last) = key.get(4..)?.split_at_checked(key.len().checked_sub(5)?)?;
    if last != [0] { None } else { std::str::from_utf8(text).ok() }
}

pub fn case_by_old_number(number: &str) -> Row {
    let text = crate::number::number_words(number).concat();
    row(Table::CaseByOldNumber, text.len() + 1, |key| put_text(key, &text))
}

pub fn case_by_number(number: CaseNumber) -> Row {
    row(Table::CaseByNumber, 8, |key| key.extend_from_slice(&number.to_bytes()))
}

/// Builds a [`Table::CaseByName`] row. `applicant` is the applicant's position in the case. It prevents two
/// parts of a case from sharing a row, which would be deleted with the first of them.
pub fn case_by_name(office: &str, name: &NameKey, opened_ms: i64, applicant: u8) -> Row {
    let len = office.len() + name.iter().map(String::len).sum::<usize>() + 13;
    row(Table::CaseByName, len, |key| {
        put_text(key, office);
        put_text(key, &name.join(NAME_SEPARATOR));
        put_i64(key, !opened_ms);
        key.push(applicant);
    })
}

/// The separator between the parts of a name in a key. It sorts below every letter, so a name comes before
/// longer names that start with it.
pub const NAME_SEPARATOR: &str = "\u{1}";

/// Returns the key prefix of an office's cases where the first part of the name starts with `beginning`.
pub fn case_by_name_prefix(office: &str, beginning: &str) -> Vec<u8> {
    let mut key = case_by_office_prefix(office);
    key.extend_from_slice(beginning.as_bytes());
    key
}

/// Extracts the three name parts from a [`Table::CaseByName`] key without its entity suffix. Returns `None`
/// if the key is malformed.
pub fn case_by_name_parts(key: &[u8]) -> Option<[&str; 3]> {
    let name = key.splitn(3, |byte| *byte == 0).nth(1)?;
    let parts: Vec<_> = std::str::from_utf8(name).ok()?.split(NAME_SEPARATOR).collect();
    parts.try_into().ok()
}

/// Builds a [`Table::CaseByPhone`] row. `applicant` is the applicant's position in the case, as in
/// [`case_by_name`].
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

/// Builds a [`Table::InternalRequest`] row. Use [`case_by_office_prefix`] for its prefix.
pub fn internal_request(office: &str, due: Date, request: u8) -> Row {
    row(Table::InternalRequest, office.len() + 6, |key| {
        put_text(key, office);
        key.extend_from_slice(&day(due));
        key.push(request);
    })
}

/// Extracts the request number from a [`Table::InternalRequest`] key without its entity suffix.
pub fn internal_request_number(key: &[u8]) -> Option<u32> {
    key.last().copied().map(u32::from)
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

/// Returns the key prefix of a register's search words that start with `beginning`. If that is empty, the
/// prefix covers all of the register's keys in either entry table.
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

/// Returns the key prefix of an office's complaints of one day, in either complaint table.
pub fn complaint_prefix(office: &str, on: Date) -> Vec<u8> {
    [office.as_bytes(), &[0], &day(on)].concat()
}

pub fn guide(id: &str) -> Row {
    row(Table::Guide, id.len() + 1, |key| put_text(key, id))
}

pub fn account_by_esia(oid: u64) -> Row {
    row(Table::AccountByEsia, 8, |key| key.extend_from_slice(&oid.to_be_bytes()))
}

/// Returns the row of a body within its holder.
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

/// Extracts the sequence or number from a [`Table::ChannelDead`] or [`Table::ChannelParked`] key without its
/// entity suffix.
pub fn channel_entry(key: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(key.get(8..)?.try_into().ok()?))
}

pub fn file_uploaded(reader: &str, stored_ms: i64, size: u64) -> Row {
    row(Table::FileUploaded, reader.len() + 17, |key| {
        put_text(key, reader);
        put_i64(key, stored_ms);
        key.extend_from_slice(&size.to_be_bytes());
    })
}

pub fn file_uploaded_size(key: &[u8]) -> Option<u64> {
    key.last_chunk().copied().map(u64::from_be_bytes)
}

pub fn draft_by_author(person: &str, size: u64) -> Row {
    row(Table::DraftByAuthor, person.len() + 9, |key| {
        put_text(key, person);
        key.extend_from_slice(&size.to_be_bytes());
    })
}

pub fn draft_open() -> Row {
    row(Table::DraftOpen, 0, |_| {})
}

pub fn draft_size(key: &[u8]) -> Option<u64> {
    key.last_chunk().copied().map(u64::from_be_bytes)
}

pub fn restricted() -> Row {
    row(Table::Restricted, 0, |_| {})
}

pub fn privacy_request(year: i16, number: u64) -> Row {
    row(Table::PrivacyRequest, 16, |key| {
        put_i64(key, !i64::from(year));
        key.extend_from_slice(&(!number).to_be_bytes());
    })
}

/// Extracts the time that ends a [`Table::CaseByState`] or [`Table::ComplaintByDay`] key without its entity suffix.
pub fn last_time(key: &[u8]) -> Option<i64> {
    key.last_chunk().map(|bytes| (u64::from_be_bytes(*bytes) ^ (1 << 63)) as i64)
}

pub fn erased() -> Row {
    row(Table::Erased, 0, |_| {})
}

pub fn erased_by_number(register: &str, number: &str) -> Row {
    row(Table::ErasedByNumber, register.len() + number.len() + 2, |key| {
        put_text(key, register);
        put_text(key, number);
    })
}

pub fn file_stored(stored_ms: i64) -> Row {
    row(Table::FileKept, 8, |key| put_i64(key, stored_ms))
}

pub fn file_cold() -> Row {
    row(Table::FileCold, 0, |_| {})
}

pub fn file_by_id() -> Row {
    row(Table::FileNamed, 0, |_| {})
}

pub fn transfer_incoming(office: &str, handed_ms: i64) -> Row {
    Row { table: Table::TransferIncoming, ..case_by_office(office, handed_ms) }
}

pub fn case_held(holder: &str, state: State, opened_ms: i64) -> Row {
    let mut key = case_held_prefix(holder, Some(state));
    put_i64(&mut key, opened_ms);
    Row { table: Table::CaseHeld, key }
}

pub fn case_held_prefix(holder: &str, state: Option<State>) -> Vec<u8> {
    let mut key = case_by_office_prefix(holder);
    key.extend(state.map(State::number));
    key
}

pub fn case_to_forward(holder: &str, opened_ms: i64) -> Row {
    Row { table: Table::CaseToForward, ..case_by_office(holder, opened_ms) }
}

/// Builds a row of [`Table::TransferByOffice`] or [`Table::TransferUnfinished`]. Use
/// [`case_by_office_prefix`] for their prefix.
pub fn transfer(table: Table, office: &str, n: u32) -> Row {
    row(table, office.len() + 5, |key| {
        put_text(key, office);
        key.extend_from_slice(&(!n).to_be_bytes());
    })
}

/// Encodes a date as four bytes that sort in date order.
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

/// A row of a table or index that queries read. Its stored key also includes the entity.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub table: Table,
    /// The order-preserving key, built by the `crate::rows` helpers.
    pub key: Vec<u8>,
}
