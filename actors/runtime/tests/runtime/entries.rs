//! Tests that the journal reveals whether a directory entry has changed since a client read it, and who
//! changed it.

use crate::world::{World, admin};
use okno_domain::{
    directory::{Command, ENTITY_ID, Part, Person, Role, Seen},
    entity::{EntityRef, Kind, Principal},
    registry::AnyCommand,
};

fn person(id: &str, name: &str) -> Command {
    Command::PutPerson(Person {
        id: id.into(),
        name: name.into(),
        role: Role::Officer,
        offices: vec!["tikhaya".into()],
        position: Default::default(),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn the_journal_reports_who_changed_an_entry_since_a_version() {
    let world = World::new();
    // Versions 1 to 3: an office, a window, and anna.
    world.seed().await;
    let put = async |by: &Principal, command: Command| {
        let target = EntityRef { kind: Kind::Directory, id: ENTITY_ID.into() };
        world.done(by, &target, AnyCommand::Directory(command)).await;
    };
    let since = |id: &str, version: u64| {
        let snapshot = world.runtime.query.snapshot().expect("readable");
        snapshot.directory_entry(&[format!("person:{id}")], version).expect("readable")
    };
    let root = Principal { kind: "admin".into(), id: "other".into() };
    put(&root, person("anna", "Вымыслова Анна Примеровна")).await;
    // Add more than one page of changes to other entries.
    for n in 0..300 {
        put(&admin(), person(&format!("officer-{n}"), "Примеров")).await;
    }
    for version in [1, 2, 3] {
        let entry = since("anna", version);
        assert_eq!(entry.seen, Seen::Outdated, "since {version}");
        assert_eq!(entry.changed.map(|(by, _)| by), Some(root.clone()), "since {version}");
    }
    for version in [4, 5, 304] {
        let entry = since("anna", version);
        let Seen::As(parts) = entry.seen else { panic!("nobody has changed her since {version}") };
        assert!(matches!(&parts[..], [Part::Person(anna)] if anna.name.ends_with("Примеровна")), "{parts:?}");
    }
    assert_eq!(since("boris", 3).seen, Seen::As(Vec::new()), "he was never there");
    assert_eq!(since("anna", 305).seen, Seen::Outdated, "a version that was lost with a restore");
    put(&admin(), Command::RemovePerson { id: "anna".into() }).await;
    assert_eq!(since("anna", 304).seen, Seen::Outdated);
    world.stop().await;
}
