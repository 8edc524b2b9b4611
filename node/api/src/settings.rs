//! The section `[clients]`: the limits of the gRPC listener for clients. An office server uses its defaults.

use okno_infra::tls::TlsSection;
use okno_settings::{ByteSize, at_least, between, section};
use std::{net::SocketAddr, time::Duration};

section! {
    /// The gRPC listener for clients.
    pub struct ClientsSection {
        /// The address and port to listen on.
        listen: SocketAddr = SocketAddr::from(([0, 0, 0, 0], 7400));
        /// The host:port at which clients reach this node. If empty, `listen` is used.
        advertise: String = String::new();
        tls: TlsSection = TlsSection::default();
        earlier: EarlierSection = EarlierSection::default();
        /// The maximum number of open connections. Further connections are closed at once. A certificate with
        /// 32 connections gets another one only while it has fewer than remain free.
        connections_max: usize = 4_096, at_least(1);
        /// The maximum number of TLS handshakes that the node computes at once; others wait for their turn. Handshakes
        /// are expensive and happen before the client is authenticated.
        handshakes_max: usize = 64, at_least(1);
        /// The time limit for a TLS handshake.
        handshake_timeout: Duration = Duration::from_secs(5);
        /// The age at which a client is asked to reconnect, so that renewed certificates reach every client.
        connection_age_max: Duration = Duration::from_secs(3_600);
        /// The maximum number of concurrent HTTP/2 streams on one connection.
        streams_per_connection_max: u32 = 256;
        /// The maximum size of a request. Larger requests are refused.
        message_size_max: ByteSize = ByteSize::mib(1), between(ByteSize::kib(64), ByteSize::mib(16));
        /// The deadline for calls that do not set their own.
        deadline_default: Duration = Duration::from_secs(15);
        /// The maximum number of open watch streams, across all clients. A caller gets another one only while it
        /// has fewer than remain free.
        watches_max: usize = 2_048;
        /// The maximum number of attached workstations.
        workstations_max: usize = 8_192;
        /// A workstation is considered lost after it has been silent for this long.
        workstation_lease: Duration = Duration::from_secs(15),
            // The leader needs the rest of the 30 s (R-R1).
            between(Duration::from_secs(1), Duration::from_secs(25))
                .because("an unattended window is marked within 30 s");
    }
}

section! {
    /// The behaviour of earlier versions, for programs that were written against them.
    pub struct EarlierSection {
        /// Treats every `CorrectApplicants` as `complete`, so that it clears the fields that it leaves unset. A program
        /// of version 0.1 then erases the fields that it does not know.
        complete_corrections: bool = false;
        /// Lets `LoadCatalogue` load a risky calendar without `confirm`. `oknoctl` and the pages still ask.
        unconfirmed_calendars: bool = false;
        /// Reports invalid fields as version 0.3.0 did: by their short names, in English, and in a status of up to 6,500 bytes.
        /// A proxy then needs a buffer of 8 KiB for headers.
        short_field_names: bool = false;
        /// Lets `ListScans` list a nameless file in place of those that a system may not download, so that its download is
        /// refused as in version 0.3.0.
        list_withheld_files: bool = false;
        /// Gives a system that calls `ListCases` without a filter only the cases that it has opened, as version 0.3.0 did.
        list_only_own_cases: bool = false;
        /// Lets `WatchQueue` send a booking only when its conflict appears or clears, as version 0.3.0 did.
        watch_only_booking_conflicts: bool = false;
        /// Counts an outside queue's events at their arrival, and keeps its ticket numbers off the boards, as version 0.3.0 did.
        /// An id that arrives again on that day or the next is a repeat.
        outside_events_at_arrival: bool = false;
    }
}
