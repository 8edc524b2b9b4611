//! Displays a failed call: a message in the page's language that says what to do next, without losing the
//! user's input.
//!
//! The script inserts the message above the submitted form, highlights the invalid fields and leaves the
//! form's content unchanged. Without JavaScript the error is a separate page, from which the user goes back
//! to the form.

use crate::{
    server::App,
    ui::{Language, page, site},
    visit::{SignedIn, Visit},
};
use axum::{
    Extension,
    extract::{FromRequestParts, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{Method, StatusCode, header};
use maud::{Html, html};
use okno_client::{CallError, Class, pager::TooManyPages, reason};
use std::{collections::BTreeMap, sync::Arc};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PageError {
    pub l: Language,
    pub status: StatusCode,
    /// The stable reason code, as listed in docs/client-developer/reasons.md. It is empty if the page's own
    /// validation failed.
    pub reason: String,
    pub text: String,
    /// Validation messages by form field name.
    pub fields: BTreeMap<String, String>,
    /// The details that the cluster attached to its refusal.
    pub details: BTreeMap<String, String>,
}

/// The result of a screen handler: a response, or an error to display.
pub type PageResult<T = Response> = Result<T, PageError>;

/// Returns the data of an optional section, or empty data and the note of [`PageError::unloaded`].
pub fn optional<T: Default>(loaded: PageResult<T>, what: &str) -> (T, Html) {
    match loaded {
        Ok(data) => (data, html! {}),
        Err(error) => (T::default(), error.unloaded(what)),
    }
}

impl PageError {
    /// Creates an error for a check made by the page itself rather than by the cluster.
    pub fn new(l: Language, text: impl Into<String>) -> Self {
        Self {
            l,
            status: StatusCode::UNPROCESSABLE_ENTITY,
            reason: String::new(),
            text: text.into(),
            fields: BTreeMap::new(),
            details: BTreeMap::new(),
        }
    }

    /// Adds a message to display beside the given form field.
    #[must_use]
    pub fn with_field(mut self, field: &str, text: impl Into<String>) -> Self {
        self.fields.insert(field.to_owned(), text.into());
        self
    }

    /// Moves a validation refusal beside the field that it names, for a form with the API's field names.
    pub fn placed(mut self) -> Self {
        if !self.is(reason::FIELD_INVALID) && !self.is(reason::FIELD_TOO_LONG) {
            return self;
        }
        let field = self.details.keys().next().cloned().unwrap_or_default();
        let text = std::mem::take(&mut self.text);
        self.with_field(&field, text.strip_prefix(&format!("{field}: ")).unwrap_or(&text))
    }

    pub fn not_found(l: Language) -> Self {
        let text = l.t("Такой страницы нет", "There is no such page");
        Self { status: StatusCode::NOT_FOUND, ..Self::new(l, text) }
    }

    /// Creates the error for a missing or expired session. The script prompts for the password on top of the
    /// page and then continues.
    pub fn sign_in(l: Language) -> Self {
        let text = l.t("Сеанс закончился, войдите снова", "The session has ended: sign in again");
        Self {
            status: StatusCode::UNAUTHORIZED,
            reason: reason::SESSION_OVER.to_owned(),
            ..Self::new(l, text)
        }
    }

    pub fn of(l: Language, error: &CallError) -> Self {
        let problem = error.problem();
        if problem.reason == reason::SESSION_OVER {
            return Self::sign_in(l);
        }
        let refused = error.class() == Class::Refused;
        // The script retries with the same request id, on another node if necessary, so nothing is lost or
        // done twice.
        let wait = l.t(
            "Система сейчас не отвечает. Ничего не потеряно, запрос повторится сам.",
            "The system is not responding. Nothing is lost; the request will be retried automatically.",
        );
        Self {
            l,
            status: if refused { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::SERVICE_UNAVAILABLE },
            reason: problem.reason.clone(),
            text: if refused { problem.message.clone() } else { wait.to_owned() },
            fields: BTreeMap::new(),
            details: problem.details.clone(),
        }
    }

    /// Returns the status that the browser gets. After a 503, the service worker tries the other nodes, which would only
    /// multiply an overload.
    pub fn response_status(&self) -> StatusCode {
        let is_overload = self.status == StatusCode::SERVICE_UNAVAILABLE && self.is(reason::OVERLOADED);
        if is_overload { StatusCode::TOO_MANY_REQUESTS } else { self.status }
    }

    pub fn is(&self, reason: &str) -> bool {
        self.reason == reason
    }

    /// Returns true if the call needs the cluster and the office is offline.
    pub fn needs_link(&self) -> bool {
        self.is(reason::LINE_NEEDED)
    }

    /// Renders the note that stands for an optional section, so that a failure does not look like "nothing there". It is
    /// empty if this user, this release or an offline office has no such section.
    pub fn unloaded(&self, what: &str) -> Html {
        html! { @if self.status.is_server_error() && !self.needs_link() {
            p.note.unprinted.unloaded role="status" {
                (self.l.t("Не удалось загрузить ", "Could not load ")) (what) (self.l.t(". Обновите страницу.", ". Reload the page."))
            }
        } }
    }

    pub fn title(&self) -> &'static str {
        match self.needs_link() {
            true => self.l.t("Нужна связь с центром", "This needs a connection to the centre"),
            false => self.l.t("Не получилось", "That did not work"),
        }
    }

    /// Renders the message alone, in the element that the script moves above the submitted form.
    pub fn message(&self) -> Html {
        html! {
            div #trouble role="alert" data-reason=(self.reason) {
                p { (self.text) }
                @for (field, text) in &self.fields {
                    p data-field=(field) { (text) }
                }
            }
        }
    }

    /// Renders the message with a link to `home`. `posted` says that the user came from a form.
    fn content(&self, home: &str, posted: bool) -> Html {
        let l = self.l;
        html! {
            h1 { (self.title()) }
            (self.message())
            @if self.status == StatusCode::UNAUTHORIZED {
                p { a.button href="/sign-in" { (l.t("Войти", "Sign in")) } }
            } @else {
                @if posted { p { (l.t("Вернитесь назад: то, что вы ввели, осталось в форме.", "Go back: what you typed is still in the form.")) } }
                p { a #way-out.button.second[posted] href=(home) { (l.t("Перейти на главную", "Go to the home page")) } }
            }
        }
    }
}

impl IntoResponse for PageError {
    fn into_response(self) -> Response {
        let page = page::bare(self.l, self.title(), self.content("/", false));
        (self.response_status(), Extension(self), page).into_response()
    }
}

/// Middleware that replaces the framework's bare English refusal of a request with a page. The status stays.
pub async fn explain_rejection(visit: Visit, request: Request, next: Next) -> Response {
    let (l, response) = (visit.l, next.run(request).await);
    let is_bare = response
        .headers()
        .get(header::CONTENT_TYPE)
        .is_none_or(|kind| kind.as_bytes().starts_with(b"text/plain"));
    let text = match response.status().as_u16() {
        400 | 415 | 422 if is_bare => l.t(
            "Ссылка или форма неполная. Откройте страницу заново.",
            "The link or form is incomplete. Open the page anew.",
        ),
        405 if is_bare => l.t(
            "Этот адрес так не открывается. Начните с нужной страницы.",
            "This address cannot be opened this way. Start from its page.",
        ),
        413 if is_bare => l.t(
            "Отправлено слишком много. Сократите текст или файл.",
            "Too much was sent. Shorten the text or the file.",
        ),
        _ => return response,
    };
    PageError { status: response.status(), ..PageError::new(l, text) }.into_response()
}

impl From<TooManyPages> for PageError {
    fn from(error: TooManyPages) -> Self {
        Self::of(Language::default(), &error.into())
    }
}

/// Returns the first page of the part of the site that visitors or devices use, if the path belongs to one.
pub fn visitors_home(path: &str) -> Option<&'static str> {
    match path.split('/').nth(1)? {
        "kiosk" => Some("/kiosk"),
        "board" => Some("/board"),
        "status" | "mark" => Some("/status"),
        "public" => Some("/public"),
        "open" => Some("/open"),
        _ => None,
    }
}

/// Middleware that fits an error page to its reader: staff keep their menu, and visitors get a link to their own
/// first page. It leaves the script's requests alone, because looking up the session would extend it.
pub async fn add_way_out(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    if !request.headers().get(header::ACCEPT).is_some_and(|kinds| kinds.as_bytes().starts_with(b"text/html"))
    {
        return next.run(request).await;
    }
    let (mut parts, body) = request.into_parts();
    let mut response = next.run(Request::from_parts(parts.clone(), body)).await;
    let Some(error) = response.extensions_mut().remove::<PageError>() else { return response };
    let home = visitors_home(parts.uri.path());
    let content = error.content(home.unwrap_or("/"), parts.method == Method::POST);
    let staff = home.is_none() && !app.settings.public && !error.status.is_server_error();
    let signed = if staff { SignedIn::from_request_parts(&mut parts, &app).await.ok() } else { None };
    let on_site = app.settings.public || home.is_some_and(|home| !["/kiosk", "/board"].contains(&home));
    let page = match signed {
        Some(signed) => page::full(&signed, error.title(), content),
        None if on_site => site::page(error.l, error.title(), "applicant", content),
        None => page::bare(error.l, error.title(), content),
    };
    response.headers_mut().remove(header::CONTENT_LENGTH);
    response.map(|_| page.into_string().into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic::Status;

    #[test]
    fn overload_is_answered_with_429_so_that_no_other_node_is_tried() {
        let unavailable =
            PageError::of(Language::default(), &okno_client::read_error(&Status::unavailable("")));
        let overloaded = PageError { reason: reason::OVERLOADED.to_owned(), ..unavailable.clone() };
        assert_eq!(
            [unavailable, overloaded].map(|error| error.into_response().status().as_u16()),
            [503, 429]
        );
    }

    #[test]
    fn a_failed_section_says_so_and_a_refused_one_is_left_out() {
        let note = |status: Status| {
            let error = PageError::of(Language::default(), &okno_client::read_error(&status));
            optional::<()>(Err(error), "жалобы").1.into_string()
        };
        for failure in [Status::internal(""), Status::unavailable(""), Status::deadline_exceeded("")] {
            assert!(note(failure).contains("Не удалось загрузить жалобы"));
        }
        assert_eq!([Status::permission_denied(""), Status::unimplemented("")].map(note), ["", ""]);
    }
}
