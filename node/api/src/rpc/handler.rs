//! The traits that let a group of routes build each handler's parameters.

use crate::{
    backend::Backend,
    call::{Call, NodeCall},
    middleware::CallContext,
    node_backend::NodeBackend,
};
use std::sync::Arc;

/// The backend of a group of handlers.
pub trait Host: Clone + Send + Sync + 'static {
    /// The form in which the group's handlers take the call `C`.
    type Hosted<C>;

    fn call(&self, context: CallContext) -> Call;
    fn hosted<C>(&self, call: C) -> Self::Hosted<C>;
}

impl Host for Arc<Backend> {
    type Hosted<C> = C;

    fn call(&self, context: CallContext) -> Call {
        Call { backend: self.clone(), context }
    }

    fn hosted<C>(&self, call: C) -> C {
        call
    }
}

impl Host for Arc<NodeBackend> {
    type Hosted<C> = NodeCall<C>;

    fn call(&self, context: CallContext) -> Call {
        Call { backend: self.shared(), context }
    }

    fn hosted<C>(&self, call: C) -> NodeCall<C> {
        NodeCall { call, node: self.clone() }
    }
}

/// A function of a call `C` and a message `M` that returns the future `F`. If the feature has its own state, `S` is
/// `(T,)`, and the function takes a `T` between the two.
pub trait Handler<C, S, M, F>: Clone + Send + Sync + 'static {
    fn handle(&self, call: C, state: &S, message: M) -> F;
}

impl<C, M, F, H: Fn(C, M) -> F + Clone + Send + Sync + 'static> Handler<C, (), M, F> for H {
    fn handle(&self, call: C, (): &(), message: M) -> F {
        self(call, message)
    }
}

impl<C, T: Clone, M, F, H: Fn(C, T, M) -> F + Clone + Send + Sync + 'static> Handler<C, (T,), M, F> for H {
    fn handle(&self, call: C, (state,): &(T,), message: M) -> F {
        self(call, state.clone(), message)
    }
}
