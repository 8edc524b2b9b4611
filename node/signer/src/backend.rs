//! The signer's backend: the keys and trust store loaded from files, and the handling of each call.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::{Mutex, PoisonError};

use anyhow::{Context as _, Result, anyhow, ensure};
use okno_signing::contract::{Base64, Call, Hello, MAX_SIGNATURE, Problem, Status, VERSION, Value};
use okno_signing::{Reason, Refusal, Verified};
use openssl::pkey::PKey;
use openssl::x509::X509;
use serde::Serialize;

use crate::gost::{self, Key, failure};
use crate::keys::Secret;
use crate::settings::{KeyFiles, Settings, files};
use crate::trust::{Crl, Trust, certificates_in, moment};
use crate::{cms, stamps};

/// How long before a certificate expires warnings begin, in seconds.
const EXPIRY_WARNING: i64 = 30 * 86_400;
/// The longest time before a revocation list expires at which warnings begin, in seconds.
const LIST_WARNING_MAX: i64 = 7 * 86_400;
/// The maximum number of reported problems. A signer may have the lists of hundreds of authorities.
const PROBLEMS_MAX: usize = 1_000;

pub struct Backend {
    keys: BTreeMap<String, Key>,
    unwatched: BTreeSet<String>,
    trust: Trust,
    settings: Settings,
    /// The reasons why the latest signatures of keys failed, by the key's name.
    failing: Mutex<BTreeMap<String, String>>,
    /// The reason why the latest time stamp failed.
    unstamped: Mutex<Option<String>>,
    /// The time of loading, which tells clients that the files have changed.
    revision: String,
    /// The reason why the files could not be loaded after their latest change.
    rejected_files: Mutex<Option<String>>,
}

/// The payload of a successful response, sent under the JSON key `ok`.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Success {
    Hello(Status),
    Value(Value),
    Verified(Box<Verified>),
}

impl Backend {
    /// Loads all keys, certificates and revocation lists. The error names the first invalid file.
    pub fn load(settings: &Settings) -> Result<Self> {
        let trusted = authorities(settings)?;
        let lists =
            settings.list_files()?.iter().map(|file| Crl::all_in(file)).collect::<Result<Vec<_>>>()?;
        let keys = settings.keys.iter().map(|(name, files)| {
            Ok((name.clone(), load_key(files).with_context(|| format!("key `{name}`"))?))
        });
        let backend = Self {
            failing: Mutex::default(),
            keys: keys.collect::<Result<_>>()?,
            unwatched: settings
                .keys
                .iter()
                .filter(|(_, files)| files.unwatched)
                .map(|(name, _)| name.clone())
                .collect(),
            revision: jiff::Timestamp::now().to_string(),
            rejected_files: Mutex::default(),
            settings: settings.clone(),
            unstamped: Mutex::default(),
            trust: Trust::new(trusted, lists.into_iter().flatten().collect(), settings.without_list)?,
        };
        // A key that does not sign is reported. Exiting would have it tried again at every restart.
        for name in backend.keys.keys() {
            drop(backend.with_key(name, |key| key.sign(&mut std::io::empty())));
        }
        Ok(backend)
    }

    /// Returns a sentence for each key whose latest signature failed.
    pub fn failing_keys(&self) -> Vec<String> {
        self.failing
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .iter()
            .map(|(name, why)| format!("key `{name}`: {why}"))
            .collect()
    }

    fn with_key(
        &self,
        name: &str,
        sign: impl FnOnce(&Key) -> Result<Vec<u8>, Refusal>,
    ) -> Result<Vec<u8>, Refusal> {
        let key = self.key(name)?;
        let made = sign(key);
        let mut failing = self.failing.lock().unwrap_or_else(PoisonError::into_inner);
        match &made {
            Err(refusal) if refusal.reason == Reason::Failure && key.private().is_err() => {
                drop(failing.insert(name.to_owned(), refusal.text.clone()))
            }
            _ => drop(failing.remove(name)),
        }
        made
    }

    /// Records that changed files could not be loaded, so that this backend stays in use.
    pub fn note_rejected_files(&self, error: String) {
        *self.rejected_files.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
    }

    /// Returns the problems that an administrator should fix, one sentence each. None stops the signer,
    /// because recipients validate its signatures.
    pub fn problems(&self) -> Vec<Problem> {
        let now = jiff::Timestamp::now().as_second();
        let warning = |text| Problem { urgent: false, text };
        let watched = self.keys.iter().filter(|(name, _)| !self.unwatched.contains(*name));
        let keys = watched.filter_map(|(name, key)| {
            match self.trust.validate(&key.certificate, &key.issuers, now) {
                Ok(own) if own.not_after < now + EXPIRY_WARNING => {
                    Some(warning(format!("key `{name}`: its certificate runs out {}", moment(own.not_after))))
                }
                Ok(_) => None,
                Err(refusal) => Some(Problem {
                    urgent: matches!(refusal.reason, Reason::Expired | Reason::Revoked),
                    text: format!("key `{name}`: {refusal}"),
                }),
            }
        });
        let rejected = self.rejected_files.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let rejected = rejected.map(|error| format!("changed files are not taken: {error}"));
        // An older list of the same issuer does no harm, so only the one that lasts longest counts.
        let mut newest = BTreeMap::new();
        for list in self.trust.lists.iter().filter(|list| list.whole) {
            let period = (list.until.unwrap_or(i64::MAX), list.from);
            let known = newest.entry(list.issuer.as_str()).or_insert(period);
            *known = period.max(*known);
        }
        let lists =
            newest.into_iter().filter_map(|(issuer, (until, from))| list_problem(issuer, from, until, now));
        let unstamped = self.unstamped.lock().unwrap_or_else(PoisonError::into_inner).clone();
        self.failing_keys()
            .into_iter()
            .map(|text| Problem { urgent: true, text })
            .chain(keys)
            .chain(rejected.into_iter().chain(unstamped).chain(lists).map(warning))
            .take(PROBLEMS_MAX)
            .collect()
    }

    /// Answers a call. A refusal may leave content unread.
    pub fn answer(&self, call: &Call, content: &mut dyn Read) -> Result<Success, Refusal> {
        let value = |bytes| Success::Value(Value { value: Base64(bytes) });
        let when = |at: &Option<i64>| at.unwrap_or_else(|| jiff::Timestamp::now().as_second());
        Ok(match call {
            Call::Hello => {
                let means = format!(
                    "okno-signer {}, {} with the GOST engine (not certified)",
                    env!("CARGO_PKG_VERSION"),
                    openssl::version::version()
                );
                let hello = Hello { version: VERSION, means };
                Success::Hello(Status { hello, problems: self.problems(), revision: self.revision.clone() })
            }
            Call::Certificate { key } => value(self.key(key)?.certificate.to_der().map_err(failure)?),
            Call::Digest { algorithm } => value(gost::digest(*algorithm, content)?),
            Call::SignRaw { key } => value(self.with_key(key, |key| key.sign(content))?),
            Call::SignCms { key } => {
                let is_stamped =
                    self.settings.time_stamps.as_ref().is_some_and(|stamps| stamps.keys.contains(key));
                value(self.with_key(key, |key| {
                    cms::sign(key, content, |raw| if is_stamped { self.stamp(raw) } else { Ok(None) })
                })?)
            }
            Call::VerifyRaw { certificate, signature, at } => {
                let certificate = self
                    .trust
                    .certificate(&certificate.0)
                    .ok_or_else(|| Refusal::new(Reason::Malformed, "the certificate is not DER"))?;
                gost::verify(
                    &certificate,
                    &gost::digest(gost::algorithm_in(&certificate)?, content)?,
                    &signature.0,
                )?;
                Success::Verified(Box::new(self.trust.validate(&certificate, &[], when(at))?))
            }
            Call::VerifyCms { signature, .. } if signature.0.len() > MAX_SIGNATURE => {
                return Err(Refusal::new(
                    Reason::TooLarge,
                    format!("a signature of more than {MAX_SIGNATURE} bytes"),
                ));
            }
            Call::VerifyCms { signature, at } => {
                let signed = cms::verify(&signature.0, content)?;
                let all = signed
                    .signers
                    .iter()
                    .map(|signer| {
                        // A trusted stamp proves that the signature was made while its certificate was still valid.
                        let stamp = signer.stamp.and_then(|token| {
                            stamps::verify(&self.trust, token, &mut &*signer.signature).ok()
                        });
                        let made = stamp.map_or(i64::MAX, |stamp| stamp.time);
                        self.trust.validate_dated(
                            &signer.certificate,
                            &signed.certificates,
                            when(at).min(made),
                            when(at),
                        )
                    })
                    .collect::<Result<Vec<_>, _>>()?;
                Success::Verified(Box::new(all.into_iter().next().ok_or_else(|| failure("no signer"))?))
            }
        })
    }

    /// Returns a token for the content, or `None` if no authority is configured.
    pub fn stamp(&self, content: &[u8]) -> Result<Option<Vec<u8>>, Refusal> {
        let Some(stamps) = &self.settings.time_stamps else { return Ok(None) };
        let token = stamps::request(&self.trust, (&stamps.address, self.settings.refresh.as_ref()), content);
        *self.unstamped.lock().unwrap_or_else(PoisonError::into_inner) =
            token.as_ref().err().map(|refusal| refusal.text.clone());
        token.map(Some)
    }

    /// Verifies a token of the content, or the token inside a CMS signature of it, and says who has dated it and when.
    pub fn describe_stamp(&self, file: &[u8], content: &[u8]) -> Result<String, Refusal> {
        let stamp = match cms::verify(file, &mut &*content) {
            Err(refusal) if refusal.reason == Reason::Malformed => {
                stamps::verify(&self.trust, file, &mut &*content)?
            }
            signed => {
                let stamped =
                    signed?.signers.iter().find_map(|signer| Some((signer.stamp?, signer.signature)));
                let (token, mut raw) = stamped
                    .ok_or_else(|| Refusal::new(Reason::Malformed, "the signature has no time stamp"))?;
                stamps::verify(&self.trust, token, &mut raw)?
            }
        };
        Ok(format!("Dated {} by {}.", moment(stamp.time), stamp.authority.subject))
    }

    fn key(&self, name: &str) -> Result<&Key, Refusal> {
        let known = || self.keys.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        self.keys
            .get(name)
            .ok_or_else(|| Refusal::new(Reason::UnknownKey, format!("no such key; there are: {}", known())))
    }
}

/// Lists last from hours to months, so the warning begins when a fifth of a list's period is left.
fn list_problem(issuer: &str, from: i64, until: i64, now: i64) -> Option<String> {
    let notice = (until.saturating_sub(from) / 5).min(LIST_WARNING_MAX);
    if until < now {
        Some(format!("a revocation list of {issuer} is outdated since {}", moment(until)))
    } else {
        (until - now < notice).then(|| format!("the revocation list of {issuer} expires {}", moment(until)))
    }
}

/// Reads the certificates of the trusted authorities.
pub(crate) fn authorities(settings: &Settings) -> Result<Vec<X509>> {
    Ok(files(&settings.trusted)?
        .iter()
        .map(|file| certificates_in(file))
        .collect::<Result<Vec<_>>>()?
        .concat())
}

pub(crate) fn load_key(files: &KeyFiles) -> Result<Key> {
    let mut issuers = certificates_in(&files.certificate)?;
    let certificate = issuers.remove(0);
    if let Some(token) = &files.pkcs11 {
        let is_public =
            std::fs::metadata(&token.pin_file).is_ok_and(|file| file.permissions().mode() & 0o007 != 0);
        ensure!(!is_public, "everybody on this machine may read {}: chmod 600 it", token.pin_file.display());
        return Ok(Key { secret: Secret::Token(token.clone(), Mutex::default()), certificate, issuers });
    } else if !files.command.is_empty() {
        return Ok(Key { secret: Secret::Command(files.command.clone()), certificate, issuers });
    }
    let path = files.key.display();
    let pem = std::fs::read(&files.key).with_context(|| format!("cannot read {path}"))?;
    ensure!(
        std::fs::metadata(&files.key)?.permissions().mode() & 0o007 == 0,
        "everybody on this machine may read {path}: chmod 600 it"
    );
    // With a password given, OpenSSL does not ask the terminal for one.
    let private = PKey::private_key_from_pem_passphrase(&pem, b"")
        .map_err(|_| anyhow!("{path} holds no key in PEM without a password"))?;
    let algorithm = gost::algorithm_of(&private)?;
    let probe = gost::sign(&private, &mut std::io::empty())?;
    let fits = gost::verify(&certificate, &gost::digest(algorithm, &mut std::io::empty())?, &probe).is_ok();
    ensure!(fits, "{} is not the certificate of {path}", files.certificate.display());
    Ok(Key { secret: Secret::File(private), certificate, issuers })
}

#[cfg(test)]
mod tests {
    use super::list_problem;

    #[test]
    fn the_warning_about_a_list_depends_on_its_period() {
        let warns =
            |hours: i64, left: i64| list_problem("УЦ", 0, hours * 3_600, (hours - left) * 3_600).is_some();
        assert!(!warns(24, 5) && warns(24, 4) && warns(24, -1));
        assert!(!warns(24 * 365, 24 * 8) && warns(24 * 365, 24 * 6));
    }
}
