//! Reads the prolog of an XML or HTML document: enough to tell the two apart, and to refuse entity bombs.

use super::sniff::find;
use crate::Refusal;
use std::borrow::Cow;

/// The number of bytes that entities may always expand to.
const EXPANDED_FLOOR: usize = 1 << 20;
/// The further bytes that they may expand to for each byte of the file.
const EXPANDED_PER_BYTE: usize = 20;

/// Returns the text with one byte per ASCII character, whatever its encoding, and without a byte order mark.
pub fn narrow(bytes: &[u8]) -> Cow<'_, [u8]> {
    let (text, size, is_big_endian) = match bytes {
        [0xff, 0xfe, 0, 0, text @ ..] => (text, 4, false),
        [0, 0, 0xfe, 0xff, text @ ..] => (text, 4, true),
        [0xff, 0xfe, text @ ..] => (text, 2, false),
        [0xfe, 0xff, text @ ..] => (text, 2, true),
        [b'<', 0, 0, 0, ..] => (bytes, 4, false),
        [0, 0, 0, b'<', ..] => (bytes, 4, true),
        [b'<', 0, ..] => (bytes, 2, false),
        [0, b'<', ..] => (bytes, 2, true),
        _ => return bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).into(),
    };
    let letter = |unit: &[u8]| {
        let (low, high) =
            if is_big_endian { (unit[size - 1], &unit[..size - 1]) } else { (unit[0], &unit[1..]) };
        if high.iter().all(|byte| *byte == 0) { low } else { 0xff }
    };
    text.chunks_exact(size).map(letter).collect()
}

/// Returns what follows the first `end`, or nothing if the text has none.
fn after<'a>(text: &'a [u8], end: &[u8]) -> &'a [u8] {
    find(text, end).map_or(&[], |at| &text[at + end.len()..])
}

/// Skips whitespace, comments and processing instructions.
fn skip_remarks(mut text: &[u8]) -> &[u8] {
    loop {
        text = match text.trim_ascii_start() {
            [b'<', b'!', b'-', b'-', rest @ ..] => after(rest, b"-->"),
            [b'<', b'?', rest @ ..] => after(rest, b"?>"),
            rest => return rest,
        };
    }
}

/// Returns true if the markup has no XML declaration, and its document type or first element is one of HTML.
pub fn is_web_page(text: &[u8]) -> bool {
    let first: Vec<u8> = skip_remarks(text).iter().take(64).map(u8::to_ascii_lowercase).collect();
    let name = first.strip_prefix(b"<!doctype").or(first.strip_prefix(b"<")).unwrap_or_default();
    let name =
        name.trim_ascii_start().split(|byte| byte.is_ascii_whitespace() || b"/>".contains(byte)).next();
    !text.trim_ascii_start().starts_with(b"<?xml")
        && matches!(name, Some(b"html" | b"head" | b"body" | b"script" | b"meta" | b"br" | b"div"))
}

/// Refuses entities that could harm a later parser: external ones, nested ones, and those that expand hugely.
pub fn check(bytes: &[u8]) -> Result<(), Refusal> {
    let text = narrow(bytes);
    let (mut rest, mut longest) = (skip_remarks(&text), 0);
    // Declarations precede the root element. Quoted text and comments in them may contain anything.
    loop {
        rest = match rest {
            [b'<', b'!', b'-', b'-', ..] | [b'<', b'?', ..] => skip_remarks(rest),
            [b'<', b'!', declaration @ ..] => match declaration.strip_prefix(b"ENTITY") {
                Some(entity) => {
                    let (value, rest) = plain_value(entity).ok_or(Refusal::Inflates)?;
                    longest = longest.max(value.len());
                    rest
                }
                None => declaration,
            },
            [] | [b'<', ..] => break,
            [quote @ (b'"' | b'\''), quoted @ ..] => after(quoted, &[*quote]),
            [_, rest @ ..] => rest,
        };
    }
    let expanded = text.iter().filter(|byte| **byte == b'&').count().saturating_mul(longest);
    if expanded > EXPANDED_FLOOR + EXPANDED_PER_BYTE * bytes.len() { Err(Refusal::Inflates) } else { Ok(()) }
}

/// Returns the value of a general entity that stands for plain text, and what follows the value.
fn plain_value(declaration: &[u8]) -> Option<(&[u8], &[u8])> {
    let (name, quoted) = declaration.split_at(declaration.iter().position(|byte| b"\"'".contains(byte))?);
    let (value, rest) = quoted[1..].split_at(find(&quoted[1..], &quoted[..1])?);
    // Only references to single characters are allowed, and not to the ampersand, which would start another.
    let is_character = |reference: &[u8]| {
        let code = reference.split(|byte| *byte == b';').next().and_then(|code| str::from_utf8(code).ok());
        let code =
            code.and_then(|code| code.strip_prefix('#')).and_then(|code| match code.strip_prefix('x') {
                Some(digits) => u32::from_str_radix(digits, 16).ok(),
                None => code.parse().ok(),
            });
        code.is_some_and(|code| code != u32::from(b'&'))
    };
    let is_plain = !name.trim_ascii().iter().any(|byte| byte.is_ascii_whitespace() || *byte == b'%')
        && value.split(|byte| *byte == b'&').skip(1).all(is_character);
    is_plain.then_some((value, &rest[1..]))
}
