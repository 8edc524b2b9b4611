//! Statistics pages for office heads (R-Q11, R-P1 to R-P4): the current state, a period, deadlines,
//! consultations, reports and early warnings.

mod chart;
mod consultations;
mod deadlines;
mod early_warnings;
mod network;
mod now;
mod office_server;
mod period;
mod ratings;
mod reports;
mod statistics;

use crate::prelude::*;

pub fn routes() -> Pages {
    Pages::new()
        .route("/director", &[Role::Director], get(network::show))
        .route("/head", HEADS, get(now::show))
        .route("/head/now", HEADS, get(now::fragment))
        .route("/head/period", HEADS, get(statistics::show))
        .route("/head/period.csv", HEADS, get(statistics::download))
        .route(ratings::PATH, HEADS, get(ratings::show))
        .route(office_server::PATH, HEADS, get(office_server::show))
        .route("/head/deadlines", HEADS, get(deadlines::show))
        .route("/head/consultations", HEADS, get(consultations::show))
        .route("/head/signs", REPORT_READERS, get(early_warnings::show))
        .route("/head/signs/top", REPORT_READERS, get(early_warnings::fragment))
        .merge(reports::routes())
}

/// The query parameters shared by the statistics pages.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(default)]
struct StatsQuery {
    /// The office's code. If empty, it is the office where the head is working now.
    office: String,
    /// The name of a [`period::Period`].
    period: String,
    from: String,
    to: String,
    /// The number of days ahead for which deadlines are listed.
    days: String,
    day: String,
}

/// Returns the selected office, or the current one if the user does not work in the selected one.
fn office<'a>(signed: &'a SignedIn, query: &StatsQuery) -> PageResult<&'a v1::Office> {
    match signed.me.works_in.iter().find(|office| office.code == query.office) {
        Some(office) => Ok(office),
        None => signed.office(),
    }
}

/// Wraps content in a statistics page for one office, with a selector for the head's other offices.
async fn frame(signed: &SignedIn, office: &v1::Office, title: &str, content: Html) -> Html {
    let l = signed.l;
    let path = signed.visit.path.split('?').next().unwrap_or_default();
    let offices = signed.me.works_in.iter().map(|own| (own.code.as_str(), own.name.as_str()));
    let content = html! {
        @if signed.me.works_in.len() > 1 {
            form.inline method="get" action=(path) {
                (choice("office", l.t("Офис", "Office"), &office.code, offices))
                button.second { (l.t("Показать", "Show")) }
            }
        }
        (content)
    };
    let warnings = early_warnings::top(&signed.visit, &office.code).await;
    layout(signed, &office.code, title, html! { (title) " · " (office.name) }, warnings, content)
}

/// Wraps content with the heading, the tabs of the statistics pages and the early warnings. Users who are not
/// heads get only the region-wide tabs.
fn layout(
    signed: &SignedIn,
    office: &str,
    title: &str,
    heading: Html,
    warnings: Html,
    content: Html,
) -> Html {
    let l = signed.l;
    let own = [
        ("/head", l.t("Сейчас", "Now")),
        ("/head/period", l.t("За период", "By period")),
        ("/head/deadlines", l.t("Сроки дел", "Deadlines")),
        ("/head/consultations", l.t("Консультации", "Consultations")),
        (ratings::PATH, l.t("Оценки", "Ratings")),
    ];
    let common = [
        ("/head/reports", l.t("Отчёты", "Reports")),
        ("/head/signs", l.t("Признаки проблем", "Early warnings")),
    ];
    let pages = own.into_iter().filter(|_| signed.is(Role::Head)).chain(common);
    let path = signed.visit.path.split('?').next().unwrap_or_default();
    let here = |page: &str| page == path || (page == "/head/reports" && path.starts_with(page));
    let content = html! {
        h1.figures { (heading) }
        nav.tabs.unprinted aria-label=(l.t("Показатели", "Figures")) {
            @for (page, words) in pages {
                a href=(url_with(page, &[("office", office)])) aria-current=[here(page).then_some("page")] { (words) }
            }
        }
        // A report comes before warnings about other things.
        @if path.starts_with("/head/reports/") { (content) (warnings) } @else { (warnings) (content) }
    };
    page::figures(signed, title, content)
}
