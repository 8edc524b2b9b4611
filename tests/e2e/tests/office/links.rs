//! Tests failures of an office's link, and of the cluster behind it, while visitors are received. Each test
//! finally compares the visitors' receipts with the cluster. As root, the office server runs in a network
//! namespace.

use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_drills::load::visitors::{Ledger, Receptions};
use okno_e2e::cluster::Cluster;
use okno_e2e::members::oknoctl;
use okno_e2e::office::{self, Hall, OfficeServer, Setup, Time, Window};
use okno_e2e::{PATIENCE, desk, eventually, queue};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tokio::time::sleep;

const OFFICE: &str = "lesnaya";
const DAY: Duration = Duration::from_secs(24 * 3_600);
/// Visitors at each of three windows: more than two sync requests can hold.
const BACKLOG: usize = 20;

async fn centre(cluster: &Cluster, time: Option<&Time>) -> (OfficeServer, Hall, Vec<Window>) {
    let hall = Hall::create(cluster, OFFICE, 3).await;
    let namespace = office::namespaces_here();
    if !namespace {
        eprintln!("no network namespaces here: the line goes through this process");
    }
    let setup = Setup { office: OFFICE.to_owned(), namespace, time: time.cloned(), ..Setup::default() };
    let server = OfficeServer::start(cluster, setup).await;
    let windows = hall.windows(&server.server()).await;
    (server, hall, windows)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_then_flapping_link_costs_seconds_and_loses_no_document() {
    let cluster = Cluster::start(3).await;
    let (server, _, windows) = centre(&cluster, None).await;
    let ledger = Ledger::default();
    let case = windows[0].officer.call(desk::open(OFFICE, ledger.visitor())).await.unwrap().case_id;

    server.settled().await;
    server.link.silence();
    let broken = Instant::now();
    windows[0].officer.add(&case, "после обрыва").await.unwrap();
    let waited = broken.elapsed();
    eprintln!("from the silent line to the next accepted command: {waited:?}");
    // `measure office` checks the 3 s limit on an idle machine. Waiting for TCP or ping timeouts would exceed
    // even this bound.
    assert!(waited < Duration::from_secs(6), "{waited:?}");
    server.until("one thing to send", |status| status.state == "alone" && status.things == 1).await;
    let began = Instant::now();
    windows[0].officer.step(&case, Step::Accept(proto::AcceptStep {})).await.unwrap();
    ledger.record(&office::receipt(&windows[0].officer, &case, began.elapsed()).await.unwrap());

    // Flap in two ten-second rounds, then with outages close to the office's timeout and uptimes too short to
    // finish a sync.
    let mut receptions = Receptions::start(&ledger, windows, Duration::from_millis(200));
    let rounds = [(5_000, 5_000), (5_000, 5_000), (1_500, 1_900), (300, 2_200), (60, 500)];
    for (round, (up_ms, down_ms)) in rounds.into_iter().enumerate() {
        server.link.restore();
        sleep(Duration::from_millis(up_ms)).await;
        [office::WanLink::silence, office::WanLink::cut, office::WanLink::unplug][round % 3](&server.link);
        sleep(Duration::from_millis(down_ms)).await;
        receptions.more(1).await;
    }
    server.link.restore();
    server.settled().await;
    receptions.more(3).await;
    eprintln!("the longest of {} receptions: {:?}", ledger.receipts(), receptions.finish().await);
    server.settled().await;
    ledger.assert_on(&cluster).await;
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_is_lost_during_a_sync() {
    let mut cluster = Cluster::start(3).await;
    let (server, _, windows) = centre(&cluster, None).await;
    let ledger = Ledger::default();
    server.link.silence();
    ledger.receive_all(&windows, BACKLOG).await;
    ledger.apply_by_portal(&cluster, OFFICE).await;
    let (before, backlog) = (server.synced(&cluster).await, server.status().await.unwrap().untold);

    let mut receptions = Receptions::start(&ledger, windows, Duration::from_secs(2));
    let leader = cluster.leader().await;
    server.link.narrow(256, Duration::from_millis(20));
    server.link.restore();
    let told = server.wait_synced(&cluster, before).await - before;
    cluster.kill(leader);
    assert!(told < backlog, "all {backlog} entries were told before the leader was lost");
    server.settled().await;
    receptions.more(1).await;
    receptions.finish().await;
    server.settled().await;
    cluster.start_node(leader);
    cluster.wait_ready().await;
    ledger.assert_on(&cluster).await;
    cluster.assert_alike().await;
}

/// Stops these nodes, and starts them from the backup as members of a new cluster.
async fn restore(cluster: &mut Cluster, target: &str, nodes: &[u64]) {
    let (of, id) = (cluster.file.cluster_id.to_string(), uuid::Uuid::new_v4().to_string());
    let mut line = format!("restore --of {of} --members {} --new-cluster {id}", cluster.founders());
    for node in nodes {
        cluster.kill(*node);
        cluster.wipe(*node);
        cluster.set_of(*node, "cluster", "id", id.as_str());
        line.push_str(&format!(" --to {node}={}", cluster.entry(*node).data.display()));
    }
    let arguments: Vec<&str> = line.split(' ').chain(["--from", target]).collect();
    oknoctl(cluster, &arguments).await.done();
    for node in nodes {
        cluster.start_node(*node);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_and_then_the_cluster_are_restored_from_a_backup_older_than_the_day() {
    let mut cluster = Cluster::prepare(3);
    let target = cluster.scratch().join("target").display().to_string();
    cluster.set("backup", "target", target.as_str());
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    // Disable the archive, with which a restore would include everything synced.
    cluster.set("backup", "archive", false);
    oknoctl(&cluster, &["backup", "init", "--target", &target]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let (server, _, windows) = centre(&cluster, None).await;
    let ledger = Ledger::default();
    ledger.receive_all(&windows, 1).await;
    server.settled().await;
    server.link.cut();
    server.wait("alone").await;
    eventually("a backup", PATIENCE, async || oknoctl(&cluster, &["backup", "now"]).await.result()).await;
    ledger.receive_all(&windows, 3).await;

    // A restored node responds at its old address, with old data and a new cluster id but no quorum. At first
    // no other node responds.
    restore(&mut cluster, &target, &[1]).await;
    eventually("the restored node", PATIENCE, async || cluster.status(1).await).await;
    [2, 3].into_iter().for_each(|node| cluster.pause(node));
    server.link.restore();
    let believed = server.within(Duration::from_secs(3), "a node is heard", |status| status.line_up).await;
    assert!(believed.is_err(), "the office takes the restored node for the cluster");
    [2, 3].into_iter().for_each(|node| cluster.resume(node));
    server.settled().await;
    ledger.assert_on(&cluster).await;

    // Numbers issued now are on visitors' receipts but in no backup.
    let lost = office::apply_by_portal(&cluster, OFFICE, ledger.visitor()).await.unwrap();
    server.link.cut();
    server.wait("alone").await;
    let offline = ledger.receive_all(&windows, 1).await;
    restore(&mut cluster, &target, &[1, 2, 3]).await;
    cluster.wait_ready().await;
    assert_eq!(server.synced(&cluster).await, 0, "the backup is of before the telling");
    let by_portal = ledger.apply_by_portal(&cluster, OFFICE).await;
    server.link.restore();
    server.wait_synced(&cluster, 0).await;
    server.settled().await;
    let linked = ledger.receive_all(&windows, 1).await;
    server.link.cut();
    let alone_again = ledger.receive_all(&windows, 1).await;
    server.link.restore();
    server.settled().await;
    ledger.assert_on(&cluster).await;
    let later = [offline, vec![by_portal], linked, alone_again].concat();
    assert!(later.iter().all(|receipt| receipt.number != lost.number), "{} was given again", lost.number);
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_nine_days_a_request_in_flight_at_link_loss_applies_once_with_its_original_deadlines() {
    let (cluster, time) = office::cluster(1).await;
    let (server, hall, windows) = centre(&cluster, Some(&time)).await;
    let (ledger, officer, auditor) =
        (Ledger::default(), &windows[0].officer, cluster.desk("auditor", "revizor"));
    let open = async || officer.call(desk::open(OFFICE, ledger.visitor())).await.unwrap().case_id;
    let accept = async |case: &str| {
        let began = Instant::now();
        officer.step(case, Step::Accept(proto::AcceptStep {})).await.unwrap();
        office::receipt(officer, case, began.elapsed()).await.unwrap()
    };
    let (added_to, accepted) = (open().await, open().await);

    // The cluster applies both commands but its responses are lost, so the office applies them again offline.
    server.settled().await;
    server.link.deafen();
    let (document, receipt) = tokio::join!(officer.add(&added_to, "через обрыв"), accept(&accepted));
    assert_eq!(document.unwrap(), 1);
    ledger.record(&receipt);
    eventually("both requests in the cluster", PATIENCE, async || {
        let (one, other) = (auditor.case(&added_to).await.unwrap(), auditor.case(&accepted).await.unwrap());
        if one.documents.len() == 1 && other.state() == proto::CaseState::Accepted {
            Ok(())
        } else {
            Err((one, other))
        }
    })
    .await;
    server.link.cut();
    let receipt = accept(&added_to).await;
    assert_eq!(receipt.documents, ["через обрыв"]);
    ledger.record(&receipt);

    let mut deadlines = BTreeSet::new();
    for _ in 0..3 {
        time.forward(3 * DAY);
        // For comparison, get the deadline that the cluster computes on the same day for an office in the
        // same town.
        let control = office::apply(&cluster.officer(), "tikhaya", ledger.visitor()).await.unwrap();
        let windows = hall.windows(&server.server()).await;
        let receipt = ledger.receive(&windows[0]).await.unwrap();
        assert_eq!(receipt.case.deadline, control.case.deadline);
        deadlines.insert(receipt.case.deadline.unwrap().date);
    }
    let status = server.status().await.unwrap();
    assert_eq!(status.state, "alone");
    server.link.restore();
    server.settled().await;
    eprintln!("deadlines of nine days: {deadlines:?}");
    ledger.assert_on(&cluster).await;
}
