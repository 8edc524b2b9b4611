//! The initial disk image of a run: a founded cluster with a catalogue and a directory. It is built once per
//! cluster size by running a fault-free world, and copied for each run.

use crate::{clients::fixtures, node::Machine, params::Params, world::World};
use okno_domain::entity::Origin;
use okno_runtime::call::CallResult;
use okno_storage::{
    identity::{Identity, IdentityRecord, Member},
    memory::MemoryEngine,
};
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// How long before the start of a run the image is built, so that replicated time is not ahead of the clocks.
const BEFORE_MS: i64 = 60_000;
/// The virtual time within which a fault-free cluster must be founded and loaded with fixtures.
const WITHIN_US: u64 = 30_000_000;

/// The disk contents of every node of a cluster.
pub struct Image {
    disks: Vec<(MemoryEngine, IdentityRecord)>,
}

/// Returns the identity record that `okno init` creates for a founding member.
pub fn record(node: usize, nodes: usize) -> IdentityRecord {
    let id = node as u64 + 1;
    IdentityRecord::new(
        Uuid::from_u128(0x0c1),
        id,
        Uuid::from_u128(0xA000 + u128::from(id)),
        (1..=nodes as u64)
            .map(|id| Member { node_id: id, peer_address: format!("n{id}.test:7401") })
            .collect(),
    )
}

/// Returns the identity record that `okno init --join` creates for a cluster with these founders.
pub fn joining(node: usize, cluster: Uuid, founders: &[Member]) -> IdentityRecord {
    let mut joins = record(node, 1);
    (joins.cluster, joins.members) = (cluster, founders.to_vec());
    joins.later.joined = true;
    joins
}

/// Returns a node's peer address.
pub fn address(node: usize) -> String {
    format!("n{}.test:7401", node + 1)
}

/// Returns a spare host that is not yet in use.
pub fn spare(node: usize) -> Machine {
    let mut machine = Machine::new(MemoryEngine::new(), record(node, node + 1));
    machine.gone = true;
    machine
}

/// Returns hosts on which only `okno init` has been run.
pub fn empty(nodes: usize) -> Vec<Machine> {
    (0..nodes).map(|node| Machine::new(MemoryEngine::new(), record(node, nodes))).collect()
}

/// Returns the image for a cluster of `nodes` nodes. The first call builds the images for all usual sizes.
pub fn image(nodes: usize) -> Arc<Image> {
    static IMAGES: Mutex<BTreeMap<usize, Arc<Image>>> = Mutex::new(BTreeMap::new());
    let mut images = IMAGES.lock();
    if !images.contains_key(&nodes) {
        sound(|| {
            for size in USUAL_SIZES.into_iter().chain([nodes]) {
                images.entry(size).or_insert_with(|| Arc::new(make(size)));
            }
        });
    }
    Arc::clone(&images[&nodes])
}

/// The cluster sizes that a seed can choose.
const USUAL_SIZES: [usize; 3] = [1, 3, 5];

/// Runs `make` with the mutant disabled, so that runs of all mutants start from the same state.
#[cfg(feature = "mutants")]
fn sound(make: impl FnOnce()) {
    use okno_storage::mutants::{self, Mutant};
    let chosen = Mutant::ALL.iter().copied().find(|mutant| mutants::is(*mutant));
    mutants::choose(None);
    make();
    mutants::choose(chosen);
}

#[cfg(not(feature = "mutants"))]
fn sound(make: impl FnOnce()) {
    make();
}

impl Image {
    pub fn machines(&self) -> Vec<Machine> {
        self.disks.iter().map(|(engine, record)| Machine::new(engine.crash(0), record.clone())).collect()
    }
}

/// Builds an image by founding a cluster and loading the fixtures. A failure here is a bug in the simulator
/// or in founding.
fn make(nodes: usize) -> Image {
    let mut world = World::quiet(Params::plain(nodes), empty(nodes), 0, false);
    world.w.global_jump_ms = -BEFORE_MS;
    load_fixtures(&mut world);
    let disks = world
        .hosts
        .iter()
        .map(|machine| {
            let identity = Identity::open(Box::new(machine.medium.clone())).expect("a sound identity");
            let mut record = identity.record().clone();
            record.sequence = 0;
            let engine = machine.engine().expect("a sound identity names its database");
            (engine.crash(engine.unsynced()), record)
        })
        .collect();
    Image { disks }
}

/// Runs a world until the cluster is founded and every node has applied the fixtures.
pub fn load_fixtures(world: &mut World) {
    let until = world.w.now + WITHIN_US;
    let run = |world: &mut World, what: &str, done: &mut dyn FnMut(&mut World) -> bool| {
        while !done(world) {
            assert!(world.w.now < until, "a quiet cluster was not {what} in time");
            world.step();
        }
    };
    run(world, "founded", &mut |world| world.ready_leader().is_some());
    run(world, "raised to its level", &mut |world| {
        world.ready_leader().is_some_and(|leader| world.is_at_latest_level(leader))
    });
    for (number, (target, command)) in fixtures::commands().into_iter().enumerate() {
        let leader = world.ready_leader().expect("nothing disturbs a quiet cluster");
        let (machine, w) = (&mut world.hosts[leader], &mut world.w);
        let live = machine.process.as_mut().expect("it leads");
        let origin = Origin { principal: fixtures::administrator(), workstation: String::new() };
        let ms = u64::try_from(live.wall_ms(w)).unwrap_or(0);
        let id = uuid::Builder::from_unix_timestamp_millis(
            ms,
            &(number as u128).to_be_bytes()[6..].try_into().expect("ten bytes"),
        )
        .into_uuid();
        live.submit(w, origin, id, &target, command);
        run(world, "furnished", &mut |world| {
            let live = world.hosts[leader].process.as_mut().expect("it leads");
            match live.world_done().pop() {
                Some(CallResult::Done { .. }) => true,
                Some(other) => panic!("a fixture was not taken: {other:?}"),
                None => false,
            }
        });
    }
    run(world, "caught up", &mut |world| world.all_caught_up());
}
