//! The document scanner of a window: its address as people type it, and its limits.

use crate::{
    entity::Refusal,
    refusal::{FIELD_INVALID, refuse},
};
use serde::{Deserialize, Serialize};
use std::{
    net::{Ipv4Addr, Ipv6Addr},
    ops::RangeInclusive,
};

const ADDRESS_MAX: usize = 200;
const DPI: RangeInclusive<u32> = 75..=600;
const DPI_DEFAULT: u32 = 300;
const FINGERPRINT_DIGITS: usize = 64;

/// A scanner that speaks eSCL. The servers of the pages contact no scanner but these.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scanner {
    /// The URL below which its resources are, such as `http://192.0.2.7/eSCL`.
    pub address: String,
    /// The SHA-256 of its certificate in hexadecimal, for an `https://` address. No certificate matches an empty one.
    pub fingerprint: String,
    pub dpi: u32,
    pub grey: bool,
}

impl Scanner {
    /// Completes what an administrator has typed: a bare host gets `http://` and `/eSCL`, a fingerprint loses its
    /// separators, and a resolution of 0 becomes the default. Returns `None` for an empty address.
    pub fn typed(address: &str, fingerprint: &str, dpi: u32, grey: bool) -> Option<Self> {
        let address = Some(address.trim()).filter(|address| !address.is_empty())?;
        let (scheme, rest) = address.split_once("://").unwrap_or(("http", address));
        let rest = rest.trim_end_matches('/').trim_end_matches("/ScannerCapabilities");
        let (server, path) = rest.split_once('/').unwrap_or((rest, "eSCL"));
        // Scanners know only one spelling of the usual path.
        let path = if path.eq_ignore_ascii_case("eSCL") { "eSCL" } else { path };
        let address = format!("{}://{}/{path}", scheme.to_ascii_lowercase(), server.to_ascii_lowercase());
        let fingerprint = fingerprint.replace(|letter: char| letter == ':' || letter.is_whitespace(), "");
        let dpi = if dpi == 0 { DPI_DEFAULT } else { dpi };
        Some(Self { address, fingerprint: fingerprint.to_ascii_lowercase(), dpi, grey })
    }

    pub(super) fn check(&self) -> Result<(), Refusal> {
        let invalid = |field: &str, expected: &str| {
            Err(refuse(FIELD_INVALID).with(format!("window.scanner.{field}"), expected))
        };
        let parts =
            self.address.split_once("://").and_then(|(scheme, rest)| Some((scheme, rest.split_once('/')?)));
        let valid = parts.is_some_and(|(scheme, (server, path))| {
            matches!(scheme, "http" | "https") && is_server(server) && path.split('/').all(is_word)
        });
        if !valid || self.address.len() > ADDRESS_MAX {
            return invalid("address", "an address such as 192.168.1.50 or http://scanner.local:8090/eSCL");
        }
        let digits = self.fingerprint.as_bytes();
        if !digits.is_empty()
            && (digits.len() != FINGERPRINT_DIGITS || !digits.iter().all(u8::is_ascii_hexdigit))
        {
            return invalid("fingerprint", "64 hexadecimal digits");
        }
        if !digits.is_empty() && !self.address.starts_with("https://") {
            return invalid("fingerprint", "only with https://");
        }
        if !DPI.contains(&self.dpi) {
            return invalid("dpi", &format!("{} to {}", DPI.start(), DPI.end()));
        }
        Ok(())
    }
}

fn is_word(text: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    !text.is_empty() && !text.starts_with('.') && text.bytes().all(plain)
}

/// Returns true for a host with an optional port. Link-local addresses are excluded, because they belong to the
/// server's own link and not to an office.
fn is_server(server: &str) -> bool {
    let (host, port) = server.rsplit_once(':').filter(|_| !server.ends_with(']')).unwrap_or((server, "80"));
    let is_v4 =
        |ip: Ipv4Addr| !(ip.is_unspecified() || ip.is_link_local() || ip.is_multicast() || ip.is_broadcast());
    let is_v6 = |ip: Ipv6Addr| {
        ip.to_ipv4_mapped()
            .map_or(!(ip.is_unspecified() || ip.is_unicast_link_local() || ip.is_multicast()), is_v4)
    };
    let last_label = host.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
    let valid = match host.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')) {
        Some(inner) => inner.parse().is_ok_and(is_v6),
        // A resolver reads such a name as a number, and `192.168.001.050` as another address than was meant.
        None if last_label.starts_with("0x") || last_label.bytes().all(|byte| byte.is_ascii_digit()) => {
            host.parse().is_ok_and(is_v4)
        }
        None => is_word(host),
    };
    valid && port.bytes().all(|byte| byte.is_ascii_digit()) && port.parse::<u16>().is_ok_and(|port| port > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the stored address, or the field that is refused.
    fn stored(address: &str, fingerprint: &str, dpi: u32) -> Result<String, String> {
        let scanner = Scanner::typed(address, fingerprint, dpi, false).expect("not empty");
        scanner.check().map(|()| scanner.address).map_err(|refusal| refusal.details.into_keys().collect())
    }

    #[test]
    fn an_address_is_completed_as_people_type_it() {
        for (typed, address) in [
            (" 192.0.2.7 ", "http://192.0.2.7/eSCL"),
            ("HTTP://Scanner.Example:8090/escl/", "http://scanner.example:8090/eSCL"),
            ("http://192.0.2.7/eSCL/ScannerCapabilities", "http://192.0.2.7/eSCL"),
            ("https://[2001:db8::7]", "https://[2001:db8::7]/eSCL"),
            ("127.0.0.1:60000/0198c0de-7", "http://127.0.0.1:60000/0198c0de-7"),
        ] {
            assert_eq!(stored(typed, "", 0).as_deref(), Ok(address));
        }
        assert_eq!(Scanner::typed(" ", "", 300, false), None);
        let scanner =
            Scanner::typed("https://scanner.example", &["AB"; 32].join(":"), 0, false).expect("not empty");
        assert_eq!((scanner.check(), scanner.fingerprint, scanner.dpi), (Ok(()), "ab".repeat(32), 300));
    }

    #[test]
    fn anything_else_is_refused_with_its_field() {
        for address in [
            "ftp://scanner.example",
            "user:secret@scanner.example",
            "scanner.example/eSCL?to=1",
            "scanner.example/a/../b",
            "scanner.example:0",
            "scanner.example:70000",
            "сканер",
            "http://",
            "192.168.001.050",
            "192,168,1,50",
            "0.0.0.0",
            "169.254.0.7",
            "[::ffff:169.254.0.7]",
            "[fe80::7]",
            &"a".repeat(300),
        ] {
            assert_eq!(stored(address, "", 0), Err("window.scanner.address".to_owned()), "{address}");
        }
        assert_eq!(stored("https://a.example", "abc", 0), Err("window.scanner.fingerprint".to_owned()));
        assert_eq!(stored("a.example", &"a".repeat(64), 0), Err("window.scanner.fingerprint".to_owned()));
        assert_eq!(stored("a.example", "", 1_200), Err("window.scanner.dpi".to_owned()));
    }
}
