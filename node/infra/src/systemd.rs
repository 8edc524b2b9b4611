//! Status notifications to systemd.

use sd_notify::NotifyState;

/// Sends `states` to systemd. Does nothing if the process does not run under systemd.
pub fn notify(states: &[NotifyState<'_>]) {
    let _ = sd_notify::notify(states);
}
