//! Buffered gRPC calls. The switch holds each request in full, so that it can retry the call on another
//! route, and tracks whether an earlier attempt may have taken effect.

use bytes::{BufMut, Bytes, BytesMut};
use http::{HeaderMap, HeaderValue, Request, Response, header};
use http_body::Frame;
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use okno_api::failure::{Failure, Language};
use okno_client::{Effect, MAX_MESSAGE, PATHS, Problem, classify};
use okno_domain::{entity::RefusalClass, method::Flag};
use okno_proto::v1;
use prost::Message;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status, body::Body};

const TIMEOUT: &str = "grpc-timeout";
/// The size of the gRPC message prefix: a compression flag and the length.
const PREFIX_BYTES: usize = 5;
/// The size limit of a buffered response, in bytes. It equals the limit of clients.
const RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The timeout of a call that specifies none. This default and the maximum below are the same as on a node.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(15);
const DEADLINE_MAX: Duration = Duration::from_secs(600);
/// A margin subtracted from the caller's deadline, so that the caller receives the error before its own timer
/// fires.
const RESPONSE_MARGIN: Duration = Duration::from_millis(40);

/// A protobuf message with only field 1, which is `meta` in the request of every mutating method. It gives
/// access to `meta` without knowing the method.
#[derive(Clone, PartialEq, Message)]
struct WithMeta {
    #[prost(message, optional, tag = "1")]
    meta: Option<v1::RequestMeta>,
}

/// A buffered gRPC call that can be attempted several times, at the cluster or locally.
pub struct Call {
    pub path: String,
    headers: HeaderMap,
    extensions: http::Extensions,
    /// The request message, including its gRPC prefix. It is empty for a streaming request.
    pub message: Bytes,
    /// The body of a streaming request, until an attempt takes it.
    stream: parking_lot::Mutex<Option<Body>>,
    /// The effect of the method (read or mutation), or `None` if its response is a stream.
    pub effect: Option<Effect>,
    pub language: Language,
    pub deadline: Instant,
    /// The number of the next attempt. `caller_attempt` is the attempt number that the caller sent.
    attempt: u32,
    caller_attempt: u32,
}

impl Call {
    /// Reads and buffers a request. On failure, returns the error response for the caller.
    pub async fn read(request: Request<Body>) -> Result<Self, Box<Response<Body>>> {
        let (head, body) = request.into_parts();
        let path = head.uri.path().to_owned();
        let language = language_of(&head.headers);
        let deadline = Instant::now() + requested_timeout(&head.headers).saturating_sub(RESPONSE_MARGIN);
        let (message, stream) = if Flag::Duplex.is_on(path.as_str()) {
            (Bytes::new(), Some(body))
        } else {
            let whole = Limited::new(body, MAX_MESSAGE + PREFIX_BYTES).collect();
            match tokio::time::timeout_at(deadline, whole).await {
                Ok(Ok(whole)) => (whole.to_bytes(), None),
                Ok(Err(error)) if error.is::<http_body_util::LengthLimitError>() => {
                    return Err(Box::new(too_large().status(language).into_http()));
                }
                _ => {
                    return Err(Box::new(
                        unavailable("the request did not arrive").status(language).into_http(),
                    ));
                }
            }
        };
        let effect = PATHS.iter().find(|(known, _)| *known == path).map(|(_, effect)| *effect);
        let meta = (effect == Some(Effect::Mutates)).then(|| unframed::<WithMeta>(&message)?.meta).flatten();
        let caller_attempt = meta.map_or(1, |meta| meta.attempt.max(1));
        Ok(Self {
            path,
            headers: head.headers,
            extensions: head.extensions,
            message,
            stream: parking_lot::Mutex::new(stream),
            effect,
            language,
            deadline,
            attempt: caller_attempt,
            caller_attempt,
        })
    }

    /// Records that an attempt ended with an unknown outcome. For a mutation, this increments the attempt
    /// number.
    pub fn mark_unknown(&mut self) {
        if self.effect == Some(Effect::Mutates) {
            self.attempt = self.attempt.saturating_add(1);
        }
    }

    /// Returns true if an attempt made by this server may have taken effect.
    pub const fn may_have_applied(&self) -> bool {
        self.attempt > self.caller_attempt
    }

    /// Returns true if any earlier attempt, by this server or by the caller, may have taken effect.
    pub const fn is_retry(&self) -> bool {
        self.attempt > 1
    }

    /// Returns true if the request stream has been consumed, so that the call cannot be retried.
    pub fn is_consumed(&self) -> bool {
        Flag::Duplex.is_on(self.path.as_str()) && self.stream.lock().is_none()
    }

    /// Returns the caller's headers with the timeout set to the remaining time. A streaming call keeps its
    /// original timeout.
    pub fn headers(&self) -> HeaderMap {
        let mut headers = self.headers.clone();
        headers.remove(header::CONTENT_LENGTH);
        if self.effect.is_some() {
            headers.insert(TIMEOUT, timeout(self.deadline.saturating_duration_since(Instant::now())));
        }
        headers
    }

    /// Returns the request body for the next attempt, with the current attempt number.
    pub fn body(&self) -> Body {
        if let Some(stream) = self.stream.lock().take() {
            return stream;
        }
        if !self.may_have_applied() {
            return Body::new(Full::new(self.message.clone()));
        }
        // Protobuf merges concatenated messages field by field, so appending sets the attempt number for any
        // method.
        let meta = v1::RequestMeta { attempt: self.attempt, ..Default::default() };
        let later = WithMeta { meta: Some(meta) }.encode_to_vec();
        Body::new(Full::new(prefixed(&[self.message.get(PREFIX_BYTES..).unwrap_or_default(), &later])))
    }

    /// Builds the next attempt as a request to the local services.
    pub fn request(&self) -> Request<Body> {
        let mut request = Request::new(self.body());
        *request.method_mut() = http::Method::POST;
        *request.version_mut() = http::Version::HTTP_2;
        // The path came from a URI, so it parses.
        *request.uri_mut() = self.path.parse().unwrap_or_default();
        *request.headers_mut() = self.headers();
        *request.extensions_mut() = self.extensions.clone();
        request
    }

    /// Builds the error response for the call. If an attempt may have taken effect, the outcome is always
    /// reported as "unknown".
    pub fn fail(&self, failure: &Failure) -> Response<Body> {
        if self.may_have_applied() {
            return Failure::Unknown { reason: failure.reason().to_owned() }
                .status(self.language)
                .into_http();
        }
        failure.status(self.language).into_http()
    }
}

/// The fully buffered response of a unary method.
pub struct UnaryResponse {
    pub head: http::response::Parts,
    pub message: Bytes,
    trailers: Option<HeaderMap>,
}

impl UnaryResponse {
    /// Buffers a response. Returns `None` if it was truncated or exceeds the clients' size limit.
    pub async fn read(response: Response<Body>) -> Option<Self> {
        let (head, body) = response.into_parts();
        let whole = Limited::new(body, RESPONSE_BYTES_MAX).collect().await.ok()?;
        let trailers = whole.trailers().cloned();
        let ended = trailers.is_some() || head.headers.contains_key(Status::GRPC_STATUS);
        ended.then(|| Self { head, message: whole.to_bytes(), trailers })
    }

    pub fn into_response(self) -> Response<Body> {
        let Some(trailers) = self.trailers else { return Response::from_parts(self.head, Body::empty()) };
        let frames = [Frame::data(self.message), Frame::trailers(trailers)].map(Ok::<_, Status>);
        Response::from_parts(self.head, Body::new(StreamBody::new(futures::stream::iter(frames))))
    }
}

/// Returns the error of a response, or `None` if it has none. Okno's services report errors in the headers.
pub fn problem_of(headers: &HeaderMap) -> Option<Problem> {
    let status = Status::from_header_map(headers).filter(|status| status.code() != Code::Ok)?;
    Some(classify(&status, Effect::Mutates).problem)
}

/// Returns a "not applied" failure, which the caller may retry almost immediately.
pub fn unavailable(detail: &str) -> Failure {
    Failure::not_applied("NO_LEADER", Duration::from_millis(25), detail)
}

fn too_large() -> Failure {
    Failure::refused(
        RefusalClass::InvalidArgument,
        "MESSAGE_TOO_LARGE",
        &format!("Сообщение больше допустимых {MAX_MESSAGE} байт"),
        &format!("the message is larger than {MAX_MESSAGE} bytes"),
    )
}

pub fn language_of(headers: &HeaderMap) -> Language {
    Language::from_header(headers.get(header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes))
}

fn requested_timeout(headers: &HeaderMap) -> Duration {
    okno_api::middleware::deadline_of(headers, DEADLINE_DEFAULT).min(DEADLINE_MAX)
}

fn timeout(left: Duration) -> HeaderValue {
    HeaderValue::try_from(format!("{}m", left.as_millis().max(1))).unwrap_or(HeaderValue::from_static("1S"))
}

/// Returns the headers for a gRPC call that the office server itself originates.
pub fn grpc_headers(within: Duration) -> HeaderMap {
    let mut headers = HeaderMap::new();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers.insert(header::TE, HeaderValue::from_static("trailers"));
    headers.insert(header::ACCEPT_LANGUAGE, HeaderValue::from_static("en"));
    headers.insert(TIMEOUT, timeout(within));
    headers
}

fn prefixed(parts: &[&[u8]]) -> Bytes {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut bytes = BytesMut::with_capacity(PREFIX_BYTES + length);
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(length).unwrap_or(u32::MAX));
    parts.iter().for_each(|part| bytes.put_slice(part));
    bytes.freeze()
}

/// Encodes a message with its gRPC prefix.
pub fn framed(message: &impl Message) -> Bytes {
    prefixed(&[&message.encode_to_vec()])
}

/// Decodes a message with a gRPC prefix. Returns `None` unless the bytes are exactly one uncompressed message
/// of type `M`.
pub fn unframed<M: Message + Default>(bytes: &Bytes) -> Option<M> {
    let ([0, length @ ..], rest) = bytes.split_first_chunk::<PREFIX_BYTES>()? else { return None };
    (u32::from_be_bytes(*length) as usize == rest.len())
        .then(|| M::decode(bytes.slice(PREFIX_BYTES..)).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::Call as _;

    async fn call(path: &str, message: Bytes) -> Result<Call, Box<Response<Body>>> {
        Call::read(Request::post(path).body(Body::new(Full::new(message))).expect("a request")).await
    }

    #[tokio::test]
    async fn a_call_with_unknown_outcome_retries_as_the_next_attempt_and_never_ends_as_not_applied() {
        let meta =
            v1::RequestMeta { request_id: "an id".into(), workstation: "w1".into(), ..Default::default() };
        let mut request =
            v1::TakeTicketRequest { meta: Some(meta), office: "tikhaya".into(), ..Default::default() };
        let mut call = call(v1::TakeTicketRequest::PATH, framed(&request)).await.expect("a call");
        let code = |call: &Call| problem_of(call.fail(&unavailable("")).headers()).expect("no result").code;
        assert_eq!(code(&call), Code::Unavailable);
        call.mark_unknown();
        let sent = call.body().collect().await.expect("a body").to_bytes();
        request.meta.as_mut().expect("given above").attempt = 2;
        assert_eq!(unframed(&sent), Some(request));
        assert_eq!(code(&call), Code::Aborted);
    }

    #[tokio::test]
    async fn a_read_never_has_an_unknown_outcome_and_buffering_is_bounded() {
        let path = v1::GetCaseRequest::PATH;
        let mut read = call(path, framed(&v1::GetCaseRequest::default())).await.expect("a call");
        read.mark_unknown();
        assert!(!read.may_have_applied());
        let refused = call(path, vec![0; MAX_MESSAGE + 6].into()).await.err().expect("too large");
        assert_eq!(problem_of(refused.headers()).expect("no result").reason, "MESSAGE_TOO_LARGE");
    }
}
