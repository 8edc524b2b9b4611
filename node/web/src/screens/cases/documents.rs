//! The documents section of a case: the documents received, those still missing, and adding one that is
//! submitted later.

use super::{applicant::Label, catalogue::Catalogue};
use crate::{
    prelude::*,
    screens::{corrections, scanner, scans},
};
use okno_client::v1::{CaseState, DocumentForm, DocumentHandling};

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/documents", CLERKS, post(add)).route(
        "/cases/{id}/documents/remove",
        CLERKS,
        post(remove),
    )
}

/// Returns the names of the required documents that the applicant must still bring.
pub fn missing(l: Language, case: &v1::Case) -> Vec<&str> {
    case.obligations.iter().flat_map(|owed| labels::missing(l, owed)).collect()
}

/// Renders the remark that an imported case came without its list of documents.
pub fn unknown_note(l: Language) -> Html {
    html! { p { (l.t(
        "Дело перенесено из прежней системы без описи документов. Сверьтесь с прежней распиской.",
        "The case was imported from the old system, and its list of documents is unknown. Check the earlier receipt.",
    )) } }
}

/// Returns true if a case in this state still accepts documents.
pub fn accepts_documents(state: CaseState) -> bool {
    !matches!(state, CaseState::Issued | CaseState::Withdrawn | CaseState::Unclaimed | CaseState::Archived)
}

/// Returns a document's display name.
pub fn name<'a>(l: Language, catalogue: &'a Catalogue, document: &'a v1::Document) -> &'a str {
    match catalogue.document(&document.kind) {
        scans::case::RESULT if document.unnamed => {
            l.t("Файл не относится к решению: не выдавать", "Not part of the decision: do not hand out")
        }
        scans::case::RESULT if document.superseded => {
            l.t("Отменённый результат: не выдавать", "A revoked result: do not hand out")
        }
        scans::case::RESULT => l.t("Результат услуги", "The result"),
        "other" => l.t("Другой документ", "Another document"),
        name => name,
    }
}

/// The ways to take a document, by their values in the form. Only the first two exist below feature level 9.
pub const WAYS: [(&str, DocumentForm, DocumentHandling, Label); 4] = [
    ("1", DocumentForm::Original, DocumentHandling::Unspecified, ("оригинал", "original")),
    ("2", DocumentForm::Copy, DocumentHandling::Unspecified, ("копия", "copy")),
    (
        "both",
        DocumentForm::Original,
        DocumentHandling::OriginalAndCopy,
        ("оригинал и копия", "original and copy"),
    ),
    (
        "shown",
        DocumentForm::Original,
        DocumentHandling::Shown,
        ("предъявлен и возвращён", "shown and returned"),
    ),
];

fn taken_as(l: Language, document: &v1::Document) -> &'static str {
    let way = WAYS.iter().find(|(_, form, handling, _)| {
        *handling == document.handling()
            && (*handling != DocumentHandling::Unspecified || *form == document.form())
    });
    let (ru, en) = way.unwrap_or(&WAYS[0]).3;
    l.t(ru, en)
}

/// Renders the documents. Without `scanned`, it is a plain list for a reader who may change nothing.
pub fn section(
    signed: &SignedIn,
    case: &v1::Case,
    scanned: Option<&[v1::Scan]>,
    catalogue: &Catalogue,
    offset: i32,
) -> Html {
    let (l, draft) = (signed.l, scanned.is_some() && case.state() == CaseState::Draft);
    let open = scanned.is_some() && accepts_documents(case.state());
    html! {
        section #documents.panel {
            h2 { (l.t("Документы", "Documents")) }
            @if open { (scanner::options(signed, &case.case_id)) }
            @if case.documents_unknown { (unknown_note(l)) }
            @if case.documents.is_empty() { @if !case.documents_unknown { (empty_message(l.t("Документов нет", "No documents"))) } } @else {
                table {
                    thead { tr {
                        th { "№" } th { (l.t("Документ", "Document")) } th { (l.t("Форма", "Form")) }
                        th.number { (l.t("Листов", "Sheets")) } th { (l.t("Принят", "Taken")) } @if scanned.is_some() { th { (l.t("Скан", "Scan")) } }
                        @if open { th { span.unseen { (l.t("Действия", "Actions")) } } }
                    } }
                    tbody { @for document in &case.documents {
                        tr {
                            th scope="row" { (document.number) }
                            @let name = name(l, catalogue, document);
                            td { (name) @for text in [&document.reference, &document.note] { @if !text.is_empty() { br; small { (text) } } } }
                            td { (taken_as(l, document)) }
                            td.number { (document.sheets) }
                            td { (time::moment(document.added_at.as_ref(), offset)) }
                            @if let Some(scanned) = scanned { (scans::case::cell(signed, case, scanned, document.number, name)) }
                            @if draft { td.actions {
                                (action_form(&format!("/cases/{}/documents/remove", case.case_id), l.t("Убрать", "Remove"), "", "small", html! { input type="hidden" name="number" value=(document.number); }))
                            } } @else if open { td.actions { @if corrections::is_correctable(signed, case, document) {
                                a.unprinted href=(format!("/cases/{}/corrections/documents/{}", case.case_id, document.number)) { (l.t("Исправить", "Correct")) span.unseen { ": " (name) } }
                            } } }
                        }
                    } }
                }
            }
            @if scanned.is_some() { (super::results::form(signed, case, catalogue)) }
            @if open { (add_form(signed, case, catalogue)) (scans::case::result_form(l, case)) }
        }
    }
}

fn add_form(signed: &SignedIn, case: &v1::Case, catalogue: &Catalogue) -> Html {
    let l = signed.l;
    let ways = WAYS.iter().filter(|way| signed.has_editions() || way.2 == DocumentHandling::Unspecified);
    let missing = missing(l, case);
    let kinds = &catalogue.service.documents;
    let kinds = kinds
        .iter()
        .map(|kind| (kind.code.as_str(), catalogue.text(kind.name.as_ref())))
        .chain([("other", l.t("Другой документ", "Another document"))]);
    // Preselect a missing document, since that is what applicants usually submit later.
    let first = kinds.clone().find(|(_, name)| missing.contains(name)).map_or("", |(code, _)| code);
    html! {
        details.unprinted {
            summary { (l.t("Добавить документ", "Add a document")) }
            form method="post" action=(format!("/cases/{}/documents", case.case_id)) data-steps data-after-uploads=(case.case_id) {
                (request())
                (choice("kind", l.t("Документ", "Document"), first, kinds))
                div data-when="kind" data-equals=r#"["other"]"# { (field(Field { name: "name", id: "document-name", label: l.t("Название документа", "Name of the document"), ..Field::default() })) }
                div.row {
                    (choice("form", l.t("Форма", "Form"), "1", ways.map(|(value, .., label)| (*value, l.t(label.0, label.1)))))
                    (field(Field { name: "sheets", label: l.t("Листов", "Sheets"), value: "1", digits: true, required: true, ..Field::default() }))
                }
                (field(Field { name: "reference", label: l.t("Серия, номер, дата", "Series, number, date"), ..Field::default() }))
                (scanner::case::new_document(signed, &case.case_id))
                button { (l.t("Добавить", "Add")) }
            }
        }
    }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct AddForm {
    request: String,
    kind: String,
    /// The name of a document that the service does not list.
    name: String,
    form: String,
    sheets: String,
    reference: String,
    /// The pages that the window's scanner has made for this document.
    scanned: String,
}

async fn add(signed: SignedIn, Path(id): Path<String>, Form(added): Form<AddForm>) -> PageResult {
    let l = signed.l;
    let Ok(sheets) = added.sheets.trim().parse() else {
        let message = l.t("Сколько листов? Число, например 2", "How many sheets? A number such as 2");
        return Err(crate::error::PageError::new(l, "").with_field("sheets", message));
    };
    let note = if added.kind == "other" { added.name.trim().to_owned() } else { String::new() };
    let way = WAYS.iter().find(|way| way.0 == added.form);
    let (form, handling) = way.map(|way| (way.1, way.2)).unwrap_or_default();
    let request = v1::AddDocumentRequest {
        meta: forms::meta(&added.request, 0),
        case_id: id.clone(),
        kind: added.kind,
        form: form.into(),
        handling: handling.into(),
        sheets,
        reference: added.reference,
        note,
    };
    let pages = scanner::case::pages(&signed, &added.scanned).await?;
    let document = signed.call(request).await?.document_number;
    if let Some(pages) = pages {
        scans::case::edit(&signed, &id, document, &pages).await?;
    }
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}

#[derive(Debug, Deserialize)]
struct RemoveForm {
    request: String,
    number: u32,
}

async fn remove(signed: SignedIn, Path(id): Path<String>, Form(removed): Form<RemoveForm>) -> PageResult {
    let request = v1::RemoveDocumentRequest {
        meta: forms::meta(&removed.request, 0),
        case_id: id.clone(),
        document_number: removed.number,
    };
    signed.call(request).await?;
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}
