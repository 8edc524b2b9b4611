//! Works out how a browser reached this server, directly or through reverse proxies: its address, the host name
//! in its address bar, and whether it uses HTTPS. The origin check, cookies and HSTS depend on these.

use crate::server::{App, Remote, Settings};
use axum::{
    extract::{ConnectInfo, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, HeaderName, Method, StatusCode, header};
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
/// The first path segments of the forms that applicants submit.
const PUBLIC_FORMS: [&str; 5] = ["status", "mark", "language", "open", "public"];

/// The site that the browser sees.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Site {
    /// True if the browser uses HTTPS, even if a proxy terminates it.
    pub secure: bool,
    /// The host and port in the browser's address bar, in lower case, unless a proxy has hidden them.
    authority: Option<String>,
}

impl Site {
    fn of(settings: &Settings, proxied: bool, headers: &HeaderMap) -> Self {
        let forwarded = |name| first(headers, name).filter(|_| proxied);
        let is_https = |address: &str| address.starts_with("https://");
        let origin = first(headers, header::ORIGIN);
        let secure = settings.tls.is_some()
            || forwarded(FORWARDED_PROTO).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https"))
            || origin.is_some_and(is_https)
            || (!settings.addresses.is_empty() && settings.addresses.iter().all(|address| is_https(address)));
        // A proxy may have replaced `Host` with the address of this server.
        let host = if proxied { forwarded(FORWARDED_HOST) } else { first(headers, header::HOST) };
        let authority = origin.and_then(|origin| Some(origin.split_once("://")?.1)).or(host);
        Self { secure, authority: authority.map(str::to_ascii_lowercase) }
    }

    /// Returns the scheme, host and port in the browser's address bar, unless a proxy has hidden them.
    pub fn origin(&self) -> Option<String> {
        Some(format!("{}://{}", if self.secure { "https" } else { "http" }, self.authority.as_ref()?))
    }

    /// Returns false if the browser would drop a cookie for `domain`, because the site is not under it.
    pub fn is_under(&self, domain: &str) -> bool {
        let Some(authority) = &self.authority else { return true };
        let (host, domain) = (authority.split(':').next().unwrap_or_default(), domain.to_ascii_lowercase());
        host.strip_suffix(&domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    }
}

/// Returns the first entry of a header. In a chain of proxies, it is the one nearest to the browser.
fn first(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    Some(headers.get(name)?.to_str().ok()?.split(',').next()?.trim())
}

/// Writes a web address as browsers do in `Origin`: in lower case, and without the scheme's default port.
pub fn origin_of(address: &str) -> String {
    let address = address.trim_end_matches('/').to_ascii_lowercase();
    let port = if address.starts_with("https://") { ":443" } else { ":80" };
    address.strip_suffix(port).unwrap_or(&address).to_owned()
}

fn is_trusted(proxies: &[IpAddr], address: IpAddr) -> bool {
    proxies.iter().any(|own| own.to_canonical() == address.to_canonical())
}

/// Middleware that attaches the [`Site`], and replaces a trusted proxy's address in [`Remote`] with the
/// browser's address.
pub async fn identify(State(app): State<Arc<App>>, mut request: Request, next: Next) -> Response {
    let proxies = &app.settings.proxies;
    let peer = request.extensions().get::<ConnectInfo<Remote>>();
    let proxied = peer.is_some_and(|ConnectInfo(Remote(peer))| is_trusted(proxies, peer.ip()));
    if proxied && let Some(browser) = forwarded_for(proxies, request.headers()) {
        request.extensions_mut().insert(ConnectInfo(Remote(SocketAddr::new(browser, 0))));
    }
    let site = Site::of(&app.settings, proxied, request.headers());
    request.extensions_mut().insert(site);
    next.run(request).await
}

/// Returns the browser's address from `X-Forwarded-For`. Each proxy appends the address of its own client, so
/// the last entry that is not a trusted proxy is the browser, and earlier entries may be forged. Returns
/// `None` if the header names no browser.
fn forwarded_for(proxies: &[IpAddr], headers: &HeaderMap) -> Option<IpAddr> {
    let lines = headers.get_all(FORWARDED_FOR).into_iter().rev();
    for entry in lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b',')) {
        let entry = std::str::from_utf8(entry).ok()?.trim();
        // Some proxies add the port.
        let address =
            entry.parse::<IpAddr>().or_else(|_| entry.parse::<SocketAddr>().map(|both| both.ip())).ok()?;
        if !is_trusted(proxies, address) {
            return Some(address.to_canonical());
        }
    }
    None
}

/// Middleware that prevents cross-site request forgery: state-changing requests and WebSocket upgrades must
/// come from one of our own pages. It checks the `Origin` header, which browsers set and a foreign page
/// cannot forge.
pub async fn check_origin(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let safe = matches!(*request.method(), Method::GET | Method::HEAD | Method::OPTIONS);
    let socket = request.headers().contains_key(header::UPGRADE);
    if (safe && !socket) || is_own_origin(&app.settings, request.uri().path(), request.headers()) {
        return next.run(request).await;
    }
    let text = "Запрос пришёл не со страницы «Окна». / The request does not come from a page of Okno. \
        Behind a proxy, pass the Host header on, or name the address in web.addresses or web.public_address.";
    (StatusCode::FORBIDDEN, text).into_response()
}

fn is_own_origin(settings: &Settings, path: &str, headers: &HeaderMap) -> bool {
    let Some(origin) = first(headers, header::ORIGIN).map(origin_of) else { return false };
    let Some((scheme, _)) = origin.split_once("://") else { return false };
    // The public address may be shared with another site, so it is not trusted with the staff's forms.
    let is_public_form = path.split('/').nth(1).is_some_and(|segment| PUBLIC_FORMS.contains(&segment));
    first(headers, header::HOST).is_some_and(|host| origin_of(&format!("{scheme}://{host}")) == origin)
        || settings.addresses.contains(&origin)
        || (is_public_form && settings.public_address == origin)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(HeaderName, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.clone(), value.parse().expect("ascii"))).collect()
    }

    fn settings() -> Settings {
        Settings {
            addresses: vec!["https://n1.mfc.example".to_owned(), "https://n2.mfc.example".to_owned()],
            public_address: "https://status.example".to_owned(),
            ..Settings::default()
        }
    }

    #[test]
    fn mutating_requests_must_come_from_our_own_origin() {
        for (path, origin, host, own) in [
            ("/desk", "https://n2.mfc.example", "n1.mfc.example", true),
            ("/desk", "http://127.0.0.1:8080", "127.0.0.1:8080", true),
            ("/desk", "https://okno.example", "Okno.example:443", true),
            ("/desk", "https://okno.example:8444", "okno.example:8443", false),
            ("/desk", "https://evil.example", "n1.mfc.example", false),
            ("/desk", "null", "n1.mfc.example", false),
            ("/status/book", "https://status.example", "10.0.0.1:8443", true),
            ("/language", "https://status.example", "10.0.0.1:8443", true),
            ("/sign-in", "https://status.example", "10.0.0.1:8443", false),
        ] {
            let headers = headers(&[(header::ORIGIN, origin), (header::HOST, host)]);
            assert_eq!(is_own_origin(&settings(), path, &headers), own, "{origin} to {host}{path}");
        }
        let no_origin = headers(&[(header::HOST, "n1.mfc.example")]);
        assert!(!is_own_origin(&settings(), "/desk", &no_origin), "a browser always sends it");
    }

    #[test]
    fn only_a_trusted_proxy_describes_the_site() {
        let sent = [
            (header::HOST, "n1.mfc.example"),
            (FORWARDED_HOST, "status.example"),
            (FORWARDED_PROTO, "https"),
        ];
        let direct = Site::of(&Settings::default(), false, &headers(&sent));
        assert!(!direct.secure && direct.is_under("mfc.example"));
        let proxied = Site::of(&Settings::default(), true, &headers(&sent));
        assert!(proxied.secure && !proxied.is_under("mfc.example"));
    }

    #[test]
    fn a_proxy_that_sends_no_headers_gets_secure_cookies_for_the_right_host() {
        let site = |pairs: &[(HeaderName, &str)]| Site::of(&settings(), true, &headers(pairs));
        let page = site(&[(header::HOST, "127.0.0.1:8080")]);
        assert!(page.secure && page.is_under("mfc.example"));
        assert!(site(&[(header::ORIGIN, "https://n1.mfc.example:8443")]).is_under("MFC.example"));
        for origin in ["https://status.example", "https://notmfc.example"] {
            assert!(!site(&[(header::ORIGIN, origin)]).is_under("mfc.example"), "{origin}");
        }
    }
}
