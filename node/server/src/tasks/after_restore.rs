//! What a restored, recovered or promoted node does before it serves, besides repeating erasures: it withdraws again the
//! access that was withdrawn after the restored moment, and has the channels ask again for answers that may be lost.
//!
//! Every node does both, and may start days after the others. Neither step is therefore ever done twice.

use okno_api::node_backend::NodeBackend;
use okno_domain::{
    access::RESTORE_ADMIN,
    channel, directory,
    entity::{EntityRef, Kind, Principal, RefusalClass},
    exchange::sha256,
    registry::{AnyCommand, AnyReply},
    withdrawal,
};
use okno_runtime::{CallResult, work::entity_key};
use okno_storage::{commit::SystemOp, error::StorageError};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Instant,
};

/// The number of journal rows, or of channels, read at a time.
const PAGE: usize = 1_024;

/// One command that withdraws access, as `oknoctl restore` wrote it.
pub struct Withdrawal {
    entity: EntityRef,
    command: AnyCommand,
    /// A digest of the command. The journal records it as the workstation, which shows that the command is done.
    mark: String,
}

impl Withdrawal {
    pub fn parse(value: serde_json::Value) -> Result<Self, String> {
        let mark = format!("restore-{}", hex::encode(&sha256(value.to_string().as_bytes())[..8]));
        let (entity, command): (_, withdrawal::Command) = serde_json::from_value(value)
            .map_err(|error| format!("a withdrawal needs a newer program: {error}"))?;
        Ok(Self { entity, command: command.into(), mark })
    }

    /// Returns the feature level that the command needs.
    pub fn level(&self) -> u32 {
        self.command.row().level
    }
}

fn read<T>(backend: &NodeBackend, read: impl FnOnce() -> Result<T, StorageError>) -> Result<T, String> {
    backend.blocking_read(read).map_err(|failure| format!("{failure:?}"))
}

/// Returns the marks of the withdrawals from an entity since the restored entry.
fn marks(
    backend: &NodeBackend,
    entity: &EntityRef,
    mut after: u64,
) -> Result<BTreeSet<String>, StorageError> {
    let mut marks = BTreeSet::new();
    loop {
        let rows = backend.query.history(entity, after, PAGE)?;
        let Some(last) = rows.last() else { return Ok(marks) };
        after = last.index;
        let own = rows.into_iter().filter(|row| row.origin.principal.id == RESTORE_ADMIN);
        marks.extend(own.map(|row| row.origin.workstation));
    }
}

/// Sends the withdrawals that no node has sent yet. `restored` is the index of the last restored entry.
pub async fn withdraw(
    backend: &NodeBackend,
    withdrawals: Vec<Withdrawal>,
    restored: u64,
) -> Result<(), String> {
    if withdrawals.is_empty() {
        return Ok(());
    }
    let caught_up = async || {
        backend
            .platform
            .read_index(Instant::now() + backend.platform.limits().change)
            .await
            .map_err(|error| error.to_string())
    };
    caught_up().await?;
    let mut done: BTreeMap<EntityRef, BTreeSet<String>> = BTreeMap::new();
    for Withdrawal { entity, command, mark } in withdrawals {
        if !done.contains_key(&entity) {
            done.insert(entity.clone(), read(backend, || marks(backend, &entity, restored))?);
        }
        if done[&entity].contains(&mark) {
            continue;
        }
        let by = Principal { kind: "admin".to_owned(), id: RESTORE_ADMIN.to_owned() };
        match backend
            .internal_command_as(by, entity.clone(), command, &mark, backend.platform.limits().change)
            .await
        {
            CallResult::Done { .. } => {}
            // What does not exist gives no access.
            CallResult::Refused(refusal) if refusal.class == RefusalClass::NotFound => {}
            CallResult::Refused(refusal) => {
                // Nobody else could release the entity, because the node serves no administrator yet.
                if let Ok(key) = entity_key(&entity)
                    && read(backend, || backend.cluster.state().view().quarantined(&key))?.is_some()
                {
                    backend
                        .internal_system(
                            SystemOp::Release { entity: key },
                            Instant::now() + backend.platform.limits().change,
                        )
                        .await;
                }
                return Err(format!("access is not withdrawn again from {entity}: {}", refusal.text_en));
            }
            CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => return Err(reason),
        }
    }
    // Sessions are checked against this node's own state.
    caught_up().await
}

/// Lets the retention terms run in this generation if they ran in the `former` one.
pub async fn continue_terms(backend: &NodeBackend, former: u64) -> Result<(), String> {
    backend
        .platform
        .read_index(Instant::now() + backend.platform.limits().change)
        .await
        .map_err(|error| error.to_string())?;
    let world = backend.query.world();
    let policy = world.directory.privacy();
    let Some(rule) = policy.rules().next().filter(|_| !policy.is_paused(former)) else { return Ok(()) };
    // Setting one term again resumes all. Another node may serve already, so the term must still be as it was read.
    let command = directory::Command::Resting {
        seen: directory::Seen::As(vec![directory::Part::Retention(Arc::new(rule.clone()))]),
        change: Box::new(directory::Command::PutRetention { rule: rule.clone(), confirmed: true }),
    };
    let by = Principal { kind: "admin".to_owned(), id: RESTORE_ADMIN.to_owned() };
    let entity = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
    match backend
        .internal_command_as(by, entity, AnyCommand::Directory(command), "", backend.platform.limits().change)
        .await
    {
        CallResult::Done { .. } => {}
        CallResult::Refused(refusal) => {
            tracing::warn!(reason = refusal.text_en, "the retention terms are not resumed")
        }
        CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => return Err(reason),
    }
    Ok(())
}

/// Returns the channels that the restored data has, each with true if an external system may owe it an answer.
pub fn channels(backend: &NodeBackend, restored: u64) -> Result<Vec<(EntityRef, bool)>, String> {
    read(backend, || {
        let (snapshot, mut found, mut after) = (backend.query.snapshot()?, Vec::new(), None);
        loop {
            let codes = snapshot.channels(after.as_deref(), PAGE)?;
            let Some(last) = codes.last() else { return Ok(found) };
            after = Some(last.clone());
            for code in codes {
                let waits = snapshot.channel_head(&code)?.is_some_and(|head| {
                    head.root.counts.awaiting > 0 || (head.root.poller.is_some() && head.root.counts.live > 0)
                });
                let entity = EntityRef { kind: Kind::Channel, id: code };
                if snapshot.history(&entity, 0, 1)?.first().is_some_and(|first| first.index <= restored) {
                    found.push((entity, waits));
                }
            }
        }
    })
}

/// Has every restored channel mark its backlog as doubted. It needs the feature level `RECOVERY`.
pub async fn ask_again(backend: &NodeBackend, restored: u64) -> Result<(), String> {
    for (entity, _) in channels(backend, restored)? {
        let mut doubted = 0;
        loop {
            let command = AnyCommand::Channel(channel::Command::AskAgain);
            match backend
                .internal_command(entity.clone(), command, "", backend.platform.limits().change)
                .await
            {
                CallResult::Done {
                    reply: AnyReply::Channel(channel::Reply::Moved { count, left }), ..
                } => {
                    doubted += count;
                    if left == 0 {
                        break;
                    }
                }
                CallResult::Done { reply, .. } => return Err(format!("{entity} replied {reply:?}")),
                // A quarantined channel must not keep the offices closed.
                CallResult::Refused(refusal) => {
                    tracing::error!(%entity, reason = refusal.text_en, "lost answers are not asked for again");
                    break;
                }
                CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => return Err(reason),
            }
        }
        if doubted > 0 {
            tracing::warn!(%entity, doubted, "after the restore, waiting requests are sent again or become dead letters");
        }
    }
    Ok(())
}
