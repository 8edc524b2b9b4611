//! The pure domain logic: the decisions of cases, queues, the catalogue, the directory and other entities,
//! and how events change their state. This crate knows nothing about replication and uses no I/O, clock or
//! randomness.
//!
//! Start with [`entity`], the contract between an entity and its runtime, and [`registry`], the list of
//! entity kinds. The main kinds are [`case`], [`queue`], [`catalogue`], [`directory`], [`channel`],
//! [`account`], [`draft`], [`file`](mod@file), [`form`], [`transfer`], [`register`], [`entry`], [`complaint`]
//! and [`guide`]. [`exchange`] defines the data that cases and channels send each other.
//!
//! A new kind needs one module and one registry line. A new command needs one variant and its specification
//! ([`command`]). The compiler reports the remaining places to update.

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

pub mod access;
pub mod account;
pub mod canary;
pub mod case;
pub mod catalogue;
pub mod channel;
pub mod command;
pub mod complaint;
pub mod directory;
pub mod draft;
pub mod entity;
pub mod entry;
pub mod erasure;
pub mod exchange;
pub mod feed;
pub mod file;
pub mod form;
pub mod grant;
pub mod guide;
pub mod ids;
pub mod kinds;
pub mod level;
pub mod message;
pub mod method;
pub mod mutants;
pub mod notice;
pub mod number;
pub mod office_sync;
pub mod people;
pub mod privacy;
pub mod queue;
pub mod rating;
pub mod refusal;
pub mod register;
#[macro_use]
pub mod registry;
pub mod reporting;
pub mod rows;
pub mod secret;
pub mod signatory;
pub mod since;
pub mod time;
pub mod transfer;
pub mod typed;
pub mod validators;
pub mod withdrawal;
