//! A sample of each record that retention terms, restrictions and people's requests add, for the golden files.

use crate::catalogue_samples::encoded;
use jiff::civil::date;
use okno_domain::{
    case,
    catalogue::Deadline,
    complaint, directory,
    entity::{EntityRef, Kind, Principal},
    entry,
    message::Message,
    privacy::{
        Hold, Period, PrivacyMessage, RecordClass, Restriction, Restrictions, RetentionRule, Settings,
        request::{self, Closed, Registered, RequestKind, Subject},
    },
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;

fn by() -> Principal {
    Principal { kind: "operator".into(), id: "strazh".into() }
}

fn policy() -> Vec<Record> {
    let periods = [Period::Years(5), Period::Days(90), Period::Months(18), Period::Forever];
    let rule =
        |(class, period)| Arc::new(RetentionRule { class, scope: "paper".into(), period: Some(period) });
    let rules: Vec<_> = RecordClass::ALL.into_iter().zip(periods).map(rule).collect();
    let settings = Arc::new(Settings {
        operator_name: "МФЦ Примера".into(),
        operator_address: "ул. Тихая, 1".into(),
        operator_inn: "0000000000".into(),
        processor: "ЦОД".into(),
        request_days: RequestKind::ALL.map(|kind| (kind, 9)).into(),
    });
    let events = rules.iter().cloned().map(directory::Event::RetentionPut);
    let parts =
        [directory::Part::Retention(rules[0].clone()), directory::Part::PrivacySettings(settings.clone())];
    [
        encoded(
            RecordKind::Event(Kind::Directory),
            events.chain([directory::Event::PrivacySettingsPut(settings)]),
        ),
        encoded(RecordKind::Part(Kind::Directory), parts),
        encoded(RecordKind::Event(Kind::Directory), [directory::Event::TermsConfirmed { generation: 2 }]),
        encoded(RecordKind::Part(Kind::Directory), [directory::Part::TermsConfirmed { generation: 2 }]),
    ]
    .concat()
}

fn restrictions() -> Vec<Record> {
    let hold = Hold { reason: "суд".into(), at_ms: AT_MS, by: by() };
    let all = Restrictions {
        hold: Some(hold.clone()),
        blocks: ["r".into()].into(),
        consent_withdrawn_ms: Some(AT_MS),
        withdrawals: Default::default(),
    };
    let changes = [
        Restriction::Held(hold.clone()),
        Restriction::Released { reason: "решено".into() },
        Restriction::Blocked { request: "r".into() },
        Restriction::Unblocked { request: "r".into() },
        Restriction::ConsentWithdrawn { at_ms: AT_MS },
    ];
    let messages = [
        PrivacyMessage::Block,
        PrivacyMessage::Unblock,
        PrivacyMessage::WithdrawConsent,
        PrivacyMessage::Noted,
    ];
    [
        encoded(
            RecordKind::Event(Kind::Case),
            changes.map(|change| case::Event::Restricted(Box::new(change))),
        ),
        encoded(RecordKind::Part(Kind::Case), [case::Part::Restrictions(Arc::new(all.clone()))]),
        encoded(
            RecordKind::Event(Kind::Complaint),
            [complaint::Event::Restricted(Restriction::Held(hold.clone()))],
        ),
        encoded(
            RecordKind::Root(Kind::Complaint),
            [complaint::Root { restrictions: all.clone(), ..Default::default() }],
        ),
        encoded(RecordKind::Event(Kind::Entry), [entry::Event::Restricted(Restriction::Held(hold))]),
        encoded(RecordKind::Root(Kind::Entry), [entry::Root { restrictions: all, ..Default::default() }]),
        encoded(RecordKind::Message, messages.map(Message::Privacy)),
    ]
    .concat()
}

fn requests() -> Vec<Record> {
    let (kind, on) = (RequestKind::Block, date(2026, 3, 2));
    let record = EntityRef { kind: Kind::Case, id: "golden".into() };
    let subjects = vec![Subject { record, party: 1, representative: true, member: 0 }];
    let registered = Registered {
        kind,
        reference: "вх-1".into(),
        subjects,
        on,
        term: kind.default_term(),
        at_ms: AT_MS,
        by: by(),
    };
    let closed = Closed {
        refused: true,
        answer: "исх-2".into(),
        on,
        deadline: Some(Deadline { date: on, provisional: None }),
    };
    let events = [
        request::Event::Registered(Box::new(registered.clone())),
        request::Event::Numbered { number: 3 },
        request::Event::Extended { reason: "архив".into() },
        request::Event::Closed(Box::new(closed.clone())),
    ];
    let root = request::Root {
        registered: Some(registered),
        number: 3,
        extension: Some("архив".into()),
        closed: Some(closed),
    };
    [
        encoded(RecordKind::Event(Kind::PrivacyRequest), events),
        encoded(RecordKind::Root(Kind::PrivacyRequest), [root]),
        encoded(RecordKind::Reply(Kind::PrivacyRequest), [()]),
    ]
    .concat()
}

pub fn records() -> Vec<Record> {
    [policy(), restrictions(), requests()].concat()
}
