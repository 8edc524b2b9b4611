//! File handling in pages: upload fields, download links and page images (docs/administrator/scans.md).
//!
//! To accept files, a screen puts a [`field`] into a form with `enctype="multipart/form-data"`, routes it
//! with [`upload_route`] to a path below `/files/` (where the service worker allows more time), and extracts
//! [`UploadForm`].
//!
//! Code map:
//! - `upload_form`: a form with its files, submitted with or without the script.
//! - `pieces`: the script's chunked uploads.
//! - `download`: downloads and page images.

mod download;
mod pieces;
mod upload_form;

pub use upload_form::UploadForm;

use crate::{prelude::*, server::App};
use axum::{extract::DefaultBodyLimit, handler::Handler, routing::MethodRouter};
use okno_client::v1::FileRef;
use std::sync::Arc;

/// The file extensions that the browser's dialog offers by default. The cluster validates files by their
/// content.
pub const SCANS: &str = ".pdf,.jpg,.jpeg,.png,.tif,.tiff,.heic,.heif,.webp,.bmp,.xml,.sig,.p7s";
/// The extensions of [`SCANS`] that have pages.
pub const SHEETS: &str = ".pdf,.jpg,.jpeg,.png,.tif,.tiff,.heic,.heif,.webp,.bmp";
pub const SIGNATURES: &str = ".sig,.p7s,.sgn";
/// The media type of a detached signature.
pub const SIGNATURE: &str = "application/pkcs7-signature";
/// The maximum size of a form with files, which is streamed in chunks. The cluster's own file size limit
/// never exceeds it.
const FORM_BYTES_MAX: usize = 1 << 30;

pub fn routes() -> Pages {
    Pages::new()
        .route("/files/uploads/piece", STAFF, post(pieces::piece))
        .route("/files/uploads/finish", STAFF, post(pieces::finish))
        .route("/files/{id}", STAFF, get(download::download))
        .route("/files/{id}/pages/{page}", STAFF, get(download::picture))
}

/// Returns the office for which a person uploads. Those who edit services upload only official blanks, which
/// belong to all offices.
fn upload_office(signed: &SignedIn) -> PageResult<String> {
    if signed.is_among(EDITORS) {
        Ok("*".to_owned())
    } else if signed.is_among(AUTHORITIES) {
        Ok(String::new())
    } else {
        Ok(signed.office()?.code.clone())
    }
}

/// Builds the POST route for a handler that extracts [`UploadForm`], with the larger body limit.
pub fn upload_route<H: Handler<T, Arc<App>>, T: 'static>(handler: H) -> MethodRouter<Arc<App>> {
    post(handler).layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
}

/// Renders a file input. Uploading starts as soon as files are chosen, and a submitted form waits for it to
/// finish.
pub fn field(name: &str, label: &str, accept: &str, many: bool) -> Html {
    html! {
        div.field {
            label for=(name) { (label) }
            input id=(name) type="file" name=(name) accept=(accept) multiple[many] data-upload;
        }
    }
}

/// Renders a file input as a single button, for a form with `data-at-once`. Such a form submits itself when
/// the upload finishes, even if the officer has moved on.
///
/// `about` distinguishes the button from similar ones for screen readers. `form` is the id of its form, if
/// the button is outside it.
pub fn button(name: &str, id: &str, words: &str, about: &str, accept: &str, form: Option<&str>) -> Html {
    let about = html! { @if !about.is_empty() { span.unseen { ": " (about) } } };
    html! {
        span.choose {
            input id=(id) type="file" name=(name) accept=(accept) multiple form=[form] data-upload;
            label for=(id) { (words) (about) }
            button.small.unscripted form=[form] { "OK" (about) }
        }
    }
}

/// Returns a file's download URL. Links to it must have the `download` attribute.
pub fn link(file: &FileRef) -> String {
    url_with(&format!("/files/{}", file.id), &[("name", &file.name)])
}

/// Returns the URL of one page of a file, rendered as a JPEG. `turn` is the rotation in degrees.
pub fn page_image_url(file: &str, page: u32, turn: u32, full: bool) -> String {
    format!("/files/{file}/pages/{page}?turn={turn}&full={full}")
}

/// Converts a file reference to the form that commands take.
pub fn named(file: &FileRef) -> v1::NamedFile {
    v1::NamedFile { id: file.id.clone(), name: file.name.clone() }
}

/// Formats a file size, e.g. `240 КБ` or `1,5 МБ`.
pub fn size(l: Language, bytes: u64) -> String {
    match bytes.div_ceil(1_024) {
        small @ ..1_024 => format!("{small} {}", l.t("КБ", "KB")),
        large => {
            format!("{}{}{} {}", large / 1_024, l.t(",", "."), large % 1_024 * 10 / 1_024, l.t("МБ", "MB"))
        }
    }
}

/// Removes directories and control characters from a file name, and truncates its stem to fit the cluster's
/// limit of 120 characters.
fn sanitize_name(name: &str) -> String {
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default().trim();
    let (stem, extension) =
        name.rfind('.').filter(|at| name.len() - at <= 8).map_or((name, ""), |at| name.split_at(at));
    stem.chars().take(110).chain(extension.chars()).filter(|letter| !letter.is_control()).collect()
}
