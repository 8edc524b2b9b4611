//! The connector's file. `ops/packaging/smev.toml` has every key with its meaning; an unknown key is an error, and paths
//! are relative to the file.

use crate::envelope::Writer;
use anyhow::{Context as _, Result, anyhow, ensure};
use okno_connectors::program::{Attachment, ConnectorV1, FILE_MAX, OknoV1, TIME_MAX_MS};
use okno_pki::files;
use serde::Deserialize;
use std::{
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

const FORMAT: u32 = 1;
/// The prefix of the codes of the kinds of GIS GMP.
pub(crate) const GMP: &str = "gmp.";
const MIB: u64 = 1024 * 1024;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    format: u32,
    okno: OknoV1,
    connector: ConnectorV1,
    signer: Option<SignerSocket>,
    kinds: okno_data_kinds::Setup,
    smev: Smev,
    ftp: Option<Ftp>,
    adapter: Option<Adapter>,
}

/// The settings specific to the SMEV connector.
#[derive(Debug)]
pub struct SmevSettings {
    pub signer: SignerSocket,
    pub kinds: okno_data_kinds::Setup,
    pub smev: Smev,
    pub ftp: Option<Ftp>,
    pub adapter: Option<Adapter>,
}

/// The `[adapter]` section. With it, `smev.url` is the address of the state's adapter, which signs and verifies by itself.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Adapter {
    /// The mnemonic under which the adapter knows this system.
    pub system: String,
}

/// The `[signer]` section.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignerSocket {
    pub socket: PathBuf,
    /// The system's key, as the signer names it.
    #[serde(default = "system")]
    pub key: String,
}

fn system() -> String {
    "system".to_owned()
}

/// `[smev]`. Times are milliseconds, sizes bytes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Smev {
    pub url: String,
    /// The address and the proxy of a reserve route. Each defaults to the main one.
    pub reserve_url: Option<String>,
    pub reserve_proxy: Option<String>,
    /// The folders into which the requests of some kinds are written instead of being sent, by the kind's code.
    pub folders: std::collections::BTreeMap<String, PathBuf>,
    /// The CA certificate for an `https` URL.
    pub ca: Option<PathBuf>,
    /// An outbound proxy for `url`, as `http://host:port`. FTP does not use it.
    pub proxy: Option<String>,
    /// A file with one line `user:password` for the proxy.
    pub proxy_credentials_file: Option<PathBuf>,
    /// Files, or folders of files, with the certificates by which SMEV signs.
    pub certificates: Vec<PathBuf>,
    pub version: String,
    pub node_id: String,
    /// If true, every outbound request is marked as a test message.
    pub test: bool,
    /// If true, the connector also fetches and answers requests from other systems.
    pub provider: bool,
    /// If true, the connector polls SMEV's queue of message statuses. If unset, it does so when `version` is
    /// 1.2 or later.
    pub statuses: Option<bool>,
    /// Number of concurrent polls of the answer queue.
    pub pollers: u64,
    /// Rate limit per queue, in messages per second. The cluster's budget for background work may be lower.
    pub answers_a_second: u32,
    /// Rate limit of all calls of this process, including polls and acknowledgements.
    pub calls_a_second: u32,
    /// Rate limit of `SendRequest`. These calls also count towards `calls_a_second`.
    pub requests_a_second: u32,
    pub poll_ms: u64,
    pub lease_ms: u64,
    pub connect_ms: u64,
    pub answer_ms: u64,
    pub end_of_life_ms: Option<u64>,
    /// Size limit above which an answer is not parsed.
    pub answer_bytes_max: u64,
    /// Bytes stored of an answer that is not parsed; also the limit on a message's total attachments.
    pub kept_bytes_max: u64,
    pub status: Vec<StatusCodes>,
}

impl Default for Smev {
    fn default() -> Self {
        let gmp = StatusCodes {
            kinds: GMP.into(),
            again: vec![1],
            rejected: vec![11],
            operator: vec![13, 21, 23, 27, 30, 31],
            progress: None,
        };
        Self {
            url: String::new(),
            reserve_url: None,
            reserve_proxy: None,
            folders: Default::default(),
            ca: None,
            proxy: None,
            proxy_credentials_file: None,
            certificates: Vec::new(),
            version: "1.3".into(),
            node_id: String::new(),
            test: false,
            provider: true,
            statuses: None,
            pollers: 4,
            answers_a_second: 10,
            calls_a_second: 20,
            requests_a_second: 5,
            poll_ms: 3_000,
            lease_ms: 30_000,
            connect_ms: 5_000,
            answer_ms: 60_000,
            end_of_life_ms: None,
            answer_bytes_max: 16 * MIB,
            kept_bytes_max: 128 * MIB,
            status: vec![gmp],
        }
    }
}

impl Smev {
    /// Returns true if the queue of statuses is polled.
    pub(crate) fn has_statuses(&self) -> bool {
        self.statuses.unwrap_or(self.version.as_str() >= "1.2")
    }

    pub fn writer(&self) -> Writer<'_> {
        Writer { version: &self.version, node_id: &self.node_id }
    }
}

/// A `[[smev.status]]` entry, which lists the codes of a provider's `RequestStatus` after which no answer
/// comes. The request is then resent (`again`), rejected (`rejected`) or made a dead letter (`operator`).
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct StatusCodes {
    /// The prefix of the data kind codes that this entry applies to.
    pub kinds: String,
    pub again: Vec<i64>,
    pub rejected: Vec<i64>,
    pub operator: Vec<i64>,
    /// The only codes that report progress; any unlisted code then rejects the request. If unset, unlisted codes
    /// count as progress, except in GIS GMP, where every code but 0 is an error.
    pub progress: Option<Vec<i64>>,
}

/// The `[ftp]` section.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Ftp {
    /// Host and port.
    pub address: String,
    pub user: String,
    pub password: String,
    /// All attachments of a message go by FTP if their total size exceeds this.
    pub from_bytes: u64,
}

impl Default for Ftp {
    fn default() -> Self {
        // These credentials are not secret: SMEV publishes one login for all uploaders.
        Self {
            address: String::new(),
            user: "anonymous".into(),
            password: "smev".into(),
            from_bytes: 5 * MIB,
        }
    }
}

fn read<T>(path: &Path, parse: impl FnOnce(&str, &Path) -> Result<T>) -> Result<T> {
    let text = okno_client::text::read_text(path, FILE_MAX).with_context(|| path.display().to_string())?;
    parse(&text, path.parent().unwrap_or(Path::new(""))).with_context(|| path.display().to_string())
}

/// Reads the certificates of a PEM or DER file.
pub(crate) fn certificates(path: &Path) -> Result<Vec<rustls::pki_types::CertificateDer<'static>>> {
    let bytes = files::read(path).with_context(|| path.display().to_string())?;
    files::certificates(&bytes).map_err(|error| anyhow!("{}: {error}", path.display()))
}

/// Reads and validates a settings file. Errors name the file and the key.
pub fn load(path: &Path) -> Result<(Attachment, SmevSettings)> {
    read(path, parse)
}

/// Reads only the `[kinds]` section, because schemas are installed before certificates exist.
pub fn kinds(path: &Path) -> Result<okno_data_kinds::Setup> {
    #[derive(Deserialize)]
    struct Part {
        kinds: okno_data_kinds::Setup,
    }
    read(path, |text, folder| Ok(okno_client::from_toml::<Part>(text)?.kinds.relative_to(folder)))
}

/// Returns the limit of all calls. Unless the file sets it, it leaves room for the three calls of each answer that
/// `answers_a_second` allows, because files from before that limit set only the latter.
fn calls_a_second(text: &str) -> Result<u32> {
    #[derive(Deserialize, Default)]
    #[serde(default)]
    struct Rates {
        answers_a_second: u32,
        calls_a_second: Option<u32>,
    }
    #[derive(Deserialize, Default)]
    #[serde(default)]
    struct Part {
        smev: Rates,
    }
    let (Part { smev: set }, default) = (okno_client::from_toml(text)?, Smev::default());
    let wanted = if set.answers_a_second > default.answers_a_second {
        set.answers_a_second.saturating_mul(3)
    } else {
        0
    };
    Ok(set.calls_a_second.unwrap_or(wanted.clamp(default.calls_a_second, 100_000)))
}

fn parse(text: &str, folder: &Path) -> Result<(Attachment, SmevSettings)> {
    let FileV1 { format, okno, connector, signer, kinds, mut smev, ftp, adapter } =
        okno_client::from_toml(text)?;
    let unused = adapter.as_ref().map(|_| SignerSocket { socket: PathBuf::new(), key: system() });
    let mut signer = signer.or(unused).context("[signer] is missing")?;
    smev.folders.values_mut().for_each(|path| *path = folder.join(&*path));
    ensure!(format == FORMAT, "format: expected {FORMAT}");
    smev.calls_a_second = calls_a_second(text)?;
    let bounds: [(&str, u64, RangeInclusive<u64>); _] = [
        ("answers_a_second", smev.answers_a_second.into(), 1..=100_000),
        ("calls_a_second", smev.calls_a_second.into(), 1..=100_000),
        ("requests_a_second", smev.requests_a_second.into(), 1..=100_000),
        ("pollers", smev.pollers, 1..=64),
        ("poll_ms", smev.poll_ms, 10..=TIME_MAX_MS),
        ("lease_ms", smev.lease_ms, 1_000..=TIME_MAX_MS),
        ("connect_ms", smev.connect_ms, 10..=TIME_MAX_MS),
        ("answer_ms", smev.answer_ms, 10..=TIME_MAX_MS),
        ("end_of_life_ms", smev.end_of_life_ms.unwrap_or(1_000), 1_000..=366 * 24 * TIME_MAX_MS),
        ("answer_bytes_max", smev.answer_bytes_max, MIB / 16..=256 * MIB),
        ("kept_bytes_max", smev.kept_bytes_max, smev.answer_bytes_max..=1024 * MIB),
    ];
    for (key, value, bounds) in bounds {
        ensure!(bounds.contains(&value), "smev.{key}: expected {} to {}", bounds.start(), bounds.end());
    }
    let is_version = matches!(smev.version.as_bytes(), [b'1'..=b'9', b'.', b'0'..=b'9']);
    ensure!(is_version, "smev.version: expected one like 1.3");
    smev.certificates = smev.certificates.iter().map(|path| folder.join(path)).collect();
    if adapter.is_none() {
        crate::pins::read(&smev.certificates)?;
    }
    if let Some(ftp) = &ftp {
        let port = ftp.address.rsplit_once(':').map(|(_, port)| port.parse::<u16>());
        ensure!(matches!(port, Some(Ok(_))), "ftp.address: expected HOST:PORT");
    }
    smev.ca = smev.ca.map(|path| folder.join(path));
    smev.proxy_credentials_file = smev.proxy_credentials_file.map(|path| folder.join(path));
    signer.socket = folder.join(signer.socket);
    Ok((
        Attachment::of(okno, connector, folder)?,
        SmevSettings { signer, kinds: kinds.relative_to(folder), smev, ftp, adapter },
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_explicit_rate_of_answers_is_not_capped_by_the_default_of_calls() {
        let calls = |keys: &str| calls_a_second(&format!("[smev]\n{keys}")).unwrap();
        assert_eq!(
            ["", "answers_a_second = 250", "answers_a_second = 250\ncalls_a_second = 20"].map(calls),
            [20, 750, 20]
        );
    }
}
