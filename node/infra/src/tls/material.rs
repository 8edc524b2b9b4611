//! Loads the certificate files of one side (clients or peers), and validates them together before they are
//! used.

use super::{TlsSection, rejected::RecordingVerifier};
use okno_pki::{
    ClientVerifier, Diagnostic, Purpose, RevocationList, Role, Trust, Validity, files, pair, provider,
};
use rustls::{
    ServerConfig,
    pki_types::{CertificateDer, PrivateKeyDer, UnixTime},
    server::{NoServerSessionStorage, danger::ClientCertVerifier},
    sign::{CertifiedKey, SingleCertAndKey},
};
use sha2::{Digest, Sha256};
use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
};

/// An unusable certificate file. The message is for operators, and names the setting and the file.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("{key}: {path}: cannot be read")]
    Read {
        key: String,
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("{key}: {path}: {detail}")]
    File { key: String, path: PathBuf, detail: String },
}

impl TlsError {
    /// Returns true if the process ran out of file descriptors, which does not mean that the files are
    /// invalid.
    pub fn is_out_of_descriptors(&self) -> bool {
        matches!(self, Self::Read { source, .. } if matches!(source.raw_os_error(), Some(libc::EMFILE | libc::ENFILE)))
    }
}

/// An error or warning about a file that the settings name. Its text gives the setting, the file and the
/// remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// True for an error, which makes the file unusable, and false for a warning.
    pub fault: bool,
    pub text: String,
}

impl Finding {
    pub fn fault(text: String) -> Self {
        Self { fault: true, text }
    }

    /// Converts a remark about the file `path` of the setting `key` into a finding. If the remark has its own
    /// path, that one is reported.
    pub fn from_remark(key: &str, path: &Path, remark: Diagnostic) -> Self {
        let path = remark.path.as_deref().unwrap_or(path).display();
        Self { fault: remark.fault, text: format!("{key}: {path} {}", remark.text) }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The certificate chain, private key, authorities and revocation lists of one side (clients or peers).
///
/// Invariants: the key matches the certificate, there is at least one authority, and every revocation list
/// was parsed.
pub struct Material {
    /// The name of the side: `clients` or `peers`.
    side: &'static str,
    section: TlsSection,
    own: Arc<CertifiedKey>,
    key: PrivateKeyDer<'static>,
    trust: Arc<Trust>,
    /// The SHA-256 of all the files, which is used to detect changes.
    digest: [u8; 32],
    validity: Validity,
}

impl Material {
    /// Reads and checks all files of a side, `clients` or `peers`.
    pub fn load(side: &'static str, section: &TlsSection) -> Result<Self, TlsError> {
        let name = |key: &str| format!("{side}.tls.{key}");
        let mut hasher = Sha256::new();
        let mut read = |key: &str, path: &Path| -> Result<Vec<u8>, TlsError> {
            let bytes = files::read(path).map_err(|source| TlsError::Read {
                key: name(key),
                path: path.to_owned(),
                source,
            })?;
            hasher.update((bytes.len() as u64).to_be_bytes());
            hasher.update(&bytes);
            Ok(bytes)
        };
        let refused = |key: &str, path: &Path| {
            let (key, path) = (name(key), path.to_owned());
            move |detail: String| TlsError::File { key, path, detail }
        };

        let authorities =
            files::certificates(&read("ca", &section.ca)?).map_err(refused("ca", &section.ca))?;
        let chain = files::certificates(&read("certificate", &section.certificate)?)
            .map_err(refused("certificate", &section.certificate))?;
        let key = files::key(&read("key", &section.key)?).map_err(refused("key", &section.key))?;
        let own = pair(chain.clone(), &key).map_err(|why| {
            refused("certificate", &section.certificate)(format!("{why} ({})", section.key.display()))
        })?;
        let validity = Validity::of(&chain[0]).expect("the file was read as certificates");

        let known: Vec<CertificateDer<'static>> = authorities.iter().chain(&chain[1..]).cloned().collect();
        let mut lists = Vec::new();
        for path in &section.revocation_lists {
            let bad_list = || refused("revocation_lists", path);
            for der in files::revocation_lists(&read("revocation_lists", path)?).map_err(bad_list())? {
                lists.push(RevocationList::read(path, &der, &known).map_err(bad_list())?);
            }
        }
        let trust = Trust::new(authorities, lists).map_err(refused("ca", &section.ca))?;
        Ok(Self {
            side,
            section: section.clone(),
            own: Arc::new(own),
            key,
            trust: Arc::new(trust),
            digest: hasher.finalize().into(),
            validity,
        })
    }

    /// Returns a digest of all the files. Two digests are equal exactly when the files are identical.
    pub fn digest(&self) -> [u8; 32] {
        self.digest
    }

    /// Returns the expiry time of this node's certificate, in seconds since the Unix epoch.
    pub fn not_after(&self) -> i64 {
        self.validity.ends
    }

    /// Returns this node's own certificate.
    pub fn leaf(&self) -> &CertificateDer<'static> {
        &self.own.cert[0]
    }

    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        self.own.cert.clone()
    }

    pub fn key(&self) -> PrivateKeyDer<'static> {
        self.key.clone_key()
    }

    pub fn trust(&self) -> &Trust {
        &self.trust
    }

    /// Returns the problems that others have, or will soon have, with this node's certificate when they dial
    /// it by `hosts`.
    fn own_remarks(&self, hosts: &[String], now: i64) -> Vec<Diagnostic> {
        let role =
            if self.side == "peers" { Role::Peer { trust: &self.trust } } else { Role::Server { hosts } };
        okno_pki::diagnostics(&self.own.cert, role, now)
    }

    /// Returns the reason why everyone would reject this node's certificate, if there is one.
    fn rejection_reason(&self, now: i64) -> Option<String> {
        self.own_remarks(&[], now).into_iter().find(|remark| remark.fault).map(|remark| remark.text)
    }

    /// Returns all current and upcoming problems with the files. `hosts` are the names by which clients dial
    /// this node.
    pub fn findings(&self, hosts: &[String], now: i64) -> Vec<Finding> {
        let section = &self.section;
        let to_findings = |key: &str, path: &Path, remarks: Vec<Diagnostic>| {
            let key = format!("{}.tls.{key}", self.side);
            remarks
                .into_iter()
                .map(move |remark| Finding::from_remark(&key, path, remark))
                .collect::<Vec<_>>()
        };
        let mut findings = to_findings("certificate", &section.certificate, self.own_remarks(hosts, now));
        findings.extend(to_findings(
            "key",
            &section.key,
            files::check_permissions(&section.key).into_iter().collect(),
        ));
        for remark in self.trust.diagnostics(now) {
            let key = if remark.path.is_some() { "revocation_lists" } else { "ca" };
            findings.extend(to_findings(key, &section.ca, vec![remark]));
        }
        findings
    }

    /// Checks that these files may replace `old`. An older revocation list is rejected, because it would make
    /// revoked certificates valid again. An unusable certificate may not replace a usable one, because it
    /// would cut the node off from the cluster.
    pub fn check_replaces(&self, old: &Self, now: i64) -> Result<(), TlsError> {
        if let Some(list) = self.trust.stale_list(&old.trust) {
            return Err(TlsError::File {
                key: format!("{}.tls.revocation_lists", self.side),
                path: list.path.clone(),
                detail: "is an older revocation list than the one in force".into(),
            });
        }
        match self.rejection_reason(now) {
            Some(why) if old.rejection_reason(now).is_none() => Err(self.bad_certificate(why)),
            _ => Ok(()),
        }
    }

    /// Builds an error that names the setting and file of this node's certificate.
    pub fn bad_certificate(&self, detail: String) -> TlsError {
        let (key, path) = (format!("{}.tls.certificate", self.side), self.section.certificate.clone());
        TlsError::File { key, path, detail }
    }

    /// Returns a verifier for the certificates of incoming connections.
    pub fn client_verifier(&self) -> Arc<dyn ClientCertVerifier> {
        Arc::new(RecordingVerifier(ClientVerifier::new(self.trust.clone())))
    }

    /// Verifies the certificate of a node that this one dialled. It must come from a trusted authority, be
    /// unrevoked, and allow server use. The caller checks its identity separately.
    pub fn verify_server(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.trust.verify(Purpose::Server, leaf, intermediates, now)
    }

    /// Builds a server configuration that allows only TLS 1.3, requires a client certificate and disables
    /// session resumption.
    pub fn server_config(&self) -> ServerConfig {
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .expect("ring speaks TLS 1.3")
            .with_client_cert_verifier(self.client_verifier())
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(self.own.clone())));
        config.alpn_protocols = vec![super::ALPN.to_vec()];
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        config
    }
}
