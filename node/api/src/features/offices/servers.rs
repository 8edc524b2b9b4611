//! What a node keeps in memory of offices' machines (ADR 0021): what their passes are worth, which it has heard, and how many
//! exchanges each has under way.
//!
//! Invariants: a node that the leader has not confirmed for [`CONFIRMED_FOR`] serves no machine, so that one that is cut off
//! holds no office's lease; a machine is refused only after a ReadIndex (refusals are reads).

use crate::failure::Failure;
use okno_cluster::ClusterHandle;
use okno_domain::outpost::{Pass, Verdict};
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
/// How long the leader's word is waited for. The office has then time for another node before it goes alone.
const CONFIRM_WITHIN: Duration = Duration::from_millis(800);
/// How long a pass that was found in charge is not judged again.
const JUDGED_FOR: Duration = Duration::from_millis(500);
/// Exchanges of one office at a time. A machine has one; those that it gave up on, and a fenced copy's, may not have ended.
const EXCHANGES_MAX: usize = 8;
/// A fenced machine asks every second, perhaps for weeks.
const NAME_EVERY: Duration = Duration::from_secs(60);

/// See the module. Its maps are bounded by the certificates of offices.
pub struct Machines {
    cluster: Arc<ClusterHandle>,
    query: Query,
    pub owners: Owners,
    /// Counts while this node leads, in milliseconds since `began`.
    pub ledger: Mutex<Ledger>,
    began: Instant,
    confirmed: Mutex<Option<Instant>>,
    /// By office: the pass that was last found in charge, and when.
    in_charge: Mutex<HashMap<String, (Pass, Instant)>>,
    exchanges: Mutex<HashMap<String, Arc<Semaphore>>>,
    /// By office: when the security log last heard of a fenced machine.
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

    /// The ledger's time.
    pub fn now_ms(&self) -> u64 {
        millis(self.began.elapsed())
    }

    /// Refuses unless the leader has lately confirmed this node's store.
    pub async fn confirmed(&self) -> Result<(), Failure> {
        let lately = self.confirmed.lock().is_some_and(|at| at.elapsed() < CONFIRMED_FOR);
        if lately { Ok(()) } else { self.confirm().await }
    }

    /// A ReadIndex: the store then has all that was committed before this call.
    pub async fn confirm(&self) -> Result<(), Failure> {
        let asked = Instant::now();
        self.cluster.read_index(asked + CONFIRM_WITHIN).await.map_err(|error| {
            Failure::not_applied("NO_LEADER", Duration::from_millis(200), error.to_string())
        })?;
        let mut confirmed = self.confirmed.lock();
        *confirmed = Some(confirmed.map_or(asked, |before| before.max(asked)));
        Ok(())
    }

    /// What the pass of a call is worth. One that is in charge counts as heard.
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

    /// The same from the store, and without hearing anybody.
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

    /// A machine has asked, and the store has found it in charge.
    pub fn heard(&self, office: &str, pass: &Pass) {
        self.in_charge.lock().insert(office.to_owned(), (pass.clone(), Instant::now()));
    }

    /// The machines that this node has heard within a lease.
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

    /// Takes a node's report into the ledger.
    pub fn take(&self, heard: &[Heard]) {
        let (mut ledger, now_ms) = (self.ledger.lock(), self.now_ms());
        for heard in heard {
            ledger.hear(heard, now_ms);
        }
    }

    /// The same as it came from another node.
    pub fn hear(&self, from: u64, told: &[u8]) {
        match codec::decode_wire::<Vec<Heard>>(told) {
            Ok(heard) => self.take(&heard),
            Err(error) => tracing::warn!(from, %error, "what a node tells of offices cannot be read"),
        }
    }

    /// Whether it is time to record again that a fenced machine of this office asks.
    pub fn names_fenced(&self, office: &str) -> bool {
        let mut named = self.named.lock();
        named.retain(|_, at| at.elapsed() < NAME_EVERY);
        !named.contains_key(office) && named.insert(office.to_owned(), Instant::now()).is_none()
    }

    /// The right to one exchange.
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
