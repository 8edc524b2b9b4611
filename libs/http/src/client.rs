//! Sends one request and reads its response within limits of time and size.

use crate::{
    ConnectError, Error, Proxy,
    connect::{Connector, host},
};
use bytes::Bytes;
use http::{Request, Response, Uri, uri::PathAndQuery};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::{
    client::legacy::{self, connect::capture_connection},
    rt::TokioTimer,
};
use rustls::{ClientConfig, pki_types::ServerName};
use std::{error::Error as _, net::SocketAddr, pin::pin, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::{CancellationToken, DropGuard};

/// The settings of a [`Client`].
#[derive(Debug)]
pub struct Options {
    /// The TLS configuration. An `https://` server needs one, and an `http://` server must have none.
    pub tls: Option<ClientConfig>,
    pub proxy: Option<Proxy>,
    /// The time limit for connecting, including the proxy's tunnel and the TLS handshake.
    pub connect_timeout: Duration,
    /// The largest number of headers in a response.
    pub headers_max: usize,
    /// The largest size of a response's head. hyper requires at least 8 KiB.
    pub head_bytes_max: usize,
    /// Without a pool, each request has its own connection, which closes as soon as the caller drops the request or response.
    pub pool: Option<Pool>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            tls: None,
            proxy: None,
            connect_timeout: Duration::from_secs(5),
            headers_max: 100,
            head_bytes_max: 64 * 1024,
            pool: None,
        }
    }
}

/// The limits on idle connections that are kept for later requests.
#[derive(Debug, Clone, Copy)]
pub struct Pool {
    pub idle_max: usize,
    pub idle_timeout: Duration,
}

/// A client for one server.
pub struct Client {
    url: Uri,
    connector: Connector,
    headers_max: usize,
    head_bytes_max: usize,
    pooled: Option<legacy::Client<Connector, Full<Bytes>>>,
}

impl Client {
    /// Creates a client for the scheme, host and port of `url`. It does not connect yet.
    pub fn new(url: &Uri, options: Options) -> Result<Self, &'static str> {
        const BAD_HOST: &str = "the host is no name or address";
        let Options { tls, proxy, connect_timeout, headers_max, head_bytes_max, pool } = options;
        let (tls, default_port) = match (url.scheme_str(), tls) {
            (Some("http"), None) => (None, 80),
            (Some("https"), Some(config)) => {
                let name = ServerName::try_from(host(url).to_owned()).map_err(|_| BAD_HOST)?;
                (Some((Arc::new(config).into(), name)), 443)
            }
            _ => return Err("expected http://, or https:// with a certificate authority"),
        };
        let server = format!("{}:{}", url.host().ok_or(BAD_HOST)?, url.port_u16().unwrap_or(default_port));
        let server = server.parse().map_err(|_| BAD_HOST)?;
        let connector = Connector { server, tls, proxy, timeout: connect_timeout };
        let mut client = Self { url: url.clone(), connector, headers_max, head_bytes_max, pooled: None };
        client.pooled = pool.map(|pool| client.build(Tasks::default(), pool));
        Ok(client)
    }

    /// Creates a client with default options for a plain HTTP port, such as a node's metrics port.
    pub fn plain(address: SocketAddr) -> Self {
        let url = format!("http://{address}").parse().expect("a socket address is a valid authority");
        Self::new(&url, Options::default()).expect("plain HTTP needs no options")
    }

    fn build(&self, tasks: Tasks, pool: Pool) -> legacy::Client<Connector, Full<Bytes>> {
        legacy::Client::builder(tasks)
            .retry_canceled_requests(false)
            .http1_max_headers(self.headers_max)
            .http1_max_buf_size(self.head_bytes_max)
            .pool_max_idle_per_host(pool.idle_max)
            .pool_idle_timeout(pool.idle_timeout)
            .pool_timer(TokioTimer::new())
            .build(self.connector.clone())
    }

    /// Sends `request` and returns the complete response. `within` counts from the moment when the connection is ready to the
    /// last byte of the body.
    pub async fn fetch(
        &self,
        request: Request<Full<Bytes>>,
        within: Duration,
        bytes_max: usize,
    ) -> Result<Response<Bytes>, Error> {
        let (head, body) = self.send(request, within).await?.into_parts();
        Ok(Response::from_parts(head, body.collect(bytes_max).await?))
    }

    /// Sends `request` and returns when the head of the response has arrived, at most `within` after the connection is ready.
    /// Only the path and query of the request's URI are used. `Host` is added if it is missing.
    pub async fn send(
        &self,
        mut request: Request<Full<Bytes>>,
        within: Duration,
    ) -> Result<Response<Body>, Error> {
        let mut url = self.url.clone().into_parts();
        url.path_and_query = request.uri().path_and_query().cloned().or(Some(PathAndQuery::from_static("/")));
        *request.uri_mut() = Uri::from_parts(url).map_err(|error| Error::Request(error.to_string()))?;
        let mut connection = capture_connection(&mut request);
        let tasks = Tasks::default();
        let guard = tasks.0.clone().drop_guard();
        let mut response = pin!(match &self.pooled {
            Some(client) => client.request(request),
            None => self.build(tasks, Pool { idle_max: 0, idle_timeout: Duration::ZERO }).request(request),
        });
        // The connector enforces its own time-out, so the time for the response starts only after it.
        let connected = async { drop(connection.wait_for_connection_metadata().await) };
        let finished = tokio::select! {
            result = &mut response => Some(result),
            () = connected => None,
        };
        let deadline = Instant::now() + within;
        let result = match finished {
            Some(result) => result,
            None => timeout_at(deadline, response).await.map_err(|_| Error::Timeout(within))?,
        };
        Ok(result.map_err(classify)?.map(|incoming| Body { incoming, deadline, within, _guard: guard }))
    }
}

/// Only an error of the connector proves that the request was not sent.
fn classify(error: legacy::Error) -> Error {
    let Some(cause) = error.source() else { return Error::Broken(error.to_string()) };
    cause
        .downcast_ref::<ConnectError>()
        .cloned()
        .map_or_else(|| Error::Broken(cause.to_string()), Error::from)
}

/// The body of a response that is still arriving.
pub struct Body {
    incoming: Incoming,
    deadline: Instant,
    within: Duration,
    _guard: DropGuard,
}

impl Body {
    /// Returns the next piece, or `None` at the end. The caller must limit the time and the total size.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, Error> {
        while let Some(frame) = self.incoming.frame().await {
            if let Ok(piece) = frame.map_err(|error| Error::Broken(error.to_string()))?.into_data() {
                return Ok(Some(piece));
            }
        }
        Ok(None)
    }

    /// Reads the whole body within the time that was given to [`Client::send`].
    pub async fn collect(mut self, bytes_max: usize) -> Result<Bytes, Error> {
        let (deadline, within) = (self.deadline, self.within);
        let read = async {
            let mut whole = Vec::new();
            while let Some(piece) = self.chunk().await? {
                if whole.len() + piece.len() > bytes_max {
                    return Err(Error::TooLarge(bytes_max));
                }
                whole.extend_from_slice(&piece);
            }
            Ok(whole.into())
        };
        timeout_at(deadline, read).await.map_err(|_| Error::Timeout(within))?
    }
}

/// Runs hyper's connection tasks until the token is cancelled. Without this, a connection that is blocked in a write would
/// outlive its abandoned request.
#[derive(Clone, Default)]
struct Tasks(CancellationToken);

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Tasks {
    fn execute(&self, task: F) {
        tokio::spawn(self.0.clone().run_until_cancelled_owned(task));
    }
}
