//! Tests the replay of an offline office's journal on cases. No accepted case may be lost or duplicated, and
//! every receipt must stay true.

use crate::entities::{
    laws::person,
    world::{Partition, World},
};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, Event, Opening, Reply, State, Step, StepKind,
        notices::Addresses,
        prints::Sheet,
        scans::{Action, Change},
    },
    catalogue::{self, Service, SourceFile, Term},
    channel, directory,
    entity::{Entity, EntityRef, Kind},
    file::{self, File, FileId, FileInfo, FileRef, Media, Reader},
    module_file,
    notice::{Occasion, Rules},
    office_sync::{ConflictKind, Decided, DeferredMessage, Entry, OfflineAction},
    time::{DAY_MS, HOUR_MS, MINUTE_MS},
};
use std::sync::Arc;

pub const PORTAL: (&str, &str) = ("portal", "epgu");
pub const AUTHORITY: (&str, &str) = ("connector", "bureau");
pub const ADMIN: (&str, &str) = ("admin", "root");

pub fn open(world: &mut World) -> String {
    let (id, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
    opened.unwrap();
    id
}

pub fn document(reference: &str) -> Command {
    let (kind, reference, note) = ("passport".into(), reference.into(), String::new());
    Command::AddDocument {
        kind,
        form: DocumentForm::Copy,
        sheets: 1,
        reference,
        note,
        handling: Default::default(),
    }
}

/// Stores a file and returns a reference to it.
pub fn file(world: &mut World, byte: u8, media: Media) -> FileRef {
    let id = FileId([byte; 32]);
    let facts = FileInfo { size: 1_000, media, pages: 1, holders: vec![1, 2] };
    let stored = file::Command::Stored { facts, reader: Reader::Office("tikhaya".into()) };
    world.by(("node", "1"), |world| world.give::<File>(&id.to_string(), &stored)).unwrap();
    world.held::<File>(&id.to_string()).state.named(id, "лист").unwrap()
}

pub fn scan(document: u32, file: &FileRef) -> Command {
    let act = Action::Add(vec![file.clone()]);
    Command::Scan(Box::new(Change {
        document,
        revision: None,
        case_bytes_max: 150_000,
        act,
        check: Default::default(),
    }))
}

pub fn receipt(file: &FileRef) -> Command {
    let sheet = Sheet {
        kopecks: 0,
        form: "receipt".into(),
        version: 0,
        of_service: false,
        applicants: [0; 32],
        file: file.clone(),
        shows: Vec::new(),
        is_comparable: false,
    };
    Command::RecordPrint { sheet: Box::new(sheet), once: true }
}

pub fn step(world: &mut World, id: &str, step: Step) -> Reply {
    world.case(id, &Command::Advance { step }).unwrap()
}

fn withdraw(world: &mut World, id: &str) {
    world.by(PORTAL, |world| step(world, id, Step::Withdraw { reason: "передумал".into() }));
}

pub fn send(world: &mut World, id: &str) {
    step(world, id, Step::Accept);
    step(world, id, Step::SendToAuthority { register_number: "1".into() });
}

pub fn result() -> Step {
    Step::ReceiveResult { reference: "7".into(), note: String::new() }
}

fn make_ready(world: &mut World, id: &str) {
    step(world, id, result());
    step(world, id, Step::MakeReady { note: String::new() });
}

fn issue(world: &mut World, id: &str) {
    step(world, id, Step::Issue { received_by: "Образцов".into(), paper_copy: false });
}

pub fn case<'a>(world: &'a World, id: &str) -> &'a Case {
    &world.cases[id].state
}

fn holders(world: &mut World, file: &FileRef) -> u64 {
    world.held::<File>(&file.id.to_string()).state.root().references
}

fn change_service(world: &mut World, change: impl FnOnce(&mut Service)) {
    let mut service = world.catalogue.service("paper").unwrap().clone();
    change(&mut service);
    let load = catalogue::Load { services: vec![Arc::new(service)], ..Default::default() };
    world.load(catalogue::Command::Load(load)).unwrap();
}

/// Asserts that the case number and deadlines on the receipt are the same in the office and the cluster.
#[track_caller]
fn assert_receipt(apart: &Partition, id: &str) {
    let [here, there] = [&apart.cluster, &apart.office].map(|world| case(world, id).head());
    assert!(there.public_number().is_some());
    assert_eq!((here.public_number(), &here.due), (there.public_number(), &there.due));
}

#[test]
fn an_offline_reception_is_replayed_with_its_timers_and_files() {
    let mut world = World::with_server();
    let (page, sheet) = (file(&mut world, 1, Media::Png), file(&mut world, 2, Media::Html));
    let mut apart = Partition::of(world);
    let id = open(&mut apart.office);
    for command in [document("a"), scan(1, &page), Command::Advance { step: Step::Accept }, receipt(&sheet)] {
        apart.office.case(&id, &command).unwrap();
        apart.wait(MINUTE_MS);
    }
    apart.wait(DAY_MS);
    assert_eq!(apart.conflicts(), []);
    assert_eq!(case(&apart.cluster, &id), case(&apart.office, &id));
    assert!(!apart.cluster.is_miscounted(&id));
    assert_eq!([&page, &sheet].map(|file| holders(&mut apart.cluster, file)), [1, 1]);
    assert!(!apart.cluster.log.iter().any(|line| line.contains("case1 -> queue")), "{:?}", apart.cluster.log);
    assert_eq!(
        apart.cluster.queues["tikhaya"].state.numbers().end,
        0,
        "the office's numbers are not the queue's"
    );
}

#[test]
fn requests_in_flight_at_link_loss_count_once_and_the_receipt_number_wins() {
    let mut world = World::with_server();
    let page = file(&mut world, 1, Media::Png);
    let mut apart = Partition::of(world);
    let id = apart.cross(open);
    assert_ne!(case(&apart.cluster, &id).head().number, case(&apart.office, &id).head().number);
    apart.cross(|world| world.case(&id, &document("a")).unwrap());
    apart.cross(|world| world.case(&id, &scan(1, &page)).unwrap());
    step(&mut apart.office, &id, Step::Accept);
    assert_eq!(apart.conflicts(), []);
    assert_receipt(&apart, &id);
    assert_eq!(case(&apart.cluster, &id).documents().len(), 1);
    assert_eq!(holders(&mut apart.cluster, &page), 1);
}

#[test]
fn a_possibly_disclosed_cluster_number_creates_a_task_and_stays_if_printed() {
    for printed in [false, true] {
        let mut world = World::with_server();
        let sheet = file(&mut world, 2, Media::Html);
        let mut apart = Partition::of(world);
        let id = apart.cross(open);
        apart.cross(|world| step(world, &id, Step::Accept));
        if printed {
            apart.cluster.case(&id, &receipt(&sheet)).unwrap();
        }
        let numbers = [&apart.office, &apart.cluster].map(|world| case(world, &id).head().number);
        assert_eq!(apart.conflicts(), [(ConflictKind::NameTwice, !printed)]);
        assert_eq!(case(&apart.cluster, &id).head().number, numbers[usize::from(printed)]);
        assert_eq!(case(&apart.cluster, &id).steps().len(), 1);
    }
}

#[test]
fn an_acceptance_that_is_repeated_after_midnight_makes_a_task_of_its_other_deadline() {
    let mut world = World::with_server();
    let id = open(&mut world);
    let mut apart = Partition::of(world);
    let request = apart.lose(|world| step(world, &id, Step::Accept));
    apart.wait(DAY_MS);
    apart.repeat(request, |world| step(world, &id, Step::Accept));
    let own = case(&apart.cluster, &id).head().deadline().unwrap().date;
    let tasks = apart.reunite();
    assert_eq!(
        (tasks.len(), tasks[0].why, &tasks[0].there["deadline"]),
        (1, ConflictKind::TermChanged, &own.to_string())
    );
}

#[test]
fn a_receipt_stays_valid_despite_catalogue_and_directory_changes() {
    type Change = fn(&mut World);
    let changes: [(ConflictKind, Change); 3] = [
        (ConflictKind::ServiceEnded, |world| change_service(world, |service| service.active = false)),
        (ConflictKind::TermChanged, |world| {
            change_service(world, |service| service.execution = Term::working(9))
        }),
        (ConflictKind::PersonBarred, |world| {
            let remove = directory::Command::RemovePerson { id: "anna".into() };
            world.by(ADMIN, |world| world.directory(&remove)).unwrap();
        }),
    ];
    for (why, change) in changes {
        let mut apart = Partition::of(World::with_server());
        change(&mut apart.cluster);
        let id = open(&mut apart.office);
        step(&mut apart.office, &id, Step::Accept);
        let mut whys = apart.conflicts();
        whys.dedup();
        assert_eq!(whys, [(why, true)]);
        // A later recount uses the terms that the case was accepted under.
        apart.cluster.by(("node", "1"), |world| world.case(&id, &Command::Recount)).unwrap();
        assert_receipt(&apart, &id);
    }
}

#[test]
fn documents_and_prints_are_found_under_their_new_numbers() {
    let mut world = World::with_server();
    let [first, second, signed] = [1, 2, 3].map(|byte| file(&mut world, byte, Media::Png));
    let [ours, theirs] = [4, 5].map(|byte| file(&mut world, byte, Media::Html));
    let id = world.by(PORTAL, open);
    let mut apart = Partition::of(world);
    apart.cluster.by(PORTAL, |world| world.case(&id, &document("portal"))).unwrap();
    apart.cluster.case(&id, &receipt(&theirs)).unwrap();
    // This document's time differs between the two sides. The next two are identical, even in their time.
    apart.cross(|world| world.case(&id, &document("crossed")).unwrap());
    let signed = Command::AttachSigned { print: 1, scan: Box::new(signed) };
    for command in [
        document("twin"),
        document("twin"),
        scan(1, &first),
        scan(3, &second),
        Command::RemoveDocument { document: 2 },
        receipt(&ours),
        signed,
    ] {
        apart.office.case(&id, &command).unwrap();
    }
    step(&mut apart.office, &id, Step::Accept);
    assert_eq!(apart.conflicts(), []);
    assert_receipt(&apart, &id);
    let case = case(&apart.cluster, &id);
    let scanned = |number| case.scan(number).map(|scan| scan.files[0].id);
    let documents: Vec<_> =
        case.documents().map(|one| (one.number, &one.reference[..], scanned(one.number))).collect();
    assert_eq!(
        documents,
        [(1, "portal", None), (2, "crossed", Some(first.id)), (4, "twin", Some(second.id))]
    );
    let prints: Vec<_> = case.prints().map(|print| (print.sheet.file.id, print.signed.len())).collect();
    assert_eq!(prints, [(theirs.id, 0), (ours.id, 1)]);
}

#[test]
fn an_offline_acceptance_overrides_a_withdrawal_and_work_continues() {
    let mut world = World::with_server();
    let id = world.by(PORTAL, open);
    let mut apart = Partition::of(world);
    withdraw(&mut apart.cluster, &id);
    apart.wait(HOUR_MS);
    send(&mut apart.office, &id);
    let tasks = apart.reunite();
    assert_eq!((tasks.len(), tasks[0].why, tasks[0].stands), (1, ConflictKind::CaseMoved, true));
    assert_eq!([&tasks[0].there["state"], &tasks[0].there["by"]], ["withdrawn", "portal/epgu"]);
    assert_receipt(&apart, &id);
    assert_eq!(case(&apart.cluster, &id).state(), State::AtAuthority);
    assert_eq!(
        apart.cluster.cases[&id].rows(),
        apart.office.cases[&id].rows().into_iter().chain([(Some("step:0003".into()), vec![])]).collect()
    );
    assert!(!apart.cluster.is_miscounted(&id));
}

#[test]
fn an_offline_hand_out_overrides_a_withdrawal_and_tasks_keep_earlier_steps() {
    let mut world = World::with_server();
    let id = open(&mut world);
    send(&mut world, &id);
    let mut apart = Partition::of(world);
    withdraw(&mut apart.cluster, &id);
    make_ready(&mut apart.office, &id);
    issue(&mut apart.office, &id);
    assert_eq!(apart.conflicts(), [false, false, true].map(|stands| (ConflictKind::CaseMoved, stands)));
    assert_eq!(case(&apart.cluster, &id).head().life, case(&apart.office, &id).head().life);
}

#[test]
fn identical_steps_on_both_sides_need_no_task_but_different_outcomes_do() {
    let refusal =
        Step::ReceiveRefusal { reason: "нет оснований".into(), reference: String::new() };
    for (theirs, whys) in [(result(), &[][..]), (refusal, &[(ConflictKind::CaseMoved, false)])] {
        let mut world = World::with_server();
        let id = open(&mut world);
        send(&mut world, &id);
        let mut apart = Partition::of(world);
        apart.cluster.by(AUTHORITY, |world| step(world, &id, theirs));
        make_ready(&mut apart.office, &id);
        assert_eq!(apart.conflicts(), whys);
        let case = case(&apart.cluster, &id);
        assert_eq!((case.state(), case.steps().len()), (State::ReadyForIssue, 4));
    }
}

#[test]
fn an_earlier_offline_resume_does_not_end_a_later_suspension() {
    let suspend = || Step::Suspend { reason: "more-papers".into(), term: None };
    let mut world = World::with_server();
    let id = open(&mut world);
    send(&mut world, &id);
    step(&mut world, &id, suspend());
    let mut apart = Partition::of(world);
    step(&mut apart.office, &id, Step::Resume { note: "у окна".into() });
    apart.wait(2 * DAY_MS);
    for theirs in [Step::Resume { note: String::new() }, suspend()] {
        apart.cluster.by(AUTHORITY, |world| step(world, &id, theirs));
    }
    assert_eq!(apart.conflicts(), [(ConflictKind::CaseMoved, false)]);
    assert_eq!(case(&apart.cluster, &id).state(), State::Suspended);
}

#[test]
fn replay_clears_case_flags_that_offline_actions_made_obsolete() {
    let mut world = World::with_server();
    let (lying, running) = (open(&mut world), open(&mut world));
    send(&mut world, &lying);
    make_ready(&mut world, &lying);
    world.advance_to(world.now_ms + 27 * DAY_MS);
    send(&mut world, &running);
    world.advance_to(world.now_ms + 2 * DAY_MS);
    let mut apart = Partition::of(world);
    make_ready(&mut apart.office, &running);
    issue(&mut apart.office, &lying);
    apart.wait(9 * DAY_MS);
    let marks = |world: &World| {
        (
            case(world, &lying).head().marks.storage_over_ms.is_some(),
            case(world, &running).head().marks.deadline_passed_ms.is_some(),
        )
    };
    assert_eq!(marks(&apart.cluster), (true, true));
    assert_eq!(apart.conflicts(), []);
    assert_eq!(marks(&apart.cluster), (false, false));
    assert!(!apart.cluster.is_miscounted(&running));
}

#[test]
fn only_the_last_replayed_event_notifies_the_applicant() {
    let mut world = World::with_server();
    let module = SourceFile::new("file", include_str!("../../../../ops/notices/mail-channel.toml"));
    let module = module_file::read(&module).unwrap();
    let configure = channel::Command::Configure { settings: Box::new(module.settings) };
    world.by(ADMIN, |world| world.channel(&module.code, &configure)).unwrap();
    world.level = okno_domain::level::SERVICES;
    let rules = Rules::read(include_str!("../../../../ops/notices/rules.toml")).unwrap();
    world.load(catalogue::Command::LoadNotices(Arc::new(rules))).unwrap();
    let mut apart = Partition::of(world);
    let [ready, issued] = [(); 2].map(|()| open(&mut apart.office));
    for id in [&ready, &issued] {
        let to = Addresses { email: "anna@example.test".into(), ..Addresses::default() };
        apart.office.case(id, &Command::ChooseNotices(Box::new(to))).unwrap();
        send(&mut apart.office, id);
        apart.wait(HOUR_MS);
        make_ready(&mut apart.office, id);
    }
    issue(&mut apart.office, &issued);
    apart.wait(HOUR_MS);
    assert_eq!(apart.conflicts(), []);
    apart.wait(30 * MINUTE_MS);
    let told = |id| Vec::from_iter(case(&apart.cluster, id).notices().map(|notice| notice.occasion));
    assert_eq!((told(&ready), told(&issued)), (vec![Occasion::Ready], vec![]));
}

#[test]
fn an_offline_choice_of_notices_that_loses_to_a_later_arrival_gets_a_task() {
    for (offline, tasks) in [("anna@example.test", 0), ("other@example.test", 1)] {
        let mut world = World::with_server();
        world.level = okno_domain::level::SERVICES;
        let id = open(&mut world);
        let mut apart = Partition::of(world);
        let choose = |email: &str| {
            Command::ChooseNotices(Box::new(Addresses { email: email.into(), ..Addresses::default() }))
        };
        apart.office.case(&id, &choose(offline)).unwrap();
        apart.wait(MINUTE_MS);
        apart.cluster.by(("portal", "site"), |world| world.case(&id, &choose("anna@example.test"))).unwrap();
        assert_eq!(apart.conflicts().len(), tasks, "{offline}");
    }
}

#[test]
fn a_case_that_was_accepted_when_numbers_had_run_out_gets_one_from_the_cluster() {
    let mut apart = Partition::of(World::with_server());
    let id = open(&mut apart.office);
    step(&mut apart.office, &id, Step::Accept);
    for entry in apart.journal().iter().filter(|entry| entry.request.is_some()) {
        assert_eq!(apart.cluster.replay("tikhaya", entry, false), None);
    }
    assert!(case(&apart.cluster, &id).head().public_number().is_some());
}

#[test]
fn a_foreign_or_malformed_entry_changes_nothing() {
    let mut world = World::with_server();
    let id = open(&mut world);
    let mut apart = Partition::of(world);
    step(&mut apart.office, &id, Step::Accept);
    let other = open(&mut apart.office);
    let journal = apart.journal();
    let (accept, opening) = (&journal[0], &journal[1]);
    let with = |entry: &Entry, change: &dyn Fn(&mut Vec<Event>)| {
        let mut entry = entry.clone();
        let OfflineAction::Case(Decided { events, .. }) = &mut entry.deed else { panic!("of a case") };
        change(events);
        entry
    };
    let with_step = |change: &dyn Fn(&mut okno_domain::case::Stepped)| {
        with(accept, &|events| {
            let Event::Stepped(stepped) = &mut events[0] else { panic!("a step") };
            change(stepped);
        })
    };
    let sending = |far| Entry {
        sends: vec![(EntityRef { kind: Kind::File, id: "00".repeat(32) }, far)],
        ..accept.clone()
    };
    let wrong = [
        ("dalnyaya", accept.clone(), "OFFICE_FOREIGN"),
        ("dalnyaya", opening.clone(), "OFFICE_FOREIGN"),
        ("tikhaya", Entry { entity: other, ..accept.clone() }, "CASE_UNKNOWN"),
        (
            "tikhaya",
            Entry { origin: crate::entities::world::origin("kiosk", "kiosk-1", ""), ..accept.clone() },
            "ACCESS_DENIED",
        ),
        ("tikhaya", sending(DeferredMessage::FileHeld { office: "dalnyaya".into() }), "FIELD_INVALID"),
        ("tikhaya", sending(DeferredMessage::FileReleased), "FIELD_INVALID"),
        (
            "tikhaya",
            with_step(&|stepped| Arc::make_mut(&mut stepped.record).number = u32::MAX),
            "FIELD_INVALID",
        ),
        ("tikhaya", with_step(&|stepped| stepped.due = None), "FIELD_INVALID"),
        (
            "tikhaya",
            with(opening, &|events| events[1] = Event::Listed { applicants: u32::MAX, officer: None }),
            "FIELD_INVALID",
        ),
        (
            "tikhaya",
            with(opening, &|events| {
                let Event::Opened(opened) = &mut events[0] else { panic!("an opening") };
                Arc::make_mut(&mut opened.opening).office = "dalnyaya".into();
            }),
            "FIELD_INVALID",
        ),
    ];
    for (office, entry, reason) in wrong {
        let doubt = apart.cluster.replay(office, &entry, false).expect("a task");
        assert_eq!((doubt.stands, &doubt.refusal.unwrap().reason[..]), (false, reason), "{entry:?}");
    }
    let steps = apart
        .cluster
        .cases
        .values()
        .filter(|stored| stored.state.exists())
        .map(|stored| stored.state.steps().len());
    assert_eq!(Vec::from_iter(steps), [0]);
    assert_eq!(apart.cluster.replay("tikhaya", accept, false), None);
    assert!(case(&apart.cluster, &id).steps().map(|record| record.step.kind()).eq([StepKind::Accept]));
}
