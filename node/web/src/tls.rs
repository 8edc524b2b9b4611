//! The TLS certificate presented to browsers. It is reloaded when its file changes, so a renewal needs no
//! restart.

use okno_pki::{files, pair};
use rustls::{
    ServerConfig,
    pki_types::CertificateDer,
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use std::{
    fmt,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant, SystemTime},
};

/// How often the certificate file's modification time is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The paths of the PEM files that hold the certificate chain and the private key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

impl TlsFiles {
    /// Loads and validates the files, and returns the certificate chain. An error names the offending file.
    pub fn chain(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        self.load().map(|pair| pair.cert)
    }

    fn load(&self) -> Result<CertifiedKey, String> {
        let describe = |path: &PathBuf, error: String| format!("{}: {error}", path.display());
        let read = |path: &PathBuf| files::read(path).map_err(|error| describe(path, error.to_string()));
        let chain = files::certificates(&read(&self.certificate)?)
            .map_err(|error| describe(&self.certificate, error))?;
        let key = files::key(&read(&self.key)?).map_err(|error| describe(&self.key, error))?;
        pair(chain, &key).map_err(|error| describe(&self.certificate, error))
    }

    fn modified(&self) -> Option<SystemTime> {
        std::fs::metadata(&self.certificate).and_then(|file| file.modified()).ok()
    }

    /// Builds the TLS configuration for a listener that serves browsers.
    pub(crate) fn server(self) -> Result<Arc<ServerConfig>, String> {
        let loaded =
            LoadedKey { key: Arc::new(self.load()?), modified: self.modified(), checked_at: Instant::now() };
        let resolver = ReloadingResolver { files: self, loaded: Mutex::new(loaded) };
        let mut config = ServerConfig::builder_with_provider(okno_pki::provider())
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(resolver));
        // WebSockets need HTTP/1.1.
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(config))
    }
}

struct LoadedKey {
    key: Arc<CertifiedKey>,
    modified: Option<SystemTime>,
    checked_at: Instant,
}

/// A certificate resolver that reloads the files when they change. It always holds a usable certificate and
/// key, because files that fail to load never replace them.
struct ReloadingResolver {
    files: TlsFiles,
    loaded: Mutex<LoadedKey>,
}

impl fmt::Debug for ReloadingResolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Renewed").field("files", &self.files).finish_non_exhaustive()
    }
}

impl ResolvesServerCert for ReloadingResolver {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        if loaded.checked_at.elapsed() >= CHECK_INTERVAL {
            loaded.checked_at = Instant::now();
            let modified = self.files.modified();
            if modified != loaded.modified {
                match self.files.load() {
                    Ok(key) => (loaded.key, loaded.modified) = (Arc::new(key), modified),
                    Err(error) => tracing::warn!(error, "the new certificate of the pages cannot be used"),
                }
            }
        }
        Some(loaded.key.clone())
    }
}
