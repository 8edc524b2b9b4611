//! The part of a deployment that cannot be made again: the ids of the sites, and the keys of the backups.
//!
//! The playbooks keep their own records under `state/clusters/`.

use super::{
    inputs::Files,
    topology::{Topology, members},
    tree,
    validate::recipients,
};
use anyhow::{Context as _, Result, anyhow, ensure};
use okno_ops::backup::crypt::{Identities, Recipients};
use std::{
    fs::{self, DirBuilder, File},
    io::ErrorKind,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};
use uuid::Uuid;

pub const CLUSTER_ID: &str = "cluster-id";

/// The open state directory. Only one process has it at a time.
pub struct State {
    pub root: PathBuf,
    _lock: File,
}

/// What the nodes' settings need from the state.
pub struct Sites {
    pub id: Uuid,
    /// The first members of a cluster that the playbooks did not found.
    pub founders: Option<String>,
    pub standby: Option<StandbySite>,
    /// The public keys for which backups are encrypted.
    pub recipients: Vec<String>,
    /// The secret key with which the host of the pulled copy rehearses restores.
    pub copy_key: Option<String>,
}

pub struct StandbySite {
    /// The cluster id that the site has once it is promoted.
    pub id: Uuid,
    /// The secret key with which it reads the backups.
    pub key: String,
}

impl Sites {
    /// Returns throwaway values, with which a topology is checked before any state exists.
    pub fn sample(topology: &Topology) -> Self {
        let key = Identities::generate();
        Self {
            id: Uuid::new_v4(),
            founders: None,
            recipients: Identities::parse(&key).map(|keys| keys.recipients()).unwrap_or_default(),
            copy_key: Some(key.clone()),
            standby: topology.standby.as_ref().map(|_| StandbySite { id: Uuid::new_v4(), key }),
        }
    }
}

impl State {
    pub fn open(dir: &Path) -> Result<Self> {
        let root = dir.join("state");
        make_folder(&root)?;
        let lock = File::open(&root).with_context(|| root.display().to_string())?;
        lock.try_lock().with_context(|| format!("{} is in use by another command", dir.display()))?;
        Ok(Self { root, _lock: lock })
    }

    /// Returns the ids and keys for a topology, and creates those that are missing.
    pub fn sites(&self, topology: &Topology, notes: &mut Vec<String>) -> Result<Sites> {
        let id = match topology.id {
            Some(id) => id,
            None => self.id(CLUSTER_ID)?,
        };
        // A promoted standby was founded with the members that it last had as a standby.
        let promoted = read(&self.root.join(format!("members-of-{id}")))?;
        let founders = topology.founders.clone().or(promoted);
        let mut sites = Sites { id, founders, standby: None, recipients: Vec::new(), copy_key: None };
        if let Some(backup) = &topology.backup {
            sites.recipients = recipients(backup);
            if sites.recipients.is_empty() {
                sites.recipients = self.backup_recipients(notes)?;
            }
        }
        if let Some(standby) = &topology.standby {
            let standby_id = self.id(&format!("standby-of-{id}"))?;
            write(&self.root.join(format!("members-of-{standby_id}")), &members(&standby.nodes))?;
            sites.standby =
                Some(StandbySite { id: standby_id, key: self.host_key("standby.key", "the standby")?.0 });
        }
        if topology.copy.as_ref().is_some_and(|copy| copy.scratch.is_some()) {
            let (secret, public) = self.host_key("copy.key", "the host of the copy")?;
            sites.copy_key = Some(secret);
            sites.recipients.extend(public);
        }
        // The key stays a recipient after a promotion, because other recipients would write every file again.
        if self.root.join("standby.key").exists() {
            sites.recipients.extend(self.key("standby.key")?.1);
        }
        Ok(sites)
    }

    /// Like [`Self::key`], for a key that a host may have got already.
    fn host_key(&self, name: &str, user: &str) -> Result<(String, Vec<String>)> {
        let path = self.root.join(name);
        ensure!(
            path.exists() || !self.rendered()?.keys().any(|rendered| rendered.ends_with(&format!("/{name}"))),
            "{} is missing, and {user} needs it to read the backups: put it back",
            path.display()
        );
        self.key(name)
    }

    /// Returns the public keys of `backup.key`. They are also stored apart, so that the secret key can move to a safe.
    fn backup_recipients(&self, notes: &mut Vec<String>) -> Result<Vec<String>> {
        let (secret, public) = (self.root.join("backup.key"), self.root.join("backup.pub"));
        if !secret.exists() {
            if let Some(text) = read(&public)? {
                let keys: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
                ensure!(
                    !keys.is_empty() && Recipients::parse(&keys).is_ok(),
                    "{} holds no public key",
                    public.display()
                );
                return Ok(keys);
            }
            // Release 98415a4 stored no public key.
            ensure!(
                !self.rendered()?.values().any(|content| names_recipients(content)),
                "{} is missing, and a new key would replace the one that opens the backups. Put it back for one run, or \
                 write its public key (age1…) into {}",
                secret.display(),
                public.display()
            );
            notes.push(format!("copy {} to a safe: no backup opens without it", secret.display()));
        }
        let keys = self.key("backup.key")?.1;
        let text = keys.join("\n") + "\n";
        ensure!(
            read(&public)?.is_none_or(|former| former.split_whitespace().eq(&keys)),
            "{} is not the key of these backups. To change the key, delete {}, and keep the former key for the earlier backups",
            secret.display(),
            public.display()
        );
        write(&public, &text)?;
        Ok(keys)
    }

    /// Returns the files of the previous rendering.
    fn rendered(&self) -> Result<Files> {
        tree::read(&self.root.with_file_name(""))
    }

    fn id(&self, name: &str) -> Result<Uuid> {
        let text = self.get_or_create(name, || format!("{}\n", Uuid::new_v4()))?;
        text.trim().parse().with_context(|| format!("{} holds no UUID", self.root.join(name).display()))
    }

    /// Returns the text of a secret key, and its public keys.
    fn key(&self, name: &str) -> Result<(String, Vec<String>)> {
        let text = self.get_or_create(name, Identities::generate)?;
        let keys = Identities::parse(&text);
        let keys = keys.map_err(|detail| anyhow!("{}: {detail}", self.root.join(name).display()))?;
        Ok((text, keys.recipients()))
    }

    fn get_or_create(&self, name: &str, create: impl FnOnce() -> String) -> Result<String> {
        let path = self.root.join(name);
        if let Some(text) = read(&path)? {
            return Ok(text);
        }
        let text = create();
        write(&path, &text)?;
        Ok(text)
    }
}

/// Returns true if a file holds settings that encrypt backups.
fn names_recipients(content: &[u8]) -> bool {
    let settings = String::from_utf8_lossy(content).parse::<toml::Table>().unwrap_or_default();
    settings.get("backup").is_some_and(|backup| backup.get("recipients").is_some())
}

/// Creates a directory that only its owner can enter.
pub fn make_folder(path: &Path) -> Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).with_context(|| path.display().to_string())
}

/// Reads a text file. Returns `None` if it does not exist.
pub fn read(path: &Path) -> Result<Option<String>> {
    match fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| path.display().to_string()),
    }
}

/// Writes a file atomically and durably, so that only its owner can read it.
pub fn write(path: &Path, text: &str) -> Result<()> {
    okno_pki::files::write(path, text, true)
        .and_then(|()| File::open(path.with_file_name(""))?.sync_all())
        .with_context(|| path.display().to_string())
}
