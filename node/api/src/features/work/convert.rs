//! Converts comments and counts to protobuf, and describes their events.

use crate::{
    event_text::{EventText, event_text},
    failure::Language,
    wire::{timestamp, to_wire},
};
use okno_domain::{
    case::work::{Comment, Event},
    directory::Directory,
};
use okno_proto::v1;
use okno_runtime::query::work_lists::Page;

/// Returns a person's name, or the id of someone who has left the directory.
pub fn name(id: &str, directory: &Directory) -> String {
    directory.person(id).map_or(id, |person| person.name.as_str()).to_owned()
}

pub fn comment(comment: &Comment, directory: &Directory) -> v1::CaseComment {
    v1::CaseComment {
        number: comment.number,
        text: comment.text.clone(),
        written_at: timestamp(comment.at_ms),
        author: comment.author.clone(),
        author_name: if comment.cause.is_some() {
            "Okno".to_owned()
        } else {
            name(&comment.author, directory)
        },
        addressee: comment.addressee.clone(),
        addressee_name: name(&comment.addressee, directory),
        read_at: comment.read_ms.and_then(timestamp),
    }
}

pub fn counts(page: &Page) -> v1::WorkCounts {
    let states =
        page.states.iter().map(|(own, cases)| v1::WorkStateCount { state: to_wire(own), cases: *cases });
    let officers = page.officers.iter().map(|(officer, load)| v1::OfficerLoad {
        officer: String::from_utf8_lossy(officer).into_owned(),
        cases: load.cases,
        overdue: load.overdue,
        due: load.due,
        transfer: load.transfer,
    });
    v1::WorkCounts {
        total: page.states.iter().map(|(_, cases)| cases).sum(),
        exact: page.complete,
        states: states.collect(),
        officers: officers.collect(),
    }
}

/// Describes an event. A comment's text is left out, because portals and connectors read the history too.
pub fn describe(event: &Event, language: Language) -> EventText {
    let (kind, russian, english, number) = match event {
        Event::Indexed => {
            ("listed", "Дело внесено в рабочие списки", "the case is added to work lists", None)
        }
        Event::Commented(comment) => {
            ("commented", "Добавлен комментарий", "comment added", Some(comment.number))
        }
        Event::CommentRead { comment } => {
            ("comment_read", "Комментарий прочитан", "comment read", Some(*comment))
        }
    };
    let number = number.map(|number| number.to_string()).unwrap_or_default();
    event_text(kind, language, russian.into(), english.into(), [("comment", number)])
}
