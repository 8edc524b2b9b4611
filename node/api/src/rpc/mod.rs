//! Routes gRPC calls to handlers.
//!
//! A handler is a plain `async fn`. Its request type selects the method (see [`methods`]), and its first parameter decides
//! where it can run:
//!
//! - A handler that takes a [`Call`] is registered with [`Routes::offline`]. Nodes serve it, and so does an office server
//!   that works offline.
//! - A handler that takes a `NodeCall` is registered with [`Routes::online`]. Only nodes serve it, because an office
//!   server has no `NodeBackend`.
//!
//! [`crate::call`] lists the forms of both for reads and writes.

mod adapter;
mod codec;
mod handler;
pub mod methods;
pub(crate) mod violations;

pub(crate) use adapter::Unframed;

use self::{
    adapter::{Adapter, Endpoint},
    handler::{Handler, Host},
    methods::{Duplex, Rpc, ServerStream, Unary, Write},
};
use crate::{
    backend::{Backend, WriteRequest},
    call::{Call, WriteCall},
    failure::Failure,
    node_backend::NodeBackend,
};
use futures::{
    FutureExt, Stream,
    future::{self, BoxFuture, Either},
};
use okno_domain::method::{Method, Routing};
use std::{
    collections::{BTreeSet, HashMap},
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
};
use tonic::{Response, Status, Streaming, body::Body};

type Endpoints = HashMap<&'static str, Endpoint>;

/// Collects the handlers of a node or an office server, and builds its [`Router`].
pub struct Routes {
    backend: Arc<Backend>,
    adapter: Adapter,
    endpoints: Endpoints,
}

impl Routes {
    /// Creates an empty set of routes, whose handlers refuse requests larger than `request_bytes_max` bytes.
    pub fn new(backend: Arc<Backend>, request_bytes_max: usize) -> Self {
        let adapter = Adapter {
            request_bytes_max,
            in_office: backend.platform.office().is_some(),
            short_field_names: backend.earlier.short_field_names,
        };
        Self { backend, adapter, endpoints: Endpoints::new() }
    }

    /// Starts a group of handlers that nodes and offline office servers both serve.
    pub fn offline(&mut self) -> Group<'_, Arc<Backend>> {
        Group {
            host: Some(self.backend.clone()),
            state: (),
            adapter: self.adapter,
            endpoints: &mut self.endpoints,
        }
    }

    /// Starts a group of handlers that need the cluster. An office server skips them.
    pub fn online(&mut self) -> Group<'_, Arc<NodeBackend>> {
        Group {
            host: NodeBackend::of(&self.backend),
            state: (),
            adapter: self.adapter,
            endpoints: &mut self.endpoints,
        }
    }

    /// Returns the methods of the contract whose handlers disagree with the registry: a node serves all methods, and an
    /// office server those that work offline.
    pub fn misrouted(&self) -> Vec<&'static str> {
        let is_served = |method: &Method| !self.adapter.in_office || method.routing != Routing::Online;
        let wrong =
            Method::all().filter(|method| is_served(method) != self.endpoints.contains_key(method.path));
        wrong.map(|method| method.path).filter(|path| path.starts_with("/okno.v1.")).collect()
    }

    /// Builds the router. `fallback` receives the calls that have no handler, such as health checks and reflection.
    pub fn finish(self, fallback: tonic::service::Routes) -> Router {
        Router { endpoints: Arc::new(self.endpoints), fallback: fallback.prepare() }
    }
}

/// Registers handlers that run on the backend `H`, with the feature's state `S`.
pub struct Group<'a, H, S = ()> {
    /// `None` if this program does not serve the group.
    host: Option<H>,
    state: S,
    adapter: Adapter,
    endpoints: &'a mut Endpoints,
}

impl<'a, H: Host, S: Clone + Send + Sync + 'static> Group<'a, H, S> {
    /// Adds a feature's own state, which the handlers take after the call.
    pub fn with<T>(self, state: T) -> Group<'a, H, (T,)> {
        Group { host: self.host, state: (state,), adapter: self.adapter, endpoints: self.endpoints }
    }

    /// Replaces the request size limit for the handlers that follow.
    pub fn request_bytes_max(self, request_bytes_max: usize) -> Self {
        Self { adapter: Adapter { request_bytes_max, ..self.adapter }, ..self }
    }

    fn add<M: Rpc>(self, endpoint: impl FnOnce(Adapter, H, S) -> Endpoint) -> Self {
        if let Some(host) = &self.host {
            let replaced =
                self.endpoints.insert(M::PATH, endpoint(self.adapter, host.clone(), self.state.clone()));
            assert!(replaced.is_none(), "{} has two handlers", M::PATH);
        }
        self
    }

    /// Registers a unary handler. It returns the response message, or a [`Response`] if it sets metadata.
    pub fn unary<M, R, F>(self, handler: impl Handler<M::Call<H::Hosted<Call>>, S, M, F>) -> Self
    where
        M: Unary,
        R: Into<Response<M::Response>>,
        F: Future<Output = Result<R, Failure>> + Send + 'static,
    {
        self.add::<M>(|adapter, host, state| {
            adapter.unary(move |context, message| {
                handler.handle(host.hosted(host.call(context)).into(), &state, message)
            })
        })
    }

    /// Registers a handler that changes state. Its call has the validated request id and hash as a [`WriteRequest`].
    pub fn write<M, F>(self, handler: impl Handler<H::Hosted<WriteCall>, S, M, F>) -> Self
    where
        M: Write,
        F: Future<Output = Result<M::Response, Failure>> + Send + 'static,
    {
        self.add::<M>(|adapter, host, state| {
            adapter.unary(move |context, mut message: M| {
                let meta = message.take_meta();
                match WriteRequest::of(&context, meta, &message) {
                    Ok(request) => {
                        let call = host.hosted(WriteCall { call: host.call(context), request });
                        Either::Left(handler.handle(call, &state, message))
                    }
                    Err(failure) => Either::Right(future::err(failure)),
                }
            })
        })
    }

    /// Registers a handler that returns a stream of responses.
    pub fn stream<M, T, F>(self, handler: impl Handler<M::Call<H::Hosted<Call>>, S, M, F>) -> Self
    where
        M: ServerStream,
        T: Stream<Item = Result<M::Response, Status>> + Send + 'static,
        F: Future<Output = Result<T, Failure>> + Send + 'static,
    {
        self.add::<M>(|adapter, host, state| {
            adapter.server_stream(move |context, message| {
                handler.handle(host.hosted(host.call(context)).into(), &state, message)
            })
        })
    }

    /// Registers a handler with a stream in each direction.
    pub fn duplex<M, T, F>(self, handler: impl Handler<H::Hosted<Call>, S, Streaming<M>, F>) -> Self
    where
        M: Duplex,
        T: Stream<Item = Result<M::Response, Status>> + Send + 'static,
        F: Future<Output = Result<T, Failure>> + Send + 'static,
    {
        self.add::<M>(|adapter, host, state| {
            adapter.duplex(move |context, requests| {
                handler.handle(host.hosted(host.call(context)), &state, requests)
            })
        })
    }
}

/// Dispatches a call to its handler by path. It expects the middleware in front of it, and is cheap to clone.
#[derive(Clone)]
pub struct Router {
    endpoints: Arc<Endpoints>,
    fallback: tonic::service::Routes,
}

impl Router {
    /// Returns whether the method at `path`, such as `/okno.v1.CaseService/GetCase`, has a handler here.
    pub fn serves(&self, path: &str) -> bool {
        self.endpoints.contains_key(path)
    }
}

impl tower::Service<http::Request<Body>> for Router {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        // The listener and the runtime limit the load, so the router is always ready.
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        match self.endpoints.get(request.uri().path()) {
            Some(endpoint) => endpoint(request).map(Ok).boxed(),
            None => self.fallback.call(request).boxed(),
        }
    }
}

/// Returns the full names of the services of `okno.v1`, for health checks and reflection.
pub fn service_names() -> impl Iterator<Item = &'static str> {
    let paths = Method::all().map(|method| method.path).filter(|path| path.starts_with("/okno.v1."));
    paths.filter_map(|path| path.split('/').nth(1)).collect::<BTreeSet<_>>().into_iter()
}
