//! Simulates files stored outside the log: uploads that replicate between disks and end in a commit, power
//! loss during an upload, and members that fetch missing files and delete unreferenced ones.
//!
//! The file entity, its commits and timer, and the rules for when a file may be committed and a replica
//! deleted ([`okno_runtime::files`]) are production code. The transfer is simulated, because production
//! performs it in tasks of `okno-node`: a replica is just an id and a synced flag, and it can cross any link
//! that is not cut.
//!
//! Checked invariants:
//! - A commit lists only holders that store the file durably, and they are a majority of the voters.
//! - Holders retain the file for as long as it is referenced.
//! - At the end, every member has every file that any member has.

use crate::{
    config::Kind,
    core::{End, stream},
    faults::Undo,
    node::Live,
    world::World,
};
use okno_checks::invariants::Invariant;
use okno_domain::{
    entity::{Kind as EntityKind, Origin, Principal},
    file::{Command, Event, Facts, FileId, Media, Reader},
    registry::AnyCommand,
    time::DAY_MS,
};
use okno_runtime::{
    codec::{self, What},
    files::{Standing, is_placed, may_go},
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
const TEND_EVERY_US: u64 = 150_000;
/// How long an unreferenced replica is retained. This is the production default.
const ORPHANS_KEPT_MS: i64 = 7 * DAY_MS;

/// One host's replica of a file.
#[derive(Debug, Clone, Copy)]
pub struct Blob {
    synced: bool,
    written_ms: i64,
}

/// The point in an upload at which power fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cut {
    /// A replica is written but not yet synced.
    Writing,
    /// A quorum stores the file, but the command has not been submitted.
    Placed,
    /// The command has been submitted and is in flight.
    Asked,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Stage {
    Placing,
    /// The command was submitted with this request id while the node knew these voters. It may commit at any
    /// later time.
    Asked(Uuid, Vec<u64>),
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
    cut: Option<Cut>,
    stage: Stage,
    steps: u32,
}

#[derive(Debug)]
pub struct Files {
    rng: ChaCha8Rng,
    uploads: Vec<Upload>,
    /// The files that applied commits refer to, each with the holders listed in its latest commit.
    named: BTreeMap<FileId, Vec<u64>>,
}

impl Files {
    pub fn new(seed: u64) -> Self {
        Self { rng: stream(seed, 1 << 16), uploads: Vec::new(), named: BTreeMap::new() }
    }
}

impl World {
    /// Starts a few uploads. With [`Kind::FilePowerLoss`], power fails during the first one, and the fault is
    /// counted at that point.
    pub fn upload(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let serving: Vec<usize> =
            (0..self.machines.len()).filter(|node| self.keeps_files(*node).is_some()).collect();
        let mut cut =
            [Cut::Writing, Cut::Placed, Cut::Asked].choose(r).copied().filter(|_| kind != Kind::Upload);
        let count = r.gen_range(1..=3);
        for _ in 0..count {
            let node = *serving.choose(r)?;
            if self.files.uploads.is_empty() {
                self.later(TEND_EVERY_US, Undo::Files);
            }
            self.files.uploads.push(Upload {
                id: FileId([r.gen_range(0..POOL); 32]),
                node,
                boot: self.keeps_files(node)?.boot,
                writing: Vec::new(),
                holders: Vec::new(),
                cut: cut.take(),
                stage: Stage::Placing,
                steps: 0,
            });
            self.later(r.gen_range(1..20_000), Undo::Upload(self.files.uploads.len() - 1));
        }
        (kind == Kind::Upload).then(|| format!("{count} files"))
    }

    /// Returns the node's process if the node is a member that is running, open and not paused.
    fn keeps_files(&self, node: usize) -> Option<&Live> {
        let machine = &self.machines[node];
        machine
            .live
            .as_ref()
            .filter(|live| live.is_open() && self.is_member(node) && machine.paused_until <= self.w.now)
    }

    fn reaches(&mut self, from: usize, to: usize) -> bool {
        let open =
            from == to || self.w.net.link(from, to).cut.is_none() && self.w.net.link(to, from).cut.is_none();
        open && self.keeps_files(to).is_some()
    }

    fn write_blob(&mut self, node: usize, id: FileId) {
        let written_ms = self.w.true_ms();
        self.machines[node].blobs.entry(id).or_insert(Blob { synced: false, written_ms });
    }

    /// Syncs a replica. Returns false if it does not exist.
    fn sync_blob(&mut self, node: usize, id: FileId) -> bool {
        let blob = self.machines[node].blobs.get_mut(&id);
        blob.map(|blob| blob.synced |= !mutants::is(Mutant::SkipFileFsync)).is_some()
    }

    /// Runs one step of an upload.
    pub fn upload_on(&mut self, place: usize) {
        let Upload { id, node, boot, cut, ref stage, .. } = self.files.uploads[place];
        if *stage != Stage::Placing {
            return self.cut_upload(place);
        }
        let voters: Option<Vec<u64>> = (self.machines[node].live.as_ref())
            .filter(|live| live.boot == boot && self.files.uploads[place].steps < STEPS_MAX)
            .map(|live| live.member_table().voters().collect());
        let Some(voters) = voters else {
            self.files.uploads[place].stage = Stage::Over;
            return;
        };
        self.files.uploads[place].steps += 1;
        if self.keeps_files(node).is_some() {
            for (other, boot) in std::mem::take(&mut self.files.uploads[place].writing) {
                if self.w.boots[other] == Some(boot) && self.sync_blob(other, id) && self.reaches(node, other)
                {
                    self.files.uploads[place].holders.push(other as u64 + 1);
                }
            }
            if is_placed(&voters, &self.files.uploads[place].holders) {
                return if cut == Some(Cut::Placed) {
                    self.cut_upload(place)
                } else {
                    self.commit_file(place, voters)
                };
            }
            self.spread(place, &voters);
            if cut == Some(Cut::Writing) && self.files.rng.gen_bool(0.6) {
                return self.cut_upload(place);
            }
        }
        let after = self.files.rng.gen_range(STEP_US.0..=STEP_US.1);
        self.later(after, Undo::Upload(place));
    }

    /// Writes the file to the receiving node's disk first, then to the voters at random times.
    fn spread(&mut self, place: usize, voters: &[u64]) {
        let Upload { id, node, ref holders, .. } = self.files.uploads[place];
        let lacking = voters.iter().filter(|voter| !holders.contains(voter)).map(|voter| *voter as usize - 1);
        let next: Vec<usize> = if holders.is_empty() { vec![node] } else { lacking.collect() };
        for other in next {
            if (other == node || self.files.rng.gen_bool(0.5))
                && self.reaches(node, other)
                && let Some(boot) = self.w.boots[other]
            {
                self.write_blob(other, id);
                self.files.uploads[place].writing.push((other, boot));
            }
        }
    }

    fn commit_file(&mut self, place: usize, voters: Vec<u64>) {
        let upload = &mut self.files.uploads[place];
        let Some(live) = self.machines[upload.node].live.as_mut() else { return };
        let millis = u64::try_from(live.wall_ms(&self.w)).unwrap_or(0);
        let request = uuid::Builder::from_unix_timestamp_millis(millis, &self.files.rng.r#gen()).into_uuid();
        let principal = Principal { kind: "node".into(), id: (upload.node + 1).to_string() };
        let facts = Facts { size: 1, media: Media::Other, pages: 0, holders: upload.holders.clone() };
        let command = AnyCommand::File(Command::Stored { facts, reader: Reader::Office("any".into()) });
        upload.stage = Stage::Asked(request, voters);
        live.ask(
            &mut self.w,
            Origin { principal, workstation: String::new() },
            request,
            &upload.id.entity(),
            command,
        );
        if upload.cut.is_some() {
            let after = self.files.rng.gen_range(1..=3 * self.w.tune.append_us.1);
            self.later(after, Undo::Upload(place));
        }
    }

    /// Cuts power on all hosts, on the uploading node, or on that node and one other.
    fn cut_upload(&mut self, place: usize) {
        let upload = &mut self.files.uploads[place];
        let between = upload.stage != Stage::Over;
        let victims = match self.files.rng.gen_range(0..4) {
            0 => vec![upload.node],
            1 => vec![upload.node, self.files.rng.gen_range(0..self.machines.len())],
            _ => (0..self.machines.len()).collect(),
        };
        if upload.stage == Stage::Placing {
            upload.stage = Stage::Over;
        }
        if between {
            self.w.count(Kind::FilePowerLoss);
        }
        if self.w.trace.on() {
            self.w.trace.say(self.w.now, format_args!("FAULT {}: {upload:?}", Kind::FilePowerLoss));
        }
        for node in victims {
            if self.machines[node].live.is_some() {
                self.stop(node, End::PowerLost);
                self.start_later(node, (5_000, 1_000_000));
            }
        }
    }

    /// Handles a process exit. Unless the process was merely killed, most unsynced replicas are lost.
    pub fn files_down(&mut self, node: usize, how: End) {
        if how == End::Killed {
            return;
        }
        let (blobs, rng) = (&mut self.machines[node].blobs, &mut self.files.rng);
        let before = blobs.len();
        blobs.retain(|_, blob| blob.synced || rng.gen_bool(0.25));
        self.w.watch.figures.files_unsynced += (before - blobs.len()) as u64;
        self.judge_holders();
    }

    /// Makes every member delete the replicas it no longer needs and fetch the ones it lacks.
    pub fn tend_files(&mut self) {
        if self.files.uploads.is_empty() {
            return;
        }
        for (node, id) in
            (0..self.machines.len()).flat_map(|node| (0..POOL).map(move |n| (node, FileId([n; 32]))))
        {
            let Some(live) = self.keeps_files(node) else { continue };
            // A damaged node may be unable to read the file's status. It then changes nothing.
            let Ok(standing) = Snapshot::of(live.reader.view()).and_then(|state| state.file_standing(id))
            else {
                continue;
            };
            // Production establishes this with a ReadIndex request.
            let current = live.applied() >= self.w.watch.last();
            match self.machines[node].blobs.get(&id) {
                Some(blob) => {
                    let promised = self
                        .files
                        .uploads
                        .iter()
                        .any(|upload| upload.id == id && upload.stage != Stage::Over);
                    if current
                        && may_go(standing, promised, self.w.true_ms() - blob.written_ms > ORPHANS_KEPT_MS)
                    {
                        self.machines[node].blobs.remove(&id);
                        self.w.watch.figures.files_dropped += 1;
                    }
                }
                None if standing == Standing::Kept => {
                    let mut others = 0..self.machines.len();
                    let gives = |other: usize| {
                        self.machines[other].blobs.contains_key(&id) && self.reaches(node, other)
                    };
                    if others.any(gives) {
                        self.write_blob(node, id);
                        self.sync_blob(node, id);
                        self.w.watch.figures.files_fetched += 1;
                    }
                }
                None => {}
            }
        }
        self.judge_holders();
    }

    /// Runs file maintenance and schedules it again, until the faults end.
    pub fn tend_files_on(&mut self) {
        self.tend_files();
        self.later(TEND_EVERY_US, Undo::Files);
    }

    /// Returns true if every running member has every referenced file that any of them has.
    pub fn files_at_rest(&self) -> bool {
        let members = || (0..self.machines.len()).filter(|node| self.keeps_files(*node).is_some());
        self.files.named.keys().all(|id| {
            let has = |node: usize| self.machines[node].blobs.contains_key(id);
            members().all(has) || !members().any(has)
        })
    }

    /// Processes the file commits that were newly applied.
    pub fn look_at_files(&mut self) {
        for (index, commit) in std::mem::take(&mut self.w.watch.of_files) {
            let Some(id) = FileId::parse(commit.entity.id()) else { continue };
            let request = commit.replies.first().map(|reply| reply.request.key.id);
            for record in &commit.events {
                match codec::decode(What::Event(EntityKind::File), record) {
                    Ok(Event::Stored { facts, .. }) => self.stored(index, id, request, facts.holders),
                    Ok(Event::Removed { .. }) => {
                        self.files.named.remove(&id);
                        self.w.watch.figures.files_removed += 1;
                    }
                    Ok(Event::Held { .. } | Event::Released { .. }) => {}
                    Err(error) => {
                        self.w.watch.breach(Invariant::SameState, format!("entry {index}: {error}"))
                    }
                }
            }
        }
    }

    fn stored(&mut self, index: u64, id: FileId, request: Option<Uuid>, holders: Vec<u64>) {
        self.w.watch.figures.files_stored += 1;
        let of =
            |upload: &&mut Upload| matches!(upload.stage, Stage::Asked(asked, _) if Some(asked) == request);
        let stage = self
            .files
            .uploads
            .iter_mut()
            .find(of)
            .map(|upload| std::mem::replace(&mut upload.stage, Stage::Over));
        match stage {
            Some(Stage::Asked(_, voters)) => {
                if 2 * holders.iter().filter(|holder| voters.contains(holder)).count() <= voters.len() {
                    let detail =
                        format!("entry {index} names {id}, which only {holders:?} of {voters:?} have");
                    self.w.watch.breach(Invariant::FilesKept, detail);
                }
            }
            _ => self.w.watch.breach(Invariant::NothingUnasked, format!("entry {index} names {id} unasked")),
        }
        self.files.named.insert(id, holders);
        self.judge_holders();
    }

    /// Checks that every listed holder has the file, unless its disk was wiped.
    fn judge_holders(&mut self) {
        for (id, holders) in &self.files.named {
            for holder in holders {
                let machine = &self.machines[*holder as usize - 1];
                if !machine.wiped && !machine.blobs.contains_key(id) {
                    let detail =
                        format!("{id} is named with node {holder} as a holder, and is not on its disk");
                    self.w.watch.breach(Invariant::FilesKept, detail);
                }
            }
        }
    }
}
