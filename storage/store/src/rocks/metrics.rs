//! RocksDB metrics beyond the totals of [`Engine::stats`](crate::engine::Engine::stats): per-family values,
//! the write-ahead log's size and RocksDB's own report. None of them contain keys or values.

use super::RocksEngine;
use crate::engine::Cf;
use rocksdb::properties;
use std::fmt::Write;

/// The number of levels in a column family (RocksDB's default).
const LEVELS: usize = 7;

impl RocksEngine {
    /// Returns per-family metrics as (family, metric, value).
    pub fn family_metrics(&self) -> Vec<(&'static str, &'static str, u64)> {
        let shared = &*self.0;
        let mut out = Vec::new();
        for cf in Cf::ALL {
            let family = shared.family(cf);
            for (name, property) in [
                ("table_bytes", properties::TOTAL_SST_FILES_SIZE),
                ("live_bytes", properties::ESTIMATE_LIVE_DATA_SIZE),
                ("keys", properties::ESTIMATE_NUM_KEYS),
                ("memtable_bytes", properties::CUR_SIZE_ALL_MEM_TABLES),
                ("pending_compaction_bytes", properties::ESTIMATE_PENDING_COMPACTION_BYTES),
            ] {
                let value = shared.db.property_int_value_cf(family, property).ok().flatten();
                out.push((cf.name(), name, value.unwrap_or(0)));
            }
        }
        out
    }

    /// Returns the number of table files as (family, level, count).
    pub fn level_files(&self) -> Vec<(&'static str, usize, u64)> {
        let shared = &*self.0;
        let mut out = Vec::new();
        for cf in Cf::ALL {
            for level in 0..LEVELS {
                let property = properties::num_files_at_level(level);
                let files = shared.db.property_int_value_cf(shared.family(cf), property).ok().flatten();
                out.push((cf.name(), level, files.unwrap_or(0)));
            }
        }
        out
    }

    /// Returns the size of the write-ahead log in bytes. A start must replay it, and `max_total_wal_bytes`
    /// bounds it.
    pub fn wal_bytes(&self) -> u64 {
        let Ok(entries) = std::fs::read_dir(self.0.db.path()) else { return 0 };
        entries
            .flatten()
            .filter(|entry| entry.path().extension().is_some_and(|extension| extension == "log"))
            .filter_map(|entry| entry.metadata().ok())
            .map(|metadata| metadata.len())
            .sum()
    }

    /// Returns RocksDB's own statistics report for each family, for diagnostics.
    pub fn report(&self) -> String {
        let shared = &*self.0;
        let mut text = String::new();
        for cf in Cf::ALL {
            let stats = shared.db.property_value_cf(shared.family(cf), properties::STATS).ok().flatten();
            let _ = writeln!(text, "== {}\n{}", cf.name(), stats.unwrap_or_default());
        }
        text
    }
}
