//! Lowers the priority of RocksDB's background threads.
//!
//! All members write the same data, so they compact at the same time. On hosts with few cores, that can stall
//! every write for a second or more. Flushes keep their share of the processor, because writes wait for them, but a
//! command's threads may preempt them.

use crate::priority;
use std::path::Path;

/// The name prefixes of RocksDB's threads.
const COMPACTIONS: &str = "rocksdb:low";
const FLUSHES: &str = "rocksdb:high";

/// Makes this process's compactions and flushes yield to commands.
pub fn lower_priorities() {
    for thread in threads(COMPACTIONS) {
        priority::lower(thread);
    }
    threads(FLUSHES).for_each(priority::lengthen_slice);
}

fn threads(pool: &str) -> impl Iterator<Item = libc::id_t> {
    let in_pool = move |task: &Path| {
        std::fs::read_to_string(task.join("comm")).is_ok_and(|name| name.starts_with(pool))
    };
    let tasks = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    tasks.filter(move |task| in_pool(&task.path())).filter_map(|task| task.file_name().to_str()?.parse().ok())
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
    fn compactions_run_at_low_priority_and_flushes_only_get_their_long_slice() {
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
        let (compactions, flushes) = (nice_of(COMPACTIONS), nice_of(FLUSHES));
        assert!(!compactions.is_empty() && compactions.iter().all(|nice| *nice == "10"), "{compactions:?}");
        assert!(!flushes.is_empty() && flushes.iter().all(|nice| *nice != "10"), "{flushes:?}");
        // Only Linux 6.12 and later store a thread's own slice. Earlier kernels show the default or none for both pools.
        let slices_of = |pool| -> std::collections::BTreeSet<Option<String>> {
            let slice = |thread| {
                let text = std::fs::read_to_string(format!("/proc/self/task/{thread}/sched")).ok()?;
                text.lines().find(|line| line.starts_with("se.slice")).map(str::to_owned)
            };
            threads(pool).map(slice).collect()
        };
        assert_eq!(slices_of(FLUSHES), slices_of(COMPACTIONS));
        drop(engine);
    }
}
