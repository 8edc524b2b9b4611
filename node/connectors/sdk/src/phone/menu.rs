//! An HTTP adapter from the dial plan to `okno.v1.TelephoneService`, because Asterisk's `CURL()` cannot use
//! gRPC.
//!
//! `POST /case` and `POST /cases` take a form and return one line, `result|recordings`: the dial plan's next
//! step and the recordings to play first. The server is stateless and never logs keyed digits.

use super::prompts::Speech;
use anyhow::{Context as _, Result};
use axum::{
    Router,
    body::Bytes,
    extract::{DefaultBodyLimit, State},
    routing::post,
};
use okno_client::{Call, Client, reason, v1};
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
    sync::Semaphore,
};

/// The size limit of a request's form, in bytes. A form has at most five short fields.
const FORM_BYTES_MAX: usize = 1_024;
/// Limit on callers waiting for the cluster at once; others are asked to call later.
const CALLERS_MAX: usize = 256;
/// Time limit for the cluster's response, after which a caller would hang up. The dial plan waits slightly
/// longer.
const ANSWER_WITHIN: Duration = Duration::from_secs(6);

struct Menu {
    client: Client,
    room: Semaphore,
}

/// The dial plan's next step (`told`, `choose`, `again`, `stop` or `away`) and the recordings to play first.
type MenuReply = (&'static str, Speech);

fn line((result, speech): MenuReply) -> String {
    format!("{result}|{}", speech.list())
}

struct Form(BTreeMap<String, String>);

impl Form {
    fn of(body: &[u8]) -> Self {
        Self(url::form_urlencoded::parse(body).into_owned().collect())
    }

    fn get(&self, name: &str) -> String {
        self.0.get(name).cloned().unwrap_or_default()
    }

    fn caller(&self) -> Option<v1::TelephoneCaller> {
        Some(v1::TelephoneCaller { phone: self.get("caller"), call: self.get("call") })
    }
}

impl Menu {
    async fn query<C: Call>(&self, request: C) -> Result<C::Response, MenuReply> {
        let away = || ("away", Speech::of("away"));
        let _room = self.room.try_acquire().map_err(|_| away())?;
        let answer = tokio::time::timeout(ANSWER_WITHIN, self.client.call(request)).await;
        let answer = answer
            .inspect_err(|_| tracing::warn!("the cluster did not answer in time"))
            .map_err(|_| away())?;
        answer.map(|answer| answer.response).map_err(|error| match error.reason() {
            reason::RECEIPT_UNKNOWN => ("again", Speech::of("wrong")),
            reason::TRIES_EXHAUSTED => ("stop", Speech::of("too-many")),
            reason::FIELD_INVALID if error.problem().details.contains_key("caller.phone") => {
                ("again", Speech::of("hidden"))
            }
            _ => {
                tracing::warn!(%error, "a caller got no answer");
                away()
            }
        })
    }
}

/// Serves the status of one case by its receipt. The form has `caller`, `call`, `number` and `code`.
async fn case(State(menu): State<Arc<Menu>>, body: Bytes) -> String {
    let form = Form::of(&body);
    let receipt = Some(v1::Receipt { number: form.get("number"), code: form.get("code") });
    let answer =
        menu.query(v1::GetCaseByTelephoneRequest { read: None, caller: form.caller(), receipt }).await;
    line(
        answer.map_or_else(|reply| reply, |answer| ("told", Speech::state(&answer.case.unwrap_or_default()))),
    )
}

/// Serves the caller's own cases. The form has `caller`, `call` and `code`, and `key` once the caller has
/// chosen a case.
async fn cases(State(menu): State<Arc<Menu>>, body: Bytes) -> String {
    let form = Form::of(&body);
    let request = v1::ListCallerCasesRequest { read: None, caller: form.caller(), code: form.get("code") };
    let v1::ListCallerCasesResponse { cases, more, .. } = match menu.query(request).await {
        Ok(answer) => answer,
        Err(reply) => return line(reply),
    };
    let chosen = form.get("key").parse::<usize>().ok().and_then(|key| cases.get(key.checked_sub(1)?));
    line(match (chosen, &cases[..]) {
        (Some(case), _) | (None, [case]) => ("told", Speech::state(case)),
        (None, []) => ("told", Speech::of("no-cases")),
        (None, _) => ("choose", Speech::choice(&cases, more)),
    })
}

/// Serves until SIGTERM or SIGINT. With `check`, it returns as soon as setup has succeeded.
pub fn serve(client: okno_client::Settings, listen: SocketAddr, check: bool) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.context("starting the network")?.block_on(async {
        let menu = Menu { client: Client::new(client)?, room: Semaphore::new(CALLERS_MAX) };
        if check {
            return Ok(());
        }
        let socket = TcpListener::bind(listen).await.with_context(|| format!("listening on {listen}"))?;
        tracing::info!("the dial plan is answered at http://{}", socket.local_addr()?);
        let (mut terminate, mut interrupt) =
            (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        let stop = async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
        };
        let routes = Router::new().route("/case", post(case)).route("/cases", post(cases));
        let routes = routes.layer(DefaultBodyLimit::max(FORM_BYTES_MAX)).with_state(Arc::new(menu));
        Ok(axum::serve(socket, routes).with_graceful_shutdown(stop).await?)
    })
}
