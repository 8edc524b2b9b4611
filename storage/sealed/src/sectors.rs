//! The encryption layer between redb and its file: AES-256-XTS on 512-byte sectors, after one unencrypted
//! header page.
//!
//! It preserves what redb requires of a backend (its `docs/design.md` and [`StorageBackend`]):
//! - New space reads as zeros. An all-zero sector in the file was never written, and is returned without
//!   decryption.
//! - A write changes no byte outside its range, even if it is torn. XTS encrypts each 16-byte block
//!   independently, so the rest of a sector is rewritten unchanged.
//! - A byte is written atomically. Here that must hold for 16 aligned bytes, and disks guarantee it for 512.
//!
//! XTS provides confidentiality but not integrity. redb's checksums detect corruption when the store is
//! opened.

use crate::{
    SealedError, StoreKey,
    keys::{derive, random},
};
use aes::{Aes256, cipher::KeyInit};
use parking_lot::Mutex;
use redb::{BackendError, StorageBackend};
use std::{fmt, io};
use xts_mode::{Xts128, get_tweak_default};

const SECTOR: usize = 512;
/// The size of the unencrypted header, which is written once and holds [`MAGIC`], the file's salt and a key
/// check value. It equals redb's page size, so that pages stay aligned with the file system's.
const HEADER_BYTES: u64 = 4096;
const MAGIC: &[u8; 32] = b"okno office: sealed store, v. 1\n";

pub(crate) struct Sectors<M> {
    medium: M,
    cipher: Xts128<Aes256>,
    /// Held during the read-modify-write of a partial sector.
    patching: Mutex<()>,
}

fn key_check(salt: &[u8], key: &StoreKey) -> [u8; 32] {
    *derive(salt, key.0.as_slice(), "okno store: fit")
}

pub(crate) fn failed(why: BackendError) -> SealedError {
    SealedError::Store(why.to_string())
}

impl<M: StorageBackend> Sectors<M> {
    /// Writes the header to an empty medium.
    pub(crate) fn create(medium: M, key: &StoreKey) -> Result<Self, SealedError> {
        if medium.len().map_err(failed)? > 0 {
            return Err(SealedError::Store("a new store needs an empty medium".into()));
        }
        let salt = random::<32>()?;
        medium.set_len(HEADER_BYTES).map_err(failed)?;
        medium.write(0, [*MAGIC, salt, key_check(&salt, key)].as_flattened()).map_err(failed)?;
        Ok(Self::new(medium, &salt, key))
    }

    /// Checks the header and the key, without writing anything.
    pub(crate) fn open(medium: M, key: &StoreKey) -> Result<Self, SealedError> {
        let mut header = [[0; 32]; 3];
        // Reject a file that ends after the header, which redb would take for a new store.
        if medium.len().map_err(failed)? > HEADER_BYTES {
            medium.read(0, header.as_flattened_mut()).map_err(failed)?;
        }
        let [magic, salt, stored_check] = header;
        if magic != *MAGIC {
            let why = "it is cut short, or does not begin as a sealed store".into();
            return Err(SealedError::Damaged { what: "the store".into(), why });
        }
        if stored_check != key_check(&salt, key) {
            return Err(SealedError::WrongKey);
        }
        Ok(Self::new(medium, &salt, key))
    }

    fn new(medium: M, salt: &[u8], key: &StoreKey) -> Self {
        let aes = |purpose| Aes256::new((&*derive(salt, key.0.as_slice(), purpose)).into());
        let cipher = Xts128::new(aes("okno store: sectors"), aes("okno store: tweaks"));
        Self { medium, cipher, patching: Mutex::new(()) }
    }

    fn read_sectors(&self, first: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.medium.read(HEADER_BYTES + first * SECTOR as u64, out)?;
        for (number, sector) in (first..).zip(out.as_chunks_mut::<SECTOR>().0) {
            if sector.iter().any(|byte| *byte != 0) {
                self.cipher.decrypt_sector(sector, get_tweak_default(number.into()));
            }
        }
        Ok(())
    }

    fn write_sectors(&self, first: u64, mut bytes: Vec<u8>) -> Result<(), BackendError> {
        self.cipher.encrypt_area(&mut bytes, SECTOR, first.into(), get_tweak_default);
        self.medium.write(HEADER_BYTES + first * SECTOR as u64, &bytes)
    }
}

/// Returns the sectors that cover a byte range: the first sector, the range's offset in it, and their total
/// size.
fn covering_sectors(offset: u64, length: usize) -> (u64, usize, usize) {
    let skip = (offset % SECTOR as u64) as usize;
    (offset / SECTOR as u64, skip, (skip + length).next_multiple_of(SECTOR))
}

impl<M: StorageBackend> StorageBackend for Sectors<M> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.medium.len()?.saturating_sub(HEADER_BYTES))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let (first, skip, length) = covering_sectors(offset, out.len());
        if length == out.len() {
            return self.read_sectors(first, out);
        }
        let mut whole = vec![0; length];
        self.read_sectors(first, &mut whole)?;
        out.copy_from_slice(&whole[skip..skip + out.len()]);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        if !len.is_multiple_of(SECTOR as u64) {
            return Err(io::Error::other("a sealed store is made of whole sectors").into());
        }
        self.medium.set_len(HEADER_BYTES + len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.medium.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let (first, skip, length) = covering_sectors(offset, data.len());
        if length == data.len() {
            return self.write_sectors(first, data.to_vec());
        }
        let _alone = self.patching.lock();
        let mut whole = vec![0; length];
        self.read_sectors(first, &mut whole)?;
        whole[skip..skip + data.len()].copy_from_slice(data);
        self.write_sectors(first, whole)
    }

    fn close(&self) -> Result<(), BackendError> {
        self.medium.close()
    }
}

impl<M> fmt::Debug for Sectors<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sectors(..)")
    }
}
