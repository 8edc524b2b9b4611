//! `oknoctl import` and `oknoctl export`: move offices, staff, open cases and bookings through spreadsheets.

use super::mapping::{self, MappingArgs};
use crate::cli::{
    Failure, Format, Session,
    documents::forms::write_new,
    output,
    progress::{Bar, ROWS},
    spreadsheet::{file_error, read_large},
};
use clap::Args;
use okno_import::{
    Remote,
    migration::{self, Export, Fate, FileFormat, Known, Plan, Report, Table},
};
use serde_json::json;
use std::path::{Path, PathBuf};

/// The number of messages of each kind, and of rows for each, that the text shows.
const FINDINGS_SHOWN: usize = 100;
const PLACES_SHOWN: usize = 10;

#[derive(Debug, Args)]
pub struct ImportTableArgs {
    /// offices, staff, cases or bookings; import them in this order, after the services
    #[arg(value_parser = table)]
    table: Table,
    /// A table: XLSX, XLS, ODS or CSV
    #[arg(required_unless_present = "template")]
    file: Option<PathBuf>,
    /// Write an empty table to FILE (.xlsx with hints, or .csv), or print it; works offline
    #[arg(long, conflicts_with_all = ["dry_run", "report"])]
    pub template: bool,
    /// Only check the rows and show the report; write nothing
    #[arg(long)]
    dry_run: bool,
    /// Write every row's outcome and new number to a new file (.xlsx or .csv)
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    #[command(flatten)]
    mapping: MappingArgs,
}

#[derive(Debug, Args)]
pub struct ExportTableArgs {
    /// offices, staff, cases or bookings
    #[arg(value_parser = table)]
    table: Table,
    /// A new file, .xlsx or .csv [default: print CSV]
    file: Option<PathBuf>,
    /// Only this office, by code or name
    #[arg(long)]
    office: Option<String>,
}

fn table(name: &str) -> Result<Table, String> {
    Table::parse(name).ok_or_else(|| "expected offices, staff, cases or bookings".to_owned())
}

/// Returns the format of a file that is to be written. It is called before any long work.
fn format_of(path: Option<&Path>) -> Result<FileFormat, Failure> {
    let Some(path) = path else { return Ok(FileFormat::Csv) };
    match path.extension().map(|ending| ending.to_string_lossy().to_lowercase()).as_deref() {
        _ if path.exists() => Err(file_error(path, "the file exists: choose another name")),
        Some("xlsx") => Ok(FileFormat::Xlsx),
        Some("csv") => Ok(FileFormat::Csv),
        _ => Err(file_error(path, "expected a name that ends in .xlsx or .csv")),
    }
}

fn write(export: &Export, path: Option<&Path>, format: Format) -> Result<(), Failure> {
    let bytes = export.to_bytes(format_of(path)?).map_err(|message| Failure::Usage(message.en))?;
    let Some(path) = path else {
        output::line(String::from_utf8_lossy(&bytes).trim_end_matches('\n'));
        return Ok(());
    };
    write_new(path, &bytes)?;
    output::line(&match format {
        Format::Json => {
            json!({"rows": export.count(), "blocked": export.blocked, "more_parties": export.more_parties, "left_out": export.left_out})
                .to_string()
        }
        Format::Table => format!("{}: a header and {} rows", path.display(), export.count()),
    });
    Ok(())
}

pub fn template(args: &ImportTableArgs, format: Format) -> Result<(), Failure> {
    write(&Export::template(args.table), args.file.as_deref(), format)
}

pub async fn export(session: &Session, args: ExportTableArgs) -> Result<(), Failure> {
    format_of(args.file.as_deref())?;
    let remote = Remote { client: &session.client, endpoint: session.endpoint() };
    let (known, office) = (Known::fetch(&remote).await?, args.office.as_deref());
    if office.is_some() && known.offices(office).is_empty() {
        return Err(Failure::Usage(format!("--office: expected one of {}", known.offices(None).join(", "))));
    }
    let export = migration::export(&remote, &known, args.table, office).await?;
    let left_out = [
        (export.blocked, "cases that are left out because their personal data is blocked"),
        (export.drafts, "cases that are left out because they are not accepted yet"),
        (export.finished, "cases that are left out because they are finished"),
        (
            export.more_parties,
            "cases whose representative or further applicants keep little more than their names",
        ),
    ];
    for (count, what) in left_out.into_iter().filter(|(count, _)| *count > 0) {
        eprintln!("oknoctl: warning: {what}: {count}");
    }
    for (what, count) in &export.left_out {
        eprintln!("oknoctl: warning: cases whose {what} are left out: {count}");
    }
    if args.table == migration::Table::Cases {
        eprintln!(
            "oknoctl: note: the table has no unfinished receptions, histories, receipt codes or passports' issuers"
        );
    }
    write(&export, args.file.as_deref(), session.format)
}

pub async fn import(session: &Session, args: ImportTableArgs) -> Result<(), Failure> {
    // The report quotes the cluster's refusals, so all of it is in their language.
    let english =
        session.client.settings().language.as_deref().is_some_and(|language| language.starts_with("en"));
    let (path, report_format) = (args.file.unwrap_or_default(), format_of(args.report.as_deref())?);
    let sheets = read_large(&path)?;
    let remote = Remote { client: &session.client, endpoint: session.endpoint() };
    let (known, table) = (Known::fetch(&remote).await?, args.table);
    // A large file takes a while, during which the connections must be served.
    let (options, yes) = (args.mapping, session.yes);
    let plan = tokio::task::spawn_blocking(move || {
        options.plan(
            yes,
            english,
            |mapping| Plan::new(table, &sheets, &known, mapping, options.mode()),
            Plan::reading,
        )
    });
    let plan = plan.await.map_err(|error| file_error(&path, error))??;
    let bar = Bar::new(session.format);
    let report =
        migration::run(&remote, plan, args.dry_run, |done, all| bar.show(ROWS, done as u64, all as u64))
            .await;
    bar.end();
    output::line(&match session.format {
        Format::Json => format!("{:#}", to_json(&report, english)),
        Format::Table if args.dry_run => {
            mapping::preview(&report.reading, english) + &to_text(&report, english)
        }
        Format::Table => to_text(&report, english),
    });
    if let Some(path) = &args.report {
        write_new(
            path,
            &report.to_bytes(report_format, english).map_err(|cause| file_error(path, cause.en))?,
        )?;
    }
    match (report.count(Fate::Rejected), report.stopped) {
        (_, Some(error)) => Err(error.into()),
        (0, None) => Ok(()),
        (_, None) if report.mode == okno_import::Mode::Undo => {
            Err(Failure::Broken("oknoctl: some rows were not taken back".to_owned()))
        }
        (_, None) => Err(Failure::Broken(
            "oknoctl: some rows were rejected; correct them and import the file again".to_owned(),
        )),
    }
}

fn to_text(report: &Report, english: bool) -> String {
    let pick = |ru: &str, en: &str| if english { en } else { ru }.to_owned();
    let mut lines: Vec<_> = report.notes.iter().map(|note| output::printable(note.of(english))).collect();
    for (rejected, title) in [(false, pick("ЗАМЕЧАНИЯ", "REMARKS")), (true, pick("ОШИБКИ", "ERRORS"))]
    {
        let findings = report.findings(rejected, english, PLACES_SHOWN);
        lines.extend((!findings.is_empty()).then(|| format!("\n{title}")));
        let shown = findings.iter().take(FINDINGS_SHOWN);
        lines.extend(shown.map(|(places, message)| output::printable(&format!("  {places}: {message}"))));
        if findings.len() > FINDINGS_SHOWN {
            lines.push(format!("  … +{} (--report FILE)", findings.len() - FINDINGS_SHOWN));
        }
    }
    for table in report.totals(english) {
        lines.push(format!(
            "\n{}",
            output::table(table[0].each_ref().map(String::as_str), table[1..].iter().cloned())
        ));
    }
    lines.push(format!("\n{}", report.summary(english)));
    lines.extend(report.advice().map(|advice| advice.of(english).to_owned()));
    lines.join("\n").trim_start().to_owned()
}

fn to_json(report: &Report, english: bool) -> serde_json::Value {
    let findings = report.lines.iter().filter(|line| !line.messages.is_empty()).map(|line| {
        let messages: Vec<_> = line.messages.iter().map(|message| message.of(english)).collect();
        json!({"sheet": line.sheet, "row": line.row, "key": line.key, "outcome": line.fate.title().en, "messages": messages})
    });
    let mut value = json!({
        "dry_run": report.dry_run,
        "rows": report.lines.len(),
        "notes": report.notes.iter().map(|note| note.of(english)).collect::<Vec<_>>(),
        "findings": findings.collect::<Vec<_>>(),
    });
    mapping::add_json(&mut value, &report.reading);
    for fate in Fate::ALL {
        value[fate.title().en] = report.count(fate).into();
    }
    value
}
