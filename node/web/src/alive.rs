//! The probe `/alive`. The service worker uses it to tell a slow request from a lost node, and a load balancer to pass by a
//! fenced site.

use crate::visit::Visit;
use axum::response::{IntoResponse, Response};
use http::{HeaderName, HeaderValue, StatusCode};
use okno_client::{Client, v1};
use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The header that says that the cluster has just changed its leader. The worker then leaves a silent node at once, because
/// that is probably the frozen leader.
pub const NEW_LEADER: HeaderName = HeaderName::from_static("okno-new-leader");
/// How long a leader counts as new.
const NEW_FOR: Duration = Duration::from_secs(3);
/// How long the probe waits for the cluster.
const ALIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// The leader that this server knew at its last response, and when it noticed the change to it.
#[derive(Default)]
pub struct KnownLeader(Mutex<(Option<u64>, Option<Instant>)>);

impl KnownLeader {
    /// Takes over the client's knowledge, and returns true if the leader is new.
    pub fn update(&self, client: &Client) -> bool {
        let (leader, changed_at) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A server that has had no request yet knew of no leader. It cannot rule a change out.
        if std::mem::replace(leader, client.leader()) != *leader {
            *changed_at = Some(Instant::now());
        }
        changed_at.is_some_and(|at| at.elapsed() < NEW_FOR)
    }
}

/// Responds with 204 if this server can serve requests, which for a node includes reaching a quorum.
pub async fn serve(visit: Visit) -> Response {
    // This is the cheapest linearizable read that needs no session.
    let read = tokio::time::timeout(ALIVE_TIMEOUT, visit.call(v1::ListRegistersRequest::default()));
    if visit.app.settings.office.is_none() && !matches!(read.await, Ok(Ok(_))) {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    let mut response = StatusCode::NO_CONTENT.into_response();
    if visit.app.leader.update(&visit.app.client) {
        response.headers_mut().insert(NEW_LEADER, HeaderValue::from_static("1"));
    }
    response
}
