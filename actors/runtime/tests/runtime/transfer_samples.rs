//! A sample of each record stored for transfer registers, document sets and the inbox, for the golden files.

use crate::{bench::origin, node::START_MS, world::fixture};
use okno_domain::{
    case::{
        self, Stamp, State, Step, StepRecord,
        handover::{Handover, HandoverEvent, Placement, Sending},
        inbox::{Review, ReviewResult},
        location::{Located, Location, LocationChange},
    },
    catalogue::{self, Catalogue, InSet, files},
    entity::Kind,
    file::{FileId, FileRef, Media},
    level::DOCUMENTS,
    message::Message,
    refusal::{SET_INCOMPLETE, refuse},
    transfer::{
        AuthorityResponse, Event, HandoverRecord, Line, LineStatus, Order, OrderKind, Part, Print, Purpose,
        Reply, Report, Root,
    },
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

fn encoded<T: Serialize>(what: RecordKind, values: impl IntoIterator<Item = T>) -> Vec<Record> {
    values.into_iter().map(|value| codec::encode_at(what, DOCUMENTS, &value).expect("small")).collect()
}

fn stamp() -> Stamp {
    let by = origin("operator", "anna").principal;
    Stamp { at_ms: START_MS, by, workstation: "ws-1".into(), window: "1".into() }
}

pub fn records() -> Vec<Record> {
    [of_registers(), of_cases(), of_the_catalogue()].concat()
}

fn of_registers() -> Vec<Record> {
    use LineStatus::{Astray, Listed, Off, Out, PapersBack, RefusalBack, ResultBack, Returned};
    let file =
        |byte, media| FileRef {
            id: FileId([byte; 32]), size: 900, media, pages: 1, name: "реестр".into()
        };
    let print = Print { revision: 2, file: file(1, Media::Html), rows: None };
    let handed =
        HandoverRecord {
            given_by: "Вымыслова А.".into(), taken_by: "Курьеров К.".into(), stamp: stamp()
        };
    let (number, authority) = (String::from("7"), String::from("bureau"));
    let root = Root {
        number: number.clone(),
        authority: authority.clone(),
        purpose: Purpose::Unclaimed,
        opened: Some(stamp()),
        revision: 2,
        places_last: 3,
        print: Some(print.clone()),
        handed: Some(handed.clone()),
        cancelled: Some(stamp()),
        scans: vec![file(2, Media::Pdf)],
        keeping: Default::default(),
    };
    let declined = Some(refuse(SET_INCOMPLETE).with("passport", "scan"));
    let lines = [Off, Listed, Out, ResultBack, RefusalBack, PapersBack, Returned, Astray].map(|stands| {
        let declined = declined.clone().filter(|_| stands == Off);
        let (case, reason) = ("golden".into(), "донесут".into());
        Arc::new(Line {
            case,
            place: 3,
            stands,
            awaited: stands == Out,
            reason,
            declined,
            since_ms: START_MS,
        })
    });
    let events = [
        Event::LinePut(lines[1].clone()),
        Event::Opened {
            number: number.clone(),
            authority: authority.clone(),
            purpose: Purpose::Sets,
            stamp: stamp(),
        },
        Event::Printed(print),
        Event::HandedOver(handed),
        Event::ScanAttached(file(2, Media::Pdf)),
        Event::Cancelled(stamp()),
    ];
    let orders = [
        OrderKind::List { number, authority, purpose: Purpose::Sets, reason: "донесут".into() },
        OrderKind::Unlist,
        OrderKind::HandOver,
        OrderKind::CheckOff(AuthorityResponse {
            refusal: Some("нет оснований".into()),
            reference: "№ 5".into(),
            ready: true,
        }),
    ];
    let order = |what| Message::TransferOrder(Box::new(Order { by: origin("operator", "anna"), what }));
    let report = Message::TransferReport(Box::new(Report { answers: true, stands: Off, declined }));
    [
        encoded(RecordKind::Root(Kind::Transfer), [root]),
        encoded(RecordKind::Part(Kind::Transfer), lines.map(Part::Line)),
        encoded(RecordKind::Event(Kind::Transfer), events),
        encoded(
            RecordKind::Reply(Kind::Transfer),
            [Reply::None, Reply::Done { transfer: "tikhaya:7".into() }],
        ),
        encoded(RecordKind::Message, orders.map(order).into_iter().chain([report])),
    ]
    .concat()
}

fn of_cases() -> Vec<Record> {
    let placement = Placement {
        transfer: "tikhaya:7".into(),
        number: "7".into(),
        purpose: Purpose::Sets,
        stands: LineStatus::Out,
        reason: "донесут".into(),
    };
    let sending = Sending { asking: 1, reason: "донесут".into(), files: vec![FileId([3; 32])] };
    let [asked, refused] = [
        ReviewResult::PapersAsked { what: "паспорт".into(), until: jiff::civil::date(2026, 3, 12) },
        ReviewResult::Refused { reason: "не подписано".into() },
    ]
    .map(|verdict| Review { verdict, stamp: stamp() });
    let handover = Handover {
        placement: Some(placement.clone()),
        sending: Some(sending.clone()),
        review: Some(asked.clone()),
        location: None,
        receipt: None,
    };
    let step = StepRecord {
        number: 1,
        step: Step::RefuseApplication { reason: "не подписано".into() },
        from: State::Draft,
        to: State::Withdrawn,
        stamp: stamp(),
        warnings: Vec::new(),
        grounds: None,
    };
    let events = [
        HandoverEvent::Placed(placement),
        HandoverEvent::SetSent(sending),
        HandoverEvent::Reviewed(asked),
        HandoverEvent::Reviewed(refused),
    ];
    let parts = [case::Part::Handover(Arc::new(handover)), case::Part::Step(Arc::new(step))];
    [
        encoded(RecordKind::Part(Kind::Case), parts),
        encoded(RecordKind::Event(Kind::Case), events.map(|event| case::Event::Handover(Box::new(event)))),
    ]
    .concat()
}

/// Returns the records of paper that moves between offices.
pub fn office_records() -> Vec<Record> {
    fn record(what: RecordKind, value: &impl Serialize) -> Record {
        codec::encode_at(what, okno_domain::level::SERVICES, value).expect("small")
    }
    let (office, purpose) = (|| String::from("dalnyaya"), Purpose::Office);
    let (transfer, number) = (String::from("tikhaya:8"), String::from("8"));
    let opened = Event::Opened { number: number.clone(), authority: office(), purpose, stamp: stamp() };
    let location = Location {
        holder: office(),
        issuer: "tikhaya".into(),
        destination: office(),
        arrivals: 1,
        arrived_after: 3,
        changed_ms: START_MS,
        registers: [transfer.clone()].into(),
    };
    let placement =
        Placement { transfer, number, purpose, stands: LineStatus::Delivered, reason: String::new() };
    let handover = Handover { placement: Some(placement), location: Some(location), ..Handover::default() };
    let mut records = vec![
        record(RecordKind::Event(Kind::Transfer), &opened),
        record(RecordKind::Part(Kind::Case), &case::Part::Handover(Arc::new(handover))),
    ];
    records.extend([LocationChange::Chosen, LocationChange::Addressed, LocationChange::Arrived].map(
        |change| {
            let located =
                Located { change, office: office(), office_name: "Дальний".into(), at_ms: START_MS };
            record(
                RecordKind::Event(Kind::Case),
                &case::Event::Handover(Box::new(HandoverEvent::Located(located))),
            )
        },
    ));
    records
}

fn of_the_catalogue() -> Vec<Record> {
    let mut load = files::read(&[fixture()], &Catalogue::default()).expect("the fixture is right");
    let mut service = load.services.remove(0);
    let documents = &mut Arc::make_mut(&mut service).documents;
    for (document, set) in documents.iter_mut().zip([InSet::WithScan, InSet::Never, InSet::Required]) {
        document.set = set;
    }
    encoded(RecordKind::Part(Kind::Catalogue), [catalogue::Part::Service(service)])
}
