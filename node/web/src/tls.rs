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
const LOOK_EVERY: Duration = Duration::from_secs(10);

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
        let told = |path: &PathBuf, error: String| format!("{}: {error}", path.display());
        let read = |path: &PathBuf| files::read(path).map_err(|error| told(path, error.to_string()));
        let chain =
            files::certificates(&read(&self.certificate)?).map_err(|error| told(&self.certificate, error))?;
        let key = files::key(&read(&self.key)?).map_err(|error| told(&self.key, error))?;
        pair(chain, &key).map_err(|error| told(&self.certificate, error))
    }

    fn changed(&self) -> Option<SystemTime> {
        std::fs::metadata(&self.certificate).and_then(|file| file.modified()).ok()
    }

    /// Builds the TLS configuration for a listener that serves browsers.
    pub(crate) fn server(self) -> Result<Arc<ServerConfig>, String> {
        let held = Held { key: Arc::new(self.load()?), changed: self.changed(), looked: Instant::now() };
        let renewed = Renewed { files: self, held: Mutex::new(held) };
        let mut config =
            ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
                .with_safe_default_protocol_versions()
                .map_err(|error| error.to_string())?
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(renewed));
        // WebSockets need HTTP/1.1.
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(config))
    }
}

struct Held {
    key: Arc<CertifiedKey>,
    changed: Option<SystemTime>,
    looked: Instant,
}

/// A certificate resolver that reloads the files when they change. It always holds a usable certificate and
/// key, because files that fail to load never replace them.
struct Renewed {
    files: TlsFiles,
    held: Mutex<Held>,
}

impl fmt::Debug for Renewed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Renewed").field("files", &self.files).finish_non_exhaustive()
    }
}

impl ResolvesServerCert for Renewed {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        if held.looked.elapsed() >= LOOK_EVERY {
            held.looked = Instant::now();
            let changed = self.files.changed();
            if changed != held.changed {
                match self.files.load() {
                    Ok(key) => (held.key, held.changed) = (Arc::new(key), changed),
                    Err(error) => tracing::warn!(error, "the new certificate of the pages cannot be used"),
                }
            }
        }
        Some(held.key.clone())
    }
}
