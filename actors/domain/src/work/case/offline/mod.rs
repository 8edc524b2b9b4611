//! The replay of what an office did to a case while it was offline.

pub(super) mod precondition;
pub(super) mod replay;
pub(super) mod replay_checks;
