//! An office's complaints: the open ones, recording a new one, the head's decision, and the counts for a
//! period.

use super::registers::{CASE_ROLES, FormPairs, attach_to_field, next_page_link, text_area};
use crate::{
    error::PageResult,
    forms,
    screens::names,
    server::App,
    ui::{
        Language, labels, page,
        parts::{Field, choice, empty_message, field, note, request},
        time,
    },
    visit::SignedIn,
};
use axum::{
    Form, Router,
    extract::{Path, Query},
    response::Redirect,
    routing::get,
};
use maud::{Markup, html};
use okno_client::v1::{self, ComplaintGround as Ground, ComplaintOutcome as Outcome};
use std::sync::Arc;

const GROUNDS: [(Ground, &str, &str); 11] = [
    (Ground::RegistrationLate, "Нарушен срок регистрации запроса", "The request was registered late"),
    (Ground::ServiceLate, "Нарушен срок предоставления услуги", "The service was late"),
    (
        Ground::ExtraDocuments,
        "Потребовали лишние документы или действия",
        "Needless documents or acts were asked for",
    ),
    (Ground::DocumentsRefused, "Отказали в приёме документов", "Documents were not accepted"),
    (Ground::ServiceRefused, "Отказали в услуге", "The service was refused"),
    (Ground::ExtraPayment, "Потребовали лишнюю плату", "A needless payment was asked for"),
    (
        Ground::CorrectionRefused,
        "Не исправили ошибки или исправили не в срок",
        "Errors were not corrected, or late",
    ),
    (Ground::IssueWrong, "Нарушен срок или порядок выдачи", "The result was handed out late or wrongly"),
    (Ground::Suspended, "Приостановили без основания", "The service was suspended without a ground"),
    (Ground::NewDemands, "Новые требования после первого отказа", "New demands after the first refusal"),
    (Ground::Other, "Другое", "Something else"),
];
const OUTCOMES: [(Outcome, &str, &str); 5] = [
    (Outcome::Upheld, "Удовлетворена", "Upheld"),
    (Outcome::PartlyUpheld, "Удовлетворена частично", "Partly upheld"),
    (Outcome::Rejected, "Отказано", "Rejected"),
    (Outcome::Unanswered, "Оставлена без ответа", "Left unanswered"),
    (Outcome::Forwarded, "Направлена в другой орган", "Forwarded"),
];

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/complaints", get(open).post(record))
        .route("/complaints/new", get(new))
        .route("/complaints/period", get(period))
        .route("/complaints/{id}", get(one).post(end))
}

fn label_of<T: PartialEq>(l: Language, all: &[(T, &'static str, &'static str)], value: &T) -> &'static str {
    all.iter().find(|(one, ..)| one == value).map_or("", |(_, russian, english)| l.t(russian, english))
}

/// Renders a drop-down list of the given values, with nothing preselected.
fn drop_down<T: Copy + Into<i32>>(
    l: Language,
    name: &str,
    label: &str,
    all: &[(T, &'static str, &'static str)],
) -> Markup {
    let all: Vec<_> = all
        .iter()
        .map(|(one, russian, english)| ((*one).into().to_string(), l.t(russian, english)))
        .collect();
    let none = [("", l.t("— выберите —", "— choose —"))];
    choice(name, label, "", none.into_iter().chain(all.iter().map(|(value, text)| (value.as_str(), *text))))
}

fn due(l: Language, complaint: &v1::Complaint) -> Markup {
    html! {
        @match &complaint.deadline {
            Some(deadline) => (time::day(&deadline.date)),
            None => (l.t("не рассчитан: нет производственного календаря", "not known: a production calendar is missing")),
        }
        @if complaint.overdue { " " span.tag.late { (l.t("просрочена", "overdue")) } }
    }
}

fn table(l: Language, complaints: &[v1::Complaint]) -> Markup {
    html! {
        table #complaints {
            thead { tr {
                th { "№" } th { (l.t("Зарегистрирована", "Registered")) } th { (l.t("Кто", "Who")) } th { (l.t("На что", "About")) }
                th { (l.t("Рассмотреть до", "Due")) } th { (l.t("Итог", "Outcome")) }
            } }
            tbody { @for one in complaints { tr {
                th scope="row" { a href=(format!("/complaints/{}", one.complaint_id)) { span.unseen { (l.t("Жалоба ", "Complaint ")) } (one.number) } }
                td { (time::day(&one.registered_on)) }
                td { (one.complainant) }
                td { (label_of(l, &GROUNDS, &one.ground())) }
                td { (due(l, one)) }
                td { @if one.outcome() == Outcome::Unspecified { (l.t("на рассмотрении", "open")) } @else { (label_of(l, &OUTCOMES, &one.outcome())) } }
            } } }
        }
    }
}

async fn open(signed: SignedIn, Query(query): Query<FormPairs>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let (l, office) = (signed.l, signed.office()?.code.clone());
    let list = v1::ListComplaintsRequest {
        office,
        open_only: true,
        page_token: query.get("page"),
        ..Default::default()
    };
    let found = signed.call(list).await?;
    let title = l.t("Жалобы на рассмотрении", "Open complaints");
    let content = html! {
        div.bar { h1 { (title) } a.button href="/complaints/new" { (l.t("Записать жалобу", "Record a complaint")) } }
        @if found.complaints.is_empty() { (empty_message(l.t("Нерассмотренных жалоб нет.", "No complaint is open."))) } @else { (table(l, &found.complaints)) }
        (next_page_link(l, "/complaints", &[], &found.next_page_token))
        p { a href="/complaints/period" { (l.t("Все жалобы и итоги за период", "All complaints and counts of a period")) } }
    };
    Ok(page::full(&signed, title, content))
}

async fn period(signed: SignedIn, Query(query): Query<FormPairs>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let (l, office) = (signed.l, signed.office()?);
    let today = time::today(office.utc_offset_minutes);
    let day = |name, usual: jiff::civil::Date| {
        if query.has(name) { query.get(name) } else { time::day(&usual.to_string()) }
    };
    let (office, from, to) = (office.code.clone(), day("from", today.first_of_year()), day("to", today));
    let count = v1::GetComplaintCountsRequest {
        read: None,
        office: office.clone(),
        from: from.clone(),
        to: to.clone(),
    };
    let (page_token, days) = (query.get("page"), [("from", from.as_str()), ("to", to.as_str())]);
    let list = v1::ListComplaintsRequest {
        office,
        from: from.clone(),
        to: to.clone(),
        page_token,
        ..Default::default()
    };
    let found = tokio::try_join!(signed.call(count), signed.call(list)).map_err(attach_to_field);
    let wrong =
        |name: &str| found.as_ref().err().and_then(|error| error.fields.get(name)).map_or("", String::as_str);
    if let Err(error) = &found
        && error.fields.is_empty()
    {
        return Err(error.clone());
    }
    let line = |name: &str, count: &v1::ComplaintCount| {
        html! { tr {
            th scope="row" { (name) }
            @for number in [count.registered, count.open, count.upheld, count.partly_upheld, count.rejected, count.unanswered, count.forwarded, count.overdue] { td.number { (number) } }
        } }
    };
    let title = l.t("Жалобы за период", "Complaints of a period");
    let content = html! {
        h1 { (title) }
        form.days.unprinted method="get" action="/complaints/period" {
            (field(Field { name: "from", label: l.t("Зарегистрированы с", "Registered from"), value: &from, error: wrong("from"), ..Field::default() }))
            (field(Field { name: "to", label: l.t("по", "to"), value: &to, error: wrong("to"), ..Field::default() }))
            button { (l.t("Показать", "Show")) }
        }
        @if let Ok((counts, listed)) = &found {
            table #counts {
                thead { tr {
                    th { (l.t("На что", "About")) } th.number { (l.t("Всего", "All")) } th.number { (l.t("На рассмотрении", "Open")) }
                    @for (_, russian, english) in OUTCOMES { th.number { (l.t(russian, english)) } }
                    th.number { (l.t("Из всех с нарушением срока", "Of all, overdue")) }
                } }
                tbody { @for count in &counts.grounds { (line(label_of(l, &GROUNDS, &count.ground()), count)) } }
                tfoot { (line(l.t("Итого", "Total"), &counts.all.unwrap_or_default())) }
            }
            @if !listed.complaints.is_empty() { h2 { (l.t("Журнал", "Journal")) } (table(l, &listed.complaints)) }
            (next_page_link(l, "/complaints/period", &days, &listed.next_page_token))
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn new(signed: SignedIn, Query(query): Query<FormPairs>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let line = |name, label, hint| field(Field { name, label, hint, ..Field::default() });
    let title = l.t("Новая жалоба", "New complaint");
    let content = html! {
        h1 { (title) }
        form.panel.slim #complaint method="post" action="/complaints" {
            (request())
            (field(Field { name: "complainant", label: l.t("Кто жалуется", "Who complains"), hint: l.t("ФИО или название организации", "A person's or an organisation's name"), required: true, focus: true, ..Field::default() }))
            (line("contact", l.t("Куда ответить", "Where to answer"), l.t("Почтовый адрес, электронная почта, телефон", "Address, e-mail, telephone")))
            (drop_down(l, "ground", l.t("На что", "About"), &GROUNDS))
            (line("against", l.t("На кого", "Against"), l.t("Орган, МФЦ или фамилия сотрудника: он эту жалобу не увидит", "A body, a centre, or the surname of an officer, who will not see it")))
            (text_area("text", l.t("Суть жалобы", "The complaint"), "", 6))
            div.row {
                (field(Field { name: "case", label: l.t("Номер дела, если есть", "Number of the case, if any"), value: &query.get("case"), digits: true, ..Field::default() }))
                (line("registered_on", l.t("День регистрации", "Day of registration"), l.t("Если не сегодня", "Unless it is today")))
            }
            button { (l.t("Зарегистрировать", "Register")) }
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn record(signed: SignedIn, Form(form): Form<FormPairs>) -> PageResult<Redirect> {
    signed.require_role(CASE_ROLES)?;
    let record = v1::RecordComplaintRequest {
        meta: forms::meta(&form.get("request"), 0),
        office: signed.office()?.code.clone(),
        complainant: form.get("complainant"),
        contact: form.get("contact"),
        ground: form.number("ground"),
        against: form.get("against"),
        text: form.get("text"),
        case: form.get("case"),
        registered_on: form.get("registered_on"),
    };
    Ok(Redirect::to(&format!(
        "/complaints/{}",
        signed.call(record).await.map_err(attach_to_field)?.complaint_id
    )))
}

async fn one(signed: SignedIn, Path(complaint_id): Path<String>) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let l = signed.l;
    let one = signed
        .call(v1::GetComplaintRequest { read: None, complaint_id })
        .await?
        .complaint
        .unwrap_or_default();
    let people = names::people(&signed.visit, &one.office).await?;
    let by = |actor: &Option<v1::Actor>| {
        actor.as_ref().map_or("", |actor| names::named(&people, &actor.id)).to_owned()
    };
    let fact = |name: &str, text: &str| html! { @if !text.is_empty() { dt { (name) } dd { (text) } } };
    let offset = signed.office()?.utc_offset_minutes;
    let provisional = one.deadline.as_ref().map_or("", |deadline| &deadline.provisional);
    let allowed = |(outcome, ..): &(Outcome, &str, &str)| !one.against_head || *outcome == Outcome::Forwarded;
    let outcomes: Vec<_> = OUTCOMES.into_iter().filter(allowed).collect();
    let title = format!("{} № {}", l.t("Жалоба", "Complaint"), one.number);
    let content = html! {
        h1 { (title) }
        p.subject { (label_of(l, &GROUNDS, &one.ground())) }
        div.columns {
            section.panel #complaint {
                dl {
                    (fact(l.t("Кто жалуется", "Who complains"), &one.complainant))
                    (fact(l.t("Куда ответить", "Where to answer"), &one.contact))
                    (fact(l.t("На кого", "Against"), &one.against))
                    @if one.case_id.is_empty() { (fact(l.t("Дело", "Case"), &labels::number(&one.case_number))) } @else {
                        dt { (l.t("Дело", "Case")) }
                        dd { a href=(format!("/cases/{}", one.case_id)) { @if one.case_number.is_empty() { (l.t("без номера", "without a number")) } @else { (labels::number(&one.case_number)) } } }
                    }
                    dt { (l.t("Зарегистрирована", "Registered")) } dd { (time::day(&one.registered_on)) ", " (by(&one.registered_by)) }
                    dt { (l.t("Рассмотреть до", "Due")) }
                    dd #due { strong { (due(l, &one)) } @if !provisional.is_empty() { br; small { (l.t("Может сдвинуться: ", "May move: ")) (provisional) } } }
                }
                h2 { (l.t("Суть жалобы", "The complaint")) }
                p.written { (one.text) }
            }
            section.panel #decision {
                @if one.outcome() != Outcome::Unspecified {
                    h2 { (label_of(l, &OUTCOMES, &one.outcome())) }
                    dl {
                        (fact(l.t("Куда", "To"), &one.forwarded_to))
                        (fact(l.t("Когда", "When"), &time::day(&one.ended_on)))
                        (fact(l.t("Записано", "Recorded"), &format!("{}, {}", time::date(one.end_recorded_at.as_ref(), offset), by(&one.ended_by))))
                        (fact(l.t("Исх. №", "Number"), &one.reference))
                    }
                    p.written { (one.answer) }
                } @else if signed.is("head") || (one.against_head && signed.is("officer")) {
                    h2 { (l.t("Решение", "Decision")) }
                    @if one.against_head {
                        p { (l.t("Жалобу на руководителя рассматривает учредитель МФЦ. Направьте её туда и запишите это.", "The centre's founder decides a complaint against its head. Forward it there, and record that.")) }
                    }
                    form method="post" action=(format!("/complaints/{}", one.complaint_id)) {
                        (request())
                        (drop_down(l, "outcome", l.t("Итог", "Outcome"), &outcomes))
                        div data-when="outcome" data-equals=(format!("[\"{}\"]", i32::from(Outcome::Forwarded))) {
                            (field(Field { name: "forwarded_to", label: l.t("Куда направлена", "Forwarded to"), ..Field::default() }))
                        }
                        (text_area("answer", l.t("Ответ заявителю", "Answer to the complainant"), "", 6))
                        (field(Field { name: "reference", label: l.t("Исходящий номер", "Outgoing number"), ..Field::default() }))
                        (field(Field { name: "ended_on", label: l.t("День решения, если не сегодня", "Day of the decision, unless today"), ..Field::default() }))
                        p { small { (l.t("Записанное решение не меняется.", "A decision that is recorded stays.")) } }
                        button { (l.t("Записать решение", "Record the decision")) }
                    }
                } @else {
                    (note(l, true, l.t("Жалоба зарегистрирована. Решение записывает руководитель офиса.", "The complaint is registered. The head of the office records the decision.")))
                }
            }
        }
    };
    Ok(page::full(&signed, &title, content))
}

async fn end(
    signed: SignedIn,
    Path(id): Path<uuid::Uuid>,
    Form(form): Form<FormPairs>,
) -> PageResult<Redirect> {
    signed.require_role(&["head", "officer"])?;
    let outcome: i32 = form.number("outcome");
    let end = v1::EndComplaintRequest {
        meta: forms::meta(&form.get("request"), 0),
        complaint_id: id.to_string(),
        outcome,
        answer: form.get("answer"),
        reference: form.get("reference"),
        ended_on: form.get("ended_on"),
        // For other outcomes the field is hidden, so ignore whatever was typed into it.
        forwarded_to: if outcome == i32::from(Outcome::Forwarded) {
            form.get("forwarded_to")
        } else {
            String::new()
        },
    };
    signed.call(end).await.map_err(attach_to_field)?;
    Ok(Redirect::to(&format!("/complaints/{id}")))
}
