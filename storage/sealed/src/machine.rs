//! The one plain file of the data directory: which machine this is, and its secret under the recovery code.
//!
//! Joining has two steps, so that a crash or a lost answer between them does no harm. [`Machine::create`] makes the id
//! last before the cluster hears of it, and gives the same id until [`Machine::joined`] has written the generation.
//! The secret never lies here in the plain, not even meanwhile: the one that counts is read back from the cluster.

use crate::{
    RecoveryCode, SealedError, Secret,
    keys::{derive, random},
    place,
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
pub const MACHINE_NAME: &str = "machine.toml";
const FORM: u32 = 1;
const FILE_BYTES_MAX: u64 = 4096;
/// The first line, before the SHA-256 of the others: a damaged count or salt must not pass for another machine's.
const HEAD: &str = "# Written by okno-office. Never edit it, and never copy it to another machine. ";

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Record {
    form: u32,
    office: String,
    /// 0: the join is not finished.
    generation: u64,
    #[serde(with = "hex")]
    id: [u8; 32],
    starts: u64,
    start: Uuid,
    /// The cluster has heard of this start.
    confirmed: bool,
    #[serde(with = "hex")]
    salt: [u8; 32],
    /// The secret under the recovery code; empty until the join is finished.
    #[serde(with = "hex")]
    wrapped: Vec<u8>,
}

/// An office's machine as its disk knows it. Every change is on the disk before its call returns. From the first
/// change until it is dropped, other processes can change nothing: they get [`SealedError::InUse`].
pub struct Machine {
    path: PathBuf,
    record: Record,
    lock: Option<File>,
}

impl Machine {
    /// Begins to join, or takes up a join that was not finished. Makes the directory if it is not there.
    /// [`SealedError::Joined`]: this disk has joined.
    pub fn create(directory: &Path, office: &str) -> Result<Self, SealedError> {
        if !directory.is_dir() {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(directory)
                .map_err(SealedError::io(directory))?;
            place::sync_name(directory)?;
        }
        let path = directory.join(MACHINE_NAME);
        let lock = Some(place::lock(&path)?);
        let record = match read(&path)? {
            Some(Record { office, generation: generation @ 1.., .. }) => {
                return Err(SealedError::Joined { directory: directory.into(), office, generation });
            }
            Some(begun) if begun.office == office => begun,
            _ => Record {
                form: FORM,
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

    /// Finishes the join, with the generation and the secret that the cluster holds.
    pub fn joined(&mut self, generation: u64, secret: &Secret) -> Result<RecoveryCode, SealedError> {
        self.hold()?;
        self.wrap(Record { generation, confirmed: true, ..self.record.clone() }, secret)
    }

    /// Reads only, so it may be called beside a running program. [`SealedError::NotJoined`]: no join was finished.
    pub fn load(directory: &Path) -> Result<Self, SealedError> {
        let path = directory.join(MACHINE_NAME);
        let record = read(&path)?.filter(|record| record.generation > 0);
        let record = record.ok_or_else(|| SealedError::NotJoined(directory.into()))?;
        Ok(Self { path, record, lock: None })
    }

    /// Once at every start. It counts on only from a start that the cluster has confirmed: otherwise a copy of the
    /// disk that was fenced would get ahead of the machine in charge by starting often enough.
    pub fn begin_start(&mut self) -> Result<(), SealedError> {
        self.hold()?;
        if !self.record.confirmed {
            return Ok(());
        }
        let (starts, start) = (self.record.starts + 1, Uuid::from_bytes(random()?));
        self.keep(Record { starts, start, confirmed: false, ..self.record.clone() })
    }

    /// The cluster has taken this start for the machine in charge. Costs nothing when repeated.
    pub fn confirm_start(&mut self) -> Result<(), SealedError> {
        self.hold()?;
        if self.record.confirmed {
            return Ok(());
        }
        self.keep(Record { confirmed: true, ..self.record.clone() })
    }

    /// The secret, for the recovery code as somebody typed it. Errors: [`SealedError::CodeMistyped`], [`SealedError::CodeWrong`].
    pub fn open_with(&self, typed: &str) -> Result<Secret, SealedError> {
        let (key, nonce) = wrapping(&self.record, &RecoveryCode::typed(typed)?);
        let mut bytes = Zeroizing::new(self.record.wrapped.clone());
        let secret = key.open_in_place(nonce, aead::Aad::from(self.record.id), &mut bytes);
        Secret::from_bytes(secret.map_err(|_| SealedError::CodeWrong)?)
    }

    /// A new code in place of a lost one. The old one still opens copies of the disk that were made before.
    pub fn renew_code(&mut self, secret: &Secret) -> Result<RecoveryCode, SealedError> {
        self.hold()?;
        self.wrap(self.record.clone(), secret)
    }

    pub fn office(&self) -> &str {
        &self.record.office
    }

    /// 0 until the join is finished.
    pub fn generation(&self) -> u64 {
        self.record.generation
    }

    /// By this, and the office's certificate, the cluster knows the machine: it belongs in no log.
    pub fn id(&self) -> [u8; 32] {
        self.record.id
    }

    /// The starts that the cluster has confirmed, and this one.
    pub fn starts(&self) -> u64 {
        self.record.starts
    }

    /// Random for each value of [`Machine::starts`].
    pub fn start(&self) -> Uuid {
        self.record.start
    }

    pub(crate) fn salt(&self) -> &[u8; 32] {
        &self.record.salt
    }

    fn hold(&mut self) -> Result<(), SealedError> {
        if self.lock.is_none() {
            let lock = place::lock(&self.path)?;
            // Whoever had the lock may have written since it was loaded.
            self.record = read(&self.path)?.ok_or_else(|| SealedError::NotJoined(self.path.clone()))?;
            self.lock = Some(lock);
        }
        Ok(())
    }

    fn wrap(&mut self, record: Record, secret: &Secret) -> Result<RecoveryCode, SealedError> {
        let code = RecoveryCode::random()?;
        let (key, nonce) = wrapping(&record, &code);
        let mut bytes = Zeroizing::new(*secret.bytes());
        let tag = key
            .seal_in_place_separate_tag(nonce, aead::Aad::from(record.id), bytes.as_mut_slice())
            .expect("32 bytes are not too many for AES-GCM");
        self.keep(Record { wrapped: [bytes.as_slice(), tag.as_ref()].concat(), ..record })?;
        Ok(code)
    }

    fn keep(&mut self, record: Record) -> Result<(), SealedError> {
        write(&self.path, &record)?;
        self.record = record;
        Ok(())
    }
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "machine of {}, generation {}, start {}", self.office(), self.generation(), self.starts())
    }
}

/// A code is too long to be guessed, so it needs no slow hash; it wraps once, so its nonce may be fixed.
fn wrapping(record: &Record, code: &RecoveryCode) -> (aead::LessSafeKey, aead::Nonce) {
    let key = derive(&record.salt, code.bytes(), "okno office: recovery");
    let key = aead::UnboundKey::new(&aead::AES_256_GCM, key.as_slice()).expect("the key has 256 bits");
    (aead::LessSafeKey::new(key), aead::Nonce::assume_unique_for_key([0; aead::NONCE_LEN]))
}

fn head(body: &str) -> String {
    format!("{HEAD}{}", hex::encode(digest::digest(&digest::SHA256, body.as_bytes())))
}

fn damaged(path: &Path, why: impl fmt::Display) -> SealedError {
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
    let (_, body) = whole.ok_or_else(|| damaged(path, "its checksum fails"))?;
    // The message alone: the whole error would quote the file.
    let record: Record = toml::from_str(body).map_err(|why| damaged(path, why.message()))?;
    if record.form != FORM {
        return Err(damaged(path, format!("it has form {}", record.form)));
    }
    Ok(Some(record))
}

fn write(path: &Path, record: &Record) -> Result<(), SealedError> {
    let body = toml::to_string(record).map_err(|why| damaged(path, why))?;
    let mut file = place::draft(path)?;
    file.write_all(format!("{}\n{body}", head(&body)).as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(SealedError::io(path))?;
    place::publish(path)
}
