//! Lists the cases whose deadline has passed or is near, most urgent first.

use super::{StatsQuery, frame, office};
use crate::{
    prelude::*,
    screens::names::{named, service_titles},
    ui::counted,
};
use jiff::{ToSpan, civil::Date};
use okno_client::v1::case_filter;

/// The choices for how many days ahead to list.
const DAYS_AHEAD: [i64; 4] = [0, 3, 7, 14];
/// The maximum number of cases displayed. The page says so if there are more.
const ROWS_MAX: u32 = 200;

pub async fn show(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = office(&signed, &query)?;
    let today = time::today(office.utc_offset_minutes);
    let days = query.days.parse().ok().filter(|days| DAYS_AHEAD.contains(days)).unwrap_or(3);
    let filter = case_filter::DeadlineFilter {
        office: office.code.clone(),
        from: String::new(),
        to: (today + days.days()).to_string(),
    };
    let filter = v1::CaseFilter { by: Some(case_filter::By::Deadline(filter)) };
    let request = v1::ListCasesRequest { filter: Some(filter), page_size: ROWS_MAX, ..Default::default() };
    let (found, services) = tokio::try_join!(signed.call(request), service_titles(&signed.visit))?;
    let content = html! {
        nav.choices aria-label=(l.t("На сколько дней вперёд", "How many days ahead")) {
            @for ahead in DAYS_AHEAD {
                a href=(url_with("/head/deadlines", &[("office", &office.code), ("days", &ahead.to_string())])) aria-current=[(ahead == days).then_some("true")] { (choice(l, ahead)) }
            }
        }
        @if found.cases.is_empty() { (empty_message(l.t("Таких дел нет", "There are no such cases"))) }
        @else {
            table {
                (columns(l, &[
                    Column::Text("Срок", "Due"), Column::Text("Дело", "Case"), Column::Text("Услуга", "Service"),
                    Column::Text("Заявитель", "Applicant"), Column::Text("Состояние", "State"),
                ]))
                tbody { @for case in &found.cases {
                    @let due = case.deadline.clone().unwrap_or_default();
                    @let number = if case.number.is_empty() { l.t("Открыть", "Open").to_owned() } else { labels::number(&case.number) };
                    tr {
                        td { (time::day(&due.date)) " " (days_left(l, today, &due)) }
                        th scope="row" { a href=(format!("/cases/{}", case.case_id)) { (number) } }
                        td { (named(&services, &case.service)) } td { (case.applicant) } td { (labels::case(l, case.state())) }
                    }
                } }
            }
            @if !found.next_page_token.is_empty() { p { (l.t("Показаны первые ", "These are the first ")) (ROWS_MAX) (l.t(", самые срочные", ", the most urgent")) } }
        }
    };
    Ok(frame(&signed, office, l.t("Сроки дел", "Deadlines"), content).await)
}

fn choice(l: Language, days: i64) -> String {
    match (days, l) {
        (0, _) => l.t("Сегодня и просроченные", "Today and overdue").to_owned(),
        (_, Language::English) => format!("{days} days ahead"),
        (_, Language::Russian) => format!("Ещё {}", counted(days.unsigned_abs(), ["день", "дня", "дней"])),
    }
}

/// Renders the days remaining until a deadline, or by how many days it is overdue.
fn days_left(l: Language, today: Date, due: &v1::Deadline) -> Html {
    let Ok(date) = due.date.parse::<Date>() else { return html! {} };
    let days = (date - today).get_days();
    let count = u64::from(days.unsigned_abs());
    let text = match (days, l) {
        (0, _) => l.t("сегодня", "today").to_owned(),
        (1.., Language::English) => format!("in {count} d"),
        (_, Language::English) => format!("{count} d overdue"),
        (1.., _) => format!("через {}", counted(count, ["день", "дня", "дней"])),
        _ => format!("просрочено на {}", counted(count, ["день", "дня", "дней"])),
    };
    html! {
        span.tag.bad[days < 0] { (text) }
        @if !due.provisional.is_empty() { " " small { (l.t("предварительно: ", "provisional: ")) (due.provisional) } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadlines_are_displayed_in_days() {
        let today = jiff::civil::date(2026, 12, 23);
        let of = |date: &str| {
            days_left(Language::Russian, today, &v1::Deadline { date: date.into(), ..Default::default() })
                .into_string()
        };
        assert!(of("2026-12-23").contains("сегодня"));
        assert!(of("2026-12-25").contains("через 2 дня"));
        assert!(of("2026-11-22").contains("просрочено на 31 день"), "days, not months");
        assert_eq!(of(""), "");
    }
}
