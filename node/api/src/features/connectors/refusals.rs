//! The connectors that this node has recently refused. A connector retries forever, so without this list nobody would
//! learn that it does no work.

use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// How long a refusal is remembered. The SDK retries at least every ten seconds.
const REMEMBERED_FOR: Duration = Duration::from_secs(30);
/// The maximum number of remembered refusals. It is more than one alarm can list.
const REFUSALS_MAX: usize = 64;

/// The id of a connector, and the channel that refused it. The channel is `None` if the connector's grant did.
pub type Refused = (String, Option<String>);

#[derive(Default)]
pub struct Refusals(Mutex<BTreeMap<Refused, Instant>>);

impl Refusals {
    pub fn note(&self, connector: &str, channel: Option<&str>) {
        let (mut refusals, key) = (self.0.lock(), (connector.to_owned(), channel.map(str::to_owned)));
        if refusals.len() < REFUSALS_MAX || refusals.contains_key(&key) {
            refusals.insert(key, Instant::now());
        }
    }

    /// Forgets the refusals that are old at `now`, and returns the others.
    pub fn recent(&self, now: Instant) -> Vec<Refused> {
        let mut refusals = self.0.lock();
        refusals.retain(|_, at| now.saturating_duration_since(*at) < REMEMBERED_FOR);
        refusals.keys().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_bounded_and_forgotten() {
        let (refusals, began) = (Refusals::default(), Instant::now());
        for number in 0..REFUSALS_MAX * 2 {
            refusals.note("smev-4", Some(&number.to_string()));
        }
        assert_eq!(refusals.recent(began).len(), REFUSALS_MAX);
        assert!(refusals.recent(Instant::now() + REMEMBERED_FOR).is_empty());
    }
}
