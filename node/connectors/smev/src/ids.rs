//! Ids of messages: UUIDs of version 1 in lower case. SMEV reads their age, and refuses old ones.

use jiff::Timestamp;
use uuid::Uuid;

/// Ticks of 100 ns from 15 October 1582 to 1970.
const EPOCH_TICKS: i128 = 0x01B2_1DD2_1381_4000;
/// The age up to which a request's time serves for its response's id; SMEV takes ids for about two days.
const FRESH_TICKS: u64 = 24 * 3_600 * 10_000_000;

fn ticks(at: Timestamp) -> u64 {
    u64::try_from(at.as_nanosecond() / 100 + EPOCH_TICKS).unwrap_or(0)
}

/// `rest`: clock sequence and node. The node is marked as no network card's (RFC 9562, 6.10).
fn made(ticks: u64, rest: [u8; 8]) -> String {
    let [high, low, mut node @ ..] = rest;
    node[0] |= 1;
    uuid::Builder::from_gregorian_timestamp(ticks, u16::from_be_bytes([high, low]), &node)
        .into_uuid()
        .to_string()
}

/// A new id. The lowest bit of its clock sequence says whether it is a test message, for the answer does not.
pub fn fresh(now: Timestamp, test: bool) -> String {
    let mut rest: [u8; 8] = rand::random();
    rest[1] = (rest[1] & !1) | u8::from(test);
    made(ticks(now), rest)
}

/// Of an id that [`fresh`] made.
pub fn is_test(id: &str) -> bool {
    Uuid::try_parse(id).is_ok_and(|id| id.as_bytes()[9] & 1 == 1)
}

/// The id of our response to a request: the same whoever answers and however often. For a request that is more than a day old
/// it is the same within a day.
pub fn of_response(request: &str, now: Timestamp) -> String {
    let now = ticks(now);
    let asked = Uuid::try_parse(request)
        .ok()
        .filter(|id| id.get_version_num() == 1)
        .and_then(|id| id.get_timestamp());
    let asked = asked.map(|at| at.to_gregorian().0).filter(|asked| now.abs_diff(*asked) < FRESH_TICKS);
    let digest = okno_signing::streebog256(request.as_bytes());
    made(asked.unwrap_or(now - now % FRESH_TICKS), std::array::from_fn(|at| digest[at]))
}

/// Is it written as a UUID?
pub fn is_id(text: &str) -> bool {
    text.len() == uuid::fmt::Hyphenated::LENGTH && Uuid::try_parse(text).is_ok()
}
