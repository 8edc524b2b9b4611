//! Opens connections for the client: TCP, then the proxy's tunnel, then TLS, all within one time-out.

use crate::{ConnectError, Proxy};
use http::Uri;
use hyper_util::{
    client::legacy::connect::{Connected, Connection, proxy::Tunnel},
    rt::TokioIo,
};
use rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, ServerName},
    sign::{CertifiedKey, SingleCertAndKey},
};
use std::{
    io::{self, ErrorKind},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
};
use tokio_rustls::TlsConnector;
use tower::{Service, ServiceExt as _};

type Connecting<T, E> = Pin<Box<dyn Future<Output = Result<TokioIo<T>, E>> + Send>>;
/// hyper-util does not export this type by name.
type TunnelError = <Tunnel<Tcp> as Service<Uri>>::Error;

/// Builds a configuration for TLS 1.2 and 1.3 that trusts only `authorities`. `identity` is the client certificate.
pub fn tls_config(
    authorities: Vec<CertificateDer<'static>>,
    identity: Option<CertifiedKey>,
) -> Result<ClientConfig, rustls::Error> {
    let mut roots = RootCertStore::empty();
    for certificate in authorities {
        roots.add(certificate)?;
    }
    let builder = ClientConfig::builder_with_provider(okno_pki::provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots);
    Ok(match identity {
        None => builder.with_no_client_auth(),
        Some(identity) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))),
    })
}

/// Returns the host of `url`, without the brackets of an IPv6 address.
pub(crate) fn host(url: &Uri) -> &str {
    url.host().unwrap_or_default().trim_matches(['[', ']'])
}

/// A connection with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

impl Connection for Box<dyn Stream> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

/// Connects to the server of one client.
#[derive(Clone)]
pub(crate) struct Connector {
    /// The server's URL. It always has a port, because the tunnel would assume 443 for `http://` too.
    pub server: Uri,
    pub tls: Option<(TlsConnector, ServerName<'static>)>,
    pub proxy: Option<Proxy>,
    pub timeout: Duration,
}

impl Connector {
    async fn connect(self) -> Result<Box<dyn Stream>, ConnectError> {
        let tcp = match self.proxy {
            None => Tcp.oneshot(self.server).await.map_err(|error| ConnectError::Tcp(error.kind()))?,
            Some(proxy) => tunnel(proxy, self.server).await?,
        };
        let Some((tls, name)) = self.tls else { return Ok(Box::new(tcp.into_inner())) };
        let stream = tls.connect(name, tcp.into_inner()).await;
        Ok(Box::new(stream.map_err(|error| ConnectError::Tls(error.to_string()))?))
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Stream>>;
    type Error = ConnectError;
    type Future = Connecting<Box<dyn Stream>, ConnectError>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let (limit, connecting) = (self.timeout, self.clone().connect());
        Box::pin(async move {
            let stream = tokio::time::timeout(limit, connecting).await;
            stream.map_err(|_| ConnectError::Timeout(limit))?.map(TokioIo::new)
        })
    }
}

async fn tunnel(proxy: Proxy, server: Uri) -> Result<TokioIo<TcpStream>, ConnectError> {
    let mut tunnel = Tunnel::new(proxy.url, Tcp);
    if let Some(authorization) = proxy.authorization {
        tunnel = tunnel.with_auth(authorization);
    }
    tunnel.oneshot(server).await.map_err(|error| match error {
        TunnelError::ConnectFailed(cause) => {
            ConnectError::ProxyUnreachable(cause.downcast_ref().map_or(ErrorKind::Other, io::Error::kind))
        }
        TunnelError::ProxyAuthRequired => ConnectError::ProxyCredentials,
        _ => ConnectError::ProxyRefused,
    })
}

/// Opens a TCP connection to the host and port of a URL.
struct Tcp;

impl Service<Uri> for Tcp {
    type Response = TokioIo<TcpStream>;
    type Error = io::Error;
    type Future = Connecting<TcpStream, io::Error>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        Box::pin(async move {
            let port = url.port_u16().ok_or(ErrorKind::InvalidInput)?;
            let tcp = TcpStream::connect((host(&url), port)).await?;
            tcp.set_nodelay(true)?;
            Ok(TokioIo::new(tcp))
        })
    }
}
