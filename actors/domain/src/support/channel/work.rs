//! Decides connectors' calls (verdicts on dispatched messages, and taking new ones) and expired delivery
//! leases.
//!
//! Dispatching is a commit. The lease timeouts, seconds to acknowledge and then the work time to settle, run
//! only in the leader's memory. Expiries enter the channel as [`Command::Lapse`](super::Command).

use super::{
    Breaker, CALL_BYTES_MAX, Channel, Exchanged, ITEMS_MAX, Lapse, Lapsed, MessageState, Move, NewSubRequest,
    Outgoing, PROGRESS_MAX, Reply, Settled, SubRequest, Take, Token, UNACKED_MAX, Verdict, VerdictKind,
    settings::is_code,
    turn::{FRAME_BYTES, Turn, truncate, weight},
    types::{RETRY_AFTER_MAX_MS, SUBREQUEST_EXPIRES_MS},
};
use crate::{
    entity::{Context, Decision, EntityRef, Kind, Refusal, Send},
    exchange::{
        BODY_BYTES_MAX, CODE_MAX, ChannelRequest, Content, DEPTH_MAX, LINE_MAX, Outcome, SUBREQUESTS_MAX,
        TEXT_MAX, child_id,
    },
    message::Message,
    mutants::{self, Fault},
    refusal::{
        BODY_TOO_LARGE, CALL_TOO_LARGE, CHANNEL_FOREIGN, DELIVERY_LOST, FIELD_INVALID, LEASE_FOREIGN,
        LEASES_STALE, MESSAGE_UNKNOWN, PROGRESS_LIMIT, SUBREQUEST_IMPOSSIBLE, refuse,
    },
    validators::{expect_len, expect_line},
};
use std::sync::Arc;

/// An upper bound on a verdict's size in a commit, excluding bodies: twice the longest text at up to four
/// bytes per character. The bound below covers eight subrequests with their subjects.
pub(super) const VERDICT_BYTES: usize = 20 * 1024;
const SUBREQUEST_BYTES: usize = 40 * 1024;

impl Channel {
    /// Checks that the caller is one of the connectors listed in the settings.
    pub(super) fn own_connector(&self, context: &Context<'_>) -> Result<(), Refusal> {
        let principal = &context.origin.principal;
        let Some(settings) = &self.settings else { return Ok(()) };
        if settings.connectors.contains(&principal.id) {
            Ok(())
        } else {
            Err(refuse(CHANNEL_FOREIGN)
                .with("channel", self.id.clone())
                .with("connector", principal.id.clone()))
        }
    }

    /// Decides a connector's call. Verdicts come first, so that the slots they free can be used for
    /// dispatching. Refusing one verdict does not affect the others; if the call contains nothing else, the
    /// call is refused.
    pub(super) fn exchange(
        &self,
        verdicts: &[Verdict],
        take: Take,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        expect_call(verdicts.len(), verdicts.iter().flat_map(|verdict| verdict.said.bodies()))?;
        let mut results = Vec::with_capacity(verdicts.len());
        for verdict in verdicts {
            let result = turn.apply_verdict(verdict);
            if let (Err(refusal), 1, 0) = (&result, verdicts.len(), take.messages) {
                return Err(refusal.clone());
            }
            results.push(Settled {
                id: truncate(&verdict.id),
                withdrawn: result.as_ref().is_ok_and(|withdrawn| *withdrawn),
                reason: result.err().map(|refusal| refusal.reason).unwrap_or_default(),
            });
        }
        let dispatched = turn.dispatch(take, context.origin);
        let reply = Exchanged {
            results,
            handed: dispatched.messages,
            again_ms: dispatched.again_ms,
            ack_ms: turn.settings.ack_ms,
            work_ms: turn.settings.work_ms,
        };
        Ok(turn.finish(Reply::Exchanged(Box::new(reply))))
    }

    /// Decides expired leases, ignoring deliveries that were settled or dispatched again in the meantime.
    /// Only the current leader's report is accepted: a former leader that was paused has missed later
    /// acknowledgements and progress reports, and the token does not reveal that.
    pub(super) fn lapse(
        &self,
        lapsed: &[Lapsed],
        term: u64,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let own = context.fence.term;
        if term != own && !mutants::is_active(Fault::HeedFormerClock) {
            let stale = refuse(LEASES_STALE).with("term", term.to_string());
            return Err(stale.with("expected", own.to_string()));
        }
        let mut turn = Turn::begin(self, context)?;
        expect_call(lapsed.len(), [])?;
        // Note whether the circuit breaker is half-open now, since the failures below may change its state.
        let probing = matches!(turn.account.breaker, Breaker::HalfOpen { .. });
        let mut count = 0;
        for Lapsed { id, token, why } in lapsed {
            let Some(message) = turn.by_id(id) else { continue };
            if !matches!(&message.state, MessageState::Out { token: own, .. } if own == token) {
                continue;
            }
            // The leader will report the remaining ones again.
            if !turn.has_room_for(&message) {
                break;
            }
            count += 1;
            turn.account.lapses.count(*why);
            let unheard = message.unheard + 1;
            match why {
                // The delivery may never have arrived, so requeue the message, up to a limited number of
                // times in a row.
                Lapse::Unheard if unheard < UNACKED_MAX => {
                    let back = Outgoing { state: MessageState::Ready, unheard, ..message.as_ref().clone() };
                    if !turn.ends_instead(&back) {
                        turn.put(back, Move::Unheard);
                    }
                }
                // An expired lease is the connector's failure. Only an overdue probe also counts against the
                // external system.
                Lapse::Unheard | Lapse::Overdue | Lapse::Gone => {
                    let external = probing && *why == Lapse::Overdue;
                    turn.fail(&message, why.name(), turn.now_ms, external);
                }
            }
        }
        Ok(turn.finish(Reply::Lapsed { count }))
    }
}

/// Checks the limits on a call's number of items and total body size.
pub(super) fn expect_call<'c>(
    items: usize,
    bodies: impl IntoIterator<Item = &'c Content>,
) -> Result<(), Refusal> {
    if items > ITEMS_MAX {
        return Err(refuse(CALL_TOO_LARGE).with("items", format!("at most {ITEMS_MAX}")));
    }
    let bytes: usize = bodies.into_iter().map(|body| body.0.len()).sum();
    if bytes > CALL_BYTES_MAX {
        return Err(refuse(CALL_TOO_LARGE).with("bytes", format!("at most {CALL_BYTES_MAX}")));
    }
    Ok(())
}

/// Checks a body's size limit.
pub(super) fn expect_body(body: &Content) -> Result<(), Refusal> {
    if body.0.len() <= BODY_BYTES_MAX {
        Ok(())
    } else {
        Err(refuse(BODY_TOO_LARGE).with("bytes", format!("at most {BODY_BYTES_MAX}")))
    }
}

impl Turn<'_> {
    /// Validates and applies a verdict. Returns true if the message was withdrawn.
    fn apply_verdict(&mut self, verdict: &Verdict) -> Result<bool, Refusal> {
        let Verdict { id, token, said } = verdict;
        let message = self.held(id, token)?;
        let connector = &self.context.origin.principal.id;
        for body in said.bodies() {
            expect_body(body)?;
        }
        let bodies: usize = said.bodies().map(|body| body.0.len()).sum();
        let texts = if matches!(said, VerdictKind::Ask { .. }) { SUBREQUEST_BYTES } else { VERDICT_BYTES };
        self.expect_room(texts + bodies + weight(&message))?;
        match said {
            VerdictKind::Complete { summary, body } => {
                expect_len("summary", summary, TEXT_MAX)?;
                let body = body.as_ref().map(|body| self.store_body(body));
                self.account.succeeded();
                self.end(&message, Outcome::Answered, summary, body, connector);
            }
            VerdictKind::Reject { reason, body } => {
                expect_len("reason", reason, TEXT_MAX)?;
                let body = body.as_ref().map(|body| self.store_body(body));
                // A rejection shows that the external system is available.
                self.account.succeeded();
                self.end(&message, Outcome::Rejected { reason: reason.clone() }, "", body, connector);
            }
            VerdictKind::Fail { reason, retry_after_ms, body } => {
                expect_len("reason", reason, TEXT_MAX)?;
                let after = retry_after_ms.unwrap_or(0).min(RETRY_AFTER_MAX_MS);
                let not_before_ms = self.now_ms.saturating_add_unsigned(after);
                match body {
                    None => self.fail(&message, reason, not_before_ms, true),
                    Some(body) => {
                        let received = self.receive(&message, body);
                        let message = Outgoing { received, ..message.as_ref().clone() };
                        self.fail(&message, reason, not_before_ms, true);
                    }
                }
            }
            VerdictKind::Progress { text } => self.progress(&message, text)?,
            VerdictKind::Ask { requests } => self.send_subrequests(&message, requests)?,
            VerdictKind::Await => self.wait(&message)?,
            VerdictKind::Postpone(postponed) => self.postpone(&message, postponed)?,
        }
        Ok(message.withdrawn)
    }

    /// Returns the message if the caller holds its latest delivery.
    pub(super) fn held(&self, id: &str, token: &Token) -> Result<Arc<Outgoing>, Refusal> {
        let message = self.by_id(id).ok_or_else(|| refuse(MESSAGE_UNKNOWN).with("message", id))?;
        let connector = match &message.state {
            MessageState::Out { token: own, connector, .. }
                if own == token || mutants::is_active(Fault::AcceptOldToken) =>
            {
                connector
            }
            other => {
                return Err(refuse(DELIVERY_LOST)
                    .with("message", id)
                    .with("token", token.to_string())
                    .with("state", other.name()));
            }
        };
        if *connector != self.context.origin.principal.id {
            return Err(refuse(LEASE_FOREIGN).with("message", id).with("holder", connector.clone()));
        }
        Ok(message)
    }

    fn progress(&mut self, message: &Arc<Outgoing>, text: &str) -> Result<(), Refusal> {
        expect_len("text", text, LINE_MAX)?;
        if message.progress >= PROGRESS_MAX {
            return Err(refuse(PROGRESS_LIMIT).with("progress", format!("at most {PROGRESS_MAX}")));
        }
        self.put(
            Outgoing { progress: message.progress + 1, unheard: 0, ..message.as_ref().clone() },
            Move::Progressed,
        );
        if message.source.kind == Kind::Case {
            self.spend(FRAME_BYTES + text.len());
            let progress = Message::ChannelProgress { id: message.id.clone(), text: text.to_owned() };
            self.sends.push(Send { target: message.source.clone(), message: progress });
        }
        Ok(())
    }

    /// Sends subrequests to other channels. This ends the delivery: the message is dispatched again once all
    /// are answered.
    fn send_subrequests(
        &mut self,
        message: &Arc<Outgoing>,
        requests: &[NewSubRequest],
    ) -> Result<(), Refusal> {
        if requests.is_empty() {
            return Err(refuse(FIELD_INVALID).with("requests", "at least one"));
        }
        if message.subs.len() + requests.len() > SUBREQUESTS_MAX {
            return Err(refuse(SUBREQUEST_IMPOSSIBLE).with("requests", format!("at most {SUBREQUESTS_MAX}")));
        }
        if message.depth >= DEPTH_MAX {
            return Err(refuse(SUBREQUEST_IMPOSSIBLE).with("depth", format!("at most {DEPTH_MAX}")));
        }
        for request in requests {
            if !is_code(&request.channel) {
                return Err(refuse(FIELD_INVALID).with("channel", "a channel's code"));
            }
            // A channel that waits for itself could deadlock.
            if request.channel == self.channel.id {
                return Err(refuse(SUBREQUEST_IMPOSSIBLE).with("channel", "another one"));
            }
            if request.kind.is_empty() {
                return Err(refuse(FIELD_INVALID).with("kind", "not empty"));
            }
            expect_line("kind", &request.kind, CODE_MAX)?;
            expect_line("key", &request.key, CODE_MAX)?;
            expect_line("subject", &request.subject, LINE_MAX)?;
        }
        let mut asking = message.as_ref().clone();
        for request in requests {
            let n = asking.subs.len() + 1;
            let body = self.store_body(&request.body);
            let span_ms = request.expires_ms.map_or(SUBREQUEST_EXPIRES_MS, i64::from);
            let expires_ms = self.now_ms.saturating_add(span_ms);
            let sub = SubRequest {
                id: child_id(&message.id, n),
                channel: request.channel.clone(),
                kind: request.kind.clone(),
                body: body.clone(),
                answer: None,
            };
            self.sends.push(Send {
                target: EntityRef { kind: Kind::Channel, id: request.channel.clone() },
                message: Message::ChannelRequest(Box::new(ChannelRequest {
                    id: sub.id.clone(),
                    case: message.case.clone(),
                    kind: request.kind.clone(),
                    key: request.key.clone(),
                    subject: request.subject.clone(),
                    body,
                    expires_ms: Some(message.expires_ms.map_or(expires_ms, |own| own.min(expires_ms))),
                    depth: message.depth + 1,
                })),
            });
            self.spend(2 * FRAME_BYTES + request.subject.len() + request.key.len() + request.kind.len());
            asking.subs.push(sub);
        }
        asking.state = MessageState::Asking;
        asking.unheard = 0;
        self.put(asking, Move::Asked);
        Ok(())
    }
}
