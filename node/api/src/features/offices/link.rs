//! `okno.v1.OfficeLineService`: a node's end of the line to an office's machine. What is asked and said is
//! [`okno_runtime::office`]'s; here it is given to the outpost, waited for and read.

use super::servers::Machines;
use crate::{
    backend::{Backend, WriteRequest},
    failure::Failure,
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
    sessions::now_ms,
};
use okno_domain::refusal::{OFFICE_MACHINE_FENCED, OFFICE_TELLING_WAITS};
use okno_domain::{
    entity::{EntityRef, Kind, Principal},
    exchange::sha256,
    level,
    outpost::{Command, Verdict},
    registry::AnyCommand,
};
use okno_infra::security_log::{Event, EventKind};
use okno_proto::v1::{self};
use okno_runtime::office::{Ask, Asked, Frame, PULL_WAIT_MS, Said, Source, Standing};
use okno_storage::{commit::COMMIT_BYTES_MAX, state::AppliedSlice};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::broadcast::{
        Receiver,
        error::{RecvError, TryRecvError},
    },
    time::Instant,
};
use tonic::{Request, Response, Status};

/// Largest request, in bytes, whatever the settings say of other messages: any telling fits, even if packing does not shorten it.
pub const REQUEST_BYTES_MAX: usize = 4 * COMMIT_BYTES_MAX;
/// Pause after a look that found nothing, so that an office costs a busy node a hundred looks a second at most.
const GATHER: Duration = Duration::from_millis(10);
/// Pause before the answer to a command that was refused: the machine gives it again at once.
const REFUSED_PAUSE: Duration = Duration::from_millis(100);
const EVENTS_MAX: usize = 256;
/// Pause for each of them: the lines of ten days alone must leave room in the node's log for its own.
const EVENT_PAUSE: Duration = Duration::from_micros(200);
/// Characters of each text of an office's security line.
const TEXT_MAX: usize = 256;

struct Exchange<'a> {
    backend: &'a NodeBackend,
    machines: &'a Machines,
    context: &'a CallContext,
    office: &'a str,
}

impl Exchange<'_> {
    async fn run(&self, ask: &[u8]) -> Result<Said, Failure> {
        let asked = tokio::task::block_in_place(|| Asked::decode(ask)).map_err(|error| {
            let english = format!("expected an ask of okno-office that this node knows: {error}");
            Failure::field("ask", "ожидается запрос программы okno-office, известный этому серверу", &english)
        })?;
        self.machines.confirmed().await?;
        self.backend.needs_level(self.context, level::OFFICES).await?;
        if let Some(command) = asked.command() {
            self.give(command).await?;
        }
        if let Ask::Pull { place: Some(place), .. } = &asked.ask
            && (place.origin, place.index)
                > (self.machines.cluster().origin().0, self.backend.query.applied().0)
        {
            // Another node has told it more than this one has applied.
            self.machines.confirm().await?;
        }
        // Before the first read, so that nothing applies unseen.
        let slices = self.backend.query.subscribe();
        let mut said = self.read(&asked.ask).await?;
        if said.standing.verdict == Verdict::InCharge {
            self.machines.heard(self.office, asked.ask.pass());
        }
        if matches!(asked.ask, Ask::Pull { wait: true, .. }) {
            said = self.hold(&asked.ask, said, slices).await?;
        }
        self.record(&said)?;
        Ok(said)
    }

    /// Returns when this node's store has what came of the command.
    async fn give(&self, command: Command) -> Result<(), Failure> {
        let (claims, request_id) =
            (matches!(command, Command::Claim { .. }), self.backend.query.request_id());
        let request = WriteRequest {
            principal: Principal {
                kind: self.context.caller().kind.name().to_owned(),
                id: self.office.to_owned(),
            },
            request_id,
            attempt: 1,
            workstation: String::new(),
            seen_version: 0,
            hash: sha256(request_id.as_bytes()),
        };
        let target = EntityRef { kind: Kind::Outpost, id: self.office.to_owned() };
        match self.backend.command(self.context, request, target, AnyCommand::Outpost(command)).await {
            Ok((_, meta)) => {
                self.backend.wait_applied(self.context, meta.map_or(0, |meta| meta.applied_index)).await
            }
            Err(Failure::Refused(refusal)) if claims => {
                self.backend.record_denial(self.context, &refusal.reason);
                Err(Failure::Refused(refusal))
            }
            // The standing tells the machine what it needs to know.
            Err(Failure::Refused(refusal)) => {
                let (office, reason) = (self.office, refusal.reason.as_str());
                if [OFFICE_TELLING_WAITS.code, OFFICE_MACHINE_FENCED.code].contains(&reason) {
                    tracing::debug!(office, reason, "an outpost refuses its machine");
                } else {
                    tracing::warn!(office, reason, "an office's journal is not taken");
                }
                tokio::time::sleep(REFUSED_PAUSE).await;
                self.machines.confirm().await
            }
            Err(failure) => Err(failure),
        }
    }

    /// The answer of this moment; one that refuses, after a ReadIndex.
    async fn read(&self, ask: &Ask) -> Result<Said, Failure> {
        let read = || {
            self.backend.long_read(|| {
                let snapshot = self.backend.query.snapshot()?;
                let world = self.backend.query.world_of(&snapshot)?;
                let source = Source {
                    snapshot: &snapshot,
                    directory: &world.directory,
                    owners: &self.machines.owners,
                    office: self.office,
                    origin: self.machines.cluster().origin().0,
                    now_ms: now_ms(),
                };
                source.answer(ask)
            })
        };
        let said = read()?;
        if said.standing.verdict == Verdict::InCharge {
            return Ok(said);
        }
        self.machines.confirm().await?;
        read()
    }

    /// Holds an answer back until there is news, for [`PULL_WAIT_MS`] at most.
    async fn hold(
        &self,
        ask: &Ask,
        mut said: Said,
        mut slices: Receiver<Arc<AppliedSlice>>,
    ) -> Result<Said, Failure> {
        let until = (Instant::now() + Duration::from_millis(PULL_WAIT_MS)).min(self.context.deadline.into());
        let first = said.standing.clone();
        let mut over = false;
        loop {
            let quiet = said.frame.as_ref().filter(|frame| !frame.is_news() && is_as(&said.standing, &first));
            let Some(place) = quiet.filter(|_| !over).map(|frame| frame.place.clone()) else {
                return Ok(said);
            };
            over = tokio::select! {
                open = self.stirred(&mut slices) => !open,
                () = tokio::time::sleep_until(until) => true,
                () = self.backend.stop.cancelled() => true,
            };
            // Nothing lies before that place. At the end it is read once more: the copy's index moves on without news, too.
            said = self.read(&Ask::Pull { pass: ask.pass().clone(), place: Some(place), wait: true }).await?;
            if !over && said.frame.as_ref().is_some_and(|frame| !frame.is_news()) {
                tokio::time::sleep(GATHER).await;
                over = Instant::now() >= until;
            }
        }
    }

    /// Returns when something has applied that may concern the office; false: nothing will any more.
    async fn stirred(&self, slices: &mut Receiver<Arc<AppliedSlice>>) -> bool {
        let concerns = |slice: &AppliedSlice| {
            let mut moved =
                slice.entries.iter().filter(|entry| entry.moved).filter_map(|entry| entry.entity.as_ref());
            moved.any(|entity| self.machines.owners.may_concern(self.office, entity))
        };
        loop {
            match slices.recv().await {
                Ok(slice) if !concerns(&slice) => {}
                Ok(_) | Err(RecvError::Lagged(_)) => break,
                Err(RecvError::Closed) => return false,
            }
            tokio::time::sleep(GATHER).await;
            let found = loop {
                match slices.try_recv() {
                    Ok(slice) if !concerns(&slice) => {}
                    Ok(_) | Err(TryRecvError::Lagged(_)) => break true,
                    Err(TryRecvError::Empty | TryRecvError::Closed) => break false,
                }
            };
            if found {
                break;
            }
        }
        // The read that follows covers all that waits.
        *slices = slices.resubscribe();
        true
    }

    /// What leaves the data centre is in the security log before it does.
    fn record(&self, said: &Said) -> Result<(), Failure> {
        let generation = said.standing.generation;
        if said.secret.is_some() {
            self.backend.record_operated(self.context, &format!("disk secret of generation {generation}"))?;
        }
        if said.frame.as_ref().is_some_and(Frame::is_fresh) {
            self.backend.record_operated(self.context, &format!("first fetch by generation {generation}"))?;
        }
        if said.standing.verdict == Verdict::Fenced && self.machines.names_fenced(self.office) {
            self.backend.record_denial(self.context, OFFICE_MACHINE_FENCED.code);
        }
        Ok(())
    }
}

/// Whether only the moment differs.
fn is_as(now: &Standing, before: &Standing) -> bool {
    *before == Standing { index: before.index, now_ms: before.now_ms, ..now.clone() }
}

/// A line of an office's log as the node's has it. The machine only claims it, so it stands under the machine's name.
fn security_line(context: &CallContext, event: &v1::OfficeEvent) -> Result<Event, Failure> {
    let kind = match event.kind.as_str() {
        "denied" => EventKind::Denied,
        "personal_read" => EventKind::PersonalRead,
        "operated" => EventKind::Operated,
        _ => {
            let (russian, english) = (
                "ожидается denied, personal_read или operated",
                "expected denied, personal_read or operated",
            );
            return Err(Failure::field("events.kind", russian, english));
        }
    };
    let cut = |text: &str| text.chars().take(TEXT_MAX).collect::<String>();
    let at = event.at.and_then(|at| jiff::Timestamp::from_second(at.seconds).ok());
    let at = at.map_or_else(|| "an unknown time".to_owned(), |at| at.to_string());
    Ok(Event {
        kind,
        principal: cut(&event.principal),
        remote: cut(&event.remote),
        method: cut(&event.method),
        subject: format!("in {} at {at}: {}", context.caller().principal, cut(&event.subject)),
    })
}

/// Registers the handlers of `okno.v1.OfficeLineService`.
pub fn routes(routes: &mut Routes, machines: Arc<Machines>) {
    routes
        .online()
        .with(machines)
        .request_bytes_max(REQUEST_BYTES_MAX)
        .unary(exchange_with_office)
        .unary(record_office_events);
}

async fn exchange_with_office(
    (backend, machines): (Arc<NodeBackend>, Arc<Machines>),
    context: CallContext,
    message: v1::ExchangeWithOfficeRequest,
) -> Result<v1::ExchangeWithOfficeResponse, Failure> {
    let office = &*context.caller().id;
    let _place = machines.exchange(office)?;
    let exchange = Exchange { backend: &backend, machines: &machines, context: &context, office };
    let said = exchange.run(&message.ask).await?;
    let is_large = said.frame.as_ref().is_some_and(Frame::is_news);
    let said = if is_large { tokio::task::block_in_place(|| said.encode()) } else { said.encode() };
    let said = said.ok_or_else(|| Failure::Internal { detail: "the answer is too large".into() })?;
    Ok(v1::ExchangeWithOfficeResponse { said })
}

async fn record_office_events(
    (backend, machines): (Arc<NodeBackend>, Arc<Machines>),
    context: CallContext,
    message: v1::RecordOfficeEventsRequest,
) -> Result<tonic::Response<v1::RecordOfficeEventsResponse>, Failure> {
    if message.events.len() > EVENTS_MAX {
        return Err(Failure::field("events", "не больше 256", "expected at most 256"));
    }
    let _place = machines.exchange(&context.caller().id)?;
    tokio::time::sleep(EVENT_PAUSE * u32::try_from(message.events.len()).unwrap_or(0)).await;
    let lines: Result<Vec<_>, _> =
        message.events.iter().map(|event| security_line(&context, event)).collect();
    lines?.into_iter().try_for_each(|line| backend.security.record(line)).map_err(|error| {
        Failure::not_applied("SECURITY_LOG_UNAVAILABLE", Duration::from_secs(1), error.to_string())
    })?;
    let mut response = tonic::Response::new(v1::RecordOfficeEventsResponse {});
    let address = tonic::metadata::MetadataValue::from_bytes(backend.press.status_address().as_bytes());
    response.metadata_mut().insert_bin(crate::offline::STATUS_HEADER, address);
    Ok(response)
}
