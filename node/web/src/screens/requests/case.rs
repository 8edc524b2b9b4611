//! The requests section of a case's page: which requests are needed and why, the status of those sent, and
//! what else can be requested.

use super::{FragmentQuery, advice, tag};
use crate::prelude::*;

/// The requests that a case can send and has sent.
#[derive(Debug, Default)]
pub struct Requests {
    proposed: v1::ProposeRequestsResponse,
    made: Vec<v1::KindExchange>,
    /// True if the office is offline, so that no electronic request can be sent.
    waits: bool,
    /// The time at which the office went offline, in milliseconds since the Unix epoch.
    offline_ms: Option<i64>,
    /// The note that a list could not be loaded.
    pub unloaded: Html,
}

/// Returns true if the case needs this request and has not sent it.
fn is_needed(proposal: &v1::RequestProposal) -> bool {
    !proposal.reason.is_empty() && proposal.asked == 0
}

impl Requests {
    /// Returns the titles of the requests that the service recommends, apart from those that are tasks of the case.
    pub fn needed_beyond(&self, tasks: &[v1::CaseTask]) -> std::collections::BTreeSet<&str> {
        let kinds =
            self.proposed.proposals.iter().filter(|one| is_needed(one)).filter_map(|one| one.kind.as_ref());
        kinds
            .filter(|kind| tasks.iter().all(|task| task.subject != kind.code))
            .map(|kind| kind.title.as_str())
            .collect()
    }

    /// Returns true if this section displays the interagency request with this number.
    pub fn has(&self, number: u32) -> bool {
        self.made.iter().any(|one| !one.letter && one.number == number)
    }
}

/// Fetches a case's proposed and sent requests. Errors yield empty lists, so that the case is still displayed
/// on a node of the previous release, which lacks these calls.
pub async fn load(signed: &SignedIn, id: &str) -> Requests {
    let (proposed, made) = tokio::join!(
        signed.call(v1::ProposeRequestsRequest { case_id: id.to_owned(), read: None }),
        signed.call(v1::ListKindRequestsRequest { case_id: id.to_owned(), read: None })
    );
    let waits = proposed.as_ref().is_err_and(|error| error.needs_link());
    let offline_ms = signed.visit.app.settings.offline_since_ms();
    let errors = [proposed.as_ref().err(), made.as_ref().err()].into_iter().flatten();
    let unloaded = errors
        .map(|error| error.unloaded(signed.l.t("запросы в ведомства", "the requests to authorities")))
        .find(|note| !crate::ui::is_blank(note));
    Requests {
        unloaded: unloaded.unwrap_or_default(),
        proposed: proposed.unwrap_or_default(),
        made: made.unwrap_or_default().requests,
        waits,
        offline_ms,
    }
}

pub(super) async fn follow(
    visit: Visit,
    Path(id): Path<String>,
    Query(query): Query<FragmentQuery>,
) -> PageResult<Html> {
    let made = visit.background(v1::ListKindRequestsRequest { case_id: id.clone(), read: None }).await?;
    Ok(list(visit.l, &id, &made.requests, query.offset, visit.app.settings.offline_since_ms()))
}

pub fn section(l: Language, case: &v1::Case, requests: &Requests, offset: i32) -> Html {
    let (id, several) = (case.case_id.as_str(), case.applicants.len() > 1);
    let all: Vec<_> =
        requests.proposed.proposals.iter().filter_map(|one| Some((one, one.kind.as_ref()?))).collect();
    let needed: Vec<_> = all.iter().filter(|(one, _)| is_needed(one)).collect();
    let ready = needed.iter().filter(|(one, _)| one.ready).count();
    let form = |one: &v1::RequestProposal, kind: &v1::DataKind| {
        format!("/cases/{id}/ask/{}/{}", kind.code, one.applicant)
    };
    let title = |one: &v1::RequestProposal, kind: &v1::DataKind| {
        let personal = several && all.iter().filter(|(_, other)| other.code == kind.code).count() > 1;
        html! { (kind.title) @if personal { " — " (one.applicant_name) } }
    };
    let mut by_module = all.clone();
    by_module.sort_by_key(|(_, kind)| &kind.module_title);
    // Answers change the state of a waiting case, so the whole page must reload when they arrive.
    let waits = case.state() == v1::CaseState::Interagency;
    html! { @if !all.is_empty() || !requests.made.is_empty() || requests.waits {
        section #asks.panel {
            h2 { (l.t("Запросы в ведомства", "Requests to authorities")) }
            @if requests.waits { p.waits.unprinted { (l.t(
                "Отправить электронный запрос можно будет, когда появится связь. Запрос письмом или по телефону можно записать и сейчас.",
                "An electronic request can be sent when the line is back. One by letter or telephone can be recorded now.",
            )) } }
            @if !needed.is_empty() {
                form #needed.unprinted method="post" action=(format!("/cases/{id}/asks")) {
                    (request())
                    h3 { (l.t("Нужно запросить", "To be asked for")) }
                    ul.needed { @for (one, kind) in &needed { li {
                        @if one.ready {
                            label { input type="checkbox" name="ask" value=(format!("{}/{}", kind.code, one.applicant)) checked; (title(one, kind)) }
                        } @else { strong { (title(one, kind)) } }
                        p { (one.reason) }
                        p {
                            small { (filled(one, kind)) } " "
                            a href=(form(one, kind)) { (if one.ready { l.t("Изменить", "Change") } else { l.t("Заполнить и отправить", "Fill in and send") }) }
                        }
                    } } }
                    @if ready > 0 { div.onward {
                        button { (if ready > 1 { l.t("Отправить запросы", "Send the requests") } else { l.t("Отправить запрос", "Send the request") }) }
                        @if ready > 1 { label.one { input type="checkbox" name="in_order"; (l.t("по очереди: следующий после ответа", "in order: the next after an answer")) } }
                    } }
                }
            }
            @if !requests.proposed.by_hand.is_empty() {
                p #by-hand.unprinted { small {
                    (l.t("Электронного запроса нет, направьте обычный: ", "No electronic request gives these, ask by other ways: "))
                    (requests.proposed.by_hand.join("; "))
                } }
            }
            div #asked data-follow=(format!("/cases/{id}/asks?offset={offset}")) data-then-page[waits] { (list(l, id, &requests.made, offset, requests.offline_ms)) }
            @if !all.is_empty() {
                details #other-asks.unprinted {
                    summary { (l.t("Другой запрос", "Another request")) }
                    div.modules { @for module in by_module.chunk_by(|(_, one), (_, next)| one.module == next.module) { div {
                        h3 { (module[0].1.module_title) }
                        ul { @for (one, kind) in module { li { a href=(form(one, kind)) { (title(one, kind)) } } } }
                    } } }
                }
            }
        }
    } }
}

/// Summarises in one line the field values that were prefilled from the case.
fn filled(proposal: &v1::RequestProposal, kind: &v1::DataKind) -> String {
    let entries = kind.fields.iter().filter(|field| !field.fixed).filter_map(|field| {
        let value = proposal.values.get(&field.name)?;
        let value = field.choices.iter().find(|one| one.value == *value).map_or(value, |one| &one.label);
        Some(format!("{}: {value}", field.label))
    });
    entries.collect::<Vec<_>>().join(" · ")
}

fn list(l: Language, id: &str, made: &[v1::KindExchange], offset: i32, offline_ms: Option<i64>) -> Html {
    html! { @if !made.is_empty() {
        table {
            (columns(l, &[Column::Text("№", "№"), Column::Text("Запрос", "Request"), Column::Text("Ответ", "Answer")]))
            tbody { @for one in made {
                @let (row, more) = if one.letter { ("letter", "?letter=true") } else { ("ask", "") };
                tr id=(format!("{row}-{}", one.number)) {
                    th scope="row" { @if !one.letter { (one.number) } }
                    td {
                        a href=(format!("/cases/{id}/answers/{}{more}", one.number)) { (one.title) }
                        @let about = one.subject.strip_prefix(&one.title).unwrap_or(&one.subject).trim_start_matches([':', ',', ' ']);
                        @if !about.is_empty() { br; small { (about) } }
                    }
                    td {
                        (tag(l, one, offline_ms)) " " small { (time::moment(one.ended_at.as_ref().or(one.asked_at.as_ref()), offset)) }
                        @if one.state != "refused" && !one.summary.is_empty() {
                            @if one.state == "answered" { p { (one.summary) } } @else { (crate::ui::failure::failure(l, &one.summary)) }
                        }
                        @if one.state != "sent" || !one.held.is_empty() || offline_ms.is_some() { p { small { (advice(l, one, offline_ms)) } } }
                    }
                }
            } }
        }
    } }
}
