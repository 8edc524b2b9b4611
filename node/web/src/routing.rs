//! The routes of the screens. `get` and `post` box the handler, so that axum's services are compiled once instead of once
//! for each of several hundred handlers.

use crate::{roles::Roles, server::App};
use axum::{
    Extension, Router, extract::Request, handler::Handler, response::Response, routing::MethodRouter,
};
use futures::future::BoxFuture;
use std::sync::Arc;

type State = Arc<App>;
type Responding = BoxFuture<'static, Response>;

/// Routes, each with the roles that the extractor `SignedIn` admits there.
pub struct Pages(Router<State>);

impl Pages {
    pub fn new() -> Self {
        Self(Router::new())
    }

    pub fn route(self, path: &str, roles: Roles, methods: MethodRouter<State>) -> Self {
        Self(self.0.route(path, methods.layer(Extension(roles))))
    }

    pub fn merge(self, other: Self) -> Self {
        Self(self.0.merge(other.0))
    }

    /// Gives the routes so far a shared value, which they take as an `Extension`.
    pub fn sharing(self, value: Arc<impl Send + Sync + 'static>) -> Self {
        Self(self.0.layer(Extension(value)))
    }

    pub fn into_router(self) -> Router<State> {
        self.0
    }
}

#[derive(Clone)]
struct Boxed(Arc<dyn Fn(Request, State) -> Responding + Send + Sync>);

impl Handler<(), State> for Boxed {
    type Future = Responding;

    fn call(self, request: Request, state: State) -> Responding {
        self.0(request, state)
    }
}

fn boxed<T>(handler: impl Handler<T, State>) -> Boxed {
    Boxed(Arc::new(move |request, state| Box::pin(handler.clone().call(request, state))))
}

pub fn get<T>(handler: impl Handler<T, State>) -> MethodRouter<State> {
    axum::routing::get(boxed(handler))
}

pub fn post<T>(handler: impl Handler<T, State>) -> MethodRouter<State> {
    axum::routing::post(boxed(handler))
}

pub fn get_post<G, P>(
    on_get: impl Handler<G, State>,
    on_post: impl Handler<P, State>,
) -> MethodRouter<State> {
    get(on_get).post(boxed(on_post))
}
