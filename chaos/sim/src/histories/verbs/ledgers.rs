//! Payments, refunds, moves of papers, and the plans for several cases.

use super::cases::{document, start};
use crate::clients::fixtures::SUSPENSION;
use crate::histories::{
    checks::{
        Invariant::{Custody, Money, Offered, Plans},
        payer_of,
    },
    cluster::IN_MEMORY,
    region::{Resident, working},
    services::FEE,
    world::World,
};
use okno_domain::{
    case::{
        self, Case, Opening, State, Step,
        amend::Action,
        ledger::{
            Command,
            claims::{Claimants, Standing},
            custody::{Holder, Ticks},
            money::{Payment, PaymentChange, REFUND_FORM},
            plans::{Intent, Plan},
            rehearsal::{self, Cases, Order},
        },
        prints::Sheet,
        submit::Submission,
    },
    entity::Refusal,
    file::Media,
    level,
};
use std::sync::Arc;

super::verbs! {
    offline { put_payment Fee 8, take_step Papers 10, }
    online { refund Fee 8, settle_dispute Fee 10, move_case Cancellation 3, move_papers Papers 6, recall Papers 3, return_result Papers 6, name_result Papers 4, waive_request Papers 8, step_with_batch Batches 14, }
}

fn current(w: &World) -> Option<Arc<Case>> {
    w.case().filter(|_| w.has_ledgers())
}

impl World {
    /// Returns the history's other cases.
    pub fn others(&self, case: &Case) -> Vec<Case> {
        self.cases
            .iter()
            .filter_map(|one| one.seen.as_deref())
            .filter(|one| one.id() != case.id())
            .cloned()
            .collect()
    }

    /// Returns a case with a verdict on each of its payments.
    pub fn as_judged(&self, case: &Case) -> Case {
        case.clone().as_judged(
            &Claimants { cases: self.others(case), is_cut: false },
            self.cluster.world().at(self.cluster.now_ms),
            self.cluster.level_at(self.offline),
        )
    }

    /// Runs a plan for the current case, which the planner gets first. On copies, it also cuts the completed plan after each command
    /// and plans again.
    fn run_plan(&mut self, planner: impl Fn(&[Case]) -> Result<Plan, Refusal>) -> Option<()> {
        let (case, world) = (self.case()?, self.cluster.world());
        let by = self.head_of(case.holding_office());
        let mut cases = [vec![Case::clone(&case)], self.others(&case)].concat();
        if self.cluster.level() >= level::CLAIMS {
            cases[0] = self.as_judged(&case);
        }
        let complete = |w: &Self, cases: &[Case]| w.rehearse(&Copies(cases), &by, planner(cases).ok()?).ok();
        let apply = |w: &Self, mut cases: Vec<Case>, plan: &[Order]| {
            for order in plan {
                let own = cases.iter_mut().find(|own| own.id() == order.case)?;
                let by = if order.by_node { rehearsal::node() } else { by.clone() };
                *own = w.applied_by(by, own, &order.command).ok()?;
            }
            Some(cases)
        };
        let dated = world.at(self.cluster.now_ms);
        let view = |cases: Vec<Case>| {
            Vec::from_iter(cases.iter().map(|one| {
                (
                    one.state(),
                    one.balance(dated),
                    Vec::from_iter(one.papers()),
                    one.copies_left(),
                    one.choices().len(),
                )
            }))
        };
        let money = |cases: &[Case]| {
            cases
                .iter()
                .map(|one| one.balance(dated))
                .map(|own| own.paid.saturating_sub(own.moved))
                .sum::<u64>()
        };
        let plan = complete(self, &cases)?;
        let uncut = view(apply(self, cases.clone(), &plan)?);
        for cut in 1..plan.len() {
            let half = apply(self, cases.clone(), &plan[..cut])?;
            self.expect(money(&half) <= money(&cases), Plans, "a cut plan counts a sum twice", &cut);
            let repeated = complete(self, &half).and_then(|rest| apply(self, half, &rest)).map(view);
            self.expect(
                repeated.as_ref() == Some(&uncut),
                Plans,
                "a repeated plan ends differently",
                &(cut, &repeated, &uncut),
            );
        }
        for (id, command) in planner(&cases).ok()? {
            let own = cases.iter().find(|one| one.id() == id)?;
            let collects = |id| matches!(command.step(), Some(Step::HandOut { party, .. }) if *party == id);
            let collector = own
                .applicants()
                .zip(own.parties())
                .find(|(_, party)| collects(party.id))
                .map(|(one, _)| Resident::of(one));
            self.send::<Case>(&by, &id, command)?;
            let other = self.cases.iter_mut().find(|one| one.id == id)?;
            other.collectors.extend(collector);
            other.twin = None;
        }
        Some(())
    }
}

/// The cases of a history, as far as a cut plan has changed them.
struct Copies<'a>(&'a [Case]);

impl Cases for Copies<'_> {
    type Error = ();

    fn case(&self, id: &str) -> Result<Case, ()> {
        self.0.iter().find(|one| one.id() == id).cloned().ok_or(())
    }

    fn linked(&self, case: &Case) -> Result<Vec<Case>, ()> {
        Ok(self.0.iter().filter(|one| case.is_linked_to(one)).cloned().collect())
    }

    fn claimants(&self, _: &Case) -> Result<Claimants, ()> {
        Ok(Claimants { cases: self.0.to_vec(), is_cut: false })
    }
}

/// Has a disputed payment compared again, or overrules the dispute.
fn settle_dispute(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| !case.is_blocked())?;
    let payment =
        case.payments().into_iter().find(|one| case.claim_on(one).standing == Standing::Disputed)?;
    let overrule = w.varies();
    let refusal = w.refusal_of(
        &w.head_of(case.holding_office()),
        Command::SettleDispute { reference: payment.reference.clone(), overrule }.into(),
    );
    w.expect(refusal.is_none(), Offered, "a dispute cannot be settled", &refusal);
    if overrule {
        // The head has found that it is another receipt with the same number.
        *w.payments.get_mut(&payment.reference)? += payment.share;
    }
    Some(())
}

fn put_payment(w: &mut World) -> Option<()> {
    let (case, share) = (current(w)?, w.one_of([FEE / 2, FEE, 2 * FEE])?);
    let old = w.maybe(|_| case.payments().pop()).unwrap_or_default();
    let payment = Payment {
        reference: w.text(),
        share,
        total: w.maybe(|_| 2 * share),
        checked: w.varies() && !w.offline,
    };
    let change = PaymentChange {
        replaces: old.reference,
        payment,
        exemption: w.maybe(|_| Some(String::new())),
        assessed: w.maybe(|_| Some(FEE + 1)),
    };
    w.give(Command::Pay(change).into())?;
    w.tracked().paid = (!w.cluster.is_cut).then_some(case.paid_kopecks() + share - old.share);
    Some(())
}

/// Prints the application for what the case shows as refundable, or cancels one.
fn refund(w: &mut World) -> Option<()> {
    let case = current(w).filter(|case| !case.is_blocked())?;
    // The page reads the index of payments, which lacks a case from below feature level 10 until its upgrade.
    let (world, claimants) =
        (w.cluster.world(), w.cluster.snapshot_at(w.offline).claimants(&case).expect(IN_MEMORY));
    let shown =
        Case::clone(&case).as_judged(&claimants, world.at(w.cluster.now_ms), w.cluster.level_at(w.offline));
    let kopecks = shown.balance(world.at(w.cluster.now_ms)).refundable;
    if kopecks == 0 {
        let print = *w.tracked().refunds.keys().next()?;
        w.give(Command::CancelRefund { print }.into())?;
        return w.tracked().refunds.remove(&print).map(drop);
    }
    let sheet = Sheet {
        form: REFUND_FORM.into(),
        version: 0,
        of_service: false,
        applicants: [0; 32],
        file: w.file(Media::Html),
        shows: Vec::new(),
        kopecks,
        is_comparable: false,
    };
    let command = case::Command::RecordPrint { sheet: Box::new(sheet), once: false };
    let is_printed = w.give(command.clone()).is_some();
    // Below feature level 12, the clerk is told to remove a payment that another case has.
    if w.cluster.level() < level::CLAIMS && shown.has_claim(Standing::Disputed) {
        w.expect(!is_printed, Money, "a refund passes beside a reused payment", &kopecks);
        return None;
    }
    w.expect(is_printed, Offered, "an offered refund is refused", &kopecks);
    w.tracked().refunds.insert(case.prints().last().map_or(1, |last| last.number + 1), kopecks);
    let is_repeated = w.give(command).is_some();
    w.expect(!is_repeated, Money, "a second tab prints the same refund", &kopecks);
    Some(())
}

/// Annuls the case, and lets a new draft continue it.
fn move_case(w: &mut World) -> Option<()> {
    let (case, free) = (
        current(w).filter(|case| case.head().due.is_some() || case.paid_kopecks() > 0)?,
        w.cases.iter().position(|tracked| tracked.id.is_empty())?,
    );
    w.run_plan(|_| Ok(vec![(case.id().to_owned(), Action::Annul.because("ошибка"))]))?;
    // The clerk may type the annulled case's payment into the draft before the move. She names its parties in another order.
    let fee = w.maybe(|_| case.head().fee.as_deref().cloned().filter(|_| case.payments().len() == 1));
    let types_exemption = fee.as_ref().is_some_and(|fee| !fee.exemption.is_empty());
    let mut applicants = Vec::from_iter(case.applicants().cloned());
    applicants.rotate_left(1);
    let submission = Submission {
        opening: Arc::new(Opening::new(&case.head().office, &case.head().service, applicants)),
        documents: vec![document("passport", "")],
        fee,
        case_bytes_max: u64::MAX,
        is_final: false,
        key: String::new(),
    };
    let (own, by) = (std::mem::replace(&mut w.slot, free), w.head_of(&case.head().office));
    let opened = start(w, &by, case::Command::Submit(Box::new(submission)));
    w.slot = own;
    opened?;
    // An exemption in the typed record is the clerk's own entry for the draft's payer.
    let draft = w.cluster.read::<Case>(&w.cases[free].id).filter(|_| types_exemption);
    w.cases[free].exempt.extend(draft.and_then(|draft| payer_of(&draft)));
    w.settle();
    // The references of the payments outlive the annulled case.
    let references = case.payments();
    w.tracked().texts.retain(|text| references.iter().all(|one| !one.reference.contains(text)));
    let (id, world) = (w.cases[free].id.clone(), w.cluster.world());
    let dated = world.at(w.cluster.now_ms);
    w.run_plan(|cases| {
        cases[0].plan_move(cases.iter().find(|one| one.id() == id).unwrap_or(&cases[0]), dated)
    })
}

fn move_papers(w: &mut World) -> Option<()> {
    let case = current(w)?;
    let (item, _) = w.one_of(case.papers())?;
    // A result goes only where it can come back from.
    let to = w
        .one_of([Holder::Centre, Holder::Authority, Holder::Recipient, Holder::Kept, Holder::Lost])
        .filter(|to| *to == Holder::Centre || case.document_of(item).is_some() || case.must_follow(item))?;
    let (note, seen) = (w.text(), u32::try_from(case.ledger().moves.len()).ok());
    w.give(Command::Move { items: vec![item], to: to.clone(), note, seen, twin: 0 }.into())?;
    let after = w.cluster.read::<Case>(case.id())?;
    let expected = case.papers().map(|(own, holder)| (own, if own == item { to.clone() } else { holder }));
    w.expect(after.papers().eq(expected), Custody, "a paper is not where it was put", &(item, &to));
    Some(())
}

fn name_result(w: &mut World) -> Option<()> {
    let case = current(w).filter(|case| case.has_result())?;
    let results = case.documents().filter(|one| one.effective_kind() == "result");
    let documents = results.map(|one| one.number).filter(|_| w.varies()).collect();
    w.give(Command::NameResult { documents }.into())
}

/// Lets the head waive a required request, after an agreement has forbidden it.
fn waive_request(w: &mut World) -> Option<()> {
    let owed = |w: &World| {
        let (case, world) = (current(w).filter(|case| case.is_open())?, w.cluster.world());
        let owed = case.owed_requests(world.at(w.cluster.now_ms)).pop()?;
        Some((owed.kind.code.clone(), owed.obstacle.is_some()))
    };
    if w.case().is_none() {
        super::applications::order(w)?;
    }
    let (kind, is_barred) = owed(w)?;
    if !is_barred {
        super::region::put_agreement(w, true)?;
    }
    let reason = w.text();
    w.give(Command::WaiveRequest { kind, reason }.into())
}

fn recall(w: &mut World) -> Option<()> {
    let reason = current(w).map(|_| w.text())?;
    w.give(Command::Recall { reason }.into())
}

fn return_result(w: &mut World) -> Option<()> {
    let (reason, kind) = (current(w).map(|_| w.text())?, working(w.one_of([3, 30])?));
    w.give(Command::ReturnResult { reason, term: kind }.into())
}

/// Suspends the case with a text for its applicant, or hands out its result with some of its originals.
fn take_step(w: &mut World) -> Option<()> {
    let (case, text) = (current(w)?, w.text());
    if !case.has_result() {
        return w.give(
            Command::Step {
                step: Step::Suspend { reason: SUSPENSION.into(), term: Some(working(3)) },
                ticks: None,
                needed: text,
            }
            .into(),
        );
    }
    let rest_awaited = w.cluster.level() >= okno_domain::level::TASKS && w.varies();
    w.tracked().awaits_rest = rest_awaited.then_some(case.head().steps_last + 1);
    let ticks =
        Ticks { returned: w.maybe(|_| vec![1]), rest_kept: !rest_awaited && w.varies(), rest_awaited };
    w.give(
        Command::Step {
            step: Step::Issue { received_by: text, paper_copy: false },
            ticks: Some(ticks),
            needed: String::new(),
        }
        .into(),
    )
}

/// Accepts, hands out or withdraws a case, with all that this means for the related ones.
fn step_with_batch(w: &mut World) -> Option<()> {
    let case = current(w)?;
    let mut others = w.others(&case);
    others.retain(|one| case.shares_batch_with(one));
    (!others.is_empty() || case.moved_from().is_some()).then_some(())?;
    let (step, with) = match case.state() {
        State::Draft | State::Accepted | State::AtAuthority if w.pick(4) == 3 => {
            (Step::Withdraw { reason: w.text() }, Vec::new())
        }
        state => {
            let step = if state == State::Draft {
                Step::Accept
            } else {
                Step::Issue { received_by: "лично".into(), paper_copy: false }
            };
            (step, others.iter().filter(|one| one.state() == state).map(|one| one.id().to_owned()).collect())
        }
    };
    let intent = Intent { step, with, ticks: None, needed: String::new() };
    w.run_plan(|cases| cases[0].plan_step(intent.clone(), &cases[1..]))
}
