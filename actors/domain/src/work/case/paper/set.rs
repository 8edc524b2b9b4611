//! A case's document set (R-C4): the documents that go to the authority, and what is missing according to the
//! catalogue.

use crate::case::ledger::custody::{Holder, Item};
use crate::{
    case::{Case, Document, DocumentForm, DocumentHandling, get, scans::Scan},
    catalogue::{self, DocumentKind, DocumentNeed, InSet, Service},
    file::{FileId, FileRef},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The means by which a document set is delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Medium {
    Paper,
    /// Only files are delivered, so a document without a file counts as missing.
    Channel,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Set {
    /// The set's documents, ordered by number.
    pub documents: Vec<SetDocument>,
    /// The missing items, in catalogue order. Empty if the set is complete.
    pub gaps: Vec<Gap>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetDocument {
    /// The document's number within the case.
    pub number: u32,
    pub kind: String,
    pub form: DocumentForm,
    pub sheets: u32,
    pub reference: String,
    pub files: Vec<SetFile>,
}

/// A scanned file with its detached signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetFile {
    pub file: FileRef,
    pub signatures: Vec<FileRef>,
}

/// A required document that is missing from the set, or is not in the required form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// The document's code in the service's document list.
    pub kind: String,
    pub lack: Missing,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Missing {
    Document,
    /// The original is required, but the case has only a copy.
    Original,
    Scan,
}

impl Missing {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Document => "document",
            Self::Original => "original",
            Self::Scan => "scan",
        }
    }
}

impl Set {
    /// Returns the ids of all files in the set, without duplicates.
    pub fn files(&self) -> Vec<FileId> {
        let files = self.documents.iter().flat_map(|document| &document.files);
        let all = files.flat_map(|one| std::iter::once(&one.file).chain(&one.signatures));
        all.map(|file| file.id).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

impl Case {
    /// Builds the case's set from all documents except those that the catalogue says stay in the office. A
    /// document that was only shown has no paper, so it can travel only as a scan.
    pub fn set(&self, service: &Service, medium: Medium) -> Set {
        let goes = |kind: &str| service.document(kind).is_none_or(|listed| listed.set != InSet::Never);
        // An original that has gone back or is lost leaves only its copy, if it has one.
        let is_gone = |document: &Document| {
            medium == Medium::Paper
                && self.awaits_transfer()
                && matches!(
                    self.holder(Item::Document(document.number)),
                    Some(Holder::Recipient | Holder::Lost | Holder::Unknown)
                )
        };
        let is_held = |document: &Document| {
            document.handling != DocumentHandling::Shown
                && (!is_gone(document) || document.handling == DocumentHandling::OriginalAndCopy)
                || (medium == Medium::Channel && get(&self.scans, document.number).is_some())
        };
        let documents: Vec<_> = self
            .documents()
            .filter(|document| goes(&document.kind) && is_held(document) && !self.is_superseded(document))
            .filter(|document| !self.is_replaced(document))
            .map(|document| SetDocument {
                number: document.number,
                kind: document.kind.clone(),
                form: if is_gone(document) { DocumentForm::Copy } else { document.form },
                sheets: document.sheets,
                reference: document.reference.clone(),
                files: self
                    .newer_scans(document)
                    .or_else(|| get(&self.scans, document.number).map(|scan| files_of(scan)))
                    .unwrap_or_default(),
            })
            .collect();
        let only_shown = |listed: &&DocumentKind| {
            service.details.returned_documents.contains(&listed.code)
                && self.documents().any(|document| document.kind == listed.code)
        };
        // An imported case has paper that it does not list. A channel, however, delivers only what is listed.
        let is_known = medium == Medium::Channel || self.imported().is_none();
        let needs = self.requirements(service);
        let gaps =
            service.documents.iter().filter(|listed| is_known && !only_shown(listed)).filter_map(|listed| {
                lack(listed, needs.document(&listed.code), &documents, medium)
                    .map(|lack| Gap { kind: listed.code.clone(), lack })
            });
        Set { gaps: gaps.collect(), documents }
    }
}

/// Returns the files to send for a scan: the whole document as one file if there is one, plus any files that
/// are signed or have no pages. A file with removed pages is never sent as uploaded, so its pages must be
/// composed first.
fn files_of(scan: &Scan) -> Vec<SetFile> {
    let signatures = |file: &FileRef| -> Vec<FileRef> {
        let all = scan.signatures.iter().chain(&scan.certified);
        all.filter(|signature| signature.signs == file.id).map(|signature| signature.file.clone()).collect()
    };
    let shown: BTreeSet<_> = scan.displayed().map(|(id, page, _)| (id, page)).collect();
    let all_shown = |file: &FileRef| (1..=file.pages).all(|page| shown.contains(&(file.id, page)));
    let files: Vec<&FileRef> = match scan.whole() {
        Some(whole) => {
            let others = scan.files.iter().filter(|file| file.id != whole.id);
            std::iter::once(whole)
                .chain(
                    others
                        .filter(|file| file.pages == 0 || (all_shown(file) && !signatures(file).is_empty())),
                )
                .collect()
        }
        None if scan.files.iter().all(all_shown) => scan.files.iter().collect(),
        None => Vec::new(),
    };
    files.into_iter().map(|file| SetFile { file: file.clone(), signatures: signatures(file) }).collect()
}

/// `ruled` is what the rules say about the document.
fn lack(
    listed: &DocumentKind,
    ruled: Option<bool>,
    documents: &[SetDocument],
    medium: Medium,
) -> Option<Missing> {
    let must = match listed.set {
        InSet::AsNeeded => ruled.unwrap_or(listed.need == DocumentNeed::Required),
        InSet::Required | InSet::WithScan => ruled != Some(false),
        InSet::Never => false,
    };
    let own = || documents.iter().filter(|document| document.kind == listed.code);
    let wants_original = medium == Medium::Paper && listed.form == catalogue::DocumentForm::Original;
    let wants_scan = medium == Medium::Channel || listed.set == InSet::WithScan;
    if !must {
        None
    } else if own().next().is_none() {
        Some(Missing::Document)
    } else if wants_original && own().all(|document| document.form != DocumentForm::Original) {
        Some(Missing::Original)
    } else if wants_scan && own().all(|document| document.files.is_empty()) {
        Some(Missing::Scan)
    } else {
        None
    }
}
