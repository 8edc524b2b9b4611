//! The kiosk screens for choosing a service and a priority category. A visitor picks a frequent service, opens a
//! life situation, or searches. A button has a service's whole name, because any word of it may be the key one.

use super::{KioskOffice, keys, screen, tile};
use crate::{
    prelude::*,
    screens::names::{self, ServiceList},
    service_search::{Counts, SITUATIONS, Situation, icon, inexact, situation_name, too_long},
    visit::Device,
};
use okno_client::v1::VisitPurpose;
use std::{borrow::Cow, cmp::Reverse, collections::BTreeSet};

/// The maximum number of services on a screen. Visitors do not read more.
const CHOICES_MAX: usize = 8;
/// The number of frequent services above the life situations.
const FREQUENT_MAX: usize = 4;
/// The number of tickets from which a service counts as frequent in its office.
const FREQUENT_TICKETS_MIN: usize = 3;
/// The maximum number of search results displayed beside the on-screen keyboard.
const FOUND_MAX: usize = 4;
/// The number of characters beyond which a name is set in smaller type.
const LARGE_NAME_MAX: usize = 90;

pub fn routes() -> Pages {
    Pages::new()
        .route("/kiosk/services", ANYONE, get(services))
        .route("/kiosk/search", ANYONE, get(search))
        .route("/kiosk/found", ANYONE, get(found))
        .route("/kiosk/category", ANYONE, get(category))
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct ChoiceQuery {
    /// The code of the selected life situation. Without a known one, the top-level list is displayed.
    topic: String,
    /// The code of a heading whose variants are displayed instead.
    group: String,
    /// The number of choices already displayed on previous screens.
    after: usize,
    find: String,
}

/// The services of an office, as its kiosks present them. A service is its position in the list.
struct Offer<'a> {
    list: &'a ServiceList,
    /// The services that the office offers, the most frequent first.
    services: Vec<usize>,
}

impl<'a> Offer<'a> {
    fn new(list: &'a ServiceList, office: &str, tickets: &Counts) -> Self {
        let mut services: Vec<usize> = (0..list.all.len())
            .filter(|at| names::is_offered(&list.all[*at], office) && !list.all[*at].unnamed)
            .collect();
        services.sort_by_cached_key(|&at| {
            let service = &list.all[at];
            let asked = tickets.get(&service.code).copied().filter(|count| *count >= FREQUENT_TICKETS_MIN);
            let popularity = list.index().popularity(at).unwrap_or(usize::MAX);
            (Reverse(asked), popularity, names::title(service, false).len())
        });
        Self { list, services }
    }

    /// Returns the services of a life situation, or all of them. A variant is left out if its parent is listed,
    /// because the officer selects the variant.
    fn listed(&self, situation: Option<&Situation>) -> Vec<usize> {
        let (all, index) = (&self.list.all, self.list.index());
        let fits = |at: &usize| situation.is_none_or(|wanted| index.situations(*at).contains(&wanted));
        let mut listed: Vec<usize> = self.services.iter().copied().filter(fits).collect();
        let codes: BTreeSet<&str> = listed.iter().map(|at| all[*at].code.as_str()).collect();
        listed.retain(|at| !codes.contains(all[*at].parent.as_str()));
        listed
    }

    /// Returns the variants of the service with this code.
    fn variants(&self, code: &str) -> Vec<usize> {
        self.services.iter().copied().filter(|at| self.list.all[*at].parent == code).collect()
    }

    /// Returns the life situations that have a service.
    fn situations(&self) -> Vec<&'static Situation> {
        let used: BTreeSet<&str> = self
            .services
            .iter()
            .flat_map(|at| self.list.index().situations(*at))
            .map(|one| one.code)
            .collect();
        SITUATIONS.iter().filter(|one| used.contains(one.code)).collect()
    }
}

pub fn title(l: Language, service: &v1::ServiceSummary, max: usize) -> Cow<'_, str> {
    names::clipped(names::title(service, l == Language::English), max)
}

/// Renders the button of the service at this position of the list.
fn choice(l: Language, list: &ServiceList, at: usize) -> Html {
    let service = &list.all[at];
    let name = names::title(service, l == Language::English);
    let is_long = name.chars().count() > LARGE_NAME_MAX;
    let picture = list.index().situations(at).first().map_or("", |situation| situation.code);
    html! { button.tile.long[is_long] name="service" value=(service.code) { (icon(picture)) (tile(name, "")) } }
}

/// Renders the hidden "apply" purpose sent with every service. A visitor who finds no service gets a ticket
/// with this purpose alone.
fn apply_purpose_field() -> Html {
    html! { input type="hidden" name="purpose" value=(i32::from(VisitPurpose::Apply)); }
}

/// Leads to the variants if the chosen service is only their heading: it has neither a form nor a list of documents.
/// A visitor gets a ticket even if this cannot be found out.
pub async fn to_variants(device: &Device, code: &str) -> Option<Redirect> {
    let (office, list) = (super::office(device).ok()?, names::last_service_list(device));
    let has_variants =
        list.all.iter().any(|one| one.parent == code && !one.unnamed && names::is_offered(one, &office.code));
    if code.is_empty() || !has_variants {
        return None;
    }
    let request = v1::GetServiceRequest { code: code.to_owned(), ..Default::default() };
    let service = device.call(request).await.ok()?.service?;
    (!service.has_form && service.documents.len() <= 1)
        .then(|| Redirect::to(&url_with("/kiosk/services", &[("group", code)])))
}

async fn services(device: Device, Query(ask): Query<ChoiceQuery>) -> PageResult<Html> {
    let l = device.l;
    let (place, list) = tokio::try_join!(KioskOffice::of(&device), names::device_service_list(&device))?;
    let tickets = device.visit.app.demand.of(&device, &place.office.code).await;
    let offer = Offer::new(&list, &place.office.code, &tickets);
    let situation = Situation::named(&ask.topic);
    let listed = if ask.group.is_empty() { offer.listed(situation) } else { offer.variants(&ask.group) };
    let is_top = situation.is_none() && ask.group.is_empty();
    let address = |after: usize| {
        let part = situation.map_or(("group", ask.group.as_str()), |one| ("topic", one.code));
        url_with("/kiosk/services", &[part, ("after", &after.to_string())])
    };
    let back = match (is_top, ask.after) {
        (false, 1..) => address(ask.after.saturating_sub(CHOICES_MAX)),
        (false, 0) => "/kiosk/services".to_owned(),
        (true, _) => "/kiosk".to_owned(),
    };
    let after = if is_top { 0 } else { ask.after };
    let content = place.form(html! {
        (apply_purpose_field())
        div.tiles.rest {
            a.tile.second href="/kiosk/search" { (icon("search")) (tile(l.t("Найти по слову", "Find by a word"), "")) }
            button.tile.second name="service" value="" { (icon("question")) (tile(l.t("Услуги нет в списке", "It is not in the list"), "")) }
        }
        @if is_top && listed.len() > CHOICES_MAX {
            h2 { (l.t("Чаще всего выбирают", "Most often chosen")) }
            div.tiles.frequent { @for at in listed.iter().take(FREQUENT_MAX) { (choice(l, &list, *at)) } }
            h2 { (l.t("Жизненные ситуации", "Life situations")) }
            div.tiles.situations {
                @for one in offer.situations() {
                    a.tile href={ "/kiosk/services?topic=" (one.code) } { (icon(one.code)) (tile(situation_name(l, one), "")) }
                }
            }
        } @else {
            div.tiles {
                @for at in listed.iter().skip(after).take(CHOICES_MAX) { (choice(l, &list, *at)) }
                @if listed.len().saturating_sub(after) > CHOICES_MAX {
                    a.tile.second href=(address(after + CHOICES_MAX)) { (tile(l.t("Показать ещё", "Show more"), "")) }
                }
            }
        }
    });
    Ok(screen(l, situation.map_or(question(l), |one| situation_name(l, one)), &back, content))
}

fn question(l: Language) -> &'static str {
    l.t("Какая услуга вам нужна?", "Which service do you need?")
}

async fn search(device: Device, Query(query): Query<ChoiceQuery>) -> PageResult<Html> {
    let l = device.l;
    let place = KioskOffice::of(&device).await?;
    let content = html! {
        form.spelling action="/kiosk/search" {
            label.unseen for="find" { (l.t("Напишите своими словами", "Say it in your own words")) }
            input #find name="find" value=(query.find) placeholder=(l.t("Например: прописка", "Such as: passport")) inputmode="none"
                autocomplete="off" spellcheck="false" data-find="/kiosk/found" data-into="#found";
            (keys::letters(l))
        }
        (place.form(html! { (apply_purpose_field()) div #found.tiles aria-live="polite" { (matches(&device, &query.find).await?) } }))
    };
    Ok(screen(l, question(l), "/kiosk/services", content))
}

async fn found(device: Device, Query(query): Query<ChoiceQuery>) -> PageResult<Html> {
    matches(&device, &query.find).await
}

async fn matches(device: &Device, typed: &str) -> PageResult<Html> {
    let l = device.l;
    if typed.trim().is_empty() {
        return Ok(html! {});
    }
    if let Some(refusal) = too_long(l, typed) {
        return Ok(html! { p { (refusal) } });
    }
    let (office, list) = (super::office(device)?, names::device_service_list(device).await?);
    let mut hits = list.hits(&office.code, typed);
    hits.retain(|hit| !list.all[hit.position].unnamed);
    Ok(html! {
        @if let Some(words) = inexact(l, &hits) { p { (words) } }
        @for hit in hits.iter().take(FOUND_MAX) { (choice(l, &list, hit.position)) }
        @if hits.len() > FOUND_MAX {
            p { (l.t("Есть и другие услуги. Если нужной нет, добавьте ещё слово.", "There are more services. If yours is missing, add another word.")) }
        }
        @if hits.is_empty() {
            p { (l.t("К сожалению, мы ничего не нашли. Попробуйте другое слово или возьмите талон: специалист поможет.", "Sorry, we found nothing. Try another word, or take a ticket, and an officer will help you.")) }
            button.tile.second name="service" value="" { (icon("question")) (tile(l.t("Взять талон без услуги", "A ticket without a service"), "")) }
        }
    })
}

#[derive(Deserialize)]
struct Chosen {
    purpose: i32,
    #[serde(default)]
    service: String,
}

async fn category(device: Device, Query(chosen): Query<Chosen>) -> PageResult {
    if let Some(variants) = to_variants(&device, &chosen.service).await {
        return Ok(variants.into_response());
    }
    let l = device.l;
    let place = KioskOffice::of(&device).await?;
    let content = html! {
        form method="post" action="/kiosk/ticket" {
            (request())
            input type="hidden" name="purpose" value=(chosen.purpose);
            input type="hidden" name="service" value=(chosen.service);
            div.tiles {
                button.tile.first name="category" value="" { (tile(l.t("Нет", "No"), l.t("Общая очередь", "The common queue"))) }
                @for code in place.categories() {
                    button.tile name="category" value=(code) { (tile(category_label(l, code), "")) }
                }
            }
        }
        p.hint { (l.t("Специалист попросит документ, который это подтверждает.", "The officer will ask for a document that proves it.")) }
    };
    let question = l.t("Вас обслуживают вне общей очереди?", "Are you entitled to be called earlier?");
    let back = if chosen.purpose == i32::from(VisitPurpose::Apply) { "/kiosk/services" } else { "/kiosk" };
    Ok(screen(l, question, back, content).into_response())
}

/// Returns the visitor-facing label of a priority category. The API has only codes, and unknown ones are
/// returned unchanged because administrators may use free text.
fn category_label(l: Language, code: &str) -> &str {
    match code {
        "veterans" => l.t("Я ветеран", "I am a veteran"),
        "heroes" => l.t("Я Герой страны или кавалер ордена Славы", "I am a Hero of the country"),
        "disabled" => l.t("У меня инвалидность", "I have a disability"),
        "large-families" => l.t("У меня многодетная семья", "I have a large family"),
        "pregnant" => l.t("Я жду ребёнка", "I am expecting a child"),
        "infants" => l.t("Я с маленьким ребёнком", "I am with a small child"),
        words => words,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(code: &str, name: &str) -> v1::ServiceSummary {
        let name = Some(v1::Text { ru: name.to_owned(), en: String::new() });
        v1::ServiceSummary { code: code.to_owned(), name, active: true, ..Default::default() }
    }

    fn codes(offer: &Offer<'_>, situation: &str) -> Vec<String> {
        offer.listed(Situation::named(situation)).iter().map(|at| offer.list.all[*at].code.clone()).collect()
    }

    #[test]
    fn a_kiosk_lists_the_main_services_of_its_own_office() {
        let mut all = ["main", "variant", "elsewhere", "orphan", "ended"].map(|code| service(code, "Услуга"));
        all[1].parent = "main".to_owned();
        all[2].offices = vec!["north".to_owned()];
        all[3].parent = "elsewhere".to_owned();
        all[4].active = false;
        let list = ServiceList::new(String::new(), all.into());
        assert_eq!(codes(&Offer::new(&list, "south", &Counts::new()), ""), ["main", "orphan"]);
        assert_eq!(codes(&Offer::new(&list, "north", &Counts::new()), ""), ["elsewhere", "main"]);
    }

    #[test]
    fn services_are_offered_by_life_situation_and_by_frequent_use() {
        let all = vec![
            service("marriage", "Заключение брака"),
            service("passport", "Замена паспорта гражданина"),
            service("permit", "Разрешение"),
            v1::ServiceSummary {
                parent: "permit".to_owned(), ..service("taxi", "Разрешение на такси")
            },
        ];
        let list = ServiceList::new(String::new(), all);
        let offer = |tickets| Offer::new(&list, "own", &Counts::from([("marriage".to_owned(), tickets)]));
        assert_eq!(codes(&offer(FREQUENT_TICKETS_MIN - 1), ""), ["passport", "permit", "marriage"]);
        assert_eq!(codes(&offer(FREQUENT_TICKETS_MIN), ""), ["marriage", "passport", "permit"]);
        let situations: Vec<_> = offer(0).situations().iter().map(|one| one.code).collect();
        assert_eq!(situations, ["documents", "family", "transport", "business", "other"]);
        assert_eq!(codes(&offer(0), "transport"), ["taxi"], "its parent is in another situation");
    }

    #[test]
    fn a_button_has_an_icon_and_the_whole_name() {
        let name = format!("{0}паспорта {0}", "очень длинного ".repeat(20));
        let list = ServiceList::new(String::new(), vec![service("long", &name)]);
        let button = choice(Language::Russian, &list, 0).into_string();
        assert!(button.contains(&name) && button.contains("<svg"), "{button}");
    }

    #[test]
    fn a_heading_leads_to_the_variants_that_the_office_offers() {
        let mut all = ["heading", "variant", "ended"].map(|code| service(code, "Услуга"));
        (all[1].parent, all[2].parent, all[2].active) = ("heading".to_owned(), "heading".to_owned(), false);
        let list = ServiceList::new(String::new(), all.into());
        let variants = Offer::new(&list, "own", &Counts::new()).variants("heading");
        assert_eq!(Vec::from_iter(variants.iter().map(|at| list.all[*at].code.as_str())), ["variant"]);
    }
}
