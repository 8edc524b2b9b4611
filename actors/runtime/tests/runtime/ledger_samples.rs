//! A sample of each record that feature level 11 adds, for the golden files.

use okno_domain::{
    case::{
        self, Stamp,
        ledger::{
            Entry, Ledger, List, Lists, Note, Topic,
            custody::{Cause, Holder, Item, Move},
            money::{Money, Payment},
            subject::About,
        },
    },
    entity::{Kind, Principal},
    grant::{Action, Grant, Grantee},
    level::LEDGERS,
    queue::{self, Source},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;

pub fn records() -> Vec<Record> {
    let payments = vec![Payment { reference: "17".into(), share: 300, total: 500, checked: true }];
    let money = Money {
        is_taken_from_other_payer: false,
        payments: payments.clone(),
        assessed: Some(("@value=9".into(), 7)),
        cancelled: [2].into(),
        given: [("new".into(), payments)].into(),
        taken: Some(("old".into(), vec!["17".into()])),
    };
    let stamp = Stamp {
        at_ms: 1_772_420_400_000,
        by: Principal { kind: "operator".into(), id: "sample".into() },
        workstation: "ws".into(),
        window: "1".into(),
    };
    let holders = [
        Holder::Centre,
        Holder::Authority,
        Holder::Kept,
        Holder::Recipient,
        Holder::Case("new".into()),
        Holder::Lost,
        Holder::Unknown,
    ];
    let moves = Vec::from_iter(
        holders.into_iter().zip([Cause::Step, Cause::Implied, Cause::Clerk].into_iter().cycle()).map(
            |(to, cause)| Move {
                items: vec![Item::Result, Item::Document(3)],
                to,
                note: "лично".into(),
                stamp: stamp.clone(),
                step: 4,
                cause,
                twin: 0,
            },
        ),
    );
    let notes = Vec::from([Topic::Recall, Topic::Misprint, Topic::Needed].map(|topic| Note {
        topic,
        step: 2,
        text: "опечатка".into(),
    }));
    let (about, order) = (
        About { request: 1, party: Some((vec!["snils".into()], [5; 8])), answers: Some([6; 32]) },
        ([7; 16], vec![1, 2], "order-17".to_owned()),
    );
    let lists = Lists {
        keys: [List::ToReturn, List::ToSend, List::Recalled, List::Batch]
            .map(|list| list.key("tikhaya"))
            .into(),
        owes_papers: true,
    };
    let entries = [
        Entry::Money(money.clone()),
        Entry::Moved(moves[0].clone()),
        Entry::Noted(notes[0].clone()),
        Entry::Asked(about.clone()),
        Entry::Submitted(order.clone()),
        Entry::Listed(lists.clone()),
        Entry::Indexed { applicants: 2 },
    ];
    let part = case::Part::Ledger(
        Ledger {
            money,
            moves,
            notes,
            subjects: vec![about],
            order: Some(order),
            lists,
            indexed: true,
            ..Ledger::default()
        }
        .into(),
    );
    let name = queue::TicketRef { day: jiff::civil::date(2026, 3, 2), number: "А001".into() };
    let visits = [Source::Own, Source::Reported(9), Source::Assumed, Source::Amended].map(|source| {
        let timeline = Some(Box::new(queue::Timeline {
            steps: vec![(7, queue::Move::Taken)],
            source,
            counted: None,
            late_window: "1".into(),
        }));
        queue::Part::Visit(
            queue::Ticket { timeline, ..queue::Ticket::new(name.clone(), queue::Purpose::Apply, 1, 7) }
                .into(),
        )
    });
    let (window, state, outside_number) = ("1".into(), queue::BoardState::Called, "B1".into());
    let call = queue::BoardEntry {
        sequence: 1,
        ticket: name,
        window,
        state,
        calls: 1,
        at_ms: 9,
        outside_number,
        late: true,
    };
    let grant = Grant { actions: [Action::ReadScans].into(), ..Grant::empty(Grantee::Connector, "land") };
    [
        encoded(RecordKind::Part(Kind::Queue), visits),
        encoded(RecordKind::Part(Kind::Queue), [queue::Part::Board(call.into())]),
        encoded(RecordKind::Event(Kind::Directory), [okno_domain::directory::Event::GrantPut(grant.into())]),
        encoded(RecordKind::Part(Kind::Case), [part]),
        encoded(RecordKind::Event(Kind::Draft), [okno_domain::draft::Event::Open(true)]),
        encoded(
            RecordKind::Root(Kind::Draft),
            [okno_domain::draft::Root { open: true, ..Default::default() }],
        ),
        encoded(
            RecordKind::Message,
            [
                okno_domain::message::Message::ChannelRequests(Vec::new()),
                okno_domain::message::Message::ChannelAnswers(Vec::new()),
            ],
        ),
        encoded(RecordKind::Event(Kind::Case), entries.map(case::Event::from)),
    ]
    .concat()
}

fn encoded<T: serde::Serialize>(what: RecordKind, values: impl IntoIterator<Item = T>) -> Vec<Record> {
    values.into_iter().map(|value| codec::encode_at(what, LEDGERS, &value).expect("small")).collect()
}
