//! Samples of the records for a region's report settings and report e-mails, for the golden files. Each
//! format appears once.

use okno_domain::{
    entity::Kind,
    exchange::Outcome,
    level,
    reporting::{Event, Letter, Part, Root, Round, Setting, Sort},
};
use okno_runtime::codec::{self, What};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;

fn record(what: fn(Kind) -> What, value: &impl Serialize) -> Record {
    codec::encode_at(what(Kind::Reporting), level::STATE, value).expect("small, and of this level")
}

pub fn records() -> Vec<Record> {
    let setting = |sort| {
        Arc::new(Setting { sort, code: "own".into(), text: "code = \"own\"".into(), changed_ms: AT_MS })
    };
    let letter = |outcome| Letter { to: "head@example.test".into(), number: 1, at_ms: AT_MS, outcome };
    let letters = vec![letter(None), letter(Some(Outcome::Answered))];
    let round = Arc::new(Round { schedule: "own".into(), until: jiff::civil::date(2026, 3, 1), letters });
    let puts =
        [Sort::Report, Sort::Plan, Sort::Schedule, Sort::Partner].map(|sort| Event::Put(setting(sort)));
    let others = [
        Event::Round(Arc::clone(&round)),
        Event::Removed { sort: Sort::Report, code: "own".into() },
        Event::BodyKept { number: 1 },
        Event::BodyForgotten { number: 1 },
    ];
    let mut all: Vec<_> = puts.iter().chain(&others).map(|event| record(What::Event, event)).collect();
    all.extend(
        [Part::Setting(setting(Sort::Report)), Part::Round(round)]
            .iter()
            .map(|part| record(What::Part, part)),
    );
    all.extend([record(What::Root, &Root { revision: 2, last_body: 1 }), record(What::Reply, &())]);
    all
}
