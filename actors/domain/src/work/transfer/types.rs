//! The commands, events and state of a transfer register.

use crate::{
    command::{begins, completes, rows},
    entity::Refusal,
    file::FileRef,
    level::DOCUMENTS,
    method::Method,
    since::Since,
    stamp::Stamp,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::message::transfer::{AuthorityResponse, LineStatus, Order, OrderKind, Purpose, Report};

/// The maximum number of cases on a register: what a courier's bag holds and two people can check at once.
pub const LINES_MAX: usize = 100;
/// The maximum number of lines, including those of declined or removed cases. It bounds memory.
pub const ENTRIES_MAX: usize = 400;
/// The maximum number of scans of a register's signed sheets.
pub const SCANS_MAX: usize = 10;
/// The maximum length of a name, reason or reference, in characters.
pub const LINE_MAX: usize = 300;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Opens the register. Refused if the office already has one with this entity's number.
    Open {
        authority: String,
        purpose: Purpose,
    },
    /// Adds a case. `reason` explains why it is sent with an incomplete set, and is otherwise empty.
    Add {
        case: String,
        reason: String,
    },
    /// Takes a case off an open register, or takes back paper that did not reach the other office.
    Remove {
        case: String,
    },
    /// Stores the sheet that a node printed for this revision.
    KeepPrint {
        revision: u32,
        file: FileRef,
        /// See [`Print::rows`].
        #[serde(with = "Since::<12>")]
        rows: Option<[u8; 8]>,
    },
    /// Hands the register over, with the names of those who signed for the office and for the authority.
    HandOver {
        given_by: String,
        taken_by: String,
    },
    AttachScan {
        file: FileRef,
    },
    CheckOff {
        case: String,
        back: AuthorityResponse,
    },
    /// Cancels the register, which is possible only before the handover. Its number is not reused.
    Cancel,
}

rows! { Command {
    Self::Open { .. } => begins(&[Method::OpenTransfer]).since(DOCUMENTS),
    // These are allowed while new work is blocked, because the terms of accepted cases are running.
    Self::Add { .. } => completes(&[Method::AddToTransfer]).since(DOCUMENTS),
    Self::Remove { .. } => completes(&[Method::RemoveFromTransfer]).since(DOCUMENTS),
    Self::KeepPrint { .. } => completes(&[Method::PrintTransfer]).since(DOCUMENTS),
    Self::HandOver { .. } => completes(&[Method::HandOverTransfer]).since(DOCUMENTS),
    Self::AttachScan { .. } => completes(&[Method::AttachTransferScan]).since(DOCUMENTS),
    Self::CheckOff { .. } => completes(&[Method::CheckOffCase]).since(DOCUMENTS),
    Self::Cancel => completes(&[Method::CancelTransfer]).since(DOCUMENTS),
} }

/// A transfer register's record of one case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    pub case: String,
    /// The line's position on the register.
    pub place: u32,
    pub stands: LineStatus,
    /// True if the case has yet to answer an order.
    pub awaited: bool,
    /// The reason the case is sent with an incomplete set, if it is.
    pub reason: String,
    /// The refusal, if the case declined the latest order.
    pub declined: Option<Refusal>,
    /// When `stands` last changed.
    pub since_ms: i64,
}

/// The printed sheet of a transfer register.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Print {
    /// The register's revision when it was printed; see [`Root::revision`].
    pub revision: u32,
    pub file: FileRef,
    /// The digest of what the sheet says about its cases, which may change while the revision stays. Earlier levels have none.
    #[serde(with = "Since::<12>")]
    pub rows: Option<[u8; 8]>,
}

/// The record of a handover: who signed for each side, and who recorded it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandoverRecord {
    pub given_by: String,
    pub taken_by: String,
    pub stamp: Stamp,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The register's number as printed.
    pub number: String,
    /// The authority's code in the catalogue or, with [`Purpose::Office`], the receiving office's code.
    pub authority: String,
    pub purpose: Purpose,
    /// The stamp of the opening, or `None` if the register is not opened.
    pub opened: Option<Stamp>,
    /// The number of times a case was added or removed before the handover.
    pub revision: u32,
    pub places_last: u32,
    pub print: Option<Print>,
    pub handed: Option<HandoverRecord>,
    pub cancelled: Option<Stamp>,
    pub scans: Vec<FileRef>,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub keeping: Keeping,
}

/// A part of a transfer register, named `line:<case>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Line(Arc<Line>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    LinePut(Arc<Line>),
    Opened {
        number: String,
        authority: String,
        purpose: Purpose,
        stamp: Stamp,
    },
    Printed(Print),
    HandedOver(HandoverRecord),
    ScanAttached(FileRef),
    Cancelled(Stamp),
    /// An erased case lost its line. With `sheets`, the register lost its print and scans, which name the applicant.
    LineErased {
        case: String,
        sheets: bool,
    },
    /// With `sheets`, the last hold has ended, and the register lost the sheets that name an erased person.
    KeepingChanged {
        keeping: Keeping,
        sheets: bool,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    /// The command succeeded. It returns the register's id, because a retry may have targeted a later number
    /// than the original request.
    Done {
        transfer: String,
    },
}

/// What keeps the signed sheets from an erasure.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Keeping {
    /// The cases that are on hold or blocked.
    pub cases: std::collections::BTreeSet<String>,
    /// True if the sheets name somebody who has been erased on request.
    pub is_erasure_due: bool,
}
