//! Mutual TLS 1.3 for clients and for peers, each under its own authority.
//!
//! Code map: `material` files → checked certificates and lists · `side` what is in force now, and taking over new files ·
//! `sides` both, as the settings name them · `connection` an accepted connection that can be closed from outside ·
//! `listener` the accept loop · `presented` whose certificate was refused · `callers` whose certificates end soon ·
//! `connector` the way out to peers · `watch` noticing changed files. Whom authorities and revocation lists vouch for is
//! judged in `okno_certificates`.
//!
//! Why not tonic's own TLS: it knows neither revocation lists nor a reload. Why no session tickets: a resumed
//! session is not verified again, so a revoked certificate would live on in its ticket.

mod callers;
mod connection;
mod connector;
mod listener;
mod material;
mod presented;
mod settings;
mod side;
#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;
mod watch;

pub use callers::{Callers, Met};
pub use connection::{ConnectionInfo, TlsIo};
pub use connector::PeerDialer;
pub use listener::{ListenerBounds, ListenerFigures, accept};
pub use material::{Finding, Material, TlsError};
pub use settings::TlsSection;
pub use side::{Reload, Side};
pub use watch::watch;

/// HTTP/2 is the only protocol on these ports.
const ALPN: &[u8] = b"h2";
