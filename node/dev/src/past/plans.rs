//! What happens to a case, round by round. A round is the work on cases at the start of a working day, when the courier has come.

use rand::{Rng, rngs::StdRng, seq::SliceRandom};

/// A service for which people apply.
#[derive(Debug, Clone, Copy)]
pub struct Demand {
    pub service: &'static str,
    /// The answers that replace those of the form's example.
    pub answers: &'static [(&'static str, &'static str)],
    /// The number of rounds that the authority takes at most. It keeps the case within its term.
    rounds_max: usize,
    /// The service's share among the applications.
    weight: u32,
}

const fn demand(
    service: &'static str,
    answers: &'static [(&'static str, &'static str)],
    rounds_max: usize,
    weight: u32,
) -> Demand {
    Demand { service, answers, rounds_max, weight }
}

pub const PASSPORT: Demand = demand("mvd.passport", &[("reason", "damaged")], 3, 6);
pub const ABROAD: Demand = demand("mvd.passport-abroad", &[("reason", "first")], 6, 3);
pub const LICENCE: Demand = demand("mvd.driving-licence", &[], 4, 3);
pub const RECORD: Demand = demand("mvd.no-criminal-record", &[("regions", "Вымышленная область")], 5, 2);
pub const EXTRACT: Demand = demand("rosreestr.extract", &[("extract", "main")], 1, 4);
pub const RIGHTS: Demand = demand("rosreestr.rights", &[("right", "sole")], 4, 4);
pub const INN: Demand = demand("fns.inn", &[], 3, 2);
/// Only `examples` has applicants for these.
pub const BANKRUPTCY: Demand = demand("mfc.bankruptcy", &[("condition", "closed")], 0, 0);
pub const ACCOUNT: Demand = demand("portal.account", &[("action", "register")], 0, 0);
const DEMANDS: [Demand; 7] = [PASSPORT, ABROAD, LICENCE, RECORD, EXTRACT, RIGHTS, INN];

const REFUSED_SHARE: f64 = 0.05;
/// The share of applicants who ask for notices, and of those who rate the service.
const NOTIFIED_SHARE: f64 = 0.25;
const RATED_SHARE: f64 = 0.5;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Act {
    /// The rest of the plan waits for the next round.
    Wait,
    /// A clerk lists every required document.
    TakeDocuments,
    /// A clerk lists the required documents except the last.
    TakeSomeDocuments,
    /// A clerk records the fee, if there is one.
    Pay,
    /// A clerk records a receipt that has paid for an earlier case.
    PayWithUsedReceipt,
    AskForNotices,
    /// The applicant asks for notices at an address that does not exist.
    AskForLostNotices,
    /// A clerk clears the date of birth, on which the service's rules depend.
    ClearBirthDate,
    /// A clerk corrects the passport's issuer, which the signed application states.
    CorrectPassport,
    /// A clerk puts another person in the applicant's place.
    ReplaceApplicant,
    /// The applicant will collect the result in the other centre.
    ChooseOtherCentre,
    Accept,
    /// The applicant also orders an extract, which waits for this case's result.
    OrderExtract,
    /// The case joins the complex request of the case with this handle, and waits for its result.
    WaitFor(usize),
    Request,
    /// A clerk asks the applicant for a further paper.
    AskApplicant,
    /// The case goes on today's register, which `crate::office` makes once the nodes can print it.
    AwaitCourier,
    Send,
    /// The authority's employee confirms the set's arrival, if that authority has one.
    Confirm,
    ReturnForCorrection,
    Suspend,
    BringFurtherPaper,
    Result,
    Refusal,
    Prepare,
    LoseResult,
    /// The applicant comes today. The rest of the plan follows the hand-out.
    Collect,
    Rate,
    Withdraw,
    /// The head annuls the case.
    Annul,
    MarkUnclaimed,
    Archive,
}

pub struct Plan {
    pub demand: Demand,
    /// The applicant's full name, if it is not left to chance.
    pub name: Option<&'static str>,
    pub acts: Vec<Act>,
}

pub fn any_demand(random: &mut StdRng) -> Demand {
    *DEMANDS.choose_weighted(random, |demand| demand.weight).unwrap_or(&PASSPORT)
}

/// Returns the plan of a case that ends in the archive without a mishap.
pub fn ordinary(demand: Demand, random: &mut StdRng) -> Plan {
    use Act::{Accept, Archive, Collect, Confirm, Pay, Prepare, Send, TakeDocuments, Wait};
    let mut acts = vec![TakeDocuments, Pay];
    acts.extend(random.gen_bool(NOTIFIED_SHARE).then_some(Act::AskForNotices));
    acts.extend([Accept, Wait, Send, Wait, Confirm]);
    acts.extend(vec![Wait; random.gen_range(demand.rounds_max / 2..demand.rounds_max)]);
    acts.extend([if random.gen_bool(REFUSED_SHARE) { Act::Refusal } else { Act::Result }, Prepare]);
    acts.extend(vec![Wait; random.gen_range(0..4)]);
    acts.push(Collect);
    acts.extend(random.gen_bool(RATED_SHARE).then_some(Act::Rate));
    acts.extend([Wait, Archive]);
    Plan { demand, name: None, acts }
}

/// Returns the plan of a portal's order. Its applicant brings the papers on the next working day.
pub fn ordered(random: &mut StdRng) -> Plan {
    let mut plan = ordinary(if random.r#gen() { ABROAD } else { LICENCE }, random);
    plan.acts.insert(0, Act::Wait);
    plan
}
