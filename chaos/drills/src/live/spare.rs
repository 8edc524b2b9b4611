//! The spare directory of a rehearsal, and the node that runs on it.
//!
//! The node holds real data, so it must reach nothing real. It listens only on the loopback address, trusts only authorities
//! that exist in this process, and has no backup target, bucket, signer, connector or pages.

use super::shell::{self, Guardian, Script};
use crate::harness::cluster::{bare, binary_path};
use crate::harness::process::Process;
use okno_client::{Client, Settings, TlsFiles};
use okno_pki::{Authority, CertificateSpec, Usage};
use std::error::Error;
use std::fs::{File, Permissions};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tempfile::TempDir;

const ORGANISATION: &str = "Okno rehearsal";
const CERTIFICATES_VALID: Duration = Duration::from_secs(30 * 24 * 3_600);
const LOG: &str = "node.log";

pub(super) struct Spare {
    folder: TempDir,
    /// Deletes the folder if this program is killed.
    guardian: Guardian,
    node: Option<Process>,
}

impl Spare {
    /// Creates a private directory in `parent`.
    pub fn create(parent: &Path) -> std::io::Result<Self> {
        let mut builder = tempfile::Builder::new();
        builder.prefix("okno-rehearsal-").permissions(Permissions::from_mode(0o700));
        let folder = builder.tempdir_in(std::path::absolute(parent)?)?;
        let path = folder.path().to_str().ok_or_else(|| std::io::Error::other("its name is not UTF-8"))?;
        // The pause lets the kernel kill the processes that write there.
        let text = format!("sleep 1; rm -rf -- {}", shell::quote(path));
        let guardian = Guardian::start(&Script { text, env: Vec::new() })?;
        Ok(Self { folder, guardian, node: None })
    }

    /// Returns the node's data directory, which does not exist at first.
    pub fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// Creates a directory for a command's temporary copy of the data.
    pub fn scratch(&self) -> std::io::Result<PathBuf> {
        let path = self.folder.path().join("scratch");
        std::fs::create_dir(&path).map(|()| path)
    }

    /// Starts node 1 of the cluster with this name and id, and returns an administrator's client for it.
    pub fn start(&mut self, name: &str, id: &str) -> Result<Client, Box<dyn Error>> {
        let folder = self.folder.path();
        let text = |path: &Path| path.display().to_string();
        let write = |file: String, pem: &str| {
            let path = folder.join(file);
            okno_pki::files::write(&path, pem, true).map(|()| path)
        };
        let issue =
            |authority: &Authority, stem: &str, usage, holder: &str| -> Result<TlsFiles, Box<dyn Error>> {
                let (uri, hosts) = (format!("okno://{name}/{holder}"), [Ipv4Addr::LOCALHOST.to_string()]);
                let hosts: &[String] = if usage == Usage::Client { &[] } else { &hosts };
                let spec = CertificateSpec {
                    organisation: ORGANISATION,
                    name: stem,
                    usage,
                    uri: &uri,
                    hosts,
                    valid: CERTIFICATES_VALID,
                };
                let issued = authority.issue(&spec)?;
                Ok(TlsFiles {
                    ca: write(format!("{stem}-ca.pem"), authority.certificate())?,
                    cert: write(format!("{stem}.pem"), &issued.certificate)?,
                    key: write(format!("{stem}.key"), &issued.key)?,
                })
            };
        let clients = Authority::create(ORGANISATION, "clients", CERTIFICATES_VALID)?;
        let peers = Authority::create(ORGANISATION, "peers", CERTIFICATES_VALID)?;
        let admin = issue(&clients, "admin", Usage::Client, "admin/rehearsal")?;
        // The ports stay bound until all are chosen, so that they differ.
        let bind = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
        let ports = [bind()?, bind()?, bind()?];
        let address = |at: usize| ports[at].local_addr().map(|address| address.to_string());
        let listener = |listen: String, tls: TlsFiles| {
            serde_json::json!({
                "listen": listen,
                "tls": {"ca": text(&tls.ca), "certificate": text(&tls.cert), "key": text(&tls.key)},
            })
        };
        let endpoint = address(0)?;
        let settings = serde_json::json!({
            "cluster": {"name": name, "id": id},
            "node": {"id": 1, "data_dir": text(&self.data())},
            "clients": listener(endpoint.clone(), issue(&clients, "server", Usage::Server, "peer/1")?),
            "peers": listener(address(1)?, issue(&peers, "peer", Usage::Peer, "peer/1")?),
            "ops": {"listen": address(2)?},
            "reports": {"keep": false},
            "log": {"format": "text"},
        });
        let settings = write("okno.toml".to_owned(), &toml::to_string(&settings)?)?;
        let log = File::create(folder.join(LOG))?;
        let mut command = bare(&binary_path("okno"));
        command.arg("serve").arg("--config").arg(settings).env_remove("NOTIFY_SOCKET");
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        drop(ports);
        self.node = Some(Process::start(command, "okno")?);
        let mut client = Settings::new(vec![endpoint], admin);
        client.language = Some("en".into());
        Ok(Client::new(client)?)
    }

    /// Returns the exit status and the end of the log if the node has ended.
    pub fn ended(&mut self) -> Option<String> {
        let status = self.node.as_mut()?.try_wait()?;
        let log = File::open(self.folder.path().join(LOG)).map(|mut log| shell::tail(&mut log));
        Some(format!("the node ended with {status}: {}", log.unwrap_or_default()))
    }

    /// Kills the node and deletes the directory.
    pub fn remove(self) -> Result<(), String> {
        drop(self.node);
        let path = self.folder.path().display().to_string();
        self.folder.close().map_err(|error| format!("{path}: {error}"))?;
        self.guardian.dismiss();
        Ok(())
    }
}
