//! Reads the operator's own files that a topology names: certificates for browsers, and folders for the hosts.

use super::{pages, settings::shipped_emblem, source::Source, topology::Topology};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The limits of one folder. Ansible copies files one by one, and the inventory lists them for each node.
const FILES_MAX: usize = 2_000;
const BYTES_MAX: usize = 128 * 1024 * 1024;

/// The contents of files, by their relative paths.
pub type Files = BTreeMap<String, Vec<u8>>;

#[derive(Default)]
pub struct Inputs {
    /// The files for `/etc/okno`.
    pub files: Files,
    /// The files for `/etc/okno-signer`.
    pub signer: Files,
    /// The certificate of the nodes' pages with its key, in PEM.
    pub pages: Option<String>,
    pub pages_ca: Option<String>,
    /// The certificates of offices' pages with their keys, by office code.
    pub offices: BTreeMap<String, String>,
}

impl Inputs {
    /// Reads all files, and adds a problem for each one that cannot be used.
    pub fn read(source: &Source, topology: &Topology, problems: &mut Vec<String>) -> Self {
        let mut inputs = Self::default();
        let mut fail = |key: &str, detail: String| problems.push(source.problem(key, detail));
        let is_own = |name: &str| {
            let stem = name.strip_suffix(".toml").unwrap_or_default();
            name.starts_with("tls/") || stem == "okno" || topology.connectors.contains_key(stem)
        };
        match topology.files.as_ref().map(|path| folder(&source.resolve(path), is_own)) {
            Some(Ok(files)) => inputs.files = files,
            Some(Err(detail)) => fail("files", detail),
            None => {}
        }
        if let Some(path) = shipped_emblem(topology).filter(|path| !inputs.files.contains_key(*path)) {
            fail("settings.web.site.emblem", format!("expected {path} in the folder that `files` names"));
        }
        if let Some(signer) = &topology.signer {
            let path = signer.get("files").and_then(toml::Value::as_str);
            let path =
                path.ok_or_else(|| "expected the folder with the trusted certificates and keys".to_owned());
            match path.and_then(|path| folder(&source.resolve(Path::new(path)), |name| name == "signer.toml"))
            {
                Ok(files) => inputs.signer = files,
                Err(detail) => fail("signer.files", detail),
            }
        }
        let pair =
            |certificate: &Option<PathBuf>, key: &Option<PathBuf>, names: &[String]| match (certificate, key)
            {
                (None, None) => Ok(None),
                (None, Some(_)) => Err("required together with `key`".to_owned()),
                (Some(certificate), key) => {
                    let key = source.resolve(key.as_ref().unwrap_or(certificate));
                    pages::read_pair(&source.resolve(certificate), &key, names).map(Some)
                }
            };
        match pair(&topology.pages.certificate, &topology.pages.key, &topology.page_names()) {
            Ok(pair) => inputs.pages = pair,
            Err(detail) => fail("pages.certificate", detail),
        }
        match topology
            .pages
            .ca
            .as_ref()
            .map(|path| pages::read_certificates(&source.resolve(path)))
            .transpose()
        {
            Ok(ca) => inputs.pages_ca = ca,
            Err(detail) => fail("pages.ca", detail),
        }
        for (index, office) in topology.offices.iter().enumerate() {
            match pair(&office.certificate, &office.key, std::slice::from_ref(&office.host)) {
                Ok(pair) => inputs.offices.extend(pair.map(|pair| (office.code.clone(), pair))),
                Err(detail) => fail(&format!("offices.{index}.certificate"), detail),
            }
        }
        for (key, path) in
            [("packages", Some(&topology.packages)), ("authorities", topology.authorities.as_ref())]
        {
            let Some(path) = path.map(|path| source.resolve(path)) else { continue };
            if let Err(detail) = check_folder(&path) {
                fail(key, detail);
            }
        }
        inputs
    }
}

/// Refuses a path that Ansible or systemd would interpret.
pub fn check_path(path: &Path) -> Result<(), String> {
    let is_special = |letter: char| letter.is_control() || "{}$%\"\\".contains(letter);
    match path.to_str() {
        Some(text) if !text.contains(is_special) => Ok(()),
        _ => Err(format!("{path:?}: expected a path in UTF-8 without {{ }} $ % \" and \\")),
    }
}

fn check_folder(path: &Path) -> Result<(), String> {
    check_path(path)?;
    if path.is_dir() { Ok(()) } else { Err(format!("there is no folder {}", path.display())) }
}

/// Reads a folder, following links and skipping hidden files. `is_own` tells the names that rendering makes itself.
fn folder(root: &Path, is_own: impl Fn(&str) -> bool) -> Result<Files, String> {
    check_folder(root)?;
    let (mut files, mut bytes) = (Files::new(), 0);
    let is_shown = |entry: &walkdir::DirEntry| {
        entry.depth() == 0 || !entry.file_name().as_encoded_bytes().starts_with(b".")
    };
    for entry in walkdir::WalkDir::new(root).follow_links(true).into_iter().filter_entry(is_shown) {
        let entry = entry.map_err(|error| error.to_string())?;
        if !entry.file_type().is_file() {
            continue;
        }
        let path = entry.path();
        check_path(path)?;
        let name = path.strip_prefix(root).unwrap_or(path).to_string_lossy().into_owned();
        if is_own(&name) {
            return Err(format!("{}: rendering makes this file itself; move it away", path.display()));
        }
        if name.ends_with("issued.json") || name.ends_with("topology.toml") {
            return Err(format!("{}: name a folder that holds only files for the hosts", path.display()));
        }
        let content = okno_pki::files::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
        bytes += content.len();
        files.insert(name, content);
        if files.len() > FILES_MAX || bytes > BYTES_MAX {
            return Err(format!("expected at most {FILES_MAX} files and {} MiB", BYTES_MAX >> 20));
        }
    }
    Ok(files)
}
