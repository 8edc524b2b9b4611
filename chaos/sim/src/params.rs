//! The parameters of a run other than its faults, such as cluster size, limits and latencies. They are drawn
//! from the seed.

use crate::{config::Config, core::stream};
use okno_cluster::{Limits, RaftSection};
use okno_runtime::{ShardSettings, admission};
use rand::Rng;

/// The limit on in-flight proposals in runs with small limits. It is low enough for a burst of clients to
/// reach it.
const SMALL_IN_FLIGHT: usize = 6;
/// The maximum number of commits that one shard turn can submit: its calls, plus all that the courier and the
/// timer scanner have in flight.
pub const TURN_MAX: usize = 8_192 + 512;

#[derive(Debug, Clone)]
pub struct Params {
    pub nodes: usize,
    pub clients: usize,
    pub shards: u16,
    pub shard: ShardSettings,
    pub admission: admission::Settings,
    /// The limit on in-flight proposals per node. `reads_max` limits open reads.
    pub in_flight_max: usize,
    pub reads_max: usize,
    /// The normal duration range of a log append, in microseconds.
    pub append_us: (u64, u64),
    /// What each entry adds to an append. It gives the cluster a capacity.
    pub commit_us: u64,
    /// The normal duration range of applying a slice of entries.
    pub apply_us: (u64, u64),
    /// The normal duration range of deciding a command.
    pub decide_us: (u64, u64),
    /// If true, entity activations are reported to the shard with a delay.
    pub late_loads: bool,
    /// If true, apply sometimes takes fewer entries than are waiting.
    pub short_slices: bool,
    pub marker_every_ms: i64,
    /// If true, the run starts from empty disks, with no pins, founding or fixtures.
    pub from_scratch: bool,
    pub raft: RaftSection,
    /// If true, nodes test their readiness.
    pub probes: bool,
    /// If true, every node that can reach the host of an ended process learns of the end at once.
    pub sure_evidence: bool,
    /// If false, the nodes send no pulses, as in an earlier release.
    pub pulses: bool,
}

impl Params {
    pub fn limits(&self) -> Limits {
        Limits::of(&self.raft)
    }

    pub fn draw(config: &Config) -> Self {
        let mut rng = stream(config.seed, 5);
        let nodes = match rng.gen_range(0..20) {
            0..=1 => 1,
            2..=4 => 5,
            _ => 3,
        };
        let clients = rng.gen_range(4..=9);
        let small = rng.gen_bool(0.15);
        let eager = rng.gen_bool(0.3);
        let shard = ShardSettings {
            resident_max: if eager { 2 } else { 1_000 },
            idle_ms: if eager { 200 } else { 300_000 },
            ..ShardSettings::default()
        };
        let append_us = match rng.gen_range(0..4) {
            0 => (80, 400),
            1 => (200, 1_500),
            2 => (500, 5_000),
            _ => (2_000, 15_000),
        };
        let apply_us = if rng.gen_bool(0.8) { (20, 300) } else { (500, 8_000) };
        let decide_us = if rng.gen_bool(0.7) { (5, 60) } else { (100, 3_000) };
        let shards = rng.gen_range(1..=3);
        let (late_loads, short_slices) = (rng.gen_bool(0.3), rng.gen_bool(0.3));
        let marker_every_ms = if rng.gen_bool(0.2) { 3_000 } else { 24 * 3_600_000 };
        let from_scratch = rng.gen_bool(1.0 / 32.0);
        let tight =
            admission::Settings { least: 2, start: 3, most: 5, assured: 1, ..admission::Settings::LEADER };
        let pulses = rng.gen_bool(0.5);
        Self {
            admission: if small { tight } else { admission::Settings::LEADER },
            commit_us: 0,
            pulses,
            nodes: config.nodes.unwrap_or(nodes).max(1),
            clients: config.clients.unwrap_or(clients),
            shards,
            shard,
            in_flight_max: if small { SMALL_IN_FLIGHT } else { okno_cluster::settings::IN_FLIGHT_MAX },
            reads_max: if small { SMALL_IN_FLIGHT } else { okno_cluster::settings::READS_MAX },
            append_us,
            apply_us,
            decide_us,
            late_loads,
            short_slices,
            marker_every_ms,
            from_scratch,
            raft: RaftSection::default(),
            probes: false,
            sure_evidence: false,
        }
    }

    /// Returns the parameters of the fault-free world in which images are built.
    pub fn plain(nodes: usize) -> Self {
        Self {
            nodes,
            clients: 0,
            shards: 1,
            shard: ShardSettings::default(),
            admission: admission::Settings::LEADER,
            commit_us: 0,
            pulses: true,
            in_flight_max: okno_cluster::settings::IN_FLIGHT_MAX,
            reads_max: okno_cluster::settings::READS_MAX,
            append_us: (200, 400),
            apply_us: (20, 40),
            decide_us: (5, 10),
            late_loads: false,
            short_slices: false,
            marker_every_ms: 24 * 3_600_000,
            from_scratch: true,
            raft: RaftSection::default(),
            probes: false,
            sure_evidence: false,
        }
    }
}
