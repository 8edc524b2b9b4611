//! Builds outbound SMEV messages: the signed element of each operation and the SOAP envelope around it.

use crate::{
    dsig,
    xml::{self, Invalid, escaped},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use jiff::Timestamp;
use okno_data_kinds::Envelope;

pub const SOAP: &str = "http://schemas.xmlsoap.org/soap/envelope/";
/// The common prefix of SMEV's own XML namespaces.
pub const TYPES: &str = "urn://x-artefacts-smev-gov-ru/services/message-exchange/types/";
/// The name of a request's routing, which has its own signature but is no operation.
const ROUTING: &str = "Routing";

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
    /// The signed routing, placed after the signature.
    routing: String,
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
    pub package: Option<&'a Package>,
    /// The optional elements that the request's kind fills in.
    pub options: Option<&'a Envelope>,
    /// The XML of the signed `Routing`, or empty if there is none.
    pub routing: &'a str,
    pub end_of_life: Option<Timestamp>,
    pub test: bool,
}

/// A ZIP archive of documents that a kind has generated, and of their signatures.
#[derive(Debug, Clone)]
pub struct Package {
    pub file: Attached,
    /// The name and the namespace of each document.
    pub entries: Vec<(String, String)>,
}

/// A file that goes with a message.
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
    /// A provider's status, with its code and description.
    Status(i32, String),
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
            routing: String::new(),
        }
    }

    /// Returns true if the version has `Routing`, and the names, namespaces and archives of attachments.
    pub fn is_extended(&self) -> bool {
        self.version >= "1.3"
    }

    /// Returns the lists of the attachments' headers, and the list of their contents.
    fn attachments(
        &self,
        files: &[Attached],
        package: Option<&Package>,
        options: &Envelope,
    ) -> (String, String) {
        let (mut headers, mut references, mut contents) = (String::new(), String::new(), String::new());
        let extended = |xml: String| if self.is_extended() { xml } else { String::new() };
        let packed = package.map(|package| {
            let entries =
                package.entries.iter().filter(|_| options.lists_archive).map(|(name, namespace)| {
                    wrap("b:File", &(element("b:Name", name) + &element("b:NamespaceUri", namespace)))
                });
            (&package.file, wrap("b:Archive", &entries.collect::<String>()))
        });
        let all = packed.into_iter().chain(files.iter().map(|file| (file, String::new())));
        for ((file, archive), place) in all.zip(1..) {
            let namespace = extended(element("b:NamespaceUri", &options.files_namespace));
            let described = element("b:MimeType", &file.media_type)
                + &element("b:SignaturePKCS7", &BASE64_STANDARD.encode(&file.signature))
                + &extended(archive);
            match &file.transport {
                Transport::Within(bytes) => {
                    let id = content_id(place, &file.name);
                    let inner = [element("b:contentId", &id), namespace, described].concat();
                    headers += &wrap("b:AttachmentHeader", &inner);
                    let content =
                        format!("<b:Id>{id}</b:Id><b:Content>{}</b:Content>", BASE64_STANDARD.encode(bytes));
                    contents += &wrap("b:AttachmentContent", &content);
                }
                Transport::Ftp { uuid, digest } => {
                    let name = extended(element("b:FileName", &file.name));
                    let hash = element("b:Hash", &BASE64_STANDARD.encode(digest));
                    let inner = [element("b:uuid", uuid), name, namespace, hash, described].concat();
                    references += &wrap("b:RefAttachmentHeader", &inner);
                }
            }
        }
        (
            wrap("b:AttachmentHeaderList", &headers) + &wrap("b:RefAttachmentHeaderList", &references),
            wrap("b:AttachmentContentList", &contents),
        )
    }

    pub fn request(&self, request: &Request<'_>) -> Unsigned {
        let none = Envelope::default();
        let options = request.options.unwrap_or(&none);
        let (headers, contents) = self.attachments(request.attachments, request.package, options);
        let inner = [
            element("t:MessageID", request.id),
            element("t:ReferenceMessageID", &options.reference),
            element("t:TransactionCode", &options.transaction_code),
            element("t:NodeID", self.node_id),
            element("t:EOL", &request.end_of_life.map(|at| format!("{at:.3}")).unwrap_or_default()),
            wrap("b:MessagePrimaryContent", request.content),
            wrap("t:PersonalSignature", request.personal_signature),
            headers,
            wrap("t:BusinessProcessMetadata", &options.process),
            if request.test { "<t:TestMessage/>".to_owned() } else { String::new() },
        ];
        let signed = ("t:SenderProvidedRequestData", r#"Id="SIGNED_BY_CONSUMER""#);
        let routing = request.routing.to_owned();
        Unsigned { contents, routing, ..self.unsigned("SendRequest", signed, &inner.concat()) }
    }

    /// Builds the routing of the request with this id, if `options` name recipients. Sealing it yields the `Routing`
    /// element for [`Request::routing`].
    pub fn routing(&self, id: &str, options: &Envelope) -> Option<Unsigned> {
        let list = |name: &str, values: &[String]| -> String {
            values.iter().map(|value| element(name, value)).collect()
        };
        let routes = wrap("r:DynamicRouting", &list("r:DynamicValue", &options.recipients))
            + &wrap("r:IdentifierRouting", &list("r:IdentifierValue", &options.identifiers));
        (!routes.is_empty()).then(|| {
            let attributes = format!(r#"xmlns:r="{TYPES}routing/{}" Id="SIGNED_ROUTING""#, self.version);
            let inner = element("r:MessageID", id) + &routes;
            self.unsigned(ROUTING, ("r:RoutingInformation", &attributes), &inner)
        })
    }

    /// Builds a `SendResponse` without files. `to` is the request's `ReplyTo`.
    pub fn response(&self, id: &str, to: &str, response: &Response) -> Unsigned {
        self.response_with(id, to, response, None, &Envelope::default())
    }

    /// Builds a `SendResponse` like [`Self::response`]. The package goes only with primary content.
    pub fn response_with(
        &self,
        id: &str,
        to: &str,
        response: &Response,
        package: Option<&Package>,
        options: &Envelope,
    ) -> Unsigned {
        let package = package.filter(|_| matches!(response, Response::Content(_)));
        let (headers, contents) = self.attachments(&[], package, options);
        // Implementations disagree on how `>` is digested.
        let described =
            |name: &str, text: &str| format!("<{name}>{}</{name}>", escaped(&text.replace('>', " ")));
        let content_xml = match response {
            Response::Content(content) => wrap("b:MessagePrimaryContent", content) + &headers,
            Response::Rejected(code, description) => {
                let description = described("t:RejectionReasonDescription", description);
                wrap("t:RequestRejected", &(element("t:RejectionReasonCode", code) + &description))
            }
            Response::Status(code, description) => {
                let description = described("t:StatusDescription", description);
                wrap("t:RequestStatus", &(element("t:StatusCode", &code.to_string()) + &description))
            }
        };
        let inner = [element("t:MessageID", id), element("t:To", to), content_xml].concat();
        let signed = ("t:SenderProvidedResponseData", r#"Id="SIGNED_BY_PROVIDER""#);
        Unsigned { contents, ..self.unsigned("SendResponse", signed, &inner) }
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

    /// Returns the complete SOAP envelope, or the `Routing` element. `signature` is the XML of the system's `ds:Signature`.
    pub fn sealed(&self, signature: &str) -> String {
        let Self { operation, version, element, contents, routing } = self;
        if *operation == ROUTING {
            return format!(
                "<r:Routing xmlns:r=\"{TYPES}routing/{version}\">{element}\
                 <r:RoutingSignature>{signature}</r:RoutingSignature></r:Routing>"
            );
        }
        format!(
            "<soap:Envelope xmlns:soap=\"{SOAP}\"><soap:Body><t:{operation}Request {}>{element}{contents}\
             <t:CallerInformationSystemSignature>{signature}</t:CallerInformationSystemSignature>\
             {routing}</t:{operation}Request></soap:Body></soap:Envelope>",
            declarations(version)
        )
    }
}
