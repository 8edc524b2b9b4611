//! The signer's wire protocol. A request is a line of JSON followed by `length` bytes of content; a response
//! is a line of JSON.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The protocol version, which the signer reports in its response to `hello`. Fields may be added without
/// changing it.
pub const VERSION: u32 = 1;
/// The maximum size of a request's or response's JSON line in bytes, including its line feed.
pub const MAX_LINE: usize = 2 << 20;
/// The maximum size of a signature in bytes. It is large because long-term CMS signatures include certificate
/// chains and revocation lists.
pub const MAX_SIGNATURE: usize = 1 << 20;
/// The longest content, in bytes.
pub const MAX_CONTENT: u64 = 1 << 30;

/// The line that opens a call. `length` bytes of content follow it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    #[serde(flatten)]
    pub call: Call,
    #[serde(default)]
    pub length: u64,
}

/// The operation of a request. Keys are named in the signer's settings; times are seconds since 1970, UTC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "call", rename_all = "kebab-case")]
pub enum Call {
    Hello,
    Certificate {
        key: String,
    },
    Digest {
        algorithm: Algorithm,
    },
    SignRaw {
        key: String,
    },
    SignCms {
        key: String,
    },
    VerifyRaw {
        certificate: Base64,
        signature: Base64,
        /// The time at which the certificate is validated; now if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<i64>,
    },
    VerifyCms {
        signature: Base64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<i64>,
    },
}

/// A GOST R 34.11-2012 digest algorithm, with a 256-bit or 512-bit result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Algorithm {
    #[serde(rename = "gost2012-256")]
    Gost256,
    #[serde(rename = "gost2012-512")]
    Gost512,
}

/// The line that ends a call: `{"ok": …}` or `{"refused": …}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer<T> {
    Ok(T),
    Refused(Refusal),
}

/// The answer to `hello`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    pub version: u32,
    /// The name and version of the signing product.
    pub means: String,
}

/// The whole answer to `hello`. A signer need not report problems.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    #[serde(flatten)]
    pub hello: Hello,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Problem>,
    /// Any text that changes when the trusted authorities or the revocation lists do; may be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub revision: String,
}

/// Something that an operator must fix, such as a certificate or revocation list that expires soon.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// True if recipients reject the signatures of a key, because its certificate has expired or is revoked.
    #[serde(default)]
    pub urgent: bool,
    pub text: String,
}

/// The answer to `certificate`, `digest`, `sign-raw` and `sign-cms`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    pub value: Base64,
}

/// The details of the certificate behind a valid signature. It is the response to `verify-raw` and
/// `verify-cms`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verified {
    /// The subject's whole name, for people to read.
    pub subject: String,
    /// The person (surname and given names) if the certificate names one, else its common name.
    pub name: String,
    pub issuer: String,
    /// Lower-case hexadecimal, whole bytes, without leading zero bytes.
    pub serial: String,
    /// The holder's СНИЛС, as eleven digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snils: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ogrn: Option<String>,
    pub not_before: i64,
    pub not_after: i64,
    /// The signing certificate, in DER.
    pub certificate: Base64,
    /// False if there was no current revocation list and the signer is configured to accept that, or if the
    /// certificate itself is a trust anchor.
    pub revocation_checked: bool,
    /// The time when the certificate was revoked, if that was after the time of validation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revoked_later: Option<i64>,
}

/// A refused call, with a reason for programs and a text for logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{reason}: {text}")]
pub struct Refusal {
    pub reason: Reason,
    #[serde(default)]
    pub text: String,
}

impl Refusal {
    pub fn new(reason: Reason, text: impl Into<String>) -> Self {
        Self { reason, text: text.into() }
    }
}

/// The reason for a refusal. If several apply, the first in this list is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The line is not a valid request.
    BadRequest,
    TooLarge,
    /// Too many calls at once: try again.
    Busy,
    UnknownKey,
    /// The signature or the certificate cannot be read.
    Malformed,
    /// The algorithm is not GOST R 34.10-2012.
    UnsupportedAlgorithm,
    /// The signature is not over this content, or not by this certificate's key.
    Mismatch,
    /// No chain leads to a trusted authority.
    Untrusted,
    NotYetValid,
    Expired,
    /// The certificate is not one for signing.
    WrongUsage,
    Revoked,
    /// No current revocation list is available. A retry succeeds once there is one.
    RevocationUnknown,
    /// The signer failed, or gave a reason unknown to this version. The call may be retried.
    #[serde(other)]
    Failure,
}

impl Reason {
    /// Returns the reason's name in the protocol.
    pub fn word(self) -> &'static str {
        match self {
            Self::BadRequest => "bad-request",
            Self::TooLarge => "too-large",
            Self::Busy => "busy",
            Self::UnknownKey => "unknown-key",
            Self::Malformed => "malformed",
            Self::UnsupportedAlgorithm => "unsupported-algorithm",
            Self::Mismatch => "mismatch",
            Self::Untrusted => "untrusted",
            Self::NotYetValid => "not-yet-valid",
            Self::Expired => "expired",
            Self::WrongUsage => "wrong-usage",
            Self::Revoked => "revoked",
            Self::RevocationUnknown => "revocation-unknown",
            Self::Failure => "failure",
        }
    }

    /// Returns true if the reason is temporary and implies nothing about the signature, so the same call may
    /// succeed later.
    pub fn passes(self) -> bool {
        matches!(self, Self::Busy | Self::Failure | Self::RevocationUnknown)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// Bytes that JSON carries as base64 with padding.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Base64(pub Vec<u8>);

impl Serialize for Base64 {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        use base64::Engine as _;
        to.serialize_str(&base64::prelude::BASE64_STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Base64 {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        use base64::Engine as _;
        base64::prelude::BASE64_STANDARD
            .decode(String::deserialize(from)?)
            .map(Self)
            .map_err(serde::de::Error::custom)
    }
}
