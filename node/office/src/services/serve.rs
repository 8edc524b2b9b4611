//! Runs the handlers, middleware and sessions of `okno-api` over an office's replica.

use super::{security_log::EventBuffer, upload::STATUS_ADDRESS};
use anyhow::Context as _;
use arc_swap::ArcSwap;
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderValue, Request, Response};
use okno_api::{
    access::{self, Listener},
    backend::Backend,
    blobs::{self, BlobStore},
    failure::{Failure, Language},
    features::{
        forms::renderer::FormRenderer,
        workstations::{
            self, Leases,
            attendance::{self, Attendance},
        },
    },
    middleware::{Middleware, MiddlewareLayer, MiddlewareState, until},
    offline::{
        file_notes::FileNotes,
        handle::{OfficeHandle, or_exit},
    },
    platform::{Platform, link_needed},
    rpc::{Router, Routes},
    sessions::Sessions,
    settings::ClientsSection,
    tokens::Tokens,
    web::settings::WebSection,
};
use okno_cluster::NodePhase;
use okno_domain::method;
use okno_infra::{
    identity::{Caller, Kind},
    metrics::MethodMetrics,
    tls::ConnectionInfo,
};
use okno_runtime::office::Route;
use okno_storage::files::{Files, Key};
use std::{
    convert::Infallible,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tonic::{Status, body::Body};
use tower::{Layer, Service};

/// The limit on board and queue streams. Like the limit on workstations below, it is many times what one
/// office needs.
const WATCHES_MAX: usize = 256;
const WORKSTATIONS_MAX: usize = 256;
/// The node id that an office server reports in its responses. No real node has it.
const NO_NODE: u64 = 0;
const DECLINED_REASON: &str = "NO_LEADER";
/// The interval between purges of old notes about files that the cluster already has.
const PURGE_INTERVAL: Duration = Duration::from_secs(3_600);

/// The arguments of [`Services::start`].
pub struct ServicesConfig {
    pub shared: Arc<OfficeHandle>,
    /// The cluster's name.
    pub cluster: String,
    /// The data directory. Files are stored in a subdirectory.
    pub data_dir: PathBuf,
    /// The key that encrypts stored files. It is never written to disk.
    pub files_key: Key,
    pub web: WebSection,
    /// The registry that receives the call metrics.
    pub registry: prometheus::Registry,
    /// Cancelling this token ends all streams and background tasks.
    pub stop: CancellationToken,
}

/// The local gRPC services. They offer the API that a node's pages use, and treat every call as coming from
/// `web/office.<code>`.
///
/// Unless the route is [`Route::Local`], calls are declined with a response that [`is_declined`] recognizes, and
/// open streams end with the same error. The exceptions are reads of pending files, the catalogue and the
/// directory, which are also served while online. Cloning is cheap.
#[derive(Clone)]
pub struct Services {
    pub(super) shared: Arc<OfficeHandle>,
    pub(super) backend: Arc<Backend>,
    pub(super) pending_files: Arc<FileNotes>,
    pub(super) events: Arc<EventBuffer>,
    middleware: Middleware<Router>,
    router: Router,
    caller: Caller,
}

/// Returns true if [`Services`] declined the call without any effect, because the office is not working
/// offline.
pub fn is_declined(response: &Response<Body>) -> bool {
    Status::from_header_map(response.headers()).is_some_and(|status| {
        status.code() == tonic::Code::Unavailable
            && okno_client::read_error(&status).reason() == DECLINED_REASON
    })
}

fn declined() -> Failure {
    Failure::not_applied(DECLINED_REASON, Duration::from_millis(50), "the office does not work alone now")
}

impl Services {
    /// Starts the services. It needs a multi-threaded runtime, and blocks while it reads the stored notes.
    pub fn start(config: ServicesConfig) -> anyhow::Result<Self> {
        let ServicesConfig { shared, cluster, data_dir, files_key, web, registry, stop } = config;
        let clients = ClientsSection::default();
        let pending_files = Arc::new(FileNotes::open(shared.notes()));
        let (events, security) = EventBuffer::open(&shared).context("starting the security log")?;
        let store = Files::open(&data_dir, files_key).context("opening the folder of files")?;
        let blobs = BlobStore::in_office(data_dir, store, pending_files.clone())
            .context("starting the threads of files")?;
        // Receipts print the address of the cluster's pages, not of this server's.
        let forms = FormRenderer::new(&[]);
        let address = or_exit(shared.notes().get(STATUS_ADDRESS.0, STATUS_ADDRESS.1)).unwrap_or_default();
        forms.set_status_address(String::from_utf8_lossy(&address).into_owned());
        let backend = Arc::new(Backend {
            node_id: NO_NODE,
            started_at: std::time::SystemTime::now(),
            // Positions in the replica and in the cluster are unrelated. A random id makes each side reject
            // the other's tokens as stale.
            tokens: Tokens::new(uuid::Uuid::new_v4()),
            platform: Platform::Office(shared.clone()),
            query: shared.query().clone(),
            security: security.clone(),
            notices: Arc::default(),
            door: Arc::default(),
            leases: Leases::new(clients.workstation_lease, WORKSTATIONS_MAX),
            form_renderer: forms,
            boards: Default::default(),
            earlier: clients.earlier.clone(),
            openers: Default::default(),
            files: Arc::new(blobs),
            page_renderer: Default::default(),
            signer: None,
            watches: okno_infra::shares::Shares::new(WATCHES_MAX, 1),
            connection_watches: okno_infra::shares::Shares::of_each(WATCHES_MAX),
            stop: stop.clone(),
        });
        let sessions = Arc::new(Sessions::new(
            backend.platform.clone(),
            backend.query.clone(),
            web.second_factor_roles(),
        ));
        let message_bytes_max = clients.message_size_max.as_u64();
        let mut routes =
            Routes::new(backend.clone(), usize::try_from(message_bytes_max).unwrap_or(usize::MAX));
        okno_api::features::routes(&mut routes, &sessions, &web);
        let misrouted = routes.misrouted();
        anyhow::ensure!(misrouted.is_empty(), "the registry routes these methods otherwise: {misrouted:?}");
        let router = routes.finish(tonic::service::Routes::default());
        let state = MiddlewareState {
            listener: Listener::Clients,
            deadline_default: clients.deadline_default,
            message_bytes_max,
            phase: watch::channel(NodePhase::Serving).1,
            security: access::recorder::Recorder::new(security, true),
            metrics: MethodMetrics::register(&registry, access::methods())?,
            served_by: HeaderValue::from(NO_NODE),
            site: Default::default(),
            leader: ArcSwap::from_pointee(None),
            intake: Arc::default(),
            door: Some(backend.door.clone()),
            traces: Arc::default(),
            sessions: Some(sessions),
            refused_connectors: Default::default(),
        };
        let services = Self {
            caller: Caller::new(&cluster, Kind::Web, &format!("office.{}", shared.code())),
            middleware: MiddlewareLayer(Arc::new(state)).layer(router.clone()),
            router,
            shared,
            backend,
            pending_files,
            events,
        };
        services.spawn_tasks();
        Ok(services)
    }

    /// Spawns the background tasks, which run until the program stops.
    fn spawn_tasks(&self) {
        let (backend, attendance) = (&self.backend, Arc::new(Attendance::default()));
        // An office server has no alarms of duties.
        tokio::spawn(workstations::sweep(backend.clone(), || {}));
        tokio::spawn(attendance::report_leases(backend.clone(), attendance.clone(), || {}));
        tokio::spawn(attendance::run_ledger(backend.clone(), attendance, || {}));
        tokio::spawn(backend.stop.clone().run_until_cancelled_owned(blobs::run_in_office(backend.clone())));
        let (shared, own) = (self.shared.clone(), backend.clone());
        tokio::spawn(backend.stop.clone().run_until_cancelled_owned(async move {
            loop {
                shared.offline_period_over(shared.offline_period()).await;
                // The cached boards follow the journal of the offline period, which no longer exists.
                own.boards.clear();
            }
        }));
        let (pending_files, own) = (self.pending_files.clone(), backend.clone());
        tokio::spawn(backend.stop.clone().run_until_cancelled_owned(async move {
            loop {
                let (pending_files, now_ms) = (pending_files.clone(), own.platform.now_ms());
                // A panic has already been logged.
                let _ = own.files.blocking(move || pending_files.forget_old(now_ms)).await;
                tokio::time::sleep(PURGE_INTERVAL).await;
            }
        }));
    }

    /// Returns the number of files not yet uploaded to the cluster.
    pub fn pending_file_count(&self) -> u64 {
        self.pending_files.count() as u64
    }
}

impl Service<Request<Body>> for Services {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let language = Language::from_header(
            request.headers().get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes),
        );
        let refused = move |failure: Failure| Ok(failure.status(language).into_http());
        let (shared, path) = (self.shared.clone(), request.uri().path());
        // Read the offline period before the route, so that a period that ends in between is detected.
        let (period, route) = (shared.offline_period(), shared.route());
        let routing = method::Routing::of(path);
        let local_read = routing == method::Routing::PendingFile
            || (routing == method::Routing::Replica && shared.is_ready());
        if route != Route::Local && !(local_read && route == Route::Cluster) {
            return std::future::ready(refused(declined())).boxed();
        }
        // A method that nodes do not know either is left for the middleware to reject.
        let rule = access::find(path).map(|index| &access::RULES[index]);
        if rule.is_some() && !self.router.serves(path) {
            return std::future::ready(refused(link_needed())).boxed();
        }
        let from = request.extensions().get::<Arc<ConnectionInfo>>();
        let remote = from.map_or(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), |connection| connection.remote);
        request.extensions_mut().insert(Arc::new(ConnectionInfo { remote, caller: Ok(self.caller.clone()) }));
        let future = self.middleware.call(request);
        async move {
            let response = future.await?;
            let failed = response.headers().contains_key("grpc-status");
            let Some(rule) = rule else { return Ok(response) };
            if local_read {
                // If a local read fails while online, decline it so that the cluster answers. The file may
                // have just been uploaded and deleted here, or the replica may lag.
                let gone = failed && shared.route() == Route::Cluster;
                return if gone { refused(declined()) } else { Ok(response) };
            }
            // Reconnecting rewrites the replica, and the read may have seen a partial rewrite.
            if rule.class.is_none() && (shared.route() != Route::Local || shared.offline_period() != period) {
                return refused(declined());
            }
            if !rule.stream || failed {
                return Ok(response);
            }
            let over = async move {
                shared.offline_period_over(period).await;
                declined()
            };
            Ok(response.map(|inner| until(inner, over, language)))
        }
        .boxed()
    }
}
