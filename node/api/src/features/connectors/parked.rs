//! Gives a channel's connectors its parked inbound messages and their files, so that they can check them again.

use crate::{
    blobs::id_of,
    call::{Call, NodeCall},
    failure::{Failure, Result},
    features::channels,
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

/// The maximum number of messages in one response. Each body has up to 64 KiB.
const LETTERS_MAX: usize = 8;
/// The maximum number of inbound messages that one call examines. Most of them are not parked.
const EXAMINED_MAX: usize = 1_000;

pub(super) async fn fetch_parked_letters(
    call: NodeCall,
    message: v1::FetchParkedLettersRequest,
) -> Result<v1::FetchParkedLettersResponse> {
    let (connector, _permit) = call.connector_call()?;
    let channel = message.channel.as_str();
    channels::convert::channel_ref(channel)?;
    call.require_level(level::RECHECKS).await?;
    call.read_barrier(None).await?;
    let root = call.node.connector_channel(channel, &connector)?.root;
    call.context.audit.access_granted();
    let mut response = v1::FetchParkedLettersResponse {
        rechecks: root.rechecks,
        meta: call.read_meta(),
        ..Default::default()
    };
    if message.from > 0 && root.counts.parked > 0 {
        let examined = call.blocking_read(|| {
            call.query.snapshot()?.channel_inbound_from(channel, message.from, EXAMINED_MAX)
        })?;
        for letter in examined {
            if response.letters.len() == LETTERS_MAX {
                break;
            }
            response.next = letter.number + 1;
            if let InboundState::Parked { reason, .. } = &letter.state
                && let Some(body) = call.body_bytes(&letter.body)?
            {
                let (number, outside_id, reason) = (letter.number, letter.outside_id.clone(), reason.clone());
                response.letters.push(v1::FetchedLetter { number, outside_id, reason, body });
            }
        }
    }
    if response.letters.is_empty() {
        call.context.audit.nothing_disclosed()?;
    } else {
        call.record_read(channel)?;
    }
    Ok(response)
}

/// Checks that the caller is a connector of the channel, and that the parked message holds the file. Another
/// connector of that channel may have uploaded it.
pub(crate) async fn held_file(call: &Call, id: &str, name: &v1::ParkedLetterName) -> Result<FileId> {
    let id = FileId(id_of(id)?);
    if call.caller().kind != Kind::Connector {
        return Err(Failure::field("parked", "только для программ обмена", "only for connectors"));
    }
    channels::convert::channel_ref(&name.channel)?;
    let node = NodeBackend::of(call).ok_or_else(crate::platform::link_needed)?;
    call.read_barrier(None).await?;
    node.connector_channel(&name.channel, &call.caller().id)?;
    let letter = call.blocking_read(|| call.query.snapshot()?.channel_inbound(&name.channel, name.number))?;
    let holds = letter.is_some_and(|letter| {
        matches!(letter.state, InboundState::Parked { .. }) && letter.files.contains(&id)
    });
    if !holds {
        return Err(Failure::Refused(refuse(LETTER_UNKNOWN).with("letter", name.number.to_string())));
    }
    Ok(id)
}
