//! Guarded drills that run against an operator's running cluster (R-O2).
//!
//! The guards are, in order:
//! - The cluster must be able to lose a node (`cluster`), and no other drill may be running (`promises`).
//! - The operator must type the cluster's name ([`LiveCluster::confirm`]).
//! - Nothing is written except canary records, small blanks and markers, which affect no office's work.
//! - A fault is always undone: at its end, on a signal, when the cluster is in danger (`fault`), and when this program is
//!   killed (`shell`, `preset`).
//! - A rehearsal only reads the backup target, unless it is asked to record its receipt (`rehearsal`).

mod cluster;
mod console;
mod fault;
mod preset;
mod rehearsal;
mod run;
mod shell;
mod spare;

pub use cluster::{ClusterState, Confirmed, LiveCluster};
pub use console::Console;
pub use fault::Means;
pub use preset::Preset;
pub use rehearsal::Rehearsal;

use crate::promises::Target;
use fault::Fault;
use okno_checks::report::{DrillReport, Outcome, Text};
use rehearsal::Recovery;
use run::Run;
use std::time::Duration;

#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    #[error("{0}")]
    Setup(#[from] okno_client::SetupError),
    #[error("{0}")]
    Usage(String),
    #[error("the drill does not begin: {0}")]
    Unsafe(String),
    #[error("not confirmed: type {expected}, the cluster's name; nothing was done")]
    NotConfirmed { expected: String },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Leader,
    Follower,
}

#[derive(Debug, Clone, Copy)]
enum Action {
    Transfer,
    Fault(Fault, Role),
    Rehearse(Recovery),
}

/// A drill that may run against a running cluster.
#[derive(Debug)]
pub struct LiveDrill {
    pub name: &'static str,
    /// The title in English.
    pub title: &'static str,
    title_ru: &'static str,
    /// The numbers of its faults in `docs/operator/drills.md`.
    pub faults: &'static [u32],
    action: Action,
}

const fn drill(
    name: &'static str,
    faults: &'static [u32],
    action: Action,
    [title_ru, title]: [&'static str; 2],
) -> LiveDrill {
    LiveDrill { name, title, title_ru, faults, action }
}

pub const ALL: &[LiveDrill] = &[
    drill(
        "leader-transfer",
        &[29],
        Action::Transfer,
        ["Плановая смена ведущего сервера", "Planned change of the leader"],
    ),
    drill(
        "stop-one-node",
        &[1],
        Action::Fault(Fault::Stop, Role::Follower),
        ["Плановая остановка ведомого сервера", "Planned stop of a follower"],
    ),
    drill(
        "kill-leader",
        &[1],
        Action::Fault(Fault::Kill, Role::Leader),
        ["Авария ведущего сервера", "Crash of the leader"],
    ),
    drill(
        "kill-follower",
        &[1],
        Action::Fault(Fault::Kill, Role::Follower),
        ["Авария ведомого сервера", "Crash of a follower"],
    ),
    drill(
        "pause-leader",
        &[28],
        Action::Fault(Fault::Pause, Role::Leader),
        ["Зависание ведущего сервера", "Hang of the leader"],
    ),
    drill(
        "pause-follower",
        &[28],
        Action::Fault(Fault::Pause, Role::Follower),
        ["Зависание ведомого сервера", "Hang of a follower"],
    ),
    drill(
        "isolate-leader",
        &[20],
        Action::Fault(Fault::Isolate, Role::Leader),
        ["Потеря связи с ведущим сервером", "Network isolation of the leader"],
    ),
    drill(
        "isolate-follower",
        &[20],
        Action::Fault(Fault::Isolate, Role::Follower),
        ["Потеря связи с ведомым сервером", "Network isolation of a follower"],
    ),
    drill(
        "restore",
        &[],
        Action::Rehearse(Recovery::Restore),
        ["Репетиция восстановления из резервной копии", "Rehearsal of a restore from the backup"],
    ),
    drill(
        "promote-standby",
        &[],
        Action::Rehearse(Recovery::Promotion),
        ["Репетиция перехода на резервную площадку", "Rehearsal of a promotion of the standby"],
    ),
];

/// Returns the drills with these names.
pub fn select(names: &[String]) -> Result<Vec<&'static LiveDrill>, LiveError> {
    let find = |name: &String| {
        ALL.iter().find(|drill| drill.name == name).ok_or_else(|| {
            let known: Vec<&str> = ALL.iter().map(|drill| drill.name).collect();
            LiveError::Usage(format!("no live drill is called {name:?}: there are {}", known.join(", ")))
        })
    };
    names.iter().map(find).collect()
}

/// The operator's choices for a series of drills.
#[derive(Debug)]
pub struct Options {
    /// How long a fault lasts, and how long a rehearsal measures the lag of the archive.
    pub hold: Duration,
    /// How long a fault may take to show after its command.
    pub verify_within: Duration,
    /// The longest wait for the service that is allowed. A longer one ends the fault at once.
    pub max_downtime: Duration,
    /// The largest lag of the archive that is allowed.
    pub max_rpo: Duration,
    /// The backup target. Without it, a node lists its own.
    pub target: Option<Target>,
    /// The follower to use. The default is the one that writes the archive, or else the one with the highest id.
    pub follower: Option<u64>,
    pub means: Option<Means>,
    pub rehearsal: Option<Rehearsal>,
}

impl Options {
    fn means(&self, drill: &LiveDrill) -> Result<&Means, LiveError> {
        let text = format!("{} needs --inventory, or --stop-command and --start-command", drill.name);
        self.means.as_ref().ok_or(LiveError::Usage(text))
    }

    fn rehearsal(&self, drill: &LiveDrill) -> Result<&Rehearsal, LiveError> {
        self.rehearsal
            .as_ref()
            .ok_or_else(|| LiveError::Usage(format!("{} needs --target and --spare", drill.name)))
    }
}

impl LiveDrill {
    /// Checks that the options have what the drill needs, without calling anything.
    pub fn validate(&self, options: &Options) -> Result<(), LiveError> {
        let mut words = options.target.iter().flat_map(|target| &target.bucket);
        if let Some(other) = words.find(|word| word.starts_with('-') && !word.starts_with("--bucket-")) {
            let text = format!("only the --bucket-… options of oknoctl may follow `--`, not {other:?}");
            return Err(LiveError::Usage(text));
        }
        match self.action {
            Action::Transfer => Ok(()),
            Action::Fault(..) => options.means(self).map(drop),
            Action::Rehearse(_) => options.rehearsal(self)?.validate(),
        }
    }

    /// Checks that the drill can run safely now, and returns a description of what it would do. It changes nothing.
    pub async fn check(&self, cluster: &LiveCluster, options: &Options) -> Result<String, LiveError> {
        let what = match self.action {
            Action::Transfer => {
                let state = cluster.can_lose_a_node().await?;
                let follower = state.choose(Role::Follower, options.follower)?;
                format!("  Leadership goes from node {} to node {follower}, and back.", state.leader)
            }
            Action::Fault(fault, role) => {
                let state = cluster.can_lose_a_node().await?;
                fault::Plan::new(cluster, state, fault, role, options, options.means(self)?).await?.describe()
            }
            Action::Rehearse(_) => options.rehearsal(self)?.check(&cluster.serving().await?).await?,
        };
        Ok(format!("{}: {}.\n{what}", self.name, self.title))
    }

    /// Repeats the checks and runs the drill.
    pub async fn run(
        &self,
        cluster: &LiveCluster,
        _confirmed: &Confirmed,
        options: &Options,
        console: &Console,
    ) -> Result<DrillReport, LiveError> {
        let begin = || Run::begin(self, cluster, console);
        match self.action {
            Action::Transfer => {
                let state = cluster.can_lose_a_node().await?;
                fault::transfer(begin(), &state, options).await
            }
            Action::Fault(fault, role) => {
                let state = cluster.can_lose_a_node().await?;
                let plan =
                    fault::Plan::new(cluster, state, fault, role, options, options.means(self)?).await?;
                plan.run(begin(), options).await
            }
            Action::Rehearse(recovery) => {
                let (state, rehearsal) = (cluster.serving().await?, options.rehearsal(self)?);
                rehearsal.check(&state).await?;
                rehearsal.run(begin(), &state, recovery, options).await
            }
        }
    }

    /// Returns the report of a drill that did not begin.
    pub fn skipped(&self, cluster: &LiveCluster, console: &Console, why: Text) -> DrillReport {
        let mut run = Run::begin(self, cluster, console);
        run.no_fault(why);
        DrillReport { verdict: Outcome::Skipped, ..run.end() }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
