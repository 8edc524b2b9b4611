//! Serves `okno.multiplex.v1`, which carries concurrent unary calls on one stream (ADR 0028).
//!
//! This is the outermost layer of the client listener. It turns each call of the stream into a request to the layers
//! below, so a call passes the same checks as one that arrives alone. The stream itself gives no rights and has no
//! access rule.

use super::{ResponseFuture, language_of};
use crate::{access, failure::Failure, rpc::Unframed};
use futures::FutureExt;
use http::{HeaderName, HeaderValue, Request, Response};
use okno_client::multiplex::coalesced;
use okno_infra::{
    identity::Kind,
    shares::{Place, Shares},
    tls::ConnectionInfo,
};
use okno_proto::{
    metadata,
    multiplex::{
        PATH,
        v1::{CallRequest, CallResponse, Closing, Error, call_response::Result as Outcome},
    },
};
use std::{
    convert::Infallible,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll},
    time::Duration,
};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming, body::Body, server::Grpc};
use tonic_prost::ProstCodec;
use tower::{Service, service_fn};

/// The maximum number of streams on a node. Further clients keep to unary calls.
const STREAMS_MAX: usize = 256;
/// The maximum number of a stream's calls that run or whose response is unsent. At the limit, the stream is not read.
const CALLS_MAX: usize = 512;
const REQUEST_BYTES_MAX: usize = 64 * 1024;
/// The age at which the client is asked to close a stream. It frees the places of idle clients, and lets a connection
/// end soon after `clients.connection_age_max`.
const LIFETIME: Duration = Duration::from_secs(60);
/// The time for which a stream is still read after that request.
const CLOSING_GRACE: Duration = Duration::from_secs(10);
/// The largest value of `grpc-timeout`, which has at most eight digits.
const TIMEOUT_MS_MAX: u32 = 99_999_999;

#[derive(Clone)]
pub struct MultiplexLayer {
    streams: Shares,
    calls: Arc<AtomicU64>,
    stop: CancellationToken,
}

impl MultiplexLayer {
    /// Creates the layer. After `stop`, it asks clients to close their streams and opens no more.
    pub fn new(stop: CancellationToken) -> Self {
        Self { streams: Shares::new(STREAMS_MAX, 1), calls: Arc::default(), stop }
    }

    /// Returns the number of calls that have arrived on streams.
    pub fn calls(&self) -> u64 {
        self.calls.load(Relaxed)
    }
}

impl<S> tower::Layer<S> for MultiplexLayer {
    type Service = Multiplex<S>;
    fn layer(&self, inner: S) -> Multiplex<S> {
        Multiplex { layer: Arc::new(self.clone()), inner }
    }
}

#[derive(Clone)]
pub struct Multiplex<S> {
    layer: Arc<MultiplexLayer>,
    inner: S,
}

impl<S> Service<Request<Body>> for Multiplex<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible, Future = ResponseFuture>,
    S: Clone + Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> ResponseFuture {
        // An office server depends on response metadata, which a stream does not carry.
        let client = request.extensions().get::<Arc<ConnectionInfo>>().and_then(|connection| {
            let caller = connection.caller.as_ref().ok()?;
            (!matches!(caller.kind, Kind::Office | Kind::Peer)).then_some((connection, caller))
        });
        let Some((connection, caller)) = client else { return self.inner.call(request) };
        if request.uri().path() != PATH {
            let offer = |mut response: Response<Body>| {
                let name = const { HeaderName::from_static(metadata::MULTIPLEX) };
                response.headers_mut().insert(name, HeaderValue::from_static("1"));
                response
            };
            return self.inner.call(request).map(move |response| response.map(offer)).boxed();
        }
        let place = self.layer.streams.take(&caller.principal).filter(|_| !self.layer.stop.is_cancelled());
        let Some(place) = place else {
            let full = Failure::exhausted("OVERLOADED", "this node takes no more streams of calls");
            return std::future::ready(Ok(full.status(language_of(request.headers())).into_http())).boxed();
        };
        // The inner services are always ready, so a clone is ready too.
        let stream = CallStream {
            inner: self.inner.clone(),
            connection: connection.clone(),
            layer: self.layer.clone(),
            _place: place,
        };
        let mut opening = Some(stream);
        let service = service_fn(move |request: tonic::Request<Streaming<CallRequest>>| {
            let (responses, queue) = mpsc::channel(CALLS_MAX);
            if let Some(stream) = opening.take() {
                tokio::spawn(stream.serve(request.into_inner(), responses));
            }
            std::future::ready(Ok(tonic::Response::new(coalesced(queue))))
        });
        let mut grpc = Grpc::new(ProstCodec::<CallResponse, CallRequest>::default())
            .max_decoding_message_size(REQUEST_BYTES_MAX);
        async move { Ok(grpc.streaming(service, request).await) }.boxed()
    }
}

struct CallStream<S> {
    inner: S,
    connection: Arc<ConnectionInfo>,
    layer: Arc<MultiplexLayer>,
    _place: Place,
}

impl<S: Service<Request<Body>, Future = ResponseFuture>> CallStream<S> {
    /// Starts the calls that arrive. The stream ends when this has returned and all of them have been answered.
    async fn serve(
        mut self,
        mut calls: Streaming<CallRequest>,
        responses: mpsc::Sender<Result<CallResponse, Status>>,
    ) {
        let layer = self.layer.clone();
        let read = async {
            while let Ok(slot) = responses.clone().reserve_owned().await {
                let call = match calls.message().await {
                    Ok(Some(call)) => call,
                    Ok(None) => return,
                    Err(status) => return drop(slot.send(Err(status))),
                };
                layer.calls.fetch_add(1, Relaxed);
                let id = call.id;
                let response = match request_of(call, &self.connection) {
                    Ok(request) => self.inner.call(request),
                    Err(status) => std::future::ready(Ok(status.into_http())).boxed(),
                };
                // A call has its own task, so it ends and is audited even if the client reads no responses.
                tokio::spawn(async move {
                    let Ok(response) = response.await;
                    slot.send(Ok(CallResponse { id, result: Some(outcome_of(response)) }));
                });
            }
        };
        let retire = async {
            let _stopped_or_old = tokio::time::timeout(LIFETIME, layer.stop.cancelled()).await;
            let closing = CallResponse { id: 0, result: Some(Outcome::Closing(Closing {})) };
            let grace = tokio::time::Instant::now() + CLOSING_GRACE;
            let _sent_or_not = tokio::time::timeout_at(grace, responses.send(Ok(closing))).await;
            tokio::time::sleep_until(grace).await;
        };
        tokio::select! {
            () = read => {}
            () = retire => {}
        }
    }
}

/// Builds the request that the call would have been on its own. The middleware refuses and records an unknown method.
fn request_of(call: CallRequest, connection: &Arc<ConnectionInfo>) -> Result<Request<Body>, Status> {
    let mut request = Request::new(Body::empty());
    let invalid = |request: &Request<Body>, field, russian, english| {
        Failure::field(field, russian, english).status(language_of(request.headers()))
    };
    for (name, value) in call.metadata {
        let header = HeaderName::try_from(name).ok().zip(HeaderValue::try_from(value).ok());
        if header.and_then(|(name, value)| request.headers_mut().try_insert(name, value).ok()).is_none() {
            return Err(invalid(&request, "metadata", "ожидаются заголовки HTTP", "expected HTTP headers"));
        }
    }
    let is_unary = |uri: &http::Uri| {
        let rule = access::find(uri.path()).map(|index| &access::RULES[index]);
        rule.is_none_or(|rule| !rule.stream && rule.method.starts_with("/okno."))
    };
    let Some(uri) = http::Uri::try_from(call.method).ok().filter(is_unary) else {
        let russian = "ожидается путь унарного метода okno.v1";
        return Err(invalid(&request, "method", russian, "expected the path of a unary method of okno.v1"));
    };
    *request.uri_mut() = uri;
    if call.timeout_ms > 0
        && let Ok(timeout) = HeaderValue::try_from(format!("{}m", call.timeout_ms.min(TIMEOUT_MS_MAX)))
    {
        request.headers_mut().insert(const { HeaderName::from_static("grpc-timeout") }, timeout);
    }
    request.extensions_mut().insert(connection.clone());
    request.extensions_mut().insert(Unframed(call.message));
    Ok(request)
}

fn outcome_of(mut response: Response<Body>) -> Outcome {
    if let Some(Unframed(message)) = response.extensions_mut().remove() {
        return Outcome::Message(message);
    }
    let status = Status::from_header_map(response.headers())
        .unwrap_or_else(|| Status::internal("the call ended without a status"));
    let own = response.headers().iter().filter(|(name, _)| name.as_str().starts_with("okno-"));
    Outcome::Error(Error {
        code: status.code().into(),
        message: status.message().to_owned(),
        details: status.details().to_vec().into(),
        metadata: own
            .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())))
            .collect(),
    })
}
