//! The roles of a case's parties, and corrections of their details.

pub(super) mod correct;
pub(crate) mod roles;
