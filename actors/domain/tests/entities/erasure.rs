//! Tests the erasure of records: what stays of them, what other entities forget, and that nothing revives them.

use crate::entities::{
    laws::{person, steps},
    registers::{permits, record},
    world::{Partition, World},
};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, Opening, Step,
        scans::{Action, Change},
    },
    complaint::{self, Complaint},
    entity::{Entity, Kind},
    entry::{self, Entry, entry_id},
    erasure::{self, Category, Ground, Order},
    file::{self, File, FileId, FileInfo, FileRef, Media, Reader},
    level,
    queue::{self, Purpose},
    redact,
    registry::AnyEvent,
    transfer::{self, Transfer},
};
use proptest::prelude::*;
use std::{collections::BTreeMap, fmt::Debug};

const ADMIN: (&str, &str) = ("admin", "root");
const NODE: (&str, &str) = ("node", "1");
const PERSONAL: [&str; 5] = ["Образцов", "Пётр", "112-233", "0000 123456", "по заявлению"];

fn world(level: u32) -> World {
    let mut world = World::with_office();
    (world.level, world.journal) = (level, Some(Vec::new()));
    world
}

pub fn order() -> Box<Order> {
    Box::new(Order { open: true, ..Order::new(Ground::Request, "act-1", "обращение № 7") })
}

fn document() -> Command {
    Command::AddDocument {
        kind: "passport".into(),
        form: DocumentForm::Copy,
        sheets: 1,
        reference: "0000 123456".into(),
        note: "Образцов принесёт оригинал".into(),
        handling: Default::default(),
    }
}

fn draft(world: &mut World) -> String {
    let (id, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
    opened.unwrap();
    world.case(&id, &document()).unwrap();
    id
}

fn store(world: &mut World, byte: u8) -> FileRef {
    let id = FileId([byte; 32]);
    let facts = FileInfo { size: 1_000, media: Media::Jpeg, pages: 1, holders: vec![1, 2] };
    let stored = file::Command::Stored { facts, reader: Reader::Office("tikhaya".into()) };
    world.by(NODE, |world| world.give::<File>(&id.to_string(), &stored)).unwrap();
    world.held::<File>(&id.to_string()).state.named(id, "Образцов").unwrap()
}

fn attach(world: &mut World, case: &str, document: u32, file: FileRef) {
    let act = Action::Add(vec![file]);
    let change =
        Change { document, revision: None, case_bytes_max: u64::MAX, act, check: Default::default() };
    world.case(case, &Command::Scan(Box::new(change))).unwrap();
}

fn erase(world: &mut World, id: &str) {
    world.level = level::LIFE_CYCLE;
    world.by(ADMIN, |world| world.case(id, &Command::Erase(order()))).unwrap();
}

#[track_caller]
fn assert_anonymous(value: &impl Debug) {
    let text = format!("{value:?}");
    assert_eq!(PERSONAL.iter().find(|word| text.contains(**word)), None, "{text}");
}

/// Checks that the redacted journal names nobody, and that redacting it again changes nothing.
fn assert_journal_anonymous(world: &World) {
    let events = world.journal.iter().flatten().flat_map(|(_, _, events)| events);
    let kept: Vec<AnyEvent> = events.filter_map(redact::event).collect();
    assert_anonymous(&kept);
    assert_eq!(kept.iter().filter_map(redact::event).collect::<Vec<_>>(), kept);
}

/// Checks that only the root and the tombstone are stored, and that no timer or body is left.
fn assert_only_tombstone(world: &World, id: &str) {
    let stored = &world.cases[id];
    assert_anonymous(&stored.state);
    let rows = stored.rows();
    assert_eq!(rows.keys().flatten().collect::<Vec<_>>(), [erasure::PART]);
    assert!(rows[&None].is_empty());
    assert!(world.timers().iter().all(|(_, entity, _)| entity.kind != Kind::Case || entity.id != id));
    assert!(world.bodies.keys().all(|(holder, _)| holder.id != id));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, ..ProptestConfig::default() })]

    #[test]
    fn a_case_of_any_level_and_history_leaves_only_its_tombstone(
        written_at in level::BASE..=level::LIFE_CYCLE,
        history in proptest::collection::vec((steps(), 0_i64..9), 0..24),
    ) {
        let mut world = world(written_at);
        let id = draft(&mut world);
        for (step, days) in history {
            let _ = world.case(&id, &Command::Advance { step });
            world.advance_to(world.now_ms + days * 86_400_000);
        }
        erase(&mut world, &id);
        assert_only_tombstone(&world, &id);
        assert_journal_anonymous(&world);
        let tombstone = world.cases[&id].state.tombstone().unwrap();
        prop_assert_eq!(tombstone.record.service.as_str(), "paper");
        prop_assert!(tombstone.record.categories.contains(&Category::Documents));
    }
}

#[test]
fn an_open_case_needs_a_confirmation_and_the_right_caller() {
    let mut world = world(level::LIFE_CYCLE);
    let id = draft(&mut world);
    let unconfirmed = Command::Erase(Box::new(Order { open: false, ..*order() }));
    let refusal = world.by(ADMIN, |world| world.case(&id, &unconfirmed)).unwrap_err();
    assert_eq!(refusal.reason, "ERASURE_UNCONFIRMED");
    assert!(world.case(&id, &Command::Erase(order())).is_err(), "an officer may not erase");
    let repeat = Command::Erase(Box::new(Order { ground: Ground::Restore, ..*order() }));
    assert!(world.by(ADMIN, |world| world.case(&id, &repeat)).is_err(), "only a node repeats");

    erase(&mut world, &id);
    let events = world.cases[&id].events;
    erase(&mut world, &id);
    assert!(world.case(&id, &document()).is_err());
    assert_eq!(world.cases[&id].events, events);
}

#[test]
fn an_erasure_repeated_after_a_restore_also_covers_a_case_that_does_not_exist() {
    let mut before = world(level::LIFE_CYCLE);
    let mut restored = before.clone();
    let id = draft(&mut before);
    erase(&mut before, &id);
    let earlier = before.cases[&id].state.tombstone().unwrap().clone();

    assert!(restored.by(ADMIN, |world| world.case(&id, &Command::Erase(order()))).is_err());
    let repeat = Command::Erase(Box::new(Order::repeat(earlier.clone())));
    restored.by(NODE, |world| world.case(&id, &repeat)).unwrap();
    assert_eq!(restored.cases[&id].state.tombstone().unwrap().record, earlier.record);
    assert!(restored.case(&id, &Opening::new("tikhaya", "paper", [person()]).into()).is_err());
    assert_only_tombstone(&restored, &id);
}

#[test]
fn many_files_are_released_in_batches_and_a_shared_one_stays() {
    let mut world = world(level::LIFE_CYCLE);
    let scan = |world: &mut World, case: &str, document: u32, byte: u8| {
        let file = store(world, byte);
        attach(world, case, document, file);
    };
    let (id, other) = (draft(&mut world), draft(&mut world));
    for byte in 1..=140_u8 {
        scan(&mut world, &id, byte.into(), byte);
        world.case(&id, &document()).unwrap();
    }
    scan(&mut world, &other, 1, 1);

    erase(&mut world, &id);
    assert!(world.timers().iter().any(|(_, _, name)| name == erasure::TIMER));
    world.advance_to(world.now_ms);
    assert_only_tombstone(&world, &id);
    for byte in 1..=140_u8 {
        let file = &world.held::<File>(&FileId([byte; 32]).to_string()).state;
        assert_eq!(file.head().references, u64::from(byte == 1));
    }
    assert_journal_anonymous(&world);
}

#[test]
fn a_file_that_was_just_uploaded_again_outlives_an_erasure() {
    let mut world = world(level::LIFE_CYCLE);
    let (old, new) = (draft(&mut world), draft(&mut world));
    let file = store(&mut world, 1);
    attach(&mut world, &old, 1, file);
    let file = store(&mut world, 1);
    erase(&mut world, &old);
    attach(&mut world, &new, 1, file.clone());
    assert!(world.held::<File>(&file.id.to_string()).state.head().kept.is_some());

    erase(&mut world, &new);
    assert_eq!(world.held::<File>(&file.id.to_string()).state.head().kept, None);
}

#[test]
fn the_upload_of_a_repeated_submission_delays_an_erasure_by_minutes_only() {
    for erased_after_ms in [1_000, 300_000] {
        let mut world = world(level::LIFE_CYCLE);
        let (case, file) = (draft(&mut world), store(&mut world, 1));
        let id = file.id.to_string();
        attach(&mut world, &case, 1, file);
        let facts = world.held::<File>(&id).state.head().kept.clone().unwrap();
        let again = file::Command::Stored { facts, reader: Reader::System("portal".into(), "one".into()) };
        world.by(NODE, |world| world.give::<File>(&id, &again)).unwrap();
        let uploaded_ms = world.held::<File>(&id).state.head().changed_ms;
        world.advance_to(uploaded_ms + erased_after_ms);
        erase(&mut world, &case);
        assert_eq!(world.held::<File>(&id).state.head().kept.is_some(), erased_after_ms == 1_000);
        world.advance_to(uploaded_ms + 310_000);
        assert_eq!(world.held::<File>(&id).state.head().kept, None);
    }
}

#[test]
fn the_ticket_and_the_transfer_forget_their_notes() {
    let mut world = world(level::LIFE_CYCLE);
    let take = queue::Command::TakeTicket {
        purpose: Purpose::Apply,
        service: String::new(),
        category: String::new(),
    };
    let ticket = world.queue("tikhaya", &take).unwrap().ticket().unwrap().ticket.clone();
    for command in [
        queue::Command::SetNote { ticket: ticket.clone(), note: "Образцов".into() },
        queue::Command::OpenWindow { window: "1".into() },
        queue::Command::CallNext { window: "1".into() },
        queue::Command::Begin { ticket: ticket.clone(), window: "1".into() },
    ] {
        world.queue("tikhaya", &command).unwrap();
    }
    let opening = Opening { ticket: Some(ticket), ..Opening::new("tikhaya", "paper", [person()]) };
    let (id, _) = world.open(&opening.into());
    world.case(&id, &Command::Advance { step: Step::Accept }).unwrap();
    for command in [
        transfer::Command::Open { authority: "bureau".into(), purpose: transfer::Purpose::Sets },
        transfer::Command::Add { case: id.clone(), reason: "Образцов донесёт".into() },
    ] {
        world.give::<Transfer>("tikhaya:1", &command).unwrap();
    }

    assert!(format!("{:?}", world.queues["tikhaya"].state).contains("Образцов"));
    erase(&mut world, &id);
    assert_anonymous(&world.queues["tikhaya"].state);
    assert_anonymous(&world.held::<Transfer>("tikhaya:1").state);
    assert_journal_anonymous(&world);
    assert!(!world.log.iter().any(|line| line.contains("refuses")), "{:?}", world.log);
}

#[test]
fn an_offline_office_revives_no_case() {
    let mut cluster = world(level::LIFE_CYCLE);
    let id = draft(&mut cluster);
    let mut apart = Partition::of(cluster);
    apart.office.case(&id, &document()).unwrap();
    apart.office.case(&id, &Command::Advance { step: Step::Accept }).unwrap();
    erase(&mut apart.cluster, &id);
    assert_eq!(apart.conflicts(), []);
    assert_only_tombstone(&apart.cluster, &id);
    assert!(apart.cluster.held::<Case>(&id).state.tombstone().is_some());
}

#[test]
fn a_complaint_and_a_register_entry_leave_tombstones() {
    let mut world = world(level::LIFE_CYCLE);
    let id = uuid::Uuid::from_u128(7).to_string();
    world.give::<Complaint>(&id, &record(complaint::Ground::Other, None)).unwrap();
    world.by(ADMIN, |world| world.give::<Complaint>(&id, &complaint::Command::Erase(order()))).unwrap();
    let complaint = &world.held::<Complaint>(&id).state;
    assert_anonymous(complaint);
    assert_eq!(complaint.tombstone().unwrap().record.office, "tikhaya");

    world.register(permits()).unwrap();
    let id = entry_id("permits", "by hand");
    let values = BTreeMap::from([("who".into(), "Образцов".into()), ("what".into(), "по заявлению".into())]);
    let add = entry::Command::Add { office: "tikhaya".into(), values };
    world.give::<Entry>(&id, &add).unwrap();
    world.by(ADMIN, |world| world.give::<Entry>(&id, &entry::Command::Erase(order()))).unwrap();
    assert!(world.give::<Entry>(&id, &add).is_err());
    let entry = &world.held::<Entry>(&id).state;
    assert_anonymous(entry);
    assert_eq!(entry.tombstone().unwrap().record.service, "permits");
    assert_journal_anonymous(&world);
}
