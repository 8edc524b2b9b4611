//! The node's client of its signer (`docs/operator/signer.md`). The node itself holds no signing key.

use crate::{
    backend::Backend,
    blobs::RangeReader,
    call::Call,
    failure::{Failure, Result},
};
use okno_domain::{
    case::signatures::{Check, Fault, Holder},
    entity::RefusalClass,
    file::{FileId, FileRef, Media},
    level,
    signatory::Signatory,
};
use okno_settings::section;
use okno_signing::{Error, Reason, Signer, Verified, contract::MAX_SIGNATURE};
use std::{
    path::PathBuf,
    time::{Duration, Instant},
};
use tokio::io::AsyncWriteExt;

/// The maximum number of characters of each certificate field that a case stores.
const TEXT_MAX: usize = 200;
/// The part of a call's deadline that verification leaves for the command, capped at half of the remaining
/// time.
const COMMAND_RESERVE: Duration = Duration::from_secs(2);

section! {
    /// The signer, a process on this node's host that creates and verifies signatures
    /// (docs/operator/signer.md).
    pub struct SignerSection {
        /// The path of the signer's socket. The package uses `/run/okno-signer/signer.sock`. If not set,
        /// signatures are stored as unchecked.
        socket: Option<PathBuf> = None;
        /// The name of the key that signs the results which are made from authorities' answers. If empty, such cases go to an
        /// officer.
        result_key: String = String::new();
    }
}

/// The content, signatory and time against which a signature is verified.
pub struct Expected<'a> {
    pub content: SignedContent,
    /// The person who must own the certificate, if any.
    pub officer: Option<&'a str>,
    /// The time at which the signature must be valid, or `None` for now.
    pub at_ms: Option<i64>,
}

pub(super) type Signers = Result<Vec<Verified>, Fault>;

/// The content that a signature claims to sign.
pub enum SignedContent {
    File(FileId),
    Bytes(Vec<u8>),
}

fn signer_unavailable(russian: &str, english: &str) -> Failure {
    Failure::refused(RefusalClass::FailedPrecondition, "SIGNER_AWAY", russian, english)
}

fn fault(reason: Reason) -> Option<Fault> {
    Some(match reason {
        Reason::Malformed | Reason::TooLarge => Fault::Malformed,
        Reason::UnsupportedAlgorithm => Fault::UnsupportedAlgorithm,
        Reason::Mismatch => Fault::Mismatch,
        Reason::Untrusted => Fault::Untrusted,
        Reason::NotYetValid => Fault::NotYetValid,
        Reason::Expired => Fault::Expired,
        Reason::WrongUsage => Fault::WrongUsage,
        Reason::Revoked => Fault::Revoked,
        Reason::BadRequest
        | Reason::Busy
        | Reason::UnknownKey
        | Reason::RevocationUnknown
        | Reason::Failure => return None,
    })
}

pub(crate) fn holder(verified: &Verified) -> Holder {
    let line = |text: &str| text.chars().filter(|ch| !ch.is_control()).take(TEXT_MAX).collect();
    let ms = |seconds: i64| seconds.saturating_mul(1_000);
    Holder {
        name: line(&verified.name),
        issuer: line(&verified.issuer),
        serial: line(&verified.serial),
        from_ms: ms(verified.not_before),
        until_ms: ms(verified.not_after),
        revocation_checked: verified.revocation_checked,
        revoked_ms: verified.revoked_later.map(ms),
    }
}

impl Backend {
    /// Returns the signer's client, or `None` if no signer is configured.
    pub fn signer(&self) -> Option<&Signer> {
        self.signer.as_ref()
    }

    pub(crate) fn required_signer(&self) -> Result<&Signer> {
        self.signer().ok_or_else(|| {
            signer_unavailable(
                "На этом сервере не настроена проверка подписей: сообщите администратору",
                "this node's settings name no signer",
            )
        })
    }

    /// Returns the СНИЛС that a person's own certificates must contain, or an empty string if none was
    /// entered.
    pub fn signatory(&self, person: &str) -> Result<String> {
        let found = self.query.snapshot().and_then(|view| view.entity::<Signatory>(person));
        Ok(found
            .map_err(|error| self.storage_failure(error))?
            .map(|read| read.value.snils().to_owned())
            .unwrap_or_default())
    }

    /// Turns the signer's verdict into a check. `officer` is the person who must own the certificate, if any.
    pub(crate) fn check_of(&self, verdict: Result<Verified, Error>, officer: Option<&str>) -> Result<Check> {
        let verified = match verdict {
            Ok(verified) => verified,
            Err(error) => {
                return error.reason().and_then(fault).map(Check::Invalid).ok_or_else(|| {
                    tracing::warn!(%error, "a signature cannot be checked");
                    signer_unavailable(
                        "Проверка подписей сейчас не работает. Попробуйте позже; если не поможет, сообщите администратору",
                        "the signer gives no answer, or has no revocation list in force; the node's log says which",
                    )
                });
            }
        };
        Ok(match officer.map(|person| self.signatory(person)).transpose()? {
            Some(own) if own.is_empty() => Check::Invalid(Fault::NoSignatory),
            Some(own) if verified.snils.as_ref() != Some(&own) => Check::Invalid(Fault::NotOwn),
            _ => Check::Valid(Box::new(holder(&verified))),
        })
    }
}

impl Call {
    /// Verifies a newly submitted signature. Work at the desk must not stop for the signer, so the result is
    /// `Unchecked` if the signer is unavailable.
    pub async fn check_submitted(&self, signature: &FileRef, expected: Expected<'_>) -> Result<Check> {
        // A file that is not a signature is left for the case to refuse with a clearer message.
        if self.signer.is_none()
            || signature.media != Media::Signature
            || !level::allows(self.platform.level(), level::STATE)
        {
            return Ok(Check::Unchecked);
        }
        match self.check_signature(signature, expected).await {
            Err(failure) if failure.reason() == "SIGNER_AWAY" => Ok(Check::Unchecked),
            other => other,
        }
    }

    /// Verifies a signature as valid or invalid. Fails with `SIGNER_AWAY` if that cannot be determined. The
    /// caller must be allowed to read both files.
    pub async fn check_signature(&self, signature: &FileRef, expected: Expected<'_>) -> Result<Check> {
        let all = match self.signers_in(signature.id, &expected).await? {
            Ok(all) => all,
            Err(fault) => return Ok(Check::Invalid(fault)),
        };
        let own = expected.officer.map(|person| self.signatory(person)).transpose()?;
        let chosen = all.iter().find(|one| own.is_some() && one.snils == own);
        let mut verified = chosen
            .or(all.first())
            .cloned()
            .ok_or_else(|| Failure::Internal { detail: "no signer".to_owned() })?;
        // A case stores one certificate for a signature, so the other signers are only named.
        if own.is_none() && all.len() > 1 {
            let others = Vec::from_iter(all[1..].iter().map(|one| one.name.as_str()));
            verified.name += &format!(" (также: {})", others.join(", "));
            verified.revocation_checked = all.iter().all(|one| one.revocation_checked);
        }
        self.check_of(Ok(verified), expected.officer)
    }

    /// Returns each signer of a signature in binary form, or the first fault. The list is never empty.
    pub(super) async fn signers(&self, der: &[u8], expected: &Expected<'_>) -> Result<Signers> {
        let (signer, mut all) = (self.required_signer()?, Vec::new());
        if der.len() > MAX_SIGNATURE {
            return Ok(Err(Fault::Malformed));
        }
        for own in okno_signing::forms::each_signer(der) {
            let verdict = self.verify_in_time(signer, &own, expected).await?;
            all.extend(verdict.clone());
            if let Check::Invalid(fault) = self.check_of(verdict, None)? {
                return Ok(Err(fault));
            }
        }
        Ok(Ok(all))
    }

    /// Like [`Self::signers`], for a signature in a file.
    pub(super) async fn signers_in(&self, signature: FileId, expected: &Expected<'_>) -> Result<Signers> {
        let size = self.file_readable(signature).await?.file.size;
        self.required_signer()?;
        // Allow for Base64 encoding, which is about a third larger.
        if size > 2 * MAX_SIGNATURE as u64 {
            return Ok(Err(Fault::Malformed));
        }
        match okno_signing::signature_der(&self.read_file_bytes(signature).await?.1) {
            Some(der) => self.signers(&der, expected).await,
            None => Ok(Err(Fault::Malformed)),
        }
    }

    async fn verify_in_time(
        &self,
        signer: &Signer,
        der: &[u8],
        expected: &Expected<'_>,
    ) -> Result<Result<Verified, Error>> {
        let left = self.context.deadline.saturating_duration_since(Instant::now());
        let verifying = self.verify(signer, der, expected);
        let answer = tokio::time::timeout(left - COMMAND_RESERVE.min(left / 2), verifying).await;
        answer.unwrap_or_else(|_| Ok(Err(Error::Away("no answer within the call's time".to_owned()))))
    }

    /// Sends the signature and the content to the signer. A file is streamed in pieces.
    async fn verify(
        &self,
        signer: &Signer,
        der: &[u8],
        expected: &Expected<'_>,
    ) -> Result<Result<Verified, Error>> {
        let at = expected.at_ms.map(|ms| ms.div_euclid(1_000));
        let id = match &expected.content {
            SignedContent::Bytes(bytes) => {
                return Ok(signer.verify_cms_from(&bytes[..], bytes.len() as u64, der, at).await);
            }
            SignedContent::File(id) => *id,
        };
        let known = self.file_readable(id).await?;
        let (size, (mut to, from)) = (known.file.size, tokio::io::duplex(256 * 1024));
        let mut content = RangeReader::new(self.backend.clone(), &self.caller().principal, known, 0, 0)?;
        let feed = async move {
            while let Some(piece) = content.next().await? {
                if to.write_all(&piece).await.is_err() {
                    break;
                }
            }
            Ok::<_, Failure>(())
        };
        let (fed, answer) = tokio::join!(feed, signer.verify_cms_from(from, size, der, at));
        fed.map(|()| answer)
    }
}
