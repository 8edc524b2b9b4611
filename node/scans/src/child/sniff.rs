//! Detects a file's format from its first bytes, and the format that its extension implies.

use super::signature;
use crate::Content;

/// Number of leading bytes examined; PDF readers search this far for the header.
const HEAD_BYTES: usize = 1_024;

pub fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

pub fn content(bytes: &[u8]) -> Content {
    let head = &bytes[..bytes.len().min(HEAD_BYTES)];
    let begins = |starts: &[&[u8]]| starts.iter().any(|start| head.starts_with(start));
    if begins(&[b"\xff\xd8\xff"]) {
        Content::Jpeg
    } else if begins(&[b"\x89PNG\r\n\x1a\n"]) {
        Content::Png
    } else if begins(&[b"II*\0", b"MM\0*", b"II+\0", b"MM\0+"]) {
        Content::Tiff
    } else if begins(&[b"PK\x03\x04", b"PK\x05\x06"]) {
        Content::Zip
    } else if begins(&[b"\xd0\xcf\x11\xe0", b"{\\rtf"]) {
        Content::OldOffice
    } else if let Some(signed) = signature::content(bytes) {
        signed
    } else if begins(&[b"\x7fELF"]) || (begins(&[b"MZ"]) && head.contains(&0)) {
        Content::Program
    } else if begins(&[b"GIF8"])
        || (begins(&[b"BM"]) && head.contains(&0))
        || matches!(head.get(8..12), Some(b"WEBP" | b"heic" | b"heix" | b"mif1"))
    {
        Content::OtherPicture
    } else {
        text(head)
    }
}

fn text(head: &[u8]) -> Content {
    let wide = head.starts_with(b"\xff\xfe") || head.starts_with(b"\xfe\xff");
    let letters =
        if wide { narrow(&head[2..]) } else { head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(head).to_vec() };
    let letters = letters.trim_ascii_start().to_ascii_lowercase();
    let markup = letters.starts_with(b"<");
    if markup && (contains(&letters, b"<!doctype html") || contains(&letters, b"<html")) {
        Content::WebPage
    } else if markup && letters.contains(&b'>') {
        Content::Xml
    } else if contains(head, b"%PDF-") {
        Content::Pdf
    } else if wide || letters.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace()) {
        Content::Text
    } else {
        Content::Unknown
    }
}

/// Drops zero bytes, which turns UTF-16 markup into ASCII.
fn narrow(bytes: &[u8]) -> Vec<u8> {
    bytes.iter().copied().filter(|byte| *byte != 0).collect()
}

/// Returns true if the XML declares entities, which could expand hugely in a later parser. No government
/// exchange document uses them.
pub fn declares_entities(bytes: &[u8]) -> bool {
    contains(&narrow(bytes), b"<!ENTITY")
}

/// Returns the format implied by a file name's extension, or `None` if the extension is unknown.
pub fn by_extension(name: &str) -> Option<Content> {
    Some(match name.trim().rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
        "pdf" => Content::Pdf,
        "jpg" | "jpeg" | "jpe" | "jfif" => Content::Jpeg,
        "png" => Content::Png,
        "tif" | "tiff" => Content::Tiff,
        "sig" | "p7s" | "sgn" => Content::Signature,
        "xml" => Content::Xml,
        "zip" | "docx" | "xlsx" | "pptx" | "odt" | "ods" => Content::Zip,
        "txt" | "csv" => Content::Text,
        _ => return None,
    })
}

/// Returns true if the detected format is compatible with the one that the name implies.
pub fn is_compatible(named: Content, is: Content) -> bool {
    named == is
        || (named == Content::Text && matches!(is, Content::Xml | Content::Signature | Content::Unknown))
}
