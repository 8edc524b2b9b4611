//! Lets an applicant list free time slots by day, book a visit and cancel it.

use super::{ReceiptForm, explain_lockout, frame, progress};
use crate::{
    error::PageResult,
    forms,
    ui::{
        Language,
        parts::{empty_message, note, request},
        time,
    },
    visit::Visit,
};
use axum::Form;
use futures::future::try_join_all;
use jiff::ToSpan;
use maud::{Markup, html};
use okno_client::v1::{self, BookingHindrance, CaseState};

/// The number of days ahead for which slots are listed. It matches the default booking horizon of an office.
const DAYS_AHEAD: i64 = 14;

/// Renders the applicant's booked visits, or a button to book one.
pub fn booked(l: Language, asked: &ReceiptForm, progress: &v1::GetProgressResponse) -> Markup {
    let over = [CaseState::Draft, CaseState::Issued, CaseState::Withdrawn, CaseState::Archived];
    html! {
        @for visit in &progress.visits {
            @let name = visit.booking.clone().unwrap_or_default();
            section.visit {
                h2 { (l.t("Вы записаны", "You have an appointment")) }
                p { strong { (moment(l, visit.slot.as_ref(), progress.utc_offset_minutes)) } }
                @if let Some(words) = hindrance_text(l, visit.hindrance()) {
                    (note(l, false, words))
                    p { (l.t("Отмените эту запись и выберите другое время.", "Cancel this appointment and choose another time.")) }
                }
                p {
                    (l.t("Код для терминала в зале: ", "Code for the kiosk in the hall: ")) strong.code { (name.code) } ". "
                    (l.t("Он даст вам талон.", "It gives you your ticket."))
                }
                form method="post" action="/status/cancel" {
                    (request()) (asked.fields())
                    input type="hidden" name="day" value=(name.day);
                    input type="hidden" name="visit" value=(name.code);
                    button.second { (l.t("Отменить запись", "Cancel it")) }
                }
            }
        }
        @if progress.visits.is_empty() && !over.contains(&progress.state()) {
            form.visit method="post" action="/status/times" {
                (asked.fields())
                button.second[progress.state() != CaseState::ReadyForIssue] { (l.t("Записаться в офис", "Book a time at the office")) }
            }
        }
    }
}

/// Returns the reason why a booked visit cannot take place, or `None` if it can.
fn hindrance_text(l: Language, hindrance: BookingHindrance) -> Option<&'static str> {
    Some(match hindrance {
        BookingHindrance::Unspecified => return None,
        BookingHindrance::Closed => {
            l.t("Офис в это время будет закрыт", "The office will be closed at this time")
        }
        BookingHindrance::OfficeRemoved => {
            l.t("Этот офис больше не работает", "This office has closed for good")
        }
        BookingHindrance::ServiceEnded | BookingHindrance::NoWindow => {
            l.t("В это время вас не смогут принять", "Nobody can see you at this time")
        }
    })
}

fn moment(l: Language, slot: Option<&prost_types::Timestamp>, offset: i32) -> String {
    let day = time::local(slot, offset).map(|at| time::long_day(at.date(), l)).unwrap_or_default();
    format!("{day}, {}", time::clock(slot, offset))
}

/// Renders all free slots on one page, so that booking takes a single tap.
pub async fn times(visit: Visit, Form(asked): Form<ReceiptForm>) -> PageResult<Markup> {
    let l = visit.l;
    let receipt = asked.receipt();
    let query = v1::GetProgressRequest { receipt: receipt.clone(), ..Default::default() };
    let place = visit.call(query).await.map_err(explain_lockout)?;
    let offset = place.utc_offset_minutes;
    let today = time::today(offset);
    let days = (0..DAYS_AHEAD).filter_map(|days| today.checked_add(days.days()).ok());
    let free = try_join_all(days.map(async |day| {
        let request = v1::ListVisitSlotsRequest {
            receipt: receipt.clone(),
            day: day.to_string(),
            ..Default::default()
        };
        Ok((day, visit.call(request).await?.slots))
    }));
    let mut free = free.await.map_err(explain_lockout)?;
    free.retain(|(_, slots)| !slots.is_empty());
    let title = l.t("Когда вам удобно?", "When does it suit you?");
    let content = html! {
        h1 { (title) }
        p { (place.office_name) ", " (place.office_address) }
        @if free.is_empty() {
            (empty_message(l.t("Свободного времени нет. Можно прийти без записи и взять талон.", "There is no free time. You can come without and take a ticket.")))
        }
        form.times method="post" action="/status/book" {
            (request()) (asked.fields())
            @for (place, (day, slots)) in free.iter().enumerate() {
                details open[place == 0] {
                    summary { (time::long_day(*day, l)) }
                    div { @for slot in slots { button.second name="slot" value=(slot.seconds) { (time::clock(Some(slot), offset)) } } }
                }
            }
        }
        form.more method="post" action="/status" { (asked.fields()) button.second { "← " (l.t("Назад к делу", "Back to the case")) } }
    };
    Ok(frame(l, title, content))
}

pub async fn book(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult<Markup> {
    let request = v1::BookVisitRequest {
        meta: forms::meta(&form.request, 0),
        receipt: form.receipt(),
        slot: Some(prost_types::Timestamp { seconds: form.slot, nanos: 0 }),
    };
    let done = match visit.call(request).await {
        Ok(_) => visit.l.t("Время за вами", "The time is yours"),
        // The form may have been submitted twice. The status page shows which visit is booked.
        Err(error) if error.is("VISIT_BOOKED") => "",
        Err(error) => return Err(explain_lockout(error)),
    };
    progress::show(&visit, &form, done).await
}

pub async fn cancel(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult<Markup> {
    let request = v1::CancelVisitRequest {
        meta: forms::meta(&form.request, 0),
        receipt: form.receipt(),
        booking: Some(v1::BookingRef { day: form.day.clone(), code: form.visit.clone() }),
    };
    visit.call(request).await.map_err(explain_lockout)?;
    progress::show(&visit, &form, visit.l.t("Запись отменена", "The appointment was cancelled")).await
}
