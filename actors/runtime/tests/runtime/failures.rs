//! Tests panics, quarantine and release, failed commits, and leadership changes.

use crate::{
    probe::{Probe, script},
    world::{World, admin, anna, applied, eventually, probe, settings},
};
use futures::FutureExt;
use okno_runtime::{
    Answer, CallResult, RuntimeSettings, ShardSettings, SystemResult,
    sys::{PowerNote, PowerState, SystemJournalEvent},
};
use okno_storage::commit::{EntityKey, SystemOp};
use std::time::{Duration, Instant};

fn quick() -> RuntimeSettings {
    let shard = ShardSettings { backoff_min_ms: 1, backoff_max_ms: 4, ..ShardSettings::default() };
    RuntimeSettings { shard, ..settings(1) }
}

fn not_applied(result: CallResult) -> String {
    match result {
        CallResult::NotApplied { reason, .. } => reason,
        other => panic!("{other:?}"),
    }
}

/// After a panic, other entities of the shard keep responding and the entity is rebuilt from storage (rule "a
/// panic stays in its entity").
#[tokio::test(flavor = "multi_thread")]
async fn a_panic_affects_only_one_entity() {
    let world = World::with(quick());
    assert!(matches!(world.run(&probe("-a"), "put kept 1").await, CallResult::Done { .. }));
    assert!(matches!(world.run(&probe("-b"), "put kept 1").await, CallResult::Done { .. }));
    assert_eq!(not_applied(world.run(&probe("-a"), "panic").await), "ENTITY_FAILED");
    assert!(matches!(world.run(&probe("-b"), "put more 1").await, CallResult::Done { .. }));
    // An event that panics in `evolve` is not proposed either.
    let before = world.log.applied_events();
    assert_eq!(not_applied(world.run(&probe("-a"), "put lost 1; break").await), "ENTITY_FAILED");
    assert_eq!(world.log.applied_events(), before);
    // The rebuilt entity has exactly the committed state.
    assert!(matches!(world.run(&probe("-a"), "put after 1").await, CallResult::Done { .. }));
    let state = applied::<Probe>(&world.log.reader, "probe-a");
    assert_eq!(state.parts.keys().collect::<Vec<_>>(), ["after", "kept"]);
    world.stop().await;
}

/// Only the failed entity backs off. Its backoff is longer than any call's deadline in this test.
#[tokio::test(flavor = "multi_thread")]
async fn a_failed_entitys_backoff_affects_no_other() {
    let pause = 600_000;
    let shard = ShardSettings { backoff_min_ms: pause, backoff_max_ms: pause, ..ShardSettings::default() };
    let world = World::with(RuntimeSettings { shard, ..settings(1) });
    assert_eq!(not_applied(world.run(&probe("-a"), "panic").await), "ENTITY_FAILED");
    assert!(matches!(world.run(&probe("-b"), "put more 1").await, CallResult::Done { .. }));
    let mut call = world.call_as(&admin(), &probe("-a"), script("put more 1"));
    call.deadline = Instant::now() + Duration::from_secs(1);
    let paused = world.runtime.gateway.call(call).await;
    assert!(!matches!(paused, CallResult::Done { .. }), "it pauses: {paused:?}");
    world.stop().await;
}

/// After a leader change, many calls arrive at once while no actor is loaded. All buffered calls must be
/// delivered when the actor starts.
#[tokio::test(flavor = "multi_thread")]
async fn a_cold_entity_takes_as_many_calls_at_once_as_it_may() {
    let world = World::new();
    let most = okno_runtime::admission::Settings::LEADER.start;
    let (target, puts) = (probe("-cold"), (0..most).map(|n| format!("put p{n} 1")).collect::<Vec<_>>());
    for answer in futures::future::join_all(puts.iter().map(|put| world.run(&target, put))).await {
        assert!(matches!(answer, CallResult::Done { .. }), "{answer:?}");
    }
    assert_eq!(applied::<Probe>(&world.log.reader, "probe-cold").parts.len(), most);
    world.stop().await;
}

/// Repeated panics quarantine the entity and park its messages and timers, until an administrator releases
/// it.
#[tokio::test(flavor = "multi_thread")]
async fn quarantine_and_release() {
    let world = World::with(quick());
    let key = EntityKey::parse("directory/probe-bad").expect("a good key");
    assert!(matches!(world.run(&probe("-bad"), "put kept 1").await, CallResult::Done { .. }));
    for _ in 0..3 {
        assert_eq!(not_applied(world.run(&probe("-bad"), "panic").await), "ENTITY_FAILED");
    }
    eventually("the entity is quarantined", || world.log.reader.view().quarantined(&key).expect("readable"))
        .await;
    let closed = world.run(&probe("-bad"), "put x 1").await;
    let CallResult::Refused(refusal) = closed else { panic!("{closed:?}") };
    assert_eq!(refusal.reason, "ENTITY_QUARANTINED");
    assert!(refusal.details["quarantine"].contains("asked to panic"), "{refusal:?}");

    // A message to the quarantined entity is parked.
    assert!(matches!(
        world.run(&probe("-sender"), "put s 1; send directory/probe-bad").await,
        CallResult::Done { .. }
    ));
    eventually("the courier has parked it", || (world.runtime.metrics().courier.parked == 1).then_some(()))
        .await;
    let info = world.runtime.query.entity_info(&key).expect("readable");
    assert_eq!(info.waiting.len(), 1);
    let row = world.log.reader.view().last_of(&EntityKey::parse("sys/quarantine").expect("a good key"));
    assert_eq!(
        info.quarantined_ms,
        row.expect("readable").map(|row| row.time_ms),
        "the journal knows since when"
    );
    assert!(info.quarantined_ms.is_some());
    let query = world.runtime.query.clone();
    let mut delivered = std::pin::pin!(query.wait_delivered(&key));
    assert!(delivered.as_mut().now_or_never().is_none(), "a reader waits for the parked message");

    // Only an administrator may release it.
    let release = || SystemOp::Release { entity: key.clone() };
    let denied = world.system(&anna(), release()).await;
    assert!(
        matches!(&denied, SystemResult::Refused(refusal) if refusal.reason == "SYSTEM_OPERATION_DENIED"),
        "{denied:?}"
    );
    let released = world.system(&admin(), release()).await;
    assert!(matches!(released, SystemResult::Done { .. }), "{released:?}");
    tokio::time::timeout(Duration::from_secs(60), delivered).await.expect("delivered").expect("readable");
    assert!(applied::<Probe>(&world.log.reader, "probe-bad").parts.contains_key("received"));
    // Releasing twice is refused, and so is releasing an entity that never failed. A second attempt gets the
    // same refusal.
    let never = SystemOp::Release { entity: EntityKey::parse("directory/probe-sender").expect("a good key") };
    for (op, attempt) in [(release(), 1), (never.clone(), 1), (never, 2)] {
        let again = world.system_attempt(&admin(), op, attempt).await;
        assert!(
            matches!(&again, SystemResult::Refused(refusal) if refusal.reason == "ENTITY_NOT_QUARANTINED"),
            "{again:?}"
        );
    }
    assert!(matches!(world.run(&probe("-bad"), "put x 1").await, CallResult::Done { .. }));
    eventually("the answer to the parked message has come", || {
        applied::<Probe>(&world.log.reader, "probe-sender").parts.contains_key("answered").then_some(())
    })
    .await;
    let state = applied::<Probe>(&world.log.reader, "probe-bad");
    assert_eq!(state.parts.keys().collect::<Vec<_>>(), ["kept", "received", "x"]);
    eventually("the courier has done with both", || {
        (world.runtime.metrics().message_depths == (0, 0)).then_some(())
    })
    .await;
    world.stop().await;
}

/// Power notes need their feature level, and only a node may write them. The history lists them newest first.
#[tokio::test(flavor = "multi_thread")]
async fn power_notes_are_written_only_by_nodes_and_retained() {
    let world = World::with(quick());
    let note = |node: u64| PowerNote {
        short: [(node, PowerState::OnBattery)].into(),
        russian: "Сеть пропала".into(),
        english: format!("mains lost at node {node}"),
    };
    let op = |node| note(node).op().expect("small");
    let (own, query) = (world.runtime.system_client(), &world.runtime.query);
    let foreign = world.system(&admin(), op(1)).await;
    assert!(
        matches!(&foreign, SystemResult::Refused(refusal) if refusal.reason == "SYSTEM_OPERATION_DENIED"),
        "{foreign:?}"
    );
    assert_eq!(query.power_note().expect("readable"), None);
    for node in [1, 2] {
        let written = own.submit(op(node)).await.expect("answered");
        assert!(matches!(written, Answer::Done { .. }), "{written:?}");
        assert_eq!(query.power_note().expect("readable"), Some(note(node)));
    }
    let newest = query.system_history(u64::MAX, 2).expect("readable");
    let events: Vec<SystemJournalEvent> = newest.iter().flat_map(|entry| entry.events.clone()).collect();
    assert_eq!(events, [SystemJournalEvent::Power(note(2)), SystemJournalEvent::Power(note(1))]);
    world.stop().await;
}

/// A failed commit invalidates the whole activation, but its callers are still served.
#[tokio::test(flavor = "multi_thread")]
async fn a_failed_commit_rebuilds_the_entity() {
    let world = World::with(quick());
    assert!(matches!(world.run(&probe("-r"), "put first 1").await, CallResult::Done { .. }));
    world.log.hold();
    let calls: Vec<_> = (0..10)
        .map(|n| {
            let call = world.call_as(&admin(), &probe("-r"), script(&format!("put p{n} 1")));
            let gateway = world.runtime.gateway.clone();
            tokio::spawn(async move { gateway.call(call).await })
        })
        .collect();
    eventually("all are proposed", || (world.log.waiting() == 10).then_some(())).await;
    world.log.replace_next(3);
    world.log.resume();
    for call in calls {
        let result = call.await.expect("no panic");
        assert!(matches!(result, CallResult::Done { .. }), "{result:?}");
    }
    let state = applied::<Probe>(&world.log.reader, "probe-r");
    assert_eq!(state.parts.len(), 11);
    assert_eq!(state.events(), 11, "each once");
    world.stop().await;
}

/// A refusal that depends on a commit which then fails is decided again.
#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_based_on_uncommitted_lost_state_is_decided_again() {
    let world = World::with(quick());
    world.log.hold();
    let gateway = world.runtime.gateway.clone();
    let put = world.call_as(&admin(), &probe("-g"), script("put x 1"));
    let put = tokio::spawn({
        let gateway = gateway.clone();
        async move { gateway.call(put).await }
    });
    eventually("the ground is proposed", || (world.log.waiting() == 1).then_some(())).await;
    let refused = world.call_as(&admin(), &probe("-g"), script("refuse-if x; put y 1"));
    let refused = tokio::spawn(async move { gateway.call(refused).await });
    eventually("the refusal is decided", || (world.runtime.metrics().shards[0].refusals == 1).then_some(()))
        .await;
    // Another entry replaces the put, so it is decided again. So is the refusal that depended on it.
    assert!(!refused.is_finished(), "a refusal does not leave before what it rests on has applied");
    world.log.replace_next(1);
    world.log.resume();
    let (put, refused) = (put.await.expect("no panic"), refused.await.expect("no panic"));
    assert!(matches!(put, CallResult::Done { .. }), "{put:?}");
    let state = applied::<Probe>(&world.log.reader, "probe-g");
    match refused {
        // If it was decided again before the put, it is accepted.
        CallResult::Done { .. } => assert!(state.parts.contains_key("y")),
        // If it was decided again after the put, it is refused on committed state.
        CallResult::Refused(_) => assert!(!state.parts.contains_key("y")),
        other => panic!("{other:?}"),
    }
    eventually("the entity was rebuilt", || (world.runtime.metrics().shards[0].rebuilds >= 1).then_some(()))
        .await;
    world.stop().await;
}

/// Leadership is lost with calls in flight. The gateway's retries find the committed ones and execute the
/// others exactly once, within the deadline.
#[tokio::test(flavor = "multi_thread")]
async fn leadership_comes_and_goes() {
    for committed in [false, true] {
        let world = World::with(quick());
        assert!(matches!(world.run(&probe("-l"), "put first 1").await, CallResult::Done { .. }));
        world.log.hold();
        let calls: Vec<_> = (0..8)
            .map(|n| {
                let call = world.call_as(&admin(), &probe("-l"), script(&format!("put p{n} 1")));
                let gateway = world.runtime.gateway.clone();
                tokio::spawn(async move { gateway.call(call).await })
            })
            .collect();
        eventually("all are proposed", || (world.log.waiting() == 8).then_some(())).await;
        world.log.lose_leadership(committed);
        world.log.resume();
        eventually("the actors are gone", || {
            (world.runtime.metrics().shards[0].residents == 0).then_some(())
        })
        .await;
        world.log.win_leadership();
        for call in calls {
            let result = call.await.expect("no panic");
            assert!(matches!(result, CallResult::Done { .. }), "committed {committed}: {result:?}");
        }
        let state = applied::<Probe>(&world.log.reader, "probe-l");
        assert_eq!((state.parts.len(), state.events()), (9, 9), "committed {committed}: each once");
        world.stop().await;
    }
}

/// Without a leader, a call is "not applied" after a bounded wait, or "unknown" if an earlier attempt was.
#[tokio::test(flavor = "multi_thread")]
async fn without_a_leader() {
    let world = World::with(quick());
    world.log.lose_leadership(false);
    let mut call = world.call_as(&admin(), &probe("-n"), script("put a 1"));
    call.deadline = Instant::now() + Duration::from_millis(300);
    let result = world.runtime.gateway.call(call).await;
    assert_eq!(not_applied(result), "NO_LEADER", "what it waited for until its time was over");

    world.log.win_leadership();
    world.log.hold();
    let mut call = world.call_as(&admin(), &probe("-n"), script("put a 1"));
    call.deadline = Instant::now() + Duration::from_secs(5);
    let gateway = world.runtime.gateway.clone();
    let call = tokio::spawn(async move { gateway.call(call).await });
    eventually("it is proposed", || (world.log.waiting() == 1).then_some(())).await;
    world.log.lose_leadership(false);
    let result = call.await.expect("no panic");
    assert_eq!(result, CallResult::Unknown { reason: "LEADERSHIP_LOST".into() });
    world.stop().await;
}

/// Calls in flight on a removed member must not wait for a leader, because the node will never learn of one.
#[tokio::test(flavor = "multi_thread")]
async fn a_closing_node_releases_waiting_calls() {
    let world = World::with(quick());
    world.log.hold();
    let start = |deadline| {
        let mut call = world.call_as(&admin(), &probe("-n"), script("put a 1"));
        call.deadline = Instant::now() + deadline;
        let gateway = world.runtime.gateway.clone();
        tokio::spawn(async move { gateway.call(call).await })
    };
    // The deadline is so long that only closing the node can end the wait.
    let sent = start(Duration::from_secs(3_600));
    eventually("it is proposed", || (world.log.waiting() == 1).then_some(())).await;
    world.log.quarantine();
    let result = sent.await.expect("no panic");
    assert_eq!(result, CallResult::Unknown { reason: "LEADERSHIP_LOST".into() });
    let result = start(Duration::from_secs(3_600)).await.expect("no panic");
    assert_eq!(not_applied(result), "NODE_CLOSED");
    world.stop().await;
}

/// A timer that makes its entity panic is parked when the entity is quarantined.
#[tokio::test(flavor = "multi_thread")]
async fn a_poisoned_timer_parks() {
    let shard =
        ShardSettings { panics_max: 1, backoff_min_ms: 1, backoff_max_ms: 4, ..ShardSettings::default() };
    let world = World::with(RuntimeSettings { shard, ..settings(1) });
    let due = crate::node::START_MS + 1_000;
    let set = format!("put t 1; timer panic {due}; timer good {}", due + 1);
    assert!(matches!(world.run(&probe("-t"), &set).await, CallResult::Done { .. }));
    world.log.pass_ms(120_000);
    let key = EntityKey::parse("directory/probe-t").expect("a good key");
    eventually("the entity is quarantined", || world.log.reader.view().quarantined(&key).expect("readable"))
        .await;
    eventually("a timer is parked", || (world.runtime.metrics().timers.parked >= 1).then_some(())).await;
    let rows = world.log.reader.view().timers(None, i64::MAX, 10).expect("readable");
    assert!(rows.iter().any(|row| row.name == "panic"), "the timer is still there: {rows:?}");
    world.stop().await;
}
