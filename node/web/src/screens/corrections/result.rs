//! The page that corrects the details of a case's result or refusal.

use super::{back_to, editable, edited, frame, load, path, reason_field};
use crate::prelude::*;

pub const fn title(l: Language) -> &'static str {
    l.t("Исправить результат", "Correct the result")
}

pub async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, case) = (signed.l, load(&signed, &id).await?);
    let (label, text) = match case.outcome() {
        v1::CaseOutcome::Refusal => (l.t("Почему отказано", "Why it was refused"), &case.reason),
        _ => (l.t("Заметка", "Note"), &case.result_note),
    };
    let content = html! {
        form.panel method="post" action=(path(&case, "result")) data-steps data-start {
            p { (l.t(
                "Если перепутаны результат и отказ, отмените шаг и внесите решение заново.",
                "If a result and a refusal were mixed up, revoke the step and enter the decision again.",
            )) }
            (request())
            (editable("reference", l.t("Номер и дата", "Number and date"), &case.reference))
            (editable("text", label, text))
            (reason_field(l, "", false))
            button #confirm data-next { (l.t("Сохранить", "Save")) }
        }
    };
    Ok(frame(&signed, &case, title(l), content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct Correction {
    request: String,
    reference: String,
    shown_reference: String,
    text: String,
    shown_text: String,
    reason: String,
}

pub async fn save(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Correction>) -> PageResult {
    let request = v1::CorrectResultRequest {
        meta: forms::meta(&form.request, 0),
        case_id: id.clone(),
        reference: edited(form.reference, &form.shown_reference),
        text: edited(form.text, &form.shown_text),
        reason: form.reason,
    };
    signed.call(request).await?;
    Ok(back_to(&id))
}
