//! Accepted and dialled TLS connections. Each is a byte stream for tonic, and is registered so that a certificate reload
//! can close it.

use crate::{
    identity::{Caller, IdentityError},
    shares::Place,
};
use futures::task::AtomicWaker;
use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use std::{
    collections::HashMap,
    io,
    net::SocketAddr,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::{Context, Poll},
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::{client, server};
use tonic::transport::server::Connected;

/// The remote address and identity of a connection, available to each of its calls. `caller` is an error if
/// the certificate is trusted but names no identity of this cluster. Every call is then refused with that
/// reason.
#[derive(Debug)]
pub struct ConnectionInfo {
    pub remote: SocketAddr,
    pub caller: Result<Caller, IdentityError>,
}

/// The state that a connection shares with [`Connections`], so that it can be rechecked and closed from
/// outside.
struct Shared {
    chain: Vec<CertificateDer<'static>>,
    opened: Instant,
    closed: AtomicBool,
    waker: AtomicWaker,
}

impl Shared {
    fn close(&self) {
        self.closed.store(true, Ordering::Release);
        self.waker.wake();
    }
}

/// The open connections of one listener or dialler.
#[derive(Default)]
pub struct Connections {
    next: AtomicU64,
    open: Mutex<HashMap<u64, Arc<Shared>>>,
}

impl Connections {
    pub fn count(&self) -> usize {
        self.open.lock().len()
    }

    /// Closes every connection whose certificate and intermediates `is_valid` now rejects, and returns their number.
    pub fn recheck(&self, is_valid: impl Fn(&CertificateDer<'_>, &[CertificateDer<'_>]) -> bool) -> usize {
        // Each verification checks a signature, so do it outside the lock.
        let open: Vec<Arc<Shared>> = self.open.lock().values().cloned().collect();
        let failing = open.iter().filter(|shared| {
            let (leaf, intermediates) = shared.chain.split_first().expect("a certificate is required");
            !is_valid(leaf, intermediates)
        });
        failing.map(|shared| shared.close()).count()
    }

    /// Forcibly closes the connections older than `age`, and returns their number. They were asked to close
    /// gracefully long before.
    pub fn close_older(&self, age: Duration) -> usize {
        let open = self.open.lock();
        open.values().filter(|shared| shared.opened.elapsed() > age).map(|shared| shared.close()).count()
    }
}

/// A TLS stream whose reads and writes fail once [`Connections`] has closed it. `extra` lives as long as the stream.
pub struct Registered<S, X> {
    stream: S,
    extra: X,
    shared: Arc<Shared>,
    id: u64,
    connections: Arc<Connections>,
}

/// An accepted stream that tonic serves, with its slot in the listener's connection limit.
pub type TlsIo = Registered<server::TlsStream<TcpStream>, (Arc<ConnectionInfo>, Place)>;
/// A stream that this node has dialled.
pub type DialledIo = Registered<client::TlsStream<TcpStream>, ()>;

impl TlsIo {
    pub fn new(
        stream: server::TlsStream<TcpStream>,
        info: ConnectionInfo,
        connections: Arc<Connections>,
        permit: Place,
    ) -> Self {
        Self::register(chain_of(stream.get_ref().1), stream, (Arc::new(info), permit), connections)
    }
}

impl DialledIo {
    pub(super) fn dialled(stream: client::TlsStream<TcpStream>, connections: Arc<Connections>) -> Self {
        Self::register(chain_of(stream.get_ref().1), stream, (), connections)
    }
}

fn chain_of(connection: &rustls::CommonState) -> Vec<CertificateDer<'static>> {
    connection.peer_certificates().expect("both verifiers require a certificate").to_vec()
}

impl<S, X> std::fmt::Debug for Registered<S, X> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "connection {}", self.id)
    }
}

impl<S, X> Registered<S, X> {
    fn register(
        chain: Vec<CertificateDer<'static>>,
        stream: S,
        extra: X,
        connections: Arc<Connections>,
    ) -> Self {
        let shared = Arc::new(Shared {
            chain,
            opened: Instant::now(),
            closed: AtomicBool::new(false),
            waker: AtomicWaker::new(),
        });
        let id = connections.next.fetch_add(1, Ordering::Relaxed);
        connections.open.lock().insert(id, shared.clone());
        Self { stream, extra, shared, id, connections }
    }

    fn check_open(&self) -> io::Result<()> {
        if self.shared.closed.load(Ordering::Acquire) {
            return Err(io::Error::new(
                io::ErrorKind::ConnectionAborted,
                "closed: the certificate is no longer accepted",
            ));
        }
        Ok(())
    }
}

impl<S, X> Drop for Registered<S, X> {
    fn drop(&mut self) {
        self.connections.open.lock().remove(&self.id);
    }
}

impl Connected for TlsIo {
    type ConnectInfo = Arc<ConnectionInfo>;
    fn connect_info(&self) -> Self::ConnectInfo {
        self.extra.0.clone()
    }
}

impl<S: AsyncRead + Unpin, X: Unpin> AsyncRead for Registered<S, X> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        // The waker is registered before the flag is read, so that a close in between is not missed.
        this.shared.waker.register(context.waker());
        this.check_open()?;
        Pin::new(&mut this.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin, X: Unpin> AsyncWrite for Registered<S, X> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.check_open()?;
        Pin::new(&mut this.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.check_open()?;
        Pin::new(&mut this.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(context)
    }
}
