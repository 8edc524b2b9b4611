//! Golden bytes of the records that queues, cases and the directory write, in the runtime's encoding. Each
//! feature level has a file with the records it added or extended, one per line as name and bytes. Existing
//! entries never change and must always decode. `UPDATE_GOLDENFILES=1` adds missing ones.
//!
//! Other records, including legacy tickets, are in the runtime's golden files.

use crate::entities::world::origin;
use bincode::Options;
use okno_domain::{
    case,
    catalogue::{self, ServiceTerms, Term},
    directory::{
        self, DayHours, ExternalSystem, PriorityCategory, QueueSettings, ServiceGroup, ServiceSlots,
    },
    level::{self, BASE},
    message::Message,
    number::CaseNumber,
    people::{Applicant, Contact, Person},
    queue::{
        self, BoardEntry, BoardState, Booking, BookingRef, BookingState, CaseAssignment, Closing,
        Consultation, Counted, DayEnd, Ending, ExternalName, Move, Moved, Numbers, Purpose, SeenEvent, Tally,
        Ticket, TicketRef, TicketState, Unattended, WindowRecord, WindowState,
    },
    since,
};
use serde::{Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, fmt::Debug, fs, path::Path, sync::Arc};

const AT_MS: i64 = 1_772_420_400_000;

fn options() -> impl Options {
    bincode::DefaultOptions::new().with_varint_encoding()
}

/// Sample records as encoded at one feature level.
struct Samples {
    level: u32,
    all: BTreeMap<String, String>,
}

impl Samples {
    fn add<T: Serialize + DeserializeOwned + PartialEq + Debug>(&mut self, name: &str, value: &T) {
        let written = since::write_at(self.level, || options().serialize(value).expect("small"));
        assert_eq!(written.needed, None, "{name}");
        let again: T = since::read_at(self.level, || {
            options().deserialize(&written.value).expect("what was encoded can be decoded")
        });
        assert_eq!(&again, value);
        let hex = written.value.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(self.all.insert(name.into(), hex), None, "{name} twice");
    }
}

fn name() -> TicketRef {
    TicketRef { day: "2026-03-02".parse().expect("a date"), number: "А015".into() }
}

fn booking_name() -> BookingRef {
    BookingRef { day: "2026-03-02".parse().expect("a date"), code: "052916".into() }
}

fn ticket(level: u32, state: TicketState) -> Arc<Ticket> {
    Arc::new(Ticket {
        ticket: name(),
        purpose: Purpose::Apply,
        service: "paper".into(),
        category: "veterans".into(),
        priority: true,
        group: 'Б',
        sequence: 300,
        taken_ms: AT_MS,
        wait_from_ms: AT_MS + 1,
        rank_ms: AT_MS - 1_800_000,
        at_head: true,
        state,
        calls: 2,
        put_offs: 1,
        redirects: 3,
        revision: 9,
        called_first_ms: Some(AT_MS + 60_000),
        served_before_ms: 5_000,
        bound: "12А".into(),
        officer: "anna".into(),
        taken_by: "kiosk/kiosk-1".into(),
        booking: Some(booking_name()),
        outside: Some(ExternalName { system: "eq".into(), number: "17".into() }),
        cases: vec!["1dda53ae-6c04-8f6c-90f3-706c968e1c59".into()],
        note: if level >= 4 { "с коляской".into() } else { String::new() },
        counted_before: level >= 8,
        timeline: None,
    })
}

fn settings() -> QueueSettings {
    QueueSettings {
        office: "tikhaya".into(),
        groups: vec![ServiceGroup {
            letter: "Ж".into(),
            name: "Земля".into(),
            services: vec!["paper".into()],
        }],
        categories: vec![PriorityCategory { code: "veterans".into(), weight: 100 }],
        hours: vec![DayHours { weekday: 1, opens_minute: 480, closes_minute: 1_200 }],
        closed_days: vec!["2026-05-09".parse().expect("a date")],
        outside: vec![ExternalSystem { system: "eq".into(), connectors: vec!["eq-1".into()] }],
        booking: directory::BookingSettings {
            services: vec![ServiceSlots { service: "paper".into(), step_minutes: 30 }],
            ..directory::BookingSettings::default()
        },
        ..QueueSettings::default()
    }
}

fn samples(level: u32) -> Samples {
    let mut all = Samples { level, all: BTreeMap::new() };
    let ticket = |state| ticket(level, state);
    let counted = Counted {
        day: name().day,
        hour: 10,
        service: "paper".into(),
        window: "1".into(),
        officer: "anna".into(),
        ending: Ending::Served,
        wait_ms: Some(61_000),
        service_ms: Some(400_000),
        in_norm: true,
    };
    let states = [
        TicketState::Waiting,
        TicketState::Called { window: "1".into(), called_ms: AT_MS },
        TicketState::InService { window: "1".into(), called_ms: AT_MS, begun_ms: AT_MS + 1 },
        TicketState::Finished {
            window: "1".into(),
            called_ms: AT_MS,
            begun_ms: Some(AT_MS + 1),
            finished_ms: AT_MS + 2,
        },
        TicketState::PutOff { until_ms: AT_MS + 600_000 },
        TicketState::Closed { closed_ms: AT_MS, why: Closing::DayOver },
        TicketState::Closed { closed_ms: AT_MS, why: Closing::DayOverInService },
        TicketState::Closed { closed_ms: AT_MS, why: Closing::Left },
    ];
    for (n, state) in states.into_iter().enumerate() {
        all.add(&format!("queue part visit {n}"), &queue::Part::Visit(ticket(state)));
    }
    let moves = [
        Move::Taken,
        Move::Called,
        Move::CalledAgain,
        Move::Begun,
        Move::PutOff,
        Move::CameBack,
        Move::Redirected,
        Move::Bound,
        Move::Returned,
        Move::ReturnedToHead,
        Move::Finished,
        Move::DidNotCome,
        Move::Left,
        Move::DayOver,
        Move::CaseLinked,
        Move::Noted,
    ];
    for what in moves.into_iter().filter(|what| what.level() <= level) {
        let moved = Moved {
            ticket: ticket(TicketState::Waiting),
            what,
            window: "1".into(),
            board: 300,
            counted: (what == Move::Finished).then(|| Box::new(counted.clone())),
        };
        all.add(&format!("queue event moved {}", what.name()), &queue::Event::Moved(Box::new(moved)));
    }
    for (n, ending) in
        [Ending::Served, Ending::DidNotCome, Ending::Unserved, Ending::Left].into_iter().enumerate()
    {
        all.add(&format!("queue ending {n}"), &ending);
    }
    let desk = |state, unattended: Option<Unattended>| {
        Arc::new(WindowRecord {
            window: "1".into(),
            day: name().day,
            state,
            changed_ms: AT_MS,
            officer: "anna".into(),
            leased: unattended.is_none(),
            unattended,
        })
    };
    let away = Unattended { since_ms: AT_MS, until_ms: AT_MS + 60_000, over: true };
    let desks = [
        desk(WindowState::Open, None),
        desk(WindowState::Break { until_ms: AT_MS }, None),
        desk(WindowState::Closed, Some(away)),
    ];
    for (n, desk) in desks.into_iter().enumerate() {
        all.add(&format!("queue part window {n}"), &queue::Part::Window(Arc::clone(&desk)));
        all.add(&format!("queue event window {n}"), &queue::Event::WindowChanged(Arc::clone(&desk)));
        all.add(&format!("queue reply window {n}"), &queue::Reply::Window(desk));
    }
    let bookings = [
        BookingState::Booked,
        BookingState::Cancelled { at_ms: AT_MS },
        BookingState::Came { at_ms: AT_MS, ticket: name(), late: true },
        BookingState::Lapsed { at_ms: AT_MS },
    ];
    for (n, state) in bookings.into_iter().enumerate() {
        let booking = Arc::new(Booking {
            booking: booking_name(),
            purpose: Purpose::AskStatus,
            service: String::new(),
            category: String::new(),
            slot_ms: AT_MS,
            lapses_ms: AT_MS + 600_000,
            reference: "17/2".into(),
            booked_ms: AT_MS - 1,
            booked_by: origin("portal", "region", "").principal,
            state,
            guest: None,
        });
        all.add(&format!("queue part booking {n}"), &queue::Part::Booking(Arc::clone(&booking)));
        all.add(&format!("queue event booking {n}"), &queue::Event::BookingChanged(Arc::clone(&booking)));
        all.add(&format!("queue reply booking {n}"), &queue::Reply::Booking(booking));
    }
    for (n, state) in [BoardState::Called, BoardState::Serving, BoardState::Gone].into_iter().enumerate() {
        let entry = BoardEntry {
            sequence: 300,
            ticket: name(),
            window: "1".into(),
            state,
            calls: 2,
            at_ms: AT_MS,
            outside_number: String::new(),
            late: false,
        };
        all.add(&format!("queue part board {n}"), &queue::Part::Board(Arc::new(entry)));
    }
    let mut tally = Tally::default();
    tally.count(&counted);
    all.add("queue part tally", &queue::Part::Tally(Arc::new(tally)));
    let seen = Arc::new(SeenEvent {
        day: name().day,
        system: "eq".into(),
        id: "1".into(),
        ticket: Some(name()),
        happened_ms: AT_MS,
    });
    all.add("queue part seen", &queue::Part::Seen(Arc::clone(&seen)));
    all.add("queue event outside", &queue::Event::OutsideTaken(seen));
    let work = Arc::new(CaseAssignment { case: "1dda53ae".into(), officer: "anna".into(), since_ms: AT_MS });
    all.add("queue part work", &queue::Part::Work(Arc::clone(&work)));
    all.add("queue event case given", &queue::Event::CaseGiven(work));
    all.add("queue event case left", &queue::Event::CaseLeft { case: "1dda53ae".into() });
    let end = Arc::new(DayEnd { day: name().day, closed_ms: AT_MS });
    all.add("queue part day", &queue::Part::Day(Arc::clone(&end)));
    all.add("queue event day closed", &queue::Event::DayClosed(end));
    let parts = vec!["stats:d:2026-03-02:all".to_owned()];
    all.add("queue event folded", &queue::Event::StatisticsFolded { parts: parts.clone() });
    all.add("queue event cleared", &queue::Event::Cleared { parts });
    all.add("queue event woke", &queue::Event::Woke);
    all.add("queue reply given", &queue::Reply::Given { ticket: ticket(TicketState::Waiting), ahead: 7 });
    all.add("queue reply shown", &queue::Reply::Shown(ticket(TicketState::Waiting)));
    all.add("queue reply day closed", &queue::Reply::DayClosed { left: 3 });
    all.add("queue reply outside", &queue::Reply::Outside(Some(ticket(TicketState::Waiting))));
    all.add("queue reply outside none", &queue::Reply::Outside(None));

    let settings = Arc::new(settings());
    all.add("directory part settings", &directory::Part::QueueSettings(Arc::clone(&settings)));
    all.add("directory event settings", &directory::Event::QueueSettingsPut(settings));

    let assignment = Arc::new(case::Assignment { officer: "anna".into(), since_ms: AT_MS, by_load: true });
    all.add("case part officer", &case::Part::Officer(Arc::clone(&assignment)));
    all.add("case event officer", &case::Event::OfficerSet(assignment));
    let taken = case::Reply::TakenOver { officer: "boris".into(), before: "anna".into() };
    all.add("case reply taken over", &taken);
    for message in [
        Message::OfficerWanted,
        Message::OfficerGiven { officer: "anna".into() },
        Message::OfficerTook { officer: "anna".into() },
        Message::CaseDone,
        Message::OfficerNoted,
    ] {
        all.add(&format!("message {}", message.name()), &message);
    }
    if level >= 4 {
        add_numbers(&mut all);
        add_lists(&mut all);
        add_consultations(&mut all);
    }
    if level >= 5 {
        add_special_days(&mut all);
        add_days(&mut all);
    }
    all
}

/// Adds the records introduced with case numbers.
fn add_numbers(all: &mut Samples) {
    let number = CaseNumber::of(2, 10_007).expect("within bounds");
    all.add("case event number", &case::Event::NumberGiven(number));
    let (series, next, end) = (2, 10_008, 11_000);
    let numbers = Numbers { series, next, end, asked: true, waiting: vec!["1dda53ae".into()] };
    all.add("queue event numbers", &queue::Event::NumbersChanged(Arc::new(numbers)));
    all.add(
        "directory event numbers",
        &directory::Event::NumbersGiven { office: "tikhaya".into(), block: 10 },
    );
    all.add("directory event cases up to date", &directory::Event::CasesUpToDate { level: 4 });
    for message in [
        Message::NumberWanted,
        Message::NumberGiven { number },
        Message::BlockWanted,
        Message::BlockGiven { series, from: 10_000, to: end },
    ] {
        all.add(&format!("message {}", message.name()), &message);
    }
}

/// Adds the records introduced with search by name and with corrections.
fn add_lists(all: &mut Samples) {
    let officer = Arc::new(case::Assignment { officer: "anna".into(), since_ms: AT_MS, by_load: false });
    all.add("case event listed", &case::Event::Listed { applicants: 2, officer: Some(Arc::clone(&officer)) });
    all.add("case part listed", &case::Part::Listed(Some(officer)));
    all.add("case part listed nobody", &case::Part::Listed(None));
    let applicant = |phone: &str| {
        let contact = Contact { phone: phone.into(), ..Contact::default() };
        Arc::new(Applicant::Person(Person { contact, ..Person::default() }))
    };
    let corrected = case::Corrected {
        documents: Vec::new(),
        applicants: vec![case::Correction {
            number: 2,
            before: applicant(""),
            after: applicant("+7 900 000-00-01"),
        }],
        reason: "опечатка".into(),
        warnings: vec!["FIELD_INVALID applicants[0].snils: x".into()],
    };
    all.add("case event corrected", &case::Event::ApplicantsCorrected(Box::new(corrected)));
    all.add("case reply corrected", &case::Reply::Corrected { warnings: vec!["x".into()] });
}

/// Adds the records introduced with the recalculation of deadlines.
fn add_days(all: &mut Samples) {
    let day = |text: &str| text.parse::<jiff::civil::Date>().expect("a date");
    let terms = ServiceTerms { execution: Term::working(5), delivery: Term::calendar(1) };
    let after = Some(day("2027-01-11"));
    let recount = case::Step::Recount { catalogue: 7, before: Some(day("2026-12-31")), after };
    for (name, step) in [("accepted", case::Step::AcceptFor(terms)), ("recount", recount)] {
        all.add(&format!("case step {name}"), &step);
    }
    all.add("case event timers", &case::Event::TimersSet);
    all.add("case command recount", &case::Command::Recount);
    all.add("catalogue event counted", &catalogue::Event::Put(catalogue::Part::Counted([7; 32])));
    all.add("catalogue command counted", &catalogue::Command::DaysCounted([7; 32]));
}

fn add_consultations(all: &mut Samples) {
    let consultation = Arc::new(Consultation {
        about: Default::default(),
        day: name().day,
        number: 7,
        at_ms: AT_MS,
        service: "paper".into(),
        note: "какие нужны документы".into(),
        officer: "anna".into(),
        window: "1".into(),
        ticket: Some(name()),
    });
    all.add("queue part consultation", &queue::Part::Consultation(Arc::clone(&consultation)));
    all.add("queue reply consultation", &queue::Reply::Consultation(Arc::clone(&consultation)));
    let tallies = vec!["stats:d:2026-03-02:consulted".to_owned()];
    all.add("queue event consulted", &queue::Event::Consulted { consultation, tallies });
}

/// Adds the records introduced with offices' special days.
fn add_special_days(all: &mut Samples) {
    let day = directory::SpecialDay { day: name().day, opens_minute: 600, closes_minute: 900 };
    let special = Arc::new(directory::SpecialDays { office: "tikhaya".into(), days: vec![day] });
    all.add("directory part special days", &directory::Part::SpecialDays(Arc::clone(&special)));
    all.add("directory event special days", &directory::Event::SpecialDaysPut(special));
}

#[test]
fn the_stored_queue_format_is_stable() {
    let mut before = samples(BASE).all;
    compare(BASE, &before);
    for level in BASE + 1..=level::CALENDARS {
        let all = samples(level).all;
        let mut later = all.clone();
        later.retain(|name, hex| before.get(name) != Some(hex));
        compare(level, &later);
        before = all;
    }
}

fn compare(level: u32, fresh: &BTreeMap<String, String>) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/level-{level}.hex"));
    let kept = fs::read_to_string(&path).unwrap_or_default();
    let mut kept: BTreeMap<String, String> = kept
        .lines()
        .filter_map(|line| line.rsplit_once(' '))
        .map(|(name, hex)| (name.to_owned(), hex.to_owned()))
        .collect();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        for (name, hex) in fresh {
            kept.entry(name.clone()).or_insert_with(|| hex.clone());
        }
        let text: String = kept.iter().map(|(name, hex)| format!("{name} {hex}\n")).collect();
        fs::create_dir_all(path.parent().expect("a folder")).expect("the folder is writable");
        fs::write(&path, text).expect("the golden file is writable");
    }
    for (name, hex) in &kept {
        assert_eq!(
            Some(hex),
            fresh.get(name),
            "{name}: the bytes changed; that takes a new variant or version"
        );
    }
    assert_eq!(kept.len(), fresh.len(), "a record without golden bytes; run with UPDATE_GOLDENFILES=1");
}
