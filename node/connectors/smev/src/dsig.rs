//! XML signatures in SMEV's profile: one reference to one element, with fixed transforms. The signer does the
//! cryptography and validates certificates.

use crate::{
    canonical,
    xml::{self, Invalid, invalid, only},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use okno_signing::{Signer, Verified, streebog256};
use roxmltree::Node;
use streebog::Digest as _;

const DSIG: &str = "http://www.w3.org/2000/09/xmldsig#";
const EXCLUSIVE: &str = "http://www.w3.org/2001/10/xml-exc-c14n#";
const TRANSFORM: &str = "urn://smev-gov-ru/xmldsig/transform";
/// The prefixes of the GOST signature and digest algorithm URIs. A full URI ends in the size in bits, `256`
/// or `512`.
const SIGNATURE_METHOD: &str = "urn:ietf:params:xml:ns:cpxmlsec:algorithms:gostr34102012-gostr34112012-";
const DIGEST_METHOD: &str = "urn:ietf:params:xml:ns:cpxmlsec:algorithms:gostr34112012-";
/// Size limit of a `ds:Signature`; a real one has about 5,000 bytes.
const SIGNATURE_BYTES_MAX: usize = 64 * 1024;

/// The canonical `SignedInfo` for an element that has an `Id`.
pub fn signed_info(element: Node<'_, '_>) -> Result<String, Invalid> {
    let Some(id) = element.attribute("Id") else {
        return invalid("у подписываемого элемента нет Id");
    };
    let digest = BASE64_STANDARD.encode(streebog256(canonical::transform(element)?.as_bytes()));
    Ok(format!(
        "<ds:SignedInfo xmlns:ds=\"{DSIG}\"><ds:CanonicalizationMethod Algorithm=\"{EXCLUSIVE}\"></ds:CanonicalizationMethod>\
         <ds:SignatureMethod Algorithm=\"{SIGNATURE_METHOD}256\"></ds:SignatureMethod><ds:Reference URI=\"#{}\"><ds:Transforms>\
         <ds:Transform Algorithm=\"{EXCLUSIVE}\"></ds:Transform><ds:Transform Algorithm=\"{TRANSFORM}\"></ds:Transform>\
         </ds:Transforms><ds:DigestMethod Algorithm=\"{DIGEST_METHOD}256\"></ds:DigestMethod>\
         <ds:DigestValue>{digest}</ds:DigestValue></ds:Reference></ds:SignedInfo>",
        xml::escaped(id)
    ))
}

/// Builds a `ds:Signature`. `value` is s‖r over `signed_info`, and `certificate` is DER.
pub fn signature(signed_info: &str, value: &[u8], certificate: &[u8]) -> String {
    okno_client::state::to_sign::signature(
        signed_info,
        &BASE64_STANDARD.encode(value),
        &BASE64_STANDARD.encode(certificate),
    )
}

/// A signature whose digest matches the expected element, but whose value and certificate are not yet
/// verified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The canonical form of `SignedInfo`.
    pub signed_info: String,
    pub value: Vec<u8>,
    /// The signer's certificate, in DER.
    pub certificate: Vec<u8>,
}

/// Reads the only `ds:Signature` in `holder` and checks its digest against `element`. The caller locates that
/// element by position and reads no other. References are never followed, which prevents signature wrapping
/// attacks.
pub fn claim(holder: Node<'_, '_>, element: Node<'_, '_>) -> Result<Claim, Invalid> {
    let signature = only(holder, "Signature")?;
    if signature.tag_name().namespace() != Some(DSIG) || signature.range().len() > SIGNATURE_BYTES_MAX {
        return invalid("это не подпись XMLDSig");
    }
    let info = only(signature, "SignedInfo")?;
    let (reference, method) = (only(info, "Reference")?, only(info, "CanonicalizationMethod")?);
    let id = element.attribute("Id").filter(|id| !id.is_empty());
    let twin = |other: Node<'_, '_>| {
        other.attribute("Id") == id && !other.ancestors().any(|around| around == element)
    };
    if id.is_none()
        || reference.attribute("URI").and_then(|uri| uri.strip_prefix('#')) != id
        || element.document().descendants().any(twin)
    {
        return invalid(format!("подписан не элемент {}", element.tag_name().name()));
    }
    let transforms: Vec<&str> =
        xml::children(only(reference, "Transforms")?, "Transform").map(algorithm).collect();
    let bits = algorithm(only(info, "SignatureMethod")?).strip_prefix(SIGNATURE_METHOD);
    let digest_bits = algorithm(only(reference, "DigestMethod")?).strip_prefix(DIGEST_METHOD);
    if algorithm(method) != EXCLUSIVE
        || transforms != [EXCLUSIVE, TRANSFORM]
        || ![bits, digest_bits].iter().all(|bits| matches!(bits, Some("256" | "512")))
    {
        return invalid("алгоритмы подписи не те, что приняты в СМЭВ 3");
    }
    let bytes = canonical::transform(element)?;
    let digest = match digest_bits {
        Some("512") => streebog::Streebog512::digest(&bytes).to_vec(),
        _ => streebog256(bytes.as_bytes()).to_vec(),
    };
    if digest != xml::binary(only(reference, "DigestValue")?)? {
        return invalid("содержимое изменено после подписания");
    }
    let inclusive = xml::child(method, "InclusiveNamespaces").and_then(|list| list.attribute("PrefixList"));
    let certificate = xml::child(signature, "KeyInfo").and_then(|info| xml::child(info, "X509Data"));
    let Some(certificate) = certificate.and_then(|data| xml::child(data, "X509Certificate")) else {
        return invalid("в подписи нет сертификата");
    };
    Ok(Claim {
        signed_info: canonical::exclusive(info, inclusive.unwrap_or_default()),
        value: xml::binary(only(signature, "SignatureValue")?)?,
        certificate: xml::binary(certificate)?,
    })
}

fn algorithm<'a>(node: Node<'a, '_>) -> &'a str {
    node.attribute("Algorithm").unwrap_or_default()
}

impl Claim {
    /// Verifies the signature with the signer. The inner error means that it is invalid; the outer one, that
    /// the signer gave no result and the call should be retried.
    pub async fn verify(&self, signer: &Signer) -> Result<Result<Verified, Invalid>, okno_signing::Error> {
        match signer.verify_raw(&self.certificate, self.signed_info.as_bytes(), &self.value).await {
            Ok(verified) => Ok(Ok(verified)),
            Err(okno_signing::Error::Refused(refusal)) => Ok(invalid(in_russian(refusal.reason))),
            Err(away) => Err(away),
        }
    }
}

/// Explains in Russian why a signature is invalid, with the signer's reason code.
pub(crate) fn in_russian(reason: okno_signing::Reason) -> String {
    use okno_signing::Reason;
    let why = match reason {
        Reason::Untrusted => "сертификат выдан недоверенным удостоверяющим центром",
        Reason::Expired => "срок действия сертификата истёк",
        Reason::NotYetValid => "срок действия сертификата не начался",
        Reason::Revoked => "сертификат отозван",
        Reason::WrongUsage => "сертификат не предназначен для подписи",
        Reason::RevocationUnknown => {
            "подпись пока не проверена: нет действующего списка отозванных сертификатов"
        }
        _ => "подпись неверна",
    };
    format!("{why} ({reason})")
}
