//! What stands in place of a page that an office's machine cannot serve. It is no failure of whoever asked, and does not look like one.

use super::notice;
use crate::{
    server::App,
    trouble::Trouble,
    ui::{Language, page},
    visit::{Signed, Visit},
};
use axum::{
    extract::{FromRequestParts, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{Method, StatusCode, header};
use maud::html;
use std::sync::Arc;

/// Around every screen.
pub async fn instead(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let Some(news) = app.settings.news() else { return next.run(request).await };
    let (mut parts, body) = request.into_parts();
    let Ok(visit) = Visit::from_request_parts(&mut parts, &app).await;
    let l = visit.l;
    if let Some((title, what)) = notice::stopped(l, &news) {
        return stopped(l, parts.uri.path(), title, what);
    }
    let response = next.run(Request::from_parts(parts.clone(), body)).await;
    let refused = response.extensions().get::<Trouble>().filter(|_| parts.method == Method::GET);
    let Some(trouble) = refused.filter(|trouble| trouble.waits_for_line()).cloned() else { return response };
    // The clerk keeps the sections and the queue's strip, and goes on with something else.
    let Ok(signed) = Signed::from_request_parts(&mut parts, &app).await else { return response };
    let title = trouble.title();
    let content = html! {
        h1 { (title) }
        p.nothing #line-needed { (trouble.text) }
        p { (l.t("Без связи работают очередь, приём документов, открытые дела офиса и выдача.", "The queue, the reception, the office's open cases and handing out work without the line.")) }
    };
    (trouble.status, page::full(&signed, title, content)).into_response()
}

/// The machine serves nothing. Visitors are not told why, and nobody stands at a device to open its page again.
fn stopped(l: Language, path: &str, title: &str, what: &str) -> Response {
    let (title, what) = match path.starts_with("/kiosk") || path.starts_with("/board") {
        true => (
            l.t("Сейчас не работает", "Out of service"),
            l.t("Пожалуйста, подойдите к сотруднику.", "Please ask the staff."),
        ),
        false => (title, what),
    };
    let content = html! { h1 { (title) } div #trouble role="alert" { p { (what) } } };
    // Not 503, which the script would repeat for half a minute, and not 422, after which it gives the form another id.
    (StatusCode::CONFLICT, [(header::REFRESH, "15")], page::bare(l, title, content)).into_response()
}
