//! Builds the settings files of nodes, signers, connectors, office servers and `oknoctl`.
//!
//! A certificate and its key share one file, so a renewal replaces both at once.

use super::{
    Plan,
    state::Sites,
    topology::{
        CLIENTS_PORT, Node, OFFICE_METRICS_PORT, Office, PAGES_PORT, PEERS_PORT, PUBLIC_PORT, Placed,
        SHIPPED_CONNECTORS, Topology, address, connector_program, members,
    },
};
use anyhow::Result;
use serde_json::{Map, json};
use toml::{Table, Value};

pub const SIGNER_SOCKET: &str = "/run/okno-signer/signer.sock";
pub const STANDBY_KEY: &str = "/etc/okno/tls/standby.key";
pub const OFFICE_EMBLEM: &str = "/etc/okno-office/emblem";
const HEADER: &str =
    "# `oknoctl deploy render` made this file. Change the topology, because the playbooks overwrite it.\n";

pub fn node(topology: &Topology, sites: &Sites, placed: Placed<'_>) -> Result<String> {
    let (node, pages) = (placed.node, &topology.pages);
    let standby = topology.standby.as_ref().zip(sites.standby.as_ref()).filter(|_| placed.is_standby);
    let (site, id) = standby.map_or((&topology.nodes, sites.id), |(standby, site)| (&standby.nodes, site.id));
    let client_addresses: Map<String, serde_json::Value> =
        site.iter().map(|node| (node.id.to_string(), address(&node.host, CLIENTS_PORT).into())).collect();
    let names = topology.all_nodes().map(|placed| topology.page_name(placed.node));
    let addresses: Vec<String> =
        [pages.url()].into_iter().chain(names.map(|name| format!("https://{name}:{PAGES_PORT}"))).collect();
    let tls = |side: &str, own: &str| {
        json!({
            "ca": format!("/etc/okno/tls/{side}-ca.pem"),
            "certificate": format!("/etc/okno/tls/{own}-with-key.pem"),
            "key": format!("/etc/okno/tls/{own}-with-key.pem"),
            "revocation_lists": [format!("/etc/okno/tls/{side}.crl")],
        })
    };
    let any = topology.any_address(&node.host);
    let mut made = json!({
        "cluster": {"name": topology.name, "id": id, "client_addresses": client_addresses},
        "node": {"id": node.id, "data_dir": "/var/lib/okno"},
        "clients": {
            "listen": address(any, CLIENTS_PORT),
            "advertise": address(&node.host, CLIENTS_PORT),
            "tls": tls("clients", "server"),
        },
        "peers": {"listen": address(any, PEERS_PORT), "tls": tls("peers", "peer")},
        "ops": {"listen": node.metrics_address(any)},
        "web": {
            "listen": address(any, PAGES_PORT),
            "certificate": "/etc/okno/tls/pages-with-key.pem",
            "key": "/etc/okno/tls/pages-with-key.pem",
            "addresses": addresses,
            "domain": pages.domain,
            "proxies": pages.trusted_proxies(),
        },
    });
    if let Some(public) = &pages.public {
        made["web"]["public_listen"] = address(any, PUBLIC_PORT).into();
        made["web"]["public_address"] = format!("https://{public}").into();
    }
    if let Some(backup) = &topology.backup {
        made["backup"] = serde_json::to_value(backup)?;
        made["backup"]["recipients"] = json!(sites.recipients);
    }
    if topology.signer.is_some() {
        made["signer"] = json!({"socket": SIGNER_SOCKET});
    }
    for (name, table) in &topology.connectors {
        let command = json!([connector_program(name, table), "--config", connector_path(name)]);
        made["connectors"][name] = json!({"command": command});
    }
    if let Some((standby, _)) = standby {
        made["standby"] =
            json!({"of": sites.id, "members": members(&standby.nodes), "identity": STANDBY_KEY});
    }
    text(&made, overrides(topology, placed))
}

/// Returns the operator's own settings of a node. A later table overrides an earlier one.
fn overrides<'a>(topology: &'a Topology, placed: Placed<'a>) -> impl Iterator<Item = &'a Table> {
    let standby = topology.standby.as_ref().filter(|_| placed.is_standby).map(|standby| &standby.settings);
    [&topology.settings].into_iter().chain(standby).chain([&placed.node.settings])
}

pub fn connector_path(name: &str) -> String {
    format!("/etc/okno/{name}.toml")
}

pub fn connector(plan: &Plan, node: &Node, name: &str, table: &Table) -> Result<String> {
    let pair = format!("tls/connector-{name}-with-key.pem");
    let mut made = json!({
        "okno": {
            "endpoints": plan.topology.endpoints(),
            "cluster": plan.topology.name,
            "ca": "tls/clients-ca.pem",
            "cert": pair,
            "key": pair,
        },
        "connector": {"channel": name, "instance": format!("{name}-{}", node.id)},
    });
    if connector_program(name, table).as_deref() == Some(SHIPPED_CONNECTORS[0]) {
        let has_modules = plan.inputs.files.keys().any(|path| path.starts_with("modules/"));
        made["format"] = 1.into();
        made["signer"] = json!({"socket": SIGNER_SOCKET, "key": "system"});
        made["kinds"] = json!({
            "modules": if has_modules { "/etc/okno/modules" } else { "/usr/share/okno/modules" },
            "schemas": "/var/lib/okno-smev/schemas",
            "addresses": "/var/lib/okno-smev/gar",
        });
    }
    text(&made, [&without(table, "program")])
}

pub fn signer(table: &Table) -> Result<String> {
    let made = json!({"socket": SIGNER_SOCKET, "trusted": ["trusted"], "revocation_lists": ["lists"]});
    text(&made, [&without(table, "files")])
}

pub fn office(topology: &Topology, office: &Office) -> Result<String> {
    let file = |name: &str| format!("/etc/okno-office/tls/{name}.pem");
    let mut made = json!({
        "cluster": {
            "name": topology.name,
            "nodes": topology.endpoints(),
            "tls": {"ca": file("ca"), "certificate": file("office-with-key"), "key": file("office-with-key")},
        },
        "office": {"code": office.code},
        "web": {
            "listen": address(topology.any_address(&office.host), PAGES_PORT),
            "certificate": file("pages-with-key"),
            "key": file("pages-with-key"),
            "addresses": [format!("https://{}:{PAGES_PORT}", office.host)],
        },
        "ops": {"listen": address(topology.any_address(&office.host), OFFICE_METRICS_PORT)},
    });
    // An office server applies these rules itself while it is offline, so they must be the region's.
    for key in ["second_factor", "session_idle"] {
        if let Some(value) = topology.settings.get("web").and_then(|web| web.get(key)) {
            made["web"][key] = serde_json::to_value(value)?;
        }
    }
    if let Some(site) = site(topology) {
        made["web"]["site"] = serde_json::to_value(site)?;
        if shipped_emblem(topology).is_some() {
            made["web"]["site"]["emblem"] = OFFICE_EMBLEM.into();
        }
    }
    text(&made, [&office.settings])
}

/// Returns the region's `[web.site]`, which office servers share with the nodes.
fn site(topology: &Topology) -> Option<&Table> {
    topology.settings.get("web")?.get("site")?.as_table()
}

/// Returns the path of the region's emblem within the topology's `files`, if the settings place it there.
pub fn shipped_emblem(topology: &Topology) -> Option<&str> {
    site(topology)?.get("emblem")?.as_str()?.strip_prefix("/etc/okno/")
}

/// Returns the path of a caller's certificate among the rendered files.
pub fn caller_path(caller: &str) -> String {
    format!("callers/{}-with-key.pem", caller.replace('/', "-"))
}

/// Returns the operator's context file. The first caller of a kind serves the commands that need that kind.
pub fn oknoctl(plan: &Plan) -> Result<String> {
    let rendered = plan.dir.join("rendered");
    let callers = plan.topology.all_callers();
    let first = |kind: &str| {
        let caller = callers.iter().find(|caller| caller.split('/').next() == Some(kind))?;
        let pair = rendered.join(caller_path(caller));
        Some(json!({"cert": pair, "key": pair}))
    };
    let mut made = first("admin").unwrap_or_default();
    made["endpoints"] = json!(plan.topology.endpoints());
    made["cluster"] = json!(plan.topology.name);
    made["ca"] = json!(rendered.join("callers/ca.pem"));
    for kind in ["operator", "auditor"] {
        if let Some(identity) = first(kind) {
            made["identity"][kind] = identity;
        }
    }
    text(&made, [])
}

fn without(table: &Table, key: &str) -> Table {
    let mut table = table.clone();
    table.remove(key);
    table
}

fn text<'a>(made: &serde_json::Value, overrides: impl IntoIterator<Item = &'a Table>) -> Result<String> {
    let mut table = Table::try_from(made)?;
    for over in overrides {
        merge(&mut table, over);
    }
    Ok(format!("{HEADER}{}", toml::to_string(&table)?))
}

fn merge(table: &mut Table, over: &Table) {
    for (key, value) in over {
        match (table.get_mut(key), value) {
            (Some(Value::Table(inner)), Value::Table(over)) => merge(inner, over),
            _ => {
                table.insert(key.clone(), value.clone());
            }
        }
    }
}
