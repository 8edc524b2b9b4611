//! The HTTP listener of the pages and of the operations endpoints. Anyone may connect to it, so accepting
//! never waits for another connection, and nothing that a client leaves unfinished stays open.
//!
//! `table` holds the limits and decides which connection closes, `connection` is the byte stream with its TLS
//! handshake, and `body` limits slow request bodies. They work below and above the HTTP protocol, so they apply
//! to HTTP/1 and HTTP/2 alike.

mod body;
mod connection;
mod table;

pub use table::Limits;

use self::{
    body::TimedBody,
    connection::Connection,
    table::{Slot, Table},
};
use crate::{server::Remote, tls::TlsFiles};
use axum::{
    Router,
    body::Body,
    extract::{ConnectInfo, Request, connect_info::Connected},
    middleware::{self, Next},
    response::Response,
    serve::{IncomingStream, Listener},
};
use http::StatusCode;
use socket2::{SockRef, TcpKeepalive};
use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::{Duration, Instant},
};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

/// The idle time after which TCP keepalive probes start, to detect browsers that vanished without closing the
/// connection.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);
/// How often the time limits of connections are checked.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// The delay after an accept error, so that the loop does not spin.
const ACCEPT_ERROR_PAUSE: Duration = Duration::from_millis(50);
/// The length of the kernel's queue of new connections. The default of 128 overflows in a burst, and a client
/// then waits a second to try again.
const BACKLOG: i32 = 4_096;

/// How a listener accepts connections.
#[derive(Debug, Clone)]
pub struct Listening {
    /// The TLS certificate and key. `None` serves plain HTTP.
    pub tls: Option<TlsFiles>,
    pub limits: Limits,
    /// The trusted proxies, to which the limit per address does not apply.
    pub proxies: Vec<IpAddr>,
    /// The listener takes at most one in this many of the process's file descriptors. The database and the
    /// other listeners need the rest.
    pub descriptors_divisor: usize,
}

impl Listening {
    /// The listener for metrics and health checks.
    pub const OPERATIONS: Self =
        Self { tls: None, limits: Limits::OPERATIONS, proxies: Vec::new(), descriptors_divisor: 16 };
}

/// Returns a future that serves `router` until `stop` completes, and then waits for requests in flight. Fails
/// immediately if the certificate cannot be used.
pub fn listen(
    listening: Listening,
    router: Router,
    socket: TcpListener,
    stop: impl Future<Output = ()> + Send + 'static,
) -> io::Result<impl Future<Output = io::Result<()>> + Send> {
    let tls = listening.tls.map(TlsFiles::server).transpose().map_err(io::Error::other)?;
    SockRef::from(&socket).listen(BACKLOG)?;
    let limits = listening.limits.within(descriptors_max() / listening.descriptors_divisor.max(1));
    let table = SharedTable(Arc::new(Mutex::new(Table::new(limits, &listening.proxies))));
    let router = router.layer(middleware::from_fn(track)).into_make_service_with_connect_info::<Peer>();
    Ok(async move {
        tokio::spawn(sweep(Arc::downgrade(&table.0)));
        let acceptor = Acceptor { socket, tls: tls.map(TlsAcceptor::from), table };
        axum::serve(acceptor, router).with_graceful_shutdown(stop).await
    })
}

/// Returns the process's limit of open files, or `usize::MAX` if it has none or it is not known.
fn descriptors_max() -> usize {
    let limits = std::fs::read_to_string("/proc/self/limits").unwrap_or_default();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or(usize::MAX)
}

#[derive(Clone)]
struct SharedTable(Arc<Mutex<Table>>);

impl SharedTable {
    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Closes overdue connections until the listener and its last connection are gone.
async fn sweep(table: Weak<Mutex<Table>>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(table) = table.upgrade().map(SharedTable) else { return };
        table.lock().close_overdue(Instant::now());
    }
}

struct Acceptor {
    socket: TcpListener,
    tls: Option<TlsAcceptor>,
    table: SharedTable,
}

impl Listener for Acceptor {
    type Io = Connection;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Connection, SocketAddr) {
        loop {
            let (stream, remote) = match self.socket.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "a browser could not be accepted");
                    // The usual cause is a lack of file descriptors.
                    self.table.lock().evict();
                    tokio::time::sleep(ACCEPT_ERROR_PAUSE).await;
                    continue;
                }
            };
            let Some(slot) = self.table.lock().admit(remote.ip(), Instant::now()) else { continue };
            // Pages are written in one piece, so Nagle's algorithm would only add delay.
            let _ = stream.set_nodelay(true);
            let _ = SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE_IDLE));
            return (Connection::new(stream, self.tls.as_ref(), slot, self.table.clone()), remote);
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }
}

/// The connection on which a request arrived.
#[derive(Clone)]
struct Peer {
    address: SocketAddr,
    slot: Arc<Slot>,
}

impl Connected<IncomingStream<'_, Acceptor>> for Peer {
    fn connect_info(stream: IncomingStream<'_, Acceptor>) -> Self {
        Self { address: *stream.remote_addr(), slot: stream.io().slot.clone() }
    }
}

/// A request in progress. It ends when this is dropped, even if its handler was cancelled.
struct InProgress(Arc<Slot>);

impl Drop for InProgress {
    fn drop(&mut self) {
        self.0.activity().request_ended(Instant::now());
    }
}

/// Middleware that tells the table about each request, limits its body, and passes the client's address on.
async fn track(ConnectInfo(peer): ConnectInfo<Peer>, request: Request, next: Next) -> Response {
    peer.slot.activity().request_began(Instant::now());
    let in_progress = InProgress(peer.slot.clone());
    let mut request = request.map(|body| Body::new(TimedBody::new(body, peer.slot)));
    request.extensions_mut().insert(ConnectInfo(Remote(peer.address)));
    let response = next.run(request).await;
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        in_progress.0.activity().upgraded = true;
    }
    response
}
