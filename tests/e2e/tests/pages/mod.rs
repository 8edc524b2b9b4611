//! What the pages show, store, print and refuse, checked without scripts. One test is one story, with a cluster of its own.

mod accessibility;
mod audit;
mod complex;
mod corrections;
pub mod desk_order;
mod download;
mod editor;
mod english;
mod grants;
mod guides;
mod hall;
mod hours;
mod import;
mod inbox;
mod manual;
mod migration;
mod notices;
mod privacy;
mod region;
mod registers;
mod requests;
mod roles;
mod routine;
mod rules;
mod text_codes;
mod work;
mod workspace;

use crate::support::centre::{case_of_receipt, centre, centre_with};
use okno_client::v1;
use okno_e2e::{cluster::Cluster, office, pages::Tab, people};
use std::{path::Path, time::Duration};

/// Returns an officer at a window of the quiet office.
pub async fn officer(cluster: &Cluster, node: u64, window: u32) -> Tab {
    at_window(cluster, node, window, people::OFFICER).await
}

async fn at_window(cluster: &Cluster, node: u64, window: u32, id: &str) -> Tab {
    let tab = Tab::open(cluster, node);
    tab.sign_in(id).await;
    tab.enrol(cluster, "workstation", &format!("ws-tikhaya-{window}")).await;
    let strip = tab.session.strip(&mut tab.session.follow_strip().await, ".window").await;
    assert!(strip.has(".window", &window.to_string()), "{strip:?}");
    tab
}

/// Waits until a case has its number, and returns the case.
async fn numbered(cluster: &Cluster, id: &str) -> v1::Case {
    office::receipt(&cluster.officer(), id, Duration::ZERO).await.expect("the case").case
}

pub fn fill_all(tab: &Tab, fields: &[(&str, &str)]) {
    for (name, text) in fields {
        tab.fill(name, text);
    }
}

fn attach(tab: &Tab, input: &str, file: &Path) {
    tab.attach(input, file.file_name().unwrap().to_str().unwrap(), &std::fs::read(file).unwrap());
}

pub async fn find_service(clerk: &Tab, words: &str, code: &str) {
    clerk.fill("#q", words);
    clerk.enter("#q").await;
    // Enter takes the service itself if nothing else matches.
    if clerk.page().has("#service-form", "") {
        clerk.click(&format!("[name=service][value='{code}']")).await;
    }
}

/// Fills in the application of [`people::SERVICE`] and goes on to the documents.
pub async fn fill_application(clerk: &Tab) {
    clerk.see("#application", "");
    clerk.fill("a.object.cadastral_number", "77:01:0001001:1234");
    clerk.proceed().await;
    clerk.see("#documents", "Заявление");
}

/// Returns the case whose receipt the tab shows, and its answers.
async fn stored(cluster: &Cluster, clerk: &Tab) -> (v1::Case, serde_json::Value) {
    clerk.reload_until("#case-number", "").await;
    case_of_receipt(cluster, &clerk.path()).await
}
