//! Converts the events exchanged with external queue systems (R-Q13). Both directions use the same format.

use super::convert::{minutes_from, moment_from, purpose_from};
use crate::{
    failure::Failure,
    wire::{Converted, timestamp, to_wire},
};
use okno_domain::queue::{Destination, ExternalEvent, ExternalEventKind};
use okno_proto::v1::{self, OutsideKind};

fn destination_from(event: &v1::OutsideEvent) -> Converted<Destination> {
    match (event.to_window.as_str(), event.to_service.as_str()) {
        (window, "") if !window.is_empty() => Ok(Destination::Window(window.to_owned())),
        ("", service) if !service.is_empty() => Ok(Destination::Service(service.to_owned())),
        _ => Err(Failure::field(
            "event.to_window",
            "ожидается либо окно, либо услуга",
            "expected either to_window or to_service",
        )),
    }
}

pub fn event_from(event: Option<v1::OutsideEvent>) -> Converted<ExternalEvent> {
    let event = event.unwrap_or_default();
    let kind = match OutsideKind::try_from(event.kind) {
        Ok(OutsideKind::Unspecified) | Err(_) => {
            return Err(Failure::field(
                "event.kind",
                "ожидается вид события",
                "expected a kind of OutsideKind",
            ));
        }
        Ok(kind) => kind,
    };
    let window = event.window.clone();
    let happened = match kind {
        OutsideKind::Unspecified | OutsideKind::Registered => ExternalEventKind::Registered {
            purpose: purpose_from(event.purpose)?,
            service: event.service.clone(),
            category: event.category.clone(),
        },
        OutsideKind::Called => ExternalEventKind::Called { window },
        OutsideKind::CalledAgain => ExternalEventKind::CalledAgain { window },
        OutsideKind::Begun => ExternalEventKind::Begun { window },
        OutsideKind::PutOff => {
            ExternalEventKind::PutOff { window, minutes: minutes_from("event.minutes", event.minutes)? }
        }
        OutsideKind::CameBack => ExternalEventKind::CameBack,
        OutsideKind::Redirected => ExternalEventKind::Redirected { window, to: destination_from(&event)? },
        OutsideKind::Returned => ExternalEventKind::Returned { window },
        OutsideKind::Finished => ExternalEventKind::Finished { window },
        OutsideKind::DidNotCome => ExternalEventKind::DidNotCome { window },
        OutsideKind::Left => ExternalEventKind::Left,
    };
    Ok(ExternalEvent {
        system: event.system,
        id: event.id,
        ticket: event.ticket,
        at_ms: moment_from("event.at", event.at)?,
        happened,
    })
}

pub fn event(event: &ExternalEvent) -> v1::OutsideEvent {
    let mut message = v1::OutsideEvent {
        system: event.system.clone(),
        id: event.id.clone(),
        ticket: event.ticket.clone(),
        at: timestamp(event.at_ms),
        ..v1::OutsideEvent::default()
    };
    let (kind, window) = match &event.happened {
        ExternalEventKind::Registered { purpose: why, service, category } => {
            message.purpose = to_wire(why);
            message.service.clone_from(service);
            message.category.clone_from(category);
            (OutsideKind::Registered, "")
        }
        ExternalEventKind::Called { window } => (OutsideKind::Called, window.as_str()),
        ExternalEventKind::CalledAgain { window } => (OutsideKind::CalledAgain, window.as_str()),
        ExternalEventKind::Begun { window } => (OutsideKind::Begun, window.as_str()),
        ExternalEventKind::PutOff { window, minutes } => {
            message.minutes = u32::from(*minutes);
            (OutsideKind::PutOff, window.as_str())
        }
        ExternalEventKind::CameBack => (OutsideKind::CameBack, ""),
        ExternalEventKind::Redirected { window, to } => {
            match to {
                Destination::Window(window) => message.to_window.clone_from(window),
                Destination::Service(service) => message.to_service.clone_from(service),
            }
            (OutsideKind::Redirected, window.as_str())
        }
        ExternalEventKind::Returned { window } => (OutsideKind::Returned, window.as_str()),
        ExternalEventKind::Finished { window } => (OutsideKind::Finished, window.as_str()),
        ExternalEventKind::DidNotCome { window } => (OutsideKind::DidNotCome, window.as_str()),
        ExternalEventKind::Left => (OutsideKind::Left, ""),
    };
    message.kind = kind.into();
    window.clone_into(&mut message.window);
    message
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::queue::Purpose;

    #[test]
    fn external_events_are_converted_correctly() {
        let window = || "5".to_owned();
        let all = [
            ExternalEventKind::Registered {
                purpose: Purpose::AskStatus,
                service: "paper".into(),
                category: "veterans".into(),
            },
            ExternalEventKind::Called { window: window() },
            ExternalEventKind::CalledAgain { window: window() },
            ExternalEventKind::Begun { window: window() },
            ExternalEventKind::PutOff { window: window(), minutes: 7 },
            ExternalEventKind::CameBack,
            ExternalEventKind::Redirected { window: window(), to: Destination::Window("6".into()) },
            ExternalEventKind::Redirected { window: window(), to: Destination::Service("paper".into()) },
            ExternalEventKind::Returned { window: window() },
            ExternalEventKind::Finished { window: window() },
            ExternalEventKind::DidNotCome { window: window() },
            ExternalEventKind::Left,
        ];
        for happened in all {
            let original = ExternalEvent {
                system: "quee".into(),
                id: "1".into(),
                ticket: "A1".into(),
                at_ms: 1_772_420_400_123,
                happened,
            };
            assert_eq!(event_from(Some(event(&original))), Ok(original));
        }
    }

    #[test]
    fn empty_external_events_are_refused_by_field() {
        let good = v1::OutsideEvent { at: timestamp(0), ..v1::OutsideEvent::default() };
        let refused = |event: v1::OutsideEvent| match event_from(Some(event)) {
            Err(Failure::Refused(refusal)) => refusal.details.into_keys().next().unwrap_or_default(),
            other => panic!("{other:?}"),
        };
        let of = |kind: OutsideKind| v1::OutsideEvent { kind: kind.into(), ..good.clone() };
        assert_eq!(refused(good.clone()), "event.kind");
        assert_eq!(refused(v1::OutsideEvent { kind: 99, ..good.clone() }), "event.kind");
        assert_eq!(refused(of(OutsideKind::Registered)), "purpose");
        assert_eq!(refused(of(OutsideKind::Redirected)), "event.to_window");
        assert_eq!(refused(v1::OutsideEvent { at: None, ..of(OutsideKind::Left) }), "event.at");
        let long = v1::OutsideEvent { minutes: 70_000, ..of(OutsideKind::PutOff) };
        assert_eq!(refused(long), "event.minutes");
    }
}
