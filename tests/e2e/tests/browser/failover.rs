//! A page goes on when its node dies or falls silent (R-R1).

use super::{centre, home, officer};
use okno_e2e::{browser::key, people};
use std::time::Instant;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_fails_over_to_another_node() {
    let mut cluster = centre(3).await;
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    let browser = officer(&cluster, 1, 1).await;
    for _ in 0..3 {
        kiosk.take_ticket(people::QUIET_OFFICE, "").await.expect("a ticket");
    }
    browser.see("#strip .waiting", "3").await;
    browser.keys(key::F8).await;
    browser.see("#strip [data-key=F2]", "").await;
    browser.keys(key::F2).await;
    browser.see("#strip .ticket", "001").await;

    // Its node dies: the next command works, the page stays where it is, nobody signs in again.
    cluster.kill(1);
    let killed = Instant::now();
    browser.keys(key::F8).await;
    browser.see("#strip .ticket[data-state=in-service]", "001").await;
    let gap = killed.elapsed();
    println!("after the node died the page went on within {gap:?}");
    browser.client.refresh().await.expect("F5 works without the node");
    browser.see("#strip .ticket[data-state=in-service]", "001").await;
    assert!(browser.client.current_url().await.expect("there").as_str().starts_with(&home(&cluster, 1)));
    cluster.start_node(1);
    cluster.wait_ready().await;

    // Another node hangs without closing its connections.
    let other = officer(&cluster, 2, 2).await;
    cluster.pause(2);
    let paused = Instant::now();
    other.keys(key::F8).await;
    other.see("#strip [data-key=F2]", "").await;
    println!("after the node fell silent the page went on within {:?}", paused.elapsed());
    other.keys(key::F2).await;
    other.see("#strip .ticket", "002").await;
    cluster.resume(2);
}
