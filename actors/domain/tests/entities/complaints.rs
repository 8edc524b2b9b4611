//! Tests who decides a complaint, its terms for forwarding and answering, its corrections and its attachments. Today
//! is Monday 2 March 2026, and the 9th is a day off.

use crate::entities::{
    registers::record,
    replay_cases::{ADMIN, file},
    world::{World, moment},
};
use jiff::civil::date;
use okno_domain::{
    complaint::{
        ATTACHMENTS_MAX, CORRECTIONS_MAX, Command, Complaint, Ground, Lodged, Outcome, Respondent, Superseded,
    },
    directory::{self, Person, Role},
    entity::Entity,
    erasure::{self, Order},
    file::{File, Media},
    level, redact,
};

/// Returns a world in which the officer `anna` has recorded the complaint `a`.
fn world(respondent: Respondent) -> World {
    let mut world = World::with_office();
    world.level = level::SERVICES;
    for (id, role) in [("head", Role::Head), ("colleague", Role::Officer), ("director", Role::Director)] {
        let offices = if role == Role::Director { Vec::new() } else { vec!["tikhaya".into()] };
        let person =
            Person {
                id: id.into(), name: "Примеров".into(), role, offices, position: Default::default()
            };
        world.by(ADMIN, |world| world.directory(&directory::Command::PutPerson(person))).unwrap();
    }
    world.journal = Some(Vec::new());
    let Command::Record { mut lodged, on } = record(Ground::Other, None) else { panic!("a record") };
    lodged.respondent = Some(respondent);
    assert_eq!(by(&mut world, "anna", Command::Record { lodged, on }), "ok");
    world
}

fn by(world: &mut World, person: &str, command: Command) -> String {
    let done = world.by(("operator", person), |world| world.give::<Complaint>("a", &command));
    done.map_or_else(|refusal| refusal.reason, |()| "ok".into())
}

fn complaint(world: &mut World) -> Complaint {
    world.held::<Complaint>("a").state.clone()
}

fn end(outcome: Outcome) -> Command {
    Command::End {
        outcome, answer: "Образцову".into(), reference: String::new(), on: None, remedy_by: None
    }
}

fn correction(world: &mut World, change: impl FnOnce(&mut Lodged)) -> Command {
    let now = complaint(world);
    let mut lodged = Box::new(now.recorded().unwrap().lodged.clone());
    change(&mut lodged);
    let seen = now.corrections().last().map_or(0, |last| last.number);
    Command::Correct { lodged, on: date(2026, 3, 2), seen, reason: "Образцов уточнил".into() }
}

fn correct(world: &mut World, person: &str, change: impl FnOnce(&mut Lodged)) -> String {
    let command = correction(world, change);
    by(world, person, command)
}

fn revoke() -> Command {
    Command::Revoke { reason: "Не та жалоба".into() }
}

fn sent() -> Command {
    Command::RecordSent { means: "Письмом Образцову".into(), on: None }
}

#[test]
fn a_complaint_against_the_centre_or_an_authority_is_only_forwarded() {
    for (respondent, head, director, last_day) in [
        (Respondent::Centre, "COMPLAINT_FOR_FOUNDER", "COMPLAINT_FOR_FOUNDER", 5),
        (Respondent::Head, "COMPLAINT_AGAINST_CALLER", "COMPLAINT_FOR_FOUNDER", 5),
        (Respondent::Authority, "COMPLAINT_FOR_AUTHORITY", "COMPLAINT_FOR_AUTHORITY", 3),
    ] {
        let mut world = world(respondent);
        assert_eq!(
            ["head", "director"].map(|who| by(&mut world, who, end(Outcome::Rejected))),
            [head, director]
        );
        world.advance_to(moment("2026-03-04T12:00"));
        assert_eq!(by(&mut world, "colleague", end(Outcome::Forwarded { to: "Бюро".into() })), "ok");
        world.advance_to(moment("2026-03-20T12:00"));
        let status =
            complaint(&mut world).forwarding_status(&world.catalogue, &world.directory.state, world.now_ms);
        assert_eq!((status.deadline.unwrap().date.day(), status.overdue), (last_day, last_day < 4));
    }
}

#[test]
fn only_its_recorder_takes_a_complaint_away_from_the_founder() {
    let mut world = world(Respondent::Centre);
    let outcomes = ["colleague", "head", "director", "anna"]
        .map(|who| correct(&mut world, who, |lodged| lodged.respondent = Some(Respondent::Employee)));
    assert_eq!(outcomes, ["ACCESS_DENIED", "COMPLAINT_FOR_FOUNDER", "COMPLAINT_FOR_FOUNDER", "ok"]);
    assert_eq!(by(&mut world, "director", end(Outcome::Upheld)), "ok");
}

#[test]
fn a_decision_can_be_revoked_until_its_answer_is_sent() {
    let mut world = world(Respondent::Employee);
    assert_eq!([sent(), revoke()].map(|command| by(&mut world, "head", command)), ["COMPLAINT_OPEN"; 2]);
    assert_eq!(by(&mut world, "head", end(Outcome::Rejected)), "ok");
    assert_eq!(correct(&mut world, "head", |lodged| lodged.text = "Другое".into()), "COMPLAINT_CLOSED");
    assert_eq!(correct(&mut world, "head", |lodged| lodged.contact = "ул. Тихая, 2".into()), "ok");
    assert_eq!(
        ["anna", "head", "head"].map(|who| by(&mut world, who, revoke())),
        ["ACCESS_DENIED", "ok", "COMPLAINT_OPEN"]
    );

    world.advance_to(moment("2026-03-06T12:00"));
    assert_eq!(by(&mut world, "head", end(Outcome::Upheld)), "ok");
    let decided = complaint(&mut world);
    let is_late = |time| decided.answer_status(&world.directory.state, moment(time)).overdue;
    assert_eq!(["2026-03-10T23:59", "2026-03-11T00:01"].map(is_late), [false, true]);
    assert_eq!(by(&mut world, "anna", sent()), "ok");
    assert_eq!((decided.is_pending(), complaint(&mut world).is_pending()), (true, false));
    assert_eq!(
        [sent(), revoke()].map(|command| by(&mut world, "head", command)),
        ["COMPLAINT_ANSWER_SENT"; 2]
    );
}

#[test]
fn a_correction_keeps_the_earlier_record_and_moves_the_term() {
    let mut world = world(Respondent::Employee);
    let stale = correction(&mut world, |lodged| lodged.text = "Другое".into());
    assert_eq!(correct(&mut world, "anna", |_| ()), "FIELD_INVALID");
    assert_eq!(correct(&mut world, "anna", |lodged| lodged.ground = Ground::DocumentsRefused), "ok");
    assert_eq!(by(&mut world, "head", stale), "FIELD_INVALID");
    let corrected = complaint(&mut world);
    let status = corrected.deadline_status(&world.catalogue, &world.directory.state, world.now_ms);
    assert_eq!(status.deadline.unwrap().date, date(2026, 3, 10));
    let before = &corrected.corrections().next().unwrap().before;
    assert!(matches!(before, Superseded::Record(old) if old.lodged.ground == Ground::Other));
    for n in 2..=CORRECTIONS_MAX + 1 {
        assert_eq!(
            correct(&mut world, "anna", |lodged| lodged.text = n.to_string()) == "ok",
            n <= CORRECTIONS_MAX
        );
    }
}

#[test]
fn erasure_takes_attachments_and_corrections_with_it() {
    let mut world = world(Respondent::Employee);
    let files: Vec<_> =
        (1..).take(ATTACHMENTS_MAX + 1).map(|byte| file(&mut world, byte, Media::Pdf)).collect();
    assert_eq!(by(&mut world, "anna", Command::Attach(files.clone())), "FIELD_INVALID");
    assert_eq!(correct(&mut world, "anna", |lodged| lodged.text = "Образцова обидели".into()), "ok");
    let attach = Command::Attach(files[..2].to_vec());
    let remove = Command::RemoveFile { file: files[0].id, reason: "Не Образцова".into() };
    for command in
        [attach.clone(), attach, remove, end(Outcome::Rejected), revoke(), end(Outcome::Upheld), sent()]
    {
        assert_eq!(by(&mut world, "head", command), "ok");
    }
    assert_eq!(complaint(&mut world).head().attachments, files[1..2]);
    let holds = |world: &mut World| {
        [0, 1].map(|n: usize| world.held::<File>(&files[n].id.to_string()).state.root().references)
    };
    assert_eq!(holds(&mut world), [1, 1]);

    let erase = Command::Erase(Box::new(Order::new(erasure::Ground::Request, "act-1", "обращение № 7")));
    world.by(ADMIN, |world| world.give::<Complaint>("a", &erase)).unwrap();
    assert_eq!(holds(&mut world), [0, 0]);
    let kept: Vec<_> =
        world.journal.iter().flatten().flat_map(|(_, _, events)| events).filter_map(redact::event).collect();
    let text = format!("{kept:?} {:?}", complaint(&mut world));
    assert!(!text.contains("Образцов"), "{text}");
}
