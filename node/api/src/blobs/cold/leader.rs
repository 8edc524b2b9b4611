//! The leader's work in the bucket: it moves old files there, and deletes the objects that nothing names any more.
//! Each turn does a little of everything, so that a long backlog of moves does not delay an erasure.

use super::{
    super::{DAY, disk_failure, known::is_of_blanks, unavailable},
    Activity, Backups, IDLE, Retained, catch_up, interval, with_state,
};
use crate::{failure::Failure, node_backend::NodeBackend, purge::unfinished};
use futures::{StreamExt as _, stream};
use okno_bucket::{
    BucketError,
    cold::{ColdFile, Found, Standing, may_delete},
};
use okno_cluster::api::Proposer as _;
use okno_domain::{
    file::{self, Cold, File, FileId},
    level,
    registry::AnyCommand,
};
use okno_runtime::{call::CallResult, files::AgeCursor, query::Snapshot};
use okno_storage::{error::StorageError, files::FileError};
use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};

/// The number of files that one turn moves or deletes, and (`CONCURRENT_MAX`) how many at once.
const PAGE: usize = 32;
const CONCURRENT_MAX: usize = 4;
const COMMIT_WITHIN: Duration = Duration::from_secs(10);

/// Why a turn ended early.
enum Stop {
    Bucket(BucketError),
    /// The node or the cluster failed, which other alarms report.
    Node(Failure),
}

impl From<BucketError> for Stop {
    fn from(error: BucketError) -> Self {
        Self::Bucket(error)
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Node(failure)
    }
}

fn unreadable(error: StorageError) -> Failure {
    unavailable(error.to_string())
}

/// The leader's progress between turns.
#[derive(Default)]
struct Progress {
    /// The last file that the current search for old files has looked at, and when the previous search ended.
    moving: Option<AgeCursor>,
    searched: Option<Instant>,
    /// The cursor of the current pass over all objects, with what the backups retained when it began.
    sweeping: Option<(String, Option<Retained>)>,
    swept: Option<Instant>,
}

pub(super) fn leads(backend: &NodeBackend) -> bool {
    backend.cluster.role().leading_term().is_some()
}

pub(super) fn is_erased(state: &Snapshot, id: FileId) -> Result<bool, Failure> {
    let file = state.entity::<File>(&id.to_string()).map_err(unreadable)?;
    Ok(file.is_some_and(|file| file.value.head().kept.is_none())
        && state.erased_file_stored_ms(id).map_err(unreadable)?.is_some())
}

pub(super) async fn run(backend: &Arc<NodeBackend>, backups: Backups) {
    const DUTY: okno_infra::alarms::Duty = super::duty("moving files to the bucket");
    let (blobs, mut progress, mut term) = (&backend.files, Progress::default(), None);
    loop {
        let leading = backend.cluster.role().leading_term();
        // A new leader begins with a pass over all objects, which finds what its predecessor left undone.
        if std::mem::replace(&mut term, leading) != leading {
            progress = Progress::default();
            blobs.cold.erased.lock().clear();
            blobs.report(Activity::Lead, None);
        }
        if leading.is_none() || !level::allows(backend.platform.level(), level::LIFE_CYCLE) {
            backend.alarms.sleep(DUTY, IDLE).await;
            continue;
        }
        let pause = match turn(backend, &backups, &mut progress).await {
            Ok(None) => IDLE,
            Ok(Some(pause)) => {
                blobs.report(Activity::Lead, None);
                pause
            }
            Err(Stop::Bucket(error)) => {
                blobs.report(Activity::Lead, Some(format!("files are not moved or deleted: {error}")));
                interval(&blobs.settings)
            }
            Err(Stop::Node(failure)) => {
                tracing::debug!(?failure, "files are not moved or deleted");
                interval(&blobs.settings)
            }
        };
        backend.alarms.sleep(DUTY, pause).await;
    }
}

/// Does the work that is due, and returns the pause that keeps to `files.move_rate`. Returns `None` if none was due.
async fn turn(
    backend: &Arc<NodeBackend>,
    backups: &Backups,
    progress: &mut Progress,
) -> Result<Option<Duration>, Stop> {
    let (blobs, settings, began) = (&backend.files, &backend.files.settings, Instant::now());
    let is_due = |last: Option<Instant>, every| last.is_none_or(|at| at.elapsed() >= every);
    let search = progress.moving.is_some() || is_due(progress.searched, interval(settings));
    let sweep = progress.sweeping.is_some()
        || is_due(progress.swept, DAY.min(settings.orphans_kept))
        || blobs.cold.sweep_due.load(Relaxed);
    if !search && !sweep && blobs.cold.erased.lock().is_empty() {
        return Ok(None);
    }
    let (cluster, takeover) = (backend.cluster.status().cluster, blobs.pin_duration());
    blobs.with_bucket(move |store| store.claim(cluster, takeover)).await?;
    delete_erased(backend).await?;
    if sweep {
        sweep_page(backend, backups, progress).await?;
    }
    let moved = if search { move_page(backend, progress).await? } else { 0 };
    let due = Duration::from_secs_f64(moved as f64 / settings.move_rate.as_u64().max(1) as f64);
    Ok(Some(due.saturating_sub(began.elapsed())))
}

/// Moves the next files that are old enough, and returns their total size.
async fn move_page(backend: &Arc<NodeBackend>, progress: &mut Progress) -> Result<u64, Stop> {
    let blobs = &backend.files;
    let age_ms = i64::try_from(blobs.settings.move_after.as_millis()).unwrap_or(i64::MAX);
    let (before_ms, after) = (backend.platform.now_ms().saturating_sub(age_ms), progress.moving.take());
    let page = with_state(backend, move |state| {
        state.files_stored_before(before_ms, after.as_ref(), PAGE).map_err(unreadable)
    });
    let (ids, next) = page.await?;
    // A bucket that fails its test gets no files. The search ends, and the test has raised the alarm.
    let (ids, next) = if blobs.cold.passed_check() { (ids, next) } else { (Vec::new(), None) };
    (progress.searched, progress.moving) = (Some(Instant::now()), next);
    let mut moved = 0;
    for batch in ids.chunks(CONCURRENT_MAX) {
        let moves =
            stream::iter(batch.to_vec()).map(|id| move_file(backend, id)).buffer_unordered(CONCURRENT_MAX);
        for size in moves.collect::<Vec<_>>().await {
            moved += size?;
        }
    }
    Ok(moved)
}

/// Uploads one file, reads it back and commits the move. Returns its size, or 0 if it stays on the nodes for now.
async fn move_file(backend: &Arc<NodeBackend>, id: FileId) -> Result<u64, Stop> {
    let (blobs, began) = (&backend.files, Instant::now());
    let found = with_state(backend, move |state| {
        Ok(state.entity::<File>(&id.to_string()).map_err(unreadable)?.and_then(|found| {
            let (file, head) = (&found.value, found.value.head());
            // Official blanks stay, so that printing never depends on the bucket.
            let stays = head.cold.is_some() || file.readers().any(is_of_blanks);
            head.kept.as_ref().filter(|_| !stays).map(|kept| (kept.size, head.changed_ms))
        }))
    });
    let Some((size, stored_ms)) = found.await? else { return Ok(0) };
    let file = ColdFile::new(id.0, size, backend.cluster.status().cluster)
        .map_err(|error| disk_failure(error.into()))?;
    let cold = Cold { name: file.name.clone(), key: file.key.into() };
    let files = blobs.store()?.clone();
    let stored = blobs.with_bucket(move |store| {
        match files.read(&id.0).map_err(Into::into).and_then(|plain| store.store(&file, plain)) {
            Ok(()) => Ok(Ok(())),
            Err(error) => match BucketError::within(&error) {
                Some(error) => Err(error.clone()),
                None => Ok(Err(FileError::from(error))),
            },
        }
    });
    match stored.await? {
        Ok(()) => {}
        // The repair fetches the replica, and a later search moves it.
        Err(FileError::Missing) => return Ok(0),
        Err(error) => {
            blobs.found_damaged(id.0, &error);
            return Ok(0);
        }
    }
    // An object that no commit names may be deleted after `orphans_kept`, so the commit must come well before that.
    let within = (blobs.settings.orphans_kept / 2).saturating_sub(began.elapsed()).min(COMMIT_WITHIN);
    if within.is_zero() {
        return Err(BucketError::Slow(blobs.settings.orphans_kept / 2).into());
    }
    let command = AnyCommand::File(file::Command::Moved { cold, stored_ms });
    match backend.internal_command(id.entity(), command, "", within).await {
        CallResult::Done { .. } => {
            blobs.cold.moved.fetch_add(1, Relaxed);
            blobs.cold.known.fetch_add(1, Relaxed);
            Ok(size)
        }
        _ => Err(unavailable("the move of a file was not committed").into()),
    }
}

/// Deletes the objects of the next erased files.
async fn delete_erased(backend: &Arc<NodeBackend>) -> Result<(), Stop> {
    let blobs = &backend.files;
    let ids: Vec<_> = blobs.cold.erased.lock().iter().take(PAGE).copied().collect();
    let mut objects = Vec::new();
    for batch in ids.chunks(CONCURRENT_MAX) {
        let list = |id| blobs.with_bucket(move |store| store.objects_of(&id));
        let lists = stream::iter(batch.to_vec()).map(list).buffer_unordered(CONCURRENT_MAX);
        for listed in lists.collect::<Vec<_>>().await {
            objects.extend(listed?);
        }
    }
    delete_unneeded(backend, objects, None).await?;
    let mut erased = blobs.cold.erased.lock();
    for id in &ids {
        erased.remove(id);
    }
    Ok(())
}

/// Looks at the next page of all objects.
async fn sweep_page(
    backend: &Arc<NodeBackend>,
    backups: &Backups,
    progress: &mut Progress,
) -> Result<(), Stop> {
    let blobs = &backend.files;
    let (after, retained) = match progress.sweeping.clone() {
        Some(sweeping) => sweeping,
        None => {
            blobs.cold.sweep_due.store(false, Relaxed);
            let (backups, waited) = (backups.clone(), blobs.settings.bucket.timeout);
            // A backup target that hangs must not hold up the deletion of erased files.
            let retained = tokio::time::timeout(waited, blobs.blocking(move || backups())).await;
            progress.sweeping.insert((String::new(), retained.ok().and_then(Result::ok).flatten())).clone()
        }
    };
    let (objects, next) = blobs.with_bucket(move |store| store.page(&after)).await?;
    delete_unneeded(backend, objects, retained).await?;
    (progress.swept, progress.sweeping) = (Some(Instant::now()), next.map(|next| (next, retained)));
    Ok(())
}

/// Deletes those of the listed objects that neither the state nor a retained backup needs.
async fn delete_unneeded(
    backend: &Arc<NodeBackend>,
    mut objects: Vec<Found>,
    retained: Option<Retained>,
) -> Result<(), Stop> {
    if objects.is_empty() {
        return Ok(());
    }
    let (blobs, cluster) = (&backend.files, backend.cluster.status().cluster);
    let young = blobs.settings.orphans_kept;
    catch_up(backend).await?;
    let unneeded = with_state(backend, move |state| {
        // An object whose standing cannot be read stays.
        objects.retain(|found| {
            standing(state, found).is_ok_and(|standing| may_delete(found, standing, retained, cluster, young))
        });
        Ok(objects)
    });
    let unneeded = unneeded.await?;
    let (count, takeover) = (unneeded.len() as u64, blobs.pin_duration());
    if count > 0 {
        let deleted = blobs.with_bucket(move |store| {
            // A purge's claim may lose against the leader's renewal of it.
            store.claim(cluster, takeover).or_else(|_| store.claim(cluster, takeover))?;
            store.delete(&unneeded)
        });
        deleted.await?;
        blobs.cold.deleted.fetch_add(count, Relaxed);
    }
    Ok(())
}

/// Deletes the objects of all erased files now, on any node. Fails if one of them stays in the bucket.
pub(crate) async fn purge_bucket(backend: &Arc<NodeBackend>) -> Result<(), Failure> {
    let mut cursor = backend.files.cold.is_set().then(String::new);
    while let Some(after) = cursor {
        let turn = async {
            let (objects, next) = backend.files.with_bucket(move |store| store.page(&after)).await?;
            delete_unneeded(backend, objects, None).await?;
            Ok::<_, Stop>(next)
        };
        cursor = turn.await.map_err(|stop| match stop {
            Stop::Node(failure) => failure,
            Stop::Bucket(error) => {
                let russian = if matches!(error, BucketError::Held(_)) {
                    "уничтоженные файлы остаются в бакете, пока им владеет прежний кластер: ещё час после его остановки"
                } else {
                    "бакет неисправен, и в нём могут оставаться уничтоженные файлы; причину покажет oknoctl file status"
                };
                unfinished(russian, &format!("erased files may remain in the bucket: {error}"))
            }
        })?;
    }
    Ok(())
}

fn standing(state: &Snapshot, found: &Found) -> Result<Standing, Failure> {
    let id = FileId(found.id);
    let Some(file) = state.entity::<File>(&id.to_string()).map_err(unreadable)? else {
        return Ok(Standing::Needed);
    };
    let head = file.value.head();
    Ok(match &head.cold {
        Some(cold) if cold.name == found.name => Standing::Needed,
        _ if is_erased(state, id)? => Standing::Erased,
        // Only an upload or a removal ends a stay in the bucket, and both set this time.
        _ => Standing::Unused { since_ms: head.changed_ms },
    })
}
