//! Converts the rows of an import or export between protobuf and domain types.

use crate::{
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    features::{
        cases::{convert::number, people},
        queue::convert::{moment_from, purpose_from},
    },
    wire::{date, date_opt, date_text, invalid_enum, plain_name, required, state_from, to_wire},
};
use okno_domain::{
    case::{
        Case, Lifecycle, Outcome, State,
        import::{Imported, OldCase},
    },
    catalogue::Dated,
    people::Applicant,
    queue::bookings::OldBooking,
    time::local_date,
};
use okno_proto::v1;

pub(super) fn old_case_from(row: v1::CaseRow) -> Result<OldCase, Failure> {
    let mut applicant = row.applicant.unwrap_or_default();
    if let Some(own) = row.representative {
        let own = v1::AuthorisedRepresentative { principal: Some(Box::new(applicant)), ..own };
        applicant = v1::Applicant {
            kind: Some(v1::applicant::Kind::AuthorisedRepresentative(Box::new(own))),
            role: String::new(),
        };
    }
    Ok(OldCase {
        old_number: plain_name(row.old_number),
        office: row.office,
        service: row.service,
        applicant: people::applicant_from("applicant", applicant)?,
        others: row
            .others
            .into_iter()
            .map(|one| people::applicant_from("others", one))
            .collect::<Result<_, _>>()?,
        accepted_on: date("accepted_on", &row.accepted_on)?,
        state: state_from("state", row.state)?.ok_or_else(|| invalid_enum("state"))?,
        since: date_opt("state_since", &row.state_since)?,
        deadline: date_opt("deadline", &row.deadline)?,
        until: date_opt("until", &row.until)?,
        reason: plain_name(row.reason),
        outcome: if row.refusal { Outcome::Refusal } else { Outcome::Result },
        suspended_in_office: row.suspended_in_office,
        decide_by: date_opt("decide_by", &row.decide_by)?,
        officer: row.officer,
        note: plain_name(row.note),
        on_portal: row.on_portal,
    })
}

pub(super) fn old_booking_from(row: &v1::BookingRow) -> Result<OldBooking, Failure> {
    required("office", &row.office)?;
    Ok(OldBooking {
        purpose: purpose_from(row.purpose)?,
        service: row.service.clone(),
        category: row.category.clone(),
        slot_ms: moment_from("slot", row.slot)?,
        code: row.code.clone(),
        reference: plain_name(row.reference.clone()),
    })
}

fn represented(party: &Applicant) -> &Applicant {
    if let Applicant::AuthorisedRepresentative(one) = party { &one.principal } else { party }
}

pub(super) fn exported(case: &Case, catalogue: Dated<'_>, offset_minutes: i32) -> v1::ExportedCase {
    let root = case.head();
    let applicant = case.applicants().next().map(represented);
    let is_represented = matches!(
        case.applicants().next(),
        Some(Applicant::AuthorisedRepresentative(_) | Applicant::ForeignEntityRepresentative(_))
    );
    let mut row = v1::CaseRow {
        old_number: case.imported().map_or_else(|| number(case), |imported| imported.old_number.clone()),
        office: root.office.clone(),
        service: root.service.clone(),
        applicant: applicant.map(people::applicant),
        others: case.applicants().skip(1).map(|one| people::applicant(represented(one))).collect(),
        representative: match case.applicants().next().and_then(|first| people::applicant(first).kind) {
            Some(v1::applicant::Kind::AuthorisedRepresentative(own)) => {
                Some(v1::AuthorisedRepresentative { principal: None, ..*own })
            }
            _ => None,
        },
        accepted_on: date_text(root.due.as_ref().map(|due| due.accepted_on)),
        state: to_wire(&case.state()),
        deadline: date_text(root.due.as_ref().map(|due| due.deadlines.ready.date)),
        officer: case.officer().map(|assignment| assignment.officer.clone()).unwrap_or_default(),
        note: root.details.note.clone(),
        decide_by: date_text(root.due.as_ref().map(|due| due.deadlines.execution.date)),
        on_portal: case.imported().is_none_or(|imported| imported.on_portal),
        ..Default::default()
    };
    let day = |at_ms: &i64| local_date(*at_ms, offset_minutes).to_string();
    match &root.life {
        Lifecycle::AtAuthority { since_ms } => row.state_since = day(since_ms),
        Lifecycle::Suspended(pause) => {
            let known = case.service(catalogue).and_then(|service| service.suspension(&pause.reason));
            row.reason = known.map(|known| known.name.ru.clone()).unwrap_or_default();
            (row.state_since, row.until) = (pause.since.to_string(), date_text(pause.until));
            row.suspended_in_office = pause.from != State::AtAuthority;
        }
        Lifecycle::Refused { reason, .. } => row.reason.clone_from(reason),
        Lifecycle::ReadyForIssue { since_ms, outcome, keep_until } => {
            (row.state_since, row.until) = (day(since_ms), date_text(*keep_until));
            row.refusal = *outcome == Outcome::Refusal;
        }
        Lifecycle::Unclaimed { since_ms, outcome } => {
            (row.state_since, row.refusal) = (day(since_ms), *outcome == Outcome::Refusal);
        }
        _ => {}
    }
    let left_out = [
        ("answers", case.answers().is_some()),
        ("documents", case.documents().next().is_some()),
        ("files", case.scans().next().is_some()),
        ("payments", !case.payments().is_empty()),
        ("requests", case.requests().next().is_some()),
    ];
    v1::ExportedCase {
        left_out: left_out.into_iter().filter(|(_, has)| *has).map(|(name, _)| name.to_owned()).collect(),
        case_id: case.id().to_owned(),
        number: number(case),
        row: Some(row),
        more_parties: is_represented || case.applicants().len() > 1,
    }
}

pub(crate) fn describe(imported: &Imported, language: Language) -> EventText {
    let (number, day, state) = (&imported.old_number, imported.due.accepted_on, imported.life.state());
    event_text(
        "imported",
        language,
        format!(
            "Перенесено из прежней системы: № {number} от {}, {}",
            day.strftime("%d.%m.%Y"),
            state.text_ru()
        ),
        format!("imported from the previous system: number {number} of {day}, {}", state.name()),
        [
            ("old_number", number.clone()),
            ("accepted_on", day.to_string()),
            ("state", state.name().to_owned()),
        ],
    )
}
