//! The input fields of each step of a case, and their conversion into the API's step.

use super::{applicant, catalogue::Catalogue, internal};
use crate::{prelude::*, screens::registers::requests};
use okno_client::v1::{DayKind, DocumentNeed, advance_case_request::Step};
use std::collections::BTreeMap;

/// Renders a closed list of grounds to tick.
fn grounds(l: Language, grounds: &[v1::Ground]) -> Html {
    html! {
        @if !grounds.is_empty() {
            fieldset {
                legend { (l.t("Основания", "Grounds")) }
                @for one in grounds { label.one { input type="checkbox" name="ground" value=(one.code); (labels::text(l, one.name.as_ref())) } }
            }
        }
    }
}

pub fn fields(
    l: Language,
    step: &str,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
) -> Html {
    let text = |name: &str, label, required| field(Field { name, label, required, ..Field::default() });
    let service = &catalogue.service;
    let recipient = || {
        let first =
            case.applicants.iter().flat_map(|one| applicant::recipients(l, one)).next().unwrap_or_default();
        let label = l.t("Кто получил", "Received by");
        field(Field { name: "received_by", label, value: &first.name, required: true, ..Field::default() })
    };
    let reason = |list: &[v1::Ground]| match list {
        [] => text("note", l.t("Причина отказа", "Reason for the refusal"), true),
        list => html! { (grounds(l, list)) (text("note", l.t("Пояснение", "Explanation"), false)) },
    };
    match step {
        "request-interagency" => {
            let requestable =
                service.documents.iter().filter(|kind| kind.need() == DocumentNeed::Interagency);
            // A letter settles a required request only if its subject has that request's title.
            let required = case.obligations.iter().flat_map(|owed| &owed.unsendable_requests).next();
            let subject = required.and_then(|kind| kind.name.as_ref()).map_or("", |title| &title.ru);
            html! {
                (suggest_field("authority", l.t("Куда", "To"), "", true, catalogue.authorities()))
                (suggest_field("subject", l.t("О чём", "About"), subject, true, requestable.map(|kind| labels::text(Language::Russian, kind.name.as_ref()))))
                (requests::fields(l, false))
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
                (requests::fields(l, true))
            }
        }
        "send-to-authority" => {
            text("reference", l.t("Номер реестра, если есть", "Number of the register, if any"), false)
        }
        "suspend" => suspension(l, catalogue),
        "receive-result" => text(
            "reference",
            l.t("Название, номер и дата документа", "Name, number and date of the document"),
            false,
        ),
        "receive-refusal" => html! {
            (reason(&service.refusal_grounds))
            (text("reference", l.t("Номер и дата уведомления", "Number and date of the notice"), false))
        },
        "withdraw" => text("note", l.t("Причина, если названа", "Reason, if given"), false),
        "refuse-acceptance" => reason(&service.acceptance_grounds),
        "return-for-correction" => text(
            "note",
            l.t(
                "Что нужно исправить (это прочтёт и заявитель)",
                "What must be corrected (the applicant reads this too)",
            ),
            true,
        ),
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
        "make-ready" => text(
            "note",
            l.t("Место хранения: шкаф, полка или ячейка", "Where it is kept: cabinet, shelf or box"),
            false,
        ),
        "resume" => text("note", l.t("Заметка", "Note"), false),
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
) -> Html {
    let list = format!("{name}-usual");
    html! {
        div.field {
            label for=(name) { (label) }
            input id=(name) name=(name) value=(value) list=(list) required[required] autocomplete="off";
            datalist id=(list) { @for one in usual { option value=(one) {} } }
        }
    }
}

fn suspension(l: Language, catalogue: &Catalogue) -> Html {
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
pub struct Fields {
    pub request: String,
    pub needed: String,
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
    pub fn step(self, l: Language, step: &str, grounds: Vec<String>) -> PageResult<Step> {
        let Self { authority, subject, number, reason, days, reference, note, received_by, .. } = self;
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
            "issue" => Step::Issue(v1::IssueStep { received_by, paper_copy: false, party_id: 0 }),
            "make-ready" => Step::MakeReady(v1::MakeReadyStep { note }),
            "withdraw" => Step::Withdraw(v1::WithdrawStep { reason: note }),
            "mark-unclaimed" => Step::MarkUnclaimed(v1::MarkUnclaimedStep {}),
            "archive" => Step::Archive(v1::ArchiveStep {}),
            _ => return Err(PageError::not_found(l)),
        })
    }
}
