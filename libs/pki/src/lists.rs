//! One revocation list: what it is of, how new it is, and who signed it.

use crate::facts::{moment, parse};
use rustls_pki_types::{CertificateDer, CertificateRevocationListDer};
use std::path::{Path, PathBuf};
use webpki::{CertRevocationList, OwnedCertRevocationList};
use x509_parser::{
    extensions::ParsedExtension, prelude::FromDer, revocation_list::CertificateRevocationList,
};

/// Notice before a list ends, in seconds; or a quarter of its time, if that is less.
const NOTICE_SECONDS_MAX: i64 = 7 * 24 * 3_600;

/// A list that was read.
#[derive(Debug)]
pub struct RevocationList {
    /// The file it came from.
    pub path: PathBuf,
    pub(crate) parsed: CertRevocationList<'static>,
    /// For people.
    pub issuer: String,
    /// Moment of issue, in seconds since the Unix epoch, and the list's number by length and digits: larger is newer.
    age: (i64, usize, Vec<u8>),
    /// Seconds since the Unix epoch.
    next_update: i64,
    /// The key it is signed with: itself if an authority is known that has it, else its identifier.
    key: Option<Vec<u8>>,
    /// An authority is known that signed it.
    vouched: bool,
}

impl RevocationList {
    /// Reads a list. `authorities` are those who may have signed it; another one may as well.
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
            // One of that name with another key may have signed it; not so if the list names this very key.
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
            vouched: signer.is_some(),
            key: signer.or_else(|| key_id.map(|id| id.0.to_vec())),
            parsed: parsed.into(),
        })
    }

    /// Both tell of the same certificates: a later one takes the place of an earlier one. An authority that has renewed its key
    /// has a list for each, and one may have parted its certificates among several.
    fn same(&self, other: &Self) -> bool {
        self.parsed.issuer() == other.parsed.issuer()
            && self.key.is_some()
            && self.key == other.key
            && self.parsed.issuing_distribution_point() == other.parsed.issuing_distribution_point()
    }

    /// One of the authorities that were named signed it.
    pub(crate) fn is_vouched(&self) -> bool {
        self.vouched
    }

    /// `key`: that of an authority, as its certificate has it.
    pub(crate) fn is_signed_with(&self, key: &[u8]) -> bool {
        self.vouched && self.key.as_deref() == Some(key)
    }

    /// It takes the other's place.
    pub(crate) fn replaces(&self, other: &Self) -> bool {
        self.same(other) && self.age >= other.age
    }

    /// It was in force before the other, which tells of the same certificates.
    pub(crate) fn is_older(&self, other: &Self) -> bool {
        self.same(other) && self.age < other.age
    }

    pub(crate) fn newest_first(&self, other: &Self) -> std::cmp::Ordering {
        other.age.cmp(&self.age)
    }

    /// Whether it has passed its next update, and nobody is let in by it.
    pub fn is_over(&self, now: i64) -> bool {
        now >= self.next_update
    }

    /// Seconds left, if it ends soon.
    pub fn ends_soon(&self, now: i64) -> Option<i64> {
        let notice = ((self.next_update - self.age.0) / 4).min(NOTICE_SECONDS_MAX);
        let left = self.next_update.saturating_sub(now);
        (left > 0 && left < notice).then_some(left)
    }

    /// The moment of its next update, for people.
    pub fn until(&self) -> String {
        moment(self.next_update)
    }
}

/// In words, with the way out.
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
