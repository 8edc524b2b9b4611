//! The extractor for a form with files. With the script, the files are already uploaded and the form holds
//! `<id>/<name>` for each. Without it, the form contains the files, which are streamed to the cluster in
//! chunks.

use super::{sanitize_name, upload_office};
use crate::{prelude::*, server::App, visit::AuthRejection};
use axum::extract::FromRequestParts;
use axum::extract::{FromRequest, Multipart, Request, multipart::Field};
use okno_client::{CallOptions, v1::FileRef};
use sha2::{Digest, Sha256};
use std::{sync::Arc, time::Duration};

/// The maximum number of fields in a form, including files.
const FIELDS_MAX: usize = 200;
/// The maximum size of a text field, in bytes.
const TEXT_BYTES_MAX: usize = 16 * 1024;
const PIECE_BYTES: usize = 256 * 1024;
/// The deadline for finishing an upload. It is long because, without the script, nothing retries while the
/// file is checked and replicated.
const FINISH_TIMEOUT: Duration = Duration::from_secs(180);
/// The suffix that the script appends to the name of a field whose file it has already uploaded.
const UPLOADED: &str = ".uploaded";

pub struct UploadForm {
    pub signed: SignedIn,
    texts: Vec<(String, String)>,
    files: Vec<(String, FileRef)>,
}

impl UploadForm {
    /// Returns a text field's trimmed value, or an empty string if the field is missing.
    pub fn text(&self, name: &str) -> &str {
        self.texts.iter().find(|(own, _)| own == name).map_or("", |(_, text)| text.trim())
    }

    /// Returns the files of a field. They are already stored in the cluster, which deletes them after two
    /// weeks unless a command references them.
    pub fn files(&self, name: &str) -> Vec<FileRef> {
        self.files.iter().filter(|(own, _)| own == name).map(|(_, file)| file.clone()).collect()
    }

    fn truncated_error(&self) -> PageError {
        let l = self.signed.l;
        PageError::new(
            l,
            l.t("Форма пришла не целиком или слишком велика", "The form came in part, or is too large"),
        )
    }

    async fn read(mut self, mut form: Multipart) -> PageResult<Self> {
        for _ in 0..=FIELDS_MAX {
            let Some(mut field) = form.next_field().await.map_err(|_| self.truncated_error())? else {
                return Ok(self);
            };
            let name = field.name().unwrap_or_default().to_owned();
            match field.file_name().map(sanitize_name) {
                // No file was chosen.
                Some(file) if file.is_empty() => {}
                Some(file) => {
                    let uploaded = self.upload(field, &file).await;
                    let named =
                        |error: PageError| PageError { text: format!("{file}: {}", error.text), ..error };
                    self.files.push((name, uploaded.map_err(named)?));
                }
                None => {
                    let mut text = Vec::new();
                    while let Some(more) = field.chunk().await.map_err(|_| self.truncated_error())? {
                        if text.len() + more.len() > TEXT_BYTES_MAX {
                            return Err(self.truncated_error());
                        }
                        text.extend_from_slice(&more);
                    }
                    self.take(name, String::from_utf8_lossy(&text).into_owned()).await?;
                }
            }
        }
        Err(self.truncated_error())
    }

    async fn take(&mut self, name: String, text: String) -> PageResult<()> {
        match name.strip_suffix(UPLOADED).zip(text.split_once('/')) {
            Some((field, (id, name))) => {
                let known =
                    self.signed.call(v1::GetFileRequest { id: id.to_owned(), ..Default::default() }).await?;
                self.files.push((
                    field.to_owned(),
                    FileRef { name: sanitize_name(name), ..known.file.unwrap_or_default() },
                ));
            }
            None => self.texts.push((name, text)),
        }
        Ok(())
    }

    /// Streams one file to the cluster. A multipart form does not declare file sizes, so the upload's size is
    /// set only at the end.
    async fn upload(&self, mut field: Field<'_>, name: &str) -> PageResult<FileRef> {
        let (signed, l) = (&self.signed, self.signed.l);
        let office = upload_office(signed)?;
        let mut upload = v1::Upload { id: forms::new_id(), office, size: 0, name: name.to_owned() };
        let (mut digest, mut offset, mut buffer) = (Sha256::new(), 0, Vec::new());
        loop {
            let more = field.chunk().await.map_err(|_| self.truncated_error())?;
            buffer.extend_from_slice(more.as_deref().unwrap_or_default());
            while buffer.len() >= PIECE_BYTES || (more.is_none() && !buffer.is_empty()) {
                let data: Vec<u8> = buffer.drain(..buffer.len().min(PIECE_BYTES)).collect();
                digest.update(&data);
                let end = offset + data.len() as u64;
                let piece =
                    v1::UploadPieceRequest { upload: Some(upload.clone()), offset, data: data.into() };
                if signed.call(piece).await?.received != end {
                    return Err(self.truncated_error());
                }
                offset = end;
            }
            if more.is_none() {
                break;
            }
        }
        if offset == 0 {
            let russian = "Файл пуст. Отсканируйте документ ещё раз.";
            return Err(PageError::new(l, l.t(russian, "The file is empty: scan the paper again.")));
        }
        upload.size = offset;
        let finish = v1::FinishUploadRequest {
            preview: false,
            meta: None,
            upload: Some(upload),
            sha256: hex::encode(digest.finalize()),
        };
        let options = CallOptions { deadline: Some(FINISH_TIMEOUT), ..CallOptions::default() };
        let answer =
            signed.client.call_with(finish, options).await.map_err(|error| PageError::of(l, &error))?;
        Ok(answer.response.file.unwrap_or_default())
    }
}

impl FromRequest<Arc<App>> for UploadForm {
    type Rejection = AuthRejection;

    async fn from_request(request: Request, app: &Arc<App>) -> Result<Self, AuthRejection> {
        let (mut parts, body) = request.into_parts();
        let signed = SignedIn::from_request_parts(&mut parts, app).await?;
        let empty = Self { signed, texts: Vec::new(), files: Vec::new() };
        match Multipart::from_request(Request::from_parts(parts, body), app).await {
            Ok(form) => empty.read(form).await.map_err(AuthRejection::Error),
            Err(_) => Err(AuthRejection::Error(empty.truncated_error())),
        }
    }
}
