//! The virtual cluster's handling of adopted membership changes and of address overrides.

use super::World;
use crate::changes::show::show_table;
use okno_cluster::{
    api::NodeId,
    core::{
        change::Configured,
        moved::AddressOverrides,
        steps::{self, ReachedChange},
    },
};
use okno_storage::log::{LogEntry, LogStore};
use std::{collections::BTreeMap, sync::Arc};

impl World {
    /// Applies a membership change that raft has adopted.
    pub(super) fn configured(&mut self, id: NodeId, configured: Configured) {
        let Some(live) = self.live_mut(id).filter(|live| !live.closed) else { return };
        let of = |(_, r): &mut (LogEntry, ReachedChange)| r.index == configured.index;
        let Some((entry, reached)) = live.reached.take_if(of) else { return };
        let watermark = live.watermark;
        let led_to = Some((&reached.change, configured.conf_state));
        let slice = steps::apply_configuration(&mut live.state, &entry, watermark, led_to);
        self.changes += 1;
        self.log_line(format_args!("n{id} applies {}: {}", reached.index, show_table(&reached.table)));
        self.applied(id, &slice.expect("applies"));
        if reached.table.is_removed(id) {
            self.close(id, "removed");
        }
    }

    /// Lets a `late` node finish applying its membership change.
    pub fn catch_up(&mut self, id: NodeId) {
        self.nodes.get_mut(&id).expect("known").late = false;
        if let Some(configured) = self.live_mut(id).and_then(|live| live.configured.take()) {
            self.configured(id, configured);
        }
    }

    /// Gives a stopped node the members' new addresses.
    pub fn set_overrides(&mut self, id: NodeId, addresses: BTreeMap<NodeId, String>) {
        let n = self.nodes.get_mut(&id).expect("known");
        let engine = n.disk.database("db").expect("no copy was installed");
        let log = LogStore::open(Arc::new(engine)).expect("memory");
        let last = log.last_index();
        let since = (log.term(last).expect("memory").unwrap_or_default(), last);
        n.moved = AddressOverrides { since, addresses };
    }
}
