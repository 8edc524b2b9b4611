//! Metrics that require reading stored rows: waiting visitors, quarantined entities and dead letters. A
//! background task counts them periodically, so the cost does not depend on the number of scrapes.

use okno_domain::{
    queue::{Shortage, Subset, TicketState, WindowState},
    time::local_date,
};
use okno_infra::alarms::{Alarms, Duty};
use okno_runtime::query::Query;
use okno_storage::{error::StorageError, priority};
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// The interval between counts, which is half of a typical scrape interval.
const COUNT_INTERVAL: Duration = Duration::from_secs(15);
/// The limit at which counting quarantined entities or dead letters stops, because a larger number adds no
/// information.
const COUNT_MAX: usize = 1_000;
/// The shortest pause after a count, as a multiple of the time that it took. A slow count is repeated less often,
/// because one that stopped early would hide the same offices every time.
const PAUSE_FACTOR: u32 = 4;

/// The results of one count of the stored rows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RowCounts {
    pub quarantined: usize,
    pub dead_letters: usize,
    /// The number of tickets in each state, summed over every office's latest day.
    pub tickets: Vec<(&'static str, u64)>,
    pub oldest_waiting_ms: u64,
    /// The number of windows in each state, summed over every office's latest day. Closed windows are
    /// excluded.
    pub windows: Vec<(&'static str, u64)>,
    /// One description for each prefix of which somebody can get no more tickets today.
    pub ticket_shortages: Vec<String>,
}

/// Runs `collect` every [`COUNT_INTERVAL`] until `stop` is cancelled, and gives its result to `publish`.
pub async fn run<T: Send + 'static>(
    query: Query,
    (alarms, duty): (std::sync::Arc<Alarms>, Duty),
    collect: fn(&Query) -> Result<T, StorageError>,
    publish: impl Fn(T),
    stop: CancellationToken,
) {
    alarms.progress(duty);
    loop {
        let (query, begun) = (query.clone(), Instant::now());
        let counting = tokio::task::spawn_blocking(move || priority::run_low(|| collect(&query)));
        let counted = counting.await.unwrap_or_else(|error| Err(StorageError::Engine(error.to_string())));
        // Corruption is only reported here. The code that needs these rows detects it too, and quarantines the node.
        alarms.report(duty, &counted);
        if let Ok(counted) = counted {
            publish(counted);
        }
        let pause = alarms.sleep(duty, COUNT_INTERVAL.max(begun.elapsed() * PAUSE_FACTOR));
        if stop.run_until_cancelled(pause).await.is_none() {
            return;
        }
    }
}

pub fn collect(query: &Query) -> Result<RowCounts, StorageError> {
    let (_, now_ms) = query.applied();
    let mut counts = RowCounts {
        quarantined: query.quarantines(COUNT_MAX)?.len(),
        dead_letters: query.dead_letters(COUNT_MAX)?,
        tickets: ["waiting", "called", "in-service", "finished"].map(|state| (state, 0)).to_vec(),
        oldest_waiting_ms: 0,
        windows: ["open", "break", "unattended"].map(|state| (state, 0)).to_vec(),
        ticket_shortages: Vec::new(),
    };
    for office in query.world().directory.offices() {
        let Some(read) = query.queue(&office.code, Subset::Hall)? else { continue };
        for Shortage { prefix, caller, is_none_left } in
            read.value.shortages(local_date(now_ms, office.utc_offset_minutes))
        {
            let cause = if is_none_left {
                format!("none is left, and {caller} has taken the most")
            } else {
                format!("{caller} has had its share")
            };
            counts.ticket_shortages.push(format!("office {}, letter {prefix}: {cause}", office.code));
        }
        // A closed window is not counted, even if its workstation is attached.
        let desks = read
            .value
            .desks()
            .filter(|desk| Some(desk.day) == read.value.day() && desk.state != WindowState::Closed);
        for desk in desks {
            if let Some((_, run)) = counts.windows.iter_mut().find(|(state, _)| *state == desk.name()) {
                *run += 1;
            }
        }
        for ticket in read.value.tickets() {
            if let Some((_, run)) = counts.tickets.iter_mut().find(|(state, _)| *state == ticket.state.name())
            {
                *run += 1;
            }
            if ticket.state == TicketState::Waiting {
                let waited = u64::try_from(now_ms - ticket.taken_ms).unwrap_or(0);
                counts.oldest_waiting_ms = counts.oldest_waiting_ms.max(waited);
            }
        }
    }
    Ok(counts)
}
