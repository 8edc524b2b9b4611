//! Serialises an answer as a channel message body. If it exceeds 64 KiB, the envelopes are moved into files,
//! and then the answer itself if necessary.

use crate::{Connector, Transient, http::Reply};
use bytes::Bytes;
use okno_client::reason;
use okno_client::state::{Answer, Raw};
use okno_connectors::message::BODY_BYTES_MAX;

/// Bytes retained of an envelope that the cluster refuses as a file. JSON may need six bytes for each.
const BEGINNING_MAX: usize = 4_000;

/// A channel message body, with the ids of the uploaded files that it refers to.
pub struct StoredBody {
    pub body: Bytes,
    pub files: Vec<String>,
}

fn json(answer: &Answer) -> Result<Vec<u8>, Transient> {
    serde_json::to_vec(answer).map_err(|error| Transient(error.to_string()))
}

fn as_text(bytes: &[u8]) -> Option<String> {
    (bytes.len() <= BODY_BYTES_MAX).then(|| std::str::from_utf8(bytes).ok()).flatten().map(str::to_owned)
}

impl Connector {
    /// Uploads bytes as a file and returns its id. The inner error is the reason code of a permanent refusal.
    pub(crate) async fn upload(&self, bytes: &[u8]) -> Result<Result<String, String>, Transient> {
        // Upload without a file name, because the cluster refuses content that is no document under a
        // document's name.
        match self.client.upload_file("", "", bytes).await {
            Ok(file) => Ok(Ok(file.id)),
            Err(error)
                if matches!(
                    error.reason(),
                    reason::FILE_REFUSED
                        | reason::FILE_TOO_LARGE
                        | reason::FILE_INFECTED
                        | reason::FILE_NOT_SCANNED
                ) =>
            {
                Ok(Err(error.reason().to_owned()))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Builds the body for an answer, with the envelope received and, for an inbound request, the response
    /// `sent`.
    pub(crate) async fn to_body(
        &self,
        mut answer: Answer,
        received_reply: Option<&Reply>,
        sent: &[u8],
    ) -> Result<StoredBody, Transient> {
        let received = received_reply.map_or(&[][..], |reply| &reply.body);
        let texts = as_text(received).zip(as_text(sent));
        let as_texts = texts.is_some();
        let (received_text, sent_text) = texts.unwrap_or_default();
        answer.received = Raw {
            text: received_text,
            file: String::new(),
            size: received_reply.map_or(0, |reply| reply.size),
            content_type: received_reply.map(|reply| reply.content_type.clone()).unwrap_or_default(),
        };
        answer.sent = Raw { text: sent_text, size: sent.len() as u64, ..Raw::default() };
        let mut body = json(&answer)?;
        if !as_texts || body.len() > BODY_BYTES_MAX {
            self.move_to_file(&mut answer.received, received).await?;
            self.move_to_file(&mut answer.sent, sent).await?;
            body = json(&answer)?;
        }
        let named =
            answer.attachments.iter().map(|one| &one.file).chain([&answer.received.file, &answer.sent.file]);
        let mut files: Vec<String> = named.filter(|id| !id.is_empty()).cloned().collect();
        if body.len() > BODY_BYTES_MAX {
            let whole = self
                .upload(&body)
                .await?
                .map_err(|reason| Transient(format!("Ответ не сохранён как файл: {reason}")))?;
            files.push(whole.clone());
            let Answer { outcome, summary, more, signed_by, test, message_id, answer_id, .. } = answer;
            body = json(&Answer {
                outcome,
                summary,
                more,
                signed_by,
                test,
                message_id,
                answer_id,
                whole,
                ..Answer::default()
            })?;
        }
        Ok(StoredBody { body: body.into(), files })
    }

    async fn move_to_file(&self, raw: &mut Raw, bytes: &[u8]) -> Result<(), Transient> {
        if bytes.is_empty() {
            return Ok(());
        }
        match self.upload(bytes).await? {
            Ok(file) => (raw.text, raw.file) = (String::new(), file),
            Err(reason) => {
                tracing::error!(
                    reason,
                    bytes = bytes.len(),
                    "the cluster takes an envelope as no file: its beginning is kept"
                );
                raw.text = String::from_utf8_lossy(&bytes[..bytes.len().min(BEGINNING_MAX)]).into_owned();
            }
        }
        Ok(())
    }
}
