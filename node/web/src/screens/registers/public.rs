//! The pages of public registers, which anyone can read without signing in.

use super::{Ask, listing, registers};
use crate::{
    error::{Shown, Trouble},
    server::App,
    ui::{Language, page},
    visit::Visit,
};
use axum::{
    Router,
    extract::{Path, Query},
    routing::get,
};
use maud::{Markup, html};
use okno_client::v1;
use std::sync::Arc;

pub const PATH: &str = "/open";

pub fn routes() -> Router<Arc<App>> {
    Router::new().route(PATH, get(all)).route("/open/{code}", get(one))
}

/// Returns options for reading from the node's local store, so that anonymous requests put no load on the
/// leader.
fn read() -> Option<v1::ReadOptions> {
    Some(v1::ReadOptions { consistency: v1::Consistency::Local.into(), ..Default::default() })
}

fn frame(l: Language, title: &str, content: Markup) -> Markup {
    let lost = l.t("Нет связи. Страница продолжит сама.", "No connection. The page goes on by itself.");
    page::visitors(l, title, "open", None, lost, content)
}

async fn all(visit: Visit) -> Shown<Markup> {
    let l = visit.l;
    let found = visit.call(v1::ListRegistersRequest { read: read() }).await?.registers;
    let title = l.t("Открытые реестры", "Public registers");
    Ok(frame(l, title, html! { h1 { (title) } (registers(l, PATH, &found)) }))
}

async fn one(visit: Visit, Path(code): Path<String>, Query(ask): Query<Ask>) -> Shown<Markup> {
    let l = visit.l;
    let request = v1::ListPublicEntriesRequest {
        read: read(),
        register: code,
        search: ask.q.clone(),
        page_size: 0,
        page_token: ask.page,
    };
    let found = visit.call(request).await;
    let found = found
        .map_err(|trouble| if trouble.is("REGISTER_UNKNOWN") { Trouble::not_found(l) } else { trouble })?;
    let register = found.register.unwrap_or_default();
    let path = format!("{PATH}/{}", register.code);
    let content = html! {
        p { a href=(PATH) { (l.t("Все открытые реестры", "All public registers")) } }
        h1 { (register.name) }
        (listing(l, (&path, false), &register, &found.entries, (&ask.q, &found.next_page_token)))
    };
    Ok(frame(l, &register.name, content))
}
