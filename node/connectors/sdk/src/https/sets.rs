//! Sends a case's document set with its files, as one `multipart/form-data` request (RFC 7578).
//!
//! The first part, `set`, is the set's JSON. Each further part is a file or a detached signature, and is named by
//! the `id` that the JSON gives it. See `docs/administrator/sets.md`.

use super::{HttpsConnector, exchange::encoded, verdict_of};
use crate::message::{Handler, Message, Verdict, Work};
use okno_client::{CallError, Client, v1};
use serde::Deserialize;
use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash, Hasher},
};

/// The kind of the messages that carry a set.
pub const SET_KIND: &str = "document-set";
const MIB: u64 = 1024 * 1024;
/// The largest value of `sets.bytes_max`.
pub(super) const BYTES_MAX: u64 = 1024 * MIB;

/// The `[sets]` section of the connector's file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Sets {
    /// Limit on the total size of one set's files. Each worker holds one set in memory.
    pub bytes_max: u64,
}

impl Default for Sets {
    fn default() -> Self {
        Self { bytes_max: 100 * MIB }
    }
}

/// The part of a set's JSON that lists its files.
#[derive(Deserialize)]
struct Listing {
    documents: Vec<Document>,
}

#[derive(Deserialize)]
struct Document {
    #[serde(default)]
    files: Vec<File>,
}

#[derive(Debug, Deserialize)]
struct File {
    id: String,
    size: u64,
    #[serde(default)]
    media_type: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    signatures: Vec<File>,
}

/// Returns the files of a set, each followed by its signatures, and each once. The error is a reason for the
/// officer.
fn files_of(set: &[u8], bytes_max: u64) -> Result<Vec<File>, String> {
    let listing: Listing =
        serde_json::from_slice(set).map_err(|_| "Сообщение не является комплектом документов".to_owned())?;
    let mut files = Vec::new();
    for mut file in listing.documents.into_iter().flat_map(|document| document.files) {
        let signatures = std::mem::take(&mut file.signatures);
        files.push(file);
        files.extend(signatures);
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(file.id.clone()));
    let total = files.iter().fold(0_u64, |total, file| total.saturating_add(file.size));
    if total > bytes_max {
        return Err(format!(
            "Файлы комплекта занимают {} КБ, а ведомство принимает не больше {} КБ. Уменьшите их или передайте \
             комплект на бумаге",
            total.div_ceil(1024),
            bytes_max / 1024
        ));
    }
    Ok(files)
}

/// The body of a request, while it is being written.
struct Form {
    boundary: String,
    body: Vec<u8>,
}

impl Form {
    /// Starts the body with the set's JSON. The boundary derives from it, so every delivery has the same bytes.
    /// The JSON has the digest of every file, so no file can be made to contain the boundary.
    fn new(set: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        set.hash(&mut hasher);
        let boundary = format!("okno-{:016x}", hasher.finish());
        let head = "Content-Disposition: form-data; name=\"set\"\r\nContent-Type: application/json";
        Self { body: format!("--{boundary}\r\n{head}\r\n\r\n{set}").into_bytes(), boundary }
    }

    /// Starts the part of a file. The caller then appends its bytes to `body`.
    fn start_file(&mut self, file: &File) {
        let is_unsafe = |c: char| c.is_control() || matches!(c, '"' | '\\' | '/');
        let [id, name] = [&file.id, if file.name.is_empty() { &file.id } else { &file.name }]
            .map(|text| text.replace(is_unsafe, "_"));
        let media_type =
            if file.media_type.is_empty() { "application/octet-stream" } else { &file.media_type };
        let head = format!(
            "\r\n--{}\r\nContent-Disposition: form-data; name=\"{id}\"; filename=\"{name}\"\r\nContent-Type: {}\r\n\r\n",
            self.boundary,
            encoded(media_type)
        );
        self.body.extend_from_slice(head.as_bytes());
    }

    /// Returns the content type and the body.
    fn finish(mut self) -> (String, Vec<u8>) {
        self.body.extend_from_slice(format!("\r\n--{}--\r\n", self.boundary).as_bytes());
        (format!("multipart/form-data; boundary={}", self.boundary), self.body)
    }
}

/// The handler that posts sets with their files, and other messages as [`HttpsConnector`] does.
pub struct SetsConnector {
    plain: HttpsConnector,
    sets: Sets,
    client: Client,
    channel: String,
}

impl SetsConnector {
    /// Creates the connector. It reads the files of `channel`'s messages through `client`.
    pub fn new(plain: HttpsConnector, sets: Sets, client: Client, channel: &str) -> Self {
        Self { plain, sets, client, channel: channel.to_owned() }
    }

    /// Appends a file that the delivery carries to `body`. Returns false if its size is not the listed one.
    async fn fetch(
        &self,
        carried: &v1::CarriedMessage,
        file: &File,
        body: &mut Vec<u8>,
    ) -> Result<bool, CallError> {
        let request = v1::GetFileContentRequest {
            id: file.id.clone(),
            carried: Some(carried.clone()),
            ..Default::default()
        };
        let mut content = self.client.file_content(request).await?;
        if content.file().size != file.size {
            return Ok(false);
        }
        while let Some(piece) = content.next().await? {
            body.extend_from_slice(&piece.data);
        }
        Ok(true)
    }
}

impl Handler for SetsConnector {
    async fn handle(&self, message: Message, work: Work) -> Verdict {
        if message.kind != SET_KIND {
            return self.plain.handle(message, work).await;
        }
        let files = match files_of(&message.body, self.sets.bytes_max) {
            Ok(files) => files,
            Err(reason) => return Verdict::reject(reason),
        };
        let carried = v1::CarriedMessage {
            channel: self.channel.clone(),
            message_id: message.id.clone(),
            token: work.token.clone(),
        };
        let mut form = Form::new(&self.plain.outside(&work, &String::from_utf8_lossy(&message.body)));
        for file in &files {
            form.start_file(file);
            match self.fetch(&carried, file, &mut form.body).await {
                Ok(true) => {}
                Ok(false) => return Verdict::reject("Размер файла не совпадает с описью комплекта"),
                Err(error) => {
                    return Verdict::fail(format!("Не удалось прочитать файл комплекта: {}", error.reason()));
                }
            }
        }
        let (content_type, body) = form.finish();
        let outside = Message {
            id: self.plain.outside(&work, &message.id),
            key: self.plain.outside(&work, &message.key),
            body: body.into(),
            ..message.clone()
        };
        verdict_of(&message, self.plain.exchange.post_as(&outside, &content_type).await)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SET: &str = r#"{"format":1,"documents":[
        {"files":[{"id":"aa","size":3,"media_type":"image/jpeg","name":"../скан \"1\"\r\nX: y.jpg",
                   "signatures":[{"id":"bb","size":2}]}]},
        {"files":[]},
        {"files":[{"id":"aa","size":3}]}]}"#;

    #[test]
    fn each_file_and_signature_is_one_part_and_names_stay_text() {
        let files = files_of(SET.as_bytes(), 5).unwrap();
        assert_eq!(files.len(), 2);
        let mut form = Form::new("{}");
        for (file, bytes) in files.iter().zip(["one", "ok"]) {
            form.start_file(file);
            form.body.extend_from_slice(bytes.as_bytes());
        }
        let (content_type, body) = form.finish();
        let boundary = content_type.strip_prefix("multipart/form-data; boundary=").unwrap();
        assert_eq!(boundary, Form::new("{}").boundary, "a repeated delivery has the same bytes");
        assert_eq!(
            String::from_utf8(body).unwrap().replace(boundary, "B"),
            "--B\r\nContent-Disposition: form-data; name=\"set\"\r\nContent-Type: application/json\r\n\r\n{}\r\n\
             --B\r\nContent-Disposition: form-data; name=\"aa\"; filename=\".._скан _1___X: y.jpg\"\r\n\
             Content-Type: image/jpeg\r\n\r\none\r\n\
             --B\r\nContent-Disposition: form-data; name=\"bb\"; filename=\"bb\"\r\n\
             Content-Type: application/octet-stream\r\n\r\nok\r\n--B--\r\n"
        );
    }

    #[test]
    fn an_oversized_set_and_another_body_are_refused_before_any_file_is_read() {
        assert!(files_of(SET.as_bytes(), 4).unwrap_err().contains("не больше"));
        assert!(files_of(b"<xml/>", 4).unwrap_err().contains("не является комплектом"));
    }
}
