//! The upkeep of the trail: indexing, retention, and the files that a backup reads.

use super::{
    Trail, at,
    index::Index,
    remove,
    segment::{Listing, Place, Reader, Segment, SegmentName},
};
use crate::security_log::{FILE, SecurityLogError};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    path::PathBuf,
    time::Duration,
};

/// The index of a growing segment is extended when it lacks this many bytes.
const REINDEX_BYTES: u64 = 4 << 20;
/// The directory of hard links for a backup, and the age at which it is taken for a leftover. A first backup may
/// run for days.
const LINKS: &str = "backup";
const LINKS_AGE_MAX: Duration = Duration::from_secs(14 * 24 * 3_600);

/// Returns the name of each node's newest segment, which may still grow.
fn newest(listing: &Listing) -> BTreeMap<u64, &SegmentName> {
    let names = listing.segments.iter().map(|segment| &segment.name).filter(|name| !name.is_branch());
    names.map(|name| (name.node, name)).collect()
}

impl Trail {
    /// Indexes the newest segment that needs it. Returns false if none does.
    pub fn index_next(&self) -> Result<bool, SecurityLogError> {
        let listing = self.list()?;
        let (growing, mut segments) = (newest(&listing), listing.distinct());
        segments.sort_by_key(|segment| std::cmp::Reverse(segment.last_ms));
        let mut failure = None;
        for segment in segments {
            let covered = Index::open(self.path(&segment.name, "index")).map_or(0, |index| index.covered);
            let grows = growing.get(&segment.name.node) == Some(&&segment.name);
            let lacking = if covered > segment.bytes { segment.bytes } else { segment.bytes - covered };
            if lacking == 0 || (grows && lacking < REINDEX_BYTES) {
                continue;
            }
            // One damaged file must not keep the others without an index.
            match self.reader(segment)?.map(|reader| self.build_index(&segment.name, &reader)) {
                Some(Ok(())) => return Ok(true),
                Some(Err(error)) => failure = Some(error),
                None => {}
            }
        }
        failure.map_or(Ok(false), Err)
    }

    /// Removes the files that `security.keep` and `security.closed_max` no longer retain.
    ///
    /// The newest segment of each of the `members` stays, because it may grow. This node's own records after
    /// `delivered` stay too, because a SIEM has not received them.
    pub fn expire(&self, now_ms: u64, members: &[u64], delivered: u64) -> Result<(), SecurityLogError> {
        let listing = self.list()?;
        let (growing, settings) = (newest(&listing), &self.0.settings);
        let keep_ms = u64::try_from(settings.keep.as_millis()).unwrap_or(u64::MAX);
        let mut copied: BTreeMap<u64, u64> = BTreeMap::new();
        for segment in listing.segments.iter().rev() {
            let (name, node) = (&segment.name, segment.name.node);
            let expired = keep_ms > 0 && segment.last_ms.max(name.first_ms).saturating_add(keep_ms) < now_ms;
            if segment.place == Place::Copy {
                let total = copied.entry(node).or_default();
                *total += segment.bytes;
                // A branch is the only evidence of its records, so only its age removes it.
                let too_much = (1..*total).contains(&settings.closed_max.as_u64()) && !name.is_branch();
                if (expired || too_much) && !(members.contains(&node) && growing.get(&node) == Some(&name)) {
                    self.discard(segment)?;
                }
            } else if expired && !segment.path.ends_with(FILE) {
                // Each node clears its own part of the archive, and that of nodes which have left.
                let own = node == self.0.node;
                if (own && segment.last_sequence <= delivered) || (!own && !members.contains(&node)) {
                    self.discard(segment)?;
                }
            }
        }
        self.remove_leftovers()
    }

    fn discard(&self, segment: &Segment) -> Result<(), SecurityLogError> {
        let _alone = self.0.writing.lock();
        self.make_directory()?;
        let mark = self.path(&segment.name, "gone");
        File::create(&mark).map_err(at(&mark))?;
        remove(&segment.path)?;
        tracing::info!(file = %segment.path.display(), "a file of the audit trail is no longer retained");
        Ok(())
    }

    /// Removes the indexes of segments that are gone, and the links of a past backup.
    fn remove_leftovers(&self) -> Result<(), SecurityLogError> {
        let (indexes, listing) = (self.named("index")?, self.list()?);
        // An unreachable archive may come back, and then needs its indexes.
        for (name, path) in indexes.iter().filter(|_| listing.problems.is_empty()) {
            if listing.segments.binary_search_by(|segment| segment.name.cmp(name)).is_err() {
                remove(path)?;
            }
        }
        let links = self.0.directory.join(LINKS);
        let made = links.metadata().and_then(|found| found.modified());
        if made.is_ok_and(|made| made.elapsed().is_ok_and(|age| age > LINKS_AGE_MAX)) {
            fs::remove_dir_all(&links).map_err(at(&links))?;
        }
        Ok(())
    }

    /// Returns every segment as its file name in the trail's directory and a path that stays valid for two weeks, even
    /// if the segment is rotated or removed. The files may grow.
    pub fn files_for_backup(&self) -> Result<Vec<(String, PathBuf)>, SecurityLogError> {
        self.make_directory()?;
        let links = self.0.directory.join(LINKS);
        match fs::remove_dir_all(&links) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(at(&links)(error)),
            _ => fs::create_dir(&links).map_err(at(&links))?,
        }
        let listing = self.list()?;
        for (_, problem) in &listing.problems {
            tracing::warn!(problem, "a part of the audit trail is not in the backup");
        }
        let mut files = Vec::new();
        for segment in listing.distinct() {
            let name = format!("{}.log", segment.name);
            let link = links.join(&name);
            // The second attempt follows a file that was rotated or archived since the listing.
            let path = match pin(segment, link.clone())? {
                Some(path) => Some(path),
                None => self.list()?.find(&segment.name).map_or(Ok(None), |moved| pin(moved, link))?,
            };
            files.extend(path.map(|path| (name, path)));
        }
        Ok(files)
    }
}

/// Returns a lasting path of a segment, or `None` if the segment is no longer where it was listed.
fn pin(segment: &Segment, link: PathBuf) -> Result<Option<PathBuf>, SecurityLogError> {
    if segment.place == Place::Archive {
        return Ok(Some(segment.path.clone()));
    }
    match fs::hard_link(&segment.path, &link) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        linked => linked.map_err(at(&link))?,
    }
    if Reader::open_segment(&Segment { path: link.clone(), ..segment.clone() })?.is_some() {
        return Ok(Some(link));
    }
    remove(&link).map(|()| None)
}
