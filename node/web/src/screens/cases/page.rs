//! The page of a single case: the parties, the summary and the next step on top, and the rest in tabs.

use super::{
    answers, case, catalogue::Catalogue, documents, fee, history, internal, list::due, offset, parties,
    people, steps,
};
use crate::{
    prelude::*,
    screens::{
        complex, corrections, handover, names, notices, prints, region,
        registers::{guides, requests::describe_delivery},
        requests::{self as asks, Requests},
        scans, signing, work,
    },
    ui::{
        parts::offline_section,
        tabs::{Tab, tabs},
    },
};
use okno_client::v1::{CaseOutcome, CaseState, Route};
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}", CASE_READERS, get(show))
}

/// Returns the heading that names a case.
pub fn title(l: Language, case: &v1::Case) -> String {
    match case.number.as_str() {
        "" => l.t("Новое дело", "New case").to_owned(),
        number => format!("{} {}", l.t("Дело", "Case"), labels::number(number)),
    }
}

/// Adds the names of those who acted on the case from outside the office. Somebody unknown is shown by id.
async fn name_outsiders(
    signed: &SignedIn,
    events: &[v1::JournalEvent],
    people: &mut BTreeMap<String, String>,
) {
    for event in events {
        let Some(actor) = &event.actor else { continue };
        if actor.kind != "operator" || people.contains_key(&actor.id) {
            continue;
        }
        let found = signed.call(v1::GetPersonRequest { read: None, person_id: actor.id.clone() }).await;
        let person = found.ok().and_then(|found| found.person);
        people.insert(actor.id.clone(), person.map_or_else(|| actor.id.clone(), |person| person.name));
    }
}

async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    // The director reads every case and takes no step.
    let editable = !signed.is(Role::Director);
    let l = signed.l;
    let (case, events) = tokio::try_join!(case(&signed, &id), history::events(&signed, &id))?;
    let (catalogue, mut people) = tokio::join!(Catalogue::of(&signed, &case), people(&signed, &case.office));
    let catalogue = catalogue?;
    name_outsiders(&signed, events.as_deref().unwrap_or_default(), &mut people).await;
    let offset =
        if editable { offset(&signed, &case.office) } else { names::region_offset(&signed.visit).await? };
    let mut panels = match editable {
        true if case.blocked => Panels {
            next: html! { (steps::section(&signed, &case, &catalogue, &html! {})) (super::papers::section(&signed, &case)) },
            ..reading_panels(&signed, &case, &catalogue, &people, offset).await
        },
        true => Box::pin(working_panels(&signed, &case, &catalogue, &people, offset)).await?,
        false => reading_panels(&signed, &case, &catalogue, &people, offset).await,
    };
    let returned =
        case.returned.as_ref().map(|_| l.t("Возвращено на исправление", "Returned for correction"));
    let state = handover::case::refused(l, &case).or(returned).unwrap_or(labels::case(l, case.state()));
    let title = title(l, &case);
    let partial = events.is_none();
    let events = events.unwrap_or_else(|| history::of_steps(&case));
    let content = history::section(l, &case, &events, &catalogue, &people, offset, partial);
    panels.tabs.push(Tab { id: "history", title: l.t("История", "History"), content });
    // Without their names, offices are shown by their codes.
    let offices = crate::screens::directory::all_offices(&signed)
        .await
        .unwrap_or_else(|_| signed.me.works_in[..].into());
    let next = steps::shown_task(&signed, &case, &catalogue.service).filter(|_| editable);
    let tag = Tag::for_case(case.state(), case.outcome() == CaseOutcome::Refusal, case.returned.is_some());
    let content = html! {
        h1 { (title) " " span class={ "state " (tag.class()) } data-state=(i32::from(case.state())) { (state) } }
        p.subject { (if case.service_name.is_empty() { &case.service } else { &case.service_name }) }
        (super::progress::line(l, &case))
        (warnings(&signed, &case, offset))
        div.case {
            div.overview {
                @if editable { div.next { (panels.next) } }
                div.dossier.panel {
                    (parties::summary(l, &case, &catalogue, time::today(offset), editable))
                    section #facts {
                        h2 { (l.t("О деле", "About the case")) }
                        (facts(l, &case, &catalogue, &people, offset))
                        @if editable && !case.blocked { (take_over(&signed, &case)) }
                    }
                    (super::summary::section(l, &case, &catalogue, next, &offices, &time::today(offset).to_string()))
                }
            }
            (tabs(l.t("Разделы дела", "Parts of the case"), &panels.tabs))
        }
    };
    Ok(page::full(&signed, &title, content))
}

/// The parts of the page that depend on whether the user works on the case.
struct Panels {
    next: Html,
    tabs: Vec<Tab>,
}

async fn application_tab(signed: &SignedIn, case: &v1::Case, catalogue: &Catalogue, offset: i32) -> Tab {
    let (l, answers) = (signed.l, answers::section(signed, case, &catalogue.service).await);
    let content = html! {
        (answers)
        (parties::details(l, case, catalogue))
        section.panel {
            h2 { (l.t("Услуга и приём", "Service and reception")) }
            dl {
                @if case.route() != Route::Unspecified { dt { (l.t("Маршрут", "Route")) } dd #route { (labels::route(l, case.route())) } }
                @if case.edition > 0 { dt { (l.t("Редакция услуги", "Edition")) } dd #edition { (case.edition) } }
                @if !catalogue.service.department.is_empty() { dt { (l.t("Подразделение", "Department")) } dd { (catalogue.service.department) } }
                dt { (l.t("Открыто", "Opened")) } dd { (history::moment(case, case.opened_at.as_ref(), offset)) }
                @if let Some(ticket) = &case.ticket { dt { (l.t("Талон", "Ticket")) } dd { (ticket.number) } }
            }
        }
    };
    Tab { id: "application", title: l.t("Заявление", "Application"), content }
}

async fn reading_panels(
    signed: &SignedIn,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
    offset: i32,
) -> Panels {
    let l = signed.l;
    let tabs = vec![
        Tab {
            id: "documents",
            title: l.t("Документы", "Documents"),
            content: documents::section(signed, case, None, catalogue, offset),
        },
        application_tab(signed, case, catalogue, offset).await,
        Tab {
            id: "requests",
            title: l.t("Запросы", "Requests"),
            content: requests(l, case, &Requests::default(), catalogue, people, offset),
        },
        Tab {
            id: "comments",
            title: l.t("Комментарии", "Comments"),
            content: work::panel(signed, case).await,
        },
    ];
    Panels { next: html! {}, tabs }
}

async fn working_panels(
    signed: &SignedIn,
    case: &v1::Case,
    catalogue: &Catalogue,
    people: &BTreeMap<String, String>,
    offset: i32,
) -> PageResult<Panels> {
    let (l, id) = (signed.l, case.case_id.as_str());
    let (scans, notices, printed, asked, application, guide) = tokio::join!(
        scans::case::of(signed, id),
        notices::load(signed, id),
        prints::list(signed, id),
        asks::load(signed, id),
        application_tab(signed, case, catalogue, offset),
        guides::panel(signed, &case.service, false),
    );
    let (handover, region, work, corrections, (complex, awaited_result)) = tokio::join!(
        handover::case::panel(signed, case),
        region::panel(signed, case),
        work::panel(signed, case),
        corrections::panel(signed, case),
        complex::panel(signed, case),
    );
    let notices = match notices {
        Err(error) if error.needs_link() => {
            offline_section(l, "told", l.t("Уведомления заявителю", "Notices to the applicant"))
        }
        notices => notices::section(l, case, &notices?, offset),
    };
    // A node of the previous release does not support scans. Display the case anyway.
    let (scans, no_scans) = optional(scans, l.t("сканы", "the scans"));
    let (printed, no_prints) = optional(printed, l.t("напечатанные бланки", "the printed forms"));
    let draft = case.state() == CaseState::Draft;
    let next = html! {
        (steps::section(signed, case, catalogue, &related_actions(l, case)))
        (prints::outdated_receipt(l, case, &printed))
        (awaited_result) (no_scans) (no_prints) (asked.unloaded)
        @let needed = Vec::from_iter(asked.needed_beyond(super::tasks::of(case)));
        @if !needed.is_empty() && case.outcome() == CaseOutcome::Unspecified { p.note.unprinted { a href="#asks" { (l.t("Нужно запросить сведения: ", "Data must be requested: ")) (needed.join("; ")) } } }
        // The review of an electronic application belongs beside its acceptance.
        @if draft { (handover) }
    };
    let tab = |id, russian, english, content| Tab { id, title: l.t(russian, english), content };
    let tabs = vec![
        tab(
            "documents",
            "Документы",
            "Documents",
            documents::section(signed, case, Some(&scans), catalogue, offset),
        ),
        application,
        tab("fee", "Пошлина", "Fee", fee::section(signed, case, catalogue)),
        tab(
            "requests",
            "Запросы",
            "Requests",
            html! { (asks::section(l, case, &asked, offset)) (requests(l, case, &asked, catalogue, people, offset)) },
        ),
        tab(
            "transfer",
            "Передача",
            "Transfer",
            html! { (super::papers::section(signed, case)) @if !draft { (handover) } (region) },
        ),
        tab(
            "forms",
            "Бланки",
            "Forms",
            html! { (receipts(l, case)) (prints::section(l, case, &printed, people, offset)) },
        ),
        tab("notices", "Уведомления", "Notices", notices),
        tab("comments", "Комментарии", "Comments", work),
        tab("corrections", "Исправления", "Corrections", corrections),
        tab("complex", "Комплексный запрос", "Complex request", complex),
        tab("guide", "Подсказки", "Guide", guide),
    ];
    Ok(Panels { next, tabs })
}

/// Renders the actions that start from a case without changing it.
fn related_actions(l: Language, case: &v1::Case) -> Html {
    html! {
        @if !case.number.is_empty() { a href=(format!("/complaints/new?case={}", case.number)) { (l.t("Принять жалобу по этому делу", "Record a complaint about this case")) } }
        (action_form("/reception/again", l.t("Оформить ещё услугу", "Add another service"), "", "plain", html! { input type="hidden" name="case" value=(case.case_id); }))
    }
}

fn receipts(l: Language, case: &v1::Case) -> Html {
    let id = &case.case_id;
    html! {
        nav.panel.links.unprinted aria-label=(l.t("Расписки и подписи", "Receipts and signatures")) {
            @if !case.number.is_empty() && !case.annulled { a href=(format!("/cases/{id}/receipt")) { (l.t("Расписка о приёме", "Receipt")) } }
            @if super::issued::has_hand_out(case) && case.route() != Route::IssuedByAuthority { a href=(format!("/cases/{id}/issued")) { (l.t("Расписка о выдаче", "Receipt of the result")) } }
            a href=(signing::path(id)) { (l.t("Подписи", "Signatures")) }
        }
    }
}

/// Renders the warnings at the top of the page, such as a block. What the case needs is among its tasks.
fn warnings(signed: &SignedIn, case: &v1::Case, offset: i32) -> Html {
    let (l, today) = (signed.l, time::today(offset).to_string());
    html! {
        @if case.blocked { (note(l, false, l.t("Данные блокированы по обращению человека. Можно только исправить сведения о заявителе или отозвать заявление", "A person's request blocks this case. You can only correct the applicant's details or withdraw the application"))) }
        @if case.consent_withdrawn { (note(l, false, l.t("Согласие на обработку данных отозвано: уведомления по прежним адресам не отправляются", "Consent to processing was withdrawn: no notice goes to the earlier addresses"))) }
        (super::results::unsendable(signed, case))
        @if case.documents.iter().any(|one| one.unnamed) && super::documents::accepts_documents(case.state()) { (note(l, false, l.t("В деле есть файл результата, который не относится к решению. Если его нужно выдать, отметьте его на вкладке «Документы»", "The case has a result file that is not part of the decision. To hand it out, tick it on the Documents tab"))) }
        @if case.annulled && !case.blocked {
            @let fields = html! { input type="hidden" name="case" value=(case.case_id); input type="hidden" name="moving" value="true"; };
            (crate::ui::parts::action_form("/reception/again", l.t("Перенести участников, сканы и оплату в верную услугу", "Move the parties, scans and payment to the right service"), "", "second", fields))
        }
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
    offset: i32,
) -> Html {
    let today = time::today(offset).to_string();
    let deadline = case.deadline.as_ref();
    let provisional = deadline.is_some_and(|deadline| !deadline.provisional.is_empty());
    let name = |id: &str| people.get(id).cloned().unwrap_or_else(|| id.to_owned());
    let refusal = case.outcome() == CaseOutcome::Refusal;
    let is_open = documents::accepts_documents(case.state());
    html! {
        dl {
            @if let Some(deadline) = deadline.filter(|_| is_open) {
                dt { (l.t("Готово до", "Due")) }
                dd #due {
                    strong { (due(l, case.state(), Some(deadline), &today)) }
                    @if provisional { br; small { (l.t("Может сдвинуться: ", "May move: ")) (deadline.provisional) } }
                    @if case.term_unverified { br; small { (l.t("Срок ориентировочный", "The service's term is not verified against its act")) } }
                }
            }
            @if !case.transfer_due.is_empty() && case.returned.is_none() && matches!(case.state(), CaseState::Accepted | CaseState::Interagency) {
                dt { (l.t("Передать до", "Send by")) }
                dd #transfer-due { (time::day(&case.transfer_due)) @if case.transfer_due < today { " " (Tag::Late.of(l.t("просрочено", "overdue"))) } }
            }
            @if let Some(deadline) = case.authority_deadline.as_ref().filter(|_| is_open) {
                dt { (if labels::centre_decides(case.route()) { l.t("Решить до", "Decide by") } else { l.t("У ведомства до", "Decision due") }) } dd { (time::day(&deadline.date)) }
            }
            @if let Some(pause) = &case.suspension {
                dt { (l.t("Приостановлено", "Suspended")) }
                dd { (time::day(&pause.since)) " — " @if pause.until.is_empty() { (l.t("пока не устранят причину", "until its cause is gone")) } @else { (time::day(&pause.until)) } }
            }
            @if !case.keep_until.is_empty() { dt { (l.t("Хранить до", "Keep until")) } dd { (time::day(&case.keep_until)) } }
            @if refusal || !case.reference.is_empty() {
                dt { (l.t("Результат", "Result")) }
                dd { @if refusal { (l.t("Уведомление об отказе", "Notice of refusal")) " " } (case.reference) }
            }
            @if !case.grounds.is_empty() { dt { (l.t("Основания", "Grounds")) } dd #grounds { @for one in &case.grounds { p { (catalogue.text(one.name.as_ref())) } } } }
            @if !case.missing_documents.is_empty() { dt { (l.t("Не хватало", "Missing documents")) } dd { @for code in &case.missing_documents { p { (catalogue.document(code)) } } } }
            @if !case.reason.is_empty() { dt { (l.t("Причина", "Reason")) } dd { (case.reason) } }
            @if !case.received_by.is_empty() { dt { (l.t("Кто получил", "Received by")) } dd { (case.received_by) } }
            dt { (l.t("Ведёт", "Officer")) } dd #officer { @if case.officer.is_empty() { (l.t("никто", "nobody")) } @else { (name(&case.officer)) } }
            @if !case.old_number.is_empty() { dt { (l.t("Прежний номер", "Former number")) } dd #old-number { (case.old_number) } }
            @if !case.note.is_empty() { dt { (l.t("Заметка", "Note")) } dd { (case.note) } }
        }
    }
}

fn take_over(signed: &SignedIn, case: &v1::Case) -> Html {
    let l = signed.l;
    let over = matches!(case.state(), CaseState::Issued | CaseState::Withdrawn | CaseState::Archived);
    html! {
        @if !over && case.officer != signed.me.id {
            (action_form(&format!("/cases/{}/take-over", case.case_id), l.t("Взять дело себе", "Assign the case to me"), "", "small", html! {}))
        }
        @if !over && signed.is(Role::Head) && signed.has_editions() && !signed.visit.is_offline() {
            p.unprinted { a href="#assign" { (l.t("Выбрать исполнителя", "Choose the officer")) } }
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
) -> Html {
    let others: Vec<_> =
        case.interagency_requests.iter().filter(|one| !data_requests.has(one.number)).collect();
    html! {
        @if !others.is_empty() {
            section #requests.panel {
                h2 { (if others.iter().any(|one| one.addressee.is_some()) { l.t("Запросы", "Requests") } else { l.t("Межведомственные запросы", "Interagency requests") }) }
                table {
                    (columns(l, &[
                        Column::Text("№", "№"), Column::Text("Куда", "To"), Column::Text("О чём", "About"),
                        Column::Text("Отправлен", "Sent"), Column::Text("Ответ", "Answer"),
                    ]))
                    tbody { @for one in others {
                        tr {
                            th scope="row" { (one.number) }
                            td { (internal::recipient(l, one, catalogue, people)) }
                            td { (one.subject) }
                            td { (describe_delivery(l, one.sent_by.as_ref(), false, &history::moment(case, one.sent_at.as_ref(), offset))) }
                            td {
                                @if one.answered_at.is_none() { (Tag::Soon.of(l.t("ждём", "awaited"))) " " (internal::due(l, one, offset)) }
                                @else if one.answer == "withdrawn" { (Tag::Plain.of(l.t("отозван", "withdrawn"))) }
                                @else { (one.answer) br; small { (describe_delivery(l, one.answered_by.as_ref(), true, &time::moment(one.answered_at.as_ref(), offset))) } }
                            }
                        }
                    } }
                }
            }
        }
    }
}
