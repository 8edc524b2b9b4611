//! An HTTP client for SMEV's endpoint, bounded in time and size. Connections can be reused, because every
//! response identifies its message.

use crate::{Transient, rate::CallRates, received::IdScanner, settings::Smev};
use anyhow::{Context as _, Result, anyhow, bail};
use bytes::Bytes;
use http::{Request, Uri, header};
use http_body_util::Full;
use okno_http::{Body, Client, ConnectError, Error, Options, Pool, Proxy};
use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Limit on idle connections. `IDLE_FOR` is shorter than any server's idle timeout, so that none closes
/// during a call.
const IDLE_MAX: usize = 128;
const IDLE_FOR: Duration = Duration::from_secs(2);
const HEAD_BYTES_MAX: usize = 64 * 1024;
/// The timeout grows by one second per this many bytes, to allow for slow links.
const BYTES_A_SECOND: u64 = 128 * 1024;

/// How long the reserve route is used before the main one is tried again.
const RESERVE_FOR: Duration = Duration::from_secs(300);

pub struct Http {
    /// The main route, and the reserve if there is one.
    routes: Vec<(Uri, Client)>,
    /// When the main route last failed, while the reserve is in use.
    failed_at: Mutex<Option<Instant>>,
    rates: CallRates,
    answer: Duration,
    answer_bytes_max: u64,
    kept_bytes_max: u64,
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
    pub glimpse: IdScanner,
    /// The permit held by a response larger than `answer_bytes_max`.
    pub oversized: Option<OwnedSemaphorePermit>,
}

fn no_connection(why: impl std::fmt::Display) -> Transient {
    Transient(format!("Нет связи со СМЭВ: {why}"))
}

fn route(smev: &Smev, url: &str, proxy: Option<&str>) -> Result<(Uri, Client)> {
    let url: Uri = url.parse().context("smev.url")?;
    let tls = match (url.scheme_str(), &smev.ca) {
        (Some("http"), None) => None,
        (Some("https"), Some(ca)) => {
            Some(okno_http::tls_config(crate::settings::certificates(ca)?, None).context("smev.ca")?)
        }
        _ => bail!("smev.url: expected http://…, or https://… together with smev.ca"),
    };
    let options = Options {
        tls,
        proxy: Proxy::from_settings(proxy, smev.proxy_credentials_file.as_deref())
            .map_err(|error| anyhow!("smev.{error}"))?,
        connect_timeout: Duration::from_millis(smev.connect_ms),
        head_bytes_max: HEAD_BYTES_MAX,
        pool: Some(Pool { idle_max: IDLE_MAX, idle_timeout: IDLE_FOR }),
        ..Options::default()
    };
    let client = Client::new(&url, options).map_err(|error| anyhow!("smev.url: {error}"))?;
    Ok((url, client))
}

impl Http {
    pub fn new(smev: &Smev) -> Result<Self> {
        let mut routes = vec![route(smev, &smev.url, smev.proxy.as_deref())?];
        if smev.reserve_url.is_some() || smev.reserve_proxy.is_some() {
            let (url, proxy) = (
                smev.reserve_url.as_ref().unwrap_or(&smev.url),
                smev.reserve_proxy.as_ref().or(smev.proxy.as_ref()),
            );
            routes.push(
                route(smev, url, proxy.map(String::as_str))
                    .context("smev.reserve_url or smev.reserve_proxy, checked as the main route")?,
            );
        }
        Ok(Self {
            routes,
            failed_at: Mutex::default(),
            rates: CallRates::new(smev),
            answer: Duration::from_millis(smev.answer_ms),
            answer_bytes_max: smev.answer_bytes_max,
            kept_bytes_max: smev.kept_bytes_max,
            oversized: Arc::new(Semaphore::new(1)),
        })
    }

    pub fn is_on_reserve(&self) -> bool {
        self.failed_at
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .is_some_and(|at| at.elapsed() < RESERVE_FOR)
    }

    /// Posts by the route in use. A failure is returned, and makes the caller's next attempt take the other route.
    pub async fn post(&self, operation: &str, envelope: Bytes) -> Result<Reply, Transient> {
        self.rates.wait(operation).await;
        let is_on_reserve = self.is_on_reserve();
        let reply = self.post_by(&self.routes[usize::from(is_on_reserve)], operation, envelope).await;
        // A gateway answers 502 to 504 for a link that is down.
        if self.routes.len() > 1
            && !reply.as_ref().is_ok_and(|reply| !(502..=504).contains(&reply.status.as_u16()))
        {
            *self.failed_at.lock().unwrap_or_else(PoisonError::into_inner) =
                (!is_on_reserve).then(Instant::now);
        }
        reply
    }

    async fn post_by(
        &self,
        (url, client): &(Uri, Client),
        operation: &str,
        envelope: Bytes,
    ) -> Result<Reply, Transient> {
        let within = self.time_for(envelope.len() as u64);
        let request = Request::post(url.path_and_query().map_or("/", |path| path.as_str()))
            .header(header::HOST, url.authority().map_or("", |authority| authority.as_str()))
            .header(header::CONTENT_TYPE, "text/xml; charset=UTF-8")
            .header("SOAPAction", format!("\"urn:{operation}\""))
            .body(Full::new(envelope))
            .map_err(no_connection)?;
        let response = client.send(request, within).await.map_err(|error| match error {
            Error::Connect(ConnectError::Timeout(_)) => no_connection("не удаётся соединиться"),
            Error::Timeout(_) => no_connection("нет ответа"),
            other => no_connection(other),
        });
        let (head, body) = response?.into_parts();
        let content_type = head.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let mut reply = Reply {
            status: head.status,
            content_type: content_type.unwrap_or_default().chars().take(1_000).collect(),
            body: Bytes::new(),
            size: 0,
            glimpse: IdScanner::default(),
            oversized: None,
        };
        self.read(body, &mut reply).await?;
        Ok(reply)
    }

    fn time_for(&self, bytes: u64) -> Duration {
        self.answer + Duration::from_secs(bytes.min(self.kept_bytes_max) / BYTES_A_SECOND)
    }

    /// Reads a body to its end, even beyond the stored limit, because the id needed to acknowledge it comes
    /// last.
    async fn read(&self, mut body: Body, reply: &mut Reply) -> Result<(), Transient> {
        let (mut kept, mut began) = (Vec::new(), tokio::time::Instant::now());
        loop {
            let piece = tokio::time::timeout_at(began + self.time_for(reply.size), body.chunk()).await;
            let Some(piece) =
                piece.map_err(|_| no_connection("ответ не дошёл до конца"))?.map_err(no_connection)?
            else {
                break;
            };
            reply.size += piece.len() as u64;
            if reply.size > self.answer_bytes_max && reply.oversized.is_none() {
                reply.oversized = Some(self.oversized.clone().acquire_owned().await.map_err(no_connection)?);
                began = tokio::time::Instant::now();
            }
            reply.glimpse.feed(&piece);
            let room = usize::try_from(self.kept_bytes_max).unwrap_or(usize::MAX) - kept.len();
            kept.extend_from_slice(&piece[..piece.len().min(room)]);
        }
        reply.body = kept.into();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    #[tokio::test]
    async fn a_request_goes_through_the_configured_proxy() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let settings =
            |proxy| Smev { url: "http://smev.invalid:7500/ws".into(), proxy: Some(proxy), ..Smev::default() };
        let error = Http::new(&settings("proxy".into())).err().unwrap();
        assert_eq!(error.to_string(), "smev.proxy: expected http://host:port");

        let http = Http::new(&settings(format!("http://{}", listener.local_addr().unwrap()))).unwrap();
        let proxy = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            for (request, response) in [
                ("CONNECT smev.invalid:7500 ", "HTTP/1.1 200 OK\r\n\r\n"),
                ("POST /ws ", "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n<a/>"),
            ] {
                let mut head = Vec::new();
                while !head.ends_with(b"\r\n\r\n") {
                    head.push(stream.read_u8().await.unwrap());
                }
                assert!(head.starts_with(request.as_bytes()), "{}", head.escape_ascii());
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        };
        let (reply, ()) = tokio::join!(http.post("Ack", Bytes::new()), proxy);
        assert_eq!(reply.unwrap().body, "<a/>");
    }
}
