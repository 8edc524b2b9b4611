//! Parses SMEV's responses, locating the signed element and its signature at their required positions in the
//! envelope.

use crate::{
    dsig::{self, Claim},
    envelope::{Queue, SOAP, TYPES},
    fault::Fault,
    ids,
    xml::{self, Invalid, invalid, only},
};
use roxmltree::{Document, Node};

/// Returns the response element for `operation` from a SOAP envelope. The inner error is a fault that SMEV
/// reported, and the outer one means that the envelope is malformed.
pub fn body<'a, 'i>(
    document: &'a Document<'i>,
    operation: &str,
) -> Result<Result<Node<'a, 'i>, Fault>, Invalid> {
    let envelope = document.root_element();
    if !envelope.has_tag_name((SOAP, "Envelope")) {
        return invalid("это не конверт SOAP");
    }
    let mut within = only(envelope, "Body")?.children().filter(Node::is_element);
    let (Some(answer), None) = (within.next(), within.next()) else {
        return invalid("в конверте не один элемент");
    };
    if answer.has_tag_name((SOAP, "Fault")) {
        return Ok(Err(Fault::of_soap(answer)));
    }
    let name = answer.tag_name();
    if name.name().strip_suffix("Response") != Some(operation)
        || !name.namespace().is_some_and(|own| own.starts_with(TYPES))
    {
        return invalid(format!("это не ответ на {operation}"));
    }
    Ok(Ok(answer))
}

/// An element that SMEV must have signed.
#[derive(Debug, Clone, Copy)]
pub struct Signed<'a, 'i> {
    /// The parent of the element, the signature and the attachment contents. The signature does not cover
    /// those contents.
    pub holder: Node<'a, 'i>,
    pub element: Node<'a, 'i>,
}

impl<'a, 'i> Signed<'a, 'i> {
    /// Locates the signed message in the response to a poll of `queue`. Returns `None` if the queue is empty.
    pub fn of_queue(answer: Node<'a, 'i>, queue: Queue) -> Result<Option<Self>, Invalid> {
        if answer.first_element_child().is_none() {
            return Ok(None);
        }
        let (holder, element) = match queue {
            Queue::Responses => ("ResponseMessage", "Response"),
            Queue::Requests => ("RequestMessage", "Request"),
            Queue::Statuses => ("SmevAsyncProcessingMessage", "AsyncProcessingStatusData"),
        };
        let holder = only(answer, holder)?;
        Ok(Some(Self { holder, element: only(holder, element)? }))
    }

    /// Locates the signed `MessageMetadata` with which SMEV confirms that it received an outbound message.
    pub fn of_receipt(answer: Node<'a, 'i>) -> Result<Self, Invalid> {
        Ok(Self { holder: answer, element: only(answer, "MessageMetadata")? })
    }

    /// Returns the signature, if its digest matches this element and it names one of SMEV's `certificates`
    /// (DER).
    pub fn claim(&self, certificates: &[Vec<u8>]) -> Result<Claim, Invalid> {
        let claim = self.claim_by_anyone()?;
        if !certificates.contains(&claim.certificate) {
            return invalid("подписано не сертификатом СМЭВ");
        }
        Ok(claim)
    }

    /// Returns the signature if its digest matches this element, whatever certificate it names.
    pub fn claim_by_anyone(&self) -> Result<Claim, Invalid> {
        let holder = only(self.holder, "SMEVSignature").or_else(|_| invalid("нет подписи СМЭВ"))?;
        dsig::claim(holder, self.element)
    }

    /// Returns the sender's own part: `SenderProvidedResponseData` or `SenderProvidedRequestData`.
    pub fn provided(&self) -> Option<Node<'a, 'i>> {
        xml::child(self.element, "SenderProvidedResponseData")
            .or_else(|| xml::child(self.element, "SenderProvidedRequestData"))
    }

    /// Returns the id for acknowledging the message; empty if it has none.
    pub fn id(&self) -> String {
        let of_smev =
            xml::child(self.element, "MessageMetadata").map(|metadata| xml::text_of(metadata, "MessageId"));
        let of_sender = self.provided().map(|provided| xml::text_of(provided, "MessageID"));
        of_smev.into_iter().chain(of_sender).find(|id| ids::is_id(id)).unwrap_or_default()
    }

    /// Returns SMEV's own status element, if this message is such a status.
    pub fn status(&self) -> Option<Node<'a, 'i>> {
        xml::child(self.provided().unwrap_or(self.element), "AsyncProcessingStatus")
    }

    /// Returns the id of the outbound message that this one refers to; empty if there is none.
    pub fn original(&self) -> String {
        let named = [Some(self.element), self.status()].into_iter().flatten();
        let found = named.map(|node| xml::text_of(node, "OriginalMessageId")).find(|id| ids::is_id(id));
        found.unwrap_or_default().to_ascii_lowercase()
    }
}

/// Scans unparsed bytes for message ids, chunk by chunk, so that even an unparsable message can be
/// acknowledged as refused.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IdScanner {
    /// The last `MessageId` seen, which is SMEV's because its metadata follows the sender's data; empty if
    /// there was none.
    pub id: String,
    /// The first `OriginalMessageId`.
    pub original: String,
    /// The end of the previous chunks, in case a tag or id spans a chunk boundary.
    tail: Vec<u8>,
}

impl IdScanner {
    const NAME: &[u8] = b"MessageId>";
    const TAIL: usize = 64;

    pub fn feed(&mut self, piece: &[u8]) {
        self.tail.extend_from_slice(piece);
        for at in memchr::memmem::find_iter(&self.tail, Self::NAME) {
            let (before, after) = (&self.tail[..at], &self.tail[at + Self::NAME.len()..]);
            let id = after.get(..uuid::fmt::Hyphenated::LENGTH).and_then(|id| std::str::from_utf8(id).ok());
            let Some(id) = id.filter(|id| ids::is_id(id)) else { continue };
            if before.ends_with(b"<") || before.ends_with(b":") {
                id.clone_into(&mut self.id);
            } else if before.ends_with(b"Original") && self.original.is_empty() {
                self.original = id.to_ascii_lowercase();
            }
        }
        self.tail.drain(..self.tail.len().saturating_sub(Self::TAIL));
    }
}
