//! The size limit of a case.
//!
//! Documents, scans and steps count towards the size. Staff and outside systems have separate shares, so neither
//! can use up the other's room. Together the shares fit into a printed receipt of 1 MiB. With the parts that are
//! limited by their number, a case stays below the 4 MiB that a stock gRPC client accepts.
//!
//! Invariants:
//!
//! - Only a command is refused, and only if it adds a document, enlarges a scan or takes a step that can be
//!   repeated without end. A full case can therefore always be finished.
//! - Messages, timers and the replay of offline actions are never refused for size, nor is a grantee of `exceed-size`.

use crate::{
    access,
    case::{Case, Document, Event, StepKind, StepRecord, amend::Change, get, scans::Scan},
    entity::{Context, Principal, Refusal},
    grant::Action,
    refusal::{CASE_LIMIT, refuse},
};
use bincode::Options;
use memchr::memchr3_iter;
use serde::Serialize;
use std::sync::Arc;

/// The share of a case that staff may fill, in bytes.
pub const STAFF_BYTES_MAX: u64 = 640 * 1024;
/// The share of a case that all portals and connectors together may fill, in bytes.
pub const OUTSIDE_BYTES_MAX: u64 = 256 * 1024;
/// What a document counts besides its texts. It covers the markup of its row on a receipt.
const DOCUMENT_BYTES: u64 = 160;
/// What a step counts besides its record. It leaves about half of [`crate::case::STEPS_MAX`] to staff.
const STEP_BYTES: u64 = 512;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Share {
    Staff,
    Outside,
}

impl Share {
    fn of(author: &Principal) -> Self {
        if author.kind == "operator" { Self::Staff } else { Self::Outside }
    }
}

/// The running size of a case's documents in each share, so that the check need not read their texts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct DocumentBytes([u64; 2]);

impl DocumentBytes {
    fn of(&mut self, document: &Document) -> &mut u64 {
        &mut self.0[Share::of(&document.added_by) as usize]
    }
}

/// Returns true if a case could take steps of this kind without end. Every other step leads towards the end of
/// the case, or answers one of these.
pub(crate) const fn is_repeatable(step: StepKind) -> bool {
    matches!(
        step,
        StepKind::Suspend
            | StepKind::ReturnForCorrection
            | StepKind::RequestInteragency
            | StepKind::Revoke
            | StepKind::Extend
    )
}

/// Returns a document's size as it is printed. HTML escapes some characters with up to six bytes.
fn document_bytes(document: &Document) -> u64 {
    let texts = [&document.kind, &document.reference, &document.note];
    let escaped = |text: &[u8]| {
        memchr3_iter(b'<', b'>', b'&', text).chain(memchr3_iter(b'"', b'\'', b'/', text)).count()
    };
    let bytes: usize = texts.iter().map(|text| text.len() + 5 * escaped(text.as_bytes())).sum();
    DOCUMENT_BYTES + bytes as u64
}

fn encoded_bytes(part: &impl Serialize) -> u64 {
    bincode::DefaultOptions::new().serialized_size(part).unwrap_or(0)
}

/// Returns a step's size. An answer counts for nothing: the number of requests bounds the answers, and an
/// authority's answer must not take the room of the officer who records it.
fn step_bytes(record: &StepRecord) -> u64 {
    if record.step.kind() == StepKind::InteragencyAnswered { 0 } else { STEP_BYTES + encoded_bytes(record) }
}

impl Case {
    pub(crate) fn put_document(&mut self, document: Arc<Document>) {
        self.remove_document(document.number);
        *self.document_bytes.of(&document) += document_bytes(&document);
        crate::case::put(&mut self.documents, document.number, document);
    }

    pub(crate) fn remove_document(&mut self, number: u32) {
        if let Ok(at) = self.documents.binary_search_by_key(&number, |(number, _)| *number) {
            let (_, document) = self.documents.remove(at);
            *self.document_bytes.of(&document) -= document_bytes(&document);
        }
    }

    /// Refuses a command whose events would take the caller's share of the case above its limit.
    pub(crate) fn check_size(&self, events: &[Event], context: &Context<'_>) -> Result<(), Refusal> {
        let added: u64 = events.iter().map(|event| self.growth(event)).sum();
        let share = Share::of(&context.origin.principal);
        let limit = if share == Share::Staff { STAFF_BYTES_MAX } else { OUTSIDE_BYTES_MAX };
        let is_exempt = || access::rights(context).is_some_and(|grant| grant.allows(Action::ExceedSize));
        if added == 0 || self.used(share) + added <= limit || is_exempt() {
            return Ok(());
        }
        Err(Refusal {
            text_ru:
                "Дело достигло предельного размера: добавлять в него записи нельзя, но его можно завершить"
                    .to_owned(),
            text_en: "The case has reached its size limit: nothing can be added, but it can be finished"
                .to_owned(),
            ..refuse(CASE_LIMIT).with("size", format!("at most {} KiB", limit / 1024))
        })
    }

    fn growth(&self, event: &Event) -> u64 {
        match event {
            Event::DocumentAdded(document) => document_bytes(document),
            Event::Amended(amended) => match &amended.change {
                Change::Document { before, after } => {
                    document_bytes(after).saturating_sub(document_bytes(before))
                }
                Change::Struck(_) | Change::Result { .. } => 0,
            },
            Event::Stepped(stepped) if is_repeatable(stepped.record.step.kind()) => {
                step_bytes(&stepped.record)
            }
            Event::Scanned { scan, .. } => {
                let before = get(&self.scans, scan.document).map_or(0, |before| scan_bytes(before));
                scan_bytes(scan).saturating_sub(before)
            }
            _ => 0,
        }
    }

    /// Returns the size of a share. A scan belongs to the share of whoever changed it last.
    fn used(&self, share: Share) -> u64 {
        let steps = self
            .steps()
            .chain(self.revoked_steps())
            .filter(|record| Share::of(&record.stamp.by) == share)
            .map(step_bytes);
        let scans = self.scans.iter().filter(|(_, scan)| Share::of(&scan.changed.by) == share);
        self.document_bytes.0[share as usize]
            + steps.chain(scans.map(|(_, scan)| scan_bytes(scan))).sum::<u64>()
    }
}

/// Returns the size of a scan's lists. The files themselves are stored apart from the case.
fn scan_bytes(scan: &Scan) -> u64 {
    encoded_bytes(&(&scan.files, &scan.pages, &scan.signatures))
}
