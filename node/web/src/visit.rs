//! Request extractors that identify the browser's language, session and device. A screen takes a [`Visit`]
//! (anyone), a [`SignedIn`] (a signed-in person) or a [`Device`] (a kiosk, board or workstation), and calls the
//! cluster through it on that person's or device's behalf.

use crate::{
    error::{PageError, PageResult},
    roles::{ANYONE, Role, Roles, is_among},
    server::{App, Remote, remote_ip},
    site::Site,
    ui::Language,
};
use axum::{
    extract::{ConnectInfo, FromRef, FromRequestParts, Request},
    middleware::Next,
    response::{IntoResponse, Redirect, Response},
};
use http::{HeaderMap, HeaderValue, Uri, header, request::Parts};
use okno_client::reason;
use okno_client::{Call, Client, OnBehalf, v1};
use std::{sync::Arc, time::Duration};

/// The name of the cookie that holds a person's session.
const SESSION: &str = "okno-session";
/// The name of the cookie that holds a device's key.
const DEVICE: &str = "okno-device";
/// The name of the cookie by which accounts recognise a browser in which their holder has signed in.
const BROWSER: &str = "okno-browser";
const LANGUAGE: &str = "okno-language";
/// The name of the cookie that holds the choices of a reader with poor sight.
pub const SIGHT: &str = "okno-sight";
/// The name of the cookie that holds a device's setup, such as what a board shows or whether a kiosk prints.
const SETUP: &str = "okno-setup";
/// The name of the cookie that holds an ESIA sign-in in progress, followed by that cookie's lifetime.
const ESIA: &str = "okno-esia";
const ESIA_MAX_AGE: Duration = Duration::from_secs(15 * 60);
/// The lifetime of device cookies. Browsers retain a cookie for at most 400 days, so a device renews its own.
const DEVICE_MAX_AGE: Duration = Duration::from_secs(400 * 24 * 3_600);
const EDITIONS_LEVEL: u32 = 9;
/// The feature level that adds a case's payments and the moves of its papers.
pub const LEDGERS_LEVEL: u32 = 11;
/// The feature level that adds disputes about payments.
pub const CLAIMS_LEVEL: u32 = 12;
/// The feature level at which a decision names its files, and a head waives a request.
pub const DELIVERIES_LEVEL: u32 = 12;
/// The feature level at which a folder can stay behind its register, and a hand-out can leave originals with the authority.
pub const TASKS_LEVEL: u32 = 12;

/// The context of any browser request, signed in or not: its cookies, language, address and path.
#[derive(Clone)]
pub struct Visit {
    pub app: Arc<App>,
    pub l: Language,
    /// The session token returned by `SignIn`, or empty if nobody is signed in.
    pub session: String,
    pub device: String,
    /// The browser's own secret, if someone has signed in here before.
    pub browser: Option<String>,
    /// The device's setup, URL-encoded by the device's own screen. It is empty until the device is set up.
    pub setup: String,
    /// The URL-encoded state of the ESIA sign-in that this browser has started, or empty if there is none.
    pub esia: String,
    /// The browser's address.
    pub address: String,
    /// The requested path and query, to return to after signing in.
    pub path: String,
    site: Site,
}

impl Visit {
    fn of(app: Arc<App>, parts: &Parts) -> Self {
        let cookie = |name: &str| cookie(&parts.headers, name).unwrap_or_default().to_owned();
        let l = match cookie(LANGUAGE).as_str() {
            "en" => Language::English,
            _ if asks_for_english(&parts.uri) => Language::English,
            _ => Language::Russian,
        };
        let address = remote_ip(parts.extensions.get::<ConnectInfo<Remote>>().cloned());
        let path = parts.uri.path_and_query().map(ToString::to_string).unwrap_or_default();
        let (session, device, setup) = (cookie(SESSION), cookie(DEVICE), cookie(SETUP));
        let browser =
            Some(cookie(BROWSER)).filter(|secret| hex::decode(secret).is_ok_and(|bytes| bytes.len() == 32));
        let site = parts.extensions.get::<Site>().cloned().unwrap_or_default();
        Self { app, l, session, device, browser, setup, esia: cookie(ESIA), address, path, site }
    }

    fn client_of(&self, session: &str, workstation: &str) -> Client {
        self.app.client.on_behalf(OnBehalf {
            session: session.to_owned(),
            address: self.address.clone(),
            language: self.l.tag().to_owned(),
            workstation: workstation.to_owned(),
        })
    }

    /// Returns the beginning of a link to the public site that this visitor can keep, if any address is known.
    pub fn public_origin(&self) -> Option<String> {
        let settings = &self.app.settings;
        let own = Some(settings.public_address.clone()).filter(|address| !address.is_empty());
        own.or_else(|| self.site.origin()).or_else(|| settings.addresses.first().cloned())
    }

    /// Returns true if an offline office server is serving the page from its replica.
    pub fn is_offline(&self) -> bool {
        self.app.settings.offline_since_ms().is_some()
    }

    /// Calls the cluster without a session.
    pub async fn call<C: Call>(&self, request: C) -> PageResult<C::Response> {
        call(&self.client_of("", ""), self.l, request).await
    }

    /// Calls the cluster as the signed-in person without extending the session. It is meant for requests that
    /// a page makes by itself.
    pub async fn background<C: Call>(&self, request: C) -> PageResult<C::Response> {
        if self.session.is_empty() {
            return Err(PageError::sign_in(self.l));
        }
        call(&self.client_of(&self.session, ""), self.l, request).await
    }

    /// Stores a person's session in a cookie that lasts until the browser is closed.
    pub fn set_session_cookie(&self, response: &mut Response, session: &str) {
        self.set_cookie(response, SESSION, session, None);
    }

    pub fn set_browser_cookie(&self, response: &mut Response, secret: &str) {
        self.set_cookie(response, BROWSER, secret, Some(DEVICE_MAX_AGE));
    }

    pub fn set_device_cookie(&self, response: &mut Response, key: &str) {
        self.set_cookie(response, DEVICE, key, Some(DEVICE_MAX_AGE));
    }

    /// Stores the device's setup in a cookie. `setup` must be URL-encoded, which makes it a valid cookie
    /// value.
    pub fn set_setup_cookie(&self, response: &mut Response, setup: &str) {
        self.set_cookie(response, SETUP, setup, Some(DEVICE_MAX_AGE));
    }

    /// Stores the URL-encoded state of an ESIA sign-in in a cookie. An empty `visit` removes the cookie.
    pub fn set_esia_cookie(&self, response: &mut Response, visit: &str) {
        self.set_cookie(response, ESIA, visit, Some(ESIA_MAX_AGE));
    }

    pub fn set_language_cookie(&self, response: &mut Response, language: Language) {
        self.set_cookie(response, LANGUAGE, language.tag(), Some(DEVICE_MAX_AGE));
    }

    /// Stores the choices of a reader with poor sight. An empty `sight` removes the cookie.
    pub fn set_sight_cookie(&self, response: &mut Response, sight: &str) {
        self.set_cookie(response, SIGHT, sight, Some(DEVICE_MAX_AGE));
    }

    /// Sets a cookie for the common domain, so that every node receives it, or else for the site's own host.
    /// An empty value removes the cookie.
    fn set_cookie(&self, response: &mut Response, name: &str, value: &str, age: Option<Duration>) {
        let age = if value.is_empty() { Some(Duration::ZERO) } else { age };
        let age = age.map(|age| format!("; Max-Age={}", age.as_secs())).unwrap_or_default();
        let domain = &self.app.settings.domain;
        let shared = !domain.is_empty() && self.site.is_under(domain);
        let domain = if shared { format!("; Domain={domain}") } else { String::new() };
        let secure = if self.site.secure { "; Secure" } else { "" };
        let text = format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{domain}{age}");
        // Sessions, keys and language tags contain only letters, digits and dots, so they are valid in a
        // header.
        if let Ok(text) = HeaderValue::try_from(text) {
            response.headers_mut().append(header::SET_COOKIE, text);
        }
    }
}

/// Returns true for a link from the English site to one of its pages that read the language's cookie. The pages under
/// `/public` are cached for everybody, so they can neither read that cookie nor set it.
fn asks_for_english(uri: &Uri) -> bool {
    matches!(crate::error::visitors_home(uri.path()), Some("/status" | "/open"))
        && uri.query().is_some_and(|query| query.split('&').any(|parameter| parameter == "lang=en"))
}

/// Middleware that keeps the language of such a link for the forms that follow it.
pub async fn keep_language(visit: Visit, request: Request, next: Next) -> Response {
    let is_asked = asks_for_english(request.uri());
    let mut response = next.run(request).await;
    if is_asked {
        visit.set_language_cookie(&mut response, Language::English);
    }
    response
}

pub fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers
        .get_all(header::COOKIE)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(';'))
        .find_map(|pair| pair.trim().strip_prefix(name)?.strip_prefix('='))
}

async fn call<C: Call>(client: &Client, l: Language, request: C) -> PageResult<C::Response> {
    match client.call(request).await {
        Ok(answer) => Ok(answer.response),
        Err(error) => Err(PageError::of(l, &error)),
    }
}

/// The context of a request from a signed-in person. Outside `/account`, a person who must still change the
/// password or set up a second factor is redirected there instead.
#[derive(Clone)]
pub struct SignedIn {
    pub visit: Visit,
    pub l: Language,
    pub me: v1::GetSessionResponse,
    /// The workstation's session, if this browser is enrolled as a workstation.
    pub workstation: Option<v1::GetSessionResponse>,
    pub client: Client,
}

impl SignedIn {
    /// Calls the cluster on this person's behalf.
    pub async fn call<C: Call>(&self, request: C) -> PageResult<C::Response> {
        call(&self.client, self.l, request).await
    }

    /// Returns the office where the person is working: the workstation's office if the person is assigned to
    /// it, and otherwise the person's first office.
    pub fn office(&self) -> PageResult<&v1::Office> {
        let here = self.workstation.as_ref().and_then(|station| station.works_in.first());
        let own = |office: &&v1::Office| self.me.offices.contains(&office.code);
        here.filter(own).or_else(|| self.me.works_in.first()).ok_or_else(|| {
            PageError::new(self.l, self.l.t("Вам не назначен ни один офис", "You are assigned to no office"))
        })
    }

    /// Returns the service window of this workstation, or an empty string if there is none.
    pub fn window(&self) -> &str {
        self.workstation.as_ref().map_or("", |station| station.window.as_str())
    }

    /// Returns true if the cluster's feature level allows editions, application forms, parties, routes and fees.
    pub fn has_editions(&self) -> bool {
        self.me.feature_level >= EDITIONS_LEVEL
    }

    pub fn has_level(&self, level: u32) -> bool {
        self.me.feature_level >= level
    }

    /// Returns the person's role, unless a later release has added it.
    pub fn role(&self) -> Option<Role> {
        Role::parse(&self.me.role)
    }

    pub fn is(&self, role: Role) -> bool {
        self.role() == Some(role)
    }

    pub fn is_among(&self, roles: Roles) -> bool {
        is_among(&self.me.role, roles)
    }
}

/// The context of a request from an enrolled kiosk, board or workstation.
#[derive(Clone)]
pub struct Device {
    pub visit: Visit,
    pub l: Language,
    pub me: v1::GetSessionResponse,
    pub client: Client,
}

impl Device {
    pub async fn call<C: Call>(&self, request: C) -> PageResult<C::Response> {
        call(&self.client, self.l, request).await
    }
}

/// Looks up the owner of a session, and marks the session as used.
async fn get_session(visit: &Visit, session: &str) -> PageResult<v1::GetSessionResponse> {
    call(&visit.client_of(session, ""), visit.l, v1::GetSessionRequest {}).await
}

/// The response sent instead of a screen when the person or device cannot be authenticated.
pub enum AuthRejection {
    Redirect(Redirect),
    Error(PageError),
    /// An error page that reloads itself, because a device is unattended.
    Retry(PageError),
}

impl IntoResponse for AuthRejection {
    fn into_response(self) -> Response {
        match self {
            Self::Redirect(page) => page.into_response(),
            Self::Error(error) => error.into_response(),
            Self::Retry(error) => ([(header::REFRESH, "5")], error).into_response(),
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

impl<S> FromRequestParts<S> for SignedIn
where
    Arc<App>: FromRef<S>,
    S: Send + Sync,
{
    type Rejection = AuthRejection;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, AuthRejection> {
        let visit = Visit::of(Arc::from_ref(state), parts);
        // Page navigation is redirected to the sign-in page and back. A form submission gets an error, so
        // that the form stays open.
        let require_sign_in = |visit: &Visit| match parts.method == http::Method::GET
            && !crate::server::is_from_script(&parts.headers)
        {
            true => {
                let back = serde_urlencoded::to_string([("to", &visit.path)]).unwrap_or_default();
                AuthRejection::Redirect(Redirect::to(&format!("/sign-in?{back}")))
            }
            false => AuthRejection::Error(PageError::sign_in(visit.l)),
        };
        if visit.session.is_empty() {
            return Err(require_sign_in(&visit));
        }
        let station = async {
            // A workstation whose key was revoked continues as an ordinary browser.
            if visit.device.starts_with("workstation.") {
                get_session(&visit, &visit.device).await.ok()
            } else {
                None
            }
        };
        let (me, workstation) = tokio::join!(get_session(&visit, &visit.session), station);
        let me = me.map_err(|error| match error.is(reason::SESSION_OVER) {
            true => require_sign_in(&visit),
            false => AuthRejection::Error(error),
        })?;
        if (me.password_due || me.second_factor_due) && !parts.uri.path().starts_with("/account") {
            return Err(AuthRejection::Redirect(Redirect::to("/account")));
        }
        if parts.extensions.get::<Roles>().is_some_and(|roles| *roles != ANYONE && !is_among(&me.role, roles))
        {
            let text = visit.l.t("Эта страница не для вашей роли", "This page is not for your role");
            return Err(AuthRejection::Error(PageError::new(visit.l, text)));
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
    type Rejection = AuthRejection;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, AuthRejection> {
        let visit = Visit::of(Arc::from_ref(state), parts);
        if visit.device.is_empty() {
            return Err(AuthRejection::Redirect(Redirect::to("/device")));
        }
        let me = get_session(&visit, &visit.device).await.map_err(|error| {
            match error.is(reason::SESSION_OVER) {
                true => AuthRejection::Redirect(Redirect::to("/device")),
                false => AuthRejection::Retry(error),
            }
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
