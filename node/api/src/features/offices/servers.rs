//! A node's in-memory state about office servers (ADR 0021): which passes are valid, which servers it has
//! heard from, and how many exchanges each has in progress.
//!
//! Invariants:
//!
//! - A node serves no office server unless the leader has confirmed it within [`CONFIRMED_FOR`]. A
//!   partitioned node therefore cannot keep an office's lease alive.
//! - An office server is rejected only after a ReadIndex, so a rejection is never based on stale state.

use crate::failure::Failure;
use okno_cluster::ClusterHandle;
use okno_domain::office_sync::{Pass, Verdict};
use okno_runtime::{
    codec,
    office::{Heard, LEASE_MS, Ledger, Owners},
    query::Query,
};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const CONFIRMED_FOR: Duration = Duration::from_secs(1);
/// The timeout for the leader's confirmation. It leaves the office time to try another node before it goes
/// offline.
const CONFIRM_WITHIN: Duration = Duration::from_millis(800);
/// How long a successful check of a pass is cached.
const JUDGED_FOR: Duration = Duration::from_millis(500);
/// The maximum number of concurrent exchanges per office. A server uses one, but exchanges that it abandoned,
/// or those of a fenced clone, may still be running.
const EXCHANGES_MAX: usize = 8;
/// The minimum interval between security log records about a fenced server, which may call every second for
/// weeks.
const NAME_EVERY: Duration = Duration::from_secs(60);

/// Checks the passes of office servers and tracks their activity on this node. Its maps have at most one
/// entry per office certificate.
pub struct Machines {
    cluster: Arc<ClusterHandle>,
    query: Query,
    pub owners: Owners,
    /// The lease ledger, which is used while this node is the leader. Its times are milliseconds since
    /// `began`.
    pub ledger: Mutex<Ledger>,
    began: Instant,
    confirmed: Mutex<Option<Instant>>,
    /// For each office, the pass that was last found to be in charge, and when.
    in_charge: Mutex<HashMap<String, (Pass, Instant)>>,
    exchanges: Mutex<HashMap<String, Arc<Semaphore>>>,
    /// For each office, the time when a fenced server was last recorded in the security log.
    named: Mutex<HashMap<String, Instant>>,
}

impl Machines {
    pub fn new(cluster: Arc<ClusterHandle>, query: Query) -> Self {
        Self {
            cluster,
            query,
            owners: Owners::default(),
            ledger: Mutex::default(),
            began: Instant::now(),
            confirmed: Mutex::default(),
            in_charge: Mutex::default(),
            exchanges: Mutex::default(),
            named: Mutex::default(),
        }
    }

    pub fn cluster(&self) -> &ClusterHandle {
        &self.cluster
    }

    pub const fn query(&self) -> &Query {
        &self.query
    }

    /// Returns the current time on the ledger's clock.
    pub fn now_ms(&self) -> u64 {
        millis(self.began.elapsed())
    }

    /// Ensures that the leader has recently confirmed this node's state, performing a ReadIndex if necessary.
    pub async fn confirmed(&self) -> Result<(), Failure> {
        let lately = self.confirmed.lock().is_some_and(|at| at.elapsed() < CONFIRMED_FOR);
        if lately { Ok(()) } else { self.confirm().await }
    }

    /// Performs a ReadIndex. Afterwards, the store has everything that was committed before this call.
    pub async fn confirm(&self) -> Result<(), Failure> {
        let asked = Instant::now();
        self.cluster.read_index(asked + CONFIRM_WITHIN).await.map_err(|error| {
            Failure::not_applied("NO_LEADER", Duration::from_millis(200), error.to_string())
        })?;
        let mut confirmed = self.confirmed.lock();
        *confirmed = Some(confirmed.map_or(asked, |before| before.max(asked)));
        Ok(())
    }

    /// Checks the pass of a call. If the server is in charge, records that it was heard from.
    pub async fn judge(&self, office: &str, pass: &Pass) -> Result<Verdict, Failure> {
        self.confirmed().await?;
        let lately = |(known, at): &(Pass, Instant)| known == pass && at.elapsed() < JUDGED_FOR;
        if self.in_charge.lock().get(office).is_some_and(lately) {
            return Ok(Verdict::InCharge);
        }
        let verdict = self.verdict(office, pass).await?;
        if verdict == Verdict::InCharge {
            self.heard(office, pass);
        }
        Ok(verdict)
    }

    /// Checks a pass against the store, without using the cache or recording the contact.
    pub async fn verdict(&self, office: &str, pass: &Pass) -> Result<Verdict, Failure> {
        let read = || {
            let outpost = self.query.snapshot().and_then(|snapshot| snapshot.outpost(office));
            outpost.map(|outpost| outpost.judge(pass)).map_err(|error| {
                tracing::error!(office, %error, "an outpost cannot be read");
                Failure::Internal { detail: "the store cannot be read".into() }
            })
        };
        if read()? == Verdict::InCharge {
            return Ok(Verdict::InCharge);
        }
        self.confirm().await?;
        read()
    }

    /// Records a request from a server that the store shows to be in charge.
    pub fn heard(&self, office: &str, pass: &Pass) {
        self.in_charge.lock().insert(office.to_owned(), (pass.clone(), Instant::now()));
    }

    /// Returns the servers that this node has heard from within the lease period.
    pub fn heard_here(&self) -> Vec<Heard> {
        let mut in_charge = self.in_charge.lock();
        in_charge.retain(|_, (_, at)| millis(at.elapsed()) < LEASE_MS);
        let heard = |(office, (pass, at)): (&String, &(Pass, Instant))| Heard {
            office: office.clone(),
            generation: pass.generation,
            ago_ms: millis(at.elapsed()),
        };
        in_charge.iter().map(heard).collect()
    }

    /// Enters a node's report of the servers it has heard from into the ledger.
    pub fn take(&self, heard: &[Heard]) {
        let (mut ledger, now_ms) = (self.ledger.lock(), self.now_ms());
        for heard in heard {
            ledger.hear(heard, now_ms);
        }
    }

    /// Decodes a report received from another node, and enters it into the ledger.
    pub fn hear(&self, from: u64, told: &[u8]) {
        match codec::decode_wire::<Vec<Heard>>(told) {
            Ok(heard) => self.take(&heard),
            Err(error) => tracing::warn!(from, %error, "what a node tells of offices cannot be read"),
        }
    }

    /// Returns whether a call from this office's fenced server should be logged now, and if so restarts the
    /// interval.
    pub fn names_fenced(&self, office: &str) -> bool {
        let mut named = self.named.lock();
        named.retain(|_, at| at.elapsed() < NAME_EVERY);
        !named.contains_key(office) && named.insert(office.to_owned(), Instant::now()).is_none()
    }

    /// Acquires a permit for one exchange with an office, or fails if it has too many in progress.
    pub fn exchange(&self, office: &str) -> Result<OwnedSemaphorePermit, Failure> {
        let mut exchanges = self.exchanges.lock();
        let places =
            exchanges.entry(office.to_owned()).or_insert_with(|| Arc::new(Semaphore::new(EXCHANGES_MAX)));
        places.clone().try_acquire_owned().map_err(|_| {
            Failure::exhausted("OVERLOADED", format!("the office has {EXCHANGES_MAX} exchanges under way"))
        })
    }
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
