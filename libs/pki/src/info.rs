//! Extracts and formats the certificate fields that are shown to users.

use rustls_pki_types::CertificateDer;
use std::time::{Duration, SystemTime};
use x509_parser::{certificate::X509Certificate, parse_x509_certificate};

/// How long before expiry a warning starts, in seconds. It leaves time to issue a new certificate and install
/// it on a kiosk.
const NOTICE_SECONDS_MAX: i64 = 14 * 24 * 3_600;

pub(crate) fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    parse_x509_certificate(certificate).ok().map(|(_, parsed)| parsed)
}

/// A certificate's validity period, in Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    pub begins: i64,
    pub ends: i64,
}

impl Validity {
    /// Reads a certificate's validity period. Returns `None` if it cannot be parsed.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let validity = parse(certificate)?.tbs_certificate.validity;
        Some(Self { begins: validity.not_before.timestamp(), ends: validity.not_after.timestamp() })
    }

    /// Returns true if the certificate has expired, or is within two weeks or the last quarter of its
    /// lifetime, whichever is shorter.
    pub fn ends_soon(self, now: i64) -> bool {
        self.ends - now < ((self.ends - self.begins) / 4).min(NOTICE_SECONDS_MAX)
    }

    /// Returns a message if the certificate has expired or is not valid yet.
    pub fn fault(self, now: i64) -> Option<String> {
        if now > self.ends {
            return Some(format!("ended on {}", format_time(self.ends)));
        }
        let (begins, clock) = (format_time(self.begins), format_time(now));
        (now < self.begins)
            .then(|| format!("is not valid before {begins}, and this machine's clock says {clock}"))
    }
}

/// Formats Unix seconds for display, as in `2026-12-23 01:50 UTC`.
pub fn format_time(seconds: i64) -> String {
    let since = Duration::from_secs(u64::try_from(seconds).unwrap_or_default());
    // The formatter supports years only up to 9999.
    let time = SystemTime::UNIX_EPOCH + since.min(Duration::from_secs(253_402_300_799));
    let text = humantime::format_rfc3339_seconds(time).to_string();
    format!("{} UTC", text[..16].replace('T', " "))
}

/// Returns the certificate's subject name.
pub fn name_of(certificate: &CertificateDer<'_>) -> String {
    parse(certificate).map_or_else(|| "unreadable".to_owned(), |parsed| parsed.subject().to_string())
}

/// Returns the serial number in hex, as `openssl x509 -serial` prints it.
pub fn serial_of(certificate: &CertificateDer<'_>) -> String {
    let digits = |serial: &[u8]| serial.iter().map(|byte| format!("{byte:02X}")).collect::<String>();
    // DER prepends a zero byte if the number's top bit is set.
    parse(certificate).map_or_else(String::new, |parsed| match parsed.raw_serial() {
        [0, rest @ ..] if !rest.is_empty() => digits(rest),
        serial => digits(serial),
    })
}
