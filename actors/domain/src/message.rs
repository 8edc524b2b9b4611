//! Messages between entities: delivered exactly once, in order per (source, target).
//!
//! Every request has one answer: the one named beside it, or [`Message::Refused`] when the target refuses. The order of
//! the variants is part of the encoding: new ones come last, and say in [`Message::level`] from when on they may be sent.

use crate::{
    exchange::{ChannelAnswer, ChannelRequest, Letter},
    level,
    number::CaseNumber,
    outpost,
    queue::TicketRef,
    transfer,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Everything one entity can tell another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// The target refused a message: the runtime answers the source with this. Never itself answered.
    Refused { reason: String, of: Box<Message> },
    /// Case → queue: a case was opened from a ticket. Answered by [`Message::TicketLinked`].
    CaseOpened { ticket: TicketRef },
    /// Queue → case: the ticket knows its case.
    TicketLinked { ticket: TicketRef },
    /// Case → queue of its office: it came without an officer (R-C13). Answered by [`Message::OfficerGiven`].
    OfficerWanted,
    /// Queue → case.
    OfficerGiven { officer: String },
    /// Case → queue: this officer has taken it over. Answered by [`Message::OfficerNoted`].
    OfficerTook { officer: String },
    /// Case → queue: nobody works on it any more. Answered by [`Message::OfficerNoted`].
    CaseDone,
    /// Queue → case.
    OfficerNoted,
    /// Case → channel, channel → channel: a request for the outside. Answered by [`Message::ChannelAnswer`], once, as
    /// late as it may be.
    ChannelRequest(Box<ChannelRequest>),
    /// Channel → who asked: what came of it.
    ChannelAnswer(Box<ChannelAnswer>),
    /// Channel → who asked: how it gets on. Answered by nothing.
    ChannelProgress { id: String, text: String },
    /// Case → channel: the answer is needed no longer. Answered by the request's own [`Message::ChannelAnswer`].
    RequestWithdrawn { id: String },
    /// Channel → case: a message from outside. Answered by [`Message::LetterTaken`].
    ChannelLetter(Box<Letter>),
    /// Case → channel: the case has it.
    LetterTaken { number: u64 },
    /// Case → channel: bodies need not be kept any longer (R-I2). Answered by [`Message::BodiesForgotten`].
    ForgetBodies { numbers: Vec<u64> },
    /// Channel → case: they are gone.
    BodiesForgotten { count: u32 },
    /// Case → queue of its office: it has no number yet. Answered by [`Message::NumberGiven`].
    NumberWanted,
    /// Queue → case.
    NumberGiven { number: CaseNumber },
    /// Queue → directory: the office has no case numbers left. Answered by [`Message::BlockGiven`].
    BlockWanted,
    /// Directory → queue: the places `from` to `to`, the last one excluded, of a series.
    BlockGiven { series: u64, from: u64, to: u64 },
    /// Anybody → file: the source names it, and the officers of this office may read it. Answered by [`Message::FileNoted`].
    FileHeld { office: String },
    /// Anybody → file: the source names it no longer. Answered by [`Message::FileNoted`].
    FileReleased,
    /// File → who told it.
    FileNoted,
    /// Between cases, entries of registers, complaints, and the books that number them.
    Register(crate::register::Word),
    /// Transfer register → case. Answered by [`Message::TransferReport`].
    TransferOrder(Box<transfer::Order>),
    /// Case → transfer register: where it stands, when it was told something or somebody has moved it.
    TransferReport(Box<transfer::Report>),
    /// Outpost → case, queue, draft or account: what the office did to it alone. It goes to `Entity::retell`, not to `receive`.
    /// Answered by [`Message::Retold`].
    Told(Arc<outpost::Entry>),
    /// Its answer, with a task if a person has to look.
    Retold(Option<Arc<outpost::Finding>>),
    /// Outpost → queue: the office's machine keeps the hall from now on, or no longer. Answered by [`Message::AloneNoted`].
    Alone(bool),
    /// Queue → outpost.
    AloneNoted(bool),
    /// Outpost → queue: the machine that kept the hall was given up, with tickets that nobody knows. Answered as `Alone(false)` is.
    HallLost,
}

/// What a message means for the flow between two entities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageRole {
    /// Will be answered: the place of the answer is reserved when it is sent.
    Request,
    /// Answers a request or reports on one: never answered, and never refused for depth, at once or later. An entity
    /// that answers later bounds how many requests it holds.
    Answer,
}

impl Message {
    pub const fn role(&self) -> MessageRole {
        match self {
            Self::Register(word) => word.role(),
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
            | Self::Told(_)
            | Self::Alone(_)
            | Self::HallLost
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
            | Self::Retold(_)
            | Self::AloneNoted(_)
            | Self::FileNoted => MessageRole::Answer,
        }
    }

    /// Its target may have no room for it: the source goes on without, and asks again later.
    pub const fn can_be_left_out(&self) -> bool {
        matches!(self, Self::NumberWanted)
    }

    /// What logs and dead letters call it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Register(word) => word.name(),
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
            Self::Told(_) => "told",
            Self::Retold(_) => "retold",
            Self::Alone(_) => "alone",
            Self::AloneNoted(_) => "alone-noted",
            Self::HallLost => "hall-lost",
        }
    }

    /// The feature level from which on it may be sent.
    pub fn level(&self) -> u32 {
        match self {
            Self::Refused { of, .. } => of.level(),
            Self::Register(_) => level::PAPERS,
            Self::TransferOrder(_) | Self::TransferReport(_) => level::PAPERS,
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
            Self::FileHeld { .. } | Self::FileReleased | Self::FileNoted => level::PAPERS,
            Self::Told(_) | Self::Retold(_) | Self::Alone(_) | Self::AloneNoted(_) | Self::HallLost => {
                level::OFFICES
            }
        }
    }
}
