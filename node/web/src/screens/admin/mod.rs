//! The administrator's pages: people, offices, queue settings, the catalogue, devices and the cluster.

mod advice;
mod catalogue;
mod cluster;
mod devices;
mod difference;
mod fields;
mod office_servers;
mod offices;
mod people;
mod queue;
mod queue_form;
mod secret;
mod signatory;
mod templates;
mod windows;

use crate::{
    error::{Shown, Trouble},
    screens::address,
    server::App,
    ui::{Language, page, parts::note},
    visit::{Instead, Signed},
};
use axum::{
    Router,
    extract::{FromRef, FromRequestParts},
    response::{IntoResponse, Redirect, Response},
    routing::get,
};
use fields::Fields;
use http::request::Parts;
use maud::{Markup, html};
use okno_client::Call;
use prost::Message;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use std::{ops::Deref, sync::Arc};

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/admin", get(|| async { Redirect::to("/admin/people") }))
        .merge(people::routes())
        .merge(offices::routes())
        .merge(windows::routes())
        .merge(queue::routes())
        .merge(catalogue::routes())
        .merge(templates::routes())
        .merge(devices::routes())
        .merge(office_servers::routes())
        .merge(cluster::routes())
}

/// A request extractor that admits only signed-in administrators.
struct Keeper(Signed);

impl Deref for Keeper {
    type Target = Signed;

    fn deref(&self) -> &Signed {
        &self.0
    }
}

impl<S> FromRequestParts<S> for Keeper
where
    Arc<App>: FromRef<S>,
    S: Send + Sync,
{
    type Rejection = Instead;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Instead> {
        let signed = Signed::from_request_parts(parts, state).await?;
        signed.needs(&["administrator"]).map_err(Instead::Trouble)?;
        Ok(Self(signed))
    }
}

impl Keeper {
    /// Makes a call that changes data, and attaches validation errors to their form fields. Form fields must
    /// therefore have the same names as in the API.
    async fn put<C: Call>(&self, request: C) -> Shown<C::Response> {
        self.call(request).await.map_err(|mut trouble| {
            if trouble.is("FIELD_INVALID") || trouble.is("FIELD_TOO_LONG") {
                trouble.fields = trouble
                    .details
                    .iter()
                    .map(|(field, text)| (field.clone(), fields::expected(self.l, text)))
                    .collect();
            }
            if trouble.is("WORKSTATION_TAKEN") {
                let at = |name: &str| trouble.details.get(name).cloned().unwrap_or_default();
                let words = self.l.t("Стоит у окна", "Stands at window");
                let words = format!("{words} {}, {}", at("window"), at("office"));
                trouble = trouble.at("window.workstation", words);
            }
            trouble
        })
    }

    fn page(&self, title: &str, content: Markup) -> Markup {
        page::full(self, title, content)
    }

    /// Renders a confirmation page for a change that would affect visitors. Nothing has been changed yet:
    /// confirming resubmits the same form with `sure` set. `ways` holds the form's action URL and the cancel
    /// URL.
    fn warning(&self, ways: [&str; 2], fields: &Fields, words: &str, button: &str) -> Response {
        let l = self.l;
        let content = html! {
            h1 { (l.t("Там ждут люди", "People are waiting there")) }
            (note(l, false, words))
            form method="post" action=(ways[0]) {
                @for (name, value) in &fields.0 { input type="hidden" name=(name) value=(value); }
                input type="hidden" name="sure" value="1";
                button.danger { (button) } " "
                a.button.second href=(ways[1]) { (l.t("Оставить как есть", "Leave it as it is")) }
            }
        };
        self.page(l.t("Предупреждение", "Warning"), content).into_response()
    }
}

/// The query parameters that tell the target page of a redirect which action has succeeded.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Done {
    done: String,
    what: String,
}

impl Done {
    fn note(&self, l: Language) -> Markup {
        let words = match self.done.as_str() {
            "saved" => l.t("Сохранено", "Saved"),
            "removed" => l.t("Удалено", "Removed"),
            "closed" => l.t("Вход закрыт", "Access closed"),
            "loaded" => l.t("Каталог загружен", "The catalogue was loaded"),
            _ => return html! {},
        };
        note(l, true, &format!("{words}: {}", self.what))
    }
}

/// Converts a "directory entry unknown" refusal into `Ok(Err(version))`, with the directory version at which
/// the entry was missing. A caller that then adds the entry passes this version as its precondition.
fn missing_at<T>(read: Shown<T>) -> Shown<Result<T, u64>> {
    match read {
        Ok(found) => Ok(Ok(found)),
        Err(trouble) if trouble.is("DIRECTORY_ENTRY_UNKNOWN") => {
            let version = trouble.details.get("version").and_then(|version| version.parse().ok());
            Ok(Err(version.unwrap_or_default()))
        }
        Err(trouble) => Err(trouble),
    }
}

/// Redirects to `path` after a change, with the query parameters for a success message.
fn then(path: &str, asks: &[(&str, &str)], done: &str, what: &str) -> Response {
    let asks: Vec<_> = asks.iter().copied().chain([("done", done), ("what", what)]).collect();
    Redirect::to(&address(path, &asks)).into_response()
}

/// Returns a digest of a record. A form carries it to detect changes made since the form was displayed.
fn seen(record: &impl Message) -> String {
    hex::encode(&Sha256::digest(record.encode_to_vec())[..8])
}

/// Fails if someone else has changed the record since the form was displayed, because the cluster replaces
/// whole records and that change would be lost. A resubmitted form finds its own change and passes.
fn unchanged<M: Message + PartialEq>(l: Language, fields: &Fields, now: &M, wanted: &M) -> Shown<()> {
    if fields.get("seen") == seen(now) || now == wanted {
        return Ok(());
    }
    Err(Trouble::new(
        l,
        l.t(
            "Пока форма была открыта, это изменил кто-то другой. Ничего не записано: откройте страницу заново и внесите правку ещё раз.",
            "Somebody else has changed this while the form was open. Nothing was written: open the page again and repeat your change.",
        ),
    ))
}

/// Renders a search box that hides the rows of `list` that lack the typed words.
fn narrow(l: Language, list: &str) -> Markup {
    html! {
        div.field.narrow.unprinted {
            label for="narrow" { (l.t("Найти", "Find")) }
            input #narrow type="search" data-narrow=(list) autocomplete="off" spellcheck="false";
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::v1::Office;

    #[test]
    fn nobody_writes_over_a_change_of_somebody_else() {
        let office = |name: &str| Office { name: name.into(), ..Default::default() };
        let fields = Fields(vec![("seen".into(), seen(&office("было")))]);
        let check = |now: &str| unchanged(Language::Russian, &fields, &office(now), &office("стало"));
        assert!(check("было").is_ok());
        assert!(check("стало").is_ok(), "the form was sent again");
        assert!(check("другое").is_err());
    }
}
