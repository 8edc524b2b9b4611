//! A sample of each record stored for the canary of live drills, for the golden files.

use crate::node::START_MS;
use okno_domain::{canary, entity::Kind, level};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;

pub fn records() -> Vec<Record> {
    let event = canary::Event::Written(canary::Record { run: "run-1".into(), number: 7, last: true });
    let spans = vec![(1, 4), (6, 7)];
    let root = canary::Root { run: "run-1".into(), spans, repeated: 1, active_until_ms: START_MS };
    [
        codec::encode_at(RecordKind::Event(Kind::Canary), level::DRILLS, &event),
        codec::encode_at(RecordKind::Root(Kind::Canary), level::DRILLS, &root),
        codec::encode_at(RecordKind::Reply(Kind::Canary), level::DRILLS, &()),
    ]
    .map(|record| record.expect("small, and of this level"))
    .into()
}
