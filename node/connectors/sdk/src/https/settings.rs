//! The file of an HTTPS connector: which cluster and channel it works for, and which service it asks.
//!
//! ```toml
//! [okno]                                  # as a context file of oknoctl
//! endpoints = ["node1.example:7400"]
//! cluster = "region"
//! ca = "ca.pem"                           # paths are relative to this file
//! cert = "egrn-1.pem"
//! key = "egrn-1.key"
//!
//! [connector]
//! channel = "egrn"
//! workers = 8                             # requests at once, 1 to 64
//!
//! [service]
//! url = "https://egrn.example/request"
//! ca = "egrn-ca.pem"                      # authority of the service's certificate
//! cert = "mfc.pem"                        # our certificate for it; left out: none is shown
//! key = "mfc.key"
//! connect_ms = 5000
//! answer_ms = 60000                       # from the request to the last byte of the answer
//! answer_bytes_max = 65536
//! content_type = "application/xml"
//! # proxy = "http://proxy.example:3128"   # an outbound proxy that allows CONNECT
//! # proxy_credentials_file = "proxy.secret"   # one line: user:password
//! # case_ids = true                       # send case ids instead of their aliases, as version 0.1 did
//! ```
//!
//! The optional sections `[sets]` and `[signing]` have the keys of [`Sets`] and [`Signing`].

use super::{
    sets::{self, Sets},
    signing::Signing,
};
use crate::{
    message::BODY_BYTES_MAX,
    program::{Attachment, ConnectorV1, FILE_MAX, OknoV1, TIME_MAX_MS},
};
use anyhow::{Context as _, Result, anyhow, bail};
use http::Uri;
use okno_http::Proxy;
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    time::Duration,
};

/// Everything the file says.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    okno: OknoV1,
    connector: ConnectorV1,
    service: ServiceV1,
    sets: Option<Sets>,
    signing: Option<Signing>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ServiceV1 {
    url: String,
    ca: PathBuf,
    cert: Option<PathBuf>,
    key: Option<PathBuf>,
    #[serde(default = "connect_ms")]
    connect_ms: u64,
    #[serde(default = "answer_ms")]
    answer_ms: u64,
    #[serde(default = "answer_bytes_max")]
    answer_bytes_max: usize,
    #[serde(default = "content_type")]
    content_type: String,
    proxy: Option<String>,
    proxy_credentials_file: Option<PathBuf>,
    #[serde(default)]
    case_ids: bool,
}

const fn connect_ms() -> u64 {
    5_000
}

const fn answer_ms() -> u64 {
    60_000
}

const fn answer_bytes_max() -> usize {
    BODY_BYTES_MAX
}

fn content_type() -> String {
    "application/octet-stream".to_owned()
}

/// The settings of the HTTPS service that receives the messages.
#[derive(Debug, Clone)]
pub struct Service {
    pub url: Uri,
    pub ca: PathBuf,
    /// The client certificate and key presented to the service.
    pub own: Option<(PathBuf, PathBuf)>,
    pub connect: Duration,
    pub answer: Duration,
    pub answer_bytes_max: usize,
    pub content_type: http::HeaderValue,
}

/// All settings of an HTTPS connector.
#[derive(Debug)]
pub struct Settings {
    pub attachment: Attachment,
    pub service: Service,
}

/// Reads and validates a settings file. Errors name the file and the key.
///
/// A file that sets a proxy is an error here, so that no caller bypasses the proxy by accident: use [`load_with_proxy`].
pub fn load(path: &Path) -> Result<Settings> {
    match load_with_proxy(path)? {
        (settings, None) => Ok(settings),
        (_, Some(_)) => bail!("{}: service.proxy: this program does not support a proxy", path.display()),
    }
}

/// Reads and validates a file that may set `service.proxy`.
///
/// A file with `[sets]` is an error here, so that no set loses its files by accident: use [`load_with_sets`].
pub fn load_with_proxy(path: &Path) -> Result<(Settings, Option<Proxy>)> {
    match load_with_sets(path)? {
        (settings, proxy, None) => Ok((settings, proxy)),
        (.., Some(_)) => bail!("{}: sets: this program does not send the files of sets", path.display()),
    }
}

/// Reads and validates a file that may have `service.proxy` and `[sets]`. A file with `service.case_ids` needs [`load_all`].
pub fn load_with_sets(path: &Path) -> Result<(Settings, Option<Proxy>, Option<Sets>)> {
    match load_all(path)? {
        File { signing: Some(_), .. } => bail!("{}: signing: this program does not sign", path.display()),
        File { settings, proxy, sets, case_ids: false, .. } => Ok((settings, proxy, sets)),
        _ => bail!("{}: service.case_ids: this program sends only aliases", path.display()),
    }
}

/// The contents of a settings file.
#[derive(Debug)]
#[non_exhaustive]
pub struct File {
    pub settings: Settings,
    pub proxy: Option<Proxy>,
    pub sets: Option<Sets>,
    /// True if the service gets case ids instead of their aliases.
    pub case_ids: bool,
    pub signing: Option<Signing>,
}

/// Reads and validates a file with any of the settings.
pub fn load_all(path: &Path) -> Result<File> {
    let text = okno_client::text::read_text(path, FILE_MAX).with_context(|| path.display().to_string())?;
    parse(&text, path.parent().unwrap_or(Path::new(""))).with_context(|| path.display().to_string())
}

fn parse(text: &str, folder: &Path) -> Result<File> {
    let FileV1 { okno, connector, service, sets, signing } = okno_client::from_toml(text)?;
    if sets.is_some_and(|given| !(1..=sets::BYTES_MAX).contains(&given.bytes_max)) {
        bail!("sets.bytes_max: expected 1 to {}", sets::BYTES_MAX);
    }
    let here = |path: PathBuf| if path.is_relative() { folder.join(path) } else { path };
    let url: Uri = service.url.parse().context("service.url")?;
    if url.scheme_str() != Some("https") || url.host().is_none() {
        bail!("service.url: expected https://host[:port]/path, found {}", service.url);
    }
    for (key, ms) in [("service.connect_ms", service.connect_ms), ("service.answer_ms", service.answer_ms)] {
        if !(1..=TIME_MAX_MS).contains(&ms) {
            bail!("{key}: expected 1 to {TIME_MAX_MS}");
        }
    }
    if !(1..=BODY_BYTES_MAX).contains(&service.answer_bytes_max) {
        bail!("service.answer_bytes_max: expected 1 to {BODY_BYTES_MAX}, what a channel takes");
    }
    let own = match (service.cert, service.key) {
        (Some(cert), Some(key)) => Some((here(cert), here(key))),
        (None, None) => None,
        _ => bail!("service.cert and service.key stand together"),
    };
    let credentials = service.proxy_credentials_file.map(here);
    let proxy = Proxy::from_settings(service.proxy.as_deref(), credentials.as_deref())
        .map_err(|error| anyhow!("service.{error}"))?;
    let settings = Settings {
        attachment: Attachment::of(okno, connector, folder)?,
        service: Service {
            url,
            ca: here(service.ca),
            own,
            connect: Duration::from_millis(service.connect_ms),
            answer: Duration::from_millis(service.answer_ms),
            answer_bytes_max: service.answer_bytes_max,
            content_type: service.content_type.parse().context("service.content_type")?,
        },
    };
    let signing = signing.map(|signing| Signing { socket: here(signing.socket), ..signing });
    Ok(File { settings, proxy, sets, case_ids: service.case_ids, signing })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the example file from this module's documentation.
    fn documented() -> String {
        let source = include_str!("settings.rs");
        let (_, rest) = source.split_once("//! ```toml\n").expect("a file stands there");
        let (block, _) = rest.split_once("//! ```").expect("to its end");
        block.lines().map(|line| line.trim_start_matches("//!").trim_start().to_owned() + "\n").collect()
    }

    #[test]
    fn the_documented_file_is_good_and_paths_are_relative_to_it() {
        let File { settings, .. } = parse(&documented(), Path::new("/etc/okno")).expect("as documented");
        assert_eq!((settings.attachment.channel.as_str(), settings.attachment.workers), ("egrn", 8));
        assert_eq!(settings.service.ca, Path::new("/etc/okno/egrn-ca.pem"));
        assert_eq!(settings.attachment.client.tls.ca, Path::new("/etc/okno/ca.pem"));
        assert!(settings.service.own.is_some());
    }

    #[test]
    fn the_packaged_example_is_good_and_the_manual_page_has_its_keys() {
        let example = include_str!("../../../../../ops/packaging/egrn.toml");
        let File { settings, .. } = parse(example, Path::new("/etc/okno")).expect("good");
        assert_eq!(settings.attachment.client.tls.key, Path::new("/etc/okno/tls/egrn-1.key"));
        let page = include_str!("../../../../../ops/packaging/okno-https.1");
        let sections: toml::Table = example.parse().expect("TOML");
        for (section, keys) in sections {
            assert!(page.contains(&format!(".SS [{section}]")), "{section}");
            for key in keys.as_table().expect("a section").keys() {
                let mut tagged = page.lines().filter(|line| line.starts_with(".B"));
                let named = tagged.any(|line| line.split_whitespace().any(|word| word == key));
                assert!(named, "{section}.{key}");
            }
        }
    }

    #[test]
    fn the_packaged_file_for_sets_switches_them_on_within_bounds() {
        let example = include_str!("../../../../../ops/packaging/sets.toml");
        assert_eq!(parse(example, Path::new("")).expect("good").sets, Some(Sets::default()));
        assert_eq!(parse(&documented(), Path::new("")).expect("good").sets, None);
        let error = parse(&example.replace("104857600", "0"), Path::new("")).expect_err("out of bounds");
        assert!(error.to_string().contains("sets.bytes_max"), "{error}");
    }

    #[test]
    fn invalid_settings_are_reported() {
        for (from, to, expected) in [
            ("https://egrn.example/request", "http://egrn.example/", "service.url"),
            ("# proxy = \"http:", "proxy = \"socks5:", "service.proxy: expected"),
            ("# proxy_credentials_file", "proxy_credentials_file", "service.proxy_credentials_file: needs"),
            ("workers = 8", "workers = 65", "connector.workers"),
            ("connect_ms = 5000", "connect_ms = 0", "service.connect_ms"),
            ("answer_bytes_max = 65536", "answer_bytes_max = 65537", "service.answer_bytes_max"),
            ("key = \"mfc.key\"", "", "service.cert and service.key"),
            ("channel = \"egrn\"", "chanel = \"egrn\"", "chanel"),
        ] {
            let text = documented();
            assert!(text.contains(from), "{from}");
            let error = parse(&text.replace(from, to), Path::new("")).expect_err(from);
            assert!(format!("{error:#}").contains(expected), "{error:#}");
        }
    }
}
