//! Converts applicants between form fields and API messages (R-C10).
//!
//! All kinds of applicant share one set of field names. A representative's fields have the same names with
//! the prefix `rep_`.

use super::{countries, draft::Fields, parse};
use crate::ui::{Language, time};
use jiff::{ToSpan, civil::Date};
use okno_client::v1::{self, ReceiverKind, RepresentationBasis, Sex, applicant::Kind};
use std::collections::BTreeMap;

/// The prefix of a representative's field names.
pub const REPRESENTATIVE: &str = "rep_";
/// The minimum age for holding a Russian passport.
const PASSPORT_YEARS: i32 = 14;

const ADULT_YEARS: i32 = 18;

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

/// The parts of an address in their written order. Each has the form field `address_<part>`.
const ADDRESS_PARTS: [&str; 8] =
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
    let (series, number) = party.get("document").rsplit_once(' ').unwrap_or(("", party.get("document")));
    let text = match source.strip_prefix("applicant.")? {
        "name" => name(party),
        "address" => address(party),
        "ogrn" if party.has("ogrnip") => own("ogrnip"),
        // A child is reached through the parent.
        contact @ ("phone" | "email") if !party.has(contact) => own(&format!("{REPRESENTATIVE}{contact}")),
        "document.kind" => own("document_kind"),
        "document.series" => series.to_owned(),
        "document.number" => number.to_owned(),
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

/// Makes a minor's representative a parent, unless another capacity or a power of attorney was entered.
pub fn assume_parent(fields: &mut Fields, today: Date) {
    let is_minor = match parse::date(fields.get("birth_date"), today) {
        Some(born) => born > today.saturating_sub(ADULT_YEARS.years()),
        None => fields.get("document_kind") == "birth_certificate",
    };
    let is_unsaid = fields.get("rep_basis").is_empty() && fields.get("rep_poa_number").is_empty();
    if is_minor && is_unsaid && matches!(kind(fields), "person" | "foreign_person") {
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
    ["last_name", "first_name", "middle_name"].map(|name| fields.get(name)).join(" ").trim().to_owned()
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
            snils: form.number("snils", parse::snils),
            identity: form.identity(),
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
        parse::normalize(self.fields.get(&format!("{}{name}", self.prefix)))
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

    /// Reads an optional number, validated and normalised by `check`.
    fn number(&mut self, name: &str, check: fn(&str) -> Option<String>) -> String {
        let text = self.text(name);
        if text.is_empty() {
            return text;
        }
        check(&text).unwrap_or_else(|| {
            self.mark_invalid(name);
            text
        })
    }

    /// Reads an optional date that must not be after `latest`, and returns it in ISO format.
    fn date(&mut self, name: &str, latest: Date) -> String {
        let text = self.text(name);
        if text.is_empty() {
            return text;
        }
        match parse::date(&text, latest).filter(|date| *date <= latest) {
            Some(date) => date.to_string(),
            None => {
                self.mark_invalid(name);
                text
            }
        }
    }

    fn applicant(&mut self, kind: &str) -> Kind {
        match kind {
            "foreign_person" => Kind::ForeignPerson(v1::ForeignPerson {
                identity: self.identity(),
                snils: self.number("snils", parse::snils),
                name: self.name(true),
                birth_date: self.date("birth_date", self.today),
                birth_place: self.text("birth_place"),
                citizenship: self.number("citizenship", countries::code),
                contact: self.contact(),
                sex: self.sex(),
            }),
            "sole_trader" => {
                self.needed("inn");
                Kind::SoleTrader(v1::SoleTrader {
                    inn: self.number("inn", parse::inn_of_person),
                    ogrnip: self.number("ogrnip", parse::ogrnip),
                    name: self.name(true),
                    contact: self.contact(),
                })
            }
            "legal_entity" => {
                self.needed("inn");
                Kind::LegalEntity(v1::LegalEntity {
                    inn: self.number("inn", parse::inn_of_entity),
                    name: self.needed("organisation"),
                    kpp: self.number("kpp", parse::kpp),
                    ogrn: self.number("ogrn", parse::ogrn),
                    head: self.name(false),
                    head_position: self.text("position"),
                    contact: self.contact(),
                })
            }
            "foreign_entity_representative" => {
                self.needed("country");
                Kind::ForeignEntityRepresentative(v1::ForeignEntityRepresentative {
                    organisation: self.needed("organisation"),
                    country: self.number("country", countries::code),
                    registration_number: self.text("registration"),
                    identity: self.identity(),
                    name: self.name(true),
                    authority: self.authority(),
                    contact: self.contact(),
                })
            }
            _ => {
                let identity = self.identity();
                let holder = identity.as_ref().is_some_and(|identity| identity.kind == "passport");
                let youngest =
                    if holder { self.today.saturating_sub(PASSPORT_YEARS.years()) } else { self.today };
                if identity.is_none() && self.text("snils").is_empty() && self.text("inn").is_empty() {
                    self.mark_invalid("document");
                }
                Kind::Person(v1::Person {
                    identity,
                    snils: self.number("snils", parse::snils),
                    inn: self.number("inn", parse::inn_of_person),
                    name: self.name(true),
                    birth_date: self.date("birth_date", youngest),
                    birth_place: self.text("birth_place"),
                    contact: self.contact(),
                    sex: self.sex(),
                })
            }
        }
    }

    /// Reads a person's name. If `needed` is set, the last name is required. A full name pasted into the last
    /// name field is split into its parts.
    fn name(&mut self, needed: bool) -> Option<v1::PersonName> {
        let last_name = if needed { self.needed("last_name") } else { self.text("last_name") };
        let mut names = [last_name, self.text("first_name"), self.text("middle_name")];
        let words: Vec<String> = names[0].split_whitespace().map(str::to_owned).collect();
        if let (Ok(whole), true) = (words.try_into(), names[1].is_empty() && names[2].is_empty()) {
            names = whole;
        }
        let [last_name, first_name, middle_name] = names.map(|name| parse::name(&name));
        Some(v1::PersonName { last_name, first_name, middle_name })
    }

    fn identity(&mut self) -> Option<v1::IdentityDocument> {
        let text = self.text("document");
        if text.is_empty() {
            return None;
        }
        let kind = match self.text("document_kind") {
            kind if kind.is_empty() => "passport".to_owned(),
            kind => kind,
        };
        let (series, number) = parse::document(&kind, &text).unwrap_or_else(|| {
            self.mark_invalid("document");
            (String::new(), text)
        });
        let issued_on = self.date("issued_on", self.today);
        Some(v1::IdentityDocument {
            kind,
            series,
            number,
            issued_on,
            issued_by: self.text("issued_by"),
            issuer_code: self.number("issuer_code", parse::issuer_code),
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
        Some(v1::PowerOfAttorney {
            number: self.needed("poa_number"),
            issued_on: self.date("poa_issued_on", self.today),
            valid_until: self.date("poa_valid_until", self.today.saturating_add(50.years())),
            certified_by: self.text("poa_certified_by"),
        })
    }

    fn contact(&mut self) -> Option<v1::Contact> {
        let parts = v1::PostalAddress {
            postcode: self.number("address_postcode", parse::postcode),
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
            phone: self.number("phone", parse::phone),
            email: self.number("email", parse::email),
            address,
            address_parts,
        })
    }
}

/// Returns a child's birth certificate as the document of a parent's authority.
fn birth_certificate(child: &v1::Applicant) -> Option<v1::PowerOfAttorney> {
    let identity = match &child.kind {
        Some(Kind::Person(one)) => one.identity.as_ref(),
        Some(Kind::ForeignPerson(one)) => one.identity.as_ref(),
        _ => None,
    };
    let identity = identity.filter(|identity| identity.kind == "birth_certificate")?;
    Some(v1::PowerOfAttorney {
        number: format!("{} {}", identity.series, identity.number).trim().to_owned(),
        issued_on: identity.issued_on.clone(),
        valid_until: String::new(),
        certified_by: identity.issued_by.clone(),
    })
}

/// Returns the message that tells the officer what a field should contain.
pub fn expected(l: Language, name: &str) -> &'static str {
    match name.trim_start_matches(REPRESENTATIVE) {
        "document" => l.t(
            "Проверьте серию и номер: в паспорте 4 и 6 цифр",
            "Check series and number: a passport has 4 and 6 digits",
        ),
        "snils" => {
            l.t("Проверьте цифры СНИЛС: такого номера не бывает", "Check the digits: there is no such СНИЛС")
        }
        "inn" => {
            l.t("Проверьте цифры ИНН: такого номера не бывает", "Check the digits: there is no such ИНН")
        }
        "ogrn" | "ogrnip" => {
            l.t("Проверьте цифры ОГРН: такого номера не бывает", "Check the digits: there is no such ОГРН")
        }
        "kpp" => l.t("В КПП девять знаков", "КПП has nine characters"),
        "last_name" => l.t("Впишите фамилию", "Type the last name"),
        "organisation" => l.t("Впишите название организации", "Type the organisation's name"),
        "birth_date" | "issued_on" | "poa_issued_on" | "poa_valid_until" => {
            l.t("Проверьте дату. Пример: 01.02.1990", "Check the date. Example: 01.02.1990")
        }
        "poa_number" => l.t(
            "Впишите номер доверенности или другого документа о полномочиях",
            "Type the number of the power of attorney or other document of authority",
        ),
        "basis" => l.t(
            "Родитель представляет ребёнка до 18 лет, опекун — человека, руководитель — организацию",
            "A parent acts for a child under 18, a guardian for a person, and a director for a legal entity",
        ),
        "issuer_code" => {
            l.t("В коде шесть цифр. Пример: 770-001", "The code has six digits. Example: 770-001")
        }
        "address_postcode" => l.t("В индексе шесть цифр", "A postcode has six digits"),
        "citizenship" | "country" => l.t("Выберите страну из списка", "Choose a country from the list"),
        "phone" => {
            l.t("Проверьте телефон. Пример: +7 900 000-00-00", "Check the number. Example: +7 900 000-00-00")
        }
        "email" => l.t(
            "Проверьте адрес почты. Пример: anna@example.ru",
            "Check the address. Example: anna@example.ru",
        ),
        _ => l.t("Проверьте это поле", "Check this field"),
    }
}

/// Maps a path in the cluster's refusal, such as `applicants[0].principal.identity.series`, to the name of a
/// form field.
pub fn field_of(path: &str, represented: bool) -> String {
    let mut steps = path.rsplit('.');
    let (last, above) = (steps.next().unwrap_or_default(), steps.next().unwrap_or_default());
    let name = match (above, last) {
        ("identity", "kind") => "document_kind".to_owned(),
        ("identity", "series" | "number") => "document".to_owned(),
        ("authority", last) => format!("poa_{last}"),
        ("address_parts", last) => format!("address_{last}"),
        (_, "role") => return "role".to_owned(),
        (_, "name") => "organisation".to_owned(),
        (_, "head_position") => "position".to_owned(),
        (_, "registration_number") => "registration".to_owned(),
        // An error on the applicant as a whole means that nothing identifies them.
        (_, last) if last == "principal" || last.ends_with(']') => "document".to_owned(),
        (_, last) => last.to_owned(),
    };
    let representative = represented && !path.contains("principal");
    if representative { format!("{REPRESENTATIVE}{name}") } else { name }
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
    fields.set("phone", parse::grouped_phone(&contact.phone));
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
