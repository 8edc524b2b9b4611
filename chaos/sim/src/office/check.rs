//! Translates responses, commits and stores for the office checker ([`okno_checks::office`]), determines when
//! an office has settled, and compares its replica with the office's share of the cluster state.

use super::{
    OfficeSim,
    calls::Pending,
    erasure,
    link::unreadable,
    region::{self, OFFICE},
    server::OfficeServer,
};
use crate::{core::Core, port::CommandRequest, world::World};
use okno_checks::{
    invariants::Invariant,
    office::{FinalBooking, FinalCase, FinalState, FinalTicket, Ledger, Receipt, Trace, ended_mark},
};
use okno_domain::{
    account,
    case::{self, Case, State, Step},
    draft::{self, Draft},
    entity::{EntityRef, Kind, Principal},
    office_sync::{self, HallOwner, OfficeSync, Stage},
    queue::{self, BookingState, Move, Queue, TicketRef},
    registry::{AnyCommand, AnyReply},
    rows::Table,
};
use okno_runtime::{
    call::CallResult,
    codec::{self, CodecError, RecordKind, TIMERS_PART},
    office::{Office, Route},
    query::Snapshot,
    work::entity_ref,
};
use okno_storage::{
    commit::{Commit, EntityKey, Record, RequestKey, TimerChange},
    error::StorageError,
    state::StateView,
};
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;

/// The marks by which the office checker identifies a case's opening and its acceptance. They can be
/// constants because each happens only once per case.
pub const OPENED: &str = "opened";
pub const ACCEPTED: &str = "accepted";

pub fn ticket_marker(ticket: &TicketRef) -> String {
    format!("{} {}", ticket.day, ticket.number)
}

pub fn step_marker(step: &Step) -> String {
    match step {
        Step::Accept | Step::AcceptFor(_) => ACCEPTED.to_owned(),
        Step::SendToAuthority { register_number: mark }
        | Step::ReceiveResult { reference: mark, .. }
        | Step::MakeReady { note: mark }
        | Step::Issue { received_by: mark, .. }
        | Step::Withdraw { reason: mark } => mark.clone(),
        other => format!("{other:?}"),
    }
}

pub const fn accepts(request: &CommandRequest) -> bool {
    matches!(request.command, AnyCommand::Case(case::Command::Advance { step: Step::Accept }))
}

fn held_case(case: &Case) -> FinalCase {
    let (root, documents) =
        (case.head(), case.documents().map(|document| (document.reference.clone(), document.added_ms)));
    let markers = documents.chain(case.steps().map(|record| (step_marker(&record.step), record.stamp.at_ms)));
    let number = root.number.map(|number| number.to_string());
    let receipt = root.due.as_ref().map(|due| Receipt {
        number: number.clone(),
        accepted_ms: due.accepted_ms,
        deadline: due.deadlines.ready.date.to_string(),
    });
    FinalCase {
        marks: markers.chain(root.opened.iter().map(|stamp| (OPENED.to_owned(), stamp.at_ms))).collect(),
        number,
        receipt,
    }
}

/// Records the response that a caller received. `server` is the office server it called, if it works in the
/// office.
pub fn answered(
    w: &mut Core,
    call: &Pending,
    result: &CallResult,
    offline_generation: Option<u64>,
    server: Option<&OfficeServer>,
) {
    let status = server.and_then(|server| server.status(w));
    let shows = server.filter(|_| status.as_ref().is_some_and(|status| status.ready));
    let Some(ledger) = &mut w.watch.office else { return };
    let id = call.request.request_id.as_u128();
    let CallResult::Done { reply, .. } = result else { return ledger.refused(id) };
    let ticket = match reply {
        AnyReply::Queue(reply) if call.leaves == Trace::Ticket => reply.ticket(),
        _ => None,
    };
    ledger.done(id, offline_generation, ticket.map(|ticket| ticket_marker(&ticket.ticket)));
    let Some(office) =
        shows.and_then(|server| server.program.as_ref()).filter(|_| call.leaves == Trace::CaseChange)
    else {
        return;
    };
    let case = office.query().case(&call.request.target.id).ok().flatten();
    let opens = matches!(call.request.command, AnyCommand::Case(case::Command::Open(_)));
    if case.is_none() && !(opens && call.request.attempt_number == 1) {
        // A replica that was refetched since the request was made contains no closed cases.
        return;
    }
    let Principal { kind, id: name } = &call.request.principal;
    let key = RequestKey { id: call.request.request_id, principal: format!("{kind}/{name}") };
    if call.request.attempt_number == 1 && matches!(office.reader().view().request(&key), Ok(None)) {
        ledger.forgotten(id);
    }
    let held = case.map(|case| held_case(&case.value)).unwrap_or_default();
    ledger.shown(id, &held.marks);
    if let Some(receipt) = held.receipt.filter(|_| accepts(&call.request)) {
        ledger.receipt(id, receipt, status.map_or(0, |status| status.numbers));
    }
}

/// Records a commit when the first node applies it.
pub fn committed(ledger: &mut Ledger, commit: &Commit) -> Result<(), CodecError> {
    fn events<V: DeserializeOwned>(kind: Kind, records: &[Record]) -> Result<Vec<V>, CodecError> {
        records.iter().map(|record| codec::decode(RecordKind::Event(kind), record)).collect()
    }
    let Some(this) = entity_ref(&commit.entity).filter(|this| !erasure::is_erasable(&this.id)) else {
        return Ok(());
    };
    let (kind, records, mut markers) = (this.kind, commit.events.as_slice(), Vec::new());
    let request = commit.origin.as_ref().and_then(|origin| origin.request.as_ref());
    let stored = |ledger: &mut Ledger, trace, moved: &queue::Moved| match request {
        Some(request) => ledger.stored_ticket(request.key.id.as_u128(), &ticket_marker(&moved.ticket.ticket)),
        None => ledger.stored_again(trace, ticket_marker(&moved.ticket.ticket)),
    };
    match kind {
        Kind::Case => markers.extend(events(kind, records)?.into_iter().filter_map(|event| match event {
            case::Event::Opened(_) => Some(OPENED.to_owned()),
            case::Event::DocumentAdded(document) => Some(document.reference.clone()),
            case::Event::Stepped(stepped) => Some(step_marker(&stepped.record.step)),
            _ => None,
        })),
        Kind::Queue => markers.extend(events(kind, records)?.into_iter().filter_map(|event| match event {
            queue::Event::Moved(moved) if moved.what == Move::Taken => {
                stored(ledger, Trace::Ticket, &moved);
                Some(ticket_marker(&moved.ticket.ticket))
            }
            queue::Event::Moved(moved) if matches!(moved.what, Move::Finished | Move::DayOver) => {
                if moved.what == Move::Finished {
                    stored(ledger, Trace::Visit, &moved);
                    ledger.served(&ticket_marker(&moved.ticket.ticket));
                }
                Some(ended_mark(&ticket_marker(&moved.ticket.ticket)))
            }
            queue::Event::BookingChanged(booking) => Some(booking.reference.clone()),
            _ => None,
        })),
        Kind::Draft => markers.extend(events(kind, records)?.into_iter().filter_map(|event| match event {
            draft::Event::Put { text } => Some(hex::encode(text.sha256)),
            draft::Event::Removed
            | draft::Event::Counted
            | draft::Event::Open(_)
            | draft::Event::Delayed(_) => None,
        })),
        Kind::Account => markers.extend(events(kind, records)?.into_iter().filter_map(|event| match event {
            account::Event::SignedIn { session, .. } => Some(session.id.clone()),
            _ => None,
        })),
        Kind::Outpost => {
            if !records.is_empty()
                && commit.timers.iter().any(|change| matches!(change, TimerChange::Fire(_)))
            {
                ledger.waits_no_longer();
            }
            events(kind, records)?.iter().for_each(|event| on_sync_event(ledger, event));
        }
        _ => {}
    }
    markers.into_iter().for_each(|mark| ledger.arrived(this.to_string(), mark));
    Ok(())
}

fn on_sync_event(ledger: &mut Ledger, event: &office_sync::Event) {
    match event {
        office_sync::Event::TaskOpened(task) => {
            if task.finding.warning.why == office_sync::ConflictKind::ClockWrong {
                ledger.clock_wrong();
            }
            if erasure::is_erasable(&task.finding.entry.entity) {
                return;
            }
            let request = task.finding.entry.request.as_ref();
            ledger.task(request.map(|request| request.id.as_u128()), task.finding.warning.stands);
        }
        office_sync::Event::MachineChanged(server)
            if matches!(server.stage, Stage::GivenUp | Stage::Admitted) =>
        {
            ledger.retired(server.generation, server.stage == Stage::Admitted);
        }
        office_sync::Event::Stands(root) => ledger.reunions(root.reunions),
        _ => {}
    }
}

impl World {
    /// Returns why the office has not settled, or `None` if it is online, fully synced, and its replica is up
    /// to date.
    pub fn office_unsettled_reason(&self) -> Option<String> {
        let office = self.office.as_ref()?;
        if let Some(call) = office.people.all.iter().find_map(|person| person.call.as_ref()) {
            return Some(format!("a call waits: {call:?}"));
        }
        let Some(current) = office.current().filter(|_| office.people.script.is_empty()) else {
            return Some("the office is not set up".to_owned());
        };
        for (at, server) in office.servers.iter().enumerate() {
            let route = if at == current { Route::Cluster } else { Route::Fenced };
            let status = server.status(&self.w);
            let rests = status.as_ref().is_some_and(|status| status.route == route && status.unsynced == 0);
            let copied = |program: &Office| {
                status.as_ref().is_some_and(|status| status.ready)
                    && program.has_replicated(self.w.watch.last())
            };
            let level = at != current || server.program.as_ref().is_some_and(copied);
            if !(rests && level) && (at == current || server.start_us != u64::MAX) {
                return Some(format!("the office's machine {at} is {status:?}"));
            }
        }
        let live = self.ready_leader().and_then(|node| self.hosts[node].process.as_ref())?;
        if let Some(reason) = office.erasure_unsettled_reason(live) {
            return Some(reason);
        }
        let root = live.source(&self.w, OFFICE, |source| Ok(source.office_sync()?.head().clone())).ok()?;
        (root.keeping != HallOwner::Cluster || root.unsettled > 0).then(|| format!("the outpost is {root:?}"))
    }

    /// Checks the leader's state with the office checker, and the office's replica against the leader's
    /// state.
    pub fn compare_office(&mut self) {
        let Some(node) = self.ready_leader() else { return };
        self.with_office(|world, office| {
            let Some(reader) = world.hosts[node].process.as_ref().map(|live| live.reader.clone()) else {
                return;
            };
            office.check_erasures(world);
            let replica =
                office.current().and_then(|at| office.servers[at].program.as_ref()).map(Office::reader);
            let checked = Snapshot::of(reader.view()).and_then(|seen| {
                let held = office.held(&seen)?;
                world.w.watch.office.iter_mut().for_each(|ledger| ledger.finish(&held));
                if world.w.trace.is_enabled() {
                    for task in
                        seen.entity::<OfficeSync>(OFFICE)?.iter().flat_map(|outpost| outpost.value.tasks())
                    {
                        world.log_office(|| format!("{task:?}"));
                    }
                }
                replica.map_or(Ok(None), |replica| difference(&reader.view(), &replica.view()))
            });
            match checked {
                Ok(None) => {}
                Ok(Some(text)) => world.w.watch.violation(Invariant::OfficeReturns, text),
                Err(error) => unreadable(world, node, &error),
            }
        });
    }
}

impl OfficeSim {
    fn held(&self, seen: &Snapshot) -> Result<FinalState, StorageError> {
        let mut held = FinalState::default();
        for id in &self.people.cases {
            let name = region::entity(Kind::Case, id).to_string();
            held.cases.extend(seen.entity::<Case>(id)?.map(|case| (name, held_case(&case.value))));
        }
        for clerk in 0..region::CLERKS {
            let this = region::entity(Kind::Draft, &draft::draft_id(OFFICE, &region::window(clerk)));
            let text = seen.entity::<Draft>(&this.id)?.and_then(|draft| draft.value.head().text.clone());
            if let Some(bytes) = text.map(|text| seen.body(&text)).transpose()? {
                // A referenced but missing text gets a digest that matches nothing that was written.
                let digest = okno_domain::exchange::sha256(&bytes.unwrap_or_default());
                held.drafts.insert(this.to_string(), hex::encode(digest));
            }
        }
        let Some(queue) = seen.entity::<Queue>(OFFICE)? else { return Ok(held) };
        held.tickets.extend(queue.value.all_tickets().filter(|ticket| !ticket.state.is_final()).map(
            |ticket| {
                let window = ticket.state.occupies().map(|window| format!("{} {window}", ticket.ticket.day));
                FinalTicket {
                    mark: ticket_marker(&ticket.ticket),
                    day: ticket.ticket.day.to_string(),
                    window,
                }
            },
        ));
        let expected = queue.value.bookings().filter(|booking| booking.state == BookingState::Booked);
        held.bookings.extend(expected.map(|booking| FinalBooking {
            mark: booking.reference.clone(),
            slot: format!("{} {}", booking.service, booking.slot_ms),
        }));
        Ok(held)
    }
}

/// Returns the first difference between a replica and the office's share of the cluster state. The replica
/// may lack closed cases and deleted drafts.
fn difference(cluster: &StateView, replica: &StateView) -> Result<Option<String>, StorageError> {
    let content = |view: &StateView, key: &EntityKey| {
        let stored = view.entity(key)?;
        let parts = |parts: Vec<(bytes::Bytes, Record)>| {
            parts.into_iter().filter(|(name, _)| name.as_ref() != TIMERS_PART)
        };
        Ok::<_, StorageError>(stored.map(|stored| (stored.root, parts(stored.parts).collect::<Vec<_>>())))
    };
    let mut cases = BTreeSet::new();
    for kind in [Kind::Catalogue, Kind::Directory, Kind::Queue, Kind::Account, Kind::Draft, Kind::Case] {
        let keys = [cluster, replica].map(|view| view.entities(kind.name(), None, usize::MAX));
        for key in
            keys.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect::<BTreeSet<_>>()
        {
            let (there, here) = (content(cluster, &key)?, content(replica, &key)?);
            let (own, needed) = share(&region::entity(kind, key.id()), there.as_ref().map(|(root, _)| root));
            if here.is_some() && kind == Kind::Case {
                cases.insert(key.clone());
            }
            let same = if here.is_some() { own && here == there } else { !needed };
            if !same {
                let names =
                    |of: Option<(Record, Vec<(bytes::Bytes, Record)>)>| of.map(|(_, parts)| parts.len());
                return Ok(Some(format!(
                    "{key} differs; parts in the cluster: {:?}, in the copy: {:?}",
                    names(there),
                    names(here)
                )));
            }
        }
    }
    let rows = |view: &StateView| view.rows(Table::CaseByState.number(), &[], &[u8::MAX], None, usize::MAX);
    let listed: Vec<_> = rows(cluster)?.into_iter().filter(|(_, case)| cases.contains(case)).collect();
    Ok((listed != rows(replica)?).then(|| "the copy lists its cases otherwise than the cluster".to_owned()))
}

/// Returns two flags: whether the office's replica may contain this entity, and whether it must.
fn share(this: &EntityRef, root: Option<&Record>) -> (bool, bool) {
    let Some(root) = root else { return (false, false) };
    match this.kind {
        Kind::Queue => (this.id == OFFICE, this.id == OFFICE),
        Kind::Draft => {
            let root = codec::decode::<draft::Root>(RecordKind::Root(Kind::Draft), root);
            (true, root.is_ok_and(|root| root.text.is_some()))
        }
        Kind::Case => {
            codec::decode::<case::Root>(RecordKind::Root(Kind::Case), root).map_or((false, true), |root| {
                // The root of an erased case is unopened.
                let closed = matches!(root.life.state(), State::Issued | State::Withdrawn | State::Unopened);
                (root.office == OFFICE, root.office == OFFICE && !closed)
            })
        }
        _ => (true, true),
    }
}
