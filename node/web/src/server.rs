//! The middleware and the routes.
//!
//! A request passes through these layers in order: the browser's address and site behind a proxy →
//! compression → security headers → CORS for the pages of other nodes → origin check for state-changing
//! requests → the warning for outdated browsers → the region's look → the screen.

use crate::{
    alive, assets, browsers,
    hall::Halls,
    listener::{Limits, Listening, listen},
    live,
    look::{self, Identity},
    office::OfficeStatus,
    routing::get,
    screens,
    site::{self, Site},
    tls::TlsFiles,
};
use axum::{
    Router,
    body::Body,
    extract::{ConnectInfo, DefaultBodyLimit, Request, State},
    middleware::{self, Next},
    response::Response,
};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use okno_client::Client;
use std::{
    io,
    net::{IpAddr, SocketAddr},
    path::PathBuf,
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

/// The configuration of the web server.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The web addresses of all nodes, such as "https://n1.mfc.example". If empty, pages do not fail over.
    pub addresses: Vec<String>,
    /// The cookie domain, such as "mfc.example". If empty, cookies apply to one host only.
    pub domain: String,
    /// The web address at which applicants reach the pages, or an empty string.
    pub public_address: String,
    /// The proxies whose `X-Forwarded-For`, `X-Forwarded-Host` and `X-Forwarded-Proto` headers are trusted.
    pub proxies: Vec<IpAddr>,
    /// The TLS certificate and key. `None` serves plain HTTP, which is meant for loopback addresses.
    pub tls: Option<TlsFiles>,
    /// Whether to offer signing in through ESIA, the state's single sign-on service.
    pub esia: bool,
    /// Whether a reception with serious warnings is accepted without their acknowledgement.
    pub accept_unacknowledged: bool,
    /// Whether a correction of the parties goes to the whole batch if its form had no box for that.
    pub correct_whole_batch: bool,
    /// The register from which addresses are suggested, if one is installed.
    pub address_register: Option<Arc<crate::AddressRegister>>,
    /// The folder with the region's own recordings for hall boards, if it has any.
    pub board_voice: Option<PathBuf>,
    /// The folder with the manual's site, which may be absent.
    pub manual: Option<PathBuf>,
    /// The region's name, emblem, colours and contacts.
    pub brand: crate::Brand,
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
    pub identity: Arc<Identity>,
    pub halls: Halls,
    pub scanners: screens::scanner::Scanners,
    pub services: crate::screens::names::ServiceCache,
    pub directory: crate::screens::directory::DirectoryCache,
    pub demand: crate::service_search::Demand,
    pub leader: alive::KnownLeader,
    /// The precomputed `Content-Security-Policy` header.
    policy: HeaderValue,
}

/// Serves the pages until `stop` completes, then waits for requests in flight.
pub async fn serve(
    mut settings: Settings,
    client: Client,
    socket: TcpListener,
    stop: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    for address in settings.addresses.iter_mut().chain([&mut settings.public_address]) {
        *address = site::origin_of(address);
    }
    let listening = settings.listening();
    let policy = policy(settings.failover_addresses());
    let app = Arc::new(App {
        identity: Arc::new(Identity::load(settings.brand.clone())),
        settings,
        client,
        halls: Halls::default(),
        scanners: Default::default(),
        services: Default::default(),
        directory: Default::default(),
        demand: Default::default(),
        leader: Default::default(),
        policy,
    });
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
        .allow_headers([header::ACCEPT, header::CONTENT_TYPE, header::RANGE, SCRIPT_HEADER])
        // These headers must survive when the service worker fetches a page from another node.
        .expose_headers([
            LOCATION,
            header::CONTENT_DISPOSITION,
            header::CONTENT_SECURITY_POLICY,
            header::X_CONTENT_TYPE_OPTIONS,
            header::REFERRER_POLICY,
            header::REFRESH,
            header::RETRY_AFTER,
            alive::NEW_LEADER,
        ])
        .max_age(Duration::from_secs(3_600));
    let (pages, live_routes) = match app.settings.public {
        true => (screens::public_routes(), Router::new()),
        false => (screens::routes(), Router::new().route("/live", get(live::serve))),
    };
    Router::new()
        .merge(
            pages
                .into_router()
                .layer(middleware::from_fn_with_state(app.clone(), screens::office::offline_fallback)),
        )
        .merge(live_routes)
        .route("/alive", get(alive::serve))
        .route(look::STYLE, get(look::style))
        .route("/assets/{name}", get(assets::serve))
        .route("/worker.js", get(assets::worker))
        .route(
            "/nodes",
            get(|State(app): State<Arc<App>>| async move {
                axum::Json(app.settings.failover_addresses().to_vec())
            }),
        )
        .fallback(screens::not_found)
        .layer(middleware::from_fn_with_state(app.clone(), crate::error::explain_rejection))
        .layer(middleware::from_fn_with_state(app.clone(), crate::error::add_way_out))
        .layer(middleware::from_fn_with_state(app.clone(), crate::visit::keep_language))
        .layer(middleware::from_fn_with_state(app.clone(), look::attach))
        .layer(axum::Extension(live))
        .layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
        .layer(middleware::from_fn(browsers::warn_outdated))
        .layer(middleware::from_fn_with_state(app.clone(), site::check_origin))
        .layer(cors)
        .layer(middleware::from_fn_with_state(app.clone(), headers))
        .layer(CompressionLayer::new())
        .layer(middleware::from_fn_with_state(app.clone(), site::identify))
        .with_state(app)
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
    let secure = request.extensions().get::<Site>().is_some_and(|site| site.secure);
    let mut response = next.run(request).await;
    if from_script
        && response.status().is_redirection()
        && let Some(place) = response.headers_mut().remove(header::LOCATION)
    {
        *response.status_mut() = StatusCode::OK;
        *response.body_mut() = Body::empty();
        response.headers_mut().insert(LOCATION, place);
    }
    app.leader.update(&app.client);
    if response.status() == StatusCode::TOO_MANY_REQUESTS {
        // The script repeats a request that is asked to wait a second, and no other.
        response.headers_mut().entry(header::RETRY_AFTER).or_insert(HeaderValue::from_static("1"));
    }
    let headers = response.headers_mut();
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert_with(|| app.policy.clone());
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    // The next user must not see the previous user's data through the Back button.
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if secure {
        let year = HeaderValue::from_static("max-age=31536000");
        headers.insert(header::STRICT_TRANSPORT_SECURITY, year);
    }
    response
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
