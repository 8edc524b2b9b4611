//! What the kinds that take an office's entries in have in common: digests for footings, plain outcomes, and the bounds within
//! which told events can be folded and stored.

use super::{Doubt, Retelling};
use crate::{
    entity::{Decision, Entity, Refusal},
    exchange::sha256,
    refusal::{FIELD_INVALID, OFFICE_FOREIGN, refuse},
};
use serde::Serialize;

/// The end of the year 9999: sums of such moments and of terms do not overflow.
const MOMENT_MAX_MS: i64 = 253_402_300_800_000;
/// Bytes of a part's name and of a row's key, and rows of one part, as a commit takes them.
const PART_NAME_BYTES_MAX: usize = 256;
const ROW_KEY_BYTES_MAX: usize = 1_024;
const ROWS_MAX: usize = 9;

impl<E: Entity> Retelling<E> {
    /// In force as this decision.
    pub fn of(decision: Decision<E>) -> Self {
        Self { decision, command: None, doubt: None }
    }

    /// Nothing changes. The reply is what the office has answered.
    pub fn nothing(reply: Option<&E::Reply>) -> Self {
        let reply = reply.cloned().unwrap_or_else(E::no_reply);
        Self::of(Decision { events: Vec::new(), reply, sends: Vec::new(), timers: Vec::new() })
    }

    /// With this task, unless it has one.
    #[must_use]
    pub fn doubted(self, doubt: Option<Doubt>) -> Self {
        Self { doubt: self.doubt.or(doubt), ..self }
    }
}

/// The first `N` bytes, 32 at most, of the SHA-256 of a value.
pub(crate) fn digest<const N: usize>(value: &impl Serialize) -> [u8; N] {
    // Only a map whose keys are no texts cannot be written, and no footing has one.
    let all = sha256(&serde_json::to_vec(value).unwrap_or_default());
    std::array::from_fn(|at| all[at])
}

/// An entity takes nothing from another office than its own.
pub(crate) fn own_office(own: &str, told: &str) -> Result<(), Refusal> {
    if own == told { Ok(()) } else { Err(refuse(OFFICE_FOREIGN).with("office", told)) }
}

/// Refuses an entry that no office's program makes. `what`: the piece of it that is wrong.
pub(crate) fn expect(sound: bool, what: &str) -> Result<(), Refusal> {
    if sound { Ok(()) } else { Err(unsound(what)) }
}

pub(crate) fn unsound(what: &str) -> Refusal {
    refuse(FIELD_INVALID).with(what, "as an office decides it")
}

/// Can it be a time, in milliseconds since the Unix epoch?
pub(crate) fn is_moment(at_ms: i64) -> bool {
    (0..MOMENT_MAX_MS).contains(&at_ms)
}

/// Can it stand in the name of a part?
pub(crate) fn is_name(text: &str) -> bool {
    text.len() <= PART_NAME_BYTES_MAX - 64 && !text.contains('\0')
}

/// Can a commit hold the rows that these events have led to?
pub(crate) fn rows_fit<E: Entity>(after: &E, events: &[E::Event]) -> bool {
    let parts: Vec<_> = events.iter().flat_map(E::touched).collect();
    let mut rows = parts.iter().map(|part| after.rows(Some(part))).chain([after.rows(None)]);
    rows.all(|rows| rows.len() <= ROWS_MAX && rows.iter().all(|row| row.key.len() <= ROW_KEY_BYTES_MAX))
}
