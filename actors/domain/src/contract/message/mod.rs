//! Messages between entities. They are delivered exactly once, in order per (source, target).
//!
//! Every request gets one answer: the one named in its documentation, or [`Message::Refused`] if the target
//! refuses it. The order of the variants is part of the encoding, so new variants go last and declare their
//! feature level in [`Message::level`].

pub mod complex;
pub mod privacy;
pub mod register;
pub mod transfer;

use crate::{
    exchange::{ChannelAnswer, ChannelRequest, InboundMessage},
    ids::TicketRef,
    level,
    number::CaseNumber,
    replay, tombstone,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of a feed's requests, or of their answers, in one message.
pub const TOGETHER_MAX: usize = 32;

/// A message from one entity to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// The runtime sends this to the source when the target refuses a message. It is never answered.
    Refused { reason: String, of: Box<Message> },
    /// Case → queue: a case was opened from a ticket. Answered by [`Message::TicketLinked`].
    CaseOpened { ticket: TicketRef },
    /// Queue → case: the ticket is now linked to the case.
    TicketLinked { ticket: TicketRef },
    /// Case → its office's queue: the case arrived without an officer and needs one (R-C13). Answered by
    /// [`Message::OfficerGiven`].
    OfficerWanted,
    /// Queue → case: this officer is assigned to the case.
    OfficerGiven { officer: String },
    /// Case → queue: this officer has taken the case over. Answered by [`Message::OfficerNoted`].
    OfficerTook { officer: String },
    /// Case → queue: the case no longer needs an officer. Answered by [`Message::OfficerNoted`].
    CaseDone,
    /// Queue → case: acknowledges a change in the officer's workload.
    OfficerNoted,
    /// Case or channel → channel: a request for an external system. Answered once by
    /// [`Message::ChannelAnswer`], possibly much later.
    ChannelRequest(Box<ChannelRequest>),
    /// Channel → requester: the final outcome of a request.
    ChannelAnswer(Box<ChannelAnswer>),
    /// Channel → requester: a progress report on a request. It is not answered.
    ChannelProgress { id: String, text: String },
    /// Case → channel: the answer is no longer needed. Answered by the request's own
    /// [`Message::ChannelAnswer`].
    RequestWithdrawn { id: String },
    /// Channel → case: an inbound message from an external system. Answered by [`Message::LetterTaken`].
    ChannelLetter(Box<InboundMessage>),
    /// Case → channel: the case has accepted the inbound message.
    LetterTaken { number: u64 },
    /// Case → channel: these bodies may be deleted (R-I2). Answered by [`Message::BodiesForgotten`].
    ForgetBodies { numbers: Vec<u64> },
    /// Channel → case: the bodies have been deleted.
    BodiesForgotten { count: u32 },
    /// Case → its office's queue: the case needs a case number. Answered by [`Message::NumberGiven`].
    NumberWanted,
    /// Queue → case: the case number assigned to it.
    NumberGiven { number: CaseNumber },
    /// Queue → directory: the office has no case numbers left. Answered by [`Message::BlockGiven`].
    BlockWanted,
    /// Directory → queue: a block of case numbers, the positions `from..to` of a series.
    BlockGiven { series: u64, from: u64, to: u64 },
    /// Any entity → file: the source refers to the file, and this office's officers may read it. Answered by
    /// [`Message::FileNoted`].
    FileHeld { office: String },
    /// Any entity → file: the source no longer refers to the file. Answered by [`Message::FileNoted`].
    FileReleased,
    /// File → source: acknowledges a hold or release.
    FileNoted,
    /// A message between cases, register entries, complaints and the registers that number them.
    Register(crate::message::register::RegisterMessage),
    /// Transfer register → case: an order concerning its handover. Answered by [`Message::TransferReport`].
    TransferOrder(Box<transfer::Order>),
    /// Case → transfer register: the case's handover status, sent after an order or after somebody changed
    /// it.
    TransferReport(Box<transfer::Report>),
    /// Office sync state → case, queue, draft or account: an action that the office performed on it offline.
    /// It is passed to `Entity::replay` instead of `receive`. Answered by [`Message::Replayed`].
    #[serde(rename = "Told")]
    Synced(Arc<replay::Entry>),
    /// Confirms that an offline action was replayed. It includes the conflict if a person has to review it.
    #[serde(rename = "Retold")]
    Replayed(Option<Arc<replay::Conflict>>),
    /// Office sync state → queue: the office server takes over the hall (`true`) or returns it (`false`).
    /// Answered by [`Message::OfflineNoted`].
    #[serde(rename = "Alone")]
    Offline(bool),
    /// Queue → office sync state: acknowledges the change of the hall's owner.
    #[serde(rename = "AloneNoted")]
    OfflineNoted(bool),
    /// Office sync state → queue: the office server that owned the hall was abandoned, and the tickets it
    /// issued are unknown. Answered like `Offline(false)`.
    HallLost,
    /// Erased case → an entity that may hold something of it, which may pass it on. It is not answered.
    Erased(Box<tombstone::Notice>),
    /// Erased case or transfer register → file: like [`Message::FileReleased`], but a file that loses its last
    /// reference is removed at once and for good. It is not answered.
    FileErased,
    /// A message between a person's request and that person's records.
    Privacy(crate::message::privacy::PrivacyMessage),
    /// A message between the cases of a complex request.
    Complex(crate::message::complex::ComplexMessage),
    /// Feed → channel: requests that share a commit. Each is answered like a [`Message::ChannelRequest`].
    ChannelRequests(Vec<ChannelRequest>),
    /// Channel → feed: the answers of one commit.
    ChannelAnswers(Vec<ChannelAnswer>),
    /// From a case to its rating: the case was entered by mistake.
    Annulled,
}

/// The role of a message in flow control between two entities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageRole {
    /// The message will be answered. Room for the answer is reserved when it is sent.
    Request,
    /// The message answers a request or reports on it, at once or later. It is never answered, and never
    /// refused for queue depth. An entity that answers later must bound how many requests it holds.
    Answer,
}

impl Message {
    pub const fn role(&self) -> MessageRole {
        match self {
            Self::Register(message) => message.role(),
            Self::Privacy(message) => message.role(),
            Self::Complex(message) => message.role(),
            Self::CaseOpened { .. }
            | Self::OfficerWanted
            | Self::TransferOrder(_)
            | Self::OfficerTook { .. }
            | Self::CaseDone
            | Self::ChannelRequest(_)
            | Self::RequestWithdrawn { .. }
            | Self::ChannelLetter(_)
            | Self::ForgetBodies { .. }
            | Self::NumberWanted
            | Self::BlockWanted
            | Self::FileHeld { .. }
            | Self::Synced(_)
            | Self::Offline(_)
            | Self::HallLost
            | Self::ChannelRequests(_)
            | Self::FileReleased => MessageRole::Request,
            Self::Refused { .. }
            | Self::TransferReport(_)
            | Self::TicketLinked { .. }
            | Self::OfficerGiven { .. }
            | Self::OfficerNoted
            | Self::ChannelAnswer(_)
            | Self::ChannelProgress { .. }
            | Self::LetterTaken { .. }
            | Self::BodiesForgotten { .. }
            | Self::NumberGiven { .. }
            | Self::BlockGiven { .. }
            | Self::Replayed(_)
            | Self::OfflineNoted(_)
            | Self::Erased(_)
            | Self::FileErased
            | Self::Annulled
            | Self::ChannelAnswers(_)
            | Self::FileNoted => MessageRole::Answer,
        }
    }

    /// Returns true for an answer on which no entity acts. The runtime spares its commit.
    pub const fn is_unread(&self) -> bool {
        matches!(self, Self::FileNoted | Self::OfficerNoted)
    }

    /// Returns true if the message may be dropped when its target has no room. The source then continues
    /// without it and asks again later.
    pub const fn is_droppable(&self) -> bool {
        matches!(self, Self::NumberWanted)
    }

    /// Returns the message's name in logs and dead letters.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Register(message) => message.name(),
            Self::Privacy(message) => message.name(),
            Self::Complex(message) => message.name(),
            Self::Refused { .. } => "refused",
            Self::CaseOpened { .. } => "case-opened",
            Self::TicketLinked { .. } => "ticket-linked",
            Self::OfficerWanted => "officer-wanted",
            Self::OfficerGiven { .. } => "officer-given",
            Self::OfficerTook { .. } => "officer-took",
            Self::CaseDone => "case-done",
            Self::OfficerNoted => "officer-noted",
            Self::ChannelRequest(_) => "channel-request",
            Self::ChannelAnswer(_) => "channel-answer",
            Self::ChannelProgress { .. } => "channel-progress",
            Self::RequestWithdrawn { .. } => "request-withdrawn",
            Self::ChannelLetter(_) => "channel-letter",
            Self::LetterTaken { .. } => "letter-taken",
            Self::ForgetBodies { .. } => "forget-bodies",
            Self::BodiesForgotten { .. } => "bodies-forgotten",
            Self::NumberWanted => "number-wanted",
            Self::NumberGiven { .. } => "number-given",
            Self::BlockWanted => "block-wanted",
            Self::BlockGiven { .. } => "block-given",
            Self::TransferOrder(_) => "transfer-order",
            Self::TransferReport(_) => "transfer-report",
            Self::FileHeld { .. } => "file-held",
            Self::FileReleased => "file-released",
            Self::FileNoted => "file-noted",
            Self::Synced(_) => "told",
            Self::Replayed(_) => "retold",
            Self::Offline(_) => "alone",
            Self::OfflineNoted(_) => "alone-noted",
            Self::HallLost => "hall-lost",
            Self::Erased(_) => "erased",
            Self::ChannelRequests(_) => "channel-requests",
            Self::ChannelAnswers(_) => "channel-answers",
            Self::FileErased => "file-erased",
            Self::Annulled => "annulled",
        }
    }

    /// Returns the lowest feature level at which the message may be sent.
    pub fn level(&self) -> u32 {
        match self {
            Self::Refused { of, .. } => of.level(),
            Self::Complex(_) => level::SERVICES,
            Self::Annulled => level::AFTER_CASES,
            Self::ChannelRequests(_) | Self::ChannelAnswers(_) => level::LEDGERS,
            Self::Privacy(
                privacy::PrivacyMessage::WithdrawConsentOf(_) | privacy::PrivacyMessage::Keep(_),
            ) => level::PARTIES,
            Self::Register(message) => message.level(),
            Self::TransferOrder(_) | Self::TransferReport(_) => level::DOCUMENTS,
            Self::CaseOpened { .. }
            | Self::TicketLinked { .. }
            | Self::OfficerWanted
            | Self::OfficerGiven { .. }
            | Self::OfficerTook { .. }
            | Self::CaseDone
            | Self::OfficerNoted
            | Self::ChannelRequest(_)
            | Self::ChannelAnswer(_)
            | Self::ChannelProgress { .. }
            | Self::RequestWithdrawn { .. }
            | Self::ChannelLetter(_)
            | Self::LetterTaken { .. }
            | Self::ForgetBodies { .. }
            | Self::BodiesForgotten { .. } => level::BASE,
            Self::NumberWanted | Self::NumberGiven { .. } | Self::BlockWanted | Self::BlockGiven { .. } => {
                level::NUMBERS
            }
            Self::FileHeld { .. } | Self::FileReleased | Self::FileNoted => level::DOCUMENTS,
            Self::Synced(_)
            | Self::Replayed(_)
            | Self::Offline(_)
            | Self::OfflineNoted(_)
            | Self::HallLost => level::OFFICES,
            Self::Erased(_) | Self::FileErased | Self::Privacy(_) => level::LIFE_CYCLE,
        }
    }
}
