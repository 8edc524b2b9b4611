//! Printed forms in pages (`docs/administrator/forms.md`). A sheet is the rendered HTML of a form.
//!
//! - This module: displaying a sheet, a stored sheet, and the sheet of a consultation.
//! - `case`: the forms printed for a case.
//! - `copy`: paper copies of electronic documents (R-C8).
//!
//! Regions write their own templates, so a sheet is never embedded in a page directly. The script writes it
//! into a sandboxed frame that has its own content security policy and cannot run scripts, submit forms or
//! navigate.

mod case;
mod copy;

pub use case::{beside_receipt, kept_once, list, section};

use super::address;
use crate::{
    assets,
    error::Shown,
    server::App,
    ui::{Language, page},
    visit::Signed,
};
use axum::{
    Router,
    extract::{Path, Query},
    routing::get,
};
use maud::{Markup, html};
use okno_client::v1;
use serde::Deserialize;
use std::sync::Arc;

const WORKERS: &[&str] = &["officer", "head"];

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/print/{file}", get(kept))
        .route("/consultation", get(consultation))
        .merge(case::routes())
        .merge(copy::routes())
}

/// Renders a sheet as it will be printed. If `print` is set, it prints as soon as the page opens.
pub fn sheet(l: Language, html: &str, print: bool) -> Markup {
    html! {
        p.note.unprinted #sheet-broken hidden role="alert" {
            (l.t("Не все страницы загрузились, печатать нельзя. Обновите страницу.", "Not all pages have loaded: it cannot be printed. Reload the page."))
        }
        // `allow-same-origin` lets the page's script write into the frame. Nothing inside can exploit it,
        // because scripts do not run there.
        iframe.sheet title=(l.t("Бланк", "The form")) sandbox="allow-same-origin allow-modals" tabindex="-1"
            data-frame=(assets::frame()) data-sheet=(html) data-print[print] {}
    }
}

/// Renders the button that prints the page's sheet.
pub fn button(words: &str) -> Markup {
    html! { button type="button" data-print-now data-key="F9" autofocus { (words) " " kbd { "F9" } } }
}

/// Returns the URL that prints a stored sheet. `back` is the page to return to afterwards.
pub fn printing(file: Option<&v1::FileRef>, back: &str) -> String {
    address(&format!("/print/{}", file.map_or("", |file| &file.id)), &[("print", "1"), ("back", back)])
}

/// Returns `path` if it is a local path that no browser could interpret as another host.
fn own(path: &str) -> Option<&str> {
    let plain = path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    (plain && path.starts_with('/') && !path.starts_with("//")).then_some(path)
}

fn printed(signed: &Signed, title: &str, html: &str, ask: &Ask) -> Markup {
    let l = signed.l;
    let content = html! {
        h1.unseen { (title) }
        p.after.unprinted {
            (button(l.t("Напечатать", "Print"))) " "
            @if let Some(back) = own(&ask.back) { a #back href=(back) { (l.t("Назад", "Back")) } }
        }
        (sheet(l, html, !ask.print.is_empty()))
    };
    page::full(signed, title, content)
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Ask {
    /// If it is non-empty, the sheet prints as soon as the page opens.
    print: String,
    back: String,
    /// The service code of a consultation sheet.
    service: String,
    number: u32,
}

async fn kept(signed: Signed, Path(file): Path<String>, Query(ask): Query<Ask>) -> Shown<Markup> {
    signed.needs(WORKERS)?;
    let html = signed.call(v1::GetSheetRequest { file, read: None }).await?.sheet;
    Ok(printed(&signed, signed.l.t("Печать бланка", "Printing a form"), &html, &ask))
}

async fn consultation(signed: Signed, Query(ask): Query<Ask>) -> Shown<Markup> {
    signed.needs(WORKERS)?;
    let request = v1::RenderConsultationRequest {
        office: signed.office()?.code.clone(),
        service: ask.service.clone(),
        number: ask.number,
        note: String::new(),
    };
    let html = signed.call(request).await?.sheet;
    Ok(printed(&signed, signed.l.t("Памятка о консультации", "Consultation"), &html, &ask))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_way_back_stays_on_our_pages() {
        assert_eq!(own("/cases/1?a=b"), Some("/cases/1?a=b"));
        for other in ["", "//other.example", "/\\other.example", "/\t/other.example", "javascript:1"] {
            assert_eq!(own(other), None, "{other}");
        }
    }
}
