//! Handlers of `okno.v1.OfficeLineService`, a node's end of the link to an office server.
//! [`okno_runtime::office`] defines the requests and responses. This module passes a request's command to the
//! office's sync state, waits for it to apply, and reads the response from the store.

use super::servers::OfficeServers;
use crate::{
    backend::WriteRequest,
    call::NodeCall,
    failure::{Failure, Result},
    middleware::CallContext,
    rpc::Routes,
    sessions::now_ms,
};
use bytes::Bytes;
use okno_domain::{
    entity::{EntityRef, Kind, Principal},
    exchange::sha256,
    level,
    office_sync::{Command, PassStatus},
    refusal::{OFFICE_MACHINE_FENCED, OFFICE_TELLING_WAITS},
    registry::AnyCommand,
};
use okno_infra::security_log::{Action, Event, EventKind};
use okno_proto::v1::{self};
use okno_runtime::office::{Asked, Frame, PULL_WAIT_MS, Source, SyncRequest, SyncResponse, SyncStatus};
use okno_storage::{commit::COMMIT_BYTES_MAX, state::AppliedSlice};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::broadcast::{
        Receiver,
        error::{RecvError, TryRecvError},
    },
    time::Instant,
};

/// The maximum request size in bytes, regardless of the settings for other messages. Any sync batch fits,
/// even if it does not compress.
pub const REQUEST_BYTES_MAX: usize = 4 * COMMIT_BYTES_MAX;
/// The pause after a poll that found nothing. It limits each office to a hundred polls a second on a busy
/// node.
const POLL_PAUSE: Duration = Duration::from_millis(10);
/// The pause before responding to a refused command, because the office server retries immediately.
const REFUSED_PAUSE: Duration = Duration::from_millis(100);
const EVENTS_MAX: usize = 256;
/// The pause per uploaded security event. It slows the backlog of ten days offline, so that the node's log
/// still has capacity for the node's own events.
const EVENT_PAUSE: Duration = Duration::from_micros(200);
/// The maximum number of characters in each field of an office's security event.
const TEXT_MAX: usize = 256;

struct Exchange<'a> {
    call: &'a NodeCall,
    servers: &'a OfficeServers,
    office: &'a str,
}

impl Exchange<'_> {
    /// Returns the encoded response to an encoded request, and records the outcome for the alarm about
    /// exchanges that keep failing.
    async fn answer(&self, request: &[u8]) -> Result<Bytes> {
        let decoded = tokio::task::block_in_place(|| Asked::decode(request)).map_err(|error| {
            self.note(None, Err(format!("its request cannot be read: {error}")));
            let english = format!("expected an ask of okno-office that this node knows: {error}");
            Failure::field("ask", "ожидается запрос программы okno-office, известный этому серверу", &english)
        })?;
        let request = Some(&decoded.ask);
        let response = self.run(&decoded).await.inspect_err(|failure| {
            // A node without a leader has its own alarm, and the office server turns to another node.
            if failure.reason() != "NO_LEADER" {
                self.note(request, Err(format!("the node answers {}", failure.reason())));
            }
        })?;
        let is_large = response.frame.as_ref().is_some_and(Frame::has_changes);
        let encoded =
            if is_large { tokio::task::block_in_place(|| response.encode()) } else { response.encode() };
        let Some(encoded) = encoded else {
            self.note(request, Err("the response is too large".to_owned()));
            return Err(Failure::Internal { detail: "the answer is too large".into() });
        };
        if response.standing.verdict == PassStatus::InCharge {
            self.note(request, Ok(&response));
        }
        Ok(encoded)
    }

    fn note(&self, request: Option<&SyncRequest>, outcome: Result<&SyncResponse, String>) {
        self.servers.repeats.lock().record(self.office, request, outcome, self.servers.now_ms());
    }

    async fn run(&self, decoded: &Asked) -> Result<SyncResponse> {
        self.servers.confirmed().await?;
        self.call.require_level(level::OFFICES).await?;
        if let Some(command) = decoded.command() {
            self.send_command(command).await?;
        }
        if let SyncRequest::Pull { place: Some(place), .. } = &decoded.ask
            && (place.origin, place.index) > (self.servers.cluster().origin().0, self.call.query.applied().0)
        {
            // Another node has sent the office a later position than this node has applied, so catch up.
            self.servers.confirm().await?;
        }
        // Subscribe before the first read, so that no commit is missed.
        let slices = self.call.query.subscribe();
        let mut response = self.read(&decoded.ask).await?;
        if response.standing.verdict == PassStatus::InCharge && decoded.ask.renews_lease() {
            self.servers.renew_lease(self.office, decoded.ask.pass());
        }
        if matches!(decoded.ask, SyncRequest::Pull { wait: true, .. }) {
            response = self.long_poll(&decoded.ask, response, slices).await?;
        }
        self.record(&response)?;
        Ok(response)
    }

    /// Sends a command to the office's sync state. Returns once this node has applied the result.
    async fn send_command(&self, command: Command) -> Result<()> {
        let (claims, request_id) = (matches!(command, Command::Claim { .. }), self.call.query.request_id());
        let request = WriteRequest {
            principal: Principal {
                kind: self.call.context.caller().kind.name().to_owned(),
                id: self.office.to_owned(),
            },
            request_id,
            attempt: 1,
            workstation: String::new(),
            seen_version: 0,
            hash: sha256(request_id.as_bytes()),
        };
        let target = EntityRef { kind: Kind::Outpost, id: self.office.to_owned() };
        match self.call.with_request(request).command(target, AnyCommand::Outpost(command)).await {
            Ok((_, meta)) => self.call.wait_applied(meta.map_or(0, |meta| meta.applied_index)).await,
            Err(Failure::Refused(refusal)) if claims => {
                self.call.record_denial(&refusal.reason);
                Err(Failure::Refused(refusal))
            }
            // Do not fail the call: the sync status in the response already tells the office server how to
            // continue.
            Err(Failure::Refused(refusal)) => {
                let (office, reason) = (self.office, refusal.reason.as_str());
                if [OFFICE_TELLING_WAITS.code, OFFICE_MACHINE_FENCED.code].contains(&reason) {
                    tracing::debug!(office, reason, "an outpost refuses its machine");
                } else {
                    tracing::warn!(office, reason, "an office's journal is not taken");
                }
                tokio::time::sleep(REFUSED_PAUSE).await;
                self.servers.confirm().await
            }
            Err(failure) => Err(failure),
        }
    }

    /// Builds the response from the current state. If the caller does not appear to be the office's current
    /// server, reads again after a ReadIndex before rejecting it.
    async fn read(&self, request: &SyncRequest) -> Result<SyncResponse> {
        let read = || {
            self.call.blocking_read(|| {
                let snapshot = self.call.query.snapshot()?;
                let world = self.call.query.world_of(&snapshot)?;
                let source = Source {
                    snapshot: &snapshot,
                    directory: &world.directory,
                    owners: &self.servers.owners,
                    office: self.office,
                    origin: self.servers.cluster().origin().0,
                    now_ms: now_ms(),
                };
                source.respond(request)
            })
        };
        let response = read()?;
        if response.standing.verdict == PassStatus::InCharge {
            return Ok(response);
        }
        self.servers.confirm().await?;
        read()
    }

    /// Long-polls: delays the response until there are changes, for at most [`PULL_WAIT_MS`].
    async fn long_poll(
        &self,
        request: &SyncRequest,
        mut response: SyncResponse,
        mut slices: Receiver<Arc<AppliedSlice>>,
    ) -> Result<SyncResponse> {
        let until =
            (Instant::now() + Duration::from_millis(PULL_WAIT_MS)).min(self.call.context.deadline.into());
        let first = response.standing.clone();
        let mut over = false;
        loop {
            let quiet = response
                .frame
                .as_ref()
                .filter(|frame| !frame.has_changes() && same_status(&response.standing, &first));
            let Some(place) = quiet.filter(|_| !over).map(|frame| frame.place.clone()) else {
                return Ok(response);
            };
            over = tokio::select! {
                open = self.wait_for_change(&mut slices) => !open,
                () = tokio::time::sleep_until(until) => true,
                () = self.call.stop.cancelled() => true,
            };
            // Continue from `place`, up to which nothing has changed. Read even when the wait is over, so
            // that the response advances the replica's index.
            response = self
                .read(&SyncRequest::Pull { pass: request.pass().clone(), place: Some(place), wait: true })
                .await?;
            if !over && response.frame.as_ref().is_some_and(|frame| !frame.has_changes()) {
                tokio::time::sleep(POLL_PAUSE).await;
                over = Instant::now() >= until;
            }
        }
    }

    /// Waits until a commit that may concern the office has been applied. Returns false if the subscription
    /// has closed.
    async fn wait_for_change(&self, slices: &mut Receiver<Arc<AppliedSlice>>) -> bool {
        let concerns = |slice: &AppliedSlice| {
            let mut moved =
                slice.entries.iter().filter(|entry| entry.changed).filter_map(|entry| entry.entity.as_ref());
            moved.any(|entity| self.servers.owners.may_concern(self.office, entity))
        };
        loop {
            match slices.recv().await {
                Ok(slice) if !concerns(&slice) => {}
                Ok(_) | Err(RecvError::Lagged(_)) => break,
                Err(RecvError::Closed) => return false,
            }
            tokio::time::sleep(POLL_PAUSE).await;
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
        // The next read covers all queued slices, so drop them.
        *slices = slices.resubscribe();
        true
    }

    /// Writes to the security log before sensitive data leaves the data centre, and when a fenced server
    /// calls.
    fn record(&self, response: &SyncResponse) -> Result<()> {
        let generation = response.standing.generation;
        if response.secret.is_some() {
            self.call.record_operated(&format!("disk secret of generation {generation}"))?;
        }
        if response.frame.as_ref().is_some_and(Frame::is_fresh) {
            self.call.record_operated(&format!("first fetch by generation {generation}"))?;
        }
        if response.standing.verdict == PassStatus::Fenced && self.servers.should_log_fenced(self.office) {
            self.call.record_denial(OFFICE_MACHINE_FENCED.code);
        }
        Ok(())
    }
}

/// Returns whether two statuses are equal except for their index and time.
fn same_status(now: &SyncStatus, before: &SyncStatus) -> bool {
    *before == SyncStatus { index: before.index, now_ms: before.now_ms, ..now.clone() }
}

/// Converts an event from an office's security log for the node's log. The node cannot verify the event, so
/// its subject names the office server that reported it.
fn security_event(context: &CallContext, event: &v1::OfficeEvent) -> Result<Event> {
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
        stored_action: Action::parse(&event.action),
        cases: event.cases.iter().take(500).map(|id| cut(id)).collect(),
        searched: event.searched.iter().take(8).map(|hash| cut(hash)).collect(),
        office: context.caller().id.to_string(),
    })
}

/// Registers the handlers of `okno.v1.OfficeLineService`.
pub fn routes(routes: &mut Routes, servers: Arc<OfficeServers>) {
    routes
        .online()
        .with(servers)
        .request_bytes_max(REQUEST_BYTES_MAX)
        .unary(exchange_with_office)
        .unary(record_office_events);
}

async fn exchange_with_office(
    call: NodeCall,
    servers: Arc<OfficeServers>,
    message: v1::ExchangeWithOfficeRequest,
) -> Result<v1::ExchangeWithOfficeResponse> {
    let office = &*call.caller().id;
    let _place = servers.exchange(office)?;
    let exchange = Exchange { call: &call, servers: &servers, office };
    Ok(v1::ExchangeWithOfficeResponse { said: exchange.answer(&message.ask).await? })
}

async fn record_office_events(
    call: NodeCall,
    servers: Arc<OfficeServers>,
    message: v1::RecordOfficeEventsRequest,
) -> Result<tonic::Response<v1::RecordOfficeEventsResponse>> {
    if message.events.len() > EVENTS_MAX {
        return Err(Failure::field("events", "не больше 256", "expected at most 256"));
    }
    let _place = servers.exchange(&call.caller().id)?;
    tokio::time::sleep(EVENT_PAUSE * u32::try_from(message.events.len()).unwrap_or(0)).await;
    let lines: Result<Vec<_>, _> =
        message.events.iter().map(|event| security_event(&call.context, event)).collect();
    lines?.into_iter().try_for_each(|line| call.security.record(line)).map_err(|error| {
        Failure::not_applied("SECURITY_LOG_UNAVAILABLE", Duration::from_secs(1), error.to_string())
    })?;
    let mut response = tonic::Response::new(v1::RecordOfficeEventsResponse {});
    let address = tonic::metadata::MetadataValue::from_bytes(call.form_renderer.status_address().as_bytes());
    response.metadata_mut().insert_bin(crate::offline::STATUS_HEADER, address);
    Ok(response)
}
