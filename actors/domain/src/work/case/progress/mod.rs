//! Taking and revoking the steps of the life cycle.

pub(super) mod annul;
pub(super) mod grounds;
pub(super) mod history;
pub(super) mod revoke;
pub(super) mod sequences;
pub(super) mod steps;
