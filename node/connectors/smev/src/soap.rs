//! Makes signed SOAP calls to SMEV and verifies its signatures.

use crate::{
    Connector, Transient, dsig,
    envelope::Unsigned,
    fault::{Fault, Reaction},
    heavy,
    http::Reply,
    received::{self, Signed},
    xml::{self, Invalid},
    xop,
};
use bytes::Bytes;
use okno_mtom::Parts;
use okno_signing::{Reason, Verified};

/// The result of sending a message.
pub enum Receipt {
    /// SMEV has the message.
    Taken,
    /// SMEV returned a fault; the bytes are its raw response.
    Fault(Fault, Bytes),
}

/// The result of checking SMEV's signature.
pub enum Authenticity {
    Genuine(Verified),
    /// The signature is sound and its authority is trusted, but the certificate is not pinned or cannot be checked
    /// for revocation. Both are ours to fix, so the message must not be refused.
    Undecided {
        why: Invalid,
        certificate: Vec<u8>,
    },
    Forged(Invalid),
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

    /// Checks whether SMEV signed this element. `promising` is called before the signer is asked, if the digest
    /// matches and the certificate is pinned.
    pub(crate) async fn verify(
        &self,
        signed: Signed<'_, '_>,
        promising: impl FnOnce(),
    ) -> Result<Authenticity, Transient> {
        let pinned = self.pins.current();
        let found = heavy(signed.element.range().len(), || match signed.claim(&pinned) {
            Ok(claim) => Ok((claim, None)),
            Err(unpinned) => signed.claim_by_anyone().map(|claim| (claim, Some(unpinned))),
        });
        let (dsig::Claim { signed_info, value, certificate }, unpinned) = match found {
            Ok(found) => found,
            Err(wrong) => return Ok(Authenticity::Forged(wrong)),
        };
        if unpinned.is_none() {
            promising();
        }
        let checked = self.signer.try_verify_raw(&certificate, signed_info.as_bytes(), &value).await?;
        Ok(match (checked.map_err(|refusal| refusal.reason), unpinned) {
            (Ok(verified), None) => Authenticity::Genuine(verified),
            (Err(reason @ Reason::RevocationUnknown), None) => {
                Authenticity::Undecided { why: Invalid(dsig::in_russian(reason)), certificate }
            }
            (Ok(_) | Err(Reason::RevocationUnknown), Some(_)) => {
                self.pins.note_unknown(&certificate);
                let why =
                    Invalid("сертификат подписи не значится в настройках как сертификат СМЭВ".to_owned());
                Authenticity::Undecided { why, certificate }
            }
            (Err(reason), None) => Authenticity::Forged(Invalid(dsig::in_russian(reason))),
            (Err(reason), Some(unpinned)) => {
                Authenticity::Forged(Invalid(format!("{unpinned}: {}", dsig::in_russian(reason))))
            }
        })
    }

    /// Posts a `SendRequest` or `SendResponse` for the message with this id. A forged receipt counts as no receipt.
    /// An undecided one counts, because a repetition would bring only the unsigned fault `MessageIsAlreadySent`.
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
        if let Authenticity::Forged(why) = self.verify(signed, || ()).await? {
            return Err(strange(why));
        }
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

/// Splits a reply into its envelope, as it was signed, and the attachments. Fails if the reply exceeds the size
/// limit for parsing.
pub fn parts(reply: &Reply) -> Result<Parts, Invalid> {
    if reply.oversized.is_some() {
        return Err(Invalid(format!("в нём {} байт, это больше допустимого", reply.size)));
    }
    heavy(reply.body.len(), || xop::unpack(&reply.content_type, &reply.body))
}
