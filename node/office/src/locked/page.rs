//! The pages served while the store is locked: a notice with the reason, and a form for the recovery code.
//!
//! Every path shows the notice, which reloads until the real page is available, because hall boards are
//! unattended. The form has its own path and does not reload, so that typed input is not lost.

use super::{UnlockError, Unlocker};
use crate::{
    ops::BODY_BYTES_MAX,
    report::{ServerStatus, State as OfficeState},
};
use axum::{
    Form, Router,
    extract::{DefaultBodyLimit, State},
    http::{StatusCode, header},
    response::{IntoResponse, Redirect, Response},
    routing::get,
};
use maud::{DOCTYPE, Html, html};
use serde::Deserialize;
use std::sync::Arc;
use tokio::sync::watch;

const FORM: &str = "/unlock";
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'";
const STYLE: &str = "body{font:20px/1.5 system-ui,sans-serif;margin:0;background:#f4f5f7;color:#1b1f24}\
    main{max-width:40rem;margin:10vh auto;padding:1rem 2rem;background:#fff;border-radius:.5rem}\
    input,button{font:inherit;padding:.5rem .75rem;margin:.25rem 0}input{width:100%;box-sizing:border-box;font-family:monospace}\
    [role=alert]{color:#a3120a;font-weight:600}small{display:block;margin:1.5rem 0 1rem;color:#4a5360}";

struct Locked {
    unlocker: Unlocker,
    report: watch::Receiver<ServerStatus>,
}

#[derive(Deserialize)]
struct UnlockForm {
    code: String,
}

pub fn router(unlocker: Unlocker, report: watch::Receiver<ServerStatus>) -> Router {
    Router::new()
        .route(FORM, get(async || form(StatusCode::OK, None)).post(unlock))
        .fallback(notice)
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(Arc::new(Locked { unlocker, report }))
}

async fn notice(State(locked): State<Arc<Locked>>) -> Response {
    let state = locked.report.borrow().state;
    let body = html! {
        @match state {
            OfficeState::Fenced => {
                h1 { "Этот офисный сервер больше не обслуживает офис" }
                p { (russian(UnlockError::Fenced)) }
                small lang="en" { (UnlockError::Fenced.english()) }
            }
            OfficeState::TooLong => {
                h1 { "Офис слишком долго работал без связи" }
                p { (russian(UnlockError::OfflineTooLong)) }
                small lang="en" { (UnlockError::OfflineTooLong.english()) }
            }
            _ => {
                h1 { "Офисный сервер заперт" }
                p { "Он был перезапущен и ещё не получил ключ от центра. Всё принятое сохранено. Как только появится связь, работа продолжится сама." }
                p { "Чтобы работать без связи, позовите руководителя офиса: у него хранится код восстановления." }
                p { a href=(FORM) { "Ввести код восстановления" } }
                small lang="en" { "The office's machine has restarted and has no key yet. It opens when the line is back, or with its recovery code." }
            }
        }
    };
    ([(header::REFRESH, "3")], page(StatusCode::SERVICE_UNAVAILABLE, &body)).into_response()
}

async fn unlock(State(locked): State<Arc<Locked>>, Form(input): Form<UnlockForm>) -> Response {
    match locked.unlocker.unlock(input.code).await {
        Ok(()) => Redirect::to("/").into_response(),
        Err(UnlockError::RateLimited) => form(StatusCode::TOO_MANY_REQUESTS, Some(UnlockError::RateLimited)),
        Err(error) => form(StatusCode::FORBIDDEN, Some(error)),
    }
}

fn form(status: StatusCode, error: Option<UnlockError>) -> Response {
    let body = html! {
        h1 { "Код восстановления" }
        @if let Some(error) = error { p role="alert" { (russian(error)) } }
        form method="post" action=(FORM) {
            label for="code" { "Шесть групп по пять знаков, как на бумаге" }
            input #code name="code" required autofocus autocomplete="off" spellcheck="false" maxlength="100";
            button { "Отпереть" }
        }
        p { a href="/" { "Назад" } }
    };
    page(status, &body)
}

const fn russian(error: UnlockError) -> &'static str {
    match error {
        UnlockError::Mistyped => "В коде опечатка. Сверьте его с бумагой и введите ещё раз.",
        UnlockError::Wrong => "Код набран верно, но он не от этого офисного сервера или был заменён.",
        UnlockError::Failed => {
            "Офисный сервер не смог открыть свой диск. Позвоните администратору; диск не стирайте."
        }
        UnlockError::RateLimited => "Слишком много попыток. Подождите минуту.",
        UnlockError::Fenced => {
            "Центр отключил этот офисный сервер, или его место занял другой. Работайте на страницах центра и сообщите администратору."
        }
        UnlockError::OfflineTooLong => {
            "Связи не было десять дней. Всё принятое сохранено; работа продолжится, когда вернётся связь. Если столько не прошло, попросите администратора проверить часы сервера."
        }
    }
}

fn page(status: StatusCode, body: &Html) -> Response {
    let page = html! {
        (DOCTYPE)
        html lang="ru" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { "Офисный сервер заперт — Окно" }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body { main { (body) } }
        }
    };
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (status, headers, page.into_string()).into_response()
}
