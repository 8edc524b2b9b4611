//! One side's certificates as read from files: checked as a whole before anything uses them.

use super::{TlsSection, presented::Noted};
use okno_pki::{
    ClientVerifier, Purpose, Remark, RevocationList, Role, Trust, Validity, files, pair, provider,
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

/// A certificate file that cannot be used. Naming setting and file is the point: an operator reads this.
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
    /// The process has no file descriptors left, which says nothing about the files.
    pub fn is_for_want_of_descriptors(&self) -> bool {
        matches!(self, Self::Read { source, .. } if matches!(source.raw_os_error(), Some(libc::EMFILE | libc::ENFILE)))
    }
}

/// Something about a file of the settings: others refuse it, or it is to be looked at. Names setting, file and way out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// It does not work; else it should be looked at.
    pub fault: bool,
    pub text: String,
}

impl Finding {
    pub fn fault(text: String) -> Self {
        Self { fault: true, text }
    }

    /// What is said of the file of a setting; a remark may name another file of it.
    pub fn of(key: &str, path: &Path, remark: Remark) -> Self {
        let path = remark.path.as_deref().unwrap_or(path).display();
        Self { fault: remark.fault, text: format!("{key}: {path} {}", remark.text) }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Certificates, key, authorities and revocation lists of one side.
///
/// Invariants: the key belongs to the certificate; there is at least one authority; every list parsed.
pub struct Material {
    /// `clients` or `peers`.
    side: &'static str,
    section: TlsSection,
    own: Arc<CertifiedKey>,
    key: PrivateKeyDer<'static>,
    trust: Arc<Trust>,
    /// Digest over all files: equal digests mean that nothing changed.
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

    /// Equal to another's exactly when all files are.
    pub fn digest(&self) -> [u8; 32] {
        self.digest
    }

    /// When our own certificate ends, seconds since the Unix epoch.
    pub fn not_after(&self) -> i64 {
        self.validity.ends
    }

    /// Our own certificate.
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

    /// What others find wrong with our own certificate, dialled by `hosts`, or soon will.
    fn own_remarks(&self, hosts: &[String], now: i64) -> Vec<Remark> {
        let role =
            if self.side == "peers" { Role::Peer { trust: &self.trust } } else { Role::Server { hosts } };
        okno_pki::remarks(&self.own.cert, role, now)
    }

    /// Why nobody accepts our own certificate.
    fn unfit(&self, now: i64) -> Option<String> {
        self.own_remarks(&[], now).into_iter().find(|remark| remark.fault).map(|remark| remark.text)
    }

    /// Everything that is wrong with these files, or soon will be.
    pub fn findings(&self, hosts: &[String], now: i64) -> Vec<Finding> {
        let section = &self.section;
        let told = |key: &str, path: &Path, remarks: Vec<Remark>| {
            let key = format!("{}.tls.{key}", self.side);
            remarks.into_iter().map(move |remark| Finding::of(&key, path, remark)).collect::<Vec<_>>()
        };
        let mut findings = told("certificate", &section.certificate, self.own_remarks(hosts, now));
        findings.extend(told("key", &section.key, files::rights(&section.key).into_iter().collect()));
        for remark in self.trust.remarks(now) {
            let key = if remark.path.is_some() { "revocation_lists" } else { "ca" };
            findings.extend(told(key, &section.ca, vec![remark]));
        }
        findings
    }

    /// Whether these files may take the place of `old`. A stale copy of a revocation list would make revoked certificates valid
    /// again, and a certificate that nobody accepts would take the node out of the cluster.
    pub fn check_follows(&self, old: &Self, now: i64) -> Result<(), TlsError> {
        if let Some(list) = self.trust.stale_list(&old.trust) {
            return Err(TlsError::File {
                key: format!("{}.tls.revocation_lists", self.side),
                path: list.path.clone(),
                detail: "is an older revocation list than the one in force".into(),
            });
        }
        match self.unfit(now) {
            Some(why) if old.unfit(now).is_none() => Err(self.bad_certificate(why)),
            _ => Ok(()),
        }
    }

    /// An error about our own certificate.
    pub fn bad_certificate(&self, detail: String) -> TlsError {
        let (key, path) = (format!("{}.tls.certificate", self.side), self.section.certificate.clone());
        TlsError::File { key, path, detail }
    }

    /// Verifies a certificate presented to us.
    pub fn client_verifier(&self) -> Arc<dyn ClientCertVerifier> {
        Arc::new(Noted(ClientVerifier::new(self.trust.clone())))
    }

    /// Verifies a certificate presented by a node we called: our authority, not revoked, meant for a server. Its
    /// name is checked apart, by identity.
    pub fn verify_server(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        self.trust.verify(Purpose::Server, leaf, intermediates, now)
    }

    /// TLS 1.3 only, a client certificate required, no resumption.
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
