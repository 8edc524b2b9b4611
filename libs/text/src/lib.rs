//! Russian text as people type and read it: languages, plurals, look-alike letters, money and dates.

mod date;
mod expectations;
mod language;
mod letters;
mod number;
pub mod xml;

pub use self::{date::*, expectations::*, language::*, letters::*, number::*};
