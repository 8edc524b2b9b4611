//! A queued message and the signed envelope in which it is delivered, either genuine or forged.

use crate::control::{FileTransport, Forgery};
use crate::gost::{self, Key, Keys};
use crate::smev::{Reply, Version, mtom};
use crate::xml::{escape, now};
use crate::{dsig, ftp};
use std::sync::Arc;
use std::time::Duration;

const HUGE_BYTES: usize = 50_000_000;
/// The marker text inserted into an altered message, so that tests can search for it.
pub const FORGED: &str = "ПОДДЕЛКА";
/// From the start of the Gregorian calendar to 1970, in 100 ns.
const GREGORIAN: i128 = 0x01b2_1dd2_1381_4000;

/// A new lower-case UUID of version 1.
pub fn new_id() -> String {
    let ticks = u64::try_from(jiff::Timestamp::now().as_nanosecond() / 100 + GREGORIAN).unwrap_or_default();
    uuid::Builder::from_gregorian_timestamp(ticks, rand::random(), &rand::random()).into_uuid().to_string()
}

/// When an id was made. `None`: it is no lower-case UUID of version 1.
pub fn made_at(id: &str) -> Option<jiff::Timestamp> {
    let uuid = uuid::Uuid::try_parse(id).ok()?;
    if uuid.get_version_num() != 1 || uuid.get_variant() != uuid::Variant::RFC4122 || uuid.to_string() != id {
        return None;
    }
    let (ticks, _) = uuid.get_timestamp()?.to_gregorian();
    jiff::Timestamp::from_nanosecond((i128::from(ticks) - GREGORIAN) * 100).ok()
}

/// The content of a message.
#[derive(Clone, Debug)]
pub enum Payload {
    /// Primary content of an answer.
    Data(String),
    Rejected(&'static str, String),
    Status(i32, String),
    /// SMEV's own status: its category, and the description of a fault if there is one.
    Smev(&'static str, String),
    /// Primary content of a request to us.
    Request(String),
}

/// A file that goes with a message.
#[derive(Clone, Debug)]
pub struct File {
    pub way: FileTransport,
    /// The name of the file's folder in the file store, which is also the folder's password.
    pub uuid: String,
    pub bytes: Arc<Vec<u8>>,
}

impl File {
    /// A provider's own file.
    pub fn of(bytes: Vec<u8>) -> Self {
        Self { way: FileTransport::Mtom, uuid: new_id(), bytes: Arc::new(bytes) }
    }

    /// Returns the name and the media type, which follow from the content.
    pub fn name_and_type(&self) -> (&'static str, &'static str) {
        if self.bytes.starts_with(b"PK") {
            ("attachment.zip", "application/zip")
        } else {
            (Self::NAME, "text/plain")
        }
    }

    pub const NAME: &str = "attachment.txt";

    /// Generates a file of repeated digits 0 to 9, so that the recipient can check that it is intact.
    pub fn made_up(way: FileTransport, length: usize) -> Self {
        let mut bytes = b"0123456789".repeat(length.div_ceil(10));
        bytes.truncate(length);
        Self { way, uuid: new_id(), bytes: Arc::new(bytes) }
    }
}

#[derive(Clone, Debug)]
pub struct Message {
    pub id: String,
    /// The request that it answers; empty for a request.
    pub original: String,
    /// Namespace and name of the request's root element.
    pub kind: (String, String),
    pub sent: String,
    pub payload: Payload,
    pub lie: Option<Forgery>,
    pub file: Option<File>,
    /// The message is redelivered once after being acknowledged.
    pub repeats: bool,
}

impl Message {
    pub fn new(original: &str, kind: &(String, String), payload: Payload) -> Self {
        let (original, kind) = (original.to_owned(), kind.clone());
        Self { id: new_id(), original, kind, sent: now(), payload, lie: None, file: None, repeats: false }
    }

    /// Returns the extra time allowed for acknowledging a large message: one second per 2 MB.
    pub fn ack_grace(&self) -> Duration {
        let file = self.file.as_ref().map_or(0, |file| file.bytes.len());
        let bytes = if self.lie == Some(Forgery::Huge) { HUGE_BYTES } else { file };
        Duration::from_millis(bytes as u64 / 2_000)
    }

    /// Returns the value that a response to this request must give as `To`.
    pub fn reply_to(id: &str) -> String {
        gost::encode_base64(format!("{{\"mid\":\"{id}\"}}").as_bytes())
    }

    /// Returns a forged copy with a new id.
    pub fn falsified(&self, lie: Forgery) -> Self {
        let mut copy = Self { id: new_id(), lie: Some(lie), repeats: false, ..self.clone() };
        match (lie, &mut copy.payload) {
            (Forgery::ChangedPart | Forgery::MissingPart | Forgery::PartTwice | Forgery::ForgedFile, _) => {
                copy.file = Some(File::made_up(FileTransport::Mtom, 1_000));
            }
            (Forgery::Unasked, _) => copy.original = new_id(),
            (Forgery::UnknownVersion, Payload::Data(xml) | Payload::Request(xml)) => {
                let version = self.kind.0.rsplit('/').next().unwrap_or_default();
                *xml = xml.replace(&format!("/{version}\""), "/99.0.0\"");
            }
            _ => {}
        }
        copy
    }

    fn status(&self, category: &str, fault: &str) -> String {
        let fault = match escape(&fault.chars().take(500).collect::<String>()) {
            text if text.is_empty() => text,
            text => format!(
                "<StatusDetails>{text}</StatusDetails><SmevFault><b:Code>InvalidContent</b:Code>\
                 <b:Description>SMEV-403: {text}</b:Description></SmevFault>"
            ),
        };
        format!(
            "<AsyncProcessingStatus><OriginalMessageId>{}</OriginalMessageId><StatusCategory>{category}</StatusCategory>\
             {fault}</AsyncProcessingStatus>",
            self.original
        )
    }

    fn content(&self, keys: &Keys) -> anyhow::Result<String> {
        Ok(match &self.payload {
            Payload::Data(xml) | Payload::Request(xml) => {
                format!("<b:MessagePrimaryContent>{xml}</b:MessagePrimaryContent>{}", self.file_header(keys)?)
            }
            Payload::Rejected(code, why) => format!(
                "<RequestRejected><RejectionReasonCode>{code}</RejectionReasonCode>\
                 <RejectionReasonDescription>{}</RejectionReasonDescription></RequestRejected>",
                escape(why)
            ),
            Payload::Status(code, why) => format!(
                "<RequestStatus><StatusCode>{code}</StatusCode><StatusDescription>{}</StatusDescription></RequestStatus>",
                escape(why)
            ),
            Payload::Smev(category, fault) => self.status(category, fault),
        })
    }

    fn file_header(&self, keys: &Keys) -> anyhow::Result<String> {
        let Some(file) = &self.file else { return Ok(String::new()) };
        let signature = gost::encode_base64(&keys.provider.sign_detached(&file.bytes)?);
        let (name, media_type) = file.name_and_type();
        let tail =
            format!("<b:MimeType>{media_type}</b:MimeType><b:SignaturePKCS7>{signature}</b:SignaturePKCS7>");
        Ok(match file.way {
            FileTransport::Ftp => format!(
                "<b:RefAttachmentHeaderList><b:RefAttachmentHeader><b:uuid>{}</b:uuid><b:Hash>{}</b:Hash>{tail}\
                 </b:RefAttachmentHeader></b:RefAttachmentHeaderList>",
                file.uuid,
                gost::encode_base64(&gost::digest(&file.bytes)?),
            ),
            FileTransport::Inline | FileTransport::Mtom => format!(
                "<b:AttachmentHeaderList><b:AttachmentHeader><b:contentId>{name}</b:contentId>{tail}\
                 </b:AttachmentHeader></b:AttachmentHeaderList>"
            ),
        })
    }

    /// The element that SMEV signs, as a document of its own.
    fn signed_part(&self, version: Version, keys: &Keys) -> anyhow::Result<String> {
        let Self { id, original, sent, .. } = self;
        let (spaces, content) = (version.declarations(), self.content(keys)?);
        let request = matches!(self.payload, Payload::Request(_));
        let data = if request {
            format!(
                "<SenderProvidedRequestData {spaces} Id=\"SIGNED_BY_CONSUMER\"><MessageID>{id}</MessageID>{content}\
                 </SenderProvidedRequestData>"
            )
        } else {
            format!(
                "<SenderProvidedResponseData {spaces} Id=\"SIGNED_BY_PROVIDER\"><MessageID>{id}</MessageID>\
                 <To>{}</To>{content}</SenderProvidedResponseData>",
                Self::reply_to(original)
            )
        };
        let sender = match self.payload {
            Payload::Smev(..) => String::new(),
            _ => format!(
                "<SenderInformationSystemSignature>{}</SenderInformationSystemSignature>",
                dsig::sign(&data, &keys.provider)?
            ),
        };
        let stored = self.file.as_ref().filter(|file| file.way == FileTransport::Ftp).map(|File { uuid, .. }| {
            format!(
                "<b:FSAttachmentsList><b:FSAttachment><b:uuid>{uuid}</b:uuid><b:UserName>{}</b:UserName>\
                 <b:Password>{uuid}</b:Password><b:FileName>/{}</b:FileName></b:FSAttachment></b:FSAttachmentsList>",
                ftp::READER,
                File::NAME
            )
        });
        let middle = format!(
            "{data}<MessageMetadata><MessageId>{id}</MessageId><MessageType>{}</MessageType>\
             <Sender><Mnemonic>TRIAL01</Mnemonic><HumanReadableName>Учебное ведомство</HumanReadableName></Sender>\
             <SendingTimestamp>{sent}</SendingTimestamp><DeliveryTimestamp>{}</DeliveryTimestamp>\
             <Status>messageIsDelivered</Status></MessageMetadata>{}",
            if request { "REQUEST" } else { "RESPONSE" },
            now(),
            stored.unwrap_or_default(),
        );
        Ok(if request {
            let to = Self::reply_to(id);
            format!(
                "<Request {spaces} Id=\"SIGNED_BY_SMEV\">{middle}<ReplyTo>{to}</ReplyTo>{sender}</Request>"
            )
        } else {
            format!(
                "<Response {spaces} Id=\"SIGNED_BY_SMEV\"><OriginalMessageId>{original}</OriginalMessageId>\
                 {middle}{sender}</Response>"
            )
        })
    }

    /// The answer to `GetStatus`.
    pub fn deliver_status(&self, version: Version, keys: &Keys, smev: &Key) -> anyhow::Result<Reply> {
        let (spaces, content) = (version.declarations(), self.content(keys)?);
        let data = format!(
            "<AsyncProcessingStatusData {spaces} Id=\"SIGNED_BY_SMEV\">{content}</AsyncProcessingStatusData>"
        );
        Ok(Reply::soap(&format!(
            "<GetStatusResponse {spaces}><SmevAsyncProcessingMessage>{data}<SMEVSignature>{}</SMEVSignature>\
             </SmevAsyncProcessingMessage></GetStatusResponse>",
            dsig::sign(&data, smev)?
        )))
    }

    /// Builds the response to `GetResponse` or `GetRequest`. `entity` is the emulator's own URL, for a forged
    /// external entity.
    pub fn deliver(&self, version: Version, keys: &Keys, smev: &Key, entity: &str) -> anyhow::Result<Reply> {
        let honest = self.signed_part(version, keys)?;
        let key = match self.lie {
            Some(Forgery::ForeignCertificate) => &keys.foreign,
            Some(Forgery::ExpiredCertificate) => &keys.expired,
            Some(Forgery::RevokedCertificate) => &keys.withdrawn,
            Some(Forgery::OtherSigner) => &keys.provider,
            _ => smev,
        };
        let decoy = "<d:Decoy xmlns:d=\"urn:okno:emulator\" Id=\"DECOY\">1</d:Decoy>";
        let (header, signed) = match self.lie {
            Some(Forgery::WrongElement) => (format!("<soap:Header>{decoy}</soap:Header>"), decoy),
            Some(Forgery::Wrapped) => (format!("<soap:Header>{honest}</soap:Header>"), honest.as_str()),
            _ => (String::new(), honest.as_str()),
        };
        let signature = match self.lie {
            Some(Forgery::Unsigned) => String::new(),
            _ => format!("<SMEVSignature>{}</SMEVSignature>", dsig::sign(signed, key)?),
        };
        let (doctype, mut delivered) = match self.lie {
            Some(Forgery::ChangedBody | Forgery::WrongElement | Forgery::Wrapped) => {
                (String::new(), tamper(&honest, FORGED))
            }
            Some(Forgery::XmlBomb) => (bomb(), tamper(&honest, "&e9;")),
            Some(Forgery::ExternalEntity) => (
                format!("<!DOCTYPE soap:Envelope [<!ENTITY e SYSTEM \"{entity}\">]>"),
                tamper(&honest, "&e;"),
            ),
            // Whitespace between elements is not signed, so the signature stays valid and 50 MB are cheap to
            // generate.
            Some(Forgery::Huge) => {
                let (head, tail) = honest.split_at(honest.rfind("</").unwrap_or(0));
                (String::new(), [head, &" ".repeat(HUGE_BYTES), tail].concat())
            }
            _ => (String::new(), honest),
        };
        let mut parts = Vec::new();
        let attachments = self.file.as_ref().and_then(|file| self.enclose(file, &mut delivered, &mut parts));
        let word = if matches!(self.payload, Payload::Request(_)) { "Request" } else { "Response" };
        let body = format!(
            "<Get{word}Response {}><{word}Message>{delivered}{}{signature}</{word}Message></Get{word}Response>",
            version.declarations(),
            attachments.unwrap_or_default(),
        );
        Ok(Reply { fault: false, xml: doctype + &Reply::envelope(&header, &body), parts })
    }

    /// Returns the list with the file's content, unless it goes by FTP. As in SMEV, the file and its signature
    /// become `parts` after signing, unless the file is inline.
    fn enclose(
        &self,
        file: &File,
        signed: &mut String,
        parts: &mut Vec<(String, Vec<u8>)>,
    ) -> Option<String> {
        let (signature_id, signature_include) = mtom::reference();
        if file.way != FileTransport::Inline
            && let Some((head, rest)) = signed.split_once("<b:SignaturePKCS7>")
            && let Some((signature, tail)) = rest.split_once('<')
        {
            let mut signature = gost::decode_base64(signature).unwrap_or_default();
            *signed = format!("{head}<b:SignaturePKCS7>{signature_include}<{tail}");
            if self.lie == Some(Forgery::ChangedPart) {
                signature.push(0);
            }
            if self.lie != Some(Forgery::MissingPart) {
                parts.push((signature_id, signature));
            }
        }
        let content = match file.way {
            FileTransport::Ftp => return None,
            FileTransport::Inline => gost::encode_base64(&file.bytes),
            FileTransport::Mtom if self.lie == Some(Forgery::PartTwice) => signature_include,
            FileTransport::Mtom => {
                let (id, include) = mtom::reference();
                let forged = if self.lie == Some(Forgery::ForgedFile) { FORGED } else { "" };
                parts.push((id, [forged.as_bytes(), file.bytes.as_slice()].concat()));
                include
            }
        };
        Some(format!(
            "<b:AttachmentContentList><b:AttachmentContent><b:Id>{}</b:Id><b:Content>{content}</b:Content>\
             </b:AttachmentContent></b:AttachmentContentList>",
            file.name_and_type().0
        ))
    }
}

/// Inserts `word` where an officer would see it, keeping the message well-formed.
fn tamper(signed: &str, word: &str) -> String {
    let places = [" purpose=\"", " НаимЮЛПолн=\"", " Фамилия=\"", "<HumanReadableName>"];
    let place = places.into_iter().find(|place| signed.contains(place)).unwrap_or_default();
    signed.replacen(place, &format!("{place}{word} "), 1)
}

/// Returns a DOCTYPE with nested entities, the last of which expands to 3 GB.
fn bomb() -> String {
    let entities = (1..=9).map(|n| format!("<!ENTITY e{n} \"{}\">", format!("&e{};", n - 1).repeat(10)));
    format!("<!DOCTYPE soap:Envelope [<!ENTITY e0 \"lol\">{}]>", entities.collect::<String>())
}
