//! Attachments of outbound and inbound messages, sent either inside the message or through SMEV's FTP server.

use crate::{
    Connector, Transient, dsig,
    envelope::{Attached, Transport},
    ftp::Session,
    heavy, ids,
    receive::VerifiedMessage,
    received::Signed,
    send::Stop,
    settings::Ftp,
    xml::{self, Invalid},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use okno_client::{
    reason,
    state::{Answer, Attachment, Enclosure},
    v1,
};
use okno_connectors::{Message, Work};
use okno_mtom::Parts;
use okno_signing::{Reason, streebog256};
use roxmltree::Node;
use std::{collections::BTreeSet, time::Duration};

/// Limit on the attachments of one message. With the two envelopes and an oversized answer, this is the most
/// files that a channel body may refer to.
const ATTACHMENTS_MAX: usize = 29;
/// Reason code for parking an accepted message whose attachment could not be stored.
const ATTACHMENT_MISSING: &str = "ATTACHMENT_MISSING";
/// Maximum length of a file name, in characters.
const NAME_MAX: usize = 120;

/// Reduces a path to a safe file name.
fn safe_name(name: &str) -> String {
    let name = xml::one_line(name.rsplit(['/', '\\']).next().unwrap_or_default(), NAME_MAX).replace('>', "_");
    if name.trim_matches('.').is_empty() { "file".to_owned() } else { name }
}

/// Returns the `entry` children of an element's optional `list` child.
fn listed<'a, 'i>(node: Option<Node<'a, 'i>>, list: &'static str, entry: &'static str) -> Vec<Node<'a, 'i>> {
    node.and_then(|node| xml::child(node, list))
        .map(|list| xml::children(list, entry).collect())
        .unwrap_or_default()
}

impl Connector {
    fn session(&self, ftp: Ftp) -> Session {
        Session { ftp, io_timeout: Duration::from_millis(self.smev.answer_ms) }
    }

    /// Fetches and signs the attachments of a request, and uploads them to SMEV's FTP server if they are
    /// large.
    pub(crate) async fn enclose(
        &self,
        carried: (&Message, &Work),
        enclosures: &[Enclosure],
    ) -> Result<Vec<Attached>, Stop> {
        if enclosures.len() > ATTACHMENTS_MAX {
            return Err(Stop::Reject(format!("У запроса может быть не больше {ATTACHMENTS_MAX} вложений")));
        }
        let (mut files, mut total) = (Vec::new(), 0);
        for enclosure in enclosures {
            let (file, bytes) =
                self.fetch(carried, &enclosure.file, self.smev.kept_bytes_max - total).await?;
            total += file.size;
            let signature = if enclosure.signature.is_empty() {
                self.signer.sign_cms(&self.key, &bytes).await?
            } else {
                let most = okno_signing::contract::MAX_SIGNATURE as u64;
                let signature = self.fetch(carried, &enclosure.signature, most).await?.1;
                let signature = okno_signing::signature_der(&signature).unwrap_or(signature);
                if let Err(reason) = self.verify_detached(&bytes, &signature).await? {
                    let (name, why) = (safe_name(&enclosure.name), dsig::in_russian(reason));
                    return Err(Stop::Reject(format!("Подпись вложения {name} не принята: {why}")));
                }
                signature
            };
            files.push(Attached {
                name: safe_name(&enclosure.name),
                media_type: file.media_type,
                signature,
                transport: Transport::Within(bytes),
            });
        }
        let Some(ftp) = self.ftp.as_ref().filter(|ftp| total > ftp.from_bytes) else { return Ok(files) };
        for file in &mut files {
            let Transport::Within(bytes) = &mut file.transport else { continue };
            let bytes = Bytes::from(std::mem::take(bytes));
            let (uuid, digest) =
                (ids::fresh(jiff::Timestamp::now(), false), heavy(bytes.len(), || streebog256(&bytes)));
            self.session(ftp.clone()).put(uuid.clone(), file.name.clone(), bytes).await?;
            file.transport = Transport::Ftp { uuid, digest };
        }
        Ok(files)
    }

    /// Downloads a file that the message refers to, if it has at most `most` bytes.
    async fn fetch(
        &self,
        (message, work): (&Message, &Work),
        id: &str,
        most: u64,
    ) -> Result<(v1::FileRef, Vec<u8>), Stop> {
        let carried = v1::CarriedMessage {
            channel: self.channel.clone(),
            message_id: message.id.clone(),
            token: work.token.clone(),
        };
        let request =
            v1::GetFileContentRequest { id: id.to_owned(), carried: Some(carried), ..Default::default() };
        let mut content = match self.client.file_content(request).await {
            Err(error) if matches!(error.reason(), reason::FILE_UNKNOWN | reason::FIELD_INVALID) => {
                return Err(Stop::Reject(format!("Файла {} у офиса нет", xml::one_line(id, 64))));
            }
            content => content?,
        };
        if content.file().size > most {
            return Err(Stop::Reject("Вложения слишком велики, уменьшите их".to_owned()));
        }
        let mut bytes = Vec::new();
        while let Some(piece) = content.next().await? {
            bytes.extend_from_slice(&piece.data);
        }
        Ok((content.file().clone(), bytes))
    }

    /// Verifies a detached signature and returns the signer's name, or the reason that it is invalid.
    async fn verify_detached(
        &self,
        bytes: &[u8],
        signature: &[u8],
    ) -> Result<Result<String, Reason>, Transient> {
        match self.signer.verify_cms(bytes, signature).await {
            Ok(verified) => Ok(Ok(verified.name)),
            Err(okno_signing::Error::Refused(refusal)) => Ok(Err(refusal.reason)),
            Err(away) => Err(away.into()),
        }
    }

    /// Stores the attachments listed in a message's signed headers. The inner error means that one differs
    /// from what was signed.
    pub(crate) async fn unpack(
        &self,
        signed: Signed<'_, '_>,
        parts: &Parts,
    ) -> Result<Result<Vec<Attachment>, Invalid>, Transient> {
        let mut headers = listed(signed.provided(), "AttachmentHeaderList", "AttachmentHeader");
        headers.extend(listed(signed.provided(), "RefAttachmentHeaderList", "RefAttachmentHeader"));
        let (mut attachments, mut room) = (Vec::new(), self.smev.kept_bytes_max);
        for header in headers.iter().copied().take(ATTACHMENTS_MAX) {
            let (name, bytes) = match xml::child(header, "contentId") {
                Some(id) => match inline_content(signed, &xml::text(id), parts) {
                    Ok(bytes) => (xml::text(id), Ok(bytes)),
                    // SMEV's signature does not cover the contents, so they may have been removed in transit.
                    Err(why) => return Ok(Err(Invalid(why.to_owned()))),
                },
                None => self.by_ftp(signed, header, room).await?,
            };
            let mut attachment = Attachment {
                name: safe_name(&name),
                media_type: xml::one_line(&xml::text_of(header, "MimeType"), NAME_MAX),
                ..Attachment::default()
            };
            match bytes {
                Err(why) => why.clone_into(&mut attachment.fault),
                Ok(bytes) => {
                    room = room.saturating_sub(bytes.len() as u64);
                    if !self.store(header, &bytes, &mut attachment).await? {
                        return Ok(Err(Invalid(format!(
                            "вложение {} изменено после подписания",
                            attachment.name
                        ))));
                    }
                }
            }
            attachments.push(attachment);
        }
        if headers.len() > ATTACHMENTS_MAX {
            let fault = format!("ещё {} вложений не сохранены отдельно", headers.len() - ATTACHMENTS_MAX);
            attachments.push(Attachment { name: "…".into(), fault, ..Attachment::default() });
        }
        attachments.extend(unlisted(signed, &headers));
        Ok(Ok(attachments))
    }

    /// Also parks the message for an operator if an attachment was not stored; its envelope shows where SMEV
    /// holds the file.
    pub(crate) async fn park_if_lost(
        &self,
        incoming: VerifiedMessage<'_, '_>,
        answer: &Answer,
    ) -> Result<(), Transient> {
        let Some(lost) = answer.attachments.iter().find(|one| one.file.is_empty()) else { return Ok(()) };
        let summary = format!("Вложение {} не сохранено: {}", lost.name, lost.fault);
        let report = Answer { summary, ..answer.clone() };
        self.park(&format!("attachment:{}", incoming.id), ATTACHMENT_MISSING, report, incoming.reply).await
    }

    /// Verifies and uploads an attachment. Returns false if the bytes do not match the header's hash or
    /// signature.
    async fn store(
        &self,
        header: Node<'_, '_>,
        bytes: &[u8],
        attachment: &mut Attachment,
    ) -> Result<bool, Transient> {
        let hash = xml::child(header, "Hash").map(|hash| xml::binary(hash).unwrap_or_default());
        if hash.is_some_and(|hash| hash != heavy(bytes.len(), || streebog256(bytes))) {
            return Ok(false);
        }
        if let Some(signature) = xml::child(header, "SignaturePKCS7") {
            let signature = xml::binary(signature).unwrap_or_default();
            // Any other fault, such as a missing revocation list, only marks the file.
            match self.signer.try_verify_cms(bytes, &signature).await?.map_err(|refusal| refusal.reason) {
                Ok(verified) => attachment.signed_by = verified.name,
                Err(Reason::Mismatch) => return Ok(false),
                Err(reason) => attachment.fault = dsig::in_russian(reason),
            }
            attachment.signature = BASE64_STANDARD.encode(signature);
        }
        attachment.size = bytes.len() as u64;
        match self.upload(bytes).await? {
            Ok(file) => attachment.file = file,
            Err(reason) => attachment.fault = format!("файл не принят на хранение ({reason})"),
        }
        Ok(true)
    }

    /// Downloads the file that a header refers to from SMEV's FTP server, and returns its name and bytes.
    async fn by_ftp(
        &self,
        signed: Signed<'_, '_>,
        header: Node<'_, '_>,
        most: u64,
    ) -> Result<(String, Result<Bytes, &'static str>), Transient> {
        let uuid = xml::text_of(header, "uuid");
        let places = listed(Some(signed.element), "FSAttachmentsList", "FSAttachment");
        let Some(place) = places.into_iter().find(|place| xml::text_of(*place, "uuid") == uuid) else {
            return Ok((xml::text_of(header, "FileName"), Err("СМЭВ не сообщил, где лежит файл")));
        };
        let Some(ftp) = &self.ftp else {
            return Err(Transient("Пришёл файл через FTP, а раздела [ftp] в настройках нет".to_owned()));
        };
        let login = Ftp {
            user: xml::text_of(place, "UserName"),
            password: xml::text_of(place, "Password"),
            ..ftp.clone()
        };
        let path = xml::text_of(place, "FileName");
        Ok((path.clone(), self.session(login).get(uuid, path, most).await?))
    }
}

/// Describes the first file in the message that no signed header lists. Anyone could have added it, so it is not
/// stored with the answer.
fn unlisted(signed: Signed<'_, '_>, headers: &[Node<'_, '_>]) -> Option<Attachment> {
    let known: BTreeSet<String> = headers.iter().map(|header| xml::text_of(*header, "contentId")).collect();
    let contents = listed(Some(signed.holder), "AttachmentContentList", "AttachmentContent");
    let id =
        contents.into_iter().map(|content| xml::text_of(content, "Id")).find(|id| !known.contains(id))?;
    let fault = "файл не указан в подписанной части сообщения".to_owned();
    Some(Attachment { name: safe_name(&id), fault, ..Attachment::default() })
}

/// Returns the bytes of an attachment inside the message, from base64 or an MTOM part.
fn inline_content(signed: Signed<'_, '_>, id: &str, parts: &Parts) -> Result<Bytes, &'static str> {
    let contents = listed(Some(signed.holder), "AttachmentContentList", "AttachmentContent");
    let mut named = contents.into_iter().filter(|content| xml::text_of(*content, "Id") == id);
    let (content, None) = (named.next(), named.next()) else {
        return Err("в сообщении два файла с одним именем");
    };
    let missing = "содержимого файла нет в сообщении";
    let content = content.and_then(|content| xml::child(content, "Content")).ok_or(missing)?;
    match xml::child(content, "Include") {
        Some(include) => include.attribute("href").and_then(|href| parts.part(href)).cloned().ok_or(missing),
        None => heavy(content.range().len(), || xml::binary(content))
            .map(Bytes::from)
            .map_err(|_| "содержимое файла испорчено"),
    }
}
