//! The first step of a reception: choosing the service in a single search box. The service on the visitor's
//! ticket and the office's most frequent ones come first. A consultation without documents is also recorded
//! here (R-C9).

use super::{
    draft::{Fields, Reception, StepForm},
    people,
    search::search,
};
use crate::{
    error::{PageError, PageResult},
    forms,
    screens::registers::guides,
    screens::url_with,
    ui::{
        Language, counted,
        parts::{empty_message, note},
        time,
    },
    visit::SignedIn,
};
use axum::{
    Form,
    extract::Query,
    response::{IntoResponse, Redirect},
};
use maud::{Markup, html};
use okno_client::v1::{self, DayKind, case_filter::By};
use serde::Deserialize;
use std::collections::BTreeMap;

/// The number of services listed before anything is typed.
const FREQUENT_MAX: usize = 8;

fn text(l: Language, text: Option<&v1::Text>) -> &str {
    let Some(text) = text else { return "" };
    if l == Language::English && !text.en.is_empty() { &text.en } else { &text.ru }
}

pub fn name(l: Language, service: &v1::Service) -> &str {
    text(l, service.name.as_ref())
}

pub fn authority(l: Language, service: &v1::Service) -> &str {
    text(l, service.authority.as_ref().and_then(|authority| authority.short_name.as_ref()))
}

pub fn document(l: Language, kind: &v1::DocumentKind) -> &str {
    text(l, kind.name.as_ref())
}

/// Formats the time that the authority has for a service, e.g. `5 рабочих дней`.
pub fn term(l: Language, service: &v1::Service) -> String {
    let Some(term) = service.execution else { return String::new() };
    let working = term.kind() == DayKind::Working;
    match (term.days, l) {
        (0, _) => l.t("в день обращения", "the same day").to_owned(),
        (days, Language::English) => format!("{days} {} days", if working { "working" } else { "calendar" }),
        (days, _) if working => counted(days.into(), ["рабочий день", "рабочих дня", "рабочих дней"]),
        (days, _) => counted(days.into(), ["календарный день", "календарных дня", "календарных дней"]),
    }
}

/// Fetches all services that accept applications.
pub async fn services(signed: &SignedIn) -> PageResult<Vec<v1::Service>> {
    let mut all = Vec::new();
    let mut page_token = String::new();
    loop {
        let page =
            signed.call(v1::ListServicesRequest { page_size: 200, page_token, ..Default::default() }).await?;
        all.extend(page.services.into_iter().filter(|service| service.active));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return Ok(all);
        }
    }
}

/// Fetches a service by its code.
pub async fn of(signed: &SignedIn, code: &str) -> PageResult<v1::Service> {
    let request = v1::GetServiceRequest { code: code.to_owned(), ..Default::default() };
    Ok(signed.call(request).await?.service.unwrap_or_default())
}

/// Returns the office's most frequent services, estimated from the cases that are due next.
async fn frequent(signed: &SignedIn) -> PageResult<Vec<String>> {
    let office = signed.office()?;
    let from = time::today(office.utc_offset_minutes).to_string();
    let by = By::Deadline(v1::case_filter::DeadlineFilter {
        office: office.code.clone(),
        from,
        to: String::new(),
    });
    let request = v1::ListCasesRequest {
        filter: Some(v1::CaseFilter { by: Some(by) }),
        page_size: 200,
        ..Default::default()
    };
    let mut counts = BTreeMap::<String, usize>::new();
    for case in signed.call(request).await?.cases {
        *counts.entry(case.service).or_default() += 1;
    }
    let mut services: Vec<(String, usize)> = counts.into_iter().collect();
    services.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    Ok(services.into_iter().map(|(service, _)| service).collect())
}

/// Returns the service already chosen in the draft, or else the one that the visitor named when taking the
/// ticket.
async fn wanted(reception: &Reception) -> PageResult<String> {
    let chosen = reception.fields.get("service");
    // A non-empty draft may be for a second service on the same ticket, so do not suggest the ticket's
    // service.
    if !reception.fields.is_empty() || reception.ticket().is_none() {
        return Ok(chosen.to_owned());
    }
    let visitor = super::draft::visitor(&reception.signed).await?;
    Ok(visitor
        .filter(|ticket| crate::screens::desk::name(ticket) == reception.name)
        .map_or_else(String::new, |ticket| ticket.service))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct ServiceQuery {
    q: String,
    /// The number of the consultation that was just recorded.
    recorded: String,
    /// The code of the service that this consultation was about.
    about: String,
}

pub async fn show(reception: Reception, Query(query): Query<ServiceQuery>) -> PageResult<Markup> {
    let l = reception.l;
    let all = services(&reception.signed).await?;
    let wanted = wanted(&reception).await?;
    let find = |code: &String| all.iter().find(|service| service.code == *code);
    let typed = !query.q.trim().is_empty();
    let found: Vec<&v1::Service> = if typed {
        search(&all, &query.q)
    } else {
        let often = frequent(&reception.signed).await?;
        let first: Vec<_> = find(&wanted)
            .into_iter()
            .chain(often.iter().filter(|code| **code != wanted).filter_map(find))
            .collect();
        let rest = all.iter().filter(|service| !first.iter().any(|one| one.code == service.code));
        first.iter().copied().chain(rest).take(FREQUENT_MAX).collect()
    };
    let chosen = find(&wanted).filter(|_| !typed);
    // Show the guide for the service of the last consultation, or else for the preselected one.
    let about =
        if query.about.is_empty() { chosen.map_or("", |service| &service.code) } else { &query.about };
    let guide = guides::panel(&reception.signed, about, false).await;
    let content = html! {
        @if !query.recorded.is_empty() { (note(l, true, &format!("{} № {}", l.t("Консультация записана:", "Consultation recorded:"), query.recorded))) }
        @if !query.recorded.is_empty() && !query.about.is_empty() {
            @let asks = [("service", &*query.about), ("number", &query.recorded), ("print", "1"), ("back", "/reception")];
            p { a.button.second href=(url_with("/consultation", &asks)) data-key="F9" { (l.t("Напечатать памятку", "Print a leaflet")) " " kbd { "F9" } } }
        }
        (guide)
        form.panel #service-form method="post" action=(reception.path("service")) {
            (reception.hidden())
            label for="q" { (l.t("Найти услугу", "Find a service")) }
            div.search {
                input #q name="q" type="search" value=(query.q) autocomplete="off" spellcheck="false" autofocus[!typed || found.is_empty()]
                    data-find="/reception/services" data-into="#services" aria-describedby="q-hint";
                button { @if chosen.is_some() { (l.t("Дальше", "Next")) } @else { (l.t("Найти", "Find")) } }
            }
            small #q-hint {
                @match chosen {
                    Some(service) => { (l.t("Enter — ", "Enter: ")) (name(l, service)) }
                    None => (l.t("Несколько букв названия или ведомства, затем Enter", "A few letters of the name or of the authority, then Enter")),
                }
            }
            div #services { (hits(l, &found, typed)) }
            p.advice {
                (l.t("Только ответили на вопрос? ", "Only answered a question? "))
                button.small name="consultation" value="" { (l.t("Консультация без услуги", "Advice without a service")) }
            }
        }
    };
    Ok(super::step(&reception, "service", find(&reception.fields.get("service").to_owned()), content))
}

/// `GET /reception/services?q=…`: renders the results while the officer types.
pub async fn list(signed: SignedIn, Query(query): Query<ServiceQuery>) -> PageResult<Markup> {
    signed.require_role(&["officer", "head"])?;
    let all = services(&signed).await?;
    Ok(hits(signed.l, &search(&all, &query.q), false))
}

fn hits(l: Language, services: &[&v1::Service], focus: bool) -> Markup {
    if services.is_empty() {
        return empty_message(l.t(
            "Такой услуги в каталоге нет. Попробуйте другое слово.",
            "No such service. Try another word.",
        ));
    }
    html! {
        ul.services {
            @for (place, service) in services.iter().enumerate() {
                li {
                    button.service name="service" value=(service.code) autofocus[focus && place == 0] {
                        strong { (name(l, service)) }
                        small { (authority(l, service)) " · " (term(l, service)) }
                    }
                    a href=(guides::url(&service.code)) tabindex="-1" { (l.t("Подсказки", "Guide")) span.unseen { ": " (name(l, service)) } }
                    button.small name="consultation" value=(service.code) { (l.t("Консультация", "Advice")) span.unseen { ": " (name(l, service)) } }
                }
            }
        }
    }
}

pub async fn choose(mut reception: Reception, Form(form): Form<StepForm>) -> PageResult {
    let typed = form.fields.get("q");
    if form.fields.has("consultation") {
        return consultation(&reception, &form).await;
    }
    let code = match form.fields.get("service") {
        "" if typed.is_empty() => wanted(&reception).await?,
        "" => match search(&services(&reception.signed).await?, typed)[..] {
            [only] => only.code.clone(),
            _ => String::new(),
        },
        chosen => chosen.to_owned(),
    };
    if code.is_empty() {
        let typed = serde_urlencoded::to_string([("q", typed)]).unwrap_or_default();
        return Ok(Redirect::to(&format!("{}&{typed}", reception.path("service"))).into_response());
    }
    let service = of(&reception.signed, &code).await?;
    // Skip the applicant step if the draft already has a suitable applicant, as it does for a second service.
    let today = time::today(reception.office.utc_offset_minutes);
    let known = people::read(reception.l, &reception.fields, today).is_ok()
        && (service.representative || !people::is_represented(&reception.fields))
        && is_eligible(&service, people::kind(&reception.fields));
    let next = if known { "documents" } else { "applicant" };
    let mut fields = Fields::default();
    fields.set("service", code);
    fields.set("step", next);
    reception.save(&form.base, &form.request, fields).await?;
    Ok(Redirect::to(&reception.path(next)).into_response())
}

/// Returns true if an applicant of this kind may apply for the service.
pub fn is_eligible(service: &v1::Service, kind: &str) -> bool {
    let known = people::KINDS.iter().find(|(one, ..)| *one == kind);
    service.receivers.is_empty()
        || known.is_some_and(|(.., receiver)| service.receivers().any(|one| one == *receiver))
}

async fn consultation(reception: &Reception, form: &StepForm) -> PageResult {
    let request = v1::RecordConsultationRequest {
        meta: forms::meta(&form.request, 0),
        office: reception.office.code.clone(),
        window: reception.signed.window().to_owned(),
        ticket: reception.ticket(),
        service: form.fields.get("consultation").to_owned(),
        note: String::new(),
    };
    let recorded = reception.signed.call(request).await?.consultation;
    let number = recorded.ok_or_else(|| PageError::not_found(reception.l))?.number;
    let about = serde_urlencoded::to_string([("about", form.fields.get("consultation"))]).unwrap_or_default();
    Ok(Redirect::to(&format!("{}&recorded={number}&{about}", reception.path("service"))).into_response())
}
