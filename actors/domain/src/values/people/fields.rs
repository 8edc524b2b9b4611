//! Flattens an applicant into named form fields, which are used to validate and describe a correction.

use super::{Applicant, Contact, IdentityDocument, PersonName, PostalAddress, PowerOfAttorney, Sex};
use okno_application::party;
use okno_application::typed::DocumentKind;
use okno_text::Language;
use std::mem::discriminant;

impl Applicant {
    /// Returns true if both applicants are of the same kind, and so are any principals that they represent.
    pub fn is_like(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::AuthorisedRepresentative(one), Self::AuthorisedRepresentative(other)) => {
                one.principal.is_like(&other.principal)
            }
            _ => discriminant(self) == discriminant(other),
        }
    }

    /// Returns every field, including empty ones, as (validation path, value). Applicants of the same kind
    /// have the same paths in the same order.
    pub fn fields(&self) -> Vec<(String, String)> {
        let mut form = Form::default();
        form.applicant(self);
        form.text("role", self.role());
        form.fields
    }
}

#[derive(Default)]
struct Form {
    /// The current prefix of field names, including its trailing dot.
    path: String,
    fields: Vec<(String, String)>,
}

impl Form {
    fn applicant(&mut self, applicant: &Applicant) {
        match applicant {
            Applicant::Person(person) => {
                self.name("name", &person.name);
                self.date("birth_date", person.birth_date);
                self.text("birth_place", &person.birth_place);
                self.text("sex", person.sex.map_or("", Sex::name));
                self.text("snils", &person.snils);
                self.text("inn", &person.inn);
                self.identity(person.identity.as_ref());
                self.contact(&person.contact);
            }
            Applicant::ForeignPerson(person) => {
                self.name("name", &person.name);
                self.date("birth_date", person.birth_date);
                self.text("birth_place", &person.birth_place);
                self.text("sex", person.sex.map_or("", Sex::name));
                self.text("citizenship", &person.citizenship);
                self.text("snils", &person.snils);
                self.identity(person.identity.as_ref());
                self.contact(&person.contact);
            }
            Applicant::SoleTrader(trader) => {
                self.name("name", &trader.name);
                self.text("inn", &trader.inn);
                self.text("ogrnip", &trader.ogrnip);
                self.contact(&trader.contact);
            }
            Applicant::LegalEntity(entity) => {
                self.text("name", &entity.name);
                self.text("inn", &entity.inn);
                self.text("kpp", &entity.kpp);
                self.text("ogrn", &entity.ogrn);
                self.name("head", &entity.head);
                self.text("head_position", &entity.head_position);
                self.contact(&entity.contact);
            }
            Applicant::ForeignEntityRepresentative(representative) => {
                self.name("name", &representative.name);
                self.identity(representative.identity.as_ref());
                self.text("organisation", &representative.organisation);
                self.text("country", &representative.country);
                self.text("registration_number", &representative.registration_number);
                self.authority(&representative.authority);
                self.contact(&representative.contact);
            }
            Applicant::AuthorisedRepresentative(representative) => {
                self.name("name", &representative.name);
                self.text("snils", &representative.snils);
                self.identity(representative.identity.as_ref());
                self.authority(&representative.authority);
                self.contact(&representative.contact);
                self.text("basis", representative.basis.name());
                self.group("principal", |form| form.applicant(&representative.principal));
            }
        }
    }

    fn text(&mut self, name: &str, text: &str) {
        self.fields.push(([&self.path, name].concat(), text.to_owned()));
    }

    fn date(&mut self, name: &str, date: Option<impl ToString>) {
        self.text(name, &date.map_or_else(String::new, |date| date.to_string()));
    }

    fn group(&mut self, name: &str, fill: impl FnOnce(&mut Self)) {
        let before = self.path.len();
        self.path.push_str(name);
        self.path.push('.');
        fill(self);
        self.path.truncate(before);
    }

    fn name(&mut self, name: &str, of: &PersonName) {
        self.group(name, |form| {
            form.text("last_name", &of.last_name);
            form.text("first_name", &of.first_name);
            form.text("middle_name", &of.middle_name);
        });
    }

    fn identity(&mut self, identity: Option<&IdentityDocument>) {
        let none = IdentityDocument::default();
        let identity = identity.unwrap_or(&none);
        self.group("identity", |form| {
            form.text("kind", &identity.kind);
            form.text("series", &identity.series);
            form.text("number", &identity.number);
            form.date("issued_on", identity.issued_on);
            form.text("issued_by", &identity.issued_by);
            form.text("issuer_code", &identity.issuer_code);
        });
    }

    fn authority(&mut self, authority: &PowerOfAttorney) {
        self.group("authority", |form| {
            form.text("number", &authority.number);
            form.date("issued_on", authority.issued_on);
            form.date("valid_until", authority.valid_until);
            form.text("certified_by", &authority.certified_by);
        });
    }

    fn contact(&mut self, contact: &Contact) {
        self.group("contact", |form| {
            form.text("phone", &contact.phone);
            form.text("email", &contact.email);
            form.text("address", &contact.address);
            let none = PostalAddress::default();
            for (name, text) in contact.address_parts.as_deref().unwrap_or(&none).parts() {
                form.text(&["address_parts.", name].concat(), text);
            }
        });
    }
}

/// Translates the value of a field that holds one of a few English words.
pub fn field_value<'a>(path: &str, text: &'a str, russian: bool) -> &'a str {
    match (path.trim_start_matches("principal."), text) {
        _ if !russian => text,
        ("identity.kind", code) => DocumentKind::of(code).map_or(code, |kind| kind.russian),
        _ => party::by_path(path).map_or(text, |field| field.word(text)),
    }
}

/// Returns the human-readable label of a field. Fields of the person whom a representative acts for get a
/// distinguishing suffix.
pub fn field_label(path: &str, russian: bool) -> String {
    if let Some(own) = path.strip_prefix("principal.") {
        let whose = if russian { "представляемого" } else { "of the principal" };
        return format!("{} {whose}", field_label(own, russian));
    }
    let language = if russian { Language::Russian } else { Language::English };
    match party::by_path(path) {
        Some(field) => field.title(language),
        None if path == "role" => language.t("роль", "role").to_owned(),
        None => path.to_owned(),
    }
}
