//! Property tests of entities under random histories. The test world checks the common entity invariants at
//! every commit, and these tests add kind-specific ones.

use crate::entities::world::{OFFSET_MINUTES, World, origin};
use okno_domain::{
    case::{self, Case, DocumentForm, Event, Lifecycle, State, Step, routes},
    catalogue::{DayKind, Term},
    directory::{self, Office, Person, Role, Window},
    entity::{Entity, EventMeta, Kind},
    level,
    message::{Message, MessageRole},
    people::{self, Applicant, PersonName},
    queue::{self, Purpose, TicketRef, TicketState, VisitOutcome},
    rows::Table,
};
use proptest::prelude::*;

/// The size limit for a case's root, which every commit rewrites.
const CASE_ROOT_BYTES_MAX: usize = 1_024;

pub fn person() -> Applicant {
    Applicant::Person(people::Person {
        name: PersonName {
            last_name: "Образцов".into(),
            first_name: "Пётр".into(),
            middle_name: "Примерович".into(),
        },
        snils: "112-233-445 95".into(),
        ..people::Person::default()
    })
}

fn open(ticket: Option<TicketRef>) -> case::Command {
    case::Opening { ticket, ..case::Opening::new("tikhaya", "paper", [person()]) }.into()
}

fn document(note: String) -> case::Command {
    case::Command::AddDocument {
        kind: "passport".into(),
        form: DocumentForm::Copy,
        sheets: 2,
        reference: "0000 123456".into(),
        note,
        handling: Default::default(),
    }
}

pub fn steps() -> impl Strategy<Value = Step> {
    let text = || Just("по заявлению".to_owned());
    prop_oneof![
        3 => Just(Step::Accept),
        2 => text().prop_map(|subject| Step::RequestInteragency { authority: "bureau".into(), subject }),
        2 => (1_u32..4, text()).prop_map(|(request, answer)| Step::InteragencyAnswered { request, answer }),
        3 => text().prop_map(|register_number| Step::SendToAuthority { register_number }),
        2 => proptest::option::of(0_u16..40).prop_map(|days| Step::Suspend {
            reason: "more-papers".into(),
            term: days.map(|days| Term { days, kind: DayKind::Calendar }),
        }),
        3 => text().prop_map(|note| Step::Resume { note }),
        2 => text().prop_map(|reference| Step::ReceiveResult { reference, note: String::new() }),
        1 => text().prop_map(|reason| Step::ReceiveRefusal { reason, reference: String::new() }),
        3 => text().prop_map(|note| Step::MakeReady { note }),
        1 => text().prop_map(|received_by| Step::Issue { received_by, paper_copy: true }),
        1 => text().prop_map(|reason| Step::Withdraw { reason }),
        2 => Just(Step::MarkUnclaimed),
        1 => Just(Step::Archive),
    ]
}

fn case_commands() -> impl Strategy<Value = case::Command> {
    prop_oneof![
        6 => steps().prop_map(|step| case::Command::Advance { step }),
        2 => "\\PC{0,80}".prop_map(document),
        1 => (1_u32..4).prop_map(|document| case::Command::RemoveDocument { document }),
        1 => Just(open(None)),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 192, ..ProptestConfig::default() })]

    /// A case follows only the transition table, and its timers and rows match its state.
    #[test]
    fn case_invariants_always_hold(history in proptest::collection::vec((case_commands(), 0_i64..20), 1..40)) {
        let mut world = World::with_office();
        let (id, opened) = world.open(&open(None));
        opened.unwrap();
        for (command, days) in history {
            let before = world.cases[&id].state.clone();
            let result = world.case(&id, &command);
            let case = &world.cases[&id].state;
            match (&command, result) {
                (_, Err(refusal)) => {
                    prop_assert_eq!(case, &before, "refused with {} and yet changed", refusal.reason);
                }
                (case::Command::Advance { step }, Ok(_)) => {
                    prop_assert!(routes::leads_to(before.route(), before.state(), step.kind()).contains(&case.state()));
                    prop_assert_eq!(case.steps().len(), before.steps().len() + 1);
                }
                (_, Ok(_)) => prop_assert_eq!(case.state(), before.state()),
            }
            let open = case.requests().filter(|request| request.answered_ms.is_none()).count();
            prop_assert_eq!(open, case.head().requests_open as usize);
            let deadlines = case.rows(None).iter().filter(|row| row.table == Table::CaseByDeadline).count();
            prop_assert_eq!(deadlines == 1, case.state().term_runs());
            for (due, _, _) in world.timers() {
                prop_assert!(due > 0, "a timer out of time");
            }
            prop_assert!(world.cases[&id].root_bytes() <= CASE_ROOT_BYTES_MAX);
            let later = world.now_ms + days * 86_400_000;
            world.advance_to(later);
            let case = &world.cases[&id].state;
            // A case is marked overdue exactly when its deadline has passed.
            if let (true, Some(due)) = (case.state().term_runs(), &case.head().due) {
                let today = okno_domain::time::local_date(world.now_ms, OFFSET_MINUTES);
                prop_assert_eq!(case.head().marks.deadline_passed_ms.is_some(), today > due.deadlines.ready.date);
            }
        }
    }

    #[test]
    fn directory_invariants_always_hold(history in proptest::collection::vec((0_u8..6, 0_usize..3, 0_usize..3), 1..60)) {
        let mut world = World::new();
        let code = |n: usize| format!("office-{n}");
        for (what, one, other) in history {
            let command = match what {
                0 => directory::Command::PutOffice(Office { code: code(one), name: format!("МФЦ {other}"), ..Office::default() }),
                1 => directory::Command::PutWindow(Window {
                    office: code(one),
                    number: "1".into(),
                    ticket_groups: Vec::new(),
                    workstation: if other == 0 { String::new() } else { format!("ws-{other}") },
                    scanner: None,
                }),
                2 => directory::Command::PutPerson(Person {
                    id: format!("person-{one}"),
                    name: "Образцова".into(),
                    role: Role::Officer,
                    offices: vec![code(other)], position: Default::default() }),
                3 => directory::Command::RemoveOffice { code: code(one) },
                4 => directory::Command::RemoveWindow { office: code(one), number: "1".into() },
                _ => directory::Command::RemovePerson { id: format!("person-{one}") },
            };
            let before = world.directory.state.clone();
            match world.directory(&command) {
                Ok(directory::Reply::Version(version)) => {
                    prop_assert_eq!(version, world.directory.state.version());
                    prop_assert_eq!(version == before.version(), before == world.directory.state);
                }
                Ok(reply) => prop_assert!(false, "{:?}", reply),
                Err(_) => prop_assert_eq!(&before, &world.directory.state),
            }
            let directory = &world.directory.state;
            for office in 0..3 {
                for window in directory.windows(&code(office)) {
                    prop_assert!(directory.office(&window.office).is_some(), "a window without its office");
                    if !window.workstation.is_empty() {
                        prop_assert_eq!(directory.window_of(&window.workstation), Some(window));
                    }
                }
            }
        }
    }
}

/// Adding a document causes no index row, timer or message, and the root stays small.
#[test]
fn a_document_changes_no_index_row() {
    let mut world = World::with_office();
    let (id, opened) = world.open(&open(None));
    opened.unwrap();
    let before = world.cases[&id].rows();
    for n in 0..100 {
        world.case(&id, &document(format!("{n:01000}"))).unwrap();
    }
    let after = world.cases[&id].rows();
    assert_eq!(before[&None], after[&None]);
    assert!(after.values().map(Vec::len).sum::<usize>() <= 4);
    assert!(world.timers().is_empty() && world.log.is_empty());
    assert!(world.cases[&id].root_bytes() <= CASE_ROOT_BYTES_MAX);
}

#[test]
fn documents_are_bounded() {
    let mut world = World::with_office();
    let (id, opened) = world.open(&open(None));
    opened.unwrap();
    let mut case: Case = world.cases[&id].state.clone();
    // Folding one document with the highest number is equivalent to five hundred commands.
    let meta = EventMeta { time_ms: world.now_ms, origin: origin("operator", "anna", "") };
    case.evolve(&Event::DocumentAdded(std::sync::Arc::new(highest_document())), &meta);
    world.cases.get_mut(&id).unwrap().state = case;
    let refusal = world.case(&id, &document(String::new())).unwrap_err();
    assert_eq!(refusal.reason, "CASE_LIMIT");
}

fn highest_document() -> case::Document {
    case::Document {
        number: case::DOCUMENTS_MAX,
        kind: "passport".into(),
        form: DocumentForm::Copy,
        sheets: 1,
        reference: String::new(),
        note: String::new(),
        added_ms: 0,
        added_by: origin("operator", "anna", "").principal,
        handling: Default::default(),
    }
}

/// Calling among thousands iterates over groups, not visitors. The tickets are in the legacy format, in which
/// priority tickets go before all others.
#[test]
fn five_thousand_tickets_are_called_in_order() {
    let mut world = World::with_office();
    let mut queue = queue::Queue::empty("tikhaya");
    let meta = EventMeta { time_ms: world.now_ms, origin: world.origin.clone() };
    let day: jiff::civil::Date = "2026-03-02".parse().unwrap();
    for n in 0..5_000_u64 {
        let letter = ['А', 'Б', 'В', 'Г', 'Д', 'Е'][(n % 6) as usize];
        let ticket = queue::TicketV1 {
            ticket: TicketRef { day, number: format!("{letter}{:03}", n / 6 + 1) },
            purpose: Purpose::Apply,
            service: String::new(),
            category: String::new(),
            priority: n == 4_321,
            sequence: n + 1,
            taken_ms: world.now_ms,
            state: TicketState::Waiting,
            cases: Vec::new(),
        };
        queue.evolve(&queue::Event::TicketTaken(std::sync::Arc::new(ticket)), &meta);
    }
    assert_eq!(queue.waiting_count(), 5_000);
    let this = okno_domain::entity::EntityRef { kind: Kind::Queue, id: "tikhaya".into() };
    let mut called = Vec::new();
    for _ in 0..5_000 {
        let context = okno_domain::entity::Context {
            this: &this,
            now_ms: world.now_ms,
            origin: &world.origin,
            request_id: uuid::Uuid::nil(),
            catalogue: &world.catalogue,
            directory: &world.directory.state,
            level: level::BASE,
            fence: Default::default(),
        };
        let mut give = |command: &queue::Command| {
            let decision = queue.decide(command, &context).unwrap();
            decision.events.iter().for_each(|event| queue.evolve(event, &meta));
            decision.reply.ticket().unwrap()
        };
        let window = String::from("1");
        let ticket = give(&queue::Command::CallNext { window: window.clone() });
        let name = ticket.ticket.clone();
        give(&queue::Command::Begin { ticket: name.clone(), window: window.clone() });
        give(&queue::Command::Finish { ticket: name, window, outcome: VisitOutcome::Served });
        called.push(ticket.sequence);
        world.now_ms += 1;
    }
    let mut expected: Vec<u64> = (1..=5_000).filter(|sequence| *sequence != 4_322).collect();
    expected.insert(0, 4_322);
    assert_eq!(called, expected);
}

#[test]
fn requests_have_answers() {
    let ticket = TicketRef { day: "2026-03-02".parse().unwrap(), number: "А001".into() };
    let asked = Message::CaseOpened { ticket: ticket.clone() };
    assert_eq!(asked.role(), MessageRole::Request);
    assert_eq!(Message::TicketLinked { ticket }.role(), MessageRole::Answer);
    assert_eq!(
        Message::Refused { reason: "TICKET_UNKNOWN".into(), of: Box::new(asked) }.role(),
        MessageRole::Answer
    );
    let officer = String::from("anna");
    for (request, answer) in [
        (Message::OfficerWanted, Message::OfficerGiven { officer: officer.clone() }),
        (Message::OfficerTook { officer }, Message::OfficerNoted),
        (Message::CaseDone, Message::OfficerNoted),
    ] {
        assert_eq!((request.role(), answer.role()), (MessageRole::Request, MessageRole::Answer));
    }
}

/// A case that has ended for the visitor leaves no timer behind.
#[test]
fn ended_cases_have_no_timers() {
    for end in ["issue", "withdraw"] {
        let mut world = World::with_office();
        let (id, opened) = world.open(&open(None));
        opened.unwrap();
        let mut go = |step: Step| world.case(&id, &case::Command::Advance { step }).unwrap();
        go(Step::Accept);
        if end == "withdraw" {
            go(Step::Withdraw { reason: "передумал".into() });
        } else {
            go(Step::SendToAuthority { register_number: "1".into() });
            go(Step::ReceiveResult { reference: "1".into(), note: String::new() });
            go(Step::MakeReady { note: String::new() });
            go(Step::Issue { received_by: "Образцов".into(), paper_copy: false });
        }
        assert!(world.timers().is_empty(), "{end} leaves {:?}", world.timers());
        let case = &world.cases[&id].state;
        assert!(matches!(case.head().life, Lifecycle::Issued { .. } | Lifecycle::Withdrawn { .. }));
        assert_eq!(case.rows(None).len(), 3, "two lists and the applicant's");
        assert_ne!(case.state(), State::Accepted);
    }
}

/// A hundred thousand idle cases must fit in 300 MB with their actors, so this bounds one case's inline and
/// heap size. Encoded sizes approximate the size of texts.
#[test]
fn a_resident_case_is_small() {
    let mut world = World::with_office();
    let (id, opened) = world.open(&open(None));
    opened.unwrap();
    let fixed = size_of::<Case>() + size_of::<case::Root>() + size_of::<Applicant>();
    let texts = world.cases[&id].root_bytes() + bincode::serialize(&person()).unwrap().len();
    assert!(fixed + texts <= 1_800, "{fixed} bytes and {texts} of texts");
}

/// A refusal's details are truncated, because they may be the caller's own text.
#[test]
fn refusals_stay_small() {
    let mut world = World::with_office();
    let service = "ы".repeat(100_000);
    let (_, opened) = world.open(&case::Opening::new("tikhaya", &service, [person()]).into());
    let refusal = opened.unwrap_err();
    assert_eq!(
        (refusal.reason.as_str(), refusal.details["service"].chars().count()),
        ("SERVICE_UNKNOWN", 301)
    );
}

/// The document notes that make a `test-faults` build panic have no effect in other builds.
#[test]
fn only_a_build_for_tests_panics_on_purpose() {
    let mut world = World::with_office();
    let (id, opened) = world.open(&open(None));
    opened.unwrap();
    for note in ["test-faults: panic in decide", "test-faults: panic in evolve"] {
        let added = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            world.case(&id, &document(note.into()))
        }));
        assert_eq!(added.is_err(), cfg!(feature = "test-faults"), "{note}");
    }
}
