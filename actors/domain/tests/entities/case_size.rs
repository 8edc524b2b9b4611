//! Tests the size limit of a case: the shares of staff and outside systems, and what a full case still takes.

use crate::entities::{
    laws::person,
    replay_cases::{PORTAL, case, open, result, send, step},
    world::{Partition, World},
};
use okno_domain::case::{Command, DocumentForm, OUTSIDE_BYTES_MAX, Opening, STAFF_BYTES_MAX, State, Step};
use okno_domain::grant::{Action, Grant, Grantee};

/// The size of the longest note: 4,000 characters of four bytes.
const NOTE_BYTES: u64 = 16_000;

fn document(note: String) -> Command {
    let (kind, reference) = ("passport".into(), String::new());
    Command::AddDocument {
        kind,
        form: DocumentForm::Copy,
        sheets: 1,
        reference,
        note,
        handling: Default::default(),
    }
}

/// Adds documents with this note until the case refuses one for its size. Returns the number added.
fn fill(world: &mut World, id: &str, note: &str) -> u64 {
    let mut added = 0;
    loop {
        match world.case(id, &document(note.to_owned())) {
            Ok(_) => added += 1,
            Err(refusal) => {
                assert_eq!(refusal.reason, "CASE_LIMIT");
                assert!(
                    refusal.details.contains_key("size") && refusal.text_ru.contains("размера"),
                    "{refusal:?}"
                );
                return added;
            }
        }
    }
}

fn longest_note() -> String {
    "🀄".repeat(4_000)
}

#[test]
fn a_portal_cannot_use_up_the_room_of_officers() {
    let mut world = World::with_office();
    let opening: Command = Opening::new("tikhaya", "paper", [person()]).into();
    let (id, opened) = world.by(PORTAL, |world| world.open(&opening));
    opened.unwrap();
    assert_eq!(world.by(PORTAL, |world| fill(world, &id, &longest_note())), OUTSIDE_BYTES_MAX / NOTE_BYTES);
    assert_eq!(fill(&mut world, &id, &longest_note()), STAFF_BYTES_MAX / NOTE_BYTES);
    world.case(&id, &Command::RemoveDocument { document: 20 }).unwrap();
    assert_eq!(fill(&mut world, &id, &longest_note()), 1, "a removed document frees its room");

    world.level = okno_domain::level::PARTIES;
    let mut grant = Grant { id: PORTAL.1.into(), ..Grant::default_of(Grantee::Portal).clone() };
    grant.actions.insert(Action::ExceedSize);
    super::grants::put(&mut world, grant).unwrap();
    world.by(PORTAL, |world| world.case(&id, &document(longest_note()))).expect("the grant lifts the limit");
}

#[test]
fn markup_counts_as_it_is_printed() {
    let mut world = World::with_office();
    let id = open(&mut world);
    assert_eq!(fill(&mut world, &id, &"\"".repeat(4_000)), STAFF_BYTES_MAX / (6 * 4_000));
}

#[test]
fn a_full_case_can_be_finished() {
    let mut world = World::with_office();
    let id = open(&mut world);
    fill(&mut world, &id, &longest_note());
    fill(&mut world, &id, "");
    send(&mut world, &id);
    let suspend = Command::Advance { step: Step::Suspend { reason: "more-papers".into(), term: None } };
    assert_eq!(world.case(&id, &suspend).unwrap_err().reason, "CASE_LIMIT");
    let issue = Step::Issue { received_by: "Образцов".into(), paper_copy: false };
    for next in [result(), Step::MakeReady { note: "готово".into() }, issue, Step::Archive] {
        step(&mut world, &id, next);
    }
    assert_eq!(case(&world, &id).state(), State::Archived);
}

#[test]
fn an_offline_document_is_replayed_into_a_full_case() {
    let mut world = World::with_server();
    let id = open(&mut world);
    let mut apart = Partition::of(world);
    let added = fill(&mut apart.cluster, &id, &longest_note());
    apart.office.case(&id, &document(longest_note())).unwrap();
    assert!(apart.conflicts().iter().all(|(_, stands)| *stands));
    assert_eq!(case(&apart.cluster, &id).documents().len() as u64, added + 1);
}
