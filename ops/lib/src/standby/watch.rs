//! The primary's side: each node reads its targets to learn of standbys, their health and a fence.
//!
//! A node that knows no standby only reads, and nothing here ever closes it. Once it has seen one, it remembers that in
//! `standbys.json`, and holds a lease: it may serve only for `standby.lease` after it *began* a reading that showed no
//! fence. A standby waits that long after it has *seen* the fence, so the two never serve together. With
//! `standby.witness`, a grant from every member of the standby counts like a reading.

use super::{
    StandbySection, between_ms,
    local::{load, save},
    refuse,
    site::{Heartbeat, Report, Site, Sites},
    witness::Request,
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
    /// The targets without which the node serves, on the word of a standby.
    pub witnessed: Vec<String>,
}

/// A member that may grant a lease.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grantor {
    pub node: u64,
    pub address: String,
    directory: Uuid,
}

/// What the node remembers across restarts. Targets are named by their directory or URL.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Known {
    /// A cluster that was recovered from this node's data has another id, and none of these standbys.
    cluster: Uuid,
    /// Each standby's target and members.
    standbys: BTreeMap<Uuid, (String, BTreeSet<u64>)>,
    fences: BTreeMap<String, Fenced>,
    /// All members of each standby whose grants count. A heartbeat has named them.
    #[serde(default)]
    witnesses: BTreeMap<Uuid, Vec<Grantor>>,
}

#[derive(Default)]
struct State {
    known: Known,
    /// For each target, the time at which its last successful reading began.
    read_at: BTreeMap<String, Duration>,
    errors: BTreeMap<String, String>,
    /// For each granting directory, the end of its last grant.
    granted: BTreeMap<Uuid, Duration>,
    /// For each granting directory whose last request failed, the reason.
    refused: BTreeMap<Uuid, String>,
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
    pub chain: String,
    pub closed: Option<(u64, u64)>,
    pub closed_chain: String,
    pub is_forked: bool,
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
        let mut known = known.unwrap_or_else(|| Known { cluster, ..Known::default() });
        known.witnesses.retain(|_, _| settings.witness);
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
        let wanted = if self.settings.witness { grantors(&sites) } else { BTreeMap::new() };
        self.state().learn(&name, &sites, now, &wanted);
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
        let (at_ms, Own { node, members, applied, chain, closed, closed_chain, is_forked }) =
            (now_ms(), own());
        let heartbeat = Heartbeat {
            node,
            at_ms,
            members,
            applied,
            standbys: here.into_iter().map(|(id, _)| *id).collect(),
            lease_ms: u64::try_from(self.settings.lease.as_millis()).unwrap_or(u64::MAX),
            elsewhere: !elsewhere.is_empty(),
            closed: closed.filter(|_| sites.fence().is_some()),
            chain,
            closed_chain,
            is_forked,
            witnesses: wanted
                .iter()
                .map(|(id, all)| (*id, all.iter().map(|one| one.directory).collect()))
                .collect(),
        };
        site.beat(&heartbeat)?;
        self.state().known.witnesses.extend(wanted);
        Ok(true)
    }

    /// Returns the members to ask for a grant, each with its request.
    pub fn requests(&self, now: Duration, applied: u64) -> Vec<(Grantor, Request)> {
        let (state, mut all) = (self.state(), Vec::new());
        for (standby, (place, _)) in &state.known.standbys {
            let unarchived = if self.has_read(&state, place, now) { 0 } else { applied };
            let request = |one: &Grantor| {
                (one.clone(), Request { cluster: self.cluster, directory: one.directory, unarchived })
            };
            all.extend(state.known.witnesses.get(standby).into_iter().flatten().map(request));
        }
        all
    }

    /// Notes a grant for a request that began at `asked`.
    pub fn granted(&self, by: &Grantor, asked: Duration, lease: Duration) {
        let mut state = self.state();
        state.refused.remove(&by.directory);
        let until = state.granted.entry(by.directory).or_default();
        *until = (asked + lease.min(self.settings.lease)).max(*until);
    }

    /// Notes why a request got no grant.
    pub fn refused(&self, by: &Grantor, why: &str) {
        self.state().refused.insert(by.directory, format!("; witness {} at {}: {why}", by.node, by.address));
    }

    pub fn settings(&self) -> &StandbySection {
        &self.settings
    }

    fn has_read(&self, state: &State, place: &str, now: Duration) -> bool {
        let lease = self.settings.lease;
        lease.is_zero() || state.read_at.get(place).is_some_and(|at| now.saturating_sub(*at) < lease)
    }

    /// Returns the target of a known standby that is not among `places`. The node would close for it.
    pub fn lost_place(data: &Path, places: &[Place]) -> Option<(Uuid, String)> {
        let is_named = |name: &String| places.iter().any(|place| place.root().display().to_string() == *name);
        let known = load::<Known>(&data.join(FILE)).ok()??;
        let standbys = known.standbys.into_iter().filter(|_| known.fences.is_empty());
        standbys.map(|(standby, (place, _))| (standby, place)).find(|(_, place)| !is_named(place))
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

    pub fn is_fenced_on(&self, target: &Path) -> bool {
        self.state().known.fences.contains_key(&target.display().to_string())
    }

    pub fn gate(&self, now: Duration) -> Gate {
        let state = self.state();
        if let Some(fenced) = state.known.fences.values().max_by_key(|fenced| fenced.cut) {
            return Gate::Fenced(fenced.clone());
        }
        let has_ended =
            |standby, place: &String| !self.has_read(&state, place, now) && !state.is_granted(standby, now);
        match state.known.standbys.iter().find(|(standby, (place, _))| has_ended(*standby, place)) {
            None => Gate::Open,
            Some((standby, (place, _))) => Gate::Unconfirmed(format!(
                "standby {standby} may have been promoted, because this node cannot read {place}: {}{}",
                state
                    .errors
                    .get(place)
                    .map_or("it has not responded, or is not in the settings", String::as_str),
                state.refusals(standby, now)
            )),
        }
    }

    pub fn health(&self, now: Duration) -> Health {
        let (mut state, lag_max) = (self.state(), self.settings.lag_max);
        let mut health = Health { known: state.known.standbys.len(), ..Health::default() };
        for (standby, (place, _)) in
            state.known.standbys.iter().filter(|_| self.settings.witness && state.known.fences.is_empty())
        {
            match (self.has_read(&state, place, now), state.is_granted(standby, now)) {
                (false, true) => {
                    health.witnessed.push(format!("{place} cannot be read, and nothing is archived"))
                }
                (true, false) => health.behind.push(format!(
                    "not every member of standby {standby} answers as a witness{}",
                    state.refusals(standby, now)
                )),
                _ => {}
            }
        }
        let State { known, heard, .. } = &mut *state;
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

/// Returns the members of each standby in which all are witnesses.
fn grantors(sites: &Sites) -> BTreeMap<Uuid, Vec<Grantor>> {
    let of = |standby: Uuid| {
        let member = |node: u64| {
            let report = sites.reports_of(standby).find(|report| report.node == node)?;
            Some(Grantor { node, address: report.members.get(&node)?.clone(), directory: report.witness? })
        };
        Some((standby, sites.members_of(standby).into_iter().map(member).collect::<Option<_>>()?))
    };
    sites.standbys().into_iter().filter_map(of).collect()
}

impl State {
    /// Says what is wrong with each witness whose grant has ended.
    fn refusals(&self, standby: &Uuid, now: Duration) -> String {
        let has_ended = |one: &&Grantor| self.granted.get(&one.directory).is_none_or(|until| now >= *until);
        let why = |one: &Grantor| {
            let late = || format!("; witness {} at {} has not answered in time", one.node, one.address);
            self.refused.get(&one.directory).cloned().unwrap_or_else(late)
        };
        self.known.witnesses.get(standby).into_iter().flatten().filter(has_ended).map(why).collect()
    }

    fn is_granted(&self, standby: &Uuid, now: Duration) -> bool {
        let holds = |one: &Grantor| self.granted.get(&one.directory).is_some_and(|until| now < *until);
        self.known.witnesses.get(standby).is_some_and(|all| !all.is_empty() && all.iter().all(holds))
    }

    fn learn(&mut self, place: &str, sites: &Sites, now: Duration, wanted: &BTreeMap<Uuid, Vec<Grantor>>) {
        let Known { standbys, fences, witnesses, .. } = &mut self.known;
        // Other witnesses count only after the next heartbeat has named them.
        witnesses.retain(|id, all| {
            standbys.get(id).is_some_and(|(at, _)| at != place) || wanted.get(id) == Some(all)
        });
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
