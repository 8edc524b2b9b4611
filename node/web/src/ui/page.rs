//! The layouts of all pages. On navigation the script replaces only `main`, so that the page's WebSocket
//! stays open.

use super::{Language, labels, menu};
use crate::{assets, screens::office::banner::LinkBanner, visit::SignedIn};
use maud::{DOCTYPE, Markup, html};

const OFFICERS: &[&str] = &["officer", "head"];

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
    let officer = working && OFFICERS.contains(&signed.me.role.as_str());
    let line = LinkBanner::of(signed);
    let (tasks, at_tasks) = (line.count(), path == "/tasks");
    html! {
        body data-live=[working.then_some("/live")] {
            a.skip href="#main" { (l.t("К содержанию", "To the content")) }
            header {
                a.brand href="/" { (l.t("Окно", "Okno")) }
                nav aria-label=(l.t("Разделы", "Sections")) {
                    @if working { (menu::links(l, &signed.me.role, path)) }
                    @if officer {
                        a href="/tasks" aria-current=[at_tasks.then_some("page")] data-unless-empty[!at_tasks] hidden[!at_tasks && tasks.0.is_empty()] {
                            (l.t("Расхождения", "Tasks")) " " span #task-count { (tasks) }
                        }
                    }
                }
                div.me {
                    div { a href="/account" title=(signed.me.name) { (signed.me.name) } small { (labels::role(l, &signed.me.role)) } }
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
