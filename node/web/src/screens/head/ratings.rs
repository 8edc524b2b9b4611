//! The summary of quality ratings (R-I11): by criterion, by service, and how many were delivered to the
//! federal monitoring system.

use super::{
    StatsQuery, frame, office,
    period::{self, CHOICES, Period},
};
use crate::{prelude::*, screens::ratings::CRITERIA};

pub const PATH: &str = "/head/marks";

/// Formats the mean rating of a criterion from the count of each score, or a dash if there are no ratings.
fn mean(l: Language, criterion: Option<&v1::CriterionTally>) -> String {
    let counts = criterion.map_or(&[][..], |criterion| &criterion.counts);
    let sum: u64 = (1..).zip(counts).map(|(score, count)| score * count).sum();
    match counts.iter().sum::<u64>() {
        0 => "—".to_owned(),
        count => format!("{:.2}", sum as f64 / count as f64).replace('.', l.t(",", ".")),
    }
}

pub async fn show(signed: SignedIn, Query(mut query): Query<StatsQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = office(&signed, &query)?;
    if query.period.is_empty() && query.from.is_empty() {
        "month".clone_into(&mut query.period);
    }
    let today = time::today(office.utc_offset_minutes);
    let invalid = l.t(
        "Нужны две даты, например 01.12.2026 и 31.12.2026",
        "Two dates, such as 01.12.2026 and 31.12.2026",
    );
    let period = Period::of(&query, today).ok_or_else(|| PageError::new(l, invalid))?;
    let (from, to) = (period.from.to_string(), period.to.to_string());
    let request = v1::GetMarkSummaryRequest {
        read: None,
        office: office.code.clone(),
        from: from.clone(),
        to: to.clone(),
    };
    let summary = signed.call(request).await?;
    let total = summary.total.clone().unwrap_or_default();
    let cards = [
        (l.t("Оценено дел", "Cases rated"), total.cases),
        (l.t("Передано в «Ваш контроль»", "Passed to the monitoring"), summary.passed),
        (l.t("Ждут передачи", "Waiting to be sent"), summary.waiting),
        (l.t("Не приняты там", "Rejected there"), summary.failed),
        (l.t("Остаются в регионе", "Stay in the region"), summary.kept_only),
    ];
    let few = l.t(
        "Пока оценено меньше трёх дел, баллы скрыты: по ним можно было бы узнать, кто их поставил.",
        "Below three cases the marks are hidden: they would tell who gave them.",
    );
    let content = html! {
        nav.choices aria-label=(l.t("Период", "Period")) {
            @for (name, russian, english) in CHOICES.into_iter().filter(|(name, ..)| *name != "own") {
                a href=(url_with(PATH, &[("office", &office.code), ("period", name)]))
                    aria-current=[(name == period::name(&query)).then_some("true")] { (l.t(russian, english)) }
            }
        }
        form.inline method="get" action=(PATH) {
            input type="hidden" name="office" value=(office.code);
            (field(Field { name: "from", label: l.t("С", "From"), value: &time::day(&from), ..Field::default() }))
            (field(Field { name: "to", label: l.t("по", "to"), value: &time::day(&to), ..Field::default() }))
            button.second { (l.t("Показать", "Show")) }
        }
        dl.cards { @for (words, count) in cards { div { dt { (words) } dd { (count) } } } }
        @if total.cases == 0 { (empty_message(l.t("За эти дни оценок нет", "There are no ratings for these days"))) }
        @else if total.criteria.is_empty() { (note(l, false, few)) }
        @else {
            h2 #by-criterion { (l.t("По критериям", "By criterion")) }
            div.wide tabindex="0" role="region" aria-labelledby="by-criterion" { table #criteria {
                thead { tr {
                    th { (l.t("Критерий", "Criterion")) } th.number { (l.t("Средний балл", "Average")) }
                    @for mark in 1..=5 { th.number { "«" (mark) "»" } }
                } }
                tbody { @for ((_, russian, english), one) in CRITERIA.into_iter().zip(&total.criteria) { tr {
                    th scope="row" { (l.t(russian, english)) } td.number { strong { (mean(l, Some(one))) } }
                    @for count in &one.counts { td.number { (count) } }
                } } }
            } }
            h2 #by-service { (l.t("По услугам", "By service")) }
            div.wide tabindex="0" role="region" aria-labelledby="by-service" { table #services.figures {
                thead { tr {
                    th { (l.t("Услуга", "Service")) } th.number { (l.t("Дел", "Cases")) }
                    @for (_, russian, english) in CRITERIA { th.number { (l.t(russian, english)) } }
                } }
                tbody { @for service in &summary.services { tr {
                    th scope="row" { (if service.name.is_empty() { &service.code } else { &service.name }) }
                    td.number { (service.cases) }
                    @for at in 0..CRITERIA.len() { td.number { (mean(l, service.criteria.get(at))) } }
                } } }
            } }
            @if summary.services.iter().any(|service| service.criteria.is_empty()) { p { small { (few) } } }
        }
    };
    Ok(frame(&signed, office, l.t("Оценки качества", "Ratings"), content).await)
}
