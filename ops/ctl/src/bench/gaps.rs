//! `oknoctl bench gaps`: writes for some seconds, and reports the longest time without an acknowledged write. Whoever runs it
//! injects a fault meanwhile.
//!
//! Two kinds of client write side by side. The *probe* sends to all members in turn and waits for no reply, so it shows what the
//! cluster can do, and is the same for etcd. The *library* is Okno's client with its default settings, and shows what a program gets.

use super::{Caller, Site, document, meta, rounded};
use crate::cli::{self, Connection, Failure};
use clap::Args;
use futures::future::{join, join_all};
use okno_client::{
    CallOptions, Client,
    v1::{AddDocumentRequest, GetStatusRequest},
};
use std::{
    cell::RefCell,
    time::{Duration, Instant},
};

const PROBE_EVERY: Duration = Duration::from_millis(4);
const LIBRARY_WRITERS: usize = 16;
/// The pause of a library's writer between two calls. It keeps the host below its capacity.
const WRITER_PAUSE: Duration = Duration::from_millis(20);
/// The fault may come after this time, when the library has found the leader.
const WARM_UP: Duration = Duration::from_millis(500);
/// The writes of the longest run fit into this many cases.
const CASES: usize = 2 * LIBRARY_WRITERS;
const STATUS_TIMEOUT: Duration = Duration::from_millis(200);

#[derive(Debug, Clone, Args)]
pub struct GapsArgs {
    /// Duration in seconds
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=8))]
    seconds: u32,
    /// Run the probe against these etcd members instead
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT")]
    etcd: Vec<String>,
}

/// The times of one client's acknowledgements.
#[derive(Default)]
struct Acknowledged(RefCell<Vec<Instant>>);

impl Acknowledged {
    fn note(&self, is_acknowledged: bool) {
        self.0.borrow_mut().extend(is_acknowledged.then(Instant::now));
    }

    fn longest_gap_ms(&self, from: Instant, until: Instant) -> f64 {
        let within = self.0.borrow().iter().copied().filter(|at| (from..until).contains(at)).collect();
        let times = [vec![from], within, vec![until]].concat();
        let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default();
        rounded(longest.as_secs_f64() * 1e3, 1)
    }
}

/// Returns the highest term of the nodes that answer.
async fn term(client: &Client) -> Option<u64> {
    let statuses = (0..client.endpoints().len()).map(|endpoint| {
        let options = CallOptions { endpoint: Some(endpoint), once: true, deadline: Some(STATUS_TIMEOUT) };
        client.call_with(GetStatusRequest {}, options)
    });
    join_all(statuses).await.into_iter().flatten().map(|answer| answer.response.term).max()
}

/// Prints a line of JSON with the leader's position among the members when the fault may come, and another with the result.
pub async fn run(connection: &Connection, args: &GapsArgs) -> Result<(), Failure> {
    let client = connection.client(Some("operator"))?;
    let site = Site::find(&client, &args.etcd).await?;
    let (links, is_okno) = (Caller::connect(&site.servers, site.servers.len()).await?, site.place.is_some());
    let mut cases = Vec::new();
    for number in 0..CASES {
        cases.push(match &site.place {
            Some(place) => client.call(place.opening(number)).await?.response.case_id,
            None => number.to_string(),
        });
    }
    let (term_before, began) = (if is_okno { term(&client).await } else { None }, Instant::now());
    let (from, until) = (began + WARM_UP, began + WARM_UP + Duration::from_secs(args.seconds.into()));
    let (probed, written, cases) = (Acknowledged::default(), Acknowledged::default(), &cases);
    let probe = async |number: usize| {
        tokio::time::sleep_until((began + PROBE_EVERY * number as u32).into()).await;
        let (link, case_id) = (&links[number % links.len()], cases[number % LIBRARY_WRITERS].clone());
        let left = until.saturating_duration_since(Instant::now()) + STATUS_TIMEOUT;
        probed.note(match is_okno {
            true => link.call(AddDocumentRequest { meta: meta(), case_id, ..document() }, left).await.is_ok(),
            false => super::etcd::put(link, &case_id, left).await.is_ok(),
        });
    };
    let writer = async |case_id: &String| {
        let (mut slowest, mut failed) = (Duration::ZERO, 0);
        while is_okno && Instant::now() < until {
            let called = Instant::now();
            let result = client.call(AddDocumentRequest { case_id: case_id.clone(), ..document() }).await;
            written.note(result.is_ok());
            (slowest, failed) = (slowest.max(called.elapsed()), failed + u32::from(result.is_err()));
            tokio::time::sleep(WRITER_PAUSE).await;
        }
        (slowest, failed)
    };
    let announce = async {
        tokio::time::sleep_until(from.into()).await;
        cli::line(&serde_json::json!({ "leader": site.leader }).to_string());
    };
    let probes = join_all((0..(until - began).div_duration_f64(PROBE_EVERY) as usize).map(probe));
    let (writers, _) =
        join(join_all(cases[LIBRARY_WRITERS..].iter().map(writer)), join(probes, announce)).await;
    let mut result = serde_json::json!({ "probe_gap_ms": probed.longest_gap_ms(from, until) });
    if is_okno {
        result["library_gap_ms"] = written.longest_gap_ms(from, until).into();
        result["library_slowest_ms"] =
            writers.iter().map(|(slowest, _)| slowest.as_millis() as u64).max().into();
        result["library_failed"] = writers.iter().map(|(_, failed)| failed).sum::<u32>().into();
        result["terms"] =
            term(&client).await.zip(term_before).map(|(after, before)| after.saturating_sub(before)).into();
    }
    cli::line(&result.to_string());
    Ok(())
}
