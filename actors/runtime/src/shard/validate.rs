//! Checks the invariants of a shard between two turns.

use super::{Item, Phase, Resident, Shard, TICKETS_MAX};
use okno_storage::{
    commit::EntityKey,
    validate::{Validity, require},
};

impl<H> Shard<H> {
    pub fn validate(&self) -> Validity {
        for (key, resident) in &self.entities {
            self.validate_resident(key, resident).map_err(|broken| format!("{key}: {broken}"))?;
        }
        let count = |is: fn(Phase) -> bool| self.entities.values().filter(|one| is(one.phase)).count();
        require(self.active == count(|phase| phase == Phase::Active), "the active entities are counted")?;
        let activated = count(|phase| !matches!(phase, Phase::Backoff { .. }));
        require(self.activations.len() == activated, "an entity has at most one activation")?;
        require(self.tickets.len() <= TICKETS_MAX, "the checks of leadership are bounded")?;
        self.validate_callers()
    }

    fn validate_resident(&self, key: &EntityKey, resident: &Resident<H>) -> Validity {
        let is_known = self.activations.get(&resident.activation) == Some(key);
        require(
            is_known != matches!(resident.phase, Phase::Backoff { .. }),
            "an activation is known until it has ended",
        )?;
        let is_settled = resident.in_flight.is_empty() && resident.held.is_empty();
        let is_current = self.term == Some(resident.term);
        match resident.phase {
            Phase::Loading => {
                require(is_current, "an entity loads only in the leader's term")?;
                require(is_settled && resident.deciding.is_empty(), "nothing is decided before the load")
            }
            Phase::Active => {
                require(is_current, "an actor runs only in the leader's term")?;
                require(resident.buffer.is_empty(), "no work waits for an active entity")
            }
            Phase::Leaving { .. } => require(resident.deciding.is_empty(), "a stopping actor has no work"),
            Phase::Passing { .. } | Phase::Backoff { .. } => {
                require(
                    is_settled && resident.deciding.is_empty(),
                    "an activation ends with all its work settled",
                )?;
                require(self.waiting.contains(key), "a waiting entity is polled")
            }
        }
    }

    /// Checks that every caller waits for exactly one unit of work, and so gets exactly one response.
    fn validate_callers(&self) -> Validity {
        let (mut requests, mut callers) = (Vec::new(), 0);
        for item in self.items() {
            callers += usize::from(item.caller.is_some());
            requests.extend(item.work.request().map(|request| &request.key));
        }
        let is_one_each =
            requests.len() == self.joins.len() && self.joins.keys().all(|key| requests.contains(&key));
        require(is_one_each, "the callers of a request share one unit of work")?;
        callers += self.joins.values().map(|join| join.callers.len()).sum::<usize>();
        require(self.callers == callers, "the callers are counted")
    }

    /// Yields all work that has not been answered.
    fn items(&self) -> impl Iterator<Item = &Item<H>> {
        let of_entities = self.entities.values().flat_map(|resident| {
            let proposed = resident.in_flight.iter().flatten().map(|(item, _)| item);
            let refused = resident.held.iter().map(|held| &held.item);
            resident.buffer.iter().chain(&resident.deciding).chain(proposed).chain(refused)
        });
        let rejected = self.tickets.values().flat_map(|check| &check.rejected).chain(&self.rejected);
        of_entities.chain(rejected.map(|rejection| &rejection.item))
    }
}
