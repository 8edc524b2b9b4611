//! BER values with definite or indefinite lengths. Reading borrows from the input, and its recursion is bounded.

/// The identifier bytes that CMS and X.509 use.
pub mod tag {
    pub const INTEGER: u8 = 0x02;
    pub const BITS: u8 = 0x03;
    pub const OCTETS: u8 = 0x04;
    pub const NULL: u8 = 0x05;
    pub const OID: u8 = 0x06;
    pub const SEQUENCE: u8 = 0x30;
    pub const SET: u8 = 0x31;
    /// The constructed context tag `[0]`.
    pub const FIRST: u8 = 0xa0;
}

/// A value of indefinite length may be nested in at most this many others of indefinite length.
const DEPTH_MAX: usize = 32;

/// One BER value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Item<'a> {
    /// The identifier. It is always read as one byte, because CMS has no tag numbers above 30.
    pub tag: u8,
    /// The contents, without the two zeros that end a value of indefinite length.
    pub body: &'a [u8],
    /// The complete encoding: tag, length and contents.
    pub whole: &'a [u8],
}

impl<'a> Item<'a> {
    /// Reads the value at the start of `bytes` and ignores the rest. Returns `None` if it is malformed or truncated.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        Self::read_at(bytes, 0)
    }

    fn read_at(bytes: &'a [u8], depth: usize) -> Option<Self> {
        let &[tag, first] = bytes.first_chunk()?;
        let (start, length) = match first {
            0..0x80 => (2, usize::from(first)),
            // A signer that streams does not know the length in advance, and ends the value with two zeros.
            0x80 if depth <= DEPTH_MAX => {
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

    /// Returns the nested values, or `None` if this value has another tag or one of them is malformed.
    pub fn parts(self, tag: u8) -> Option<Vec<Self>> {
        if self.tag == tag { self.children() } else { None }
    }

    /// Returns the nested values, whatever the tag is.
    pub(crate) fn children(self) -> Option<Vec<Self>> {
        let (mut rest, mut children) = (self.body, Vec::new());
        while !rest.is_empty() {
            let child = Self::read(rest)?;
            rest = &rest[child.whole.len()..];
            children.push(child);
        }
        Some(children)
    }

    /// Returns true if this value is the object identifier with the encoded contents `oid`.
    pub fn is_oid(self, oid: &[u8]) -> bool {
        self.tag == tag::OID && self.body == oid
    }
}

/// Encodes a value with this tag and the concatenated pieces as its body.
pub fn encode(tag: u8, pieces: &[&[u8]]) -> Vec<u8> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_length_is_read_and_truncation_is_detected() {
        let forms: [&[u8]; 4] = [
            b"\x30\x02\x05\x00",
            b"\x30\x81\x02\x05\x00",
            b"\x30\x84\x00\x00\x00\x02\x05\x00",
            b"\x30\x80\x05\x00\x00\x00",
        ];
        for form in forms {
            let followed = [form, b"rest"].concat();
            let item = Item::read(&followed).unwrap();
            assert_eq!((item.whole, item.body), (form, &b"\x05\x00"[..]));
            assert_eq!(item.parts(tag::SEQUENCE).unwrap()[0].tag, tag::NULL);
            assert_eq!(item.parts(tag::SET), None);
            assert!((0..form.len()).all(|length| Item::read(&form[..length]).is_none()));
        }
        assert_eq!(Item::read(b"\x30\x84\xff\xff\xff\xff"), None);
    }

    #[test]
    fn nesting_is_bounded() {
        let nested = |levels| [b"\x30\x80".repeat(levels), b"\0\0".repeat(levels)].concat();
        assert!(Item::read(&nested(DEPTH_MAX + 1)).is_some());
        assert!(Item::read(&nested(DEPTH_MAX + 2)).is_none());
        assert!(Item::read(&nested(1_000_000)).is_none());
    }
}
