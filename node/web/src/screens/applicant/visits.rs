//! A case's booked visits on its status page. The times are chosen on the pages of [`crate::screens::booking`].

use super::{ReceiptForm, explain_lockout, progress};
use crate::{
    prelude::*,
    screens::booking::{address, moment},
};
use okno_client::v1::{BookingHindrance, CaseState};

/// Renders the applicant's booked visits, or a button to book one.
pub fn booked(l: Language, asked: &ReceiptForm, progress: &v1::GetProgressResponse) -> Html {
    let over = [CaseState::Draft, CaseState::Issued, CaseState::Withdrawn, CaseState::Archived];
    html! {
        @for visit in &progress.visits {
            @let name = visit.booking.clone().unwrap_or_default();
            section.visit {
                h2 { (l.t("Вы записаны", "You have an appointment")) }
                p { strong { (moment(l, visit.slot.as_ref(), progress.utc_offset_minutes)) } }
                @if let Some(words) = hindrance_text(l, visit.hindrance()) {
                    (note(l, false, words))
                    p { (l.t("Приносим извинения. Пожалуйста, выберите другое время.", "We are sorry. Please choose another time.")) }
                }
                @if visit.hindrance() == BookingHindrance::OfficeRemoved {
                    p { (l.t("Отмените эту запись и запишитесь снова.", "Cancel this booking, and book again.")) }
                } @else {
                    p {
                        (l.t("Код для терминала в зале: ", "Code for the kiosk in the hall: ")) strong.code { (name.code) } ". "
                        (l.t("Он даст вам талон.", "It gives you your ticket."))
                    }
                    @if !visit.link.is_empty() {
                        p { a href=(address(l, &visit.link, "", &[])) { (l.t("Перенести запись или добавить её в календарь", "Move the booking, or add it to a calendar")) } }
                    }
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
pub fn hindrance_text(l: Language, hindrance: BookingHindrance) -> Option<&'static str> {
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

/// Books a visit without a page of its own, as a cluster below feature level 9 does.
pub async fn book(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult<Html> {
    let request = v1::BookVisitRequest {
        meta: forms::meta(&form.request, 0),
        receipt: form.receipt(),
        slot: Some(prost_types::Timestamp { seconds: form.slot, nanos: 0 }),
    };
    let done = match visit.call(request).await {
        Ok(_) => visit.l.t("Время за вами", "The time is yours"),
        // The form may have been submitted twice. The status page shows which visit is booked.
        Err(error) if error.is(reason::VISIT_BOOKED) => "",
        Err(error) => return Err(explain_lockout(error)),
    };
    progress::show(&visit, &form, done).await
}

pub async fn cancel(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult<Html> {
    let request = v1::CancelVisitRequest {
        meta: forms::meta(&form.request, 0),
        receipt: form.receipt(),
        booking: Some(v1::BookingRef { day: form.day.clone(), code: form.visit.clone() }),
    };
    visit.call(request).await.map_err(explain_lockout)?;
    progress::show(&visit, &form, visit.l.t("Запись отменена", "The appointment was cancelled")).await
}
