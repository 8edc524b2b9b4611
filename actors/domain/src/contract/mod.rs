//! The contract between an entity and its runtime: decisions, messages and the replay of offline work.

pub mod entity;
pub mod message;
pub mod replay;
