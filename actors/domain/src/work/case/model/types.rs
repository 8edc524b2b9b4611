//! The commands, events, replies and state of a case.
//!
//! The root is small and written with every commit. Applicants, documents, interagency requests and steps are
//! parts, written only when they change. The variant order of [`Event`] and [`Part`] is part of the encoding.
//! `Event::DocumentAdded` and `Part::Document` have the same index, so a document part's bytes are contained
//! in its event's bytes and a commit stores them once.

use crate::case::ledger;
use crate::{
    case::{
        CaseFee, Edition, FeeRecord, FormAnswers, Grounds, InternalRequest, StoredAnswers,
        exchanges::{CaseInbound, Exchange, ExchangeUpdate, RequestBody, RequestGroup},
        handover::{Dispatch, Handover, HandoverEvent},
        inbox::ReviewResult,
        life::{Lifecycle, State, Step},
        notices::{Addresses, Choice, Notice, Noticed},
        prints::{Print, Sheet},
        scans::{self, Scan},
    },
    catalogue::ServiceDeadlines,
    entity::Principal,
    erasure::{self, Tombstone},
    file::FileRef,
    number::CaseNumber,
    people::Applicant,
    privacy::{HoldChange, Restriction, Restrictions},
    queue::TicketRef,
    rows::ApplicantKey,
    since::Since,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::limits::{APPLICANTS_MAX, DOCUMENTS_MAX};

pub use crate::stamp::Stamp;

/// The maximum number of applicant index keys in the root. With its other index rows, the root then stays within
/// the limit of 9 rows (`Entity::rows`).
pub const APPLICANT_KEYS_MAX: usize = 5;
/// The maximum number of interagency requests per case.
pub const INTERAGENCY_MAX: u32 = 64;
/// The number of steps after which a case takes only those that lead to its end.
pub const STEPS_MAX: u32 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Opens a draft case. Its id is derived from the request by `crate::ids::case_id`.
    Open(Arc<Opening>),
    AddDocument {
        /// The document kind: a code from the catalogue, or free text.
        kind: String,
        form: DocumentForm,
        sheets: u32,
        /// The document's series, number, date or other reference.
        reference: String,
        note: String,
        #[serde(with = "Since::<9>")]
        handling: DocumentHandling,
    },
    /// Removes a document. This is allowed only in a draft, because accepted documents are listed on the
    /// receipt.
    RemoveDocument {
        document: u32,
    },
    Advance {
        step: Step,
    },
    /// Assigns the case to the calling officer, e.g. because its officer is away or their workstation is lost
    /// (R-R1).
    TakeOver,
    /// Sends the request group that the service's process defines under `code`, with one body per request, in
    /// order (R-C11).
    Ask {
        code: String,
        bodies: Vec<RequestBody>,
    },
    /// Stops waiting for a request group, which then fails.
    GiveUpAsk {
        asking: u32,
    },
    /// Adds the data introduced by feature levels after the case was opened. Issued by nodes.
    BringUpToDate,
    /// Corrects the applicants' details. `applicants` lists all of them with the correct values, in their
    /// existing order. From feature level 9, a draft may also gain and lose applicants.
    CorrectApplicants {
        applicants: Vec<Arc<Applicant>>,
        reason: String,
        /// The answers with the corrected details, if any of them repeat those details.
        #[serde(with = "Since::<9>")]
        refilled: Option<Box<crate::case::Refilled>>,
        /// For each applicant, the id of the party that it corrects, or 0 for a new one. Without ids, the details decide.
        #[serde(
            default,
            with = "crate::since::Since::<10>",
            skip_serializing_if = "crate::since::Since::<10>::is_absent"
        )]
        ids: Vec<u32>,
        /// True if the caller states all contacts, so that notices to one that it has removed end.
        #[serde(default, with = "Since::<12>", skip_serializing_if = "Since::<12>::is_absent")]
        clears_contacts: bool,
    },
    /// Recalculates the case's dates under the current production calendars. Issued by nodes.
    Recount,
    /// Changes the files of a document.
    Scan(Box<scans::Change>),
    /// Records an interagency request or its answer, with how it was delivered (R-C19).
    Correspond {
        step: Step,
        way: Box<crate::case::correspondence::Correspondence>,
    },
    /// Sends the case's document set to the authority through a channel.
    SendSet(Box<Dispatch>),
    /// Responds to an application in the office's inbox without accepting it.
    Review(ReviewResult),
    /// Records a form that a node has rendered and stored. With `once`, a form that was printed before is not
    /// recorded again.
    RecordPrint {
        sheet: Box<Sheet>,
        once: bool,
    },
    /// Attaches a scan of the signed paper to a print.
    AttachSigned {
        print: u32,
        scan: Box<FileRef>,
    },
    /// Sets the addresses at which the applicant is notified about the case (R-C18).
    ChooseNotices(Box<Addresses>),
    /// Requests data of the kinds that installed modules provide (R-C5).
    AskKinds(Box<crate::case::kinds::KindsRequest>),
    /// Records an officer's signature of a decision or a request (R-C14).
    SignStatement(Box<crate::case::signatures::Signing>),
    /// Records the repeated verification of a signature. Issued by nodes.
    NoteCheck(Box<crate::case::signatures::Recheck>),
    /// Requests one kind of data, with the officer's signature of the request.
    AskSigned(Box<crate::case::signatures::SignedRequest>),
    /// Replaces the answers to the application form. The reply is [`Reply::None`].
    PutAnswers(Box<FormAnswers>),
    /// Replaces what was recorded about the fee. The reply is [`Reply::FeeRecorded`].
    RecordFee(Box<FeeRecord>),
    /// Erases the case. The reply is [`Reply::None`], also if it was already erased.
    Erase(Box<erasure::Order>),
    /// Places or releases a legal hold. The reply is [`Reply::None`].
    Hold(HoldChange),
    /// Revokes a step, extends the term, or corrects a document row or the result.
    Amend(Box<crate::case::amend::Request>),
    /// Creates a case that another system accepted.
    Import(Box<crate::case::import::OldCase>),
    /// Assigns the case or comments on it.
    Work(Box<crate::case::work::Command>),
    /// Sets the office in which the applicant collects the result. The reply is [`Reply::None`].
    ChooseIssuer {
        office: String,
    },
    /// An action of an authority's own staff. The reply is [`Reply::None`].
    Authority(Box<crate::case::authority::AuthorityAction>),
    /// Joins a complex request, or stops waiting in one. The reply is [`Reply::None`].
    Complex(crate::case::complex::Command),
    /// Adds what the journal says about former parties and copies. Issued by nodes.
    Backfill(Box<crate::case::copies::Backfill>),
    /// Opens a draft with these contents, or brings the draft to them. The reply is [`Reply::Submitted`].
    Submit(Box<crate::case::submit::Submission>),
    /// An applicant downloads the result. The node has verified the receipt, and a code that it sent to this number.
    Collect {
        phone: String,
        /// The files that were read for the applicant.
        #[serde(
            default,
            with = "crate::since::Since::<11>",
            skip_serializing_if = "crate::since::Since::<11>::is_absent"
        )]
        files: Vec<crate::file::FileId>,
    },
    /// A step that needs no officer. Issued by nodes. The reply is [`Reply::None`].
    Automate(Box<crate::case::automation::Command>),
    Ledger(Box<ledger::Command>),
}

/// The data with which a case is opened. The command and its event share it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opening {
    pub office: String,
    pub service: String,
    pub applicants: Vec<Arc<Applicant>>,
    /// The visitor's ticket in the office's queue.
    pub ticket: Option<TicketRef>,
    pub details: Details,
    /// The answers to the application form. Only the command has them; the event never does.
    #[serde(with = "Since::<9>")]
    pub answers: Option<FormAnswers>,
}

/// Details that are entered once at opening and displayed with the case from then on. Add new case fields
/// here, marked with their feature level (`Since`): the command, event and root then all have them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Details {
    pub note: String,
    /// The key that the cases of one batch share, or empty.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub batch: String,
}

impl Opening {
    /// Creates an opening without a ticket or details.
    pub fn new(office: &str, service: &str, applicants: impl IntoIterator<Item = Applicant>) -> Self {
        Self {
            office: office.to_owned(),
            service: service.to_owned(),
            applicants: applicants.into_iter().map(Arc::new).collect(),
            ticket: None,
            details: Details::default(),
            answers: None,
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

/// What the office takes besides, or instead of, the paper that [`DocumentForm`] names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum DocumentHandling {
    /// The office takes what the form names.
    #[default]
    Taken,
    /// The office takes the original and a copy. The form is [`DocumentForm::Original`].
    OriginalAndCopy,
    /// The applicant showed the document and took it back.
    Shown,
}

/// The record of a document in a case (R-C3).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    /// The document's number within the case, from 1. It is never reused.
    pub number: u32,
    pub kind: String,
    pub form: DocumentForm,
    pub sheets: u32,
    pub reference: String,
    pub note: String,
    pub added_ms: i64,
    pub added_by: Principal,
    #[serde(with = "Since::<9>")]
    pub handling: DocumentHandling,
}

impl Document {
    /// Returns the kind that the document counts as. Releases up to 0.3.0 let a portal call its own document the result.
    pub fn effective_kind(&self) -> &str {
        let is_false = self.kind == okno_application::documents::RESULT && self.added_by.kind == "portal";
        if is_false { crate::case::check::OTHER } else { &self.kind }
    }
}

/// A request to another authority for a document that the applicant need not supply (R-C5).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InteragencyRequest {
    pub number: u32,
    pub authority: String,
    pub subject: String,
    pub sent_ms: i64,
    pub answered_ms: Option<i64>,
    pub answer: String,
    #[serde(with = "Since::<6>")]
    pub ways: crate::case::correspondence::Correspondences,
    #[serde(with = "Since::<9>")]
    pub internal: Option<Box<InternalRequest>>,
}

/// The record of a step that was taken. The opening is not a step; see [`Root::opened`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepRecord {
    /// The step's number within the case, from 1.
    pub number: u32,
    pub step: Step,
    pub from: State,
    pub to: State,
    pub stamp: Stamp,
    /// Problems that did not prevent the step, each as a reason code and field, e.g. `DOCUMENT_MISSING
    /// passport`.
    pub warnings: Vec<String>,
    /// The grounds, if the step is a refusal that has any.
    #[serde(with = "Since::<9>")]
    pub grounds: Option<Box<Grounds>>,
}

/// A case's deadlines, computed at acceptance and moved by suspensions and calendar changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DueDates {
    pub accepted_ms: i64,
    pub accepted_on: Date,
    /// The catalogue version at acceptance.
    pub catalogue_version: u64,
    /// The deadlines for execution by the authority and for the result to reach the office. Each is flagged
    /// if its calendar is provisional.
    pub deadlines: ServiceDeadlines,
    /// False if the service's term was not verified against its legal act. The deadline is then displayed
    /// with a flag.
    pub verified: bool,
    /// The last day for passing the case to the authority, if the service sets a term for that.
    #[serde(with = "Since::<9>")]
    pub transfer: Option<Date>,
}

/// The flags (markers) that timers set on a case when a deadline nears or passes. Each holds the time at
/// which it was set, or `None` if it is not set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Markers {
    pub deadline_near_ms: Option<i64>,
    pub deadline_passed_ms: Option<i64>,
    /// Set when a suspension's term ended and nobody resumed the case.
    pub suspension_over_ms: Option<i64>,
    /// Set when the result has been stored for longer than its storage term.
    pub storage_over_ms: Option<i64>,
}

/// Identifies one of the deadline markers in [`Markers`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Marker {
    DeadlineNear,
    DeadlinePassed,
    SuspensionOver,
    StorageOver,
}

impl Marker {
    pub const ALL: [Self; 4] =
        [Self::DeadlineNear, Self::DeadlinePassed, Self::SuspensionOver, Self::StorageOver];

    /// Returns the name of the timer that sets this marker.
    pub const fn timer(self) -> &'static str {
        match self {
            Self::DeadlineNear => "deadline-near",
            Self::DeadlinePassed => "deadline-passed",
            Self::SuspensionOver => "suspension-over",
            Self::StorageOver => "storage-over",
        }
    }
}

/// The ticket that a case was opened from, and the queue's response to linking them.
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

/// An event of a case. All values are calculated at decision time, so `evolve` only copies them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    DocumentAdded(Arc<Document>),
    Opened(Box<Opened>),
    DocumentRemoved {
        number: u32,
    },
    Stepped(Box<Stepped>),
    Marked {
        mark: Marker,
    },
    TicketAnswered {
        answer: LinkAnswer,
    },
    OfficerSet(Arc<Assignment>),
    /// A request group was created.
    Asked(Box<ExchangeUpdate>),
    /// A channel reported progress or an answer, a request group was abandoned, or internal requests were
    /// withdrawn.
    Exchanged(Box<ExchangeUpdate>),
    LetterTaken(Arc<CaseInbound>),
    /// Bodies were deleted. Holds the affected exchanges and inbound messages in their new state.
    BodiesForgotten {
        exchanges: Vec<Arc<Exchange>>,
        letters: Vec<Arc<CaseInbound>>,
    },
    NumberGiven(CaseNumber),
    /// The case is indexed by names, telephone numbers and officer from now on; see `listing`.
    Listed {
        applicants: u32,
        /// The currently assigned officer.
        officer: Option<Arc<Assignment>>,
    },
    ApplicantsCorrected(Box<Corrected>),
    /// A new production calendar moved a marker's timer, but none of the case's dates.
    TimersSet,
    /// A document's scan changed. Holds its new state.
    Scanned {
        what: scans::ChangeKind,
        scan: Arc<Scan>,
    },
    /// A scan was removed together with its document.
    ScanRemoved {
        document: u32,
    },
    /// The inbox review or handover state changed.
    Handover(Box<HandoverEvent>),
    /// A print was created, or got another scan of its signed paper. Holds its new state.
    Printed(Arc<Print>),
    NoticesChosen(Arc<Choice>),
    Noticed(Box<Noticed>),
    Signed(Arc<crate::case::signatures::Signed>),
    /// A signed statement was verified again. Holds it with the new result.
    SignatureChecked(Arc<crate::case::signatures::Signed>),
    AnswersPut(Box<StoredAnswers>),
    FeeRecorded(Box<FeeRecord>),
    ApplicantsReplaced(Box<Replaced>),
    /// The applicant index keys that do not fit into the root changed.
    KeysListed(Vec<ApplicantKey>),
    /// The case was erased, and lost its root and these parts.
    Erased {
        tombstone: Arc<Tombstone>,
        parts: Vec<String>,
    },
    /// An erased case lost these parts, with their files and bodies.
    Released {
        parts: Vec<String>,
    },
    Restricted(Box<Restriction>),
    Amended(Box<crate::case::amend::Amended>),
    Imported(Arc<crate::case::import::Imported>),
    Work(crate::case::work::Event),
    Complex(crate::case::complex::Event),
    /// These members joined, moved or left.
    Identified(Vec<Arc<crate::privacy::Party>>),
    Copied(Arc<crate::case::copies::Recorded>),
    Ledger(Box<ledger::Entry>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Corrected {
    /// The applicants that changed.
    pub applicants: Vec<Correction>,
    pub reason: String,
    /// The remaining validation warnings about the applicants, as in [`Opened::warnings`].
    pub warnings: Vec<String>,
    /// The documents whose references cited a corrected number or date, in their new state.
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub documents: Vec<Arc<Document>>,
}

/// A change in the number or kinds of a draft's applicants.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replaced {
    pub before: Vec<Arc<Applicant>>,
    pub after: Vec<Arc<Applicant>>,
    pub reason: String,
    /// The warnings about the new applicants, as in [`Opened::warnings`].
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Correction {
    /// The applicant's position in the case, from 1.
    pub number: u32,
    pub before: Arc<Applicant>,
    pub after: Arc<Applicant>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opened {
    pub opening: Arc<Opening>,
    pub stamp: Stamp,
    /// Validation errors in data from an external system, each as a reason code and field.
    pub warnings: Vec<String>,
    /// The edition in force at the opening.
    #[serde(with = "Since::<9>")]
    pub edition: Option<Edition>,
    /// The receipt code, if the cluster had its key at the opening.
    #[serde(with = "Since::<9>")]
    pub receipt_code: Option<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stepped {
    pub record: Arc<StepRecord>,
    /// The life cycle state after the step.
    pub life: Lifecycle,
    /// The due dates after the step.
    pub due: Option<DueDates>,
    /// The interagency request that the step made or answered.
    pub request: Option<Arc<InteragencyRequest>>,
    /// The markers that no longer apply.
    pub cleared: Vec<Marker>,
    /// The edition in force, if the step ends the draft.
    #[serde(with = "Since::<9>")]
    pub edition: Option<Edition>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// An empty reply, used for messages, timers and commands that return nothing.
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
    /// The case was taken over. `before` is the previous officer, or empty if there was none.
    TakenOver {
        officer: String,
        before: String,
    },
    /// The number of the request group that was created or abandoned, and the case's resulting state.
    Asked {
        asking: u32,
        state: State,
    },
    Corrected {
        warnings: Vec<String>,
    },
    /// The document was added, but the service does not list its kind. Used from feature level 5 on.
    DocumentDoubted {
        document: u32,
        warnings: Vec<String>,
    },
    Scanned {
        revision: u32,
    },
    Printed(Arc<Print>),
    FeeRecorded(CaseFee),
    /// `documents` are the numbers of the submitted documents, in their order.
    Submitted {
        state: State,
        documents: Vec<u32>,
        warnings: Vec<String>,
    },
    /// What the payments come to after their verdicts.
    Judged {
        fee: Option<CaseFee>,
        paid_kopecks: u64,
        is_disputed: bool,
    },
}

/// The reply to a step, describing the case after it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advanced {
    pub step: u32,
    pub state: State,
    /// The deadline. `None` before acceptance and while suspended.
    pub deadline: Option<Date>,
    /// The reason the deadline is provisional, if it is.
    pub provisional: Option<String>,
    /// The number of the interagency request that the step made or answered, or 0 if none.
    pub request: u32,
    pub warnings: Vec<String>,
}

/// The small part of a case's state that every commit writes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub office: String,
    pub service: String,
    pub life: Lifecycle,
    /// The stamp of the opening, or `None` if the case is not opened.
    pub opened: Option<Stamp>,
    pub changed_ms: i64,
    pub applicant_keys: Vec<ApplicantKey>,
    pub ticket: Option<TicketLink>,
    pub due: Option<DueDates>,
    pub marks: Markers,
    pub details: Details,
    pub warnings: Vec<String>,
    /// The last document number assigned. Like request and step numbers, it is never reused.
    pub documents_last: u32,
    pub requests_last: u32,
    pub steps_last: u32,
    /// The number of unanswered interagency requests.
    pub requests_open: u32,
    /// The case number, reserved at opening. `None` until it is assigned, or if the case predates case
    /// numbers.
    #[serde(with = "Since::<4>")]
    pub number: Option<CaseNumber>,
    /// The edition of the service, or `None` for a case from below feature level 9.
    #[serde(with = "Since::<9>")]
    pub edition: Option<Edition>,
    #[serde(with = "Since::<9>")]
    pub answers: Option<Box<StoredAnswers>>,
    #[serde(with = "Since::<9>")]
    pub fee: Option<Box<FeeRecord>>,
    /// Read it with [`crate::case::Case::receipt_code`].
    #[serde(with = "Since::<9>")]
    pub receipt_code: Option<u32>,
}

/// The assignment of a case to an officer. Cases from before feature level 4 have one only if they arrived
/// without an officer or were taken over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// The officer's id in the directory.
    pub officer: String,
    pub since_ms: i64,
    /// True if the office's queue assigned the officer by workload (R-C13). Otherwise the officer opened the
    /// case, took it over or got it from a head.
    pub by_load: bool,
}

/// A part of a case. Parts are named by kind and number: `document:0001`, `applicant:0001`, `request:0001`,
/// `step:0001`, `asking:0001`, `exchange:0001` (numbered like its request) and `letter:0001`. Every indexed
/// case also has `officer:0001` for its assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Document(Arc<Document>),
    Applicant(Arc<Applicant>),
    Request(Arc<InteragencyRequest>),
    Step(Arc<StepRecord>),
    Officer(Arc<Assignment>),
    Asking(Arc<RequestGroup>),
    Exchange(Arc<Exchange>),
    Letter(Arc<CaseInbound>),
    /// The officer part of an indexed case. It holds `None` until the officer is known.
    Listed(Option<Arc<Assignment>>),
    /// A document's scan, named e.g. `scan:0001` after the document's number.
    Scan(Arc<Scan>),
    /// The handover state, named `handover:0001`.
    Handover(Arc<Handover>),
    /// A printed form, named e.g. `print:0001`.
    Print(Arc<Print>),
    /// The applicant's addresses for notices, named `choice:0001`.
    Choice(Arc<Choice>),
    /// A notice to the applicant, named e.g. `notice:0001`.
    Notice(Arc<Notice>),
    /// A signed statement, named e.g. `signed:0001`.
    Signed(Arc<crate::case::signatures::Signed>),
    /// Applicant index keys that do not fit into the root, named e.g. `keys:0001`.
    Keys(Vec<ApplicantKey>),
    /// The tombstone, named [`erasure::PART`].
    Erased(Arc<Tombstone>),
    /// The hold, blocks and withdrawn consent, named `restrictions:0001`.
    Restrictions(Arc<Restrictions>),
    /// The state in which the case was imported, named `imported:0001`.
    Imported(Arc<crate::case::import::Imported>),
    Work(crate::case::work::Part),
    /// The links to the other cases of a complex request, named `complex:0001`.
    Complex(Arc<crate::case::complex::Links>),
    /// A member, named e.g. `party:0001` after its id.
    Party(Arc<crate::privacy::Party>),
    Copies(Arc<crate::case::copies::Recorded>),
    Ledger(Arc<ledger::Ledger>),
}
