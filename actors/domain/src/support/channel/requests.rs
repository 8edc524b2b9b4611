//! Decides the messages that cases, channels and other entities send to a channel: requests, withdrawals,
//! answers to subrequests, acknowledgements of inbound messages, and deletions of bodies.

use super::{
    Channel, Event, InboundState, MessageState, Mode, Move, Outgoing, Reply, SubAnswer,
    turn::{Turn, truncate},
};
use crate::{
    entity::{Context, Decision, EntityRef, Kind, Refusal, Send},
    exchange::{BodyRef, ChannelRequest, DEPTH_MAX, Outcome, parent_of},
    message::Message,
    refusal::{CHANNEL_DRAINING, CHANNEL_FULL, MESSAGE_UNEXPECTED, SUBREQUEST_IMPOSSIBLE, refuse},
};

/// The maximum number of bodies that one message may ask to delete, enough for one sweep of a case.
const FORGET_MAX: usize = 1_024;

impl Channel {
    pub(super) fn take_message(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let unexpected =
            || refuse(MESSAGE_UNEXPECTED).with("message", message.name()).with("source", source.to_string());
        match (message, source.kind) {
            (Message::Erased(notice), _) => self.erase_case(notice, context),
            (Message::ChannelRequest(request), Kind::Case | Kind::Channel) => {
                self.accept(source, request, context)
            }
            (Message::ChannelRequest(request), Kind::Mark | Kind::Queue) => {
                self.accept(source, request, context)
            }
            (Message::ForgetBodies { numbers }, Kind::Mark | Kind::Queue) => {
                self.forget(source, numbers, context)
            }
            (Message::RequestWithdrawn { id }, Kind::Case | Kind::Channel | Kind::Mark) => {
                self.withdraw(source, id, context)
            }
            (Message::ChannelAnswer(answer), Kind::Channel) => {
                let what = SubAnswer {
                    outcome: one_line(&answer.outcome),
                    summary: truncate(&answer.summary),
                    body: answer.body.clone(),
                    others: answer.others.clone(),
                };
                self.sub_answered(source, &answer.id, what, context)
            }
            (Message::LetterTaken { number }, Kind::Case) => self.inbound_taken(source, *number, context),
            (Message::ForgetBodies { numbers }, Kind::Case) => self.forget(source, numbers, context),
            (Message::FileNoted, Kind::File) => Ok(Turn::begin(self, context)?.finish(Reply::None)),
            (Message::ChannelRequest(request), Kind::Feed) => self.accept(source, request, context),
            (Message::ChannelRequests(requests), Kind::Feed) => {
                let mut turn = Turn::begin(self, context)?;
                for request in requests {
                    if let Err(Refusal { reason, .. }) = self.enqueue(&mut turn, source, request) {
                        let of = Box::new(Message::ChannelRequest(Box::new(request.clone())));
                        turn.sends
                            .push(Send { target: source.clone(), message: Message::Refused { reason, of } });
                    }
                }
                Ok(turn.finish(Reply::None))
            }
            (Message::ForgetBodies { numbers }, Kind::Feed) => self.forget(source, numbers, context),
            (Message::ChannelRequest(request), Kind::Reporting) => self.accept(source, request, context),
            (Message::ForgetBodies { numbers }, Kind::Reporting) => self.forget(source, numbers, context),
            (Message::Refused { reason, of }, _) => match of.as_ref() {
                Message::ChannelRequest(request) => {
                    let what = SubAnswer {
                        outcome: Outcome::Refused { reason: truncate(reason) },
                        summary: String::new(),
                        body: None,
                        others: Vec::new(),
                    };
                    self.sub_answered(source, &request.id, what, context)
                }
                Message::ChannelLetter(letter) => {
                    self.inbound_refused(source, letter.number, reason, context)
                }
                _ => Err(unexpected()),
            },
            _ => Err(unexpected()),
        }
    }

    /// Accepts a request into the backlog. From then on, it is guaranteed an answer.
    fn accept(
        &self,
        source: &EntityRef,
        request: &ChannelRequest,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        self.enqueue(&mut turn, source, request)?;
        Ok(turn.finish(Reply::None))
    }

    /// Adds a request to a decision that has done nothing but add others.
    fn enqueue(
        &self,
        turn: &mut Turn<'_>,
        source: &EntityRef,
        request: &ChannelRequest,
    ) -> Result<(), Refusal> {
        if self.root.mode == Mode::Draining {
            return Err(refuse(CHANNEL_DRAINING).with("channel", self.id.clone()));
        }
        if request.depth > DEPTH_MAX {
            return Err(refuse(SUBREQUEST_IMPOSSIBLE).with("depth", format!("at most {DEPTH_MAX}")));
        }
        let depth = turn.settings.depth;
        if u32::try_from(self.messages.len() + turn.events.len()).map_or(true, |have| have >= depth) {
            return Err(refuse(CHANNEL_FULL).with("depth", format!("at most {depth}")));
        }
        if self.index.by_id.contains_key(&request.id) {
            return Err(refuse(MESSAGE_UNEXPECTED).with("message", request.id.clone()));
        }
        let default = turn.settings.expires_ms.map(|span| turn.now_ms.saturating_add(i64::from(span)));
        let message = Outgoing {
            sequence: turn.next_sequence(),
            id: request.id.clone(),
            source: source.clone(),
            case: request.case.clone(),
            kind: request.kind.clone(),
            key: request.key.clone(),
            subject: request.subject.clone(),
            body: request.body.clone(),
            accepted_ms: turn.now_ms,
            expires_ms: request.expires_ms.or(default),
            depth: request.depth,
            attempts: 0,
            deliveries: 0,
            unheard: 0,
            progress: 0,
            withdrawn: false,
            state: MessageState::Ready,
            subs: Vec::new(),
            failure: String::new(),
            received: Vec::new(),
            outside: super::notes::ExternalState::default(),
        };
        turn.put(message, Move::Accepted);
        Ok(())
    }

    /// Withdraws a request. An idle message ends at once, while one being worked on is flagged and ends when
    /// it is settled. If it was already answered, that answer is in flight to the requester.
    fn withdraw(
        &self,
        source: &EntityRef,
        id: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        if let Some(message) =
            turn.by_id(id).filter(|message| message.source == *source && !message.withdrawn)
        {
            let withdrawn = Outgoing { withdrawn: true, ..message.as_ref().clone() };
            match message.state {
                MessageState::Out { .. } | MessageState::Asking => {
                    turn.put(withdrawn, Move::Withdrawn);
                }
                MessageState::Ready
                | MessageState::Delayed { .. }
                | MessageState::Dead { .. }
                | MessageState::Awaiting { .. } => {
                    turn.ends_instead(&withdrawn);
                }
            }
        }
        Ok(turn.finish(Reply::None))
    }

    /// Records the answer to a subrequest. After the last one, the parent message is ready for dispatch
    /// again.
    fn sub_answered(
        &self,
        source: &EntityRef,
        id: &str,
        answer: SubAnswer,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        let unexpected = || refuse(MESSAGE_UNEXPECTED).with("message", id);
        let (parent, _) = parent_of(id).ok_or_else(unexpected)?;
        let message = turn.by_id(parent).ok_or_else(unexpected)?;
        let mut asking = message.as_ref().clone();
        let sub = asking
            .subs
            .iter_mut()
            .find(|sub| sub.id == id && sub.answer.is_none())
            .filter(|sub| source.kind == Kind::Channel && sub.channel == source.id)
            .ok_or_else(unexpected)?;
        sub.answer = Some(answer);
        if asking.subs.iter().all(|sub| sub.answer.is_some()) {
            asking.state = MessageState::Ready;
            if turn.ends_instead(&asking) {
                return Ok(turn.finish(Reply::None));
            }
        }
        turn.put(asking, Move::SubAnswered);
        Ok(turn.finish(Reply::None))
    }

    fn inbound_taken(
        &self,
        source: &EntityRef,
        number: u64,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        let letter = self.routing(source, number)?;
        turn.release(&letter.files);
        let state = InboundState::Taken { case: source.id.clone(), at_ms: turn.now_ms };
        turn.put_inbound(super::InboundRecord { state, ..letter.clone() });
        Ok(turn.finish(Reply::None))
    }

    fn inbound_refused(
        &self,
        source: &EntityRef,
        number: u64,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        let letter = self.routing(source, number)?;
        let state = InboundState::Parked { reason: truncate(reason), since_ms: turn.now_ms };
        turn.put_inbound(super::InboundRecord { state, ..letter.clone() });
        Ok(turn.finish(Reply::None))
    }

    /// Returns the inbound message `number`, which must be in the routing state for the case `source`.
    fn routing(&self, source: &EntityRef, number: u64) -> Result<&super::InboundRecord, Refusal> {
        let letter = self.inbound.get(&number).map(AsRef::as_ref);
        letter
            .filter(|letter| {
                source.kind == Kind::Case
                    && matches!(&letter.state, InboundState::Routing { case } if *case == source.id)
            })
            .ok_or_else(|| refuse(MESSAGE_UNEXPECTED).with("letter", number.to_string()))
    }

    /// Deletes the given bodies, e.g. when a case's retention year is over (R-I2).
    fn forget(
        &self,
        source: &EntityRef,
        numbers: &[u64],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        let known = numbers.iter().copied().filter(|number| (1..=self.root.last_body).contains(number));
        let numbers: Vec<u64> = known.take(FORGET_MAX).collect();
        let count = u32::try_from(numbers.len()).unwrap_or(u32::MAX);
        if !numbers.is_empty() {
            turn.events.push(Event::BodiesForgotten { numbers });
        }
        turn.sends.push(Send { target: source.clone(), message: Message::BodiesForgotten { count } });
        Ok(turn.finish(Reply::None))
    }
}

/// Truncates an outcome's reason to one line, like every text stored with a waiting message.
fn one_line(outcome: &Outcome) -> Outcome {
    match outcome {
        Outcome::Rejected { reason } => Outcome::Rejected { reason: truncate(reason) },
        Outcome::Discarded { reason } => Outcome::Discarded { reason: truncate(reason) },
        Outcome::Refused { reason } => Outcome::Refused { reason: truncate(reason) },
        Outcome::Answered | Outcome::Expired | Outcome::Withdrawn => outcome.clone(),
    }
}

/// Groups body numbers by the entity that stores them.
pub(crate) fn by_holder<'b>(
    bodies: impl IntoIterator<Item = &'b BodyRef>,
) -> std::collections::BTreeMap<EntityRef, Vec<u64>> {
    let mut holders = std::collections::BTreeMap::<EntityRef, Vec<u64>>::new();
    for body in bodies {
        holders.entry(body.holder.clone()).or_default().push(body.number);
    }
    holders
}
