//! The model of paper that moves between offices. It follows the commits of cases and registers, and checks that
//! each case's paper is in one place, moves only as people have signed for it, and is issued only there.

use crate::{
    breaches::{Breach, Breaches},
    invariants::Invariant,
};
use std::collections::{BTreeMap, BTreeSet};

/// A committed command to a register.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RegisterFact {
    Opened { to: String },
    Signed,
    CheckedOff { case: String },
}

/// A committed change of a case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CaseFact {
    Listed {
        register: String,
    },
    Left,
    /// The sender took the case off its register, or took it back.
    Stayed,
    Arrived {
        office: String,
    },
    Issued {
        by: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Place {
    Shelf { office: String },
    Bag { register: String },
    Road { register: String },
    Applicant,
}

#[derive(Debug, Default)]
struct Register {
    from: String,
    to: String,
    signed: bool,
    received: BTreeSet<String>,
}

/// How often the situations of interest occurred.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub arrivals: u64,
    /// The results issued by another office than the one that opened the case.
    pub issued_elsewhere: u64,
    /// The attempts to issue that were refused because the paper was away.
    pub refused: u64,
}

impl Counts {
    pub const fn add(&mut self, other: &Self) {
        self.arrivals += other.arrivals;
        self.issued_elsewhere += other.issued_elsewhere;
        self.refused += other.refused;
    }
}

#[derive(Debug, Default)]
pub struct Custody {
    /// The owner of each case, and the place of its paper.
    cases: BTreeMap<String, (String, Place)>,
    registers: BTreeMap<String, Register>,
    pub counts: Counts,
    breaches: Breaches,
}

impl Custody {
    /// Starts to follow a case. The facts of other cases are ignored.
    pub fn opened(&mut self, case: &str, office: &str) {
        self.cases.insert(case.to_owned(), (office.to_owned(), Place::Shelf { office: office.to_owned() }));
    }

    /// Records a command that a clerk of the office `by` gave to a register.
    pub fn register(&mut self, id: &str, by: &str, fact: RegisterFact) {
        let register = self.registers.entry(id.to_owned()).or_default();
        match fact {
            RegisterFact::Opened { to } => {
                *register = Register { from: by.to_owned(), to, ..Register::default() }
            }
            RegisterFact::Signed if register.from == by => register.signed = true,
            RegisterFact::CheckedOff { case } if register.signed && register.to == by => {
                register.received.insert(case);
            }
            fact => {
                self.breaches.add(Invariant::PaperHeld, format!("{by} did {fact:?} on {id}: {register:?}"))
            }
        }
    }

    pub fn case(&mut self, id: &str, fact: &CaseFact) {
        let Some((owner, place)) = self.cases.get_mut(id) else { return };
        let known = |register: &String| self.registers.get(register);
        let next = match (&*place, fact) {
            (Place::Shelf { office }, CaseFact::Listed { register }) => known(register)
                .filter(|one| one.from == *office)
                .map(|_| Place::Bag { register: register.clone() }),
            (Place::Bag { register }, CaseFact::Left) => {
                known(register).filter(|one| one.signed).map(|_| Place::Road { register: register.clone() })
            }
            (Place::Bag { register } | Place::Road { register }, CaseFact::Stayed) => {
                known(register).map(|one| Place::Shelf { office: one.from.clone() })
            }
            (Place::Road { register }, CaseFact::Arrived { office }) => {
                self.counts.arrivals += 1;
                let received = known(register).filter(|one| one.to == *office && one.received.contains(id));
                received.map(|_| Place::Shelf { office: office.clone() })
            }
            (Place::Shelf { office }, CaseFact::Issued { by }) if office == by => {
                self.counts.issued_elsewhere += u64::from(by != owner);
                Some(Place::Applicant)
            }
            _ => None,
        };
        match next {
            Some(next) => *place = next,
            None => self
                .breaches
                .add(Invariant::PaperHeld, format!("case {id}: {fact:?} while the paper is at {place:?}")),
        }
    }

    pub fn take_breaches(&mut self) -> Vec<Breach> {
        self.breaches.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of breaches if these facts follow the listing of a case on a signed register from `a` to `b`.
    fn breaches(checked_off_by: Option<&str>, facts: &[CaseFact]) -> usize {
        let mut model = Custody::default();
        model.opened("case", "a");
        model.register("a:1", "a", RegisterFact::Opened { to: "b".into() });
        model.case("case", &CaseFact::Listed { register: "a:1".into() });
        model.register("a:1", "a", RegisterFact::Signed);
        if let Some(by) = checked_off_by {
            model.register("a:1", by, RegisterFact::CheckedOff { case: "case".into() });
        }
        facts.iter().for_each(|fact| model.case("case", fact));
        model.take_breaches().len()
    }

    #[test]
    fn only_the_holder_issues_and_only_once() {
        use CaseFact::{Left, Stayed};
        let (arrived, by) =
            (|| CaseFact::Arrived { office: "b".into() }, |by: &str| CaseFact::Issued { by: by.into() });
        assert_eq!(breaches(Some("b"), &[Left, arrived(), by("b")]), 0);
        assert_eq!(breaches(None, &[Left, Stayed, by("a")]), 0);
        assert_eq!(breaches(None, &[by("a")]), 1, "out of the bag");
        assert_eq!(breaches(None, &[Left, by("b")]), 1, "on the road");
        assert_eq!(breaches(Some("b"), &[Left, arrived(), by("a")]), 1, "by the former holder");
        assert_eq!(breaches(Some("b"), &[Left, arrived(), by("b"), by("b")]), 1, "twice");
        assert_eq!(breaches(None, &[Left, arrived()]), 1, "nobody received it");
        assert_eq!(breaches(Some("a"), &[]), 1, "the sender checked it off");
    }
}
