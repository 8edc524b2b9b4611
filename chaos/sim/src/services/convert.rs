//! Converts channel and queue state to the checkers' types.

use crate::clients::translate;
use okno_checks::{
    exchange::{self, RequestStatus},
    hall,
};
use okno_domain::{
    case::ExchangeState,
    channel::{self, MessageState},
    queue::{self, BookingState, TicketState},
};

pub(super) fn token(token: channel::Token) -> exchange::Token {
    (token.generation, token.term, token.sequence)
}

const ANSWERS_AT_ONCE: &str = "the simulator's outside systems answer at once";

pub(super) fn to_verdict(verdict: &channel::Verdict) -> exchange::Verdict {
    let to_verdict = match &verdict.said {
        channel::VerdictKind::Complete { body, .. } => {
            exchange::Reported::Complete(body.as_ref().map(|body| body.sha256()))
        }
        channel::VerdictKind::Reject { body, .. } => {
            exchange::Reported::Reject(body.as_ref().map(|body| body.sha256()))
        }
        channel::VerdictKind::Fail { body, .. } => {
            exchange::Reported::Fail(body.as_ref().map(|body| body.sha256()))
        }
        channel::VerdictKind::Progress { .. } => exchange::Reported::Progress,
        channel::VerdictKind::Ask { requests } => {
            exchange::Reported::Ask(requests.iter().map(nested_request).collect())
        }
        channel::VerdictKind::Await | channel::VerdictKind::Postpone(_) => panic!("{ANSWERS_AT_ONCE}"),
    };
    exchange::Verdict { id: verdict.id.clone(), token: token(verdict.token), reported: to_verdict }
}

pub(super) fn nested_request(request: &channel::NewSubRequest) -> exchange::SubSpec {
    exchange::SubSpec {
        channel: request.channel.clone(),
        body: request.body.sha256(),
        expires_ms: request.expires_ms.map(i64::from),
    }
}

pub(super) fn sub(own: &channel::SubRequest) -> exchange::Sub {
    let answer = own.answer.as_ref();
    exchange::Sub {
        id: own.id.clone(),
        channel: own.channel.clone(),
        body: own.body.sha256,
        answer: answer
            .map(|told| (told.outcome.name().to_owned(), told.body.as_ref().map(|body| body.sha256))),
    }
}

pub(super) fn message(own: &channel::Outgoing) -> exchange::Message {
    exchange::Message {
        id: own.id.clone(),
        sequence: own.sequence,
        body: own.body.sha256,
        depth: own.depth.into(),
        expires_ms: own.expires_ms,
        subs: own.subs.iter().map(sub).collect(),
        stand: match &own.state {
            MessageState::Ready => exchange::MsgStatus::Ready,
            MessageState::Delayed { .. } => exchange::MsgStatus::Delayed,
            MessageState::Out { token: of, connector, .. } => {
                exchange::MsgStatus::Out { token: token(*of), connector: connector.clone() }
            }
            MessageState::Asking => exchange::MsgStatus::Asking,
            MessageState::Dead { .. } => exchange::MsgStatus::Dead,
            MessageState::Awaiting { .. } => panic!("{ANSWERS_AT_ONCE}"),
        },
    }
}

pub(super) const fn channel_move(what: channel::Move) -> exchange::Move {
    match what {
        channel::Move::Accepted => exchange::Move::Accepted,
        channel::Move::HandedOut => exchange::Move::HandedOut,
        channel::Move::Failed => exchange::Move::Failed,
        channel::Move::Unheard => exchange::Move::Unheard,
        channel::Move::Buried => exchange::Move::Buried,
        channel::Move::Progressed => exchange::Move::Progressed,
        channel::Move::Asked => exchange::Move::Asked,
        channel::Move::SubAnswered => exchange::Move::SubAnswered,
        channel::Move::Withdrawn => exchange::Move::Withdrawn,
        channel::Move::Leaving | channel::Move::Awaiting | channel::Move::Doubted => {
            panic!("{}", ANSWERS_AT_ONCE)
        }
    }
}

pub(super) fn request_state(state: &ExchangeState) -> RequestStatus {
    match state {
        ExchangeState::Planned => RequestStatus::Planned,
        ExchangeState::Sent { .. } => RequestStatus::Sent,
        ExchangeState::Closed { outcome, .. } => RequestStatus::Closed(outcome.name().to_owned()),
    }
}

pub(super) fn ticket(own: &queue::Ticket) -> hall::Ticket {
    hall::Ticket {
        name: translate::ticket_name(&own.ticket),
        group: own.group,
        since_ms: own.wait_from_ms,
        bound: own.bound.clone(),
        at_head: own.at_head,
        revision: own.revision,
        outside: own.outside.as_ref().map(|own| (own.system.clone(), own.number.clone())),
        stand: match &own.state {
            TicketState::Waiting => hall::TicketStatus::Waiting,
            TicketState::Called { window, .. } => hall::TicketStatus::Called(window.clone()),
            TicketState::InService { window, .. } => hall::TicketStatus::InService(window.clone()),
            TicketState::PutOff { until_ms } => hall::TicketStatus::PutOff { until_ms: *until_ms },
            TicketState::Finished { .. } | TicketState::Closed { .. } => hall::TicketStatus::Ended,
        },
    }
}

pub(super) const fn hall_move(what: queue::Move) -> hall::Move {
    match what {
        queue::Move::Taken => hall::Move::Taken,
        queue::Move::Called => hall::Move::Called,
        queue::Move::CalledAgain => hall::Move::CalledAgain,
        queue::Move::Begun => hall::Move::Begun,
        queue::Move::PutOff => hall::Move::PutOff,
        queue::Move::CameBack => hall::Move::CameBack,
        queue::Move::Redirected => hall::Move::Redirected,
        queue::Move::Bound => hall::Move::Bound,
        queue::Move::Returned => hall::Move::Returned,
        queue::Move::ReturnedToHead => hall::Move::ReturnedToHead,
        queue::Move::Finished => hall::Move::Finished,
        queue::Move::DidNotCome => hall::Move::DidNotCome,
        queue::Move::Left => hall::Move::Left,
        queue::Move::DayOver => hall::Move::DayOver,
        queue::Move::CaseLinked | queue::Move::Noted => hall::Move::Stayed,
    }
}

pub(super) fn window(desk: &queue::WindowRecord) -> hall::Window {
    hall::Window {
        number: desk.window.clone(),
        unattended: desk.unattended.map(|left| hall::Unattended { until_ms: left.until_ms, over: left.over }),
        leased: desk.leased,
    }
}

pub(super) fn slot(booking: &queue::Booking) -> hall::Slot {
    hall::Slot {
        booking: format!("{}:{}", booking.booking.day, booking.booking.code),
        service: booking.service.clone(),
        slot_ms: booking.slot_ms,
        stand: match &booking.state {
            BookingState::Booked => hall::SlotStatus::Booked,
            BookingState::Cancelled { .. } => hall::SlotStatus::Cancelled,
            BookingState::Came { ticket, .. } => hall::SlotStatus::Came(translate::ticket_name(ticket)),
            BookingState::Lapsed { .. } => hall::SlotStatus::Lapsed,
        },
    }
}
