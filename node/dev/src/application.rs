//! Fills in the application of the demo case, and displays the answers as the cluster stored them.

use crate::{
    client::DemoClient,
    fixtures,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result, anyhow};
use okno_application::Form;
use okno_client::v1 as proto;

/// Returns answers to the service's form in JSON: the visitor's own where they fit, and made-up ones elsewhere.
pub async fn example(officer: &DemoClient, service: &str) -> Result<String> {
    let own = &fixtures::visitor_answers();
    let request = proto::GetServiceRequest { code: service.into(), with_form: true, ..Default::default() };
    let found = officer.read(request).await.context("reading the application form")?;
    let form = parse_form(&found.form_json)?;
    let mut answers = okno_application::example(&form);
    let fitting = okno_application::prefill(&form, &|_| None, own);
    answers.extend(fitting.into_iter().filter(|(name, _)| own.contains_key(name)));
    Ok(serde_json::Value::Object(answers).to_string())
}

pub async fn show(terminal: &Terminal, officer: &DemoClient, case: &str) -> Result<()> {
    let request = proto::GetAnswersRequest { read: None, case_id: case.into() };
    let stored = officer.read(request).await.context("reading the answers")?;
    let answers = okno_application::parse_answers(&stored.answers_json)
        .map_err(|problem| anyhow!("the answers of case {case} cannot be read: {}", problem.en))?;
    let edition = stored.edition;
    terminal.detail(&tr!(
        terminal,
        "Заявление заполнено по форме редакции {edition}:",
        "The application is filled in, on the form of edition {edition}:"
    ));
    for line in okno_application::lines(&parse_form(&stored.form_json)?, &answers, false) {
        let value = line.value.map(|value| format!(": {value}")).unwrap_or_default();
        terminal.quote(&format!("{}{}{value}", "  ".repeat(line.depth), line.label));
    }
    Ok(())
}

fn parse_form(json: &str) -> Result<Form> {
    Form::parse(json).map_err(|problems| anyhow!("the application form cannot be read: {problems:?}"))
}
