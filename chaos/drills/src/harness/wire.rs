//! Raw gRPC calls with pre-encoded bytes, for requests that the client library would not send and for other
//! versions of the API.

use bytes::{Buf, BufMut, Bytes};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::Channel;
use tonic::{Request, Status};

/// A gRPC codec that passes bytes through unchanged.
#[derive(Debug, Clone, Copy)]
pub struct Raw;

impl Codec for Raw {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Raw {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, item: Bytes, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put(item);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        let length = from.remaining();
        Ok(Some(from.copy_to_bytes(length)))
    }
}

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
