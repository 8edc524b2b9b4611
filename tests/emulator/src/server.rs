//! The emulator's servers: SOAP, ESIA and the control endpoint on one port, FTP on another. They listen on
//! loopback only, because anyone who reaches the control endpoint controls the emulator.

use crate::control::Directive;
use crate::esia::{self, Esia};
use crate::gost::Keys;
use crate::smev::hub::Hub;
use crate::smev::schemas::Schemas;
use crate::{ftp, smev};
use anyhow::Context;
use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;

/// Size limit of a request body: enough for 5 MiB of files as base64 plus the envelope.
const CALL_MAX: usize = 16 << 20;

/// An emulator of SMEV 3, its providers and ESIA, for tests and trials. Prints its addresses as one line of JSON.
#[derive(Debug, clap::Parser)]
#[command(name = "okno-state", version = okno_program::version::text())]
pub struct Options {
    /// The folder that `okno-signer trial --dir` has made.
    #[arg(long, value_name = "DIR")]
    pub keys: PathBuf,
    /// Loopback address for SOAP, ESIA and the control endpoint. Port 0 picks a free port.
    #[arg(long, default_value = "127.0.0.1:7500", value_name = "ADDRESS")]
    pub listen: SocketAddr,
    /// Port of the file store, on the same host. 0: any free one.
    #[arg(long, default_value_t = 0, value_name = "PORT")]
    pub ftp_port: u16,
    /// A folder with the government XML schemas, against which received messages are validated.
    #[arg(long, value_name = "DIR")]
    pub schemas: Option<PathBuf>,
    /// Milliseconds after which an unacknowledged message is redelivered.
    #[arg(long, default_value_t = 15_000, value_name = "MS")]
    pub redeliver_ms: u64,
    /// Our system's `client_id` in ESIA.
    #[arg(long, default_value = "OKNO", value_name = "ID")]
    pub esia_client: String,
    /// Allowed prefix of a `redirect_uri`; may be repeated. By default, any loopback address is allowed.
    #[arg(long, value_name = "URL")]
    pub esia_redirect: Vec<String>,
    /// A control command to apply at startup, such as '{"do":"slow","ms":500}'; may be repeated.
    #[arg(long, value_name = "JSON")]
    pub order: Vec<String>,
    /// Also writes the line of addresses to this file once the emulator is listening.
    #[arg(long, value_name = "FILE")]
    pub ready: Option<PathBuf>,
}

/// The emulator's shared state.
pub struct Emulator {
    pub keys: Keys,
    pub schemas: Schemas,
    pub hub: Mutex<Hub>,
    pub store: Arc<ftp::Store>,
    pub esia: Esia,
    /// The emulator's own URL that a forged external entity names, to detect parsers that fetch it.
    pub entity: String,
}

impl Emulator {
    /// Applies a control command given as JSON. The error is a message for its author.
    pub fn order(&self, json: &[u8]) -> Result<Value, String> {
        let order: Directive = serde_json::from_slice(json).map_err(|error| error.to_string())?;
        Ok(json!({ "id": self.hub.lock().order(order, &self.store)? }))
    }
}

/// An emulator whose ports are bound but not yet served.
pub struct Bound {
    pub emulator: Arc<Emulator>,
    pub http: SocketAddr,
    pub ftp: SocketAddr,
    listeners: (TcpListener, TcpListener),
}

impl Bound {
    pub async fn new(options: &Options) -> anyhow::Result<Self> {
        let host = options.listen.ip();
        anyhow::ensure!(host.is_loopback(), "--listen {host}: the emulator serves on loopback only");
        let keys = Keys::read(&options.keys)?;
        let schemas = options.schemas.as_deref().map(Schemas::read).transpose()?.unwrap_or_default();
        let web = TcpListener::bind(options.listen)
            .await
            .with_context(|| format!("--listen {}", options.listen))?;
        let files = TcpListener::bind((host, options.ftp_port)).await.context("--ftp-port")?;
        let (http, ftp) = (web.local_addr()?, files.local_addr()?);
        let emulator = Arc::new(Emulator {
            keys,
            schemas,
            hub: Mutex::new(Hub::new(Duration::from_millis(options.redeliver_ms))),
            store: Arc::default(),
            esia: Esia::new(options.esia_client.clone(), options.esia_redirect.clone()),
            entity: format!("http://{http}/entity"),
        });
        for order in &options.order {
            emulator.order(order.as_bytes()).map_err(|why| anyhow::anyhow!("--order {order}: {why}"))?;
        }
        Ok(Self { emulator, http, ftp, listeners: (web, files) })
    }

    pub fn addresses(&self) -> Value {
        let http = self.http;
        json!({
            "http": http, "ftp": self.ftp, "smev": format!("http://{http}/smev/ws"),
            "esia": format!("http://{http}"), "control": format!("http://{http}/control"),
        })
    }

    /// Serves until a listener fails.
    pub async fn serve(self) -> std::io::Result<()> {
        let adapter = Arc::new(Mutex::new(crate::adapter::Adapter::default()));
        let to_adapter = move |envelope: String| {
            let reply = adapter
                .lock()
                .call(&envelope)
                .map(|reply| reply.map_err(|fault| (axum::http::StatusCode::INTERNAL_SERVER_ERROR, fault)));
            std::future::ready(reply.ok_or(axum::http::StatusCode::BAD_REQUEST))
        };
        let routes = Router::new()
            .route("/adapter/ws", post(to_adapter))
            .route("/smev/{*version}", post(soap))
            .route(
                "/control",
                get(|State(e): Shared| async move { Json(e.hub.lock().statistics()) }).post(order),
            )
            .route(
                "/control/received",
                get(|State(e): Shared| async move { Json(e.hub.lock().received.clone()) }),
            )
            .route(
                "/control/delivered",
                get(|State(e): Shared| async move { Json(e.hub.lock().delivered.clone()) }),
            )
            .route("/entity", get(entity))
            .merge(esia::routes())
            .layer(DefaultBodyLimit::max(CALL_MAX))
            .with_state(self.emulator.clone());
        let web = self.listeners.0.tap_io(|stream| _ = stream.set_nodelay(true));
        tokio::select! {
            end = axum::serve(web, routes).into_future() => end,
            end = ftp::serve(self.listeners.1, self.emulator.store.clone()) => end,
        }
    }
}

type Shared = State<Arc<Emulator>>;

async fn order(State(emulator): Shared, body: Bytes) -> Response {
    match emulator.order(&body) {
        Ok(done) => Json(done).into_response(),
        Err(why) => (StatusCode::BAD_REQUEST, Json(json!({ "error": why }))).into_response(),
    }
}

async fn entity(State(emulator): Shared) -> &'static str {
    emulator.hub.lock().counts.entity_fetched += 1;
    smev::message::FORGED
}

async fn soap(State(emulator): Shared, headers: HeaderMap, body: Bytes) -> Response {
    let (slow, plain) = {
        let hub = emulator.hub.lock();
        (hub.slow, hub.plain)
    };
    if !slow.is_zero() {
        tokio::time::sleep(slow).await;
    }
    let served = tokio::task::spawn_blocking(move || {
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        smev::serve(&emulator, header("soapaction"), header("content-type"), &body)
    });
    match served.await {
        Ok(Some(reply)) => {
            let status = if reply.fault { StatusCode::INTERNAL_SERVER_ERROR } else { StatusCode::OK };
            let (content_type, body) = reply.framed(plain);
            (status, [(header::CONTENT_TYPE, content_type)], body).into_response()
        }
        // A body that fails makes the server drop the connection.
        Ok(None) | Err(_) => {
            let broken = futures::stream::iter([Err::<Bytes, _>(std::io::Error::other("lost"))]);
            Body::from_stream(broken).into_response()
        }
    }
}
