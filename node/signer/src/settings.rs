//! The signer's settings file, `signer.toml`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;

const FILE_BYTES_MAX: u64 = 1024 * 1024;
const ADDRESSES_MAX: usize = 1_000;
const EVERY_SECONDS_MAX: u64 = 7 * 86_400;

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
    pub refresh: Option<Refresh>,
    pub time_stamps: Option<TimeStamps>,
}

/// The `[time_stamps]` section. Without it, nothing is stamped.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TimeStamps {
    /// The `http://` or `https://` address of an RFC 3161 authority.
    pub address: String,
    /// The keys whose CMS signatures are stamped.
    pub keys: Vec<String>,
}

/// The `[refresh]` section. Without it, nothing is downloaded.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Refresh {
    /// The `http://` or `https://` address of each revocation list.
    pub addresses: Vec<String>,
    /// The folder in which the downloaded lists are stored.
    pub folder: PathBuf,
    #[serde(default = "an_hour")]
    pub every_seconds: u64,
    /// The authorities of `https://` servers. By default they are the system's.
    pub ca: Option<PathBuf>,
    /// An outbound proxy that allows `CONNECT`, as `http://host:port`.
    pub proxy: Option<String>,
    /// A file with one line `user:password` for the proxy.
    pub proxy_credentials_file: Option<PathBuf>,
}

fn an_hour() -> u64 {
    3_600
}

impl Refresh {
    /// Returns the file that stores the list from an address.
    pub fn file_of(&self, address: &str) -> PathBuf {
        self.folder.join(format!("{}.crl", hex::encode(&openssl::sha::sha256(address.as_bytes())[..8])))
    }

    fn check(&self) -> Result<()> {
        ensure!(
            (1..=EVERY_SECONDS_MAX).contains(&self.every_seconds),
            "every_seconds: expected 1 to {EVERY_SECONDS_MAX}"
        );
        ensure!(self.addresses.len() <= ADDRESSES_MAX, "addresses: expected at most {ADDRESSES_MAX}");
        self.addresses.iter().try_for_each(|address| check_address("addresses", address))
    }
}

fn check_address(key: &str, address: &str) -> Result<()> {
    let url = address.parse::<http::Uri>();
    let is_url =
        url.is_ok_and(|url| matches!(url.scheme_str(), Some("http" | "https")) && url.host().is_some());
    ensure!(is_url, "{key}: expected http://… or https://…, not {address}");
    Ok(())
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
    /// PKCS#8 in PEM, without a password. A key has either this, `command` or `pkcs11`.
    #[serde(default)]
    pub key: PathBuf,
    /// A program with its arguments. It makes the raw signature.
    #[serde(default)]
    pub command: Vec<String>,
    pub pkcs11: Option<Token>,
    /// The file with the key's certificate, optionally followed by issuers' certificates to include in CMS
    /// signatures.
    pub certificate: PathBuf,
    /// If true, the state of the certificate is not reported. It is for keys that are invalid on purpose.
    #[serde(default)]
    pub unwatched: bool,
}

/// A key on a PKCS#11 token.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Token {
    /// The vendor's library.
    pub module: PathBuf,
    /// The labels of the token and of the private key.
    pub token: String,
    #[serde(default)]
    pub label: String,
    /// The key's `CKA_ID` in hexadecimal, which replaces the label.
    pub id: Option<String>,
    pub pin_file: PathBuf,
}

impl Settings {
    pub fn load(path: &Path) -> Result<Self> {
        let text = okno_settings::read_text(path, FILE_BYTES_MAX)
            .with_context(|| format!("cannot read {}", path.display()))?;
        let mut settings: Self =
            okno_settings::from_toml(&text).with_context(|| format!("{} is wrong", path.display()))?;
        let folder = path.parent().unwrap_or(Path::new(""));
        for (name, files) in &settings.keys {
            let ways = [!files.key.as_os_str().is_empty(), !files.command.is_empty(), files.pkcs11.is_some()];
            ensure!(
                ways.iter().filter(|is_given| **is_given).count() == 1,
                "key `{name}`: expected one of `key`, `command` and `pkcs11`"
            );
        }
        for program in settings
            .keys
            .values_mut()
            .filter_map(|files| files.command.first_mut())
            .filter(|program| program.contains('/'))
        {
            *program = folder.join(&*program).display().to_string();
        }
        let keys = settings.keys.values_mut().flat_map(|files| {
            [
                files.pkcs11.as_mut().map_or(&mut files.key, |token| &mut token.pin_file),
                &mut files.certificate,
            ]
        });
        for path in settings
            .trusted
            .iter_mut()
            .chain(&mut settings.revocation_lists)
            .chain(keys)
            .chain([&mut settings.socket])
        {
            *path = folder.join(&*path);
        }
        if let Some(refresh) = &mut settings.refresh {
            refresh.check().with_context(|| format!("{} is wrong in [refresh]", path.display()))?;
            for path in
                refresh.ca.iter_mut().chain(&mut refresh.proxy_credentials_file).chain([&mut refresh.folder])
            {
                *path = folder.join(&*path);
            }
        }
        if let Some(stamps) = &settings.time_stamps {
            check_address("time_stamps.address", &stamps.address)?;
            for key in &stamps.keys {
                ensure!(settings.keys.contains_key(key), "time_stamps.keys: there is no key `{key}`");
            }
        }
        Ok(settings)
    }

    /// Returns the files of all revocation lists: the configured ones, and those downloaded so far.
    pub(crate) fn list_files(&self) -> Result<Vec<PathBuf>> {
        let mut all = files(&self.revocation_lists)?;
        if let Some(refresh) = &self.refresh {
            all.extend(
                refresh
                    .addresses
                    .iter()
                    .map(|address| refresh.file_of(address))
                    .filter(|file| file.is_file()),
            );
        }
        Ok(all)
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
