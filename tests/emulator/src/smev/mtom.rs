//! SOAP with its files beside it: `multipart/related`, as MTOM has it.

/// Limit on the number of MIME parts in one message.
const PARTS_MAX: usize = 256;
const BOUNDARY: &str = "uuid:0b7e2f52-emulator-boundary";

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

/// Content type and body of an envelope with one file.
pub fn join(envelope: &str, id: &str, file: &[u8]) -> (String, Vec<u8>) {
    let mut body = format!(
        "--{BOUNDARY}\r\nContent-Type: application/xop+xml; charset=UTF-8; type=\"text/xml\"\r\n\
         Content-Transfer-Encoding: binary\r\nContent-ID: <root@emulator>\r\n\r\n{envelope}\r\n--{BOUNDARY}\r\n\
         Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: binary\r\nContent-ID: <{id}>\r\n\r\n"
    )
    .into_bytes();
    body.extend_from_slice(file);
    body.extend_from_slice(format!("\r\n--{BOUNDARY}--\r\n").as_bytes());
    let kind = format!(
        "multipart/related; type=\"application/xop+xml\"; boundary=\"{BOUNDARY}\"; start=\"<root@emulator>\"; \
         start-info=\"text/xml\""
    );
    (kind, body)
}
