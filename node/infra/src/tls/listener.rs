//! The accept loop. It accepts TCP connections, runs TLS handshakes within limits on their duration and
//! number, extracts the caller's identity, and passes the streams to tonic.

use super::{
    connection::{ConnectionInfo, TlsIo},
    rejected::capture_rejected,
    side::Side,
};
use crate::{identity::Caller, rate_limit::LogLimiter, shares::Shares};
use futures::Stream;
use std::{
    collections::HashMap,
    io,
    net::{IpAddr, Ipv6Addr},
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::{Semaphore, mpsc},
};
use tokio_rustls::TlsAcceptor;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;

/// The maximum number of established connections that wait for the gRPC server. The server takes them
/// immediately, so a small queue is enough.
const READY_MAX: usize = 32;
/// The least number of connections that the kernel holds until they are accepted.
const BACKLOG_MIN: usize = 1_024;
/// The delay after an accept error, such as running out of file descriptors, so that the loop does not spin.
const ACCEPT_ERROR_PAUSE: Duration = Duration::from_millis(50);
/// The time that a rejected caller has to read the TLS alert. Meanwhile, up to [`LINGER_BYTES`] of its input
/// are discarded.
const LINGER_TIMEOUT: Duration = Duration::from_secs(1);
const LINGER_BYTES: u64 = 64 * 1024;
/// The number of connections that one certificate may have before its share applies.
const CONNECTIONS_ASSURED: usize = 32;

#[derive(Debug, Clone, Copy)]
pub struct ListenerLimits {
    /// The limit of the established connections, and again of those whose handshake has not ended.
    pub connections_max: usize,
    /// The number of handshakes that the node begins to compute at once. Waiting for a client costs it nothing.
    pub handshakes_max: usize,
    pub handshake_timeout: Duration,
}

/// Counters of a listener's accepted connections, failed handshakes and connections rejected at the limit.
#[derive(Debug, Default)]
pub struct ListenerMetrics {
    pub accepted: AtomicU64,
    pub handshakes_failed: AtomicU64,
    pub rejected: AtomicU64,
}

/// Spawns the accept loop, which runs until `stop` is cancelled, and returns the stream of established
/// connections.
pub fn accept(
    listener: TcpListener,
    side: Arc<Side>,
    limits: ListenerLimits,
    metrics: Arc<ListenerMetrics>,
    stop: CancellationToken,
) -> impl Stream<Item = io::Result<TlsIo>> {
    let (ready, stream) = mpsc::channel(READY_MAX);
    // With the default backlog, the kernel drops most of a crowd that connects at once, and each loses a second or more.
    let backlog = i32::try_from(limits.connections_max.max(BACKLOG_MIN)).unwrap_or(i32::MAX);
    if let Err(error) = socket2::SockRef::from(&listener).listen(backlog) {
        tracing::warn!(side = side.name, %error, "the listener keeps its default backlog");
    }
    tokio::spawn(async move {
        let connections = Shares::new(limits.connections_max, CONNECTIONS_ASSURED);
        let mut handshakes = Handshakes::default();
        let turns = Arc::new(Semaphore::new(limits.handshakes_max));
        let failures = Arc::new(LogLimiter::default());
        loop {
            let (tcp, remote) = tokio::select! {
                () = stop.cancelled() => break,
                accepted = listener.accept() => match accepted {
                    Ok(accepted) => accepted,
                    Err(error) => {
                        tracing::warn!(side = side.name, %error, "accept failed");
                        tokio::time::sleep(ACCEPT_ERROR_PAUSE).await;
                        continue;
                    }
                },
            };
            metrics.accepted.fetch_add(1, Ordering::Relaxed);
            let (side, metrics, ready, connections) =
                (side.clone(), metrics.clone(), ready.clone(), connections.clone());
            let handshake = handshakes.begin(remote.ip(), limits.connections_max.max(limits.handshakes_max));
            let (failures, turns) = (failures.clone(), turns.clone());
            tokio::spawn(async move {
                let verified_with = side.active();
                let attempt = tokio::time::timeout(
                    limits.handshake_timeout,
                    accept_tls(verified_with.server.clone(), tcp, &turns),
                );
                let (outcome, refused) = capture_rejected(async {
                    tokio::select! {
                        shaken = attempt => Some(shaken),
                        () = handshake.cancelled() => None,
                    }
                })
                .await;
                drop(handshake);
                let error = match outcome {
                    Some(Ok(Ok(stream))) => {
                        let Some(leaf) = stream.get_ref().1.peer_certificates().and_then(<[_]>::first) else {
                            return;
                        };
                        let caller = Caller::from_certificate(leaf, &side.cluster);
                        if let Ok(caller) = &caller {
                            side.callers.record(&caller.principal, leaf, okno_pki::now());
                        }
                        // Take a slot only after the handshake, so that an idle TCP connection cannot occupy
                        // one.
                        let holder = caller.as_ref().map_or("", |caller| &*caller.principal);
                        let Some(permit) = connections.take(holder) else {
                            metrics.rejected.fetch_add(1, Ordering::Relaxed);
                            return;
                        };
                        let info = ConnectionInfo { remote, caller };
                        let io = TlsIo::new(stream, info, side.connections.clone(), permit);
                        // From now on, a reload rechecks this connection. A reload during the handshake
                        // missed it and may have revoked the certificate, so the client must reconnect.
                        if !Arc::ptr_eq(&verified_with, &side.active()) {
                            return;
                        }
                        // Sending fails only when the node is stopping.
                        let _ = ready.send(Ok(io)).await;
                        return;
                    }
                    Some(Ok(Err(error))) => error.to_string(),
                    Some(Err(_)) => "timed out".to_owned(),
                    None => "gave way to newer ones".to_owned(),
                };
                metrics.handshakes_failed.fetch_add(1, Ordering::Relaxed);
                // Rate-limit the log, because a rejected client keeps reconnecting until someone fixes it.
                if let Some(held_back) = failures.due(format!("{} {error}", remote.ip()), Instant::now()) {
                    // The certificate's content is untrusted, so it is logged as a quoted string.
                    let (side, certificate) = (side.name, refused.as_deref());
                    tracing::info!(target: "okno::tls", side, %remote, error, certificate, held_back, "handshake failed");
                }
            });
        }
    });
    ReceiverStream::new(stream)
}

/// The handshakes in progress with their networks, oldest first. At the limit, the oldest of the network that
/// has the most is cancelled, so a flood of connections from one place cancels only its own.
#[derive(Default)]
struct Handshakes(Vec<(IpAddr, Weak<CancellationToken>)>);

impl Handshakes {
    /// Registers a handshake, cancelling another if `max` are in progress. It counts until the returned token is
    /// dropped.
    fn begin(&mut self, address: IpAddr, max: usize) -> Arc<CancellationToken> {
        self.0.retain(|(_, handshake)| handshake.strong_count() > 0);
        if self.0.len() >= max {
            let mut counts = HashMap::<IpAddr, usize>::new();
            self.0.iter().for_each(|(network, _)| *counts.entry(*network).or_default() += 1);
            let most = counts.values().max();
            let oldest = self.0.iter().position(|(network, _)| counts.get(network) == most);
            if let Some(oldest) = oldest.and_then(|at| self.0.remove(at).1.upgrade()) {
                oldest.cancel();
            }
        }
        // An IPv6 client has a whole /64 network.
        let network = match address.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
            address @ IpAddr::V4(_) => address,
        };
        let begun = Arc::new(CancellationToken::new());
        self.0.push((network, Arc::downgrade(&begun)));
        begun
    }
}

async fn accept_tls(
    config: Arc<rustls::ServerConfig>,
    tcp: TcpStream,
    turns: &Semaphore,
) -> io::Result<tokio_rustls::server::TlsStream<TcpStream>> {
    // Disable Nagle's algorithm: commits are answered one by one, and small responses must not wait for more
    // data.
    tcp.set_nodelay(true)?;
    tcp.readable().await?;
    // Each round of the scheduler lets only some handshakes through, so that calls do not queue behind a whole crowd's.
    let turn = turns.acquire().await;
    tokio::task::yield_now().await;
    drop(turn);
    match TlsAcceptor::from(config).accept(tcp).into_fallible().await {
        Ok(stream) => Ok(stream),
        Err((error, tcp)) => {
            linger(tcp).await;
            Err(error)
        }
    }
}

/// Closes a rejected connection so that the caller receives the TLS alert. Input is drained first, because
/// closing a socket with unread bytes resets the connection and discards what was sent.
async fn linger(mut tcp: TcpStream) {
    let drain = async {
        tcp.shutdown().await?;
        tokio::io::copy(&mut tcp.take(LINGER_BYTES), &mut tokio::io::sink()).await
    };
    // The outcome does not matter, because the caller is already rejected.
    let _ = tokio::time::timeout(LINGER_TIMEOUT, drain).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_cancels_only_its_own_handshakes() {
        let mut handshakes = Handshakes::default();
        let mut begin = |address: &str| handshakes.begin(address.parse().unwrap(), 4);
        let honest = begin("192.0.2.1");
        let flood: Vec<_> = (1..100).map(|n| begin(&format!("2001:db8::{n}"))).collect();
        assert!(!honest.is_cancelled());
        assert_eq!(flood.iter().filter(|handshake| !handshake.is_cancelled()).count(), 3);
    }
}
