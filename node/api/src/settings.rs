//! The section `[clients]`: the limits of the gRPC listener for clients. An office server uses its defaults.

use okno_infra::tls::TlsSection;
use okno_settings::{ByteSize, at_least, between, section};
use std::{net::SocketAddr, time::Duration};

section! {
    /// The listener for clients.
    pub struct ClientsSection {
        /// Where it listens.
        listen: SocketAddr = SocketAddr::from(([0, 0, 0, 0], 7400));
        /// host:port clients reach this node at; `listen` if empty.
        advertise: String = String::new();
        tls: TlsSection = TlsSection::default();
        /// Connections beyond this are closed at once.
        connections_max: usize = 4_096, at_least(1);
        /// Handshakes at a time: they are the expensive part of a connection and come before authentication.
        handshakes_max: usize = 64, at_least(1);
        /// A handshake that takes longer is cut off.
        handshake_timeout: Duration = Duration::from_secs(5);
        /// A connection is asked to end after this, so that new certificates reach every client.
        connection_age_max: Duration = Duration::from_secs(3_600);
        /// HTTP/2 streams of one connection at a time.
        streams_per_connection_max: u32 = 256;
        /// A request larger than this is refused.
        message_size_max: ByteSize = ByteSize::mib(1), between(ByteSize::kib(64), ByteSize::mib(16));
        /// For calls that carry no deadline.
        deadline_default: Duration = Duration::from_secs(15);
        /// Watch streams at a time, over all clients.
        watches_max: usize = 2_048;
        /// Attached workstations at a time.
        workstations_max: usize = 8_192;
        /// A workstation is lost when nothing was heard of it for this long.
        workstation_lease: Duration = Duration::from_secs(15),
            // The leader needs the rest of the 30 s (R-R1).
            between(Duration::from_secs(1), Duration::from_secs(25))
                .because("an unattended window is marked within 30 s");
    }
}
