//! Checks a program's own certificate, so that its holder learns of problems before peers reject it.

use crate::{
    info::{Validity, format_time, name_of, parse},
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

/// A current or upcoming problem with a certificate, key or revocation list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnostic {
    /// True if the problem already causes rejections, and false for a warning.
    pub fault: bool,
    /// The problem, its consequence and its remedy, worded to follow the file name.
    pub text: String,
    /// The affected file, if it is not the one that was checked.
    pub path: Option<PathBuf>,
}

impl Diagnostic {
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

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path {
            Some(path) => write!(f, "{} {}", path.display(), self.text),
            None => f.write_str(&self.text),
        }
    }
}

/// The role in which a certificate is presented.
#[derive(Debug, Clone, Copy)]
pub enum Role<'a> {
    /// A TLS client.
    Client,
    /// A TLS server that clients reach at these names or addresses.
    Server { hosts: &'a [String] },
    /// A cluster member whose peers trust the same authorities.
    Peer { trust: &'a Trust },
}

/// Returns the problems for which peers would reject a certificate, and a warning if it expires soon. The
/// holder's certificate must be first in `chain`.
pub fn diagnostics(chain: &[CertificateDer<'_>], role: Role<'_>, now: i64) -> Vec<Diagnostic> {
    let Some((leaf, rest)) = chain.split_first() else { return Vec::new() };
    let Some(parsed) = parse(leaf) else { return vec![Diagnostic::fault("cannot be read")] };
    let mut diagnostics = Vec::new();
    let validity = Validity::of(leaf);
    let past = validity.and_then(|validity| validity.fault(now));
    let in_period = past.is_none();
    if let Some(past) = past {
        diagnostics.push(Diagnostic::fault(format!("{past}: nobody accepts it; have a new one issued")));
    } else if let Some(validity) = validity.filter(|validity| validity.ends_soon(now)) {
        let ends = format_time(validity.ends);
        diagnostics.push(Diagnostic::warning(format!("ends on {ends}: have a new one issued before")));
    }
    let (server, client) = match role {
        Role::Client => (false, true),
        Role::Server { .. } => (true, false),
        Role::Peer { .. } => (true, true),
    };
    // A certificate without this extension may be used for any purpose.
    if let Ok(Some(usage)) = parsed.extended_key_usage() {
        let usage = usage.value;
        let lacking: Vec<&str> =
            [("serverAuth", server && !usage.server_auth), ("clientAuth", client && !usage.client_auth)]
                .into_iter()
                .filter_map(|(name, lacks)| lacks.then_some(name))
                .collect();
        if !lacking.is_empty() && !usage.any {
            let lacking = lacking.join(", ");
            diagnostics.push(Diagnostic::fault(format!(
                "is not meant for this: have it issued with extendedKeyUsage = {lacking}"
            )));
        }
    }
    match role {
        Role::Client => {}
        Role::Server { hosts } => diagnostics.extend(check_hosts(leaf, hosts)),
        // Skip this if a problem with validity or purpose was already reported.
        Role::Peer { trust } if diagnostics.iter().all(|diagnostic| !diagnostic.fault) && in_period => {
            let at = UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(now).unwrap_or_default()));
            match trust.verify(Purpose::Server, leaf, rest, at) {
                // `Other` is a problem with a revocation list, which `Trust::diagnostics` reports.
                Ok(()) | Err(Error::InvalidCertificate(CertificateError::Other(_))) => {}
                Err(error) => {
                    diagnostics.push(Diagnostic::fault(refused(&parsed.issuer().to_string(), &error)))
                }
            }
        }
        Role::Peer { .. } => {}
    }
    diagnostics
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

/// Returns one problem that lists the hosts which the certificate does not cover, if there are any.
fn check_hosts(leaf: &CertificateDer<'_>, hosts: &[String]) -> Option<Diagnostic> {
    let named = hosts_of(leaf);
    if named.is_empty() {
        return Some(Diagnostic::fault(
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
        Diagnostic::fault(format!(
            "is for {named}, but clients are told to dial {lacking}: have it issued for that too, or name another address"
        ))
    })
}

/// Returns the DNS names and IP addresses among the subject alternative names.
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

/// Combines a certificate chain and its key for TLS. The error is worded to follow the certificate file's
/// name.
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
