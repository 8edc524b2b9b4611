//! One original that several cases list, under random work. The test knows where the paper lies, and every case must agree.

use crate::entities::{
    erasure,
    laws::person,
    locations::{self, FAR, HOME, Site},
    replay_cases::{ADMIN, result},
    world::World,
};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, Opening, State, Step,
        amend::{Action, DocumentEdit, Request},
        ledger::{
            self,
            claims::Claimants,
            custody::{Holder, Item, Ticks},
            plans::{Intent, Plan},
            rehearsal::{Cases, Rehearsal},
        },
    },
    directory::{self, Person, Role},
    entity::{Entity, EntityRef, Kind},
    level,
    time::{DAY_MS, MINUTE_MS},
    transfer::Purpose,
};
use proptest::prelude::*;
use std::collections::BTreeSet;
use uuid::Uuid;

/// The shared original is the first row of every case.
const SHARED: Item = Item::Document(1);
const CASES_MAX: usize = 5;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Act {
    Send,
    ReturnForCorrection,
    Decide,
    HandOut { returns_it: bool },
    Unclaim,
    Withdraw,
    Annul,
    Revoke,
    Strike,
    Erase,
    Renumber,
    AddOwnOriginal,
    Record(Holder),
    Continue { is_batch: bool },
    Carry,
}

fn act() -> impl Strategy<Value = Act> {
    use Holder::{Authority, Centre, Kept, Lost, Recipient};
    prop_oneof![
        4 => Just(Act::Send),
        1 => Just(Act::ReturnForCorrection),
        3 => Just(Act::Decide),
        2 => any::<bool>().prop_map(|returns_it| Act::HandOut { returns_it }),
        2 => Just(Act::Unclaim),
        2 => Just(Act::Withdraw),
        3 => Just(Act::Annul),
        2 => Just(Act::Revoke),
        1 => Just(Act::Strike),
        1 => Just(Act::Erase),
        1 => Just(Act::Renumber),
        1 => Just(Act::AddOwnOriginal),
        4 => prop::sample::select(vec![Centre, Recipient, Authority, Kept, Lost]).prop_map(Act::Record),
        4 => any::<bool>().prop_map(|is_batch| Act::Continue { is_batch }),
        1 => Just(Act::Carry),
    ]
}

pub struct Stored<'a>(pub &'a World);

impl Cases for Stored<'_> {
    type Error = ();

    fn case(&self, id: &str) -> Result<Case, ()> {
        Ok(self.0.cases[id].state.clone())
    }

    fn linked(&self, case: &Case) -> Result<Vec<Case>, ()> {
        let all = self.0.cases.values().map(|stored| &stored.state);
        Ok(all.filter(|one| case.is_linked_to(one)).cloned().collect())
    }

    fn claimants(&self, _: &Case) -> Result<Claimants, ()> {
        Ok(Claimants { cases: Vec::new(), is_cut: false })
    }
}

struct Office {
    world: World,
    ids: Vec<String>,
    /// Who has the paper, and the office that it lies in if that is the centre.
    holder: Holder,
    place: String,
    /// The cases at the authority for which it has had the paper since they were sent.
    served: BTreeSet<String>,
    /// False once every case that could account for the paper has forgotten it.
    is_tracked: bool,
    /// True once `served` may count a sending that did not happen.
    has_revoked: bool,
    registers: u32,
}

fn original(kind: &str, reference: &str) -> Command {
    Command::AddDocument {
        kind: kind.into(),
        form: DocumentForm::Original,
        sheets: 1,
        reference: reference.into(),
        note: String::new(),
        handling: Default::default(),
    }
}

fn amend(action: Action) -> Command {
    Command::Amend(Box::new(Request { action, reason: "ошибка".into() }))
}

const fn is_held(holder: &Holder) -> bool {
    matches!(holder, Holder::Centre | Holder::Authority | Holder::Kept)
}

impl Office {
    /// Accepts a batch, together or case by case.
    fn new(size: usize, is_joint: bool) -> Self {
        let mut world = World::with_office();
        locations::add_offices(&mut world);
        world.level = level::DELIVERIES;
        // The clerks are heads, because only those annul and revoke.
        for (office, id) in [HOME, FAR] {
            let (name, offices) = ("Вымыслов".into(), vec![office.into()]);
            let head =
                Person { id: id.into(), name, role: Role::Head, offices, position: Default::default() };
            world.by(ADMIN, |world| world.directory(&directory::Command::PutPerson(head))).unwrap();
        }
        let mut office = Self {
            world,
            ids: Vec::new(),
            holder: Holder::Centre,
            place: HOME.0.into(),
            served: BTreeSet::new(),
            is_tracked: true,
            has_revoked: false,
            registers: 0,
        };
        office.ids = Vec::from_iter((0..size).map(|_| office.draft("batch", "")));
        let accept = |with: &[String]| Intent {
            step: Step::Accept,
            with: with.to_vec(),
            ticks: None,
            needed: String::new(),
        };
        let ids = office.ids.clone();
        for id in &ids[..if is_joint { 1 } else { size }] {
            let related = Vec::from_iter(ids.iter().map(|id| office.case(id).clone()));
            let plan = office.case(id).plan_step(accept(if is_joint { &ids[1..] } else { &[] }), &related);
            assert!(office.run(("operator", HOME.1), plan.unwrap()));
        }
        office
    }

    fn draft(&mut self, batch: &str, reference: &str) -> String {
        let mut opening = Opening::new(HOME.0, "paper", [person()]);
        opening.details.batch = batch.into();
        let (id, opened) = self.world.open(&opening.into());
        opened.unwrap();
        self.world.case(&id, &original("passport", reference)).unwrap();
        id
    }

    fn case(&self, id: &str) -> &Case {
        &self.world.cases[id].state
    }

    /// Runs a plan through the gate. Returns false if it is refused.
    fn run(&mut self, who: (&str, &str), plan: Plan) -> bool {
        self.world.now_ms += MINUTE_MS;
        self.world.by(who, |world| {
            let this = EntityRef { kind: Kind::Case, id: String::new() };
            let context = world.context(&this, Uuid::nil(), &world.directory.state);
            let Ok(orders) = Rehearsal::new(&Stored(world), &context, &|_| false, false).complete(plan)
            else {
                return false;
            };
            for order in orders {
                let who = if order.by_node { ("node", "cases") } else { who };
                world.by(who, |world| world.case(&order.case, &order.command)).unwrap();
            }
            true
        })
    }

    fn site_of(&self, id: &str) -> Site {
        if self.case(id).holding_office() == HOME.0 { HOME } else { FAR }
    }

    /// Gives a case a command. The paper goes where the command alone would put it in that case.
    fn give(&mut self, id: &str, command: Command) -> bool {
        let (office, clerk) = self.site_of(id);
        let who = if matches!(command, Command::Erase(_)) { ADMIN } else { ("operator", clerk) };
        let (was, mut alone) = (self.case(id).holder(SHARED), self.world.clone());
        let is =
            alone.by(who, |world| world.case(id, &command)).map(|_| alone.cases[id].state.holder(SHARED));
        if !self.run(who, vec![(id.to_owned(), command)]) {
            return false;
        }
        match is.unwrap() {
            Some(is) if Some(&is) != was.as_ref() && !matches!(is, Holder::Case(_)) => {
                (self.holder, self.place, self.is_tracked) = (is, office.into(), true);
            }
            // A case that forgets the paper says nothing about the office in which it lies.
            None if was.is_some_and(|was| !matches!(was, Holder::Case(_))) => {
                if let Some(keeper) = self.keepers().first() {
                    self.place = keeper.holding_office().into();
                }
                let is_known = self.rows().any(|(_, holder)| holder == self.holder);
                self.is_tracked &= is_known;
            }
            _ => {}
        }
        true
    }

    fn step(&mut self, id: &str, step: Step) -> bool {
        self.give(id, Command::Advance { step })
    }

    fn rows(&self) -> impl Iterator<Item = (&Case, Holder)> {
        self.ids.iter().map(|id| self.case(id)).filter_map(|case| Some((case, case.holder(SHARED)?)))
    }

    fn keepers(&self) -> Vec<&Case> {
        self.rows().filter(|(_, holder)| is_held(holder)).map(|(case, _)| case).collect()
    }

    fn take(&mut self, id: &str, act: &Act) {
        let (reason, was_open) = (String::from("причина"), self.case(id).is_open());
        match act.clone() {
            Act::Send => self.send(id),
            Act::ReturnForCorrection => self.step(id, Step::ReturnForCorrection { reason }),
            Act::Decide => self.step(id, result()) && self.step(id, Step::MakeReady { note: String::new() }),
            Act::HandOut { returns_it } => {
                let returned = Vec::from_iter(returns_it.then_some(1));
                let step = Step::Issue { received_by: "Образцов".into(), paper_copy: false };
                let ticks = Some(Ticks { returned, rest_kept: false, rest_awaited: false });
                self.give(id, ledger::Command::Step { step, ticks, needed: String::new() }.into())
            }
            Act::Unclaim if self.case(id).state() == State::ReadyForIssue => {
                self.world.now_ms += 40 * DAY_MS;
                self.step(id, Step::MarkUnclaimed)
            }
            Act::Withdraw => self.step(id, Step::Withdraw { reason }),
            Act::Annul => self.give(id, amend(Action::Annul)),
            Act::Revoke => self.give(id, amend(Action::Revoke { step: 0 })),
            Act::Strike => self.give(id, amend(Action::StrikeDocument { document: 1 })),
            Act::Erase => self.give(id, Command::Erase(erasure::order())),
            Act::Renumber => {
                let edit = DocumentEdit { reference: Some("№ 7".into()), ..DocumentEdit::default() };
                self.give(id, amend(Action::CorrectDocument { document: 1, edit }))
            }
            Act::AddOwnOriginal => self.give(id, original("passport", "")),
            Act::Record(to) => {
                let seen = u32::try_from(self.case(id).ledger().moves.len()).ok();
                self.give(
                    id,
                    ledger::Command::Move { items: vec![SHARED], to, note: reason, seen, twin: 0 }.into(),
                )
            }
            Act::Continue { is_batch } => self.continue_annulled(id, 1 + usize::from(is_batch)),
            Act::Carry => self.carry(id),
            Act::Unclaim => false,
        };
        if matches!(self.holder, Holder::Authority | Holder::Kept) {
            self.served.extend(self.ids.clone());
        }
        self.has_revoked |= *act == Act::Revoke;
        let has_left = was_open && !self.case(id).is_open() && !matches!(act, Act::HandOut { .. });
        if has_left && self.case(id).holder(SHARED) == Some(Holder::Centre) {
            let heir = self.rows().find(|(case, _)| case.is_open() && case.holding_office() == self.place);
            assert_eq!(heir.map(|(case, _)| case.id()), None, "an open case goes without the paper");
        }
        for (case, holder) in
            self.rows().filter(|(case, _)| has_left && !self.has_revoked && case.is_at_authority())
        {
            let must_follow = holder == Holder::Centre && !self.served.contains(case.id());
            let is_inherited =
                case.last_move(SHARED).is_some_and(|last| last.stamp.at_ms == self.world.now_ms);
            assert!(!is_inherited || case.must_follow(SHARED) == must_follow, "must follow: {must_follow}");
        }
    }

    /// Sends a case, which takes the paper along if an ended case has left it in the same office.
    fn send(&mut self, id: &str) -> bool {
        let is_left = self.keepers().iter().any(|keeper| !keeper.is_open());
        let is_here = self.holder == Holder::Centre && self.case(id).holding_office() == self.place;
        if !self.step(id, Step::SendToAuthority { register_number: "1".into() }) {
            return false;
        }
        self.served.remove(id);
        if is_left && self.case(id).holder(SHARED).is_some() && (is_here || self.holder == Holder::Authority)
        {
            assert_eq!(self.case(id).holder(SHARED), Some(Holder::Authority), "an ended case keeps it");
            self.holder = Holder::Authority;
        }
        true
    }

    fn continue_annulled(&mut self, id: &str, size: usize) -> bool {
        let old = self.case(id).clone();
        let Some(row) = old.document_of(SHARED).filter(|_| old.is_annulled() && self.is_tracked) else {
            return false;
        };
        if self.ids.len() + size > CASES_MAX {
            return false;
        }
        let batch = if size > 1 { format!("after-{}", self.world.now_ms) } else { String::new() };
        let drafts = Vec::from_iter((0..size).map(|_| self.draft(&batch, &row.reference)));
        for draft in &drafts {
            let plan = self.case(id).plan_move(self.case(draft), self.world.dated()).unwrap();
            assert!(self.run(("operator", HOME.1), plan));
        }
        let related = Vec::from_iter(drafts.iter().map(|id| self.case(id).clone()));
        let intent =
            Intent { step: Step::Accept, with: drafts[1..].to_vec(), ticks: None, needed: String::new() };
        let accept = related[0].plan_step(intent, &related).unwrap();
        let is_accepted = self.run(("operator", HOME.1), accept);
        assert_eq!(is_accepted, matches!(self.holder, Holder::Centre | Holder::Authority), "accepted");
        self.ids.extend(drafts.into_iter().filter(|_| is_accepted));
        is_accepted
    }

    fn carry(&mut self, id: &str) -> bool {
        let case = self.case(id);
        if self.site_of(id) == FAR || !case.is_open() || case.expect_free_for(Purpose::Office).is_err() {
            return false;
        }
        if case.holder(SHARED) == Some(Holder::Centre) {
            self.place = FAR.0.into();
        }
        self.registers += 1;
        locations::deliver(&mut self.world, (HOME, FAR), &format!("{}:{}", HOME.0, self.registers), id);
        true
    }

    fn check(&self) {
        let keepers = self.keepers();
        let expected = usize::from(is_held(&self.holder) && self.is_tracked);
        assert_eq!(keepers.len(), expected, "the cases that account for a paper with {:?}", self.holder);
        for keeper in &keepers {
            assert_eq!(keeper.holder(SHARED).as_ref(), Some(&self.holder));
            assert!(self.holder != Holder::Centre || keeper.holding_office() == self.place, "another office");
        }
        for (_, holder) in self.rows().filter(|(case, _)| case.is_open()) {
            match keepers.first() {
                Some(keeper) => assert!(is_held(&holder) || holder == Holder::Case(keeper.id().into())),
                None if self.is_tracked => assert_eq!(holder, self.holder),
                None => assert!(!matches!(holder, Holder::Case(_)), "a reference leads nowhere"),
            }
        }
        for case in self.ids.iter().map(|id| self.case(id)).filter(|case| case.exists()) {
            let moves = case.ledger().moves.iter().filter(|one| !one.items.contains(&SHARED));
            for one in moves {
                assert!(!matches!(one.to, Holder::Case(_)) && one.note.is_empty(), "an own paper: {one:?}");
            }
        }
    }
}

#[test]
fn a_revoked_sending_has_not_shown_the_paper_to_the_authority() {
    let mut office = Office::new(4, true);
    let [keeper, mistaken, last, sent] = <[String; 4]>::try_from(office.ids.clone()).unwrap();
    office.take(&sent, &Act::Send);
    office.take(&keeper, &Act::Withdraw);
    let is_heir = office.case(&mistaken).holder(SHARED) == Some(Holder::Centre);
    let (mistaken, last) = if is_heir { (mistaken, last) } else { (last, mistaken) };
    for act in [Act::Send, Act::Revoke, Act::Withdraw] {
        office.take(&mistaken, &act);
    }
    office.take(&last, &Act::Withdraw);
    assert_eq!(office.case(&sent).holder(SHARED), Some(Holder::Centre));
    assert!(office.case(&sent).must_follow(SHARED));
}

#[test]
fn a_corrected_number_reaches_a_case_that_the_clerk_cannot_work_on() {
    let mut office = Office::new(2, true);
    let [home, far] = <[String; 2]>::try_from(office.ids.clone()).unwrap();
    assert!(office.carry(&far));
    office.take(&far, &Act::Renumber);
    for id in [far, home] {
        assert_eq!(office.case(&id).document_of(SHARED).unwrap().reference, "№ 7");
    }
}

#[test]
fn a_row_that_becomes_another_paper_keeps_its_number_to_itself() {
    let mut office = Office::new(2, true);
    let [first, second] = <[String; 2]>::try_from(office.ids.clone()).unwrap();
    let edit =
        DocumentEdit { kind: Some("other".into()), reference: Some("№ 7".into()), ..Default::default() };
    assert!(office.give(&second, amend(Action::CorrectDocument { document: 1, edit })));
    assert_eq!(office.case(&first).document_of(SHARED).unwrap().reference, "");
}

proptest! {
    #[test]
    fn every_case_agrees_on_where_a_shared_original_is(
        size in 1..=3_usize,
        is_joint: bool,
        acts in prop::collection::vec((0..CASES_MAX, act()), 0..24),
    ) {
        let mut office = Office::new(size, is_joint);
        office.check();
        for (n, act) in acts {
            let id = office.ids[n % office.ids.len()].clone();
            office.take(&id, &act);
            office.check();
        }
    }
}
