//! Calls the nodes of a world that has no clients, for the checks that stage one fault ([`crate::liveness`], [`crate::failover`],
//! [`crate::flood`]).

use crate::{clients::fixtures, node::Process, office::TaggedResult, port::CommandRequest, world::World};
use okno_cluster::limits::ms;
use okno_domain::{
    entity::{EntityRef, Principal},
    registry::AnyCommand,
};
use okno_runtime::call::CallResult;
use rand::Rng;
use rand_chacha::ChaCha8Rng;

/// The numbers of reads and writes that succeeded on one node.
pub type Served = (usize, usize);

impl World {
    pub(crate) fn processes(&self) -> impl Iterator<Item = &Process> {
        self.hosts.iter().filter_map(|host| host.process.as_ref())
    }

    pub(crate) fn pass(&mut self, span_us: u64) {
        let until = self.w.now + span_us;
        while self.w.now < until {
            self.step();
        }
    }

    /// Sends a read and a write to every running node, and returns their tags with their nodes.
    pub(crate) fn call_all(&mut self, rng: &mut ChaCha8Rng) -> Vec<(u64, usize)> {
        let (timeout_ms, mut tags) = (ms(self.w.tune.limits().command), Vec::new());
        for node in 0..self.hosts.len() {
            let Some(live) = self.hosts[node].process.as_mut() else { continue };
            let read = self.w.next_id();
            let deadline_ms = live.now_ms(&self.w) + timeout_ms;
            live.read_until(&mut self.w, read, deadline_ms);
            let write =
                self.command(node, fixtures::administrator(), fixtures::rename_office(read), timeout_ms, rng);
            tags.extend([(read, node), (write, node)]);
        }
        tags
    }

    /// Sends a command to a node, and returns its tag. A node that does not run never answers.
    pub(crate) fn command(
        &mut self,
        node: usize,
        principal: Principal,
        (target, command): (EntityRef, AnyCommand),
        timeout_ms: u64,
        rng: &mut ChaCha8Rng,
    ) -> u64 {
        let tag = self.w.next_id();
        let id = uuid::Builder::from_unix_timestamp_millis(self.w.true_ms().unsigned_abs(), &rng.r#gen());
        let request = CommandRequest {
            principal,
            workstation: String::new(),
            request_id: id.into_uuid(),
            attempt_number: 1,
            hash: [7; 32],
            target,
            command,
            timeout_ms,
        };
        if let Some(live) = self.hosts[node].process.as_mut() {
            live.command_tagged(&mut self.w, tag, request);
        }
        tag
    }

    /// Takes the results of these calls, and counts each node's successes.
    pub(crate) fn count_served(&mut self, tags: &[(u64, usize)]) -> Vec<Served> {
        let mut served = vec![(0, 0); self.hosts.len()];
        for (tag, result) in self.w.tagged_results.drain(..) {
            match (tags.iter().find(|(own, _)| *own == tag), result) {
                (Some((_, node)), TaggedResult::Read(true)) => served[*node].0 += 1,
                (Some((_, node)), TaggedResult::Command(CallResult::Done { .. })) => served[*node].1 += 1,
                _ => {}
            }
        }
        served
    }
}
