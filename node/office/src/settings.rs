//! What an office's machine is told: a TOML file, and flags over it. Sections and errors are those of a node.

use okno_api::web::settings::WebSection;
use okno_client::TlsFiles;
use okno_infra::{
    chain,
    identity::{Caller, Kind, check_cluster_name},
    logs::LogSection,
    tls::{Finding, Material, TlsSection},
};
use okno_pki::files;
use okno_settings::{Wrong, section};
use std::{net::SocketAddr, path::PathBuf};

/// Where settings stand on an installed machine.
pub const SETTINGS_PATH: &str = "/etc/okno-office/office.toml";
const NODES_MAX: usize = 9;

section! {
    /// All settings of an office's machine, by the sections of the file.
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
        /// Required. The name in certificates: `okno://<name>/office/<code>`.
        name: String = String::new();
        /// Required. host:port at which each node serves clients; name all of them, at most 9.
        nodes: Vec<String> = Vec::new();
        tls: OwnSection = OwnSection::default();
    }
    check = reachable;
}

fn reachable(cluster: &ClusterSection) -> Result<(), Wrong> {
    check_cluster_name(&cluster.name).map_err(|detail| Wrong::new("name", detail))?;
    if !(1..=NODES_MAX).contains(&cluster.nodes.len()) {
        let detail = format!("required: 1 to {NODES_MAX} addresses, such as [\"node1.example:7400\"]");
        return Err(Wrong::new("nodes", detail));
    }
    match cluster.nodes.iter().find(|node| okno_client::parse_endpoint(node).is_err()) {
        Some(node) => {
            Err(Wrong::new("nodes", format!("{node:?} is not host:port, such as node1.example:7400")))
        }
        None => Ok(()),
    }
}

section! {
    /// By what the machine and the nodes know each other, PEM. The files are read again for every new connection.
    pub struct OwnSection {
        /// Required. The authority of the cluster's clients.
        ca: PathBuf = PathBuf::new();
        /// Required. This office's certificate, of kind `office`.
        certificate: PathBuf = PathBuf::new();
        /// Required. Its key.
        key: PathBuf = PathBuf::new();
    }
    check = all_files;
}

fn all_files(tls: &OwnSection) -> Result<(), Wrong> {
    missing([&tls.ca, &tls.certificate, &tls.key]).map_or(Ok(()), Err)
}

fn missing(paths: [&PathBuf; 3]) -> Option<Wrong> {
    let mut named = ["ca", "certificate", "key"].into_iter().zip(paths);
    let (key, _) = named.find(|(_, path)| path.as_os_str().is_empty())?;
    Some(Wrong::new(key, "required: path of a PEM file"))
}

section! {
    /// This office.
    pub struct OfficeSection {
        /// Required. Its code in the directory, as its certificate has it.
        code: String = String::new();
        /// Where its sealed data lie.
        data_dir: PathBuf = PathBuf::from("/var/lib/okno-office");
    }
    check = some_office;
}

fn some_office(office: &OfficeSection) -> Result<(), Wrong> {
    if office.code.is_empty() {
        return Err(Wrong::new("code", "required: the office's code, as `oknoctl office list` shows it"));
    }
    Ok(())
}

section! {
    /// A listener for another server of pages in the office: gRPC for certificates of kind `web`, as the own pages get it.
    pub struct ClientsSection {
        /// Where it listens. Empty: nowhere.
        listen: Option<SocketAddr> = None;
        tls: ListenerSection = ListenerSection::default();
    }
    check = no_plain_text;
}

fn no_plain_text(clients: &ClientsSection) -> Result<(), Wrong> {
    let tls = &clients.tls;
    let wrong = clients.listen.and_then(|_| missing([&tls.ca, &tls.certificate, &tls.key]));
    wrong.map_or(Ok(()), |wrong| Err(wrong.under("tls")))
}

section! {
    /// Certificates of that listener, PEM; required with it. A change is taken over without a restart.
    pub struct ListenerSection {
        /// Authorities whose certificates are accepted.
        ca: PathBuf = PathBuf::new();
        /// A server's certificate for the name at which the machine is dialled.
        certificate: PathBuf = PathBuf::new();
        /// Its key.
        key: PathBuf = PathBuf::new();
        /// Revocation lists, as a node reads them.
        revocation_lists: Vec<PathBuf> = Vec::new();
    }
}

section! {
    /// Status, metrics and health, and the way of `okno-office unlock`.
    pub struct OpsSection {
        /// Where they are served: plain HTTP without personal data. A recovery code is taken from this machine only.
        listen: SocketAddr = SocketAddr::from(([127, 0, 0, 1], 7412));
    }
}

impl OwnSection {
    pub(crate) fn files(&self) -> TlsFiles {
        TlsFiles { ca: self.ca.clone(), cert: self.certificate.clone(), key: self.key.clone() }
    }
}

impl ListenerSection {
    pub(crate) fn as_of_a_node(&self) -> TlsSection {
        let Self { ca, certificate, key, revocation_lists } = self.clone();
        TlsSection { ca, certificate, key, revocation_lists }
    }
}

impl Settings {
    /// What is wrong with the files that the settings name, or soon will be.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let mut found = okno_api::web::check_files(&self.web);
        if self.web.listen.is_none() && self.clients.listen.is_none() {
            found.push(Finding::fault(
                "web.listen: neither it nor clients.listen is set, so the machine serves nobody".to_owned(),
            ));
        }
        let own = self.cluster.tls.files();
        match own.load().map_err(|error| chain(&error)).and_then(|_| self.is_own_certificate()) {
            Ok(()) => found.extend(
                own.remarks()
                    .into_iter()
                    .map(|remark| Finding { fault: false, text: format!("cluster.tls: {remark}") }),
            ),
            Err(detail) => found.push(Finding::fault(format!("cluster.tls: {detail}"))),
        }
        if self.clients.listen.is_some()
            && let Err(error) = Material::load("clients", &self.clients.tls.as_of_a_node())
        {
            found.push(Finding::fault(chain(&error)));
        }
        found
    }

    /// With another office's certificate the machine would be given that office's share.
    pub(crate) fn is_own_certificate(&self) -> Result<(), String> {
        let path = &self.cluster.tls.certificate;
        let told = |detail: String| format!("{}: {detail}", path.display());
        let bytes = files::read(path).map_err(|error| told(error.to_string()))?;
        let chain = files::certificates(&bytes).map_err(told)?;
        let leaf = chain.first().ok_or_else(|| told("holds no certificate".to_owned()))?;
        let (name, code) = (&self.cluster.name, &self.office.code);
        match Caller::of_certificate(leaf, name) {
            Ok(caller) if caller.kind == Kind::Office && *caller.id == **code => Ok(()),
            _ => {
                let claimed = okno_infra::identity::claimed(leaf);
                Err(told(format!("expected a certificate of okno://{name}/office/{code}, found {claimed}")))
            }
        }
    }
}
