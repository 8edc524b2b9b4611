//! The result of a look-up or a guard that may be unable to tell.

use crate::refusal::Refusal;

/// It has neither a default nor combinators, so that each caller says what "unknown" means. That is a refusal, or a warning which
/// stops automatic steps.
#[must_use]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Checked<T> {
    Yes(T),
    No,
    /// The refusal says what is missing.
    Unknown(Refusal),
}
