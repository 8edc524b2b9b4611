//! `oknoctl report`: shows, exports and drills down into reports, and manages the region's report
//! definitions, plans, schedules and partner grants.

use crate::cli::{
    Failure, Session,
    output::{self, table, timestamp},
    spreadsheet::{self, file_error},
};
use clap::{Args, Subcommand, ValueEnum};
use okno_client::{CallOptions, v1};
use std::{
    io::Write,
    path::{Path, PathBuf},
};

/// The maximum size of an input file. It fits the largest file that the cluster accepts, in any encoding.
const FILE_MAX: u64 = 256 * 1024;

#[derive(Debug, Subcommand)]
pub enum ReportCommand {
    /// List the available reports
    List,
    /// Show a report as a table
    Show(Query),
    /// Save a report as a spreadsheet file
    Save {
        #[command(flatten)]
        query: Query,
        /// New file to write; by default it is named after the report and period
        #[arg(long)]
        file: Option<PathBuf>,
        /// File format; defaults to the file name's extension, or xlsx
        #[arg(long, value_enum)]
        format: Option<FileFormat>,
    },
    /// List the cases, tickets or complaints that one column of a report counts
    Open {
        #[command(flatten)]
        query: Query,
        /// Code of the column, as in the header of `report show`
        column: String,
        /// Maximum number of items to list
        #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=100_000))]
        limit: u32,
    },
    /// Recompute a period from each node's journal and compare it with the node's stored facts; exit code 1
    /// if they differ
    Verify(PeriodArgs),
    /// Export the journal events on which reports are based, one JSON object per line, without personal data
    Export,
    /// Validate a report definition, plan, schedule or partner grant, and store it in the cluster
    Put {
        #[arg(value_enum)]
        kind: SettingKind,
        /// A TOML file; for a plan, an XLSX, XLS, ODS or CSV file
        file: PathBuf,
        /// Sheet that holds the plan, if the workbook has several
        #[arg(long)]
        sheet: Option<String>,
        /// Validate the file without storing it
        #[arg(long)]
        dry_run: bool,
    },
    /// Delete a stored report definition, plan, schedule or partner grant
    Remove {
        #[arg(value_enum)]
        kind: SettingKind,
        code: String,
    },
    /// List the stored files of a kind, with the delivery status of scheduled e-mails; with a code, print
    /// that file as it was loaded
    Files {
        #[arg(value_enum)]
        kind: SettingKind,
        code: Option<String>,
    },
}

#[derive(Debug, Args)]
pub struct PeriodArgs {
    /// First day; defaults to the start of the month of the last day
    #[arg(long)]
    from: Option<String>,
    /// Last day; defaults to today
    #[arg(long)]
    to: Option<String>,
}

#[derive(Debug, Args)]
pub struct Query {
    /// Code of the report
    report: String,
    #[command(flatten)]
    days: PeriodArgs,
    /// Dimensions to group by instead of the report's default, e.g. office,month; or none for the total only
    #[arg(long, value_delimiter = ',')]
    by: Vec<String>,
    /// Filter by a dimension, e.g. office=c1,c2; may be repeated
    #[arg(long, value_name = "DIMENSION=KEYS", value_parser = filter)]
    only: Vec<v1::ReportFilter>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum FileFormat {
    Xlsx,
    /// CSV for Russian Excel
    Csv,
    /// CSV for programs: commas, decimal points and codes
    PlainCsv,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum SettingKind {
    Report,
    Plan,
    Schedule,
    Partner,
}

impl From<SettingKind> for i32 {
    fn from(setting_kind: SettingKind) -> Self {
        Self::from(match setting_kind {
            SettingKind::Report => v1::ReportSettingKind::Report,
            SettingKind::Plan => v1::ReportSettingKind::Plan,
            SettingKind::Schedule => v1::ReportSettingKind::Schedule,
            SettingKind::Partner => v1::ReportSettingKind::Partner,
        })
    }
}

fn filter(text: &str) -> Result<v1::ReportFilter, String> {
    let (dimension, keys) = text.split_once('=').ok_or("expected something like office=c1,c2")?;
    Ok(v1::ReportFilter {
        dimension: dimension.to_owned(),
        keys: keys.split(',').map(|key| key.trim().to_owned()).collect(),
    })
}

impl Query {
    fn into_proto(self) -> Option<v1::ReportQuery> {
        let (from, to) = (self.days.from.unwrap_or_default(), self.days.to.unwrap_or_default());
        Some(v1::ReportQuery { report: self.report, from, to, group: self.by, filters: self.only })
    }
}

/// Returns a plan as CSV. A CSV file is sent as it is, so that `report files` prints it as it was loaded.
fn plan_text(file: &Path, sheet: Option<&str>) -> Result<String, Failure> {
    let is_month = |cell: &String| okno_application::typed::month(cell, Some(2_000)).is_some();
    let sheet =
        spreadsheet::read(file, sheet, |sheet| sheet.rows.iter().flat_map(|row| &row.cells).any(is_month))?;
    let original = okno_settings::read_text(file, FILE_MAX).ok().filter(|_| sheet.name.is_empty());
    Ok(original.unwrap_or_else(|| sheet.to_csv()))
}

pub async fn run(session: &Session, command: ReportCommand) -> Result<(), Failure> {
    let (read, format) = (session.read(), session.format);
    match command {
        ReportCommand::List => {
            output::print(format, &session.call(v1::ListReportsRequest { read }).await?, |all| {
                let row = |one: &v1::ReportInfo| {
                    let by: Vec<_> = one.dimensions.iter().map(|one| one.code.as_str()).collect();
                    [one.code.clone(), one.title.clone(), one.group.join(","), by.join(",")]
                };
                table(["REPORT", "TITLE", "BY", "MAY BE BY"], all.reports.iter().map(row))
            })
        }
        ReportCommand::Show(query) => {
            output::print(
                format,
                &session.call(v1::GetReportRequest { read, query: query.into_proto() }).await?,
                report_table,
            );
        }
        ReportCommand::Save { query, file, format } => save(session, query, file, format).await?,
        ReportCommand::Open { query, column, limit } => {
            let request = v1::ListReportFactsRequest {
                read,
                query: query.into_proto(),
                column,
                page_size: 500,
                ..Default::default()
            };
            output::print(format, &session.list_at_most(request, limit).await?, drill_down);
        }
        ReportCommand::Verify(days) => verify(session, days).await?,
        ReportCommand::Export => {
            let mut page_token = String::new();
            loop {
                let page =
                    session.call(v1::ListJournalLinesRequest { read: read.clone(), page_token }).await?;
                page.lines.iter().for_each(|line| output::line(line));
                page_token = page.next_page_token;
                if page_token.is_empty() {
                    break;
                }
            }
        }
        ReportCommand::Put { kind, file, sheet, dry_run } => {
            let text = match kind {
                SettingKind::Plan => plan_text(&file, sheet.as_deref())?,
                _ => okno_settings::read_text(&file, FILE_MAX).map_err(|error| file_error(&file, error))?,
            };
            if text.trim().is_empty() {
                return Err(file_error(&file, "it is empty"));
            }
            let request = v1::PutReportSettingRequest {
                meta: session.meta(),
                kind: kind.into(),
                code: String::new(),
                text,
                dry_run,
            };
            let message = if dry_run { "is good; nothing was loaded" } else { "is loaded" };
            output::print(format, &session.call(request).await?, |put| format!("{} {message}", put.code));
        }
        ReportCommand::Remove { kind, code } => {
            let request = v1::PutReportSettingRequest {
                meta: session.meta(),
                kind: kind.into(),
                code,
                ..Default::default()
            };
            output::print(format, &session.call(request).await?, |put| format!("{} is removed", put.code));
        }
        ReportCommand::Files { kind, code } => {
            let all = session.call(v1::ListReportSettingsRequest { read, kind: kind.into() }).await?;
            let Some(code) = code else {
                output::print(format, &all, |all| {
                    table(["CODE", "CHANGED", "SENT UNTIL", "LETTERS"], all.settings.iter().map(setting_row))
                });
                return Ok(());
            };
            let one = all.settings.iter().find(|one| one.code == code).ok_or_else(|| {
                let known: Vec<_> = all.settings.iter().map(|one| one.code.as_str()).collect();
                Failure::Broken(format!("there is no {code}; there are: {}", known.join(", ")))
            })?;
            output::print(format, one, |one| one.text.trim_end().to_owned());
        }
    }
    Ok(())
}

fn setting_row(one: &v1::ReportSetting) -> [String; 4] {
    let changed =
        if one.changed_at.is_some() { timestamp(one.changed_at.as_ref()) } else { "shipped".to_owned() };
    [one.code.clone(), changed, one.sent_until.clone(), one.fate.clone()]
}

fn number(value: Option<f64>, column: &v1::ReportColumn) -> String {
    let digits = match column.unit() {
        v1::ReportUnit::Count => 0,
        v1::ReportUnit::Number => 2,
        _ => 1,
    };
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.digits$}"))
}

fn report_table(report: &v1::GetReportResponse) -> String {
    let info = report.report.clone().unwrap_or_default();
    let mut rows = comfy_table::Table::new();
    let codes = report.group.iter().map(|one| &one.code).chain(info.columns.iter().map(|one| &one.code));
    rows.load_style(comfy_table::presets::NOTHING).set_header(codes);
    for row in report.rows.iter().chain(&report.total) {
        let keys = (0..report.group.len()).map(|index| match row.keys.get(index) {
            Some(key) if key.key.is_empty() => "-",
            Some(key) => key.key.as_str(),
            None if index == 0 => "total",
            None => "",
        });
        let cells = row.cells.iter().zip(&info.columns).map(|(cell, column)| number(cell.value, column));
        rows.add_row(keys.map(str::to_owned).chain(cells));
    }
    let notes = report.corrections.iter().map(|one| {
        format!(
            "\n{} was corrected after it was over: {} facts, the last at {}",
            one.day,
            one.facts,
            timestamp(one.last_at.as_ref())
        )
    });
    format!(
        "{}, {} to {}\n{}{}",
        info.title,
        report.from,
        report.to,
        rows.trim_fmt(),
        notes.collect::<String>()
    )
}

fn drill_down(drill_down: &v1::ListReportFactsResponse) -> String {
    let column = drill_down.column.clone().unwrap_or_default();
    let key = |key: &Option<v1::ReportKey>| key.as_ref().map(|key| key.key.clone()).unwrap_or_default();
    let rows = drill_down.facts.iter().map(|fact| {
        let names = [&fact.case_number, &fact.case_id, &fact.ticket, &fact.complaint_id];
        [
            format!("{}{}", fact.day, if fact.late { " (told later)" } else { "" }),
            names.into_iter().find(|name| !name.is_empty()).cloned().unwrap_or_default(),
            key(&fact.office),
            key(&fact.service),
            key(&fact.officer),
            number(fact.value, &column),
        ]
    });
    let rows = table(["DAY", "WHAT", "OFFICE", "SERVICE", "OFFICER", "VALUE"], rows);
    format!("{rows}\n{} of {}", drill_down.facts.len(), drill_down.total)
}

async fn save(
    session: &Session,
    query: Query,
    file: Option<PathBuf>,
    format: Option<FileFormat>,
) -> Result<(), Failure> {
    let ends_in_csv =
        file.as_ref().and_then(|file| file.extension()).is_some_and(|end| end.eq_ignore_ascii_case("csv"));
    let format = match format.or(ends_in_csv.then_some(FileFormat::Csv)) {
        None | Some(FileFormat::Xlsx) => v1::ReportFormat::Xlsx,
        Some(FileFormat::Csv) => v1::ReportFormat::Csv,
        Some(FileFormat::PlainCsv) => v1::ReportFormat::PlainCsv,
    };
    let request =
        v1::GetReportFileRequest { read: session.read(), query: query.into_proto(), format: format.into() };
    let mut made = session.call(request).await?;
    let file = file.unwrap_or_else(|| made.name.replace('/', "_").into());
    let written = std::fs::File::create_new(&file)
        .and_then(|mut new| new.write_all(&std::mem::take(&mut made.content)));
    written.map_err(|error| Failure::Usage(format!("{}: {error}", file.display())))?;
    output::print(session.format, &made, |_| format!("saved as {}", file.display()));
    Ok(())
}

/// Verifies the stored facts on every endpoint, or only on `--node`, because each node derives its own.
async fn verify(session: &Session, days: PeriodArgs) -> Result<(), Failure> {
    let (from, to) = (days.from.unwrap_or_default(), days.to.unwrap_or_default());
    let endpoints = session.endpoint().map_or(0..session.client.endpoints().count(), |one| one..one + 1);
    let (mut broken, mut first_error) = (false, None);
    for endpoint in endpoints {
        let request = v1::CheckFiguresRequest {
            read: session.read(),
            from: from.clone(),
            to: to.clone(),
            page_token: String::new(),
        };
        match verify_at(session, endpoint, request).await {
            Ok(all) => {
                broken |= !all.differences.is_empty();
                output::print_line(session.format, &all, |all| Some(verify_summary(all)));
            }
            Err(failure) => first_error = first_error.or(Some(failure)),
        }
    }
    if broken {
        return Err(Failure::Broken(
            "figures differ from the journal; the node computes them anew by itself".to_owned(),
        ));
    }
    first_error.map_or(Ok(()), Err)
}

async fn verify_at(
    session: &Session,
    endpoint: usize,
    mut request: v1::CheckFiguresRequest,
) -> Result<v1::CheckFiguresResponse, Failure> {
    let (mut entries, mut facts) = (0, 0);
    loop {
        let options = CallOptions { endpoint: Some(endpoint), ..CallOptions::default() };
        let page = session.client.call_with(request.clone(), options).await?.response;
        (entries, facts) = (entries + page.entries, facts + page.facts);
        if page.next_page_token.is_empty() || !page.differences.is_empty() {
            return Ok(v1::CheckFiguresResponse { entries, facts, ..page });
        }
        request.page_token = page.next_page_token;
    }
}

fn verify_summary(all: &v1::CheckFiguresResponse) -> String {
    let days = all.differences.iter().map(|one| {
        format!(
            "\n  {}: {} facts are only kept, {} only in the journal",
            one.day, one.only_kept, one.only_in_journal
        )
    });
    let result = if all.differences.is_empty() { "equal" } else { "different" };
    let node = all.meta.as_ref().map_or(0, |meta| meta.served_by);
    format!(
        "node {node}: {} facts from {} entries of the journal: {result}{}",
        all.facts,
        all.entries,
        days.collect::<String>()
    )
}
