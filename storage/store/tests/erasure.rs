//! Tests of what an erasure needs from storage: redacted journal rows, rows in log order, and the purge of files.

use crate::common::{
    EVENT, PART, REPLY, apply_all, entity, entry, genesis, inline, record, request, system, with_event,
    with_request,
};
use bytes::Bytes;
use okno_storage::{
    commit::{CommitId, Message, MessageKey, Outcome, PartChange, Redaction, RowChange, SystemOp},
    engine::{Batch, Cf, Engine, Read, Sync},
    keys,
    log::LogEntry,
    memory::MemoryEngine,
    rocks::{RocksEngine, RocksOptions},
    scrub::Pass,
    state::StateStore,
};
use std::{path::Path, sync::Arc};

/// No four bytes of it repeat anywhere, so LZ4 can only store it as it is, at least once in each block.
const SECRET: &str = "Qz7#Wk2%Xj9&Vb4!";

/// Builds a log in which a case's event, part, row key, reply and dead letter hold the secret, and which then erases
/// them. The case's first commit is at index 2.
fn log(level: u32) -> Vec<LogEntry> {
    let (first, asked) = (CommitId { term: 1, counter: 2 }, request(0, 1, "operator/a", 1));
    let part = |value| vec![PartChange { part: Bytes::from_static(b"applicant"), value }];
    let row =
        |table, key: &'static str, value| RowChange { table, key: Bytes::from_static(key.as_bytes()), value };
    let message = MessageKey { target: entity("queue/1"), source: entity("case/1"), commit: first, place: 0 };
    let mut opened = with_request(with_event("case/1", 1, 2, CommitId::NONE, SECRET), asked.clone(), SECRET);
    (opened.parts, opened.rows) = (part(Some(inline(PART, SECRET))), vec![row(6, SECRET, Some(None))]);
    opened.sent =
        vec![Message { key: message.clone(), hops: 0, answers: None, record: record(EVENT, SECRET) }];
    let mut erased = with_event("case/1", 1, 5, first, "erased");
    (erased.parts, erased.rows) =
        (part(None), vec![row(6, SECRET, None), row(keys::TABLE_BY_INDEX, "", Some(None))]);
    let redaction = |index| Redaction {
        index,
        events: vec![record(EVENT, "opened")],
        reply: Some(record(REPLY, "done")),
    };
    // Row 1 has no events and row 99 does not exist, so both are skipped.
    let rows = vec![redaction(1), redaction(2), redaction(99)];
    let redact = SystemOp::Redact { rows, dead_letters: vec![message.clone()], note: record(EVENT, "note") };
    let commits = [
        system("level", 1, 1, SystemOp::Level { level }),
        opened,
        system("bury", 1, 3, SystemOp::BuryMessage { message, reason: "undeliverable".into() }),
        with_event("case/2", 1, 4, CommitId::NONE, "a neighbour that stays"),
        erased,
        system("level", 1, 6, SystemOp::Level { level: 9 }),
        system("redaction", 1, 7, redact),
        with_request(with_event("case/1", 1, 8, first, "a retry"), asked, "another reply"),
    ];
    (1..).zip(&commits).map(|(index, commit)| entry(index, 1, commit)).collect()
}

fn open(engine: Arc<dyn Engine>) -> StateStore {
    StateStore::open(engine, genesis()).expect("opens")
}

#[test]
fn a_redacted_row_keeps_its_hash_author_and_time_and_the_chain_verifies() {
    for level in [3, 8] {
        let (engine, log) = (Arc::new(MemoryEngine::new()), log(level));
        let mut state = open(engine.clone());
        apply_all(&mut state, &log[..6]);
        let before = state.reader().view().journal(0, 6).expect("reads");
        let retry = apply_all(&mut state, &log[6..]).pop().expect("applied");

        let view = state.reader().view();
        let mut expected = before.clone();
        (expected[1].events, expected[1].redacted) = (vec![record(EVENT, "opened")], true);
        assert_eq!(view.journal(0, 6).expect("reads"), expected, "level {level}");
        assert!(!before[1].redacted);
        // A row of level 3 does not name its request.
        let reply = if level == 3 { SECRET } else { "done" };
        assert_eq!(retry.outcome, Outcome::Duplicate(record(REPLY, reply)));
        assert_eq!(view.dead_letters(None, 9).expect("reads"), []);
        let mut pass = Pass::default();
        assert!(pass.step(&*engine, usize::MAX).expect("the chain verifies"));
        assert_eq!(pass.stats().orphans, 0);

        let listed = view.rows(keys::TABLE_BY_INDEX, &keys::journal(5), &[], None, 9).expect("reads");
        assert_eq!(listed, [(keys::owned(&keys::journal(5)), entity("case/1"))]);
        assert_eq!(view.last_row(keys::TABLE_BY_INDEX).expect("reads"), Some(listed[0].0.clone()));
        assert_eq!(view.rows(keys::TABLE_BY_INDEX, &keys::journal(6), &[], None, 9).expect("reads"), []);
    }
}

#[test]
fn a_redaction_gives_the_same_state_in_every_split_into_batches() {
    let log = log(8);
    let result = |cuts: u32| {
        let (mut state, mut outcomes) = (open(Arc::new(MemoryEngine::new())), Vec::new());
        for batch in log.split_inclusive(|entry| cuts >> (entry.index - 1) & 1 == 1) {
            outcomes.extend(apply_all(&mut state, batch).into_iter().map(|applied| applied.outcome));
        }
        (state.reader().view().digest().expect("reads"), outcomes)
    };
    let whole = result(0);
    for cuts in 1..1 << 7 {
        assert_eq!(result(cuts), whole, "cuts {cuts:07b}");
    }
}

/// Returns the names of the files that hold the text, also in hexadecimal as RocksDB logs keys.
fn files_with(folder: &Path, text: &str) -> Vec<String> {
    let forms = [text.to_owned(), hex::encode_upper(text)];
    let holds = |bytes: Vec<u8>| {
        forms.iter().any(|form| bytes.windows(form.len()).any(|part| part == form.as_bytes()))
    };
    let files = std::fs::read_dir(folder).expect("lists").map(|entry| entry.expect("an entry"));
    // A background job may delete a file meanwhile.
    let files = files.filter(|file| std::fs::read(file.path()).is_ok_and(holds));
    files.map(|file| file.file_name().to_string_lossy().into_owned()).collect()
}

#[test]
fn a_purge_leaves_no_erased_byte_in_the_database_directory() {
    let (folder, log) = (tempfile::tempdir().expect("a folder"), log(8));
    let engine = RocksEngine::open(folder.path(), &RocksOptions::default()).expect("opens");
    let mut state = open(Arc::new(engine.clone()));
    let mut raft_log = Batch::default();
    raft_log.put(Cf::Log, keys::log(2).to_vec(), log[1].data.to_vec());
    engine.write(raft_log, Sync::Yes).expect("writes");
    apply_all(&mut state, &log[..4]);
    // The first purge erases nothing, but moves the secret into compressed tables of the last level.
    engine.purge().expect("purges");
    let reader = state.reader().view();
    apply_all(&mut state, &log[4..]);
    let mut cut = Batch::default();
    cut.delete_range(Cf::Log, Vec::new(), keys::log(9).to_vec());
    engine.write(cut, Sync::No).expect("writes");
    engine.flush().expect("flushes");
    let found = files_with(folder.path(), SECRET);
    let tables = found.iter().filter(|name| name.ends_with(".sst")).count();
    assert!(
        tables >= 6 && found.iter().any(|name| name.starts_with("MANIFEST")),
        "the search finds it: {found:?}"
    );
    let digest = state.reader().view().digest().expect("reads");

    std::thread::scope(|scope| {
        let purge = scope.spawn(|| engine.purge());
        assert!(reader.part(&entity("case/1"), b"applicant").expect("an earlier view still reads").is_some());
        drop(reader);
        purge.join().expect("does not panic").expect("purges");
    });
    assert_eq!(files_with(folder.path(), SECRET), [] as [String; 0]);

    drop((state, engine));
    let engine = RocksEngine::open(folder.path(), &RocksOptions::default()).expect("opens again");
    assert_eq!(engine.get(Cf::Log, &keys::log(2)).expect("reads"), None);
    assert_eq!(open(Arc::new(engine)).reader().view().digest().expect("reads"), digest);
}

#[test]
fn a_purge_whose_compaction_runs_out_of_space_fails() {
    let folder = tempfile::tempdir().expect("a folder");
    let engine = RocksEngine::open(folder.path(), &RocksOptions::default()).expect("opens");
    for value in [SECRET, "erased"] {
        let mut batch = Batch::default();
        batch.put(Cf::Log, keys::log(2).to_vec(), value.as_bytes().to_vec());
        engine.write(batch, Sync::Yes).expect("writes");
        engine.flush().expect("flushes");
    }
    // Files are numbered consecutively, so the compaction writes its table to a device that is always full.
    let files = std::fs::read_dir(folder.path()).expect("lists").map(|file| file.expect("an entry").path());
    let last =
        files.filter_map(|file| file.file_stem()?.to_str()?.parse::<u64>().ok()).max().expect("tables");
    std::os::unix::fs::symlink("/dev/full", folder.path().join(format!("{:06}.sst", last + 1)))
        .expect("a link");
    let error = engine.purge().expect_err("the secret is still in a table").to_string();
    assert!(error.contains("2 of 2 tables were not rewritten"), "{error}");
}

fn tables(folder: &Path) -> std::collections::BTreeMap<std::path::PathBuf, u64> {
    let files = std::fs::read_dir(folder).expect("lists").map(|file| file.expect("lists").path());
    files
        .filter(|file| file.extension().is_some_and(|end| end == "sst"))
        .filter_map(|file| Some((file.clone(), file.metadata().ok()?.len())))
        .collect()
}

#[test]
fn a_later_purge_rewrites_only_the_redacted_parts_of_the_journal() {
    let folder = tempfile::tempdir().unwrap();
    let start = || RocksEngine::open(folder.path(), &RocksOptions::default()).unwrap();
    let (engine, secrets, last) = (start(), [2, 9_000, 9_600, 21_247, 21_248], 30_000);
    let mut log = vec![entry(1, 1, &system("level", 1, 1, SystemOp::Level { level: 11 }))];
    log.extend((2..=last).map(|index| {
        let base = if index == 2 { CommitId::NONE } else { CommitId { term: 1, counter: index - 1 } };
        entry(
            index,
            1,
            &with_event("case/1", 1, index, base, if secrets.contains(&index) { SECRET } else { "stays" }),
        )
    }));
    let mut state = open(Arc::new(engine.clone()));
    apply_all(&mut state, &log);
    engine.purge().unwrap();
    let before = tables(folder.path());
    assert!(files_with(folder.path(), SECRET).len() >= 3);
    let rows =
        secrets.map(|index| Redaction { index, events: vec![record(EVENT, "gone")], reply: None }).into();
    let redact = SystemOp::Redact { rows, dead_letters: Vec::new(), note: record(EVENT, "note") };
    apply_all(&mut state, &[entry(last + 1, 1, &system("redaction", 1, last + 1, redact))]);
    drop((state, engine));

    let engine = start();
    engine.purge().unwrap();
    assert_eq!(files_with(folder.path(), SECRET), [] as [String; 0]);
    let after = tables(folder.path());
    let (new, all): (u64, u64) = (
        after.iter().filter(|(name, _)| !before.contains_key(*name)).map(|(_, bytes)| bytes).sum(),
        after.values().sum(),
    );
    assert!(2 * new < all, "{new} of {all} bytes");
    assert_eq!(engine.get(Cf::Meta, &keys::stale(last, 2)).unwrap(), None);
}

#[test]
fn a_scrub_resumes_from_its_saved_position() {
    let engine = MemoryEngine::new();
    apply_all(&mut open(Arc::new(engine.clone())), &log(11));
    let mut whole = Pass::default();
    let mut positions = vec![whole.position()];
    while !whole.step(&engine, 1).unwrap() {
        positions.push(whole.position());
    }
    let left = Vec::from_iter(positions.iter().map(|position| {
        let mut rest = Pass::resume(position);
        assert!(rest.step(&engine, usize::MAX).unwrap());
        rest.stats().rows
    }));
    assert!(
        left.iter().zip(0..).all(|(left, done)| left + done >= whole.stats().rows),
        "no row is skipped: {left:?}"
    );
    assert!(left.last() < left.first());
}

#[test]
fn thirty_daily_digests_read_the_journal_once_and_a_requested_one_reads_it_whole() {
    let (mut state, last) = (open(Arc::new(MemoryEngine::new())), 30 * 4_096);
    let mut log = vec![entry(1, 1, &system("level", 1, 1, SystemOp::Level { level: 11 }))];
    log.extend((2..last).map(|index| {
        let (case, base) = (format!("case/{index}"), CommitId::NONE);
        let commit = if index % 64 == 0 {
            okno_storage::commit::Commit {
                events: vec![record(EVENT, "x".repeat(5_000))],
                ..with_event(&case, 1, index, base, "")
            }
        } else {
            crate::common::bare(&case, 1, index, base)
        };
        entry(index, 1, &commit)
    }));
    apply_all(&mut state, &log);
    let mut read = Vec::new();
    for day in 0..=30 {
        let principal = if day < 30 { "node/1" } else { "admin/dev" }.into();
        let marker = okno_storage::commit::Commit {
            time_ms: day as i64 * 86_400_000,
            origin: Some(okno_storage::commit::Origin {
                principal,
                workstation: String::new(),
                request: None,
            }),
            ..system(&format!("marker-{day}"), 1, last + day, SystemOp::Marker)
        };
        apply_all(&mut state, &[entry(last + day, 1, &marker)]);
        let mut rows = 0;
        state
            .reader()
            .view()
            .marker_digest::<okno_storage::error::StorageError>(&mut |bytes| {
                rows += u64::from(bytes > 5_000);
                Ok(())
            })
            .unwrap();
        read.push(rows);
    }
    // Only the first stripe lacks a row, so no other day has read it.
    assert_eq!(read, [&[63][..], &[64; 29], &[1_919]].concat());
}
