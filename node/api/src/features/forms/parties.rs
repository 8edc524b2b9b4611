//! Builds the template data of a case's parties and their representatives.

use crate::written::{day, joined};
use okno_application::typed::{BirthDate, DocumentKind};
use okno_domain::{
    catalogue::PartyRole,
    level,
    people::{Applicant, Contact, IdentityDocument, PersonName, PowerOfAttorney, RepresentationBasis, Sex},
};
use okno_templates::data;

/// Prefixes `text` with `word`, or returns an empty string if `text` is empty.
fn prefixed(word: &str, text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{word} {text}") }
}

fn document(document: &IdentityDocument) -> data::IdentityDocument {
    let kind = match DocumentKind::of(&document.kind) {
        Some(kind) if kind.code == "passport" => "паспорт".to_owned(),
        Some(kind) if kind.code != "other" => {
            let mut letters = kind.russian.chars();
            letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
        }
        _ => "документ".to_owned(),
    };
    data::IdentityDocument {
        kind,
        series: document.series.clone(),
        number: document.number.clone(),
        issued_on: day(document.issued_on),
        issued_by: document.issued_by.clone(),
        issuer_code: document.issuer_code.clone(),
    }
}

fn identity(document: &data::IdentityDocument) -> String {
    joined([
        prefixed(&document.kind, format!("{} {}", document.series, document.number).trim()),
        prefixed("выдан", &joined([document.issued_on.clone(), document.issued_by.clone()])),
        prefixed("код подразделения", &document.issuer_code),
    ])
}

/// Describes the capacity in which a representative acts, with the document that proves it.
fn authority(basis: RepresentationBasis, power: &PowerOfAttorney) -> String {
    let (capacity, paper, issuer) = match basis {
        RepresentationBasis::Attorney => ("", "доверенность", "удостоверил(а)"),
        RepresentationBasis::Parent => ("родитель", "свидетельство о рождении", "выдано"),
        RepresentationBasis::Guardian => ("опекун (попечитель)", "акт о назначении", "выдан"),
        RepresentationBasis::Director => ("руководитель", "решение о назначении", "принято"),
    };
    joined([
        capacity.to_owned(),
        format!("{paper} {}", prefixed("№", &power.number)).trim().to_owned(),
        prefixed("от", &day(power.issued_on)),
        prefixed("действует по", &day(power.valid_until)),
        prefixed(issuer, &power.certified_by),
    ])
}

fn party(name: String, contact: &Contact) -> data::Party {
    let parts = contact.address_parts.as_deref().cloned().unwrap_or_default();
    data::Party {
        name,
        phone: contact.phone.clone(),
        email: contact.email.clone(),
        address: contact.address.clone(),
        address_parts: data::Address {
            postcode: parts.postcode,
            region: parts.region,
            district: parts.district,
            locality: parts.locality,
            street: parts.street,
            house: parts.house,
            building: parts.building,
            flat: parts.flat,
        },
        ..Default::default()
    }
}

fn person(name: &PersonName, papers: Option<&IdentityDocument>, contact: &Contact) -> data::Party {
    let document = papers.map(document).unwrap_or_default();
    data::Party {
        surname: name.last_name.clone(),
        given_name: name.first_name.clone(),
        patronymic: name.middle_name.clone(),
        identity: identity(&document),
        document,
        ..party(name.display(), contact)
    }
}

fn sex(sex: Option<Sex>) -> String {
    okno_application::party::by_path("sex").zip(sex).map_or("", |(field, sex)| field.word(sex.name())).into()
}

/// Returns a party's data. `roles` are those of the case's service.
pub fn applicant(applicant: &Applicant, roles: &[PartyRole]) -> data::Applicant {
    let name = applicant.display_name();
    let unrepresented = |party| (party, data::Party::default(), String::new());
    let (mut party, mut representative, acts_by) = match applicant {
        Applicant::Person(one) => unrepresented(data::Party {
            name,
            birth_date: one.birth_date.map(BirthDate::written).unwrap_or_default(),
            birth_place: one.birth_place.clone(),
            sex: sex(one.sex),
            snils: one.snils.clone(),
            inn: one.inn.clone(),
            ..person(&one.name, one.identity.as_ref(), &one.contact)
        }),
        Applicant::ForeignPerson(one) => unrepresented(data::Party {
            name,
            birth_date: one.birth_date.map(BirthDate::written).unwrap_or_default(),
            birth_place: one.birth_place.clone(),
            sex: sex(one.sex),
            snils: one.snils.clone(),
            ..person(&one.name, one.identity.as_ref(), &one.contact)
        }),
        Applicant::SoleTrader(one) => unrepresented(data::Party {
            name,
            inn: one.inn.clone(),
            ogrn: one.ogrnip.clone(),
            ..person(&one.name, None, &one.contact)
        }),
        Applicant::LegalEntity(one) => (
            data::Party {
                inn: one.inn.clone(),
                kpp: one.kpp.clone(),
                ogrn: one.ogrn.clone(),
                ..party(name, &one.contact)
            },
            person(&one.head, None, &Contact::default()),
            one.head_position.clone(),
        ),
        Applicant::ForeignEntityRepresentative(one) => (
            data::Party { name, ogrn: one.registration_number.clone(), ..Default::default() },
            person(&one.name, one.identity.as_ref(), &one.contact),
            authority(RepresentationBasis::Attorney, &one.authority),
        ),
        Applicant::AuthorisedRepresentative(one) => (
            self::applicant(&one.principal, &[]).party,
            data::Party {
                snils: one.snils.clone(),
                ..person(&one.name, one.identity.as_ref(), &one.contact)
            },
            authority(one.basis, &one.authority),
        ),
    };
    let own = if matches!(applicant, Applicant::AuthorisedRepresentative(_)) {
        &mut representative
    } else {
        &mut party
    };
    for field in okno_application::party::fields().filter(|field| field.level > level::SERVICES) {
        let stored = applicant.fields().into_iter().find(|(path, _)| path == field.path);
        own.later.extend(stored.map(|(_, text)| (field.blank.to_owned(), field.word(&text).to_owned())));
    }
    let signs = if representative.name.is_empty() { &party.name } else { &representative.name }.clone();
    let role_code = applicant.role().to_owned();
    let role =
        roles.iter().find(|role| role.code == role_code).map_or(&role_code, |role| &role.name.ru).clone();
    data::Applicant { party, representative, acts_by, signs, role, role_code }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_representative_is_printed_with_the_document_that_fits() {
        let power = PowerOfAttorney { number: "7".into(), ..Default::default() };
        assert_eq!(authority(RepresentationBasis::Attorney, &power), "доверенность № 7");
        assert_eq!(
            authority(RepresentationBasis::Guardian, &power),
            "опекун (попечитель), акт о назначении № 7"
        );
        assert_eq!(
            authority(RepresentationBasis::Parent, &PowerOfAttorney::default()),
            "родитель, свидетельство о рождении"
        );
    }
}
