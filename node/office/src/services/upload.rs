//! Uploads the offline data that is not in the office's journal: file contents and the security log. When
//! no file is waiting, it downloads the official blanks that the office needs offline.
//!
//! Uploading starts only once the cluster has every journal entry. One small piece is in flight at a time, so
//! that clerks' calls are delayed by at most a quarter of a second. The cluster reports the progress of an
//! upload, so none is stored here.

use super::Services;
use bytes::Bytes;
use okno_api::{
    failure::Failure,
    offline::{SHEET_NAME, STATUS_HEADER, handle::or_exit, pass::pass_header},
};
use okno_client::Class;
use okno_domain::{
    file::{FileId, FileRef, Media},
    office_sync::Pass,
};
use okno_proto::{
    metadata,
    v1::{
        self, blank_service_client::BlankServiceClient, file_service_client::FileServiceClient,
        office_line_service_client::OfficeLineServiceClient,
    },
};
use okno_runtime::office::Route;
use okno_storage::{engine::Sync, files::FileError};
use std::{
    io::{Read, Seek, SeekFrom},
    time::Duration,
};
use tokio::time::{Instant, sleep, timeout};
use tonic::{Request, Status, metadata::MetadataMap, transport::Channel};

/// The key space and key of the note that stores the address at which applicants check the status of their
/// cases.
pub(super) const STATUS_ADDRESS: (u8, &[u8]) = (4, b"status");
/// The minimum size of an uploaded piece, in bytes.
const PIECE_MIN: u64 = 4 * 1024;
const PIECE_MAX: u64 = 256 * 1024;
/// The target transfer time of a piece, in addition to the round trip.
const PIECE_TIME: Duration = Duration::from_millis(250);
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// The pause when there is nothing to upload, or when the cluster does not respond.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause between attempts while the server is fenced. It is long because each attempt logs a denial on a
/// node.
const FENCED_INTERVAL: Duration = Duration::from_secs(10);
/// The delay before retrying a file that the cluster refused or that cannot be read.
const REFUSED_DELAY: Duration = Duration::from_secs(600);
/// The interval at which the status address for receipts is refreshed from the cluster when there are no
/// events to upload.
const REFRESH_INTERVAL: Duration = Duration::from_secs(600);
/// The interval at which the replica is searched for blanks whose files are missing.
const BLANKS_INTERVAL: Duration = Duration::from_secs(5);

/// Returns true if the office is not deciding commands locally on this route, so that uploading may proceed.
const fn may_upload(route: Route) -> bool {
    matches!(route, Route::Cluster | Route::Fenced)
}

/// The reason why an upload step failed.
enum UploadError {
    /// The link or the cluster failed temporarily, and the same step is retried.
    Transient(String),
    /// The cluster refused this file, or it cannot be read.
    Refused(String),
}

impl From<Status> for UploadError {
    fn from(status: Status) -> Self {
        let error = okno_client::read_error(&status);
        // These refusals are temporary: a different node lacks the earlier pieces, and a fenced server may be
        // admitted.
        let transient = matches!(error.reason(), "UPLOAD_INCOMPLETE" | "OFFICE_MACHINE_FENCED");
        if error.class() == Class::Refused && !transient {
            Self::Refused(error.to_string())
        } else {
            Self::Transient(error.to_string())
        }
    }
}

impl From<Failure> for UploadError {
    fn from(failure: Failure) -> Self {
        Self::Refused(format!("it cannot be read: {failure:?}"))
    }
}

/// Adapts the piece size to the amount that the link transfers in [`PIECE_TIME`].
#[derive(Debug)]
struct Pacer {
    bytes: u64,
    /// The shortest response time so far, used as the estimate of the round trip.
    round_trip: Duration,
}

impl Pacer {
    const fn new() -> Self {
        Self { bytes: PIECE_MIN, round_trip: Duration::MAX }
    }

    fn took(&mut self, bytes: u64, time: Duration) {
        self.round_trip = self.round_trip.min(time);
        let sending = time - self.round_trip;
        if sending > PIECE_TIME {
            self.bytes = (self.bytes / 2).max(PIECE_MIN);
        } else if bytes == self.bytes && sending < PIECE_TIME * 3 / 4 {
            self.bytes = (self.bytes + self.bytes / 4).min(PIECE_MAX);
        }
    }
}

struct Uploader<'a> {
    services: &'a Services,
    channel: Channel,
    headers: MetadataMap,
    pacer: Pacer,
    /// The file being uploaded, and the number of its bytes that the cluster has.
    current: Option<(FileRef, u64)>,
    refreshed_at: Option<Instant>,
    /// The blanks to download, each with the bytes received so far. The last one is in progress.
    blanks: Vec<(FileRef, Vec<u8>)>,
    blanks_listed_at: Option<Instant>,
}

impl Services {
    /// Uploads pending files and security events until the program stops. `channel` must connect to a node
    /// with the office's certificate. The future can be dropped and restarted at any point, but only one may
    /// run at a time.
    pub async fn run_uploads(&self, channel: Channel, pass: Pass) {
        let mut headers = http::HeaderMap::new();
        headers.insert(metadata::PASS, pass_header(&pass));
        let headers = MetadataMap::from_headers(headers);
        let mut uploader = Uploader {
            services: self,
            channel,
            headers,
            pacer: Pacer::new(),
            current: None,
            refreshed_at: None,
            blanks: Vec::new(),
            blanks_listed_at: None,
        };
        self.backend.stop.run_until_cancelled(uploader.run()).await;
    }
}

impl Uploader<'_> {
    async fn run(&mut self) {
        let mut changes = self.services.shared.changes();
        while changes.wait_for(|route| may_upload(*route)).await.is_ok() {
            let fenced = self.services.shared.route() == Route::Fenced;
            if fenced && !self.has_pending().await {
                sleep(FENCED_INTERVAL).await;
                continue;
            }
            let stepped = timeout(CALL_TIMEOUT * 2, self.step()).await;
            match stepped.unwrap_or_else(|_| Err(UploadError::Transient("no answer".to_owned()))) {
                Ok(true) => continue,
                Ok(false) => {}
                Err(UploadError::Transient(why) | UploadError::Refused(why)) => {
                    tracing::debug!(why, "files and records wait");
                    self.pacer = Pacer::new();
                }
            }
            sleep(if fenced { FENCED_INTERVAL } else { POLL_INTERVAL }).await;
        }
    }

    /// Returns true if files or events are pending and the journal is fully synced. A retired server may be
    /// admitted to deliver its data, and must sync its journal first.
    async fn has_pending(&self) -> bool {
        let Services { shared, pending_files, events: records, .. } = self.services;
        (pending_files.count() > 0 || !records.is_empty())
            && shared.read(|office, now| Ok(office.status(now)?.unsynced == 0)).await
    }

    /// Performs one upload step. Returns false if there was nothing to upload.
    async fn step(&mut self) -> Result<bool, UploadError> {
        let next = self.services.pending_files.next();
        let due = !self.services.events.is_empty()
            || self.refreshed_at.is_none_or(|at| at.elapsed() >= REFRESH_INTERVAL);
        // A failure to upload the log must not block the files.
        let recorded = if due && !next.is_some_and(|(_, wanted)| wanted) {
            self.upload_events().await
        } else {
            Ok(false)
        };
        let Some((id, _)) = next else { return Ok(recorded? || self.fetch_blank().await?) };
        match self.send(id).await {
            Err(UploadError::Refused(why)) => {
                tracing::error!(file = %id, why, "a file does not get to the cluster; it stays, and is tried again");
                self.services.pending_files.defer(id, Instant::now() + REFUSED_DELAY);
                self.current = None;
                Ok(true)
            }
            other => other.map(|()| true),
        }
    }

    /// Downloads the next piece of a missing blank. Returns false if none is missing.
    async fn fetch_blank(&mut self) -> Result<bool, UploadError> {
        if self.blanks.is_empty() && self.blanks_listed_at.is_none_or(|at| at.elapsed() >= BLANKS_INTERVAL) {
            self.blanks_listed_at = Some(Instant::now());
            let missing = self.services.backend.missing_blanks().await?;
            self.blanks = missing.into_iter().map(|file| (file, Vec::new())).collect();
        }
        let Some((file, mut pdf)) = self.blanks.pop() else { return Ok(false) };
        let piece = v1::GetBlankContentRequest {
            file: file.id.to_string(),
            offset: pdf.len() as u64,
            length: self.pacer.bytes,
        };
        let (mut client, began) = (BlankServiceClient::new(self.channel.clone()), Instant::now());
        let data = match client.get_blank_content(self.request(piece)).await {
            Ok(response) => response.into_inner().data,
            Err(status) => {
                // The other blanks go first, and this one resumes after them unless the cluster refused it.
                let error = UploadError::from(status);
                if matches!(error, UploadError::Transient(_)) {
                    self.blanks.insert(0, (file, pdf));
                }
                return Err(error);
            }
        };
        self.pacer.took(data.len() as u64, began.elapsed());
        pdf.extend_from_slice(&data);
        if data.is_empty() || pdf.len() as u64 >= file.size {
            self.services.backend.store_blank(file.id, pdf).await?;
            tracing::info!(file = %file.id, "a blank is downloaded");
        } else {
            self.blanks.push((file, pdf));
        }
        Ok(true)
    }

    fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::from_parts(self.headers.clone(), Default::default(), message);
        request.set_timeout(CALL_TIMEOUT);
        request
    }

    async fn upload_events(&mut self) -> Result<bool, UploadError> {
        let (backend, records) = (&self.services.backend, self.services.events.clone());
        let reading = records.clone();
        let oldest = backend.files.blocking(move || reading.oldest()).await?;
        let request = self.request(v1::RecordOfficeEventsRequest { events: oldest.events });
        let response =
            OfficeLineServiceClient::new(self.channel.clone()).record_office_events(request).await?;
        self.refreshed_at = Some(Instant::now());
        let header = response.metadata().get_bin(STATUS_HEADER).and_then(|address| address.to_bytes().ok());
        let address = String::from_utf8_lossy(&header.unwrap_or_default()).into_owned();
        let some = !oldest.notes.is_empty();
        let (notes, (space, key)) = (self.services.shared.notes(), STATUS_ADDRESS);
        let backend = backend.clone();
        let note = move || {
            records.remove_uploaded(&oldest.notes);
            if backend.form_renderer.status_address() != address {
                or_exit(notes.put(space, key, Some(address.as_bytes()), Sync::Yes));
                backend.form_renderer.set_status_address(address);
            }
        };
        self.services.backend.files.blocking(note).await?;
        Ok(some)
    }

    /// Uploads the next piece of a file, or finishes the upload if the cluster has all of it.
    async fn send(&mut self, id: FileId) -> Result<(), UploadError> {
        let (blobs, mut client) =
            (&self.services.backend.files, FileServiceClient::new(self.channel.clone()));
        let (file, received) = match self.current.take().filter(|(file, _)| file.id == id) {
            Some((file, received)) => (file, Some(received)),
            None => {
                let pending_files = self.services.pending_files.clone();
                let Some(file) = blobs.blocking(move || pending_files.file(id)).await? else { return Ok(()) };
                (file, None)
            }
        };
        let upload = Some(v1::Upload {
            id: id.to_string(),
            office: self.services.shared.code().to_owned(),
            size: file.size,
            name: if file.media == Media::Html { SHEET_NAME.to_owned() } else { String::new() },
        });
        if received.is_some_and(|received| received >= file.size) {
            let meta = v1::RequestMeta {
                request_id: okno_client::new_request_id().to_string(),
                ..Default::default()
            };
            let request =
                v1::FinishUploadRequest { meta: Some(meta), upload, sha256: id.to_string(), preview: false };
            // A node discards the pieces once the file is complete, so after a lost response only this call
            // is repeated.
            self.current = Some((file.clone(), file.size));
            if let Err(status) = client.finish_upload(self.request(request)).await {
                self.current.take_if(|_| okno_client::read_error(&status).reason() == "UPLOAD_INCOMPLETE");
                return Err(status.into());
            }
            self.current = None;
            return Ok(self.forget(file).await?);
        }
        // An empty piece queries the progress of the upload.
        let (offset, most) = received.map_or((0, 0), |received| (received, self.pacer.bytes));
        let read = blobs.with_store(move |files| -> Result<Bytes, FileError> {
            let (mut reader, mut piece) = (files.read(&id.0)?, Vec::new());
            reader.seek(SeekFrom::Start(offset))?;
            reader.take(most).read_to_end(&mut piece)?;
            Ok(piece.into())
        });
        let data = read.await?;
        let (bytes, began) = (data.len() as u64, Instant::now());
        let response =
            client.upload_piece(self.request(v1::UploadPieceRequest { upload, offset, data })).await?;
        self.pacer.took(bytes, began.elapsed());
        self.current = Some((file, response.into_inner().received));
        Ok(())
    }

    /// Deletes the local file once the cluster has it. If the office has gone offline again, the file is
    /// retained and uploaded again later.
    async fn forget(&self, file: FileRef) -> Result<(), Failure> {
        let (shared, pending_files, id) =
            (self.services.shared.clone(), self.services.pending_files.clone(), file.id);
        let forgotten = async move {
            let forget = move |office: &mut okno_runtime::office::Office, now| {
                let linked = may_upload(office.route(now));
                if linked {
                    office.forget_file(&id.to_string())?;
                    pending_files.uploaded(&file, office.time(now));
                }
                Ok(linked)
            };
            shared.with(forget).await
        };
        self.services.backend.files.remove_if(id.0, forgotten).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates an upload over a link of `rate` bytes per second, and returns the piece sizes after they
    /// have stabilized.
    fn settled(rate: u64) -> Vec<u64> {
        let (mut pacer, round_trip) = (Pacer::new(), Duration::from_millis(120));
        pacer.took(0, round_trip);
        let mut piece = || {
            let bytes = pacer.bytes;
            pacer.took(bytes, round_trip + Duration::from_millis(bytes * 1_000 / rate));
            bytes
        };
        (0..100).map(|_| piece()).skip(50).collect()
    }

    #[test]
    fn chunks_saturate_a_fast_link_and_keep_a_slow_links_queue_short() {
        assert!(settled(32_000).iter().all(|bytes| (6_000..=8_000).contains(bytes)), "{:?}", settled(32_000));
        assert!(settled(10_000_000).iter().all(|bytes| *bytes == PIECE_MAX));
        assert!(settled(2_000).iter().all(|bytes| *bytes == PIECE_MIN));
    }
}
