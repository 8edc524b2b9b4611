//! Integration tests of the entities: golden scripts, property tests of invariants, and reference values.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod accounts;
mod agreements;
mod applications;
mod case_size;
mod channel_deferred;
mod channel_full;
mod channel_laws;
mod channel_texts;
mod channels;
mod complaints;
mod complex;
mod consent;
mod corrections;
mod days;
mod entries;
mod erasure;
mod feeds;
mod forms;
mod grants;
mod imports;
mod kinds;
mod laws;
mod locations;
mod notices;
mod numbers;
mod office_sync;
mod originals;
mod people;
mod privacy;
mod queue_changes;
mod queue_costs;
mod queue_days;
mod queue_durable;
mod queue_guests;
mod queue_reports;
mod queue_restored;
mod queue_script;
mod queue_shortage;
mod queue_simulated;
mod ratings;
mod receipt_codes;
mod registers;
mod registry;
mod replay_accounts;
pub mod replay_cases;
mod replay_laws;
mod replay_messages;
mod replay_queues;
mod route_laws;
mod routes;
mod scans;
mod script;
mod services;
mod signatures;
mod staff;
mod submissions;
mod tasks;
mod transfers;
mod validators;
mod work;
pub mod world;
