//! The files through which a cluster and its standbys coordinate. They are in the cluster's folder on the target:
//!
//! ```text
//! site/primary-<node>              a node's heartbeat, rewritten while the node knows a standby
//! site/standby-<standby>_<node>    a standby member's report, rewritten while the member runs
//! site/fence-<number>              a promotion has begun; the highest number counts
//! site/cut-<standby>               the entry from which that standby continues, or that it never will
//! site/loss-<standby>              the operator accepts that the standby continues before a gap
//! site/force-<standby>             the operator vouches that the primary is switched off
//! site/planned-<standby>           the promotion is a switchover, so a loss is a failure
//! site/seat-<standby>_<node>       the data directory that became this node
//! site/restored-<cluster>          the heartbeats as they were when that cluster was restored
//! ```
//!
//! All but the first two are created once and never changed or removed, so the target decides every race.

use crate::backup::{BackupError, now_ms, target::Folder};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};
use uuid::Uuid;

const FOLDER: &str = "site";
/// The maximum number of files that are read. A site with five members on each side has about twenty.
const FILES_MAX: usize = 1_000;

/// What a node of the primary tells its standbys.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    pub node: u64,
    pub at_ms: i64,
    pub members: Vec<u64>,
    pub applied: u64,
    /// The standbys that the node remembers on its disk, and for whose sake it holds a lease.
    pub standbys: BTreeSet<Uuid>,
    /// The length of that lease; 0 if the node never closes by itself.
    pub lease_ms: u64,
    /// True if the node also knows a standby on another target, whose promotion a fence here would not prevent.
    pub elsewhere: bool,
    /// The number of the fence for which the node has closed, and an index that covers all that it has acknowledged.
    pub closed: Option<(u64, u64)>,
    /// The hash chain at `applied`, and (`closed_chain`) at the index of `closed`. They are empty if the node cannot
    /// read them, or runs an earlier release.
    #[serde(default)]
    pub chain: String,
    #[serde(default)]
    pub closed_chain: String,
    /// True if the node has closed because its history has forked.
    #[serde(default)]
    pub is_forked: bool,
    /// For each standby whose grants the node accepts, the data directories of its members.
    #[serde(default)]
    pub witnesses: BTreeMap<Uuid, BTreeSet<Uuid>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// The member has no database yet.
    #[default]
    Seeding,
    Following,
    Promoting,
    /// The member is a node of the new cluster, and has served clients.
    Serving,
}

impl Stage {
    pub fn name(self) -> &'static str {
        match self {
            Self::Seeding => "seeding",
            Self::Following => "following",
            Self::Promoting => "promoting",
            Self::Serving => "serving",
        }
    }
}

/// What a standby's member tells the primary and the operator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub standby: Uuid,
    pub node: u64,
    pub at_ms: i64,
    /// The peer addresses of all members, as this member's settings give them.
    pub members: BTreeMap<u64, String>,
    /// The highest feature level that the member's program supports.
    pub level: u32,
    pub stage: Stage,
    pub index: u64,
    /// The time, by the primary's clock, up to which the member has everything; 0 while it has no database.
    pub current_ms: i64,
    pub files_missing: u64,
    /// Why the member cannot follow the log or finish its promotion.
    pub problem: Option<String>,
    /// Why the member cannot copy files. This does not prevent a promotion.
    pub files_problem: Option<String>,
    /// A fault in the host's settings or certificates, which would show only after a promotion.
    pub host_problem: Option<String>,
    /// True if `host_problem` is only a warning, such as a certificate that expires soon.
    #[serde(default)]
    pub host_is_fit: bool,
    /// The hash chain at `index`; empty if it is unknown.
    #[serde(default)]
    pub chain: String,
    /// The id of the member's data directory, if the member is a witness.
    #[serde(default)]
    pub witness: Option<Uuid>,
}

/// The beginning of a promotion. It closes the primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fence {
    pub number: u64,
    /// The standby that takes over. It is nil if the file is damaged, and the primary closes all the same.
    pub standby: Uuid,
    pub at_ms: i64,
}

/// The final decision about a standby.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Cut {
    /// All members continue after this log index.
    At(u64),
    /// Like `At`, and the primary had closed before: the standby has everything that it acknowledged.
    Lossless(u64),
    /// One member has continued after this index by itself.
    Alone(u64),
    /// The standby was forgotten, and is never promoted.
    Never,
}

impl Cut {
    pub fn index(self) -> Option<u64> {
        match self {
            Self::At(index) | Self::Lossless(index) | Self::Alone(index) => Some(index),
            Self::Never => None,
        }
    }
}

/// The content of a cluster's `site` folder.
#[derive(Debug, Clone, Default)]
pub struct Sites {
    pub heartbeats: Vec<Heartbeat>,
    /// The reports of the standbys that are not forgotten.
    pub reports: Vec<Report>,
    pub cuts: BTreeMap<Uuid, Cut>,
    pub loss_accepted: BTreeSet<Uuid>,
    pub forced: BTreeSet<Uuid>,
    pub planned: BTreeSet<Uuid>,
    /// The damaged files, whose content the lists above lack.
    pub unreadable: Vec<PathBuf>,
    last_fence: Option<Fence>,
}

impl Sites {
    /// Returns the fence that is in force. One whose standby was forgotten is void.
    pub fn fence(&self) -> Option<&Fence> {
        self.last_fence.as_ref().filter(|fence| !self.is_forgotten(fence.standby))
    }

    /// Fails if a file whose name begins with `kind` is damaged.
    pub fn expect_readable(&self, kind: &str) -> Result<(), BackupError> {
        let is_meant =
            |path: &&PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(kind));
        self.unreadable
            .iter()
            .find(is_meant)
            .map_or(Ok(()), |path| Err(BackupError::damaged(path.display().to_string(), "is unreadable")))
    }

    pub fn is_forgotten(&self, standby: Uuid) -> bool {
        self.cuts.get(&standby) == Some(&Cut::Never)
    }

    /// Returns the index after which a standby has taken over, if one has.
    pub fn cut(&self) -> Option<u64> {
        self.cuts.get(&self.fence()?.standby)?.index()
    }

    /// Returns the time of the primary's last heartbeat.
    pub fn heard_ms(&self) -> Option<i64> {
        self.heartbeats.iter().map(|beat| beat.at_ms).max()
    }

    pub fn standbys(&self) -> BTreeSet<Uuid> {
        self.reports.iter().map(|report| report.standby).collect()
    }

    pub fn reports_of(&self, standby: Uuid) -> impl Iterator<Item = &Report> {
        self.reports.iter().filter(move |report| report.standby == standby)
    }

    /// Returns the ids of a standby's members, including those that have never reported.
    pub fn members_of(&self, standby: Uuid) -> BTreeSet<u64> {
        self.reports_of(standby)
            .max_by_key(|report| report.at_ms)
            .map_or_else(BTreeSet::new, |newest| newest.members.keys().copied().collect())
    }

    /// Returns each member of the primary with its heartbeat. The node that has applied most knows the members best.
    pub fn primary(&self) -> Vec<(u64, Option<&Heartbeat>)> {
        let newest = self.heartbeats.iter().max_by_key(|beat| (beat.applied, beat.at_ms));
        let of = |id: &u64| (*id, self.heartbeats.iter().find(|beat| beat.node == *id));
        newest.map_or_else(Vec::new, |newest| newest.members.iter().map(of).collect())
    }

    /// Returns the reason why the primary may go on serving after a promotion of `standby`, if there is one.
    pub fn unguarded(&self, standby: Uuid) -> Option<String> {
        let primary = self.primary();
        if primary.is_empty() {
            return Some("no node of the primary has noticed the standby".to_owned());
        }
        primary.into_iter().find_map(|(id, beat)| {
            match beat.filter(|beat| beat.standbys.contains(&standby)) {
                None => Some(format!("node {id} of the primary has not noticed the standby")),
                Some(beat) if beat.lease_ms == 0 => {
                    Some(format!("node {id} of the primary has no standby.lease"))
                }
                Some(_) => None,
            }
        })
    }
}

/// A cluster's `site` folder.
#[derive(Debug, Clone)]
pub struct Site(pub Folder);

fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("plain values have a JSON form")
}

impl Site {
    fn folder(&self) -> PathBuf {
        self.0.path().join(FOLDER)
    }

    /// Reads one file. A damaged one is added to `unreadable`, so that it cannot hide a fence.
    fn load<T: DeserializeOwned>(
        &self,
        name: &str,
        unreadable: &mut Vec<PathBuf>,
    ) -> Result<Option<T>, BackupError> {
        let path = self.folder().join(name);
        match self.0.medium().read_json(&path) {
            Err(BackupError::Damaged { .. }) => {
                unreadable.push(path);
                Ok(None)
            }
            read => read,
        }
    }

    fn replace(&self, name: &str, value: &impl Serialize) -> Result<(), BackupError> {
        self.0.medium().make_folder(&self.folder())?;
        self.0.medium().write(&self.folder().join(name), &encode(value))
    }

    /// Creates a file unless it exists, and returns what the file then holds.
    fn decide<T: Serialize + DeserializeOwned>(&self, name: &str, value: T) -> Result<T, BackupError> {
        let path = self.folder().join(name);
        if self.0.medium().create(&path, &encode(&value))? {
            return Ok(value);
        }
        self.0.medium().read_json(&path)?.ok_or_else(|| BackupError::missing(&path))
    }

    pub fn read(&self) -> Result<Sites, BackupError> {
        let (mut sites, names) = (Sites::default(), self.0.medium().names(&self.folder())?);
        let fences = names.iter().filter_map(|name| name.strip_prefix("fence-")?.parse::<u64>().ok());
        if let Some(number) = fences.max() {
            let fence: Fence =
                self.load(&format!("fence-{number}"), &mut sites.unreadable)?.unwrap_or_default();
            sites.last_fence = Some(Fence { number, ..fence });
        }
        // The names are sorted, so the cuts come before the reports.
        for name in names.iter().filter(|name| !name.starts_with('.')).take(FILES_MAX) {
            let Some((kind, rest)) = name.split_once('-') else { continue };
            match (kind, rest.split('_').next().and_then(|id| Uuid::try_parse(id).ok())) {
                ("cut", Some(standby)) => sites
                    .cuts
                    .extend(self.load::<Cut>(name, &mut sites.unreadable)?.map(|cut| (standby, cut))),
                ("loss", Some(standby)) => sites.loss_accepted.extend([standby]),
                ("force", Some(standby)) => sites.forced.extend([standby]),
                ("planned", Some(standby)) => sites.planned.extend([standby]),
                ("primary", _) => {
                    sites.heartbeats.extend(self.load::<Heartbeat>(name, &mut sites.unreadable)?)
                }
                ("standby", Some(standby)) if !sites.is_forgotten(standby) => {
                    sites.reports.extend(self.load::<Report>(name, &mut sites.unreadable)?);
                }
                _ => {}
            }
        }
        Ok(sites)
    }

    /// Notes the heartbeats at the moment at which `cluster` is made from this one's data.
    pub fn note_restore(&self, cluster: Uuid) -> Result<(), BackupError> {
        let beats = self.read()?.heartbeats;
        if beats.is_empty() { Ok(()) } else { self.decide(&format!("restored-{cluster}"), beats).map(drop) }
    }

    /// Returns what [`Self::note_restore`] has noted.
    pub fn beats_at_restore(&self, cluster: Uuid) -> Result<Option<Vec<Heartbeat>>, BackupError> {
        self.0.medium().read_json(&self.folder().join(format!("restored-{cluster}")))
    }

    pub fn beat(&self, heartbeat: &Heartbeat) -> Result<(), BackupError> {
        self.replace(&format!("primary-{}", heartbeat.node), heartbeat)
    }

    pub fn report(&self, report: &Report) -> Result<(), BackupError> {
        self.replace(&format!("standby-{}_{}", report.standby, report.node), report)
    }

    /// Fences the cluster for `standby`, unless it is fenced already. Returns the fence that is then in force, and true if
    /// this call has set it. `seen` is an earlier reading of the folder.
    pub fn fence(&self, seen: &Sites, standby: Uuid) -> Result<(Fence, bool), BackupError> {
        if let Some(fence) = seen.fence() {
            return Ok((fence.clone(), false));
        }
        let number = seen.last_fence.as_ref().map_or(1, |void| void.number + 1);
        let own = Fence { number, standby, at_ms: now_ms() };
        let fence = self.decide(&format!("fence-{number}"), own.clone())?;
        let is_own = fence == own;
        Ok((fence, is_own))
    }

    /// Proposes the final decision about a standby, and returns the one that holds.
    pub fn cut(&self, standby: Uuid, proposal: Cut) -> Result<Cut, BackupError> {
        self.decide(&format!("cut-{standby}"), proposal)
    }

    pub fn accept_loss(&self, standby: Uuid) -> Result<(), BackupError> {
        self.decide(&format!("loss-{standby}"), now_ms()).map(drop)
    }

    pub fn mark_planned(&self, standby: Uuid) -> Result<(), BackupError> {
        self.decide(&format!("planned-{standby}"), now_ms()).map(drop)
    }

    pub fn force(&self, standby: Uuid) -> Result<(), BackupError> {
        self.decide(&format!("force-{standby}"), now_ms()).map(drop)
    }

    /// Reserves a node id for one data directory. Returns false if another directory has it.
    pub fn take_seat(&self, standby: Uuid, node: u64, directory: Uuid) -> Result<bool, BackupError> {
        Ok(self.decide(&format!("seat-{standby}_{node}"), directory)? == directory)
    }
}
