//! The pure domain: what cases, queues, the catalogue and the directory decide and how their states fold. It does not
//! know that it is replicated. No I/O, no clock, no randomness.
//!
//! Reading order: [`entity`] is the contract with whoever runs an entity, [`registry`] the one list of kinds;
//! [`case`], [`queue`], [`catalogue`], [`directory`], [`channel`], [`account`], [`draft`], [`file`](mod@file), [`form`], [`transfer`],
//! [`register`], [`entry`], [`complaint`] and [`guide`] are the kinds; [`exchange`] is what cases and
//! channels tell each other. A new kind is one module and one
//! registry line; a new command is one variant with its row ([`command`]), and the compiler names the rest.

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

pub mod access;
pub mod account;
pub mod case;
pub mod catalogue;
pub mod channel;
pub mod command;
pub mod complaint;
pub mod directory;
pub mod draft;
pub mod entity;
pub mod entry;
pub mod exchange;
pub mod feed;
pub mod file;
pub mod form;
pub mod guide;
pub mod ids;
pub mod kinds;
pub mod level;
pub mod mark;
pub mod message;
pub mod notice;
pub mod number;
pub mod outpost;
pub mod people;
pub mod planted;
pub mod queue;
pub mod refusal;
pub mod register;
#[macro_use]
pub mod registry;
pub mod reporting;
pub mod rows;
pub mod signatory;
pub mod since;
pub mod time;
pub mod transfer;
pub mod typed;
pub mod validators;
