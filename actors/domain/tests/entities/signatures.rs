//! Tests who may sign what in a case, and who may report a signature's verification result.

use crate::entities::{
    laws::person,
    services::publish,
    world::{World, origin},
};
use okno_domain::{
    case::{
        Command, Opening, Step,
        signatures::{Check, Fault, Recheck, SIGNED_MAX, Signing, Subject},
    },
    catalogue::Route,
    directory::{self, Person, Role},
    file::{self, File, FileId, FileInfo, FileRef, Media, Reader},
    level,
};

fn give(world: &mut World, case: &str, (kind, id): (&str, &str), command: Command) -> Result<(), String> {
    world.origin = origin(kind, id, "");
    world.case(case, &command).map(drop).map_err(|refusal| refusal.reason)
}

fn stored(world: &mut World, byte: u8, media: Media) -> FileRef {
    let id = FileId([byte; 32]);
    world.origin = origin("node", "1", "");
    let facts = FileInfo { size: 1_000, media, pages: 0, holders: vec![1, 2] };
    world
        .give::<File>(
            &id.to_string(),
            &file::Command::Stored { facts, reader: Reader::Office("tikhaya".into()) },
        )
        .unwrap();
    FileRef { id, size: 1_000, media, pages: 0, name: "файл".into() }
}

#[test]
fn the_decider_or_a_head_signs_and_only_nodes_record_checks() {
    let mut world = World::with_office();
    world.level = level::STATE;
    let (case, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
    opened.unwrap();
    let [anna, boris, head, node] =
        [("operator", "anna"), ("operator", "boris"), ("operator", "vera"), ("node", "1")];
    give(&mut world, &case, anna, Command::Advance { step: Step::Accept }).unwrap();
    world.origin = origin("admin", "dev", "");
    for (id, role) in [("boris", Role::Officer), ("vera", Role::Head)] {
        let person = Person {
            id: id.into(),
            name: "Вымыслов".into(),
            role,
            offices: vec!["tikhaya".into()],
            position: Default::default(),
        };
        world.directory(&directory::Command::PutPerson(person)).unwrap();
    }
    let (content, signature) = (stored(&mut world, 0, Media::Other), stored(&mut world, 1, Media::Signature));
    let sign = |subject, signature: &FileRef, check| {
        Command::SignStatement(Box::new(Signing {
            subject,
            content: content.clone(),
            signature: signature.clone(),
            check,
        }))
    };
    let plain = || sign(Subject::Decision(1), &signature, Check::Unchecked);
    for (who, command, reason) in [
        (boris, plain(), "ACCESS_DENIED"),
        (("portal", "region"), plain(), "ACCESS_DENIED"),
        (anna, sign(Subject::Decision(2), &signature, Check::Unchecked), "SIGNATURE_UNKNOWN"),
        (anna, sign(Subject::Request(1), &signature, Check::Unchecked), "SIGNATURE_UNKNOWN"),
        (anna, sign(Subject::Decision(1), &content, Check::Unchecked), "SIGNATURE_EXPECTED"),
        (anna, sign(Subject::Decision(1), &signature, Check::Invalid(Fault::Revoked)), "SIGNATURE_INVALID"),
    ] {
        assert_eq!(give(&mut world, &case, who, command).unwrap_err(), reason);
    }
    for who in [anna, anna, head] {
        give(&mut world, &case, who, plain()).unwrap();
    }
    let checks = |world: &World| {
        world.cases[&case].state.signatures().into_iter().map(|(one, _)| one.check).collect::<Vec<_>>()
    };
    assert_eq!(checks(&world), [Check::Unchecked, Check::Unchecked]);

    let (stamp, check) = (world.cases[&case].state.signatures()[1].1.clone(), Check::Invalid(Fault::NotOwn));
    let found = Recheck {
        subject: Subject::Decision(1),
        content: content.id,
        signature: signature.id,
        stamp,
        check: check.clone(),
    };
    assert_eq!(
        give(&mut world, &case, head, Command::NoteCheck(Box::new(found.clone()))).unwrap_err(),
        "ACCESS_DENIED"
    );
    give(&mut world, &case, node, Command::NoteCheck(Box::new(found))).unwrap();
    assert_eq!(checks(&world), [Check::Unchecked, check]);

    for count in 2..=SIGNED_MAX {
        let more = stored(&mut world, u8::try_from(count).unwrap(), Media::Signature);
        let answer = give(&mut world, &case, anna, sign(Subject::Decision(1), &more, Check::Unchecked));
        assert_eq!(answer.err().as_deref(), (count == SIGNED_MAX).then_some("CASE_LIMIT"));
    }
    world.level = level::DOCUMENTS;
    assert_eq!(give(&mut world, &case, anna, plain()).unwrap_err(), "FEATURE_LEVEL_LOW");
}

#[test]
fn a_service_can_require_a_valid_signature_of_its_decision() {
    let (anna, none) = (("operator", "anna"), String::new);
    let granted = Step::ReceiveResult { reference: none(), note: none() };
    for decision in [granted, Step::ReceiveRefusal { reason: "Нет права".into(), reference: none() }]
    {
        let mut world = World::with_office();
        world.level = level::RULES;
        publish(&mut world, "", |service| {
            (service.details.route, service.details.signed_decision) = (Route::Centre, true)
        });
        let (case, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
        opened.unwrap();
        for step in [Step::Accept, decision] {
            give(&mut world, &case, anna, Command::Advance { step }).unwrap();
        }
        let valid = || Check::Valid(Box::default());
        for (at, step, check) in [(1, 1, valid()), (2, 2, Check::Unchecked), (3, 2, valid())] {
            let (content, signature) =
                (stored(&mut world, 0, Media::Other), stored(&mut world, at, Media::Signature));
            let signing = Signing { subject: Subject::Decision(step), content, signature, check };
            give(&mut world, &case, anna, Command::SignStatement(Box::new(signing))).unwrap();
            let ready =
                give(&mut world, &case, anna, Command::Advance { step: Step::MakeReady { note: none() } });
            assert_eq!(ready.err().as_deref(), (at < 3).then_some("SIGNATURE_MISSING"));
        }
    }
}
