//! A lightweight gRPC connection for load generation: HTTP/2 directly over TLS, without the tasks and
//! middleware of hyper and tonic.
//!
//! Invariant: a [`Link`] has at most one connection open or opening. If several callers find it closed, one
//! reconnects and the others wait.

use super::etcd;
use bytes::{BufMut, Bytes};
use h2::client::SendRequest;
use http::{HeaderMap, HeaderValue, Request, Uri, header, uri::PathAndQuery};
use okno_client::{Call, Class, Connector, Effect, classify, retry::Reading};
use std::{cell::RefCell, io, time::Duration};
use tokio::{sync::Mutex, task::JoinHandle};
use tonic::Status;

/// The length of the prefix of a gRPC message: a compression flag and the message's length.
const PREFIX_BYTES: usize = 5;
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
    /// The sender, and the task that ends with its connection.
    sender: RefCell<Option<(SendRequest<Bytes>, JoinHandle<()>)>>,
    opening: Mutex<()>,
    /// The details of the last error with its class. A flood gets the same ones thousands of times a second.
    last_error: RefCell<Option<(HeaderValue, Class)>>,
}

impl Link {
    pub fn new(server: Server) -> Result<Self, http::uri::InvalidUri> {
        let origin = Uri::try_from(format!("https://{}", server.address()))?;
        Ok(Self {
            server,
            origin,
            sender: RefCell::new(None),
            opening: Mutex::new(()),
            last_error: RefCell::new(None),
        })
    }

    pub fn address(&self) -> &str {
        self.server.address()
    }

    pub async fn connect(&self) -> io::Result<()> {
        self.open().await.map(drop)
    }

    fn current(&self) -> Option<SendRequest<Bytes>> {
        self.sender
            .borrow()
            .as_ref()
            .filter(|(_, task)| !task.is_finished())
            .map(|(sender, _)| sender.clone())
    }

    async fn open(&self) -> io::Result<SendRequest<Bytes>> {
        match self.current() {
            Some(sender) => Ok(sender),
            // The state of a handshake is large, and would otherwise be allocated and copied for every call.
            None => Box::pin(self.reopen()).await,
        }
    }

    async fn reopen(&self) -> io::Result<SendRequest<Bytes>> {
        let _turn = self.opening.lock().await;
        if let Some(sender) = self.current() {
            return Ok(sender);
        }
        let io = match &self.server {
            Server::Okno(connector) => connector.connect().await?,
            Server::Etcd(member) => member.connect().await?,
        };
        let (sender, connection) = h2::client::Builder::new()
            .initial_window_size(WINDOW)
            .initial_connection_window_size(WINDOW)
            .handshake(io)
            .await
            .map_err(io::Error::other)?;
        // The task ends with the connection. Its error is dropped, because the calls on the connection report
        // it.
        let task = tokio::spawn(async move { drop(connection.await) });
        *self.sender.borrow_mut() = Some((sender.clone(), task));
        Ok(sender)
    }

    /// Calls an Okno method once, without retries.
    pub async fn call<C: Call>(&self, request: C, timeout: Duration) -> Result<C::Response, Class> {
        self.send(C::PATH, C::EFFECT, framed(&[], &request), timeout).await
    }

    /// Calls the gRPC method at `path` once with a [`framed`] request, without retries. On failure, returns the error's class.
    pub async fn send<R: prost::Message + Default>(
        &self,
        path: &'static str,
        effect: Effect,
        request: Bytes,
        timeout: Duration,
    ) -> Result<R, Class> {
        let Ok(sender) = self.open().await else { return Err(Class::NotApplied) };
        let mut uri = self.origin.clone().into_parts();
        uri.path_and_query = Some(PathAndQuery::from_static(path));
        let head = Request::post(uri)
            .header(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"))
            .header(header::TE, HeaderValue::from_static("trailers"))
            .header("grpc-timeout", format!("{}m", timeout.as_millis()));
        let Ok(head) = head.body(()) else { return Err(Class::NotApplied) };
        match tokio::time::timeout(timeout, exchange(sender, head, request)).await {
            Ok(Ok(frame)) => {
                frame.get(PREFIX_BYTES..).and_then(|message| R::decode(message).ok()).ok_or(Class::Unknown)
            }
            Ok(Err(Failed::Status(headers))) => Err(self.class_of(&headers, path, effect)),
            Ok(Err(Failed::Broken(error))) => {
                Err(classify(&Status::from_error(Box::new(error)), effect).class)
            }
            Err(_) => Err(Class::Unknown),
        }
    }

    fn class_of(&self, headers: &HeaderMap, method: &str, effect: Effect) -> Class {
        let details = headers.get("grpc-status-details-bin");
        if let Some((_, class)) = self.last_error.borrow().as_ref().filter(|(last, _)| Some(last) == details)
        {
            return *class;
        }
        let status = Status::from_header_map(headers)
            .unwrap_or_else(|| Status::unknown("the call ended without a status"));
        let Reading { class, problem, .. } = classify(&status, effect);
        tracing::debug!(method, reason = problem.reason, text = problem.message, "failed");
        // "Unknown" would depend on the call's effect.
        if problem.retry_after.is_some() {
            *self.last_error.borrow_mut() = details.map(|details| (details.clone(), class));
        }
        class
    }
}

/// Returns a request with its gRPC prefix. Protobuf merges it with the fields that `constant` has already encoded.
pub fn framed(constant: &[u8], request: &impl prost::Message) -> Bytes {
    let length = constant.len() + request.encoded_len();
    let mut frame = Vec::with_capacity(PREFIX_BYTES + length);
    frame.put_u8(0);
    frame.put_u32(u32::try_from(length).expect("the requests of a benchmark are small"));
    frame.put_slice(constant);
    request.encode(&mut frame).expect("a vector grows");
    frame.into()
}

enum Failed {
    /// The headers or trailers that have the status.
    Status(HeaderMap),
    Broken(h2::Error),
}

/// Makes one unary call with a framed message, and returns the framed response.
async fn exchange(sender: SendRequest<Bytes>, head: Request<()>, frame: Bytes) -> Result<Vec<u8>, Failed> {
    let broken = Failed::Broken;
    let (response, mut stream) =
        sender.ready().await.map_err(broken)?.send_request(head, false).map_err(broken)?;
    stream.send_data(frame, true).map_err(broken)?;
    let ((head, mut body), mut frame) = (response.await.map_err(broken)?.into_parts(), Vec::new());
    while let Some(data) = body.data().await.transpose().map_err(broken)? {
        body.flow_control().release_capacity(data.len()).map_err(broken)?;
        frame.extend_from_slice(&data);
    }
    // A response without a message has its status in the headers.
    let last = body.trailers().await.map_err(broken)?.unwrap_or(head.headers);
    if last.get("grpc-status").is_some_and(|code| code == "0") {
        return Ok(frame);
    }
    Err(Failed::Status(last))
}
