//! Turns a signature with a PDF or XML document inside into that document and a detached signature.

use super::ScanTarget;
use crate::{
    backend::WriteRequest,
    blobs::scan_failure,
    call::Call,
    failure::{Failure, Result},
    features::channels::derived_request,
};
use okno_domain::{
    exchange::sha256,
    file::{FileId, FileRef, Media},
};
use okno_proto::v1;
use okno_scans::{Kind, Others};
use std::io::{Cursor, Write};

const EXTENSIONS: [&str; 4] = ["sig", "sgn", "p7s", "p7m"];
/// A larger file stays an attachment.
const BYTES_MAX: u64 = 16 << 20;

/// Returns the name of the document that a file may hold, if it is named like a signature and is no detached one.
pub(super) fn inner_name(file: &FileRef) -> Option<&str> {
    let (name, extension) = file.name.rsplit_once('.')?;
    (file.media == Media::Other && EXTENSIONS.contains(&&*extension.to_lowercase())).then_some(name)
}

impl Call {
    /// Replaces each such file with its document, and returns those documents with their signatures.
    pub(super) async fn open_envelopes(
        &self,
        target: &ScanTarget,
        files: &mut [FileRef],
    ) -> Result<Vec<(FileRef, FileRef)>> {
        let mut opened = Vec::new();
        for file in files {
            let Some(name) = inner_name(file).filter(|_| file.size <= BYTES_MAX) else { continue };
            self.read_barrier(None).await?;
            let case = self.unchecked_case(&target.case.id)?.value;
            self.check_case(&case)?;
            let ((_, bytes), worker) = (self.read_file_bytes(file.id).await?, self.files.worker.clone());
            let open = move || {
                let (content, signature) =
                    okno_signing::forms::detach(&okno_signing::signature_der(&bytes)?)?;
                Some((
                    worker.recognise("", Others::Taken, &content[..]),
                    FileId(sha256(&content)),
                    content,
                    signature,
                ))
            };
            let Some((found, id, content, signature)) = self.files.blocking(open).await? else { continue };
            let found = found.map_err(scan_failure)?;
            let media = match found.kind {
                Kind::Pdf => Media::Pdf,
                Kind::Xml => Media::Xml,
                _ => continue,
            };
            self.check_for_viruses(id, Cursor::new(content.clone())).await?;
            let write = move |to: &mut dyn Write| {
                to.write_all(&content).map_err(|error| Failure::Internal { detail: error.to_string() })
            };
            let office = case.holding_office();
            let signature =
                self.store_file(office, &format!("{name}.sig"), Media::Signature, signature).await?;
            *file = self.store_file_from(office, name, media, found.pages, write).await?;
            opened.push((file.clone(), signature));
        }
        Ok(opened)
    }

    /// Attaches the signatures, once their documents are in the scan. A repeated call attaches none twice.
    pub(super) async fn attach_opened(
        &self,
        request: &WriteRequest,
        target: &ScanTarget,
        opened: Vec<(FileRef, FileRef)>,
    ) -> Result<()> {
        for (n, (file, signature)) in (1..).zip(opened) {
            let named = v1::NamedFile { id: signature.id.to_string(), name: signature.name };
            let target = ScanTarget { revision: None, ..target.clone() };
            self.with_request(derived_request(request, n))
                .submit_signature(target, (file.id, Some(&named)), false)
                .await?;
        }
        Ok(())
    }
}
