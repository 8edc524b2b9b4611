//! Serves the manual's site, and links each page of the staff to its section.

use crate::{prelude::*, server::App};
use axum::{
    body::Body,
    extract::{Request, State},
};
use http::{HeaderValue, StatusCode, header};
use std::sync::Arc;
use tower_http::services::ServeDir;

const ROOT: &str = "/manual";

/// The beginnings of paths, each with a page of the site and a Russian heading's anchor. The first match applies.
const SECTIONS: &[(&str, &str, &str)] = &[
    ("/account", "clerk/index", "1-войти"),
    ("/admin/agreements", "administrator/agreements", ""),
    ("/admin/calendar", "administrator/index", "каталог"),
    ("/admin/catalogue", "administrator/index", "каталог"),
    ("/admin/cluster", "administrator/index", "система"),
    ("/admin/devices", "administrator/index", "устройства"),
    ("/admin/forms", "administrator/forms", ""),
    ("/admin/grants", "administrator/access", ""),
    ("/admin/guides", "administrator/index", "подсказки"),
    ("/admin/machines", "administrator/index", "серверы-офисов"),
    ("/admin/notices", "administrator/notices", ""),
    ("/admin/offices", "administrator/index", "офисы-и-окна"),
    ("/admin/people", "administrator/index", "сотрудники"),
    ("/admin/queue", "administrator/queue", ""),
    ("/admin/registers", "administrator/registers", ""),
    ("/audit", "security-officer/guide", ""),
    ("/authority", "clerk/roles", "сотрудник-ведомства"),
    ("/calls", "clerk/roles", "оператор-колл-центра"),
    ("/cases/*/answers", "clerk/requests", ""),
    ("/cases/*/ask", "clerk/requests", "запросы-в-ведомства"),
    ("/cases/*/corrections", "clerk/corrections", ""),
    ("/cases/*/receipt", "clerk/index", "4-дать-расписку"),
    ("/cases/*/scans", "clerk/documents", "сканы"),
    ("/cases/*/signatures", "clerk/requests", "электронная-подпись"),
    ("/cases/*", "clerk/index", "5-вести-дело"),
    ("/cases", "clerk/work", "список-дел"),
    ("/complaints", "clerk/complaints", ""),
    ("/courier", "clerk/offices", "курьеру"),
    ("/desk", "clerk/index", "2-вызвать-посетителя"),
    ("/director", "clerk/roles", "директор-сети"),
    ("/guides", "clerk/documents", "реестры-жалобы-запросы-подсказки"),
    ("/handing-out", "clerk/index", "6-выдать-результат"),
    ("/head/absences", "head/index", "отсутствия"),
    ("/head/deadlines", "head/index", "сроки-дел"),
    ("/head/machine", "head/index", "работа-без-связи"),
    ("/head/reports", "head/index", "отчёты"),
    ("/head/signs", "head/index", "признаки-проблем"),
    ("/head", "head/index", ""),
    ("/inbox", "clerk/documents", "передача-в-орган-и-входящие-заявления"),
    ("/migration", "administrator/migration", ""),
    ("/privacy", "security-officer/privacy", ""),
    ("/reception", "clerk/index", "3-принять-документы"),
    ("/region", "clerk/offices", ""),
    ("/registers", "clerk/documents", "реестры-жалобы-запросы-подсказки"),
    ("/requests", "clerk/requests", ""),
    ("/services/import", "administrator/import", ""),
    ("/services", "administrator/services", ""),
    ("/tasks", "clerk/offline", ""),
    ("/today", "clerk/work", "страница-сегодня"),
    ("/transfers", "clerk/documents", "передача-в-орган-и-входящие-заявления"),
];

pub fn routes() -> Pages {
    Pages::new().route("/manual/{*file}", ANYONE, get(serve))
}

async fn serve(State(app): State<Arc<App>>, visit: Visit, mut request: Request) -> PageResult {
    let text = visit.l.t("В руководстве нет такой страницы", "The manual has no such page");
    let missing = || PageError { status: StatusCode::NOT_FOUND, ..PageError::new(visit.l, text) };
    let folder = app.settings.manual.as_ref().ok_or_else(missing)?;
    *request.uri_mut() = request.uri().path().replacen(ROOT, "", 1).parse().map_err(|_| missing())?;
    let found = ServeDir::new(folder).append_index_html_on_directories(false).try_call(request).await;
    let mut file = found.ok().filter(|file| file.status() != StatusCode::NOT_FOUND).ok_or_else(missing)?;
    file.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(file.map(Body::new).into_response())
}

/// Renders the link to the section about the present page, if the manual is installed.
pub fn link(visit: &Visit, path: &str) -> Html {
    let is_installed =
        visit.app.settings.manual.as_ref().is_some_and(|site| site.join("index.html").is_file());
    html! { @if is_installed {
        a #help href=(address(visit.l, path)) target="okno-manual" { (visit.l.t("Справка", "Help")) }
    } }
}

fn address(l: Language, path: &str) -> String {
    let matches = |start: &str| {
        let mut parts = path.split('/');
        start.split('/').all(|own| parts.next().is_some_and(|part| own == part || own == "*"))
    };
    match SECTIONS.iter().find(|(start, ..)| matches(start)) {
        None => format!("{ROOT}/{}/index.html", l.tag()),
        // The other readers' pages exist only in Russian.
        Some((_, page, _)) if l == Language::English && page.starts_with("administrator/") => {
            format!("{ROOT}/en/{page}.html")
        }
        Some((_, page, "")) => format!("{ROOT}/ru/{page}.html"),
        Some((_, page, anchor)) => format!("{ROOT}/ru/{page}.html#{anchor}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_section_is_in_the_manual() {
        let docs = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
        for (start, page, anchor) in SECTIONS {
            let file = page.replace("/index", "/README").replace("administrator/", "administrator/ru/");
            let text = std::fs::read_to_string(docs.join(file + ".md")).expect(page);
            let mut anchors = text.lines().filter_map(|line| line.strip_prefix("## ")).map(|heading| {
                heading
                    .to_lowercase()
                    .replace(' ', "-")
                    .replace(|c: char| !c.is_alphanumeric() && c != '-', "")
            });
            assert!(anchor.is_empty() || anchors.any(|own| own == *anchor), "{page}#{anchor}");
            assert!(address(Language::Russian, start).ends_with(anchor), "an earlier row hides {start}");
        }
    }

    #[test]
    fn every_item_of_a_menu_has_a_section() {
        for role in Role::ALL {
            let links = crate::ui::menu::links(Language::Russian, Some(role), "/").into_string();
            for path in links.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next()) {
                assert_ne!(address(Language::Russian, path), "/manual/ru/index.html", "{path}");
            }
        }
    }
}
