//! The layouts of all pages. On navigation the script replaces only `main`, so that the page's WebSocket
//! stays open.

use super::{Language, labels, menu, site};
use crate::{
    assets,
    look::{self, Look},
    screens::office::banner::LinkBanner,
    visit::SignedIn,
};
use axum::response::Redirect;
use maud::{DOCTYPE, Html, html};

/// The styles and scripts that a page loads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Usual,
    /// Reports are denser and follow the device's dark mode.
    Figures,
    /// The public site loads less, and follows the choices of a reader with poor sight.
    Site,
}

fn document(l: Language, title: &str, kind: Kind, body: Html) -> Html {
    let look = Look::current();
    let (style, script, icon, owner) = match kind {
        Kind::Site => (assets::site_style(), assets::site_script(), look.emblem(), look.name(l)),
        Kind::Usual | Kind::Figures => (
            assets::style(),
            assets::script(),
            assets::icon(),
            look.own_name(l).unwrap_or(l.t("Окно", "Okno")),
        ),
    };
    html! {
        (DOCTYPE)
        html lang=(l.tag()) data-figures[kind == Kind::Figures] data-site[kind == Kind::Site] {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · " (owner) }
                link rel="stylesheet" href=(style);
                link rel="stylesheet" href=(look::STYLE);
                link rel="icon" href=(icon);
                script src=(script) defer {}
            }
            (body)
        }
    }
}

/// Renders a page with no menu, for users who are not signed in.
pub fn bare(l: Language, title: &str, content: Html) -> Html {
    let look = Look::current();
    let body = html! {
        body.bare { main #main tabindex="-1" {
            @if look.own_name(l).is_some() { div.wordmark { (site::wordmark(l, &look)) } }
            (content)
        } }
    };
    document(l, title, Kind::Usual, body)
}

/// Renders a page for visitors. `class` selects its styling: `kiosk` and `board` fill a device's screen, and any
/// other page gets the site's header and footer. `live` is the URL of its WebSocket if it has one, and `lost` is the
/// message displayed while the system is unreachable.
pub fn visitors(
    l: Language,
    title: &str,
    class: &str,
    live: Option<&str>,
    lost: &str,
    content: Html,
) -> Html {
    let on_site = !class.split(' ').any(|one| one == "kiosk" || one == "board");
    let look = Look::current();
    let body = html! {
        body class={ (class) @if on_site { " site" } } data-live=[live] {
            @if on_site { (site::header(l, &look)) }
            main #main tabindex="-1" { (content) }
            @if on_site { (site::footer(l, &look)) }
            p #offline hidden role="alert" { (lost) }
        }
    };
    document(l, title, if on_site { Kind::Site } else { Kind::Usual }, body)
}

/// Renders a page for a signed-in person, with the role's menu and, for officers and heads, the queue strip.
pub fn full(signed: &SignedIn, title: &str, content: Html) -> Html {
    document(signed.l, title, Kind::Usual, staff_body(signed, content))
}

/// Like [`full`], for a page of figures.
pub fn figures(signed: &SignedIn, title: &str, content: Html) -> Html {
    document(signed.l, title, Kind::Figures, staff_body(signed, content))
}

/// The query parameter with which a staff's page confirms a change.
const SAVED: &str = "saved=true";

/// Returns the address at which a staff's page confirms that a change is saved. `address` may have a query and an anchor.
pub fn saved_at(address: &str) -> String {
    let (page, anchor) = address.split_at(address.find('#').unwrap_or(address.len()));
    if is_saved(page) {
        return address.to_owned();
    }
    format!("{page}{}{SAVED}{anchor}", if page.contains('?') { '&' } else { '?' })
}

/// Leads to [`saved_at`].
pub fn saved(address: &str) -> Redirect {
    Redirect::to(&saved_at(address))
}

fn is_saved(address: &str) -> bool {
    address.split(['?', '&']).any(|parameter| parameter == SAVED)
}

fn staff_body(signed: &SignedIn, content: Html) -> Html {
    let l = signed.l;
    let path = signed.visit.path.split('?').next().unwrap_or_default();
    // Hide the menu until the password and second factor have been set up.
    let working = !signed.me.password_due && !signed.me.second_factor_due;
    let officer = working && signed.is_among(crate::roles::CLERKS);
    let (line, look) = (LinkBanner::of(signed), Look::current());
    let (tasks, at_tasks) = (line.count(), path == "/tasks");
    html! {
        body data-live=[working.then_some("/live")] {
            a.skip href="#main" { (l.t("К содержанию", "Skip to the content")) }
            header {
                a.brand href="/" { (l.t("Окно", "Okno")) }
                nav aria-label=(l.t("Разделы", "Sections")) {
                    @if working { (menu::links(l, signed.role(), path)) }
                    // The list of cases has this search in its own heading.
                    @if working && signed.is_among(crate::roles::CASE_READERS) && path != "/cases" {
                        @let label = l.t("Найти дело: фамилия или номер", "Find a case: a name or a number");
                        form method="post" action="/cases" data-personal {
                            input #sought type="search" name="sought" aria-label=(label) placeholder=(label) autocomplete="off" spellcheck="false";
                        }
                    }
                }
                (crate::manual::link(&signed.visit, path))
                div.me data-person=(signed.me.id) {
                    div { a href="/account" title=(signed.me.name) { (signed.me.name) } small { (labels::role(l, &signed.me.role)) } }
                    form method="post" action="/sign-out" { (super::parts::request()) button.plain { (l.t("Выйти", "Sign out")) } }
                }
            }
            section #line aria-label=(l.t("Связь офиса с центром", "The office's line")) { (line.markup) }
            @if officer {
                nav #conflicts.unprinted aria-label=(l.t("После работы без связи", "After offline work")) {
                    a href="/tasks" aria-current=[at_tasks.then_some("page")] data-unless-empty[!at_tasks] hidden[!at_tasks && crate::ui::is_blank(&tasks)] {
                        (l.t("Расхождения", "Tasks")) " " span #task-count { (tasks) }
                    }
                }
            }
            p #line-said.unseen role="status" { (line.announcement) }
            div #notices aria-live="polite" {}
            @if officer { section #strip aria-label=(l.t("Очередь", "Queue")) {} }
            main #main tabindex="-1" {
                (content)
                @if is_saved(&signed.visit.path) { div #saved.unprinted { (super::parts::note(l, true, l.t("Изменения сохранены", "Your changes are saved"))) } }
            }
            @if let Some(name) = look.own_name(l) { footer.owner { (name) } }
            p #offline hidden role="alert" { (l.t("Нет связи. Введённое сохранится, страница продолжит сама.", "No connection. What you typed is kept; the page goes on by itself.")) }
        }
    }
}

#[test]
fn a_confirmation_keeps_the_query_and_the_anchor() {
    assert_eq!(saved_at("/cases/1#papers"), "/cases/1?saved=true#papers");
    assert_eq!(saved_at(&saved_at("/head/absences?office=a")), "/head/absences?office=a&saved=true");
}
