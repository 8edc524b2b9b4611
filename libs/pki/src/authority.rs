//! Authorities whose keys we hold: they issue certificates and revocation lists.
//!
//! Invariants: no serial number is used twice (random, 126 bits); every certificate names exactly one identity in its URI SAN.

use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DistinguishedName, DnType, Error,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, RevokedCertParams, SanType,
    SerialNumber,
};
use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};

/// Certificates begin a little in the past: clocks differ.
const BACKDATED: Duration = Duration::from_secs(3_600);

/// What a certificate may be used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Usage {
    /// Presented by a caller.
    Client,
    /// Presented by a listener.
    Server,
    /// Presented by a node to nodes, in both directions.
    Peer,
}

/// A certificate to be issued.
#[derive(Debug, Clone)]
pub struct Wanted<'a> {
    /// Both for people who read it; nothing is decided by them.
    pub organisation: &'a str,
    pub name: &'a str,
    pub usage: Usage,
    /// `okno://<cluster>/<kind>/<id>`.
    pub uri: &'a str,
    /// Names and addresses by which it is dialled.
    pub hosts: &'a [String],
    pub valid: Duration,
}

/// A certificate with its key, both in PEM.
pub struct Issued {
    pub certificate: String,
    pub key: String,
    pub serial: Vec<u8>,
    pub ends: SystemTime,
}

/// A certificate that counts no more.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Revoked {
    pub serial: Vec<u8>,
    pub at: SystemTime,
}

/// An authority with its key.
pub struct Authority {
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Makes an authority that issues to holders and to no further authority.
    pub fn create(organisation: &str, name: &str, valid: Duration) -> Result<Self, Error> {
        let key = KeyPair::generate()?;
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name = subject(organisation, name);
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        parameters.serial_number = Some(serial_number());
        let now = SystemTime::now();
        parameters.not_before = (now - BACKDATED).into();
        parameters.not_after = (now + valid).into();
        let certificate = parameters.self_signed(&key)?.pem();
        Ok(Self { certificate, issuer: Issuer::new(parameters, key) })
    }

    /// From what [`Self::certificate`] and [`Self::key`] gave.
    pub fn open(certificate: &str, key: &str) -> Result<Self, Error> {
        let issuer = Issuer::from_ca_cert_pem(certificate, KeyPair::from_pem(key)?)?;
        Ok(Self { certificate: certificate.to_owned(), issuer })
    }

    /// In PEM.
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// In PEM. Who has it can be anybody.
    pub fn key(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    pub fn issue(&self, wanted: &Wanted<'_>) -> Result<Issued, Error> {
        let key = KeyPair::generate()?;
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name = subject(wanted.organisation, wanted.name);
        parameters.is_ca = IsCa::ExplicitNoCa;
        parameters.use_authority_key_identifier_extension = true;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = match wanted.usage {
            Usage::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
            Usage::Server => vec![ExtendedKeyUsagePurpose::ServerAuth],
            Usage::Peer => vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
        };
        let serial = serial_number();
        parameters.serial_number = Some(serial.clone());
        let now = SystemTime::now();
        let ends = now + wanted.valid;
        parameters.not_before = (now - BACKDATED).into();
        parameters.not_after = ends.into();
        parameters.subject_alt_names.push(SanType::URI(wanted.uri.try_into()?));
        for host in wanted.hosts {
            parameters.subject_alt_names.push(match host.parse::<IpAddr>() {
                Ok(address) => SanType::IpAddress(address),
                Err(_) => SanType::DnsName(host.as_str().try_into()?),
            });
        }
        let certificate = parameters.signed_by(&key, &self.issuer)?.pem();
        Ok(Issued { certificate, key: key.serialize_pem(), serial: serial.to_bytes(), ends })
    }

    /// A revocation list in PEM, current for this time from now. It holds all certificates that were revoked, not only the latest.
    pub fn revocation_list(&self, revoked: &[Revoked], valid: Duration) -> Result<String, Error> {
        let now = SystemTime::now();
        let entry = |one: &Revoked| RevokedCertParams {
            serial_number: SerialNumber::from_slice(&one.serial),
            revocation_time: one.at.into(),
            reason_code: None,
            invalidity_date: None,
        };
        let parameters = CertificateRevocationListParams {
            this_update: (now - BACKDATED).into(),
            next_update: (now + valid).into(),
            crl_number: SerialNumber::from(list_number(now)),
            issuing_distribution_point: None,
            revoked_certs: revoked.iter().map(entry).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        parameters.signed_by(&self.issuer)?.pem()
    }
}

fn subject(organisation: &str, name: &str) -> DistinguishedName {
    let mut subject = DistinguishedName::new();
    subject.push(DnType::OrganizationName, organisation);
    subject.push(DnType::CommonName, name);
    subject
}

/// Random, positive and never shorter than 16 bytes, so that DER neither pads nor trims it.
fn serial_number() -> SerialNumber {
    let mut bytes = *uuid::Uuid::new_v4().as_bytes();
    bytes[0] = (bytes[0] & 0x3f) | 0x40;
    SerialNumber::from_slice(&bytes)
}

/// Lists of one authority are numbered in the order in which they were made: nodes refuse to go back to an older one.
fn list_number(now: SystemTime) -> u64 {
    let since = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}
