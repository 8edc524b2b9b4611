//! Uploads and downloads files in pieces. Both resume after a broken connection, at another node if
//! necessary.

use crate::{
    client::{Answer, CallOptions, Client},
    error::{CallError, Class, Problem, classify},
    multiplex::Pinned,
    resumable::{ResumableStream, SILENCE_MAX},
};
use okno_proto::calls::Call;
use okno_proto::v1::{
    FileRef, FinishUploadRequest, GetFileContentRequest, GetFileContentResponse, Upload, UploadPieceRequest,
};
use std::{
    io::{self, Cursor, Read, Seek, SeekFrom},
    time::{Duration, Instant},
};
use tonic::Code;

/// Smallest piece, in bytes. The size is halved or doubled so that a piece takes about a second, which bounds
/// the delay of other calls on a slow link.
const PIECE_MIN: u64 = 16 * 1024;
const PIECE_MAX: u64 = 256 * 1024;
/// A call on a stream has at most 64 KiB.
const PINNED_PIECE_MAX: u64 = 60 * 1024;
const PIECE_TAKES: Duration = Duration::from_secs(1);
/// How long a node may process a file after receiving all of it.
const WORK_MAX: Duration = Duration::from_secs(600);
const PAUSE: Duration = Duration::from_millis(200);
/// Bytes that are sent again count as progress for so many restarts.
const RESTARTS_MAX: u32 = 6;
/// A node may spend so many call deadlines on fetching a file from elsewhere: ten minutes by default.
const FETCH_DEADLINES: u32 = 20;

/// A download in progress, read piece by piece.
#[derive(Debug)]
pub struct FileContent {
    stream: ResumableStream<GetFileContentRequest, GetFileContentResponse>,
    file: FileRef,
    end: u64,
    fetch_max: Duration,
}

impl FileContent {
    /// Returns the file's metadata, without its name.
    pub fn file(&self) -> &FileRef {
        &self.file
    }

    /// Returns the next non-empty piece, or `None` at the end.
    pub async fn next(&mut self) -> Result<Option<GetFileContentResponse>, CallError> {
        // A node that opens the stream and then fails must not keep the caller for ever.
        let (mut opened, began) = (0, Instant::now());
        while self.stream.request.offset < self.end {
            let piece = self.stream.next().await?;
            if !piece.data.is_empty() {
                return Ok(Some(piece));
            }
            opened += usize::from(piece.file.is_some());
            if opened > REOPENINGS_MAX || began.elapsed() > self.fetch_max {
                let why = "no node within reach gives the bytes of the file";
                let problem = Problem::local(Code::Unavailable, "FILE_OUT_OF_REACH", why);
                return Err(CallError::new(Class::NotApplied, problem));
            }
        }
        Ok(None)
    }
}

/// How often the stream may be reopened in a row without delivering a byte.
const REOPENINGS_MAX: usize = 6;

fn unreadable(error: &io::Error) -> CallError {
    CallError::new(
        Class::Refused,
        Problem::local(Code::InvalidArgument, "FILE_UNREADABLE", error.to_string()),
    )
}

impl Client {
    /// Uploads a file for an office. Portals and connectors pass an empty `office`.
    pub async fn upload_file(&self, office: &str, name: &str, bytes: &[u8]) -> Result<FileRef, CallError> {
        let id = crate::new_request_id().to_string();
        let upload = Upload { id, office: office.into(), size: bytes.len() as u64, name: name.into() };
        self.upload_from(upload, "", Cursor::new(bytes), |_| {}).await
    }

    /// Uploads a file from a source that is read piece by piece. Given the id of an interrupted upload, it
    /// resumes that upload. `sha256` may be empty. `progress` is called with the number of bytes that the
    /// node has. Fails if there is no progress within the call deadline.
    pub async fn upload_from(
        &self,
        upload: Upload,
        sha256: &str,
        mut source: impl Read + Seek,
        mut progress: impl FnMut(u64),
    ) -> Result<FileRef, CallError> {
        let finish = FinishUploadRequest {
            meta: None,
            upload: Some(upload.clone()),
            sha256: sha256.into(),
            preview: false,
        };
        let (mut furthest, mut last_progress, mut whole_since) = (0, Instant::now(), None);
        let (mut endpoint, mut received, mut piece) = (None, 0, 4 * PIECE_MIN);
        // A balancer spreads unary calls over the nodes. Once that shows, the upload moves to one stream.
        let (mut pinned, mut holder, mut restarts) = (None, 0, 0);
        loop {
            let began = Instant::now();
            // Make a single attempt, because this loop decides whether to stay with a node.
            let options = CallOptions { endpoint, once: endpoint.is_some(), deadline: None };
            let error = if endpoint.is_some() && received >= upload.size {
                match self.call_on(&mut pinned, finish.clone(), options).await {
                    Ok(answer) => return Ok(answer.response.file.unwrap_or_default()),
                    Err(error) => error,
                }
            } else {
                if pinned.is_some() {
                    piece = piece.min(PINNED_PIECE_MAX);
                }
                // The first call sends no data; it only queries how much the node has.
                let mut data = vec![0; endpoint.map_or(0, |_| piece.min(upload.size - received)) as usize];
                let read = source.seek(SeekFrom::Start(received)).and_then(|_| source.read_exact(&mut data));
                read.map_err(|error| unreadable(&error))?;
                let request =
                    UploadPieceRequest { upload: Some(upload.clone()), offset: received, data: data.into() };
                match self.call_on(&mut pinned, request, options).await {
                    Ok(answer) => {
                        let now = answer.response.received.min(upload.size);
                        if endpoint.is_some() && now > received {
                            let slow = began.elapsed() > PIECE_TAKES;
                            piece = if slow { piece / 2 } else { piece * 2 }.clamp(PIECE_MIN, PIECE_MAX);
                        }
                        let is_stuck = endpoint.is_some() && now <= received;
                        restarts = if now > furthest {
                            0
                        } else {
                            restarts + u32::from(endpoint.is_none() || is_stuck)
                        };
                        if now > furthest
                            || (endpoint.is_some()
                                && now > received
                                && now < furthest
                                && restarts <= RESTARTS_MAX)
                        {
                            (furthest, last_progress) = (furthest.max(now), Instant::now());
                        } else if last_progress.elapsed() > 2 * self.settings().deadline {
                            let problem =
                                Problem::local(Code::Unavailable, "FILES_UNAVAILABLE", "no piece is taken");
                            return Err(CallError::new(Class::NotApplied, problem));
                        }
                        if endpoint.is_some() && pinned.is_none() && answer.response.served_by != holder {
                            pinned = Pinned::new(self, answer.endpoint);
                        }
                        if is_stuck {
                            tokio::time::sleep(PAUSE).await;
                        }
                        (endpoint, received, holder) =
                            (Some(answer.endpoint), now, answer.response.served_by);
                        progress(received);
                        continue;
                    }
                    // The call was not tied to one node, so its retries have already tried them all.
                    Err(error) if endpoint.is_none() => return Err(error),
                    Err(error) => error,
                }
            };
            match error.reason() {
                "FILE_IN_WORK" if whole_since.get_or_insert(began).elapsed() < WORK_MAX => {
                    last_progress = Instant::now()
                }
                _ if last_progress.elapsed() > self.settings().deadline => return Err(error),
                "UPLOAD_INCOMPLETE" => {
                    (received, restarts) = (0, restarts + 1);
                    if let (None, Some(endpoint)) = (&pinned, endpoint) {
                        pinned = Pinned::new(self, endpoint);
                    }
                }
                _ if error.class() == Class::Refused => return Err(error),
                // Stay with this node. These errors affect the whole cluster, and another node has none of
                // the uploaded bytes.
                "FILE_NO_QUORUM" | "NO_LEADER" | "OVERLOADED" | "OUTCOME_UNKNOWN" => {}
                _ => {
                    // Probe the same node first, in case it is only slow.
                    let probe = UploadPieceRequest { upload: Some(upload.clone()), ..Default::default() };
                    if self.call_on(&mut pinned, probe, options).await.is_err() {
                        (endpoint, received, pinned) = (None, 0, None);
                    }
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Makes a call on the stream if there is one, and forgets a stream that has broken.
    async fn call_on<C: Call>(
        &self,
        pinned: &mut Option<Pinned>,
        request: C,
        options: CallOptions,
    ) -> Result<Answer<C::Response>, CallError> {
        let Some(stream) = pinned else { return self.call_with(request, options).await };
        stream.call(self, request).await.map_err(|status| {
            let reading = classify(&status, C::EFFECT);
            pinned.take_if(|_| !reading.authentic);
            CallError::new(reading.class, reading.problem)
        })
    }

    /// Begins to read a file, or a range of it.
    pub async fn file_content(&self, request: GetFileContentRequest) -> Result<FileContent, CallError> {
        let (offset, length) = (request.offset, request.length);
        let advance = |request: &mut GetFileContentRequest, piece: &GetFileContentResponse| {
            request.offset += piece.data.len() as u64;
            request.length = request.length.saturating_sub(piece.data.len() as u64);
        };
        let mut stream =
            ResumableStream::new(self.clone(), "/okno.v1.FileService/GetFileContent", request, advance);
        let file = stream.next().await?.file.unwrap_or_default();
        let end = if length == 0 { file.size } else { file.size.min(offset.saturating_add(length)) };
        let fetch_max = self.settings().deadline.saturating_mul(FETCH_DEADLINES).max(SILENCE_MAX);
        Ok(FileContent { stream, file, end, fetch_max })
    }

    /// Downloads a whole file into memory and returns its metadata and bytes.
    pub async fn download_file(&self, id: &str) -> Result<(FileRef, Vec<u8>), CallError> {
        let mut content =
            self.file_content(GetFileContentRequest { id: id.into(), ..Default::default() }).await?;
        let mut bytes = Vec::new();
        while let Some(piece) = content.next().await? {
            bytes.extend_from_slice(&piece.data);
        }
        Ok((content.file, bytes))
    }
}
