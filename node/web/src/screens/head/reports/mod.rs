//! Displays reports (R-P1 to R-P3) as charts and tables. The pages know no report by name. They render
//! whatever the cluster lists, so a region's custom reports appear automatically.
//!
//! - `params`: the parameters of a report page, and drill-down from a row.
//! - `controls`: the controls for period, grouping and filters.
//! - `view`: a report's page.
//! - `chart_choice`: chooses the charts that suit the rows.
//! - `chart`: renders the charts.
//! - `facts`: lists the records behind one value.

mod chart;
mod chart_choice;
mod controls;
mod facts;
mod params;
mod view;

use super::{StatsQuery, early_warnings, layout};
use crate::prelude::*;
use http::header;
use okno_client::v1::{ReportChart, ReportFormat, ReportUnit};

pub fn routes() -> Pages {
    Pages::new()
        .route("/head/reports", REPORT_READERS, get(list))
        .route("/head/reports/{report}", REPORT_READERS, get(view::show))
        .route("/head/reports/{report}/facts", REPORT_READERS, get(facts::show))
        .route(
            "/head/reports/{report}/xlsx",
            REPORT_READERS,
            get(|signed, report, pairs| download(signed, report, pairs, ReportFormat::Xlsx)),
        )
        .route(
            "/head/reports/{report}/csv",
            REPORT_READERS,
            get(|signed, report, pairs| download(signed, report, pairs, ReportFormat::Csv)),
        )
}

/// An extractor for a URL's query parameters, in their original order.
type QueryPairs = Query<Vec<(String, String)>>;

async fn list(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let l = signed.l;
    let (found, warnings) = tokio::join!(
        signed.call(v1::ListReportsRequest::default()),
        early_warnings::top(&signed.visit, &query.office)
    );
    let (shipped, own): (Vec<_>, Vec<_>) = found?.reports.into_iter().partition(|report| report.shipped);
    let cards = |reports: &[v1::ReportInfo]| {
        html! { ul.reports { @for report in reports { li {
            a href=(url_with(&format!("/head/reports/{}", report.code), &[("office", &query.office)])) {
                (icon(report.chart())) strong { (report.title) } " " span { (report.about) }
            }
        } } } }
    };
    let content = html! {
        (cards(&shipped))
        @if !own.is_empty() { h2 { (l.t("Отчёты региона", "The region's own reports")) } (cards(&own)) }
    };
    let title = l.t("Отчёты", "Reports");
    Ok(layout(&signed, &query.office, title, html! { (title) }, warnings, content))
}

fn icon(chart: ReportChart) -> Html {
    let path = match chart {
        ReportChart::Bars => "M4 6h16M4 12h11M4 18h6",
        ReportChart::Lines => "M3 18l6-8 5 5 7-9",
        ReportChart::Heat => "M5 7h1M11.5 7h1M18 7h1M5 12h1M11.5 12h1M18 12h1M5 17h1M11.5 17h1M18 17h1",
        ReportChart::Unspecified => "M4 5h16v14H4zM4 11h16M11 5v14",
    };
    html! { svg aria-hidden="true" viewBox="0 0 24 24" { path d=(path) {} } }
}

async fn download(
    signed: SignedIn,
    Path(report): Path<String>,
    Query(pairs): QueryPairs,
    format: ReportFormat,
) -> PageResult<Response> {
    let page = controls::Page::read(signed, &report, pairs).await?;
    let request = v1::GetReportFileRequest { read: None, query: Some(page.query()?), format: format.into() };
    let file = page.signed.call(request).await?;
    // The API limits file names to Latin letters, digits, hyphens and a dot, so they need no escaping.
    let headers = [
        (header::CONTENT_TYPE, file.media_type),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{}\"", file.name)),
    ];
    Ok((headers, file.content).into_response())
}

/// Formats a report value without its unit, or a dash if it could not be computed.
fn number(l: Language, unit: ReportUnit, value: Option<f64>) -> String {
    let Some(value) = value.filter(|value| value.is_finite()) else { return "—".to_owned() };
    let places = match unit {
        ReportUnit::Count => 0,
        ReportUnit::Percent | ReportUnit::Minutes | ReportUnit::Days => 1,
        ReportUnit::Number | ReportUnit::Unspecified => 2,
    };
    let text = format!("{:.places$}", value.abs());
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let sign = if value < 0.0 && text.contains(|digit| ('1'..='9').contains(&digit)) { "−" } else { "" };
    let comma = if fraction.is_empty() { "" } else { l.t(",", ".") };
    format!("{sign}{}{comma}{fraction}", chart::grouped(whole.parse().unwrap_or(u64::MAX)))
}

/// Returns a column's title with its unit appended, unless the title already ends with a unit.
fn column_title(l: Language, column: &v1::ReportColumn) -> String {
    let unit = match column.unit() {
        ReportUnit::Percent => "%",
        ReportUnit::Minutes => l.t("мин", "min"),
        ReportUnit::Days => l.t("дн.", "days"),
        _ => return column.title.clone(),
    };
    let last = column.title.rsplit_once(", ").map_or("", |(_, last)| last);
    let named = ["%", "мин", "min", "дн", "day"].iter().any(|unit| last.starts_with(unit));
    if named { column.title.clone() } else { format!("{},\u{a0}{unit}", column.title) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_are_formatted_in_their_units() {
        let russian = |unit, value| number(Language::Russian, unit, value);
        assert_eq!(russian(ReportUnit::Count, Some(12_345.0)), "12\u{a0}345");
        assert_eq!(russian(ReportUnit::Count, Some(-3.0)), "−3");
        assert_eq!(russian(ReportUnit::Percent, Some(66.666)), "66,7");
        assert_eq!(russian(ReportUnit::Minutes, Some(-0.01)), "0,0");
        assert_eq!(russian(ReportUnit::Days, None), "—");
        assert_eq!(number(Language::English, ReportUnit::Number, Some(4.5)), "4.50");
    }
}
