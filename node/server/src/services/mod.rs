//! The gRPC services of `okno.v1`: one file each. They translate and ask. The domain decides, the cluster orders.

mod accounts;
mod applicant_notices;
mod applicants;
pub mod backend;
mod backups;
pub mod board;
mod bookings;
mod cases;
mod catalogue;
mod channels;
mod cluster;
mod complaints;
mod connector_streams;
mod connectors;
mod correspondence;
mod desk;
mod directory;
mod drafts;
mod exchanges;
mod files;
mod forms;
pub mod ground;
mod guides;
pub mod hand_out;
mod handover;
mod later;
mod marks;
pub(crate) mod members;
pub mod notices;
mod office_line;
mod offices;
mod operations;
mod paging;
pub mod pictures;
mod places;
mod prints;
mod publication;
mod queue;
mod queue_stream;
mod reader;
mod registers;
pub mod reports;
mod returns;
mod scans;
mod scope;
mod signatures;
mod signs;
mod telephone;
mod transfers;
mod tries;
mod watch;
pub mod workstations;

use crate::{observability::http::Ops, sessions::Sessions};
use backend::Backend;
use futures::future::BoxFuture;
use okno_proto::v1;
use okno_storage::snapshot::RocksHome;
use std::{
    collections::BTreeSet,
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
};
use tonic::{body::Body, service::Routes};

/// The services of the clients' listener. Nearly all calls are for cases and queues; they are dispatched here, because
/// a router would cost more than a look at the path.
#[derive(Clone)]
pub struct ClientServices {
    cases: v1::case_service_server::CaseServiceServer<cases::Cases>,
    queues: v1::queue_service_server::QueueServiceServer<queue::Queues>,
    others: Routes,
}

impl tower::Service<http::Request<Body>> for ClientServices {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        // Always ready: the bounds are those of the listener and the runtime.
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let path = request.uri().path();
        if path.starts_with("/okno.v1.CaseService/") {
            self.cases.call(request)
        } else if path.starts_with("/okno.v1.QueueService/") {
            self.queues.call(request)
        } else {
            Box::pin(self.others.call(request))
        }
    }
}

macro_rules! server {
    ($bytes_max:expr, $module:ident :: $Server:ident, $service:expr) => {
        v1::$module::$Server::new($service)
            .max_decoding_message_size($bytes_max)
            .max_encoding_message_size(RESPONSE_BYTES_MAX)
    };
}

/// All services of the clients' listener, with the sessions of accounts and the settings for them, and the bound on messages; `more` adds what is not of `okno.v1`.
pub fn services(
    backend: &Arc<Backend>,
    ops: &Arc<Ops>,
    home: Option<&Arc<RocksHome>>,
    backups: Option<Arc<crate::keepers::backups::Backups>>,
    sessions: (&Arc<Sessions>, &crate::settings::WebSection),
    message_bytes_max: usize,
    more: impl FnOnce(Routes) -> Routes,
) -> ClientServices {
    let tries = applicants::receipt_tries();
    let of_a_member = |routes: Routes| {
        let routes = routes
            .add_service(server!(
                message_bytes_max,
                cluster_service_server::ClusterServiceServer,
                cluster::Clusters::new(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                operations_service_server::OperationsServiceServer,
                operations::Operations::new(backend.clone(), ops.clone(), home.cloned())
            ))
            .add_service(server!(
                message_bytes_max,
                trouble_service_server::TroubleServiceServer,
                signs::Troubles::new(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                register_service_server::RegisterServiceServer,
                registers::Registers(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                complaint_service_server::ComplaintServiceServer,
                complaints::Complaints(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                report_service_server::ReportServiceServer,
                reports::Reports(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                applicant_service_server::ApplicantServiceServer,
                applicants::Applicants { backend: backend.clone(), tries: tries.clone() }
            ))
            .add_service(server!(
                message_bytes_max,
                mark_service_server::MarkServiceServer,
                marks::Marks { backend: backend.clone(), tries }
            ))
            .add_service(server!(
                message_bytes_max,
                telephone_service_server::TelephoneServiceServer,
                telephone::Telephone::new(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                publication_service_server::PublicationServiceServer,
                publication::Publication(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                connectors_server::ConnectorsServer,
                connectors::ConnectorCalls(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                channel_service_server::ChannelServiceServer,
                channels::Channels(backend.clone())
            ))
            .add_service(server!(
                message_bytes_max,
                backup_service_server::BackupServiceServer,
                backups::BackupCalls {
                    backend: backend.clone(),
                    backups,
                    returns: Arc::new(returns::Returns::new(message_bytes_max))
                }
            ));
        more(routes)
    };
    of_desks(backend, sessions, message_bytes_max, of_a_member)
}

/// The services that desks, kiosks and boards work with, in a node and in an office; `more` adds the others.
pub(crate) fn of_desks(
    backend: &Arc<Backend>,
    sessions: (&Arc<Sessions>, &crate::settings::WebSection),
    message_bytes_max: usize,
    more: impl FnOnce(Routes) -> Routes,
) -> ClientServices {
    let accounts = accounts::Accounts::new(backend.clone(), sessions.0.clone(), sessions.1.session_idle);
    let others = Routes::default()
        .add_service(server!(
            message_bytes_max,
            catalogue_service_server::CatalogueServiceServer,
            catalogue::Catalogues(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            signature_service_server::SignatureServiceServer,
            signatures::Signatures(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            scan_service_server::ScanServiceServer,
            scans::Scans(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            directory_service_server::DirectoryServiceServer,
            directory::Directories(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            esia_service_server::EsiaServiceServer,
            accounts::esia::EsiaCalls::beside(&accounts, sessions.1)
        ))
        .add_service(server!(message_bytes_max, account_service_server::AccountServiceServer, accounts))
        .add_service(server!(
            message_bytes_max,
            picture_service_server::PictureServiceServer,
            pictures::Pictures(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            file_service_server::FileServiceServer,
            files::FileCalls(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            form_service_server::FormServiceServer,
            forms::Forms(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            handover_service_server::HandoverServiceServer,
            handover::Handovers(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            draft_service_server::DraftServiceServer,
            drafts::Drafts(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            correspondence_service_server::CorrespondenceServiceServer,
            correspondence::Correspondence(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            guide_service_server::GuideServiceServer,
            guides::Guides(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            workstation_service_server::WorkstationServiceServer,
            workstations::Workstations(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            notice_service_server::NoticeServiceServer,
            applicant_notices::ApplicantNotices(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            desk_service_server::DeskServiceServer,
            desk::Desk(backend.clone())
        ))
        .add_service(server!(
            message_bytes_max,
            exchange_service_server::ExchangeServiceServer,
            exchanges::Exchanges(backend.clone())
        ));
    ClientServices {
        cases: server!(
            message_bytes_max,
            case_service_server::CaseServiceServer,
            cases::Cases(backend.clone())
        ),
        queues: server!(
            message_bytes_max,
            queue_service_server::QueueServiceServer,
            queue::Queues(backend.clone())
        ),
        others: more(others).prepare(),
    }
}

/// Adds the services for and about offices' machines. Only a node of the cluster has them.
pub fn with_offices(
    routes: Routes,
    backend: &Arc<Backend>,
    machines: &Arc<crate::machines::Machines>,
    message_bytes_max: usize,
) -> Routes {
    let line = office_line::OfficeLine { backend: backend.clone(), machines: machines.clone() };
    let offices = v1::office_service_server::OfficeServiceServer::new(offices::Offices(backend.clone()))
        .max_decoding_message_size(message_bytes_max)
        .max_encoding_message_size(RESPONSE_BYTES_MAX);
    routes.add_service(offices).add_service(
        v1::office_line_service_server::OfficeLineServiceServer::new(line)
            .max_decoding_message_size(office_line::REQUEST_BYTES_MAX)
            .max_encoding_message_size(RESPONSE_BYTES_MAX),
    )
}

/// A page of 200 cases of ordinary size stays far below; a response beyond it is a fault of ours.
const RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// For health checks and reflection.
pub fn service_names() -> impl Iterator<Item = &'static str> {
    let services = crate::access::RULES.iter().filter_map(|rule| rule.method.split('/').nth(1));
    let own: BTreeSet<_> = services.filter(|service| service.starts_with("okno.v1.")).collect();
    own.into_iter()
}
