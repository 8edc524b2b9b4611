//! Removes the text encoding ("armour") from a `.sig` file.
//!
//! Signing programs write binary BER, PEM, or bare base64 in lines. Windows may save the text with a byte order mark or as
//! UTF-16. Truncated text is decoded as far as it goes, so the first bytes of a file are enough to recognise it.

use crate::tag::SEQUENCE;
use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use std::borrow::Cow;

const BYTE_ORDER_MARKS: [&[u8]; 3] = [b"\xef\xbb\xbf", b"\xff\xfe", b"\xfe\xff"];

/// Returns the BER of a file that is known to be a signature. Any text may precede a PEM block.
pub fn decode(file: &[u8]) -> Option<Cow<'_, [u8]>> {
    decode_with(file, |_| true)
}

/// Returns the BER of a file of unknown type. A document that only quotes a PEM block, such as a web page, gives `None`.
pub fn decode_standalone(file: &[u8]) -> Option<Cow<'_, [u8]>> {
    decode_with(file, |preamble| preamble.trim().is_empty())
}

fn decode_with(file: &[u8], allows_preamble: fn(&str) -> bool) -> Option<Cow<'_, [u8]>> {
    if file.first() == Some(&SEQUENCE) {
        return Some(Cow::Borrowed(file));
    }
    let file = BYTE_ORDER_MARKS.iter().find_map(|mark| file.strip_prefix(*mark)).unwrap_or(file);
    // ASCII text in UTF-16 is the same text with zeros in between.
    let narrow: Vec<u8> = file.iter().copied().filter(|byte| *byte != 0).collect();
    let text = String::from_utf8_lossy(&narrow);
    let block = text.split_once("-----BEGIN").filter(|(preamble, _)| allows_preamble(preamble));
    let blocks = block.iter().flat_map(|(_, rest)| rest.split("-----BEGIN"));
    let blocks = blocks.filter_map(|block| block.split("-----").nth(1)).flat_map(|digits| [digits, "="]);
    // Some programs write other delimiter lines than PEM does, or none.
    let lines = text.split(['\n', '\r']).filter(|line| !line.trim_start().starts_with('-'));
    from_base64(blocks).or_else(|| from_base64(lines)).map(Cow::Owned)
}

fn from_base64<'a>(pieces: impl Iterator<Item = &'a str>) -> Option<Vec<u8>> {
    let digits: String = pieces.flat_map(str::chars).filter(|c| !c.is_whitespace()).collect();
    let mut ber = Vec::new();
    // Padding ends a value, and another one may follow.
    for digits in digits.split('=') {
        let whole_groups = &digits.as_bytes()[..digits.len() / 4 * 4];
        ber.extend(STANDARD_NO_PAD.decode(digits).or_else(|_| STANDARD_NO_PAD.decode(whole_groups)).ok()?);
    }
    (ber.first() == Some(&SEQUENCE)).then_some(ber)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BER: &[u8] = &[0x30, 0x02, 0x05, 0x00];

    #[test]
    fn every_usual_form_is_decoded() {
        let forms: [&[u8]; 8] = [
            BER,
            b"MAIF\r\nAA==\r\n",
            b"-----BEGIN CMS-----\nMAIFAA==\n-----END CMS-----\n",
            b"-----BEGIN CMS-----MAIFAA==-----END CMS-----",
            b"---- BEGIN \xcf\xee\xe4\xef\xe8\xf1\xfc ----\rMAIFAA\r---- END ----",
            b"\xef\xbb\xbf-----BEGIN PKCS7-----\r\nMAIFAA==\r\n-----END PKCS7-----",
            b"\xff\xfeM\0A\0I\0F\0A\0A\0=\0=\0",
            b"\xfe\xff\0M\0A\0I\0F\0A\0A",
        ];
        for form in forms {
            assert_eq!(decode(form).as_deref(), Some(BER), "{}", form.escape_ascii());
            assert_eq!(decode_standalone(form).as_deref(), Some(BER), "{}", form.escape_ascii());
        }
        assert_eq!(decode(b"-----BEGIN CMS-----\nMAIFA").as_deref(), Some(&BER[..3]));
        for other in [&b""[..], b"%PDF-1.4", b"aGVsbG8="] {
            assert_eq!(decode(other), None);
        }
    }

    #[test]
    fn a_document_that_quotes_a_signature_is_not_one() {
        let page = b"<html>\n-----BEGIN CMS-----\nMAIFAA==\n-----END CMS-----\n";
        assert_eq!(decode(page).as_deref(), Some(BER));
        assert_eq!(decode_standalone(page), None);
    }
}
