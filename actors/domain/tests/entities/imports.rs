//! Imported cases and bookings. The world's day is Monday, 2 March 2026.

use crate::entities::{
    laws::person,
    replay_cases::ADMIN,
    services::{advance, world_on},
    world::World,
};
use jiff::civil::{Date, date};
use okno_domain::{
    case::{Command, Event, Outcome, Reply, State, Step, import::OldCase, set::Medium},
    catalogue::Route,
    entity::{Kind, Refusal},
    queue::{self, Purpose, bookings::OldBooking},
    redact,
    registry::AnyEvent,
    rows,
    time::{DAY_MS, MINUTE_MS},
};

pub const ID: &str = "00000000-0000-8000-8000-000000000140";

pub fn old(state: State) -> OldCase {
    OldCase {
        others: Vec::new(),
        old_number: "МФЦ-12/26".into(),
        office: "tikhaya".into(),
        service: "paper".into(),
        applicant: person(),
        accepted_on: date(2026, 2, 10),
        state,
        since: Some(date(2026, 2, 25)),
        // A Sunday, which the service's own term would never give.
        deadline: Some(date(2026, 3, 22)),
        until: None,
        reason: "не хватает бумаг".into(),
        outcome: Outcome::Result,
        suspended_in_office: false,
        decide_by: None,
        officer: "anna".into(),
        note: String::new(),
        on_portal: true,
    }
}

pub fn import(world: &mut World, old: OldCase) -> Result<Reply, Refusal> {
    world.by(ADMIN, |world| world.case(ID, &Command::Import(Box::new(old))))
}

fn world_after(old: OldCase) -> World {
    let mut world = world_on(Route::Authority);
    import(&mut world, old).unwrap();
    world
}

fn deadline(world: &World) -> Date {
    world.cases[ID].state.head().due.as_ref().unwrap().deadlines.ready.date
}

#[test]
fn a_case_keeps_its_state_and_dates_and_goes_on_from_there() {
    let none = String::new;
    let issue = || Step::Issue { received_by: "Примеров".into(), paper_copy: false };
    for (state, next) in [
        (State::Accepted, Step::SendToAuthority { register_number: none() }),
        (State::Interagency, Step::InteragencyAnswered { request: 1, answer: "Получено".into() }),
        (State::AtAuthority, Step::ReceiveResult { reference: none(), note: none() }),
        (State::Suspended, Step::Resume { note: none() }),
        (State::ResultReceived, Step::MakeReady { note: none() }),
        (State::Refused, Step::MakeReady { note: none() }),
        (State::ReadyForIssue, issue()),
        (State::Unclaimed, issue()),
    ] {
        let mut world = world_after(old(state));
        let case = &world.cases[ID].state;
        assert_eq!((case.state(), deadline(&world)), (state, date(2026, 3, 22)));
        assert_eq!((case.steps().count(), case.notices().count()), (0, 0));
        assert_eq!(case.officer().unwrap().officer, "anna");
        assert!(case.head().public_number().is_some());
        assert!(
            world.cases[ID]
                .rows()
                .values()
                .flatten()
                .any(|row| *row == rows::case_by_old_number("№ мфц 12-26"))
        );
        assert!(!world.is_miscounted(ID), "{state:?}");
        advance(&mut world, ID, next).unwrap();
        assert_ne!(world.cases[ID].state.state(), state);
    }
}

#[test]
fn the_paper_of_an_imported_case_is_not_called_incomplete() {
    let world = world_after(old(State::Accepted));
    let case = &world.cases[ID].state;
    let gaps = |medium| case.set(case.service(world.dated()).unwrap(), medium).gaps.len();
    assert_eq!(gaps(Medium::Paper), 0);
    assert_ne!(gaps(Medium::Channel), 0, "a channel delivers only files");
}

#[test]
fn a_repeated_import_changes_nothing_even_after_later_work() {
    let mut world = world_after(old(State::ResultReceived));
    advance(&mut world, ID, Step::MakeReady { note: String::new() }).unwrap();
    let events = world.cases[ID].events;
    assert_eq!(import(&mut world, old(State::ResultReceived)), Ok(Reply::None));
    let other = OldCase { accepted_on: date(2026, 2, 11), ..old(State::Accepted) };
    assert_eq!(import(&mut world, other).unwrap_err().reason, "IMPORT_CONFLICT");
    assert_eq!(world.cases[ID].events, events);
}

#[test]
fn an_old_delay_is_shown_without_a_timer_and_a_new_one_is_watched() {
    let is_late = |world: &World| world.cases[ID].state.head().marks.deadline_passed_ms.is_some();
    let late = world_after(OldCase { deadline: Some(date(2026, 2, 27)), ..old(State::AtAuthority) });
    assert!(is_late(&late) && late.timers().iter().all(|(_, entity, _)| entity.kind != Kind::Case));
    let mut world = world_after(old(State::AtAuthority));
    assert!(!is_late(&world));
    world.advance_to(world.now_ms + 21 * DAY_MS);
    assert!(is_late(&world));
}

#[test]
fn the_days_left_before_an_imported_suspension_continue_after_it() {
    let mut world = world_after(OldCase { deadline: Some(date(2026, 2, 27)), ..old(State::Suspended) });
    advance(&mut world, ID, Step::Resume { note: String::new() }).unwrap();
    assert_eq!((world.cases[ID].state.state(), deadline(&world)), (State::AtAuthority, date(2026, 3, 4)));
    assert!(!world.is_miscounted(ID));
}

#[test]
fn an_impossible_row_names_its_field_and_an_officer_may_not_import() {
    let (mut world, good) = (world_on(Route::Authority), || old(State::Suspended));
    for (field, row) in [
        ("accepted_on", OldCase { accepted_on: date(2026, 3, 3), ..good() }),
        ("accepted_on", OldCase { accepted_on: date(1926, 2, 10), ..good() }),
        ("accepted_on", OldCase { accepted_on: date(2012, 2, 10), deadline: None, ..good() }),
        ("deadline", OldCase { deadline: Some(date(2026, 2, 9)), ..good() }),
        ("until", OldCase { until: Some(date(2026, 2, 24)), ..good() }),
        ("state_since", OldCase { since: None, ..good() }),
        ("old_number", OldCase { old_number: "№ -".into(), ..good() }),
        ("officer", OldCase { officer: "nobody".into(), ..good() }),
        ("state", old(State::Issued)),
    ] {
        assert_eq!(import(&mut world, row).unwrap_err().details["field"], field);
    }
    assert_eq!(world.case(ID, &Command::Import(Box::new(good()))).unwrap_err().reason, "ACCESS_DENIED");
    assert!(matches!(import(&mut world, good()), Ok(Reply::Opened { .. })));
}

#[test]
fn redaction_removes_the_old_number_and_the_reason() {
    let imported = world_after(old(State::Refused)).cases[ID].state.imported().unwrap().clone();
    let redacted = redact::event(&AnyEvent::Case(Event::Imported(imported.clone().into())));
    let Some(AnyEvent::Case(Event::Imported(left))) = redacted else { panic!("reports need the event") };
    assert_eq!((left.old_number.as_str(), left.refusal_reason(), &left.due), ("", "", &imported.due));
}

#[test]
fn bookings_keep_their_code_may_share_a_time_and_are_imported_once() {
    let mut world = world_on(Route::Authority);
    let now_ms = world.now_ms;
    let mut book = |code: &str, minutes: i64| {
        let old = OldBooking {
            purpose: Purpose::Apply,
            service: "paper".into(),
            category: String::new(),
            slot_ms: now_ms + minutes * MINUTE_MS,
            code: code.into(),
            reference: format!("Примеров {code}"),
        };
        world.by(ADMIN, |world| world.queue("tikhaya", &queue::Command::ImportBooking(Box::new(old))))
    };
    for code in ["052916", ""] {
        let first = book(code, 7).unwrap();
        assert_eq!(book(code, 7), Ok(first));
    }
    assert_eq!(book("052916", 60).unwrap_err().reason, "IMPORT_CONFLICT");
    assert_eq!(book("000001", -1).unwrap_err().reason, "SLOT_PAST");
    assert_eq!(world.queues["tikhaya"].state.bookings().count(), 2);
    let booking = queue::BookingRef { day: date(2026, 3, 2), code: "052916".into() };
    assert!(world.queue("tikhaya", &queue::Command::CheckIn { booking }).unwrap().ticket().is_some());
}

#[test]
fn a_case_without_a_deadline_gets_the_term_of_the_day_of_its_acceptance() {
    let [plain, changed] = [false, true].map(|has_edition| {
        let mut world = world_on(Route::Authority);
        world.advance_to(world.now_ms + 2 * DAY_MS);
        if has_edition {
            super::services::publish(&mut world, "", |service| {
                service.execution = okno_domain::catalogue::Term::working(60)
            });
        }
        import(
            &mut world,
            OldCase { accepted_on: date(2026, 3, 2), since: None, deadline: None, ..old(State::Accepted) },
        )
        .unwrap();
        deadline(&world)
    });
    assert_eq!(changed, plain);
}

#[test]
fn a_row_keeps_the_deadline_of_the_authority() {
    let mut world = world_on(Route::Authority);
    world.level = okno_domain::level::LEDGERS;
    import(&mut world, OldCase { decide_by: Some(date(2026, 3, 18)), ..old(State::Accepted) }).unwrap();
    assert_eq!(
        world.cases[ID].state.head().due.as_ref().unwrap().deadlines.execution.date,
        date(2026, 3, 18)
    );
}
