//! Converts applicants between protobuf and domain types (R-C10).

use crate::{
    failure::Failure,
    wire::{Converted, date_opt, date_text, from_wire, to_wire, wire_enum},
};
use okno_application::{countries, typed as shared};
use okno_domain::{people as domain, typed};
use okno_proto::v1;
use std::sync::Arc;

wire_enum! { domain::Sex = v1::Sex { Male, Female } }
wire_enum! {
    domain::RepresentationBasis = v1::RepresentationBasis {
        Attorney, Parent, Guardian, Director,
    }, Unspecified => Attorney
}

/// Converts the applicants of a case from protobuf.
pub fn applicants_from(applicants: Vec<v1::Applicant>) -> Converted<Vec<Arc<domain::Applicant>>> {
    let one = |(n, applicant)| applicant_from(&format!("applicants[{n}]"), applicant).map(Arc::new);
    applicants.into_iter().enumerate().map(one).collect()
}

/// Converts an applicant from protobuf and normalizes its typed fields. `path` is the field path used in
/// errors.
pub fn applicant_from(path: &str, applicant: v1::Applicant) -> Converted<domain::Applicant> {
    use v1::applicant::Kind;
    let kind = applicant.kind.ok_or_else(|| {
        Failure::field(
            path,
            "ожидается один из видов заявителя",
            "expected one of person, foreign_person, sole_trader, legal_entity, \
             foreign_entity_representative, authorised_representative",
        )
    })?;
    let role = typed::code(&applicant.role);
    Ok(match kind {
        Kind::Person(person) => domain::Applicant::Person(domain::Person {
            name: name_from(person.name),
            birth_date: birth_from(&format!("{path}.person.birth_date"), &person.birth_date)?,
            snils: typed::separated(shared::optional(&person.snils)),
            inn: typed::digits(shared::optional(&person.inn)),
            birth_place: typed::line(&person.birth_place),
            identity: identity_from(&format!("{path}.person.identity"), person.identity)?,
            contact: contact_from(person.contact),
            sex: from_wire(&format!("{path}.person.sex"), person.sex)?,
            role,
        }),
        Kind::ForeignPerson(person) => domain::Applicant::ForeignPerson(domain::ForeignPerson {
            name: name_from(person.name),
            birth_date: birth_from(&format!("{path}.foreign_person.birth_date"), &person.birth_date)?,
            citizenship: country_from(&person.citizenship),
            birth_place: typed::line(&person.birth_place),
            identity: identity_from(&format!("{path}.foreign_person.identity"), person.identity)?,
            snils: typed::separated(shared::optional(&person.snils)),
            contact: contact_from(person.contact),
            sex: from_wire(&format!("{path}.foreign_person.sex"), person.sex)?,
            role,
        }),
        Kind::SoleTrader(trader) => domain::Applicant::SoleTrader(domain::SoleTrader {
            name: name_from(trader.name),
            inn: typed::digits(&trader.inn),
            ogrnip: typed::digits(&trader.ogrnip),
            contact: contact_from(trader.contact),
            role,
        }),
        Kind::LegalEntity(entity) => domain::Applicant::LegalEntity(domain::LegalEntity {
            name: typed::line(&entity.name),
            inn: typed::digits(&entity.inn),
            kpp: shared::kpp(&entity.kpp).unwrap_or_else(|| typed::digits(shared::optional(&entity.kpp))),
            ogrn: typed::digits(&entity.ogrn),
            head: name_from(entity.head),
            head_position: typed::line(&entity.head_position),
            contact: contact_from(entity.contact),
            role,
        }),
        Kind::ForeignEntityRepresentative(one) => {
            let path = format!("{path}.foreign_entity_representative");
            domain::Applicant::ForeignEntityRepresentative(domain::ForeignEntityRepresentative {
                name: name_from(one.name),
                identity: identity_from(&format!("{path}.identity"), one.identity)?,
                organisation: typed::line(&one.organisation),
                country: country_from(&one.country),
                registration_number: shared::document_number("other", &one.registration_number),
                authority: authority_from(&format!("{path}.authority"), one.authority)?,
                contact: contact_from(one.contact),
                role,
            })
        }
        Kind::AuthorisedRepresentative(one) => {
            let path = format!("{path}.authorised_representative");
            let principal = one.principal.ok_or_else(|| {
                Failure::field(&format!("{path}.principal"), "обязательное поле", "required")
            })?;
            // The decoder bounds the depth; the domain refuses representatives of representatives.
            let principal = applicant_from(&format!("{path}.principal"), *principal)?;
            domain::Applicant::AuthorisedRepresentative(domain::AuthorisedRepresentative {
                name: name_from(one.name),
                snils: typed::separated(shared::optional(&one.snils)),
                identity: identity_from(&format!("{path}.identity"), one.identity)?,
                authority: authority_from(&format!("{path}.authority"), one.authority)?,
                contact: contact_from(one.contact),
                principal: Box::new(principal.with_role("")),
                basis: from_wire(&format!("{path}.basis"), one.basis)?,
                role,
            })
        }
    })
}

pub fn applicant(applicant: &domain::Applicant) -> v1::Applicant {
    use v1::applicant::Kind;
    let kind = match applicant {
        domain::Applicant::Person(person) => Kind::Person(v1::Person {
            name: name(&person.name),
            birth_date: person.birth_date.map(|born| born.to_string()).unwrap_or_default(),
            snils: person.snils.clone(),
            inn: person.inn.clone(),
            birth_place: person.birth_place.clone(),
            identity: identity(person.identity.as_ref()),
            contact: contact(&person.contact),
            sex: to_wire(&person.sex),
        }),
        domain::Applicant::ForeignPerson(person) => Kind::ForeignPerson(v1::ForeignPerson {
            name: name(&person.name),
            birth_date: person.birth_date.map(|born| born.to_string()).unwrap_or_default(),
            citizenship: person.citizenship.clone(),
            birth_place: person.birth_place.clone(),
            identity: identity(person.identity.as_ref()),
            snils: person.snils.clone(),
            contact: contact(&person.contact),
            sex: to_wire(&person.sex),
        }),
        domain::Applicant::SoleTrader(trader) => Kind::SoleTrader(v1::SoleTrader {
            name: name(&trader.name),
            inn: trader.inn.clone(),
            ogrnip: trader.ogrnip.clone(),
            contact: contact(&trader.contact),
        }),
        domain::Applicant::LegalEntity(entity) => Kind::LegalEntity(v1::LegalEntity {
            name: entity.name.clone(),
            inn: entity.inn.clone(),
            kpp: entity.kpp.clone(),
            ogrn: entity.ogrn.clone(),
            head: name(&entity.head),
            head_position: entity.head_position.clone(),
            contact: contact(&entity.contact),
        }),
        domain::Applicant::ForeignEntityRepresentative(one) => {
            Kind::ForeignEntityRepresentative(v1::ForeignEntityRepresentative {
                name: name(&one.name),
                identity: identity(one.identity.as_ref()),
                organisation: one.organisation.clone(),
                country: one.country.clone(),
                registration_number: one.registration_number.clone(),
                authority: authority(&one.authority),
                contact: contact(&one.contact),
            })
        }
        domain::Applicant::AuthorisedRepresentative(one) => {
            Kind::AuthorisedRepresentative(Box::new(v1::AuthorisedRepresentative {
                name: name(&one.name),
                snils: one.snils.clone(),
                identity: identity(one.identity.as_ref()),
                authority: authority(&one.authority),
                contact: contact(&one.contact),
                principal: Some(Box::new(self::applicant(&one.principal))),
                basis: to_wire(&one.basis),
            }))
        }
    };
    v1::Applicant { kind: Some(kind), role: applicant.role().to_owned() }
}

/// Returns the warnings about values that are stored as given, but look mistyped.
pub fn doubts(applicants: &[Arc<domain::Applicant>]) -> Vec<String> {
    applicants
        .iter()
        .enumerate()
        .flat_map(|(n, applicant)| applicant.doubts(&format!("applicants[{n}]")))
        .collect()
}

/// Converts a country's name or code to its three-letter code. The domain refuses any other text.
fn country_from(text: &str) -> String {
    countries::code(text).map_or_else(|| typed::code(text).to_uppercase(), str::to_owned)
}

fn birth_from(path: &str, text: &str) -> Converted<Option<domain::BirthDate>> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    domain::BirthDate::parse(text).map(Some).ok_or_else(|| {
        Failure::field(
            path,
            "ожидается дата вида 1990-02-03 или 03.02.1990, год четырьмя цифрами; если день и месяц неизвестны, 00.00.1950",
            "expected a date such as 1990-02-03 or 03.02.1990, with four digits for the year, or 00.00.1950 if the day and month are unknown",
        )
    })
}

fn name_from(name: Option<v1::PersonName>) -> domain::PersonName {
    let name = name.unwrap_or_default();
    let [last_name, first_name, middle_name] =
        shared::person_name([&name.last_name, &name.first_name, &name.middle_name]);
    domain::PersonName { last_name, first_name, middle_name }
}

fn name(name: &domain::PersonName) -> Option<v1::PersonName> {
    Some(v1::PersonName {
        last_name: name.last_name.clone(),
        first_name: name.first_name.clone(),
        middle_name: name.middle_name.clone(),
    })
}

fn identity_from(
    path: &str,
    document: Option<v1::IdentityDocument>,
) -> Converted<Option<domain::IdentityDocument>> {
    let Some(document) = document else { return Ok(None) };
    let kind =
        typed::resolve(&document.kind, typed::DOCUMENT_KINDS.map(|kind| kind.code)).unwrap_or(&document.kind);
    Ok(Some(domain::IdentityDocument {
        kind: kind.to_owned(),
        series: shared::series(kind, &document.series),
        number: shared::document_number(kind, &document.number),
        issued_on: date_opt(&format!("{path}.issued_on"), &document.issued_on)?,
        issued_by: typed::line(&document.issued_by),
        issuer_code: shared::issuer_code(&document.issuer_code)
            .unwrap_or_else(|| typed::line(&document.issuer_code)),
    }))
}

fn identity(document: Option<&domain::IdentityDocument>) -> Option<v1::IdentityDocument> {
    document.map(|document| v1::IdentityDocument {
        kind: document.kind.clone(),
        series: document.series.clone(),
        number: document.number.clone(),
        issued_on: date_text(document.issued_on),
        issued_by: document.issued_by.clone(),
        issuer_code: document.issuer_code.clone(),
    })
}

fn contact_from(contact: Option<v1::Contact>) -> domain::Contact {
    let contact = contact.unwrap_or_default();
    let parts = contact.address_parts.as_ref().map(address_from);
    let parts = parts.filter(|parts| *parts != domain::PostalAddress::default());
    let address = match (typed::line(&contact.address), &parts) {
        (line, Some(parts)) if line.is_empty() => parts.line(),
        (line, _) => line,
    };
    domain::Contact {
        phone: typed::phone(shared::optional(&contact.phone)),
        email: typed::email(shared::optional(&contact.email)),
        address,
        address_parts: parts.map(Box::new),
    }
}

fn address_from(address: &v1::PostalAddress) -> domain::PostalAddress {
    domain::PostalAddress {
        postcode: typed::digits(&address.postcode),
        region: typed::line(&address.region),
        district: typed::line(&address.district),
        locality: typed::line(&address.locality),
        street: typed::line(&address.street),
        house: typed::line(&address.house),
        building: typed::line(&address.building),
        flat: typed::line(&address.flat),
        gar_id: typed::code(&address.gar_id).to_lowercase(),
    }
}

fn address(address: &domain::PostalAddress) -> v1::PostalAddress {
    let domain::PostalAddress { postcode, region, district, locality, street, house, building, flat, gar_id } =
        address.clone();
    v1::PostalAddress { postcode, region, district, locality, street, house, building, flat, gar_id }
}

fn contact(contact: &domain::Contact) -> Option<v1::Contact> {
    (*contact != domain::Contact::default()).then(|| v1::Contact {
        phone: contact.phone.clone(),
        email: contact.email.clone(),
        address: contact.address.clone(),
        address_parts: contact.address_parts.as_deref().map(address),
    })
}

fn authority_from(path: &str, power: Option<v1::PowerOfAttorney>) -> Converted<domain::PowerOfAttorney> {
    let power = power.unwrap_or_default();
    Ok(domain::PowerOfAttorney {
        number: typed::line(&power.number),
        issued_on: date_opt(&format!("{path}.issued_on"), &power.issued_on)?,
        valid_until: date_opt(&format!("{path}.valid_until"), &power.valid_until)?,
        certified_by: typed::line(&power.certified_by),
    })
}

fn authority(power: &domain::PowerOfAttorney) -> Option<v1::PowerOfAttorney> {
    Some(v1::PowerOfAttorney {
        number: power.number.clone(),
        issued_on: date_text(power.issued_on),
        valid_until: date_text(power.valid_until),
        certified_by: power.certified_by.clone(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn person() -> domain::Applicant {
        domain::Applicant::Person(domain::Person {
            name: domain::PersonName { last_name: "Примерова".into(), ..Default::default() },
            birth_date: Some(jiff::civil::date(1990, 2, 3).into()),
            snils: "112-233-445 95".into(),
            birth_place: "с. Вымышленное".into(),
            ..Default::default()
        })
    }

    #[test]
    fn every_applicant_kind_round_trips() {
        for one in [
            person(),
            domain::Applicant::ForeignPerson(domain::ForeignPerson {
                citizenship: "KAZ".into(),
                birth_place: "Примерск".into(),
                ..Default::default()
            }),
            domain::Applicant::SoleTrader(domain::SoleTrader { inn: "1".into(), ..Default::default() }),
            domain::Applicant::LegalEntity(domain::LegalEntity { kpp: "1".into(), ..Default::default() }),
            domain::Applicant::ForeignEntityRepresentative(domain::ForeignEntityRepresentative {
                country: "KAZ".into(),
                ..Default::default()
            }),
            domain::Applicant::AuthorisedRepresentative(domain::AuthorisedRepresentative {
                name: domain::PersonName::default(),
                snils: String::new(),
                identity: Some(domain::IdentityDocument { kind: "passport".into(), ..Default::default() }),
                authority: domain::PowerOfAttorney {
                    issued_on: Some(jiff::civil::date(2026, 1, 1)),
                    ..Default::default()
                },
                contact: domain::Contact { phone: "+7".into(), ..Default::default() },
                principal: Box::new(person()),
                basis: domain::RepresentationBasis::Guardian,
                role: String::new(),
            }),
        ] {
            let one = one.with_role("seller");
            assert_eq!(applicant_from("applicants[0]", applicant(&one)), Ok(one));
        }
    }

    #[test]
    fn every_field_is_read_as_people_type_and_paste_it() {
        use v1::applicant::Kind;
        let typed = v1::Person {
            name: Some(v1::PersonName {
                last_name: " образцова\u{ad}".into(),
                first_name: "Aнна\u{a0}".into(),
                middle_name: "—".into(),
            }),
            birth_date: "3 февраля 1990 г.".into(),
            snils: "СНИЛС 112‑233‑445\u{a0}95".into(),
            inn: "5001\t0073\t2259".into(),
            identity: Some(v1::IdentityDocument {
                kind: "Passport".into(),
                series: "45\u{2009}12".into(),
                number: "№ 123456".into(),
                issued_on: "01.03.2010 0:00:00".into(),
                issued_by: "Отделом\r\nв  Вымышленске".into(),
                issuer_code: "770 001".into(),
            }),
            contact: Some(v1::Contact {
                phone: "\u{202a}8.900.000.00.00\u{202c}".into(),
                email: "Анна <аnna@example.ru>".into(),
                address: " Вымышленск,\u{a0}1 ".into(),
                address_parts: Some(v1::PostalAddress::default()),
            }),
            birth_place: "с.\u{a0}Вымышленное".into(),
            sex: v1::Sex::Female.into(),
        };
        let read = applicant_from(
            "applicants[0]",
            v1::Applicant { kind: Some(Kind::Person(typed)), role: " buyer ".into() },
        );
        let right = domain::Person {
            name: domain::PersonName {
                last_name: "Образцова".into(),
                first_name: "Анна".into(),
                middle_name: String::new(),
            },
            birth_date: Some(jiff::civil::date(1990, 2, 3).into()),
            snils: "112-233-445 95".into(),
            inn: "500100732259".into(),
            identity: Some(domain::IdentityDocument {
                kind: "passport".into(),
                series: "45 12".into(),
                number: "123456".into(),
                issued_on: Some(jiff::civil::date(2010, 3, 1)),
                issued_by: "Отделом в Вымышленске".into(),
                issuer_code: "770-001".into(),
            }),
            contact: domain::Contact {
                phone: "8-900-000-00-00".into(),
                email: "anna@example.ru".into(),
                address: "Вымышленск, 1".into(),
                address_parts: None,
            },
            sex: Some(domain::Sex::Female),
            role: "buyer".into(),
            birth_place: "с. Вымышленное".into(),
        };
        assert_eq!(read, Ok(domain::Applicant::Person(right)));
        let entity = v1::LegalEntity { kpp: "9900 ав 001".into(), ..Default::default() };
        let read =
            applicant_from("a", v1::Applicant { kind: Some(Kind::LegalEntity(entity)), role: String::new() });
        assert!(matches!(read, Ok(domain::Applicant::LegalEntity(entity)) if entity.kpp == "9900AB001"));
    }

    #[test]
    fn an_address_in_parts_also_gets_its_line() {
        let parts = v1::PostalAddress {
            postcode: "000 001".into(),
            locality: " Вымышленск".into(),
            house: "1".into(),
            ..Default::default()
        };
        let read = contact_from(Some(v1::Contact { address_parts: Some(parts), ..Default::default() }));
        assert_eq!(read.address, "000001, Вымышленск, д. 1");
        assert_eq!(contact_from(contact(&read)), read);
    }

    #[test]
    fn errors_name_the_field() {
        let check = |applicant: v1::Applicant, path: &str| match applicant_from("applicants[0]", applicant) {
            Err(Failure::Refused(refusal)) => {
                assert!(refusal.details.contains_key(path), "{:?}", refusal.details)
            }
            other => panic!("{other:?}"),
        };
        check(v1::Applicant::default(), "applicants[0]");
        let wrong = v1::Person { birth_date: "03.02.90".into(), ..Default::default() };
        check(
            v1::Applicant { kind: Some(v1::applicant::Kind::Person(wrong)), role: String::new() },
            "applicants[0].person.birth_date",
        );
    }

    #[test]
    fn every_field_of_the_table_is_stored_listed_and_returned() {
        use okno_application::party::{self, Format};
        use okno_proto::fields::Fields;
        use v1::applicant::Kind;
        let of = |kind| v1::Applicant { kind: Some(kind), role: String::new() };
        let principal = Some(Box::new(applicant(&domain::Applicant::Person(Default::default()))));
        for (kind, empty) in [
            ("person", Kind::Person(Default::default())),
            ("foreign_person", Kind::ForeignPerson(Default::default())),
            ("sole_trader", Kind::SoleTrader(Default::default())),
            ("legal_entity", Kind::LegalEntity(Default::default())),
            ("foreign_entity_representative", Kind::ForeignEntityRepresentative(Default::default())),
            (
                "rep",
                Kind::AuthorisedRepresentative(Box::new(v1::AuthorisedRepresentative {
                    principal,
                    ..Default::default()
                })),
            ),
        ] {
            let (mut sent, mut paths) = (of(empty), Vec::new());
            for field in party::fields().filter(|field| field.is_of(kind)) {
                let text = match field.format {
                    Format::Date => "2020-01-02",
                    _ if field.group() == "name" => "Пример",
                    _ => "2",
                };
                assert!(
                    sent.set_field(&field.path_in(kind), text),
                    "the contract lacks {kind}.{}",
                    field.path
                );
                paths.push(field.path_in(kind));
            }
            let stored = applicant_from("", sent.clone()).unwrap();
            assert_eq!(applicant(&stored), sent);
            let listed = stored.fields().into_iter().map(|(path, _)| path);
            let mut listed: Vec<_> =
                listed.filter(|path| path != "role" && !path.starts_with("principal.")).collect();
            listed.sort();
            paths.sort();
            assert_eq!(listed, paths, "{kind}");
        }
    }
}
