//! Measures link failures and sync traffic: the initial replica, one day's journal with its scans, and ten
//! days' journal.

use super::{DELAY, OFFICE, SCAN_BYTES, Size, cluster, memory, row, setup, spread};
use crate::scans;
use futures::StreamExt;
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_drills::load::visitors::Ledger;
use okno_e2e::{
    desk::{self, Desk},
    office::{self, Hall, OfficeServer, Status, WanLink},
    people,
};
use std::{
    cell::Cell,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// The speed of the slowest link that the law allows, in kbit/s (R-R9).
const KILOBITS: u32 = 256;
const TRIES: u32 = 10;
const OPEN_CASES: u32 = 6_000;
const VISITORS_A_DAY: u32 = 300;
const WINDOWS: u32 = 5;
/// How long a sync is observed. A longer one is finished on a fast link or abandoned.
const WATCHED: Duration = Duration::from_secs(150);
/// Scans are watched for so long before the line breaks, and again after it.
const SCANS_WATCHED: Duration = Duration::from_secs(40);
/// Between two commands of running work.
const THINKING: Duration = Duration::from_millis(500);

fn is_synced(status: &Status) -> bool {
    status.state == "linked" && status.untold == 0
}

pub async fn breaks(size: Size) {
    let cluster = cluster().await;
    let hall = Hall::create(&cluster, OFFICE, 1).await;
    let server = OfficeServer::start(&cluster, setup(OFFICE, None)).await;
    let officer = hall.windows(&server.server()).await.remove(0).officer;
    server.link.narrow(KILOBITS, DELAY);
    let kinds = [
        ("reset", WanLink::cut as fn(&WanLink)),
        ("silent", WanLink::silence),
        ("unplugged", WanLink::unplug),
    ];
    for (kind, break_link) in kinds {
        let (mut waits, mut reconnects) = (Vec::new(), Vec::new());
        for n in 0..size.of(TRIES) {
            let case = officer.call(desk::open(OFFICE, n)).await.expect("a case").case_id;
            // Break the link at a different point of the lease each time.
            sleep(Duration::from_millis(43) * n).await;
            let broken = Instant::now();
            break_link(&server.link);
            officer.add(&case, "после обрыва").await.expect("accepted alone");
            waits.push(broken.elapsed());
            let restored = Instant::now();
            server.link.restore();
            server.settled().await;
            reconnects.push(restored.elapsed());
        }
        row(format!("From the broken line to the next accepted command: {kind}"), spread(&waits), "3 s");
        row("… and from the mended line to work through the cluster", spread(&reconnects), "");
    }
    memory(&server, "of an empty office");
}

pub async fn first(size: Size) {
    let cluster = cluster().await;
    let cases = size.of(OPEN_CASES);
    let officers: Vec<Desk> = crate::clients(&cluster).into_iter().map(|client| Desk { client }).collect();
    let accept = async |n: u32| {
        let officer = &officers[n as usize % officers.len()];
        office::apply(officer, people::BUSY_OFFICE, n).await.expect("a case is accepted");
    };
    futures::stream::iter(0..cases).for_each_concurrent(64, accept).await;
    let (code, _) = office::invite(&cluster, people::BUSY_OFFICE, 0).await;
    let mut server = OfficeServer::prepare(&cluster, setup(people::BUSY_OFFICE, None)).await;
    server.link.narrow(KILOBITS, DELAY);
    let began = Instant::now();
    server.join(&code).await.expect("it joins");
    server.run();
    let ready = server.within(WATCHED, "the copy", |status| status.ready).await;
    let (took, early) = (began.elapsed().as_secs_f64(), server.link.bytes());
    server.link.narrow(0, Duration::ZERO);
    server.settled().await;
    let bytes = server.link.bytes();
    let time = match ready {
        Ok(_) => format!("{took:.0} s"),
        Err(_) => {
            let whole = took * bytes as f64 / early as f64;
            format!("{whole:.0} s, extrapolated from the rate of the first {took:.0} s")
        }
    };
    let what = format!("First sync of {cases} open cases over {KILOBITS} kbit/s");
    row(what, format!("{time}; {} kB", bytes / 1_000), "10 minutes");
    memory(&server, "after it");
}

/// Runs and times one officer's commands until `ends` is set.
async fn running_work(officer: &Desk, ledger: &Ledger, ends: &Cell<bool>) -> Vec<(Instant, Duration)> {
    let mut waits = Vec::new();
    let mut done = async |began: Instant| {
        waits.push((began, began.elapsed()));
        sleep(THINKING).await;
        Instant::now()
    };
    let mut began = Instant::now();
    while !ends.get() {
        let case = officer.call(desk::open(OFFICE, ledger.visitor())).await.expect("a case").case_id;
        began = done(began).await;
        for reference in ["паспорт", "заявление", "договор"] {
            officer.add(&case, reference).await.expect("a document");
            began = done(began).await;
        }
        officer.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
        ledger.record(&office::receipt(officer, &case, began.elapsed()).await.expect("a receipt"));
        began = done(began).await;
    }
    waits
}

pub async fn day(size: Size) {
    let (cluster, page) = (cluster().await, scans::page(150, SCAN_BYTES));
    let hall = Hall::create(&cluster, OFFICE, WINDOWS as usize).await;
    let server = OfficeServer::start(&cluster, setup(OFFICE, None)).await;
    let (windows, ledger) = (hall.windows(&server.server()).await, Ledger::default());
    server.link.silence();
    let serving = windows.iter().map(async |window| {
        for _ in 0..size.of(VISITORS_A_DAY / WINDOWS) {
            let receipt = ledger.receive(window).await.expect("a visitor is received");
            scans::add(&window.officer, OFFICE, (&receipt.case_id, 1), &page, ledger.visitor()).await;
        }
    });
    futures::future::join_all(serving).await;
    let (visitors, ends) = (ledger.receipts(), Cell::new(false));
    server.link.narrow(KILOBITS, DELAY);
    let telling = async {
        let told_at = sync_a_day(&server, visitors).await;
        upload_scans(&server, page.len() as u64).await;
        ends.set(true);
        told_at
    };
    let (waits, told_at) = tokio::join!(running_work(&windows[0].officer, &ledger, &ends), telling);
    for (what, early) in
        [("while commands are told", true), ("while scans are sent, a break included", false)]
    {
        let waits = waits.iter().filter(|(began, _)| (*began < told_at) == early).map(|(_, wait)| *wait);
        row(format!("… a command of running work {what}"), spread(&waits.collect::<Vec<_>>()), "");
    }
    server.link.narrow(0, Duration::ZERO);
    server.settled().await;
    ledger.assert_on(&cluster).await;
    memory(&server, "after that day");
}

/// Restores the link and waits for the day to sync. Returns the time when the office is online again.
async fn sync_a_day(server: &OfficeServer, visitors: usize) -> Instant {
    let entries = server.status().await.expect("it answers").untold;
    let (began, before) = (Instant::now(), server.link.bytes());
    server.link.restore();
    server.within(WATCHED * 2, "the reunion", is_synced).await.expect("a day is told");
    let (took, bytes) = (began.elapsed(), server.link.bytes() - before);
    let what = format!("A day of {visitors} visitors ({entries} entries) told over {KILOBITS} kbit/s");
    row(what, format!("{took:.0?}; {} kB both ways", bytes / 1_000), "");
    Instant::now()
}

async fn upload_scans(server: &OfficeServer, scan_bytes: u64) {
    let waiting = async || server.status().await.expect("it answers").files;
    let (began, bytes_before, files) = (Instant::now(), server.link.bytes(), waiting().await);
    // A timeout is expected, because not all scans fit in this time.
    let _ = server.within(SCANS_WATCHED, "all scans", |status| status.files == 0).await;
    let (before_break, broken) = (files - waiting().await, Instant::now());
    server.link.cut();
    server.wait("alone").await;
    server.link.restore();
    let down = broken.elapsed();
    let _ = server.within(SCANS_WATCHED, "all scans", |status| status.files == 0).await;
    let (took, sent) = (began.elapsed() - down, files - waiting().await);
    let measured = format!(
        "{before_break} before a break of the line and {} after it, in {took:.0?} and {} kB of the line; all {files} in {:.0} minutes, \
         extrapolated",
        sent - before_break,
        (server.link.bytes() - bytes_before) / 1_000,
        took.as_secs_f64() / 60.0 * files as f64 / sent as f64,
    );
    row(format!("… its scans of {} kB behind them", scan_bytes / 1_000), measured, "");
}

pub async fn days(size: Size) {
    let (cluster, time) = office::cluster(3).await;
    let hall = Hall::create(&cluster, OFFICE, WINDOWS as usize).await;
    let mut server = OfficeServer::start(&cluster, setup(OFFICE, Some(time.clone()))).await;
    let ledger = Ledger::default();
    server.link.cut();
    server.wait("alone").await;
    let began = Instant::now();
    for _ in 0..10 {
        time.forward(Duration::from_secs(23 * 3_600));
        let windows = hall.windows(&server.server()).await;
        ledger.receive_all(&windows, size.of(VISITORS_A_DAY / WINDOWS) as usize).await;
    }
    let entries = server.status().await.expect("it answers").untold;
    let what = format!("Ten days alone: {} visitors, {entries} entries", ledger.receipts());
    row(what, format!("decided in {:.0?}", began.elapsed()), "");
    memory(&server, "after them");
    let began = Instant::now();
    server.reopen().await;
    row("… started again and opened", format!("{:.1?}", began.elapsed()), "");
    let (began, before) = (Instant::now(), server.link.bytes());
    server.link.restore();
    server.within(WATCHED * 2, "the reunion", is_synced).await.expect("ten days are told");
    let bytes = server.link.bytes() - before;
    row("… told over a wide line", format!("{:.0?}; {} kB both ways", began.elapsed(), bytes / 1_000), "");
    ledger.assert_on(&cluster).await;
    memory(&server, "of that start and the telling");
}
