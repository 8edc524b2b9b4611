//! One HTTP request to a service and its response, bounded in time and size.
//!
//! Each request uses a new connection: on a reused one, a service that responds twice would answer the next
//! message with its second response. TLS sessions are resumed, so new connections are cheap.

use super::{
    retry_after,
    settings::Service,
    signing::{self, Signing},
};
use crate::message::Message;
use anyhow::{Context as _, Result, anyhow};
use bytes::Bytes;
use http::{HeaderValue, Request, StatusCode, header};
use http_body_util::Full;
use okno_http::{Client, ConnectError, Options, Proxy};
use okno_pki::{files, pair};
use rustls::ClientConfig;
use rustls_pki_types::CertificateDer;
use std::{path::Path, time::Duration};

/// Limit on the number of response headers. `HEAD_BYTES_MAX` limits their size.
const HEADERS_MAX: usize = 64;
const HEAD_BYTES_MAX: usize = 32 * 1024;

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

impl Fault {
    fn of(error: okno_http::Error) -> Self {
        match error {
            okno_http::Error::Request(why) => Self::Request(why),
            okno_http::Error::Connect(ConnectError::Timeout(limit)) => Self::ConnectTime(limit),
            okno_http::Error::Connect(ConnectError::Tls(why)) => Self::Tls(why),
            okno_http::Error::Connect(why) => Self::Connect(why.to_string()),
            okno_http::Error::Timeout(limit) => Self::Time(limit),
            okno_http::Error::Broken(why) => Self::Broken(why),
            okno_http::Error::TooLarge(limit) => Self::TooLarge(limit),
        }
    }
}

/// An HTTP client for one service.
pub struct Exchange {
    service: Service,
    client: Client,
    pub(super) signing: Option<Signing>,
}

impl Exchange {
    pub fn new(service: Service) -> Result<Self> {
        Self::with_proxy(service, None)
    }

    /// Creates an exchange that connects through `proxy`, if there is one.
    pub fn with_proxy(service: Service, proxy: Option<Proxy>) -> Result<Self> {
        let plain = service.url.scheme_str() == Some("http");
        let options = Options {
            tls: if plain { None } else { Some(config(&service)?) },
            proxy,
            connect_timeout: service.connect,
            headers_max: HEADERS_MAX,
            head_bytes_max: HEAD_BYTES_MAX,
            pool: None,
        };
        let client = Client::new(&service.url, options).map_err(|error| anyhow!("service.url: {error}"))?;
        Ok(Self { service, client, signing: None })
    }

    /// Sends the message and waits for the whole answer.
    pub async fn post(&self, message: &Message) -> Result<Answer, Fault> {
        self.send(self.request(message).await?, &message.id).await
    }

    /// Sends the message like [`Self::post`], with this content type instead of the service's.
    pub async fn post_as(&self, message: &Message, content_type: &str) -> Result<Answer, Fault> {
        let mut request = self.request(message).await?;
        let content_type =
            HeaderValue::from_str(content_type).map_err(|error| Fault::Request(error.to_string()))?;
        request.headers_mut().insert(header::CONTENT_TYPE, content_type);
        self.send(request, &message.id).await
    }

    /// Sends a request built by the caller for the message with this id, and waits for the whole response.
    pub async fn send(&self, request: Request<Full<Bytes>>, id: &str) -> Result<Answer, Fault> {
        let response = self.client.send(request, self.service.answer).await;
        let (head, body) = response.map_err(Fault::of)?.into_parts();
        let echoed = head.headers.get(IDEMPOTENCY_KEY);
        if echoed.is_some_and(|key| key.as_bytes() != id.as_bytes()) {
            return Err(Fault::OtherMessage);
        }
        let body = body.collect(self.service.answer_bytes_max).await.map_err(Fault::of)?;
        // A gateway cannot sign its errors, and they end no request.
        if let Some(signing) = self.signing.as_ref().filter(|_| !super::is_retried(head.status)) {
            let verified = signing.verify(id, &body, head.headers.get(signing::HEADER)).await;
            verified.map_err(|why| Fault::Broken(format!("HTTP {}, and {why}", head.status.as_u16())))?;
        }
        let retry_after = retry_after(head.headers.get(header::RETRY_AFTER));
        Ok(Answer { status: head.status, retry_after, body })
    }

    async fn request(&self, message: &Message) -> Result<Request<Full<Bytes>>, Fault> {
        let value = |text: &str| {
            HeaderValue::from_str(text).map_err(|_| Fault::Request("a header cannot carry it".into()))
        };
        let authority = self.service.url.authority().map_or("", |authority| authority.as_str());
        let path = self.service.url.path_and_query().map_or("/", |path| path.as_str());
        let mut request = Request::post(path);
        if let Some(signing) = &self.signing {
            request = request.header(signing::HEADER, signing.sign(&message.id, &message.body).await?);
        }
        request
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
pub(super) fn encoded(text: &str) -> String {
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

fn config(service: &Service) -> Result<ClientConfig> {
    let authorities = certificates(&service.ca)?;
    let identity = match &service.own {
        None => None,
        Some((chain, key)) => {
            let own = files::key(&read(key)?).map_err(|error| anyhow!("{}: {error}", key.display()))?;
            Some(pair(certificates(chain)?, &own).map_err(|error| anyhow!("{}: {error}", chain.display()))?)
        }
    };
    let mut config =
        okno_http::tls_config(authorities, identity).with_context(|| service.ca.display().to_string())?;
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
