//! Measures twenty workplaces, two kiosks and a board using the office server's pages, with a 1,024 kbit/s
//! link to the cluster (R-R9).
//!
//! - Each workplace holds a live connection with its workstation's lease and receives one visitor per minute,
//!   six times the real rate. Scans come at the real rate of one per visitor.
//! - Pages cross only the office's LAN; the link carries the calls behind them.

use super::{DELAY, OFFICE, SCAN_BYTES, Size, cluster, memory, row, setup, spread, tab::Tab};
use crate::scans;
use futures::future::join_all;
use okno_client::v1::{AccountKind, VisitPurpose};
use okno_e2e::{
    desk::{self, Desk},
    office::{self, Hall, OfficeServer},
    people,
};
use std::{
    cell::Cell,
    time::{Duration, Instant},
};
use tokio::time::sleep;

const KILOBITS: u32 = 1_024;
const WORKPLACES: u32 = 20;
const VISITORS_EACH: u32 = 3;
const VISIT: Duration = Duration::from_secs(60);
/// Between two steps of a visit, of which there are twelve.
const THINKING: Duration = Duration::from_secs(4);
/// Twenty windows, ten visitors an hour.
const SCAN_EVERY: Duration = Duration::from_secs(18);

pub async fn hall(size: Size) {
    let (cluster, page) = (cluster().await, scans::page(150, SCAN_BYTES));
    let places = size.of(WORKPLACES);
    let hall = Hall::create(&cluster, OFFICE, places as usize).await;
    let mut stations = Vec::new();
    for window in 1..=hall.officers.len() {
        stations.push(office::account(&cluster, AccountKind::Workstation, &hall.workstation(window)).await);
    }
    let board = office::board(&cluster).await;
    let server = OfficeServer::start(&cluster, setup(OFFICE, None)).await;
    let scanner = server.sign_in(&hall.officers[0]).await.expect("signed in");
    server.link.narrow(KILOBITS, DELAY);

    let people = hall.officers.iter().zip(&stations);
    let tabs: Vec<Tab> =
        people.map(|(one, station)| Tab::new(&server, &one.session, &station.session)).collect();
    let (opened, messages, board) = (Cell::new(0), Cell::new(0), Tab::new(&server, "", &board.session));
    let board_path = format!("/board/live?office={OFFICE}");
    let held = tabs.iter().map(|tab| (tab, "/live")).chain([(&board, board_path.as_str())]);
    let held = join_all(held.map(|(tab, path)| tab.live(path, &opened, &messages)));
    let work = join_all((0..).zip(&tabs).map(async |(n, tab)| {
        let (mut tab, mut kiosk) = (tab.clone(), Tab::new(&server, "", &hall.kiosks[n as usize % 2].session));
        sleep(VISIT * n / WORKPLACES).await;
        tab.go("/desk").await;
        tab.press("/desk/open").await;
        for visitor in 0..size.of(VISITORS_EACH) {
            visit(&mut kiosk, &mut tab, n * 100 + visitor).await;
        }
        (tab.waits, kiosk.waits)
    }));
    let (began, before, times_offline) = (Instant::now(), server.link.bytes(), Cell::new(0));
    let mut scanned = Vec::new();
    let waits = tokio::select! {
        waits = work => waits,
        _ = async { tokio::join!(held, scan(&scanner, &page, &mut scanned), watch(&server, &times_offline)) } => {
            unreachable!("these go on for ever")
        }
    };
    let (took, bytes) = (began.elapsed(), server.link.bytes() - before);
    let (at_desks, at_kiosks): (Vec<_>, Vec<_>) = waits.into_iter().unzip();
    let what = format!(
        "{places} workplaces, two kiosks and a board over {KILOBITS} kbit/s, {took:.0?}: click to page"
    );
    row(what, spread(&at_desks.concat()), "");
    row("… at a kiosk", spread(&at_kiosks.concat()), "");
    row(format!("… adding a scan of {} kB", page.len() / 1_000), spread(&scanned), "");
    let rate = bytes as f64 * 8.0 / 1e3 / took.as_secs_f64();
    row("… on the line, both ways together", format!("{} kB, {rate:.0} kbit/s", bytes / 1_000), "");
    row(
        "… connections of pages opened, and changes drawn",
        format!("{}, {}", opened.get(), messages.get()),
        "",
    );
    row("… times that the office went alone", times_offline.get(), "0");
    memory(&server, "with these pages");
}

/// From the kiosk to the receipt, and a look into the case.
async fn visit(kiosk: &mut Tab, tab: &mut Tab, visitor: u32) {
    let purpose = i32::from(VisitPurpose::Apply).to_string();
    kiosk.go("/kiosk").await;
    kiosk.post("/kiosk/ticket", &[("purpose", &purpose), ("service", people::SERVICE)]).await;
    sleep(THINKING).await;
    tab.press("/desk/call-next").await;
    sleep(THINKING).await;
    tab.press("/desk/begin").await;
    sleep(THINKING).await;
    tab.submit("/reception/service", &[("service", people::SERVICE)]).await;
    let document = format!("0000 {:06}", visitor + 1);
    let typed = [("document", document.as_str()), ("last_name", "Образцова"), ("first_name", "Анна")];
    for fields in 1..=typed.len() {
        sleep(THINKING).await;
        tab.save_draft("/reception/applicant", &typed[..fields]).await;
    }
    tab.submit("/reception/applicant", &typed).await;
    for step in ["/reception/documents", "/reception/check"] {
        sleep(THINKING).await;
        tab.submit(step, &[]).await;
    }
    let case = tab.path.strip_suffix("/receipt").expect("a reception ends with its receipt").to_owned();
    for path in [case.as_str(), "/cases", "/desk"] {
        sleep(THINKING).await;
        tab.go(path).await;
    }
    sleep(THINKING).await;
    tab.press("/desk/finish").await;
}

async fn scan(officer: &Desk, page: &[u8], took: &mut Vec<Duration>) {
    let mut pace = tokio::time::interval(SCAN_EVERY);
    for number in 100_000..=u32::MAX {
        pace.tick().await;
        let case = officer.call(desk::open(OFFICE, number)).await.expect("a case").case_id;
        let (document, began) = (officer.add(&case, "scan").await.expect("a document"), Instant::now());
        scans::add(officer, OFFICE, (&case, document), page, number).await;
        took.push(began.elapsed());
    }
}

/// Counts how often the office goes offline. It stays offline for several round trips at least, longer than
/// the polling interval.
async fn watch(server: &OfficeServer, times_offline: &Cell<u32>) {
    let mut was_offline = false;
    loop {
        let offline = server.status().await.expect("it answers").alone_since_ms.is_some();
        times_offline.set(times_offline.get() + u32::from(offline && !was_offline));
        was_offline = offline;
        sleep(DELAY * 2).await;
    }
}
