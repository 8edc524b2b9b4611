//! Suggests addresses from the state address register (ГАР) while a clerk types a street.

use crate::prelude::*;
use http::StatusCode;

#[derive(Debug, Deserialize)]
pub struct Typed {
    text: String,
}

/// `POST /reception/addresses`: renders the suggestions, or responds with 204 if no register is installed.
pub async fn suggest(signed: SignedIn, Form(typed): Form<Typed>) -> PageResult<Response> {
    let Some(register) = signed.visit.app.settings.address_register.clone() else {
        return Ok(StatusCode::NO_CONTENT.into_response());
    };
    let found = match tokio::task::spawn_blocking(move || register.suggest(&typed.text)).await {
        Ok(Ok(found)) => found,
        failed => {
            tracing::warn!(error = ?failed.map(Result::err), "the address register cannot be read");
            let text = signed.l.t("Справочник адресов недоступен", "The address register is unavailable");
            return Err(PageError::new(signed.l, text));
        }
    };
    let list = html! {
        @for (title, address) in found {
            button.small type="button" tabindex="-1" data-parts=(serde_json::to_string(&address).unwrap_or_default()) { (title) }
        }
    };
    Ok(list.into_response())
}
