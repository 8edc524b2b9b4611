//! Reception: the steps by which an officer accepts an application. They are service, applicant, application,
//! documents, fee, check and receipt (R-C1, R-C10).
//!
//! Code map:
//! - `draft`: the input so far, stored in the cluster.
//! - `people`: converts applicants between form fields and the API.
//! - `parties`: several applicants and their roles.
//! - `service`, `applicant`, `application`, `documents`, `fee`, `check`: one page per step.
//! - `opening`: submits the draft as a draft case.
//! - `following`: takes what others have changed in that case.
//! - `warnings`: what the officer must see before accepting.
//! - `exchange`: the request on whose answer a service on the spot closes.
//! - `batch`: one application for each of several objects.
//! - `moving`: takes over an annulled case.
//! - `reader`: fills a party from a passport's machine-readable lines, and an issuer from its code.
//! - `accept`: handles the final button.
//! - `parking`: sets a reception aside.
//! - `visits`: prefills an applicant's data from earlier cases.
//! - `search`: finds a service.
//! - `scans`: scans made before the case has its documents.
//! - `receipt`: prints and reprints the receipt.
//!
//! The rules for typed input are those of the API, in `okno_application::typed`.

mod accept;
mod addresses;
pub mod applicant;
mod application;
pub mod batch;
mod certificate;
mod check;
pub mod documents;
pub mod draft;
mod exchange;
mod fee;
mod following;
mod lookup;
mod moving;
mod opening;
pub mod parking;
pub mod parties;
mod paying;
pub mod people;
mod reader;
mod receipt;
mod receipt_guide;
mod scans;
pub mod search;
pub mod service;
mod shares;
mod variants;
pub mod visits;
mod warnings;

use crate::prelude::*;
use draft::{ISSUING_OFFICE, Reception, StepForm};
use http::StatusCode;

pub fn routes() -> Pages {
    Pages::new()
        .route("/reception", CLERKS, get(begin))
        .route("/reception/service", CLERKS, get_post(service::show, service::choose))
        .route("/reception/services", CLERKS, get(service::list))
        .route("/reception/applicant", CLERKS, get_post(applicant::show, applicant::next))
        .route("/reception/addresses", CLERKS, post(addresses::suggest))
        .route("/reception/known", CLERKS, get_post(visits::show, visits::show))
        .route("/reception/application", CLERKS, get_post(application::show, application::next))
        .route("/reception/fee", CLERKS, get_post(fee::show, fee::next))
        .route("/reception/parked", CLERKS, get(parking::list))
        .route("/reception/park", CLERKS, post(parking::park))
        .route("/reception/print", CLERKS, post(check::print))
        .route("/reception/certificate", CLERKS, get(certificate::show))
        .route("/files/reception/certificate", CLERKS, super::files::upload_route(certificate::read))
        .route("/reception/issuer", CLERKS, post(reader::issuer))
        .route("/reception/documents", CLERKS, get_post(documents::show, documents::next))
        .route("/reception/check", CLERKS, get_post(check::show, accept::accept))
        .route("/reception/scans", CLERKS, get(scans::show))
        .route("/files/reception", CLERKS, super::files::upload_route(scans::change))
        .route("/files/reception/scanner", CLERKS, post(scans::scan))
        .route("/reception/draft", CLERKS, post(autosave))
        .route("/reception/issuing-office", CLERKS, post(autosave_issuing_office))
        .route("/reception/discard", CLERKS, post(discard))
        .route("/reception/again", CLERKS, post(receipt::again))
        .route("/cases/{id}/receipt", CLERKS, get(receipt::show))
}

/// The steps in order: the URL segment, and the Russian and English labels.
const STEPS: [(&str, &str, &str); 6] = [
    ("service", "Услуга", "Service"),
    ("applicant", "Заявитель", "Applicant"),
    ("application", "Заявление", "Application"),
    ("documents", "Документы", "Documents"),
    ("fee", "Оплата", "Fee"),
    ("check", "Проверка", "Check"),
];

/// Redirects to the step at which the reception was left. A new one begins with the ticket's service, if that leaves no choice.
async fn begin(mut reception: Reception) -> PageResult<Redirect> {
    service::take_from_ticket(&mut reception).await?;
    let left = reception.fields.get("step");
    let step = STEPS.iter().map(|(step, ..)| *step).find(|step| *step == left).unwrap_or("service");
    Ok(Redirect::to(&reception.path(step)))
}

/// Returns a redirect if no service is chosen yet.
fn detour(reception: &Reception) -> Option<Response> {
    reception.fields.get("service").is_empty().then(|| reception.redirect("service"))
}

/// Returns the step that follows the applicant's.
fn after_applicant(service: &okno_client::v1::Service) -> &'static str {
    if service.has_form { "application" } else { "documents" }
}

/// Autosaves a form while it is being typed. The save is ignored if the reception is over, or if the draft
/// has changed since, because submitting the step sends all of its fields again.
async fn autosave(mut reception: Reception, Form(form): Form<StepForm>) -> PageResult<StatusCode> {
    let current = reception.fields.get("turn") == form.turn;
    if current && reception.check_base(&form.base).is_ok() {
        let changes = if form.fields.has("answers_of") {
            application::changes(&reception, &form.fields).await?.0
        } else {
            let n = parties::position(&reception.fields, &form.party);
            parties::changes(&reception.fields, n, applicant::with_address_parts(&reception, n, form.fields))
        };
        match reception.save_once(&form.base, changes).await {
            Err(error) if !error.is(reason::DRAFT_CHANGED) => return Err(error),
            _ => {}
        }
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Autosaves only the issuing office from the final form, whose other fields do not belong in the draft.
async fn autosave_issuing_office(
    reception: Reception,
    Form(mut form): Form<StepForm>,
) -> PageResult<StatusCode> {
    form.fields.retain(|name, _| name == ISSUING_OFFICE);
    autosave(reception, Form(form)).await
}

/// Discards the draft and its scans, because the visitor has changed their mind. Its draft cases are
/// withdrawn.
async fn discard(mut reception: Reception, Form(form): Form<StepForm>) -> PageResult {
    reception.check_base(&form.base)?;
    opening::withdraw(&mut reception, false).await?;
    reception.signed.call(scans::removal(&reception)).await?;
    reception.remove(&form.request).await?;
    Ok(if parking::is_parked(&reception) {
        Redirect::to("/reception").into_response()
    } else {
        reception.redirect("service")
    })
}

/// Wraps a step's form in the reception layout, which shows the progress, the ticket, the service and the
/// applicant.
fn step(
    reception: &Reception,
    step: &str,
    service: Option<&okno_client::v1::Service>,
    content: Html,
) -> Html {
    let l = reception.l;
    let reached = match service {
        None => 0,
        Some(service) if parties::read(l, service, &reception.fields, reception.today()).is_err() => 1,
        Some(_) => STEPS.len(),
    };
    let steps = STEPS.iter().filter(|(one, ..)| match *one {
        "application" => service.is_none_or(|service| service.has_form),
        // The documents' step takes the payment, so most receptions never open this one.
        "fee" => step == "fee",
        _ => true,
    });
    let title =
        STEPS.iter().find(|(one, ..)| *one == step).map_or("", |(_, russian, english)| l.t(russian, english));
    let name = people::name(&reception.fields);
    let content = html! {
        nav.steps aria-label=(l.t("Шаги приёма", "Steps")) {
            ol {
                @for (place, (one, russian, english)) in steps.enumerate() {
                    li aria-current=[(*one == step).then_some("step")] {
                        @if *one != step && place <= reached { a href=(reception.path(one)) { (l.t(russian, english)) } }
                        @else { (l.t(russian, english)) }
                    }
                }
            }
            p {
                @if let Some(ticket) = reception.ticket() { strong { (ticket.number) } " " }
                @if let Some(service) = service { (service::title(l, service)) }
                @if !name.is_empty() { " · " (name) }
            }
        }
        h1 { (title) }
        (content)
        @if reception.fields.has("service") {
            form.park method="post" action=(reception.path("park")) {
                (reception.hidden())
                button.plain { (l.t("Отложить приём", "Park the reception")) } " "
                small { (l.t("Окно освободится. Продолжит любой специалист офиса.", "The window becomes free. Any colleague in this office can continue it.")) }
                noscript { p { (l.t("Сначала нажмите «Дальше», иначе введённое на этом шаге не сохранится.", "Press “Next” first, or this step's input is not saved.")) } }
            }
        }
        @if !reception.fields.is_empty() {
            details.discard {
                summary { (l.t("Прервать приём", "Discard the reception")) }
                form method="post" action=(reception.path("discard")) {
                    (reception.hidden())
                    p { (l.t("Всё введённое по этому приёму будет стёрто.", "Everything entered for this reception will be deleted.")) }
                    button.danger { (l.t("Стереть и начать заново", "Delete and start again")) }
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
