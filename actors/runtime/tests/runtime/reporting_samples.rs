//! Samples of the records for a region's report settings and report e-mails, for the golden files. Each
//! format appears once.

use okno_domain::{
    entity::Kind,
    exchange::Outcome,
    level,
    reporting::{Email, Event, Mailing, Part, Root, Setting, SettingKind},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;

fn record(what: fn(Kind) -> RecordKind, value: &impl Serialize) -> Record {
    codec::encode_at(what(Kind::Reporting), level::STATE, value).expect("small, and of this level")
}

pub fn records() -> Vec<Record> {
    let setting = |sort| {
        Arc::new(Setting { sort, code: "own".into(), text: "code = \"own\"".into(), changed_ms: AT_MS })
    };
    let letter = |outcome| Email { to: "head@example.test".into(), number: 1, at_ms: AT_MS, outcome };
    let letters = vec![letter(None), letter(Some(Outcome::Answered))];
    let round = Arc::new(Mailing { schedule: "own".into(), until: jiff::civil::date(2026, 3, 1), letters });
    let puts = [SettingKind::Report, SettingKind::Plan, SettingKind::Schedule, SettingKind::Partner]
        .map(|sort| Event::Put(setting(sort)));
    let others = [
        Event::Round(Arc::clone(&round)),
        Event::Removed { sort: SettingKind::Report, code: "own".into() },
        Event::BodyKept { number: 1 },
        Event::BodyForgotten { number: 1 },
    ];
    let mut all: Vec<_> = puts.iter().chain(&others).map(|event| record(RecordKind::Event, event)).collect();
    all.extend(
        [Part::Setting(setting(SettingKind::Report)), Part::Round(round)]
            .iter()
            .map(|part| record(RecordKind::Part, part)),
    );
    all.extend([
        record(RecordKind::Root, &Root { revision: 2, last_body: 1 }),
        record(RecordKind::Reply, &()),
    ]);
    all
}
