//! The outer structure of a CMS signature: a `ContentInfo` that holds a `SignedData` (RFC 5652, section 5.1).

use crate::{
    Item, encode,
    tag::{FIRST, OCTETS, OID, SEQUENCE, SET},
};

/// The object identifier `signedData`, 1.2.840.113549.1.7.2.
pub const SIGNED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02";

/// The content type of a time-stamp token (RFC 3161).
pub const TST_INFO: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x10\x01\x04";
/// The tag `[1]` of a signer's unsigned attributes.
pub const UNSIGNED: u8 = 0xa1;
/// The maximum number of signers in one signature.
pub const SIGNERS_MAX: usize = 8;
/// The tag of a string that a streaming signer wrote in pieces.
const PIECES: u8 = OCTETS | 0x20;

/// Returns true if `head` is the beginning of a CMS signature. The rest of the signature may be missing.
pub fn begins_signed_data(head: &[u8]) -> bool {
    let [SEQUENCE, first, rest @ ..] = head else { return false };
    let length_bytes = if *first > 0x80 { usize::from(first & 0x7f) } else { 0 };
    rest.get(length_bytes..).and_then(Item::read).is_some_and(|kind| kind.is_oid(SIGNED_DATA))
}

/// The parts of a `SignedData` that has at least one signer.
#[derive(Debug)]
pub struct SignedData<'a> {
    /// The type of the signed content, followed by the content itself unless the signature is detached.
    pub content: Vec<Item<'a>>,
    /// The `[0]` value that holds the certificates.
    pub certificates: Option<Item<'a>>,
    /// The `SET` of `SignerInfo` values.
    pub signers: Item<'a>,
    /// True if the enclosing values have exactly the tags and fields of RFC 5652. Verification requires this.
    pub conforms: bool,
    version: Item<'a>,
    digests: Item<'a>,
    /// The encoded fields between the content and the signers.
    after: Vec<u8>,
}

impl<'a> SignedData<'a> {
    /// Returns `None` unless `ber` starts with a complete `SignedData` that has a signer.
    pub fn read(ber: &'a [u8]) -> Option<Self> {
        let outer = Item::read(ber)?;
        let info = outer.children()?;
        let [kind, wrapper, ..] = info[..] else { return None };
        let signed = Item::read(wrapper.body)?;
        // The fields are version, digests, content, optional certificates and revocation lists, and signers.
        let fields = signed.children()?;
        let [version, digests, content, ref optional @ .., signers] = fields[..] else { return None };
        if signers.tag != SET || signers.body.is_empty() {
            return None;
        }
        Some(Self {
            content: content.children()?,
            version,
            digests,
            after: Vec::from_iter(optional.iter().map(|item| item.whole)).concat(),
            certificates: optional.first().copied().filter(|item| item.tag == FIRST),
            signers,
            conforms: info.len() == 2
                && kind.is_oid(SIGNED_DATA)
                && wrapper.parts(FIRST).is_some()
                && [outer, signed, content].iter().all(|item| item.tag == SEQUENCE),
        })
    }

    /// Returns true if the signed document is inside the signature.
    pub fn is_attached(&self) -> bool {
        self.content.len() > 1
    }

    /// Returns the signed document, if it is inside.
    pub fn document(&self) -> Option<Vec<u8>> {
        let string = Item::read(self.content.get(1)?.body)?;
        let (mut rest, mut bytes) =
            (if string.tag == PIECES { string.body } else { string.whole }, Vec::new());
        while !rest.is_empty() {
            let piece = Item::read(rest).filter(|piece| piece.tag == OCTETS)?;
            bytes.extend(piece.body);
            rest = &rest[piece.whole.len()..];
        }
        Some(bytes)
    }

    /// Returns the signature without the document, and with these encoded `SignerInfo` values in place of its own.
    pub fn detached(&self, signers: &[u8]) -> Vec<u8> {
        let content = encode(SEQUENCE, &[self.content.first().map_or(&[], |kind| kind.whole)]);
        content_info(&[
            self.version.whole,
            self.digests.whole,
            &content,
            &self.after,
            &encode(SET, &[signers]),
        ])
    }
}

fn content_info(fields: &[&[u8]]) -> Vec<u8> {
    encode(SEQUENCE, &[&encode(OID, &[SIGNED_DATA]), &encode(FIRST, &[&encode(SEQUENCE, fields)])])
}

/// Merges signatures that follow each other into one with all their signers, because a verifier reads only the first value.
/// Other input is returned as it is. Returns `None` if one of several signatures is damaged.
pub fn merged(ber: &[u8]) -> Option<Vec<u8>> {
    let (mut rest, mut starts) = (ber, Vec::new());
    // One signer too many is enough for the verifier to refuse.
    while starts.len() <= SIGNERS_MAX {
        starts.extend(begins_signed_data(rest).then_some(rest));
        let Some(item) = Item::read(rest) else { break };
        rest = &rest[item.whole.len()..];
        rest = &rest[rest.iter().take_while(|byte| **byte != SEQUENCE).count()..];
    }
    if starts.len() < 2 {
        return Some(ber.to_vec());
    }
    let all = starts.into_iter().map(|start| SignedData::read(start).filter(|one| one.conforms));
    let all = all.collect::<Option<Vec<_>>>()?;
    Some(content_info(&[
        all[0].version.whole,
        &encode(SET, &Vec::from_iter(all.iter().map(|one| one.digests.body))),
        &encode(SEQUENCE, &Vec::from_iter(all[0].content.iter().map(|item| item.whole))),
        &encode(FIRST, &Vec::from_iter(all.iter().filter_map(|one| Some(one.certificates?.body)))),
        &encode(SET, &Vec::from_iter(all.iter().map(|one| one.signers.body))),
    ]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a signature with indefinite lengths, as CryptoPro writes it.
    fn streamed(document: &[u8], signers: &[u8]) -> Vec<u8> {
        let open = |tag: u8, parts: &[&[u8]]| [&[tag, 0x80][..], &parts.concat(), &[0, 0]].concat();
        let content = open(SEQUENCE, &[b"\x06\x01\x2a", document]);
        let signed =
            open(SEQUENCE, &[b"\x02\x01\x01\x31\x00", &content, b"\xa0\x00", &open(SET, &[signers])]);
        open(SEQUENCE, &[b"\x06\x09", SIGNED_DATA, &open(FIRST, &[&signed])])
    }

    #[test]
    fn detached_and_attached_signatures_are_distinguished() {
        for (document, attached) in [(&b""[..], false), (b"\xa0\x03\x04\x01x", true)] {
            let ber = streamed(document, b"\x30\x00");
            let signed = SignedData::read(&ber).unwrap();
            assert!(signed.conforms && signed.certificates.is_some());
            assert_eq!(signed.is_attached(), attached);
        }
    }

    #[test]
    fn signatures_that_follow_each_other_are_merged_in_every_encoding() {
        use base64::{Engine as _, engine::general_purpose::STANDARD};
        let both = [streamed(b"", b"\x30\x00"), streamed(b"", b"\x30\x01x")];
        let bare = both.each_ref().map(|one| STANDARD.encode(one));
        let pem = bare.each_ref().map(|one| format!("-----BEGIN CMS-----\n{one}\n-----END CMS-----\n"));
        for file in [both.join(&b'\n'), bare.concat().into_bytes(), pem.concat().into_bytes()] {
            let ber = crate::armor::decode(&file).unwrap();
            assert_eq!(SignedData::read(&merged(&ber).unwrap()).unwrap().signers.body, b"\x30\x00\x30\x01x");
            assert_eq!(merged(&ber[..ber.len() - 1]), None);
        }
    }

    #[test]
    fn incomplete_signatures_are_recognised_but_not_read() {
        let mut ber = streamed(b"", b"\x30\x00");
        assert!(begins_signed_data(&ber[..13]) && !begins_signed_data(&ber[..12]));
        assert!((0..ber.len()).all(|length| SignedData::read(&ber[..length]).is_none()));
        assert!(SignedData::read(&streamed(b"", b"")).is_none(), "there is no signer");
        ber[0] = SET;
        assert!(!SignedData::read(&ber).unwrap().conforms);
    }
}
