//! The table of a party's fields. A new field has one name; the other names here were released, and stay.

use super::{
    Field,
    Format::{self, Checked, Choice, Country, Date},
    Label,
};
use crate::{typed, validators};

const PEOPLE: &str = "person foreign_person";
const BEARERS: &str = "person foreign_person foreign_entity_representative rep";
const FOREIGN_ENTITY: &str = "foreign_entity_representative";
const TRUSTED: &str = "foreign_entity_representative rep";
const ALL: &str = "person foreign_person sole_trader legal_entity foreign_entity_representative rep";

const SEXES: &[(&str, Label)] = &[("male", ("мужской", "male")), ("female", ("женский", "female"))];
const BASES: &[(&str, Label)] = &[
    ("attorney", ("по доверенности", "attorney")),
    ("parent", ("родитель", "parent")),
    ("guardian", ("опекун или попечитель", "guardian")),
    ("director", ("руководитель", "director")),
];

/// The fields, in the rows of the reception's form.
#[rustfmt::skip]
pub static ROWS: &[&[Field]] = &[
    &[line("basis", "Кто представляет", "Represented by", "rep").holds(Choice(BASES)).source("").since(9)
        .asked("На каком основании", "In what capacity").titled("основание полномочий", "basis of representation")],
    &[
        line("identity.kind", "Вид", "Kind", BEARERS).source("document.kind").input("document_kind")
            .asked("Документ", "Document").titled("вид документа", "kind of document"),
        line("identity.series", "Серия", "Series", BEARERS).source("document.series").input("")
            .titled("серия документа", "series of the document"),
        line("identity.number", "Номер", "Number", BEARERS).source("document.number").input("document")
            .asked("Серия и номер", "Series and number").titled("номер документа", "number of the document"),
        line("snils", "СНИЛС", "SNILS", "person foreign_person rep").holds(Checked(typed::snils)),
        line("inn", "ИНН", "INN", "person sole_trader legal_entity").holds(Checked(typed::inn_of_person)),
        line("ogrnip", "ОГРНИП", "OGRNIP", "sole_trader").holds(Checked(typed::ogrnip)).source(""),
        line("ogrn", "ОГРН", "OGRN", "legal_entity").holds(Checked(typed::ogrn)),
        line("kpp", "КПП", "KPP", "legal_entity").holds(Checked(typed::kpp)),
    ],
    &[
        line("organisation", "Название", "Name", "legal_entity foreign_entity_representative").source("")
            .asked("Название организации", "Organisation").titled("наименование", "name"),
        line("country", "Страна", "Country", FOREIGN_ENTITY).holds(Country).source("")
            .asked("Страна регистрации", "Country of registration"),
        line("registration_number", "Регистрационный номер", "Registration number", FOREIGN_ENTITY).source("").input("registration"),
    ],
    &[
        line("head_position", "Должность руководителя", "Position of the head", "legal_entity").source("").input("position"),
        line("name.last_name", "Фамилия", "Last name", ALL).named("last_name").blank("surname"),
        line("name.first_name", "Имя", "First name", ALL).named("first_name").blank("given_name"),
        line("name.middle_name", "Отчество", "Patronymic", ALL).named("middle_name").blank("patronymic").titled("отчество", "middle name"),
    ],
    &[
        line("birth_date", "Дата рождения", "Date of birth", PEOPLE).holds(Date),
        line("sex", "Пол", "Sex", PEOPLE).holds(Choice(SEXES)).since(9),
        line("birth_place", "Место рождения", "Place of birth", PEOPLE),
        line("citizenship", "Гражданство", "Citizenship", "foreign_person").holds(Country).blank(""),
    ],
    &[
        line("identity.issued_on", "Когда выдан", "Issued on", BEARERS).holds(Date).source("document.issued_on").input("issued_on")
            .asked("Документ выдан (дата)", "Document issued on").titled("дата выдачи документа", "day of issue of the document"),
        line("identity.issued_by", "Кем выдан", "Issued by", BEARERS).source("document.issued_by").input("issued_by")
            .titled("кем выдан документ", "issuer of the document"),
        line("identity.issuer_code", "Код подразделения", "Code of the issuing office", BEARERS)
            .source("document.issuer_code").input("issuer_code").since(9),
    ],
    &[
        line("authority.number", "Номер", "Number", TRUSTED).source("").input("poa_number")
            .asked("Доверенность №", "Power of attorney №").titled("номер доверенности", "number of the power of attorney"),
        line("authority.issued_on", "Дата выдачи", "Issued on", TRUSTED).holds(Date).source("").input("poa_issued_on")
            .asked("Выдана (дата)", "Issued on").titled("дата доверенности", "day of the power of attorney"),
        line("authority.valid_until", "Действует до", "Valid until", TRUSTED).holds(Date).source("").input("poa_valid_until")
            .titled("срок доверенности", "end of the power of attorney"),
        line("authority.certified_by", "Кем удостоверена", "Certified by", TRUSTED).source("").input("poa_certified_by")
            .titled("кем удостоверена доверенность", "certifier of the power of attorney"),
    ],
    &[
        line("contact.phone", "Телефон", "Telephone", ALL).holds(Checked(phone)).named("phone"),
        line("contact.email", "Электронная почта", "E-mail", ALL).holds(Checked(email)).named("email"),
        line("contact.address", "Адрес", "Address", ALL).named("address"),
    ],
    &[
        line("contact.address_parts.postcode", "Индекс", "Postcode", ALL).source("address.postcode").input("address_postcode").since(9)
            .holds(Checked(typed::postcode)),
        line("contact.address_parts.region", "Регион", "Region", ALL).source("address.region").input("address_region").since(9),
        line("contact.address_parts.district", "Район", "District", ALL).source("address.district").input("address_district").since(9),
        line("contact.address_parts.locality", "Населённый пункт", "Locality", ALL).source("address.locality").input("address_locality").since(9),
    ],
    &[
        line("contact.address_parts.street", "Улица", "Street", ALL).source("address.street").input("address_street").since(9),
        line("contact.address_parts.house", "Дом", "House", ALL).source("address.house").input("address_house").since(9),
        line("contact.address_parts.building", "Корпус", "Building", ALL).source("address.building").input("address_building").since(9)
            .asked("Корпус, строение", "Building"),
        line("contact.address_parts.flat", "Квартира", "Flat", ALL).source("address.flat").input("address_flat").since(9),
        line("contact.address_parts.gar_id", "Код в ГАР", "Id in ГАР", ALL).source("address.gar_id").input("").blank("").since(9)
            .titled("код адреса в ГАР", "id of the address in ГАР"),
    ],
];

fn phone(text: &str) -> Option<String> {
    typed::Phone::parse(text).map(|phone| phone.written())
}

fn email(text: &str) -> Option<String> {
    Some(typed::email(text)).filter(|email| validators::email(email).is_ok())
}

const fn line(path: &'static str, russian: &'static str, english: &'static str, of: &'static str) -> Field {
    let (label, format) = ((russian, english), Format::Line);
    Field {
        path,
        source: path,
        blank: path,
        input: path,
        label,
        question: label,
        title: None,
        of,
        format,
        level: 0,
    }
}

impl Field {
    const fn holds(self, format: Format) -> Self {
        Self { format, ..self }
    }

    const fn since(self, level: u32) -> Self {
        Self { level, ..self }
    }

    const fn named(self, name: &'static str) -> Self {
        self.source(name).input(name)
    }

    const fn source(self, source: &'static str) -> Self {
        Self { source, blank: source, ..self }
    }

    const fn blank(self, blank: &'static str) -> Self {
        Self { blank, ..self }
    }

    const fn input(self, input: &'static str) -> Self {
        Self { input, ..self }
    }

    const fn asked(self, russian: &'static str, english: &'static str) -> Self {
        Self { question: (russian, english), ..self }
    }

    const fn titled(self, russian: &'static str, english: &'static str) -> Self {
        Self { title: Some((russian, english)), ..self }
    }
}
