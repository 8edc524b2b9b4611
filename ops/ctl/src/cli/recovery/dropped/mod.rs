//! Lists what a restore to an earlier moment drops, by comparing the restored state with the latest one of each
//! later cluster. The list names
//! cases by their numbers and staff by their ids, and never names an applicant.

mod access;
#[cfg(test)]
mod tests;

use self::access::Withdrawal;
use crate::cli::output::table;
use okno_domain::{
    account::Account,
    case::Case,
    catalogue::{self, Catalogue},
    channel,
    directory::{self, Directory},
    entity::{Entity, EntityRef, Kind},
    exchange::case_of,
    office_sync::OfficeSync,
    queue::{self, BookingState},
    registry::{AnyEvent, Registered},
    signatory::Signatory,
};
use okno_ops::backup::{
    BackupError,
    dropped::{Histories, LIST, Review},
    format_time,
};
use okno_runtime::{Change, Snapshot};
use okno_storage::error::StorageError;
use okno_tables::write::Csv;
use serde::Serialize;
use serde_json::Value;
use std::{collections::BTreeMap, io::Write, path::Path};
use uuid::Uuid;

/// The number of journal rows read at a time.
const PAGE: usize = 1_024;
/// The number of items of each kind in the JSON output, and (`PRINTED_MAX`) in the table. The file has them all.
const KEPT_MAX: usize = 1_000;
const PRINTED_MAX: usize = 20;

/// One dropped change, or one withdrawal of access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Item {
    kind: &'static str,
    id: String,
    /// The office or channel.
    place: String,
    time: String,
    detail: String,
    /// The cluster that made the change.
    cluster: Uuid,
}

/// The summary of what a restore has dropped.
#[derive(Debug, Default, Serialize)]
pub struct Dropped {
    /// The number of dropped log entries that were read, and the time of the last one.
    entries: u64,
    until: String,
    #[serde(skip)]
    until_ms: i64,
    /// The reason why the list may lack something.
    incomplete: Option<String>,
    counts: BTreeMap<&'static str, usize>,
    items: Vec<Item>,
    /// True if the nodes withdraw the listed access again.
    keeps_closed: bool,
}

/// Collects what the later histories hold.
pub struct Comparison {
    /// `None` until a later history is known to exist.
    dropped: Option<Dropped>,
    keeps_closed: bool,
    /// The access to withdraw, which is the union of what each history has withdrawn.
    withdrawals: BTreeMap<EntityRef, Vec<Withdrawn>>,
}

/// A withdrawal, with the cluster and the time of the first change that has called for it.
struct Withdrawn {
    withdrawal: Withdrawal,
    cluster: Uuid,
    at_ms: i64,
}

/// One pass over a later history.
struct Pass<'a> {
    then: Snapshot,
    later: Snapshot,
    cluster: Uuid,
    list: &'a mut dyn Write,
    all: &'a mut Comparison,
    /// The number of the last inbound message that was listed or restored, by channel.
    letters: BTreeMap<String, u64>,
}

fn unwritten(error: impl Into<std::io::Error>) -> BackupError {
    BackupError::Io { path: LIST.into(), source: error.into() }
}

impl Comparison {
    /// The nodes get no commands unless `keeps_closed` is set.
    pub fn new(keeps_closed: bool) -> Self {
        Self { dropped: None, keeps_closed, withdrawals: BTreeMap::new() }
    }

    /// Returns `None` if the restore has dropped nothing.
    pub fn summary(self) -> Option<Dropped> {
        self.dropped
    }

    fn dropped(&mut self) -> &mut Dropped {
        self.dropped.get_or_insert_with(|| Dropped { keeps_closed: self.keeps_closed, ..Dropped::default() })
    }

    fn list(&mut self, item: Item, list: &mut dyn Write) -> Result<(), BackupError> {
        let dropped = self.dropped();
        let header = dropped
            .counts
            .is_empty()
            .then(|| Csv::Plain.row(["kind", "id", "place", "time", "detail", "cluster"]));
        let line = Csv::Plain.row([
            item.kind,
            &item.id,
            &item.place,
            &item.time,
            &item.detail,
            &item.cluster.to_string(),
        ]);
        for line in header.into_iter().chain([line]) {
            writeln!(list, "{}", line.trim_end_matches("\r\n")).map_err(unwritten)?;
        }
        let count = dropped.counts.entry(item.kind).or_default();
        *count += 1;
        if *count <= KEPT_MAX {
            dropped.items.push(item);
        }
        Ok(())
    }

    /// Adds a withdrawal. If another history has narrowed the same right, one command leaves what both have left: a second
    /// command would grant again what the first has taken.
    fn withdraw(&mut self, entity: &EntityRef, new: Withdrawn) {
        let known = self.withdrawals.entry(entity.clone()).or_default();
        let mut joined = false;
        for old in known.iter_mut() {
            if let Some(both) = access::join(&old.withdrawal, &new.withdrawal) {
                (old.withdrawal, joined) = (both, true);
            }
        }
        known.extend((!joined).then_some(new));
        known.dedup_by(|one, other| one.withdrawal == other.withdrawal);
    }
}

impl Review for Comparison {
    fn compare(&mut self, histories: Histories, list: &mut dyn Write) -> Result<(), BackupError> {
        let Histories { restored, cluster, latest, shared, reviewed } = histories;
        let (then, later) = (Snapshot::of(restored)?, Snapshot::of(latest)?);
        let dropped = self.dropped();
        dropped.entries += later.applied_index.saturating_sub(reviewed);
        dropped.until_ms = dropped.until_ms.max(later.time_ms);
        dropped.until = format_time(dropped.until_ms);
        match (Pass { then, later, cluster, list, all: self, letters: BTreeMap::new() }).run(shared, reviewed)
        {
            // The later history may be of a newer release, or be the very fault that the restore undoes.
            Err(BackupError::Storage(error)) => self.unread(format!("in cluster {cluster}: {error}")),
            other => other?,
        }
        Ok(())
    }

    fn unread(&mut self, reason: String) {
        let known = &mut self.dropped().incomplete;
        *known = Some(known.take().map_or(reason.clone(), |known| format!("{known}; {reason}")));
    }

    fn finish(&mut self, list: &mut dyn Write) -> Result<Vec<Value>, BackupError> {
        let mut commands = Vec::new();
        for (entity, all) in std::mem::take(&mut self.withdrawals) {
            for Withdrawn { withdrawal: Withdrawal { command, holder, effect }, cluster, at_ms } in all {
                let (place, time, detail) = (String::new(), format_time(at_ms), effect.to_owned());
                self.list(Item { kind: "access", id: plain(&holder), place, time, detail, cluster }, list)?;
                commands.push(serde_json::to_value((&entity, command)).map_err(unwritten)?);
            }
        }
        self.dropped().items.sort_by_key(|item| item.kind);
        Ok(if self.keeps_closed { commands } else { Vec::new() })
    }
}

/// Makes a text from an outside system safe for a terminal.
fn plain(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn number_or_id(case: &Case) -> String {
    case.head().public_number().map_or_else(|| case.id().to_owned(), |number| number.to_string())
}

impl Pass<'_> {
    /// Looks at the changes after the entry `shared`. It lists only those after `reviewed`, because a predecessor has made
    /// the others. Access counts from `shared`, because the predecessor may have granted it again in another history.
    fn run(&mut self, shared: u64, reviewed: u64) -> Result<(), BackupError> {
        let mut after = shared;
        while after < self.later.applied_index {
            let page = self.later.changes(after, PAGE)?;
            after = page.through;
            for change in &page.changes {
                let Some(entity) = &change.entity else { continue };
                let is_first_after = |later: &Snapshot, index: u64| {
                    let first = later.history(entity, index, 1)?;
                    Ok::<_, StorageError>(first.first().is_some_and(|first| first.index == change.index))
                };
                let is_first = is_first_after(&self.later, shared)?;
                if is_first {
                    self.access(entity, change)?;
                }
                if change.index <= reviewed {
                    continue;
                }
                for event in &change.events {
                    self.event(entity, change, event)?;
                }
                if is_first || reviewed > shared && is_first_after(&self.later, reviewed)? {
                    self.entity(entity, change)?;
                }
            }
        }
        Ok(())
    }

    fn add(
        &mut self,
        kind: &'static str,
        id: &str,
        place: &str,
        at: &Change,
        detail: &str,
    ) -> Result<(), BackupError> {
        let time = format_time(at.decided_ms);
        let item = Item {
            kind,
            id: plain(id),
            place: plain(place),
            time,
            detail: plain(detail),
            cluster: self.cluster,
        };
        self.all.list(item, self.list)
    }

    /// Returns an entity as it was restored and as it is at the end, if it exists in both states.
    fn both<E: Registered>(&self, id: &str) -> Result<Option<(E, E)>, StorageError> {
        let both = self.then.entity::<E>(id)?.zip(self.later.entity::<E>(id)?);
        Ok(both.map(|(then, later)| (then.value, later.value)))
    }

    /// Lists an entity whose two states differ. `first` is its first dropped change.
    fn entity(&mut self, entity: &EntityRef, first: &Change) -> Result<(), BackupError> {
        let id = entity.id.as_str();
        match entity.kind {
            Kind::Case => self.case(id, first),
            Kind::Account => {
                let is_open = |state: &Snapshot| {
                    state.entity::<Account>(id).map(|read| read.is_some_and(|read| read.value.is_open()))
                };
                if is_open(&self.later)? && !is_open(&self.then)? {
                    self.add("account", id, "", first, "opened")
                } else {
                    Ok(())
                }
            }
            // These are listed by their events and their access, or are the cluster's own bookkeeping.
            Kind::Directory
            | Kind::Channel
            | Kind::Signatory
            | Kind::Outpost
            | Kind::Queue
            | Kind::File
            | Kind::Feed
            | Kind::Canary => Ok(()),
            _ if self.later.tombstone(entity)?.is_some() => Ok(()),
            kind => {
                let is_new = self.then.history(entity, 0, 1)?.is_empty();
                self.add(kind.name(), id, "", first, if is_new { "created" } else { "changed" })
            }
        }
    }

    /// Finds the access that an entity gave in the restored state, and no longer gives in the later one.
    fn access(&mut self, entity: &EntityRef, first: &Change) -> Result<(), BackupError> {
        let id = entity.id.as_str();
        let withdrawals: Vec<Withdrawal> = match entity.kind {
            Kind::Account => match self.both::<Account>(id)? {
                Some((then, later)) => access::of_account(id, &then, &later, self.then.time_ms),
                None => Vec::new(),
            },
            Kind::Directory => {
                let then = self.then.entity::<Directory>(id)?.map(|read| read.value).unwrap_or_default();
                let later = self.later.entity::<Directory>(id)?.map(|read| read.value).unwrap_or_default();
                let catalogue = self.then.entity::<Catalogue>(catalogue::ENTITY_ID)?.map(|read| read.value);
                access::of_directory(&then, &later, &catalogue.unwrap_or_default())
            }
            Kind::Channel => {
                let both = self.then.channel_head(id)?.zip(self.later.channel_head(id)?);
                both.and_then(|(then, later)| access::of_channel(id, &then.settings, &later.settings))
                    .into_iter()
                    .collect()
            }
            Kind::Signatory => {
                let both = self.both::<Signatory>(id)?;
                both.and_then(|(then, later)| access::of_signatory(id, &then, &later)).into_iter().collect()
            }
            Kind::Outpost => {
                let both = self.both::<OfficeSync>(id)?;
                both.and_then(|(then, later)| access::of_office_server(&then, &later)).into_iter().collect()
            }
            _ => Vec::new(),
        };
        for withdrawal in withdrawals {
            self.all
                .withdraw(entity, Withdrawn { withdrawal, cluster: self.cluster, at_ms: first.decided_ms });
        }
        Ok(())
    }

    fn case(&mut self, id: &str, first: &Change) -> Result<(), BackupError> {
        // A case that was erased later is erased again.
        let Some(later) = self.later.entity::<Case>(id)?.map(|read| read.value) else { return Ok(()) };
        let (root, state) = (later.head(), later.state().name());
        let (kind, detail) = match self.then.entity::<Case>(id)? {
            None => ("case", format!("service {}; it was {state}", root.service)),
            Some(then) => {
                let now = then.value.state().name();
                let hint =
                    if state == now { ": check its documents, scans, payments and parties" } else { "" };
                ("case-change", format!("it was {state}, and is {now} now{hint}"))
            }
        };
        self.add(kind, &number_or_id(&later), &root.office, first, &detail)
    }

    /// Lists an event of an entity that holds many things.
    fn event(&mut self, entity: &EntityRef, change: &Change, event: &AnyEvent) -> Result<(), BackupError> {
        let place = entity.id.as_str();
        match event {
            AnyEvent::Channel(channel::Event::Ended(ended)) if ended.body.is_some() => {
                let case = self.later.entity::<Case>(case_of(&ended.id))?;
                let id = case.map_or_else(|| ended.id.clone(), |case| number_or_id(&case.value));
                self.add(
                    "answer",
                    &id,
                    place,
                    change,
                    &format!("request {}: {}", ended.id, ended.outcome.name()),
                )
            }
            AnyEvent::Channel(channel::Event::LetterMoved { letter }) => {
                let last = match self.letters.get(place) {
                    Some(last) => *last,
                    None => self.then.channel_head(place)?.map_or(0, |head| head.root.last_letter),
                };
                self.letters.insert(place.to_owned(), last.max(letter.number));
                if letter.number <= last {
                    return Ok(());
                }
                self.add("letter", &letter.outside_id, place, change, &letter.kind)
            }
            AnyEvent::Channel(channel::Event::Configured { version, .. }) => {
                self.add("channel", place, "", change, &format!("settings of version {version}"))
            }
            AnyEvent::Queue(queue::Event::BookingChanged(booking)) => {
                let what = match booking.state {
                    BookingState::Booked => "booked",
                    BookingState::Cancelled { .. } => "cancelled",
                    BookingState::Came { .. } | BookingState::Lapsed { .. } => return Ok(()),
                };
                self.add(
                    "booking",
                    &booking.booking.code,
                    place,
                    change,
                    &format!("{what} for {}", format_time(booking.slot_ms)),
                )
            }
            AnyEvent::Directory(event) if event.bumps_version() => {
                let parts = Directory::touched(event);
                let removed = matches!(
                    event,
                    directory::Event::OfficeRemoved { .. }
                        | directory::Event::WindowRemoved { .. }
                        | directory::Event::PersonRemoved { .. }
                );
                let id = parts.first().map_or("mode", String::as_str);
                self.add("directory", id, "", change, if removed { "removed" } else { "set" })
            }
            _ => Ok(()),
        }
    }
}

impl Dropped {
    /// Returns the summary as text. `directory` is a restored data directory.
    pub fn text(&self, directory: &Path) -> String {
        let counts: Vec<String> = self.counts.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
        let found = match (counts.is_empty(), &self.incomplete) {
            (false, _) => counts.join(", "),
            (true, None) => "nothing to list".to_owned(),
            (true, Some(_)) => "NOT KNOWN".to_owned(),
        };
        let until = if self.until.is_empty() { String::new() } else { format!(", up to {}", self.until) };
        let mut lines = vec![format!("\nDROPPED: {} later entries{until}: {found}", self.entries)];
        if !self.items.is_empty() {
            let kinds = self.items.chunk_by(|a, b| a.kind == b.kind);
            let rows = kinds.flat_map(|items| items.iter().take(PRINTED_MAX)).cloned();
            let rows = rows.map(|item| [item.kind.to_owned(), item.id, item.place, item.time, item.detail]);
            lines.push(table(["KIND", "ID", "PLACE", "TIME", "DETAIL"], rows));
            lines.push(format!("the whole list is in {}", directory.join(LIST).display()));
        }
        if self.counts.contains_key("access") {
            lines.push(
                if self.keeps_closed {
                    "the nodes carry out the `access` lines before they serve"
                } else {
                    "ATTENTION: the `access` lines are NOT carried out, so this access works again"
                }
                .to_owned(),
            );
        }
        if let Some(reason) = &self.incomplete {
            lines.push(format!(
                "ATTENTION: the list is incomplete, and access that was withdrawn later may work again: {reason}"
            ));
        }
        lines.join("\n") + "\n"
    }
}
