//! The frozen format of a file in the bucket: `OKNOCLD1`, then chunks of up to 64 KiB of AES-256-GCM ciphertext, each
//! followed by its tag. A chunk's nonce is its number.
//!
//! A key belongs to one content, so counted nonces are safe, and a repeated upload gives the same bytes. The reader
//! knows the size from the replicated state, so it notices a cut.

use crate::BucketError;
use ring::{
    aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey},
    rand::{SecureRandom as _, SystemRandom},
};
use std::io::{self, Read, Write};

const MAGIC: &[u8; 8] = b"OKNOCLD1";
const CHUNK: u64 = 64 * 1024;
const TAG: u64 = 16;

pub(super) fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| io::Error::other("the system gives no randomness"))?;
    Ok(bytes)
}

/// Returns the size of the object that holds `size` bytes of plaintext.
pub(super) const fn stored_size(size: u64) -> u64 {
    MAGIC.len() as u64 + size + size.div_ceil(CHUNK) * TAG
}

fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).expect("AES-256 takes 32 bytes"))
}

fn nonce(number: u64) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[NONCE_LEN - 8..].copy_from_slice(&number.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

/// Encrypts the first `size` bytes of `plain`.
pub(super) fn encrypt(
    key: &[u8; 32],
    size: u64,
    mut plain: impl Read,
    mut into: impl Write,
) -> io::Result<()> {
    let (cipher, mut chunk) = (cipher(key), Vec::new());
    into.write_all(MAGIC)?;
    for number in 0..size.div_ceil(CHUNK) {
        chunk.resize((size - number * CHUNK).min(CHUNK) as usize, 0);
        plain.read_exact(&mut chunk)?;
        let sealed = cipher.seal_in_place_append_tag(nonce(number), Aad::empty(), &mut chunk);
        sealed.map_err(|_| io::Error::other("a chunk cannot be encrypted"))?;
        into.write_all(&chunk)?;
    }
    Ok(())
}

/// A reader of the plaintext, which holds one chunk in memory. Do not use it again after an error.
pub(super) struct Decrypting<R> {
    from: R,
    cipher: LessSafeKey,
    /// The number of the next chunk, and (`left`) the size of the plaintext from there on.
    number: u64,
    left: u64,
    plain: io::Cursor<Vec<u8>>,
}

impl<R: Read> Decrypting<R> {
    pub(super) fn new(key: &[u8; 32], size: u64, from: R) -> Self {
        Self { from, cipher: cipher(key), number: 0, left: size, plain: io::Cursor::default() }
    }

    fn next_chunk(&mut self) -> io::Result<()> {
        let mut magic = *MAGIC;
        if self.number == 0 {
            self.from.read_exact(&mut magic)?;
        }
        let size = self.left.min(CHUNK);
        let mut chunk = vec![0; (size + TAG) as usize];
        self.from.read_exact(&mut chunk)?;
        if magic != *MAGIC || self.cipher.open_in_place(nonce(self.number), Aad::empty(), &mut chunk).is_err()
        {
            return Err(BucketError::WrongBytes("a file does not decrypt").into());
        }
        chunk.truncate(size as usize);
        (self.number, self.left, self.plain) = (self.number + 1, self.left - size, io::Cursor::new(chunk));
        Ok(())
    }
}

impl<R: Read> Read for Decrypting<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.left > 0 && self.plain.position() == self.plain.get_ref().len() as u64 {
            self.next_chunk()?;
        }
        self.plain.read(into)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sha2::{Digest as _, Sha256};

    fn decrypt(key: u8, size: usize, stored: &[u8]) -> io::Result<Vec<u8>> {
        let mut plain = Vec::new();
        Decrypting::new(&[key; 32], size as u64, stored).read_to_end(&mut plain).map(|_| plain)
    }

    /// Objects outlive releases, so these bytes must never change.
    #[test]
    fn the_format_is_pinned_and_any_change_is_detected() {
        let (plain, mut stored) = (vec![b'a'; 2 * CHUNK as usize + 1], Vec::new());
        encrypt(&[7; 32], plain.len() as u64, &plain[..], &mut stored).expect("encrypted");
        assert_eq!(stored.len() as u64, stored_size(plain.len() as u64));
        assert_eq!(
            hex::encode(Sha256::digest(&stored)),
            "bbb5f320fa0a2e42a228e462219f6b675e9fa2d924d0b3ae6eb9ee391be9d744"
        );
        assert!(decrypt(7, plain.len(), &stored).expect("intact") == plain);
        assert!(decrypt(8, plain.len(), &stored).is_err(), "another key");
        assert!(decrypt(7, plain.len(), &stored[..stored.len() - 17]).is_err(), "a cut");
        for at in [0, 8, stored.len() / 2, stored.len() - 1] {
            let mut flipped = stored.clone();
            flipped[at] ^= 1;
            assert!(decrypt(7, plain.len(), &flipped).is_err(), "byte {at}");
        }
        stored[8..8 + 2 * (CHUNK + TAG) as usize].rotate_left((CHUNK + TAG) as usize);
        assert!(decrypt(7, plain.len(), &stored).is_err(), "swapped chunks");
    }
}
