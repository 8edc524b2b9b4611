//! GOST R 34.10-2012 and 34.11-2012 through OpenSSL's engine, with the keys that `okno-signer trial` makes.

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use openssl::asn1::Asn1Time;
use openssl::cms::{CMSOptions, CmsContentInfo};
use openssl::hash::{MessageDigest, hash};
use openssl::pkey::{Id, PKey, Private, Public};
use openssl::pkey_ctx::PkeyCtx;
use openssl::sign::{Signer, Verifier};
use openssl::stack::Stack;
use openssl::x509::store::X509StoreBuilder;
use openssl::x509::{CrlStatus, X509, X509Crl};
use std::path::Path;

/// The contents of the file that `OPENSSL_CONF` must name. It gives no path, so OpenSSL loads the engine from
/// its own engines folder.
pub const OPENSSL_CONF: &str = "openssl_conf = conf\n[conf]\nengines = engines\n[engines]\ngost = gost\n\
                                [gost]\nengine_id = gost\ndefault_algorithms = ALL\ninit = 1\n";

fn streebog() -> anyhow::Result<MessageDigest> {
    openssl::init();
    MessageDigest::from_name("md_gost12_256")
        .context("OpenSSL has no GOST engine: install libengine-gost-openssl (`make setup` does)")
}

/// Returns true if OpenSSL has both GOST's digests and its keys.
pub fn is_loaded() -> bool {
    /// OpenSSL's `NID_id_GostR3410_2012_256`.
    const KEY_TYPE: i32 = 979;
    digest(b"").is_ok() && PkeyCtx::new_id(Id::from_raw(KEY_TYPE)).is_ok()
}

/// The 256-bit digest.
pub fn digest(bytes: &[u8]) -> anyhow::Result<Vec<u8>> {
    Ok(hash(streebog()?, bytes)?.to_vec())
}

/// Decodes base64, ignoring whitespace as XML does.
pub fn decode_base64(text: &str) -> Option<Vec<u8>> {
    let text = text.trim();
    STANDARD.decode(text).or_else(|_| STANDARD.decode(text.split_ascii_whitespace().collect::<String>())).ok()
}

pub fn encode_base64(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

/// A parsed certificate with its public key.
pub struct Certificate {
    pub der: Vec<u8>,
    x509: X509,
    public: PKey<Public>,
}

impl Certificate {
    pub fn from_der(der: &[u8]) -> anyhow::Result<Self> {
        streebog()?;
        let x509 = X509::from_der(der)?;
        Ok(Self { der: der.to_vec(), public: x509.public_key()?, x509 })
    }

    pub fn read(path: &Path) -> anyhow::Result<Self> {
        streebog()?;
        Self::from_der(&X509::from_pem(&read(path)?)?.to_der()?)
    }

    /// Returns true if this certificate's key made the raw signature (s‖r).
    pub fn signed(&self, bytes: &[u8], signature: &[u8]) -> bool {
        let verifier = streebog().ok().and_then(|digest| Verifier::new(digest, &self.public).ok());
        verifier.is_some_and(|mut verifier| verifier.verify_oneshot(signature, bytes).unwrap_or(false))
    }

    /// Returns true if this certificate's key made the detached PKCS#7 signature.
    pub fn signed_detached(&self, bytes: &[u8], der: &[u8]) -> bool {
        let check = || {
            let mut only = Stack::new()?;
            only.push(self.x509.clone())?;
            let flags = CMSOptions::BINARY | CMSOptions::NOINTERN | CMSOptions::NO_SIGNER_CERT_VERIFY;
            let store = X509StoreBuilder::new()?.build();
            CmsContentInfo::from_der(der)?.verify(Some(&only), Some(&store), Some(bytes), None, flags)
        };
        check().is_ok()
    }
}

/// A key with its certificate.
pub struct Key {
    pub certificate: Certificate,
    private: PKey<Private>,
}

impl Key {
    /// Reads `NAME.key` and `NAME.pem` from a folder.
    pub fn read(folder: &Path, name: &str) -> anyhow::Result<Self> {
        let certificate = Certificate::read(&folder.join(format!("{name}.pem")))?;
        let private = PKey::private_key_from_pem(&read(&folder.join(format!("{name}.key")))?)?;
        Ok(Self { certificate, private })
    }

    /// A raw signature, s‖r.
    pub fn sign(&self, bytes: &[u8]) -> anyhow::Result<Vec<u8>> {
        Ok(Signer::new(streebog()?, &self.private)?.sign_oneshot_to_vec(bytes)?)
    }

    /// A detached PKCS#7, as DER.
    pub fn sign_detached(&self, bytes: &[u8]) -> anyhow::Result<Vec<u8>> {
        let flags = CMSOptions::DETACHED | CMSOptions::BINARY | CMSOptions::NOSMIMECAP;
        let own = Some(&*self.certificate.x509);
        Ok(CmsContentInfo::sign(own, Some(&self.private), None, Some(bytes), flags)?.to_der()?)
    }
}

/// The validation status of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertStatus {
    Good,
    Foreign,
    Expired,
    Revoked,
}

/// The keys, certificates and revocation list from the trial authority's folder.
pub struct Keys {
    authority: Certificate,
    revoked: X509Crl,
    /// The certificate of the only registered system. Its private key is not read.
    pub system: Certificate,
    pub smev: Key,
    /// SMEV's next key. An authority that an earlier release created has none.
    pub smev_next: Option<Key>,
    pub esia: Key,
    pub provider: Key,
    pub foreign: Key,
    pub expired: Key,
    pub withdrawn: Key,
}

impl Keys {
    pub fn read(folder: &Path) -> anyhow::Result<Self> {
        Ok(Self {
            authority: Certificate::read(&folder.join("ca.pem"))?,
            revoked: X509Crl::from_pem(&read(&folder.join("crl.pem"))?)?,
            system: Certificate::read(&folder.join("system.pem"))?,
            smev: Key::read(folder, "smev")?,
            smev_next: Key::read(folder, "smev-next").ok(),
            esia: Key::read(folder, "esia")?,
            provider: Key::read(folder, "provider")?,
            foreign: Key::read(folder, "foreign")?,
            expired: Key::read(folder, "expired")?,
            withdrawn: Key::read(folder, "revoked")?,
        })
    }

    /// Returns true if the detached PKCS#7 signature was made with an unexpired certificate issued by the
    /// authority.
    pub fn verifies_issued(&self, bytes: &[u8], der: &[u8]) -> bool {
        let check = || {
            let mut store = X509StoreBuilder::new()?;
            store.add_cert(self.authority.x509.clone())?;
            CmsContentInfo::from_der(der)?.verify(
                None,
                Some(&store.build()),
                Some(bytes),
                None,
                CMSOptions::BINARY,
            )
        };
        check().is_ok()
    }

    pub fn status(&self, certificate: &Certificate) -> CertStatus {
        let x509 = &certificate.x509;
        let current =
            Asn1Time::days_from_now(0).is_ok_and(|now| x509.not_before() <= now && now <= x509.not_after());
        // Recognise the registered certificate by its bytes, which saves a verification per message.
        if certificate.der != self.system.der && !x509.verify(&self.authority.public).unwrap_or(false) {
            CertStatus::Foreign
        } else if !current {
            CertStatus::Expired
        } else if matches!(self.revoked.get_by_serial(x509.serial_number()), CrlStatus::Revoked(_)) {
            CertStatus::Revoked
        } else {
            CertStatus::Good
        }
    }
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    std::fs::read(path).with_context(|| format!("{} (`okno-signer trial --dir` makes it)", path.display()))
}
