//! Finds the files that belong in a backup, by walking directories and following the paths in settings files.
//!
//! Secrets are left out. A file is a secret if a settings file names it as one, if its extension says so, or if it holds
//! a private key. Only a secret that the operator has named itself goes into a backup, and only into an encrypted one.

use super::name_of;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, Read},
    os::unix::fs::PermissionsExt,
    path::{Component, Path, PathBuf},
};
use walkdir::WalkDir;

/// The maximum number of files. A region's modules and schemas have a few thousand.
const FILES_MAX: usize = 20_000;
/// The maximum depth of a walk.
const DEPTH_MAX: usize = 16;
/// The maximum size of a settings file, and the number of bytes of any file that are searched for a private key.
const READ_BYTES_MAX: u64 = 1024 * 1024;
/// The keys of settings whose values are files or directories that hold no secrets.
const PUBLIC_KEYS: &[&str] = &[
    "address_register",
    "addresses",
    "ca",
    "cert",
    "certificate",
    "certificates",
    "emblem",
    "modules",
    "revocation_lists",
    "schemas",
    "trusted",
];
/// The keys of settings whose values are files with secrets.
const SECRET_KEYS: &[&str] =
    &["credentials_file", "identity", "key", "password_file", "proxy_credentials_file", "secret_file"];
const SECRET_EXTENSIONS: &[&str] = &["credentials", "jks", "key", "p12", "pass", "password", "pfx", "secret"];

const SECRET: &str = "a secret: keep a copy elsewhere";
const SECRET_UNENCRYPTED: &str = "a secret, and the backup is not encrypted: keep a copy elsewhere";

/// The files for a backup.
#[derive(Debug, Default)]
pub struct Collected {
    /// The files as (name in the backup, path).
    pub files: Vec<(String, PathBuf)>,
    /// The files that were left out, each with the reason.
    pub left_out: BTreeMap<PathBuf, String>,
}

impl Collected {
    /// Returns the contents of [`super::LEFT_OUT`]: one line for each file, with its quoted path and the reason.
    pub fn left_out_text(&self) -> String {
        self.left_out.iter().map(|(path, reason)| format!("{path:?}: {reason}\n")).collect()
    }
}

#[derive(Debug, Default)]
pub struct Collector {
    /// The directories that are never entered, by their real paths.
    excluded: Vec<PathBuf>,
    found: BTreeSet<PathBuf>,
    /// The files that the operator has named one by one.
    named: BTreeSet<PathBuf>,
    /// The real paths of the files that settings name as secrets.
    secrets: BTreeSet<PathBuf>,
    left_out: BTreeMap<PathBuf, String>,
}

/// Makes a path absolute and removes `..`, without resolving links, so that a file keeps the name that settings use.
fn tidy(path: &Path) -> PathBuf {
    let mut tidied = PathBuf::new();
    for part in std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).components() {
        if part == Component::ParentDir {
            // The parent of a link is that of its target.
            tidied = real(&tidied);
            tidied.pop();
        } else {
            tidied.push(part);
        }
    }
    tidied
}

fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

impl Collector {
    /// Creates a collector whose walks never enter the `excluded` directories, such as the data and the backup target.
    pub fn new(excluded: &[&Path]) -> Self {
        let excluded = excluded.iter().filter(|path| !path.as_os_str().is_empty()).map(|path| real(path));
        Self { excluded: excluded.collect(), ..Self::default() }
    }

    /// Adds a file, or a directory with everything in it, if it exists. If the file, or one directly in the directory, is
    /// a TOML file, this also adds what that file names.
    pub fn add(&mut self, path: &Path) {
        self.walk(path, true);
    }

    /// Like [`Collector::add`], for a path that the operator has named. It is reported if it is missing.
    pub fn add_named(&mut self, path: &Path) {
        if path.is_file() {
            self.named.insert(tidy(path));
        } else if !path.exists() {
            self.left_out.insert(tidy(path), "it is missing".to_owned());
        }
        self.add(path);
    }

    /// Adds the files that a settings text names. Its relative paths start at `base`.
    pub fn add_settings(&mut self, text: &str, base: &Path) {
        self.read_settings(text, base, true);
    }

    fn walk(&mut self, root: &Path, follow: bool) {
        if matches!(root.try_exists(), Ok(false)) {
            return;
        }
        let excluded = self.excluded.clone();
        let walk = WalkDir::new(tidy(root)).follow_links(true).max_depth(DEPTH_MAX).sort_by_file_name();
        // A hidden file is an editor's copy or an unfinished download.
        let wanted = |entry: &walkdir::DirEntry| {
            (entry.depth() == 0 || !entry.file_name().as_encoded_bytes().starts_with(b"."))
                && !(entry.file_type().is_dir() && excluded.contains(&real(entry.path())))
        };
        for entry in walk.into_iter().filter_entry(wanted) {
            if self.found.len() + self.left_out.len() >= FILES_MAX {
                self.left_out
                    .insert(tidy(root), format!("in part: a backup has at most {FILES_MAX} such files"));
                return;
            }
            match entry {
                Ok(entry) if entry.file_type().is_file() => {
                    let (path, follow) = (entry.path(), follow && entry.depth() <= 1);
                    if (self.found.insert(path.to_owned()) || follow)
                        && path.extension().is_some_and(|extension| extension == "toml")
                        && let Ok(text) = okno_settings::read_text(path, READ_BYTES_MAX)
                    {
                        self.read_settings(&text, path.parent().unwrap_or(path), follow);
                    }
                }
                Ok(_) => {}
                Err(error) => {
                    let cause =
                        error.io_error().map_or_else(|| "links form a loop".to_owned(), io::Error::to_string);
                    self.left_out
                        .insert(tidy(error.path().unwrap_or(root)), format!("it cannot be read: {cause}"));
                }
            }
        }
    }

    /// Notes the secrets that a settings text names, and with `follow` adds its other files.
    fn read_settings(&mut self, text: &str, base: &Path, follow: bool) {
        let Ok(table) = okno_settings::from_toml::<toml::Table>(text) else { return };
        let mut values: Vec<(&str, &toml::Value)> =
            table.iter().map(|(key, value)| (key.as_str(), value)).collect();
        while let Some((key, value)) = values.pop() {
            match value {
                // Its key `trusted` names whole volumes, unlike the signer's.
                toml::Value::Table(_) if key == "encryption" => {}
                toml::Value::Table(table) => {
                    values.extend(table.iter().map(|(key, value)| (key.as_str(), value)))
                }
                toml::Value::Array(items) => values.extend(items.iter().map(|item| (key, item))),
                toml::Value::String(name) if !name.is_empty() => {
                    let path = base.join(name);
                    // A secret that the node may not even look at is listed too.
                    let is_there = path.is_file()
                        || path.try_exists().is_err_and(|e| e.kind() == io::ErrorKind::PermissionDenied);
                    if SECRET_KEYS.contains(&key) && is_there {
                        self.secrets.insert(real(&path));
                        self.left_out.insert(tidy(&path), SECRET.to_owned());
                    } else if follow && PUBLIC_KEYS.contains(&key) {
                        self.walk(&path, false);
                    }
                }
                _ => {}
            }
        }
    }

    /// Returns the files for a backup that is `encrypted` or not.
    pub fn finish(self, encrypted: bool) -> Collected {
        let Self { found, named, secrets, mut left_out, .. } = self;
        let mut files = Vec::new();
        for path in found {
            let is_named = named.contains(&path);
            let reason = match examine(&path) {
                Ok((executable, has_key)) => {
                    let is_secret = has_key || has_secret_name(&path) || secrets.contains(&real(&path));
                    if !is_secret || (is_named && encrypted) {
                        left_out.remove(&path);
                        files.push((name_of(&path, executable), path));
                        continue;
                    }
                    if is_named { SECRET_UNENCRYPTED } else { SECRET }.to_owned()
                }
                Err(_) if left_out.contains_key(&path) => continue,
                Err(error) => format!("it cannot be read: {error}"),
            };
            left_out.insert(path, reason);
        }
        Collected { files, left_out }
    }
}

fn has_secret_name(path: &Path) -> bool {
    // A copy such as `files.key.old` is a secret too.
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.split('.').skip(1).any(|extension| SECRET_EXTENSIONS.contains(&extension.trim_end_matches('~')))
}

/// Returns whether a file is executable, and whether it holds a private key.
fn examine(path: &Path) -> io::Result<(bool, bool)> {
    let file = File::open(path)?;
    let executable = file.metadata()?.permissions().mode() & 0o111 != 0;
    let mut bytes = Vec::new();
    file.take(READ_BYTES_MAX).read_to_end(&mut bytes)?;
    // A program that reads keys contains their markers.
    Ok((executable, !bytes.starts_with(b"\x7fELF") && holds_private_key(&bytes)))
}

/// Recognizes a private key in PEM, DER or age's format, and a PKCS#12 bundle.
fn holds_private_key(bytes: &[u8]) -> bool {
    // In DER, keys are sequences that begin with a version: 0 or 1, or 3 for PKCS#12. Certificates and lists begin with
    // another sequence.
    if let [0x30, length, rest @ ..] = bytes {
        let skipped = if length & 0x80 == 0 { 0 } else { usize::from(length & 0x7F) };
        if matches!(rest.get(skipped..), Some([0x02, 0x01, 0 | 1 | 3, ..])) {
            return true;
        }
    }
    // Without its zero bytes, UTF-16 reads as ASCII.
    let ascii: Vec<u8> = bytes.iter().copied().filter(|byte| (1..0x80).contains(byte)).collect();
    let text = String::from_utf8_lossy(&ascii);
    text.contains("PRIVATE KEY-----") || text.contains("AGE-SECRET-KEY-1")
}
