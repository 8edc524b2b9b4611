//! Builds the data for form templates: converts cases and services into the Russian texts of the
//! `okno_templates::data` structs.

use super::{fee, parties};
use crate::features::cases::papers;
use crate::written::{day, joined, moment};
use okno_application::documents::RESULT;
use okno_domain::case::ledger::{
    Topic,
    custody::{Cause, Item},
};
use okno_domain::{
    case::{Case, Document, DocumentForm, DocumentHandling, Stamp, Step, StepKind},
    catalogue::{self, Catalogue, Dated, DayKind, DocumentNeed, Route, Term},
    directory::{Directory, Role},
    privacy::{self, RecordClass},
};
use okno_templates::data::{self, Operator};

/// Returns an office's name and address. An office that is no longer in the directory is shown by its code.
/// A closed office is shown as its successor.
pub fn office(directory: &Directory, code: &str) -> data::Office {
    match directory.serving(code) {
        Some(office) => data::Office {
            name: office.name.clone(),
            address: office.address.clone(),
            phone: office.details.phone.clone(),
            legal_name: office.details.legal_name.clone(),
            inn: office.details.inn.clone(),
            ogrn: office.details.ogrn.clone(),
        },
        None => data::Office { name: code.to_owned(), ..data::Office::default() },
    }
}

/// Returns who performed an action, when, and at which window. A system, or a person who is no longer in the
/// directory, is shown by id.
pub fn act(directory: &Directory, office: &str, stamp: &Stamp) -> data::Act {
    let person = directory.person(&stamp.by.id).filter(|_| stamp.by.kind == "operator");
    let post = person.map_or("", |person| match (person.position.post.as_str(), person.role) {
        ("", Role::Head) => "руководитель",
        ("", Role::Director) => "директор",
        ("", _) => "специалист",
        (post, _) => post,
    });
    data::Act {
        at: moment(directory, office, stamp.at_ms),
        officer: match person {
            None if stamp.by.kind == "portal" => "портал, в электронной форме".to_owned(),
            _ => person.map_or(&stamp.by.id, |person| &person.name).clone(),
        },
        post: post.to_owned(),
        window: stamp.window.clone(),
    }
}

fn term(term: Term) -> String {
    let units = match term.kind {
        DayKind::Working => ["рабочий день", "рабочих дня", "рабочих дней"],
        DayKind::Calendar => ["календарный день", "календарных дня", "календарных дней"],
    };
    okno_text::counted(term.days.into(), units)
}

/// Returns a service's details. A service that is no longer in the catalogue is shown by its code.
pub fn service(catalogue: &Catalogue, code: &str) -> data::Service {
    match catalogue.service(code) {
        Some(service) => edition(catalogue, service),
        None => data::Service { code: code.to_owned(), name: code.to_owned(), ..Default::default() },
    }
}

/// Returns the details of one edition of a service.
pub fn edition(catalogue: &Catalogue, service: &catalogue::Service) -> data::Service {
    let authority = catalogue.authority(&service.authority);
    let execution = match service.execution.days {
        0 => "в день обращения".to_owned(),
        _ => term(service.execution),
    };
    data::Service {
        code: service.code.clone(),
        name: service.name.ru.clone(),
        authority: authority.map_or(&service.authority, |authority| &authority.name.ru).clone(),
        term: match service.delivery.days {
            0 => execution,
            _ => format!("{execution} и {} на доставку", term(service.delivery)),
        },
        act: joined([service.source.act.clone(), service.source.clause.clone()]),
        term_estimated: !service.term_verified(),
        department: service.details.department.clone(),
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

/// Returns the names of the required documents that the case lacks, or lacked when its acceptance was refused.
/// For an imported case they are unknown.
fn missing(case: &Case, service: &catalogue::Service) -> Vec<String> {
    if !case.missing_documents().is_empty() {
        let name = |code: &String| service.document(code).map_or(code, |kind| &kind.name.ru).clone();
        return case.missing_documents().iter().map(name).collect();
    }
    case.owed_documents(service).iter().map(|kind| kind.name.ru.clone()).collect()
}

/// Returns the data of a refusal. Its recorded reason starts with the names of its grounds.
fn refusal(reference: &str, reason: &str, grounds: Vec<String>) -> data::Outcome {
    let names = grounds.join("; ");
    let own = reason.strip_prefix(names.trim_end_matches('.')).filter(|_| !grounds.is_empty());
    data::Outcome {
        name: "Уведомление об отказе".to_owned(),
        reference: reference.to_owned(),
        reason: reason.to_owned(),
        explanation: own.map_or(reason, |own| own.trim_start_matches(['.', ' '])).to_owned(),
        grounds,
    }
}

/// Returns the template data for a case, with the texts of its own edition of the service. It lacks the answers,
/// and the fields that are known only at print time.
pub fn case(case: &Case, catalogue: Dated<'_>, directory: &Directory) -> data::Case {
    let (head, own) = (case.head(), case.service(catalogue));
    let document = |document: &Document| data::Document {
        name: case.document_name(document, catalogue),
        reference: document.reference.clone(),
        form: String::from(match (document.handling, document.form == DocumentForm::Original) {
            (DocumentHandling::Shown, _) => "предъявлен и возвращён",
            (DocumentHandling::OriginalAndCopy, _) => "оригинал и копия",
            (DocumentHandling::Taken, true) => "оригинал",
            (DocumentHandling::Taken, false) => "копия",
        }),
        returned: document.handling == DocumentHandling::Shown,
        is_application: document.is_application(),
        sheets: document.sheets,
        added_at: match &head.due {
            Some(due) if document.added_ms > due.accepted_ms => {
                moment(directory, &head.office, document.added_ms)
            }
            _ => String::new(),
        },
        added_by: match &head.due {
            Some(due) if document.added_ms > due.accepted_ms && document.added_by.kind == "operator" => {
                directory.person(&document.added_by.id).map_or(&document.added_by.id, |one| &one.name).clone()
            }
            _ => String::new(),
        },
    };

    let roles = own.map_or(&[][..], |own| &own.details.roles[..]);
    let number = head.public_number();
    let mut sheet = data::Case {
        office: office(directory, &head.office),
        number: number.map(|number| number.to_string()).unwrap_or_default(),
        code: number.map(|_| case.receipt_code()).unwrap_or_default(),
        service: own.map_or_else(|| service(&catalogue, &head.service), |own| edition(&catalogue, own)),
        applicants: case.applicants().map(|one| parties::applicant(one, roles)).collect(),
        documents: case
            .documents()
            .filter(|one| one.effective_kind() != RESULT && !case.is_replaced(one))
            .map(document)
            .collect(),
        missing: own.map(|own| missing(case, own)).unwrap_or_default(),
        missing_until: day(case.documents_due()),
        originals: case
            .documents()
            .filter(|one| one.is_returnable())
            .map(|one| case.document_name(one, catalogue))
            .collect(),
        fee: fee::fee(case, catalogue),
        operator: super::sheets::operator(directory.privacy()),
        retention: directory
            .privacy()
            .period(RecordClass::Case, &head.service)
            .map(|period| period.text(true))
            .unwrap_or_default(),
        issued_by_authority: case.route_ahead(catalogue) == Route::IssuedByAuthority,
        on_the_spot: case.route_ahead(catalogue) == Route::OnTheSpot,
        collect_in: match office(directory, case.issuing_office()) {
            issuer if case.issuing_office() != head.office => joined([issuer.name, issuer.address]),
            _ => String::new(),
        },
        ready_by: day(head.deadline().map(|deadline| deadline.date)),
        ..Default::default()
    };
    if let Some(due) = &head.due {
        sheet.service.term_estimated = !due.verified;
    }
    let grounds = || case.grounds(catalogue).into_iter().map(|ground| ground.name.ru.clone()).collect();
    if let Some(imported) = case.imported() {
        sheet.documents_unknown = true;
        sheet.old_number.clone_from(&imported.old_number);
        sheet.accepted = data::Act { at: day(Some(imported.due.accepted_on)), ..Default::default() };
        match imported.outcome() {
            Some(okno_domain::case::Outcome::Result) => sheet.outcome.name = "Результат услуги".to_owned(),
            Some(okno_domain::case::Outcome::Refusal) => {
                sheet.outcome = refusal("", imported.refusal_reason(), grounds())
            }
            None => {}
        }
    }
    for record in case.steps() {
        match &record.step {
            step if step.kind() == StepKind::Accept => {
                sheet.accepted = act(directory, &head.office, &record.stamp);
            }
            Step::ReceiveResult { reference, .. } | Step::RegisterResult { reference, .. } => {
                let (name, reference) = ("Результат услуги".to_owned(), reference.clone());
                sheet.outcome = data::Outcome { name, reference, ..Default::default() };
            }
            Step::ReceiveRefusal { reason, reference } => {
                sheet.outcome = refusal(reference, reason, grounds())
            }
            Step::RefuseApplication { reason } => sheet.outcome = refusal("", reason, grounds()),
            Step::Issue { received_by, paper_copy } | Step::HandOut { received_by, paper_copy, .. }
                if case
                    .steps()
                    .all(|later| later.number <= record.number || !later.step.kind().hands_out()) =>
            {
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

/// Names a paper with its details.
pub fn paper(case: &Case, item: Item, catalogue: Dated<'_>) -> String {
    let reference = case
        .document_of(item)
        .map(|one| one.reference.clone())
        .or_else(|| Some(case.service(catalogue)?.name.ru.clone()));
    joined([papers::name(case, item, catalogue), reference.unwrap_or_default()])
}

/// Returns the act of the latest move that a clerk has recorded.
pub fn last_move(case: &Case, catalogue: Dated<'_>, directory: &Directory) -> Option<data::Moved> {
    let last = case.ledger().moves.iter().rfind(|one| one.cause == Cause::Clerk)?;
    let items = last.items.iter().filter(|item| **item == Item::Result || case.document_of(**item).is_some());
    Some(data::Moved {
        direction: papers::direction(&last.to).0.to_owned(),
        papers: items.map(|item| paper(case, *item, catalogue)).collect(),
        note: last.note.clone(),
        misprint: case.note(Topic::Misprint).unwrap_or_default().to_owned(),
        recorded: act(directory, case.holding_office(), &last.stamp),
    })
}

/// Returns the operator of personal data as forms print it.
pub(crate) fn operator(policy: &privacy::Policy) -> Operator {
    let settings = policy.settings();
    Operator {
        name: settings.operator_name.clone(),
        address: settings.operator_address.clone(),
        inn: settings.operator_inn.clone(),
        processor: settings.processor.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_grounds_of_a_refusal_are_printed_once() {
        let grounds = vec!["Нет права".to_owned(), "Нет согласия.".to_owned()];
        assert_eq!(
            refusal("", "Нет права; Нет согласия. См. письмо", grounds.clone()).explanation,
            "См. письмо"
        );
        assert_eq!(refusal("", "Нет права; Нет согласия.", grounds).explanation, "");
        assert_eq!(refusal("", "См. письмо", Vec::new()).explanation, "См. письмо");
    }

    #[test]
    fn days_are_counted_in_russian() {
        let units = [1, 2, 11, 21, 30].map(|days| term(Term::working(days)));
        assert_eq!(
            units,
            ["1 рабочий день", "2 рабочих дня", "11 рабочих дней", "21 рабочий день", "30 рабочих дней"]
        );
    }
}
