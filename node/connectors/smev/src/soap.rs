//! Signed calls of SMEV, and the check of what it signs.

use crate::{
    Connector, Later, dsig,
    envelope::Unsigned,
    fault::{Fault, Reaction},
    heavy,
    http::Reply,
    mtom::Parts,
    received::{self, Signed},
    xml::{self, Wrong},
};
use bytes::Bytes;
use okno_signing::Verified;

/// What came of sending.
pub enum Receipt {
    /// SMEV has the message.
    Taken,
    /// With the bytes in which it came.
    Fault(Fault, Bytes),
}

/// What came is neither the answer to the call nor a fault: a proxy's page, say.
pub fn strange(reply: &Reply, why: &Wrong) -> Later {
    Later(format!("Непонятный ответ СМЭВ (HTTP {}): {why}", reply.status.as_u16()))
}

impl Connector {
    /// The whole envelope. The inner error: it cannot be signed, whoever tries.
    pub(crate) async fn seal(&self, unsigned: &Unsigned) -> Result<Result<Bytes, Wrong>, Later> {
        let signed_info = match heavy(unsigned.size(), || unsigned.signed_info()) {
            Ok(signed_info) => signed_info,
            Err(wrong) => return Ok(Err(wrong)),
        };
        // Asked each time, so that a new key never goes out with the old certificate.
        let certificate = self.signer.certificate(&self.key).await?;
        let value = self.signer.sign_raw(&self.key, signed_info.as_bytes()).await?;
        Ok(Ok(unsigned.sealed(&dsig::signature(&signed_info, &value, &certificate)).into()))
    }

    /// For operations that hold nothing of others' making.
    pub(crate) async fn call(&self, unsigned: &Unsigned) -> Result<Reply, Later> {
        let envelope = self.seal(unsigned).await?.map_err(|wrong| Later(wrong.0))?;
        self.http.post(unsigned.operation, envelope).await
    }

    /// SMEV's certificate, if SMEV has signed this element.
    pub(crate) async fn verify(&self, signed: Signed<'_, '_>) -> Result<Result<Verified, Wrong>, Later> {
        match heavy(signed.element.range().len(), || signed.claim(&self.smev.pinned)) {
            Ok(claim) => Ok(claim.verify(&self.signer).await?),
            Err(wrong) => Ok(Err(wrong)),
        }
    }

    /// `SendRequest` or `SendResponse` of the message with this id. A receipt that SMEV has not signed is as good as none.
    pub(crate) async fn send(&self, operation: &str, id: &str, envelope: Bytes) -> Result<Receipt, Later> {
        let reply = self.http.post(operation, envelope).await?;
        let strange = |why: Wrong| strange(&reply, &why);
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
            return Err(strange(Wrong("это квитанция другого сообщения".into())));
        }
        let status = xml::text_of(signed.element, "Status");
        if status.ends_with("RejectedBySmev") {
            return Ok(Receipt::Fault(
                Fault { name: xml::line(&status, 64), text: String::new() },
                reply.body.clone(),
            ));
        }
        Ok(Receipt::Taken)
    }

    /// Tells SMEV that the message need not come again.
    pub(crate) async fn acknowledge(&self, id: &str, accepted: bool) -> Result<(), Later> {
        let reply = self.call(&self.smev.writer().ack(id, accepted)).await?;
        if reply.status.is_success() {
            return Ok(());
        }
        let strange = |why: Wrong| strange(&reply, &why);
        let parts = parts(&reply).map_err(strange)?;
        match received::body(&xml::parse(&parts.envelope).map_err(strange)?, "Ack").map_err(strange)? {
            Err(fault) if fault.reaction() != Some(Reaction::Ignore) => Err(Later(fault.told())),
            _ => Ok(()),
        }
    }
}

/// The envelope and files of a reply that is not too large to be read.
pub fn parts(reply: &Reply) -> Result<Parts, Wrong> {
    if reply.oversized.is_some() {
        return Err(Wrong(format!("в нём {} байт, это больше допустимого", reply.size)));
    }
    Parts::of(&reply.content_type, &reply.body)
}
