//! An applicant receives a signed result as files, instead of coming to the office.

use crate::{
    case::{
        Case, Reply, State, Step, StepKind, amend::explained, decide::done, scans::Scan, signatures::Check,
    },
    catalogue::Catalogue,
    entity::{Context, Decision, Refusal},
    file::FileRef,
    notice,
    privacy::Party,
    refusal::{FIELD_INVALID, RESULT_NOT_ELECTRONIC, refuse},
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

impl Case {
    /// Returns the scan of each result document, except those that came before a decision was revoked.
    pub(crate) fn result_scans(&self) -> impl Iterator<Item = Option<&Scan>> {
        let is_revocation = |step: &Step| {
            matches!(step, Step::Revoke { of: StepKind::ReceiveResult | StepKind::ReceiveRefusal, .. })
        };
        let revoked = self
            .revoked_steps()
            .rfind(|record| is_revocation(&record.step))
            .map_or(0, |record| record.number);
        let scans = self
            .documents()
            .filter(|document| document.effective_kind() == RESULT)
            .map(|document| self.scan(document.number));
        scans.filter(move |scan| scan.is_none_or(|scan| scan.after_step >= revoked))
    }

    /// Returns the files of the result with their signatures, if an applicant may download them now.
    pub fn electronic_result(&self, catalogue: &Catalogue) -> Result<Vec<&FileRef>, Refusal> {
        let is_offered = self.service(catalogue).is_some_and(|service| service.details.electronic_result)
            && matches!(self.applicant_state(), State::ReadyForIssue | State::Unclaimed | State::Issued)
            && !self.is_blocked()
            && !self.is_annulled();
        let files: Option<Vec<_>> = self.result_scans().map(|scan| signed_files(scan?)).collect();
        files
            .map(|files| files.concat())
            .filter(|files| is_offered && !files.is_empty())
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
    pub(crate) fn collect(&self, phone: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.electronic_result(context.catalogue)?;
        let (party, mut decision) = (self.party_by_phone(phone)?, done(Vec::new(), Reply::None));
        if self.hand_out_to(party.id).is_none() && self.state() != State::Issued {
            let received_by = format!("{} (скачано по коду из СМС)", party.name());
            let step = Step::HandOut { party: party.id, received_by, paper_copy: false };
            self.then_step(&mut decision, &step, context)?;
        }
        Ok(decision)
    }
}
