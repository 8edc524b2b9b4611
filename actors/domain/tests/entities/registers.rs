//! Tests registers and their entries, complaints, requests by post and telephone, and guides.

use crate::entities::{
    laws::person,
    world::{World, moment, origin},
};
use okno_domain::{
    case::{
        self, Opening, State, Step,
        correspondence::{Correspondence, Means},
    },
    catalogue::register::FED_MAX,
    complaint::{self, Complaint, Ground, Lodged, Outcome},
    directory,
    entity::{Entity, Refusal, Table},
    entry::{Command, Entry, REVISIONS_MAX, entry_id},
    guide::{self, ArticleKind, Guide},
    level,
    register::{Column, Definition, Register, Source, ValueKind, words::Asked},
};
use std::collections::{BTreeMap, BTreeSet};

fn world() -> World {
    let mut world = World::with_office();
    world.level = level::DOCUMENTS;
    world.origin = origin("admin", "root", "");
    world.put_office("rechnaya", &[]);
    for (id, role, office) in
        [("pyotr", directory::Role::Head, "tikhaya"), ("olga", directory::Role::Head, "rechnaya")]
    {
        let person = directory::Person {
            id: id.into(),
            name: "Примеров".into(),
            role,
            offices: vec![office.into()],
            position: Default::default(),
        };
        world.directory(&directory::Command::PutPerson(person)).unwrap();
    }
    world.origin = origin("operator", "anna", "");
    world
}

/// Returns a refusal's reason code and first detail key.
fn why<T: std::fmt::Debug>(result: Result<T, Refusal>) -> String {
    let refusal = result.unwrap_err();
    format!("{} {}", refusal.reason, refusal.details.keys().next().map_or("", String::as_str))
        .trim()
        .to_owned()
}

fn column(code: &str, source: Source, kind: ValueKind) -> Column {
    Column { code: code.into(), name: code.to_uppercase(), source, kind, ..Column::default() }
}

pub fn permits() -> Definition {
    Definition {
        code: "permits".into(),
        name: "Разрешения".into(),
        services: vec!["paper".into()],
        columns: vec![
            column("day", Source::ResultDate, ValueKind::Date),
            column("who", Source::ApplicantName, ValueKind::Text),
            Column { required: true, ..column("what", Source::ResultReference, ValueKind::Text) },
            column("area", Source::Hand, ValueKind::Number),
        ],
        ..Definition::default()
    }
}

fn values(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(column, text)| ((*column).to_owned(), (*text).to_owned())).collect()
}

fn texts(entry: &Entry) -> Vec<&str> {
    entry.head().content.values.iter().map(|value| value.text.as_str()).collect()
}

fn accepted(world: &mut World) -> String {
    let (case, _) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
    world.case(&case, &case::Command::Advance { step: Step::Accept }).unwrap();
    case
}

/// Returns a case that was sent to the authority and then took the step `last`.
fn decided(world: &mut World, last: Step) -> String {
    let case = accepted(world);
    for step in [Step::SendToAuthority { register_number: String::new() }, last] {
        world.case(&case, &case::Command::Advance { step }).unwrap();
    }
    case
}

fn result() -> Step {
    Step::ReceiveResult {
        reference: "РП-7\nот 02.03.2026".into(), note: "звонить дочери".into()
    }
}

#[test]
fn results_feed_registers_with_what_their_columns_ask_for() {
    let mut world = world();
    let early = decided(&mut world, result());
    world.register(permits()).unwrap();
    let refused =
        decided(&mut world, Step::ReceiveRefusal { reason: "нет".into(), reference: String::new() });
    let fed = [decided(&mut world, result()), decided(&mut world, result())];
    world.register(Definition { closed: true, ..permits() }).unwrap();
    let late = decided(&mut world, result());
    for case in [early, refused, late] {
        assert!(!world.held::<Entry>(&entry_id("permits", &case)).state.exists());
    }
    for (number, case) in (1..).zip(&fed) {
        let id = entry_id("permits", case);
        assert!(!id.contains(&case[..8]), "a page token would give the case away");
        let entry = &world.held::<Entry>(&id).state;
        assert_eq!(texts(entry), ["2026-03-02", "Образцов Пётр Примерович", "РП-7 от 02.03.2026"]);
        assert_eq!((entry.head().number, &entry.head().content.case), (number, case));
    }
    let book = world.held::<Register>("permits");
    assert_eq!((book.state.root().last, book.root_bytes(), book.rows().len()), (2, 8, 1), "it does not grow");
    assert!(!world.log.iter().any(|line| line.contains("refuses")), "{:?}", world.log);
}

#[test]
fn an_entry_follows_the_correction_the_revocation_and_the_return_of_its_result() {
    use crate::entities::corrections::{correct_result, revoke};
    let mut world = world();
    world.level = okno_domain::level::SERVICES;
    world.register(permits()).unwrap();
    let case = decided(&mut world, result());
    for (command, text, is_struck) in [
        (correct_result("РП-8"), "РП-8", false),
        (revoke(0), "РП-8", true),
        (case::Command::Advance { step: result() }, "РП-7 от 02.03.2026", false),
    ] {
        world.case(&case, &command).unwrap();
        let entry = &world.held::<Entry>(&entry_id("permits", &case)).state;
        assert_eq!(
            (texts(entry)[2], entry.head().struck.is_some(), entry.head().number),
            (text, is_struck, 1)
        );
    }
}

#[test]
fn personal_data_are_published_only_where_a_column_says_so() {
    let mut world = world();
    world.register(permits()).unwrap();
    let id = entry_id("permits", &decided(&mut world, result()));
    let published = |world: &mut World| {
        let values = world.held::<Entry>(&id).state.head().content.values.clone();
        let register = world.catalogue.register("permits").unwrap();
        values
            .into_iter()
            .filter(|value| register.publishes(value))
            .map(|value| value.column)
            .collect::<Vec<_>>()
    };
    assert!(published(&mut world).is_empty());
    let mut public = Definition { public: true, ..permits() };
    assert_eq!(why(world.register(public.clone())), "FIELD_INVALID columns[1].publish_personal");
    // Changing the column to a non-personal source does not publish the stored name, even after it is
    // corrected.
    public.columns[1].source = Source::Hand;
    world.register(public.clone()).unwrap();
    let correct =
        Command::Correct {
            values: values(&[("who", "Образцов Павел")]), reason: "имя".into(), revision: 0
        };
    world.give::<Entry>(&id, &correct).unwrap();
    assert_eq!(published(&mut world), ["day", "what"]);
    // Permission to publish another kind of personal data in that column does not publish it either.
    public.columns[1].publish_personal = true;
    public.columns[1].source = Source::ApplicantInn;
    world.register(public.clone()).unwrap();
    assert_eq!(published(&mut world), ["day", "what"]);
    public.columns[1].source = Source::ApplicantName;
    world.register(public).unwrap();
    assert_eq!(published(&mut world), ["day", "who", "what"]);
}

#[test]
fn faulty_definitions_are_refused() {
    let mut world = world();
    let mut changed = |change: fn(&mut Definition)| {
        let mut definition = permits();
        change(&mut definition);
        why(world.register(definition))
    };
    assert_eq!(changed(|one| one.code = "..".into()), "FIELD_INVALID code");
    assert_eq!(changed(|one| one.code = "реестр".into()), "FIELD_INVALID code");
    assert_eq!(changed(|one| one.columns.clear()), "FIELD_INVALID columns");
    assert_eq!(changed(|one| one.columns[1].code = "day".into()), "FIELD_INVALID columns[1].code");
    assert_eq!(changed(|one| one.columns[1].kind = ValueKind::Date), "FIELD_INVALID columns[1].kind");
    assert_eq!(changed(|one| drop(one.columns.drain(..3))), "FIELD_INVALID columns");
    assert!(changed(|one| one.services = vec!["papre".into()]).starts_with("SERVICE_UNKNOWN"));
    assert_eq!(changed(|one| one.revision = 3), "ENTRY_CHANGED revision");
    for n in 0..FED_MAX {
        world.register(Definition { code: format!("r{n}"), ..permits() }).unwrap();
    }
    assert_eq!(why(world.register(permits())), "REGISTER_LIMIT paper");
    world.register(Definition { code: "r0".into(), ..permits() }).unwrap();
    assert_eq!(world.catalogue.register("r0").unwrap().revision, 1, "the same again is no change");
}

#[test]
fn entries_are_written_corrected_and_struck_out_with_a_reason() {
    let mut world = world();
    world.register(permits()).unwrap();
    let id = entry_id("permits", "by hand");
    let add = |pairs| Command::Add { office: "tikhaya".into(), values: values(pairs) };
    assert_eq!(why(world.give::<Entry>(&id, &add(&[("who", "Проба")]))), "FIELD_INVALID values.what");
    assert_eq!(why(world.give::<Entry>(&id, &add(&[("day", "вчера")]))), "FIELD_INVALID values.day");
    assert_eq!(
        why(world.give::<Entry>(&id, &add(&[("what", "а"), ("area", "1.2.3")]))),
        "FIELD_INVALID values.area"
    );
    assert_eq!(world.give::<Entry>(&id, &add(&[("waht", "а")])).unwrap_err().reason, "FIELD_INVALID");
    assert_eq!(
        why(world.give::<Entry>(&id, &add(&[("what", "а"), ("area", "45 7")]))),
        "FIELD_INVALID values.area"
    );
    let typed =
        add(&[("day", "1 марта 2026 г."), ("what", " 42:24:0101\u{a0} Ёлочная "), ("area", "1\u{a0}234,5")]);
    assert_eq!(world.give::<Entry>(&entry_id("other", "x"), &typed).unwrap_err().reason, "REGISTER_UNKNOWN");
    world.give::<Entry>(&id, &typed).unwrap();
    let entry = &world.held::<Entry>(&id).state;
    assert_eq!(texts(entry), ["2026-03-01", "42:24:0101 Ёлочная", "1234.5"]);
    for (asked, found) in
        [("елоч 42:24", true), ("0101", true), ("Eлочная", true), ("лочная", false), ("елоч сосн", false)]
    {
        assert_eq!(Asked::parse(asked).finds(texts(entry)), found, "{asked}");
    }

    assert!(Asked::parse("01.03.2026 1234,5").finds(texts(entry)), "as pages show them");
    assert!(Asked::parse("11223344595").finds(["112-233-445 95"]));

    // Use more words than are indexed, then fewer. The test world checks that every changed row belongs to a
    // touched part.
    let correct = |what: &str, reason: &str, revision| Command::Correct {
        values: values(&[("what", what)]),
        reason: reason.into(),
        revision,
    };
    let many: Vec<_> = (10..150).map(|n| n.to_string()).collect();
    world.give::<Entry>(&id, &correct(&many.join(" "), "все", 1)).unwrap();
    let word_rows = |world: &mut World| {
        let rows = world.held::<Entry>(&id).rows().into_values().flatten();
        rows.filter(|row| row.table == Table::EntryByWord).collect::<BTreeSet<_>>().len()
    };
    assert_eq!(word_rows(&mut world), 144);
    assert_eq!(why(world.give::<Entry>(&id, &correct("б", "ещё", 1))), "ENTRY_CHANGED revision");
    assert_eq!(why(world.give::<Entry>(&id, &correct("б", " ", 2))), "FIELD_INVALID reason");
    for revision in 2..REVISIONS_MAX {
        world.give::<Entry>(&id, &correct(&format!("вид{revision}"), "опечатка", revision)).unwrap();
    }
    assert_eq!(word_rows(&mut world), 9);
    assert_eq!(why(world.give::<Entry>(&id, &correct("б", "ещё", 0))), "REGISTER_LIMIT revisions");

    let strike = Command::Strike { reason: "отменено".into() };
    world.origin = origin("operator", "olga", "");
    assert_eq!(why(world.give::<Entry>(&id, &strike)), "OFFICE_FOREIGN office");
    world.origin = origin("operator", "anna", "");
    world.give::<Entry>(&id, &strike).unwrap();
    assert_eq!(why(world.give::<Entry>(&id, &strike)), "REGISTER_ENTRY_STRUCK number");
    world.level = level::CALENDARS;
    assert_eq!(
        world.give::<Entry>(&entry_id("permits", "x"), &typed).unwrap_err().reason,
        "FEATURE_LEVEL_LOW"
    );
}

pub fn record(ground: Ground, on: Option<&str>) -> complaint::Command {
    let lodged = Lodged {
        office: "tikhaya".into(),
        complainant: "Образцов Пётр".into(),
        contact: String::new(),
        ground,
        against: String::new(),
        text: "Не приняли".into(),
        respondent: None,
        case: None,
    };
    complaint::Command::Record { lodged: Box::new(lodged), on: on.map(|day| day.parse().unwrap()) }
}

/// Formats a complaint's number, deadline and whether it is overdue.
fn deadline_status(world: &mut World, id: &str) -> String {
    let complaint = world.held::<Complaint>(id).state.clone();
    let deadline_status = complaint.deadline_status(&world.catalogue, &world.directory.state, world.now_ms);
    let deadline = deadline_status.deadline.map_or("-".to_owned(), |deadline| deadline.date.to_string());
    format!("{} {deadline} {}", complaint.number(), deadline_status.overdue)
}

#[test]
fn a_complaint_has_its_term_by_the_calendar_and_is_ended_once_by_the_head() {
    // Today is Monday 2 March 2026, and Monday the 9th is a day off.
    let mut world = world();
    for (id, ground) in
        [("a", Ground::ServiceLate), ("b", Ground::DocumentsRefused), ("c", Ground::CorrectionRefused)]
    {
        world.give::<Complaint>(id, &record(ground, None)).unwrap();
    }
    let all = |world: &mut World| ["a", "b", "c"].map(|id| deadline_status(world, id));
    assert_eq!(
        all(&mut world),
        ["1/2026 2026-03-24 false", "2/2026 2026-03-10 false", "3/2026 2026-03-10 false"]
    );
    assert_eq!(
        why(world.give::<Complaint>("d", &record(Ground::Other, Some("2026-03-03")))),
        "FIELD_INVALID registered_on"
    );
    // The calendar of 2025 is missing, but the complaint is still recorded.
    world.give::<Complaint>("d", &record(Ground::Other, Some("2025-12-29"))).unwrap();
    assert_eq!(deadline_status(&mut world, "d"), "1/2025 - false");

    let end_on = |outcome, on: Option<&str>| complaint::Command::End {
        outcome,
        answer: "Извините".into(),
        remedy_by: None,
        reference: String::new(),
        on: on.map(|day| day.parse().unwrap()),
    };
    let end = |outcome| end_on(outcome, None);
    world.advance_to(moment("2026-03-10T23:59"));
    assert_eq!(why(world.give::<Complaint>("b", &end(Outcome::Upheld))), "ACCESS_DENIED principal");
    world.origin = origin("operator", "olga", "");
    assert_eq!(why(world.give::<Complaint>("b", &end(Outcome::Upheld))), "OFFICE_FOREIGN office");
    world.origin = origin("operator", "pyotr", "");
    assert_eq!(
        why(world.give::<Complaint>("b", &end(Outcome::Forwarded { to: String::new() }))),
        "FIELD_INVALID forwarded_to"
    );
    world.give::<Complaint>("b", &end(Outcome::Upheld)).unwrap();
    assert_eq!(why(world.give::<Complaint>("b", &end(Outcome::Rejected))), "COMPLAINT_CLOSED");
    world.advance_to(moment("2026-03-11T00:00"));
    assert_eq!(deadline_status(&mut world, "c"), "3/2026 2026-03-10 true");
    world.give::<Complaint>("c", &end(Outcome::Forwarded { to: "Бюро".into() })).unwrap();

    // This complaint is decided in time but recorded later.
    world.give::<Complaint>("e", &record(Ground::DocumentsRefused, Some("2026-03-02"))).unwrap();
    for day in ["2026-03-01", "2026-03-12"] {
        assert_eq!(
            why(world.give::<Complaint>("e", &end_on(Outcome::Upheld, Some(day)))),
            "FIELD_INVALID ended_on"
        );
    }
    world.give::<Complaint>("e", &end_on(Outcome::Upheld, Some("2026-03-10"))).unwrap();
    assert_eq!(deadline_status(&mut world, "e"), "4/2026 2026-03-10 false");

    // A new calendar moves only the open complaint's deadline.
    world.calendar(2026, |calendar| calendar.moved.retain(|moved| moved.to.month() != 3)).unwrap();
    assert_eq!(
        all(&mut world),
        ["1/2026 2026-03-23 false", "2/2026 2026-03-10 false", "3/2026 2026-03-10 true"]
    );
    let open = |id| {
        world
            .clone()
            .held::<Complaint>(id)
            .state
            .rows(None)
            .iter()
            .any(|row| row.table == Table::ComplaintOpen)
    };
    assert_eq!(["a", "b", "c"].map(open), [true, false, false]);
}

#[test]
fn a_request_and_its_answer_record_their_delivery_methods() {
    let mut world = world();
    let case = accepted(&mut world);
    world.advance_to(moment("2026-03-04T10:00"));
    let way = |means, [number, person, phone]: [&str; 3], on: Option<&str>| {
        let on = on.map(|day| day.parse().unwrap());
        Box::new(Correspondence {
            means,
            number: number.into(),
            person: person.into(),
            phone: phone.into(),
            on,
        })
    };
    let ask = Step::RequestInteragency { authority: "ЗАГС".into(), subject: "Брак".into() };
    let answer = Step::InteragencyAnswered { request: 1, answer: "Состоит".into() };
    let mut take =
        |step: &Step, way| world.case(&case, &case::Command::Correspond { step: step.clone(), way });
    let (letter, call) = (["12-34", "", ""], ["", "Иванова", "2-14-07"]);
    assert_eq!(why(take(&ask, way(Means::Letter, call, None))), "FIELD_INVALID way.number");
    assert_eq!(why(take(&ask, way(Means::Telephone, letter, None))), "FIELD_INVALID way.person");
    assert_eq!(why(take(&ask, way(Means::Letter, letter, Some("2026-03-05")))), "FIELD_INVALID way.day");
    assert_eq!(
        why(take(&Step::Withdraw { reason: String::new() }, way(Means::Fax, letter, None))),
        "FIELD_INVALID step"
    );
    take(&ask, way(Means::Letter, letter, Some("2026-03-03"))).unwrap();
    assert_eq!(why(take(&answer, way(Means::Telephone, call, Some("2026-03-02")))), "FIELD_INVALID way.day");
    take(&answer, way(Means::Telephone, call, None)).unwrap();
    let case = &world.cases[&case].state;
    let ways = &case.requests().next().unwrap().ways;
    assert_eq!(ways.sent, Some(way(Means::Letter, letter, Some("2026-03-03"))));
    assert_eq!(ways.answered, Some(way(Means::Telephone, call, Some("2026-03-04"))));
    assert_eq!(case.state(), State::Accepted);
}

#[test]
fn a_guide_is_read_as_people_write_it() {
    let text = "\u{feff}#Технологическая схема\r\n1. Приём\r\n\r\n## чек лист : При приёме\r\n • Паспорт\r\n– Подпись\r\n# ВОПРОС: Срок: какой?\r\n- пять дней";
    let read: Vec<_> =
        guide::articles(text).unwrap().into_iter().map(|one| (one.kind, one.title, one.lines)).collect();
    assert_eq!(
        read,
        [
            (ArticleKind::Scheme, "Технологическая схема", vec!["1. Приём"]),
            (ArticleKind::Checklist, "При приёме", vec!["Паспорт", "Подпись"]),
            (ArticleKind::Answer, "Срок: какой?", vec!["- пять дней"]),
        ]
    );
    for (faulty, line) in [
        ("Текст", 1),
        ("# Вопрос: а\nб\n# Заметка: в\nг", 3),
        ("\n# Вопрос: а\n# Вопрос: б\nв", 2),
        ("# Схема\n\0", 2),
    ] {
        assert!(
            guide::articles(faulty).unwrap_err().text_ru.starts_with(&format!("Строка {line}:")),
            "{faulty:?}"
        );
    }
    assert!(Asked::parse("пошлина").without_endings().finds(["Размер пошлины"]));

    let mut world = world();
    let put = |text: &str, revision| guide::Command::Put { text: text.into(), revision };
    assert_eq!(why(world.give::<Guide>("paper", &put(text, None))), "ACCESS_DENIED principal");
    world.origin = origin("admin", "root", "");
    assert_eq!(world.give::<Guide>("papre", &put(text, None)).unwrap_err().reason, "SERVICE_UNKNOWN");
    assert_eq!(
        why(world.give::<Guide>("paper", &put(&format!("# Схема\n{}", "я".repeat(40_000)), None))),
        "FIELD_INVALID text"
    );
    for _ in 0..2 {
        assert_eq!(
            world.give::<Guide>("paper", &put(text, Some(0))),
            Ok(guide::Reply { revision: 1, articles: 3 })
        );
    }
    assert_eq!(why(world.give::<Guide>("paper", &put("", Some(0)))), "ENTRY_CHANGED revision");
    world.give::<Guide>("paper", &put(" \n", Some(1))).unwrap();
    assert!(world.held::<Guide>("paper").state.rows(None).is_empty());
}
