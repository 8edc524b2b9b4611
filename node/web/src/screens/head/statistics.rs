//! Queue statistics for a period, as charts, tables and a CSV download.

use super::{
    StatsQuery,
    chart::{self, Bar},
    frame, office,
    period::{self, Period},
};
use crate::{
    prelude::*,
    screens::names::{Names, named, people, service_titles},
};
use http::{StatusCode, header};
use jiff::civil::Date;
use okno_client::v1::QueueTally;
use okno_tables::write::Csv;
use std::collections::BTreeMap;

/// A statistics column: its title and unit in both languages, and the function that formats its value.
struct Column {
    ru: &'static str,
    en: &'static str,
    value: fn(Language, &QueueTally) -> String,
}

const COLUMNS: [Column; 11] = [
    Column { ru: "Посетителей", en: "Visitors", value: |_, tally| tally.visits.to_string() },
    Column { ru: "Обслужено", en: "Served", value: |_, tally| tally.served.to_string() },
    Column {
        ru: "Не пришли к окну", en: "Did not come", value: |_, tally| tally.did_not_come.to_string()
    },
    Column { ru: "Ушли сами", en: "Left", value: |_, tally| tally.left.to_string() },
    Column {
        ru: "Не успели принять", en: "Not reached", value: |_, tally| tally.unserved.to_string()
    },
    Column {
        ru: "Ждали в пределах нормы, %",
        en: "Waited within the norm, %",
        value: |_, tally| in_norm(tally),
    },
    Column {
        ru: "Ждали в среднем, мин",
        en: "Average wait, min",
        value: |l, tally| minutes(l, tally.wait_average_ms),
    },
    Column {
        ru: "9 из 10 ждали не дольше, мин",
        en: "9 of 10 waited at most, min",
        value: |l, tally| minutes(l, tally.wait_p90_ms),
    },
    Column {
        ru: "Приём в среднем, мин",
        en: "Average service, min",
        value: |l, tally| minutes(l, tally.service_average_ms),
    },
    Column {
        ru: "9 из 10 приёмов не дольше, мин",
        en: "9 of 10 services took at most, min",
        value: |l, tally| minutes(l, tally.service_p90_ms),
    },
    Column {
        ru: "Консультаций", en: "Consultations", value: |_, tally| tally.consultations.to_string()
    },
];

impl Column {
    fn title(&self, l: Language) -> &'static str {
        l.t(self.ru, self.en)
    }
}

fn in_norm(tally: &QueueTally) -> String {
    match tally.called {
        0 => "—".to_owned(),
        called => (u64::from(tally.in_norm) * 100 / u64::from(called)).to_string(),
    }
}

/// Formats an hour as a range, `09` → `09–10`, so that it is not mistaken for a point in time.
fn span(hour: &str) -> String {
    hour.parse::<u8>().map_or_else(|_| hour.to_owned(), |from| format!("{from:02}–{:02}", from + 1))
}

fn ms_to_minutes(ms: u64) -> f64 {
    std::time::Duration::from_millis(ms).as_secs_f64() / 60.0
}

/// Formats milliseconds as minutes with one decimal place, or as a dash if nothing was measured.
pub fn minutes(l: Language, ms: Option<u64>) -> String {
    let Some(ms) = ms else { return "—".to_owned() };
    let text = format!("{:.1}", ms_to_minutes(ms));
    if l == Language::English { text } else { text.replace('.', ",") }
}

/// A breakdown of the statistics by one dimension: the dimension's title, and the name and tally of each row.
type Breakdown = (&'static str, Vec<(String, QueueTally)>);

struct Statistics {
    period: Period,
    /// The waiting time target, in minutes.
    norm: u32,
    all: QueueTally,
    breakdowns: Vec<Breakdown>,
}

async fn read(signed: &SignedIn, office: &v1::Office, period: Period) -> PageResult<Statistics> {
    let (l, visit) = (signed.l, &signed.visit);
    let request = v1::GetQueueStatisticsRequest {
        office: office.code.clone(),
        from: period.from.to_string(),
        to: period.to.to_string(),
        ..Default::default()
    };
    let settings = v1::GetQueueSettingsRequest { office: office.code.clone(), ..Default::default() };
    let (found, settings, people, mut services) = tokio::try_join!(
        signed.call(request),
        signed.call(settings),
        people(visit, &office.code),
        service_titles(visit),
    )?;
    services.insert(String::new(), l.t("Услуга не названа", "No service named").to_owned());
    let of = |tallies: &BTreeMap<String, QueueTally>, names: &Names| {
        let mut rows: Vec<(String, QueueTally)> =
            tallies.iter().map(|(code, tally)| (named(names, code).to_owned(), *tally)).collect();
        rows.sort_by(|(one, few), (other, many)| many.visits.cmp(&few.visits).then_with(|| one.cmp(other)));
        rows
    };
    let hours = found.hours.iter().map(|(hour, tally)| (span(hour), *tally)).collect();
    Ok(Statistics {
        period,
        norm: settings.settings.unwrap_or_default().norm_minutes(),
        all: found.all.unwrap_or_default(),
        breakdowns: vec![
            (l.t("Час, в который взят талон", "Hour in which the ticket was taken"), hours),
            (l.t("Услуга", "Service"), of(&found.services, &services)),
            (l.t("Специалист", "Officer"), of(&found.officers, &people)),
            (l.t("Окно", "Window"), of(&found.windows, &Names::default())),
        ],
    })
}

fn chosen(signed: &SignedIn, office: &v1::Office, query: &StatsQuery) -> PageResult<Period> {
    let l = signed.l;
    Period::of(query, time::today(office.utc_offset_minutes)).ok_or_else(|| {
        let message = l.t(
            "Введите даты вида 01.12.2026, первая не позже второй",
            "Type dates such as 01.12.2026, the earlier one first",
        );
        PageError::new(l, message)
    })
}

pub async fn show(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = office(&signed, &query)?;
    let today = time::today(office.utc_offset_minutes);
    let statistics = match chosen(&signed, office, &query) {
        Ok(period) => read(&signed, office, period).await,
        Err(error) => Err(error),
    };
    let statistics = match statistics {
        Ok(statistics) => statistics.page(l, office, today),
        // Show a refusal inline, so that the period selector stays visible and another period can be tried.
        Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => note(l, false, &error.text),
        Err(error) => return Err(error),
    };
    let content = html! {
        (choices(l, office, &query))
        (statistics)
    };
    Ok(frame(&signed, office, l.t("За период", "By period"), content).await)
}

fn choices(l: Language, office: &v1::Office, query: &StatsQuery) -> Html {
    let now = period::name(query);
    html! {
        nav.choices.unprinted aria-label=(l.t("Период", "Period")) {
            @for (name, ru, en) in period::CHOICES {
                @if name != "own" {
                    a href=(url_with("/head/period", &[("office", &office.code), ("period", name)])) aria-current=[(name == now).then_some("true")] { (l.t(ru, en)) }
                }
            }
        }
        form.inline.unprinted method="get" action="/head/period" {
            input type="hidden" name="office" value=(office.code);
            (field(Field { name: "from", label: l.t("С", "From"), value: &query.from, digits: true, ..Field::default() }))
            (field(Field { name: "to", label: l.t("По", "To"), value: &query.to, digits: true, ..Field::default() }))
            button.second { (l.t("Показать", "Show")) }
            small { (l.t("Например, 01.12.2026", "For instance 01.12.2026")) }
        }
    }
}

impl Statistics {
    fn page(&self, l: Language, office: &v1::Office, today: Date) -> Html {
        let Period { from, to } = self.period;
        let file = [("office", office.code.as_str()), ("from", &from.to_string()), ("to", &to.to_string())];
        html! {
            h2 { (self.period.label(l, today)) }
            @if self.all.visits + self.all.consultations == 0 {
                (empty_message(l.t("За эти дни посетителей не было", "There were no visitors on these days")))
            } @else {
                // The `target` attribute makes the browser follow the link instead of the script, because the
                // response is a file.
                p.bar.unprinted { a.button.second href=(url_with("/head/period.csv", &file)) target="_self" { (l.t("Скачать для Excel", "Download for Excel")) } }
                (self.markup(l))
            }
        }
    }

    fn markup(&self, l: Language) -> Html {
        html! {
            dl.cards { @for column in &COLUMNS { div { dt { (column.title(l)) } dd { ((column.value)(l, &self.all)) } } } }
            @if let Some((_, hours)) = self.breakdowns.first() { (self.charts(l, hours)) }
            @for (title, rows) in &self.breakdowns {
                @if !rows.is_empty() {
                    h2 { (title) }
                    div.wide tabindex="0" role="region" aria-label=(title) {
                        table.figures {
                            thead { tr { th { (title) } @for column in &COLUMNS { th.number { (column.title(l)) } } } }
                            tbody { @for (name, tally) in rows {
                                tr { th scope="row" { (name) } @for column in &COLUMNS { td.number { ((column.value)(l, tally)) } } }
                            } }
                        }
                    }
                }
            }
        }
    }

    fn charts(&self, l: Language, hours: &[(String, QueueTally)]) -> Html {
        let norm = f64::from(self.norm);
        let visits: Vec<Bar> = hours
            .iter()
            .map(|(hour, tally)| Bar {
                label: hour.clone(),
                value: f64::from(tally.visits),
                value_label: tally.visits.to_string(),
                bad: false,
            })
            .collect();
        let waits: Vec<Bar> = hours
            .iter()
            .filter_map(|(hour, tally)| {
                let (value, shown) =
                    (ms_to_minutes(tally.wait_average_ms?), minutes(l, tally.wait_average_ms));
                Some(Bar { label: hour.clone(), value, value_label: shown, bad: value > norm })
            })
            .collect();
        let line = format!("{} {} {}", l.t("Норма:", "Target:"), self.norm, l.t("мин", "min"));
        html! {
            div.charts {
                (chart::bars(l.t("Посетителей по часам", "Visitors by hour"), &visits, None))
                (chart::bars(l.t("Ждали в среднем по часам, мин", "Average wait by hour, min"), &waits, Some((norm, &line))))
            }
        }
    }
}

pub async fn download(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Response> {
    let l = signed.l;
    let office = office(&signed, &query)?;
    let statistics = read(&signed, office, chosen(&signed, office, &query)?).await?;
    let (from, to) =
        (time::day(&statistics.period.from.to_string()), time::day(&statistics.period.to.to_string()));
    let titles = [
        l.t("Офис", "Office"),
        l.t("С", "From"),
        l.t("По", "To"),
        l.t("Разбивка", "By"),
        l.t("Название", "Name"),
    ];
    let row = |part: &str, name: &str, tally: &QueueTally| {
        let place = [&office.name, &from, &to, part, name].map(str::to_owned);
        // Leave missing values empty, because Excel cannot sum a dash.
        let values = COLUMNS.iter().map(|column| (column.value)(Language::Russian, tally).replace('—', ""));
        Csv::Sheet.row(place.into_iter().chain(values))
    };
    let head = Csv::Sheet.row(titles.into_iter().chain(COLUMNS.iter().map(|column| column.title(l))));
    let all = row(l.t("Всего", "All"), "", &statistics.all);
    let breakdowns = statistics
        .breakdowns
        .iter()
        .flat_map(|(part, rows)| rows.iter().map(move |(name, tally)| (*part, name, tally)));
    let text = Csv::Sheet
        .file([head, all].into_iter().chain(breakdowns.map(|(part, name, tally)| row(part, name, tally))));
    let name = format!("okno-{}-{}-{}.csv", office.code, statistics.period.from, statistics.period.to);
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
        // Office codes contain only letters, digits, dots and hyphens, so the name needs no escaping.
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\"")),
    ];
    Ok((headers, text).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statistics_are_formatted_for_reading() {
        assert_eq!(minutes(Language::Russian, Some(750_000)), "12,5");
        assert_eq!(minutes(Language::English, Some(750_000)), "12.5");
        assert_eq!(minutes(Language::Russian, None), "—");
        assert_eq!(in_norm(&QueueTally { called: 3, in_norm: 2, ..Default::default() }), "66");
        assert_eq!(in_norm(&QueueTally::default()), "—");
        assert_eq!(span("09"), "09–10");
    }
}
