//! A drill that offers more load than the cluster can handle.

use crate::bench::Bench;
use crate::drill::Drill;
use crate::drills::process::{NEXT_WRITE_WITHIN, SOME_WRITES};
use crate::harness::desk::{self, Desk};
use crate::harness::people;
use crate::harness::plan::Plan;
use okno_checks::invariants::Invariant;
use okno_client::{Call, CallOptions, Class};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

pub const OVERLOAD: Drill = Drill {
    name: "overload",
    faults: &[34],
    needs: &[],
    scenario: "After a measurement of what the cluster does when callers wait for their answers, five times as much is \
               asked for without waiting (open loop), half of it of one single case.",
    expected: "What cannot be done is turned away at once as RESOURCE_EXHAUSTED with a hint when to come again; work goes \
               on being done; memory stays within its bound; afterwards everything is as before.",
    run: |bench| Box::pin(overload(bench)),
};

/// The number of connections per node. Each carries a few hundred concurrent calls.
const CONNECTIONS: usize = 8;
/// The number of closed-loop callers used to measure capacity.
const CALLERS: usize = 32;
const MEASURED: Duration = Duration::from_secs(2);
const OVERLOADED: Duration = Duration::from_secs(5);
const TIMES: u64 = 5;
/// The limit on open-loop calls in flight, which prevents the drill itself from running out of resources.
const IN_FLIGHT_MAX: usize = 20_000;
const ATTEMPT: Duration = Duration::from_secs(5);
/// The interval at which due calls are sent in a batch.
const SLICE: Duration = Duration::from_millis(10);

#[derive(Default)]
struct Counts {
    done: AtomicU64,
    /// Calls rejected with `RESOURCE_EXHAUSTED` and a retry hint.
    turned_away: AtomicU64,
    without_hint: AtomicU64,
    refused: AtomicU64,
    /// Calls with any other error, by reason.
    other: Mutex<BTreeMap<String, u64>>,
}

async fn overload(bench: &mut Bench) {
    bench.injected("calls-beyond-capacity", 0);
    bench.injected("turned-away", 0);
    bench.start(Plan::default()).await;
    let desks: Vec<Desk> = bench
        .cluster()
        .ids()
        .into_iter()
        .flat_map(|node| [node; CONNECTIONS])
        .map(|node| bench.cluster().desk_at(node, "operator", people::OFFICER))
        .collect();
    // Most calls open a new case, which is a separate entity. Every second open-loop call adds a document to
    // this one.
    let hot: Arc<str> = desks[0].open(0).await.expect("a case is opened").into();

    bench.note("callers who wait");
    let counts = Arc::new(Counts::default());
    let until = Instant::now() + MEASURED;
    let mut callers = JoinSet::new();
    for n in 0..CALLERS {
        let (desk, counts) = (desks[n % desks.len()].clone(), Arc::clone(&counts));
        callers.spawn(async move {
            while Instant::now() < until {
                call(&desk, desk::open(people::QUIET_OFFICE, 1), &counts).await;
            }
        });
    }
    while callers.join_next().await.is_some() {}
    let capacity = (counts.done.load(Ordering::Relaxed) as f64 / MEASURED.as_secs_f64()).max(1.0);
    bench.measure("waiting_callers_per_second", capacity);

    let counts = Arc::new(Counts::default());
    let fault = bench.fault(format!("{TIMES} times as many calls as can be done"));
    let rate = capacity * TIMES as f64;
    let mut sent = 0_u64;
    let mut in_flight = JoinSet::new();
    let mut slowest_slice = u64::MAX;
    let mut seconds: BTreeMap<u64, u64> = BTreeMap::new();
    while fault.began.elapsed() < OVERLOADED {
        let due = (fault.began.elapsed().as_secs_f64() * rate) as u64;
        while sent < due && in_flight.len() < IN_FLIGHT_MAX {
            let n = usize::try_from(sent).unwrap_or(0);
            let (desk, hot, counts) = (desks[n % desks.len()].clone(), Arc::clone(&hot), Arc::clone(&counts));
            in_flight.spawn(async move {
                // Calls to the single hot case reach the per-entity limit first.
                if n.is_multiple_of(2) {
                    call(&desk, desk::document(&hot, &format!("o-{n}")), &counts).await;
                } else {
                    call(&desk, desk::open(people::QUIET_OFFICE, 1), &counts).await;
                }
            });
            sent += 1;
        }
        seconds.insert(fault.began.elapsed().as_secs(), counts.done.load(Ordering::Relaxed));
        while in_flight.try_join_next().is_some() {}
        tokio::time::sleep(SLICE).await;
    }
    while in_flight.join_next().await.is_some() {}
    bench.fault_ended(fault);
    let mut before = 0;
    for (_, done) in seconds.range(..OVERLOADED.as_secs()) {
        slowest_slice = slowest_slice.min(done - before);
        before = *done;
    }
    let get = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    let (done, turned_away) = (get(&counts.done), get(&counts.turned_away));
    bench.injected("calls-beyond-capacity", sent.saturating_sub(done));
    bench.injected("turned-away", turned_away);
    bench.measure("asked_per_second", sent as f64 / OVERLOADED.as_secs_f64());
    bench.measure("done_per_second", done as f64 / OVERLOADED.as_secs_f64());
    bench.measure("done_in_the_slowest_second", slowest_slice as f64);
    bench.measure("turned_away", turned_away as f64);
    bench.measure("refused_by_a_rule", get(&counts.refused) as f64);
    let other = std::mem::take(&mut *counts.other.lock().unwrap_or_else(PoisonError::into_inner));
    let failed: u64 = other.values().sum();
    bench.check(
        Invariant::Progress,
        failed == 0,
        format!("calls that were neither done nor turned away: {other:?}"),
    );
    for (reason, times) in other {
        bench.measure(&format!("ended_as_{reason}"), times as f64);
    }
    let hints = get(&counts.without_hint) == 0;
    let detail =
        format!("{turned_away} calls turned away with a hint, {} without", get(&counts.without_hint));
    bench.check(Invariant::MemoryBounded, hints, detail);
    bench.check(
        Invariant::Progress,
        slowest_slice > 0,
        format!("{done} of {sent} calls were done, {slowest_slice} in the slowest second"),
    );
    bench.served_since(Instant::now(), NEXT_WRITE_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
}

async fn call<C: Call + Send + Sync>(desk: &Desk, request: C, counts: &Counts) {
    let options = CallOptions { once: true, deadline: Some(ATTEMPT), ..CallOptions::default() };
    let error = match desk.client.call_with(request, options).await {
        Ok(_) => {
            counts.done.fetch_add(1, Ordering::Relaxed);
            return;
        }
        Err(error) => error,
    };
    let problem = error.problem();
    if error.class() == Class::Refused {
        // The hot case eventually fills up. A refusal by a business rule still counts as work done.
        counts.refused.fetch_add(1, Ordering::Relaxed);
    } else if error.class() == Class::NotApplied && problem.code == tonic::Code::ResourceExhausted {
        let counter = if problem.retry_after.is_some() { &counts.turned_away } else { &counts.without_hint };
        counter.fetch_add(1, Ordering::Relaxed);
    } else {
        let mut other = counts.other.lock().unwrap_or_else(PoisonError::into_inner);
        *other.entry(error.reason().to_lowercase()).or_default() += 1;
    }
}
