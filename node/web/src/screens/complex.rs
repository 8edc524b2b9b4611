//! Complex requests: the choice at a reception, the common receipt, and the panel on a case's page.

use super::{
    cases,
    names::{self, Names},
};
use crate::prelude::*;
use okno_application::limits::COMPLEX_MAX;
use okno_client::v1::{CaseState, PredecessorStatus};

/// The number from which [`forms::meta`] derives the request id for joining, among the calls of an acceptance.
const JOIN_CALL: u32 = 970;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/stop-waiting", CLERKS, post(stop_waiting))
}

fn is_available(signed: &SignedIn) -> bool {
    signed.has_editions() && !signed.visit.is_offline()
}

/// Returns the complex request of a case. An offline office knows of none.
pub async fn of(signed: &SignedIn, case: &str) -> PageResult<Option<v1::ComplexRequest>> {
    if !is_available(signed) {
        return Ok(None);
    }
    match signed.call(v1::GetComplexRequestRequest { read: None, case_id: case.to_owned() }).await {
        Err(error) if error.is(reason::LINE_NEEDED) => Ok(None),
        found => Ok(found?.request),
    }
}

/// Refuses a batch that would join the chosen request only in part.
pub async fn expect_room(signed: &SignedIn, batch: usize, fields: &Fields) -> PageResult<()> {
    if batch < 2 || !fields.has("complex") {
        return Ok(());
    }
    let members = of(signed, fields.get("complex"))
        .await?
        .map_or(1, |found| found.cases.iter().filter(|one| one.state() != CaseState::Draft).count());
    if members + batch <= COMPLEX_MAX {
        return Ok(());
    }
    let advice = signed.l.t(
        "Вернитесь и снимите отметку «Включить в запрос». В комплексном запросе дел не больше",
        "Go back and untick “Include in the request”. The cases of a complex request number at most",
    );
    Err(PageError::new(signed.l, format!("{advice} {COMPLEX_MAX}")))
}

/// Returns the HTML of the receipt for all cases of this case's request.
pub async fn receipt(signed: &SignedIn, case: &str) -> PageResult<String> {
    Ok(signed.call(v1::RenderComplexReceiptRequest { read: None, case_id: case.to_owned() }).await?.sheet)
}

/// Renders the button that begins the reception of a further service, on the day when `case` was accepted.
pub fn add_button(signed: &SignedIn, case: &v1::Case) -> Html {
    let offset = cases::offset(signed, &case.office);
    let accepted = case.steps.first().and_then(|step| time::local(step.time.as_ref(), offset));
    let fields = html! {
        input type="hidden" name="case" value=(case.case_id);
        input type="hidden" name="complex" value="true";
    };
    let label = signed.l.t("Добавить услугу в комплексный запрос", "Add a service to a complex request");
    html! {
        @if is_available(signed) && accepted.is_some_and(|at| at.date() == time::today(offset)) {
            (action_form("/reception/again", label, "", "second", fields))
        }
    }
}

/// Renders the fields with which a reception joins the request of the case `with`, unless that id is empty.
pub async fn offer(signed: &SignedIn, with: &str, may_wait: bool) -> PageResult<Html> {
    let l = signed.l;
    if with.is_empty() {
        return Ok(html! {});
    }
    if !is_available(signed) {
        return Ok(note(l, false, l.t(
            "Без связи комплексный запрос не оформить. Услуга будет принята отдельно, со своей распиской.",
            "A complex request needs the link. The service will be accepted separately, with its own receipt.",
        )));
    }
    let members = match of(signed, with).await? {
        Some(found) => found.cases,
        None => {
            let v1::Case { case_id, number, service, state, .. } = cases::case(signed, with).await?;
            vec![v1::ComplexRequestCase { case_id, number, service, state, ..Default::default() }]
        }
    };
    let services = names::service_titles(&signed.visit).await?;
    Ok(html! {
        fieldset #complex {
            legend { (l.t("Комплексный запрос", "Complex request")) }
            label.option {
                input type="checkbox" name="complex" value=(with) checked;
                span { (l.t("Включить в запрос: одна расписка и общий срок", "Include in the request: one receipt and an overall term")) }
            }
            @for one in members.iter().filter(|one| may_wait && one.state() != CaseState::Withdrawn) {
                label.option {
                    input type="checkbox" name={ "after." (one.case_id) } value="1";
                    span { (l.t("Сначала дождаться результата: ", "First wait for the result of: ")) (names::named(&services, &one.service)) ", " (labels::number(&one.number)) }
                }
            }
        }
    })
}

/// Joins a draft case to the request that the fields of [`offer`] name, if they name one.
pub async fn chosen(signed: &SignedIn, form: &str, case: &str, fields: &Fields) -> PageResult<()> {
    if fields.get("complex").is_empty() {
        return Ok(());
    }
    let join = v1::JoinComplexRequestRequest {
        meta: forms::meta(form, JOIN_CALL),
        case_id: case.to_owned(),
        with_case_id: fields.get("complex").to_owned(),
        after_case_ids: fields.within("after.").iter().map(|(id, _)| id.to_owned()).collect(),
    };
    signed.call(join).await.map(drop)
}

/// Renders the note that explains why a case cannot go on.
pub fn waiting_note(l: Language, case: &v1::Case) -> Html {
    html! {
        @if case.waiting {
            p.note #waiting role="status" {
                (l.t("Делу нужен результат другой услуги, без него оно дальше не пойдёт. ", "The case cannot go on without the result of another service. "))
                a href="#complex" { (l.t("Открыть комплексный запрос", "Open the complex request")) }
            }
        }
    }
}

fn order(l: Language, case: &v1::ComplexRequestCase) -> Html {
    html! {
        @if case.predecessors.is_empty() { (l.t("сразу", "at once")) }
        @for one in &case.predecessors {
            div {
                (l.t("после дела ", "after case "))
                span.date { @if one.number.is_empty() { (l.t("(уничтожено)", "(erased)")) } @else { (labels::number(&one.number)) } } " "
                @match one.status() {
                    PredecessorStatus::Result => (Tag::Plain.of(l.t("результат получен", "result received"))),
                    PredecessorStatus::Refused => (Tag::Late.of(l.t("отказано", "refused"))),
                    PredecessorStatus::Withdrawn => (Tag::Late.of(l.t("отозвано", "withdrawn"))),
                    PredecessorStatus::Pending | PredecessorStatus::Unspecified => (Tag::Plain.of(l.t("результата пока нет", "no result yet"))),
                }
            }
        }
        @if case.waived { small { (l.t("решено не ждать", "no longer waits")) } }
    }
}

/// Returns what the officer has to do about a predecessor that failed or lost its result.
fn advice(l: Language, case: &v1::ComplexRequestCase) -> Option<&'static str> {
    let has = |status| case.predecessors.iter().any(|one| one.status() == status);
    let failed = has(PredecessorStatus::Refused) || has(PredecessorStatus::Withdrawn);
    if case.waiting {
        return failed.then(|| l.t(
            "Нужного результата не будет. Свяжитесь с заявителем, затем отзовите это дело или продолжите без результата.",
            "The needed result will not come. Contact the applicant, then withdraw this case or proceed without it.",
        ));
    }
    let relied = !case.waived && matches!(case.state(), CaseState::AtAuthority | CaseState::Suspended);
    (relied && (failed || has(PredecessorStatus::Pending))).then(|| {
        l.t(
            "Результат, с которым это дело передали, отменён. Сообщите об этом ведомству.",
            "The result with which this case was passed on has been revoked. Tell the authority.",
        )
    })
}

fn table(l: Language, own: &str, cases: &[v1::ComplexRequestCase], services: &Names) -> Html {
    html! {
        table {
            (columns(l, &[
                Column::Text("Дело", "Case"), Column::Text("Услуга", "Service"), Column::Text("Очерёдность", "Order"),
                Column::Text("Состояние", "State"), Column::Text("Срок", "Due"),
            ]))
            tbody { @for one in cases { tr {
                th.date scope="row" {
                    @if one.case_id == own { (labels::number(&one.number)) }
                    @else { a href=(format!("/cases/{}", one.case_id)) { span.unseen { (l.t("Дело ", "Case ")) } (labels::number(&one.number)) } }
                }
                td { (names::named(services, &one.service)) }
                td { (order(l, one)) }
                td { @if one.waiting { (l.t("ждёт", "waiting")) } @else { (labels::case(l, one.state())) } }
                td.date { (time::day(&one.ready_by)) }
            } } }
        }
    }
}

/// Renders the reminder to add the results that a case has waited for, until the case is passed on.
fn reminder(l: Language, case: &v1::ComplexRequestCase) -> Html {
    let arrived = case.predecessors.iter().filter(|one| one.status() == PredecessorStatus::Result);
    let numbers: Vec<_> = arrived.map(|one| labels::number(&one.number)).collect();
    html! {
        @if case.state() == CaseState::Accepted && !case.waiting && !case.waived && !numbers.is_empty() {
            p.note.unprinted #awaited-result {
                (l.t("Перед передачей добавьте в документы результат дела ", "Before passing the case on, add to its documents the result of case "))
                (numbers.join(", "))
            }
        }
    }
}

/// Renders the request that a case belongs to, and the reminder for its next step. Both are empty without a request.
pub async fn panel(signed: &SignedIn, case: &v1::Case) -> (Html, Html) {
    let (found, unloaded) =
        optional(of(signed, &case.case_id).await, signed.l.t("комплексный запрос", "the complex request"));
    let Some(found) = found else { return (html! {}, unloaded) };
    let (l, id) = (signed.l, &case.case_id);
    let services = names::service_titles(&signed.visit).await.unwrap_or_default();
    let acts = signed.is_among(CLERKS) && !case.blocked;
    let own = found.cases.iter().find(|one| one.case_id == *id);
    let section = html! {
        section #complex.panel {
            h2 { (l.t("Комплексный запрос № ", "Complex request ")) (labels::number(&found.number)) }
            @if let Some(text) = own.and_then(|own| advice(l, own)) { (note(l, false, text)) }
            (table(l, id, &found.cases, &services))
            p {
                @if !found.ready_by.is_empty() { (l.t("Общий срок: до ", "Overall term: by ")) strong { (time::day(&found.ready_by)) } ". " }
                @if acts && own.is_some() { a href=(format!("/cases/{id}/receipt")) { (l.t("Открыть общую расписку", "Open the common receipt")) } }
            }
            @if acts && case.waiting {
                details {
                    summary { (l.t("Продолжить без результата", "Proceed without the result")) }
                    form.slim method="post" action=(format!("/cases/{id}/stop-waiting")) {
                        (request())
                        (field(Field {
                            name: "reason",
                            id: "waiver-reason",
                            label: l.t("Почему результат не нужен", "Why the result is not needed"),
                            hint: l.t("Срок дела пойдёт с сегодняшнего дня. Отменить это нельзя.", "The term will be counted from today. This cannot be undone."),
                            required: true,
                            ..Field::default()
                        }))
                        button { (l.t("Снять ожидание", "Stop waiting")) }
                    }
                }
            }
        }
    };
    (section, html! { @if let Some(own) = own { (reminder(l, own)) } })
}

async fn stop_waiting(signed: SignedIn, Path(id): Path<uuid::Uuid>, form: Posted) -> PageResult<Redirect> {
    let meta = form.meta();
    let stop = v1::StopWaitingRequest { meta, case_id: id.to_string(), reason: form.text("reason") };
    signed.call(stop).await.map_err(PageError::placed)?;
    Ok(page::saved(&format!("/cases/{id}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_is_reminded_of_the_awaited_result_until_it_is_passed_on() {
        let shown = |state: CaseState, status: PredecessorStatus| {
            let predecessors = vec![v1::Predecessor { number: "10000000018".into(), status: status.into() }];
            let case = v1::ComplexRequestCase { state: state.into(), predecessors, ..Default::default() };
            reminder(Language::Russian, &case).into_string()
        };
        assert!(
            shown(CaseState::Accepted, PredecessorStatus::Result).contains("результат дела 100 0000 0018")
        );
        assert_eq!(shown(CaseState::Accepted, PredecessorStatus::Refused), "");
        assert_eq!(shown(CaseState::AtAuthority, PredecessorStatus::Result), "");
    }
}
