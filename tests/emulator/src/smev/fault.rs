//! The faults of SMEV 3, as SOAP faults.

use crate::smev::Version;
use crate::xml::escape;

/// The faults reported as `SignatureVerificationFault`.
const SIGNATURE_FAULTS: [&str; 6] = [
    "PoorSOAPEnvelopeFormat",
    "NoSignatureFound",
    "IncorrectSignatureTarget",
    "SignatureIsInvalid",
    "CertificateIsNotFound",
    "CertificateIsExpired",
];

const OTHERS: [&str; 20] = [
    "SMEVFailure",
    "DestinationOverflow",
    "MessageIsAlreadySent",
    "StaleMessageId",
    "EndOfLifeReached",
    "QuoteLimitExceeded",
    "AttachmentSizeLimitExceeded",
    "InvalidContent",
    "InvalidMessageIdFormat",
    "AttachmentContentMiscoordination",
    "TransactionCodeInvalid",
    "IncorrectResponseContentType",
    "AccessDenied",
    "PersonalAccessDenied",
    "RecipientIsNotFound",
    "BusinessDataTypeIsNotSupported",
    "UnknownMessageType",
    "SenderIsNotRegistered",
    "TargetMessageIsNotFound",
    "RequestIsNotFound",
];

/// Every fault's name.
pub fn names() -> impl Iterator<Item = &'static str> {
    OTHERS.into_iter().chain(SIGNATURE_FAULTS)
}

pub fn named(name: &str) -> Option<&'static str> {
    names().find(|known| *known == name)
}

#[derive(Debug)]
pub struct Fault {
    pub name: &'static str,
    pub why: String,
}

impl Fault {
    pub fn new(name: &'static str, why: impl Into<String>) -> Self {
        Self { name, why: why.into() }
    }

    /// Renders the `soap:Fault`. The text is prefixed with a code only where that code is publicly known.
    pub fn xml(&self, version: Version) -> String {
        let (name, why) = (self.name, escape(&self.why));
        let of_signature = SIGNATURE_FAULTS.contains(&name);
        let code = match name {
            _ if of_signature => "SMEV-100: ",
            "InvalidMessageIdFormat" => "SMEV-300: ",
            "MessageIsAlreadySent" => "SMEV-301: ",
            "InvalidContent" => "SMEV-403: ",
            "TargetMessageIsNotFound" => "SMEV-501: ",
            "DestinationOverflow" => "SMEV-600: ",
            _ => "",
        };
        let two = |first: &str, a: &str, second: &str, b: &str| {
            format!("<f:{first}>{a}</f:{first}><f:{second}>{b}</f:{second}>")
        };
        let inner = match name {
            _ if of_signature => {
                format!("<f:SignatureVerificationFault>{name}</f:SignatureVerificationFault>")
            }
            "InvalidContent" => format!("<f:ValidationError errorPosition=\"-1\">{why}</f:ValidationError>"),
            "DestinationOverflow" => two("MessageBrokerAddress", "emulator", "DestinationName", "requests"),
            "QuoteLimitExceeded" => two("RemainedTotalQuoteSize", "0", "RealTotalAttachmentSize", "1"),
            "AttachmentSizeLimitExceeded" => {
                two("PermittedTotalAttachmentSize", "5242880", "RealTotalAttachmentSize", "5242881")
            }
            "BusinessDataTypeIsNotSupported" => {
                two("RootElementLocalName", "Request", "RootElementNamespaceURI", "urn:unknown")
            }
            _ => String::new(),
        };
        let element = if of_signature { "SignatureVerificationFault" } else { name };
        format!(
            "<soap:Fault><faultcode>soap:Server</faultcode><faultstring>{code}{why}</faultstring>\
             <detail><f:{element} xmlns:f=\"{}\">{inner}</f:{element}></detail></soap:Fault>",
            version.namespace("faults/"),
        )
    }
}

impl From<anyhow::Error> for Fault {
    fn from(error: anyhow::Error) -> Self {
        Self::new("SMEVFailure", format!("{error:#}"))
    }
}
