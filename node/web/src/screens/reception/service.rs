//! The first step of a reception: choosing the service in a single search box. The service on the visitor's
//! ticket and the office's most frequent ones come first. A consultation without documents is also recorded
//! here (R-C9).

use super::{
    application,
    draft::{self, Reception, StepForm},
    moving, opening, parties, people,
    search::{only_match, search},
    variants::{branches, starts_with},
};
use crate::{
    prelude::*,
    screens::{
        names::{self, ServiceList, TITLE_MAX},
        registers::guides,
        rules,
    },
    service_search::too_long,
    ui::counted,
};
use okno_application::rules::{Requirements, answer_facts};
use okno_client::v1::{DayKind, case_filter::By};
use std::{borrow::Cow, collections::BTreeMap};

/// The number of services listed before anything is typed.
const FREQUENT_MAX: usize = 8;
/// The number of search results listed.
const HITS_MAX: usize = 12;

pub fn text(l: Language, text: Option<&v1::Text>) -> &str {
    let Some(text) = text else { return "" };
    if l == Language::English && !text.en.is_empty() { &text.en } else { &text.ru }
}

pub fn name(l: Language, service: &v1::Service) -> &str {
    text(l, service.name.as_ref())
}

/// Returns a service's short name, or else its full name, clipped to fit a line or two.
pub fn title(l: Language, service: &v1::Service) -> Cow<'_, str> {
    let short = text(l, service.short_name.as_ref());
    names::clipped(if short.is_empty() { name(l, service) } else { short }, TITLE_MAX)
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

/// Fetches a service by its code.
pub async fn of(signed: &SignedIn, code: &str) -> PageResult<v1::Service> {
    let request = v1::GetServiceRequest { code: code.to_owned(), ..Default::default() };
    Ok(signed.call(request).await?.service.unwrap_or_default())
}

/// Fetches an edition of a service with its form. `None` stands for the edition in force.
pub async fn with_form(
    signed: &SignedIn,
    code: &str,
    edition: Option<u32>,
) -> PageResult<(v1::Service, okno_application::Form)> {
    let request = v1::GetServiceRequest {
        code: code.to_owned(),
        edition,
        with_form: true,
        read: None,
        with_schema: false,
    };
    let found = signed.call(request).await?;
    let form = okno_application::Form::parse(&found.form_json).map_err(|_| {
        PageError::new(
            signed.l,
            signed.l.t(
                "Форма заявления этой услуги повреждена. Сообщите администратору.",
                "The application form of this service is damaged. Tell an administrator.",
            ),
        )
    })?;
    Ok((found.service.unwrap_or_default(), form))
}

/// The reception's service under its rules.
pub struct Chosen {
    /// The service with the documents and the fee of this application.
    pub service: v1::Service,
    pub form: okno_application::Form,
    pub needs: Requirements,
}

impl Chosen {
    pub async fn of(reception: &Reception) -> PageResult<Self> {
        let (service, form) = with_form(&reception.signed, reception.fields.get("service"), None).await?;
        let (service, draft, today) = (usable(reception, service), &reception.fields, reception.today());
        let answers = application::typed(draft, &service)
            .map(|typed| okno_application::validate(&form, &typed).answers);
        let answers = answers.unwrap_or_default();
        let facts = answer_facts(&form, &answers);
        let all = parties::all(draft);
        let needs = rules::requirements(
            &service,
            &Vec::from_iter(all.iter().map(|party| parties::facts(party, today))),
            &facts,
            today,
        );
        let mut service = rules::applied(service, &needs);
        if let Some(fee) = service
            .fee
            .as_mut()
            .filter(|fee| okno_application::rules::value_fact(&form, &answers, fee.assessed_above).is_some())
        {
            fee.kopecks = 0;
        }
        Ok(Self { service, form, needs })
    }
}

/// Fetches the reception's service, with the documents and the fee of this application.
pub async fn chosen(reception: &Reception) -> PageResult<v1::Service> {
    Ok(Chosen::of(reception).await?.service)
}

/// Removes what needs feature level 9, if the cluster is below it.
fn usable(reception: &Reception, mut service: v1::Service) -> v1::Service {
    if reception.has_services_level() {
        return service;
    }
    service.documents.iter_mut().for_each(|kind| kind.returned = false);
    v1::Service {
        has_form: false,
        roles: Vec::new(),
        fee: None,
        route: 0,
        acceptance_grounds: Vec::new(),
        edition: 0,
        ..service
    }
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
    let visitor = draft::visitor(&reception.signed).await?;
    Ok(visitor
        .filter(|ticket| crate::screens::desk::name(ticket) == reception.name)
        .map_or_else(String::new, |ticket| ticket.service))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct ServiceQuery {
    q: String,
    /// The code of the group whose variants are listed.
    group: String,
    /// The words with which the names of these variants begin.
    start: String,
    /// The number of the consultation that was just recorded.
    recorded: String,
    /// The code of the service that this consultation was about.
    about: String,
}

pub async fn show(reception: Reception, Query(query): Query<ServiceQuery>) -> PageResult<Html> {
    let l = reception.l;
    let (list, office) =
        (names::service_list(&reception.signed.visit).await?, reception.office.code.as_str());
    let wanted = wanted(&reception).await?;
    let find = |code: &String| summary(&list, code).filter(|service| names::is_offered(service, office));
    let typed = !query.q.trim().is_empty();
    if let Some(group) = find(&query.group) {
        return Ok(super::step(
            &reception,
            "service",
            None,
            group_form(&reception, &list, group, &query.start),
        ));
    }
    let found: Vec<&v1::ServiceSummary> = if typed {
        search(&list, office, &query.q)
    } else {
        let often = frequent(&reception.signed).await?;
        let first: Vec<_> = find(&wanted)
            .into_iter()
            .chain(often.iter().filter(|code| **code != wanted).filter_map(find))
            .take(FREQUENT_MAX)
            .collect();
        let rest = list.all.iter().filter(|service| {
            names::is_offered(service, office) && !first.iter().any(|one| one.code == service.code)
        });
        first.iter().copied().chain(rest).take(FREQUENT_MAX).collect()
    };
    let current = if reception.fields.has("service") { Some(chosen(&reception).await?) } else { None };
    let chosen = find(&wanted).filter(|_| !typed);
    // Show the guide for the service of the last consultation, or else for the preselected one.
    let about =
        if query.about.is_empty() { chosen.map_or("", |service| &service.code) } else { &query.about };
    let guide = guides::panel(&reception.signed, about, false).await;
    let content = html! {
        @if !query.recorded.is_empty() { (note(l, true, &format!("{} № {}", l.t("Консультация записана:", "Consultation recorded:"), query.recorded))) }
        @if !query.recorded.is_empty() && !query.about.is_empty() {
            @let asks = [("service", &*query.about), ("number", &query.recorded), ("print", "1"), ("back", "/reception")];
            p { a.button.second href=(url_with("/consultation", &asks)) data-key="F9" { (l.t("Напечатать памятку", "Print the memo")) " " kbd { "F9" } } }
        }
        @if let Some(closed) = summary(&list, &wanted).filter(|service| !names::is_offered(service, office)) {
            p #closed.note {
                "«" (names::title(closed, l == Language::English)) "»: "
                (l.t("офис сейчас не оказывает эту услугу. Её закрыли, или истекло соглашение с ведомством.", "the office does not offer this service now. It was closed, or the agreement with its authority has ended."))
            }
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
                    Some(service) => { (l.t("Enter — ", "Enter: ")) (names::clipped(text(l, service.name.as_ref()), TITLE_MAX)) }
                    None => (l.t("Слова посетителя или несколько букв названия, затем Enter", "The visitor's words or a few letters of the name, then Enter")),
                }
            }
            div #services { (hits(l, &list, &query.q, &found, typed)) }
            p { (l.t("Посетитель вернулся? ", "Is the visitor back? ")) a href="/reception/parked" { (l.t("Отложенные приёмы", "Parked receptions")) } }
            p.advice {
                (l.t("Только ответили на вопрос? ", "Only answered a question? "))
                button.plain name="consultation" value="" { (l.t("Проконсультировать без услуги", "Advise without a service")) }
            }
            @if reception.signed.me.feature_level >= TOPICS_LEVEL {
                @let topics = okno_application::topics::TOPICS.map(|(code, ru, en)| (code, l.t(ru, en)));
                (crate::ui::parts::choice("topic", l.t("Тема консультации", "Topic of the consultation"), "", [("", "—")].into_iter().chain(topics)))
            }
        }
    };
    Ok(super::step(&reception, "service", current.as_ref(), content))
}

/// The feature level from which a consultation has a topic.
const TOPICS_LEVEL: u32 = 10;

/// `GET /reception/services?q=…`: renders the results while the officer types.
pub async fn list(signed: SignedIn, Query(query): Query<ServiceQuery>) -> PageResult<Html> {
    let list = names::service_list(&signed.visit).await?;
    Ok(hits(signed.l, &list, &query.q, &search(&list, &signed.office()?.code, &query.q), false))
}

fn summary<'a>(list: &'a ServiceList, code: &str) -> Option<&'a v1::ServiceSummary> {
    list.all.binary_search_by(|one| one.code.as_str().cmp(code)).ok().map(|at| &list.all[at])
}

fn hits(l: Language, list: &ServiceList, query: &str, services: &[&v1::ServiceSummary], focus: bool) -> Html {
    if let Some(refusal) = too_long(l, query) {
        return empty_message(refusal);
    }
    if services.is_empty() {
        return empty_message(l.t(
            "Такой услуги в каталоге нет, или приём по ней закрыт. Попробуйте другое слово.",
            "There is no such service, or it is closed. Try another word.",
        ));
    }
    html! {
        (rows(l, list, &services[..services.len().min(HITS_MAX)], focus))
        @if services.len() > HITS_MAX {
            p { small { (l.t("Найдено услуг: ", "Services found: ")) (services.len()) (l.t(". Показаны первые; добавьте ещё слово.", ". The first ones are shown; add another word.")) } }
        }
    }
}

/// Renders the choice among those variants of a group whose names begin with `start`.
fn group_form(reception: &Reception, list: &ServiceList, group: &v1::ServiceSummary, start: &str) -> Html {
    let (l, path) = (reception.l, reception.path("service"));
    let title = |service| names::title(service, l == Language::English);
    let mut listed = variants(list, &reception.office.code, &group.code);
    listed.retain(|one| starts_with(title(one), start));
    let branches = branches(&Vec::from_iter(listed.iter().map(|one| title(one))));
    listed.retain(|one| !branches.iter().any(|branch| starts_with(title(one), &branch.start)));
    let link = |start: &str| {
        let query = serde_urlencoded::to_string([("group", group.code.as_str()), ("start", start)]);
        format!("{path}&{}", query.unwrap_or_default())
    };
    html! { form.panel #service-form method="post" action=(path) {
        (reception.hidden())
        h2 { (l.t("Выберите вариант: ", "Choose a variant: ")) (title(group)) }
        @if !start.is_empty() { p { (start) "… " a href=(link("")) { (l.t("Выбрать заново", "Start again")) } } }
        @if branches.is_empty() {
            div.field {
                label for="variant" { (l.t("Сузить список", "Narrow the list")) }
                input #variant type="search" autocomplete="off" data-narrow="#services ul";
            }
        } @else {
            ul #branches.services { @for (place, branch) in branches.iter().enumerate() {
                li { a.service href=(link(&branch.start)) autofocus[place == 0] {
                    strong { (branch.own) "…" } small { (l.t("Вариантов: ", "Variants: ")) (branch.count) }
                } }
            } }
        }
        div #services { (rows(l, list, &listed, branches.is_empty())) }
        p { a href=(path) { (l.t("Другая услуга", "Another service")) } }
    } }
}

fn variants<'a>(list: &'a ServiceList, office: &str, code: &str) -> Vec<&'a v1::ServiceSummary> {
    list.all.iter().filter(|one| one.parent == code && names::is_offered(one, office)).collect()
}

fn rows(l: Language, list: &ServiceList, services: &[&v1::ServiceSummary], focus: bool) -> Html {
    let title = |service| names::clipped(names::title(service, l == Language::English), TITLE_MAX);
    html! {
        ul.services {
            @for (place, service) in services.iter().copied().enumerate() {
                @let name = title(service);
                li {
                    button.service name="service" value=(service.code) autofocus[focus && place == 0] {
                        strong { (name) }
                        small {
                            (text(l, service.authority_name.as_ref()))
                            @if let Some(parent) = summary(list, &service.parent) { " · " (l.t("вариант услуги: ", "a variant of: ")) (title(parent)) }
                        }
                    }
                    a href=(guides::url(&service.code)) tabindex="-1" { (l.t("Подсказки", "Guide")) span.unseen { ": " (name) } }
                    button.plain name="consultation" value=(service.code) { (l.t("Проконсультировать", "Advise")) span.unseen { ": " (name) } }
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
    let list = names::service_list(&reception.signed.visit).await?;
    let code = match form.fields.get("service") {
        "" if typed.is_empty() => wanted(&reception).await?,
        "" => only_match(&list, &reception.office.code, typed)
            .map_or_else(String::new, |only| only.code.clone()),
        chosen => chosen.to_owned(),
    };
    if !summary(&list, &code).is_some_and(|service| names::is_offered(service, &reception.office.code)) {
        let typed = serde_urlencoded::to_string([("q", typed)]).unwrap_or_default();
        return Ok(Redirect::to(&format!("{}&{typed}", reception.path("service"))).into_response());
    }
    let service = usable(&reception, of(&reception.signed, &code).await?);
    // A heading has variants, but neither a form nor a list of documents of its own.
    if !service.has_form
        && service.documents.len() <= 1
        && !variants(&list, &reception.office.code, &code).is_empty()
    {
        return Ok(Redirect::to(&format!("{}&group={code}", reception.path("service"))).into_response());
    }
    reception.check_form(&form).await?;
    let mut fields = Fields::default();
    if code != reception.fields.get("service") {
        // A case cannot change its service, and an exemption belongs to one fee.
        opening::withdraw(&mut reception, true).await?;
        super::shares::keep_for(&mut reception, &service).await?;
        fields = moving::documents(&reception, &service).await?;
        fields.set("key", forms::new_id());
        fields.set("fee_exemption", "");
    }
    // Skip the applicant step if the draft already has suitable parties, as it does for a second service.
    let known = parties::read(reception.l, &service, &reception.fields, reception.today()).is_ok();
    let next = if known { super::after_applicant(&service) } else { "applicant" };
    fields.set("service", code);
    fields.set("step", next);
    reception.save(&form.base, &form.request, fields).await?;
    Ok(reception.redirect(next))
}

/// Begins an empty reception with the service on the visitor's ticket, unless that has variants or the visitor came for something
/// other than submitting documents.
pub async fn take_from_ticket(reception: &mut Reception) -> PageResult<()> {
    if !reception.fields.is_empty() || reception.has_finished_one() {
        return Ok(());
    }
    let visitor = draft::visitor(&reception.signed)
        .await?
        .filter(|ticket| crate::screens::desk::name(ticket) == reception.name);
    let Some(code) =
        visitor.filter(|ticket| ticket.purpose() == v1::VisitPurpose::Apply).map(|ticket| ticket.service)
    else {
        return Ok(());
    };
    let (list, office) = (names::service_list(&reception.signed.visit).await?, &reception.office.code);
    if summary(&list, &code).is_some_and(|service| names::is_offered(service, office))
        && variants(&list, office, &code).is_empty()
    {
        let fields = Fields::from_iter([
            ("service", code),
            ("key", forms::new_id()),
            ("step", "applicant".to_owned()),
        ]);
        reception.save(&reception.base(), "", fields).await?;
    }
    Ok(())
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
        topic: form.fields.get("topic").to_owned(),
        seconds: None,
    };
    let recorded = reception.signed.call(request).await?.consultation;
    let number = recorded.ok_or_else(|| PageError::not_found(reception.l))?.number;
    let about = serde_urlencoded::to_string([("about", form.fields.get("consultation"))]).unwrap_or_default();
    Ok(Redirect::to(&format!("{}&recorded={number}&{about}", reception.path("service"))).into_response())
}
