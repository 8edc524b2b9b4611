//! The files that authorities' staff and connectors reach through a set or a message.

use crate::{
    blobs::known::{FileInfo, in_transit, not_here, unknown},
    call::Call,
    failure::{Failure, Result},
    features::{authority, channels, connectors},
    node_backend::NodeBackend,
};
use okno_domain::{
    case::Case,
    file::{FileId, Reader},
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use okno_runtime::channels::{LeaderRequest, LeaderResponse};

impl Call {
    /// Returns the metadata of a file of the set that the caller's authority has in this case.
    pub(crate) fn authority_file(&self, id: FileId, case: &str) -> Result<FileInfo> {
        if !authority::set_files(self, case)?.contains(&id) {
            self.record_denial("FILE_UNKNOWN");
            return Err(unknown());
        }
        match self.file_info(&id.0).map_err(|error| self.storage_failure(error))? {
            Some(known) => Ok(known),
            // An office accepted the file offline and has yet to upload it.
            None => Err(in_transit()),
        }
    }

    /// Returns the metadata of an attachment of a message that the calling connector has leased (R-I1). The
    /// message body must contain the file's id, and the office of the message's case must be a reader of the
    /// file.
    pub async fn leased_attachment(&self, id: FileId, carried: v1::CarriedMessage) -> Result<FileInfo> {
        let denied = || {
            self.record_denial("FILE_UNKNOWN");
            unknown()
        };
        if self.caller().kind != Kind::Connector {
            return Err(Failure::field("carried", "только для программ обмена", "only for connectors"));
        }
        let v1::CarriedMessage { channel, message_id, token } = carried;
        channels::convert::channel_ref(&channel)?;
        let delivery =
            channels::convert::delivered_from(vec![v1::DeliveryName { message_id, token }])?.swap_remove(0);
        let request = LeaderRequest::Holds {
            channel: channel.clone(),
            connector: self.caller().id.to_string(),
            delivery,
        };
        let node = NodeBackend::of(self).ok_or_else(not_here)?;
        let LeaderResponse::Holds(Ok(sequence)) = node.query_leader(request).await? else {
            return Err(denied());
        };
        self.read_barrier(None).await?;
        self.wait_for_readers(id).await?;
        let found = || {
            let view = self.query.snapshot()?;
            let Some(message) = view.channel_message(&channel, sequence)? else { return Ok(None) };
            let (body, name) = (view.body(&message.body)?.unwrap_or_default(), id.to_string());
            let named = body.windows(name.len()).any(|seen| seen.eq_ignore_ascii_case(name.as_bytes()));
            let Some(case) = view.entity::<Case>(&message.case)?.filter(|_| named) else { return Ok(None) };
            Ok(Some((Reader::Office(case.value.head().office.clone()), self.file_info(&id.0)?)))
        };
        match found().map_err(|error| self.storage_failure(error))? {
            Some((office, Some(known))) if known.readers.contains(&office) => {
                self.context.audit.access_granted();
                Ok(known)
            }
            // The office has not uploaded the file yet. Report a temporary failure rather than a refusal, so
            // that the connector retries the message.
            Some((office, None)) if self.file_awaited(id, |reader| *reader == office)? => {
                Err(Failure::not_applied(
                    "FILE_OUT_OF_REACH",
                    std::time::Duration::from_secs(5),
                    "the file is still on its way from the office",
                ))
            }
            _ => Err(denied()),
        }
    }

    /// Returns the metadata of a file of a parked inbound message that the calling connector checks again.
    pub(crate) async fn parked_file(&self, id: &str, letter: &v1::ParkedLetterName) -> Result<FileInfo> {
        let id = connectors::parked::held_file(self, id, letter).await?;
        let known =
            self.file_info(&id.0).map_err(|error| self.storage_failure(error))?.ok_or_else(unknown)?;
        self.context.audit.access_granted();
        Ok(known)
    }
}
