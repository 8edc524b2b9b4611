//! Pages for an office that has its own office server (R-R8, R-R10; `docs/clerk/offline.md`).
//!
//! - `banner`: the link status banner above every page.
//! - `fallback`: the fallback for pages that cannot be served.
//! - `tasks`: conflicts between the office's offline decisions and the cluster's.
//! - `office_server`: the server's status, and retiring it.

pub mod banner;
mod fallback;
pub mod office_server;
mod tasks;

pub use fallback::offline_fallback;

use crate::prelude::*;

pub fn routes() -> Pages {
    Pages::new()
        .route(tasks::PATH, CLERKS, get(tasks::show))
        .route("/tasks/close", CLERKS, post(tasks::close))
        .route("/machine/give-up", MANAGERS, post(office_server::retire))
}

/// The query parameters of the task list.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct TasksQuery {
    /// The office's code. If empty, it is the office where the user is working now.
    office: String,
    /// The number of the last task on the previous page.
    after: u64,
    /// The number of the task that was just closed, for the confirmation message.
    closed: u64,
}

fn office<'a>(signed: &'a SignedIn, code: &str) -> PageResult<&'a v1::Office> {
    signed.me.works_in.iter().find(|office| office.code == code).map_or_else(|| signed.office(), Ok)
}
