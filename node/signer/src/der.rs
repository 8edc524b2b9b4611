//! Writes the DER values that CMS signatures and trial certificates need. `okno-ber` reads them.

use jiff::Timestamp;
pub use okno_ber::encode;
use okno_ber::tag::{NULL, OID, SEQUENCE};

pub fn oid(oid: &[u8]) -> Vec<u8> {
    encode(OID, &[oid])
}

/// An `AlgorithmIdentifier` without parameters.
pub fn algorithm(name: &[u8]) -> Vec<u8> {
    encode(SEQUENCE, &[&oid(name), &encode(NULL, &[])])
}

/// `UTCTime` up to 2049, `GeneralizedTime` after, as RFC 5280 and 5652 want.
pub fn time(at: Timestamp) -> Vec<u8> {
    let text = at.strftime("%Y%m%d%H%M%SZ").to_string();
    if text.as_str() < "2050" {
        encode(0x17, &[&text.as_bytes()[2..]])
    } else {
        encode(0x18, &[text.as_bytes()])
    }
}
