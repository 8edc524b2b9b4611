//! Runs the benchmark against etcd for comparison: puts of 1 KB and linearizable gets, with the same
//! connection code and certificates.
//!
//! The message types declare only the fields of etcd's `rpc.proto` (API v3) that the benchmark uses.

use super::{
    OPERATION_TIMEOUT,
    link::{Link, Server, framed},
};
use crate::{cli::Failure, sample};
use bytes::Bytes;
use okno_client::{Class, Effect, TlsFiles};
use rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, ServerName, pem::PemObject},
};
use std::{io, sync::Arc, time::Duration};
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

/// The size of a value, which is about that of Okno's command.
const VALUE_BYTES: usize = 1_024;

/// Encodes etcd's `PutRequest` or, with an empty value, its `RangeRequest`, which is linearizable by default.
#[derive(Clone, prost::Message)]
struct KeyValue {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

#[derive(Clone, prost::Message)]
struct RangeResponse {
    #[prost(int64, tag = "4")]
    count: i64,
}

#[derive(Clone, prost::Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

#[derive(Clone, prost::Message)]
struct ResponseHeader {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

/// An etcd member's client address, with the TLS configuration for connecting to it.
#[derive(Clone)]
pub struct Member {
    pub address: String,
    tls: TlsConnector,
}

impl Member {
    pub async fn connect(&self) -> io::Result<TlsStream<TcpStream>> {
        let host = self.address.rsplit_once(':').map_or("", |(host, _)| host).trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let tcp = TcpStream::connect(&self.address).await?;
        tcp.set_nodelay(true)?;
        self.tls.connect(name, tcp).await
    }
}

/// Connects to the etcd members at `addresses`. Returns them with the index of their leader.
pub async fn members(addresses: &[String], files: &TlsFiles) -> Result<(Vec<Server>, usize), Failure> {
    let usage_error = |error: &dyn std::fmt::Display| Failure::Usage(format!("--etcd: {error}"));
    let ours = files.load()?;
    let mut roots = RootCertStore::empty();
    let authorities = CertificateDer::pem_file_iter(&files.ca).map_err(|error| usage_error(&error))?;
    roots.add_parsable_certificates(authorities.flatten());
    // Allow TLS 1.2: Okno nodes use only TLS 1.3, but Debian's etcd supports at most 1.2.
    let mut config = ClientConfig::builder_with_provider(ours.crypto_provider().clone())
        .with_safe_default_protocol_versions()
        .map_err(|error| usage_error(&error))?
        .with_root_certificates(roots)
        .with_client_cert_resolver(ours.client_auth_cert_resolver);
    config.alpn_protocols = ours.alpn_protocols;
    let tls = TlsConnector::from(Arc::new(config));
    let (mut members, mut leader) = (Vec::new(), None);
    for (index, address) in addresses.iter().enumerate() {
        let member = Server::Etcd(Member { address: address.clone(), tls: tls.clone() });
        let link = Link::new(member.clone()).map_err(|error| usage_error(&error))?;
        link.connect().await.map_err(|error| Failure::Broken(format!("{address}: {error}")))?;
        let status =
            link.send("/etcdserverpb.Maintenance/Status", Effect::Reads, framed(&[], &()), OPERATION_TIMEOUT);
        let leads = |status: StatusResponse| status.header.is_some_and(|own| own.member_id == status.leader);
        if status.await.is_ok_and(leads) {
            leader = Some(index);
        }
        members.push(member);
    }
    // Require a leader, because writes sent to followers would make the comparison unfair.
    Ok((members, leader.ok_or_else(|| Failure::Broken("no member of etcd leads".to_owned()))?))
}

pub async fn put(link: &Link, key: &str, timeout: Duration) -> Result<(), Class> {
    let pair = KeyValue {
        key: key.to_owned().into(),
        value: Bytes::from_static(sample::prose(VALUE_BYTES).as_bytes()),
    };
    link.send("/etcdserverpb.KV/Put", Effect::Mutates, framed(&[], &pair), timeout).await
}

/// Reads a key. A missing key counts as a refusal.
pub async fn get(link: &Link, key: &str, timeout: Duration) -> Result<(), Class> {
    let range = KeyValue { key: key.to_owned().into(), value: Bytes::new() };
    let found: RangeResponse =
        link.send("/etcdserverpb.KV/Range", Effect::Reads, framed(&[], &range), timeout).await?;
    if found.count == 1 { Ok(()) } else { Err(Class::Refused) }
}
