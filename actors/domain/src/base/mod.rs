//! Ids, time, levels, refusals and the checks of typed text.

pub mod checked;
pub mod digest;
pub mod ids;
pub mod kind;
pub mod level;
pub mod mutants;
pub mod number;
pub mod refusal;
pub mod secret;
pub mod since;
pub mod time;
pub mod typed;
pub mod validators;
