//! What the `validate` methods of the core's state machines share. The simulator and the tests call them after each turn; a
//! node does not.

/// `Err` names the invariant that is broken.
pub type Validity = Result<(), String>;

/// Fails with `invariant` unless it `holds`.
pub fn require(holds: bool, invariant: &str) -> Validity {
    if holds { Ok(()) } else { Err(format!("it is not true that {invariant}")) }
}
