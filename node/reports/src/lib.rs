//! Figures from the journal: facts, reports, their files, and signs of trouble.

pub mod fact;

pub use fact::{Fact, FactKind, Period};
