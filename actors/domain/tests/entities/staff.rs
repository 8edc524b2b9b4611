//! Tests the absences of staff, the details of offices, and the roles that work beyond one office.

use crate::entities::{
    laws::person,
    services::{advance, publish, world_with},
    world::{World, origin},
};
use jiff::civil::date;
use okno_domain::{
    case::{self, Opening, State, Step, authority::AuthorityAction},
    catalogue::Route,
    directory::{Absence, Command, Office, OfficeDetails, Person, Position, Role},
    entity::Refusal,
    people::{self, Applicant, PersonName},
    queue,
    time::DAY_MS,
};

/// Returns the reason of a refusal, or an empty string for success.
fn reason<T>(result: Result<T, Refusal>) -> String {
    result.err().map(|refusal| refusal.reason).unwrap_or_default()
}

fn by<'a>(world: &'a mut World, id: &str) -> &'a mut World {
    world.origin = origin(if id == "root" { "admin" } else { "operator" }, id, "");
    world
}

fn hire(
    world: &mut World,
    id: &str,
    role: Role,
    office: &str,
    (authority, department): (&str, &str),
) -> String {
    let position =
        Position { post: String::new(), authority: authority.into(), department: department.into() };
    let person =
        Person {
            id: id.into(), name: "Примеров".into(), role, offices: vec![office.into()], position
        };
    reason(by(world, "root").directory(&Command::PutPerson(person)))
}

/// Returns a region on 2 March 2026, whose service goes to the department «Отдел учёта».
fn region() -> World {
    let mut world = world_with("", |service| service.details.department = "Отдел учёта".into());
    by(&mut world, "root").put_office("rechnaya", &[]);
    for (id, role, office) in [
        ("boris", Role::Officer, "tikhaya"),
        ("head", Role::Head, "tikhaya"),
        ("other-head", Role::Head, "rechnaya"),
        ("director", Role::Director, "tikhaya"),
        ("courier", Role::Courier, "tikhaya"),
        ("calls", Role::CallOperator, "tikhaya"),
    ] {
        assert_eq!(hire(&mut world, id, role, office, ("", "")), "");
    }
    assert_eq!(hire(&mut world, "inspector", Role::Authority, "tikhaya", ("bureau", "отдел  учета")), "");
    world
}

fn absent(world: &mut World, id: &str, (first, last): (i8, i8), substitute: &str) -> String {
    let absence = Absence {
        first_day: date(2026, 3, first),
        last_day: date(2026, 3, last),
        substitute: substitute.into(),
    };
    reason(world.directory(&Command::PutAbsence { person: id.into(), absence }))
}

fn open(world: &mut World) -> String {
    let (id, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
    opened.unwrap();
    id
}

fn send(world: &mut World, id: &str) {
    advance(by(world, "anna"), id, Step::SendToAuthority { register_number: "7".into() }).unwrap();
}

fn act(world: &mut World, who: &str, id: &str, action: AuthorityAction) -> String {
    reason(by(world, who).case(id, &case::Command::Authority(Box::new(action))))
}

#[test]
fn only_the_own_head_or_an_administrator_enters_an_absence() {
    let mut world = region();
    for who in ["anna", "other-head", "director", "courier", "calls", "inspector"] {
        assert_eq!(absent(by(&mut world, who), "anna", (2, 6), ""), "ACCESS_DENIED", "{who}");
    }
    for who in ["head", "root"] {
        assert_eq!(absent(by(&mut world, who), "anna", (2, 6), ""), "", "{who}");
    }
}

#[test]
fn an_absence_has_possible_dates_and_a_substitute_who_is_there() {
    let mut world = region();
    by(&mut world, "head");
    for (who, days, substitute, expected) in [
        ("anna", (6, 3), "", "ABSENCE_DATES"),
        ("anna", (1, 1), "", "ABSENCE_DATES"),
        ("courier", (2, 6), "", "ABSENCE_ROLE"),
        ("anna", (2, 6), "anna", "SUBSTITUTE_UNFIT"),
        ("anna", (2, 6), "courier", "SUBSTITUTE_UNFIT"),
        ("anna", (2, 6), "other-head", "SUBSTITUTE_UNFIT"),
        ("anna", (2, 6), "boris", ""),
        ("anna", (6, 9), "", "ABSENCE_OVERLAPS"),
        ("anna", (2, 9), "boris", ""),
        ("head", (9, 12), "anna", "SUBSTITUTE_ABSENT"),
    ] {
        assert_eq!(absent(&mut world, who, days, substitute), expected, "{who} {days:?} {substitute}");
    }
    let covered =
        |world: &World, day| world.directory.state.substituted_by("boris", date(2026, 3, day)).count();
    assert_eq!([1, 2, 9, 10].map(|day| covered(&world, day)), [0, 1, 1, 0]);
    by(&mut world, "root").directory(&Command::RemovePerson { id: "boris".into() }).unwrap();
    assert_eq!((covered(&world, 2), world.directory.state.absences("anna").len()), (0, 1));
    world.directory(&Command::RemovePerson { id: "anna".into() }).unwrap();
    assert!(world.directory.state.absences("anna").is_empty());
}

#[test]
fn the_automatic_assignment_skips_the_absent() {
    let mut world = region();
    assert_eq!(absent(by(&mut world, "head"), "anna", (2, 2), ""), "");
    let next_officer = |world: &mut World| {
        world.origin = origin("portal", "region", "");
        let id = open(world);
        world.cases[&id].state.officer_id().to_owned()
    };
    assert_eq!([next_officer(&mut world), next_officer(&mut world)], ["boris", "boris"]);
    world.advance_to(world.now_ms + DAY_MS);
    assert_eq!(next_officer(&mut world), "anna");
}

#[test]
fn an_authority_that_names_no_recipient_has_issued_to_every_party() {
    let mut world = region();
    world.level = okno_domain::level::DELIVERIES;
    publish(&mut world, "", |service| service.details.route = Route::IssuedByAuthority);
    let name =
        PersonName {
            last_name: "Пробная".into(), first_name: "Анна".into(), middle_name: String::new()
        };
    let second =
        Applicant::Person(people::Person { name, snils: "999-000-001 15".into(), ..Default::default() });
    let (id, opened) =
        by(&mut world, "anna").open(&Opening::new("tikhaya", "paper", [person(), second]).into());
    opened.unwrap();
    advance(&mut world, &id, Step::Accept).unwrap();
    send(&mut world, &id);
    assert_eq!(act(&mut world, "inspector", &id, AuthorityAction::Result { reference: "№ 1".into() }), "");
    assert_eq!(act(&mut world, "inspector", &id, AuthorityAction::Issue { received_by: String::new() }), "");
    let received_by = "Образцов Пётр Примерович, Пробная Анна".into();
    assert_eq!(
        world.cases[&id].state.steps().last().unwrap().step,
        Step::Issue { received_by, paper_copy: false }
    );
}

#[test]
fn an_authority_works_on_a_set_only_while_it_has_it() {
    let mut world = region();
    let id = open(by(&mut world, "anna"));
    advance(&mut world, &id, Step::Accept).unwrap();
    assert_eq!(act(&mut world, "inspector", &id, AuthorityAction::Receive), "SET_UNKNOWN");
    assert_eq!(act(&mut world, "inspector", "absent", AuthorityAction::Receive), "SET_UNKNOWN");
    send(&mut world, &id);
    assert_eq!(act(&mut world, "head", &id, AuthorityAction::Receive), "ACCESS_DENIED");
    for (authority, department, reaches) in
        [("bureau", "", true), ("bureau", "Архив", false), ("other", "", false)]
    {
        let mut other = world.directory.state.person("inspector").unwrap().clone();
        (other.position.authority, other.position.department) = (authority.into(), department.into());
        assert_eq!(
            world.cases[&id].state.is_with(&other, world.dated()),
            reaches,
            "{authority} {department}"
        );
    }

    assert_eq!(act(&mut world, "inspector", &id, AuthorityAction::Receive), "");
    let events = world.cases[&id].events;
    assert_eq!(act(&mut world, "inspector", &id, AuthorityAction::Receive), "");
    assert_eq!(world.cases[&id].events, events, "a second confirmation changes nothing");
    assert_eq!(world.cases[&id].state.set_receipt().unwrap().stamp.by.id, "inspector");

    assert_eq!(
        act(&mut world, "inspector", &id, AuthorityAction::Return { reason: " ".into() }),
        "FIELD_INVALID"
    );
    assert_eq!(
        act(&mut world, "inspector", &id, AuthorityAction::Return { reason: "нет подписи".into() }),
        ""
    );
    assert_eq!(world.cases[&id].state.returned().unwrap().0, "нет подписи");
    send(&mut world, &id);
    assert_eq!(world.cases[&id].state.set_receipt(), None, "the second sending has not arrived yet");

    assert_eq!(act(&mut world, "inspector", &id, AuthorityAction::Result { reference: "№ 1".into() }), "");
    assert_eq!(world.cases[&id].state.state(), State::ResultReceived);
    let late =
        AuthorityAction::Refusal { reason: "нет оснований".into(), reference: String::new() };
    assert_eq!(act(&mut world, "inspector", &id, late), "SET_UNKNOWN");
}

#[test]
fn only_an_authoritys_staff_have_an_authority_and_it_is_in_the_catalogue() {
    let mut world = region();
    for (role, position, expected) in [
        (Role::Authority, ("", ""), "FIELD_INVALID"),
        (Role::Officer, ("bureau", ""), "FIELD_INVALID"),
        (Role::Authority, ("buro", ""), "AUTHORITY_UNKNOWN"),
        (Role::Authority, ("bureau", "Архив"), "DEPARTMENT_UNKNOWN"),
        (Role::Authority, ("bureau", ""), ""),
    ] {
        assert_eq!(hire(&mut world, "new", role, "tikhaya", position), expected, "{position:?}");
    }
}

#[test]
fn an_office_gives_the_regional_roles_no_right_to_its_cases_or_queue() {
    let mut world = region();
    let id = open(by(&mut world, "anna"));
    for who in ["director", "courier", "calls", "inspector"] {
        assert_eq!(reason(advance(by(&mut world, who), &id, Step::Accept)), "ACCESS_DENIED", "{who}");
        assert_eq!(
            reason(world.queue("tikhaya", &queue::Command::CallNext { window: "1".into() })),
            "ACCESS_DENIED"
        );
    }
}

#[test]
fn office_details_are_read_as_typed_and_checked() {
    let mut world = region();
    let mut put = |details: OfficeDetails| {
        let office = world.directory.state.office("tikhaya").unwrap().clone();
        let office = Office { details: Box::new(details.normalised()), ..office };
        let result = by(&mut world, "root").directory(&Command::PutOffice(office));
        result.err().map(|refusal| refusal.details.into_keys().collect::<String>())
    };
    let none = OfficeDetails::default;
    for (wrong, field) in [
        (OfficeDetails { inn: "1000000001".into(), ..none() }, "inn"),
        (OfficeDetails { phone: "12-34".into(), ..none() }, "phone"),
        (OfficeDetails { coordinates: "95, 40".into(), ..none() }, "coordinates"),
        (OfficeDetails { coordinates: "55.1, 40.1; 56.1, 41.1".into(), ..none() }, "coordinates"),
    ] {
        assert_eq!(put(wrong), Some(format!("office.details.{field}")));
    }
    assert_eq!(
        put(OfficeDetails {
            inn: "10 0000 0002".into(),
            kpp: "—".into(),
            coordinates: "55,79 49,12".into(),
            ..none()
        }),
        None
    );
    let expected = OfficeDetails { inn: "1000000002".into(), coordinates: "55.79, 49.12".into(), ..none() };
    assert_eq!(*world.directory.state.office("tikhaya").unwrap().details, expected);
}
