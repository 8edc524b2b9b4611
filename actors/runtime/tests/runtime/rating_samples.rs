//! A sample of each record stored for quality ratings and telephone calls to applicants, for the golden
//! files.

use crate::node::START_MS;
use okno_domain::{
    case::{
        self,
        notices::{Addresses, Choice},
    },
    catalogue,
    entity::{EntityRef, Kind, Principal},
    exchange::{BodyRef, Content},
    notice,
    rating::{Event, Given, Parcel, ParcelKind, ParcelStatus, Passed, RatedCase, Reply, Root, Rules},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const RULES: &str = "format = 1\nonly_issued = true\n\
    indicators.time = { id = 9, values = [41, 42, 43, 44, 45] }\n\
    offices.tikhaya = { authority = '1', okato = '32401000000' }\nservices.paper = { service = '2', procedure = '3' }\n\
    [regional]\nconnectors = ['marks']\nquestions.speed = { criteria = ['time'], answers = { good = 5 } }";
const CALLS: &str = "format = 1\n[call]\nchannel = 'calls'\n[on.ready]\ncall = true";

fn record(what: RecordKind, level: u32, value: &impl Serialize) -> Record {
    codec::encode_at(what, level, value).expect("small, and of this level")
}

/// Returns all samples encoded at `level`, which must support them.
pub fn all(level: u32) -> Vec<Record> {
    let by = Principal { kind: "kiosk".into(), id: "hall".into() };
    let about = RatedCase {
        office: "tikhaya".into(),
        service: "paper".into(),
        officer: "anna".into(),
        accepted_ms: START_MS,
        issued_ms: Some(START_MS + 1),
    };
    let given = Box::new(Given {
        about,
        marks: [5, 4, 3, 2, 0],
        phone: "+79000000001".into(),
        at_ms: START_MS + 2,
        on: jiff::civil::date(2026, 3, 2),
        by: by.clone(),
    });
    let body = BodyRef::of(&EntityRef { kind: Kind::Mark, id: "c-1".into() }, 1, &Content(b"{}".to_vec()));
    let fates = [
        ParcelStatus::Waiting("CHANNEL_FULL".into()),
        ParcelStatus::Sending("smev".into()),
        ParcelStatus::Passed,
        ParcelStatus::Failed("нет".into()),
    ];
    let parcel = |(fate, sort)| Parcel { sort, fate, body: Some(body.clone()), received: vec![body.clone()] };
    let parcels: Vec<_> = fates
        .into_iter()
        .zip([ParcelKind::Rates, ParcelKind::Survey].into_iter().cycle())
        .map(parcel)
        .collect();
    let mut records = vec![
        record(
            RecordKind::Root(Kind::Mark),
            level,
            &Root { given: Some(given.clone()), parcels: parcels.clone(), is_void: false },
        ),
        record(RecordKind::Reply(Kind::Mark), level, &Reply::None),
    ];
    let events =
        [Event::Given(given), Event::Passed(Passed { parcels, bodies: Vec::new() }), Event::Forgotten];
    records.extend(events.iter().map(|event| record(RecordKind::Event(Kind::Mark), level, event)));
    let parts = [
        catalogue::Part::Marks(Arc::new(Rules::read(RULES).expect("good rules"))),
        catalogue::Part::Notices(Arc::new(notice::Rules::read(CALLS).expect("good rules"))),
    ];
    records.extend(parts.iter().map(|part| record(RecordKind::Part(Kind::Catalogue), level, part)));
    let to = Addresses { call: "+73842000000".into(), ..Addresses::default() };
    let choice =
        case::Part::Choice(Arc::new(Choice { number: 1, to, at_ms: START_MS, by, owners: Vec::new() }));
    records.push(record(RecordKind::Part(Kind::Case), level, &choice));
    records
}
