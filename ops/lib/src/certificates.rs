//! The directory of a region's own certificate authorities, with their keys and a record of every issued
//! certificate.
//!
//! ```text
//! authorities/          keys and certificates of both authorities; never distributed
//! issued.json           every issued certificate, so that it can be revoked
//! lists/                the revocation lists
//! nodes/<id>/           the files to install in /etc/okno/tls on that node, and a folder for each of its connectors
//! callers/<kind>-<id>/  the files to give to that caller
//! ```
//!
//! Invariants: a certificate is recorded in `issued.json` before its file is written, only a renewal
//! overwrites a certificate, and only one process uses the directory at a time.

use anyhow::{Context, Result, anyhow, bail};
use okno_pki::{
    Authority, CertificateSpec, Revoked, Usage, files,
    identity::{Caller, Kind, check_cluster_name},
};
use rustls_pki_types::ServerName;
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
    pub const BOTH: [Self; 2] = [Self::Clients, Self::Peers];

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
    /// The node that holds this certificate of a connector. The connectors of all nodes share one identity, but
    /// each has its own key, which is revoked with its node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
}

/// The certificates that [`Folder::provide`] must have for a holder.
pub struct Wanted<'a> {
    /// The holder's identity, as `<kind>/<id>`.
    pub holder: &'a str,
    /// See [`Entry::hosts`].
    pub hosts: &'a [String],
    /// See [`Entry::node`].
    pub node: Option<u64>,
    /// The validity period of new certificates.
    pub valid: Duration,
    /// Certificates that expire before this time, in Unix seconds, are renewed.
    pub until: i64,
}

pub struct Provided {
    /// True if the certificates were issued just now.
    pub issued: bool,
    /// Each certificate with its key, in PEM. A node has two: first for its clients, then for its peers.
    pub pairs: Vec<String>,
}

pub struct Folder {
    root: PathBuf,
    index: Index,
    /// An exclusive lock on the directory, released on drop.
    _lock: File,
}

impl Entry {
    /// Returns the serial number without leading zeros, as a list has it.
    fn short_serial(&self) -> &[u8] {
        &self.serial[self.serial.iter().take_while(|byte| **byte == 0).count()..]
    }
}

fn serials_in(list: &str) -> std::collections::BTreeSet<Vec<u8>> {
    let lists = okno_pki::files::revocation_lists(list.as_bytes()).unwrap_or_default();
    lists
        .iter()
        .filter_map(|der| okno_pki::RevocationList::read(Path::new(""), der, &[]).ok())
        .flat_map(|list| list.serials)
        .collect()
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

    /// Returns the name of the cluster that the authorities serve.
    pub fn cluster(&self) -> &str {
        &self.index.cluster
    }

    /// Returns an authority's certificate in PEM.
    pub fn certificate(&self, side: Side) -> Result<String> {
        read(&self.authority_files(side)[0])
    }

    /// Returns an authority's current revocation list in PEM.
    pub fn list(&self, side: Side) -> Result<String> {
        read(&self.root.join("lists").join(format!("{}.crl", side.name())))
    }

    /// Returns a holder's certificates. It issues them first if they are missing, damaged, expiring or for other
    /// hosts. A revoked holder is refused, so that it does not regain access unnoticed; only a node's connector gets
    /// a new key.
    pub fn provide(&mut self, wanted: &Wanted<'_>) -> Result<Provided> {
        let holder = self.holder(wanted.holder)?;
        let last = self.last_on(wanted.node, &holder.principal);
        if wanted.node.is_none() && last.is_some_and(|last| last.revoked.is_some()) {
            bail!(
                "{0} is revoked: remove it from the topology, or let it in again with `okno certificates --dir {1} \
                 renew {0}`",
                holder.principal,
                self.root.display()
            );
        }
        let is_current = |entry: &Entry| {
            entry.revoked.is_none() && entry.hosts == wanted.hosts && entry.ends >= wanted.until
        };
        if let Some(pairs) = self.pairs(&holder, wanted.node, is_current) {
            return Ok(Provided { issued: false, pairs });
        }
        let folder = self.issue(&holder, wanted.hosts, wanted.node, wanted.valid)?;
        let pairs = self.pairs(&holder, wanted.node, |_| true);
        let pairs = pairs.with_context(|| format!("{}: the new files cannot be read", folder.display()))?;
        Ok(Provided { issued: true, pairs })
    }

    /// Reads a holder's certificates with their keys. Returns `None` unless all are whole, the latest issued, and
    /// good.
    fn pairs(
        &self,
        holder: &Caller,
        node: Option<u64>,
        is_good: impl Fn(&Entry) -> bool,
    ) -> Option<Vec<String>> {
        let folder = self.holder_dir(holder, node);
        let pair = |(side, _, certificate, key): &Part| {
            let text = read(&folder.join(certificate)).ok()? + &read(&folder.join(key)).ok()?;
            let chain = files::certificates(text.as_bytes()).ok()?;
            let is_own = |entry: &&Entry| {
                entry.authority == *side && entry.node == node && *entry.holder == *holder.principal
            };
            let last = self.issued().iter().rfind(is_own)?;
            let is_latest = okno_pki::serial_of(chain.first()?) == hex::encode_upper(&last.serial);
            let fits = okno_pki::pair(chain, &files::key(text.as_bytes()).ok()?).is_ok();
            (is_latest && fits && is_good(last)).then_some(text)
        };
        parts(holder).iter().map(pair).collect()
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
        self.issue(&holder, hosts, None, valid)
    }

    /// Issues the certificate of a new caller, and returns the directory with its files.
    pub fn caller(&mut self, caller: &str, valid: Duration) -> Result<PathBuf> {
        let holder = self.holder(caller)?;
        if holder.kind == Kind::Peer {
            bail!("{caller}: `okno certificates node` issues those of nodes");
        }
        self.check_new_holder(&holder)?;
        self.issue(&holder, &[], None, valid)
    }

    /// Replaces a holder's certificates with new ones for the same hosts, and returns the directory with its
    /// files.
    pub fn renew(&mut self, holder: &str, valid: Duration) -> Result<PathBuf> {
        let holder = self.holder(holder)?;
        let hosts = match self.last(&holder.principal) {
            Some(last) => last.hosts.clone(),
            None => bail!("{} has no certificate to renew", holder.principal),
        };
        self.issue(&holder, &hosts, None, valid)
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
    /// number. A node's certificates include those of its connectors. Call [`Self::write_lists`] afterwards.
    pub fn revoke(&mut self, holder: &str, serial: Option<&str>) -> Result<usize> {
        Ok(self.revoke_all(&[holder], serial)?[0])
    }

    /// Like [`Self::revoke`], for several holders. If one of them fails, nothing is saved.
    pub fn revoke_all(&mut self, holders: &[impl AsRef<str>], serial: Option<&str>) -> Result<Vec<usize>> {
        let before = self.index.certificates.clone();
        let counts: Result<Vec<usize>> =
            holders.iter().map(|holder| self.mark_revoked(holder.as_ref(), serial)).collect();
        counts
            .and_then(|counts| self.save().map(|()| counts))
            .inspect_err(|_| self.index.certificates = before)
    }

    /// Marks as revoked what a published list revokes. Returns the holders of those that were not, and the number of
    /// serial numbers that the folder does not know.
    pub fn revoke_listed(&mut self, side: Side, list: &str) -> Result<(Vec<String>, usize)> {
        let (mut listed, mut holders) = (serials_in(list), Vec::new());
        for entry in self.index.certificates.iter_mut().filter(|entry| entry.authority == side) {
            if listed.remove(entry.short_serial()) && entry.revoked.is_none() {
                entry.revoked = Some(okno_pki::now());
                holders.push(entry.holder.clone());
            }
        }
        if !holders.is_empty() {
            self.save()?;
        }
        Ok((holders, listed.len()))
    }

    /// Returns true if a written list lacks a revocation, as after an interrupted command.
    pub fn has_unpublished(&self) -> bool {
        Side::BOTH.into_iter().any(|side| {
            let listed = serials_in(&self.list(side).unwrap_or_default());
            self.issued().iter().any(|one| {
                one.authority == side && one.revoked.is_some() && !listed.contains(one.short_serial())
            })
        })
    }

    fn mark_revoked(&mut self, holder: &str, serial: Option<&str>) -> Result<usize> {
        let holder = self.holder(holder)?;
        let now = okno_pki::now();
        let wanted = serial.map(|serial| serial.replace(':', "").to_lowercase());
        let mut count = 0;
        let node = holder.node_id();
        let is_held =
            |entry: &Entry| *entry.holder == *holder.principal || (node.is_some() && entry.node == node);
        for entry in self.index.certificates.iter_mut().filter(|entry| is_held(entry)) {
            let selected = wanted.as_ref().is_none_or(|wanted| *wanted == hex::encode(&entry.serial));
            if selected && entry.revoked.is_none() {
                entry.revoked = Some(now);
                count += 1;
            }
        }
        if count == 0 {
            bail!("{} has no such certificate that is not revoked yet", holder.principal);
        }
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
        self.last_on(None, holder)
    }

    fn last_on(&self, node: Option<u64>, holder: &str) -> Option<&Entry> {
        self.issued().iter().rfind(|entry| entry.holder == holder && entry.node == node)
    }

    /// Returns the directory for a holder's files.
    fn holder_dir(&self, holder: &Caller, node: Option<u64>) -> PathBuf {
        let name = format!("{}-{}", holder.kind.name(), holder.id);
        match (holder.node_id(), node) {
            (Some(id), _) => self.root.join("nodes").join(id.to_string()),
            (None, Some(id)) => self.root.join("nodes").join(id.to_string()).join(name),
            (None, None) => self.root.join("callers").join(name),
        }
    }

    fn check_new_holder(&self, holder: &Caller) -> Result<()> {
        let holder_dir = self.holder_dir(holder, None);
        if holder_dir.exists() || self.last(&holder.principal).is_some() {
            let name = &holder.principal;
            bail!(
                "{name} has certificates in {}: `okno certificates renew {name}` issues new ones",
                holder_dir.display()
            );
        }
        Ok(())
    }

    fn issue(
        &mut self,
        holder: &Caller,
        hosts: &[String],
        node: Option<u64>,
        valid: Duration,
    ) -> Result<PathBuf> {
        let holder_dir = self.holder_dir(holder, node);
        make_folder(&holder_dir)?;
        for (side, usage, certificate, key) in parts(holder) {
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
                node,
            });
            self.save()?;
            write(&holder_dir.join(key), &issued.key, true)?;
            write(&holder_dir.join(certificate), &issued.certificate, false)?;
        }
        if holder.kind == Kind::Peer {
            for side in Side::BOTH {
                write(&holder_dir.join(format!("{}-ca.pem", side.name())), &self.certificate(side)?, false)?;
                write(&holder_dir.join(format!("{}.crl", side.name())), &self.list(side)?, false)?;
            }
        } else {
            write(&holder_dir.join("ca.pem"), &self.certificate(Side::Clients)?, false)?;
        }
        Ok(holder_dir)
    }

    fn authority_files(&self, side: Side) -> [PathBuf; 2] {
        ["pem", "key"].map(|end| self.root.join("authorities").join(format!("{}.{end}", side.name())))
    }

    fn authority(&self, side: Side) -> Result<Authority> {
        let [certificate, key] = self.authority_files(side);
        Authority::open(&read(&certificate)?, &read(&key)?).with_context(|| key.display().to_string())
    }

    fn save(&self) -> Result<()> {
        let text = serde_json::to_string_pretty(&self.index).context("encoding what was issued")?;
        write(&self.root.join(INDEX), &text, true)
    }
}

/// One certificate of a holder: its authority, its use, and the names of its file and its key's file.
type Part = (Side, Usage, &'static str, &'static str);

fn parts(holder: &Caller) -> &'static [Part] {
    match holder.kind {
        Kind::Peer => &[
            (Side::Clients, Usage::Server, "server.pem", "server.key"),
            (Side::Peers, Usage::Peer, "peer.pem", "peer.key"),
        ],
        _ => &[(Side::Clients, Usage::Client, "cert.pem", "key.pem")],
    }
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| path.display().to_string())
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
