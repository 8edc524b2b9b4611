//! Scripts, focus and layout in a real browser on real nodes. One test is one story, with a cluster of its own.

mod accessibility;
mod blanks;
mod booking;
mod clumsy_input;
mod compatibility;
mod day;
mod desk_order;
mod documents;
mod drafts;
mod esia;
mod failover;
mod foreigners;
mod forms;
mod handover;
mod journeys;
mod kiosk;
mod live_updates;
mod officers;
mod offline;
mod ratings;
mod reception;
mod reports;
mod requests;
mod scanner;
mod scans;
mod secrets;
mod signing;
mod site;

use crate::support::centre::{centre, centre_with};
use okno_e2e::{browser::Browser, cluster::Cluster, people};

/// Returns the base URL of a node's web pages.
fn home(cluster: &Cluster, node: u64) -> String {
    cluster.entry(node).pages.clone()
}

/// An officer at a window of the quiet office.
async fn officer(cluster: &Cluster, node: u64, window: u32) -> Browser {
    at_window(cluster, node, window, people::OFFICER).await
}

async fn at_window(cluster: &Cluster, node: u64, window: u32, id: &str) -> Browser {
    let browser = Browser::open().await;
    let home = home(cluster, node);
    browser.sign_in(&home, id).await;
    browser.enrol(cluster, &home, "workstation", &format!("ws-tikhaya-{window}")).await;
    browser.see("#strip .window", &window.to_string()).await;
    browser
}
