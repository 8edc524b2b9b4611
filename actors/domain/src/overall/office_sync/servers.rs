//! Manages the generations of an office's server: inviting one, letting it join and attach, and fencing all
//! others.

use super::{HallOwner, OfficeSync, Pass, PassStatus, RESERVE, RESERVE_MAX, Server, Stage, Work};
use crate::{
    entity::{Refusal, TimerChange},
    exchange::{BodyRef, Content, sha256},
    mutants::{self, Fault},
    refusal::{
        FIELD_INVALID, OFFICE_INVITATION_WRONG, OFFICE_MACHINE_FENCED, OFFICE_MACHINE_UNKNOWN,
        OFFICE_UNKNOWN, refuse,
    },
    time::DAY_MS,
};
use uuid::Uuid;

/// How long an invitation is valid.
const INVITATION_MS: i64 = DAY_MS;
/// How long an admitted server may unlock its disk and sync, since its scans may take days. The admission
/// then expires, so nobody has to remember to revoke it.
const ADMISSION_MS: i64 = 7 * DAY_MS;
pub(super) const ADMISSION_TIMER: &str = "admission";
/// The maximum number of generations per office: a new server every month for eighty years.
const GENERATIONS_MAX: u64 = 1_000;
/// The size of a server's disk secret, in bytes.
const SECRET_BYTES: usize = 32;

impl Server {
    /// Returns true if the sync cursor (`told`) is known to be a position in the journal of the process that
    /// presents this pass. It may not be for an admitted server, since copies of its disk may have diverged.
    pub fn follows(&self, pass: &Pass) -> bool {
        !self.anew
            && (self.stage != Stage::Admitted || (self.starts, self.start) == (pass.starts, pass.start))
    }
}

impl OfficeSync {
    /// Checks a server's pass and returns the access that it grants.
    pub fn check_pass(&self, pass: &Pass) -> PassStatus {
        let proven = |server: &&Server| server.proof == sha256(&pass.machine);
        let Some(server) = self.server(pass.generation).filter(proven) else { return PassStatus::Fenced };
        match server.stage {
            Stage::GivenUp if mutants::is_active(Fault::HeedGivenUp) => PassStatus::Admitted,
            Stage::Invited | Stage::GivenUp => PassStatus::Fenced,
            // Accept any copy of the disk, because an administrator has examined it and wants its journal.
            Stage::Admitted => PassStatus::Admitted,
            Stage::InCharge if pass.starts > server.starts => PassStatus::Unattached,
            Stage::InCharge if (pass.starts, pass.start) == (server.starts, server.start) => {
                PassStatus::InCharge
            }
            Stage::InCharge => PassStatus::Fenced,
        }
    }
}

impl Work<'_> {
    pub(super) fn invite(&mut self, code: &[u8; 32], reserve: u32) -> Result<(), Refusal> {
        let office = self.sync.office();
        if self.context.directory.office(office).is_none() {
            return Err(refuse(OFFICE_UNKNOWN).with("office", office));
        }
        if reserve > RESERVE_MAX {
            return Err(refuse(FIELD_INVALID).with("reserve", format!("at most {RESERVE_MAX}")));
        }
        if self.root.generation >= GENERATIONS_MAX {
            return Err(refuse(FIELD_INVALID).with("generations", format!("at most {GENERATIONS_MAX}")));
        }
        self.fence();
        self.root.generation += 1;
        self.root.reserve = if reserve == 0 { RESERVE } else { reserve };
        self.put(Server {
            generation: self.root.generation,
            stage: Stage::Invited,
            since_ms: self.context.now_ms,
            proof: *code,
            starts: 0,
            start: Uuid::nil(),
            secret: None,
            knows: 0,
            told: 0,
            told_before: 0,
            told_ms: self.context.now_ms,
            anew: false,
        });
        Ok(())
    }

    pub(super) fn give_up(&mut self) -> Result<(), Refusal> {
        if !self.sync.servers().any(|server| server.stage != Stage::GivenUp) {
            return Err(refuse(OFFICE_MACHINE_UNKNOWN).with("office", self.sync.office()));
        }
        self.fence();
        Ok(())
    }

    /// Abandons every generation, and returns the hall to the cluster.
    fn fence(&mut self) {
        for server in self.sync.servers().filter(|server| server.stage != Stage::GivenUp) {
            self.put(Server { stage: Stage::GivenUp, since_ms: self.context.now_ms, ..server.clone() });
        }
        self.root.blocks.clear();
        self.return_hall(self.root.keeping == HallOwner::Office);
    }

    pub(super) fn admit(&mut self, generation: u64) -> Result<(), Refusal> {
        let joined = |server: &&Server| server.stage == Stage::GivenUp && server.secret.is_some();
        let server = self.sync.server(generation).filter(joined).ok_or_else(|| {
            refuse(OFFICE_MACHINE_UNKNOWN)
                .with("generation", generation.to_string())
                .with("expected", "one that has joined and was given up")
        })?;
        self.put(Server {
            stage: Stage::Admitted,
            since_ms: self.context.now_ms,
            anew: true,
            ..server.clone()
        });
        self.end_admissions(Some(self.context.now_ms + ADMISSION_MS));
        Ok(())
    }

    /// Abandons the servers whose admission has expired, and sets the timer for the next expiry, which may be
    /// `new_end_ms`.
    pub(super) fn end_admissions(&mut self, new_end_ms: Option<i64>) {
        let (now_ms, mut ends) = (self.context.now_ms, Vec::from_iter(new_end_ms));
        for server in self.sync.servers().filter(|server| server.stage == Stage::Admitted) {
            match server.since_ms + ADMISSION_MS {
                end_ms if end_ms > now_ms => ends.push(end_ms),
                _ => self.put(Server { stage: Stage::GivenUp, since_ms: now_ms, ..server.clone() }),
            }
        }
        let timer = |due_ms| TimerChange::Set { name: ADMISSION_TIMER.to_owned(), due_ms };
        self.timers.extend(ends.into_iter().min().map(timer));
    }

    pub(super) fn claim(&mut self, code: &[u8; 32], pass: &Pass, secret: &Content) -> Result<(), Refusal> {
        let (now_ms, proof) = (self.context.now_ms, sha256(&pass.machine));
        if self.sync.in_charge().is_some_and(|server| server.proof == proof) {
            // This is a retry of a claim whose reply was lost.
            return Ok(());
        }
        let invited = |server: &&Server| {
            server.stage == Stage::Invited
                && server.proof == *code
                && now_ms < server.since_ms + INVITATION_MS
        };
        let server = self.sync.server(self.root.generation).filter(invited);
        let server = server.ok_or_else(|| refuse(OFFICE_INVITATION_WRONG))?;
        if secret.0.len() != SECRET_BYTES {
            return Err(refuse(FIELD_INVALID).with("secret", format!("{SECRET_BYTES} bytes")));
        }
        self.put(Server {
            stage: Stage::InCharge,
            since_ms: now_ms,
            proof,
            starts: pass.starts,
            start: pass.start,
            secret: Some(BodyRef::of(self.context.this, server.generation, secret)),
            ..server.clone()
        });
        self.want_numbers();
        Ok(())
    }

    pub(super) fn attach(&mut self, pass: &Pass, written: Option<u64>, knows: u32) -> Result<(), Refusal> {
        let status = self.sync.check_pass(pass);
        let server = self.sync.server(pass.generation).filter(|_| status != PassStatus::Fenced);
        let server = server.ok_or_else(|| refuse(OFFICE_MACHINE_FENCED))?;
        if status == PassStatus::Admitted {
            return Ok(());
        }
        // Compare the server's journal with the cursor as of this process's first attach, not the current
        // one. A delayed attach request may arrive after entries that were written later have been synced.
        let synced_before = if status == PassStatus::Unattached { server.told } else { server.told_before };
        if written.is_some_and(|written| written < synced_before) {
            // The server runs from an old disk image and would reuse sequences and case numbers.
            self.fence();
            return Ok(());
        }
        // Record the server's feature level only once it has unlocked its disk and so runs the office. A
        // process that is still joining attaches only to get the disk secret.
        let knows = if written.is_some() { knows } else { server.knows };
        self.put(Server {
            starts: pass.starts,
            start: pass.start,
            knows,
            told_before: synced_before,
            ..server.clone()
        });
        // After a restore, the cluster allocates its blocks again in another series. The earlier blocks
        // remain valid.
        self.want_numbers();
        Ok(())
    }
}
