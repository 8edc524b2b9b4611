//! The documents that an applicant's details cite, and the values among those details that look mistyped.

use super::{Applicant, IdentityDocument, PowerOfAttorney};
use crate::refusal::FIELD_DOUBTFUL;
use okno_application::typed::{Citation, Phone, name_doubts};

impl Applicant {
    /// Returns the identity documents and documents of authority. Applicants of the same kind have the same
    /// number of them, and a missing one has no number.
    pub fn citations(&self) -> Vec<Citation> {
        let identity = |identity: &Option<IdentityDocument>| {
            identity.as_ref().map_or_else(Citation::default, |one| Citation {
                number: format!("{} {}", one.series, one.number).trim().to_owned(),
                issued_on: one.issued_on,
            })
        };
        let authority =
            |one: &PowerOfAttorney| Citation { number: one.number.clone(), issued_on: one.issued_on };
        match self {
            Self::Person(one) => vec![identity(&one.identity)],
            Self::ForeignPerson(one) => vec![identity(&one.identity)],
            Self::SoleTrader(_) | Self::LegalEntity(_) => Vec::new(),
            Self::ForeignEntityRepresentative(one) => {
                vec![identity(&one.identity), authority(&one.authority)]
            }
            Self::AuthorisedRepresentative(one) => {
                [vec![identity(&one.identity), authority(&one.authority)], one.principal.citations()].concat()
            }
        }
    }

    /// Returns a warning for each name or telephone number that looks mistyped. `path` is the applicant's path
    /// in the request. A decision must not call this: see [`Phone::doubt`].
    pub fn doubts(&self, path: &str) -> Vec<String> {
        let fields = self.fields();
        let names = fields
            .windows(3)
            .filter_map(|name| name.first_chunk::<3>())
            .filter(|[(field, _), _, _]| field.ends_with(".last_name"));
        let names = names
            .flat_map(|name| name.iter().zip(name_doubts(name.each_ref().map(|(_, text)| text.as_str()))));
        let phones = fields.iter().filter(|(field, _)| field.ends_with(".phone"));
        let phones = phones.map(|field| (field, Phone::parse(&field.1).and_then(|phone| phone.doubt())));
        names
            .chain(phones)
            .filter_map(|((field, _), doubt)| {
                Some(format!("{} {path}.{field}: {}", FIELD_DOUBTFUL.code, doubt?.en))
            })
            .collect()
    }
}
