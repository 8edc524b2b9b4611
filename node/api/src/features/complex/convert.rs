//! Converts the cases of a complex request into its message, its receipt and the texts of its history.

use crate::{
    event_text::{EventText, event_text},
    failure::Language,
    features::forms::sheets,
    wire::{date_text, to_wire, wire_enum},
    written,
};
use jiff::civil::Date;
use okno_domain::case::{
    Case,
    complex::{self, Change, Predecessor, Status},
};
use okno_domain::{catalogue::Dated, privacy::Party};
use okno_proto::v1;
use okno_templates::{complex as form, data};

fn case_number(cases: &[Case], id: &str) -> Option<String> {
    Some(cases.iter().find(|case| case.id() == id)?.head().public_number()?.to_string())
}

fn request_number(cases: &[Case]) -> Option<String> {
    cases.iter().find_map(|case| Some(case.links().membership.as_ref()?.number.to_string()))
}

fn ready_by(case: &Case) -> Option<Date> {
    case.head()
        .deadline()
        .filter(|_| case.complex_status() != Status::Withdrawn)
        .map(|deadline| deadline.date)
}

wire_enum! { Status = v1::PredecessorStatus { Pending, Result, Refused, Withdrawn } }

/// Returns the request, or `None` if the cases do not form one.
pub fn request(cases: &[Case]) -> Option<v1::ComplexRequest> {
    let predecessor = |one: &Predecessor| v1::Predecessor {
        number: case_number(cases, &one.case).unwrap_or_default(),
        status: to_wire(&one.progress.status),
    };
    let member = |case: &Case| v1::ComplexRequestCase {
        case_id: case.id().to_owned(),
        number: case_number(cases, case.id()).unwrap_or_default(),
        service: case.head().service.clone(),
        state: to_wire(&case.state()),
        ready_by: date_text(ready_by(case)),
        predecessors: case.predecessors().iter().map(predecessor).collect(),
        waiting: case.is_waiting(),
        waived: case.links().waived.is_some(),
    };
    Some(v1::ComplexRequest {
        number: request_number(cases)?,
        cases: cases.iter().map(member).collect(),
        ready_by: date_text(complex::overall_deadline(cases)),
    })
}

/// Returns the receipt's data without the fields that are known only at print time.
pub fn receipt(cases: &[Case], world: Dated<'_>) -> Option<form::Receipt> {
    let line = |case: &Case| {
        let awaited = case.predecessors().iter().filter(|_| case.links().waived.is_none());
        form::Case {
            case: sheets::case(case, world, world.directory),
            after: awaited.filter_map(|one| case_number(cases, &one.case)).collect(),
            withdrawn: case.complex_status() == Status::Withdrawn,
        }
    };
    let lines: Vec<_> = cases.iter().map(line).collect();
    let mut applicants: Vec<data::Applicant> = Vec::new();
    // A case that has ended can no longer be corrected, so an open one speaks for the same person.
    let current = Vec::from_iter(cases.iter().filter(|case| case.is_open()).flat_map(Case::parties));
    let listed = cases.iter().zip(&lines).flat_map(|(case, line)| {
        let is_listed = |party: &Party| case.is_open() || current.iter().all(|one| !one.is_same(party));
        Vec::from_iter(line.case.applicants.iter().zip(case.parties()).filter(|(_, party)| is_listed(party)))
    });
    for (one, _) in listed {
        let key = (&one.party.name, &one.party.birth_date, &one.signs);
        if applicants.iter().all(|known| (&known.party.name, &known.party.birth_date, &known.signs) != key) {
            applicants.push(one.clone());
        }
    }
    Some(form::Receipt {
        office: lines.first()?.case.office.clone(),
        number: request_number(cases)?,
        applicants,
        cases: lines,
        ready_by: written::day(complex::overall_deadline(cases)),
        ..Default::default()
    })
}

pub fn describe(event: &complex::Event, language: Language) -> EventText {
    let (russian, english) = match event.change {
        Change::Joined => ("Дело включено в комплексный запрос", "the case joined a complex request"),
        Change::FollowerAdded => {
            ("Результата ждёт другое дело комплексного запроса", "another case waits for the result")
        }
        Change::Waived => ("Решено не ждать других дел: ", "the case stopped waiting: "),
        Change::Reported { before, after } => match (before, after) {
            (Status::Pending, Status::Pending) => {
                ("Изменился срок ожидаемого дела", "a predecessor's deadline moved")
            }
            (_, Status::Pending) => ("Ожидаемое дело снова в работе", "a predecessor is in progress again"),
            (_, Status::Result) => ("Получен результат ожидаемого дела", "a predecessor has its result"),
            (_, Status::Refused) => ("По ожидаемому делу отказано", "a predecessor was refused"),
            (_, Status::Withdrawn) => ("Ожидаемое дело отозвано", "a predecessor was withdrawn"),
        },
    };
    let reason = event.links.waived.as_deref().filter(|_| event.change == Change::Waived).unwrap_or_default();
    event_text("complex_request", language, format!("{russian}{reason}"), format!("{english}{reason}"), [])
}
