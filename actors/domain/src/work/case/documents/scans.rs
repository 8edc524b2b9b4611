//! The electronic form of a case's documents (R-C3): their files, the order and rotation of their pages,
//! detached signatures, and the officer's certification that a scan matches the paper.
//!
//! Invariants:
//!
//! - Files and pages can be changed only until the case's next step, so what was accepted or handed over
//!   never changes. Until the set leaves, an officer may still discard a wrong scan as a whole, with a reason.
//! - A signature refers to the exact file that it signs, and is removed with that file.
//! - The officer certifies a single file, [`Scan::whole`]. Changing the pages removes the certification.
//! - A scan with a file that cannot be drawn is not certified, because nobody could compare that file with the paper.
//! - A scan holds each file that it refers to once ([`crate::file::held`]).

pub use crate::case::signatures::Check;
use crate::{
    access::{self, stamp},
    case::{Case, Event, Reply, Stamp, check, decide::done, get, ledger::Entry, put},
    entity::{Context, Decision, Refusal, Send},
    file::{self, FileId, FileRef, Media},
    refusal::{
        CASE_CLOSED, CASE_FILES_LIMIT, CASE_LIMIT, DOCUMENT_UNKNOWN, FIELD_INVALID, SCAN_CHANGED, SCAN_FIXED,
        SCAN_INCOMPLETE, SCAN_MISSING, SCAN_NOT_WHOLE, SIGNATURE_EXPECTED, refuse,
    },
    since::Since,
    validators::expect_text,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub use okno_application::limits::FILES_MAX;
pub use okno_application::limits::SIGNATURES_MAX;

/// The maximum number of pages per document, which is the most a node can compose into one PDF.
pub const PAGES_MAX: usize = 1_000;

/// A page of a document, as displayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The index into [`Scan::files`], from 0.
    pub file: u16,
    /// The page number within the file, from 1.
    pub page: u32,
    /// The rotation in clockwise quarter turns, 0 to 3.
    pub turn: u8,
}

/// A detached signature of one of a scan's files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    pub file: FileRef,
    pub signs: FileId,
    pub check: Check,
    /// Records who attached the signature, and when.
    pub stamp: Stamp,
}

/// The files of one document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scan {
    /// The document's number.
    pub document: u32,
    /// The number of changes to files and pages, from 1.
    pub revision: u32,
    /// The number of the case's latest step when the scan got its first file. A later step freezes the scan.
    pub after_step: u32,
    /// The scan's files. Empty if all were removed.
    pub files: Vec<FileRef>,
    pub pages: Vec<Page>,
    /// The pages composed into one PDF, if that was done.
    pub composed: Option<FileRef>,
    pub signatures: Vec<Signature>,
    /// The officer's signature of [`Scan::whole`], which certifies that the scan matches the paper.
    pub certified: Option<Signature>,
    /// The stamp of the latest change to files or pages.
    pub changed: Stamp,
}

/// A requested change to a document's scan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub document: u32,
    /// The revision that the caller saw, or `None` to skip the check for concurrent changes.
    pub revision: Option<u32>,
    /// The maximum total size of the case's files, from the settings of the node that received the call.
    pub case_bytes_max: u64,
    pub act: Action,
    /// The signer's verification result for the signature in `act`, if it has one.
    #[serde(with = "Since::<7>")]
    pub check: Check,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Appends all pages of these files.
    Add(Vec<FileRef>),
    /// Replaces the page list. Pages may come from the scan's own files or from `more`. Files with no
    /// remaining page are removed, as are those in `without`.
    Arrange {
        pages: Vec<(FileId, u32, u8)>,
        more: Vec<FileRef>,
        without: Vec<FileId>,
    },
    /// Records the single PDF that a node composed from the pages.
    Composed(FileRef),
    Sign {
        signs: FileId,
        signature: FileRef,
    },
    Certify {
        signs: FileId,
        signature: FileRef,
    },
    /// Removes all files, also from a scan that a step has frozen, so that the document can be scanned again.
    Discard {
        reason: String,
    },
}

/// The kind of change that a scan event records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeKind {
    Pages,
    Composed,
    Signed,
    Certified,
    /// One of the scan's signatures was verified again.
    Checked,
}

impl Scan {
    /// Returns the document as a single file: the original file if all its pages are displayed unchanged,
    /// otherwise the composed PDF, if any. For a document without pages, returns its first file.
    pub fn whole(&self) -> Option<&FileRef> {
        let as_it_came = |first: &&FileRef| self.pages.iter().copied().eq(all_pages(first));
        self.files.first().filter(as_it_came).or(self.composed.as_ref())
    }

    /// Returns the files whose content no page shows. XML beside pages does not count, because authorities send it as the
    /// machine-readable form of those pages.
    pub fn undrawn(&self) -> impl Iterator<Item = &FileRef> {
        self.files
            .iter()
            .filter(|file| file.pages == 0 && (file.media != Media::Xml || self.pages.is_empty()))
    }

    /// Refuses to treat the pages as the complete document if it has a file that they do not show.
    pub fn expect_complete(&self) -> Result<(), Refusal> {
        self.undrawn()
            .next()
            .map_or(Ok(()), |file| Err(refuse(SCAN_INCOMPLETE).with("file", file.name.clone())))
    }

    /// Returns every file that the scan refers to, including signatures. A file may appear more than once.
    pub fn referenced(&self) -> impl Iterator<Item = &FileRef> {
        let signatures = self.signatures.iter().chain(&self.certified).map(|signature| &signature.file);
        self.files.iter().chain(&self.composed).chain(signatures)
    }

    pub(crate) fn has_checks(&self) -> bool {
        self.signatures.iter().chain(&self.certified).any(|signature| signature.check != Check::Unchecked)
    }

    fn has(&self, id: FileId) -> bool {
        self.files.iter().chain(&self.composed).any(|file| file.id == id)
    }

    /// Returns the displayed pages as (file id, page number, rotation).
    pub fn displayed(&self) -> impl Iterator<Item = (FileId, u32, u8)> {
        let id = |page: &Page| self.files.get(usize::from(page.file)).map(|file| file.id);
        self.pages.iter().filter_map(move |page| Some((id(page)?, page.page, page.turn)))
    }

    /// Replaces the pages. Files are ordered by their first page, and files without pages come last.
    fn arrange(
        &mut self,
        pages: &[(FileId, u32, u8)],
        more: &[FileRef],
        without: &[FileId],
    ) -> Result<(), Refusal> {
        if pages.len() > PAGES_MAX {
            return Err(refuse(CASE_LIMIT).with("pages", format!("at most {PAGES_MAX} in a document")));
        }
        if let Some(odd) = more.iter().find(|file| matches!(file.media, Media::Signature | Media::Html)) {
            let expected = format!("{}: a signature or a printed form is no page of a document", odd.name);
            return Err(refuse(FIELD_INVALID).with("files", expected));
        }
        let offered = || self.files.iter().chain(more).filter(|file| !without.contains(&file.id));
        let mut files: Vec<FileRef> = Vec::new();
        let mut place_of = |file: &FileRef| {
            let place = files.iter().position(|known| known.id == file.id).unwrap_or_else(|| {
                files.push(file.clone());
                files.len() - 1
            });
            let full = || refuse(CASE_LIMIT).with("files", format!("at most {FILES_MAX} in a document"));
            u16::try_from(place).ok().filter(|_| place < FILES_MAX).ok_or_else(full)
        };
        let mut arranged = Vec::with_capacity(pages.len());
        for (at, &(id, page, turn)) in pages.iter().enumerate().filter(|(_, page)| !without.contains(&page.0))
        {
            let wrong =
                |field: &str, expected| refuse(FIELD_INVALID).with(format!("pages[{at}].{field}"), expected);
            let file = offered().find(|file| file.id == id);
            let file = file.ok_or_else(|| wrong("file", "a file of this document".to_owned()))?;
            if !(1..=file.pages).contains(&page) {
                return Err(wrong("page", format!("1 to {}", file.pages)));
            }
            arranged.push(Page { file: place_of(file)?, page, turn: turn % 4 });
        }
        for file in offered().filter(|file| !file.media.has_pages()) {
            place_of(file)?;
        }
        if (&files, &arranged) != (&self.files, &self.pages) {
            (self.files, self.pages, self.composed, self.certified) = (files, arranged, None, None);
            let signatures = std::mem::take(&mut self.signatures);
            self.signatures = signatures.into_iter().filter(|signature| self.has(signature.signs)).collect();
            self.revision += 1;
        }
        Ok(())
    }

    fn attach(&mut self, new: Signature) -> Result<(), Refusal> {
        if !self.signatures.iter().any(|known| (known.file.id, known.signs) == (new.file.id, new.signs)) {
            if self.signatures.len() >= SIGNATURES_MAX {
                return Err(refuse(CASE_LIMIT).with("signatures", format!("at most {SIGNATURES_MAX}")));
            }
            self.signatures.push(new);
        }
        Ok(())
    }

    /// Appends files, skipping those already present, since scanners and people often send a file twice.
    fn add(&mut self, more: &[FileRef]) -> Result<(), Refusal> {
        let mut pages: Vec<_> = self.displayed().collect();
        let mut known: BTreeSet<_> = self.files.iter().map(|file| file.id).collect();
        for file in more.iter().filter(|file| known.insert(file.id)) {
            let room = (PAGES_MAX + 1).saturating_sub(pages.len());
            pages.extend((1..=file.pages).take(room).map(|page| (file.id, page, 0)));
        }
        self.arrange(&pages, more, &[])
    }
}

/// Returns all pages of `file`, unrotated, assuming that it is the scan's first file.
fn all_pages(file: &FileRef) -> impl Iterator<Item = Page> {
    (1..=file.pages).map(|page| Page { file: 0, page, turn: 0 })
}

fn signature(file: &FileRef, signs: FileId, check: &Check, stamp: Stamp) -> Result<Signature, Refusal> {
    if file.media != Media::Signature {
        return Err(refuse(SIGNATURE_EXPECTED).with("found", file.media.name()));
    }
    Ok(Signature { file: file.clone(), signs, check: check.clone(), stamp })
}

fn ids(scan: Option<&Scan>) -> BTreeSet<FileId> {
    scan.into_iter().flat_map(Scan::referenced).map(|file| file.id).collect()
}

impl Case {
    /// Returns the scans that have files, ordered by document number.
    pub fn scans(&self) -> impl Iterator<Item = &Scan> {
        self.scans.iter().filter_map(|(document, _)| self.scan(*document))
    }

    /// Returns a document's scan, or `None` if it has no files or the document was struck out.
    pub fn scan(&self, document: u32) -> Option<&Scan> {
        get(&self.documents, document)?;
        get(&self.scans, document).map(Arc::as_ref).filter(|scan| !scan.files.is_empty())
    }

    /// Returns true if the scan's files and pages can no longer be changed.
    pub fn is_frozen(&self, scan: &Scan) -> bool {
        !scan.files.is_empty() && scan.after_step != self.root.steps_last
    }

    /// Authorises an external system's change. It may change only the documents that it added, and may neither
    /// certify nor discard.
    pub(crate) fn may_change_scan(&self, change: &Change, context: &Context<'_>) -> Result<(), Refusal> {
        let added_by = get(&self.documents, change.document).map(|document| &document.added_by);
        let is_officers = matches!(change.act, Action::Certify { .. } | Action::Discard { .. });
        if added_by == Some(&context.origin.principal) && !is_officers {
            Ok(())
        } else {
            Err(access::denied(context))
        }
    }

    pub(crate) fn change_scan(
        &self,
        change: &Change,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let document = change.document;
        if get(&self.documents, document).is_none() {
            return Err(refuse(DOCUMENT_UNKNOWN).with("document", document.to_string()));
        }
        // Composing a PDF from unchanged pages adds no information, so it is allowed on a closed case.
        if !self.state().takes_documents() && !matches!(change.act, Action::Composed(_)) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let now = stamp(&self.root.office, context);
        let before = get(&self.scans, document).map(Arc::as_ref);
        let mut scan = before.cloned().unwrap_or_else(|| Scan {
            document,
            revision: 0,
            after_step: 0,
            files: Vec::new(),
            pages: Vec::new(),
            composed: None,
            signatures: Vec::new(),
            certified: None,
            changed: now.clone(),
        });
        let revision = scan.revision;
        if change.revision.is_some_and(|seen| seen != revision) {
            return Err(refuse(SCAN_CHANGED).with("revision", revision.to_string()));
        }
        // A file that another system has delivered has no paper to scan again.
        let has_paper = get(&self.documents, document).is_some_and(|one| one.added_by.kind == "operator");
        let discards = has_paper && matches!(change.act, Action::Discard { .. });
        let fixed = self.is_frozen(&scan) && !(discards && self.is_correctable());
        let what = act(&mut scan, change, &now, fixed)?;
        if scan.revision != revision {
            if fixed {
                return Err(refuse(SCAN_FIXED).with("state", self.state().name()));
            }
            (scan.changed, scan.after_step) = (now, self.root.steps_last);
        }
        let mut decision = done(Vec::new(), Reply::Scanned { revision: scan.revision });
        if before.map_or(scan.revision == 0, |before| *before == scan) {
            return Ok(decision);
        }
        let (held, referenced) = (ids(before), ids(Some(&scan)));
        if !referenced.is_subset(&held) {
            self.expect_total_size(change.case_bytes_max, &scan)?;
        }
        decision.sends.extend(referenced.difference(&held).map(|id| file::held(*id, &self.root.office)));
        decision.sends.extend(held.difference(&referenced).map(|id| file::released(*id)));
        decision.events.push(Event::Scanned { what, scan: Arc::new(scan) });
        if let Action::Discard { reason } = &change.act {
            decision.events.push(Entry::ScanDiscarded { document, reason: reason.clone() }.into());
        }
        Ok(decision)
    }

    /// Checks the total size of the case's uploaded files. Composed PDFs are not counted: they are not much
    /// larger, and composing must not fail on this limit.
    fn expect_total_size(&self, bytes_max: u64, changed: &Scan) -> Result<(), Refusal> {
        let scans = self.scans().filter(|scan| scan.document != changed.document).chain([changed]);
        let files = scans.flat_map(|scan| &scan.files);
        let sizes: BTreeMap<_, _> = files.map(|file| (file.id, file.size)).collect();
        let bytes = sizes.values().fold(0_u64, |sum, size| sum.saturating_add(*size));
        if bytes > bytes_max {
            return Err(refuse(CASE_FILES_LIMIT)
                .with("bytes", bytes.to_string())
                .with("bytes_max", bytes_max.to_string()));
        }
        Ok(())
    }

    /// Returns the messages that release the files of a removed document.
    pub(crate) fn release_scan(&self, document: u32) -> Vec<Send> {
        ids(self.scan(document)).into_iter().map(file::released).collect()
    }

    pub(crate) fn put_scan(&mut self, scan: &Arc<Scan>) {
        put(&mut self.scans, scan.document, Arc::clone(scan));
    }
}

fn act(scan: &mut Scan, change: &Change, now: &Stamp, fixed: bool) -> Result<ChangeKind, Refusal> {
    let Change { act, check, .. } = change;
    if scan.files.is_empty() && !matches!(act, Action::Add(_) | Action::Arrange { .. }) {
        return Err(refuse(SCAN_MISSING).with("document", scan.document.to_string()));
    }
    match act {
        Action::Add(more) => scan.add(more).map(|()| ChangeKind::Pages),
        Action::Arrange { pages, more, without } => {
            scan.arrange(pages, more, without).map(|()| ChangeKind::Pages)
        }
        Action::Discard { reason } => {
            expect_text("reason", "Причина", reason, check::LINE_MAX)?;
            let all = Vec::from_iter(scan.files.iter().map(|file| file.id));
            scan.arrange(&[], &[], &all).map(|()| ChangeKind::Pages)
        }
        Action::Composed(file) => {
            // Retain the first composed file, because somebody may be signing it.
            if scan.whole().is_none() {
                scan.composed = Some(file.clone());
            }
            Ok(ChangeKind::Composed)
        }
        Action::Sign { signs, signature: file } => {
            if !scan.has(*signs) {
                return Err(refuse(FIELD_INVALID).with("signs", "a file of this document"));
            }
            scan.attach(signature(file, *signs, check, now.clone())?)?;
            Ok(ChangeKind::Signed)
        }
        Action::Certify { signs, signature: file } => {
            scan.expect_complete()?;
            let whole = scan.whole().ok_or_else(|| refuse(SCAN_NOT_WHOLE))?;
            if whole.id != *signs {
                return Err(refuse(SCAN_CHANGED).with("whole", whole.id.to_string()));
            }
            let new = signature(file, *signs, check, now.clone())?;
            check.expect_not_invalid()?;
            let same = |known: &Signature| known.file.id == file.id && known.stamp.by == now.by;
            // An earlier certification may have been sent with the set, so retain it among the signatures.
            if !scan.certified.as_ref().is_some_and(same)
                && let Some(earlier) = scan.certified.replace(new).filter(|_| fixed)
            {
                scan.attach(earlier)?;
            }
            Ok(ChangeKind::Certified)
        }
    }
}
