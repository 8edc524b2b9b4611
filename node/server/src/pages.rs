//! Runs the web pages (`okno-web`) inside the node, and connects them to the node's gRPC services.
//!
//! The pages are an ordinary client with the identity `web/<node>`, and all their calls pass through the
//! middleware. Their connection is an in-memory pipe instead of TLS over TCP, so no key for it is stored on
//! disk. The limits on client connections do not apply to it, because hundreds of pages share it and it lasts
//! as long as the node.
//!
//! Pages are rendered on their own threads, because the network threads also carry Raft traffic.

use crate::settings::Settings;
use anyhow::{Context as _, Result};
use hyper_util::rt::TokioIo;
use okno_api::{
    middleware::{MiddlewareLayer, MiddlewareState},
    rpc::Router,
    web::settings::WebSection,
};
use okno_hosting::{check_certificates, public_settings, server_settings};
use okno_infra::{
    alarms::{Alarms, kinds},
    identity::{Caller, Kind},
    tls::ConnectionInfo,
};
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf, duplex},
    net::TcpListener,
    sync::mpsc,
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::{Endpoint, Server, server::Connected};

/// The buffer size of the in-memory connection, in each direction.
const BUFFER_BYTES: usize = 256 * 1024;
const WINDOW_BYTES: u32 = 4 * 1024 * 1024;
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(60);
/// The number of threads that render pages.
const THREADS: usize = 2;
const PUBLIC_THREADS: usize = 1;
/// The deadline of a page's gRPC call. After it, the page reports that the cluster is not responding.
const CALL_TIMEOUT: Duration = Duration::from_secs(12);

/// The sockets for browsers. Each is `None` unless the settings name its address.
pub struct Sockets {
    staff: Option<TcpListener>,
    public: Option<TcpListener>,
}

impl Sockets {
    pub async fn bind(web: &WebSection) -> Result<Self> {
        Ok(Self {
            staff: bind("web.listen", web.listen).await?,
            public: bind("web.public_listen", web.public_listen).await?,
        })
    }
}

async fn bind(key: &str, address: Option<SocketAddr>) -> Result<Option<TcpListener>> {
    let Some(address) = address else { return Ok(None) };
    TcpListener::bind(address).await.map(Some).with_context(|| format!("{key}: cannot listen at {address}"))
}

/// The tokens that stop the web server and the gRPC server behind it.
pub struct StopTokens {
    /// Stops accepting HTTP requests. Those in progress finish.
    pub pages: CancellationToken,
    /// Stops the in-process gRPC server that the pages call.
    pub services: CancellationToken,
}

/// A handle for waiting until the web servers' threads have finished. Each holds a sender of the channel.
pub struct Pages(mpsc::Receiver<()>);

impl Pages {
    /// Waits until the last HTTP request has finished, but no longer than `timeout`.
    pub async fn drained(mut self, timeout: Duration) {
        if tokio::time::timeout(timeout, self.0.recv()).await.is_err() {
            tracing::warn!("pages did not end in time");
        }
    }
}

/// Periodically checks the certificate that browsers see, and raises or clears its alarm.
pub async fn watch_certificate(web: WebSection, alarms: Arc<Alarms>, stop: CancellationToken) {
    if web.listen.is_none() && web.public_listen.is_none() {
        return;
    }
    let mut poll = tokio::time::interval(CERTIFICATE_POLL_INTERVAL);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = poll.tick() => {}
        }
        let web = web.clone();
        let found = tokio::task::spawn_blocking(move || check_certificates(&web)).await;
        // The check is not expected to panic. If it does, the panic hook has logged it.
        let first = found.unwrap_or_default().into_iter().next();
        alarms.set(kinds::TLS_PAGES_CERTIFICATE, first.map(|finding| finding.text));
    }
}

/// Starts a web server for each socket. Each has its own threads and its own connection to the services, so
/// that the public cannot slow down the staff.
pub fn start(
    settings: &Settings,
    sockets: Sockets,
    services: &Router,
    middleware: &Arc<MiddlewareState>,
    stop: &StopTokens,
) -> Result<Pages> {
    let (running, ends) = mpsc::channel(1);
    let servers = [
        (sockets.staff, server_settings(&settings.web), "pages", THREADS),
        (sockets.public, public_settings(&settings.web), "public", PUBLIC_THREADS),
    ];
    for (socket, web, name, threads) in servers {
        let Some(socket) = socket else { continue };
        let socket = socket.into_std().context("handing the pages' socket over")?;
        let client = client(settings, services.clone(), middleware.clone(), stop.services.clone());
        let (running, stop) = (running.clone(), stop.pages.clone());
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(threads)
            .thread_name(name)
            .enable_all()
            .build()
            .context("starting the threads of the pages")?;
        std::thread::Builder::new()
            .name(format!("{name}-main"))
            .spawn(move || {
                let served = runtime.block_on(async move {
                    let socket = TcpListener::from_std(socket)?;
                    okno_web::serve(web, client, socket, stop.cancelled_owned()).await
                });
                if let Err(error) = served {
                    tracing::error!(%error, "pages are not served any more");
                }
                drop(running);
            })
            .context("starting the thread of the pages")?;
    }
    Ok(Pages(ends))
}

/// Starts an in-process gRPC server for `services`, and returns a client that connects to it in memory.
fn client(
    settings: &Settings,
    services: Router,
    middleware: Arc<MiddlewareState>,
    stop: CancellationToken,
) -> okno_client::Client {
    let identity = Caller::new(&settings.cluster.name, Kind::Web, &settings.node.id.to_string());
    let remote = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let info = Arc::new(ConnectionInfo { remote, caller: Ok(identity) });
    let (opened, incoming) = mpsc::channel::<io::Result<InProcessIo>>(4);
    let server = Server::builder()
        .layer(MiddlewareLayer(middleware))
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .serve_with_incoming_shutdown(services, ReceiverStream::new(incoming), stop.cancelled_owned());
    tokio::spawn(async move {
        if let Err(error) = server.await {
            tracing::error!(%error, "the services for pages ended");
        }
    });
    let connector = tower::service_fn(move |_: http::Uri| {
        let (opened, info) = (opened.clone(), info.clone());
        async move {
            let (client_end, server_end) = duplex(BUFFER_BYTES);
            opened.send(Ok(InProcessIo { stream: server_end, info })).await.map_err(io::Error::other)?;
            Ok::<_, io::Error>(TokioIo::new(client_end))
        }
    });
    let channel = Endpoint::from_static("http://in-process")
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .connect_with_connector_lazy(connector);
    let mut client = okno_client::Settings::new(Vec::new(), okno_client::TlsFiles::default());
    client.deadline = CALL_TIMEOUT;
    okno_client::Client::over(channel, client)
}

/// The server's end of an in-memory gRPC connection.
struct InProcessIo {
    stream: DuplexStream,
    info: Arc<ConnectionInfo>,
}

impl Connected for InProcessIo {
    type ConnectInfo = Arc<ConnectionInfo>;
    fn connect_info(&self) -> Self::ConnectInfo {
        self.info.clone()
    }
}

impl AsyncRead for InProcessIo {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for InProcessIo {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
