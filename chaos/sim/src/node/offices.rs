//! The node side of the office simulation: commands through the gateway, ReadIndex requests, and production's
//! [`Source`] over the node's store. Results are returned to the world by tag ([`crate::office`]).

use super::{Phase, Process, gateway::CallSource};
use crate::{core::Core, port::CommandRequest};
use okno_cluster::core::event::{Event, ReadId, ReadRequest};
use okno_domain::entity::Origin;
use okno_runtime::{office::Source, query::Snapshot};
use okno_storage::error::StorageError;
use std::sync::atomic::Ordering;

impl Process {
    pub fn serves(&self) -> bool {
        self.phase == Phase::Serving
    }

    pub fn command_tagged(&mut self, w: &mut Core, tag: u64, request: CommandRequest) {
        let CommandRequest {
            principal,
            workstation,
            request_id,
            attempt_number,
            hash,
            target,
            command,
            timeout_ms,
        } = request;
        let (origin, deadline_ms) = (Origin { principal, workstation }, self.now_ms(w) + timeout_ms);
        self.call(
            w,
            CallSource::Office(tag),
            origin,
            (request_id, hash),
            &target,
            command,
            attempt_number,
            deadline_ms,
        );
    }

    /// Starts a ReadIndex request, with a tag from [`Core::next_id`]. Returns false if too many reads are
    /// open.
    pub fn read_tagged(&mut self, w: &mut Core, tag: u64) -> bool {
        if self.reads_open >= w.tune.reads_max {
            return false;
        }
        self.read_until(w, tag, self.read_deadline_ms(w));
        true
    }

    pub fn read_until(&mut self, w: &mut Core, tag: u64, deadline_ms: u64) {
        self.reads_open += 1;
        self.push(w, Event::Read(ReadRequest { id: ReadId::Call(tag), deadline_ms }));
    }

    /// Calls `read` with a [`Source`] for the office over the node's current state.
    pub fn source<T>(
        &self,
        w: &Core,
        office: &str,
        read: impl FnOnce(&Source<'_>) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let (snapshot, world) = (Snapshot::of(self.reader.view())?, self.worlds.current()?);
        read(&Source {
            snapshot: &snapshot,
            directory: &world.directory,
            owners: &self.owners,
            office,
            origin: self.generation.load(Ordering::Relaxed),
            now_ms: self.wall_ms(w),
        })
    }
}
