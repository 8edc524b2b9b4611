//! The recovery code: 130 random bits and a 20-bit checksum, written as six groups of five Crockford base 32
//! characters.

use crate::{SealedError, keys::random};
use ring::digest;
use std::fmt;
use zeroize::Zeroizing;

const ALPHABET: &str = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const RANDOM_SIGNS: usize = 26;
const SIGNS: usize = 30;
const GROUP: usize = 5;
/// The maximum length of typed input, in bytes.
const TYPED_MAX: usize = 256;

/// A mapping from Russian letters to the Latin letters that the user meant.
type Reading = (&'static str, &'static str);
/// Maps Russian letters to the Latin ones that look the same on paper.
const LOOKS: Reading = ("АВЕЗКМНОРСТУХ", "ABE3KMHOPCTYX");
/// Maps Russian letters to the Latin ones on the same keys, for input typed in the Russian layout.
const KEYS: Reading = ("ЙЦУКЕНГШЩЗФЫВАПРОЛДЯЧСМИТЬ", "QWERTYUIOPASDFGHJKLZXCVBNM");

/// A code that unlocks one office server's disk without the cluster. It is displayed once and never stored.
/// Its memory is wiped on drop.
pub struct RecoveryCode(Zeroizing<[u8; SIGNS]>);

impl RecoveryCode {
    pub(crate) fn random() -> Result<Self, SealedError> {
        let mut signs = Zeroizing::new(random::<SIGNS>()?.map(|byte| byte % 32));
        let check = check(&signs);
        signs[RANDOM_SIGNS..].copy_from_slice(&check);
        Ok(Self(signs))
    }

    /// Parses a typed code. It ignores case, spaces and dashes, reads O as 0 and I and L as 1, and accepts
    /// Russian letters by appearance or by keyboard position.
    pub(crate) fn typed(text: &str) -> Result<Self, SealedError> {
        let code = [LOOKS, KEYS].into_iter().find_map(|reading| Self::read(text, reading));
        code.ok_or(SealedError::CodeMistyped)
    }

    fn read(text: &str, (russian, latin): Reading) -> Option<Self> {
        if text.len() > TYPED_MAX {
            return None;
        }
        let mut typed = text.chars().filter(|sign| sign.is_alphanumeric()).flat_map(char::to_uppercase);
        let mut signs = Zeroizing::new([0; SIGNS]);
        for value in signs.iter_mut() {
            let sign = typed.next()?;
            let meant = russian.chars().zip(latin.chars()).find(|(letter, _)| *letter == sign);
            let sign = match meant.map_or(sign, |(_, meant)| meant) {
                'O' => '0',
                'I' | 'L' => '1',
                sign => sign,
            };
            *value = u8::try_from(ALPHABET.find(sign)?).ok()?;
        }
        (typed.next().is_none() && signs[RANDOM_SIGNS..] == check(&signs)).then_some(Self(signs))
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0[..RANDOM_SIGNS]
    }

    /// Formats the code for printing: `XXXXX-XXXXX-XXXXX-XXXXX-XXXXX-XXXXX`.
    pub fn written(&self) -> Zeroizing<String> {
        let mut text = Zeroizing::new(String::with_capacity(SIGNS + SIGNS / GROUP));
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
fn check(signs: &[u8; SIGNS]) -> [u8; SIGNS - RANDOM_SIGNS] {
    let digest = digest::digest(&digest::SHA256, &signs[..RANDOM_SIGNS]);
    std::array::from_fn(|place| digest.as_ref()[place] % 32)
}

impl fmt::Debug for RecoveryCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecoveryCode(..)")
    }
}
