//! What readers see between the moment at which a slice is applied and its announcement.

use crate::{
    node::Node,
    world::{Nowhere, World, settings},
};
use okno_cluster::api::ApplyListener;
use okno_runtime::{Query, Runtime};
use okno_storage::state::AppliedSlice;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// Reads the directory's version before the runtime hears of a change to it.
struct Early(Query, AtomicU64);

impl ApplyListener for Early {
    fn applied(&self, slice: &Arc<AppliedSlice>) {
        if slice
            .entries
            .iter()
            .filter_map(|entry| entry.entity.as_ref())
            .any(|entity| entity.kind() == "directory")
        {
            self.1.store(self.0.world().directory.version(), Ordering::SeqCst);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_has_seen_an_applied_index_gets_its_directory() {
    let log = Node::start();
    let runtime = Runtime::start(settings(1), log.clone(), log.reader.clone(), Arc::new(Nowhere)).unwrap();
    let early = Arc::new(Early(runtime.query.clone(), AtomicU64::new(0)));
    log.add_listener(early.clone());
    log.add_listener(runtime.listener());
    let world = World::of(log, runtime);
    world.seed().await;
    assert_eq!(early.1.load(Ordering::SeqCst), world.runtime.query.world().directory.version());
    world.stop().await;
}
