//! Tests the replay of offline case actions that involve other entities: channel requests, registers,
//! transfers and signatures. Each is replayed on a case that is unchanged in the cluster, and on one that has
//! changed.

use crate::entities::{
    laws::person,
    registers::permits,
    replay_cases::{ADMIN, PORTAL, case, document, file, open, result, send, step},
    world::{Partition, World},
};
use okno_domain::{
    case::{
        Command, ExchangeState, RequestBody, State, Step,
        correspondence::{Correspondence, Means},
        inbox::ReviewResult,
        signatures::{Check, Signing, Subject},
    },
    catalogue::{GroupSpec, Process, RequestSpec, SendOrder, SourceFile, Text, Wait},
    channel,
    entity::Entity,
    entry::{Entry, entry_id},
    exchange::Content,
    file::Media,
    module_file,
    office_sync::ConflictKind,
    people::Applicant,
    time::{DAY_MS, MINUTE_MS},
    transfer::{self, LineStatus, Purpose, Transfer},
};
use std::sync::Arc;

/// Takes the office offline. With `moved`, the cluster's case also gets a document that the office does not
/// know about.
fn disconnect(world: World, id: &str, moved: bool) -> Partition {
    let mut apart = Partition::of(world);
    if moved {
        apart.cluster.by(PORTAL, |world| world.case(id, &document("portal"))).unwrap();
    }
    apart
}

fn by_letter() -> Command {
    let way = Correspondence {
        means: Means::Letter,
        number: "1".into(),
        person: String::new(),
        phone: String::new(),
        on: None,
    };
    let step = Step::RequestInteragency { authority: "архив".into(), subject: "справка".into() };
    Command::Correspond { step, way: Box::new(way) }
}

#[test]
fn requests_are_sent_once_after_reconnection_with_their_full_term() {
    for moved in [false, true] {
        let mut world = World::with_server();
        let module = SourceFile::new("file", include_str!("../../../../ops/modules/smev.toml"));
        let settings = Box::new(module_file::read(&module).unwrap().settings);
        world.by(ADMIN, |world| world.channel("smev", &channel::Command::Configure { settings })).unwrap();
        let ask = |code: &str| GroupSpec {
            code: code.into(),
            title: Text { ru: "Запрос".into(), en: "Request".into() },
            requests: vec![RequestSpec { channel: "smev".into(), kind: "fns.egrul".into() }],
            wait: Wait::All,
            order: SendOrder::Parallel,
            blocking: true,
            mandatory: false,
            expires_ms: Some(DAY_MS),
        };
        let asks = vec![ask("kept"), ask("given-up")];
        world
            .processes(&[Arc::new(Process {
                module: "smev".into(),
                service: "paper".into(),
                asks,
                claimed: Vec::new(),
            })])
            .unwrap();
        let id = open(&mut world);
        step(&mut world, &id, Step::Accept);
        let mut apart = Partition::of(world);
        if moved {
            step(
                &mut apart.cluster,
                &id,
                Step::RequestInteragency { authority: "суд".into(), subject: "решение".into() },
            );
        }
        let asking = |code: &str| {
            let body = RequestBody { subject: code.into(), key: String::new(), body: Content(code.into()) };
            Command::Ask { code: code.into(), bodies: vec![body] }
        };
        let answered =
            Command::Advance { step: Step::InteragencyAnswered { request: 3, answer: "есть".into() } };
        for command in
            [asking("kept"), asking("given-up"), Command::GiveUpAsk { asking: 2 }, by_letter(), answered]
        {
            apart.office.case(&id, &command).unwrap();
        }
        apart.wait(3 * DAY_MS);
        assert_eq!(apart.conflicts(), []);
        apart.wait(MINUTE_MS);
        let (world, case) = (&apart.cluster, case(&apart.cluster, &id));
        let open = case
            .requests()
            .filter(|request| request.answered_ms.is_none())
            .map(|request| &request.subject[..]);
        assert_eq!(Vec::from_iter(open), if moved { &["решение", "kept"][..] } else { &["kept"] });
        let kept = case.exchanges().next().unwrap();
        assert!(matches!(kept.state, ExchangeState::Sent { .. }), "{kept:?}");
        assert_eq!((world.body(&kept.body), world.requested[&kept.id]), (Some(&b"kept"[..]), 1));
    }
}

#[test]
fn a_result_feeds_its_register_once_and_a_signature_finds_its_step() {
    for moved in [false, true] {
        let mut world = World::with_server();
        world.register(permits()).unwrap();
        let (content, signature) = (file(&mut world, 1, Media::Other), file(&mut world, 2, Media::Signature));
        let id = open(&mut world);
        send(&mut world, &id);
        let mut apart = Partition::of(world);
        if moved {
            step(&mut apart.cluster, &id, Step::Suspend { reason: "more-papers".into(), term: None });
            step(&mut apart.cluster, &id, Step::Resume { note: String::new() });
        }
        step(&mut apart.office, &id, result());
        let signing = Signing { subject: Subject::Decision(3), content, signature, check: Check::Unchecked };
        apart.office.case(&id, &Command::SignStatement(Box::new(signing))).unwrap();
        assert_eq!(apart.conflicts(), []);
        assert_eq!(
            case(&apart.cluster, &id).signatures()[0].0.subject,
            Subject::Decision(if moved { 5 } else { 3 })
        );
        assert_eq!(apart.cluster.held::<Entry>(&entry_id("permits", &id)).state.head().number, 1);
    }
}

#[test]
fn a_transfer_register_is_notified_that_its_case_has_left() {
    for moved in [false, true] {
        let mut world = World::with_server();
        let id = open(&mut world);
        step(&mut world, &id, Step::Accept);
        let opening = transfer::Command::Open { authority: "bureau".into(), purpose: Purpose::Sets };
        for command in [opening, transfer::Command::Add { case: id.clone(), reason: "донесут".into() }]
        {
            world.give::<Transfer>("tikhaya:1", &command).unwrap();
        }
        let mut apart = disconnect(world, &id, moved);
        let listed = |world: &mut World| {
            world
                .held::<Transfer>("tikhaya:1")
                .state
                .line(&id)
                .is_some_and(|line| line.stands == LineStatus::Listed)
        };
        step(&mut apart.office, &id, Step::Withdraw { reason: String::new() });
        step(&mut apart.office, &id, Step::Archive);
        assert!(listed(&mut apart.cluster));
        assert_eq!(apart.conflicts(), []);
        assert!(!listed(&mut apart.cluster));
    }
}

#[test]
fn an_application_is_corrected_and_refused_and_two_corrections_make_a_task() {
    let correction = |name: &str| {
        let Applicant::Person(mut one) = person() else { panic!("a person") };
        one.name.first_name = name.into();
        Command::CorrectApplicants {
            applicants: vec![Arc::new(Applicant::Person(one))],
            reason: "опечатка".into(),
            refilled: None,
            ids: Vec::new(),
            clears_contacts: false,
        }
    };
    for (moved, corrected) in [(false, false), (true, false), (true, true)] {
        let mut world = World::with_server();
        let id = world.by(PORTAL, open);
        let mut apart = disconnect(world, &id, moved);
        if corrected {
            apart.cluster.case(&id, &correction("Иван")).unwrap();
        }
        for command in
            [correction("Павел"), Command::Review(ReviewResult::Refused { reason: "не к нам".into() })]
        {
            apart.office.case(&id, &command).unwrap();
        }
        assert_eq!(apart.conflicts(), Vec::from_iter(corrected.then_some((ConflictKind::CaseMoved, true))));
        let [here, there] = [&apart.cluster, &apart.office].map(|world| case(world, &id));
        assert!(here.applicants().eq(there.applicants()));
        assert_eq!(
            (here.state(), here.review(), here.rows(None)),
            (State::Withdrawn, there.review(), there.rows(None))
        );
        assert_eq!(apart.cluster.queues["tikhaya"].state.load_of("anna"), 0);
    }
}
