//! The one answer to "what can be restored": from when to when, with which keys, and on what evidence. Commands, alarms,
//! metrics and the schedule all take it from here. These functions do no I/O.

use super::{
    BackupError,
    crypt::PLAIN,
    format_time,
    inventory::Inventory,
    manifest::{FORMAT_WITH_APPENDS, Manifest},
    planted::{self, Planted},
    rehearsal::Receipt,
    retention::BackupState,
    target::Record,
};
use serde::Serialize;
use std::{
    collections::BTreeSet,
    fmt,
    time::{Duration, UNIX_EPOCH},
};

/// The longest time that a restore may take (R-R7).
pub const RESTORE_TIME_MAX: Duration = Duration::from_secs(4 * 3_600);
const DAY_MS: i64 = 86_400_000;
/// The ages above which a weekly rehearsal and (`PULL_AGE_MAX_MS`) an hourly pull count as stopped.
const REHEARSAL_AGE_MAX_MS: i64 = 15 * DAY_MS;
const PULL_AGE_MAX_MS: i64 = DAY_MS;
/// How far in the future a backup's date may lie, because clocks differ.
pub(super) const FUTURE_MAX_MS: i64 = 60_000;
/// How far the archive of scans may be behind that of the log before the nodes take a backup, and (`SCANS_LAG_VOUCHED_MS`)
/// before a command no longer vouches for it. A node may have to fetch a file first, or to work off many.
const SCANS_LAG_MAX_MS: i64 = 600_000;
const SCANS_LAG_VOUCHED_MS: i64 = 30_000;
/// The longest time between two log entries of a running cluster.
const ENTRY_EVERY_MS: i64 = 60_000;
/// The name of the recipient set of an encrypted segment that has no sidecar and follows an unencrypted backup.
const UNKNOWN: &str = "unknown";

/// The state after one log entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Moment {
    pub index: u64,
    /// The replicated time. It is unknown at the end of a segment that an earlier release wrote.
    pub time_ms: Option<i64>,
}

impl fmt::Display for Moment {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.time_ms {
            Some(ms) => write!(out, "{} (entry {})", format_time(ms - ms % 1_000), self.index),
            None => write!(out, "entry {}", self.index),
        }
    }
}

/// Moments that one backup restores, both ends included.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Span {
    pub generation: u64,
    pub backup: String,
    pub from: Moment,
    pub to: Moment,
    /// The names of recipient sets. A restore needs one key of each.
    pub keys: BTreeSet<String>,
}

impl Span {
    fn continues(&self, earlier: &Self) -> bool {
        self.generation == earlier.generation && self.from.index <= earlier.to.index + 1
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// A default restore fails, or loses entries that were archived. A new backup repairs that.
    Loss,
    /// A damaged file makes restores fail, and no backup repairs it.
    Obstacle,
    /// The newest moment needs another key than the settings name.
    Keys,
    /// The newest backup is dated in the future, so its age is unknown.
    Future,
    /// Pruning, the rehearsal or the pulled copy needs attention.
    Upkeep,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    pub kind: FaultKind,
    pub text: String,
}

impl Fault {
    pub fn is_critical(&self) -> bool {
        matches!(self.kind, FaultKind::Loss | FaultKind::Obstacle)
    }
}

/// What the caller knows besides the target.
#[derive(Debug, Clone, Default)]
pub struct Live {
    pub now_ms: i64,
    /// An index that the archive had reached before the inventory was read, or 0.
    pub archived: u64,
    /// The name of the recipient set in the node's settings.
    pub recipients: Option<String>,
}

impl Inventory {
    pub fn readable(&self) -> impl DoubleEndedIterator<Item = &(Manifest, BackupState)> {
        self.backups.iter().filter_map(|(_, read)| read.as_ref().ok())
    }

    /// Returns the backups in which no fault is known, oldest first.
    pub fn usable(&self) -> impl DoubleEndedIterator<Item = &Manifest> {
        self.readable().filter(|(_, state)| *state == BackupState::Complete).map(|(manifest, _)| manifest)
    }

    /// Follows the archive from a backup to its first fault, or to `limit`. Each further key begins a span.
    fn walk(&self, backup: &Manifest, limit: Option<Moment>) -> Vec<Span> {
        let start = Moment { index: backup.index, time_ms: Some(backup.time_ms) };
        let keys = BTreeSet::from_iter(backup.encrypted().then(|| backup.recipients_name.clone()));
        let mut span =
            Span { generation: backup.generation, backup: backup.id.clone(), from: start, to: start, keys };
        let (mut spans, mut chain) = (Vec::new(), backup.chain.as_str());
        let segments = self.archives.get(&backup.generation).map_or(&[][..], |archive| &archive.segments);
        for segment in &segments[segments.partition_point(|one| one.name.to <= backup.index)..] {
            let (name, sidecar, next) = (&segment.name, segment.sidecar.as_ref(), span.to.index + 1);
            let is_foreign =
                name.from == next && sidecar.is_some_and(|one| !chain.starts_with(&one.chain_before));
            let is_after_gap = name.from > next && !planted::is(Planted::GapIsSkipped);
            if is_after_gap
                || segment.is_damaged
                || is_foreign
                || limit.is_some_and(|limit| limit.index < next)
            {
                break;
            }
            let assumed = if backup.encrypted() { &backup.recipients_name } else { UNKNOWN };
            let set = sidecar.map_or(if name.encrypted { assumed } else { PLAIN }, |one| &one.recipients);
            if set != PLAIN && !span.keys.contains(set) {
                spans.push(span.clone());
                span.from = Moment { index: next, ..span.to };
                span.keys.insert(set.to_owned());
            }
            let end = Moment { index: name.to, time_ms: sidecar.map(|one| one.last_ms) };
            (span.to, chain) = (limit.filter(|limit| limit.index <= end.index).unwrap_or(end), &name.chain);
        }
        spans.push(span);
        spans
    }

    /// Returns the last moment to which a backup can be restored, if the backup itself is whole.
    pub fn reach(&self, backup: &Manifest) -> Moment {
        self.walk(backup, None).pop().map_or(Moment { index: backup.index, time_ms: None }, |last| last.to)
    }

    /// Returns every restorable moment, in order, each with the newest backup that restores it.
    pub fn spans(&self) -> Vec<Span> {
        let usable = Vec::from_iter(self.usable());
        let of = |(at, backup): (usize, &&Manifest)| {
            let next = usable.get(at + 1).filter(|next| next.generation == backup.generation);
            self.walk(backup, next.map(|next| Moment { index: next.index, time_ms: Some(next.time_ms) }))
        };
        usable.iter().enumerate().flat_map(of).collect()
    }

    /// Returns the spans joined wherever they touch and need the same keys.
    pub fn ranges(&self) -> Vec<Span> {
        let mut ranges: Vec<Span> = Vec::new();
        for span in self.spans() {
            match ranges.last_mut().filter(|last| span.continues(last) && span.keys == last.keys) {
                Some(last) => last.to = span.to,
                None => ranges.push(span),
            }
        }
        ranges
    }

    /// Returns the ends of the newest period without a gap.
    pub fn unbroken(&self) -> Option<(Moment, Moment)> {
        let spans = self.spans();
        let newest = spans.chunk_by(|earlier, span| span.continues(earlier)).last()?;
        Some((newest.first()?.from, newest.last()?.to))
    }

    /// Returns the public keys of each set that a span needs, as far as a manifest names them.
    pub fn keys_of(&self, span: &Span) -> Vec<String> {
        let text = |set: &String| match self.readable().find(|(one, _)| one.recipients_name == *set) {
            Some((manifest, _)) => manifest.recipients.join(" or "),
            None => format!("a key of the recipients {set}"),
        };
        span.keys.iter().map(text).collect()
    }

    /// Returns [`Self::ranges`] as the API sends them.
    pub fn messages(&self, target: &str) -> Vec<okno_proto::v1::Restorable> {
        let time =
            |at: Moment| Some((UNIX_EPOCH + Duration::from_millis(u64::try_from(at.time_ms?).ok()?)).into());
        let message = |range: Span| okno_proto::v1::Restorable {
            target: target.to_owned(),
            from_index: range.from.index,
            to_index: range.to.index,
            from: time(range.from),
            to: time(range.to),
            keys: self.keys_of(&range),
            evidence: self.evidence(),
        };
        self.ranges().into_iter().map(message).collect()
    }

    /// Says what the spans rest on: a listing, the checksums, or a real restore.
    pub fn evidence(&self) -> String {
        let day = |ms: i64| format_time(ms - ms % 1_000);
        let checked = match &self.scrubbed {
            None if self.scrub_unreadable.is_some() => {
                "listed, the last scrub's record is UNREADABLE".to_owned()
            }
            None => "listed, never checksummed".to_owned(),
            Some(scrub) => format!("checksummed at {}", day(scrub.at_ms)),
        };
        let restored = match &self.rehearsed {
            None if self.unreadable.iter().any(|error| error.contains(Receipt::FILE)) => {
                "the last rehearsal's record is UNREADABLE".to_owned()
            }
            None => "never restored".to_owned(),
            Some(receipt) if receipt.error.is_some() => format!("NOT restored at {}", day(receipt.at_ms)),
            Some(receipt) => format!("restored at {} in {:.0} s", day(receipt.at_ms), receipt.seconds),
        };
        let scans = match &self.scans {
            None => "scans sampled".to_owned(),
            Some(found) if found.unrecorded == 0 => "scans listed".to_owned(),
            Some(found) => format!("scans listed, {} without a checksum", found.unrecorded),
        };
        let end = self.scans_lag_ms().map(|_| format!(", and archived up to entry {}", self.files_to));
        format!("{checked}; {restored}; {scans}{}", end.unwrap_or_default())
    }

    /// Says why a default restore would fail, stop short of `archived` and of what the target knows, or lack scans.
    pub fn loss(&self, archived: u64) -> Option<String> {
        self.loss_of_entries(archived).or_else(|| self.loss_of_scans())
    }

    fn loss_of_scans(&self) -> Option<String> {
        let limit_ms = if self.scans.is_some() { SCANS_LAG_VOUCHED_MS } else { SCANS_LAG_MAX_MS };
        let lag = self.scans_lag_ms().filter(|lag_ms| *lag_ms > limit_ms);
        let lag = lag.map(|_| format!("the scans after entry {} are not archived", self.files_to));
        self.scans_lost.clone().or_else(|| self.scans.as_ref()?.loss()).or(lag)
    }

    /// Returns the least time by which the archive of scans ends before that of the log, or `None` if it does not.
    fn scans_lag_ms(&self) -> Option<i64> {
        let (newest, _) = self.readable().next_back()?;
        let segments = &self.archives.get(&newest.generation)?.segments;
        let lacking = segments.iter().find(|one| one.name.to > self.files_to)?;
        // Without the key, only the times at the ends of backups and segments are known.
        let ends = segments.iter().filter_map(|one| Some((one.name.to, one.sidecar.as_ref()?.last_ms)));
        let covered = ends.chain([(newest.index, newest.time_ms)]).find(|(index, _)| *index == self.files_to);
        let latest_ms = lacking.sidecar.as_ref()?.last_ms;
        let first_ms = covered.map_or(latest_ms, |(_, ms)| latest_ms.min(ms + ENTRY_EVERY_MS));
        Some(segments.last()?.sidecar.as_ref()?.last_ms - first_ms)
    }

    /// Says why a default restore would fail or stop short.
    pub fn loss_of_entries(&self, archived: u64) -> Option<String> {
        let rest = || match self.spans().pop() {
            Some(last) => format!("backup {} restores up to {}", last.backup, last.to),
            None => "nothing can be restored".to_owned(),
        };
        match self.backups.last() {
            None => {
                (archived > 0 && !self.continues).then(|| "the backups are gone from the target".to_owned())
            }
            Some((_, Err(BackupError::Newer { .. }))) => None,
            Some((id, Err(error))) => {
                Some(format!("the newest backup, {id}, is unreadable ({error}); {}", rest()))
            }
            Some((_, Ok((newest, BackupState::Complete)))) => {
                let end =
                    self.archives.get(&newest.generation).map_or(0, |archive| archive.end).max(archived);
                let reach = self.reach(newest);
                (reach.index < end).then(|| {
                    format!(
                        "the archive has a gap or damage after {reach}, so later entries cannot be restored"
                    )
                })
            }
            Some((id, Ok((_, state)))) => {
                Some(format!("the newest backup, {id}, is {}; {}", state.text(), rest()))
            }
        }
    }

    /// Says why a command must not vouch for this folder: a default restore would fail, or lose something.
    pub fn objection(&self) -> Option<String> {
        let critical = self.faults(&Live::default()).into_iter().find(Fault::is_critical);
        critical
            .map(|fault| fault.text)
            .or_else(|| self.backups.is_empty().then(|| "there is no backup".to_owned()))
    }

    pub fn faults(&self, live: &Live) -> Vec<Fault> {
        let (newest, age) =
            (self.readable().next_back().map(|(manifest, _)| manifest), |ms| live.now_ms - ms);
        let keys = self.spans().pop().zip(live.recipients.as_ref()).and_then(|(last, own)| {
            let wanted = BTreeSet::from_iter((own != PLAIN).then(|| own.clone()));
            let needed =
                if last.keys.is_empty() { "no key".to_owned() } else { self.keys_of(&last).join(" and ") };
            (last.keys != wanted).then(|| {
                format!("a restore needs {needed}, which differs from this node's backup.recipients")
            })
        });
        let future = newest
            .filter(|newest| age(newest.created_ms) < -FUTURE_MAX_MS && !planted::is(Planted::FutureIsFresh));
        let unreadable = self.backups.iter().rev().skip(1).find(|(_, read)| read.is_err());
        let rehearsal = |receipt: &Receipt| match &receipt.error {
            Some(error) => Some(format!("the last rehearsal of a restore failed: {error}")),
            None if receipt.seconds > RESTORE_TIME_MAX.as_secs_f64() => Some(format!(
                "the last rehearsal of a restore took {:.1} h, and 4 h are allowed",
                receipt.seconds / 3_600.0
            )),
            None => (age(receipt.at_ms) > REHEARSAL_AGE_MAX_MS)
                .then(|| format!("no restore was rehearsed since {}", format_time(receipt.at_ms))),
        };
        let copies = self.pulled.iter().flat_map(|(file, pulled)| {
            let pull = match &pulled.problem {
                Some(problem) => Some(format!("the pulled copy has a problem: {problem}")),
                None if newest.is_some_and(|one| one.format > pulled.format.unwrap_or(FORMAT_WITH_APPENDS)) => {
                    Some("the copy lacks the newest backups and scans, because its program is too old to read them".to_owned())
                }
                None => (age(pulled.at_ms) > PULL_AGE_MAX_MS)
                    .then(|| format!("no copy was pulled since {}", format_time(pulled.at_ms))),
            };
            let name = pulled.copy.as_ref().map_or(file.clone(), |copy| format!("{copy}, {file}"));
            pull.into_iter()
                .chain(pulled.rehearsed.as_ref().and_then(rehearsal))
                .map(move |text| format!("{text} ({name})"))
        });
        let records = self.unreadable.iter().map(|error| format!("a record cannot be read: {error}"));
        let scrub = self
            .scrub_unreadable
            .as_ref()
            .map(|error| format!("damage may be hidden until `oknoctl backup scrub` has run: {error}"));
        let all = [
            (FaultKind::Loss, self.loss(live.archived)),
            (FaultKind::Obstacle, self.obstacle.as_ref().map(|what| format!("a restore may fail: {what}"))),
            (FaultKind::Obstacle, scrub),
            (FaultKind::Keys, keys),
            (
                FaultKind::Future,
                future.map(|one| format!("backup {} is dated in the future by node {}", one.id, one.node)),
            ),
            (
                FaultKind::Upkeep,
                unreadable.map(|(id, _)| format!("nothing is pruned while backup {id} is unreadable")),
            ),
            (
                FaultKind::Upkeep,
                self.renamed
                    .as_ref()
                    .map(|name| format!("nothing is pruned while a backup is renamed to {name}")),
            ),
            (FaultKind::Upkeep, self.rehearsed.as_ref().filter(|one| !one.is_of_copy).and_then(rehearsal)),
        ];
        let upkeep = copies.chain(records).map(|text| (FaultKind::Upkeep, Some(text)));
        all.into_iter().chain(upkeep).filter_map(|(kind, text)| Some(Fault { kind, text: text? })).collect()
    }
}
