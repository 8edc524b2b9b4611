//! Makes signed SOAP calls to SMEV and verifies its signatures.

use crate::{
    Connector, Transient, dsig,
    envelope::Unsigned,
    fault::{Fault, Reaction},
    heavy,
    http::Reply,
    received::{self, Signed},
    xml::{self, Invalid},
};
use bytes::Bytes;
use okno_mtom::Parts;
use okno_signing::Verified;

/// The result of sending a message.
pub enum Receipt {
    /// SMEV has the message.
    Taken,
    /// SMEV returned a fault; the bytes are its raw response.
    Fault(Fault, Bytes),
}

/// Builds the error for a reply that is neither a valid response nor a fault, such as a proxy's error page.
pub fn unexpected(reply: &Reply, why: &Invalid) -> Transient {
    Transient(format!("Непонятный ответ СМЭВ (HTTP {}): {why}", reply.status.as_u16()))
}

impl Connector {
    /// Signs an operation and returns its envelope. The inner error means that the content can never be
    /// signed.
    pub(crate) async fn seal(&self, unsigned: &Unsigned) -> Result<Result<Bytes, Invalid>, Transient> {
        let signed_info = match heavy(unsigned.size(), || unsigned.signed_info()) {
            Ok(signed_info) => signed_info,
            Err(wrong) => return Ok(Err(wrong)),
        };
        // Fetch the certificate every time, so that a new key is never paired with the old certificate.
        let certificate = self.signer.certificate(&self.key).await?;
        let value = self.signer.sign_raw(&self.key, signed_info.as_bytes()).await?;
        Ok(Ok(unsigned.sealed(&dsig::signature(&signed_info, &value, &certificate)).into()))
    }

    /// Signs and posts an operation that has no external content, such as a poll or an acknowledgement.
    pub(crate) async fn call(&self, unsigned: &Unsigned) -> Result<Reply, Transient> {
        let envelope = self.seal(unsigned).await?.map_err(|wrong| Transient(wrong.0))?;
        self.http.post(unsigned.operation, envelope).await
    }

    /// Verifies that SMEV signed this element and returns the certificate's details.
    pub(crate) async fn verify(
        &self,
        signed: Signed<'_, '_>,
    ) -> Result<Result<Verified, Invalid>, Transient> {
        match heavy(signed.element.range().len(), || signed.claim(&self.smev.pinned)) {
            Ok(claim) => Ok(claim.verify(&self.signer).await?),
            Err(wrong) => Ok(Err(wrong)),
        }
    }

    /// Posts a `SendRequest` or `SendResponse` for the message with this id. A receipt without SMEV's valid
    /// signature counts as no receipt.
    pub(crate) async fn send(
        &self,
        operation: &str,
        id: &str,
        envelope: Bytes,
    ) -> Result<Receipt, Transient> {
        let reply = self.http.post(operation, envelope).await?;
        let strange = |why: Invalid| unexpected(&reply, &why);
        let parts = parts(&reply).map_err(strange)?;
        let document = xml::parse(&parts.envelope).map_err(strange)?;
        let answer = match received::body(&document, operation).map_err(strange)? {
            Ok(answer) => answer,
            Err(fault) if fault.reaction() == Some(Reaction::Taken) => return Ok(Receipt::Taken),
            Err(fault) => return Ok(Receipt::Fault(fault, reply.body.clone())),
        };
        let signed = Signed::of_receipt(answer).map_err(strange)?;
        self.verify(signed).await?.map_err(strange)?;
        let named = xml::text_of(signed.element, "MessageId");
        if !named.is_empty() && !named.eq_ignore_ascii_case(id) {
            return Err(strange(Invalid("это квитанция другого сообщения".into())));
        }
        let status = xml::text_of(signed.element, "Status");
        if status.ends_with("RejectedBySmev") {
            return Ok(Receipt::Fault(
                Fault { name: xml::one_line(&status, 64), text: String::new() },
                reply.body.clone(),
            ));
        }
        Ok(Receipt::Taken)
    }

    /// Acknowledges a message, so that SMEV does not redeliver it.
    pub(crate) async fn acknowledge(&self, id: &str, accepted: bool) -> Result<(), Transient> {
        let reply = self.call(&self.smev.writer().ack(id, accepted)).await?;
        if reply.status.is_success() {
            return Ok(());
        }
        let strange = |why: Invalid| unexpected(&reply, &why);
        let parts = parts(&reply).map_err(strange)?;
        match received::body(&xml::parse(&parts.envelope).map_err(strange)?, "Ack").map_err(strange)? {
            Err(fault) if fault.reaction() != Some(Reaction::Ignore) => Err(Transient(fault.describe())),
            _ => Ok(()),
        }
    }
}

/// Splits a reply into its envelope and attachments. Fails if the reply exceeds the size limit for parsing.
pub fn parts(reply: &Reply) -> Result<Parts, Invalid> {
    if reply.oversized.is_some() {
        return Err(Invalid(format!("в нём {} байт, это больше допустимого", reply.size)));
    }
    Parts::of(&reply.content_type, &reply.body).map_err(|error| Invalid(error.to_string()))
}
