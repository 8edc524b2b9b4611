//! New member addresses given to a stopped node. They are needed when the members cannot reach each other,
//! since a membership change requires a leader.
//!
//! The addresses apply until a leader commits a later address change. The next leader that knows them does
//! so; see [`Driver::on`](super::driver::Driver::on) and `change`. Until then, and on nodes that were not
//! given them, a peer is dialled at every known address. Its certificate and handshake confirm its identity.

use crate::api::NodeId;
use okno_storage::members::{LogPosition, Members as MemberTable};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AddressOverrides {
    /// The end of the node's log when it was given the addresses.
    pub since: LogPosition,
    pub addresses: BTreeMap<NodeId, String>,
}

impl AddressOverrides {
    /// Returns the addresses that the member table does not reflect yet.
    pub fn pending(&self, table: &MemberTable) -> BTreeMap<NodeId, String> {
        if table.moved_at > self.since {
            return BTreeMap::new();
        }
        let new = |(id, at): &(&NodeId, &String)| table.get(**id).is_some_and(|m| m.peer_address != **at);
        self.addresses.iter().filter(new).map(|(id, at)| (*id, at.clone())).collect()
    }
}
