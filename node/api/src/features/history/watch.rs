//! Streams changes of cases to a client, reading them from this node's event journal as they are applied.
//!
//! The journal serves as the buffer. A slow client is only further behind in it and uses no extra memory, and
//! it can resume by log index on any node. A stream is closed only if its client reads nothing for
//! [`STALL_TIMEOUT`].

use crate::{
    access::{grants::Visibility, scope::Scope},
    backend::Backend,
    call::Call,
    failure::{Failure, Language, Result},
    features::history,
    journal_stream::{self, BATCH_DELAY, Subscriber, Wakeup},
    wire::{self, to_wire},
};
use futures::Stream;
use okno_domain::{
    case::{Case, Event, State},
    entity::{Entity, EntityRef, EventMeta, Kind, Origin},
    privacy::Restriction,
    registry::AnyEvent,
};
use okno_infra::identity::{self, Caller};
use okno_proto::v1::{self, watch_cases_response::Change as WireChange};
use std::{
    collections::HashMap,
    pin::Pin,
    sync::Arc,
    time::{Duration, Instant},
};
use tonic::Status;

/// The maximum number of journal rows read in one batch, so that the reads of many watches interleave.
const ROWS_MAX: usize = 256;
/// The maximum number of cases in each cache of a watch.
const CACHE_MAX: usize = 10_000;
/// How long a portal whose cases are quiet waits before it reads new commits, so that many such watches rarely wake.
const QUIET_DELAY: Duration = Duration::from_millis(500);

pub type WatchStream = Pin<Box<dyn Stream<Item = Result<v1::WatchCasesResponse, Status>> + Send>>;

/// Starts a watch. If `message.case_id` is set, the caller must already have validated it and checked access
/// to the case.
pub fn start(call: &Call, message: &v1::WatchCasesRequest) -> Result<WatchStream> {
    let scope = call.scope()?;
    if !message.office.is_empty() && !call.check_granted_office(&message.office)? {
        call.check_scope(&scope, &message.office)?;
    }
    let permit = call.take_watch()?;
    let after = match message.resume_token.as_str() {
        "" => call.query.applied().0,
        token => call.tokens.decode_resume(token).map_err(|_| Failure::page_token_stale())?,
    };
    let watch = |subscriber| {
        let watch = Watch {
            backend: call.backend.clone(),
            language: call.context.language,
            case: Some(message.case_id.clone()).filter(|id| !id.is_empty()),
            office: Some(message.office.clone()).filter(|office| !office.is_empty()),
            scope,
            caller: call.caller().clone(),
            after,
            states: HashMap::new(),
            hidden: HashMap::new(),
            shown: HashMap::new(),
            last_change: None,
            subscriber,
        };
        watch.run()
    };
    Ok(journal_stream::stream(permit, call.context.language, watch))
}

struct Watch {
    backend: Arc<Backend>,
    language: Language,
    case: Option<String>,
    office: Option<String>,
    scope: Scope,
    caller: Caller,
    /// The log index up to which every change has been sent or filtered out.
    after: u64,
    /// The state of each case after its last commit that this watch has read.
    states: HashMap<String, State>,
    /// The cases that this watch skips.
    hidden: HashMap<String, Hidden>,
    /// The other cases, with the last applied index at which each was judged. A block that is applied later is noticed at once.
    shown: HashMap<String, (u64, Visibility)>,
    last_change: Option<Instant>,
    subscriber: Subscriber<v1::WatchCasesResponse>,
}

/// Says for how long a case stays hidden from a watch.
#[derive(Clone, Copy)]
struct Hidden {
    /// The version of the directory, which has the grants.
    directory: u64,
    /// The last log index for which it holds. A later commit may bring the case within a connector's reach.
    through: u64,
}

/// A commit that changed a case.
struct CaseCommit {
    index: u64,
    time_ms: i64,
    id: String,
    origin: Origin,
    events: Vec<AnyEvent>,
}

impl Watch {
    /// Sends changes until the client disconnects (`None`) or a failure ends the watch.
    async fn run(mut self) -> Option<Failure> {
        let mut slices = self.backend.query.subscribe();
        // Progress is sent at once, so that the client has a resume token even if the stream breaks before
        // any change.
        if let Err(end) = self.send_progress().await {
            return end;
        }
        loop {
            // The journal is read before waiting, because commits may have been applied before the
            // subscription.
            loop {
                let (commit, through) = match self.read_next().await {
                    Ok(found) => found,
                    Err(failure) => return Some(failure),
                };
                for one in commit {
                    if let Err(end) = self.send_commit(one).await {
                        return end;
                    }
                }
                let progressed = through > self.after;
                self.after = self.after.max(through);
                if !progressed || self.after >= self.backend.query.applied().0 {
                    break;
                }
                let paused = match self.subscriber.pause().await {
                    Ok(true) => self.send_progress().await,
                    other => other.map(drop),
                };
                if let Err(end) = paused {
                    return end;
                }
            }
            match self.subscriber.wait(&self.backend, &mut slices, self.delay()).await {
                Ok(Wakeup::Applied) => {}
                Ok(Wakeup::Idle) => {
                    if let Err(end) = self.send_progress().await {
                        return end;
                    }
                }
                Err(end) => return end,
            }
        }
    }

    fn delay(&self) -> Duration {
        let quiet = self.last_change.map_or(QUIET_DELAY, |at| at.elapsed());
        quiet.clamp(BATCH_DELAY, if self.is_of_own_cases() { QUIET_DELAY } else { BATCH_DELAY })
    }

    fn is_of_own_cases(&self) -> bool {
        let directory = &self.backend.query.world().directory;
        self.caller.kind == identity::Kind::Portal
            && self.case.is_none()
            && crate::access::grants::outside_rights(&self.caller, directory)
                .is_none_or(|grant| !grant.all_cases)
    }

    /// Like [`Self::read_batch`], but passes over the recent commits of cases that a portal did not open.
    async fn read_next(&self) -> Result<(Vec<CaseCommit>, u64)> {
        if !self.is_of_own_cases() {
            return self.read_batch(ROWS_MAX);
        }
        match self.backend.openers.skip(&self.backend, &self.caller.id, self.after).await? {
            Some(through) if through > self.after || through >= self.backend.query.applied().0 => {
                Ok((Vec::new(), through))
            }
            Some(_) => self.read_batch(1),
            None => self.read_batch(ROWS_MAX),
        }
    }

    /// Reads the next batch of the journal. Returns the commits that changed cases, and the index up to which
    /// it has read.
    fn read_batch(&self, rows: usize) -> Result<(Vec<CaseCommit>, u64)> {
        if let Some(id) = &self.case {
            let through = self.backend.query.applied().0;
            let target = EntityRef { kind: Kind::Case, id: id.clone() };
            let found =
                self.backend.blocking_read(|| self.backend.query.history(&target, self.after, rows))?;
            let full = found.len() == rows;
            let last = found.last().map_or(0, |entry| entry.index);
            let commit = found.into_iter().map(|entry| CaseCommit {
                index: entry.index,
                time_ms: entry.time_ms,
                id: id.clone(),
                origin: entry.origin,
                events: entry.events,
            });
            return Ok((commit.collect(), if full { last } else { through.max(last) }));
        }
        let found = self.backend.blocking_read(|| self.backend.query.changes(self.after, rows))?;
        let commit = found.changes.into_iter().filter_map(|change| {
            let entity = change.entity.filter(|entity| entity.kind == Kind::Case)?;
            Some(CaseCommit {
                index: change.index,
                time_ms: change.decided_ms,
                id: entity.id,
                origin: change.origin,
                events: change.events,
            })
        });
        Ok((commit.collect(), found.through))
    }

    async fn send_commit(&mut self, commit: CaseCommit) -> Result<(), Option<Failure>> {
        let Some((visibility, mut state)) = self.judge(&commit).map_err(Some)? else {
            self.states.remove(&commit.id);
            return Ok(());
        };
        self.last_change = Some(Instant::now());
        let is_shown =
            |(_, event): &(usize, &AnyEvent)| !matches!(event, AnyEvent::Case(own) if own.is_queueing());
        let shown = Vec::from_iter(commit.events.iter().enumerate().filter(is_shown));
        let count = shown.last().map_or(0, |(number, _)| number + 1);
        for (number, event) in shown {
            state = state_after(event).unwrap_or(state);
            if !is_visible(event, visibility) {
                continue;
            }
            let described =
                history::describe_for(self.backend.outsider(&self.caller).as_ref(), event, self.language);
            let event = v1::JournalEvent {
                index: commit.index,
                number: u32::try_from(number).unwrap_or(u32::MAX),
                time: wire::timestamp(commit.time_ms),
                actor: wire::actor(&commit.origin.principal, &commit.origin.workstation, ""),
                kind: described.kind.to_owned(),
                text: described.text,
                details: described.details,
            };
            let changed =
                v1::CaseChanged { case_id: commit.id.clone(), event: Some(event), state: to_wire(&state) };
            // Only a commit's last event advances the resume token. A client that resumes earlier gets the
            // whole commit again, so events may repeat but are never lost.
            let sent_through = if number + 1 == count { commit.index } else { commit.index - 1 };
            self.send(sent_through, WireChange::Changed(changed)).await?;
        }
        remember(&mut self.states, commit.id, state);
        Ok(())
    }

    /// Returns what the caller may see of a commit, and the case's state before it. Returns `None` if the commit is skipped.
    fn judge(&mut self, commit: &CaseCommit) -> Result<Option<(Visibility, State)>> {
        let (backend, directory) = (self.backend.clone(), self.backend.query.world().directory.version());
        let is_hidden = |hidden: &Hidden| hidden.directory == directory && commit.index <= hidden.through;
        if self.hidden.get(&commit.id).is_some_and(is_hidden) {
            return Ok(None);
        }
        let applied = backend.query.applied().0;
        if let (Some((judged, visibility)), Some(state)) =
            (self.shown.get(&commit.id), self.states.get(&commit.id))
            && *judged == applied
        {
            return Ok(Some((*visibility, *state)));
        }
        let read = backend.query.case(&commit.id).map_err(|error| backend.storage_failure(error))?;
        let visibility = match &read {
            Some(read) => self.visibility(&read.value),
            None => self.visibility_of_erased(&commit.id)?,
        };
        if visibility == Visibility::Hidden {
            let through = if self.caller.kind == identity::Kind::Portal { u64::MAX } else { applied };
            remember(&mut self.hidden, commit.id.clone(), Hidden { directory, through });
            return Ok(None);
        }
        remember(&mut self.shown, commit.id.clone(), (applied, visibility));
        let is_stateless = commit.events.iter().all(|event| state_after(event).is_none());
        let state = match (self.states.get(&commit.id), read) {
            (Some(state), _) => *state,
            (None, Some(read)) if is_stateless && read.head_index == commit.index => read.value.state(),
            (None, _) => self.state_before(commit)?,
        };
        Ok(Some((visibility, state)))
    }

    fn visibility(&self, case: &Case) -> Visibility {
        let office = &case.head().office;
        if self.office.as_ref().is_some_and(|wanted| wanted != office) {
            return Visibility::Hidden;
        }
        // A portal that no grant limits may read any case whose id it knows, but learns no foreign id here.
        let is_own = self.caller.kind != identity::Kind::Portal
            || self.case.is_some()
            || case.is_opened_by(self.caller.kind.name(), &self.caller.id);
        self.backend.visibility_of(&self.caller, case, is_own && self.scope.covers(office))
    }

    /// Judges an erased case by its opening, which the journal keeps without personal data. An outside system that reached the
    /// case learns of the erasure, so that it can destroy its own copy.
    fn visibility_of_erased(&self, id: &str) -> Result<Visibility> {
        let (target, mut case) = (EntityRef { kind: Kind::Case, id: id.to_owned() }, Case::empty(id));
        for entry in self.backend.blocking_read(|| self.backend.query.history(&target, 0, 1))? {
            if let Some(AnyEvent::Case(opened @ Event::Opened(_))) = entry.events.first() {
                case.evolve(opened, &EventMeta { time_ms: entry.time_ms, origin: entry.origin.clone() });
            }
        }
        Ok(self.visibility(&case))
    }

    /// Finds the state before a commit in the case's history.
    fn state_before(&self, commit: &CaseCommit) -> Result<State> {
        let (target, mut state, mut after) =
            (EntityRef { kind: Kind::Case, id: commit.id.clone() }, State::Draft, 0);
        loop {
            let found =
                self.backend.blocking_read(|| self.backend.query.history(&target, after, ROWS_MAX))?;
            let earlier = found.iter().filter(|entry| entry.index < commit.index);
            state =
                earlier.flat_map(|entry| &entry.events).filter_map(state_after).next_back().unwrap_or(state);
            match found.last() {
                Some(last) if found.len() == ROWS_MAX && last.index < commit.index => after = last.index,
                _ => return Ok(state),
            }
        }
    }

    async fn send_progress(&mut self) -> Result<(), Option<Failure>> {
        self.send(self.after, WireChange::Progress(v1::WatchProgress { applied_index: self.after })).await
    }

    async fn send(&mut self, through: u64, change: WireChange) -> Result<(), Option<Failure>> {
        let response = v1::WatchCasesResponse {
            resume_token: self.backend.tokens.resume(through),
            served_by: self.backend.node_id,
            change: Some(change),
        };
        self.subscriber.send(response).await
    }
}

fn remember<T>(cache: &mut HashMap<String, T>, id: String, value: T) {
    if cache.len() >= CACHE_MAX {
        cache.clear();
    }
    cache.insert(id, value);
}

fn is_visible(event: &AnyEvent, visibility: Visibility) -> bool {
    match (visibility, event) {
        (Visibility::Blocked, AnyEvent::Case(Event::Restricted(change))) => {
            matches!(**change, Restriction::Blocked { .. } | Restriction::Unblocked { .. })
        }
        _ => visibility == Visibility::Shown,
    }
}

fn state_after(event: &AnyEvent) -> Option<State> {
    match event {
        AnyEvent::Case(Event::Opened(_)) => Some(State::Draft),
        AnyEvent::Case(Event::Imported(imported)) => Some(imported.life.state()),
        AnyEvent::Case(Event::Stepped(stepped)) => Some(stepped.life.state()),
        AnyEvent::Case(Event::Asked(dealt) | Event::Exchanged(dealt)) => {
            dealt.life.as_ref().map(okno_domain::case::Lifecycle::state)
        }
        _ => None,
    }
}
