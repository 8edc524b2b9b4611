//! The node's services in an office's own machine (ADR 0021).

mod pass;

pub use pass::{INVITATION_CHARACTERS, invitation, invitation_letters, pass_header, pass_of};
