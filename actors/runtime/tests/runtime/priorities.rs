//! Tests that loads and background work do not hold up other commands, and that the limit on residents applies.

use crate::{
    node::Node,
    probe::script,
    world::{Nowhere, ProbeCells, World, admin, anna, document, eventually, probe, settings},
};
use okno_domain::{case, entity::Principal, registry::AnyCommand};
use okno_runtime::{
    CallResult, Runtime,
    load::{CellFactory, Loaded, StorageCells},
};
use okno_storage::{commit::EntityKey, error::StorageError};
use std::{
    sync::{Arc, Barrier},
    time::Duration,
};

/// A cell factory whose load of `probe-slow` meets the test at a barrier when it begins and again before it ends.
struct SlowCells(ProbeCells, Arc<Barrier>);

impl CellFactory for SlowCells {
    fn load(&self, key: &EntityKey, term: u64) -> Result<Loaded, StorageError> {
        let loaded = self.0.load(key, term);
        if key.id() == "probe-slow" {
            self.1.wait();
            self.1.wait();
        }
        loaded
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_load_delays_no_other_entity_and_is_discarded_with_its_term() {
    let (log, barrier) = (Node::start(), Arc::new(Barrier::new(2)));
    let probes = ProbeCells { reader: log.reader.clone(), storage: StorageCells::new(log.reader.clone()) };
    let cells = Arc::new(SlowCells(probes, Arc::clone(&barrier)));
    let proposer: Arc<Node> = Arc::clone(&log);
    let runtime =
        Runtime::start_with(settings(1), proposer, log.reader.clone(), Arc::new(Nowhere), cells).unwrap();
    log.add_listener(runtime.listener());
    let world = World::of(log, runtime);
    let meet = || tokio::task::block_in_place(|| barrier.wait());

    let (gateway, call) =
        (world.runtime.gateway.clone(), world.call_as(&admin(), &probe("-slow"), script("put a 1")));
    let slow = tokio::spawn(async move { gateway.call(call).await });
    meet();
    assert!(matches!(world.run(&probe("-fast"), "put a 1").await, CallResult::Done { .. }));
    assert!(!slow.is_finished());

    // The load that is under way belongs to the old term, so the call needs another.
    world.log.lose_leadership(true);
    eventually("the shard has ended its term", || (world.runtime.residency().entities() == 0).then_some(()))
        .await;
    meet();
    world.log.win_leadership();
    meet();
    meet();
    assert!(matches!(slow.await.unwrap(), CallResult::Done { .. }));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn background_work_is_refused_at_once_when_the_budget_is_spent_and_officers_are_not() {
    let world = World::new();
    world.seed().await;
    let case = world.open(None).await;
    let gateway = &world.runtime.gateway;
    gateway.budget().overloaded();
    assert_eq!(gateway.budget().reserve(50_000.0, Duration::ZERO), Some(Duration::ZERO));

    let node = Principal { kind: "node".into(), id: "1".into() };
    let recount = gateway.call(world.call_as(&node, &case, AnyCommand::Case(case::Command::Recount))).await;
    assert!(
        matches!(&recount, CallResult::NotApplied { reason, .. } if reason == "OVERLOADED"),
        "{recount:?}"
    );
    world.done(&anna(), &case, document("")).await;
    assert_eq!(world.runtime.metrics().budget.shed, 1);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lower_limit_evicts_entities_that_work_again_afterwards() {
    let world = World::new();
    let put_all = async || {
        for number in 0..40 {
            assert!(matches!(
                world.run(&probe(&format!("-{number}")), "put a 1").await,
                CallResult::Done { .. }
            ));
        }
    };
    put_all().await;
    let residency = world.runtime.residency();
    assert!(residency.entities() >= 40);
    residency.limit(5);
    eventually("entities are evicted", || (residency.entities() <= 5).then_some(())).await;
    put_all().await;
    world.stop().await;
}
