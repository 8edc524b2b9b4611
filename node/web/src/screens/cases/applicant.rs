//! Presents an applicant of any kind as groups of text fields, which forms use to display and edit the
//! applicant and pages use to print it.
//!
//! Field names match those in the cluster's refusals, so that each validation error can be shown beside its
//! field.

use crate::{
    screens::reception::{applicant::document_kind, people::written_phone},
    ui::{Language, time},
};
use okno_application::{countries, typed};
use okno_client::v1::{self, RepresentationBasis, applicant::Kind};

/// A label in Russian and English.
pub type Label = (&'static str, &'static str);

/// A titled group of related applicant fields, such as the name or the identity document.
pub struct Group<'a> {
    pub title: Label,
    pub fields: Vec<Field<'a>>,
}

impl Group<'_> {
    /// Returns true if the group is displayed on a single line, as names and documents are. Other fields get
    /// a line each.
    pub fn is_one_line(&self) -> bool {
        let place = self.fields.first().map_or("", |field| &field.name);
        [".last_name", ".identity.kind", ".authority.number"].iter().any(|end| place.ends_with(end))
    }

    /// Formats the group as one line, e.g. `Паспорт гражданина РФ 0000 000001 от 01.03.2010, Вымышленным
    /// отделом`.
    pub fn line(&self, l: Language) -> String {
        // Omit the document's kind if it has no number.
        let mut known = self.fields.iter().filter(|field| !field.value.is_empty()).peekable();
        known.next_if(|field| field.name.ends_with(".kind") && self.fields[2].value.is_empty());
        known.fold(String::new(), |line, field| {
            let value = display_value(l, &field.name, field.value);
            let own = field.name.rsplit('.').next().unwrap_or_default();
            match own {
                _ if line.is_empty() => value,
                "issued_on" => format!("{line} {} {value}", l.t("от", "of")),
                "issued_by" | "certified_by" | "head_position" => format!("{line}, {value}"),
                "issuer_code" => format!("{line}, {} {value}", l.t("код подразделения", "office code")),
                "valid_until" => format!("{line}, {} {value}", l.t("действует до", "valid until")),
                _ => format!("{line} {value}"),
            }
        })
    }
}

pub struct Field<'a> {
    /// The form field name, such as `applicants[0].identity.series`.
    pub name: String,
    pub label: Label,
    /// A reference to the field's value inside the applicant.
    pub value: &'a mut String,
}

type FieldSpec<'a> = (&'static str, Label, &'a mut String);

fn group<'a, const N: usize>(title: Label, path: &str, specs: [FieldSpec<'a>; N]) -> Group<'a> {
    let fields =
        specs.into_iter().map(|(own, label, value)| Field { name: format!("{path}.{own}"), label, value });
    Group { title, fields: fields.collect() }
}

const SNILS: Label = ("СНИЛС", "СНИЛС");
const INN: Label = ("ИНН", "ИНН");
const BORN: Label = ("Дата рождения", "Date of birth");
const BORN_AT: Label = ("Место рождения", "Place of birth");
const ATTORNEY: Label = ("Доверенность", "Power of attorney");
const DETAILS: Label = ("Сведения", "Details");

/// Returns all fields of an applicant, creating missing sub-messages so that they can be edited. `who` is the
/// title of the applicant's main group.
pub fn groups<'a>(applicant: &'a mut v1::Applicant, path: &str, who: Label) -> Vec<Group<'a>> {
    match &mut applicant.kind {
        None => Vec::new(),
        Some(Kind::Person(one)) => vec![
            name(who, &format!("{path}.name"), &mut one.name),
            group(
                DETAILS,
                path,
                [
                    ("birth_date", BORN, &mut one.birth_date),
                    ("birth_place", BORN_AT, &mut one.birth_place),
                    ("snils", SNILS, &mut one.snils),
                    ("inn", INN, &mut one.inn),
                ],
            ),
            identity(path, &mut one.identity),
            contact(path, &mut one.contact),
        ],
        Some(Kind::ForeignPerson(one)) => vec![
            name(who, &format!("{path}.name"), &mut one.name),
            group(
                DETAILS,
                path,
                [
                    ("citizenship", ("Гражданство", "Citizenship"), &mut one.citizenship),
                    ("birth_date", BORN, &mut one.birth_date),
                    ("birth_place", BORN_AT, &mut one.birth_place),
                    ("snils", SNILS, &mut one.snils),
                ],
            ),
            identity(path, &mut one.identity),
            contact(path, &mut one.contact),
        ],
        Some(Kind::SoleTrader(one)) => vec![
            name(who, &format!("{path}.name"), &mut one.name),
            group(
                DETAILS,
                path,
                [("inn", INN, &mut one.inn), ("ogrnip", ("ОГРНИП", "ОГРНИП"), &mut one.ogrnip)],
            ),
            contact(path, &mut one.contact),
        ],
        Some(Kind::LegalEntity(one)) => {
            let mut head = name(("Руководитель", "Head"), &format!("{path}.head"), &mut one.head);
            head.fields.push(Field {
                name: format!("{path}.head_position"),
                label: ("Должность", "Position"),
                value: &mut one.head_position,
            });
            let numbers = [
                ("name", ("Название", "Name"), &mut one.name),
                ("inn", INN, &mut one.inn),
                ("kpp", ("КПП", "КПП"), &mut one.kpp),
                ("ogrn", ("ОГРН", "ОГРН"), &mut one.ogrn),
            ];
            vec![group(who, path, numbers), head, contact(path, &mut one.contact)]
        }
        Some(Kind::ForeignEntityRepresentative(one)) => vec![
            name(("Представитель", "Representative"), &format!("{path}.name"), &mut one.name),
            identity(path, &mut one.identity),
            authority(ATTORNEY, path, &mut one.authority),
            group(
                ("Иностранная организация", "Foreign entity"),
                path,
                [
                    ("organisation", ("Название", "Name"), &mut one.organisation),
                    ("country", ("Страна", "Country"), &mut one.country),
                    (
                        "registration_number",
                        ("Регистрационный номер", "Registration number"),
                        &mut one.registration_number,
                    ),
                ],
            ),
            contact(path, &mut one.contact),
        ],
        Some(Kind::AuthorisedRepresentative(one)) => {
            let (document, represented) = match one.basis() {
                RepresentationBasis::Unspecified | RepresentationBasis::Attorney => {
                    (ATTORNEY, ("Доверитель", "Principal"))
                }
                RepresentationBasis::Parent => {
                    (("Свидетельство о рождении", "Birth certificate"), ("Ребёнок", "Child"))
                }
                RepresentationBasis::Guardian => {
                    (("Акт о назначении опекуна", "Act of appointment"), ("Подопечный", "Ward"))
                }
                RepresentationBasis::Director => {
                    (("Решение о назначении", "Decision of appointment"), ("Организация", "Organisation"))
                }
            };
            let mut all = vec![
                name(("Представитель", "Representative"), &format!("{path}.name"), &mut one.name),
                group(DETAILS, path, [("snils", SNILS, &mut one.snils)]),
                identity(path, &mut one.identity),
                authority(document, path, &mut one.authority),
                contact(path, &mut one.contact),
            ];
            let principal = one.principal.get_or_insert_default();
            all.extend(groups(principal, &format!("{path}.principal"), represented));
            all
        }
    }
}

fn name<'a>(title: Label, path: &str, name: &'a mut Option<v1::PersonName>) -> Group<'a> {
    let name = name.get_or_insert_default();
    group(
        title,
        path,
        [
            ("last_name", ("Фамилия", "Last name"), &mut name.last_name),
            ("first_name", ("Имя", "First name"), &mut name.first_name),
            ("middle_name", ("Отчество", "Patronymic"), &mut name.middle_name),
        ],
    )
}

fn identity<'a>(path: &str, document: &'a mut Option<v1::IdentityDocument>) -> Group<'a> {
    let document = document.get_or_insert_default();
    group(
        ("Удостоверение личности", "Identity document"),
        &format!("{path}.identity"),
        [
            ("kind", ("Вид", "Kind"), &mut document.kind),
            ("series", ("Серия", "Series"), &mut document.series),
            ("number", ("Номер", "Number"), &mut document.number),
            ("issued_on", ("Когда выдан", "Issued on"), &mut document.issued_on),
            ("issued_by", ("Кем выдан", "Issued by"), &mut document.issued_by),
            ("issuer_code", ("Код подразделения", "Code of the issuing office"), &mut document.issuer_code),
        ],
    )
}

fn authority<'a>(title: Label, path: &str, power: &'a mut Option<v1::PowerOfAttorney>) -> Group<'a> {
    let power = power.get_or_insert_default();
    group(
        title,
        &format!("{path}.authority"),
        [
            ("number", ("Номер", "Number"), &mut power.number),
            ("issued_on", ("Дата выдачи", "Issued on"), &mut power.issued_on),
            ("valid_until", ("Действует до", "Valid until"), &mut power.valid_until),
            ("certified_by", ("Кем удостоверена", "Certified by"), &mut power.certified_by),
        ],
    )
}

fn contact<'a>(path: &str, contact: &'a mut Option<v1::Contact>) -> Group<'a> {
    let contact = contact.get_or_insert_default();
    let mut all = group(
        ("Контакты", "Contacts"),
        &format!("{path}.contact"),
        [
            ("phone", ("Телефон", "Telephone"), &mut contact.phone),
            ("email", ("Эл. почта", "E-mail"), &mut contact.email),
            ("address", ("Адрес", "Address"), &mut contact.address),
        ],
    );
    if let Some(parts) = &mut contact.address_parts {
        let specs = [
            ("postcode", ("Индекс", "Postcode"), &mut parts.postcode),
            ("region", ("Регион", "Region"), &mut parts.region),
            ("district", ("Район", "District"), &mut parts.district),
            ("locality", ("Населённый пункт", "Locality"), &mut parts.locality),
            ("street", ("Улица", "Street"), &mut parts.street),
            ("house", ("Дом", "House"), &mut parts.house),
            ("building", ("Корпус", "Building"), &mut parts.building),
            ("flat", ("Квартира", "Flat"), &mut parts.flat),
            ("gar_id", ("Код в ГАР", "Id in ГАР"), &mut parts.gar_id),
        ];
        all.fields.extend(group(all.title, &format!("{path}.contact.address_parts"), specs).fields);
    }
    all
}

impl Field<'_> {
    pub fn is_address_part(&self) -> bool {
        self.name.contains(".address_parts.")
    }

    /// Returns true if the field follows from the parts of an address, where the address has parts.
    pub fn follows_from_parts(&self) -> bool {
        self.name.ends_with(".address") || self.name.ends_with(".gar_id")
    }
}

/// A field of an applicant that holds a value of an enum. Such fields exist from feature level 9.
pub struct Chosen<'a> {
    pub name: String,
    pub label: Label,
    /// The label of each value, by its number. A value without a label is not offered.
    pub options: &'static [Label],
    pub value: &'a mut i32,
}

/// Returns the sex of an applicant, and the capacity of a representative.
pub fn chosen<'a>(applicant: &'a mut v1::Applicant, path: &str) -> Vec<Chosen<'a>> {
    const SEXES: &[Label] = &[("не указан", "not given"), ("мужской", "male"), ("женский", "female")];
    const BASES: &[Label] = &[
        ("", ""),
        ("по доверенности", "attorney"),
        ("родитель", "parent"),
        ("опекун или попечитель", "guardian"),
        ("руководитель организации", "director"),
    ];
    let sex = |value| {
        vec![Chosen {
            name: format!("{path}.sex"),
            label: ("Пол заявителя", "Applicant's sex"),
            options: SEXES,
            value,
        }]
    };
    match &mut applicant.kind {
        Some(Kind::Person(one)) => sex(&mut one.sex),
        Some(Kind::ForeignPerson(one)) => sex(&mut one.sex),
        Some(Kind::AuthorisedRepresentative(one)) => {
            let basis = Chosen {
                name: format!("{path}.basis"),
                label: ("Кто представляет", "Represented by"),
                options: BASES,
                value: &mut one.basis,
            };
            let principal = one
                .principal
                .iter_mut()
                .flat_map(|principal| chosen(principal, &format!("{path}.principal")));
            std::iter::once(basis).chain(principal).collect()
        }
        _ => Vec::new(),
    }
}

/// Removes identity documents that [`groups`] created for a form and that were left empty.
pub fn remove_empty(applicant: &mut v1::Applicant) {
    let identity = match &mut applicant.kind {
        Some(Kind::Person(one)) => &mut one.identity,
        Some(Kind::ForeignPerson(one)) => &mut one.identity,
        Some(Kind::ForeignEntityRepresentative(one)) => &mut one.identity,
        Some(Kind::AuthorisedRepresentative(one)) => {
            one.principal.iter_mut().for_each(|principal| remove_empty(principal));
            &mut one.identity
        }
        Some(Kind::SoleTrader(_) | Kind::LegalEntity(_)) | None => return,
    };
    // Ignore the kind, which comes from a drop-down list and is never empty.
    identity.take_if(|one| {
        [&one.series, &one.number, &one.issued_on, &one.issued_by, &one.issuer_code]
            .iter()
            .all(|text| text.trim().is_empty())
    });
}

/// Formats a field's value for display, according to the field's name.
pub fn display_value(l: Language, name: &str, value: &str) -> String {
    match name.rsplit('.').next().unwrap_or_default() {
        "kind" => document_kind(l, value).to_owned(),
        "citizenship" | "country" => countries::name(value).to_owned(),
        "snils" => typed::snils(value).unwrap_or_else(|| value.to_owned()),
        "phone" => written_phone(value),
        "birth_date" | "issued_on" | "valid_until" => time::day(value),
        _ => value.to_owned(),
    }
}

/// A person who may collect the result without a further power of attorney.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Recipient {
    pub name: String,
    /// The person's identity document, such as `паспорт 0000 000001`, or empty if none was recorded.
    pub document: String,
    pub phone: String,
}

/// Returns the people who may collect the result for an applicant. The person who applied comes first,
/// followed by the principal of a representative.
pub fn recipients(l: Language, applicant: &v1::Applicant) -> Vec<Recipient> {
    let recipient = |name: &Option<v1::PersonName>,
                     identity: Option<&v1::IdentityDocument>,
                     contact: &Option<v1::Contact>| {
        Recipient {
            name: name.as_ref().map(full_name).unwrap_or_default(),
            document: identity.map(|identity| document(l, identity)).unwrap_or_default(),
            phone: contact.as_ref().map(|contact| contact.phone.clone()).unwrap_or_default(),
        }
    };
    match &applicant.kind {
        None => Vec::new(),
        Some(Kind::Person(one)) => vec![recipient(&one.name, one.identity.as_ref(), &one.contact)],
        Some(Kind::ForeignPerson(one)) => vec![recipient(&one.name, one.identity.as_ref(), &one.contact)],
        Some(Kind::SoleTrader(one)) => vec![recipient(&one.name, None, &one.contact)],
        Some(Kind::LegalEntity(one)) => vec![recipient(&one.head, None, &one.contact)],
        Some(Kind::ForeignEntityRepresentative(one)) => {
            vec![recipient(&one.name, one.identity.as_ref(), &one.contact)]
        }
        Some(Kind::AuthorisedRepresentative(one)) => {
            let principal = one.principal.iter().flat_map(|principal| recipients(l, principal));
            [recipient(&one.name, one.identity.as_ref(), &one.contact)].into_iter().chain(principal).collect()
        }
    }
}

fn full_name(name: &v1::PersonName) -> String {
    let parts = [&name.last_name, &name.first_name, &name.middle_name];
    parts.map(String::as_str).into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Formats an identity document for use within a sentence, e.g. `паспорт гражданина РФ 0000 000001`.
fn document(l: Language, identity: &v1::IdentityDocument) -> String {
    let kind = display_value(l, "kind", &identity.kind);
    let mut letters = kind.chars();
    // Convert the first letter to lowercase, because the text appears mid-sentence.
    let kind: String = letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect();
    let parts = [kind.as_str(), &identity.series, &identity.number];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Returns the key by which an applicant's other cases are found: the СНИЛС, the ИНН or the identity
/// document's number. A principal's key takes precedence over the representative's.
pub fn number(applicant: &v1::Applicant) -> Option<String> {
    let mut applicant = applicant.clone();
    let groups = groups(&mut applicant, "", DETAILS);
    let fields = || groups.iter().flat_map(|group| &group.fields).filter(|field| !field.value.is_empty());
    let last = |end: &str| fields().rfind(|field| field.name.ends_with(end)).map(|field| &*field.value);
    let document =
        || Some(format!("{}{}", last(".series").map_or("", |series| series), last(".identity.number")?));
    last(".snils").or(last(".inn")).map(|number| typed::digits(number)).or_else(document)
}

/// Returns the name of the person or organisation that the case is for.
pub fn title(l: Language, applicant: &v1::Applicant) -> String {
    match &applicant.kind {
        Some(Kind::LegalEntity(one)) => one.name.clone(),
        Some(Kind::ForeignEntityRepresentative(one)) => one.organisation.clone(),
        Some(Kind::AuthorisedRepresentative(one)) => {
            one.principal.as_ref().map(|principal| title(l, principal)).unwrap_or_default()
        }
        _ => recipients(l, applicant).into_iter().next().unwrap_or_default().name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn form_fields_change_only_displayed_data_and_leave_no_stale_values() {
        let person = v1::Person { snils: "1".into(), ..Default::default() };
        let mut applicant = v1::Applicant { kind: Some(Kind::Person(person)), role: String::new() };
        for group in groups(&mut applicant, "applicants[0]", ("", "")) {
            for field in group.fields {
                match field.name.as_str() {
                    "applicants[0].name.last_name" => *field.value = "Примерова".into(),
                    "applicants[0].identity.kind" => *field.value = "passport".into(),
                    _ => {}
                }
            }
        }
        remove_empty(&mut applicant);
        let Some(Kind::Person(person)) = &applicant.kind else { panic!("another kind") };
        assert_eq!(person.identity, None);
        assert_eq!(title(Language::Russian, &applicant), "Примерова");
    }
}
