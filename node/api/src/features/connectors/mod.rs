//! Handlers of `okno.v1.Connectors`. A connector leases a channel's outbound messages, reports a verdict (the
//! result) for each, and submits inbound messages. This file has the unary calls. The streaming call is in
//! `streams`, and [`dispatch`] decides which caller gets the next messages.

pub(crate) mod deferred;
pub mod dispatch;
pub(crate) mod parked;
pub mod refusals;
pub(crate) mod streams;

use self::dispatch::Dispatched;
use crate::{
    access::grants::outside_rights,
    backend::{WriteRequest, unexpected_reply},
    call::{NodeCall, NodeWrite},
    failure::{Failure, Result},
    features::channels,
    node_backend::NodeBackend,
    rpc::Routes,
};
use okno_domain::{
    case::Reach,
    channel::{Command, Exchanged, MessageState, Outgoing, Reply, Take, Token, Verdict, VerdictKind},
    exchange::BodyRef,
    grant::Action,
    level,
    number::CaseNumber,
    refusal::{DELIVERY_LOST, refuse},
    registry::{AnyCommand, AnyReply},
};
use okno_proto::v1::{self};
use okno_runtime::channels::{DeliveryRef, LeaderRequest, LeaderResponse};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The maximum time that a pull waits for messages.
const PULL_WAIT_MAX: Duration = Duration::from_secs(30);
/// The part of the caller's deadline that a waiting pull reserves for the dispatch itself.
const DISPATCH_RESERVE: Duration = Duration::from_millis(500);

impl NodeBackend {
    /// Returns true if a connector is attached to the channel on any node, or has pulled from it within a day.
    pub async fn is_attended(&self, channel: &str) -> Result<bool> {
        for channel in [channel.to_owned(), dispatch::pulls_of(channel)] {
            match self.query_leader(LeaderRequest::Attached { channel }).await? {
                LeaderResponse::Attached(sessions) if sessions.is_empty() => {}
                LeaderResponse::Attached(_) => return Ok(true),
                _ => return Err(unexpected_reply()),
            }
        }
        Ok(false)
    }

    /// Remembers the connector for the alarm if the channel does not admit it. Returns true if the channel does.
    fn note_admission(&self, channel: &str, connector: &str) -> bool {
        let admitted = self.connector_channel(channel, connector).is_ok();
        if !admitted {
            self.traffic.refusals.note(connector, Some(channel));
        }
        admitted
    }

    /// Builds the deliveries for dispatched messages, including their bodies. A message whose body cannot be
    /// read is returned to the channel instead of being sent.
    pub async fn deliveries(
        &self,
        connector: &str,
        channel: &str,
        dispatched: &Dispatched,
    ) -> Result<Vec<(Arc<Outgoing>, Token, v1::Delivery)>> {
        let Exchanged { handed: messages, ack_ms, work_ms, .. } = &dispatched.exchanged;
        if messages.is_empty() {
            return Ok(Vec::new());
        }
        self.wait_for_commit(dispatched.index).await?;
        let mut deliveries = Vec::with_capacity(messages.len());
        let mut unreadable = Vec::new();
        let world = self.query.world();
        for message in messages {
            let MessageState::Out { token, .. } = message.state else { continue };
            match self.body_bytes(&message.body) {
                Ok(Some(bytes)) => {
                    let (leases, key) = ((*ack_ms, *work_ms), world.directory.key());
                    let delivery = channels::convert::delivery(channel, message, token, bytes, leases, key);
                    deliveries.push((message.clone(), token, delivery));
                }
                Ok(None) | Err(_) => {
                    tracing::error!(channel, message = message.id, "a body to be sent is not there");
                    unreadable.push(DeliveryRef { id: message.id.clone(), token });
                }
            }
        }
        self.release(connector, channel, unreadable, false).await;
        Ok(deliveries)
    }

    /// Builds the response of a unary call from its verdict results and dispatched messages.
    async fn settle_response(
        &self,
        connector: &str,
        channel: &str,
        dispatched: Dispatched,
        meta: Option<v1::WriteMeta>,
    ) -> Result<v1::SettleMessagesResponse> {
        let deliveries = self.deliveries(connector, channel, &dispatched).await?;
        let head = self.channel_head(channel)?;
        Ok(v1::SettleMessagesResponse {
            results: dispatched.exchanged.results.into_iter().map(channels::convert::result).collect(),
            deliveries: deliveries.into_iter().map(|(_, _, delivery)| delivery).collect(),
            state: head.map(|head| channels::convert::state(&head, dispatched.exchanged.again_ms)),
            meta,
        })
    }
}

impl NodeCall {
    /// Returns the calling connector's id and a permit for one concurrent call. Every unary call of a
    /// connector must hold such a permit.
    fn connector_call(&self) -> Result<(String, tokio::sync::OwnedSemaphorePermit)> {
        let connector = self.caller().id.to_string();
        let permit = self.node.traffic.call_permit(&connector)?;
        Ok((connector, permit))
    }
}

impl NodeWrite {
    /// Submits verdicts and optionally leases more messages, in one command under the caller's request id.
    pub async fn exchange(
        &self,
        channel: &str,
        (verdicts, take): (Vec<Verdict>, Take),
    ) -> Result<(Dispatched, Option<v1::WriteMeta>)> {
        let target = channels::convert::channel_ref(channel)?;
        if verdicts
            .iter()
            .any(|verdict| matches!(verdict.said, VerdictKind::Await | VerdictKind::Postpone(_)))
        {
            self.require_level(level::STATE).await?;
        }
        let command = AnyCommand::Channel(Command::Exchange { verdicts, take });
        match self.command(target, command).await? {
            (AnyReply::Channel(Reply::Exchanged(exchanged)), meta) => {
                let index = meta.as_ref().map_or(0, |meta| meta.applied_index);
                Ok((Dispatched { exchanged: *exchanged, index }, meta))
            }
            _ => Err(unexpected_reply()),
        }
    }
}

/// Registers the handlers of `okno.v1.Connectors`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .duplex(streams::attach)
        .unary(pull_messages)
        .unary(acknowledge_messages)
        .unary(settle_messages)
        .unary(bring_letters)
        .unary(note_messages)
        .unary(find_case_by_number)
        .unary(parked::fetch_parked_letters)
        .unary(fetch_body);
}

async fn pull_messages(
    call: NodeCall,
    mut message: v1::PullMessagesRequest,
) -> Result<v1::PullMessagesResponse> {
    let (connector, _permit) = call.connector_call()?;
    let meta = message.meta.take();
    let mut request = WriteRequest::of(&call.context, meta, &message)?;
    channels::convert::channel_ref(&message.channel)?;
    let instance = channels::convert::instance_from(&message.instance)?;
    request.workstation.clone_from(&instance);
    let take = channels::convert::take_from(message.messages.max(1), message.bytes)?;
    let channel = message.channel;
    if call.node.note_admission(&channel, &connector) {
        call.node.traffic.note_pull(&channel);
    } else {
        // A channel installed a moment ago may not have been applied here yet. After this read barrier, a
        // refusal is reliable.
        call.read_barrier(None).await?;
    }
    let wait = Duration::from_millis(message.wait_ms.into()).min(PULL_WAIT_MAX);
    let latest = call.context.deadline.checked_sub(DISPATCH_RESERVE).unwrap_or(call.context.deadline);
    let until = (Instant::now() + wait).min(latest);
    let named = (Some(request), Some(until));
    let Some(dispatched) = call.node.take((&connector, &instance), &channel, || take, named).await? else {
        let head = call.node.connector_channel(&channel, &connector)?;
        let state = Some(channels::convert::state(&head, None));
        return Ok(v1::PullMessagesResponse { deliveries: Vec::new(), state, meta: None });
    };
    let meta = call.write_meta(dispatched.index);
    let response = call.node.settle_response(&connector, &channel, dispatched, meta).await?;
    Ok(v1::PullMessagesResponse {
        deliveries: response.deliveries,
        state: response.state,
        meta: response.meta,
    })
}

async fn acknowledge_messages(
    call: NodeCall,
    message: v1::AcknowledgeMessagesRequest,
) -> Result<v1::AcknowledgeMessagesResponse> {
    let (connector, _permit) = call.connector_call()?;
    channels::convert::channel_ref(&message.channel)?;
    let deliveries = channels::convert::delivered_from(message.deliveries)?;
    let reasons = call.node.acknowledge(&connector, &message.channel, deliveries.clone()).await?;
    let refused = deliveries.into_iter().zip(reasons).filter(|(_, reason)| !reason.is_empty());
    let refused = refused.map(|(delivered, reason)| v1::VerdictResult {
        message_id: delivered.id,
        reason,
        withdrawn: false,
    });
    Ok(v1::AcknowledgeMessagesResponse { refused: refused.collect() })
}

async fn settle_messages(
    call: NodeCall,
    mut message: v1::SettleMessagesRequest,
) -> Result<v1::SettleMessagesResponse> {
    let (connector, _permit) = call.connector_call()?;
    let meta = message.meta.take();
    let mut request = WriteRequest::of(&call.context, meta, &message)?;
    request.workstation = channels::convert::instance_from(&message.instance)?;
    let take = channels::convert::take_from(message.take_messages, message.take_bytes)?;
    let verdicts = channels::convert::verdicts_from(message.verdicts)?;
    let (dispatched, meta) = call.with_request(request).exchange(&message.channel, (verdicts, take)).await?;
    call.node.settle_response(&connector, &message.channel, dispatched, meta).await
}

async fn bring_letters(
    call: NodeCall,
    mut message: v1::BringLettersRequest,
) -> Result<v1::BringLettersResponse> {
    let (_, _permit) = call.connector_call()?;
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;
    let target = channels::convert::channel_ref(&message.channel)?;
    let letters = channels::convert::inbound_from(message.letters)?;
    let command = AnyCommand::Channel(Command::Receive { letters });
    match call.with_request(request).command(target, command).await? {
        (AnyReply::Channel(Reply::Received { results }), meta) => {
            let results = results.into_iter().map(|result| v1::LetterResult {
                outside_id: result.outside_id,
                number: result.number,
                duplicate: result.duplicate,
                reason: result.reason,
            });
            Ok(v1::BringLettersResponse { results: results.collect(), meta })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn note_messages(call: NodeCall, message: v1::NoteMessagesRequest) -> Result<v1::NoteMessagesResponse> {
    let (_, _permit) = call.connector_call()?;
    call.note_messages(message).await
}

async fn find_case_by_number(
    call: NodeCall,
    message: v1::FindCaseByNumberRequest,
) -> Result<v1::FindCaseByNumberResponse> {
    let (connector, _permit) = call.connector_call()?;
    call.read_barrier(None).await?;
    let directory = call.query.world().directory.clone();
    let allows = |action| outside_rights(call.caller(), &directory).is_none_or(|grant| grant.allows(action));
    let least = if allows(Action::ReadCases) && (message.channel.is_empty() || !allows(Action::ServeChannels))
    {
        Reach::Exchange
    } else {
        channels::convert::channel_ref(&message.channel)?;
        call.node.connector_channel(&message.channel, &connector)?;
        Reach::Progress
    };
    call.context.audit.access_granted();
    let mut case_id = String::new();
    if let Ok(number) = message.number.parse::<CaseNumber>() {
        call.record_read(&format!("number {number}"))?;
        let reached = call
            .case_by_number(number)?
            .filter(|case| call.reach(call.caller(), case).is_none_or(|reach| reach >= least));
        case_id.extend(reached.map(|case| case.id().to_owned()));
    } else {
        call.context.audit.nothing_disclosed()?;
    }
    Ok(v1::FindCaseByNumberResponse { case_id, meta: call.read_meta() })
}

async fn fetch_body(call: NodeCall, message: v1::FetchBodyRequest) -> Result<v1::FetchBodyResponse> {
    let (connector, _permit) = call.connector_call()?;
    channels::convert::channel_ref(&message.channel)?;
    let wanted = channels::convert::body_from("body", message.body)?;
    let name = v1::DeliveryName { message_id: message.message_id.clone(), token: message.token };
    let delivery = channels::convert::delivered_from(vec![name])?.swap_remove(0);
    let refused = |reason: &str| {
        let mut refusal = refuse(DELIVERY_LOST).with("message", message.message_id.clone());
        reason.clone_into(&mut refusal.reason);
        Failure::Refused(refusal)
    };
    let query = LeaderRequest::Holds { channel: message.channel.clone(), connector, delivery };
    let sequence = match call.node.query_leader(query).await? {
        LeaderResponse::Holds(Ok(sequence)) => sequence,
        LeaderResponse::Holds(Err(reason)) => return Err(refused(&reason)),
        _ => return Err(unexpected_reply()),
    };
    // This node may lag behind the leader that confirmed the lease.
    call.read_barrier(None).await?;
    let held = call
        .query
        .snapshot()
        .and_then(|view| view.channel_message(&message.channel, sequence))
        .map_err(|error| call.storage_failure(error))?
        .ok_or_else(|| refused(DELIVERY_LOST.code))?;
    if !references_body(&held, &wanted) {
        return Err(Failure::field(
            "body",
            "такого тела у сообщения нет",
            "expected a body that the delivery names",
        ));
    }
    call.context.audit.access_granted();
    call.record_read(&held.case)?;
    let body = call.body_bytes(&wanted)?;
    let body = body.ok_or_else(crate::lookup::body_expired)?;
    Ok(v1::FetchBodyResponse { body })
}

/// Returns true if `body` belongs to the message or to a response to one of its sub-requests.
fn references_body(message: &Outgoing, body: &BodyRef) -> bool {
    let answers = message.subs.iter().filter_map(|sub| sub.answer.as_ref());
    let others = answers.flat_map(|response| response.body.iter().chain(&response.others));
    message.body == *body
        || message.outside.left.as_ref() == Some(body)
        || others.into_iter().any(|other| other == body)
}
