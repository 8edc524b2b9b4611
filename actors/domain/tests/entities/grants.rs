//! Tests grants: the access mode, the cases that portals and connectors reach, their actions and their quotas.

use crate::entities::{
    replay_cases::{ADMIN, PORTAL, document, open, step},
    world::{World, moment, origin},
};
use okno_domain::{
    case::{self, Case, Reach, RequestBody, Step},
    catalogue::{GroupSpec, Process, RequestSpec, SendOrder, Text, Wait},
    channel::{self, NewInbound, Settings},
    directory::{self, DayHours, QueueSettings},
    draft::{OFFICE_QUOTA, expect_quota},
    entity::{Entity, EntityRef, Kind, Refusal},
    exchange::Content,
    grant::{Action, Grant, Grantee, OUTSIDE_DOCUMENTS_MAX, Quotas},
    level,
    method::Method,
    queue::{self, Purpose},
    time::MINUTE_MS,
};
use std::sync::Arc;
use uuid::Uuid;

fn change(world: &mut World, command: directory::Command) -> Result<directory::Reply, Refusal> {
    world.by(ADMIN, |world| world.directory(&command))
}

pub fn put(world: &mut World, grant: Grant) -> Result<directory::Reply, Refusal> {
    change(world, directory::Command::PutGrant(Box::new(grant)))
}

fn upgraded() -> World {
    let mut world = World::with_office();
    world.level = level::ACCESS;
    world
}

fn strict() -> World {
    let mut world = upgraded();
    change(&mut world, directory::Command::SetMode { strict: true }).unwrap();
    world
}

fn reason<T: std::fmt::Debug>(result: Result<T, Refusal>) -> String {
    result.unwrap_err().reason
}

fn withdraw(world: &mut World, id: &str) -> Result<case::Reply, Refusal> {
    let step = Step::Withdraw { reason: "передумал".into() };
    world.by(PORTAL, |world| world.case(id, &case::Command::Advance { step }))
}

/// Returns the ids of two accepted cases. The first has sent a request through the channel `egrn` of connector `one`.
fn asking_and_other(world: &mut World) -> (String, String) {
    let title = Text { ru: "Запрос".into(), en: "Request".into() };
    let ask = GroupSpec {
        code: "ask".into(),
        title: title.clone(),
        requests: vec![RequestSpec { channel: "egrn".into(), kind: "facts".into() }],
        wait: Wait::All,
        order: SendOrder::Parallel,
        blocking: false,
        mandatory: false,
        expires_ms: None,
    };
    let process =
        Process { module: "egrn".into(), service: "paper".into(), asks: vec![ask], claimed: Vec::new() };
    let settings = Box::new(Settings { title, connectors: vec!["one".into()], ..Settings::default() });
    world.by(ADMIN, |world| {
        world.processes(&[Arc::new(process)]).unwrap();
        world.channel("egrn", &channel::Command::Configure { settings }).unwrap();
    });
    let (asking, other) = (open(world), open(world));
    step(world, &asking, Step::Accept);
    step(world, &other, Step::Accept);
    let body =
        RequestBody { subject: "выписка".into(), key: String::new(), body: Content(b"{}".to_vec()) };
    world.case(&asking, &case::Command::Ask { code: "ask".into(), bodies: vec![body] }).unwrap();
    (asking, other)
}

/// Asks whether connector `one`, which serves the channel `egrn`, may give the command.
fn admit(world: &mut World, id: &str, command: &case::Command) -> Result<(), Refusal> {
    world.by(("connector", "one"), |world| {
        let this = EntityRef { kind: Kind::Case, id: id.into() };
        let context = world.context(&this, Uuid::nil(), &world.directory.state);
        let case: &Case = &world.cases[id].state;
        case.admit(command, &context, &|channel| channel == "egrn")
    })
}

#[test]
fn a_new_directory_is_strict_without_a_change_of_its_own_and_an_older_one_is_not() {
    let mut world = World::new();
    world.level = level::ACCESS;
    assert!(world.directory.state.is_strict_at(level::ACCESS));
    assert!(!world.directory.state.is_strict_at(level::OFFICES));
    world.put_office("tikhaya", &[]);
    assert_eq!((world.directory.state.is_strict(), world.directory.state.version()), (true, 1));

    let mut world = World::new();
    world.level = level::ACCESS;
    change(&mut world, directory::Command::SetMode { strict: false }).unwrap();
    world.put_office("tikhaya", &[]);
    assert!(!world.directory.state.is_strict_at(level::ACCESS), "the administrator's choice stands");

    let mut world = upgraded();
    world.by(ADMIN, |world| world.put_office("rechnaya", &[]));
    assert!(!world.directory.state.is_strict_at(level::ACCESS));
}

#[test]
fn a_portal_keeps_foreign_cases_until_the_mode_or_a_grant_narrows_it() {
    let mut world = upgraded();
    let (first, second) = (open(&mut world), open(&mut world));
    withdraw(&mut world, &first).unwrap();
    change(&mut world, directory::Command::SetMode { strict: true }).unwrap();
    let unknown = withdraw(&mut world, &Uuid::from_u128(7).to_string()).unwrap_err();
    let foreign = withdraw(&mut world, &second).unwrap_err();
    assert_eq!((&foreign.reason, &foreign.text_ru), (&unknown.reason, &unknown.text_ru));
    assert_eq!(foreign.reason, "CASE_UNKNOWN");
    let own = world.by(PORTAL, open);
    withdraw(&mut world, &own).unwrap();

    world.by(ADMIN, |world| world.put_office("rechnaya", &[]));
    let all = Grant { all_cases: true, ..Grant::standard(Grantee::Portal, PORTAL.1) };
    put(&mut world, Grant { offices: ["rechnaya".into()].into(), ..all.clone() }).unwrap();
    assert_eq!(reason(withdraw(&mut world, &second)), "CASE_UNKNOWN");
    put(&mut world, all).unwrap();
    withdraw(&mut world, &second).unwrap();

    change(&mut world, directory::Command::SetMode { strict: false }).unwrap();
    let own = world.by(PORTAL, open);
    change(&mut world, directory::Command::RevokeGrant { kind: Grantee::Portal, id: PORTAL.1.into() })
        .unwrap();
    assert_eq!(reason(withdraw(&mut world, &own)), "ACCESS_DENIED");
}

#[test]
fn a_connector_takes_the_granted_steps_in_the_cases_that_asked_its_channel() {
    let mut world = strict();
    let (asking, other) = asking_and_other(&mut world);
    let default = Grant::default_of(Grantee::Connector);
    let reach = |id: &str, served: &str| {
        world.cases[id].state.reach(default, "one", world.dated(), &|channel| channel == served)
    };
    assert_eq!(reach(&asking, "egrn"), Reach::Exchange);
    assert_eq!((reach(&asking, "sms"), reach(&other, "egrn")), (Reach::None, Reach::None));

    let result =
        case::Command::Advance { step: Step::ReceiveResult { reference: "7".into(), note: String::new() } };
    admit(&mut world, &asking, &result).unwrap();
    assert_eq!(reason(admit(&mut world, &other, &result)), "CASE_UNKNOWN");
    let addresses = case::Command::ChooseNotices(Box::default());
    assert_eq!(reason(admit(&mut world, &asking, &addresses)), "ACCESS_DENIED");

    let refuses_only =
        Grant { actions: [Action::EnterRefusal].into(), ..Grant::empty(Grantee::Connector, "one") };
    put(&mut world, refuses_only).unwrap();
    assert_eq!(reason(admit(&mut world, &asking, &result)), "ACCESS_DENIED");
}

#[test]
fn an_inbound_message_about_a_foreign_case_waits_for_a_person_and_gives_no_reach() {
    let mut world = strict();
    let (asking, other) = asking_and_other(&mut world);
    let letters = [&asking, &other].map(|about| NewInbound {
        outside_id: format!("вх-{about}"),
        about: about.clone(),
        kind: "notice".into(),
        subject: "письмо".into(),
        body: Content(b"{}".to_vec()),
    });
    let receive = channel::Command::Receive { letters: letters.into() };
    world.by(("connector", "one"), |world| world.channel("egrn", &receive)).unwrap();
    let taken = |world: &World| [&asking, &other].map(|id| world.cases[id].state.inbound_messages().count());
    assert_eq!(taken(&world), [1, 0]);

    let assign = channel::Command::AssignLetter { letter: 2, case: other.clone() };
    world.by(ADMIN, |world| world.channel("egrn", &assign)).unwrap();
    assert_eq!(taken(&world), [1, 1]);
    assert_eq!(reason(admit(&mut world, &other, &document("1"))), "CASE_UNKNOWN");
}

#[test]
fn outside_systems_leave_room_for_an_officers_documents() {
    let mut world = strict();
    let id = world.by(PORTAL, open);
    let fill = |world: &mut World| loop {
        if let Err(refusal) = world.by(PORTAL, |world| world.case(&id, &document("1"))) {
            return (refusal.reason, world.cases[&id].state.head().documents_last);
        }
    };
    assert_eq!(fill(&mut world), ("QUOTA_EXCEEDED".to_owned(), 100));
    world.case(&id, &document("2")).unwrap();
    let quotas = Quotas { documents_per_case: Some(OUTSIDE_DOCUMENTS_MAX), ..Quotas::default() };
    put(&mut world, Grant { quotas, ..Grant::standard(Grantee::Portal, PORTAL.1) }).unwrap();
    assert_eq!(fill(&mut world), ("QUOTA_EXCEEDED".to_owned(), OUTSIDE_DOCUMENTS_MAX));
    world.case(&id, &document("3")).unwrap();
}

#[test]
fn a_portal_books_its_share_of_a_day_and_a_few_slots_under_one_reference() {
    let mut world = strict();
    // Four hours have 16 slots of 15 minutes.
    let hours = (1..=7).map(|weekday| DayHours { weekday, opens_minute: 480, closes_minute: 720 }).collect();
    let settings = QueueSettings { office: "tikhaya".into(), hours, ..QueueSettings::default() };
    change(&mut world, directory::Command::PutQueueSettings(Box::new(settings))).unwrap();
    let book = |world: &mut World, by: (&'static str, &'static str), slot: i64, reference: &str| {
        let (service, category) = Default::default();
        let (slot_ms, reference) = (moment("2026-03-03T08:00") + slot * 15 * MINUTE_MS, reference.into());
        let command = queue::Command::Book { purpose: Purpose::Apply, service, category, slot_ms, reference };
        world.by(by, |world| world.queue("tikhaya", &command))
    };
    for slot in 0..5 {
        book(&mut world, PORTAL, slot, "один").unwrap();
    }
    assert!(book(&mut world, PORTAL, 5, "один").unwrap_err().details.contains_key("bookings_per_reference"));
    for slot in 5..7 {
        book(&mut world, PORTAL, slot, "").unwrap();
    }
    let Ok(queue::Reply::Booking(last)) = book(&mut world, PORTAL, 7, "другой") else {
        panic!("not booked")
    };
    assert!(book(&mut world, PORTAL, 8, "третий").unwrap_err().details.contains_key("bookings_percent"));
    book(&mut world, ("operator", "anna"), 8, "один").unwrap();
    book(&mut world, ("portal", "other"), 9, "один").unwrap();

    let cancel = queue::Command::CancelBooking { booking: last.booking.clone() };
    world.by(PORTAL, |world| world.queue("tikhaya", &cancel)).unwrap();
    book(&mut world, PORTAL, 10, "третий").unwrap();
}

#[test]
fn drafts_are_limited_by_count_and_by_size() {
    let (count, bytes) = OFFICE_QUOTA;
    expect_quota("tikhaya", &vec![1; count - 1], 1).unwrap();
    assert_eq!(reason(expect_quota("tikhaya", &vec![1; count], 1)), "QUOTA_EXCEEDED");
    expect_quota("tikhaya", &[bytes - 1], 1).unwrap();
    assert_eq!(reason(expect_quota("tikhaya", &[bytes - 1], 2)), "QUOTA_EXCEEDED");
}

#[test]
fn an_admin_who_runs_the_cluster_cannot_give_anybody_rights() {
    let mut world = strict();
    let full = Grant::standard(Grantee::Admin, ADMIN.1);
    assert_eq!(reason(put(&mut world, full.clone())), "GRANT_OWN");
    let night = Grant { actions: [Action::RunCluster].into(), ..Grant::empty(Grantee::Admin, "night") };
    put(&mut world, night.clone()).unwrap();
    assert!(night.may_call(Method::TransferLeader));
    for method in [
        Method::GetSupportData,
        Method::ListJournalLines,
        Method::CreateBackup,
        Method::InstallModule,
        Method::PutAccount,
    ] {
        assert!(!night.may_call(method), "{}", method.path);
    }

    world.origin = origin("admin", "night", "");
    let auditor = directory::Person {
        id: "new".into(),
        name: "Вымыслов".into(),
        role: directory::Role::Auditor,
        offices: Vec::new(),
        position: Default::default(),
    };
    let hire = directory::Command::PutPerson(auditor);
    let wrapped =
        directory::Command::Resting { seen: directory::Seen::As(Vec::new()), change: Box::new(hire.clone()) };
    let others = directory::Command::PutGrant(Box::new(full));
    for command in [hire, wrapped, others, directory::Command::SetMode { strict: false }] {
        assert_eq!(reason(world.directory(&command)), "ACCESS_DENIED", "{command:?}");
    }
}

#[test]
fn a_grant_names_only_what_exists_and_fits_its_kind() {
    let mut world = strict();
    let portal = Grant::standard(Grantee::Portal, "region");
    let too_much = Quotas { bookings_percent: Some(101), ..Quotas::default() };
    for (grant, expected) in [
        (Grant { id: "a b".into(), ..portal.clone() }, "FIELD_INVALID"),
        (Grant { actions: [Action::EnterRefusal].into(), ..portal.clone() }, "FIELD_INVALID"),
        (Grant { quotas: too_much, ..portal.clone() }, "FIELD_INVALID"),
        (Grant { offices: ["nowhere".into()].into(), ..portal.clone() }, "OFFICE_UNKNOWN"),
        (Grant { services: ["nothing".into()].into(), ..portal.clone() }, "SERVICE_UNKNOWN"),
    ] {
        assert_eq!(reason(put(&mut world, grant)), expected);
    }
    assert_eq!(reason(world.directory(&directory::Command::PutGrant(Box::new(portal)))), "ACCESS_DENIED");
}

#[test]
fn an_upgrade_gives_nobody_results_and_granting_them_needs_level_10() {
    assert!(Grantee::ALL.iter().all(|kind| !Grant::default_of(*kind).allows(Action::ReadResults)));
    let reader = Grant { actions: [Action::ReadResults].into(), ..Grant::empty(Grantee::Portal, PORTAL.1) };
    let mut world = strict();
    world.level = okno_domain::level::SERVICES;
    assert_eq!(reason(put(&mut world, reader.clone())), "FEATURE_LEVEL_LOW");
    world.level = okno_domain::level::RULES;
    put(&mut world, reader).unwrap();
}

#[test]
fn a_result_that_a_portal_added_under_an_earlier_release_is_an_ordinary_document() {
    let mut world = strict();
    let id = open(&mut world);
    world.case(&id, &document("1")).unwrap();
    let stored = world.cases[&id].state.documents().next().unwrap();
    for (by, kind) in [("portal", "other"), ("connector", "result"), ("operator", "result")] {
        let mut result = case::Document { kind: "result".into(), ..stored.clone() };
        result.added_by.kind = by.into();
        assert_eq!(result.effective_kind(), kind);
    }
}
