//! The call object, which is a handler's first parameter.
//!
//! | The method | On nodes and offline office servers | Only on nodes |
//! |---|---|---|
//! | has `ReadOptions` | [`ReadCall`] | [`NodeRead`] |
//! | is registered with `write` | [`WriteCall`] | [`NodeWrite`] |
//! | is any other | [`Call`] | [`NodeCall`] |

use crate::{
    backend::{Backend, WriteRequest},
    failure::Result,
    middleware::CallContext,
    node_backend::NodeBackend,
    paging::Page,
};
use okno_infra::identity::Caller;
use okno_proto::v1;
use std::{
    borrow::Borrow,
    ops::Deref,
    sync::Arc,
    time::{Duration, Instant},
};

/// A call and the backend that serves it. It dereferences to the [`Backend`], which has the helpers that do not
/// depend on the caller.
#[derive(Clone)]
pub struct Call {
    pub backend: Arc<Backend>,
    pub context: CallContext,
}

impl Call {
    pub fn caller(&self) -> &Caller {
        self.context.caller()
    }

    /// Returns the call with a new deadline, for work that outlives it.
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        let mut call = self.clone();
        call.context.deadline = Instant::now() + timeout;
        call
    }

    /// Returns a call that sends its command as `request`.
    pub fn with_request(&self, request: WriteRequest) -> WriteCall {
        WriteCall { call: self.clone(), request }
    }
}

impl Deref for Call {
    type Target = Arc<Backend>;

    fn deref(&self) -> &Arc<Backend> {
        &self.backend
    }
}

/// A call that changes state. A request id stands for one command, so a further command needs
/// [`Call::with_request`].
pub struct WriteCall {
    pub(crate) call: Call,
    pub request: WriteRequest,
}

impl Deref for WriteCall {
    type Target = Call;

    fn deref(&self) -> &Call {
        &self.call
    }
}

/// A call on a node, which also has the cluster.
#[derive(Clone)]
pub struct NodeCall<C = Call> {
    pub(crate) call: C,
    pub node: Arc<NodeBackend>,
}

pub type NodeRead = ReadCall<NodeCall>;
pub type NodeWrite = NodeCall<WriteCall>;

impl NodeCall {
    /// Returns a call that sends its command as `request`.
    pub fn with_request(&self, request: WriteRequest) -> NodeWrite {
        NodeCall { call: self.call.with_request(request), node: self.node.clone() }
    }
}

impl<C> Deref for NodeCall<C> {
    type Target = C;

    fn deref(&self) -> &C {
        &self.call
    }
}

impl Borrow<Call> for NodeCall {
    fn borrow(&self) -> &Call {
        &self.call
    }
}

/// A read that has not passed its barrier. It can validate the request, but it does not give the store.
pub struct ReadCall<C = Call>(C);

impl<C> From<C> for ReadCall<C> {
    fn from(call: C) -> Self {
        Self(call)
    }
}

impl<C: Borrow<Call>> ReadCall<C> {
    /// Passes [`Call::read_barrier`], and returns the call with the store.
    pub async fn read_barrier(self, options: Option<&v1::ReadOptions>) -> Result<C> {
        self.0.borrow().read_barrier(options).await?;
        Ok(self.0)
    }

    /// Returns the call with a store that may be stale, for a step that must precede the barrier.
    pub fn before_barrier(&self) -> &C {
        &self.0
    }

    pub fn context(&self) -> &CallContext {
        &self.0.borrow().context
    }

    pub fn page(&self, size: u32, limits: (u32, u32), filter: &[u8], token: &str) -> Result<Page> {
        self.0.borrow().page(size, limits, filter, token)
    }

    pub async fn require_level(&self, needed: u32) -> Result<()> {
        self.0.borrow().require_level(needed).await
    }

    pub fn resolve_office(&self, typed: &str) -> String {
        self.0.borrow().resolve_office(typed)
    }
}
