//! What the office's files have to do with calls that pass through to the cluster: a reception goes on whichever side has its scans.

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

/// Methods whose commands name files that the cluster must have.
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
/// How long such a call waits for them: within what a page gives it.
const CARRIED_WITHIN: Duration = Duration::from_secs(8);
/// Bytes before a message in gRPC: whether it is packed, and its length.
const FRAME_HEAD: usize = 5;
const ID_DIGITS: usize = 64;

/// What becomes of a call while the route is [`Route::Cluster`].
pub enum Passage {
    /// It passes through.
    Cluster,
    /// It reads a file that lies here alone: [`Services`] answers, or says [`super::not_here`].
    Here,
    /// This is its answer.
    Answered(Response<Body>),
}

/// The ids of files in an encoded message: strings of 64 hexadecimal digits, in whatever field.
fn named(message: &[u8]) -> impl Iterator<Item = FileId> {
    let strings = message.windows(1 + ID_DIGITS).filter(|string| usize::from(string[0]) == ID_DIGITS);
    strings.filter_map(|string| FileId::parse(std::str::from_utf8(&string[1..]).ok()?))
}

impl Services {
    /// Ask it before a call passes through; `body` is its request. A command that names a file which waits here has that file
    /// carried first, and is refused as `FILE_ON_ITS_WAY` if that takes longer than 8 s. If the route has changed meanwhile, the
    /// answer is [`Passage::Here`].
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

    /// Tell it the body of the cluster's answer to `FinishUpload` before the caller gets it: the file can then be named alone.
    pub async fn uploaded(&self, body: &[u8]) {
        let answer =
            body.get(FRAME_HEAD..).and_then(|message| v1::FinishUploadResponse::decode(message).ok());
        let Some(file) = answer.and_then(|answer| file_of(answer.file?)) else { return };
        let (papers, now_ms) = (self.papers.clone(), self.shared.time_ms());
        // A panic is in the log, and the file is in the cluster all the same.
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
