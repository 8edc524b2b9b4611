//! A ticket's place in the queue, which the ticket's QR code opens on the visitor's phone (R-Q3). The page names no
//! person and no service, and reloads itself without a script.

use super::{Guest, explain, frame};
use crate::{
    prelude::*,
    ui::{counted, site::link},
};
use http::{HeaderValue, header};
use okno_client::v1::TicketState;

const REFRESH_SECONDS: &str = "20";
/// A visitor is asked to return to the hall when the expected wait is this short.
const RETURN_MINUTES: u32 = 10;

pub fn ahead_text(l: Language, ahead: u32) -> String {
    match (ahead, l) {
        (0, _) => l.t("Вы следующий", "You are next").to_owned(),
        (_, Language::Russian) => {
            format!("Перед вами {}", counted(u64::from(ahead), ["человек", "человека", "человек"]))
        }
        (1, Language::English) => "1 person before you".to_owned(),
        (_, Language::English) => format!("{ahead} people before you"),
    }
}

/// The booked time of a visitor who has checked in before it. Others may still be called first, so such a visitor is
/// told this time instead of a place in the queue.
pub struct Early {
    clock: String,
    minutes_left: i64,
}

impl Early {
    fn of(slot: Option<&prost_types::Timestamp>, offset_minutes: i32, now_ms: i64) -> Option<Self> {
        let left_ms = time::millis(slot)? - now_ms;
        (left_ms > 0)
            .then(|| Self { clock: time::clock(slot, offset_minutes), minutes_left: left_ms / 60_000 })
    }

    pub fn of_ticket(ticket: &v1::Ticket, offset_minutes: i32, now_ms: i64) -> Option<Self> {
        let came_early = ticket.booking.is_some() && ticket.waits_from != ticket.taken_at;
        Self::of(ticket.waits_from.as_ref().filter(|_| came_early), offset_minutes, now_ms)
    }

    pub fn booked_text(&self, l: Language) -> String {
        format!("{} {}", l.t("Вы записаны на", "Your appointment is at"), self.clock)
    }
}

/// Words an expected wait, as in `Ожидание: около 12 мин`.
pub fn wait_text(l: Language, minutes: u32, early: Option<&Early>) -> String {
    match minutes {
        _ if early.is_some_and(|early| i64::from(minutes) < early.minutes_left) => {
            l.t("Вас могут вызвать и раньше", "You may be called earlier").to_owned()
        }
        0 | 1 => l.t("Вас скоро вызовут", "You will be called soon").to_owned(),
        _ => format!("{} {minutes} {}", l.t("Ожидание: около", "Expected wait: about"), l.t("мин", "min")),
    }
}

pub async fn show(Guest(visit): Guest, Path(secret): Path<String>) -> PageResult {
    let l = visit.l;
    let place = visit.call(v1::GetPlaceRequest { link: secret.clone() }).await.map_err(explain)?;
    let (wait, office) = (place.wait.clone().unwrap_or_default(), place.office.clone().unwrap_or_default());
    let (state, window) = (place.state(), &place.window);
    let early = Early::of(place.booked_for.as_ref(), office.utc_offset_minutes, time::now_ms());
    let news = match state {
        TicketState::Waiting => {
            early.as_ref().map_or_else(|| ahead_text(l, wait.ahead), |early| early.booked_text(l))
        }
        TicketState::Called => format!("{} {window}", l.t("Вас вызывают: окно", "You are called: window")),
        TicketState::InService => {
            format!("{} {window}", l.t("Идёт приём: окно", "You are being served: window"))
        }
        TicketState::PutOff => l
            .t("Талон отложен. Вас вызовут снова", "The ticket is put off. You will be called again")
            .to_owned(),
        TicketState::Finished | TicketState::Closed => l.t("Талон закрыт", "The ticket is closed").to_owned(),
        TicketState::Unspecified => l
            .t(
                "Нет связи с офисом. Пожалуйста, следите за табло в зале",
                "The office cannot be reached. Please watch the board in the hall",
            )
            .to_owned(),
    };
    let over = matches!(state, TicketState::Finished | TicketState::Closed);
    let content = html! {
        section.state.place data-state=(state.as_str_name()) {
            h1 { (l.t("Талон", "Ticket")) " " strong { (wait.number) } }
            p.news { (news) }
            @if let Some(minutes) = wait.expected_minutes { p.expected { (wait_text(l, minutes, early.as_ref())) } }
            @if state == TicketState::Waiting {
                @if wait.expected_minutes.is_some_and(|minutes| minutes > RETURN_MINUTES) {
                    p { (l.t("Можно подождать на улице. Время примерное, поэтому не уходите далеко.", "You can wait outside. The time is an estimate, so do not go far.")) }
                } @else { p { (l.t("Пожалуйста, будьте в зале.", "Please stay in the hall.")) } }
            }
        }
        p { (office.name) br; (office.address) }
        @if !over {
            p { small { (l.t("Страница обновляется сама. Сведения на ", "The page reloads by itself. As of ")) (time::now(office.utc_offset_minutes).strftime("%H:%M")) } }
            a.button.second href=(link(l, &format!("/public/place/{secret}"), &[])) { (l.t("Обновить", "Refresh")) }
        }
    };
    let mut response = frame(l, &format!("{}: {news}", wait.number), content).into_response();
    if !over {
        response.headers_mut().insert(header::REFRESH, HeaderValue::from_static(REFRESH_SECONDS));
    }
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_early_visitor_reads_the_booked_time() {
        let (l, slot) = (Language::Russian, 1_798_000_000);
        let at = |seconds| Some(prost_types::Timestamp { seconds, nanos: 0 });
        let ticket = v1::Ticket {
            booking: Some(v1::BookingRef::default()),
            taken_at: at(slot - 1_200),
            waits_from: at(slot),
            ..Default::default()
        };
        let now_ms = (slot - 1_200) * 1_000;
        let early = Early::of_ticket(&ticket, 7 * 60, now_ms).unwrap();
        assert_eq!(early.booked_text(l), "Вы записаны на 11:26");
        assert_eq!(wait_text(l, 0, Some(&early)), "Вас могут вызвать и раньше");
        assert_eq!(wait_text(l, 25, Some(&early)), "Ожидание: около 25 мин");
        assert!(Early::of_ticket(&ticket, 0, slot * 1_000).is_none(), "the booked time has come");
        assert!(Early::of_ticket(&v1::Ticket { booking: None, ..ticket }, 0, now_ms).is_none());
    }

    #[test]
    fn visitors_read_how_many_are_before_them() {
        let russian = |ahead| ahead_text(Language::Russian, ahead);
        assert_eq!(
            [russian(0), russian(1), russian(22)],
            ["Вы следующий", "Перед вами 1 человек", "Перед вами 22 человека"]
        );
    }
}
