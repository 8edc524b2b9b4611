//! Coordinates locally stored files with calls that are proxied to the cluster, so that a clerk can continue
//! a reception whether its scans are here or in the cluster.

use super::{Services, methods};
use http::{HeaderMap, HeaderValue, Response};
use okno_api::{
    failure::{Failure, Language},
    features::files::store::on_its_way,
};
use okno_domain::file::{FileId, FileRef, Media};
use okno_proto::v1;
use okno_runtime::office::Route;
use prost::Message;
use std::time::Duration;
use tonic::body::Body;

/// The methods whose commands refer to files that the cluster must already have.
const NAME_FILES: [&str; 8] = [
    "/okno.v1.FormService/AttachSignedSheet",
    "/okno.v1.HandoverService/AttachTransferScan",
    "/okno.v1.ScanService/AddScan",
    "/okno.v1.ScanService/AttachSignature",
    "/okno.v1.ScanService/CertifyScan",
    "/okno.v1.ScanService/ComposeScan",
    "/okno.v1.SignatureService/AskSigned",
    "/okno.v1.SignatureService/SignStatement",
];
/// How long a call waits for its files to be uploaded. It is shorter than a page's deadline.
const CARRIED_WITHIN: Duration = Duration::from_secs(8);
/// The size of the gRPC message prefix: a compression flag and the length.
const FRAME_HEAD: usize = 5;
const ID_DIGITS: usize = 64;

/// The decision on how to handle a call while the route is [`Route::Cluster`].
pub enum Passage {
    /// Proxy the call to the cluster.
    Cluster,
    /// The call reads a file that exists only here, or the route has changed. [`Services`] serves it, or
    /// declines it (see [`super::not_here`]).
    Here,
    /// Return this response to the caller.
    Answered(Response<Body>),
}

/// Finds the file ids in an encoded message. Any string of 64 hexadecimal digits, in any field, counts as
/// one.
fn named(message: &[u8]) -> impl Iterator<Item = FileId> {
    let strings = message.windows(1 + ID_DIGITS).filter(|string| usize::from(string[0]) == ID_DIGITS);
    strings.filter_map(|string| FileId::parse(std::str::from_utf8(&string[1..]).ok()?))
}

impl Services {
    /// Decides how to handle a call before it is proxied. `body` is the encoded request. If a command refers
    /// to a file that is pending here, the file is uploaded first, and the call is refused with
    /// `FILE_ON_ITS_WAY` if that takes over 8 s. Returns [`Passage::Here`] if the route changes meanwhile.
    pub async fn passage(&self, path: &str, headers: &HeaderMap, body: &[u8]) -> Passage {
        if methods::reads_a_file(path) && named(body).any(|id| self.papers.waits(id)) {
            return Passage::Here;
        }
        if !NAME_FILES.contains(&path) {
            return Passage::Cluster;
        }
        let wanted: Vec<FileId> = named(body).filter(|id| self.papers.want(*id)).collect();
        let mut changes = self.shared.changes();
        let over = changes
            .wait_for(|route| *route != Route::Cluster || !wanted.iter().any(|id| self.papers.waits(*id)));
        match tokio::time::timeout(CARRIED_WITHIN, over).await.map(|route| route.map(|route| *route)) {
            Ok(Ok(Route::Cluster)) => Passage::Cluster,
            Ok(_) => Passage::Here,
            Err(_) => {
                let language = headers.get(http::header::ACCEPT_LANGUAGE).map(HeaderValue::as_bytes);
                Passage::Answered(on_its_way().status(Language::of_header(language)).into_http())
            }
        }
    }

    /// Records a file that was uploaded to the cluster, so that commands can refer to it offline. Call it
    /// with the body of the `FinishUpload` response before returning that to the caller.
    pub async fn uploaded(&self, body: &[u8]) {
        let answer =
            body.get(FRAME_HEAD..).and_then(|message| v1::FinishUploadResponse::decode(message).ok());
        let Some(file) = answer.and_then(|answer| file_of(answer.file?)) else { return };
        let (papers, now_ms) = (self.papers.clone(), self.shared.time_ms());
        // A panic has been logged, and the cluster has the file regardless.
        let _: Result<(), Failure> =
            self.backend.files.blocking(move || papers.in_cluster(&file, now_ms)).await;
    }
}

fn file_of(told: v1::FileRef) -> Option<FileRef> {
    use Media::{Html, Jpeg, Other, Pdf, Png, Signature, Tiff, Xml};
    let all = [Pdf, Jpeg, Png, Tiff, Signature, Html, Xml, Other];
    let media = all.into_iter().find(|media| media.name() == told.media_type)?;
    Some(FileRef { id: FileId::parse(&told.id)?, size: told.size, media, pages: told.pages, name: told.name })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_found_in_any_field_of_a_request() {
        let ids = [FileId([1; 32]), FileId([0xab; 32])];
        let files =
            ids.iter().map(|id| v1::NamedFile { id: id.to_string(), name: "паспорт.pdf".into() });
        let request = v1::AddScanRequest { files: files.collect(), ..Default::default() };
        assert_eq!(named(&request.encode_to_vec()).collect::<Vec<_>>(), ids);
        assert!(NAME_FILES.iter().all(|path| okno_api::access::find(path).is_some()));
    }
}
