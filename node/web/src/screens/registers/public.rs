//! The pages of public registers, which anyone can read without signing in.

use super::{ListQuery, listing, registers};
use crate::{prelude::*, ui::site};

pub const PATH: &str = "/open";

pub fn routes() -> Pages {
    Pages::new().route(PATH, ANYONE, get(all)).route("/open/{code}", ANYONE, get(one)).route(
        "/open/{code}/find",
        ANYONE,
        get_post(one, one),
    )
}

/// Returns options for reading from the node's local store, so that anonymous requests put no load on the
/// leader.
fn local_read() -> Option<v1::ReadOptions> {
    Some(v1::ReadOptions { consistency: v1::Consistency::Local.into(), ..Default::default() })
}

fn frame(l: Language, title: &str, content: Html) -> Html {
    site::page(l, title, "open", content)
}

async fn all(visit: Visit) -> PageResult<Html> {
    let l = visit.l;
    let found = visit.call(v1::ListRegistersRequest { read: local_read() }).await?.registers;
    let title = l.t("Открытые реестры", "Public registers");
    Ok(frame(l, title, html! { h1 { (title) } (registers(l, PATH, &found)) }))
}

async fn one(visit: Visit, Path(code): Path<String>, Form(query): Form<ListQuery>) -> PageResult<Html> {
    let l = visit.l;
    let request = v1::ListPublicEntriesRequest {
        read: local_read(),
        register: code,
        search: query.q.clone(),
        page_size: 0,
        page_token: query.page,
    };
    let found = visit.call(request).await;
    let found = found
        .map_err(|error| if error.is(reason::REGISTER_UNKNOWN) { PageError::not_found(l) } else { error })?;
    let register = found.register.unwrap_or_default();
    let path = format!("{PATH}/{}", register.code);
    let content = html! {
        p { a href=(PATH) { (l.t("Все открытые реестры", "All public registers")) } }
        h1 { (register.name) }
        (listing(l, (&path, false), &register, &found.entries, (&query.q, &found.next_page_token)))
    };
    Ok(frame(l, &register.name, content))
}
