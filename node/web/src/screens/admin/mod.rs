//! People, offices, queue settings, catalogue, devices, the cluster: the pages of administrators.

mod advice;
mod catalogue;
mod cluster;
mod devices;
mod difference;
mod fields;
mod machines;
mod offices;
mod people;
mod queue;
mod queue_form;
mod secret;
mod signatory;
mod templates;
mod windows;

use crate::{
    screens::address,
    server::App,
    trouble::{Shown, Trouble},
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
        .merge(machines::routes())
        .merge(cluster::routes())
}

/// An administrator: nobody else gets these pages.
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
    /// A change. What is wrong with a field is told beside it: fields have the names that the contract gives them.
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

    /// Asks before something that visitors would feel. Nothing has been done yet: the same form comes again, with `sure`. `ways`: where it goes, and
    /// where one goes who thinks better of it.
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

/// What a form has done, in the address of the page that one comes to.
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

/// The version of the directory at which an entry was missing: the refusal says it. Whoever adds the entry rests on that.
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

/// Where one goes after a change.
fn then(path: &str, asks: &[(&str, &str)], done: &str, what: &str) -> Response {
    let asks: Vec<_> = asks.iter().copied().chain([("done", done), ("what", what)]).collect();
    Redirect::to(&address(path, &asks)).into_response()
}

/// A digest of a record as a form showed it.
fn seen(record: &impl Message) -> String {
    hex::encode(&Sha256::digest(record.encode_to_vec())[..8])
}

/// The cluster replaces whole records: nobody writes over what somebody else has changed since the form was shown. A form that
/// is sent again finds its own change, which is fine.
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

/// A box that leaves those rows of a list in sight that have the words typed.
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
