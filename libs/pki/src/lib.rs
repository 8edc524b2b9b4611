//! Certificates: reading them from files, judging those of others, finding fault with one's own, and making them.
//!
//! Code map: `files` the forms in which people save them · `facts` what a certificate says · `trust` whom an authority and its
//! revocation lists vouch for · `lists` one revocation list · `own` what its holder should know of a certificate · `authority`
//! making certificates and lists.
//!
//! Nothing here knows a setting, an address or an alarm: programs say those in their own words.

mod authority;
mod facts;
pub mod files;
mod lists;
mod own;
mod trust;

pub use authority::{Authority, Issued, Revoked, Usage, Wanted};
pub use facts::{Validity, moment, name_of, serial_of};
pub use lists::RevocationList;
pub use own::{Remark, Role, pair, remarks};
pub use trust::{ClientVerifier, Purpose, Trust};

use std::{sync::Arc, time::SystemTime};

/// The process's cryptography if `main` installed any, else ring's.
pub fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    rustls::crypto::CryptoProvider::get_default()
        .cloned()
        .unwrap_or_else(|| Arc::new(rustls::crypto::ring::default_provider()))
}

/// Seconds since the Unix epoch: the unit of all moments in certificates.
pub fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
