//! Two officers at work, and one whose computer dies: the head sees it, and she goes on at another one (R-R1).

use super::{at_window, centre_with, home};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    eventually, people,
};
use std::time::{Duration, Instant};

/// A short workstation lease, to keep the test short.
const LEASE: &str = "8s";
/// Time limit for the cluster to detect an unattended window.
const KNOWN_WITHIN: Duration = Duration::from_secs(30);
const COLLEAGUE: &str = "klenova";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_computer_is_noticed_and_its_officer_goes_on_at_another() {
    let cluster = centre_with(3, |cluster| cluster.set("clients", "workstation_lease", LEASE)).await;
    accounts::hire(&cluster, COLLEAGUE, "Клёнова Ольга Примеровна", "officer").await;
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    for _ in 0..3 {
        kiosk.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.expect("a ticket");
    }
    let one = at_window(&cluster, 1, 1, people::OFFICER).await;
    let two = at_window(&cluster, 2, 2, COLLEAGUE).await;
    for officer in [&one, &two] {
        officer.keys(key::F8).await;
        officer.see("#strip [data-key=F2]", "").await;
    }

    // Both call at the same moment: each gets a visitor of their own.
    tokio::join!(one.keys(key::F2), two.keys(key::F2));
    for officer in [&one, &two] {
        officer.see("#strip .ticket[data-state=called]", "").await;
        officer.see("#strip .waiting", "1").await;
    }
    let css = "#strip .ticket strong";
    let (first, second) = (one.text(css).await, two.text(css).await);
    assert_ne!(first, second);

    // The second one has typed a name when her computer dies.
    two.keys(key::F8).await;
    two.see("#q-hint", "Enter").await;
    two.keys(key::ENTER).await;
    two.fill("last_name", "Примеров").await;
    wait_for_draft(&cluster.officer(), &second).await;
    drop(two);
    let died = Instant::now();
    // At another computer the head looks what is going on.
    let (other, home) = (Browser::open().await, home(&cluster, 3));
    other.sign_in(&home, people::HEAD).await;
    other.press("Показатели").await;
    other.see("#now td", "компьютер не отвечает").await;
    println!("the head saw the dead computer after {:?}", died.elapsed());
    assert!(died.elapsed() < KNOWN_WITHIN);

    // Her colleague goes on meanwhile. She finds her visitor there, and the name that she had typed.
    one.keys(key::F8).await;
    one.see("#strip .ticket[data-state=in-service]", &first).await;
    other.sign_in(&home, COLLEAGUE).await;
    other.enrol(&cluster, &home, "workstation", "ws-tikhaya-2").await;
    other.see("#strip .ticket[data-state=in-service]", &second).await;
    other.keys(key::F8).await;
    other.see("[name=last_name]", "").await;
    assert_eq!(other.value("last_name").await, "Примеров");
}

/// Waits until what is typed for a visitor has arrived in the cluster.
async fn wait_for_draft(desk: &okno_e2e::desk::Desk, number: &str) {
    let tickets = desk.tickets(people::QUIET_OFFICE).await.expect("tickets are listed");
    let ticket = tickets.iter().find(|ticket| ticket.number == number).expect("a ticket of today");
    let request = proto::GetDraftRequest {
        office: people::QUIET_OFFICE.into(),
        name: format!("{}:{number}", ticket.day),
        ..Default::default()
    };
    eventually("the name in the draft", PATIENCE, async || {
        let draft = desk.call(request.clone()).await.map_err(|error| error.to_string())?;
        let text = String::from_utf8_lossy(&draft.text).into_owned();
        if text.contains("last_name=") { Ok(()) } else { Err(text) }
    })
    .await;
}
