//! Writes numbered canary records one after another, notes every wait, and afterwards looks for each acknowledged record.
//!
//! A cluster below the feature level of canary records is only read, and its loss is then not measured.

use super::{Shared, Span};
use okno_client::{CallError, CallOptions, Client, v1 as proto};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// The highest record number that the cluster accepts. It is reserved for the record that ends a run.
pub(super) const NUMBER_MAX: u32 = 20_000;
pub(super) const CALL_WITHIN: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);

/// A call that succeeded.
#[derive(Debug, Clone, Copy)]
pub struct Answer {
    pub number: u32,
    /// The record's log index, or 0 for a read.
    pub index: u64,
    /// The start of the first call after the previous answer.
    pub asked: Instant,
    pub at: Instant,
}

#[derive(Debug, Default)]
pub struct Writes {
    pub answers: Vec<Answer>,
    /// The start of the first call after the last answer, if there has been one.
    pub waiting_since: Option<Instant>,
    pub errors: BTreeMap<String, u64>,
    /// The time at which the calls ended.
    pub stopped: Option<Instant>,
}

impl Writes {
    /// Returns every wait for an answer, including one that has not ended.
    pub fn waits(&self, now: Instant) -> impl Iterator<Item = Span> + Clone {
        let open = self.waiting_since.map(|from| Span { from, to: self.stopped.unwrap_or(now) });
        self.answers.iter().map(|answer| Span { from: answer.asked, to: answer.at }).chain(open)
    }
}

/// The acknowledged records that are missing, and the number of those that were applied twice.
#[derive(Debug, Default)]
pub struct Loss {
    pub lost: Vec<Answer>,
    pub repeated: u32,
}

pub(super) async fn begin(client: &Client, run: Option<&str>, record: &Shared) -> Result<(), CallError> {
    let asked = Instant::now();
    let index = call(client, run, 1, false).await?;
    record.lock().writes.answers.push(Answer { number: 1, index, asked, at: Instant::now() });
    Ok(())
}

pub(super) async fn keep_calling(
    client: Client,
    run: Option<String>,
    record: Shared,
    stop: CancellationToken,
) {
    for number in 2..NUMBER_MAX {
        if stop.run_until_cancelled(tokio::time::sleep(PAUSE)).await.is_none() {
            return;
        }
        let asked = *record.lock().writes.waiting_since.get_or_insert_with(Instant::now);
        let result = call(&client, run.as_deref(), number, false).await;
        let writes = &mut record.lock().writes;
        match result {
            Ok(index) => {
                writes.waiting_since = None;
                writes.answers.push(Answer { number, index, asked, at: Instant::now() });
            }
            Err(error) => *writes.errors.entry(error.reason().to_owned()).or_default() += 1,
        }
    }
}

/// Writes a record, or makes a linearizable read that touches no personal data. Returns the record's log index.
pub(super) async fn call(
    client: &Client,
    run: Option<&str>,
    number: u32,
    last: bool,
) -> Result<u64, CallError> {
    let options = CallOptions { deadline: Some(CALL_WITHIN), ..CallOptions::default() };
    let Some(run) = run else {
        let request = proto::ListServicesRequest { page_size: 1, ..Default::default() };
        return client.call_with(request, options).await.map(|_| 0);
    };
    let request = proto::WriteCanaryRequest { meta: None, run: run.to_owned(), number, last };
    Ok(client.call_with(request, options).await?.response.meta.map_or(0, |meta| meta.applied_index))
}

/// Looks for every acknowledged record through each of these endpoints.
pub(super) async fn read_back(
    client: &Client,
    run: &str,
    answers: &[Answer],
    endpoints: &[Option<usize>],
) -> Result<Loss, String> {
    let (mut lost, mut repeated) = (BTreeMap::new(), 0);
    for endpoint in endpoints {
        let options = CallOptions { endpoint: *endpoint, ..CallOptions::default() };
        let answer = client.call_with(proto::GetCanaryRequest::default(), options).await;
        let canary = answer.map_err(|error| error.to_string())?.response;
        lost.extend(missing(run, answers, &canary).into_iter().map(|record| (record.number, record)));
        repeated = repeated.max(canary.repeated);
    }
    Ok(Loss { lost: lost.into_values().collect(), repeated })
}

/// Returns the acknowledged records that a node's canary lacks.
pub(crate) fn missing(run: &str, answers: &[Answer], canary: &proto::GetCanaryResponse) -> Vec<Answer> {
    let has = |number| {
        canary.run == run && canary.spans.iter().any(|span| (span.first..=span.last).contains(&number))
    };
    answers.iter().filter(|answer| !has(answer.number)).copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledged_record_is_missing_if_it_is_in_no_span_of_its_run() {
        let now = Instant::now();
        let answers = [1, 2, 3, 5].map(|number| Answer { number, index: 0, asked: now, at: now });
        let spans = [(1, 1), (3, 4)].map(|(first, last)| proto::CanarySpan { first, last }).into();
        let canary = proto::GetCanaryResponse { run: "a".into(), spans, ..Default::default() };
        let lost =
            |run| missing(run, &answers, &canary).iter().map(|answer| answer.number).collect::<Vec<_>>();
        assert_eq!(lost("a"), [2, 5]);
        assert_eq!(lost("b"), [1, 2, 3, 5]);
    }
}
