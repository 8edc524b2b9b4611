//! Samples of feed records for the golden files. They do not form a history; each format appears once.

use okno_domain::{
    entity::Kind,
    exchange::{BodyRef, Content},
    feed::{Event, Held, Part, Reply, Root, Settings, Source, Visit},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;

fn records<T: Serialize>(what: RecordKind, level: u32, values: impl IntoIterator<Item = T>) -> Vec<Record> {
    values
        .into_iter()
        .map(|value| codec::encode_at(what, level, &value).expect("small, and of this level"))
        .collect()
}

/// Returns all samples encoded at `level`, which must support them.
pub fn all(level: u32) -> Vec<Record> {
    let settings = Settings {
        on: true,
        channel: "smev".into(),
        kind: "mdm.fact".into(),
        except: vec!["gar.address".into()],
    };
    let held = Arc::new(Held {
        number: 7,
        key: "s:1".into(),
        case: "1".into(),
        subject: "принято".into(),
        at_ms: AT_MS,
        body: BodyRef::of(&Source::Facts.entity(), 7, &Content(b"{}".to_vec())),
        out: true,
    });
    let visit = Visit { last: uuid::Uuid::from_u128(9), received: true };
    let spent = vec![("smev".to_owned(), 3)];
    let events = [
        Event::Configured { settings: settings.clone(), from: 10 },
        Event::Taken {
            through: 20,
            held: vec![held.clone()],
            visits: [("a".into(), Some(visit)), ("b".into(), None)].into(),
        },
        Event::Sent { numbers: vec![7] },
        Event::Returned { number: 7, reason: "CHANNEL_FULL".into() },
        Event::Rested,
        Event::Ended { number: 7, given_up: Some("не нужен".into()) },
        Event::Spent { bodies: spent.clone() },
        Event::Swept,
    ];
    let root = Root {
        settings: Some(settings),
        from: 10,
        cursor: 20,
        last: 7,
        held: 1,
        oldest_ms: Some(AT_MS),
        delivered: 4,
        given_up: 2,
        resting: true,
        spent,
    };
    [
        records(RecordKind::Event(Kind::Feed), level, events),
        records(RecordKind::Root(Kind::Feed), level, [root]),
        records(RecordKind::Part(Kind::Feed), level, [Part::Held(held), Part::Visit(visit)]),
        records(RecordKind::Reply(Kind::Feed), level, [Reply::None, Reply::Taken(true)]),
    ]
    .concat()
}
