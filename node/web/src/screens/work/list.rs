//! The filtered list of cases, with its counts.

use super::{CaseTable, Filter, assign, can_write, is_finished, team::Team};
use crate::{
    prelude::*,
    screens::{cases::list::pages, directory, names},
};
use http::StatusCode;

const PAGE_SIZE: u32 = 25;
/// The number of services offered when the typed words match several.
const SERVICES_MAX: usize = 12;

/// Returns the offices whose cases this person may list.
pub async fn offices(signed: &SignedIn) -> PageResult<std::sync::Arc<[v1::Office]>> {
    Ok(if signed.is(Role::Director) {
        directory::all_offices(signed).await?
    } else {
        signed.me.works_in[..].into()
    })
}

/// Renders the filter's form and one page of its cases.
pub async fn filtered(signed: &SignedIn, mut filter: Filter, token: &str) -> PageResult<Html> {
    let l = signed.l;
    let offices = offices(signed).await?;
    if filter.office.is_empty() && !signed.is(Role::Director) {
        filter.office.clone_from(&signed.office()?.code);
    }
    let team =
        if filter.office.is_empty() { Team::default() } else { Team::load(signed, &filter.office).await? };
    let listed: Vec<_> =
        offices.iter().filter(|one| filter.office.is_empty() || one.code == filter.office).cloned().collect();
    let body = match choose_service(signed, &mut filter).await? {
        Some(question) => question,
        None => match cases(signed, &filter, token, &listed, &team).await {
            // The form stays, so that the filter can be corrected.
            Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => note(l, false, &error.text),
            other => other?,
        },
    };
    let all = signed.is(Role::Director).then_some(("", l.t("Все офисы", "All offices")));
    let choices: Vec<_> =
        all.into_iter().chain(offices.iter().map(|one| (one.code.as_str(), one.name.as_str()))).collect();
    Ok(html! { (filter.form(l, &choices, &team)) section #list { (body) } })
}

/// Sets the filter's chosen service from the typed words. Returns a message instead if they match none or several.
async fn choose_service(signed: &SignedIn, filter: &mut Filter) -> PageResult<Option<Html>> {
    let l = signed.l;
    let before = std::mem::take(&mut filter.chosen);
    if filter.service.trim().is_empty() {
        return Ok(None);
    }
    let (services, titles) =
        tokio::try_join!(names::service_list(&signed.visit), names::service_titles(&signed.visit))?;
    let found = services.ranked(&filter.service);
    if let Some(service) = found.iter().find(|service| found.len() == 1 || service.code == before) {
        filter.chosen.clone_from(&service.code);
        return Ok(None);
    }
    let address = |code: &str| Filter { chosen: code.to_owned(), ..filter.clone() }.address();
    Ok(Some(html! {
        @if found.is_empty() { (note(l, false, l.t("Услуги с такими словами в названии нет.", "No service has these words in its name."))) } @else {
            h2 { (l.t("Выберите услугу", "Choose the service")) }
            ul { @for service in found.iter().take(SERVICES_MAX) {
                li { a href=(address(&service.code)) { (names::named(&titles, &service.code)) } }
            } }
            @if found.len() > SERVICES_MAX { p { (l.t("Показаны не все услуги: добавьте слово из названия.", "There are more: add a word of the name.")) } }
        }
    }))
}

async fn cases(
    signed: &SignedIn,
    filter: &Filter,
    token: &str,
    offices: &[v1::Office],
    team: &Team,
) -> PageResult<Html> {
    let l = signed.l;
    let first = filter.request(l, PAGE_SIZE)?;
    let order = first.order;
    let request = v1::ListWorkRequest { page_token: token.to_owned(), ..first.clone() };
    let (found, services) = tokio::join!(signed.call(request), names::service_titles(&signed.visit));
    let found = match found {
        Err(error) if error.is(reason::PAGE_TOKEN_STALE) => signed.call(first).await?,
        found => found?,
    };
    let (services, people) = (services?, found.officer_names.into_iter().collect());
    let selectable = signed.is(Role::Head)
        && can_write(signed)
        && found.cases.iter().any(|case| !is_finished(case.state()));
    let table =
        CaseTable { l, services: &services, people: &people, offices, selectable }.render(&found.cases);
    let cut_short = !found.next_page_token.is_empty() && found.cases.len() < PAGE_SIZE as usize;
    Ok(html! {
        @if let Some(counts) = &found.counts { (summary(l, filter, counts)) }
        @if !filter.chosen.is_empty() { p { (l.t("Услуга: ", "Service: ")) (names::named(&services, &filter.chosen)) } }
        @if found.order != order {
            (note(l, false, l.t("Дел слишком много для сортировки по сроку, поэтому сначала идут старые. Выберите офис, состояние или даты.", "There are too many cases to sort by deadline, so the oldest come first. Choose an office, a state or dates.")))
        }
        @if selectable { (assign::form(l, filter, team, table)) } @else { (table) }
        @if cut_short {
            (note(l, false, l.t("Просмотрена только часть дел. Нажмите «Дальше» или выберите офис, состояние или даты.", "Only some cases were examined. Go to the next page, or choose an office, a state or dates.")))
        } @else if found.cases.is_empty() { (empty_message(l.t("Таких дел нет", "There are no such cases"))) }
        (pages(l, &format!("{}&page=", filter.address()), token, &found.next_page_token))
    })
}

/// Formats a count, which is a lower bound unless the counts are exact.
pub fn count(l: Language, counts: &v1::WorkCounts, number: u32) -> String {
    format!("{}{number}", if counts.exact { "" } else { l.t("не менее ", "at least ") })
}

fn summary(l: Language, filter: &Filter, counts: &v1::WorkCounts) -> Html {
    let address = |state: i32| Filter { state: state.to_string(), ..filter.clone() }.address();
    html! {
        h2 { (l.t("Найдено дел: ", "Cases found: ")) (count(l, counts, counts.total)) }
        @if counts.states.len() > 1 {
            nav.states aria-label=(l.t("По состояниям", "By state")) { @for one in &counts.states {
                a href=(address(one.state)) { (labels::case(l, one.state())) ": " (count(l, counts, one.cases)) }
            } }
        }
    }
}
