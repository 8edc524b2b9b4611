//! A gRPC call as the switch holds it: whole, so that it can be made again elsewhere, and with what is known of its outcome.

use bytes::{BufMut, Bytes, BytesMut};
use http::{HeaderMap, HeaderValue, Request, Response, header};
use http_body::Frame;
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use okno_api::failure::{Failure, Language};
use okno_client::{Effect, MAX_MESSAGE, PATHS, Problem, classify};
use okno_domain::entity::RefusalClass;
use okno_proto::v1;
use prost::Message;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status, body::Body};

const TIMEOUT: &str = "grpc-timeout";
/// Before a message: whether it is compressed, and its length.
const PREFIX_BYTES: usize = 5;
/// Largest answer that is held, in bytes: what clients take.
const ANSWER_BYTES_MAX: usize = 16 * 1024 * 1024;
/// For a call without a deadline, and the furthest one; as a node has them.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(15);
const DEADLINE_MAX: Duration = Duration::from_secs(600);
/// Of the caller's time, so that it hears why there is no result before its own timer ends the call.
const WAY_BACK: Duration = Duration::from_millis(40);
/// The methods whose callers send a stream. It is not held, and so it has one way only.
const BOTH_WAYS: [&str; 2] = ["/okno.v1.WorkstationService/Attach", "/okno.v1.Connectors/AttachConnector"];

/// What the requests of all methods that mutate begin with.
#[derive(Clone, PartialEq, Message)]
struct Identified {
    #[prost(message, optional, tag = "1")]
    meta: Option<v1::RequestMeta>,
}

/// See the module.
pub struct Call {
    pub path: String,
    headers: HeaderMap,
    extensions: http::Extensions,
    /// With its prefix; empty if the caller streams.
    pub message: Bytes,
    /// What a caller streams, until it is sent.
    stream: parking_lot::Mutex<Option<Body>>,
    /// `None`: it is answered by a stream.
    pub effect: Option<Effect>,
    pub language: Language,
    pub deadline: Instant,
    /// Number of the next attempt, and of the one that the message names.
    attempt: u32,
    named: u32,
}

impl Call {
    /// Reads a request. The error is its answer.
    pub async fn read(request: Request<Body>) -> Result<Self, Box<Response<Body>>> {
        let (head, body) = request.into_parts();
        let path = head.uri.path().to_owned();
        let language = language_of(&head.headers);
        let deadline = Instant::now() + time_given(&head.headers).saturating_sub(WAY_BACK);
        let (message, stream) = if BOTH_WAYS.contains(&path.as_str()) {
            (Bytes::new(), Some(body))
        } else {
            let whole = Limited::new(body, MAX_MESSAGE + PREFIX_BYTES).collect();
            match tokio::time::timeout_at(deadline, whole).await {
                Ok(Ok(whole)) => (whole.to_bytes(), None),
                Ok(Err(error)) if error.is::<http_body_util::LengthLimitError>() => {
                    return Err(Box::new(too_large().status(language).into_http()));
                }
                _ => {
                    return Err(Box::new(not_now("the request did not arrive").status(language).into_http()));
                }
            }
        };
        let effect = PATHS.iter().find(|(known, _)| *known == path).map(|(_, effect)| *effect);
        let meta =
            (effect == Some(Effect::Mutates)).then(|| unframed::<Identified>(&message)?.meta).flatten();
        let named = meta.map_or(1, |meta| meta.attempt.max(1));
        Ok(Self {
            path,
            headers: head.headers,
            extensions: head.extensions,
            message,
            stream: parking_lot::Mutex::new(stream),
            effect,
            language,
            deadline,
            attempt: named,
            named,
        })
    }

    /// An attempt has ended unknown.
    pub fn doubt(&mut self) {
        if self.effect == Some(Effect::Mutates) {
            self.attempt = self.attempt.saturating_add(1);
        }
    }

    /// One of the attempts made here may have taken effect.
    pub const fn is_doubtful(&self) -> bool {
        self.attempt > self.named
    }

    /// The same, or one of the caller's own before.
    pub const fn is_repeated(&self) -> bool {
        self.attempt > 1
    }

    /// What the caller streams has gone to somebody.
    pub fn is_spent(&self) -> bool {
        BOTH_WAYS.contains(&self.path.as_str()) && self.stream.lock().is_none()
    }

    /// The caller's headers, with the time that is left. A stream keeps what its caller said.
    pub fn headers(&self) -> HeaderMap {
        let mut headers = self.headers.clone();
        headers.remove(header::CONTENT_LENGTH);
        if self.effect.is_some() {
            headers.insert(TIMEOUT, timeout(self.deadline.saturating_duration_since(Instant::now())));
        }
        headers
    }

    /// The body of the next attempt.
    pub fn body(&self) -> Body {
        if let Some(stream) = self.stream.lock().take() {
            return stream;
        }
        if !self.is_doubtful() {
            return Body::new(Full::new(self.message.clone()));
        }
        // A message that follows another is merged into it, field by field: so no method has to be known here.
        let meta = v1::RequestMeta { attempt: self.attempt, ..Default::default() };
        let later = Identified { meta: Some(meta) }.encode_to_vec();
        Body::new(Full::new(prefixed(&[self.message.get(PREFIX_BYTES..).unwrap_or_default(), &later])))
    }

    /// The next attempt, for the office's own services.
    pub fn request(&self) -> Request<Body> {
        let mut request = Request::new(self.body());
        *request.method_mut() = http::Method::POST;
        *request.version_mut() = http::Version::HTTP_2;
        // It was the path of a URI before.
        *request.uri_mut() = self.path.parse().unwrap_or_default();
        *request.headers_mut() = self.headers();
        *request.extensions_mut() = self.extensions.clone();
        request
    }

    /// Ends the call without a result. Once an attempt may have taken effect, nothing else is true than "unknown".
    pub fn fail(&self, failure: &Failure) -> Response<Body> {
        if self.is_doubtful() {
            return Failure::Unknown { reason: failure.reason().to_owned() }
                .status(self.language)
                .into_http();
        }
        failure.status(self.language).into_http()
    }
}

/// A whole answer of a unary method.
pub struct Answer {
    pub head: http::response::Parts,
    pub message: Bytes,
    trailers: Option<HeaderMap>,
}

impl Answer {
    /// `None`: it broke off, or is larger than any client takes.
    pub async fn read(response: Response<Body>) -> Option<Self> {
        let (head, body) = response.into_parts();
        let whole = Limited::new(body, ANSWER_BYTES_MAX).collect().await.ok()?;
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

/// What a response says that is no result. Okno's services say it in the head.
pub fn problem_of(headers: &HeaderMap) -> Option<Problem> {
    let status = Status::from_header_map(headers).filter(|status| status.code() != Code::Ok)?;
    Some(classify(&status, Effect::Mutates).problem)
}

/// Nothing has happened, and the caller may come again at once.
pub fn not_now(detail: &str) -> Failure {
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
    Language::of_header(headers.get(header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes))
}

fn time_given(headers: &HeaderMap) -> Duration {
    okno_api::middleware::deadline_of(headers, DEADLINE_DEFAULT).min(DEADLINE_MAX)
}

fn timeout(left: Duration) -> HeaderValue {
    HeaderValue::try_from(format!("{}m", left.as_millis().max(1))).unwrap_or(HeaderValue::from_static("1S"))
}

/// The headers of a call of the program's own.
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

/// A message as gRPC sends it.
pub fn framed(message: &impl Message) -> Bytes {
    prefixed(&[&message.encode_to_vec()])
}

/// `None`: these bytes are not one whole, plain message of that type.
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
    async fn a_call_in_doubt_goes_on_under_the_next_number_and_never_ends_as_not_applied() {
        let meta =
            v1::RequestMeta { request_id: "an id".into(), workstation: "w1".into(), ..Default::default() };
        let mut request =
            v1::TakeTicketRequest { meta: Some(meta), office: "tikhaya".into(), ..Default::default() };
        let mut call = call(v1::TakeTicketRequest::PATH, framed(&request)).await.expect("a call");
        let code = |call: &Call| problem_of(call.fail(&not_now("")).headers()).expect("no result").code;
        assert_eq!(code(&call), Code::Unavailable);
        call.doubt();
        let sent = call.body().collect().await.expect("a body").to_bytes();
        request.meta.as_mut().expect("given above").attempt = 2;
        assert_eq!(unframed(&sent), Some(request));
        assert_eq!(code(&call), Code::Aborted);
    }

    #[tokio::test]
    async fn a_read_is_never_in_doubt_and_no_message_is_held_beyond_the_bound() {
        let path = v1::GetCaseRequest::PATH;
        let mut read = call(path, framed(&v1::GetCaseRequest::default())).await.expect("a call");
        read.doubt();
        assert!(!read.is_doubtful());
        let refused = call(path, vec![0; MAX_MESSAGE + 6].into()).await.err().expect("too large");
        assert_eq!(problem_of(refused.headers()).expect("no result").reason, "MESSAGE_TOO_LARGE");
    }
}
