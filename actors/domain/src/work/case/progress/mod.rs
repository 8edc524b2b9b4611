//! Taking and revoking the steps of the life cycle.

pub(super) mod annul;
pub mod automation;
pub(super) mod grounds;
pub(super) mod history;
pub(super) mod revoke;
pub(super) mod sequences;
pub(super) mod steps;
