//! The page that corrects a row of a case's documents, or strikes it out.

use super::{back_to, editable, edited, frame, load, may_correct, path, reason_field};
use crate::{
    prelude::*,
    screens::cases::{
        catalogue::Catalogue,
        documents::{WAYS, accepts_documents, name},
    },
};
use okno_client::v1::DocumentHandling;

/// Returns true if the person can correct this row now.
pub fn is_correctable(signed: &SignedIn, case: &v1::Case, document: &v1::Document) -> bool {
    let by_staff = document.added_by.as_ref().is_some_and(|actor| actor.kind == "operator");
    by_staff && accepts_documents(case.state()) && may_correct(signed, case)
}

pub async fn show(signed: SignedIn, Path((id, number)): Path<(String, u32)>) -> PageResult<Html> {
    let (l, case) = (signed.l, load(&signed, &id).await?);
    let title = format!("{} № {number}", l.t("Исправить документ", "Correct document"));
    let Some(document) = case.documents.iter().find(|document| document.number == number) else {
        let gone = l.t(
            "Такого документа в деле нет. Возможно, его уже вычеркнули.",
            "The case has no such document. It may have been struck out.",
        );
        return Ok(frame(&signed, &case, &title, note(l, false, gone)));
    };
    let catalogue = Catalogue::of(&signed, &case).await?;
    let others = catalogue.service.documents.iter().filter(|kind| kind.code != document.kind);
    let others = others.map(|kind| (kind.code.as_str(), catalogue.text(kind.name.as_ref())));
    // In both lists the present choice has the empty value, which changes nothing.
    let kinds = std::iter::once(("", name(l, &catalogue, document))).chain(others);
    let ways = WAYS.map(|(value, form, handling, label)| {
        let is_present = handling == document.handling()
            && (handling != DocumentHandling::Unspecified || form == document.form());
        (if is_present { "" } else { value }, l.t(label.0, label.1))
    });
    let action = path(&case, &format!("documents/{number}"));
    let content = html! {
        form.panel method="post" action=(action) data-steps data-start {
            (request())
            (choice("kind", l.t("Документ", "Document"), "", kinds))
            div.row {
                (choice("form", l.t("Форма", "Form"), "", ways))
                (editable("sheets", l.t("Листов", "Sheets"), &document.sheets.to_string()))
            }
            (editable("reference", l.t("Серия, номер, дата", "Series, number, date"), &document.reference))
            (editable("note", l.t("Примечание", "Note"), &document.note))
            (reason_field(l, "", false))
            button #confirm data-next { (l.t("Сохранить", "Save")) }
        }
        details #strike.panel {
            summary { (l.t("Документа не должно быть в деле", "The document does not belong to the case")) }
            form method="post" action=(format!("{action}/strike")) {
                p { (l.t("Строка и её скан уйдут из списка документов и из комплекта.", "The row and its scan leave the list of documents and the set.")) }
                (request())
                (reason_field(l, "strike-reason", false))
                button { (l.t("Вычеркнуть документ", "Strike the document out")) }
            }
        }
    };
    Ok(frame(&signed, &case, &title, content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct Row {
    request: String,
    kind: String,
    form: String,
    sheets: String,
    shown_sheets: String,
    reference: String,
    shown_reference: String,
    note: String,
    shown_note: String,
    reason: String,
}

pub async fn save(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    Form(row): Form<Row>,
) -> PageResult {
    let l = signed.l;
    let Ok(sheets) = edited(row.sheets, &row.shown_sheets).map(|sheets| sheets.trim().parse()).transpose()
    else {
        let message = l.t("Сколько листов? Число, например 2", "How many sheets? A number such as 2");
        return Err(PageError::new(l, "").with_field("sheets", message));
    };
    let (form, handling) =
        WAYS.iter().find(|way| way.0 == row.form).map(|way| (way.1, way.2)).unwrap_or_default();
    let request = v1::CorrectDocumentRequest {
        meta: forms::meta(&row.request, 0),
        case_id: id.clone(),
        document_number: number,
        kind: edited(row.kind, ""),
        form: form.into(),
        handling: handling.into(),
        sheets,
        reference: edited(row.reference, &row.shown_reference),
        note: edited(row.note, &row.shown_note),
        reason: row.reason,
    };
    signed.call(request).await?;
    Ok(back_to(&id))
}

pub async fn strike(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    Form(row): Form<Row>,
) -> PageResult {
    let (meta, case_id) = (forms::meta(&row.request, 0), id.clone());
    signed
        .call(v1::StrikeDocumentRequest { meta, case_id, document_number: number, reason: row.reason })
        .await?;
    Ok(back_to(&id))
}
