//! Carries the grants of `okno_ops::standby::witness` between the sites, over the peers' mutual TLS.
//!
//! Each request has a connection of its own, so an answer cannot be an old one. A request is one line of JSON, and the answer
//! is the lease in milliseconds. A refusal closes the connection.

use super::site::now;
use okno_cluster::ClusterHandle;
use okno_infra::{
    identity::Kind,
    tls::{self, ListenerLimits, PeerDialer, Side, TlsIo},
};
use okno_ops::standby::{
    TURN,
    member::Standby,
    watch::{Grantor, Watch},
    witness::Request,
};
use std::{io, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpListener,
};
use tokio_stream::StreamExt;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::Connected;

/// The number of rounds of requests that may be under way. They overlap, so that slow grants leave no gap.
const ROUNDS_MAX: u32 = 4;
const REQUEST_BYTES_MAX: u64 = 1_024;

async fn ask(dialer: &PeerDialer, grantor: &Grantor, request: &Request) -> io::Result<Duration> {
    let mut stream = dialer.connect(grantor.node, &grantor.address).await?;
    stream.write_all(format!("{}\n", serde_json::to_string(request)?).as_bytes()).await?;
    stream.flush().await?;
    let mut line = String::new();
    BufReader::new(stream.take(REQUEST_BYTES_MAX)).read_line(&mut line).await?;
    let millis = line.strip_suffix('\n').and_then(|number| number.parse().ok());
    millis.map(Duration::from_millis).ok_or_else(|| io::Error::other("it refuses a grant"))
}

/// Asks every witness for a grant, once in each turn. An answer counts for as long as its lease would.
pub async fn keep_asking(
    watch: Arc<Watch>,
    cluster: Arc<ClusterHandle>,
    dialer: PeerDialer,
    progress: impl Fn(),
) {
    let lease = watch.settings().lease;
    let round = async || {
        let asked = now();
        let exchanges =
            watch.requests(asked, cluster.state().applied().0).into_iter().map(async |(grantor, request)| {
                match tokio::time::timeout(lease, ask(&dialer, &grantor, &request)).await {
                    Ok(Ok(lease)) => watch.granted(&grantor, asked, lease),
                    Ok(Err(error)) => watch.refused(&grantor, &error.to_string()),
                    Err(_) => watch.refused(&grantor, "no answer within standby.lease"),
                }
            });
        tokio::join!(futures::future::join_all(exchanges), tokio::time::sleep(TURN));
    };
    let mut rounds = futures::stream::FuturesUnordered::new();
    loop {
        progress();
        rounds.push(round());
        let answered = async { while rounds.next().await.is_some() {} };
        drop(tokio::time::timeout(TURN.max(lease / ROUNDS_MAX), answered).await);
    }
}

async fn answer(standby: &Standby, mut stream: TlsIo) -> io::Result<()> {
    if !stream.connect_info().caller.as_ref().is_ok_and(|caller| caller.kind == Kind::Peer) {
        return Ok(());
    }
    let mut line = String::new();
    BufReader::new((&mut stream).take(REQUEST_BYTES_MAX)).read_line(&mut line).await?;
    let request = serde_json::from_str(&line)?;
    if let Some(lease) = tokio::task::block_in_place(|| standby.grant(&request)) {
        stream.write_all(format!("{}\n", lease.as_millis()).as_bytes()).await?;
    }
    stream.shutdown().await
}

/// Answers the primary's nodes, for as long as the process runs.
pub async fn serve(standby: Arc<Standby>, socket: TcpListener, side: Arc<Side>, lease: Duration) {
    let limits = ListenerLimits { connections_max: 64, handshakes_max: 32, handshake_timeout: lease };
    let mut incoming =
        std::pin::pin!(tls::accept(socket, side, limits, Arc::default(), CancellationToken::new()));
    while let Some(stream) = incoming.next().await {
        let standby = standby.clone();
        tokio::spawn(tokio::time::timeout(lease, async move { answer(&standby, stream?).await }));
    }
}
