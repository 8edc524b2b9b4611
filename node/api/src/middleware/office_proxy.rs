//! The layer for calls that an office server proxies to the cluster (ADR 0021). It runs before the middleware
//! of the client listener.
//!
//! A call that carries the pass (credential) of the office's current server counts as a call of the web
//! server `web/office.<code>`. The office uses the same principal offline, so request ids match in both
//! modes. Only the office's own people and devices may work this way. Calls that an office server makes in
//! its own name (uploading files and security events) remain calls of `office/<code>`. These are also allowed
//! for a decommissioned server that was admitted to sync once more.

use super::{MiddlewareState, bounded::Bounded};
use crate::{
    access,
    failure::{Failure, Language},
    features::offices::servers::OfficeServers,
    offline::pass::pass_of,
    sessions::{self, Token},
};
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, HeaderValue, Request, Response};
use okno_domain::{
    account::account_id,
    directory::Directory,
    entity::RefusalClass,
    method::Method,
    office_sync::{Pass, PassStatus, has_account},
    refusal::{OFFICE_MACHINE_FENCED, refuse},
};
use okno_infra::{
    identity::{Caller, Kind},
    tls::ConnectionInfo,
};
use okno_proto::metadata;
use std::{
    cell::Cell,
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tonic::body::Body;
use tower::Service;

/// The only method that needs no pass header. Its request contains the pass, and gets a response even if the
/// pass is invalid.
const EXCHANGE: &str = Method::ExchangeWithOffice.path;
/// The interval between checks of an open stream's pass.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The task-local state of a proxied call.
struct ProxiedCall {
    office: Arc<str>,
    /// The highest commit index of the call's commands, or 0 if it made none.
    applied: Cell<u64>,
}

tokio::task_local! {
    static PASSED: ProxiedCall;
}

/// Records that the current call's response depends on the commit at `index`. The office server gets the
/// index in a response header, and waits until its replica has that commit. Does nothing unless an office
/// server proxied the call.
pub fn depends_on(index: u64) {
    let _not_passed = PASSED.try_with(|proxied| proxied.applied.set(proxied.applied.get().max(index)));
}

/// Returns false if an office server proxied the current call, and its office does not have the account.
pub fn is_own_account(directory: &Directory, account: &str) -> bool {
    PASSED.try_with(|proxied| has_account(directory, &proxied.office, account)).unwrap_or(true)
}

/// Refuses a sign-in through an office that does not have the account, because the session could not continue
/// offline.
pub fn expect_own_account(directory: &Directory, account: &str) -> Result<(), Failure> {
    if is_own_account(directory, account) { Ok(()) } else { Err(foreign()) }
}

fn foreign() -> Failure {
    Failure::refused(
        RefusalClass::PermissionDenied,
        "OFFICE_ACCOUNT_FOREIGN",
        "Через офисный сервер работают только сотрудники и устройства этого офиса. Откройте страницы центра",
        "only this office's people and devices work through its machine: use the centre's pages",
    )
}

/// Returns the failure for a pass that is not sufficient for the call.
fn refusal(verdict: PassStatus) -> Failure {
    match verdict {
        PassStatus::Unattached => Failure::not_applied(
            "OFFICE_MACHINE_UNATTACHED",
            Duration::from_millis(200),
            "the cluster has not confirmed this start of the office's machine yet",
        ),
        PassStatus::InCharge | PassStatus::Admitted | PassStatus::Fenced => {
            Failure::Refused(refuse(OFFICE_MACHINE_FENCED))
        }
    }
}

#[derive(Clone)]
pub struct OfficeProxyLayer {
    pub middleware: Arc<MiddlewareState>,
    pub servers: Arc<OfficeServers>,
}

impl<S> tower::Layer<S> for OfficeProxyLayer {
    type Service = OfficeProxy<S>;
    fn layer(&self, inner: S) -> OfficeProxy<S> {
        OfficeProxy { gate: Arc::new(self.clone()), inner }
    }
}

#[derive(Clone)]
pub struct OfficeProxy<S> {
    gate: Arc<OfficeProxyLayer>,
    inner: S,
}

type ResponseFuture = BoxFuture<'static, Result<Response<Body>, Infallible>>;

impl<S> Service<Request<Body>> for OfficeProxy<S>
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
        let office_server = request.extensions().get::<Arc<ConnectionInfo>>().and_then(|connection| {
            let caller = connection.caller.as_ref().ok().filter(|caller| caller.kind == Kind::Office)?;
            Some((connection.clone(), caller.clone()))
        });
        match office_server.filter(|_| request.uri().path() != EXCHANGE) {
            // The inner services are always ready, so a clone is ready too.
            Some((connection, office_server)) => {
                self.gate.clone().pass(self.inner.clone(), connection, office_server, request).map(Ok).boxed()
            }
            None => self.inner.call(request),
        }
    }
}

impl OfficeProxyLayer {
    async fn pass<S>(
        self: Arc<Self>,
        mut inner: S,
        connection: Arc<ConnectionInfo>,
        office_server: Caller,
        mut request: Request<Body>,
    ) -> Response<Body>
    where
        S: Service<Request<Body>, Future = ResponseFuture> + Send,
    {
        let language = Language::from_header(
            request.headers().get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes),
        );
        let method = request.uri().path().to_owned();
        let rule = access::find(&method).map(|place| access::RULES[place]);
        let own = rule.is_some_and(|rule| rule.kinds.contains(Kind::Office))
            && !request.headers().contains_key(metadata::SESSION);
        let server = Caller::new(&office_server.cluster, Kind::Web, &format!("office.{}", office_server.id));
        let admitted = self.admit(request.headers(), &office_server.id, &server, &method, own).await;
        let pass = match admitted {
            Ok(pass) => pass,
            Err(failure) => {
                if matches!(failure, Failure::Refused(_)) {
                    let remote = sessions::address(request.headers(), connection.remote);
                    let from = ConnectionInfo { remote, caller: Ok(office_server) };
                    self.middleware.denied(&from, &method, failure.reason());
                }
                return self.middleware.finish(failure.status(language).into_http());
            }
        };
        if !own {
            request
                .extensions_mut()
                .insert(Arc::new(ConnectionInfo { remote: connection.remote, caller: Ok(server) }));
        }
        let call = async move {
            let Ok(response) = inner.call(request).await;
            (response, PASSED.with(|proxied| proxied.applied.get()))
        };
        let proxied = ProxiedCall { office: office_server.id.clone(), applied: Cell::new(0) };
        let (mut response, applied) = PASSED.scope(proxied, call).await;
        if applied != 0 {
            response.headers_mut().insert(metadata::APPLIED, HeaderValue::from(applied));
        }
        if rule.is_some_and(|rule| rule.stream) {
            let over = wait_until_fenced(self.servers.clone(), office_server.id, pass, language).boxed();
            return response.map(|inner| Body::new(Bounded::new(inner, over)));
        }
        response
    }

    /// Checks a call's pass and session, and returns the pass. `own` is true if the office server calls in
    /// its own name.
    async fn admit(
        &self,
        headers: &HeaderMap,
        office: &str,
        server: &Caller,
        method: &str,
        own: bool,
    ) -> Result<Pass, Failure> {
        let pass = pass_of(headers).ok_or_else(|| refusal(PassStatus::Fenced))?;
        match self.servers.check_pass(office, &pass).await? {
            // A server forwards people's calls only while it is online, but makes its own at any time.
            PassStatus::InCharge if !own => self.servers.renew_lease(office, &pass),
            PassStatus::InCharge | PassStatus::Admitted if own => {}
            verdict => return Err(refusal(verdict)),
        }
        // The middleware rejects malformed tokens.
        let token = headers.get(metadata::SESSION).and_then(|text| Token::parse(text.to_str().ok()?));
        let Some(account) = token.map(|token| account_id(token.holder, &token.id)) else { return Ok(pass) };
        let is_own = || has_account(&self.servers.query().world().directory, office, &account);
        if is_own() {
            return Ok(pass);
        }
        // Validate the session first, so that a caller without one cannot learn which office an account
        // belongs to.
        if let Some(sessions) = &self.middleware.sessions {
            sessions.caller(headers, server, method).await?;
        }
        self.servers.confirm().await?;
        if is_own() { Ok(pass) } else { Err(foreign()) }
    }
}

/// Waits until a stream's office server is no longer in charge, or this node cannot confirm that it is.
/// Returns the trailers that end the stream.
async fn wait_until_fenced(
    servers: Arc<OfficeServers>,
    office: Arc<str>,
    pass: Pass,
    language: Language,
) -> HeaderMap {
    let why = loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Err(failure) = servers.confirmed().await {
            break failure;
        }
        // An open stream does not prove that the link is up, so this check does not count as contact.
        match servers.verdict(&office, &pass).await {
            Ok(PassStatus::InCharge) => {}
            Ok(verdict) => break refusal(verdict),
            Err(failure) => break failure,
        }
    };
    super::trailers(why, language)
}
