//! Converts applicants between form fields and API messages (R-C10).
//!
//! All kinds of applicant share one set of field names. A representative's fields have the same names with
//! the prefix `rep_`.

mod messages;

pub use messages::{field_of, refused};

use super::draft::Fields;
use crate::ui::{Language, time};
use jiff::{ToSpan, civil::Date};
use messages::expected;
use okno_application::{
    countries,
    typed::{self, BirthDate, DateFault, DocumentKind, PASSPORT_YEARS, Phone},
    validators,
};
use okno_client::v1::{self, ReceiverKind, RepresentationBasis, Sex, applicant::Kind};
use std::collections::BTreeMap;

/// The prefix of a representative's field names.
pub const REPRESENTATIVE: &str = "rep_";

/// Validation messages by form field name.
pub type FieldErrors = BTreeMap<String, String>;

/// The kinds of applicant: the name in forms, the Russian and English labels, and the catalogue's kind.
pub const KINDS: [(&str, &str, &str, ReceiverKind); 5] = [
    ("person", "Гражданин России", "Citizen of Russia", ReceiverKind::Person),
    (
        "foreign_person",
        "Иностранный гражданин или лицо без гражданства",
        "Foreign or stateless person",
        ReceiverKind::NonCitizen,
    ),
    ("sole_trader", "Индивидуальный предприниматель", "Sole trader", ReceiverKind::SoleTrader),
    ("legal_entity", "Юридическое лицо", "Legal entity", ReceiverKind::LegalEntity),
    (
        "foreign_entity_representative",
        "Представитель иностранного юридического лица",
        "Representative of a foreign legal entity",
        ReceiverKind::ForeignLegalEntity,
    ),
];

/// The capacities of a representative: the value in forms, the Russian and English labels, and the API's value.
pub const BASES: [(&str, &str, &str, RepresentationBasis); 4] = [
    ("", "По доверенности", "By a power of attorney", RepresentationBasis::Unspecified),
    (
        "parent",
        "Родитель, по свидетельству о рождении",
        "Parent, by the birth certificate",
        RepresentationBasis::Parent,
    ),
    (
        "guardian",
        "Опекун или попечитель, по акту о назначении",
        "Guardian or trustee, by the act of appointment",
        RepresentationBasis::Guardian,
    ),
    (
        "director",
        "Руководитель, по решению о назначении",
        "Director, by the decision of appointment",
        RepresentationBasis::Director,
    ),
];

/// The sexes, in the same layout as [`BASES`].
pub const SEXES: [(&str, &str, &str, Sex); 3] = [
    ("", "—", "—", Sex::Unspecified),
    ("male", "Мужской", "Male", Sex::Male),
    ("female", "Женский", "Female", Sex::Female),
];

const NAME: [&str; 3] = ["last_name", "first_name", "middle_name"];

/// The parts of an address in their written order. Each has the form field `address_<part>`.
pub const ADDRESS_PARTS: [&str; 8] =
    ["postcode", "region", "district", "locality", "street", "house", "building", "flat"];

/// Returns a party's address on one line.
pub fn address(fields: &Fields) -> String {
    let written = |part: &str| {
        let text = fields.get(&format!("address_{part}"));
        let numbered = text.starts_with(|letter: char| letter.is_ascii_digit());
        match part {
            "house" if numbered => format!("д. {text}"),
            "building" if numbered => format!("корп. {text}"),
            "flat" if numbered => format!("кв. {text}"),
            _ => text.to_owned(),
        }
    };
    let parts = ADDRESS_PARTS.map(written).into_iter().chain([fields.get("address").to_owned()]);
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// Returns the value that prefills an application's field, given a source such as `applicant.phone`.
pub fn fill(party: &Fields, source: &str) -> Option<String> {
    let own = |name: &str| party.get(name).to_owned();
    let (series, number) =
        typed::document(party.get("document_kind"), party.get("document")).unwrap_or_default();
    let text = match source.strip_prefix("applicant.")? {
        "name" => name(party),
        "address" => address(party),
        "ogrn" if party.has("ogrnip") => own("ogrnip"),
        // A child is reached through the parent.
        contact @ ("phone" | "email") if !party.has(contact) => own(&format!("{REPRESENTATIVE}{contact}")),
        "document.kind" => own("document_kind"),
        "document.series" => series,
        "document.number" => number,
        other => own(&other.trim_start_matches("document.").replace('.', "_")),
    };
    Some(text).filter(|text| !text.is_empty())
}

/// Returns the kind of applicant chosen in the form. The default is a Russian citizen.
pub fn kind(fields: &Fields) -> &str {
    match fields.get("kind") {
        "" => "person",
        kind => kind,
    }
}

/// Returns true if the applicant has a representative, meaning that any of the representative's fields was
/// typed in.
pub fn is_represented(fields: &Fields) -> bool {
    let chosen = ["document_kind", "basis", "filled_from"];
    fields
        .within(REPRESENTATIVE)
        .iter()
        .any(|(name, text)| !chosen.contains(&name) && !text.trim().is_empty())
}

/// Parses a date of birth. A year of two digits gives the last date that is not after `latest`.
pub fn birth_date(text: &str, latest: Date) -> Option<BirthDate> {
    BirthDate::parse(text).or_else(|| typed::date_until(text, latest).map(BirthDate::from))
}

/// Returns true if the person may be under age, judging by the date of birth or else by the kind of document.
pub fn is_minor(fields: &Fields, today: Date) -> bool {
    let born = birth_date(fields.get("birth_date"), today);
    born.map_or(DocumentKind::is_of_child(fields.get("document_kind")), |born| born.may_be_minor(today))
}

/// Makes a minor's representative a parent, unless another capacity or a power of attorney was entered.
pub fn assume_parent(fields: &mut Fields, today: Date) {
    let is_unsaid = fields.get("rep_basis").is_empty() && fields.get("rep_poa_number").is_empty();
    if is_minor(fields, today) && is_unsaid && matches!(kind(fields), "person" | "foreign_person") {
        fields.set("rep_basis", "parent");
    }
}

/// Returns the applicant's name, whether it is a person or an organisation.
pub fn name(fields: &Fields) -> String {
    match kind(fields) {
        "legal_entity" | "foreign_entity_representative" => fields.get("organisation").to_owned(),
        _ => person(fields),
    }
}

/// Returns the full name of the person in the form. For an organisation, this is its head or representative.
pub fn person(fields: &Fields) -> String {
    let parts = NAME.map(|name| fields.get(name));
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Returns the warnings about names and telephone numbers that look mistyped. The fields are those of [`write()`].
pub fn doubts(l: Language, fields: &Fields) -> Vec<String> {
    let people = [fields.clone(), fields.within(REPRESENTATIVE)];
    let doubts = people.iter().flat_map(|person| {
        let phone = Phone::parse(person.get("phone")).and_then(|phone| phone.doubt());
        typed::name_doubts(NAME.map(|name| person.get(name))).into_iter().chain([phone]).flatten()
    });
    doubts.map(|doubt| if l == Language::English { doubt.en } else { doubt.ru }).collect()
}

/// Writes a telephone number for display. Text that is no number is returned unchanged.
pub fn written_phone(text: &str) -> String {
    Phone::parse(text).map_or_else(|| text.to_owned(), |phone| phone.written())
}

/// Builds the applicant from a form's fields, or returns the validation errors.
pub fn read(l: Language, fields: &Fields, today: Date) -> Result<v1::Applicant, FieldErrors> {
    let mut form = FormReader { l, fields, today, prefix: "", errors: FieldErrors::new() };
    let principal = v1::Applicant { kind: Some(form.applicant(kind(fields))), ..Default::default() };
    let applicant = if is_represented(fields) {
        form.prefix = REPRESENTATIVE;
        let basis = form.basis();
        let representative = v1::AuthorisedRepresentative {
            name: form.name(true),
            snils: form.number("snils", typed::snils),
            identity: form.identity(None),
            authority: form.authority_by(basis, &principal),
            contact: form.contact(),
            principal: Some(Box::new(principal)),
            basis: basis.into(),
        };
        v1::Applicant {
            kind: Some(Kind::AuthorisedRepresentative(Box::new(representative))),
            ..Default::default()
        }
    } else {
        principal
    };
    if form.errors.is_empty() { Ok(applicant) } else { Err(form.errors) }
}

struct FormReader<'a> {
    l: Language,
    fields: &'a Fields,
    today: Date,
    prefix: &'static str,
    errors: FieldErrors,
}

impl FormReader<'_> {
    fn text(&self, name: &str) -> String {
        typed::normalise(self.fields.get(&format!("{}{name}", self.prefix)))
    }

    fn mark_invalid(&mut self, name: &str) {
        self.errors.insert(format!("{}{name}", self.prefix), expected(self.l, name).to_owned());
    }

    fn needed(&mut self, name: &str) -> String {
        let text = self.text(name);
        if text.is_empty() {
            self.mark_invalid(name);
        }
        text
    }

    /// Reads an optional number, validated and normalised by `check`. A word for "none" leaves it empty.
    fn number(&mut self, name: &str, check: fn(&str) -> Option<String>) -> String {
        let text = typed::optional(&self.text(name)).to_owned();
        if text.is_empty() {
            return text;
        }
        check(&text).unwrap_or_else(|| {
            self.mark_invalid(name);
            text
        })
    }

    fn needed_number(&mut self, name: &str, check: fn(&str) -> Option<String>) -> String {
        let number = self.number(name, check);
        if number.is_empty() {
            self.mark_invalid(name);
        }
        number
    }

    /// Reads an optional field with `parse`, and marks it if that fails.
    fn parsed<T>(&mut self, name: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        let text = Some(self.text(name)).filter(|text| !text.is_empty())?;
        let value = parse(&text);
        if value.is_none() {
            self.mark_invalid(name);
        }
        value
    }

    /// Marks a date that the cluster would refuse, unless its field already has an error.
    fn mark_impossible(&mut self, name: &str, fault: Option<DateFault>) {
        if let Some((russian, english)) = fault.map(DateFault::message) {
            let text = self.l.t(russian, english).to_owned();
            self.errors.entry(format!("{}{name}", self.prefix)).or_insert(text);
        }
    }

    /// Reads an optional date in the past.
    fn past(&mut self, name: &str) -> Option<Date> {
        let today = self.today;
        let day = self.parsed(name, |text| typed::date_until(text, today));
        self.mark_impossible(name, day.and_then(|day| DateFault::of_past(day, today)));
        day
    }

    fn born(&mut self) -> Option<BirthDate> {
        let years = if self.document_kind() == "passport" && !self.text("document").is_empty() {
            PASSPORT_YEARS
        } else {
            0
        };
        let latest = self.today.saturating_sub(years.years());
        let born = self.parsed("birth_date", |text| birth_date(text, latest));
        self.mark_impossible(
            "birth_date",
            born.and_then(|born| DateFault::of_past(born.earliest(), self.today)),
        );
        born
    }

    fn country(&mut self, name: &str) -> String {
        self.parsed(name, countries::code).unwrap_or_default().to_owned()
    }

    fn applicant(&mut self, kind: &str) -> Kind {
        match kind {
            "foreign_person" => {
                let born = self.born();
                let (identity, snils) = (self.identity(born), self.number("snils", typed::snils));
                if identity.is_none() && snils.is_empty() {
                    self.mark_invalid("document");
                }
                Kind::ForeignPerson(v1::ForeignPerson {
                    identity,
                    snils,
                    name: self.name(true),
                    birth_date: written(born),
                    birth_place: self.text("birth_place"),
                    citizenship: self.country("citizenship"),
                    contact: self.contact(),
                    sex: self.sex(),
                })
            }
            "sole_trader" => Kind::SoleTrader(v1::SoleTrader {
                inn: self.needed_number("inn", typed::inn_of_person),
                ogrnip: self.number("ogrnip", typed::ogrnip),
                name: self.name(true),
                contact: self.contact(),
            }),
            "legal_entity" => Kind::LegalEntity(v1::LegalEntity {
                inn: self.needed_number("inn", typed::inn_of_entity),
                name: self.needed("organisation"),
                kpp: self.number("kpp", typed::kpp),
                ogrn: self.number("ogrn", typed::ogrn),
                head: self.name(false),
                head_position: self.text("position"),
                contact: self.contact(),
            }),
            "foreign_entity_representative" => {
                self.needed("country");
                Kind::ForeignEntityRepresentative(v1::ForeignEntityRepresentative {
                    organisation: self.needed("organisation"),
                    country: self.country("country"),
                    registration_number: self.text("registration"),
                    identity: self.identity(None),
                    name: self.name(true),
                    authority: self.authority(),
                    contact: self.contact(),
                })
            }
            _ => {
                let born = self.born();
                let identity = self.identity(born);
                let (snils, inn) =
                    (self.number("snils", typed::snils), self.number("inn", typed::inn_of_person));
                if identity.is_none() && snils.is_empty() && inn.is_empty() {
                    self.mark_invalid("document");
                }
                Kind::Person(v1::Person {
                    identity,
                    snils,
                    inn,
                    name: self.name(true),
                    birth_date: written(born),
                    birth_place: self.text("birth_place"),
                    contact: self.contact(),
                    sex: self.sex(),
                })
            }
        }
    }

    /// Reads a person's name. If `needed` is set, a last name or a first name is required.
    fn name(&mut self, needed: bool) -> Option<v1::PersonName> {
        let texts = NAME.map(|name| self.text(name));
        let [last_name, first_name, middle_name] = typed::person_name(texts.each_ref().map(String::as_str));
        if needed && last_name.is_empty() && first_name.is_empty() {
            self.mark_invalid("last_name");
        }
        Some(v1::PersonName { last_name, first_name, middle_name })
    }

    fn document_kind(&self) -> String {
        match self.text("document_kind") {
            chosen if chosen.is_empty() => usual_document(kind(self.fields), self.prefix).to_owned(),
            chosen => chosen,
        }
    }

    fn identity(&mut self, born: Option<BirthDate>) -> Option<v1::IdentityDocument> {
        let (kind, text) = (self.document_kind(), self.text("document"));
        if text.is_empty() {
            return None;
        }
        let (series, number) = typed::document(&kind, &text).unwrap_or_else(|| {
            let message = if kind == "passport" {
                self.l.t(
                    "Проверьте серию и номер: в паспорте 4 и 6 цифр. Если документ другой, выберите его вид",
                    "Check series and number: a passport has 4 and 6 digits. For another document, choose its kind",
                )
            } else {
                expected(self.l, "document")
            };
            self.errors.insert(format!("{}document", self.prefix), message.to_owned());
            (String::new(), text)
        });
        let issued_on = self.past("issued_on");
        let fault = DateFault::of_issue(&kind, issued_on, born, self.today);
        self.mark_impossible(if issued_on.is_some() { "issued_on" } else { "birth_date" }, fault);
        // Only a Russian passport's code has a fixed format.
        let issuer_code = if kind == "passport" {
            self.number("issuer_code", typed::issuer_code)
        } else {
            self.text("issuer_code")
        };
        Some(v1::IdentityDocument {
            kind,
            series,
            number,
            issued_on: written(issued_on),
            issued_by: self.text("issued_by"),
            issuer_code,
        })
    }

    fn sex(&self) -> i32 {
        SEXES.iter().find(|(one, ..)| *one == self.text("sex")).map_or(0, |(.., sex)| (*sex).into())
    }

    /// Reads a representative's capacity, which must suit the kind of applicant.
    fn basis(&mut self) -> RepresentationBasis {
        let chosen = BASES.iter().find(|(one, ..)| *one == self.text("basis"));
        let basis = chosen.map_or(RepresentationBasis::Unspecified, |(.., basis)| *basis);
        let suits = match basis {
            RepresentationBasis::Parent | RepresentationBasis::Guardian => {
                matches!(kind(self.fields), "person" | "foreign_person")
            }
            RepresentationBasis::Director => {
                matches!(kind(self.fields), "legal_entity" | "foreign_entity_representative")
            }
            RepresentationBasis::Unspecified | RepresentationBasis::Attorney => true,
        };
        if !suits {
            self.mark_invalid("basis");
        }
        basis
    }

    /// Reads a representative's document. A parent's is the child's birth certificate, which need not be typed
    /// twice and does not expire.
    fn authority_by(
        &mut self,
        basis: RepresentationBasis,
        principal: &v1::Applicant,
    ) -> Option<v1::PowerOfAttorney> {
        if basis != RepresentationBasis::Parent {
            return self.authority();
        }
        birth_certificate(principal)
            .filter(|_| self.text("poa_number").is_empty())
            .or_else(|| Some(v1::PowerOfAttorney { valid_until: String::new(), ..self.authority()? }))
    }

    fn authority(&mut self) -> Option<v1::PowerOfAttorney> {
        let (issued_on, latest) = (self.past("poa_issued_on"), self.today.saturating_add(50.years()));
        let valid_until = self.parsed("poa_valid_until", |text| typed::date_until(text, latest));
        Some(v1::PowerOfAttorney {
            number: self.needed("poa_number"),
            issued_on: written(issued_on),
            valid_until: written(valid_until),
            certified_by: self.text("poa_certified_by"),
        })
    }

    fn contact(&mut self) -> Option<v1::Contact> {
        let parts = v1::PostalAddress {
            postcode: self.number("address_postcode", typed::postcode),
            region: self.text("address_region"),
            district: self.text("address_district"),
            locality: self.text("address_locality"),
            street: self.text("address_street"),
            house: self.text("address_house"),
            building: self.text("address_building"),
            flat: self.text("address_flat"),
            gar_id: String::new(),
        };
        let (address, address_parts) =
            (self.text("address"), Some(parts).filter(|parts| *parts != v1::PostalAddress::default()));
        if address_parts.is_some() && !address.is_empty() {
            let text = self.l.t(
                "Оставьте одно: адрес по частям или одной строкой",
                "Keep one: the address in parts or on one line",
            );
            self.errors.insert(format!("{}address", self.prefix), text.to_owned());
        }
        Some(v1::Contact {
            phone: self.number("phone", |text| Phone::parse(text).map(|phone| phone.written())),
            email: self.number("email", |text| {
                Some(typed::email(text)).filter(|email| validators::email(email).is_ok())
            }),
            address,
            address_parts,
        })
    }
}

/// Returns a date as the API takes it, or an empty text.
fn written(date: Option<impl ToString>) -> String {
    date.map(|date| date.to_string()).unwrap_or_default()
}

/// Returns the kind of document that is preselected for a kind of applicant, or for a representative if `prefix`
/// is not empty.
pub fn usual_document(kind: &str, prefix: &str) -> &'static str {
    if kind == "person" || !prefix.is_empty() { "passport" } else { "foreign_passport" }
}

/// Returns a child's birth certificate as the document of a parent's authority.
fn birth_certificate(child: &v1::Applicant) -> Option<v1::PowerOfAttorney> {
    let identity = match &child.kind {
        Some(Kind::Person(one)) => one.identity.as_ref(),
        Some(Kind::ForeignPerson(one)) => one.identity.as_ref(),
        _ => None,
    };
    let identity = identity.filter(|identity| DocumentKind::is_of_child(&identity.kind))?;
    Some(v1::PowerOfAttorney {
        number: format!("{} {}", identity.series, identity.number).trim().to_owned(),
        issued_on: identity.issued_on.clone(),
        valid_until: String::new(),
        certified_by: identity.issued_by.clone(),
    })
}

/// Converts an applicant to form fields, with numbers and dates in their familiar formats.
pub fn write(applicant: &v1::Applicant) -> Fields {
    let mut fields = Fields::default();
    match &applicant.kind {
        Some(Kind::AuthorisedRepresentative(one)) => {
            let mut own = Fields::default();
            put_name(&mut own, one.name.as_ref());
            put_identity(&mut own, one.identity.as_ref());
            let implied = one.basis() == RepresentationBasis::Parent
                && one.authority == one.principal.as_deref().and_then(birth_certificate);
            put_authority(&mut own, one.authority.as_ref().filter(|_| !implied));
            own.set(
                "basis",
                BASES.iter().find(|(.., basis)| *basis == one.basis()).map_or("", |(name, ..)| *name),
            );
            put_contact(&mut own, one.contact.as_ref());
            own.set("snils", &one.snils);
            fields = own.under(REPRESENTATIVE);
            fields.merge(one.principal.as_deref().map(write).unwrap_or_default());
        }
        Some(Kind::Person(one)) => {
            fields.set("kind", "person");
            put_identity(&mut fields, one.identity.as_ref());
            put_name(&mut fields, one.name.as_ref());
            put_contact(&mut fields, one.contact.as_ref());
            fields.set("snils", &one.snils);
            fields.set("inn", &one.inn);
            fields.set("birth_date", time::day(&one.birth_date));
            fields.set("birth_place", &one.birth_place);
            put_sex(&mut fields, one.sex());
        }
        Some(Kind::ForeignPerson(one)) => {
            fields.set("kind", "foreign_person");
            put_identity(&mut fields, one.identity.as_ref());
            put_name(&mut fields, one.name.as_ref());
            put_contact(&mut fields, one.contact.as_ref());
            fields.set("snils", &one.snils);
            fields.set("birth_date", time::day(&one.birth_date));
            fields.set("birth_place", &one.birth_place);
            put_sex(&mut fields, one.sex());
            fields.set("citizenship", countries::name(&one.citizenship));
        }
        Some(Kind::SoleTrader(one)) => {
            fields.set("kind", "sole_trader");
            put_name(&mut fields, one.name.as_ref());
            put_contact(&mut fields, one.contact.as_ref());
            fields.set("inn", &one.inn);
            fields.set("ogrnip", &one.ogrnip);
        }
        Some(Kind::LegalEntity(one)) => {
            fields.set("kind", "legal_entity");
            put_name(&mut fields, one.head.as_ref());
            put_contact(&mut fields, one.contact.as_ref());
            fields.set("organisation", &one.name);
            fields.set("inn", &one.inn);
            fields.set("kpp", &one.kpp);
            fields.set("ogrn", &one.ogrn);
            fields.set("position", &one.head_position);
        }
        Some(Kind::ForeignEntityRepresentative(one)) => {
            fields.set("kind", "foreign_entity_representative");
            put_identity(&mut fields, one.identity.as_ref());
            put_name(&mut fields, one.name.as_ref());
            put_authority(&mut fields, one.authority.as_ref());
            put_contact(&mut fields, one.contact.as_ref());
            fields.set("organisation", &one.organisation);
            fields.set("country", countries::name(&one.country));
            fields.set("registration", &one.registration_number);
        }
        None => {}
    }
    fields.set("role", &applicant.role);
    fields.merge(Fields::default());
    fields
}

fn put_name(fields: &mut Fields, name: Option<&v1::PersonName>) {
    let Some(name) = name else { return };
    fields.set("last_name", &name.last_name);
    fields.set("first_name", &name.first_name);
    fields.set("middle_name", &name.middle_name);
}

fn put_sex(fields: &mut Fields, sex: Sex) {
    fields.set("sex", SEXES.iter().find(|(.., one)| *one == sex).map_or("", |(name, ..)| *name));
}

fn put_identity(fields: &mut Fields, identity: Option<&v1::IdentityDocument>) {
    let Some(identity) = identity else { return };
    fields.set("document_kind", &identity.kind);
    fields.set("document", format!("{} {}", identity.series, identity.number).trim());
    fields.set("issued_on", time::day(&identity.issued_on));
    fields.set("issued_by", &identity.issued_by);
    fields.set("issuer_code", &identity.issuer_code);
}

fn put_authority(fields: &mut Fields, authority: Option<&v1::PowerOfAttorney>) {
    let Some(authority) = authority else { return };
    fields.set("poa_number", &authority.number);
    fields.set("poa_issued_on", time::day(&authority.issued_on));
    fields.set("poa_valid_until", time::day(&authority.valid_until));
    fields.set("poa_certified_by", &authority.certified_by);
}

fn put_contact(fields: &mut Fields, contact: Option<&v1::Contact>) {
    let Some(contact) = contact else { return };
    fields.set("phone", written_phone(&contact.phone));
    fields.set("email", &contact.email);
    match &contact.address_parts {
        Some(one) => {
            let texts = [
                &one.postcode,
                &one.region,
                &one.district,
                &one.locality,
                &one.street,
                &one.house,
                &one.building,
                &one.flat,
            ];
            for (part, text) in ADDRESS_PARTS.iter().zip(texts) {
                fields.set(format!("address_{part}"), text);
            }
        }
        None => fields.set("address", &contact.address),
    }
}

#[cfg(test)]
mod tests;
