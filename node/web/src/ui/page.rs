//! The layouts of all pages. On navigation the script replaces only `main`, so that the page's WebSocket
//! stays open.

use super::{Language, labels};
use crate::{
    assets,
    screens::{audit, office::banner::LinkBanner},
    visit::{EDITOR_ROLES, SignedIn},
};
use maud::{DOCTYPE, Markup, html};

/// A menu item: its path, its Russian and English labels, and the roles that see it.
type MenuItem = (&'static str, &'static str, &'static str, &'static [&'static str]);

const OFFICERS: &[&str] = &["officer", "head"];
const HEADS: &[&str] = &["head"];
const ADMINS: &[&str] = &["administrator"];

const MENU: &[MenuItem] = &[
    ("/desk", "Приём", "Reception", OFFICERS),
    ("/inbox", "Входящие", "Inbox", OFFICERS),
    ("/cases", "Дела", "Cases", OFFICERS),
    ("/transfers", "Передача", "Transfer", OFFICERS),
    ("/handing-out", "Выдача", "Handing out", OFFICERS),
    ("/requests", "Запросы", "Requests", OFFICERS),
    ("/registers", "Реестры", "Registers", OFFICERS),
    ("/complaints", "Жалобы", "Complaints", OFFICERS),
    ("/guides", "Подсказки", "Guides", OFFICERS),
    ("/head", "Показатели", "Figures", HEADS),
    ("/admin/people", "Сотрудники", "People", ADMINS),
    ("/admin/offices", "Офисы и окна", "Offices and windows", ADMINS),
    ("/admin/queue", "Очередь", "Queue", ADMINS),
    ("/services", "Услуги", "Services", EDITOR_ROLES),
    ("/admin/catalogue", "Каталог", "Catalogue", ADMINS),
    ("/admin/guides", "Подсказки", "Guides", ADMINS),
    ("/admin/registers", "Реестры", "Registers", ADMINS),
    ("/admin/forms", "Бланки", "Forms", ADMINS),
    ("/admin/devices", "Устройства", "Devices", ADMINS),
    ("/admin/grants", "Права систем", "Grants", ADMINS),
    ("/admin/machines", "Серверы офисов", "Office machines", ADMINS),
    ("/head/reports", "Отчёты", "Reports", &["administrator", "auditor"]),
    ("/audit", "Аудит", "Audit", audit::READERS),
    ("/privacy", "Персональные данные", "Personal data", crate::screens::privacy::RESPONSIBLE),
    ("/admin/cluster", "Система", "System", ADMINS),
];

/// `figures` selects the styles of reports, which are denser and follow the device's dark mode.
fn document(l: Language, title: &str, figures: bool, body: Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang=(l.tag()) data-figures[figures] {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · " (l.t("Окно", "Okno")) }
                link rel="stylesheet" href=(assets::style());
                link rel="icon" href=(assets::icon());
                script src=(assets::script()) defer {}
            }
            (body)
        }
    }
}

/// Renders a page with no menu, for users who are not signed in.
pub fn bare(l: Language, title: &str, content: Markup) -> Markup {
    document(l, title, false, html! { body.bare { main #main tabindex="-1" { (content) } } })
}

/// Renders a page for visitors: the kiosk, the board or a public page. `class` selects its styling, `live` is
/// the URL of its WebSocket if it has one, and `lost` is the message displayed while the system is
/// unreachable.
pub fn visitors(
    l: Language,
    title: &str,
    class: &str,
    live: Option<&str>,
    lost: &str,
    content: Markup,
) -> Markup {
    let body = html! {
        body class=(class) data-live=[live] {
            main #main tabindex="-1" { (content) }
            p #offline hidden role="alert" { (lost) }
        }
    };
    document(l, title, false, body)
}

/// Renders a page for a signed-in person, with the role's menu and, for officers and heads, the queue strip.
pub fn full(signed: &SignedIn, title: &str, content: Markup) -> Markup {
    document(signed.l, title, false, staff_body(signed, content))
}

/// Like [`full`], for a page of figures.
pub fn figures(signed: &SignedIn, title: &str, content: Markup) -> Markup {
    document(signed.l, title, true, staff_body(signed, content))
}

fn staff_body(signed: &SignedIn, content: Markup) -> Markup {
    let l = signed.l;
    let path = signed.visit.path.split('?').next().unwrap_or_default();
    // Hide the menu until the password and second factor have been set up.
    let working = !signed.me.password_due && !signed.me.second_factor_due;
    let menu = MENU.iter().filter(|(.., roles)| working && roles.contains(&signed.me.role.as_str()));
    let officer = working && OFFICERS.contains(&signed.me.role.as_str());
    let line = LinkBanner::of(signed);
    let (tasks, at_tasks) = (line.count(), path == "/tasks");
    html! {
        body data-live=[working.then_some("/live")] {
            a.skip href="#main" { (l.t("К содержанию", "To the content")) }
            header {
                nav aria-label=(l.t("Разделы", "Sections")) {
                    @for (address, russian, english, _) in menu {
                        a href=(address) aria-current=[path.starts_with(address).then_some("page")] { (l.t(russian, english)) }
                    }
                    @if officer {
                        a href="/tasks" aria-current=[at_tasks.then_some("page")] data-unless-empty[!at_tasks] hidden[!at_tasks && tasks.0.is_empty()] {
                            (l.t("Расхождения", "Tasks")) " " span #task-count { (tasks) }
                        }
                    }
                }
                div.me {
                    a href="/account" { (signed.me.name) }
                    " " small { (labels::role(l, &signed.me.role)) }
                    form method="post" action="/sign-out" { (super::parts::request()) button.plain { (l.t("Выйти", "Sign out")) } }
                }
            }
            section #line aria-label=(l.t("Связь офиса с центром", "The office's line")) { (line.markup) }
            p #line-said.unseen role="status" { (line.announcement) }
            div #notices aria-live="polite" {}
            @if officer { section #strip aria-label=(l.t("Очередь", "Queue")) {} }
            main #main tabindex="-1" { (content) }
            p #offline hidden role="alert" { (l.t("Нет связи. Введённое сохранится, страница продолжит сама.", "No connection. What you typed is kept; the page goes on by itself.")) }
        }
    }
}
