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

const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(3);
const REQUEST_BYTES_MAX: u64 = 1_024;

async fn ask(dialer: &PeerDialer, grantor: &Grantor, request: &Request) -> io::Result<Duration> {
    let mut stream = dialer.dial(grantor.node, &grantor.address).await?;
    stream.write_all(format!("{}\n", serde_json::to_string(request)?).as_bytes()).await?;
    stream.flush().await?;
    let mut line = String::new();
    BufReader::new(stream.take(REQUEST_BYTES_MAX)).read_line(&mut line).await?;
    let millis = line.strip_suffix('\n').and_then(|number| number.parse().ok());
    millis.map(Duration::from_millis).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Asks every witness for a grant, once in each turn.
pub async fn keep_asking(watch: Arc<Watch>, cluster: Arc<ClusterHandle>, dialer: PeerDialer) {
    loop {
        let asked = now();
        let exchanges =
            watch.requests(asked, cluster.state().applied().0).into_iter().map(async |(grantor, request)| {
                if let Ok(Ok(lease)) =
                    tokio::time::timeout(EXCHANGE_TIMEOUT, ask(&dialer, &grantor, &request)).await
                {
                    watch.granted(&grantor, asked, lease);
                }
            });
        tokio::join!(futures::future::join_all(exchanges), tokio::time::sleep(TURN));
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
pub async fn serve(standby: Arc<Standby>, socket: TcpListener, side: Arc<Side>) {
    let limits =
        ListenerLimits { connections_max: 64, handshakes_max: 16, handshake_timeout: EXCHANGE_TIMEOUT };
    let mut incoming =
        std::pin::pin!(tls::accept(socket, side, limits, Arc::default(), CancellationToken::new()));
    while let Some(stream) = incoming.next().await {
        let standby = standby.clone();
        tokio::spawn(tokio::time::timeout(EXCHANGE_TIMEOUT, async move { answer(&standby, stream?).await }));
    }
}
