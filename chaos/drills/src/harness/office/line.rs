//! What lies between an office's machine and the nodes.
//!
//! Invariants: the machine knows the nodes only by this line's addresses; whatever is done to the line holds for all its
//! connections together; the machine's own listeners are reached at the loopback address whatever the line does.

use crate::drill::Need;
use crate::harness::cluster::Cluster;
use crate::harness::pki::{self, Leaf};
use crate::harness::{eventually, office::WITHIN};
use crate::net::proxy::{self, Dial, Proxy, State};
use crate::net::wire::{End, Wire};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};
use tokio::net::TcpSocket;

/// Longer than tests move clocks on.
pub(super) const CERTIFICATES_LAST: Duration = Duration::from_secs(80 * 24 * 3_600);
/// Small, so that a sender feels a narrow line as soon as it would a real one.
const RECEIVE_BYTES: u32 = 64 << 10;

/// Whether this machine can give a line a wire.
pub fn namespaces_here() -> bool {
    [Need::Root, Need::TrafficControl].into_iter().all(|need| need.missing().is_none())
}

pub struct Line {
    shared: Arc<proxy::Line>,
    to_nodes: Vec<Proxy>,
    to_machine: Vec<Proxy>,
    wire: Option<Wire>,
}

impl Line {
    /// `namespace`: with a wire, on which the kernel loses and holds back real packets; needs root.
    pub(super) async fn to(cluster: &Cluster, namespace: bool) -> Self {
        let wire = namespace.then(Wire::lay);
        let (host, sockets): (_, Dial) = match &wire {
            Some(wire) => {
                answer_at(cluster, End::Far.address()).await;
                (End::Far.address(), wire.sockets(End::Far))
            }
            None => (Ipv4Addr::LOCALHOST, Arc::new(TcpSocket::new_v4)),
        };
        let shared = Arc::new(proxy::Line::shared());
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
        Self { shared, to_nodes, to_machine: Vec::new(), wire }
    }

    /// Where the machine calls the nodes.
    pub fn nodes(&self) -> Vec<String> {
        self.to_nodes.iter().map(|proxy| proxy.address.to_string()).collect()
    }

    /// Gives a free port of the loopback address to the machine; returns where it listens, and is reached.
    pub(super) fn give(&mut self, port: TcpListener) -> SocketAddr {
        let address = port.local_addr().expect("a bound listener has an address");
        if let Some(wire) = &self.wire {
            port.set_nonblocking(true).expect("a socket that is ours");
            let listener = tokio::net::TcpListener::from_std(port).expect("within a runtime");
            let mut proxy = Proxy::on(listener, Arc::default(), 0);
            proxy.forward_by(wire.sockets(End::Near), address);
            self.to_machine.push(proxy);
        }
        address
    }

    /// What stands before the machine's command line.
    pub(super) fn prefix(&self) -> Vec<&str> {
        self.wire.as_ref().map(|wire| wire.prefix().to_vec()).unwrap_or_default()
    }

    /// Every connection is reset, and so is each new one.
    pub fn cut(&self) {
        self.shared.turn(State::Cut);
    }

    /// Nothing arrives either way, and nobody is told.
    pub fn silence(&self) {
        match &self.wire {
            Some(wire) => [End::Far, End::Near].into_iter().for_each(|end| wire.lose(end, true)),
            None => self.shared.turn(State::Silent),
        }
    }

    /// Requests arrive, answers do not.
    pub fn deafen(&self) {
        self.shared.turn(State::Deaf);
    }

    /// The machine's link goes down. Without a namespace that is silence.
    pub fn unplug(&self) {
        match &self.wire {
            Some(wire) => wire.plug(false),
            None => self.silence(),
        }
    }

    /// It carries again, as narrow as it was.
    pub fn mend(&self) {
        self.shared.turn(State::Whole);
        if let Some(wire) = &self.wire {
            wire.plug(true);
            [End::Far, End::Near].into_iter().for_each(|end| wire.lose(end, false));
        }
    }

    /// So many kbit/s each way (0: any number), and a delay each way.
    pub fn narrow(&self, kilobits: u32, delay: Duration) {
        match &self.wire {
            Some(wire) => {
                wire.narrow(kilobits);
                self.shared.set(delay, Duration::ZERO, 0);
            }
            None => self.shared.set(delay, Duration::ZERO, u64::from(kilobits) * 1_000 / 8),
        }
    }

    /// Sent both ways so far, without the headers of TCP and IP.
    pub fn bytes(&self) -> u64 {
        self.shared.bytes.load(Ordering::Relaxed)
    }
}

/// Renews the nodes' certificates with one more address, and waits until the running ones show them.
async fn answer_at(cluster: &Cluster, host: Ipv4Addr) {
    let (authority, running) = (cluster.authority("clients"), cluster.running());
    for node in &cluster.file.nodes {
        let uri = format!("okno://{}/peer/{}", cluster.file.cluster, node.id);
        let mut leaf = Leaf::server(&uri, pki::fresh_serial()).at(host.into());
        leaf.not_after = SystemTime::now() + CERTIFICATES_LAST;
        authority.issue_into(&node.server, &leaf);
    }
    for node in cluster.file.nodes.iter().filter(|node| running.contains(&node.id)) {
        let renewed = pki::der(&std::fs::read_to_string(&node.server.certificate).expect("just written"));
        eventually("a node's renewed certificate", WITHIN, async || {
            let shown = pki::presented(&cluster.file, cluster.identity("admin", "dev"), node.clients).await?;
            if shown == renewed { Ok(()) } else { Err("the old one".to_owned()) }
        })
        .await;
    }
}
