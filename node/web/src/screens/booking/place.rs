//! A ticket's place in the queue, which the ticket's QR code opens on the visitor's phone (R-Q3). The page names no
//! person and no service, and reloads itself without a script.

use super::{Guest, explain, frame};
use crate::{
    error::PageResult,
    ui::{Language, counted, site::link, time},
};
use axum::{extract::Path, response::IntoResponse};
use http::{HeaderValue, header};
use maud::html;
use okno_client::v1::{self, TicketState};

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

/// Words an expected wait, as in `Ожидание: около 12 мин`.
pub fn wait_text(l: Language, minutes: u32) -> String {
    match minutes {
        0 | 1 => l.t("Вас скоро вызовут", "You will be called soon").to_owned(),
        _ => format!("{} {minutes} {}", l.t("Ожидание: около", "Expected wait: about"), l.t("мин", "min")),
    }
}

pub async fn show(Guest(visit): Guest, Path(secret): Path<String>) -> PageResult {
    let l = visit.l;
    let place = visit.call(v1::GetPlaceRequest { link: secret.clone() }).await.map_err(explain)?;
    let (wait, office) = (place.wait.clone().unwrap_or_default(), place.office.clone().unwrap_or_default());
    let (state, window) = (place.state(), &place.window);
    let news = match state {
        TicketState::Waiting => ahead_text(l, wait.ahead),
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
            @if let Some(minutes) = wait.expected_minutes { p.expected { (wait_text(l, minutes)) } }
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
    fn visitors_read_how_many_are_before_them() {
        let russian = |ahead| ahead_text(Language::Russian, ahead);
        assert_eq!(
            [russian(0), russian(1), russian(22)],
            ["Вы следующий", "Перед вами 1 человек", "Перед вами 22 человека"]
        );
    }
}
