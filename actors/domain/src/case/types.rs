//! What a case is told, what happened to it, what it answers, and what it is made of.
//!
//! Layout: the root is small and written with every commit; applicants, documents, interagency requests
//! and steps are parts, written when they change. The order of the variants of [`Event`] and [`Part`] is part of
//! the encoding, and `Event::DocumentAdded` and `Part::Document` share their place in it, so that the bytes of a
//! document's part stand within the bytes of its event, and a commit holds them once.

use super::{
    exchanges::{AskBody, Asking, CaseLetter, Dealt, Exchange},
    handover::{Dispatch, Handover, HandoverEvent},
    inbox::Verdict,
    life::{Life, State, Step},
    notices::{Addresses, Choice, Notice, Noticed},
    prints::{Print, Sheet},
    scans::{self, Scan},
};
use crate::{
    catalogue::ServiceDeadlines,
    command::{APPLICANT, NODE, OPERATOR, begins, completes, rows},
    entity::Principal,
    file::FileRef,
    level,
    number::CaseNumber,
    people::Applicant,
    queue::TicketRef,
    rows::ApplicantKey,
    since::Since,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Documents a case may have had, removed ones included: far above the largest real set; bounds memory.
pub const DOCUMENTS_MAX: u32 = 500;
/// Applicants of one case: joint applications of a family fit.
pub const APPLICANTS_MAX: usize = 8;
/// Keys one case is listed by under applicants; with the other rows this stays within 9 (entity.rs).
pub const APPLICANT_KEYS_MAX: usize = 5;
/// Interagency requests of one case.
pub const INTERAGENCY_MAX: u32 = 64;
/// Steps of one case: suspending and resuming can repeat, not for ever.
pub const STEPS_MAX: u32 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Opens a draft. The case's id derives from the request: `crate::ids::case_id`.
    Open(Arc<Opening>),
    AddDocument {
        /// As the catalogue names it, or a free name.
        kind: String,
        form: DocumentForm,
        sheets: u32,
        /// Series, number, date, or another reference.
        reference: String,
        note: String,
    },
    /// Only from a draft: what was taken in stands on the receipt.
    RemoveDocument {
        document: u32,
    },
    Advance {
        step: Step,
    },
    /// Another officer of the office goes on with it: its officer is away, or their workstation is lost (R-R1).
    TakeOver,
    /// Asks channels what the process of the service provides for under this code: one body for each of its requests, in
    /// their order (R-C11).
    Ask {
        code: String,
        bodies: Vec<AskBody>,
    },
    /// Waits no longer for an ask.
    GiveUpAsk {
        asking: u32,
    },
    /// Gets what came with a later feature level than the one it was opened at. Given by nodes.
    BringUpToDate,
    /// Puts right what was written down wrongly: all applicants as they should be, in their order.
    CorrectApplicants {
        applicants: Vec<Arc<Applicant>>,
        reason: String,
    },
    /// Works out its days by the production calendars of now. Given by nodes.
    Recount,
    /// Changes the files of a document.
    Scan(Box<scans::Change>),
    /// An interagency request or its answer, with the way that it went (R-C19).
    Correspond {
        step: Step,
        way: Box<super::ways::Way>,
    },
    /// Sends its set to the authority through a channel.
    SendSet(Box<Dispatch>),
    /// Answers an application in the office's inbox otherwise than by accepting it.
    Review(Verdict),
    /// A node has filled a form and keeps its bytes. With `once`, a form that was printed before is not recorded again.
    RecordPrint {
        sheet: Box<Sheet>,
        once: bool,
    },
    /// The scan of the signed paper of a print.
    AttachSigned {
        print: u32,
        scan: Box<FileRef>,
    },
    /// Where the applicant wants word of the case (R-C18).
    ChooseNotices(Box<Addresses>),
    /// Asks for kinds of data that modules have brought (R-C5).
    AskKinds(Box<super::kinds::KindsAsk>),
    /// An officer's signature of a decision or a request (R-C14).
    SignStatement(Box<super::signatures::Signing>),
    /// A signature was checked again. Given by nodes.
    NoteCheck(Box<super::signatures::Found>),
    /// Asks for one kind of data, with the officer's signature of what is asked.
    AskSigned(Box<super::signatures::SignedAsk>),
}

// Which documents and steps are a portal's or a connector's to change, the case decides.
rows! { Command {
    Self::Open(_) => begins(&["/okno.v1.CaseService/OpenCase"], APPLICANT),
    // An applicant whose papers are being taken in is not sent away, and a case that was accepted has a term.
    Self::AddDocument { .. } => completes(&["/okno.v1.CaseService/AddDocument"], APPLICANT),
    Self::RemoveDocument { .. } => completes(&["/okno.v1.CaseService/RemoveDocument"], APPLICANT),
    Self::Advance { .. } => completes(&["/okno.v1.CaseService/AdvanceCase"], APPLICANT),
    Self::TakeOver => completes(&["/okno.v1.CaseService/TakeOverCase"], OPERATOR),
    Self::Ask { .. } => completes(&["/okno.v1.ExchangeService/AskChannels"], OPERATOR),
    Self::AskKinds(_) => completes(&["/okno.v1.DeskService/AskKinds"], OPERATOR).since(level::STATE),
    Self::GiveUpAsk { .. } => completes(&["/okno.v1.ExchangeService/GiveUpAsk"], OPERATOR),
    // What was opened before can wait a little longer for what is new.
    Self::BringUpToDate => begins(&[], NODE).since(level::NUMBERS),
    // A result is not handed out in a wrong name.
    Self::CorrectApplicants { .. } =>
        completes(&["/okno.v1.CaseService/CorrectApplicants"], OPERATOR).since(level::NUMBERS),
    Self::Correspond { .. } => completes(
        &["/okno.v1.CorrespondenceService/RecordRequest", "/okno.v1.CorrespondenceService/RecordAnswer"],
        OPERATOR,
    )
    .since(level::PAPERS),
    Self::SendSet(_) => completes(&["/okno.v1.HandoverService/SendDocumentSet"], OPERATOR).since(level::PAPERS),
    Self::Review(_) => completes(&["/okno.v1.HandoverService/ReviewApplication"], OPERATOR).since(level::PAPERS),
    // There may be a hundred thousand of them.
    Self::Recount => begins(&[], NODE).since(level::CALENDARS),
    // The bytes are there already.
    Self::Scan(_) => completes(
        &[
            "/okno.v1.ScanService/AddScan",
            "/okno.v1.ScanService/ArrangeScan",
            "/okno.v1.ScanService/ComposeScan",
            "/okno.v1.ScanService/AttachSignature",
            "/okno.v1.ScanService/CertifyScan",
        ],
        APPLICANT,
    )
    .since(level::PAPERS),
    Self::RecordPrint { .. } => completes(
        &["/okno.v1.FormService/PrintCaseForm", "/okno.v1.DeskService/PrintPaymentDocument"],
        OPERATOR,
    )
    .since(level::PAPERS),
    Self::AttachSigned { .. } =>
        completes(&["/okno.v1.FormService/AttachSignedSheet"], OPERATOR).since(level::PAPERS),
    Self::SignStatement(_) => completes(&["/okno.v1.SignatureService/SignStatement"], OPERATOR).since(level::STATE),
    Self::AskSigned(_) => completes(&["/okno.v1.SignatureService/AskSigned"], OPERATOR).since(level::STATE),
    Self::NoteCheck(_) => completes(&[], NODE).since(level::STATE),
    Self::ChooseNotices(_) => completes(&["/okno.v1.NoticeService/ChooseNotices"], APPLICANT).since(level::PAPERS),
} }

/// What whoever opens a case says: the command and its event hold the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opening {
    pub office: String,
    pub service: String,
    pub applicants: Vec<Arc<Applicant>>,
    /// The visitor's ticket in the office's queue.
    pub ticket: Option<TicketRef>,
    pub details: Details,
}

/// What is said once, when a case is opened, and shown with it ever after. A new field of a case goes here, marked with
/// its level (`Since`): command, event and root have it then.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Details {
    pub note: String,
}

impl Opening {
    /// Without a ticket and without details.
    pub fn new(office: &str, service: &str, applicants: impl IntoIterator<Item = Applicant>) -> Self {
        Self {
            office: office.to_owned(),
            service: service.to_owned(),
            applicants: applicants.into_iter().map(Arc::new).collect(),
            ticket: None,
            details: Details::default(),
        }
    }
}

impl From<Opening> for Command {
    fn from(opening: Opening) -> Self {
        Self::Open(Arc::new(opening))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum DocumentForm {
    Original,
    Copy,
}

impl DocumentForm {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Original => "original",
            Self::Copy => "copy",
        }
    }
}

/// An entry for a document (R-C3).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    /// Within the case, from 1; never used again.
    pub number: u32,
    pub kind: String,
    pub form: DocumentForm,
    pub sheets: u32,
    pub reference: String,
    pub note: String,
    pub added_ms: i64,
    pub added_by: Principal,
}

/// Who, where and when (R-C2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    pub at_ms: i64,
    pub by: Principal,
    /// Empty: none was named.
    pub workstation: String,
    /// Number of the window the workstation stands at; empty: none.
    pub window: String,
}

/// A request to another authority for a document the applicant need not bring (R-C5).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InteragencyRequest {
    pub number: u32,
    pub authority: String,
    pub subject: String,
    pub sent_ms: i64,
    pub answered_ms: Option<i64>,
    pub answer: String,
    #[serde(with = "Since::<6>")]
    pub ways: super::ways::Ways,
}

/// A step as it was taken. The opening is not among them: it is [`Root::opened`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepRecord {
    /// Within the case, from 1.
    pub number: u32,
    pub step: Step,
    pub from: State,
    pub to: State,
    pub stamp: Stamp,
    /// What was wrong but did not hinder: reason codes with the field, e.g. `DOCUMENT_MISSING passport`.
    pub warnings: Vec<String>,
}

/// The term as computed at acceptance, and moved by suspensions and by other calendars.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DueDates {
    pub accepted_ms: i64,
    pub accepted_on: Date,
    /// The catalogue it was accepted by.
    pub catalogue_version: u64,
    /// Execution by the authority, and the result in the office; each with the mark of a provisional calendar.
    pub deadlines: ServiceDeadlines,
    /// False: the catalogue could not verify the service's term against its act; shown with a mark.
    pub verified: bool,
}

/// What timers have marked a case with. A mark names the moment it was set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Marks {
    pub deadline_near_ms: Option<i64>,
    pub deadline_passed_ms: Option<i64>,
    /// A suspension with a term is over and nobody resumed it.
    pub suspension_over_ms: Option<i64>,
    /// The result lies longer than its storage term.
    pub storage_over_ms: Option<i64>,
}

/// One of the [`Marks`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Mark {
    DeadlineNear,
    DeadlinePassed,
    SuspensionOver,
    StorageOver,
}

impl Mark {
    pub const ALL: [Self; 4] =
        [Self::DeadlineNear, Self::DeadlinePassed, Self::SuspensionOver, Self::StorageOver];

    /// The name of the timer that sets it.
    pub const fn timer(self) -> &'static str {
        match self {
            Self::DeadlineNear => "deadline-near",
            Self::DeadlinePassed => "deadline-passed",
            Self::SuspensionOver => "suspension-over",
            Self::StorageOver => "storage-over",
        }
    }
}

/// The ticket a case was opened from, and what the queue said to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketLink {
    pub ticket: TicketRef,
    pub answer: LinkAnswer,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkAnswer {
    Pending,
    Linked,
    /// The queue refused, with its reason code.
    Refused(String),
}

/// What happened. `evolve` only copies: everything was worked out when it was decided.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    DocumentAdded(Arc<Document>),
    Opened(Box<Opened>),
    DocumentRemoved {
        number: u32,
    },
    Stepped(Box<Stepped>),
    Marked {
        mark: Mark,
    },
    TicketAnswered {
        answer: LinkAnswer,
    },
    OfficerSet(Arc<Assignment>),
    /// Channels were asked.
    Asked(Box<Dealt>),
    /// What channels said, or an ask given up.
    Exchanged(Box<Dealt>),
    LetterTaken(Arc<CaseLetter>),
    /// As they are without their bodies.
    BodiesForgotten {
        exchanges: Vec<Arc<Exchange>>,
        letters: Vec<Arc<CaseLetter>>,
    },
    NumberGiven(CaseNumber),
    /// From now on it is found by names, telephones and its officer; see `listing`.
    Listed {
        applicants: u32,
        /// Who works on it now.
        officer: Option<Arc<Assignment>>,
    },
    ApplicantsCorrected(Box<Corrected>),
    /// Another production calendar has moved the day of a mark, and no other.
    TimersSet,
    /// The scan of a document as it is now.
    Scanned {
        what: scans::Done,
        scan: Arc<Scan>,
    },
    /// It goes with its document.
    ScanRemoved {
        document: u32,
    },
    /// In the inbox, or on its way to the authority.
    Handover(Box<HandoverEvent>),
    /// A print as it is now: new, or with one more scan of its signed paper.
    Printed(Arc<Print>),
    NoticesChosen(Arc<Choice>),
    Noticed(Box<Noticed>),
    Signed(Arc<super::signatures::Signed>),
    /// With what is known of it now.
    SignatureChecked(Arc<super::signatures::Signed>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Corrected {
    /// Those that changed.
    pub applicants: Vec<Correction>,
    pub reason: String,
    /// What is still wrong about the applicants, as in [`Opened::warnings`].
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Correction {
    /// The applicant's place, from 1.
    pub number: u32,
    pub before: Arc<Applicant>,
    pub after: Arc<Applicant>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opened {
    pub opening: Arc<Opening>,
    pub stamp: Stamp,
    /// Faults in what came from outside: reason codes with the field.
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stepped {
    pub record: Arc<StepRecord>,
    /// The life after the step.
    pub life: Life,
    /// The term after the step.
    pub due: Option<DueDates>,
    /// The interagency request it made or answered.
    pub request: Option<Arc<InteragencyRequest>>,
    /// Marks that no longer hold.
    pub cleared: Vec<Mark>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// To messages and timers.
    None,
    Opened {
        state: State,
        warnings: Vec<String>,
    },
    DocumentAdded {
        document: u32,
    },
    DocumentRemoved,
    Advanced(Advanced),
    /// `before`: who had it; empty: nobody.
    TakenOver {
        officer: String,
        before: String,
    },
    /// The ask made or given up, and the case after it.
    Asked {
        asking: u32,
        state: State,
    },
    Corrected {
        warnings: Vec<String>,
    },
    /// Added, though the service knows no document of this kind. From the level of numbers on.
    DocumentDoubted {
        document: u32,
        warnings: Vec<String>,
    },
    Scanned {
        revision: u32,
    },
    Printed(Arc<Print>),
}

/// The case after a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advanced {
    pub step: u32,
    pub state: State,
    /// `None` before acceptance and while suspended.
    pub deadline: Option<Date>,
    /// Why the deadline may still move.
    pub provisional: Option<String>,
    /// The interagency request the step made or answered; 0: none.
    pub request: u32,
    pub warnings: Vec<String>,
}

/// The small part of a case's state that every commit writes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub office: String,
    pub service: String,
    pub life: Life,
    /// `None`: not opened.
    pub opened: Option<Stamp>,
    pub changed_ms: i64,
    pub applicant_keys: Vec<ApplicantKey>,
    pub ticket: Option<TicketLink>,
    pub due: Option<DueDates>,
    pub marks: Marks,
    pub details: Details,
    pub warnings: Vec<String>,
    /// The last number given to each; numbers are never used again.
    pub documents_last: u32,
    pub requests_last: u32,
    pub steps_last: u32,
    /// Interagency requests without an answer.
    pub requests_open: u32,
    /// Reserved when it is opened; `None`: on its way, or opened before there were numbers.
    #[serde(with = "Since::<4>")]
    pub number: Option<CaseNumber>,
}

/// Who works on a case, where that is known. Cases from before feature level 4 have one only if they came without an officer
/// or were taken over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// Id in the directory.
    pub officer: String,
    pub since_ms: i64,
    /// By the office's queue (R-C13); otherwise the officer opened it or took it over.
    pub by_load: bool,
}

/// Parts are named `document:0001`, `applicant:0001`, `request:0001`, `step:0001`, and `officer:0001` for the one who
/// works on it, which every case has once it is listed; `asking:0001`, `exchange:0001` (as its request) and `letter:0001`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Document(Arc<Document>),
    Applicant(Arc<Applicant>),
    Request(Arc<InteragencyRequest>),
    Step(Arc<StepRecord>),
    Officer(Arc<Assignment>),
    Asking(Arc<Asking>),
    Exchange(Arc<Exchange>),
    Letter(Arc<CaseLetter>),
    /// The officer of a case that is listed; `None`: not known yet.
    Listed(Option<Arc<Assignment>>),
    /// `scan:0001`, as its document.
    Scan(Arc<Scan>),
    /// `handover:0001`.
    Handover(Arc<Handover>),
    /// `print:0001`.
    Print(Arc<Print>),
    /// `choice:0001`: where the applicant wants word.
    Choice(Arc<Choice>),
    /// `notice:0001`.
    Notice(Arc<Notice>),
    /// `signed:0001`.
    Signed(Arc<super::signatures::Signed>),
}
