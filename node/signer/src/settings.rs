//! The signer's settings file, `signer.toml`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde::Deserialize;

const FILE_BYTES_MAX: u64 = 1024 * 1024;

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
    /// The file with the key's certificate, optionally followed by issuers' certificates to include in CMS
    /// signatures.
    pub certificate: PathBuf,
    /// If true, the state of the certificate is not reported. It is for keys that are invalid on purpose.
    #[serde(default)]
    pub unwatched: bool,
}

impl Settings {
    pub fn load(path: &Path) -> Result<Self> {
        let text = okno_settings::read_text(path, FILE_BYTES_MAX)
            .with_context(|| format!("cannot read {}", path.display()))?;
        let mut settings: Self =
            okno_settings::from_toml(&text).with_context(|| format!("{} is wrong", path.display()))?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_read_in_the_encodings_of_windows_editors() {
        let text = "socket = \"Ключи/signer.sock\"\r\n";
        let marked = format!("\u{feff}{text}");
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("signer.toml");
        for (encoding, bytes) in [
            ("UTF-8", text.as_bytes().to_vec()),
            ("UTF-8 with a byte order mark", marked.as_bytes().to_vec()),
            ("UTF-16", marked.encode_utf16().flat_map(u16::to_le_bytes).collect()),
            ("Windows-1251", b"socket = \"\xca\xeb\xfe\xf7\xe8/signer.sock\"\r\n".to_vec()),
        ] {
            std::fs::write(&path, bytes).unwrap();
            let settings = Settings::load(&path).expect(encoding);
            assert_eq!(settings.socket, folder.path().join("Ключи/signer.sock"), "{encoding}");
        }
    }
}
