//! What tests can ask `okno-faulty` on its metrics port: the pending work, the work done so far, and the stored rows. They can also fail a read.

use axum::{
    Router,
    body::Bytes,
    extract::Path,
    routing::{get, post},
};
use okno_api::backend::Backend;
use okno_domain::{draft::OFFICE_QUOTA, rows::Table};
use okno_infra::metrics::CALLS;
use okno_storage::{engine::Cf, error::StorageError, keys, read_faults, rocks::READS, state::StateReader};
use std::{
    collections::BTreeMap,
    ops::ControlFlow,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

/// The bytes that the process has ever allocated. Only the allocator of `okno-faulty` counts them.
pub static ALLOCATED: AtomicU64 = AtomicU64::new(0);

pub(crate) fn router(backend: Arc<Backend>, reader: StateReader) -> Router {
    if ALLOCATED.load(Relaxed) == 0 {
        return Router::new();
    }
    let (stored, counted) = (reader.clone(), backend.clone());
    Router::new()
        .route("/probe/pending", get(async move || json(|| pending(&backend, &reader))))
        .route("/probe/rows", post(async move |text: Bytes| json(|| rows(&stored, &text))))
        .route(
            "/probe/work",
            get(async || format!("{:?}", [&READS, &ALLOCATED, &CALLS].map(|count| count.load(Relaxed)))),
        )
        .route("/probe/fail-read/{n}", post(async |Path(n): Path<u64>| read_faults::fail_nth(n).to_string()))
        .route("/probe/quotas", get(async move || json(|| quotas(&counted))))
        .route("/probe/routes", get(async || okno_web::describe_routes()))
}

fn json<T: serde::Serialize>(read: impl FnOnce() -> Result<T, StorageError>) -> String {
    match tokio::task::block_in_place(read) {
        Ok(value) => serde_json::json!(value).to_string(),
        Err(error) => error.to_string(),
    }
}

/// Names the work that the node will do without another call: messages, due timers, automatic steps and redactions.
fn pending(backend: &Backend, reader: &StateReader) -> Result<Vec<String>, StorageError> {
    let (snapshot, raw, mut found) = (backend.query.snapshot()?, reader.raw(), Vec::new());
    let due = keys::timer_after(okno_client::clock::now_ms());
    for (family, end) in [(Cf::Outbox, keys::END), (Cf::Timer, &due)] {
        raw.scan(family, &[], end, &mut |key, _| {
            found.push(kind(family, key));
            ControlFlow::Break(())
        })?;
    }
    for entity in snapshot.entities_in(Table::CaseForAutomation, None, 1_000)? {
        let case = backend.query.case(&entity.id)?;
        let world = backend.query.world();
        let task = case.filter(|case| case.value.task(world.at(backend.query.applied().1)).is_some());
        found.extend(task.map(|_| format!("an automatic step of {entity}")));
    }
    found.extend(snapshot.next_redaction(0)?.map(|_| "a redaction".to_owned()));
    found.extend((reader.applied().0 != snapshot.applied_index).then(|| "a commit".to_owned()));
    Ok(found)
}

/// Returns the highest use and the limit of the quotas that no method shows.
fn quotas(backend: &Backend) -> Result<BTreeMap<&'static str, (u64, u64)>, StorageError> {
    let (snapshot, mut count, mut bytes) = (backend.query.snapshot()?, 0, 0);
    for person in backend.query.world().directory.people() {
        let sizes = snapshot.draft_sizes(&person.id, "-")?;
        (count, bytes) = (count.max(sizes.len() as u64), bytes.max(sizes.iter().sum()));
    }
    Ok([
        ("a clerk's drafts", (count, OFFICE_QUOTA.0 as u64)),
        ("bytes of a clerk's drafts", (bytes, OFFICE_QUOTA.1)),
    ]
    .into())
}

/// Returns the number and size of the rows that contain `text`, by kind. The Raft log is left out.
fn rows(reader: &StateReader, text: &[u8]) -> Result<BTreeMap<String, (usize, usize)>, StorageError> {
    let (raw, mut kinds) = (reader.raw(), BTreeMap::<_, (usize, usize)>::new());
    let finder = memchr::memmem::Finder::new(text);
    for family in Cf::ALL.into_iter().filter(|family| *family != Cf::Log) {
        raw.scan(family, &[], keys::END, &mut |key, value| {
            if finder.find(key).or_else(|| finder.find(value)).is_some() {
                let (count, bytes) = kinds.entry(kind(family, key)).or_default();
                *count += 1;
                *bytes += key.len() + value.len();
            }
            ControlFlow::Continue(())
        })?;
    }
    Ok(kinds)
}

fn kind(family: Cf, key: &[u8]) -> String {
    let entity = |name: &[u8]| {
        String::from_iter(name.iter().take_while(|byte| **byte != b'/').map(|byte| char::from(*byte)))
    };
    match (family, key) {
        (Cf::Entity, _) if keys::entity_of(key).is_ok_and(|(_, is_root)| !is_root) => {
            format!("part {}", entity(key))
        }
        (Cf::Entity | Cf::Outbox, _) => format!("{} {}", family.name(), entity(key)),
        (Cf::Timer, _) => format!("timer {}", entity(&key[size_of::<i64>()..])),
        (Cf::Row, [high, low, ..]) => {
            let number = u16::from_be_bytes([*high, *low]);
            Table::try_from(number).map_or(format!("row {number:X}"), |table| format!("row {table:?}"))
        }
        _ => family.name().to_owned(),
    }
}
