//! Routes each gRPC call to the cluster or to the local services, according to the office's current route.
//!
//! Callers do not notice a link failure. A call that is in flight or waiting when the office goes offline is
//! retried locally, and a call that the local services no longer accept goes to the cluster. Only streams are
//! ended, as "not applied", and their callers reopen them.

use crate::{
    call::{Answer, Call, language_of, not_now, problem_of},
    nodes::Nodes,
    proxy::{FILE_CONTENT, Passed, Passing},
    report::{Report, State},
    services::{Passage, Services, not_here, reads_the_world},
};
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use okno_api::{
    failure::{Failure, Language},
    offline::handle::Shared,
};
use okno_client::Call as _;
use okno_domain::{
    entity::RefusalClass,
    refusal::{LINE_NEEDED, OFFICE_MACHINE_FENCED},
};
use okno_infra::{identity::Kind, tls::ConnectionInfo};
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

/// The maximum number of calls in flight, not counting open streams. The next constant limits their buffered
/// request bytes.
const CALLS_MAX: usize = 256;
const HELD_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The delay before retrying a call whose route failed.
const AGAIN_AFTER: Duration = Duration::from_millis(50);

/// The gRPC service behind the pages and the client listener. It routes each call to the cluster or to the
/// local services.
#[derive(Clone)]
pub struct Switch(Arc<Ways>);

struct Ways {
    shared: Arc<Shared>,
    services: Services,
    passing: Passing,
    report: watch::Receiver<Report>,
    room: Semaphore,
    bytes: Semaphore,
    /// Counts calls by what answered them: the cluster, the replica while online, or the offline services.
    calls: IntCounterVec,
}

/// The outcome of one attempt to send a call to the cluster.
enum Outcome {
    Answered(Response<Body>),
    /// The cluster applied the call, but the office went offline before the change reached the replica.
    Uncopied(Answer),
    Failed,
}

impl Switch {
    pub fn new(
        shared: Arc<Shared>,
        services: Services,
        passing: Passing,
        report: watch::Receiver<Report>,
        calls: IntCounterVec,
    ) -> Self {
        Self(Arc::new(Ways {
            shared,
            services,
            passing,
            report,
            room: Semaphore::new(CALLS_MAX),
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
        let ways = self.0.clone();
        async move { Ok(ways.answer(request).await) }.boxed()
    }
}

impl Ways {
    async fn answer(&self, request: Request<Body>) -> Response<Body> {
        let language = language_of(request.headers());
        if let Some(failure) = stranger(&request) {
            return failure.status(language).into_http();
        }
        let Ok(_place) = self.room.try_acquire() else {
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
        if let Some(answer) = self.of_the_copy(&call).await {
            return self.counted("copy", answer);
        }
        let mut uncopied = None;
        loop {
            let Ok(route) =
                timeout_at(call.deadline, until(&self.shared, |route| route != Route::Wait)).await
            else {
                return call.fail(&not_now("the office is joining the cluster again"));
            };
            match route {
                Route::Cluster => match self.through(&mut call).await {
                    Outcome::Answered(answer) => return self.counted("cluster", honest(&call, answer)),
                    Outcome::Uncopied(answer) => {
                        uncopied = Some(answer);
                        continue;
                    }
                    Outcome::Failed => {}
                },
                Route::Here => {
                    let answer = self.here(&call).await;
                    if !not_here(&answer) {
                        return self.counted("here", settled(&call, answer, uncopied));
                    }
                }
                Route::Fenced => return call.fail(&fenced()),
                Route::TooLong => return call.fail(&too_long()),
                Route::Wait => continue,
            }
            if call.is_spent() || call.deadline <= tokio::time::Instant::now() + AGAIN_AFTER {
                return call.fail(&not_now("the cluster does not answer"));
            }
            // Retry early if the route changes.
            let _ = tokio::time::timeout(AGAIN_AFTER, until(&self.shared, |now| now != route)).await;
        }
    }

    fn counted(&self, way: &str, answer: Response<Body>) -> Response<Body> {
        self.calls.with_label_values(&[way]).inc();
        answer
    }

    async fn here(&self, call: &Call) -> Response<Body> {
        match self.services.clone().oneshot(call.request()).await {
            Ok(answer) => answer,
            Err(never) => match never {},
        }
    }

    /// Answers a catalogue or directory read from the replica while the link is up, to save bandwidth.
    /// Returns `None` if the call must go to the cluster, which includes any local error.
    async fn of_the_copy(&self, call: &Call) -> Option<Response<Body>> {
        let fresh = |report: &Report| report.state == State::Linked && report.ready && report.line_up;
        if !reads_the_world(&call.path) || !fresh(&self.report.borrow()) {
            return None;
        }
        Some(self.here(call).await).filter(|answer| problem_of(answer.headers()).is_none())
    }

    async fn through(&self, call: &mut Call) -> Outcome {
        let headers = call.headers();
        match timeout_at(call.deadline, self.services.passage(&call.path, &headers, &call.message)).await {
            Ok(Passage::Cluster) => {}
            Ok(Passage::Answered(answer)) => return Outcome::Answered(answer),
            Ok(Passage::Here) => {
                let answer = self.here(call).await;
                return if not_here(&answer) { Outcome::Failed } else { Outcome::Answered(answer) };
            }
            Err(_) => return Outcome::Answered(call.fail(&not_now("its files are on their way"))),
        }
        let sent = AtomicBool::new(false);
        let passed = tokio::select! {
            biased;
            passed = timeout_at(call.deadline, self.passing.pass(call, &sent)) => passed.ok().flatten(),
            _ = until(&self.shared, is_apart) => None,
        };
        let answer = match passed {
            Some(Passed::Whole(answer)) => answer,
            Some(Passed::Stream(stream)) if stream.headers().contains_key(Status::GRPC_STATUS) => {
                return Outcome::Answered(stream.map(|_| Body::empty()));
            }
            Some(Passed::Stream(stream)) => {
                let yields = (call.path == FILE_CONTENT).then(|| self.passing.nodes.clone());
                let (shared, language) = (self.shared.clone(), call.language);
                return Outcome::Answered(stream.map(|body| while_linked(body, shared, yields, language)));
            }
            None => {
                if sent.load(Relaxed) {
                    call.doubt();
                }
                return Outcome::Failed;
            }
        };
        if call.path == v1::FinishUploadRequest::PATH {
            self.services.uploaded(&answer.message).await;
        }
        let applied =
            answer.head.headers.get(metadata::APPLIED).and_then(|index| index.to_str().ok()?.parse().ok());
        let Some(index) = applied else { return Outcome::Answered(answer.into_response()) };
        match timeout_at(call.deadline, self.copied(index)).await {
            Ok(true) => Outcome::Answered(answer.into_response()),
            Ok(false) => {
                call.doubt();
                Outcome::Uncopied(answer)
            }
            Err(_) => {
                call.doubt();
                Outcome::Answered(call.fail(&Failure::DeadlineExceeded))
            }
        }
    }

    /// Waits until the replica has the cluster's changes up to `index`. Returns false if the office goes
    /// offline first.
    async fn copied(&self, index: u64) -> bool {
        let mut changes = self.shared.changes();
        loop {
            changes.mark_unchanged();
            let (copied, route) =
                self.shared.look(move |office, now| Ok((office.has_copied(index), office.route(now)))).await;
            if copied || is_apart(route) || changes.changed().await.is_err() {
                return copied;
            }
        }
    }
}

/// Waits until the route satisfies `wanted`, and returns it.
async fn until(shared: &Shared, wanted: impl Fn(Route) -> bool) -> Route {
    let found = shared.changes().wait_for(|route| wanted(*route)).await.map(|route| *route);
    // The sender lives as long as `shared`.
    found.unwrap_or(Route::Wait)
}

/// Returns true if the route keeps calls from the cluster for more than a brief wait.
const fn is_apart(route: Route) -> bool {
    !matches!(route, Route::Cluster | Route::Wait)
}

/// Relays a response stream from the cluster, ending it when its connection fails or the office goes offline.
/// If `yields` is set, reading pauses while sync responses are late, and flow control then stops the node
/// from sending.
fn while_linked(body: Body, shared: Arc<Shared>, yields: Option<Arc<Nodes>>, language: Language) -> Body {
    let frames = futures::stream::unfold(Some(body), move |body| {
        let (shared, yields) = (shared.clone(), yields.clone());
        async move {
            let mut body = body?;
            let next = async {
                if let Some(nodes) = yields {
                    nodes.room().await;
                }
                body.frame().await
            };
            let frame = tokio::select! {
                biased;
                _ = until(&shared, is_apart) => None,
                frame = next => frame.and_then(Result::ok),
            };
            let frame = frame.unwrap_or_else(|| {
                let mut trailers = HeaderMap::new();
                // The status texts are our own, so they form valid headers.
                let _ =
                    not_now("the way to the cluster has changed").status(language).add_header(&mut trailers);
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
fn honest(call: &Call, answer: Response<Body>) -> Response<Body> {
    let unjudged = [Code::Unavailable, Code::ResourceExhausted, Code::Unauthenticated];
    let problem = call.is_doubtful().then(|| problem_of(answer.headers())).flatten();
    match problem.filter(|problem| unjudged.contains(&problem.code)) {
        Some(problem) => call.fail(&Failure::Unknown { reason: problem.reason }),
        None => answer,
    }
}

/// Chooses the final response after a local attempt. If a retried call cannot be decided offline, the cluster
/// may already have applied it: the result is then the cluster's response if there is one, or else "unknown".
fn settled(call: &Call, answer: Response<Body>, uncopied: Option<Answer>) -> Response<Body> {
    let problem = call.is_repeated().then(|| problem_of(answer.headers())).flatten();
    match (problem, uncopied) {
        (Some(problem), Some(done))
            if problem.reason == LINE_NEEDED.code || problem.code == Code::NotFound =>
        {
            done.into_response()
        }
        (Some(problem), None) if problem.reason == LINE_NEEDED.code => {
            Failure::Unknown { reason: problem.reason }.status(call.language).into_http()
        }
        _ => honest(call, answer),
    }
}

/// Returns the failure for a caller of the client listener that lacks a valid `web` certificate. The server's
/// own pages connect in memory and are always accepted.
fn stranger(request: &Request<Body>) -> Option<Failure> {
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

fn too_long() -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        LINE_NEEDED.code,
        "Офис работал без связи десять дней. Всё принятое сохранено; работа продолжится, когда вернётся связь",
        "the office has worked alone for ten days; all that it accepted is kept, and work goes on when the line is back",
    )
}
