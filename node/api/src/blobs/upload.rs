//! File uploads. The caller's pieces are encrypted, written and hashed. The virus scanner then checks the
//! file, a scan worker detects its type, the file is stored under its id on this node, a quorum fetches it, and
//! it is committed. Every step can be retried.

use super::{
    BlobStore, FilesSection, blanks, disk_failure, intake_closed,
    known::{id_of, is_of_blanks},
    peers, unavailable,
};
use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    middleware::CallContext,
    node_backend::NodeBackend,
};
use okno_domain::{
    command::Class,
    entity::{Refusal, RefusalClass},
    file::{self, FileId, FileInfo, FileRef, Media, Reader, plain_name},
    level,
    registry::AnyCommand,
};
use okno_infra::shares::{Place, Shares};
use okno_proto::v1;
use okno_runtime::CallResult;
use okno_scans::{Error::Refused, Kind, Others, Recognised, Refusal as Why};
use okno_storage::files::{CompleteFile, FileError, Partial};
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, HashMap},
    io::{self, Write},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};
use tokio::time::timeout_at;

const PIECE_MAX: usize = 512 * 1024;
/// The maximum number of unfinished uploads per caller. A further upload evicts the caller's oldest.
const PER_CALLER_MAX: usize = 64;
/// The maximum number of unfinished uploads and, separately, of outcomes cached for callers who retry.
const UPLOADS_MAX: usize = 8_192;
const OUTCOME_TTL: Duration = Duration::from_secs(600);
/// The part of a call's deadline that is reserved for the commit.
const COMMIT_LEAD: Duration = Duration::from_millis(300);

/// The key of an upload on this disk: a digest of its caller, office and upload id.
type UploadKey = [u8; 32];

/// A file that is on the disks of a quorum. `began` is when its replication started.
#[derive(Clone)]
struct Replicated {
    file: FileRef,
    holders: Vec<u64>,
    began: Instant,
}

#[derive(Clone)]
enum Outcome {
    Refused(Failure),
    /// The file is stored on this node's disk, but not yet on a quorum.
    Stored(FileRef),
    Replicated(Replicated),
}

/// The uploads that this process has seen. Uploads from before its start are known only by their partial
/// files.
#[derive(Default)]
pub struct Uploads {
    open: HashMap<UploadKey, (String, Instant)>,
    /// The owner of each open upload, and the bytes that it has reserved in that owner's daily quota.
    reserved: HashMap<UploadKey, (Reader, u64)>,
    done: HashMap<UploadKey, (v1::FinishUploadRequest, Outcome, Instant)>,
}

impl Uploads {
    pub fn forget_older(&mut self, age: Duration) {
        self.open.retain(|_, (_, at)| at.elapsed() < age);
        self.reserved.retain(|name, _| self.open.contains_key(name));
        self.done.retain(|_, (.., at)| at.elapsed() < OUTCOME_TTL);
    }

    /// Registers a new upload. Returns the key of the upload that was evicted to make room, if any.
    fn begin(&mut self, name: UploadKey, caller: String) -> Result<Option<UploadKey>> {
        let own = || self.open.iter().filter(|(_, (owner, _))| *owner == caller);
        let oldest = own().min_by_key(|(_, (_, at))| *at).map(|(name, _)| *name);
        let dropped = oldest.filter(|_| own().count() >= PER_CALLER_MAX);
        if let Some(dropped) = &dropped {
            self.open.remove(dropped);
            self.reserved.remove(dropped);
        }
        if self.open.len() >= UPLOADS_MAX {
            return Err(Failure::exhausted("OVERLOADED", "too many unfinished uploads"));
        }
        self.done.remove(&name);
        self.open.insert(name, (caller, Instant::now()));
        Ok(dropped)
    }

    /// Refreshes an unfinished upload's activity time. Returns false if the upload is unknown.
    fn touch(&mut self, name: &UploadKey) -> bool {
        self.open.get_mut(name).map(|(_, at)| *at = Instant::now()).is_some()
    }

    /// Returns true if the upload has already reserved `size` bytes.
    fn has_reserved(&self, name: &UploadKey, size: u64) -> bool {
        self.reserved.get(name).is_some_and(|(_, reserved)| *reserved >= size)
    }

    /// Reserves `size` bytes for an open upload, if they fit into `room` beside its owner's other uploads. Otherwise
    /// it returns what those have reserved.
    fn reserve(&mut self, name: UploadKey, owner: &Reader, size: u64, room: u64) -> Result<(), u64> {
        let others = self.reserved.iter().filter(|(other, (reader, _))| **other != name && reader == owner);
        let others: u64 = others.map(|(_, (_, size))| size).sum();
        if others.saturating_add(size) > room {
            return Err(others);
        }
        if self.open.contains_key(&name) {
            self.reserved.insert(name, (owner.clone(), size));
        }
        Ok(())
    }

    fn record_outcome(&mut self, name: UploadKey, request: &v1::FinishUploadRequest, outcome: Outcome) {
        self.open.remove(&name);
        self.reserved.remove(&name);
        if self.done.len() >= UPLOADS_MAX {
            let oldest = self.done.iter().min_by_key(|(_, (.., at))| *at).map(|(name, _)| *name);
            self.done.retain(|name, (.., at)| at.elapsed() < OUTCOME_TTL && Some(*name) != oldest);
        }
        self.done.insert(name, (request.clone(), outcome, Instant::now()));
    }

    /// Returns an upload's outcome and its age.
    fn outcome(&self, name: &UploadKey, request: &v1::FinishUploadRequest) -> Option<(Outcome, Duration)> {
        let (original, outcome, at) = self.done.get(name)?;
        (original == request && at.elapsed() < OUTCOME_TTL).then(|| (outcome.clone(), at.elapsed()))
    }
}

fn refusal(class: RefusalClass, reason: &str, texts: (String, String), facts: &[(&str, String)]) -> Failure {
    let details: BTreeMap<String, String> =
        facts.iter().map(|(name, fact)| ((*name).into(), fact.clone())).collect();
    Failure::Refused(Refusal { class, reason: reason.into(), text_ru: texts.0, text_en: texts.1, details })
}

/// Formats a byte count for clerks, in Russian units.
pub(super) fn format_size(bytes: u64) -> String {
    match bytes {
        ..1_048_576 => format!("{} КБ", bytes >> 10),
        1_048_576..10_737_418_240 => format!("{} МБ", bytes >> 20),
        _ => format!("{} ГБ", bytes >> 30),
    }
}

/// Converts a scan worker's error into the failure for the caller.
pub fn scan_failure(error: okno_scans::Error) -> Failure {
    match error {
        okno_scans::Error::Refused(why) => refusal(
            RefusalClass::InvalidArgument,
            "FILE_REFUSED",
            (why.russian(), why.to_string()),
            &[("why", why.code().to_owned())],
        ),
        okno_scans::Error::Busy => Failure::exhausted("OVERLOADED", error.to_string()),
        okno_scans::Error::Io(error) => disk_failure(error.into()),
    }
}

fn incomplete(received: u64) -> Failure {
    let texts = (
        "Файл загружен не до конца: продолжите загрузку".to_owned(),
        format!("this node has {received} bytes of the upload: go on from there"),
    );
    refusal(
        RefusalClass::FailedPrecondition,
        "UPLOAD_INCOMPLETE",
        texts,
        &[("received", received.to_string())],
    )
}

fn take_place(places: &Shares, holder: &str) -> Result<Place> {
    places.take(holder).ok_or_else(|| Failure::exhausted("OVERLOADED", "too many files are being written"))
}

/// Returns whether the caller is an office server, which uploads files that it stored offline.
fn is_from_office(context: &CallContext) -> bool {
    context.caller().kind == okno_infra::identity::Kind::Office
}

fn in_progress() -> Failure {
    Failure::not_applied("FILE_IN_WORK", Duration::from_millis(100), "the file is being checked and copied")
}

/// A client stays with the node that has its bytes, also during an election. This answer sends it to another.
fn cut_off() -> Failure {
    unavailable("this node is cut off from the others")
}

impl BlobStore {
    /// Checks the size limit. An office server has already accepted its files under the default limit, so
    /// they pass even if this node's limit is lower. The virus scanner's limit applies to all.
    fn check_size_from(&self, context: &CallContext, size: u64) -> Result<()> {
        let accepted = is_from_office(context) && size <= FilesSection::default().file_bytes_max.as_u64();
        if !accepted {
            self.check_size(size)?;
        }
        self.check_scannable(size)
    }

    fn check_size(&self, size: u64) -> Result<()> {
        let limit = self.settings.file_bytes_max.as_u64();
        if size <= limit {
            return Ok(());
        }
        let texts = (
            format!(
                "Файл больше допустимых {}: разделите его или отсканируйте с меньшим разрешением",
                format_size(limit)
            ),
            format!("the file is larger than {limit} bytes (files.file_bytes_max)"),
        );
        Err(refusal(RefusalClass::InvalidArgument, "FILE_TOO_LARGE", texts, &[("most", limit.to_string())]))
    }

    /// Stores a complete file under its id on this node's disk, and pins it against removal by the sweep.
    async fn store_locally(&self, whole: CompleteFile) -> Result<()> {
        let _turn = self.locks.acquire(whole.id()).await;
        self.pin(whole.id());
        self.with_store(move |files| files.store(whole)).await
    }
}

/// A writer that appends to a partial file, up to a size limit.
struct Sink {
    partial: Partial,
    limit: u64,
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.partial.size() + bytes.len() as u64 > self.limit {
            self.limit = 0;
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.partial.append(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Backend {
    /// Checks the daily upload quota. In strict mode, the unfinished uploads on this node count too, and an open upload
    /// reserves its size.
    async fn check_daily_quota(self: &Arc<Self>, name: UploadKey, reader: &Reader, size: u64) -> Result<()> {
        let (backend, owner) = (self.clone(), reader.clone());
        let uploaded = self.files.blocking(move || backend.uploaded_today(&owner)).await?;
        let (uploaded, limit) = (
            uploaded.map_err(|error| self.storage_failure(error))?,
            self.files.settings.office_day_bytes_max.as_u64(),
        );
        let room = limit.saturating_sub(uploaded);
        let fits = if self.query.world().directory.is_strict() {
            self.files.uploads.lock().reserve(name, reader, size, room)
        } else {
            (size <= room).then_some(()).ok_or(0)
        };
        let Err(unfinished) = fits else { return Ok(()) };
        let texts = (
            format!(
                "За день можно загрузить {}, этот файл уже не помещается: обратитесь к администратору",
                format_size(limit)
            ),
            format!(
                "{uploaded} of {limit} bytes were uploaded today, and {unfinished} are under way (files.office_day_bytes_max)"
            ),
        );
        let facts = [
            ("brought", uploaded.to_string()),
            ("unfinished", unfinished.to_string()),
            ("most", limit.to_string()),
        ];
        Err(refusal(RefusalClass::FailedPrecondition, "FILES_DAY_FULL", texts, &facts))
    }

    async fn whole_upload(
        self: &Arc<Self>,
        name: UploadKey,
        reader: &Reader,
        request: &v1::FinishUploadRequest,
    ) -> Result<CompleteFile> {
        let size = request.upload.as_ref().map_or(0, |upload| upload.size);
        self.files.check_space(false)?;
        self.check_daily_quota(name, reader, size).await?;
        let whole = self.files.with_store(move |files| {
            if !files.has_partial(&name) {
                return Ok(Err(0));
            }
            let partial = files.partial(&name)?;
            if partial.size() != size {
                return Ok(Err(if partial.size() < size { partial.size() } else { 0 }));
            }
            match partial.finish() {
                Err(FileError::Damaged(_)) => Ok(Err(files.partial(&name)?.size())),
                other => other.map(Ok),
            }
        });
        whole.await?.map_err(incomplete)
    }

    /// Replicates a file from this node's disk to a quorum. An office server notes it for later upload
    /// instead. Call it on the file threads.
    async fn replicate(self: &Arc<Self>, file: FileRef) -> Result<Replicated> {
        let (id, began) = (file.id.0, Instant::now());
        {
            let _turn = self.files.locks.acquire(&id).await;
            self.files.pin(&id);
            if !self.files.with_store(move |files| Ok(files.has(&id))).await? {
                return Err(incomplete(0));
            }
            if let Some(notes) = &self.files.notes {
                self.files.note(notes, &file, self.platform.now_ms()).await?;
                return Ok(Replicated { holders: Vec::new(), file, began });
            }
        }
        let node = NodeBackend::of(self).ok_or_else(super::known::not_here)?;
        tokio::select! {
            holders = peers::replicate(&node, id, file.size) => Ok(Replicated { holders: holders?, file, began }),
            _ = self.platform.leader_lost() => Err(cut_off()),
        }
    }

    async fn commit_file(&self, deadline: Instant, replicated: &Replicated, reader: Reader) -> Result<u64> {
        let FileRef { id, size, media, pages, .. } = replicated.file;
        let until = deadline.min(replicated.began + self.files.pin_duration() / 2);
        let within = until.checked_duration_since(Instant::now()).ok_or_else(in_progress)?;
        let facts = FileInfo { size, media, pages, holders: replicated.holders.clone() };
        let command = AnyCommand::File(file::Command::Stored { facts, reader });
        match self.internal_command(id.entity(), command, "", within).await {
            CallResult::Done { index, .. } => Ok(index),
            CallResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            CallResult::NotApplied { reason, retry_after_ms } => {
                Err(crate::backend::not_applied(reason, retry_after_ms))
            }
            CallResult::Unknown { reason } => Err(Failure::Unknown { reason }),
        }
    }

    /// Stores a generated file for a reader, without checking any caller.
    pub(crate) async fn store_for(
        self: &Arc<Self>,
        (reader, deadline): (Reader, Instant),
        name: &str,
        media: Media,
        pages: u32,
        write: impl FnOnce(&mut dyn Write) -> Result<()> + Send + 'static,
    ) -> Result<FileRef> {
        self.files.check_space(false)?;
        let permit = take_place(&self.files.generating, &format!("{reader:?}"))?;
        let (backend, name) = (self.clone(), plain_name(name));
        let work = async move {
            let (_permit, blobs) = (permit, backend.files.clone());
            let made = backend.files.blocking(move || {
                let (files, draft): (_, UploadKey) = (blobs.store()?, rand::random());
                let partial = files.partial(&draft).map_err(disk_failure)?;
                let mut sink = Sink { partial, limit: blobs.settings.file_bytes_max.as_u64() };
                let written = write(&mut sink);
                let written = if sink.limit == 0 { blobs.check_size(u64::MAX) } else { written };
                let whole = written.and_then(|()| sink.partial.finish().map_err(disk_failure));
                whole.inspect_err(|_| drop(files.forget_partial(&draft)))
            });
            let whole = made.await??;
            let file = FileRef { id: FileId(*whole.id()), size: whole.size(), media, pages, name };
            backend.files.store_locally(whole).await?;
            backend.replicate(file).await
        };
        let replicated =
            timeout_at(deadline.into(), self.files.detached(work)).await.map_err(|_| in_progress())??;
        match self.commit_file(deadline, &replicated, reader).await {
            Ok(_) => Ok(replicated.file),
            // The caller's own command has not started, so a retry is safe. An unreferenced file expires by
            // itself.
            Err(Failure::Unknown { reason }) => Err(unavailable(reason)),
            Err(failure) => Err(failure),
        }
    }
}

impl Call {
    async fn upload_of(&self, upload: &v1::Upload) -> Result<(UploadKey, Reader)> {
        if upload.id.is_empty() || upload.id.len() > 128 {
            return Err(Failure::field("upload.id", "от 1 до 128 байт", "expected 1 to 128 bytes"));
        }
        if upload.name.len() > 1_024 {
            return Err(Failure::field("upload.name", "слишком длинное имя", "expected at most 1,024 bytes"));
        }
        self.require_level(level::DOCUMENTS).await?;
        let reader = match self.uploader(&upload.office) {
            Ok(reader) => reader,
            // This node may not have applied the person's record yet.
            Err(_) => self.read_barrier(None).await.and_then(|()| self.uploader(&upload.office))?,
        };
        if is_of_blanks(&reader) {
            self.require_level(level::SERVICES).await?;
            blanks::check_size(upload.size)?;
        }
        self.files.check_size_from(&self.context, upload.size)?;
        self.files.check_writable()?;
        let office = if let Reader::Office(office) = &reader { office.as_str() } else { "" };
        let name = Sha256::digest(format!("{}\0{office}\0{}", self.caller().principal, upload.id));
        Ok((name.into(), reader))
    }

    /// Writes one piece of an upload. Returns the number of bytes of the upload that this node has.
    pub async fn upload_piece(&self, piece: v1::UploadPieceRequest) -> Result<u64> {
        self.in_time(self.write_piece(piece)).await
    }

    /// Ends the wait for the disk at the call's deadline. The work on the file threads goes on.
    async fn in_time<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let late = |_| unavailable("the node's disk has not answered in time");
        timeout_at(self.context.deadline.into(), work).await.map_err(late)?
    }

    async fn write_piece(&self, piece: v1::UploadPieceRequest) -> Result<u64> {
        let v1::UploadPieceRequest { upload, offset, data } = piece;
        let (upload, blobs) = (upload.unwrap_or_default(), &self.files);
        let (name, reader) = self.upload_of(&upload).await?;
        let end = offset.saturating_add(data.len() as u64);
        if data.len() > PIECE_MAX || (upload.size > 0 && end > upload.size) {
            return Err(Failure::field(
                "data",
                "не больше 512 КиБ и не дальше конца файла",
                "expected at most 512 KiB, and nothing beyond the file's size",
            ));
        }
        blobs.check_size_from(&self.context, end)?;
        let permit = take_place(&blobs.writes, &self.caller().principal)?;
        let guard = timeout_at(self.context.deadline.into(), blobs.locks.acquire(&name))
            .await
            .map_err(|_| in_progress())?;
        let size = upload.size.max(end);
        let known = blobs.uploads.lock().touch(&name);
        if !known {
            let begun = blobs.with_store(move |files| Ok(files.has_partial(&name))).await?;
            if !begun {
                // A client stays with the node that has its bytes, and one that is cut off could never finish.
                if NodeBackend::of(&self.backend).is_some_and(|node| node.leader().is_none()) {
                    return Err(Failure::not_applied(
                        "NO_LEADER",
                        Duration::from_millis(100),
                        "no leader is known",
                    ));
                }
                blobs.check_space(true)?;
                blobs.intake.refuses(Class::New).map_or(Ok(()), |cause| Err(intake_closed(cause)))?;
                self.check_daily_quota(name, &reader, size).await?;
                if offset > 0 || data.is_empty() {
                    return Ok(0);
                }
            }
            let dropped = blobs.uploads.lock().begin(name, self.caller().principal.to_string())?;
            if let Some(dropped) = dropped {
                blobs.with_store(move |files| files.forget_partial(&dropped)).await?;
            }
        }
        let is_reserved = blobs.uploads.lock().has_reserved(&name, size);
        if !is_reserved && self.query.world().directory.is_strict() {
            self.check_daily_quota(name, &reader, size).await?;
        }
        blobs.check_space(false)?;
        let written = blobs.with_store(move |files| {
            // The lock and the permit are held until the write ends, even if the caller has disconnected.
            let _held = (guard, permit);
            let mut partial = files.partial(&name)?;
            if upload.size > 0 && partial.size() > upload.size {
                // The upload id was used for a different file before.
                files.forget_partial(&name)?;
                partial = files.partial(&name)?;
            }
            if (offset..end).contains(&partial.size()) {
                partial.append(&data[(partial.size() - offset) as usize..])?;
            }
            Ok(partial.size())
        });
        written.await
    }

    /// Checks, replicates and commits an uploaded file. `request` must have its `meta` removed. Returns the
    /// file and the index of its commit.
    pub async fn finish_upload(&self, request: v1::FinishUploadRequest) -> Result<(FileRef, u64)> {
        let upload = request.upload.clone().unwrap_or_default();
        let (name, reader) = self.upload_of(&upload).await?;
        if upload.size == 0 {
            return Err(scan_failure(okno_scans::Refusal::Empty.into()));
        }
        let (call, owner) = (self.clone(), reader.clone());
        let caller: UploadKey = Sha256::digest(self.caller().principal.as_bytes()).into();
        let replicating = async {
            let guard = self.files.locks.acquire(&name).await;
            let permit = take_place(&self.files.finishes, &self.caller().principal)?;
            let work = async move {
                let _held = (guard, permit);
                call.replicate_upload(name, &caller, &owner, &request).await
            };
            self.files.detached(work).await
        };
        let until = self.context.deadline.checked_sub(COMMIT_LEAD).unwrap_or(self.context.deadline);
        let replicated = timeout_at(until.into(), replicating).await.map_err(|_| in_progress())??;
        let index = self.commit_file(self.context.deadline, &replicated, reader).await?;
        self.files.metrics.uploaded.fetch_add(1, Relaxed);
        self.files.metrics.uploaded_bytes.fetch_add(replicated.file.size, Relaxed);
        Ok((replicated.file, index))
    }

    /// Draws the first page of an upload that is complete and not checked yet.
    pub async fn preview_upload(&self, request: v1::FinishUploadRequest) -> Result<Vec<u8>> {
        let (name, reader) = self.upload_of(&request.upload.clone().unwrap_or_default()).await?;
        let caller: UploadKey = Sha256::digest(self.caller().principal.as_bytes()).into();
        let guard = self.in_time(async { Ok(self.files.locks.acquire(&name).await) }).await?;
        let (backend, held) =
            (self.backend.clone(), (guard, take_place(&self.files.finishes, &self.caller().principal)?));
        let work = async move {
            let (blobs, whole) = (&backend.files, backend.whole_upload(name, &reader, &request).await?);
            let _held = (held, blobs.locks.acquire(&caller).await, blobs.recognising.acquire().await);
            let (worker, plain) = (blobs.worker.clone(), whole.read().map_err(disk_failure)?);
            blobs
                .blocking(move || worker.draw(plain, 1, 0, okno_scans::Size::Small).unwrap_or_default())
                .await
        };
        self.in_time(self.files.detached(work)).await
    }

    async fn recognise(&self, whole: &CompleteFile, request: &v1::FinishUploadRequest) -> Result<FileRef> {
        let id = FileId(*whole.id());
        if !request.sha256.is_empty() && id_of(&request.sha256).ok() != Some(id.0) {
            let texts = (
                "Файл изменился или повреждён по дороге: загрузите его заново".to_owned(),
                "the bytes have another SHA-256: upload the file again".to_owned(),
            );
            return Err(refusal(
                RefusalClass::InvalidArgument,
                "FILE_HASH_WRONG",
                texts,
                &[("found", id.to_string())],
            ));
        }
        self.check_for_viruses(FileId(*whole.id()), whole.read().map_err(disk_failure)?).await?;
        let (blobs, from_office) = (&self.files, is_from_office(&self.context));
        let name = request.upload.as_ref().map(|upload| upload.name.clone()).unwrap_or_default();
        // Accept a form that an office server printed offline as HTML, without type detection. The server is
        // already trusted with its office's history.
        if from_office && name == crate::offline::SHEET_NAME {
            return Ok(FileRef { id, size: whole.size(), media: Media::Html, pages: 0, name });
        }
        let others = if blobs.settings.other_kinds || from_office { Others::Taken } else { Others::Refused };
        let (worker, plain, file_name) =
            (blobs.worker.clone(), whole.read().map_err(disk_failure)?, name.clone());
        // Wait here, so that waiting does not occupy a thread.
        let _place = blobs.recognising.acquire().await.map_err(|_| super::task_aborted())?;
        let found = blobs.blocking(move || worker.recognise(&file_name, others, plain)).await?;
        // Office servers and connectors pass on files that were already accepted, and nobody can act on their refusal.
        let is_relayed = from_office || self.caller().kind == okno_infra::identity::Kind::Connector;
        let found = match found {
            Err(Refused(why @ (Why::MissingProgram { .. } | Why::UnfitDecoder { .. }))) if is_relayed => {
                return Err(unavailable(why.to_string()));
            }
            Err(Refused(Why::Portfolio | Why::Xfa | Why::Unsupported { .. }))
                if is_relayed && others == Others::Taken =>
            {
                Recognised { kind: Kind::Other, pages: 0 }
            }
            found => found.map_err(scan_failure)?,
        };
        let media = match found.kind {
            Kind::Pdf => Media::Pdf,
            Kind::Jpeg => Media::Jpeg,
            Kind::Png => Media::Png,
            Kind::Tiff => Media::Tiff,
            Kind::Heif => Media::Heif,
            Kind::Avif => Media::Avif,
            Kind::Webp => Media::Webp,
            Kind::Bmp => Media::Bmp,
            Kind::Gif => Media::Gif,
            Kind::Signature => Media::Signature,
            Kind::Xml => Media::Xml,
            Kind::Other => Media::Other,
        };
        let (media, pages) = match self.require_level(media.level()).await {
            Ok(()) => (media, found.pages),
            // Nodes of the previous release cannot read the newer picture types.
            Err(Failure::Refused(_)) if others == Others::Taken => (Media::Other, 0),
            Err(failure) => return Err(failure),
        };
        Ok(FileRef { id, size: whole.size(), media, pages, name: plain_name(&name) })
    }

    /// Stores a file that the node has generated for an office. The file is on a quorum and committed when
    /// this returns. Access must have been checked already. If `office` is empty, the file belongs to the
    /// calling portal or connector.
    pub async fn store_file(
        &self,
        office: &str,
        name: &str,
        media: Media,
        bytes: impl AsRef<[u8]> + Send + 'static,
    ) -> Result<FileRef> {
        let write = move |to: &mut dyn Write| {
            to.write_all(bytes.as_ref()).map_err(|error| disk_failure(error.into()))
        };
        self.store_file_from(office, name, media, 0, write).await
    }

    /// Stores a generated file like [`Self::store_file`], but streams its content from `write`, which runs on
    /// a thread that may block.
    pub async fn store_file_from(
        &self,
        office: &str,
        name: &str,
        media: Media,
        pages: u32,
        write: impl FnOnce(&mut dyn Write) -> Result<()> + Send + 'static,
    ) -> Result<FileRef> {
        self.require_level(level::DOCUMENTS).await?;
        let reader = if office.is_empty() { self.uploader("")? } else { Reader::Office(office.to_owned()) };
        self.store_for((reader, self.context.deadline), name, media, pages, write).await
    }

    /// Checks an upload and replicates it to a quorum, resuming where an earlier call stopped. The caller
    /// must hold the upload's lock.
    async fn replicate_upload(
        &self,
        name: UploadKey,
        caller: &UploadKey,
        reader: &Reader,
        request: &v1::FinishUploadRequest,
    ) -> Result<Replicated> {
        let blobs = &self.files;
        let note = |outcome| blobs.uploads.lock().record_outcome(name, request, outcome);
        let (before, age) = blobs.uploads.lock().outcome(&name, request).unzip();
        let is_leaderless = NodeBackend::of(&self.backend).is_some_and(|node| node.leader().is_none());
        let file = match before {
            Some(Outcome::Refused(failure)) => return Err(failure),
            Some(_) if is_leaderless && age > Some(self.platform.limits().exchange) => return Err(cut_off()),
            Some(Outcome::Replicated(replicated))
                if replicated.began.elapsed() < blobs.pin_duration() / 4 =>
            {
                return Ok(replicated);
            }
            Some(Outcome::Stored(file) | Outcome::Replicated(Replicated { file, .. })) => file,
            None => {
                let whole = self.whole_upload(name, reader, request).await?;
                let recognised = {
                    // One file per caller at a time, so that slow files delay only their sender.
                    let _one_of_each = blobs.locks.acquire(caller).await;
                    self.recognise(&whole, request).await
                };
                match recognised {
                    Ok(file) => {
                        blobs.store_locally(whole).await?;
                        note(Outcome::Stored(file.clone()));
                        file
                    }
                    Err(failure @ Failure::Refused(_)) => {
                        blobs.with_store(move |files| files.forget_partial(&name)).await?;
                        note(Outcome::Refused(failure.clone()));
                        return Err(failure);
                    }
                    Err(failure) => return Err(failure),
                }
            }
        };
        let replicated = self.replicate(file).await?;
        note(Outcome::Replicated(replicated.clone()));
        Ok(replicated)
    }
}
