//! GOST digests and raw signatures, computed by OpenSSL's GOST engine.

use std::io::{self, Read};

use okno_signing::{Algorithm, Reason, Refusal};
use openssl::hash::{Hasher, MessageDigest};
use openssl::nid::Nid;
use openssl::pkey::{PKey, PKeyRef, Private};
use openssl::pkey_ctx::PkeyCtx;
use openssl::x509::X509Ref;

pub use crate::keys::Key;

/// Returns the encoded OID `1.2.643.7.1.1.family.number`.
pub const fn oid(family: u8, number: u8) -> [u8; 8] {
    [0x2a, 0x85, 0x03, 0x07, 0x01, 0x01, family, number]
}

pub fn digest_oid(algorithm: Algorithm) -> [u8; 8] {
    oid(2, if algorithm == Algorithm::Gost256 { 2 } else { 3 })
}

pub fn key_oid(algorithm: Algorithm) -> [u8; 8] {
    oid(1, if algorithm == Algorithm::Gost256 { 1 } else { 2 })
}

pub fn failure(error: impl std::fmt::Display) -> Refusal {
    Refusal::new(Reason::Failure, error.to_string())
}

/// Returns the digest algorithm for a GOST R 34.10-2012 key of 256 or 512 bits. Any other key is refused.
pub fn algorithm_of<T>(key: &PKeyRef<T>) -> Result<Algorithm, Refusal> {
    match Nid::from_raw(key.id().as_raw()).short_name() {
        Ok("gost2012_256") => Ok(Algorithm::Gost256),
        Ok("gost2012_512") => Ok(Algorithm::Gost512),
        other => Err(Refusal::new(
            Reason::UnsupportedAlgorithm,
            format!("a key of {}, not of GOST R 34.10-2012", other.unwrap_or("an unknown kind")),
        )),
    }
}

pub fn algorithm_in(certificate: &X509Ref) -> Result<Algorithm, Refusal> {
    let key = certificate
        .public_key()
        .map_err(|_| Refusal::new(Reason::UnsupportedAlgorithm, "the certificate's key cannot be read"))?;
    algorithm_of(&key)
}

pub fn method(algorithm: Algorithm) -> Result<MessageDigest, Refusal> {
    MessageDigest::from_name(if algorithm == Algorithm::Gost256 { "md_gost12_256" } else { "md_gost12_512" })
        .ok_or_else(|| failure("no GOST engine"))
}

/// Computes the content's digest with each algorithm, reading it once.
pub fn digests(algorithms: &[Algorithm], content: &mut dyn Read) -> Result<Vec<Vec<u8>>, Refusal> {
    let mut hashers = algorithms
        .iter()
        .map(|algorithm| Hasher::new(method(*algorithm)?).map_err(failure))
        .collect::<Result<Vec<_>, _>>()?;
    let mut piece = [0; 16 << 10];
    loop {
        match content.read(&mut piece) {
            Ok(0) => {
                return hashers
                    .iter_mut()
                    .map(|hasher| Ok(hasher.finish().map_err(failure)?.to_vec()))
                    .collect();
            }
            Ok(length) => {
                hashers.iter_mut().try_for_each(|hasher| hasher.update(&piece[..length])).map_err(failure)?
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(failure(error)),
        }
    }
}

pub fn digest(algorithm: Algorithm, content: &mut dyn Read) -> Result<Vec<u8>, Refusal> {
    Ok(digests(&[algorithm], content)?.concat())
}

/// Signs the content and returns the raw signature s‖r.
pub fn sign(key: &PKey<Private>, content: &mut dyn Read) -> Result<Vec<u8>, Refusal> {
    let digest = digest(algorithm_of(key)?, content)?;
    let (mut context, mut signature) = (PkeyCtx::new(key).map_err(failure)?, Vec::new());
    context.sign_init().map_err(failure)?;
    context.sign_to_vec(&digest, &mut signature).map_err(failure)?;
    Ok(signature)
}

/// Verifies a raw signature over a digest with the certificate's key. The certificate itself is not
/// validated.
pub fn verify(certificate: &X509Ref, digest: &[u8], signature: &[u8]) -> Result<(), Refusal> {
    if signature.len() != 2 * digest.len() {
        return Err(Refusal::new(
            Reason::Malformed,
            format!("a signature of {} bytes where {} are due", signature.len(), 2 * digest.len()),
        ));
    }
    let key = certificate.public_key().map_err(failure)?;
    let mut context = PkeyCtx::new(&key).map_err(failure)?;
    context.verify_init().map_err(failure)?;
    // The engine reports an invalid signature as an error.
    match context.verify(digest, signature) {
        Ok(true) => Ok(()),
        Ok(false) | Err(_) => {
            Err(Refusal::new(Reason::Mismatch, "the signature does not fit the content and the certificate"))
        }
    }
}
