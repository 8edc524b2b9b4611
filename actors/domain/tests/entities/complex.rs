//! Tests complex requests. Today is Monday 2 March 2026, the 9th is a day off, and the service takes 5 working days.

use crate::entities::{
    corrections::revoke,
    replay_cases::{ADMIN, case, open, result, send, step},
    services::{advance, refused, world_with},
    world::{Partition, World, moment},
};
use jiff::civil::date;
use okno_domain::{
    case::{
        Case, Command, Reply, State, Step, StepKind,
        complex::{self, CASES_MAX, Status},
    },
    catalogue::Term,
    entity::Refusal,
    erasure::{Ground, Order},
    transfer::Purpose,
};

fn cases(world: &World, ids: &[&String]) -> Vec<Case> {
    ids.iter().map(|id| case(world, id).clone()).collect()
}

fn join(world: &mut World, id: &str, request: &[&String], after: &[&String]) -> Result<Reply, Refusal> {
    let after: Vec<_> = after.iter().copied().cloned().collect();
    let membership =
        case(world, id).membership_in(&cases(world, request), &after, false, date(2026, 3, 2))?;
    world.case(id, &Command::Complex(complex::Command::Join(Box::new(membership))))
}

fn accept(world: &mut World, request: &[&String], after: &[&String]) -> String {
    let id = open(world);
    join(world, &id, request, after).unwrap();
    step(world, &id, Step::Accept);
    id
}

/// Returns a case that is at its authority, and one that waits for it.
fn chain() -> (World, String, String) {
    let mut world = world_with("", |service| {
        service.details.transfer = Some(Term::working(1));
        service.delivery = Term::working(0);
    });
    let first = open(&mut world);
    send(&mut world, &first);
    let second = accept(&mut world, &[&first], &[&first]);
    (world, first, second)
}

fn go_to(world: &mut World, day: u8) {
    world.advance_to(moment(&format!("2026-03-{day:02}T12:00")));
}

/// Fires the due timers, and returns whether the case waits and the day of March on which it is due.
fn standing(world: &mut World, id: &str) -> (bool, i8) {
    world.advance_to(world.now_ms + 1);
    assert!(!world.is_miscounted(id));
    (case(world, id).is_waiting(), case(world, id).head().deadline().unwrap().date.day())
}

fn status(world: &World, id: &str) -> Status {
    case(world, id).predecessors()[0].progress.status
}

fn pass_on() -> Step {
    Step::SendToAuthority { register_number: String::new() }
}

fn suspend() -> Step {
    Step::Suspend { reason: "more-papers".into(), term: None }
}

fn erase(world: &mut World, id: &str) {
    let order =
        Box::new(Order { open: true, ..Order::new(Ground::Request, "act-1", "обращение № 7") });
    world.by(ADMIN, |world| world.case(id, &Command::Erase(order))).unwrap();
}

#[test]
fn a_chain_adds_its_terms_and_an_early_result_moves_them() {
    let (mut world, first, second) = chain();
    let beside = accept(&mut world, &[&first, &second], &[]);
    let third = accept(&mut world, &[&first, &second, &beside], &[&second, &beside]);
    let all = [&first, &beside, &second, &third];
    assert_eq!(all.map(|id| standing(&mut world, id)), [(false, 10), (false, 10), (true, 17), (true, 24)]);
    assert_eq!(complex::overall_deadline(&cases(&world, &all)), Some(date(2026, 3, 24)));
    assert_eq!(refused(advance(&mut world, &second, pass_on())), "CASE_WAITING");
    assert_eq!(case(&world, &second).expect_free_for(Purpose::Sets).unwrap_err().reason, "CASE_WAITING");
    assert!(!case(&world, &second).next_steps().contains(&StepKind::SendToAuthority));

    go_to(&mut world, 4);
    step(&mut world, &first, result());
    assert_eq!([&second, &third].map(|id| standing(&mut world, id)), [(false, 12), (true, 19)]);
    assert_eq!(case(&world, &second).transfer_due(), Some(date(2026, 3, 5)));
    step(&mut world, &second, pass_on());
    step(&mut world, &second, result());
    assert_eq!(standing(&mut world, &third), (true, 17), "it still waits for the parallel case");
}

#[test]
fn a_failed_predecessor_leaves_the_choice_to_an_officer() {
    let refusal = Step::ReceiveRefusal { reason: "нет права".into(), reference: String::new() };
    let withdrawal = Step::Withdraw { reason: String::new() };
    for (end, expected) in
        [(Some(refusal), Status::Refused), (Some(withdrawal), Status::Withdrawn), (None, Status::Withdrawn)]
    {
        let (mut world, first, second) = chain();
        match end {
            Some(end) => drop(step(&mut world, &first, end)),
            None => erase(&mut world, &first),
        }
        assert_eq!((standing(&mut world, &second), status(&world, &second)), ((true, 10), expected));
        go_to(&mut world, 4);
        let stop = |reason: &str| Command::Complex(complex::Command::StopWaiting { reason: reason.into() });
        assert_eq!(refused(world.case(&second, &stop(" "))), "FIELD_INVALID");
        world.case(&second, &stop("принёс сам")).unwrap();
        assert_eq!(standing(&mut world, &second), (false, 12));
        assert_eq!(refused(world.case(&second, &stop("ещё раз"))), "CASE_NOT_WAITING");
        step(&mut world, &second, pass_on());
        erase(&mut world, &second);
        assert_eq!(case(&world, &second).links(), &complex::Links::default());
    }
}

#[test]
fn a_revoked_result_holds_back_only_a_case_that_has_not_left() {
    let (mut world, first, second) = chain();
    let gone = accept(&mut world, &[&first, &second], &[&first]);
    step(&mut world, &first, result());
    assert_eq!(standing(&mut world, &second), (false, 10));
    step(&mut world, &gone, pass_on());
    world.case(&first, &revoke(3)).unwrap();
    assert_eq!([&second, &gone].map(|id| standing(&mut world, id)), [(true, 17), (false, 10)]);
    assert_eq!((case(&world, &gone).state(), status(&world, &gone)), (State::AtAuthority, Status::Pending));

    step(&mut world, &first, result());
    erase(&mut world, &first);
    assert_eq!(standing(&mut world, &second), (false, 10), "a result outlives the erasure of its case");
}

#[test]
fn only_the_predecessors_suspension_moves_a_waiting_case() {
    let (mut world, first, second) = chain();
    for id in [&first, &second] {
        step(&mut world, id, suspend());
    }
    assert_eq!(complex::overall_deadline(&cases(&world, &[&first, &second])), None);
    go_to(&mut world, 4);
    // While the first case is suspended, the second counts from the planned end of that suspension, a month later.
    for (id, due) in [(&second, 15), (&first, 19)] {
        step(&mut world, id, Step::Resume { note: String::new() });
        assert_eq!(standing(&mut world, &second), (true, due));
    }
}

#[test]
fn a_result_that_was_entered_offline_is_reported_after_the_sync() {
    let (world, first, second) = chain();
    let mut both = Partition::of(world);
    assert_eq!(refused(advance(&mut both.office, &second, pass_on())), "CASE_WAITING");
    step(&mut both.office, &first, result());
    assert_eq!(both.conflicts(), []);
    go_to(&mut both.cluster, 3);
    assert_eq!(standing(&mut both.cluster, &second), (false, 10));
}

#[test]
fn cases_cannot_wait_in_a_circle_or_join_without_limit() {
    let (mut world, first, second) = chain();
    let draft = open(&mut world);
    let mut why = |id: &str, request: &[&String], after: &[&String]| {
        join(&mut world, id, request, after).unwrap_err().text_en
    };
    assert!(why(&first, &[&first, &second], &[&second]).starts_with("Only a draft"));
    assert!(why(&second, &[&first], &[]).contains("already belongs"));
    assert!(why(&draft, &[&first], &[&draft]).contains("only for another accepted case"));
    assert!(why(&draft, &[&first; CASES_MAX], &[]).contains("at most 12"));
    assert!(why(&draft, &[], &[]).contains("needs another accepted case"));
}
