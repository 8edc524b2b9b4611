//! Scanning on a case's pages: into one of its documents, or into the form that adds a document.

use super::{FORM, Options, Order, Placed, batch::file_name, patiently};
use crate::{
    prelude::*,
    screens::{
        cases::{self, documents::accepts_documents},
        reception::documents::sheets,
        scans::{self, edit::Edit},
    },
};
use http::HeaderMap;
use okno_client::v1::FileRef;

pub fn routes() -> Pages {
    Pages::new().route("/files/cases/{id}/{document}/scanner", CLERKS, post(into_document)).route(
        "/files/cases/{id}/scanner",
        CLERKS,
        post(into_form),
    )
}

/// Renders the button that scans into a document of a case.
pub fn button(signed: &SignedIn, case: &str, document: u32, name: &str) -> Html {
    super::button(signed, &format!("/files/cases/{case}/{document}/scanner"), name)
}

/// Renders the scan button of the form that adds a document, with the field that holds its pages until then. A
/// document's number of sheets cannot be changed later, so the clerk adds it when the whole stack has gone through.
pub fn new_document(signed: &SignedIn, case: &str) -> Html {
    html! {
        @if super::of(signed).is_some() {
            input type="hidden" name="scanned" value="";
            button.second.needs-script form=(FORM) formaction=(format!("/files/cases/{case}/scanner")) data-with="scanned sheets" {
                (signed.l.t("Сканировать новый документ", "Scan the new document"))
            }
            " "
        }
    }
}

/// Reads the field `scanned`: pages as `<file>-<number>`, separated by spaces.
fn listed(scanned: &str) -> impl Iterator<Item = (&str, u32)> {
    scanned
        .split_whitespace()
        .filter_map(|key| key.split_once('-'))
        .filter_map(|(file, page)| Some((file, page.parse().ok()?)))
}

fn listed_files(scanned: &str) -> Vec<String> {
    let mut files: Vec<String> = listed(scanned).map(|(file, _)| file.to_owned()).collect();
    files.dedup();
    files
}

/// Returns the edit that adds the pages in a submitted field `scanned`, if there are any.
pub async fn pages(signed: &SignedIn, scanned: &str) -> PageResult<Option<Edit>> {
    let mut files: Vec<FileRef> = Vec::new();
    // One more file than a document may have is enough for the edit to be refused.
    for id in listed_files(scanned).into_iter().take(scans::edit::FILES_MAX + 1) {
        let file =
            signed.call(v1::GetFileRequest { id, ..Default::default() }).await?.file.unwrap_or_default();
        files.push(FileRef { name: file_name(files.len() + 1, &file), ..file });
    }
    let found = |(id, page): (&str, u32)| Some((files.iter().find(|file| file.id == id)?.clone(), page));
    let edit = Edit::Scanned(listed(scanned).filter_map(found).collect());
    // A refusal must come before the document is added.
    edit.apply(signed.l, &mut v1::Scan::default())?;
    Ok((!files.is_empty()).then_some(edit))
}

async fn open_case(signed: &SignedIn, id: &str) -> PageResult<v1::Case> {
    let case = cases::case(signed, id).await?;
    if accepts_documents(case.state()) { Ok(case) } else { Err(closed(signed)) }
}

fn closed(signed: &SignedIn) -> PageError {
    let russian = "Сюда больше нельзя добавлять страницы. Обновите страницу.";
    PageError::new(signed.l, signed.l.t(russian, "No pages can be added here any more. Reload the page."))
}

async fn into_document(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    headers: HeaderMap,
    Form(options): Form<Options>,
) -> PageResult {
    let (l, case) = (signed.l, open_case(&signed, &id).await?);
    let document =
        case.documents.iter().find(|one| one.number == number).ok_or_else(|| PageError::not_found(l))?;
    let scan = scans::case::one(&signed, &id, number).await?;
    if scan.fixed {
        return Err(closed(&signed));
    }
    let (recorded, is_first) = (document.sheets, scan.files.is_empty());
    let (files, back) =
        (scan.files.into_iter().map(|file| file.id).collect(), scans::case::path(&id, number));
    let order = Order { signed: signed.clone(), headers, options, files, back };
    let place = move |batch: super::Batch| async move {
        let differs = is_first && batch.stop.is_none() && !batch.from_glass && batch.sheets != recorded;
        let edit = Edit::Scanned(batch.pages);
        patiently(|| scans::case::edit(&signed, &id, number, &edit)).await?;
        let what = l.t("Сверьте с бумагой: в деле записано", "Compare with the paper: the case has recorded");
        let remark = if differs { format!("{what} {}.", sheets(l, recorded)) } else { String::new() };
        Ok(Placed { remark, ..Placed::default() })
    };
    order.run(place).await
}

async fn into_form(
    signed: SignedIn,
    Path(id): Path<String>,
    headers: HeaderMap,
    Form(options): Form<Options>,
) -> PageResult {
    open_case(&signed, &id).await?;
    let (l, mut scanned, files) = (signed.l, options.scanned.clone(), listed_files(&options.scanned));
    let before = if files.is_empty() { 0 } else { options.sheets.trim().parse::<u32>().unwrap_or(0) };
    let place = move |batch: super::Batch| async move {
        scanned.extend(batch.pages.iter().map(|(file, page)| format!(" {}-{page}", file.id)));
        let sheets = before.saturating_add(batch.sheets).to_string();
        let fill = [("scanned".to_owned(), scanned), ("sheets".to_owned(), sheets)].into();
        let remark = l.t("Когда всё отсканировано, нажмите «Добавить».", "When all is scanned, press “Add”.");
        Ok(Placed { fill, remark: remark.to_owned(), pending: true })
    };
    Order { signed, headers, options, files, back: format!("/cases/{id}") }.run(place).await
}
