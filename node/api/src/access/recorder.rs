//! Passes the records of calls to the security log, and throttles denials.
//!
//! Anybody can cause a denial, so each address and each caller has a share of a period's records. Denials beyond a share are
//! counted, and the counts are recorded when the period ends. All denials together use a small part of the log's queue, so
//! they never cause a read to be refused.

use super::subjects;
use okno_infra::{
    identity::Kind,
    security_log::{Action, Event, NotRecorded, SecurityLog},
    tls::ConnectionInfo,
};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    net::IpAddr,
    sync::Arc,
    time::Duration,
};

/// The period to which the shares apply.
const PERIOD: Duration = Duration::from_secs(10);
/// The denials with one reason that are recorded in a period for the strangers at one address.
const PER_ADDRESS: u32 = 10;
/// The denials that are recorded in a period for one person or certificate. All strangers count as one caller.
const PER_CALLER: u32 = 100;
/// The denials that are recorded in a period for all callers together.
const PER_PERIOD: u32 = 1_000;
/// The maximum number of summaries in a period. Further sources share one more summary.
const SUMMARIES_MAX: usize = 64;
/// The maximum number of records that wait for a log that rejected them.
const DEFERRED_MAX: usize = 16_384;
/// The first word of a summary's subject. The count and the reason follow it.
pub const SUPPRESSED: &str = "SUPPRESSED";

/// A handle for recording calls. It is cheap to clone.
#[derive(Clone)]
pub struct Recorder(Arc<Shared>);

struct Shared {
    log: SecurityLog,
    record_reads: bool,
    period: Mutex<Period>,
}

#[derive(Default)]
struct Period {
    /// True if a task will end this period.
    running: bool,
    recorded: u32,
    /// These two maps gain an entry only with a recorded denial, so [`PER_PERIOD`] bounds them.
    by_address: HashMap<(IpAddr, String), u32>,
    by_caller: HashMap<String, u32>,
    /// The number of suppressed denials by principal, address and reason.
    suppressed: BTreeMap<(String, String, String), u64>,
    deferred: VecDeque<Event>,
}

impl Recorder {
    pub fn new(log: SecurityLog, record_reads: bool) -> Self {
        Self(Arc::new(Shared { log, record_reads, period: Mutex::default() }))
    }

    pub(super) fn records_reads(&self) -> bool {
        self.0.record_reads
    }

    pub(super) fn is_failed(&self) -> bool {
        self.0.log.is_failed()
    }

    pub(super) fn refuses_reads(&self) -> bool {
        self.records_reads() && self.is_failed()
    }

    pub(super) fn record(&self, event: Event) -> Result<(), NotRecorded> {
        self.0.log.record(event)
    }

    /// Records something that has already happened. If the log rejects the record, as on a full disk, it waits in memory.
    pub(super) fn record_or_defer(&self, event: Event) {
        if self.record(event.clone()).is_ok() {
            return;
        }
        let mut period = self.0.period.lock();
        if period.deferred.len() < DEFERRED_MAX {
            period.deferred.push_back(event);
        }
        self.start(&mut period);
    }

    /// Records a denial, or counts it if a share is used up. The call is denied even if the log rejects the record.
    pub fn denial(&self, connection: &ConnectionInfo, mut event: Event) {
        event.principal = subjects::bounded(&event.principal);
        let known = connection.caller.as_ref().is_ok_and(|caller| caller.kind != Kind::Web);
        let caller = if known { event.principal.clone() } else { String::new() };
        let reason = event.subject.split(' ').next().unwrap_or_default().to_owned();
        let source = (okno_http::network_of(connection.remote.ip()), reason);
        let mut period = self.0.period.lock();
        self.start(&mut period);
        let admitted = period.recorded < PER_PERIOD
            && period.by_caller.get(&caller).is_none_or(|count| *count < PER_CALLER)
            && (known || period.by_address.get(&source).is_none_or(|count| *count < PER_ADDRESS));
        if admitted {
            period.recorded += 1;
            *period.by_caller.entry(caller).or_default() += 1;
            *period.by_address.entry(source).or_default() += u32::from(!known);
            // The health check reports a log that cannot be written.
            let _ = self.record(event);
        } else {
            let key = (event.principal, source.0.to_string(), source.1);
            let fits = period.suppressed.len() < SUMMARIES_MAX || period.suppressed.contains_key(&key);
            *period.suppressed.entry(if fits { key } else { Default::default() }).or_default() += 1;
        }
    }

    /// Starts the task that ends the period, unless it runs.
    fn start(&self, period: &mut Period) {
        let Some(runtime) = tokio::runtime::Handle::try_current().ok().filter(|_| !period.running) else {
            return;
        };
        period.running = true;
        let shared = Arc::downgrade(&self.0);
        runtime.spawn(async move {
            tokio::time::sleep(PERIOD).await;
            if let Some(shared) = shared.upgrade() {
                Self(shared).end_period();
            }
        });
    }

    /// Renews the shares, and records the summaries and the deferred records.
    fn end_period(&self) {
        let ended = std::mem::take(&mut *self.0.period.lock());
        for event in ended.deferred {
            self.record_or_defer(event);
        }
        for ((principal, address, reason), count) in ended.suppressed {
            let subject = format!("{SUPPRESSED} {count} {reason}");
            let _ = self.record(Event::new(Action::Denied, principal, address, String::new(), subject));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_infra::identity::Caller;

    fn event(action: Action, principal: &str) -> Event {
        Event::new(action, principal.into(), String::new(), String::new(), "NO details".into())
    }

    fn deny(recorder: &Recorder, kind: Kind, address: u32) {
        let remote = (std::net::Ipv4Addr::from_bits(address), 1).into();
        let connection = ConnectionInfo { remote, caller: Ok(Caller::new("test", kind, "one")) };
        recorder.denial(&connection, event(Action::Denied, kind.name()));
    }

    #[test]
    fn a_flood_of_denials_is_summarized_and_hides_no_other_caller() {
        let (log, events) = SecurityLog::with_receiver();
        let recorder = Recorder::new(log, true);
        (0..1_000).for_each(|_| deny(&recorder, Kind::Web, 1));
        deny(&recorder, Kind::Web, 2);
        deny(&recorder, Kind::Operator, 1);
        assert_eq!(events.next(Duration::ZERO).unwrap().len(), 12);
        recorder.end_period();
        let summaries = events.next(Duration::ZERO).unwrap();
        assert_eq!(summaries.iter().map(|event| &event.subject).collect::<Vec<_>>(), ["SUPPRESSED 990 NO"]);

        (0..50_000).for_each(|address| deny(&recorder, Kind::Web, address));
        recorder.end_period();
        assert_eq!(events.next(Duration::ZERO).unwrap().len(), 100 + SUMMARIES_MAX + 1);
    }

    #[test]
    fn a_change_is_recorded_when_the_log_has_room_again() {
        let (log, events) = SecurityLog::with_receiver();
        let recorder = Recorder::new(log, true);
        events.set_full(true);
        recorder.record_or_defer(event(Action::RightsChanged, "admin/one"));
        recorder.end_period();
        events.set_full(false);
        recorder.end_period();
        assert_eq!(events.next(Duration::ZERO).unwrap(), [event(Action::RightsChanged, "admin/one")]);
    }
}
