//! Drills in which offices lose their link while receiving visitors, and later reconnect.

use crate::bench::Bench;
use crate::drill::{Drill, Need};
use crate::harness::office::{Hall, OfficeServer, Setup, Window};
use crate::harness::plan::Plan;
use crate::load::Staff;
use crate::load::visitors::{Ledger, Receptions};
use okno_checks::invariants::Invariant;
use rand::Rng;
use std::time::{Duration, Instant};

pub const OFFICE_ALONE: Drill = Drill {
    name: "office-alone",
    faults: &[53],
    needs: &[Need::Office],
    scenario: "While visitors are received in two offices, the line of one is cut and that of the other drops everything \
               silently. Meanwhile the portal sends applications to both. Then the lines are mended.",
    expected: "Both offices go on. In the end the cluster has every case once, with the number, documents, time and deadline \
               of its receipt; no case number and no ticket was given twice.",
    run: |bench| Box::pin(offline(bench)),
};

pub const OFFICE_RETURNS_TWICE: Drill = Drill {
    name: "office-returns-twice",
    faults: &[53, 54],
    needs: &[Need::Office],
    scenario: "While visitors are received an office loses its line. It comes back narrow, and breaks again when a part of \
               the journal is told. The machine is killed, opened with its recovery code, and returns again. Then a copy of \
               it that was taken in between is started.",
    expected: "The cluster has every case once, as its receipt says. The old copy is fenced and changes nothing.",
    run: |bench| Box::pin(returns_twice(bench)),
};

const WINDOWS: usize = 3;
const BRISK: Duration = Duration::from_millis(50);
/// A pause between receptions that produces entries more slowly than a narrow link syncs them.
const CALM: Duration = Duration::from_secs(2);
const NARROW_KILOBITS: u32 = 512;
/// A number of unsynced entries that takes several sync requests to send.
const BACKLOG: u64 = 700;
/// The limit on the office program's resident memory.
const RESIDENT_MAX: u64 = 150_000_000;

/// Starts the default load, slowed down to leave CPU for the offices on a two-core host.
async fn begin(bench: &mut Bench) {
    bench.prepare(Plan::default());
    bench.begin_with(Staff { pause: Duration::from_millis(100), ..Staff::default() }).await;
}

async fn office(bench: &mut Bench, code: &str) -> (OfficeServer, Vec<Window>) {
    let hall = Hall::create(bench.cluster(), code, WINDOWS).await;
    let server =
        OfficeServer::start(bench.cluster(), Setup { office: code.to_owned(), ..Setup::default() }).await;
    let windows = hall.windows(&server.server()).await;
    (server, windows)
}

/// Sleeps for a random time, so that a fault can hit any step of a reception.
async fn any_moment(bench: &mut Bench) {
    tokio::time::sleep(Duration::from_millis(bench.rng.gen_range(0..300))).await;
}

async fn check_offices(bench: &mut Bench, ledger: &Ledger, servers: &[&OfficeServer]) {
    for server in servers {
        server.settled().await;
        let peak = server.peak_memory();
        let text = format!("the machine of {} took {} MB", server.office, peak / 1_000_000);
        bench.check(Invariant::MemoryBounded, peak <= RESIDENT_MAX, text);
    }
    bench.measure("receipts", ledger.receipts() as f64);
    for verdict in ledger.check(bench.cluster()).await {
        bench.check(verdict.id, verdict.held, verdict.detail);
    }
}

async fn offline(bench: &mut Bench) {
    bench.injected("offices-alone", 0);
    begin(bench).await;
    let (one, windows) = office(bench, "lesnaya").await;
    let (other, more_windows) = office(bench, "gornaya").await;
    let (servers, ledger) = ([&one, &other], Ledger::default());
    let mut receptions = Receptions::start(&ledger, [windows, more_windows].concat(), BRISK);
    receptions.more(12).await;
    for server in servers {
        server.wait("linked").await;
    }
    any_moment(bench).await;
    let fault = bench.fault("one office's line is cut, another's falls silent");
    one.link.cut();
    other.link.silence();
    for server in servers {
        server.until("the office works alone", |status| status.state == "alone" && status.things > 0).await;
        bench.injected("offices-alone", 1);
    }
    bench.measure("both_at_work_alone_ms", fault.began.elapsed().as_secs_f64() * 1e3);
    for _ in 0..3 {
        for server in servers {
            ledger.apply_by_portal(bench.cluster(), &server.office).await;
        }
        receptions.more(20).await;
    }
    receptions.pace(CALM / 4);
    let back = Instant::now();
    bench.fault_ended(fault);
    for server in servers {
        server.link.restore();
    }
    for server in servers {
        server.settled().await;
    }
    bench.measure("reunion_ms", back.elapsed().as_secs_f64() * 1e3);
    receptions.more(12).await;
    bench.measure("longest_reception_ms", receptions.finish().await.as_secs_f64() * 1e3);
    check_offices(bench, &ledger, &servers).await;
}

async fn returns_twice(bench: &mut Bench) {
    for kind in ["tellings-broken-off", "machines-killed", "old-copies"] {
        bench.injected(kind, 0);
    }
    begin(bench).await;
    let (mut server, windows) = office(bench, "lesnaya").await;
    let ledger = Ledger::default();
    let mut receptions = Receptions::start(&ledger, windows, BRISK);
    receptions.more(6).await;
    any_moment(bench).await;
    let fault = bench.fault("the office's line is cut");
    server.link.cut();
    server.until("half a backlog", |status| status.untold >= BACKLOG / 2).await;
    let mut old = server.clone_disk(bench.cluster()).await;
    ledger.apply_by_portal(bench.cluster(), &server.office).await;
    server.until("a backlog", |status| status.untold >= BACKLOG).await;
    receptions.pace(CALM);

    let before = server.synced(bench.cluster()).await;
    bench.note("the line is back, and narrow");
    server.link.narrow(NARROW_KILOBITS, Duration::from_millis(20));
    server.link.restore();
    server.wait_synced(bench.cluster(), before).await;
    any_moment(bench).await;
    server.link.silence();
    let status = server.until("the line is down", |status| !status.line_up).await;
    let synced = server.synced(bench.cluster()).await - before;
    bench.note(format!("it breaks again, with {synced} entries told and {} not", status.untold));
    bench.injected("tellings-broken-off", u64::from(synced < BACKLOG));

    receptions.pace(BRISK);
    receptions.more(6).await;
    any_moment(bench).await;
    bench.note("the machine is killed, and opened with its recovery code");
    server.reopen().await;
    bench.injected("machines-killed", 1);
    receptions.more(6).await;
    receptions.pace(CALM / 4);
    server.link.narrow(0, Duration::ZERO);
    server.link.restore();
    bench.fault_ended(fault);
    server.settled().await;

    let fault = bench.fault("an old copy of the machine is started");
    old.run();
    let status =
        old.until("the old copy is judged", |status| status.state == "fenced" || status.line_up).await;
    bench.injected("old-copies", 1);
    bench.check(Invariant::Refused, status.state == "fenced", format!("the old copy is {}", status.state));
    receptions.more(6).await;
    old.kill();
    bench.fault_ended(fault);
    receptions.finish().await;
    ledger.apply_by_portal(bench.cluster(), &server.office).await;
    check_offices(bench, &ledger, &[&server]).await;
}
