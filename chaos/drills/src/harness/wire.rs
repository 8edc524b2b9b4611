//! Raw gRPC calls with pre-encoded bytes, for requests that the client library would not send and for other
//! versions of the API.

pub use okno_client::erased::Raw;

use bytes::Bytes;
use tonic::transport::Channel;
use tonic::{Request, Status};

/// Makes a call and returns up to `at_most` encoded responses: one for a unary method, or those received from
/// a stream.
pub async fn answers(
    channel: Channel,
    path: &str,
    request: Vec<u8>,
    at_most: usize,
) -> Result<Vec<Bytes>, Status> {
    let path = http::uri::PathAndQuery::try_from(path)
        .map_err(|error| Status::internal(format!("{path}: {error}")))?;
    let mut grpc = tonic::client::Grpc::new(channel);
    grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
    // On the wire, a unary response is a stream of one message.
    let mut stream = grpc.server_streaming(Request::new(Bytes::from(request)), path, Raw).await?.into_inner();
    let mut answers = Vec::new();
    while answers.len() < at_most
        && let Some(answer) = stream.message().await?
    {
        answers.push(answer);
    }
    Ok(answers)
}
