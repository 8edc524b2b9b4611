//! Calls without their message types, so that the retry loop and tonic's machinery are compiled once instead of once for each
//! method in each calling crate.

use okno_proto::{
    calls::{Call, Effect, Hints},
    v1::RequestMeta,
};
use prost::{
    DecodeError, Message as _,
    bytes::{Buf, BufMut, Bytes},
};
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
};

/// The constants of a [`Call`].
#[derive(Debug, Clone, Copy)]
pub struct Method {
    pub path: &'static str,
    pub effect: Effect,
    /// True if the response is small enough to share a stream with others.
    pub small_response: bool,
}

/// A request and the place for its response.
pub trait Exchange: Send + Sync {
    fn request_meta(&mut self) -> Option<&mut RequestMeta>;
    fn encoded_len(&self) -> usize;
    fn encode(&self) -> Vec<u8>;
    /// Decodes and stores the response.
    fn accept(&mut self, response: Bytes) -> Result<Hints, DecodeError>;
}

pub(crate) struct Typed<C: Call> {
    pub request: C,
    pub response: C::Response,
}

impl<C: Call> Exchange for Typed<C> {
    fn request_meta(&mut self) -> Option<&mut RequestMeta> {
        self.request.request_meta()
    }

    fn encoded_len(&self) -> usize {
        self.request.encoded_len()
    }

    fn encode(&self) -> Vec<u8> {
        self.request.encode_to_vec()
    }

    fn accept(&mut self, response: Bytes) -> Result<Hints, DecodeError> {
        self.response = C::Response::decode(response)?;
        Ok(C::hints(&self.response))
    }
}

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
