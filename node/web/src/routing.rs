//! Replacements for axum's `get` and `post` that box the handler, so that axum's services are compiled once instead of once
//! for each of several hundred handlers.

use crate::server::App;
use axum::{extract::Request, handler::Handler, response::Response, routing::MethodRouter};
use futures::future::BoxFuture;
use std::sync::Arc;

type State = Arc<App>;
type Responding = BoxFuture<'static, Response>;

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
