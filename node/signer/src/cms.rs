//! Detached CMS signatures (RFC 5652) over streamed content.
//!
//! OpenSSL's safe CMS API is not used, because it needs the whole content in memory and does not return the
//! signer.

use okno_ber::cms::{SIGNERS_MAX, UNSIGNED};
use std::io::Read;

use okno_ber::Item;
use okno_ber::cms::{SIGNED_DATA, SignedData};
use okno_ber::tag::{FIRST, INTEGER, OCTETS, SEQUENCE, SET};
use okno_signing::{Algorithm, Reason, Refusal};
use openssl::x509::X509;

use crate::der::{self, encode};
use crate::gost::{self, Key, failure};

const DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
const CONTENT_TYPE: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x03";
const MESSAGE_DIGEST: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x04";
const SIGNING_TIME: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x05";
const SIGNING_CERTIFICATE: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x10\x02\x2f";

const TIME_STAMP: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x10\x02\x0e";
const CERTIFICATE_VALUES: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x10\x02\x17";

const MAX_CERTIFICATES: usize = 32;

/// Signs with the attributes of CAdES-BES. If `stamp` returns a token for the raw signature, the result is CAdES-T.
pub fn sign(
    key: &Key,
    content: &mut dyn Read,
    stamp: impl FnOnce(&[u8]) -> Result<Option<Vec<u8>>, Refusal>,
) -> Result<Vec<u8>, Refusal> {
    let algorithm = gost::algorithm_in(&key.certificate)?;
    let digest_name = der::algorithm(&gost::digest_oid(algorithm));
    let certificate = key.certificate.to_der().map_err(failure)?;
    let (issuer, serial) =
        issuer_and_serial(&certificate).ok_or_else(|| failure("the key's certificate cannot be read"))?;
    let attribute = |name, value: Vec<u8>| encode(SEQUENCE, &[&der::oid(name), &encode(SET, &[&value])]);
    let named = encode(SEQUENCE, &[&encode(SEQUENCE, &[&encode(0xa4, &[issuer])]), serial]);
    let certificate_id = encode(
        SEQUENCE,
        &[&digest_name, &encode(OCTETS, &[&gost::digest(algorithm, &mut &certificate[..])?]), &named],
    );
    let mut attributes = [
        attribute(CONTENT_TYPE, der::oid(DATA)),
        attribute(SIGNING_TIME, der::time(jiff::Timestamp::now())),
        attribute(MESSAGE_DIGEST, encode(OCTETS, &[&gost::digest(algorithm, content)?])),
        attribute(SIGNING_CERTIFICATE, encode(SEQUENCE, &[&encode(SEQUENCE, &[&certificate_id])])),
    ];
    attributes.sort();
    let attributes = attributes.concat();
    let signature = key.sign(&mut &encode(SET, &[&attributes])[..])?;
    let one = encode(INTEGER, &[&[1]]);
    let signer = encode(
        SEQUENCE,
        &[
            &one,
            &encode(SEQUENCE, &[issuer, serial]),
            &digest_name,
            &encode(FIRST, &[&attributes]),
            &der::algorithm(&gost::key_oid(algorithm)),
            &encode(OCTETS, &[&signature]),
            &stamp(&signature)?
                .map(|token| encode(UNSIGNED, &[&attribute(TIME_STAMP, token)]))
                .unwrap_or_default(),
        ],
    );
    let mut certificates =
        key.issuers.iter().map(|issuer| issuer.to_der().map_err(failure)).collect::<Result<Vec<_>, _>>()?;
    certificates.push(certificate.clone());
    certificates.sort();
    let signed = encode(
        SEQUENCE,
        &[
            &one,
            &encode(SET, &[&digest_name]),
            &encode(SEQUENCE, &[&der::oid(DATA)]),
            &encode(FIRST, &[&certificates.concat()]),
            &encode(SET, &[&signer]),
        ],
    );
    Ok(encode(SEQUENCE, &[&der::oid(SIGNED_DATA), &encode(FIRST, &[&signed])]))
}

/// The signers of a signature and all certificates included in it. None has been validated yet.
pub struct Signed<'a> {
    pub signers: Vec<SignerInfo<'a>>,
    pub certificates: Vec<X509>,
}

/// Verifies that every signature in a CMS structure covers `content`. Any embedded content is ignored.
pub fn verify<'a>(signature: &'a [u8], content: &mut dyn Read) -> Result<Signed<'a>, Refusal> {
    verify_as(DATA, signature, content)
}

/// Like [`verify`], for content of the type `kind`.
pub fn verify_as<'a>(
    kind: &[u8],
    signature: &'a [u8],
    content: &mut dyn Read,
) -> Result<Signed<'a>, Refusal> {
    let Signed { signers, certificates } = parse(kind, signature).ok_or_else(|| {
        Refusal::new(Reason::Malformed, "not a CMS signature with its signer's certificate inside")
    })?;
    let mut algorithms: Vec<Algorithm> = Vec::new();
    for signer in &signers {
        let algorithm = gost::algorithm_in(&signer.certificate)?;
        if !signer.digest_name.is_oid(&gost::digest_oid(algorithm)) {
            return Err(Refusal::new(
                Reason::UnsupportedAlgorithm,
                "the digest is not the GOST R 34.11-2012 of the key's size",
            ));
        }
        if !algorithms.contains(&algorithm) {
            algorithms.push(algorithm);
        }
    }
    for (algorithm, digest) in algorithms.iter().zip(gost::digests(&algorithms, content)?) {
        for signer in signers.iter().filter(|signer| signer.digest_name.is_oid(&gost::digest_oid(*algorithm)))
        {
            match signer.attributes {
                None => gost::verify(&signer.certificate, &digest, signer.signature)?,
                Some((_, stated)) if stated != digest => {
                    return Err(Refusal::new(Reason::Mismatch, "the signature is over other content"));
                }
                Some((all, _)) => gost::verify(
                    &signer.certificate,
                    &gost::digest(*algorithm, &mut &encode(SET, &[all])[..])?,
                    signer.signature,
                )?,
            }
        }
    }
    Ok(Signed { signers, certificates })
}

pub struct SignerInfo<'a> {
    pub certificate: X509,
    /// The token that dates `signature`. It has not been verified.
    pub stamp: Option<&'a [u8]>,
    digest_name: Item<'a>,
    /// The signed attributes in their original encoding, and the content digest that they declare. `None` if
    /// the signature has no signed attributes.
    attributes: Option<(&'a [u8], &'a [u8])>,
    pub signature: &'a [u8],
}

fn parse<'a>(kind: &[u8], signature: &'a [u8]) -> Option<Signed<'a>> {
    let signed = SignedData::read(signature).filter(|signed| signed.conforms)?;
    let signers = signed.signers.parts(SET).filter(|all| all.len() <= SIGNERS_MAX)?;
    // Time-stamping authorities that use CryptoPro put their certificates into an unsigned attribute.
    let carried = signed.certificates.or_else(|| unsigned(*signers.first()?, CERTIFICATE_VALUES))?;
    let carried = carried.parts(carried.tag).filter(|all| all.len() <= MAX_CERTIFICATES)?;
    if !signed.content.first()?.is_oid(kind) {
        return None;
    }
    let carried: Vec<(&[u8], X509)> =
        carried.iter().filter_map(|item| Some((item.whole, X509::from_der(item.whole).ok()?))).collect();
    let signers =
        signers.into_iter().map(|signer| signer_info(kind, signer, &carried)).collect::<Option<_>>()?;
    Some(Signed { signers, certificates: carried.into_iter().map(|(_, certificate)| certificate).collect() })
}

fn unsigned<'a>(signer: Item<'a>, name: &[u8]) -> Option<Item<'a>> {
    only(signer.parts(SEQUENCE)?.pop().filter(|last| last.tag == UNSIGNED)?, name)
}

fn signer_info<'a>(kind: &[u8], signer: Item<'a>, carried: &[(&[u8], X509)]) -> Option<SignerInfo<'a>> {
    let (id, digest, attributes, signature) = match signer.parts(SEQUENCE)?[..] {
        [_, id, digest, attributes, _, signature, ..] if attributes.tag == FIRST => {
            (id, digest, Some(attributes), signature)
        }
        [_, id, digest, _, signature, ..] => (id, digest, None, signature),
        _ => return None,
    };
    let (_, certificate) =
        carried.iter().find(|(bytes, certificate)| match id.parts(SEQUENCE).as_deref() {
            Some([issuer, serial]) => issuer_and_serial(bytes) == Some((issuer.whole, serial.whole)),
            _ => certificate.subject_key_id().is_some_and(|key| key.as_slice() == id.body),
        })?;
    let attributes = match attributes {
        None => None,
        Some(all) => {
            only(all, CONTENT_TYPE).filter(|stated| stated.is_oid(kind))?;
            Some((all.body, only(all, MESSAGE_DIGEST).filter(|digest| digest.tag == OCTETS)?.body))
        }
    };
    let signature = (signature.tag == OCTETS).then_some(signature.body)?;
    Some(SignerInfo {
        certificate: certificate.clone(),
        stamp: unsigned(signer, TIME_STAMP).map(|token| token.whole),
        digest_name: *digest.parts(SEQUENCE)?.first()?,
        attributes,
        signature,
    })
}

/// Returns the value of the attribute with the OID `name`, or `None` unless there is exactly one such value.
fn only<'a>(attributes: Item<'a>, name: &[u8]) -> Option<Item<'a>> {
    let mut found = Vec::new();
    for attribute in attributes.parts(attributes.tag)? {
        let [kind, values] = attribute.parts(SEQUENCE)?[..] else { return None };
        if kind.is_oid(name) {
            found.extend(values.parts(SET)?);
        }
    }
    found.pop().filter(|_| found.is_empty())
}

/// Returns the encoded issuer name and serial number of a DER certificate.
pub fn issuer_and_serial(certificate: &[u8]) -> Option<(&[u8], &[u8])> {
    let fields = Item::read(certificate)?.parts(SEQUENCE)?.first()?.parts(SEQUENCE)?;
    let after_version = usize::from(fields.first()?.tag == FIRST);
    Some((fields.get(after_version + 2)?.whole, fields.get(after_version)?.whole))
}
