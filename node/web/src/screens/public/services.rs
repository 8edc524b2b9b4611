//! The pages of services: the search with its results, and one service with what to bring.

use super::pages::{data_link, frame, text};
use crate::{
    prelude::*,
    screens::rules,
    service_search::{
        Hit, QUERY_CHARS_MAX, SITUATIONS, ServiceIndex, Situation, icon, inexact, situation_name,
    },
    ui::{
        counted,
        site::{Paged, language_field, link},
    },
};
use okno_client::{
    money,
    v1::{DayKind, DocumentNeed, DocumentPresentation, Route},
};

pub const PATH: &str = "/public/services";
/// The number of services on one page.
const PAGE_SIZE: usize = 25;
/// The maximum length of a name in a list. Official names can fill a phone's screen.
const NAME_CHARS_MAX: usize = 160;
/// The maximum number of variants that a service's page lists. The search finds the others.
const VARIANTS_MAX: usize = 30;
/// The stems by which a document's name shows that the service is paid for.
const PAYMENT_STEMS: [&str; 4] = ["оплат", "уплат", "пошлин", "квитанц"];
/// The beginnings of the names of a service's own application.
const APPLICATION_NAMES: [&str; 3] = ["Заявление", "Запрос", "Анкета"];

/// The published services with their search index.
#[derive(Clone, Copy)]
pub struct Catalogue<'a> {
    pub services: &'a [v1::Service],
    pub index: &'a ServiceIndex,
}

/// What a visitor has asked for. An empty field does not narrow the list.
#[derive(Clone, Copy, Default)]
pub struct Filter<'a> {
    pub query: &'a str,
    pub situation: Option<&'static Situation>,
    /// The office that the visitor has chosen, which the links pass on to booking.
    pub office: Option<&'a v1::PublishedOffice>,
}

impl Filter<'_> {
    fn office_code(&self) -> &str {
        self.office.map_or("", |office| office.code.as_str())
    }
}

impl Catalogue<'_> {
    /// Returns the matching services: by relevance, or without a query the most wanted first and then by name.
    fn find(self, l: Language, filter: Filter<'_>) -> Vec<Hit> {
        let is_wanted = |at: usize| {
            let offices = &self.services[at].offices;
            filter.situation.is_none_or(|situation| self.index.situations(at).contains(&situation))
                && filter.office.is_none_or(|office| offices.is_empty() || offices.contains(&office.code))
        };
        let mut found = self.index.search(filter.query, is_wanted);
        if filter.query.is_empty() {
            found.sort_by_key(|hit| {
                (
                    self.index.popularity(hit.position).unwrap_or(usize::MAX),
                    title(l, &self.services[hit.position]),
                )
            });
        }
        found
    }

    /// Renders a tile for each life situation that has services.
    pub fn situations(self, l: Language) -> Html {
        let has_services = |situation: &&'static Situation| {
            (0..self.services.len()).any(|at| self.index.situations(at).contains(situation))
        };
        html! {
            ul.topics { @for situation in SITUATIONS.iter().filter(has_services) {
                li { a href=(link(l, PATH, &[("situation", situation.code)])) { (icon(situation.code)) (situation_name(l, situation)) } }
            } }
        }
    }
}

/// Renders the search form.
pub fn finder(l: Language, filter: Filter<'_>) -> Html {
    html! {
        form.finder role="search" method="get" action=(PATH) {
            label for="q" { (l.t("Какая услуга вам нужна?", "Which service do you need?")) }
            input #q name="q" type="search" value=(filter.query) maxlength=(QUERY_CHARS_MAX) autocomplete="off"
                placeholder=(l.t("Например, прописка", "For example, passport"));
            @if filter.office.is_some() { input type="hidden" name="office" value=(filter.office_code()); }
            (language_field(l))
            button { (l.t("Найти", "Find")) }
        }
    }
}

fn title(l: Language, service: &v1::Service) -> &str {
    let short = text(l, service.short_name.as_ref());
    if short.is_empty() { text(l, service.name.as_ref()) } else { short }
}

fn shortened(name: &str) -> String {
    name.char_indices()
        .nth(NAME_CHARS_MAX)
        .map_or_else(|| name.to_owned(), |(end, _)| format!("{}…", &name[..end]))
}

fn address(l: Language, service: &v1::Service, office: &str) -> String {
    link(l, &format!("{PATH}/{}", service.code), &[("office", office)])
}

fn booking(l: Language, service: &v1::Service, office: &str) -> String {
    link(l, "/public/book", &[("service", service.code.as_str()), ("office", office)])
}

pub fn list(l: Language, catalogue: Catalogue<'_>, filter: Filter<'_>, page: &str) -> Html {
    let found = catalogue.find(l, filter);
    let (paged, office) = (Paged::of(&found, PAGE_SIZE, page), filter.office_code());
    let params =
        [("q", filter.query), ("situation", filter.situation.map_or("", |one| one.code)), ("office", office)];
    let heading =
        filter.situation.map_or(l.t("Услуги МФЦ", "Services"), |one| situation_name(l, one));
    let content = html! {
        @if filter.situation.is_some() { a.back href=(link(l, "/public", &[])) { "← " (l.t("На главную", "To the first page")) } }
        h1 { (heading) }
        @if let Some(office) = filter.office {
            p.lead { (l.t("Выберите услугу для записи. Офис: ", "Choose the service to book. Office: ")) (office.name) }
        }
        (finder(l, filter))
        @if found.is_empty() {
            section #nothing-found.panel {
                h2 { (l.t("Мы не нашли такую услугу", "We found no such service")) }
                p { (l.t("Попробуйте написать короче или другими словами либо выберите жизненную ситуацию.", "Try fewer or other words, or choose a life situation.")) }
            }
            (catalogue.situations(l))
        } @else {
            @if let Some(words) = inexact(l, &found) { (note(l, false, words)) }
            p { small { (l.t("Найдено услуг: ", "Services found: ")) (found.len()) } }
            ul #services.entries { @for hit in paged.items {
                @let service = &catalogue.services[hit.position];
                li.entry data-service=(service.code) {
                    div {
                        h2 { a href=(address(l, service, office)) { (shortened(title(l, service))) } }
                        span.pill { (l.t("Срок: ", "Term: ")) (term(l, service)) }
                        span.pill { (price(l, service)) }
                    }
                    a.button href=(booking(l, service, office)) { (l.t("Записаться", "Book a visit")) }
                }
            } }
            (paged.links(l, PATH, &params))
        }
        @if params.iter().all(|(_, value)| value.is_empty()) { (data_link(l, "services.json", "")) }
    };
    frame(l, heading, content)
}

/// Renders links to the services that people ask for most.
pub fn popular(l: Language, catalogue: Catalogue<'_>, count: usize) -> Html {
    let all: Vec<_> =
        catalogue.find(l, Filter::default()).iter().map(|hit| &catalogue.services[hit.position]).collect();
    html! {
        @if !all.is_empty() {
            ul.chips aria-label=(l.t("Частые услуги", "Common services")) {
                @for service in all.iter().filter(|service| service.parent.is_empty()).take(count) {
                    li { a href=(address(l, service, "")) { (shortened(title(l, service))) } }
                }
            }
        }
    }
}

fn days(l: Language, term: &v1::Term) -> String {
    match (l, term.kind() == DayKind::Working) {
        (Language::Russian, true) => {
            counted(term.days.into(), ["рабочий день", "рабочих дня", "рабочих дней"])
        }
        (Language::Russian, false) => counted(term.days.into(), ["день", "дня", "дней"]),
        (Language::English, working) => {
            format!(
                "{}{} day{}",
                term.days,
                if working { " working" } else { "" },
                if term.days == 1 { "" } else { "s" }
            )
        }
    }
}

fn term(l: Language, service: &v1::Service) -> Html {
    let execution = service.execution.as_ref().filter(|execution| execution.days > 0);
    let delivery = service.delivery.as_ref().filter(|delivery| delivery.days > 0);
    html! {
        @if let Some(execution) = execution { (days(l, execution)) } @else { (l.t("в день обращения", "on the same day")) }
        @if let Some(delivery) = delivery { (l.t(" и ", " and ")) (days(l, delivery)) (l.t(" на доставку", " for delivery")) }
        @if !service.term_verified { " " span.estimate { (l.t("(ориентировочно)", "(an estimate)")) } }
    }
}

fn sum(l: Language, kopecks: u64) -> String {
    if kopecks == 0 {
        return l.t("Бесплатно", "Free").to_owned();
    }
    money::roubles(i64::try_from(kopecks).unwrap_or(i64::MAX)).replace(",00", "").replace("руб.", "₽")
}

/// Returns a person's fee, or `None` if it is unknown. The catalogue does not tell a free service from one whose fee
/// was not entered, so a service without a fee is free only if its documents are listed and none proves a payment.
pub fn known_fee(service: &v1::Service) -> Option<u64> {
    if let Some(fee) = &service.fee {
        return Some(fee.kopecks);
    }
    let proves_payment = |document: &v1::DocumentKind| {
        let name = text(Language::Russian, document.name.as_ref()).to_lowercase();
        PAYMENT_STEMS.iter().any(|stem| name.contains(stem))
    };
    // An import without documents gives each service a proof of identity.
    let is_listed = service.documents.len() > 1 || service.route() == Route::OnTheSpot;
    (is_listed && !service.documents.iter().any(proves_payment)).then_some(0)
}

fn price(l: Language, service: &v1::Service) -> String {
    let unknown = || l.t("Стоимость уточните в офисе", "Ask the office about the fee").to_owned();
    known_fee(service).map_or_else(unknown, |kopecks| sum(l, kopecks))
}

/// Returns the document that the officer prints from the service's application form.
fn application(service: &v1::Service) -> Option<&v1::DocumentKind> {
    service.documents.iter().find(|document| {
        let name = text(Language::Russian, document.name.as_ref());
        service.has_form
            && document.need() == DocumentNeed::Required
            && APPLICATION_NAMES.iter().any(|beginning| name.starts_with(beginning))
    })
}

fn presentation(l: Language, document: &v1::DocumentKind) -> &'static str {
    match document.presentation() {
        _ if document.returned => {
            l.t("Достаточно показать: документ останется у вас", "You only show it and keep it")
        }
        DocumentPresentation::Original => l.t("Оригинал", "Original"),
        DocumentPresentation::Copy => l.t("Копия", "Copy"),
        DocumentPresentation::OriginalAndCopy => l.t("Оригинал и копия", "Original and copy"),
        DocumentPresentation::Any | DocumentPresentation::Unspecified => {
            l.t("Оригинал или копия", "Original or copy")
        }
    }
}

/// Renders the links between a service and its variants, each of which has its own documents, fee and term.
fn variants(l: Language, all: &[v1::Service], service: &v1::Service, office: &str) -> Html {
    let main = if service.parent.is_empty() { &service.code } else { &service.parent };
    let mut family: Vec<_> = all.iter().filter(|one| one.code == *main || one.parent == *main).collect();
    family.sort_by_key(|one| !one.parent.is_empty());
    html! {
        @if family.len() > 1 {
            section #variants.panel {
                h2 { (l.t("Выберите ваш случай", "Choose your case")) }
                p { (l.t("От него зависят документы, стоимость и срок.", "The documents, the fee and the term depend on it.")) }
                ul.variants { @for one in family.iter().take(VARIANTS_MAX) {
                    li { a href=(address(l, one, office)) aria-current=[(one.code == service.code).then_some("page")] { (shortened(title(l, one))) } }
                } }
                @if family.len() > VARIANTS_MAX {
                    p { a href=(link(l, PATH, &[])) { (l.t("Найти другие случаи", "Search for other cases")) } }
                }
            }
        }
    }
}

fn facts(l: Language, service: &v1::Service) -> Html {
    let authority = text(l, service.authority.as_ref().and_then(|one| one.name.as_ref()));
    html! {
        dl.facts {
            dt { (l.t("Срок", "Term")) } dd { strong { (term(l, service)) } }
            dt { (l.t("Стоимость", "Fee")) }
            dd {
                strong { @if known_fee(service).is_some() { (price(l, service)) } @else { (l.t("Уточните в офисе", "Ask at the office")) } }
                @if let Some(fee) = &service.fee {
                    small { (text(l, fee.name.as_ref())) }
                    @if let Some(kopecks) = fee.legal_entity_kopecks { small { (l.t("Для организаций: ", "For companies: ")) (sum(l, kopecks)) } }
                }
            }
            @if !authority.is_empty() { dt { (l.t("Кто принимает решение", "Who decides")) } dd { (authority) } }
            @if service.route() == Route::IssuedByAuthority {
                dt { (l.t("Где получить результат", "Where to collect")) } dd { (l.t("В ведомстве", "At the authority")) }
            } @else if let Some(kept) = service.storage.as_ref().and_then(|storage| storage.term.as_ref()) {
                dt { (l.t("Результат хранится в офисе", "The office keeps the result")) } dd { (days(l, kept)) }
            }
        }
    }
}

/// Renders a service's page. `office` is the code of the office that the visitor has chosen, or empty.
/// `chosen` are the visitor's answers to the questions of its rules.
pub fn one(
    l: Language,
    all: &[v1::Service],
    service: &v1::Service,
    office: &str,
    chosen: &[String],
    guides: &[v1::Guide],
) -> Html {
    let (questions, required) =
        (rules::questions(service), rules::requirements(service, &[], chosen, jiff::civil::Date::MIN));
    let is_answered = questions.iter().all(|one| one.options.iter().any(|(fact, _)| chosen.contains(fact)));
    let may_cost_otherwise = !is_answered && service.rules.iter().any(|rule| rule.fee_kopecks.is_some());
    let payer = service.roles.iter().find(|role| Some(&*role.code) == required.payer_role());
    let service = &rules::applied(service.clone(), &required);
    let needs = [
        (DocumentNeed::Required, l.t("Возьмите с собой", "Bring")),
        (DocumentNeed::WhenApplies, l.t("Если относится к вам", "If it applies to you")),
        (
            DocumentNeed::Interagency,
            l.t("Можно не приносить: мы запросим сами", "You need not bring: we ask for it"),
        ),
    ];
    let (heading, official) = (title(l, service), text(l, service.name.as_ref()));
    let printed = application(service);
    let exemptions = Vec::from_iter(service.fee.iter().flat_map(|fee| {
        fee.exemptions
            .iter()
            .filter(|one| one.kopecks < fee.kopecks.max(fee.legal_entity_kopecks.unwrap_or(0)))
    }));
    let content = html! {
        a.back href=(link(l, PATH, &[("office", office)])) { "← " (l.t("Все услуги", "All services")) }
        h1 { (heading) }
        @if official != heading { p.lead { (official) } }
        div.split {
            div.panel {
                (facts(l, service))
                @if may_cost_otherwise { p { small { (l.t("Сумма зависит от ваших ответов.", "The fee depends on your answers.")) } } }
                @if let Some(role) = payer { p { (l.t("Пошлину платит: ", "The payer is: ")) (text(l, role.name.as_ref()).to_lowercase()) } }
                a #book.button href=(booking(l, service, office)) { (l.t("Записаться на приём", "Book a visit")) }
                @if !service.offices.is_empty() { p { small { (l.t("Услугу оказывают не все офисы.", "Not every office offers this service.")) } } }
            }
            div {
                (variants(l, all, service, office))
                @if !questions.is_empty() {
                    form #questions.panel method="get" action={ (PATH) "/" (service.code) } {
                        h2 { (l.t("Что нужно именно вам", "What you need")) }
                        (rules::inputs(l, &questions, chosen))
                        @if !office.is_empty() { input type="hidden" name="office" value=(office); }
                        (language_field(l))
                        button.second { (l.t("Показать мои документы и сумму", "Show my documents and fee")) }
                    }
                    @if !chosen.is_empty() && !is_answered { (note(l, false, l.t("Ответьте на все вопросы, и список станет точнее.", "Answer all questions to make the list more exact."))) }
                }
                @for (need, words) in needs {
                    @let own: Vec<_> = service.documents.iter().filter(|document| document.need() == need && Some(*document) != printed).collect();
                    @if !own.is_empty() {
                        section.panel {
                            h2 { (words) }
                            ul.checklist.optional[need != DocumentNeed::Required] { @for document in own {
                                li {
                                    (text(l, document.name.as_ref()))
                                    @if need != DocumentNeed::Interagency { " " small { (presentation(l, document)) } }
                                }
                            } }
                        }
                    }
                }
                @if let Some(document) = printed {
                    section #application.panel {
                        h2 { (l.t("Заполним вместе в офисе", "We fill it in together at the office")) }
                        p { (text(l, document.name.as_ref())) ". " (l.t("Вам останется проверить и подписать.", "You only check and sign it.")) }
                    }
                }
                @if !exemptions.is_empty() {
                    section.panel {
                        h2 { (l.t("Льготы по оплате", "Reduced fees")) }
                        dl { @for one in exemptions { dt { (text(l, one.name.as_ref())) } dd { (sum(l, one.kopecks)) } } }
                    }
                }
                @if service.representative {
                    p { (l.t("Документы может подать представитель. Ему понадобится документ о полномочиях, например доверенность.", "A representative may apply, with proof of authority such as a power of attorney.")) }
                }
                @if service.route() != Route::OnTheSpot && required.is_collected_in_person(service.representative) { p { (rules::in_person(l)) } }
                (crate::screens::registers::guides::for_applicants(l, guides, &[&service.code, ""]))
                @if let Some(source) = &service.source { p { small { (l.t("Основание: ", "Act: ")) span lang="ru" { (source.act) } } } }
            }
        }
    };
    frame(l, heading, content)
}

#[cfg(test)]
mod tests {
    use super::*;

    const L: Language = Language::Russian;

    fn service(documents: &[(&str, DocumentNeed)]) -> v1::Service {
        let named = |name: &str| Some(v1::Text { ru: name.to_owned(), en: String::new() });
        let documents = documents.iter().map(|(name, need)| v1::DocumentKind {
            name: named(name),
            need: (*need).into(),
            ..Default::default()
        });
        v1::Service {
            name: named("Замена паспорта"),
            documents: documents.collect(),
            has_form: true,
            ..Default::default()
        }
    }

    #[test]
    fn a_fee_that_was_not_entered_is_not_called_free() {
        let required = |name: &'static str| (name, DocumentNeed::Required);
        assert_eq!(price(L, &service(&["Заявление", "Паспорт"].map(required))), "Бесплатно");
        for unknown in
            [service(&["Паспорт", "Сведения об оплате"].map(required)), service(&[required("Паспорт")])]
        {
            assert_eq!(price(L, &unknown), "Стоимость уточните в офисе");
        }
    }

    #[test]
    fn sums_have_spaces_between_thousands() {
        let shown = [30_000, 4_400_000, 123_456_750].map(|kopecks| sum(L, kopecks).replace('\u{a0}', " "));
        assert_eq!(shown, ["300 ₽", "44 000 ₽", "1 234 567,50 ₽"]);
    }

    #[test]
    fn only_weak_results_have_a_note_and_only_the_whole_list_has_its_file() {
        let services = [service(&[])];
        let index = ServiceIndex::of_services(&services);
        let marks = |query: &str| {
            let page = list(
                L,
                Catalogue { services: &services, index: &index },
                Filter { query, ..Filter::default() },
                "",
            )
            .into_string();
            (page.contains("Точного совпадения нет"), page.contains("services.json"))
        };
        let found = ["", "паспорт", "паспорт жираф", "жираф"].map(marks);
        assert_eq!(found, [(false, true), (false, false), (true, false), (false, false)]);
    }

    #[test]
    fn only_what_a_visitor_must_bring_has_a_box_to_tick() {
        let service = service(&[
            ("Заявление", DocumentNeed::Required),
            ("Фотографии", DocumentNeed::Required),
            ("Доверенность", DocumentNeed::WhenApplies),
        ]);
        let page = one(L, &[], &service, "", &[], &[]).into_string();
        for part in [
            "\"checklist\"><li>Фотографии",
            "\"checklist optional\"><li>Доверенность",
            "<p>Заявление. Вам останется",
        ] {
            assert!(page.contains(part), "{part}: {page}");
        }
    }
}
