//! The menu of each role. It fits one row at 1280 pixels, because the rarely used pages are in a list.

use super::Language;
use maud::{Markup, html};

/// A page's path, and its Russian and English labels.
type Item = (&'static str, &'static str, &'static str);

const CASES: Item = ("/cases", "Дела", "Cases");
const COMPLAINTS: Item = ("/complaints", "Жалобы", "Complaints");
const SERVICES: Item = ("/services", "Услуги", "Services");
const REPORTS: Item = ("/head/reports", "Отчёты", "Reports");
const AUDIT: Item = ("/audit", "Аудит", "Audit");

const CASEWORK: &[Item] = &[
    ("/today", "Сегодня", "Today"),
    ("/desk", "Приём", "Reception"),
    ("/inbox", "Входящие", "Inbox"),
    CASES,
    ("/transfers", "Передача", "Transfer"),
    ("/handing-out", "Выдача", "Handing out"),
    ("/requests", "Запросы", "Requests"),
    COMPLAINTS,
];
const REFERENCE: &[Item] = &[("/registers", "Реестры результатов", "Registers of results"), GUIDES];
const GUIDES: Item = ("/guides", "Подсказки", "Guides");
const ADMINISTRATION: &[Item] = &[
    ("/admin/people", "Сотрудники", "People"),
    ("/admin/offices", "Офисы и окна", "Offices and windows"),
    ("/admin/queue", "Очередь", "Queue"),
    ("/admin/devices", "Устройства", "Devices"),
    SERVICES,
    ("/admin/catalogue", "Каталог", "Catalogue"),
    ("/admin/forms", "Бланки", "Forms"),
    REPORTS,
    ("/admin/cluster", "Система", "System"),
];
const SETUP: &[Item] = &[
    ("/admin/guides", "Подсказки", "Guides"),
    ("/admin/registers", "Реестры результатов", "Registers of results"),
    ("/admin/grants", "Права систем", "Grants"),
    ("/admin/machines", "Серверы офисов", "Office machines"),
    ("/migration", "Перенос данных", "Migration"),
];

/// Returns a role's pages: those in the row, and those in the list.
fn items(role: &str) -> (Vec<Item>, Vec<Item>) {
    match role {
        "officer" => (CASEWORK.to_vec(), REFERENCE.to_vec()),
        "head" => (
            [CASEWORK, &[("/head", "Показатели", "Figures")]].concat(),
            [REFERENCE, &[("/head/absences", "Отсутствия", "Absences")]].concat(),
        ),
        "administrator" => (ADMINISTRATION.to_vec(), SETUP.to_vec()),
        "director" => (vec![("/director", "Сеть", "Network"), CASES, COMPLAINTS, REPORTS], vec![]),
        "editor" => (vec![SERVICES], vec![]),
        "auditor" => (vec![REPORTS, AUDIT], vec![]),
        "security" => (vec![AUDIT, ("/privacy", "Персональные данные", "Personal data")], vec![]),
        "courier" => (vec![("/courier", "Доставка", "Deliveries")], vec![]),
        "call-operator" => (vec![("/calls", "Звонки", "Calls"), GUIDES], vec![]),
        "authority" => (vec![("/authority", "Комплекты", "Document sets")], vec![]),
        _ => (vec![], vec![]),
    }
}

/// Renders a role's links, and marks the one that leads to `path`.
pub fn links(l: Language, role: &str, path: &str) -> Markup {
    let (row, list) = items(role);
    let current =
        row.iter().chain(&list).filter(|item| path.starts_with(item.0)).max_by_key(|item| item.0.len());
    let link = |item: &Item| html! { a href=(item.0) aria-current=[(current == Some(item)).then_some("page")] { (l.t(item.1, item.2)) } };
    html! {
        @for item in &row { (link(item)) }
        @if !list.is_empty() {
            details.menu {
                summary.current[current.is_some_and(|item| list.contains(item))] { (l.t("Прочее", "Other")) }
                div { @for item in &list { (link(item)) } }
            }
        }
    }
}
