//! Looks up the display names of people and services, and caches the list of services for all pages.

use crate::{
    prelude::*,
    service_search::{Hit, ServiceIndex},
    visit::Device,
};
use okno_client::v1::ServiceSummary;
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

/// The number of characters of a service's name that a table cell or a button displays.
pub const TITLE_MAX: usize = 160;

/// Display names by code or id. Clones share their content until one is changed.
#[derive(Debug, Clone, Default)]
pub struct Names(Arc<BTreeMap<String, String>>);

impl std::ops::Deref for Names {
    type Target = BTreeMap<String, String>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl std::ops::DerefMut for Names {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl FromIterator<(String, String)> for Names {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(pairs: I) -> Self {
        Self(Arc::new(pairs.into_iter().collect()))
    }
}

impl<'a> IntoIterator for &'a Names {
    type Item = (&'a String, &'a String);
    type IntoIter = std::collections::btree_map::Iter<'a, String, String>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

/// Returns the names of the people who currently work in an office.
pub async fn people(visit: &Visit, office: &str) -> PageResult<Names> {
    let people = every!(visit.background, ListPeopleRequest { office: office.to_owned() }, people);
    Ok(people.into_iter().map(|person| (person.person_id, person.name)).collect())
}

/// Returns the UTC offset, in minutes, for pages that belong to no office. It is that of the first office.
pub async fn region_offset(visit: &Visit) -> PageResult<i32> {
    let offices =
        visit.background(v1::ListOfficesRequest { page_size: 1, ..Default::default() }).await?.offices;
    Ok(offices.first().map_or(0, |office| office.utc_offset_minutes))
}

/// Returns the display name for a code, or the code itself if it is unknown or no longer exists.
pub fn named<'a>(names: &'a Names, code: &'a str) -> &'a str {
    names.get(code).map_or(code, String::as_str)
}

/// All services of one version of the catalogue, prepared for searching.
#[derive(Default)]
pub struct ServiceList {
    tag: String,
    /// The services, ordered by code.
    pub all: Arc<[ServiceSummary]>,
    /// The positions in `all` of the services that are variants of another.
    variants: Vec<usize>,
    /// It is built by the first search, because most pages need only the names.
    index: OnceLock<ServiceIndex>,
    russian: Names,
    english: Names,
}

impl ServiceList {
    pub(super) fn new(tag: String, mut services: Vec<ServiceSummary>) -> Self {
        services.sort_by(|one, other| one.code.cmp(&other.code));
        let titles = |english: bool| -> Names {
            let short = |one: &ServiceSummary| clipped(title(one, english), TITLE_MAX).into_owned();
            services.iter().map(|one| (one.code.clone(), short(one))).collect()
        };
        let (russian, english) = (titles(false), titles(true));
        Self {
            tag,
            variants: (0..services.len()).filter(|at| !services[*at].parent.is_empty()).collect(),
            index: OnceLock::new(),
            all: services.into(),
            russian,
            english,
        }
    }

    /// Returns the index of `all`.
    pub fn index(&self) -> &ServiceIndex {
        self.index.get_or_init(|| ServiceIndex::of_summaries(&self.all))
    }

    /// Returns the services that match every word of the query, ordered by code. An empty query finds all.
    pub fn find(&self, query: &str) -> Vec<&ServiceSummary> {
        let mut hits = self.complete_hits(query);
        hits.sort_by_key(|hit| hit.position);
        hits.iter().map(|hit| &self.all[hit.position]).collect()
    }

    /// Like [`Self::find`], but the best match comes first, and the other variants of the found services follow.
    pub fn ranked(&self, query: &str) -> Vec<&ServiceSummary> {
        self.with_variants(&self.complete_hits(query))
    }

    fn complete_hits(&self, query: &str) -> Vec<Hit> {
        let mut hits = self.index().search(query, |_| true);
        hits.retain(|hit| hit.is_complete);
        hits
    }

    /// Ranks the services that an office offers. A hit may lack some words of the query.
    pub fn hits(&self, office: &str, query: &str) -> Vec<Hit> {
        self.index().search(query, |at| is_offered(&self.all[at], office))
    }

    /// Returns the services of the hits, followed by their other variants.
    pub fn with_variants(&self, hits: &[Hit]) -> Vec<&ServiceSummary> {
        let found = hits.iter().map(|hit| &self.all[hit.position]);
        let codes: BTreeSet<&str> = found.clone().map(|service| service.code.as_str()).collect();
        let variants = self.variants.iter().map(|at| &self.all[*at]);
        let others =
            variants.filter(|one| codes.contains(one.parent.as_str()) && !codes.contains(one.code.as_str()));
        found.chain(others).collect()
    }
}

/// The latest list of services. Every use asks the cluster whether it is still current.
#[derive(Default)]
pub struct ServiceCache(Mutex<Arc<ServiceList>>);

impl ServiceCache {
    /// Returns the cached list and the request that revalidates it.
    fn known(&self) -> (Arc<ServiceList>, v1::ListServiceSummariesRequest) {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let request = v1::ListServiceSummariesRequest {
            read: None,
            known_tag: known.tag.clone(),
            query: String::new(),
        };
        (known, request)
    }

    fn update(&self, known: Arc<ServiceList>, answer: v1::ListServiceSummariesResponse) -> Arc<ServiceList> {
        if !known.tag.is_empty() && answer.tag == known.tag {
            return known;
        }
        let list = Arc::new(ServiceList::new(answer.tag, answer.services));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = list.clone();
        list
    }
}

/// Returns the list of services for a signed-in person.
pub async fn service_list(visit: &Visit) -> PageResult<Arc<ServiceList>> {
    let (known, request) = visit.app.services.known();
    let answer = visit.background(request).await?;
    Ok(visit.app.services.update(known, answer))
}

/// Returns the list of services for a kiosk.
pub async fn device_service_list(device: &Device) -> PageResult<Arc<ServiceList>> {
    let (known, request) = device.visit.app.services.known();
    let answer = device.call(request).await?;
    Ok(device.visit.app.services.update(known, answer))
}

/// Returns the list as this server last fetched it, without a call. It may be empty or out of date.
pub fn last_service_list(device: &Device) -> Arc<ServiceList> {
    device.visit.app.services.known().0
}

/// Returns all services, including inactive ones, ordered by code.
pub async fn services(visit: &Visit) -> PageResult<Arc<[ServiceSummary]>> {
    Ok(service_list(visit).await?.all.clone())
}

/// Returns the titles of all services by code, clipped to [`TITLE_MAX`] characters.
pub async fn service_titles(visit: &Visit) -> PageResult<Names> {
    let list = service_list(visit).await?;
    Ok(if visit.l == Language::English { list.english.clone() } else { list.russian.clone() })
}

/// Returns a service's short name, or else its full name. Russian is used if there is no English name.
pub fn title(service: &ServiceSummary, english: bool) -> &str {
    let names = || service.short_name.iter().chain(&service.name);
    let translated = names().filter(|_| english).map(|name| &name.en);
    translated.chain(names().map(|name| &name.ru)).find(|name| !name.is_empty()).unwrap_or(&service.code)
}

/// Returns true if the office accepts new cases for the service.
pub fn is_offered(service: &ServiceSummary, office: &str) -> bool {
    service.active && (service.offices.is_empty() || service.offices.iter().any(|one| one == office))
}

/// Shortens a text to `max` characters. It cuts out the middle, because official names often differ only at
/// the end.
pub fn clipped(text: &str, max: usize) -> Cow<'_, str> {
    let length = text.chars().count();
    if length <= max {
        return Cow::Borrowed(text);
    }
    let tail = max / 3;
    let start: String = text.chars().take(max.saturating_sub(tail + 3)).collect();
    let end: String = text.chars().skip(length - tail).collect();
    let start = start.rsplit_once(' ').map_or(start.as_str(), |(words, _)| words);
    let end = end.split_once(' ').map_or(end.as_str(), |(_, words)| words);
    Cow::Owned(format!("{start} … {end}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(ru: &str, en: &str) -> Option<v1::Text> {
        Some(v1::Text { ru: ru.to_owned(), en: en.to_owned() })
    }

    fn licence() -> ServiceSummary {
        ServiceSummary {
            code: "licence-2".to_owned(),
            name: text("Замена водительского удостоверения", ""),
            synonyms: vec!["Корочка шофёра".to_owned()],
            ..ServiceSummary::default()
        }
    }

    #[test]
    fn titles_fall_back_to_the_full_name_and_to_russian() {
        let mut service = licence();
        assert_eq!(title(&service, true), "Замена водительского удостоверения");
        service.short_name = text("Права", "Licence");
        assert_eq!((title(&service, false), title(&service, true)), ("Права", "Licence"));
    }

    #[test]
    fn all_typed_words_must_match_in_any_spelling() {
        let list = ServiceList::new("1".to_owned(), vec![licence()]);
        for query in ["", "ЗАМЕНУ удост", "шофера", "зaмeнa", "licence-2", "достоверен"]
        {
            assert_eq!(list.find(query).len(), 1, "{query}");
        }
        for query in ["паспорт", "замена паспорта"] {
            assert!(list.find(query).is_empty(), "{query}");
        }
    }

    #[test]
    fn long_names_keep_their_beginning_and_end() {
        let name = format!("Выдача {}для юридических лиц", "очень длинного ".repeat(50));
        let short = clipped(&name, 80);
        assert!(short.chars().count() <= 80 && short.starts_with("Выдача"), "{short}");
        assert!(short.ends_with("для юридических лиц"), "{short}");
    }

    #[test]
    fn the_cached_list_is_replaced_only_when_the_tag_changes() {
        let cache = ServiceCache::default();
        let answer = |tag: &str, services| {
            let answer = v1::ListServiceSummariesResponse { meta: None, tag: tag.to_owned(), services };
            cache.update(cache.known().0, answer).all.len()
        };
        assert_eq!((answer("a", vec![licence()]), answer("a", Vec::new())), (1, 1));
        assert_eq!(cache.known().1.known_tag, "a");
        assert_eq!(answer("b", vec![licence(), licence()]), 2);
    }
}
