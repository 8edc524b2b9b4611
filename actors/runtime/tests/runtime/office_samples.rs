//! A sample of each record of an office's sync state, for the golden files. Journal entries contain commands,
//! so those are stored formats too.

use crate::{
    bench::origin,
    node::START_MS,
    probe::ticket,
    world::{document, open_command},
};
use okno_domain::{
    account,
    case::{self, Step},
    draft,
    entity::{EntityRef, Kind},
    exchange::{BodyRef, Content},
    level::OFFICES,
    message::Message,
    office_sync::{
        self, Block, Conflict, ConflictKind, Decided, DeferredMessage, Entry, HallOwner, OfflineAction,
        Precondition, Request, Server, Stage, Task, Warning,
    },
    queue::{self, Purpose},
    registry::AnyCommand,
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;
use uuid::Uuid;

fn encoded(what: RecordKind, value: &impl Serialize) -> Record {
    codec::encode_at(what, OFFICES, value).expect("small")
}

fn actions() -> Vec<OfflineAction> {
    let AnyCommand::Case(add) = document("пример") else { panic!("a case's") };
    let of_cases = [
        open_command(Some(ticket())),
        add,
        case::Command::Advance { step: Step::Accept },
        case::Command::TakeOver,
    ];
    let of_cases = of_cases.map(|command| {
        let events = vec![case::Event::DocumentRemoved { number: 1 }];
        OfflineAction::Case(Decided {
            command: Some(command),
            events,
            reply: Some(case::Reply::DocumentRemoved),
        })
    });
    let (purpose, service, category) = (Purpose::Apply, String::from("paper"), String::from("veterans"));
    let of_queues = [
        queue::Command::TakeTicket { purpose, service: service.clone(), category: category.clone() },
        queue::Command::Finish { ticket: ticket(), window: "1".into(), outcome: queue::VisitOutcome::Served },
        queue::Command::Book {
            purpose, service, category, slot_ms: START_MS, reference: "пример".into()
        },
    ];
    let of_queues = of_queues.map(|command| {
        OfflineAction::Queue(Decided {
            command: Some(command),
            events: vec![queue::Event::Woke],
            reply: None,
        })
    });
    let put = draft::Command::Put { text: Content("текст".into()), revision: 2 };
    let used = account::Event::Used { session: "0a".into() };
    let others = [
        OfflineAction::Draft(Decided {
            command: Some(put),
            events: vec![draft::Event::Removed],
            reply: Some(draft::Reply::Revision(3)),
        }),
        OfflineAction::Account(Decided {
            command: Some(account::Command::Use { session: "0a".into() }),
            events: vec![used],
            reply: None,
        }),
    ];
    of_cases.into_iter().chain(of_queues).chain(others).collect()
}

pub fn records() -> Vec<Record> {
    let this = EntityRef { kind: Kind::Outpost, id: "tikhaya".into() };
    let far = [
        DeferredMessage::RequestWithdrawn { id: "m-1".into() },
        DeferredMessage::ForgetBodies { numbers: vec![1] },
        DeferredMessage::FileHeld { office: "tikhaya".into() },
        DeferredMessage::FileReleased,
    ];
    let entry = |action| {
        Arc::new(Entry {
            sequence: 7,
            at_ms: START_MS,
            entity: "golden".into(),
            origin: origin("operator", "anna"),
            request: Some(Request { id: Uuid::from_u128(5), hash: [6; 32], perhaps_after: Some(900) }),
            footing: Precondition { digest: [8; 16], named_ms: START_MS - 1, named: [9; 8], twins_before: 1 },
            deed: action,
            sends: far
                .iter()
                .map(|far| (EntityRef { kind: Kind::File, id: "0f".into() }, far.clone()))
                .collect(),
            timers: vec![("near".into(), Some(START_MS)), ("gone".into(), None)],
        })
    };
    let entries: Vec<_> = actions().into_iter().map(entry).collect();
    let whys = [
        ConflictKind::ServiceEnded,
        ConflictKind::TermChanged,
        ConflictKind::CaseMoved,
        ConflictKind::SlotTaken,
        ConflictKind::BookingCancelled,
        ConflictKind::NameTwice,
        ConflictKind::PersonBarred,
        ConflictKind::ClockWrong,
        ConflictKind::EntriesMissing,
    ];
    let doubts = whys.map(|why| Warning::new(why, true).with("state", "issued"));
    let doubts = doubts.into_iter().chain([Warning::refused(crate::probe::refusal("EXAMPLE"))]);
    let findings: Vec<_> =
        doubts.map(|doubt| Arc::new(Conflict { entry: Arc::clone(&entries[3]), warning: doubt })).collect();
    let task = Arc::new(Task { number: 2, found_ms: START_MS + 1, finding: Arc::clone(&findings[0]) });
    let machines = [Stage::Invited, Stage::InCharge, Stage::GivenUp, Stage::Admitted].map(|stage| {
        Arc::new(Server {
            generation: 2,
            stage,
            since_ms: START_MS,
            proof: [1; 32],
            starts: 3,
            start: Uuid::from_u128(4),
            secret: Some(BodyRef::of(&this, 2, &Content(vec![5; 32]))),
            knows: OFFICES,
            told: 6,
            told_ms: START_MS + 7,
            told_before: 2,
            anew: true,
        })
    });
    let roots =
        [HallOwner::Cluster, HallOwner::Office, HallOwner::Settling, HallOwner::Returning].map(|keeping| {
            office_sync::Root {
                generation: 2,
                keeping,
                alone_ms: START_MS,
                reunions: 3,
                unsettled: 4,
                stirred_ms: START_MS + 5,
                blocks: vec![Block { series: 1, from: 6_000, to: 7_000 }],
                reserve: 5_000,
                asked: true,
                last_task: 8,
                tasks_open: 1,
            }
        });
    let messages = entries.into_iter().map(Message::Synced);
    let messages = messages.chain(findings.into_iter().map(Some).chain([None]).map(Message::Replayed));
    let messages = messages.chain([Message::Offline(true), Message::OfflineNoted(false), Message::HallLost]);
    let events = [
        office_sync::Event::TaskOpened(Arc::clone(&task)),
        office_sync::Event::MachineChanged(Arc::clone(&machines[1])),
        office_sync::Event::TaskClosed { number: 2, note: "позвонили".into() },
        office_sync::Event::Stands(Arc::new(roots[1].clone())),
    ];
    let parts = machines.into_iter().map(office_sync::Part::Machine).chain([office_sync::Part::Task(task)]);
    let replies = [office_sync::Reply::None, office_sync::Reply::Generation(2)];
    let of_queues = [queue::Event::Alone(true), queue::Event::HallLost(ticket().day)];
    let root = queue::Root { alone: true, hall_lost: Some(ticket().day), ..queue::Root::default() };
    messages
        .map(|message| encoded(RecordKind::Message, &message))
        .chain(events.iter().map(|event| encoded(RecordKind::Event(Kind::Outpost), event)))
        .chain(parts.map(|part| encoded(RecordKind::Part(Kind::Outpost), &part)))
        .chain(roots.iter().map(|root| encoded(RecordKind::Root(Kind::Outpost), root)))
        .chain(replies.iter().map(|reply| encoded(RecordKind::Reply(Kind::Outpost), reply)))
        .chain(of_queues.iter().map(|event| encoded(RecordKind::Event(Kind::Queue), event)))
        .chain([encoded(RecordKind::Root(Kind::Queue), &root)])
        .collect()
}
