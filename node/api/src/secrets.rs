//! Creates the cluster's secret key, and hashes searches for people with it for the audit trail.

use crate::{backend::Backend, platform::Platform};
use okno_domain::{
    directory,
    entity::{EntityRef, Kind},
    level,
    people::{NameQuery, applicant_key},
    registry::AnyCommand,
    typed,
};
use okno_runtime::CaseFilter;
use rand::{RngCore, rngs::OsRng};
use std::time::Instant;

/// The maximum number of hashes of one search.
const HASHES_MAX: usize = 8;
/// The maximum number of characters of a search text that are read.
const TEXT_MAX: usize = 300;

impl Backend {
    /// Returns true if this is a node of a cluster that should have a key and, as far as the node knows, has
    /// none. An empty directory gets no key, so that a new cluster stays empty until it is set up.
    fn lacks_key(&self) -> bool {
        let world = self.query.world();
        world.directory.key().is_none()
            && world.directory.version() > 0
            && matches!(self.platform, Platform::Node(_))
            && level::allows(self.platform.level(), level::ACCESS)
    }

    /// Proposes a random key if the cluster lacks one. The directory retains the first proposal. If the
    /// cluster cannot write, it stays without a key until the next call.
    pub async fn ensure_key(&self) {
        if !self.lacks_key() {
            return;
        }
        let mut bytes = [0; 32];
        OsRng.fill_bytes(&mut bytes);
        let target = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
        let command = AnyCommand::Directory(directory::Command::CreateKey(bytes.into()));
        self.internal_command(target, command, "", self.platform.limits().exchange).await;
        // A follower learns of the commit after its reply.
        let _ = self.platform.read_index(Instant::now() + self.platform.limits().exchange).await;
    }

    /// Returns the hashes under which the audit trail records a search for `text`. The text may be an
    /// applicant's number, a telephone number or a name, and each possible reading has a hash. There are none
    /// while the cluster has no key.
    pub fn search_hashes(&self, text: &str) -> Vec<String> {
        self.hashes_of(terms_of_text(text))
    }

    /// Returns the hash of the person that a filter asks for. It is among the [`Self::search_hashes`] of the
    /// text that the filter was made from.
    pub(crate) fn filter_hashes(&self, filter: &CaseFilter) -> Vec<String> {
        self.hashes_of(term_of(filter).into_iter().collect())
    }

    fn hashes_of(&self, terms: Vec<Vec<u8>>) -> Vec<String> {
        let world = self.query.world();
        let Some(key) = world.directory.key() else { return Vec::new() };
        terms.iter().map(|term| key.search_hash(term)).collect()
    }
}

/// Returns the bytes that identify the person whom a filter asks for, in whichever office.
fn term_of(filter: &CaseFilter) -> Option<Vec<u8>> {
    match filter {
        CaseFilter::Applicant(key) => Some([b"number ".as_slice(), key.as_slice()].concat()),
        CaseFilter::Name { name, .. } => Some(format!("name {}", name.text()).into_bytes()),
        CaseFilter::Phone { phone, .. } => Some(format!("phone {phone}").into_bytes()),
        CaseFilter::Office(_)
        | CaseFilter::State { .. }
        | CaseFilter::Deadline { .. }
        | CaseFilter::Number(_)
        | CaseFilter::Held { .. }
        | CaseFilter::ToForward(_)
        | CaseFilter::Officer(_) => None,
    }
}

fn terms_of_text(text: &str) -> Vec<Vec<u8>> {
    let text: String = text.chars().take(TEXT_MAX).collect();
    let office = String::new;
    let mut filters = Vec::new();
    if text.contains(char::is_alphabetic) {
        filters.extend(NameQuery::parse(&text).map(|name| CaseFilter::Name { office: office(), name }));
    }
    if text.contains(char::is_numeric) {
        let phone = typed::phone_key(&typed::phone(&text));
        filters.extend(phone.map(|phone| CaseFilter::Phone { office: office(), phone }));
        let numbers = std::iter::once(typed::applicant_number(&text)).chain(typed::applicant_numbers(&text));
        filters.extend(numbers.filter_map(|number| applicant_key(&number)).map(CaseFilter::Applicant));
    }
    let mut terms = Vec::new();
    for term in filters.iter().filter_map(term_of) {
        if !terms.contains(&term) && terms.len() < HASHES_MAX {
            terms.push(term);
        }
    }
    terms
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_text_has_the_term_of_the_filter_that_finds_it() {
        let office = || "tikhaya".to_owned();
        let name = NameQuery::parse("Образцова Анна").unwrap();
        for (typed, filter) in [
            ("112-233-445 95", CaseFilter::Applicant(applicant_key("11223344595").unwrap())),
            ("8 (900) 000-00-01", CaseFilter::Phone { office: office(), phone: "9000000001".into() }),
            (" образцова  АННА", CaseFilter::Name { office: office(), name }),
        ] {
            let term = term_of(&filter).unwrap();
            assert!(terms_of_text(typed).contains(&term), "{typed}");
            assert!(!terms_of_text("112-233-445 96").contains(&term), "{typed}");
        }
        assert!(terms_of_text(" — ").is_empty());
    }
}
