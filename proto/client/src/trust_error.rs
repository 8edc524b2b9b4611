//! Turns certificate errors of a TLS handshake into messages that tell an operator what to fix.

use crate::connect::TlsFiles;
use okno_pki::{Validity, files, format_time, now};
use rustls::{AlertDescription as Alert, CertificateError, Error as TlsError};
use std::{error::Error, io, path::Path};

/// One side does not accept the other's certificate. Waiting does not help; another node may have newer files.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub(crate) struct TrustError {
    pub reason: &'static str,
    /// True if the node rejects this client; false if the client rejects the node.
    pub refused: bool,
    text: String,
}

/// Reason code for an untrusted node, which the caller treats as unreachable.
const UNREACHABLE: &str = "UNREACHABLE";

impl TrustError {
    fn of_node(text: String) -> Self {
        Self { reason: UNREACHABLE, refused: false, text }
    }

    /// Builds the error for a node at `address` that belongs to another cluster.
    pub fn foreign(address: &str, found: &str, expected: &str) -> io::Error {
        io::Error::other(Self::of_node(format!("{address} belongs to cluster {found}, expected {expected}")))
    }

    /// Finds a certificate error in the source chain of `error`.
    pub fn behind<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        let mut next = Some(error);
        while let Some(error) = next {
            // `io::Error::source` skips the wrapped error, so check that one explicitly.
            let within = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
            if let Some(found) = within.and_then(|error| error.downcast_ref::<Self>()) {
                return Some(found);
            }
            next = error.source();
        }
        None
    }
}

/// Adds an explanation to a handshake error caused by a certificate. Other errors are returned unchanged.
pub(crate) fn explain(error: io::Error, address: &str, own: &TlsFiles) -> io::Error {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<TlsError>());
    let found = match cause {
        Some(TlsError::AlertReceived(alert)) => refused(*alert, &own.cert),
        Some(TlsError::InvalidCertificate(fault)) => Some(distrusted(fault, address, &own.ca)),
        _ => None,
    };
    match found {
        Some(found) => io::Error::new(error.kind(), found),
        None => error,
    }
}

/// Explains the TLS alert with which a node rejected the client's certificate. An alert carries only a code,
/// with no details.
fn refused(alert: Alert, own: &Path) -> Option<TrustError> {
    let (reason, why) = match alert {
        Alert::CertificateRevoked => ("CERTIFICATE_REVOKED", "revoked".to_owned()),
        Alert::CertificateExpired => ("CERTIFICATE_EXPIRED", explain_expiry(own)),
        Alert::UnknownCA | Alert::DecryptError | Alert::BadCertificate => {
            ("CERTIFICATE_UNTRUSTED", "issued by no authority that it accepts from clients".to_owned())
        }
        Alert::UnsupportedCertificate => {
            ("CERTIFICATE_UNSUITABLE", "not meant for callers (extendedKeyUsage clientAuth)".to_owned())
        }
        Alert::CertificateUnknown => (
            "CERTIFICATE_UNCLEAR",
            "it cannot tell whether it is revoked; its alarms and its log say why".to_owned(),
        ),
        Alert::CertificateRequired => ("CERTIFICATE_MISSING", "none was shown".to_owned()),
        _ => return None,
    };
    let text = format!("the node refuses this certificate: {why} ({})", own.display());
    Some(TrustError { reason, refused: true, text })
}

/// Explains the "expired" alert, which also means "not valid yet" and is based on the node's clock.
fn explain_expiry(own: &Path) -> String {
    let chain = files::read(own).ok().and_then(|bytes| files::certificates(&bytes).ok());
    let Some(validity) = chain.as_ref().and_then(|chain| Validity::of(&chain[0])) else {
        return "expired".to_owned();
    };
    let now = now();
    validity.fault(now).map_or_else(
        || {
            let (begins, ends, now) = (format_time(validity.begins), format_time(validity.ends), format_time(now));
            format!(
                "expired by the node's clock, though it is valid from {begins} to {ends} and it is {now} here: compare the clocks"
            )
        },
        |fault| format!("expired: it {fault}"),
    )
}

/// Explains why the client rejects the node's certificate.
fn distrusted(fault: &CertificateError, address: &str, ca: &Path) -> TrustError {
    let seconds =
        |time: &rustls_pki_types::UnixTime| format_time(i64::try_from(time.as_secs()).unwrap_or(i64::MAX));
    let why = match fault {
        CertificateError::ExpiredContext { time, not_after } => format!(
            "ended on {}, and this machine's clock says {}: if the clock is right, the node needs a new one",
            seconds(not_after),
            seconds(time)
        ),
        CertificateError::NotValidYetContext { time, not_before } => format!(
            "is not valid before {}, and this machine's clock says {}: is the clock right?",
            seconds(not_before),
            seconds(time)
        ),
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            format!("was issued by no authority in {}", ca.display())
        }
        CertificateError::NotValidForNameContext { presented, .. } => {
            let names = if presented.is_empty() { "no host".to_owned() } else { presented.join(", ") };
            format!(
                "is not for this name but for {names}: dial one of those, or have it issued for this one too"
            )
        }
        other => format!("is not accepted: {other}"),
    };
    TrustError::of_node(format!("the certificate of the node at {address} {why}"))
}
