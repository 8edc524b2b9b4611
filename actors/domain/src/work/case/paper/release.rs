//! Which files are a case's result, and who gets them by which way.

use crate::{
    case::{
        Case, Reply, State, Step, StepKind, amend::explained, decide::done, scans::Scan, signatures::Check,
    },
    catalogue::Dated,
    entity::{Context, Decision, Principal, Refusal},
    file::FileRef,
    notice,
    privacy::Party,
    refusal::{FIELD_INVALID, RESULT_NOT_ELECTRONIC, refuse},
};
use crate::{
    case::{Document, StepRecord, get},
    file::FileId,
    mutants::{self, Fault},
    people::Applicant,
};
use okno_application::documents::RESULT;

/// Returns a scan's files, each followed by its signatures, or `None` unless each has one and all of them are valid.
fn signed_files(scan: &Scan) -> Option<Vec<&FileRef>> {
    let mut all = Vec::new();
    for file in &scan.files {
        let own = || scan.signatures.iter().filter(|signature| signature.signs == file.id);
        (own().next().is_some() && own().all(|signature| matches!(signature.check, Check::Valid(_))))
            .then_some(())?;
        all.extend([file].into_iter().chain(own().map(|signature| &signature.file)));
    }
    Some(all).filter(|all| !all.is_empty())
}

/// How a result reaches its recipient.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// A clerk hands out the paper, or a paper copy of a file.
    Desk,
    /// An applicant downloads signed files with a code.
    Download,
    /// The portal that has applied fetches the files.
    Portal,
}

impl StepRecord {
    /// Returns true for a hand-out that no clerk has made: a download, or a delivery that an outside system has confirmed.
    pub(crate) fn is_download(&self) -> bool {
        self.step.kind().hands_out() && delivers_remotely(&self.stamp.by)
    }
}

pub(crate) fn delivers_remotely(by: &Principal) -> bool {
    ["portal", "connector"].contains(&by.kind.as_str())
}

impl Case {
    /// Returns true for a result document that must not leave the centre.
    pub fn is_superseded(&self, document: &Document) -> bool {
        self.is_revoked_result(document) || self.is_unnamed(document)
    }

    /// Returns true for a result from before the latest return, or before the revocation of a decision or download. Times decide,
    /// because an offline office's document may be numbered later.
    pub(crate) fn is_revoked_result(&self, document: &Document) -> bool {
        let supersedes = |record: &&StepRecord| match record.step {
            Step::Revoke { of: StepKind::ReceiveResult | StepKind::ReceiveRefusal, .. } => true,
            Step::Revoke { step, .. } => {
                get(&self.revoked, step).is_some_and(|revoked| revoked.is_download())
            }
            Step::ReturnForCorrection { .. } => get(&self.steps, record.number).is_some(),
            _ => false,
        };
        document.effective_kind() == RESULT
            && !mutants::is_active(Fault::ReleaseSuperseded)
            && self.all_steps().rfind(supersedes).is_some_and(|cut| {
                document.added_ms < cut.stamp.at_ms
                    || self.scan(document.number).is_some_and(|scan| scan.after_step < cut.number)
            })
    }

    /// Returns the documents of the current decision, if they may leave by this way now.
    pub fn release(&self, way: Way, catalogue: Dated<'_>) -> Result<Vec<&Document>, Refusal> {
        let service = self.service(catalogue);
        // Whoever has applied holds the receipt and the portal's account.
        let is_attorneys = || {
            self.applicants().any(|one| matches!(one, Applicant::AuthorisedRepresentative(own) if own.basis.name() == "attorney"))
        };
        let needs_visit = || {
            is_attorneys()
                && service
                    .is_some_and(|own| self.requirements(own).is_collected_in_person(own.representative))
        };
        let is_ready = matches!(self.state(), State::ReadyForIssue | State::Unclaimed | State::Issued);
        let is_open = match way {
            Way::Desk => true,
            Way::Download => {
                is_ready && service.is_some_and(|own| own.details.electronic_result) && !needs_visit()
            }
            Way::Portal => (is_ready || self.state() == State::Archived) && !needs_visit(),
        };
        if !is_open || self.is_blocked() || self.is_withdrawn() {
            return Err(refuse(RESULT_NOT_ELECTRONIC));
        }
        Ok(self
            .documents()
            .filter(|one| one.effective_kind() == RESULT && !self.is_superseded(one))
            .collect())
    }

    /// Returns true if a portal may fetch this file as the result or its signature.
    pub fn releases_result(&self, id: FileId, catalogue: Dated<'_>) -> bool {
        let scans = self
            .release(Way::Portal, catalogue)
            .into_iter()
            .flatten()
            .filter_map(|one| self.scan(one.number));
        scans.flat_map(Scan::referenced).any(|file| file.id == id)
    }

    /// Returns the files of the result with their signatures, if an applicant may download them now.
    pub fn electronic_result(&self, catalogue: Dated<'_>) -> Result<Vec<&FileRef>, Refusal> {
        let files: Option<Vec<_>> = self
            .release(Way::Download, catalogue)?
            .iter()
            .map(|one| signed_files(self.scan(one.number)?))
            .collect();
        files
            .map(|files| files.concat())
            .filter(|files| !files.is_empty())
            .ok_or_else(|| refuse(RESULT_NOT_ELECTRONIC))
    }

    /// Returns the applicant who has this mobile number. Of several, it is the first, and the others collect in the office.
    pub fn party_by_phone(&self, phone: &str) -> Result<Party, Refusal> {
        let (mut parties, number) = (self.parties(), notice::mobile(phone));
        parties.retain(|party| number.is_some() && notice::mobile(party.field("contact.phone")) == number);
        parties.into_iter().min_by_key(|party| party.id).ok_or_else(|| {
            explained(
                FIELD_INVALID,
                "Укажите мобильный телефон заявителя, который записан в заявлении",
                "Enter the applicant's mobile number from the application",
            )
            .with("phone", "an applicant's mobile number")
        })
    }

    /// Records the hand-out to the applicant who has this number. A repeated download records nothing.
    pub(crate) fn collect(
        &self,
        phone: &str,
        files: &[FileId],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !self.electronic_result(context.dated())?.iter().map(|file| &file.id).eq(files)
            && !files.is_empty()
        {
            return Err(refuse(RESULT_NOT_ELECTRONIC));
        }
        let (party, mut decision) = (self.party_by_phone(phone)?, done(Vec::new(), Reply::None));
        if self.hand_out_to(party.id).is_none() && self.state() != State::Issued {
            let received_by = format!("{} (скачано по коду из СМС)", party.name());
            let step = Step::HandOut { party: party.id, received_by, paper_copy: false };
            self.then_step(&mut decision, &step, context)?;
        }
        Ok(decision)
    }
}
