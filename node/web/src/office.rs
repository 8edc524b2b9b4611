//! The status that an office server reports to the pages it serves.

use crate::server::Settings;
use std::time::SystemTime;
use tokio::sync::watch;

/// The status of an office server and its link to the cluster. Pages show only the latest value, so it may be
/// sent on every change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OfficeStatus {
    /// The office's code.
    pub office: String,
    /// The time at which the server went offline, by the office's clock. `None` while calls go to the
    /// cluster.
    pub offline_since: Option<SystemTime>,
    /// The time at which this status was sent, by the office's clock.
    pub now: Option<SystemTime>,
    /// True if the cluster is reachable.
    pub link_up: bool,
    /// The number of case and queue actions not yet synced to the cluster.
    pub pending_actions: u64,
    /// The number of files not yet uploaded to the cluster.
    pub files: u64,
    /// The number of reserved case numbers still available.
    pub numbers: u64,
    /// The number of the office's open tasks, as last reported by the cluster.
    pub tasks: u64,
    /// True if this server was retired or replaced by another. It then serves nothing.
    pub fenced: bool,
    /// True if the server has been offline for longer than allowed. It then serves nothing until the link
    /// returns.
    pub offline_too_long: bool,
    pub clock: OfficeClock,
}

/// How far an office server's time can be trusted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum OfficeClock {
    #[default]
    Right,
    /// The host's clock is wrong, and the server counts the time without it.
    Ignored,
    /// The host has restarted without the link, so the time comes from its clock alone.
    Unconfirmed,
    /// The host has restarted with a wrong clock, so the time is probably wrong.
    Lost,
}

/// Watches the office server's status for switches between online and offline operation. On a node it never
/// reports anything.
#[derive(Clone)]
pub struct LinkWatch {
    status: Option<watch::Receiver<OfficeStatus>>,
    /// The start of the offline period as of the last check, used to detect a switch.
    offline_since: Option<SystemTime>,
}

impl LinkWatch {
    pub fn of(settings: &Settings) -> Self {
        let status = settings.office.clone();
        Self { offline_since: status.as_ref().and_then(|status| status.borrow().offline_since), status }
    }

    /// Waits for a status update, which never comes on a node. Returns true if calls have switched between
    /// the cluster and the office's replica. The two do not share sequences, tokens or leases, so the caller
    /// must then restart all its streams.
    pub async fn changed(&mut self) -> bool {
        if let Some(status) = &mut self.status
            && status.changed().await.is_ok()
        {
            let now = status.borrow_and_update().offline_since;
            return std::mem::replace(&mut self.offline_since, now) != now;
        }
        std::future::pending().await
    }

    /// Waits until calls switch between the cluster and the office's replica.
    pub async fn switched(&mut self) {
        while !self.changed().await {}
    }
}

impl Settings {
    /// Returns the office server's current status, or `None` if a node serves these pages.
    pub(crate) fn status(&self) -> Option<OfficeStatus> {
        self.office.as_ref().map(|status| status.borrow().clone())
    }

    /// Returns the time at which the office server went offline, in milliseconds since the Unix epoch. `None`
    /// if it is online, or on a node.
    pub(crate) fn offline_since_ms(&self) -> Option<i64> {
        self.office.as_ref()?.borrow().offline_since.map(millis)
    }

    /// Returns the addresses that a page may fail over to. An office server has none, because the cluster
    /// does not know what the office did offline.
    pub(crate) fn failover_addresses(&self) -> &[String] {
        if self.office.is_some() { &[] } else { &self.addresses }
    }
}

/// Converts a time to milliseconds since the Unix epoch.
pub fn millis(moment: SystemTime) -> i64 {
    jiff::Timestamp::try_from(moment).map_or(0, jiff::Timestamp::as_millisecond)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    #[tokio::test]
    async fn only_a_change_between_online_and_offline_counts_as_a_switch() {
        let (sender, status) = watch::channel(OfficeStatus::default());
        let addresses = vec!["https://n1.mfc.example".to_owned()];
        let settings = Settings { office: Some(status), addresses, ..Settings::default() };
        assert!(settings.failover_addresses().is_empty());
        let mut link = LinkWatch::of(&settings);
        sender.send_modify(|status| status.pending_actions = 1);
        assert!(link.switched().now_or_never().is_none());
        for since in [Some(SystemTime::UNIX_EPOCH), Some(SystemTime::now()), None] {
            sender.send_modify(|status| status.offline_since = since);
            assert!(link.changed().await);
        }
    }
}
