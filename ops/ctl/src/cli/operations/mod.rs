//! The commands that deploy, watch and change a cluster.

pub(super) mod alarms;
pub(super) mod clock;
pub(super) mod cluster;
pub(super) mod deploy;
pub(super) mod doctor;
pub(super) mod fan_out;
pub(super) mod health;
pub(super) mod journal;
pub(super) mod log_level;
pub(super) mod members;
pub(super) mod support;
pub(super) mod survey;
pub(super) mod top;
