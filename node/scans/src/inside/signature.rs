//! Checks the structure of a CMS signature (RFC 5652) in BER, PEM or bare base64. Only a certified signer may
//! decide whether it is valid.

use crate::{Content, Refusal};
use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use std::borrow::Cow;

/// The identifier 1.2.840.113549.1.7.2, signedData, with its tag and length.
const SIGNED_DATA: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02";
/// Limit on the nesting of indefinite-length elements.
const DEPTH_MAX: usize = 32;
const SET: u8 = 0x31;

/// Detects a CMS signature, or returns `None`. A truncated one is still detected, and [`check`] refuses it.
pub fn content(bytes: &[u8]) -> Option<Content> {
    let head = binary(&bytes[..bytes.len().min(512)])?;
    let length_bytes = match *head.get(1)? {
        long @ 0x81.. => usize::from(long & 0x7f),
        _ => 0,
    };
    if head[0] != 0x30 || !head.get(2 + length_bytes..)?.starts_with(SIGNED_DATA) {
        return None;
    }
    let attached = binary(bytes).and_then(|ber| has_document(&ber)) == Some(true);
    Some(if attached { Content::Envelope } else { Content::Signature })
}

pub fn check(bytes: &[u8]) -> Result<(), Refusal> {
    binary(bytes)
        .and_then(|ber| has_document(&ber))
        .map(drop)
        .ok_or(Refusal::Damaged { is: Content::Signature })
}

fn binary(bytes: &[u8]) -> Option<Cow<'_, [u8]>> {
    if bytes.first() == Some(&0x30) {
        return Some(Cow::Borrowed(bytes));
    }
    let text = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let mut letters: Vec<u8> = text
        .split(|byte| matches!(byte, b'\n' | b'\r'))
        .filter(|line| !line.trim_ascii_start().starts_with(b"-"))
        .flatten()
        .copied()
        .filter(|byte| !byte.is_ascii_whitespace() && !matches!(byte, b'=' | 0))
        .collect();
    STANDARD_NO_PAD.decode(&letters).ok().map(Cow::Owned).or_else(|| {
        // The input may be a prefix of a longer text, so drop an incomplete base64 group.
        letters.truncate(letters.len() / 4 * 4);
        STANDARD_NO_PAD.decode(&letters).ok().map(Cow::Owned)
    })
}

/// Returns true if the signed document is embedded, or `None` if this is not a complete SignedData with a
/// signer.
fn has_document(ber: &[u8]) -> Option<bool> {
    let info = children(element(ber, 0)?.1)?;
    let signed = children(element(info.get(1)?.1, 0)?.1)?;
    // Version, digests, content, perhaps certificates and revocation lists, signers.
    let [_, _, (_, content), .., (SET, signers)] = signed.as_slice() else { return None };
    (!signers.is_empty()).then_some(children(content)?.len() > 1)
}

fn children(mut body: &[u8]) -> Option<Vec<(u8, &[u8])>> {
    let mut all = Vec::new();
    while !body.is_empty() {
        let (tag, inner, rest) = element(body, 0)?;
        all.push((tag, inner));
        body = rest;
    }
    Some(all)
}

/// Parses one BER element into its tag, its body and the remaining bytes.
fn element(bytes: &[u8], depth: usize) -> Option<(u8, &[u8], &[u8])> {
    let ([tag, first], rest) = bytes.split_first_chunk()?;
    let (body, rest) = match *first {
        short @ ..0x80 => rest.split_at_checked(usize::from(short))?,
        // Signers that stream do not know the length: two zeros end the element.
        0x80 if depth < DEPTH_MAX => {
            let mut after = rest;
            while !after.starts_with(&[0, 0]) {
                after = element(after, depth + 1)?.2;
            }
            (&rest[..rest.len() - after.len()], &after[2..])
        }
        long @ 0x81..=0x84 => {
            let (length, rest) = rest.split_at_checked(usize::from(long & 0x7f))?;
            rest.split_at_checked(length.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte)))?
        }
        _ => return None,
    };
    Some((*tag, body, rest))
}
