//! A sample of each record that feature level 10 adds, for the golden files.

use okno_domain::{
    case::{
        self, Stamp, State, Step, StepRecord,
        copies::Recorded,
        notices::{Addresses, Choice},
    },
    directory,
    entity::{EntityRef, Kind, Principal},
    exchange::{BodyRef, Content},
    grant::{Action, Grant, Grantee},
    level::PARTIES,
    message::Message,
    privacy::{Party, PrivacyMessage, Restriction, Restrictions},
    queue::{self, Counted, Ending},
    transfer::{self, Keeping},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;

fn encoded<T: Serialize>(what: RecordKind, values: impl IntoIterator<Item = T>) -> Vec<Record> {
    values.into_iter().map(|value| codec::encode_at(what, PARTIES, &value).expect("small")).collect()
}

fn cases() -> Vec<Record> {
    let by = Principal { kind: "operator".into(), id: "anna".into() };
    let fields = vec![("name.last_name".into(), "Примеров".into())];
    let party = Arc::new(Party { id: 3, position: 0, representative: true, fields });
    let holders = [EntityRef { kind: Kind::Transfer, id: "tikhaya:1".into() }].into();
    let copies = Arc::new(Recorded {
        issuers: case::copies::issuer_key("000-001").into_iter().collect(),
        holders,
        payment: okno_domain::people::applicant_key("12345678"),
        opener: case::copies::opener_key("portal", "region"),
    });
    let stamp = Stamp { at_ms: AT_MS, by: by.clone(), workstation: "ws-1".into(), window: "1".into() };
    let step = |step| {
        let (from, to, stamp) = (State::ReadyForIssue, State::Withdrawn, stamp.clone());
        case::Part::Step(Arc::new(StepRecord {
            number: 3,
            step,
            from,
            to,
            stamp,
            warnings: Vec::new(),
            grounds: None,
        }))
    };
    let to = Addresses { email: "a@example.org".into(), party: 3, ..Default::default() };
    let parts = [
        case::Part::Party(party.clone()),
        case::Part::Copies(copies.clone()),
        case::Part::Choice(Arc::new(Choice { number: 2, to, at_ms: AT_MS, by, owners: vec![3] })),
        case::Part::Restrictions(Arc::new(Restrictions {
            withdrawals: [(3, AT_MS)].into(),
            ..Restrictions::NONE
        })),
        step(Step::HandOut { party: 3, received_by: "Примеров".into(), paper_copy: true }),
        step(Step::Annul { reason: "ошибка".into() }),
    ];
    let events = [
        case::Event::Identified(vec![party]),
        case::Event::Copied(copies),
        case::Event::AnswersPut(Box::new(case::StoredAnswers {
            edition: case::Edition { has_result_kinds: true, number: 2, route: Default::default() },
            body: BodyRef::of(
                &EntityRef { kind: Kind::Case, id: "sample".into() },
                1 << 40,
                &Content(b"{}".to_vec()),
            ),
            notes: case::AnswerNotes {
                facts: vec!["reason=lost".into()],
                object: "00:00:0000000:1".into(),
                reason: "опечатка".into(),
            },
        })),
        case::Event::Restricted(Box::new(Restriction::ConsentWithdrawnBy { member: 3, at_ms: AT_MS })),
    ];
    [encoded(RecordKind::Part(Kind::Case), parts), encoded(RecordKind::Event(Kind::Case), events)].concat()
}

/// Returns samples of an agreement, the system's comments and a consultation's topic.
fn automatic() -> Vec<Record> {
    use case::work::{self, Cause};
    use okno_domain::catalogue::{
        self, Term,
        agreement::{Agreement, Contract},
    };
    let (day, texts) = (jiff::civil::date(2026, 3, 2), |text: &str| vec![text.to_owned()]);
    let agreement = Agreement {
        contract: Contract {
            number: "7".into(),
            from: Some(day),
            until: Some(day),
            services: texts("paper"),
        },
        kinds: texts("fns.egrul"),
        transfer: Some(Term::working(2)),
        formats: texts("pdf"),
        file_megabytes: Some(5),
        signed_files: true,
        file_names: "{n}".into(),
    };
    let authority = catalogue::Authority {
        agreement: Some(agreement.into()),
        registry_id: "9".into(),
        ..crate::catalogue_samples::authority()
    };
    let procedure = case::procedures::Procedure { request: 1, last_day: day };
    let comments = [Cause::Due(procedure), Cause::Missed(procedure), Cause::Stopped { group: 1 }]
        .map(|cause| work::Comment { cause: Some(cause), ..crate::work_samples::comment() });
    let consultation = queue::Consultation {
        day,
        number: 1,
        at_ms: AT_MS,
        service: "paper".into(),
        note: String::new(),
        officer: "anna".into(),
        window: "1".into(),
        ticket: None,
        about: queue::About { topic: "topic-fee".into(), seconds: Some(60) },
    };
    [
        encoded(RecordKind::Part(Kind::Catalogue), [catalogue::Part::Authority(authority.into())]),
        encoded(
            RecordKind::Event(Kind::Case),
            comments.map(|comment| case::Event::Work(work::Event::Commented(comment.into()))),
        ),
        encoded(
            RecordKind::Event(Kind::Queue),
            [queue::Event::Consulted { consultation: consultation.into(), tallies: Vec::new() }],
        ),
    ]
    .concat()
}

pub fn records() -> Vec<Record> {
    let keeping = Keeping { cases: ["golden".into()].into(), is_erasure_due: true };
    let mut office = directory::Office { code: "tikhaya".into(), ..Default::default() };
    office.details.successor = "rechnaya".into();
    office.details.contract = Some(okno_domain::catalogue::agreement::Contract {
        number: "7".into(),
        services: vec!["mvd.passport".into()],
        ..Default::default()
    });
    let ticket = crate::probe::ticket();
    let counted = Box::new(Counted {
        day: ticket.day,
        hour: 9,
        service: "paper".into(),
        window: "1".into(),
        officer: "anna".into(),
        ending: Ending::Unserved,
        wait_ms: Some(5),
        service_ms: None,
        in_norm: true,
    });
    let messages = [PrivacyMessage::WithdrawConsentOf(3), PrivacyMessage::Keep(true)];
    [
        cases(),
        encoded(RecordKind::Part(Kind::Catalogue), [crate::catalogue_samples::ruled()]),
        automatic(),
        encoded(RecordKind::Message, messages.map(Message::Privacy)),
        encoded(
            RecordKind::Event(Kind::Transfer),
            [transfer::Event::KeepingChanged { keeping, sheets: true }],
        ),
        encoded(
            RecordKind::Event(Kind::Directory),
            [
                directory::Event::OfficePut(Arc::new(office)),
                directory::Event::GrantPut(Arc::new(Grant {
                    actions: [Action::ReadResults, Action::ReportPayments, Action::ExceedSize].into(),
                    ..Grant::empty(Grantee::Portal, "region")
                })),
            ],
        ),
        encoded(RecordKind::Event(Kind::Queue), [queue::Event::Uncounted { ticket, counted }]),
    ]
    .concat()
}
