//! The middleware and the routes.
//!
//! A request passes through these layers in order: client address behind a proxy → compression → security
//! headers → CORS for the pages of other nodes → origin check for state-changing requests → the screen.

use crate::{
    assets,
    hall::Halls,
    listener::{Limits, Listening, listen},
    live,
    office::OfficeStatus,
    screens,
    tls::TlsFiles,
};
use axum::{
    Router,
    body::Body,
    extract::{ConnectInfo, DefaultBodyLimit, Request, State},
    middleware::{self, Next},
    response::{IntoResponse, Response},
    routing::get,
};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use okno_client::Client;
use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};
use tokio::{net::TcpListener, sync::watch};
use tower_http::{
    compression::CompressionLayer,
    cors::{AllowOrigin, CorsLayer},
};

/// The maximum size of a form body. The largest form is a reception draft with its documents.
const FORM_BYTES_MAX: usize = 256 * 1024;
/// The request header that marks requests from the script and the service worker. They cannot observe
/// redirects, so a redirect is returned to them as a 200 response with the target in the `okno-location`
/// header.
pub const SCRIPT_HEADER: HeaderName = HeaderName::from_static("okno-quiet");
pub const LOCATION: HeaderName = HeaderName::from_static("okno-location");
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// The configuration of the web server.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The web addresses of all nodes, such as "https://n1.mfc.example". If empty, pages do not fail over.
    pub addresses: Vec<String>,
    /// The cookie domain, such as "mfc.example". If empty, cookies apply to one host only.
    pub domain: String,
    /// The proxies whose `X-Forwarded-For` header is trusted.
    pub proxies: Vec<IpAddr>,
    /// The TLS certificate and key. `None` serves plain HTTP, which is meant for loopback addresses.
    pub tls: Option<TlsFiles>,
    /// Whether to offer signing in through ESIA, the state's single sign-on service.
    pub esia: bool,
    /// The register from which addresses are suggested, if one is installed.
    pub address_register: Option<Arc<crate::AddressRegister>>,
    /// The office server's status, if an office server serves the pages. They then display it and never fail
    /// over, regardless of `addresses`.
    pub office: Option<watch::Receiver<OfficeStatus>>,
    /// Whether to serve only the pages that need no sign-in.
    pub public: bool,
    pub limits: Limits,
}

impl Settings {
    /// Returns how the listener of these pages accepts connections.
    pub fn listening(&self) -> Listening {
        Listening {
            tls: self.tls.clone(),
            limits: self.limits.clone(),
            proxies: self.proxies.clone(),
            descriptors_divisor: if self.public { 8 } else { 2 },
        }
    }
}

/// The state shared by all requests.
pub struct App {
    pub settings: Settings,
    /// A cluster client without a session. `visit` derives a client for each browser from it.
    pub client: Client,
    pub halls: Halls,
    pub services: crate::screens::names::ServiceCache,
    /// The precomputed `Content-Security-Policy` header.
    policy: HeaderValue,
}

/// Serves the pages until `stop` completes, then waits for requests in flight.
pub async fn serve(
    settings: Settings,
    client: Client,
    socket: TcpListener,
    stop: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let listening = settings.listening();
    let policy = policy(settings.failover_addresses());
    let app =
        Arc::new(App { settings, client, halls: Halls::default(), services: Default::default(), policy });
    let (stopping, stopped) = tokio::sync::watch::channel(false);
    let live = live::Stop(stopped);
    let router = router(app, live);
    let stop = async move {
        stop.await;
        // Close the pages' WebSockets, which would otherwise block shutdown forever.
        let _ = stopping.send(true);
    };
    listen(listening, router, socket, stop)?.await
}

fn router(app: Arc<App>, live: live::Stop) -> Router {
    let addresses: Vec<HeaderValue> =
        app.settings.failover_addresses().iter().filter_map(|own| own.parse().ok()).collect();
    let cors = CorsLayer::new()
        .allow_origin(AllowOrigin::list(addresses))
        .allow_credentials(true)
        .allow_methods([Method::GET, Method::POST])
        .allow_headers([header::CONTENT_TYPE, SCRIPT_HEADER])
        // These headers must survive when the service worker fetches a page from another node.
        .expose_headers([
            LOCATION,
            header::CONTENT_SECURITY_POLICY,
            header::X_CONTENT_TYPE_OPTIONS,
            header::REFERRER_POLICY,
            header::REFRESH,
        ])
        .max_age(Duration::from_secs(3_600));
    let (pages, sockets) = match app.settings.public {
        true => (screens::public_routes(), Router::new()),
        false => (screens::routes(), Router::new().route("/live", get(live::serve))),
    };
    Router::new()
        .merge(pages.layer(middleware::from_fn_with_state(app.clone(), screens::office::offline_fallback)))
        .merge(sockets)
        .route("/assets/{name}", get(assets::serve))
        .route("/worker.js", get(assets::worker))
        .route(
            "/nodes",
            get(|State(app): State<Arc<App>>| async move {
                axum::Json(app.settings.failover_addresses().to_vec())
            }),
        )
        .fallback(screens::not_found)
        .layer(axum::Extension(live))
        .layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
        .layer(middleware::from_fn_with_state(app.clone(), check_origin))
        .layer(cors)
        .layer(middleware::from_fn_with_state(app.clone(), headers))
        .layer(CompressionLayer::new())
        .layer(middleware::from_fn_with_state(app.clone(), behind_proxies))
        .with_state(app)
}

/// Middleware that replaces a trusted proxy's address in [`Remote`] with the browser's address.
async fn behind_proxies(State(app): State<Arc<App>>, mut request: Request, next: Next) -> Response {
    if let Some(&ConnectInfo(Remote(peer))) = request.extensions().get::<ConnectInfo<Remote>>()
        && let Some(browser) = forwarded_for(&app.settings.proxies, peer.ip(), request.headers())
    {
        request.extensions_mut().insert(ConnectInfo(Remote(SocketAddr::new(browser, 0))));
    }
    next.run(request).await
}

/// Returns the browser's address from `X-Forwarded-For`. Each proxy appends the address of its own client, so
/// the last entry that is not a trusted proxy is the browser, and earlier entries may be forged. Returns
/// `None` if the peer is not a trusted proxy or the header names no browser.
fn forwarded_for(proxies: &[IpAddr], peer: IpAddr, headers: &HeaderMap) -> Option<IpAddr> {
    let trusted = |address: IpAddr| proxies.iter().any(|own| own.to_canonical() == address.to_canonical());
    if !trusted(peer) {
        return None;
    }
    let lines = headers.get_all(FORWARDED_FOR).into_iter().rev();
    for entry in lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b',')) {
        let entry = std::str::from_utf8(entry).ok()?.trim();
        // Some proxies add the port.
        let address =
            entry.parse::<IpAddr>().or_else(|_| entry.parse::<SocketAddr>().map(|both| both.ip())).ok()?;
        if !trusted(address) {
            return Some(address.to_canonical());
        }
    }
    None
}

/// Builds the content security policy. Pages may run and load only our own assets and cannot be framed, but
/// may connect and submit forms to any node.
fn policy(addresses: &[String]) -> HeaderValue {
    let sockets = addresses.iter().map(|address| address.replacen("http", "ws", 1));
    let nodes: String =
        addresses.iter().cloned().chain(sockets).map(|address| format!(" {address}")).collect();
    let pages: String = addresses.iter().map(|address| format!(" {address}")).collect();
    let text = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; worker-src 'self'; \
         frame-src 'self'; \
         connect-src 'self'{nodes}; form-action 'self'{pages}; frame-ancestors 'none'; base-uri 'none'"
    );
    text.parse().unwrap_or(HeaderValue::from_static("default-src 'none'"))
}

async fn headers(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let from_script = request.headers().contains_key(SCRIPT_HEADER);
    let mut response = next.run(request).await;
    if from_script
        && response.status().is_redirection()
        && let Some(place) = response.headers_mut().remove(header::LOCATION)
    {
        *response.status_mut() = StatusCode::OK;
        *response.body_mut() = Body::empty();
        response.headers_mut().insert(LOCATION, place);
    }
    let headers = response.headers_mut();
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert_with(|| app.policy.clone());
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    // The next user must not see the previous user's data through the Back button.
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if app.settings.tls.is_some() {
        let year = HeaderValue::from_static("max-age=31536000");
        headers.insert(header::STRICT_TRANSPORT_SECURITY, year);
    }
    response
}

/// Middleware that prevents cross-site request forgery: state-changing requests and WebSocket upgrades must
/// come from one of our own pages. It checks the `Origin` header, which browsers set and a foreign page
/// cannot forge.
async fn check_origin(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let safe = matches!(*request.method(), Method::GET | Method::HEAD | Method::OPTIONS);
    let socket = request.headers().contains_key(header::UPGRADE);
    if (safe && !socket) || is_own_origin(&app.settings.addresses, request.headers()) {
        return next.run(request).await;
    }
    let text = "Запрос пришёл не со страницы «Окна». / The request does not come from a page of Okno.";
    (StatusCode::FORBIDDEN, text).into_response()
}

fn is_own_origin(addresses: &[String], headers: &HeaderMap) -> bool {
    let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    let Some(origin) = text(header::ORIGIN) else { return false };
    let host = origin.split_once("://").map(|(_, host)| host);
    (host.is_some() && host == text(header::HOST)) || addresses.iter().any(|address| address == origin)
}

/// The browser's address.
#[derive(Debug, Clone, Copy)]
pub struct Remote(pub SocketAddr);

/// Returns the browser's IP address as text. It is empty if the request has no connection info, which happens
/// only in tests.
pub fn remote_ip(info: Option<ConnectInfo<Remote>>) -> String {
    info.map(|ConnectInfo(Remote(address))| address.ip().to_string()).unwrap_or_default()
}

/// Returns true if the request comes from the page's script, which needs only the main content of the page.
pub fn is_from_script(headers: &HeaderMap) -> bool {
    headers.contains_key(SCRIPT_HEADER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mutating_requests_must_come_from_our_own_origin() {
        let addresses = ["https://n1.mfc.example".to_owned(), "https://n2.mfc.example".to_owned()];
        let check = |pairs: &[(HeaderName, &str)]| {
            let headers =
                pairs.iter().map(|(name, value)| (name.clone(), value.parse().expect("ascii"))).collect();
            is_own_origin(&addresses, &headers)
        };
        assert!(check(&[(header::ORIGIN, "https://n2.mfc.example"), (header::HOST, "n1.mfc.example")]));
        assert!(check(&[(header::ORIGIN, "http://127.0.0.1:8080"), (header::HOST, "127.0.0.1:8080")]));
        assert!(!check(&[(header::ORIGIN, "https://evil.example"), (header::HOST, "n1.mfc.example")]));
        assert!(!check(&[(header::ORIGIN, "null"), (header::HOST, "n1.mfc.example")]));
        assert!(!check(&[(header::HOST, "n1.mfc.example")]), "a browser always says it");
    }
}
