//! Applicants (R-C10): citizens, non-citizens, sole traders, legal entities, representatives of foreign legal
//! entities, and authorised representatives: attorneys, parents, guardians and directors.
//!
//! A missing optional text is an empty string. Identifiers are stored as entered, and [`applicant_key`]
//! compares only their letters and digits. Validation is in `crate::validators` and `crate::case::check`.
//!
//! `fields` maps an applicant to form fields, and `search` builds the keys for searching by name.

mod birth;
mod fields;
mod papers;
mod party;
mod search;

pub use fields::{field_label, field_value};
pub use okno_application::{party::RepresentationBasis, typed::BirthDate};
pub use party::{PostalAddress, Sex};
pub use search::{NameKey, NameQuery};

use crate::{rows::ApplicantKey, since::Since};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// A person's name. Somebody with a single name has it as the last or the first name, as their document does.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PersonName {
    pub last_name: String,
    pub first_name: String,
    /// Patronymic; empty when there is none.
    pub middle_name: String,
}

/// An identity document. `kind` is a code of [`crate::typed::DOCUMENT_KINDS`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct IdentityDocument {
    pub kind: String,
    pub series: String,
    pub number: String,
    pub issued_on: Option<Date>,
    pub issued_by: String,
    /// The code of the issuing office, such as `770-001`.
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub issuer_code: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Contact {
    pub phone: String,
    pub email: String,
    pub address: String,
    /// The address in parts. `address` then holds it as one line ([`PostalAddress::line`]).
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub address_parts: Option<Box<PostalAddress>>,
}

/// An applicant who is a Russian citizen.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Person {
    pub name: PersonName,
    #[serde(with = "birth")]
    pub birth_date: Option<BirthDate>,
    pub snils: String,
    pub inn: String,
    pub identity: Option<IdentityDocument>,
    pub contact: Contact,
    /// The place of birth, as written in the passport.
    #[serde(with = "Since::<4>")]
    pub birth_place: String,
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub sex: Option<Sex>,
    /// See [`Applicant::role`].
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub role: String,
}

/// An applicant who is a foreign national or stateless.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ForeignPerson {
    pub name: PersonName,
    #[serde(with = "birth")]
    pub birth_date: Option<BirthDate>,
    /// The country of citizenship (ISO 3166-1 alpha-3). Empty or `XXA` for a stateless person.
    pub citizenship: String,
    pub identity: Option<IdentityDocument>,
    pub snils: String,
    pub contact: Contact,
    /// The place of birth, as written in the identity document.
    #[serde(with = "Since::<4>")]
    pub birth_place: String,
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub sex: Option<Sex>,
    /// See [`Applicant::role`].
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub role: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SoleTrader {
    pub name: PersonName,
    pub inn: String,
    pub ogrnip: String,
    pub contact: Contact,
    /// See [`Applicant::role`].
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub role: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LegalEntity {
    pub name: String,
    pub inn: String,
    pub kpp: String,
    pub ogrn: String,
    /// The person who may act for the legal entity without a power of attorney.
    pub head: PersonName,
    pub head_position: String,
    pub contact: Contact,
    /// See [`Applicant::role`].
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub role: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PowerOfAttorney {
    pub number: String,
    pub issued_on: Option<Date>,
    /// The last day of validity, or `None` if the document states none.
    pub valid_until: Option<Date>,
    pub certified_by: String,
}

/// A person who applies on behalf of a foreign legal entity.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ForeignEntityRepresentative {
    pub name: PersonName,
    pub identity: Option<IdentityDocument>,
    /// The legal entity that is represented.
    pub organisation: String,
    /// The legal entity's country (ISO 3166-1 alpha-3).
    pub country: String,
    pub registration_number: String,
    pub authority: PowerOfAttorney,
    pub contact: Contact,
    /// See [`Applicant::role`].
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub role: String,
}

/// A person who acts for the applicant in `principal`. `authority` is the document that fits `basis`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorisedRepresentative {
    pub name: PersonName,
    pub snils: String,
    pub identity: Option<IdentityDocument>,
    pub authority: PowerOfAttorney,
    pub contact: Contact,
    /// The represented applicant. Another authorised representative here is refused with `APPLICANT_INVALID`.
    pub principal: Box<Applicant>,
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub basis: RepresentationBasis,
    /// See [`Applicant::role`].
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub role: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Applicant {
    Person(Person),
    ForeignPerson(ForeignPerson),
    SoleTrader(SoleTrader),
    LegalEntity(LegalEntity),
    ForeignEntityRepresentative(ForeignEntityRepresentative),
    AuthorisedRepresentative(AuthorisedRepresentative),
}

impl Applicant {
    /// Returns the kind of applicant that determines eligibility for a service. For a representative, it is
    /// the principal's kind.
    pub fn receiver_kind(&self) -> ReceiverKind {
        match self {
            Self::Person(_) => ReceiverKind::Person,
            Self::ForeignPerson(_) => ReceiverKind::NonCitizen,
            Self::SoleTrader(_) => ReceiverKind::SoleTrader,
            Self::LegalEntity(_) => ReceiverKind::LegalEntity,
            Self::ForeignEntityRepresentative(_) => ReceiverKind::ForeignLegalEntity,
            Self::AuthorisedRepresentative(representative) => representative.principal.receiver_kind(),
        }
    }

    /// Returns the applicant's name for lists. For a representative, it is the principal's name.
    pub fn display_name(&self) -> String {
        match self {
            Self::Person(person) => person.name.display(),
            Self::ForeignPerson(person) => person.name.display(),
            Self::SoleTrader(trader) => trader.name.display(),
            Self::LegalEntity(entity) => entity.name.clone(),
            Self::ForeignEntityRepresentative(representative) => representative.organisation.clone(),
            Self::AuthorisedRepresentative(representative) => representative.principal.display_name(),
        }
    }

    /// Returns the name of whoever comes to the office, which is the representative if there is one.
    pub fn visitor_name(&self) -> String {
        match self {
            Self::ForeignEntityRepresentative(representative) => representative.name.display(),
            Self::AuthorisedRepresentative(representative) => representative.name.display(),
            own => own.display_name(),
        }
    }

    /// Returns the identifiers by which the applicant can be found, most reliable first. A representative's
    /// come after the principal's.
    pub fn identifiers(&self) -> Vec<String> {
        let mut found = Vec::new();
        self.collect_identifiers(&mut found);
        found.retain(|text| !text.is_empty());
        found
    }

    fn collect_identifiers(&self, into: &mut Vec<String>) {
        match self {
            Self::Person(person) => {
                into.extend([person.snils.clone(), joined(person.identity.as_ref()), person.inn.clone()]);
            }
            Self::ForeignPerson(person) => {
                into.extend([joined(person.identity.as_ref()), person.snils.clone()])
            }
            Self::SoleTrader(trader) => into.extend([trader.inn.clone(), trader.ogrnip.clone()]),
            Self::LegalEntity(entity) => into.extend([entity.inn.clone(), entity.ogrn.clone()]),
            Self::ForeignEntityRepresentative(representative) => {
                into.extend([
                    representative.registration_number.clone(),
                    joined(representative.identity.as_ref()),
                ]);
            }
            Self::AuthorisedRepresentative(representative) => {
                // Validated input nests only once. Do not follow deeper nesting in other input.
                if !matches!(*representative.principal, Self::AuthorisedRepresentative(_)) {
                    representative.principal.collect_identifiers(into);
                }
                into.extend([representative.snils.clone(), joined(representative.identity.as_ref())]);
            }
        }
    }
}

impl PersonName {
    pub fn display(&self) -> String {
        let mut text = self.last_name.clone();
        for part in [&self.first_name, &self.middle_name] {
            if !part.is_empty() {
                if !text.is_empty() {
                    text.push(' ');
                }
                text.push_str(part);
            }
        }
        text
    }
}

fn joined(identity: Option<&IdentityDocument>) -> String {
    identity.map_or_else(String::new, |document| format!("{}{}", document.series, document.number))
}

/// Returns the index key for an applicant's cases, given a СНИЛС, ИНН, ОГРН, or the series and number of an
/// identity document. Only letters and digits count. The key is hashed, because logs and tools display keys
/// and must not reveal personal data. Returns `None` if the text has no letter or digit.
pub fn applicant_key(text: &str) -> Option<ApplicantKey> {
    let mut non_empty = false;
    let mut hash = Sha256::new();
    hash.update(b"okno/applicant/1");
    let mut buffer = [0; 4];
    for ch in text.chars().filter(|ch| ch.is_alphanumeric()).flat_map(char::to_uppercase) {
        non_empty = true;
        hash.update(ch.encode_utf8(&mut buffer).as_bytes());
    }
    let mut key = ApplicantKey::default();
    key.copy_from_slice(&hash.finalize()[..16]);
    non_empty.then_some(key)
}

/// A kind of applicant who may receive a service (R-C10). A representative acts for one of these and is not a
/// separate kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ReceiverKind {
    /// A citizen of Russia.
    Person,
    /// A foreign citizen or a stateless person.
    NonCitizen,
    SoleTrader,
    LegalEntity,
    ForeignLegalEntity,
}

impl ReceiverKind {
    pub const ALL: [ReceiverKind; 5] = [
        ReceiverKind::Person,
        ReceiverKind::NonCitizen,
        ReceiverKind::SoleTrader,
        ReceiverKind::LegalEntity,
        ReceiverKind::ForeignLegalEntity,
    ];

    pub fn name(self) -> &'static str {
        match self {
            ReceiverKind::Person => "person",
            ReceiverKind::NonCitizen => "non_citizen",
            ReceiverKind::SoleTrader => "sole_trader",
            ReceiverKind::LegalEntity => "legal_entity",
            ReceiverKind::ForeignLegalEntity => "foreign_legal_entity",
        }
    }
}

/// Returns a key in the applicants' index that no search for an applicant produces. It serves the numbers and last names of
/// former parties, and payments.
pub fn hidden_key(text: &str) -> Option<ApplicantKey> {
    applicant_key(&crate::typed::name_key(text)).map(|key| key.map(|byte| !byte))
}
