//! Trying a service's application form, its rules and its printout before publishing. Nothing typed here is stored.

use super::{Choices, frame, problems, work::Work};
use crate::{
    prelude::*,
    screens::{prints, rules},
    ui::application,
};
use okno_application::{
    Answers, Problem,
    rules::{answer_facts, subject},
};

pub fn routes() -> Pages {
    Pages::new().route("/services/{code}/try", EDITORS, get_post(show, submit)).route(
        "/services/{code}/printout",
        EDITORS,
        get(printout),
    )
}

/// Renders the form with answers. `outcome` is displayed above it.
fn page(
    editor: &SignedIn,
    work: &Work,
    (answers, facts): (&Answers, &[String]),
    wrong: &[Problem],
    outcome: Html,
) -> Html {
    let l = editor.l;
    // The form asks its own questions, so only those about the parties are added.
    let named = Vec::from_iter(work.sheet().entries("rules").iter().flat_map(|rule| rule.lines("when")));
    let mut questions = Choices::default().with(work.sheet()).questions;
    let fields = work.form().single_fields();
    questions.retain(|one| {
        named.iter().any(|fact| subject(fact) == one.subject)
            && fields.iter().all(|(path, _)| *path != one.subject)
    });
    let problems = problems::of_form(l, work.sheet());
    let content = html! {
        @if !problems.is_empty() { (problems::list(l, work, &problems)) }
        @else if work.form().fields.is_empty() && work.sheet().entries("rules").is_empty() {
            (empty_message(l.t("У этой услуги нет полей заявления.", "This service has no application form.")))
            p { a href=(work.url("/printout")) { (l.t("Печатный вид", "Printout")) } }
        } @else {
            (outcome)
            form #trial.panel method="post" action=(work.url("/try")) data-steps {
                (application::inputs(l, work.form(), answers, wrong))
                (rules::inputs(l, &questions, facts))
                div.buttons {
                    button name="act" value="check" data-next { (l.t("Проверить ответы", "Check the answers")) }
                    button.second name="act" value="example" { (l.t("Заполнить примером", "Fill in made-up answers")) }
                    button.second name="act" value="print" { (l.t("Показать печатный вид", "Show the printout")) }
                }
            }
        }
    };
    frame(editor, work, "/try", l.t("Проба заявления", "Trial of the form"), content)
}

async fn show(editor: SignedIn, Path(code): Path<String>) -> PageResult<Html> {
    let work = Work::load(&editor, &code).await?;
    Ok(page(
        &editor,
        &work,
        (&okno_application::prefill(work.form(), &|_| None, &Answers::new()), &[]),
        &[],
        html! {},
    ))
}

async fn submit(editor: SignedIn, Path(code): Path<String>, posted: Posted) -> PageResult<Html> {
    let l = editor.l;
    let work = Work::load(&editor, &code).await?;
    let pairs = posted.0.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let facts = Vec::from_iter(posted.all(rules::FACT).map(str::to_owned));
    let (answers, rows_changed) = application::read(work.form(), pairs);
    if rows_changed || !work.form().check().is_empty() {
        return Ok(page(&editor, &work, (&answers, &facts), &[], html! {}));
    }
    if posted.get("act") == "example" {
        return Ok(page(&editor, &work, (&okno_application::example(work.form()), &facts), &[], html! {}));
    }
    let checked = okno_application::validate(work.form(), &answers);
    if !checked.problems.is_empty() {
        return Ok(page(&editor, &work, (&answers, &facts), &checked.problems, html! {}));
    }
    let outcome = match posted.get("act") {
        "print" => {
            sheet(&editor, &work, serde_json::Value::Object(checked.answers.clone()).to_string()).await?
        }
        _ => {
            let facts = [answer_facts(work.form(), &checked.answers), facts.clone()].concat();
            html! { (note(l, true, l.t("Ответы верны", "The answers are valid"))) (consequences(&editor, &work, &facts).await?) }
        }
    };
    Ok(page(&editor, &work, (&checked.answers, &facts), &[], outcome))
}

/// Renders what the rules give for these facts, or the problems of the rules.
async fn consequences(editor: &SignedIn, work: &Work, facts: &[String]) -> PageResult<Html> {
    let (l, choices) = (editor.l, Choices::load(editor).await?);
    let service = problems::definition(work, &choices).0.service.unwrap_or_default();
    if service.rules.is_empty() {
        return Ok(html! {});
    }
    let mut wrong = problems::check(editor, work, &choices).await?;
    wrong.retain(|problem| problem.page.starts_with("/edit/rules"));
    let needs = rules::requirements(&service, &[], facts, super::work::today());
    let service = rules::applied(service, &needs);
    let required = service.documents.iter().filter(|kind| kind.need() == v1::DocumentNeed::Required);
    let payer = service.roles.iter().find(|role| Some(&*role.code) == needs.payer_role());
    let requests = Vec::from_iter(needs.requests().map(|kinds| kinds.join(l.t(" или ", " or "))));
    Ok(html! {
        (problems::list(l, work, &wrong))
        dl #consequences.panel {
            dt { (l.t("Сработали правила", "Matching rules")) } dd { (Vec::from_iter(needs.rules.iter().map(|rule| rule.name.as_str())).join("; ")) }
            dt { (l.t("Нужно принести", "To bring")) } dd { (Vec::from_iter(required.map(|kind| labels::text(l, kind.name.as_ref()))).join("; ")) }
            @if let Some(fee) = &service.fee {
                dt { (l.t("Пошлина", "Fee")) }
                dd { (labels::roubles(l, fee.kopecks)) @if let Some(sum) = fee.legal_entity_kopecks { (l.t("; для организаций ", "; for companies ")) (labels::roubles(l, sum)) } }
            }
            @if let Some(role) = payer { dt { (l.t("Платит", "Payer")) } dd { (labels::text(l, role.name.as_ref())) } }
            @if !requests.is_empty() { dt { (l.t("Запросы", "Requests")) } dd { (requests.join("; ")) } }
            @if needs.is_collected_in_person(service.representative) { dt { (l.t("Выдача", "Hand-out")) } dd { (rules::in_person(l)) } }
        }
    })
}

/// Renders the printed application, or the problems that prevent it. Empty answers are made up by the cluster.
async fn sheet(editor: &SignedIn, work: &Work, answers_json: String) -> PageResult<Html> {
    let l = editor.l;
    let (definition, found) = problems::definition(work, &Choices::load(editor).await?);
    let request = v1::PreviewApplicationRequest { read: None, definition: Some(definition), answers_json };
    Ok(match editor.call(request).await {
        Ok(preview) => {
            html! { p { (prints::button(l.t("Напечатать пример", "Print the example"))) } (prints::sheet(l, &preview.sheet, false)) }
        }
        Err(_) if !found.is_empty() => problems::list(l, work, &problems::place_all(l, work.sheet(), &found)),
        Err(error) => return Err(error),
    })
}

async fn printout(editor: SignedIn, Path(code): Path<String>) -> PageResult<Html> {
    let work = Work::load(&editor, &code).await?;
    let content = sheet(&editor, &work, String::new()).await?;
    Ok(frame(
        &editor,
        &work,
        "/printout",
        editor.l.t("Печатный вид заявления", "Printout of the application"),
        content,
    ))
}
