//! The request on whose answer a service on the spot closes, such as the recovery of a portal account in ESIA.
//!
//! If no module provides the request, the officer does the work in the state's own program, and records that.

use super::{draft::Reception, opening::Contents, service::Chosen};
use crate::prelude::*;
use http::StatusCode;
use okno_client::v1::Route;

const DONE_ELSEWHERE: &str = "done_elsewhere";
/// The draft's field with the digest of the parties and answers that the last request was made from.
const ASKED_FOR: &str = "asked_for";
/// The number from which [`forms::meta`] derives the request's id.
const REQUEST_CALL: u32 = 995;

pub enum Exchange {
    /// The service needs no request at the desk.
    None,
    /// No module provides the request.
    Elsewhere,
    Awaited {
        kind: Box<v1::DataKind>,
        last: Option<v1::KindExchange>,
    },
    Answered(v1::KindExchange),
}

fn subject(contents: &Contents) -> String {
    let parties = Vec::from_iter(contents.applicants.iter().map(super::people::write));
    forms::digest(serde_json::json!([parties, contents.answers]).to_string())
}

fn is_open(request: &v1::KindExchange) -> bool {
    matches!(request.state.as_str(), "planned" | "sent")
}

impl Exchange {
    pub async fn of(reception: &Reception, contents: &Contents) -> PageResult<Self> {
        let (signed, Chosen { service, needs, .. }) = (&reception.signed, &contents.chosen);
        if service.route() != Route::OnTheSpot || needs.requests().next().is_none() {
            return Ok(Self::None);
        }
        let installed = signed.call(v1::ListDataKindsRequest::default()).await?.kinds;
        let made = match reception.fields.get("opened") {
            "" => Vec::new(),
            id => {
                signed
                    .call(v1::ListKindRequestsRequest { case_id: id.to_owned(), read: None })
                    .await?
                    .requests
            }
        };
        // The officer may have changed the applicant or the answers since the request.
        let is_current = ["", &subject(contents)].contains(&reception.fields.get(ASKED_FOR));
        let mut state = Self::Elsewhere;
        for codes in needs.requests() {
            let own = || made.iter().filter(|one| codes.contains(&one.kind) && !one.letter);
            if let Some(answered) = own().next_back().filter(|one| one.state == "answered" && is_current) {
                state = Self::Answered(answered.clone());
            } else if let Some(kind) =
                codes.iter().find_map(|code| installed.iter().find(|kind| kind.code == *code))
            {
                return Ok(Self::Awaited {
                    kind: Box::new(kind.clone()),
                    last: own().next_back().filter(|_| is_current).cloned(),
                });
            }
        }
        Ok(state)
    }

    pub fn is_waiting(&self) -> bool {
        matches!(self, Self::Awaited { last: Some(last), .. } if is_open(last))
    }

    /// Returns what the case records as its result, if the exchange says so.
    pub fn reference(&self, l: Language, sent: &Fields) -> PageResult<Option<String>> {
        match self {
            Self::Elsewhere if sent.get(DONE_ELSEWHERE).is_empty() => Err(PageError::new(l, "").with_field(
                DONE_ELSEWHERE,
                l.t(
                    "Сначала выполните действие в программе ведомства и отметьте это",
                    "Do it in the authority's program first, and tick the box",
                ),
            )),
            Self::Elsewhere => Ok(Some("Выполнено в программе ведомства".to_owned())),
            Self::Answered(request) => {
                Ok(Some(request.summary.chars().take(okno_application::limits::LINE_MAX).collect()))
            }
            Self::None | Self::Awaited { .. } => Ok(None),
        }
    }

    /// Renders the state of the exchange, within the final form.
    pub fn view(&self, reception: &Reception) -> Html {
        let (l, id) = (reception.l, reception.fields.get("opened"));
        let answer = |request: &v1::KindExchange| format!("/cases/{id}/answers/{}", request.number);
        html! { div #exchange { @match self {
            Self::None | Self::Awaited { last: None, .. } => {},
            Self::Elsewhere => label.one {
                input type="checkbox" name=(DONE_ELSEWHERE) value="1" required;
                (l.t("Действие выполнено в программе ведомства: отсюда запрос не уходит", "It was done in the authority's own program: no request goes out from here"))
            },
            Self::Answered(request) => p.note.good role="status" { (request.summary) " " a href=(answer(request)) { (l.t("Ответ целиком", "The whole answer")) } },
            Self::Awaited { last: Some(last), .. } if is_open(last) => {
                div #exchange-answer data-follow={ (answer(last)) "/part?offset=" (reception.office.utc_offset_minutes) } data-then-page {
                    p data-awaited role="status" { (l.t("Ждём ответа…", "Waiting for the answer…")) }
                }
            },
            Self::Awaited { last: Some(last), kind } => p.note role="status" {
                (l.t("Услуга не оказана. ", "The service is not provided. ")) (last.summary) " "
                a href=(answer(last)) { (l.t("Ответ целиком", "The whole answer")) } " · "
                a href={ "/cases/" (id) "/ask/" (kind.code) "/0?like=" (last.number) } { (l.t("Исправить запрос", "Correct the request")) } " · "
                a href={ "/cases/" (id) "#asks" } { (l.t("Другие запросы", "Other requests")) }
            },
        } } }
    }
}

/// Sends the request with the parties' data and the answers that have its fields' names. If something is missing, it leads to
/// the request's form.
pub async fn send(
    reception: &mut Reception,
    contents: &Contents,
    kind: &v1::DataKind,
    request: &str,
) -> PageResult {
    let case_id = reception.fields.get("opened").to_owned();
    let answer = |field: &v1::DataField| {
        Some((field.name.clone(), contents.answers.first()?.get(&field.name)?.as_str()?.to_owned()))
    };
    let values = kind.fields.iter().filter(|field| !field.fixed).filter_map(answer).collect();
    let requests = vec![v1::KindRequest { kind: kind.code.clone(), values, ..Default::default() }];
    let meta = forms::meta(request, REQUEST_CALL);
    let sent = reception
        .signed
        .call(v1::AskKindsRequest { meta, case_id: case_id.clone(), requests, sequential: false })
        .await;
    if sent.is_ok() {
        reception.record([(ASKED_FOR, subject(contents))]).await?;
    }
    match sent {
        Err(error) if error.is(reason::ASK_OPEN) => Ok(reception.redirect("check")),
        Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => {
            Ok(Redirect::to(&format!("/cases/{case_id}/ask/{}/0", kind.code)).into_response())
        }
        sent => sent.map(|_| reception.redirect("check")),
    }
}
