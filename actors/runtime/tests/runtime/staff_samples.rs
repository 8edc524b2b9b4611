//! A sample of each record that feature level 9 adds for staff, offices and authorities, for the golden files.

use crate::catalogue_samples::encoded;
use jiff::civil::date;
use okno_domain::{
    case::{
        self, Stamp,
        authority::SetReceipt,
        handover::{Handover, HandoverEvent},
    },
    directory::{Absence, Absences, Event, Office, OfficeDetails, Part, Person, Position, Role},
    entity::{Kind, Principal},
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

pub fn records() -> Vec<Record> {
    let people = [Role::Director, Role::Courier, Role::CallOperator, Role::Authority].map(|role| {
        let position =
            Position {
                post: "инспектор".into(), authority: "mvd".into(), department: "Отдел".into()
            };
        Event::PersonPut(Arc::new(Person {
            id: "gleb".into(),
            name: "Примеров".into(),
            role,
            offices: Vec::new(),
            position,
        }))
    });
    let details = Box::new(OfficeDetails {
        contract: None,
        legal_name: "ГАУ".into(),
        inn: "1".into(),
        kpp: "2".into(),
        ogrn: "3".into(),
        legal_address: "Тихая, 1".into(),
        founder: "Министерство".into(),
        phone: "4".into(),
        email: "mfc@example.org".into(),
        coordinates: "5, 6".into(),
        successor: String::new(),
    });
    let absence =
        Absence { first_day: date(2026, 3, 2), last_day: date(2026, 3, 6), substitute: "boris".into() };
    let absences = Arc::new(Absences { person: "anna".into(), periods: vec![absence] });
    let events = [
        Event::OfficePut(Arc::new(Office { details, ..Office::default() })),
        Event::AbsencesPut(absences.clone()),
    ];
    let by = Principal { kind: "operator".into(), id: "gleb".into() };
    let receipt = SetReceipt {
        sent_by_step: 2,
        stamp: Stamp { at_ms: 7, by, workstation: String::new(), window: String::new() },
    };
    let handover = Handover { receipt: Some(receipt.clone()), ..Handover::default() };
    [
        encoded(RecordKind::Event(Kind::Directory), people.into_iter().chain(events)),
        encoded(RecordKind::Part(Kind::Directory), [Part::Absences(absences)]),
        encoded(
            RecordKind::Event(Kind::Case),
            [case::Event::Handover(Box::new(HandoverEvent::Received(receipt)))],
        ),
        encoded(RecordKind::Part(Kind::Case), [case::Part::Handover(Arc::new(handover))]),
    ]
    .concat()
}
