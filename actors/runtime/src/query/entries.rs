//! Finds out who has changed a directory entry since a client read it. The journal has this information, so
//! entries need no versions of their own.

use crate::{
    load::load_partial,
    query::{Snapshot, events, origin},
    work::entity_key,
};
use okno_domain::{
    directory::{Directory, ENTITY_ID, Event, Seen},
    entity::{Entity, EntityRef, Kind, Origin, PartName, Principal},
    registry::AnyEvent,
};
use okno_storage::error::StorageError;

/// The maximum number of directory versions searched (a few seconds of work). A client with an older version
/// must read the directory again.
const LOOK_BACK_MAX: u64 = 10_000;
const PAGE: usize = 256;

/// The status of a directory entry relative to the version at which a client read it.
#[derive(Debug, Clone, PartialEq)]
pub struct EntrySince {
    pub seen: Seen,
    /// The author and time (Unix milliseconds) of the last change. `None` if the entry is unchanged or the
    /// author is unknown.
    pub changed: Option<(Principal, i64)>,
}

impl Snapshot {
    /// Returns the last two changes of a directory entry, the newest first, each with its origin.
    pub fn last_changes(&self, parts: &[PartName]) -> Result<Vec<(Event, Origin)>, StorageError> {
        let (mut found, mut before) = (Vec::new(), u64::MAX);
        let Ok(key) = entity_key(&EntityRef { kind: Kind::Directory, id: ENTITY_ID.to_owned() }) else {
            return Ok(found);
        };
        while found.len() < 2 {
            let rows = self.view.recent(&key, before, PAGE)?;
            let Some(last) = rows.last() else { break };
            before = last.index;
            for row in rows {
                found.extend(events(Kind::Directory, &key, &row)?.into_iter().rev().find_map(|event| {
                    match event {
                        AnyEvent::Directory(event)
                            if Directory::touched(&event).iter().any(|name| parts.contains(name)) =>
                        {
                            Some((event, origin(&row)))
                        }
                        _ => None,
                    }
                }));
            }
        }
        found.truncate(2);
        Ok(found)
    }

    /// Checks whether the entry made of `parts` ([`okno_domain::directory::Command::parts`]) has changed
    /// since `version` of the directory.
    pub fn directory_entry(&self, parts: &[PartName], version: u64) -> Result<EntrySince, StorageError> {
        let this = EntityRef { kind: Kind::Directory, id: ENTITY_ID.to_owned() };
        let ranges = |_: &_| parts.iter().map(|part| (part.clone(), format!("{part}\0"))).collect();
        let loaded = load_partial::<Directory>(&self.view, &this, ranges)?;
        let directory = loaded.map(|(directory, _)| directory).unwrap_or_default();
        let mut now = directory.version();
        let outdated = |changed| EntrySince { seen: Seen::Outdated, changed };
        // A version above the current one means that the client read it before the cluster was restored from
        // a backup.
        if version > now || now - version > LOOK_BACK_MAX {
            return Ok(outdated(None));
        }
        let Ok(key) = entity_key(&this) else { return Ok(outdated(None)) };
        let mut before = u64::MAX;
        'back: while now > version {
            let rows = self.view.recent(&key, before, PAGE)?;
            let Some(last) = rows.last() else { break };
            before = last.index;
            for row in rows {
                for event in events(Kind::Directory, &key, &row)?.iter().rev() {
                    let AnyEvent::Directory(event) = event else { continue };
                    if now == version {
                        break 'back;
                    }
                    if Directory::touched(event).iter().any(|name| parts.contains(name)) {
                        return Ok(outdated(Some((origin(&row).principal, row.time_ms))));
                    }
                    now -= u64::from(event.bumps_version());
                }
            }
        }
        let seen = parts.iter().filter_map(|part| directory.part(part)).collect();
        Ok(EntrySince { seen: Seen::As(seen), changed: None })
    }
}
