//! Handlers of `okno.v1.FileService`, which uploads and downloads files. The [`store`] module does the work.

pub(crate) mod readers;

use crate::{
    backend::{Backend, WriteRequest},
    blobs::{FileInfo, RangeReader, id_of},
    failure::{Failure, Language},
    features::authority,
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
    wire::{file_ref, timestamp},
};
use okno_domain::file::{FileId, Media};
use okno_proto::v1;
use std::{sync::Arc, time::Duration};
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// The interval of keep-alive messages to a caller whose file is still being fetched from another node.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// A download is cut off if the caller reads nothing for this long. The caller can resume from its last
/// offset.
const SEND_TIMEOUT: Duration = Duration::from_secs(120);

type ContentItem = Result<v1::GetFileContentResponse, Status>;

async fn known(
    backend: &Arc<Backend>,
    context: &CallContext,
    (id, read, carried): (&str, Option<&v1::ReadOptions>, Option<v1::CarriedMessage>),
    case: &str,
) -> Result<FileInfo, Failure> {
    let id = FileId(id_of(id)?);
    backend.read_barrier(context, read).await?;
    match carried {
        Some(carried) => backend.leased_attachment(context, id, carried).await,
        None if !case.is_empty() && authority::is_staff(backend, context) => {
            backend.authority_file(context, id, case)
        }
        None => backend.file_downloadable(context, id, case).await,
    }
}

/// Streams the content to the caller. Returns `None` if the caller has disconnected or is too slow.
async fn send(mut content: RangeReader, to: &mpsc::Sender<ContentItem>, language: Language) -> Option<()> {
    loop {
        let offset = content.offset;
        let mut next = std::pin::pin!(content.next());
        let piece = loop {
            match timeout(KEEPALIVE_INTERVAL, &mut next).await {
                Ok(piece) => break piece,
                Err(_) if to.is_closed() => return None,
                Err(_) => drop(to.try_send(Ok(v1::GetFileContentResponse { offset, ..Default::default() }))),
            }
        };
        match piece {
            Ok(Some(data)) => {
                let piece = v1::GetFileContentResponse { file: None, offset, data };
                timeout(SEND_TIMEOUT, to.send(Ok(piece))).await.ok()?.ok()?;
            }
            Ok(None) => return Some(()),
            Err(failure) => {
                return timeout(SEND_TIMEOUT, to.send(Err(failure.status(language)))).await.ok()?.ok();
            }
        }
    }
}

/// Registers the handlers of `okno.v1.FileService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(upload_piece).unary(finish_upload).unary(get_file).stream(get_file_content);
    routes.online().unary(get_files_status);
}

async fn upload_piece(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::UploadPieceRequest,
) -> Result<v1::UploadPieceResponse, Failure> {
    let received = backend.upload_piece(&context, message).await?;
    Ok(v1::UploadPieceResponse { received, served_by: backend.node_id })
}

async fn finish_upload(
    backend: Arc<Backend>,
    context: CallContext,
    mut message: v1::FinishUploadRequest,
) -> Result<v1::FinishUploadResponse, Failure> {
    // Storing a file is idempotent, so the request id is not recorded.
    let meta = message.meta.take();
    WriteRequest::of(&context, meta, &message)?;
    if message.preview {
        return Ok(v1::FinishUploadResponse {
            first_page: backend.preview_upload(&context, message).await?.into(),
            ..Default::default()
        });
    }
    let (file, index) = backend.finish_upload(&context, message).await?;
    Ok(v1::FinishUploadResponse {
        meta: backend.write_meta(index),
        file: Some(file_ref(&file)),
        ..Default::default()
    })
}

async fn get_file(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::GetFileRequest,
) -> Result<v1::GetFileResponse, Failure> {
    let known =
        known(&backend, &context, (&message.id, message.read.as_ref(), message.carried), &message.case_id)
            .await?;
    let extras = if message.with_extras && known.file.media == Media::Pdf {
        Some(backend.extras_of(&context, known.file.id).await?)
    } else {
        None
    };
    Ok(v1::GetFileResponse {
        extras,
        meta: backend.read_meta(),
        file: Some(file_ref(&known.file)),
        goes_at: known.until_ms.and_then(timestamp),
        holders: known.holders,
    })
}

async fn get_file_content(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::GetFileContentRequest,
) -> Result<ReceiverStream<ContentItem>, Failure> {
    let known = match &message.parked {
        Some(letter) => backend.parked_file(&context, &message.id, letter).await?,
        None => {
            let named = (message.id.as_str(), message.read.as_ref(), message.carried);
            known(&backend, &context, named, &message.case_id).await?
        }
    };
    let (file, id) = (Some(file_ref(&known.file)), known.file.id);
    let content = RangeReader::new(backend.clone(), known, message.offset, message.length)?;
    backend.record_file_read(&context, id)?;
    // One slot is reserved for the error that explains why a stream was cut off.
    let (to, stream) = mpsc::channel(3);
    let last = to.clone().try_reserve_owned().map_err(|_| crate::backend::unexpected_reply())?;
    drop(to.try_send(Ok(v1::GetFileContentResponse { file, offset: message.offset, ..Default::default() })));
    tokio::spawn(async move {
        let cut = match backend.stop.run_until_cancelled(send(content, &to, context.language)).await {
            Some(Some(())) => return,
            Some(None) => {
                Failure::exhausted("WATCH_TOO_SLOW", "nothing was taken: go on behind what has come")
            }
            None => Failure::not_applied("NODE_STOPPING", Duration::ZERO, "go on at another node"),
        };
        last.send(Err(cut.status(context.language)));
    });
    Ok(ReceiverStream::new(stream))
}

async fn get_files_status(
    backend: Arc<NodeBackend>,
    _: CallContext,
    _: v1::GetFilesStatusRequest,
) -> Result<v1::GetFilesStatusResponse, Failure> {
    Ok(backend.files.status(backend.node_id))
}
