//! The frozen on-disk format of an encrypted file.
//!
//! ```text
//! header   "OKNOBLB1", 32 bytes of salt
//! chunk    nonce (12), up to 64 KiB of AES-256-GCM ciphertext, tag (16); its number is the associated data
//! trailer  a chunk with the id (32) and size (8), numbered 2⁶⁴ − 1; only a complete file has one
//! ```
//!
//! Every encryption uses a fresh random nonce, so a chunk can safely be rewritten after a torn write.

use super::{FileError, Id, Key};
use ring::{
    aead::{Aad, LessSafeKey, NONCE_LEN, Nonce},
    rand::{SecureRandom, SystemRandom},
};
use std::{fs::File, io, os::unix::fs::FileExt};

/// The plaintext size of every chunk except the last.
pub const CHUNK_BYTES: usize = 64 * 1024;
pub(super) const CHUNK: u64 = CHUNK_BYTES as u64;
const MAGIC: &[u8; 8] = b"OKNOBLB1";
pub(super) const HEADER: u64 = 8 + 32;
/// The overhead of a chunk: its nonce and tag.
pub(super) const CHUNK_OVERHEAD: u64 = 12 + 16;
pub(super) const TRAILER: u64 = 32 + 8 + CHUNK_OVERHEAD;
const TRAILER_NUMBER: u64 = u64::MAX;

pub(super) fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| io::Error::other("the system gives no randomness"))?;
    Ok(bytes)
}

/// Returns the file offset at which the chunks of `size` plaintext bytes end.
pub(super) const fn length_for(size: u64) -> u64 {
    HEADER + size + size.div_ceil(CHUNK) * CHUNK_OVERHEAD
}

/// An open encrypted file with its derived key.
pub(super) struct Sealed {
    pub file: File,
    key: LessSafeKey,
}

impl Sealed {
    /// Truncates the file and writes a new header.
    pub fn begin(file: File, key: &Key) -> Result<Self, FileError> {
        let salt = random::<32>()?;
        file.set_len(0)?;
        file.write_all_at(&[&MAGIC[..], &salt].concat(), 0)?;
        Ok(Self { file, key: key.of_file(&salt)? })
    }

    pub fn open(file: File, key: &Key) -> Result<Self, FileError> {
        let mut head = [0; HEADER as usize];
        read_at(&file, &mut head, 0)?;
        let salt = head.strip_prefix(MAGIC).ok_or(FileError::Damaged("an unknown head"))?;
        Ok(Self { key: key.of_file(salt)?, file })
    }

    pub fn try_clone(&self) -> io::Result<Self> {
        Ok(Self { file: self.file.try_clone()?, key: self.key.clone() })
    }

    pub fn write_chunk(&self, number: u64, plain: &[u8]) -> Result<(), FileError> {
        self.write(number, length_for(number * CHUNK), plain)
    }

    /// Decrypts chunk `number` into `plain`. `size` is the file's plaintext size.
    pub fn read_chunk(&self, number: u64, size: u64, plain: &mut Vec<u8>) -> Result<(), FileError> {
        self.read(number, length_for(number * CHUNK), (size - number * CHUNK).min(CHUNK), plain)
    }

    pub fn write_trailer(&self, id: &Id, size: u64) -> Result<(), FileError> {
        self.write(TRAILER_NUMBER, length_for(size), &[&id[..], &size.to_be_bytes()].concat())
    }

    /// Verifies that the trailer matches `id` and the file's length, and returns the plaintext size.
    pub fn read_trailer(&self, id: &Id) -> Result<u64, FileError> {
        let at =
            self.file.metadata()?.len().checked_sub(TRAILER).ok_or(FileError::Damaged("it is cut short"))?;
        let mut end = Vec::new();
        self.read(TRAILER_NUMBER, at, TRAILER - CHUNK_OVERHEAD, &mut end)?;
        let size = end.strip_prefix(id).and_then(|size| size.try_into().ok()).map(u64::from_be_bytes);
        let size = size.ok_or(FileError::Damaged("it is another file"))?;
        if length_for(size) == at { Ok(size) } else { Err(FileError::Damaged("another length")) }
    }

    fn write(&self, number: u64, at: u64, plain: &[u8]) -> Result<(), FileError> {
        let nonce = random::<NONCE_LEN>()?;
        let mut record = Vec::with_capacity(plain.len() + CHUNK_OVERHEAD as usize);
        record.extend_from_slice(&nonce);
        record.extend_from_slice(plain);
        let (nonce, number) = (Nonce::assume_unique_for_key(nonce), Aad::from(number.to_be_bytes()));
        let tag = self.key.seal_in_place_separate_tag(nonce, number, &mut record[NONCE_LEN..]);
        record.extend_from_slice(tag.map_err(|_| io::Error::other("a piece cannot be sealed"))?.as_ref());
        Ok(self.file.write_all_at(&record, at)?)
    }

    fn read(&self, number: u64, at: u64, bytes: u64, plain: &mut Vec<u8>) -> Result<(), FileError> {
        let auth_failed = |_| FileError::Damaged("a piece does not prove");
        plain.resize((bytes + CHUNK_OVERHEAD) as usize, 0);
        read_at(&self.file, plain, at)?;
        let nonce = Nonce::try_assume_unique_for_key(&plain[..NONCE_LEN]).map_err(auth_failed)?;
        self.key
            .open_within(nonce, Aad::from(number.to_be_bytes()), plain, NONCE_LEN..)
            .map_err(auth_failed)?;
        plain.truncate(bytes as usize);
        Ok(())
    }
}

fn read_at(file: &File, into: &mut [u8], at: u64) -> Result<(), FileError> {
    file.read_exact_at(into, at).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => FileError::Damaged("it is cut short"),
        _ => FileError::Io(error),
    })
}
