//! An applicant signs a document of their case with a qualified certificate (R-C20).

use super::{
    files::{self, UploadForm},
    signing,
};
use crate::prelude::*;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/party-signature/{document}", CLERKS, get(show)).route(
        "/files/party-signature/{id}/{document}",
        CLERKS,
        files::upload_route(sign),
    )
}

/// Returns each document that is a single file, by its number.
async fn signable(signed: &SignedIn, case: &str) -> PageResult<Vec<(u32, v1::FileRef)>> {
    let scans =
        signed.call(v1::ListScansRequest { case_id: case.to_owned(), ..Default::default() }).await?.scans;
    Ok(scans.into_iter().filter_map(|scan| Some((scan.document, scan.whole?))).collect())
}

/// Renders the links to the documents that an applicant can sign.
pub async fn links(signed: &SignedIn, case: &str) -> Html {
    let l = signed.l;
    let (all, unloaded) =
        optional(signable(signed, case).await, l.t("документы для подписи", "the documents to sign"));
    html! { (unloaded) @if !all.is_empty() && signed.is_among(CLERKS) { section #by-party.panel {
        h2 { (l.t("Дать подписать заявителю", "Have the applicant sign")) }
        ul { @for (document, file) in &all { li { a href=(format!("/cases/{case}/party-signature/{document}")) { (document) ". " (file.name) } } } }
    } } }
}

async fn show(signed: SignedIn, Path((id, document)): Path<(String, u32)>) -> PageResult<Html> {
    let (l, found) = (signed.l, signable(&signed, &id).await?.into_iter().find(|(own, _)| *own == document));
    let ((_, file), title) = (
        found.ok_or_else(|| PageError::not_found(l))?,
        l.t("Подпись заявителя", "The applicant's signature"),
    );
    let content = html! {
        h1 { (title) }
        section.panel {
            p { (l.t("Файл для подписи: ", "The file to sign: ")) a #to-sign download href=(files::link(&file)) { (document) ". " (file.name) } }
            (signing::form(l, "sign", &format!("/files/party-signature/{id}/{document}"), &file.id, l.t("Приложить подпись", "Attach the signature"), html! {}))
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn sign(Path((id, document)): Path<(String, u32)>, form: UploadForm) -> PageResult<Redirect> {
    let request = v1::AttachSignatureRequest {
        meta: forms::meta(form.text("request"), 0),
        case_id: id.clone(),
        document,
        signs: form.text("signs").to_owned(),
        signature: Some(signing::uploaded_signature(&form)?),
        by_party: true,
    };
    form.signed.call(request).await?;
    Ok(Redirect::to(&format!("{}?done=signed", signing::path(&id))))
}
