//! The HTTP/1.1 client of all Okno programs: hyper-util's client with rustls, time-outs and an optional [`Proxy`].
//!
//! A [`Client`] talks to one server. It sends a request at most once: it does not retry, follow redirects or read proxy
//! settings from the environment. Its [`Error`] says whether the request was not sent or whether its outcome is unknown.

mod client;
mod connect;
mod proxy;

pub use client::{Body, Client, Options, Pool};
pub use connect::tls_config;
pub use proxy::Proxy;

use std::{
    io::ErrorKind,
    net::{IpAddr, Ipv6Addr},
    time::Duration,
};

/// Returns the address under which a client is counted. An IPv6 client is counted by its /64 network, because
/// a household has a whole one.
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
        address @ IpAddr::V4(_) => address,
    }
}

/// The reason why there is no complete response. The messages contain no addresses, credentials or contents.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The request was not sent, because it is invalid.
    #[error("invalid request: {0}")]
    Request(String),
    /// The request was not sent, because no connection was established.
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// The outcome is unknown: the response did not arrive in time.
    #[error("no response within {0:?}")]
    Timeout(Duration),
    /// The outcome is unknown: the connection broke, or the response is not HTTP.
    #[error("{0}")]
    Broken(String),
    /// The server responded, but the body exceeds the limit.
    #[error("the response has more than {0} bytes")]
    TooLarge(usize),
}

/// The reason why no connection was established. The server has received no part of the request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    #[error("{0}")]
    Tcp(ErrorKind),
    #[error("no connection within {0:?}")]
    Timeout(Duration),
    #[error("{0}")]
    Tls(String),
    #[error("the proxy is unreachable: {0}")]
    ProxyUnreachable(ErrorKind),
    #[error("the proxy requires valid credentials (HTTP 407)")]
    ProxyCredentials,
    #[error(
        "the proxy did not open a tunnel: it rejects the credentials, forbids CONNECT to this host and port, or \
         cannot reach the server"
    )]
    ProxyRefused,
}
