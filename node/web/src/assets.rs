//! Static assets: the style sheet, the scripts and the service worker, all compiled into the binary. Except
//! for the worker, an asset's name contains a digest of its content, so browsers can cache it forever.

use axum::{
    extract::{Path, State},
    response::{IntoResponse, Response},
};
use http::{StatusCode, header};
use sha2::{Digest, Sha256};
use std::sync::{Arc, LazyLock};

use crate::server::App;

struct Asset {
    /// The file name including the content digest, e.g. `style-1f2e3d4c.css`.
    name: String,
    content_type: &'static str,
    text: &'static str,
}

impl Asset {
    fn new(stem: &str, extension: &str, content_type: &'static str, text: &'static str) -> Self {
        let digest = hex::encode(&Sha256::digest(text.as_bytes())[..4]);
        Self { name: format!("{stem}-{digest}.{extension}"), content_type, text }
    }
}

const STYLES: &str = concat!(
    include_str!("../assets/style/base.css"),
    include_str!("../assets/style/desk.css"),
    include_str!("../assets/style/cases.css"),
    include_str!("../assets/style/work.css"),
    include_str!("../assets/style/application.css"),
    include_str!("../assets/style/scans.css"),
    include_str!("../assets/style/signing.css"),
    include_str!("../assets/style/prints.css"),
    include_str!("../assets/style/notices.css"),
    include_str!("../assets/style/requests.css"),
    include_str!("../assets/style/handover.css"),
    include_str!("../assets/style/kiosk.css"),
    include_str!("../assets/style/board.css"),
    include_str!("../assets/style/head.css"),
    include_str!("../assets/style/public.css"),
    include_str!("../assets/style/reports.css"),
    include_str!("../assets/style/admin.css"),
    include_str!("../assets/style/registers.css"),
    include_str!("../assets/style/office.css"),
);
/// The styles and the script of the public site, which leave out what only the staff needs.
const SITE_STYLES: &str = concat!(
    include_str!("../assets/style/base.css"),
    include_str!("../assets/style/head.css"),
    include_str!("../assets/style/public.css"),
    include_str!("../assets/style/registers.css"),
    include_str!("../assets/style/site.css"),
    include_str!("../assets/style/applicant.css"),
);
const SITE_SCRIPTS: &str = concat!(
    include_str!("../assets/page.js"),
    include_str!("../assets/tabs.js"),
    include_str!("../assets/locate.js")
);
const SCRIPTS: &str = concat!(
    include_str!("../assets/page.js"),
    include_str!("../assets/tabs.js"),
    include_str!("../assets/sheets.js"),
    include_str!("../assets/uploads.js"),
    include_str!("../assets/downloads.js"),
    include_str!("../assets/scanner.js"),
    include_str!("../assets/blanks.js"),
    include_str!("../assets/signing.js")
);
const JAVASCRIPT: &str = "text/javascript; charset=utf-8";

static STYLE: LazyLock<Asset> =
    LazyLock::new(|| Asset::new("style", "css", "text/css; charset=utf-8", STYLES));
static PAGE: LazyLock<Asset> = LazyLock::new(|| Asset::new("page", "js", JAVASCRIPT, SCRIPTS));
static SITE_STYLE: LazyLock<Asset> =
    LazyLock::new(|| Asset::new("site", "css", "text/css; charset=utf-8", SITE_STYLES));
static SITE: LazyLock<Asset> = LazyLock::new(|| Asset::new("site", "js", JAVASCRIPT, SITE_SCRIPTS));
static BOARD: LazyLock<Asset> =
    LazyLock::new(|| Asset::new("board", "js", JAVASCRIPT, include_str!("../assets/board.js")));
static ICON: LazyLock<Asset> =
    LazyLock::new(|| Asset::new("icon", "svg", "image/svg+xml", include_str!("../assets/icon.svg")));

/// The content security policy of the empty frame into which the script writes a printed form. It allows the
/// form's inline styles, and images that are embedded or come from this server.
const FRAME_POLICY: &str = "sandbox allow-same-origin allow-modals; default-src 'none'; style-src 'unsafe-inline'; \
    img-src 'self' data:; form-action 'none'; frame-ancestors 'self'; base-uri 'none'";

/// The policy of the region's emblem, under which an SVG file that is opened by itself runs and loads nothing.
const EMBLEM_POLICY: &str = "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:";

/// The file name of the print frame. Browsers cache the policy header together with the document, so the name
/// is derived from the policy's digest.
static FRAME: LazyLock<String> =
    LazyLock::new(|| Asset::new("frame", "html", "text/html", FRAME_POLICY).name);

pub fn frame() -> String {
    format!("/assets/{}", *FRAME)
}

fn path(asset: &Asset) -> String {
    format!("/assets/{}", asset.name)
}

pub fn style() -> String {
    path(&STYLE)
}

pub fn script() -> String {
    path(&PAGE)
}

pub fn site_style() -> String {
    path(&SITE_STYLE)
}

pub fn site_script() -> String {
    path(&SITE)
}

/// Returns the URL path of the script that only hall boards load.
pub fn board_script() -> String {
    path(&BOARD)
}

pub fn icon() -> String {
    path(&ICON)
}

pub async fn serve(State(app): State<Arc<App>>, Path(name): Path<String>) -> Response {
    if let Some(emblem) = app.identity.emblem.as_ref().filter(|emblem| emblem.name == name) {
        let headers = [
            (header::CONTENT_TYPE, emblem.content_type),
            (header::CACHE_CONTROL, "public, max-age=31536000, immutable"),
            (header::CONTENT_SECURITY_POLICY, EMBLEM_POLICY),
        ];
        return (headers, emblem.bytes.clone()).into_response();
    }
    if name == *FRAME {
        let headers = [
            (header::CONTENT_TYPE, "text/html; charset=utf-8"),
            (header::CACHE_CONTROL, "public, max-age=31536000, immutable"),
            (header::CONTENT_SECURITY_POLICY, FRAME_POLICY),
        ];
        return (headers, "<!DOCTYPE html>").into_response();
    }
    let all: [&Asset; 6] = [&STYLE, &PAGE, &SITE_STYLE, &SITE, &BOARD, &ICON];
    match all.into_iter().find(|asset| asset.name == name) {
        Some(asset) => {
            let headers = [
                (header::CONTENT_TYPE, asset.content_type),
                (header::CACHE_CONTROL, "public, max-age=31536000, immutable"),
            ];
            (headers, asset.text).into_response()
        }
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Serves the service worker that fails a page over to another node, with the addresses of all nodes filled
/// in. It is served from the root because a worker controls only URLs below its own path.
pub async fn worker(State(app): State<Arc<App>>) -> Response {
    let addresses = serde_json::to_string(app.settings.failover_addresses()).expect("texts");
    let text = include_str!("../assets/worker.js").replace("[/* addresses */]", &addresses);
    let headers = [(header::CONTENT_TYPE, JAVASCRIPT), (header::CACHE_CONTROL, "no-cache")];
    (headers, text).into_response()
}
