//! A seekable reader of an encrypted file's plaintext, which holds one chunk in memory.

use super::{
    FileError, Id, Key,
    seal::{CHUNK, Sealed},
};
use std::{
    fmt,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
};

/// Reads a stored file's plaintext and returns only authenticated bytes. Corruption gives an `InvalidData`
/// error, which [`FileError::from`] converts back.
pub struct Reader {
    sealed: Sealed,
    size: u64,
    at: u64,
    /// The number of the chunk in `plain`.
    held: Option<u64>,
    plain: Vec<u8>,
}

impl fmt::Debug for Reader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Reader(at {} of {})", self.at, self.size)
    }
}

impl Reader {
    pub(super) fn new(sealed: Sealed, size: u64) -> Self {
        Self { sealed, size, at: 0, held: None, plain: Vec::new() }
    }

    pub(super) fn open_complete(file: File, key: &Key, id: &Id) -> Result<Self, FileError> {
        let sealed = Sealed::open(file, key)?;
        let size = sealed.read_trailer(id)?;
        Ok(Self::new(sealed, size))
    }

    /// Returns the file's plaintext size in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }
}

impl Read for Reader {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.at >= self.size {
            return Ok(0);
        }
        let number = self.at / CHUNK;
        if self.held != Some(number) {
            self.held = None;
            self.sealed.read_chunk(number, self.size, &mut self.plain)?;
            self.held = Some(number);
        }
        let given = (&self.plain[(self.at % CHUNK) as usize..]).read(into)?;
        self.at += given as u64;
        Ok(given)
    }
}

impl Seek for Reader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let at = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::End(by) => self.size.checked_add_signed(by),
            SeekFrom::Current(by) => self.at.checked_add_signed(by),
        };
        self.at = at.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "before the first byte"))?;
        Ok(self.at)
    }
}
