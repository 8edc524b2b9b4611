//! The key under which one node's files lie: 32 random bytes, as 64 hexadecimal digits in a file outside the data directory.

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

/// The key's file unless a setting names another; it lies beside the key of the node's certificate for peers.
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
        let wrong = |why: &dyn fmt::Display| FileError::Key(format!("the key {}: {why}", path.display()));
        let (mut text, mut bytes) = (Vec::new(), [0; 32]);
        File::open(path)
            .and_then(|file| file.take(1024).read_to_end(&mut text))
            .map_err(|why| wrong(&why))?;
        hex::decode_to_slice(text.trim_ascii(), &mut bytes)
            .map_err(|_| wrong(&"expected 64 hexadecimal digits"))?;
        Ok(Self(bytes))
    }

    /// Makes a new one if the file is not there. Of several processes that do so at once, all get the same.
    pub fn read_or_make(path: &Path) -> Result<Self, FileError> {
        if !path.exists() {
            make(path).map_err(|why| {
                FileError::Key(format!("the key {} is not there and cannot be made: {why}", path.display()))
            })?;
        }
        Self::read(path)
    }

    /// Tells keys apart and says nothing about them.
    pub fn id(&self) -> String {
        hex::encode(&Sha256::new().chain_update(b"okno files: key id").chain_update(self.0).finalize()[..16])
    }

    /// Every file has a key of its own, so that random nonces stay far from meeting and pieces fit no other file.
    pub(super) fn of_file(&self, salt: &[u8]) -> Result<aead::LessSafeKey, FileError> {
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(&self.0);
        let made = secret.expand(&[b"okno files: pieces"], &aead::AES_256_GCM);
        Ok(aead::LessSafeKey::new(made.map_err(|_| FileError::Key("no key can be derived".into()))?.into()))
    }
}

fn make(path: &Path) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let draft = path.with_extension(hex::encode(seal::random::<8>()?));
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
    let named = writeln!(file, "{}", hex::encode(seal::random::<32>()?))
        .and_then(|()| file.sync_all())
        // Unlike renaming, this never replaces a key.
        .and_then(|()| fs::hard_link(&draft, &path));
    fs::remove_file(&draft)?;
    match named {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => File::open(path.parent().unwrap_or(Path::new("/")))?.sync_all(),
    }
}
