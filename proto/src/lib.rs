//! Okno's wire contracts, compiled from the files under `okno/`: `okno.v1` for clients and `okno.peer.v1`
//! between nodes. Also parses `host:port` addresses. This crate contains no business logic; it holds the
//! definitions that both sides of a connection share.

/// The generated modules, named after their protobuf packages.
pub mod okno {
    /// The public API for clients.
    #[allow(clippy::doc_lazy_continuation, clippy::large_enum_variant, clippy::result_large_err)]
    pub mod v1 {
        tonic::include_proto!("okno.v1");
    }
    /// The stream that carries concurrent calls of the public API.
    pub mod multiplex {
        /// The path of the stream's method.
        pub const PATH: &str = "/okno.multiplex.v1.MultiplexService/Call";

        #[allow(clippy::doc_lazy_continuation, clippy::large_enum_variant, clippy::result_large_err)]
        pub mod v1 {
            tonic::include_proto!("okno.multiplex.v1");
        }
    }
    /// The internal protocol between nodes.
    pub mod peer {
        #[allow(clippy::doc_lazy_continuation, clippy::large_enum_variant, clippy::result_large_err)]
        pub mod v1 {
            tonic::include_proto!("okno.peer.v1");
        }
    }
}

pub mod address;
pub mod calls;
pub mod fields;

pub use okno::{multiplex, peer, v1};

/// The encoded descriptors of all contracts, including comments. Used for server reflection and for
/// converting messages to and from JSON.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/okno.bin"));

/// The gRPC metadata keys and error constants shared by clients and servers.
pub mod metadata {
    /// Response metadata and trailer: the decimal node id of the leader.
    pub const LEADER: &str = "okno-leader";
    /// Response metadata and trailer: the decimal id of the node that served the call.
    pub const SERVED_BY: &str = "okno-served-by";
    /// Request metadata from a web server: the session of the user on whose behalf it calls.
    pub const SESSION: &str = "okno-session";
    /// Request metadata from a web server: the browser's address.
    pub const ADDRESS: &str = "okno-address";
    /// Request metadata from an office server: the credential proving that it is the office's active server.
    pub const PASS: &str = "okno-pass";
    /// Response metadata for an office server: the highest log index of the commands that the call issued, in
    /// decimal.
    pub const APPLIED: &str = "okno-applied";
    /// Response metadata of a promoted standby: the id of the cluster that it replaces. A client repeats it in its
    /// requests, and that cluster then refuses them.
    pub const REPLACES: &str = "okno-replaces";
    /// Response metadata: present if the node offers this caller the stream of `okno.multiplex.v1`.
    pub const MULTIPLEX: &str = "okno-multiplex";
    /// Domain of `google.rpc.ErrorInfo`.
    pub const ERROR_DOMAIN: &str = "okno";
    /// The reason code of an error after which the call may or may not have taken effect.
    pub const OUTCOME_UNKNOWN: &str = "OUTCOME_UNKNOWN";
}
