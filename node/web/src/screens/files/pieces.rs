//! Chunked uploads from the script (`assets/uploads.js`). Each request carries one chunk, which is forwarded
//! unchanged.

use super::plain;
use crate::{
    error::{Shown, Trouble},
    forms,
    visit::Signed,
};
use axum::{Json, body::Bytes, extract::Query};
use http::StatusCode;
use okno_client::v1;
use serde::Deserialize;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct Asked {
    /// The file's SHA-256, which also serves as the upload id. The same file thus resumes where it stopped,
    /// even after the browser was closed.
    sha256: String,
    size: u64,
    name: String,
    offset: u64,
    request: String,
}

impl Asked {
    fn upload(&self, signed: &Signed) -> Shown<Option<v1::Upload>> {
        let office = signed.office()?.code.clone();
        Ok(Some(v1::Upload { id: self.sha256.clone(), office, size: self.size, name: plain(&self.name) }))
    }
}

/// Forwards one chunk, and responds with the number of bytes that the node has received.
pub async fn piece(signed: Signed, Query(asked): Query<Asked>, data: Bytes) -> Shown<Json<u64>> {
    let request = v1::UploadPieceRequest { upload: asked.upload(&signed)?, offset: asked.offset, data };
    Ok(Json(signed.call(request).await?.received))
}

/// Finishes an upload and responds with the file's id. While the outcome is unknown it responds with 202,
/// because a 503 would make the browser fail over to a node that has none of the bytes.
pub async fn finish(signed: Signed, Query(asked): Query<Asked>) -> Shown<Json<String>> {
    let upload = asked.upload(&signed)?;
    let request =
        v1::FinishUploadRequest { meta: forms::meta(&asked.request, 0), upload, sha256: asked.sha256 };
    let answer = signed.call(request).await.map_err(|trouble| match trouble.status {
        StatusCode::SERVICE_UNAVAILABLE => Trouble { status: StatusCode::ACCEPTED, ..trouble },
        _ => trouble,
    })?;
    Ok(Json(answer.file.unwrap_or_default().id))
}
