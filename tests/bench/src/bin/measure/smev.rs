//! Measures round trips of signed messages through one SMEV connector (R-I1), and the effect of a backlog of
//! answers on other commands. Three nodes, the connector, the signer and the emulator share the host. Each
//! message takes three signed calls and two signature checks. The connector has the priority that a node gives
//! it, and so has the emulator, which stands for another host.

use crate::{
    stats::{baseline, paced, percentile, ratio, resident_mib, summary, within_target},
    timers::officers,
};
use okno_client::v1 as proto;
use okno_e2e::{
    cluster::Cluster,
    desk::Desk,
    eventually,
    rig::{CHANNEL, Rig},
};
use serde_json::{Value, json};
use std::{
    cell::Cell,
    time::{Duration, Instant},
};

/// Number of requests that each case sends in one call.
const CLICK: u64 = 4;
/// Officers who click at once.
const SENDERS: usize = 16;
/// Commands per second of the officers' background load.
const RATE: u32 = 100;
/// The longest time for which officers work beside the backlog. The rest is taken in without them.
const BESIDE_MAX: Duration = Duration::from_secs(90);
/// Timeout for a run that makes no progress.
const WITHIN: Duration = Duration::from_secs(3_600);

async fn stats(admin: &Desk) -> proto::ChannelFigures {
    let request = proto::ShowChannelRequest { channel: CHANNEL.into(), read: None };
    admin.call(request).await.expect("the channel is there").figures.unwrap_or_default()
}

async fn until(admin: &Desk, what: &str, holds: impl Fn(&proto::ChannelFigures) -> bool) {
    eventually(what, WITHIN, async || {
        let figures = stats(admin).await;
        assert_eq!((figures.dead, figures.parked), (0, 0), "{figures:?}");
        if holds(&figures) { Ok(()) } else { Err(figures) }
    })
    .await;
}

/// Makes every case send `CLICK` requests for its applicant's charges. Returns the total number of requests.
async fn send_requests(cluster: &Cluster, cases: &[String]) -> u64 {
    let (clients, next) = (crate::clients(cluster), Cell::new(0));
    let request = proto::KindRequest { kind: "gmp.charges-by-payer".into(), ..Default::default() };
    let senders = (0..SENDERS).map(async |n| {
        while let Some(case) = cases.get(next.replace(next.get() + 1)) {
            let requests = vec![request.clone(); CLICK as usize];
            let send_requests =
                proto::AskKindsRequest { case_id: case.clone(), requests, ..Default::default() };
            crate::write(&clients[n % clients.len()], send_requests).await;
        }
    });
    futures::future::join_all(senders).await;
    cases.len() as u64 * CLICK
}

/// Waits until a sample of the cases have all their answers.
async fn answered(cluster: &Cluster, cases: &[String]) {
    let auditor = cluster.admin();
    for case in cases.iter().step_by(cases.len() / 50 + 1).chain(cases.last()) {
        eventually("a case's answers", WITHIN, async || {
            let request = proto::ListExchangesRequest { case_id: case.clone(), read: None };
            let exchanges = auditor.call(request).await.expect("a case is read").exchanges;
            assert!(
                exchanges.iter().all(|one| ["sent", "answered"].contains(&one.state.as_str())),
                "{exchanges:?}"
            );
            if exchanges.iter().all(|one| one.state == "answered") { Ok(()) } else { Err(case) }
        })
        .await;
    }
}

/// Gives all threads of a process the background priority. Later threads inherit it.
fn lower_priority(process: u32) {
    // The main thread goes first, because it may be starting the others.
    assert!(okno_storage::priority::lower(process), "the priority cannot be lowered");
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).expect("it runs");
    for thread in threads.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok()) {
        okno_storage::priority::lower(thread);
    }
}

pub async fn smev(messages: u64, backlog: u64) -> Value {
    let mut cluster = Cluster::prepare(3);
    // Use the redelivery time that the real SMEV is believed to have.
    let mut rig = Rig::prepare(&cluster, &["--order", r#"{"do":"redeliver","ms":600000}"#]).await;
    rig.set("connector", "workers", 32);
    cluster.start_all();
    let leader = cluster.wait_ready().await.0;
    cluster.fill().await;
    rig.connect(&cluster).await;
    rig.exchange_pids().into_iter().for_each(lower_priority);
    let (admin, clients) = (cluster.admin(), crate::clients(&cluster));
    let cases = crate::open_cases(&clients, messages.div_ceil(CLICK), 0).await;
    let begun = Instant::now();
    let messages = send_requests(&cluster, &cases).await;
    until(&admin, "all answers", |figures| figures.ended_total >= messages).await;
    rig.counted("accepted", messages).await;
    let seconds = begun.elapsed().as_secs_f64();
    answered(&cluster, &cases).await;
    eprintln!("{messages} messages in {seconds:.1} s");

    // The baseline comes first, so that the backlog cannot affect it.
    let mut workers = officers(&cluster, leader, 0);
    let usual = baseline(&mut workers, RATE).await;
    rig.order(json!({"do": "hold"})).await;
    let cases = crate::open_cases(&clients, backlog.div_ceil(CLICK), 100_000).await;
    let begun = Instant::now();
    let backlog = send_requests(&cluster, &cases).await;
    until(&admin, "all requests at SMEV", |figures| u64::from(figures.awaiting) >= backlog).await;
    let (sending, leader_mib) = (begun.elapsed().as_secs_f64(), resident_mib(&cluster, leader));
    eprintln!("{backlog} requests sent in {sending:.1} s");
    rig.order(json!({"do": "release"})).await;
    let (begun, mut beside) = (Instant::now(), Vec::new());
    let mut left = backlog;
    while left > 0 && begun.elapsed() < BESIDE_MAX {
        beside.extend(paced(&mut workers, RATE, 1).await);
        left = stats(&admin).await.live.into();
    }
    let (beside_seconds, taken_beside) = (begun.elapsed().as_secs_f64(), backlog - left);
    let met = within_target(taken_beside, begun.elapsed(), &beside, &usual);
    eprintln!(
        "{taken_beside} answers in {beside_seconds:.0} s beside {}; usual {}",
        summary(&beside),
        summary(&usual)
    );
    until(&admin, "the backlog is taken in", |figures| figures.live == 0).await;
    let taking = begun.elapsed().as_secs_f64();
    rig.drained().await;
    answered(&cluster, &cases).await;
    let (counts, figures) = (rig.counts().await, stats(&admin).await);
    assert!(counts["requests"] == messages + backlog && figures.letters == 0, "{counts} {figures:?}");
    let rate = |count: u64, seconds: f64| (count as f64 / seconds).round();
    json!({
        "measurement": "smev",
        "messages": messages,
        "there_and_back_a_second": rate(messages, seconds),
        "backlog": backlog,
        "sent_a_second": rate(backlog, sending),
        "leader_mib_while_all_wait": leader_mib,
        "taken_in_seconds": taking.round(),
        "taken_in_a_second": rate(backlog, taking),
        "taken_in_a_second_beside_officers": rate(taken_beside, beside_seconds),
        "within_target": met,
        "commands_a_second_wanted": RATE,
        "usual": summary(&usual),
        "beside_the_backlog": summary(&beside),
        "p99_ratio": ratio(percentile(&beside, 99), percentile(&usual, 99)),
    })
}
