//! The commands for rights, audits and personal data.

pub(super) mod account;
pub(super) mod audit;
pub(super) mod certificates;
pub(super) mod grants;
pub(super) mod privacy;
pub(super) mod proof;
