//! Lets an officer stop waiting for an answer and send the request again in one step.

use super::{
    confirm::{self, Pending},
    hidden,
};
use crate::prelude::*;
use okno_client::state::Restart;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct RestartForm {
    request: String,
    number: u32,
    /// The confirmation carries the plan that it showed, so that a resubmitted form repeats the same calls.
    asking: u32,
    /// The numbers of the requests, separated by spaces.
    numbers: String,
    sequential: bool,
    /// The value of [`confirm::CONFIRMED`].
    confirmed: Option<String>,
}

fn path(id: &str) -> String {
    format!("/cases/{id}/asks/restart")
}

/// Renders the button for a request whose answer is awaited.
pub(super) fn button(l: Language, id: &str, number: u32) -> Html {
    action_form(
        &path(id),
        l.t("Запросить заново", "Give up and ask again"),
        "",
        "small",
        hidden("number", number),
    )
}

pub(super) async fn post(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<RestartForm>,
) -> PageResult {
    // If the request has ended in the meantime, its page shows how.
    let ended = Redirect::to(&format!("/cases/{id}/answers/{}", form.number));
    if form.confirmed.is_none() {
        let made = signed.call(v1::ListKindRequestsRequest { case_id: id.clone(), read: None }).await?;
        let Some(plan) = Restart::of(&made.requests, form.number) else { return Ok(ended.into_response()) };
        let numbers = plan.numbers.iter().map(u32::to_string).collect::<Vec<_>>().join(" ");
        let fields = html! {
            (hidden("number", form.number)) (hidden("asking", plan.asking))
            (hidden("numbers", &numbers)) (hidden("sequential", plan.sequential))
        };
        let pending = Pending { action: path(&id), fields, requests: plan.requests(), editable: false };
        return confirm::show(&signed, &id, pending).await;
    }
    let numbers = form.numbers.split(' ').filter_map(|number| number.parse().ok()).collect();
    let plan = Restart { asking: form.asking, numbers, sequential: form.sequential };
    let give_up = v1::GiveUpAskRequest {
        meta: forms::meta(&form.request, 1),
        case_id: id.clone(),
        asking: plan.asking,
    };
    match signed.call(give_up).await {
        Ok(_) => {}
        Err(error) if error.is(reason::REQUEST_UNKNOWN) => return Ok(ended.into_response()),
        Err(error) => return Err(error),
    }
    super::send(&signed, &id, &form.request, plan.requests(), plan.sequential).await
}
