//! The exported history of one entity, and its verification.
//!
//! Checkpoints prove each row's author, time and stored events, and each row names the one before it. They cannot
//! show that the last rows are missing, and they do not cover the events' descriptions. The exporting node therefore
//! signs a statement of both.

use crate::{Anchors, Base64, Checkpoint, Document, Error, Hash, Leaf, Signed, SigningKey, Time};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const FORMAT: &str = "okno-history-1";

/// A history, or one page of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct History {
    pub format: String,
    pub entries: Vec<Entry>,
    /// One [`Statement`] for each page of entries, in order.
    pub statements: Vec<Signed>,
    /// The [`Checkpoint`]s that cover the entries, in order.
    pub checkpoints: Vec<Signed>,
}

/// One row of a history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    pub row: Leaf,
    pub events: Vec<EventText>,
    /// The stored bytes of the events, or `None` if they were erased or are internal.
    pub stored: Option<Base64>,
    /// The row's inclusion proof in the checkpoint that covers it.
    pub path: Vec<Hash>,
}

/// An event as described for people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventText {
    pub kind: String,
    pub text: String,
    pub details: BTreeMap<String, String>,
}

/// What a history is about. It is the same on all pages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Subject {
    pub cluster: String,
    pub entity: String,
    /// The number on the receipt, or empty.
    pub number: String,
    /// The index of the entity's newest row when the export began.
    pub last: u64,
}

/// A node's statement about one page of a history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statement {
    pub subject: Subject,
    pub signed_at: Time,
    /// The number of entries on the page, and the hash of their array as compact JSON.
    pub entries: usize,
    pub sha256: Hash,
}

impl Document for Statement {
    const FORMAT: &'static str = "okno-statement-1";

    fn signed_at(&self) -> Time {
        self.signed_at
    }
}

/// The facts that verification established, besides the entries themselves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verified {
    pub subject: Subject,
    /// The time until which the history is stated to be complete.
    pub exported_at: Time,
    /// The contents of [`History::checkpoints`], in the same order.
    pub checkpoints: Vec<Checkpoint>,
    /// The identities of the signing nodes.
    pub signers: BTreeSet<String>,
}

fn digest(entries: &[Entry]) -> Result<Hash, Error> {
    serde_json::to_vec(entries)
        .map(|json| Hash::of(&json))
        .map_err(|error| Error::Malformed(error.to_string()))
}

impl History {
    /// Builds and signs one page.
    pub fn page(
        subject: Subject,
        entries: Vec<Entry>,
        checkpoints: Vec<Signed>,
        key: &SigningKey,
        signed_at: Time,
    ) -> Result<Self, Error> {
        let statement = Statement { subject, signed_at, entries: entries.len(), sha256: digest(&entries)? };
        Ok(Self { format: FORMAT.to_owned(), entries, statements: vec![key.sign(&statement)?], checkpoints })
    }

    /// Adds the next page.
    pub fn append(&mut self, page: Self) {
        self.entries.extend(page.entries);
        self.statements.extend(page.statements);
        self.checkpoints.extend(page.checkpoints);
        self.checkpoints.dedup();
    }

    pub fn from_json(text: &str) -> Result<Self, Error> {
        let malformed = |detail: String| Error::Malformed(format!("expected an exported history: {detail}"));
        let history: Self = serde_json::from_str(text).map_err(|error| malformed(error.to_string()))?;
        if history.format == FORMAT {
            Ok(history)
        } else {
            Err(malformed(format!("its format is {:?}, and this program knows {FORMAT}", history.format)))
        }
    }

    pub fn to_json(&self) -> Result<String, Error> {
        serde_json::to_string_pretty(self).map_err(|error| Error::Malformed(error.to_string()))
    }

    /// Verifies that this is the whole history of its entity, exactly as the nodes signed it.
    pub fn verify(&self, anchors: &Anchors) -> Result<Verified, Error> {
        let (mut signers, mut checkpoints, mut statements) = (BTreeSet::new(), Vec::new(), Vec::new());
        for signed in &self.checkpoints {
            let (checkpoint, signer) = anchors.verify::<Checkpoint>(signed)?;
            signers.insert(signer);
            checkpoints.push(checkpoint);
        }
        for signed in &self.statements {
            let (statement, signer) = anchors.verify::<Statement>(signed)?;
            signers.insert(signer);
            statements.push(statement);
        }
        let first = statements.first().ok_or_else(|| Error::Changed("the statement is missing".into()))?;
        self.check_order(&checkpoints)?;
        self.check_rows(&first.subject, &checkpoints)?;
        self.check_pages(&first.subject, &statements)?;
        Ok(Verified { subject: first.subject.clone(), exported_at: first.signed_at, checkpoints, signers })
    }

    /// Checks that no two checkpoints overlap, and that neighbours are linked.
    fn check_order(&self, checkpoints: &[Checkpoint]) -> Result<(), Error> {
        for ((before, next), signed) in
            checkpoints.iter().zip(checkpoints.iter().skip(1)).zip(&self.checkpoints)
        {
            let apart = next.number.saturating_sub(before.number) > 1 && next.first > before.last;
            if !apart && !next.follows(before, signed) {
                let (before, next) = (before.number, next.number);
                return Err(Error::Changed(format!("checkpoint {next} does not follow checkpoint {before}")));
            }
        }
        Ok(())
    }

    fn check_rows(&self, subject: &Subject, checkpoints: &[Checkpoint]) -> Result<(), Error> {
        let mut previous = 0;
        for Entry { row, stored, path, .. } in &self.entries {
            let changed = |detail: &str| Err(Error::Changed(format!("row {}: {detail}", row.index)));
            let covering = checkpoints.get(checkpoints.partition_point(|one| one.last < row.index));
            let Some(checkpoint) = covering.filter(|checkpoint| checkpoint.covers(row.index)) else {
                return changed("no checkpoint covers it");
            };
            if !checkpoint.includes(row, path) {
                let number = checkpoint.number;
                return changed(&format!(
                    "its author, time or another field differs from checkpoint {number}"
                ));
            }
            if stored.as_ref().is_some_and(|bytes| Hash::of(&bytes.0) != row.events_sha256) {
                return changed("its events differ from the signed ones");
            }
            if row.entity != subject.entity {
                return changed("it belongs to another entity");
            }
            match row.previous {
                Some(index) if index == previous => previous = row.index,
                Some(index) if index > previous => {
                    return changed(&format!("row {index} before it is missing"));
                }
                _ => return changed("it is repeated, or is not part of this history"),
            }
        }
        if previous == subject.last {
            Ok(())
        } else {
            Err(Error::Changed(format!(
                "the history must end with row {}, not with row {previous}",
                subject.last
            )))
        }
    }

    fn check_pages(&self, subject: &Subject, statements: &[Statement]) -> Result<(), Error> {
        let changed =
            || Error::Changed("the events' descriptions or bytes differ from the exported ones".into());
        let mut rest = &self.entries[..];
        for statement in statements {
            let (page, after) = rest.split_at_checked(statement.entries).ok_or_else(changed)?;
            if statement.subject != *subject || statement.sha256 != digest(page)? {
                return Err(changed());
            }
            rest = after;
        }
        if rest.is_empty() { Ok(()) } else { Err(changed()) }
    }
}
