//! The offices, people, services and authorities that a row may name, by code or by name.

use super::{Table, cells::Cells};
use crate::{Catalogue, codes};
use okno_application::typed;
use okno_client::{CallError, pager::Pager};
use okno_proto::v1;
use okno_tables::values::fold;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Mutex, PoisonError},
};

pub(super) const PAGE_SIZE: u32 = 500;
/// The number of namesakes that a message lists.
const NAMESAKES_SHOWN: usize = 5;

#[derive(Debug, Default)]
pub(super) struct Names {
    /// The main name of each code.
    titles: BTreeMap<String, String>,
    codes: HashMap<String, BTreeSet<String>>,
    /// The nearest key of `codes` for each unknown text, because a mistake tends to repeat in many rows.
    nearest: Mutex<HashMap<String, Option<String>>>,
}

impl Names {
    fn add(&mut self, code: &str, names: &[String]) {
        self.titles.insert(code.to_owned(), names.first().cloned().unwrap_or_default());
        for name in names.iter().map(String::as_str).chain([code]).filter(|name| !name.is_empty()) {
            self.codes.entry(fold(name)).or_default().insert(code.to_owned());
        }
    }

    pub fn title(&self, code: &str) -> String {
        self.titles.get(code).map_or(code, String::as_str).to_owned()
    }

    /// Returns the codes that a text may mean.
    pub fn find(&self, text: &str) -> Vec<&str> {
        match self.titles.get_key_value(text) {
            Some((code, _)) => vec![code.as_str()],
            None => self.codes.get(&fold(text)).into_iter().flatten().map(String::as_str).collect(),
        }
    }

    /// Returns a key of `codes` that has these words among its own, if all such keys mean the same.
    fn containing(&self, wanted: &str) -> Option<&String> {
        let words = format!(" {wanted} ");
        let mut keys =
            self.codes.iter().filter(|(key, _)| key.contains(wanted) && format!(" {key} ").contains(&words));
        let (first, codes) = keys.next()?;
        (codes.len() == 1 && keys.all(|(_, others)| others == codes)).then_some(first)
    }

    /// Returns the Russian and English ends of a message about an unknown text. They suggest the nearest name whose
    /// code `fits`, and are empty if there is none.
    pub fn suggestion(&self, text: &str, fits: impl Fn(&str) -> bool) -> (String, String) {
        let mut cache = self.nearest.lock().unwrap_or_else(PoisonError::into_inner);
        let key = cache.entry(fold(text)).or_insert_with_key(|wanted| {
            typed::nearest(wanted, self.codes.keys().map(|key| (key, key)))
                .or_else(|| self.containing(wanted))
                .cloned()
        });
        let mut codes = key.as_ref().and_then(|key| self.codes.get(key)).into_iter().flatten();
        let Some(code) = codes.find(|code| fits(code)) else { return Default::default() };
        let title = self.title(code);
        (format!("; возможно, «{title}» ({code})"), format!("; the nearest is «{title}» ({code})"))
    }

    /// Returns the only code that a text of the cell means, or else records a fault of the cell.
    pub fn resolve(&self, text: &str, cells: &mut Cells, name: &str) -> String {
        let codes = self.find(text);
        if !codes.is_empty() {
            return only(&codes, cells, name);
        }
        let (ru, en) = if name.starts_with("office") {
            ("нет в справочнике", "not in the directory")
        } else {
            ("нет в каталоге", "not in the catalogue")
        };
        let near = self.suggestion(text, |_| true);
        cells.offer(name);
        cells.fault(name, &format!("{ru}{}", near.0), &format!("{en}{}", near.1));
        String::new()
    }

    /// Reads a column of names with its column of codes. The name decides if the code is unknown, because it may be the other
    /// system's.
    fn read_coded(&self, cells: &mut Cells, column: &str, own_code: fn(&str) -> String) -> String {
        let codes = Table::substitute(column);
        let (code, name) = (cells.text(codes), cells.text(column));
        let coded = if code.is_empty() { Vec::new() } else { self.find(&own_code(&code)) };
        let [coded] = coded[..] else {
            return self.read(cells, if name.is_empty() { codes } else { column });
        };
        let named = self.find(&name);
        if !named.is_empty() && !named.contains(&coded) {
            cells.fault(
                codes,
                "код не сходится с названием в этой строке",
                "the code disagrees with the name in the row",
            );
        }
        coded.to_owned()
    }

    /// Returns the code that a cell names, or an empty text.
    pub fn read(&self, cells: &mut Cells, name: &str) -> String {
        let text = cells.text(name);
        if text.is_empty() { text } else { self.resolve(&text, cells, name) }
    }
}

/// Returns the only one of the matching codes, or else records a fault of the cell.
pub(super) fn only(codes: &[&str], cells: &mut Cells, name: &str) -> String {
    if let [code] = codes {
        return (*code).to_owned();
    }
    cells.offer(name);
    let all = codes[..codes.len().min(NAMESAKES_SHOWN)].join(", ");
    cells.fault(
        name,
        &format!("подходят несколько, укажите одно из: {all}"),
        &format!("several match, write one of: {all}"),
    );
    String::new()
}

#[derive(Debug, Default)]
pub struct Known {
    pub(super) offices: BTreeMap<String, v1::Office>,
    pub(super) people: BTreeMap<String, v1::OfficePerson>,
    pub(super) office_names: Names,
    pub(super) people_names: Names,
    pub(super) services: Names,
    pub(super) authorities: Names,
    /// The directory's version before it was read.
    pub(super) version: u64,
}

fn russian(text: Option<&v1::Text>) -> String {
    text.map(|text| text.ru.clone()).unwrap_or_default()
}

impl Known {
    pub async fn fetch(cluster: &impl Catalogue) -> Result<Self, CallError> {
        let mut known = Self { version: u64::MAX, ..Self::default() };
        let mut offices = Pager::new(v1::ListOfficesRequest { page_size: PAGE_SIZE, ..Default::default() });
        while let Some(page) = offices.next(|request| cluster.call(request)).await? {
            known.version = known.version.min(page.version);
            page.offices.into_iter().for_each(|office| known.add_office(office));
        }
        let people = Pager::new(v1::ListPeopleRequest { page_size: PAGE_SIZE, ..Default::default() });
        for person in people.all(|request| cluster.call(request)).await? {
            known.add_person(person);
        }
        for service in cluster.call(v1::ListServiceSummariesRequest::default()).await?.services {
            known.add_service(&service);
        }
        for one in cluster.call(v1::ListAuthoritiesRequest::default()).await?.authorities {
            known.authorities.add(&one.code, &[russian(one.name.as_ref()), russian(one.short_name.as_ref())]);
        }
        Ok(known)
    }

    /// Returns the codes of the offices that a code or name may mean, or of all offices.
    pub fn offices(&self, text: Option<&str>) -> Vec<&str> {
        text.map_or_else(
            || self.offices.keys().map(String::as_str).collect(),
            |text| self.office_names.find(text),
        )
    }

    pub(super) fn add_office(&mut self, office: v1::Office) {
        self.office_names.add(&office.code, std::slice::from_ref(&office.name));
        self.offices.insert(office.code.clone(), office);
    }

    pub(super) fn add_person(&mut self, person: v1::OfficePerson) {
        let (last, rest) = person.name.split_once(' ').unwrap_or_default();
        let initials: String = rest.split(' ').flat_map(|word| word.chars().take(1).chain(['.'])).collect();
        let names = [
            person.name.clone(),
            format!("{last} {initials}"),
            format!("{initials} {last}"),
            last.to_owned(),
        ];
        self.people_names.add(&person.person_id, &names);
        self.people.insert(person.person_id.clone(), person);
    }

    pub(super) fn add_service(&mut self, service: &v1::ServiceSummary) {
        self.services
            .add(&service.code, &[russian(service.name.as_ref()), russian(service.short_name.as_ref())]);
    }

    /// Returns a row's office, and makes it the zone of the row's times.
    pub(super) fn office(&self, cells: &mut Cells) -> String {
        let code = self.office_names.read_coded(cells, "office", str::to_owned);
        cells.offset = self.offices.get(&code).map_or(0, |office| office.utc_offset_minutes);
        code
    }

    pub(super) fn service(&self, cells: &mut Cells) -> String {
        // The import of services derives the catalogue's code from the other system's in this way.
        self.services.read_coded(cells, "service", codes::of_code)
    }
}
