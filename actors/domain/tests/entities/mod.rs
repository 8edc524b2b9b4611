//! Integration tests of the entities: golden scripts, property tests of invariants, and reference values.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod accounts;
mod channel_full;
mod channel_later;
mod channel_laws;
mod channel_texts;
mod channels;
mod days;
mod entries;
mod feeds;
mod forms;
mod kinds;
mod laws;
mod marks;
mod notices;
mod numbers;
mod outposts;
mod queue_changes;
mod queue_days;
mod queue_durable;
mod queue_figures;
mod queue_restored;
mod queue_script;
mod registers;
mod registry;
mod retold_accounts;
mod retold_cases;
mod retold_dealings;
mod retold_laws;
mod retold_queues;
mod scans;
mod script;
mod signatures;
mod transfers;
mod validators;
mod world;
