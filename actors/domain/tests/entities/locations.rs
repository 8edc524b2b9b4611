//! Tests paper that moves between offices: who works on the case, who issues it, and what an offline office may do.

use crate::entities::{
    replay_cases::{ADMIN, case, document, file, open, result, scan, send, step},
    world::{Partition, World},
};
use okno_domain::{
    case::{
        Command, State, Step,
        scans::{Action, Change},
    },
    directory::{self, Person, Role},
    file::{File, FileRef, Media, Reader},
    level,
    office_sync::ConflictKind,
    rows::{self, Table},
    time::MINUTE_MS,
    transfer::{self, AuthorityResponse, Command as Register, Purpose, Transfer},
};

/// An office with its clerk.
pub type Site = (&'static str, &'static str);
pub const HOME: Site = ("tikhaya", "anna");
pub const FAR: Site = ("dalnyaya", "boris");
const BACK: Site = ("back", "vera");
const COURIER: Site = ("tikhaya", "kurierov");
const FIRST: &str = "tikhaya:1";

/// Adds two offices and a courier to a world that has [`HOME`].
pub fn add_offices(world: &mut World) {
    world.level = level::SERVICES;
    world.by(ADMIN, |world| {
        [FAR, BACK].iter().for_each(|(office, _)| world.put_office(office, &[]));
        for ((office, id), role) in [(FAR, Role::Officer), (BACK, Role::Officer), (COURIER, Role::Courier)] {
            let (name, offices) = ("Вымыслов".into(), vec![office.into()]);
            let person = Person { id: id.into(), name, role, offices, position: Default::default() };
            world.directory(&directory::Command::PutPerson(person)).unwrap();
        }
    });
}

fn draft() -> (World, String) {
    let mut world = World::with_office();
    add_offices(&mut world);
    let id = open(&mut world);
    (world, id)
}

fn ready() -> (World, String) {
    let (mut world, id) = draft();
    send(&mut world, &id);
    step(&mut world, &id, result());
    step(&mut world, &id, Step::MakeReady { note: String::new() });
    (world, id)
}

/// Gives a case a command. Returns the reason of its refusal, or `done`.
fn act(world: &mut World, (_, who): Site, id: &str, command: &Command) -> String {
    world
        .by(("operator", who), |world| world.case(id, command))
        .map_or_else(|no| no.reason, |_| "done".into())
}

/// Gives a register a command. Returns the reason of its own or the case's refusal, or `done`.
fn order(world: &mut World, (_, who): Site, register: &str, command: &Register) -> String {
    let refused = world.by(("operator", who), |world| world.give::<Transfer>(register, command)).err();
    let declined = match command {
        Register::Add { case, .. } | Register::CheckOff { case, .. } | Register::Remove { case } => {
            world.held::<Transfer>(register).state.line(case).and_then(|line| line.declined.clone())
        }
        _ => None,
    };
    refused.or(declined).map_or_else(|| "done".into(), |no| no.reason)
}

fn issue() -> Command {
    Command::Advance { step: Step::Issue { received_by: "Образцов".into(), paper_copy: false } }
}

pub fn collect_in((office, _): Site) -> Command {
    Command::ChooseIssuer { office: office.into() }
}

fn to(receiver: &str, purpose: Purpose) -> Register {
    Register::Open { authority: receiver.into(), purpose }
}

fn add(id: &str) -> Register {
    Register::Add { case: id.into(), reason: "донесут".into() }
}

fn sign() -> Register {
    Register::HandOver { given_by: "Вымыслова".into(), taken_by: "Курьеров".into() }
}

fn receive(id: &str) -> Register {
    Register::CheckOff {
        case: id.into(),
        back: AuthorityResponse { refusal: None, reference: String::new(), ready: true },
    }
}

/// Puts a case on a new register and prints it.
fn pack(world: &mut World, from: Site, register: &str, opening: Register, id: &str) {
    let print = Register::KeepPrint { revision: 1, file: file(world, 200, Media::Html), rows: None };
    for command in [opening, add(id), print] {
        assert_eq!(order(world, from, register, &command), "done", "{command:?}");
    }
}

/// Moves a case's paper on a new register.
pub fn deliver(world: &mut World, (from, receiver): (Site, Site), register: &str, id: &str) {
    pack(world, from, register, to(receiver.0, Purpose::Office), id);
    assert_eq!(order(world, from, register, &sign()), "done");
    assert_eq!(order(world, receiver, register, &receive(id)), "done");
}

fn is_listed(world: &World, id: &str, table: Table, (office, _): Site) -> bool {
    let prefix = rows::case_by_office_prefix(office);
    world.cases[id].rows().values().flatten().any(|row| row.table == table && row.key.starts_with(&prefix))
}

#[test]
fn only_the_office_that_holds_the_paper_issues_it() {
    let (mut world, id) = ready();
    let world = &mut world;
    assert_eq!(
        act(world, BACK, &id, &collect_in(FAR)),
        "OFFICE_FOREIGN",
        "a third office chooses only itself"
    );
    assert_eq!(act(world, HOME, &id, &collect_in(("nowhere", ""))), "OFFICE_UNKNOWN");
    assert_eq!(act(world, FAR, &id, &collect_in(FAR)), "done");
    assert_eq!(act(world, FAR, &id, &issue()), "OFFICE_FOREIGN", "the choice gives no rights");
    assert_eq!(
        (case(world, &id).applicant_state(), case(world, &id).applicant_office(&Default::default())),
        (State::ResultReceived, FAR.0)
    );
    assert!(is_listed(world, &id, Table::CaseToForward, HOME));

    pack(world, HOME, FIRST, to(FAR.0, Purpose::Office), &id);
    assert_eq!(act(world, HOME, &id, &issue()), "PAPER_TRAVELLING");
    assert_eq!(order(world, FAR, FIRST, &receive(&id)), "TRANSFER_STATE");
    assert_eq!(order(world, COURIER, FIRST, &Register::Cancel), "ACCESS_DENIED");
    assert_eq!(order(world, COURIER, FIRST, &sign()), "done");
    assert_eq!(act(world, HOME, &id, &issue()), "PAPER_TRAVELLING");
    assert_eq!(act(world, FAR, &id, &issue()), "OFFICE_FOREIGN");
    assert_eq!(order(world, HOME, FIRST, &receive(&id)), "OFFICE_FOREIGN");
    assert_eq!(order(world, COURIER, FIRST, &receive(&id)), "ACCESS_DENIED");

    assert_eq!(order(world, FAR, FIRST, &receive(&id)), "done");
    assert_eq!(order(world, FAR, FIRST, &receive(&id)), "PAPER_RECEIVED");
    assert_eq!(order(world, HOME, FIRST, &Register::Remove { case: id.clone() }), "TRANSFER_STATE");
    assert_eq!(world.held::<Transfer>(FIRST).state.state(), transfer::State::Closed);
    assert!(is_listed(world, &id, Table::CaseHeld, FAR) && is_listed(world, &id, Table::CaseByName, FAR));
    assert!(!is_listed(world, &id, Table::CaseToForward, HOME));
    assert_eq!(case(world, &id).applicant_state(), State::ReadyForIssue);
    assert_eq!(act(world, HOME, &id, &issue()), "PAPER_ELSEWHERE");
    assert_eq!(act(world, FAR, &id, &issue()), "done");
    assert!(!is_listed(world, &id, Table::CaseHeld, FAR));
    assert_eq!((case(world, &id).paper_moved_since(4), case(world, &id).paper_moved_since(5)), (true, false));
    assert_eq!(act(world, HOME, &id, &collect_in(HOME)), "CASE_CLOSED");
}

#[test]
fn a_back_office_deals_with_the_authority_and_forwards_the_result() {
    let (mut world, id) = draft();
    let world = &mut world;
    let [early, late] = [1, 2].map(|byte| file(world, byte, Media::Png));
    for command in [document("1"), scan(1, &early), collect_in(FAR), Command::Advance { step: Step::Accept }]
    {
        assert_eq!(act(world, HOME, &id, &command), "done");
    }
    deliver(world, (HOME, BACK), FIRST, &id);
    assert_eq!(act(world, BACK, &id, &document("2")), "done");
    assert_eq!(act(world, HOME, &id, &scan(2, &late)), "done");
    let case_id = id.as_str();
    for FileRef { id, .. } in [early, late] {
        let file = &world.held::<File>(&id.to_string()).state;
        assert_eq!(Vec::from_iter(file.readers().filter_map(Reader::case)), [case_id]);
        assert!(
            file.readers().all(|reader| *reader != Reader::Office(BACK.0.into())),
            "it would stay a reader"
        );
        assert_eq!(file.head().references, 1);
    }
    assert_eq!(order(world, HOME, "tikhaya:2", &to("bureau", Purpose::Sets)), "done");
    assert_eq!(order(world, HOME, "tikhaya:2", &add(&id)), "PAPER_ELSEWHERE");

    pack(world, BACK, "back:1", to("bureau", Purpose::Sets), &id);
    assert_eq!(order(world, BACK, "back:1", &sign()), "done");
    assert_eq!(order(world, BACK, "back:1", &receive(&id)), "done");
    let make_ready = Command::Advance { step: Step::MakeReady { note: String::new() } };
    assert_eq!(act(world, BACK, &id, &make_ready), "PAPER_NOT_ARRIVED");
    deliver(world, (BACK, FAR), "back:2", &id);
    assert_eq!(case(world, &id).state(), State::ReadyForIssue);
    assert_eq!(act(world, BACK, &id, &document("3")), "OFFICE_FOREIGN", "a former holder has no rights");
    assert_eq!(Vec::from_iter(&case(world, &id).location().unwrap().registers), ["back:1", "back:2", FIRST]);
}

#[test]
fn every_file_of_a_large_case_is_shared() {
    let (mut world, id) = draft();
    let world = &mut world;
    let files = Vec::from_iter((1..=250).map(|byte| file(world, byte, Media::Png)));
    for (number, files) in (1..).zip(files.chunks(50)) {
        let change = Change {
            document: number,
            revision: None,
            case_bytes_max: u64::MAX,
            act: Action::Add(files.to_vec()),
            check: Default::default(),
        };
        for command in [document(&number.to_string()), Command::Scan(Box::new(change))] {
            assert_eq!(act(world, HOME, &id, &command), "done");
        }
    }
    assert_eq!(act(world, HOME, &id, &Command::Advance { step: Step::Accept }), "done");
    assert_eq!(order(world, HOME, FIRST, &to(BACK.0, Purpose::Office)), "done");
    assert_eq!(order(world, HOME, FIRST, &add(&id)), "done");
    world.advance_to(world.now_ms + MINUTE_MS);
    for one in &files {
        assert!(case(world, &id).holds_file(one.id));
        let file = &world.held::<File>(&one.id.to_string()).state;
        assert_eq!(Vec::from_iter(file.readers().filter_map(Reader::case)), [id.as_str()]);
        assert_eq!(file.head().references, 1);
    }
}

#[test]
fn the_sender_takes_back_paper_that_was_not_delivered() {
    let (mut world, id) = ready();
    let world = &mut world;
    pack(world, HOME, FIRST, to(FAR.0, Purpose::Office), &id);
    assert_eq!(order(world, HOME, FIRST, &sign()), "done");
    assert_eq!(order(world, HOME, FIRST, &Register::Remove { case: id.clone() }), "done");
    assert_eq!(order(world, FAR, FIRST, &receive(&id)), "CASE_CHECKED_OFF");
    assert_eq!(act(world, HOME, &id, &issue()), "done");
}

#[test]
fn a_register_needs_another_office_an_accepted_case_and_its_level() {
    let (mut world, id) = draft();
    let world = &mut world;
    assert_eq!(order(world, HOME, FIRST, &to(HOME.0, Purpose::Office)), "FIELD_INVALID");
    assert_eq!(order(world, HOME, FIRST, &to("bureau", Purpose::Office)), "OFFICE_UNKNOWN");
    assert_eq!(order(world, HOME, FIRST, &to(FAR.0, Purpose::Office)), "done");
    assert_eq!(order(world, HOME, FIRST, &add(&id)), "CASE_NOT_READY");
    assert_eq!(case(world, &id).location(), None);
    world.level = level::OFFICES;
    assert_eq!(order(world, HOME, "tikhaya:2", &to(FAR.0, Purpose::Office)), "FEATURE_LEVEL_LOW");
}

#[test]
fn an_offline_office_does_not_issue_paper_that_it_has_packed() {
    let (mut world, id) = ready();
    pack(&mut world, HOME, FIRST, to(FAR.0, Purpose::Office), &id);
    let mut split = Partition::of(world);
    assert_eq!(act(&mut split.office, HOME, &id, &issue()), "PAPER_TRAVELLING");
}

#[test]
fn an_issue_from_a_stale_replica_becomes_a_task_and_counts_once() {
    for issued_there in [false, true] {
        let (world, id) = ready();
        let mut split = Partition::of(world);
        deliver(&mut split.cluster, (HOME, FAR), FIRST, &id);
        if issued_there {
            assert_eq!(act(&mut split.cluster, FAR, &id, &issue()), "done");
        }
        assert_eq!(act(&mut split.office, HOME, &id, &issue()), "done");
        assert_eq!(split.conflicts(), [(ConflictKind::CaseMoved, !issued_there)]);
        assert_eq!(case(&split.cluster, &id).steps().filter(|record| record.to == State::Issued).count(), 1);
    }
}

#[test]
fn an_offline_holder_issues_although_another_office_was_chosen_meanwhile() {
    let (world, id) = ready();
    let mut split = Partition::of(world);
    assert_eq!(act(&mut split.cluster, FAR, &id, &collect_in(FAR)), "done");
    assert_eq!(act(&mut split.office, HOME, &id, &issue()), "done");
    assert_eq!(split.conflicts(), []);
    assert!(!is_listed(&split.cluster, &id, Table::CaseToForward, HOME));
}

#[test]
fn a_back_office_asks_its_own_staff_about_a_paper_that_it_holds() {
    let (mut world, id) = draft();
    assert_eq!(act(&mut world, HOME, &id, &document("1")), "done");
    step(&mut world, &id, Step::Accept);
    deliver(&mut world, (HOME, BACK), FIRST, &id);
    let ask = |(_, who): Site| Command::Advance {
        step: Step::RequestInternal {
            addressee: okno_domain::case::Addressee::Officer(who.into()),
            subject: "Проверьте".into(),
            term: okno_domain::catalogue::Term::working(1),
        },
    };
    assert_eq!([FAR, BACK].map(|site| act(&mut world, BACK, &id, &ask(site))), ["FIELD_INVALID", "done"]);
}
