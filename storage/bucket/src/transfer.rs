//! Streams objects of any size in parts, so that memory and the time of each request stay bounded.

use crate::{Bucket, BucketError, Condition};
use bytes::{Buf as _, Bytes};
use object_store::{
    GetOptions, ObjectStore as _,
    multipart::{MultipartStore as _, PartId},
};
use std::io::{self, Read, Write};

/// The size of one part, and of the largest response. S3 allows 10,000 parts, so an object has at most 78 GiB.
pub const PART_BYTES: usize = 8 * 1024 * 1024;

/// A reader of one object. It fails if the object is replaced meanwhile.
pub struct Download {
    bucket: Bucket,
    key: String,
    tag: Option<String>,
    size: u64,
    /// The offset of the first byte that was not requested yet.
    next: u64,
    part: Bytes,
}

impl Bucket {
    /// Opens an object, and reads its first part.
    pub fn download(&self, key: &str) -> Result<Download, BucketError> {
        let mut download = Download {
            bucket: self.clone(),
            key: key.to_owned(),
            tag: None,
            size: 0,
            next: 0,
            part: Bytes::new(),
        };
        match download.fetch() {
            // An empty object has no first byte, so servers refuse the range.
            Err(BucketError::Failed(_)) if self.stat(key)?.is_some_and(|object| object.size == 0) => {}
            other => other?,
        }
        Ok(download)
    }

    /// Begins to write an object. It appears, or replaces the previous one, only at [`Upload::finish`].
    pub fn upload(&self, key: &str) -> Upload {
        Upload { bucket: self.clone(), key: key.to_owned(), part: Vec::new(), id: None, parts: Vec::new() }
    }
}

impl Download {
    pub fn size(&self) -> u64 {
        self.size
    }

    fn fetch(&mut self) -> Result<(), BucketError> {
        let range = Some((self.next..self.next + PART_BYTES as u64).into());
        let options = GetOptions { range, if_match: self.tag.clone(), ..GetOptions::default() };
        let (meta, part) = self.bucket.call(&self.key, |store, path| async move {
            let got = store.get_opts(&path, options).await?;
            Ok((got.meta.clone(), got.bytes().await?))
        })?;
        if self.next > 0 && (meta.size, &meta.e_tag) != (self.size, &self.tag) {
            return Err(BucketError::Conflict);
        }
        if part.len() as u64 != meta.size.saturating_sub(self.next).min(PART_BYTES as u64) {
            return Err(BucketError::WrongBytes("a part of an object has the wrong length"));
        }
        (self.size, self.tag) = (meta.size, meta.e_tag);
        self.next += part.len() as u64;
        self.part = part;
        Ok(())
    }
}

impl Read for Download {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.part.is_empty() && self.next < self.size {
            self.fetch()?;
        }
        let count = into.len().min(self.part.len());
        self.part.copy_to_slice(&mut into[..count]);
        Ok(count)
    }
}

/// A writer of one object. If it is dropped before [`Upload::finish`], the parts that were sent are discarded.
pub struct Upload {
    bucket: Bucket,
    key: String,
    part: Vec<u8>,
    /// The id of the multipart upload, once the object has outgrown one part.
    id: Option<String>,
    parts: Vec<PartId>,
}

impl Upload {
    fn send_part(&mut self) -> Result<String, BucketError> {
        let id = match self.id.clone() {
            Some(id) => id,
            None => self
                .bucket
                .call(&self.key, |store, path| async move { store.create_multipart(&path).await })?,
        };
        self.id = Some(id.clone());
        let (upload, number, part) = (id.clone(), self.parts.len(), std::mem::take(&mut self.part).into());
        let sent = self
            .bucket
            .call(&self.key, |store, path| async move { store.put_part(&path, &upload, number, part).await });
        self.parts.push(sent?);
        Ok(id)
    }

    /// Like [`Self::finish`], but returns false and leaves the object as it is if it exists. Few servers take a condition
    /// for an object of several parts, so two writers that finish one at the same moment may both succeed.
    pub fn finish_new(mut self) -> Result<bool, BucketError> {
        if self.id.is_none() {
            return match self.bucket.put(&self.key, std::mem::take(&mut self.part), Condition::Absent) {
                Err(BucketError::Conflict) => Ok(false),
                other => other.map(|_| true),
            };
        }
        if self.bucket.stat(&self.key)?.is_some() {
            return Ok(false);
        }
        self.finish().map(|()| true)
    }

    pub fn finish(mut self) -> Result<(), BucketError> {
        if self.id.is_none() {
            return self.bucket.put(&self.key, std::mem::take(&mut self.part), Condition::Always).map(drop);
        }
        let id = self.send_part()?;
        let parts = std::mem::take(&mut self.parts);
        self.bucket.call(&self.key, |store, path| async move {
            store.complete_multipart(&path, &id, parts).await
        })?;
        self.id = None;
        Ok(())
    }
}

impl Write for Upload {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // A full part waits for the next byte, so the last part is never empty.
        if self.part.len() == PART_BYTES && !bytes.is_empty() {
            self.send_part()?;
        }
        let count = bytes.len().min(PART_BYTES - self.part.len());
        self.part.extend_from_slice(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        let Some(id) = self.id.take() else { return };
        let aborted =
            self.bucket.call(&self.key, |store, path| async move { store.abort_multipart(&path, &id).await });
        if let Err(error) = aborted {
            tracing::warn!(key = self.key, %error, "the parts of an unfinished upload remain in the bucket");
        }
    }
}
