//! Serves files to the browser, either whole as downloads or page by page as images.

use super::sanitize_name;
use crate::prelude::*;
use axum::body::{Body, Bytes};
use http::{HeaderMap, StatusCode, header};
use okno_client::{CallError, CallOptions};
use std::{io, time::Duration};

/// The number of bytes fetched at a time and buffered for a browser. All pages share one connection to the
/// node, so a stream on it must never wait for a slow client.
const RANGE_BYTES: u64 = 512 * 1024;
/// The deadline for rendering a page image. It is long because browsers do not retry images, and rendering
/// has low priority on a busy node.
const RENDER_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct FileQuery {
    name: String,
    /// The case through which an authority's staff read the file.
    case: String,
    turn: u32,
    full: bool,
    print: bool,
}

pub async fn picture(
    signed: SignedIn,
    Path((file, page)): Path<(String, u32)>,
    Query(query): Query<FileQuery>,
) -> PageResult {
    let request = v1::GetPictureRequest {
        read: None,
        file,
        page,
        turn: query.turn,
        full: query.full,
        print: query.print,
        check_blank: false,
    };
    let options = CallOptions { deadline: Some(RENDER_TIMEOUT), ..CallOptions::default() };
    let answer =
        signed.client.call_with(request, options).await.map_err(|error| PageError::of(signed.l, &error))?;
    Ok(([(header::CONTENT_TYPE, "image/jpeg")], answer.response.jpeg).into_response())
}

/// Fetches up to [`RANGE_BYTES`] of a file, starting at `offset` and stopping before `end`.
async fn range(signed: &SignedIn, id: &str, case: &str, offset: u64, end: u64) -> Result<Bytes, CallError> {
    let length = RANGE_BYTES.min(end - offset);
    let request = v1::GetFileContentRequest {
        id: id.to_owned(),
        case_id: case.to_owned(),
        offset,
        length,
        ..Default::default()
    };
    let (mut content, mut bytes) = (signed.client.file_content(request).await?, Vec::new());
    while let Some(piece) = content.next().await? {
        bytes.extend_from_slice(&piece.data);
    }
    Ok(bytes.into())
}

/// Parses a `Range` header of the form `bytes=100-` or `bytes=100-199`, which browsers send to resume a
/// download, into a start and an exclusive end. Any other range yields `None` and the whole file is sent, as
/// RFC 9110 allows.
fn requested_range(headers: &HeaderMap, size: u64) -> Option<(u64, u64)> {
    let (first, last) = headers.get(header::RANGE)?.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')?;
    let end = if last.is_empty() { size } else { size.min(last.parse::<u64>().ok()?.saturating_add(1)) };
    Some((first.parse().ok()?, end)).filter(|(start, end)| start < end)
}

/// Serves a file as an attachment and never inline, so that uploaded content cannot run as one of our pages.
pub async fn download(
    signed: SignedIn,
    Path(id): Path<String>,
    Query(query): Query<FileQuery>,
    request_headers: HeaderMap,
) -> PageResult {
    let request = v1::GetFileRequest { id, case_id: query.case.clone(), ..Default::default() };
    let file = signed.call(request).await?.file.unwrap_or_default();
    let part = requested_range(&request_headers, file.size);
    let (start, end) = part.unwrap_or((0, file.size));
    // Fetch the first range before the response starts, while a refusal can still be displayed as an error
    // page.
    let first = range(&signed, &file.id, &query.case, start, end)
        .await
        .map_err(|error| PageError::of(signed.l, &error))?;
    let name =
        Some(sanitize_name(&query.name)).filter(|name| !name.is_empty()).unwrap_or_else(|| file.id.clone());
    let name: String = name.bytes().map(|byte| format!("%{byte:02X}")).collect();
    let headers = [
        (header::CONTENT_TYPE, file.media_type),
        (header::CONTENT_DISPOSITION, format!("attachment; filename*=UTF-8''{name}")),
        (header::CONTENT_LENGTH, (end - start).to_string()),
        (header::ACCEPT_RANGES, "bytes".to_owned()),
        (header::ETAG, format!("\"{}\"", file.id)),
        // Disable compression: scans are already compressed, and ranges refer to the file's own bytes.
        (header::CONTENT_ENCODING, "identity".to_owned()),
    ];
    let status = if part.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
    let part = part.map(|_| [(header::CONTENT_RANGE, format!("bytes {start}-{}/{}", end - 1, file.size))]);
    let next = move |(signed, id, case, first, offset): (SignedIn, String, String, Option<Bytes>, u64)| async move {
        let bytes = match first {
            Some(first) => first,
            None if offset >= end => return Ok(None),
            None => range(&signed, &id, &case, offset, end).await.map_err(io::Error::other)?,
        };
        Ok::<_, io::Error>(Some((bytes, (signed, id, case, None, offset + RANGE_BYTES))))
    };
    let body = Body::from_stream(futures::stream::try_unfold(
        (signed, file.id, query.case, Some(first), start),
        next,
    ));
    Ok((status, headers, part, body).into_response())
}
