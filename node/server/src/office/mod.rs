//! The node's services in an office's own machine (ADR 0021): the same front, sessions and services over the office's copy.
//!
//! `shared` the office behind its thread · `serve` the services over it · `methods` which are served alone · `papers` notes of
//! files · `records` the security log · `carry` both to the cluster · `passing` files in calls that pass through · `pass` what
//! the machine shows a node.
//!
//! Invariants: what is merely not in the copy is never said not to exist: that is `LINE_NEEDED`; nothing readable is written
//! beside the sealed store; a file's bytes stay until the cluster has committed them.

mod carry;
mod methods;
mod papers;
mod pass;
mod passing;
mod records;
mod serve;
mod shared;

pub(crate) use carry::SHEET_NAME;
pub use carry::STATUS_HEADER;
pub use methods::reads_the_world;
pub(crate) use papers::{Papers, WAITING_MAX};
pub use pass::{INVITATION_CHARACTERS, invitation, invitation_letters, pass_header, pass_of};
pub use passing::Passage;
pub use serve::{Parts, Services, not_here};
pub use shared::Shared;
pub(crate) use shared::end;
