//! The leader's leases for office servers. The code is pure: it takes contact reports and the time, and
//! returns the offices that have fallen silent.
//!
//! Invariants:
//! - A server gets a full lease when the ledger first expects it, that is, from every new leader and after
//!   every reconnection.
//! - A ledger that was not polled for [`LOOK_WITHIN_MS`] may have missed reports, so it renews all leases.

use super::LEASE_MS;
use crate::attendance::LOOK_WITHIN_MS;
use okno_domain::office_sync::{Command, Keeping, Outpost};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A node's report that it had contact with an office's active server `ago_ms` ago.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heard {
    pub office: String,
    pub generation: u64,
    pub ago_ms: u64,
}

#[derive(Debug, Clone, Copy)]
struct Lease {
    generation: u64,
    reunions: u64,
    heard_ms: u64,
}

/// The leader's table of office server leases. It holds only the offices seen in the last poll. Times are
/// monotonic milliseconds.
#[derive(Debug, Default)]
pub struct Ledger {
    term: u64,
    looked_ms: u64,
    leases: BTreeMap<String, Lease>,
}

impl Ledger {
    /// Renews an office's lease from a contact report. A server without a lease is ignored; it gets a full
    /// one once it is expected.
    pub fn hear(&mut self, heard: &Heard, now_ms: u64) {
        let lease = self.leases.get_mut(&heard.office).filter(|lease| lease.generation == heard.generation);
        if let Some(lease) = lease {
            lease.heard_ms = lease.heard_ms.max(now_ms.saturating_sub(heard.ago_ms));
        }
    }

    /// Checks the leases of all offices. The leader of `term` calls it about twice a second. Returns a
    /// `Lapse` command with the office code for each silent server, and repeats it until it is applied.
    /// `wall_ms` is Unix time.
    pub fn look<'a>(
        &mut self,
        term: u64,
        outposts: impl IntoIterator<Item = &'a Outpost>,
        now_ms: u64,
        wall_ms: i64,
    ) -> Vec<(String, Command)> {
        let mut before = std::mem::take(&mut self.leases);
        if term != self.term || now_ms.saturating_sub(self.looked_ms) > LOOK_WITHIN_MS {
            before.clear();
        }
        (self.term, self.looked_ms) = (term, now_ms);
        let mut lapses = Vec::new();
        for outpost in outposts.into_iter().filter(|outpost| outpost.head().keeping == Keeping::Cluster) {
            // A server that has only joined has no replica yet, so it could not run the hall.
            let Some(machine) = outpost.in_charge().filter(|machine| machine.knows != 0) else { continue };
            let (generation, reunions) = (machine.generation, outpost.head().reunions);
            let lease = before
                .remove(outpost.office())
                .filter(|lease| (lease.generation, lease.reunions) == (generation, reunions))
                .unwrap_or(Lease { generation, reunions, heard_ms: now_ms });
            let silent_ms = now_ms.saturating_sub(lease.heard_ms);
            if silent_ms >= LEASE_MS {
                let since_ms = wall_ms.saturating_sub_unsigned(silent_ms);
                lapses.push((outpost.office().to_owned(), Command::Lapse { generation, reunions, since_ms }));
            }
            self.leases.insert(outpost.office().to_owned(), lease);
        }
        lapses
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::{
        entity::Entity,
        office_sync::{Machine, Part, Root, Stage},
    };

    fn outpost(knows: u32, reunions: u64, keeping: Keeping) -> Outpost {
        let machine = Machine {
            generation: 2,
            stage: Stage::InCharge,
            since_ms: 0,
            proof: [0; 32],
            starts: 1,
            start: uuid::Uuid::nil(),
            secret: None,
            knows,
            told: 0,
            told_before: 0,
            told_ms: 0,
            anew: false,
        };
        let root = Root { generation: 2, reunions, keeping, ..Root::default() };
        Outpost::load("tikhaya", root, vec![(String::new(), Part::Machine(machine.into()))])
    }

    /// Polls every 500 ms and returns the time of the first `Lapse` command.
    fn lapses_at(ledger: &mut Ledger, term: u64, outpost: &Outpost, from_ms: u64) -> Option<u64> {
        (from_ms..from_ms + 20_000).step_by(500).find(|now| !ledger.look(term, [outpost], *now, 0).is_empty())
    }

    #[test]
    fn silence_counts_from_the_last_word_of_the_machine_in_charge() {
        let (mut ledger, linked) = (Ledger::default(), outpost(8, 3, Keeping::Cluster));
        assert_eq!(ledger.look(1, [&linked], 0, 0), []);
        let heard = |generation, ago_ms| Heard { office: "tikhaya".into(), generation, ago_ms };
        ledger.hear(&heard(2, 500), 1_500);
        ledger.hear(&heard(2, 1_400), 1_600);
        ledger.hear(&heard(1, 0), 2_000);
        assert_eq!(lapses_at(&mut ledger, 1, &linked, 2_000), Some(1_000 + LEASE_MS));
        let lapse = Command::Lapse { generation: 2, reunions: 3, since_ms: 94_500 };
        assert_eq!(ledger.look(1, [&linked], 6_500, 100_000), [("tikhaya".to_owned(), lapse)]);
    }

    #[test]
    fn a_new_leader_a_reunion_and_a_leader_that_stood_still_grant_a_full_lease() {
        let (mut ledger, linked) = (Ledger::default(), outpost(8, 0, Keeping::Cluster));
        assert_eq!(lapses_at(&mut ledger, 1, &linked, 0), Some(LEASE_MS));
        assert_eq!(lapses_at(&mut ledger, 2, &linked, 5_500), Some(5_500 + LEASE_MS));
        assert_eq!(lapses_at(&mut ledger, 2, &linked, 20_000), Some(20_000 + LEASE_MS));
        assert_eq!(
            lapses_at(&mut ledger, 2, &outpost(8, 1, Keeping::Cluster), 25_500),
            Some(25_500 + LEASE_MS)
        );
    }

    #[test]
    fn nothing_lapses_that_is_alone_already_or_has_only_joined() {
        for outpost in [outpost(8, 0, Keeping::Office), outpost(0, 0, Keeping::Cluster)] {
            assert_eq!(lapses_at(&mut Ledger::default(), 1, &outpost, 0), None);
        }
    }
}
