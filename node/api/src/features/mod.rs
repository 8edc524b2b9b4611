//! The features of `okno.v1`, one folder each. A folder's `mod.rs` has the handlers and registers them in `routes`, and its
//! `convert.rs` translates between protobuf and domain types. Handlers translate and query; business rules belong to the domain.
//!
//! Backups and node operations need the database itself, so their handlers are in the server crate.

pub mod access;
pub mod accounts;
pub(crate) mod applicants;
pub(crate) mod appointments;
pub(crate) mod audit;
pub(crate) mod authority;
pub mod automation;
pub(crate) mod blanks;
pub(crate) mod call_centre;
pub(crate) mod cases;
pub(crate) mod catalogue;
pub(crate) mod channels;
pub mod cluster;
pub(crate) mod complaints;
pub(crate) mod complex;
pub mod connectors;
pub(crate) mod corrections;
pub(crate) mod correspondence;
pub(crate) mod directory;
pub(crate) mod drafts;
pub(crate) mod drills;
pub(crate) mod early_warnings;
pub(crate) mod exchanges;
pub mod files;
pub mod forms;
pub(crate) mod guides;
pub(crate) mod handover;
pub(crate) mod history;
pub(crate) mod migration;
pub(crate) mod notices;
pub mod offices;
pub(crate) mod privacy;
pub mod proofs;
pub(crate) mod publication;
pub mod queue;
pub(crate) mod ratings;
pub(crate) mod region;
pub(crate) mod registers;
pub mod reports;
pub(crate) mod requests;
pub(crate) mod scans;
pub mod signatures;
pub(crate) mod telephone;
pub(crate) mod work;
pub mod workstations;

use crate::{rpc::Routes, sessions::Sessions, web::settings::WebSection};
use std::sync::Arc;

/// Registers the handlers of this crate, except [`offices::link::routes`], [`access::routes`] and [`proofs::routes`],
/// which need a node's tables of office servers and of callers, and its key.
pub fn routes(routes: &mut Routes, sessions: &Arc<Sessions>, web: &WebSection) {
    accounts::routes(routes, sessions, web);
    // These features accept a receipt code. They share one limit, so that a caller does not get several sets of guesses.
    let tries = applicants::receipt_limiters();
    applicants::routes(routes, tries.clone());
    // Tickets and text messages name the same address as receipts.
    let mut addresses = [&web.public_address].into_iter().chain(&web.addresses);
    let public_address = addresses.find(|one| !one.is_empty()).map_or("", |one| one.trim_end_matches('/'));
    appointments::routes(routes, tries.clone(), public_address);
    ratings::routes(routes, tries);
    audit::routes(routes);
    authority::routes(routes);
    blanks::routes(routes);
    call_centre::routes(routes);
    cases::routes(routes);
    catalogue::routes(routes);
    channels::routes(routes);
    cluster::routes(routes);
    complaints::routes(routes);
    complex::routes(routes);
    connectors::routes(routes);
    corrections::routes(routes);
    correspondence::routes(routes);
    directory::routes(routes);
    drafts::routes(routes);
    drills::routes(routes);
    early_warnings::routes(routes);
    exchanges::routes(routes);
    files::routes(routes);
    forms::routes(routes);
    guides::routes(routes);
    handover::routes(routes);
    history::handlers::routes(routes);
    migration::routes(routes);
    notices::routes(routes);
    offices::routes(routes);
    privacy::routes(routes);
    publication::routes(routes);
    queue::routes(routes, public_address);
    region::routes(routes);
    registers::routes(routes);
    reports::routes(routes);
    requests::routes(routes);
    scans::routes(routes);
    scans::pictures::routes(routes);
    signatures::routes(routes);
    telephone::routes(routes);
    work::routes(routes);
    workstations::routes(routes);
}
