//! What a certificate says of itself, as far as people are told.

use rustls_pki_types::CertificateDer;
use std::time::{Duration, SystemTime};
use x509_parser::{certificate::X509Certificate, parse_x509_certificate};

/// Notice of an end, in seconds: time enough to have a new certificate issued and brought to a kiosk.
const NOTICE_SECONDS_MAX: i64 = 14 * 24 * 3_600;

pub(crate) fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    parse_x509_certificate(certificate).ok().map(|(_, parsed)| parsed)
}

/// Since when and until when a certificate is valid, in seconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    pub begins: i64,
    pub ends: i64,
}

impl Validity {
    /// `None`: it cannot be parsed.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let validity = parse(certificate)?.tbs_certificate.validity;
        Some(Self { begins: validity.not_before.timestamp(), ends: validity.not_after.timestamp() })
    }

    /// Whether it is in its last two weeks, or in its last quarter if it is short-lived; or over.
    pub fn ends_soon(self, now: i64) -> bool {
        self.ends - now < ((self.ends - self.begins) / 4).min(NOTICE_SECONDS_MAX)
    }

    /// Why it does not count now.
    pub fn fault(self, now: i64) -> Option<String> {
        if now > self.ends {
            return Some(format!("ended on {}", moment(self.ends)));
        }
        let (begins, clock) = (moment(self.begins), moment(now));
        (now < self.begins)
            .then(|| format!("is not valid before {begins}, and this machine's clock says {clock}"))
    }
}

/// Seconds since the Unix epoch for people: `2026-12-23 01:50 UTC`.
pub fn moment(seconds: i64) -> String {
    let since = Duration::from_secs(u64::try_from(seconds).unwrap_or_default());
    // The formatter ends with the year 9999.
    let time = SystemTime::UNIX_EPOCH + since.min(Duration::from_secs(253_402_300_799));
    let text = humantime::format_rfc3339_seconds(time).to_string();
    format!("{} UTC", text[..16].replace('T', " "))
}

/// The subject, as its authority wrote it.
pub fn name_of(certificate: &CertificateDer<'_>) -> String {
    parse(certificate).map_or_else(|| "unreadable".to_owned(), |parsed| parsed.subject().to_string())
}

/// The serial number in hexadecimal digits, as `openssl x509 -serial` prints it.
pub fn serial_of(certificate: &CertificateDer<'_>) -> String {
    let digits = |serial: &[u8]| serial.iter().map(|byte| format!("{byte:02X}")).collect::<String>();
    // DER puts a zero before a number whose first bit is set.
    parse(certificate).map_or_else(String::new, |parsed| match parsed.raw_serial() {
        [0, rest @ ..] if !rest.is_empty() => digits(rest),
        serial => digits(serial),
    })
}
