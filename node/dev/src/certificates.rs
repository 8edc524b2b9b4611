//! The certificates of a development cluster: two authorities (for clients and for peers) and the identities
//! that they sign.
//!
//! The authorities' keys are stored next to the certificates, so that a developer or a test can issue, revoke
//! and rotate identities while the cluster runs. This is the only difference from a production setup (`okno
//! certificates`), and the reason why these files must never leave the developer's machine.

use anyhow::{Context, Result};
use okno_pki::{CertificateSpec, Usage, files};
use std::{
    path::{Path, PathBuf},
    time::Duration,
};

/// The lifetime of a leaf certificate. It outlasts any development session, but is too short to depend on.
const LEAF_VALID: Duration = Duration::from_secs(90 * 24 * 3600);
const AUTHORITY_VALID: Duration = Duration::from_secs(365 * 24 * 3600);
/// The lifetime of a revocation list. It matches the leaves, because an expired list would prevent a saved
/// cluster from starting.
const REVOCATION_LIST_VALID: Duration = LEAF_VALID;
const ORGANISATION: &str = "Okno development";

/// Identifies one of the two authorities: the one for clients or the one for peers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Realm {
    Clients,
    Peers,
}

impl Realm {
    pub fn name(self) -> &'static str {
        match self {
            Realm::Clients => "clients",
            Realm::Peers => "peers",
        }
    }
}

/// A certificate authority of a development cluster.
pub struct Authority {
    realm: Realm,
    authority: okno_pki::Authority,
}

/// The paths of a certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct CertificateFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// The paths of an authority's certificate, key and revocation list.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct AuthorityFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
    pub revocation_list: PathBuf,
}

impl Authority {
    /// Creates an authority with a new key.
    pub fn create(realm: Realm) -> Result<Self> {
        let name = format!("Okno development CA for {}", realm.name());
        let authority = okno_pki::Authority::create(ORGANISATION, &name, AUTHORITY_VALID)
            .context("making an authority")?;
        Ok(Self { realm, authority })
    }

    /// Writes `<realm>.pem`, `<realm>.key` and an empty revocation list `<realm>.crl.pem`.
    pub fn save(&self, directory: &Path) -> Result<AuthorityFiles> {
        let file = |end: &str| directory.join(format!("{}.{end}", self.realm.name()));
        let (certificate, key, revocation_list) = (file("pem"), file("key"), file("crl.pem"));
        let list = self.authority.revocation_list(&[], REVOCATION_LIST_VALID)?;
        write(&certificate, self.authority.certificate(), false)?;
        write(&key, &self.authority.key(), true)?;
        write(&revocation_list, &list, false)?;
        Ok(AuthorityFiles { certificate, key, revocation_list })
    }

    /// Issues a leaf certificate for the identity `uri` (`okno://<cluster>/<kind>/<id>`) and the host names
    /// `hosts`. Writes it to `<stem>.pem` and `<stem>.key`.
    pub fn issue(
        &self,
        directory: &Path,
        stem: &str,
        usage: Usage,
        uri: &str,
        hosts: &[String],
    ) -> Result<CertificateFiles> {
        let wanted =
            CertificateSpec { organisation: ORGANISATION, name: stem, usage, uri, hosts, valid: LEAF_VALID };
        let issued = self.authority.issue(&wanted).with_context(|| format!("issuing {stem}"))?;
        let file = |end: &str| directory.join(format!("{stem}.{end}"));
        let files = CertificateFiles { certificate: file("pem"), key: file("key") };
        write(&files.certificate, &issued.certificate, false)?;
        write(&files.key, &issued.key, true)?;
        Ok(files)
    }
}

fn write(path: &Path, text: &str, secret: bool) -> Result<()> {
    files::write(path, text, secret).with_context(|| format!("writing {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

    fn der(path: &Path) -> Vec<u8> {
        use rustls_pki_types::{CertificateDer, pem::PemObject};
        CertificateDer::from_pem_file(path).unwrap().to_vec()
    }

    #[test]
    fn a_leaf_names_one_identity_and_chains_to_its_own_authority_only() {
        let directory = tempfile::tempdir().unwrap();
        let clients = Authority::create(Realm::Clients).unwrap();
        let peers = Authority::create(Realm::Peers).unwrap();
        let clients_files = clients.save(directory.path()).unwrap();
        let peers_files = peers.save(directory.path()).unwrap();
        let uri = "okno://dev/operator/ivanova";
        let leaf = clients.issue(directory.path(), "operator-ivanova", Usage::Client, uri, &[]).unwrap();

        let bytes = der(&leaf.certificate);
        let (_, certificate) = X509Certificate::from_der(&bytes).unwrap();
        let san = certificate.subject_alternative_name().unwrap().unwrap();
        let names: Vec<_> = san.value.general_names.iter().collect();
        assert_eq!(names, [&GeneralName::URI(uri)]);

        let (own, other) = (der(&clients_files.certificate), der(&peers_files.certificate));
        let (_, own) = X509Certificate::from_der(&own).unwrap();
        let (_, other) = X509Certificate::from_der(&other).unwrap();
        assert_eq!(certificate.issuer(), own.subject());
        assert_ne!(certificate.issuer(), other.subject());
        assert!(own.is_ca() && !certificate.is_ca());
    }

    #[test]
    fn keys_are_readable_by_their_owner_only() {
        use std::os::unix::fs::PermissionsExt;
        let directory = tempfile::tempdir().unwrap();
        let files = Authority::create(Realm::Peers).unwrap().save(directory.path()).unwrap();
        assert_eq!(std::fs::metadata(files.key).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
