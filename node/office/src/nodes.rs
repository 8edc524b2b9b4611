//! Connections to the cluster's nodes, and which node is heard.
//!
//! A line may drop packets without a word, so nothing here waits for TCP to notice. The exchange finds a node silent and cuts
//! all connections to it; whatever was under way on them fails at once, and the next call connects anew.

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

/// Between pings, and for each answer: they find a connection that has died while the exchange's own lives.
const PING: Duration = Duration::from_secs(5);
/// An exchange that has heard nothing for so long is late: files wait.
const LATE_AFTER: Duration = Duration::from_millis(700);
/// Of the headers of a response, in bytes.
const HEADERS_MAX: u32 = 64 * 1024;

/// What a connection carries. Each has its own, so that none waits behind another's bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lane {
    Exchange,
    Calls,
    Files,
}

impl Lane {
    /// Bytes that a node may send ahead, for a stream and for all. They may all stand in the line's queue before the next answer
    /// of the exchange: 16 KiB are half a second at 256 kbit/s.
    const fn windows(self) -> (u32, u32) {
        match self {
            Self::Exchange => (128 * 1024, 256 * 1024),
            Self::Calls => (32 * 1024, 1024 * 1024),
            Self::Files => (16 * 1024, 64 * 1024),
        }
    }
}

/// Why a request has no response.
#[derive(Debug)]
pub struct Broken {
    /// The node may have it.
    pub sent: bool,
    pub why: String,
}

struct Connection {
    sender: http2::SendRequest<Body>,
    cut: CancellationToken,
}

impl Connection {
    fn is_open(&self) -> bool {
        !self.cut.is_cancelled() && !self.sender.is_closed()
    }
}

/// One address of the settings.
pub struct Node {
    connector: Connector,
    /// As it said last; 0: not yet.
    pub id: AtomicU64,
    /// Ends the connections made so far.
    cut: Mutex<CancellationToken>,
    lanes: [tokio::sync::Mutex<Option<Connection>>; 3],
    bytes: Arc<Traffic>,
}

/// Bytes of HTTP/2 that have crossed the line.
#[derive(Debug, Default)]
pub struct Traffic {
    pub sent: AtomicU64,
    pub received: AtomicU64,
}

impl Node {
    pub fn address(&self) -> &str {
        self.connector.address()
    }

    /// Ends all connections to it.
    pub fn cut(&self) {
        std::mem::take(&mut *self.cut.lock()).cancel();
    }

    /// A request would leave without a handshake.
    pub fn is_connected(&self, lane: Lane) -> bool {
        let held = self.lanes[lane as usize].try_lock();
        held.is_ok_and(|connection| connection.as_ref().is_some_and(Connection::is_open))
    }

    async fn dial(&self) -> io::Result<(Wire, CancellationToken)> {
        let cut = self.cut.lock().clone();
        let stream = cut.run_until_cancelled(self.connector.connect()).await.ok_or_else(was_cut)??;
        let wire = Wire { stream, cut: Box::pin(cut.clone().cancelled_owned()), bytes: self.bytes.clone() };
        Ok((wire, cut))
    }

    /// Connects unless it is connected. That takes 1.5 s at most.
    pub async fn open(&self, lane: Lane) -> io::Result<http2::SendRequest<Body>> {
        let mut held = self.lanes[lane as usize].lock().await;
        if let Some(connection) = held.as_ref().filter(|connection| connection.is_open()) {
            return Ok(connection.sender.clone());
        }
        let (wire, cut) = self.dial().await?;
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
        // How it ends is told to whoever waits on it.
        tokio::spawn(running);
        *held = Some(Connection { sender: sender.clone(), cut });
        Ok(sender)
    }

    /// Sends a gRPC request over an open connection, and waits for the head of its response.
    pub async fn send(
        &self,
        mut sender: http2::SendRequest<Body>,
        path: &str,
        headers: http::HeaderMap,
        body: Body,
    ) -> Result<http::Response<Incoming>, Broken> {
        let uri = format!("https://{}{path}", self.address());
        let request = http::Request::post(uri).version(http::Version::HTTP_2).body(body);
        let mut request = request.map_err(|error| Broken { sent: false, why: error.to_string() })?;
        *request.headers_mut() = headers;
        sender.try_send_request(request).await.map_err(|mut error| Broken {
            sent: error.take_message().is_none(),
            why: okno_infra::chain(&error.into_error()),
        })
    }
}

/// All nodes, in the order of the settings.
pub struct Nodes {
    pub all: Vec<Node>,
    /// The node that gave the last answer of the exchange; `None`: none answers. Calls go there.
    pub heard: watch::Sender<Option<usize>>,
    /// When the exchange last heard a byte.
    heard_at: Mutex<Instant>,
    pub bytes: Arc<Traffic>,
}

impl Nodes {
    /// Reads the certificates; connects to nothing yet.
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
                cut: Mutex::default(),
                lanes: Default::default(),
                bytes: bytes.clone(),
            })
        };
        let all = settings.cluster.nodes.iter().map(node).collect::<Result<_, _>>()?;
        Ok(Arc::new(Self {
            all,
            heard: watch::Sender::new(None),
            heard_at: Mutex::new(Instant::now()),
            bytes,
        }))
    }

    /// The node that is heard, as soon as one is.
    pub async fn answering(&self) -> &Node {
        let heard = self.heard.subscribe().wait_for(Option::is_some).await.map(|place| *place);
        // The sender is ours, and so the wait does not fail.
        &self.all[heard.ok().flatten().unwrap_or_default()]
    }

    /// The exchange has heard bytes of an answer.
    pub fn note_bytes(&self) {
        *self.heard_at.lock() = Instant::now();
    }

    /// Returns when the exchange is not late: the line's queue is short enough for the next piece of a file.
    pub async fn room(&self) {
        while self.heard_at.lock().elapsed() > LATE_AFTER {
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    }

    /// A channel that connects to the node that is heard, and again whenever that is cut.
    pub fn channel(self: &Arc<Self>) -> Channel {
        let nodes = self.clone();
        let connector = tower::service_fn(move |_: http::Uri| {
            let nodes = nodes.clone();
            async move {
                let heard = *nodes.heard.borrow();
                let (wire, _) = nodes.all[heard.ok_or_else(was_cut)?].dial().await?;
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

fn was_cut() -> io::Error {
    io::Error::new(io::ErrorKind::ConnectionAborted, "the node has fallen silent")
}

/// A connection that can be ended from outside.
struct Wire {
    stream: TlsStream<TcpStream>,
    cut: Pin<Box<WaitForCancellationFutureOwned>>,
    bytes: Arc<Traffic>,
}

impl Wire {
    fn open(&mut self, context: &mut Context<'_>) -> io::Result<Pin<&mut TlsStream<TcpStream>>> {
        if self.cut.as_mut().poll(context).is_ready() {
            // What the kernel has not sent yet must not take the line when it is back.
            #[allow(deprecated, reason = "a linger of zero never blocks")]
            let _ = self.stream.get_ref().0.set_linger(Some(Duration::ZERO));
            return Err(was_cut());
        }
        Ok(Pin::new(&mut self.stream))
    }
}

impl AsyncRead for Wire {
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

impl AsyncWrite for Wire {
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
