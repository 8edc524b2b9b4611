//! The settings of an office server, read from a TOML file and overridden by flags. Sections and errors work
//! as they do for a node.

use okno_api::web::settings::WebSection;
use okno_client::TlsFiles;
use okno_infra::{
    error_chain,
    identity::{Caller, Kind, check_cluster_name},
    logs::LogSection,
    tls::{Finding, Material, TlsSection},
};
use okno_pki::files;
use okno_settings::{InvalidSetting, section};
use std::{net::SocketAddr, path::PathBuf};

/// The default path of the settings file on an installed server.
pub const SETTINGS_PATH: &str = "/etc/okno-office/office.toml";
const NODES_MAX: usize = 9;

section! {
    /// All settings of an office server, grouped by the sections of the file.
    pub struct Settings {
        cluster: ClusterSection = ClusterSection::default();
        office: OfficeSection = OfficeSection::default();
        web: WebSection = WebSection::default();
        clients: ClientsSection = ClientsSection::default();
        ops: OpsSection = OpsSection::default();
        log: LogSection = LogSection::default();
    }
}

section! {
    /// The cluster that this office belongs to.
    pub struct ClusterSection {
        /// Required. The cluster's name as it appears in certificates: `okno://<name>/office/<code>`.
        name: String = String::new();
        /// Required. The client address (host:port) of each node. List all nodes, at most 9.
        nodes: Vec<String> = Vec::new();
        tls: OwnSection = OwnSection::default();
    }
    check = check_cluster;
}

fn check_cluster(cluster: &ClusterSection) -> Result<(), InvalidSetting> {
    check_cluster_name(&cluster.name).map_err(|detail| InvalidSetting::new("name", detail))?;
    if !(1..=NODES_MAX).contains(&cluster.nodes.len()) {
        let detail = format!("required: 1 to {NODES_MAX} addresses, such as [\"node1.example:7400\"]");
        return Err(InvalidSetting::new("nodes", detail));
    }
    match cluster.nodes.iter().find(|node| okno_client::parse_endpoint(node).is_err()) {
        Some(node) => Err(InvalidSetting::new(
            "nodes",
            format!("{node:?} is not host:port, such as node1.example:7400"),
        )),
        None => Ok(()),
    }
}

section! {
    /// The PEM files with which the office server and the nodes authenticate each other. They are reread for
    /// every new connection.
    pub struct OwnSection {
        /// Required. The certificate of the authority that signs the cluster's client certificates.
        ca: PathBuf = PathBuf::new();
        /// Required. This office's certificate, of kind `office`.
        certificate: PathBuf = PathBuf::new();
        /// Required. The private key of that certificate.
        key: PathBuf = PathBuf::new();
    }
    check = check_tls_files;
}

fn check_tls_files(tls: &OwnSection) -> Result<(), InvalidSetting> {
    missing([&tls.ca, &tls.certificate, &tls.key]).map_or(Ok(()), Err)
}

fn missing(paths: [&PathBuf; 3]) -> Option<InvalidSetting> {
    let mut named = ["ca", "certificate", "key"].into_iter().zip(paths);
    let (key, _) = named.find(|(_, path)| path.as_os_str().is_empty())?;
    Some(InvalidSetting::new(key, "required: path of a PEM file"))
}

section! {
    /// The office that this server serves.
    pub struct OfficeSection {
        /// Required. The office's code in the directory. It must match the certificate.
        code: String = String::new();
        /// The directory for the office's encrypted data.
        data_dir: PathBuf = PathBuf::from("/var/lib/okno-office");
    }
    check = check_office;
}

fn check_office(office: &OfficeSection) -> Result<(), InvalidSetting> {
    if office.code.is_empty() {
        return Err(InvalidSetting::new(
            "code",
            "required: the office's code, as `oknoctl office list` shows it",
        ));
    }
    Ok(())
}

section! {
    /// An optional gRPC listener for another page server in the office. It accepts certificates of kind
    /// `web`, and serves the same API that this server's own pages use.
    pub struct ClientsSection {
        /// The address to listen on. If empty, the listener is off.
        listen: Option<SocketAddr> = None;
        tls: ListenerSection = ListenerSection::default();
    }
    check = check_clients;
}

fn check_clients(clients: &ClientsSection) -> Result<(), InvalidSetting> {
    let tls = &clients.tls;
    let invalid = clients.listen.and_then(|_| missing([&tls.ca, &tls.certificate, &tls.key]));
    invalid.map_or(Ok(()), |invalid| Err(invalid.under("tls")))
}

section! {
    /// The PEM files of the client listener, required if it is on. Changes take effect without a restart.
    pub struct ListenerSection {
        /// The authorities whose certificates are accepted.
        ca: PathBuf = PathBuf::new();
        /// The server certificate, issued for the host name by which clients reach this server.
        certificate: PathBuf = PathBuf::new();
        /// The private key of that certificate.
        key: PathBuf = PathBuf::new();
        /// Certificate revocation lists, in the same format as for a node.
        revocation_lists: Vec<PathBuf> = Vec::new();
    }
}

section! {
    /// The operations port, which serves status, metrics, health and `okno-office unlock`.
    pub struct OpsSection {
        /// The address to listen on. It serves plain HTTP without personal data, and accepts a recovery code
        /// only from this host.
        listen: SocketAddr = SocketAddr::from(([127, 0, 0, 1], 7412));
    }
}

impl OwnSection {
    pub(crate) fn files(&self) -> TlsFiles {
        TlsFiles { ca: self.ca.clone(), cert: self.certificate.clone(), key: self.key.clone() }
    }
}

impl ListenerSection {
    pub(crate) fn to_tls_section(&self) -> TlsSection {
        let Self { ca, certificate, key, revocation_lists } = self.clone();
        TlsSection { ca, certificate, key, revocation_lists }
    }
}

/// Warns if the keys in memory can reach the disk. The unit forbids that, but only version 2 of cgroups obeys it.
fn swap_warning() -> Option<Finding> {
    let swaps = std::fs::read_to_string("/proc/swaps").ok()?;
    let area = swaps
        .lines()
        .skip(1)
        .filter_map(|line| line.split_whitespace().next())
        .find(|area| !area.starts_with("/dev/zram"))?;
    let text = format!(
        "the keys can reach the swap area {area}: switch swap off, or make sure that it is encrypted"
    );
    (okno_infra::cgroup::limit(&["memory.swap.max"]) != Some(0)).then_some(Finding { fault: false, text })
}

impl Settings {
    /// Checks the files that the settings refer to, and returns current problems and warnings of upcoming
    /// ones.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let mut found = okno_hosting::check_files(&self.web);
        if self.web.listen.is_none() && self.clients.listen.is_none() {
            found.push(Finding::fault(
                "web.listen: neither it nor clients.listen is set, so the machine serves nobody".to_owned(),
            ));
        }
        found.extend(swap_warning());
        let own = self.cluster.tls.files();
        match own.load().map_err(|error| error_chain(&error)).and_then(|_| self.check_certificate()) {
            Ok(()) => found.extend(
                own.remarks()
                    .into_iter()
                    .map(|remark| Finding { fault: false, text: format!("cluster.tls: {remark}") }),
            ),
            Err(detail) => found.push(Finding::fault(format!("cluster.tls: {detail}"))),
        }
        if self.clients.listen.is_some()
            && let Err(error) = Material::load("clients", &self.clients.tls.to_tls_section())
        {
            found.push(Finding::fault(error_chain(&error)));
        }
        found
    }

    /// Checks that the certificate belongs to the configured office. With another office's certificate, the
    /// server would receive that office's data.
    pub(crate) fn check_certificate(&self) -> Result<(), String> {
        let path = &self.cluster.tls.certificate;
        let with_path = |detail: String| format!("{}: {detail}", path.display());
        let bytes = files::read(path).map_err(|error| with_path(error.to_string()))?;
        let chain = files::certificates(&bytes).map_err(with_path)?;
        let leaf = chain.first().ok_or_else(|| with_path("holds no certificate".to_owned()))?;
        let (name, code) = (&self.cluster.name, &self.office.code);
        match Caller::from_certificate(leaf, name) {
            Ok(caller) if caller.kind == Kind::Office && *caller.id == **code => Ok(()),
            _ => {
                let claimed = okno_infra::identity::claimed_identity(leaf);
                Err(with_path(format!(
                    "expected a certificate of okno://{name}/office/{code}, found {claimed}"
                )))
            }
        }
    }
}
