//! Lowers the priority of RocksDB's compaction threads.
//!
//! All members write the same data, so they compact at the same time. On hosts with few cores, that can stall
//! every write for a second or more. Flushes keep their priority, because writes wait for them.

use crate::priority;
use std::path::Path;

/// The name prefix of RocksDB's compaction threads.
const COMPACTIONS: &str = "rocksdb:low";

/// Lowers the priority of this process's compaction threads, and returns how many were lowered.
pub fn lower_compaction_priority() -> usize {
    let Ok(tasks) = std::fs::read_dir("/proc/self/task") else { return 0 };
    let compacts = |task: &Path| {
        std::fs::read_to_string(task.join("comm")).is_ok_and(|name| name.starts_with(COMPACTIONS))
    };
    let threads = tasks.flatten().map(|task| task.path()).filter(|task| compacts(task));
    threads.filter(|task| lower(task)).count()
}

fn lower(task: &Path) -> bool {
    let id = task.file_name().and_then(|name| name.to_str()).and_then(|name| name.parse().ok());
    id.is_some_and(priority::lower)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        engine::{Batch, Cf, Engine, Sync},
        rocks::{RocksEngine, RocksOptions},
    };
    use std::{sync::mpsc, time::Duration};

    #[test]
    fn writes_go_on_while_compactions_get_no_processor_time() {
        let root = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::open(root.path().join("db"), &RocksOptions::default()).expect("opened");
        let small = [("write_buffer_size", "65536")];
        engine.0.db.set_options_cf(engine.0.family(Cf::Row), &small).expect("a mutable option");
        let mut pools = rocksdb::Env::new().expect("the default environment");
        pools.set_low_priority_background_threads(0);
        let (done, ended) = mpsc::channel();
        let writer = std::thread::spawn(move || {
            let tables = rocksdb::properties::num_files_at_level(0);
            let count = || engine.0.db.property_int_value_cf(engine.0.family(Cf::Row), &*tables);
            // By default, RocksDB stops writes at 36 tables, and only two more memtables are flushed.
            while count().expect("a property") < Some(42) {
                let mut batch = Batch::default();
                batch.put(Cf::Row, b"key".to_vec(), vec![0; 4096]);
                engine.write(batch, Sync::No).expect("written");
            }
            done.send(()).expect("the test waits");
        });
        let outcome = ended.recv_timeout(Duration::from_secs(120));
        pools.set_low_priority_background_threads(1);
        assert_eq!(outcome, Ok(()), "writes have stopped");
        writer.join().expect("it ends");
    }

    #[test]
    fn compactions_run_at_low_priority_and_flushes_do_not() {
        let root = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::open(root.path().join("db"), &RocksOptions::default()).expect("opened");
        let nice_of = |pool: &str| -> Vec<String> {
            let tasks =
                std::fs::read_dir("/proc/self/task").expect("Linux").flatten().map(|task| task.path());
            let of_pool = tasks.filter(|task| {
                std::fs::read_to_string(task.join("comm")).is_ok_and(|name| name.starts_with(pool))
            });
            of_pool
                .map(|task| {
                    let stat = std::fs::read_to_string(task.join("stat")).expect("a thread that lives");
                    // proc(5): nice is field 19; the name in brackets is field 2.
                    let rest = stat.rsplit_once(')').expect("a name").1;
                    rest.split_whitespace().nth(16).expect("a field").to_owned()
                })
                .collect()
        };
        let (compactions, flushes) = (nice_of(COMPACTIONS), nice_of("rocksdb:high"));
        assert!(!compactions.is_empty() && compactions.iter().all(|nice| *nice == "10"), "{compactions:?}");
        assert!(!flushes.is_empty() && flushes.iter().all(|nice| *nice != "10"), "{flushes:?}");
        drop(engine);
    }
}
