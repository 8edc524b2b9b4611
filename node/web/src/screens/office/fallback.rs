//! Fallback pages for requests that an office server cannot serve. They do not look like errors, because the
//! user did nothing wrong.

use super::banner;
use crate::{prelude::*, server::App};
use axum::extract::FromRequestParts;
use axum::{
    extract::{Request, State},
    middleware::Next,
};
use http::{Method, StatusCode, header};
use std::sync::Arc;

/// Middleware around every screen. It shows a fallback page if the office server has stopped serving, or if a
/// page needs the link while the office is offline.
pub async fn offline_fallback(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let Some(status) = app.settings.status() else { return next.run(request).await };
    let (mut parts, body) = request.into_parts();
    let Ok(visit) = Visit::from_request_parts(&mut parts, &app).await;
    let l = visit.l;
    if let Some((title, what)) = banner::stopped(l, &status) {
        return stopped(l, parts.uri.path(), title, what);
    }
    let response = next.run(Request::from_parts(parts.clone(), body)).await;
    let refused = response.extensions().get::<PageError>().filter(|_| parts.method == Method::GET);
    let Some(error) = refused.filter(|error| error.needs_link()).cloned() else { return response };
    // Render the full layout with the menu and the queue strip, so that the clerk can go on with other work.
    let Ok(signed) = SignedIn::from_request_parts(&mut parts, &app).await else { return response };
    let title = error.title();
    let content = html! {
        h1 { (title) }
        p.nothing #line-needed { (error.text) }
        p { (l.t("Без связи работают очередь, приём документов, открытые дела офиса и выдача.", "The queue, the reception, the office's open cases and handing out work without the line.")) }
    };
    (error.status, page::full(&signed, title, content)).into_response()
}

/// Renders the page displayed while the server serves nothing. Kiosks and boards do not show visitors the
/// reason. The page reloads itself, because devices are unattended.
fn stopped(l: Language, path: &str, title: &str, what: &str) -> Response {
    let (title, what) = match path.starts_with("/kiosk") || path.starts_with("/board") {
        true => (
            l.t("Сейчас не работает", "Out of service"),
            l.t("Пожалуйста, подойдите к сотруднику.", "Please ask the staff."),
        ),
        false => (title, what),
    };
    let content = html! { h1 { (title) } div #trouble role="alert" { p { (what) } } };
    // Use 409. The script would retry a 503 for half a minute, and would give the form a new request id after
    // a 422.
    (StatusCode::CONFLICT, [(header::REFRESH, "15")], page::bare(l, title, content)).into_response()
}
