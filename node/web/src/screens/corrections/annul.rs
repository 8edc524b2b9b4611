//! Annuls a case that was entered by mistake.

use super::{back_to, frame, load, path, reason_field};
use crate::prelude::*;

pub const fn title(l: Language) -> &'static str {
    l.t("Аннулировать дело", "Annul the case")
}

/// Returns true if the person may annul the case. A case lists its parties from the feature level that has annulment.
pub fn is_offered(signed: &SignedIn, case: &v1::Case) -> bool {
    let is_open = !matches!(case.state(), v1::CaseState::Withdrawn | v1::CaseState::Archived);
    signed.is(Role::Head)
        && is_open
        && !case.parties.is_empty()
        && case.parties.iter().all(|party| party.received_by.is_empty())
}

pub async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, case) = (signed.l, load(&signed, &id).await?);
    let content = html! {
        form.panel method="post" action=(path(&case, "annul")) {
            (request())
            @for party in &case.parties { p { strong { (party.name) } } }
            p { (l.t(
                "Аннулируйте только дело, заведённое по ошибке. Оно уйдёт из отчётов и реестров, и вернуть его будет нельзя.",
                "Annul only a case that was entered by mistake. It leaves the reports and registers, and cannot be brought back.",
            )) }
            (reason_field(l, "reason", true))
            button #confirm.danger { (title(l)) }
        }
    };
    Ok(frame(&signed, &case, title(l), content))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Annulment {
    request: String,
    reason: String,
}

pub async fn save(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Annulment>) -> PageResult {
    signed
        .call(v1::AnnulCaseRequest {
            meta: forms::meta(&form.request, 0),
            case_id: id.clone(),
            reason: form.reason,
        })
        .await?;
    Ok(back_to(&id))
}
