//! Lists what a restore to an earlier moment drops, by comparing the restored state with the latest one. The list names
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
    dropped::{Histories, LIST},
    format_time,
};
use okno_runtime::{Change, Snapshot};
use okno_storage::error::StorageError;
use okno_tables::write::Csv;
use serde::Serialize;
use serde_json::Value;
use std::{
    collections::BTreeMap,
    io::{BufWriter, Write},
    path::Path,
};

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
}

/// The summary of what a restore has dropped.
#[derive(Debug, Default, Serialize)]
pub struct Dropped {
    /// The number of dropped log entries that were read, and the time of the last one.
    entries: u64,
    until: String,
    /// The reason why the list may lack something.
    incomplete: Option<String>,
    counts: BTreeMap<&'static str, usize>,
    items: Vec<Item>,
    /// True if the nodes withdraw the listed access again.
    keeps_closed: bool,
}

struct Comparison<'a> {
    then: Snapshot,
    later: Snapshot,
    list: BufWriter<&'a mut dyn Write>,
    dropped: Dropped,
    withdrawals: Vec<Value>,
    /// The number of the last inbound message that was listed or restored, by channel.
    letters: BTreeMap<String, u64>,
}

fn unwritten(error: impl Into<std::io::Error>) -> BackupError {
    BackupError::Io { path: LIST.into(), source: error.into() }
}

/// Writes the list, and returns its summary and the commands for the nodes. There are none unless `keeps_closed` is set.
pub fn compare(
    histories: Histories,
    list: &mut dyn Write,
    keeps_closed: bool,
) -> Result<(Dropped, Vec<Value>), BackupError> {
    let (then, later) = (Snapshot::of(histories.restored)?, Snapshot::of(histories.latest)?);
    let dropped = Dropped {
        entries: later.applied_index - then.applied_index,
        until: format_time(later.time_ms),
        incomplete: histories.unread,
        keeps_closed,
        ..Dropped::default()
    };
    let list = BufWriter::new(list);
    let mut comparison =
        Comparison { then, later, list, dropped, withdrawals: Vec::new(), letters: BTreeMap::new() };
    match comparison.run() {
        // The later history may be of a newer release, or be the very fault that the restore undoes.
        Err(BackupError::Storage(error)) => comparison.dropped.incomplete = Some(error.to_string()),
        other => other?,
    }
    comparison.list.flush().map_err(unwritten)?;
    comparison.dropped.items.sort_by_key(|item| item.kind);
    Ok((comparison.dropped, if keeps_closed { comparison.withdrawals } else { Vec::new() }))
}

/// Makes a text from an outside system safe for a terminal.
fn plain(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn number_or_id(case: &Case) -> String {
    case.head().public_number().map_or_else(|| case.id().to_owned(), |number| number.to_string())
}

impl Comparison<'_> {
    fn run(&mut self) -> Result<(), BackupError> {
        let mut after = self.then.applied_index;
        while after < self.later.applied_index {
            let page = self.later.changes(after, PAGE)?;
            after = page.through;
            for change in &page.changes {
                let Some(entity) = &change.entity else { continue };
                for event in &change.events {
                    self.event(entity, change, event)?;
                }
                let first = self.later.history(entity, self.then.applied_index, 1)?;
                if first.first().is_some_and(|first| first.index == change.index) {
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
        let item = Item { kind, id: plain(id), place: plain(place), time, detail: plain(detail) };
        let header =
            self.dropped.counts.is_empty().then(|| Csv::Plain.row(["kind", "id", "place", "time", "detail"]));
        let line = Csv::Plain.row([kind, &item.id, &item.place, &item.time, &item.detail]);
        for line in header.into_iter().chain([line]) {
            writeln!(self.list, "{}", line.trim_end_matches("\r\n")).map_err(unwritten)?;
        }
        let count = self.dropped.counts.entry(kind).or_default();
        *count += 1;
        if *count <= KEPT_MAX {
            self.dropped.items.push(item);
        }
        Ok(())
    }

    /// Returns an entity as it was restored and as it is at the end, if it exists in both states.
    fn both<E: Registered>(&self, id: &str) -> Result<Option<(E, E)>, StorageError> {
        let both = self.then.entity::<E>(id)?.zip(self.later.entity::<E>(id)?);
        Ok(both.map(|(then, later)| (then.value, later.value)))
    }

    /// Compares an entity's two states. `first` is its first dropped change.
    fn entity(&mut self, entity: &EntityRef, first: &Change) -> Result<(), BackupError> {
        let id = entity.id.as_str();
        let withdrawals: Vec<Withdrawal> = match entity.kind {
            Kind::Case => return self.case(id, first),
            Kind::Account => {
                let (then, later) = (self.then.entity::<Account>(id)?, self.later.entity::<Account>(id)?);
                if later.as_ref().is_some_and(|later| later.value.is_open())
                    && !then.as_ref().is_some_and(|then| then.value.is_open())
                {
                    self.add("account", id, "", first, "opened")?;
                }
                let both = then.zip(later);
                both.iter()
                    .flat_map(|(then, later)| {
                        access::of_account(id, &then.value, &later.value, self.then.time_ms)
                    })
                    .collect()
            }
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
            // A queue is listed by its events, and the others are the cluster's own bookkeeping.
            Kind::Queue | Kind::File | Kind::Feed | Kind::Canary => Vec::new(),
            kind => {
                let is_new = self.then.history(entity, 0, 1)?.is_empty();
                if self.later.tombstone(entity)?.is_none() {
                    self.add(kind.name(), id, "", first, if is_new { "created" } else { "changed" })?;
                }
                Vec::new()
            }
        };
        for Withdrawal { command, holder, effect } in withdrawals {
            self.add("access", &holder, "", first, effect)?;
            self.withdrawals.push(serde_json::to_value((entity, command)).map_err(unwritten)?);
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
        let mut lines = vec![format!(
            "\nDROPPED: {} later entries, up to {}: {}",
            self.entries,
            self.until,
            if counts.is_empty() { "nothing to list".to_owned() } else { counts.join(", ") }
        )];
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
