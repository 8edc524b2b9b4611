//! A look-up in the catalogue that finds nothing must not count as fine. Each command is also tried on a copy of its case without
//! the modules, the calendars or the services. It is refused there, has its usual outcome, or says that it could not check.

use super::Invariant::Unchecked;
use crate::histories::world::World;
use okno_domain::{
    case::{Case, Command, work::Cause},
    catalogue::{Dated, Records},
    entity::Principal,
};

/// Returns what a case promises and accounts for.
fn facts(case: &Case, catalogue: Dated<'_>) -> String {
    let due = case.head().due.as_ref().map(|due| (&due.deadlines, due.transfer));
    format!("{:?}", (&case.head().life, due, case.balance(catalogue), Vec::from_iter(case.papers())))
}

/// Counts the places where a case tells its staff that something is unsure.
fn doubts(case: &Case) -> usize {
    let warnings =
        case.all_steps().map(|record| record.warnings.len()).sum::<usize>() + case.head().warnings.len();
    let is_provisional =
        case.head().due.as_ref().is_some_and(|due| due.deadlines.ready.provisional.is_some());
    warnings + case.comments().len() + usize::from(is_provisional)
}

/// Counts the comments that say that an automatic step has stopped. A warning of the step, had it been taken, must not outweigh one.
fn stops(case: &Case) -> usize {
    case.comments().filter(|comment| matches!(comment.cause, Some(Cause::Stopped { .. }))).count()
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
            let usually = usual.as_ref().unwrap_or(&case);
            let says_so = doubts(&after) > doubts(usually) || stops(&after) > stops(usually);
            let outcomes = (usual.as_ref().map(|usual| facts(usual, dated)), facts(&after, dated));
            self.expect(is_usual || says_so, Unchecked, clause, &(command, outcomes));
        }
    }
}
