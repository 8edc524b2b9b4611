//! The methods of `okno.v1` as types. `build.rs` generates the implementations from the contract, so a handler's request type
//! determines its path, its response type and its streaming mode.

use crate::call::ReadCall;
use okno_domain::method::Method;
use okno_proto::v1;
use uuid::Uuid;

/// A message that may name cases. The audit trail takes the cases of a call from its messages.
pub trait NamesCases {
    /// Adds the ids in all fields named `case_id` or `case`, at any depth.
    fn cases(&self, _found: &mut Vec<Uuid>) {}
}

impl NamesCases for String {
    fn cases(&self, found: &mut Vec<Uuid>) {
        found.extend(Uuid::try_parse(self.trim()).ok());
    }
}

/// A gRPC method, identified by its request message.
pub trait Rpc: prost::Message + NamesCases + Default + 'static {
    const METHOD: &'static Method;
    /// The HTTP/2 path, such as `/okno.v1.CaseService/GetCase`.
    const PATH: &'static str = Self::METHOD.path;
    type Response: prost::Message + NamesCases + 'static;
    /// The form in which the handler takes the call `C`: a [`ReadCall`] if the request has `ReadOptions`.
    type Call<C>: From<C>;
}

/// A method with one request and one response.
pub trait Unary: Rpc {}

/// A method with one request and a stream of responses.
pub trait ServerStream: Rpc {}

/// A method with a stream in each direction.
pub trait Duplex: Rpc {}

/// A unary method that changes state. Its request carries the request id that makes retries safe.
pub trait Write: Unary {
    /// Removes the metadata from the request. The request hash covers the rest, which is equal in all attempts.
    fn take_meta(&mut self) -> Option<v1::RequestMeta>;
}

include!(concat!(env!("OUT_DIR"), "/methods.rs"));
