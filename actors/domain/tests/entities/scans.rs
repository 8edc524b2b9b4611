//! Tests a case's scans and the retention of the files that they refer to.

use crate::entities::{
    laws::person,
    world::{World, origin},
};
use okno_domain::{
    case::{
        Command, DocumentForm, Opening, Step,
        scans::{Action, Change, FILES_MAX, Scan},
        set::Medium,
    },
    entity::Refusal,
    file::{self, File, FileId, FileInfo, FileRef, Media, RETENTION_DAYS, Reader, plain_name},
    level,
    time::DAY_MS,
};

struct Desk {
    world: World,
    case: String,
}

impl Desk {
    /// Creates a fixture with a draft case that has one document.
    fn new() -> Self {
        let mut world = World::with_office();
        world.level = level::DOCUMENTS;
        let (case, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
        opened.unwrap();
        let mut desk = Self { world, case };
        desk.add_document();
        desk
    }

    fn add_document(&mut self) {
        let (kind, reference, note) = ("passport".into(), String::new(), String::new());
        let add = Command::AddDocument {
            kind,
            form: DocumentForm::Copy,
            sheets: 1,
            reference,
            note,
            handling: Default::default(),
        };
        self.world.case(&self.case, &add).unwrap();
    }

    fn store(&mut self, byte: u8, media: Media, pages: u32) -> FileRef {
        let id = FileId([byte; 32]);
        let facts = FileInfo { size: 1_000, media, pages, holders: vec![1, 2] };
        let officer = std::mem::replace(&mut self.world.origin, origin("node", "1", ""));
        let stored = file::Command::Stored { facts, reader: Reader::Office("tikhaya".into()) };
        self.world.give::<File>(&id.to_string(), &stored).unwrap();
        self.world.origin = officer;
        self.file(id).named(id, "скан").unwrap()
    }

    fn file(&mut self, id: FileId) -> &File {
        &self.world.held::<File>(&id.to_string()).state
    }

    fn act_on(&mut self, document: u32, act: Action) -> Result<(), Refusal> {
        let change =
            Change { document, revision: None, case_bytes_max: 150_000, act, check: Default::default() };
        self.world.case(&self.case, &Command::Scan(Box::new(change))).map(drop)
    }

    fn act(&mut self, act: Action) -> Result<(), String> {
        self.act_on(1, act).map_err(|refusal| refusal.reason)
    }

    fn scan(&self) -> &Scan {
        self.world.cases[&self.case].state.scan(1).unwrap()
    }

    fn wait_days(&mut self, days: i64) {
        self.world.advance_to(self.world.now_ms + days * DAY_MS);
    }
}

fn arrange(pages: &[(&FileRef, u32, u8)], more: &[&FileRef]) -> Action {
    Action::Arrange {
        pages: pages.iter().map(|(file, page, turn)| (file.id, *page, *turn)).collect(),
        more: more.iter().copied().cloned().collect(),
        without: Vec::new(),
    }
}

#[test]
fn pages_are_turned_moved_and_scanned_again_until_acceptance() {
    let mut desk = Desk::new();
    let (tiff, blurred) = (desk.store(1, Media::Tiff, 2), desk.store(2, Media::Jpeg, 1));
    desk.act(Action::Add(vec![tiff.clone()])).unwrap();
    assert_eq!(desk.scan().whole(), Some(&tiff));
    desk.act(Action::Add(vec![blurred.clone(), tiff.clone(), blurred.clone()])).unwrap();
    assert_eq!((desk.scan().pages.len(), desk.scan().whole()), (3, None));

    let sharp = desk.store(3, Media::Jpeg, 1);
    let pages = [(&sharp, 1, 0), (&tiff, 2, 1), (&tiff, 1, 0)];
    assert_eq!(desk.act(arrange(&pages, &[])), Err("FIELD_INVALID".into()));
    assert_eq!(desk.act(arrange(&[(&tiff, 3, 0)], &[])), Err("FIELD_INVALID".into()));
    desk.act(arrange(&pages, &[&sharp])).unwrap();
    assert_eq!(
        desk.scan().displayed().collect::<Vec<_>>(),
        [(sharp.id, 1, 0), (tiff.id, 2, 1), (tiff.id, 1, 0)]
    );
    let stale = Change {
        document: 1,
        revision: Some(2),
        case_bytes_max: u64::MAX,
        act: arrange(&[], &[]),
        check: Default::default(),
    };
    let refused = desk.world.case(&desk.case, &Command::Scan(Box::new(stale)));
    assert_eq!(refused.unwrap_err().reason, "SCAN_CHANGED");

    desk.world.case(&desk.case, &Command::Advance { step: Step::Accept }).unwrap();
    assert_eq!(desk.act(arrange(&[], &[])), Err("SCAN_FIXED".into()));
    assert_eq!(desk.act(Action::Add(vec![blurred.clone()])), Err("SCAN_FIXED".into()));
    // A scan added after the step can be changed until the next one.
    desk.add_document();
    desk.act_on(2, Action::Add(vec![tiff.clone()])).unwrap();
    desk.act_on(2, arrange(&[], &[])).unwrap();

    desk.wait_days(RETENTION_DAYS - 1);
    assert!(desk.file(blurred.id).head().kept.is_some());
    desk.wait_days(1);
    assert!(desk.file(blurred.id).head().kept.is_none());
    assert_eq!(desk.file(blurred.id).readers().count(), 0);
    for file in [&tiff, &sharp] {
        let head = desk.file(file.id).head();
        assert_eq!((head.kept.is_some(), head.references), (true, 1));
    }
}

#[test]
fn a_certification_covers_exact_bytes_and_ends_when_they_change() {
    let mut desk = Desk::new();
    let (front, back) = (desk.store(1, Media::Jpeg, 1), desk.store(2, Media::Jpeg, 1));
    let (pdf, signature) = (desk.store(3, Media::Pdf, 2), desk.store(4, Media::Signature, 0));
    let certify =
        |signs: &FileRef, with: &FileRef| Action::Certify { signs: signs.id, signature: with.clone() };
    assert_eq!(desk.act(certify(&pdf, &signature)), Err("SCAN_MISSING".into()));
    assert_eq!(desk.act(Action::Add(vec![signature.clone()])), Err("FIELD_INVALID".into()));
    desk.act(Action::Add(vec![front.clone(), back.clone()])).unwrap();
    desk.act(Action::Sign { signs: back.id, signature: signature.clone() }).unwrap();
    assert_eq!(desk.act(certify(&pdf, &signature)), Err("SCAN_NOT_WHOLE".into()));
    desk.act(Action::Composed(pdf.clone())).unwrap();
    assert_eq!(desk.act(certify(&front, &signature)), Err("SCAN_CHANGED".into()));
    assert_eq!(desk.act(certify(&pdf, &front)), Err("SIGNATURE_EXPECTED".into()));
    desk.act(certify(&pdf, &signature)).unwrap();
    assert_eq!(desk.scan().certified.as_ref().unwrap().stamp.by.id, "anna");

    desk.act(arrange(&[(&front, 1, 2)], &[])).unwrap();
    let scan = desk.scan();
    assert_eq!((&scan.certified, scan.whole(), scan.signatures.len()), (&None, None, 0));
    desk.world.case(&desk.case, &Command::RemoveDocument { document: 1 }).unwrap();
    desk.wait_days(RETENTION_DAYS);
    for file in [front, back, pdf, signature] {
        assert_eq!(desk.file(file.id).head().kept, None);
    }
}

#[test]
fn a_document_with_a_file_that_cannot_be_drawn_is_not_certified() {
    let mut desk = Desk::new();
    // Earlier releases stored a HEIC picture as a file without pages.
    let (jpeg, heic) = (desk.store(1, Media::Jpeg, 1), desk.store(2, Media::Other, 0));
    let (xml, signature) = (desk.store(3, Media::Xml, 0), desk.store(4, Media::Signature, 0));
    let certify = |signs: &FileRef| Action::Certify { signs: signs.id, signature: signature.clone() };
    desk.act(Action::Add(vec![xml.clone()])).unwrap();
    assert_eq!(desk.act(certify(&xml)), Err("SCAN_INCOMPLETE".into()));
    desk.act(Action::Add(vec![jpeg.clone(), heic.clone()])).unwrap();
    assert_eq!(desk.scan().undrawn().collect::<Vec<_>>(), [&heic]);
    assert_eq!(desk.act(certify(&jpeg)), Err("SCAN_INCOMPLETE".into()));
    let pages = vec![(jpeg.id, 1, 0)];
    desk.act(Action::Arrange { pages, more: Vec::new(), without: vec![heic.id] }).unwrap();
    desk.act(certify(&jpeg)).unwrap();
}

#[test]
fn a_file_that_is_uploaded_again_gains_pages_but_is_not_renumbered() {
    let mut desk = Desk::new();
    desk.world.level = level::INTAKE;
    desk.store(1, Media::Other, 0);
    assert_eq!(desk.store(1, Media::Heif, 1).pages, 1);
    desk.store(2, Media::Tiff, 2);
    assert_eq!(desk.store(2, Media::Tiff, 1).pages, 2);
}

#[test]
fn sent_documents_are_retained_and_removed_ones_are_not_sent() {
    let mut desk = Desk::new();
    let (tiff, xml, pdf) =
        (desk.store(1, Media::Tiff, 2), desk.store(2, Media::Xml, 0), desk.store(3, Media::Pdf, 1));
    let [own, first, second] = [4, 5, 6].map(|byte| desk.store(byte, Media::Signature, 0));
    desk.act(Action::Add(vec![xml.clone(), tiff.clone()])).unwrap();
    assert_eq!(desk.scan().whole(), Some(&tiff));
    desk.act(Action::Sign { signs: tiff.id, signature: own }).unwrap();
    desk.act(arrange(&[(&tiff, 2, 0)], &[])).unwrap();
    desk.act(Action::Composed(pdf.clone())).unwrap();
    desk.act(Action::Certify { signs: pdf.id, signature: first.clone() }).unwrap();
    desk.world.case(&desk.case, &Command::Advance { step: Step::Accept }).unwrap();
    let service = desk.world.catalogue.service("paper").unwrap();
    let set = desk.world.cases[&desk.case].state.set(service, Medium::Channel);
    assert_eq!(set.files(), [xml.id, pdf.id, first.id]);

    desk.act(Action::Certify { signs: pdf.id, signature: second }).unwrap();
    desk.wait_days(RETENTION_DAYS);
    assert!(desk.file(first.id).head().kept.is_some());
}

#[test]
fn a_printed_form_keeps_its_media_type_and_a_late_hold_marks_a_file_missing() {
    let mut desk = Desk::new();
    desk.store(1, Media::Html, 0);
    assert_eq!(desk.store(1, Media::Other, 0).media, Media::Html);
    let late = desk.store(2, Media::Jpeg, 1);
    desk.wait_days(RETENTION_DAYS);
    assert_eq!(desk.file(late.id).named(late.id, "скан"), None);
    desk.act(Action::Add(vec![late.clone()])).unwrap();
    assert_eq!(desk.file(late.id).named(late.id, "скан"), Some(late));
}

#[test]
fn a_portal_changes_its_own_documents_and_certifies_nothing() {
    let mut desk = Desk::new();
    let (pdf, signature) = (desk.store(1, Media::Pdf, 1), desk.store(2, Media::Signature, 0));
    desk.world.origin = origin("portal", "portal-1", "");
    desk.add_document();
    assert_eq!(desk.act(Action::Add(vec![pdf.clone()])), Err("ACCESS_DENIED".into()));
    desk.act_on(2, Action::Add(vec![pdf.clone()])).unwrap();
    desk.act_on(2, Action::Sign { signs: pdf.id, signature: signature.clone() }).unwrap();
    assert_eq!(
        desk.act_on(2, Action::Certify { signs: pdf.id, signature }).unwrap_err().reason,
        "ACCESS_DENIED"
    );
}

#[test]
fn documents_and_cases_have_bounds() {
    let mut desk = Desk::new();
    let files: Vec<_> = (0..=FILES_MAX).map(|byte| desk.store(byte as u8, Media::Png, 1)).collect();
    assert_eq!(desk.act(Action::Add(files.clone())), Err("CASE_LIMIT".into()));
    desk.act(Action::Add(files[1..].to_vec())).unwrap();
    desk.add_document();
    let thick = desk.store(200, Media::Pdf, u32::MAX);
    assert_eq!(desk.act_on(2, Action::Add(vec![thick])).unwrap_err().reason, "CASE_LIMIT");
    let large = FileRef { size: 50_001, ..desk.store(201, Media::Pdf, 1) };
    assert_eq!(desk.act_on(2, Action::Add(vec![large])).unwrap_err().reason, "CASE_FILES_LIMIT");
    desk.world.level = level::CALENDARS;
    assert_eq!(desk.act(arrange(&[], &[])), Err("FEATURE_LEVEL_LOW".into()));
}

#[test]
fn names_and_ids_are_taken_as_they_come() {
    assert_eq!(plain_name("C:\\fakepath\\Скан\u{202e}fdp.exe\r\n"), "Сканfdp.exe");
    assert_eq!(plain_name(&"я".repeat(500)).chars().count(), file::NAME_MAX);
    let id = FileId([0xab; 32]);
    assert_eq!(FileId::parse(&format!(" {} ", id.to_string().to_uppercase())), Some(id));
    for text in ["", "ab", &"g".repeat(64), &"a".repeat(65)] {
        assert_eq!(FileId::parse(text), None);
    }
}

#[test]
fn a_file_is_in_the_bucket_until_it_is_uploaded_again_or_removed() {
    use okno_domain::{entity::Entity as _, redact, registry::AnyEvent, rows::Table};
    let mut desk = Desk::new();
    let id = desk.store(1, Media::Pdf, 1).id;
    let cold = |name: &str| file::Cold { name: name.into(), key: [7; 32].into() };
    let move_as = |desk: &mut Desk, name: &str, stored_ms| {
        let officer = std::mem::replace(&mut desk.world.origin, origin("node", "1", ""));
        let moved =
            desk.world.give::<File>(&id.to_string(), &file::Command::Moved { cold: cold(name), stored_ms });
        desk.world.origin = officer;
        moved.map(|_| desk.file(id).head().cold.clone()).map_err(|refusal| refusal.reason)
    };
    let stored_ms = desk.file(id).head().changed_ms;
    assert_eq!(move_as(&mut desk, "early", stored_ms), Err("FEATURE_LEVEL_LOW".into()));
    desk.world.level = level::LIFE_CYCLE;
    assert_eq!(move_as(&mut desk, "stale", stored_ms - 1), Ok(None));
    assert_eq!(move_as(&mut desk, "first", stored_ms), Ok(Some(cold("first"))));
    assert_eq!(move_as(&mut desk, "second", stored_ms), Ok(Some(cold("first"))));
    assert!(redact::event(&AnyEvent::File(file::Event::Moved { cold: cold("first") })).is_none());
    let tables: Vec<Table> = desk.file(id).rows(None).iter().map(|row| row.table).collect();
    assert_eq!(tables, [Table::FileCold, Table::FileNamed, Table::FileUploaded]);

    desk.wait_days(1);
    desk.store(1, Media::Pdf, 1);
    assert_eq!(move_as(&mut desk, "late", stored_ms), Ok(None));
    let stored_ms = desk.file(id).head().changed_ms;
    assert_eq!(move_as(&mut desk, "again", stored_ms), Ok(Some(cold("again"))));
    desk.wait_days(file::RETENTION_DAYS_WITH_OFFICES + 1);
    let head = desk.file(id).head().clone();
    assert_eq!((head.kept, head.cold), (None, None));
    assert_eq!(move_as(&mut desk, "removed", head.changed_ms), Ok(None));
}
