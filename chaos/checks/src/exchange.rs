//! Checks channels and their requesters, commit by commit (`docs/client-developer/channels.md`). A request is
//! answered once, and its message is in exactly one state until then. Only a delivery with the newest token
//! counts, bodies are stored unchanged, and a repeated inbound message is recognised. `within` checks nested
//! requests, and `clocks` checks delivery timeouts.
//!
//! Like [`crate::hall`], the checker has its own types and tracks its own copy of every message.

mod clocks;
mod nested;

pub use clocks::LapseReason;

use crate::{
    breaches::{Breach, Breaches},
    invariants::Invariant,
};
use std::collections::{BTreeMap, BTreeSet};

/// A delivery's fencing token: generation, term and sequence. A greater token is newer.
pub type Token = (u64, u64, u64);
pub type Digest = [u8; 32];

/// The state of a message in a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MsgStatus {
    Ready,
    Delayed,
    Out {
        token: Token,
        connector: String,
    },
    /// The message is waiting for its nested requests to other channels.
    Asking,
    Dead,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    pub id: String,
    pub sequence: u64,
    pub body: Digest,
    /// The number of requests in which this message is nested.
    pub depth: u32,
    /// The time after which nobody needs an answer.
    pub expires_ms: Option<i64>,
    /// The nested requests to other channels made for this message.
    pub subs: Vec<Sub>,
    pub stand: MsgStatus,
}

/// A nested request, made to another channel on behalf of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sub {
    pub id: String,
    pub channel: String,
    pub body: Digest,
    /// The outcome and the digest of the answer's body, once answered.
    pub answer: Option<(String, Option<Digest>)>,
}

/// A nested request as a connector submits it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubSpec {
    pub channel: String,
    pub body: Digest,
    /// The expiry time, or `None` if the connector gave none.
    pub expires_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Move {
    Accepted,
    HandedOut,
    Failed,
    Unheard,
    Buried,
    Progressed,
    Asked,
    SubAnswered,
    Withdrawn,
}

/// The state of a case's outbound request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RequestStatus {
    Planned,
    Sent,
    /// The request has ended with this outcome.
    Closed(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChannelFact {
    Moved {
        channel: String,
        message: Message,
        what: Move,
    },
    /// A dead letter is queued for delivery again.
    Redriven {
        channel: String,
        message: Message,
    },
    /// A message leaves the channel and its requester is answered.
    Ended {
        channel: String,
        id: String,
        outcome: String,
        body: Option<Digest>,
    },
    /// The current state of an inbound message.
    Letter {
        channel: String,
        number: u64,
        outside_id: String,
        body: Digest,
    },
    LettersForgotten {
        channel: String,
        numbers: Vec<u64>,
    },
    /// The current state of a case's outbound request.
    Request {
        id: String,
        state: RequestStatus,
        answer: Option<Digest>,
        /// The bodies received in failed attempts, and those of nested requests.
        others: Vec<Digest>,
    },
    /// A case has accepted an inbound message.
    CaseLetter {
        case: String,
        channel: String,
        number: u64,
        body: Digest,
    },
}

/// A connector's report on one delivery of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    pub id: String,
    pub token: Token,
    pub reported: Reported,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reported {
    Complete(Option<Digest>),
    Reject(Option<Digest>),
    /// The attempt failed, possibly with a body that was received anyway.
    Fail(Option<Digest>),
    Progress,
    Ask(Vec<SubSpec>),
}

/// The command that caused a commit.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Cause {
    #[default]
    Other,
    /// A connector's call, with its verdicts.
    Exchange { connector: String, verdicts: Vec<Verdict> },
    /// The leader of this term timed out these deliveries.
    Lapse { term: u64, deliveries: Vec<(String, Token)> },
    /// A connector submitted inbound messages, as pairs of external id and body.
    Receive(Vec<(String, Digest)>),
}

/// The channel state in one node's store at the end of a run.
#[derive(Debug, Clone, Default)]
pub struct FinalChannels {
    pub node: u64,
    /// The messages, each with its channel's code.
    pub messages: Vec<(String, Message)>,
    /// The states of cases' requests, by message id.
    pub requests: Vec<(String, RequestStatus)>,
    /// The stored bodies: a description, the expected digest, and the digest read back (`None` if missing).
    pub bodies: Vec<(String, Digest, Option<Digest>)>,
}

/// Counts of the events that were checked, for reports.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub asked: u64,
    pub answered: u64,
    pub handed: u64,
    pub lapsed: u64,
    pub buried: u64,
    pub old_tokens: u64,
    pub letters: u64,
    pub letters_again: u64,
    pub bodies: u64,
    /// The nested requests made. The next fields count those answered and expired, and the greatest depth.
    pub within: u64,
    pub within_answered: u64,
    pub within_expired: u64,
    pub deepest: u64,
    /// The nested requests that were refused for exceeding a limit.
    pub impossible: u64,
    /// The number of deliveries acknowledged to the leader. `given_back` counts those whose holder's
    /// connection ended.
    pub acknowledged: u64,
    pub given_back: u64,
    /// The number of delivery timeouts for each [`LapseReason`]. `overdue_anew` counts the overdue deliveries
    /// that an earlier leader had dispatched.
    pub unheard: u64,
    pub overdue: u64,
    pub gone: u64,
    pub overdue_anew: u64,
}

impl Counts {
    pub fn add(&mut self, other: &Self) {
        self.asked += other.asked;
        self.answered += other.answered;
        self.handed += other.handed;
        self.lapsed += other.lapsed;
        self.buried += other.buried;
        self.old_tokens += other.old_tokens;
        self.letters += other.letters;
        self.letters_again += other.letters_again;
        self.bodies += other.bodies;
        self.within += other.within;
        self.within_answered += other.within_answered;
        self.within_expired += other.within_expired;
        self.deepest = self.deepest.max(other.deepest);
        self.impossible += other.impossible;
        self.acknowledged += other.acknowledged;
        self.given_back += other.given_back;
        self.unheard += other.unheard;
        self.overdue += other.overdue;
        self.gone += other.gone;
        self.overdue_anew += other.overdue_anew;
    }
}

#[derive(Debug, Default)]
struct Channel {
    /// The channel's current messages, by id.
    messages: BTreeMap<String, Message>,
    /// The answers of finished messages, by id.
    ended: BTreeMap<String, Left>,
    newest: Token,
    /// The number and body of each remembered inbound message, by external id.
    letters: BTreeMap<String, (u64, Digest)>,
    /// The body of every inbound message, by number.
    bodies: BTreeMap<u64, Digest>,
    /// Every pair of external id and number, including those of forgotten inbound messages.
    named: BTreeSet<(String, u64)>,
}

/// The answer that a message's requester received.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Left {
    outcome: String,
    body: Option<Digest>,
    /// The bodies received in failed attempts, and those of nested requests.
    others: Vec<Digest>,
}

#[derive(Debug)]
struct Request {
    state: RequestStatus,
}

/// The checker for all channels of a run.
#[derive(Debug, Default)]
pub struct Exchange {
    channels: BTreeMap<String, Channel>,
    requests: BTreeMap<String, Request>,
    /// The bodies received in failed attempts, by message id.
    received: BTreeMap<String, Vec<Digest>>,
    /// The deadline of each nested request, by id.
    within: BTreeMap<String, i64>,
    case_letters: BTreeSet<(String, u64)>,
    /// The message id and token of each delivery that has ended.
    settled: BTreeSet<(String, Token)>,
    /// The message id and token of each delivery that was dispatched.
    handed: BTreeSet<(String, Token)>,
    clocks: clocks::Clocks,
    facts: Counts,
    breaches: Breaches,
}

impl Exchange {
    pub fn facts(&self) -> Counts {
        self.facts
    }

    /// Removes and returns the breaches found since the last call.
    pub fn take_breaches(&mut self) -> Vec<Breach> {
        self.breaches.take()
    }

    /// Checks the events of one commit, which was decided at `time_ms`.
    pub fn committed(&mut self, time_ms: i64, cause: &Cause, all: Vec<ChannelFact>) {
        for what in all {
            match what {
                ChannelFact::Moved { channel, message, what } => {
                    self.moved(time_ms, &channel, message, what, cause);
                }
                ChannelFact::Redriven { channel, message } => self.redriven(&channel, message),
                ChannelFact::Ended { channel, id, outcome, body } => {
                    self.ended(time_ms, &channel, id, outcome, body, cause);
                }
                ChannelFact::Letter { channel, number, outside_id, body } => {
                    self.letter(&channel, number, outside_id, body, cause);
                }
                ChannelFact::LettersForgotten { channel, numbers } => {
                    let known = &mut self.channels.entry(channel).or_default().letters;
                    known.retain(|_, (number, _)| !numbers.contains(number));
                }
                ChannelFact::Request { id, state, answer, others } => {
                    self.request(id, state, answer, &others)
                }
                ChannelFact::CaseLetter { case, channel, number, body } => {
                    let known = self.channels.get(&channel).and_then(|own| own.bodies.get(&number)).copied();
                    if known != Some(body) || !self.case_letters.insert((channel.clone(), number)) {
                        let text = format!("case {case} takes letter {number} of {channel} again or another");
                        self.breaches.add(Invariant::LetterOnce, text);
                    }
                }
            }
        }
    }

    /// Checks that only its holder or a timeout ends a message's delivery. Returns the holder's verdicts on
    /// it in this commit, any of which may have counted. The list is empty for a timeout or if the message is
    /// not dispatched.
    fn allowed(&self, status: Option<&MsgStatus>, id: &str, cause: &Cause) -> Result<Vec<Reported>, String> {
        let Some(MsgStatus::Out { token, connector }) = status else { return Ok(Vec::new()) };
        match cause {
            Cause::Exchange { connector: by, verdicts } => {
                let own = verdicts.iter().filter(|verdict| verdict.id == id);
                let reported: Vec<Reported> = own
                    .clone()
                    .filter(|verdict| verdict.token == *token)
                    .map(|verdict| verdict.reported.clone())
                    .collect();
                if by == connector && !reported.is_empty() {
                    return Ok(reported);
                }
                let own: Vec<_> = own.collect();
                Err(format!("{by} says {own:?} of {id}, which {connector} holds with {token:?}"))
            }
            Cause::Lapse { deliveries, .. }
                if deliveries.iter().any(|(own, of)| own == id && of == token) =>
            {
                Ok(Vec::new())
            }
            Cause::Lapse { .. } | Cause::Receive(_) | Cause::Other => {
                Err(format!("{id}, which {connector} holds with {token:?}, is taken away by {cause:?}"))
            }
        }
    }

    /// Checks that a delivery times out only on the deciding leader's clock, not on an earlier leader's.
    fn ended_by_own_clock(&mut self, status: Option<&MsgStatus>, id: &str, cause: &Cause) {
        if let (Some(MsgStatus::Out { token, .. }), Cause::Lapse { term, deliveries }) = (status, cause)
            && deliveries.iter().any(|(own, of)| own == id && of == token)
            && !self.clocks.declared(*term, id, *token)
        {
            let text = format!("{id} with {token:?} lapses in term {term}, whose leader did not say so");
            self.breaches.add(Invariant::LeaseKept, text);
        }
    }

    fn moved(&mut self, time_ms: i64, channel: &str, message: Message, what: Move, cause: &Cause) {
        let id = message.id.clone();
        let own = self.channels.entry(channel.to_owned()).or_default();
        let before = own.messages.get(&id).cloned();
        let (gone, newest) = (own.ended.contains_key(&id), own.newest);
        if what == Move::Accepted {
            if before.is_some() || gone {
                self.breaches.add(Invariant::AnsweredOnce, format!("{channel} takes {id} again"));
            }
            self.check_accepted(channel, &message);
        } else {
            match &before {
                None => {
                    let text = format!("{what:?} happened to {id}, which {channel} does not have");
                    self.breaches.add(Invariant::AnsweredOnce, text);
                }
                Some(before) => {
                    let same = before.sequence == message.sequence
                        && before.body == message.body
                        && (before.depth, before.expires_ms) == (message.depth, message.expires_ms);
                    if !same || !is_allowed(&before.stand, what, &message.stand) {
                        let text = format!("{what:?} took {before:?} to {message:?}");
                        self.breaches.add(Invariant::AnsweredOnce, text);
                    }
                }
            }
        }
        let leaves =
            matches!(what, Move::Failed | Move::Unheard | Move::Buried | Move::Asked | Move::Progressed);
        self.ended_by_own_clock(before.as_ref().map(|own| &own.stand), &id, cause);
        let reported = self.allowed(before.as_ref().map(|m| &m.stand), &id, cause);
        if leaves && let Err(text) = &reported {
            self.breaches.add(Invariant::TokenNewest, text.clone());
        }
        if let (Move::Failed | Move::Buried, Ok(reported)) = (what, &reported) {
            self.receives(&id, reported);
        }
        if let Some(before) = &before {
            self.check_nested(time_ms, channel, (before, &message), what, &reported.unwrap_or_default());
        }
        if let (Move::HandedOut, MsgStatus::Out { token, connector }) = (what, &message.stand) {
            self.facts.handed += 1;
            let by = matches!(cause, Cause::Exchange { connector: by, .. } if by == connector);
            if *token <= newest || !by {
                let text =
                    format!("{id} is handed out with {token:?} to {connector}; the newest is {newest:?}");
                self.breaches.add(Invariant::TokenNewest, text);
            }
            self.handed.insert((id.clone(), *token));
            self.clocks.handed(&id, *token);
        }
        match what {
            Move::Unheard => self.facts.lapsed += 1,
            Move::Buried => self.facts.buried += 1,
            _ => {}
        }
        if leaves && what != Move::Progressed {
            self.settle(before.as_ref(), &id);
        }
        let own = self.channels.entry(channel.to_owned()).or_default();
        if let MsgStatus::Out { token, .. } = &message.stand {
            own.newest = own.newest.max(*token);
        }
        own.messages.insert(id, message);
    }

    /// Records the end of a delivery, which must happen only once.
    fn settle(&mut self, before: Option<&Message>, id: &str) {
        let Some(MsgStatus::Out { token, .. }) = before.map(|message| &message.stand) else { return };
        if !self.settled.insert((id.to_owned(), *token)) {
            self.breaches.add(Invariant::TokenNewest, format!("the delivery {token:?} of {id} ended twice"));
        }
    }

    fn redriven(&mut self, channel: &str, message: Message) {
        let id = message.id.clone();
        let own = self.channels.entry(channel.to_owned()).or_default();
        let before = own.messages.insert(id.clone(), message.clone());
        let fine = before.as_ref().is_some_and(|before| {
            before.stand == MsgStatus::Dead
                && before.sequence < message.sequence
                && before.body == message.body
                && before.subs == message.subs
                && message.stand == MsgStatus::Ready
        });
        if !fine {
            let text = format!("{id} is tried again as {message:?} and was {before:?}");
            self.breaches.add(Invariant::AnsweredOnce, text);
        }
    }

    fn ended(
        &mut self,
        time_ms: i64,
        channel: &str,
        id: String,
        outcome: String,
        body: Option<Digest>,
        cause: &Cause,
    ) {
        self.facts.answered += 1;
        let own = self.channels.entry(channel.to_owned()).or_default();
        let before = own.messages.remove(&id);
        if let Some(before) = &before {
            self.leaves(time_ms, before, &outcome);
        }
        self.ended_by_own_clock(before.as_ref().map(|own| &own.stand), &id, cause);
        let reported = self.allowed(before.as_ref().map(|message| &message.stand), &id, cause);
        // The last attempt of a withdrawn or expired message may have failed and still received a body.
        if let ("withdrawn" | "expired", Ok(reported)) = (outcome.as_str(), &reported) {
            self.receives(&id, reported);
        }
        let others = before.as_ref().map(|before| self.others(before)).unwrap_or_default();
        let left = Left { outcome: outcome.clone(), body, others };
        let own = self.channels.entry(channel.to_owned()).or_default();
        let again = own.ended.insert(id.clone(), left);
        if before.is_none() || again.is_some() {
            let text =
                format!("{channel} ends {id} as {outcome}; it was {before:?}, and ended {again:?} before");
            self.breaches.add(Invariant::AnsweredOnce, text);
        }
        let reported = match reported {
            Ok(reported) => reported,
            Err(text) => return self.breaches.add(Invariant::TokenNewest, text),
        };
        // Only the holder may answer a message, and the answer must match its verdict.
        let answers = |one: &Reported| match (outcome.as_str(), one) {
            ("answered", Reported::Complete(sent)) | ("rejected", Reported::Reject(sent)) => Some(*sent),
            _ => None,
        };
        let sent: Vec<_> = reported.iter().filter_map(answers).collect();
        let as_said = !matches!(outcome.as_str(), "answered" | "rejected") || !sent.is_empty();
        if as_said && !sent.is_empty() && !sent.contains(&body) {
            self.breaches.add(Invariant::BodiesKept, format!("the answer to {id} is not kept as it came"));
        }
        if !as_said {
            self.breaches
                .add(Invariant::TokenNewest, format!("{id} is {outcome}, and was said to be {reported:?}"));
        }
        self.settle(before.as_ref(), &id);
    }

    fn letter(&mut self, channel: &str, number: u64, outside_id: String, body: Digest, cause: &Cause) {
        let own = self.channels.entry(channel.to_owned()).or_default();
        let known = own.letters.get(&outside_id).copied();
        match known {
            Some((first, sum)) => {
                if (first, sum) != (number, body) {
                    let text = format!("letter {outside_id} of {channel} is {first} and {number}");
                    self.breaches.add(Invariant::LetterOnce, text);
                }
            }
            None => {
                let brought = matches!(
                    cause,
                    Cause::Receive(letters) if letters.contains(&(outside_id.clone(), body))
                );
                own.letters.insert(outside_id.clone(), (number, body));
                own.named.insert((outside_id.clone(), number));
                let twice = own.bodies.insert(number, body).is_some();
                self.facts.letters += 1;
                if !brought {
                    let text = format!("letter {outside_id} of {channel} is not as it was brought");
                    self.breaches.add(Invariant::BodiesKept, text);
                }
                if twice {
                    self.breaches
                        .add(Invariant::LetterOnce, format!("{channel} gives the number {number} twice"));
                }
            }
        }
    }

    fn request(&mut self, id: String, state: RequestStatus, answer: Option<Digest>, others: &[Digest]) {
        let before = self.requests.get(&id).map(|request| request.state.clone());
        let fine = match (&before, &state) {
            (None, RequestStatus::Planned | RequestStatus::Sent)
            | (Some(RequestStatus::Planned), RequestStatus::Sent | RequestStatus::Planned)
            | (Some(RequestStatus::Sent), RequestStatus::Sent | RequestStatus::Closed(_)) => true,
            // A planned request can only be closed by being withdrawn before its turn.
            (Some(RequestStatus::Planned), RequestStatus::Closed(outcome)) => outcome == "withdrawn",
            _ => false,
        };
        if !fine {
            let text = format!("request {id} went from {before:?} to {state:?}");
            self.breaches.add(Invariant::AnsweredOnce, text);
        }
        if before.is_none() {
            self.facts.asked += 1;
        }
        if let (Some(RequestStatus::Sent), RequestStatus::Closed(outcome)) = (&before, &state) {
            let ended = self.channels.values().find_map(|channel| channel.ended.get(&id));
            // A request that the channel refused has no record there.
            let same = match ended {
                Some(ended) => ended.outcome == *outcome,
                None => outcome == "refused",
            };
            // Nested bodies are retained as long as the answer (R-I2), so the case must reference them.
            let known = ended.is_none_or(|ended| ended.others == others && ended.body == answer);
            if !same {
                let text = format!("case was told {outcome} of {id}, which ended as {ended:?}");
                self.breaches.add(Invariant::AnsweredOnce, text);
            }
            if !known {
                let text = format!("the case of {id} does not name the bodies that belong to it");
                self.breaches.add(Invariant::BodiesKept, text);
            }
        }
        self.facts.bodies += u64::from(answer.is_some());
        self.requests.insert(id, Request { state });
    }

    /// Checks the response to a connector's verdict. An empty `reason` means that the verdict counted.
    pub fn check_response(&mut self, verdict: &Verdict, reason: &str) {
        let (id, token) = (&verdict.id, verdict.token);
        if !reason.is_empty() {
            self.check_impossible(verdict, reason);
            self.facts.old_tokens += u64::from(reason == "DELIVERY_LOST");
            return;
        }
        let counted = match verdict.reported {
            Reported::Progress => self.handed.contains(&(id.clone(), token)),
            Reported::Complete(_) | Reported::Reject(_) | Reported::Fail(_) | Reported::Ask(_) => {
                self.settled.contains(&(id.clone(), token))
            }
        };
        if !counted {
            let text = format!("{:?} of {id} with {token:?} was told to count", verdict.reported);
            self.breaches.add(Invariant::TokenNewest, text);
        }
    }

    /// Checks that a delivery which a connector received was committed.
    pub fn check_dispatch(&mut self, id: &str, token: Token) {
        if !self.handed.contains(&(id.to_owned(), token)) {
            let text = format!("{id} was handed out with {token:?}, which no commit says");
            self.breaches.add(Invariant::TokenNewest, text);
        }
    }

    /// Checks the number that a connector was given for an inbound message.
    pub fn check_inbound(&mut self, channel: &str, outside_id: &str, number: u64, again: bool) {
        self.facts.letters_again += u64::from(again);
        let own = self.channels.get(channel);
        // The inbound message may have been forgotten since the response was sent.
        let fine = own.is_some_and(|own| own.named.contains(&(outside_id.to_owned(), number)));
        if !fine {
            let text = format!("letter {outside_id} of {channel} was told to be {number}, and is not");
            self.breaches.add(Invariant::LetterOnce, text);
        }
    }

    /// Compares a node's store with the checker's state, once the run has quiesced.
    pub fn held(&mut self, held: &FinalChannels) {
        let node = held.node;
        let mut broken = Vec::new();
        let found: BTreeMap<_, _> =
            held.messages.iter().map(|(channel, message)| ((channel, &message.id), message)).collect();
        let own: BTreeMap<_, _> = self
            .channels
            .iter()
            .flat_map(|(code, channel)| channel.messages.iter().map(move |(id, own)| ((code, id), own)))
            .collect();
        if found != own {
            let odd = own.iter().find(|(key, message)| found.get(*key) != Some(*message));
            let odd = odd.or_else(|| found.iter().find(|(key, _)| !own.contains_key(*key)));
            broken.push((Invariant::AnsweredOnce, format!("node {node}: not as it was left: {odd:?}")));
        }
        for (id, state) in &held.requests {
            match (state, self.requests.get(id).map(|request| &request.state)) {
                (RequestStatus::Sent, _) => {
                    let text = format!("node {node}: request {id} was never answered");
                    broken.push((Invariant::AnsweredOnce, text));
                }
                (found, Some(own)) if found == own => {}
                (found, own) => {
                    let text = format!("node {node}: request {id} is {found:?} and should be {own:?}");
                    broken.push((Invariant::AnsweredOnce, text));
                }
            }
        }
        let missing = self.requests.len().saturating_sub(held.requests.len());
        if missing > 0 {
            broken.push((Invariant::AnsweredOnce, format!("node {node}: {missing} requests are not there")));
        }
        for (what, expected, found) in &held.bodies {
            if found.as_ref() != Some(expected) {
                broken.push((Invariant::BodiesKept, format!("node {node}: {what} is not as it was kept")));
            }
        }
        self.facts.bodies += held.bodies.len() as u64;
        for (id, text) in broken {
            self.breaches.add(id, text);
        }
    }
}

/// Returns true if the event `what` may take a message from `before` to `after`.
fn is_allowed(before: &MsgStatus, what: Move, after: &MsgStatus) -> bool {
    use MsgStatus::{Asking, Dead, Delayed, Out, Ready};
    match (what, before, after) {
        (Move::HandedOut, Ready | Delayed, Out { .. })
        | (Move::Failed, Out { .. }, Delayed)
        | (Move::Unheard, Out { .. }, Ready)
        | (Move::Buried, Out { .. }, Dead)
        | (Move::Asked, Out { .. }, Asking)
        | (Move::SubAnswered, Asking, Asking | Ready) => true,
        (Move::Progressed, Out { .. }, _) | (Move::Withdrawn, Out { .. } | Asking, _) => before == after,
        _ => false,
    }
}

#[cfg(test)]
mod tests;
