//! The summary that ends the demo: today's reports and early warnings, as the head of an office would see
//! them.

use crate::{
    cluster::DevCluster,
    fixtures,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result};
use okno_client::v1::{self as proto, ReportUnit};

/// The width of the longest bar, in characters. `NAME` is the width of the label before it.
const BAR: f64 = 32.0;
const NAME: usize = 28;
/// The reports to fetch, each with the columns that are drawn as bar charts.
const CHARTS: [(&str, &[&str]); 2] = [("cases", &["accepted", "issued"]), ("waits", &["served"])];
/// The columns of the `waits` report that are printed only as totals over all offices.
const TOTALS: [&str; 2] = ["wait_average", "wait_in_norm_share"];

/// Fetches and prints today's summary for all offices, as the regional administrator.
pub async fn print(cluster: &DevCluster, terminal: &Terminal) -> Result<()> {
    let on_behalf = okno_client::OnBehalf { language: terminal.l.tag().into(), ..Default::default() };
    let region = cluster.client("admin", "dev")?.into_client().on_behalf(on_behalf);
    let today =
        okno_domain::time::local_date(jiff::Timestamp::now().as_millisecond(), fixtures::OFFSET_MINUTES);
    let mut reports = Vec::new();
    for (report, drawn) in CHARTS {
        let query = proto::ReportQuery {
            report: report.to_owned(),
            from: today.to_string(),
            to: today.to_string(),
            group: vec!["office".to_owned()],
            filters: Vec::new(),
        };
        let found = region.call(proto::GetReportRequest { read: None, query: Some(query) }).await;
        let mut found = found.with_context(|| format!("reading the report {report}"))?.response;
        reports.push((found.report.take().unwrap_or_default().columns, found, drawn));
    }
    let day = today.strftime("%d.%m.%Y");
    terminal.plain(&tr!(terminal, "\nКартина дня, {day}", "\nThe reports of {today}"));
    let value = |row: &proto::ReportRow, index: usize| row.cells.get(index).and_then(|cell| cell.value);
    let mut totals = Vec::new();
    for (columns, found, drawn) in &reports {
        let total = found.total.clone().unwrap_or_default();
        for (index, column) in columns.iter().enumerate() {
            let all = format_value(terminal, column, value(&total, index));
            if TOTALS.contains(&column.code.as_str()) {
                totals.push(format!("  {}: {all}", column.title));
            } else if drawn.contains(&column.code.as_str()) {
                terminal.plain(&format!("  {}: {all}", column.title));
                let top = found.rows.iter().filter_map(|row| value(row, index)).fold(1.0, f64::max);
                for row in &found.rows {
                    let (name, own) = (row.keys.first().map_or("", |key| &key.label), value(row, index));
                    terminal.plain(&format!(
                        "    {name:<NAME$.NAME$} {:>5} {}",
                        format_value(terminal, column, own),
                        bar(own.unwrap_or(0.0) / top)
                    ));
                }
            }
        }
    }
    totals.iter().for_each(|line| terminal.plain(line));
    let warnings = region.call(proto::ListSignsRequest { fresh: true, ..Default::default() }).await;
    let warnings = warnings.context("reading the signs of trouble")?.response.signs;
    if warnings.is_empty() {
        terminal.plain(terminal.l.t("  Признаков проблем нет", "  There are no early warnings"));
    }
    for warning in warnings {
        terminal.plain(&format!("  ! {} {}\n    {}", warning.title, warning.office_name, warning.grounds));
    }
    let home = &cluster.file.nodes.first().context("no nodes")?.pages;
    let head = fixtures::HEAD;
    terminal.plain(&tr!(
        terminal,
        "Графики и таблицы, пока узлы работают: {home}/head/reports (вход: {head})\n",
        "Charts and tables, while the nodes run: {home}/head/reports (sign in as {head})\n"
    ));
    Ok(())
}

fn format_value(terminal: &Terminal, column: &proto::ReportColumn, value: Option<f64>) -> String {
    value.map_or_else(
        || "—".to_owned(),
        |value| terminal.decimal(value, usize::from(column.unit() != ReportUnit::Count)),
    )
}

/// Draws a bar for `share`, from 0 to 1. Its resolution is an eighth of a character, so that one case among
/// hundreds is still visible.
fn bar(share: f64) -> String {
    let eighths = (share * BAR * 8.0).ceil() as usize;
    "█".repeat(eighths / 8) + ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8]
}
