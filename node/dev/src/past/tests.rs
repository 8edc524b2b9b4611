//! Plays the past in memory, and checks what it leaves open.

use super::*;
use crate::fixtures::{OFFSET_MINUTES, STORY_OFFICE};
use okno_domain::{
    case::{
        Case, State, StepKind,
        ledger::claims::Standing,
        notices::NoticeStatus,
        todo::{Owner, Queue},
    },
    catalogue::Dated,
    time::local_date,
};
use okno_runtime::{CaseFilter, Snapshot, world::World};
use std::collections::BTreeSet;

/// The tasks of the head, the clerks and the applicants, each with an applicant whose case has it.
///
/// Two kinds are absent. No shipped service has `SignDecision`. `Request` needs a module, which the running demo installs.
#[rustfmt::skip]
const TASKS: [(&str, &str); 30] = [
    ("Dispute", "Двойников"), ("CheckAnswers", "Путаницына"), ("Correct", "Опечаткина"), ("Ask", "Бездатова"),
    ("SignAgain", "Поправкин"), ("Accept", "Черновикова"), ("SendOn", "Досылкин"), ("Resume", "Согласнова"),
    ("StopWaiting", "Цепочкин"), ("Send", "Макетов"), ("Decide", "Должников"), ("Forward", "Заречная"),
    ("Prepare", "Пробников"), ("Call", "Условнова"), ("EndStorage", "Залежалов"), ("HandOut", "Придумов"),
    ("Return", "Передумкина"), ("Archive", "Фантазёров"), ("MoveMoney", "Ошибкин"),
    ("Inform", "Опоздалов"), ("Settle", "Ответова"), ("Duplicate", "Потеряева"),
    ("Bring", "Выдумкин"), ("Provide", "Эскизова"), ("Provided", "Согласнова"), ("Enquire", "Опечаткина"),
    ("ComeToSign", "Поправкин"), ("Pay", "Сказкина"), ("Collect", "Придумов"), ("Reclaim", "Передумкина"),
];

/// An applicant's last name, the state of their case, and what else must hold of it.
type Situation<'a> = (&'a str, State, &'a dyn Fn(&Case) -> bool);

/// Returns the story's office's cases after a past that ends at this moment.
fn cases_at(now_ms: i64, seed: u64) -> (Vec<Case>, Arc<World>) {
    let store = StateStore::open(Arc::new(MemoryEngine::new()), no_genesis()).unwrap();
    let mut stage = Stage::open(store, now_ms - FOUNDED_DAYS_AGO * DAY_MS, seed).unwrap();
    play(&mut stage, now_ms).unwrap();
    let snapshot: Snapshot = stage.leader.snapshot().unwrap();
    assert!(stage.now_ms() <= now_ms, "the past runs into the future");
    let filter = CaseFilter::Office(STORY_OFFICE.into());
    let cases = snapshot.list_cases(&filter, None, 1_000).unwrap().cases;
    (cases.into_iter().map(|read| read.value).collect(), stage.world())
}

fn is_of(case: &Case, name: &str) -> bool {
    case.applicants().any(|one| one.display_name().starts_with(name))
}

fn check_tasks_and_queues(cases: &[Case], dated: Dated<'_>) {
    let kinds = |case: &Case| {
        let own = case
            .todo(dated)
            .into_iter()
            .filter(|task| !matches!(task.owner(), Owner::Authority | Owner::Other));
        Vec::from_iter(own.map(|task| format!("{task:?}").split(['(', ' ']).next().unwrap().to_owned()))
    };
    let absent = TASKS.into_iter().filter_map(|(kind, name)| {
        let open = Vec::from_iter(cases.iter().filter(|case| is_of(case, name)).flat_map(kinds));
        open.iter().all(|own| own != kind).then(|| format!("{name} has {open:?}, and not {kind}"))
    });
    assert_eq!(Vec::from_iter(absent), [""; 0]);
    assert_eq!(BTreeSet::from_iter(cases.iter().flat_map(Case::queues)), BTreeSet::from(Queue::ALL));
}

fn check_open_cases(moment: &str, seed: u64) {
    let now_ms = moment.parse::<jiff::Timestamp>().unwrap().as_millisecond();
    let (cases, world) = cases_at(now_ms, seed);
    let (dated, today) = (world.at(now_ms), local_date(now_ms, OFFSET_MINUTES));
    let lacks = |case: &Case| !case.owed_documents(case.service(dated).unwrap()).is_empty();
    let took = |case: &Case, kind| case.steps().any(|record| record.step.kind() == kind);
    let is_complete = |case: &Case| !lacks(case) && case.balance(dated).unpaid == 0;
    let owes_original = |case: &Case| case.papers().any(|(item, _)| case.is_owed(item));
    let situations: [Situation<'_>; 17] = [
        ("Наброскова", State::Draft, &Case::is_in_inbox),
        ("Макетов", State::Accepted, &is_complete),
        ("Выдумкин", State::Accepted, &lacks),
        ("Сказкина", State::Accepted, &|case| case.balance(dated).unpaid > 0),
        ("Двойников", State::Accepted, &|case| case.has_claim(Standing::Disputed)),
        ("Шаблонова", State::Interagency, &is_complete),
        ("Небылицын", State::AtAuthority, &is_complete),
        ("Опечаткина", State::Accepted, &|case| took(case, StepKind::ReturnForCorrection)),
        ("Эскизова", State::Suspended, &is_complete),
        ("Досылкин", State::AtAuthority, &|case| {
            case.papers().any(|(item, _)| case.must_follow(item))
        }),
        ("Пробников", State::ResultReceived, &is_complete),
        ("Придумов", State::ReadyForIssue, &|case| took(case, StepKind::ReceiveResult)),
        ("Понарошкин", State::ReadyForIssue, &|case| took(case, StepKind::ReceiveRefusal)),
        ("Условнова", State::ReadyForIssue, &|case| {
            case.notices().any(|one| matches!(one.fate, NoticeStatus::Failed { .. }))
        }),
        ("Передумкина", State::Withdrawn, &|case| {
            owes_original(case) && case.balance(dated).refundable > 0
        }),
        ("Фантазёров", State::Issued, &is_complete),
        ("Забывалкин", State::Unclaimed, &is_complete),
    ];
    for (name, state, holds) in situations {
        let case =
            cases.iter().find(|case| is_of(case, name)).unwrap_or_else(|| panic!("{name} has no case"));
        assert_eq!((case.state(), holds(case)), (state, true), "{name}");
    }
    check_tasks_and_queues(&cases, dated);
    let disputed = cases.iter().filter(|case| case.has_claim(Standing::Disputed));
    assert_eq!(disputed.count(), 1);
    for case in cases.iter().filter(|case| case.is_open() && !case.has_result()) {
        let last_days = [case.head().deadline().map(|deadline| deadline.date), case.running_transfer_due()];
        assert!(last_days.into_iter().flatten().all(|day| day >= today), "{:?} is late", case.head());
    }
}

#[test]
fn a_working_afternoon_has_a_case_in_each_situation_and_none_is_late() {
    check_open_cases("2026-10-14T15:30:00+07:00", 1);
}

#[test]
fn so_has_the_first_second_after_the_january_holidays() {
    check_open_cases("2027-01-11T00:00:00+07:00", 2);
}

#[test]
fn so_has_a_sunday_night() {
    check_open_cases("2027-05-09T23:59:59+07:00", 3);
}
