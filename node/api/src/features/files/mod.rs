//! Handlers of `okno.v1.FileService`, which uploads and downloads files. The [`store`] module does the work.

pub(crate) mod readers;

use crate::{
    backend::WriteRequest,
    blobs::{FileInfo, RangeReader, id_of},
    call::{Call, NodeCall, ReadCall},
    failure::{Failure, Language, Result},
    features::authority,
    rpc::Routes,
    wire::{file_ref, timestamp},
};
use okno_domain::file::{FileId, Media};
use okno_proto::v1;
use std::time::Duration;
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// The interval of keep-alive messages to a caller whose file is still being fetched from another node.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// A download is cut off if the caller reads nothing for this long. The caller can resume from its last
/// offset.
const SEND_TIMEOUT: Duration = Duration::from_secs(120);

type ContentItem = Result<v1::GetFileContentResponse, Status>;

async fn known(call: &Call, id: FileId, carried: Option<v1::CarriedMessage>, case: &str) -> Result<FileInfo> {
    match carried {
        Some(carried) => call.leased_attachment(id, carried).await,
        None if !case.is_empty() && authority::is_staff(call) => call.authority_file(id, case),
        None => call.file_downloadable(id, case).await,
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

async fn upload_piece(call: Call, message: v1::UploadPieceRequest) -> Result<v1::UploadPieceResponse> {
    let received = call.upload_piece(message).await?;
    Ok(v1::UploadPieceResponse { received, served_by: call.node_id })
}

async fn finish_upload(call: Call, mut message: v1::FinishUploadRequest) -> Result<v1::FinishUploadResponse> {
    // Storing a file is idempotent, so the request id is not recorded.
    let meta = message.meta.take();
    WriteRequest::of(&call.context, meta, &message)?;
    if message.preview {
        return Ok(v1::FinishUploadResponse {
            first_page: call.preview_upload(message).await?.into(),
            ..Default::default()
        });
    }
    let (file, index) = call.finish_upload(message).await?;
    Ok(v1::FinishUploadResponse {
        meta: call.write_meta(index),
        file: Some(file_ref(&file)),
        ..Default::default()
    })
}

async fn get_file(call: ReadCall, message: v1::GetFileRequest) -> Result<v1::GetFileResponse> {
    let id = FileId(id_of(&message.id)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    let known = known(&call, id, message.carried, &message.case_id).await?;
    let extras = if message.with_extras && known.file.media == Media::Pdf {
        Some(call.extras_of(known.file.id).await?)
    } else {
        None
    };
    Ok(v1::GetFileResponse {
        extras,
        meta: call.read_meta(),
        file: Some(file_ref(&known.file)),
        goes_at: known.until_ms.and_then(timestamp),
        holders: known.holders,
    })
}

async fn get_file_content(
    call: ReadCall,
    message: v1::GetFileContentRequest,
) -> Result<ReceiverStream<ContentItem>> {
    let (known, call) = match &message.parked {
        Some(letter) => {
            let call = call.before_barrier().clone();
            (call.parked_file(&message.id, letter).await?, call)
        }
        None => {
            let id = FileId(id_of(&message.id)?);
            let call = call.read_barrier(message.read.as_ref()).await?;
            (known(&call, id, message.carried, &message.case_id).await?, call)
        }
    };
    let (file, id) = (Some(file_ref(&known.file)), known.file.id);
    let content = RangeReader::new(
        call.backend.clone(),
        &call.caller().principal,
        known,
        message.offset,
        message.length,
    )?;
    call.record_file_read(id)?;
    // One slot is reserved for the error that explains why a stream was cut off.
    let (to, stream) = mpsc::channel(3);
    let last = to.clone().try_reserve_owned().map_err(|_| crate::backend::unexpected_reply())?;
    drop(to.try_send(Ok(v1::GetFileContentResponse { file, offset: message.offset, ..Default::default() })));
    tokio::spawn(async move {
        let cut = match call.stop.run_until_cancelled(send(content, &to, call.context.language)).await {
            Some(Some(())) => return,
            Some(None) => {
                Failure::exhausted("WATCH_TOO_SLOW", "nothing was taken: go on behind what has come")
            }
            None => Failure::not_applied("NODE_STOPPING", Duration::ZERO, "go on at another node"),
        };
        last.send(Err(cut.status(call.context.language)));
    });
    Ok(ReceiverStream::new(stream))
}

async fn get_files_status(
    call: NodeCall,
    _: v1::GetFilesStatusRequest,
) -> Result<v1::GetFilesStatusResponse> {
    Ok(call.files.status(call.node_id))
}
