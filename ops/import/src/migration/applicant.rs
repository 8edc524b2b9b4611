//! The columns of a case's applicant.

use super::cells::{Cells, Choices, Written, serial_date};
use okno_application::typed::{self, BirthDate, DOCUMENT_KINDS, DocumentKind};
use okno_proto::v1::{self, ReceiverKind, applicant::Kind};
use okno_tables::values::{fold, without_time};
use std::sync::LazyLock;

pub(super) static KINDS: LazyLock<Choices<ReceiverKind>> = LazyLock::new(|| {
    Choices::new(&[
        (ReceiverKind::Person, &["физическое лицо", "фл", "физлицо", "физ лицо", "гражданин", "person"]),
        (
            ReceiverKind::NonCitizen,
            &["иностранный гражданин", "иностранец", "лицо без гражданства", "foreigner"],
        ),
        (ReceiverKind::SoleTrader, &["индивидуальный предприниматель", "ип", "sole trader"]),
        (
            ReceiverKind::LegalEntity,
            &["юридическое лицо", "юл", "юрлицо", "юр лицо", "организация", "legal entity"],
        ),
        (ReceiverKind::ForeignLegalEntity, &["иностранная организация", "foreign entity"]),
    ])
});

/// Tells the kind of an applicant from the other cells.
fn likely_kind(name: &str, inn: &str, citizenship: &str) -> ReceiverKind {
    let first = name.split(' ').next().unwrap_or_default();
    let is_russian = ["", "рф", "россия", "российская федерация", "rus", "ru", "643"];
    if first == "ИП" {
        ReceiverKind::SoleTrader
    } else if ["ООО", "АО", "ПАО", "ЗАО", "ОАО", "АНО", "ТСЖ", "СНТ"].contains(&first)
        || name.contains(['«', '"'])
        || typed::inn_of_entity(inn).is_some()
    {
        ReceiverKind::LegalEntity
    } else if is_russian.contains(&citizenship.to_lowercase().as_str()) {
        ReceiverKind::Person
    } else {
        ReceiverKind::NonCitizen
    }
}

fn identity(cells: &mut Cells, usual: &str) -> Option<v1::IdentityDocument> {
    let series = cells.optional("series");
    let number = cells.optional("identity");
    if number.is_empty() {
        return None;
    }
    let named = fold(&cells.text("identity_kind"));
    let is_named =
        |kind: &&DocumentKind| [kind.russian, kind.code, kind.english].iter().any(|name| fold(name) == named);
    let kind = match named.as_str() {
        "" | "паспорт" => Some(usual),
        "паспорт рф" | "паспорт гражданина российской федерации" => {
            Some("passport")
        }
        _ => DOCUMENT_KINDS.iter().find(is_named).map(|kind| kind.code),
    };
    if kind.is_none() {
        cells.fault(
            "identity_kind",
            "такого вида нет: список есть в шаблоне",
            "unknown: the template lists the kinds",
        );
    }
    let (series, number) = typed::document(kind?, &format!("{series} {number}")).unwrap_or((series, number));
    Some(v1::IdentityDocument { kind: kind?.to_owned(), series, number, ..Default::default() })
}

fn birth_date(cells: &mut Cells) -> String {
    let text = cells.optional("birth_date");
    let born = serial_date(&text).map(|day| day.to_string());
    let born = born.or_else(|| BirthDate::parse(without_time(&text)).map(BirthDate::written));
    if born.is_none() && !text.is_empty() {
        cells.fault(
            "birth_date",
            "такой даты нет: пишите как 31.01.1990",
            "no such date: write it as 31.01.1990",
        );
    }
    born.unwrap_or_default()
}

pub(super) fn read(cells: &mut Cells) -> v1::Applicant {
    let whole = cells.full_name("applicant");
    if whole.is_empty() {
        cells.missing("applicant");
    }
    let [last_name, first_name, middle_name] = match cells.name_parts() {
        parts if !parts[1].is_empty() => parts,
        _ => typed::split_name(whole.strip_prefix("ИП ").unwrap_or(&whole)),
    };
    let name = Some(v1::PersonName { last_name, first_name, middle_name });
    let inn =
        cells.identifier("inn", |text| typed::inn_of_entity(text).or(typed::inn_of_person(text)).is_some());
    let snils = cells.identifier("snils", |text| typed::snils(text).is_some());
    let (ogrn, citizenship) = (cells.optional("ogrn"), cells.optional("citizenship"));
    let contact = Some(v1::Contact {
        phone: cells.optional("phone"),
        email: cells.optional("email"),
        address: cells.optional("address"),
        address_parts: None,
    });
    let kind = match cells
        .choice("applicant_kind", &KINDS)
        .unwrap_or_else(|| likely_kind(&whole, &inn, &citizenship))
    {
        ReceiverKind::SoleTrader => Kind::SoleTrader(v1::SoleTrader { name, inn, ogrnip: ogrn, contact }),
        ReceiverKind::LegalEntity => {
            let kpp = cells.identifier("kpp", |text| text.len() == 9);
            Kind::LegalEntity(v1::LegalEntity { name: whole, inn, kpp, ogrn, contact, ..Default::default() })
        }
        ReceiverKind::ForeignLegalEntity => {
            Kind::ForeignEntityRepresentative(v1::ForeignEntityRepresentative {
                organisation: whole,
                country: citizenship,
                registration_number: ogrn,
                contact,
                ..Default::default()
            })
        }
        ReceiverKind::NonCitizen => {
            let (birth_date, identity) = (birth_date(cells), identity(cells, "foreign_passport"));
            Kind::ForeignPerson(v1::ForeignPerson {
                name,
                birth_date,
                citizenship,
                identity,
                snils,
                contact,
                ..Default::default()
            })
        }
        _ => {
            let (birth_date, identity) = (birth_date(cells), identity(cells, "passport"));
            Kind::Person(v1::Person { name, birth_date, snils, inn, identity, contact, ..Default::default() })
        }
    };
    v1::Applicant { kind: Some(kind), role: String::new() }
}

fn full_name(name: Option<v1::PersonName>) -> String {
    let name = name.unwrap_or_default();
    okno_tables::values::clean(&[name.last_name, name.first_name, name.middle_name].join(" "))
}

fn personal(born: &str, snils: String, identity: Option<v1::IdentityDocument>) -> Written {
    let identity = identity.unwrap_or_default();
    vec![
        ("birth_date", BirthDate::parse(born).map(BirthDate::written).unwrap_or_default()),
        ("snils", snils),
        ("identity_kind", DocumentKind::of(&identity.kind).map_or("", |kind| kind.russian).to_owned()),
        ("identity", format!("{} {}", identity.series, identity.number).trim().to_owned()),
    ]
}

pub(super) fn write(applicant: v1::Applicant) -> Written {
    let (kind, name, contact, mut cells) = match applicant.kind {
        Some(Kind::Person(one)) => {
            let cells = [personal(&one.birth_date, one.snils, one.identity), vec![("inn", one.inn)]];
            (ReceiverKind::Person, full_name(one.name), one.contact, cells.concat())
        }
        Some(Kind::ForeignPerson(one)) => {
            let cells =
                [personal(&one.birth_date, one.snils, one.identity), vec![("citizenship", one.citizenship)]];
            (ReceiverKind::NonCitizen, full_name(one.name), one.contact, cells.concat())
        }
        Some(Kind::SoleTrader(one)) => (
            ReceiverKind::SoleTrader,
            full_name(one.name),
            one.contact,
            vec![("inn", one.inn), ("ogrn", one.ogrnip)],
        ),
        Some(Kind::LegalEntity(one)) => (
            ReceiverKind::LegalEntity,
            one.name,
            one.contact,
            vec![("inn", one.inn), ("kpp", one.kpp), ("ogrn", one.ogrn)],
        ),
        Some(Kind::ForeignEntityRepresentative(one)) => {
            let cells = vec![("citizenship", one.country), ("ogrn", one.registration_number)];
            (ReceiverKind::ForeignLegalEntity, one.organisation, one.contact, cells)
        }
        // The cluster exports the represented applicant.
        Some(Kind::AuthorisedRepresentative(_)) | None => return Vec::new(),
    };
    let contact = contact.unwrap_or_default();
    cells.extend([("applicant", name), ("applicant_kind", KINDS.label(kind))]);
    cells.extend([("phone", contact.phone), ("email", contact.email), ("address", contact.address)]);
    cells
}
