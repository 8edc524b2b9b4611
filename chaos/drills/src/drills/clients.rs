//! Drills with clients that die or hang while holding streams open, and clients that repeat requests.

use crate::bench::Bench;
use crate::drill::{Drill, Need};
use crate::drills::process::{NEXT_WRITE_WITHIN, REDUNDANT_WITHIN, SOME_WRITES};
use crate::harness::cluster::{bare, sibling};
use crate::harness::plan::Plan;
use crate::harness::process::Process;
use crate::harness::{desk, eventually, people};
use okno_checks::invariants::Invariant;
use okno_client::{CallError, v1 as proto};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::process::Stdio;
use std::time::Duration;

pub const WORKSTATION_LOST: Drill = Drill {
    name: "workstation-lost",
    faults: &[35],
    needs: &[Need::Root, Need::Oknoctl],
    scenario: "Twenty clients hold streams of changes open; half of them are killed (SIGKILL), the others stand still \
               (SIGSTOP) with their connections open while changes come.",
    expected: "Nobody else notices: the nodes let the dead go, hold back for the standing ones no more than their bounds \
               allow, and the work goes on.",
    run: |bench| Box::pin(workstation_lost(bench)),
};

const WATCHERS: usize = 20;
/// The time within which nodes must drop a dead client. The kernel closes its connection, and the node
/// notices at once or at its next write.
const LET_GO_WITHIN: Duration = Duration::from_secs(20);
/// How long changes accumulate for the paused clients.
const MEANWHILE: Duration = Duration::from_secs(5);

async fn workstation_lost(bench: &mut Bench) {
    bench.injected("client-killed", 0);
    bench.injected("client-paused", 0);
    bench.start(Plan::default()).await;
    let scratch = bench.cluster().scratch().to_owned();
    let output = |watcher: usize| scratch.join(format!("watcher-{watcher}.txt"));
    let mut watchers = Vec::new();
    for watcher in 0..WATCHERS {
        let mut command = bare(&sibling("oknoctl"));
        let file = &bench.cluster().file;
        let endpoints: Vec<String> = file.nodes.iter().map(|entry| entry.clients.to_string()).collect();
        let auditor = &file.identities["auditor/revizor"];
        command
            .args(["--endpoints", &endpoints.join(","), "--cluster", &file.cluster, "--ca"])
            .arg(&file.authorities["clients"].certificate)
            .arg("--cert")
            .arg(&auditor.certificate)
            .arg("--key")
            .arg(&auditor.key)
            .args(["case", "watch", "--office", people::BUSY_OFFICE])
            .stdin(Stdio::null())
            .stdout(File::create(output(watcher)).expect("the drill's folder is writable"))
            .stderr(Stdio::null());
        watchers.push(Process::start(command, "oknoctl").expect("oknoctl can be started"));
    }
    eventually("every watcher has printed a change", LET_GO_WITHIN, async || {
        for watcher in &mut watchers {
            assert!(watcher.try_wait().is_none(), "a watcher ended by itself");
        }
        let is_silent = |watcher: &usize| output(*watcher).metadata().expect("the file exists").len() == 0;
        (0..WATCHERS).find(is_silent).map_or(Ok(()), Err)
    })
    .await;
    let own = sockets(watchers[..WATCHERS / 2].iter().map(Process::id));
    let nodes = Vec::from_iter(bench.cluster().processes().lock().expect("never poisoned").values().copied());
    let held = sockets(nodes.iter().copied()).into_iter().filter(|(_, ends)| {
        ends.as_ref().is_some_and(|(local, remote)| {
            own.values().flatten().any(|(from, to)| (from, to) == (remote, local))
        })
    });
    let held = Vec::from_iter(held.map(|(inode, _)| inode));
    assert!(held.len() >= WATCHERS / 2, "the nodes hold {} connections of the watchers", held.len());
    let fault = bench.fault(format!("{} clients are killed, {} stand still", WATCHERS / 2, WATCHERS / 2));
    let paused = watchers.split_off(WATCHERS / 2);
    for watcher in &paused {
        watcher.signal(libc::SIGSTOP);
        bench.injected("client-paused", 1);
    }
    for mut watcher in watchers {
        watcher.kill();
        watcher.wait();
        bench.injected("client-killed", 1);
    }
    bench.recovered(fault, NEXT_WRITE_WITHIN).await;
    eventually("the nodes let the dead go", LET_GO_WITHIN, async || {
        let open = sockets(nodes.iter().copied());
        held.iter().find(|inode| open.contains_key(*inode)).map_or(Ok(()), Err)
    })
    .await;
    tokio::time::sleep(MEANWHILE).await;
    let ids = bench.cluster().ids();
    bench.reads_and_writes(&ids, 3).await;
    drop(paused);
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
}

/// Returns the inodes of the sockets that these processes hold, with the local and remote address of each TCP connection.
fn sockets(processes: impl Iterator<Item = u32>) -> BTreeMap<String, Option<(String, String)>> {
    let table = fs::read_to_string("/proc/net/tcp").expect("Linux lists its connections");
    let rows = Vec::from_iter(table.lines().map(|line| Vec::from_iter(line.split_whitespace())));
    let files = processes.flat_map(|id| fs::read_dir(format!("/proc/{id}/fd")).expect("the process runs"));
    let socket = |file: fs::DirEntry| {
        let target = fs::read_link(file.path()).ok()?;
        let inode = target.to_str()?.strip_prefix("socket:[")?.trim_end_matches(']');
        let row = rows.iter().find(|row| row.get(9) == Some(&inode));
        Some((inode.to_owned(), row.map(|row| (row[1].to_owned(), row[2].to_owned()))))
    };
    files.flatten().filter_map(socket).collect()
}

pub const REPLAYED_IDS: Drill = Drill {
    name: "replayed-ids",
    faults: &[38],
    needs: &[],
    scenario: "Requests that succeeded are made again under their ids: at every node, after the leader was killed, after \
               all nodes were restarted; and with other contents, and by somebody else.",
    expected: "The same answer every time and one effect; other contents under a known id are refused by name; an id of \
               somebody else's is another request.",
    run: |bench| Box::pin(replayed_ids(bench)),
};

struct Replay {
    open: proto::OpenCaseRequest,
    case: String,
    add: proto::AddDocumentRequest,
    number: u32,
    index: u64,
}

async fn replayed_ids(bench: &mut Bench) {
    bench.injected("replay", 0);
    bench.injected("reuse", 0);
    bench.start(Plan::default()).await;
    let officer = bench.cluster().officer();
    let mut open = desk::open(people::QUIET_OFFICE, 1);
    open.meta = desk::meta(uuid::Uuid::now_v7(), 1);
    let opened = officer.call(open.clone()).await.expect("a case is opened");
    let mut add = desk::document(&opened.case_id, "once");
    add.meta = desk::meta(uuid::Uuid::now_v7(), 1);
    let added = officer.call(add.clone()).await.expect("a document is taken");
    let index = |meta: &Option<proto::WriteMeta>| meta.as_ref().map_or(0, |meta| meta.applied_index);
    let replay =
        Replay { open, case: opened.case_id, add, number: added.document_number, index: index(&added.meta) };
    replay_requests(bench, &replay, "at once").await;

    let leader = bench.cluster().leader().await;
    let fault = bench.fault(format!("node {leader}, the leader, is killed"));
    bench.cluster().kill(leader);
    bench.recovered(fault, NEXT_WRITE_WITHIN).await;
    replay_requests(bench, &replay, "after the leader was lost").await;
    bench.cluster().start_node(leader);
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    bench.cluster().wait_ready().await;

    let fault = bench.outage("all nodes are killed and started");
    bench.cluster().kill_all();
    bench.cluster().start_all();
    bench.fault_ended(fault);
    bench.recovered(fault, REDUNDANT_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    bench.cluster().wait_ready().await;
    replay_requests(bench, &replay, "after a restart of all").await;

    // The same request id from a different principal is a different request.
    let mut theirs = desk::open(people::BUSY_OFFICE, 900_000);
    theirs.meta.clone_from(&replay.open.meta);
    theirs.office = people::QUIET_OFFICE.into();
    let stranger = bench.cluster().desk("operator", &people::writer(0));
    let answer = stranger.call(theirs).await;
    let apart = match &answer {
        Ok(opened) => opened.case_id != replay.case,
        // This caller works in another office, so a refusal is fine as long as it is not about the id.
        Err(error) => matches!(error, CallError::Refused(_)) && error.reason() != "REQUEST_ID_REUSED",
    };
    bench.check(Invariant::OnceARequest, apart, "somebody else's request of the same id is another one");
}

async fn replay_requests(bench: &mut Bench, replay: &Replay, when: &str) {
    for node in bench.cluster().running() {
        let own = bench.cluster().desk_at(node, "operator", people::OFFICER);
        let opened = own.call(replay.open.clone()).await;
        let same = opened.as_ref().is_ok_and(|answer| answer.case_id == replay.case);
        bench.check(Invariant::OnceARequest, same, format!("opening again at node {node} {when}"));
        let added = own.call(replay.add.clone()).await;
        let same = added.as_ref().is_ok_and(|answer| {
            let index = answer.meta.as_ref().map_or(0, |meta| meta.applied_index);
            answer.document_number == replay.number && index == replay.index
        });
        bench.check(Invariant::OnceARequest, same, format!("adding again at node {node} {when}"));
        bench.injected("replay", 2);
        let mut other = desk::document(&replay.case, "another");
        other.meta.clone_from(&replay.add.meta);
        let refused = own.call(other).await;
        let named = refused.as_ref().is_err_and(|error| error.reason() == "REQUEST_ID_REUSED");
        bench.check(Invariant::OnceARequest, named, format!("other contents at node {node} {when}"));
        bench.injected("reuse", 1);
    }
    let case = bench.cluster().officer().case(&replay.case).await.expect("the case is there");
    let detail = format!("{} documents {when}", case.documents.len());
    bench.check(Invariant::OnceARequest, case.documents.len() == 1, detail);
}
