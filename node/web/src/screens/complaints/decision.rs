//! Deciding or forwarding a complaint, revoking that, and recording that the answer was sent.

use super::{
    OUTCOMES, Outcome, choice_of, fact, label_of, may_correct, to_page,
    view::{Place, print_link},
};
use crate::prelude::*;
use okno_client::v1::ComplaintRecipient as Recipient;
use uuid::Uuid;

const UPHELD: &[Outcome] = &[Outcome::Upheld, Outcome::PartlyUpheld];
const FORWARDED: &[Outcome] = &[Outcome::Forwarded];

/// Renders a recorded decision.
pub fn recorded(l: Language, one: &v1::Complaint, place: &Place) -> Html {
    let day = time::date(one.end_recorded_at.as_ref(), place.office.utc_offset_minutes);
    html! {
        h2 { (label_of(l, &OUTCOMES, &one.outcome())) }
        dl {
            (fact(l.t("Куда", "To"), &one.forwarded_to))
            (fact(l.t("Когда", "When"), &time::day(&one.ended_on)))
            (fact(l.t("Записано", "Recorded"), &place.by(&day, one.ended_by.as_ref())))
            (fact(l.t("Исх. №", "Number"), &one.reference))
            (fact(l.t("Устранить до", "Remedy by"), &time::day(&one.remedy_by)))
            (fact(l.t("Ответ отправлен", "Answer sent"), &place.by(&time::day(&one.sent_on), one.sent_by.as_ref())))
            (fact(l.t("Как отправлен", "Sent by"), &one.sent_means))
        }
        p.written { (one.answer) }
    }
}

/// Renders a field that is shown only for these outcomes.
fn field_for(outcomes: &[Outcome], name: &str, label: &str, value: &str) -> Html {
    let values: Vec<_> = outcomes.iter().map(|outcome| i32::from(*outcome).to_string()).collect();
    html! { div data-when="outcome" data-equals=(serde_json::json!(values).to_string()) { (field(Field { name, label, value, ..Field::default() })) } }
}

/// Renders the form of the decision. `draft` holds a revoked one, so that its text need not be typed again.
fn deciding(signed: &SignedIn, one: &v1::Complaint, draft: &v1::Complaint, place: &Place) -> Html {
    let l = signed.l;
    let forwarding = match one.recipient() {
        Recipient::Unspecified => None,
        Recipient::Founder => Some((
            l.t("Жалобу на МФЦ или его руководителя рассматривает учредитель. Направьте её туда и запишите это.", "The founder decides a complaint against the centre or its head. Forward it there, and record that."),
            place.office.details.as_ref().map_or("", |details| &details.founder),
        )),
        Recipient::Authority => Some((
            l.t("Жалобу на ведомство рассматривает оно само. Направьте её туда и запишите это.", "An authority decides a complaint against it. Forward it there, and record that."),
            one.against.as_str(),
        )),
    };
    let to_label = l.t("Куда направлена", "Forwarded to");
    html! {
        h2 { @if forwarding.is_some() { (l.t("Направление жалобы", "Forwarding")) } @else { (l.t("Решение", "Decision")) } }
        form method="post" action=(format!("/complaints/{}", one.complaint_id)) data-keep {
            (request())
            @if let Some((advice, to)) = forwarding {
                p { (advice) }
                input type="hidden" name="outcome" value=(i32::from(Outcome::Forwarded));
                (field(Field { name: "forwarded_to", label: to_label, value: to, required: true, ..Field::default() }))
                (text_area(Field { name: "answer", label: l.t("Пояснение заявителю", "Explanation for the complainant"), value: "Рассмотрение этой жалобы не входит в полномочия МФЦ (часть 1 статьи 11.2 Федерального закона № 210-ФЗ).", required: true, ..Field::default() }, 3))
            } @else {
                (choice_of(l, "outcome", l.t("Итог", "Outcome"), draft.outcome, &OUTCOMES))
                (field_for(FORWARDED, "forwarded_to", to_label, &draft.forwarded_to))
                @if signed.has_editions() { (field_for(UPHELD, "remedy_by", l.t("До какого дня нарушение устранят", "Day by which the violation is remedied"), &time::day(&draft.remedy_by))) }
                (text_area(Field { name: "answer", label: l.t("Ответ заявителю: основания решения и что ему делать дальше", "Answer to the complainant: the reasons, and what to do next"), value: &draft.answer, required: true, ..Field::default() }, 6))
            }
            (field(Field { name: "reference", label: l.t("Исходящий номер", "Outgoing number"), value: &draft.reference, ..Field::default() }))
            (field(Field { name: "ended_on", label: l.t("День, если не сегодня", "Day, unless today"), value: &time::day(&draft.ended_on), ..Field::default() }))
            button { @if forwarding.is_some() { (l.t("Записать направление", "Record the forwarding")) } @else { (l.t("Записать решение", "Record the decision")) } }
        }
    }
}

/// Renders what can be done between the decision and the sending of its answer.
fn unsent(signed: &SignedIn, one: &v1::Complaint) -> Html {
    let (l, id) = (signed.l, &one.complaint_id);
    html! {
        @if one.answer_deadline.is_some() {
            form method="post" action=(format!("/complaints/{id}/sent")) data-keep {
                (request())
                (field(Field {
                    name: "means",
                    label: l.t("Как отправлен ответ", "How the answer was sent"),
                    hint: l.t("Например: заказным письмом. После этой отметки решение не отменить.", "For example: by registered letter. The decision is final after that."),
                    required: true,
                    ..Field::default()
                }))
                (field(Field { name: "sent_on", label: l.t("День отправки, если не сегодня", "Day of sending, unless today"), ..Field::default() }))
                button { (l.t("Отметить отправку", "Record the sending")) }
            }
        }
        @if may_correct(signed, one.ended_by.as_ref()) {
            details {
                summary { (l.t("Отменить ошибочное решение", "Revoke a wrong decision")) }
                form method="post" action=(format!("/complaints/{id}/revoke")) data-keep {
                    (request())
                    (field(Field { name: "reason", label: l.t("Причина", "Reason"), required: true, ..Field::default() }))
                    button.danger { (l.t("Вернуть на рассмотрение", "Reopen the complaint")) }
                }
            }
        }
    }
}

pub fn section(
    signed: &SignedIn,
    one: &v1::Complaint,
    corrections: &[v1::ComplaintCorrection],
    place: &Place,
) -> Html {
    let l = signed.l;
    let revoked =
        corrections.iter().filter_map(|one| one.before.as_ref()).rfind(|before| before.ended_by.is_some());
    html! {
        section.panel #decision {
            @if one.outcome() != Outcome::Unspecified {
                (recorded(l, one, place))
                p { (print_link(&one.complaint_id, "answer", l.t("Напечатать ответ", "Print the answer"))) }
                @if one.sent_on.is_empty() { (unsent(signed, one)) }
                @else if one.answer_deadline.as_ref().is_some_and(|deadline| deadline.passed) { (note(l, false, l.t("Ответ отправлен позже срока.", "The answer was sent late."))) }
            } @else if !signed.is(Role::Officer) || one.recipient() != Recipient::Unspecified {
                (deciding(signed, one, revoked.unwrap_or(one), place))
            } @else {
                (note(l, true, l.t("Жалоба зарегистрирована. Решение записывает руководитель офиса.", "The complaint is registered. The head of the office records the decision.")))
            }
        }
    }
}

pub async fn end(signed: SignedIn, Path(id): Path<Uuid>, form: Posted) -> PageResult<Redirect> {
    let outcome = Outcome::try_from(form.number::<i32>("outcome")).unwrap_or_default();
    // For other outcomes the field is hidden, so ignore whatever was typed into it.
    let only_for = |outcomes: &[Outcome], name| {
        if outcomes.contains(&outcome) { form.text(name) } else { String::new() }
    };
    let end = v1::EndComplaintRequest {
        meta: form.meta(),
        complaint_id: id.to_string(),
        outcome: outcome.into(),
        answer: form.text("answer"),
        reference: form.text("reference"),
        ended_on: form.text("ended_on"),
        forwarded_to: only_for(FORWARDED, "forwarded_to"),
        remedy_by: only_for(UPHELD, "remedy_by"),
    };
    signed.call(end).await.map_err(PageError::placed)?;
    Ok(to_page(id))
}

pub async fn revoke(signed: SignedIn, Path(id): Path<Uuid>, form: Posted) -> PageResult<Redirect> {
    let request = v1::RevokeComplaintDecisionRequest {
        meta: form.meta(),
        complaint_id: id.to_string(),
        reason: form.required(signed.l, "reason")?,
    };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(to_page(id))
}

pub async fn sent(signed: SignedIn, Path(id): Path<Uuid>, form: Posted) -> PageResult<Redirect> {
    let request = v1::RecordComplaintAnswerSentRequest {
        meta: form.meta(),
        complaint_id: id.to_string(),
        means: form.required(signed.l, "means")?,
        sent_on: form.day(signed.l, "sent_on")?,
    };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(to_page(id))
}
