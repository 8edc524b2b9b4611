//! The demo's past: four weeks of work in both centres, which end at the moment of the start.
//!
//! Real nodes cannot live the past quickly, because they read the clock. So before any node starts, the entities' real
//! commands run in memory under a leader whose time is a field (`okno_runtime::solo`). Copies of its rows then
//! become the nodes, as in a restore. Each node derives the reports from its journal.
//!
//! - `stage` gives the commands, and `region` sets up services, offices and staff.
//! - `days` chooses the days, and `hall` plays one: visitors arrive, wait and are served.
//! - `plans` says what happens to an ordinary case, and `examples` lists the cases that stay open. `cases` carries plans out.
//! - `complaints` and `post` add the complaints and deliver the notices.
//!
//! Files lie beside the log, so the past has none: no scans, no prints and no signed registers.

mod cases;
mod complaints;
mod days;
mod examples;
mod hall;
mod plans;
mod post;
mod region;
mod stage;

pub use days::WORKING_DAYS;

use crate::prepare::DevFile;
use anyhow::{Context, Result};
use okno_domain::time::DAY_MS;
use okno_ops::backup::{
    member::{self, NewMember},
    verify::{low_memory_options, no_genesis},
};
use okno_storage::{
    engine::{Batch, Cf, Engine, Read, Sync},
    identity::Member,
    memory::MemoryEngine,
    rocks::RocksEngine,
    state::{Genesis, StateStore},
};
use stage::Stage;
use std::{ops::ControlFlow, sync::Arc};

/// The region is set up so long ago, which is before the first working day even after the January holidays.
const FOUNDED_DAYS_AGO: i64 = 50;

/// What has happened in the past.
pub struct Past {
    pub visitors: usize,
    pub cases: usize,
    /// The ids of the accepted cases that the courier takes today.
    pub for_courier: Vec<String>,
}

/// Gives a past to a cluster whose nodes have never run.
pub fn make(file: &DevFile, seed: u64) -> Result<Past> {
    let folder = file.directory.join("past");
    let genesis = okno_domain::exchange::sha256(file.cluster_id.as_bytes());
    // RocksDB would step over every delivered message and fired timer in each search for the next one.
    let memory = MemoryEngine::new();
    let store = StateStore::open(Arc::new(memory.clone()), Genesis { chain: genesis, ..no_genesis() })?;
    let now_ms = jiff::Timestamp::now().as_millisecond();
    let past = play(&mut Stage::open(store, now_ms - FOUNDED_DAYS_AGO * DAY_MS, seed)?, now_ms)?;
    let engine = RocksEngine::open(&folder, &low_memory_options())?;
    engine.write(rows_of(&memory)?, Sync::No)?;
    engine.flush()?;

    let members =
        file.nodes.iter().map(|node| Member { node_id: node.id, peer_address: node.peers.to_string() });
    let members = Vec::from_iter(members);
    for node in &file.nodes {
        // Generation 0 has never run, so the cluster starts in generation 1 like any new one, and nothing counts as restored.
        let new = NewMember {
            cluster: file.cluster_id,
            generation: 1,
            from: (uuid::Uuid::nil(), 0),
            genesis,
            node_id: node.id,
            members: members.clone(),
        };
        let copy = node.data.with_file_name("past");
        engine.checkpoint(&copy)?;
        let identity = member::rewrite(&copy, &new)?;
        member::install(&node.data, &copy, node.id, &identity)?;
    }
    drop(engine);
    std::fs::remove_dir_all(&folder).with_context(|| format!("removing {}", folder.display()))?;
    Ok(past)
}

fn rows_of(memory: &MemoryEngine) -> Result<Batch> {
    /// It is above every key.
    const END: [u8; 64] = [u8::MAX; 64];
    let mut rows = Batch::default();
    for cf in Cf::ALL {
        memory.scan(cf, &[], &END, &mut |key, value| {
            rows.put(cf, key.to_vec(), value.to_vec());
            ControlFlow::Continue(())
        })?;
    }
    Ok(rows)
}

fn play(stage: &mut Stage, now_ms: i64) -> Result<Past> {
    let forms = region::set_up(stage).context("setting up the region")?;
    let days = days::until(&stage.world().catalogue, now_ms)?;
    region::set_hours(stage, &days)?;
    let mut centres = hall::Centres::new(cases::Cases::new(forms));
    for day in &days {
        centres.play(stage, day).with_context(|| format!("the day {}", day.date))?;
    }
    Ok(Past {
        visitors: centres.visitors,
        cases: centres.cases.count(),
        for_courier: centres.cases.for_courier,
    })
}

#[cfg(test)]
mod tests;
