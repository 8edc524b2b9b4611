//! The recovery code: 130 random bits and a 20-bit checksum, written as six groups of five Crockford base 32
//! characters.

use crate::{SealedError, keys::random};
use ring::digest;
use std::fmt;
use zeroize::Zeroizing;

const ALPHABET: &str = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const RANDOM_CHARS: usize = 26;
const CHARS: usize = 30;
const GROUP: usize = 5;
/// The maximum length of typed input, in bytes.
const TYPED_MAX: usize = 256;

/// A mapping from Russian letters to the Latin letters that the user meant.
type LetterMap = (&'static str, &'static str);
/// Maps Russian letters to the Latin ones that look the same on paper.
const BY_SHAPE: LetterMap = ("АВЕЗКМНОРСТУХ", "ABE3KMHOPCTYX");
/// Maps Russian letters to the Latin ones on the same keys, for input typed in the Russian layout.
const BY_KEY: LetterMap = ("ЙЦУКЕНГШЩЗФЫВАПРОЛДЯЧСМИТЬ", "QWERTYUIOPASDFGHJKLZXCVBNM");

/// A code that unlocks one office server's disk without the cluster. It is displayed once and never stored.
/// Its memory is wiped on drop.
pub struct RecoveryCode(Zeroizing<[u8; CHARS]>);

impl RecoveryCode {
    pub(crate) fn random() -> Result<Self, SealedError> {
        let mut chars = Zeroizing::new(random::<CHARS>()?.map(|byte| byte % 32));
        let check = checksum(&chars);
        chars[RANDOM_CHARS..].copy_from_slice(&check);
        Ok(Self(chars))
    }

    /// Parses a typed code. It ignores case, spaces and dashes, reads O as 0 and I and L as 1, and accepts
    /// Russian letters by appearance or by keyboard position.
    pub(crate) fn typed(text: &str) -> Result<Self, SealedError> {
        let code = [BY_SHAPE, BY_KEY].into_iter().find_map(|map| Self::read(text, map));
        code.ok_or(SealedError::CodeMistyped)
    }

    fn read(text: &str, (russian, latin): LetterMap) -> Option<Self> {
        if text.len() > TYPED_MAX {
            return None;
        }
        let mut typed = text.chars().filter(|ch| ch.is_alphanumeric()).flat_map(char::to_uppercase);
        let mut chars = Zeroizing::new([0; CHARS]);
        for value in chars.iter_mut() {
            let ch = typed.next()?;
            let meant = russian.chars().zip(latin.chars()).find(|(letter, _)| *letter == ch);
            let ch = match meant.map_or(ch, |(_, meant)| meant) {
                'O' => '0',
                'I' | 'L' => '1',
                ch => ch,
            };
            *value = u8::try_from(ALPHABET.find(ch)?).ok()?;
        }
        (typed.next().is_none() && chars[RANDOM_CHARS..] == checksum(&chars)).then_some(Self(chars))
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0[..RANDOM_CHARS]
    }

    /// Formats the code for printing: `XXXXX-XXXXX-XXXXX-XXXXX-XXXXX-XXXXX`.
    pub fn formatted(&self) -> Zeroizing<String> {
        let mut text = Zeroizing::new(String::with_capacity(CHARS + CHARS / GROUP));
        for (place, value) in self.0.iter().enumerate() {
            if place > 0 && place.is_multiple_of(GROUP) {
                text.push('-');
            }
            text.push(char::from(ALPHABET.as_bytes()[usize::from(*value)]));
        }
        text
    }
}

/// Computes the checksum characters. One typo in a million passes it, and is then rejected as another
/// server's code.
fn checksum(chars: &[u8; CHARS]) -> [u8; CHARS - RANDOM_CHARS] {
    let digest = digest::digest(&digest::SHA256, &chars[..RANDOM_CHARS]);
    std::array::from_fn(|place| digest.as_ref()[place] % 32)
}

impl fmt::Debug for RecoveryCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecoveryCode(..)")
    }
}
