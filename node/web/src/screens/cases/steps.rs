//! The steps that an officer can take on a case now. The usual step's form is expanded, and the others are
//! collapsed under their names.
//!
//! The cluster says which steps the route allows (`Case.next_steps`; docs/administrator/case-states.md).

use super::{CASE_ROLES, applicant, case, catalogue::Catalogue, history, internal};
use crate::{
    error::{PageError, PageResult},
    forms,
    screens::registers::requests,
    server::App,
    ui::{
        Language, labels,
        parts::{Field, choice, field, request},
    },
    visit::SignedIn,
};
use axum::{
    Form, Router,
    extract::{Path, RawForm},
    response::{IntoResponse, Redirect},
    routing::post,
};
use maud::{Markup, html};
use okno_client::v1::{self, DayKind, DocumentNeed, Route, advance_case_request::Step};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/cases/{id}/steps/{step}", post(advance))
        .route("/cases/{id}/take-over", post(take_over))
}

/// The steps that the page offers. The first one that is possible is the usual one.
const ORDER: [&str; 17] = [
    "complete-on-the-spot",
    "register-result",
    "accept",
    "resume",
    "interagency-answered",
    "send-to-authority",
    "receive-result",
    "make-ready",
    "issue",
    "receive-refusal",
    "return-for-correction",
    "request-interagency",
    "suspend",
    "mark-unclaimed",
    "refuse-acceptance",
    "withdraw",
    "archive",
];

/// Returns the steps that the route allows and that make sense for this case, the usual one first.
fn offered(case: &v1::Case, service: &v1::Service) -> Vec<&'static str> {
    let useful = |step: &&str| match *step {
        "interagency-answered" => case.interagency_requests.iter().any(|one| one.answered_at.is_none()),
        "suspend" => !service.suspension_reasons.is_empty(),
        "mark-unclaimed" => case.storage_over || case.keep_until.is_empty(),
        // An electronic application is refused in its own panel, which tells the applicant.
        "refuse-acceptance" => case.opened_by.as_ref().is_none_or(|by| by.kind == "operator"),
        _ => true,
    };
    ORDER.into_iter().filter(|step| case.next_steps.iter().any(|next| next == step)).filter(useful).collect()
}

pub fn section(
    signed: &SignedIn,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
) -> Markup {
    let (l, steps) = (signed.l, offered(case, &catalogue.service));
    html! {
        @if let Some((usual, others)) = steps.split_first() {
            section #steps.panel.unprinted {
                h2 { (l.t("Что сделать", "What to do")) }
                (form(l, usual, case, catalogue, people))
                @for step in others {
                    details { summary { (step_label(l, case.route(), step)) } (form(l, step, case, catalogue, people)) }
                    @if *step == "request-interagency" && signed.has_editions() {
                        details { summary { (l.t("Внутренний запрос", "Internal request")) } (internal::form(l, case, people)) }
                    }
                }
            }
        }
    }
}

/// Returns the button label of a step in the words of the route.
fn step_label(l: Language, route: Route, step: &str) -> &'static str {
    let (centre, by_authority) = (labels::centre_decides(route), route == Route::IssuedByAuthority);
    match step {
        "receive-result" if centre => l.t("Оказать услугу", "Provide the service"),
        "receive-refusal" if centre => l.t("Отказать в услуге", "Refuse the service"),
        "receive-result" if by_authority => l.t("Ведомство приняло решение", "The authority has decided"),
        "issue" if by_authority => l.t("Ведомство выдало результат", "The authority has issued it"),
        "complete-on-the-spot" => {
            l.t("Оказать услугу и выдать результат", "Provide the service and hand out the result")
        }
        "register-result" => l.t("Зарегистрировать результат", "Register the result"),
        "return-for-correction" => {
            l.t("Ведомство вернуло на исправление", "The authority returned it for correction")
        }
        "refuse-acceptance" => l.t("Отказать в приёме", "Refuse to accept"),
        "accept" => l.t("Принять документы", "Accept the documents"),
        "request-interagency" => l.t("Межведомственный запрос", "Interagency request"),
        "interagency-answered" => l.t("Внести ответ на запрос", "Enter the answer to a request"),
        "send-to-authority" => l.t("Передать в ведомство", "Send to the authority"),
        "suspend" => l.t("Приостановить", "Suspend"),
        "resume" => l.t("Возобновить", "Resume"),
        "receive-result" => l.t("Получен результат", "Result received"),
        "receive-refusal" => l.t("Ведомство отказало", "The authority refused"),
        "make-ready" => l.t("Готово к выдаче", "Ready to hand out"),
        "issue" => l.t("Выдать", "Hand out"),
        "withdraw" => l.t("Заявитель отзывает заявление", "The applicant withdraws"),
        "mark-unclaimed" => l.t("Не востребовано", "Unclaimed"),
        "archive" => l.t("Сдать в архив", "Archive"),
        _ => "",
    }
}

fn form(
    l: Language,
    step: &str,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
) -> Markup {
    let label = step_label(l, case.route(), step);
    if step == "issue" && case.route() != Route::IssuedByAuthority {
        // Handing out has its own page, where the recipient's identity is checked first.
        return html! { a.button href=(format!("/handing-out/{}", case.case_id)) { (label) } };
    }
    let closes = ["withdraw", "refuse-acceptance"].contains(&step);
    html! {
        form method="post" action=(format!("/cases/{}/steps/{step}", case.case_id)) data-steps {
            (request())
            (fields(l, step, case, catalogue, people))
            button.danger[closes] { (if closes { l.t("Да, закрыть дело", "Yes, close the case") } else { label }) }
        }
    }
}

/// Renders a closed list of grounds to tick.
fn grounds(l: Language, grounds: &[v1::Ground]) -> Markup {
    html! {
        @if !grounds.is_empty() {
            fieldset {
                legend { (l.t("Основания", "Grounds")) }
                @for one in grounds { label.one { input type="checkbox" name="ground" value=(one.code); (labels::text(l, one.name.as_ref())) } }
            }
        }
    }
}

/// Renders a step's input fields. Several forms on the page share field names, so element ids are prefixed
/// with the step.
fn fields(
    l: Language,
    step: &str,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
) -> Markup {
    let text = |name: &str, label, required| {
        field(Field { id: &format!("{step}-{name}"), name, label, required, ..Field::default() })
    };
    let service = &catalogue.service;
    let recipient = || {
        let first =
            case.applicants.iter().flat_map(|one| applicant::recipients(l, one)).next().unwrap_or_default();
        let (id, label) = (format!("{step}-received_by"), l.t("Кто получил", "Received by"));
        field(Field {
            id: &id,
            name: "received_by",
            label,
            value: &first.name,
            required: true,
            ..Field::default()
        })
    };
    let reason = |list: &[v1::Ground]| match list {
        [] => text("note", l.t("Причина отказа", "Reason of the refusal"), true),
        list => html! { (grounds(l, list)) (text("note", l.t("Пояснение", "Explanation"), false)) },
    };
    match step {
        "request-interagency" => {
            let requestable =
                service.documents.iter().filter(|kind| kind.need() == DocumentNeed::Interagency);
            html! {
                (suggest_field("authority", l.t("Куда", "To"), "", true, catalogue.authorities()))
                (suggest_field("subject", l.t("О чём", "About"), "", true, requestable.map(|kind| catalogue.text(kind.name.as_ref()))))
                (requests::fields(l, step, false))
            }
        }
        "interagency-answered" => {
            let open = case.interagency_requests.iter().filter(|one| one.answered_at.is_none());
            let open: Vec<_> = open
                .map(|one| {
                    (
                        one.number.to_string(),
                        format!(
                            "№ {} · {} · {}",
                            one.number,
                            internal::recipient(l, one, catalogue, people),
                            one.subject
                        ),
                    )
                })
                .collect();
            html! {
                (choice("number", l.t("Запрос", "Request"), "", open.iter().map(|(number, words)| (number.as_str(), words.as_str()))))
                (text("note", l.t("Ответ", "Answer"), true))
                (requests::fields(l, step, true))
            }
        }
        "send-to-authority" => {
            text("reference", l.t("Номер реестра, если есть", "Number of the register, if any"), false)
        }
        "suspend" => suspension(l, catalogue),
        "receive-result" => {
            text("reference", l.t("Номер и дата результата", "Number and date of the result"), false)
        }
        "receive-refusal" => html! {
            (reason(&service.refusal_grounds))
            (text("reference", l.t("Номер и дата уведомления", "Number and date of the notice"), false))
        },
        "withdraw" => html! {
            p { (l.t("Дело закроется, вернуть его в работу нельзя. Заявитель точно отзывает заявление?", "The case is closed and cannot be opened again. Does the applicant really withdraw?")) }
            (text("note", l.t("Причина, если названа", "Reason, if given"), false))
        },
        "refuse-acceptance" => html! {
            p { (l.t("Дело закроется. В отказе будут названы основания и недостающие документы.", "The case is closed. The refusal names its grounds and the missing documents.")) }
            (reason(&service.acceptance_grounds))
        },
        "return-for-correction" => text("note", l.t("Что нужно исправить", "What must be corrected"), true),
        "register-result" => text(
            "reference",
            l.t(
                "Номер заявления на Госуслугах или результата",
                "Number of the portal application or of the result",
            ),
            true,
        ),
        "complete-on-the-spot" => html! {
            (text("reference", l.t("Номер и дата результата", "Number and date of the result"), false))
            (recipient())
        },
        "issue" => recipient(),
        "resume" | "make-ready" => text("note", l.t("Заметка", "Note"), false),
        _ => html! {},
    }
}

/// Renders a text input with a list of suggested values.
pub fn suggest_field<'a>(
    name: &str,
    label: &str,
    value: &str,
    required: bool,
    usual: impl Iterator<Item = &'a str>,
) -> Markup {
    let list = format!("{name}-usual");
    html! {
        div.field {
            label for=(name) { (label) }
            input id=(name) name=(name) value=(value) list=(list) required[required] autocomplete="off";
            datalist id=(list) { @for one in usual { option value=(one) {} } }
        }
    }
}

fn suspension(l: Language, catalogue: &Catalogue) -> Markup {
    let reasons = &catalogue.service.suspension_reasons;
    let options: Vec<_> = reasons
        .iter()
        .map(|reason| {
            let name = catalogue.text(reason.name.as_ref());
            (
                reason.code.as_str(),
                match &reason.longest {
                    Some(term) => format!("{name} — {}", days(l, term)),
                    None => name.to_owned(),
                },
            )
        })
        .collect();
    html! {
        (choice("reason", l.t("Основание", "Ground"), "", options.iter().map(|(code, words)| (*code, words.as_str()))))
        @if reasons.iter().any(|reason| reason.longest.is_none()) {
            (field(Field { name: "days", label: l.t("Календарных дней, если срок назначен", "Calendar days, if a term was set"), digits: true, ..Field::default() }))
        }
    }
}

/// Formats a maximum duration, e.g. `до 30 календарных дней`.
fn days(l: Language, term: &v1::Term) -> String {
    let kind = match term.kind() {
        DayKind::Working => l.t("рабочих", "working"),
        DayKind::Calendar | DayKind::Unspecified => l.t("календарных", "calendar"),
    };
    format!("{} {} {kind} {}", l.t("до", "up to"), term.days, l.t("дней", "days"))
}

/// The fields of all step forms. Each form sends a subset.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Fields {
    request: String,
    authority: String,
    subject: String,
    number: u32,
    reason: String,
    days: String,
    reference: String,
    note: String,
    received_by: String,
}

impl Fields {
    fn step(self, l: Language, step: &str, grounds: Vec<String>) -> PageResult<Step> {
        let Self { authority, subject, number, reason, days, reference, note, received_by, request: _ } =
            self;
        Ok(match step {
            "accept" => Step::Accept(v1::AcceptStep {}),
            "request-interagency" => Step::RequestInteragency(v1::RequestInteragencyStep {
                authority,
                subject,
                ..Default::default()
            }),
            "interagency-answered" => {
                Step::InteragencyAnswered(v1::InteragencyAnsweredStep { number, answer: note })
            }
            "send-to-authority" => {
                Step::SendToAuthority(v1::SendToAuthorityStep { register_number: reference })
            }
            "suspend" => {
                let invalid = || {
                    PageError::new(l, "")
                        .with_field("days", l.t("Число дней, например 30", "A number of days, such as 30"))
                };
                let days = Some(days.trim()).filter(|days| !days.is_empty());
                let days = days.map(|days| days.parse().map_err(|_| invalid())).transpose()?;
                let term = days.map(|days| v1::Term { days, kind: DayKind::Calendar.into() });
                Step::Suspend(v1::SuspendStep { reason, term })
            }
            "resume" => Step::Resume(v1::ResumeStep { note }),
            "receive-result" => Step::ReceiveResult(v1::ReceiveResultStep { reference, note }),
            "receive-refusal" => {
                Step::ReceiveRefusal(v1::ReceiveRefusalStep { reason: note, reference, grounds })
            }
            "refuse-acceptance" => Step::RefuseAcceptance(v1::RefuseAcceptanceStep { grounds, reason: note }),
            "return-for-correction" => {
                Step::ReturnForCorrection(v1::ReturnForCorrectionStep { reason: note })
            }
            "register-result" => Step::RegisterResult(v1::RegisterResultStep { reference, note }),
            "complete-on-the-spot" => {
                Step::CompleteOnTheSpot(v1::CompleteOnTheSpotStep { reference, received_by })
            }
            "issue" => Step::Issue(v1::IssueStep { received_by, paper_copy: false }),
            "make-ready" => Step::MakeReady(v1::MakeReadyStep { note }),
            "withdraw" => Step::Withdraw(v1::WithdrawStep { reason: note }),
            "mark-unclaimed" => Step::MarkUnclaimed(v1::MarkUnclaimedStep {}),
            "archive" => Step::Archive(v1::ArchiveStep {}),
            _ => return Err(PageError::not_found(l)),
        })
    }
}

async fn advance(
    signed: SignedIn,
    Path((id, step)): Path<(String, String)>,
    RawForm(body): RawForm,
) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    let unreadable = |_| {
        PageError::new(
            signed.l,
            signed.l.t("Форма повреждена, обновите страницу", "The form is damaged: reload the page"),
        )
    };
    let fields: Fields = serde_urlencoded::from_bytes(&body).map_err(unreadable)?;
    let delivery: requests::DeliveryForm = serde_urlencoded::from_bytes(&body).map_err(unreadable)?;
    let meta = forms::meta(&fields.request, 0);
    let pairs: Vec<(String, String)> = serde_urlencoded::from_bytes(&body).map_err(unreadable)?;
    let grounds = pairs.into_iter().filter(|(name, _)| name == "ground").map(|(_, code)| code).collect();
    // The office's own hand-over checks the recipient's identity on its page.
    if step == "issue" && case(&signed, &id).await?.route() != Route::IssuedByAuthority {
        return Err(PageError::not_found(signed.l));
    }
    let step = fields.step(signed.l, &step, grounds)?;
    let explained = |error| explain_conflict(signed.l, error);
    if !delivery.record(&signed, meta.clone(), &id, &step).await.map_err(explained)? {
        signed
            .call(v1::AdvanceCaseRequest { meta, case_id: id.clone(), step: Some(step) })
            .await
            .map_err(explained)?;
    }
    Ok(Redirect::to(&format!("/cases/{id}")).into_response())
}

/// Rewords the refusal of a step that is no longer possible because a colleague changed the case first.
pub fn explain_conflict(l: Language, mut error: PageError) -> PageError {
    if error.is("CASE_STEP_IMPOSSIBLE")
        && let Some(state) = error.details.get("state")
    {
        let now = history::state_label(l, state);
        error.text = match l {
            Language::Russian => format!("Дело уже в другом состоянии: «{now}». Обновите страницу."),
            Language::English => format!("The case is in another state by now: {now}. Reload the page."),
        };
    }
    error
}

#[derive(Debug, Deserialize)]
struct TakeOver {
    request: String,
}

async fn take_over(signed: SignedIn, Path(id): Path<String>, Form(form): Form<TakeOver>) -> PageResult {
    signed.require_role(CASE_ROLES)?;
    signed.call(v1::TakeOverCaseRequest { meta: forms::meta(&form.request, 0), case_id: id.clone() }).await?;
    Ok(Redirect::to(&format!("/cases/{id}")).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_step_of_the_route_comes_first() {
        let first = |route: Route, steps: &[&str]| {
            let next_steps = steps.iter().map(|step| (*step).to_owned()).collect();
            let case = v1::Case { next_steps, ..Default::default() };
            let offered = offered(&case, &v1::Service::default());
            (step_label(Language::Russian, route, offered[0]), offered.len())
        };
        let decided = ["request-interagency", "suspend", "receive-result", "receive-refusal", "withdraw"];
        assert_eq!(first(Route::Centre, &decided), ("Оказать услугу", 4));
        assert_eq!(first(Route::IssuedByAuthority, &["issue"]), ("Ведомство выдало результат", 1));
        let draft = ["accept", "withdraw", "complete-on-the-spot"];
        assert_eq!(first(Route::OnTheSpot, &draft), ("Оказать услугу и выдать результат", 3));
    }
}
