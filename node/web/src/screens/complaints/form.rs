//! The form that records a complaint or corrects one.

use super::{GROUNDS, Outcome, RESPONDENTS, choice_of, load, to_numbered_page};
use crate::{
    prelude::*,
    screens::{cases, reception::people},
};
use okno_client::v1::case_filter::By;
use uuid::Uuid;

/// Renders the fields of a complaint. Once it has ended, only those of the complainant remain.
fn fields(signed: &SignedIn, own: &v1::Complaint) -> Html {
    let l = signed.l;
    html! {
        (field(Field {
            name: "complainant",
            label: l.t("Кто жалуется", "Complainant"),
            value: &own.complainant,
            hint: l.t("ФИО или название организации", "A person's or an organisation's name"),
            required: true,
            ..Field::default()
        }))
        (field(Field {
            name: "contact",
            label: l.t("Куда ответить", "Address for the reply"),
            value: &own.contact,
            hint: l.t("Почтовый адрес, электронная почта, телефон", "Address, e-mail, telephone"),
            ..Field::default()
        }))
        @if own.outcome() == Outcome::Unspecified {
            (choice_of(l, "ground", l.t("На что", "About"), own.ground, &GROUNDS))
            @if signed.has_editions() { (choice_of(l, "respondent", l.t("На кого", "Against"), own.respondent, &RESPONDENTS)) }
            (field(Field {
                name: "against",
                label: l.t("Фамилия сотрудника или название органа", "The employee's surname or the body's name"),
                value: &own.against,
                hint: l.t("Названный здесь сотрудник эту жалобу не увидит", "An employee who is named here will not see the complaint"),
                ..Field::default()
            }))
            (text_area(Field { name: "text", label: l.t("Суть жалобы", "The complaint"), value: &own.text, required: true, ..Field::default() }, 6))
            (field(Field { name: "case", label: l.t("Номер дела, если есть", "Number of the case, if any"), value: &own.case_number, digits: true, ..Field::default() }))
            (field(Field {
                name: "registered_on",
                label: l.t("День регистрации", "Day of registration"),
                value: &time::day(&own.registered_on),
                hint: l.t("Если не сегодня", "Unless it is today"),
                ..Field::default()
            }))
        }
    }
}

/// Returns the name and contacts of the first applicant of the case with this number, if the user may read it.
async fn applicant_of(signed: &SignedIn, number: &str) -> Option<(String, String)> {
    if number.is_empty() {
        return None;
    }
    let filter = Some(v1::CaseFilter { by: Some(By::Number(number.to_owned())) });
    let found = signed.call(v1::ListCasesRequest { filter, ..Default::default() }).await.ok()?.cases.pop()?;
    let party = people::write(cases::case(signed, &found.case_id).await.ok()?.applicants.first()?);
    let address = people::address(&party);
    let contacts = [address.as_str(), party.get("email"), party.get("phone")];
    Some((
        people::name(&party),
        contacts.into_iter().filter(|one| !one.is_empty()).collect::<Vec<_>>().join(", "),
    ))
}

pub async fn new(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, case_number) = (signed.l, query.text("case"));
    let (complainant, contact) = applicant_of(&signed, &case_number).await.unwrap_or_default();
    let title = l.t("Новая жалоба", "New complaint");
    let form = html! {
        form method="post" action="/complaints" data-keep {
            (request())
            (fields(&signed, &v1::Complaint { complainant, contact, case_number, ..Default::default() }))
            button { (l.t("Зарегистрировать", "Register")) }
        }
    };
    Ok(page::full(&signed, title, html! { h1 { (title) } div.panel.slim #complaint data-start { (form) } }))
}

pub async fn record(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    if form.has("respondent") && form.get("respondent").is_empty() {
        let text = signed
            .l
            .t("Выберите: от этого зависит, кто рассмотрит жалобу", "Choose one: it determines who decides");
        return Err(PageError::new(signed.l, "").with_field("respondent", text));
    }
    let l = signed.l;
    let respondent = if signed.has_editions() { form.typed_number(l, "respondent")? } else { None };
    let record = v1::RecordComplaintRequest {
        meta: form.meta(),
        office: signed.office()?.code.clone(),
        complainant: form.required(l, "complainant")?,
        contact: form.text("contact"),
        ground: form.typed_number(l, "ground")?.unwrap_or_default(),
        respondent: respondent.unwrap_or_default(),
        against: form.text("against"),
        text: form.required(l, "text")?,
        case: form.text("case"),
        registered_on: form.day(l, "registered_on")?,
    };
    let recorded = signed.call(record).await.map_err(PageError::placed)?;
    Ok(to_numbered_page(recorded.complaint_id, &recorded.number))
}

pub async fn edit(signed: SignedIn, Path(id): Path<Uuid>) -> PageResult<Html> {
    let (l, (one, corrections)) = (signed.l, load(&signed, id).await?);
    let title = format!("{} № {}", l.t("Исправление жалобы", "Correcting complaint"), one.number);
    let content = html! {
        h1 { (title) }
        form.panel.slim #complaint method="post" action=(format!("/complaints/{id}/correct")) data-start data-keep {
            input type="hidden" name="seen" value=(corrections.len());
            input type="hidden" name="number" value=(one.number);
            input type="hidden" name="case_before" value=(one.case_number);
            (request()) (fields(&signed, &one))
            (field(Field { name: "reason", label: l.t("Причина исправления", "Reason for the correction"), hint: l.t("Прежняя запись останется в истории", "The earlier record stays in the history"), required: true, ..Field::default() }))
            div.onward {
                button { (l.t("Сохранить исправление", "Save the correction")) }
                a href=(format!("/complaints/{id}")) { (l.t("Вернуться к жалобе", "Return to the complaint")) }
            }
        }
    };
    Ok(page::full(&signed, &title, content))
}

pub async fn correct(signed: SignedIn, Path(id): Path<Uuid>, form: Posted) -> PageResult<Redirect> {
    let sent = |name| form.has(name).then(|| form.lines(name));
    let correct = v1::CorrectComplaintRequest {
        meta: form.meta(),
        complaint_id: id.to_string(),
        reason: form.text("reason"),
        complainant: sent("complainant"),
        contact: sent("contact"),
        ground: form.number("ground"),
        against: sent("against"),
        text: sent("text"),
        // The linked case may have no number, or may be erased by now.
        case: sent("case").filter(|case| *case != form.text("case_before")),
        registered_on: sent("registered_on"),
        respondent: form.number("respondent"),
        seen_corrections: Some(form.number("seen")),
    };
    // The number of corrections has no field that could show its refusal.
    let placed = |error: PageError| {
        if error.details.contains_key("seen_corrections") { error } else { error.placed() }
    };
    signed.call(correct).await.map_err(placed)?;
    Ok(to_numbered_page(id, form.get("number")))
}
