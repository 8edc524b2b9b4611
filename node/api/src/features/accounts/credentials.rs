//! Credential records, against which passwords, one-time codes and recovery codes are verified (R-S2).
//!
//! A record contains no plaintext secret. The password is hashed with Argon2id and a per-record salt. The
//! first bytes of the output verify the password. The rest is a one-time pad that encrypts the second
//! factor's secrets and nothing else. A backup or a copied disk therefore reveals neither, and no key has to
//! be stored outside the cluster.
//!
//! Passwords are hashed in Unicode form NFKC, so that «й» is the same letter on every keyboard. Records of
//! older releases hold the hash of the text as it was typed, so that text is tried too.

use argon2::{Algorithm, Argon2, Params, Version};
use rand::{RngCore, rngs::OsRng};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use totp_rs::{Algorithm as CodeAlgorithm, Builder};
use unicode_normalization::UnicodeNormalization;

/// The Argon2id memory cost in KiB. It and [`PASSES`] follow OWASP's password storage cheat sheet for one
/// lane.
const MEMORY_KIB: u32 = 19 * 1_024;
const PASSES: u32 = 2;
/// The length of the password verifier, in bytes.
const VERIFIER_BYTES: usize = 32;
/// The length of the authenticator's secret, in bytes (RFC 4226 recommends 20).
pub const SECRET_BYTES: usize = 20;
/// The number of recovery codes that a second factor has.
pub const RECOVERY_CODES: usize = 10;
/// The length of a recovery code's digest, in bytes.
const DIGEST_BYTES: usize = 16;
const SEALED_BYTES: usize = SECRET_BYTES + RECOVERY_CODES * DIGEST_BYTES;
/// The validity period of one authenticator code, in seconds (RFC 6238).
const PERIOD_SECONDS: u64 = 30;

/// A credential record, which is stored as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    form: u8,
    memory_kib: u32,
    passes: u32,
    #[serde(with = "hex")]
    salt: [u8; 16],
    #[serde(with = "hex")]
    proof: [u8; VERIFIER_BYTES],
    /// The encrypted secrets of the second factor, or empty if there is none.
    #[serde(with = "hex")]
    sealed: Vec<u8>,
    /// The verifiers of the former passwords, newest first. Older releases ignore them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    former: Vec<Verifier>,
    /// The mobile number that receives codes. It is written from feature level 10 on.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    phone: String,
}

/// What is needed to recognise a former password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verifier {
    memory_kib: u32,
    passes: u32,
    #[serde(with = "hex")]
    salt: [u8; 16],
    #[serde(with = "hex")]
    proof: [u8; VERIFIER_BYTES],
}

impl Verifier {
    /// Returns the pad of the second factor if `password` is the right one.
    fn verify(&self, password: &str) -> Option<[u8; SEALED_BYTES]> {
        let normal = normalise(password);
        let as_typed = (normal != password).then_some(password);
        [normal.as_str()].into_iter().chain(as_typed).find_map(|password| {
            let (proof, pad) = derive(password, &self.salt, self.memory_kib, self.passes)?;
            // Comparing digests instead of the values keeps the timing from revealing anything about the
            // password.
            (Sha256::digest(proof) == Sha256::digest(self.proof)).then_some(pad)
        })
    }
}

impl Record {
    const fn verifier(&self) -> Verifier {
        Verifier { memory_kib: self.memory_kib, passes: self.passes, salt: self.salt, proof: self.proof }
    }
}

pub fn normalise(password: &str) -> String {
    password.nfkc().collect()
}

/// Returns the verifiers of a record's last `count` passwords, newest first. The record's own password is among
/// them only if `with_current` is set.
pub fn history(record: &[u8], with_current: bool, count: usize) -> Vec<Verifier> {
    let Ok(record) = serde_json::from_slice::<Record>(record) else { return Vec::new() };
    with_current.then(|| record.verifier()).into_iter().chain(record.former).take(count).collect()
}

/// Returns true if `password` is one of `history`. Takes tens of milliseconds for each.
pub fn is_among(history: &[Verifier], password: &str) -> bool {
    history.iter().any(|former| former.verify(password).is_some())
}

/// The secrets of a second factor.
#[derive(Clone, PartialEq, Eq)]
pub struct SecondFactor {
    secret: [u8; SECRET_BYTES],
    /// The digests of the recovery codes. A used code's digest is all zeros.
    recovery: [[u8; DIGEST_BYTES]; RECOVERY_CODES],
    /// The mobile number that receives a code at each sign-in, or empty.
    pub phone: String,
}

/// The second-factor code that the user's input matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CodeMatch {
    /// The authenticator's code for this time period.
    Period(u64),
    /// The recovery code with this index.
    Recovery(u8),
}

/// Creates the record for a password and an optional second factor. The password is hashed as it is given. Takes
/// tens of milliseconds.
pub fn seal(password: &str, factor: Option<&SecondFactor>, former: Vec<Verifier>) -> Vec<u8> {
    let mut salt = [0; 16];
    OsRng.fill_bytes(&mut salt);
    let (proof, pad) =
        derive(password, &salt, MEMORY_KIB, PASSES).expect("the constants are within Argon2's bounds");
    let sealed = factor.map(|factor| xor(&pad, &factor.bytes())).unwrap_or_default();
    let phone = factor.map(|factor| factor.phone.clone()).unwrap_or_default();
    let record =
        Record { form: 1, memory_kib: MEMORY_KIB, passes: PASSES, salt, proof, sealed, former, phone };
    serde_json::to_vec(&record).expect("numbers and texts")
}

/// Verifies a password and decrypts the second factor. Returns `None` if the password is wrong or the record
/// is malformed, and `Some(None)` if the password is correct and there is no second factor. Takes tens of
/// milliseconds.
pub fn open(record: &[u8], password: &str) -> Option<Option<SecondFactor>> {
    let record: Record = serde_json::from_slice(record).ok()?;
    let pad = record.verifier().verify(password)?;
    if record.sealed.is_empty() {
        Some(None)
    } else {
        SecondFactor::from_bytes(&xor(&pad, &record.sealed))
            .map(|factor| Some(SecondFactor { phone: record.phone, ..factor }))
    }
}

/// Spends as much time as a password check, so that response times do not reveal which accounts exist.
pub fn dummy_check(password: &str) {
    let nobody =
        Verifier { memory_kib: MEMORY_KIB, passes: PASSES, salt: [0; 16], proof: [0; VERIFIER_BYTES] };
    std::hint::black_box(nobody.verify(password));
}

fn derive(
    password: &str,
    salt: &[u8],
    memory_kib: u32,
    passes: u32,
) -> Option<([u8; VERIFIER_BYTES], [u8; SEALED_BYTES])> {
    let mut out = [0; VERIFIER_BYTES + SEALED_BYTES];
    let params = Params::new(memory_kib, passes, 1, Some(out.len())).ok()?;
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
        .hash_password_into(password.as_bytes(), salt, &mut out)
        .ok()?;
    let (proof, pad) = out.split_at(VERIFIER_BYTES);
    Some((proof.try_into().ok()?, pad.try_into().ok()?))
}

fn xor(pad: &[u8; SEALED_BYTES], bytes: &[u8]) -> Vec<u8> {
    bytes.iter().zip(pad).map(|(byte, pad)| byte ^ pad).collect()
}

/// Hashes a recovery code, ignoring separators and letter case.
fn digest(code: &str) -> [u8; DIGEST_BYTES] {
    Sha256::digest(bare(code).as_bytes())[..DIGEST_BYTES].try_into().expect("half a digest")
}

/// Returns the characters of a recovery code that count.
fn bare(code: &str) -> String {
    code.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_uppercase()).collect()
}

/// Returns true if a recovery code has the ten letters and digits that the contract asks for.
pub fn is_recovery_code(code: &str) -> bool {
    bare(code).len() >= 10
}

impl SecondFactor {
    pub fn new(secret: [u8; SECRET_BYTES], codes: &[String; RECOVERY_CODES]) -> Self {
        Self { secret, recovery: std::array::from_fn(|at| digest(&codes[at])), phone: String::new() }
    }

    /// Returns the factor without its used recovery codes. `used` has one bit per code.
    pub fn without(mut self, used: u32) -> Self {
        for (index, digest) in self.recovery.iter_mut().enumerate() {
            if used & (1 << index) != 0 {
                *digest = [0; DIGEST_BYTES];
            }
        }
        self
    }

    /// Checks an authenticator code or a recovery code at the given time, and returns what it matched. The
    /// clocks may differ by one period.
    pub fn check(&self, code: &str, now_seconds: u64) -> Option<CodeMatch> {
        let digits: String = code.chars().filter(|c| !c.is_whitespace() && *c != '-').collect();
        if digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit()) {
            let codes = Builder::new()
                .with_algorithm(CodeAlgorithm::SHA1)
                .with_digits(6)
                .with_step_duration(PERIOD_SECONDS)
                .with_secret(self.secret.to_vec())
                .build()
                .ok()?;
            let now = now_seconds / PERIOD_SECONDS;
            return (now.saturating_sub(1)..=now + 1)
                .find(|period| codes.generate(period * PERIOD_SECONDS).to_string() == digits)
                .map(CodeMatch::Period);
        }
        let typed = digest(code);
        let index = self.recovery.iter().position(|digest| *digest == typed)?;
        u8::try_from(index).ok().map(CodeMatch::Recovery)
    }

    fn bytes(&self) -> Vec<u8> {
        self.secret.iter().chain(self.recovery.as_flattened()).copied().collect()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (secret, rest) = bytes.split_at_checked(SECRET_BYTES)?;
        let mut recovery = [[0; DIGEST_BYTES]; RECOVERY_CODES];
        for (digest, part) in recovery.iter_mut().zip(rest.as_chunks::<DIGEST_BYTES>().0) {
            digest.copy_from_slice(part);
        }
        Some(Self { secret: secret.try_into().ok()?, recovery, phone: String::new() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn factor() -> SecondFactor {
        SecondFactor::new(*b"12345678901234567890", &std::array::from_fn(|n| format!("ABCDE-0000{n}")))
    }

    #[test]
    fn a_password_opens_its_own_record_only() {
        let record = seal("верный пароль", Some(&factor()), Vec::new());
        assert!(open(&record, "верный пароль").expect("right").expect("a factor") == factor());
        assert!(open(&record, "верный  пароль").is_none());
        assert!(open(&seal("a", None, Vec::new()), "a") == Some(None));
        assert_ne!(
            seal("a", None, Vec::new()),
            seal("a", None, Vec::new()),
            "each record has a salt of its own"
        );
        let text = String::from_utf8(record).expect("JSON");
        assert!(!text.contains(&hex::encode(b"12345678901234567890")), "the secret is sealed");
        assert!(open(b"{}", "a").is_none());
    }

    #[test]
    fn a_password_is_the_same_on_every_keyboard() {
        let (composed, decomposed) = ("мой пароль", "мои\u{306} пароль");
        let record = seal(&normalise(decomposed), None, Vec::new());
        assert!(open(&record, composed).is_some() && open(&record, decomposed).is_some());
        let released = seal(decomposed, None, Vec::new());
        assert!(open(&released, decomposed).is_some(), "a release hashed it as typed");
    }

    #[test]
    fn a_record_remembers_a_bounded_history() {
        let next = |record: Vec<u8>, password| seal(password, None, history(&record, true, 2));
        let record = ["a", "b", "c", "d"].into_iter().fold(Vec::new(), next);
        let former = history(&record, false, 2);
        assert_eq!(
            ["a", "b", "c", "d"].map(|password| is_among(&former, password)),
            [false, true, true, false]
        );
    }

    #[test]
    fn codes_are_those_of_the_standard() {
        // RFC 6238, appendix B: SHA-1, the last six of eight digits.
        for (seconds, code) in [(59, "287082"), (1_111_111_109, "081804"), (20_000_000_000, "353130")] {
            assert_eq!(factor().check(code, seconds), Some(CodeMatch::Period(seconds / 30)));
            assert_eq!(
                factor().check(code, seconds + 30),
                Some(CodeMatch::Period(seconds / 30)),
                "a slow telephone"
            );
            assert_eq!(factor().check(code, seconds + 90), None);
        }
        assert_eq!(factor().check("287 082", 59), Some(CodeMatch::Period(1)), "as authenticators show it");
    }

    #[test]
    fn recovery_codes_are_read_as_people_type_them() {
        assert_eq!(factor().check("abcde 00003", 0), Some(CodeMatch::Recovery(3)));
        assert_eq!(factor().check("ABCDE00003", 0), Some(CodeMatch::Recovery(3)));
        assert_eq!(factor().without(1 << 3).check("ABCDE-00003", 0), None);
        assert_eq!(factor().without(1 << 3).check("ABCDE-00004", 0), Some(CodeMatch::Recovery(4)));
        assert_eq!(factor().check("", 0), None);
    }

    #[test]
    fn a_recovery_code_needs_ten_characters_that_count() {
        assert_eq!(
            ["ABCDE-00003", "", "ABCDE-0000", "двенадцатьбукв"].map(is_recovery_code),
            [true, false, false, false]
        );
    }
}
