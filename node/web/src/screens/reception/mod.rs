//! Reception: the steps by which an officer accepts an application. They are service, applicant, documents,
//! check and receipt (R-C1, R-C10).
//!
//! Code map:
//! - `draft`: the input so far, stored in the cluster.
//! - `people`: converts applicants between form fields and the API.
//! - `service`, `applicant`, `documents`, `check`: one page per step.
//! - `accept`: handles the final button.
//! - `visits`: prefills an applicant's data from earlier cases.
//! - `search`: finds a service.
//! - `scans`: scans made before the case exists.
//! - `receipt`: prints and reprints the receipt.
//! - `parse`, `countries`: parse numbers, dates and countries as people write them.

mod accept;
mod applicant;
mod check;
pub mod countries;
pub mod documents;
pub mod draft;
pub mod parse;
pub mod people;
mod receipt;
mod scans;
pub mod search;
pub mod service;
mod visits;

use crate::{
    error::{PageError, PageResult},
    server::App,
    ui::{page, time},
};
use axum::{
    Form, Router,
    response::{IntoResponse, Redirect},
    routing::{get, post},
};
use draft::{Reception, StepForm};
use http::StatusCode;
use maud::{Markup, html};
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/reception", get(begin))
        .route("/reception/service", get(service::show).post(service::choose))
        .route("/reception/services", get(service::list))
        .route("/reception/applicant", get(applicant::show).post(applicant::next))
        .route("/reception/known", get(visits::show))
        .route("/reception/documents", get(documents::show).post(documents::next))
        .route("/reception/check", get(check::show).post(accept::accept))
        .route("/reception/scans", get(scans::show))
        .route("/files/reception", super::files::upload_route(scans::change))
        .route("/reception/draft", post(autosave))
        .route("/reception/discard", post(discard))
        .route("/reception/again", post(receipt::again))
        .route("/cases/{id}/receipt", get(receipt::show))
}

/// The steps in order: the URL segment, and the Russian and English labels.
const STEPS: [(&str, &str, &str); 4] = [
    ("service", "Услуга", "Service"),
    ("applicant", "Заявитель", "Applicant"),
    ("documents", "Документы", "Documents"),
    ("check", "Проверка", "Check"),
];

/// Redirects to the step at which the reception was left.
async fn begin(reception: Reception) -> Redirect {
    let left = reception.fields.get("step");
    let step = STEPS.iter().map(|(step, ..)| *step).find(|step| *step == left).unwrap_or("service");
    Redirect::to(&reception.path(step))
}

/// Autosaves a form while it is being typed. The save is ignored if the reception is over, or if the draft
/// has changed since, because submitting the step sends all of its fields again.
async fn autosave(mut reception: Reception, Form(form): Form<StepForm>) -> PageResult<StatusCode> {
    let current = reception.fields.get("turn") == form.turn;
    if current && reception.check_base(&form.base).is_ok() && !reception.is_sealed() {
        match reception.save_once(&form.base, form.fields).await {
            Err(error) if !error.is("DRAFT_CHANGED") => return Err(error),
            _ => {}
        }
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Discards the draft and its scans, because the visitor has changed their mind.
async fn discard(reception: Reception, Form(form): Form<StepForm>) -> PageResult {
    reception.check_base(&form.base)?;
    reception.signed.call(scans::removal(&reception)).await?;
    reception.remove(&form.request).await?;
    Ok(Redirect::to(&reception.path("service")).into_response())
}

/// Wraps a step's form in the reception layout, which shows the progress, the ticket, the service and the
/// applicant.
fn step(
    reception: &Reception,
    step: &str,
    service: Option<&okno_client::v1::Service>,
    content: Markup,
) -> Markup {
    let l = reception.l;
    let today = time::today(reception.office.utc_offset_minutes);
    let reached = match service {
        None => 0,
        Some(_) if people::read(l, &reception.fields, today).is_err() => 1,
        Some(_) => STEPS.len(),
    };
    let title =
        STEPS.iter().find(|(one, ..)| *one == step).map_or("", |(_, russian, english)| l.t(russian, english));
    let name = people::name(&reception.fields);
    let content = html! {
        nav.steps aria-label=(l.t("Шаги приёма", "Steps")) {
            ol {
                @for (place, (one, russian, english)) in STEPS.iter().enumerate() {
                    li aria-current=[(*one == step).then_some("step")] {
                        @if *one != step && place <= reached { a href=(reception.path(one)) { (l.t(russian, english)) } }
                        @else { (l.t(russian, english)) }
                    }
                }
            }
            p {
                @if let Some(ticket) = reception.ticket() { strong { (ticket.number) } " " }
                @if let Some(service) = service { (service::name(l, service)) }
                @if !name.is_empty() { " · " (name) }
            }
        }
        h1 { (title) }
        (content)
        @if !reception.fields.is_empty() {
            details.discard {
                summary { (l.t("Прервать приём", "Break off")) }
                form method="post" action=(reception.path("discard")) {
                    (reception.hidden())
                    p { (l.t("Всё введённое по этому приёму будет стёрто.", "All that was typed for this reception will be removed.")) }
                    button.danger { (l.t("Стереть и начать заново", "Remove and begin anew")) }
                }
            }
        }
    };
    page::full(&reception.signed, title, content)
}

/// Builds the error for a submitted form with invalid fields.
fn invalid_fields(reception: &Reception, errors: people::FieldErrors) -> PageError {
    let message = reception.l.t("Проверьте отмеченные поля", "Check the marked fields");
    PageError { fields: errors, ..PageError::new(reception.l, message) }
}
