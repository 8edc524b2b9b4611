//! Tests revoking steps, extending terms, and correcting document rows and results.

use crate::entities::{
    replay_cases::{ADMIN, AUTHORITY, PORTAL, case, document, file, open, receipt, result, scan, send, step},
    services::{refused, returned, world_with},
    world::{Partition, World, moment},
};
use okno_domain::{
    case::{
        Command, Lifecycle, Reply, State, Step,
        amend::{Action, DocumentEdit, Length},
    },
    catalogue::Term,
    directory::{self, Role},
    entity::Refusal,
    file::Media,
    level, redact,
    time::DAY_MS,
};

const HEAD: (&str, &str) = ("operator", "olga");
const REASON: &str = "ошибка Образцова";

pub fn revoke(step: u32) -> Command {
    Action::Revoke { step }.because(REASON)
}

/// Returns the command that names the case's last step.
pub fn revoke_last(world: &World, id: &str) -> Command {
    revoke(case(world, id).steps().last().unwrap().number)
}

pub fn correct_result(reference: &str) -> Command {
    Action::CorrectResult { reference: Some(reference.into()), text: None }.because(REASON)
}

pub fn extend_until(day: &str) -> Command {
    Action::Extend(Length::Until(day.parse().unwrap())).because(REASON)
}

fn world() -> World {
    let mut world = world_with("", |service| service.details.transfer = Some(Term::working(1)));
    let officer = world.directory.state.person("anna").unwrap().clone();
    let head = directory::Person { id: HEAD.1.into(), role: Role::Head, ..officer };
    world.by(ADMIN, |world| world.directory(&directory::Command::PutPerson(head))).unwrap();
    world
}

/// Returns a case that is with the authority after two steps.
fn sent() -> (World, String) {
    let mut world = world();
    let id = open(&mut world);
    send(&mut world, &id);
    (world, id)
}

fn as_head(world: &mut World, id: &str, command: &Command) -> Result<Reply, Refusal> {
    world.by(HEAD, |world| world.case(id, command))
}

fn ready() -> Step {
    Step::MakeReady { note: String::new() }
}

fn issue() -> Step {
    Step::Issue { received_by: "заявитель".into(), paper_copy: false }
}

fn suspend() -> Step {
    Step::Suspend { reason: "more-papers".into(), term: None }
}

fn resume() -> Step {
    Step::Resume { note: String::new() }
}

fn deadline(world: &World, id: &str) -> String {
    case(world, id).head().deadline().unwrap().date.to_string()
}

#[test]
fn two_stray_steps_are_revoked_one_after_the_other_and_stay_on_record() {
    let (mut world, id) = sent();
    step(&mut world, &id, result());
    assert_eq!(refused(world.case(&id, &Action::Revoke { step: 0 }.because(" "))), "FIELD_INVALID");
    for state in [State::AtAuthority, State::Accepted] {
        world.case(&id, &revoke_last(&world, &id)).unwrap();
        assert_eq!(case(&world, &id).state(), state);
    }
    assert_eq!(refused(world.case(&id, &revoke(1))), "STEP_IRREVOCABLE");
    let names = Vec::from_iter(case(&world, &id).all_steps().map(|record| record.step.name()));
    assert_eq!(names, ["accept", "send-to-authority", "receive-result", "revoke", "revoke"]);
    assert_eq!(case(&world, &id).steps().len(), 1);
}

#[test]
fn each_revocation_restores_the_state_the_dates_the_timers_and_the_indexes() {
    let to_authority = || Step::SendToAuthority { register_number: String::new() };
    let ask = || Step::RequestInteragency { authority: "bureau".into(), subject: "справка".into() };
    let answer = |request| Step::InteragencyAnswered { request, answer: "да".into() };
    let refusal = Step::ReceiveRefusal { reason: "нет".into(), reference: "8".into() };
    for steps in [
        vec![to_authority(), suspend(), resume(), result(), ready(), issue(), Step::Archive],
        vec![ask(), ask(), answer(2), suspend(), answer(1), resume(), to_authority()],
        vec![to_authority(), suspend(), refusal, ready(), issue()],
        vec![to_authority(), returned(), Step::Withdraw { reason: "передумал".into() }, Step::Archive],
    ] {
        let mut world = world_with_long_term();
        let id = open(&mut world);
        step(&mut world, &id, Step::Accept);
        let snapshot = |world: &World| {
            let (root, rows) = (case(world, &id).head(), world.cases[&id].rows());
            let timers = Vec::from_iter(world.timers().into_iter().filter(|(_, entity, _)| entity.id == id));
            let rows = Vec::from_iter(rows.into_values().flatten());
            (root.life.clone(), root.due.clone(), root.requests_open, timers, rows)
        };
        let mut earlier = Vec::new();
        for next in steps {
            world.advance_to(world.now_ms + DAY_MS);
            earlier.push((next.name(), snapshot(&world)));
            step(&mut world, &id, next);
        }
        for (name, expected) in earlier.into_iter().rev() {
            let command = revoke_last(&world, &id);
            as_head(&mut world, &id, &command).unwrap();
            assert_eq!(snapshot(&world), expected, "{name}");
            assert!(!world.is_miscounted(&id), "{name}");
        }
    }
}

/// Returns a world in which no term ends within a month.
fn world_with_long_term() -> World {
    let mut world = world();
    crate::entities::services::publish(&mut world, "", |service| {
        (service.execution, service.details.transfer) = (Term::working(40), Some(Term::working(30)));
    });
    world
}

#[test]
fn two_people_at_once_revoke_one_step() {
    for named in [0, 3] {
        let (mut world, id) = sent();
        step(&mut world, &id, result());
        world.case(&id, &revoke(named)).unwrap();
        assert_eq!(refused(world.case(&id, &revoke(named))), "STEP_NOT_LAST", "the same person again");
        let second = as_head(&mut world, &id, &revoke(named)).unwrap_err();
        assert_eq!((second.reason.as_str(), second.details["last_step"].as_str()), ("STEP_NOT_LAST", "2"));
        assert_eq!(case(&world, &id).state(), State::AtAuthority);
        as_head(&mut world, &id, &revoke(2)).unwrap();
    }
}

#[test]
fn an_outside_system_neither_revokes_nor_is_corrected() {
    let (mut world, id) = sent();
    assert_eq!(refused(world.by(PORTAL, |world| world.case(&id, &revoke(0)))), "ACCESS_DENIED");
    world.by(AUTHORITY, |world| step(world, &id, result()));
    assert_eq!(refused(world.case(&id, &revoke(0))), "STEP_IRREVOCABLE");
    assert_eq!(refused(world.case(&id, &correct_result("8"))), "CORRECTION_IMPOSSIBLE");
}

#[test]
fn only_a_head_revokes_a_hand_out_and_the_officer_gets_the_case_back() {
    let (mut world, id) = sent();
    as_head(&mut world, &id, &Command::TakeOver).unwrap();
    let load = |world: &World| world.queues["tikhaya"].state.load_of(HEAD.1);
    for next in [result(), ready(), issue()] {
        step(&mut world, &id, next);
    }
    assert_eq!((refused(world.case(&id, &revoke(0))).as_str(), load(&world)), ("HEAD_REQUIRED", 0));
    as_head(&mut world, &id, &revoke(0)).unwrap();
    assert_eq!((case(&world, &id).state(), load(&world)), (State::ReadyForIssue, 1));
    assert!(case(&world, &id).age().is_none(), "the retention term has not begun");

    step(&mut world, &id, issue());
    let (sheet, signed) = (file(&mut world, 1, Media::Html), file(&mut world, 2, Media::Pdf));
    world.case(&id, &receipt(&sheet)).unwrap();
    world.case(&id, &Command::AttachSigned { print: 1, scan: Box::new(signed) }).unwrap();
    assert_eq!(refused(as_head(&mut world, &id, &revoke(0))), "PAPER_LEFT");
}

#[test]
fn a_case_that_was_never_ready_is_overdue_and_not_unclaimed() {
    let (mut world, id) = sent();
    step(&mut world, &id, result());
    step(&mut world, &id, ready());
    world.advance_to(world.now_ms + 60 * DAY_MS);
    step(&mut world, &id, Step::MarkUnclaimed);
    for expected in [(false, true), (true, false)] {
        world.case(&id, &revoke_last(&world, &id)).unwrap();
        world.advance_to(world.now_ms);
        let marks = &case(&world, &id).head().marks;
        assert_eq!((marks.deadline_passed_ms.is_some(), marks.storage_over_ms.is_some()), expected);
    }
}

#[test]
fn a_step_of_the_previous_release_is_revoked_after_the_level_is_raised() {
    let mut world = World::with_server();
    let id = open(&mut world);
    send(&mut world, &id);
    assert!(world.case(&id, &revoke(0)).is_err());
    world.level = level::SERVICES;
    world.case(&id, &revoke(0)).unwrap();
    assert_eq!(case(&world, &id).state(), State::Accepted);
}

#[test]
fn offline_work_follows_a_step_that_the_cluster_took_and_revoked() {
    let (world, id) = sent();
    let mut apart = Partition::of(world);
    step(&mut apart.office, &id, result());
    step(&mut apart.cluster, &id, suspend());
    apart.cluster.case(&id, &revoke(0)).unwrap();
    assert_eq!(apart.conflicts(), []);
    let synced = case(&apart.cluster, &id);
    assert_eq!((synced.state(), synced.head().steps_last), (State::ResultReceived, 5));
}

#[test]
fn an_extension_moves_the_deadline_and_later_suspensions_add_to_it() {
    let (mut world, id) = sent();
    let original = deadline(&world, &id);
    for wrong in ["2026-03-03", "2062-04-01"] {
        assert_eq!(refused(world.case(&id, &extend_until(wrong))), "FIELD_INVALID");
    }
    // Saturday moves to Monday, and the delivery takes one more day.
    world.case(&id, &extend_until("2026-04-04")).unwrap();
    assert_eq!(deadline(&world, &id), "2026-04-07");
    world.case(&id, &Action::Extend(Length::By(Term::working(5))).because(REASON)).unwrap();
    assert_eq!(deadline(&world, &id), "2026-04-14");
    step(&mut world, &id, suspend());
    assert_eq!(refused(world.case(&id, &extend_until("2026-05-20"))), "CORRECTION_IMPOSSIBLE");
    world.advance_to(world.now_ms + 2 * DAY_MS);
    step(&mut world, &id, resume());
    assert_eq!((deadline(&world, &id).as_str(), world.is_miscounted(&id)), ("2026-04-16", false));
    for _ in 0..4 {
        world.case(&id, &revoke_last(&world, &id)).unwrap();
    }
    assert_eq!(deadline(&world, &id), original);
}

#[test]
fn only_a_head_extends_an_overdue_case() {
    let (mut world, id) = sent();
    world.advance_to(moment("2026-03-20T10:00"));
    assert_eq!(refused(world.case(&id, &extend_until("2026-04-01"))), "HEAD_REQUIRED");
    as_head(&mut world, &id, &extend_until("2026-04-01")).unwrap();
    assert_eq!(case(&world, &id).head().marks.deadline_passed_ms, None);
    world.advance_to(moment("2026-04-03T10:00"));
    assert_eq!(case(&world, &id).head().marks.deadline_passed_ms, Some(moment("2026-04-03T00:00")));
}

#[test]
fn a_document_row_is_corrected_and_struck_out_after_acceptance() {
    let (mut world, id) = sent();
    world.case(&id, &document("0000 777777")).unwrap();
    let page = file(&mut world, 1, Media::Pdf);
    world.case(&id, &scan(1, &page)).unwrap();
    let correct = |edit| Action::CorrectDocument { document: 1, edit }.because(REASON);
    let number = correct(DocumentEdit { reference: Some("0000 777778".into()), ..DocumentEdit::default() });
    world.case(&id, &number).unwrap();
    let row = case(&world, &id).documents().next().unwrap();
    assert_eq!((row.kind.as_str(), row.reference.as_str(), row.sheets), ("passport", "0000 777778", 1));
    assert_eq!(refused(world.case(&id, &number)), "CORRECTION_IMPOSSIBLE");
    let thick = correct(DocumentEdit { sheets: Some(1_000_000), ..DocumentEdit::default() });
    assert_eq!(refused(world.case(&id, &thick)), "FIELD_INVALID");

    let strike = Action::StrikeDocument { document: 1 }.because(REASON);
    world.case(&id, &strike).unwrap();
    assert_eq!((case(&world, &id).documents().len(), case(&world, &id).scans().count()), (0, 0));
    assert_eq!(refused(world.case(&id, &strike)), "DOCUMENT_UNKNOWN");
}

#[test]
fn a_corrected_result_survives_a_revocation_and_no_reason_survives_redaction() {
    let (mut world, id) = sent();
    world.journal = Some(Vec::new());
    assert_eq!(refused(world.case(&id, &correct_result("8"))), "CORRECTION_IMPOSSIBLE");
    world.case(&id, &extend_until("2026-04-01")).unwrap();
    step(&mut world, &id, result());
    step(&mut world, &id, ready());
    world.case(&id, &correct_result("8")).unwrap();
    world.case(&id, &revoke(0)).unwrap();
    assert_eq!(case(&world, &id).head().life, Lifecycle::ResultReceived { reference: "8".into() });

    let events = Vec::from_iter(world.journal.iter().flatten().flat_map(|(.., events)| events));
    assert_eq!(format!("{events:?}").matches(REASON).count(), 3);
    assert!(!format!("{:?}", Vec::from_iter(events.into_iter().filter_map(redact::event))).contains(REASON));
}
