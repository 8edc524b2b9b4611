//! The signer that verifies the journeys' signatures. A recording keeps its trial authority's certificate, and no key.

use base64::{Engine, prelude::BASE64_STANDARD};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare, sibling},
    eventually,
    process::Process,
};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

/// The name of the signer's folder, which lies beside the node's data.
const FOLDER: &str = "signer";
const PUBLIC_FILES: [&str; 2] = ["ca.pem", "crl.pem"];
const SETTINGS_WITHOUT_KEYS: &str =
    "socket = \"signer.sock\"\ntrusted = [\"ca.pem\"]\nrevocation_lists = [\"crl.pem\"]\n";

fn folder(cluster: &Cluster) -> PathBuf {
    cluster.entry(1).data.with_file_name(FOLDER)
}

fn socket(cluster: &Cluster) -> PathBuf {
    folder(cluster).join("signer.sock")
}

/// Creates a trial authority with its holders, and copies what a replay needs of it into a recording.
pub fn create(cluster: &Cluster, recording: &Path) {
    let made = bare(&sibling("okno-signer")).args(["trial", "--dir"]).arg(folder(cluster)).output();
    let made = made.expect("okno-signer can be started");
    assert!(made.status.success(), "okno-signer trial: {}", String::from_utf8_lossy(&made.stderr));
    let kept = recording.join(FOLDER);
    fs::create_dir_all(&kept).expect("the folder is writable");
    for name in PUBLIC_FILES {
        fs::copy(folder(cluster).join(name), kept.join(name)).expect("the trial has this file");
    }
    fs::write(kept.join("signer.toml"), SETTINGS_WITHOUT_KEYS).expect("the folder is writable");
}

/// Starts the signer, which runs until the result is dropped. The node uses it from its next start on.
pub async fn start(cluster: &Cluster) -> Process {
    let log = folder(cluster).join("okno-signer.log");
    let mut command = bare(&std::path::absolute(sibling("okno-signer")).expect("a program has a path"));
    command.current_dir(folder(cluster)).args(["--config", "signer.toml"]);
    command.stderr(File::create(&log).expect("the folder is writable"));
    let signer = Process::start(command, "okno-signer").expect("okno-signer can be started");
    eventually("the signer's socket", PATIENCE, async || {
        tokio::net::UnixStream::connect(socket(cluster)).await.map_err(|_| super::read(&log))
    })
    .await;
    let file = &cluster.entry(1).settings;
    let mut settings: toml::Table = super::read(file).parse().expect("okno dev wrote TOML");
    let section =
        toml::Table::from_iter([("socket".into(), socket(cluster).to_string_lossy().as_ref().into())]);
    settings.insert("signer".into(), section.into());
    fs::write(file, settings.to_string()).expect("the settings are writable");
    signer
}

/// Returns a holder's signature: a detached one as a file (`text`, with its `id`, `size` and `data` for an upload), and
/// the `raw` one with its `certificate`, as the browser's plug-in gives them.
pub async fn sign(cluster: &Cluster, holder: &str, content: &str) -> Value {
    let signer = okno_signing::Signer::new(socket(cluster));
    let text =
        BASE64_STANDARD.encode(signer.sign_cms(holder, content.as_bytes()).await.expect("a signature"));
    json!({
        "text": text,
        "id": hex::encode(Sha256::digest(&text)),
        "size": text.len(),
        "data": BASE64_STANDARD.encode(&text),
        "raw": hex::encode(signer.sign_raw(holder, content.as_bytes()).await.expect("a signature")),
        "certificate": hex::encode(signer.certificate(holder).await.expect("a certificate")),
    })
}
