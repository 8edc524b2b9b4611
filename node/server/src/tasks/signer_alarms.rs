//! Asks the signer on this node's host for its status, and raises the alarms about it (R-S5).

use okno_infra::alarms::{
    Alarms, Duty,
    kinds::{SIGNER_DOWN, SIGNER_KEY_INVALID, SIGNER_NEEDS_RENEWAL},
};
use okno_signing::{Signer, contract::Status};
use std::{sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The number of consecutive failures that raises the alarm, so that a restart of the signer does not.
const ALARM_FAILURES: u32 = 2;

/// Updates the alarms until the node stops. `signer` must have connections of its own, so that the question does not wait
/// behind signatures.
pub async fn run(signer: Signer, alarms: Arc<Alarms>, stop: CancellationToken) {
    let mut failures = 0;
    let work = async {
        loop {
            alarms.progress(Duty::new("signer checks"));
            update(signer.status().await, &mut failures, &alarms);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(work).await;
}

/// A signer that does not answer retains the alarms about its keys and lists.
fn update(answer: Result<Status, okno_signing::Error>, failures: &mut u32, alarms: &Alarms) {
    *failures = if answer.is_ok() { 0 } else { failures.saturating_add(1) };
    let down = answer.as_ref().err().filter(|_| *failures >= ALARM_FAILURES);
    alarms.set(SIGNER_DOWN, down.map(ToString::to_string));
    let Ok(status) = answer else { return };
    for (kind, urgent) in [(SIGNER_KEY_INVALID, true), (SIGNER_NEEDS_RENEWAL, false)] {
        let problems = status.problems.iter().filter(|problem| problem.urgent == urgent);
        let texts: Vec<&str> = problems.map(|problem| problem.text.as_str()).collect();
        alarms.set(kind, (!texts.is_empty()).then(|| texts.join("; ")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alarms_follow_the_signers_answers() {
        let (alarms, mut failures) = (Alarms::default(), 0);
        let mut after = |answer: Option<&str>| {
            let answer = answer.map(|json| serde_json::from_str(json).expect("a status"));
            update(answer.ok_or(okno_signing::Error::Away("no socket".into())), &mut failures, &alarms);
            alarms.list().into_iter().map(|active| active.alarm.kind).collect::<Vec<_>>()
        };
        assert!(after(None).is_empty(), "the signer may be restarting");
        assert_eq!(after(None), [SIGNER_DOWN]);
        assert!(after(Some(r#"{"version":1,"means":"another vendor's"}"#)).is_empty());
        let both = r#"{"version":1,"means":"","problems":[{"urgent":true,"text":"a"},{"text":"b"}]}"#;
        assert_eq!(after(Some(both)), [SIGNER_KEY_INVALID, SIGNER_NEEDS_RENEWAL]);
        assert_eq!(after(None), [SIGNER_KEY_INVALID, SIGNER_NEEDS_RENEWAL]);
    }
}
