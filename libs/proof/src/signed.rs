//! Documents that a node signs with the key of its certificate for clients.
//!
//! The signed text is JSON, so it begins with `{`. The text that TLS 1.3 signs begins with spaces, and neither can
//! pass for the other.

use crate::{Base64, Error, Hash, Time};
use okno_pki::{Purpose, Trust, Validity};
use rustls::{
    SignatureScheme,
    pki_types::{CertificateDer, PrivateKeyDer, UnixTime},
    sign::CertifiedKey,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::time::Duration;
use x509_parser::extensions::GeneralName;

/// One scheme for each kind of key that a node can have. `openssl` verifies all of them.
const SCHEMES: [SignatureScheme; 4] = [
    SignatureScheme::ECDSA_NISTP256_SHA256,
    SignatureScheme::ECDSA_NISTP384_SHA384,
    SignatureScheme::ED25519,
    SignatureScheme::RSA_PKCS1_SHA256,
];

/// A kind of signed document.
pub trait Document: Serialize + DeserializeOwned {
    /// The name and version of the format, which the signed text includes.
    const FORMAT: &'static str;

    /// Returns the time at which the signer's certificate must have been valid.
    fn signed_at(&self) -> Time;
}

#[derive(Serialize, Deserialize)]
struct Labelled<D> {
    format: String,
    content: D,
}

/// A document's exact text with its signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Signed {
    pub text: String,
    pub signature: Base64,
    /// The node's certificate in DER, followed by those of any intermediate authorities.
    pub certificates: Vec<Base64>,
    /// A detached CMS signature of the text by the region's GOST key. This crate does not verify it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gost: Option<Base64>,
}

impl Signed {
    /// Returns the hash of the text, by which other documents and people name this one.
    pub fn hash(&self) -> Hash {
        Hash::of(self.text.as_bytes())
    }

    /// Parses the text without verifying its signature.
    pub fn read<D: Document>(&self) -> Result<D, Error> {
        let malformed = |detail: String| Error::Malformed(format!("expected {}: {detail}", D::FORMAT));
        let labelled: Labelled<serde_json::Value> =
            serde_json::from_str(&self.text).map_err(|error| malformed(error.to_string()))?;
        if labelled.format != D::FORMAT {
            return Err(malformed(format!("found {:?}", labelled.format)));
        }
        serde_json::from_value(labelled.content).map_err(|error| malformed(error.to_string()))
    }
}

/// A node's certificate chain and private key.
pub struct SigningKey(CertifiedKey);

impl SigningKey {
    pub fn new(chain: Vec<CertificateDer<'static>>, key: &PrivateKeyDer<'static>) -> Result<Self, Error> {
        let pair = okno_pki::pair(chain, key);
        pair.map(Self).map_err(|detail| Error::Signature(format!("the node's certificate {detail}")))
    }

    /// Signs a document. Fails if the certificate is not valid at the document's time, because nobody could ever
    /// verify the result.
    pub fn sign<D: Document>(&self, document: &D) -> Result<Signed, Error> {
        let validity = self.0.cert.first().and_then(Validity::of);
        if let Some(fault) = validity.and_then(|validity| validity.fault(document.signed_at().0 / 1_000)) {
            return Err(Error::Signature(format!("the node's certificate {fault}")));
        }
        let labelled = Labelled { format: D::FORMAT.to_owned(), content: document };
        let text =
            serde_json::to_string_pretty(&labelled).map_err(|e| Error::Malformed(e.to_string()))? + "\n";
        let signer = self.0.key.choose_scheme(&SCHEMES);
        let signer = signer.ok_or_else(|| Error::Signature("the node's key is of an unknown kind".into()))?;
        let signature = signer.sign(text.as_bytes()).map_err(|error| Error::Signature(error.to_string()))?;
        let certificates = self.0.cert.iter().map(|certificate| Base64(certificate.to_vec())).collect();
        Ok(Signed { text, signature: Base64(signature), certificates, gost: None })
    }
}

/// The public certificates that a verifier trusts: those of authorities, or those of single nodes.
#[derive(Debug)]
pub struct Anchors(Trust);

impl Anchors {
    pub fn new(certificates: Vec<CertificateDer<'static>>) -> Result<Self, Error> {
        Trust::new(certificates, Vec::new()).map(Self).map_err(Error::Malformed)
    }

    /// Verifies that a node signed the text, with a certificate that was valid at that time. Returns the document
    /// and the node's identity, `okno://<cluster>/peer/<id>`.
    pub fn verify<D: Document>(&self, signed: &Signed) -> Result<(D, String), Error> {
        let document: D = signed.read()?;
        let refuse = |detail: &str| Error::Signature(format!("{} {}: {detail}", D::FORMAT, signed.hash()));
        let chain: Vec<CertificateDer<'_>> = signed.certificates.iter().map(|der| der.0[..].into()).collect();
        let (own, intermediates) = chain.split_first().ok_or_else(|| refuse("it has no certificate"))?;
        let unreadable = || refuse("its certificate cannot be read");
        let (_, parsed) = x509_parser::parse_x509_certificate(own).map_err(|_| unreadable())?;

        let seconds = document.signed_at().0 / 1_000;
        if let Some(fault) = Validity::of(own).and_then(|validity| validity.fault(seconds)) {
            return Err(refuse(&format!("its certificate was not valid at the time of signing: it {fault}")));
        }
        if !self.0.authorities().contains(own) {
            let at =
                UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(seconds).unwrap_or_default()));
            self.0.verify(Purpose::Server, own, intermediates, at).map_err(|error| {
                let issuer = parsed.issuer().to_string();
                refuse(&format!(
                    "no given certificate vouches for its signer, whose issuer is {issuer:?} ({error})"
                ))
            })?;
        }
        // The same authority also certifies staff, devices and office servers.
        let names = parsed.subject_alternative_name().ok().flatten();
        let node = names.iter().flat_map(|names| &names.value.general_names).find_map(|name| match name {
            GeneralName::URI(uri) if is_node(uri) => Some((*uri).to_owned()),
            _ => None,
        });
        let node = node.ok_or_else(|| refuse("its certificate is not that of a node"))?;

        let key = webpki::EndEntityCert::try_from(own).map_err(|_| unreadable())?;
        let mapping = okno_pki::provider().signature_verification_algorithms.mapping;
        let matches = mapping
            .iter()
            .filter(|(scheme, _)| SCHEMES.contains(scheme))
            .flat_map(|(_, algorithms)| algorithms.iter())
            .any(|algorithm| {
                key.verify_signature(*algorithm, signed.text.as_bytes(), &signed.signature.0).is_ok()
            });
        if matches { Ok((document, node)) } else { Err(refuse("the signature does not match the text")) }
    }
}

fn is_node(uri: &str) -> bool {
    uri.strip_prefix("okno://").is_some_and(|rest| rest.split('/').nth(1) == Some("peer"))
}
