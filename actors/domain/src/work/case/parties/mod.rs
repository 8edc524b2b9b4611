//! The roles of a case's parties, and corrections of their details.

pub(super) mod correct;
pub(super) mod hand_out;
pub(super) mod identity;
pub(crate) mod roles;
