//! MTOM: an envelope and its files as the parts of one `multipart/related` body (RFC 2387, XOP).

use bytes::Bytes;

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
        if !content_type.trim_start().to_ascii_lowercase().starts_with("multipart/") {
            return Ok(Self { envelope: body.clone(), others: Vec::new() });
        }
        let boundary =
            parameter(content_type, "boundary").filter(|found| (1..=BOUNDARY_MAX).contains(&found.len()));
        let boundary = boundary.ok_or(Error::NoBoundary)?;
        let delimiter = format!("\r\n--{boundary}").into_bytes();
        // The first delimiter may start the body, so it needs no preceding CRLF.
        let first = &delimiter[2..];
        let mut at = find(body, first).ok_or(Error::Damaged)? + first.len();
        let mut others = Vec::new();
        while !body[at..].starts_with(b"--") {
            let length =
                find(&body[at..], &delimiter).filter(|_| others.len() < PARTS_MAX).ok_or(Error::Damaged)?;
            let part = body.slice(at..at + length);
            let head = find(&part[..length.min(HEAD_MAX)], b"\r\n\r\n").ok_or(Error::Damaged)?;
            let headers = String::from_utf8_lossy(&part[..head]);
            let mut fields = headers.lines().filter_map(|line| line.split_once(':'));
            let id = fields
                .find(|(name, _)| name.eq_ignore_ascii_case("content-id"))
                .map_or("", |(_, id)| bare(id));
            others.push((id.to_owned(), part.slice(head + 4..)));
            at += length + delimiter.len();
        }
        let root = match parameter(content_type, "start") {
            Some(start) => others.iter().position(|(id, _)| id == bare(start)),
            None => (!others.is_empty()).then_some(0),
        };
        Ok(Self { envelope: others.remove(root.ok_or(Error::Damaged)?).1, others })
    }

    /// The part that an `xop:Include` names by `cid:…`, percent-encoded (RFC 2392).
    pub fn part(&self, href: &str) -> Option<&Bytes> {
        let mut pieces = href.strip_prefix("cid:")?.split('%');
        let mut id = pieces.next()?.as_bytes().to_vec();
        for piece in pieces {
            id.push(u8::from_str_radix(piece.get(..2)?, 16).ok()?);
            id.extend_from_slice(&piece.as_bytes()[2..]);
        }
        self.others.iter().find(|(own, _)| own.as_bytes() == id).map(|(_, bytes)| bytes)
    }
}

fn bare(id: &str) -> &str {
    id.trim().trim_start_matches('<').trim_end_matches('>')
}

fn parameter<'a>(content_type: &'a str, name: &str) -> Option<&'a str> {
    let mut parameters = content_type.split(';').filter_map(|parameter| parameter.split_once('='));
    parameters
        .find(|(own, _)| own.trim().eq_ignore_ascii_case(name))
        .map(|(_, value)| value.trim().trim_matches('"'))
}

fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    memchr::memmem::find(bytes, wanted)
}
