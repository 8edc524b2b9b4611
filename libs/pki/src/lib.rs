//! X.509 support: reading certificates, verifying peers' certificates, diagnosing one's own, and issuing new
//! ones.
//!
//! - `files`: reads the file formats that users supply.
//! - `identity`: the holder that a certificate names.
//! - `info`: a certificate's name, serial number and validity.
//! - `trust`: verification against authorities and their revocation lists.
//! - `lists`: a single revocation list.
//! - `diagnose`: diagnostics for a certificate's holder.
//! - `authority`: issues certificates and revocation lists.
//!
//! This crate knows nothing about settings, addresses or alarms; the calling program adds that context.

pub mod atomic;
mod authority;
mod diagnose;
pub mod files;
pub mod identity;
mod info;
mod lists;
mod trust;

// The aliases are the names of release 8841e53.
pub use authority::{Authority, CertificateSpec, CertificateSpec as Wanted, Issued, Revoked, Usage};
pub use diagnose::{Diagnostic, Diagnostic as Remark, Role, diagnostics, diagnostics as remarks, pair};
pub use info::{Validity, format_time, format_time as moment, name_of, serial_of};
pub use lists::RevocationList;
pub use trust::{ClientVerifier, Purpose, Trust};

use std::{sync::Arc, time::SystemTime};

/// Returns the process's default crypto provider if `main` installed one, and ring's otherwise.
pub fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    rustls::crypto::CryptoProvider::get_default().cloned().unwrap_or_else(|| Arc::new(ring_provider()))
}

/// Returns the provider that Okno's programs install.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but it is the only provider that deny.toml allows"
)]
pub fn ring_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Returns the current time in Unix seconds, the unit of all certificate times.
pub fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// Returns the attributes of a certificate's subject by their dotted OIDs. Those that are no text are left out.
pub fn subject_attributes(certificate: &[u8]) -> std::collections::BTreeMap<String, String> {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return Default::default() };
    let text = |one: &x509_parser::x509::AttributeTypeAndValue<'_>| {
        use x509_parser::asn1_rs::Tag;
        let bytes = one.as_slice();
        match one.attr_value().tag() {
            Tag::BmpString => String::from_utf16(&Vec::from_iter(
                bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes),
            ))
            .ok(),
            Tag::UniversalString => {
                bytes.as_chunks().0.iter().map(|code| char::from_u32(u32::from_be_bytes(*code))).collect()
            }
            Tag::TeletexString => String::from_utf8(bytes.to_vec()).ok(),
            _ => one.as_str().ok().map(str::to_owned),
        }
    };
    parsed
        .subject()
        .iter_attributes()
        .filter_map(|one| Some((one.attr_type().to_id_string(), text(one)?)))
        .collect()
}
