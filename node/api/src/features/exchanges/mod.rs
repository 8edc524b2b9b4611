//! Handlers of `okno.v1.ExchangeService`: the outbound requests that a case sends through channels, and the
//! responses it receives (R-I2, R-C11).

use crate::{
    backend::unexpected_reply,
    call::{NodeRead, ReadCall, WriteCall},
    failure::{Failure, Result},
    features::{channels, notices},
    lookup::{body_expired, case_ref},
    rpc::Routes,
    wire::{self, required, timestamp},
};
use bytes::Bytes;
use okno_domain::{
    case::{Case, Command, Exchange, ExchangeState, Reply, RequestBody},
    entity::EntityRef,
    exchange::{BODY_BYTES_MAX, BodyRef, Content},
    refusal::{BODY_TOO_LARGE, CALL_TOO_LARGE, refuse},
    registry::{AnyCommand, AnyReply},
};
use okno_proto::v1;

/// The maximum number of bodies in one `AskChannels` call, which equals the maximum number of requests in a
/// process.
const BODIES_MAX: usize = 16;

impl WriteCall {
    async fn request_command(
        &self,
        target: EntityRef,
        command: Command,
    ) -> Result<(u32, String, Option<v1::WriteMeta>)> {
        match self.command(target, AnyCommand::Case(command)).await? {
            (AnyReply::Case(Reply::Asked { asking, state }), meta) => {
                Ok((asking, state.name().to_owned(), meta))
            }
            _ => Err(unexpected_reply()),
        }
    }
}

fn bodies_from(bodies: Vec<v1::AskBody>) -> Result<Vec<RequestBody>> {
    if bodies.len() > BODIES_MAX {
        return Err(Failure::Refused(refuse(CALL_TOO_LARGE).with("items", format!("at most {BODIES_MAX}"))));
    }
    if bodies.iter().any(|body| body.body.len() > BODY_BYTES_MAX) {
        let bytes = format!("at most {BODY_BYTES_MAX}");
        return Err(Failure::Refused(refuse(BODY_TOO_LARGE).with("bytes", bytes)));
    }
    Ok(bodies
        .into_iter()
        .map(|body| RequestBody { subject: body.subject, key: body.key, body: Content(body.body.into()) })
        .collect())
}

fn exchange(exchange: &Exchange) -> v1::CaseExchange {
    let (since, reason) = match &exchange.state {
        ExchangeState::Planned => (None, ""),
        ExchangeState::Sent { at_ms } => (timestamp(*at_ms), ""),
        ExchangeState::Closed { at_ms, outcome } => (timestamp(*at_ms), outcome.reason()),
    };
    v1::CaseExchange {
        number: exchange.number,
        message_id: exchange.id.clone(),
        asking: exchange.asking,
        channel: exchange.channel.clone(),
        kind: exchange.kind.clone(),
        state: exchange.state.name().to_owned(),
        state_since: since,
        reason: reason.to_owned(),
        progress: exchange.progress.clone(),
        sent: Some(channels::convert::body(&exchange.body)),
        received: exchange.answer.as_ref().map(channels::convert::body),
        forgotten: exchange.forgotten,
        others: exchange.others.iter().map(channels::convert::body).collect(),
    }
}

/// Returns the references of all message bodies that were sent or received for a case.
fn bodies_of(case: &Case) -> impl Iterator<Item = &BodyRef> {
    let exchanges = case
        .exchanges()
        .flat_map(|exchange| std::iter::once(&exchange.body).chain(&exchange.answer).chain(&exchange.others));
    let notices = case.notices().flat_map(notices::convert::bodies);
    exchanges.chain(case.inbound_messages().map(|letter| &letter.letter.body)).chain(notices)
}

/// Registers the handlers of `okno.v1.ExchangeService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().write(ask_channels).write(give_up_ask).unary(list_exchanges);
    routes.online().unary(get_message_body);
}

async fn ask_channels(call: WriteCall, message: v1::AskChannelsRequest) -> Result<v1::AskChannelsResponse> {
    let target = case_ref(&message.case_id)?;
    required("code", &message.code)?;
    let command = Command::Ask { code: message.code, bodies: bodies_from(message.bodies)? };
    let (asking, state, meta) = call.request_command(target, command).await?;
    Ok(v1::AskChannelsResponse { asking, state, meta })
}

async fn give_up_ask(call: WriteCall, message: v1::GiveUpAskRequest) -> Result<v1::GiveUpAskResponse> {
    let target = case_ref(&message.case_id)?;
    let command = Command::GiveUpAsk { asking: message.asking };
    let (_, state, meta) = call.request_command(target, command).await?;
    Ok(v1::GiveUpAskResponse { state, meta })
}

async fn list_exchanges(
    call: ReadCall,
    message: v1::ListExchangesRequest,
) -> Result<v1::ListExchangesResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let case = &read.value;
    let askings = case.request_groups().map(|asking| v1::CaseAsking {
        number: asking.number,
        code: asking.code.clone(),
        wait: asking.wait.name().to_owned(),
        order: asking.order.name().to_owned(),
        blocking: asking.blocking,
        requests: asking.requests.clone(),
        state: asking.state.name().to_owned(),
        asked_at: timestamp(asking.asked_ms),
    });
    let letters = case.inbound_messages().map(|letter| v1::CaseLetter {
        number: letter.number,
        channel: letter.channel.clone(),
        outside_id: letter.letter.outside_id.clone(),
        kind: letter.letter.kind.clone(),
        subject: letter.letter.subject.clone(),
        body: Some(channels::convert::body(&letter.letter.body)),
        received_at: wire::timestamp(letter.letter.received_ms),
        forgotten: letter.forgotten,
    });
    Ok(v1::ListExchangesResponse {
        askings: askings.collect(),
        exchanges: case.exchanges().map(exchange).collect(),
        letters: letters.collect(),
        meta: call.read_meta_at(read.applied_index),
    })
}

async fn get_message_body(
    call: NodeRead,
    message: v1::GetMessageBodyRequest,
) -> Result<v1::GetMessageBodyResponse> {
    let id = case_ref(&message.case_id)?.id;
    let wanted = channels::convert::body_from("body", message.body)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    if !bodies_of(&read.value).any(|own| *own == wanted) {
        return Err(Failure::field(
            "body",
            "такого сообщения у дела нет",
            "expected a body that ListExchanges names",
        ));
    }
    // A body that does not match its hash is corrupt, and reading it quarantines the node.
    let body = call.body_bytes(&wanted)?.ok_or_else(body_expired)?;
    Ok(v1::GetMessageBodyResponse {
        body,
        sha256: Bytes::copy_from_slice(&wanted.sha256),
        meta: call.read_meta_at(read.applied_index),
    })
}
