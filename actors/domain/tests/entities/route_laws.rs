//! Tests the commands of feature level 9 on every route under random histories, in the cluster and in an offline
//! office. The test world checks the common entity invariants at every commit.

use crate::entities::{
    laws::{person, steps},
    replay_cases::{AUTHORITY, case, document, open, step},
    services::{
        answers, correct, fee, ground, numbered, on_the_spot, open_with, pay, publish, put, register_result,
        returned, stored, world_with,
    },
    world::{Partition, World},
};
use okno_domain::{
    case::{
        Addressee, Command, Event, FeeStatus, State, Step, StepKind,
        ledger::{
            self,
            money::{Payment, PaymentChange},
        },
        routes::leads_to,
    },
    catalogue::{Route, Term},
    entity::Entity,
    office_sync::{ConflictKind, OfflineAction},
    rows::Table,
    time::HOUR_MS,
};
use proptest::{collection::vec, prelude::*, sample::select};

#[derive(Debug, Clone)]
enum Work {
    Give(Command),
    /// Takes one of the steps that the route offers, other than those that end the case early.
    Onward(usize),
    Answers(u8),
}

fn world_on(route: Route) -> World {
    world_with("flat", |service| {
        let details = &mut service.details;
        (details.route, details.fee, details.transfer) = (route, Some(fee()), Some(Term::working(1)));
        details.refusal_grounds = vec![ground("no-right", "Нет права")];
    })
}

fn step_of(kind: StepKind) -> Step {
    let text = || "по заявлению".to_owned();
    match kind {
        StepKind::Accept => Step::Accept,
        StepKind::RequestInteragency => {
            Step::RequestInternal { addressee: Addressee::Head, subject: text(), term: Term::working(2) }
        }
        StepKind::InteragencyAnswered => Step::InteragencyAnswered { request: 1, answer: text() },
        StepKind::SendToAuthority => Step::SendToAuthority { register_number: text() },
        StepKind::Suspend => Step::Suspend { reason: "more-papers".into(), term: None },
        StepKind::Resume => Step::Resume { note: text() },
        StepKind::ReceiveResult => Step::ReceiveResult { reference: text(), note: text() },
        StepKind::ReceiveRefusal => {
            Step::RefuseOnGrounds { grounds: vec!["no-right".into()], reason: text(), reference: text() }
        }
        StepKind::MakeReady => Step::MakeReady { note: text() },
        StepKind::Issue => Step::Issue { received_by: text(), paper_copy: false },
        StepKind::Withdraw => Step::Withdraw { reason: text() },
        StepKind::MarkUnclaimed => Step::MarkUnclaimed,
        StepKind::Archive
        | StepKind::Recount
        | StepKind::Revoke
        | StepKind::Extend
        | StepKind::HandOut
        | StepKind::Annul => Step::Archive,
        StepKind::ReturnForCorrection => returned(),
        StepKind::CompleteOnTheSpot => on_the_spot(),
        StepKind::RegisterResult => register_result(),
        StepKind::RefuseAcceptance => Step::RefuseAcceptance { grounds: Vec::new(), reason: text() },
    }
}

fn work() -> impl Strategy<Value = Work> {
    let advance = |step| Work::Give(Command::Advance { step });
    prop_oneof![
        8 => (0_usize..12).prop_map(Work::Onward),
        1 => steps().prop_map(advance),
        2 => select(StepKind::ALL.to_vec()).prop_map(step_of).prop_map(advance),
        3 => (0_u8..3).prop_map(Work::Answers),
        2 => select(vec![pay("veteran", "", 0), pay("", "1", 200_000), document("1")]).prop_map(Work::Give),
        2 => (1_usize..3, 1_usize..9).prop_map(|(from, count)| Work::Give(correct((from..from + count).map(numbered)))),
    ]
}

fn give(world: &mut World, id: &str, work: &Work) -> bool {
    let command = match work {
        Work::Give(command) => command.clone(),
        Work::Answers(flat) => put(answers(world, &format!(r#"{{"flat":"{flat}"}}"#))),
        Work::Onward(which) => {
            let mut offered = case(world, id).next_steps();
            offered.retain(|kind| !matches!(kind, StepKind::Withdraw | StepKind::RefuseAcceptance));
            let Some(kind) = offered.get(which % offered.len().max(1)) else { return false };
            Command::Advance { step: step_of(*kind) }
        }
    };
    world.case(id, &command).is_ok()
}

/// Checks that the case has exactly its latest answers, and lists exactly its open internal requests.
fn check(world: &World, id: &str) {
    let own = case(world, id);
    assert!(stored(world, id).starts_with('{'));
    assert_eq!(world.bodies.keys().filter(|(holder, _)| holder.id == id).count(), 1);
    let listed = world.cases[id]
        .rows()
        .into_values()
        .flatten()
        .filter(|row| row.table == Table::InternalRequest)
        .count();
    assert_eq!(listed, own.requests().filter(|request| request.open_internal().is_some()).count());
    assert!(listed == 0 || matches!(own.state(), State::Interagency | State::Suspended));
    assert!(own.steps().zip(own.steps().skip(1)).all(|(one, next)| one.to == next.from));
    assert!(world.cases[id].root_bytes() <= 1_024);
    assert!(!world.is_miscounted(id));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 192, ..ProptestConfig::default() })]

    #[test]
    fn cases_follow_their_routes(route in select(Route::ALL.to_vec()), history in vec((work(), 0_i64..90), 1..24)) {
        let mut world = world_on(route);
        let id = open_with(&mut world, "{}");
        for (work, hours) in &history {
            let before = case(&world, &id).clone();
            if !give(&mut world, &id, work) {
                prop_assert_eq!(case(&world, &id), &before);
            }
            world.advance_to(world.now_ms + hours * HOUR_MS);
            check(&world, &id);
        }
        for record in case(&world, &id).steps() {
            prop_assert!(leads_to(route, record.from, record.step.kind()).contains(&record.to), "{:?}", record);
        }
    }

    #[test]
    fn offline_work_on_every_route_is_neither_lost_nor_doubled(
        route in select(Route::ALL.to_vec()),
        before in vec(work(), 0..3),
        crossed in proptest::option::of(work()),
        apart_work in vec((0_u8..6, work(), 0_i64..8), 1..16),
        quiet in proptest::bool::weighted(0.3),
    ) {
        let mut world = world_on(route);
        let id = open_with(&mut world, "{}");
        for work in &before {
            give(&mut world, &id, work);
        }
        let mut apart = Partition::of(world);
        if let Some(work) = &crossed {
            apart.cross(|world| give(world, &id, work));
        }
        for (side, work, hours) in &apart_work {
            match side {
                0 if !quiet => apart.cluster.by(AUTHORITY, |world| give(world, &id, work)),
                1 if !quiet => give(&mut apart.cluster, &id, work),
                _ => give(&mut apart.office, &id, work),
            };
            apart.wait(hours * HOUR_MS);
        }
        let own = case(&apart.cluster, &id).clone();
        let tasks = apart.reunite();
        apart.wait(HOUR_MS);
        prop_assert!(tasks.iter().all(|task| task.why != ConflictKind::Refused), "{:?}", tasks);
        check(&apart.cluster, &id);
        let (here, there) = (case(&apart.cluster, &id), case(&apart.office, &id));
        for kind in [StepKind::Accept, StepKind::RegisterResult, StepKind::Issue] {
            let [here, there, own] = [here, there, &own].map(|case| case.steps().filter(|one| one.step.kind() == kind).count());
            prop_assert_eq!(here, there.max(own), "{:?}", kind);
        }
        prop_assert!(here.steps().take(own.steps().len()).eq(own.steps()), "the cluster's steps stay");
        if quiet {
            // An entry cannot say whether its office knew of the check, so a head always reviews such a replacement.
            let [was, is] = [&own, here].map(|case| case.head().fee.as_ref().is_some_and(|fee| fee.checked));
            let expected = Vec::from_iter((was && !is).then_some(ConflictKind::CaseMoved));
            prop_assert_eq!(Vec::from_iter(tasks.iter().map(|task| task.why)), expected);
            prop_assert_eq!(here.precondition(None), there.precondition(None));
            prop_assert_eq!(stored(&apart.cluster, &id), stored(&apart.office, &id));
        }
    }
}

#[test]
fn an_offline_reception_keeps_its_edition_and_answers_and_its_fee_is_unchecked() {
    let mut apart = Partition::of(world_on(Route::Authority));
    publish(&mut apart.cluster, "house", |service| service.details.route = Route::Centre);
    let id = open_with(&mut apart.office, "{}");
    give(&mut apart.office, &id, &Work::Answers(7));
    apart.office.case(&id, &pay("", "1", 200_000)).unwrap();
    step(&mut apart.office, &id, Step::Accept);
    assert_eq!(apart.conflicts(), []);
    let synced = case(&apart.cluster, &id);
    assert_eq!((stored(&apart.cluster, &id), synced.route()), (r#"{"flat":"7"}"#, Route::Authority));
    assert_eq!(synced.fee(apart.cluster.dated()).unwrap().status, FeeStatus::Unchecked);
}

/// An office server of release 98415a4 sends these digests, so they must never change.
#[test]
fn offline_digests_are_those_of_level_nine() {
    let mut world = world_on(Route::Authority);
    let digest = |world: &World, id| {
        format!("{:032x}", u128::from_be_bytes(case(world, id).precondition(None).digest))
    };
    let id = open_with(&mut world, "{}");
    let draft = digest(&world, &id);
    world.case(&id, &correct([person(), numbered(1)])).unwrap();
    give(&mut world, &id, &Work::Answers(7));
    world.case(&id, &pay("", "1", 200_000)).unwrap();
    step(&mut world, &id, Step::Accept);
    assert_eq!(
        [draft, digest(&world, &id)],
        ["c816bb93f75c83f4b1b484c2c8a78966", "e8b1adafbb670e6728b68ce922c84a83"]
    );
}

/// An office server of release 4d322a4 sends these digests, and its work must replay at every later level.
#[test]
fn offline_digests_are_those_of_level_ten() {
    let mut world = world_on(Route::Authority);
    world.level = 10;
    let id = open_with(&mut world, "{}");
    world.case(&id, &correct([person(), numbered(1)])).unwrap();
    let digest =
        |world: &World| format!("{:032x}", u128::from_be_bytes(case(world, &id).precondition(None).digest));
    let mut apart = Partition::of(world);
    apart.cluster.level = u32::MAX;
    let draft = digest(&apart.office);
    give(&mut apart.office, &id, &Work::Answers(7));
    step(&mut apart.office, &id, Step::Accept);
    assert_eq!(apart.conflicts(), []);
    assert_eq!(
        [draft, digest(&apart.cluster)],
        ["4362f655433450bf7663b533731a71ca", "f107a02310427f7122e5f90b2f512493"]
    );
}

/// An office server of release 393d636 sends these digests, and its work must replay at every later level.
#[test]
fn offline_digests_are_those_of_level_eleven() {
    let payment = |reference: &str, share| {
        let payment = Payment { reference: reference.into(), share, total: share, checked: false };
        let change = PaymentChange { payment, ..PaymentChange::default() };
        Command::Ledger(Box::new(ledger::Command::Pay(change)))
    };
    let digest = |world: &World, id| {
        format!("{:032x}", u128::from_be_bytes(case(world, id).precondition(None).digest))
    };
    let mut world = world_on(Route::Authority);
    world.level = 11;
    let id = open_with(&mut world, "{}");
    world.case(&id, &correct([person(), numbered(1)])).unwrap();
    world.case(&id, &payment("1", 50_000)).unwrap();
    let draft = digest(&world, &id);

    let mut apart = Partition::of(world);
    apart.cluster.level = u32::MAX;
    give(&mut apart.office, &id, &Work::Answers(7));
    apart.office.case(&id, &payment("2", 150_000)).unwrap();
    step(&mut apart.office, &id, Step::Accept);
    assert_eq!(apart.conflicts(), []);
    assert_eq!(case(&apart.cluster, &id).payments(), case(&apart.office, &id).payments());
    assert_eq!(
        [draft, digest(&apart.cluster, &id)],
        ["bb03fa5255b9a2ab2dff96d9340b2017", "aec1a677d2cb524ff67b92653b69852a"]
    );
}

#[test]
fn a_service_on_the_spot_reaches_a_case_that_has_changed_in_the_cluster() {
    let mut world = world_on(Route::OnTheSpot);
    let id = open(&mut world);
    let mut apart = Partition::of(world);
    publish(&mut apart.cluster, "house", |_| {});
    apart.cluster.case(&id, &correct([person(), numbered(1)])).unwrap();
    give(&mut apart.office, &id, &Work::Answers(7));
    step(&mut apart.office, &id, on_the_spot());
    assert_eq!(apart.conflicts(), []);
    let synced = case(&apart.cluster, &id);
    assert!(synced.steps().eq(case(&apart.office, &id).steps()));
    assert_eq!((stored(&apart.cluster, &id), synced.edition().unwrap().number), (r#"{"flat":"7"}"#, 1));
}

#[test]
fn synced_answers_must_match_their_reference() {
    let mut apart = Partition::of(world_on(Route::Authority));
    open_with(&mut apart.office, "{}");
    let mut entry = apart.journal().remove(0);
    let OfflineAction::Case(done) = &mut entry.deed else { panic!("a case") };
    for event in &mut done.events {
        if let Event::AnswersPut(stored) = event {
            stored.body.sha256 = [0; 32];
        }
    }
    let warning = apart.cluster.replay("tikhaya", &entry, false).unwrap();
    assert_eq!((warning.why, warning.stands), (ConflictKind::Refused, false));
}

#[test]
fn a_suspension_taken_on_both_sides_moves_the_deadline_by_the_clusters_days() {
    for (kinds, state) in [
        (&[StepKind::Resume, StepKind::SendToAuthority][..], State::AtAuthority),
        (&[StepKind::ReceiveRefusal], State::Refused),
    ] {
        let mut world = world_on(Route::Authority);
        let id = open_with(&mut world, "{}");
        step(&mut world, &id, Step::Accept);
        let deadline = |world: &World| case(world, &id).root().due.unwrap().deadlines.ready.date;
        let promised = deadline(&world);
        let mut apart = Partition::of(world);
        step(&mut apart.office, &id, step_of(StepKind::Suspend));
        apart.wait(24 * HOUR_MS);
        step(&mut apart.cluster, &id, step_of(StepKind::Suspend));
        for kind in kinds {
            step(&mut apart.office, &id, step_of(*kind));
        }
        assert_eq!(apart.conflicts(), []);
        assert_eq!((case(&apart.cluster, &id).state(), deadline(&apart.cluster)), (state, promised));
        assert!(!apart.cluster.is_miscounted(&id));
    }
}
