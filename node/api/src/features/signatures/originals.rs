//! Finds out who has signed the files of a document, for its paper copy (R-C8).

use super::signer::{Expected, SignedContent, Signers, holder};
use crate::{
    call::Call,
    failure::{Failure, Result},
};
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
    /// The signer's capacity, and what the signature does not cover or was not checked for, in Russian.
    pub remarks: Vec<String>,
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

/// A signature's verdict, with what was done to the pages if more was added to its PDF afterwards.
type Finding = (Signers, Option<LaterChange>);

impl Signatory {
    fn new(file: &FileRef, holder: Holder, certificate: &[u8], later: Option<LaterChange>) -> Self {
        let person = super::applicants::holder(certificate);
        let remarks = [
            person.post.as_str(),
            if person.organisation_inn.is_empty() || person.organisation == holder.name {
                ""
            } else {
                &person.organisation
            },
            match later {
                None => "",
                Some(LaterChange::None) => {
                    "подписана более ранняя версия файла, страницы с тех пор не менялись"
                }
                Some(_) => {
                    "подписана более ранняя версия файла, позже на страницы нанесены штампы, которых эта подпись не заверяет"
                }
            },
            if holder.revocation_checked {
                ""
            } else {
                "отзыв сертификата не проверен"
            },
        ];
        let remarks = remarks.into_iter().filter(|text| !text.is_empty()).map(str::to_owned).collect();
        Self { holder, file: file.clone(), remarks }
    }
}

/// Returns the signatories of one file. An expired signature is passed over only beside a valid one of the same pages.
fn conclude(file: &FileRef, findings: &[Finding]) -> Result<Vec<Signatory>> {
    let is_covered = findings
        .iter()
        .any(|(signers, later)| signers.is_ok() && later.is_none_or(|change| change == LaterChange::None));
    let (mut found, mut expired) = (Vec::new(), 0);
    for (signers, later) in findings {
        let is_changed = *later == Some(LaterChange::Pages);
        match signers {
            Ok(all) if is_changed => {
                return Err(changed_after(all.first().map_or("", |one| &one.name), &file.name));
            }
            Ok(all) => found
                .extend(all.iter().map(|one| Signatory::new(file, holder(one), &one.certificate.0, *later))),
            Err(Fault::Expired) if is_covered && !is_changed => expired += 1,
            Err(fault) => Check::Invalid(*fault).expect_attestable(&file.name).map_err(Failure::Refused)?,
        }
    }
    if let Some(last) = found.last_mut().filter(|_| expired > 0) {
        last.remarks.push(format!(
            "другие подписи файла не заверяются, так как срок их сертификатов истёк: {expired}"
        ));
    }
    Ok(found)
}

impl Call {
    /// Returns the valid signatures of a document, and refuses if it has an invalid one. Without a signer, only those that
    /// were verified before are known.
    pub(crate) async fn signatories(&self, scan: &Scan) -> Result<Vec<Signatory>> {
        let mut found = Vec::new();
        let composed = scan.composed.iter().filter(|whole| scan.files.iter().all(|file| file.id != whole.id));
        for file in Vec::from_iter(scan.files.iter().chain(composed)) {
            let mut findings = Vec::new();
            for signature in Vec::from_iter(scan.signatures.iter().filter(|one| one.signs == file.id)) {
                let expected = Expected {
                    content: SignedContent::File(file.id),
                    officer: None,
                    at_ms: Some(signature.stamp.at_ms),
                };
                match &signature.check {
                    Check::Invalid(_) => {
                        signature.check.expect_attestable(&file.name).map_err(Failure::Refused)?
                    }
                    // The certificate may have been revoked since.
                    _ if self.signer().is_some() => {
                        findings.push((self.signers_in(signature.file.id, &expected).await?, None))
                    }
                    Check::Valid(known) => found.push(Signatory::new(file, (**known).clone(), &[], None)),
                    Check::Unchecked => {}
                }
            }
            if file.media == Media::Pdf && scan.files.contains(file) && self.signer().is_some() {
                findings.extend(self.check_embedded(file, scan.changed.at_ms).await?);
            }
            found.extend(conclude(file, &findings)?);
        }
        Ok(found)
    }

    /// Verifies the signatures inside a PDF. One must cover the whole file, except for time stamps and validation data that leave
    /// the pages as they were. A document's time stamp is not verified, and nothing is concluded from it.
    async fn check_embedded(&self, file: &FileRef, at_ms: i64) -> Result<Vec<Finding>> {
        let (ranges, invalid) = (self.signed_ranges(file.id).await?, |fault| Ok(vec![(Err(fault), None)]));
        if ranges.is_empty() {
            return Ok(Vec::new());
        } else if ranges.len() > EMBEDDED_MAX {
            return Err(Failure::field(
                "original",
                &format!("в файле больше {EMBEDDED_MAX} подписей"),
                &format!("expected a file with at most {EMBEDDED_MAX} signatures"),
            ));
        }
        let ((_, mut reader), mut pdf) = (self.read_file(file.id).await?, Vec::new());
        let read = self.files.blocking(move || reader.read_to_end(&mut pdf).map(|_| pdf)).await?;
        let pdf = Arc::new(read.map_err(|error| Failure::Internal { detail: error.to_string() })?);
        let (mut checks, mut is_stamped) = (Vec::new(), false);
        for range in ranges {
            let own = pdf.clone();
            let Some((content, signature, length)) =
                self.files.blocking(move || embedded(&own, &range)).await?
            else {
                return invalid(Fault::Mismatch);
            };
            if okno_signing::forms::is_time_stamp(&signature) {
                is_stamped = true;
                continue;
            }
            let expected =
                Expected { content: SignedContent::Bytes(content), officer: None, at_ms: Some(at_ms) };
            checks.push((self.signers(&signature, &expected).await?, length));
        }
        let lengths = Vec::from_iter(checks.iter().filter_map(|(_, length)| *length));
        let mut changes = Vec::new();
        if let Some(&last) = lengths.iter().max() {
            let (is_extended, own) = (lengths.len() == checks.len(), pdf.clone());
            let is_archived = is_stamped
                || self.files.blocking(move || own[last..].windows(4).any(|name| name == b"/DSS")).await?;
            changes = self.later_changes(Arc::unwrap_or_clone(pdf), lengths).await?;
            if is_extended && !(is_archived && changes.contains(&LaterChange::None)) {
                return invalid(Fault::Mismatch);
            }
        }
        let mut changes = changes.into_iter();
        Ok(checks
            .into_iter()
            .map(|(check, length)| (check, length.map(|_| changes.next().unwrap_or(LaterChange::Pages))))
            .collect())
    }
}
