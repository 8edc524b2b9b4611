//! What travels over the socket: a line of JSON and `length` bytes of content one way, a line of JSON back.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The version of the contract that `hello` names. Fields may be added without changing it.
pub const VERSION: u32 = 1;
/// The longest line of JSON either way, in bytes, with its line feed.
pub const MAX_LINE: usize = 2 << 20;
/// The longest signature, in bytes. Long-term CMS signatures carry chains and lists.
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

/// What is asked. Keys are named by the signer's own settings; times are seconds since 1970, UTC.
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
        /// The moment for which the certificate is judged; now if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<i64>,
    },
    VerifyCms {
        signature: Base64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<i64>,
    },
}

/// The two sizes of GOST R 34.11-2012.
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
    /// What the means call themselves.
    pub means: String,
}

/// The answer to `certificate`, `digest`, `sign-raw` and `sign-cms`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    pub value: Base64,
}

/// Whose signature it is: the answer to `verify-raw` and `verify-cms`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verified {
    /// The subject's whole name, for people to read.
    pub subject: String,
    /// The person (surname and given names) if the certificate names one, else its common name.
    pub name: String,
    pub issuer: String,
    /// Lower-case hexadecimal, whole bytes, without leading zero bytes.
    pub serial: String,
    /// Eleven digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snils: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ogrn: Option<String>,
    pub not_before: i64,
    pub not_after: i64,
    /// DER.
    pub certificate: Base64,
    /// False if no list in force was at hand and the signer is set to accept that, or the certificate itself is trusted.
    pub revocation_checked: bool,
    /// When the certificate was revoked, if that was after the moment asked about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revoked_later: Option<i64>,
}

/// A no, with a reason for programs and a text for logs.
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

/// Why not. Where several hold, the first of this list is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The line is no call of the contract.
    BadRequest,
    TooLarge,
    /// Too many calls at once: try again.
    Busy,
    UnknownKey,
    /// The signature or the certificate cannot be read.
    Malformed,
    /// Not GOST R 34.10-2012.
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
    /// No revocation list in force is at hand. Asking again helps once it is.
    RevocationUnknown,
    /// The means failed, or named a reason that this version does not know: try again.
    #[serde(other)]
    Failure,
}

impl Reason {
    /// The word on the wire.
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

    /// Whether this says nothing about the signature, so that the same call may succeed later.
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
