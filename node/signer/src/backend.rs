//! The signer's backend: the keys and trust store loaded from files, and the handling of each call.

use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::PermissionsExt as _;

use anyhow::{Context as _, Result, anyhow, ensure};
use okno_signing::contract::{Base64, Call, Hello, MAX_SIGNATURE, VERSION, Value};
use okno_signing::{Reason, Refusal, Verified};
use openssl::pkey::PKey;
use serde::Serialize;

use crate::cms;
use crate::gost::{self, Key, failure};
use crate::settings::{KeyFiles, Settings, files};
use crate::trust::{Crl, Trust, certificates_in, moment};

/// How long before a certificate expires warnings begin, in seconds.
const EXPIRY_WARNING: i64 = 30 * 86_400;

pub struct Backend {
    keys: BTreeMap<String, Key>,
    trust: Trust,
}

/// The payload of a successful response, sent under the JSON key `ok`.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Success {
    Hello(Hello),
    Value(Value),
    Verified(Box<Verified>),
}

impl Backend {
    /// Loads all keys, certificates and revocation lists. The error names the first invalid file.
    pub fn load(settings: &Settings) -> Result<Self> {
        let trusted = files(&settings.trusted)?
            .iter()
            .map(|file| certificates_in(file))
            .collect::<Result<Vec<_>>>()?
            .concat();
        let lists = files(&settings.revocation_lists)?
            .iter()
            .map(|file| Crl::all_in(file))
            .collect::<Result<Vec<_>>>()?;
        let keys = settings.keys.iter().map(|(name, files)| {
            Ok((name.clone(), load_key(files).with_context(|| format!("key `{name}`"))?))
        });
        Ok(Self {
            keys: keys.collect::<Result<_>>()?,
            trust: Trust::new(trusted, lists.into_iter().flatten().collect(), settings.without_list)?,
        })
    }

    /// Returns the problems that an administrator should fix, one sentence each. None stops the signer,
    /// because recipients validate its signatures.
    pub fn warnings(&self) -> Vec<String> {
        let now = jiff::Timestamp::now().as_second();
        let keys = self.keys.iter().filter_map(|(name, key)| {
            match self.trust.validate(&key.certificate, &key.issuers, now) {
                Ok(own) if own.not_after < now + EXPIRY_WARNING => {
                    Some(format!("key `{name}`: its certificate runs out {}", moment(own.not_after)))
                }
                Ok(_) => None,
                Err(refusal) => Some(format!("key `{name}`: {refusal}")),
            }
        });
        let lists = self.trust.lists.iter().filter_map(|list| {
            list.until.filter(|until| *until < now).map(|until| {
                format!("a revocation list of {} is outdated since {}", list.issuer, moment(until))
            })
        });
        keys.chain(lists).collect()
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
                Success::Hello(Hello { version: VERSION, means })
            }
            Call::Certificate { key } => value(self.key(key)?.certificate.to_der().map_err(failure)?),
            Call::Digest { algorithm } => value(gost::digest(*algorithm, content)?),
            Call::SignRaw { key } => value(gost::sign(&self.key(key)?.private, content)?),
            Call::SignCms { key } => value(cms::sign(self.key(key)?, content)?),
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
                    .map(|signer| self.trust.validate(signer, &signed.certificates, when(at)))
                    .collect::<Result<Vec<_>, _>>()?;
                Success::Verified(Box::new(all.into_iter().next().ok_or_else(|| failure("no signer"))?))
            }
        })
    }

    fn key(&self, name: &str) -> Result<&Key, Refusal> {
        let known = || self.keys.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        self.keys
            .get(name)
            .ok_or_else(|| Refusal::new(Reason::UnknownKey, format!("no such key; there are: {}", known())))
    }
}

pub(crate) fn load_key(files: &KeyFiles) -> Result<Key> {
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
    let mut issuers = certificates_in(&files.certificate)?;
    let certificate = issuers.remove(0);
    let probe = gost::sign(&private, &mut std::io::empty())?;
    let fits = gost::verify(&certificate, &gost::digest(algorithm, &mut std::io::empty())?, &probe).is_ok();
    ensure!(fits, "{} is not the certificate of {path}", files.certificate.display());
    Ok(Key { private, certificate, issuers })
}
