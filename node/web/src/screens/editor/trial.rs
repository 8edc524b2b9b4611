//! Trying a service's application form and its printout before publishing. Nothing typed here is stored.

use super::{Choices, frame, problems, work::Work};
use crate::{
    error::PageResult,
    routing::{get, get_post},
    screens::{admin::fields::Fields, prints},
    server::App,
    ui::{
        application,
        parts::{empty_message, note},
    },
    visit::Editor,
};
use axum::{Form, Router, extract::Path};
use maud::{Markup, html};
use okno_application::{Answers, Problem};
use okno_client::v1;
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/services/{code}/try", get_post(show, submit))
        .route("/services/{code}/printout", get(printout))
}

/// Renders the form with answers. `outcome` is displayed above it.
fn page(editor: &Editor, work: &Work, answers: &Answers, wrong: &[Problem], outcome: Markup) -> Markup {
    let l = editor.l;
    let problems = problems::of_form(l, work.sheet());
    let content = html! {
        @if !problems.is_empty() { (problems::list(l, work, &problems)) }
        @else if work.form().fields.is_empty() {
            (empty_message(l.t("У этой услуги нет полей заявления.", "This service has no application form.")))
            p { a href=(work.url("/printout")) { (l.t("Печатный вид", "Printout")) } }
        } @else {
            (outcome)
            form #trial.panel method="post" action=(work.url("/try")) data-steps {
                (application::inputs(l, work.form(), answers, wrong))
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

async fn show(editor: Editor, Path(code): Path<String>) -> PageResult<Markup> {
    let work = Work::load(&editor, &code).await?;
    Ok(page(
        &editor,
        &work,
        &okno_application::prefill(work.form(), &|_| None, &Answers::new()),
        &[],
        html! {},
    ))
}

async fn submit(editor: Editor, Path(code): Path<String>, Form(posted): Form<Fields>) -> PageResult<Markup> {
    let l = editor.l;
    let work = Work::load(&editor, &code).await?;
    let pairs = posted.0.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let (answers, rows_changed) = application::read(work.form(), pairs);
    if rows_changed || !work.form().check().is_empty() {
        return Ok(page(&editor, &work, &answers, &[], html! {}));
    }
    if posted.get("act") == "example" {
        return Ok(page(&editor, &work, &okno_application::example(work.form()), &[], html! {}));
    }
    let checked = okno_application::validate(work.form(), &answers);
    if !checked.problems.is_empty() {
        return Ok(page(&editor, &work, &answers, &checked.problems, html! {}));
    }
    let outcome = match posted.get("act") {
        "print" => {
            sheet(&editor, &work, serde_json::Value::Object(checked.answers.clone()).to_string()).await?
        }
        _ => note(l, true, l.t("Ответы верны", "The answers are valid")),
    };
    Ok(page(&editor, &work, &checked.answers, &[], outcome))
}

/// Renders the printed application, or the problems that prevent it. Empty answers are made up by the cluster.
async fn sheet(editor: &Editor, work: &Work, answers_json: String) -> PageResult<Markup> {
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

async fn printout(editor: Editor, Path(code): Path<String>) -> PageResult<Markup> {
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
