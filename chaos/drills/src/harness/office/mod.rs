//! A harness for an office server (`okno-office`) connected to a cluster by a breakable WAN link.
//!
//! [`OfficeServer`] runs the server, [`WanLink`] controls its link, and [`Time`] advances the clocks of the cluster
//! and its offices together. [`Hall`] and [`Account`] set up an office's windows, people and devices, and
//! [`receive`] takes a visitor from the kiosk to the receipt.

mod accounts;
mod hall;
mod link;
mod reception;
mod server;
mod time;

pub use accounts::{Account, Factor, PASSWORD, account, account_with_factor, board, kiosk, officer};
pub use hall::{Hall, Window};
pub use link::{WanLink, namespaces_here};
pub use reception::{Receipt, apply, apply_by_portal, receipt, receive, serve};
pub use server::{OfficeServer, PROGRAM, Setup, Status, invite, machines};
pub use time::Time;

use crate::harness::cluster::Cluster;
use crate::harness::queue;

/// Starts a cluster at its binary's feature level, with the shipped catalogue and a small directory. Returns
/// it with its clock.
pub async fn cluster(nodes: usize) -> (Cluster, Time) {
    let mut cluster = Cluster::prepare(nodes);
    let time = Time::of(&mut cluster);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    (cluster, time)
}
