//! The form that records a complaint or corrects one.

use super::{GROUNDS, Outcome, RESPONDENTS, load, options, to_numbered_page};
use crate::{
    prelude::*,
    screens::{cases, reception::people},
};
use okno_client::v1::case_filter::By;
use uuid::Uuid;

/// Declares the fields of a complaint. Once it has ended, only those of the complainant remain.
fn fields(signed: &SignedIn, is_open: bool) -> Inputs<v1::RecordComplaintRequest> {
    inputs! { signed.l, v1::RecordComplaintRequest {
        complainant: Control::Line.label("Кто жалуется", "Who complains").hint("ФИО или название организации", "A person's or an organisation's name").required(),
        contact: Control::Line.label("Куда ответить", "Where to answer").hint("Почтовый адрес, электронная почта, телефон", "Address, e-mail, telephone"),
        ground: Control::One(options(signed.l, &GROUNDS)).label("На что", "About").only_if(is_open),
        respondent: Control::One(options(signed.l, &RESPONDENTS)).label("На кого", "Against").only_if(is_open && signed.has_editions()),
        against: Control::Line.label("Фамилия сотрудника или название органа", "The employee's surname or the body's name")
            .hint("Названный здесь сотрудник эту жалобу не увидит", "An employee who is named here will not see the complaint").only_if(is_open),
        text: Control::Rows(6).label("Суть жалобы", "The complaint").required().only_if(is_open),
        case: Control::Digits.label("Номер дела, если есть", "Number of the case, if any").only_if(is_open),
        registered_on: Control::Day.label("День регистрации", "Day of registration").hint("Если не сегодня", "Unless it is today").only_if(is_open),
    } }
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
    let values = v1::RecordComplaintRequest { complainant, contact, case: case_number, ..Default::default() };
    let form = fields(&signed, true).form(
        "/complaints",
        values,
        html! { button { (l.t("Зарегистрировать", "Register")) } },
    );
    Ok(page::full(&signed, title, html! { h1 { (title) } div.panel.slim #complaint data-start { (form) } }))
}

pub async fn record(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    if form.has("respondent") && form.get("respondent").is_empty() {
        let text = signed
            .l
            .t("Выберите: от этого зависит, кто рассмотрит жалобу", "Choose one: it determines who decides");
        return Err(PageError::new(signed.l, "").with_field("respondent", text));
    }
    let record = v1::RecordComplaintRequest { office: signed.office()?.code.clone(), ..Default::default() };
    let recorded = fields(&signed, true).send(&signed, &form, record).await?;
    Ok(to_numbered_page(recorded.complaint_id, &recorded.number))
}

pub async fn edit(signed: SignedIn, Path(id): Path<Uuid>) -> PageResult<Html> {
    let (l, (one, corrections)) = (signed.l, load(&signed, id).await?);
    let title = format!("{} № {}", l.t("Исправление жалобы", "Correcting complaint"), one.number);
    let v1::Complaint {
        complainant,
        contact,
        ground,
        respondent,
        against,
        text,
        case_number: case,
        registered_on,
        ..
    } = one.clone();
    let values = v1::RecordComplaintRequest {
        complainant,
        contact,
        ground,
        respondent,
        against,
        text,
        case,
        registered_on,
        ..Default::default()
    };
    let content = html! {
        h1 { (title) }
        form.panel.slim #complaint method="post" action=(format!("/complaints/{id}/correct")) data-start data-keep {
            input type="hidden" name="seen" value=(corrections.len());
            input type="hidden" name="number" value=(one.number);
            input type="hidden" name="case_before" value=(one.case_number);
            (request()) (fields(&signed, one.outcome() == Outcome::Unspecified).render(values))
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
    let sent = |name| form.has(name).then(|| form.get(name).replace("\r\n", "\n"));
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
