//! MTOM: an envelope and its files as the parts of one `multipart/related` body (RFC 2046, RFC 2387, XOP).

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use percent_encoding::percent_decode_str;
use std::{borrow::Cow, ops::Range};

/// Limit on the number of MIME parts in one body.
const PARTS_MAX: usize = 256;
/// Size limit of a part's headers. `BOUNDARY_MAX` is from RFC 2046.
const HEAD_MAX: usize = 8 * 1024;
const BOUNDARY_MAX: usize = 70;

/// Why a body cannot be split. The texts are shown to officers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("MTOM: не назван разделитель")]
    NoBoundary,
    #[error("MTOM: сообщение оборвано или испорчено")]
    Damaged,
    #[error("MTOM: у двух частей сообщения один идентификатор")]
    SameId,
    #[error("MTOM: часть сообщения не удаётся раскодировать")]
    Encoding,
}

/// A message body split into its envelope and other MIME parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parts {
    pub envelope: Bytes,
    /// The other parts by `Content-ID`, without angle brackets.
    others: Vec<(String, Bytes)>,
}

impl Parts {
    /// Splits a body into parts. A body that is not multipart is just the envelope.
    pub fn of(content_type: &str, body: &Bytes) -> Result<Self, Error> {
        if !is_multipart(content_type) {
            return Ok(Self { envelope: body.clone(), others: Vec::new() });
        }
        let boundary =
            parameter(content_type, "boundary").filter(|found| (1..=BOUNDARY_MAX).contains(&found.len()));
        let mut others: Vec<(String, Bytes)> = Vec::new();
        for range in split(body, &boundary.ok_or(Error::NoBoundary)?)? {
            let (id, content) = read_part(body.slice(range))?;
            if !id.is_empty() && others.iter().any(|(other, _)| *other == id) {
                return Err(Error::SameId);
            }
            others.push((id, content));
        }
        let root = match parameter(content_type, "start") {
            Some(start) => others.iter().position(|(id, _)| id == bare(&start)),
            None => (!others.is_empty()).then_some(0),
        };
        Ok(Self { envelope: others.remove(root.ok_or(Error::Damaged)?).1, others })
    }

    /// Returns the part that an `xop:Include` names by `cid:…`, percent-encoded (RFC 2392).
    pub fn part(&self, href: &str) -> Option<&Bytes> {
        self.position(href).map(|place| &self.others[place].1)
    }

    /// Returns a number that identifies the part which `href` names, however the name is encoded.
    pub fn position(&self, href: &str) -> Option<usize> {
        let (_, name) =
            href.trim().split_once(':').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("cid"))?;
        let wanted = decoded(name);
        let named = || self.others.iter().map(|(id, _)| id.as_str());
        // Some senders leave the header percent-encoded too.
        let found = named().position(|id| *id.as_bytes() == *wanted);
        found.or_else(|| named().position(|id| decoded(id) == wanted)).filter(|_| !wanted.is_empty())
    }
}

/// Returns true if a body of this content type consists of MIME parts.
pub fn is_multipart(content_type: &str) -> bool {
    content_type.trim_start().get(..10).is_some_and(|kind| kind.eq_ignore_ascii_case("multipart/"))
}

fn decoded(name: &str) -> Cow<'_, [u8]> {
    percent_decode_str(name).into()
}

fn bare(id: &str) -> &str {
    id.trim().trim_start_matches('<').trim_end_matches('>')
}

/// Returns a parameter of a content type. A quoted value may contain semicolons and escaped characters.
fn parameter(content_type: &str, name: &str) -> Option<String> {
    let (mut all, mut quoted) = (vec![String::new()], false);
    let mut letters = content_type.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '"' => quoted = !quoted,
            ';' if !quoted => all.push(String::new()),
            '\\' if quoted => all.last_mut()?.extend(letters.next()),
            _ => all.last_mut()?.push(letter),
        }
    }
    let mut parameters = all.iter().filter_map(|parameter| parameter.split_once('='));
    parameters
        .find(|(own, _)| own.trim().eq_ignore_ascii_case(name))
        .map(|(_, value)| value.trim().to_owned())
}

/// Returns the range of each part, with its headers. The first delimiter decides whether lines end with CRLF or,
/// against the standard, with LF; the line break before a delimiter is not content.
fn split(body: &[u8], boundary: &str) -> Result<Vec<Range<usize>>, Error> {
    let dashed = format!("--{boundary}");
    let mut parts = Vec::new();
    // The start of the current part, and the line break of this body.
    let mut open: Option<(usize, &[u8])> = None;
    for at in memchr::memmem::find_iter(body, dashed.as_bytes()) {
        let (before, after) = (&body[..at], &body[at + dashed.len()..]);
        if !open.map_or(at == 0 || before.ends_with(b"\n"), |(_, line_break)| before.ends_with(line_break)) {
            continue;
        }
        let padding = after.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
        let found = [&b"\r\n"[..], &b"\n"[..]].into_iter().find(|end| after[padding..].starts_with(end));
        // A line that merely begins with the delimiter is content.
        if found.is_none() && !after.starts_with(b"--") {
            continue;
        }
        if let Some((start, line_break)) = open {
            parts.push(start..(at - line_break.len()).max(start));
        }
        let Some(found) = found else { return Ok(parts) };
        if parts.len() >= PARTS_MAX {
            break;
        }
        let start = at + dashed.len() + padding + found.len();
        open = Some((start, open.map_or(found, |(_, line_break)| line_break)));
    }
    Err(Error::Damaged)
}

/// Returns a part's `Content-ID` and its content without the transfer encoding.
fn read_part(part: Bytes) -> Result<(String, Bytes), Error> {
    let (mut fields, mut at) = (Vec::<String>::new(), 0);
    // A part without content may lack the blank line, because the delimiter takes the last line break.
    while at < part.len() {
        let length = memchr::memchr(b'\n', &part[at..part.len().min(HEAD_MAX)]).ok_or(Error::Damaged)?;
        let line = String::from_utf8_lossy(&part[at..at + length]);
        let line = line.strip_suffix('\r').unwrap_or(&line);
        at += length + 1;
        if line.is_empty() {
            break;
        }
        match fields.last_mut() {
            Some(folded) if line.starts_with([' ', '\t']) => folded.push_str(line),
            _ => fields.push(line.to_owned()),
        }
    }
    let field = |name: &str| {
        let mut all = fields.iter().filter_map(|field| field.split_once(':'));
        all.find(|(own, _)| own.trim().eq_ignore_ascii_case(name)).map_or("", |(_, value)| value.trim())
    };
    let content = part.slice(at..);
    let content = match field("content-transfer-encoding").to_ascii_lowercase().as_str() {
        "" | "binary" | "8bit" | "7bit" => Some(content),
        "base64" => {
            let letters: Vec<u8> =
                content.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
            BASE64_STANDARD.decode(letters).ok().map(Bytes::from)
        }
        "quoted-printable" => {
            quoted_printable::decode(&content, quoted_printable::ParseMode::Robust).ok().map(Bytes::from)
        }
        _ => None,
    };
    Ok((bare(field("content-id")).to_owned(), content.ok_or(Error::Encoding)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KIND: &str = "multipart/related; boundary=b";

    fn parts(kind: &str, body: &str) -> Result<Parts, Error> {
        Parts::of(kind, &Bytes::from(body.to_owned()))
    }

    /// Returns the content of the second part of a body, which has these headers.
    fn second(headers: &str, content: &str, href: &str) -> Option<Vec<u8>> {
        let body = format!("--b\r\n\r\n<e/>\r\n--b\r\n{headers}\r\n\r\n{content}\r\n--b--");
        parts(KIND, &body).unwrap().part(href).map(|bytes| bytes.to_vec())
    }

    #[test]
    fn the_framing_of_cxf_is_read() {
        let kind = "multipart/related; type=\"application/xop+xml\"; start-info=\"text/xml; boundary=\\\"x\\\"\"; \
                    boundary=\"uuid:1\"; start=\"<root.message@cxf.apache.org>\"";
        let body = "\r\n--uuid:1\r\nContent-ID: <root.message@cxf.apache.org>\r\n\r\n<e/>\r\n--uuid:1\r\n\
                    Content-ID: <a-1@urn://x/1.2>\r\n\r\n\r\nfile\n\r\n--uuid:1--";
        let parts = parts(kind, body).unwrap();
        assert_eq!(parts.envelope, "<e/>");
        assert_eq!(parts.part("cid:a-1@urn%3A%2F%2Fx%2F1.2").unwrap(), "\r\nfile\n");
        assert_eq!(parts.position("CID:a-1%40urn://x/1.2"), Some(0));
    }

    #[test]
    fn mime_allows_a_preamble_padding_folding_and_encodings() {
        assert_eq!(parts(KIND, "text --b\r\n--b \t\r\n\r\n<e/>\r\n--b-- \r\nend").unwrap().envelope, "<e/>");
        assert_eq!(parts(KIND, "--b\nA: 1\n\n<e/>\r\n--b--").unwrap().envelope, "<e/>\r");
        for (headers, content, expected) in [
            ("content-id:\r\n <a%40b>", "x", "x"),
            ("Content-ID: a@b", "1\r\n--bb\n--b\r\n2", "1\r\n--bb\n--b\r\n2"),
            ("Content-ID: <a@b>\r\nContent-Transfer-Encoding: Base64", "Zmls\r\nZQ==", "file"),
            ("Content-ID: <a@b>\r\nContent-Transfer-Encoding: quoted-printable", "a=3D=\r\nb", "a=b"),
            ("Content-ID: <a@b>", "", ""),
        ] {
            assert_eq!(second(headers, content, "cid:a%40b").unwrap(), expected.as_bytes(), "{headers}");
        }
        assert_eq!(second("A: 1", "x", "cid:"), None);
    }

    #[test]
    fn ambiguous_and_oversized_bodies_are_refused() {
        let body = |part: &str, times: usize| format!("--b\r\n{part}\r\n").repeat(times) + "--b--";
        assert_eq!(parts(KIND, &body("Content-ID: <a>\r\n\r\nx", 2)), Err(Error::SameId));
        assert_eq!(parts(KIND, &body("Content-Transfer-Encoding: x-zip\r\n\r\nx", 1)), Err(Error::Encoding));
        assert_eq!(parts(KIND, &body(&"A: 1\r\n".repeat(HEAD_MAX), 1)), Err(Error::Damaged));
        assert!(parts(KIND, &body("\r\nx", PARTS_MAX)).is_ok());
        assert_eq!(parts(KIND, &body("\r\nx", PARTS_MAX + 1)), Err(Error::Damaged));
        assert_eq!(parts("multipart/related", "--b--"), Err(Error::NoBoundary));
    }
}
