//! Outbound TLS connections to other nodes. This node presents its certificate and verifies the peer's
//! identity.
//!
//! The verified name is `okno://<cluster>/peer/<node id>` and not a host name, because the member list
//! identifies nodes by id and an address may pass to another node.

use super::{connection::DialledIo, peer_sockets, side::Side};
use crate::identity::{Caller, Kind};
use hyper_util::rt::TokioIo;
use okno_cluster::limits::Limits;
use okno_pki::provider;
use rustls::{
    ClientConfig, DigitallySignedStruct, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime},
};
use std::{fmt, io, sync::Arc};
use tokio_rustls::TlsConnector;

/// Opens mutually authenticated connections to other nodes.
#[derive(Clone)]
pub struct PeerDialer {
    side: Arc<Side>,
    limits: Limits,
    is_for_links: bool,
}

impl PeerDialer {
    pub fn new(side: Arc<Side>, limits: Limits) -> Self {
        Self { side, limits, is_for_links: false }
    }

    /// Returns a dialler for Raft's links, which are quicker to replace than to wait for. A transfer of a snapshot or a file is not.
    pub fn for_links(&self) -> Self {
        Self { is_for_links: true, ..self.clone() }
    }

    /// Connects to `address` (host:port) and verifies that the peer is `node`.
    pub async fn dial(&self, node: u64, address: &str) -> io::Result<DialledIo> {
        tokio::time::timeout(self.limits.link, self.connect(node, address)).await.map_err(|_| {
            io::Error::new(io::ErrorKind::TimedOut, format!("no connection within {:?}", self.limits.link))
        })?
    }

    /// Like [`Self::dial`], for a caller that has a time limit of its own.
    pub async fn connect(&self, node: u64, address: &str) -> io::Result<DialledIo> {
        let verified_by = self.side.active();
        let config = self.config(node).map_err(io::Error::other)?;
        // This name is only sent in the TLS hello; the verifier checks the identity.
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let tcp = peer_sockets::dial(address).await?;
        tcp.set_nodelay(true)?;
        peer_sockets::retransmit_steadily(&tcp)?;
        if self.is_for_links {
            peer_sockets::give_up_after(&tcp, self.limits.unacknowledged)?;
        }
        let stream = TlsConnector::from(Arc::new(config)).connect(name, tcp).await?;
        let stream = DialledIo::dialled(stream, self.side.dialled.clone());
        // A reload during the handshake has not seen this connection.
        if !Arc::ptr_eq(&verified_by, &self.side.active()) {
            self.side.recheck_dialled();
        }
        Ok(stream)
    }

    /// Opens a gRPC channel to a peer. Each reconnection is verified again with the certificates that are
    /// active at that time.
    pub async fn channel(
        &self,
        node: u64,
        address: &str,
    ) -> Result<tonic::transport::Channel, tonic::transport::Error> {
        // Peers stream batches of log entries, so the HTTP/2 windows are large enough to avoid waiting for a
        // round trip.
        const WINDOW_BYTES: u32 = 8 * 1024 * 1024;
        self.channel_with(node, address, WINDOW_BYTES, WINDOW_BYTES).await
    }

    /// Opens a gRPC channel to a peer like [`Self::channel`], with the given HTTP/2 window sizes in bytes.
    pub async fn channel_with(
        &self,
        node: u64,
        address: &str,
        stream_window: u32,
        connection_window: u32,
    ) -> Result<tonic::transport::Channel, tonic::transport::Error> {
        let endpoint = tonic::transport::Endpoint::from_shared(format!("http://{address}"))?
            .initial_stream_window_size(stream_window)
            .initial_connection_window_size(connection_window)
            .http2_keep_alive_interval(self.limits.exchange)
            .keep_alive_timeout(self.limits.leader_wait)
            .keep_alive_while_idle(true);
        let (dialer, address) = (self.clone(), Arc::<str>::from(address));
        endpoint
            .connect_with_connector(tower::service_fn(move |_: http::Uri| {
                let (dialer, address) = (dialer.clone(), address.clone());
                async move { dialer.dial(node, &address).await.map(TokioIo::new) }
            }))
            .await
    }

    fn config(&self, node: u64) -> Result<ClientConfig, rustls::Error> {
        let material = self.side.active().material.clone();
        let verifier = PeerVerifier { side: self.side.clone(), node };
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_auth_cert(material.chain(), material.key())?;
        config.alpn_protocols = vec![super::ALPN.to_vec()];
        config.resumption = Resumption::disabled();
        Ok(config)
    }
}

/// A server certificate verifier that accepts only the identity of the expected node.
struct PeerVerifier {
    side: Arc<Side>,
    node: u64,
}

impl fmt::Debug for PeerVerifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PeerVerifier({}, node {})", self.side.name, self.node)
    }
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.side.active().material.verify_server(leaf, intermediates, now)?;
        let caller = Caller::from_certificate(leaf, &self.side.cluster)
            .map_err(|error| rustls::Error::General(error.to_string()))?;
        if caller.kind != Kind::Peer || caller.node_id() != Some(self.node) {
            return Err(rustls::Error::General(format!("expected peer {}, found {caller}", self.node)));
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &provider().signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &provider().signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}
