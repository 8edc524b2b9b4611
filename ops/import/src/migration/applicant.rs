//! The columns of a case's applicant.

use super::cells::{Cells, Choices, Written, serial_date};
use okno_application::{
    party,
    typed::{self, BirthDate, DOCUMENT_KINDS, DocumentKind},
};
use okno_proto::{
    fields::Fields as _,
    v1::{self, ReceiverKind, applicant::Kind},
};
use okno_tables::values::{clean, fold, without_time};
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

/// Returns a person's fields that are plain text. Each has a column under its label.
pub(super) fn plain_fields() -> impl Iterator<Item = &'static party::Field> {
    let own = party::fields().filter(|field| field.is_of("person") && field.group().is_empty());
    own.filter(|field| matches!(field.format, party::Format::Line))
}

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
    let mut applicant = v1::Applicant { kind: Some(kind), role: String::new() };
    for field in plain_fields() {
        applicant.set_field(field.path, &cells.optional(field.path));
    }
    for column in plain_fields().map(|field| field.path).chain(["birth_date", "snils", "identity"]) {
        if !cells.optional(column).is_empty() && applicant.field("birth_date").is_none() {
            cells.remark(
                column,
                "не переносится для ИП и организаций",
                "not imported for sole traders and organisations",
            );
        }
    }
    applicant
}

pub(super) fn write(applicant: v1::Applicant) -> Written {
    // Each kind of applicant has only some of the paths.
    let text = |paths: &str| {
        clean(&paths.split(' ').filter_map(|path| applicant.field(path)).collect::<Vec<_>>().join(" "))
    };
    let person = "name.last_name name.first_name name.middle_name";
    let (kind, name) = match applicant.kind {
        Some(Kind::Person(_)) => (ReceiverKind::Person, person),
        Some(Kind::ForeignPerson(_)) => (ReceiverKind::NonCitizen, person),
        Some(Kind::SoleTrader(_)) => (ReceiverKind::SoleTrader, person),
        Some(Kind::LegalEntity(_)) => (ReceiverKind::LegalEntity, "name"),
        Some(Kind::ForeignEntityRepresentative(_)) => (ReceiverKind::ForeignLegalEntity, "organisation"),
        // The cluster exports the represented applicant.
        Some(Kind::AuthorisedRepresentative(_)) | None => return Vec::new(),
    };
    let mut cells = vec![
        ("applicant", text(name)),
        ("applicant_kind", KINDS.label(kind)),
        ("citizenship", text("citizenship country")),
        ("ogrn", text("ogrn ogrnip registration_number")),
    ];
    cells.extend(["phone", "email", "address"].map(|name| (name, text(&format!("contact.{name}")))));
    let plain = plain_fields().map(|field| field.path).chain(["snils", "inn", "kpp"]);
    cells.extend(plain.map(|path| (path, text(path))));
    if let Some(born) = applicant.field("birth_date") {
        let document = DocumentKind::of(&text("identity.kind")).map_or("", |kind| kind.russian);
        cells.push(("birth_date", BirthDate::parse(&born).map(BirthDate::written).unwrap_or_default()));
        cells.extend([
            ("identity_kind", document.into()),
            ("identity", text("identity.series identity.number")),
        ]);
    }
    cells
}
