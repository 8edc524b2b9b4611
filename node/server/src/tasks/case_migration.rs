//! Migrates outdated cases in the background. The leader scans the cases and updates a few at a time. When a
//! full scan finds none, it records the completion in replicated state, so that no node scans again.
//!
//! | Migration | Trigger | Completion is recorded in |
//! |---|---|---|
//! | add the data of a feature level (`okno_domain::case::Command::BringUpToDate`, `Backfill`) | the level was raised | the directory |
//! | recount days by the current production calendars (`okno_domain::case::Command::Recount`) | a calendar was loaded, or an office moved or closed | the catalogue |
//!
//! A node goes on where its own last scan stopped. Cases that another leader has migrated are only read.

use futures::{StreamExt, stream};
use okno_api::node_backend::NodeBackend;
use okno_backoff::Backoff;
use okno_cluster::api::Proposer;
use okno_domain::{
    case, catalogue, directory,
    entity::{EntityRef, Kind},
    level,
    registry::AnyCommand,
};
use okno_infra::alarms::{Duty, Outcome};
use okno_runtime::{CallResult, ListCursor, Query, world::World};
use okno_storage::{error::StorageError, priority};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The number of cases scanned per page. Each takes some tens of microseconds.
const PAGE: usize = 100;
/// The pause after a page, as a multiple of the time the page took. This limits the scan to a quarter of one
/// core.
const PAUSE_FACTOR: u32 = 3;
/// The number of cases updated concurrently. It is small so that officers notice no slowdown.
const CONCURRENCY: usize = 4;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The initial delay before the cases are scanned again. A rescan is needed because an update may arrive by
/// message, and a case may change during a scan. The delay doubles each time; otherwise one quarantined case
/// would cause constant full scans.
const RESCAN_MIN: Duration = Duration::from_secs(10);
const RESCAN_MAX: Duration = Duration::from_secs(3_600);

/// One page of a scan: the ids of outdated cases, and the cursor of the next page.
type CasePage = Result<(Vec<String>, Option<ListCursor>), StorageError>;

/// One kind of case migration: how to find the cases that need it, update them, and record completion.
struct Migration {
    /// Returns the command that records the migration as complete, with its target. Returns `None` if there
    /// is nothing to record at the given feature level.
    completion: fn(&World, u32) -> Option<(EntityRef, AnyCommand)>,
    /// Returns the next page of cases that need the migration.
    find: fn(&Query, Option<&ListCursor>) -> CasePage,
    /// Returns the command that a case needs next.
    command: fn(&NodeBackend, &EntityRef) -> Result<Option<case::Command>, StorageError>,
    /// The feature level that introduced the migration.
    level: u32,
    name: &'static str,
    duty: Duty,
}

const LEVEL: Migration = Migration {
    completion: |world, current| {
        let level = [level::DELIVERIES, level::LEDGERS, level::PARTIES, level::SERVICES, level::NUMBERS]
            .into_iter()
            .find(|level| current >= *level)?;
        let wanted = world.directory.version() > 0 && world.directory.cases_level() < level;
        let target = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
        let done = directory::Command::CasesUpToDate { level };
        wanted.then_some((target, AnyCommand::Directory(done)))
    },
    find: |query, after| query.outdated_cases(after, PAGE),
    command: |backend, case| {
        backend.query.snapshot()?.upgrade_of(case, backend.platform.level(), &backend.query.world())
    },
    level: level::NUMBERS,
    name: "what came with the feature level",
    duty: Duty::new("case upgrade"),
};

const DAYS: Migration = Migration {
    completion: |world, _| {
        let basis = world.catalogue.deadline_basis(&world.directory);
        let wanted = world.catalogue.version() > 0 && world.catalogue.recounted_basis() != Some(basis);
        let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.to_owned() };
        wanted.then_some((target, AnyCommand::Catalogue(catalogue::Command::DaysCounted(basis))))
    },
    find: |query, after| query.miscounted_cases(after, PAGE),
    command: |_, _| Ok(Some(case::Command::Recount)),
    level: level::CALENDARS,
    name: "days by the present production calendars",
    duty: Duty::new("deadline recount"),
};

/// Runs both migrations whenever this node is the leader. Returns when the node stops.
pub async fn run(backend: Arc<NodeBackend>) {
    tokio::join!(run_migration(&backend, &LEVEL), run_migration(&backend, &DAYS));
}

async fn run_migration(backend: &NodeBackend, migration: &Migration) {
    // The index of the last `World` (catalogue and directory) that needed no migration. The check is skipped
    // until it or the feature level changes.
    let mut idle_at = None;
    // The completion command of the last scan, the time of the next scan, and the current backoff.
    let mut last: Option<(AnyCommand, Instant, Backoff)> = None;
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = backend.alarms.sleep(migration.duty, POLL_INTERVAL) => {}
        }
        if backend.platform.level() < migration.level || !is_leader(backend) {
            backend.alarms.report(migration.duty, Outcome::Idle);
            (idle_at, last) = (None, None);
            continue;
        }
        let world = backend.query.world();
        let level = backend.platform.level();
        if idle_at == Some((world.index, level)) {
            continue;
        }
        let Some((target, done)) = (migration.completion)(&world, level) else {
            backend.alarms.report(migration.duty, Outcome::Done);
            (idle_at, last) = (Some((world.index, level)), None);
            continue;
        };
        let mut backoff = match &last {
            Some((before, at, _)) if *before == done && Instant::now() < *at => continue,
            Some((before, _, backoff)) if *before == done => *backoff,
            _ => Backoff::new(RESCAN_MIN, RESCAN_MAX),
        };
        match migrate_cases(backend, migration, &done).await {
            Ok(0) => {
                if matches!(send_command(backend, target, done.clone()).await, CallResult::Done { .. }) {
                    tracing::info!(what = migration.name, "every case has it");
                }
            }
            Ok(found) => {
                tracing::info!(found, what = migration.name, "cases are brought up to date");
                if last.as_ref().is_some_and(|(before, ..)| *before == done) {
                    backend.alarms.report(migration.duty, Outcome::Failed(format!("{found} cases remain")));
                }
            }
            Err(error) => {
                backend.alarms.report(migration.duty, Outcome::Failed(okno_infra::error_chain(&error)));
            }
        }
        last = Some((done, Instant::now() + backoff.next_delay(), backoff));
    }
}

fn is_leader(backend: &NodeBackend) -> bool {
    backend.cluster.role().leading_term().is_some()
}

/// Scans all cases and sends the migration command to those that need it. Returns their number. The scan ends
/// early if the node stops or loses leadership, and the result is then nonzero.
async fn migrate_cases(
    backend: &NodeBackend,
    migration: &Migration,
    done: &AnyCommand,
) -> Result<usize, StorageError> {
    // Losing this file only causes repeated work.
    let (file, goal) =
        (backend.files.data_dir().join(format!("migration-{}", migration.level)), format!("{done:?}"));
    let saved = std::fs::read(&file)
        .ok()
        .and_then(|bytes| serde_json::from_slice::<(String, usize, Option<ListCursor>)>(&bytes).ok());
    let (_, mut found, mut cursor) = saved.filter(|(own, ..)| *own == goal).unwrap_or_default();
    loop {
        let began = Instant::now();
        backend.alarms.progress(migration.duty);
        let find = || (migration.find)(&backend.query, cursor.as_ref());
        let (cases, next) = tokio::task::block_in_place(|| priority::run_low(find))?;
        let pause = began.elapsed() * PAUSE_FACTOR;
        found += cases.len();
        let mut commands = Vec::new();
        for case in cases.into_iter().map(|id| EntityRef { kind: Kind::Case, id }) {
            let command = tokio::task::block_in_place(|| (migration.command)(backend, &case))?;
            commands.extend(command.map(|command| send_command(backend, case, AnyCommand::Case(command))));
        }
        // A case that is unreachable or refuses the command is found again by the next scan.
        stream::iter(commands).buffer_unordered(CONCURRENCY).for_each(|_| async {}).await;
        drop(if next.is_some() {
            std::fs::write(&file, serde_json::json!([goal, found, next]).to_string())
        } else {
            std::fs::remove_file(&file)
        });
        if next.is_none() || backend.stop.is_cancelled() || !is_leader(backend) {
            // An incomplete scan may have missed a case, so it must not return 0.
            return Ok(found + usize::from(next.is_some()));
        }
        cursor = next;
        tokio::time::sleep(pause).await;
    }
}

async fn send_command(backend: &NodeBackend, target: EntityRef, command: AnyCommand) -> CallResult {
    backend.internal_command(target, command, "", backend.platform.limits().command).await
}
