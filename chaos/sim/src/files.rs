//! Simulates files stored outside the log: uploads that replicate between disks and end in a commit, power
//! loss during an upload, and members that fetch missing files and delete unreferenced ones.
//!
//! The file entity, its commits and timer, and the rules for when a file may be committed and a replica
//! deleted ([`okno_runtime::files`]) are production code. The transfer is simulated, because production
//! performs it in tasks of `okno-api`: a replica is just an id and a synced flag, and it can cross any link
//! that is not cut.
//!
//! Checked invariants:
//! - A commit lists only holders that store the file durably, and they are a majority of the voters.
//! - Holders retain the file for as long as it is referenced.
//! - At the end, every member has every file that any member has.

use crate::{
    config::Kind,
    core::{ExitKind, stream},
    faults::FollowUp,
    node::Process,
    world::World,
};
use okno_checks::invariants::Invariant;
use okno_domain::{
    entity::{Kind as EntityKind, Origin, Principal},
    file::{Command, Event, FileId, FileInfo, Media, Reader},
    registry::AnyCommand,
    time::DAY_MS,
};
use okno_runtime::{
    codec::{self, RecordKind},
    files::{FileStatus, is_on_quorum, may_delete},
    query::Snapshot,
};
use okno_storage::mutants::{self, Mutant};
use rand::{Rng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;
use uuid::Uuid;

/// The number of distinct files in a run. It is small so that the same file is uploaded concurrently, and
/// again after removal.
const POOL: u8 = 4;
/// The range of delays between upload steps, in microseconds. An upload gives up after `STEPS_MAX` steps.
const STEP_US: (u64, u64) = (200, 6_000);
const STEPS_MAX: u32 = 100;
/// The interval at which members reconcile their disks with the replicated state.
const MAINTAIN_EVERY_US: u64 = 150_000;
/// How long an unreferenced replica is retained. This is the production default.
const ORPHAN_RETENTION_MS: i64 = 7 * DAY_MS;

/// One host's replica of a file.
#[derive(Debug, Clone, Copy)]
pub struct Blob {
    synced: bool,
    written_ms: i64,
}

/// The point in an upload at which power fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PowerCut {
    /// A replica is written but not yet synced.
    Writing,
    /// A quorum stores the file, but the command has not been submitted.
    Placed,
    /// The command has been submitted and is in flight.
    Submitted,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Stage {
    Placing,
    /// The command was submitted with this request id while the node knew these voters. It may commit at any
    /// later time.
    Submitted(Uuid, Vec<u64>),
    Over,
}

#[derive(Debug)]
struct Upload {
    id: FileId,
    node: usize,
    boot: u32,
    /// The host and boot number of each replica that is written but not yet synced.
    writing: Vec<(usize, u32)>,
    holders: Vec<u64>,
    cut: Option<PowerCut>,
    stage: Stage,
    steps: u32,
}

#[derive(Debug)]
pub struct Files {
    rng: ChaCha8Rng,
    uploads: Vec<Upload>,
    /// The files that applied commits refer to, each with the holders listed in its latest commit.
    referenced: BTreeMap<FileId, Vec<u64>>,
}

impl Files {
    pub fn new(seed: u64) -> Self {
        Self { rng: stream(seed, 1 << 16), uploads: Vec::new(), referenced: BTreeMap::new() }
    }
}

impl World {
    /// Starts a few uploads. With [`Kind::FilePowerLoss`], power fails during the first one, and the fault is
    /// counted at that point.
    pub fn upload(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let serving: Vec<usize> =
            (0..self.hosts.len()).filter(|node| self.file_server(*node).is_some()).collect();
        let mut cut = [PowerCut::Writing, PowerCut::Placed, PowerCut::Submitted]
            .choose(r)
            .copied()
            .filter(|_| kind != Kind::Upload);
        let count = r.gen_range(1..=3);
        for _ in 0..count {
            let node = *serving.choose(r)?;
            if self.files.uploads.is_empty() {
                self.schedule(MAINTAIN_EVERY_US, FollowUp::Files);
            }
            self.files.uploads.push(Upload {
                id: FileId([r.gen_range(0..POOL); 32]),
                node,
                boot: self.file_server(node)?.boot,
                writing: Vec::new(),
                holders: Vec::new(),
                cut: cut.take(),
                stage: Stage::Placing,
                steps: 0,
            });
            self.schedule(r.gen_range(1..20_000), FollowUp::Upload(self.files.uploads.len() - 1));
        }
        (kind == Kind::Upload).then(|| format!("{count} files"))
    }

    /// Returns the node's process if the node is a member that is running, open and not paused.
    fn file_server(&self, node: usize) -> Option<&Process> {
        let machine = &self.hosts[node];
        machine
            .process
            .as_ref()
            .filter(|live| live.is_open() && self.is_member(node) && machine.paused_until <= self.w.now)
    }

    fn reaches(&mut self, from: usize, to: usize) -> bool {
        let open =
            from == to || self.w.net.link(from, to).cut.is_none() && self.w.net.link(to, from).cut.is_none();
        open && self.file_server(to).is_some()
    }

    fn write_blob(&mut self, node: usize, id: FileId) {
        let written_ms = self.w.true_ms();
        self.hosts[node].blobs.entry(id).or_insert(Blob { synced: false, written_ms });
    }

    /// Syncs a replica. Returns false if it does not exist.
    fn sync_blob(&mut self, node: usize, id: FileId) -> bool {
        let blob = self.hosts[node].blobs.get_mut(&id);
        blob.map(|blob| blob.synced |= !mutants::is(Mutant::SkipFileFsync)).is_some()
    }

    /// Runs one step of an upload.
    pub fn step_upload(&mut self, index: usize) {
        let Upload { id, node, boot, cut, ref stage, .. } = self.files.uploads[index];
        if *stage != Stage::Placing {
            return self.cut_upload(index);
        }
        let voters: Option<Vec<u64>> = (self.hosts[node].process.as_ref())
            .filter(|live| live.boot == boot && self.files.uploads[index].steps < STEPS_MAX)
            .map(|live| live.member_table().voters().collect());
        let Some(voters) = voters else {
            self.files.uploads[index].stage = Stage::Over;
            return;
        };
        self.files.uploads[index].steps += 1;
        if self.file_server(node).is_some() {
            for (other, boot) in std::mem::take(&mut self.files.uploads[index].writing) {
                if self.w.boots[other] == Some(boot) && self.sync_blob(other, id) && self.reaches(node, other)
                {
                    self.files.uploads[index].holders.push(other as u64 + 1);
                }
            }
            if is_on_quorum(&voters, &self.files.uploads[index].holders) {
                return if cut == Some(PowerCut::Placed) {
                    self.cut_upload(index)
                } else {
                    self.commit_file(index, voters)
                };
            }
            self.spread(index, &voters);
            if cut == Some(PowerCut::Writing) && self.files.rng.gen_bool(0.6) {
                return self.cut_upload(index);
            }
        }
        let after = self.files.rng.gen_range(STEP_US.0..=STEP_US.1);
        self.schedule(after, FollowUp::Upload(index));
    }

    /// Writes the file to the receiving node's disk first, then to the voters at random times.
    fn spread(&mut self, index: usize, voters: &[u64]) {
        let Upload { id, node, ref holders, .. } = self.files.uploads[index];
        let lacking = voters.iter().filter(|voter| !holders.contains(voter)).map(|voter| *voter as usize - 1);
        let next: Vec<usize> = if holders.is_empty() { vec![node] } else { lacking.collect() };
        for other in next {
            if (other == node || self.files.rng.gen_bool(0.5))
                && self.reaches(node, other)
                && let Some(boot) = self.w.boots[other]
            {
                self.write_blob(other, id);
                self.files.uploads[index].writing.push((other, boot));
            }
        }
    }

    fn commit_file(&mut self, index: usize, voters: Vec<u64>) {
        let upload = &mut self.files.uploads[index];
        let Some(live) = self.hosts[upload.node].process.as_mut() else { return };
        let millis = u64::try_from(live.wall_ms(&self.w)).unwrap_or(0);
        let request = uuid::Builder::from_unix_timestamp_millis(millis, &self.files.rng.r#gen()).into_uuid();
        let principal = Principal { kind: "node".into(), id: (upload.node + 1).to_string() };
        let facts = FileInfo { size: 1, media: Media::Other, pages: 0, holders: upload.holders.clone() };
        let command = AnyCommand::File(Command::Stored { facts, reader: Reader::Office("any".into()) });
        upload.stage = Stage::Submitted(request, voters);
        live.submit(
            &mut self.w,
            Origin { principal, workstation: String::new() },
            request,
            &upload.id.entity(),
            command,
        );
        if upload.cut.is_some() {
            let after = self.files.rng.gen_range(1..=3 * self.w.tune.append_us.1);
            self.schedule(after, FollowUp::Upload(index));
        }
    }

    /// Cuts power on all hosts, on the uploading node, or on that node and one other.
    fn cut_upload(&mut self, index: usize) {
        let upload = &mut self.files.uploads[index];
        let between = upload.stage != Stage::Over;
        let victims = match self.files.rng.gen_range(0..4) {
            0 => vec![upload.node],
            1 => vec![upload.node, self.files.rng.gen_range(0..self.hosts.len())],
            _ => (0..self.hosts.len()).collect(),
        };
        if upload.stage == Stage::Placing {
            upload.stage = Stage::Over;
        }
        if between {
            self.w.count(Kind::FilePowerLoss);
        }
        if self.w.trace.is_enabled() {
            self.w.trace.log(self.w.now, format_args!("FAULT {}: {upload:?}", Kind::FilePowerLoss));
        }
        for node in victims {
            if self.hosts[node].process.is_some() {
                self.stop(node, ExitKind::PowerLost);
                self.start_later(node, (5_000, 1_000_000));
            }
        }
    }

    /// Handles a process exit. Unless the process was merely killed, most unsynced replicas are lost.
    pub fn files_down(&mut self, node: usize, how: ExitKind) {
        if how == ExitKind::Killed {
            return;
        }
        let (blobs, rng) = (&mut self.hosts[node].blobs, &mut self.files.rng);
        let before = blobs.len();
        blobs.retain(|_, blob| blob.synced || rng.gen_bool(0.25));
        self.w.watch.stats.files_unsynced += (before - blobs.len()) as u64;
        self.check_holders();
    }

    /// Makes every member delete the replicas it no longer needs and fetch the ones it lacks.
    pub fn maintain_files(&mut self) {
        if self.files.uploads.is_empty() {
            return;
        }
        for (node, id) in
            (0..self.hosts.len()).flat_map(|node| (0..POOL).map(move |n| (node, FileId([n; 32]))))
        {
            let Some(live) = self.file_server(node) else { continue };
            // A damaged node may be unable to read the file's status. It then changes nothing.
            let Ok(status) = Snapshot::of(live.reader.view()).and_then(|state| state.file_status(id)) else {
                continue;
            };
            // Production establishes this with a ReadIndex request.
            let current = live.applied() >= self.w.watch.last();
            match self.hosts[node].blobs.get(&id) {
                Some(blob) => {
                    let promised = self
                        .files
                        .uploads
                        .iter()
                        .any(|upload| upload.id == id && upload.stage != Stage::Over);
                    if current
                        && may_delete(
                            status,
                            promised,
                            self.w.true_ms() - blob.written_ms > ORPHAN_RETENTION_MS,
                        )
                    {
                        self.hosts[node].blobs.remove(&id);
                        self.w.watch.stats.files_dropped += 1;
                    }
                }
                None if status == FileStatus::Stored => {
                    let mut others = 0..self.hosts.len();
                    let gives =
                        |other: usize| self.hosts[other].blobs.contains_key(&id) && self.reaches(node, other);
                    if others.any(gives) {
                        self.write_blob(node, id);
                        self.sync_blob(node, id);
                        self.w.watch.stats.files_fetched += 1;
                    }
                }
                None => {}
            }
        }
        self.check_holders();
    }

    /// Runs file maintenance and schedules it again, until the faults end.
    pub fn maintain_files_periodically(&mut self) {
        self.maintain_files();
        self.schedule(MAINTAIN_EVERY_US, FollowUp::Files);
    }

    /// Returns true if every running member has every referenced file that any of them has.
    pub fn files_settled(&self) -> bool {
        let members = || (0..self.hosts.len()).filter(|node| self.file_server(*node).is_some());
        self.files.referenced.keys().all(|id| {
            let has = |node: usize| self.hosts[node].blobs.contains_key(id);
            members().all(has) || !members().any(has)
        })
    }

    /// Processes the file commits that were newly applied.
    pub fn observe_files(&mut self) {
        for (index, commit) in std::mem::take(&mut self.w.watch.file_commits) {
            let Some(id) = FileId::parse(commit.entity.id()) else { continue };
            let request = commit.replies.first().map(|reply| reply.request.key.id);
            for record in &commit.events {
                match codec::decode(RecordKind::Event(EntityKind::File), record) {
                    Ok(Event::Stored { facts, .. }) => self.stored(index, id, request, facts.holders),
                    Ok(Event::Removed { .. }) => {
                        self.files.referenced.remove(&id);
                        self.w.watch.stats.files_removed += 1;
                    }
                    Ok(
                        Event::Moved { .. }
                        | Event::Held { .. }
                        | Event::Released { .. }
                        | Event::Erased
                        | Event::Awaited,
                    ) => {}
                    Err(error) => {
                        self.w.watch.violation(Invariant::SameState, format!("entry {index}: {error}"))
                    }
                }
            }
        }
    }

    fn stored(&mut self, index: u64, id: FileId, request: Option<Uuid>, holders: Vec<u64>) {
        self.w.watch.stats.files_stored += 1;
        let of = |upload: &&mut Upload| matches!(upload.stage, Stage::Submitted(asked, _) if Some(asked) == request);
        let stage = self
            .files
            .uploads
            .iter_mut()
            .find(of)
            .map(|upload| std::mem::replace(&mut upload.stage, Stage::Over));
        match stage {
            Some(Stage::Submitted(_, voters)) => {
                if 2 * holders.iter().filter(|holder| voters.contains(holder)).count() <= voters.len() {
                    let detail =
                        format!("entry {index} names {id}, which only {holders:?} of {voters:?} have");
                    self.w.watch.violation(Invariant::FilesKept, detail);
                }
            }
            _ => {
                self.w.watch.violation(Invariant::NothingUnasked, format!("entry {index} names {id} unasked"))
            }
        }
        self.files.referenced.insert(id, holders);
        self.check_holders();
    }

    /// Checks that every listed holder has the file, unless its disk was wiped.
    fn check_holders(&mut self) {
        for (id, holders) in &self.files.referenced {
            for holder in holders {
                let machine = &self.hosts[*holder as usize - 1];
                if !machine.wiped && !machine.blobs.contains_key(id) {
                    let detail =
                        format!("{id} is named with node {holder} as a holder, and is not on its disk");
                    self.w.watch.violation(Invariant::FilesKept, detail);
                }
            }
        }
    }
}
