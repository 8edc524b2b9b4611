//! Power failure handling (R-R4): monitors this host's uninterruptible power supplies (UPS) and decides how
//! the node reacts.
//!
//! | Module | Contents |
//! |---|---|
//! | [`reading`] | one UPS's status at one time, with checks for implausible values |
//! | [`policy`] | the pure policy that turns readings and time into alarms and the decision to shut down |
//! | [`settings`] | the `[power]` section of a node's settings |
//! | [`nut`] | a client for the protocol of Network UPS Tools' `upsd` |
//! | [`poll`] | the loop that polls one `upsd` |
//!
//! The client is implemented here instead of using the `rups` crate (0.6.1). The protocol is simple text
//! lines, and `rups` reads them with no length limit or timeout. It also reports stale data, a disconnected
//! driver, a rejected password and an unreachable server as one error, and this module needs to distinguish
//! them.

pub mod nut;
pub mod policy;
pub mod poll;
pub mod reading;
pub mod settings;

pub use nut::{Login, UpsAddress};
pub use policy::{Action, AlarmText, Condition, Figures, PowerAlarm, PowerPolicy};
pub use poll::{PollResult, poll};
pub use reading::{PollError, PollOutcome, PowerSource, Reading, ReadingWarning, Weakness};
pub use settings::{PowerSection, SUPPLIES_MAX, UpsSection};
