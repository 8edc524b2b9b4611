//! Presents an applicant of any kind as groups of text fields, which forms use to display and edit the
//! applicant and pages use to print it.
//!
//! Field names match those in the cluster's refusals, so that each validation error can be shown beside its
//! field.

use crate::{
    prelude::*,
    screens::reception::{applicant::document_kind, people::kind_of},
};
use okno_application::{
    countries,
    party::{self, Format},
    typed,
};
use okno_client::{
    fields::Fields as _,
    v1::{RepresentationBasis, applicant::Kind},
};

pub use okno_application::party::Label;

/// A titled group of related applicant fields, such as the name or the identity document.
pub struct Group {
    pub title: Label,
    pub fields: Vec<Field>,
}

impl Group {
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
            let value = display_value(l, &field.name, &field.value);
            let own = field.name.rsplit('.').next().unwrap_or_default();
            match own {
                _ if line.is_empty() => value,
                "issued_on" => format!("{line} {} {value}", l.t("от", "of")),
                "issued_by" | "certified_by" => format!("{line}, {value}"),
                "issuer_code" => format!("{line}, {} {value}", l.t("код подразделения", "office code")),
                "valid_until" => format!("{line}, {} {value}", l.t("действует до", "valid until")),
                _ => format!("{line} {value}"),
            }
        })
    }
}

pub struct Field {
    /// The form field name, such as `applicants[0].identity.series`.
    pub name: String,
    pub spec: &'static party::Field,
    pub value: String,
}

/// Returns all fields of an applicant, including empty ones. Their names begin with `path`.
pub fn groups(applicant: &v1::Applicant, path: &str) -> Vec<Group> {
    titled_groups(applicant, path, ("Заявитель", "Applicant"))
}

fn titled_groups(applicant: &v1::Applicant, path: &str, who: Label) -> Vec<Group> {
    let representative = match &applicant.kind {
        Some(Kind::AuthorisedRepresentative(one)) => Some(one),
        _ => None,
    };
    let (authority, represented) = match representative.map(|one| one.basis()).unwrap_or_default() {
        RepresentationBasis::Unspecified | RepresentationBasis::Attorney => {
            (("Доверенность", "Power of attorney"), ("Доверитель", "Principal"))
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
    let (kind, details, agent) =
        (kind_of(applicant), ("Сведения", "Details"), ("Представитель", "Representative"));
    let first = match kind {
        "legal_entity" => [("", who), ("name", ("Руководитель", "Head"))],
        "foreign_entity_representative" => {
            [("", ("Иностранная организация", "Foreign entity")), ("name", agent)]
        }
        "rep" => [("name", agent), ("", details)],
        _ => [("name", who), ("", details)],
    };
    let others = [
        ("identity", ("Удостоверение личности", "Identity document")),
        ("authority", authority),
        ("contact", ("Контакты", "Contacts")),
    ];
    let field = |spec: &'static party::Field| {
        let own = spec.path_in(kind);
        // An address that was typed on one line is corrected on one line.
        let value = applicant.field(&own).or_else(|| (!own.contains(".address_parts.")).then(String::new))?;
        Some(Field { name: format!("{path}.{own}"), spec, value })
    };
    let own = first.into_iter().chain(others).map(|(group, title)| {
        let specs = party::fields().filter(|spec| spec.is_of(kind) && spec.group() == group);
        Group { title, fields: specs.filter_map(field).collect() }
    });
    let principal = representative.and_then(|one| one.principal.as_deref()).into_iter();
    let principal =
        principal.flat_map(|principal| titled_groups(principal, &format!("{path}.principal"), represented));
    own.filter(|group| !group.fields.is_empty()).chain(principal).collect()
}

impl Field {
    /// Writes `text` into this field of the applicant that [`groups`] listed.
    pub fn set(&self, applicant: &mut v1::Applicant, text: &str) {
        applicant.set_field(self.name.split_once('.').unwrap_or_default().1, text);
    }

    pub fn is_address_part(&self) -> bool {
        self.name.contains(".address_parts.")
    }

    /// Returns true if the field follows from the parts of an address, where the address has parts.
    pub fn follows_from_parts(&self) -> bool {
        self.name.ends_with(".address") || self.name.ends_with(".gar_id")
    }
}

/// Removes identity documents that a form left empty.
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
    match party::by_path(name).map(|field| (field.path, field.format)) {
        Some(("identity.kind", _)) => document_kind(l, value).to_owned(),
        Some((_, Format::Country)) => countries::name(value).to_owned(),
        Some((_, Format::Checked(normal))) => normal(value).unwrap_or_else(|| value.to_owned()),
        Some((_, Format::Date)) => time::day(value),
        Some((_, Format::Choice(all))) => {
            let chosen = value.parse().ok().and_then(|number: usize| all.get(number.checked_sub(1)?));
            chosen.map_or("", |(_, (russian, english))| l.t(russian, english)).to_owned()
        }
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
    let text = |path: &str| applicant.field(path).unwrap_or_default();
    let joined =
        |parts: Vec<String>| parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ");
    let names = party::fields().filter(|field| field.group() == "name");
    let name = joined(names.map(|field| text(&field.path_in(kind_of(applicant)))).collect());
    // The kind stands within a sentence.
    let kind = document_kind(l, &text("identity.kind")).to_owned();
    let kind = kind.chars().take(1).flat_map(char::to_lowercase).chain(kind.chars().skip(1)).collect();
    let document = joined(vec![kind, text("identity.series"), text("identity.number")]);
    let mut all = vec![Recipient { name, document, phone: text("contact.phone") }];
    if let Some(Kind::AuthorisedRepresentative(one)) = &applicant.kind {
        all.extend(one.principal.iter().flat_map(|principal| recipients(l, principal)));
    }
    all
}

/// Returns the key by which an applicant's other cases are found: the СНИЛС, the ИНН or the identity
/// document's number. A principal's key takes precedence over the representative's.
pub fn number(applicant: &v1::Applicant) -> Option<String> {
    let groups = groups(applicant, "");
    let fields = || groups.iter().flat_map(|group| &group.fields).filter(|field| !field.value.is_empty());
    let last = |end: &str| fields().rfind(|field| field.name.ends_with(end)).map(|field| &*field.value);
    let document = || Some(format!("{}{}", last(".series").unwrap_or_default(), last(".identity.number")?));
    last(".snils").or(last(".inn")).map(typed::digits).or_else(document)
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
        for group in groups(&applicant, "applicants[0]") {
            for field in group.fields {
                match field.name.as_str() {
                    "applicants[0].name.last_name" => field.set(&mut applicant, "Примерова"),
                    "applicants[0].identity.kind" => field.set(&mut applicant, "passport"),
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
