//! Loads the TLS certificates of a node's client and peer listeners, and checks their files before anyone
//! connects.

use crate::settings::Settings;
use okno_infra::{
    alarms::Alarms,
    identity::Caller,
    tls::{Finding, Side, TlsError, TlsSection},
};
use okno_pki::Diagnostic;
use std::{net::IpAddr, sync::Arc};

/// The TLS state of the client listener and of the peer listener.
pub struct Sides {
    pub clients: Arc<Side>,
    pub peers: Arc<Side>,
}

impl Sides {
    /// Loads the certificates of both listeners. An error names the setting and the file. Problems that do
    /// not prevent startup are logged.
    pub fn load(settings: &Settings, alarms: &Arc<Alarms>) -> Result<Self, TlsError> {
        let [clients, peers] =
            sections(settings).map(|(name, section)| side(settings, name, section, alarms));
        let sides = Self { clients: clients?, peers: peers? };
        for finding in sides.both().iter().flat_map(|side| findings(settings, side)) {
            tracing::warn!(fault = finding.fault, "{finding}");
        }
        Ok(sides)
    }

    pub fn both(&self) -> [Arc<Side>; 2] {
        [self.clients.clone(), self.peers.clone()]
    }
}

/// Returns all current and upcoming problems with the certificate files of both listeners.
pub fn check(settings: &Settings) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut authorities = Vec::new();
    for (name, section) in sections(settings) {
        match side(settings, name, section, &Arc::default()) {
            Ok(side) => {
                found.extend(findings(settings, &side));
                authorities.push(side.active().material.trust().authorities().to_vec());
            }
            Err(error) => found.push(Finding::fault(okno_infra::error_chain(&error))),
        }
    }
    if let [clients, peers] = &authorities[..]
        && clients.iter().any(|authority| peers.contains(authority))
    {
        let text = "is also among the nodes' authorities (peers.tls.ca): give clients and nodes one of their own each";
        found.push(Finding::from_remark(
            "clients.tls.ca",
            &settings.clients.tls.ca,
            Diagnostic::warning(text),
        ));
    }
    found
}

fn sections(settings: &Settings) -> [(&'static str, &TlsSection); 2] {
    [("clients", &settings.clients.tls), ("peers", &settings.peers.tls)]
}

fn side(
    settings: &Settings,
    name: &'static str,
    section: &TlsSection,
    alarms: &Arc<Alarms>,
) -> Result<Arc<Side>, TlsError> {
    let side = Side::load(name, &settings.cluster.name, section.clone(), alarms.clone())?;
    // Members and clients identify the node by these certificates. Without this check, a wrong one would show
    // up only as failed handshakes on their side.
    let (cluster, node) = (side.cluster.clone(), settings.node.id);
    side.require_own(Box::new(move |material| Caller::check_own(material.leaf(), &cluster, node)))?;
    Ok(side)
}

fn findings(settings: &Settings, side: &Side) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut hosts: Vec<String> = Vec::new();
    if side.name == "clients" {
        for (key, address) in advertised_addresses(settings) {
            match okno_client::parse_endpoint(&address) {
                Ok(address) => hosts.extend(host_of(&address)),
                Err(_) => found.push(Finding::fault(format!(
                    "{key}: {address:?} is not host:port, such as node1.example:7400: clients are told to dial it"
                ))),
            }
        }
        hosts.sort();
        hosts.dedup();
        if hosts.is_empty() && found.is_empty() {
            let text = "clients.advertise: says nothing, so it is not known by which name clients dial this node, and whether \
                        its certificate is for that name";
            found.push(Finding { fault: false, text: text.to_owned() });
        }
    }
    found.extend(side.active().material.findings(&hosts, okno_pki::now()));
    found
}

/// Returns the addresses advertised to clients for this node, each paired with the setting that defines it.
fn advertised_addresses(settings: &Settings) -> Vec<(String, String)> {
    let id = settings.node.id.to_string();
    let listed = settings.cluster.client_addresses.get(&id).cloned();
    let mut addresses = vec![("clients.advertise".to_owned(), settings.clients_advertised())];
    addresses.extend(listed.map(|address| (format!("cluster.client_addresses.{id}"), address)));
    addresses
}

/// Returns the host part of `host:port`. Returns `None` for a wildcard address such as `0.0.0.0`, which
/// clients cannot dial.
fn host_of(address: &str) -> Option<String> {
    let host = address.rsplit_once(':')?.0.trim_matches(['[', ']']);
    let wildcard = host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
    (!wildcard).then(|| host.to_owned())
}
