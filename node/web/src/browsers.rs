//! The oldest supported browsers, and the warning that older ones get.
//!
//! The server adds the warning, because an old browser may be unable to run the script or to read the styles.

use crate::ui::Language;
use axum::{
    body::{Body, HttpBody},
    extract::Request,
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header};
use maud::html;

/// The last version for Windows 7 and 8.1. `scripts/check-browsers.mjs` reads this constant and the next one.
const CHROMIUM_MIN: u32 = 109;
const FIREFOX_MIN: u32 = 102;
/// The maximum size of a page that gets the warning.
const PAGE_BYTES_MAX: usize = 8 << 20;

/// Returns true if a `User-Agent` names a browser that is known to be too old. Yandex Browser, Chromium-GOST and
/// Edge state the version of their Chromium.
fn is_outdated(agent: &str) -> bool {
    let version = |name: &str| agent.split_once(name)?.1.split(['.', ' ']).next()?.parse::<u32>().ok();
    version("Chrome/").is_some_and(|major| major < CHROMIUM_MIN)
        || version("Firefox/").is_some_and(|major| major < FIREFOX_MIN)
        || ["MSIE ", "Trident/", "Presto/"].iter().any(|engine| agent.contains(engine))
}

/// Inserts the warning before a page's `main`, which the script replaces on navigation. A fragment is unchanged.
fn with_warning(page: &str) -> String {
    let l = if page.contains("<html lang=\"en\"") { Language::English } else { Language::Russian };
    let warning = html! {
        p #outdated.note role="alert" {
            (l.t(
                "Этот браузер устарел, и страницы могут работать неправильно. Нужен браузер не старше этих: ",
                "This browser is out of date, and pages may not work correctly. The oldest supported ones are ",
            ))
            "Chromium " (CHROMIUM_MIN) ", Firefox " (FIREFOX_MIN) "."
        }
    };
    page.replacen("<main ", &format!("{}<main ", warning.into_string()), 1)
}

/// Middleware that adds the warning to the pages of an outdated browser. It skips downloads, and pages that
/// caches share between browsers.
pub async fn warn_outdated(request: Request, next: Next) -> Response {
    let agent = request.headers().get(header::USER_AGENT).and_then(|agent| agent.to_str().ok());
    let outdated = agent.is_some_and(is_outdated);
    let response = next.run(request).await;
    let headers = response.headers();
    let is_page =
        headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"))
            && !headers.contains_key(header::CONTENT_DISPOSITION)
            && !headers.contains_key(header::CACHE_CONTROL)
            && response.body().size_hint().exact().is_some_and(|bytes| bytes <= PAGE_BYTES_MAX as u64);
    if !(outdated && is_page) {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let Ok(page) = axum::body::to_bytes(body, PAGE_BYTES_MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(with_warning(&String::from_utf8_lossy(&page))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::page;

    #[test]
    fn only_browsers_below_the_stated_versions_are_outdated() {
        for (agent, outdated) in [
            ("Mozilla/5.0 (Windows NT 6.1) AppleWebKit/537.36 Chrome/109.0.0.0 Safari/537.36", false),
            ("Mozilla/5.0 (Windows NT 6.1) AppleWebKit/537.36 Chrome/108.0.0.0 YaBrowser/23.1.1", true),
            ("Mozilla/5.0 (X11; Linux x86_64; rv:102.0) Gecko/20100101 Firefox/102.0", false),
            ("Mozilla/5.0 (Windows NT 5.1; rv:52.0) Gecko/20100101 Firefox/52.0", true),
            ("Mozilla/5.0 (Windows NT 6.1; Trident/7.0; rv:11.0) like Gecko", true),
            ("Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 Version/17.0 Safari/604.1", false),
            ("Chrome/", false),
        ] {
            assert_eq!(is_outdated(agent), outdated, "{agent}");
        }
    }

    #[test]
    fn the_warning_is_in_the_language_of_the_page() {
        for (l, text) in [(Language::Russian, "устарел"), (Language::English, "out of date")] {
            let warned = with_warning(&page::bare(l, "", html! {}).into_string());
            assert!(warned.contains(text) && warned.contains("Firefox 102.</p><main "), "{warned}");
        }
        assert_eq!(with_warning("<p>a fragment</p>"), "<p>a fragment</p>");
    }
}
