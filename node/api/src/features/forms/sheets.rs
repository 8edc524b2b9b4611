//! Builds the data for form templates: converts cases and services into the Russian texts of the
//! `okno_templates::data` structs.

use jiff::{Timestamp, civil::Date, tz::TimeZone};
use okno_domain::{
    case::{Case, Document, DocumentForm, Stamp, Step, StepKind},
    catalogue::{self, Catalogue, DayKind, DocumentNeed, Term},
    directory::{Directory, Role},
    ids::receipt_code,
    people::{Applicant, Contact, IdentityDocument, PowerOfAttorney},
    time::MINUTE_MS,
};
use okno_templates::data;

/// The document kind of a result that the authority sent back, which the applicant did not submit.
const RESULT: &str = "result";

/// Formats a date as `25.12.2026`, or as an empty string for `None`.
pub fn day(date: Option<Date>) -> String {
    date.map(|date| date.strftime("%d.%m.%Y").to_string()).unwrap_or_default()
}

/// Formats a time as `25.12.2026 14:05`, in the office's time zone.
pub fn moment(directory: &Directory, office: &str, at_ms: i64) -> String {
    let offset = directory.office(office).map_or(0, |office| office.utc_offset_minutes);
    let local = Timestamp::from_millisecond(at_ms.saturating_add(i64::from(offset) * MINUTE_MS));
    local
        .map(|local| local.to_zoned(TimeZone::UTC).strftime("%d.%m.%Y %H:%M").to_string())
        .unwrap_or_default()
}

/// Returns an office's name and address. An office that is no longer in the directory is shown by its code.
pub fn office(directory: &Directory, code: &str) -> data::Office {
    match directory.office(code) {
        Some(office) => data::Office { name: office.name.clone(), address: office.address.clone() },
        None => data::Office { name: code.to_owned(), address: String::new() },
    }
}

/// Returns who performed an action, when, and at which window. A system, or a person who is no longer in the
/// directory, is shown by id.
pub fn act(directory: &Directory, office: &str, stamp: &Stamp) -> data::Act {
    let person = directory.person(&stamp.by.id).filter(|_| stamp.by.kind == "operator");
    let post = person.map_or("", |person| {
        if person.role == Role::Head { "руководитель" } else { "специалист" }
    });
    data::Act {
        at: moment(directory, office, stamp.at_ms),
        officer: person.map_or(&stamp.by.id, |person| &person.name).clone(),
        post: post.to_owned(),
        window: stamp.window.clone(),
    }
}

fn term(term: Term) -> String {
    let units = match term.kind {
        DayKind::Working => ["рабочий день", "рабочих дня", "рабочих дней"],
        DayKind::Calendar => ["календарный день", "календарных дня", "календарных дней"],
    };
    let form = match (term.days % 100, term.days % 10) {
        (11..=14, _) => 2,
        (_, 1) => 0,
        (_, 2..=4) => 1,
        _ => 2,
    };
    format!("{} {}", term.days, units[form])
}

/// Returns a service's details. A service that is no longer in the catalogue is shown by its code.
pub fn service(catalogue: &Catalogue, code: &str) -> data::Service {
    let Some(service) = catalogue.service(code) else {
        return data::Service { code: code.to_owned(), name: code.to_owned(), ..Default::default() };
    };
    let authority = catalogue.authority(&service.authority);
    let execution = match service.execution.days {
        0 => "в день обращения".to_owned(),
        _ => term(service.execution),
    };
    data::Service {
        code: code.to_owned(),
        name: service.name.ru.clone(),
        authority: authority.map_or(&service.authority, |authority| &authority.name.ru).clone(),
        term: match service.delivery.days {
            0 => execution,
            _ => format!("{execution} и {} на доставку", term(service.delivery)),
        },
        act: joined([service.source.act.clone(), service.source.clause.clone()]),
        term_estimated: !service.term_verified(),
    }
}

/// Returns the documents that a service requires.
pub fn needed(service: &catalogue::Service) -> Vec<data::RequiredDocument> {
    let needed = |kind: &catalogue::DocumentKind| data::RequiredDocument {
        name: kind.name.ru.clone(),
        form: String::from(match kind.form {
            catalogue::DocumentForm::Original => "оригинал",
            catalogue::DocumentForm::Copy => "копия",
            catalogue::DocumentForm::OriginalAndCopy => "оригинал и копия",
            catalogue::DocumentForm::Any => "любой",
        }),
        need: String::from(match kind.need {
            DocumentNeed::Required => "обязательно",
            DocumentNeed::WhenApplies => "если относится к вам",
            DocumentNeed::Interagency => "запросим сами",
        }),
    };
    service.documents.iter().map(needed).collect()
}

/// Joins the non-empty parts with commas.
fn joined<const N: usize>(parts: [String; N]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// Prefixes `text` with `word`, or returns an empty string if `text` is empty.
fn prefixed(word: &str, text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{word} {text}") }
}

fn identity(document: Option<&IdentityDocument>) -> String {
    let Some(document) = document else { return String::new() };
    let kind = match document.kind.as_str() {
        "passport" => "паспорт",
        "foreign_passport" => "паспорт иностранного гражданина",
        "residence_permit" => "вид на жительство",
        "birth_certificate" => "свидетельство о рождении",
        "refugee_certificate" => "удостоверение беженца",
        _ => "документ",
    };
    let issued = joined([day(document.issued_on), document.issued_by.clone()]);
    joined([
        prefixed(kind, format!("{} {}", document.series, document.number).trim()),
        prefixed("выдан", &issued),
    ])
}

fn power(power: &PowerOfAttorney) -> String {
    joined([
        format!("доверенность {}", prefixed("№", &power.number)).trim().to_owned(),
        prefixed("от", &day(power.issued_on)),
        prefixed("действует по", &day(power.valid_until)),
        prefixed("удостоверил(а)", &power.certified_by),
    ])
}

fn party(name: String, contact: &Contact) -> data::Party {
    let Contact { phone, email, address } = contact.clone();
    data::Party { name, phone, email, address, ..Default::default() }
}

fn applicant(applicant: &Applicant) -> data::Applicant {
    let name = applicant.display_name();
    let unrepresented = |party| (party, data::Party::default(), String::new());
    let (party, representative, acts_by) = match applicant {
        Applicant::Person(person) => unrepresented(data::Party {
            birth_date: day(person.birth_date),
            birth_place: person.birth_place.clone(),
            identity: identity(person.identity.as_ref()),
            snils: person.snils.clone(),
            inn: person.inn.clone(),
            ..party(name, &person.contact)
        }),
        Applicant::ForeignPerson(person) => unrepresented(data::Party {
            birth_date: day(person.birth_date),
            birth_place: person.birth_place.clone(),
            identity: identity(person.identity.as_ref()),
            snils: person.snils.clone(),
            ..party(name, &person.contact)
        }),
        Applicant::SoleTrader(trader) => unrepresented(data::Party {
            inn: trader.inn.clone(),
            ogrn: trader.ogrnip.clone(),
            ..party(name, &trader.contact)
        }),
        Applicant::LegalEntity(entity) => (
            data::Party {
                inn: entity.inn.clone(),
                ogrn: entity.ogrn.clone(),
                ..party(name, &entity.contact)
            },
            party(entity.head.display(), &Contact::default()),
            entity.head_position.clone(),
        ),
        Applicant::ForeignEntityRepresentative(one) => (
            data::Party { name, ogrn: one.registration_number.clone(), ..Default::default() },
            data::Party {
                identity: identity(one.identity.as_ref()),
                ..party(one.name.display(), &one.contact)
            },
            power(&one.authority),
        ),
        Applicant::AuthorisedRepresentative(one) => (
            self::applicant(&one.principal).party,
            data::Party {
                identity: identity(one.identity.as_ref()),
                snils: one.snils.clone(),
                ..party(one.name.display(), &one.contact)
            },
            power(&one.authority),
        ),
    };
    let signs = if representative.name.is_empty() { &party.name } else { &representative.name }.clone();
    data::Applicant { party, representative, acts_by, signs }
}

/// Returns a document's Russian name. If the case's service does not list its kind, the officer's note is
/// used.
pub fn document_name(catalogue: &Catalogue, case: &Case, document: &Document) -> String {
    match catalogue.service(&case.head().service).and_then(|service| service.document(&document.kind)) {
        Some(kind) => kind.name.ru.clone(),
        None if !document.note.is_empty() => document.note.clone(),
        None if document.kind == RESULT => "Результат услуги".to_owned(),
        None if document.kind == "other" => "Иной документ".to_owned(),
        None => document.kind.clone(),
    }
}

/// Returns the template data for a case, except the fields that are known only at print time.
pub fn case(case: &Case, catalogue: &Catalogue, directory: &Directory) -> data::Case {
    let head = case.head();
    let document = |document: &Document| data::Document {
        name: document_name(catalogue, case, document),
        reference: document.reference.clone(),
        form: if document.form == DocumentForm::Original { "оригинал" } else { "копия" }.to_owned(),
        sheets: document.sheets,
        added_at: match &head.due {
            Some(due) if document.added_ms > due.accepted_ms => {
                moment(directory, &head.office, document.added_ms)
            }
            _ => String::new(),
        },
    };
    let present: Vec<_> = case.documents().map(|document| document.kind.as_str()).collect();
    let missing =
        catalogue.service(&head.service).into_iter().flat_map(|own| own.missing_documents(&present));
    let number = head.public_number();
    let mut sheet = data::Case {
        office: office(directory, &head.office),
        number: number.map(|number| number.to_string()).unwrap_or_default(),
        code: number.map(|_| receipt_code(case.id())).unwrap_or_default(),
        service: service(catalogue, &head.service),
        applicants: case.applicants().map(applicant).collect(),
        documents: case.documents().filter(|one| one.kind != RESULT).map(document).collect(),
        missing: missing.map(|kind| kind.name.ru.clone()).collect(),
        ready_by: day(head.deadline().map(|deadline| deadline.date)),
        ..Default::default()
    };
    if let Some(due) = &head.due {
        sheet.service.term_estimated = !due.verified;
    }
    let outcome = |name: &str, reference: &str, reason: &str| data::Outcome {
        name: name.to_owned(),
        reference: reference.to_owned(),
        reason: reason.to_owned(),
    };
    for record in case.steps() {
        match &record.step {
            step if step.kind() == StepKind::Accept => {
                sheet.accepted = act(directory, &head.office, &record.stamp);
            }
            Step::ReceiveResult { reference, .. } => {
                sheet.outcome = outcome("Результат услуги", reference, "")
            }
            Step::ReceiveRefusal { reason, reference } => {
                sheet.outcome = outcome("Уведомление об отказе", reference, reason);
            }
            Step::RefuseApplication { reason } => {
                sheet.outcome = outcome("Уведомление об отказе", "", reason)
            }
            Step::Issue { received_by, paper_copy } => {
                sheet.issued = act(directory, &head.office, &record.stamp);
                sheet.received_by.clone_from(received_by);
                if *paper_copy {
                    sheet.outcome.name.push_str(" (бумажный экземпляр электронного документа)");
                }
            }
            _ => {}
        }
    }
    sheet
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_counted_in_russian() {
        let units = [1, 2, 11, 21, 30].map(|days| term(Term::working(days)));
        assert_eq!(
            units,
            ["1 рабочий день", "2 рабочих дня", "11 рабочих дней", "21 рабочий день", "30 рабочих дней"]
        );
    }
}
