//! An HTTP client for SMEV's endpoint, bounded in time and size. Connections can be reused, because every
//! response identifies its message.

use crate::{Later, received::Glimpse, settings::Smev};
use anyhow::{Context as _, Result, bail};
use bytes::Bytes;
use http::{Request, Uri, header};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};
use tokio_rustls::TlsConnector;

/// Limit on idle connections. `IDLE_FOR` is shorter than any server's idle timeout, so that none closes
/// during a call.
const IDLE_MAX: usize = 128;
const IDLE_FOR: Duration = Duration::from_secs(2);
const HEAD_BYTES_MAX: usize = 64 * 1024;
/// The timeout grows by one second per this many bytes, to allow for slow links.
const BYTES_A_SECOND: u64 = 128 * 1024;

type Connection = SendRequest<Full<Bytes>>;

pub struct Http {
    url: Uri,
    host: String,
    port: u16,
    tls: Option<(TlsConnector, ServerName<'static>)>,
    connect: Duration,
    answer: Duration,
    answer_bytes_max: u64,
    kept_bytes_max: u64,
    idle: Mutex<Vec<(Instant, Connection)>>,
    /// Allows only one oversized response in memory at a time.
    oversized: Arc<Semaphore>,
}

/// A response, with whatever status.
pub struct Reply {
    pub status: http::StatusCode,
    pub content_type: String,
    /// The body, truncated to `kept_bytes_max`.
    pub body: Bytes,
    /// The number of bytes received.
    pub size: u64,
    pub glimpse: Glimpse,
    /// The permit held by a response larger than `answer_bytes_max`.
    pub oversized: Option<OwnedSemaphorePermit>,
}

fn silent(why: impl std::fmt::Display) -> Later {
    Later(format!("Нет связи со СМЭВ: {why}"))
}

impl Http {
    pub fn new(smev: &Smev) -> Result<Self> {
        let url: Uri = smev.url.parse().context("smev.url")?;
        let host = url.host().context("smev.url has no host")?.trim_matches(['[', ']']).to_owned();
        let (tls, port) = match (url.scheme_str(), &smev.ca) {
            (Some("http"), None) => (None, 80),
            (Some("https"), Some(ca)) => {
                let mut roots = rustls::RootCertStore::empty();
                for certificate in crate::settings::certificates(ca)? {
                    roots.add(certificate).context("smev.ca")?;
                }
                let config = rustls::ClientConfig::builder_with_provider(Arc::new(
                    rustls::crypto::ring::default_provider(),
                ))
                .with_safe_default_protocol_versions()?
                .with_root_certificates(roots)
                .with_no_client_auth();
                let name =
                    ServerName::try_from(host.clone()).context("smev.url: the host is no name or address")?;
                (Some((TlsConnector::from(Arc::new(config)), name)), 443)
            }
            _ => bail!("smev.url: expected http://…, or https://… together with smev.ca"),
        };
        Ok(Self {
            port: url.port_u16().unwrap_or(port),
            url,
            host,
            tls,
            connect: Duration::from_millis(smev.connect_ms),
            answer: Duration::from_millis(smev.answer_ms),
            answer_bytes_max: smev.answer_bytes_max,
            kept_bytes_max: smev.kept_bytes_max,
            idle: Mutex::default(),
            oversized: Arc::new(Semaphore::new(1)),
        })
    }

    pub async fn post(&self, operation: &str, envelope: Bytes) -> Result<Reply, Later> {
        let within = self.time_for(envelope.len() as u64);
        let request = Request::post(self.url.path_and_query().map_or("/", |path| path.as_str()))
            .header(header::HOST, self.url.authority().map_or("", |authority| authority.as_str()))
            .header(header::CONTENT_TYPE, "text/xml; charset=UTF-8")
            .header("SOAPAction", format!("\"urn:{operation}\""))
            .body(Full::new(envelope))
            .map_err(silent)?;
        let mut connection = timeout(self.connect, self.connection())
            .await
            .map_err(|_| silent("не удаётся соединиться"))??;
        let response = timeout(within, connection.send_request(request)).await;
        let (head, body) = response.map_err(|_| silent("нет ответа"))?.map_err(silent)?.into_parts();
        let content_type = head.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let mut reply = Reply {
            status: head.status,
            content_type: content_type.unwrap_or_default().chars().take(1_000).collect(),
            body: Bytes::new(),
            size: 0,
            glimpse: Glimpse::default(),
            oversized: None,
        };
        self.read(body, &mut reply).await?;
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if idle.len() < IDLE_MAX {
            idle.push((Instant::now(), connection));
        }
        Ok(reply)
    }

    fn time_for(&self, bytes: u64) -> Duration {
        self.answer + Duration::from_secs(bytes.min(self.kept_bytes_max) / BYTES_A_SECOND)
    }

    /// Reads a body to its end, even beyond the stored limit, because the id needed to acknowledge it comes
    /// last.
    async fn read(&self, mut body: hyper::body::Incoming, reply: &mut Reply) -> Result<(), Later> {
        let (mut kept, mut began) = (Vec::new(), tokio::time::Instant::now());
        loop {
            let frame = tokio::time::timeout_at(began + self.time_for(reply.size), body.frame()).await;
            let Some(frame) = frame.map_err(|_| silent("ответ не дошёл до конца"))? else {
                break;
            };
            let Ok(piece) = frame.map_err(silent)?.into_data() else { continue };
            reply.size += piece.len() as u64;
            if reply.size > self.answer_bytes_max && reply.oversized.is_none() {
                reply.oversized = Some(self.oversized.clone().acquire_owned().await.map_err(silent)?);
                began = tokio::time::Instant::now();
            }
            reply.glimpse.feed(&piece);
            let room = usize::try_from(self.kept_bytes_max).unwrap_or(usize::MAX) - kept.len();
            kept.extend_from_slice(&piece[..piece.len().min(room)]);
        }
        reply.body = kept.into();
        Ok(())
    }

    fn kept(&self) -> Option<Connection> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.retain(|(since, _)| since.elapsed() < IDLE_FOR);
        idle.pop().map(|(_, connection)| connection)
    }

    async fn connection(&self) -> Result<Connection, Later> {
        while let Some(mut connection) = self.kept() {
            if connection.ready().await.is_ok() {
                return Ok(connection);
            }
        }
        let tcp = TcpStream::connect((self.host.as_str(), self.port))
            .await
            .map_err(|error| silent(error.kind()))?;
        tcp.set_nodelay(true).map_err(|error| silent(error.kind()))?;
        match &self.tls {
            None => begin(tcp).await,
            Some((tls, name)) => begin(tls.connect(name.clone(), tcp).await.map_err(silent)?).await,
        }
    }
}

async fn begin(wire: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) -> Result<Connection, Later> {
    let handshake = http1::Builder::new().max_buf_size(HEAD_BYTES_MAX).handshake(TokioIo::new(wire)).await;
    let (connection, driver) = handshake.map_err(silent)?;
    // It ends when the connection, or a response that is under way, is dropped.
    tokio::spawn(driver);
    Ok(connection)
}
