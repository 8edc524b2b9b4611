//! Runs the handlers, middleware and sessions of `okno-api` over an office's replica.

use super::{methods, security_log::Records, upload::STATUS_ADDRESS};
use anyhow::Context as _;
use arc_swap::ArcSwap;
use futures::{FutureExt, future::BoxFuture};
use http::{HeaderValue, Request, Response};
use okno_api::{
    access::{self, Listener},
    backend::Backend,
    failure::{Failure, Language},
    features::{
        files::{self, store::Shelf},
        forms::renderer::Press,
        workstations::{
            self, Leases,
            attendance::{self, Attendance},
        },
    },
    middleware::{Front, FrontLayer, FrontState, until},
    offline::{
        file_notes::Papers,
        handle::{Shared, sure},
    },
    platform::{Platform, line_needed},
    rpc::{Router, Routes},
    sessions::Sessions,
    settings::ClientsSection,
    tokens::Tokens,
    web::settings::WebSection,
};
use okno_cluster::NodePhase;
use okno_infra::{
    identity::{Caller, Kind},
    metrics::MethodFigures,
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
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;
use tonic::{Status, body::Body};
use tower::{Layer, Service};

/// The limit on board and queue streams. Like the limit on workstations below, it is many times what one
/// office needs.
const WATCHES_MAX: usize = 256;
const WORKSTATIONS_MAX: usize = 256;
/// The node id that an office server reports in its responses. No real node has it.
const NO_NODE: u64 = 0;
const NOT_HERE: &str = "NO_LEADER";
/// The interval between purges of old notes about files that the cluster already has.
const FORGET_EVERY: Duration = Duration::from_secs(3_600);

/// The arguments of [`Services::start`].
pub struct Parts {
    pub shared: Arc<Shared>,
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
/// Unless the route is [`Route::Here`], calls are declined with a response that [`not_here`] recognizes, and
/// open streams end with the same error. The exceptions are reads of pending files, the catalogue and the
/// directory, which are also served while online. Cloning is cheap.
#[derive(Clone)]
pub struct Services {
    pub(super) shared: Arc<Shared>,
    pub(super) backend: Arc<Backend>,
    pub(super) papers: Arc<Papers>,
    pub(super) records: Arc<Records>,
    front: Front<Router>,
    router: Router,
    caller: Caller,
}

/// Returns true if [`Services`] declined the call without any effect, because the office is not working
/// offline.
pub fn not_here(response: &Response<Body>) -> bool {
    Status::from_header_map(response.headers()).is_some_and(|status| {
        status.code() == tonic::Code::Unavailable && okno_client::read_error(&status).reason() == NOT_HERE
    })
}

fn elsewhere() -> Failure {
    Failure::not_applied(NOT_HERE, Duration::from_millis(50), "the office does not work alone now")
}

impl Services {
    /// Starts the services. It needs a multi-threaded runtime, and blocks while it reads the stored notes.
    pub fn start(parts: Parts) -> anyhow::Result<Self> {
        let Parts { shared, cluster, data_dir, files_key, web, registry, stop } = parts;
        let clients = ClientsSection::default();
        let papers = Arc::new(Papers::open(shared.notes()));
        let (records, security) = Records::open(&shared).context("starting the security log")?;
        let store = Files::open(&data_dir, files_key).context("opening the folder of files")?;
        let shelf =
            Shelf::in_office(data_dir, store, papers.clone()).context("starting the threads of files")?;
        // Receipts print the address of the cluster's pages, not of this server's.
        let press = Press::new(&[]);
        let address = sure(shared.notes().get(STATUS_ADDRESS.0, STATUS_ADDRESS.1)).unwrap_or_default();
        press.set_status_address(String::from_utf8_lossy(&address).into_owned());
        let backend = Arc::new(Backend {
            node_id: NO_NODE,
            started_at: std::time::SystemTime::now(),
            // Positions in the replica and in the cluster are unrelated. A random id makes each side reject
            // the other's tokens as stale.
            tokens: Tokens::new(uuid::Uuid::new_v4()),
            platform: Platform::Office(shared.clone()),
            query: shared.query().clone(),
            security: security.clone(),
            record_reads: true,
            notices: Arc::default(),
            leases: Leases::new(clients.workstation_lease, WORKSTATIONS_MAX),
            press,
            boards: Default::default(),
            files: Arc::new(shelf),
            easel: Default::default(),
            signer: None,
            watches: Arc::new(Semaphore::new(WATCHES_MAX)),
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
        let router = routes.finish(tonic::service::Routes::default());
        let state = FrontState {
            listener: Listener::Clients,
            deadline_default: clients.deadline_default,
            message_bytes_max,
            phase: watch::channel(NodePhase::Serving).1,
            security,
            figures: MethodFigures::register(&registry, access::methods())?,
            served_by: HeaderValue::from(NO_NODE),
            leader: ArcSwap::from_pointee(None),
            intake: Arc::default(),
            traces: Arc::default(),
            sessions: Some(sessions),
        };
        let services = Self {
            caller: Caller::of(&cluster, Kind::Web, &format!("office.{}", shared.code())),
            front: FrontLayer(Arc::new(state)).layer(router.clone()),
            router,
            shared,
            backend,
            papers,
            records,
        };
        services.keep();
        Ok(services)
    }

    /// Spawns the background tasks, which run until the program stops.
    fn keep(&self) {
        let (backend, attendance) = (&self.backend, Arc::new(Attendance::default()));
        tokio::spawn(workstations::sweep(backend.clone()));
        tokio::spawn(attendance::tell(backend.clone(), attendance.clone()));
        tokio::spawn(attendance::keep(backend.clone(), attendance));
        tokio::spawn(
            backend
                .stop
                .clone()
                .run_until_cancelled_owned(files::store::keep_in_office(backend.files.clone())),
        );
        let (shared, own) = (self.shared.clone(), backend.clone());
        tokio::spawn(backend.stop.clone().run_until_cancelled_owned(async move {
            loop {
                shared.spell_over(shared.spell()).await;
                // The cached boards follow the journal of the offline period, which no longer exists.
                own.boards.forget();
            }
        }));
        let (papers, own) = (self.papers.clone(), backend.clone());
        tokio::spawn(backend.stop.clone().run_until_cancelled_owned(async move {
            loop {
                let (papers, now_ms) = (papers.clone(), own.platform.now_ms());
                // A panic has already been logged.
                let _ = own.files.blocking(move || papers.forget_old(now_ms)).await;
                tokio::time::sleep(FORGET_EVERY).await;
            }
        }));
    }

    /// Returns the number of files not yet uploaded to the cluster.
    pub fn files_waiting(&self) -> u64 {
        self.papers.count() as u64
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
        let language = Language::of_header(
            request.headers().get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes),
        );
        let refused = move |failure: Failure| Ok(failure.status(language).into_http());
        let (shared, path) = (self.shared.clone(), request.uri().path());
        // Read the offline period before the route, so that a period that ends in between is detected.
        let (spell, route) = (shared.spell(), shared.route());
        let near = methods::reads_a_file(path) || (methods::reads_the_world(path) && shared.is_ready());
        if route != Route::Here && !(near && route == Route::Cluster) {
            return std::future::ready(refused(elsewhere())).boxed();
        }
        // A method that nodes do not know either is left for the middleware to reject.
        let rule = access::find(path).map(|place| &access::RULES[place]);
        if rule.is_some() && !self.router.serves(path) {
            return std::future::ready(refused(line_needed())).boxed();
        }
        let from = request.extensions().get::<Arc<ConnectionInfo>>();
        let remote = from.map_or(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), |connection| connection.remote);
        request.extensions_mut().insert(Arc::new(ConnectionInfo { remote, caller: Ok(self.caller.clone()) }));
        let answer = self.front.call(request);
        async move {
            let response = answer.await?;
            let failed = response.headers().contains_key("grpc-status");
            let Some(rule) = rule else { return Ok(response) };
            if near {
                // Defer to the cluster: the file may have just been uploaded, or the replica may lag.
                let gone = failed && shared.route() == Route::Cluster;
                return if gone { refused(elsewhere()) } else { Ok(response) };
            }
            // Reconnecting rewrites the replica, and the read may have seen a partial rewrite.
            if rule.class.is_none() && (shared.route() != Route::Here || shared.spell() != spell) {
                return refused(elsewhere());
            }
            if !rule.stream || failed {
                return Ok(response);
            }
            let over = async move {
                shared.spell_over(spell).await;
                elsewhere()
            };
            Ok(response.map(|inner| until(inner, over, language)))
        }
        .boxed()
    }
}
