//! The scans of a case's documents: a preview in the document list, a page for editing each scan, and
//! attaching the result's file.

use super::{
    edit::Edit,
    notes,
    view::{self, Editor},
};
use crate::{
    prelude::*,
    screens::{
        cases::{self, catalogue::Catalogue, documents::accepts_documents},
        files::{self, SCANS, UploadForm, named},
        scanner, signing,
    },
};
use http::StatusCode;
use okno_client::v1::{CaseState, Scan};

/// The kind of the document that holds the authority's result.
pub use okno_application::documents::RESULT;
/// The value of the `at` parameter that focuses the single-file version of the document, below its pages.
const WHOLE: &str = "whole";
/// The maximum number of attempts to save a change that conflicts with colleagues' changes.
const TRIES_MAX: usize = 5;

/// The field that says why a frozen scan is discarded.
const DISCARD: &str = "discard";

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/scans/{document}", CLERKS, get(show))
        .route("/files/cases/{id}/{document}", CLERKS, files::upload_route(change))
        .route("/files/cases/{id}/{document}/compose", CLERKS, post(compose))
        .route("/files/cases/{id}/{document}/certify", CLERKS, files::upload_route(certify))
        .route("/files/cases/{id}/result", CLERKS, files::upload_route(result))
}

pub async fn of(signed: &SignedIn, case: &str) -> PageResult<Vec<Scan>> {
    Ok(signed.call(v1::ListScansRequest { case_id: case.to_owned(), ..Default::default() }).await?.scans)
}

pub async fn one(signed: &SignedIn, case: &str, document: u32) -> PageResult<Scan> {
    let found = of(signed, case).await?.into_iter().find(|scan| scan.document == document);
    Ok(found.unwrap_or_else(|| Scan { document, ..Default::default() }))
}

pub fn path(case: &str, document: u32) -> String {
    format!("/cases/{case}/scans/{document}")
}

fn action(case: &str, document: u32) -> String {
    format!("/files/cases/{case}/{document}")
}

/// Returns true if an officer has certified that the scan matches the paper original, with a signature not
/// known to be invalid. Earlier releases also certified documents with files that no page shows, which does not count.
fn is_certified(scan: &Scan) -> bool {
    scan.undrawn.is_empty()
        && scan.certified.as_ref().is_some_and(|certified| certified.check() != v1::SignatureCheck::Invalid)
}

/// Renders the scan cell of a row in the case's document list.
pub fn cell(signed: &SignedIn, case: &v1::Case, scans: &[Scan], document: u32, name: &str) -> Html {
    let (l, id) = (signed.l, format!("scan-{document}"));
    html! {
        td.scan id=(id) data-uploaded {
            @if let Some(scan) = scans.iter().find(|scan| scan.document == document) {
                (view::thumbnails(l, scan, &path(&case.case_id, document)))
                @if is_certified(scan) { small { (l.t("соответствует бумаге", "matches the paper")) } " " }
                (view::signature_status(l, scan))
                @if accepts_documents(case.state()) && !scan.fixed && !is_certified(scan) { (scanner::case::button(signed, &case.case_id, document, name)) }
            } @else if accepts_documents(case.state()) {
                form.unprinted method="post" action=(action(&case.case_id, document)) enctype="multipart/form-data" data-at-once {
                    (scanner::case::button(signed, &case.case_id, document, name))
                    (files::button("add", &format!("add-{id}"), scanner::file_label(signed), name, SCANS, None))
                }
            }
        }
    }
}

/// Renders the form that attaches the files which the authority sends after acceptance.
pub fn result_form(l: Language, case: &v1::Case) -> Html {
    html! {
        @if accepts_documents(case.state()) && case.state() != CaseState::Draft {
            details #result-file.unprinted {
                summary { (l.t("Приложить файл результата", "Attach the result's file")) }
                form method="post" action=(format!("/files/cases/{}/result", case.case_id)) enctype="multipart/form-data" {
                    (request())
                    (files::field("result", l.t("Файлы от ведомства, с подписями", "The authority's files, with their signatures"), SCANS, true))
                    button { (l.t("Приложить", "Attach")) }
                }
            }
        }
    }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct ScanQuery {
    at: String,
    /// Non-empty if the reception failed to attach its scan to the case.
    lost: String,
}

async fn show(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    Query(query): Query<ScanQuery>,
) -> PageResult<Html> {
    let l = signed.l;
    let (case, scan) = tokio::try_join!(cases::case(&signed, &id), one(&signed, &id, number))?;
    let catalogue = Catalogue::of(&signed, &case).await?;
    let document =
        case.documents.iter().find(|one| one.number == number).ok_or_else(|| PageError::not_found(l))?;
    let title = format!("{}: {}", l.t("Скан", "Scan"), cases::documents::name(l, &catalogue, document));
    let (action, signs) = (action(&id, number), accepts_documents(case.state()));
    let editor = Editor { l, scan: &scan, action: &action, open: signs && !scan.fixed, signs, at: &query.at };
    let certifier = match scan.certified.as_ref().and_then(|certified| certified.by.as_ref()) {
        Some(by) => {
            cases::people(&signed, &case.office).await.remove(&by.id).unwrap_or_else(|| by.id.clone())
        }
        None => String::new(),
    };
    let extras = notes::extras(&signed, &scan.files).await;
    let content = html! {
        p { a href=(format!("/cases/{id}")) { "← " (l.t("К делу", "To the case")) " " (labels::number(&case.number)) } }
        h1 { (title) }
        @if !query.lost.is_empty() && case.state() == CaseState::Draft {
            (note(l, false, l.t("Скан из приёма не удалось приложить: он слишком велик или загружен больше недели назад. Дело открыто, но ещё не принято. Загрузите скан заново и примите документы на странице дела.", "The reception's scan could not be attached: it is too large, or was uploaded more than a week ago. The case is opened and not accepted yet. Upload the scan again and accept the case on its page.")))
        }
        @if scan.fixed { p { (l.t("Дело пошло дальше с этим сканом: отдельные страницы в нём изменить нельзя.", "The case has gone on with this scan, so its single pages cannot be changed.")) } }
        @if scan.fixed && document.added_by.as_ref().is_some_and(|by| by.kind == "operator") && case.obligations.as_ref().is_some_and(|owed| owed.correctable) && signed.has_level(crate::visit::TASKS_LEVEL) {
            details #discard.panel {
                summary { (l.t("Заменить скан", "Replace the scan")) }
                form method="post" action=(action) enctype="multipart/form-data" {
                    (request())
                    input type="hidden" name="revision" value=(scan.revision);
                    (field(Field { name: DISCARD, label: l.t("Что не так с этим сканом", "What is wrong with this scan"), required: true, ..Field::default() }))
                    button.second { (l.t("Удалить его и отсканировать заново", "Delete it and scan again")) }
                }
            }
        }
        @if editor.open && scanner::of(&signed).is_some() { (scanner::options(&signed, &id)) p { (scanner::case::button(&signed, &id, number, "")) } }
        (editor.show())
        section #scan-whole.panel data-uploaded {
            h2 { (l.t("Соответствие бумаге", "Matching the paper")) }
            @if let Some(certified) = &scan.certified {
                p.note.good[is_certified(&scan)] role="status" {
                    @if is_certified(&scan) { (l.t("Скан соответствует бумаге: ", "The scan matches the paper: ")) } @else { (l.t("Заверение не действует: ", "The certification does not hold: ")) } (certifier) ", "
                    (time::moment(certified.at.as_ref(), cases::offset(&signed, &case.office))) ". "
                    (view::signature(l, certified))
                }
            }
            (extras)
            (whole(l, &scan, &action, signs, query.at == WHOLE))
        }
        p { a.button.second href=(format!("/cases/{id}")) { (l.t("Готово: к делу", "Done: to the case")) } }
    };
    Ok(page::full(&signed, &title, content))
}

/// Renders the single-file version of the document, and the form with which the officer certifies it.
fn whole(l: Language, scan: &Scan, action: &str, signs: bool, focus: bool) -> Html {
    html! {
        @if !scan.undrawn.is_empty() {
            (notes::undrawn(l, scan))
        } @else if let Some(whole) = &scan.whole {
            p { (l.t("Документ одним файлом: ", "The document as one file: ")) a #to-sign href=(files::link(whole)) download autofocus[focus] { (whole.name) } }
            @if signs && !is_certified(scan) {
                p { (l.t("Сверьте страницы с бумагой и подпишите этот файл своей электронной подписью: так вы заверяете, что скан ей соответствует.", "Compare the pages with the paper and sign this file: that is your word that the scan matches it.")) }
                (signing::form(l, "certify", &format!("{action}/certify"), &whole.id, l.t("Скан соответствует бумаге", "The scan matches the paper"), html! {}))
            }
        } @else if scan.pages.is_empty() {
            p { (l.t("Сначала добавьте страницы.", "Add pages first.")) }
        } @else {
            p { (l.t("Подписывают один файл. Когда страницы стоят как надо, соберите их.", "One file is signed. Put the pages together when they stand as they should.")) }
            (action_form(&format!("{action}/compose"), l.t("Собрать в один PDF", "Make one PDF"), "", "", html! {}))
        }
    }
}

/// Changes a case's scan from `before` to `after`. It is idempotent.
pub async fn store(signed: &SignedIn, case: &str, before: &Scan, after: &Scan) -> PageResult<()> {
    let document = before.document;
    let only = |these: &Scan, those: &Scan| -> Vec<v1::FileRef> {
        these
            .files
            .iter()
            .filter(|file| those.files.iter().all(|other| other.id != file.id))
            .cloned()
            .collect()
    };
    if (&before.files, &before.pages) != (&after.files, &after.pages) {
        let request = v1::ArrangeScanRequest {
            meta: None,
            case_id: case.to_owned(),
            document,
            revision: before.revision,
            pages: after.pages.clone(),
            more: only(after, before).iter().map(named).collect(),
            without: only(before, after).into_iter().map(|file| file.id).collect(),
            discard_reason: None,
        };
        signed.call(request).await?;
    }
    for new in after.signatures.iter().filter(|signature| !before.signatures.contains(signature)) {
        let (signs, signature) = (new.signs.clone(), new.file.as_ref().map(named));
        let case_id = case.to_owned();
        signed
            .call(v1::AttachSignatureRequest {
                by_party: false,
                meta: None,
                case_id,
                document,
                signs,
                signature,
            })
            .await?;
    }
    Ok(())
}

pub async fn edit(signed: &SignedIn, case: &str, document: u32, edit: &Edit) -> PageResult<()> {
    let mut tries = 0;
    loop {
        let before = one(signed, case, document).await?;
        let mut after = before.clone();
        edit.apply(signed.l, &mut after)?;
        tries += 1;
        match store(signed, case, &before, &after).await {
            Err(error) if error.is(reason::SCAN_CHANGED) && tries < TRIES_MAX => {}
            done => return done,
        }
    }
}

fn back(case: &str, document: u32, at: &str) -> Response {
    Redirect::to(&url_with(&path(case, document), &[("at", at)])).into_response()
}

async fn change(Path((id, document)): Path<(String, u32)>, form: UploadForm) -> PageResult {
    if !form.text(DISCARD).is_empty() {
        let request = v1::ArrangeScanRequest {
            meta: forms::meta(form.text("request"), 0),
            case_id: id.clone(),
            document,
            revision: form.text("revision").parse().unwrap_or_default(),
            discard_reason: Some(form.text(DISCARD).to_owned()),
            ..Default::default()
        };
        form.signed.call(request).await?;
        return Ok(back(&id, document, ""));
    }
    let change = Edit::of(&form)?;
    edit(&form.signed, &id, document, &change).await?;
    Ok(back(&id, document, &change.button(&form)))
}

async fn compose(signed: SignedIn, Path((id, document)): Path<(String, u32)>) -> PageResult {
    let l = signed.l;
    signed.call(v1::ComposeScanRequest { meta: None, case_id: id.clone(), document }).await.map_err(
        |error| {
            // This node is still composing the file. A 503 would make the browser start again on another
            // node.
            let russian = "Документ ещё собирается. Нажмите кнопку снова через минуту.";
            let later = PageError::new(
                l,
                l.t(russian, "The document is still being made. Press the button again in a minute."),
            );
            if error.status == StatusCode::SERVICE_UNAVAILABLE { later } else { error }
        },
    )?;
    Ok(back(&id, document, WHOLE))
}

async fn certify(Path((id, document)): Path<(String, u32)>, form: UploadForm) -> PageResult {
    let signature = signing::uploaded_signature(&form)?;
    let request = v1::CertifyScanRequest {
        meta: forms::meta(form.text("request"), 0),
        case_id: id.clone(),
        document,
        signs: form.text("signs").to_owned(),
        signature: Some(signature),
    };
    form.signed.call(request).await?;
    Ok(back(&id, document, WHOLE))
}

async fn result(Path(id): Path<String>, form: UploadForm) -> PageResult {
    let (l, files) = (form.signed.l, form.files("result"));
    if files.is_empty() {
        return Err(PageError::new(l, "").with_field("result", l.t("Выберите файл", "Choose a file")));
    }
    // Apply the edit to an empty scan first, so that a refusal does not leave an empty document in the case.
    let (add, mut scan) = (Edit::Add(files), Scan::default());
    add.apply(l, &mut scan)?;
    let request = v1::AddDocumentRequest {
        meta: forms::meta(form.text("request"), 0),
        case_id: id.clone(),
        kind: RESULT.to_owned(),
        form: v1::DocumentForm::Original.into(),
        sheets: scan.pages.len().max(1) as u32,
        ..Default::default()
    };
    let document = form.signed.call(request).await?.document_number;
    edit(&form.signed, &id, document, &add).await?;
    Ok(back(&id, document, ""))
}
