//! The page that shows what requests will tell an authority, and asks for confirmation. It is the response to a
//! posted form, because the values are personal data and must stay out of URLs.
//!
//! The buttons that lead here are at the left of the screen and the confirming button is at the right, so a repeated
//! click never sends a request.

use super::hidden;
use crate::{prelude::*, screens::cases};

/// The field that the confirming button adds to the form. Nothing is sent without it.
pub(super) const CONFIRMED: &str = "confirmed";
/// The field that leads back to the request's form, with the typed values.
pub(super) const EDIT: &str = "edit";

/// A posted form that awaits confirmation.
pub(super) struct Pending {
    /// The path to which the form is posted again.
    pub action: String,
    /// The form's fields, from [`carried`].
    pub fields: Html,
    pub requests: Vec<v1::KindRequest>,
    /// True if the handler of `action` understands [`EDIT`].
    pub editable: bool,
}

/// Renders posted fields as hidden ones, except for the request id, which the confirmation renews.
pub(super) fn carried<'a>(fields: impl IntoIterator<Item = (&'a String, &'a String)>) -> Html {
    html! { @for (name, value) in fields { @if name != "request" { (hidden(name, value)) } } }
}

/// Returns the code of a request's data kind, which a repeated request takes from the earlier one.
async fn kind_code(signed: &SignedIn, id: &str, request: &v1::KindRequest) -> PageResult<String> {
    if request.again == 0 {
        return Ok(request.kind.clone());
    }
    let made = signed.call(v1::ListKindRequestsRequest { case_id: id.to_owned(), read: None }).await?;
    let earlier = made.requests.into_iter().find(|one| !one.letter && one.number == request.again);
    Ok(earlier.map(|one| one.kind).unwrap_or_default())
}

/// Renders the values that a request will carry. It fails if the cluster would refuse them.
async fn preview(
    signed: &SignedIn,
    id: &str,
    kinds: &[v1::DataKind],
    request: v1::KindRequest,
) -> PageResult<Html> {
    let (l, code) = (signed.l, kind_code(signed, id, &request).await?);
    let check = v1::CheckRequestRequest { case_id: id.to_owned(), request: Some(request), read: None };
    let checked = signed.call(check).await?;
    let kind = kinds.iter().find(|kind| kind.code == code).ok_or_else(|| PageError::not_found(l))?;
    if !checked.faults.is_empty() {
        let faults = checked.faults.iter().map(|(name, fault)| {
            let field = kind.fields.iter().find(|field| field.name == *name);
            field.map_or_else(|| fault.clone(), |field| format!("{}: {fault}", field.label))
        });
        let (unsent, faults) = (l.t("Запрос не отправлен.", "It was not sent."), faults.collect::<Vec<_>>());
        return Err(PageError::new(l, format!("{unsent} {}. {}", kind.title, faults.join("; "))));
    }
    Ok(html! {
        h3 { (kind.title) " · " (kind.module_title) }
        @if !checked.fields.is_empty() { dl { @for row in &checked.fields { dt { (row.label) } dd { (row.value) } } } }
    })
}

pub(super) async fn show(signed: &SignedIn, id: &str, pending: Pending) -> PageResult {
    let l = signed.l;
    let (case, listed) =
        tokio::try_join!(cases::case(signed, id), signed.call(v1::ListDataKindsRequest::default()))?;
    let mut previews = Vec::new();
    for one in pending.requests {
        previews.push(preview(signed, id, &listed.kinds, one).await?);
    }
    let title = match previews.len() {
        1 => l.t("Отправить запрос?", "Send the request?"),
        _ => l.t("Отправить запросы?", "Send the requests?"),
    };
    let content = html! {
        h1 { (title) }
        form #unsent-requests.panel.confirmation method="post" action=(pending.action) data-steps {
            (request())
            (pending.fields)
            h2 { (cases::title(l, &case)) " · " (case.service_name) }
            @for one in &previews { (one) }
            p.note { (l.t("Эти сведения получит ведомство. Отозвать отправленный запрос нельзя.", "The authority will receive these details. A sent request cannot be recalled.")) }
            div.onward {
                a href=(format!("/cases/{id}")) { (l.t("Вернуться к делу", "Go back to the case")) }
                @if pending.editable { button.second name=(EDIT) value="1" { (l.t("Изменить", "Change")) } }
                button #confirm name=(CONFIRMED) value="1" data-next autofocus { (l.t("Подтвердить", "Confirm")) }
            }
        }
    };
    Ok(page::full(signed, title, content).into_response())
}
