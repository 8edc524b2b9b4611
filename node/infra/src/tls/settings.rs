//! The TLS settings of one listener.

use okno_settings::{Wrong, section};
use std::path::PathBuf;

section! {
    /// Certificates of this side, PEM. The files are watched: a change is taken over without a restart.
    pub struct TlsSection {
        /// Required. Authorities whose certificates are accepted here. Clients and peers have separate ones.
        ca: PathBuf = PathBuf::new();
        /// Required. This node's certificate.
        certificate: PathBuf = PathBuf::new();
        /// Required. Its key.
        key: PathBuf = PathBuf::new();
        /// Revocation lists; of several of one authority the newest counts. Once any is named, a certificate whose status no list
        /// tells is refused, and so is everything when a list has passed its next update.
        revocation_lists: Vec<PathBuf> = Vec::new();
    }
    check = no_plain_text;
}

fn no_plain_text(tls: &TlsSection) -> Result<(), Wrong> {
    let mut files = [("ca", &tls.ca), ("certificate", &tls.certificate), ("key", &tls.key)].into_iter();
    match files.find(|(_, path)| path.as_os_str().is_empty()) {
        Some((key, _)) => {
            Err(Wrong::new(key, "required: path of a PEM file; there is no listener without TLS"))
        }
        None => Ok(()),
    }
}
