//! The invariants of the histories. They compare what people did with what they and others then get, and never ask the
//! product's own rules what is right.

mod absences;
mod cases;
mod endings;
mod ledgers;
mod offers;
mod privacy;
mod reports;
mod tasks;

pub use cases::{View, decision_of, payer_of};
pub use reports::Reports;

use super::world::World;
use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Invariant {
    /// Nothing that is produced for one person holds another's data, or depends on another's choices.
    Identity,
    /// The search finds every record that names a person.
    Found,
    /// An export shows or counts every text of the person's cases.
    Exported,
    /// Erased data is gone for good, while other people's data and held data stay.
    Erased,
    /// Nothing of a blocked case leaves, and the case makes no progress by itself.
    Blocked,
    /// Notices, public entries, transfer registers and reports agree with the case.
    Effects,
    /// A step and its revocation leave every view as it was.
    Revoked,
    /// An imported copy of a case behaves like the original.
    Twin,
    /// An offline act is applied or has a task, and so has one that contradicts the cluster.
    Offline,
    /// Staff can end every case, and none is due before its predecessor.
    NoDeadEnd,
    /// Every case ends by its route's own people and by passing days, and its retention term then runs.
    Ends,
    /// A slot has no more visitors than the office has windows.
    Slots,
    /// No entity panics, and messages, timers and syncs come to an end.
    Sound,
    /// Whatever a view or a plan offers succeeds, and so do a repeated submission and the undoing of an untouched import.
    Offered,
    /// A case's sums agree with the tariff and the payments, and no payment is spent twice unnoticed.
    Money,
    /// Originals go back to their owners, and a result goes only to those whom the rules allow.
    Custody,
    /// A timer runs only for somebody who can act.
    Timers,
    /// The facts of reports do not depend on where their extraction starts, and count only what happened in a real case here.
    Facts,
    /// A plan that is cut anywhere and repeated ends like an uncut one, and never counts a sum twice meanwhile.
    Plans,
    /// Without a module, a calendar or a service, a command is refused, has its usual outcome, or warns.
    Unchecked,
    /// An unfinished case has a task, its first one can be done and then ends, and the queues have the cases with such tasks.
    Tasks,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    pub invariant: Invariant,
    /// What is wrong. Shrinking preserves it.
    pub clause: &'static str,
    pub detail: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}: {}", self.invariant, self.clause, self.detail)
    }
}

impl World {
    /// Records a violation unless the invariant `holds`.
    pub fn expect(
        &mut self,
        holds: bool,
        invariant: Invariant,
        clause: &'static str,
        detail: &dyn fmt::Debug,
    ) {
        let violation = (!holds).then(|| Violation { invariant, clause, detail: format!("{detail:?}") });
        let violations = &mut self.outcome.violations;
        violations.extend(violation.filter(|new| !violations.contains(new)));
    }
}
