//! The minimal ASN.1 that CMS needs. It writes DER but reads BER, because CryptoPro uses indefinite lengths.

use jiff::Timestamp;

pub const INTEGER: u8 = 0x02;
pub const BITS: u8 = 0x03;
pub const OCTETS: u8 = 0x04;
pub const NULL: u8 = 0x05;
pub const OID: u8 = 0x06;
pub const SEQUENCE: u8 = 0x30;
pub const SET: u8 = 0x31;
/// `[0]`, constructed.
pub const FIRST: u8 = 0xa0;

const DEEPEST: usize = 32;

/// One parsed ASN.1 value, borrowed from untrusted bytes.
#[derive(Clone, Copy)]
pub struct Item<'a> {
    pub tag: u8,
    pub body: &'a [u8],
    pub whole: &'a [u8],
}

impl<'a> Item<'a> {
    /// Parses the value at the start of `bytes`.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        Self::read_at(bytes, 0)
    }

    fn read_at(bytes: &'a [u8], depth: usize) -> Option<Self> {
        let (&tag, &first) = (bytes.first()?, bytes.get(1)?);
        if tag & 0x1f == 0x1f || depth > DEEPEST {
            return None;
        }
        let (start, length) = match first {
            0..0x80 => (2, usize::from(first)),
            0x80 if tag & 0x20 != 0 => {
                let mut end = 2;
                while bytes.get(end..end + 2)? != [0, 0] {
                    end += Self::read_at(&bytes[end..], depth + 1)?.whole.len();
                }
                return Some(Self { tag, body: &bytes[2..end], whole: &bytes[..end + 2] });
            }
            0x81..=0x84 => {
                let start = 2 + usize::from(first & 0x7f);
                (start, bytes.get(2..start)?.iter().fold(0, |length, byte| length << 8 | usize::from(*byte)))
            }
            _ => return None,
        };
        let whole = bytes.get(..start.checked_add(length)?)?;
        Some(Self { tag, body: &whole[start..], whole })
    }

    /// Returns the nested values, if this value has the given tag.
    pub fn parts(self, tag: u8) -> Option<Vec<Item<'a>>> {
        let (mut rest, mut parts) = ((self.tag == tag).then_some(self.body)?, Vec::new());
        while !rest.is_empty() {
            let part = Self::read(rest)?;
            rest = &rest[part.whole.len()..];
            parts.push(part);
        }
        Some(parts)
    }

    pub fn is_oid(self, oid: &[u8]) -> bool {
        self.tag == OID && self.body == oid
    }
}

/// Encodes a value with this tag and the concatenated pieces as its body.
pub fn put(tag: u8, pieces: &[&[u8]]) -> Vec<u8> {
    let body = pieces.concat();
    let mut value = vec![tag];
    if body.len() < 0x80 {
        value.push(body.len() as u8);
    } else {
        let length: Vec<u8> = body.len().to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect();
        value.push(0x80 | length.len() as u8);
        value.extend(length);
    }
    value.extend(body);
    value
}

pub fn oid(oid: &[u8]) -> Vec<u8> {
    put(OID, &[oid])
}

/// An `AlgorithmIdentifier` without parameters.
pub fn algorithm(name: &[u8]) -> Vec<u8> {
    put(SEQUENCE, &[&oid(name), &put(NULL, &[])])
}

/// `UTCTime` up to 2049, `GeneralizedTime` after, as RFC 5280 and 5652 want.
pub fn time(at: Timestamp) -> Vec<u8> {
    let text = at.strftime("%Y%m%d%H%M%SZ").to_string();
    if text.as_str() < "2050" { put(0x17, &[&text.as_bytes()[2..]]) } else { put(0x18, &[text.as_bytes()]) }
}
