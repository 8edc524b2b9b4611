//! Signing in through ESIA, and linking the own account to it (R-I8).
//!
//! A cookie ties ESIA's answer to the browser that asked: nobody is signed in, or linked, by somebody else's link.

use super::{
    account::wrong_password,
    sign_in::{entered, explained, own},
};
use crate::{
    forms,
    server::App,
    trouble::{Shown, Trouble},
    ui::{
        Language, page,
        parts::{Field, field, note, request},
    },
    visit::{Signed, Visit},
};
use axum::{
    Form, Router,
    extract::Query,
    response::{IntoResponse, Redirect, Response},
    routing::{get, post},
};
use maud::{Markup, html};
use okno_client::v1;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// A longer address to go on to is dropped: browsers keep 4 KB of a cookie.
const TO_BYTES_MAX: usize = 1_000;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/esia/go", get(go))
        .route("/esia/back", get(back))
        .route("/esia/link", get(confirm).post(link))
        .route("/esia/unlink", post(unlink))
}

/// A visit to ESIA, as the cookie keeps it.
#[derive(Deserialize, Serialize, Default)]
#[serde(default)]
struct Errand {
    /// To link the own account, not to sign in.
    link: bool,
    /// It comes from signing out at ESIA.
    fresh: bool,
    to: String,
    /// Known to this browser alone.
    seed: String,
}

impl Errand {
    /// What ESIA must say back. It does not give the seed away.
    fn state(&self) -> String {
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&Sha256::digest(&self.seed)[..16]);
        uuid::Builder::from_random_bytes(bytes).into_uuid().to_string()
    }
}

/// What ESIA says to the browser.
#[derive(Deserialize, Serialize, Default)]
#[serde(default)]
struct Said {
    state: String,
    code: String,
}

impl Said {
    /// The errand that it answers with a code.
    fn errand(&self, visit: &Visit) -> Shown<Errand> {
        let l = visit.l;
        let errand: Errand = serde_urlencoded::from_str(&visit.esia).unwrap_or_default();
        let words = if errand.seed.is_empty() || errand.state() != self.state {
            l.t(
                "Вход был начат не в этом браузере или слишком давно: начните заново",
                "It was begun in another browser, or too long ago: begin again",
            )
        } else if self.code.is_empty() {
            l.t("Вход в Госуслугах отменён или не удался", "Signing in at ESIA was cancelled, or has failed")
        } else {
            return Ok(errand);
        };
        Err(Trouble::new(l, words))
    }
}

/// Under the form for the password. The target keeps the script from fetching what leads to another site.
pub fn offer(visit: &Visit, to: &str) -> Markup {
    let query = serde_urlencoded::to_string([("to", own(to))]).unwrap_or_default();
    html! { @if visit.app.settings.esia && !visit.is_alone() {
        p { a.button href={ "/esia/go?" (query) } target="_self" { (visit.l.t("Войти через Госуслуги", "Sign in through ESIA")) } }
    } }
}

/// On the page of the own account.
pub fn section(signed: &Signed) -> Markup {
    let (l, oid) = (signed.l, signed.me.esia_oid);
    html! { @if signed.visit.app.settings.esia || oid != 0 {
        section {
            h2 { (l.t("Вход через Госуслуги", "ESIA")) }
            @if oid == 0 {
                p { (l.t("Привяжите свою запись Госуслуг, и входить можно будет через неё.", "Link your account of ESIA, and sign in through it.")) }
                a.button href="/esia/go?link=true" target="_self" { (l.t("Привязать", "Link")) }
            } @else {
                p { (l.t("Привязана запись № ", "Linked to no. ")) (oid) }
                p { (l.t("После смены пароля её нужно привязать заново.", "After a change of the password it must be linked anew.")) }
                form.act method="post" action="/esia/unlink" { (request()) button { (l.t("Отвязать", "Unlink")) } }
            }
        }
    } }
}

/// The browser comes from another site, so there is no form to go back to.
fn failed(l: Language, trouble: &Trouble, link: bool) -> Response {
    let title = l.t("Вход через Госуслуги", "ESIA");
    let content = html! {
        h1 { (title) }
        (note(l, false, &trouble.text))
        @if let Some(oid) = trouble.details.get("oid") {
            p { (l.t("Войдите по паролю и привяжите её на странице «Учётная запись» или назовите администратору её номер: ", "Sign in with the password and link it under Account, or tell an administrator its number: ")) strong { (oid) } }
        }
        p { a.button href=(if link { "/account" } else { "/sign-in" }) target="_self" { (l.t("Назад", "Back")) } }
    };
    page::bare(l, title, content).into_response()
}

async fn go(visit: Visit, Query(mut errand): Query<Errand>) -> Response {
    errand.seed = hex::encode(forms::random::<32>());
    if errand.to.len() > TO_BYTES_MAX {
        errand.to.clear();
    }
    match visit.call(v1::BeginEsiaRequest { state: errand.state() }).await {
        Ok(answer) if errand.link && !errand.fresh => {
            Redirect::to(&sign_out_first(&answer.url)).into_response()
        }
        Ok(answer) => {
            let mut response = Redirect::to(&answer.url).into_response();
            visit.keep_esia(&mut response, &serde_urlencoded::to_string(&errand).unwrap_or_default());
            response
        }
        Err(trouble) => failed(visit.l, &again(&visit, trouble), errand.link),
    }
}

/// Signs out at ESIA, whose page has this address, and begins the link again. Else whoever was signed in there last at a shared
/// workstation would be linked, unasked.
fn sign_out_first(page: &str) -> String {
    #[derive(Deserialize, Default)]
    struct Ours {
        client_id: String,
        redirect_uri: String,
    }
    let (address, query) = page.split_once('?').unwrap_or_default();
    let ours: Ours = serde_urlencoded::from_str(query).unwrap_or_default();
    let again = ours.redirect_uri.replace("/esia/back", "/esia/go?link=true&fresh=true");
    let query = serde_urlencoded::to_string([("client_id", ours.client_id), ("redirect_url", again)]);
    let esia = address.split("/aas/").next().unwrap_or_default();
    format!("{esia}/idp/ext/Logout?{}", query.unwrap_or_default())
}

/// No script repeats what a link began.
fn again(visit: &Visit, trouble: Trouble) -> Trouble {
    if trouble.status.is_server_error() {
        let words = visit
            .l
            .t("Система сейчас не отвечает: начните заново", "The system does not answer now: begin again");
        return Trouble::new(visit.l, words);
    }
    explained(visit, trouble)
}

async fn back(visit: Visit, Query(said): Query<Said>) -> Response {
    let errand = match said.errand(&visit) {
        Ok(errand) => errand,
        Err(trouble) => return failed(visit.l, &trouble, !visit.session.is_empty()),
    };
    if errand.link {
        let query = serde_urlencoded::to_string(&said).unwrap_or_default();
        return Redirect::to(&format!("/esia/link?{query}")).into_response();
    }
    let secret = forms::secret(&errand.seed, &said.code);
    let call = v1::SignInByEsiaRequest { meta: None, code: said.code, secret };
    let mut response = match visit.call(call).await {
        Ok(answer) => entered(&visit, &answer.session, &errand.to),
        Err(trouble) => failed(visit.l, &again(&visit, trouble), false),
    };
    visit.keep_esia(&mut response, "");
    response
}

async fn confirm(signed: Signed, Query(said): Query<Said>) -> Shown<Markup> {
    let l = signed.l;
    said.errand(&signed.visit)?;
    let title = l.t("Привязать Госуслуги", "Link ESIA");
    let content = html! {
        h1 { (title) }
        p { (l.t("Остался один шаг: подтвердите своим паролем от «Окна», что это вы.", "One step is left: confirm with your password of Okno that it is you.")) }
        form method="post" action="/esia/link" {
            (request())
            input type="hidden" name="code" value=(said.code);
            (field(Field { name: "password", label: l.t("Ваш пароль", "Your password"), kind: "password", autocomplete: "current-password", required: true, focus: true, ..Field::default() }))
            button { (l.t("Привязать", "Link")) }
        }
    };
    Ok(page::full(&signed, title, content))
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Sent {
    request: String,
    code: String,
    password: String,
}

async fn link(signed: Signed, Form(form): Form<Sent>) -> Shown {
    let call =
        v1::LinkEsiaRequest { meta: forms::meta(&form.request, 0), code: form.code, password: form.password };
    signed.call(call).await.map_err(|trouble| wrong_password(&signed, trouble, "password"))?;
    let mut response = Redirect::to("/account").into_response();
    signed.visit.keep_esia(&mut response, "");
    Ok(response)
}

async fn unlink(signed: Signed, Form(form): Form<Sent>) -> Shown {
    let meta = forms::meta(&form.request, 0);
    signed.call(v1::SetEsiaLinkRequest { meta, id: signed.me.id.clone(), oid: 0 }).await?;
    Ok(Redirect::to("/account").into_response())
}
