//! Gives a channel's connectors its parked inbound messages and their files, so that they can check them again.

use crate::{
    backend::Backend, blobs::id_of, failure::Failure, features::channels, middleware::CallContext,
    node_backend::NodeBackend,
};
use okno_domain::{
    channel::InboundState,
    file::FileId,
    level,
    refusal::{LETTER_UNKNOWN, refuse},
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use std::sync::Arc;

/// The maximum number of messages in one response. Each body has up to 64 KiB.
const LETTERS_MAX: usize = 8;
/// The maximum number of inbound messages that one call examines. Most of them are not parked.
const EXAMINED_MAX: usize = 1_000;

pub(super) async fn fetch_parked_letters(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::FetchParkedLettersRequest,
) -> Result<v1::FetchParkedLettersResponse, Failure> {
    let (connector, _permit) = backend.connector_call(&context)?;
    let channel = message.channel.as_str();
    channels::convert::channel_ref(channel)?;
    backend.require_level(&context, level::RECHECKS).await?;
    backend.read_barrier(&context, None).await?;
    let root = backend.connector_channel(channel, &connector)?.root;
    context.audit.access_granted();
    let mut response = v1::FetchParkedLettersResponse {
        rechecks: root.rechecks,
        meta: backend.read_meta(),
        ..Default::default()
    };
    if message.from > 0 && root.counts.parked > 0 {
        let examined = backend.blocking_read(|| {
            backend.query.snapshot()?.channel_inbound_from(channel, message.from, EXAMINED_MAX)
        })?;
        for letter in examined {
            if response.letters.len() == LETTERS_MAX {
                break;
            }
            response.next = letter.number + 1;
            if let InboundState::Parked { reason, .. } = &letter.state
                && let Some(body) = backend.body_bytes(&letter.body)?
            {
                let (number, outside_id, reason) = (letter.number, letter.outside_id.clone(), reason.clone());
                response.letters.push(v1::FetchedLetter { number, outside_id, reason, body });
            }
        }
    }
    if response.letters.is_empty() {
        context.audit.nothing_disclosed()?;
    } else {
        backend.record_read(&context, channel)?;
    }
    Ok(response)
}

/// Checks that the caller is a connector of the channel, and that the parked message holds the file. Another
/// connector of that channel may have uploaded it.
pub(crate) async fn held_file(
    backend: &Arc<Backend>,
    context: &CallContext,
    id: &str,
    name: &v1::ParkedLetterName,
) -> Result<FileId, Failure> {
    let id = FileId(id_of(id)?);
    if context.caller().kind != Kind::Connector {
        return Err(Failure::field("parked", "только для программ обмена", "only for connectors"));
    }
    channels::convert::channel_ref(&name.channel)?;
    let node = NodeBackend::of(backend).ok_or_else(crate::platform::link_needed)?;
    backend.read_barrier(context, None).await?;
    node.connector_channel(&name.channel, &context.caller().id)?;
    let letter =
        backend.blocking_read(|| backend.query.snapshot()?.channel_inbound(&name.channel, name.number))?;
    let holds = letter.is_some_and(|letter| {
        matches!(letter.state, InboundState::Parked { .. }) && letter.files.contains(&id)
    });
    if !holds {
        return Err(Failure::Refused(refuse(LETTER_UNKNOWN).with("letter", name.number.to_string())));
    }
    Ok(id)
}
