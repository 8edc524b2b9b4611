//! A head assigns one case, the selected cases of a list, or all of an officer's cases.
//!
//! Each case is one command that names the officer whom the head saw, so a concurrent assignment is reported for
//! that case and never overwritten.

use super::{Filter, is_finished, table::title, team::Team};
use crate::{prelude::*, screens::names};
use futures::future::join_all;
use http::StatusCode;
use okno_client::v1::CaseState;
use uuid::Uuid;

/// The number of cases that one submission assigns, as pages of a list.
const PAGES_MAX: usize = 5;
const PAGE_SIZE: u32 = 200;
/// The number of assignments in flight.
const CONCURRENCY: usize = 8;

/// Returns the value of a case's checkbox.
pub fn selection(case: &v1::CaseSummary) -> String {
    format!("{} {} {}", case.case_id, case.number, case.officer)
}

fn selected(value: &str) -> v1::CaseSummary {
    let mut words = value.splitn(3, ' ');
    let mut next = || words.next().unwrap_or_default().to_owned();
    v1::CaseSummary { case_id: next(), number: next(), officer: next(), ..Default::default() }
}

fn fields(l: Language, team: &Team) -> Html {
    html! {
        (request())
        div.field {
            label for="assignee" { (l.t("Кому поручить", "Assign to")) }
            select #assignee name="assignee" required {
                option value="" { (l.t("Выберите сотрудника", "Choose a person")) }
                (team.options(l))
            }
        }
        @if team.has_absent() {
            label.field { input type="checkbox" name="even_if_absent" value="1"; (l.t("Даже если сотрудник отсутствует", "Even if the person is absent")) }
        }
    }
}

/// Renders the form for the case page.
pub fn section(l: Language, case: &v1::Case, team: &Team) -> Html {
    html! {
        section #assign.panel {
            h2 { (l.t("Поручить дело другому сотруднику", "Assign the case")) }
            form.assign method="post" action=(format!("/cases/{}/assign", case.case_id)) {
                input type="hidden" name="seen" value=(case.officer);
                (fields(l, team))
                button { (l.t("Поручить", "Assign")) }
            }
        }
    }
}

/// Wraps a table with checkboxes in the form that assigns its cases.
pub fn form(l: Language, filter: &Filter, team: &Team, table: Html) -> Html {
    html! {
        form #assign method="post" action="/cases/assign" {
            input type="hidden" name="filter" value=(filter.query());
            (table)
            div.assign.panel.unprinted {
                (fields(l, team))
                button.second { (l.t("Поручить отмеченные", "Assign the selected")) }
                @if !filter.officer.is_empty() { button.second name="all" value="1" { (l.t("Поручить все найденные", "Assign all found")) } }
            }
        }
    }
}

impl Posted {
    async fn assign(&self, signed: &SignedIn, case_id: &str, seen: &str) -> PageResult<()> {
        // A repeated submission may find fewer cases, so a call's id depends on the case and not on its place.
        let call = Uuid::try_parse(case_id).map_or(0, |id| id.as_u128() as u32);
        let request = v1::AssignCaseRequest {
            meta: forms::meta(self.get("request"), call),
            case_id: case_id.to_owned(),
            officer: self.get("assignee").to_owned(),
            expected_officer: Some(seen.to_owned()),
            even_if_absent: !self.get("even_if_absent").is_empty(),
        };
        signed.call(request).await.map(drop)
    }

    fn check(&self, signed: &SignedIn) -> PageResult<()> {
        match self.get("assignee") {
            "" => Err(PageError::new(
                signed.l,
                signed.l.t("Выберите, кому поручить.", "Choose whom to assign to."),
            )),
            _ => Ok(()),
        }
    }
}

pub async fn one(signed: SignedIn, Path(id): Path<String>, posted: Posted) -> PageResult {
    posted.check(&signed)?;
    posted.assign(&signed, &id, posted.get("seen")).await?;
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}

/// Fetches the unfinished cases that match a filter. Also returns whether there are more than one submission takes.
async fn all_found(signed: &SignedIn, filter: &Filter) -> PageResult<(Vec<v1::CaseSummary>, bool)> {
    let (mut request, mut cases) = (filter.request(signed.l, PAGE_SIZE)?, Vec::new());
    if let Some(filter) = request.filter.as_mut().filter(|filter| filter.states.len() > 1) {
        filter.states.retain(|state| !CaseState::try_from(*state).is_ok_and(is_finished));
    }
    for _ in 0..PAGES_MAX {
        let page = signed.call(request.clone()).await?;
        cases.extend(page.cases);
        if page.next_page_token.is_empty() {
            return Ok((cases, false));
        }
        request.page_token = page.next_page_token;
    }
    Ok((cases, true))
}

pub async fn many(signed: SignedIn, posted: Posted) -> PageResult<Html> {
    let l = signed.l;
    posted.check(&signed)?;
    let filter: Filter = serde_urlencoded::from_str(posted.get("filter")).unwrap_or_default();
    let all = !posted.get("all").is_empty() && !filter.officer.is_empty();
    let (cases, more) = if all {
        all_found(&signed, &filter).await?
    } else {
        let mut ticked = posted.0.iter().filter(|(name, _)| name == "case").map(|(_, value)| selected(value));
        (ticked.by_ref().take(PAGE_SIZE as usize).collect(), ticked.next().is_some())
    };
    if cases.is_empty() {
        return Err(PageError::new(
            l,
            match all {
                true => l.t(
                    "Эти дела уже поручены другим или завершены. Обновите список.",
                    "These cases have already been reassigned or finished. Reload the list.",
                ),
                false => l.t("Отметьте хотя бы одно дело.", "Select at least one case."),
            },
        ));
    }
    let mut refused = Vec::new();
    for batch in cases.chunks(CONCURRENCY) {
        let calls: Vec<_> =
            batch.iter().map(|case| posted.assign(&signed, &case.case_id, &case.officer)).collect();
        for (case, outcome) in batch.iter().zip(join_all(calls).await) {
            match outcome {
                Ok(()) => {}
                // These would repeat for every case.
                Err(error)
                    if error.status != StatusCode::UNPROCESSABLE_ENTITY
                        || error.is(reason::OFFICER_ABSENT) =>
                {
                    return Err(error);
                }
                Err(error) => refused.push((case, error.text)),
            }
        }
    }
    let people = names::people(&signed.visit, &filter.office).await?;
    let outcome = format!(
        "{}: {} {} {} {}.",
        names::named(&people, posted.get("assignee")),
        l.t("поручено дел —", "assigned"),
        cases.len() - refused.len(),
        l.t("из", "of"),
        cases.len(),
    );
    let heading = l.t("Поручение дел", "Assignment of cases");
    let content = html! {
        h1 { (heading) }
        (note(l, refused.is_empty(), &outcome))
        @if more { (note(l, false, l.t("Остались ещё дела. Вернитесь к списку и повторите.", "More cases remain. Go back to the list and repeat."))) }
        @if !refused.is_empty() {
            table #refused.cases {
                (columns(l, &[Column::Text("Дело", "Case"), Column::Text("Почему не поручено", "Why it was not assigned")]))
                tbody { @for (case, why) in &refused {
                    tr { th scope="row" { a href=(format!("/cases/{}", case.case_id)) { (title(l, &case.number)) } } td { (why) } }
                } }
            }
        }
        p { a.button href=(filter.address()) { (l.t("Вернуться к списку", "Go back to the list")) } }
    };
    Ok(page::full(&signed, heading, content))
}
