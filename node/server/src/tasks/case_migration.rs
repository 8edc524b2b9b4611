//! Cases that are behind are brought up to date: the leader goes through them in the background, a few at a time. Who has
//! gone through all of them says so in the cluster's own records, so that nobody looks again.
//!
//! | A case gets | When | Said in |
//! |---|---|---|
//! | what came with a feature level (`okno_domain::case::Command::BringUpToDate`) | the level was raised | the directory |
//! | its days by the production calendars of now (`okno_domain::case::Command::Recount`) | one was loaded, or an office moved | the catalogue |
//!
//! Another leader begins at the first case again; those that were done need nothing, and are only read.

use futures::{StreamExt, stream};
use okno_api::{backend::Backend, node_backend::NodeBackend};
use okno_cluster::api::Proposer;
use okno_domain::{
    case, catalogue, directory,
    entity::{EntityRef, Kind},
    level,
    registry::AnyCommand,
};
use okno_runtime::{CallResult, ListCursor, Query, world::World};
use okno_storage::error::StorageError;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// Cases looked at in one go, each for some tens of microseconds.
const PAGE: usize = 100;
/// Rests after a page, for each time that looking at it took: a quarter of one core at most.
const RESTS: u32 = 3;
/// Cases brought up to date at a time, so that officers notice nothing.
const AT_ONCE: usize = 4;
const COMMAND_WITHIN: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// What a case gets may come by message, and one may change while others are looked at: all are looked at again this much
/// later, and each time twice as late. A case that is quarantined would otherwise have all of them read for ever.
const AGAIN_MIN: Duration = Duration::from_secs(10);
const AGAIN_MAX: Duration = Duration::from_secs(3_600);

/// Ids of cases, and where to go on.
type Found = Result<(Vec<String>, Option<ListCursor>), StorageError>;

/// What cases may lack.
struct Chore {
    /// What says that no case lacks it any more; `None`: that was said.
    open: fn(&World) -> Option<(EntityRef, AnyCommand)>,
    /// The next of those that lack it.
    find: fn(&Query, Option<&ListCursor>) -> Found,
    command: case::Command,
    /// The feature level that it came with.
    level: u32,
    name: &'static str,
}

const LEVEL: Chore = Chore {
    open: |world| {
        let wanted = world.directory.version() > 0 && world.directory.cases_level() < level::NUMBERS;
        let target = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
        let done = directory::Command::CasesUpToDate { level: level::NUMBERS };
        wanted.then_some((target, AnyCommand::Directory(done)))
    },
    find: |query, after| query.outdated_cases(after, PAGE),
    command: case::Command::BringUpToDate,
    level: level::NUMBERS,
    name: "what came with the feature level",
};

const DAYS: Chore = Chore {
    open: |world| {
        let basis = world.catalogue.days_basis(&world.directory);
        let wanted = world.catalogue.version() > 0 && world.catalogue.days_counted() != Some(basis);
        let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.to_owned() };
        wanted.then_some((target, AnyCommand::Catalogue(catalogue::Command::DaysCounted(basis))))
    },
    find: |query, after| query.miscounted_cases(after, PAGE),
    command: case::Command::Recount,
    level: level::CALENDARS,
    name: "days by the present production calendars",
};

/// Looks after both while this node leads, until the node stops.
pub async fn keep(backend: Arc<NodeBackend>) {
    tokio::join!(look_after(&backend, &LEVEL), look_after(&backend, &DAYS));
}

async fn look_after(backend: &NodeBackend, chore: &Chore) {
    // The world in which there was nothing to do.
    let mut idle_at = None;
    // What was looked for last, when it is looked for again, and how long that was put off.
    let mut last: Option<(AnyCommand, Instant, Duration)> = None;
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        if backend.platform.level() < chore.level || !leads(backend) {
            (idle_at, last) = (None, None);
            continue;
        }
        let world = backend.query.world();
        if idle_at == Some(world.index) {
            continue;
        }
        let Some((target, done)) = (chore.open)(&world) else {
            (idle_at, last) = (Some(world.index), None);
            continue;
        };
        let again = match &last {
            Some((before, at, _)) if *before == done && Instant::now() < *at => continue,
            Some((before, _, again)) if *before == done => (*again * 2).min(AGAIN_MAX),
            _ => AGAIN_MIN,
        };
        match go_through(backend, chore).await {
            Ok(0) => {
                if matches!(tell(backend, target, done.clone()).await, CallResult::Done { .. }) {
                    tracing::info!(what = chore.name, "every case has it");
                }
            }
            Ok(found) => tracing::info!(found, what = chore.name, "cases are brought up to date"),
            Err(error) => {
                let error = okno_infra::chain(&error);
                tracing::error!(error, "cases cannot be read");
            }
        }
        last = Some((done, Instant::now() + again, again));
    }
}

fn leads(backend: &NodeBackend) -> bool {
    backend.cluster.role().leading_term().is_some()
}

/// How many cases lacked something. Ends early when the node stops or leads no longer.
async fn go_through(backend: &NodeBackend, chore: &Chore) -> Result<usize, StorageError> {
    let (mut found, mut place) = (0, None);
    loop {
        let began = Instant::now();
        let (cases, next) = tokio::task::block_in_place(|| (chore.find)(&backend.query, place.as_ref()))?;
        let rest = began.elapsed() * RESTS;
        found += cases.len();
        let told = cases.into_iter().map(|id| {
            tell(backend, EntityRef { kind: Kind::Case, id }, AnyCommand::Case(chore.command.clone()))
        });
        // Whoever is not reached or refuses is found again the next time.
        stream::iter(told).buffer_unordered(AT_ONCE).for_each(|_| async {}).await;
        if next.is_none() || backend.stop.is_cancelled() || !leads(backend) {
            // A case may be left: this was not all.
            return Ok(found + usize::from(next.is_some()));
        }
        place = next;
        tokio::time::sleep(rest).await;
    }
}

async fn tell(backend: &NodeBackend, target: EntityRef, command: AnyCommand) -> CallResult {
    backend.own_command(target, command, "", COMMAND_WITHIN).await
}
