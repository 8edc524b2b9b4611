//! The electronic signatures in a case (R-C14): officers' signatures of decisions and requests, and the
//! verification result of every signature.
//!
//! The domain does no cryptography. A node has its signer verify a signature before it issues the command,
//! and no client can supply a [`Check`].
//!
//! Invariants:
//!
//! - A signed statement is never removed, and only its verification result changes. The case holds its text
//!   and signature as files.
//! - An officer's own signature is refused if it is known to be invalid. An invalid signature that came with
//!   a document is stored together with the reason.

use crate::{
    access::{self, stamp},
    case::{
        Case, Event, Reply, Stamp, State, Step, StepRecord,
        decide::done,
        get,
        kinds::KindsRequest,
        put,
        scans::{self, Scan},
    },
    catalogue::Dated,
    entity::{Context, Decision, Refusal},
    file::{self, FileId, FileRef, Media},
    refusal::{CASE_LIMIT, FIELD_INVALID, SIGNATURE_EXPECTED, SIGNATURE_INVALID, SIGNATURE_UNKNOWN, refuse},
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of signed statements per case: two for each request and decision of a long case.
pub const SIGNED_MAX: usize = 200;

/// The verification result of a signature.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Check {
    /// The file looks like a signature, but no signer has verified it against the content and a certificate.
    #[default]
    Unchecked,
    /// The signature was valid when it was submitted.
    Valid(Box<Holder>),
    Invalid(Fault),
}

/// The certificate behind a valid signature. Each text has at most 200 characters.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Holder {
    pub name: String,
    pub issuer: String,
    /// The certificate's serial number in hexadecimal.
    pub serial: String,
    pub from_ms: i64,
    pub until_ms: i64,
    /// False if the signer had no revocation list and is configured to continue without one.
    pub revocation_checked: bool,
    /// The revocation time, if the certificate was revoked after the signature was submitted.
    pub revoked_ms: Option<i64>,
}

/// The reason a signature is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    Malformed,
    UnsupportedAlgorithm,
    Mismatch,
    Untrusted,
    NotYetValid,
    Expired,
    WrongUsage,
    Revoked,
    /// The signature is valid, but was not made by the officer who submitted it.
    NotOwn,
    /// No СНИЛС is registered for the officer, so their certificates cannot be identified.
    NoSignatory,
}

impl Fault {
    /// Returns the stable name and the Russian and English descriptions.
    pub const fn labels(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Malformed => (
                "malformed",
                "файл подписи повреждён, или в нём нет сертификата",
                "the signature is damaged, or has no certificate in it",
            ),
            Self::UnsupportedAlgorithm => (
                "unsupported-algorithm",
                "подпись сделана не по ГОСТ Р 34.10-2012",
                "the signature is not one of GOST R 34.10-2012",
            ),
            Self::Mismatch => (
                "mismatch",
                "подписан другой файл, или его изменили после подписания",
                "another file was signed, or it was changed since",
            ),
            Self::Untrusted => (
                "untrusted",
                "сертификат выдан удостоверяющим центром, которого нет среди доверенных",
                "the certificate's authority is not a trusted one",
            ),
            Self::NotYetValid => {
                ("not-yet-valid", "сертификат ещё не начал действовать", "the certificate is not valid yet")
            }
            Self::Expired => ("expired", "срок действия сертификата истёк", "the certificate has run out"),
            Self::WrongUsage => (
                "wrong-usage",
                "сертификат не предназначен для подписи",
                "the certificate is not one for signing",
            ),
            Self::Revoked => ("revoked", "сертификат отозван", "the certificate is revoked"),
            Self::NotOwn => (
                "not-own",
                "это подпись другого человека: в сертификате не тот СНИЛС, что записан у сотрудника",
                "it is somebody else's: the certificate has not the officer's СНИЛС",
            ),
            Self::NoSignatory => (
                "no-signatory",
                "у сотрудника не записан СНИЛС: его вносит администратор",
                "no СНИЛС is entered for the officer: an administrator does that",
            ),
        }
    }
}

impl Check {
    /// Refuses an attested paper copy of a file whose signature is invalid.
    pub fn expect_attestable(&self, file: &str) -> Result<(), Refusal> {
        self.expect_not_invalid().map_err(|refusal| Refusal {
            text_ru: format!("Бумажный экземпляр нельзя заверить. {} («{file}»)", refusal.text_ru),
            text_en: format!("A paper copy cannot be attested. {} ({file})", refusal.text_en),
            ..refusal
        })
    }

    /// Refuses a signature that is known to be invalid. An unchecked one passes.
    pub fn expect_not_invalid(&self) -> Result<(), Refusal> {
        let Self::Invalid(fault) = self else { return Ok(()) };
        let (name, russian, english) = fault.labels();
        let refusal = refuse(SIGNATURE_INVALID).with("fault", name);
        Err(Refusal {
            text_ru: format!("Подпись не принята: {russian}"),
            text_en: format!("The signature is not taken: {english}"),
            ..refusal
        })
    }
}

/// The subject of a signature, identified by the number of a step, interagency request or document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    Decision(u32),
    Request(u32),
    /// The officer's certification that this document's scan matches the paper.
    Scan(u32),
    /// Any person's signature of one of this document's files.
    Document(u32),
}

impl Subject {
    /// Returns the stable name of the subject's kind, and its number.
    pub const fn parts(self) -> (&'static str, u32) {
        match self {
            Self::Decision(number) => ("decision", number),
            Self::Request(number) => ("request", number),
            Self::Scan(number) => ("scan", number),
            Self::Document(number) => ("document", number),
        }
    }

    pub fn parse(kind: &str, number: u32) -> Option<Self> {
        [Self::Decision, Self::Request, Self::Scan, Self::Document]
            .map(|of| of(number))
            .into_iter()
            .find(|subject| subject.parts().0 == kind)
    }

    /// Returns true if the certificate must belong to the officer who submits the signature.
    pub const fn is_officers(self) -> bool {
        !matches!(self, Self::Document(_))
    }
}

/// A signature together with the file that it signs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signing {
    pub subject: Subject,
    pub content: FileRef,
    pub signature: FileRef,
    pub check: Check,
}

/// A signed statement of a decision or a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signed {
    /// The statement's number within the case, from 1.
    pub number: u32,
    pub signing: Signing,
    /// Records who submitted the signature, and when.
    pub stamp: Stamp,
}

/// A single data request that is sent with a valid signature of its statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedRequest {
    pub ask: KindsRequest,
    pub content: FileRef,
    pub signature: FileRef,
    pub holder: Holder,
}

/// The result of a node's repeated verification of a signature.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recheck {
    pub subject: Subject,
    pub content: FileId,
    pub signature: FileId,
    /// The stamp of the signature's submission. The result is valid only for that person and time.
    pub stamp: Stamp,
    pub check: Check,
}

impl StepRecord {
    /// Returns true if the step is an officer's decision. Requests do not count, because they are signed
    /// under their own numbers.
    pub fn is_decision(&self) -> bool {
        self.stamp.by.kind == "operator"
            && !matches!(
                self.step,
                Step::RequestInteragency { .. } | Step::InteragencyAnswered { .. } | Step::Recount { .. }
            )
    }
}

fn unknown(subject: Subject) -> Refusal {
    let (kind, number) = subject.parts();
    refuse(SIGNATURE_UNKNOWN).with(kind, number.to_string())
}

fn of_scan(scan: &Scan) -> impl Iterator<Item = (Signing, &Stamp)> {
    let beside = scan.signatures.iter().map(|one| (Subject::Document(scan.document), one));
    beside.chain(scan.certified.iter().map(|one| (Subject::Scan(scan.document), one))).filter_map(
        |(subject, one)| {
            let content = scan.files.iter().chain(&scan.composed).find(|file| file.id == one.signs)?.clone();
            Some((
                Signing { subject, content, signature: one.file.clone(), check: one.check.clone() },
                &one.stamp,
            ))
        },
    )
}

impl Case {
    /// Returns all signatures, including those of scans, each with the stamp of its submission, oldest first.
    pub fn signatures(&self) -> Vec<(Signing, &Stamp)> {
        let statements = self.signed.iter().map(|(_, signed)| (signed.signing.clone(), &signed.stamp));
        let mut all: Vec<_> = statements.chain(self.scans().flat_map(of_scan)).collect();
        all.sort_by_key(|(_, stamp)| stamp.at_ms);
        all
    }

    /// Returns true if the service requires a signed decision, and the officer's result or refusal has no valid signature.
    pub(crate) fn awaits_signature(&self, catalogue: Dated<'_>) -> bool {
        let decided = self
            .steps()
            .filter(|record| {
                record.from != record.to && matches!(record.to, State::ResultReceived | State::Refused)
            })
            .last();
        let is_signed = |step: u32| {
            self.signed.iter().any(|(_, one)| {
                one.signing.subject == Subject::Decision(step) && matches!(one.signing.check, Check::Valid(_))
            })
        };
        self.service(catalogue).is_some_and(|service| service.details.signed_decision)
            && decided.is_some_and(|record| record.is_decision() && !is_signed(record.number))
    }

    pub(crate) fn sign_statement(
        &self,
        signing: &Signing,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match signing.subject {
            Subject::Decision(number) => {
                let record = get(&self.steps, number).filter(|record| record.is_decision());
                if record.ok_or_else(|| unknown(signing.subject))?.stamp.by != context.origin.principal {
                    access::head_of(context, self.acting_office(context))?;
                }
            }
            Subject::Request(number) if get(&self.requests, number).is_some() => {}
            other => return Err(unknown(other)),
        }
        if signing.signature.media != Media::Signature {
            return Err(refuse(SIGNATURE_EXPECTED).with("found", signing.signature.media.name()));
        }
        signing.check.expect_not_invalid()?;
        let same = |known: &Signed| {
            (known.signing.subject, known.signing.signature.id, &known.stamp.by)
                == (signing.subject, signing.signature.id, &context.origin.principal)
        };
        if self.signed.iter().any(|(_, known)| same(known)) {
            return Ok(done(Vec::new(), Reply::None));
        }
        self.with_signed(done(Vec::new(), Reply::None), signing.clone(), context)
    }

    pub(crate) fn request_signed(
        &self,
        asked: &SignedRequest,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let SignedRequest { ask, content, signature, holder } = asked.clone();
        if ask.kinds.len() != 1 {
            return Err(refuse(FIELD_INVALID).with("requests", "one for each signature"));
        }
        let (subject, check) =
            (Subject::Request(self.root.requests_last + 1), Check::Valid(Box::new(holder)));
        self.with_signed(
            self.request_kinds(&ask, context)?,
            Signing { subject, content, signature, check },
            context,
        )
    }

    fn with_signed(
        &self,
        mut decision: Decision<Self>,
        signing: Signing,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let office = &self.root.office;
        if self.signed.len() >= SIGNED_MAX {
            return Err(refuse(CASE_LIMIT)
                .with("signatures", format!("at most {SIGNED_MAX} of decisions and requests")));
        }
        let number = self.signed.last().map_or(1, |(number, _)| number + 1);
        decision.sends.extend([&signing.content, &signing.signature].map(|file| file::held(file.id, office)));
        decision.events.push(Event::Signed(Arc::new(Signed {
            number,
            signing,
            stamp: stamp(office, context),
        })));
        Ok(decision)
    }

    /// Records a repeated verification. It is allowed in every state, because signatures are verified years
    /// later.
    pub(crate) fn record_check(&self, found: &Recheck) -> Result<Decision<Self>, Refusal> {
        let meant = |content, signature, stamp: &Stamp| {
            (content, signature, stamp) == (found.content, found.signature, &found.stamp)
        };
        let missing = || unknown(found.subject);
        let event = match found.subject {
            Subject::Decision(_) | Subject::Request(_) => {
                let mut all = self
                    .signed
                    .iter()
                    .map(|(_, signed)| signed)
                    .filter(|signed| signed.signing.subject == found.subject);
                let before = all
                    .find(|one| meant(one.signing.content.id, one.signing.signature.id, &one.stamp))
                    .ok_or_else(missing)?;
                let mut after = Signed::clone(before);
                after.signing.check = found.check.clone();
                (after != **before).then(|| Event::SignatureChecked(Arc::new(after)))
            }
            Subject::Scan(document) | Subject::Document(document) => {
                let before = self.scan(document).ok_or_else(missing)?;
                let mut after = before.clone();
                let place = if found.subject.is_officers() {
                    after.certified.as_mut_slice()
                } else {
                    after.signatures.as_mut_slice()
                };
                place
                    .iter_mut()
                    .find(|one| meant(one.signs, one.file.id, &one.stamp))
                    .ok_or_else(missing)?
                    .check = found.check.clone();
                (after != *before)
                    .then(|| Event::Scanned { what: scans::ChangeKind::Checked, scan: Arc::new(after) })
            }
        };
        Ok(done(event.into_iter().collect(), Reply::None))
    }

    pub(crate) fn put_signed(&mut self, signed: &Arc<Signed>) {
        put(&mut self.signed, signed.number, Arc::clone(signed));
    }
}
