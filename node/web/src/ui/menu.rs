//! The menu of each role. It fits one row at 1280 pixels, because the rarely used pages are in a list.

use super::Language;
use crate::roles::Role;
use maud::{Html, html};

/// A page's path, and its Russian and English labels.
type Item = (&'static str, &'static str, &'static str);

const CASES: Item = ("/cases", "Дела", "Cases");
const COMPLAINTS: Item = ("/complaints", "Жалобы", "Complaints");
const SERVICES: Item = ("/services", "Услуги", "Services");
const REPORTS: Item = ("/head/reports", "Отчёты", "Reports");
const AUDIT: Item = ("/audit", "Аудит", "Audit");

const TODAY: Item = ("/today", "Сегодня", "Today");
const DESK: Item = ("/desk", "Приём", "Reception");
const TRANSFERS: Item = ("/transfers", "Передача", "Transfers");
const HANDING_OUT: Item = ("/handing-out", "Выдача", "Hand-out");
const INBOX: Item = ("/inbox", "Входящие", "Inbox");
const REQUESTS: Item = ("/requests", "Запросы", "Requests");
const REGISTERS: Item = ("/registers", "Реестры результатов", "Result registers");
const GUIDES: Item = ("/guides", "Подсказки", "Guides");
const OFFICES: Item = ("/admin/offices", "Офисы и окна", "Offices and windows");
const ABSENCES: Item = ("/head/absences", "Отсутствия", "Absences");
const SERVER: Item = ("/head/machine", "Офисный сервер", "Office server");
const SETUP: &[Item] = &[
    ("/admin/calendar", "Календарь", "Calendar"),
    ("/admin/notices", "Тексты уведомлений", "Notice texts"),
    ("/admin/agreements", "Соглашения", "Agreements"),
    ("/admin/guides", "Подсказки", "Guides"),
    ("/admin/registers", "Реестры результатов", "Result registers"),
    ("/admin/grants", "Права систем", "Grants"),
    ("/admin/catalogue", "Каталог из файлов", "Catalogue from files"),
    ("/migration", "Перенос данных", "Migration"),
];

/// Returns a role's pages: those in the row, and those in the list.
fn items(role: Role) -> (&'static [Item], &'static [Item]) {
    match role {
        Role::Officer => {
            (&[TODAY, DESK, CASES, INBOX, TRANSFERS, HANDING_OUT], &[REQUESTS, COMPLAINTS, REGISTERS, GUIDES])
        }
        Role::Head => (
            &[TODAY, DESK, CASES, INBOX, COMPLAINTS, ("/head", "Показатели", "Figures")],
            &[TRANSFERS, HANDING_OUT, REQUESTS, REGISTERS, GUIDES, ABSENCES, SERVER],
        ),
        Role::Administrator => (
            &[
                ("/admin/people", "Сотрудники", "Staff"),
                OFFICES,
                SERVICES,
                ("/admin/forms", "Бланки", "Forms"),
                REPORTS,
                ("/admin/cluster", "Система", "System"),
            ],
            SETUP,
        ),
        Role::Director => (&[("/director", "Сеть", "Network"), CASES, COMPLAINTS, REPORTS], &[]),
        Role::Editor => (&[SERVICES], &[]),
        Role::Auditor => (&[REPORTS, AUDIT], &[]),
        Role::Security => (&[AUDIT, ("/privacy", "Персональные данные", "Personal data")], &[]),
        Role::Courier => (&[("/courier", "Доставка", "Deliveries")], &[]),
        Role::CallOperator => (&[("/calls", "Звонки", "Calls"), GUIDES], &[]),
        Role::Authority => (&[("/authority", "Комплекты", "Document sets")], &[]),
    }
}

/// The pages whose items have a count of waiting work, each with the id of the count's element.
const COUNTED: [(Item, &str); 5] = [
    (TODAY, "count-today"),
    (TRANSFERS, "count-transfers"),
    (HANDING_OUT, "count-handing-out"),
    (INBOX, "count-inbox"),
    (COMPLAINTS, "count-complaints"),
];
/// The id of the sum of the counts that the closed list hides.
const COUNT_OF_LIST: &str = "count-other";

/// Returns the number for each of a role's counts, by its element's id. `of_page` gives the number for a page's path.
pub fn counts(role: Option<Role>, of_page: impl Fn(&str) -> u32) -> Vec<(&'static str, u32)> {
    let (_, list) = role.map(items).unwrap_or_default();
    let hidden = list.iter().map(|item| of_page(item.0)).sum();
    COUNTED.iter().map(|(item, id)| (*id, of_page(item.0))).chain([(COUNT_OF_LIST, hidden)]).collect()
}

/// Renders a role's links, and marks the one that leads to `path`.
pub fn links(l: Language, role: Option<Role>, path: &str) -> Html {
    let (row, list) = role.map(items).unwrap_or_default();
    let is_of_office =
        ["/admin/queue", "/admin/devices", "/admin/machines"].iter().any(|own| path.starts_with(own));
    let path = if is_of_office { OFFICES.0 } else { path };
    let current =
        row.iter().chain(list).filter(|item| path.starts_with(item.0)).max_by_key(|item| item.0.len());
    // The page's connection fills the counts in, so that no page waits for them.
    let has_counts = role.is_some_and(|role| crate::roles::CLERKS.contains(&role));
    let count = |id: &str| html! { @if has_counts { span.waiting-work id=(id) {} } };
    let link = |item: &Item| {
        html! { a href=(item.0) aria-current=[(current == Some(item)).then_some("page")] {
            (l.t(item.1, item.2))
            @if let Some((_, id)) = COUNTED.iter().find(|(counted, _)| counted == item) { (count(id)) }
        } }
    };
    html! {
        @for item in row { (link(item)) }
        @if !list.is_empty() {
            details.menu {
                summary.current[current.is_some_and(|item| list.contains(item))] { (l.t("Прочее", "Other")) (count(COUNT_OF_LIST)) }
                div { @for item in list { (link(item)) } }
            }
        }
    }
}

#[test]
fn no_menu_has_more_than_seven_items_at_its_top_level() {
    for role in Role::ALL {
        let (row, list) = items(role);
        assert!(row.len() + list.len().min(1) <= 7, "{role:?}");
    }
}
