//! Booking a visit from a phone (R-Q1): the office, the time, the confirmation, and the booking's own page with its
//! calendar file, moving and cancelling. `place` shows a ticket's place in the queue.
//!
//! The pages need no script. Every choice travels in the address or in the form, so any node can serve the next
//! page. A receipt and a telephone number travel only in form bodies.

mod calendar;
mod choose;
mod confirm;
mod manage;
pub mod place;

pub use choose::for_case;

use crate::{prelude::*, screens::names, server::App, ui::site};
use axum::extract::FromRequestParts;
use http::{StatusCode, request::Parts};
use std::{convert::Infallible, sync::Arc};

pub fn routes() -> Pages {
    Pages::new()
        .route("/public/book", ANYONE, get(choose::show))
        .route("/public/book/check", ANYONE, get_post(confirm::restart, confirm::check))
        .route("/public/book/confirm", ANYONE, get_post(confirm::restart, confirm::book))
        .route("/public/booking/{link}", ANYONE, get(manage::show))
        .route("/public/booking/{link}/move", ANYONE, get_post(choose::for_move, manage::move_to))
        .route("/public/booking/{link}/cancel", ANYONE, post(manage::cancel))
        .route("/public/booking/{link}/visit.ics", ANYONE, get(calendar::serve))
        .route("/public/place/{link}", ANYONE, get(place::show))
}

/// A visitor's request. Its language is English if the address or the cookie asks for it.
pub struct Guest(Visit);

impl FromRequestParts<Arc<App>> for Guest {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Self, Infallible> {
        let mut visit = Visit::from_request_parts(parts, app).await?;
        if parts.uri.query().is_some_and(|query| query.split('&').any(|pair| pair == "lang=en")) {
            visit.l = Language::English;
        }
        Ok(Self(visit))
    }
}

/// The choices that a visitor has made so far. Every step has only some of them.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Choices {
    request: String,
    service: String,
    office: String,
    /// The case number and the code of a receipt, if the visit is about a case.
    number: String,
    code: String,
    /// The words by which the offices are filtered.
    find: String,
    day: String,
    /// The chosen time, in seconds since the Unix epoch.
    slot: i64,
    phone: String,
    /// The code from the text message.
    sms: String,
    /// What the previous step has just done, for the message above the page.
    done: String,
    /// The link of the booking that is being moved. It comes from the path.
    #[serde(skip)]
    link: String,
}

impl Choices {
    fn is_for_case(&self) -> bool {
        !self.number.is_empty()
    }

    fn subject(&self) -> Option<v1::AppointmentSubject> {
        Some(v1::AppointmentSubject {
            link: self.link.clone(),
            receipt: self
                .is_for_case()
                .then(|| v1::Receipt { number: self.number.clone(), code: self.code.clone() }),
            service: self.service.clone(),
            office: self.office.clone(),
        })
    }

    fn slot(&self) -> Option<prost_types::Timestamp> {
        Some(prost_types::Timestamp { seconds: self.slot, nanos: 0 })
    }

    /// Renders the hidden fields that say what the visit is for.
    fn subject_fields(&self) -> Html {
        let fields = [
            ("service", &self.service),
            ("office", &self.office),
            ("number", &self.number),
            ("code", &self.code),
        ];
        html! {
            @for (name, value) in fields {
                @if !value.is_empty() { input type="hidden" name=(name) value=(value); }
            }
        }
    }
}

/// Returns the address of a booking's page, or of one below it such as `/move`.
pub fn address(l: Language, link: &str, below: &str, params: &[(&str, &str)]) -> String {
    // The link may come from a path that anybody typed.
    let link: String =
        link.chars().filter(|one| one.is_ascii_alphanumeric() || "._-".contains(*one)).collect();
    site::link(l, &format!("/public/booking/{link}{below}"), params)
}

/// Renders a page with the status page's layout, so that the script can go from one to the other.
fn frame(l: Language, title: &str, content: Html) -> Html {
    site::page(l, title, "applicant", content)
}

fn service_name(l: Language, name: Option<&v1::Text>) -> String {
    let name = name
        .map_or("", |name| if l == Language::English && !name.en.is_empty() { &name.en } else { &name.ru });
    names::clipped(name, names::TITLE_MAX).into_owned()
}

/// Formats a time as `вторник, 22 декабря, 10:30`.
pub fn moment(l: Language, slot: Option<&prost_types::Timestamp>, offset: i32) -> String {
    let day = time::local(slot, offset).map(|at| time::long_day(at.date(), l)).unwrap_or_default();
    format!("{day}, {}", time::clock(slot, offset))
}

/// Returns true if a refusal means that the chosen time is not free any more.
fn is_time_gone(error: &PageError) -> bool {
    error.reason.starts_with("SLOT_") || error.is(reason::OFFICE_CLOSED)
}

/// Rewords a refusal for a visitor, with what to do instead.
fn explain(mut error: PageError) -> PageError {
    let l = error.l;
    let text = match (error.reason.as_str(), error.details.get("limit").map_or("", String::as_str)) {
        (reason::BOOKING_QUOTA, "address") => l.t(
            "С вашего подключения к интернету уже сделано слишком много записей. Отмените ненужную, позвоните в офис или приходите без записи.",
            "Too many bookings have come from your internet connection. Cancel one, call the office, or come without a booking.",
        ),
        (reason::BOOKING_QUOTA, "phone") => l.t(
            "На этот номер в этом офисе уже есть три записи. Чтобы записаться ещё раз, отмените одну из них по ссылке из сообщения.",
            "This number already has three bookings at this office. To book again, cancel one by the link in its message.",
        ),
        (reason::BOOKING_QUOTA, "case") => l.t(
            "По этому делу вы уже записаны. Перенести или отменить запись можно на странице дела.",
            "A visit is already booked for this case. You can move or cancel it on the case's page.",
        ),
        (reason::BOOKING_QUOTA, "codes") => l.t(
            "Сегодня мы уже отправили на этот номер пять кодов. Попробуйте завтра или позвоните в офис.",
            "We have already sent five codes to this number today. Try tomorrow, or call the office.",
        ),
        (reason::BOOKING_QUOTA, "moves") => l.t(
            "Эту запись переносили уже пять раз. Отмените её и запишитесь заново.",
            "This booking has been moved five times. Cancel it and book again.",
        ),
        (reason::BOOKING_QUOTA, "requests") => l.t(
            "Слишком много запросов подряд. Пожалуйста, попробуйте позже.",
            "There were too many requests in a row. Please try later.",
        ),
        (reason::BOOKING_QUOTA | reason::BOOKING_OFF | reason::BOOKINGS_LIMIT | reason::OFFICE_ALONE | reason::FEATURE_LEVEL_LOW, _) => l.t(
            "Записаться на сайте сейчас нельзя. Позвоните в офис или приходите без записи.",
            "Booking on the site is not possible now. Call the office, or come without a booking.",
        ),
        (reason::BOOKING_UNKNOWN, _) => l.t(
            "Такой записи нет. Возможно, её день уже прошёл или ссылка скопирована не полностью.",
            "There is no such booking. Its day may have passed, or the link may be incomplete.",
        ),
        (reason::BOOKING_LATE, _) => l.t(
            "Изменить запись уже нельзя: до приёма осталось слишком мало времени.",
            "It is too close to the visit to change the booking.",
        ),
        (reason::TICKET_UNKNOWN, _) => l.t(
            "Этот талон больше не действует. Талон выдаётся на один день.",
            "This ticket is no longer valid. A ticket lasts for one day.",
        ),
        _ => return error,
    };
    text.clone_into(&mut error.text);
    if error.reason.ends_with("_UNKNOWN") {
        error.status = StatusCode::NOT_FOUND;
    }
    error
}
