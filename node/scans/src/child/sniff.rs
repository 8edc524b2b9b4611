//! Detects a file's format from its first bytes, and the format that its extension implies.

use super::{signature, xml};
use crate::Content;

/// The number of leading bytes that are examined.
const HEAD_BYTES: usize = 64 * 1024;
/// Any bytes may precede a PDF's header this close to the start. Only text may precede a later one.
const NEAR_BYTES: usize = 1_024;
/// The starts of archives that are stored without being opened. They may hold a PDF uncompressed.
const ARCHIVES: [&[u8]; 4] = [b"Rar!\x1a\x07", b"7z\xbc\xaf\x27\x1c", b"\x1f\x8b\x08", b"MSCF\0"];

pub fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window[0] == part[0] && window == part)
}

pub fn contains(bytes: &[u8], part: &[u8]) -> bool {
    find(bytes, part).is_some()
}

/// Returns the format of a file. It accepts any bytes, and decodes nothing but the framing of a signature.
pub fn content(bytes: &[u8]) -> Content {
    let head = &bytes[..bytes.len().min(HEAD_BYTES)];
    let begins = |starts: &[&[u8]]| starts.iter().any(|start| head.starts_with(start));
    if let Some(picture) = picture(head) {
        picture
    } else if begins(&[b"PK\x03\x04", b"PK\x05\x06", b"PK\x07\x08PK", b"PK00PK"]) {
        Content::Zip
    } else if begins(&[b"\xd0\xcf\x11\xe0", b"{\\rtf"]) {
        Content::OldOffice
    } else if let Some(signed) = signature::content(bytes) {
        signed
    } else if begins(&[b"\x7fELF"])
        || (begins(&[b"MZ"]) && head.iter().take(NEAR_BYTES).any(|byte| *byte == 0))
    {
        Content::Program
    } else if begins(&ARCHIVES) || head.get(257..262) == Some(b"ustar") && head.contains(&0) {
        Content::Unknown
    } else {
        text(head, bytes.trim_ascii_end().ends_with(b">"))
    }
}

fn picture(head: &[u8]) -> Option<Content> {
    Some(match head {
        [0xff, 0xd8, 0xff, ..] => Content::Jpeg,
        // Some scanners pad even the first marker.
        [0xff, 0xd8, 0, ..] => Content::Jpeg,
        [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..] => Content::Png,
        [b'I', b'I', b'*' | b'+', 0, ..] | [b'M', b'M', 0, b'*' | b'+', ..] => Content::Tiff,
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => Content::Gif,
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Content::Webp,
        [b'B', b'M', ..] if matches!(head.get(14..18), Some([12..=124, 0, 0, 0])) => Content::Bmp,
        [0, 0, 0, size, b'f', b't', b'y', b'p', brands @ ..] => {
            let brands = || brands.as_chunks::<4>().0.iter().take(usize::from(*size).saturating_sub(8) / 4);
            if brands().any(|brand| matches!(brand, b"avif" | b"avis")) {
                Content::Avif
            } else if brands().any(|brand| matches!(brand, b"heic" | b"heix" | b"hevc" | b"mif1" | b"msf1")) {
                Content::Heif
            } else {
                return None;
            }
        }
        _ => return None,
    })
}

fn is_text(letters: &[u8]) -> bool {
    letters.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace())
}

/// Returns the offset of a PDF's header. After other bytes, an object must follow it, so that a mention does not count.
pub fn pdf_start(bytes: &[u8]) -> Option<usize> {
    let (before, pdf) = bytes.split_at(find(&bytes[..bytes.len().min(HEAD_BYTES)], b"%PDF-")?);
    let has_object = contains(&pdf[..pdf.len().min(NEAR_BYTES)], b" obj");
    (before.is_empty() || has_object && (before.len() < NEAR_BYTES || is_text(before)))
        .then_some(before.len())
}

fn text(head: &[u8], ends_with_tag: bool) -> Content {
    let letters = xml::narrow(head);
    let letters = letters.trim_ascii_start();
    let is_whole_xml = letters.starts_with(b"<?xml") && ends_with_tag;
    if pdf_start(head).is_some() && !is_whole_xml {
        Content::Pdf
    } else if letters.starts_with(b"<") && letters.contains(&b'>') {
        if xml::is_web_page(letters) { Content::WebPage } else { Content::Xml }
    } else if is_text(&letters[..letters.len().min(NEAR_BYTES)]) {
        Content::Text
    } else {
        Content::Unknown
    }
}

/// Returns the format implied by a file name's extension, or `None` if the extension is unknown.
pub fn by_extension(name: &str) -> Option<Content> {
    Some(match name.trim().rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
        "pdf" => Content::Pdf,
        "jpg" | "jpeg" | "jpe" | "jfif" => Content::Jpeg,
        "png" => Content::Png,
        "tif" | "tiff" => Content::Tiff,
        "heic" | "heif" => Content::Heif,
        "avif" => Content::Avif,
        "webp" => Content::Webp,
        "bmp" => Content::Bmp,
        "gif" => Content::Gif,
        "sig" | "p7s" | "sgn" => Content::Signature,
        "xml" => Content::Xml,
        "zip" | "docx" | "xlsx" | "pptx" | "odt" | "ods" => Content::Zip,
        "txt" | "csv" => Content::Text,
        _ => return None,
    })
}

/// Returns true if the name promises a document and the content is none, such as a web server's error page. The name of
/// a recognised document does not matter.
pub fn is_misleading(named: Content, is: Content) -> bool {
    match is {
        Content::Program => true,
        Content::Envelope => named != Content::Signature,
        Content::WebPage | Content::Text | Content::Unknown => named != Content::Text,
        _ => false,
    }
}
