//! Why certificates kept a connection from coming about, in words for whoever can mend it.

use crate::connect::TlsFiles;
use okno_pki::{Validity, files, moment, now};
use rustls::{AlertDescription as Alert, CertificateError, Error as TlsError};
use std::{error::Error, io, path::Path};

/// One side does not accept the other's certificate. Waiting does not help; another node may have newer files.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub(crate) struct Mistrust {
    pub reason: &'static str,
    /// The node refuses this caller; else this caller does not trust the node.
    pub refused: bool,
    text: String,
}

/// Reason of a node that is not trusted: to the caller it is as if it were not there.
const UNREACHABLE: &str = "UNREACHABLE";

impl Mistrust {
    fn of_node(text: String) -> Self {
        Self { reason: UNREACHABLE, refused: false, text }
    }

    /// The node at `address` belongs to another cluster.
    pub fn foreign(address: &str, found: &str, expected: &str) -> io::Error {
        io::Error::other(Self::of_node(format!("{address} belongs to cluster {found}, expected {expected}")))
    }

    /// What stands behind a failed attempt, if it is this.
    pub fn behind<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        let mut next = Some(error);
        while let Some(error) = next {
            // An I/O error shows what is behind the error within, and not that error itself.
            let within = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
            if let Some(found) = within.and_then(|error| error.downcast_ref::<Self>()) {
                return Some(found);
            }
            next = error.source();
        }
        None
    }
}

/// Puts an error of a handshake into words; what has nothing to do with certificates stays as it is.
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

/// What a node says of the certificate that it was shown. TLS has a word for each case, and no more than that word.
fn refused(alert: Alert, own: &Path) -> Option<Mistrust> {
    let (reason, why) = match alert {
        Alert::CertificateRevoked => ("CERTIFICATE_REVOKED", "revoked".to_owned()),
        Alert::CertificateExpired => ("CERTIFICATE_EXPIRED", out_of_time(own)),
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
    Some(Mistrust { reason, refused: true, text })
}

/// The word for "ended" also stands for "not valid yet", and it is the node's clock that counts.
fn out_of_time(own: &Path) -> String {
    let chain = files::read(own).ok().and_then(|bytes| files::certificates(&bytes).ok());
    let Some(validity) = chain.as_ref().and_then(|chain| Validity::of(&chain[0])) else {
        return "expired".to_owned();
    };
    let now = now();
    validity.fault(now).map_or_else(
        || {
            let (begins, ends, now) = (moment(validity.begins), moment(validity.ends), moment(now));
            format!(
                "expired by the node's clock, though it is valid from {begins} to {ends} and it is {now} here: compare the clocks"
            )
        },
        |fault| format!("expired: it {fault}"),
    )
}

/// Why the node's certificate is not accepted here.
fn distrusted(fault: &CertificateError, address: &str, ca: &Path) -> Mistrust {
    let seconds =
        |time: &rustls_pki_types::UnixTime| moment(i64::try_from(time.as_secs()).unwrap_or(i64::MAX));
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
    Mistrust::of_node(format!("the certificate of the node at {address} {why}"))
}
