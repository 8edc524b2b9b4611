//! Tests the versions of form templates and a case's records of printed forms.

use crate::entities::{
    laws::person,
    world::{World, origin},
};
use okno_domain::{
    case::{
        self, Opening, Step,
        prints::{PRINTS_MAX, SIGNED_MAX, Sheet},
    },
    exchange::Content,
    file::{File, FileId, FileRef, Media},
    form::{Command, Form, Reply, VERSIONS_MAX},
    level,
};

fn put(text: &str, seen: Option<u32>) -> Command {
    Command::Put { text: Content(text.into()), note: String::new(), seen }
}

#[test]
fn versions_of_a_template_stay_and_are_not_written_over() {
    let mut world = World::with_office();
    let give = |world: &mut World, command| world.give::<Form>("receipt", &command).map_err(|no| no.reason);
    assert_eq!(give(&mut world, put("один", None)).unwrap_err(), "FEATURE_LEVEL_LOW");
    world.level = level::DOCUMENTS;
    assert_eq!(give(&mut world, put("один", None)).unwrap_err(), "ACCESS_DENIED", "an officer");
    world.origin = origin("admin", "root", "");
    assert_eq!(give(&mut world, Command::Reset), Ok(Reply::Version(0)), "nothing to take back");
    assert_eq!(give(&mut world, put("один", Some(0))), Ok(Reply::Version(1)));
    assert_eq!(give(&mut world, put("один", Some(0))), Ok(Reply::Version(1)), "saved twice");
    assert_eq!(give(&mut world, put("два", Some(0))).unwrap_err(), "FORM_CHANGED");
    assert_eq!(give(&mut world, put("два", Some(1))), Ok(Reply::Version(2)));
    assert_eq!(give(&mut world, Command::Reset), Ok(Reply::Version(3)));
    let versions = world.held::<Form>("receipt").state.versions().to_vec();
    let texts: Vec<_> =
        versions.iter().map(|one| one.text.as_ref().and_then(|text| world.body(text))).collect();
    assert_eq!(texts, [Some("один".as_bytes()), Some("два".as_bytes()), None]);

    for number in 4..VERSIONS_MAX {
        assert_eq!(give(&mut world, put(&number.to_string(), None)), Ok(Reply::Version(number)));
    }
    assert_eq!(give(&mut world, put("ещё", None)).unwrap_err(), "FORM_LIMIT");
    assert_eq!(give(&mut world, Command::Reset), Ok(Reply::Version(VERSIONS_MAX)), "the way back stays open");
}

#[test]
fn a_blank_holds_its_file_and_keeps_the_version_of_each_time() {
    let mut world = World::with_office();
    let blank = |n, media| Command::PutBlank {
        places: Content(b"[]".to_vec()),
        file: Box::new(file(n, media)),
        note: String::new(),
        seen: None,
    };
    let give =
        |world: &mut World, command| world.give::<Form>("blank:paper", &command).map_err(|no| no.reason);
    world.level = level::OFFICES;
    assert_eq!(give(&mut world, blank(1, Media::Pdf)).unwrap_err(), "FEATURE_LEVEL_LOW");
    world.level = level::SERVICES;
    assert_eq!(give(&mut world, blank(1, Media::Pdf)).unwrap_err(), "ACCESS_DENIED", "an officer");
    world.origin = origin("admin", "root", "");
    assert_eq!(give(&mut world, blank(1, Media::Png)).unwrap_err(), "FIELD_INVALID");
    assert_eq!(give(&mut world, blank(1, Media::Pdf)), Ok(Reply::Version(1)));
    assert_eq!(give(&mut world, blank(1, Media::Pdf)), Ok(Reply::Version(1)), "saved twice");
    let first_ms = world.now_ms;
    world.now_ms += 1_000;
    assert_eq!(
        give(&mut world, blank(2, Media::Pdf)),
        Ok(Reply::Version(2)),
        "the same places on another file"
    );
    assert_eq!(give(&mut world, Command::RemoveBlank), Ok(Reply::Version(3)));
    for n in [1, 2] {
        assert_eq!(world.held::<File>(&file(n, Media::Pdf).id.to_string()).state.head().references, 1);
    }
    let form = &world.held::<Form>("blank:paper").state;
    let numbers =
        [first_ms - 1, first_ms + 999, i64::MAX].map(|at| form.version_at(at).map(|one| one.number));
    assert_eq!(numbers, [None, Some(1), Some(3)]);
}

fn file(n: usize, media: Media) -> FileRef {
    let mut id = [media as u8; 32];
    id[..8].copy_from_slice(&(n as u64).to_be_bytes());
    FileRef { id: FileId(id), size: 100, media, pages: 0, name: "файл".into() }
}

#[test]
fn a_case_records_each_sheet_once_and_holds_its_files() {
    let mut world = World::with_office();
    world.level = level::DOCUMENTS;
    let (id, _) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
    let withdraw = case::Command::Advance { step: Step::Withdraw { reason: "передумала".into() } };
    world.case(&id, &withdraw).unwrap();
    let give = |world: &mut World, command| match world.case(&id, &command) {
        Ok(case::Reply::Printed(print)) => Ok((print.number, print.signed.len())),
        other => Err(other.unwrap_err().reason),
    };
    let record = |n, once| {
        let sheet = Sheet {
            kopecks: 0,
            form: "consent".into(),
            version: 0,
            of_service: false,
            applicants: [0; 32],
            file: file(n, Media::Html),
            shows: vec![file(n, Media::Tiff).id],
            is_comparable: false,
        };
        case::Command::RecordPrint { sheet: Box::new(sheet), once }
    };
    assert_eq!(give(&mut world, record(1, true)), Ok((1, 0)), "also after the end");
    assert_eq!(give(&mut world, record(1, false)), Ok((1, 0)), "the same bytes");
    assert_eq!(give(&mut world, record(2, true)), Ok((1, 0)), "the same form");
    assert_eq!(give(&mut world, record(2, false)), Ok((2, 0)));

    let attach = |print, n, media| case::Command::AttachSigned { print, scan: Box::new(file(n, media)) };
    assert_eq!(give(&mut world, attach(3, 1, Media::Pdf)).unwrap_err(), "PRINT_UNKNOWN");
    assert_eq!(give(&mut world, attach(1, 1, Media::Html)).unwrap_err(), "FIELD_INVALID");
    for n in [1].into_iter().chain(1..=SIGNED_MAX) {
        assert_eq!(give(&mut world, attach(1, n, Media::Pdf)), Ok((1, n)));
    }
    assert_eq!(give(&mut world, attach(1, 99, Media::Pdf)).unwrap_err(), "CASE_LIMIT");
    for held in [file(1, Media::Html), file(1, Media::Tiff), file(2, Media::Html), file(1, Media::Pdf)] {
        assert_eq!(world.held::<File>(&held.id.to_string()).state.head().references, 1, "{held:?}");
    }
    for n in 3..=PRINTS_MAX {
        give(&mut world, record(n, false)).unwrap();
    }
    assert_eq!(give(&mut world, record(999, false)).unwrap_err(), "CASE_LIMIT");
    world.origin = origin("portal", "gosuslugi", "");
    assert_eq!(give(&mut world, record(1, false)).unwrap_err(), "ACCESS_DENIED");
}
