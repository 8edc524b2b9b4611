//! A cache of the cluster's public data and of the files rendered from it. The data is cached per
//! [`Part`]: the offices, the services, or one month's statistics.
//!
//! Invariant: the node is queried for a part at most once until that part expires, however many clients are
//! reading and whether or not they wait for the response.

use super::{month_name, services::Catalogue};
use crate::{prelude::*, service_search::ServiceIndex};
use axum::body::Bytes;
use jiff::civil::Date;
use okno_client::Client;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::{Duration, SystemTime},
};

/// The cache lifetime of office data, whose waiting times change by the minute. Services and statistics
/// rarely change within an hour, so they get the longer one below.
const OFFICES_TTL: Duration = Duration::from_secs(30);
const OTHERS_TTL: Duration = Duration::from_secs(300);
/// How long an expired response is served while the next one is fetched, and how long if that fails.
const STALE_SERVED: Duration = Duration::from_mins(10);
const STALE_KEPT: Duration = Duration::from_hours(1);
/// The delay before a node that failed to respond is queried again.
const FAILURE_TTL: Duration = Duration::from_secs(3);
/// The maximum number of cached parts: the published months, offices and services, plus room for the months
/// to roll over.
const PARTS_MAX: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// The statistics of the month that starts on this day. This variant sorts first, so the oldest month is
    /// evicted first.
    Statistics(Date),
    Offices,
    Services,
}

/// One cached response of the cluster, with the renderings made from it.
pub struct Edition {
    pub content: v1::GetPublicationResponse,
    until: SystemTime,
    /// The data files by name. Pages are short and depend on their query, so they are rendered for each request.
    files: Mutex<BTreeMap<String, Rendering>>,
    index: OnceLock<ServiceIndex>,
}

#[derive(Clone)]
pub struct Rendering {
    pub bytes: Bytes,
    /// The ETag, including its quotation marks. It is a hash of the bytes, so all nodes produce the same one.
    pub tag: String,
}

impl Rendering {
    pub fn of(text: String) -> Self {
        Self { tag: format!("\"{}\"", hex::encode(&Sha256::digest(&text)[..12])), bytes: text.into() }
    }
}

/// Entries expire by the wall clock, which also advances while the host is suspended. A clock that was set back ends them.
fn time_left(until: SystemTime) -> Duration {
    until.duration_since(SystemTime::now()).ok().filter(|left| *left <= OTHERS_TTL).unwrap_or_default()
}

impl Edition {
    pub fn fresh_for(&self) -> Duration {
        time_left(self.until)
    }

    /// Returns the services with their search index, which the first caller builds.
    pub fn catalogue(&self) -> Catalogue<'_> {
        let services = &self.content.services;
        Catalogue { services, index: self.index.get_or_init(|| ServiceIndex::of_services(services)) }
    }

    /// Returns a data file, calling `write` to create it once. `name` must be one of a fixed few.
    pub fn file(&self, name: &str, write: impl FnOnce(&v1::GetPublicationResponse) -> String) -> Rendering {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        files.entry(name.to_owned()).or_insert_with(|| Rendering::of(write(&self.content))).clone()
    }
}

#[derive(Default)]
struct Slot {
    /// The last good response.
    edition: Mutex<Option<Arc<Edition>>>,
    /// The time at which the node is queried again. The lock is held during the query.
    until: Arc<tokio::sync::Mutex<Option<SystemTime>>>,
}

impl Slot {
    /// Returns the last good response, unless it has been expired for longer than `grace`.
    fn within(&self, grace: Duration) -> Option<Arc<Edition>> {
        let edition = self.edition.lock().unwrap_or_else(PoisonError::into_inner).clone();
        edition
            .filter(|own| !own.fresh_for().is_zero() || own.until.elapsed().is_ok_and(|late| late <= grace))
    }
}

#[derive(Default)]
pub struct Cache(Mutex<BTreeMap<Part, Arc<Slot>>>);

impl Cache {
    /// Returns the cached data of a part, and refreshes it behind the caller if it has just expired. Returns `None` if the node
    /// has not responded for long.
    pub async fn edition(&self, client: &Client, part: Part) -> Option<Arc<Edition>> {
        let slot = {
            let mut slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            if slots.len() > PARTS_MAX {
                slots.pop_first();
            }
            slots.entry(part).or_default().clone()
        };
        let recent = slot.within(STALE_SERVED);
        let mut next = match slot.until.clone().try_lock_owned() {
            Ok(next) => next,
            Err(_) if recent.is_some() => return recent,
            Err(_) => slot.until.clone().lock_owned().await,
        };
        if next.is_some_and(|until| !time_left(until).is_zero()) {
            return slot.within(STALE_KEPT);
        }
        let (api_part, month, ttl) = match part {
            Part::Offices => (v1::PublicationPart::Offices, String::new(), OFFICES_TTL),
            Part::Services => (v1::PublicationPart::Services, String::new(), OTHERS_TTL),
            Part::Statistics(month) => (v1::PublicationPart::Figures, month_name(month), OTHERS_TTL),
        };
        let client = client.clone();
        // Run the query in its own task, so that a client who disconnects does not cancel it.
        let fetch = tokio::spawn(async move {
            let answer = client.call(v1::GetPublicationRequest { part: api_part.into(), month }).await;
            let answer = answer.inspect_err(|error| tracing::warn!(%error, ?part, "nothing to publish")).ok();
            let until = SystemTime::now() + if answer.is_some() { ttl } else { FAILURE_TTL };
            let edition = answer.map(|answer| {
                Arc::new(Edition {
                    content: answer.response,
                    until,
                    files: Mutex::default(),
                    index: OnceLock::new(),
                })
            });
            *next = Some(until);
            if edition.is_some() {
                *slot.edition.lock().unwrap_or_else(PoisonError::into_inner) = edition;
            }
            slot.within(STALE_KEPT)
        });
        if recent.is_some() { recent } else { fetch.await.ok().flatten() }
    }
}
