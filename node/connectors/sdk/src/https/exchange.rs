//! One HTTP request to a service and its response, bounded in time and size.
//!
//! Each request uses a new connection: on a reused one, a service that responds twice would answer the next
//! message with its second response. TLS sessions are resumed, so new connections are cheap.

use super::{retry_after, settings::Service};
use crate::message::Message;
use anyhow::{Context as _, Result, anyhow};
use bytes::Bytes;
use http::{HeaderValue, Request, StatusCode, header};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use okno_pki::{files, pair};
use rustls::{ClientConfig, RootCertStore, sign::SingleCertAndKey};
use rustls_pki_types::{CertificateDer, ServerName};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::TlsConnector;

/// Limit on the number of response headers. `HEAD_BYTES_MAX` limits their size.
const HEADERS_MAX: usize = 64;
const HEAD_BYTES_MAX: usize = 32 * 1024;
/// The port of a URL without one.
const PORT: u16 = 443;
const PLAIN_PORT: u16 = 80;

/// A response.
#[derive(Debug, PartialEq, Eq)]
pub struct Answer {
    pub status: StatusCode,
    pub retry_after: Option<Duration>,
    pub body: Bytes,
}

/// The reason that no response was received. The texts go into journals, so they contain no addresses or
/// contents.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    #[error("no connection: {0}")]
    Connect(String),
    #[error("no connection within {0:?}")]
    ConnectTime(Duration),
    #[error("TLS: {0}")]
    Tls(String),
    #[error("no answer within {0:?}")]
    Time(Duration),
    #[error("the answer broke off or is none: {0}")]
    Broken(String),
    #[error("the answer has more than {0} bytes")]
    TooLarge(usize),
    #[error("the answer is to another message")]
    OtherMessage,
    #[error("the request cannot be made: {0}")]
    Request(String),
}

/// A connection, with TLS or without.
trait Wire: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Wire for T {}

/// An HTTP client for one service.
pub struct Exchange {
    service: Service,
    host: String,
    port: u16,
    name: ServerName<'static>,
    /// `None` for an `http://` URL, which only the settings of an SMS gateway allow.
    tls: Option<TlsConnector>,
}

impl Exchange {
    pub fn new(service: Service) -> Result<Self> {
        let host = service.url.host().context("service.url has no host")?;
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let name =
            ServerName::try_from(host.clone()).context("service.url: the host is no name or address")?;
        let plain = service.url.scheme_str() == Some("http");
        let port = service.url.port_u16().unwrap_or(if plain { PLAIN_PORT } else { PORT });
        let tls = if plain { None } else { Some(TlsConnector::from(Arc::new(config(&service)?))) };
        Ok(Self { service, host, port, name, tls })
    }

    /// Sends the message and waits for the whole answer.
    pub async fn post(&self, message: &Message) -> Result<Answer, Fault> {
        self.send(self.request(message)?, &message.id).await
    }

    /// Sends a request built by the caller for the message with this id, and waits for the whole response.
    pub async fn send(&self, request: Request<Full<Bytes>>, id: &str) -> Result<Answer, Fault> {
        let connect = self.service.connect;
        let stream = timeout(connect, self.connect()).await.map_err(|_| Fault::ConnectTime(connect))??;
        let within = self.service.answer;
        timeout(within, self.exchange(stream, request, id)).await.map_err(|_| Fault::Time(within))?
    }

    async fn connect(&self) -> Result<Box<dyn Wire>, Fault> {
        let tcp = TcpStream::connect((self.host.as_str(), self.port)).await;
        let tcp = tcp.map_err(|error| Fault::Connect(error.kind().to_string()))?;
        tcp.set_nodelay(true).map_err(|error| Fault::Connect(error.kind().to_string()))?;
        let Some(tls) = &self.tls else { return Ok(Box::new(tcp)) };
        let stream = tls.connect(self.name.clone(), tcp).await;
        Ok(Box::new(stream.map_err(|error| Fault::Tls(error.to_string()))?))
    }

    async fn exchange(
        &self,
        stream: Box<dyn Wire>,
        request: Request<Full<Bytes>>,
        id: &str,
    ) -> Result<Answer, Fault> {
        let broken = |error: hyper::Error| Fault::Broken(error.to_string());
        let (mut sender, connection) = http1::Builder::new()
            .max_headers(HEADERS_MAX)
            .max_buf_size(HEAD_BYTES_MAX)
            .handshake::<_, Full<Bytes>>(TokioIo::new(stream))
            .await
            .map_err(broken)?;
        // Dropping this guard aborts the connection, whatever its state.
        let _driven = Driven(tokio::spawn(connection).abort_handle());
        let response = sender.send_request(request).await.map_err(broken)?;
        let (head, body) = response.into_parts();
        let echoed = head.headers.get(IDEMPOTENCY_KEY);
        if echoed.is_some_and(|key| key.as_bytes() != id.as_bytes()) {
            return Err(Fault::OtherMessage);
        }
        let body = self.whole(body).await?;
        let retry_after = retry_after(head.headers.get(header::RETRY_AFTER));
        Ok(Answer { status: head.status, retry_after, body: body.into() })
    }

    /// Reads the whole body. Fails if it is too large or ends earlier than the headers declare.
    async fn whole(&self, mut body: hyper::body::Incoming) -> Result<Vec<u8>, Fault> {
        let most = self.service.answer_bytes_max;
        let mut whole = Vec::new();
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|error| Fault::Broken(error.to_string()))?;
            let Ok(piece) = frame.into_data() else { continue };
            if whole.len() + piece.len() > most {
                return Err(Fault::TooLarge(most));
            }
            whole.extend_from_slice(&piece);
        }
        Ok(whole)
    }

    fn request(&self, message: &Message) -> Result<Request<Full<Bytes>>, Fault> {
        let value = |text: &str| {
            HeaderValue::from_str(text).map_err(|_| Fault::Request("a header cannot carry it".into()))
        };
        let authority = self.service.url.authority().map_or("", |authority| authority.as_str());
        let path = self.service.url.path_and_query().map_or("/", |path| path.as_str());
        Request::post(path)
            .header(header::HOST, value(authority)?)
            .header(header::CONTENT_TYPE, self.service.content_type.clone())
            .header(header::CONNECTION, HeaderValue::from_static("close"))
            .header(IDEMPOTENCY_KEY, value(&message.id)?)
            .header("okno-kind", value(&encoded(&message.kind))?)
            .header("okno-key", value(&encoded(&message.key))?)
            .header("okno-delivery", HeaderValue::from(message.delivery))
            .body(Full::new(message.body.clone()))
            .map_err(|error| Fault::Request(error.to_string()))
    }
}

/// Percent-encodes a text for a header: `%` and everything but printable ASCII.
fn encoded(text: &str) -> String {
    let mut value = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte == b' ' || (byte.is_ascii_graphic() && byte != b'%') {
            value.push(char::from(byte));
        } else {
            value.push_str(&format!("%{byte:02X}"));
        }
    }
    value
}

/// The header by which a service recognises a repeated message.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// A guard that aborts a task on drop.
struct Driven(tokio::task::AbortHandle);

impl Drop for Driven {
    fn drop(&mut self) {
        self.0.abort();
    }
}

fn config(service: &Service) -> Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(&service.ca)? {
        roots.add(certificate).with_context(|| service.ca.display().to_string())?;
    }
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])?
        .with_root_certificates(roots);
    let mut config = match &service.own {
        None => builder.with_no_client_auth(),
        Some((chain, key)) => {
            let own = files::key(&read(key)?).map_err(|error| anyhow!("{}: {error}", key.display()))?;
            let own =
                pair(certificates(chain)?, &own).map_err(|error| anyhow!("{}: {error}", chain.display()))?;
            builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own)))
        }
    };
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(config)
}

fn read(path: &Path) -> Result<Vec<u8>> {
    files::read(path).with_context(|| path.display().to_string())
}

pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    files::certificates(&read(path)?).map_err(|error| anyhow!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::encoded;

    #[test]
    fn a_header_carries_any_key() {
        assert_eq!(encoded("42:01 a"), "42:01 a");
        assert_eq!(encoded("дом\n100%"), "%D0%B4%D0%BE%D0%BC%0A100%25");
    }
}
