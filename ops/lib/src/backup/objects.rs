//! Content-addressed storage for the files of backups. A file shared by several backups is stored on the
//! target only once.
//!
//! RocksDB's table files are immutable, so each backup adds only the new ones. An existing object is reread
//! before a new backup depends on it, unless the node knows it to be intact (`known`). A damaged one is written
//! again while the node still has the original.

use super::{
    BackupError, Observer, Phase,
    crypt::{Identities, Recipients},
    manifest::{self, FileEntry, Manifest},
    medium,
    target::{Folder, WorkLock},
    throttle::Throttle,
};
// Hashing is most of a restore's work, and `ring` is faster than `sha2` on processors without SHA instructions.
use ring::digest::{Context, SHA256};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

/// The buffer size for reading and writing.
pub const BUFFER_BYTES: usize = 256 * 1024;
/// The number of bytes written between fsyncs. On a shared disk or controller, a command's fsync waits behind that burst.
const SYNC_EVERY: usize = 1024 * 1024;

/// A file that is synced every [`SYNC_EVERY`] bytes while it is written.
pub(super) struct SyncingFile {
    file: File,
    unsynced: usize,
}

impl SyncingFile {
    pub(super) fn new(file: File) -> Self {
        Self { file, unsynced: 0 }
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        self.file.sync_all()
    }
}

impl Write for SyncingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.unsynced += written;
        if self.unsynced >= SYNC_EVERY {
            self.file.sync_data()?;
            self.unsynced = 0;
        }
        Ok(written)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// A writer that hashes and counts the bytes it passes to `into`.
pub struct HashingWriter<W> {
    pub into: W,
    pub hash: Context,
    pub bytes: u64,
}

impl<W: Write> HashingWriter<W> {
    pub fn new(into: W) -> Self {
        Self { into, hash: Context::new(&SHA256), bytes: 0 }
    }
}

impl<W: Write> Write for HashingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.into.write(bytes)?;
        self.hash.update(&bytes[..written]);
        self.bytes += written as u64;
        Ok(written)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.into.flush()
    }
}

/// A reader that hashes and counts the bytes it reads from `from`.
struct HashingReader<'a, R> {
    from: R,
    hash: &'a mut Context,
    bytes: &'a mut u64,
}

impl<R: Read> Read for HashingReader<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.from.read(into)?;
        self.hash.update(&into[..read]);
        *self.bytes += read as u64;
        Ok(read)
    }
}

pub fn sum(hash: Context) -> String {
    hex::encode(hash.finish())
}

/// Returns the path of the object with the given plaintext hash and recipient set.
pub fn path(folder: &Folder, recipients: &str, sealed: bool, sha256: &str) -> PathBuf {
    let name = if sealed { format!("{sha256}.age") } else { sha256.to_owned() };
    folder.objects().join(recipients).join(&sha256[..2]).join(name)
}

/// Tracks the progress of a pass over many files, reports it to an observer, and applies the rate limit.
pub struct Progress<'a> {
    pub observer: &'a dyn Observer,
    pub throttle: Throttle,
    pub phase: Phase,
    pub done: u64,
    pub total: u64,
}

impl<'a> Progress<'a> {
    /// `rate` is the limit in bytes per second; 0 means unlimited.
    pub fn new(observer: &'a dyn Observer, rate: u64, phase: Phase) -> Self {
        Self { observer, throttle: Throttle::new(rate), phase, done: 0, total: 0 }
    }

    pub fn advance(&mut self, bytes: usize) {
        self.done += bytes as u64;
        self.observer.progress(self.phase, self.done, self.total);
        self.throttle.consume(bytes);
    }
}

/// The reason why [`copy`] stopped early: cancellation, a read error or a write error.
pub(super) enum CopyError {
    Cancelled(BackupError),
    Read(io::Error),
    Write(io::Error),
}

impl CopyError {
    pub(super) fn into_error(self, from: &Path, into: &Path) -> BackupError {
        match self {
            Self::Cancelled(error) => error,
            Self::Read(source) => BackupError::Io { path: from.to_owned(), source },
            Self::Write(source) => BackupError::Io { path: into.to_owned(), source },
        }
    }
}

/// Copies all of `from` to `into`, reporting progress and applying the rate limit.
pub(super) fn copy(
    mut from: impl Read,
    mut into: impl Write,
    progress: &mut Progress<'_>,
) -> Result<(), CopyError> {
    let mut piece = vec![0; BUFFER_BYTES];
    loop {
        progress.observer.step("piece").map_err(CopyError::Cancelled)?;
        let read = match from.read(&mut piece) {
            Ok(0) => return Ok(()),
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(CopyError::Read(error)),
        };
        into.write_all(&piece[..read]).map_err(CopyError::Write)?;
        progress.advance(read);
    }
}

/// The stored form of a file: its size and SHA-256 on the target.
pub type StoredForm = (u64, String);

/// All stored forms that the manifests record for each content and recipient set, oldest first.
///
/// One content can have several forms. A damaged object is rewritten, and encrypting it again gives it a
/// different hash. Older backups then use the new object although their manifests record the old form.
#[derive(Default)]
pub struct StoredForms(BTreeMap<(String, String), Vec<StoredForm>>);

impl StoredForms {
    /// Collects the stored forms from `manifests`, which must be ordered oldest first.
    pub fn of<'a>(manifests: impl IntoIterator<Item = &'a Manifest>) -> Self {
        let mut stored = Self::default();
        for manifest in manifests {
            for file in manifest.files() {
                stored.note(&manifest.recipients_name, file);
            }
        }
        stored
    }

    /// Records a file's stored form as the newest one for its content.
    pub fn note(&mut self, recipients: &str, file: &FileEntry) {
        let of = self.0.entry((recipients.to_owned(), file.sha256.clone())).or_default();
        let form = (file.stored_size, file.stored_sha256.clone());
        of.retain(|other| *other != form);
        of.push(form);
    }

    /// Collects the stored forms from all readable manifests in a folder.
    pub fn on(folder: &Folder) -> Result<Self, BackupError> {
        Ok(Self::of(&manifest::readable(folder)?))
    }

    pub fn forms(&self, recipients: &str, sha256: &str) -> &[StoredForm] {
        self.0.get(&(recipients.to_owned(), sha256.to_owned())).map_or(&[], Vec::as_slice)
    }
}

/// Stores a file as an object, unless an intact one already exists. Returns its manifest entry, and true if
/// it was written.
pub fn store(
    folder: &Folder,
    lock: &WorkLock,
    recipients: &Recipients,
    stored: &StoredForms,
    file: (&str, &Path),
    progress: &mut Progress<'_>,
) -> Result<(FileEntry, bool), BackupError> {
    let (name, source) = file;
    progress.observer.step("file")?;
    let mut hash = HashingWriter::new(io::sink());
    let opened = File::open(source).map_err(BackupError::io(source))?;
    copy(opened, &mut hash, progress).map_err(|error| error.into_error(source, source))?;
    let (size, sha256) = (hash.bytes, sum(hash.hash));
    let location = path(folder, &recipients.name(), !recipients.is_empty(), &sha256);
    if let Some((stored_size, stored_sha256)) = stored.forms(&recipients.name(), &sha256).last()
        && is_intact(folder, &location, *stored_size, stored_sha256, progress)?
    {
        let (stored_size, stored_sha256) = (*stored_size, stored_sha256.clone());
        return Ok((FileEntry { name: name.to_owned(), size, sha256, stored_size, stored_sha256 }, false));
    }
    let io = BackupError::io(&location);
    let staged = folder.stage(&location)?;
    let mut seal = recipients.seal(HashingWriter::new(staged)).map_err(&io)?;
    let mut again = (Context::new(&SHA256), 0);
    let opened = File::open(source).map_err(BackupError::io(source))?;
    // A file of the audit trail may have grown since it was hashed.
    let reader = HashingReader { from: opened.take(size), hash: &mut again.0, bytes: &mut again.1 };
    copy(reader, &mut seal, progress).map_err(|error| error.into_error(source, &location))?;
    let stored = seal.finish().map_err(&io)?;
    stored.into.sync()?;
    if sum(again.0) != sha256 {
        return Err(BackupError::damaged(source.display().to_string(), "reads differently each time"));
    }
    progress.observer.step("object written")?;
    lock.confirm()?;
    stored.into.commit()?;
    progress.observer.step("object in place")?;
    let (stored_size, stored_sha256) = (stored.bytes, sum(stored.hash));
    Ok((FileEntry { name: name.to_owned(), size, sha256, stored_size, stored_sha256 }, true))
}

/// Returns true if the stored object has the expected size and hash. A missing or corrupted object gives
/// `false`; only a failure to read the medium is an error.
fn is_intact(
    folder: &Folder,
    location: &Path,
    size: u64,
    sha256: &str,
    progress: &mut Progress<'_>,
) -> Result<bool, BackupError> {
    let Some((_, file)) = folder.medium().open(location)?.filter(|(found, _)| *found == size) else {
        return Ok(false);
    };
    let mut hash = HashingWriter::new(io::sink());
    progress.total += size;
    copy(file, &mut hash, progress).map_err(|cut| cut.into_error(location, location))?;
    let whole = sum(hash.hash) == sha256;
    if !whole {
        tracing::warn!(object = %location.display(), "a file of an earlier backup is damaged; it is written anew");
    }
    Ok(whole)
}

/// Reads a stored file and returns its size and SHA-256. The inner error means that this file is missing or
/// unreadable (EIO). Any other I/O error is the outer error, which ends the pass.
pub fn read_stored(
    folder: &Folder,
    location: &Path,
    progress: &mut Progress<'_>,
) -> Result<Result<(u64, String), String>, BackupError> {
    progress.observer.step("stored")?;
    let Some((_, file)) = folder.medium().open(location)? else { return Ok(Err("is missing".into())) };
    let mut hash = HashingWriter::new(io::sink());
    match copy(file, &mut hash, progress) {
        Ok(()) => Ok(Ok((hash.bytes, sum(hash.hash)))),
        // A bad sector affects only this file, so the pass continues with the others.
        Err(CopyError::Read(error)) if error.raw_os_error() == Some(libc::EIO) => {
            Ok(Err(format!("cannot be read: {error}")))
        }
        Err(cut) => Err(cut.into_error(location, location)),
    }
}

/// Reads an object, verifies both its stored bytes and its plaintext, and writes the plaintext to the new
/// file `into`. With `None`, it only verifies.
pub fn fetch(
    folder: &Folder,
    sealed: Option<&Identities>,
    recipients: &str,
    entry: &FileEntry,
    stored: &StoredForms,
    into: Option<&Path>,
    progress: &mut Progress<'_>,
) -> Result<(), BackupError> {
    progress.observer.step("fetch")?;
    let location = path(folder, recipients, sealed.is_some(), &entry.sha256);
    let named = format!("{} ({})", location.display(), entry.name);
    let damaged = |detail: String| BackupError::damaged(named.clone(), detail);
    let (size, file) = folder.medium().open(&location)?.ok_or_else(|| damaged("is missing".into()))?;
    let forms = stored.forms(recipients, &entry.sha256);
    if size != entry.stored_size && !forms.iter().any(|(other, _)| size == *other) {
        return Err(damaged(format!("has {size} bytes, {} were written", entry.stored_size)));
    }
    let (mut read, mut read_bytes) = (Context::new(&SHA256), 0);
    let mut content = HashingWriter::new(match into {
        Some(path) => Box::new(File::create_new(path).map_err(BackupError::io(path))?) as Box<dyn Write>,
        None => Box::new(io::sink()),
    });
    let target = into.unwrap_or(&location);
    {
        let mut raw = HashingReader { from: file, hash: &mut read, bytes: &mut read_bytes };
        let copied = match sealed {
            // The stored bytes are the content, so one hash serves for both.
            None => copy(&mut raw.from, &mut content, progress),
            Some(identities) => copy(identities.open(&named, true, &mut raw)?, &mut content, progress),
        };
        match copied {
            Err(CopyError::Read(error)) if sealed.is_some() && !medium::is_failure(&error) => {
                return Err(damaged(format!("cannot be decrypted: {error}")));
            }
            other => other.map_err(|cut| cut.into_error(&location, target))?,
        }
        // Also hash any bytes that follow the end of the ciphertext.
        io::copy(&mut raw, &mut io::sink()).map_err(BackupError::io(&location))?;
    }
    let form = (size, sum(if sealed.is_some() { read } else { content.hash.clone() }));
    if form.1 != entry.stored_sha256 && !forms.contains(&form) {
        return Err(damaged("does not match its SHA-256 as stored".into()));
    }
    if content.bytes != entry.size || sum(content.hash) != entry.sha256 {
        return Err(damaged("does not match its SHA-256".into()));
    }
    Ok(())
}
