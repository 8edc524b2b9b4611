//! The TLS settings of one listener.

use okno_settings::{InvalidSetting, section};
use std::path::PathBuf;

section! {
    /// The certificate files of this listener, in PEM format. They are watched, and changes take effect
    /// without a restart.
    pub struct TlsSection {
        /// Required. The authorities whose certificates this listener accepts. Clients and peers have
        /// separate authorities.
        ca: PathBuf = PathBuf::new();
        /// Required. This node's certificate.
        certificate: PathBuf = PathBuf::new();
        /// Required. The private key of this node's certificate.
        key: PathBuf = PathBuf::new();
        /// Certificate revocation lists. If an authority has several, the newest applies. Once any list is
        /// set, a certificate that no list covers is refused, and all certificates are refused when a list
        /// has passed its next-update time.
        revocation_lists: Vec<PathBuf> = Vec::new();
    }
    check = check_required_files;
}

fn check_required_files(tls: &TlsSection) -> Result<(), InvalidSetting> {
    let mut files = [("ca", &tls.ca), ("certificate", &tls.certificate), ("key", &tls.key)].into_iter();
    match files.find(|(_, path)| path.as_os_str().is_empty()) {
        Some((key, _)) => {
            Err(InvalidSetting::new(key, "required: path of a PEM file; there is no listener without TLS"))
        }
        None => Ok(()),
    }
}
