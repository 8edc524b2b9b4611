//! Whole applications in one commit, and corrections of accepted ones.

use crate::entities::{
    laws::person,
    replay_cases::{PORTAL, case, document, file, step},
    services::{answers, fee, numbered, publish, put, refused, role, stored},
    world::{Partition, World},
};
use okno_application::rules::Rule;
use okno_domain::{
    case::{
        Command, DocumentForm, FeeRecord, FeeStatus, Opening, Reply, Step,
        submit::{Submission, SubmittedDocument},
    },
    file::Media,
    level,
    replay::ConflictKind,
};
use std::sync::Arc;

const ID: &str = "0190b5f0-0000-7000-8000-00000000000a";

fn prepared(mut world: World) -> World {
    world.level = level::RULES;
    publish(&mut world, "area", |service| service.details.fee = Some(fee()));
    world
}

fn submission(world: &World, json: &str, references: &[&str], paid_kopecks: Option<u64>) -> Submission {
    let row = |reference: &&str| SubmittedDocument {
        kind: "Паспорт".into(),
        form: DocumentForm::Original,
        handling: Default::default(),
        sheets: 1,
        reference: reference.to_string(),
        note: String::new(),
        files: Vec::new(),
    };
    Submission {
        opening: Arc::new(Opening {
            answers: Some(answers(world, json)),
            ..Opening::new("tikhaya", "paper", [person()])
        }),
        documents: references.iter().map(row).collect(),
        fee: paid_kopecks.map(|paid_kopecks| FeeRecord {
            reference: "77".into(),
            paid_kopecks,
            ..Default::default()
        }),
        case_bytes_max: u64::MAX,
        is_final: false,
        key: String::new(),
    }
}

fn submit(world: &mut World, submission: &Submission) -> Result<Vec<u32>, String> {
    match world.case(ID, &Command::Submit(Box::new(submission.clone()))) {
        Ok(Reply::Submitted { documents, .. }) => Ok(documents),
        other => Err(refused(other)),
    }
}

fn references(world: &World) -> Vec<&str> {
    case(world, ID).documents().map(|one| one.reference.as_str()).collect()
}

#[test]
fn a_submission_is_stored_whole_or_not_at_all_and_repeating_it_changes_nothing() {
    let mut world = prepared(World::with_office());
    let underpaid = submission(&world, "{}", &["a"], Some(1));
    assert_eq!(submit(&mut world, &underpaid).unwrap_err(), "FEE_UNDERPAID");
    assert!(world.cases.get(ID).is_none_or(|one| one.state.head().opened.is_none()));

    let mut first = submission(&world, "{}", &["a", "b"], Some(250_000));
    first.documents[1].files = vec![file(&mut world, 1, Media::Png)];
    assert_eq!(submit(&mut world, &first), Ok(vec![1, 2]));
    let before = case(&world, ID).clone();
    assert_eq!((before.scan(2).unwrap().files.len(), before.balance(world.dated()).refundable), (1, 50_000));
    assert_eq!(submit(&mut world, &first), Ok(vec![1, 2]));
    assert_eq!(case(&world, ID), &before);

    let second = submission(&world, r#"{"area":"5"}"#, &["c", "b"], None);
    assert_eq!(submit(&mut world, &second), Ok(vec![3, 2]));
    assert_eq!((references(&world), stored(&world, ID)), (vec!["b", "c"], r#"{"area":"5"}"#));
    assert_eq!(case(&world, ID).fee(world.dated()).unwrap().status, FeeStatus::Unchecked);

    step(&mut world, ID, Step::Accept);
    assert_eq!(submit(&mut world, &second), Ok(vec![3, 2]));
    assert_eq!(submit(&mut world, &first).unwrap_err(), "CASE_STEP_IMPOSSIBLE");
    step(&mut world, ID, Step::Withdraw { reason: String::new() });
    assert_eq!(case(&world, ID).balance(world.dated()).refundable, 250_000);
}

#[test]
fn a_portal_submits_only_what_it_could_with_single_calls() {
    let mut world = prepared(World::with_office());
    let [paid, plain, fewer] = [(&["a"][..], Some(200_000)), (&["a"], None), (&[], None)]
        .map(|(rows, paid)| submission(&world, "{}", rows, paid));
    world.by(PORTAL, |world| {
        assert_eq!(submit(world, &paid).unwrap_err(), "ACCESS_DENIED");
        assert_eq!(submit(world, &plain), Ok(vec![1]));
        assert_eq!(submit(world, &fewer), Ok(Vec::new()));
        assert_eq!(submit(world, &plain), Ok(vec![2]));
    });
    assert!(case(&world, ID).is_in_inbox());
    let mut noted = plain.clone();
    Arc::make_mut(&mut noted.opening).details.note = "Срочно".into();
    assert_eq!(submit(&mut world, &noted).unwrap_err(), "FIELD_INVALID");
    assert_eq!(submit(&mut world, &fewer), Ok(Vec::new()));
    assert_eq!(references(&world), ["a"], "an officer's submission leaves the portal's documents");

    let mut at_desk = prepared(World::with_office());
    submit(&mut at_desk, &plain).unwrap();
    assert!(at_desk.by(PORTAL, |world| submit(world, &plain)).is_err());
}

#[test]
fn an_offline_submission_is_replayed_and_removes_nothing_from_a_changed_case() {
    let mut apart = Partition::of(prepared(World::with_server()));
    let [first, second] =
        [&["a", "b"][..], &["c"]].map(|rows| submission(&apart.office, "{}", rows, Some(200_000)));
    submit(&mut apart.office, &first).unwrap();
    assert_eq!(apart.conflicts(), []);
    assert_eq!(case(&apart.cluster, ID), case(&apart.office, ID));

    let mut apart = Partition::of(apart.cluster);
    apart.cluster.case(ID, &document("meanwhile")).unwrap();
    submit(&mut apart.office, &second).unwrap();
    assert_eq!(apart.conflicts(), [(ConflictKind::CaseMoved, true)]);
    assert_eq!(references(&apart.cluster), ["a", "b", "meanwhile", "c"]);
}

#[test]
fn answers_and_parties_are_corrected_with_a_reason_until_the_papers_leave() {
    let mut world = prepared(World::with_office());
    let first = submission(&world, "{}", &[], None);
    submit(&mut world, &first).unwrap();
    step(&mut world, ID, Step::Accept);
    let correct = |world: &mut World, json: &str, reason: &str| {
        let mut new = answers(world, json);
        new.notes.reason = reason.into();
        let applicants = (0..json.len() % 3 + 2).map(|n| numbered(n).into()).collect();
        let parties = Command::CorrectApplicants {
            applicants,
            reason: reason.into(),
            refilled: None,
            ids: Vec::new(),
            clears_contacts: false,
        };
        [put(new), parties].map(|command| world.case(ID, &command).is_ok())
    };
    assert_eq!(correct(&mut world, r#"{"area":"5"}"#, ""), [false, false]);
    assert_eq!(correct(&mut world, r#"{"area":"5"}"#, "опечатка"), [true, true]);
    assert_eq!((stored(&world, ID), case(&world, ID).applicants().len()), (r#"{"area":"5"}"#, 2));
    step(&mut world, ID, Step::SendToAuthority { register_number: "1".into() });
    assert_eq!(correct(&mut world, r#"{"area":"55"}"#, "опечатка"), [false, false]);
}

#[test]
fn an_exemption_stays_with_the_role_that_pays() {
    let mut world = prepared(World::with_office());
    publish(&mut world, "", |service| {
        service.details.roles = vec![role("seller", 1, 0), role("buyer", 1, 0)];
        service.details.rules = vec![Rule {
            code: "pays".into(),
            name: "Платит покупатель".into(),
            payer: "buyer".into(),
            ..Rule::default()
        }];
    });
    let parties = |seller, buyer| [numbered(seller).with_role("seller"), numbered(buyer).with_role("buyer")];
    let (id, _) = world.open(&Opening::new("tikhaya", "paper", parties(1, 2)).into());
    world.case(&id, &crate::entities::services::pay("veteran", "", 0)).unwrap();
    let mut replace = |seller, buyer, ids: [u32; 2]| {
        let applicants = parties(seller, buyer).map(Arc::new).into();
        world
            .case(
                &id,
                &Command::CorrectApplicants {
                    applicants,
                    reason: String::new(),
                    refilled: None,
                    ids: ids.into(),
                    clears_contacts: false,
                },
            )
            .unwrap();
        (case(&world, &id).fee(world.dated()).unwrap().kopecks, case(&world, &id).parties()[0].id)
    };
    let (kopecks, seller) = replace(3, 2, [0, 3]);
    assert_eq!((kopecks, replace(3, 4, [seller, 0]).0), (0, 200_000));
}

#[test]
fn a_new_payer_of_a_paid_case_is_reported() {
    let mut world = prepared(World::with_office());
    let paid = submission(&world, "{}", &[], Some(200_000));
    submit(&mut world, &paid).unwrap();
    let (applicants, reason) = (vec![numbered(7).into()], String::new());
    let reply = world.case(
        ID,
        &Command::CorrectApplicants {
            applicants,
            reason,
            refilled: None,
            ids: vec![0],
            clears_contacts: false,
        },
    );
    assert!(reply.unwrap().into_warnings().contains(&"PAYER_CHANGED".to_owned()));
}

#[test]
fn a_final_submission_can_be_repeated_but_not_changed() {
    let mut world = prepared(World::with_office());
    let [first, answered, longer] = [("{}", &["a"][..]), (r#"{"area":"5"}"#, &["a"]), ("{}", &["a", "b"])]
        .map(|(json, rows)| Submission { is_final: true, ..submission(&world, json, rows, None) });
    world.by(PORTAL, |world| {
        assert_eq!([submit(world, &first), submit(world, &first)], [Ok(vec![1]), Ok(vec![1])]);
        assert_eq!([&answered, &longer].map(|other| submit(world, other).unwrap_err()), ["KEY_REUSED"; 2]);
    });
}

#[test]
fn a_submission_that_changes_a_telephone_and_an_answer_outdates_the_printed_application() {
    use okno_domain::{
        case::prints::Sheet,
        file::{FileId, FileRef},
        people::Applicant,
    };
    let mut world = prepared(World::with_office());
    world.level = level::TASKS;
    let first = submission(&world, "{}", &["a"], None);
    submit(&mut world, &first).unwrap();
    let file =
        FileRef { id: FileId([1; 32]), size: 100, media: Media::Html, pages: 0, name: "лист".into() };
    let sheet = Sheet {
        form: "application".into(),
        version: 0,
        of_service: false,
        applicants: [1; 32],
        file,
        shows: Vec::new(),
        kopecks: 0,
        is_comparable: false,
    };
    world.case(ID, &Command::RecordPrint { sheet: Box::new(sheet), once: false }).unwrap();

    let mut second = submission(&world, r#"{"area":"5"}"#, &["a"], None);
    let Applicant::Person(mut applicant) = person() else { unreachable!() };
    applicant.contact.phone = "+7 900 000-00-02".into();
    Arc::make_mut(&mut second.opening).applicants = vec![Applicant::Person(applicant).into()];
    submit(&mut world, &second).unwrap();
    let case = &world.cases[ID].state;
    assert!(case.is_print_outdated(case.prints().next().unwrap()));
}
