//! Tests retention terms, legal holds, blocking, people's requests and what an export may show (R-S7).

use crate::entities::{
    laws::person,
    registers::permits,
    world::{World, moment, origin},
};
use okno_application::{Form, parse_answers};
use okno_domain::{
    case::{Case, Command, Opening, Step},
    directory::{self, Role},
    entity::{Entity, EntityRef, Kind, Refusal, Table},
    entry::{self, Entry, entry_id},
    erasure::{Ground, Order},
    level,
    people::{self, Applicant, AuthorisedRepresentative, PersonName},
    privacy::{
        HoldChange, Party, Period, PrivacyRequest, RecordClass, RetentionRule, Screen,
        request::{self, RequestKind, Subject},
        without_people,
    },
};

fn world() -> World {
    let mut world = World::with_office();
    world.level = level::LIFE_CYCLE;
    world.origin = origin("admin", "root", "");
    let officer = directory::Person {
        id: "dubov".into(),
        name: "Дубов".into(),
        role: Role::Security,
        offices: Vec::new(),
        position: Default::default(),
    };
    world.directory(&directory::Command::PutPerson(officer)).unwrap();
    world
}

fn by<'a>(world: &'a mut World, kind: &str, id: &str) -> &'a mut World {
    world.origin = origin(kind, id, "");
    world
}

fn security(world: &mut World) -> &mut World {
    by(world, "operator", "dubov")
}

fn why<T>(result: Result<T, Refusal>) -> String {
    result.map_or_else(|refusal| refusal.reason, |_| "done".to_owned())
}

fn step(world: &mut World, case: &str, step: Step) -> String {
    why(by(world, "operator", "anna").case(case, &Command::Advance { step }))
}

fn draft(world: &mut World) -> String {
    by(world, "operator", "anna").open(&Opening::new("tikhaya", "paper", [person()]).into()).0
}

fn withdrawn(world: &mut World) -> String {
    let case = draft(world);
    assert_eq!(step(world, &case, Step::Accept), "done");
    assert_eq!(step(world, &case, Step::Withdraw { reason: "передумал".into() }), "done");
    case
}

fn put(
    world: &mut World,
    class: RecordClass,
    scope: &str,
    period: Option<Period>,
    confirmed: bool,
) -> String {
    let rule = RetentionRule { class, scope: scope.into(), period };
    why(world.directory(&directory::Command::PutRetention { rule, confirmed }))
}

fn by_term(world: &mut World, case: &str) -> String {
    why(by(world, "node", "1").case(case, &Command::Erase(Box::new(Order::by_term()))))
}

fn hold(release: bool) -> HoldChange {
    HoldChange { reason: "дело № 2-1/2026".into(), release }
}

/// Registers a request about one record under the id `id`.
pub fn register(world: &mut World, id: &str, kind: RequestKind, record: EntityRef) {
    let subjects = vec![Subject { record, party: 1, representative: false, member: 0 }];
    let command = request::Command::Register { kind, reference: "вх-1".into(), subjects, on: None };
    by(world, "admin", "root").give::<PrivacyRequest>(id, &command).unwrap();
}

pub fn close(world: &mut World, id: &str) {
    let command = request::Command::Close { refused: false, answer: "исх-1".into() };
    by(world, "admin", "root").give::<PrivacyRequest>(id, &command).unwrap();
}

pub fn case_ref(id: &str) -> EntityRef {
    EntityRef { kind: Kind::Case, id: id.to_owned() }
}

#[test]
fn terms_are_read_as_people_type_them_and_never_guessed() {
    for text in ["5y", " 5 лет ", "5Y", "5\u{a0}years", "5 г."] {
        assert_eq!(Period::parse(text), Ok(Period::Years(5)), "{text}");
    }
    assert_eq!(Period::parse("18 мес."), Ok(Period::Months(18)));
    assert_eq!(Period::parse("Постоянно"), Ok(Period::Forever));
    for text in
        ["5", "", "y", "-1d", "1,5 года", "1.5y", "5 лет 6 месяцев", "101y", "99999999999d", "5 forever"]
    {
        assert_eq!(why(Period::parse(text)), "FIELD_INVALID", "{text}");
    }
    let texts =
        [Period::Years(1), Period::Years(5), Period::Months(12), Period::Days(22)].map(|one| one.text(true));
    assert_eq!(texts, ["1 год", "5 лет", "12 месяцев", "22 дня"]);
}

#[test]
fn only_the_responsible_set_a_term_and_a_short_one_needs_a_confirmation() {
    let (mut world, years) = (world(), Some(Period::Years(5)));
    assert_eq!(put(by(&mut world, "operator", "anna"), RecordClass::Case, "", years, true), "ACCESS_DENIED");
    security(&mut world);
    assert_eq!(put(&mut world, RecordClass::Case, "", Some(Period::Days(1)), false), "RETENTION_UNCONFIRMED");
    assert_eq!(put(&mut world, RecordClass::Case, "papr", years, false), "SERVICE_UNKNOWN");
    assert_eq!(put(&mut world, RecordClass::Entry, "", years, false), "REGISTER_UNKNOWN");
    assert_eq!(put(&mut world, RecordClass::Case, "", Some(Period::Months(12)), false), "done");
    assert_eq!(put(&mut world, RecordClass::Draft, "", Some(Period::Days(30)), false), "done");
    world.level = level::OFFICES;
    assert_eq!(put(by(&mut world, "admin", "root"), RecordClass::Case, "", years, true), "FEATURE_LEVEL_LOW");
}

#[test]
fn a_term_erases_only_what_has_ended_long_enough_ago() {
    let mut world = world();
    let (ended, open, abandoned) = (withdrawn(&mut world), draft(&mut world), draft(&mut world));
    step(&mut world, &open, Step::Accept);
    assert_eq!(by_term(&mut world, &ended), "RETENTION_RUNNING", "there is no term by default");
    put(security(&mut world), RecordClass::Case, "", Some(Period::Years(1)), false);
    world.advance_to(moment("2027-03-02T23:59"));
    assert_eq!(by_term(&mut world, &ended), "RETENTION_RUNNING", "the last day is not over");
    world.advance_to(moment("2027-03-04T00:00"));
    assert_eq!([&open, &abandoned].map(|case| by_term(&mut world, case)), ["RETENTION_RUNNING"; 2]);
    put(security(&mut world), RecordClass::Case, "paper", Some(Period::Forever), false);
    assert_eq!(by_term(&mut world, &ended), "RETENTION_RUNNING", "the service's own term wins");
    put(security(&mut world), RecordClass::Case, "paper", None, false);
    put(&mut world, RecordClass::Draft, "", Some(Period::Days(90)), false);
    assert_eq!(
        [&ended, &abandoned, &open].map(|case| by_term(&mut world, case)),
        ["done", "done", "RETENTION_RUNNING"]
    );
    assert_eq!(world.cases[&ended].state.tombstone().unwrap().ground, Ground::Term);
}

#[test]
fn after_a_restore_the_terms_wait_until_one_is_set_again() {
    let mut world = world();
    let case = withdrawn(&mut world);
    put(security(&mut world), RecordClass::Case, "", Some(Period::Days(0)), true);
    put(&mut world, RecordClass::Complaint, "", Some(Period::Years(5)), false);
    world.generation += 1;
    put(&mut world, RecordClass::Complaint, "", None, false);
    assert_eq!(by_term(&mut world, &case), "RETENTION_RUNNING", "removing a term resumes nothing");
    put(security(&mut world), RecordClass::Case, "", Some(Period::Days(0)), true);
    assert_eq!(by_term(&mut world, &case), "done");
}

#[test]
fn a_hold_yields_only_to_a_confirmation_or_a_restore() {
    let mut world = world();
    put(security(&mut world), RecordClass::Case, "", Some(Period::Days(0)), true);
    let cases = [withdrawn(&mut world), withdrawn(&mut world), withdrawn(&mut world)];
    assert_eq!(
        why(by(&mut world, "operator", "anna").case(&cases[0], &Command::Hold(hold(false)))),
        "ACCESS_DENIED"
    );
    let is_listed = |world: &World, case: &str| {
        world.cases[case].rows().values().flatten().any(|row| row.table == Table::Restricted)
    };
    for case in &cases {
        security(&mut world).case(case, &Command::Hold(hold(false))).unwrap();
        assert!(is_listed(&world, case));
        assert_eq!(by_term(&mut world, case), "RETENTION_RUNNING");
    }
    let erase = |order| Command::Erase(Box::new(order));
    let asked = Order::new(Ground::Request, "", "обращение");
    assert_eq!(why(security(&mut world).case(&cases[0], &Command::Hold(hold(false)))), "HOLD_PRESENT");
    assert_eq!(why(world.case(&cases[0], &erase(asked.clone()))), "RECORD_HELD");
    world.case(&cases[0], &erase(Order { held: true, ..asked })).unwrap();
    world.case(&cases[1], &Command::Hold(hold(true))).unwrap();
    assert_eq!(by_term(&mut world, &cases[1]), "done");
    world.case(&cases[2], &erase(Order::new(Ground::Restore, "", ""))).unwrap();
    for case in &cases {
        assert!(world.cases[case].state.tombstone().is_some() && !is_listed(&world, case));
    }
}

#[test]
fn a_block_lasts_until_every_request_that_began_it_is_closed() {
    let mut world = world();
    let case = draft(&mut world);
    for id in ["one", "other"] {
        register(&mut world, id, RequestKind::Block, case_ref(&case));
    }
    assert_eq!(step(&mut world, &case, Step::Accept), "RECORD_BLOCKED");
    let Applicant::Person(own) = person() else { unreachable!() };
    let corrected = Applicant::Person(people::Person { birth_place: "Примерск".into(), ..own });
    let correct = Command::CorrectApplicants {
        applicants: vec![corrected.into()],
        reason: "спор".into(),
        refilled: None,
        ids: Vec::new(),
        clears_contacts: false,
    };
    world.case(&case, &correct).unwrap();
    put(security(&mut world), RecordClass::Draft, "", Some(Period::Days(0)), true);
    assert_eq!(by_term(&mut world, &case), "RETENTION_RUNNING");
    let asked = Order { open: true, ..Order::new(Ground::Request, "", "обращение") };
    assert_eq!(why(security(&mut world).case(&case, &Command::Erase(Box::new(asked)))), "RECORD_HELD");
    close(&mut world, "one");
    assert_eq!(step(&mut world, &case, Step::Accept), "RECORD_BLOCKED");
    close(&mut world, "other");
    assert_eq!(step(&mut world, &case, Step::Accept), "done");
    assert!(!world.held::<Case>(&case).state.restrictions().suspends_term());
    assert!(!world.log.iter().any(|line| line.contains("refuses")), "{:?}", world.log);
}

#[test]
fn a_register_entry_has_its_own_term_and_hold() {
    let mut world = world();
    world.register(permits()).unwrap();
    let id = entry_id("permits", "by hand");
    let add =
        entry::Command::Add { office: String::new(), values: [("what".into(), "РП-1".into())].into() };
    by(&mut world, "admin", "root").give::<Entry>(&id, &add).unwrap();
    let erase = |world: &mut World| {
        why(by(world, "node", "1").give::<Entry>(&id, &entry::Command::Erase(Box::new(Order::by_term()))))
    };
    put(security(&mut world), RecordClass::Case, "", Some(Period::Days(0)), true);
    assert_eq!(erase(&mut world), "RETENTION_RUNNING");
    put(security(&mut world), RecordClass::Entry, "permits", Some(Period::Days(0)), true);
    world.give::<Entry>(&id, &entry::Command::Hold(hold(false))).unwrap();
    assert_eq!(erase(&mut world), "RETENTION_RUNNING");
    security(&mut world).give::<Entry>(&id, &entry::Command::Hold(hold(true))).unwrap();
    assert_eq!(world.held::<Entry>(&id).state.head().revision, 1, "a hold is no revision");
    assert_eq!(erase(&mut world), "done");
}

#[test]
fn requests_are_numbered_and_due_in_working_days() {
    let mut world = world();
    let case = draft(&mut world);
    register(&mut world, "one", RequestKind::Access, case_ref(&case));
    register(&mut world, "other", RequestKind::ConsentWithdrawal, case_ref(&case));
    let state = |world: &mut World, id: &str| {
        let request = world.held::<PrivacyRequest>(id).state.clone();
        format!(
            "{} {}",
            request.number(),
            request.deadline(&world.catalogue, &world.directory.state).unwrap().date
        )
    };
    // The requests arrive on Monday 2 March, and 9 March is a day off.
    assert_eq!(
        [state(&mut world, "one"), state(&mut world, "other")],
        ["1/2026 2026-03-17", "2/2026 2026-04-01"]
    );
    let extend = request::Command::Extend { reason: "архив".into() };
    let outcomes = ["one", "one", "other"].map(|id| why(world.give::<PrivacyRequest>(id, &extend)));
    assert_eq!(outcomes, ["done", "FIELD_INVALID", "FIELD_INVALID"]);
    assert_eq!(state(&mut world, "one"), "1/2026 2026-03-24");
    close(&mut world, "one");
    assert_eq!(why(world.give::<PrivacyRequest>("one", &extend)), "PRIVACY_REQUEST_CLOSED");
    assert!(world.cases[&case].state.restrictions().consent_withdrawn_ms.is_some());
}

/// Returns Пётр Образцов and his attorney.
fn parties() -> Vec<Party> {
    let attorney = AuthorisedRepresentative {
        name: PersonName {
            last_name: "Поверенная".into(),
            first_name: "Дарья".into(),
            middle_name: String::new(),
        },
        snils: "999-000-001 11".into(),
        identity: None,
        authority: people::PowerOfAttorney {
            certified_by: "Нотариусов".into(), ..Default::default()
        },
        contact: people::Contact::default(),
        principal: Box::new(person()),
        basis: Default::default(),
        role: String::new(),
    };
    Party::all([&Applicant::AuthorisedRepresentative(attorney)])
}

#[test]
fn each_party_has_only_their_own_fields() {
    let [own, attorney] = parties().try_into().unwrap();
    assert_eq!((own.name().as_str(), own.representative), ("Образцов Пётр Примерович", false));
    assert!(own.has_identifier("11223344595") && !attorney.has_identifier("11223344595"));
    assert!(attorney.representative && !format!("{attorney:?}").contains("Нотариусов"));
    assert!(
        own.is_named_in("П.П. Образцов")
            && own.is_named_in("образцов петр")
            && !own.is_named_in("Образцов Иван")
    );
    for text in ["Образцов Пётр Примерович", "Пётр Образцов с женой", "Образцов П.", "Образцов Пётр, паспорт"]
    {
        assert!(own.is_named_in(text), "{text}");
    }
    for relative in ["Образцов Пётр Петрович", "Пётр Ильич Образцов", "Образцов П. И.", "Образцов И.П."]
    {
        assert!(!own.is_named_in(relative), "{relative}");
    }
}

#[test]
fn an_export_withholds_whatever_may_be_about_another_person() {
    let form = r#"{"fields": [
        {"name": "area", "label": "Площадь", "type": "number"},
        {"name": "goal", "label": "Цель"},
        {"name": "spouse", "label": "ФИО супруги"},
        {"name": "born", "label": "Дата рождения ребёнка", "type": "date"},
        {"name": "snils", "label": "СНИЛС", "type": "snils"},
        {"name": "note", "label": "Пояснение", "type": "long_text"},
        {"name": "family", "label": "Состав семьи", "type": "list", "fields": [
            {"name": "who", "label": "Ф.И.О."}, {"name": "income", "label": "Доход", "type": "integer"}]}]}"#;
    let answers = r#"{"area": "54", "goal": "Для банка", "spouse": "Иная Зоя", "born": "2015-05-05",
        "snils": "112-233-445 95", "note": "Квартира записана на Зою",
        "family": [{"who": "Образцов Павел Петрович", "income": "7"}, {"who": "Образцов Пётр Примерович", "income": "9"}]}"#;
    let (form, answers) = (Form::parse(form).unwrap(), parse_answers(answers).unwrap());
    let [own, attorney] = parties().try_into().unwrap();
    let shown = |party, other| {
        let (lines, withheld) = Screen::new(party, [other]).answers(&form, &answers);
        (lines.into_iter().filter_map(|line| line.value).collect::<Vec<_>>().join("; "), withheld)
    };
    assert_eq!(
        shown(&own, &attorney),
        ("54; Для банка; 112-233-445 95; Образцов Пётр Примерович; 9".into(), 5)
    );
    assert_eq!(shown(&attorney, &own), (String::new(), 10));

    let screen = Screen::new(&own, [&attorney]);
    for text in ["Звонить Образцову Петру Примеровичу", "Образцов П. П., СНИЛС 112-233-445 95", "Окно № 3"]
    {
        assert!(screen.shows(text), "{text}");
    }
    for text in [
        "Отдать Поверенной",
        "со слов Анны Ивановны",
        "Иванов И.И.",
        "Я, Образцов, ждал вместе с Соседовой",
        "Кузьмин стоял рядом",
        "тел. +7 900 000-00-02",
        "a@example.org",
    ] {
        assert!(!screen.shows(text), "{text}");
    }
}

#[test]
fn a_reason_loses_the_names_and_numbers_of_the_erased() {
    let reason = "Заявление Образцова П. от 02.03.2026, СНИЛС 112-233-445 95";
    assert_eq!(without_people(reason, &parties()), "Заявление … П. от 02.03.2026, СНИЛС …");
    let mut complainant = Party::named("Жалобина Зоя");
    let fields = [
        ("contact.phone", "+74950000001"),
        ("contact.address", "ул. Тихая, 1"),
        ("birth_date", "1980-02-01"),
    ];
    complainant.fields.extend(fields.map(|(path, text)| (path.to_owned(), text.to_owned())));
    for (typed, kept) in [
        ("звонок с 84950000001", "звонок с …"),
        ("тел. +7 (495) 000-00-01, вх-17", "тел. …, вх-17"),
        ("тел. 000-00-01", "тел. …"),
        ("с номера 8 999 000 11 11", "с номера …"),
        ("письмо от Zoya@example.invalid.", "письмо от …."),
        ("вх-17 Жалобиной, 01.02.1980, ул. Тихая, 1", "вх-17 …, …, …"),
        ("Обращение № 100001/2026, дело 10000000018", "Обращение № 100001/2026, дело 10000000018"),
    ] {
        assert_eq!(without_people(typed, std::slice::from_ref(&complainant)), kept);
    }
}

#[test]
fn a_restored_cluster_does_not_reuse_the_numbers_of_requests() {
    let mut world = world();
    let case = draft(&mut world);
    let numbers = [("a", 1), ("b", 10), ("c", 10), ("d", 11)].map(|(id, generation)| {
        world.generation = generation;
        register(&mut world, id, RequestKind::Access, case_ref(&case));
        world.held::<PrivacyRequest>(id).state.number()
    });
    assert_eq!(numbers, ["1/2026", "100001/2026", "100002/2026", "110001/2026"]);
}
