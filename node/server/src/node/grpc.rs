//! The node's two gRPC servers: one for the other members, and one for clients.

use super::{Node, monitors::report_health};
use crate::features::operations::http::Ops;
use anyhow::{Result, ensure};
use okno_api::{
    blobs,
    features::proofs,
    middleware::{
        MiddlewareLayer, MiddlewareState, multiplex::MultiplexLayer, office_proxy::OfficeProxyLayer,
    },
    node_backend::NodeBackend,
    rpc::{self, Routes},
    trail,
};
use okno_cluster::PeerService;
use okno_infra::tls::{self, ListenerLimits, ListenerMetrics};
use std::{sync::Arc, time::Duration};
use tokio::net::TcpListener;
use tonic::transport::Server;

/// The HTTP/2 window of a client stream. It is large enough that small calls never wait for flow control.
const STREAM_WINDOW_BYTES: u32 = 1024 * 1024;
const CONNECTION_WINDOW_BYTES: u32 = 4 * 1024 * 1024;

/// The maximum size of a call's metadata, which holds only a few names and a trace context.
const HEADERS_BYTES_MAX: u32 = 16 * 1024;

impl Node {
    pub(super) fn serve_peers(
        &self,
        socket: TcpListener,
        service: PeerService,
        backend: &Arc<NodeBackend>,
        middleware: Arc<MiddlewareState>,
        stats: &Arc<ListenerMetrics>,
    ) {
        let _spawn_on_peer_threads = self.peer_threads.enter();
        if let Err(error) = tls::retransmit_steadily(&socket) {
            tracing::warn!(%error, "the links from peers keep the default timers of TCP");
        }
        let limits = ListenerLimits {
            // Each member needs two connection slots, because its old connection may still be closing.
            connections_max: 64,
            handshakes_max: 16,
            handshake_timeout: self.settings.peers.handshake_timeout,
        };
        let incoming = tls::accept(
            socket,
            self.sides.peers.clone(),
            limits,
            stats.clone(),
            self.close_peer_port.clone(),
        );
        // Log entries are streamed, so the windows are large enough to avoid waiting for a round trip.
        let window = 8 * 1024 * 1024;
        let server = Server::builder()
            .layer(MiddlewareLayer(middleware))
            .initial_stream_window_size(window)
            .initial_connection_window_size(window)
            // Each HTTP/2 frame costs the sender a system call, and the default of 16 KiB holds ten commits.
            .max_frame_size(256 * 1024)
            .max_connection_age(self.settings.peers.connection_age_max)
            .http2_keepalive_interval(Some(Duration::from_secs(5)))
            .http2_keepalive_timeout(Some(Duration::from_secs(5)))
            .add_service(service)
            .add_service(blobs::peer_service(backend.clone()))
            .add_service(trail::peer_service(self.trail.clone()))
            .serve_with_incoming_shutdown(incoming, self.stop_peers.clone().cancelled_owned());
        self.tasks.spawn(async move {
            if let Err(error) = server.await {
                tracing::error!(%error, "the peers' listener ended");
            }
        });
    }

    pub(super) async fn serve_clients(
        &self,
        socket: TcpListener,
        backend: &Arc<NodeBackend>,
        ops: &Arc<Ops>,
        (multiplex, middleware): (MultiplexLayer, Arc<MiddlewareState>),
        stats: &Arc<ListenerMetrics>,
    ) -> Result<rpc::Router> {
        let clients = &self.settings.clients;
        let limits = ListenerLimits {
            connections_max: clients.connections_max,
            handshakes_max: clients.handshakes_max,
            handshake_timeout: clients.handshake_timeout,
        };
        let incoming =
            tls::accept(socket, self.sides.clients.clone(), limits, stats.clone(), self.stop_clients.clone());
        let (reporter, health) = tonic_health::server::health_reporter();
        self.tasks.spawn(report_health(ops.clone(), reporter, self.stop.clone()));
        let reflection = || {
            let mut builder = tonic_reflection::server::Builder::configure()
                .register_encoded_file_descriptor_set(okno_proto::FILE_DESCRIPTOR_SET)
                .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
                .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET);
            // This is the client port, so reflection omits the peer services.
            for name in rpc::service_names().chain(["grpc.health.v1.Health"]) {
                builder = builder.with_service_name(name);
            }
            builder
        };
        let message_bytes_max = usize::try_from(clients.message_size_max.as_u64()).unwrap_or(usize::MAX);
        let (reflection_v1, reflection_v1alpha) = (reflection().build_v1()?, reflection().build_v1alpha()?);
        let mut routes = Routes::new(backend.shared(), message_bytes_max);
        let sessions = middleware.sessions.as_ref().expect("clients have sessions");
        okno_api::features::routes(&mut routes, sessions, &self.settings.web);
        okno_api::features::access::routes(&mut routes, ops.callers.clone());
        okno_api::features::offices::link::routes(&mut routes, self.offices.clone());
        proofs::routes(&mut routes, self.notary.clone());
        crate::features::backups::routes(
            &mut routes,
            self.backups.clone(),
            self.may_back_up.clone(),
            message_bytes_max,
        );
        crate::features::operations::routes(&mut routes, ops, self.home.clone());
        let missing = routes.misrouted();
        ensure!(missing.is_empty(), "these methods have no handler: {missing:?}");
        let services = routes.finish(
            tonic::service::Routes::new(health).add_service(reflection_v1).add_service(reflection_v1alpha),
        );
        let server = Server::builder()
            .layer(multiplex)
            .layer(OfficeProxyLayer { middleware: middleware.clone(), servers: self.offices.clone() })
            .layer(MiddlewareLayer(middleware))
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_concurrent_streams(clients.streams_per_connection_max)
            .http2_max_header_list_size(HEADERS_BYTES_MAX)
            .max_connection_age(clients.connection_age_max)
            .http2_keepalive_interval(Some(Duration::from_secs(20)))
            .http2_keepalive_timeout(Some(Duration::from_secs(10)))
            .serve_with_incoming_shutdown(
                services.clone(),
                incoming,
                self.stop_clients.clone().cancelled_owned(),
            );
        self.tasks.spawn(async move {
            if let Err(error) = server.await {
                tracing::error!(%error, "the clients' listener ended");
            }
        });
        Ok(services)
    }
}
