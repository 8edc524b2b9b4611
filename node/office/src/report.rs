//! How the office gets on: for `/status`, the metrics and the pages.

use okno_runtime::office::{Route, Status};
use okno_web::OfficeNews;
use serde::Serialize;
use serde_json::{Value, json};
use std::time::{Duration, SystemTime};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// The disk is not open.
    #[default]
    Locked,
    Linked,
    Alone,
    /// Calls wait for the last round trips of a reunion.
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

/// What `/status` says. It holds nothing personal. Its counts mean nothing until the disk is open.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Report {
    pub office: String,
    pub generation: u64,
    pub state: State,
    /// The disk is open.
    pub open: bool,
    /// The copy is whole: the office could work alone.
    pub ready: bool,
    pub line_up: bool,
    /// The cluster's level is beyond this program, which only passes calls through.
    pub outdated: bool,
    /// Given up, and let in to tell what it did.
    pub admitted: bool,
    /// Entries that the cluster does not have, and those of them that are somebody's step.
    pub untold: u64,
    pub things: u64,
    /// Files that the cluster does not have.
    pub files: u64,
    /// Case numbers at hand.
    pub numbers: u64,
    pub tasks: u64,
    pub alone_since_ms: Option<i64>,
    /// Why the last ask had no answer; empty: it had one.
    pub trouble: String,
}

impl Report {
    pub fn take(&mut self, status: &Status, files: u64) {
        self.state = match status.route {
            Route::Cluster => State::Linked,
            Route::Here => State::Alone,
            Route::Wait => State::Waiting,
            Route::Fenced => State::Fenced,
            Route::TooLong => State::TooLong,
        };
        (self.open, self.ready, self.line_up, self.outdated) =
            (true, status.ready, status.line_up, status.outdated);
        (self.untold, self.things, self.files) = (status.untold, status.things, files);
        (self.numbers, self.tasks) = (status.numbers, status.tasks_open.into());
        self.alone_since_ms = status.alone_since_ms;
    }

    /// For `/status`, with [`Self::health`] as `says`. What a locked disk holds is not known: a 0 would invite wiping it.
    pub fn json(&self) -> Value {
        let mut json = json!(self);
        let (Ok(says) | Err(says)) = self.health();
        json["says"] = says.into();
        if !self.open {
            for count in ["untold", "things", "files", "numbers", "tasks"] {
                json[count] = Value::Null;
            }
        }
        json
    }

    /// `now_ms` is the office's time.
    pub fn news(&self, now_ms: i64) -> OfficeNews {
        let time = |ms: i64| SystemTime::UNIX_EPOCH + Duration::from_millis(ms.max(0).unsigned_abs());
        OfficeNews {
            office: self.office.clone(),
            alone_since: self.alone_since_ms.map(time),
            now: Some(time(now_ms)),
            line_up: self.line_up,
            things: self.things,
            files: self.files,
            numbers: self.numbers,
            tasks: self.tasks,
            fenced: self.state == State::Fenced,
            too_long: self.state == State::TooLong,
        }
    }

    /// Does the office serve, and could it go on if the line broke? The error says what is amiss.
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
        let wiped = |report: &Report| report.json()["says"].to_string().contains("may be wiped");
        let shut = Report { state: State::Fenced, admitted: true, ..Report::default() };
        assert!(shut.json()["untold"].is_null() && shut.json()["files"].is_null() && !wiped(&shut));
        let open = Report { open: true, ..shut };
        assert!(open.json()["untold"] == 0 && wiped(&open));
        assert!(!wiped(&Report { files: 1, ..open }));
    }
}
