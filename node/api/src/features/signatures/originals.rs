//! Finds out who has signed the files of a document, for its paper copy (R-C8).

use super::signer::{Expected, SignedContent};
use crate::{backend::Backend, failure::Failure, middleware::CallContext};
use okno_domain::{
    case::{
        scans::Scan,
        signatures::{Check, Fault, Holder},
    },
    entity::Refusal,
    file::{FileRef, Media},
    refusal::{SIGNATURE_INVALID, refuse},
};
use okno_scans::LaterChange;
use std::{io::Read as _, sync::Arc};

/// The maximum number of signatures inside one PDF.
const EMBEDDED_MAX: usize = 32;

/// A valid signature of a file.
pub(crate) struct Signatory {
    pub holder: Holder,
    pub file: FileRef,
    /// What was done to the pages if more was added to the PDF after this signature. Somebody else has then signed that.
    pub later: Option<LaterChange>,
}

/// Returns what a PDF's signature signs, the signature, and the length of the signed version unless that is the whole file.
/// The range must leave out only the signature itself (ISO 32000-1, 12.8.1).
fn embedded(pdf: &[u8], range: &[i64]) -> Option<(Vec<u8>, Vec<u8>, Option<usize>)> {
    let numbers: Vec<usize> =
        range.iter().map(|number| usize::try_from(*number).ok()).collect::<Option<_>>()?;
    let [0, head, start, length] = numbers[..] else { return None };
    let (tail, rest) = pdf.get(start..)?.split_at_checked(length)?;
    let signature = hex::decode(pdf.get(head..start)?.strip_prefix(b"<")?.strip_suffix(b">")?).ok()?;
    Some((
        [&pdf[..head], tail].concat(),
        signature,
        rest.iter().any(|byte| !byte.is_ascii_whitespace() && *byte != 0).then_some(start + length),
    ))
}

fn changed_after(signer: &str, file: &str) -> Failure {
    Failure::Refused(Refusal {
        text_ru: format!(
            "Бумажный экземпляр нельзя заверить: страницы файла «{file}» изменены после того, как его подписал(а) {signer}. Получите документ заново"
        ),
        text_en: format!(
            "A paper copy cannot be attested: the pages of {file} were changed after {signer} signed it"
        ),
        ..refuse(SIGNATURE_INVALID).with("fault", "mismatch")
    })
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
            checks.push((file, check, None));
        }
        for file in scan.files.iter().filter(|file| file.media == Media::Pdf) {
            let inside = self.check_embedded(context, file, scan.changed.at_ms).await?;
            checks.extend(inside.into_iter().map(|(check, later)| (file, check, later)));
        }
        let mut found = Vec::new();
        for (file, check, later) in checks {
            check.expect_attestable(&file.name).map_err(Failure::Refused)?;
            if let Check::Valid(holder) = check {
                if later == Some(LaterChange::Pages) {
                    return Err(changed_after(&holder.name, &file.name));
                }
                found.push(Signatory { holder: *holder, file: file.clone(), later });
            }
        }
        Ok(found)
    }

    /// Verifies the signatures inside a PDF. One must cover the whole file, and each other one comes with what changed after it.
    async fn check_embedded(
        self: &Arc<Self>,
        context: &CallContext,
        file: &FileRef,
        at_ms: i64,
    ) -> Result<Vec<(Check, Option<LaterChange>)>, Failure> {
        let Some(signer) = self.signer() else { return Ok(Vec::new()) };
        let (ranges, invalid) =
            (self.signed_ranges(context, file.id).await?, |fault| Ok(vec![(Check::Invalid(fault), None)]));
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
            let Some((content, signature, length)) = embedded(&pdf, range) else {
                return invalid(Fault::Mismatch);
            };
            let expected =
                Expected { content: SignedContent::Bytes(content), officer: None, at_ms: Some(at_ms) };
            checks.push((self.check_der(context, signer, &signature, expected).await?, length));
        }
        let lengths = Vec::from_iter(checks.iter().filter_map(|(_, length)| *length));
        if lengths.len() == checks.len() {
            return invalid(Fault::Mismatch);
        }
        let mut changes =
            if lengths.is_empty() { Vec::new() } else { self.later_changes(pdf, lengths).await? }.into_iter();
        Ok(checks
            .into_iter()
            .map(|(check, length)| (check, length.map(|_| changes.next().unwrap_or(LaterChange::Pages))))
            .collect())
    }
}
