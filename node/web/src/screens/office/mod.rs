//! An office that has a machine of its own (R-R8, R-R10; `docs/clerk/offline.md`).
//!
//! - `notice` how the line is, above every page · `instead` what stands in place of a page that cannot be served
//! - `tasks` what the office and the cluster decided differently · `machine` the machine's state, and giving it up

mod instead;
pub mod machine;
pub mod notice;
mod tasks;

pub use instead::instead;

use crate::{server::App, trouble::Shown, visit::Signed};
use axum::{
    Router,
    routing::{get, post},
};
use okno_client::v1;
use serde::Deserialize;
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route(tasks::PATH, get(tasks::show))
        .route("/tasks/close", post(tasks::close))
        .route("/machine/give-up", post(machine::give_up))
}

/// What the pages of tasks are asked for.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Ask {
    /// Code; empty: where the person works now.
    office: String,
    /// Number of the last task of the page before.
    after: u64,
    /// Number of the task that was just closed.
    closed: u64,
}

fn office<'a>(signed: &'a Signed, code: &str) -> Shown<&'a v1::Office> {
    signed.me.works_in.iter().find(|office| office.code == code).map_or_else(|| signed.office(), Ok)
}
