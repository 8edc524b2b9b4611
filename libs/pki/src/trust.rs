//! Whom a set of authorities and their revocation lists vouch for.
//!
//! Why not the verifier of rustls: of several lists of one issuer it takes the first, however old, and an authority that has
//! renewed its key has two that both count, each for the certificates under its key.

use crate::{
    facts::{Validity, moment, name_of, parse},
    lists::RevocationList,
    own::Remark,
};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, OtherError, RootCertStore, SignatureScheme,
    client::danger::HandshakeSignatureValid,
    crypto::{verify_tls12_signature, verify_tls13_signature},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};
use rustls_pki_types::{CertificateDer, UnixTime};
use std::{fmt, slice, sync::Arc};
use webpki::{
    EndEntityCert, ExpirationPolicy, KeyUsage, RevocationCheckDepth, RevocationOptionsBuilder, VerifiedPath,
};

/// What a certificate is presented as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Server,
    Client,
}

/// Authorities, and what they have revoked.
///
/// Invariants: there is at least one authority; of lists that tell of the same certificates only the newest is kept, and newer
/// lists come first.
#[derive(Debug)]
pub struct Trust {
    authorities: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    lists: Vec<RevocationList>,
}

/// Nobody can say whether a certificate is revoked, so it is refused.
#[derive(thiserror::Error)]
enum Unclear {
    #[error("no revocation list tells of the certificates of its authority")]
    Untold,
    #[error("the revocation list that tells of it was over on {0}")]
    Over(String),
    #[error("{0}")]
    Other(webpki::Error),
}

/// rustls shows what is not its own in this form, and people read it in logs.
impl fmt::Debug for Unclear {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Trust {
    /// The error says which certificate is no authority's.
    pub fn new(
        authorities: Vec<CertificateDer<'static>>,
        mut lists: Vec<RevocationList>,
    ) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        for authority in &authorities {
            roots
                .add(authority.clone())
                .map_err(|error| format!("{} is no authority's certificate: {error}", name_of(authority)))?;
        }
        lists.sort_by(RevocationList::newest_first);
        let mut kept: Vec<RevocationList> = Vec::new();
        for list in lists {
            if !kept.iter().any(|newer| newer.replaces(&list)) {
                kept.push(list);
            }
        }
        Ok(Self { authorities, roots, lists: kept })
    }

    pub fn authorities(&self) -> &[CertificateDer<'static>] {
        &self.authorities
    }

    /// The lists that count, newest first.
    pub fn lists(&self) -> &[RevocationList] {
        &self.lists
    }

    /// A list that is older than one of `before`: a stale copy, which would make revoked certificates valid again.
    pub fn stale_list(&self, before: &Self) -> Option<&RevocationList> {
        self.lists.iter().find(|list| before.lists.iter().any(|former| list.is_older(former)))
    }

    /// Whether a certificate, with the chain that came with it, is vouched for: by an authority, for this purpose, now, and not
    /// revoked. Whom it names is not looked at.
    pub fn verify(
        &self,
        purpose: Purpose,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.judge(purpose, leaf, chain, now).map_err(rustls::Error::InvalidCertificate)
    }

    fn judge(
        &self,
        purpose: Purpose,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        let usage = match purpose {
            Purpose::Server => KeyUsage::server_auth(),
            Purpose::Client => KeyUsage::client_auth(),
        };
        let algorithms = crate::provider().signature_verification_algorithms.all;
        let end = EndEntityCert::try_from(leaf).map_err(told)?;
        let path: VerifiedPath<'_> = end
            .verify_for_usage(algorithms, &self.roots.roots, chain, now, usage, None, None)
            .map_err(told)?;
        if self.lists.is_empty() {
            return Ok(());
        }
        // The newest list that is signed by whoever issued the certificate has the word.
        let anchor = slice::from_ref(path.anchor());
        for list in self.lists.iter().filter(|list| list.parsed.issuer() == end.issuer()) {
            let lists = [&list.parsed];
            let revocation = RevocationOptionsBuilder::new(&lists).ok().map(|builder| {
                builder
                    .with_depth(RevocationCheckDepth::EndEntity)
                    .with_expiration_policy(ExpirationPolicy::Enforce)
                    .build()
            });
            match end.verify_for_usage(algorithms, anchor, chain, now, usage, revocation, None) {
                Ok(_) => return Ok(()),
                // Of other certificates of this issuer, or under another key of it.
                Err(
                    webpki::Error::UnknownRevocationStatus
                    | webpki::Error::InvalidCrlSignatureForPublicKey
                    | webpki::Error::InvalidSignatureForPublicKey,
                ) => {}
                Err(error) => return Err(told(error)),
            }
        }
        Err(told(webpki::Error::UnknownRevocationStatus))
    }

    /// What is wrong with authorities and lists, or soon will be.
    pub fn remarks(&self, now: i64) -> Vec<Remark> {
        let mut remarks = Vec::new();
        for authority in &self.authorities {
            let (name, parsed) = (name_of(authority), parse(authority));
            let constraints = parsed.as_ref().and_then(|parsed| parsed.basic_constraints().ok().flatten());
            if constraints.as_ref().is_none_or(|found| !found.value.ca) {
                remarks.push(Remark::warning(format!(
                    "{name} is not marked as an authority (basicConstraints CA:TRUE): it vouches for nobody but itself"
                )));
            }
            if let Some(fault) = Validity::of(authority).and_then(|validity| validity.fault(now)) {
                remarks.push(Remark::warning(format!(
                    "{name} {fault}: nodes go on, but other programs refuse what it issued; renew it"
                )));
            }
            let told = parsed.as_ref().is_some_and(|parsed| {
                let of_it = |list: &RevocationList| list.is_signed_with(parsed.public_key().raw);
                self.lists.is_empty() || self.lists.iter().any(of_it)
            });
            if !told {
                // An authority that may have others below it perhaps issues nothing else.
                let alone = constraints.is_some_and(|found| found.value.path_len_constraint == Some(0));
                let text = format!(
                    "no revocation list of {name} is named: what it issued itself is refused while any list is"
                );
                remarks.push(if alone { Remark::fault(text) } else { Remark::warning(text) });
            }
        }
        for list in &self.lists {
            let (path, issuer) = (&list.path, &list.issuer);
            if list.is_over(now) {
                let text = format!("was over on {}: nobody is let in; put a current one there", list.until());
                remarks.push(Remark::fault(text).of(path));
            } else if list.ends_soon(now).is_some() {
                let text = format!("ends on {}: nobody is let in then; put a newer one there", list.until());
                remarks.push(Remark::warning(text).of(path));
            }
            if !list.is_vouched() {
                let text = format!(
                    "is of {issuer}, which is none of the authorities named here: it counts only for an authority below them"
                );
                remarks.push(Remark::warning(text).of(path));
            }
        }
        remarks
    }
}

/// As rustls says it, which is also how the caller learns of it: each kind has an alert of its own.
fn told(error: webpki::Error) -> CertificateError {
    use webpki::Error as E;
    let unclear = |why| CertificateError::Other(OtherError(Arc::new(why)));
    match error {
        E::CertRevoked => CertificateError::Revoked,
        E::CertExpired { time, not_after } => CertificateError::ExpiredContext { time, not_after },
        E::CertNotValidYet { time, not_before } => CertificateError::NotValidYetContext { time, not_before },
        // Somebody else's authority may have the very name of ours.
        E::UnknownIssuer | E::InvalidSignatureForPublicKey => CertificateError::UnknownIssuer,
        E::RequiredEkuNotFoundContext(_) => CertificateError::InvalidPurpose,
        E::BadDer | E::BadDerTime | E::TrailingData(_) => CertificateError::BadEncoding,
        E::UnknownRevocationStatus => unclear(Unclear::Untold),
        E::CrlExpired { next_update, .. } => {
            let over = i64::try_from(next_update.as_secs()).unwrap_or(i64::MAX);
            unclear(Unclear::Over(moment(over)))
        }
        other => unclear(Unclear::Other(other)),
    }
}

/// Lets in whom a [`Trust`] vouches for.
#[derive(Debug)]
pub struct ClientVerifier {
    trust: Arc<Trust>,
    /// Tells callers with several certificates which one to show.
    hints: Vec<DistinguishedName>,
}

impl ClientVerifier {
    pub fn new(trust: Arc<Trust>) -> Self {
        let hints = trust.roots.subjects();
        Self { trust, hints }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        self.trust.verify(Purpose::Client, leaf, chain, now).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &crate::provider().signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signed, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &crate::provider().signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crate::provider().signature_verification_algorithms.supported_schemes()
    }
}
