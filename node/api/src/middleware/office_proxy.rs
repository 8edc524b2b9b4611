//! Calls that an office's machine passes through (ADR 0021). This layer stands before the front of the clients' listener.
//!
//! With the pass of the machine in charge, a call counts as one of the server of pages `web/office.<code>`, as it would in the
//! office itself; so request ids meet. Only the office's own people and devices work that way. What a machine does in its own
//! name (files, lines of its security log) stays a call of `office/<code>`, and is allowed to an admitted one, too.

use super::{FrontState, bounded::Bounded};
use crate::{
    access,
    failure::{Failure, Language},
    features::offices::servers::Machines,
    offline::pass::pass_of,
    sessions::{self, Token},
};
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, HeaderValue, Request, Response};
use okno_domain::{
    account::account_id,
    directory::Directory,
    entity::RefusalClass,
    outpost::{Pass, Verdict, has_account},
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

/// The one method without the header: an ask holds the pass, and is answered whatever that is worth.
const EXCHANGE: &str = "/okno.v1.OfficeLineService/ExchangeWithOffice";
/// How often the pass of an open stream is looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The call that is being passed through.
struct Passed {
    office: Arc<str>,
    /// The highest index of the commands that it gave; 0: none.
    applied: Cell<u64>,
}

tokio::task_local! {
    static PASSED: Passed;
}

/// The answer of the running call rests on the commit at this index. Does nothing unless the call came through an office.
pub fn rests_on(index: u64) {
    let _not_passed = PASSED.try_with(|passed| passed.applied.set(passed.applied.get().max(index)));
}

/// Refuses a sign-in through an office that does not have the account: it could not go on alone with that session.
pub fn expect_own_account(directory: &Directory, account: &str) -> Result<(), Failure> {
    let is_own = PASSED.try_with(|passed| has_account(directory, &passed.office, account));
    if is_own.unwrap_or(true) { Ok(()) } else { Err(foreign()) }
}

fn foreign() -> Failure {
    Failure::refused(
        RefusalClass::PermissionDenied,
        "OFFICE_ACCOUNT_FOREIGN",
        "Через офисный сервер работают только сотрудники и устройства этого офиса. Откройте страницы центра",
        "only this office's people and devices work through its machine: use the centre's pages",
    )
}

/// Why a pass that is worth this does not do.
fn refusal(verdict: Verdict) -> Failure {
    match verdict {
        Verdict::Unattached => Failure::not_applied(
            "OFFICE_MACHINE_UNATTACHED",
            Duration::from_millis(200),
            "the cluster has not confirmed this start of the office's machine yet",
        ),
        Verdict::InCharge | Verdict::Admitted | Verdict::Fenced => {
            Failure::Refused(refuse(OFFICE_MACHINE_FENCED))
        }
    }
}

#[derive(Clone)]
pub struct PassingLayer {
    pub front: Arc<FrontState>,
    pub machines: Arc<Machines>,
}

impl<S> tower::Layer<S> for PassingLayer {
    type Service = Passing<S>;
    fn layer(&self, inner: S) -> Passing<S> {
        Passing { gate: Arc::new(self.clone()), inner }
    }
}

#[derive(Clone)]
pub struct Passing<S> {
    gate: Arc<PassingLayer>,
    inner: S,
}

type Answer = BoxFuture<'static, Result<Response<Body>, Infallible>>;

impl<S> Service<Request<Body>> for Passing<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible, Future = Answer>,
    S: Clone + Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Answer;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Answer {
        let machine = request.extensions().get::<Arc<ConnectionInfo>>().and_then(|connection| {
            let caller = connection.caller.as_ref().ok().filter(|caller| caller.kind == Kind::Office)?;
            Some((connection.clone(), caller.clone()))
        });
        match machine.filter(|_| request.uri().path() != EXCHANGE) {
            // The services behind are always ready, so their clone is, too.
            Some((connection, machine)) => {
                self.gate.clone().pass(self.inner.clone(), connection, machine, request).map(Ok).boxed()
            }
            None => self.inner.call(request),
        }
    }
}

impl PassingLayer {
    async fn pass<S>(
        self: Arc<Self>,
        mut inner: S,
        connection: Arc<ConnectionInfo>,
        machine: Caller,
        mut request: Request<Body>,
    ) -> Response<Body>
    where
        S: Service<Request<Body>, Future = Answer> + Send,
    {
        let language = Language::of_header(
            request.headers().get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes),
        );
        let method = request.uri().path().to_owned();
        let rule = access::find(&method).map(|place| access::RULES[place]);
        let own = rule.is_some_and(|rule| rule.kinds.contains(Kind::Office))
            && !request.headers().contains_key(metadata::SESSION);
        let server = Caller::of(&machine.cluster, Kind::Web, &format!("office.{}", machine.id));
        let admitted = self.admit(request.headers(), &machine.id, &server, &method, own).await;
        let pass = match admitted {
            Ok(pass) => pass,
            Err(failure) => {
                if matches!(failure, Failure::Refused(_)) {
                    let remote = sessions::address(request.headers(), connection.remote);
                    let from = ConnectionInfo { remote, caller: Ok(machine) };
                    self.front.denied(&from, &method, failure.reason());
                }
                return self.front.finish(failure.status(language).into_http());
            }
        };
        if !own {
            request
                .extensions_mut()
                .insert(Arc::new(ConnectionInfo { remote: connection.remote, caller: Ok(server) }));
        }
        let call = async move {
            let Ok(response) = inner.call(request).await;
            (response, PASSED.with(|passed| passed.applied.get()))
        };
        let passed = Passed { office: machine.id.clone(), applied: Cell::new(0) };
        let (mut response, applied) = PASSED.scope(passed, call).await;
        if applied != 0 {
            response.headers_mut().insert(metadata::APPLIED, HeaderValue::from(applied));
        }
        if rule.is_some_and(|rule| rule.stream) {
            let over = fenced(self.machines.clone(), machine.id, pass, language).boxed();
            return response.map(|inner| Body::new(Bounded { inner, over, ended: false }));
        }
        response
    }

    /// The pass of a call that may go on. `own`: the machine calls in its own name.
    async fn admit(
        &self,
        headers: &HeaderMap,
        office: &str,
        server: &Caller,
        method: &str,
        own: bool,
    ) -> Result<Pass, Failure> {
        let pass = pass_of(headers).ok_or_else(|| refusal(Verdict::Fenced))?;
        match self.machines.judge(office, &pass).await? {
            Verdict::InCharge => {}
            Verdict::Admitted if own => {}
            verdict => return Err(refusal(verdict)),
        }
        // What is no token the front refuses.
        let token = headers.get(metadata::SESSION).and_then(|text| Token::parse(text.to_str().ok()?));
        let Some(account) = token.map(|token| account_id(token.holder, &token.id)) else { return Ok(pass) };
        let is_own = || has_account(&self.machines.query().world().directory, office, &account);
        if is_own() {
            return Ok(pass);
        }
        // Who has no such session does not learn whose people are whose.
        if let Some(sessions) = &self.front.sessions {
            sessions.caller(headers, server, method).await?;
        }
        self.machines.confirm().await?;
        if is_own() { Ok(pass) } else { Err(foreign()) }
    }
}

/// The trailers of a stream, when its machine is in charge no more or this node can no longer tell.
async fn fenced(machines: Arc<Machines>, office: Arc<str>, pass: Pass, language: Language) -> HeaderMap {
    let why = loop {
        tokio::time::sleep(LOOK_EVERY).await;
        if let Err(failure) = machines.confirmed().await {
            break failure;
        }
        // An open stream does not show that the line is up.
        match machines.verdict(&office, &pass).await {
            Ok(Verdict::InCharge) => {}
            Ok(verdict) => break refusal(verdict),
            Err(failure) => break failure,
        }
    };
    let mut trailers = HeaderMap::new();
    // The texts are ours: they make valid headers.
    let _ = why.status(language).add_header(&mut trailers);
    trailers
}
