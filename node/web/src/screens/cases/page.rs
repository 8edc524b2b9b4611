//! The page of a single case: its details, its status and the actions now available.

use super::{
    CASE_ROLES, answers, applicant, case,
    catalogue::Catalogue,
    documents, fee, history, internal,
    list::{due, list_page},
    offset, people, steps,
};
use crate::{
    error::PageResult,
    screens::{
        handover, notices, prints,
        registers::{guides, requests::describe_delivery},
        requests::{self as asks, Requests},
    },
    server::App,
    ui::{
        Language, labels, page,
        parts::{action_form, note, offline_section},
        time,
    },
    visit::SignedIn,
};
use axum::{Router, extract::Path, routing::get};
use maud::{Markup, html};
use okno_client::v1::{
    self, CaseOutcome, CaseState, Route,
    case_filter::{By, OfficerFilter},
};
use std::{collections::BTreeMap, sync::Arc};

pub fn routes() -> Router<Arc<App>> {
    Router::new().route("/cases/{id}", get(show))
}

async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let (case, events) = tokio::try_join!(case(&signed, &id), history::events(&signed, &id))?;
    let (catalogue, people, scans, notices) = tokio::join!(
        Catalogue::of(&signed, &case),
        people(&signed, &case.office),
        crate::screens::scans::case::of(&signed, &id),
        notices::load(&signed, &id)
    );
    let catalogue = catalogue?;
    let answers = answers::section(&signed, &case, &catalogue.service).await;
    let notices = match notices {
        Err(error) if error.needs_link() => None,
        notices => Some(notices?),
    };
    // A node of the previous release does not support scans. Display the case anyway.
    let scans = scans.unwrap_or_default();
    let printed = prints::list(&signed, &id).await.unwrap_or_default();
    let data_requests = asks::load(&signed, &id).await;
    let offset = offset(&signed, &case.office);
    let guide = guides::panel(&signed, &case.service, false).await;
    let handover = handover::case::panel(&signed, &case).await;
    let returned =
        case.returned.as_ref().map(|_| l.t("Возвращено на исправление", "Returned for correction"));
    let state = handover::case::refused(l, &case).or(returned).unwrap_or(labels::case(l, case.state()));
    let title = match case.number.as_str() {
        "" => l.t("Новое дело", "New case").to_owned(),
        number => format!("{} {}", l.t("Дело", "Case"), labels::number(number)),
    };
    let partial = events.is_none();
    let events = events.unwrap_or_else(|| history::of_steps(&case));
    let officer = match partial {
        false => Some(history::officer(&case, &events)),
        true => is_mine(&signed, &id).await.then_some(signed.me.id.as_str()),
    };
    let content = html! {
        h1 { (title) " " span.state data-state=(i32::from(case.state())) { (state) } }
        p.subject { (if case.service_name.is_empty() { &case.service } else { &case.service_name }) }
        (warnings(l, &case, &catalogue, offset))
        div.columns.case {
            div {
                (applicants(l, &case, &catalogue))
                (answers)
                (documents::section(&signed, &case, &scans, &catalogue, offset))
                (asks::section(l, &case, &data_requests, offset))
                (requests(l, &case, &data_requests, &catalogue, &people, offset))
                (prints::section(l, &case, &printed, &people, offset))
                @match &notices {
                    Some(notices) => (notices::section(l, &case, notices, offset)),
                    None => (offline_section(l, "told", l.t("Уведомления заявителю", "Notices to the applicant"))),
                }
                (history::section(l, &case, &events, &catalogue, &people, offset, partial))
            }
            div {
                section.panel { (facts(l, &case, &catalogue, &people, officer, offset)) (take_over(&signed, &case, officer)) }
                (steps::section(&signed, &case, &catalogue, &people))
                (fee::section(&signed, &case, &catalogue))
                (handover)
                (guide)
                nav.panel.ways.unprinted aria-label=(l.t("Дальше", "Further")) {
                    @if !case.number.is_empty() { a href=(format!("/cases/{id}/receipt")) { (l.t("Расписка о приёме", "Receipt")) } }
                    a href=(crate::screens::signing::path(&id)) { (l.t("Подписи", "Signatures")) }
                    @if !case.received_by.is_empty() && case.route() != Route::IssuedByAuthority { a href=(format!("/cases/{id}/issued")) { (l.t("Расписка о выдаче", "Receipt of the result")) } }
                    @if !case.number.is_empty() { a href=(format!("/complaints/new?case={}", case.number)) { (l.t("Жалоба по этому делу", "Complaint about this case")) } }
                    (action_form("/reception/again", l.t("Новый приём с этим заявителем", "New reception of this applicant"), "", "small", html! { input type="hidden" name="case" value=(id); }))
                }
            }
        }
    };
    Ok(page::full(&signed, &title, content))
}

/// Returns true if the case is among the first 200 that the user is responsible for. An offline office uses
/// this, because it lacks the history that names the responsible officer.
async fn is_mine(signed: &SignedIn, id: &str) -> bool {
    let mine = By::Officer(OfficerFilter { officer: signed.me.id.clone() });
    list_page(signed, mine, "", 200).await.is_ok_and(|mine| mine.cases.iter().any(|case| case.case_id == id))
}

/// Renders the warnings at the top of the page, such as missing documents or expired periods.
fn warnings(l: Language, case: &v1::Case, catalogue: &Catalogue, offset: i32) -> Markup {
    let missing = documents::missing(case, catalogue);
    let today = time::today(offset).to_string();
    html! {
        @if let Some(returned) = &case.returned { (note(l, false, &format!("{} {}", l.t("Ведомство вернуло дело на исправление:", "The authority returned the case for correction:"), returned.reason))) }
        @if case.blocked { (note(l, false, l.t("Данные блокированы по обращению человека. Можно только исправить сведения о заявителе или отозвать заявление", "A person's request blocks this case. You can only correct the applicant's details or withdraw the application"))) }
        @if case.consent_withdrawn { (note(l, false, l.t("Согласие на обработку данных отозвано: уведомления по прежним адресам не отправляются", "Consent to processing was withdrawn: no notice goes to the earlier addresses"))) }
        @if case.suspension_over { (note(l, false, l.t("Срок приостановления истёк: возобновите дело или внесите отказ", "The suspension is over: resume the case or enter the refusal"))) }
        @if case.storage_over { (note(l, false, l.t("Срок хранения результата истёк", "The result was kept for its term"))) }
        @if !missing.is_empty() { (note(l, false, &format!("{} {}", l.t("Не хватает документов:", "Documents are missing:"), missing.join(", ")))) }
        @if case.deadline.as_ref().is_some_and(|deadline| deadline.date < today) && case.state() == CaseState::AtAuthority {
            (note(l, false, l.t("Срок прошёл, а ведомство не ответило", "It is overdue, and the authority has not answered")))
        }
    }
}

fn facts(
    l: Language,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
    officer: Option<&str>,
    offset: i32,
) -> Markup {
    let today = time::today(offset).to_string();
    let deadline = case.deadline.as_ref();
    let provisional = deadline.is_some_and(|deadline| !deadline.provisional.is_empty());
    let name = |id: &str| people.get(id).cloned().unwrap_or_else(|| id.to_owned());
    let refusal = case.outcome() == CaseOutcome::Refusal;
    html! {
        dl {
            @if let Some(deadline) = deadline {
                dt { (l.t("Готово до", "Due")) }
                dd #due {
                    strong { (due(l, case.state(), Some(deadline), &today)) }
                    @if provisional { br; small { (l.t("Может сдвинуться: ", "May move: ")) (deadline.provisional) } }
                    @if case.term_unverified { br; small { (l.t("Срок ориентировочный", "The service's term is not verified against its act")) } }
                }
            }
            @if !case.transfer_due.is_empty() && case.returned.is_none() && matches!(case.state(), CaseState::Accepted | CaseState::Interagency) {
                dt { (l.t("Передать до", "Pass on by")) }
                dd #transfer-due { (time::day(&case.transfer_due)) @if case.transfer_due < today { " " span.tag.late { (l.t("просрочено", "overdue")) } } }
            }
            @if let Some(deadline) = &case.authority_deadline {
                dt { (if labels::centre_decides(case.route()) { l.t("Решить до", "Decide by") } else { l.t("У ведомства до", "Authority until") }) } dd { (time::day(&deadline.date)) }
            }
            @if let Some(pause) = &case.suspension {
                dt { (l.t("Приостановлено", "Suspended")) }
                dd { (time::day(&pause.since)) " — " @if pause.until.is_empty() { (l.t("пока не устранят причину", "until its cause is gone")) } @else { (time::day(&pause.until)) } }
            }
            @if !case.keep_until.is_empty() { dt { (l.t("Хранить до", "Kept until")) } dd { (time::day(&case.keep_until)) } }
            @if refusal || !case.reference.is_empty() {
                dt { (l.t("Результат", "Result")) }
                dd { @if refusal { (l.t("Уведомление об отказе", "Notice of refusal")) " " } (case.reference) }
            }
            @if !case.grounds.is_empty() { dt { (l.t("Основания", "Grounds")) } dd #grounds { @for one in &case.grounds { p { (catalogue.text(one.name.as_ref())) } } } }
            @if !case.missing_documents.is_empty() { dt { (l.t("Не хватало", "Was missing")) } dd { @for code in &case.missing_documents { p { (catalogue.document(code)) } } } }
            @if !case.reason.is_empty() { dt { (l.t("Причина", "Reason")) } dd { (case.reason) } }
            @if !case.received_by.is_empty() { dt { (l.t("Кто получил", "Received by")) } dd { (case.received_by) } }
            dt { (l.t("Ведёт", "Officer")) } dd #officer { @match officer {
                Some("") => (l.t("никто", "nobody")),
                Some(officer) => (name(officer)),
                None => span.waits { (l.t("будет видно, когда появится связь", "seen when the line is back")) },
            } }
            @if case.route() != Route::Unspecified { dt { (l.t("Маршрут", "Route")) } dd #route { (labels::route(l, case.route())) } }
            @if case.edition > 0 { dt { (l.t("Редакция услуги", "Edition")) } dd #edition { (case.edition) } }
            @if !catalogue.service.department.is_empty() { dt { (l.t("Подразделение", "Department")) } dd { (catalogue.service.department) } }
            dt { (l.t("Открыто", "Opened")) } dd { (time::moment(case.opened_at.as_ref(), offset)) }
            @if let Some(ticket) = &case.ticket { dt { (l.t("Талон", "Ticket")) } dd { (ticket.number) } }
            @if !case.note.is_empty() { dt { (l.t("Заметка", "Note")) } dd { (case.note) } }
        }
    }
}

fn take_over(signed: &SignedIn, case: &v1::Case, officer: Option<&str>) -> Markup {
    let l = signed.l;
    let over = matches!(case.state(), CaseState::Issued | CaseState::Withdrawn | CaseState::Archived);
    html! {
        @if !over && officer != Some(signed.me.id.as_str()) {
            (action_form(&format!("/cases/{}/take-over", case.case_id), l.t("Взять дело себе", "Take the case over"), "", "small", html! {}))
        }
    }
}

fn applicants(l: Language, case: &v1::Case, catalogue: &Catalogue) -> Markup {
    let closed = matches!(
        case.state(),
        CaseState::Issued | CaseState::Withdrawn | CaseState::Unclaimed | CaseState::Archived
    );
    html! {
        section #applicants.panel {
            h2 { (if case.applicants.len() > 1 { l.t("Заявители", "Applicants") } else { l.t("Заявитель", "Applicant") }) }
            @for applicant in &case.applicants { (person(l, applicant, catalogue.role(&applicant.role))) }
            @if !closed { a.unprinted href=(format!("/cases/{}/applicants", case.case_id)) { (l.t("Исправить сведения", "Correct the details")) } }
        }
    }
}

fn person(l: Language, applicant: &v1::Applicant, role: &str) -> Markup {
    let number = applicant::number(applicant);
    let mut applicant = applicant.clone();
    let title = applicant::title(l, &applicant);
    let given = applicant::chosen(&mut applicant, "").into_iter().filter(|one| *one.value > 0);
    let given: Vec<_> = given
        .filter_map(|one| Some((one.label, *one.options.get(usize::try_from(*one.value).ok()?)?)))
        .collect();
    let groups = applicant::groups(&mut applicant, "", (l.t("Заявитель", "Applicant"), "Applicant"));
    html! {
        h3 { (title) @if !role.is_empty() { " " span.tag { (role) } } }
        dl { @for group in &groups { @if group.is_one_line() {
            @let line = group.line(l);
            // Skip a name that is already displayed as the heading.
            @if !line.is_empty() && line != title { dt { (l.t(group.title.0, group.title.1)) } dd { (line) } }
        } @else { @for field in group.fields.iter().filter(|field| !field.value.is_empty() && **field.value != title && !field.is_address_part()) {
            dt { (l.t(field.label.0, field.label.1)) }
            dd {
                @let shown = applicant::display_value(l, &field.name, field.value);
                @if field.name.ends_with(".phone") { a href=(format!("tel:{}", field.value)) { (shown) } } @else { (shown) }
            }
        } } } @for (label, value) in &given { dt { (l.t(label.0, label.1)) } dd { (l.t(value.0, value.1)) } } }
        @if let Some(number) = number {
            form.unprinted method="post" action="/cases" data-personal {
                input type="hidden" name="find" value=(number);
                button.plain { (l.t("Другие дела заявителя", "Other cases of the applicant")) }
            }
        }
    }
}

/// Renders the case's internal and free-form interagency requests, meaning those that are not requests for a kind of data.
fn requests(
    l: Language,
    case: &v1::Case,
    data_requests: &Requests,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
    offset: i32,
) -> Markup {
    let others: Vec<_> =
        case.interagency_requests.iter().filter(|one| !data_requests.has(one.number)).collect();
    html! {
        @if !others.is_empty() {
            section #requests.panel {
                h2 { (if others.iter().any(|one| one.addressee.is_some()) { l.t("Запросы", "Requests") } else { l.t("Межведомственные запросы", "Interagency requests") }) }
                table {
                    thead { tr { th { "№" } th { (l.t("Куда", "To")) } th { (l.t("О чём", "About")) } th { (l.t("Отправлен", "Sent")) } th { (l.t("Ответ", "Answer")) } } }
                    tbody { @for one in others {
                        tr {
                            th scope="row" { (one.number) }
                            td { (internal::recipient(l, one, catalogue, people)) }
                            td { (one.subject) }
                            td { (describe_delivery(l, one.sent_by.as_ref(), false, &time::moment(one.sent_at.as_ref(), offset))) }
                            td {
                                @if one.answered_at.is_none() { span.tag.soon { (l.t("ждём", "awaited")) } " " (internal::due(l, one, offset)) }
                                @else { (one.answer) br; small { (describe_delivery(l, one.answered_by.as_ref(), true, &time::moment(one.answered_at.as_ref(), offset))) } }
                            }
                        }
                    } }
                }
            }
        }
    }
}
