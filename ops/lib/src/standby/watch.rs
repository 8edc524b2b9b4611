//! The primary's side: each node reads its targets to learn of standbys, their health and a fence.
//!
//! A node that knows no standby only reads, and nothing here ever closes it. Once it has seen one, it remembers that in
//! `standbys.json`, and holds a lease: it may serve only for `standby.lease` after it *began* a reading that showed no
//! fence. A standby waits that long after it has *seen* the fence, so the two never serve together.

use super::{
    StandbySection, between_ms,
    local::{load, save},
    refuse,
    site::{Heartbeat, Report, Site, Sites},
};
use crate::backup::{
    BackupError, format_time, generation, now_ms,
    target::{Place, Target},
};
use okno_storage::level::FEATURE_LEVEL;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use uuid::Uuid;

const FILE: &str = "standbys.json";

/// A promotion that has begun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fenced {
    pub number: u64,
    pub standby: Uuid,
    pub at_ms: i64,
    /// The index after which the standby has taken over. Until it is known, the promotion can still be cancelled.
    pub cut: Option<u64>,
}

impl Fenced {
    pub fn reason(&self) -> String {
        let (standby, since) = (self.standby, format_time(self.at_ms));
        match self.cut {
            Some(cut) => format!(
                "this site is fenced: standby {standby} was promoted at {since} and continues after entry {cut}"
            ),
            None => format!("this site is fenced: standby {standby} is being promoted since {since}"),
        }
    }
}

/// Whether the node may serve clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gate {
    Open,
    /// The lease has ended, or has not begun since the node started.
    Unconfirmed(String),
    Fenced(Fenced),
}

/// The health of all known standbys.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Health {
    pub known: usize,
    /// The lag of the member that is furthest behind, among those that have a database.
    pub lag: Option<Duration>,
    pub behind: Vec<String>,
    pub silent: Vec<String>,
}

/// What the node remembers across restarts. Targets are named by their directory or URL.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Known {
    /// A cluster that was recovered from this node's data has another id, and none of these standbys.
    cluster: Uuid,
    /// Each standby's target and members.
    standbys: BTreeMap<Uuid, (String, BTreeSet<u64>)>,
    fences: BTreeMap<String, Fenced>,
}

#[derive(Default)]
struct State {
    known: Known,
    /// For each target, the time at which its last successful reading began.
    read_at: BTreeMap<String, Duration>,
    errors: BTreeMap<String, String>,
    /// For each member, its last report and the time at which that changed. A member without one is timed from when it
    /// was first expected.
    heard: BTreeMap<(Uuid, u64), (Option<Report>, Duration)>,
}

/// The part of a heartbeat that only the node knows.
#[derive(Debug, Clone, Default)]
pub struct Own {
    pub node: u64,
    pub members: Vec<u64>,
    pub applied: u64,
    pub closed: Option<(u64, u64)>,
}

/// One node's knowledge of its standbys. All times are on one monotonic clock of the caller's choice.
pub struct Watch {
    file: PathBuf,
    cluster: Uuid,
    settings: StandbySection,
    state: Mutex<State>,
    /// The content of the file. Its lock orders the writes, and is never needed to decide about the gate.
    saved: Mutex<Known>,
}

/// Returns what is wrong with a member whose report is recent.
pub fn trouble(report: &Report, lag_max: Duration) -> Option<String> {
    let lag = between_ms(report.current_ms, now_ms());
    let behind = (lag > lag_max).then(|| match (&report.problem, report.current_ms) {
        (Some(problem), _) => problem.clone(),
        (None, 0) => "it is reading a backup".to_owned(),
        (None, _) => format!("it is {} s behind", lag.as_secs()),
    });
    let outdated =
        (report.level < FEATURE_LEVEL).then(|| "its program is older than the primary's".to_owned());
    behind.or(outdated).or_else(|| report.files_problem.clone()).or_else(|| report.host_problem.clone())
}

impl Watch {
    pub fn open(data: &Path, cluster: Uuid, settings: StandbySection) -> Result<Self, BackupError> {
        let file = data.join(FILE);
        let known = load::<Known>(&file)?.filter(|known| known.cluster == cluster);
        let known = known.unwrap_or_else(|| Known { cluster, ..Known::default() });
        let (saved, state) = (Mutex::new(known.clone()), Mutex::new(State { known, ..State::default() }));
        Ok(Self { file, cluster, settings, state, saved })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads one target, which renews its lease from `now`, and writes a heartbeat if the target has a standby or a
    /// fence. Returns true in that case.
    pub fn turn(&self, place: &Place, now: Duration, own: impl FnOnce() -> Own) -> Result<bool, BackupError> {
        let name = place.root().display().to_string();
        let read = Target::open(place.clone()).and_then(|target| {
            let site = Site(target.folder(self.cluster));
            let sites = site.read()?;
            self.check_vanished(&site, &sites).map(|()| (site, sites))
        });
        let (site, sites) = read.inspect_err(|error| {
            self.state().errors.insert(name.clone(), error.to_string());
        })?;
        self.state().learn(&name, &sites, now);
        let mut saved = self.saved.lock().unwrap_or_else(PoisonError::into_inner);
        let known = self.state().known.clone();
        if *saved != known {
            save(&self.file, &known)?;
            saved.clone_from(&known);
        }
        drop(saved);
        let (here, elsewhere): (Vec<_>, Vec<_>) = known.standbys.iter().partition(|(_, (at, _))| *at == name);
        if here.is_empty() && sites.fence().is_none() {
            return Ok(false);
        }
        let (at_ms, Own { node, members, applied, closed }) = (now_ms(), own());
        let heartbeat = Heartbeat {
            node,
            at_ms,
            members,
            applied,
            standbys: here.into_iter().map(|(id, _)| *id).collect(),
            lease_ms: u64::try_from(self.settings.lease.as_millis()).unwrap_or(u64::MAX),
            elsewhere: !elsewhere.is_empty(),
            closed: closed.filter(|_| sites.fence().is_some()),
        };
        site.beat(&heartbeat).map(|()| true)
    }

    /// Fails if a known standby has become a cluster although there is no fence. That happens if this cluster's folder
    /// was deleted after the promotion, or if the target was replaced.
    fn check_vanished(&self, site: &Site, sites: &Sites) -> Result<(), BackupError> {
        let (known, reporting) =
            (Vec::from_iter(self.state().known.standbys.keys().copied()), sites.standbys());
        for standby in known.into_iter().filter(|id| !reporting.contains(id) && !sites.is_forgotten(*id)) {
            if sites.fence().is_none() && generation::is_used(&site.0, standby)? {
                return refuse(format!(
                    "the standby's reports are gone, and the target knows {standby} as a cluster"
                ));
            }
        }
        Ok(())
    }

    pub fn gate(&self, now: Duration) -> Gate {
        let (state, lease) = (self.state(), self.settings.lease);
        if let Some(fenced) = state.known.fences.values().max_by_key(|fenced| fenced.cut) {
            return Gate::Fenced(fenced.clone());
        }
        let has_ended =
            |place: &String| state.read_at.get(place).is_none_or(|at| now.saturating_sub(*at) >= lease);
        match state.known.standbys.iter().find(|(_, (place, _))| !lease.is_zero() && has_ended(place)) {
            None => Gate::Open,
            Some((standby, (place, _))) => Gate::Unconfirmed(format!(
                "standby {standby} may have been promoted, because this node cannot read {place}: {}",
                state
                    .errors
                    .get(place)
                    .map_or("it has not responded, or is not in the settings", String::as_str)
            )),
        }
    }

    pub fn health(&self, now: Duration) -> Health {
        let (mut state, lag_max) = (self.state(), self.settings.lag_max);
        let State { known, heard, .. } = &mut *state;
        let mut health = Health { known: known.standbys.len(), ..Health::default() };
        for (standby, (_, members)) in known.standbys.iter().filter(|_| known.fences.is_empty()) {
            for node in members {
                let (report, changed) = heard.entry((*standby, *node)).or_insert((None, now));
                let (name, silence) =
                    (format!("member {node} of standby {standby}"), now.saturating_sub(*changed));
                if silence > lag_max {
                    health.silent.push(format!("{name} has not reported for {} s", silence.as_secs()));
                } else if let Some(why) = report.as_ref().and_then(|report| trouble(report, lag_max)) {
                    health.behind.push(format!("{name}: {why}"));
                }
                let current_ms = report.as_ref().map(|report| report.current_ms).filter(|ms| *ms > 0);
                health.lag = health.lag.max(current_ms.map(|ms| between_ms(ms, now_ms())));
            }
        }
        health
    }
}

impl State {
    fn learn(&mut self, place: &str, sites: &Sites, now: Duration) {
        let Known { standbys, fences, .. } = &mut self.known;
        // Only an explicit decision ends a standby or a fence. An emptied or replaced target does not.
        standbys.retain(|standby, _| !sites.is_forgotten(*standby));
        fences.retain(|_, fenced| !sites.is_forgotten(fenced.standby));
        for standby in sites.standbys() {
            standbys.insert(standby, (place.to_owned(), sites.members_of(standby)));
        }
        if let Some(fence) = sites.fence() {
            let fenced =
                Fenced { number: fence.number, standby: fence.standby, at_ms: fence.at_ms, cut: sites.cut() };
            fences.insert(place.to_owned(), fenced);
        }
        self.heard
            .retain(|(standby, node), _| standbys.get(standby).is_some_and(|(_, ids)| ids.contains(node)));
        for report in &sites.reports {
            let (last, changed) = self.heard.entry((report.standby, report.node)).or_insert((None, now));
            if last.as_ref() != Some(report) {
                (*last, *changed) = (Some(report.clone()), now);
            }
        }
        self.read_at.insert(place.to_owned(), now);
        self.errors.remove(place);
    }
}
