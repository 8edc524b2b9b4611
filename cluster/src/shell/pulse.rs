//! The task that drives [`Silence`](crate::core::silence::Silence). It runs on the network threads of the peers.

use super::hub::Hub;
use crate::{
    core::{
        event::Event,
        silence::{Due, PULSE_EVERY},
    },
    transport::Transport,
};
use std::sync::{Arc, atomic::Ordering::Relaxed};

pub async fn run(hub: Arc<Hub>, transport: Arc<dyn Transport>) {
    if hub.limits.silence.is_none() {
        return;
    }
    while !hub.is_stopping() {
        // After a late tick, the next one must leave a whole interval for the sockets to be read.
        tokio::time::sleep(PULSE_EVERY).await;
        let role = *hub.role.borrow();
        let due = hub.peers.lock().silence.tick(role, hub.count.turns.load(Relaxed), hub.now_ms());
        match due {
            Some(Due::Pulse(term)) => transport.pulse(term),
            Some(Due::Suspicion(node)) => {
                tracing::warn!(node, "the leader has fallen silent");
                hub.push(Event::Gone(node));
            }
            None => {}
        }
    }
}
