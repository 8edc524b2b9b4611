//! The certificates that browsers see: the region's own, or those of an authority in the state directory.

use super::state::{make_folder, read, write};
use anyhow::{Context as _, Result};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use okno_ops::certificates::AUTHORITY_VALIDITY;
use okno_pki::{Authority, CertificateSpec, Role, Usage, Validity, diagnostics, files};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::{path::Path, time::Duration};

/// Reads a certificate and its key, checks them for `names`, and returns both as one PEM text, which HAProxy reads too.
/// An expired certificate is accepted, so that it cannot block the renewal of the others.
pub fn read_pair(certificate: &Path, key: &Path, names: &[String]) -> Result<String, String> {
    let chain = parse(certificate, files::certificates)?;
    let key = parse(key, files::key)?;
    let describe = |detail: String| format!("{} {detail}", certificate.display());
    okno_pki::pair(chain.clone(), &key).map_err(describe)?;
    if let Some(fault) = fault(&chain, names) {
        return Err(describe(fault));
    }
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    Ok(chain_pem(&chain) + &pem(label, key.secret_der()))
}

/// Reads certificates in any form, and returns them in PEM.
pub fn read_certificates(path: &Path) -> Result<String, String> {
    Ok(chain_pem(&parse(path, files::certificates)?))
}

/// Opens the authority for pages in `folder`, creating it if necessary. It is separate from the cluster's, because
/// browsers must trust it.
pub fn authority(folder: &Path, cluster: &str) -> Result<Authority> {
    let (certificate, key) = (folder.join("ca.pem"), folder.join("ca.key"));
    if let Some(text) = read(&certificate)? {
        let secret = read(&key)?.with_context(|| format!("{} is missing", key.display()))?;
        return Authority::open(&text, &secret).with_context(|| key.display().to_string());
    }
    make_folder(folder)?;
    let name = format!("Okno {cluster} CA for pages");
    let authority = Authority::create(&format!("Okno {cluster}"), &name, AUTHORITY_VALIDITY)?;
    // The certificate comes last, because it marks the authority as complete.
    write(&key, &authority.key())?;
    write(&certificate, authority.certificate())?;
    Ok(authority)
}

/// Returns true if a certificate with its key is whole, has all `names` and lasts `until` this time.
pub fn is_current(pair: &str, names: &[String], until: i64) -> bool {
    let Ok(chain) = files::certificates(pair.as_bytes()) else { return false };
    let lasts = chain.first().and_then(Validity::of).is_some_and(|validity| validity.ends >= until);
    lasts && fault(&chain, names).is_none() && files::key(pair.as_bytes()).is_ok()
}

/// Issues a certificate for `names`, and returns it with its key.
pub fn issue(authority: &Authority, cluster: &str, names: &[String], valid: Duration) -> Result<String> {
    let issued = authority.issue(&CertificateSpec {
        organisation: &format!("Okno {cluster}"),
        name: "pages",
        usage: Usage::Server,
        uri: &format!("okno://{cluster}/web/pages"),
        hosts: names,
        valid,
    })?;
    Ok(issued.certificate + &issued.key)
}

/// Returns the reason for which browsers refuse a certificate during its validity period, if there is one.
fn fault(chain: &[CertificateDer<'_>], names: &[String]) -> Option<String> {
    let begins = chain.first().and_then(Validity::of).map_or(0, |validity| validity.begins);
    let found = diagnostics(chain, Role::Server { hosts: names }, begins);
    found.into_iter().find(|diagnostic| diagnostic.fault).map(|diagnostic| diagnostic.text)
}

fn parse<T>(path: &Path, parser: fn(&[u8]) -> Result<T, String>) -> Result<T, String> {
    let bytes = files::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    parser(&bytes).map_err(|detail| format!("{} {detail}", path.display()))
}

fn chain_pem(chain: &[CertificateDer<'_>]) -> String {
    chain.iter().map(|certificate| pem("CERTIFICATE", certificate)).collect()
}

fn pem(label: &str, der: &[u8]) -> String {
    let lines: Vec<String> = der.chunks(48).map(|chunk| STANDARD.encode(chunk)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n"))
}
