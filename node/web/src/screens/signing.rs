//! Officers' electronic signatures (R-C14, docs/administrator/signatures.md): the list of who decided and
//! signed what in a case, and the form used for all signing.
//!
//! The browser's signing plug-in only puts a file into the form's upload field (assets/signing.js), so every
//! signature takes the same path.

use super::{
    files::{self, UploadForm},
    scans::view::download,
};
use crate::prelude::*;
use okno_client::{
    CallOptions,
    v1::{SignatureCheck, SignatureFinding},
};
use std::time::Duration;

/// The deadline for re-checking a signature. It is long because a large scan must be read in full.
const CHECK_TIMEOUT: Duration = Duration::from_secs(120);

/// The URL path parameters: the case id, and the kind and number of the signed item.
type SubjectPath = Path<(String, String, u32)>;

pub fn routes() -> Pages {
    Pages::new()
        .merge(super::party_signing::routes())
        .route("/cases/{id}/signatures", VERIFIERS, get(list))
        .route("/cases/{id}/signatures/{kind}/{number}", CLERKS, get(statement))
        .route("/files/signatures/{id}/{kind}/{number}", CLERKS, files::upload_route(sign))
        .route("/files/signatures/{id}/{kind}/{number}/check", VERIFIERS, post(check))
}

pub fn path(case: &str) -> String {
    format!("/cases/{case}/signatures")
}

/// Renders a badge with the result of a signature check.
pub fn tag(l: Language, check: SignatureCheck) -> Html {
    html! { @match check {
        SignatureCheck::Valid => span.tag.valid { (l.t("подпись верна", "signature good")) },
        SignatureCheck::Invalid => span.tag.bad { (l.t("подпись неверна", "signature bad")) },
        _ => span.tag.unchecked { (l.t("подпись не проверена", "signature not checked")) },
    } }
}

/// Renders the badge of a signature check, followed by the signer's name or the reason why the signature is
/// invalid.
pub fn check_result(l: Language, check: SignatureCheck, finding: Option<&SignatureFinding>) -> Html {
    html! { (tag(l, check)) @if let Some(finding) = finding { " " (finding.name) (finding.why) } }
}

/// Returns an address that holds a text itself.
pub fn embedded(text: &str) -> String {
    text.bytes()
        .fold("data:application/octet-stream,".to_owned(), |link, byte| link + &format!("%{byte:02X}"))
}

/// Renders a statement and the form that signs it. The file to sign is embedded in the page, so the officer
/// signs exactly the displayed text.
pub fn statement_form(
    l: Language,
    stated: &v1::GetStatementResponse,
    action: &str,
    button: &str,
    fields: Html,
) -> Html {
    let file = embedded(&stated.text);
    html! {
        section.panel {
            h2 { (l.t("Вы подписываете этот текст", "You sign this text")) }
            pre #statement lang="ru" { (stated.text) }
            p { (l.t("Файл для подписи: ", "The file to sign: ")) a #to-sign href=(file) download=(stated.name) { (stated.name) } }
            (form(l, "sign", action, &stated.id, button, fields))
        }
    }
}

/// Renders the form that signs the file behind the page's `#to-sign` link. `signs` is that file's id, and the
/// signature is uploaded in the field `certificate`.
pub fn form(l: Language, id: &str, action: &str, signs: &str, words: &str, fields: Html) -> Html {
    html! {
        form.signing id=(id) method="post" action=(action) enctype="multipart/form-data" {
            (request()) (fields)
            input type="hidden" name="signs" value=(signs);
            div.plug-in {
                p { button type="button" data-plug-in { (l.t("Подписать через КриптоПро", "Sign by CryptoPro")) } }
                p { (l.t("Или подпишите файл в своей программе (открепленной подписью) и выберите файл подписи.", "Or sign the file in your own program (detached) and choose the signature's file.")) }
            }
            (files::field("certificate", l.t("Ваша подпись (.sig, .p7s)", "Your signature (.sig, .p7s)"), files::SIGNATURES, false))
            button.second type="submit" { (words) }
        }
    }
}

/// Returns the signature file uploaded with a signing form, or an error if none was chosen.
pub fn uploaded_signature(form: &UploadForm) -> PageResult<v1::NamedFile> {
    let l = form.signed.l;
    let missing = || {
        PageError::new(l, "")
            .with_field("certificate", l.t("Выберите файл подписи", "Choose the signature's file"))
    };
    form.files("certificate").first().map(files::named).ok_or_else(missing)
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct ListQuery {
    done: String,
}

async fn list(signed: SignedIn, Path(id): Path<String>, Query(query): Query<ListQuery>) -> PageResult<Html> {
    let l = signed.l;
    let all = signed.call(v1::ListSignaturesRequest { read: None, case_id: id.clone() }).await?;
    let (title, offset) = (l.t("Подписи", "Signatures"), all.utc_offset_minutes);
    let by_party = super::party_signing::links(&signed, &id).await;
    let content = html! {
        @if !signed.is(Role::Auditor) { p { a href=(format!("/cases/{id}")) { "← " (l.t("К делу", "To the case")) } } }
        h1 { (title) }
        @match query.done.as_str() {
            "signed" => (note(l, true, l.t("Подпись проверена и сохранена в деле", "The signature is checked and kept in the case"))),
            "kept" => (note(l, false, l.t("Подпись сохранена, но проверить её сейчас нельзя. Проверьте её позже на этой странице.", "The signature is kept, but cannot be checked now. Check it later on this page."))),
            "good" => (note(l, true, l.t("Проверено заново: подпись верна", "Checked again: the signature is good"))),
            "bad" => (note(l, false, l.t("Проверено заново: подпись неверна", "Checked again: the signature is bad"))),
            _ => {},
        }
        section #signable.panel {
            h2 { (l.t("Решения и запросы", "Decisions and requests")) }
            @if all.signable.is_empty() { (empty_message(l.t("Решений пока нет", "Nothing is decided yet"))) } @else {
                table {
                    (columns(l, &[
                        Column::Text("Что", "What"), Column::Text("Кто решил", "Decided by"), Column::Text("Когда", "When"),
                        Column::Text("Подпись", "Signature"),
                    ]))
                    tbody { @for one in &all.signable {
                        @let subject = one.subject.clone().unwrap_or_default();
                        @let own: Vec<_> = all.signatures.iter().filter(|signature| signature.subject == one.subject).collect();
                        tr {
                            th scope="row" { (one.title) } td { (one.by_name) } td { (time::moment(one.at.as_ref(), offset)) }
                            td {
                                @for signature in &own { p { (tag(l, signature.check())) " " (signature.by_name) } }
                                @if one.open {
                                    a href=(format!("{}/{}/{}", path(&id), subject.kind, subject.number)) { (l.t("Подписать", "Sign")) span.unseen { ": " (one.title) } }
                                } @else if own.is_empty() { (l.t("нет", "none")) }
                            }
                        }
                    } }
                }
            }
        }
        (by_party)
        section #signatures.panel {
            h2 { (l.t("Кто что подписал", "Who signed what")) }
            @if all.signatures.is_empty() { (empty_message(l.t("Подписей пока нет", "No signatures yet"))) } @else {
                table {
                    thead { tr { th { (l.t("Что", "What")) } th { (l.t("Кто приложил", "Brought by")) } th { (l.t("Проверка", "Check")) } th.unprinted { span.unseen { (l.t("Действия", "Actions")) } } } }
                    tbody { @for one in &all.signatures { (row(l, &id, one, offset)) } }
                }
                p { small { (l.t("Чтобы проверить подпись в другой программе, скачайте оба файла: подписанный и подпись.", "For a check in another program, download both files: the signed one and the signature.")) } }
            }
        }
    };
    Ok(page::full(&signed, title, content))
}

fn row(l: Language, case: &str, one: &v1::CaseSignature, offset: i32) -> Html {
    let subject = one.subject.clone().unwrap_or_default();
    let (content, signature) =
        (one.content.clone().unwrap_or_default(), one.signature.clone().unwrap_or_default());
    let fields = html! { input type="hidden" name="content" value=(content.id); input type="hidden" name="signature" value=(signature.id); };
    html! {
        tr {
            th scope="row" { (one.title) small { (download(&content)) " · " (download(&signature)) } }
            td { (one.by_name) small { (time::moment(one.at.as_ref(), offset)) } }
            td {
                (check_result(l, one.check(), one.finding.as_ref()))
                @if let Some(finding) = one.finding.as_ref().filter(|_| one.check() == SignatureCheck::Valid) {
                    small { (l.t("Сертификат ", "Certificate ")) (finding.serial) ", " (time::date(finding.valid_from.as_ref(), offset)) " — " (time::date(finding.valid_until.as_ref(), offset)) }
                    small { (l.t("Выдан: ", "Issued by: ")) (finding.issuer) }
                    @if let Some(at) = &finding.revoked_later { span.tag.unchecked { (l.t("сертификат отозван позже, ", "certificate revoked later, ")) (time::moment(Some(at), offset)) } }
                    @if !finding.revocation_checked { span.tag.unchecked { (l.t("отзыв сертификата не проверялся", "revocation was not checked")) } }
                }
            }
            td.actions.unprinted { (action_form(&format!("/files/signatures/{case}/{}/{}/check", subject.kind, subject.number), l.t("Проверить заново", "Check again"), "", "small", fields)) }
        }
    }
}

async fn stated(
    signed: &SignedIn,
    (case_id, kind, number): (String, String, u32),
) -> PageResult<v1::GetStatementResponse> {
    signed
        .call(v1::GetStatementRequest {
            unsent: None,
            read: None,
            case_id,
            subject: Some(v1::SignedSubject { kind, number }),
        })
        .await
}

async fn statement(signed: SignedIn, Path(subject): SubjectPath) -> PageResult<Html> {
    let (l, stated) = (signed.l, stated(&signed, subject.clone()).await?);
    let (id, kind, number) = subject;
    let action = format!("/files/signatures/{id}/{kind}/{number}");
    let content = html! {
        p { a href=(path(&id)) { "← " (l.t("К подписям", "To the signatures")) } }
        h1 { (stated.title) }
        (statement_form(l, &stated, &action, l.t("Приложить подпись", "Attach the signature"), html! {}))
    };
    Ok(page::full(&signed, &stated.title, content))
}

fn back(case: &str, done: &str) -> PageResult {
    Ok(Redirect::to(&format!("{}?done={done}", path(case))).into_response())
}

async fn sign(Path((id, kind, number)): SubjectPath, form: UploadForm) -> PageResult {
    let request = v1::SignStatementRequest {
        meta: forms::meta(form.text("request"), 0),
        case_id: id.clone(),
        subject: Some(v1::SignedSubject { kind, number }),
        signs: form.text("signs").to_owned(),
        signature: Some(uploaded_signature(&form)?),
    };
    back(
        &id,
        if form.signed.call(request).await?.check() == SignatureCheck::Valid { "signed" } else { "kept" },
    )
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct CheckForm {
    content: String,
    signature: String,
}

async fn check(
    signed: SignedIn,
    Path((id, kind, number)): SubjectPath,
    Form(CheckForm { content, signature }): Form<CheckForm>,
) -> PageResult {
    let request = v1::CheckSignatureRequest {
        read: None,
        case_id: id.clone(),
        subject: Some(v1::SignedSubject { kind, number }),
        content,
        signature,
    };
    let options = CallOptions { deadline: Some(CHECK_TIMEOUT), ..CallOptions::default() };
    let answer =
        signed.client.call_with(request, options).await.map_err(|error| PageError::of(signed.l, &error))?;
    back(
        &id,
        if answer.response.signature.is_some_and(|one| one.check() == SignatureCheck::Valid) {
            "good"
        } else {
            "bad"
        },
    )
}
