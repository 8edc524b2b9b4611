//! Tests that what was made from a case's data follows a correction, and that a skipped task warns (ADR 0034).

use crate::entities::{laws::person, world::World};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, Opening, Reply, Step, ledger,
        prints::Sheet,
        scans::{Action, Change, Check},
        set::Medium,
        todo::{Closable, Queue, Task},
    },
    file::{FileId, FileRef, Media},
    level,
    people::Applicant,
};

struct Desk {
    world: World,
    id: String,
}

fn file(n: u8, media: Media) -> FileRef {
    FileRef {
        id: FileId([n; 32]),
        size: 100,
        media,
        pages: u32::from(media.has_pages()),
        name: "лист".into(),
    }
}

pub fn renamed(first_name: &str, phone: &str) -> Command {
    let Applicant::Person(mut one) = person() else { unreachable!() };
    (one.name.first_name, one.contact.phone) = (first_name.into(), phone.into());
    let applicants = vec![Applicant::Person(one).into()];
    Command::CorrectApplicants {
        applicants,
        reason: "опечатка".into(),
        refilled: None,
        ids: Vec::new(),
        clears_contacts: false,
    }
}

impl Desk {
    /// Opens a draft whose application is printed, and scanned as file 1.
    fn new() -> Self {
        let mut world = World::with_office();
        world.level = level::TASKS;
        let (id, _) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
        let mut desk = Self { world, id };
        desk.add_application();
        desk.print(10);
        let act = Action::Add(vec![file(1, Media::Pdf)]);
        let change =
            Change { document: 1, revision: None, case_bytes_max: u64::MAX, act, check: Check::Unchecked };
        desk.give(Command::Scan(Box::new(change)));
        desk
    }

    fn give(&mut self, command: Command) -> Reply {
        self.world.case(&self.id, &command).unwrap()
    }

    fn case(&self) -> &Case {
        &self.world.cases[&self.id].state
    }

    fn add_application(&mut self) {
        let (reference, note, handling) = Default::default();
        let (kind, form) = ("application".into(), DocumentForm::Original);
        self.give(Command::AddDocument { kind, form, sheets: 1, reference, note, handling });
    }

    fn print(&mut self, n: u8) {
        let file = file(n, Media::Html);
        let sheet = Sheet {
            form: "application".into(),
            version: 0,
            of_service: false,
            applicants: [n; 32],
            file,
            shows: Vec::new(),
            kopecks: 0,
            is_comparable: false,
        };
        self.give(Command::RecordPrint { sheet: Box::new(sheet), once: false });
    }

    fn step(&mut self, step: Step) -> Vec<String> {
        let Reply::Advanced(advanced) = self.give(Command::Advance { step }) else { unreachable!() };
        advanced.warnings
    }

    fn must_sign(&self) -> bool {
        let must = self.case().todo(self.world.dated()).iter().any(|task| matches!(task, Task::SignAgain));
        assert_eq!(self.case().queues() == [Queue::Correct], must);
        must
    }

    /// Returns each application in the set, with the first bytes of its files' ids.
    fn sent(&self) -> Vec<(u32, Vec<u8>)> {
        let set = self.case().set(self.case().service(self.world.dated()).unwrap(), Medium::Channel);
        let ids = |one: okno_domain::case::set::SetDocument| {
            (one.number, one.files.iter().map(|own| own.file.id.0[0]).collect())
        };
        set.documents.into_iter().map(ids).collect()
    }
}

#[test]
fn the_set_has_the_application_that_was_signed_after_the_last_correction() {
    let mut desk = Desk::new();
    desk.step(Step::Accept);
    desk.give(renamed("Пётр", "+7 900 000-00-02"));
    assert!(!desk.must_sign(), "a telephone is no part of what is signed");
    desk.give(renamed("Павел", ""));
    assert!(desk.must_sign());
    desk.give(Command::AttachSigned { print: 1, scan: Box::new(file(2, Media::Pdf)) });
    assert!(desk.must_sign(), "that print has the earlier name");
    desk.print(11);
    assert!(desk.must_sign(), "nobody has signed the new print");
    desk.give(Command::AttachSigned { print: 2, scan: Box::new(file(3, Media::Pdf)) });
    assert_eq!((desk.must_sign(), desk.sent()), (false, vec![(1, vec![3])]));

    desk.give(renamed("Пётр", ""));
    assert_eq!(
        (desk.must_sign(), desk.sent()),
        (false, vec![(1, vec![1])]),
        "the first sheet is right again"
    );
    desk.give(renamed("Прохор", ""));
    assert_eq!((desk.must_sign(), desk.sent()), (true, vec![(1, vec![3])]), "the last signed sheet stays");
    desk.add_application();
    assert_eq!((desk.must_sign(), desk.sent()), (false, vec![(2, vec![])]));
    desk.give(renamed("Платон", ""));
    assert_eq!((desk.must_sign(), desk.sent()), (true, vec![(2, vec![])]), "a replaced row does not return");
}

#[test]
fn a_draft_that_is_accepted_with_an_outdated_print_must_be_signed_again() {
    for prints_again in [false, true] {
        let mut desk = Desk::new();
        desk.give(renamed("Павел", ""));
        if prints_again {
            desk.print(11);
        }
        desk.step(Step::Accept);
        assert_eq!(desk.must_sign(), !prints_again);
    }
}

#[test]
fn a_task_that_cannot_be_closed_before_the_raise_holds_no_case_up() {
    let mut desk = Desk::new();
    desk.step(Step::Accept);
    desk.step(Step::SendToAuthority { register_number: String::new() });
    desk.step(Step::ReturnForCorrection { reason: "Нет подписи".into() });
    let held = |level| desk.case().tasks_before_sending(desk.world.dated(), level).len();
    assert_eq!([held(level::TASKS - 1), held(level::TASKS)], [0, 1]);
}

#[test]
fn a_step_that_skips_a_task_warns_and_a_closed_task_returns_with_its_cause() {
    let mut desk = Desk::new();
    desk.step(Step::Accept);
    let (send, back) = (
        Step::SendToAuthority { register_number: String::new() },
        Step::ReturnForCorrection { reason: "Нет подписи".into() },
    );
    let close =
        |task| Command::from(ledger::Command::CloseTask { task, note: "сделано".into(), seen: None });
    desk.give(renamed("Павел", ""));
    assert_eq!(desk.step(send.clone()), ["TASK_SKIPPED sign-again"]);
    desk.step(back.clone());
    desk.give(close(Closable::SignAgain));
    desk.give(close(Closable::Correct));
    assert_eq!(
        desk.world.case(&desk.id.clone(), &close(Closable::Correct)).unwrap_err().reason,
        "CASE_TASK_UNKNOWN"
    );
    assert_eq!(desk.case().queues(), [Queue::Send]);
    assert_eq!(desk.step(send.clone()), [""; 0]);
    desk.step(back);
    desk.give(renamed("Прохор", ""));
    assert_eq!(desk.step(send), ["TASK_SKIPPED correct", "TASK_SKIPPED sign-again"]);
}

#[test]
fn a_wrong_scan_of_a_signed_print_leaves_the_set_until_that_is_sent() {
    let mut desk = Desk::new();
    desk.step(Step::Accept);
    desk.give(renamed("Павел", ""));
    desk.print(11);
    let attach = |n| Command::AttachSigned { print: 2, scan: Box::new(file(n, Media::Pdf)) };
    let discard = Command::from(ledger::Command::DiscardSigned {
        print: 2,
        reason: "чужое заявление".into(),
    });
    desk.give(attach(2));
    assert_eq!((desk.must_sign(), desk.sent()), (false, vec![(1, vec![2])]));
    desk.give(discard.clone());
    assert_eq!((desk.must_sign(), desk.sent()), (true, vec![(1, vec![1])]));
    desk.give(attach(3));
    assert_eq!((desk.must_sign(), desk.sent()), (false, vec![(1, vec![3])]));
    desk.step(Step::SendToAuthority { register_number: String::new() });
    assert_eq!(desk.world.case(&desk.id.clone(), &discard).unwrap_err().reason, "SCAN_FIXED");
}

#[test]
fn the_applicant_reads_no_reason_that_was_written_for_the_centre_alone() {
    for (returned_at, shown) in [(level::TASKS - 1, None), (level::TASKS, Some("Нет подписи"))] {
        let mut desk = Desk::new();
        desk.world.level = returned_at;
        desk.step(Step::Accept);
        desk.step(Step::SendToAuthority { register_number: String::new() });
        desk.step(Step::ReturnForCorrection { reason: "Нет подписи".into() });
        desk.world.level = level::TASKS;
        desk.add_application();
        let tasks = desk.case().todo(desk.world.dated());
        let reasons = tasks
            .iter()
            .filter_map(|task| if let Task::Enquire { reason } = task { Some(*reason) } else { None });
        assert_eq!(Vec::from_iter(reasons), [shown]);
    }
}

#[test]
fn a_fixed_scan_is_discarded_only_if_a_clerk_has_its_paper() {
    let mut desk = Desk::new();
    desk.id = desk.world.by(("portal", "portal-1"), |world| {
        world.open(&Opening::new("tikhaya", "paper", [person()]).into()).0
    });
    desk.add_application();
    let change = |document, act| {
        let change =
            Change { document, revision: None, case_bytes_max: u64::MAX, act, check: Check::Unchecked };
        Command::Scan(Box::new(change))
    };
    let discard = || Action::Discard { reason: "чужой скан".into() };
    let id = desk.id.clone();
    desk.world.by(("portal", "portal-1"), |world| {
        let (reference, note, handling) = Default::default();
        let (kind, form) = ("passport".into(), DocumentForm::Copy);
        world.case(&id, &Command::AddDocument { kind, form, sheets: 1, reference, note, handling }).unwrap();
    });
    desk.give(change(1, Action::Add(vec![file(1, Media::Pdf)])));
    desk.give(change(2, Action::Add(vec![file(2, Media::Pdf)])));
    desk.step(Step::Accept);
    assert_eq!(desk.world.case(&id, &change(2, discard())).unwrap_err().reason, "SCAN_FIXED");
    desk.give(change(1, discard()));
    assert_eq!([1, 2].map(|document| desk.case().scan(document).is_some()), [false, true]);
}

#[test]
fn a_scan_of_a_print_that_was_made_after_the_sending_can_be_removed() {
    let mut desk = Desk::new();
    desk.step(Step::Accept);
    desk.step(Step::SendToAuthority { register_number: String::new() });
    desk.world.now_ms += 1_000;
    desk.give(renamed("Павел", ""));
    desk.print(11);
    desk.give(Command::AttachSigned { print: 2, scan: Box::new(file(2, Media::Pdf)) });
    assert_eq!(desk.sent(), [(1, vec![2])]);
    desk.give(ledger::Command::DiscardSigned { print: 2, reason: "чужое заявление".into() }.into());
    assert_eq!(desk.sent(), [(1, vec![1])]);
}
