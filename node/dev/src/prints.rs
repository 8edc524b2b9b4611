//! Prints the application and the receipt of the demo case. Each is rendered from its template, stored with
//! the case, and saved as an HTML file.

use crate::{
    client::DemoClient,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result, ensure};
use okno_client::v1 as proto;
use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// How long to retry until a sheet is stored. If the leader was just killed, sheets are rendered but
/// not stored until there is a new one.
const STORE_TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(100);

pub async fn application(terminal: &Terminal, officer: &DemoClient, case: &str, folder: &Path) -> Result<()> {
    let (_, path) = print(officer, case, "application", folder).await?;
    let path = path.display();
    terminal.detail(&tr!(
        terminal,
        "Заявление напечатано и сохранено в деле: {path}",
        "The application is printed, and kept in the case: {path}"
    ));
    Ok(())
}

pub async fn receipt(terminal: &Terminal, officer: &DemoClient, case: &str, folder: &Path) -> Result<()> {
    let (sheet, path) = print(officer, case, "receipt", folder).await?;
    let path = path.display();
    terminal.detail(&tr!(
        terminal,
        "Расписка напечатана и сохранена в деле: {path}",
        "The receipt is printed, and kept in the case: {path}"
    ));
    okno_templates::text_of(&sheet).lines().for_each(|line| terminal.quote(line));
    Ok(())
}

/// Prints a form and saves it in `folder`. Returns the sheet and its path.
async fn print(officer: &DemoClient, case: &str, form: &str, folder: &Path) -> Result<(String, PathBuf)> {
    let deadline = Instant::now() + STORE_TIMEOUT;
    let request = proto::PrintCaseFormRequest {
        case_id: case.to_owned(),
        form: form.to_owned(),
        once: true,
        ..Default::default()
    };
    let (sheet, file) = loop {
        let why = match officer.read(request.clone()).await {
            Ok(proto::PrintCaseFormResponse { sheet, print: Some(print), .. }) => {
                break (sheet, print.file.unwrap_or_default().id);
            }
            Ok(made) => made.not_kept,
            Err(error) if error.problem().reason == "FORM_NOT_DUE" => error.to_string(),
            Err(error) => return Err(error).with_context(|| format!("printing the {form}")),
        };
        ensure!(Instant::now() < deadline, "the {form} of case {case} is not kept: {why}");
        tokio::time::sleep(POLL).await;
    };
    let again = officer
        .read(proto::GetSheetRequest { file, read: None })
        .await
        .with_context(|| format!("reading the {form}"))?;
    ensure!(again.sheet == sheet, "the {form} of case {case} is not kept as it was printed");
    let path = folder.join(format!("{form}.html"));
    std::fs::write(&path, &sheet).with_context(|| format!("writing {}", path.display()))?;
    Ok((sheet, path))
}
