//! The connections to the cluster's nodes, and the choice of the active node, which is the one that last
//! answered a sync request.
//!
//! A link may drop packets silently, so nothing here waits for TCP to detect a failure. When the exchange
//! finds a node silent, it aborts all connections to that node. Requests in flight then fail immediately, and
//! the next call reconnects.

use crate::settings::Settings;
use hyper::{body::Incoming, client::conn::http2};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use okno_client::{Connector, SetupError};
use parking_lot::Mutex;
use std::{
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    sync::watch,
    time::Instant,
};
use tokio_rustls::client::TlsStream;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tonic::{
    body::Body,
    transport::{Channel, Endpoint},
};

/// The interval and timeout of HTTP/2 pings. They detect a dead connection while the sync connection still
/// works.
const PING: Duration = Duration::from_secs(5);
/// The silence after which a sync response counts as late, and file transfers pause.
const LATE_AFTER: Duration = Duration::from_millis(700);
/// The size limit of response headers, in bytes.
const HEADERS_MAX: u32 = 64 * 1024;

/// A class of traffic. Each class has its own connection, so that it does not queue behind the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lane {
    Exchange,
    Calls,
    Files,
}

impl Lane {
    /// Returns the HTTP/2 receive windows of a stream and of the connection, in bytes. A full window may be
    /// queued on the link ahead of the next sync response: 16 KiB takes half a second at 256 kbit/s.
    const fn windows(self) -> (u32, u32) {
        match self {
            Self::Exchange => (128 * 1024, 256 * 1024),
            Self::Calls => (32 * 1024, 1024 * 1024),
            Self::Files => (16 * 1024, 64 * 1024),
        }
    }
}

/// The reason why a request got no response.
#[derive(Debug)]
pub struct SendError {
    /// True if the node may have received the request.
    pub sent: bool,
    pub why: String,
}

struct Connection {
    sender: http2::SendRequest<Body>,
    abort: CancellationToken,
}

impl Connection {
    fn is_open(&self) -> bool {
        !self.abort.is_cancelled() && !self.sender.is_closed()
    }
}

/// One configured node address, with its connections.
pub struct Node {
    connector: Connector,
    /// The id that the node last reported, or 0 if it is not known.
    pub id: AtomicU64,
    /// Cancelling this token aborts all connections opened so far.
    abort: Mutex<CancellationToken>,
    lanes: [tokio::sync::Mutex<Option<Connection>>; 3],
    bytes: Arc<Traffic>,
}

/// Counters of the HTTP/2 bytes sent and received over the link.
#[derive(Debug, Default)]
pub struct Traffic {
    pub sent: AtomicU64,
    pub received: AtomicU64,
}

impl Node {
    pub fn address(&self) -> &str {
        self.connector.address()
    }

    /// Aborts all connections to this node.
    pub fn abort(&self) {
        std::mem::take(&mut *self.abort.lock()).cancel();
    }

    /// Returns true if the lane has an open connection, so that a request needs no handshake.
    pub fn is_connected(&self, lane: Lane) -> bool {
        let held = self.lanes[lane as usize].try_lock();
        held.is_ok_and(|connection| connection.as_ref().is_some_and(Connection::is_open))
    }

    async fn dial(&self) -> io::Result<(AbortableStream, CancellationToken)> {
        let abort = self.abort.lock().clone();
        let stream = abort.run_until_cancelled(self.connector.connect()).await.ok_or_else(aborted)??;
        let wire = AbortableStream {
            stream,
            abort: Box::pin(abort.clone().cancelled_owned()),
            bytes: self.bytes.clone(),
        };
        Ok((wire, abort))
    }

    /// Returns the lane's connection, opening it if necessary. Connecting takes at most 1.5 s.
    pub async fn open(&self, lane: Lane) -> io::Result<http2::SendRequest<Body>> {
        let mut held = self.lanes[lane as usize].lock().await;
        if let Some(connection) = held.as_ref().filter(|connection| connection.is_open()) {
            return Ok(connection.sender.clone());
        }
        let (wire, abort) = self.dial().await?;
        let (stream, all) = lane.windows();
        let mut builder = http2::Builder::new(TokioExecutor::new());
        builder
            .timer(TokioTimer::new())
            .initial_stream_window_size(stream)
            .initial_connection_window_size(all)
            .max_header_list_size(HEADERS_MAX)
            .keep_alive_interval(PING)
            .keep_alive_timeout(PING)
            .keep_alive_while_idle(true);
        let (sender, running) = builder.handshake(TokioIo::new(wire)).await.map_err(io::Error::other)?;
        // Connection errors reach the requests that use the connection.
        tokio::spawn(running);
        *held = Some(Connection { sender: sender.clone(), abort });
        Ok(sender)
    }

    /// Sends a gRPC request over an open connection, and waits for the response headers.
    pub async fn send(
        &self,
        mut sender: http2::SendRequest<Body>,
        path: &str,
        headers: http::HeaderMap,
        body: Body,
    ) -> Result<http::Response<Incoming>, SendError> {
        let uri = format!("https://{}{path}", self.address());
        let request = http::Request::post(uri).version(http::Version::HTTP_2).body(body);
        let mut request = request.map_err(|error| SendError { sent: false, why: error.to_string() })?;
        *request.headers_mut() = headers;
        sender.try_send_request(request).await.map_err(|mut error| SendError {
            sent: error.take_message().is_none(),
            why: okno_infra::error_chain(&error.into_error()),
        })
    }
}

/// All configured nodes, in the order of the settings.
pub struct Nodes {
    pub all: Vec<Node>,
    /// The index of the node that answered the last sync request, or `None` if no node responds. Proxied
    /// calls go to this node.
    pub active: watch::Sender<Option<usize>>,
    /// The time at which the exchange last received data.
    received_at: Mutex<Instant>,
    pub bytes: Arc<Traffic>,
}

impl Nodes {
    /// Loads the certificates. No connection is opened yet.
    pub fn new(settings: &Settings) -> Result<Arc<Self>, SetupError> {
        let (files, bytes) = (Arc::new(settings.cluster.tls.files()), Arc::<Traffic>::default());
        let node = |address: &String| -> Result<Node, SetupError> {
            Ok(Node {
                connector: Connector::new(
                    &okno_client::parse_endpoint(address)?,
                    files.clone(),
                    &settings.cluster.name,
                )?,
                id: AtomicU64::new(0),
                abort: Mutex::default(),
                lanes: Default::default(),
                bytes: bytes.clone(),
            })
        };
        let all = settings.cluster.nodes.iter().map(node).collect::<Result<_, _>>()?;
        Ok(Arc::new(Self {
            all,
            active: watch::Sender::new(None),
            received_at: Mutex::new(Instant::now()),
            bytes,
        }))
    }

    /// Returns the node that answers sync requests, waiting until there is one.
    pub async fn wait_active(&self) -> &Node {
        let active = self.active.subscribe().wait_for(Option::is_some).await.map(|index| *index);
        // `self` owns the sender, so the wait cannot fail.
        &self.all[active.ok().flatten().unwrap_or_default()]
    }

    /// Records that the exchange has received part of a response.
    pub fn record_activity(&self) {
        *self.received_at.lock() = Instant::now();
    }

    /// Waits until sync responses are on time, which shows that the link's queue is short enough for the next
    /// piece of a file.
    pub async fn wait_for_capacity(&self) {
        while self.received_at.lock().elapsed() > LATE_AFTER {
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    }

    /// Returns a gRPC channel to the active node. It reconnects whenever its connection is aborted.
    pub fn channel(self: &Arc<Self>) -> Channel {
        let nodes = self.clone();
        let connector = tower::service_fn(move |_: http::Uri| {
            let nodes = nodes.clone();
            async move {
                let active = *nodes.active.borrow();
                let (wire, _) = nodes.all[active.ok_or_else(aborted)?].dial().await?;
                Ok::<_, io::Error>(TokioIo::new(wire))
            }
        });
        Endpoint::from_static("http://cluster")
            .origin(http::Uri::from_static("https://cluster"))
            .http2_keep_alive_interval(PING)
            .keep_alive_timeout(PING)
            .connect_with_connector_lazy(connector)
    }
}

fn aborted() -> io::Error {
    io::Error::new(io::ErrorKind::ConnectionAborted, "the node has fallen silent")
}

/// A TLS stream that can be aborted through a token, and that counts its traffic.
struct AbortableStream {
    stream: TlsStream<TcpStream>,
    abort: Pin<Box<WaitForCancellationFutureOwned>>,
    bytes: Arc<Traffic>,
}

impl AbortableStream {
    fn open(&mut self, context: &mut Context<'_>) -> io::Result<Pin<&mut TlsStream<TcpStream>>> {
        if self.abort.as_mut().poll(context).is_ready() {
            // Discard unsent data, so that it does not occupy the link when the link recovers.
            #[allow(deprecated, reason = "a linger of zero never blocks")]
            let _ = self.stream.get_ref().0.set_linger(Some(Duration::ZERO));
            return Err(aborted());
        }
        Ok(Pin::new(&mut self.stream))
    }
}

impl AsyncRead for AbortableStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = self.open(context)?.poll_read(context, buffer);
        self.bytes.received.fetch_add((buffer.filled().len() - before) as u64, Relaxed);
        read
    }
}

impl AsyncWrite for AbortableStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = std::task::ready!(self.open(context)?.poll_write(context, bytes))?;
        self.bytes.sent.fetch_add(written as u64, Relaxed);
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.open(context)?.poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.open(context)?.poll_shutdown(context)
    }
}
