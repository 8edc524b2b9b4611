//! The signer's settings file, `signer.toml`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde::Deserialize;

/// The signer's settings. Paths are relative to the file's folder.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The socket to listen on. The process's owner and group may connect, and anyone who connects may sign.
    pub socket: PathBuf,
    /// Files, or folders of files, with the certificates of trusted authorities.
    #[serde(default)]
    pub trusted: Vec<PathBuf>,
    /// Files, or folders of files, with revocation lists.
    #[serde(default)]
    pub revocation_lists: Vec<PathBuf>,
    #[serde(default)]
    pub without_list: WithoutList,
    #[serde(default)]
    pub keys: BTreeMap<String, KeyFiles>,
}

/// The verification policy when an authority's revocation list is missing or outdated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WithoutList {
    /// Refuses with `revocation-unknown`.
    #[default]
    Refuse,
    /// Accepts with `revocation_checked: false`. Certificates on an outdated list still count as revoked.
    Accept,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyFiles {
    /// PKCS#8 in PEM, without a password.
    pub key: PathBuf,
    /// The key's certificate, and after it those of its issuers, if they shall go into CMS signatures.
    pub certificate: PathBuf,
}

impl Settings {
    pub fn load(path: &Path) -> Result<Self> {
        let text =
            std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
        let mut settings: Self =
            toml::from_str(&text).with_context(|| format!("{} is wrong", path.display()))?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let keys = settings.keys.values_mut().flat_map(|files| [&mut files.key, &mut files.certificate]);
        for path in settings
            .trusted
            .iter_mut()
            .chain(&mut settings.revocation_lists)
            .chain(keys)
            .chain([&mut settings.socket])
        {
            *path = folder.join(&*path);
        }
        Ok(settings)
    }
}

/// Expands paths to files. Hidden files in a folder are skipped, so that a download can be renamed into
/// place.
pub(crate) fn files(paths: &[PathBuf]) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        for entry in std::fs::read_dir(path).with_context(|| format!("cannot read {}", path.display()))? {
            let entry = entry?;
            if entry.path().is_file() && !entry.file_name().as_encoded_bytes().starts_with(b".") {
                files.push(entry.path());
            }
        }
    }
    files.sort();
    Ok(files)
}
