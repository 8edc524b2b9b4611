//! Builds the files for other programs: HAProxy, Prometheus, and the systemd timer that renews certificates.

use super::{
    Plan,
    topology::{BALANCER_PUBLIC_PORT, OFFICE_METRICS_PORT, PAGES_PORT, PUBLIC_PORT, Topology, address},
};
use serde_json::json;

pub const BALANCER_PAIR: &str = "/etc/haproxy/okno-pages-with-key.pem";
pub const BALANCER_CA: &str = "/etc/haproxy/okno-pages-ca.pem";

pub const PROMETHEUS: &str = "\
# Merge this into prometheus.yml, and put prometheus-targets.json beside it. The targets name their own jobs.
rule_files:
  - /usr/share/doc/okno/prometheus/rules.yml
scrape_configs:
  - job_name: okno
    scrape_interval: 15s
    file_sd_configs:
      - files: [prometheus-targets.json]
";

pub const RENEW_TIMER: &str = "\
[Unit]
Description=Daily renewal of Okno's certificates and revocation lists

[Timer]
OnCalendar=daily
Persistent=true

[Install]
WantedBy=timers.target
";

/// Returns the unit that the timer starts. Its last step fails while anything still expires soon.
pub fn renew_service(plan: &Plan, user_id: u32) -> String {
    let (oknoctl, inventory) = (plan.programs.join("oknoctl"), plan.dir.join("inventory.json"));
    let (topology, dir) = (plan.source.path.display(), plan.dir.display());
    let deploy = format!("\"{}\" deploy --topology \"{topology}\" --dir \"{dir}\"", oknoctl.display());
    format!(
        "[Unit]
Description=Renewal of Okno's certificates and revocation lists
Wants=network-online.target
After=network-online.target

[Service]
Type=oneshot
User={user_id}
Environment=LC_ALL=C.UTF-8
ExecStart={deploy} renew
ExecStart=/usr/bin/env ansible-playbook -i \"{}\" /usr/share/okno/ansible/renew.yml
ExecStart={deploy} check
",
        inventory.display()
    )
}

/// Returns the targets in Prometheus's format for file-based discovery. Both sites share a job, so a promotion changes
/// nothing here. The alert rules take every target of a job whose name begins with `okno` for a node.
pub fn targets(topology: &Topology) -> String {
    let nodes: Vec<String> =
        topology.all_nodes().map(|placed| placed.node.metrics_address(&placed.node.host)).collect();
    let offices = topology.offices.iter().map(|office| address(&office.host, OFFICE_METRICS_PORT)).collect();
    let groups: Vec<_> = [("okno", nodes), ("offices", offices)]
        .into_iter()
        .filter(|(_, targets)| !targets.is_empty())
        .map(|(job, targets)| json!({"targets": targets, "labels": {"job": format!("{job}-{}", topology.name)}}))
        .collect();
    format!("{:#}\n", json!(groups))
}

/// Returns a complete `haproxy.cfg`. A standby listens only once it is promoted, and then takes over by itself.
pub fn haproxy(topology: &Topology) -> String {
    let has_ipv6 = topology.ipv6 || topology.pages.balancers.iter().any(std::net::IpAddr::is_ipv6);
    let (any, both) = if has_ipv6 { ("::", " v4v6") } else { ("", "") };
    let listener = |name: &str, bind: u16, port: u16| {
        let mut text = format!(
            "
listen {name}
    bind {any}:{bind}{both} ssl crt {BALANCER_PAIR} ssl-min-ver TLSv1.2
    http-request set-var(txn.path) path,regsub(/public/booking/.*,/public/booking/-),regsub(/public/place/.*,/public/place/-)
    option httpchk GET /alive
    # Earlier releases answer 404, and must get requests during an upgrade.
    http-check expect status 204,404
"
        );
        for placed in topology.all_nodes() {
            let (id, host) = (placed.node.id, &placed.node.host);
            let backup = if placed.is_standby { " backup" } else { "" };
            text += &format!("    server node-{id} {host}:{port}{backup}\n");
        }
        text
    };
    let staff = listener("okno_staff", 443, PAGES_PORT);
    let public = topology.pages.public.as_ref();
    let public = public.map(|_| listener("okno_public", BALANCER_PUBLIC_PORT, PUBLIC_PORT));
    format!(
        "# `oknoctl deploy render` made this file. Change the topology, because the playbooks overwrite it.
global
    log /dev/log local0
    user haproxy
    group haproxy
    # Boards hold their connections all day, and reconnect by themselves after a reload.
    hard-stop-after 10m

defaults
    mode http
    log global
    # Query strings can hold file names and what visitors search for, so they are not logged. Nor are secret links.
    log-format \"%ci [%tr] %HM %[var(txn.path)] %ST %B %Ta %s\"
    option forwardfor
    timeout connect 2s
    # /alive waits up to two seconds for a read.
    timeout check 3s
    timeout http-request 20s
    timeout client 120s
    timeout server 300s
    # Okno pings each WebSocket every four seconds.
    timeout tunnel 60s
    # A browser stays with one node, which holds its unfinished uploads and counts its wrong codes.
    balance source
    hash-type consistent
    option allbackups
    # Forms carry request ids, so they can be repeated on another node.
    option http-buffer-request
    option redispatch 1
    retries 3
    retry-on conn-failure empty-response
    default-server check inter 1s init-addr libc,none ssl verify required ca-file {BALANCER_CA} verifyhost {}
{staff}{}",
        topology.pages.domain,
        public.unwrap_or_default()
    )
}
