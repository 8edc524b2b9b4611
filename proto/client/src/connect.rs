//! Connections: mutual TLS 1.3 over TCP, from PEM files that are read again for every new connection, so that a
//! renewed certificate is used without a restart.

use crate::{
    error::SetupError,
    trust_error::{TrustError, explain},
};
use hyper_util::rt::TokioIo;
use okno_pki::{Diagnostic, Role, diagnostics, files, now, pair, provider};
use okno_proto::address::{Address, AddressError};
use rustls::{ClientConfig, RootCertStore, sign::SingleCertAndKey};
use rustls_pki_types::{CertificateDer, ServerName};
use std::{
    future::Future,
    path::{Path, PathBuf},
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    task,
    time::Duration,
};
use tokio::{io::AsyncBufReadExt, net::TcpStream};
use tokio_rustls::{TlsConnector, client::TlsStream};

/// Time limit for the TCP and TLS handshakes together. A nearby node responds within milliseconds, one behind
/// a slow link (R-R9) within a second.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_millis(1500);

/// Where the certificates are.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsFiles {
    /// The CA certificate that issued the nodes' certificates.
    pub ca: PathBuf,
    /// The client's certificate chain; `key` is its private key.
    pub cert: PathBuf,
    pub key: PathBuf,
}

impl TlsFiles {
    pub fn load(&self) -> Result<ClientConfig, SetupError> {
        let file = |path: &Path, cause: String| SetupError::File { path: path.to_owned(), cause };
        let read = |path: &Path| files::read(path).map_err(|error| file(path, error.to_string()));
        let certificates = |path: &Path| -> Result<Vec<CertificateDer<'static>>, SetupError> {
            files::certificates(&read(path)?).map_err(|cause| file(path, cause))
        };
        let mut roots = RootCertStore::empty();
        for certificate in certificates(&self.ca)? {
            roots.add(certificate).map_err(|error| file(&self.ca, error.to_string()))?;
        }
        let chain = certificates(&self.cert)?;
        let key = files::key(&read(&self.key)?).map_err(|cause| file(&self.key, cause))?;
        let own = pair(chain, &key)
            .map_err(|cause| file(&self.cert, format!("{cause} ({})", self.key.display())))?;
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|error| SetupError::Tls(error.to_string()))?
            .with_root_certificates(roots)
            .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own)));
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(config)
    }

    /// Returns warnings about the client's certificate and key, so that they can be fixed before nodes refuse
    /// them. Each warning names its file.
    pub fn remarks(&self) -> Vec<Diagnostic> {
        let chain = files::read(&self.cert).ok().and_then(|bytes| files::certificates(&bytes).ok());
        let of_chain = chain.map_or_else(Vec::new, |chain| diagnostics(&chain, Role::Client, now()));
        let of_chain = of_chain.into_iter().map(|remark| remark.of(&self.cert));
        of_chain.chain(files::check_permissions(&self.key)).collect()
    }
}

/// Opens connections to one endpoint.
///
/// Invariant: `last_good` is always a complete configuration; a file caught half-written while it is renewed never
/// replaces it.
#[derive(Clone)]
pub struct Connector {
    address: Arc<str>,
    server_name: ServerName<'static>,
    files: Arc<TlsFiles>,
    last_good: Arc<Mutex<Arc<ClientConfig>>>,
    /// The cluster that the node must belong to. If empty, any node certified by the CA is accepted.
    cluster: Arc<str>,
}

impl std::fmt::Debug for Connector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connector").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Connector {
    /// Creates a connector for `address` (`host:port`) and loads the certificate files. It does not connect
    /// yet.
    pub fn new(address: &str, files: Arc<TlsFiles>, cluster: &str) -> Result<Self, SetupError> {
        let invalid = |expected| SetupError::Value { key: "endpoints", found: address.to_owned(), expected };
        let checked: Address = address.parse().map_err(|error: AddressError| invalid(error.expected))?;
        let (address, host) = (checked.as_str(), checked.host().to_owned());
        let server_name =
            ServerName::try_from(host).map_err(|_| invalid("the name or IP address of a host"))?;
        let config = Arc::new(files.load()?);
        Ok(Self {
            address: address.into(),
            server_name,
            files,
            last_good: Arc::new(Mutex::new(config)),
            cluster: cluster.into(),
        })
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    /// Connects, completes the TLS handshake and waits for the node to accept, all within
    /// [`CONNECT_TIMEOUT`].
    pub async fn connect(&self) -> std::io::Result<TlsStream<TcpStream>> {
        tokio::time::timeout(CONNECT_TIMEOUT, self.connect_unbounded())
            .await
            .map_err(|_| std::io::Error::new(std::io::ErrorKind::TimedOut, "no connection in time"))?
    }

    async fn connect_unbounded(&self) -> std::io::Result<TlsStream<TcpStream>> {
        let config = {
            let mut last_good = self.last_good.lock().unwrap_or_else(PoisonError::into_inner);
            match self.files.load() {
                Ok(fresh) => *last_good = Arc::new(fresh),
                Err(error) => {
                    tracing::warn!(%error, "certificates are not readable now; the last ones are used")
                }
            }
            Arc::clone(&last_good)
        };
        let tcp = TcpStream::connect(&*self.address).await?;
        tcp.set_nodelay(true)?;
        let explained = |error| explain(error, &self.address, &self.files);
        let name = self.server_name.clone();
        let mut tls = TlsConnector::from(config).connect(name, tcp).await.map_err(explained)?;
        self.check_cluster(&tls)?;
        // In TLS 1.3 the client finishes its handshake before the node has checked its certificate. A node
        // that accepts it sends HTTP/2 settings first; one that refuses sends an alert. Wait for either, so
        // that no call is sent on a connection that is already refused.
        if tls.fill_buf().await.map_err(explained)?.is_empty() {
            let closed = "the node closed the connection at once: it may have as many as it takes";
            return Err(std::io::Error::new(std::io::ErrorKind::ConnectionAborted, closed));
        }
        Ok(tls)
    }

    /// Checks that the node's certificate, if it names any Okno identities, names one in the expected
    /// cluster.
    fn check_cluster(&self, tls: &TlsStream<TcpStream>) -> std::io::Result<()> {
        if self.cluster.is_empty() {
            return Ok(());
        }
        let Some(certificate) = tls.get_ref().1.peer_certificates().and_then(|chain| chain.first()) else {
            return Ok(());
        };
        let clusters = identity_clusters(certificate);
        if clusters.is_empty() || clusters.iter().any(|name| **name == *self.cluster) {
            return Ok(());
        }
        Err(TrustError::foreign(&self.address, &clusters.join(", "), &self.cluster))
    }
}

/// Clusters named by the URI identities `okno://<cluster>/<kind>/<id>` of a certificate.
fn identity_clusters(certificate: &CertificateDer<'_>) -> Vec<String> {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return Vec::new() };
    let Ok(Some(names)) = parsed.subject_alternative_name() else { return Vec::new() };
    names
        .value
        .general_names
        .iter()
        .filter_map(|name| match name {
            x509_parser::extensions::GeneralName::URI(uri) => uri.strip_prefix("okno://"),
            _ => None,
        })
        .filter_map(|rest| rest.split('/').next())
        .map(str::to_owned)
        .collect()
}

impl tower::Service<http::Uri> for Connector {
    type Response = TokioIo<TlsStream<TcpStream>>;
    type Error = std::io::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut task::Context<'_>) -> task::Poll<Result<(), Self::Error>> {
        task::Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: http::Uri) -> Self::Future {
        let connector = self.clone();
        Box::pin(async move { connector.connect().await.map(TokioIo::new) })
    }
}
