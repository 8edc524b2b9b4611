//! Repeats the ledger's erasures after a restore or recovery, by ordinary commits, and purges this node's disk. The node
//! serves no client until they and the steps of [`after_restore`] are done, and takes no backup until the purge is.
//!
//! A promoted standby repeats only the few erasures that its data lacks, and leaves the purge to its usual time.
//!
//! Each node works through its own list, so none depends on another's. Erasing an erased record changes nothing, so the
//! work can also start over after a crash.

use crate::tasks::after_restore::{self, Withdrawal};
use futures::{StreamExt, TryStreamExt, stream};
use okno_api::{
    failure::{Failure, Language},
    node_backend::NodeBackend,
};
use okno_cluster::api::Proposer;
use okno_domain::{
    case::Case,
    directory::Directory,
    entity::{EntityRef, Kind, Principal},
    erasure::{Ground, Order, Tombstone},
    level, privacy,
};
use okno_infra::{
    alarms::{Alarms, kinds},
    error_chain,
};
use okno_ops::backup::{Observer, verify};
use okno_ops::{
    backup::{
        BackupError,
        ledger::{Erased, Ledger, Pending},
        target::{Place, Target},
    },
    standby::local::Promoted,
};
use okno_runtime::{CallResult, SystemResult, personal::Personal, work::entity_ref};
use okno_storage::{
    commit::{EntityKey, SystemOp},
    error::StorageError,
};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::task::{JoinHandle, spawn_blocking};
use tokio_util::sync::CancellationToken;

/// The number of erasures in flight.
const CONCURRENT: usize = 32;
/// How long an attempt waits for other entities to act on the erasures, and how many quarantined ones it then releases.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(15);
const RELEASES_MAX: usize = 100;
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// The interval at which a serving node looks for erasures that it could not read before.
const LATE_INTERVAL: Duration = Duration::from_secs(10);
/// The number of those looks that may fail in a row without an alarm.
const LATE_FAILURES_MAX: u32 = 2;
/// The number of failed purges after which the node serves anyway. It then tries again every [`PURGE_RETRY_AFTER`].
const PURGES_MAX: u32 = 2;
const PURGE_RETRY_AFTER: Duration = Duration::from_secs(3_600);
/// How long the work may take before an alarm says what the node waits for. A new cluster first elects a leader.
const ALARM_AFTER: Duration = Duration::from_secs(20);

/// A backup target of this node, whose ledger may be newer than the one that the restore read.
struct Source {
    place: Place,
    /// An attempt to open the target that has not ended. A hung target thus occupies only one thread.
    opening: Option<JoinHandle<Result<Target, BackupError>>>,
    is_read: bool,
    /// How long the target may take to respond before the node goes on without it. A later answer still counts.
    wait: Duration,
}

pub struct Repeat {
    backend: Arc<NodeBackend>,
    pending: Pending,
    sources: Vec<Source>,
    /// True once any ledger has been read.
    has_ledger: bool,
    /// True while the pending erasures are all repeated and purged.
    is_clean: bool,
    failed_purges: u32,
    /// What the verification has found, with the way out. Only a restart repeats it.
    damage: Option<String>,
    /// True once access is withdrawn again, and (`asked`) once no channel has to ask again.
    withdrawn: bool,
    asked: bool,
    /// After a switchover without loss, the generation whose retention terms go on.
    terms_of: Option<u64>,
    /// Cancelled when the node may take backups.
    done: CancellationToken,
    /// Cancelled when the node may serve, which is no later.
    pub open: CancellationToken,
    /// Cancelled when the node may archive its log, which is no later than that. So whatever a restore finds in the archive
    /// has the withdrawals in it.
    pub archives: CancellationToken,
}

struct Stoppable(CancellationToken);

impl Observer for Stoppable {
    fn step(&self, _: &'static str) -> Result<(), BackupError> {
        if self.0.is_cancelled() { Err(BackupError::Stopped) } else { Ok(()) }
    }
}

fn text(failure: &Failure) -> String {
    failure.status(Language::English).message().to_owned()
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, String> {
    spawn_blocking(work).await.map_err(|error| error.to_string())?.map_err(|error| error_chain(&error))
}

/// Builds the order that repeats an erasure. The ledger has no reason, so the order gives the first erasure's day.
fn order(erased: Erased, directory: &Directory) -> Order {
    Order::repeat(Tombstone {
        record: serde_json::from_value(erased.summary).unwrap_or_default(),
        act: erased.act,
        ground: [Ground::Term, Ground::Request]
            .into_iter()
            .find(|ground| ground.name() == erased.ground)
            .unwrap_or(Ground::Restore),
        reason: format!(
            "прежде уничтожено {}",
            privacy::day_of(erased.at_ms, directory).strftime("%d.%m.%Y")
        ),
        at_ms: erased.at_ms,
        by: Principal { kind: "node".to_owned(), id: String::new() },
    })
}

impl Source {
    /// Copies the ledger's new files to `pending`. The inner error says why the target is unavailable, and the outer
    /// one why its ledger is unusable.
    async fn read(&mut self, pending: &Pending, genesis: [u8; 32]) -> Result<Result<(), String>, String> {
        let place = self.place.clone();
        let opening = self.opening.get_or_insert_with(|| spawn_blocking(move || Target::open(place)));
        let Ok(opened) = tokio::time::timeout(self.wait, opening).await else {
            return Ok(Err(format!("{} does not respond", self.place.root().display())));
        };
        self.opening = None;
        let target = match opened.map_err(|error| error.to_string())? {
            Ok(target) => target,
            Err(error) => return Ok(Err(error_chain(&error))),
        };
        let pending = pending.clone();
        blocking(move || pending.add(&Ledger::on(&target, &genesis))).await.map(|_| Ok(()))
    }
}

impl Repeat {
    pub fn new(
        backend: Arc<NodeBackend>,
        pending: Pending,
        places: Vec<Place>,
        wait: Duration,
        done: CancellationToken,
    ) -> Self {
        let sources: Vec<_> =
            places.into_iter().map(|place| Source { place, opening: None, is_read: false, wait }).collect();
        // A node without a target has no ledger to wait for.
        let has_ledger = pending.origin.has_ledger || sources.is_empty();
        let open = done.child_token();
        Self {
            backend,
            pending,
            sources,
            has_ledger,
            is_clean: false,
            failed_purges: 0,
            damage: None,
            withdrawn: false,
            asked: false,
            terms_of: None,
            archives: open.child_token(),
            open,
            done,
        }
    }

    /// Spares the authorities repeated requests if the data lacks none of their answers, as after a switchover.
    /// It lacks no hold either, so the retention terms of the former `generation` go on.
    pub fn lossless(self, lossless: bool, generation: Option<u64>) -> Self {
        Self { asked: lossless, terms_of: generation.filter(|_| lossless), ..self }
    }

    /// Works until the erasures are repeated or the node stops.
    pub async fn run(mut self, alarms: Arc<Alarms>) {
        let (stop, state) = (
            self.backend.stop.clone(),
            parking_lot::Mutex::new(
                "they are being repeated, or the data is being verified or purged".to_owned(),
            ),
        );
        let work = async {
            while let Err(reason) = self.attempt().await {
                if self.damage.is_some() {
                    return;
                }
                if std::mem::replace(&mut *state.lock(), reason.clone()) != reason {
                    tracing::warn!(reason, "the erasures from before the restore are not repeated yet");
                }
                let pause = match (self.is_clean, self.failed_purges >= PURGES_MAX) {
                    (true, _) => LATE_INTERVAL,
                    (false, true) => PURGE_RETRY_AFTER,
                    (false, false) => RETRY_AFTER,
                };
                tokio::time::sleep(pause).await;
            }
        };
        let warn = async {
            tokio::time::sleep(ALARM_AFTER).await;
            loop {
                let reason =
                    format!("erasures or withdrawals from before the restore are pending: {}", state.lock());
                alarms.set(kinds::ERASURES_PENDING, Some(reason));
                tokio::time::sleep(RETRY_AFTER).await;
            }
        };
        tokio::select! {
            () = stop.cancelled() => {}
            () = work => {}
            () = warn => {}
        }
        alarms.clear(kinds::ERASURES_PENDING);
        if self.damage.is_some() {
            return alarms.set(kinds::RESTORE_DAMAGED, self.damage);
        }
        if !self.asked {
            stop.run_until_cancelled(self.ask_later()).await;
        }
    }

    /// Asks again once the operator has raised the feature level. The node serves meanwhile.
    async fn ask_later(&mut self) {
        tracing::warn!("authorities are asked again for lost answers only after `oknoctl level raise`");
        while !self.asked || self.finish().await.is_err() {
            tokio::time::sleep(RETRY_AFTER).await;
            if let Err(reason) = self.ask_again().await {
                tracing::debug!(reason, "lost answers are not asked for again yet");
            }
        }
    }

    async fn ask_again(&mut self) -> Result<(), String> {
        let (backend, restored) = (&self.backend, self.pending.origin.index);
        if self.asked {
            return Ok(());
        }
        self.asked = if level::allows(backend.platform.level(), level::RECOVERY) {
            after_restore::ask_again(backend, restored).await.map(|()| true)?
        } else {
            !after_restore::channels(backend, restored)?.iter().any(|(_, waits)| *waits)
        };
        Ok(())
    }

    async fn withdraw_again(&mut self) -> Result<(), String> {
        if self.withdrawn {
            return Ok(());
        }
        let pending = self.pending.clone();
        let withdrawals = blocking(move || pending.withdrawals()).await?.into_iter().map(Withdrawal::parse);
        let withdrawals = withdrawals.collect::<Result<Vec<_>, _>>()?;
        if !withdrawals.iter().all(|one| level::allows(self.backend.platform.level(), one.level())) {
            self.eraser().ensure_level().await?;
        }
        after_restore::withdraw(&self.backend, withdrawals, self.pending.origin.index).await?;
        self.withdrawn = true;
        Ok(())
    }

    async fn finish(&self) -> Result<(), String> {
        let pending = self.pending.clone();
        blocking(move || pending.finish()).await
    }

    async fn attempt(&mut self) -> Result<(), String> {
        let (mut unavailable, serves) = (Vec::new(), self.open.is_cancelled());
        // Once the node serves, a ledger grows by its own erasures, which need no repetition.
        for source in &mut self.sources {
            if serves && source.is_read {
                continue;
            }
            match source.read(&self.pending, self.backend.cluster.origin().1).await? {
                Ok(()) => (source.is_read, self.has_ledger, self.is_clean) = (true, true, false),
                Err(reason) => unavailable.push(reason),
            }
        }
        let unread = || format!("the ledger cannot be read: {}", unavailable.join("; "));
        // Data without an erasure proves nothing, because the region's first one may be among the lost entries.
        if !self.has_ledger {
            return Err(unread());
        }
        if !self.is_clean {
            self.repeat().await?;
        }
        self.ask_again().await?;
        // The node serves with the ledger that it has, but another target may have a newer one. A promoted standby
        // reads its last target on by `follow_old_site`.
        let mut awaited = self.sources.iter().rev().skip(usize::from(self.pending.is_warm()));
        if awaited.any(|source| !source.is_read) {
            return Err(unread());
        }
        if self.asked { self.finish().await } else { Ok(()) }
    }

    /// Repeats what is pending, and then lets the node serve.
    async fn repeat(&mut self) -> Result<(), String> {
        // First erasures go before earlier repetitions of them, because only they have the ground.
        self.erase_all(false).await?;
        self.erase_all(true).await?;
        self.withdraw_again().await?;
        if let Some(generation) = self.terms_of {
            after_restore::continue_terms(&self.backend, generation).await?;
        }
        self.ask_again().await?;
        self.settle().await?;
        // The purge cuts the log, which must be archived first.
        self.archives.cancel();
        if !self.pending.is_warm() {
            self.redact().await?;
            self.verify().await?;
            // A backup also holds the bytes of records that were erased before it, until the purge after it.
            if let Err(reason) = self.purge().await {
                // A fault of the disk or of the files' key must not keep the node closed. No call can read those bytes.
                self.failed_purges += 1;
                if self.failed_purges >= PURGES_MAX {
                    self.done.cancel();
                }
                return Err(reason);
            }
        }
        self.is_clean = true;
        self.done.cancel();
        Ok(())
    }

    fn read<T>(&self, read: impl FnOnce() -> Result<T, StorageError>) -> Result<T, String> {
        self.backend.blocking_read(read).map_err(|failure| text(&failure))
    }

    fn eraser(&self) -> Eraser<'_> {
        Eraser { backend: &self.backend }
    }

    fn has_erased(&self) -> Result<bool, String> {
        Ok(self.read(|| self.backend.query.snapshot()?.last_erasure())?.is_some())
    }

    /// Erases the pending records that an earlier restore has repeated, or else all the others.
    async fn erase_all(&self, repeated: bool) -> Result<(), String> {
        let pending = self.pending.clone();
        for file in blocking(move || pending.files()).await? {
            self.eraser().ensure_level().await?;
            let pending = self.pending.clone();
            let mut records = blocking(move || pending.records(&file)).await?;
            records.retain(|erased| (erased.ground == Ground::Restore.name()) == repeated);
            self.eraser().erase_each(records).await?;
        }
        Ok(())
    }

    /// Waits until queues, channels and files have acted on the erasures, because calls still read their copies.
    async fn settle(&self) -> Result<(), String> {
        if !self.has_erased()? {
            return Ok(());
        }
        let began = Instant::now();
        self.backend
            .platform
            .read_index(began + self.backend.platform.limits().change)
            .await
            .map_err(|error| error.to_string())?;
        while self.read(|| self.backend.query.snapshot()?.is_erasing())? {
            if began.elapsed() > SETTLE_TIMEOUT {
                // A quarantined entity takes no message, and the node serves no administrator who could release it.
                for (entity, _) in self.read(|| self.backend.query.quarantines(RELEASES_MAX))? {
                    self.backend
                        .internal_system(
                            SystemOp::Release { entity },
                            Instant::now() + self.backend.platform.limits().change,
                        )
                        .await;
                }
                return Err("queues, channels or files still hold data of erased records".to_owned());
            }
            tokio::time::sleep(RETRY_AFTER / 10).await;
        }
        Ok(())
    }

    /// Redacts the journal through the latest erasure.
    async fn redact(&self) -> Result<(), String> {
        let last = self.read(|| self.backend.query.snapshot()?.last_erasure())?.unwrap_or_default();
        loop {
            let progress = self.read(|| self.backend.query.snapshot()?.redaction_progress())?;
            let reached = progress.records >= last && progress.shared >= last;
            if reached || !self.backend.redact_step(0).await.map_err(|failure| text(&failure))? {
                return Ok(());
            }
        }
    }

    /// Checks the rows if the restore has not. The node serves meanwhile.
    async fn verify(&mut self) -> Result<(), String> {
        if !self.pending.is_unverified() {
            return Ok(());
        }
        self.open.cancel();
        let (backend, pending) = (self.backend.clone(), self.pending.clone());
        let damage = blocking(move || {
            let (view, genesis) = (backend.cluster.state().view(), backend.cluster.origin().1);
            match verify::check_rows(&view, genesis, &Stoppable(backend.stop.clone())) {
                Ok(_) => {
                    tracing::info!("the restored data is verified");
                    pending.set_unverified(None).map(|()| None)
                }
                Err(
                    fault
                    @ (BackupError::Damaged { .. } | BackupError::Storage(StorageError::Corrupt { .. })),
                ) => {
                    let (own, backup) = (backend.cluster.status().cluster, pending.unverified_backup());
                    Ok(Some(format!(
                        "the data from backup {backup} failed its verification: {fault}. Restore again with `--of {own} \
                         --backup OLDER`, which keeps the new work"
                    )))
                }
                Err(error) => Err(error),
            }
        });
        self.damage = damage.await?;
        self.damage.clone().map_or(Ok(()), Err)
    }

    async fn purge(&self) -> Result<(), String> {
        if !self.has_erased()? {
            return Ok(());
        }
        let mut purge = std::pin::pin!(self.backend.purge());
        let purged = match tokio::time::timeout(ALARM_AFTER, &mut purge).await {
            Ok(purged) => purged,
            // No call can read those bytes, so the offices need not wait for a large database.
            Err(_) => {
                self.open.cancel();
                purge.await
            }
        };
        purged.map_err(|failure| text(&failure))
    }
}

/// Erases a ledger's records by ordinary commits.
struct Eraser<'a> {
    backend: &'a Arc<NodeBackend>,
}

impl Eraser<'_> {
    fn read<T>(&self, read: impl FnOnce() -> Result<T, StorageError>) -> Result<T, String> {
        self.backend.blocking_read(read).map_err(|failure| text(&failure))
    }

    async fn erase_each(&self, records: Vec<Erased>) -> Result<(), String> {
        let erasures = stream::iter(records).map(|erased| self.erase(erased));
        erasures.buffer_unordered(CONCURRENT).try_collect::<()>().await
    }

    async fn erase(&self, erased: Erased) -> Result<(), String> {
        let key = EntityKey::parse(&erased.entity).map_err(|error| error.to_string())?;
        let entity = entity_ref(&key).ok_or_else(|| format!("{key} needs a newer program"))?;
        let snapshot = || self.backend.query.snapshot();
        if self.read(|| snapshot()?.tombstone(&entity))?.is_some() {
            return Ok(());
        }
        let order = order(erased, &self.backend.query.world().directory);
        if entity.kind == Kind::Case {
            let office = order.earlier.as_ref().map_or("", |earlier| &earlier.record.office);
            let copies: Vec<_> = self.read(|| {
                let (snapshot, world) = (&snapshot()?, &*self.backend.query.world());
                let data =
                    Personal { snapshot, world, level: self.backend.platform.level(), in_time: &|| true };
                let of_draft =
                    |(draft, _): (EntityRef, String)| Some((draft, order.clone().command(Kind::Draft)?));
                Ok(match snapshot.entity::<Case>(&entity.id)? {
                    Some(case) => {
                        data.copies_of(&case.value)?.iter().filter_map(|copy| copy.erasure(&order)).collect()
                    }
                    // The case was opened later, so any draft of its office may be the one that it began as.
                    None => {
                        snapshot.drafts()?.remove(office).into_iter().flatten().filter_map(of_draft).collect()
                    }
                })
            })?;
            for (holder, command) in copies {
                self.send(holder, command).await?;
            }
        }
        let command = order.command(entity.kind).ok_or_else(|| format!("{entity} needs a newer program"))?;
        self.send(entity, command).await
    }

    /// Sends an order, and waits until this node has applied it.
    async fn send(
        &self,
        entity: EntityRef,
        command: okno_domain::registry::AnyCommand,
    ) -> Result<(), String> {
        let deadline = Instant::now() + self.backend.platform.limits().change;
        match self
            .backend
            .internal_command(entity.clone(), command, "", self.backend.platform.limits().change)
            .await
        {
            CallResult::Done { index, .. } => {
                self.backend.cluster.wait_applied(index, deadline).await.map(drop).map_err(|e| e.to_string())
            }
            CallResult::Refused(refusal) => {
                // Nobody else could release the entity, because the node serves no administrator yet.
                if let Ok(key) = okno_runtime::work::entity_key(&entity)
                    && self.read(|| self.backend.cluster.state().view().quarantined(&key))?.is_some()
                {
                    self.backend.internal_system(SystemOp::Release { entity: key }, deadline).await;
                }
                Err(format!("{entity}: {}", refusal.text_en))
            }
            CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => Err(reason),
        }
    }

    /// Has the leader raise the feature level, if the backup is older than the level that erasure needs.
    async fn ensure_level(&self) -> Result<(), String> {
        let (backend, needed) = (self.backend, level::LIFE_CYCLE);
        if level::allows(backend.platform.level(), needed) {
            return Ok(());
        }
        let waiting =
            format!("feature level {needed} is needed, for which all members must run and support it");
        if backend.cluster.role().leading_term().is_none() || !backend.cluster.below_level(needed).is_empty()
        {
            return Err(waiting);
        }
        match backend
            .internal_system(
                SystemOp::Level { level: needed },
                Instant::now() + self.backend.platform.limits().change,
            )
            .await
        {
            SystemResult::Done { .. } => Ok(()),
            _ => Err(waiting),
        }
    }
}

/// Repeats on a promoted standby the erasures that the old site records only later. It may have been cut off from the
/// target, and it writes its ledger when it comes back.
pub async fn follow_old_site(
    backend: Arc<NodeBackend>,
    place: Place,
    promoted: Promoted,
    alarms: Arc<Alarms>,
) {
    let (eraser, genesis) = (Eraser { backend: &backend }, backend.cluster.origin().1);
    let (old, mut after) = (promoted.seat.of, promoted.cut.index().unwrap_or(0));
    let mut failures = 0_u32;
    loop {
        let place = place.clone();
        let next = async {
            // An unavailable target has its own alarm.
            let Ok(target) = blocking(move || Target::open(place)).await else { return Ok(None) };
            let records = blocking(move || Ledger::on(&target, &genesis).next_records(old, after)).await?;
            let Some(through) = records.last().map(|last| last.index) else { return Ok(None) };
            eraser.ensure_level().await?;
            eraser.erase_each(records).await.map(|()| Some(through))
        };
        let next = next.await;
        if next.is_ok() && std::mem::take(&mut failures) > LATE_FAILURES_MAX {
            alarms.clear(kinds::ERASURES_PENDING);
        }
        match next {
            Ok(Some(through)) if through > after => after = through,
            Ok(_) => tokio::time::sleep(LATE_INTERVAL).await,
            Err(reason) => {
                tracing::warn!(reason, "the old site's latest erasures are not repeated yet");
                failures += 1;
                if failures > LATE_FAILURES_MAX {
                    alarms.set(
                        kinds::ERASURES_PENDING,
                        Some(format!("the old site's erasures are pending: {reason}")),
                    );
                }
                tokio::time::sleep(LATE_INTERVAL).await;
            }
        }
    }
}
