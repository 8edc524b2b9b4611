//! Tests that a choice of notices which nobody has made again does not undo a withdrawal of consent.

use crate::entities::{
    laws::person,
    originals::Stored,
    privacy,
    replay_cases::open,
    world::{Partition, World},
};
use okno_domain::{
    case::{Command, Opening, Step, ledger::rehearsal::Rehearsal, notices::Addresses},
    entity::{EntityRef, Kind},
    level,
    people::{Applicant, AuthorisedRepresentative, Contact, PersonName, PowerOfAttorney},
    privacy::request::RequestKind,
    time::MINUTE_MS,
};
use uuid::Uuid;

const EMAIL: &str = "anna@example.test";

fn choose() -> Command {
    Command::ChooseNotices(Box::new(Addresses { email: EMAIL.into(), ..Addresses::default() }))
}

fn withdraw_consent(world: &mut World, case: &str) {
    let own = world.origin.clone();
    world.advance_to(world.now_ms + MINUTE_MS);
    privacy::register(world, "withdrawal", RequestKind::ConsentWithdrawal, privacy::case_ref(case));
    world.advance_to(world.now_ms + MINUTE_MS);
    world.origin = own;
}

/// Returns an applicant whose representative owns the address.
fn represented() -> Applicant {
    Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
        name: PersonName {
            last_name: "Заступникова".into(),
            first_name: "Анна".into(),
            ..PersonName::default()
        },
        snils: "087-654-303 00".into(),
        identity: None,
        authority: PowerOfAttorney { number: "1".into(), ..PowerOfAttorney::default() },
        contact: Contact { email: EMAIL.into(), ..Contact::default() },
        principal: Box::new(person()),
        basis: Default::default(),
        role: String::new(),
    })
}

#[test]
fn notices_pass_on_within_a_batch_unless_the_applicant_has_withdrawn_consent_in_either_case() {
    for applicant in [person(), represented()] {
        for withdrawn_in in [None, Some(0), Some(1)] {
            let mut world = World::with_office();
            world.level = level::DELIVERIES;
            let mut opening = Opening::new("tikhaya", "paper", [applicant.clone()]);
            opening.details.batch = "batch".into();
            let ids = [(); 2].map(|()| {
                let (id, opened) = world.open(&opening.clone().into());
                opened.unwrap();
                world.case(&id, &Command::Advance { step: Step::Accept }).unwrap();
                id
            });
            world.case(&ids[0], &choose()).unwrap();
            if let Some(at) = withdrawn_in {
                withdraw_consent(&mut world, &ids[at]);
            }

            let end = Command::Advance { step: Step::Withdraw { reason: "передумал".into() } };
            let this = EntityRef { kind: Kind::Case, id: String::new() };
            let context = world.context(&this, Uuid::nil(), &world.directory.state);
            let plan = vec![(ids[0].clone(), end)];
            let Ok(orders) = Rehearsal::new(&Stored(&world), &context, &|_| false, false).complete(plan)
            else {
                panic!("the withdrawal of the application is refused")
            };
            let passes = orders.iter().any(|order| order.case == ids[1] && order.command == choose());
            assert_eq!(passes, withdrawn_in.is_none(), "{withdrawn_in:?} {applicant:?}");
        }
    }
}

#[test]
fn an_offline_choice_is_a_new_consent_only_if_the_office_knew_of_the_withdrawal() {
    for knew in [true, false] {
        let mut world = World::with_server();
        world.level = level::DELIVERIES;
        let id = open(&mut world);
        if knew {
            withdraw_consent(&mut world, &id);
        }
        let mut apart = Partition::of(world);
        if !knew {
            withdraw_consent(&mut apart.cluster, &id);
        }
        apart.wait(10 * MINUTE_MS);
        apart.office.case(&id, &choose()).unwrap();
        assert_eq!(apart.conflicts().len(), usize::from(!knew));
        let case = &apart.cluster.cases[&id].state;
        assert_eq!(case.choice().is_some_and(|choice| case.silenced(choice).is_empty()), knew);
    }
}
