//! The pages for electronic requests to authorities (R-C5, R-I3; `docs/administrator/requests.md`).
//!
//! - This module: sending requests, and describing their status.
//! - `case`: the section of a case's page with the needed and the sent requests.
//! - `form`: the fields of one request.
//! - `confirm`: the page that shows requests before they are sent.
//! - `answer`: a request and its answer.
//! - `money`: charges and payments.

mod answer;
mod case;
mod confirm;
mod form;
mod money;
mod official;
mod restart;
mod signed;

pub use case::{Requests, load, section};

use crate::prelude::*;
use confirm::{CONFIRMED, Pending};

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/asks", CLERKS, get_post(case::follow, send_needed))
        .route("/cases/{id}/asks/again", CLERKS, post(again))
        .route("/cases/{id}/asks/give-up", CLERKS, post(give_up))
        .route("/cases/{id}/asks/restart", CLERKS, post(restart::post))
        .route("/cases/{id}/ask/{kind}/{applicant}", CLERKS, get_post(form::show, form::send))
        .route("/cases/{id}/ask/{kind}/{applicant}/check", CLERKS, get_post(form::check, form::check))
        .route("/files/asks/{id}/{kind}/{applicant}", CLERKS, super::files::upload_route(signed::send))
        .route("/cases/{id}/answers/{number}", CLERKS, get(answer::show))
        .route("/cases/{id}/answers/{number}/part", CLERKS, get(answer::follow))
        .route("/cases/{id}/answers/{number}/files/{place}", CLERKS, get(answer::file))
        .route("/cases/{id}/answers/{number}/sign", CLERKS, post(official::send))
        .route("/cases/{id}/answers/{number}/payment", CLERKS, post(money::print))
}

/// The query parameters that a page passes to its self-refreshing fragments.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct FragmentQuery {
    /// The office's UTC offset, in minutes.
    offset: i32,
    /// True if the number in the path identifies an inbound message rather than a request.
    letter: bool,
}

/// Sends requests. It redirects to the request's own page, where the answer will appear, or to the case's
/// page if there are several.
async fn send(
    signed: &SignedIn,
    id: &str,
    form: &str,
    requests: Vec<v1::KindRequest>,
    sequential: bool,
) -> PageResult {
    let request =
        v1::AskKindsRequest { meta: forms::meta(form, 0), case_id: id.to_owned(), requests, sequential };
    let to = match signed.call(request).await?.requests.as_slice() {
        // A request's page displays its message, which an offline office does not have.
        [number] if !signed.visit.is_offline() => format!("/cases/{id}/answers/{number}"),
        _ => format!("/cases/{id}#asks"),
    };
    Ok(Redirect::to(&to).into_response())
}

async fn send_needed(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(fields): Form<Vec<(String, String)>>,
) -> PageResult {
    let all = |name: &'static str| {
        fields.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    };
    let requests: Vec<_> = all("ask")
        .filter_map(|one| {
            let (kind, applicant) = one.split_once('/')?;
            Some(v1::KindRequest {
                kind: kind.to_owned(),
                applicant: applicant.parse().ok()?,
                ..Default::default()
            })
        })
        .collect();
    if requests.is_empty() {
        return Err(PageError::new(signed.l, signed.l.t("Отметьте, что запросить", "Tick what to ask for")));
    }
    if all(CONFIRMED).next().is_none() {
        let fields = confirm::carried(fields.iter().map(|(name, value)| (name, value)));
        let pending = Pending { action: format!("/cases/{id}/asks"), fields, requests, editable: false };
        return confirm::show(&signed, &id, pending).await;
    }
    let (form, sequential) = (all("request").next().unwrap_or_default(), all("in_order").next().is_some());
    send(&signed, &id, form, requests, sequential).await
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct EarlierRequestForm {
    request: String,
    /// The number of the request to repeat or, when giving up, of the group of requests that it belongs to.
    number: u32,
    next_page: bool,
    /// The value of [`CONFIRMED`].
    confirmed: Option<String>,
}

async fn again(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(earlier): Form<EarlierRequestForm>,
) -> PageResult {
    let request =
        v1::KindRequest { again: earlier.number, next_page: earlier.next_page, ..Default::default() };
    // The next page continues a request that was confirmed, and tells the authority nothing new.
    if earlier.confirmed.is_none() && !earlier.next_page {
        let (action, fields) = (format!("/cases/{id}/asks/again"), hidden("number", earlier.number));
        let pending = Pending { action, fields, requests: vec![request], editable: false };
        return confirm::show(&signed, &id, pending).await;
    }
    send(&signed, &id, &earlier.request, vec![request], false).await
}

async fn give_up(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(earlier): Form<EarlierRequestForm>,
) -> PageResult {
    let meta = forms::meta(&earlier.request, 0);
    signed.call(v1::GiveUpAskRequest { meta, case_id: id.clone(), asking: earlier.number }).await?;
    Ok(Redirect::to(&format!("/cases/{id}#asks")).into_response())
}

fn is_awaited(request: &v1::KindExchange) -> bool {
    matches!(request.state.as_str(), "planned" | "sent")
}

/// Returns true if a request was made after the office went offline at `offline_ms`, so that it is still only
/// in the office's journal.
fn is_unsynced(request: &v1::KindExchange, offline_ms: Option<i64>) -> bool {
    request.state == "sent" && offline_ms.is_some() && time::millis(request.asked_at.as_ref()) >= offline_ms
}

/// Renders a badge with a request's status.
fn tag(l: Language, request: &v1::KindExchange, offline_ms: Option<i64>) -> Html {
    let (class, label) = match request.state.as_str() {
        _ if is_unsynced(request, offline_ms) => ("soon", l.t("ждёт связи", "waits for the line")),
        "planned" => ("soon", l.t("в очереди", "in line")),
        "sent" => ("soon", l.t("ждём ответа", "awaited")),
        "answered" if request.letter => ("", l.t("поступило", "has come")),
        "answered" => ("", l.t("есть ответ", "answered")),
        "withdrawn" => ("idle", l.t("отменён", "withdrawn")),
        "expired" => ("late", l.t("нет ответа", "no answer")),
        "rejected" => ("late", l.t("отклонён", "rejected")),
        _ => ("late", l.t("не отправлен", "not sent")),
    };
    html! { span class=(format!("tag {class}")) data-request-state=(request.state) data-awaited[is_awaited(request)] { (label) } }
}

/// Explains a request's status to the officer and says what to do. It is empty for an answered request.
/// `offline_ms` is the time at which the office went offline, if it did.
fn advice(l: Language, request: &v1::KindExchange, offline_ms: Option<i64>) -> &'static str {
    match (request.state.as_str(), request.held.as_str(), request.summary.as_str()) {
        _ if is_unsynced(request, offline_ms) => l.t(
            "Запрос записан и уйдёт, когда появится связь; повторять его не нужно.",
            "The request is recorded, and leaves when the line is back: do not repeat it.",
        ),
        ("sent", ..) if offline_ms.is_some() => {
            l.t("Ответ будет виден, когда появится связь.", "The answer will appear when the connection is back.")
        }
        ("planned", ..) => l.t("Уйдёт, когда придёт ответ на предыдущий запрос.", "It leaves when the one before is answered."),
        ("sent", "paused", _) => l.t(
            "Администратор приостановил обмен. Запрос сохранён и уйдёт сам; повторять его не нужно.",
            "An administrator has paused the exchange. The request is kept and leaves by itself: do not repeat it.",
        ),
        ("sent", "broken", _) => l.t(
            "Связи с ведомством сейчас нет. Запрос сохранён и уйдёт сам; повторять его не нужно.",
            "The authority cannot be reached now. The request is kept and leaves by itself: do not repeat it.",
        ),
        ("sent", _, remark) if !remark.is_empty() => l.t(
            "Ответ ещё может прийти. Если он не принят или его долго нет, нажмите «Запросить заново».",
            "The answer may still come. If it was not accepted or takes too long, give up and ask again.",
        ),
        ("sent", ..) => l.t(
            "Ответ появится здесь сам. Страницу можно закрыть: он сохранится в деле.",
            "The answer appears here by itself. You may close the page: the case keeps it.",
        ),
        ("rejected", ..) => l.t(
            "Запрос не принят. Проверьте сведения и отправьте снова; если они верны, покажите причину администратору.",
            "The request was not taken. Check its details and send it again; if they are right, show the reason to an administrator.",
        ),
        ("expired", ..) => l.t(
            "Ведомство не ответило в срок. Повторите запрос или направьте его другим способом.",
            "The authority did not answer in time. Send it again, or by another way.",
        ),
        ("discarded", ..) => l.t(
            "Доставить запрос не удалось, и администратор снял его. Повторите запрос или направьте его другим способом.",
            "It could not be delivered, and an administrator gave it up. Send it again, or by another way.",
        ),
        ("refused", _, reason::CHANNEL_FULL) => {
            l.t("Очередь запросов переполнена. Повторите позже.", "Too many requests wait. Send it again later.")
        }
        ("refused", ..) => l.t(
            "Обмен с ведомством отключён. Сообщите администратору; запрос можно направить другим способом.",
            "The exchange with the authority is switched off. Tell an administrator; the request can go by another way.",
        ),
        ("withdrawn", ..) => l.t(
            "Ответа не ждут: ожидание прекращено, запрос отправлен заново или не удался запрос перед этим.",
            "Nobody waits for it: it was given up or sent again, or the request before it failed.",
        ),
        _ => "",
    }
}

fn hidden(name: &str, value: impl std::fmt::Display) -> Html {
    html! { input type="hidden" name=(name) value=(value.to_string()); }
}
