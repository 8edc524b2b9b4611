//! The rules of 152-ФЗ for cases, complaints and register entries, which this module calls records (R-S4, R-S7).
//!
//! - [`crate::retention`]: how long each kind of record is kept. The terms are entries of the directory.
//! - `restrictions`: legal holds, blocking during a dispute, and withdrawn consents. Each record stores its own.
//! - [`request`]: the register of people's requests.
//! - `party`, `identity`: the people in a case. `screen`: keeping other people's data out of an export.
//!
//! [`crate::erasure`] does the erasing.

mod identity;
pub mod mentions;
mod party;
pub mod request;
mod restrictions;
mod screen;

pub use crate::retention::{Age, Period, Policy, RecordClass, RetentionRule, Settings};
pub use party::Party;
pub use request::PrivacyRequest;
pub use restrictions::{Hold, HoldChange, PrivacyMessage, Restriction, Restrictions};
pub use screen::{Screen, without_people};

use crate::{directory::Directory, time::local_date};
use jiff::civil::Date;

pub use crate::access::{expect_responsible, is_responsible};

pub use crate::retention::{LINE_MAX, expect_line};

/// Returns the region's UTC offset in minutes, which is that of its first office.
pub fn utc_offset(directory: &Directory) -> i32 {
    directory.offices().next().map_or(0, |office| office.utc_offset_minutes)
}

/// Returns the region's date at a moment.
pub fn day_of(at_ms: i64, directory: &Directory) -> Date {
    local_date(at_ms, utc_offset(directory))
}
