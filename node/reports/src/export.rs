//! Exports journal events as lines of JSON, so that reports can be recomputed independently
//! (`docs/administrator/reports.md`, `scripts/figures.py`).
//!
//! Events are exported as they were recorded, with nothing computed. Everything that could identify an
//! applicant is omitted: people, notes, reasons and free text.

use crate::extract::{Entry, ground};
use okno_domain::{
    case::{self, ExchangeState, InteragencyRequest},
    catalogue, complaint, directory,
    entity::{Kind, Principal},
    queue::{self, TicketState},
    rating,
    registry::AnyEvent,
};
use serde_json::{Value, json};

/// Returns the JSON lines for one journal entry. Most kinds of events produce none.
pub fn lines(entry: Entry<'_>) -> impl Iterator<Item = String> {
    entry.events.iter().filter_map(to_json).map(move |mut line| {
        line["index"] = entry.index.into();
        if line["at_ms"].is_null() {
            line["at_ms"] = entry.time_ms.into();
        }
        // Omit a rating's id, because it is the id of the rated case.
        line["entity"] =
            if entry.entity.kind == Kind::Mark { "mark/".into() } else { entry.entity.to_string().into() };
        line.to_string()
    })
}

fn to_json(event: &AnyEvent) -> Option<Value> {
    Some(match event {
        AnyEvent::Directory(directory::Event::OfficePut(office)) => {
            json!({"event": "office", "office": office.code, "utc_offset_minutes": office.utc_offset_minutes})
        }
        AnyEvent::Directory(directory::Event::QueueSettingsPut(settings)) => {
            json!({"event": "norm", "office": settings.office, "minutes": settings.norm_minutes})
        }
        AnyEvent::Catalogue(catalogue::Event::Put(catalogue::Part::Service(service))) => {
            json!({"event": "service", "service": service.code, "authority": service.authority})
        }
        AnyEvent::Catalogue(catalogue::Event::Put(catalogue::Part::Edition(edition))) => {
            json!({"event": "service", "service": edition.service.code, "authority": edition.service.authority})
        }
        AnyEvent::Catalogue(catalogue::Event::Put(catalogue::Part::Authority(one))) => {
            json!({"event": "authority", "authority": one.code, "short": one.short.ru, "name": one.name.ru})
        }
        AnyEvent::Case(event) => case_event_json(event)?,
        AnyEvent::Queue(queue::Event::Moved(moved)) => {
            let ticket = &moved.ticket;
            let (begun_ms, finished_ms) = match ticket.state {
                TicketState::Finished { begun_ms, finished_ms, .. } => {
                    (begun_ms.filter(|_| !ticket.is_unmeasured()), Some(finished_ms))
                }
                _ => (None, None),
            };
            json!({
                "event": "ticket", "move": moved.what.name(), "day": ticket.ticket.day, "number": ticket.ticket.number,
                "purpose": ticket.purpose.name(), "service": ticket.service, "officer": ticket.officer, "window": moved.window,
                "taken_ms": ticket.taken_ms, "waits_from_ms": ticket.wait_from_ms, "called_first_ms": ticket.called_first_ms,
                "begun_ms": begun_ms, "finished_ms": finished_ms, "served_before_ms": ticket.served_before_ms,
                "counted_before": ticket.counted_before,
            })
        }
        AnyEvent::Queue(queue::Event::Uncounted { ticket, .. }) => {
            json!({"event": "uncounted", "day": ticket.day, "number": ticket.number})
        }
        AnyEvent::Queue(queue::Event::Consulted { consultation: one, .. }) => json!({
            "event": "consultation", "day": one.day, "service": one.service, "officer": one.officer, "window": one.window,
            "topic": one.about.topic, "seconds": one.about.seconds,
        }),
        AnyEvent::Complaint(complaint::Event::Recorded(one)) => {
            json!({"event": "complaint", "office": one.lodged.office, "ground": ground(one.lodged.ground), "on": one.on})
        }
        AnyEvent::Complaint(complaint::Event::Corrected { recorded: Some(one), .. }) => {
            json!({"event": "complaint-corrected", "ground": ground(one.lodged.ground), "on": one.on})
        }
        AnyEvent::Complaint(complaint::Event::Corrected { correction, .. })
            if matches!(correction.before, complaint::Superseded::Decision(_)) =>
        {
            json!({"event": "complaint-reopened"})
        }
        AnyEvent::Complaint(complaint::Event::Ended(ended)) => json!({
            "event": "complaint-ended", "outcome": ended.outcome.name(), "on": ended.on,
            "deadline": ended.deadline.as_ref().map(|deadline| deadline.date),
        }),
        AnyEvent::Mark(rating::Event::Given(given)) => json!({
            "event": "marks", "office": given.about.office, "service": given.about.service, "on": given.on, "marks": given.marks,
        }),
        AnyEvent::Mark(rating::Event::Voided(given)) => json!({
            "event": "marks-voided", "office": given.about.office, "service": given.about.service, "on": given.on, "marks": given.marks,
        }),
        _ => return None,
    })
}

fn by(principal: &Principal) -> String {
    format!("{}/{}", principal.kind, principal.id)
}

fn request(request: &InteragencyRequest) -> Value {
    json!({
        "number": request.number, "authority": request.authority, "sent_ms": request.sent_ms,
        "answered_ms": request.answered_ms, "internal": request.internal.is_some(),
    })
}

fn case_event_json(event: &case::Event) -> Option<Value> {
    use case::Event as E;
    Some(match event {
        E::Opened(opened) => json!({
            "event": "opened", "office": opened.opening.office, "service": opened.opening.service, "by": by(&opened.stamp.by),
            "route": opened.edition.map(|edition| edition.route.name()),
        }),
        E::Imported(imported) => json!({
            "event": "imported", "accepted_ms": imported.due.accepted_ms, "accepted_on": imported.due.accepted_on,
            "deadline": imported.due.deadlines.ready.date, "ready_ms": imported.ready_ms(),
        }),
        E::OfficerSet(assignment) | E::Listed { officer: Some(assignment), .. } => {
            json!({"event": "officer", "officer": assignment.officer})
        }
        E::Stepped(stepped) => json!({
            "event": "step", "step": stepped.record.step.name(), "by": by(&stepped.record.stamp.by),
            "at_ms": stepped.record.stamp.at_ms, "window": stepped.record.stamp.window,
            "from": stepped.record.from.name(), "to": stepped.record.to.name(),
            "deadline": stepped.due.as_ref().map(|due| due.deadlines.ready.date),
            "cleared": stepped.cleared.iter().map(|mark| mark.timer()).collect::<Vec<_>>(),
            "request": stepped.request.as_deref().map(request),
            "route": stepped.edition.map(|edition| edition.route.name()),
            "number": stepped.record.number,
            "revokes": if let case::Step::Revoke { step, .. } = stepped.record.step { Some(step) } else { None },
        }),
        E::Handover(_) => json!({"event": "arrived", "office": event.arrival()?}),
        E::Work(case::work::Event::Commented(comment))
            if let Some(case::work::Cause::Missed(procedure)) = comment.cause =>
        {
            json!({"event": "procedure-missed", "last_day": procedure.last_day})
        }
        E::Marked { mark } => json!({"event": "marked", "mark": mark.timer()}),
        E::Asked(dealt) | E::Exchanged(dealt) if !dealt.requests.is_empty() => {
            let requests = dealt.requests.iter().map(|one| {
                let mut to_json = request(one);
                if let Some(exchange) = dealt.exchanges.iter().rfind(|exchange| exchange.number == one.number)
                {
                    to_json["kind"] = exchange.kind.as_str().into();
                    if let ExchangeState::Closed { outcome, .. } = &exchange.state {
                        to_json["outcome"] = outcome.name().into();
                    }
                }
                to_json
            });
            json!({"event": "requests", "requests": requests.collect::<Vec<_>>()})
        }
        _ => return None,
    })
}
