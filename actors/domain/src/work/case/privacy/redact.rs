//! What stays of an erased case's events.

use crate::{
    case::{
        self, Details, Exchange, ExchangeState, ExchangeUpdate, InteragencyRequest, Lifecycle, Opened,
        Opening, Step, StepRecord, Stepped,
        correspondence::{Correspondence, Correspondences},
    },
    channel::redact::outcome,
    exchange::BodyRef,
};
use std::sync::Arc;

pub(crate) fn case_event(event: &case::Event) -> Option<case::Event> {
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
        // Reports count the missed terms, and the system's text names nobody.
        E::Work(case::work::Event::Commented(comment))
            if matches!(comment.cause, Some(case::work::Cause::Missed(_))) =>
        {
            event.clone()
        }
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
        Step::HandOut { party, paper_copy, .. } => {
            Step::HandOut { party: *party, received_by: none(), paper_copy: *paper_copy }
        }
        Step::Annul { .. } => Step::Annul { reason: none() },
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
