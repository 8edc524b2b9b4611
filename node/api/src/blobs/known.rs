//! File metadata from the replicated state, and read access to files. Knowing a file's id neither grants
//! access to the file nor reveals whether it exists.

use super::cold::cold_file;
use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    features::authority,
    platform::link_needed_for,
};
use okno_bucket::cold::ColdFile;
use okno_domain::{
    access,
    entity::RefusalClass,
    file::{File, FileId, FileRef, Reader},
    form::BLANK_READERS,
    time::{local_date, local_hour_ms},
};
use okno_infra::identity::Kind;
use okno_runtime::{files::FileStatus, work::entity_key};
use okno_storage::{error::StorageError, files::Id};

/// The metadata of a file that the cluster stores.
pub struct FileInfo {
    /// The file's reference, with an empty name.
    pub file: FileRef,
    pub holders: Vec<u64>,
    pub until_ms: Option<i64>,
    /// The file's place in the bucket, if it has been moved there.
    pub(crate) cold: Option<ColdFile>,
    pub(crate) readers: Vec<Reader>,
}

impl FileInfo {
    /// Returns true if the file was uploaded as an official blank.
    pub(crate) fn is_blank(&self) -> bool {
        self.readers.iter().any(is_of_blanks)
    }
}

pub(crate) fn is_of_blanks(reader: &Reader) -> bool {
    matches!(reader, Reader::Office(office) if office == BLANK_READERS)
}

pub(crate) const ID_EXPECTED: &str = "expected 64 hexadecimal digits";

pub fn id_of(text: &str) -> Result<Id> {
    FileId::parse(text).map(|id| id.0).ok_or_else(|| {
        Failure::field("id", "ожидается SHA-256 файла: 64 шестнадцатеричные цифры", ID_EXPECTED)
    })
}

pub(crate) fn unknown() -> Failure {
    Failure::not_found(
        "Такого файла нет, или он принадлежит другому офису. Загрузите его заново",
        "there is no such file, or it is somebody else's",
        "FILE_UNKNOWN",
    )
}

/// The reason code for a file that an office stored offline and has not uploaded to the cluster yet.
pub const IN_TRANSIT: &str = "FILE_ON_ITS_WAY";

pub fn in_transit() -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        IN_TRANSIT,
        "Файл ещё в пути из офиса: он был загружен без связи с центром. Повторите позже",
        "the file is still on its way from the office, which stored it while it worked alone: repeat this later",
    )
}

/// Returns the error that an office server gives for a file whose content it does not have.
pub(crate) fn not_here() -> Failure {
    link_needed_for(
        "Этого файла нет на сервере офиса. Загрузите его заново или повторите, когда восстановится связь",
        "the office's machine does not have this file: upload it again, or repeat this when the line is back",
    )
}

impl Backend {
    /// Returns true if an entity refers to the file and one of the file's readers satisfies `matches`, but
    /// its content has not been stored yet. This happens only to files that an office accepted offline.
    pub(crate) fn file_awaited(&self, id: FileId, matches: impl Fn(&Reader) -> bool) -> Result<bool> {
        let found = self.query.snapshot().and_then(|view| view.entity::<File>(&id.to_string()));
        Ok(found.map_err(|error| self.storage_failure(error))?.is_some_and(|file| {
            let head = file.value.head();
            head.kept.is_none() && head.references > 0 && file.value.readers().any(matches)
        }))
    }

    pub(crate) fn file_info(&self, id: &Id) -> Result<Option<FileInfo>, StorageError> {
        let found = self.query.snapshot()?.entity::<File>(&FileId(*id).to_string())?;
        Ok(found.and_then(|found| {
            let (file, head) = (&found.value, found.value.head());
            Some(FileInfo {
                file: file.named(FileId(*id), "")?,
                holders: head.kept.as_ref()?.holders.clone(),
                until_ms: head.until_ms,
                cold: head
                    .cold
                    .as_ref()
                    .zip(head.kept.as_ref())
                    .map(|(cold, kept)| cold_file(FileId(*id), kept.size, cold)),
                readers: file.readers().cloned().collect(),
            })
        }))
    }

    pub(crate) fn file_status(&self, id: &Id) -> Result<FileStatus, StorageError> {
        self.query.snapshot()?.file_status(FileId(*id))
    }

    /// Returns the number of bytes that `reader` has uploaded since its local midnight (UTC for portals and
    /// connectors). Blocks.
    pub(crate) fn uploaded_today(&self, reader: &Reader) -> Result<u64, StorageError> {
        let (world, snapshot) = (self.query.world(), self.query.snapshot()?);
        let offset = match reader {
            Reader::Office(code) => {
                world.directory.office(code).map_or(0, |office| office.utc_offset_minutes)
            }
            Reader::System(..) => 0,
        };
        snapshot.bytes_uploaded(reader, local_hour_ms(local_date(snapshot.time_ms, offset), 0, offset))
    }
}

impl Call {
    /// Returns the owner of the caller's uploads: the office for its server or one of its officers, or the
    /// calling portal or connector itself. Official blanks have an owner of their own.
    pub(crate) fn uploader(&self, office: &str) -> Result<Reader> {
        let caller = self.caller();
        if caller.kind == Kind::Office {
            return Ok(Reader::Office(caller.id.to_string()));
        }
        if office == BLANK_READERS {
            return self.expect_service_editor().map(|()| Reader::Office(office.to_owned()));
        }
        if caller.kind == Kind::Admin {
            self.record_denial("ACCESS_DENIED");
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                "ACCESS_DENIED",
                "Администратор загружает только бланки ведомств",
                "an administrator uploads only official blanks",
            ));
        }
        if caller.kind != Kind::Operator || authority::is_staff(self) {
            return Ok(Reader::System(caller.kind.name().to_owned(), caller.id.to_string()));
        }
        let office = self.resolve_office(office);
        crate::wire::required("upload.office", &office)?;
        let scope = self.scope()?;
        // Auditors may read everything, but may not upload.
        if scope.is_all() || !scope.covers(&office) {
            self.record_denial("OFFICE_FOREIGN");
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                "OFFICE_FOREIGN",
                "Файлы загружают сотрудники офиса, и только для своего офиса",
                "files are uploaded by an office's officers, for that office",
            ));
        }
        self.platform.expect_replicated(&office)?;
        Ok(Reader::Office(office))
    }

    fn may_read(&self, known: &FileInfo) -> Result<bool> {
        let caller = self.caller();
        if matches!(caller.kind, Kind::Portal | Kind::Connector) {
            return Ok(known.readers.contains(&self.uploader("")?)
                || self.cases_give_file(caller, known.file.id, "")? == Some(true));
        }
        let scope = self.scope()?;
        let covered = |reader: &Reader| matches!(reader, Reader::Office(office) if scope.covers(office));
        if scope.is_all() || known.readers.iter().any(covered) {
            return Ok(true);
        }
        for id in known.readers.iter().filter_map(Reader::case) {
            let case = self.blocking_read(|| self.query.case(id))?;
            if case.is_some_and(|case| scope.covers_case(&case.value) && case.value.holds_file(known.file.id))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Waits for the messages that add readers to a file. A case shows a file, such as the attachment of an answer, one
    /// commit before the file learns that the case's office may read it.
    pub(crate) async fn wait_for_readers(&self, id: FileId) -> Result<()> {
        if self.platform.office().is_some() {
            return Ok(());
        }
        let key = entity_key(&id.entity()).map_err(|_| unknown())?;
        match tokio::time::timeout_at(self.context.deadline.into(), self.query.wait_delivered(&key)).await {
            Ok(waited) => waited.map_err(|error| self.storage_failure(error)),
            Err(_) => Err(Failure::not_applied(
                "FILE_IN_WORK",
                std::time::Duration::from_millis(200),
                "the file is being attached to its case",
            )),
        }
    }

    /// Returns the file's metadata if the caller may read the file. Access can be granted from this node's
    /// applied state, but is denied only after a ReadIndex and the delivery of the file's pending messages.
    pub async fn file_readable(&self, id: FileId) -> Result<FileInfo> {
        let caller = self.caller();
        if access::edits_services(caller.kind.name(), &caller.id, &self.query.world().directory) {
            self.read_barrier(None).await?;
            if let Ok(blank) = self.blank_file(id) {
                self.context.audit.access_granted();
                return Ok(blank);
            }
        }
        // An authority's staff read their own uploads here, and the files of a set through its case.
        if authority::is_staff(self) {
            self.read_barrier(None).await?;
            let (own, known) = (self.uploader("")?, self.blocking_read(|| self.file_info(&id.0))?);
            let known = known
                .filter(|known| known.readers.contains(&own))
                .inspect(|_| self.context.audit.access_granted());
            return known.ok_or_else(|| {
                self.record_denial("FILE_UNKNOWN");
                unknown()
            });
        }
        // A caller who may not read any file is denied whether or not the file exists.
        let scope = self.scope()?;
        let lookup = || match self.file_info(&id.0).map_err(|error| self.storage_failure(error))? {
            Some(known) => Ok::<_, Failure>(self.may_read(&known)?.then_some(known)),
            None => Ok(None),
        };
        if let Some(known) = lookup()? {
            self.context.audit.access_granted();
            return Ok(known);
        }
        self.read_barrier(None).await?;
        self.wait_for_readers(id).await?;
        if let Some(known) = lookup()? {
            self.context.audit.access_granted();
            return Ok(known);
        }
        if self.platform.office().is_some() {
            return Err(not_here());
        }
        let outside = matches!(self.caller().kind, Kind::Portal | Kind::Connector);
        let covered = |reader: &Reader| matches!(reader, Reader::Office(office) if scope.covers(office));
        if !outside && self.file_awaited(id, covered)? {
            return Err(in_transit());
        }
        self.record_denial("FILE_UNKNOWN");
        Err(unknown())
    }

    /// Checks a file that the caller refers to in a command, and returns its reference with the given name.
    pub async fn resolve_file(&self, id: &str, name: &str) -> Result<FileRef> {
        let id = FileId(id_of(id)?);
        // A lagging node must not accept a reference to a file that a commit has removed.
        self.read_barrier(None).await?;
        let name = okno_domain::file::plain_name(name);
        // Offline, also accept a file that was uploaded to the cluster through this office server before the
        // link went down.
        if let Some((notes, office)) = self.files.notes.as_ref().zip(self.platform.office())
            && self.scope()?.covers(office.code())
            && let Some(file) = notes.known(id, office.time_ms())
        {
            return Ok(FileRef { name, ..file });
        }
        let known = self.file_readable(id).await?;
        // Also reject a file that is about to expire, because it could be removed before the message from the
        // referring entity arrives. An office server neither expires files nor tracks references to them.
        let expires = known.until_ms.filter(|_| self.platform.office().is_none());
        if expires.is_some_and(|until_ms| until_ms < self.query.applied().1 + EXPIRY_MARGIN_MS) {
            return Err(unknown());
        }
        Ok(FileRef { name, ..known.file })
    }
}

/// A file that expires within this time cannot get new references. Uploading it again restarts its retention
/// period.
const EXPIRY_MARGIN_MS: i64 = 3_600_000;
