//! Checks nested requests (`docs/client-developer/channels.md`). A connector that holds a message can first
//! send requests to other channels. The message waits for all of them, and is then delivered again with their
//! answers. Nested requests are limited in number, depth and time, so that no wait lasts forever.

use super::{Digest, Exchange, Left, Message, Move, MsgStatus, Reported, Sub, SubSpec, Verdict};
use crate::invariants::Invariant;

/// The maximum number of nested requests per message.
const SUBS_MAX: usize = 8;
/// The maximum nesting depth. A case's own requests have depth 0.
const DEPTH_MAX: u32 = 3;
/// The maximum number of distinct bodies retained from a message's failed attempts.
const RECEIVED_MAX: usize = 8;
/// The maximum number of bodies that an answer references besides its own.
const OTHERS_MAX: usize = 24;
/// The default lifetime of a nested request that has no explicit expiry.
const DAY_MS: i64 = 24 * 3_600 * 1_000;

impl Exchange {
    /// Checks a message that a channel accepts. A nested one must match what the connector holding its parent
    /// requested.
    pub(super) fn check_accepted(&mut self, channel: &str, message: &Message) {
        let Some((parent, _)) = message.id.rsplit_once('.').filter(|(parent, _)| parent.contains('.')) else {
            if message.depth != 0 || !message.subs.is_empty() {
                self.breaches.add(Invariant::AsksBounded, format!("{channel} takes {message:?} of a case"));
            }
            return;
        };
        let fine = self.message(parent).is_some_and(|parent| {
            let asked = parent.subs.iter().find(|sub| sub.id == message.id && sub.answer.is_none());
            parent.stand == MsgStatus::Asking
                && parent.depth + 1 == message.depth
                && asked.is_some_and(|sub| sub.channel == channel && sub.body == message.body)
        });
        if !fine {
            let text =
                format!("{channel} takes {message:?}, for which {:?} did not ask", self.message(parent));
            self.breaches.add(Invariant::AsksBounded, text);
        }
        let latest = self.within.get(&message.id).copied();
        let ends = message.expires_ms.zip(latest).is_some_and(|(expires_ms, latest)| expires_ms <= latest);
        if message.depth > DEPTH_MAX || !ends {
            let text = format!("{channel} takes {message:?}, which must end by {latest:?}");
            self.breaches.add(Invariant::AsksBounded, text);
        }
        self.facts.deepest = self.facts.deepest.max(u64::from(message.depth));
    }

    fn message(&self, id: &str) -> Option<&Message> {
        self.channels.values().find_map(|channel| channel.messages.get(id))
    }

    fn left(&self, id: &str) -> Option<&Left> {
        self.channels.values().find_map(|channel| channel.ended.get(id))
    }

    /// Checks how an event changes a message's nested requests. `reported` holds the holder's verdicts, if they
    /// caused the event.
    pub(super) fn check_nested(
        &mut self,
        time_ms: i64,
        channel: &str,
        (before, after): (&Message, &Message),
        what: Move,
        reported: &[Reported],
    ) {
        let fine = match what {
            Move::Asked => {
                let wanted = reported.iter().find_map(|reported| match reported {
                    Reported::Ask(wanted) if made(channel, before, after, wanted) => Some(wanted),
                    _ => None,
                });
                if let Some(wanted) = wanted {
                    self.record_deadlines(time_ms, before, after, wanted);
                }
                wanted.is_some()
            }
            Move::SubAnswered => self.nested_answered(before, after),
            // A message must not be dispatched while it is still waiting or after it has expired.
            Move::HandedOut => {
                before.subs == after.subs
                    && after.subs.iter().all(|sub| sub.answer.is_some())
                    && after.expires_ms.is_none_or(|at| time_ms < at)
            }
            _ => before.subs == after.subs,
        };
        if !fine {
            let text = format!(
                "{channel}: {what:?} at {time_ms}, said to be {reported:?}, took {before:?} to {after:?}"
            );
            self.breaches.add(Invariant::AsksBounded, text);
        }
    }

    /// Records the deadline of each new nested request.
    fn record_deadlines(&mut self, time_ms: i64, before: &Message, after: &Message, wanted: &[SubSpec]) {
        self.facts.within += wanted.len() as u64;
        for (sub, wanted) in after.subs[before.subs.len()..].iter().zip(wanted) {
            let latest = time_ms.saturating_add(wanted.expires_ms.unwrap_or(DAY_MS));
            let latest = before.expires_ms.map_or(latest, |own| own.min(latest));
            self.within.insert(sub.id.clone(), latest);
        }
    }

    /// Returns true if exactly one nested request was answered, with the outcome that its channel recorded.
    /// The last answer must make the message ready.
    fn nested_answered(&mut self, before: &Message, after: &Message) -> bool {
        let changed: Vec<(&Sub, &Sub)> =
            before.subs.iter().zip(&after.subs).filter(|(one, other)| one != other).collect();
        let [(open, closed)] = changed.as_slice() else { return false };
        let Some(answer) = &closed.answer else { return false };
        self.facts.within_answered += 1;
        self.facts.within_expired += u64::from(answer.0 == "expired");
        let as_ended = match self.left(&open.id) {
            Some(left) => (&left.outcome, left.body) == (&answer.0, answer.1),
            // A request that its channel refused has no recorded end.
            None => answer.0 == "refused" && answer.1.is_none() && self.message(&open.id).is_none(),
        };
        let all = after.subs.iter().all(|sub| sub.answer.is_some());
        let status = if all { MsgStatus::Ready } else { MsgStatus::Asking };
        let same = Sub { answer: None, ..(*closed).clone() } == **open;
        as_ended && same && before.subs.len() == after.subs.len() && after.stand == status
    }

    /// Checks the end of a message. It must not end while a nested request can still be answered, nor expire
    /// before its time.
    pub(super) fn leaves(&mut self, time_ms: i64, before: &Message, outcome: &str) {
        if outcome == "expired" && before.expires_ms.is_none_or(|at| time_ms < at) {
            self.breaches.add(Invariant::AsksBounded, format!("{before:?} expired at {time_ms}"));
        }
        if before.stand != MsgStatus::Asking {
            return;
        }
        let mut open = before.subs.iter().filter(|sub| sub.answer.is_none());
        let last = open.next().is_some_and(|sub| self.message(&sub.id).is_none());
        if !last || open.next().is_some() || !matches!(outcome, "withdrawn" | "expired") {
            let text = format!("{before:?} ends as {outcome} and has not been told all");
            self.breaches.add(Invariant::AsksBounded, text);
        }
    }

    /// Records the body of a failed attempt, which must be retained (R-I2). Each distinct body counts once,
    /// and beyond the limit the earliest ones and the newest remain.
    pub(super) fn receives(&mut self, id: &str, reported: &[Reported]) {
        let failed = reported.iter().find_map(|reported| match reported {
            Reported::Fail(body) => Some(*body),
            _ => None,
        });
        let Some(Some(body)) = failed else { return };
        let received = self.received.entry(id.to_owned()).or_default();
        if !received.contains(&body) {
            received.truncate(RECEIVED_MAX - 1);
            received.push(body);
        }
    }

    /// Returns the bodies that a message's answer must reference besides its own: those of failed attempts,
    /// of its nested requests and their answers, and those that these answers reference.
    pub(super) fn others(&self, message: &Message) -> Vec<Digest> {
        let of = |sub: &Sub| {
            let left = self.left(&sub.id);
            let answer = left.and_then(|left| left.body);
            let deeper = left.map(|left| left.others.clone()).unwrap_or_default();
            std::iter::once(sub.body).chain(answer).chain(deeper)
        };
        let received = self.received.get(&message.id).into_iter().flatten().copied();
        received.chain(message.subs.iter().flat_map(of)).take(OTHERS_MAX).collect()
    }

    /// Checks that nested requests are refused as impossible only if they really exceed a limit.
    pub(super) fn check_impossible(&mut self, verdict: &Verdict, reason: &str) {
        let Reported::Ask(wanted) = &verdict.reported else { return };
        if reason != "SUBREQUEST_IMPOSSIBLE" {
            return;
        }
        self.facts.impossible += 1;
        let known = self.channels.iter().find_map(|(code, own)| Some((code, own.messages.get(&verdict.id)?)));
        let possible = known.is_some_and(|(code, message)| {
            message.depth < DEPTH_MAX
                && message.subs.len() + wanted.len() <= SUBS_MAX
                && wanted.iter().all(|wanted| wanted.channel != *code)
        });
        if possible {
            let text = format!("{:?} of {} was refused as impossible", verdict.reported, verdict.id);
            self.breaches.add(Invariant::AsksBounded, text);
        }
    }
}

/// Returns true if the nested requests were appended exactly as the connector requested, and are within the
/// limits.
fn made(channel: &str, before: &Message, after: &Message, wanted: &[SubSpec]) -> bool {
    let had = before.subs.len();
    let kept = after.subs.get(..had) == Some(before.subs.as_slice());
    let new = after.subs.get(had..).unwrap_or_default();
    let as_wanted = new.iter().zip(wanted).enumerate().all(|(place, (sub, wanted))| {
        sub.id == format!("{}.{}", before.id, had + place + 1)
            && (&sub.channel, sub.body) == (&wanted.channel, wanted.body)
            && sub.answer.is_none()
            && sub.channel != channel
    });
    let bounded = after.subs.len() <= SUBS_MAX && before.depth < DEPTH_MAX;
    kept && as_wanted && bounded && !wanted.is_empty() && new.len() == wanted.len()
}
