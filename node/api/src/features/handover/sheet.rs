//! The printed sheet of a transfer register.

use super::convert::{document_name, incomplete_reason};
use crate::{
    backend::Backend,
    call::Call,
    failure::{Language, Result},
    features::forms::sheets,
    written,
};
use okno_domain::case::ledger::custody::{Holder, Item};
use okno_domain::{
    case::{Case, Document, DocumentForm, DocumentHandling, Lifecycle, Outcome, set::Medium},
    catalogue::Service,
    exchange::sha256,
    level,
    time::local_date,
    transfer::{Line, Print, Purpose, State, Transfer},
};
use okno_templates::{Form, data};

/// Returns the lines of a register, each with its case.
pub fn cases<'a>(backend: &Backend, transfer: &'a Transfer) -> Result<Vec<(&'a Line, Case)>> {
    backend.blocking_read(|| {
        let snapshot = backend.query.snapshot()?;
        let mut found = Vec::new();
        for line in transfer.lines() {
            found.extend(snapshot.entity::<Case>(&line.case)?.map(|read| (line, read.value)));
        }
        Ok(found)
    })
}

fn rows(call: &Call, transfer: &Transfer, cases: &[(&Line, Case)]) -> Vec<data::RegisterRow> {
    let (world, root) = (call.query.world(), transfer.head());
    let rows = cases.iter().map(|(line, case)| {
        let service = case.service(call.dated(&world));
        let contact =
            case.applicants().next().map(|applicant| applicant.contact().clone()).unwrap_or_default();
        let contacts: Vec<_> =
            [contact.phone, contact.email].into_iter().filter(|one| !one.is_empty()).collect();
        let set = || service.map(|service| describe_set(case, service)).unwrap_or_default();
        let has_result = case.has_result();
        data::RegisterRow {
            number: case.head().public_number().map(|number| number.to_string()).unwrap_or_default(),
            applicant: case.applicants().map(|one| one.display_name()).collect::<Vec<_>>().join("; "),
            address: contact.address,
            contacts: contacts.join(", "),
            service: service.map_or(&case.head().service, |service| &service.name.ru).clone(),
            documents: match root.purpose {
                Purpose::Sets => set(),
                Purpose::Office if !has_result => set(),
                Purpose::Unclaimed | Purpose::Office => {
                    let originals = case
                        .papers()
                        .filter(|(item, holder)| *item != Item::Result && *holder == Holder::Centre);
                    let names = originals.map(|(item, _)| {
                        crate::features::cases::papers::name(case, item, call.dated(&world))
                    });
                    Vec::from_iter([describe_result(case).to_owned()].into_iter().chain(names)).join("; ")
                }
            },
            note: match incomplete_reason(transfer, line, case, call.dated(&world)) {
                "" => String::new(),
                reason => format!("Комплект неполон: {reason}"),
            },
        }
    });
    rows.collect()
}

fn digest(rows: &[data::RegisterRow]) -> [u8; 8] {
    let hash = sha256(serde_json::json!(rows).to_string().as_bytes());
    std::array::from_fn(|at| hash[at])
}

/// Returns true if the register is open, and its printed sheet no longer says what its cases do.
pub fn is_outdated(call: &Call, transfer: &Transfer, cases: &[(&Line, Case)]) -> bool {
    let printed = transfer.print().filter(|_| transfer.state() == State::Open).and_then(|print| print.rows);
    printed.is_some_and(|printed| printed != digest(&rows(call, transfer, cases)))
}

/// Prints the register's current state. The returned file is on a quorum, but the register does not refer to
/// it yet.
pub async fn print(call: &Call, transfer: &Transfer) -> Result<Print> {
    let (world, root) = (call.query.world(), transfer.head());
    let office = world.directory.office(transfer.office());
    let rows = rows(call, transfer, &cases(call, transfer)?);
    let stated = level::allows(call.platform.level(), level::DELIVERIES).then(|| digest(&rows));
    let only = rows.first().filter(|first| rows.iter().all(|row| row.service == first.service));
    let officer = call.caller().id.to_string();
    let today = local_date(call.query.applied().1, office.map_or(0, |office| office.utc_offset_minutes));
    let sheet = data::Register {
        number: root.number.clone(),
        date: today.strftime("%d.%m.%Y").to_string(),
        office: sheets::office(&world.directory, transfer.office()),
        authority: match transfer.destination().map(|code| sheets::office(&world.directory, code)) {
            Some(receiver) => written::joined([receiver.name, receiver.address]),
            None => {
                world.catalogue.authority(&root.authority).map_or(&root.authority, |one| &one.name.ru).clone()
            }
        },
        service: only.map(|row| row.service.clone()).unwrap_or_default(),
        officer: world.directory.person(&officer).map_or(&officer, |person| &person.name).clone(),
        note: String::new(),
        rows,
    };
    let form = match root.purpose {
        Purpose::Sets | Purpose::Office => Form::TransferRegister,
        Purpose::Unclaimed => Form::UnclaimedRegister,
    };
    let file = call.print_form(transfer.office(), form, None, sheet).await?.file;
    Ok(Print { revision: root.revision, file, rows: stated })
}

fn describe_set(case: &Case, service: &Service) -> String {
    let set = case.set(service, Medium::Paper);
    let names = set.documents.iter().map(|document| {
        let with_copy = |own: &Document| {
            own.number == document.number && own.handling == DocumentHandling::OriginalAndCopy
        };
        let holder = case.holder(Item::Document(document.number));
        let form = match document.form {
            DocumentForm::Original if matches!(holder, Some(Holder::Case(_))) => {
                "оригинал — в связанном деле"
            }
            DocumentForm::Original if matches!(holder, Some(Holder::Authority | Holder::Kept)) => {
                "оригинал уже в ведомстве"
            }
            DocumentForm::Original if case.documents().any(with_copy) => "оригинал и копия",
            DocumentForm::Original => "оригинал",
            DocumentForm::Copy => "копия",
        };
        let sheets = if document.sheets == 0 { String::new() } else { format!(", {} л.", document.sheets) };
        format!("{} ({form}{sheets})", document_name(case, service, document, Language::Russian))
    });
    let unlisted = case.imported().map(|_| "Документы по описи прежней системы".to_owned());
    unlisted.into_iter().chain(names).collect::<Vec<_>>().join("; ")
}

fn describe_result(case: &Case) -> &'static str {
    match case.head().life {
        Lifecycle::Refused { .. }
        | Lifecycle::ReadyForIssue { outcome: Outcome::Refusal, .. }
        | Lifecycle::Unclaimed { outcome: Outcome::Refusal, .. } => "Уведомление об отказе",
        _ => "Результат услуги",
    }
}
