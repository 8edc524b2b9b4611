//! Files in pages: the fields that upload them, links that download them, pictures of their pages (docs/administrator/scans.md).
//!
//! A screen that takes files puts a [`field`] into a form with `enctype="multipart/form-data"`, routes it by [`receives`] to an address
//! below `/files/` (where the worker is patient), and takes [`Brought`].
//!
//! Code map
//! - `brought` a form with its files, sent with or without the script · `pieces` the script's uploads · `out` downloads and pictures

mod brought;
mod out;
mod pieces;

pub use brought::Brought;

use super::address;
use crate::{server::App, ui::Language};
use axum::{
    Router,
    extract::DefaultBodyLimit,
    handler::Handler,
    routing::{MethodRouter, get, post},
};
use maud::{Markup, html};
use okno_client::v1::{self, FileRef};
use std::sync::Arc;

/// What the browser's dialogue offers first; the cluster judges by content.
pub const SCANS: &str = ".pdf,.jpg,.jpeg,.png,.tif,.tiff,.xml,.sig,.p7s";
pub const SIGNATURES: &str = ".sig,.p7s,.sgn";
/// The media type of a detached signature.
pub const SIGNATURE: &str = "application/pkcs7-signature";
/// Bytes of a form with its files, which pass through in pieces. The cluster's limit of a file is at most this.
const FORM_BYTES_MAX: usize = 1 << 30;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/files/uploads/piece", post(pieces::piece))
        .route("/files/uploads/finish", post(pieces::finish))
        .route("/files/{id}", get(out::download))
        .route("/files/{id}/pages/{page}", get(out::picture))
}

/// The route of a handler that takes [`Brought`].
pub fn receives<H: Handler<T, Arc<App>>, T: 'static>(handler: H) -> MethodRouter<Arc<App>> {
    post(handler).layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
}

/// A field for files. Their upload begins when they are chosen; the form, once sent, waits for its end.
pub fn field(name: &str, label: &str, accept: &str, many: bool) -> Markup {
    html! {
        div.field {
            label for=(name) { (label) }
            input id=(name) type="file" name=(name) accept=(accept) multiple[many] data-upload;
        }
    }
}

/// The same as one button, for a form with `data-at-once`: that sends itself when the files are there, wherever the officer is by then.
/// `about` tells this button from its like; `form` is the id of its form, if it stands outside.
pub fn button(name: &str, id: &str, words: &str, about: &str, accept: &str, form: Option<&str>) -> Markup {
    let about = html! { @if !about.is_empty() { span.unseen { ": " (about) } } };
    html! {
        span.choose {
            input id=(id) type="file" name=(name) accept=(accept) multiple form=[form] data-upload;
            label for=(id) { (words) (about) }
            button.small.unscripted form=[form] { "OK" (about) }
        }
    }
}

/// Where a file is downloaded; links to it carry `download`.
pub fn link(file: &FileRef) -> String {
    address(&format!("/files/{}", file.id), &[("name", &file.name)])
}

/// Where a page is shown as a JPEG; `turn` is in degrees.
pub fn picture(file: &str, page: u32, turn: u32, full: bool) -> String {
    format!("/files/{file}/pages/{page}?turn={turn}&full={full}")
}

/// As commands name a file.
pub fn named(file: &FileRef) -> v1::NamedFile {
    v1::NamedFile { id: file.id.clone(), name: file.name.clone() }
}

/// `240 КБ`, `1,5 МБ`.
pub fn size(l: Language, bytes: u64) -> String {
    match bytes.div_ceil(1_024) {
        small @ ..1_024 => format!("{small} {}", l.t("КБ", "KB")),
        large => {
            format!("{}{}{} {}", large / 1_024, l.t(",", "."), large % 1_024 * 10 / 1_024, l.t("МБ", "MB"))
        }
    }
}

/// A name without folders and control signs, cut before its ending to fit the cluster's 120 characters.
fn plain(name: &str) -> String {
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default().trim();
    let (stem, ending) =
        name.rfind('.').filter(|at| name.len() - at <= 8).map_or((name, ""), |at| name.split_at(at));
    stem.chars().take(110).chain(ending.chars()).filter(|letter| !letter.is_control()).collect()
}
