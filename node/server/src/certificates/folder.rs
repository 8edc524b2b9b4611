//! The directory of a region's own certificate authorities, with their keys and a record of every issued
//! certificate.
//!
//! ```text
//! authorities/          keys and certificates of both authorities; never distributed
//! issued.json           every issued certificate, so that it can be revoked
//! lists/                the revocation lists
//! nodes/<id>/           the files to install in /etc/okno/tls on that node
//! callers/<kind>-<id>/  the files to give to that caller
//! ```
//!
//! Invariants: a certificate is recorded in `issued.json` before its file is written, only a renewal
//! overwrites a certificate, and only one process uses the directory at a time.

use anyhow::{Context, Result, anyhow, bail};
use okno_infra::identity::{Caller, Kind, check_cluster_name};
use okno_pki::{Authority, CertificateSpec, Revoked, Usage, files};
use rustls::pki_types::ServerName;
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, DirBuilder, File},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The lifetime of an authority, ten years. It is long because replacing an authority takes work on every
/// device.
pub const AUTHORITY_VALIDITY: Duration = Duration::from_secs(3_653 * 24 * 3_600);
/// The validity period of the revocation lists that a new directory starts with.
const INITIAL_LIST_VALIDITY: Duration = Duration::from_secs(60 * 24 * 3_600);
const INDEX: &str = "issued.json";

/// One of the two authorities: for clients or for peers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Side {
    Clients,
    Peers,
}

impl Side {
    const BOTH: [Self; 2] = [Self::Clients, Self::Peers];

    pub fn name(self) -> &'static str {
        match self {
            Self::Clients => "clients",
            Self::Peers => "peers",
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Index {
    cluster: String,
    certificates: Vec<Entry>,
}

/// The record of an issued certificate. Times are in seconds since the Unix epoch.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    pub authority: Side,
    /// The holder's identity, as `<kind>/<id>`.
    pub holder: String,
    #[serde(with = "hex")]
    pub serial: Vec<u8>,
    /// The host names and addresses that the certificate is valid for. Only a node has any.
    pub hosts: Vec<String>,
    pub ends: i64,
    pub revoked: Option<i64>,
}

pub struct Folder {
    root: PathBuf,
    index: Index,
    /// An exclusive lock on the directory, released on drop.
    _lock: File,
}

impl Folder {
    /// Creates the directory with both authorities. It must be empty or not exist.
    pub fn create(root: &Path, cluster: &str) -> Result<()> {
        check_cluster_name(cluster).map_err(|detail| anyhow!("--cluster: {detail}"))?;
        if fs::read_dir(root).is_ok_and(|mut entries| entries.next().is_some()) {
            bail!("{} is not empty: nothing is written over", root.display());
        }
        make_folder(&root.join("authorities"))?;
        let folder = Self {
            root: root.to_owned(),
            index: Index { cluster: cluster.to_owned(), certificates: Vec::new() },
            _lock: lock(root)?,
        };
        for side in Side::BOTH {
            let name = format!("Okno {cluster} CA for {}", side.name());
            let authority = Authority::create(&organisation(cluster), &name, AUTHORITY_VALIDITY)?;
            let [certificate, key] = folder.authority_files(side);
            write(&certificate, authority.certificate(), false)?;
            write(&key, &authority.key(), true)?;
        }
        folder.write_lists(INITIAL_LIST_VALIDITY)?;
        // Write the index last, because it marks the directory as complete.
        folder.save()
    }

    pub fn open(root: &Path) -> Result<Self> {
        let path = root.join(INDEX);
        let read = || {
            fs::read(&path).with_context(|| format!("{}: `okno certificates init` makes it", path.display()))
        };
        read()?;
        let lock = lock(root)?;
        // Read the index again under the lock, because another process may have changed it.
        let index = serde_json::from_slice(&read()?).with_context(|| path.display().to_string())?;
        Ok(Self { root: root.to_owned(), index, _lock: lock })
    }

    /// Returns all issued certificates, oldest first.
    pub fn issued(&self) -> &[Entry] {
        &self.index.certificates
    }

    /// Issues both certificates of a new node, and returns the directory with its files.
    pub fn node(&mut self, id: u64, hosts: &[String], valid: Duration) -> Result<PathBuf> {
        for host in hosts {
            let good = ServerName::try_from(host.as_str()).is_ok() && host.is_ascii();
            if !good {
                bail!("{host:?}: expected a host name or an address, without a port, and in ASCII (xn--…)");
            }
        }
        let holder = self.holder(&format!("peer/{id}"))?;
        self.check_new_holder(&holder)?;
        self.issue(&holder, hosts, valid)
    }

    /// Issues the certificate of a new caller, and returns the directory with its files.
    pub fn caller(&mut self, caller: &str, valid: Duration) -> Result<PathBuf> {
        let holder = self.holder(caller)?;
        if holder.kind == Kind::Peer {
            bail!("{caller}: `okno certificates node` issues those of nodes");
        }
        self.check_new_holder(&holder)?;
        self.issue(&holder, &[], valid)
    }

    /// Replaces a holder's certificates with new ones for the same hosts, and returns the directory with its
    /// files.
    pub fn renew(&mut self, holder: &str, valid: Duration) -> Result<PathBuf> {
        let holder = self.holder(holder)?;
        let hosts = match self.last(&holder.principal) {
            Some(last) => last.hosts.clone(),
            None => bail!("{} has no certificate to renew", holder.principal),
        };
        self.issue(&holder, &hosts, valid)
    }

    /// Returns the holders whose latest certificate expires `within` this time. Those whose latest
    /// certificate is revoked are omitted, so that a bulk renewal does not restore their access.
    pub fn expiring(&self, within: Duration) -> Vec<String> {
        let until = okno_pki::now().saturating_add_unsigned(within.as_secs());
        let last = |entry: &&Entry| self.last(&entry.holder).is_some_and(|last| last.serial == entry.serial);
        let issued = self.issued().iter().filter(last);
        issued
            .filter(|entry| entry.ends < until && entry.revoked.is_none())
            .map(|entry| entry.holder.clone())
            .collect()
    }

    /// Marks all of a holder's certificates as revoked, or only the one with `serial`, and returns their
    /// number. Call [`Self::write_lists`] afterwards.
    pub fn revoke(&mut self, holder: &str, serial: Option<&str>) -> Result<usize> {
        let holder = self.holder(holder)?;
        let now = okno_pki::now();
        let wanted = serial.map(|serial| serial.replace(':', "").to_lowercase());
        let mut count = 0;
        for entry in self.index.certificates.iter_mut().filter(|entry| *entry.holder == *holder.principal) {
            let selected = wanted.as_ref().is_none_or(|wanted| *wanted == hex::encode(&entry.serial));
            if selected && entry.revoked.is_none() {
                entry.revoked = Some(now);
                count += 1;
            }
        }
        if count == 0 {
            bail!("{} has no such certificate that is not revoked yet", holder.principal);
        }
        self.save()?;
        Ok(count)
    }

    /// Writes both revocation lists, valid for `current`, to `lists/` and to each node's directory. Returns
    /// their paths in `lists/`.
    pub fn write_lists(&self, current: Duration) -> Result<Vec<PathBuf>> {
        let lists = self.root.join("lists");
        make_folder(&lists)?;
        let mut written = Vec::new();
        for side in Side::BOTH {
            let issued_by_side = self.issued().iter().filter(|entry| entry.authority == side);
            let revoked: Vec<Revoked> = issued_by_side
                .filter_map(|entry| {
                    let at = SystemTime::UNIX_EPOCH + Duration::from_secs(entry.revoked?.unsigned_abs());
                    Some(Revoked { serial: entry.serial.clone(), at })
                })
                .collect();
            let text = self.authority(side)?.revocation_list(&revoked, current)?;
            let name = format!("{}.crl", side.name());
            write(&lists.join(&name), &text, false)?;
            written.push(lists.join(&name));
            for node in fs::read_dir(self.root.join("nodes")).into_iter().flatten().flatten() {
                write(&node.path().join(&name), &text, false)?;
            }
        }
        Ok(written)
    }

    fn holder(&self, text: &str) -> Result<Caller> {
        let cluster = &self.index.cluster;
        Caller::parse(&format!("okno://{cluster}/{text}")).map_err(|error| {
            let kinds: Vec<&str> = Kind::ALL.iter().map(|kind| kind.name()).collect();
            anyhow!("{text:?}: {error}; kinds are {}", kinds.join(", "))
        })
    }

    fn last(&self, holder: &str) -> Option<&Entry> {
        self.issued().iter().rev().find(|entry| entry.holder == holder)
    }

    /// Returns the directory for a holder's files.
    fn holder_dir(&self, holder: &Caller) -> PathBuf {
        match holder.node_id() {
            Some(id) => self.root.join("nodes").join(id.to_string()),
            None => self.root.join("callers").join(format!("{}-{}", holder.kind.name(), holder.id)),
        }
    }

    fn check_new_holder(&self, holder: &Caller) -> Result<()> {
        let holder_dir = self.holder_dir(holder);
        if holder_dir.exists() || self.last(&holder.principal).is_some() {
            let name = &holder.principal;
            bail!(
                "{name} has certificates in {}: `okno certificates renew {name}` issues new ones",
                holder_dir.display()
            );
        }
        Ok(())
    }

    fn issue(&mut self, holder: &Caller, hosts: &[String], valid: Duration) -> Result<PathBuf> {
        let holder_dir = self.holder_dir(holder);
        make_folder(&holder_dir)?;
        let parts: &[(Side, Usage, &str, &str)] = match holder.kind {
            Kind::Peer => &[
                (Side::Clients, Usage::Server, "server.pem", "server.key"),
                (Side::Peers, Usage::Peer, "peer.pem", "peer.key"),
            ],
            _ => &[(Side::Clients, Usage::Client, "cert.pem", "key.pem")],
        };
        for (side, usage, certificate, key) in parts {
            let wanted = CertificateSpec {
                organisation: &organisation(&self.index.cluster),
                name: &holder.principal,
                usage: *usage,
                uri: &holder.to_string(),
                hosts,
                valid,
            };
            let issued = self.authority(*side)?.issue(&wanted)?;
            let ends = issued.ends.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
            self.index.certificates.push(Entry {
                authority: *side,
                holder: holder.principal.to_string(),
                serial: issued.serial,
                hosts: hosts.to_vec(),
                ends: i64::try_from(ends.as_secs()).unwrap_or(i64::MAX),
                revoked: None,
            });
            self.save()?;
            write(&holder_dir.join(key), &issued.key, true)?;
            write(&holder_dir.join(certificate), &issued.certificate, false)?;
        }
        let copy = |from: PathBuf, to: &str| -> Result<()> {
            let text = fs::read_to_string(&from).with_context(|| from.display().to_string())?;
            write(&holder_dir.join(to), &text, false)
        };
        if holder.kind == Kind::Peer {
            for side in Side::BOTH {
                copy(self.authority_files(side)[0].clone(), &format!("{}-ca.pem", side.name()))?;
                let list = format!("{}.crl", side.name());
                copy(self.root.join("lists").join(&list), &list)?;
            }
        } else {
            copy(self.authority_files(Side::Clients)[0].clone(), "ca.pem")?;
        }
        Ok(holder_dir)
    }

    fn authority_files(&self, side: Side) -> [PathBuf; 2] {
        ["pem", "key"].map(|end| self.root.join("authorities").join(format!("{}.{end}", side.name())))
    }

    fn authority(&self, side: Side) -> Result<Authority> {
        let [certificate, key] = self.authority_files(side);
        let read = |path: &Path| fs::read_to_string(path).with_context(|| path.display().to_string());
        Authority::open(&read(&certificate)?, &read(&key)?).with_context(|| key.display().to_string())
    }

    fn save(&self) -> Result<()> {
        let text = serde_json::to_string_pretty(&self.index).context("encoding what was issued")?;
        write(&self.root.join(INDEX), &text, true)
    }
}

fn organisation(cluster: &str) -> String {
    format!("Okno {cluster}")
}

fn lock(root: &Path) -> Result<File> {
    let folder = File::open(root).with_context(|| root.display().to_string())?;
    folder.try_lock().with_context(|| format!("{} is in use by another command", root.display()))?;
    Ok(folder)
}

/// Creates a directory that only its owner can access, because it may hold private keys.
fn make_folder(path: &Path) -> Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).with_context(|| path.display().to_string())
}

fn write(path: &Path, text: &str, secret: bool) -> Result<()> {
    files::write(path, text, secret).with_context(|| path.display().to_string())
}
