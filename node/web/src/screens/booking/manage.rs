//! A booking's own page, which its secret link opens, with moving and cancelling.

use super::{
    Choices, Guest, address,
    choose::{time_gone, times},
    explain, frame, is_time_gone, moment, service_name,
};
use crate::{
    prelude::*,
    screens::applicant::hindrance_text,
    ui::site::{link, telephone},
};
use okno_client::v1::{BookingHindrance, BookingState, VisitPurpose};

pub async fn show(
    Guest(visit): Guest,
    Path(secret): Path<String>,
    Query(query): Query<Choices>,
) -> PageResult<Html> {
    let l = visit.l;
    let found = visit.call(v1::GetAppointmentRequest { link: secret.clone() }).await.map_err(explain)?;
    let (booking, office) =
        (found.booking.clone().unwrap_or_default(), found.office.clone().unwrap_or_default());
    let (hindrance, expected) =
        (hindrance_text(l, booking.hindrance()), booking.state() == BookingState::Booked);
    let holds = expected && hindrance.is_none();
    let title = match booking.state() {
        BookingState::Cancelled => l.t("Запись отменена", "The booking is cancelled"),
        BookingState::Came => l.t("Талон по этой записи выдан", "The ticket for this booking was issued"),
        BookingState::Lapsed => l.t("Время записи прошло", "The time of the booking has passed"),
        _ if !holds => l.t("Приём не состоится", "The visit cannot take place"),
        _ if query.done == "moved" => l.t("Запись перенесена", "The booking is moved"),
        _ => l.t("Вы записаны", "You have an appointment"),
    };
    let is_first = booking.purpose() == VisitPurpose::Apply;
    let movable = matches!(booking.hindrance(), BookingHindrance::Unspecified | BookingHindrance::Closed);
    let again = if is_first {
        link(l, "/public/book", &[("service", booking.service.as_str())])
    } else {
        link(l, "/status", &[])
    };
    let content = html! {
        section.visit {
            h1 { (title) }
            @if let Some(words) = hindrance {
                (note(l, false, words))
                p {
                    (l.t("Приносим извинения. ", "We are sorry. "))
                    @if movable { (l.t("Пожалуйста, перенесите запись на другое время.", "Please move the booking to another time.")) }
                    @else { (l.t("Пожалуйста, запишитесь снова.", "Please book again.")) }
                }
            }
            @if holds && found.moves > 0 {
                (note(l, false, l.t(
                    "После переноса у записи новый код, прежний не действует. Если запись есть в вашем календаре, добавьте её заново.",
                    "Since the move, the booking has a new code, and the old one is void. If it is in your calendar, add it again.",
                )))
            }
            dl.facts {
                @if found.office.is_some() {
                    dt { @if holds { (l.t("Когда", "When")) } @else { (l.t("Прежнее время", "It was booked for")) } } dd { strong #when { (moment(l, booking.slot.as_ref(), office.utc_offset_minutes)) } }
                    dt { (l.t("Где", "Where")) }
                    dd { (office.name) br; (office.address) @if !office.phone.is_empty() { br; (telephone(&office.phone)) } }
                }
                dt { (l.t("Услуга", "Service")) } dd { (service_name(l, found.service_name.as_ref())) }
                @if holds {
                    dt { @if found.moves > 0 { (l.t("Новый код записи", "New booking code")) } @else { (l.t("Код записи", "Booking code")) } }
                    dd { strong.code { (booking.booking.as_ref().map_or("", |name| name.code.as_str())) } }
                }
            }
        }
        @if holds { (advice(l, &found)) }
        div.more {
            @if holds {
                a.button href=(address(l, &secret, "/visit.ics", &[])) download="visit.ics" { (l.t("Добавить в календарь", "Add to the calendar")) }
                @if is_first {
                    a.button.second href=(link(l, &format!("/public/services/{}", booking.service), &[])) { (l.t("Что взять с собой", "What to bring")) }
                }
            }
            @if expected && movable {
                a.button.second[holds] href=(address(l, &secret, "/move", &[])) { (l.t("Перенести запись", "Move the booking")) }
            } @else if booking.state() != BookingState::Came {
                a.button href=(again) { (l.t("Записаться снова", "Book again")) }
            }
        }
        @if expected {
            details.cancel {
                summary { (l.t("Отменить запись", "Cancel the booking")) }
                form method="post" action=(address(l, &secret, "/cancel", &[])) {
                    (request())
                    button.danger { (l.t("Да, отменить", "Yes, cancel it")) }
                }
            }
        }
    };
    Ok(frame(l, title, content))
}

fn advice(l: Language, found: &v1::GetAppointmentResponse) -> Html {
    let early = found.early_minutes;
    html! {
        p {
            (l.t("В офисе нажмите на терминале «У меня запись» и введите код записи.", "At the office, tap “I have an appointment” on the kiosk and type the booking code."))
            @if early > 0 {
                @if l == Language::Russian { " Это можно сделать за " (early) " мин до приёма." } @else { " You can do so " (early) " min before the visit." }
            }
        }
        p {
            (l.t("Сохраните ссылку на эту страницу: по ней запись можно перенести или отменить.", "Keep the link to this page: it lets you move or cancel the booking."))
            @if found.texted { " " (l.t("Сообщения о записи придут на ваш телефон.", "Messages about the booking come to your phone.")) }
        }
    }
}

pub async fn move_to(Guest(visit): Guest, Path(link): Path<String>, Form(form): Form<Choices>) -> PageResult {
    let l = visit.l;
    let asked = v1::MoveAppointmentRequest {
        meta: forms::meta(&form.request, 0),
        link: link.clone(),
        slot: form.slot(),
    };
    match visit.call(asked).await {
        Ok(_) => Ok(Redirect::to(&address(l, &link, "", &[("done", "moved")])).into_response()),
        Err(error) if is_time_gone(&error) => {
            let choices = Choices { link, day: form.day, ..Choices::default() };
            Ok(times(&visit, &choices, time_gone(l)).await?.into_response())
        }
        Err(error) => Err(explain(error)),
    }
}

pub async fn cancel(
    Guest(visit): Guest,
    Path(link): Path<String>,
    Form(form): Form<Choices>,
) -> PageResult<Redirect> {
    match visit
        .call(v1::CancelAppointmentRequest { meta: forms::meta(&form.request, 0), link: link.clone() })
        .await
    {
        // If the booking has ended in another way, its page says how.
        Err(error) if !error.is(reason::BOOKING_STATE) => Err(explain(error)),
        _ => Ok(Redirect::to(&address(visit.l, &link, "", &[]))),
    }
}
