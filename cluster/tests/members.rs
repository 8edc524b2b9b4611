//! Tests membership changes on whole nodes: learners are promoted, members that lack truncated entries get a
//! snapshot, and removed nodes close themselves.
#![allow(clippy::disallowed_methods, reason = "whole nodes run in real time")]

use crate::support::{
    Disk, HomeDisk, TestNode, commit, eventually, free_address, init, init_home, leader, proposal, settings,
};
use bytes::Bytes;
use okno_cluster::{
    AddressOverrides, ChangeError, ClusterSettings, FEATURE_LEVEL, MembersChanged, NodePhase,
    api::{ProposalOutcome, Proposer},
};
use okno_storage::{
    commit::CommitId,
    engine::Engine,
    error::StorageError,
    identity::{Identity, Member},
    level::BASE,
    members::{MemberChange, MemberRefusal},
    memory::MemoryEngine,
    snapshot::{Candidate, DatabaseHome, Manifest, Receiver, SnapshotError, SnapshotOrigin, Source, Staging},
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

/// Returns settings that retain so little log that a joining node needs a snapshot.
fn short() -> ClusterSettings {
    let mut short = settings();
    short.raft.keep_log_for = Some(Duration::from_secs(1));
    short.raft.keep_log_entries = 40;
    short.raft.keep_log_bytes = Some(okno_settings::Bytes(4_000));
    short
}

fn metric(node: &TestNode, name: &str) -> f64 {
    node.handle.metrics().into_iter().find(|(n, _)| *n == name).map_or(-1.0, |(_, value)| value)
}

/// Waits for a node's first snapshot, and returns their number. A snapshot's state is visible before it is counted.
async fn installed(node: &TestNode) -> u64 {
    eventually("a snapshot is installed", || metric(node, "snapshots_installed_total") >= 1.0).await;
    metric(node, "snapshots_installed_total") as u64
}

/// Starts a single-node cluster at a feature level that allows membership changes.
async fn one() -> (HomeDisk, TestNode, Vec<Member>) {
    let disk = init_home(1, &[]).await;
    let mut node = TestNode::start_home(&disk, short()).await;
    raised(&mut node).await;
    let founders = vec![Member { node_id: 1, peer_address: disk.address.clone() }];
    (disk, node, founders)
}

/// Waits until the node leads at a feature level that allows membership changes.
async fn raised(node: &mut TestNode) {
    leader(&[node]).await;
    eventually("the level of the first release", || node.handle.level() >= BASE).await;
}

/// Commits `count` cases on the leader, each in its own lane.
async fn work(node: &mut TestNode, from: u64, count: u64) {
    let term = node.handle.role().term;
    for i in from..from + count {
        let (_, data) = commit(&format!("case/{i}"), term, CommitId::NONE, 200);
        node.handle.propose(vec![proposal(i, 1, term, data)]).expect("room");
    }
    let settled = node.settled(usize::try_from(count).expect("small")).await;
    assert!(settled.iter().all(|s| matches!(s.outcome, ProposalOutcome::Applied { .. })), "{settled:?}");
}

/// Requests a change, retrying while another is in progress. The table shows a change shortly before it is
/// settled.
async fn change_members(node: &TestNode, change: MemberChange) -> Result<MembersChanged, ChangeError> {
    let started = Instant::now();
    loop {
        match node.handle.change_members(change.clone(), false).await {
            Err(ChangeError::InFlight) if started.elapsed() < Duration::from_secs(30) => {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            answer => return answer,
        }
    }
}

fn voters(node: &TestNode) -> Vec<u64> {
    node.handle.members().voters().collect()
}

async fn equal(nodes: &[&TestNode]) {
    eventually("equal chains", || {
        let all: Vec<_> = nodes.iter().map(|n| n.handle.status()).map(|s| (s.applied, s.chain)).collect();
        all.windows(2).all(|w| w[0] == w[1])
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_becomes_three_and_one_again() {
    let (_disk, mut one, founders) = one().await;
    work(&mut one, 1, 400).await;
    eventually("the log is cut", || metric(&one, "raft_log_first_index") > 100.0).await;

    // The second node is added, gets a snapshot and is promoted by the leader.
    let second = init_home(2, &founders).await;
    let two = TestNode::start_home(&second, short()).await;
    let add = |id: u64, disk: &HomeDisk| MemberChange::AddLearner {
        node_id: id,
        peer_address: disk.address.clone(),
        incarnation: None,
    };
    let tried = one.handle.change_members(add(2, &second), true).await.expect("can be");
    assert_eq!((tried.index, tried.plan.after.voters, tried.plan.after.learners), (None, vec![1], vec![2]));
    assert!(one.handle.members().get(2).is_none(), "only tried");
    let added = change_members(&one, add(2, &second)).await.expect("added");
    assert!(added.index.is_some());
    eventually("the second is a voter", || voters(&one) == [1, 2] && voters(&two) == [1, 2]).await;
    assert_eq!(
        change_members(&one, add(2, &second)).await,
        Err(ChangeError::Refused(MemberRefusal::Already(2)))
    );
    assert_eq!(installed(&two).await, 1, "it lacked what was cut");
    equal(&[&one, &two]).await;

    // The third node joins under load.
    let third = init_home(3, &founders).await;
    let three = TestNode::start_home(&third, short()).await;
    change_members(&one, add(3, &third)).await.expect("added");
    work(&mut one, 1_000, 400).await;
    eventually("three voters", || [&one, &two, &three].iter().all(|n| voters(n) == [1, 2, 3])).await;
    equal(&[&one, &two, &three]).await;
    let status = three.handle.status();
    assert!(status.members.len() == 3 && status.members.iter().all(|m| !m.learner));

    // A follower refuses membership changes, and a leader transfers leadership before it is removed.
    assert_eq!(
        change_members(&two, MemberChange::Remove { node_id: 3 }).await,
        Err(ChangeError::NotLeader { leader: Some(1) })
    );
    let gone = change_members(&one, MemberChange::Remove { node_id: 1 }).await;
    let Err(ChangeError::NotLeader { leader: Some(next) }) = gone else { panic!("{gone:?}") };
    assert!(next != 1);
    let mut successor = if next == 2 { two } else { three };
    let other = 5 - next;
    eventually("the heir is ready", || successor.leads()).await;
    eventually("it hears the others", || {
        // The removal is refused until enough members have been heard from.
        successor.handle.status().members.iter().all(|m| m.connected && m.clock_offset_ms.is_some())
    })
    .await;
    let mut removed = change_members(&successor, MemberChange::Remove { node_id: 1 }).await;
    let until = Instant::now() + crate::support::TIMEOUT;
    while removed.is_err() && Instant::now() < until {
        tokio::time::sleep(Duration::from_millis(50)).await;
        removed = change_members(&successor, MemberChange::Remove { node_id: 1 }).await;
    }
    removed.expect("removed");
    eventually("the removed closes itself", || {
        matches!(&*one.handle.phases().borrow(), NodePhase::Quarantined { reason, .. } if reason.starts_with("removed"))
    })
    .await;
    assert_eq!(
        successor.handle.change_members(add(1, &second), true).await,
        Err(ChangeError::Refused(MemberRefusal::IdUsed(1)))
    );

    // Shrink to one member, which cannot be removed.
    change_members(&successor, MemberChange::Remove { node_id: other }).await.expect("removed");
    assert_eq!(voters(&successor), [next]);
    assert!(matches!(
        change_members(&successor, MemberChange::Remove { node_id: next }).await,
        Err(ChangeError::QuorumWouldBeLost(_))
    ));
    work(&mut successor, 5_000, 10).await;
    for node in [one, successor] {
        assert!(node.fatal.0.lock().is_empty());
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lagging_member_gets_a_snapshot_and_starts_from_it() {
    let (_disk, one, founders) = one().await;
    let second = init_home(2, &founders).await;
    let two = TestNode::start_home(&second, short()).await;
    let change =
        MemberChange::AddLearner { node_id: 2, peer_address: second.address.clone(), incarnation: None };
    change_members(&one, change).await.expect("added");
    eventually("two voters", || voters(&one) == [1, 2] && voters(&two) == [1, 2]).await;
    let third = init_home(3, &founders).await;
    let three = TestNode::start_home(&third, short()).await;
    let change =
        MemberChange::AddLearner { node_id: 3, peer_address: third.address.clone(), incarnation: None };
    change_members(&one, change).await.expect("added");
    eventually("three voters", || voters(&three) == [1, 2, 3]).await;

    // Keep the node down for longer than the log is retained.
    three.stop().await;
    // Usually the first one leads.
    eventually("one of the two leads", || one.leads() || two.leads()).await;
    let (mut leader, two) = if one.leads() { (one, two) } else { (two, one) };
    work(&mut leader, 1, 300).await;
    // Either member may lead when the third returns.
    for node in [&leader, &two] {
        eventually("the log is cut", || metric(node, "raft_log_first_index") > 200.0).await;
    }
    let back = TestNode::start_home(&third, short()).await;
    equal(&[&leader, &two, &back]).await;
    installed(&back).await;
    back.stop().await;

    // The node restarts from the database that `identity` now names.
    let identity = Identity::open(Box::new(third.medium.clone())).expect("memory");
    assert_ne!(identity.record().live_directory, "db");
    drop(identity);
    work(&mut leader, 10_000, 5).await;
    let again = TestNode::start_home(&third, short()).await;
    equal(&[&leader, &two, &again]).await;
    for node in [leader, two, again] {
        assert!(node.fatal.0.lock().is_empty());
        node.stop().await;
    }
}

/// A home whose first snapshot is corrupted at the sender. Later ones are intact.
struct CorruptingHome {
    home: Arc<dyn DatabaseHome>,
    taken: AtomicU64,
}

/// A snapshot source that flips one byte of each file.
struct CorruptSource(Arc<dyn Source>);

impl Source for CorruptSource {
    fn manifest(&self) -> &Manifest {
        self.0.manifest()
    }
    fn read(&self, file: usize, offset: u64, max: usize) -> Result<Bytes, StorageError> {
        let mut bytes = self.0.read(file, offset, max)?.to_vec();
        if let Some(byte) = bytes.first_mut().filter(|_| offset == 0) {
            *byte ^= 1;
        }
        Ok(bytes.into())
    }
}

impl DatabaseHome for CorruptingHome {
    fn engine(&self) -> Arc<dyn Engine> {
        self.home.engine()
    }
    fn take(
        &self,
        of: &SnapshotOrigin,
        pace: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Arc<dyn Source>, SnapshotError> {
        let whole = self.home.take(of, pace)?;
        let first = self.taken.fetch_add(1, Relaxed) == 0;
        Ok(if first { Arc::new(CorruptSource(whole)) } else { whole })
    }
    fn incoming(&self) -> Result<Box<dyn Staging>, StorageError> {
        self.home.incoming()
    }
    fn candidate(&self, receiver: Receiver) -> Result<Candidate, SnapshotError> {
        self.home.candidate(receiver)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_corrupted_at_its_sender_is_not_resent_forever() {
    let disk = init_home(1, &[]).await;
    let rotten =
        |home| -> Arc<dyn DatabaseHome> { Arc::new(CorruptingHome { home, taken: AtomicU64::new(0) }) };
    let mut one = TestNode::start_home_as(&disk, short(), rotten).await;
    raised(&mut one).await;
    work(&mut one, 1, 400).await;
    eventually("the log is cut", || metric(&one, "raft_log_first_index") > 100.0).await;
    let founders = vec![Member { node_id: 1, peer_address: disk.address.clone() }];
    let second = init_home(2, &founders).await;
    let two = TestNode::start_home(&second, short()).await;
    let change =
        MemberChange::AddLearner { node_id: 2, peer_address: second.address.clone(), incarnation: None };
    change_members(&one, change).await.expect("added");
    eventually("the second is a voter", || voters(&one) == [1, 2] && voters(&two) == [1, 2]).await;
    assert_eq!(installed(&two).await, 1);
    assert!(metric(&one, "snapshots_failed_total") >= 1.0 && metric(&one, "snapshots_taken_total") >= 2.0);
    equal(&[&one, &two]).await;
    for node in [one, two] {
        assert!(node.fatal.0.lock().is_empty());
        node.stop().await;
    }
}

/// All members have new addresses, but only one was given them. It dials the others, they learn its address
/// from its hello, and as leader it commits the new addresses.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_at_new_addresses_find_each_other() {
    let mut disks: Vec<Disk<MemoryEngine>> = init(3).await;
    let mut nodes = Vec::new();
    for disk in &disks {
        nodes.push(TestNode::start(disk).await);
    }
    eventually("a new cluster's level", || nodes.iter().all(|n| n.handle.level() == FEATURE_LEVEL)).await;
    let ends = nodes.iter().map(|n| n.handle.status()).map(|s| (s.term, s.last_index)).max();
    for node in nodes.drain(..) {
        node.stop().await;
    }
    for disk in &mut disks {
        disk.address = free_address().await;
    }
    let addresses = (1..).zip(disks.iter().map(|disk| disk.address.clone())).collect();
    let overrides = AddressOverrides { since: ends.expect("three"), addresses };
    nodes.push(TestNode::start_with_overrides(&disks[0], overrides).await);
    for disk in &disks[1..] {
        nodes.push(TestNode::start(disk).await);
    }
    while !nodes[0].leads() {
        let now = leader(&nodes.iter().collect::<Vec<_>>()).await;
        // Another node may have been elected first.
        let _ = nodes[now].handle.transfer_leader(Some(1)).await;
    }
    let at = |node: &TestNode, place: usize| {
        let members = node.handle.members();
        members.current[place].peer_address == disks[place].address
    };
    eventually("the table has the new addresses", || nodes.iter().all(|n| (0..3).all(|place| at(n, place))))
        .await;
    eventually("all are connected", || {
        nodes.iter().all(|n| n.handle.status().members.iter().filter(|m| m.connected).count() >= 2)
    })
    .await;
    // An address can be probed before it is used.
    assert_eq!(nodes[0].handle.probe_address(2, &disks[1].address).await, None);
    assert!(nodes[0].handle.probe_address(2, &free_address().await).await.is_some());
    for node in nodes {
        node.stop().await;
    }
}
