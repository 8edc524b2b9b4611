//! Ids of messages: UUIDs of version 1 in lower case. SMEV reads their age, and refuses old ones.

use jiff::Timestamp;
use uuid::Uuid;

/// The time from the UUID epoch (15 October 1582) to the Unix epoch, in ticks of 100 ns.
const EPOCH_TICKS: i128 = 0x01B2_1DD2_1381_4000;
/// One day, in ticks of 100 ns. A response's id reuses the timestamp of its request's id only if that is more
/// recent than this, because SMEV rejects ids older than about two days.
const FRESH_TICKS: u64 = 24 * 3_600 * 10_000_000;

fn ticks(at: Timestamp) -> u64 {
    u64::try_from(at.as_nanosecond() / 100 + EPOCH_TICKS).unwrap_or(0)
}

/// Builds a version 1 UUID; `rest` holds the clock sequence and node. The node is marked as not a MAC address
/// (RFC 9562, 6.10).
fn build(ticks: u64, rest: [u8; 8]) -> String {
    let [high, low, mut node @ ..] = rest;
    node[0] |= 1;
    uuid::Builder::from_gregorian_timestamp(ticks, u16::from_be_bytes([high, low]), &node)
        .into_uuid()
        .to_string()
}

/// Generates a new id. The lowest bit of its clock sequence marks a test message, because the answer does not
/// indicate that.
pub fn fresh(now: Timestamp, test: bool) -> String {
    let mut rest: [u8; 8] = rand::random();
    rest[1] = (rest[1] & !1) | u8::from(test);
    build(ticks(now), rest)
}

/// Returns true if an id from [`fresh`] marks a test message.
pub fn is_test(id: &str) -> bool {
    Uuid::try_parse(id).is_ok_and(|id| id.as_bytes()[9] & 1 == 1)
}

/// Derives the id of the response to a request, so that every process and attempt uses the same one. For a
/// request more than a day old, the id is stable only within a day.
pub fn of_response(request: &str, now: Timestamp) -> String {
    let now = ticks(now);
    let request_ticks = Uuid::try_parse(request)
        .ok()
        .filter(|id| id.get_version_num() == 1)
        .and_then(|id| id.get_timestamp());
    let request_ticks = request_ticks
        .map(|at| at.to_gregorian().0)
        .filter(|request_ticks| now.abs_diff(*request_ticks) < FRESH_TICKS);
    let digest = okno_signing::streebog256(request.as_bytes());
    build(request_ticks.unwrap_or(now - now % FRESH_TICKS), std::array::from_fn(|at| digest[at]))
}

/// Returns true if the text is a hyphenated UUID.
pub fn is_id(text: &str) -> bool {
    text.len() == uuid::fmt::Hyphenated::LENGTH && Uuid::try_parse(text).is_ok()
}
