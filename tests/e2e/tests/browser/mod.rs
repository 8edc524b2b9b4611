//! Pages in a real browser on real nodes. One test is one story, with a cluster of its own.

mod accessibility;
mod audit;
mod blanks;
mod booking;
mod clumsy_input;
mod compatibility;
mod complex;
mod corrections;
mod day;
mod desk_order;
mod documents;
mod download;
mod editor;
mod esia;
mod failover;
mod foreigners;
mod forms;
mod grants;
mod guides;
mod handover;
mod import;
mod journeys;
mod kiosk;
mod live_updates;
mod manual;
mod migration;
mod notices;
mod officers;
mod offline;
mod privacy;
mod ratings;
mod reception;
mod region;
mod registers;
mod reports;
mod requests;
mod roles;
mod rules;
mod scanner;
mod scans;
mod secrets;
mod signing;
mod site;
mod text_codes;
mod work;

use okno_e2e::{accounts, browser::Browser, cluster::Cluster, people};

/// A cluster with people who can sign in.
async fn centre(nodes: usize) -> Cluster {
    centre_with(nodes, |_| ()).await
}

/// Like [`centre`], but lets `set` change the settings before the nodes start.
async fn centre_with(nodes: usize, set: impl FnOnce(&Cluster)) -> Cluster {
    let mut cluster = Cluster::prepare(nodes);
    set(&cluster);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    for id in [people::OFFICER, people::HEAD] {
        accounts::open(&cluster, id).await;
    }
    cluster
}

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
