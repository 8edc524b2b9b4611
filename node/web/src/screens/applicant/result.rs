//! Downloading a signed result from a case's status page.

use super::{ReceiptForm, explain_lockout, frame};
use crate::prelude::*;
use http::{StatusCode, header};

/// Renders the form that asks for a code.
pub fn offer(l: Language, asked: &ReceiptForm) -> Html {
    html! {
        form #download.panel method="post" action="/status/code" {
            h2 { (l.t("Результат в электронной форме", "The result as a file")) }
            p { (l.t(
                "Вместо визита в офис можно скачать документ с электронной подписью. После этого он считается выданным.",
                "Instead of visiting the office, you can download the signed document. It then counts as handed out.",
            )) }
            (request()) (asked.fields())
            (field(Field { name: "phone", label: l.t("Мобильный телефон из заявления", "The mobile number in the application"), value: &asked.phone, required: true, ..Field::default() }))
            button { (l.t("Получить код по СМС", "Send me a code")) }
        }
    }
}

/// Renders the form for the code, or the first form again after `refusal`. Other errors get their own page.
fn page(l: Language, asked: &ReceiptForm, refusal: Option<PageError>) -> PageResult {
    let refusal = refusal.map(explain_lockout);
    let status = refusal.as_ref().map_or(StatusCode::OK, PageError::response_status);
    let refusal = match refusal {
        Some(error) if status != StatusCode::UNPROCESSABLE_ENTITY => return Err(error),
        refusal => refusal,
    };
    let title = l.t("Получить результат", "Get the result");
    let content = html! {
        h1 { (title) }
        @if let Some(refusal) = &refusal { (refusal.message()) }
        @if refusal.as_ref().is_none_or(|error| error.is(reason::PHONE_CODE_WRONG)) {
            // With a target, the browser itself submits the form and saves the response.
            form #result.panel method="post" action="/status/result" target="_self" {
                (asked.fields()) input type="hidden" name="phone" value=(asked.phone);
                (field(Field { name: "sms", label: l.t("Код из СМС", "The code from the message"), hint: l.t("Действует 10 минут", "It is valid for 10 minutes"), digits: true, required: true, ..Field::default() }))
                button { (l.t("Скачать архив с документом и подписью", "Download the document and its signature")) }
            }
        } @else {
            (offer(l, asked))
        }
        form.more method="post" action="/status" { (asked.fields()) button.second { (l.t("Вернуться к делу", "Back to the case")) } }
    };
    Ok((status, frame(l, title, content)).into_response())
}

pub async fn send_code(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult {
    let request = v1::SendResultCodeRequest {
        meta: forms::meta(&form.request, 0),
        receipt: form.receipt(),
        phone: form.phone.clone(),
    };
    page(visit.l, &form, visit.call(request).await.err())
}

pub async fn download(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult {
    let request = v1::DownloadResultRequest {
        meta: None,
        receipt: form.receipt(),
        phone: form.phone.clone(),
        code: form.sms.clone(),
    };
    let headers = [
        (header::CONTENT_TYPE, "application/zip"),
        (header::CONTENT_DISPOSITION, "attachment; filename=result.zip"),
    ];
    match visit.call(request).await {
        Ok(answer) => Ok((headers, answer.archive).into_response()),
        Err(error) => page(visit.l, &form, Some(error)),
    }
}
