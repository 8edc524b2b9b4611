//! The status of the office server, as reported to `/status`, the metrics and the pages.

use okno_runtime::office::{ClockFault, Route, Status};
use okno_web::{OfficeClock, OfficeStatus};
use serde::Serialize;
use serde_json::{Value, json};
use std::time::{Duration, SystemTime};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// The encrypted store has not been unlocked yet.
    #[default]
    Locked,
    Linked,
    Alone,
    /// The office is reconnecting, and calls wait for the last round trips of the sync.
    Waiting,
    Fenced,
    TooLong,
}

impl State {
    pub const ALL: [(Self, &str); 6] = [
        (Self::Locked, "locked"),
        (Self::Linked, "linked"),
        (Self::Alone, "alone"),
        (Self::Waiting, "waiting"),
        (Self::Fenced, "fenced"),
        (Self::TooLong, "too-long"),
    ];
}

/// The status that `/status` returns. It contains no personal data. The counts are meaningless until the
/// store is unlocked.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct ServerStatus {
    pub office: String,
    pub generation: u64,
    pub state: State,
    /// True once the encrypted store is unlocked.
    pub open: bool,
    /// True if the replica is complete, so that the office could work offline.
    pub ready: bool,
    pub line_up: bool,
    /// True if the cluster's feature level is too new for this program, which then only proxies calls.
    pub outdated: bool,
    /// True if the server was retired, but is admitted to sync its remaining offline work.
    pub admitted: bool,
    /// The number of journal entries not yet synced to the cluster. `things` counts those that are a person's
    /// action.
    pub untold: u64,
    pub things: u64,
    /// The number of files not yet uploaded to the cluster.
    pub files: u64,
    /// The number of case numbers available for offline use.
    pub numbers: u64,
    pub tasks: u64,
    pub alone_since_ms: Option<i64>,
    pub clock: OfficeClock,
    /// The error of the last sync request, or empty if it succeeded.
    pub trouble: String,
    /// Names the office and the cause while sync requests keep failing, and is otherwise empty.
    pub alarm: String,
}

impl ServerStatus {
    pub fn update(&mut self, status: &Status, files: u64) {
        self.state = match status.route {
            Route::Cluster => State::Linked,
            Route::Local => State::Alone,
            Route::Wait => State::Waiting,
            Route::Fenced => State::Fenced,
            Route::OfflineTooLong => State::TooLong,
        };
        (self.open, self.ready, self.line_up, self.outdated) =
            (true, status.ready, status.link_up, status.outdated);
        (self.untold, self.things, self.files) = (status.unsynced, status.actions, files);
        (self.numbers, self.tasks) = (status.numbers, status.tasks_open.into());
        self.alone_since_ms = status.offline_since_ms;
        self.clock = match status.clock {
            None => OfficeClock::Right,
            Some(ClockFault::Ignored) => OfficeClock::Ignored,
            Some(ClockFault::Unconfirmed) => OfficeClock::Unconfirmed,
            Some(ClockFault::Lost) => OfficeClock::Lost,
        };
    }

    /// Returns the JSON for `/status`, with the text of [`Self::health`] as `message`. While the store is
    /// locked, the counts are null: they are unknown, and a 0 would suggest that the disk can be wiped.
    pub fn json(&self) -> Value {
        let mut json = json!(self);
        let (Ok(message) | Err(message)) = self.health();
        json["says"] = message.into();
        if !self.open {
            for count in ["untold", "things", "files", "numbers", "tasks"] {
                json[count] = Value::Null;
            }
        }
        json
    }

    /// Returns the status for the pages. `now_ms` is the time on the office's clock.
    pub fn news(&self, now_ms: i64) -> OfficeStatus {
        let time = |ms: i64| SystemTime::UNIX_EPOCH + Duration::from_millis(ms.max(0).unsigned_abs());
        OfficeStatus {
            office: self.office.clone(),
            offline_since: self.alone_since_ms.map(time),
            now: Some(time(now_ms)),
            link_up: self.line_up,
            pending_actions: self.things,
            files: self.files,
            numbers: self.numbers,
            tasks: self.tasks,
            clock: self.clock,
            fenced: self.state == State::Fenced,
            offline_too_long: self.state == State::TooLong,
        }
    }

    /// Returns `Ok` if the server is serving and can work without its link. Both variants hold a description
    /// of the state.
    pub fn health(&self) -> Result<&'static str, &'static str> {
        match self.state {
            State::Locked => Err("locked: it waits for the cluster, or for its recovery code"),
            State::Fenced if self.open && self.admitted && self.untold + self.files == 0 => {
                Err("given up, and it has told all that it did: it may be wiped")
            }
            State::Fenced if self.admitted => Err("given up; it tells what it did"),
            State::Fenced => Err("fenced: this is not the office's machine any more"),
            State::TooLong => Err("alone for ten days: it waits for the cluster"),
            _ if self.outdated => Err("older than the cluster: it cannot work alone until it is upgraded"),
            _ if !self.ready => Err("it fetches its copy, and cannot work alone yet"),
            State::Linked => Ok("linked"),
            State::Alone | State::Waiting => Ok("it works alone"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_open_disk_has_counts_and_may_be_wiped() {
        let wiped = |report: &ServerStatus| report.json()["says"].to_string().contains("may be wiped");
        let locked = ServerStatus { state: State::Fenced, admitted: true, ..ServerStatus::default() };
        assert!(locked.json()["untold"].is_null() && locked.json()["files"].is_null() && !wiped(&locked));
        let open = ServerStatus { open: true, ..locked };
        assert!(open.json()["untold"] == 0 && wiped(&open));
        assert!(!wiped(&ServerStatus { files: 1, ..open }));
    }
}
