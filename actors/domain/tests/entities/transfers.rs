//! Tests the inbox and the delivery of cases to authorities, by transfer register or through a channel.

use crate::entities::{
    laws::person,
    services::{returned, world_on},
    world::{World, origin},
};
use okno_domain::{
    case::{
        self, Case, DocumentForm, GroupState, Opening, RequestBody, State, Step,
        authority::AuthorityAction,
        handover::{Dispatch, SET_KIND},
        inbox::ReviewResult,
        scans::{Action, Change},
        set::{Medium, Missing},
    },
    catalogue::{
        self, Catalogue, GroupSpec, Process, RequestSpec, Route, SendOrder, SourceFile, Text, Wait, files,
    },
    channel::{self, MessageState, Settings, Take, VerdictKind},
    directory::{self, Person, Position, Role},
    entity::{Decision, Entity, EntityRef, EventMeta, Kind, Refusal},
    exchange::Content,
    file::{File, FileId, FileRef, Media},
    level,
    message::Message,
    rows::Table,
    time::DAY_MS,
    transfer::{self, AuthorityResponse, Command, LINES_MAX, LineStatus, Purpose, Transfer},
};
use std::sync::Arc;

const ONE: &str = "tikhaya:1";
const TWO: &str = "tikhaya:2";
const COMPLETE: &[&str] = &["application", "passport"];

struct Desk {
    world: World,
    prints: u8,
}

fn reason<T>(result: Result<T, Refusal>) -> Result<(), String> {
    result.map(drop).map_err(|refusal| refusal.reason)
}

fn no(code: &str) -> Result<(), String> {
    Err(code.to_owned())
}

fn file(byte: u8, media: Media, pages: u32) -> FileRef {
    FileRef { id: FileId([byte; 32]), size: 1_000, media, pages, name: format!("файл {byte}") }
}

impl Desk {
    fn new() -> Self {
        let mut world = World::with_office();
        world.level = level::DOCUMENTS;
        Self { world, prints: 0 }
    }

    fn draft(&mut self, office: &str, kinds: &[&str]) -> String {
        let (id, opened) = self.world.open(&Opening::new(office, "paper", [person()]).into());
        opened.unwrap();
        kinds.iter().for_each(|kind| self.document(&id, kind, DocumentForm::Original));
        id
    }

    fn document(&mut self, id: &str, kind: &str, form: DocumentForm) {
        let (kind, reference, note) = (kind.into(), String::new(), String::new());
        self.world
            .case(
                id,
                &case::Command::AddDocument {
                    kind,
                    form,
                    sheets: 1,
                    reference,
                    note,
                    handling: Default::default(),
                },
            )
            .unwrap();
    }

    fn scan(&mut self, id: &str, document: u32, act: Action) {
        let change =
            Change { document, revision: None, case_bytes_max: u64::MAX, act, check: Default::default() };
        self.world.case(id, &case::Command::Scan(Box::new(change))).unwrap();
    }

    fn accepted(&mut self, kinds: &[&str]) -> String {
        let id = self.draft("tikhaya", kinds);
        self.step(&id, Step::Accept);
        id
    }

    fn step(&mut self, id: &str, step: Step) {
        self.world.case(id, &case::Command::Advance { step }).unwrap();
    }

    fn case(&self, id: &str) -> &Case {
        &self.world.cases[id].state
    }

    fn register(&mut self, id: &str) -> &Transfer {
        &self.world.held::<Transfer>(id).state
    }

    fn give(&mut self, id: &str, command: Command) -> Result<(), String> {
        reason(self.world.give::<Transfer>(id, &command))
    }

    fn open(&mut self, id: &str, purpose: Purpose) {
        self.give(id, Command::Open { authority: "bureau".into(), purpose }).unwrap();
    }

    /// Issues a register command about one case. Returns an error if the register refuses it or the case
    /// declines it.
    fn about(&mut self, id: &str, case: &str, command: Command) -> Result<(), String> {
        self.give(id, command)?;
        let line = self.register(id).line(case).unwrap();
        assert!(!line.awaited, "the case has answered");
        line.declined.as_ref().map_or(Ok(()), |refusal| no(&refusal.reason))
    }

    fn add(&mut self, id: &str, case: &str, reason: &str) -> Result<(), String> {
        self.about(id, case, Command::Add { case: case.into(), reason: reason.into() })
    }

    fn print(&mut self, id: &str) -> Result<(), String> {
        self.prints += 1;
        let revision = self.register(id).head().revision;
        self.give(id, Command::KeepPrint { revision, file: file(self.prints, Media::Html, 0), rows: None })
    }

    fn hand_over(&mut self, id: &str) -> Result<(), String> {
        self.give(
            id,
            Command::HandOver {
                given_by: "Вымыслова А.".into(), taken_by: "Курьеров К.".into()
            },
        )
    }

    fn check_off(&mut self, case: &str, refusal: Option<&str>, ready: bool) -> Result<(), String> {
        let back = AuthorityResponse { refusal: refusal.map(Into::into), reference: "№ 7".into(), ready };
        self.about(ONE, case, Command::CheckOff { case: case.into(), back })
    }

    fn statuses(&mut self, id: &str) -> Vec<LineStatus> {
        self.register(id).lines().iter().map(|line| line.stands).collect()
    }

    fn references(&mut self, byte: u8) -> u64 {
        self.world.held::<File>(&FileId([byte; 32]).to_string()).state.head().references
    }

    fn review(&mut self, id: &str, verdict: ReviewResult) -> Result<(), String> {
        reason(self.world.case(id, &case::Command::Review(verdict)))
    }
}

#[test]
fn cases_go_out_on_a_register_and_are_checked_off_against_it() {
    let mut desk = Desk::new();
    let cases: [String; 5] = std::array::from_fn(|_| desk.accepted(COMPLETE));
    desk.open(ONE, Purpose::Sets);
    assert_eq!(desk.print(ONE), no("TRANSFER_EMPTY"));
    cases.iter().for_each(|case| desk.add(ONE, case, "").unwrap());
    assert_eq!(desk.check_off(&cases[0], None, false), no("TRANSFER_STATE"));
    assert_eq!(desk.hand_over(ONE), no("TRANSFER_NOT_PRINTED"));
    desk.print(ONE).unwrap();
    let nameless = Command::HandOver { given_by: "Вымыслова А.".into(), taken_by: " ".into() };
    assert_eq!(desk.give(ONE, nameless), no("FIELD_INVALID"));
    desk.hand_over(ONE).unwrap();
    assert_eq!(desk.statuses(ONE), [LineStatus::Out; 5]);
    desk.print(ONE).unwrap();
    assert_eq!((desk.references(1), desk.references(3)), (0, 0));
    assert_eq!(desk.references(2), 1, "what was signed stays");
    let sent = desk.case(&cases[0]).steps().last().unwrap();
    assert_eq!(sent.step, Step::SendToAuthority { register_number: "1".into() });
    assert_eq!((sent.to, sent.stamp.window.as_str()), (State::AtAuthority, "1"));
    assert_eq!(desk.give(ONE, Command::Cancel), no("TRANSFER_STATE"));
    let late = desk.accepted(COMPLETE);
    assert_eq!(desk.add(ONE, &late, ""), no("TRANSFER_STATE"));
    assert_eq!(desk.check_off(&late, None, false), no("CASE_NOT_ON_TRANSFER"));

    desk.check_off(&cases[0], None, true).unwrap();
    assert_eq!(desk.case(&cases[0]).state(), State::ReadyForIssue);
    assert_eq!(desk.check_off(&cases[0], None, true), no("CASE_CHECKED_OFF"));
    desk.check_off(&cases[1], Some("нет оснований"), false).unwrap();
    assert_eq!(desk.case(&cases[1]).state(), State::Refused);
    // A result that bypasses the register still counts as back, but a withdrawn case's documents do not.
    desk.step(&cases[2], Step::ReceiveResult { reference: String::new(), note: String::new() });
    desk.step(&cases[3], Step::Withdraw { reason: String::new() });
    desk.step(&cases[4], Step::Suspend { reason: "more-papers".into(), term: None });
    assert_eq!(desk.check_off(&cases[4], None, true), no("CASE_STEP_IMPOSSIBLE"));
    use LineStatus::{Out, PapersBack, RefusalBack, ResultBack};
    assert_eq!(desk.statuses(ONE), [ResultBack, RefusalBack, ResultBack, Out, Out]);
    let tables =
        |desk: &mut Desk| -> Vec<_> { desk.register(ONE).rows(None).iter().map(|row| row.table).collect() };
    assert_eq!(tables(&mut desk), [Table::TransferByOffice, Table::TransferUnfinished]);

    desk.check_off(&cases[3], None, true).unwrap();
    assert_eq!(desk.case(&cases[3]).state(), State::Withdrawn);
    desk.step(&cases[4], Step::Resume { note: String::new() });
    desk.check_off(&cases[4], None, false).unwrap();
    assert_eq!(desk.statuses(ONE), [ResultBack, RefusalBack, ResultBack, PapersBack, ResultBack]);
    assert_eq!(desk.register(ONE).state(), transfer::State::Closed);
    assert_eq!(tables(&mut desk), [Table::TransferByOffice]);

    for _ in 0..2 {
        desk.give(ONE, Command::AttachScan { file: file(99, Media::Pdf, 1) }).unwrap();
    }
    assert_eq!((desk.register(ONE).head().scans.len(), desk.references(99)), (1, 1));
}

#[test]
fn a_case_is_on_one_register_at_most_and_a_sheet_is_outdated_when_one_leaves() {
    let mut desk = Desk::new();
    let [stays, moves, withdraws]: [String; 3] = std::array::from_fn(|_| desk.accepted(COMPLETE));
    desk.world.level = level::LIFE_CYCLE;
    desk.open(ONE, Purpose::Sets);
    desk.open(TWO, Purpose::Sets);
    let again = Command::Open { authority: "bureau".into(), purpose: Purpose::Sets };
    assert_eq!(desk.give(TWO, again), no("TRANSFER_EXISTS"));
    [&stays, &moves, &withdraws].iter().for_each(|case| desk.add(ONE, case, "").unwrap());
    assert_eq!(desk.add(ONE, &moves, ""), no("CASE_ON_TRANSFER"));
    assert_eq!(desk.add(TWO, &moves, ""), no("CASE_ON_TRANSFER"));
    desk.about(ONE, &moves, Command::Remove { case: moves.clone() }).unwrap();
    desk.add(TWO, &moves, "").unwrap();

    desk.print(ONE).unwrap();
    desk.print(ONE).unwrap();
    assert_eq!((desk.references(1), desk.references(2)), (0, 1), "the last sheet counts");
    let outdated = desk.world.held::<File>(&FileId([1; 32]).to_string()).state.head();
    assert_eq!((&outdated.kept, outdated.until_ms), (&None, None), "no erasure would find it later");
    assert_eq!(desk.add(ONE, &moves, ""), no("CASE_ON_TRANSFER"));
    assert!(desk.register(ONE).print().is_some(), "what was declined changes no sheet");
    desk.step(&withdraws, Step::Withdraw { reason: String::new() });
    assert_eq!(desk.statuses(ONE), [LineStatus::Listed]);
    assert_eq!(desk.hand_over(ONE), no("TRANSFER_NOT_PRINTED"));
    desk.print(ONE).unwrap();
    assert_eq!((desk.references(2), desk.references(3)), (0, 1));

    desk.give(TWO, Command::Cancel).unwrap();
    assert_eq!(desk.statuses(TWO), []);
    desk.add(ONE, &moves, "").unwrap();
}

/// The test world delivers messages at once, so this test delivers the two crossing messages by hand.
#[test]
fn a_case_leaving_during_hand_over_stays_on_the_sheet_as_stray() {
    let mut desk = Desk::new();
    let id = desk.accepted(COMPLETE);
    desk.open(ONE, Purpose::Sets);
    desk.add(ONE, &id, "").unwrap();
    desk.print(ONE).unwrap();
    let (mut case, mut register) = (desk.case(&id).clone(), desk.register(ONE).clone());
    let meta = EventMeta { time_ms: desk.world.now_ms, origin: desk.world.origin.clone() };
    fn commit<E: Entity>(entity: &mut E, decision: Decision<E>, meta: &EventMeta) -> Option<Message> {
        decision.events.iter().for_each(|event| entity.evolve(event, meta));
        let mut sends = decision.sends.into_iter();
        sends.find(|send| matches!(send.target.kind, Kind::Case | Kind::Transfer)).map(|send| send.message)
    }
    desk.world.in_queue("tikhaya", |context| {
        let withdraw = case::Command::Advance { step: Step::Withdraw { reason: String::new() } };
        let withdrawn = case.decide(&withdraw, context).unwrap();
        let left = commit(&mut case, withdrawn, &meta).unwrap();
        let hand_over = Command::HandOver {
            given_by: "Вымыслова А.".into(), taken_by: "Курьеров К.".into()
        };
        let handed = register.decide(&hand_over, context).unwrap();
        let order = commit(&mut register, handed, &meta).unwrap();
        assert!(!register.is_settled());
        let declined =
            case.receive(&EntityRef { kind: Kind::Transfer, id: ONE.into() }, &order, context).unwrap();
        for report in [left, commit(&mut case, declined, &meta).unwrap()] {
            let heard =
                register.receive(&EntityRef { kind: Kind::Case, id: id.clone() }, &report, context).unwrap();
            commit(&mut register, heard, &meta);
        }
    });
    assert_eq!((case.state(), register.lines()[0].stands), (State::Withdrawn, LineStatus::Astray));
    assert!(register.is_settled() && register.print().is_some());
    assert_eq!(register.state(), transfer::State::Closed);
}

#[test]
fn a_register_takes_a_bounded_number_of_ready_cases_of_its_own_office() {
    let mut desk = Desk::new();
    desk.world.generation = 3;
    desk.open(ONE, Purpose::Sets);
    assert_eq!(desk.register(ONE).head().number, "1/3", "no number of before a restore is given again");
    let draft = desk.draft("tikhaya", COMPLETE);
    assert_eq!(desk.add(ONE, &draft, ""), no("CASE_NOT_READY"));
    assert_eq!(desk.add(ONE, "0198c0de-0000-7000-8000-000000000001", ""), no("CASE_UNKNOWN"));
    assert_eq!(desk.add(TWO, &draft, ""), no("TRANSFER_UNKNOWN"));
    let open = |authority: &str| Command::Open { authority: authority.into(), purpose: Purpose::Sets };
    assert_eq!(desk.give(TWO, open("nobody")), no("AUTHORITY_UNKNOWN"));

    let officer = std::mem::replace(&mut desk.world.origin, origin("admin", "root", ""));
    desk.world.put_office("rechnaya", &[]);
    desk.world.origin = origin("portal", "epgu", "");
    let foreign = desk.draft("rechnaya", COMPLETE);
    assert_eq!(desk.give(TWO, open("bureau")), no("ACCESS_DENIED"));
    desk.world.origin = officer;
    assert_eq!(desk.add(ONE, &foreign, ""), no("OFFICE_FOREIGN"));
    assert_eq!(desk.give("rechnaya:1", open("bureau")), no("OFFICE_FOREIGN"));

    for _ in 0..LINES_MAX {
        let case = desk.accepted(&[]);
        desk.add(ONE, &case, "донесут").unwrap();
    }
    let more = desk.accepted(COMPLETE);
    assert_eq!(desk.add(ONE, &more, ""), no("TRANSFER_LIMIT"));
    desk.world.level = level::CALENDARS;
    assert_eq!(desk.give(TWO, open("bureau")), no("FEATURE_LEVEL_LOW"));
}

#[test]
fn the_catalogue_says_what_a_set_must_hold() {
    let mut desk = Desk::new();
    desk.open(ONE, Purpose::Sets);
    let case = desk.accepted(&["passport"]);
    assert_eq!(desk.add(ONE, &case, " "), no("SET_INCOMPLETE"));
    let declined = desk.register(ONE).line(&case).unwrap().declined.clone().unwrap();
    assert_eq!(declined.details, [("application".to_owned(), "document".to_owned())].into());
    desk.add(ONE, &case, "заявление донесут").unwrap();
    assert_eq!(desk.case(&case).placement().unwrap().reason, "заявление донесут");
    let completed = desk.accepted(&["passport"]);
    desk.add(ONE, &completed, "заявление донесут").unwrap();
    desk.document(&completed, "application", DocumentForm::Original);
    desk.print(ONE).unwrap();
    desk.hand_over(ONE).unwrap();
    assert_eq!(
        [&case, &completed].map(|id| desk.case(id).incomplete_reason(desk.world.dated())),
        ["заявление донесут", ""]
    );

    let text = include_str!("../fixtures/catalogue.toml")
        .replacen(r#""Application" }, need"#, r#""Application" }, set = "with_scan", need"#, 1)
        .replacen(r#""Passport" }, need"#, r#""Passport" }, set = "never", need"#, 1)
        .replacen(r#""Fee" }, need"#, r#""Fee" }, set = "required", need"#, 1);
    let load = files::read(&[SourceFile::new("catalogue.toml", &text)], &Catalogue::empty("region")).unwrap();
    let catalogue = Catalogue::of(&load).unwrap();
    let service: &catalogue::Service = catalogue.service("paper").unwrap();
    let gaps = |desk: &Desk, way| -> Vec<_> {
        desk.case(&case).set(service, way).gaps.into_iter().map(|gap| (gap.kind, gap.lack)).collect()
    };
    let lacks = |kind: &str, lack| (kind.to_owned(), lack);
    assert_eq!(
        desk.case(&case).set(service, Medium::Paper).documents,
        [],
        "the passport stays in the office"
    );
    assert_eq!(
        gaps(&desk, Medium::Paper),
        [lacks("application", Missing::Document), lacks("fee", Missing::Document)]
    );
    desk.document(&case, "application", DocumentForm::Copy);
    desk.document(&case, "fee", DocumentForm::Copy);
    assert_eq!(gaps(&desk, Medium::Paper), [lacks("application", Missing::Original)]);
    desk.document(&case, "application", DocumentForm::Original);
    assert_eq!(gaps(&desk, Medium::Paper), [lacks("application", Missing::Scan)]);
    let scan = file(1, Media::Tiff, 2);
    desk.scan(&case, 4, Action::Add(vec![scan.clone()]));
    assert_eq!(gaps(&desk, Medium::Paper), []);
    assert_eq!(gaps(&desk, Medium::Channel), [lacks("fee", Missing::Scan)]);

    // A file that contains a removed page must not be sent.
    desk.scan(
        &case,
        4,
        Action::Arrange { pages: vec![(scan.id, 2, 0)], more: Vec::new(), without: Vec::new() },
    );
    assert_eq!(gaps(&desk, Medium::Paper), [lacks("application", Missing::Scan)]);
    desk.scan(&case, 4, Action::Composed(file(2, Media::Pdf, 1)));
    assert_eq!(desk.case(&case).set(service, Medium::Paper).files(), [FileId([2; 32])]);
}

#[test]
fn unclaimed_results_go_back_and_their_cases_into_the_archive() {
    let mut desk = Desk::new();
    let cases: [String; 3] = std::array::from_fn(|_| desk.accepted(COMPLETE));
    for case in &cases {
        desk.step(case, Step::SendToAuthority { register_number: String::new() });
        desk.step(case, Step::ReceiveResult { reference: String::new(), note: String::new() });
        desk.step(case, Step::MakeReady { note: String::new() });
    }
    desk.open(ONE, Purpose::Unclaimed);
    assert_eq!(desk.add(ONE, &cases[0], ""), no("CASE_NOT_READY"), "it is still kept for the applicant");
    desk.world.advance_to(desk.world.now_ms + 40 * DAY_MS);
    desk.step(&cases[0], Step::MarkUnclaimed);
    cases.iter().for_each(|case| desk.add(ONE, case, "").unwrap());
    // The applicant collects the result after all.
    desk.step(&cases[2], Step::Issue { received_by: "Образцов Пётр".into(), paper_copy: false });
    desk.print(ONE).unwrap();
    desk.hand_over(ONE).unwrap();
    assert_eq!(desk.statuses(ONE), [LineStatus::Returned; 2]);
    assert_eq!(desk.register(ONE).state(), transfer::State::Closed);
    assert_eq!(cases.map(|case| desk.case(&case).state()), [State::Archived, State::Archived, State::Issued]);
}

#[test]
fn a_set_goes_through_a_channel_and_its_answer_moves_the_case() {
    let mut desk = Desk::new();
    let officer = std::mem::replace(&mut desk.world.origin, origin("admin", "root", ""));
    let title = Text { ru: "Бюро".into(), en: "Bureau".into() };
    let settings = Settings { title: title.clone(), connectors: vec!["one".into()], ..Settings::default() };
    desk.world.channel("bureau", &channel::Command::Configure { settings: Box::new(settings) }).unwrap();
    let ask = GroupSpec {
        code: "set".into(),
        title,
        requests: vec![RequestSpec { channel: "bureau".into(), kind: SET_KIND.into() }],
        wait: Wait::All,
        order: SendOrder::Parallel,
        blocking: false,
        mandatory: true,
        expires_ms: None,
    };
    let process =
        Process { module: "bureau".into(), service: "paper".into(), asks: vec![ask], claimed: Vec::new() };
    desk.world.processes(&[Arc::new(process)]).unwrap();
    desk.world.origin = officer.clone();
    let case = desk.accepted(COMPLETE);
    let scan = file(1, Media::Pdf, 1);
    desk.scan(&case, 1, Action::Add(vec![scan.clone()]));
    desk.scan(&case, 1, Action::Sign { signs: scan.id, signature: file(2, Media::Signature, 0) });

    let dispatch = |desk: &Desk, reason: &str| {
        let set = desk.case(&case).set(desk.world.catalogue.service("paper").unwrap(), Medium::Channel);
        let body =
            RequestBody {
                subject: "Комплект".into(), key: String::new(), body: Content(b"{}".into())
            };
        let (code, reason) = ("set".into(), reason.into());
        case::Command::SendSet(Box::new(Dispatch {
            code,
            reason,
            documents: set.documents,
            bodies: vec![body],
        }))
    };
    let send = |desk: &mut Desk, why: &str| reason(desk.world.case(&case, &dispatch(desk, why)));
    let answer = |desk: &mut Desk, request: u32, said: VerdictKind| {
        desk.world.origin = origin("connector", "one", "");
        let take = Take { messages: 1, bytes: u32::MAX };
        desk.world.channel("bureau", &channel::Command::Exchange { verdicts: Vec::new(), take }).unwrap();
        let id = format!("{case}.{request}");
        let message = desk.world.channels["bureau"].state.message(&id).unwrap();
        let MessageState::Out { token, .. } = message.state else { panic!("it was handed out") };
        let (verdicts, take) = (vec![channel::Verdict { token, id, said }], Take { messages: 0, bytes: 0 });
        desk.world.channel("bureau", &channel::Command::Exchange { verdicts, take }).unwrap();
        desk.world.origin = officer.clone();
    };

    assert_eq!(send(&mut desk, ""), no("SET_INCOMPLETE"));
    let body =
        RequestBody { subject: "Комплект".into(), key: String::new(), body: Content::default() };
    let past = case::Command::Ask { code: "set".into(), bodies: vec![body] };
    assert_eq!(reason(desk.world.case(&case, &past)), no("FIELD_INVALID"));
    let outdated = dispatch(&desk, "паспорт не сканируют");
    desk.document(&case, "fee", DocumentForm::Copy);
    assert_eq!(reason(desk.world.case(&case, &outdated)), no("SET_CHANGED"));
    send(&mut desk, "паспорт не сканируют").unwrap();
    assert_eq!(desk.world.body(&desk.case(&case).exchanges().next().unwrap().body), Some(&b"{}"[..]));
    assert_eq!(desk.case(&case).sending().unwrap().0.files, [FileId([1; 32]), FileId([2; 32])]);
    desk.open(ONE, Purpose::Sets);
    assert_eq!(desk.add(ONE, &case, ""), no("ASK_OPEN"));

    answer(&mut desk, 1, VerdictKind::Reject { reason: "не та форма".into(), body: None });
    assert!(matches!(desk.case(&case).sending(), Some((_, GroupState::Failed { .. }))));
    assert_eq!(desk.case(&case).state(), State::Accepted);
    send(&mut desk, "паспорт не сканируют").unwrap();
    let taken = || VerdictKind::Complete { summary: "вх. № 5".into(), body: None };
    let mut paused = Desk { world: desk.world.clone(), prints: 0 };
    answer(&mut desk, 2, taken());
    assert_eq!(desk.case(&case).state(), State::AtAuthority);

    // A set that the authority has returned for correction is sent again.
    desk.world.level = level::SERVICES;
    desk.step(&case, returned());
    send(&mut desk, "паспорт не сканируют").unwrap();
    answer(&mut desk, 3, taken());
    assert_eq!(desk.case(&case).state(), State::AtAuthority);

    // A set that the authority accepts during a suspension is not sent a second time.
    paused.step(&case, Step::Suspend { reason: "more-papers".into(), term: None });
    answer(&mut paused, 2, taken());
    paused.step(&case, Step::Resume { note: String::new() });
    assert_eq!(
        (paused.add(ONE, &case, "ещё раз"), send(&mut paused, "ещё раз")),
        (no("SET_TAKEN"), no("SET_TAKEN"))
    );
    paused.step(&case, Step::SendToAuthority { register_number: String::new() });
}

#[test]
fn applications_wait_in_the_inbox_for_an_officer() {
    let mut desk = Desk::new();
    let own = desk.draft("tikhaya", &[]);
    let officer = std::mem::replace(&mut desk.world.origin, origin("portal", "epgu", ""));
    let [completed, refused]: [String; 2] = std::array::from_fn(|_| desk.draft("tikhaya", &["application"]));
    let ask = |until: &str| ReviewResult::PapersAsked {
        what: "паспорт".into(),
        until: until.parse().unwrap(),
    };
    let refuse = |reason: &str| ReviewResult::Refused { reason: reason.into() };
    assert_eq!(desk.review(&refused, refuse("сам себе")), no("ACCESS_DENIED"));
    let portal = std::mem::replace(&mut desk.world.origin, officer.clone());
    assert_eq!([&own, &completed].map(|id| desk.case(id).is_in_inbox()), [false, true]);
    assert_eq!(desk.review(&own, ask("2026-03-12")), no("APPLICATION_NOT_WAITING"));
    for day in ["2026-03-01", "2062-03-12"] {
        assert_eq!(desk.review(&completed, ask(day)), no("FIELD_INVALID"), "{day}");
    }
    desk.review(&completed, ask("2026-03-12")).unwrap();
    assert!(desk.case(&completed).is_in_inbox() && !desk.case(&completed).documents_arrived());
    desk.world.advance_to(desk.world.now_ms + DAY_MS);
    desk.world.origin = portal.clone();
    desk.document(&completed, "passport", DocumentForm::Copy);
    assert!(desk.case(&completed).documents_arrived());
    // After a second request, the portal sends a scan of an existing document.
    desk.world.origin = officer.clone();
    desk.review(&completed, ask("2026-03-12")).unwrap();
    assert!(!desk.case(&completed).documents_arrived());
    desk.world.advance_to(desk.world.now_ms + DAY_MS);
    desk.world.origin = portal;
    desk.scan(&completed, 2, Action::Add(vec![file(1, Media::Jpeg, 1)]));
    assert!(desk.case(&completed).documents_arrived());
    desk.world.origin = officer;
    desk.step(&completed, Step::Accept);
    assert_eq!(desk.review(&completed, refuse("поздно")), no("APPLICATION_NOT_WAITING"));

    assert_eq!(desk.review(&refused, refuse(" ")), no("FIELD_INVALID"));
    assert_eq!(desk.world.queues["tikhaya"].state.officer_of(&refused), Some("anna"));
    desk.review(&refused, refuse("не подписано")).unwrap();
    let case = desk.case(&refused);
    assert_eq!((case.state(), &case.review().unwrap().verdict), (State::Withdrawn, &refuse("не подписано")));
    assert_eq!(case.steps().last().unwrap().step.name(), "refuse-application");
    assert_eq!(desk.world.queues["tikhaya"].state.officer_of(&refused), None, "it loads nobody any more");
}

#[test]
fn a_register_follows_the_route_and_frees_a_returned_case() {
    let mut desk = Desk { world: world_on(Route::IssuedByAuthority), prints: 0 };
    let [back, decided] = [(); 2].map(|()| desk.accepted(COMPLETE));
    desk.open(ONE, Purpose::Sets);
    for case in [&back, &decided] {
        desk.add(ONE, case, "").unwrap();
    }
    desk.print(ONE).unwrap();
    desk.hand_over(ONE).unwrap();
    desk.step(&back, returned());
    desk.check_off(&decided, None, true).unwrap();
    assert_eq!(desk.case(&decided).state(), State::ResultReceived);
    assert_eq!(desk.statuses(ONE), [LineStatus::PapersBack, LineStatus::ResultBack]);
    desk.open(TWO, Purpose::Sets);
    desk.add(TWO, &back, "").unwrap();

    let mut desk = Desk { world: world_on(Route::Automatic), prints: 0 };
    let case = desk.accepted(COMPLETE);
    desk.open(ONE, Purpose::Sets);
    assert_eq!(desk.add(ONE, &case, ""), no("CASE_NOT_READY"));
}

#[test]
fn a_check_off_is_revoked_but_the_handover_of_the_paper_is_not() {
    let revoke = crate::entities::corrections::revoke(0);
    let mut desk = Desk::new();
    desk.world.level = level::SERVICES;
    let case = desk.accepted(COMPLETE);
    desk.open(ONE, Purpose::Sets);
    desk.add(ONE, &case, "").unwrap();
    desk.print(ONE).unwrap();
    desk.hand_over(ONE).unwrap();
    desk.check_off(&case, None, false).unwrap();
    desk.world.case(&case, &revoke).unwrap();
    assert_eq!(
        (desk.statuses(ONE), desk.register(ONE).state()),
        (vec![LineStatus::Out], transfer::State::HandedOver)
    );
    let revoke = crate::entities::corrections::revoke_last(&desk.world, &case);
    let refusal = desk.world.case(&case, &revoke).unwrap_err();
    assert!(refusal.reason == "PAPER_LEFT" && refusal.text_ru.ends_with("по реестру № 1"), "{refusal:?}");
    desk.check_off(&case, Some("нет оснований"), false).unwrap();
    assert_eq!(desk.statuses(ONE), [LineStatus::RefusalBack]);
}

/// Sends a case for each action on a register, and lets the authority's employee take that action.
fn decided_by_the_authority(route: Route, actions: &[AuthorityAction]) -> (Desk, Vec<String>) {
    let mut desk = Desk { world: world_on(route), prints: 0 };
    let cases: Vec<_> = actions.iter().map(|_| desk.accepted(COMPLETE)).collect();
    desk.open(ONE, Purpose::Sets);
    cases.iter().for_each(|case| desk.add(ONE, case, "").unwrap());
    desk.print(ONE).unwrap();
    desk.hand_over(ONE).unwrap();
    let officer = std::mem::replace(&mut desk.world.origin, origin("admin", "root", ""));
    let inspector = Person {
        id: "inspector".into(),
        name: "Примеров".into(),
        role: Role::Authority,
        offices: vec!["tikhaya".into()],
        position: Position { post: String::new(), authority: "bureau".into(), department: String::new() },
    };
    desk.world.directory(&directory::Command::PutPerson(inspector)).unwrap();
    desk.world.origin = origin("operator", "inspector", "");
    for (case, action) in cases.iter().zip(actions) {
        desk.world.case(case, &case::Command::Authority(Box::new(action.clone()))).unwrap();
    }
    desk.world.origin = officer;
    (desk, cases)
}

#[test]
fn the_paper_stays_out_after_the_authority_has_entered_its_decision() {
    use LineStatus::{Out, PapersBack, RefusalBack, ResultBack};
    let result = AuthorityAction::Result { reference: "№ 1".into() };
    let refusal =
        AuthorityAction::Refusal { reason: "нет оснований".into(), reference: String::new() };
    let correction = AuthorityAction::Return { reason: "нет подписи".into() };
    let actions = [result.clone(), refusal.clone(), correction.clone(), refusal];
    let (mut desk, cases) = decided_by_the_authority(Route::Authority, &actions);
    assert_eq!(desk.statuses(ONE), [Out; 4]);
    assert!(cases.iter().all(|case| desk.case(case).awaits_paper()));
    desk.open(TWO, Purpose::Sets);
    assert_eq!(desk.add(TWO, &cases[2], ""), no("CASE_ON_TRANSFER"));
    assert_eq!(desk.check_off(&cases[0], Some("нет оснований"), true), no("CASE_STEP_IMPOSSIBLE"));

    cases[..3].iter().for_each(|case| desk.check_off(case, None, true).unwrap());
    desk.step(&cases[3], Step::MakeReady { note: String::new() });
    assert_eq!(desk.statuses(ONE), [ResultBack, RefusalBack, PapersBack, RefusalBack]);
    let states: Vec<_> = cases.iter().map(|case| desk.case(case).state()).collect();
    assert_eq!(states, [State::ReadyForIssue, State::ReadyForIssue, State::Accepted, State::ReadyForIssue]);
    assert!(!cases.iter().any(|case| desk.case(case).awaits_paper()));
    desk.add(TWO, &cases[2], "").unwrap();

    let (mut desk, _) = decided_by_the_authority(Route::IssuedByAuthority, &[result, correction]);
    assert_eq!(desk.statuses(ONE), [ResultBack, Out], "this result never comes to the office");
}

#[test]
fn a_case_at_the_authority_is_refused_with_that_cause() {
    let mut desk = Desk::new();
    let case = desk.accepted(COMPLETE);
    desk.step(&case, Step::SendToAuthority { register_number: String::new() });
    let refusal = desk.case(&case).expect_free_for(Purpose::Sets).unwrap_err();
    assert_eq!([&refusal.reason, &refusal.text_ru], ["CASE_NOT_READY", "Дело уже передано в ведомство"]);
}
