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
pub struct Places(Mutex<State>);

impl Places {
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
    pub fn now(&self) -> String {
        let state = self.0.lock();
        state.all.get(state.at).cloned().unwrap_or_default()
    }

    /// Records that the peer did not respond at `address`, and moves on to the next one.
    pub fn not_at(&self, address: &str) {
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
        let places = Places::new(all("a b"));
        places.not_at("a");
        assert_eq!(places.now(), "b");
        places.set(all("a b"));
        places.not_at("a");
        assert_eq!(places.now(), "b", "nothing has changed, and nobody was at b");
        places.not_at("b");
        assert_eq!(places.now(), "a");
        places.not_at("a");
        places.set(all("c b"));
        assert_eq!(places.now(), "c");
    }
}
