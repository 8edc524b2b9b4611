//! Calls the nodes of a world that has no clients, for the checks that stage one fault ([`crate::liveness`], [`crate::failover`]).

use crate::{clients::fixtures, node::Process, office::TaggedResult, port::CommandRequest, world::World};
use okno_cluster::limits::ms;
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
        let Self { w, hosts, .. } = self;
        let (timeout_ms, mut tags) = (ms(w.tune.limits().command), Vec::new());
        for live in hosts.iter_mut().filter_map(|host| host.process.as_mut()) {
            let (read, write) = (w.next_id(), w.next_id());
            live.read_until(w, read, live.now_ms(w) + timeout_ms);
            let (target, command) = fixtures::rename_office(write);
            let id = uuid::Builder::from_unix_timestamp_millis(w.true_ms().unsigned_abs(), &rng.r#gen());
            let request = CommandRequest {
                principal: fixtures::administrator(),
                workstation: String::new(),
                request_id: id.into_uuid(),
                attempt_number: 1,
                hash: [7; 32],
                target,
                command,
                timeout_ms,
            };
            live.command_tagged(w, write, request);
            tags.extend([(read, live.ix), (write, live.ix)]);
        }
        tags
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
