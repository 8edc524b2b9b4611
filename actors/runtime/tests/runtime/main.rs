//! Tests of the runtime: golden scripts for the pure cores, property tests, golden records, and in-process
//! tests of the whole runtime on the real apply step and a single-node log.

mod access_samples;
mod allocations;
mod application_samples;
mod async_reply_samples;
mod bench;
mod case_lists;
mod catalogue_samples;
mod cell_scripts;
mod channel_leases;
mod channel_samples;
mod codec_golden;
mod courier_core;
mod entries;
mod failures;
mod feed_samples;
mod flows;
mod fold;
mod form_samples;
mod forwarding;
mod grant_samples;
mod kinds_samples;
mod node;
mod notice_samples;
mod office;
mod office_samples;
mod probe;
mod rating_samples;
mod register_samples;
mod reporting_samples;
mod scan_samples;
mod shard_scripts;
mod signature_samples;
mod timers_core;
mod transfer_samples;
mod world;
