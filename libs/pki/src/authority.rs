//! A certificate authority whose private key is available. It issues certificates and revocation lists.
//!
//! Invariants: serial numbers are random and never reused, and every issued certificate names exactly one
//! identity in its URI SAN.

use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DistinguishedName, DnType, Error,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, RevokedCertParams, SanType,
    SerialNumber,
};
use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};

/// How far validity periods are backdated, to tolerate clock skew.
const BACKDATED: Duration = Duration::from_secs(3_600);

/// The allowed use of a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Usage {
    /// TLS client authentication.
    Client,
    /// TLS server authentication.
    Server,
    /// Both client and server authentication, for connections between nodes.
    Peer,
}

/// The parameters of a certificate to issue.
#[derive(Debug, Clone)]
pub struct CertificateSpec<'a> {
    /// The subject's organisation. Like `name`, it is only informational.
    pub organisation: &'a str,
    pub name: &'a str,
    pub usage: Usage,
    /// The holder's identity, as `okno://<cluster>/<kind>/<id>`.
    pub uri: &'a str,
    /// The DNS names and IP addresses at which the holder is reached.
    pub hosts: &'a [String],
    pub valid: Duration,
}

/// A newly issued certificate and its private key, both in PEM.
pub struct Issued {
    pub certificate: String,
    pub key: String,
    pub serial: Vec<u8>,
    pub ends: SystemTime,
}

/// The serial number and revocation time of a revoked certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Revoked {
    pub serial: Vec<u8>,
    pub at: SystemTime,
}

/// A certificate authority with its private key.
pub struct Authority {
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Creates a self-signed authority that can issue only end-entity certificates.
    pub fn create(organisation: &str, name: &str, valid: Duration) -> Result<Self, Error> {
        let key = new_key()?;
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

    /// Loads an authority from the output of [`Self::certificate`] and [`Self::key`].
    pub fn open(certificate: &str, key: &str) -> Result<Self, Error> {
        let issuer = Issuer::from_ca_cert_pem(certificate, KeyPair::from_pem(key)?)?;
        Ok(Self { certificate: certificate.to_owned(), issuer })
    }

    /// Returns the authority's certificate in PEM.
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// Returns the authority's private key in PEM. Anyone who has it can impersonate any identity.
    pub fn key(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    pub fn issue(&self, spec: &CertificateSpec<'_>) -> Result<Issued, Error> {
        let key = new_key()?;
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name = subject(spec.organisation, spec.name);
        parameters.is_ca = IsCa::ExplicitNoCa;
        parameters.use_authority_key_identifier_extension = true;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = match spec.usage {
            Usage::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
            Usage::Server => vec![ExtendedKeyUsagePurpose::ServerAuth],
            Usage::Peer => vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
        };
        let serial = serial_number();
        parameters.serial_number = Some(serial.clone());
        let now = SystemTime::now();
        let ends = now + spec.valid;
        parameters.not_before = (now - BACKDATED).into();
        parameters.not_after = ends.into();
        parameters.subject_alt_names.push(SanType::URI(spec.uri.try_into()?));
        for host in spec.hosts {
            parameters.subject_alt_names.push(match host.parse::<IpAddr>() {
                Ok(address) => SanType::IpAddress(address),
                Err(_) => SanType::DnsName(host.as_str().try_into()?),
            });
        }
        let certificate = parameters.signed_by(&key, &self.issuer)?.pem();
        Ok(Issued { certificate, key: key.serialize_pem(), serial: serial.to_bytes(), ends })
    }

    /// Issues a revocation list in PEM that is valid for `valid` from now. `revoked` must list all revoked
    /// certificates, not only the new ones.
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

/// Generates a random, positive serial number of exactly 16 bytes, which DER neither pads nor trims.
fn serial_number() -> SerialNumber {
    let mut bytes = *uuid::Uuid::new_v4().as_bytes();
    bytes[0] = (bytes[0] & 0x3f) | 0x40;
    SerialNumber::from_slice(&bytes)
}

/// Derives a revocation list's number from the time. The numbers must increase, because nodes refuse to go
/// back to an older list.
fn list_number(now: SystemTime) -> u64 {
    let since = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Generates a P-256 key. The manual's commands verify a node's signatures with SHA-256, whatever rcgen's default is.
fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}
