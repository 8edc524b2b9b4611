//! Looks up the display names of people and services by id or code.

use crate::{error::PageResult, screens::lists::every, ui::Language, visit::Visit};
use okno_client::v1;
use std::collections::BTreeMap;

/// Display names by code or id.
pub type Names = BTreeMap<String, String>;

/// Returns the names of the people who currently work in an office.
pub async fn people(visit: &Visit, office: &str) -> PageResult<Names> {
    let people = every!(visit.background, ListPeopleRequest { office: office.to_owned() }, people);
    Ok(people.into_iter().map(|person| (person.person_id, person.name)).collect())
}

pub async fn services(visit: &Visit) -> PageResult<Names> {
    let services = every!(visit.background, ListServicesRequest {}, services);
    let name = |text: v1::Text| if visit.l == Language::English { text.en } else { text.ru };
    Ok(services.into_iter().map(|service| (service.code, name(service.name.unwrap_or_default()))).collect())
}

/// Returns the display name for a code, or the code itself if it is unknown or no longer exists.
pub fn named<'a>(names: &'a Names, code: &'a str) -> &'a str {
    names.get(code).map_or(code, String::as_str)
}
