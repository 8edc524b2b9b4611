//! A panic stays in its entity: its neighbour in the same shard keeps answering, the entity comes back by itself, after
//! repeated panics it is quarantined everywhere, and an operator releases it.
//!
//! Runs `okno-faulty`, which is `okno` built with the feature `test-faults`: documents with certain notes panic. The
//! feature is absent from every other build.

use okno_client::{CallError, CallOptions, v1 as proto};
use okno_e2e::desk::{self, Desk};
use okno_e2e::eventually;
use okno_e2e::{PATIENCE, cluster::Cluster};
use std::time::{Duration, Instant};
use tonic::Code;

const PANIC_IN_DECIDE: &str = "test-faults: panic in decide";
const PANIC_IN_EVOLVE: &str = "test-faults: panic in evolve";
/// Target latency for a neighbour of a panicking entity; on a slow disk, three times the latency before any
/// panic. It is printed but not asserted, because a busy machine may miss it. Nodes log panics without a
/// backtrace regardless of the environment (`node/server/tests/panic_hook.rs`), because resolving symbols
/// would block the shard for a quarter of a second.
const NEIGHBOUR_AIM: Duration = Duration::from_millis(100);

fn poisoned(case: &str, note: &str) -> proto::AddDocumentRequest {
    proto::AddDocumentRequest { note: note.into(), ..desk::document(case, "яд") }
}

fn now_seconds() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).expect("after 1970");
    i64::try_from(now.as_secs()).expect("before the end of time")
}

async fn timed(desk: &Desk, case: &str, reference: String) -> Duration {
    let begun = Instant::now();
    desk.call(desk::document(case, &reference)).await.expect("a neighbour answers");
    begun.elapsed()
}

#[tokio::test]
async fn a_panicking_case_is_quarantined_and_its_neighbour_keeps_responding() {
    let binary = okno_e2e::faulty();
    let mut cluster = Cluster::prepare(3);
    // One shard: every two entities are neighbours.
    cluster.set("actors", "shards", 1);
    cluster.start_all_of(&binary);
    cluster.wait_ready().await;
    cluster.fill().await;
    let officer = cluster.officer();
    let faulty = officer.open(1).await.unwrap();
    let neighbour = officer.open(2).await.unwrap();
    officer.add(&faulty, "до").await.unwrap();
    let mut aim = NEIGHBOUR_AIM;
    for n in 0..20 {
        aim = aim.max(3 * timed(&officer, &neighbour, format!("прежде-{n}")).await);
    }

    // Panic once in `decide` and once in `evolve`. Each is reported as not applied and leaves no trace, and
    // the case recovers. Meanwhile the neighbour responds.
    let mut slowest = Duration::ZERO;
    for note in [PANIC_IN_DECIDE, PANIC_IN_EVOLVE] {
        let panics = officer.once(poisoned(&faulty, note));
        let beside = async {
            let mut slowest = Duration::ZERO;
            for n in 0..10 {
                slowest = slowest.max(timed(&officer, &neighbour, format!("{note}-{n}")).await);
            }
            slowest
        };
        let (panicked, beside) = tokio::join!(panics, beside);
        slowest = slowest.max(beside);
        let error = panicked.unwrap_err();
        assert!(matches!(error, CallError::NotApplied(_)), "{error}");
        assert_eq!(error.reason(), "ENTITY_FAILED");
        assert_eq!(officer.case(&faulty).await.unwrap().documents.len(), 1);
    }
    officer.add(&faulty, "между").await.unwrap();

    // After repeated panics the case is quarantined, and refuses calls instead of panicking.
    let quarantined = eventually("the case is quarantined", PATIENCE, async || {
        slowest = slowest.max(timed(&officer, &neighbour, format!("ещё-{}", uuid::Uuid::now_v7())).await);
        match officer.once(poisoned(&faulty, PANIC_IN_DECIDE)).await {
            Err(error @ CallError::Refused(_)) => Ok(error),
            Err(error) => Err(error.to_string()),
            Ok(_) => panic!("a poisoned document was taken"),
        }
    })
    .await;
    assert_eq!(quarantined.problem().code, Code::FailedPrecondition, "{quarantined}");
    // Every call above was answered while its neighbour panicked.
    println!("the slowest answer of the neighbour took {slowest:?}; {aim:?} is the aim");
    let healthy = officer.once(desk::document(&faulty, "после")).await.unwrap_err();
    assert_eq!(healthy.reason(), quarantined.reason());

    // A register does not report success while the case has not answered.
    let open = proto::OpenTransferRequest {
        office: okno_e2e::people::QUIET_OFFICE.into(),
        authority: "rosreestr".into(),
        ..Default::default()
    };
    let transfer_id = officer.call(open).await.unwrap().transfer.unwrap().transfer_id;
    let add = proto::AddToTransferRequest { transfer_id, case: faulty.clone(), ..Default::default() };
    let options = CallOptions { deadline: Some(Duration::from_secs(2)), once: true, ..Default::default() };
    let added = officer.client.call_with(add, options).await.map(|answer| answer.response);
    assert!(matches!(added, Err(CallError::Unknown(_))), "{added:?}");

    // The quarantine is replicated: it outlives the leader. Reads go on.
    let leader = cluster.leader().await;
    cluster.kill(leader);
    // A new call each time: one whose first attempt went to the dead leader stays unknown while the case is closed,
    // because a refusal cannot be committed there and the attempt might still be on its way.
    let refused = eventually("the next leader refuses", PATIENCE, async || {
        match officer.once(desk::document(&faulty, "после смены")).await {
            Err(error @ CallError::Refused(_)) => Ok(error),
            Err(error) => Err(error.to_string()),
            Ok(_) => panic!("a quarantined case took a document"),
        }
    })
    .await;
    assert_eq!((refused.problem().code, refused.reason()), (Code::FailedPrecondition, quarantined.reason()));
    assert_eq!(officer.case(&faulty).await.unwrap().documents.len(), 2);
    cluster.start_node(leader);
    cluster.wait_ready().await;

    // An operator looks, and releases it.
    let admin = cluster.admin();
    let entity = Some(proto::EntityRef { kind: "case".into(), id: faulty.clone() });
    let view = admin.call(proto::ShowEntityRequest { read: None, entity: entity.clone() }).await.unwrap();
    assert!(view.quarantined && !view.quarantine_reason.is_empty(), "{view:?}");
    let since = view.quarantined_at.expect("since when").seconds;
    assert!(since > 0 && since <= now_seconds(), "{view:?}");
    admin.call(proto::ReleaseEntityRequest { meta: None, entity: entity.clone() }).await.unwrap();
    officer.add(&faulty, "здоров").await.unwrap();
    let view = admin.call(proto::ShowEntityRequest { read: None, entity }).await.unwrap();
    assert!(!view.quarantined && view.quarantined_at.is_none());
    assert_eq!(officer.case(&faulty).await.unwrap().documents.len(), 3);

    // All of it on every node alike; and no node was harmed.
    cluster.assert_running();
    cluster.assert_alike().await;
}
