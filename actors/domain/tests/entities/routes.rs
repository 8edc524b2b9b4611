//! Tests the routes of cases, the grounds of refusals and internal requests.

use crate::entities::{
    laws::person,
    replay_cases::{ADMIN, AUTHORITY, PORTAL, case, document, file, open, result, scan, send, step},
    services::{
        advance, ground, on_the_spot, publish, refused, register_result, returned, warnings, world_on,
        world_with,
    },
    world::World,
};
use okno_domain::{
    case::{Addressee, Command, RequestBody, State, Step, StepKind},
    catalogue::{GroupSpec, Process, RequestSpec, Route, SendOrder, Term, Wait},
    channel::{self, MessageState, Settings, Take, Verdict, VerdictKind},
    directory::{self, DayHours, QueueSettings},
    entity::{Entity, EntityRef, Kind},
    exchange::Content,
    queue::Queue,
    rows::{self, Table},
    time::DAY_MS,
};
use std::sync::Arc;

fn next(world: &World, id: &str) -> String {
    Vec::from_iter(case(world, id).next_steps().into_iter().map(StepKind::name)).join(" ")
}

fn taken(world: &World, id: &str) -> String {
    Vec::from_iter(case(world, id).steps().map(|record| record.step.name())).join(" ")
}

fn issue() -> Step {
    Step::Issue { received_by: "Образцов".into(), paper_copy: false }
}

fn make_ready() -> Step {
    Step::MakeReady { note: String::new() }
}

fn to_authority() -> Step {
    Step::SendToAuthority { register_number: String::new() }
}

#[test]
fn a_returned_case_keeps_its_term_and_gets_a_new_day_for_passing_it_on() {
    let mut world = world_with("", |service| service.details.transfer = Some(Term::working(1)));
    let id = open(&mut world);
    assert_eq!(next(&world, &id), "accept withdraw refuse-acceptance");
    send(&mut world, &id);
    let deadline = case(&world, &id).head().deadline().cloned();
    world.advance_to(world.now_ms + 2 * DAY_MS);
    assert_eq!(
        refused(advance(&mut world, &id, Step::ReturnForCorrection { reason: " ".into() })),
        "FIELD_INVALID"
    );
    world.by(AUTHORITY, |world| step(world, &id, returned()));
    let back = case(&world, &id);
    assert_eq!((back.state(), back.returned()), (State::Accepted, Some(("нет подписи", world.now_ms))));
    assert_eq!((back.head().deadline().cloned(), back.transfer_due()), (deadline, "2026-03-05".parse().ok()));
    assert!(!world.is_miscounted(&id));
    step(&mut world, &id, to_authority());
    assert_eq!(case(&world, &id).returned(), None);
}

#[test]
fn an_authority_issues_its_own_result() {
    let mut world = world_on(Route::IssuedByAuthority);
    let id = open(&mut world);
    send(&mut world, &id);
    step(&mut world, &id, result());
    assert_eq!(advance(&mut world, &id, make_ready()).unwrap_err().details["possible"], "issue");
    step(&mut world, &id, issue());
    assert_eq!(world.timers(), []);
}

/// Returns a portal's order that is ready. It has a file as its result, and with `is_on_paper` also a copy on paper.
fn ready_order(is_on_paper: bool) -> (World, String) {
    let mut world = world_on(Route::Centre);
    world.level = okno_domain::level::DELIVERIES;
    let id = world.by(PORTAL, open);
    if is_on_paper {
        world.case(&id, &document("1")).unwrap();
    }
    step(&mut world, &id, Step::Accept);
    let (kind, (reference, note, handling)) = ("result".into(), Default::default());
    let form = okno_domain::case::DocumentForm::Copy;
    world.case(&id, &Command::AddDocument { kind, form, sheets: 1, reference, note, handling }).unwrap();
    let file = file(&mut world, 1, okno_domain::file::Media::Pdf);
    world.case(&id, &scan(1 + u32::from(is_on_paper), &file)).unwrap();
    step(&mut world, &id, result());
    step(&mut world, &id, make_ready());
    (world, id)
}

#[test]
fn an_order_without_papers_ends_by_itself() {
    for (is_on_paper, expected) in [(false, State::Unclaimed), (true, State::ReadyForIssue)] {
        let (mut world, id) = ready_order(is_on_paper);
        world.advance_to(world.now_ms + DAY_MS);
        assert_eq!(case(&world, &id).state(), State::ReadyForIssue);
        world.advance_to(world.now_ms + 120 * DAY_MS);
        assert_eq!(case(&world, &id).state(), expected);
    }
}

#[test]
fn the_centre_decides_and_tolerates_the_released_path() {
    let mut world = world_on(Route::Centre);
    let (own, released) = (open(&mut world), open(&mut world));
    step(&mut world, &own, Step::Accept);
    assert_eq!(next(&world, &own), "request-interagency suspend receive-result receive-refusal withdraw");
    assert_eq!(refused(world.by(AUTHORITY, |world| advance(world, &own, result()))), "ACCESS_DENIED");
    for one in [result(), make_ready(), issue()] {
        step(&mut world, &own, one);
    }
    step(&mut world, &released, Step::Accept);
    assert_eq!(warnings(advance(&mut world, &released, to_authority())), ["ROUTE_BYPASSED"]);
    world.by(AUTHORITY, |world| step(world, &released, result()));
    assert_eq!(next(&world, &released), "make-ready");
}

#[test]
fn a_service_on_the_spot_is_one_commit_of_ordinary_steps() {
    let mut world = world_on(Route::OnTheSpot);
    let id = open(&mut world);
    assert_eq!(next(&world, &id), "accept withdraw complete-on-the-spot refuse-acceptance");
    let overlong = Step::CompleteOnTheSpot { reference: String::new(), received_by: "я".repeat(301) };
    assert_eq!(
        (refused(advance(&mut world, &id, overlong)), taken(&world, &id)),
        ("FIELD_TOO_LONG".into(), String::new())
    );
    world.journal = Some(Vec::new());
    let okno_domain::case::Reply::Advanced(reply) = step(&mut world, &id, on_the_spot()) else {
        panic!("a step")
    };
    assert_eq!((reply.step, reply.state, reply.warnings.len()), (4, State::Issued, 2));
    assert_eq!(
        (taken(&world, &id).as_str(), world.journal.iter().flatten().count()),
        ("accept receive-result make-ready issue", 1)
    );
    let issued = case(&world, &id);
    assert_eq!(
        issued.steps().last().unwrap().step,
        Step::Issue { received_by: person().display_name(), paper_copy: false }
    );
    assert!(issued.head().public_number().is_some() && world.timers().is_empty());

    let mut world = world_on(Route::Authority);
    let id = open(&mut world);
    for other in [on_the_spot(), register_result()] {
        assert_eq!(refused(advance(&mut world, &id, other)), "CASE_STEP_IMPOSSIBLE");
    }
}

#[test]
fn a_result_from_elsewhere_is_ready_at_once_and_has_a_number() {
    let mut world = world_on(Route::ResultOnly);
    let id = open(&mut world);
    assert_eq!(next(&world, &id), "withdraw register-result refuse-acceptance");
    assert_eq!(refused(advance(&mut world, &id, Step::Accept)), "CASE_STEP_IMPOSSIBLE");
    step(&mut world, &id, register_result());
    assert!(case(&world, &id).head().public_number().is_some());
    assert_eq!(Vec::from_iter(world.timers().into_iter().map(|(_, _, name)| name)), ["storage-over"]);
    assert_eq!(next(&world, &id), "issue mark-unclaimed");
}

/// Opens and accepts a case, sends its mandatory request, and answers it with `said` after `meanwhile`.
fn asked(route: Route, meanwhile: Option<Step>, said: VerdictKind) -> (World, String) {
    let mut world = world_on(route);
    let title = crate::entities::services::text("Бюро");
    let group = GroupSpec {
        code: "facts".into(),
        title: title.clone(),
        requests: vec![RequestSpec { channel: "bureau".into(), kind: "facts".into() }],
        wait: Wait::All,
        order: SendOrder::Parallel,
        blocking: true,
        mandatory: true,
        expires_ms: None,
    };
    world.by(ADMIN, |world| {
        let settings = Box::new(Settings { title, connectors: vec!["bureau".into()], ..Settings::default() });
        world.channel("bureau", &channel::Command::Configure { settings }).unwrap();
        let process = Process {
            module: "bureau".into(),
            service: "paper".into(),
            asks: vec![group],
            claimed: Vec::new(),
        };
        world.processes(&[Arc::new(process)]).unwrap();
    });
    let id = open(&mut world);
    step(&mut world, &id, Step::Accept);
    let body =
        RequestBody { subject: "Сведения".into(), key: String::new(), body: Content(b"{}".to_vec()) };
    world.case(&id, &Command::Ask { code: "facts".into(), bodies: vec![body] }).unwrap();
    if let Some(one) = meanwhile {
        step(&mut world, &id, one);
    }
    world.by(AUTHORITY, |world| {
        let take =
            channel::Command::Exchange { verdicts: Vec::new(), take: Take { messages: 1, bytes: u32::MAX } };
        let Ok(channel::Reply::Exchanged(exchanged)) = world.channel("bureau", &take) else {
            panic!("refused")
        };
        let MessageState::Out { token, .. } = exchanged.handed[0].state else { panic!("it is out") };
        let verdicts = vec![Verdict { id: exchanged.handed[0].id.clone(), token, said }];
        world.channel("bureau", &channel::Command::Exchange { verdicts, take: Take::default() }).unwrap();
    });
    (world, id)
}

#[test]
fn an_automatic_result_needs_every_mandatory_answer_and_otherwise_an_officer() {
    let yes = || VerdictKind::Complete { summary: "да".into(), body: None };
    let no = || VerdictKind::Reject { reason: "нет записи".into(), body: None };
    let (world, id) = asked(Route::Automatic, None, yes());
    assert_eq!(
        taken(&world, &id),
        "accept request-interagency interagency-answered receive-result make-ready"
    );

    let (mut world, id) =
        asked(Route::Automatic, Some(Step::Suspend { reason: "more-papers".into(), term: None }), yes());
    assert_eq!(case(&world, &id).state(), State::Suspended);
    step(&mut world, &id, Step::Resume { note: String::new() });
    assert_eq!(case(&world, &id).state(), State::ReadyForIssue);

    let (mut world, id) = asked(Route::Automatic, None, no());
    assert_eq!(refused(advance(&mut world, &id, to_authority())), "CASE_STEP_IMPOSSIBLE");
    step(&mut world, &id, result());

    let (world, id) = asked(Route::Centre, None, yes());
    assert_eq!(case(&world, &id).state(), State::Accepted);
    let (mut world, id) = asked(Route::Centre, None, no());
    assert_eq!(refused(advance(&mut world, &id, result())), "ASK_UNSATISFIED");

    let mut world = world_on(Route::Automatic);
    let id = open(&mut world);
    step(&mut world, &id, Step::Accept);
    assert_eq!(case(&world, &id).state(), State::Accepted, "without requests, nothing supports a result");
}

#[test]
fn a_refusal_names_its_grounds_and_the_missing_documents() {
    let mut world = world_with("", |service| {
        service.details.acceptance_grounds =
            vec![ground("incomplete", "Не все документы"), ground("torn", "Документ порван")];
        service.details.refusal_grounds = vec![ground("no-right", "Нет права")];
    });
    let codes = |codes: &[&str]| Vec::from_iter(codes.iter().map(|code| (*code).to_owned()));
    let recorded = |world: &World, id: &str| {
        let grounds = case(world, id).grounds(world.dated());
        (
            Vec::from_iter(grounds.iter().map(|ground| ground.code.clone())),
            case(world, id).steps().last().unwrap().step.clone(),
        )
    };
    let id = open(&mut world);
    world.case(&id, &document("1")).unwrap();
    let turn_away = |grounds| Step::RefuseAcceptance { grounds: codes(grounds), reason: "Лист 2".into() };
    assert_eq!(refused(advance(&mut world, &id, turn_away(&[]))), "FIELD_INVALID");
    assert_eq!(refused(advance(&mut world, &id, turn_away(&["no-right"]))), "GROUND_UNKNOWN");
    step(&mut world, &id, turn_away(&["torn", "Incomplete", "torn"]));
    let reason = "Не все документы; Документ порван. Лист 2".into();
    assert_eq!(recorded(&world, &id), (codes(&["incomplete", "torn"]), Step::RefuseApplication { reason }));
    assert!(case(&world, &id).acceptance_refused());
    assert_eq!(case(&world, &id).missing_documents(), ["application"]);

    let [coded, free] = [(); 2].map(|()| open(&mut world));
    let refusal = |reason: &str| Step::ReceiveRefusal { reason: reason.into(), reference: String::new() };
    send(&mut world, &coded);
    let on = |grounds| Step::RefuseOnGrounds {
        grounds: codes(grounds),
        reason: String::new(),
        reference: String::new(),
    };
    assert_eq!(refused(advance(&mut world, &coded, on(&[]))), "FIELD_INVALID");
    world.by(AUTHORITY, |world| step(world, &coded, on(&["no-right"])));
    assert_eq!(recorded(&world, &coded), (codes(&["no-right"]), refusal("Нет права")));
    assert!(!case(&world, &coded).acceptance_refused());
    send(&mut world, &free);
    step(&mut world, &free, refusal("своими словами"));
    assert_eq!(recorded(&world, &free), (Vec::new(), refusal("своими словами")));
}

#[test]
fn an_internal_request_is_listed_until_it_is_answered_or_the_case_ends() {
    let mut world = world_on(Route::Centre);
    let id = open(&mut world);
    step(&mut world, &id, Step::Accept);
    let ask = |addressee, days| Step::RequestInternal {
        addressee,
        subject: "Проверьте".into(),
        term: Term::working(days),
    };
    for wrong in [
        ask(Addressee::Officer("nobody".into()), 1),
        ask(Addressee::Unit(" ".into()), 1),
        ask(Addressee::Head, 0),
    ] {
        assert_eq!(refused(advance(&mut world, &id, wrong)), "FIELD_INVALID");
    }
    step(&mut world, &id, ask(Addressee::Officer("anna".into()), 5));
    step(&mut world, &id, ask(Addressee::Applicant, 1));
    assert!(
        case(&world, &id).requests().map(|request| &request.authority).eq(["Вымыслова Анна", "Заявитель"])
    );
    let listed = |world: &World| {
        Vec::from_iter(
            world.cases[&id].rows().into_values().flatten().filter(|row| row.table == Table::InternalRequest),
        )
    };
    let row = |due: &str, number| rows::internal_request("tikhaya", due.parse().unwrap(), number);
    assert_eq!(listed(&world), [row("2026-03-10", 1), row("2026-03-03", 2)]);
    step(&mut world, &id, Step::InteragencyAnswered { request: 1, answer: "Верно".into() });
    assert_eq!((listed(&world), case(&world, &id).state()), (vec![row("2026-03-03", 2)], State::Interagency));
    step(&mut world, &id, Step::Withdraw { reason: String::new() });
    assert_eq!((listed(&world), case(&world, &id).head().requests_open), (Vec::new(), 0));
}

#[test]
fn an_office_lists_no_slots_for_a_service_that_it_does_not_offer() {
    let slots = |office: &str| {
        let mut world = world_on(Route::Authority);
        world.by(ADMIN, |world| world.put_office("other", &[]));
        publish(&mut world, "", |service| service.details.offices = vec![office.into()]);
        let hours = vec![DayHours { weekday: 2, opens_minute: 600, closes_minute: 660 }];
        let mut settings = QueueSettings { office: "tikhaya".into(), hours, ..QueueSettings::default() };
        settings.booking.enabled = true;
        world
            .by(ADMIN, |world| world.directory(&directory::Command::PutQueueSettings(Box::new(settings))))
            .unwrap();
        let this = EntityRef { kind: Kind::Queue, id: "tikhaya".into() };
        let context = world.context(&this, uuid::Uuid::nil(), &world.directory.state);
        Queue::empty("tikhaya").free_slots("paper", jiff::civil::date(2026, 3, 3), &context).len()
    };
    assert!(slots("tikhaya") > 0);
    assert_eq!(slots("other"), 0);
}
