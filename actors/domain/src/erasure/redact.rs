//! What stays of journal events and remembered replies once personal data must go.
//!
//! The journal of an erased record keeps only the events and fields that are listed here: those from which reports
//! and feeds derive their facts. The journal of a shared entity keeps its events but loses their free text, whoever
//! it is about, because only the entity's state is ever shown.
//!
//! Invariants: a redacted event gives the same facts as the original, and redacting it again changes nothing.

use crate::{
    case::{
        self, Details, Exchange, ExchangeState, ExchangeUpdate, InteragencyRequest, Lifecycle, Opened,
        Opening, Step, StepRecord, Stepped,
        correspondence::{Correspondence, Correspondences},
    },
    channel::{self, InboundRecord, InboundState, Outgoing},
    entity::Kind,
    entry,
    exchange::{BodyRef, Outcome},
    feed, file,
    office_sync::{self, Decided, OfflineAction, Precondition},
    queue::{self, Booking, Consultation, Ticket},
    rating,
    registry::{AnyEvent, AnyReply},
    transfer,
};
use std::sync::Arc;

/// Returns true if the events of this kind can hold text about people whose records are other entities, or the
/// key to a file about them.
pub const fn is_shared(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Queue | Kind::Channel | Kind::Transfer | Kind::Feed | Kind::Mark | Kind::Outpost | Kind::File
    )
}

/// Returns what stays of an event of an erased record or of a shared entity, or `None` if nothing does.
pub fn event(event: &AnyEvent) -> Option<AnyEvent> {
    match event {
        AnyEvent::Case(event) => case_event(event).map(AnyEvent::Case),
        AnyEvent::Complaint(event) => event.redacted().map(AnyEvent::Complaint),
        AnyEvent::Entry(entry::Event::Numbered { .. } | entry::Event::Erased(_)) => Some(event.clone()),
        AnyEvent::Entry(_) => None,
        AnyEvent::Queue(event) => Some(AnyEvent::Queue(queue_event(event))),
        AnyEvent::Channel(event) => Some(AnyEvent::Channel(channel_event(event))),
        AnyEvent::Transfer(event) => Some(AnyEvent::Transfer(transfer_event(event))),
        AnyEvent::Feed(event) => Some(AnyEvent::Feed(feed_event(event))),
        AnyEvent::Mark(event) => Some(AnyEvent::Mark(rating_event(event))),
        // Only the file's state needs the key of its object, and the state forgets it when the file is removed.
        AnyEvent::File(file::Event::Moved { .. }) => None,
        // A task holds an office's whole journal entry.
        AnyEvent::Outpost(office_sync::Event::TaskOpened(_)) => None,
        AnyEvent::Outpost(office_sync::Event::TaskClosed { number, .. }) => {
            Some(AnyEvent::Outpost(office_sync::Event::TaskClosed { number: *number, note: String::new() }))
        }
        _ => Some(event.clone()),
    }
}

/// Returns a remembered reply without its free text. It keeps its variant, so that a retry still gets an answer.
pub fn reply(reply: &AnyReply) -> AnyReply {
    let mut reply = reply.clone();
    match &mut reply {
        AnyReply::Case(case::Reply::Printed(print)) => {
            let print = Arc::make_mut(print);
            (print.sheet.applicants, print.signed) = Default::default();
            print.sheet.file.name.clear();
        }
        AnyReply::Case(case::Reply::FeeRecorded(fee)) => (fee.exemption, fee.reference) = Default::default(),
        AnyReply::Case(case::Reply::DocumentDoubted { warnings, .. }) => warnings.clear(),
        AnyReply::Queue(reply) => queue_reply(reply),
        AnyReply::Channel(channel::Reply::Exchanged(exchanged)) => {
            for message in &mut exchanged.handed {
                // A connector that retries still delivers these messages, and their receiver deduplicates by key.
                let key = message.key.clone();
                *message = outgoing(message);
                Arc::make_mut(message).key = key;
            }
        }
        AnyReply::Channel(channel::Reply::Letter(letter)) => *letter = inbound(letter),
        _ => {}
    }
    reply
}

/// Returns what stays of an entry that an office has synced, and keeps only to send again after a restore.
/// `is_erased` says whether its case is erased. Drafts lose their texts, since nothing says whom they are about.
pub fn synced_entry(entry: &office_sync::Entry, is_erased: bool) -> office_sync::Entry {
    let mut entry = entry.clone();
    match &mut entry.deed {
        OfflineAction::Case(done) if is_erased => {
            *done = Decided { command: None, events: Vec::new(), reply: None };
            (entry.request, entry.footing) = (None, Precondition::default());
            (entry.sends, entry.timers) = Default::default();
        }
        OfflineAction::Queue(done) => {
            if let Some(
                queue::Command::SetNote { note: text, .. }
                | queue::Command::Consult { note: text, .. }
                | queue::Command::Book { reference: text, .. },
            ) = &mut done.command
            {
                text.clear();
            }
            done.events = done.events.iter().map(queue_event).collect();
            done.reply.iter_mut().for_each(queue_reply);
        }
        OfflineAction::Draft(done) => done.command = None,
        OfflineAction::Case(_) | OfflineAction::Account(_) => {}
    }
    entry
}

// The functions for records name every field, so that a new field does not compile until somebody decides on it.

fn case_event(event: &case::Event) -> Option<case::Event> {
    use case::Event as E;
    Some(match event {
        E::Opened(opened) => E::Opened(Box::new(Opened {
            opening: Arc::new(Opening {
                office: opened.opening.office.clone(),
                service: opened.opening.service.clone(),
                applicants: Vec::new(),
                ticket: opened.opening.ticket.clone(),
                details: Details::default(),
                answers: None,
            }),
            stamp: opened.stamp.clone(),
            warnings: Vec::new(),
            edition: opened.edition,
            receipt_code: None,
        })),
        E::Stepped(stepped) => E::Stepped(Box::new(Stepped {
            record: step_record(&stepped.record),
            life: life(&stepped.life),
            due: stepped.due.clone(),
            request: stepped.request.as_ref().map(request),
            cleared: stepped.cleared.clone(),
            edition: stepped.edition,
        })),
        // Reports credit a hand-out to the office that holds the paper.
        E::Handover(_) if event.located().is_some() => event.clone(),
        E::Imported(imported) => E::Imported(Arc::new(case::import::Imported {
            old_number: String::new(),
            life: life(&imported.life),
            due: imported.due.clone(),
            marks: imported.marks.clone(),
            on_portal: imported.on_portal,
        })),
        E::Asked(update) => E::Asked(exchange_update(update)),
        E::Exchanged(update) => E::Exchanged(exchange_update(update)),
        E::Erased { tombstone, .. } => E::Erased { tombstone: Arc::clone(tombstone), parts: Vec::new() },
        // An office gets a case with the row of its last commit, and only if that row has an event.
        E::Released { .. } => E::Released { parts: Vec::new() },
        E::Marked { .. } | E::OfficerSet(_) | E::Listed { .. } | E::NumberGiven(_) => event.clone(),
        _ => return None,
    })
}

fn step_record(record: &Arc<StepRecord>) -> Arc<StepRecord> {
    Arc::new(StepRecord {
        number: record.number,
        step: step(&record.step),
        from: record.from,
        to: record.to,
        stamp: record.stamp.clone(),
        warnings: Vec::new(),
        grounds: record.grounds.clone(),
    })
}

fn step(step: &Step) -> Step {
    let none = String::new;
    match step {
        // A suspension's reason is a code of the catalogue.
        Step::Accept
        | Step::AcceptFor(_)
        | Step::Suspend { .. }
        | Step::MarkUnclaimed
        | Step::Archive
        | Step::Recount { .. } => step.clone(),
        Step::RequestInteragency { authority, .. } => {
            Step::RequestInteragency { authority: authority.clone(), subject: none() }
        }
        Step::InteragencyAnswered { request, .. } => {
            Step::InteragencyAnswered { request: *request, answer: none() }
        }
        Step::SendToAuthority { .. } => Step::SendToAuthority { register_number: none() },
        Step::Resume { .. } => Step::Resume { note: none() },
        Step::Revoke { step, of, .. } => Step::Revoke { step: *step, of: *of, reason: none() },
        Step::Extend(extension) => {
            let (until, before) = (extension.until, extension.before.clone());
            Step::Extend(Box::new(case::extend::Extension { until, ground: none(), before }))
        }
        Step::ReceiveResult { .. } => Step::ReceiveResult { reference: none(), note: none() },
        Step::ReceiveRefusal { .. } => Step::ReceiveRefusal { reason: none(), reference: none() },
        Step::MakeReady { .. } => Step::MakeReady { note: none() },
        Step::Issue { paper_copy, .. } => Step::Issue { received_by: none(), paper_copy: *paper_copy },
        Step::Withdraw { .. } => Step::Withdraw { reason: none() },
        Step::RefuseApplication { .. } => Step::RefuseApplication { reason: none() },
        Step::ReturnForCorrection { .. } => Step::ReturnForCorrection { reason: none() },
        Step::RegisterResult { .. } => Step::RegisterResult { reference: none(), note: none() },
        Step::CompleteOnTheSpot { .. } => Step::CompleteOnTheSpot { reference: none(), received_by: none() },
        Step::RefuseAcceptance { grounds, .. } => {
            Step::RefuseAcceptance { grounds: grounds.clone(), reason: none() }
        }
        Step::RefuseOnGrounds { grounds, .. } => {
            Step::RefuseOnGrounds { grounds: grounds.clone(), reason: none(), reference: none() }
        }
        Step::RequestInternal { addressee, term, .. } => {
            Step::RequestInternal { addressee: addressee.clone(), subject: none(), term: *term }
        }
    }
}

fn life(life: &Lifecycle) -> Lifecycle {
    let none = String::new;
    match life {
        Lifecycle::Unopened
        | Lifecycle::Draft
        | Lifecycle::Accepted
        | Lifecycle::Interagency
        | Lifecycle::AtAuthority { .. }
        | Lifecycle::Suspended(_)
        | Lifecycle::ReadyForIssue { .. }
        | Lifecycle::Unclaimed { .. }
        | Lifecycle::Archived { .. } => life.clone(),
        Lifecycle::ResultReceived { .. } => Lifecycle::ResultReceived { reference: none() },
        Lifecycle::Refused { .. } => Lifecycle::Refused { reason: none(), reference: none() },
        Lifecycle::Issued { at_ms, outcome, .. } => {
            Lifecycle::Issued { at_ms: *at_ms, outcome: *outcome, received_by: none() }
        }
        Lifecycle::Withdrawn { .. } => Lifecycle::Withdrawn { reason: none() },
    }
}

fn request(request: &Arc<InteragencyRequest>) -> Arc<InteragencyRequest> {
    let way = |way: &Correspondence| {
        let none = String::new;
        Box::new(Correspondence {
            means: way.means,
            number: none(),
            person: none(),
            phone: none(),
            on: way.on,
        })
    };
    Arc::new(InteragencyRequest {
        number: request.number,
        authority: request.authority.clone(),
        subject: String::new(),
        sent_ms: request.sent_ms,
        answered_ms: request.answered_ms,
        answer: String::new(),
        ways: Correspondences {
            sent: request.ways.sent.as_deref().map(way),
            answered: request.ways.answered.as_deref().map(way),
        },
        internal: request.internal.clone(),
    })
}

fn exchange_update(update: &ExchangeUpdate) -> Box<ExchangeUpdate> {
    Box::new(ExchangeUpdate {
        asking: update.asking.clone(),
        exchanges: update.exchanges.iter().map(exchange).collect(),
        requests: update.requests.iter().map(request).collect(),
        records: update.records.iter().map(step_record).collect(),
        life: update.life.as_ref().map(life),
    })
}

fn exchange(exchange: &Arc<Exchange>) -> Arc<Exchange> {
    Arc::new(Exchange {
        number: exchange.number,
        id: String::new(),
        asking: exchange.asking,
        channel: exchange.channel.clone(),
        kind: exchange.kind.clone(),
        key: String::new(),
        // The hash of a short request would confirm a guess of its content.
        body: BodyRef { sha256: [0; 32], bytes: 0, ..exchange.body.clone() },
        blocking: exchange.blocking,
        span_ms: exchange.span_ms,
        state: match &exchange.state {
            ExchangeState::Closed { at_ms, outcome: ended } => {
                ExchangeState::Closed { at_ms: *at_ms, outcome: outcome(ended) }
            }
            open @ (ExchangeState::Planned | ExchangeState::Sent { .. }) => open.clone(),
        },
        progress: String::new(),
        answer: None,
        others: Vec::new(),
        forgotten: true,
        files: Vec::new(),
    })
}

fn outcome(outcome: &Outcome) -> Outcome {
    match outcome {
        Outcome::Rejected { .. } => Outcome::Rejected { reason: String::new() },
        Outcome::Discarded { .. } => Outcome::Discarded { reason: String::new() },
        // A refusal's reason is a code.
        Outcome::Answered | Outcome::Expired | Outcome::Withdrawn | Outcome::Refused { .. } => {
            outcome.clone()
        }
    }
}

pub(crate) fn ticket(ticket: &Ticket) -> Arc<Ticket> {
    Arc::new(Ticket { note: String::new(), ..ticket.clone() })
}

pub(crate) fn booking(booking: &Booking) -> Arc<Booking> {
    let guest = booking.guest.map(|guest| queue::Guest { address: 0, phone: None, ..guest });
    Arc::new(Booking { reference: String::new(), guest, ..booking.clone() })
}

pub(crate) fn consultation(consultation: &Consultation) -> Arc<Consultation> {
    Arc::new(Consultation { note: String::new(), ..consultation.clone() })
}

fn queue_event(event: &queue::Event) -> queue::Event {
    let mut event = event.clone();
    match &mut event {
        queue::Event::Moved(moved) => moved.ticket = ticket(&moved.ticket),
        queue::Event::BookingChanged(one) => *one = booking(one),
        queue::Event::CodeChanged(code) => (code.phone, code.address) = (0, 0),
        queue::Event::Texted(texted) => Arc::make_mut(&mut texted.text).body.sha256 = [0; 32],
        queue::Event::Consulted { consultation: one, .. } => *one = consultation(one),
        _ => {}
    }
    event
}

fn queue_reply(reply: &mut queue::Reply) {
    use queue::Reply as R;
    match reply {
        R::Given { ticket: one, .. } | R::Shown(one) | R::Outside(Some(one)) => *one = ticket(one),
        R::Booking(one) => *one = booking(one),
        R::Consultation(one) => *one = consultation(one),
        R::None
        | R::Taken { .. }
        | R::Ticket(_)
        | R::Window(_)
        | R::DayClosed { .. }
        | R::CodeWrong { .. }
        | R::Outside(None) => {}
    }
}

fn outgoing(message: &Outgoing) -> Arc<Outgoing> {
    let mut message = message.clone();
    (message.key, message.subject, message.failure) = Default::default();
    for answer in message.subs.iter_mut().filter_map(|sub| sub.answer.as_mut()) {
        (answer.outcome, answer.summary) = (outcome(&answer.outcome), String::new());
    }
    Arc::new(message)
}

fn inbound(letter: &InboundRecord) -> Arc<InboundRecord> {
    let mut letter = letter.clone();
    (letter.about, letter.subject) = Default::default();
    if let InboundState::Dropped { reason, .. } = &mut letter.state {
        reason.clear();
    }
    Arc::new(letter)
}

fn channel_event(event: &channel::Event) -> channel::Event {
    use channel::Event as E;
    let mut event = event.clone();
    match &mut event {
        E::Moved { message, .. } | E::Redriven { message, .. } => *message = outgoing(message),
        E::Ended(ended) => ended.outcome = outcome(&ended.outcome),
        E::LetterMoved { letter } => *letter = inbound(letter),
        E::Configured { .. }
        | E::LettersForgotten { .. }
        | E::BodiesForgotten { .. }
        | E::Steered { .. }
        | E::Accounted(_)
        | E::Reviewed(_)
        | E::RecheckAsked
        | E::Remembered { .. }
        | E::Polled(_) => {}
    }
    event
}

fn transfer_event(event: &transfer::Event) -> transfer::Event {
    let mut event = event.clone();
    match &mut event {
        transfer::Event::LinePut(line) => {
            let line = Arc::make_mut(line);
            (line.reason, line.declined) = Default::default();
        }
        transfer::Event::ScanAttached(file) => file.name.clear(),
        _ => {}
    }
    event
}

fn feed_event(event: &feed::Event) -> feed::Event {
    let mut event = event.clone();
    if let feed::Event::Ended { given_up: Some(reason), .. } = &mut event {
        reason.clear();
    }
    event
}

fn rating_event(event: &rating::Event) -> rating::Event {
    let mut event = event.clone();
    match &mut event {
        rating::Event::Given(given) => given.phone.clear(),
        rating::Event::Passed(passed) => {
            for parcel in &mut passed.parcels {
                if parcel.sort == rating::ParcelKind::Survey {
                    parcel.body = None;
                }
                if let rating::ParcelStatus::Failed(reason) = &mut parcel.fate {
                    reason.clear();
                }
            }
        }
        rating::Event::Forgotten | rating::Event::PhoneErased => {}
    }
    event
}
