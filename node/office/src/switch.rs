//! Routes each gRPC call to the cluster or to the local services, according to the office's current route.
//!
//! Callers do not notice a link failure. A call that is in flight or waiting when the office goes offline is
//! retried locally, and a call that the local services no longer accept goes to the cluster. Only streams are
//! ended, as "not applied", and their callers reopen them.

use crate::{
    call::{Call, UnaryResponse, language_of, problem_of, unavailable},
    nodes::Nodes,
    proxy::{FILE_CONTENT, Proxied, Proxy},
    report::{ServerStatus, State},
    services::{Routing, Services, is_declined},
};
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use okno_api::{
    failure::{Failure, Language},
    offline::handle::OfficeHandle,
};
use okno_client::Call as _;
use okno_domain::{
    entity::RefusalClass,
    method,
    refusal::{LINE_NEEDED, OFFICE_ALONE, OFFICE_MACHINE_FENCED},
};
use okno_infra::{identity::Kind, shares::Shares, tls::ConnectionInfo};
use okno_proto::{metadata, v1};
use okno_runtime::office::Route;
use prometheus::IntCounterVec;
use std::{
    convert::Infallible,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    sync::{Semaphore, watch},
    time::timeout_at,
};
use tonic::{Code, Status, body::Body};
use tower::ServiceExt;

/// The maximum number of calls in flight, not counting open streams. One session gets half of them. The next
/// constant limits their buffered request bytes.
const CALLS_MAX: usize = 512;
const HELD_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The delay before retrying a call whose route failed.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The gRPC service behind the pages and the client listener. It routes each call to the cluster or to the
/// local services.
#[derive(Clone)]
pub struct Switch(Arc<SwitchInner>);

struct SwitchInner {
    shared: Arc<OfficeHandle>,
    services: Services,
    proxy: Proxy,
    report: watch::Receiver<ServerStatus>,
    places: Shares,
    bytes: Semaphore,
    /// Counts calls by what answered them: the cluster, the replica while online, or the offline services.
    calls: IntCounterVec,
}

/// The outcome of one attempt to send a call to the cluster.
enum Outcome {
    Answered(Response<Body>),
    /// The cluster applied the call, but the office went offline before the change reached the replica.
    Unreplicated(UnaryResponse),
    Failed,
}

impl Switch {
    pub fn new(
        shared: Arc<OfficeHandle>,
        services: Services,
        proxy: Proxy,
        report: watch::Receiver<ServerStatus>,
        calls: IntCounterVec,
    ) -> Self {
        Self(Arc::new(SwitchInner {
            shared,
            services,
            proxy,
            report,
            places: Shares::new(CALLS_MAX, 1),
            bytes: Semaphore::new(HELD_BYTES_MAX),
            calls,
        }))
    }
}

impl tower::Service<Request<Body>> for Switch {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let inner = self.0.clone();
        async move { Ok(inner.answer(request).await) }.boxed()
    }
}

impl SwitchInner {
    async fn answer(&self, request: Request<Body>) -> Response<Body> {
        let language = language_of(request.headers());
        if let Some(failure) = reject_caller(&request) {
            return failure.status(language).into_http();
        }
        // Calls without a session share by method, so that a flood of one public page does not stop a sign-in.
        let session = request.headers().get(metadata::SESSION).and_then(|text| text.to_str().ok());
        let Some(_place) = self.places.take(session.unwrap_or_else(|| request.uri().path())) else {
            return Failure::exhausted("OVERLOADED", "too many calls in the office")
                .status(language)
                .into_http();
        };
        let mut call = match Call::read(request).await {
            Ok(call) => call,
            Err(answer) => return *answer,
        };
        let Ok(_bytes) = self.bytes.try_acquire_many(u32::try_from(call.message.len()).unwrap_or(u32::MAX))
        else {
            return call.fail(&Failure::exhausted("OVERLOADED", "too many large calls in the office"));
        };
        if let Some(answer) = self.try_replica(&call).await {
            return self.counted("copy", answer);
        }
        let mut unreplicated = None;
        loop {
            let Ok(route) =
                timeout_at(call.deadline, wait_for_route(&self.shared, |route| route != Route::Wait)).await
            else {
                return call.fail(&unavailable("the office is joining the cluster again"));
            };
            match route {
                Route::Cluster => match self.call_cluster(&mut call).await {
                    Outcome::Answered(answer) => {
                        return self.counted("cluster", mask_if_unknown(&call, answer));
                    }
                    Outcome::Unreplicated(answer) => {
                        unreplicated = Some(answer);
                        continue;
                    }
                    Outcome::Failed => {}
                },
                Route::Local => {
                    let answer = self.call_local(&call).await;
                    if !is_declined(&answer) {
                        return self.counted("here", final_response(&call, answer, unreplicated));
                    }
                }
                Route::Fenced => return call.fail(&fenced()),
                Route::OfflineTooLong => return call.fail(&offline_too_long()),
                Route::Wait => continue,
            }
            if call.is_consumed() || call.deadline <= tokio::time::Instant::now() + RETRY_DELAY {
                return call.fail(&unavailable("the cluster does not answer"));
            }
            // Retry early if the route changes.
            let _ = tokio::time::timeout(RETRY_DELAY, wait_for_route(&self.shared, |now| now != route)).await;
        }
    }

    fn counted(&self, source: &str, answer: Response<Body>) -> Response<Body> {
        self.calls.with_label_values(&[source]).inc();
        answer
    }

    async fn call_local(&self, call: &Call) -> Response<Body> {
        match self.services.clone().oneshot(call.request()).await {
            Ok(answer) => answer,
            Err(never) => match never {},
        }
    }

    /// Answers a catalogue or directory read from the replica while the link is up, to save bandwidth.
    /// Returns `None` if the call must go to the cluster, which includes any local error.
    async fn try_replica(&self, call: &Call) -> Option<Response<Body>> {
        let fresh = |report: &ServerStatus| report.state == State::Linked && report.ready && report.line_up;
        if method::Routing::of(&call.path) != method::Routing::Replica || !fresh(&self.report.borrow()) {
            return None;
        }
        Some(self.call_local(call).await).filter(|answer| problem_of(answer.headers()).is_none())
    }

    async fn call_cluster(&self, call: &mut Call) -> Outcome {
        let headers = call.headers();
        match timeout_at(call.deadline, self.services.route_call(&call.path, &headers, &call.message)).await {
            Ok(Routing::Cluster) => {}
            Ok(Routing::Answered(answer)) => return Outcome::Answered(answer),
            Ok(Routing::Local) => {
                let answer = self.call_local(call).await;
                return if is_declined(&answer) { Outcome::Failed } else { Outcome::Answered(answer) };
            }
            Err(_) => return Outcome::Answered(call.fail(&unavailable("its files are on their way"))),
        }
        let sent = AtomicBool::new(false);
        let proxied = tokio::select! {
            biased;
            passed = timeout_at(call.deadline, self.proxy.pass(call, &sent)) => passed.ok().flatten(),
            _ = wait_for_route(&self.shared, is_disconnected) => None,
        };
        let answer = match proxied {
            Some(Proxied::Unary(answer)) => answer,
            Some(Proxied::Stream(stream)) if stream.headers().contains_key(Status::GRPC_STATUS) => {
                return Outcome::Answered(stream.map(|_| Body::empty()));
            }
            Some(Proxied::Stream(stream)) => {
                let throttle = (call.path == FILE_CONTENT).then(|| self.proxy.nodes.clone());
                let (shared, language) = (self.shared.clone(), call.language);
                return Outcome::Answered(stream.map(|body| relay_stream(body, shared, throttle, language)));
            }
            None => {
                if sent.load(Relaxed) {
                    call.mark_unknown();
                }
                return Outcome::Failed;
            }
        };
        // The lease lapsed while the last responses were on their way. The next exchange hands the hall back.
        if !call.is_retry()
            && problem_of(&answer.head.headers).is_some_and(|problem| {
                problem.reason == OFFICE_ALONE.code
                    && problem.details.get("office") == Some(&self.report.borrow().office)
            })
        {
            return Outcome::Failed;
        }
        if call.path == v1::FinishUploadRequest::PATH {
            self.services.record_upload(&answer.message).await;
        }
        let applied =
            answer.head.headers.get(metadata::APPLIED).and_then(|index| index.to_str().ok()?.parse().ok());
        let Some(index) = applied else { return Outcome::Answered(answer.into_response()) };
        match timeout_at(call.deadline, self.replicated(index)).await {
            Ok(true) => Outcome::Answered(answer.into_response()),
            Ok(false) => {
                call.mark_unknown();
                Outcome::Unreplicated(answer)
            }
            Err(_) => {
                call.mark_unknown();
                Outcome::Answered(call.fail(&Failure::DeadlineExceeded))
            }
        }
    }

    /// Waits until the replica has the cluster's changes up to `index`. Returns false if the office goes
    /// offline first.
    async fn replicated(&self, index: u64) -> bool {
        let mut changes = self.shared.changes();
        loop {
            changes.mark_unchanged();
            let (replicated, route) = self
                .shared
                .read(move |office, now| Ok((office.has_replicated(index), office.route(now))))
                .await;
            if replicated || is_disconnected(route) || changes.changed().await.is_err() {
                return replicated;
            }
        }
    }
}

/// Waits until the route satisfies `wanted`, and returns it.
async fn wait_for_route(shared: &OfficeHandle, wanted: impl Fn(Route) -> bool) -> Route {
    let found = shared.changes().wait_for(|route| wanted(*route)).await.map(|route| *route);
    // The sender lives as long as `shared`.
    found.unwrap_or(Route::Wait)
}

/// Returns true if calls cannot go to the cluster on this route, because the server is offline or fenced. A
/// brief wait during reconnection does not count.
const fn is_disconnected(route: Route) -> bool {
    !matches!(route, Route::Cluster | Route::Wait)
}

/// Relays a response stream from the cluster, ending it when its connection fails or the office goes offline.
/// If `throttle` is set, reading pauses while sync responses are late, and flow control then stops the node
/// from sending.
fn relay_stream(
    body: Body,
    shared: Arc<OfficeHandle>,
    throttle: Option<Arc<Nodes>>,
    language: Language,
) -> Body {
    let frames = futures::stream::unfold(Some(body), move |body| {
        let (shared, throttle) = (shared.clone(), throttle.clone());
        async move {
            let mut body = body?;
            let next = async {
                if let Some(nodes) = throttle {
                    nodes.wait_for_capacity().await;
                }
                body.frame().await
            };
            let frame = tokio::select! {
                biased;
                _ = wait_for_route(&shared, is_disconnected) => None,
                frame = next => frame.and_then(Result::ok),
            };
            let frame = frame.unwrap_or_else(|| {
                let mut trailers = HeaderMap::new();
                // The status texts are our own, so they form valid headers.
                let _ = unavailable("the way to the cluster has changed")
                    .status(language)
                    .add_header(&mut trailers);
                Frame::trailers(trailers)
            });
            let goes_on = frame.is_data().then_some(body);
            Some((Ok::<_, Status>(frame), goes_on))
        }
    });
    Body::new(StreamBody::new(frames))
}

/// Turns a "not applied" or unauthenticated response into "unknown" if an earlier attempt may have taken
/// effect. Such a response says nothing about that attempt.
fn mask_if_unknown(call: &Call, answer: Response<Body>) -> Response<Body> {
    let inconclusive = [Code::Unavailable, Code::ResourceExhausted, Code::Unauthenticated];
    let problem = call.may_have_applied().then(|| problem_of(answer.headers())).flatten();
    match problem.filter(|problem| inconclusive.contains(&problem.code)) {
        Some(problem) => call.fail(&Failure::Unknown { reason: problem.reason }),
        None => answer,
    }
}

/// Chooses the final response after a local attempt. If a retried call cannot be decided offline, the cluster
/// may already have applied it: the result is then the cluster's response if there is one, or else "unknown".
fn final_response(
    call: &Call,
    answer: Response<Body>,
    unreplicated: Option<UnaryResponse>,
) -> Response<Body> {
    let problem = call.is_retry().then(|| problem_of(answer.headers())).flatten();
    match (problem, unreplicated) {
        (Some(problem), Some(done))
            if problem.reason == LINE_NEEDED.code || problem.code == Code::NotFound =>
        {
            done.into_response()
        }
        (Some(problem), None) if problem.reason == LINE_NEEDED.code => {
            Failure::Unknown { reason: problem.reason }.status(call.language).into_http()
        }
        _ => mask_if_unknown(call, answer),
    }
}

/// Returns the failure for a caller of the client listener that lacks a valid `web` certificate. The server's
/// own pages connect in memory and are always accepted.
fn reject_caller(request: &Request<Body>) -> Option<Failure> {
    match &request.extensions().get::<Arc<ConnectionInfo>>()?.caller {
        Ok(caller) if caller.kind == Kind::Web => None,
        Ok(_) => Some(Failure::refused(
            RefusalClass::PermissionDenied,
            "CERTIFICATE_WRONG_KIND",
            "Машина офиса отвечает только сертификатам вида web",
            "an office's machine answers certificates of kind web only",
        )),
        Err(error) => Some(Failure::Unauthenticated { reason: error.reason(), detail: error.to_string() }),
    }
}

fn fenced() -> Failure {
    Failure::Refused(okno_domain::refusal::refuse(OFFICE_MACHINE_FENCED))
}

fn offline_too_long() -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        LINE_NEEDED.code,
        "Офис работал без связи десять дней. Всё принятое сохранено; работа продолжится, когда вернётся связь",
        "the office has worked alone for ten days; all that it accepted is kept, and work goes on when the line is back",
    )
}
