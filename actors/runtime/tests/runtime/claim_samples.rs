//! A sample of each record that feature level 12 adds, for the golden files.

use okno_domain::{
    case::{
        self, CaseFee, FeeStatus,
        ledger::{
            Entry, Ledger,
            claims::{Claim, Standing},
        },
    },
    draft,
    entity::{Kind, Principal},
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
            reporter: Some(Principal { kind: "portal".into(), id: "site".into() }),
        });
    let entries =
        [Entry::Claims(claims.to_vec()), Entry::Judged(claims[3].clone()), Entry::AnswersOutdated(9)];
    let ledger = Ledger { claims: claims.to_vec(), outdated_answers: 9, ..Ledger::default() };
    let fee =
        CaseFee {
            kopecks: 400, exemption: String::new(), status: FeeStatus::Due, reference: "КВ-1".into()
        };
    let mut all = vec![
        record(RecordKind::Root(Kind::Draft), &draft::Root { delay_ms: 5_881, ..Default::default() }),
        record(RecordKind::Event(Kind::Draft), &draft::Event::Delayed(5_881)),
        record(RecordKind::Part(Kind::Case), &case::Part::Ledger(ledger.into())),
        record(
            RecordKind::Reply(Kind::Case),
            &case::Reply::Judged { fee: Some(fee), paid_kopecks: 400, is_disputed: true },
        ),
    ];
    all.extend(entries.map(|entry| record(RecordKind::Event(Kind::Case), &case::Event::from(entry))));
    all
}
