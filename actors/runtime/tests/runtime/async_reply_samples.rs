//! Samples of the channel and case records for external systems that respond asynchronously, for the golden
//! files. Each format appears once.

use okno_domain::{
    case,
    channel::{
        Counts, Event, InboundRecord, InboundState, MessageState, Move, Outgoing, Part, Reply, Root,
        notes::{EndedMessage, ExternalState, NoteResult, Poller},
    },
    entity::{EntityRef, Kind},
    exchange::{BodyRef, ChannelAnswer, Content, InboundMessage, Outcome},
    file::FileId,
    level,
    message::Message,
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use serde::Serialize;
use std::sync::Arc;

const AT_MS: i64 = 1_772_420_400_000;

fn record(what: RecordKind, value: &impl Serialize) -> Record {
    codec::encode_at(what, level::STATE, value).expect("small, and of this level")
}

pub fn records() -> Vec<Record> {
    let source = EntityRef { kind: Kind::Case, id: "a".into() };
    let (body, files) = (BodyRef::of(&source, 1, &Content(b"sent".to_vec())), vec![FileId([7; 32])]);
    let outside = ExternalState {
        ids: vec!["out-1".into()],
        left: Some(body.clone()),
        files: files.clone(),
        heard: vec![9],
        postponed: 2,
        doubted: false,
    };
    let message = Arc::new(Outgoing {
        sequence: 5,
        id: "a.1".into(),
        source,
        case: "a".into(),
        kind: "extract".into(),
        key: String::new(),
        subject: "выписка".into(),
        body: body.clone(),
        accepted_ms: AT_MS,
        expires_ms: None,
        depth: 0,
        attempts: 0,
        deliveries: 1,
        unheard: 0,
        progress: 0,
        withdrawn: false,
        state: MessageState::Awaiting { since_ms: AT_MS },
        subs: Vec::new(),
        failure: String::new(),
        received: Vec::new(),
        outside,
    });
    let (id, case, kind) = ("a.1".to_owned(), "a".to_owned(), "extract".to_owned());
    let past = Arc::new(EndedMessage {
        number: 3,
        id: id.clone(),
        case,
        kind: kind.clone(),
        ids: vec!["out-1".into()],
        heard: vec![9],
        ended_ms: AT_MS,
    });
    let poller =
        Some(Poller { queue: "q".into(), connector: "smev-1".into(), holder: "h".into(), until_ms: AT_MS });
    let letter = InboundMessage {
        number: 3,
        outside_id: "out-2".into(),
        kind: kind.clone(),
        subject: "письмо".into(),
        body: body.clone(),
        received_ms: AT_MS,
        connector: "smev-1".into(),
        files: files.clone(),
        limited: false,
    };
    let InboundMessage { number, outside_id, subject, received_ms, connector, .. } = letter.clone();
    let state = InboundState::Routing { case: "a".into() };
    let inbox = InboundRecord {
        number,
        outside_id,
        about: "a".into(),
        kind: kind.clone(),
        subject,
        body: body.clone(),
        received_ms,
        connector,
        state,
        files: files.clone(),
    };
    let answer = ChannelAnswer {
        id: id.clone(),
        outcome: Outcome::Answered,
        summary: "готово".into(),
        body: None,
        others: Vec::new(),
        connector: "smev-1".into(),
        files: files.clone(),
    };
    let exchange = case::Exchange {
        number: 1,
        id: id.clone(),
        asking: 1,
        channel: "smev".into(),
        kind: kind.clone(),
        key: String::new(),
        body,
        blocking: false,
        span_ms: None,
        state: case::ExchangeState::Sent { at_ms: AT_MS },
        progress: String::new(),
        answer: None,
        others: Vec::new(),
        forgotten: false,
        files,
    };
    let events = [
        Event::Moved { message: message.clone(), why: Move::Leaving },
        Event::Moved { message: message.clone(), why: Move::Awaiting },
        Event::Remembered { past: past.clone(), forgotten: vec![1, 2] },
        Event::Polled(poller.clone()),
    ];
    let parts = [Part::Message(message), Part::Letter(Arc::new(inbox)), Part::Past(past)];
    let messages = [Message::ChannelAnswer(Box::new(answer)), Message::ChannelLetter(Box::new(letter))];
    let root = Root { poller, counts: Counts { awaiting: 1, ..Counts::default() }, ..Root::default() };
    let noted = NoteResult { reason: String::new(), duplicate: true, id, kind, ended: true };
    let mut records = vec![
        record(RecordKind::Root(Kind::Channel), &root),
        record(RecordKind::Reply(Kind::Channel), &Reply::Noted(vec![noted])),
        record(RecordKind::Part(Kind::Case), &case::Part::Exchange(Arc::new(exchange))),
    ];
    records.extend(events.iter().map(|event| record(RecordKind::Event(Kind::Channel), event)));
    records.extend(parts.iter().map(|part| record(RecordKind::Part(Kind::Channel), part)));
    records.extend(messages.iter().map(|message| record(RecordKind::Message, message)));
    records
}

/// Returns the records of a channel after a restore and a recheck.
pub fn restored_records() -> Vec<Record> {
    let event =
        records().into_iter().find_map(|one| codec::decode(RecordKind::Event(Kind::Channel), &one).ok());
    let Some(Event::Moved { mut message, .. }) = event else { panic!("the first event moves a message") };
    Arc::make_mut(&mut message).outside.doubted = true;
    let review = okno_domain::channel::notes::Review { generation: 10, sequence: 5 };
    let events = [
        Event::Moved { message: message.clone(), why: Move::Doubted },
        Event::Reviewed(review),
        Event::RecheckAsked,
    ];
    let events =
        events.iter().map(|event| codec::encode_at(RecordKind::Event(Kind::Channel), level::RECOVERY, event));
    let state = [
        codec::encode_at(RecordKind::Part(Kind::Channel), level::RECOVERY, &Part::Message(message)),
        codec::encode_at(
            RecordKind::Root(Kind::Channel),
            level::RECOVERY,
            &Root { review, rechecks: 3, ..Root::default() },
        ),
    ];
    events.chain(state).map(|record| record.expect("small, and of this level")).collect()
}
