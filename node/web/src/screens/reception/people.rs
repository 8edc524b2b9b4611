//! Converts applicants between form fields and API messages (R-C10).
//!
//! All kinds of applicant share one set of field names. A representative's fields have the same names with
//! the prefix `rep_`.

mod messages;

pub use messages::{field_of, refused};

use crate::prelude::*;
use jiff::{ToSpan, civil::Date};
use messages::expected;
use okno_application::{
    countries,
    party::{self, Format, Principal},
    typed::{self, BirthDate, DateFault, DocumentKind, PASSPORT_YEARS, Phone},
};
use okno_client::{
    fields::Fields as _,
    v1::{ReceiverKind, RepresentationBasis, applicant::Kind},
};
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

pub const NAME: [&str; 3] = ["last_name", "first_name", "middle_name"];

/// Returns a party's address on one line.
pub fn address(fields: &Fields) -> String {
    if !fields.get("address").is_empty() {
        return fields.get("address").to_owned();
    }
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
    let parts = party::fields().filter_map(|field| field.input.strip_prefix("address_")).map(written);
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// Replaces the parts of a person's address with its line, which is how the form shows it.
pub fn join_address(fields: &mut Fields, prefix: &str) {
    let line = address(&fields.within(prefix));
    fields.retain(|name, _| !name.starts_with(&format!("{prefix}address")));
    fields.merge(Fields::from_iter([(format!("{prefix}address"), line)]));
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
        "citizenship" if kind(party) == "person" => countries::name("RUS").to_owned(),
        "document.series" => series,
        "document.number" => number,
        other => own(party::fields().find(|field| field.source == other)?.input),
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

/// Returns the kind of an applicant as forms name it. A representative is `rep`.
pub const fn kind_of(applicant: &v1::Applicant) -> &'static str {
    match applicant.kind {
        Some(Kind::Person(_)) => "person",
        Some(Kind::ForeignPerson(_)) => "foreign_person",
        Some(Kind::SoleTrader(_)) => "sole_trader",
        Some(Kind::LegalEntity(_)) => "legal_entity",
        Some(Kind::ForeignEntityRepresentative(_)) => "foreign_entity_representative",
        Some(Kind::AuthorisedRepresentative(_)) => "rep",
        None => "",
    }
}

pub fn principal(kind: &str, born: Option<BirthDate>) -> Principal {
    match kind {
        "legal_entity" | "foreign_entity_representative" => Principal::Organisation,
        "sole_trader" => Principal::SoleTrader,
        _ => Principal::Person(born),
    }
}

/// Returns a capacity as the shared rules name it.
pub const fn capacity(basis: RepresentationBasis) -> party::RepresentationBasis {
    match basis {
        RepresentationBasis::Unspecified | RepresentationBasis::Attorney => {
            party::RepresentationBasis::Attorney
        }
        RepresentationBasis::Parent => party::RepresentationBasis::Parent,
        RepresentationBasis::Guardian => party::RepresentationBasis::Guardian,
        RepresentationBasis::Director => party::RepresentationBasis::Director,
    }
}

/// Returns the reason if nobody can act for this party in that capacity today.
pub fn mismatch(
    l: Language,
    basis: RepresentationBasis,
    party: &v1::Applicant,
    today: Date,
) -> Option<&'static str> {
    if let Some(Kind::AuthorisedRepresentative(one)) = &party.kind {
        return mismatch(l, basis, one.principal.as_ref()?, today);
    }
    let born = party.field("birth_date").and_then(|text| BirthDate::parse(&text));
    let (_, (russian, english)) = capacity(basis).mismatch(principal(kind_of(party), born), today)?;
    Some(l.t(russian, english))
}

/// Returns true if the applicant has a representative, meaning that any of the representative's fields was
/// typed in.
pub fn is_represented(fields: &Fields) -> bool {
    let chosen = ["document_kind", "basis", "filled_from", "names_read", "names_checked"];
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
    let principal = form.applicant(kind(fields));
    let applicant = if is_represented(fields) {
        form.prefix = REPRESENTATIVE;
        let basis = form.basis(&principal);
        let representative = v1::AuthorisedRepresentative {
            name: form.name(true),
            identity: form.identity(None),
            authority: form.authority_by(basis, &principal),
            principal: Some(Box::new(principal)),
            basis: basis.into(),
            ..Default::default()
        };
        form.with_plain_fields(Kind::AuthorisedRepresentative(Box::new(representative)))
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

    /// Reads an applicant, beginning with the fields that depend on each other.
    fn applicant(&mut self, kind: &str) -> v1::Applicant {
        let name = self.name(kind != "legal_entity");
        let (started, needed): (_, &[&str]) = match kind {
            "sole_trader" => (Kind::SoleTrader(v1::SoleTrader { name, ..Default::default() }), &["inn"]),
            "legal_entity" => (
                Kind::LegalEntity(v1::LegalEntity { head: name, ..Default::default() }),
                &["inn", "organisation"],
            ),
            "foreign_entity_representative" => {
                let (identity, authority) =
                    (self.identity(None), self.authority(RepresentationBasis::Attorney));
                let one = v1::ForeignEntityRepresentative { name, identity, authority, ..Default::default() };
                (Kind::ForeignEntityRepresentative(one), &["country", "organisation"])
            }
            _ => {
                let born = self.born();
                let (identity, birth_date) = (self.identity(born), written(born));
                let one = match kind {
                    "foreign_person" => Kind::ForeignPerson(v1::ForeignPerson {
                        name,
                        identity,
                        birth_date,
                        ..Default::default()
                    }),
                    _ => Kind::Person(v1::Person { name, identity, birth_date, ..Default::default() }),
                };
                (one, &[])
            }
        };
        let applicant = self.with_plain_fields(started);
        let lacks = |path: &str| applicant.field(path).is_none_or(|text| text.is_empty());
        for field in
            party::fields().filter(|field| needed.contains(&field.path) && lacks(&field.path_in(kind)))
        {
            self.mark_invalid(field.input);
        }
        // Somebody who has lost the passport may know no number.
        let is_excused = !self.text("undocumented").is_empty();
        if is_excused && lacks("birth_date") {
            self.mark_invalid("birth_date");
        }
        if needed.is_empty() && !is_excused && ["identity.kind", "snils", "inn"].into_iter().all(lacks) {
            self.mark_invalid("document");
        }
        applicant
    }

    /// Adds the fields that their format alone describes.
    fn with_plain_fields(&mut self, started: Kind) -> v1::Applicant {
        let mut applicant = v1::Applicant { kind: Some(started), role: String::new() };
        let kind = kind_of(&applicant);
        for field in
            party::fields().filter(|field| field.is_of(kind) && matches!(field.group(), "" | "contact"))
        {
            let text = match field.format {
                _ if (kind, field.path) == ("legal_entity", "inn") => {
                    self.number(field.input, typed::inn_of_entity)
                }
                Format::Line if !field.input.is_empty() => self.text(field.input),
                Format::Checked(check) => self.number(field.input, check),
                Format::Country => written(self.parsed(field.input, countries::code)),
                Format::Date if field.path != "birth_date" => written(self.past(field.input)),
                Format::Choice(all) => {
                    written(all.iter().position(|one| one.0 == self.text(field.input)).map(|at| at + 1))
                }
                _ => continue,
            };
            if !text.is_empty() || !field.path.contains(".address_parts.") {
                applicant.set_field(&field.path_in(kind), &text);
            }
        }

        applicant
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

    /// Reads a representative's capacity, which must suit the kind of applicant.
    fn basis(&mut self, principal: &v1::Applicant) -> RepresentationBasis {
        let chosen = BASES.iter().find(|(one, ..)| *one == self.text("basis"));
        let basis = chosen.map_or(RepresentationBasis::Unspecified, |(.., basis)| *basis);
        if let Some(reason) = mismatch(self.l, basis, principal, self.today) {
            self.errors.insert(format!("{}basis", self.prefix), reason.to_owned());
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
            return self.authority(basis);
        }
        birth_certificate(principal)
            .filter(|_| self.text("poa_number").is_empty())
            .or_else(|| Some(v1::PowerOfAttorney { valid_until: String::new(), ..self.authority(basis)? }))
    }

    fn authority(&mut self, basis: RepresentationBasis) -> Option<v1::PowerOfAttorney> {
        let (issued_on, latest) = (self.past("poa_issued_on"), self.today.saturating_add(50.years()));
        let valid_until = self.parsed("poa_valid_until", |text| typed::date_until(text, latest));
        // Nobody can tell when a power of attorney without any date ends.
        if capacity(basis) == party::RepresentationBasis::Attorney && valid_until.is_none() {
            self.needed("poa_issued_on");
        }
        let expiry = capacity(basis).expiry(issued_on, valid_until, self.today);
        self.mark_impossible("poa_valid_until", expiry.filter(|_| basis != RepresentationBasis::Parent));
        Some(v1::PowerOfAttorney {
            number: self.needed("poa_number"),
            issued_on: written(issued_on),
            valid_until: written(valid_until),
            certified_by: self.text("poa_certified_by"),
        })
    }
}

/// Returns a value as the API takes it, or an empty text.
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
    let (mut fields, kind) = (Fields::default(), kind_of(applicant));
    for field in party::fields().filter(|field| field.is_of(kind) && !field.input.is_empty()) {
        let text = written(applicant.field(&field.path_in(kind)));
        let text = match (field.input, field.format) {
            ("document", _) => {
                format!("{} {text}", written(applicant.field("identity.series"))).trim().to_owned()
            }

            ("phone", _) => written_phone(&text),
            (_, Format::Date) => time::day(&text),
            (_, Format::Country) => countries::name(&text).to_owned(),
            (_, Format::Choice(all)) => {
                // The form leaves the usual capacity empty.
                let chosen = text.parse().ok().and_then(|number: usize| all.get(number.checked_sub(1)?));
                written(chosen.map(|(word, _)| *word).filter(|word| *word != "attorney"))
            }
            _ => text,
        };
        fields.set(field.input, text);
    }
    if let Some(Kind::AuthorisedRepresentative(one)) = &applicant.kind {
        if one.basis() == RepresentationBasis::Parent
            && one.authority == one.principal.as_deref().and_then(birth_certificate)
        {
            fields.retain(|name, _| !name.starts_with("poa_"));
        }
        fields = fields.under(REPRESENTATIVE);
        fields.merge(one.principal.as_deref().map(write).unwrap_or_default());
    } else {
        fields.set("kind", kind);
        if matches!(kind, "person" | "foreign_person") && super::visits::number(&fields).is_none() {
            fields.set("undocumented", "1");
        }
    }
    fields.set("role", &applicant.role);
    fields.merge(Fields::default());
    fields
}

#[cfg(test)]
mod tests;
