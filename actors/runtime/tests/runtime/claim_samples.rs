//! A sample of each record that feature level 12 adds, for the golden files.

use okno_domain::case::ledger::custody::{Cause, Holder, Item, Move};
use okno_domain::{
    case::{
        self, CaseFee, FeeStatus,
        basis::FormerBasis,
        ledger::{
            Entry, Ledger,
            claims::{Claim, Standing},
            results::Decided,
        },
        todo::{Closable, Closed, Queue, Queued},
    },
    complaint, draft,
    entity::{Kind, Principal},
    file::{FileId, FileRef, Media},
    message::Message,
    rating, transfer,
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;

fn record(what: RecordKind, value: &impl serde::Serialize) -> Record {
    codec::encode_at(what, okno_domain::level::CLAIMS, value).expect("small")
}

pub fn records() -> Vec<Record> {
    let claims =
        [Standing::Earlier, Standing::Claimed, Standing::Granted, Standing::Disputed].map(|standing| Claim {
            reference: "КВ-1".into(),
            standing,
            claimed_ms: 7,
            payer: 2,
            yielded: 300,
            reporter: Some(Principal { kind: "portal".into(), id: "site".into() }),
        });
    let decided = Decided { step: 3, documents: vec![2, 4] };
    let former = FormerBasis { basis: [4; 16], last_print: 2, last_document: 1 };
    let closed = [
        Closable::Correct,
        Closable::Ask,
        Closable::SignAgain,
        Closable::Call,
        Closable::Inform,
        Closable::Loss,
    ]
    .map(|task| Closed { task, occasion: 3 });
    let late_changes = case::basis::LateChanges { count: 2, is_open: true };
    let queued = Queued { office: "tikhaya".into(), queues: Queue::ALL.into() };
    let entries = [
        Entry::Claims(claims.to_vec()),
        Entry::Judged(claims[3].clone()),
        Entry::AnswersOutdated(9),
        Entry::Decided(decided.clone()),
        Entry::Waived { kind: "inn.by-document".into(), reason: "Нет соглашения".into() },
        Entry::RequestsOutdated(2),
        Entry::Outdated(former),
        Entry::Queued(queued.clone()),
        Entry::ScanDiscarded { document: 2, reason: "Чужой паспорт".into() },
        Entry::SignedDiscarded { print: 2, reason: "Чужое заявление".into() },
        Entry::AddressLost(2),
        Entry::ReturnShown(4),
        Entry::ChangedLate(late_changes),
        Entry::TaskClosed { closed: closed[3], note: "Придёт завтра".into() },
        Entry::Moved(Move {
            items: vec![Item::Document(3)],
            to: Holder::Case("first".into()),
            note: String::new(),
            stamp: case::Stamp {
                at_ms: 7,
                by: Principal { kind: "operator".into(), id: "anna".into() },
                workstation: String::new(),
                window: String::new(),
            },
            step: 1,
            cause: Cause::Implied,
            twin: 2,
        }),
    ];
    let ledger = Ledger {
        claims: claims.to_vec(),
        outdated_answers: 9,
        decided: Some(decided),
        waived: vec!["inn.by-document".into()],
        outdated_requests: 2,
        former_bases: vec![former],
        closed: closed.to_vec(),
        queued,
        lost_addresses: vec![2],
        shown_return: 4,
        late_changes,
        money: okno_domain::case::ledger::money::Money {
            is_taken_from_other_payer: true,
            ..Default::default()
        },
        ..Ledger::default()
    };
    let keys = std::collections::BTreeSet::from([std::array::from_fn(|_| 7)]);
    let given = Box::new(rating::Given {
        about: rating::RatedCase {
            office: "tikhaya".into(),
            service: "paper".into(),
            officer: "anna".into(),
            accepted_ms: 1,
            issued_ms: None,
        },
        marks: [5, 4, 3, 2, 0],
        phone: String::new(),
        at_ms: 2,
        on: jiff::civil::date(2026, 3, 2),
        by: Principal { kind: "kiosk".into(), id: "hall".into() },
    });
    let fee =
        CaseFee {
            kopecks: 400, exemption: String::new(), status: FeeStatus::Due, reference: "КВ-1".into()
        };
    let mut all = vec![
        record(RecordKind::Message, &Message::Annulled),
        record(RecordKind::Event(Kind::Mark), &rating::Event::Voided(given.clone())),
        record(
            RecordKind::Root(Kind::Mark),
            &rating::Root { given: Some(given), parcels: Vec::new(), is_void: true },
        ),
        record(RecordKind::Event(Kind::Complaint), &complaint::Event::Identified(keys.clone())),
        record(RecordKind::Root(Kind::Complaint), &complaint::Root { keys, ..Default::default() }),
        record(RecordKind::Root(Kind::Draft), &draft::Root { delay_ms: 5_881, ..Default::default() }),
        record(RecordKind::Event(Kind::Draft), &draft::Event::Delayed(5_881)),
        record(RecordKind::Part(Kind::Case), &case::Part::Ledger(ledger.into())),
        record(
            RecordKind::Reply(Kind::Case),
            &case::Reply::Judged { fee: Some(fee), paid_kopecks: 400, is_disputed: true },
        ),
    ];
    let file =
        FileRef { id: FileId([3; 32]), size: 9, media: Media::Html, pages: 0, name: "register.html".into() };
    let printed = transfer::Event::Printed(transfer::Print { revision: 2, file, rows: Some([5; 8]) });
    all.extend(entries.map(|entry| record(RecordKind::Event(Kind::Case), &case::Event::from(entry))));
    all.push(record(RecordKind::Event(Kind::Transfer), &printed));
    all
}
