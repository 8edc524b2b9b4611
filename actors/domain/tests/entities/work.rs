//! Tests assignment by a head, comments, and the rows of work lists.

use crate::entities::{
    replay_cases::{ADMIN, AUTHORITY, PORTAL, case, open, step},
    services::{refused, returned, world_with},
    world::World,
};
use okno_domain::{
    case::{Command, Reply, Step, work},
    catalogue::Term,
    directory::{self, Absence, Person, Role},
    entity::Refusal,
    erasure::{Ground, Order},
    rows::{self, KeyDay, Table, WorkFacts},
    time::{DAY_MS, local_date},
};

/// Returns an office with the head `gleb` and the officers `anna`, `boris` and `vera`, and one of anna's cases. Today
/// boris substitutes for vera.
fn team() -> (World, String) {
    let mut world = world_with("", |service| service.details.transfer = Some(Term::working(1)));
    let today = local_date(world.now_ms, 420);
    world.by(ADMIN, |world| {
        for (id, role) in [("gleb", Role::Head), ("boris", Role::Officer), ("vera", Role::Officer)] {
            let (name, offices) = (format!("Примеров {id}"), vec!["tikhaya".into()]);
            let person = Person { id: id.into(), name, role, offices, position: Default::default() };
            world.directory(&directory::Command::PutPerson(person)).unwrap();
        }
        let absence = Absence { first_day: today, last_day: today, substitute: "boris".into() };
        world.directory(&directory::Command::PutAbsence { person: "vera".into(), absence }).unwrap();
    });
    let id = open(&mut world);
    (world, id)
}

fn give(world: &mut World, by: &str, id: &str, command: work::Command) -> Result<Reply, Refusal> {
    world.by(("operator", by), |world| world.case(id, &Command::Work(Box::new(command))))
}

fn assign(officer: &str, expected: &str) -> work::Command {
    work::Command::Assign { officer: officer.into(), expected: Some(expected.into()), even_if_absent: false }
}

fn comment(text: &str, addressee: &str) -> work::Command {
    work::Command::Comment { text: text.into(), addressee: addressee.into() }
}

fn keys(world: &World, id: &str, table: Table) -> Vec<Vec<u8>> {
    world.cases[id]
        .rows()
        .into_values()
        .flatten()
        .filter(|row| row.table == table)
        .map(|row| row.key)
        .collect()
}

#[test]
fn the_second_of_two_assignments_is_told_who_has_the_case() {
    let (mut world, id) = team();
    assert_eq!(refused(give(&mut world, "anna", &id, assign("boris", "anna"))), "ACCESS_DENIED");
    assert_eq!(refused(give(&mut world, "gleb", &id, assign("nobody", "anna"))), "COLLEAGUE_UNKNOWN");
    give(&mut world, "gleb", &id, assign("boris", "anna")).unwrap();
    let late = give(&mut world, "gleb", &id, assign("gleb", "anna")).unwrap_err();
    assert!(late.reason == "ASSIGNMENT_CHANGED" && late.text_ru.ends_with("Примеров boris"), "{late:?}");
    // Two heads who choose the same officer do not conflict.
    give(&mut world, "gleb", &id, assign("boris", "anna")).unwrap();
    assert_eq!(
        (case(&world, &id).officer_id(), world.queues["tikhaya"].state.load_of("boris")),
        ("boris", 1)
    );
    step(&mut world, &id, Step::Withdraw { reason: "передумал".into() });
    assert_eq!(world.queues["tikhaya"].state.load_of("boris"), 0);
    assert_eq!(refused(give(&mut world, "gleb", &id, assign("anna", "boris"))), "CASE_CLOSED");
}

#[test]
fn an_absent_officer_gets_a_case_only_on_purpose() {
    let (mut world, id) = team();
    assert_eq!(refused(give(&mut world, "gleb", &id, assign("vera", "anna"))), "OFFICER_ABSENT");
    let on_purpose = work::Command::Assign { officer: "vera".into(), expected: None, even_if_absent: true };
    give(&mut world, "gleb", &id, on_purpose).unwrap();
    assert_eq!(case(&world, &id).officer_id(), "vera");
}

#[test]
fn a_comment_is_unread_until_its_addressee_or_todays_substitute_marks_it() {
    let (mut world, id) = team();
    for addressee in ["vera", "vera", ""] {
        give(&mut world, "anna", &id, comment("Позвоните заявителю", addressee)).unwrap();
    }
    let read = |comment| work::Command::MarkRead { comment };
    assert_eq!(keys(&world, &id, Table::CommentUnread).len(), 2);
    assert_eq!(refused(give(&mut world, "gleb", &id, read(1))), "ACCESS_DENIED");
    give(&mut world, "boris", &id, read(1)).unwrap();
    world.advance_to(world.now_ms + DAY_MS);
    assert_eq!(refused(give(&mut world, "boris", &id, read(2))), "ACCESS_DENIED");
    give(&mut world, "vera", &id, read(2)).unwrap();
    assert_eq!(keys(&world, &id, Table::CommentUnread).len(), 0);
}

#[test]
fn comments_are_limited_and_are_erased_with_the_case() {
    let (mut world, id) = team();
    let longest = "я".repeat(work::COMMENT_CHARS_MAX);
    assert_eq!(refused(give(&mut world, "anna", &id, comment(" \n", ""))), "FIELD_INVALID");
    assert_eq!(refused(give(&mut world, "anna", &id, comment(&format!("{longest}я"), ""))), "FIELD_TOO_LONG");
    assert_eq!(refused(give(&mut world, "anna", &id, comment("Пример", "nobody"))), "COLLEAGUE_UNKNOWN");
    let outside = Command::Work(Box::new(comment("Пример", "")));
    assert_eq!(refused(world.by(PORTAL, |world| world.case(&id, &outside))), "ACCESS_DENIED");
    for _ in 0..work::COMMENTS_MAX {
        give(&mut world, "anna", &id, comment(&longest, "boris")).unwrap();
    }
    assert_eq!(refused(give(&mut world, "anna", &id, comment("Пример", ""))), "CASE_LIMIT");
    let order = Box::new(Order { open: true, ..Order::new(Ground::Request, "act-1", "обращение") });
    world.by(ADMIN, |world| world.case(&id, &Command::Erase(order))).unwrap();
    assert_eq!(case(&world, &id).comments().len(), 0);
    assert!(
        keys(&world, &id, Table::CommentUnread).is_empty()
            && keys(&world, &id, Table::CaseForWork).is_empty()
    );
}

#[test]
fn the_day_for_passing_a_case_on_is_indexed_while_it_is_awaited() {
    let (mut world, id) = team();
    let indexed = |world: &World| {
        let prefix = rows::case_by_state_prefix(case(world, &id).state(), Some("tikhaya"));
        let keys = keys(world, &id, Table::CaseForWork);
        WorkFacts::parse(keys[0].strip_prefix(prefix.as_slice()).unwrap()).unwrap().transfer
    };
    assert_eq!(indexed(&world), KeyDay::of(None));
    step(&mut world, &id, Step::Accept);
    assert_eq!(indexed(&world), KeyDay::of("2026-03-03".parse().ok()));
    step(&mut world, &id, Step::SendToAuthority { register_number: String::new() });
    assert_eq!(indexed(&world), KeyDay::of(None));
    world.advance_to(world.now_ms + 2 * DAY_MS);
    world.by(AUTHORITY, |world| step(world, &id, returned()));
    assert_eq!(indexed(&world), KeyDay::of("2026-03-05".parse().ok()));
}

#[test]
fn the_last_day_of_a_procedure_goes_to_its_officer_and_a_missed_one_to_the_head() {
    let (mut world, id) = team();
    world.level = okno_domain::level::RULES;
    let told = |world: &mut World, days: i64| {
        let known = case(world, &id).comments().len();
        world.advance_to(world.now_ms + days * DAY_MS);
        Vec::from_iter(
            case(world, &id).comments().skip(known).map(|one| format!("{}: {}", one.addressee, one.text)),
        )
    };
    step(&mut world, &id, Step::Accept);
    assert_eq!(told(&mut world, 1), ["anna: 03.03.2026 — последний день передачи в ведомство"]);
    assert_eq!(told(&mut world, 1), ["gleb: Нарушен срок передачи в ведомство: он истёк 03.03.2026"]);
    let addressee = okno_domain::case::Addressee::Officer("boris".into());
    step(
        &mut world,
        &id,
        Step::RequestInternal { addressee, subject: "Проверьте".into(), term: Term::working(1) },
    );
    step(&mut world, &id, Step::RequestInteragency { authority: "Архив".into(), subject: "Справка".into() });
    assert_eq!(told(&mut world, 1), ["boris: 05.03.2026 — последний день ответа на запрос № 1"]);
    step(&mut world, &id, Step::InteragencyAnswered { request: 1, answer: "Верно".into() });
    assert_eq!(
        told(&mut world, 30),
        [
            "anna: 12.03.2026 — последний день ответа на запрос № 2",
            "gleb: Нарушен срок ответа на запрос № 2: он истёк 12.03.2026"
        ]
    );
}
