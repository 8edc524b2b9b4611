//! End-to-end flows through the gateway: cases, the queue, the catalogue, messages, timers, reads and request
//! deduplication.

use crate::{
    node::START_MS,
    probe::{Probe, script},
    world::{World, admin, anna, applied, document, eventually, probe, request_at, settings},
};
use okno_domain::{
    case::{self, Case, LinkAnswer, State, Step},
    entity::{EntityRef, Kind, Principal},
    queue::{self, Purpose},
    registry::{AnyCommand, AnyReply},
    rows,
};
use okno_runtime::{CallResult, CaseFilter};
use okno_storage::commit::EntityKey;
use std::{collections::BTreeSet, time::Duration};
use uuid::Uuid;

fn queue_of(office: &str) -> EntityRef {
    EntityRef { kind: Kind::Queue, id: office.into() }
}

fn advance(step: Step) -> AnyCommand {
    AnyCommand::Case(case::Command::Advance { step })
}

fn reason(result: &CallResult) -> &str {
    match result {
        CallResult::Refused(refusal) => &refusal.reason,
        CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => reason,
        CallResult::Done { .. } => "DONE",
    }
}

/// R-C1, R-Q4: a ticket and the case opened from it are linked by messages in both directions.
#[tokio::test(flavor = "multi_thread")]
async fn a_ticket_and_its_case_are_linked_both_ways() {
    let world = World::new();
    world.seed().await;
    let take = queue::Command::TakeTicket {
        purpose: Purpose::Apply,
        service: "paper".into(),
        category: String::new(),
    };
    let AnyReply::Queue(queue::Reply::Given { ticket, .. }) =
        world.done(&anna(), &queue_of("tikhaya"), AnyCommand::Queue(take)).await
    else {
        panic!("no ticket")
    };
    let call = AnyCommand::Queue(queue::Command::CallNext { window: "1".into() });
    world.done(&anna(), &queue_of("tikhaya"), call).await;
    let case = world.open(Some(ticket.ticket.clone())).await;

    let query = &world.runtime.query;
    eventually("the case knows that its ticket is linked, and has its number", || {
        let read = query.case(&case.id).expect("readable")?;
        let link = read.value.head().ticket.clone().expect("opened from a ticket");
        (link.answer == LinkAnswer::Linked && read.value.head().number.is_some()).then_some(())
    })
    .await;
    let queue = query.queue("tikhaya", queue::Subset::Tickets).expect("readable").expect("there");
    let known = queue.value.ticket(&ticket.ticket).expect("the ticket is there");
    assert_eq!(known.cases, std::slice::from_ref(&case.id));
    let left = world.log.reader.view().outbox(None, 10).expect("readable");
    assert_eq!(left, [], "every message was consumed");

    let history = query.history(&case, 0, 100).expect("readable");
    assert_eq!(history.len(), 3, "opened, linked, numbered");
    assert_eq!(history[0].origin.principal, anna());
    let page = query.list_cases(&CaseFilter::Office("tikhaya".into()), None, 10).expect("readable");
    assert_eq!(page.cases.len(), 1);
    assert_eq!(page.next, None);
    world.stop().await;
}

/// A case is opened from a ticket that does not exist. The queue's refusal returns as a message and is
/// recorded on the case.
#[tokio::test(flavor = "multi_thread")]
async fn a_targets_refusal_answers_the_source() {
    let world = World::new();
    world.seed().await;
    let case = world.open(Some(crate::probe::ticket())).await;
    eventually("the case knows that there is no such ticket", || {
        let read = world.runtime.query.case(&case.id).expect("readable")?;
        let link = read.value.head().ticket.clone().expect("opened from a ticket");
        matches!(link.answer, LinkAnswer::Refused { .. }).then_some(())
    })
    .await;
    // The case's other messages to the queue may still be in the outbox.
    eventually("all messages are delivered", || {
        world.log.reader.view().outbox(None, 10).expect("readable").is_empty().then_some(())
    })
    .await;
    world.stop().await;
}

/// R-C2: deadline timers fire by replicated time, which time commits advance in an idle cluster.
#[tokio::test(flavor = "multi_thread")]
async fn timers_mark_the_case_when_replicated_time_passes() {
    let world = World::new();
    world.seed().await;
    let case = world.open(None).await;
    for document_kind in ["application", "passport"] {
        let add = case::Command::AddDocument {
            kind: document_kind.into(),
            form: case::DocumentForm::Original,
            sheets: 1,
            reference: String::new(),
            note: String::new(),
            handling: Default::default(),
        };
        world.done(&anna(), &case, AnyCommand::Case(add)).await;
    }
    world.done(&anna(), &case, advance(Step::Accept)).await;
    let info = |world: &World| {
        let key = EntityKey::parse(&case.to_string()).expect("a good key");
        world.runtime.query.entity_info(&key).expect("readable")
    };
    let set = info(&world).timers;
    assert!(!set.is_empty(), "acceptance sets timers");
    let last = set.iter().map(|timer| timer.due_ms).max().expect("not empty");
    world.log.pass_ms(last - START_MS + 1_000);
    let marked = eventually("the case is marked", || {
        let read = world.runtime.query.case(&case.id).expect("readable")?;
        read.value.head().marks.deadline_passed_ms
    })
    .await;
    assert!(marked >= last, "marked at the time of the decision, which is not before the timer was due");
    assert_eq!(info(&world).timers, []);
    let pending = world.log.reader.view().timers(None, i64::MAX, 10).expect("readable");
    assert_eq!(pending, []);
    world.stop().await;
}

/// A repeated request gets the same response and produces one event. The same id with a different body is
/// refused.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_takes_effect_once() {
    let world = World::new();
    let (request, target) = (world.request(), probe("-once"));
    let call = || world.call_with(&admin(), &target, script("put a 1"), request);
    // Concurrent attempts are joined.
    let calls = (0..20).map(|_| world.runtime.gateway.call(call()));
    let answers = futures::future::join_all(calls).await;
    let CallResult::Done { index, .. } = answers[0] else { panic!("{:?}", answers[0]) };
    for answer in &answers {
        assert_eq!(answer, &answers[0]);
    }
    // A later attempt gets the stored reply, with the original index.
    let again = world.runtime.gateway.call(call()).await;
    assert_eq!(again, answers[0]);
    assert_eq!(applied::<Probe>(&world.log.reader, "probe-once").events(), 1);
    assert!(index > 1);
    // The same id with a different body is refused.
    let other = world.call_with(&admin(), &target, script("put a 2"), request);
    assert_eq!(reason(&world.runtime.gateway.call(other).await), "REQUEST_ID_REUSED");
    // Another principal may use the same id.
    let anna = world.call_with(&anna(), &target, script("put b 1"), request);
    assert_eq!(reason(&world.runtime.gateway.call(anna).await), "DONE");
    world.stop().await;
}

/// A request id is refused if it is too far ahead of replicated time or older than 7 days. Both refusals name
/// the id's time and the cluster's.
#[tokio::test(flavor = "multi_thread")]
async fn request_ids_have_a_window() {
    let world = World::new();
    let target = probe("-window");
    let result = |request: Uuid| {
        let call = world.call_with(&admin(), &target, script("put a 1"), request);
        world.runtime.gateway.call(call)
    };
    for other in [Uuid::nil(), Uuid::max(), Uuid::from_u128(1 << 76), Uuid::from_u128(4 << 76)] {
        assert_eq!(reason(&result(other).await), "REQUEST_ID_MALFORMED", "{other}");
    }
    assert_eq!(reason(&result(request_at(START_MS + 299_000, 2)).await), "DONE");
    // The largest time in an id is beyond the largest that can be formatted.
    let (farthest, week) = ((1 << 48) - 1, 7 * 86_400_000);
    for (made_ms, expected) in [
        (START_MS + 301_000, "REQUEST_ID_AHEAD"),
        (farthest, "REQUEST_ID_AHEAD"),
        (START_MS - week - 1_000, "REQUEST_ID_EXPIRED"),
        (0, "REQUEST_ID_EXPIRED"),
    ] {
        // A future id enters the window eventually, so only its first attempt gets a final refusal. An
        // expired id stays expired.
        let attempts = if expected == "REQUEST_ID_AHEAD" { 1..=1 } else { 1..=2 };
        for attempt in attempts {
            let mut call = world.call_with(&admin(), &target, script("put a 1"), request_at(made_ms, 3));
            call.attempt = attempt;
            let CallResult::Refused(refusal) = world.runtime.gateway.call(call).await else {
                panic!("{made_ms} must be refused")
            };
            assert_eq!(refusal.reason, expected);
            let (made, now) = (&refusal.details["made_at"], &refusal.details["cluster_time"]);
            assert_ne!(made, now);
            for text in [&refusal.text_ru, &refusal.text_en] {
                assert!(text.contains(made) && text.contains(now), "{text}");
            }
        }
    }
    assert_eq!(applied::<Probe>(&world.log.reader, "probe-window").events(), 1, "nothing of these was done");
    // After a long shutdown, replicated time lags the clocks. A time commit catches up, and no call is
    // refused.
    world.log.pass_ms(3_600_000);
    let late = world.run(&target, "put late 1").await;
    assert_eq!(reason(&late), "DONE");
    world.stop().await;
}

/// A refusal is stored as the reply for a later attempt, but not for a first attempt.
#[tokio::test(flavor = "multi_thread")]
async fn refusals_of_later_attempts_are_remembered() {
    let world = World::new();
    let target = probe("-refusing");
    let (first, second) = (world.request(), world.request());
    let call = |request: Uuid, attempt: u32| {
        let mut call = world.call_with(&admin(), &target, script("refuse-if x; put done 1"), request);
        call.attempt = attempt;
        world.runtime.gateway.call(call)
    };
    assert_eq!(reason(&world.run(&target, "put x 1").await), "DONE");
    assert_eq!(reason(&call(first, 1).await), "PROBE_REFUSED");
    assert_eq!(reason(&call(second, 2).await), "PROBE_REFUSED");
    assert_eq!(reason(&world.run(&target, "drop x").await), "DONE");
    assert_eq!(reason(&call(first, 1).await), "DONE", "nothing was remembered of a first attempt's refusal");
    assert_eq!(
        reason(&call(second, 2).await),
        "PROBE_REFUSED",
        "the second attempt's refusal is the answer for ever"
    );
    world.stop().await;
}

/// Invalid input is refused without a proposal, whether or not the refusal depends on state.
#[tokio::test(flavor = "multi_thread")]
async fn bad_input_changes_nothing() {
    let world = World::new();
    world.seed().await;
    let case = world.open(None).await;
    eventually("the case has its number", || {
        let read = world.runtime.query.case(&case.id).expect("readable")?;
        read.value.head().number.map(|_| ())
    })
    .await;
    let proposals = world.log.proposals();
    let gateway = &world.runtime.gateway;
    let wrong_kind = gateway.call(world.call_as(&anna(), &queue_of("tikhaya"), document("x"))).await;
    assert_eq!(reason(&wrong_kind), "COMMAND_KIND_MISMATCH");
    let malformed = EntityRef { kind: Kind::Case, id: "no/such id".into() };
    assert_eq!(
        reason(&gateway.call(world.call_as(&anna(), &malformed, document("x"))).await),
        "ENTITY_ID_MALFORMED"
    );
    let impossible = gateway.call(world.call_as(&anna(), &case, advance(Step::Archive))).await;
    assert_eq!(reason(&impossible), "CASE_STEP_IMPOSSIBLE");
    let large = world.run(&probe("-large"), "big 300000").await;
    assert_eq!(reason(&large), "COMMIT_TOO_LARGE");
    // The event alone fits in a commit. With its part it fits only because the body is deduplicated.
    assert_eq!(reason(&world.run(&probe("-large"), "big 200000").await), "DONE");
    let denied = gateway.call(world.call_as(
        &okno_domain::entity::Principal { kind: "board".into(), id: "b".into() },
        &probe("-large"),
        script("put a 1"),
    ));
    assert_eq!(reason(&denied.await), "PROBE_DENIED");
    assert_eq!(world.log.proposals(), proposals + 1, "only what was done was proposed");
    world.stop().await;
}

/// Lists continue after a cursor. A filter that the index cannot evaluate gives short pages, never wrong
/// ones.
#[tokio::test(flavor = "multi_thread")]
async fn lists_have_pages() {
    let world = World::new();
    world.seed().await;
    let mut opened = Vec::new();
    for _ in 0..7 {
        opened.push(world.open(None).await.id);
        world.log.pass_ms(1_000);
    }
    let query = &world.runtime.query;
    let applicant = okno_domain::people::applicant_key("112-233-445 95");
    let filters = [
        CaseFilter::Office("tikhaya".into()),
        CaseFilter::State { state: State::Draft, office: Some("tikhaya".into()) },
        CaseFilter::State { state: State::Draft, office: None },
    ];
    for filter in filters.into_iter().chain([CaseFilter::Applicant(applicant.expect("a good number"))]) {
        let (mut found, mut after) = (Vec::new(), None);
        loop {
            let page = query.list_cases(&filter, after.as_ref(), 3).expect("readable");
            assert!(page.cases.len() <= 3);
            found.extend(page.cases.into_iter().map(|read| read.value.id().to_owned()));
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        assert_eq!(found, opened, "{filter:?}: oldest first");
    }
    let none = CaseFilter::State { state: State::Issued, office: None };
    assert_eq!(query.list_cases(&none, None, 3).expect("readable").cases.len(), 0);
    // Case numbers are still being assigned in the background.
    let before = query.applied().0;
    let changes = query.changes(0, 1_000).expect("readable");
    let changed: BTreeSet<_> = changes.changes.iter().map(|change| &change.key).collect();
    assert_eq!(changed.iter().filter(|key| key.kind() == "case").count(), 7);
    assert!(changes.through >= before, "{} is before {before}", changes.through);
    let of_cases = rows::Table::ALL.iter().filter(|table| match table {
        rows::Table::CaseByApplicant
        | rows::Table::CaseByOffice
        | rows::Table::CaseByState
        | rows::Table::CaseByDeadline
        | rows::Table::CaseByNumber
        // These lists are tested in `case_lists`.
        | rows::Table::CaseByName
        | rows::Table::CaseByPhone
        | rows::Table::CaseByOfficer => true,
        // These tables belong to other kinds or are read by their own entity.
        _ => false,
    });
    assert_eq!(of_cases.count(), 8, "a new table of cases wants a filter here");
    world.stop().await;
}

/// Passivation races with work, and no work is lost or done twice.
#[tokio::test(flavor = "multi_thread")]
async fn passivation_loses_nothing() {
    let mut settings = settings(1);
    settings.actors.resident_max = 2;
    settings.actors.idle_timeout = Duration::ZERO;
    let world = World::with(settings);
    let (entities, rounds) = (12_usize, 40_usize);
    let work = (0..entities).map(|entity| {
        let world = &world;
        async move {
            for round in 0..rounds {
                let result = world.run(&probe(&format!("-p{entity}")), &format!("put part{round} 1")).await;
                assert_eq!(reason(&result), "DONE", "entity {entity}, round {round}");
            }
        }
    });
    futures::future::join_all(work).await;
    for entity in 0..entities {
        let state = applied::<Probe>(&world.log.reader, &format!("probe-p{entity}"));
        assert_eq!(state.parts.len(), rounds);
        assert_eq!(state.events(), rounds as u64);
    }
    let figures = world.runtime.metrics().shards[0];
    assert!(figures.passivations > 100, "the test was to make entities come and go: {figures:?}");
    eventually("nobody waits any more", || (world.runtime.metrics().shards[0].callers == 0).then_some(()))
        .await;
    world.stop().await;
}

/// While the log is stalled, one caller takes all places. Its further calls wait and are then turned away, and another
/// caller's call to the same entity gets in at once.
#[tokio::test(flavor = "multi_thread")]
async fn a_greedy_caller_is_turned_away_and_another_is_not() {
    let world = World::new();
    assert_eq!(reason(&world.run(&probe("-full"), "put a 1").await), "DONE");
    let limit = world.runtime.metrics().gateway.admission.limit;
    world.log.hold();
    let start = |caller: &Principal, n: usize| {
        let call = world.call_as(caller, &probe("-full"), script(&format!("put p{n} 1")));
        let gateway = world.runtime.gateway.clone();
        tokio::spawn(async move { gateway.call(call).await })
    };
    let calls: Vec<_> = (0..limit + 36).map(|n| start(&admin(), n)).collect();
    eventually("the log has the admitted calls", || (world.log.waiting() == limit).then_some(())).await;
    let other = start(&Principal { id: "other".into(), ..admin() }, 0);
    eventually("the log has the other caller's too", || (world.log.waiting() == limit + 1).then_some(()))
        .await;
    eventually("the rest was turned away", || {
        (calls.iter().filter(|call| call.is_finished()).count() == 36).then_some(())
    })
    .await;
    world.log.resume();
    let mut turned_away = 0;
    for call in calls {
        match call.await.expect("no panic") {
            CallResult::Done { .. } => {}
            CallResult::NotApplied { reason, retry_after_ms } => {
                assert_eq!(reason, "OVERLOADED");
                assert!(retry_after_ms > 0);
                turned_away += 1;
            }
            other => panic!("{other:?}"),
        }
    }
    assert_eq!((turned_away, reason(&other.await.expect("no panic"))), (36, "DONE"));
    eventually("all places are free", || {
        (world.runtime.metrics().gateway.admission.in_flight == 0).then_some(())
    })
    .await;
    world.stop().await;
}

/// A decision sees every catalogue or directory change that has been acknowledged, however recently.
#[tokio::test(flavor = "multi_thread")]
async fn the_directory_view_is_never_stale() {
    let world = World::new();
    world.seed().await;
    for n in 0..50 {
        let person = okno_domain::directory::Person {
            id: format!("officer-{n}"),
            name: "Вымыслова Вера".into(),
            role: okno_domain::directory::Role::Officer,
            offices: vec!["tikhaya".into()],
            position: Default::default(),
        };
        let target = EntityRef { kind: Kind::Directory, id: okno_domain::directory::ENTITY_ID.into() };
        let put = AnyCommand::Directory(okno_domain::directory::Command::PutPerson(person));
        world.done(&admin(), &target, put).await;
        let officer = okno_domain::entity::Principal { kind: "operator".into(), id: format!("officer-{n}") };
        let request = world.request();
        let target = EntityRef { kind: Kind::Case, id: okno_domain::ids::case_id(&officer, request) };
        let command = AnyCommand::Case(crate::world::open_command(None));
        let result = world.runtime.gateway.call(world.call_with(&officer, &target, command, request)).await;
        assert_eq!(reason(&result), "DONE", "officer {n}");
    }
    assert_eq!(applied::<Case>(&world.log.reader, "none").documents().len(), 0);
    world.stop().await;
}
