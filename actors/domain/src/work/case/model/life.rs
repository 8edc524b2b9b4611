//! The life cycle of a case: its states and its steps. The transition table is in [`crate::case::routes`].

use crate::{
    case::Addressee,
    catalogue::{ServiceTerms, Term},
    level,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

pub use crate::state::State;

/// A case's life cycle state, with the data specific to that state.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Lifecycle {
    /// The case does not exist yet. This is the state before the first event.
    #[default]
    Unopened,
    /// Documents are being taken.
    Draft,
    /// The application is accepted and the term is running.
    Accepted,
    /// The case is waiting for answers to interagency requests.
    Interagency,
    AtAuthority {
        since_ms: i64,
    },
    Suspended(Suspension),
    ResultReceived {
        reference: String,
    },
    /// The authority refused the service. The notice of refusal is handed out as the result.
    Refused {
        reason: String,
        reference: String,
    },
    ReadyForIssue {
        since_ms: i64,
        outcome: Outcome,
        /// The last day the result is stored for collection. `None` if the catalogue gives no storage term.
        keep_until: Option<Date>,
    },
    Issued {
        at_ms: i64,
        outcome: Outcome,
        received_by: String,
    },
    Withdrawn {
        reason: String,
    },
    /// Nobody collected the result within its storage term.
    Unclaimed {
        since_ms: i64,
        outcome: Outcome,
    },
    Archived {
        /// The state that the case was archived from.
        after: State,
    },
}

/// A suspension of the case's term (R-C2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspension {
    /// The state that the case returns to when it resumes.
    pub from: State,
    /// The code of the service's suspension reason.
    pub reason: String,
    pub since: Date,
    /// The last day of the suspension, or `None` if the legal act sets no limit.
    pub until: Option<Date>,
}

/// The kind of document that is handed out: a result or a refusal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Result,
    Refusal,
}

impl Lifecycle {
    pub const fn state(&self) -> State {
        match self {
            Self::Unopened => State::Unopened,
            Self::Draft => State::Draft,
            Self::Accepted => State::Accepted,
            Self::Interagency => State::Interagency,
            Self::AtAuthority { .. } => State::AtAuthority,
            Self::Suspended(_) => State::Suspended,
            Self::ResultReceived { .. } => State::ResultReceived,
            Self::Refused { .. } => State::Refused,
            Self::ReadyForIssue { .. } => State::ReadyForIssue,
            Self::Issued { .. } => State::Issued,
            Self::Withdrawn { .. } => State::Withdrawn,
            Self::Unclaimed { .. } => State::Unclaimed,
            Self::Archived { .. } => State::Archived,
        }
    }
}

/// A step in a case's life cycle. A missing optional text is an empty string.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Accepts the application, which starts the term and computes the deadline.
    Accept,
    RequestInteragency {
        authority: String,
        subject: String,
    },
    InteragencyAnswered {
        /// The number of the request within the case.
        request: u32,
        answer: String,
    },
    SendToAuthority {
        /// The number of the transfer register (R-C4).
        register_number: String,
    },
    Suspend {
        /// The code of one of the service's suspension reasons.
        reason: String,
        /// In a command, the requested term, which must be within the legal act's limit if there is one. In a
        /// step record, the term that applies.
        term: Option<Term>,
    },
    Resume {
        note: String,
    },
    ReceiveResult {
        reference: String,
        note: String,
    },
    ReceiveRefusal {
        reason: String,
        reference: String,
    },
    MakeReady {
        note: String,
    },
    Issue {
        received_by: String,
        /// True if a paper copy of an electronic result is handed out (R-C8).
        paper_copy: bool,
    },
    Withdraw {
        reason: String,
    },
    MarkUnclaimed,
    Archive,
    /// The recorded form of [`Step::Accept`] from feature level 5 on. It includes the terms, so the deadline
    /// can be recalculated.
    AcceptFor(ServiceTerms),
    /// An automatic step, recorded when a new production calendar moves the date that the case is waiting
    /// for.
    Recount {
        /// The catalogue version used for the recalculation.
        catalogue: u64,
        before: Option<Date>,
        after: Option<Date>,
    },
    /// The office refuses to accept an application (R-C17). The case ends in the withdrawn state.
    RefuseApplication {
        reason: String,
    },
    /// The authority returns the case for correction. The term keeps running.
    ReturnForCorrection {
        reason: String,
    },
    /// Makes a draft ready for issue with a result that was ordered elsewhere.
    RegisterResult {
        reference: String,
        note: String,
    },
    /// Accepts the application and issues its result. It is recorded as [`Step::AcceptFor`],
    /// [`Step::ReceiveResult`], [`Step::MakeReady`] and [`Step::Issue`].
    CompleteOnTheSpot {
        reference: String,
        /// The recipient. If it is empty, the first applicant or their representative is recorded.
        received_by: String,
    },
    /// Refuses a draft on the service's grounds. It is recorded as [`Step::RefuseApplication`], with
    /// `StepRecord::grounds`.
    RefuseAcceptance {
        grounds: Vec<String>,
        reason: String,
    },
    /// Refuses the service on its grounds. It is recorded as [`Step::ReceiveRefusal`], with
    /// `StepRecord::grounds`.
    RefuseOnGrounds {
        grounds: Vec<String>,
        reason: String,
        reference: String,
    },
    /// Makes an internal request. It is recorded as [`Step::RequestInteragency`], with the addressee's name as
    /// the authority, and its request has `InteragencyRequest::internal`.
    RequestInternal {
        addressee: Addressee,
        subject: String,
        term: Term,
    },
    /// The record of a revocation, which takes the step with this number out of force.
    Revoke {
        step: u32,
        of: StepKind,
        reason: String,
    },
    /// The record of an extension of the term.
    Extend(Box<crate::case::extend::Extension>),
    /// Hands one of several parties its copy.
    HandOut {
        party: u32,
        received_by: String,
        paper_copy: bool,
    },
    /// The record of an annulment.
    Annul {
        reason: String,
    },
}

/// The kind of a step, without its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum StepKind {
    Accept,
    RequestInteragency,
    InteragencyAnswered,
    SendToAuthority,
    Suspend,
    Resume,
    ReceiveResult,
    ReceiveRefusal,
    MakeReady,
    Issue,
    Withdraw,
    MarkUnclaimed,
    Archive,
    Recount,
    ReturnForCorrection,
    CompleteOnTheSpot,
    RegisterResult,
    RefuseAcceptance,
    Revoke,
    Extend,
    HandOut,
    Annul,
}

impl StepKind {
    /// The step kinds that routes offer. Corrections are not among them, and `HandOut` is a part of `Issue`.
    pub const ALL: [Self; 17] = [
        Self::Accept,
        Self::RequestInteragency,
        Self::InteragencyAnswered,
        Self::SendToAuthority,
        Self::Suspend,
        Self::Resume,
        Self::ReceiveResult,
        Self::ReceiveRefusal,
        Self::MakeReady,
        Self::Issue,
        Self::Withdraw,
        Self::MarkUnclaimed,
        Self::Archive,
        Self::ReturnForCorrection,
        Self::CompleteOnTheSpot,
        Self::RegisterResult,
        Self::RefuseAcceptance,
    ];

    /// Returns the lowest feature level that has this kind of step.
    pub const fn level(self) -> u32 {
        match self {
            Self::ReturnForCorrection
            | Self::CompleteOnTheSpot
            | Self::RegisterResult
            | Self::Revoke
            | Self::Extend
            | Self::RefuseAcceptance => level::SERVICES,
            Self::Recount => level::CALENDARS,
            Self::HandOut | Self::Annul => level::PARTIES,
            _ => level::BASE,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Accept => "accept",
            Self::RequestInteragency => "request-interagency",
            Self::InteragencyAnswered => "interagency-answered",
            Self::SendToAuthority => "send-to-authority",
            Self::Suspend => "suspend",
            Self::Resume => "resume",
            Self::ReceiveResult => "receive-result",
            Self::ReceiveRefusal => "receive-refusal",
            Self::MakeReady => "make-ready",
            Self::Issue => "issue",
            Self::Withdraw => "withdraw",
            Self::MarkUnclaimed => "mark-unclaimed",
            Self::Archive => "archive",
            Self::Recount => "recount",
            Self::Revoke => "revoke",
            Self::Extend => "extend",
            Self::HandOut => "hand-out",
            Self::Annul => "annul",
            Self::ReturnForCorrection => "return-for-correction",
            Self::CompleteOnTheSpot => "complete-on-the-spot",
            Self::RegisterResult => "register-result",
            Self::RefuseAcceptance => "refuse-acceptance",
        }
    }

    pub const fn hands_out(self) -> bool {
        matches!(self, Self::Issue | Self::HandOut)
    }
}

impl Step {
    pub const fn kind(&self) -> StepKind {
        match self {
            Self::Accept | Self::AcceptFor(_) => StepKind::Accept,
            Self::RequestInteragency { .. } | Self::RequestInternal { .. } => StepKind::RequestInteragency,
            Self::InteragencyAnswered { .. } => StepKind::InteragencyAnswered,
            Self::SendToAuthority { .. } => StepKind::SendToAuthority,
            Self::Suspend { .. } => StepKind::Suspend,
            Self::Resume { .. } => StepKind::Resume,
            Self::ReceiveResult { .. } => StepKind::ReceiveResult,
            Self::ReceiveRefusal { .. } | Self::RefuseOnGrounds { .. } => StepKind::ReceiveRefusal,
            Self::MakeReady { .. } => StepKind::MakeReady,
            Self::Issue { .. } => StepKind::Issue,
            Self::Withdraw { .. } | Self::RefuseApplication { .. } => StepKind::Withdraw,
            Self::MarkUnclaimed => StepKind::MarkUnclaimed,
            Self::Archive => StepKind::Archive,
            Self::Recount { .. } => StepKind::Recount,
            Self::Revoke { .. } => StepKind::Revoke,
            Self::Extend(_) => StepKind::Extend,
            Self::HandOut { .. } => StepKind::HandOut,
            Self::Annul { .. } => StepKind::Annul,
            Self::ReturnForCorrection { .. } => StepKind::ReturnForCorrection,
            Self::RegisterResult { .. } => StepKind::RegisterResult,
            Self::CompleteOnTheSpot { .. } => StepKind::CompleteOnTheSpot,
            Self::RefuseAcceptance { .. } => StepKind::RefuseAcceptance,
        }
    }

    /// Returns the lowest feature level at which the step may be taken or recorded.
    pub const fn level(&self) -> u32 {
        match self {
            Self::AcceptFor(_) => level::CALENDARS,
            Self::RefuseApplication { .. } => level::DOCUMENTS,
            Self::RequestInternal { .. } | Self::RefuseOnGrounds { .. } => level::SERVICES,
            _ => self.kind().level(),
        }
    }

    pub const fn name(&self) -> &'static str {
        match self {
            Self::RefuseApplication { .. } => "refuse-application",
            _ => self.kind().name(),
        }
    }
}
