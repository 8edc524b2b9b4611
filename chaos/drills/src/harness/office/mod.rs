//! An office's machine beside a cluster, behind a line that breaks.
//!
//! | module | does |
//! |---|---|
//! | `machine` | the program `okno-office`: its files, its process, what it says of itself |
//! | `line` | what lies between it and the nodes: through this process, or a wire between network namespaces |
//! | `time` | clocks of cluster and offices that are moved on together |
//! | `accounts` | people and devices who work through it |
//! | `hall` | one more office, with windows, officers and kiosks |
//! | `reception` | a visitor's way from the kiosk to the receipt |

mod accounts;
mod hall;
mod line;
mod machine;
mod reception;
mod time;

pub use accounts::{Account, Factor, PASSWORD, account, account_with_factor, board, kiosk, officer};
pub use hall::{Hall, Window};
pub use line::{Line, namespaces_here};
pub use machine::{Machine, PROGRAM, Setup, Status, WITHIN, invite, machines};
pub use reception::{Receipt, apply, apply_by_portal, receipt, receive, serve};
pub use time::Time;

use crate::harness::cluster::Cluster;
use crate::harness::queue;

/// A cluster that serves at the level of its program, with the shipped catalogue and a small directory; and its clock.
pub async fn cluster(nodes: usize) -> (Cluster, Time) {
    let mut cluster = Cluster::prepare(nodes);
    let time = Time::of(&mut cluster);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::levelled(&cluster).await;
    (cluster, time)
}
