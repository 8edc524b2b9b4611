//! A centre's records: registers (R-C12), requests handled by letter or phone (R-C19),
//! and guides to services (R-C15).

mod define;
mod entries;
pub mod guides;
pub mod public;
pub mod requests;
mod services;

use crate::prelude::*;
use okno_client::v1::ColumnKind;

pub fn routes() -> Pages {
    Pages::new()
        .merge(define::routes())
        .merge(entries::routes())
        .merge(guides::routes())
        .merge(public::routes())
        .merge(requests::routes())
}

/// The query parameters of a list: the search text and the page.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ListQuery {
    q: String,
    /// The page token.
    page: String,
}

/// Renders a search box. A `personal` search is posted, so that it stays out of URLs.
fn search(l: Language, (action, personal): (&str, bool), search_text: &str, hint: &str) -> Html {
    html! {
        form.looking role="search" method=(if personal { "post" } else { "get" }) action=(action) data-personal[personal] {
            label.unseen for="q" { (l.t("Что найти", "What to find")) }
            div.search {
                input #q name="q" type="search" value=(search_text) autocomplete="off" aria-describedby="q-hint";
                button { (l.t("Найти", "Find")) }
            }
            small #q-hint { (hint) }
        }
    }
}

/// Renders the link to a list's next page, if there is one.
pub(super) fn next_page_link(l: Language, path: &str, params: &[(&str, &str)], token: &str) -> Html {
    let next = url_with(path, &[params, &[("page", token)]].concat());
    html! { @if !token.is_empty() { p.onward { a.button.second #further href=(next) { (l.t("Дальше", "Next")) } } } }
}

/// Formats a register value for display, according to its column's kind.
fn display_value(l: Language, column: &v1::RegisterColumn, text: Option<&String>) -> String {
    let text = text.map_or("", String::as_str);
    match column.kind() {
        ColumnKind::Date => time::day(text),
        ColumnKind::Number if l == Language::Russian => text.replace('.', ","),
        _ => text.to_owned(),
    }
}

/// Renders one page of a register's entries with its search box. If `linked` is set, each entry links to its
/// own page below `path`.
fn listing(
    l: Language,
    (path, linked): (&str, bool),
    register: &v1::Register,
    entries: &[v1::RegisterEntry],
    (search_text, next): (&str, &str),
) -> Html {
    let hint = l.t(
        "Начала слов в любом порядке или номер записи: № 12",
        "Beginnings of words, or an entry's number: # 12",
    );
    let find = format!("{path}/find");
    html! {
        (search(l, (&find, true), search_text, hint))
        @if !entries.is_empty() {
            div.sideways tabindex="0" role="region" aria-label=(l.t("Записи", "Entries")) { table #entries {
                thead { tr { th { "№" } @for column in &register.columns { th { (column.name) } } } }
                tbody { @for entry in entries { tr.struck[entry.struck] {
                    th scope="row" {
                        @if linked { a href=(format!("{path}/{}", entry.number)) { span.unseen { (l.t("Запись ", "Entry ")) } (entry.number) } }
                        @else { (entry.number) }
                        @if entry.struck { " " (Tag::Late.of(l.t("исключена", "struck out"))) }
                    }
                    @for column in &register.columns { td { (display_value(l, column, entry.values.get(&column.code))) } }
                } } }
            } }
        } @else if !next.is_empty() { (empty_message(l.t("В этой части реестра ничего нет, поиск можно продолжить.", "Nothing in this part of the register; the search can go on.")))
        } @else if search_text.is_empty() { (empty_message(l.t("Записей нет.", "There are no entries.")))
        } @else { (empty_message(l.t("Ничего не найдено.", "Nothing was found."))) }
        @if search_text.is_empty() { (next_page_link(l, path, &[], next)) } @else if !next.is_empty() {
            form.onward method="post" action=(find) data-personal {
                input type="hidden" name="q" value=(search_text);
                button.second #further name="page" value=(next) { (l.t("Дальше", "Next")) }
            }
        }
    }
}

/// Renders a table of registers, each linking to its page below `path`.
fn registers(l: Language, path: &str, registers: &[v1::Register]) -> Html {
    html! {
        @if registers.is_empty() { (empty_message(l.t("Реестров пока нет.", "There are no registers yet."))) } @else {
            table #registers {
                (columns(l, &[Column::Text("Реестр", "Register"), Column::Text("Кому открыт", "Open to"), Column::Number("Записей", "Entries")]))
                tbody { @for one in registers { tr {
                    th scope="row" {
                        a href=(format!("{path}/{}", one.code)) { (one.name) }
                        @if one.closed { " " (Tag::Plain.of(l.t("закрыт", "closed"))) }
                    }
                    td { (if one.public { l.t("всем", "everybody") } else { l.t("сотрудникам", "staff") }) }
                    td.number { (one.entries) }
                } } }
            }
        }
    }
}
