//! A type-erased protobuf codec. All unary methods share it, so tonic's call machinery is compiled once and not once per method.

use bytes::{Buf, Bytes};
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
};

/// A response message of any type.
pub trait AnyMessage: Send {
    fn encode_into(&self, buffer: &mut EncodeBuf<'_>) -> Result<(), prost::EncodeError>;
    fn to_bytes(&self) -> Bytes;
}

impl<M: prost::Message> AnyMessage for M {
    fn encode_into(&self, buffer: &mut EncodeBuf<'_>) -> Result<(), prost::EncodeError> {
        self.encode(buffer)
    }

    fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }
}

/// Passes a request on as undecoded bytes, and encodes any response.
#[derive(Clone, Copy)]
pub struct ErasedCodec;

impl Codec for ErasedCodec {
    type Encode = Box<dyn AnyMessage>;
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

impl Encoder for ErasedCodec {
    type Item = Box<dyn AnyMessage>;
    type Error = Status;

    fn encode(&mut self, item: Self::Item, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        item.encode_into(buffer).map_err(|error| Status::internal(error.to_string()))
    }
}

impl Decoder for ErasedCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
