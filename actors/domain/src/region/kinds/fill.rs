//! The sources from which the fields of a data request are prefilled (R-C5).

use super::payers;
use crate::people::{Applicant, BirthDate, Contact, IdentityDocument, PersonName, PostalAddress, Sex};
use okno_application::countries::STATELESS;

/// The fill source for the officer's СНИЛС, which only an administrator can set.
pub(crate) const OFFICER_SNILS: &str = "officer.snils";

const SOURCES: [&str; 33] = [
    "applicant.name",
    "applicant.last_name",
    "applicant.first_name",
    "applicant.middle_name",
    "applicant.birth_date",
    "applicant.birth_place",
    "applicant.sex",
    "applicant.citizenship",
    "applicant.snils",
    "applicant.inn",
    "applicant.kpp",
    "applicant.ogrn",
    "applicant.phone",
    "applicant.email",
    "applicant.address",
    "applicant.document.kind",
    "applicant.document.series",
    "applicant.document.number",
    "applicant.document.issued_on",
    "applicant.document.issued_by",
    "applicant.document.issuer_code",
    "applicant.payers",
    "case.id",
    "case.number",
    "case.service",
    "case.service_name",
    "case.accepted_on",
    "case.result",
    "office.code",
    "office.name",
    "officer.id",
    "officer.name",
    OFFICER_SNILS,
];

/// Returns true if `fill` is a source, or several between commas.
pub(super) fn is_known(fill: &str) -> bool {
    fill.split(',').all(|source| is_source(source.trim()))
}

pub(crate) fn is_source(fill: &str) -> bool {
    let is_address_part = |name| PostalAddress::default().parts().iter().any(|(own, _)| *own == name);
    SOURCES.contains(&fill)
        || fill.strip_prefix("applicant.address.").is_some_and(is_address_part)
        || fill.strip_prefix("answers.").is_some_and(|path| !path.is_empty())
        || days_ago(fill).is_some()
}

pub(crate) fn days_ago(fill: &str) -> Option<u16> {
    match fill.strip_prefix("today")? {
        "" => Some(0),
        days => days.strip_prefix('-')?.parse().ok(),
    }
}

/// The data of an applicant of any kind, flattened for prefilling.
#[derive(Default)]
struct ApplicantData<'a> {
    name: Option<&'a PersonName>,
    born: Option<BirthDate>,
    sex: Option<Sex>,
    birth_place: &'a str,
    citizenship: &'a str,
    snils: &'a str,
    inn: &'a str,
    kpp: &'a str,
    ogrn: &'a str,
    document: Option<&'a IdentityDocument>,
    contact: Option<&'a Contact>,
}

fn known(applicant: &Applicant) -> ApplicantData<'_> {
    match applicant {
        Applicant::Person(one) => ApplicantData {
            name: Some(&one.name),
            born: one.birth_date,
            birth_place: &one.birth_place,
            sex: one.sex,
            citizenship: "RUS",
            snils: &one.snils,
            inn: &one.inn,
            document: one.identity.as_ref(),
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::ForeignPerson(one) => ApplicantData {
            name: Some(&one.name),
            born: one.birth_date,
            birth_place: &one.birth_place,
            sex: one.sex,
            citizenship: if one.citizenship.is_empty() { STATELESS } else { &one.citizenship },
            snils: &one.snils,
            document: one.identity.as_ref(),
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::SoleTrader(one) => ApplicantData {
            name: Some(&one.name),
            inn: &one.inn,
            ogrn: &one.ogrnip,
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::LegalEntity(one) => ApplicantData {
            inn: &one.inn,
            kpp: &one.kpp,
            ogrn: &one.ogrn,
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::ForeignEntityRepresentative(one) => {
            ApplicantData { contact: Some(&one.contact), ..ApplicantData::default() }
        }
        Applicant::AuthorisedRepresentative(_) => ApplicantData::default(),
    }
}

/// Returns the value of the source `applicant.<what>`. A representative gives the principal's.
pub fn of_applicant(applicant: &Applicant, what: &str) -> Option<String> {
    let applicant = match applicant {
        Applicant::AuthorisedRepresentative(one) => &one.principal,
        own => own,
    };
    let known = known(applicant);
    Some(match what {
        "name" => applicant.display_name(),
        "last_name" => known.name?.last_name.clone(),
        "first_name" => known.name?.first_name.clone(),
        "middle_name" => known.name?.middle_name.clone(),
        "birth_date" => known.born?.to_string(),
        "birth_place" => known.birth_place.to_owned(),
        "citizenship" => known.citizenship.to_owned(),
        "snils" => known.snils.to_owned(),
        "inn" => known.inn.to_owned(),
        "kpp" => known.kpp.to_owned(),
        "ogrn" => known.ogrn.to_owned(),
        "phone" => known.contact?.phone.clone(),
        "email" => known.contact?.email.clone(),
        "address" => known.contact?.address.clone(),
        "document.kind" => known.document?.kind.clone(),
        "document.series" => known.document?.series.clone(),
        "document.number" => known.document?.number.clone(),
        "document.issued_on" => known.document?.issued_on?.to_string(),
        "document.issued_by" => known.document?.issued_by.clone(),
        "document.issuer_code" => known.document?.issuer_code.clone(),
        "sex" => known.sex?.name().to_owned(),
        "payers" => payers::of(applicant),
        _ => {
            let (name, address) = (what.strip_prefix("address.")?, known.contact?.address_parts.as_ref()?);
            address.parts().into_iter().find(|(own, _)| *own == name)?.1.to_owned()
        }
    })
}
