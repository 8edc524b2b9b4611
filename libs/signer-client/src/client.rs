//! The signer's client, with a small pool of connections that are reused and reopened when they break.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::sync::Semaphore;

use crate::contract::{
    Algorithm, Answer, Base64, Call, Hello, MAX_CONTENT, MAX_LINE, MAX_SIGNATURE, Reason, Refusal, Request,
    Status, Value, Verified,
};

const CONNECTIONS: usize = 8;
/// Base timeout of a call, including the wait for a connection. Time for the content is added to it.
const BASE_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout of a status query, which does no cryptographic work.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
/// The slowest signer throughput that the timeout allows for, in bytes per second.
const SLOWEST: u64 = 1 << 20;

/// The reason that a call failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The signer is unreachable or busy, broke the connection, or has no current revocation list. This
    /// implies nothing about the signature, and the call may be retried.
    #[error("the signer gives no answer: {0}")]
    Away(String),
    /// The signer refused the call; retrying does not help.
    #[error("the signer refuses: {0}")]
    Refused(Refusal),
}

impl Error {
    /// Returns true if the same call may succeed later.
    pub fn is_away(&self) -> bool {
        matches!(self, Self::Away(_))
    }

    /// The reason of a refusal.
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Away(_) => None,
            Self::Refused(refusal) => Some(refusal.reason),
        }
    }
}

/// A client of the signer process's socket. Clones share at most eight connections, which are opened on
/// demand. A call times out after 20 s plus 1 s for each MiB of content.
#[derive(Clone, Debug)]
pub struct Signer(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    socket: PathBuf,
    permits: Semaphore,
    idle: Mutex<Vec<Connection>>,
}

type Connection = BufReader<UnixStream>;

enum Content<'a> {
    Bytes(&'a [u8]),
    Stream(&'a mut (dyn AsyncRead + Unpin + Send), u64),
}

impl Signer {
    pub fn new(socket: impl Into<PathBuf>) -> Self {
        Self(Arc::new(Shared {
            socket: socket.into(),
            permits: Semaphore::new(CONNECTIONS),
            idle: Mutex::default(),
        }))
    }

    pub fn socket(&self) -> &Path {
        &self.0.socket
    }

    /// Returns the signer's protocol version and product name.
    pub async fn hello(&self) -> Result<Hello, Error> {
        self.call(Call::Hello, Content::Bytes(&[])).await
    }

    /// Like [`Self::hello`], but also returns the problems that the signer reports, and waits only five seconds.
    pub async fn status(&self) -> Result<Status, Error> {
        let answer = tokio::time::timeout(STATUS_TIMEOUT, self.call(Call::Hello, Content::Bytes(&[]))).await;
        answer.map_err(|_| Error::Away(format!("{}: no answer in time", self.0.socket.display())))?
    }

    /// Returns the certificate of the named key, in DER.
    pub async fn certificate(&self, key: &str) -> Result<Vec<u8>, Error> {
        self.value(Call::Certificate { key: key.into() }, Content::Bytes(&[])).await
    }

    /// Has the signer compute the 256-bit GOST R 34.11-2012 digest.
    pub async fn digest(&self, content: &[u8]) -> Result<Vec<u8>, Error> {
        self.digest_by(Algorithm::Gost256, content).await
    }

    pub async fn digest_by(&self, algorithm: Algorithm, content: &[u8]) -> Result<Vec<u8>, Error> {
        self.value(Call::Digest { algorithm }, Content::Bytes(content)).await
    }

    /// Digests and signs the content with the named key. Returns the signature as s‖r, each big-endian, which
    /// is the form of an XML `SignatureValue`.
    pub async fn sign_raw(&self, key: &str, content: &[u8]) -> Result<Vec<u8>, Error> {
        self.value(Call::SignRaw { key: key.into() }, Content::Bytes(content)).await
    }

    /// Signs the content with the named key. Returns a detached CMS signature in DER that includes the
    /// signer's certificate.
    pub async fn sign_cms(&self, key: &str, content: &[u8]) -> Result<Vec<u8>, Error> {
        self.value(Call::SignCms { key: key.into() }, Content::Bytes(content)).await
    }

    /// Signs like [`Self::sign_cms`], but streams `length` bytes from `content` instead of holding them in
    /// memory.
    pub async fn sign_cms_from(
        &self,
        key: &str,
        mut content: impl AsyncRead + Unpin + Send,
        length: u64,
    ) -> Result<Vec<u8>, Error> {
        self.value(Call::SignCms { key: key.into() }, Content::Stream(&mut content, length)).await
    }

    /// Checks a raw signature, and the certificate's (DER) chain, dates and revocation as of now.
    pub async fn verify_raw(
        &self,
        certificate: &[u8],
        content: &[u8],
        signature: &[u8],
    ) -> Result<Verified, Error> {
        self.call(
            Call::VerifyRaw { certificate: bounded(certificate)?, signature: bounded(signature)?, at: None },
            Content::Bytes(content),
        )
        .await
    }

    /// Checks a detached CMS signature (DER or BER), and its certificate's chain, dates and revocation as of now.
    pub async fn verify_cms(&self, content: &[u8], signature: &[u8]) -> Result<Verified, Error> {
        self.call(Call::VerifyCms { signature: bounded(signature)?, at: None }, Content::Bytes(content)).await
    }

    /// Verifies like [`Self::verify_raw`], but tells a missing revocation list from a signer that is away: the inner
    /// error is any finding about the signature, including [`Reason::RevocationUnknown`].
    pub async fn try_verify_raw(
        &self,
        certificate: &[u8],
        content: &[u8],
        signature: &[u8],
    ) -> Result<Result<Verified, Refusal>, Error> {
        let checked = async {
            let call = Call::VerifyRaw {
                certificate: bounded(certificate)?,
                signature: bounded(signature)?,
                at: None,
            };
            self.ask(call, Content::Bytes(content)).await
        };
        self.finding(checked.await)
    }

    /// Verifies like [`Self::verify_cms`], with the results of [`Self::try_verify_raw`].
    pub async fn try_verify_cms(
        &self,
        content: &[u8],
        signature: &[u8],
    ) -> Result<Result<Verified, Refusal>, Error> {
        let checked = async {
            self.ask(Call::VerifyCms { signature: bounded(signature)?, at: None }, Content::Bytes(content))
                .await
        };
        self.finding(checked.await)
    }

    fn finding(&self, checked: Result<Verified, Error>) -> Result<Result<Verified, Refusal>, Error> {
        match checked {
            Ok(verified) => Ok(Ok(verified)),
            Err(Error::Refused(refusal)) if matches!(refusal.reason, Reason::Busy | Reason::Failure) => {
                Err(self.away(&refusal))
            }
            Err(Error::Refused(refusal)) => Ok(Err(refusal)),
            Err(away) => Err(away),
        }
    }

    fn away(&self, why: &dyn std::fmt::Display) -> Error {
        Error::Away(format!("{}: {why}", self.0.socket.display()))
    }

    /// Verifies like [`Self::verify_cms`], but streams `length` bytes from `content`. The certificate is
    /// validated as of `at` (Unix seconds), or now if that is `None`.
    pub async fn verify_cms_from(
        &self,
        mut content: impl AsyncRead + Unpin + Send,
        length: u64,
        signature: &[u8],
        at: Option<i64>,
    ) -> Result<Verified, Error> {
        self.call(
            Call::VerifyCms { signature: bounded(signature)?, at },
            Content::Stream(&mut content, length),
        )
        .await
    }

    async fn value(&self, call: Call, content: Content<'_>) -> Result<Vec<u8>, Error> {
        self.call::<Value>(call, content).await.map(|answer| answer.value.0)
    }

    async fn call<T: DeserializeOwned>(&self, call: Call, content: Content<'_>) -> Result<T, Error> {
        match self.ask(call, content).await {
            Err(Error::Refused(refusal)) if refusal.reason.passes() => Err(self.away(&refusal)),
            done => done,
        }
    }

    /// Makes a call, and returns every refusal as [`Error::Refused`].
    async fn ask<T: DeserializeOwned>(&self, call: Call, content: Content<'_>) -> Result<T, Error> {
        let length = match &content {
            Content::Bytes(bytes) => bytes.len() as u64,
            Content::Stream(_, length) => *length,
        };
        if length > MAX_CONTENT {
            return Err(Error::Refused(Refusal::new(
                Reason::TooLarge,
                format!("content of more than {MAX_CONTENT} bytes"),
            )));
        }
        let away = |why: &dyn std::fmt::Display| self.away(why);
        let mut line = serde_json::to_vec(&Request { call, length }).map_err(|error| away(&error))?;
        line.push(b'\n');
        let time_limit = BASE_TIMEOUT + Duration::from_secs(length / SLOWEST);
        let answer = tokio::time::timeout(time_limit, self.exchange(&line, content)).await;
        let answer = answer.map_err(|_| away(&"no answer in time"))?.map_err(|error| away(&error))?;
        match serde_json::from_slice(&answer)
            .map_err(|error| away(&format!("an answer outside the contract: {error}")))?
        {
            Answer::Ok(value) => Ok(value),
            Answer::Refused(refusal) => Err(Error::Refused(refusal)),
        }
    }

    async fn exchange(&self, line: &[u8], mut content: Content<'_>) -> io::Result<Vec<u8>> {
        let _place = self.0.permits.acquire().await.map_err(io::Error::other)?;
        let pooled = self.idle().pop().filter(|_| matches!(content, Content::Bytes(_)));
        // A pooled connection may have been closed. Calls have no side effects, so in-memory content can be
        // resent. A stream cannot be read twice, so it always uses a new connection, which replaces a pooled
        // one.
        if let Some(mut connection) = pooled
            && let Ok(answer) = round_trip(&mut connection, line, &mut content).await
        {
            self.idle().push(connection);
            return Ok(answer);
        }
        let mut connection = BufReader::new(UnixStream::connect(&self.0.socket).await?);
        let answer = round_trip(&mut connection, line, &mut content).await?;
        self.idle().push(connection);
        Ok(answer)
    }

    fn idle(&self) -> std::sync::MutexGuard<'_, Vec<Connection>> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn bounded(bytes: &[u8]) -> Result<Base64, Error> {
    if bytes.len() > MAX_SIGNATURE {
        return Err(Error::Refused(Refusal::new(
            Reason::TooLarge,
            format!("a signature or certificate of more than {MAX_SIGNATURE} bytes"),
        )));
    }
    Ok(Base64(bytes.to_vec()))
}

async fn round_trip(
    connection: &mut Connection,
    line: &[u8],
    content: &mut Content<'_>,
) -> io::Result<Vec<u8>> {
    connection.write_all(line).await?;
    match content {
        Content::Bytes(bytes) => connection.write_all(bytes).await?,
        Content::Stream(reader, length) => {
            let mut pieces = BufReader::with_capacity(64 << 10, (&mut **reader).take(*length));
            if tokio::io::copy_buf(&mut pieces, connection).await? < *length {
                return Err(io::Error::other("the content ended before its stated length"));
            }
        }
    }
    let mut answer = Vec::new();
    connection.take(MAX_LINE as u64).read_until(b'\n', &mut answer).await?;
    if answer.last() != Some(&b'\n') {
        return Err(io::Error::other("the connection ended before a whole answer"));
    }
    Ok(answer)
}
