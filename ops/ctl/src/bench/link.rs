//! A lightweight gRPC connection for load generation: HTTP/2 directly over TLS, without the buffer task and
//! middleware of a tonic channel.
//!
//! Invariant: a [`Link`] has at most one connection open or opening. If several callers find it closed, one
//! reconnects and the others wait.

use super::etcd;
use http::{Uri, uri::PathAndQuery};
use hyper::{body::Incoming, client::conn::http2::SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use okno_client::{Call, Class, Connector, Effect, classify};
use std::{
    cell::RefCell,
    future::Future,
    io,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};
use tokio::sync::Mutex;
use tonic::{Request, body::Body, client::Grpc};
use tonic_prost::ProstCodec;

/// The HTTP/2 flow-control window in bytes. It fits responses of a few kilobytes for a quarter of the clients
/// of the largest run.
const WINDOW: u32 = 4 * 1024 * 1024;

/// The server that a [`Link`] connects to.
#[derive(Clone)]
pub enum Server {
    Okno(Connector),
    Etcd(etcd::Member),
}

impl Server {
    pub fn address(&self) -> &str {
        match self {
            Self::Okno(connector) => connector.address(),
            Self::Etcd(member) => &member.address,
        }
    }
}

/// One HTTP/2 connection to a server, reopened on demand after it is lost.
pub struct Link {
    server: Server,
    origin: Uri,
    sender: RefCell<Option<SendRequest<Body>>>,
    opening: Mutex<()>,
}

impl Link {
    pub fn new(server: Server) -> Result<Self, http::uri::InvalidUri> {
        let origin = Uri::try_from(format!("https://{}", server.address()))?;
        Ok(Self { server, origin, sender: RefCell::new(None), opening: Mutex::new(()) })
    }

    pub fn address(&self) -> &str {
        self.server.address()
    }

    pub async fn connect(&self) -> io::Result<()> {
        self.open().await.map(drop)
    }

    fn current(&self) -> Option<SendRequest<Body>> {
        self.sender.borrow().as_ref().filter(|sender| !sender.is_closed()).cloned()
    }

    async fn open(&self) -> io::Result<SendRequest<Body>> {
        if let Some(sender) = self.current() {
            return Ok(sender);
        }
        let _turn = self.opening.lock().await;
        if let Some(sender) = self.current() {
            return Ok(sender);
        }
        let io = TokioIo::new(match &self.server {
            Server::Okno(connector) => connector.connect().await?,
            Server::Etcd(member) => member.connect().await?,
        });
        let (sender, connection) = hyper::client::conn::http2::Builder::new(TokioExecutor::new())
            .initial_stream_window_size(WINDOW)
            .initial_connection_window_size(WINDOW)
            .handshake(io)
            .await
            .map_err(io::Error::other)?;
        // The task ends with the connection. Its error is dropped, because the calls on the connection report
        // it.
        tokio::spawn(async move { drop(connection.await) });
        *self.sender.borrow_mut() = Some(sender.clone());
        Ok(sender)
    }

    /// Calls an Okno method once, without retries.
    pub async fn call<C: Call>(&self, request: C, timeout: Duration) -> Result<C::Response, Class> {
        self.send(C::PATH, C::EFFECT, request, timeout).await
    }

    /// Calls the gRPC method at `path` once, without retries. On failure, returns the error's class.
    pub async fn send<Q, R>(
        &self,
        path: &'static str,
        effect: Effect,
        request: Q,
        timeout: Duration,
    ) -> Result<R, Class>
    where
        Q: prost::Message + 'static,
        R: prost::Message + Default + 'static,
    {
        let Ok(sender) = self.open().await else { return Err(Class::NotApplied) };
        let mut message = Request::new(request);
        message.set_timeout(timeout);
        let mut grpc = Grpc::with_origin(Sender(sender), self.origin.clone());
        let call = async {
            grpc.ready().await.map_err(|error| tonic::Status::unavailable(error.to_string()))?;
            grpc.unary(message, PathAndQuery::from_static(path), ProstCodec::<Q, R>::default()).await
        };
        match tokio::time::timeout(timeout, call).await {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) => {
                let classified = classify(&status, effect);
                tracing::debug!(
                    method = path,
                    reason = classified.problem.reason,
                    text = classified.problem.message,
                    "failed"
                );
                Err(classified.class)
            }
            Err(_) => Err(Class::Unknown),
        }
    }
}

/// Adapts hyper's request sender to the `tower::Service` that a tonic client needs.
struct Sender(SendRequest<Body>);

impl tower::Service<http::Request<Body>> for Sender {
    type Response = http::Response<Incoming>;
    type Error = hyper::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        Box::pin(self.0.send_request(request))
    }
}
