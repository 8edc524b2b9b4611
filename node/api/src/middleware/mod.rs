//! The middleware that every call passes before it reaches a handler. It covers identity, access, the node's
//! phase, deadlines, panics and metrics.
//!
//! It is a single layer with one future per call, not a stack of layers, because it is on the hot path. The
//! steps are:
//!
//! - Refuse what is not gRPC.
//! - Identify the caller by the connection's certificate. A web server's call with a session counts as a call
//!   of that person or device.
//! - Turn the call away if the node is overloaded and its caller has had its share ([`door`]).
//! - Check that this kind of caller may call the method. Denials go to the security log.
//! - Check that a person still works here, and end a stream whose holder loses a right (`rights`).
//! - Check that the node is currently serving, and end its calls when it closes for a standby ([`site`]).
//! - Run the handler under its deadline, and catch panics.

pub(crate) mod bounded;
mod callers;
mod deadline;
pub mod door;
pub mod multiplex;
pub mod office_proxy;
mod rights;
pub mod site;

pub use deadline::deadline_of;

use self::{
    deadline::response_margin,
    door::{Door, Verdict},
    rights::StreamRights,
    site::SiteIds,
};
use crate::{
    access::{self, Listener, Rule, audit::Audit, recorder::Recorder},
    failure::{Failure, Language},
    sessions::{self, OpenSession, Sessions},
};
use arc_swap::ArcSwap;
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode, header::CONTENT_TYPE};
use okno_cluster::{NodePhase, PeerIdentity};
use okno_domain::entity::RefusalClass;
use okno_infra::{
    identity::{Caller, IdentityError, Kind},
    metrics::MethodMetrics,
    security_log::{Action, Event},
    tls::ConnectionInfo,
    traces::{CallSpan, TRACEPARENT_MAX, Traces},
};
use okno_runtime::{
    admission::Arrival,
    intake::{Intake, Rejection},
};
use okno_storage::read_faults;
use std::{
    convert::Infallible,
    ops::ControlFlow,
    panic::AssertUnwindSafe,
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, Instant},
};
use tonic::body::Body;
use tower::Service;

/// The time within which a stream is opened or refused. Okno's client waits 3 s for this, including
/// connecting.
const STREAM_OPEN_TIMEOUT: Duration = Duration::from_secs(2);

/// The information about a call that a handler gets besides the message. It is passed in the request's
/// extensions.
#[derive(Debug, Clone)]
pub struct CallContext {
    pub connection: Arc<ConnectionInfo>,
    pub rule: &'static Rule,
    /// The time by which the handler must respond, even if the outcome is still unknown.
    pub deadline: Instant,
    pub language: Language,
    /// The W3C trace context for further work: that of this call's span, or else the one that the caller
    /// sent.
    pub traceparent: Option<HeaderValue>,
    /// The session on whose behalf a web server calls, if any.
    pub session: Option<OpenSession>,
    /// The audit steps that the call has completed.
    pub audit: Audit,
}

impl CallContext {
    /// Returns the caller's identity. It is always present, because the middleware rejects calls without one.
    pub fn caller(&self) -> &Caller {
        self.connection.caller.as_ref().expect("the front refuses calls without an identity")
    }

    /// Returns the code of the office through whose server the call came, if it did. Such a call reaches no other
    /// office, even if its person works in several.
    pub fn through_office(&self) -> Option<&str> {
        self.session.as_ref()?.0.office.as_deref()
    }

    /// Returns false if the call came through the server of another office.
    pub fn reaches(&self, office: &str) -> bool {
        self.through_office().is_none_or(|own| own == office)
    }

    pub fn trace(&self) -> String {
        self.traceparent.as_ref().and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned()
    }
}

/// The middleware state that all calls of a listener share.
pub struct MiddlewareState {
    pub listener: Listener,
    pub deadline_default: Duration,
    pub message_bytes_max: u64,
    pub phase: tokio::sync::watch::Receiver<NodePhase>,
    pub security: Recorder,
    pub metrics: MethodMetrics,
    pub served_by: HeaderValue,
    pub site: SiteIds,
    /// The leader's id, if it is known.
    pub leader: ArcSwap<Option<HeaderValue>>,
    /// Says which classes of work a shortage of power still lets in.
    pub intake: Arc<Intake>,
    /// `None` on the peer listener.
    pub door: Option<Arc<Door>>,
    pub traces: Arc<Traces>,
    /// Resolves the sessions in web servers' calls. `None` on the peer listener.
    pub sessions: Option<Arc<Sessions>>,
    /// The connectors that their grants have recently refused.
    pub refused_connectors: crate::features::connectors::refusals::Refusals,
}

#[derive(Clone)]
pub struct MiddlewareLayer(pub Arc<MiddlewareState>);

impl<S> tower::Layer<S> for MiddlewareLayer {
    type Service = Middleware<S>;
    fn layer(&self, inner: S) -> Middleware<S> {
        Middleware { state: self.0.clone(), inner }
    }
}

#[derive(Clone)]
pub struct Middleware<S> {
    state: Arc<MiddlewareState>,
    inner: S,
}

impl<S> Service<Request<Body>> for Middleware<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        if let Some(response) = not_grpc(request.headers()) {
            return async move {
                discard(request.into_body()).await;
                Ok(response)
            }
            .boxed();
        }
        if let Some(sessions) = &self.state.sessions
            && let Some(server) = web_connection(&request)
        {
            // The inner services are always ready, so a clone is ready too.
            return self.clone().with_session(sessions.clone(), server, request).boxed();
        }
        let (request, arrival) = match self.state.knock(request) {
            ControlFlow::Continue(entering) => entering,
            ControlFlow::Break(refusal) => return refusal,
        };
        if let Some(sessions) = &self.state.sessions
            && let Some((connection, rule)) = self.state.revocable(&request)
        {
            return self
                .clone()
                .with_certificate(sessions.clone(), connection, rule, request, arrival)
                .boxed();
        }
        self.pass(request, arrival)
    }
}

type ResponseFuture = BoxFuture<'static, Result<Response<Body>, Infallible>>;

fn language_of(headers: &HeaderMap) -> Language {
    Language::from_header(headers.get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes))
}

/// Refuses a request in another format, such as JSON. A gRPC status would reach its sender as a success with an empty body.
fn not_grpc(headers: &HeaderMap) -> Option<Response<Body>> {
    const ADVICE: &str =
        "Okno speaks only gRPC here: use a gRPC client, or grpcurl or `oknoctl call` to send JSON.\n";
    if headers.get(CONTENT_TYPE)?.as_bytes().starts_with(b"application/grpc") {
        return None;
    }
    let mut response = Response::new(Body::new(ADVICE.to_owned()));
    *response.status_mut() = StatusCode::UNSUPPORTED_MEDIA_TYPE;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    Some(response)
}

/// Reads the start of a refused request's body. A response before its end resets the stream, and curl then shows only that.
async fn discard(body: Body) {
    use http_body_util::{BodyExt as _, Limited};
    const READ_BYTES: usize = 64 * 1024;
    // Ignored: the refusal is sent whatever becomes of the body.
    let _ = tokio::time::timeout(std::time::Duration::from_secs(5), Limited::new(body, READ_BYTES).collect())
        .await;
}

/// Returns the connection if the caller is a web server, which may call on behalf of a session.
fn web_connection(request: &Request<Body>) -> Option<Arc<ConnectionInfo>> {
    let connection = request.extensions().get::<Arc<ConnectionInfo>>()?;
    let from_web = connection.caller.as_ref().is_ok_and(|caller| caller.kind == Kind::Web);
    from_web.then(|| connection.clone())
}

impl<S> Middleware<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    /// Handles a web server's call as a call of its session's holder, coming from the browser's address.
    async fn with_session(
        mut self,
        sessions: Arc<Sessions>,
        server: Arc<ConnectionInfo>,
        mut request: Request<Body>,
    ) -> Result<Response<Body>, Infallible> {
        let language = language_of(request.headers());
        let web = server.caller.as_ref().expect("checked before");
        let remote = sessions::address(request.headers(), server.remote);
        let method = request.uri().path().to_owned();
        let (caller, session) = match sessions.caller(request.headers(), web, &method).await {
            Ok(Some((caller, session))) => (caller, Some(session)),
            Ok(None) => (web.clone(), None),
            Err(failure) => {
                if matches!(failure, Failure::Refused(_)) {
                    let connection = ConnectionInfo { remote, caller: server.caller.clone() };
                    self.state.denied(&connection, &method, failure.reason());
                }
                return Ok(self.state.finish(failure.status(language).into_http()));
            }
        };
        let stream =
            access::find(&method).map(|rule_index| &access::RULES[rule_index]).filter(|rule| rule.stream);
        let rights = stream.and_then(|rule| StreamRights::of(&sessions, &caller, rule, session.clone()));
        request.extensions_mut().insert(Arc::new(ConnectionInfo { remote, caller: Ok(caller) }));
        if let Some(session) = &session {
            request.extensions_mut().insert(session.clone());
        }
        let response = match self.state.knock(request) {
            ControlFlow::Continue((request, arrival)) => self.pass(request, arrival),
            ControlFlow::Break(refusal) => refusal,
        };
        Ok(until_rights_end(response.await?, rights, language))
    }

    /// Handles a call by a person's certificate or by one that a grant can limit, or a stream by a device's.
    async fn with_certificate(
        mut self,
        sessions: Arc<Sessions>,
        connection: Arc<ConnectionInfo>,
        rule: &'static Rule,
        request: Request<Body>,
        arrival: Option<Arrival>,
    ) -> Result<Response<Body>, Infallible> {
        let language = language_of(request.headers());
        let (caller, query) = (connection.caller.as_ref().expect("checked before"), sessions.query());
        let employed = || {
            // The state of a cluster can be read before an `admin` has loaded its first directory.
            let bootstraps = || rule.always && query.world().directory.people().next().is_none();
            match caller.kind {
                Kind::Operator if !bootstraps() => rights::expect_employed(query, &caller.id),
                _ => access::grants::check_method(caller, rule, &query.world().directory),
            }
        };
        let state = self.state.clone();
        let refused = |failure: Failure| {
            if matches!(failure, Failure::Refused(_)) {
                state.denied(&connection, rule.method, failure.reason());
                if rule.method.starts_with("/okno.v1.Connectors/") {
                    state.refused_connectors.note(&caller.id, None);
                }
            }
            Ok(state.finish(failure.status(language).into_http()))
        };
        let checked_at = query.applied().0;
        // This node may lag, so it refuses only after a ReadIndex.
        if employed().is_err()
            && let Err(failure) = sessions.confirm().await.and_then(|()| employed())
        {
            return refused(failure);
        }
        let guarded = rule.stream
            && (caller.kind != Kind::Operator || query.world().directory.person(&caller.id).is_some());
        let rights = guarded.then(|| StreamRights::of(&sessions, caller, rule, None)).flatten();
        let response = self.pass(request, arrival).await?;
        // A read may have caught up with a commit that ended the person's access before the call began.
        if rule.class.is_none()
            && query.applied().0 != checked_at
            && let Err(failure) = employed()
        {
            return refused(failure);
        }
        Ok(until_rights_end(response, rights, language))
    }

    /// `arrival` is the call's place or turn at the door, unless it is exempt.
    fn pass(&mut self, mut request: Request<Body>, arrival: Option<Arrival>) -> ResponseFuture {
        let language = language_of(request.headers());
        let started = Instant::now();
        let listener = self.state.listener;
        let rule_index = access::find(request.uri().path())
            .filter(|rule_index| access::RULES[*rule_index].listener == listener);
        let connection = request.extensions().get::<Arc<ConnectionInfo>>().cloned();
        let Admitted { rule_index, deadline, latest, span } =
            match self.state.admit(&mut request, rule_index, language) {
                Ok(admitted) => admitted,
                Err(failure) => {
                    let response = failure.status(language).into_http();
                    let response =
                        self.state.ended(response, rule_index, connection.as_deref(), (started, None));
                    return std::future::ready(Ok(response)).boxed();
                }
            };
        let rule = &access::RULES[rule_index];
        let state = self.state.clone();
        // The handler does nothing until it is polled.
        let call = read_faults::of_call(AssertUnwindSafe(self.inner.call(request)).catch_unwind());
        async move {
            let _place = match arrival {
                Some(arrival) => {
                    let Some(place) = arrival.place(deadline).await else {
                        let response = door::refusal(language);
                        return Ok(state.ended(
                            response,
                            Some(rule_index),
                            connection.as_deref(),
                            (started, span),
                        ));
                    };
                    Some(place)
                }
                None => None,
            };
            let outcome = if rule.stream {
                Ok(call.await)
            } else {
                let call = std::pin::pin!(tokio::time::timeout_at(latest.into(), call));
                match listener {
                    Listener::Clients => state.traces.observe(rule.method, span.as_ref(), call).await,
                    Listener::Peers => call.await,
                }
            };
            let response = match outcome {
                Ok(Ok(Ok(response))) => {
                    state.unless_closed(rule, state.translate(response, language), language)
                }
                Ok(Ok(Err(never))) => match never {},
                Ok(Err(_)) => {
                    tracing::error!(method = rule.method, "a call panicked");
                    Failure::Internal { detail: "panic".into() }.status(language).into_http()
                }
                Err(_) => Failure::DeadlineExceeded.status(language).into_http(),
            };
            Ok(state.ended(response, Some(rule_index), connection.as_deref(), (started, span)))
        }
        .boxed()
    }
}

/// A call that may proceed.
struct Admitted {
    /// The index of its access rule.
    rule_index: usize,
    /// The time by which the handler must respond, and the one at which the middleware responds if the handler has not.
    deadline: Instant,
    latest: Instant,
    span: Option<CallSpan>,
}

/// Wraps a response stream so that it ends when the session or the rights that opened it end.
fn until_rights_end(
    response: Response<Body>,
    rights: Option<StreamRights>,
    language: Language,
) -> Response<Body> {
    let Some(rights) = rights.filter(|_| code_of(&response) == 0).map(Arc::new) else { return response };
    let idle = rights.clone();
    let over = async move { trailers(idle.ended().await, language) }.boxed();
    let veto = move || rights.check().err().map(|why| trailers(why, language));
    response.map(|inner| Body::new(bounded::Bounded::new(inner, over).with_veto(veto)))
}

/// Wraps a response stream so that it ends with the failure that `over` resolves to.
pub fn until(inner: Body, over: impl Future<Output = Failure> + Send + 'static, language: Language) -> Body {
    Body::new(bounded::Bounded::new(inner, over.map(move |why| trailers(why, language)).boxed()))
}

/// Returns the trailers that end a stream with this failure.
fn trailers(why: Failure, language: Language) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    // This cannot fail, because the node's own messages make valid headers.
    let _ = why.status(language).add_header(&mut trailers);
    trailers
}

/// Returns the gRPC status code in a response's headers. A response with a body has its status in the
/// trailers, and counts as a success here.
fn code_of(response: &Response<Body>) -> u8 {
    let header = response.headers().get("grpc-status").and_then(|value| value.to_str().ok());
    header.and_then(|text| text.parse().ok()).unwrap_or(0)
}

impl MiddlewareState {
    /// Takes a call to the door. It goes on with its arrival there, or ends with the refusal.
    fn knock(
        self: &Arc<Self>,
        request: Request<Body>,
    ) -> ControlFlow<ResponseFuture, (Request<Body>, Option<Arrival>)> {
        let Some(door) = &self.door else { return ControlFlow::Continue((request, None)) };
        let connection = request.extensions().get::<Arc<ConnectionInfo>>();
        let caller = connection.and_then(|connection| connection.caller.as_ref().ok());
        // A call without an identity or a method is refused later, with its reason.
        let (Some(caller), Some(rule_index)) = (caller, access::find(request.uri().path())) else {
            return ControlFlow::Continue((request, None));
        };
        match door.arrive(caller, &access::RULES[rule_index]) {
            Verdict::Exempt => return ControlFlow::Continue((request, None)),
            Verdict::Enters(arrival) => return ControlFlow::Continue((request, Some(arrival))),
            Verdict::Refused => {}
        }
        let (state, door, connection, started) =
            (self.clone(), door.clone(), connection.cloned(), Instant::now());
        let (language, body) = (language_of(request.headers()), request.into_body());
        let refusal = async move {
            let response = door.refuse(body, language).await;
            Ok(state.ended(response, Some(rule_index), connection.as_deref(), (started, None)))
        };
        ControlFlow::Break(refusal.boxed())
    }

    /// Returns the call's connection and rule if the directory or an account can take its certificate's rights away.
    /// Health checks and reflection hold no data of the region, and a node that is not serving has no usable store.
    fn revocable(&self, request: &Request<Body>) -> Option<(Arc<ConnectionInfo>, &'static Rule)> {
        let connection = request.extensions().get::<Arc<ConnectionInfo>>()?;
        let kind = connection.caller.as_ref().ok()?.kind;
        let is_device = matches!(kind, Kind::Workstation | Kind::Kiosk | Kind::Board);
        if !is_device && !matches!(kind, Kind::Operator | Kind::Portal | Kind::Connector | Kind::Admin) {
            return None;
        }
        let rule = &access::RULES[access::find(request.uri().path())?];
        let applies = rule.kinds.contains(kind)
            && (!is_device || rule.stream)
            && rule.method.starts_with("/okno.")
            && self.serving().is_ok();
        applies.then(|| (connection.clone(), rule))
    }

    /// Decides whether the call may proceed, and adds the [`CallContext`] to its extensions.
    fn admit(
        &self,
        request: &mut Request<Body>,
        rule_index: Option<usize>,
        language: Language,
    ) -> Result<Admitted, Failure> {
        let method = request.uri().path();
        let connection = request.extensions().get::<Arc<ConnectionInfo>>().cloned();
        let connection =
            connection.ok_or_else(|| Failure::Internal { detail: "no connection facts".into() })?;
        let Some(rule_index) = rule_index else {
            self.denied(&connection, method, "METHOD_UNKNOWN");
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                "METHOD_UNKNOWN",
                "Такого метода нет",
                "there is no such method",
            ));
        };
        let rule = &access::RULES[rule_index];
        let caller = match &connection.caller {
            Ok(caller) => caller,
            Err(error) => {
                self.denied(&connection, method, error.reason());
                return Err(Failure::Unauthenticated { reason: error.reason(), detail: error.to_string() });
            }
        };
        if !rule.kinds.contains(caller.kind) {
            let foreign = (self.listener == Listener::Peers) != (caller.kind == Kind::Peer);
            let reason = if foreign { "CERTIFICATE_WRONG_KIND" } else { "METHOD_NOT_ALLOWED" };
            self.denied(&connection, method, reason);
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                reason,
                &format!("Сертификат вида {} не даёт права на этот вызов", caller.kind.name()),
                &format!("a certificate of kind {} may not call this", caller.kind.name()),
            ));
        }
        if let Some(sessions) = self.sessions.as_ref().filter(|_| caller.kind == Kind::Operator) {
            access::grants::check_role(caller, rule.spec, &sessions.query().world().directory)
                .inspect_err(|failure| self.denied(&connection, method, failure.reason()))?;
        }
        if let Err(failure) = self.serving().and_then(|()| self.site.check(request.headers())) {
            if !rule.always {
                return Err(failure);
            }
            // A node that is not serving still gives out its logs, so the last known grants apply.
            if let Some(sessions) = &self.sessions {
                access::grants::check_method(caller, rule, &sessions.query().world().directory)
                    .inspect_err(|failure| self.denied(&connection, method, failure.reason()))?;
            }
        }
        if let Some(Rejection { cause, detail }) =
            rule.class.and_then(|class| self.intake.refuses_here(class))
        {
            let pause = Duration::from_millis(cause.retry_after_ms());
            return Err(Failure::not_applied(cause.code(), pause, detail));
        }
        let mut given = deadline_of(request.headers(), self.deadline_default);
        if rule.stream {
            given = given.min(STREAM_OPEN_TIMEOUT);
        }
        // The caller's timer has been running while the call waited for a network thread.
        given -= self.door.as_ref().map_or(Duration::ZERO, |door| door.delay().min(given / 2));
        let (over, way_back) = (Instant::now() + given, response_margin(given));
        let (deadline, latest) = (over - way_back, over - way_back / 2);
        if self.listener == Listener::Peers {
            let identity = PeerIdentity {
                cluster: caller.cluster.to_string(),
                node_id: caller.node_id().unwrap_or_default(),
            };
            request.extensions_mut().insert(identity);
        }
        let sent = request.headers().get("traceparent").filter(|value| value.len() <= TRACEPARENT_MAX);
        // Streams get no span, because it could stay open for days. The nodes' own polling starts no trace.
        let is_traced = !rule.stream && (self.listener == Listener::Clients || sent.is_some());
        let span = is_traced.then(|| self.traces.call(rule.method, caller.kind.name(), sent)).flatten();
        let traceparent = match &span {
            Some(span) => HeaderValue::try_from(span.traceparent()).ok(),
            None => sent.cloned(),
        };
        let session = request.extensions().get::<OpenSession>().cloned();
        let audit = Audit::new(rule, connection.clone(), self.security.clone());
        request.extensions_mut().insert(CallContext {
            connection,
            rule,
            deadline,
            language,
            traceparent,
            session,
            audit,
        });
        Ok(Admitted { rule_index, deadline, latest, span })
    }

    fn serving(&self) -> Result<(), Failure> {
        let pause = Duration::from_secs(1);
        match &*self.phase.borrow() {
            NodePhase::Serving => Ok(()),
            NodePhase::Quarantined { reason, .. } => {
                Err(Failure::not_applied("NODE_QUARANTINED", pause, reason.clone()))
            }
            NodePhase::Closed { reason } => Err(site::closed(reason)),
            other => {
                Err(Failure::not_applied("NODE_NOT_READY", pause, format!("the node is {}", other.name())))
            }
        }
    }

    fn denied(&self, connection: &ConnectionInfo, method: &str, reason: &str) {
        let principal = match &connection.caller {
            Ok(caller) => caller.to_string(),
            Err(IdentityError::Form { uri, .. }) => uri.clone(),
            Err(_) => String::new(),
        };
        // The caller controls this text, so truncate it.
        let method = method.chars().take(128).collect();
        let event =
            Event::new(Action::Denied, principal, connection.remote.to_string(), method, reason.to_owned());
        self.security.denial(connection, event);
    }

    /// Converts tonic's own errors (an oversized or undecodable message) to Okno's error format.
    fn translate(&self, response: Response<Body>, language: Language) -> Response<Body> {
        let headers = response.headers();
        if headers.get("grpc-status").is_none() || headers.contains_key("grpc-status-details-bin") {
            return response;
        }
        let text = headers.get("grpc-message").and_then(|value| value.to_str().ok()).unwrap_or_default();
        let failure = match code_of(&response) {
            11 => Failure::refused(
                RefusalClass::InvalidArgument,
                "MESSAGE_TOO_LARGE",
                &format!("Сообщение больше допустимых {} байт", self.message_bytes_max),
                &format!("the message is larger than {} bytes", self.message_bytes_max),
            ),
            13 if text.contains("decode") => Failure::refused(
                RefusalClass::InvalidArgument,
                "MESSAGE_MALFORMED",
                "Сообщение не разбирается",
                "the message cannot be decoded",
            ),
            _ => return response,
        };
        failure.status(language).into_http()
    }

    /// Counts a call that began at `started` in the metrics, for its caller and in its trace, and finishes its response.
    fn ended(
        &self,
        response: Response<Body>,
        rule_index: Option<usize>,
        connection: Option<&ConnectionInfo>,
        (started, span): (Instant, Option<CallSpan>),
    ) -> Response<Body> {
        let (code, now) = (code_of(&response), Instant::now());
        if let Some(rule_index) = rule_index {
            self.metrics.observe(rule_index, code, now - started);
        }
        if let (Some(door), Some(Ok(caller))) = (&self.door, connection.map(|connection| &connection.caller))
        {
            door.callers.count(&caller.principal, code == tonic::Code::ResourceExhausted as u8, now);
        }
        if let Some(span) = span {
            span.end(code);
        }
        self.finish(response)
    }

    /// Adds headers that identify the serving node and the leader to a response.
    fn finish(&self, mut response: Response<Body>) -> Response<Body> {
        let headers = response.headers_mut();
        headers.insert(okno_proto::metadata::SERVED_BY, self.served_by.clone());
        if let Some(leader) = self.leader.load().as_ref() {
            headers.insert(okno_proto::metadata::LEADER, leader.clone());
        }
        if let Some(replaced) = &self.site.replaces {
            headers.insert(okno_proto::metadata::REPLACES, replaced.clone());
        }
        response
    }
}
