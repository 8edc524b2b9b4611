//! XML signatures as SMEV 3 has them: one reference, canonical XML and then the SMEV transform, GOST 2012 with 256 bits.

use crate::gost::{self, Certificate, Key};
use crate::xml::{self, child, deep_text};
use roxmltree::{Document, Node};

const DS: &str = "http://www.w3.org/2000/09/xmldsig#";
const C14N: &str = "http://www.w3.org/2001/10/xml-exc-c14n#";
const TRANSFORM: &str = "urn://smev-gov-ru/xmldsig/transform";
const SIGNATURE: &str = "urn:ietf:params:xml:ns:cpxmlsec:algorithms:gostr34102012-gostr34112012-256";
const DIGEST: &str = "urn:ietf:params:xml:ns:cpxmlsec:algorithms:gostr34112012-256";

/// `ds:Signature` over an element that is given as a document of its own and has an `Id`.
pub fn sign(element: &str, key: &Key) -> anyhow::Result<String> {
    let document = Document::parse(element)?;
    let element = document.root_element();
    let id = xml::escape(element.attribute("Id").unwrap_or_default());
    let digest =
        gost::encode_base64(&gost::digest(xml::transform(element).map_err(anyhow::Error::msg)?.as_bytes())?);
    let inner = format!(
        "<ds:CanonicalizationMethod Algorithm=\"{C14N}\"></ds:CanonicalizationMethod>\
         <ds:SignatureMethod Algorithm=\"{SIGNATURE}\"></ds:SignatureMethod><ds:Reference URI=\"#{id}\"><ds:Transforms>\
         <ds:Transform Algorithm=\"{C14N}\"></ds:Transform><ds:Transform Algorithm=\"{TRANSFORM}\"></ds:Transform>\
         </ds:Transforms><ds:DigestMethod Algorithm=\"{DIGEST}\"></ds:DigestMethod>\
         <ds:DigestValue>{digest}</ds:DigestValue></ds:Reference>"
    );
    let value = key.sign(format!("<ds:SignedInfo xmlns:ds=\"{DS}\">{inner}</ds:SignedInfo>").as_bytes())?;
    // Use self-closing tags, as Java does, to catch verifiers that mistake these bytes for canonical XML.
    let inner = ["CanonicalizationMethod", "SignatureMethod", "Transform", "DigestMethod"]
        .iter()
        .fold(inner, |text, name| text.replace(&format!("></ds:{name}>"), "/>"));
    Ok(format!(
        "<ds:Signature xmlns:ds=\"{DS}\"><ds:SignedInfo>{inner}</ds:SignedInfo><ds:SignatureValue>{}</ds:SignatureValue>\
         <ds:KeyInfo><ds:X509Data><ds:X509Certificate>{}</ds:X509Certificate></ds:X509Data></ds:KeyInfo></ds:Signature>",
        gost::encode_base64(&value),
        gost::encode_base64(&key.certificate.der),
    ))
}

/// The reason that a signature is rejected.
#[derive(Debug, PartialEq, Eq)]
pub struct SignatureError {
    /// The fault's name in `SignatureVerificationFault`.
    pub name: &'static str,
    pub why: String,
}

fn invalid(why: impl Into<String>) -> SignatureError {
    SignatureError { name: "SignatureIsInvalid", why: why.into() }
}

/// Verifies that the signature in `holder` covers `target`. Returns the signer's certificate, or `None` if it
/// is the `known` one. The caller decides whether to trust it.
pub fn verify(
    holder: Option<Node<'_, '_>>,
    target: Node<'_, '_>,
    known: Option<&Certificate>,
) -> Result<Option<Certificate>, SignatureError> {
    let signature =
        holder.and_then(|holder| holder.children().find(|node| node.has_tag_name((DS, "Signature"))));
    let signature = signature
        .ok_or_else(|| SignatureError { name: "NoSignatureFound", why: "подписи нет".into() })?;
    let info = child(signature, "SignedInfo").ok_or_else(|| invalid("нет SignedInfo"))?;
    let references: Vec<_> = xml::all(info, "Reference").map(|node| node.attribute("URI")).collect();
    let id = target.attribute("Id").unwrap_or_default();
    let bearers = target.document().descendants().filter(|node| node.attribute("Id") == Some(id)).count();
    if references != [Some(format!("#{id}").as_str())] || bearers != 1 {
        let why = format!("подписан должен быть {}, и только он", target.tag_name().name());
        return Err(SignatureError { name: "IncorrectSignatureTarget", why });
    }
    let algorithms: Vec<_> = info.descendants().filter_map(|node| node.attribute("Algorithm")).collect();
    if algorithms != [C14N, SIGNATURE, C14N, TRANSFORM, DIGEST] {
        return Err(invalid(format!("не те алгоритмы: {algorithms:?}")));
    }
    let signed = xml::transform(target).map_err(invalid)?;
    let digest = gost::digest(signed.as_bytes()).map_err(|error| invalid(error.to_string()))?;
    if gost::decode_base64(deep_text(info, "DigestValue")) != Some(digest) {
        return Err(invalid("хеш не совпадает"));
    }
    let missing = || SignatureError {
        name: "CertificateIsNotFound", why: "сертификат не читается".into()
    };
    let der = gost::decode_base64(deep_text(signature, "X509Certificate")).ok_or_else(missing)?;
    let other = match known {
        Some(known) if known.der == der => None,
        _ => Some(Certificate::from_der(&der).map_err(|_| missing())?),
    };
    let value = gost::decode_base64(xml::text(signature, "SignatureValue")).unwrap_or_default();
    let info = xml::canonical(info).map_err(invalid)?;
    if !other.as_ref().or(known).is_some_and(|certificate| certificate.signed(info.as_bytes(), &value)) {
        return Err(invalid("значение подписи неверно"));
    }
    Ok(other)
}
