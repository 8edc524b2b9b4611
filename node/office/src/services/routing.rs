//! Coordinates locally stored files with calls that are proxied to the cluster, so that a clerk can continue
//! a reception whether its scans are here or in the cluster.

use super::Services;
use http::{HeaderMap, HeaderValue, Response};
use okno_api::{
    blobs::in_transit,
    failure::{Failure, Language},
};
use okno_client::Call as _;
use okno_domain::{
    file::{FileId, FileRef, Media},
    method::{self, Flag},
};
use okno_proto::v1;
use okno_runtime::office::Route;
use prost::Message;
use std::time::Duration;
use tonic::body::Body;

/// How long a call waits for its files to be uploaded. It is shorter than a page's deadline.
const UPLOAD_WAIT: Duration = Duration::from_secs(8);
/// The size of the gRPC message prefix: a compression flag and the length.
const PREFIX_BYTES: usize = 5;
const ID_DIGITS: usize = 64;

/// The decision on how to handle a call while the route is [`Route::Cluster`].
pub enum Routing {
    /// Proxy the call to the cluster.
    Cluster,
    /// The call reads a file that exists only here, or the route has changed. [`Services`] serves it, or
    /// declines it (see [`super::is_declined`]).
    Local,
    /// Return this response to the caller.
    Answered(Response<Body>),
}

/// Finds the file ids in an encoded message. Any string of 64 hexadecimal digits, in any field, counts as
/// one.
fn file_ids(message: &[u8]) -> impl Iterator<Item = FileId> {
    let strings = message.windows(1 + ID_DIGITS).filter(|string| usize::from(string[0]) == ID_DIGITS);
    strings.filter_map(|string| FileId::parse(std::str::from_utf8(&string[1..]).ok()?))
}

/// Returns the files that the cluster must have for a call, or `None` if its method needs none. Arranging a scan needs
/// only the files that it adds, so turning a page does not wait for an upload.
fn needed_files(path: &str, body: &[u8]) -> Option<Vec<FileId>> {
    if path == v1::ArrangeScanRequest::PATH {
        let request = v1::ArrangeScanRequest::decode(body.get(PREFIX_BYTES..)?).ok()?;
        return Some(request.more.iter().filter_map(|file| FileId::parse(&file.id)).collect());
    }
    Flag::NeedsFiles.is_on(path).then(|| file_ids(body).collect())
}

impl Services {
    /// Decides how to handle a call before it is proxied. `body` is the encoded request. If a command refers
    /// to a file that is pending here, the file is uploaded first, and the call is refused with
    /// `FILE_ON_ITS_WAY` if that takes over 8 s. Returns [`Routing::Local`] if the route changes meanwhile.
    pub async fn route_call(&self, path: &str, headers: &HeaderMap, body: &[u8]) -> Routing {
        if method::Routing::of(path) == method::Routing::PendingFile
            && file_ids(body).any(|id| self.pending_files.is_waiting(id))
        {
            return Routing::Local;
        }
        let Some(mut wanted) = needed_files(path, body) else { return Routing::Cluster };
        wanted.retain(|id| self.pending_files.prioritize(*id));
        let mut changes = self.shared.changes();
        let over = changes.wait_for(|route| {
            *route != Route::Cluster || !wanted.iter().any(|id| self.pending_files.is_waiting(*id))
        });
        match tokio::time::timeout(UPLOAD_WAIT, over).await.map(|route| route.map(|route| *route)) {
            Ok(Ok(Route::Cluster)) => Routing::Cluster,
            Ok(_) => Routing::Local,
            Err(_) => {
                let language = headers.get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes);
                Routing::Answered(in_transit().status(Language::from_header(language)).into_http())
            }
        }
    }

    /// Records a file that was uploaded to the cluster, so that commands can refer to it offline. Call it
    /// with the body of the `FinishUpload` response before returning that to the caller.
    pub async fn record_upload(&self, body: &[u8]) {
        let response =
            body.get(PREFIX_BYTES..).and_then(|message| v1::FinishUploadResponse::decode(message).ok());
        let Some(file) = response.and_then(|response| file_of(response.file?)) else { return };
        let (pending_files, now_ms) = (self.pending_files.clone(), self.shared.time_ms());
        // A panic has been logged, and the cluster has the file regardless.
        let _: Result<(), Failure> =
            self.backend.files.blocking(move || pending_files.in_cluster(&file, now_ms)).await;
    }
}

fn file_of(file: v1::FileRef) -> Option<FileRef> {
    use Media::{Avif, Bmp, Gif, Heif, Html, Jpeg, Other, Pdf, Png, Signature, Tiff, Webp, Xml};
    let all = [Pdf, Jpeg, Png, Tiff, Signature, Html, Xml, Other, Heif, Avif, Webp, Bmp, Gif];
    let media = all.into_iter().find(|media| media.name() == file.media_type)?;
    Some(FileRef { id: FileId::parse(&file.id)?, size: file.size, media, pages: file.pages, name: file.name })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arranging_a_scan_waits_only_for_the_files_that_it_adds() {
        let (old, new) = (FileId([1; 32]), FileId([2; 32]));
        let request = v1::ArrangeScanRequest {
            pages: vec![v1::ScanPage { file: old.to_string(), page: 1, turn: 0 }],
            more: vec![v1::NamedFile { id: new.to_string(), name: String::new() }],
            ..Default::default()
        };
        let body = crate::call::framed(&request);
        assert_eq!(needed_files(v1::ArrangeScanRequest::PATH, &body), Some(vec![new]));
        assert_eq!(needed_files(v1::GetCaseRequest::PATH, &body), None);
    }

    #[test]
    fn files_are_found_in_any_field_of_a_request() {
        let ids = [FileId([1; 32]), FileId([0xab; 32])];
        let files =
            ids.iter().map(|id| v1::NamedFile { id: id.to_string(), name: "паспорт.pdf".into() });
        let request = v1::AddScanRequest { files: files.collect(), ..Default::default() };
        assert_eq!(file_ids(&request.encode_to_vec()).collect::<Vec<_>>(), ids);
    }
}
