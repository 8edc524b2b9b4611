//! The filter of the case list: its address, its form, and the request that it stands for.

use super::{queues, team::Team};
use crate::prelude::*;
use okno_client::v1::{CaseState, WorkOrder, WorkUrgency};
use serde::Serialize;

/// The value of `officer` that selects the cases without one.
pub const NOBODY: &str = "*";
/// The value of `state` that includes finished cases.
const ANY_STATE: &str = "any";

/// The states in workflow order.
const STATES: [CaseState; 12] = [
    CaseState::Draft,
    CaseState::Accepted,
    CaseState::Interagency,
    CaseState::AtAuthority,
    CaseState::Suspended,
    CaseState::ResultReceived,
    CaseState::Refused,
    CaseState::ReadyForIssue,
    CaseState::Issued,
    CaseState::Unclaimed,
    CaseState::Withdrawn,
    CaseState::Archived,
];

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Filter {
    pub office: String,
    /// A state's number, [`ANY_STATE`], or empty for unfinished cases.
    pub state: String,
    /// Words from the service's name, as typed.
    pub service: String,
    /// The code of the service that was chosen among several with those words.
    pub chosen: String,
    pub officer: String,
    /// `overdue`, `due`, `transfer` or empty.
    pub urgency: String,
    /// A name from [`queues::LISTED`], or empty.
    pub queue: String,
    pub from: String,
    pub to: String,
    /// `oldest`, `deadline`, or empty for the newest first.
    pub order: String,
}

impl Filter {
    pub fn query(&self) -> String {
        // Encoding strings cannot fail.
        serde_urlencoded::to_string(self).unwrap_or_default()
    }

    pub fn address(&self) -> String {
        format!("/cases?{}", self.query())
    }

    pub fn request(&self, l: Language, page_size: u32) -> PageResult<v1::ListWorkRequest> {
        let day = |text: &str| match (text.trim(), time::parse_date(text)) {
            ("", _) => Ok(String::new()),
            (_, Some(day)) => Ok(day.to_string()),
            (text, None) => Err(PageError::new(
                l,
                format!(
                    "«{text}»: {}",
                    l.t(
                        "такой даты нет. Введите её как 31.12.2026.",
                        "there is no such date. Type it as 31.12.2026."
                    )
                ),
            )),
        };
        let (opened_from, opened_to) = (day(&self.from)?, day(&self.to)?);
        if !opened_to.is_empty() && opened_to < opened_from {
            return Err(PageError::new(
                l,
                l.t("Конец периода раньше его начала.", "The period ends before it begins."),
            ));
        }
        let urgency = match self.urgency.as_str() {
            "overdue" => WorkUrgency::Overdue,
            "due" => WorkUrgency::Due,
            "transfer" => WorkUrgency::Transfer,
            _ => WorkUrgency::Unspecified,
        };
        let order = match self.order.as_str() {
            "oldest" => WorkOrder::Oldest,
            "deadline" => WorkOrder::Deadline,
            _ => WorkOrder::Newest,
        };
        let states = STATES.into_iter().map(i32::from);
        let filter = v1::WorkFilter {
            office: self.office.clone(),
            states: states
                .filter(|state| self.state == ANY_STATE || self.state == state.to_string())
                .collect(),
            service: self.chosen.clone(),
            officers: match self.officer.as_str() {
                "" => Vec::new(),
                NOBODY => vec![String::new()],
                officer => vec![officer.to_owned()],
            },
            urgency: urgency.into(),
            opened_from,
            opened_to,
            queue: queues::LISTED
                .iter()
                .find(|(_, name)| *name == self.queue)
                .map_or(0, |(queue, _)| (*queue).into()),
        };
        Ok(v1::ListWorkRequest { filter: Some(filter), order: order.into(), page_size, ..Default::default() })
    }

    /// Renders the form. `offices` are the codes and names to choose from.
    pub(super) fn form(&self, l: Language, offices: &[(&str, &str)], team: &Team) -> Html {
        let numbers = STATES.map(|state| (i32::from(state).to_string(), labels::case(l, state)));
        let states = [("", l.t("Все незавершённые", "All unfinished")), (ANY_STATE, l.t("Любое", "Any"))];
        let states =
            states.into_iter().chain(numbers.iter().map(|(number, label)| (number.as_str(), *label)));
        let mut officers =
            vec![("", l.t("Любой сотрудник", "Anyone")), (NOBODY, l.t("Не назначен", "Nobody"))];
        officers.extend(team.people.iter().map(|person| (person.person_id.as_str(), person.name.as_str())));
        if officers.iter().all(|(id, _)| *id != self.officer) {
            officers.push((&self.officer, l.t("Сотрудник не из этого офиса", "Someone outside this office")));
        }
        let urgencies = [
            ("", l.t("Любой", "Any")),
            ("overdue", l.t("Просрочено", "Overdue")),
            ("due", l.t("Сегодня или прошёл", "Today or overdue")),
            ("transfer", l.t("Пора передать в ведомство", "Due to be sent")),
        ];
        let orders = [
            ("", l.t("Сначала новые", "Newest first")),
            ("oldest", l.t("Сначала старые", "Oldest first")),
            ("deadline", l.t("Сначала срочные", "Most urgent first")),
        ];
        let text =
            |name: &str, label: &str, value: &str| field(Field { name, label, value, ..Field::default() });
        html! {
            form #filter.panel.unprinted method="get" action="/cases" aria-label=(l.t("Отбор дел", "Filter")) {
                @if offices.len() > 1 { (choice("office", l.t("Офис", "Office"), &self.office, offices.iter().copied())) }
                (choice("state", l.t("Состояние", "State"), &self.state, states))
                (choice("officer", l.t("Ведёт", "Officer"), &self.officer, officers))
                (choice("urgency", l.t("Срок", "Due"), &self.urgency, urgencies))
                div.field { button.second { (l.t("Показать", "Show")) } " " a href="/cases" { (l.t("Сбросить", "Reset")) } }
                details open[[&self.service, &self.from, &self.to, &self.queue].iter().any(|text| !text.is_empty())] {
                    summary { (l.t("Услуга, даты, порядок", "Service, dates, order")) }
                    div.row {
                        (text("service", l.t("Услуга: слова из названия", "Service: words of its name"), &self.service))
                        input type="hidden" name="chosen" value=(self.chosen);
                        (text("from", l.t("Дата обращения: с", "Opened from"), &self.from))
                        (text("to", l.t("Дата обращения: по", "Opened until"), &self.to))
                        @let listed = queues::LISTED.map(|(queue, name)| (name, queues::label(l, queue)));
                        (choice("queue", l.t("Что сделать", "What to do"), &self.queue, [("", l.t("Неважно", "Anything"))].into_iter().chain(listed)))
                        (choice("order", l.t("Порядок", "Order"), &self.order, orders))
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_dates_are_read_and_impossible_ones_are_named() {
        let period = |from: &str, to: &str| {
            let request = Filter { from: from.into(), to: to.into(), ..Filter::default() }
                .request(Language::English, 1);
            request.map(|request| request.filter.unwrap_or_default().opened_from).map_err(|error| error.text)
        };
        assert_eq!(period(" 1.2.2026", ""), Ok("2026-02-01".into()));
        assert!(period("31.02.2026", "").is_err_and(|text| text.contains("31.02.2026")));
        assert_eq!(period("2.2.2026", "1.2.2026"), Err("The period ends before it begins.".into()));
    }
}
