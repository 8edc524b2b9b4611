//! A service picker for the desk's forms: a search field, and result buttons that submit the form with the
//! chosen service.

use crate::{
    prelude::*,
    screens::{
        names,
        reception::search::{only_match, search},
    },
};

/// The maximum number of suggestions. Nobody reads more while a visitor is waiting.
const SUGGESTIONS_MAX: usize = 6;

/// Renders the search field and the container for its results. `id` must be unique on the page. If `focus` is
/// set, the field receives the initial focus.
pub fn field(l: Language, id: &str, label: &str, focus: bool) -> Html {
    let list = format!("{id}-found");
    html! {
        // Enter activates the form's first button. This hidden one selects the only service that matches the
        // text.
        button.unseen tabindex="-1" aria-hidden="true" { (l.t("Выбрать", "Choose")) }
        div.field {
            label for=(id) { (label) }
            input id=(id) name="q" type="search" autocomplete="off" spellcheck="false" autofocus[focus] placeholder=(l.t("Например: паспорт", "For example: passport"))
                data-find="/desk/services" data-into=(format!("#{list}"));
        }
        div.found id=(list) aria-live="polite" {}
    }
}

#[derive(Deserialize, Default)]
#[serde(default)]
pub struct SearchQuery {
    q: String,
}

/// `GET /desk/services?q=…`: renders the result buttons while the officer types.
pub async fn list(signed: SignedIn, Query(query): Query<SearchQuery>) -> PageResult<Html> {
    matches(&signed, &query.q).await
}

/// Renders a button for each service that matches the typed text.
pub async fn matches(signed: &SignedIn, typed: &str) -> PageResult<Html> {
    let l = signed.l;
    if typed.trim().is_empty() {
        return Ok(html! {});
    }
    let list = names::service_list(&signed.visit).await?;
    let found = search(&list, &signed.office()?.code, typed);
    Ok(html! {
        @if found.is_empty() { (empty_message(l.t("Такой услуги нет", "There is no such service"))) }
        @for service in found.iter().take(SUGGESTIONS_MAX) { (button(l, service)) }
    })
}

fn button(l: Language, service: &v1::ServiceSummary) -> Html {
    let title = names::clipped(names::title(service, l == Language::English), names::TITLE_MAX);
    html! { button.small name="service" value=(service.code) { (title) } }
}

/// Returns true if the typed text names exactly one service.
pub async fn is_unambiguous(signed: &SignedIn, typed: &str) -> PageResult<bool> {
    let list = names::service_list(&signed.visit).await?;
    Ok(only_match(&list, &signed.office()?.code, typed).is_some())
}

/// Returns the code of the service whose button was pressed, or else of the only service that matches the
/// typed text.
pub async fn chosen(signed: &SignedIn, pressed: &str, typed: &str) -> PageResult<String> {
    if !pressed.is_empty() {
        return Ok(pressed.to_owned());
    }
    let l = signed.l;
    let list = names::service_list(&signed.visit).await?;
    match only_match(&list, &signed.office()?.code, typed) {
        Some(only) => Ok(only.code.clone()),
        None => {
            let message = l.t("Выберите услугу из списка", "Choose a service from the list");
            Err(PageError::new(l, "").with_field("q", message))
        }
    }
}
