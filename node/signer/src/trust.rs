//! Validates a certificate at a given time: its chain, validity period, key usage and revocation.

use std::collections::HashMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use anyhow::{Context as _, Result, anyhow};
use okno_signing::contract::Base64;
use okno_signing::{Reason, Refusal, Verified};
use openssl::stack::Stack;
use openssl::x509::store::{X509Store, X509StoreBuilder};
use openssl::x509::verify::X509VerifyFlags;
use openssl::x509::{X509, X509Crl, X509NameRef, X509StoreContext};
use x509_parser::prelude::{CertificateRevocationList, FromDer as _, X509Certificate};

use crate::gost::failure;
use crate::settings::WithoutList;

/// Limit on the cached signature checks of one revocation list, one per issuer.
const ISSUERS_MAX: usize = 16;
/// Limit on the number of cached chains.
const CHAINS_MAX: usize = 256;

pub struct Trust {
    store: X509Store,
    trusted: Vec<X509>,
    pub lists: Vec<Crl>,
    without_list: WithoutList,
    /// Cached chains by certificate DER. They are built from the store alone, so they do not depend on the
    /// time or on revocation lists. SMEV signs every message with the same certificate.
    chains: Mutex<HashMap<Vec<u8>, Vec<X509>>>,
}

/// A revocation list.
pub struct Crl {
    signed: X509Crl,
    pub issuer: String,
    /// The list's `thisUpdate`, in seconds since 1970.
    pub from: i64,
    /// The list's `nextUpdate`, in seconds since 1970.
    pub until: Option<i64>,
    /// False for a delta list, which cannot prove that a certificate is not revoked.
    pub whole: bool,
    /// The list covers the certificates that expire from this time on. It may omit earlier ones (RFC 5280, section 3.3).
    covers_from: i64,
    revoked: HashMap<Vec<u8>, i64>,
    /// Whether an issuer's key signed this list, cached by the issuer's DER, because lists have megabytes.
    signed_by: Mutex<HashMap<Vec<u8>, bool>>,
}

/// The certificates of a file: DER, or any number in PEM.
pub fn certificates_in(path: &Path) -> Result<Vec<X509>> {
    let bytes = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    let found = X509::from_der(&bytes).map(|one| vec![one]).or_else(|_| X509::stack_from_pem(&bytes));
    found
        .ok()
        .filter(|all| !all.is_empty())
        .ok_or_else(|| anyhow!("{} holds no certificate (PEM or DER)", path.display()))
}

impl Crl {
    /// The lists of a file: DER, or any number in PEM.
    pub fn all_in(path: &Path) -> Result<Vec<Self>> {
        let bytes = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        Self::all_of(&bytes)
            .ok_or_else(|| anyhow!("{} holds no revocation list (PEM or DER)", path.display()))
    }

    /// Parses a list in DER, or one or more in PEM.
    pub fn all_of(bytes: &[u8]) -> Option<Vec<Self>> {
        let lists: Option<Vec<Self>> = if bytes.first() == Some(&okno_ber::tag::SEQUENCE) {
            Self::of(bytes).map(|one| vec![one])
        } else {
            x509_parser::pem::Pem::iter_from_buffer(bytes)
                .map(|block| Self::of(&block.ok()?.contents))
                .collect()
        };
        lists.filter(|all| !all.is_empty())
    }

    fn of(der: &[u8]) -> Option<Self> {
        let (signed, (_, list)) =
            (X509Crl::from_der(der).ok()?, CertificateRevocationList::from_der(der).ok()?);
        // The extension `expiredCertsOnCRL` of X.509 declares that expired certificates stay listed.
        let kept = list.extensions().iter().find(|extension| extension.oid.to_id_string() == "2.5.29.60");
        let kept = kept.and_then(|extension| x509_parser::time::ASN1Time::from_der(extension.value).ok());
        Some(Self {
            covers_from: kept.map_or(list.last_update(), |(_, since)| since).timestamp(),
            issuer: display_name(signed.issuer_name()),
            signed,
            from: list.last_update().timestamp(),
            until: list.next_update().map(|due| due.timestamp()),
            whole: list.extensions().iter().all(|extension| extension.oid.to_id_string() != "2.5.29.27"),
            revoked: list
                .iter_revoked_certificates()
                .map(|entry| (entry.serial().to_bytes_be(), entry.revocation_date.timestamp()))
                .collect(),
            signed_by: Mutex::default(),
        })
    }

    /// Returns the revocation time of each listed certificate, in seconds since 1970, by serial number.
    pub fn revoked(&self) -> &HashMap<Vec<u8>, i64> {
        &self.revoked
    }

    /// Returns true if this authority signed the list.
    pub fn is_of(&self, issuer: &X509) -> bool {
        if !self.signed.issuer_name().try_cmp(issuer.subject_name()).is_ok_and(std::cmp::Ordering::is_eq) {
            return false;
        }
        let Ok(der) = issuer.to_der() else { return false };
        let mut known = self.signed_by.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= ISSUERS_MAX {
            known.clear();
        }
        *known
            .entry(der)
            .or_insert_with(|| issuer.public_key().and_then(|key| self.signed.verify(&key)).unwrap_or(false))
    }
}

impl Trust {
    pub fn new(trusted: Vec<X509>, lists: Vec<Crl>, without_list: WithoutList) -> Result<Self> {
        let mut store = X509StoreBuilder::new()?;
        // Trust every configured certificate, even if it is not a root. `validate` checks the dates itself,
        // for the requested time.
        store.set_flags(X509VerifyFlags::PARTIAL_CHAIN | X509VerifyFlags::NO_CHECK_TIME)?;
        trusted.iter().try_for_each(|certificate| store.add_cert(certificate.clone()))?;
        Ok(Self { store: store.build(), trusted, lists, without_list, chains: Mutex::default() })
    }

    /// Parses a certificate, or takes it from the chain cache.
    pub fn certificate(&self, der: &[u8]) -> Option<X509> {
        self.cached_chain(der).and_then(|chain| chain.into_iter().next()).or_else(|| X509::from_der(der).ok())
    }

    fn cached_chain(&self, der: &[u8]) -> Option<Vec<X509>> {
        self.chains.lock().unwrap_or_else(PoisonError::into_inner).get(der).cloned()
    }

    /// Validates a certificate at time `at` and returns its holder's details. The untrusted `carried`
    /// certificates may help to build the chain.
    pub fn validate(&self, certificate: &X509, carried: &[X509], at: i64) -> Result<Verified, Refusal> {
        self.validate_dated(certificate, carried, at, at)
    }

    /// Like [`Self::validate`], for a signature that arrived at `received` and that a time stamp dates back to `at`.
    pub fn validate_dated(
        &self,
        certificate: &X509,
        carried: &[X509],
        at: i64,
        received: i64,
    ) -> Result<Verified, Refusal> {
        let chain = self.chain(certificate, carried)?;
        let encoded =
            chain.iter().map(|link| link.to_der().map_err(failure)).collect::<Result<Vec<_>, _>>()?;
        let read = |der| {
            X509Certificate::from_der(der)
                .map(|(_, link)| link)
                .map_err(|error| Refusal::new(Reason::Malformed, error.to_string()))
        };
        let facts = encoded.iter().map(|der| read(der)).collect::<Result<Vec<_>, _>>()?;
        let own = facts.first().ok_or_else(|| failure("an empty chain"))?;
        for (link, facts) in chain.iter().zip(&facts) {
            let (from, to) =
                (facts.validity().not_before.timestamp(), facts.validity().not_after.timestamp());
            if at < from {
                return Err(Refusal::new(
                    Reason::NotYetValid,
                    format!("{} is valid from {}", display_name(link.subject_name()), moment(from)),
                ));
            }
            if at > to {
                return Err(Refusal::new(
                    Reason::Expired,
                    format!("{} ran out {}", display_name(link.subject_name()), moment(to)),
                ));
            }
        }
        if own
            .key_usage()
            .ok()
            .flatten()
            .is_some_and(|usage| !usage.value.digital_signature() && !usage.value.non_repudiation())
        {
            return Err(Refusal::new(Reason::WrongUsage, "the certificate's key is not for signatures"));
        }
        let (mut unlisted, mut revoked_later, mut is_covered) = (None, None, true);
        for (pair, facts) in chain.windows(2).zip(&facts) {
            let lists: Vec<&Crl> = self.lists.iter().filter(|list| list.is_of(&pair[1])).collect();
            let serial = facts.serial.to_bytes_be();
            match lists.iter().filter_map(|list| list.revoked.get(&serial).copied()).min() {
                Some(when) if when <= at => {
                    return Err(Refusal::new(
                        Reason::Revoked,
                        format!("{} was revoked {}", display_name(pair[0].subject_name()), moment(when)),
                    ));
                }
                Some(when) => revoked_later = revoked_later.or(Some(when)),
                None => {}
            }
            let expiry = facts.validity().not_after.timestamp();
            let current =
                lists.iter().filter(|list| list.whole && list.until.is_none_or(|until| at <= until));
            if let Some(from) = current.map(|list| list.covers_from).min() {
                is_covered &= from <= expiry;
                // No later list can tell, so the refusal is final.
                if from.min(received) > expiry && self.without_list == WithoutList::Refuse {
                    let name = display_name(pair[0].subject_name());
                    return Err(Refusal::new(
                        Reason::Expired,
                        format!(
                            "{name} ran out {}, and no revocation list covers it any more",
                            moment(expiry)
                        ),
                    ));
                }
            } else {
                let what =
                    if lists.is_empty() { "no revocation list" } else { "only an outdated revocation list" };
                unlisted = Some(format!("the signer has {what} of {}", display_name(pair[1].subject_name())));
            }
        }
        if let (Some(text), WithoutList::Refuse) = (&unlisted, self.without_list) {
            return Err(Refusal::new(Reason::RevocationUnknown, text));
        }
        let subject = certificate.subject_name();
        let part = |wanted: &str| parts(subject).find(|(name, _)| name == wanted).map(|(_, value)| value);
        Ok(Verified {
            subject: display_name(subject),
            name: part("SN")
                .zip(part("GN"))
                .map(|(surname, given)| format!("{surname} {given}"))
                .or_else(|| part("CN"))
                .unwrap_or_default(),
            issuer: display_name(certificate.issuer_name()),
            serial: hex::encode(own.serial.to_bytes_be()),
            snils: part("SNILS"),
            ogrn: part("OGRN"),
            not_before: own.validity().not_before.timestamp(),
            not_after: own.validity().not_after.timestamp(),
            certificate: Base64(encoded[0].clone()),
            revocation_checked: is_covered && unlisted.is_none() && chain.len() > 1,
            revoked_later,
        })
    }

    /// Returns the chain from the certificate up to a trusted one.
    fn chain(&self, certificate: &X509, carried: &[X509]) -> Result<Vec<X509>, Refusal> {
        if !carried.is_empty() {
            return self.build_chain(certificate, carried);
        }
        let der = certificate.to_der().map_err(failure)?;
        if let Some(chain) = self.cached_chain(&der) {
            return Ok(chain);
        }
        let chain = self.build_chain(certificate, &[])?;
        let mut chains = self.chains.lock().unwrap_or_else(PoisonError::into_inner);
        if chains.len() >= CHAINS_MAX {
            chains.clear();
        }
        chains.insert(der, chain.clone());
        Ok(chain)
    }

    fn build_chain(&self, certificate: &X509, carried: &[X509]) -> Result<Vec<X509>, Refusal> {
        let mut others = Stack::new().map_err(failure)?;
        carried.iter().try_for_each(|other| others.push(other.clone())).map_err(failure)?;
        let untrusted = |why: &dyn std::fmt::Display| {
            Refusal::new(
                Reason::Untrusted,
                format!("issued by {}: {why}", display_name(certificate.issuer_name())),
            )
        };
        let found =
            X509StoreContext::new().map_err(failure)?.init(&self.store, certificate, &others, |context| {
                Ok(if context.verify_cert()? {
                    Ok(context.chain().into_iter().flatten().map(ToOwned::to_owned).collect())
                } else {
                    Err(context.error())
                })
            });
        let mut chain: Vec<X509> =
            found.map_err(|error| untrusted(&error))?.map_err(|error| untrusted(&error))?;
        // OpenSSL stops at the first trusted link, but a trusted authority above it may have revoked that one.
        while let Some(above) = self.above(&chain) {
            chain.push(above.clone());
        }
        Ok(chain)
    }

    /// Returns the trusted certificate that issued the chain's last one, unless it is already in the chain.
    fn above(&self, chain: &[X509]) -> Option<&X509> {
        let last = chain.last()?;
        let issued = |by: &X509| {
            by.issued(last) == openssl::x509::X509VerifyResult::OK
                && by.public_key().and_then(|key| last.verify(&key)).unwrap_or(false)
        };
        // A root ends the chain, even if a renewed certificate of it has the same key.
        self.trusted.iter().find(|by| !chain.contains(by) && issued(by)).filter(|_| !issued(last))
    }
}

fn parts(name: &X509NameRef) -> impl Iterator<Item = (String, String)> {
    name.entries().map(|entry| {
        let nid = entry.object().nid();
        let known = nid.short_name().ok().filter(|_| nid != openssl::nid::Nid::UNDEF);
        (
            known.map_or_else(|| entry.object().to_string(), str::to_owned),
            entry.data().to_string().unwrap_or_default(),
        )
    })
}

/// Formats a distinguished name for display.
pub fn display_name(name: &X509NameRef) -> String {
    parts(name).map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(", ")
}

pub fn moment(seconds: i64) -> String {
    jiff::Timestamp::from_second(seconds).map_or_else(|_| seconds.to_string(), |at| at.to_string())
}
