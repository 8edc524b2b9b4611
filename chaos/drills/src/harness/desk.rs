//! A test client with shorthand methods for common calls. Errors are returned as the client library's
//! [`CallError`].

use crate::harness::cluster::{DevFile, NodeEntry, Pair};
use crate::harness::people;
use okno_client::{
    Answer, Call, CallError, CallOptions, Client, Connector, Settings, TlsFiles, pager::Pager, v1 as proto,
};
use proto::advance_case_request::Step;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};
use tonic::transport::Channel;

/// The call deadline, longer than any outage that a test causes on purpose.
pub const CALL_WITHIN: Duration = Duration::from_secs(40);
const STATUS_WITHIN: Duration = Duration::from_secs(2);

/// How far the running cluster's clocks are ahead of this process's clock, in milliseconds.
static AHEAD_MS: AtomicU64 = AtomicU64::new(0);

pub(super) fn set_ahead(ahead: Duration) {
    AHEAD_MS.store(u64::try_from(ahead.as_millis()).expect("days, not ages"), Ordering::Relaxed);
}

/// Returns the current time according to the cluster's clocks.
pub fn now() -> SystemTime {
    SystemTime::now() + Duration::from_millis(AHEAD_MS.load(Ordering::Relaxed))
}

/// Returns a new request id based on the cluster's time. The cluster derives an id's age from it and refuses
/// old ids.
pub fn request_id() -> uuid::Uuid {
    let since = now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    uuid::Uuid::new_v7(uuid::Timestamp::from_unix(uuid::NoContext, since.as_secs(), since.subsec_nanos()))
}

/// Sets a missing request id from the cluster's time if that is ahead, since the client library would use
/// this process's time.
fn stamped<C: Call>(mut request: C) -> C {
    if AHEAD_MS.load(Ordering::Relaxed) > 0
        && let Some(meta) = request.request_meta()
        && meta.request_id.is_empty()
    {
        meta.request_id = request_id().to_string();
    }
    request
}

#[derive(Debug, Clone)]
pub struct Desk {
    pub client: Client,
}

impl Desk {
    pub fn connect<'a>(file: &DevFile, pair: &Pair, nodes: impl Iterator<Item = &'a NodeEntry>) -> Self {
        Self::at(&file.cluster, tls(file, pair), nodes.map(|node| node.clients.to_string()).collect())
    }

    /// Creates a client for arbitrary endpoints that serve the named cluster.
    pub fn at(cluster: &str, tls: TlsFiles, endpoints: Vec<String>) -> Self {
        let mut settings = Settings::new(endpoints, tls);
        cluster.clone_into(&mut settings.cluster);
        settings.deadline = CALL_WITHIN;
        // Request English messages, because tests compare them with English text.
        settings.language = Some("en".into());
        Self { client: Client::new(settings).expect("certificates of a development cluster are readable") }
    }

    /// Makes a call, retrying until it succeeds, is refused, or reaches its deadline.
    pub async fn call<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        Ok(self.client.call(stamped(request)).await?.response)
    }

    /// Makes a call with a single attempt.
    pub async fn once<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        let options = CallOptions { once: true, ..CallOptions::default() };
        Ok(self.client.call_with(stamped(request), options).await?.response)
    }

    /// Like [`Desk::call`], but also returns the number of attempts.
    pub async fn answer<C: Call>(&self, request: C) -> Result<Answer<C::Response>, CallError> {
        self.client.call(stamped(request)).await
    }

    pub async fn status(&self) -> Result<proto::GetStatusResponse, CallError> {
        let options = CallOptions { deadline: Some(STATUS_WITHIN), once: true, ..CallOptions::default() };
        Ok(self.client.call_with(proto::GetStatusRequest {}, options).await?.response)
    }

    pub async fn load_catalogue(
        &self,
        files: &[proto::CatalogueFile],
    ) -> Result<proto::LoadCatalogueResponse, CallError> {
        self.call(proto::LoadCatalogueRequest { meta: None, files: files.to_vec(), confirm: false }).await
    }

    /// Opens a case in the quiet office.
    pub async fn open(&self, visitor: u32) -> Result<String, CallError> {
        Ok(self.call(open(people::QUIET_OFFICE, visitor)).await?.case_id)
    }

    pub async fn add(&self, case: &str, reference: &str) -> Result<u32, CallError> {
        Ok(self.call(document(case, reference)).await?.document_number)
    }

    pub async fn step(&self, case: &str, step: Step) -> Result<proto::AdvanceCaseResponse, CallError> {
        self.call(advance(case, step)).await
    }

    /// Reads a case linearizably.
    pub async fn case(&self, case: &str) -> Result<proto::Case, CallError> {
        let response = self.call(proto::GetCaseRequest { read: None, case_id: case.into() }).await?;
        Ok(response.case.expect("a case was found"))
    }

    /// Reads a case from the called node's own store, along with the node and index that served the read.
    pub async fn case_local(&self, case: &str) -> Result<(proto::ReadMeta, proto::Case), CallError> {
        let response = self.call(proto::GetCaseRequest { read: local(), case_id: case.into() }).await?;
        Ok((
            response.meta.expect("a read says where it was served"),
            response.case.expect("a case was found"),
        ))
    }

    pub async fn take_ticket(&self, office: &str, service: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::TakeTicketRequest {
            office: office.into(),
            purpose: proto::VisitPurpose::Apply.into(),
            service: service.into(),
            ..proto::TakeTicketRequest::default()
        };
        Ok(self.call(request).await?.ticket.expect("a ticket"))
    }

    pub async fn call_next(&self, office: &str, window: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::CallNextRequest {
            office: office.into(),
            window: window.into(),
            ..proto::CallNextRequest::default()
        };
        Ok(self.call(request).await?.ticket.expect("a ticket"))
    }

    pub async fn begin(&self, ticket: &proto::Ticket, window: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::BeginServiceRequest {
            office: ticket.office.clone(),
            ticket: Some(reference(ticket)),
            window: window.into(),
            ..proto::BeginServiceRequest::default()
        };
        Ok(self.call(request).await?.ticket.expect("a ticket"))
    }

    pub async fn finish(&self, ticket: &proto::Ticket, window: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::FinishServiceRequest {
            office: ticket.office.clone(),
            ticket: Some(reference(ticket)),
            window: window.into(),
            ..proto::FinishServiceRequest::default()
        };
        Ok(self.call(request).await?.ticket.expect("a ticket"))
    }

    pub async fn tickets(&self, office: &str) -> Result<Vec<proto::Ticket>, CallError> {
        let request = proto::ListTicketsRequest {
            office: office.into(),
            page_size: 500,
            ..proto::ListTicketsRequest::default()
        };
        Pager::new(request).all(|request| self.call(request)).await
    }
}

pub fn tls(file: &DevFile, pair: &Pair) -> TlsFiles {
    TlsFiles {
        ca: file.authorities["clients"].certificate.clone(),
        cert: pair.certificate.clone(),
        key: pair.key.clone(),
    }
}

/// Opens a raw gRPC channel to one node, for requests that the client library would not send.
pub fn channel(file: &DevFile, pair: &Pair, node: &NodeEntry) -> Channel {
    channel_to(file, tls(file, pair), node.clients)
}

/// Like [`channel`], but for any address and certificates.
pub fn channel_to(file: &DevFile, files: TlsFiles, address: std::net::SocketAddr) -> Channel {
    let connector = Connector::new(&address.to_string(), Arc::new(files), &file.cluster)
        .expect("certificates of a development cluster are readable");
    // Use the http scheme because the connector provides TLS. With https, tonic would add its own.
    tonic::transport::Endpoint::from_shared(format!("http://{address}"))
        .expect("an address")
        .connect_with_connector_lazy(connector)
}

pub fn local() -> Option<proto::ReadOptions> {
    Some(proto::ReadOptions { consistency: proto::Consistency::Local.into(), resume_token: String::new() })
}

pub fn reference(ticket: &proto::Ticket) -> proto::TicketRef {
    proto::TicketRef { day: ticket.day.clone(), number: ticket.number.clone() }
}

/// Builds request metadata with an explicit id and attempt number, for deliberately repeated calls.
pub fn meta(request_id: uuid::Uuid, attempt: u32) -> Option<proto::RequestMeta> {
    Some(proto::RequestMeta { request_id: request_id.to_string(), attempt, ..Default::default() })
}

pub fn open(office: &str, visitor: u32) -> proto::OpenCaseRequest {
    proto::OpenCaseRequest {
        office: office.into(),
        service: people::SERVICE.into(),
        applicants: vec![people::visitor(visitor)],
        ..proto::OpenCaseRequest::default()
    }
}

pub fn document(case: &str, document_reference: &str) -> proto::AddDocumentRequest {
    proto::AddDocumentRequest {
        case_id: case.into(),
        kind: "other".into(),
        form: proto::DocumentForm::Copy.into(),
        sheets: 1,
        reference: document_reference.into(),
        ..proto::AddDocumentRequest::default()
    }
}

pub fn advance(case: &str, step: Step) -> proto::AdvanceCaseRequest {
    proto::AdvanceCaseRequest {
        case_id: case.into(),
        step: Some(step),
        ..proto::AdvanceCaseRequest::default()
    }
}
