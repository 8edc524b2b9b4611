//! The context shared by all pages of one report: the offices covered, and the controls for period, grouping
//! and filters.

use super::params::{self, ReportParams};
use crate::{
    prelude::*,
    screens::{
        directory,
        head::{StatsQuery, layout, period::Period},
        names::{Names, named, service_titles},
    },
};
use jiff::civil::Date;

/// The selectable periods: the name used in URLs, and the Russian and English labels.
const PERIODS: [(&str, &str, &str); 7] = [
    ("today", "Сегодня", "Today"),
    ("yesterday", "Вчера", "Yesterday"),
    ("week", "Эта неделя", "This week"),
    ("month", "Этот месяц", "This month"),
    ("last-month", "Прошлый месяц", "Last month"),
    ("year", "Этот год", "This year"),
    ("last-year", "Прошлый год", "Last year"),
];

pub struct Page {
    pub signed: SignedIn,
    pub report: v1::ReportInfo,
    /// The request's parameters, with the report's default grouping filled in.
    pub params: ReportParams,
    /// The offices whose data the user may see.
    pub offices: std::sync::Arc<[v1::Office]>,
    pub today: Date,
    services: Names,
}

/// The maximum number of services in the drop-down list. With more, a service is chosen by its row in the report.
const SERVICES_MAX: usize = 100;

impl Page {
    pub async fn read(signed: SignedIn, code: &str, pairs: Vec<(String, String)>) -> PageResult<Self> {
        let offices = async {
            if signed.is(Role::Head) {
                return Ok(signed.me.works_in[..].into());
            }
            directory::all_offices(&signed).await
        };
        let (listed, offices, services) = tokio::try_join!(
            signed.call(v1::ListReportsRequest::default()),
            offices,
            service_titles(&signed.visit)
        )?;
        let report = listed.reports.into_iter().find(|report| report.code == code);
        let report = report.ok_or_else(|| PageError::not_found(signed.l))?;
        let mut params = ReportParams::of(code, pairs);
        if params.by.is_empty() {
            params.by.clone_from(&report.group);
            // Grouping a single office by office would give one bar, so use the next finer dimension.
            if params.by == ["office"] && (offices.len() == 1 || params.filters.contains_key("office")) {
                params.by = params.finer(&report, offices.len()).map_or(params.by, |finer| vec![finer]);
            }
        }
        let today = time::today(offices.iter().map(|office| office.utc_offset_minutes).max().unwrap_or(0));
        Ok(Self { signed, report, params, offices, today, services })
    }

    pub fn period(&self) -> PageResult<Period> {
        let (l, params) = (self.signed.l, &self.params);
        let range = StatsQuery {
            period: params.period.clone(),
            from: params.from.clone(),
            to: params.to.clone(),
            ..StatsQuery::default()
        };
        let text = l.t(
            "Введите даты вида 01.12.2026, первая не позже второй",
            "Type dates such as 01.12.2026, the earlier one first",
        );
        Period::of(&range, self.today).ok_or_else(|| PageError::new(l, text))
    }

    pub fn query(&self) -> PageResult<v1::ReportQuery> {
        Ok(self.params.query(self.period()?))
    }

    /// Returns the office that the report covers, if it covers exactly one.
    pub fn office(&self) -> Option<&v1::Office> {
        match &self.offices[..] {
            [only] => Some(only),
            several => several.iter().find(|office| office.code == self.params.filter("office")),
        }
    }

    fn title_of<'a>(&'a self, code: &'a str) -> &'a str {
        self.report
            .dimensions
            .iter()
            .find(|dimension| dimension.code == code)
            .map_or(code, |dimension| &dimension.title)
    }

    /// Returns the label of a filter's key. Most labels are known only to the report, so it is queried
    /// grouped by that dimension alone.
    async fn label(&self, dimension: &str, key: &str) -> String {
        if dimension == "service" && key != params::NONE {
            return named(&self.services, key).to_owned();
        }
        let query =
            self.query().ok().map(|query| v1::ReportQuery { group: vec![dimension.to_owned()], ..query });
        let found = self.signed.call(v1::GetReportRequest { read: None, query }).await;
        let first = found.ok().and_then(|found| found.rows.into_iter().next()?.keys.into_iter().next());
        first.map_or_else(|| key.to_owned(), |key| key.label)
    }

    /// Renders the active filters, each as a link that removes it.
    pub async fn filters(&self, suffix: &str) -> Html {
        let l = self.signed.l;
        let mut set = Vec::new();
        // Iterate over the report's dimensions to bound the work, because a URL may contain any number of
        // filters.
        for dimension in &self.report.dimensions {
            let (code, key) = (dimension.code.as_str(), self.params.filter(&dimension.code));
            let label = match self.office() {
                _ if key.is_empty() => continue,
                Some(_) if code == "office" && self.offices.len() == 1 => continue,
                Some(office) if code == "office" => office.name.clone(),
                _ => self.label(code, key).await,
            };
            set.push((&dimension.title, label, self.params.with(|params| drop(params.filters.remove(code)))));
        }
        html! { @if !set.is_empty() { p.filters { @for (title, label, without) in set {
            a href=(without.address(suffix)) { (title) ": " b { (label) } " " span aria-hidden="true" { "✕" } span.unseen { (l.t("убрать отбор", "lift this filter")) } }
        } } } }
    }

    /// Renders the period links and the form for dates, grouping and filters.
    pub fn choices(&self) -> Html {
        let (l, params) = (self.signed.l, &self.params);
        let period = self.period().ok().filter(|_| !params.period.is_empty());
        let typed = |day: Date| time::day(&day.to_string());
        let (from, to) = period.map_or((params.from.clone(), params.to.clone()), |period| {
            (typed(period.from), typed(period.to))
        });
        let (now, usual) = (params.by.join(","), self.report.group.join(","));
        let text =
            |codes: &str| codes.split(',').map(|code| self.title_of(code)).collect::<Vec<_>>().join(" × ");
        let mut groupings: Vec<&str> =
            self.report.dimensions.iter().map(|dimension| dimension.code.as_str()).collect();
        for more in [&usual, &now] {
            if !more.is_empty() && !groupings.contains(&more.as_str()) {
                groupings.insert(0, more);
            }
        }
        let groupings: Vec<(&str, String)> =
            groupings.into_iter().map(|codes| (codes, text(codes))).collect();
        let has = |code: &str| self.report.dimensions.iter().any(|dimension| dimension.code == code);
        let by_office = self.offices.len() > 1;
        let by_service =
            has("service") && self.services.len() <= SERVICES_MAX && params.filter("service") != params::NONE;
        let offices = self.offices.iter().map(|office| (office.code.as_str(), office.name.as_str()));
        let mut services: Vec<(&str, &str)> =
            self.services.iter().map(|(code, name)| (code.as_str(), name.as_str())).collect();
        services.sort_by_key(|(_, name)| *name);
        let chosen =
            |dimension: &str| (dimension == "office" && by_office) || (dimension == "service" && by_service);
        html! { div.choosing.unprinted {
            nav.choices aria-label=(l.t("Период", "Period")) { @for (name, ru, en) in PERIODS {
                @let other = params.with(|params| (params.period, params.from, params.to) = (name.to_owned(), String::new(), String::new()));
                a href=(other.address("")) aria-current=[(name == params.period).then_some("true")] { (l.t(ru, en)) }
            } }
            form method="get" action=(format!("/head/reports/{}", params.report)) {
                div.day { (field(Field { name: "from", label: l.t("С", "From"), value: &from, digits: true, ..Field::default() })) }
                div.day { (field(Field { name: "to", label: l.t("По", "To"), value: &to, digits: true, ..Field::default() })) }
                (choice("by", l.t("Разбивка", "By"), &now, groupings.iter().map(|(codes, text)| (*codes, text.as_str()))))
                @if by_office { (choice("office", l.t("Офис", "Office"), params.filter("office"), [("", l.t("Все офисы", "All offices"))].into_iter().chain(offices))) }
                @if by_service { (choice("f.service", l.t("Услуга", "Service"), params.filter("service"), [("", l.t("Все услуги", "All services"))].into_iter().chain(services))) }
                @else if has("service") && params.filter("service").is_empty() {
                    small { (l.t("Чтобы отобрать услугу, выберите разбивку по услугам и нажмите на её строку.", "To select a service, group the report by service and click its row.")) }
                }
                @for (dimension, key) in params.filters.iter().filter(|(dimension, _)| !chosen(dimension)) {
                    input type="hidden" name=(ReportParams::field(dimension)) value=(key);
                }
                input type="hidden" name="column" value=(params.column);
                button.second { (l.t("Показать", "Show")) }
            }
        } }
    }

    /// Converts a refusal into an inline message, so that the controls stay visible and another choice can be
    /// tried.
    pub fn inline_refusal(&self, content: PageResult<Html>) -> PageResult<Html> {
        match content {
            Err(error) if error.status == http::StatusCode::UNPROCESSABLE_ENTITY => {
                Ok(note(self.signed.l, false, &error.text))
            }
            other => other,
        }
    }

    pub fn frame(&self, warnings: Html, content: Html) -> Html {
        let l = self.signed.l;
        let whose = match self.office() {
            Some(office) => &office.name,
            None if self.signed.is(Role::Head) => l.t("мои офисы", "my offices"),
            None => l.t("весь регион", "the whole region"),
        };
        let office = self.params.filter("office");
        let all = url_with("/head/reports", &[("office", office)]);
        let heading = html! { a.unprinted href=(all) { (l.t("Отчёты", "Reports")) } span.unprinted { " › " } (self.report.title) " · " (whose) };
        layout(&self.signed, office, &self.report.title, heading, warnings, content)
    }
}
