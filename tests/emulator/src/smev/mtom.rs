//! SOAP with its files beside it: `multipart/related`, as MTOM has it.

/// Limit on the number of MIME parts in one message.
const PARTS_MAX: usize = 256;
const ROOT: &str = "<root.message@cxf.apache.org>";
/// The end of every `Content-ID`. CXF takes it from the namespace of the element that the part replaces.
const DOMAIN: &str = "urn://x-artefacts-smev-gov-ru/services/message-exchange/types/basic/1.2";

/// The envelope, and the other parts by their `Content-ID`.
pub struct Parts<'a> {
    pub envelope: &'a [u8],
    pub files: Vec<(String, &'a [u8])>,
}

fn find(bytes: &[u8], what: &[u8]) -> Option<usize> {
    memchr::memmem::find(bytes, what)
}

fn parameter<'a>(content_type: &'a str, name: &str) -> Option<&'a str> {
    content_type.split(';').find_map(|part| {
        let (key, value) = part.split_once('=')?;
        key.trim().eq_ignore_ascii_case(name).then(|| value.trim().trim_matches('"'))
    })
}

/// Splits a body into its MIME parts; a body that is not multipart is just the envelope. Returns `None` if it
/// is malformed.
pub fn split<'a>(content_type: &str, body: &'a [u8]) -> Option<Parts<'a>> {
    if !content_type.to_ascii_lowercase().starts_with("multipart/related") {
        return Some(Parts { envelope: body, files: Vec::new() });
    }
    let line = format!("\r\n--{}", parameter(content_type, "boundary")?).into_bytes();
    let mut rest = &body[find(body, &line[2..])? + line.len() - 2..];
    let mut files = Vec::new();
    while !rest.starts_with(b"--") {
        let end = find(rest, &line).filter(|_| files.len() < PARTS_MAX)?;
        let head = find(&rest[..end], b"\r\n\r\n")?;
        let id = std::str::from_utf8(&rest[..head]).ok()?.lines().find_map(|header| {
            let (name, value) = header.split_once(':')?;
            name.eq_ignore_ascii_case("content-id").then(|| value.trim().trim_matches(['<', '>']))
        });
        files.push((id.unwrap_or_default().to_owned(), &rest[head + 4..end]));
        rest = &rest[end + line.len()..];
    }
    let root = match parameter(content_type, "start") {
        Some(start) => files.iter().position(|(id, _)| id == start.trim_matches(['<', '>']))?,
        None => files.first().map(|_| 0)?,
    };
    Some(Parts { envelope: files.remove(root).1, files })
}

/// Returns a new `Content-ID`, and the `xop:Include` that names it with a percent-encoded `cid:`, as SMEV does.
pub fn reference() -> (String, String) {
    let (id, domain) = (random_uuid(), DOMAIN.replace(':', "%3A").replace('/', "%2F"));
    let include = format!(
        "<xop:Include xmlns:xop=\"http://www.w3.org/2004/08/xop/include\" href=\"cid:{id}-1@{domain}\"/>"
    );
    (format!("{id}-1@{DOMAIN}"), include)
}

fn random_uuid() -> uuid::Uuid {
    uuid::Builder::from_random_bytes(rand::random()).into_uuid()
}

/// Returns the content type and body of an envelope with its parts, framed as Apache CXF does in SMEV.
pub fn join(envelope: &str, parts: &[(String, Vec<u8>)]) -> (String, Vec<u8>) {
    let boundary = format!("uuid:{}", random_uuid());
    let head = |kind: &str, id: &str| {
        format!(
            "\r\n--{boundary}\r\nContent-Type: {kind}\r\nContent-Transfer-Encoding: binary\r\nContent-ID: {id}\r\n\r\n"
        )
    };
    let mut body = head("application/xop+xml; charset=UTF-8; type=\"text/xml\"", ROOT).into_bytes();
    body.extend_from_slice(envelope.as_bytes());
    for (id, bytes) in parts {
        body.extend_from_slice(head("application/octet-stream", &format!("<{id}>")).as_bytes());
        body.extend_from_slice(bytes);
    }
    body.extend_from_slice(format!("\r\n--{boundary}--").as_bytes());
    let kind = format!(
        "multipart/related; type=\"application/xop+xml\"; boundary=\"{boundary}\"; start=\"{ROOT}\"; start-info=\"text/xml\""
    );
    (kind, body)
}
