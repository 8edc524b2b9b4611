//! The controllable WAN link between an office server and the nodes.
//!
//! Invariants:
//! - The office server reaches the nodes only through this link's addresses.
//! - A fault on the link affects all its connections together.
//! - The office server's own listeners stay reachable on the loopback address, whatever the state of the
//!   link.

use crate::drill::Need;
use crate::harness::cluster::Cluster;
use crate::harness::pki::{self, Leaf};
use crate::harness::{PATIENCE, eventually};
use crate::net::proxy::{self, Dial, Proxy, State};
use crate::net::wire::{End, Wire};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};
use tokio::net::TcpSocket;

/// The validity of test certificates, longer than tests advance the clocks.
pub(super) const CERTIFICATES_LAST: Duration = Duration::from_secs(80 * 24 * 3_600);
/// The socket receive buffer size. It is small so that a sender meets backpressure as soon as on a real
/// narrow link.
const RECEIVE_BYTES: u32 = 64 << 10;

/// Returns true if this host can run a link over network namespaces.
pub fn namespaces_here() -> bool {
    [Need::Root, Need::TrafficControl].into_iter().all(|need| need.missing().is_none())
}

pub struct WanLink {
    shared: Arc<proxy::Link>,
    to_nodes: Vec<Proxy>,
    to_server: Vec<Proxy>,
    wire: Option<Wire>,
}

impl WanLink {
    /// Creates a link to the cluster. With `namespace`, it runs over a veth pair on which the kernel drops
    /// and delays real packets, which needs root.
    pub(super) async fn to(cluster: &Cluster, namespace: bool) -> Self {
        let wire = namespace.then(Wire::lay);
        let (host, sockets): (_, Dial) = match &wire {
            Some(wire) => {
                add_node_address(cluster, End::Far.address()).await;
                (End::Far.address(), wire.sockets(End::Far))
            }
            None => (Ipv4Addr::LOCALHOST, Arc::new(TcpSocket::new_v4)),
        };
        let shared = Arc::new(proxy::Link::shared());
        let listen = || {
            let socket = sockets()?;
            socket.set_recv_buffer_size(RECEIVE_BYTES)?;
            socket.bind((host, 0).into())?;
            socket.listen(128)
        };
        let mut to_nodes = Vec::new();
        for node in &cluster.file.nodes {
            let mut proxy = Proxy::on(listen().expect("a free port"), Arc::clone(&shared), node.id);
            proxy.forward(node.clients);
            to_nodes.push(proxy);
        }
        Self { shared, to_nodes, to_server: Vec::new(), wire }
    }

    /// Returns the addresses at which the office server reaches the nodes.
    pub fn nodes(&self) -> Vec<String> {
        self.to_nodes.iter().map(|proxy| proxy.address.to_string()).collect()
    }

    /// Assigns a free loopback port to the office server, forwarding it into the namespace if there is one.
    /// Returns its address.
    pub(super) fn assign_port(&mut self, port: TcpListener) -> SocketAddr {
        let address = port.local_addr().expect("a bound listener has an address");
        if let Some(wire) = &self.wire {
            port.set_nonblocking(true).expect("a socket that is ours");
            let listener = tokio::net::TcpListener::from_std(port).expect("within a runtime");
            let mut proxy = Proxy::on(listener, Arc::default(), 0);
            proxy.forward_by(wire.sockets(End::Near), address);
            self.to_server.push(proxy);
        }
        address
    }

    /// Returns the command prefix for starting the office server.
    pub(super) fn prefix(&self) -> Vec<&str> {
        self.wire.as_ref().map(|wire| wire.prefix().to_vec()).unwrap_or_default()
    }

    /// Resets all current and new connections.
    pub fn cut(&self) {
        self.shared.set_state(State::Cut);
    }

    /// Silently stops all traffic in both directions.
    pub fn silence(&self) {
        match &self.wire {
            Some(wire) => [End::Far, End::Near].into_iter().for_each(|end| wire.lose(end, true)),
            None => self.shared.set_state(State::Silent),
        }
    }

    /// Lets requests through but holds back responses.
    pub fn deafen(&self) {
        self.shared.set_state(State::Deaf);
    }

    /// Takes the office server's network interface down. Without a namespace, this is the same as `silence`.
    pub fn unplug(&self) {
        match &self.wire {
            Some(wire) => wire.plug(false),
            None => self.silence(),
        }
    }

    /// Restores the link, retaining its bandwidth limit.
    pub fn restore(&self) {
        self.shared.set_state(State::Up);
        if let Some(wire) = &self.wire {
            wire.plug(true);
            [End::Far, End::Near].into_iter().for_each(|end| wire.lose(end, false));
        }
    }

    /// Sets the bandwidth in kbit/s (0 for unlimited) and the delay, both per direction.
    pub fn narrow(&self, kilobits: u32, delay: Duration) {
        match &self.wire {
            Some(wire) => {
                wire.narrow(kilobits);
                self.shared.set(delay, Duration::ZERO, 0);
            }
            None => self.shared.set(delay, Duration::ZERO, u64::from(kilobits) * 1_000 / 8),
        }
    }

    /// Returns the bytes sent in both directions so far, excluding TCP and IP headers.
    pub fn bytes(&self) -> u64 {
        self.shared.bytes.load(Ordering::Relaxed)
    }
}

/// Reissues the nodes' certificates with an additional address, and waits until the running nodes present
/// them.
async fn add_node_address(cluster: &Cluster, host: Ipv4Addr) {
    let (authority, running) = (cluster.authority("clients"), cluster.running());
    for node in &cluster.file.nodes {
        let uri = format!("okno://{}/peer/{}", cluster.file.cluster, node.id);
        let mut leaf = Leaf::server(&uri, pki::fresh_serial()).at(host.into());
        leaf.not_after = SystemTime::now() + CERTIFICATES_LAST;
        authority.issue_into(&node.server, &leaf);
    }
    for node in cluster.file.nodes.iter().filter(|node| running.contains(&node.id)) {
        let renewed = pki::der(&std::fs::read_to_string(&node.server.certificate).expect("just written"));
        eventually("a node's renewed certificate", PATIENCE, async || {
            let presented =
                pki::presented(&cluster.file, cluster.identity("admin", "dev"), node.clients).await?;
            if presented == renewed { Ok(()) } else { Err("the old one".to_owned()) }
        })
        .await;
    }
}
