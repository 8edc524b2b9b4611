//! Helpers shared by the entity kinds that replay offline journal entries: digests for preconditions, common
//! results, and the limits within which synced events can be folded and stored.

mod entry;

pub use entry::{
    Conflict, ConflictKind, Decided, DeferredMessage, ENTRY_BYTES_MAX, Entry, OfflineAction, Precondition,
    Replay, Request, SyncedEntry, Warning,
};

use crate::{
    entity::{Decision, Entity, Refusal},
    exchange::sha256,
    refusal::{FIELD_INVALID, OFFICE_FOREIGN, refuse},
};
use serde::Serialize;

/// The end of the year 9999. Adding terms to timestamps below this cannot overflow.
const TIMESTAMP_MAX_MS: i64 = 253_402_300_800_000;
/// A commit's limit on the size of a part name. Its limits on row keys and on rows per part follow.
const PART_NAME_BYTES_MAX: usize = 256;
const ROW_KEY_BYTES_MAX: usize = 1_024;
const ROWS_MAX: usize = 51;

impl<E: Entity> Replay<E> {
    /// Returns a result that applies the entry as this decision.
    pub fn of(decision: Decision<E>) -> Self {
        Self { decision, command: None, warning: None }
    }

    /// Returns a result that changes nothing, with the reply that the office gave.
    pub fn nothing(reply: Option<&E::Reply>) -> Self {
        let reply = reply.cloned().unwrap_or_else(E::no_reply);
        Self::of(Decision { events: Vec::new(), reply, sends: Vec::new(), timers: Vec::new() })
    }

    /// Adds a warning, unless the result already has one.
    #[must_use]
    pub fn with_warning(self, warning: Option<Warning>) -> Self {
        Self { warning: self.warning.or(warning), ..self }
    }
}

/// Returns the first `N` bytes, at most 32, of the SHA-256 of a value's JSON at feature level 9, which released office
/// servers calculate too. A value with later data is written at the lowest level that holds it. A new field therefore
/// changes no released digest, provided that it skips `Since::is_absent` values.
pub(crate) fn digest<const N: usize>(value: &impl Serialize) -> [u8; N] {
    digest_from(crate::level::SERVICES, value).1
}

/// Returns the lowest level from `level` on that holds the value, and the digest at that level.
pub(crate) fn digest_from<const N: usize>(level: u32, value: &impl Serialize) -> (u32, [u8; N]) {
    // Serialization fails only for a map with non-string keys, which no precondition contains.
    let json = crate::since::write_at(level, || serde_json::to_vec(value).unwrap_or_default());
    if let Some(needed) = json.needed {
        return digest_from(needed, value);
    }
    let all = sha256(&json.value);
    (level, std::array::from_fn(|at| all[at]))
}

/// Refuses an entry from any office other than the entity's own.
pub(crate) fn own_office(own: &str, syncing: &str) -> Result<(), Refusal> {
    if own == syncing { Ok(()) } else { Err(refuse(OFFICE_FOREIGN).with("office", syncing)) }
}

/// Refuses an entry that a correct office server cannot produce. `what` names its invalid part.
pub(crate) fn expect(valid: bool, what: &str) -> Result<(), Refusal> {
    if valid { Ok(()) } else { Err(invalid_entry(what)) }
}

pub(crate) fn invalid_entry(what: &str) -> Refusal {
    refuse(FIELD_INVALID).with(what, "as an office decides it")
}

/// Returns true if the value is a plausible time in milliseconds since the Unix epoch.
pub(crate) fn is_timestamp(at_ms: i64) -> bool {
    (0..TIMESTAMP_MAX_MS).contains(&at_ms)
}

/// Returns true if the text can be used in a part name.
pub(crate) fn is_name(text: &str) -> bool {
    text.len() <= PART_NAME_BYTES_MAX - 64 && !text.contains('\0')
}

/// Returns true if the index rows resulting from these events are within a commit's limits.
pub(crate) fn rows_fit<E: Entity>(after: &E, events: &[E::Event]) -> bool {
    let parts: Vec<_> = events.iter().flat_map(E::touched).collect();
    let mut rows = parts.iter().map(|part| after.rows(Some(part))).chain([after.rows(None)]);
    rows.all(|rows| rows.len() <= ROWS_MAX && rows.iter().all(|row| row.key.len() <= ROW_KEY_BYTES_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::since::Since;

    #[test]
    fn a_field_of_a_later_level_changes_a_digest_only_if_it_has_a_value() {
        #[derive(Serialize)]
        struct Later {
            name: &'static str,
            #[serde(with = "Since::<10>", skip_serializing_if = "Since::<10>::is_absent")]
            id: u32,
        }
        let of = |id| digest::<32>(&Later { name: "a", id });
        assert_eq!(of(0), sha256(br#"{"name":"a"}"#));
        assert_eq!(of(7), sha256(br#"{"name":"a","id":7}"#));
    }
}
