//! The cipher between redb and its file: AES-256-XTS over sectors of 512 bytes, behind one plain page.
//!
//! What redb asks of a medium (its `docs/design.md` and [`StorageBackend`]), and why it still holds:
//! - New space reads as zeros. A sector of zeros in the file was never written, and is given as it is.
//! - A write changes no byte outside its range, even if it tears. XTS enciphers each 16 bytes by themselves, so the
//!   rest of a sector is written again exactly as it was.
//! - A byte is written whole or not at all. Here that has to hold for 16 aligned bytes; disks give it for 512.
//!
//! XTS hides, and proves nothing: damage is found by redb's checksums when the store is opened.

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
/// The plain page: [`MAGIC`], the file's own salt, and what tells whether a key fits. It is written once.
/// As long as a page of redb, so that those stay aligned with the file system's.
const FRONT: u64 = 4096;
const MAGIC: &[u8; 32] = b"okno office: sealed store, v. 1\n";

pub(crate) struct Sectors<M> {
    medium: M,
    cipher: Xts128<Aes256>,
    /// Held while part of a sector is replaced.
    patching: Mutex<()>,
}

fn fit(salt: &[u8], key: &StoreKey) -> [u8; 32] {
    *derive(salt, key.0.as_slice(), "okno store: fit")
}

fn failed(why: BackendError) -> SealedError {
    SealedError::Store(why.to_string())
}

impl<M: StorageBackend> Sectors<M> {
    /// On an empty medium.
    pub(crate) fn create(medium: M, key: &StoreKey) -> Result<Self, SealedError> {
        if medium.len().map_err(failed)? > 0 {
            return Err(SealedError::Store("a new store needs an empty medium".into()));
        }
        let salt = random::<32>()?;
        medium.set_len(FRONT).map_err(failed)?;
        medium.write(0, [*MAGIC, salt, fit(&salt, key)].as_flattened()).map_err(failed)?;
        Ok(Self::new(medium, &salt, key))
    }

    /// Writes nothing.
    pub(crate) fn open(medium: M, key: &StoreKey) -> Result<Self, SealedError> {
        let mut front = [[0; 32]; 3];
        // With nothing behind the front, redb would take what is left of a store for a new one.
        if medium.len().map_err(failed)? > FRONT {
            medium.read(0, front.as_flattened_mut()).map_err(failed)?;
        }
        let [magic, salt, fits] = front;
        if magic != *MAGIC {
            let why = "it is cut short, or does not begin as a sealed store".into();
            return Err(SealedError::Damaged { what: "the store".into(), why });
        }
        if fits != fit(&salt, key) {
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
        self.medium.read(FRONT + first * SECTOR as u64, out)?;
        for (number, sector) in (first..).zip(out.chunks_exact_mut(SECTOR)) {
            if sector.iter().any(|byte| *byte != 0) {
                self.cipher.decrypt_sector(sector, get_tweak_default(number.into()));
            }
        }
        Ok(())
    }

    fn write_sectors(&self, first: u64, mut bytes: Vec<u8>) -> Result<(), BackendError> {
        self.cipher.encrypt_area(&mut bytes, SECTOR, first.into(), get_tweak_default);
        self.medium.write(FRONT + first * SECTOR as u64, &bytes)
    }
}

/// The sectors that hold a range: the first one, where in it the range begins, and the bytes of all.
fn around(offset: u64, length: usize) -> (u64, usize, usize) {
    let skip = (offset % SECTOR as u64) as usize;
    (offset / SECTOR as u64, skip, (skip + length).next_multiple_of(SECTOR))
}

impl<M: StorageBackend> StorageBackend for Sectors<M> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.medium.len()?.saturating_sub(FRONT))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let (first, skip, length) = around(offset, out.len());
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
        self.medium.set_len(FRONT + len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.medium.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let (first, skip, length) = around(offset, data.len());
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
