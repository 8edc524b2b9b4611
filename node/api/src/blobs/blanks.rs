//! The files of official blanks. They hold no personal data and belong to no office: administrators and
//! service editors upload and read them, and every office server stores those in force.

use super::{
    RangeReader,
    known::{FileInfo, unknown},
};
use crate::{backend::Backend, failure::Failure};
use bytes::Bytes;
use okno_application::limits::BLANK_BYTES_MAX;
use okno_domain::file::{FileId, FileRef};
use okno_storage::files::FileError;
use std::{io::Read, sync::Arc};

/// Refuses a file that is too large for a blank.
pub(super) fn check_size(size: u64) -> Result<(), Failure> {
    if size <= BLANK_BYTES_MAX {
        return Ok(());
    }
    Err(Failure::field("file", "бланк должен быть не больше 8 МБ", "expected a blank of at most 8 MiB"))
}

impl Backend {
    /// Returns the metadata of a file that was uploaded as a blank. Any other file is reported as unknown.
    pub(crate) fn blank_file(&self, id: FileId) -> Result<FileInfo, Failure> {
        let found = self.file_info(&id.0).map_err(|error| self.storage_failure(error))?;
        found.filter(FileInfo::is_blank).ok_or_else(unknown)
    }

    /// Reads a range of a blank's file on a node. A `length` of 0 reads to the end.
    pub(crate) async fn blank_bytes(
        self: &Arc<Self>,
        id: FileId,
        offset: u64,
        length: u64,
    ) -> Result<Bytes, Failure> {
        RangeReader::new(self.clone(), "blanks", self.blank_file(id)?, offset, length)?
            .read_all()
            .await
            .map(Bytes::from)
    }

    /// Returns the files of the blanks in force. Blocks.
    pub(super) fn blanks_in_force(&self) -> Result<Vec<FileRef>, Failure> {
        let mut files = Vec::new();
        for service in self.query.world().catalogue.services() {
            let blank = self.blank_entity(&service.code)?;
            files.extend(blank.and_then(|blank| blank.versions().last()?.file.clone()));
        }
        Ok(files)
    }

    /// Returns the files of the blanks in force that this office server does not have yet.
    pub async fn missing_blanks(self: &Arc<Self>) -> Result<Vec<FileRef>, Failure> {
        let (backend, store) = (self.clone(), self.files.store()?.clone());
        let missing = move || {
            let files = backend.blanks_in_force()?;
            Ok(files.into_iter().filter(|file| !store.has(&file.id.0)).collect())
        };
        self.files.blocking(missing).await?
    }

    /// Stores a blank that this office server has downloaded. Fails if the bytes do not match the id.
    pub async fn store_blank(&self, id: FileId, pdf: Vec<u8>) -> Result<(), Failure> {
        let _turn = self.files.locks.acquire(&id.0).await;
        self.files.pin(&id.0);
        self.files.with_store(move |files| files.put(Some(&id.0), &pdf[..]).map(drop)).await
    }

    /// Reads a blank that this office server has downloaded. A damaged copy is removed, so that it is
    /// downloaded again.
    pub(crate) async fn prefetched_blank(&self, id: FileId) -> Result<Option<Bytes>, Failure> {
        let read = self.files.with_store(move |files| {
            let read = || {
                let mut pdf = Vec::new();
                files.read(&id.0)?.read_to_end(&mut pdf)?;
                Ok::<_, FileError>(Bytes::from(pdf))
            };
            read().map(Some).or_else(|_| files.remove(&id.0).map(|_| None))
        });
        read.await
    }
}
