//! Backup encryption in the age format, version 1 (age-encryption.org/v1). The files can also be decrypted
//! with `age` and `rage`.
//!
//! A node knows only recipients (public keys), so it can write backups but never read them. Identities
//! (secret keys) are supplied only for verifying or restoring.
#![allow(deprecated, reason = "operators' keys are X25519, which Debian's `age` reads")]

use super::BackupError;
use age::{secrecy::ExposeSecret, x25519};
use sha2::{Digest, Sha256};
use std::{
    io::{self, ErrorKind, Read, Write},
    path::Path,
    str::FromStr,
};

/// The name of the encryption format.
pub const FORMAT: &str = "age-encryption.org/v1";
/// The name of the empty recipient set, which is used for unencrypted backups.
pub const PLAIN: &str = "plain";
/// The maximum number of recipients. Each adds 100 bytes and one key agreement to every file.
const RECIPIENTS_MAX: usize = 16;
/// The maximum size of an identity file. A real one has only a few lines, so a larger file is the wrong file.
const IDENTITY_FILE_BYTES_MAX: u64 = 64 * 1024;

/// The set of public keys that backups are encrypted for. An empty set means no encryption.
#[derive(Clone, Default)]
pub struct Recipients {
    /// The keys in text form, sorted and deduplicated.
    texts: Vec<String>,
    keys: Vec<x25519::Recipient>,
}

impl Recipients {
    /// Parses public keys in the `age1…` format. Refuses a secret key.
    pub fn parse<S: AsRef<str>>(texts: &[S]) -> Result<Self, BackupError> {
        let mut sorted: Vec<String> = texts.iter().map(|text| text.as_ref().trim().to_owned()).collect();
        sorted.sort();
        sorted.dedup();
        if sorted.len() > RECIPIENTS_MAX {
            return Err(BackupError::Refused(format!("expected at most {RECIPIENTS_MAX} recipients")));
        }
        let keys = sorted
            .iter()
            .map(|text| {
                if text.to_ascii_uppercase().starts_with("AGE-SECRET-KEY-") {
                    // Do not include the text in the error, because it is a secret.
                    return Err(BackupError::Refused(
                        "a secret key stands where a recipient belongs: a node holds public keys (age1…) only, and \
                         this one must be taken as known to others now"
                            .into(),
                    ));
                }
                x25519::Recipient::from_str(text).map_err(|detail| {
                    BackupError::Refused(format!("{text:?} is not an age recipient (age1…): {detail}"))
                })
            })
            .collect::<Result<_, _>>()?;
        Ok(Self { texts: sorted, keys })
    }

    pub fn texts(&self) -> &[String] {
        &self.texts
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns a name that identifies this set of recipients. Backups share files only within one set,
    /// because a new recipient must be able to read the whole next backup.
    pub fn name(&self) -> String {
        if self.is_empty() {
            return PLAIN.to_owned();
        }
        hex::encode(&Sha256::digest(self.texts.join("\n").as_bytes())[..8])
    }

    /// Wraps `into` in a writer that encrypts for these recipients, or passes bytes through if there are
    /// none.
    pub fn seal<W: Write>(&self, into: W) -> io::Result<EncryptingWriter<W>> {
        if self.is_empty() {
            return Ok(EncryptingWriter::Plain(into));
        }
        let encryptor =
            age::Encryptor::with_recipients(self.keys.iter().map(|key| key as &dyn age::Recipient))
                .map_err(|error| io::Error::other(error.to_string()))?;
        Ok(EncryptingWriter::Age(Box::new(encryptor.wrap_output(into)?)))
    }
}

/// The writer returned by [`Recipients::seal`]. The output is incomplete until `finish` is called.
pub enum EncryptingWriter<W: Write> {
    Plain(W),
    Age(Box<age::stream::StreamWriter<W>>),
}

impl<W: Write> EncryptingWriter<W> {
    pub fn finish(self) -> io::Result<W> {
        match self {
            Self::Plain(into) => Ok(into),
            Self::Age(stream) => stream.finish(),
        }
    }
}

impl<W: Write> Write for EncryptingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(into) => into.write(bytes),
            Self::Age(stream) => stream.write(bytes),
        }
    }
    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(into) => into.flush(),
            Self::Age(stream) => stream.flush(),
        }
    }
}

/// The secret keys that decrypt backups.
#[derive(Default)]
pub struct Identities(Vec<x25519::Identity>);

impl Identities {
    /// Generates a key, and returns the text of its identity file.
    pub fn generate() -> String {
        let key = x25519::Identity::generate();
        format!("# public key: {}\n{}\n", key.to_public(), key.to_string().expose_secret())
    }

    /// Returns the public keys, in the `age1…` format.
    pub fn recipients(&self) -> Vec<String> {
        self.0.iter().map(|key| key.to_public().to_string()).collect()
    }

    pub fn add(&mut self, more: Self) {
        self.0.extend(more.0);
    }

    /// Loads keys from a file in the format of `age-keygen`: one key per line, with `#` starting a comment.
    pub fn load(path: &Path) -> Result<Self, BackupError> {
        let text =
            okno_settings::read_text(path, IDENTITY_FILE_BYTES_MAX).map_err(|error| match error.kind() {
                ErrorKind::InvalidData | ErrorKind::FileTooLarge | ErrorKind::IsADirectory => {
                    BackupError::Refused(format!("{}: not an identity file: {error}", path.display()))
                }
                _ => BackupError::io(path)(error),
            })?;
        Self::parse(&text).map_err(|detail| BackupError::Refused(format!("{}: {detail}", path.display())))
    }

    /// Parses the text of an identity file. Errors never include key material.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut keys = Vec::new();
        for (number, line) in text.lines().enumerate() {
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let key = x25519::Identity::from_str(line)
                .map_err(|_| format!("line {}: expected AGE-SECRET-KEY-1…", number + 1))?;
            keys.push(key);
        }
        if keys.is_empty() { Err("no key in it".to_owned()) } else { Ok(Self(keys)) }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a reader that decrypts `from` if `encrypted` is true, and otherwise reads it unchanged. `location`
    /// names the source in errors.
    pub fn open<'a>(
        &self,
        location: &str,
        encrypted: bool,
        from: impl Read + 'a,
    ) -> Result<Box<dyn Read + 'a>, BackupError> {
        if !encrypted {
            return Ok(Box::new(from));
        }
        if self.0.is_empty() {
            return Err(BackupError::Refused(format!(
                "{location} is encrypted: name the operator's key with --identity FILE"
            )));
        }
        let decryptor = age::Decryptor::new(from).map_err(|error| {
            BackupError::damaged(location, format!("has no header of an encrypted file: {error}"))
        })?;
        let opened = decryptor.decrypt(self.0.iter().map(|key| key as &dyn age::Identity));
        match opened {
            Ok(stream) => Ok(Box::new(stream)),
            Err(age::DecryptError::NoMatchingKeys) => Err(BackupError::Refused(format!(
                "{location} is not encrypted for any key in the identity file"
            ))),
            Err(error) => Err(BackupError::damaged(location, error.to_string())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair() -> (String, String) {
        let key = x25519::Identity::generate();
        (key.to_public().to_string(), key.to_string().expose_secret().to_owned())
    }

    #[test]
    fn encrypted_data_opens_only_with_its_key() {
        let (public, secret) = pair();
        let recipients = Recipients::parse(&[public]).expect("a recipient");
        let mut seal = recipients.seal(Vec::new()).expect("sealed");
        seal.write_all(b"payload").expect("written");
        let encrypted = seal.finish().expect("finished");
        assert!(encrypted.starts_with(b"age-encryption.org/v1\n"), "the public format");
        let read = |keys: &Identities, bytes: &[u8]| -> Result<Vec<u8>, String> {
            let mut out = Vec::new();
            let mut reader = keys.open("here", true, bytes).map_err(|e| e.to_string())?;
            reader.read_to_end(&mut out).map_err(|e| e.to_string())?;
            Ok(out)
        };
        let keys = Identities::parse(&format!("# the operator's\n{secret}\n")).expect("an identity");
        assert_eq!(read(&keys, &encrypted).expect("opens"), b"payload");
        for at in 0..encrypted.len() {
            let mut bad = encrypted.clone();
            bad[at] ^= 1;
            assert!(read(&keys, &bad).is_err(), "byte {at} flipped");
        }
        assert!(read(&keys, &encrypted[..encrypted.len() - 1]).is_err(), "cut");
        let others = Identities::parse(&pair().1).expect("an identity");
        assert!(read(&others, &encrypted).expect_err("another key").contains("not encrypted for any key"));
        assert!(read(&Identities::default(), &encrypted).expect_err("no key").contains("--identity"));
    }

    #[test]
    fn wrong_keys_are_refused_without_being_printed() {
        let (public, secret) = pair();
        let error_for = |texts: &[&str]| match Recipients::parse(texts) {
            Err(error) => error.to_string(),
            Ok(_) => panic!("{texts:?} must be refused"),
        };
        assert!(error_for(&["age1nonsense"]).contains("not an age recipient"));
        let leaked = error_for(&[&secret]);
        assert!(leaked.contains("secret key") && !leaked.contains(&secret), "{leaked}");
        assert!(Identities::parse("age1xyz").is_err() && Identities::parse("# nothing").is_err());
        let same = Recipients::parse(&[public.clone(), format!(" {public} ")]).expect("twice the same");
        assert_eq!(same.texts().len(), 1);
        assert_ne!(same.name(), PLAIN);
        assert_eq!(Recipients::default().name(), PLAIN);
    }
}
