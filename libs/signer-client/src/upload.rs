//! Decodes `.sig` files in the formats that users' signing programs write.

use base64::Engine as _;

/// The binary form of a CMS signature given as DER, as PEM, or as bare base64 in lines (also in UTF-16, as Windows
/// writes text). `None` if it is none of them. Nothing is checked here.
pub fn signature_der(file: &[u8]) -> Option<Vec<u8>> {
    const SEQUENCE: u8 = 0x30;
    if file.first() == Some(&SEQUENCE) {
        return Some(file.to_vec());
    }
    let marks: [&[u8]; 3] = [b"\xef\xbb\xbf", b"\xff\xfe", b"\xfe\xff"];
    let file = marks.iter().find_map(|mark| file.strip_prefix(*mark)).unwrap_or(file);
    let text = String::from_utf8(file.iter().copied().filter(|byte| *byte != 0).collect()).ok()?;
    let body = match text.split_once("-----BEGIN") {
        Some((_, rest)) => rest.split("-----").nth(1)?,
        None => &text,
    };
    let letters: String = body.chars().filter(|c| !c.is_whitespace() && *c != '=').collect();
    base64::prelude::BASE64_STANDARD_NO_PAD.decode(letters).ok().filter(|der| der.first() == Some(&SEQUENCE))
}

#[cfg(test)]
mod tests {
    use super::signature_der;

    #[test]
    fn a_signature_is_read_in_every_usual_form() {
        let der = [0x30, 0x02, 0x05, 0x00];
        let forms: [&[u8]; 5] = [
            &der,
            b"MAIF\r\nAA==\r\n",
            b"-----BEGIN CMS-----\nMAIFAA==\n-----END CMS-----\n",
            b"\xef\xbb\xbf-----BEGIN PKCS7-----\r\nMAIFAA==\r\n-----END PKCS7-----",
            b"\xff\xfeM\0A\0I\0F\0A\0A\0=\0=\0",
        ];
        for form in forms {
            assert_eq!(signature_der(form).unwrap(), der);
        }
        for other in [&b""[..], b"%PDF-1.4", b"aGVsbG8="] {
            assert_eq!(signature_der(other), None);
        }
    }
}
