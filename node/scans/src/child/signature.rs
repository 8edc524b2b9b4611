//! Checks the form of a CMS signature (RFC 5652) in BER, PEM or bare base64. Only the signer can verify it.

use crate::{Content, Refusal};
use okno_ber::{armor, cms};

/// This many bytes at the start of a file are enough to recognise a signature.
const HEAD_BYTES: usize = 512;

/// Returns `None` if the file is not CMS. A truncated signature still counts as one, and [`check`] refuses it.
pub fn content(bytes: &[u8]) -> Option<Content> {
    if !cms::begins_signed_data(&armor::decode_standalone(&bytes[..bytes.len().min(HEAD_BYTES)])?) {
        return None;
    }
    Some(if is_attached(bytes) == Some(true) { Content::Envelope } else { Content::Signature })
}

pub fn check(bytes: &[u8]) -> Result<(), Refusal> {
    is_attached(bytes).map(drop).ok_or(Refusal::Damaged { is: Content::Signature })
}

/// Returns whether the signed document is inside, or `None` if the file is not a complete signature.
fn is_attached(bytes: &[u8]) -> Option<bool> {
    cms::SignedData::read(&armor::decode_standalone(bytes)?).map(|signed| signed.is_attached())
}
