//! Signing in through ESIA, the state's single sign-on service, and linking one's own account to it (R-I8).
//!
//! A cookie binds ESIA's response to the browser that started the flow, so nobody can be signed in or linked
//! by following someone else's link.

use super::{
    account::wrong_password,
    sign_in::{explain_refusal, local_path, start_session},
};
use crate::prelude::*;
use serde::Serialize;
use sha2::{Digest, Sha256};

/// The maximum length of the URL to continue to after signing in. A longer one is dropped, because browsers
/// limit a cookie to 4 KB.
const TO_BYTES_MAX: usize = 1_000;

pub fn routes() -> Pages {
    Pages::new()
        .route("/esia/go", ANYONE, get(start))
        .route("/esia/back", ANYONE, get(on_callback))
        .route("/esia/link", STAFF, get_post(confirm, link))
        .route("/esia/unlink", STAFF, post(unlink))
}

/// The state of an ESIA authorisation flow, stored in a cookie.
#[derive(Deserialize, Serialize, Default)]
#[serde(default)]
struct Flow {
    /// True if the flow links the person's account rather than signing in.
    link: bool,
    /// True if the browser has just signed out of ESIA.
    fresh: bool,
    to: String,
    /// A random secret known only to this browser.
    seed: String,
}

impl Flow {
    /// Returns the OAuth `state` value that ESIA must echo. It is a hash of the seed, so it does not reveal
    /// the seed.
    fn state(&self) -> String {
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&Sha256::digest(&self.seed)[..16]);
        uuid::Builder::from_random_bytes(bytes).into_uuid().to_string()
    }
}

/// The query parameters with which ESIA redirects the browser back.
#[derive(Deserialize, Serialize, Default)]
#[serde(default)]
struct Callback {
    state: String,
    code: String,
}

impl Callback {
    /// Returns the flow that this callback belongs to. Fails if the state does not match the browser's cookie
    /// or ESIA sent no code.
    fn flow(&self, visit: &Visit) -> PageResult<Flow> {
        let l = visit.l;
        let flow: Flow = serde_urlencoded::from_str(&visit.esia).unwrap_or_default();
        let message = if flow.seed.is_empty() || flow.state() != self.state {
            l.t(
                "Вход был начат не в этом браузере или слишком давно: начните заново",
                "It was begun in another browser, or too long ago: begin again",
            )
        } else if self.code.is_empty() {
            l.t("Вход в Госуслугах отменён или не удался", "Signing in at ESIA was cancelled, or has failed")
        } else {
            return Ok(flow);
        };
        Err(PageError::new(l, message))
    }
}

/// Renders the ESIA button below the password form. The `target` attribute stops the script from fetching the
/// link, which leads to another site.
pub fn sign_in_button(visit: &Visit, to: &str) -> Html {
    let query = serde_urlencoded::to_string([("to", local_path(to))]).unwrap_or_default();
    html! { @if visit.app.settings.esia && !visit.is_offline() {
        p { a.button href={ "/esia/go?" (query) } target="_self" { (visit.l.t("Войти через Госуслуги", "Sign in through ESIA")) } }
    } }
}

/// Renders the ESIA section of the person's account page.
pub fn section(signed: &SignedIn) -> Html {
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

/// Renders the error page of a failed ESIA flow. It has its own Back link, because the browser arrives from
/// another site and has no form to return to.
fn failed(l: Language, error: &PageError, link: bool) -> Response {
    let title = l.t("Вход через Госуслуги", "ESIA");
    let content = html! {
        h1 { (title) }
        (note(l, false, &error.text))
        @if let Some(oid) = error.details.get("oid") {
            p { (l.t("Войдите по паролю и привяжите её на странице «Учётная запись» или назовите администратору её номер: ", "Sign in with the password and link it under Account, or tell an administrator its number: ")) strong { (oid) } }
        }
        p { a.button href=(if link { "/account" } else { "/sign-in" }) target="_self" { (l.t("Назад", "Back")) } }
    };
    page::bare(l, title, content).into_response()
}

async fn start(visit: Visit, Query(mut flow): Query<Flow>) -> Response {
    flow.seed = hex::encode(forms::random::<32>());
    if flow.to.len() > TO_BYTES_MAX {
        flow.to.clear();
    }
    match visit.call(v1::BeginEsiaRequest { state: flow.state() }).await {
        Ok(answer) if flow.link && !flow.fresh => Redirect::to(&sign_out_first(&answer.url)).into_response(),
        Ok(answer) => {
            let mut response = Redirect::to(&answer.url).into_response();
            visit.set_esia_cookie(&mut response, &serde_urlencoded::to_string(&flow).unwrap_or_default());
            response
        }
        Err(error) => failed(visit.l, &again(&visit, error), flow.link),
    }
}

/// Returns the URL that signs out of ESIA and then restarts the linking flow. `page` is ESIA's authorisation
/// URL. Without this step, whoever last signed in to ESIA at a shared workstation would be linked without a
/// prompt.
fn sign_out_first(page: &str) -> String {
    #[derive(Deserialize, Default)]
    struct ClientParams {
        client_id: String,
        redirect_uri: String,
    }
    let (address, query) = page.split_once('?').unwrap_or_default();
    let params: ClientParams = serde_urlencoded::from_str(query).unwrap_or_default();
    let again = params.redirect_uri.replace("/esia/back", "/esia/go?link=true&fresh=true");
    let query = serde_urlencoded::to_string([("client_id", params.client_id), ("redirect_url", again)]);
    let esia = address.split("/aas/").next().unwrap_or_default();
    format!("{esia}/idp/ext/Logout?{}", query.unwrap_or_default())
}

/// Rewords an error for the ESIA flow. A temporary failure tells the user to start again, because the script
/// does not retry link navigation.
fn again(visit: &Visit, error: PageError) -> PageError {
    if error.status.is_server_error() {
        let message = visit
            .l
            .t("Система сейчас не отвечает: начните заново", "The system does not answer now: begin again");
        return PageError::new(visit.l, message);
    }
    explain_refusal(visit, error)
}

async fn on_callback(visit: Visit, Query(callback): Query<Callback>) -> Response {
    let flow = match callback.flow(&visit) {
        Ok(flow) => flow,
        Err(error) => return failed(visit.l, &error, !visit.session.is_empty()),
    };
    if flow.link {
        let query = serde_urlencoded::to_string(&callback).unwrap_or_default();
        return Redirect::to(&format!("/esia/link?{query}")).into_response();
    }
    let secret = forms::secret(&flow.seed, &callback.code);
    let call = v1::SignInByEsiaRequest { meta: None, code: callback.code, secret };
    let mut response = match visit.call(call).await {
        Ok(answer) => start_session(&visit, &answer.session, &flow.to),
        Err(error) => failed(visit.l, &again(&visit, error), false),
    };
    visit.set_esia_cookie(&mut response, "");
    response
}

async fn confirm(signed: SignedIn, Query(callback): Query<Callback>) -> PageResult<Html> {
    let l = signed.l;
    callback.flow(&signed.visit)?;
    let title = l.t("Привязать Госуслуги", "Link ESIA");
    let content = html! {
        h1 { (title) }
        p { (l.t("Остался один шаг: подтвердите своим паролем от «Окна», что это вы.", "One step is left: confirm with your password of Okno that it is you.")) }
        form method="post" action="/esia/link" {
            (request())
            input type="hidden" name="code" value=(callback.code);
            (field(Field { name: "password", label: l.t("Ваш пароль", "Your password"), kind: "password", autocomplete: "current-password", required: true, focus: true, ..Field::default() }))
            button { (l.t("Привязать", "Link")) }
        }
    };
    Ok(page::full(&signed, title, content))
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct LinkForm {
    request: String,
    code: String,
    password: String,
}

async fn link(signed: SignedIn, Form(form): Form<LinkForm>) -> PageResult {
    let call =
        v1::LinkEsiaRequest { meta: forms::meta(&form.request, 0), code: form.code, password: form.password };
    signed.call(call).await.map_err(|error| wrong_password(&signed, error, "password"))?;
    let mut response = Redirect::to("/account").into_response();
    signed.visit.set_esia_cookie(&mut response, "");
    Ok(response)
}

async fn unlink(signed: SignedIn, Form(form): Form<LinkForm>) -> PageResult {
    let meta = forms::meta(&form.request, 0);
    signed.call(v1::SetEsiaLinkRequest { meta, id: signed.me.id.clone(), oid: 0 }).await?;
    Ok(Redirect::to("/account").into_response())
}
