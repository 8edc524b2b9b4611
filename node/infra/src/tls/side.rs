//! The active TLS configuration of one side (clients or peers), and how it is reloaded when its files change.

use super::{
    TlsSection,
    callers::Callers,
    connection::Connections,
    material::{Material, TlsError},
};
use crate::alarms::{Alarms, kinds};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::{ServerConfig, pki_types::UnixTime};
use std::{
    path::PathBuf,
    sync::{Arc, OnceLock},
};

/// The active certificates of a side, and the server configuration built from them.
pub struct ActiveConfig {
    pub material: Arc<Material>,
    pub server: Arc<ServerConfig>,
}

/// The result of reloading a side's certificate files.
#[derive(Debug, PartialEq, Eq)]
pub enum Reload {
    Unchanged,
    /// The new files are active. `closed` connections failed verification against them and were closed.
    Replaced {
        closed: usize,
    },
    /// The new files are unusable. The old ones stay active, and an alarm is raised.
    Refused {
        reason: String,
    },
}

/// The TLS state for either clients or peers. Invariant: the active files were validated together.
pub struct Side {
    /// The side's name, `clients` or `peers`, which selects its alarms and metrics.
    pub name: &'static str,
    /// The name of the cluster that certificates must belong to.
    pub cluster: Arc<str>,
    section: TlsSection,
    active: ArcSwap<ActiveConfig>,
    /// The accepted connections.
    pub connections: Arc<Connections>,
    pub(super) dialled: Arc<Connections>,
    /// The certificates that callers have presented on this side.
    pub callers: Arc<Callers>,
    pub(super) alarms: Arc<Alarms>,
    /// An extra check of this node's own certificate at each reload; see [`Side::require_own`].
    own_check: OnceLock<OwnCheck>,
    /// The reason why the files on disk were last rejected. It is stored so that repeated reloads log it only
    /// once.
    refused: Mutex<Option<String>>,
    /// The serial numbers that have left the revocation lists while this process ran.
    unrevoked: Mutex<Vec<Vec<u8>>>,
}

/// A check of a certificate that this node would present. The error describes the problem.
pub type OwnCheck = Box<dyn Fn(&Material) -> Result<(), String> + Send + Sync>;

impl Side {
    pub fn load(
        name: &'static str,
        cluster: &str,
        section: TlsSection,
        alarms: Arc<Alarms>,
    ) -> Result<Arc<Self>, TlsError> {
        let material = Arc::new(Material::load(name, &section)?);
        let server = Arc::new(material.server_config());
        let side = Self {
            name,
            cluster: cluster.into(),
            section,
            active: ArcSwap::from_pointee(ActiveConfig { material, server }),
            connections: Arc::new(Connections::default()),
            dialled: Arc::default(),
            callers: Arc::default(),
            alarms,
            own_check: OnceLock::new(),
            refused: Mutex::default(),
            unrevoked: Mutex::default(),
        };
        side.check_expiry(UnixTime::now());
        Ok(Arc::new(side))
    }

    /// Runs `check` on this node's current certificate, and installs it for every later reload.
    pub fn require_own(&self, check: OwnCheck) -> Result<(), TlsError> {
        let material = &self.active.load().material;
        check(material).map_err(|detail| material.bad_certificate(detail))?;
        // Installing a second check is a caller's mistake; the first one stays.
        let _ = self.own_check.set(check);
        Ok(())
    }

    pub fn active(&self) -> Arc<ActiveConfig> {
        self.active.load_full()
    }

    /// Returns the paths of the files to watch for changes.
    pub fn files(&self) -> Vec<PathBuf> {
        let section = &self.section;
        let mut files = vec![section.ca.clone(), section.certificate.clone(), section.key.clone()];
        files.extend(section.revocation_lists.iter().cloned());
        files
    }

    /// Reloads the files and, if they have changed and are valid, activates them and rechecks open
    /// connections. It blocks on disk reads and signature checks, so do not call it on a network thread.
    pub fn reload(&self) -> Reload {
        let now = UnixTime::now();
        let alarm = if self.name == "clients" { kinds::TLS_CLIENTS_FILES } else { kinds::TLS_PEERS_FILES };
        let loaded = Material::load(self.name, &self.section).and_then(|material| {
            let old = self.active.load();
            if material.digest() == old.material.digest() {
                return Ok(None);
            }
            material.check_replaces(&old.material, okno_pki::now())?;
            if let Some(check) = self.own_check.get() {
                check(&material).map_err(|detail| material.bad_certificate(detail))?;
            }
            let server = Arc::new(material.server_config());
            let verifier = material.client_verifier();
            Ok(Some((ActiveConfig { material: Arc::new(material), server }, verifier)))
        });
        let outcome = match loaded {
            Ok(None) => {
                self.alarms.clear(alarm);
                Reload::Unchanged
            }
            Ok(Some((active, verifier))) => {
                let old = self.active.swap(Arc::new(active));
                self.note_unrevoked(&old.material);
                self.alarms.clear(alarm);
                let closed = self
                    .connections
                    .recheck(|leaf, rest| verifier.verify_client_cert(leaf, rest, now).is_ok())
                    + self.recheck_dialled();
                tracing::info!(side = self.name, closed, "certificates taken over");
                Reload::Replaced { closed }
            }
            Err(error) => {
                let reason = crate::error_chain(&error);
                if self.refused.lock().replace(reason.clone()).as_ref() != Some(&reason) {
                    tracing::warn!(
                        side = self.name,
                        reason,
                        "new certificate files refused, the old ones stay in force"
                    );
                }
                if !error.is_out_of_descriptors() {
                    self.alarms.raise((alarm, reason.clone()));
                }
                Reload::Refused { reason }
            }
        };
        if !matches!(outcome, Reload::Refused { .. }) {
            self.refused.lock().take();
        }
        self.check_expiry(now);
        outcome
    }

    /// Closes the dialled connections whose peers the active files reject, and returns their number. A node sends its log
    /// over the connections that it has dialled.
    pub(super) fn recheck_dialled(&self) -> usize {
        let (active, now) = (self.active(), UnixTime::now());
        self.dialled.recheck(|leaf, rest| active.material.verify_server(leaf, rest, now).is_ok())
    }

    /// Raises an alarm for serial numbers that have left the lists, until they are back or the node restarts.
    fn note_unrevoked(&self, old: &Material) {
        let (active, mut serials) = (self.active(), self.unrevoked.lock());
        let (trust, had_any) = (active.material.trust(), !serials.is_empty());
        serials.extend(trust.unrevoked(old.trust()));
        serials.retain(|serial| trust.lists().iter().all(|list| !list.serials.contains(serial)));
        let text = serials.first().map(|first| {
            let first: String = first.iter().map(|byte| format!("{byte:02X}")).collect();
            format!("{} serial numbers, such as {first}, have left the {}' list, and work again unless they have expired", serials.len(), self.name)
        });
        if had_any || text.is_some() {
            self.alarms.set(kinds::TLS_REVOCATION_UNDONE, text);
        }
    }

    /// Raises or clears the alarms about expiring certificates and revocation lists.
    fn check_expiry(&self, now: UnixTime) {
        const NOTICE_SECONDS: i64 = 14 * 24 * 3600;
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        let material = self.active.load().material.clone();
        let (lists, ends, own) = match self.name {
            "clients" => (
                kinds::TLS_CLIENTS_REVOCATION_LISTS,
                kinds::TLS_CLIENTS_REVOCATION_ENDS,
                kinds::TLS_CLIENTS_CERTIFICATE,
            ),
            _ => (
                kinds::TLS_PEERS_REVOCATION_LISTS,
                kinds::TLS_PEERS_REVOCATION_ENDS,
                kinds::TLS_PEERS_CERTIFICATE,
            ),
        };
        let active = material.trust().lists();
        let expired = active.iter().find(|list| list.is_expired(now)).map(|list| {
            format!("{} has passed its next update: new connections are refused", list.path.display())
        });
        self.alarms.set(lists, expired);
        let ending = active.iter().find_map(|list| {
            let left = list.ends_soon(now)? / 3_600;
            Some(format!("{} ends in {left} h: nobody is let in then", list.path.display()))
        });
        self.alarms.set(ends, ending);
        if self.name == "clients" {
            self.alarms.set(kinds::TLS_CLIENTS_CALLERS, self.callers.expiring(now));
        }
        let left = material.not_after() - now;
        let near = left < NOTICE_SECONDS;
        self.alarms
            .set(own, near.then(|| format!("our certificate ends in {} days", left.div_euclid(24 * 3600))));
    }
}
