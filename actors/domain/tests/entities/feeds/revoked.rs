//! Tests what feeds report about revoked steps and blocked cases.

use super::{FACTS, STATUSES, Scene, done, story, to_the_end};
use crate::entities::{laws::person, privacy};
use okno_domain::{case::Step, feed::Source, level, privacy::request::RequestKind};
use serde_json::Value;

/// Returns a case whose sending to the authority both feeds have reported.
fn sent_case() -> (Scene, String) {
    let [send, ..] = to_the_end();
    let mut scene = Scene::new();
    scene.world.level = level::SERVICES;
    scene.install(FACTS, true);
    scene.install(STATUSES, true);
    let case = scene.open(person(), None);
    scene.steps(&case, [Step::Accept, send]);
    assert_eq!((scene.reported(Source::Statuses).len(), scene.reported(Source::Facts).len()), (2, 3));
    (scene, case)
}

fn revoke_last(scene: &mut Scene, case: &str) {
    let command = crate::entities::corrections::revoke_last(&scene.world, case);
    scene.officer().case(case, &command).unwrap();
}

fn reported_field(scene: &mut Scene, source: Source, field: &str) -> Vec<Value> {
    scene.reported(source).iter().map(|message| message[field].clone()).collect()
}

fn refusal() -> Step {
    Step::ReceiveRefusal { reason: "нет оснований".into(), reference: String::new() }
}

#[test]
fn the_portal_gets_the_restored_state_and_the_monitoring_counts_a_repeated_step_once() {
    let [_, result, ready, _] = to_the_end();
    let (mut scene, case) = sent_case();
    scene.steps(&case, [result.clone()]);
    assert_eq!(reported_field(&mut scene, Source::Statuses, "state"), ["result-received"]);
    for (step, state) in [(result, "result-received"), (refusal(), "refused")] {
        revoke_last(&mut scene, &case);
        scene.steps(&case, [step]);
        assert_eq!(reported_field(&mut scene, Source::Statuses, "state"), ["at-authority", state]);
    }
    scene.steps(&case, [ready.clone()]);
    assert_eq!(reported_field(&mut scene, Source::Facts, "type"), ["service-ended"]);
    revoke_last(&mut scene, &case);
    scene.steps(&case, [ready]);
    assert_eq!(scene.reported(Source::Facts), Vec::<Value>::new());

    let other = scene.open(person(), None);
    let ask = || Step::RequestInteragency { authority: "bureau".into(), subject: "справка".into() };
    scene.steps(&other, [Step::Accept, ask()]);
    assert_eq!(scene.reported(Source::Facts).len(), 3);
    revoke_last(&mut scene, &other);
    scene.steps(&other, [ask(), ask()]);
    assert_eq!(reported_field(&mut scene, Source::Facts, "type"), ["request-sent"]);
}

#[test]
fn a_revoked_step_is_withheld_while_it_is_in_the_journal() {
    let [_, result, ready, _] = to_the_end();
    let (mut scene, case) = sent_case();
    scene.steps(&case, [result, ready.clone()]);
    revoke_last(&mut scene, &case);
    revoke_last(&mut scene, &case);
    assert_eq!(reported_field(&mut scene, Source::Statuses, "state"), ["at-authority"]);
    assert_eq!(scene.reported(Source::Facts), Vec::<Value>::new());
    scene.steps(&case, [refusal(), ready]);
    let facts = scene.reported(Source::Facts);
    assert_eq!((facts.len(), &facts[0]["details"]["outcome"]), (1, &Value::from("refusal")));
}

#[test]
fn a_revoked_fact_is_withdrawn_until_it_reaches_the_channel() {
    for goes_out in [false, true] {
        let [send, result, ready, _] = to_the_end();
        let (mut scene, _) = sent_case();
        let case = scene.open(person(), None);
        scene.steps(&case, [Step::Accept, send, result, ready.clone()]);
        assert!(scene.follow(Source::Facts));
        revoke_last(&mut scene, &case);
        let batch = scene.batch(Source::Facts);
        assert_eq!(batch.withdrawn.len(), 1);
        let mut facts = if goes_out { scene.work(&done()) } else { Vec::new() };
        assert_eq!(scene.give(Source::Facts, batch), !goes_out);
        revoke_last(&mut scene, &case);
        scene.steps(&case, [refusal(), ready]);
        facts.extend(scene.reported(Source::Facts));
        let outcome = if goes_out { "result" } else { "refusal" };
        assert_eq!(
            story(&facts)[3..],
            [format!("service-ended {outcome} ready-for-issue false < request-sent")]
        );
        assert_eq!(scene.root(Source::Facts).held, 0);
    }
}

#[test]
fn the_status_of_a_blocked_case_waits_until_the_block_ends() {
    let (mut scene, case) = sent_case();
    privacy::register(&mut scene.world, "dispute", RequestKind::Block, privacy::case_ref(&case));
    scene.steps(&case, [Step::Withdraw { reason: "передумал".into() }]);
    assert_eq!(scene.reported(Source::Statuses), Vec::<Value>::new());
    privacy::close(&mut scene.world, "dispute");
    assert_eq!(reported_field(&mut scene, Source::Statuses, "state"), ["withdrawn"]);
}
