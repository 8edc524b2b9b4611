//! A certificate revocation list (CRL): its scope, its age and its signer.

use crate::info::{format_time, parse};
use rustls_pki_types::{CertificateDer, CertificateRevocationListDer};
use std::path::{Path, PathBuf};
use webpki::{CertRevocationList, OwnedCertRevocationList};
use x509_parser::{
    extensions::ParsedExtension, prelude::FromDer, revocation_list::CertificateRevocationList,
};

/// How long before a list expires a warning starts, in seconds. A quarter of the list's lifetime applies if
/// that is shorter.
const NOTICE_SECONDS_MAX: i64 = 30 * 24 * 3_600;

/// A parsed certificate revocation list.
#[derive(Debug)]
pub struct RevocationList {
    /// The file it came from.
    pub path: PathBuf,
    pub(crate) parsed: CertRevocationList<'static>,
    /// The issuer's name, for display.
    pub issuer: String,
    /// A sort key by which a newer list is greater: the issue time in Unix seconds, then the length and bytes
    /// of the list's number.
    age: (i64, usize, Vec<u8>),
    /// The time at which the list expires, in Unix seconds.
    next_update: i64,
    /// The signer's public key if a known authority signed the list, and otherwise the key identifier, if
    /// any.
    key: Option<Vec<u8>>,
    /// True if a known authority signed the list.
    verified: bool,
    /// The revoked serial numbers, without leading zeros.
    pub serials: std::collections::BTreeSet<Vec<u8>>,
}

impl RevocationList {
    /// Parses a list and checks whether one of `authorities` signed it. A list from another signer is also
    /// accepted.
    pub fn read(
        path: &Path,
        der: &CertificateRevocationListDer<'_>,
        authorities: &[CertificateDer<'_>],
    ) -> Result<Self, String> {
        let parsed = OwnedCertRevocationList::from_der(der).map_err(|error| unusable(&error))?;
        let (_, fields) = CertificateRevocationList::from_der(der)
            .map_err(|error| format!("is no revocation list that can be read: {error}"))?;
        let key_id = fields.extensions().iter().find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::AuthorityKeyIdentifier(found) => found.key_identifier.as_ref(),
            _ => None,
        });
        let mut signer = None;
        for authority in authorities.iter().filter_map(parse) {
            if authority.subject().as_raw() != fields.issuer().as_raw() {
                continue;
            }
            if fields.verify_signature(authority.public_key()).is_ok() {
                signer = Some(authority.public_key().raw.to_vec());
                break;
            }
            // The signature does not match this authority's key. Another authority with the same name may
            // have signed the list, so it counts as damaged only if it names this key's identifier.
            let own_id = authority.extensions().iter().find_map(|found| match found.parsed_extension() {
                ParsedExtension::SubjectKeyIdentifier(id) => Some(id),
                _ => None,
            });
            if own_id.is_some() && own_id == key_id {
                return Err(format!("is damaged: its signature is not that of {}", authority.subject()));
            }
        }
        let number = fields.crl_number().map(|number| number.to_bytes_be()).unwrap_or_default();
        Ok(Self {
            path: path.to_owned(),
            issuer: fields.issuer().to_string(),
            age: (fields.last_update().timestamp(), number.len(), number),
            next_update: fields.next_update().map_or(i64::MAX, |time| time.timestamp()),
            verified: signer.is_some(),
            serials: fields.iter_revoked_certificates().map(|one| one.serial().to_bytes_be()).collect(),
            key: signer.or_else(|| key_id.map(|id| id.0.to_vec())),
            parsed: parsed.into(),
        })
    }

    /// Returns true if both lists cover the same certificates, so that the later supersedes the earlier. One
    /// authority can have several current lists: one per key after a key renewal, or one per distribution
    /// point.
    pub(crate) fn same_scope(&self, other: &Self) -> bool {
        self.parsed.issuer() == other.parsed.issuer()
            && self.key.is_some()
            && self.key == other.key
            && self.parsed.issuing_distribution_point() == other.parsed.issuing_distribution_point()
    }

    /// Returns true if one of the configured authorities signed the list.
    pub(crate) fn is_verified(&self) -> bool {
        self.verified
    }

    /// Returns true if the list was signed with `key`, the public key from an authority's certificate.
    pub(crate) fn is_signed_with(&self, key: &[u8]) -> bool {
        self.verified && self.key.as_deref() == Some(key)
    }

    /// Returns true if this list covers the same certificates as `other` and is at least as new.
    pub(crate) fn replaces(&self, other: &Self) -> bool {
        self.same_scope(other) && self.age >= other.age
    }

    /// Returns true if this list covers the same certificates as `other` and is older.
    pub(crate) fn is_older(&self, other: &Self) -> bool {
        self.same_scope(other) && self.age < other.age
    }

    pub(crate) fn newest_first(&self, other: &Self) -> std::cmp::Ordering {
        other.age.cmp(&self.age)
    }

    /// Returns true if the list has expired. The certificates that it covers are then rejected.
    pub fn is_expired(&self, now: i64) -> bool {
        now >= self.next_update
    }

    /// Returns the seconds until the list expires, if that is less than both 30 days and a quarter of its
    /// lifetime. Returns `None` otherwise, or if it has already expired.
    pub fn ends_soon(&self, now: i64) -> Option<i64> {
        let notice = ((self.next_update - self.age.0) / 4).min(NOTICE_SECONDS_MAX);
        let left = self.next_update.saturating_sub(now);
        (left > 0 && left < notice).then_some(left)
    }

    /// Returns the time at which the list expires, in Unix seconds.
    pub fn ends(&self) -> i64 {
        self.next_update
    }

    /// Formats the list's expiry time for display.
    pub fn until(&self) -> String {
        format_time(self.next_update)
    }
}

/// Describes why a list cannot be used, and how to fix that.
fn unusable(error: &webpki::Error) -> String {
    match error {
        webpki::Error::UnsupportedDeltaCrl => {
            "is a delta list, which tells only what changed: name the authority's full list".to_owned()
        }
        webpki::Error::UnsupportedCrlVersion => {
            "is a list of version 1, which has no number: with openssl give \
             `crlnumber` or `crl_extensions` in the authority's section"
                .to_owned()
        }
        webpki::Error::UnsupportedIndirectCrl => {
            "is an indirect list, of other authorities' certificates: name each authority's own".to_owned()
        }
        other => format!("is no revocation list that can be used: {other}"),
    }
}
