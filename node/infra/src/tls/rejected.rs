//! Captures the identity in a rejected client certificate for the log. rustls itself reports only that the
//! handshake failed.

use crate::identity;
use okno_pki::serial_of;
use rustls::{
    DigitallySignedStruct, DistinguishedName, Error, SignatureScheme,
    client::danger::HandshakeSignatureValid,
    pki_types::{CertificateDer, UnixTime},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};
use std::{cell::RefCell, future::Future};

tokio::task_local! {
    static REFUSED: RefCell<Option<String>>;
}

/// Runs a handshake and returns its outcome. If a client certificate was rejected, also returns the identity
/// and serial number that it claims.
pub async fn capture_rejected<T>(handshake: impl Future<Output = T>) -> (T, Option<String>) {
    let task = async {
        let outcome = handshake.await;
        (outcome, REFUSED.with(RefCell::take))
    };
    REFUSED.scope(RefCell::default(), task).await
}

/// A verifier wrapper that records each rejected certificate for [`capture_rejected`].
#[derive(Debug)]
pub struct RecordingVerifier<V>(pub V);

impl<V: ClientCertVerifier> ClientCertVerifier for RecordingVerifier<V> {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.0.verify_client_cert(leaf, chain, now).inspect_err(|_| {
            let claimed = format!("{} serial {}", identity::claimed_identity(leaf), serial_of(leaf));
            // The task-local is unset when open connections are rechecked outside a handshake.
            let _ = REFUSED.try_with(|refused| refused.replace(Some(claimed)));
        })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
