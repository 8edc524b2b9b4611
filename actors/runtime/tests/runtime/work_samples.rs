//! A sample of each record stored for comments and work lists, for the golden files.

use crate::{application_samples::encoded, node::START_MS};
use okno_domain::case::{Event, Part, work};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

pub fn comment() -> work::Comment {
    work::Comment {
        number: 1,
        text: "пример".into(),
        at_ms: START_MS,
        author: "anna".into(),
        addressee: "boris".into(),
        read_ms: Some(START_MS + 1),
        cause: None,
    }
}

pub fn records() -> Vec<Record> {
    let comment = Arc::new(comment());
    let events = [
        work::Event::Indexed,
        work::Event::Commented(comment.clone()),
        work::Event::CommentRead { comment: 1 },
    ];
    let events = events.map(|event| encoded(RecordKind::Event, &Event::Work(event)));
    let parts = [work::Part::Indexed, work::Part::Comment(comment)];
    events.into_iter().chain(parts.map(|part| encoded(RecordKind::Part, &Part::Work(part)))).collect()
}
