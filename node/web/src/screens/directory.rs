//! Caches the lists of all offices and all people. Every use asks the cluster for the directory's version, and so checks the session.

use super::names::Names;
use crate::prelude::*;
use std::sync::{Arc, Mutex, PoisonError};

/// A value with the version of the directory at which its reading began.
#[derive(Default)]
struct Versioned<T>(Mutex<Option<(u64, T)>>);

impl<T: Clone> Versioned<T> {
    async fn at(&self, version: u64, fetch: impl Future<Output = PageResult<T>>) -> PageResult<T> {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some((_, value)) = known.filter(|(own, _)| *own == version) {
            return Ok(value);
        }
        let value = fetch.await?;
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((version, value.clone()));
        Ok(value)
    }
}

#[derive(Default)]
pub struct DirectoryCache {
    offices: Versioned<(Arc<[v1::Office]>, Names)>,
    people: Versioned<Arc<[(v1::OfficePerson, String)]>>,
}

/// Returns all offices, ordered by code, and their names.
pub async fn named_offices(signed: &SignedIn) -> PageResult<(Arc<[v1::Office]>, Names)> {
    let version = signed.call(v1::ListOfficesRequest { page_size: 1, ..Default::default() }).await?.version;
    let fetch = async {
        let all = every!(signed.call, ListOfficesRequest {}, offices);
        let names = all.iter().map(|office| (office.code.clone(), office.name.clone())).collect();
        Ok((all.into(), names))
    };
    signed.visit.app.directory.offices.at(version, fetch).await
}

pub async fn all_offices(signed: &SignedIn) -> PageResult<Arc<[v1::Office]>> {
    Ok(named_offices(signed).await?.0)
}

/// Returns all people, ordered by name, each with the text in which a search looks.
pub async fn all_people(signed: &SignedIn) -> PageResult<Arc<[(v1::OfficePerson, String)]>> {
    let version = signed.call(v1::ListPeopleRequest { page_size: 1, ..Default::default() }).await?.version;
    let fetch = async {
        let (mut all, (_, offices)) =
            (every!(signed.call, ListPeopleRequest {}, people), named_offices(signed).await?);
        all.sort_by(|one, other| one.name.cmp(&other.name));
        let searchable = |person: v1::OfficePerson| {
            let mut words = vec![&*person.name, &person.person_id];
            words.extend([Language::Russian, Language::English].map(|l| labels::role(l, &person.role)));
            words.extend(person.offices.iter().map(|code| super::names::named(&offices, code)));
            let text = folded(&words.join(" "));
            (person, text)
        };
        Ok(all.into_iter().map(searchable).collect())
    };
    signed.visit.app.directory.people.at(version, fetch).await
}

/// Returns a text as a search compares it.
pub fn folded(text: &str) -> String {
    text.to_lowercase().replace('ё', "е")
}
