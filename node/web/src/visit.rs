//! Who is at the browser: language, session, device. Screens ask for a [`Visit`] (anybody), [`Signed`] (a person who has signed in) or
//! [`Device`] (a kiosk, board or workstation), and call the cluster through it, on that person's or device's behalf.

use crate::{
    server::{App, Remote, remote_of},
    trouble::{Shown, Trouble},
    ui::Language,
};
use axum::{
    extract::{ConnectInfo, FromRef, FromRequestParts},
    response::{IntoResponse, Redirect, Response},
};
use http::{HeaderMap, HeaderValue, header, request::Parts};
use okno_client::{Call, Client, OnBehalf, v1};
use std::{sync::Arc, time::Duration};

/// A person's session.
const SESSION: &str = "okno-session";
/// A device's key.
const DEVICE: &str = "okno-device";
const LANGUAGE: &str = "okno-language";
/// How a device was set up: what a board shows, whether a kiosk prints.
const SETUP: &str = "okno-setup";
/// A visit to ESIA that this browser has begun, and how long it may take.
const ESIA: &str = "okno-esia";
const ESIA_FOR: Duration = Duration::from_secs(15 * 60);
/// Browsers keep a cookie for 400 days at most; a device renews its own.
const DEVICE_FOR: Duration = Duration::from_secs(400 * 24 * 3_600);

/// Anybody's request.
#[derive(Clone)]
pub struct Visit {
    pub app: Arc<App>,
    pub l: Language,
    /// As `SignIn` gave it; empty: nobody has signed in.
    pub session: String,
    pub device: String,
    /// How this device was set up, as its own screen wrote it in the form of a query; empty: not yet.
    pub setup: String,
    /// The visit to ESIA that this browser has begun, in the form of a query; empty: none.
    pub esia: String,
    /// The browser's address.
    pub address: String,
    /// What was asked for, to come back to.
    pub path: String,
}

impl Visit {
    fn of(app: Arc<App>, parts: &Parts) -> Self {
        let cookie = |name: &str| cookie(&parts.headers, name).unwrap_or_default().to_owned();
        let l = match cookie(LANGUAGE).as_str() {
            "en" => Language::English,
            _ => Language::Russian,
        };
        let address = remote_of(parts.extensions.get::<ConnectInfo<Remote>>().cloned());
        let path = parts.uri.path_and_query().map(ToString::to_string).unwrap_or_default();
        let (session, device, setup) = (cookie(SESSION), cookie(DEVICE), cookie(SETUP));
        Self { app, l, session, device, setup, esia: cookie(ESIA), address, path }
    }

    fn client_of(&self, session: &str, workstation: &str) -> Client {
        self.app.client.on_behalf(OnBehalf {
            session: session.to_owned(),
            address: self.address.clone(),
            language: self.l.tag().to_owned(),
            workstation: workstation.to_owned(),
        })
    }

    /// The page is served by an office's machine from its own copy.
    pub fn is_alone(&self) -> bool {
        self.app.settings.alone_ms().is_some()
    }

    /// A call that needs nobody's session.
    pub async fn call<C: Call>(&self, request: C) -> Shown<C::Response> {
        call(&self.client_of("", ""), self.l, request).await
    }

    /// A call of whoever has signed in, for what a page asks by itself: it does not keep the session from ending.
    pub async fn background<C: Call>(&self, request: C) -> Shown<C::Response> {
        if self.session.is_empty() {
            return Err(Trouble::sign_in(self.l));
        }
        call(&self.client_of(&self.session, ""), self.l, request).await
    }

    /// Keeps a person's session in the browser, until it is closed.
    pub fn keep_session(&self, response: &mut Response, session: &str) {
        self.keep(response, SESSION, session, None);
    }

    pub fn keep_device(&self, response: &mut Response, key: &str) {
        self.keep(response, DEVICE, key, Some(DEVICE_FOR));
    }

    /// `setup` is in the form of a query, which has no character that a cookie may not have.
    pub fn keep_setup(&self, response: &mut Response, setup: &str) {
        self.keep(response, SETUP, setup, Some(DEVICE_FOR));
    }

    /// `visit` is in the form of a query; empty: it is over.
    pub fn keep_esia(&self, response: &mut Response, visit: &str) {
        self.keep(response, ESIA, visit, Some(ESIA_FOR));
    }

    pub fn keep_language(&self, response: &mut Response, language: Language) {
        self.keep(response, LANGUAGE, language.tag(), Some(DEVICE_FOR));
    }

    /// Of the common domain, so that it counts at every node. An empty value removes it.
    fn keep(&self, response: &mut Response, name: &str, value: &str, age: Option<Duration>) {
        let age = if value.is_empty() { Some(Duration::ZERO) } else { age };
        let age = age.map(|age| format!("; Max-Age={}", age.as_secs())).unwrap_or_default();
        let domain = &self.app.settings.domain;
        let domain = if domain.is_empty() { String::new() } else { format!("; Domain={domain}") };
        let secure = if self.app.settings.tls.is_some() { "; Secure" } else { "" };
        let text = format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{domain}{age}");
        // Sessions, keys and languages are of letters, digits and dots.
        if let Ok(text) = HeaderValue::try_from(text) {
            response.headers_mut().append(header::SET_COOKIE, text);
        }
    }
}

fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers
        .get_all(header::COOKIE)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(';'))
        .find_map(|pair| pair.trim().strip_prefix(name)?.strip_prefix('='))
}

async fn call<C: Call>(client: &Client, l: Language, request: C) -> Shown<C::Response> {
    match client.call(request).await {
        Ok(answer) => Ok(answer.response),
        Err(error) => Err(Trouble::of(l, &error)),
    }
}

/// A person who has signed in and has nothing left to do before work.
#[derive(Clone)]
pub struct Signed {
    pub visit: Visit,
    pub l: Language,
    pub me: v1::GetSessionResponse,
    /// The workstation this browser is, if it was enrolled as one.
    pub workstation: Option<v1::GetSessionResponse>,
    pub client: Client,
}

impl Signed {
    /// A call of this person.
    pub async fn call<C: Call>(&self, request: C) -> Shown<C::Response> {
        call(&self.client, self.l, request).await
    }

    /// Where the person works now: the workstation's office, or the first of the own.
    pub fn office(&self) -> Shown<&v1::Office> {
        let here = self.workstation.as_ref().and_then(|station| station.works_in.first());
        let own = |office: &&v1::Office| self.me.offices.contains(&office.code);
        here.filter(own).or_else(|| self.me.works_in.first()).ok_or_else(|| {
            Trouble::new(self.l, self.l.t("Вам не назначен ни один офис", "You are assigned to no office"))
        })
    }

    /// The window this browser stands at; empty: none.
    pub fn window(&self) -> &str {
        self.workstation.as_ref().map_or("", |station| station.window.as_str())
    }

    pub fn is(&self, role: &str) -> bool {
        self.me.role == role
    }

    /// For screens of some roles only. The cluster would refuse the others as well; this says it sooner.
    pub fn needs(&self, roles: &[&str]) -> Shown<()> {
        if roles.contains(&self.me.role.as_str()) {
            return Ok(());
        }
        Err(Trouble::new(
            self.l,
            self.l.t("Эта страница не для вашей роли", "This page is not for your role"),
        ))
    }
}

/// A kiosk, board or workstation.
#[derive(Clone)]
pub struct Device {
    pub visit: Visit,
    pub l: Language,
    pub me: v1::GetSessionResponse,
    pub client: Client,
}

impl Device {
    pub async fn call<C: Call>(&self, request: C) -> Shown<C::Response> {
        call(&self.client, self.l, request).await
    }
}

/// Who a session is of; the session is marked as used.
async fn who(visit: &Visit, session: &str) -> Shown<v1::GetSessionResponse> {
    call(&visit.client_of(session, ""), visit.l, v1::GetSessionRequest {}).await
}

/// What a request gets instead of its screen.
pub enum Instead {
    Page(Redirect),
    Trouble(Trouble),
    /// Nobody stands at a device to open its page again: it does so itself.
    Later(Trouble),
}

impl IntoResponse for Instead {
    fn into_response(self) -> Response {
        match self {
            Self::Page(page) => page.into_response(),
            Self::Trouble(trouble) => trouble.into_response(),
            Self::Later(trouble) => ([(header::REFRESH, "5")], trouble).into_response(),
        }
    }
}

impl<S> FromRequestParts<S> for Visit
where
    Arc<App>: FromRef<S>,
    S: Send + Sync,
{
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Self::Rejection> {
        Ok(Self::of(Arc::from_ref(state), parts))
    }
}

impl<S> FromRequestParts<S> for Signed
where
    Arc<App>: FromRef<S>,
    S: Send + Sync,
{
    type Rejection = Instead;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Instead> {
        let visit = Visit::of(Arc::from_ref(state), parts);
        // A page that was opened goes to the sign-in and comes back; a form that was sent stays where it is.
        let asks = |visit: &Visit| match parts.method == http::Method::GET
            && !crate::server::is_quiet(&parts.headers)
        {
            true => {
                let back = serde_urlencoded::to_string([("to", &visit.path)]).unwrap_or_default();
                Instead::Page(Redirect::to(&format!("/sign-in?{back}")))
            }
            false => Instead::Trouble(Trouble::sign_in(visit.l)),
        };
        if visit.session.is_empty() {
            return Err(asks(&visit));
        }
        let station = async {
            // A browser whose key was revoked works on as an ordinary one.
            if visit.device.starts_with("workstation.") {
                who(&visit, &visit.device).await.ok()
            } else {
                None
            }
        };
        let (me, workstation) = tokio::join!(who(&visit, &visit.session), station);
        let me = me.map_err(|trouble| match trouble.is("SESSION_OVER") {
            true => asks(&visit),
            false => Instead::Trouble(trouble),
        })?;
        if (me.password_due || me.second_factor_due) && !parts.uri.path().starts_with("/account") {
            return Err(Instead::Page(Redirect::to("/account")));
        }
        let name = workstation.as_ref().map(|station| station.id.clone()).unwrap_or_default();
        let client = visit.client_of(&visit.session, &name);
        Ok(Self { l: visit.l, me, workstation, client, visit })
    }
}

impl<S> FromRequestParts<S> for Device
where
    Arc<App>: FromRef<S>,
    S: Send + Sync,
{
    type Rejection = Instead;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Instead> {
        let visit = Visit::of(Arc::from_ref(state), parts);
        if visit.device.is_empty() {
            return Err(Instead::Page(Redirect::to("/device")));
        }
        let me = who(&visit, &visit.device).await.map_err(|trouble| match trouble.is("SESSION_OVER") {
            true => Instead::Page(Redirect::to("/device")),
            false => Instead::Later(trouble),
        })?;
        let client = visit.client_of(&visit.device, "");
        Ok(Self { l: visit.l, me, client, visit })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cookies_are_found_among_others() {
        let mut headers = HeaderMap::new();
        headers.append(
            header::COOKIE,
            HeaderValue::from_static("a=1; okno-session=operator.x.00; b=okno-device=9"),
        );
        assert_eq!(cookie(&headers, SESSION), Some("operator.x.00"));
        assert_eq!(cookie(&headers, DEVICE), None);
        assert_eq!(cookie(&headers, "a"), Some("1"));
    }
}
