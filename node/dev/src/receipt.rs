//! Prints the receipt of the demo case. It is rendered from its template, stored with the case, displayed,
//! and saved as an HTML file.

use crate::{client::DemoClient, terminal::Terminal};
use anyhow::{Context, Result, ensure};
use okno_client::v1 as proto;
use std::{
    path::Path,
    time::{Duration, Instant},
};

pub const FILE: &str = "receipt.html";
/// How long to retry until the receipt is stored. If the leader was just killed, receipts are rendered but
/// not stored until there is a new one.
const STORE_TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(100);

pub async fn print(terminal: &Terminal, officer: &DemoClient, case: &str, folder: &Path) -> Result<()> {
    let deadline = Instant::now() + STORE_TIMEOUT;
    let request = proto::PrintCaseFormRequest {
        case_id: case.to_owned(),
        form: "receipt".to_owned(),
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
            Err(error) => return Err(error).context("printing the receipt"),
        };
        ensure!(Instant::now() < deadline, "the receipt of case {case} is not kept: {why}");
        tokio::time::sleep(POLL).await;
    };
    let again =
        officer.read(proto::GetSheetRequest { file, read: None }).await.context("reading the receipt")?;
    ensure!(again.sheet == sheet, "the receipt of case {case} is not kept as it was printed");
    let path = folder.join(FILE);
    std::fs::write(&path, &sheet).with_context(|| format!("writing {}", path.display()))?;
    terminal.step(&format!("Расписка напечатана и сохранена в деле: {}", path.display()));
    for line in okno_templates::text_of(&sheet).lines() {
        terminal.plain(&format!("          │ {line}"));
    }
    Ok(())
}
