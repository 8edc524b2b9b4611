//! Requests that carry the officer's signature (docs/administrator/signatures.md). The request's text is
//! displayed, signed and sent together with the signature.

use crate::{
    prelude::*,
    screens::{files::UploadForm, signing},
};

/// Renders the signing page for a request. The field values are passed in the form rather than the URL,
/// because they contain personal data.
pub(super) async fn show(signed: &SignedIn, id: &str, request: v1::KindRequest) -> PageResult<Html> {
    let l = signed.l;
    let action = format!("/files/asks/{id}/{}/{}", request.kind, request.applicant);
    let values = html! { input type="hidden" name="values" value=(serde_urlencoded::to_string(&request.values).unwrap_or_default()); };
    let query =
        v1::GetStatementRequest { case_id: id.to_owned(), unsent: Some(request), ..Default::default() };
    let stated = signed.call(query).await?;
    let content = html! {
        p { a href=(format!("/cases/{id}")) { "← " (l.t("К делу, не отправляя", "To the case, without sending")) } }
        h1 { (stated.title) }
        p { (l.t("Этот текст с вашей подписью уйдёт вложением к запросу и останется в деле.", "This text, with your signature, goes with the request as an attachment and stays in the case.")) }
        (signing::statement_form(l, &stated, &action, l.t("Отправить с этой подписью", "Send with this signature"), values))
    };
    Ok(page::full(signed, &stated.title, content))
}

pub(super) async fn send(
    Path((id, kind, applicant)): Path<(String, String, u32)>,
    form: UploadForm,
) -> PageResult {
    // Values other than the signed ones would produce a different text, which the cluster refuses.
    let values = serde_urlencoded::from_str(form.text("values")).unwrap_or_default();
    let request = v1::AskSignedRequest {
        meta: forms::meta(form.text("request"), 0),
        case_id: id.clone(),
        request: Some(v1::KindRequest { kind, applicant, values, ..Default::default() }),
        signs: form.text("signs").to_owned(),
        signature: Some(signing::uploaded_signature(&form)?),
    };
    let number = form.signed.call(request).await?.request;
    Ok(Redirect::to(&format!("/cases/{id}/answers/{number}")).into_response())
}
