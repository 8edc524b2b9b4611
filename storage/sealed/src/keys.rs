//! A disk's secret and the keys derived from it.

use crate::{SealedError, ServerIdentity};
use okno_storage::files;
use ring::{
    hkdf,
    rand::{SecureRandom, SystemRandom},
};
use std::fmt;
use zeroize::Zeroizing;

pub(crate) fn random<const N: usize>() -> Result<[u8; N], SealedError> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| SealedError::NoRandom)?;
    Ok(bytes)
}

/// Derives a key with HKDF-SHA-256. Keys for different purposes are independent.
pub(crate) fn derive(salt: &[u8], from: &[u8], purpose: &str) -> Zeroizing<[u8; 32]> {
    let mut key = Zeroizing::new([0; 32]);
    hkdf::Salt::new(hkdf::HKDF_SHA256, salt)
        .extract(from)
        .expand(&[purpose.as_bytes()], hkdf::HKDF_SHA256)
        .and_then(|made| made.fill(key.as_mut_slice()))
        .expect("one digest is a length that HKDF gives");
    key
}

/// The disk secret, which the cluster stores for an office server and sends to it at every start. Its memory
/// is wiped on drop.
#[derive(Clone)]
pub struct Secret(Zeroizing<[u8; 32]>);

impl Secret {
    pub fn random() -> Result<Self, SealedError> {
        Ok(Self(Zeroizing::new(random()?)))
    }

    /// Creates a secret from exactly 32 bytes.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, SealedError> {
        let bytes = bytes.try_into().map_err(|_| SealedError::SecretLength(bytes.len()))?;
        Ok(Self(Zeroizing::new(bytes)))
    }

    pub fn bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// The key that opens a [`crate::SealedEngine`]. Its memory is wiped on drop.
pub struct StoreKey(pub(crate) Zeroizing<[u8; 32]>);

impl StoreKey {
    pub fn of(bytes: [u8; 32]) -> Self {
        Self(Zeroizing::new(bytes))
    }
}

impl fmt::Debug for StoreKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StoreKey(..)")
    }
}

/// The keys of one disk. They are wiped on drop, but ciphers initialised with them remain in memory until the
/// process exits.
pub struct Keys {
    store: StoreKey,
    files: Zeroizing<[u8; 32]>,
}

impl Keys {
    pub fn of(machine: &ServerIdentity, secret: &Secret) -> Self {
        let key = |purpose| derive(machine.salt(), secret.bytes(), purpose);
        Self { store: StoreKey(key("okno office: store")), files: key("okno office: files") }
    }

    pub fn store(&self) -> &StoreKey {
        &self.store
    }

    /// Returns the key for stored files: scans and printed forms.
    pub fn files(&self) -> files::Key {
        files::Key::of(*self.files)
    }
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Keys(..)")
    }
}
