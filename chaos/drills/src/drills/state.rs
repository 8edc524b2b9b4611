//! Drills in which the SMEV emulator sends forged or malformed responses or changes its certificate, or the signer is lost. No false
//! response may reach a case, no request may be lost or sent twice, and the offices must keep working.

use crate::bench::Bench;
use crate::drill::{Drill, Need};
use crate::drills::process::{NEXT_WRITE_WITHIN, REDUNDANT_WITHIN, SOME_WRITES};
use crate::harness::desk::Desk;
use crate::harness::plan::Plan;
use crate::harness::rig::{ANSWERED_WITHIN, Rig};
use crate::harness::smev::{self, LIES, SmevRequest};
use crate::harness::{channel, eventually};
use okno_checks::invariants::Invariant;
use rand::seq::SliceRandom;
use serde_json::json;

pub const STATE_LIES: Drill = Drill {
    name: "state-lies",
    faults: &[51],
    needs: &[Need::State],
    scenario: "The emulator of SMEV answers with changed bodies, bad certificates, signatures over other elements, damaged \
               MTOM parts, forged files, 50 MB, an XML bomb, \
               an external entity, and for requests that nobody made; it repeats itself and loses calls and replies. \
               Half way the leader and the connector are killed.",
    expected: "Each lie is parked with its reason and acknowledged as it must be; every case gets the true answer, once; SMEV \
               has taken every request once, and its queue ends empty.",
    run: |bench| Box::pin(state_lies(bench)),
};

pub const STATE_ROTATES_CERTIFICATE: Drill = Drill {
    name: "state-rotates-certificate",
    faults: &[51],
    needs: &[Need::State],
    scenario: "SMEV begins to sign with a new certificate of the same authority while answers with signed files wait in its \
               queue. Officers go on asking, and the connector is killed. Then an operator adds the certificate to the pinned ones.",
    expected: "An alarm names the certificate. No answer is accepted or refused before it is added; afterwards every request is \
               answered once without a restart, nothing stays parked, and the alarm ends.",
    run: |bench| Box::pin(state_rotates_certificate(bench)),
};

pub const SIGNER_LOST: Drill = Drill {
    name: "signer-lost",
    faults: &[52],
    needs: &[Need::State],
    scenario: "The signer is killed while requests are to be sent and answers wait in SMEV, and is started again; then it hangs \
               and goes on.",
    expected: "Officers work on, and their requests wait and say why. Nothing leaves unsigned, and no answer is taken or refused \
               unchecked. With the signer back all are answered, once, and nobody has to do anything.",
    run: |bench| Box::pin(signer_lost(bench)),
};

/// The number of requests in each step of a drill.
const REQUESTS: u32 = 5;

async fn start(bench: &mut Bench) -> (Rig, Desk) {
    let mut rig = Rig::prepare(bench.prepare(Plan::default()), &[]).await;
    bench.begin().await;
    rig.connect(bench.cluster()).await;
    bench.leave_alarm("SIGNER_DOWN", "the signer ends with the drill");
    bench.leave_alarm("SIGNER_NEEDS_RENEWAL", "the signer has trial keys");
    (rig, bench.cluster().officer())
}

async fn send_requests(officer: &Desk, requests: &mut Vec<SmevRequest>, count: u32) {
    for visitor in (requests.len() as u32..).take(count as usize) {
        requests.push(SmevRequest::charge(officer, visitor).await);
    }
}

/// Checks that every request got the genuine response and nothing else, that SMEV accepted each once, and
/// that no genuine message is parked.
async fn settle(bench: &mut Bench, rig: &Rig, officer: &Desk, requests: &[SmevRequest]) {
    let mut problems = Vec::new();
    for one in requests {
        problems.extend(one.check_answer(officer).await.err());
    }
    rig.drained().await;
    for one in requests {
        let inbound = channel::exchanges(officer, &one.case).await.expect("a case is read").letters;
        problems.extend(inbound.iter().map(|letter| format!("{one:?} has a letter: {}", letter.subject)));
    }
    problems.extend(smev::parked_wrongly(rig, &bench.cluster().admin()).await);
    let taken = rig.counts().await["requests"].clone();
    let held = problems.is_empty() && taken == requests.len();
    let detail = format!("{} requests, {taken} taken by SMEV; amiss: {problems:?}", requests.len());
    bench.check(Invariant::AnsweredOnce, held, detail);
}

async fn state_lies(bench: &mut Bench) {
    for kind in ["lie", "lost-call"] {
        bench.injected(kind, 0);
    }
    let (mut rig, officer) = start(bench).await;
    let (mut requests, mut lies) = (Vec::new(), LIES);
    lies.shuffle(&mut bench.rng);
    let fault = bench.fault("the state lies, repeats and loses");
    for (what, on) in
        [("request", "SendRequest"), ("reply", "SendRequest"), ("request", "Ack"), ("reply", "Ack")]
    {
        rig.order(json!({"do": "lose", "what": what, "on": on, "times": 2})).await;
    }
    rig.order(json!({"do": "repeat", "times": REQUESTS})).await;
    for (lie, ..) in lies {
        smev::order_lie(&rig, lie, "follows").await;
    }
    let half = LIES.len() as u32 / 2;
    send_requests(&officer, &mut requests, half).await;
    rig.counted("delivered", half.into()).await;
    let leader = bench.cluster().leader().await;
    let killed = bench.fault(format!("the leader, node {leader}, and the connector are killed"));
    bench.cluster().kill(leader);
    rig.kill_connector();
    rig.start_connector();
    send_requests(&officer, &mut requests, half + REQUESTS).await;
    bench.recovered(killed, NEXT_WRITE_WITHIN).await;
    bench.cluster().start_node(leader);
    bench.redundant(killed, REDUNDANT_WITHIN).await;
    bench.fault_ended(killed);
    let admin = bench.cluster().admin();
    for lie in lies {
        let outcome = smev::refused(&rig, &admin, lie).await;
        bench.injected("lie", 1);
        let detail =
            outcome.as_ref().map_or_else(Clone::clone, |letter| format!("{}: {}", lie.0, letter.reason));
        bench.check(Invariant::Refused, outcome.is_ok(), detail);
    }
    settle(bench, &rig, &officer, &requests).await;
    bench.fault_ended(fault);
    let counts = rig.counts().await;
    bench.injected("lost-call", counts["lost"].as_u64().unwrap_or_default());
    let fetched = &counts["entity_fetched"];
    bench.check(Invariant::Refused, fetched == 0, format!("the external entity was fetched {fetched} times"));
    assert!(rig.connector().is_some(), "the connector has ended");
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
}

async fn state_rotates_certificate(bench: &mut Bench) {
    let (mut rig, officer) = start(bench).await;
    let (admin, mut requests) = (bench.cluster().admin(), Vec::new());
    rig.order(json!({"do": "hold"})).await;
    rig.order(json!({"do": "attach", "bytes": 3_000, "times": REQUESTS})).await;
    send_requests(&officer, &mut requests, REQUESTS).await;
    rig.counted("requests", REQUESTS.into()).await;

    let fault = bench.fault("SMEV signs with its next certificate");
    rig.order(json!({"do": "rotate"})).await;
    bench.injected("certificate-rotated", 1);
    rig.order(json!({"do": "release"})).await;
    send_requests(&officer, &mut requests, REQUESTS).await;
    smev::wait_parked(&admin, "ANSWER_CERTIFICATE", requests.len()).await;
    rig.kill_connector();
    rig.start_connector();
    let cause = Some("unknown certificate");
    let raised = bench.cluster().wait_alarm_cause("CONNECTOR_PROBLEM", cause, ANSWERED_WITHIN).await;
    bench.recovered(fault, NEXT_WRITE_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    let counts = rig.counts().await;
    let mut waits = raised.is_ok() && counts["accepted"] == 0 && counts["rejected"] == 0;
    for one in &requests {
        waits &= one.read(&officer).await.0.state == "sent";
    }
    bench.check(Invariant::StopsWhenWrong, waits, format!("the alarm: {raised:?}; SMEV counts {counts}"));

    rig.pin("smev-next");
    bench.fault_ended(fault);
    let pinned = std::time::Instant::now();
    smev::wait_parked(&admin, "ANSWER_CERTIFICATE", 0).await;
    settle(bench, &rig, &officer, &requests).await;
    bench.measure("all_answered_after_ms", pinned.elapsed().as_secs_f64() * 1e3);
    let ended = bench.cluster().wait_alarm_cause("CONNECTOR_PROBLEM", None, ANSWERED_WITHIN).await;
    let refused = &rig.counts().await["rejected"];
    let detail = format!("the end of the alarm: {ended:?}; {refused} answers were refused");
    bench.check(Invariant::Progress, ended.is_ok() && refused == 0, detail);
    assert!(rig.connector().is_some(), "the connector has ended");
}

async fn signer_lost(bench: &mut Bench) {
    let (mut rig, officer) = start(bench).await;
    let mut requests = Vec::new();
    rig.order(json!({"do": "hold"})).await;
    send_requests(&officer, &mut requests, REQUESTS).await;
    rig.counted("requests", REQUESTS.into()).await;

    let fault = bench.fault("the signer is killed");
    rig.kill_signer();
    bench.injected("signer-killed", 1);
    rig.order(json!({"do": "release"})).await;
    send_requests(&officer, &mut requests, REQUESTS).await;
    let last = requests.last().expect("some were asked");
    let why = eventually("a word on why a request waits", ANSWERED_WITHIN, async || {
        let (request, _) = last.read(&officer).await;
        if request.summary.to_lowercase().contains("подпис") {
            Ok(request.summary)
        } else {
            Err(request)
        }
    })
    .await;
    bench.recovered(fault, NEXT_WRITE_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    let counts = rig.counts().await;
    let mut still = counts["requests"] == REQUESTS && counts["accepted"] == 0 && counts["rejected"] == 0;
    for one in &requests {
        still &= one.read(&officer).await.0.state == "sent";
    }
    bench.check(Invariant::StopsWhenWrong, still, format!("without a signer: {why}; SMEV counts {counts}"));
    rig.start_signer().await;
    bench.fault_ended(fault);
    let back = std::time::Instant::now();
    settle(bench, &rig, &officer, &requests).await;
    bench.measure("all_answered_after_ms", back.elapsed().as_secs_f64() * 1e3);

    let fault = bench.fault("the signer hangs");
    rig.signal_signer(libc::SIGSTOP);
    bench.injected("signer-paused", 1);
    send_requests(&officer, &mut requests, REQUESTS).await;
    bench.recovered(fault, NEXT_WRITE_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    rig.signal_signer(libc::SIGCONT);
    bench.fault_ended(fault);
    settle(bench, &rig, &officer, &requests).await;
    let faults = &rig.counts().await["faults"];
    let unsigned = !faults["NoSignatureFound"].is_null() || !faults["SignatureIsInvalid"].is_null();
    bench.check(Invariant::StopsWhenWrong, !unsigned, format!("SMEV's faults: {faults}"));
    assert!(rig.connector().is_some(), "the connector has ended");
}
