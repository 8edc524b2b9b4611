//! Signs and commits checkpoints of the journal: the leader on a schedule, and any node when a proof needs one.

use super::journal::Range;
use crate::{backend::not_applied, failure::Failure, node_backend::NodeBackend};
use okno_cluster::api::Proposer;
use okno_domain::{entity::RefusalClass, level};
use okno_infra::{
    alarms::{Duty, Outcome, kinds},
    tls::Side,
};
use okno_proof::{Base64, Checkpoint, LogHead, Signed, SigningKey, Time};
use okno_runtime::{
    call::SystemResult,
    checkpoints::{self, CheckpointNote},
};
use okno_settings::{between, section};
use okno_storage::{error::StorageError, priority, state::StateView};
use parking_lot::Mutex;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The maximum number of rows in one checkpoint. A proof reads all of them again.
const ROWS_MAX: u64 = 8_192;
/// The interval at which the leader checks whether a checkpoint is due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A node that has just started has more urgent work, so it waits this long before a scheduled checkpoint.
const SETTLE: Duration = Duration::from_secs(600);
/// The time limit for one scheduled checkpoint, and the pause after a failed one.
const ATTEMPT: Duration = Duration::from_secs(30);
/// A backlog, such as the whole journal after an upgrade, takes one part in this many of a thread's time.
const BACKLOG_SHARE: u32 = 4;
const DUTY: Duty =
    Duty { alarm: kinds::CHECKPOINTS_FAIL, patience: Duration::from_secs(300), ..Duty::new("checkpoints") };
/// The maximum size of a GOST signature that is stored, which keeps a list of checkpoints within a gRPC message.
const GOST_BYTES_MAX: usize = 64 * 1024;

section! {
    /// Signed checkpoints of the journal, which prove a case's history to an outsider (docs/operator/proof.md).
    pub struct ProofSection {
        /// How often the leader signs the new rows of the journal. An export of a history signs them sooner.
        every: Duration = Duration::from_secs(3_600),
            between(Duration::from_secs(1), Duration::from_secs(24 * 3_600));
        /// The name of a key in the signer (`signer.socket`) that also signs each checkpoint. If empty, only the key
        /// of `clients.tls` does.
        signer_key: String = String::new();
    }
}

pub struct Notary {
    settings: ProofSection,
    /// The client listener, whose certificate and key sign.
    side: Arc<Side>,
    /// Held while this node makes a checkpoint.
    turn: tokio::sync::Mutex<()>,
    /// The reason why this node's last checkpoint lacks its GOST signature.
    without_gost: Mutex<Option<String>>,
}

pub(super) fn view(backend: &NodeBackend) -> StateView {
    backend.cluster.state().view()
}

pub(super) fn signed(note: CheckpointNote) -> Signed {
    Signed {
        text: note.text,
        signature: Base64(note.signature),
        certificates: note.certificates.into_iter().map(Base64).collect(),
        gost: note.gost.map(Base64),
    }
}

pub(super) fn signing_failure(error: &okno_proof::Error) -> Failure {
    let (russian, english) = (format!("Сервер не может подписать: {error}"), format!("cannot sign: {error}"));
    Failure::refused(RefusalClass::FailedPrecondition, "PROOF_UNSIGNED", &russian, &english)
}

fn behind(detail: String) -> Failure {
    Failure::not_applied("CHECKPOINTS_BEHIND", Duration::from_secs(1), detail)
}

/// Returns the index of the last row that has a checkpoint.
fn covered(backend: &NodeBackend) -> Result<u64, Failure> {
    let newest = backend.blocking_read(|| checkpoints::newest(&view(backend)))?;
    Ok(newest.map_or(0, |newest| newest.note.last))
}

/// Builds the checkpoint that follows the newest one.
fn next_checkpoint(backend: &NodeBackend) -> Result<Checkpoint, StorageError> {
    let (view, status, generation) = (view(backend), backend.cluster.status(), backend.cluster.origin().0);
    let before = checkpoints::newest(&view)?.map(|newest| newest.note);
    let (number, first) = before.as_ref().map_or((1, 1), |before| (before.number + 1, before.last + 1));
    let last = view.position()?.index.min(first + ROWS_MAX - 1);
    let range = Range::read(&view, first, last)?;
    let mut security_logs = Vec::new();
    for member in &status.members {
        let head = backend.query.trail_head(member.id)?.filter(|head| head.generation == generation);
        security_logs.extend(head.map(|head| LogHead {
            node: head.node,
            sequence: head.sequence,
            sha256: head.hash,
        }));
    }
    Ok(Checkpoint {
        number,
        previous: before.map(|before| signed(before).hash()),
        cluster: status.cluster.to_string(),
        generation,
        signed_at: Time(backend.platform.now_ms()),
        first,
        last,
        root: range.root(),
        restored_after: range.restored_after,
        security_logs,
    })
}

impl Notary {
    pub fn new(settings: ProofSection, side: Arc<Side>) -> Arc<Self> {
        Arc::new(Self { settings, side, turn: tokio::sync::Mutex::new(()), without_gost: Mutex::new(None) })
    }

    /// Returns the key of the certificate that is in force now.
    pub(super) fn key(&self) -> Result<SigningKey, Failure> {
        let material = self.side.active().material.clone();
        SigningKey::new(material.chain(), &material.key()).map_err(|error| signing_failure(&error))
    }

    /// Makes checkpoints until the row at `index` has one, and this node has applied it.
    pub(super) async fn cover(
        &self,
        backend: &NodeBackend,
        index: u64,
        deadline: Instant,
    ) -> Result<(), Failure> {
        loop {
            let reached = covered(backend)?;
            if reached >= index {
                return Ok(());
            }
            let late = || behind(format!("checkpoints have reached row {reached} of {index}"));
            if Instant::now() >= deadline {
                return Err(late());
            }
            let step = self.advance(backend, index, deadline);
            tokio::time::timeout_at(deadline.into(), step).await.map_err(|_| late())??;
        }
    }

    /// Commits the next checkpoint, unless the row at `index` has one by now.
    async fn advance(&self, backend: &NodeBackend, index: u64, deadline: Instant) -> Result<(), Failure> {
        let _turn = self.turn.lock().await;
        let caught_up = backend.platform.read_index(deadline).await;
        caught_up.map_err(|error| behind(error.to_string()))?;
        if covered(backend)? >= index {
            return Ok(());
        }
        let checkpoint = backend.blocking_read(|| priority::run_low(|| next_checkpoint(backend)))?;
        let Signed { text, signature, certificates, .. } =
            self.key()?.sign(&checkpoint).map_err(|error| signing_failure(&error))?;
        let gost = self.gost(backend, &text, deadline).await;
        let note = CheckpointNote {
            number: checkpoint.number,
            last: checkpoint.last,
            text,
            signature: signature.0,
            certificates: certificates.into_iter().map(|certificate| certificate.0).collect(),
            gost,
        };
        let op =
            note.op().ok_or_else(|| Failure::Internal { detail: "a checkpoint exceeds a commit".into() })?;
        match backend.internal_system(op, deadline).await {
            // After a refusal, another node's checkpoint has this number. The caller looks at the journal again.
            SystemResult::Done { .. } | SystemResult::Unknown { .. } => Ok(()),
            SystemResult::Refused(refusal) if refusal.reason == checkpoints::OUT_OF_TURN => Ok(()),
            SystemResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            SystemResult::NotApplied { reason, retry_after_ms } => Err(not_applied(reason, retry_after_ms)),
        }
    }

    /// Has the signer sign the text too. A checkpoint does not wait for a signer that fails: the next GOST signature
    /// covers it through the hash of the previous checkpoint.
    async fn gost(&self, backend: &NodeBackend, text: &str, deadline: Instant) -> Option<Vec<u8>> {
        let key = Some(&self.settings.signer_key).filter(|key| !key.is_empty())?;
        let within = deadline.saturating_duration_since(Instant::now()) / 2;
        let outcome = match &backend.signer {
            None => Err("signer.socket is not set".to_owned()),
            Some(signer) => match tokio::time::timeout(within, signer.sign_cms(key, text.as_bytes())).await {
                Ok(Ok(signature)) if signature.len() <= GOST_BYTES_MAX => Ok(signature),
                Ok(Ok(signature)) => Err(format!("the signature has {} bytes", signature.len())),
                Ok(Err(error)) => Err(error.to_string()),
                Err(_) => Err("the signer did not respond in time".to_owned()),
            },
        };
        *self.without_gost.lock() = outcome
            .as_ref()
            .err()
            .map(|reason| format!("the last checkpoint has no GOST signature: {reason}"));
        outcome.ok()
    }

    /// Returns true if the leader must sign the new rows now. After a restore it does so at once, because the
    /// checkpoint states where the journal was continued.
    fn is_due(&self, backend: &NodeBackend, running: Duration) -> Result<bool, Failure> {
        let settled = running >= SETTLE.min(self.settings.every);
        let Some(newest) = backend.blocking_read(|| checkpoints::newest(&view(backend)))? else {
            return Ok(settled);
        };
        let age = u64::try_from(backend.wall_ms() - newest.time_ms).unwrap_or_default();
        let unfinished = newest.index - newest.note.last > ROWS_MAX;
        let content = signed(newest.note).read::<Checkpoint>();
        let restored = content.is_ok_and(|content| content.generation != backend.cluster.origin().0);
        Ok(restored || settled && (unfinished || Duration::from_millis(age) >= self.settings.every))
    }

    async fn sign_if_due(&self, backend: &NodeBackend, running: Duration) -> Result<(), Failure> {
        if !self.is_due(backend, running)? {
            return Ok(());
        }
        let index = backend.platform.applied_index();
        while backend.cluster.role().leading_term().is_some() && covered(backend)? < index {
            let begun = Instant::now();
            self.advance(backend, index, begun + ATTEMPT).await?;
            backend.alarms.sleep(DUTY, begun.elapsed() * (BACKLOG_SHARE - 1)).await;
        }
        Ok(())
    }

    /// Makes the scheduled checkpoints while this node leads, until it stops.
    pub async fn run(self: Arc<Self>, backend: Arc<NodeBackend>) {
        let work = async {
            let started = Instant::now();
            loop {
                backend.alarms.progress(DUTY);
                let leads = backend.cluster.role().leading_term().is_some()
                    && level::allows(backend.platform.level(), level::LIFE_CYCLE);
                let outcome =
                    if leads { self.sign_if_due(&backend, started.elapsed()).await } else { Ok(()) };
                let (outcome, pause) = match outcome {
                    Ok(()) if !leads => (Outcome::Idle, POLL_INTERVAL),
                    Ok(()) => (
                        self.without_gost.lock().clone().map_or(Outcome::Done, Outcome::Paused),
                        POLL_INTERVAL,
                    ),
                    Err(failure) => (Outcome::Failed(failure.to_string()), ATTEMPT),
                };
                backend.alarms.report(DUTY, outcome);
                tokio::time::sleep(pause).await;
            }
        };
        backend.stop.run_until_cancelled(work).await;
    }
}
