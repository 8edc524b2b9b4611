//! Which data a signed application states.
//!
//! The **basis** of an application is a digest of the parties, without their telephones and e-mail addresses, and of the answers.
//! When it changes, the ledger notes the former basis with the last print and document that were made under it. Whatever is
//! newer states today's data, and so does whatever the case had when it reached feature level 12.

use crate::{
    case::{
        Case, Document, Event, State, StepRecord, ledger::Entry, prints::Print, set::SetFile, todo::Closable,
    },
    entity::Context,
    level,
    people::Applicant,
    replay::digest,
};
use okno_application::documents::{APPLICATIONS, RESULT};
use serde::{Deserialize, Serialize};

/// The code of the form that the parties sign.
const FORM: &str = "application";
/// The forms that the parties sign.
const DERIVED_FORMS: [&str; 4] = [FORM, "consent", "refund", "withdrawal"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerBasis {
    pub basis: [u8; 16],
    pub last_print: u32,
    /// It is 0 until the acceptance, because a draft lists the application before that is signed.
    pub last_document: u32,
}

fn without_contacts(applicant: &Applicant) -> Vec<(String, String)> {
    let mut fields = applicant.fields();
    fields.retain(|(path, _)| !path.ends_with("contact.phone") && !path.ends_with("contact.email"));
    fields
}

impl Document {
    /// Returns true for the paper that the applicants sign.
    pub fn is_application(&self) -> bool {
        APPLICATIONS.contains(&self.kind.as_str())
    }
}

/// Says whether the data has changed since the application left the centre's hands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LateChanges {
    /// The number of such changes, which tells their tasks apart.
    pub count: u32,
    /// False once the case has left again with today's data.
    pub is_open: bool,
}

impl Case {
    /// Returns true if the applicant has brought a document after this time. A new application or a result is the centre's own.
    pub(crate) fn has_brought_after(&self, time_ms: i64) -> bool {
        self.documents()
            .any(|one| one.added_ms > time_ms && !one.is_application() && one.effective_kind() != RESULT)
    }

    /// Returns true from the sending of the set, or from the centre's own decision, until the result is handed out or the case is returned.
    pub(crate) fn has_left(&self) -> bool {
        self.is_at_authority() || self.awaits_transfer() && self.is_set_under_way() || self.has_result()
    }

    /// Returns the entry that says whether `after` is decided by other data than its own, if that is news.
    pub(crate) fn late_change(&self, after: &Self, context: &Context<'_>) -> Option<Event> {
        if !level::allows(context.level, level::TASKS) || !after.has_left() {
            return None;
        }
        let noted = after.ledger().late_changes;
        let is_late = match self.has_left() {
            true => self.has_other_data_than(after).then_some(true)?,
            // A revoked hand-out brings the case back as it was.
            false if self.state().is_over() => return None,
            false => after.has_only_outdated_signatures() && !after.is_closed(Closable::SignAgain),
        };
        let changes = LateChanges { count: noted.count + u32::from(is_late), is_open: is_late };
        (changes != noted).then(|| Entry::ChangedLate(changes).into())
    }

    fn basis(&self) -> [u8; 16] {
        let parties = Vec::from_iter(self.applicants().map(without_contacts));
        digest(&(parties, self.answers().map(|answers| answers.body.sha256)))
    }

    fn printed_applications(&self) -> impl DoubleEndedIterator<Item = &Print> {
        self.prints().filter(|print| print.sheet.form == FORM)
    }

    fn listed_applications(&self) -> impl Iterator<Item = &Document> {
        self.documents().filter(|document| document.is_application())
    }

    /// Returns the basis of a print, unless it was made since the last change.
    fn former_basis_of(&self, print: &Print) -> Option<[u8; 16]> {
        let former = self.ledger().former_bases.iter().find(|former| former.last_print >= print.number);
        former.map(|former| former.basis)
    }

    /// Returns true for a print that was made from other data than today's, or confirms a hand-out that was revoked.
    /// A receipt and a payment slip state more than that data, so a node compares them with today's sheets.
    pub fn is_print_outdated(&self, print: &Print) -> bool {
        let confirms =
            |record: &StepRecord| record.step.kind().hands_out() && record.stamp.at_ms <= print.stamp.at_ms;
        let is_revoked =
            print.sheet.form == "issue" && self.imported().is_none() && !self.steps().any(confirms);
        is_revoked || self.has_former_basis(print)
    }

    fn has_former_basis(&self, print: &Print) -> bool {
        DERIVED_FORMS.contains(&print.sheet.form.as_str())
            && self.former_basis_of(print).is_some_and(|basis| basis != self.basis())
    }

    /// Returns true for a listed application that was signed before a change of its data.
    fn is_signed_earlier(&self, document: &Document) -> bool {
        let former = self.ledger().former_bases.iter().find(|former| former.last_document >= document.number);
        document.is_application() && former.is_some_and(|former| former.basis != self.basis())
    }

    /// Returns the latest print with today's data that has a scan of its signed paper.
    fn signed_print(&self) -> Option<&Print> {
        self.printed_applications().rfind(|print| !print.signed.is_empty() && !self.is_print_outdated(print))
    }

    /// Returns true if the case has a signed application, and none with today's data.
    pub(crate) fn has_only_outdated_signatures(&self) -> bool {
        if self.listed_applications().next().is_none() {
            // A service may list its application under a code of its own. Then only the prints tell what was signed, and only a clerk
            // can put the new sheet into the set.
            let accepted_ms = self.root.due.as_ref().map_or(0, |due| due.accepted_ms);
            let signed = self.printed_applications().rfind(|print| print.stamp.at_ms <= accepted_ms);
            let signed = signed.or_else(|| self.printed_applications().next());
            return signed.is_some_and(|print| self.has_former_basis(print));
        }
        !self.ledger().former_bases.is_empty()
            && self.listed_applications().all(|document| self.is_signed_earlier(document))
            && self.signed_print().is_none()
    }

    /// Returns how many noted changes came before a document was listed.
    fn changes_before(&self, document: &Document) -> usize {
        self.ledger().former_bases.iter().take_while(|former| former.last_document < document.number).count()
    }

    /// Returns true for an outdated application in whose place a current or a later one is listed. It stays out of the set.
    pub fn is_replaced(&self, document: &Document) -> bool {
        let replaces = |other: &Document| {
            !self.is_signed_earlier(other) || self.changes_before(other) > self.changes_before(document)
        };
        self.is_signed_earlier(document) && self.listed_applications().any(replaces)
    }

    /// Returns the last print that was signed after the change which outdated a document, even if it is outdated too.
    fn later_signed_print(&self, document: &Document) -> Option<&Print> {
        let change = self.ledger().former_bases.get(self.changes_before(document))?;
        self.printed_applications()
            .rfind(|print| !print.signed.is_empty() && print.number > change.last_print)
    }

    /// Returns the scans that go into the set instead of those of an outdated application.
    pub(crate) fn newer_scans(&self, document: &Document) -> Option<Vec<SetFile>> {
        if !self.is_signed_earlier(document) {
            return None;
        }
        let print = self.signed_print().or_else(|| self.later_signed_print(document))?;
        Some(print.signed.iter().map(|file| SetFile { file: file.clone(), signatures: Vec::new() }).collect())
    }

    /// Returns the entry that notes this case's basis, if the change to `after` outdates an application or a print.
    pub(crate) fn basis_change(&self, after: &Self, context: &Context<'_>) -> Option<Event> {
        if !level::allows(context.level, level::TASKS) || !self.has_other_data_than(after) {
            return None;
        }
        let last_print = self.prints().rfind(|print| DERIVED_FORMS.contains(&print.sheet.form.as_str()));
        let last_print = last_print.map_or(0, |print| print.number);
        let listed = self.listed_applications().filter(|_| self.state() != State::Draft);
        let last_document = listed.map(|one| one.number).max().unwrap_or(0);
        // If nothing was made under this basis, there is nothing to note, unless a clerk has closed the task for it.
        let noted = self.ledger().former_bases.last();
        let (noted_print, noted_document) =
            noted.map_or((0, 0), |last| (last.last_print, last.last_document));
        let is_needed =
            last_print > noted_print || last_document > noted_document || self.is_closed(Closable::SignAgain);
        is_needed
            .then(|| Entry::Outdated(FormerBasis { basis: self.basis(), last_print, last_document }).into())
    }

    /// Returns the entry that outdates the listed application, if the draft has been accepted in `after` with only outdated prints.
    /// The parties have then signed what was printed last.
    pub(crate) fn outdated_acceptance(&self, after: &Self) -> Option<Event> {
        let is_accepted = self.state() == State::Draft && after.root.due.is_some();
        let print = after.printed_applications().next_back().filter(|_| is_accepted)?;
        if !after.printed_applications().all(|one| after.is_print_outdated(one)) {
            return None;
        }
        let (basis, last_document) = (after.former_basis_of(print)?, after.root.documents_last);
        Some(Entry::Outdated(FormerBasis { basis, last_print: print.number, last_document }).into())
    }

    /// Returns true if the application's data differs in `after`. A new telephone is no such change, also where the answers repeat it.
    fn has_other_data_than(&self, after: &Self) -> bool {
        if self.applicants != after.applicants {
            if !self.applicants().map(without_contacts).eq(after.applicants().map(without_contacts)) {
                return true;
            }
            // A draft's submission may change a telephone and any answers at once.
            if self.state() != State::Draft {
                return false;
            }
        }
        let [own, other] = [self, after].map(|case| case.answers().map(|answers| answers.body.sha256));
        own != other
    }
}
