//! The two entry points to the switch: an in-memory connection for this server's own pages, and a TLS
//! listener for other page servers.

use crate::switch::Switch;
use hyper_util::rt::TokioIo;
use okno_infra::tls::{self, ListenerLimits, Side, watch};
use std::{io, sync::Arc, time::Duration};
use tokio::{io::duplex, net::TcpListener, sync::mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::{Endpoint, Server};

/// The buffer size of the in-memory pipe, in bytes. The next two are the HTTP/2 windows of a stream and of
/// the connection.
const PIPE_BYTES: usize = 64 * 1024;
const STREAM_BYTES: u32 = 256 * 1024;
const WINDOW_BYTES: u32 = 16 * 1024 * 1024;
/// The deadline of a page's calls. After it, the page reports that the cluster does not respond rather than
/// keep the user waiting.
const CALL_TIMEOUT: Duration = Duration::from_secs(12);
const BOUNDS: ListenerLimits =
    ListenerLimits { connections_max: 128, handshakes_max: 16, handshake_timeout: Duration::from_secs(5) };
const STREAMS_MAX: u32 = 256;
const PING: Duration = Duration::from_secs(20);

/// Returns the in-process client for this server's own pages. The server behind it runs until `stop` is
/// cancelled.
pub fn for_pages(switch: Switch, stop: CancellationToken) -> okno_client::Client {
    let (opened, incoming) = mpsc::channel(4);
    let server = Server::builder()
        .initial_stream_window_size(STREAM_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .serve_with_incoming_shutdown(switch, ReceiverStream::new(incoming), stop.cancelled_owned());
    tokio::spawn(async move {
        if let Err(error) = server.await {
            tracing::error!(%error, "the services for pages ended");
        }
    });
    let connector = tower::service_fn(move |_: http::Uri| {
        let opened = opened.clone();
        async move {
            let (near, far) = duplex(PIPE_BYTES);
            opened.send(Ok::<_, io::Error>(far)).await.map_err(io::Error::other)?;
            Ok::<_, io::Error>(TokioIo::new(near))
        }
    });
    let channel = Endpoint::from_static("http://in-process")
        .initial_stream_window_size(STREAM_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .connect_with_connector_lazy(connector);
    let mut settings = okno_client::Settings::new(Vec::new(), okno_client::TlsFiles::default());
    settings.deadline = CALL_TIMEOUT;
    okno_client::Client::over(channel, settings)
}

/// Serves the client listener until `stop` is cancelled, and then lets calls in flight finish.
pub async fn for_clients(switch: Switch, socket: TcpListener, side: Arc<Side>, stop: CancellationToken) {
    tokio::spawn(watch(vec![side.clone()], Arc::default(), stop.clone()));
    let incoming = tls::accept(socket, side, BOUNDS, Arc::default(), stop.clone());
    let served = Server::builder()
        .max_concurrent_streams(STREAMS_MAX)
        .initial_stream_window_size(STREAM_BYTES)
        .http2_keepalive_interval(Some(PING))
        .http2_keepalive_timeout(Some(PING))
        .serve_with_incoming_shutdown(switch, incoming, stop.cancelled_owned());
    if let Err(error) = served.await {
        tracing::error!(%error, "the clients' listener ended");
    }
}
