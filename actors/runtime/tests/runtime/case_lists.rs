//! Tests the case lists by name, telephone and officer: ordering, pagination, and cases that predate these
//! indexes.

use crate::{
    node::Node,
    world::{World, admin, anna, settings},
};
use okno_domain::{
    case::{Command, Opening, Step},
    catalogue::{self, Holiday},
    entity::{EntityRef, Kind, Principal},
    ids, level,
    people::{Applicant, AuthorisedRepresentative, Contact, NameQuery, Person, PersonName, PowerOfAttorney},
    registry::AnyCommand,
};
use okno_runtime::{CallResult, CaseFilter, SystemResult};
use okno_storage::commit::SystemOp;
use std::{collections::BTreeSet, sync::Arc};

const PHONE: &str = "+7 900 000-00-01";

fn person(name: &str) -> Applicant {
    let mut words = name.split(' ').map(str::to_owned);
    let mut word = || words.next().unwrap_or_default();
    let name = PersonName { last_name: word(), first_name: word(), middle_name: word() };
    let contact = Contact { phone: PHONE.into(), ..Contact::default() };
    Applicant::Person(Person { name, snils: "112-233-445 95".into(), contact, ..Person::default() })
}

async fn open(world: &World, applicants: Vec<Applicant>) -> String {
    world.log.pass_ms(1_000);
    let request = world.request();
    let target = EntityRef { kind: Kind::Case, id: ids::case_id(&anna(), request) };
    let command = AnyCommand::Case(Opening::new("tikhaya", "paper", applicants).into());
    match world.runtime.gateway.call(world.call_with(&anna(), &target, command, request)).await {
        CallResult::Done { .. } => target.id,
        other => panic!("{other:?}"),
    }
}

async fn give(world: &World, by: &Principal, id: &str, command: Command) {
    let target = EntityRef { kind: Kind::Case, id: id.to_owned() };
    world.done(by, &target, AnyCommand::Case(command)).await;
}

fn by_name(text: &str) -> CaseFilter {
    CaseFilter::Name { office: "tikhaya".into(), name: NameQuery::parse(text).expect("letters") }
}

fn by_phone() -> CaseFilter {
    CaseFilter::Phone { office: "tikhaya".into(), phone: "9000000001".into() }
}

fn by_officer(officer: &str) -> CaseFilter {
    CaseFilter::Officer(officer.into())
}

/// Returns the ids of all cases that match a filter, reading pages of `size`.
fn found(world: &World, filter: &CaseFilter, size: usize) -> Vec<String> {
    let (mut found, mut after) = (Vec::new(), None);
    loop {
        let page = world.runtime.query.list_cases(filter, after.as_ref(), size).expect("readable");
        assert!(!page.cursor_lost && page.cases.len() <= size);
        found.extend(page.cases.into_iter().map(|read| read.value.id().to_owned()));
        after = page.next;
        let Some(place) = &after else { return found };
        let spelled = String::from_utf8_lossy(&place.key).into_owned() + &place.entity;
        let personal = matches!(filter, CaseFilter::Name { .. } | CaseFilter::Phone { .. });
        assert!(!personal || (place.key.len() == 2 && !spelled.contains("ОБРАЗЦ")), "{spelled}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cases_are_found_by_name_telephone_and_officer() {
    let world = World::new();
    world.seed().await;
    let anna_one = open(&world, vec![person("Образцова Анна Петровна")]).await;
    let pyotr = open(&world, vec![person("Образцов Пётр")]).await;
    let anna_two = open(&world, vec![person("Образцова Анна Петровна")]).await;
    // A mother applies for her son. Either name finds the case, and it is listed once.
    let mother = AuthorisedRepresentative {
        name: PersonName {
            last_name: "Образцова".into(),
            first_name: "Вера".into(),
            ..PersonName::default()
        },
        snils: "112-233-445 95".into(),
        identity: None,
        authority: PowerOfAttorney { number: "1".into(), ..PowerOfAttorney::default() },
        contact: Contact { phone: PHONE.into(), ..Contact::default() },
        principal: Box::new(person("Образцов Яков")),
        basis: Default::default(),
        role: String::new(),
    };
    let family =
        open(&world, vec![Applicant::AuthorisedRepresentative(mother), person("Образцова Ольга")]).await;
    let stranger = open(&world, vec![person("Примеров Иван")]).await;
    for size in [1, 2, 3, 50] {
        let all = [&pyotr, &family, &anna_two, &anna_one].map(String::clone);
        assert_eq!(found(&world, &by_name("обр"), size), all, "by name, the newest first for each");
        assert_eq!(found(&world, &by_name("oбрaзцова ан"), size), [anna_two.clone(), anna_one.clone()]);
        assert_eq!(found(&world, &by_name("образцова оль"), size), std::slice::from_ref(&family));
        let newest = [&stranger, &family, &anna_two, &pyotr, &anna_one].map(String::clone);
        assert_eq!(found(&world, &by_phone(), size), newest);
        let oldest = [&anna_one, &pyotr, &anna_two, &family, &stranger].map(String::clone);
        assert_eq!(found(&world, &by_officer("anna"), size), oldest);
    }
    assert_eq!(found(&world, &by_name("никто"), 3), Vec::<String>::new());
    let elsewhere =
        CaseFilter::Name { office: "tikhay".into(), name: NameQuery::parse("обр").expect("letters") };
    assert_eq!(found(&world, &elsewhere, 3), Vec::<String>::new());

    // A correction moves the case in its lists, which invalidates a cursor that pointed to it.
    let first = world.runtime.query.list_cases(&by_name("обр"), None, 1).expect("readable");
    let applicants = vec![Arc::new(person("Правильный Пётр"))];
    give(
        &world,
        &anna(),
        &pyotr,
        Command::CorrectApplicants {
            applicants,
            reason: String::new(),
            refilled: None,
            ids: Vec::new(),
            clears_contacts: false,
        },
    )
    .await;
    let next = world.runtime.query.list_cases(&by_name("обр"), first.next.as_ref(), 1).expect("readable");
    assert!(next.cursor_lost && next.cases.is_empty());
    assert_eq!(found(&world, &by_name("прав"), 1), std::slice::from_ref(&pyotr));
    assert!(!found(&world, &by_name("обр"), 1).contains(&pyotr));

    give(&world, &anna(), &pyotr, Command::Advance { step: Step::Withdraw { reason: "x".into() } }).await;
    assert!(!found(&world, &by_officer("anna"), 2).contains(&pyotr), "it is closed");
    assert_eq!(found(&world, &by_name("прав"), 1), [pyotr], "and still found");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cases_are_found_by_any_part_of_a_name() {
    // Only the second level has the index of fragments.
    for level in [level::OFFICES, level::LEDGERS] {
        search_by_parts(level).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mistyped_name_gets_suggestions_of_its_own_office() {
    let world = World::on(Node::start_at(level::LEDGERS), settings(1));
    world.seed().await;
    for name in ["Опечаткина Наталия", "Образцова Анна", "Образцов Пётр", "Абразцова Анна"]
    {
        open(&world, vec![person(name)]).await;
    }
    let similar = |office, text| {
        world.runtime.query.snapshot().unwrap().similar_names(office, text).unwrap().join(", ")
    };
    for (typed, expected) in [
        ("Опичаткина", "ОПЕЧАТКИНА"),
        ("Апечаткина", "ОПЕЧАТКИНА"),
        ("Опечакина", "ОПЕЧАТКИНА"),
        ("Опеччаткина", "ОПЕЧАТКИНА"),
        ("Опеачткина", "ОПЕЧАТКИНА"),
        ("Jgtxfnrbyf Yfnfkmz", "ОПЕЧАТКИНА НАТАЛИЯ"),
        ("Opechatkina", "ОПЕЧАТКИНА"),
        ("Наталья Опичаткина", "ОПЕЧАТКИНА НАТАЛИЯ"),
        ("Опичаткина Н Ю", "ОПЕЧАТКИНА Н Ю"),
        ("J,hfpwjd G`nh", "ОБРАЗЦОВ ПЕТР"),
        ("Убразцова Анна", "АБРАЗЦОВА АННА, ОБРАЗЦОВА АННА"),
        ("Опечаткина Вера", ""),
        ("Апичаткина", ""),
        ("Опи", ""),
    ] {
        assert_eq!(similar("tikhaya", typed), expected, "{typed}");
    }
    assert_eq!(similar("tikhay", "Опичаткина"), "");
    world.stop().await;
}

async fn search_by_parts(level: u32) {
    let world = World::on(Node::start_at(level), settings(1));
    world.seed().await;
    let double = open(&world, vec![person("Пробина-Примерова Алёна"), person("Яшина-Примерова Вера")]).await;
    let plain = open(&world, vec![person("Примерова Анна"), person("Авдеева-Примерова Ольга")]).await;
    let other = open(&world, vec![person("Образцова-Примерова Анна")]).await;
    let inside = open(&world, vec![person("Непримерова Анна")]).await;
    let single = open(&world, vec![person(" Примеркумар")]).await;
    assert_eq!(
        world.runtime.query.world().directory.cases_level() >= level::LEDGERS,
        level == level::LEDGERS
    );
    for size in [1, 2, 50] {
        let any = |text: &str| {
            let name = NameQuery::parse(text).expect("letters").in_any_part();
            found(&world, &CaseFilter::Name { office: "tikhaya".into(), name }, size)
        };
        assert_eq!(
            any("Примерова"),
            [&plain, &inside, &other, &double].map(String::clone),
            "last names come first"
        );
        assert_eq!(any("алена примерова"), std::slice::from_ref(&double));
        assert_eq!(any("примеркумар"), std::slice::from_ref(&single));
        assert_eq!(any("кумар"), std::slice::from_ref(&single));
        for part in ["ума", "мар", "римеркума", "имеркумар"] {
            assert_eq!(any(part), std::slice::from_ref(&single), "{part}");
        }
        assert_eq!(any("ва"), Vec::<String>::new());
    }
    world.stop().await;
}

/// Cases opened by the previous release have no such index rows until a node brings them up to date.
#[tokio::test(flavor = "multi_thread")]
async fn older_cases_get_their_rows() {
    let world = World::on(Node::start_at(level::BASE), settings(1));
    world.seed().await;
    let mut cases = Vec::new();
    for _ in 0..3 {
        cases.push(open(&world, vec![person("Образцов Пётр")]).await);
    }
    let raised = world.system(&admin(), SystemOp::Level { level: level::NUMBERS }).await;
    assert!(matches!(raised, SystemResult::Done { .. }), "{raised:?}");
    // Adding a document does not mark the case as indexed.
    let document = crate::world::document("пример");
    world.done(&anna(), &EntityRef { kind: Kind::Case, id: cases[0].clone() }, document).await;
    let newest: Vec<_> = cases.iter().rev().cloned().collect();
    assert_eq!(found(&world, &by_name("обр"), 2), Vec::<String>::new());

    let mut outdated = Vec::new();
    let mut place = None;
    loop {
        let (some, next) = world.runtime.query.outdated_cases(place.as_ref(), 2).expect("readable");
        outdated.extend(some);
        place = next;
        if place.is_none() {
            break;
        }
    }
    assert_eq!(outdated, cases);
    let node = Principal { kind: "node".into(), id: "1".into() };
    for id in &outdated {
        give(&world, &node, id, Command::BringUpToDate).await;
    }
    assert_eq!(found(&world, &by_name("обр"), 2), newest);
    assert_eq!(found(&world, &by_phone(), 2), newest);
    assert_eq!(found(&world, &by_officer("anna"), 2), cases);
    // The case numbers arrive by message. After that no case is outdated.
    let missing = || {
        let (some, _) = world.runtime.query.outdated_cases(None, 10).expect("readable");
        some.is_empty().then_some(())
    };
    crate::world::eventually("every case has its number", missing).await;
    world.stop().await;
}

/// A new calendar makes the due day of open cases a holiday. A node finds those cases and has their deadlines
/// recomputed, and the list by deadline reflects that.
#[tokio::test(flavor = "multi_thread")]
async fn deadlines_are_recalculated_when_the_calendar_changes() {
    let world = World::new();
    world.seed().await;
    let mut cases = BTreeSet::new();
    for _ in 0..5 {
        let case = open(&world, vec![person("Образцов Пётр")]).await;
        give(&world, &anna(), &case, Command::Advance { step: Step::Accept }).await;
        cases.insert(case);
    }
    let draft = open(&world, vec![person("Образцов Пётр")]).await;
    let miscounted = || {
        let (mut miscounted, mut place) = (BTreeSet::new(), None);
        loop {
            let (some, next) = world.runtime.query.miscounted_cases(place.as_ref(), 2).expect("readable");
            miscounted.extend(some);
            place = next;
            if place.is_none() {
                return miscounted;
            }
        }
    };
    let due = |case: &str| {
        let case = world.runtime.query.case(case).expect("readable").expect("it is there").value;
        case.head().due.as_ref().expect("accepted").deadlines.ready.date
    };
    let on = |day| found(&world, &CaseFilter::Deadline { from: day, to: day, office: None }, 2);
    assert_eq!(miscounted(), BTreeSet::new(), "they were counted by this calendar");
    let first = cases.first().expect("five");
    let before = due(first);
    assert_eq!(on(before).len(), 5);

    let present = Arc::clone(&world.runtime.query.world().catalogue);
    let mut calendar = present.calendar(before.year(), "").expect("loaded").clone();
    calendar.holidays.push(Holiday { date: before, name: "праздник".into() });
    let load = catalogue::Load { calendars: vec![Arc::new(calendar)], ..catalogue::Load::default() };
    let region = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.into() };
    world.done(&admin(), &region, AnyCommand::Catalogue(catalogue::Command::Load(load))).await;
    assert_eq!(miscounted(), cases);
    let node = Principal { kind: "node".into(), id: "1".into() };
    for case in &cases {
        give(&world, &node, case, Command::Recount).await;
    }
    assert_eq!(miscounted(), BTreeSet::new());
    assert!(due(first) > before && on(before).is_empty());
    assert_eq!(on(due(first)).into_iter().collect::<BTreeSet<_>>(), cases);
    assert!(!cases.contains(&draft));

    // The node's completion marker is stored beside the catalogue and does not change its version.
    let now = world.runtime.query.world();
    let basis = now.catalogue.deadline_basis(&now.directory);
    assert_eq!(now.catalogue.recounted_basis(), None);
    world.done(&node, &region, AnyCommand::Catalogue(catalogue::Command::DaysCounted(basis))).await;
    let updated = Arc::clone(&world.runtime.query.world().catalogue);
    assert_eq!((updated.recounted_basis(), updated.version()), (Some(basis), now.catalogue.version()));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn open_internal_requests_are_listed_by_their_due_day() {
    let world = World::new();
    world.seed().await;
    let mut cases = Vec::new();
    for days in [9, 2, 5] {
        let id = open(&world, vec![person("Образцов Пётр")]).await;
        let (addressee, term) = (okno_domain::case::Addressee::Head, catalogue::Term::working(days));
        for step in [Step::Accept, Step::RequestInternal { addressee, subject: "Проверьте".into(), term }]
        {
            give(&world, &anna(), &id, Command::Advance { step }).await;
        }
        cases.push(id);
    }
    let listed = |office: &str| {
        let found = world.runtime.query.snapshot().and_then(|view| view.internal_requests(office, 10));
        Vec::from_iter(found.expect("readable").into_iter().map(|(case, _)| case.id().to_owned()))
    };
    assert_eq!(listed("tikhaya"), [1, 2, 0].map(|at| cases[at].clone()));
    assert_eq!(listed("tikhay"), Vec::<String>::new());
    let step = Step::Withdraw { reason: String::new() };
    give(&world, &anna(), &cases[1], Command::Advance { step }).await;
    assert_eq!(listed("tikhaya"), [2, 0].map(|at| cases[at].clone()));
    world.stop().await;
}
