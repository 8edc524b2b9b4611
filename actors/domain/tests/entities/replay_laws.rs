//! Property tests with random work on both an office's replica and the cluster, followed by a sync. The test
//! world checks the common entity invariants at every commit, and these tests add those for receipts, halls
//! and statistics.

use crate::entities::{
    laws::{person, steps},
    replay_cases::{AUTHORITY, PORTAL, document, file, open, receipt, scan},
    replay_queues::{counted, hall, queue},
    world::{OFFSET_MINUTES, Partition, World},
};
use okno_domain::{
    case::{self, Case, State, Step, StepKind},
    entity::Entity,
    file::{File, FileRef, Media},
    office_sync::ConflictKind,
    queue::{Command, Destination, Event, Move, Purpose, Ticket, VisitOutcome},
    time::{DAY_MS, HOUR_MS, MINUTE_MS, local_date, local_hour_ms},
};
use proptest::{collection::vec, prelude::*};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone)]
enum Work {
    Step(Step),
    /// Takes the step that usually comes next.
    Onward,
    Document(u8),
    Remove(u32),
    Scan(u32, usize),
    Print(usize),
    TakeOver,
}

fn work() -> impl Strategy<Value = Work> {
    prop_oneof![
        4 => steps().prop_map(Work::Step),
        5 => Just(Work::Onward),
        3 => (0_u8..3).prop_map(Work::Document),
        1 => (1_u32..4).prop_map(Work::Remove),
        3 => (1_u32..4, 0_usize..3).prop_map(|(document, file)| Work::Scan(document, file)),
        1 => (3_usize..5).prop_map(Work::Print),
        1 => Just(Work::TakeOver),
    ]
}

fn command(work: &Work, case: &Case, files: &[FileRef]) -> case::Command {
    let advance = |step| case::Command::Advance { step };
    match work {
        Work::Step(step) => advance(step.clone()),
        Work::Onward => advance(match case.state() {
            State::Draft => Step::Accept,
            State::Accepted => Step::SendToAuthority { register_number: "1".into() },
            State::AtAuthority => Step::ReceiveResult { reference: "1".into(), note: String::new() },
            State::ResultReceived | State::Refused => Step::MakeReady { note: String::new() },
            State::Suspended => Step::Resume { note: String::new() },
            _ => Step::Issue { received_by: "Образцов".into(), paper_copy: false },
        }),
        Work::Document(name) => document(&name.to_string()),
        Work::Remove(document) => case::Command::RemoveDocument { document: *document },
        Work::Scan(document, file) => scan(*document, &files[*file]),
        Work::Print(file) => receipt(&files[*file]),
        Work::TakeOver => case::Command::TakeOver,
    }
}

fn taken(case: &Case, kind: StepKind) -> usize {
    case.steps().filter(|record| record.step.kind() == kind).count()
}

/// An operation in a hall: (action, target, window, seconds until the next operation).
type Op = (u8, usize, u8, i64);

fn ops(most: usize) -> impl Strategy<Value = Vec<Op>> {
    let pause = prop_oneof![12 => 0_i64..120, 4 => 120_i64..900, 1 => 900_i64..60_000];
    vec((0_u8..36, 0_usize..12, 1_u8..3, pause), 0..most)
}

fn in_hall(world: &World, &(what, which, window, _): &Op) -> Option<Command> {
    let (window, empty) = (window.to_string(), okno_domain::queue::Queue::empty("tikhaya"));
    let queue = world.queues.get("tikhaya").map_or(&empty, |stored| &stored.state);
    let any = queue.tickets().nth(which % queue.tickets().count().max(1)).map(|ticket| ticket.ticket.clone());
    let held = queue.at_window(&window).map(|ticket| ticket.ticket.clone());
    let booking =
        queue.bookings().nth(which % queue.bookings().count().max(1)).map(|one| one.booking.clone());
    let (service, category) = (["paper", ""][which % 2].to_owned(), String::new());
    Some(match what {
        0..=5 => Command::TakeTicket { purpose: Purpose::ALL[which % 3 % 2], service, category },
        6..=9 => Command::CallNext { window },
        10..=12 => Command::Begin { ticket: held?, window },
        13..=15 => Command::Finish { ticket: held?, window, outcome: VisitOutcome::Served },
        16 => Command::CallNumber { ticket: any?, window },
        17 => Command::CallAgain { ticket: held?, window },
        18 => Command::PutOff { ticket: held?, window, minutes: 5 },
        19 => Command::Redirect { ticket: held?, window, to: Destination::Service("paper".into()) },
        20 => Command::ReturnToQueue { ticket: held?, window },
        21 => Command::Leave { ticket: any? },
        22 => Command::Bind { ticket: any?, window },
        23 => Command::OpenWindow { window },
        24..=26 => {
            let opens_ms = local_hour_ms(local_date(world.now_ms, OFFSET_MINUTES), 8, OFFSET_MINUTES);
            let slot = (world.now_ms - opens_ms) / (15 * MINUTE_MS) + 1 + which as i64 / 3;
            let (slot_ms, reference) = (opens_ms + slot * 15 * MINUTE_MS, String::new());
            Command::Book { purpose: Purpose::Apply, service, category, slot_ms, reference }
        }
        27 => Command::CancelBooking { booking: booking? },
        30..=32 => Command::Finish { ticket: held?, window, outcome: VisitOutcome::NoShow },
        33..=35 => Command::Reinstate(any?),
        _ => Command::CheckIn { booking: booking? },
    })
}

fn play(world: &mut World, op: &Op) {
    if let Some(command) = in_hall(world, op) {
        let answer = world.queue("tikhaya", &command);
        if let (Command::Begin { ticket, .. }, Ok(_), true) = (command, answer, op.1 < 4) {
            let opening =
                case::Opening { ticket: Some(ticket), ..case::Opening::new("tikhaya", "paper", [person()]) };
            world.open(&opening.into()).1.unwrap();
        }
    }
}

/// Checks the cluster's events from the viewpoint of a board, an external system and a report.
fn check_events(world: &World) {
    let (mut tickets, mut board, mut sequences) = (BTreeMap::new(), 0, BTreeSet::new());
    let (mut ended, mut shown) = (BTreeSet::new(), BTreeSet::new());
    // A swept ticket's count is taken back before the office's move issues it again.
    let mut last_sequence = BTreeMap::new();
    for (_, event) in &world.queue_events {
        if let Event::Swept { tickets: gone } = event {
            tickets.retain(|name, _| !gone.contains(name));
        }
        if let Event::Uncounted { ticket, .. } = event {
            assert!(
                last_sequence.get(ticket).is_some_and(|sequence| ended.remove(sequence)),
                "never counted: {event:?}"
            );
        }
        let Event::Moved(moved) = event else { continue };
        let ticket = &*moved.ticket;
        last_sequence.insert(ticket.ticket.clone(), ticket.sequence);
        let before: Option<Ticket> = tickets.insert(ticket.ticket.clone(), ticket.clone());
        assert!(before.as_ref().is_none_or(|before| before.revision < ticket.revision), "{moved:?}");
        if moved.what == Move::Taken {
            assert!(sequences.insert(ticket.sequence), "a sequence is given twice: {moved:?}");
        } else {
            assert_eq!(before.map(|before| before.sequence), Some(ticket.sequence));
        }
        assert!(moved.counted.is_none() || ended.insert(ticket.sequence), "counted twice: {moved:?}");
        if moved.board > 0 {
            board += 1;
            assert_eq!(moved.board, board);
            shown.remove(&ticket.ticket);
            shown.extend(ticket.state.occupies().map(|_| ticket.ticket.clone()));
        }
        let at_windows =
            Vec::from_iter(tickets.values().filter_map(|one| Some((one.ticket.day, one.state.occupies()?))));
        assert_eq!(BTreeSet::from_iter(&at_windows).len(), at_windows.len(), "two at one window: {moved:?}");
    }
    assert_eq!(shown, queue(world).board().1.iter().map(|entry| entry.ticket.clone()).collect());
    assert_eq!(counted(world).visits as usize, ended.len());
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    #[test]
    fn no_case_document_is_lost_or_duplicated(
        before in vec(work(), 0..6),
        crossed in proptest::option::of(work()),
        apart_work in vec((0_u8..9, work(), 0_i64..30), 1..24),
        quiet in proptest::bool::weighted(0.2),
    ) {
        let mut world = World::with_server();
        let files = [Media::Png, Media::Png, Media::Png, Media::Html, Media::Html];
        let files = Vec::from_iter((1..).zip(files).map(|(byte, media)| file(&mut world, byte, media)));
        let id = world.by(PORTAL, open);
        let give = |world: &mut World, work: &Work| world.case(&id, &command(work, &world.cases[&id].state, &files)).is_ok();
        for work in &before {
            give(&mut world, work);
        }
        let mut apart = Partition::of(world);
        if let Some(work) = &crossed {
            apart.cross(|world| give(world, work));
        }
        for (side, work, hours) in &apart_work {
            match side {
                0 if !quiet => apart.cluster.by(PORTAL, |world| give(world, work)),
                1 if !quiet => apart.cluster.by(AUTHORITY, |world| give(world, work)),
                2 if !quiet => give(&mut apart.cluster, work),
                _ => give(&mut apart.office, work),
            };
            apart.wait(hours * HOUR_MS / 4);
        }
        let own = apart.cluster.cases[&id].state.clone();
        let tasks = apart.reunite();
        apart.wait(HOUR_MS);
        let (here, there) = (apart.cluster.cases[&id].state.clone(), &apart.office.cases[&id].state);
        prop_assert!(tasks.iter().all(|task| task.why != ConflictKind::Refused), "{:?}", tasks);
        for kind in [StepKind::Accept, StepKind::Issue] {
            prop_assert_eq!(taken(&here, kind), taken(there, kind).max(taken(&own, kind)), "{:?}", kind);
        }
        prop_assert!(here.steps().take(own.steps().len()).eq(own.steps()), "the cluster's steps stay");
        prop_assert!(here.steps().zip(here.steps().skip(1)).all(|(one, next)| one.to == next.from));
        if own.head().due.is_none() {
            let accepted = |case: &Case| case.head().due.as_ref().map(|due| (due.accepted_ms, case.head().number));
            prop_assert_eq!(accepted(&here), accepted(there));
        }
        prop_assert!(there.prints().all(|print| here.prints().any(|own| own.sheet == print.sheet)));
        prop_assert!(!apart.cluster.is_miscounted(&id));
        for file in &files {
            let scans = here.scans().filter(|scan| scan.files.contains(file)).count();
            let named = scans + here.prints().filter(|print| print.sheet.file == *file).count();
            prop_assert_eq!(apart.cluster.held::<File>(&file.id.to_string()).state.root().references as usize, named);
        }
        if quiet {
            prop_assert_eq!(tasks, []);
            prop_assert_eq!(here.precondition(None), there.precondition(None));
        }
    }

    #[test]
    fn the_replayed_hall_matches_the_office_and_nothing_counts_twice(
        before in ops(15),
        lost in vec((ops(2), any::<bool>()), 0..5),
        alone in ops(50),
        booked in ops(20),
        level in proptest::sample::select(vec![okno_domain::level::OFFICES, okno_domain::level::LEDGERS]),
        (by_load, slow) in (any::<bool>(), proptest::bool::weighted(0.2)),
    ) {
        let mut world = hall(by_load);
        world.level = level;
        for op in &before {
            play(&mut world, op);
            world.advance_to(world.now_ms + op.3.min(300) * 1_000);
        }
        let mut apart = Partition::of(world);
        let mut again = Vec::new();
        for (op, repeated) in lost.iter().filter_map(|(ops, repeated)| Some((ops.first()?, repeated))) {
            let Some(command) = in_hall(&apart.office, op) else { continue };
            let request = apart.lose(|world| world.queue("tikhaya", &command));
            again.extend(repeated.then_some((request, command)));
        }
        for (request, command) in again.iter().rev() {
            let _refused = apart.repeat(*request, |world| world.queue("tikhaya", command));
        }
        // A cluster that learns of the outage late keeps firing its timers.
        if !slow {
            apart.cluster.set_offline(true);
        }
        for (at, op) in alone.iter().enumerate() {
            play(&mut apart.office, op);
            if let Some(op) = booked.get(at).filter(|op| op.0 >= 24) {
                apart.cluster.by(PORTAL, |world| play(world, op));
            }
            apart.wait(op.3 * 1_000);
        }
        let tasks = apart.reunite();
        prop_assert!(tasks.iter().all(|task| task.stands), "{:?}", tasks);
        check_events(&apart.cluster);
        let (here, there) = (queue(&apart.cluster), queue(&apart.office));
        let undisturbed = lost.iter().all(|(ops, _)| ops.is_empty()) && !slow;
        let today = local_date(apart.cluster.now_ms, OFFSET_MINUTES);
        for told in there.all_tickets().filter(|told| told.ticket.day == today) {
            let own = here.ticket(&told.ticket).expect("a ticket on paper is known");
            prop_assert!(told.cases.iter().all(|case| own.cases.contains(case)));
            prop_assert!(!undisturbed || own == told, "{:?} is {:?}", told, own);
        }
        for told in there.bookings().filter(|told| told.booking.day >= today) {
            let own = here.booking(&told.booking).expect("a booking on paper is known");
            prop_assert!(told.state.name() != "came" || own.state.name() == "came");
        }
        prop_assert!(!undisturbed || counted(&apart.cluster) == counted(&apart.office));
        // The queue's timers are set again, so two nights later everything has ended and been removed.
        apart.wait(3 * DAY_MS);
        check_events(&apart.cluster);
        prop_assert_eq!((queue(&apart.cluster).all_tickets().count(), queue(&apart.cluster).bookings().count()), (0, 0));
    }
}
