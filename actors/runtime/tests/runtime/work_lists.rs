//! Tests work lists: filters, orders, counts, paging within the limit of rows, and cases that predate the index.

use crate::{
    node::{Node, START_MS},
    world::{World, admin, anna, eventually, settings},
};
use okno_domain::{
    case::{Command, State, Step},
    entity::Principal,
    level,
    registry::AnyCommand,
    time::{DAY_MS, local_date, plus_days},
};
use okno_runtime::{
    SystemResult,
    query::work_lists::{Filter, Load, Order, Page, ROWS_MAX, Request, Urgency},
};
use okno_storage::commit::SystemOp;

fn office() -> Filter {
    Filter { offices: [("tikhaya".to_owned(), 420)].into(), ..Filter::default() }
}

fn request(filter: &Filter) -> Request<'_> {
    Request {
        filter,
        order: Order::Oldest,
        after: &[],
        size: 2,
        now_ms: START_MS,
        indexed: true,
        has_queues: true,
        rows_max: ROWS_MAX,
    }
}

fn page(world: &World, request: Request<'_>) -> Page {
    world.runtime.query.snapshot().expect("readable").work_list(request).expect("readable")
}

/// Returns the ids on all pages of a list.
fn all(world: &World, first: Request<'_>) -> Vec<String> {
    let (mut found, mut order, mut after) = (Vec::new(), first.order, Vec::new());
    loop {
        let page = page(world, Request { order, after: &after, ..first });
        assert!(page.cases.len() <= first.size);
        found.extend(page.cases.iter().map(|case| case.id().to_owned()));
        let Some(next) = page.next else { return found };
        assert!(next > after, "a page made no progress");
        (order, after) = (page.order, next);
    }
}

/// Opens nine cases, which are in turn drafts, accepted and withdrawn.
async fn nine_cases(world: &World) -> Vec<String> {
    world.seed().await;
    let mut ids = Vec::new();
    for n in 0..9 {
        world.log.pass_ms(1_000);
        let case = world.open(None).await;
        for step in [Step::Accept, Step::Withdraw { reason: "пример".into() }].into_iter().take(n % 3) {
            world.done(&anna(), &case, AnyCommand::Case(Command::Advance { step })).await;
        }
        ids.push(case.id);
    }
    ids
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_list_every_match_once_and_in_order_under_any_limit() {
    let world = World::new();
    let ids = nine_cases(&world).await;
    let pick = |places: &[usize]| Vec::from_iter(places.iter().map(|at| ids[*at].clone()));
    let (today, unfinished) = (local_date(START_MS, 420), pick(&[0, 1, 3, 4, 6, 7]));
    for (filter, expected) in [
        (office(), unfinished.clone()),
        (Filter { states: State::ALL.into(), ..office() }, ids.clone()),
        (
            Filter { states: vec![State::Withdrawn], officers: vec!["anna".into()], ..office() },
            pick(&[2, 5, 8]),
        ),
        (Filter { officers: vec![String::new(), "ann".into()], ..office() }, Vec::new()),
        (Filter { service: Some("paper".into()), ..office() }, unfinished.clone()),
        (Filter { service: Some("in-person".into()), ..office() }, Vec::new()),
        (Filter { opened_from: Some(today), opened_to: Some(today), ..office() }, unfinished.clone()),
        (Filter { opened_from: Some(plus_days(today, 1)), ..office() }, Vec::new()),
        (Filter { opened_to: Some(plus_days(today, -1)), ..office() }, Vec::new()),
    ] {
        for (rows_max, indexed) in [(ROWS_MAX, true), (ROWS_MAX, false), (1, true), (4, true), (1, false)] {
            let oldest = Request { rows_max, indexed, ..request(&filter) };
            assert_eq!(all(&world, oldest), expected, "{oldest:?}");
            let newest = all(&world, Request { order: Order::Newest, ..oldest });
            assert!(newest.iter().rev().eq(&expected), "{oldest:?}");
        }
    }
    let filter = office();
    let by_deadline = Request { order: Order::Deadline, ..request(&filter) };
    assert_eq!(all(&world, by_deadline), pick(&[1, 4, 7, 0, 3, 6]));
    let limited = Request { rows_max: 1, ..by_deadline };
    let first = page(&world, limited);
    assert_eq!((first.order, first.complete, all(&world, limited)), (Order::Oldest, false, unfinished));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_case_is_due_on_its_last_day_and_overdue_on_the_next() {
    let world = World::new();
    let ids = nine_cases(&world).await;
    let case = world.runtime.query.case(&ids[1]).expect("readable").expect("a case").value;
    let last_day_ms =
        okno_domain::time::local_hour_ms(case.head().deadline().expect("accepted").date, 0, 420);
    for (now_ms, due, overdue) in [(last_day_ms - 1, 0, 0), (last_day_ms, 3, 0), (last_day_ms + DAY_MS, 3, 3)]
    {
        let first = page(&world, Request { now_ms, ..request(&office()) });
        assert_eq!((first.complete, first.states), (true, vec![(State::Draft, 3), (State::Accepted, 3)]));
        assert_eq!(first.officers[&b"anna"[..]], Load { cases: 6, due, overdue, transfer: 0 });
        let filter = Filter { urgency: Some(Urgency::Overdue), ..office() };
        assert_eq!(all(&world, Request { now_ms, ..request(&filter) }).len(), overdue as usize);
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_case_is_listed_before_and_after_its_migration() {
    let world = World::on(Node::start_at(level::SERVICES - 1), settings(1));
    world.seed().await;
    let (case, filter) = (world.open(None).await, office());
    let ids = vec![case.id.clone()];
    let outdated = || world.runtime.query.outdated_cases(None, 10).expect("readable").0;
    eventually("the case has its number", || outdated().is_empty().then_some(())).await;
    let raised = world.system(&admin(), SystemOp::Level { level: level::SERVICES }).await;
    assert!(matches!(raised, SystemResult::Done { .. }), "{raised:?}");
    assert_eq!(all(&world, Request { indexed: false, ..request(&filter) }), ids);
    assert_eq!((all(&world, request(&filter)), outdated()), (Vec::new(), ids.clone()));
    let node = Principal { kind: "node".into(), id: "1".into() };
    world.done(&node, &case, AnyCommand::Case(Command::BringUpToDate)).await;
    assert_eq!((all(&world, request(&filter)), outdated()), (ids, Vec::new()));
    world.stop().await;
}
