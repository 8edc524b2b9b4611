//! Finds out who has signed the files of a document, for its paper copy (R-C8).

use super::signer::{Expected, SignedContent};
use crate::{backend::Backend, failure::Failure, middleware::CallContext};
use okno_domain::{
    case::{
        scans::Scan,
        signatures::{Check, Fault, Holder},
    },
    file::{FileRef, Media},
};
use std::{io::Read as _, sync::Arc};

/// The maximum number of signatures inside one PDF.
const EMBEDDED_MAX: usize = 32;

/// A valid signature of a file.
pub(crate) struct Signatory {
    pub holder: Holder,
    pub file: FileRef,
    /// True if more was added to the PDF after this signature, and somebody else has signed that.
    pub is_of_earlier_version: bool,
}

/// Returns what a PDF's signature signs, the signature, and whether it covers the whole file. The range must leave out only
/// the signature itself (ISO 32000-1, 12.8.1).
fn embedded(pdf: &[u8], range: &[i64]) -> Option<(Vec<u8>, Vec<u8>, bool)> {
    let numbers: Vec<usize> =
        range.iter().map(|number| usize::try_from(*number).ok()).collect::<Option<_>>()?;
    let [0, head, start, length] = numbers[..] else { return None };
    let (tail, rest) = pdf.get(start..)?.split_at_checked(length)?;
    let signature = hex::decode(pdf.get(head..start)?.strip_prefix(b"<")?.strip_suffix(b">")?).ok()?;
    Some((
        [&pdf[..head], tail].concat(),
        signature,
        rest.iter().all(|byte| byte.is_ascii_whitespace() || *byte == 0),
    ))
}

impl Backend {
    /// Returns the valid signatures of a document, and refuses if it has an invalid one. Without a signer, only those that
    /// were verified before are known.
    pub(crate) async fn signatories(
        self: &Arc<Self>,
        context: &CallContext,
        scan: &Scan,
    ) -> Result<Vec<Signatory>, Failure> {
        let mut checks = Vec::new();
        for signature in &scan.signatures {
            let Some(file) = scan.files.iter().chain(&scan.composed).find(|file| file.id == signature.signs)
            else {
                continue;
            };
            let expected = Expected {
                content: SignedContent::File(file.id),
                officer: None,
                at_ms: Some(signature.stamp.at_ms),
            };
            let check = match &signature.check {
                // The certificate may have been revoked since.
                Check::Unchecked | Check::Valid(_) if self.signer().is_some() => {
                    self.check_signature(context, &signature.file, expected).await?
                }
                known => known.clone(),
            };
            checks.push((file, check, true));
        }
        for file in scan.files.iter().filter(|file| file.media == Media::Pdf) {
            let inside = self.check_embedded(context, file, scan.changed.at_ms).await?;
            checks.extend(inside.into_iter().map(|(check, is_whole)| (file, check, is_whole)));
        }
        let mut found = Vec::new();
        for (file, check, is_whole) in checks {
            check.expect_attestable(&file.name).map_err(Failure::Refused)?;
            if let Check::Valid(holder) = check {
                found.push(Signatory {
                    holder: *holder,
                    file: file.clone(),
                    is_of_earlier_version: !is_whole,
                });
            }
        }
        Ok(found)
    }

    /// Verifies the signatures inside a PDF. Each comes with whether it covers the whole file, which one of them must.
    async fn check_embedded(
        self: &Arc<Self>,
        context: &CallContext,
        file: &FileRef,
        at_ms: i64,
    ) -> Result<Vec<(Check, bool)>, Failure> {
        let Some(signer) = self.signer() else { return Ok(Vec::new()) };
        let (ranges, invalid) =
            (self.signed_ranges(context, file.id).await?, |fault| Ok(vec![(Check::Invalid(fault), true)]));
        if ranges.is_empty() {
            return Ok(Vec::new());
        } else if ranges.len() > EMBEDDED_MAX {
            return invalid(Fault::Malformed);
        }
        let ((_, mut reader), mut pdf) = (self.read_file(context, file.id).await?, Vec::new());
        let read = self.files.blocking(move || reader.read_to_end(&mut pdf).map(|_| pdf)).await?;
        let pdf = read.map_err(|error| Failure::Internal { detail: error.to_string() })?;
        let mut checks = Vec::new();
        for range in &ranges {
            let Some((content, signature, is_whole)) = embedded(&pdf, range) else {
                return invalid(Fault::Mismatch);
            };
            let expected =
                Expected { content: SignedContent::Bytes(content), officer: None, at_ms: Some(at_ms) };
            checks.push((self.check_der(context, signer, &signature, expected).await?, is_whole));
        }
        if checks.iter().any(|(_, is_whole)| *is_whole) { Ok(checks) } else { invalid(Fault::Mismatch) }
    }
}
