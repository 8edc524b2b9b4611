//! Mutual TLS 1.3 for clients and for peers. Each of these two sides has its own listener and certificate
//! authority, and reloads its certificate files without a restart. `okno_pki` validates certificates against
//! the authorities and revocation lists.
//!
//! tonic's own TLS is not used, because it supports neither revocation lists nor reloading. Session tickets
//! are disabled, because a resumed session is not verified again and a revoked certificate would remain
//! usable through its ticket.

mod callers;
mod connection;
mod connector;
mod listener;
mod material;
mod peer_sockets;
mod rejected;
mod settings;
mod side;
#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;
mod watch;

pub use callers::{Callers, SeenCertificate};
pub use connection::{ConnectionInfo, TlsIo};
pub use connector::PeerDialer;
pub use listener::{ListenerLimits, ListenerMetrics, accept};
pub use material::{Finding, Material, TlsError};
pub use peer_sockets::retransmit_steadily;
pub use settings::TlsSection;
pub use side::{Reload, Side};
pub use watch::watch;

/// The ALPN protocol id of HTTP/2, the only protocol on these ports.
const ALPN: &[u8] = b"h2";
