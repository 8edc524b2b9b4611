//! Chunked uploads from the script (`assets/uploads.js`). Each request carries one chunk, which is forwarded
//! unchanged.

use super::{sanitize_name, upload_office};
use crate::prelude::*;
use axum::{Json, body::Bytes};
use base64::{Engine, prelude::BASE64_STANDARD};
use http::StatusCode;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct UploadQuery {
    /// The file's SHA-256, which also serves as the upload id. The same file thus resumes where it stopped,
    /// even after the browser was closed.
    sha256: String,
    size: u64,
    name: String,
    offset: u64,
    request: String,
    preview: bool,
}

impl UploadQuery {
    fn upload(&self, signed: &SignedIn) -> PageResult<Option<v1::Upload>> {
        let office = upload_office(signed)?;
        Ok(Some(v1::Upload {
            id: self.sha256.clone(),
            office,
            size: self.size,
            name: sanitize_name(&self.name),
        }))
    }
}

/// Forwards one chunk, and responds with the number of bytes that the node has received.
pub async fn piece(signed: SignedIn, Query(query): Query<UploadQuery>, data: Bytes) -> PageResult<Json<u64>> {
    let request = v1::UploadPieceRequest { upload: query.upload(&signed)?, offset: query.offset, data };
    Ok(Json(signed.call(request).await?.received))
}

/// Finishes an upload and responds with the file's id, or with a preview in Base64. While the outcome is unknown it responds with 202,
/// because a 503 would make the browser fail over to a node that has none of the bytes.
pub async fn finish(signed: SignedIn, Query(query): Query<UploadQuery>) -> PageResult<Json<String>> {
    let upload = query.upload(&signed)?;
    let request = v1::FinishUploadRequest {
        meta: forms::meta(&query.request, 0),
        upload,
        sha256: query.sha256,
        preview: query.preview,
    };
    let answer = signed.call(request).await.map_err(|error| match error.status {
        StatusCode::SERVICE_UNAVAILABLE => PageError { status: StatusCode::ACCEPTED, ..error },
        _ => error,
    })?;
    Ok(Json(if query.preview {
        BASE64_STANDARD.encode(answer.first_page)
    } else {
        answer.file.unwrap_or_default().id
    }))
}
