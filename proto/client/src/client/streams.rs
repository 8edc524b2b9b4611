//! The client's streaming calls. They are opened once, and whoever reads them decides when to open them again.

use super::{Client, Settings, not_sent, read_error, timed_out};
use crate::{error::CallError, resumable::SILENCE_MAX};
use http::uri::PathAndQuery;
use okno_proto::{
    calls::Hints,
    v1::{
        AttachConnectorRequest, AttachConnectorResponse, AttachRequest, AttachResponse, CreateBackupRequest,
        CreateBackupResponse, GetSupportDataRequest, GetSupportDataResponse, WatchNoticesRequest,
        WatchNoticesResponse, WatchQueueRequest, WatchQueueResponse,
    },
};
use std::time::Duration;
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;

impl Client {
    /// Opens a server stream at one endpoint; no retries. Returns the endpoint's index with it.
    pub(crate) async fn server_stream<Q, R>(
        &self,
        endpoint: Option<usize>,
        path: &'static str,
        request: Q,
    ) -> Result<(usize, Streaming<R>), (usize, Status)>
    where
        Q: prost::Message + 'static,
        R: prost::Message + Default + 'static,
    {
        let index = endpoint.unwrap_or_else(|| self.pick());
        let mut message = Request::new(request);
        self.add_metadata(message.metadata_mut());
        let mut grpc = self.grpc(index);
        let call = async {
            grpc.ready().await.map_err(|error| not_sent(&error.to_string()))?;
            grpc.server_streaming(message, PathAndQuery::from_static(path), ProstCodec::<Q, R>::default())
                .await
        };
        // A lone endpoint may be nginx, which holds back the headers until the first message.
        let Settings { attempt_timeout, deadline, ref endpoints, .. } = *self.settings();
        let lone = if endpoints.len() == 1 { deadline.min(SILENCE_MAX) } else { Duration::ZERO };
        self.opened(index, attempt_timeout.max(lone), call)
            .await
            .map(|stream| (index, stream))
            .map_err(|status| (index, status))
    }

    /// Waits for a stream to open, and fails over to another endpoint if it does not.
    async fn opened<R>(
        &self,
        index: usize,
        within: Duration,
        call: impl Future<Output = Result<Response<Streaming<R>>, Status>>,
    ) -> Result<Streaming<R>, Status> {
        match tokio::time::timeout(within, call).await.unwrap_or_else(|_| Err(timed_out())) {
            Ok(response) => {
                self.learn(index, response.metadata(), Hints::default());
                Ok(response.into_inner())
            }
            Err(status) => {
                self.fail_over(index, &status);
                Err(status)
            }
        }
    }

    /// Streams cluster notices from the given endpoint, or from any that responds if it is `None`.
    pub async fn watch_notices(
        &self,
        endpoint: Option<usize>,
    ) -> Result<Streaming<WatchNoticesResponse>, CallError> {
        self.server_stream(endpoint, "/okno.v1.ClusterService/WatchNotices", WatchNoticesRequest {})
            .await
            .map(|(_, stream)| stream)
            .map_err(|(_, status)| read_error(&status))
    }

    /// Streams the ticket events of an office in the format of the universal interface (R-Q13), either as an
    /// export or live. To resume, call again with the last resume token.
    pub async fn watch_queue(
        &self,
        endpoint: Option<usize>,
        request: WatchQueueRequest,
    ) -> Result<Streaming<WatchQueueResponse>, CallError> {
        self.server_stream(endpoint, "/okno.v1.QueueService/WatchQueue", request)
            .await
            .map(|(_, stream)| stream)
            .map_err(|(_, status)| read_error(&status))
    }

    /// Streams a node's diagnostic data for support staff, in parts.
    pub async fn support_data(
        &self,
        endpoint: usize,
    ) -> Result<Streaming<GetSupportDataResponse>, CallError> {
        let path = "/okno.v1.OperationsService/GetSupportData";
        self.server_stream(Some(endpoint), path, GetSupportDataRequest {})
            .await
            .map(|(_, stream)| stream)
            .map_err(|(_, status)| read_error(&status))
    }

    /// Starts a backup on the given node (or any that responds) and streams its progress, then the result.
    /// Disconnecting does not cancel the backup.
    pub async fn create_backup(
        &self,
        endpoint: Option<usize>,
    ) -> Result<Streaming<CreateBackupResponse>, CallError> {
        self.server_stream(endpoint, "/okno.v1.BackupService/CreateBackup", CreateBackupRequest {})
            .await
            .map(|(_, stream)| stream)
            .map_err(|(_, status)| read_error(&status))
    }

    /// Attaches a workstation to the given node (or any that responds). The client sends heartbeats and
    /// receives leases and notices.
    pub async fn attach<S>(
        &self,
        endpoint: Option<usize>,
        outbound: S,
    ) -> Result<Streaming<AttachResponse>, CallError>
    where
        S: futures::Stream<Item = AttachRequest> + Send + 'static,
    {
        self.bidi_stream(endpoint, "/okno.v1.WorkstationService/Attach", outbound).await
    }

    /// Attaches a connector to the given node (or any that responds). The client receives messages and sends
    /// verdicts.
    pub async fn attach_connector<S>(
        &self,
        endpoint: Option<usize>,
        outbound: S,
    ) -> Result<Streaming<AttachConnectorResponse>, CallError>
    where
        S: futures::Stream<Item = AttachConnectorRequest> + Send + 'static,
    {
        self.bidi_stream(endpoint, "/okno.v1.Connectors/AttachConnector", outbound).await
    }

    /// Opens a bidirectional stream.
    async fn bidi_stream<U, D, S>(
        &self,
        endpoint: Option<usize>,
        path: &'static str,
        outbound: S,
    ) -> Result<Streaming<D>, CallError>
    where
        U: prost::Message + 'static,
        D: prost::Message + Default + 'static,
        S: futures::Stream<Item = U> + Send + 'static,
    {
        let index = endpoint.unwrap_or_else(|| self.pick());
        let mut message = Request::new(outbound);
        self.add_metadata(message.metadata_mut());
        let mut grpc = self.grpc(index);
        let path = PathAndQuery::from_static(path);
        let call = async {
            grpc.ready().await.map_err(|error| not_sent(&error.to_string()))?;
            grpc.streaming(message, path, ProstCodec::<U, D>::default()).await
        };
        self.opened(index, self.settings().attempt_timeout, call).await.map_err(|status| read_error(&status))
    }
}
