//! Carries the requests of `object_store` over `okno-http`, and classifies failures.
//!
//! An `okno_http::Client` is bound to one server and uses only the path and query of a request. It follows no
//! redirect. The library has no other HTTP client, so it cannot reach any other host.

use crate::{BucketError, BucketSection, PART_BYTES, settings::Location};
use bytes::Bytes;
use http::{Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use object_store::{
    ClientOptions,
    client::{HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService},
};
use okno_http::{Client, Options, Pool, Proxy};
use std::{
    fmt,
    sync::{Arc, OnceLock},
    time::Duration,
};

/// Idle connections are closed before common servers close them, which takes five seconds or more.
const POOL: Pool = Pool { idle_max: 8, idle_timeout: Duration::from_secs(4) };
/// The error codes by which servers report a full bucket or an exhausted quota.
const FULL_CODES: [&str; 5] =
    ["Quota", "StorageFull", "InsufficientStorage", "InsufficientCapacity", "MaxSizeExceeded"];

#[derive(Clone)]
pub(crate) struct Transport(Arc<Inner>);

struct Inner {
    section: BucketSection,
    location: Location,
    /// The client is built at the first request that finds its files readable, so a missing file stops no program.
    client: OnceLock<Client>,
}

impl fmt::Debug for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Transport({})", self.0.location.server)
    }
}

/// Builds the client for the section's server. The error begins with the name of a setting.
pub(crate) fn client(section: &BucketSection, location: &Location) -> Result<Client, String> {
    let tls = || {
        let bytes = okno_pki::files::read(&section.ca).map_err(|error| error.to_string())?;
        okno_http::tls_config(okno_pki::files::certificates(&bytes)?, None).map_err(|error| error.to_string())
    };
    let tls = location.server.starts_with("https:").then(tls).transpose();
    let options = Options {
        tls: tls.map_err(|detail| format!("ca: {}: {detail}", section.ca.display()))?,
        proxy: Proxy::from_settings(section.proxy.as_deref(), section.proxy_credentials_file.as_deref())?,
        connect_timeout: Options::default().connect_timeout.min(section.timeout / 2),
        pool: Some(POOL),
        ..Options::default()
    };
    let server = location.server.parse().map_err(|error| format!("url: {error}"))?;
    Client::new(&server, options).map_err(|detail| format!("url: {detail}"))
}

impl Transport {
    pub fn new(section: &BucketSection, location: &Location) -> Self {
        Self(Arc::new(Inner {
            section: section.clone(),
            location: location.clone(),
            client: OnceLock::new(),
        }))
    }

    fn client(&self) -> Result<&Client, BucketError> {
        if let Some(client) = self.0.client.get() {
            return Ok(client);
        }
        let built = client(&self.0.section, &self.0.location).map_err(BucketError::Settings)?;
        Ok(self.0.client.get_or_init(|| built))
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let client = self.client().map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?;
        let (head, body) = request.into_parts();
        let request = http::Request::from_parts(head, Full::new(body.collect().await?.to_bytes()));
        let response =
            client.fetch(request, self.0.section.timeout, PART_BYTES).await.map_err(no_response)?;
        match refusal(&response) {
            Some((kind, error)) => Err(HttpError::new(kind, error)),
            None => Ok(response.map(Into::into)),
        }
    }
}

/// The kind decides about retries: `Connect` is always retried, and `Interrupted` only for idempotent requests.
fn no_response(error: okno_http::Error) -> HttpError {
    use okno_http::Error::{Broken, Connect, Request, Timeout, TooLarge};
    let (kind, error) = match error {
        Connect(cause) => (HttpErrorKind::Connect, BucketError::Unreachable(cause.to_string())),
        Broken(cause) => (HttpErrorKind::Interrupted, BucketError::Unreachable(cause)),
        Timeout(within) => (HttpErrorKind::Timeout, BucketError::Slow(within)),
        Request(_) | TooLarge(_) => (HttpErrorKind::Unknown, BucketError::Failed(error.to_string())),
    };
    HttpError::new(kind, error)
}

/// Returns the failure that a response reports, or `None` if `object_store` interprets the response itself.
fn refusal(response: &Response<Bytes>) -> Option<(HttpErrorKind, BucketError)> {
    let status = response.status();
    if status.is_success() {
        return None;
    }
    let code = error_code(response.body());
    let said = format!("HTTP {} {code}", status.as_u16()).trim_end().to_owned();
    let error = match status {
        _ if code == "NoSuchBucket" => BucketError::NoBucket,
        _ if FULL_CODES.iter().any(|full| code.contains(full)) => BucketError::Full(said),
        StatusCode::INSUFFICIENT_STORAGE => BucketError::Full(said),
        StatusCode::NOT_FOUND | StatusCode::CONFLICT | StatusCode::PRECONDITION_FAILED => return None,
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => BucketError::Denied(said),
        StatusCode::NOT_IMPLEMENTED => {
            BucketError::Failed(format!("the server lacks a needed feature ({said})"))
        }
        _ if status.is_redirection() => {
            BucketError::Failed(format!("the server redirects ({said}): check the URL and the region"))
        }
        // A throttled request had no effect, so any can be repeated.
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
            return Some((HttpErrorKind::Connect, BucketError::Failed(said)));
        }
        _ if status.is_server_error() => {
            return Some((HttpErrorKind::Interrupted, BucketError::Failed(said)));
        }
        _ => BucketError::Failed(said),
    };
    Some((HttpErrorKind::Unknown, error))
}

/// Returns the code in an S3 error document, or an empty string.
fn error_code(body: &[u8]) -> String {
    let text = String::from_utf8_lossy(&body[..body.len().min(4_096)]);
    let rest = text.split_once("<Code>").map_or("", |(_, rest)| rest);
    rest.chars().take_while(char::is_ascii_alphanumeric).take(64).collect()
}
