//! Panels on a case's page for reviewing an electronic application and for sending the case's document set to
//! the authority.

use super::{inbox::documents_status, lacking, line_label};
use crate::{
    prelude::*,
    screens::cases::{self, offset},
    ui::parts::offline_section,
};
use okno_client::v1::{
    CaseState,
    review_application_request::{AskForPapers, Refuse, Verdict},
};

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/ask-for-papers", CLERKS, post(request_documents))
        .route("/cases/{id}/refuse", CLERKS, post(refuse))
        .route("/cases/{id}/send-set", CLERKS, post(send))
}

/// Returns the "Not accepted" label if the office refused the application. The API reports such a case as
/// withdrawn.
pub fn refused(l: Language, case: &v1::Case) -> Option<&'static str> {
    if case.annulled {
        return Some(l.t("Аннулировано", "Annulled"));
    }
    let refused = case.acceptance_refused || case.review.as_ref().is_some_and(|review| review.refused);
    (refused && case.state() == CaseState::Withdrawn).then_some(l.t("Отказано в приёме", "Not accepted"))
}

pub async fn panel(signed: &SignedIn, case: &v1::Case) -> Html {
    if case.state() == CaseState::Draft {
        let outside = case.opened_by.as_ref().is_some_and(|by| by.kind != "operator");
        return html! { @if outside { (application(signed, case)) } };
    }
    // A node of the previous release does not support document sets. Display the case anyway.
    let set = signed.call(v1::GetDocumentSetRequest { case_id: case.case_id.clone(), read: None }).await;
    let l = signed.l;
    match set {
        Ok(set) => set_panel(signed, case, &set),
        Err(error) if error.needs_link() && case.state() == CaseState::Accepted => {
            offline_section(l, "set", l.t("Комплект для ведомства", "Set for the authority"))
        }
        Err(error) => error.unloaded(l.t("комплект для ведомства", "the set for the authority")),
    }
}

fn application(signed: &SignedIn, case: &v1::Case) -> Html {
    let (l, id) = (signed.l, &case.case_id);
    let today = time::today(offset(signed, &case.office)).to_string();
    html! {
        section #application.panel.handover.unprinted {
            h2 { (l.t("Пришло в электронном виде", "Came electronically")) }
            @if let Some(review) = &case.review { p { (l.t("Запрошено: ", "Asked for: ")) (review.text) " " (documents_status(l, review, &today)) } }
            details {
                summary { (l.t("Запросить документы", "Ask for papers")) }
                form method="post" action=(format!("/cases/{id}/ask-for-papers")) data-steps {
                    (request())
                    (field(Field { name: "what", label: l.t("Какие: это прочтёт заявитель", "Which: the applicant will read this"), required: true, ..Field::default() }))
                    (field(Field { name: "until", label: l.t("До какого дня", "Until"), hint: l.t("ДД.ММ.ГГГГ", "DD.MM.YYYY"), required: true, ..Field::default() }))
                    button { (l.t("Запросить", "Ask")) }
                }
            }
            details {
                summary { (l.t("Отказать в приёме", "Refuse the application")) }
                form method="post" action=(format!("/cases/{id}/refuse")) data-steps {
                    (request())
                    (field(Field { name: "ground", label: l.t("Причина: её прочтёт заявитель", "Reason: the applicant will read it"), hint: l.t("Дело закроется, вернуть его нельзя", "The case is closed for good"), required: true, ..Field::default() }))
                    button.danger { (l.t("Да, отказать", "Yes, refuse")) }
                }
            }
            p { a href="/inbox" { (l.t("Все входящие", "The inbox")) } }
        }
    }
}

fn set_panel(signed: &SignedIn, case: &v1::Case, set: &v1::GetDocumentSetResponse) -> Html {
    let (l, offline) = (signed.l, signed.visit.is_offline());
    let free = case.state() == CaseState::Accepted
        && set.transfer_id.is_empty()
        && case.location.as_ref().is_none_or(|location| location.transfer_id.is_empty())
        && ["", "failed"].contains(&set.sending.as_str());
    let sending = match set.sending.as_str() {
        "open" if offline => l.t(
            "Электронная отправка записана. Пока нет связи, комплект не уйдёт и подтверждение не придёт; повторять не нужно",
            "The electronic sending is recorded. Nothing leaves or comes until the line is back: do not repeat it",
        ),
        "open" => l.t(
            "Отправлен в электронном виде, ждём подтверждения",
            "Sent electronically; its receipt is awaited",
        ),
        "satisfied" => {
            l.t("Принят ведомством в электронном виде", "The authority has taken it electronically")
        }
        "failed" => l.t(
            "Электронная отправка не удалась: ответ — в списке запросов",
            "The electronic sending failed: see the requests",
        ),
        _ => "",
    };
    html! {
        @if free || !set.transfer_id.is_empty() || !sending.is_empty() {
            section #set.panel.handover {
                h2 { (l.t("Комплект для ведомства", "Set for the authority")) }
                @if !set.transfer_id.is_empty() {
                    p { a href=(format!("/transfers/{}", set.transfer_id)) { (l.t("Реестр № ", "Register ")) (set.transfer_number) } ": " (line_label(l, set.line_state()).to_lowercase()) }
                }
                @if !sending.is_empty() { p { (sending) } }
                @if !free && !set.reason.is_empty() { p.lacking { (l.t("Комплект неполон: ", "Incomplete: ")) (set.reason) } }
                @if free {
                    @let before = tasks_before_sending(signed, case);
                    @for task in &before { p.lacking { (l.t("Сначала: ", "First: ")) (cases::tasks::sentence(l, task)) } }
                    @if set.paper_gaps.is_empty() { p { (l.t("Все бумажные документы собраны.", "On paper it is complete.")) } } @else { p.lacking { (lacking(l, &set.paper_gaps)) } }
                    p.unprinted { a href="/transfers" { (l.t("К реестрам передачи", "To the transfer registers")) } }
                    @if !set.asks.is_empty() && before.is_empty() {
                        details.unprinted {
                            summary { (l.t("Отправить в электронном виде", "Send electronically")) }
                            (action_form(&format!("/cases/{}/send-set", case.case_id), l.t("Отправить комплект", "Send the set"), "", "", html! {
                                @if !set.channel_gaps.is_empty() {
                                    p.lacking { (lacking(l, &set.channel_gaps)) }
                                    (field(Field { name: "excuse", label: l.t("Почему без них", "Reason for sending it incomplete"), required: true, ..Field::default() }))
                                }
                            }))
                        }
                    }
                }
            }
        }
    }
}

/// The fields of all forms in these panels. Each form sends a subset.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Fields {
    request: String,
    what: String,
    until: String,
    ground: String,
    excuse: String,
}

async fn review(signed: &SignedIn, id: &str, request: &str, verdict: Verdict) -> PageResult<()> {
    let meta = forms::meta(request, 0);
    signed
        .call(v1::ReviewApplicationRequest { meta, case_id: id.to_owned(), verdict: Some(verdict) })
        .await?;
    Ok(())
}

async fn request_documents(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(fields): Form<Fields>,
) -> PageResult<Redirect> {
    let l = signed.l;
    let invalid_day = || {
        let message = l.t(
            "День от сегодняшнего и не дальше года: ДД.ММ.ГГГГ",
            "A day from today to a year ahead: DD.MM.YYYY",
        );
        PageError::new(l, "").with_field("until", message)
    };
    let until = time::parse_date(&fields.until).map_or(fields.until, |day| day.to_string());
    let verdict = Verdict::AskForPapers(AskForPapers { what: fields.what, until });
    let result = review(&signed, &id, &fields.request, verdict).await;
    result.map_err(|error| if error.details.contains_key("until") { invalid_day() } else { error })?;
    Ok(page::saved("/inbox"))
}

async fn refuse(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(fields): Form<Fields>,
) -> PageResult<Redirect> {
    review(&signed, &id, &fields.request, Verdict::Refuse(Refuse { reason: fields.ground })).await?;
    Ok(page::saved(&format!("/cases/{id}")))
}

/// Returns the clerk's tasks that precede the sending of a case's set.
fn tasks_before_sending<'a>(signed: &SignedIn, case: &'a v1::Case) -> Vec<&'a v1::CaseTask> {
    let own = cases::tasks::of(case)
        .iter()
        .filter(|task| task.owner() == v1::CaseTaskOwner::Clerk && cases::tasks::can_end(signed, task));
    own.take_while(|task| task.step != "send-to-authority" && task.step != "receive-result").collect()
}

async fn send(signed: SignedIn, Path(id): Path<String>, Form(fields): Form<Fields>) -> PageResult<Redirect> {
    // The page may be older than a correction. A retry finds the set sent, and so gets its first reply.
    let case = cases::case(&signed, &id).await?;
    let is_here = case.obligations.as_ref().is_some_and(|owed| owed.correctable);
    if let Some(task) = tasks_before_sending(&signed, &case).into_iter().find(|task| is_here && task.closable)
    {
        return Err(PageError::new(signed.l, cases::tasks::sentence(signed.l, task)));
    }
    let request = v1::SendDocumentSetRequest {
        meta: forms::meta(&fields.request, 0),
        case_id: id.clone(),
        ask: String::new(),
        reason: fields.excuse,
    };
    signed.call(request).await?;
    Ok(page::saved(&format!("/cases/{id}")))
}
