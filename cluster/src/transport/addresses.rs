//! The candidate addresses of a peer, tried in rotation. Trying any address is safe, because the handshake
//! verifies the peer.

use parking_lot::Mutex;

/// Invariant: `all` is not empty, and `at` is a valid index into it.
#[derive(Debug)]
struct State {
    all: Vec<String>,
    at: usize,
}

#[derive(Debug)]
pub struct PeerAddresses(Mutex<State>);

impl PeerAddresses {
    /// Creates the rotation. `all` must not be empty, and the likeliest address comes first.
    pub fn new(all: Vec<String>) -> Self {
        debug_assert!(!all.is_empty(), "a peer is somewhere");
        Self(Mutex::new(State { all, at: 0 }))
    }

    /// Replaces the addresses and restarts from the first if they changed. An established link is unaffected.
    pub fn set(&self, all: Vec<String>) {
        let mut state = self.0.lock();
        if state.all != all {
            *state = State { all, at: 0 };
        }
    }

    /// Returns the address to try next.
    pub fn current(&self) -> String {
        let state = self.0.lock();
        state.all.get(state.at).cloned().unwrap_or_default()
    }

    /// Records that the peer did not respond at `address`, and moves on to the next one.
    pub fn mark_failed(&self, address: &str) {
        let mut state = self.0.lock();
        if state.all.get(state.at).is_some_and(|at| at == address) {
            state.at = (state.at + 1) % state.all.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_tried_in_turn_and_anew_when_they_change() {
        let all = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let addresses = PeerAddresses::new(all("a b"));
        addresses.mark_failed("a");
        assert_eq!(addresses.current(), "b");
        addresses.set(all("a b"));
        addresses.mark_failed("a");
        assert_eq!(addresses.current(), "b", "nothing has changed, and nobody was at b");
        addresses.mark_failed("b");
        assert_eq!(addresses.current(), "a");
        addresses.mark_failed("a");
        addresses.set(all("c b"));
        assert_eq!(addresses.current(), "c");
    }
}
