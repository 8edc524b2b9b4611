//! The kiosk screens that explain in plain language why no ticket can be issued, and what the visitor can do.

use super::{KioskOffice, frame, hours, office};
use crate::{prelude::*, visit::Device};
use serde::Serialize;

/// The query parameters that identify a refusal with a screen of its own.
#[derive(Debug, Serialize, Deserialize)]
pub struct RefusalQuery {
    reason: String,
    /// The booking's state, or the time from which check-in is allowed, in milliseconds since the Unix epoch.
    #[serde(default)]
    detail: String,
}

/// Returns the URL of the screen that explains a refusal, or `None` if the error should be displayed on the
/// current page.
pub fn address(error: &PageError) -> Option<String> {
    let detail = match error.reason.as_str() {
        reason::OFFICE_CLOSED
        | reason::TICKETS_EXHAUSTED
        | reason::DEVICE_TICKETS_LIMIT
        | reason::SERVICE_INACTIVE
        | reason::SERVICE_UNKNOWN
        | reason::BOOKING_LATE => "",
        reason::OFFICE_ALONE | reason::LINE_NEEDED => "",
        reason::BOOKING_EARLY => "from_ms",
        reason::BOOKING_STATE => "state",
        _ => return None,
    };
    let detail = error.details.get(detail).cloned().unwrap_or_default();
    let query = serde_urlencoded::to_string(RefusalQuery { reason: error.reason.clone(), detail }).ok()?;
    Some(format!("/kiosk/sorry?{query}"))
}

pub async fn show(device: Device, Query(query): Query<RefusalQuery>) -> PageResult<Html> {
    let l = device.l;
    let (title, advice) = match (query.reason.as_str(), query.detail.as_str()) {
        (reason::OFFICE_CLOSED, _) => return Ok(closed(l, &KioskOffice::of(&device).await?)),
        (reason::TICKETS_EXHAUSTED, _) => (
            l.t("Талоны на сегодня закончились", "There are no tickets left for today"),
            l.t("Подойдите к сотруднику или приходите завтра.", "Ask the staff, or come tomorrow.")
                .to_owned(),
        ),
        (reason::OFFICE_ALONE | reason::DEVICE_TICKETS_LIMIT, _) => (
            l.t("Этот терминал сейчас не выдаёт талоны", "This kiosk gives no tickets now"),
            l.t("Пожалуйста, подойдите к сотруднику.", "Please ask the staff.").to_owned(),
        ),
        (reason::LINE_NEEDED, _) => (
            l.t("Сейчас это недоступно", "This is not available now"),
            l.t("Попробуйте позже. Талоны выдаются как обычно.", "Try later. Tickets are given as usual.")
                .to_owned(),
        ),
        (reason::BOOKING_EARLY, from) => {
            let moment = from.parse().ok().and_then(|ms: i64| jiff::Timestamp::from_millisecond(ms).ok());
            let moment = moment.map(|at| prost_types::Timestamp { seconds: at.as_second(), nanos: 0 });
            let clock = time::clock(moment.as_ref(), office(&device)?.utc_offset_minutes);
            let advice = match l {
                Language::Russian => format!("Введите код снова в {clock}. Запись сохраняется за вами."),
                Language::English => format!("Type the code again at {clock}. Your appointment is kept."),
            };
            (l.t("Вы пришли раньше", "You are early"), advice)
        }
        (reason::BOOKING_LATE, _) => (
            l.t("Время записи прошло", "The time of your appointment has passed"),
            l.t(
                "Возьмите обычный талон: вас примут в общей очереди.",
                "Take an ordinary ticket: you will be served in the common queue.",
            )
            .to_owned(),
        ),
        (reason::BOOKING_STATE, "came") => (
            l.t("Талон по этой записи уже выдан", "The ticket for this appointment was given out already"),
            l.t("Если его у вас нет, подойдите к сотруднику.", "If you do not have it, ask the staff.")
                .to_owned(),
        ),
        (reason::BOOKING_STATE, _) => (
            l.t("Эта запись отменена", "This appointment was cancelled"),
            l.t("Возьмите обычный талон.", "Take an ordinary ticket.").to_owned(),
        ),
        _ => (
            l.t("Эту услугу сейчас не принимают", "This service is not available now"),
            l.t("Выберите другую или подойдите к сотруднику.", "Choose another one, or ask the staff.")
                .to_owned(),
        ),
    };
    let content = html! {
        div.sorry { h1 { (title) } p { (advice) } }
        nav.steps data-back="/kiosk/over" data-after="25" aria-label=(l.t("Шаги", "Steps")) {
            a.button href="/kiosk" { (l.t("В начало", "Start again")) }
        }
    };
    Ok(frame(l, title, content))
}

/// Renders the "office closed" screen, which reloads every minute to detect the opening.
pub fn closed(l: Language, place: &KioskOffice) -> Html {
    let now = time::now(place.office.utc_offset_minutes);
    let title = l.t("Сейчас приёма нет", "We are closed now");
    let content = html! {
        div.sorry data-back="/kiosk/over" data-after="60" {
            h1 { (title) }
            @if let Some(opening) = hours::next_opening(&place.open_days, now) {
                p {
                    (l.t("Ждём вас: ", "We open again on ")) (time::long_day(opening.date(), l)) ", "
                    strong { (opening.strftime("%H:%M")) }
                }
            }
            // Visitors who booked before the day was closed are still admitted.
            p { a.button.second href="/kiosk/booking" { (l.t("У меня запись на сегодня", "I have an appointment today")) } }
            // Visitors are still being served after the last ticket, and may want to leave a rating.
            p { a.button.second href=(super::rating::PATH) { (l.t("Оценить услугу", "Rate a service")) } }
        }
    };
    frame(l, title, content)
}
