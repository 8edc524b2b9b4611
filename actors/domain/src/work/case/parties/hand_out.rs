//! Each party collects its own copy. [`Step::HandOut`] leaves the state unchanged, and the last party's is recorded as the
//! ordinary [`Step::Issue`].

use crate::{
    case::{Case, Step, StepRecord, check::LINE_MAX},
    people::Applicant,
    privacy::Party,
    refusal::{COPY_COLLECTED, Refusal, refuse},
};

/// The recipient of all copies if the names do not fit into one line.
const ALL_PARTIES: &str = "Все участники дела или их представители";

impl Case {
    /// Returns the recipient of a step that hands out the copies of all parties. Unless one is `typed`, it names whoever acts for
    /// each party.
    pub(crate) fn collectors(&self, typed: &str) -> String {
        if !typed.trim().is_empty() {
            return typed.trim().to_owned();
        }
        let mut names = Vec::new();
        for name in self.applicants().map(Applicant::visitor_name) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let joined = names.join(", ");
        if joined.chars().count() > LINE_MAX && names.len() > 1 { ALL_PARTIES.to_owned() } else { joined }
    }

    /// Returns the step with which a party got its copy.
    pub fn hand_out_to(&self, id: u32) -> Option<&StepRecord> {
        self.steps().find(|record| match record.step {
            Step::HandOut { party, .. } => party == id,
            Step::Issue { .. } => true,
            _ => false,
        })
    }

    /// Returns the parties that have not collected their copies.
    pub(crate) fn owed(&self) -> Vec<Party> {
        self.parties().into_iter().filter(|party| self.hand_out_to(party.id).is_none()).collect()
    }

    /// Checks a hand-out to one party, and returns the step that replaces it if that party is the last.
    pub(crate) fn closing_step(&self, step: &Step) -> Result<Option<Step>, Refusal> {
        let Step::HandOut { party, received_by, paper_copy } = step else { return Ok(None) };
        if self.hand_out_to(self.party(*party)?.id).is_some() {
            return Err(refuse(COPY_COLLECTED).with("party_id", party.to_string()));
        }
        Ok((self.owed().len() == 1)
            .then(|| Step::Issue { received_by: received_by.clone(), paper_copy: *paper_copy }))
    }
}
