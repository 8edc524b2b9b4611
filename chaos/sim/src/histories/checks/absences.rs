//! A look-up in the catalogue that finds nothing must not count as fine. Each command is also tried on a copy of its case without
//! the modules, the calendars or the services. It is refused there, has its usual outcome, or says that it could not check.

use super::Invariant::Unchecked;
use crate::histories::world::World;
use okno_domain::{
    case::{Case, Command},
    catalogue::{Dated, Records},
    entity::Principal,
};

/// Returns what a case promises and accounts for.
fn facts(case: &Case, catalogue: Dated<'_>) -> String {
    let due = case.head().due.as_ref().map(|due| (&due.deadlines, due.transfer));
    format!("{:?}", (&case.head().life, due, case.balance(catalogue), Vec::from_iter(case.papers())))
}

/// Counts each kind of place where a case tells its staff that something is unsure. A sum would let a warning of the usual outcome
/// hide the comment of an automatic step that has stopped.
fn doubts(case: &Case) -> [usize; 3] {
    let warnings =
        case.all_steps().map(|record| record.warnings.len()).sum::<usize>() + case.head().warnings.len();
    let is_provisional =
        case.head().due.as_ref().is_some_and(|due| due.deadlines.ready.provisional.is_some());
    [warnings, case.comments().len(), usize::from(is_provisional)]
}

impl World {
    pub fn check_absences(&mut self, by: &Principal, id: &str, command: &Command) {
        let Some(case) = self.cluster.read::<Case>(id).filter(|_| !self.offline) else { return };
        let world = self.cluster.world();
        let (usual, dated) = (self.applied_by(by.clone(), &case, command), world.at(self.cluster.now_ms));
        for (records, clause) in [
            (Records::Modules, "a missing module counts as fine"),
            (Records::Calendars, "a missing calendar counts as fine"),
            (Records::Services, "a missing service counts as fine"),
        ] {
            let Ok(after) = self.applied_under(&world.catalogue.without(records), by.clone(), &case, command)
            else {
                continue;
            };
            let is_usual = usual.as_ref().is_ok_and(|usual| facts(usual, dated) == facts(&after, dated));
            let usual_doubts = doubts(usual.as_ref().unwrap_or(&case));
            let says_so = doubts(&after).into_iter().zip(usual_doubts).any(|(now, usually)| now > usually);
            let outcomes = (usual.as_ref().map(|usual| facts(usual, dated)), facts(&after, dated));
            self.expect(is_usual || says_so, Unchecked, clause, &(command, outcomes));
        }
    }
}
