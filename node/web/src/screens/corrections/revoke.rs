//! The page that revokes a case's last step.

use super::{back_to, frame, load, path, reason_field};
use crate::{prelude::*, screens::cases};

pub fn title(l: Language, case: &v1::Case) -> String {
    format!("{} «{}»", l.t("Отменить шаг", "Revoke the step"), case.revocable_title)
}

pub async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, case) = (signed.l, load(&signed, &id).await?);
    let Some(step) = case.steps.iter().find(|step| step.number == case.revocable_step) else {
        let title = l.t("Шаг отменить нельзя", "The step cannot be revoked");
        return Ok(frame(&signed, &case, title, note(l, false, &case.revoke_obstacle)));
    };
    let people = cases::people(&signed, &case.office).await;
    let content = html! {
        section.panel {
            dl {
                dt { (l.t("Шаг сделан", "The step was taken")) }
                dd {
                    (time::moment(step.time.as_ref(), cases::offset(&signed, &case.office)))
                    @if let Some(name) = step.actor.as_ref().and_then(|actor| people.get(&actor.id)) { ", " (name) }
                }
                @if step.from != step.to {
                    dt { (l.t("Сейчас", "Now")) } dd { (labels::case(l, case.state())) }
                    dt { (l.t("После отмены", "After revoking")) } dd { (labels::case(l, step.from())) }
                }
            }
            @if step.step == "issue" && !signed.is(Role::Head) {
                (note(l, false, l.t("Отменить выдачу может только руководитель офиса.", "Only the head of the office may revoke a hand-out.")))
            } @else {
                form method="post" action=(path(&case, "revoke")) {
                    (request())
                    input type="hidden" name="step" value=(step.number);
                    (reason_field(l, "", true))
                    button #confirm { (l.t("Отменить шаг", "Revoke the step")) }
                }
            }
        }
    };
    Ok(frame(&signed, &case, &title(l, &case), content))
}

#[derive(Debug, Deserialize)]
pub struct Revocation {
    request: String,
    step: u32,
    reason: String,
}

pub async fn save(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Revocation>) -> PageResult {
    let (meta, case_id) = (forms::meta(&form.request, 0), id.clone());
    signed.call(v1::RevokeStepRequest { meta, case_id, step_number: form.step, reason: form.reason }).await?;
    Ok(back_to(&id))
}
