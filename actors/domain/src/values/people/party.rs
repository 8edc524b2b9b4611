//! What an applicant has as a party to a case: a role, a sex and an address in parts.

use super::{Applicant, BirthDate, Contact, IdentityDocument, RepresentationBasis};
use okno_application::party::Principal;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sex {
    Male,
    Female,
}

impl Sex {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Male => "male",
            Self::Female => "female",
        }
    }
}

/// An address in Russia, in the parts that the state address register (ГАР) uses.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PostalAddress {
    pub postcode: String,
    pub region: String,
    pub district: String,
    pub locality: String,
    pub street: String,
    pub house: String,
    pub building: String,
    pub flat: String,
    /// The id (GUID) of the address in ГАР, or empty.
    pub gar_id: String,
}

impl PostalAddress {
    /// Returns every part with its field name.
    pub fn parts(&self) -> [(&'static str, &str); 9] {
        [
            ("postcode", &self.postcode),
            ("region", &self.region),
            ("district", &self.district),
            ("locality", &self.locality),
            ("street", &self.street),
            ("house", &self.house),
            ("building", &self.building),
            ("flat", &self.flat),
            ("gar_id", &self.gar_id),
        ]
    }

    /// Returns the address as one line. A bare number of a house, building or flat gets its abbreviation.
    pub fn line(&self) -> String {
        let mut words: Vec<String> = Vec::new();
        for (name, text) in self.parts() {
            let text = text.trim();
            let prefix = match name {
                "gar_id" => continue,
                _ if !text.starts_with(|first: char| first.is_ascii_digit()) => "",
                "house" => "д. ",
                "building" => "корп. ",
                "flat" => "кв. ",
                _ => "",
            };
            let word = format!("{prefix}{text}");
            // A city of federal significance is both the region and the locality.
            if !text.is_empty() && words.last() != Some(&word) {
                words.push(word);
            }
        }
        words.join(", ")
    }
}

impl Applicant {
    /// Returns the code of the party's role in the case, or an empty string.
    pub fn role(&self) -> &str {
        match self {
            Self::Person(one) => &one.role,
            Self::ForeignPerson(one) => &one.role,
            Self::SoleTrader(one) => &one.role,
            Self::LegalEntity(one) => &one.role,
            Self::ForeignEntityRepresentative(one) => &one.role,
            Self::AuthorisedRepresentative(one) => &one.role,
        }
    }

    /// Returns the applicant with this role. The role of a represented party belongs to the representative.
    #[must_use]
    pub fn with_role(mut self, role: impl Into<String>) -> Self {
        *match &mut self {
            Self::Person(one) => &mut one.role,
            Self::ForeignPerson(one) => &mut one.role,
            Self::SoleTrader(one) => &mut one.role,
            Self::LegalEntity(one) => &mut one.role,
            Self::ForeignEntityRepresentative(one) => &mut one.role,
            Self::AuthorisedRepresentative(one) => &mut one.role,
        } = role.into();
        self
    }

    /// Returns the party that the case is for, as the shared rules see it.
    pub fn principal(&self) -> Principal {
        match self {
            Self::Person(_) | Self::ForeignPerson(_) => Principal::Person(self.birth_date()),
            Self::SoleTrader(_) => Principal::SoleTrader,
            Self::LegalEntity(_) | Self::ForeignEntityRepresentative(_) => Principal::Organisation,
            Self::AuthorisedRepresentative(one) => one.principal.principal(),
        }
    }

    /// Returns the date of birth of a person who is not represented.
    pub const fn birth_date(&self) -> Option<BirthDate> {
        match self {
            Self::Person(one) => one.birth_date,
            Self::ForeignPerson(one) => one.birth_date,
            Self::SoleTrader(_)
            | Self::LegalEntity(_)
            | Self::ForeignEntityRepresentative(_)
            | Self::AuthorisedRepresentative(_) => None,
        }
    }

    /// Takes the fields of feature level 9 from `stored`, for a client that does not know them. A field that describes a
    /// replaced address or document is not taken.
    pub(crate) fn restore_later_fields(&mut self, stored: &Self) {
        let address = |own: &mut Contact, stored: &Contact| {
            if own.address == stored.address {
                own.address_parts.clone_from(&stored.address_parts);
            }
        };
        let issuer = |own: &mut Option<IdentityDocument>, stored: &Option<IdentityDocument>| {
            if let (Some(own), Some(stored)) = (own, stored)
                && (own.number == stored.number || own.issued_by == stored.issued_by)
            {
                own.issuer_code.clone_from(&stored.issuer_code);
            }
        };
        match (self, stored) {
            (Self::Person(own), Self::Person(stored)) => {
                own.sex = stored.sex;
                address(&mut own.contact, &stored.contact);
                issuer(&mut own.identity, &stored.identity);
            }
            (Self::ForeignPerson(own), Self::ForeignPerson(stored)) => {
                own.sex = stored.sex;
                address(&mut own.contact, &stored.contact);
                issuer(&mut own.identity, &stored.identity);
            }
            (Self::SoleTrader(own), Self::SoleTrader(stored)) => address(&mut own.contact, &stored.contact),
            (Self::LegalEntity(own), Self::LegalEntity(stored)) => address(&mut own.contact, &stored.contact),
            (Self::ForeignEntityRepresentative(own), Self::ForeignEntityRepresentative(stored)) => {
                address(&mut own.contact, &stored.contact);
                issuer(&mut own.identity, &stored.identity);
            }
            (Self::AuthorisedRepresentative(own), Self::AuthorisedRepresentative(stored)) => {
                own.basis = stored.basis;
                address(&mut own.contact, &stored.contact);
                issuer(&mut own.identity, &stored.identity);
                own.principal.restore_later_fields(&stored.principal);
            }
            _ => {}
        }
    }

    /// Returns true if the applicant has a role, or a field that [`Self::restore_later_fields`] takes.
    pub(crate) fn has_later_fields(&self) -> bool {
        let is_later = |path: &str| {
            ["sex", "issuer_code", "address_parts", "role"].iter().any(|name| path.contains(name))
        };
        self.fields().iter().any(|(path, text)| !text.is_empty() && is_later(path))
            || matches!(self, Self::AuthorisedRepresentative(one) if one.basis != RepresentationBasis::Attorney)
    }
}
