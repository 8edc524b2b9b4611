//! Printed forms in pages (`docs/administrator/forms.md`). A sheet is the rendered HTML of a form.
//!
//! - This module: displaying a sheet, a stored sheet, and the sheet of a consultation.
//! - `case`: the forms printed for a case.
//! - `all`: the forms of a reception in one print job.
//! - `copy`: paper copies of electronic documents (R-C8).
//!
//! Regions write their own templates, so a sheet is never embedded in a page directly. The script writes it
//! into a sandboxed frame that has its own content security policy and cannot run scripts, submit forms or
//! navigate.

mod all;
mod case;
mod copy;

pub use all::{print_all_button, receipts, together};
pub use case::{beside_receipt, list, outdated_receipt, section, stored_sheet, withdrawal_button};

use crate::{assets, prelude::*};

pub fn routes() -> Pages {
    Pages::new()
        .route("/print/{file}", CLERKS, get(show_stored))
        .route("/consultation", CLERKS, get(consultation))
        .merge(all::routes())
        .merge(case::routes())
        .merge(copy::routes())
}

/// Renders a sheet as it will be printed. If `print` is set, it prints as soon as the page opens.
pub fn sheet(l: Language, html: &str, print: bool) -> Html {
    html! {
        p.note.unprinted #sheet-broken hidden role="alert" {
            (l.t("Не все страницы загрузились, печатать нельзя. Обновите страницу.", "Not all pages have loaded: it cannot be printed. Reload the page."))
        }
        // `allow-same-origin` lets the page's script write into the frame. Nothing inside can exploit it,
        // because scripts do not run there.
        iframe.sheet title=(l.t("Бланк", "The form")) sandbox="allow-same-origin allow-modals" tabindex="-1"
            data-frame=(assets::frame()) data-sheet=(html) data-print[print] {}
        p.sheet-advice { (l.t(
            "Из меню браузера этот бланк печатается неверно. Закройте это окно и нажмите Ctrl+P или кнопку печати на странице.",
            "The browser's menu cannot print this form correctly. Close this dialog and press Ctrl+P or the page's print button.",
        )) }
    }
}

/// Renders the button that prints the page's sheet.
pub fn button(label: &str) -> Html {
    html! { button type="button" data-print-now data-key="F9" autofocus { (label) " " kbd { "F9" } } }
}

/// Returns the URL that prints a stored sheet. `back` is the page to return to afterwards.
pub fn print_url(file: Option<&v1::FileRef>, back: &str) -> String {
    url_with(&format!("/print/{}", file.map_or("", |file| &file.id)), &[("print", "1"), ("back", back)])
}

/// Returns `path` if it is a local path that no browser could interpret as another host.
fn local_path(path: &str) -> Option<&str> {
    let plain = path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    (plain && path.starts_with('/') && !path.starts_with("//")).then_some(path)
}

pub(super) fn printed(signed: &SignedIn, title: &str, html: &str, notes: Html, query: &PrintQuery) -> Html {
    let l = signed.l;
    let content = html! {
        h1.unseen { (title) }
        p.after.unprinted {
            (button(l.t("Напечатать", "Print"))) " "
            @if let Some(back) = local_path(&query.back) { a #back href=(back) { (l.t("Назад", "Back")) } }
        }
        (notes)
        (sheet(l, html, !query.print.is_empty()))
    };
    page::full(signed, title, content)
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct PrintQuery {
    /// If it is non-empty, the sheet prints as soon as the page opens.
    print: String,
    back: String,
    /// True if the sheet is the plain application because the office lacks the official blank.
    blank_missing: bool,
    /// The service code of a consultation sheet.
    service: String,
    number: u32,
}

async fn show_stored(
    signed: SignedIn,
    Path(file): Path<String>,
    Query(query): Query<PrintQuery>,
) -> PageResult<Html> {
    let html = signed.call(v1::GetSheetRequest { file, read: None }).await?.sheet;
    let notes = html! { @if query.blank_missing { (case::blank_missing(signed.l)) } };
    Ok(printed(&signed, signed.l.t("Печать бланка", "Printing a form"), &html, notes, &query))
}

async fn consultation(signed: SignedIn, Query(query): Query<PrintQuery>) -> PageResult<Html> {
    let request = v1::RenderConsultationRequest {
        office: signed.office()?.code.clone(),
        service: query.service.clone(),
        number: query.number,
        note: String::new(),
    };
    let html = signed.call(request).await?.sheet;
    Ok(printed(&signed, signed.l.t("Памятка о консультации", "Consultation"), &html, html! {}, &query))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_return_url_stays_on_our_pages() {
        assert_eq!(local_path("/cases/1?a=b"), Some("/cases/1?a=b"));
        for other in ["", "//other.example", "/\\other.example", "/\t/other.example", "javascript:1"] {
            assert_eq!(local_path(other), None, "{other}");
        }
    }
}
