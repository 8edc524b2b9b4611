//! What the holder of a certificate should know before others refuse it.

use crate::{
    facts::{Validity, moment, name_of, parse},
    trust::{Purpose, Trust},
};
use rustls::{CertificateError, Error, sign::CertifiedKey};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use std::{
    fmt,
    path::{Path, PathBuf},
    time::Duration,
};
use x509_parser::extensions::GeneralName;

/// Something that is wrong, or soon will be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remark {
    /// Others refuse it now; else it is to be looked at.
    pub fault: bool,
    /// What is wrong, what follows, and the way out; goes behind the name of the file.
    pub text: String,
    /// The file, where it is not the one that was asked about.
    pub path: Option<PathBuf>,
}

impl Remark {
    pub fn fault(text: impl Into<String>) -> Self {
        Self { fault: true, text: text.into(), path: None }
    }

    pub fn warning(text: impl Into<String>) -> Self {
        Self { fault: false, ..Self::fault(text) }
    }

    #[must_use]
    pub fn of(self, path: &Path) -> Self {
        Self { path: Some(path.to_owned()), ..self }
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path {
            Some(path) => write!(f, "{} {}", path.display(), self.text),
            None => f.write_str(&self.text),
        }
    }
}

/// Who presents a certificate.
#[derive(Debug, Clone, Copy)]
pub enum Role<'a> {
    /// A caller.
    Client,
    /// A listener that is dialled by these names or addresses.
    Server { hosts: &'a [String] },
    /// A member, to members that accept the same authorities.
    Peer { trust: &'a Trust },
}

/// What others will find wrong with a certificate, and whether it ends soon. The first of `chain` is the holder's.
pub fn remarks(chain: &[CertificateDer<'_>], role: Role<'_>, now: i64) -> Vec<Remark> {
    let Some((leaf, rest)) = chain.split_first() else { return Vec::new() };
    let Some(parsed) = parse(leaf) else { return vec![Remark::fault("cannot be read")] };
    let mut remarks = Vec::new();
    let validity = Validity::of(leaf);
    let past = validity.and_then(|validity| validity.fault(now));
    let counts = past.is_none();
    if let Some(past) = past {
        remarks.push(Remark::fault(format!("{past}: nobody accepts it; have a new one issued")));
    } else if let Some(validity) = validity.filter(|validity| validity.ends_soon(now)) {
        let ends = moment(validity.ends);
        remarks.push(Remark::warning(format!("ends on {ends}: have a new one issued before")));
    }
    let (server, client) = match role {
        Role::Client => (false, true),
        Role::Server { .. } => (true, false),
        Role::Peer { .. } => (true, true),
    };
    // Without the extension it may be used for anything.
    if let Ok(Some(usage)) = parsed.extended_key_usage() {
        let usage = usage.value;
        let lacking: Vec<&str> =
            [("serverAuth", server && !usage.server_auth), ("clientAuth", client && !usage.client_auth)]
                .into_iter()
                .filter_map(|(name, lacks)| lacks.then_some(name))
                .collect();
        if !lacking.is_empty() && !usage.any {
            let lacking = lacking.join(", ");
            remarks.push(Remark::fault(format!(
                "is not meant for this: have it issued with extendedKeyUsage = {lacking}"
            )));
        }
    }
    match role {
        Role::Client => {}
        Role::Server { hosts } => remarks.extend(not_dialled(leaf, hosts)),
        // What is wrong with its time or purpose was said.
        Role::Peer { trust } if remarks.iter().all(|remark| !remark.fault) && counts => {
            let at = UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(now).unwrap_or_default()));
            match trust.verify(Purpose::Server, leaf, rest, at) {
                // The fault is one of the revocation lists, and `Trust::remarks` tells of those.
                Ok(()) | Err(Error::InvalidCertificate(CertificateError::Other(_))) => {}
                Err(error) => remarks.push(Remark::fault(refused(&parsed.issuer().to_string(), &error))),
            }
        }
        Role::Peer { .. } => {}
    }
    remarks
}

fn refused(issuer: &str, error: &Error) -> String {
    match error {
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => format!(
            "was issued by {issuer}, and no authority in `ca` vouches for that: the other nodes refuse it; have it issued by \
             their authority, with the chain up to it in the file"
        ),
        Error::InvalidCertificate(CertificateError::Revoked) => {
            "is revoked: the other nodes refuse it; have a new one issued".to_owned()
        }
        error => format!("is refused by the other nodes: {error}"),
    }
}

/// The hosts that the certificate does not name, as one remark.
fn not_dialled(leaf: &CertificateDer<'_>, hosts: &[String]) -> Option<Remark> {
    let named = hosts_of(leaf);
    if named.is_empty() {
        return Some(Remark::fault(
            "names no host: clients look for the name they dial among its subject alternative names (DNS, IP), not in its subject",
        ));
    }
    let end = webpki::EndEntityCert::try_from(leaf).ok()?;
    let lacking: Vec<&str> = hosts
        .iter()
        .filter(|host| {
            let name = ServerName::try_from(host.as_str());
            name.is_ok_and(|name| end.verify_is_valid_for_subject_name(&name).is_err())
        })
        .map(String::as_str)
        .collect();
    let (lacking, named) = (lacking.join(", "), named.join(", "));
    (!lacking.is_empty()).then(|| {
        Remark::fault(format!(
            "is for {named}, but clients are told to dial {lacking}: have it issued for that too, or name another address"
        ))
    })
}

/// Names and addresses among the subject alternative names.
fn hosts_of(leaf: &CertificateDer<'_>) -> Vec<String> {
    let Some(parsed) = parse(leaf) else { return Vec::new() };
    let Ok(Some(names)) = parsed.subject_alternative_name() else { return Vec::new() };
    let host = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => match **bytes {
            [a, b, c, d] => Some(std::net::Ipv4Addr::new(a, b, c, d).to_string()),
            ref bytes => <[u8; 16]>::try_from(bytes).ok().map(|b| std::net::Ipv6Addr::from(b).to_string()),
        },
        _ => None,
    };
    names.value.general_names.iter().filter_map(host).collect()
}

/// Certificate and key for a handshake; the error goes behind the name of the certificate's file.
pub fn pair(
    chain: Vec<CertificateDer<'static>>,
    key: &PrivateKeyDer<'static>,
) -> Result<CertifiedKey, String> {
    let provider = crate::provider();
    let fit = |chain| CertifiedKey::from_der(chain, key.clone_key(), &provider);
    match fit(chain.clone()) {
        Err(Error::InconsistentKeys(_)) => {}
        Err(error) => return Err(format!("cannot be used with its key: {error}")),
        Ok(pair) => return Ok(pair),
    }
    Err(match chain.iter().skip(1).find(|other| fit(vec![(*other).clone()]).is_ok()) {
        Some(own) => format!(
            "has its certificates in the wrong order: {} has to come first, then whoever issued it",
            name_of(own)
        ),
        None => "does not belong to the key: take both from the same request".to_owned(),
    })
}
