//! Which result files belong to a case's decision.
//!
//! | The decision | Its files |
//! |---|---|
//! | comes with files | only those |
//! | is a result | all that the case has |
//! | is a refusal that has come back on a register, or that an authority's employee has entered | none, because no program has prepared it |
//! | is another refusal | those that its own side, the centre or the authority, has added |
//!
//! Later files join it. Any other one is withheld until a clerk names it. The ledger stores a list only where that leaves a file out.

use super::{Entry, nothing};
use crate::{
    case::{Case, Document, Event, StepKind, amend::explained},
    directory::Role,
    entity::{Context, Decision, Principal, Refusal},
    level,
    refusal::{CORRECTION_IMPOSSIBLE, DOCUMENT_UNKNOWN, refuse},
};
use okno_application::documents::RESULT;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decided {
    /// The number of the decision's step.
    pub step: u32,
    pub documents: Vec<u32>,
}

fn is_authoritys_employee(by: &Principal, context: &Context<'_>) -> bool {
    by.kind == "operator"
        && context.directory.person(&by.id).is_some_and(|person| person.role == Role::Authority)
}

fn is_authoritys(by: &Principal, context: &Context<'_>) -> bool {
    by.kind == "connector" || is_authoritys_employee(by, context)
}

impl Case {
    /// Returns the result documents that no revocation or return has ended.
    pub(crate) fn result_files(&self) -> impl Iterator<Item = &Document> {
        self.documents().filter(|one| one.effective_kind() == RESULT && !self.is_revoked_result(one))
    }

    /// Returns true for a result document that the decision in force does not name.
    pub fn is_unnamed(&self, document: &Document) -> bool {
        self.ledger().decided.as_ref().is_some_and(|own| {
            !own.documents.contains(&document.number)
                && self.decision().is_some_and(|record| record.number == own.step)
                && self.result_files().any(|one| one.number == document.number)
        })
    }

    /// Returns the entry that makes the decision name the result documents for which `is_named` holds, unless it does already.
    fn naming(&self, is_named: impl Fn(&Document) -> bool) -> Option<Event> {
        let step = self.decision()?.number;
        let is_other = self.result_files().any(|one| is_named(one) == self.is_unnamed(one));
        let documents = self.result_files().filter(|one| is_named(one)).map(|one| one.number).collect();
        is_other.then(|| Entry::Decided(Decided { step, documents }).into())
    }

    /// Returns the entry that makes the decision's files follow the change from this case to `after`. `is_called` is false if a
    /// message has caused that change.
    pub(crate) fn files_after(&self, after: &Self, is_called: bool, context: &Context<'_>) -> Option<Event> {
        let decision = after.decision().filter(|_| level::allows(context.level, level::DELIVERIES))?;
        let is_new = self.decision().is_none_or(|old| old.number != decision.number);
        let is_fresh = |one: &Document| {
            self.documents().all(|old| old.number != one.number || old.effective_kind() != RESULT)
        };
        let is_checked_off = is_new && !is_called && !is_authoritys(&decision.stamp.by, context);
        // An employee sends the file with the decision, and does not see what a connector has attached.
        let takes_earlier = !is_checked_off && !is_authoritys_employee(&decision.stamp.by, context);
        let fits = |one: &Document| {
            decision.step.kind() != StepKind::ReceiveRefusal
                || takes_earlier
                    && is_authoritys(&one.added_by, context) == is_authoritys(&decision.stamp.by, context)
        };
        let brings_files = is_new && after.result_files().any(is_fresh);
        after.naming(|one| match (is_new, is_fresh(one)) {
            (true, is_fresh) if brings_files => is_fresh,
            (true, _) => fits(one),
            // An offline office may have added it before the decision.
            (false, true) => context.now_ms >= decision.stamp.at_ms || fits(one),
            (false, false) => !after.is_unnamed(one),
        })
    }

    pub(super) fn name_result(&self, documents: &[u32]) -> Result<Decision<Self>, Refusal> {
        if !self.has_result() {
            return Err(explained(
                CORRECTION_IMPOSSIBLE,
                "Файлы отмечают после решения и до выдачи",
                "Files are named after the decision and before the hand-out",
            ));
        }
        if let Some(other) =
            documents.iter().find(|number| self.result_files().all(|one| one.number != **number))
        {
            return Err(refuse(DOCUMENT_UNKNOWN).with("document", other.to_string()));
        }
        Ok(Decision {
            events: Vec::from_iter(self.naming(|one| documents.contains(&one.number))),
            ..nothing()
        })
    }
}
