//! The configuration of a run: its seed, its length and the kinds of fault that may be injected.

use okno_storage::mutants::Mutant;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt, str::FromStr};

macro_rules! kinds {
    ($($(#[$doc:meta])* $name:ident $id:literal;)+) => {
        /// A kind of fault. Reports and the command line refer to it by its id.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Kind {
            $($(#[$doc])* #[serde(rename = $id)] $name,)+
        }

        impl Kind {
            pub const ALL: &'static [Self] = &[$(Self::$name,)+];

            pub const fn id(self) -> &'static str {
                match self {
                    $(Self::$name => $id,)+
                }
            }

            pub fn parse(text: &str) -> Option<Self> {
                match text {
                    $($id => Some(Self::$name),)+
                    _ => None,
                }
            }
        }
    };
}

kinds! {
    /// Raft messages and gossip are lost, up to 30 %.
    Loss "loss";
    /// Raft messages arrive twice, up to 50 %.
    Duplicate "duplicate";
    /// Raft messages are reordered.
    Reorder "reorder";
    /// Links between nodes are slow, with jitter.
    Delay "delay";
    /// One direction between two nodes is cut.
    OneWayCut "one-way-cut";
    /// Two nodes cannot reach each other; both reach the others.
    PartialCut "partial-cut";
    /// One node is cut off from all others.
    Isolate "isolate";
    /// Links are cut one by one, then healed one by one.
    Swizzle "swizzle";
    /// A connection between nodes is reset, losing the messages in flight.
    Reset "reset";
    /// An old raft message is delivered again.
    Stale "stale";
    /// A client and a node cannot reach each other.
    ClientCut "client-cut";
    /// Client connections are reset.
    ClientReset "client-reset";
    /// A process is killed and restarted. Its unsynced writes survive in the operating system.
    Crash "crash";
    /// A host loses power. Unsynced writes may be lost.
    PowerLoss "power-loss";
    /// All hosts lose power at once.
    PowerLossAll "power-loss-all";
    /// Power fails while a slot of the identity file is being written.
    TornIdentity "torn-identity";
    /// A process shuts down gracefully, transferring leadership, and is restarted.
    Stop "stop";
    /// Log appends are slow, taking up to a second or more.
    SlowDisk "slow-disk";
    /// An fsync fails.
    FailedFsync "failed-fsync";
    /// A log append hangs, sometimes long enough to trigger the watchdog.
    HungDisk "hung-disk";
    /// A byte of a stored value is flipped on one node.
    Rot "rot";
    /// A node's data is deleted and `okno init` is run again, giving the same node id with a new incarnation.
    Wipe "wipe";
    /// A byte is flipped in one slot of the identity file.
    IdentityRot "identity-rot";
    /// A node's clock is off by seconds to hours.
    ClockSkew "clock-skew";
    /// A node's clocks, wall and monotonic, run fast or slow.
    ClockDrift "clock-drift";
    /// A node's clock jumps.
    ClockJump "clock-jump";
    /// A node's clock repeatedly jumps forward and back.
    ClockStrobe "clock-strobe";
    /// All clocks jump forward by hours or days, as after a long outage, so deadlines come due.
    ClocksTogether "clocks-together";
    /// A process is paused, and messages for it accumulate.
    Pause "pause";
    /// A leadership transfer is requested.
    Transfer "transfer";
    /// An entity panics.
    Panic "panic";
    /// An entity's actor dies without notice.
    ActorDies "actor-dies";
    /// Applying committed entries is delayed.
    SlowApply "slow-apply";
    /// Threads are starved of CPU, delaying raft turns, decisions and notifications.
    Starve "starve";
    /// The courier and the timer scanner fall behind the feed of applied entries and must reread storage.
    MissedFeed "missed-feed";
    /// A marker is committed, at which all members compute a digest of their rows.
    Marker "marker";
    /// Log retention becomes short for the rest of the run, so even a briefly absent member needs a snapshot.
    CutLog "cut-log";
    /// A host joins the cluster as a learner and is promoted to voter automatically.
    Join "join";
    /// A member is removed.
    Leave "leave";
    /// A member's host is lost. Another host joins under a new id, and the lost member is removed.
    Replace "replace";
    /// A member is absent until the log entries it needs have been truncated.
    Away "away";
    /// A member installs a snapshot and immediately needs another one.
    TwoCopies "two-copies";
    /// The receiver of a snapshot stops during the transfer.
    CutCopy "cut-copy";
    /// A process stops while installing a snapshot, before the `identity` file refers to it.
    InstallUnnamed "install-unnamed";
    /// A process stops during the write that makes the `identity` file refer to an installed snapshot.
    InstallTorn "install-torn";
    /// A process stops right after the `identity` file starts to refer to an installed snapshot.
    InstallNamed "install-named";
    /// Forced recovery: all members but one are abandoned, the survivor forms a new cluster, and others join
    /// it.
    Recover "recover";
    /// A busy entity is quarantined and immediately released. Commits in between are fenced, and commits that
    /// were decided on top of them must be fenced too.
    CloseAndOpen "close-and-open";
    /// Files are uploaded: replicated between disks, committed, fetched by other members, and removed on
    /// expiry.
    Upload "upload";
    /// Power fails after a file's first byte is written but before the file is committed.
    FilePowerLoss "file-power-loss";
    /// Slow links, slow disks, one-way cuts and stalled snapshots that never heal ([`crate::liveness`]).
    Lasting "lasting";
    /// Some nodes wrongly conclude that another is gone.
    Suspicion "suspicion";
    /// A leader ends, freezes or is suspected, in an otherwise sound cluster ([`crate::failover`]).
    Failover "failover";
    /// One caller asks for several times what the cluster can do ([`crate::flood`]).
    Flood "flood";
    // The remaining kinds occur only in runs with an office.
    /// An office's link is cut after a random message, possibly while the office is syncing after an outage.
    LineCut "line-cut";
    /// An office's link is cut in one direction.
    LineOneWay "line-one-way";
    /// An office's link repeatedly goes down and up.
    LineFlaps "line-flaps";
    /// A response is lost on an office's link.
    LostAnswer "lost-answer";
    /// For longer than a lease, every response to an office's sync requests is lost or is too large to send,
    /// while the requests arrive.
    AnswersFail "answers-fail";
    /// An office's sync request or call reaches its node seconds late, after the office gave up on it.
    LateAsk "late-ask";
    /// An office server crashes. Unsynced writes may be lost.
    OfficeCrash "office-crash";
    /// An office server crashes between two writes of one step.
    OfficeTorn "office-torn";
    /// An office server's clock is set back or forward by seconds to days.
    OfficeClock "office-clock";
    /// Between minutes and eleven days pass while an office is offline.
    DaysAlone "days-alone";
    /// A service is discontinued, is reinstated, or gets a different processing term.
    ServiceChanges "service-changes";
    /// One of the office's cases is quarantined for some seconds, so its synced actions must wait.
    CaseClosed "case-closed";
    /// A replacement office server is invited. The old one keeps working until it learns of this, and is
    /// admitted later.
    MachineGivenUp "machine-given-up";
    /// A second office server is started from an image of the first one's disk.
    DiskCopied "disk-copied";
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.id())
    }
}

/// The default number of steps before faults stop.
pub const STEPS: u64 = 3_000;

/// The configuration of one run. Everything not given here is derived from the seed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    pub seed: u64,
    /// The number of events delivered to the state machines before faults stop.
    pub steps: u64,
    /// The kinds of fault that are enabled. The seed selects a subset.
    pub kinds: BTreeSet<Kind>,
    /// The number of cluster members. If `None`, the seed chooses it, usually three.
    pub nodes: Option<usize>,
    /// The number of clients. If `None`, the seed chooses it.
    pub clients: Option<usize>,
    /// If true, an office with its own server replaces all other clients. If `None`, the seed decides.
    pub office: Option<bool>,
    /// If true, cases of the office are erased during the run. A forced recovery, which may lose an erasure, must
    /// then not be among the kinds.
    pub erasure: bool,
    /// The mutant (injected bug) to enable. It is process-wide, so concurrent runs must use the same one.
    pub mutant: Option<Mutant>,
    /// Records a human-readable trace.
    pub trace: bool,
}

impl Config {
    /// Returns the configuration of a run in which an office's cases are erased, with every fault that allows it.
    pub fn with_erasure(seed: u64) -> Self {
        let mut config = Self { office: Some(true), erasure: true, ..Self::new(seed) };
        config.kinds.remove(&Kind::Recover);
        config
    }

    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            steps: STEPS,
            kinds: Kind::ALL.iter().copied().collect(),
            nodes: None,
            clients: None,
            office: None,
            erasure: false,
            mutant: None,
            trace: false,
        }
    }
}

/// Formats the configuration as one line: `seed=7 steps=3000 kinds=all nodes=3 clients=4`.
impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed={} steps={}", self.seed, self.steps)?;
        if self.kinds.len() == Kind::ALL.len() {
            write!(f, " kinds=all")?;
        } else if self.kinds.is_empty() {
            write!(f, " kinds=none")?;
        } else {
            let names: Vec<&str> = self.kinds.iter().map(|kind| kind.id()).collect();
            write!(f, " kinds={}", names.join(","))?;
        }
        if let Some(nodes) = self.nodes {
            write!(f, " nodes={nodes}")?;
        }
        if let Some(clients) = self.clients {
            write!(f, " clients={clients}")?;
        }
        if let Some(office) = self.office {
            write!(f, " office={}", u8::from(office))?;
        }
        if self.erasure {
            write!(f, " erasure=1")?;
        }
        if let Some(mutant) = self.mutant {
            write!(f, " mutant={}", mutant.name())?;
        }
        Ok(())
    }
}

/// An error from parsing a run's configuration line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ConfigError(String);

impl FromStr for Config {
    type Err = ConfigError;

    fn from_str(line: &str) -> Result<Self, ConfigError> {
        let mut config = Self::new(0);
        for word in line.split_whitespace() {
            let (key, value) =
                word.split_once('=').ok_or_else(|| ConfigError(format!("{word:?}: expected KEY=VALUE")))?;
            let number = || {
                value
                    .parse::<u64>()
                    .map_err(|_| ConfigError(format!("{key}: expected a number, found {value:?}")))
            };
            let count = || number().map(|n| usize::try_from(n).unwrap_or(usize::MAX));
            match key {
                "seed" => config.seed = number()?,
                "steps" => config.steps = number()?,
                "nodes" => config.nodes = Some(count()?),
                "clients" => config.clients = Some(count()?),
                "office" => config.office = Some(number()? != 0),
                "erasure" => config.erasure = number()? != 0,
                "kinds" => config.kinds = parse_kinds(value)?,
                "mutant" => {
                    let found = Mutant::ALL.iter().copied().find(|mutant| mutant.name() == value);
                    config.mutant =
                        Some(found.ok_or_else(|| ConfigError(format!("no planted fault {value:?}")))?);
                }
                _ => return Err(ConfigError(format!("unknown key {key:?}"))),
            }
        }
        Ok(config)
    }
}

/// Parses a set of fault kinds: `all`, `none`, or comma-separated ids.
pub fn parse_kinds(text: &str) -> Result<BTreeSet<Kind>, ConfigError> {
    match text {
        "all" => Ok(Kind::ALL.iter().copied().collect()),
        "none" => Ok(BTreeSet::new()),
        names => names
            .split(',')
            .map(|name| Kind::parse(name).ok_or_else(|| ConfigError(format!("no kind of fault {name:?}"))))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_config_round_trips_through_text() {
        let mut config = Config::new(42);
        config.kinds = [Kind::Loss, Kind::Crash].into();
        config.nodes = Some(5);
        let line = config.to_string();
        assert_eq!(line, "seed=42 steps=3000 kinds=loss,crash nodes=5");
        assert_eq!(line.parse::<Config>(), Ok(config));
        assert_eq!("seed=1 kinds=none".parse::<Config>().expect("valid").kinds.len(), 0);
        assert!("seed=x".parse::<Config>().is_err());
        assert!("kinds=nothing".parse::<Config>().is_err());
    }
}
