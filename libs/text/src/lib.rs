//! Russian text as people type and read it: languages, plurals, look-alike letters, money, dates and the names of roles.

mod date;
mod expectations;
mod language;
mod letters;
mod number;
mod roles;
pub mod xml;

pub use self::{date::*, expectations::*, language::*, letters::*, number::*, roles::Role};
