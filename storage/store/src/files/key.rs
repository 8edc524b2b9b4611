//! The key that encrypts a node's stored files: 32 random bytes, kept as 64 hex digits in a file outside the
//! data directory.

use super::{FileError, seal};
use ring::{aead, hkdf};
use sha2::{Digest, Sha256};
use std::{
    fmt,
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

/// The default name of the key file, which is stored beside the private key of the node's peer certificate.
pub const KEY_NAME: &str = "files.key";

#[derive(Clone)]
pub struct Key([u8; 32]);

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({})", self.id())
    }
}

impl Key {
    pub const fn of(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    pub fn read(path: &Path) -> Result<Self, FileError> {
        let invalid = |why: &dyn fmt::Display| FileError::Key(format!("the key {}: {why}", path.display()));
        let (mut text, mut bytes) = (Vec::new(), [0; 32]);
        File::open(path)
            .and_then(|file| file.take(1024).read_to_end(&mut text))
            .map_err(|why| invalid(&why))?;
        hex::decode_to_slice(text.trim_ascii(), &mut bytes)
            .map_err(|_| invalid(&"expected 64 hexadecimal digits"))?;
        Ok(Self(bytes))
    }

    /// Reads the key, creating it if the file does not exist. Concurrent processes all get the same key.
    pub fn read_or_make(path: &Path) -> Result<Self, FileError> {
        if !path.exists() {
            make(path).map_err(|why| {
                FileError::Key(format!("the key {} is not there and cannot be made: {why}", path.display()))
            })?;
        }
        Self::read(path)
    }

    /// Returns a fingerprint that identifies the key without revealing it.
    pub fn id(&self) -> String {
        hex::encode(&Sha256::new().chain_update(b"okno files: key id").chain_update(self.0).finalize()[..16])
    }

    /// Derives a file's own key from its salt. Per-file keys make nonce collisions negligible and stop chunks
    /// from being valid in another file.
    pub(super) fn of_file(&self, salt: &[u8]) -> Result<aead::LessSafeKey, FileError> {
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(&self.0);
        let made = secret.expand(&[b"okno files: pieces"], &aead::AES_256_GCM);
        Ok(aead::LessSafeKey::new(made.map_err(|_| FileError::Key("no key can be derived".into()))?.into()))
    }
}

fn make(path: &Path) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let temp = path.with_extension(hex::encode(seal::random::<8>()?));
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temp)?;
    let named = writeln!(file, "{}", hex::encode(seal::random::<32>()?))
        .and_then(|()| file.sync_all())
        // Unlike a rename, a hard link never replaces an existing key.
        .and_then(|()| fs::hard_link(&temp, &path));
    fs::remove_file(&temp)?;
    match named {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => File::open(path.parent().unwrap_or(Path::new("/")))?.sync_all(),
    }
}
