//! Counts which services an office's visitors ask for, so that its kiosks offer those first.

use crate::{error::PageResult, screens::lists::every, visit::Device};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The lifetime of an office's counts. Buttons do not move under a visitor's finger at every new ticket.
const TTL: Duration = Duration::from_secs(15 * 60);
/// The number of offices whose counts are cached.
const OFFICES_MAX: usize = 1_024;

/// The number of tickets in an office's queue, served ones included, by the code of their service.
pub type Counts = BTreeMap<String, usize>;

#[derive(Default)]
pub struct Demand(Mutex<BTreeMap<String, (Instant, Arc<Counts>)>>);

impl Demand {
    /// Returns an office's counts. They are empty if the tickets cannot be read, because a kiosk works without them.
    pub async fn of(&self, device: &Device, office: &str) -> Arc<Counts> {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(office).cloned();
        if let Some((_, counts)) = known.filter(|(read, _)| read.elapsed() < TTL) {
            return counts;
        }
        let counts = Arc::new(count(device, office).await.unwrap_or_default());
        let mut offices = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if offices.len() >= OFFICES_MAX {
            offices.pop_first();
        }
        offices.insert(office.to_owned(), (Instant::now(), counts.clone()));
        counts
    }
}

async fn count(device: &Device, office: &str) -> PageResult<Counts> {
    let mut counts = Counts::new();
    for ticket in every!(device.call, ListTicketsRequest { office: office.to_owned() }, tickets) {
        *counts.entry(ticket.service).or_default() += 1;
    }
    Ok(counts)
}
