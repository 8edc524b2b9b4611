//! The rules of 152-ФЗ for cases, complaints and register entries, which this module calls records (R-S4, R-S7).
//!
//! - `retention`: how long each kind of record is kept. The terms are entries of the directory.
//! - `restrictions`: legal holds, blocking during a dispute, and withdrawn consents. Each record stores its own.
//! - [`request`]: the register of people's requests.
//! - `party`: the people in a case. `screen`: keeping other people's data out of an export.
//!
//! [`crate::erasure`] does the erasing.

mod party;
pub mod request;
mod restrictions;
mod retention;
mod screen;

pub use party::Party;
pub use request::PrivacyRequest;
pub use restrictions::{Hold, HoldChange, PrivacyMessage, Restriction, Restrictions};
pub use retention::{Age, Period, Policy, RecordClass, RetentionRule, Settings};
pub use screen::{Screen, without_people};

use crate::{
    access,
    directory::{Directory, Role},
    entity::{Context, Refusal},
    time::local_date,
};
use jiff::civil::Date;

/// The maximum length of a reason, a reference, a name or an address, in characters.
pub const LINE_MAX: usize = 300;

/// Returns true if the caller is responsible for personal data: a security officer or an `admin` certificate.
pub fn is_responsible(kind: &str, id: &str, directory: &Directory) -> bool {
    kind == "admin"
        || (kind == "operator" && directory.person(id).is_some_and(|person| person.role == Role::Security))
}

/// Refuses a caller who is not responsible for personal data.
pub fn expect_responsible(context: &Context<'_>) -> Result<(), Refusal> {
    let caller = &context.origin.principal;
    if is_responsible(&caller.kind, &caller.id, context.directory) {
        Ok(())
    } else {
        Err(access::denied(context))
    }
}

/// Returns the region's UTC offset in minutes, which is that of its first office.
pub fn utc_offset(directory: &Directory) -> i32 {
    directory.offices().next().map_or(0, |office| office.utc_offset_minutes)
}

/// Returns the region's date at a moment.
pub fn day_of(at_ms: i64, directory: &Directory) -> Date {
    local_date(at_ms, utc_offset(directory))
}

/// Checks that a text is one line that is neither blank nor too long. `label` is the field's Russian name.
pub fn expect_line(field: &str, label: &str, text: &str) -> Result<(), Refusal> {
    crate::register::expect_text(field, label, text, LINE_MAX)?;
    crate::register::allow_line(field, label, text, LINE_MAX)
}
