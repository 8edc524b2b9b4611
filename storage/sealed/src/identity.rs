//! An office server's identity file, the only unencrypted file in its data directory. It identifies the
//! server and holds the disk secret, encrypted with the recovery code.
//!
//! Joining takes two steps, so that a crash or a lost response between them is harmless. [`ServerIdentity::create`]
//! persists the id before the cluster learns it, and returns the same id until [`ServerIdentity::joined`] has
//! written the generation. The secret is never stored unencrypted, even temporarily; the authoritative one is
//! read back from the cluster.

use crate::{
    RecoveryCode, SealedError, Secret, file_ops,
    keys::{derive, random},
};
use ring::{aead, digest};
use serde::{Deserialize, Serialize};
use std::{
    fmt,
    fs::{DirBuilder, File},
    io::{self, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};
use uuid::Uuid;
use zeroize::Zeroizing;

/// The file's name in the data directory.
pub const IDENTITY_NAME: &str = "machine.toml";
const FORMAT: u32 = 1;
const FILE_BYTES_MAX: u64 = 4096;
/// The start of the file's first line, which ends with the SHA-256 of the remaining lines. With this
/// checksum, a damaged start counter or salt is reported as corruption rather than mistaken for another
/// server's.
const HEAD: &str = "# Written by okno-office. Never edit it, and never copy it to another machine. ";

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Record {
    form: u32,
    office: String,
    /// The server's generation, or 0 if the join is not finished.
    generation: u64,
    #[serde(with = "hex")]
    id: [u8; 32],
    starts: u64,
    start: Uuid,
    /// True if the cluster has confirmed this start.
    confirmed: bool,
    #[serde(with = "hex")]
    salt: [u8; 32],
    /// The secret, encrypted with the recovery code. It is empty until the join is finished.
    #[serde(with = "hex")]
    wrapped: Vec<u8>,
}

/// The persistent identity of an office server. Every change is durable before its method returns. From the
/// first change until it is dropped it holds a lock, and changes by other processes fail with
/// [`SealedError::InUse`].
pub struct ServerIdentity {
    path: PathBuf,
    record: Record,
    lock: Option<File>,
}

impl ServerIdentity {
    /// Starts a join or resumes an unfinished one, creating the directory if necessary. Fails with
    /// [`SealedError::Joined`] if this disk has already joined.
    pub fn create(directory: &Path, office: &str) -> Result<Self, SealedError> {
        if !directory.is_dir() {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(directory)
                .map_err(SealedError::io(directory))?;
            file_ops::sync_parent(directory)?;
        }
        let path = directory.join(IDENTITY_NAME);
        let lock = Some(file_ops::lock(&path)?);
        let record = match read(&path)? {
            Some(Record { office, generation: generation @ 1.., .. }) => {
                return Err(SealedError::Joined { directory: directory.into(), office, generation });
            }
            Some(begun) if begun.office == office => begun,
            _ => Record {
                form: FORMAT,
                office: office.into(),
                generation: 0,
                id: random()?,
                starts: 1,
                start: Uuid::from_bytes(random()?),
                confirmed: false,
                salt: random()?,
                wrapped: Vec::new(),
            },
        };
        write(&path, &record)?;
        Ok(Self { path, record, lock })
    }

    /// Finishes the join with the generation and secret that the cluster holds, and returns the new recovery
    /// code.
    pub fn joined(&mut self, generation: u64, secret: &Secret) -> Result<RecoveryCode, SealedError> {
        self.ensure_locked()?;
        self.wrap(Record { generation, confirmed: true, ..self.record.clone() }, secret)
    }

    /// Loads the identity without locking, so it is safe beside a running server. Fails with
    /// [`SealedError::NotJoined`] if no join was finished.
    pub fn load(directory: &Path) -> Result<Self, SealedError> {
        let path = directory.join(IDENTITY_NAME);
        let record = read(&path)?.filter(|record| record.generation > 0);
        let record = record.ok_or_else(|| SealedError::NotJoined(directory.into()))?;
        Ok(Self { path, record, lock: None })
    }

    /// Records a new start. Call it once per start. The counter advances only from a start that the cluster
    /// has confirmed; otherwise a fenced copy of the disk could overtake the active server by restarting
    /// often enough.
    pub fn begin_start(&mut self) -> Result<(), SealedError> {
        self.ensure_locked()?;
        if !self.record.confirmed {
            return Ok(());
        }
        let (starts, start) = (self.record.starts + 1, Uuid::from_bytes(random()?));
        self.save(Record { starts, start, confirmed: false, ..self.record.clone() })
    }

    /// Records that the cluster has accepted this start as the office's active server. Repeated calls write
    /// nothing.
    pub fn confirm_start(&mut self) -> Result<(), SealedError> {
        self.ensure_locked()?;
        if self.record.confirmed {
            return Ok(());
        }
        self.save(Record { confirmed: true, ..self.record.clone() })
    }

    /// Decrypts the secret with a typed recovery code. Fails with [`SealedError::CodeMistyped`] or
    /// [`SealedError::CodeWrong`].
    pub fn open_with(&self, typed: &str) -> Result<Secret, SealedError> {
        let (key, nonce) = wrapping_key(&self.record, &RecoveryCode::typed(typed)?);
        let mut bytes = Zeroizing::new(self.record.wrapped.clone());
        let secret = key.open_in_place(nonce, aead::Aad::from(self.record.id), &mut bytes);
        Secret::from_bytes(secret.map_err(|_| SealedError::CodeWrong)?)
    }

    /// Replaces a lost recovery code. The old code still opens earlier copies of the disk.
    pub fn renew_code(&mut self, secret: &Secret) -> Result<RecoveryCode, SealedError> {
        self.ensure_locked()?;
        self.wrap(self.record.clone(), secret)
    }

    pub fn office(&self) -> &str {
        &self.record.office
    }

    /// Returns the server's generation, which is 0 until the join is finished.
    pub fn generation(&self) -> u64 {
        self.record.generation
    }

    /// Returns the server's id. With the office's certificate it authenticates the server, so never log it.
    pub fn id(&self) -> [u8; 32] {
        self.record.id
    }

    /// Returns the number of confirmed starts, plus the current one.
    pub fn starts(&self) -> u64 {
        self.record.starts
    }

    /// Returns the random id of this start. It changes whenever [`ServerIdentity::starts`] does.
    pub fn start(&self) -> Uuid {
        self.record.start
    }

    pub(crate) fn salt(&self) -> &[u8; 32] {
        &self.record.salt
    }

    fn ensure_locked(&mut self) -> Result<(), SealedError> {
        if self.lock.is_none() {
            let lock = file_ops::lock(&self.path)?;
            // The previous lock holder may have changed the file since it was loaded.
            self.record = read(&self.path)?.ok_or_else(|| SealedError::NotJoined(self.path.clone()))?;
            self.lock = Some(lock);
        }
        Ok(())
    }

    fn wrap(&mut self, record: Record, secret: &Secret) -> Result<RecoveryCode, SealedError> {
        let code = RecoveryCode::random()?;
        let (key, nonce) = wrapping_key(&record, &code);
        let mut bytes = Zeroizing::new(*secret.bytes());
        let tag = key
            .seal_in_place_separate_tag(nonce, aead::Aad::from(record.id), bytes.as_mut_slice())
            .expect("32 bytes are not too many for AES-GCM");
        self.save(Record { wrapped: [bytes.as_slice(), tag.as_ref()].concat(), ..record })?;
        Ok(code)
    }

    fn save(&mut self, record: Record) -> Result<(), SealedError> {
        write(&self.path, &record)?;
        self.record = record;
        Ok(())
    }
}

impl fmt::Debug for ServerIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "machine of {}, generation {}, start {}", self.office(), self.generation(), self.starts())
    }
}

/// Returns the key and nonce that encrypt the secret. The code is too long to guess, so no slow hash is
/// needed. Each code encrypts only once, so the nonce can be fixed.
fn wrapping_key(record: &Record, code: &RecoveryCode) -> (aead::LessSafeKey, aead::Nonce) {
    let key = derive(&record.salt, code.bytes(), "okno office: recovery");
    let key = aead::UnboundKey::new(&aead::AES_256_GCM, key.as_slice()).expect("the key has 256 bits");
    (aead::LessSafeKey::new(key), aead::Nonce::assume_unique_for_key([0; aead::NONCE_LEN]))
}

fn head(body: &str) -> String {
    format!("{HEAD}{}", hex::encode(digest::digest(&digest::SHA256, body.as_bytes())))
}

fn corrupt(path: &Path, why: impl fmt::Display) -> SealedError {
    SealedError::Damaged { what: path.display().to_string(), why: why.to_string() }
}

fn read(path: &Path) -> Result<Option<Record>, SealedError> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes)) {
        Err(why) if why.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other.map_err(SealedError::io(path))?,
    };
    let text = String::from_utf8_lossy(&bytes);
    let whole = text.split_once('\n').filter(|(first, body)| *first == head(body));
    let (_, body) = whole.ok_or_else(|| corrupt(path, "its checksum fails"))?;
    // Use only the message, because the full error would quote the file's contents.
    let record: Record = toml::from_str(body).map_err(|why| corrupt(path, why.message()))?;
    if record.form != FORMAT {
        return Err(corrupt(path, format!("it has form {}", record.form)));
    }
    Ok(Some(record))
}

fn write(path: &Path, record: &Record) -> Result<(), SealedError> {
    let body = toml::to_string(record).map_err(|why| corrupt(path, why))?;
    let mut file = file_ops::create_temp(path)?;
    file.write_all(format!("{}\n{body}", head(&body)).as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(SealedError::io(path))?;
    file_ops::publish(path)
}
