//! Verifies certificates against a set of authorities and their revocation lists.
//!
//! The rustls verifier is not used, because it takes the first list of an issuer, however old. An authority
//! that has renewed its key also has two valid lists, each for the certificates under one key.

use crate::{
    diagnose::Diagnostic,
    info::{Validity, format_time, name_of, parse},
    lists::RevocationList,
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

/// The purpose for which a certificate is verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Server,
    Client,
}

/// A set of trusted authorities and their revocation lists.
///
/// Invariants: there is at least one authority. Of lists that cover the same certificates only the newest is
/// retained, and newer lists come first.
#[derive(Debug)]
pub struct Trust {
    authorities: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    lists: Vec<RevocationList>,
}

/// The reason why a certificate's revocation status cannot be determined. Such a certificate is rejected.
#[derive(thiserror::Error)]
enum RevocationUnknown {
    #[error("no revocation list tells of the certificates of its authority")]
    NoList,
    #[error("the revocation list that tells of it was over on {0}")]
    Expired(String),
    #[error("{0}")]
    Other(webpki::Error),
}

/// rustls prints foreign errors with `Debug`, so make that readable in logs.
impl fmt::Debug for RevocationUnknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Trust {
    /// Creates a trust store. The error names a certificate that cannot be used as an authority.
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
        let mut current: Vec<RevocationList> = Vec::new();
        for list in lists {
            if !current.iter().any(|newer| newer.replaces(&list)) {
                current.push(list);
            }
        }
        Ok(Self { authorities, roots, lists: current })
    }

    pub fn authorities(&self) -> &[CertificateDer<'static>] {
        &self.authorities
    }

    /// Returns the revocation lists in effect, newest first.
    pub fn lists(&self) -> &[RevocationList] {
        &self.lists
    }

    /// Returns a list that is older than its counterpart in `before`, if any. Loading it would make revoked
    /// certificates valid again.
    pub fn stale_list(&self, before: &Self) -> Option<&RevocationList> {
        self.lists.iter().find(|list| before.lists.iter().any(|former| list.is_older(former)))
    }

    /// Returns the serial numbers that `before` revokes, and the lists that have replaced its lists do not.
    pub fn unrevoked(&self, before: &Self) -> Vec<Vec<u8>> {
        let pairs = self.lists.iter().flat_map(|list| {
            before.lists.iter().filter(|former| list.same_scope(former)).map(move |former| (list, former))
        });
        pairs.flat_map(|(list, former)| former.serials.difference(&list.serials).cloned()).collect()
    }

    /// Verifies that a certificate chains to a trusted authority, is valid now for this purpose, and is not
    /// revoked. It does not check the identity in the certificate.
    pub fn verify(
        &self,
        purpose: Purpose,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.verify_chain(purpose, leaf, chain, now).map_err(rustls::Error::InvalidCertificate)
    }

    fn verify_chain(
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
        let end = EndEntityCert::try_from(leaf).map_err(to_rustls_error)?;
        let path: VerifiedPath<'_> = end
            .verify_for_usage(algorithms, &self.roots.roots, chain, now, usage, None, None)
            .map_err(to_rustls_error)?;
        if self.lists.is_empty() {
            return Ok(());
        }
        // The newest list signed by the certificate's issuer decides.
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
                // This list covers other certificates of the issuer, or belongs to another of its keys.
                Err(
                    webpki::Error::UnknownRevocationStatus
                    | webpki::Error::InvalidCrlSignatureForPublicKey
                    | webpki::Error::InvalidSignatureForPublicKey,
                ) => {}
                Err(error) => return Err(to_rustls_error(error)),
            }
        }
        Err(to_rustls_error(webpki::Error::UnknownRevocationStatus))
    }

    /// Returns current and upcoming problems with the authorities and revocation lists.
    pub fn diagnostics(&self, now: i64) -> Vec<Diagnostic> {
        let mut diagnostics = Vec::new();
        for authority in &self.authorities {
            let (name, parsed) = (name_of(authority), parse(authority));
            let constraints = parsed.as_ref().and_then(|parsed| parsed.basic_constraints().ok().flatten());
            if constraints.as_ref().is_none_or(|found| !found.value.ca) {
                diagnostics.push(Diagnostic::warning(format!(
                    "{name} is not marked as an authority (basicConstraints CA:TRUE): it vouches for nobody but itself"
                )));
            }
            if let Some(fault) = Validity::of(authority).and_then(|validity| validity.fault(now)) {
                diagnostics.push(Diagnostic::warning(format!(
                    "{name} {fault}: nodes go on, but other programs refuse what it issued; renew it"
                )));
            }
            let to_rustls_error = parsed.as_ref().is_some_and(|parsed| {
                let of_it = |list: &RevocationList| list.is_signed_with(parsed.public_key().raw);
                self.lists.is_empty() || self.lists.iter().any(of_it)
            });
            if !to_rustls_error {
                // Certificates that this authority issued directly are rejected without its revocation list.
                // That is only a warning if it may have intermediates, because it might issue none directly.
                let issues_directly =
                    constraints.is_some_and(|found| found.value.path_len_constraint == Some(0));
                let text = format!(
                    "no revocation list of {name} is named: what it issued itself is refused while any list is"
                );
                diagnostics.push(if issues_directly {
                    Diagnostic::fault(text)
                } else {
                    Diagnostic::warning(text)
                });
            }
        }
        for list in &self.lists {
            let (path, issuer) = (&list.path, &list.issuer);
            if list.is_expired(now) {
                let text = format!("was over on {}: nobody is let in; put a current one there", list.until());
                diagnostics.push(Diagnostic::fault(text).of(path));
            } else if list.ends_soon(now).is_some() {
                let text = format!("ends on {}: nobody is let in then; put a newer one there", list.until());
                diagnostics.push(Diagnostic::warning(text).of(path));
            }
            if !list.is_verified() {
                let text = format!(
                    "is of {issuer}, which is none of the authorities named here: it counts only for an authority below them"
                );
                diagnostics.push(Diagnostic::warning(text).of(path));
            }
        }
        diagnostics
    }
}

/// Converts a webpki error to the rustls error that selects the TLS alert, from which the peer learns the
/// reason.
fn to_rustls_error(error: webpki::Error) -> CertificateError {
    use webpki::Error as E;
    let unclear = |why| CertificateError::Other(OtherError(Arc::new(why)));
    match error {
        E::CertRevoked => CertificateError::Revoked,
        E::CertExpired { time, not_after } => CertificateError::ExpiredContext { time, not_after },
        E::CertNotValidYet { time, not_before } => CertificateError::NotValidYetContext { time, not_before },
        // A foreign authority may have the same name as ours.
        E::UnknownIssuer | E::InvalidSignatureForPublicKey => CertificateError::UnknownIssuer,
        E::RequiredEkuNotFoundContext(_) => CertificateError::InvalidPurpose,
        E::BadDer | E::BadDerTime | E::TrailingData(_) => CertificateError::BadEncoding,
        E::UnknownRevocationStatus => unclear(RevocationUnknown::NoList),
        E::CrlExpired { next_update, .. } => {
            let over = i64::try_from(next_update.as_secs()).unwrap_or(i64::MAX);
            unclear(RevocationUnknown::Expired(format_time(over)))
        }
        other => unclear(RevocationUnknown::Other(other)),
    }
}

/// A rustls client certificate verifier that accepts the certificates which a [`Trust`] verifies.
#[derive(Debug)]
pub struct ClientVerifier {
    trust: Arc<Trust>,
    /// The authorities' names, which tell a client with several certificates which one to present.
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
