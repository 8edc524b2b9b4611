//! Builds outbound SMEV messages: the signed element of each operation and the SOAP envelope around it.

use crate::{
    dsig,
    xml::{self, Invalid, escaped},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use jiff::Timestamp;

pub const SOAP: &str = "http://schemas.xmlsoap.org/soap/envelope/";
/// The common prefix of SMEV's own XML namespaces.
pub const TYPES: &str = "urn://x-artefacts-smev-gov-ru/services/message-exchange/types/";

/// Builds operations, using the settings common to all of a connector's envelopes.
#[derive(Debug, Clone, Copy)]
pub struct Writer<'a> {
    /// The version of SMEV's namespaces, such as `1.3`.
    pub version: &'a str,
    /// The `NodeID` of this system; empty if it has only one node.
    pub node_id: &'a str,
}

/// An operation that lacks its signature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unsigned {
    /// The operation's name, such as `SendRequest`.
    pub operation: &'static str,
    version: String,
    /// The element to sign, which declares all its namespaces.
    element: String,
    /// The attachment contents, placed between the element and the signature.
    contents: String,
}

/// An outbound request to an authority.
#[derive(Debug, Clone, Default)]
pub struct Request<'a> {
    pub id: &'a str,
    /// The primary content: the XML of one element.
    pub content: &'a str,
    /// The XML of an officer's `ds:Signature` over `content`, or empty if there is none.
    pub personal_signature: &'a str,
    pub attachments: &'a [Attached],
    pub end_of_life: Option<Timestamp>,
    pub test: bool,
}

/// A file that goes with a request.
#[derive(Debug, Clone)]
pub struct Attached {
    pub name: String,
    pub media_type: String,
    /// A detached CMS signature over the file.
    pub signature: Vec<u8>,
    pub transport: Transport,
}

/// The method by which an attachment is sent: inside the message, or through FTP.
#[derive(Debug, Clone)]
pub enum Transport {
    Within(Vec<u8>),
    /// The file is stored in the folder `uuid` on SMEV's FTP server.
    Ftp {
        uuid: String,
        digest: [u8; 32],
    },
}

/// Okno's response to an inbound request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// The primary content: the XML of one element.
    Content(String),
    /// A rejection, with one of SMEV's four reason codes (such as `NO_DATA`) and a description.
    Rejected(&'static str, String),
}

/// SMEV's queues for one system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Queue {
    Responses,
    Requests,
    Statuses,
}

impl Queue {
    pub const fn operation(self) -> &'static str {
        match self {
            Self::Responses => "GetResponse",
            Self::Requests => "GetRequest",
            Self::Statuses => "GetStatus",
        }
    }
}

fn element(name: &str, text: &str) -> String {
    wrap(name, &escaped(text))
}

/// Wraps XML in an element, or returns an empty string if the XML is empty.
fn wrap(name: &str, xml: &str) -> String {
    if xml.is_empty() { String::new() } else { format!("<{name}>{xml}</{name}>") }
}

impl Writer<'_> {
    fn unsigned(&self, operation: &'static str, (name, attributes): (&str, &str), inner: &str) -> Unsigned {
        let declarations = declarations(self.version);
        Unsigned {
            operation,
            version: self.version.to_owned(),
            element: format!("<{name} {declarations} {attributes}>{inner}</{name}>"),
            contents: String::new(),
        }
    }

    pub fn request(&self, request: &Request<'_>) -> Unsigned {
        let (mut headers, mut references, mut contents) = (String::new(), String::new(), String::new());
        for (file, place) in request.attachments.iter().zip(1..) {
            let described = element("b:MimeType", &file.media_type)
                + &element("b:SignaturePKCS7", &BASE64_STANDARD.encode(&file.signature));
            match &file.transport {
                Transport::Within(bytes) => {
                    let id = content_id(place, &file.name);
                    headers += &wrap("b:AttachmentHeader", &(element("b:contentId", &id) + &described));
                    let content =
                        format!("<b:Id>{id}</b:Id><b:Content>{}</b:Content>", BASE64_STANDARD.encode(bytes));
                    contents += &wrap("b:AttachmentContent", &content);
                }
                Transport::Ftp { uuid, digest } => {
                    // An attachment header has a `FileName` element only from SMEV version 1.3 on.
                    let name = if self.version < "1.3" { "" } else { &file.name };
                    let hash = element("b:Hash", &BASE64_STANDARD.encode(digest));
                    let inner =
                        [element("b:uuid", uuid), element("b:FileName", name), hash, described].concat();
                    references += &wrap("b:RefAttachmentHeader", &inner);
                }
            }
        }
        let inner = [
            element("t:MessageID", request.id),
            element("t:NodeID", self.node_id),
            element("t:EOL", &request.end_of_life.map(|at| format!("{at:.3}")).unwrap_or_default()),
            wrap("b:MessagePrimaryContent", request.content),
            wrap("t:PersonalSignature", request.personal_signature),
            wrap("b:AttachmentHeaderList", &headers),
            wrap("b:RefAttachmentHeaderList", &references),
            if request.test { "<t:TestMessage/>".to_owned() } else { String::new() },
        ];
        let signed = ("t:SenderProvidedRequestData", r#"Id="SIGNED_BY_CONSUMER""#);
        Unsigned {
            contents: wrap("b:AttachmentContentList", &contents),
            ..self.unsigned("SendRequest", signed, &inner.concat())
        }
    }

    /// Builds a `SendResponse`. `to` is the request's `ReplyTo`.
    pub fn response(&self, id: &str, to: &str, response: &Response) -> Unsigned {
        let content_xml = match response {
            Response::Content(content) => wrap("b:MessagePrimaryContent", content),
            Response::Rejected(code, description) => {
                // Implementations disagree on how `>` is digested.
                let description = element("t:RejectionReasonDescription", &description.replace('>', " "));
                wrap("t:RequestRejected", &(element("t:RejectionReasonCode", code) + &description))
            }
        };
        let inner = [element("t:MessageID", id), element("t:To", to), content_xml].concat();
        self.unsigned("SendResponse", ("t:SenderProvidedResponseData", r#"Id="SIGNED_BY_PROVIDER""#), &inner)
    }

    /// Builds the operation that fetches the next message from `queue`, whatever its data kind.
    pub fn get(&self, queue: Queue, now: Timestamp) -> Unsigned {
        let (now, id) = (format!("{now:.3}"), r#"Id="SIGNED_BY_CALLER""#);
        if queue == Queue::Statuses {
            return self.unsigned(queue.operation(), ("b:Timestamp", id), &now);
        }
        let inner = element("b:Timestamp", &now) + &element("b:NodeID", self.node_id);
        self.unsigned(queue.operation(), ("b:MessageTypeSelector", id), &inner)
    }

    pub fn ack(&self, id: &str, accepted: bool) -> Unsigned {
        let attributes = format!(r#"Id="SIGNED_BY_CALLER" accepted="{accepted}""#);
        self.unsigned("Ack", ("b:AckTargetMessage", &attributes), &escaped(id))
    }
}

fn declarations(version: &str) -> String {
    format!(r#"xmlns:t="{TYPES}{version}" xmlns:b="{TYPES}basic/{version}""#)
}

/// Builds an `xs:ID` that preserves as much of the file name as possible, because an inline attachment's
/// header has no name field.
fn content_id(place: u32, name: &str) -> String {
    let fits =
        |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-' | 'А'..='я' | 'Ё' | 'ё');
    format!(
        "_{place}_{}",
        name.chars().map(|letter| if fits(letter) { letter } else { '_' }).collect::<String>()
    )
}

impl Unsigned {
    /// Returns the size of the element to sign, in bytes.
    pub fn size(&self) -> usize {
        self.element.len()
    }

    /// Returns the canonical `SignedInfo` for the signer to sign.
    pub fn signed_info(&self) -> Result<String, Invalid> {
        dsig::signed_info(xml::parse(self.element.as_bytes())?.root_element())
    }

    /// Returns the complete SOAP envelope. `signature` is the XML of the system's `ds:Signature`.
    pub fn sealed(&self, signature: &str) -> String {
        let Self { operation, version, element, contents } = self;
        format!(
            "<soap:Envelope xmlns:soap=\"{SOAP}\"><soap:Body><t:{operation}Request {}>{element}{contents}\
             <t:CallerInformationSystemSignature>{signature}</t:CallerInformationSystemSignature>\
             </t:{operation}Request></soap:Body></soap:Envelope>",
            declarations(version)
        )
    }
}
