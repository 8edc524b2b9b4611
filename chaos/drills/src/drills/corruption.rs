//! Drills that corrupt, truncate or delete one node's write-ahead log, SST files, manifest or identity file.
//!
//! The node is stopped, its files are damaged, and it is restarted. It must either detect the damage or serve
//! correct data, while the other two nodes keep serving. The intact files are then restored, which is safe
//! because the node did not take part meanwhile, and it catches up.

use crate::bench::{Bench, Fault};
use crate::disk::corrupt::{self, Kind, SavedData};
use crate::drill::{Drill, no_fault};
use crate::fate::{Fate, NodeObserver};
use crate::harness::plan::Plan;
use okno_checks::invariants::Invariant;
use okno_client::v1 as proto;
use rand::Rng;
use rand::seq::SliceRandom;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const NEXT_WRITE_WITHIN: Duration = Duration::from_secs(15);
const REDUNDANT_WITHIN: Duration = Duration::from_secs(45);
/// The time within which a restarted node must detect the damage.
const DECIDES_WITHIN: Duration = Duration::from_secs(20);
/// The number of writes before the fault, enough for the log to be corrupted in the middle.
const WRITES_BEFORE: u64 = 600;
/// The number of writes to wait for before restarting the node, so that it has something to catch up with.
const WRITES_MEANWHILE: u64 = 100;

pub const WAL_ROT: Drill = Drill {
    name: "wal-rot",
    faults: &[8],
    needs: &[],
    scenario: "One bit flips in the write-ahead log of a follower that was killed: in the middle of the newest file; in \
               both slots of its identity; near the end of the log.",
    expected: "In the middle: the node stops and says why. At the end: it stops, or what was cut off had not been promised \
               and it catches up. Without a readable identity it stops. The others serve.",
    run: |bench| Box::pin(wal_rot(bench)),
};

pub const SST_ROT: Drill = Drill {
    name: "sst-rot",
    faults: &[9],
    needs: &[],
    scenario: "One bit flips near the end of every table of a follower's database; then one among the rows of entities, and \
               all members digest their rows.",
    expected: "The node stops and says why: at its start, and at the latest when the rows are read. The others serve.",
    run: |bench| Box::pin(sst_rot(bench)),
};

pub const SCRUB_FINDS: Drill = Drill {
    name: "scrub-finds-rot",
    faults: &[9],
    needs: &[],
    scenario: "A bit flips among the rows of entities of a follower's, which nobody asks for; the node reads its store \
               through soon after its start.",
    expected: "Its scrubber finds the rot without anybody reading the row, and closes the node with reason and remedy. The \
               others serve.",
    run: |bench| Box::pin(scrub_finds(bench)),
};

pub const MANIFEST_LOST: Drill = Drill {
    name: "manifest-lost",
    faults: &[10],
    needs: &[],
    scenario: "A follower's MANIFEST is removed; cut to half; has a bit flipped; its CURRENT is removed; names nothing.",
    expected: "Each time the node stops and says why, and never begins anew with nothing. The others serve.",
    run: |bench| Box::pin(manifest_lost(bench)),
};

pub const WAL_LOST: Drill = Drill {
    name: "wal-lost",
    faults: &[11],
    needs: &[],
    scenario: "A follower's write-ahead log is cut to half; then all of it is removed.",
    expected: "Both times the node stops and says why: it had promised what is gone. The others serve.",
    run: |bench| Box::pin(wal_lost(bench)),
};

/// A stopped follower, with a copy of its intact data.
struct Victim {
    node: u64,
    data: PathBuf,
    intact: SavedData,
    fault: Fault,
}

/// The required reaction of a damaged node.
#[derive(Clone, Copy, PartialEq)]
enum Expect {
    /// The node must stop before it takes part in raft.
    EndAtStart,
    /// The node must stop at the latest when it reads the damaged data. Unread damage is harmless.
    EndWhenRead,
    /// The node may stop or serve. The final checks verify what it serves.
    ServeOrEnd,
}

async fn stop_follower(bench: &mut Bench, plan: Plan, gently: bool) -> Victim {
    bench.start(plan).await;
    bench.progress(WRITES_BEFORE, NEXT_WRITE_WITHIN).await;
    let leader = bench.cluster().leader().await;
    let followers: Vec<u64> = bench.cluster().ids().into_iter().filter(|node| *node != leader).collect();
    let node = *followers.choose(&mut bench.rng).expect("two followers");
    let fault = bench.fault(format!("node {node}, a follower, is ended; its files are damaged"));
    if gently {
        // A clean shutdown flushes everything to SST files.
        let status = bench.cluster().terminate(node).await;
        assert!(status.success(), "node {node} ended with {status}");
    } else {
        bench.cluster().kill(node);
    }
    let data = bench.cluster().entry(node).data.clone();
    let intact = SavedData::take(&data, bench.scratch());
    Victim { node, data, intact, fault }
}

/// Damages the node's files, starts it, checks its reaction, and restores the intact files. If the node took
/// part in raft meanwhile, it has acknowledged entries that those files lack, so it retains its current data
/// or stays down.
async fn damage(
    bench: &mut Bench,
    victim: &Victim,
    kind: &str,
    must: Expect,
    how: impl FnOnce(&mut Bench, &Path) -> String,
) {
    bench.injected(kind, 0);
    let node = victim.node;
    let done = how(bench, &victim.data);
    bench.injected(kind, 1);
    bench.note(done.clone());
    // Write more, so that the node's log reveals whether it took part.
    bench.progress(WRITES_MEANWHILE, NEXT_WRITE_WITHIN).await;
    let observer = NodeObserver::begin(bench, node).await;
    bench.cluster().start_node(node);
    let mut fate = observer.fate(bench, DECIDES_WITHIN).await;
    if must == Expect::EndWhenRead && matches!(fate, Fate::Serves) {
        // A marker makes the node read all its rows for a digest.
        let marker = bench.cluster().admin().call(proto::PlaceMarkerRequest { meta: None }).await;
        marker.expect("two nodes are enough for a marker");
        fate = observer.fate_of_serving(bench, DECIDES_WITHIN).await;
    }
    let took_part =
        matches!(fate, Fate::Serves | Fate::Undecided { .. } | Fate::Quarantined { took_part: true, .. });
    let safe = match must {
        Expect::EndAtStart => fate.stopped() && !took_part,
        Expect::EndWhenRead => fate.stopped(),
        Expect::ServeOrEnd => fate.is_safe(),
    };
    bench.note(format!("{kind}: node {node} {fate}"));
    bench.check(Invariant::StopsWhenWrong, safe, format!("{done}: node {node} {fate}"));
    let now = Instant::now();
    bench.served_since(now, NEXT_WRITE_WITHIN).await;
    if matches!(fate, Fate::Serves) && safe {
        return;
    }
    if !matches!(fate, Fate::Ended { .. }) {
        bench.cluster().kill(node);
    }
    if took_part {
        bench.absent(node, format!("{kind}: {fate}"));
        assert!(safe, "node {node} took part in spite of: {done}");
    } else {
        victim.intact.restore();
    }
}

/// Ends the fault and restarts the node on its intact files, unless it is running or marked absent.
async fn restore_follower(bench: &mut Bench, victim: Victim) {
    bench.fault_ended(victim.fault);
    if bench.absent.contains_key(&victim.node) {
        return;
    }
    if !bench.cluster().running().contains(&victim.node) {
        bench.note(format!("node {} starts on its intact files", victim.node));
        bench.cluster().start_node(victim.node);
    }
    bench.progress(WRITES_MEANWHILE, NEXT_WRITE_WITHIN).await;
    bench.redundant(victim.fault, REDUNDANT_WITHIN).await;
}

fn newest(data: &Path, kind: Kind) -> PathBuf {
    corrupt::files(data, kind)
        .pop()
        .unwrap_or_else(|| no_fault(format!("{} holds no {kind:?}", data.display())))
}

fn name(path: &Path) -> String {
    path.file_name().map_or_else(String::new, |name| name.to_string_lossy().into_owned())
}

async fn wal_rot(bench: &mut Bench) {
    let victim = stop_follower(bench, Plan::default(), false).await;
    damage(bench, &victim, "bit-flipped-in-the-middle-of-the-log", Expect::EndAtStart, |bench, data| {
        let (log, place) = (newest(data, Kind::WriteAheadLog), bench.rng.gen_range(0.3..0.6));
        let written = corrupt::written(&log);
        let offset = corrupt::flip_at(&log, (written as f64 * place) as u64, &mut bench.rng);
        format!("a bit flipped at {offset} of {written} bytes of {}", name(&log))
    })
    .await;
    damage(bench, &victim, "bits-flipped-in-the-identity", Expect::EndAtStart, |bench, data| {
        let offsets = corrupt::flip_every(&data.join(corrupt::IDENTITY), IDENTITY_STEP_BYTES, &mut bench.rng);
        format!("bits flipped at {offsets:?} of the identity")
    })
    .await;
    damage(bench, &victim, "bit-flipped-at-the-end-of-the-log", Expect::ServeOrEnd, |bench, data| {
        let log = newest(data, Kind::WriteAheadLog);
        let written = corrupt::written(&log);
        let offset =
            corrupt::flip_at(&log, written.saturating_sub(bench.rng.gen_range(1..200)), &mut bench.rng);
        format!("a bit flipped at {offset} of {written} bytes of {}", name(&log))
    })
    .await;
    restore_follower(bench, victim).await;
}

/// The distance between flipped bits, far less than the size of either identity slot.
const IDENTITY_STEP_BYTES: u64 = 64;

async fn sst_rot(bench: &mut Bench) {
    let victim = stop_follower(bench, Plan::default(), true).await;
    damage(bench, &victim, "bits-flipped-in-every-table", Expect::EndAtStart, |bench, data| {
        let tables = corrupt::files(data, Kind::Table);
        if tables.is_empty() {
            no_fault("the node has written no table");
        }
        for table in &tables {
            // The end of an SST file (properties and index) is read at every start.
            let place = bench.rng.gen_range(0.6..0.9);
            let length = std::fs::metadata(table).map_or(0, |metadata| metadata.len());
            corrupt::flip_at(table, (length as f64 * place) as u64, &mut bench.rng);
        }
        format!("a bit flipped in each of {} tables", tables.len())
    })
    .await;
    damage(bench, &victim, "bit-flipped-in-rows-of-entities", Expect::EndWhenRead, |bench, data| {
        let table = corrupt::tables_of(data, "entity")
            .pop()
            .unwrap_or_else(|| no_fault("the node has written no table of entities"));
        // An SST file starts with its data blocks.
        let offset = corrupt::flip_at(&table, bench.rng.gen_range(100..4_000), &mut bench.rng);
        format!("a bit flipped at {offset} of {}, which holds entities", name(&table))
    })
    .await;
    restore_follower(bench, victim).await;
}

/// The delay from start to the first scrub: long enough to catch up, and short enough for a drill.
const SCRUBS_AFTER: &str = "2s";

async fn scrub_finds(bench: &mut Bench) {
    let plan = Plan::default().setting("scrub", "first_after", SCRUBS_AFTER);
    let victim = stop_follower(bench, plan, true).await;
    bench.injected("bit-flipped-in-rows-of-entities", 0);
    let table = corrupt::tables_of(&victim.data, "entity")
        .pop()
        .unwrap_or_else(|| no_fault("the node has written no table of entities"));
    let offset = corrupt::flip_at(&table, bench.rng.gen_range(100..4_000), &mut bench.rng);
    bench.injected("bit-flipped-in-rows-of-entities", 1);
    bench.note(format!("a bit flipped at {offset} of {}, which holds entities", name(&table)));
    let node = victim.node;
    let observer = NodeObserver::begin(bench, node).await;
    let began = Instant::now();
    bench.cluster().start_node(node);
    let fate = observer.fate_of_serving(bench, DECIDES_WITHIN).await;
    bench.measure("found_after_ms", began.elapsed().as_secs_f64() * 1000.0);
    bench.check(Invariant::StopsWhenWrong, fate.stopped(), format!("node {node} {fate}"));
    bench.note(format!("node {node} {fate}"));
    bench.progress(WRITES_MEANWHILE, NEXT_WRITE_WITHIN).await;
    bench.fault_ended(victim.fault);
    bench.absent(node, format!("its rows are rotten: {fate}"));
}

async fn manifest_lost(bench: &mut Bench) {
    let victim = stop_follower(bench, Plan::default(), false).await;
    damage(bench, &victim, "manifest-removed", Expect::EndAtStart, |_, data| {
        let file = newest(data, Kind::Manifest);
        corrupt::remove(&file);
        format!("{} removed", name(&file))
    })
    .await;
    damage(bench, &victim, "manifest-cut", Expect::EndAtStart, |_, data| {
        let file = newest(data, Kind::Manifest);
        corrupt::truncate(&file, corrupt::written(&file) / 2);
        format!("{} cut to half", name(&file))
    })
    .await;
    damage(bench, &victim, "bit-flipped-in-the-manifest", Expect::EndAtStart, |bench, data| {
        let file = newest(data, Kind::Manifest);
        let offset = corrupt::flip_at(&file, corrupt::written(&file) / 3, &mut bench.rng);
        format!("a bit flipped at {offset} of {}", name(&file))
    })
    .await;
    damage(bench, &victim, "current-removed", Expect::EndAtStart, |_, data| {
        corrupt::remove(&newest(data, Kind::Current));
        "CURRENT removed".to_owned()
    })
    .await;
    damage(bench, &victim, "current-wrong", Expect::EndAtStart, |_, data| {
        std::fs::write(newest(data, Kind::Current), "MANIFEST-999999\n").expect("a stopped node's file");
        "CURRENT names a file that is not there".to_owned()
    })
    .await;
    restore_follower(bench, victim).await;
}

async fn wal_lost(bench: &mut Bench) {
    let victim = stop_follower(bench, Plan::default(), false).await;
    damage(bench, &victim, "log-cut", Expect::EndAtStart, |_, data| {
        let log = newest(data, Kind::WriteAheadLog);
        let written = corrupt::written(&log);
        corrupt::truncate(&log, written / 2);
        format!("{} cut to half of {written} bytes", name(&log))
    })
    .await;
    damage(bench, &victim, "log-removed", Expect::EndAtStart, |_, data| {
        let logs = corrupt::files(data, Kind::WriteAheadLog);
        logs.iter().for_each(|log| corrupt::remove(log));
        format!("{} log files removed", logs.len())
    })
    .await;
    restore_follower(bench, victim).await;
}
